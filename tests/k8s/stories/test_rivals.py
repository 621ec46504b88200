"""Others who have a say over the objects of a cluster: a quota, and a second release of the operator."""

import pytest
from chart import Operator
from clusters import Cluster

from bed import Bed, eventually

pytestmark = pytest.mark.slow

#: Ceiling of what a change brings about, seconds.
EFFECT = 120


def test_a_cluster_goes_on_by_itself_when_a_quota_is_lifted(bed: Bed, served: str) -> None:
    bed.create(served, "quota", "none", "--hard=pods=0")
    cluster = Cluster(bed, served, "limited").create(domain="example.test", replicas=1)
    eventually(lambda: "quota" in cluster.condition("Degraded")["message"], "the quota is named", within=EFFECT)

    def retried() -> str:
        return bed.read("statefulset", cluster.name, namespace=served)["metadata"]["annotations"]["xmppcluster.dev/retried"]

    # Only a change of the StatefulSet ends the pauses of Kubernetes, which grow to a quarter of an hour.
    first = eventually(retried, "the operator lets Kubernetes try again", within=EFFECT)
    eventually(lambda: retried() != first, "and again", within=EFFECT)
    bed.kubectl("delete", "quota", "none", "--namespace", served)
    cluster.becomes_whole(1)
    bed.kubectl("delete", "xmc", cluster.name, "--namespace", served)


def test_two_releases_that_serve_one_namespace_are_named(bed: Bed, operator: Operator, served: str) -> None:
    cluster = Cluster(bed, served).create(domain="example.test", replicas=1)
    cluster.becomes_whole(1)
    pods = cluster.uids()
    with Operator.further(bed, "second", served) as second:

        def named() -> bool:
            return all(one.name in cluster.condition("Conflict")["message"] for one in (operator, second))

        eventually(named, "the condition names both", within=EFFECT)
        cluster.change(bridges=[{"name": "cb1"}])
        eventually(lambda: cluster.bridge("cb1")["state"] == "Absent", "the spec is still followed", within=EFFECT)
    assert cluster.uids() == pods
