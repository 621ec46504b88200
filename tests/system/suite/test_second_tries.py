"""A wrong result always fails. Only a missed deadline can get a second try."""

import asyncio
from pathlib import Path
from unittest.mock import Mock

import pytest

from deadlines import MissedDeadline, with_second_try
from harness import Cluster, Stream
from standin import run_pytest

LOSES_ONCE = """
from unittest.mock import Mock
import pytest
from harness import Cluster

@pytest.fixture
def cluster():
    return Mock(Cluster, **{"downs.return_value": 0})

async def test_delivery(cluster):
    cluster.downs.return_value += 1
    assert cluster.downs() > 1, "a message was lost"
"""


def test_a_loss_fails_although_a_node_was_declared_down(tmp_path: Path) -> None:
    result = run_pytest(tmp_path, {"test_loss.py": LOSES_ONCE}, "-p", "conftest", "test_loss.py")

    assert result.code == 1 and "AssertionError: a message was lost" in result.output, result.output
    assert "second_try" not in result.tests["test_delivery"]


async def test_a_stalled_node_of_the_shared_cluster_keeps_its_streams(cluster: Cluster) -> None:
    _, (follower, _) = await cluster.whole()
    bridge = cluster.bridge()
    stream = await Stream.component(follower, bridge)

    with follower.frozen():
        await asyncio.sleep(1.8)

    await stream.fence(bridge.jid, cluster.domain)
    assert cluster.downs() == cluster.silences() == 0


def test_a_missed_deadline_gets_a_second_try_which_is_recorded() -> None:
    scenario = Mock(side_effect=[MissedDeadline("too late"), None])
    record = Mock()

    with_second_try(scenario, record)

    assert scenario.call_count == 2
    record.assert_called_once_with("second_try", "too late")


@pytest.mark.parametrize("errors", [[AssertionError], [TimeoutError], [MissedDeadline, AssertionError], [MissedDeadline, MissedDeadline]])
def test_other_errors_and_a_second_miss_fail(errors: list[type[Exception]]) -> None:
    with pytest.raises(errors[-1]):
        with_second_try(Mock(side_effect=[*errors, None]), Mock())


def test_a_deadline_that_is_missed_after_a_loss_fails() -> None:
    def scenario() -> None:
        try:
            raise AssertionError("a message was lost")
        finally:
            raise MissedDeadline("the clean-up was too slow") from None

    record = Mock()
    with pytest.raises(MissedDeadline):
        with_second_try(scenario, record)

    record.assert_not_called()
