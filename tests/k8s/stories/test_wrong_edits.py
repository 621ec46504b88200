"""Edits whose pods cannot run, under traffic: each costs one pod for a while, also if another pod ends meanwhile."""

import os
from collections.abc import Iterator
from typing import NamedTuple

import pytest
from chart import Operator
from clusters import CHANGE, Cluster
from component import Component
from pods import container
from traffic import traffic

from bed import Bed, eventually, ready, run

#: Messages a second.
RATE = 200
#: Ceiling of a take-back, seconds. A pod may wait five minutes for a Node.
TAKE_BACK = 420


class Edit(NamedTuple):
    spec: dict
    #: What the status must quote.
    error: str
    #: The operator sees the fault before it stops a pod.
    is_refused: bool = False


#: The quota requires a limit of each container.
FAILING = container("tools", ["busybox", "false"], resources={"limits": {"memory": "64Mi"}})
MOUNTING = {
    "volumes": [{"name": "extra", "secret": {"secretName": "typo"}}],
    "containers": [{"name": "xmpp-node", "volumeMounts": [{"name": "extra", "mountPath": "/extra"}]}],
}
EDITS = {
    "image": Edit({"image": "localhost:1/xmpp-node:not-pushed"}, "localhost:1/xmpp-node:not-pushed"),
    "crash": Edit({"podTemplate": {"spec": {"initContainers": [FAILING]}}}, "container main"),
    "node": Edit({"podTemplate": {"spec": {"nodeSelector": {"pool": "none"}}}}, "Unschedulable"),
    "mount": Edit({"podTemplate": {"spec": MOUNTING}}, "Secret typo does not exist", is_refused=True),
    "quota": Edit({"resources": {"limits": {"memory": "2Gi"}}}, "exceeded quota", is_refused=True),
    "policy": Edit({"podTemplate": {"spec": {"containers": [container("tools", securityContext={})]}}}, "PodSecurity", is_refused=True),
}
#: Each edit meets one end of a pod in the usual run, and the others in the slow one.
USUAL = {"image": "kill", "crash": "evict", "node": "delete", "mount": "kill", "quota": "delete", "policy": "kill"}
CASES = [
    pytest.param(edit, end, marks=() if end == USUAL[edit] else pytest.mark.slow) for edit in EDITS for end in ("kill", "delete", "evict")
]


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    """A cluster that fills its quota, so that each dry run of a pod exceeds it."""
    bed.create(served, "quota", "team", "--hard=limits.memory=3Gi")
    bridges = [{"name": "cb1"}, {"name": "cb2"}]
    cluster = Cluster(bed, served).create(domain="example.test", bridges=bridges, drainSeconds=0, expose={"type": "nodePort"})
    cluster.becomes_whole(3)
    return cluster


@pytest.fixture(autouse=True)
def reverted(cluster: Cluster) -> Iterator[None]:
    yield
    cluster.change(image=None, podTemplate=None, resources=None, config=None)
    cluster.becomes_whole(3)
    assert cluster.condition("UpdateAvailable")["status"] == "False"


def has_failed(cluster: Cluster) -> bool:
    return cluster.condition("Reconciled")["reason"] in ("UpdateFailed", "UpdateWaits")


def revisions(cluster: Cluster) -> list[str]:
    """The revisions of the pods that serve."""
    serving = (pod for pod in cluster.pods() if ready(pod) and "deletionTimestamp" not in pod["metadata"])
    return [pod["metadata"]["labels"]["controller-revision-hash"] for pod in serving]


def starts(cluster: Cluster, name: str) -> tuple[str, int]:
    pod = cluster.pod(name)
    return pod["metadata"]["uid"], sum(it["restartCount"] for it in pod["status"].get("containerStatuses", []))


