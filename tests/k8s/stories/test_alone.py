"""What needs all of Kubernetes for itself: an operator of all namespaces, a rest without writes, and the loss of a machine."""

import re
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
from chart import Operator
from clusters import CHANGE, Cluster
from component import Component
from deadlines import MissedDeadline, with_second_try
from outside import PROGRAMS
from pods import POD, container
from traffic import traffic

from bed import Bed, eventually, run

pytestmark = pytest.mark.alone

#: Messages a second while something is done to the cluster.
RATE = 200
#: Messages a second, and how long, while the operator must leave the API server alone: it asks members each 5 s, and may write each 10 s.
BUSY, QUIET = 500, 30
#: A longest time between two messages, seconds, that shows that members did not run.
STALL = 0.25


@pytest.fixture(scope="module")
def operator(bed: Bed) -> Iterator[Operator]:
    """The release that has the CRD, which serves all namespaces meanwhile."""
    release = Operator(bed, watchAllNamespaces=True)
    release.install()
    yield release
    Operator(bed).install()


@pytest.fixture(scope="module")
def machines(bed: Bed) -> dict[str, int]:
    """The machines that take pods, each with its memory in KiB."""
    nodes = (node for node in bed.read("nodes") if "node-role.kubernetes.io/control-plane" not in node["metadata"]["labels"])
    return {node["metadata"]["name"]: int(node["status"]["capacity"]["memory"].removesuffix("Ki")) for node in nodes}


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str, examples: Path, machines: dict[str, int]) -> Cluster:
    """The example for bridges that are machines outside, made while one machine is much fuller than the others."""
    full = min(machines)
    sleeper = container("tools", ["busybox", "sleep", "3600"], resources={"requests": {"memory": f"{machines[full] // 2}Ki"}})
    spec = {"nodeName": full, "securityContext": POD, "containers": [sleeper], "terminationGracePeriodSeconds": 0}
    bed.apply({"apiVersion": "v1", "kind": "Pod", "metadata": {"namespace": served, "name": "ballast"}, "spec": spec})
    cluster = Cluster(bed, served)
    bed.create(served, "-f", examples / "exposed.yaml")
    cluster.becomes_whole(3)
    return cluster


@pytest.fixture(autouse=True)
def whole(cluster: Cluster) -> None:
    """Each story begins with all members, also after one that failed half-way."""
    cluster.becomes_whole(3)


def writes_counted(bed: Bed, operator: Operator) -> int:
    """What the acting operator counts as written, Leases and Events apart."""
    figures = bed.http(operator.namespace, operator.acts(), 9090, "/metrics")
    return int(re.search(r"^xmpp_operator_api_writes_total (\d+)", figures, re.MULTILINE)[1])


def test_members_keep_apart_on_unequal_machines_without_zones(cluster: Cluster) -> None:
    assert len({pod["spec"]["nodeName"] for pod in cluster.pods()}) == 3
    assert cluster.condition("MembersSpread")["status"] == "True"


@pytest.mark.slow
def test_members_that_had_to_share_a_machine_are_named_and_can_be_moved(
    bed: Bed, served: str, machines: dict[str, int]
) -> None:
    closed = sorted(machines)[2:]
    bed.kubectl("cordon", *closed)
    try:
        crowded = Cluster(bed, served, "crowded").create(domain="example.test", replicas=3, drainSeconds=0)
        crowded.becomes_whole(3)
    finally:
        bed.kubectl("uncordon", *closed)
    said = crowded.condition("MembersSpread")
    assert (said["status"], said["reason"]) == ("False", "SharedMachine")
    pod, machine, annotation = re.match(r"(\S+), \S+ run on (\S+),.* annotate the pod with (\S+)", said["message"]).groups()
    assert crowded.pod(pod)["spec"]["nodeName"] == machine
    bed.kubectl("annotate", "pod", pod, "--namespace", served, annotation)
    eventually(lambda: crowded.condition("MembersSpread")["status"] == "True", "the member has moved", within=CHANGE)
    crowded.becomes_whole(3)
    bed.kubectl("delete", "xmc", crowded.name, "--namespace", served, "--wait", within=CHANGE)


