"""A quota that comes later keeps the pod of a voter out."""

import pytest
from clusters import CHANGE, Cluster

from bed import Bed, eventually


@pytest.mark.slow
def test_a_correction_makes_room_for_a_voter_that_the_quota_keeps_out(bed: Bed, served: str) -> None:
    cluster = Cluster(bed, served).create(domain="example.test", replicas=5, drainSeconds=0, resources={"limits": {"memory": "1Gi"}})
    cluster.becomes_whole(5, within=2 * CHANGE)
    identities = cluster.identities()

    bed.create(served, "quota", "team", "--hard=limits.memory=4Gi")
    eventually(lambda: bed.read("resourcequota", "team", namespace=served)["status"]["used"], "the quota counts", within=CHANGE)
    cluster.delete_pod("xmpp-1")
    eventually(lambda: cluster.condition("Degraded")["reason"] == "FailedCreate", "the quota refuses the pod", within=CHANGE)

    # The fifth pod fits only after two others have been replaced.
    cluster.change(resources={"limits": {"memory": "640Mi"}})
    cluster.becomes_whole(5, within=4 * CHANGE)
    assert {pod["spec"]["containers"][0]["resources"]["limits"]["memory"] for pod in cluster.pods()} == {"640Mi"}
    assert cluster.identities() == identities
