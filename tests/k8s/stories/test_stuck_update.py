"""A failed update that the previous operator has taken back stays so under this one, which restarts no member that serves."""

from collections.abc import Iterator

import pytest
from chart import PREVIOUS, Operator
from clusters import CHANGE, Cluster

from bed import Bed, eventually, ready

MISTYPED = "localhost:1/xmpp-node:mistyped"


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    with Operator.further(bed, "stuck", namespace, PREVIOUS) as release:
        yield release


def serving(cluster: Cluster) -> set[str]:
    return {pod["metadata"]["uid"] for pod in cluster.pods() if ready(pod) and "deletionTimestamp" not in pod["metadata"]}


def test_the_new_operator_keeps_the_working_revision_and_the_previous_one_can_return(bed: Bed, operator: Operator, served: str) -> None:
    cluster = Cluster(bed, served).create(domain="example.test", drainSeconds=0)
    cluster.becomes_whole(3)
    before = serving(cluster)
    cluster.change(image=MISTYPED)
    eventually(lambda: cluster.condition("Reconciled")["reason"] == "UpdateFailed", "the update has failed", within=CHANGE)
    eventually(lambda: len(serving(cluster)) == 3 and cluster.status()["votes"] == "3/3", "the member is back", within=CHANGE)
    others = before & serving(cluster)
    assert len(others) == 2

    operator.install()
    cluster.change(bridges=[{"name": "cb1"}])
    eventually(lambda: "cb1" in cluster.bridges(), "the new operator serves it", within=CHANGE)
    eventually(lambda: MISTYPED in cluster.condition("Reconciled")["message"], "the retry after that edit fails too", within=CHANGE)

    cluster.change(image=None)
    cluster.becomes_whole(3)
    assert cluster.condition("UpdateAvailable")["status"] == "True", "the new release still needs an approval"
    assert others < (members := serving(cluster))

    operator.install(PREVIOUS)
    cluster.change(bridges=[{"name": "cb2"}])
    eventually(lambda: "cb2" in cluster.bridges() and cluster.whole(3), "the previous operator serves it", within=CHANGE)
    assert serving(cluster) == members