def end_pod(cluster: Cluster, name: str, how: str) -> None:
    if how == "kill":
        pod = cluster.pod(name)
        cluster.bed.kill_containers([(pod["spec"]["nodeName"], pod["status"]["containerStatuses"][0]["containerID"].partition("://")[2])])
    elif how == "delete":
        cluster.delete_pod(name)
    else:
        eventually(lambda: cluster.evict(name), "the eviction is allowed", within=TAKE_BACK)


@pytest.mark.parametrize(("name", "how"), CASES)
def test_a_failed_update_is_taken_back_although_another_pod_ends(cluster: Cluster, ends: list[Component], name: str, how: str) -> None:
    edit, before, working = EDITS[name], cluster.uids(), revisions(cluster)
    leader = cluster.status()["leader"]
    first = starts(cluster, leader)

    with traffic(*ends, RATE) as flow:
        cluster.change(**edit.spec)
        eventually(lambda: "is updated" in cluster.status()["plan"]["message"] or has_failed(cluster), "it has an effect", within=CHANGE)
        assert (cluster.uids() == before) == edit.is_refused

        end_pod(cluster, leader, how)
        eventually(lambda: starts(cluster, leader) != first, "the pod starts again", within=CHANGE)
        assert cluster.pod(leader)["metadata"]["labels"]["controller-revision-hash"] == working[0]

        eventually(lambda: has_failed(cluster), "the update has failed", within=TAKE_BACK)
        assert edit.error in cluster.condition("Reconciled")["message"]

        def is_back() -> bool:
            return revisions(cluster) == working and cluster.status()["votes"] == "3/3"

        eventually(is_back, "all members serve with the working revision", within=CHANGE)
        flow.flows()
    print(f"{name}, {how}: {flow.sent} messages, longest gap {flow.longest_gap():.1f} s")
    assert ends[1].doubled == 0


def test_a_failure_is_shown_everywhere_and_outlasts_the_operator(operator: Operator, cluster: Cluster) -> None:
    working, edit = revisions(cluster), EDITS["image"]
    cluster.change(**edit.spec, config={"limits": {"connections": 5000}})
    eventually(lambda: has_failed(cluster), "the update has failed", within=CHANGE)
    operator.kill()
    eventually(lambda: revisions(cluster) == working, "the member is back", within=CHANGE)

    assert "Not in force: image, limits.connections" in cluster.condition("Reconciled")["message"]
    assert (cluster.condition("Healthy")["status"], cluster.condition("Available")["status"]) == ("False", "True")
    assert any(edit.error in note for note in cluster.told("UpdateFailed"))
    plugin = [f"{os.environ['XMPP_BIN']}/kubectl-xmpp", "status", "--namespace", cluster.namespace]
    assert edit.error in run("sh", "-c", '"$@" 2>&1 || true', "-", *plugin)

    cluster.change(bridges=[{"name": f"cb{number}"} for number in (1, 2, 3)])
    eventually(lambda: "cb3" in cluster.bridges(), "other edits still apply", within=CHANGE)


def test_a_refused_edit_applies_by_itself_once_the_quota_is_raised(bed: Bed, cluster: Cluster) -> None:
    cluster.change(**EDITS["quota"].spec)
    eventually(lambda: has_failed(cluster), "the edit is refused", within=CHANGE)
    bed.create(cluster.namespace, "quota", "team", "--hard=limits.memory=6Gi")

    cluster.becomes_whole(3, within=TAKE_BACK)
    assert {pod["spec"]["containers"][0]["resources"]["limits"]["memory"] for pod in cluster.pods()} == {"2Gi"}


@pytest.mark.slow
def test_a_correction_reaches_the_members_that_keep_the_third_one_out(bed: Bed, served: str) -> None:
    """The running pods use the quota that the third one needs."""
    bed.create(served, "quota", "team", "--hard=limits.memory=5376Mi")
    second = Cluster(bed, served, "second").create(domain="example.test", drainSeconds=0)
    eventually(lambda: second.status()["votes"] == "2/3", "two members fit", within=CHANGE)

    second.change(resources={"limits": {"memory": "512Mi"}})
    second.becomes_whole(3, within=2 * CHANGE)
