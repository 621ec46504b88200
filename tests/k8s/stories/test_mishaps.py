"""Ordinary commands and manifests that could cost the data or the service, or restart members that nobody wanted restarted."""

from collections.abc import Iterator

import pytest
from chart import PREVIOUS, Operator
from clusters import CHANGE, Cluster
from component import Component
from pods import container
from traffic import traffic

from bed import Bed, eventually, ready

pytestmark = pytest.mark.slow

#: From a change of an object to its effect, seconds.
EFFECT = 45
BRIDGES = [{"name": "cb1"}, {"name": "cb2"}]
SLEEP = ["busybox", "sh", "-c", "trap exit TERM; busybox sleep 3600 & wait"]


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    cluster = Cluster(bed, served).create(domain="example.test", bridges=BRIDGES, drainSeconds=0, expose={"type": "nodePort"})
    cluster.becomes_whole(3)
    return cluster


@pytest.fixture(autouse=True)
def as_before(cluster: Cluster) -> Iterator[None]:
    yield
    cluster.change(podTemplate=None, bridges=BRIDGES, hibernated=False, image=None)
    cluster.becomes_whole(3)


def test_a_template_that_the_server_stores_in_another_form_is_no_conflict(cluster: Cluster) -> None:
    agent = container("tools", SLEEP, ports=[{"containerPort": 8080}], env=[{"name": "A", "value": ""}])
    agent["resources"] = {"limits": {"cpu": 1}, "requests": {"cpu": 0.01}}
    cluster.change(podTemplate={"spec": {"nodeSelector": {}, "tolerations": [], "hostNetwork": False, "containers": [agent]}})
    eventually(lambda: all(len(pod["spec"]["containers"]) == 2 for pod in cluster.pods()), "all have it", within=CHANGE)
    cluster.becomes_whole(3)
    assert cluster.told("ChangedByOthers") == []


def test_a_side_car_that_does_not_start_is_taken_back_after_one_pod(cluster: Cluster) -> None:
    before = cluster.uids()
    cluster.change(podTemplate={"spec": {"containers": [container("misspelt")]}})
    eventually(lambda: "container main" in cluster.condition("Reconciled")["message"], "the update has failed", within=EFFECT)
    eventually(lambda: [len(pod["spec"]["containers"]) for pod in cluster.pods() if ready(pod)] == [1] * 3, "it is back", CHANGE)
    assert len(cluster.uids().items() - before.items()) == 1


def test_a_policy_that_refuses_one_secret_stops_nothing_else(bed: Bed, cluster: Cluster) -> None:
    where = ["--namespace", cluster.namespace]
    bed.create(cluster.namespace, "quota", "none", "--hard=secrets=1")
    try:
        cluster.change(bridges=[*BRIDGES, {"name": "cb3"}])
        eventually(lambda: "quota" in cluster.condition("Reconciled")["message"], "the quota is named", within=EFFECT)
        before = cluster.identities()["xmpp-2"]
        bed.kubectl("delete", "pvc/data-xmpp-2", "pod/xmpp-2", *where)

        def healed() -> bool:
            return cluster.members()["xmpp-2"]["id"] != before and cluster.status()["votes"] == "3/3"

        eventually(healed, "a member with an empty volume joins", within=EFFECT)
    finally:
        bed.kubectl("delete", "quota", "none", *where)


def test_nothing_is_lost_when_all_claims_are_deleted(bed: Bed, cluster: Cluster, ends: list[Component]) -> None:
    before, known = set(cluster.identities().values()), cluster.status()["clusterId"]
    with traffic(*ends, 200):
        bed.kubectl("delete", "pvc", "--all", "--namespace", cluster.namespace, "--wait=false")
        eventually(lambda: cluster.told("VolumeDeleted"), "an Event warns", within=EFFECT)
        eventually(lambda: cluster.whole(3) and not before & set(cluster.identities().values()), "all are new", 2 * CHANGE)
    assert not any("deletionTimestamp" in claim["metadata"] for claim in bed.read("pvc", namespace=cluster.namespace))
    assert (cluster.status()["clusterId"], ends[1].doubled) == (known, 0)


def test_the_only_member_keeps_its_deleted_volume_until_others_have_its_data(bed: Bed, served: str) -> None:
    single = Cluster(bed, served, "single").create(domain="example.test", replicas=1, drainSeconds=0)
    single.becomes_whole(1)
    single.xmpp("user", "add", "juliet", given="correct horse 1\n")
    # From now on, only a change causes a pass.
    single.becomes_published()
    bed.kubectl("delete", "pvc", "data-single-0", "--namespace", served, "--wait=false")
    eventually(lambda: "spec.replicas" in single.condition("VolumesReady")["message"], "the remedy is named", within=EFFECT)
    single.change(hibernated=True, replicas=3)
    eventually(lambda: not single.pods(), "no pod is left", within=CHANGE)
    single.change(hibernated=False)
    single.becomes_whole(3)
    assert [user["name"] for user in single.xmpp("user", "list")] == ["juliet"]
    bed.kubectl("delete", "xmc", single.name, "--namespace", served, "--wait")


def test_a_hibernated_cluster_gets_no_image_that_lacks_its_level(cluster: Cluster) -> None:
    cluster.change(hibernated=True)
    eventually(lambda: not cluster.pods() and "level" not in cluster.status(), "no pod is left", within=EFFECT)
    cluster.change(image=f"localhost/xmpp-node:{PREVIOUS}")
    eventually(lambda: cluster.condition("Reconciled")["reason"] == "ImageTooOld", "the image is refused", within=EFFECT)


def test_a_deleted_statefulset_is_no_consent_to_an_update(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    before = cluster.uids()
    operator.values["nodeImage"] = "localhost/xmpp-node:next"
    operator.install()
    try:
        eventually(lambda: cluster.condition("UpdateAvailable")["status"] == "True", "an update waits", within=EFFECT)
        bed.kubectl("delete", "statefulset", cluster.name, "--namespace", cluster.namespace)
        eventually(lambda: len(cluster.uids().items() - before.items()) == 3, "the pods are back", within=CHANGE)
        assert {pod["spec"]["containers"][0]["image"] for pod in cluster.pods()} == {"localhost/xmpp-node:dev"}
    finally:
        del operator.values["nodeImage"]
        operator.install()