def test_a_cluster_at_rest_causes_no_writes_but_the_lease(
    bed: Bed, operator: Operator, cluster: Cluster, ends: list[Component], record_property: Callable[[str, str], None]
) -> None:
    def leader_and_readiness() -> tuple[str | None, dict]:
        return cluster.status().get("leader"), cluster.condition("Ready")

    def scenario() -> None:
        eventually(lambda: cluster.whole(3) and cluster.status()["registered"] == "2/2", "all is as it should be", CHANGE)
        before = leader_and_readiness()
        with traffic(*ends, BUSY) as flow:
            counted, actor = writes_counted(bed, operator), operator.acts()
            _, start = bed.requests(operator.account)
            goal = flow.sent + BUSY * QUIET
            eventually(lambda: flow.sent >= goal, f"{BUSY * QUIET} messages are sent", within=2 * QUIET)
            same = (writes_counted(bed, operator), operator.acts()) == (counted, actor)
            entries, _ = bed.requests(operator.account, since=start)

        writes = [entry["requestURI"] for entry in entries if entry["verb"] not in ("get", "list", "watch")]
        writes = [uri for uri in writes if "/leases" not in uri]
        if same and not writes:
            return

        # A machine that stood still made members and bridges change, which the status tells of, up to ten seconds later.
        assert all("/status" in uri or "/events" in uri for uri in writes), writes
        assert flow.longest_gap() > STALL or leader_and_readiness() != before, f"written without a cause: {writes}"
        raise MissedDeadline(f"members stalled; the longest gap between messages was {flow.longest_gap():.2f} s")

    with_second_try(scenario, record_property)


def test_a_lost_node_is_named_and_the_others_go_on_until_it_is_back(
    bed: Bed, operator: Operator, cluster: Cluster, ends: list[Component]
) -> None:
    before = cluster.identities()
    # The worst machine to lose has both the acting operator and the leader.
    node = bed.read("pod", operator.acts(), namespace=operator.namespace)["spec"]["nodeName"]
    [lost] = (pod["metadata"]["name"] for pod in cluster.pods() if pod["spec"]["nodeName"] == node)
    if cluster.status()["leader"] != lost:
        run(PROGRAMS / "kubectl-xmpp", "--namespace", cluster.namespace, "transfer-leader", cluster.name, "--to", lost)

    def told() -> bool:
        found = cluster.condition("Degraded")
        return found["status"] == "True" and lost in found["message"] and node in found["message"]

    with traffic(*ends, RATE) as flow:
        try:
            bed.node("cut", node)
            flow.flows()
            bed.node("kill", node)
            flow.flows()
            eventually(lambda: "deletionTimestamp" in cluster.pod(lost)["metadata"], "the pod is evicted", within=CHANGE)
            # Its volume is on that machine, so no other can run it.
            eventually(told, "the condition says which machine holds the member", within=CHANGE)
            assert cluster.condition("Available")["status"] == "True"
            assert cluster.status()["leader"] != lost
        finally:
            bed.node("start", node)
        eventually(lambda: cluster.whole(3), "the member is back", within=2 * CHANGE)
        flow.flows()
        eventually(cluster.tells_what_members_say, "the status says what the members say", within=CHANGE)
    assert cluster.identities() == before
    assert cluster.group() == set(before.values()), "there is no ghost"


def test_helm_uninstall_leaves_clusters_alone_and_the_next_release_takes_them_over(
    bed: Bed, operator: Operator, cluster: Cluster, ends: list[Component]
) -> None:
    before, uids = cluster.identities(), cluster.uids()
    with traffic(*ends, RATE) as flow:
        operator.uninstall()
        bridges = [{"name": name} for name in ("cb1", "cb2", "cb3")]
        cluster.change(bridges=bridges)
        flow.flows()
        assert cluster.uids() == uids
        operator.install()
        eventually(lambda: cluster.bridge("cb3")["state"] == "Absent", "what was asked for meanwhile is done", CHANGE)
        cluster.becomes_whole(3)
        flow.flows()
    assert (cluster.identities(), cluster.uids()) == (before, uids)
