"""What users have from release 0.5.0: its data opens whole, its clusters upgrade and go back, and its `xmpp` manages this build."""

import pytest

from conftest import binaries
from release_0_5 import Level7Cluster
from test_release_0_4 import READING, REWRITING, VIEWS
from upgrades import (
    assert_backup_is_restored_whole,
    assert_directory_is_whole_at_both_levels,
    assert_released_xmpp_manages_this_build,
    assert_upgrades_and_goes_back,
    leads,
)
from waiting import wait_until

pytestmark = pytest.mark.harms
on_each_backend = pytest.mark.parametrize("backend", ["sqlite", "postgresql"])


@on_each_backend
def test_a_released_directory_is_whole_before_and_after_the_level_rises(backend: str) -> None:
    assert_directory_is_whole_at_both_levels(Level7Cluster, backend)


@on_each_backend
def test_a_released_backup_is_restored_whole(backend: str) -> None:
    assert_backup_is_restored_whole(Level7Cluster, backend)


@on_each_backend
def test_a_cluster_upgrades_under_traffic_goes_back_and_raises_its_level(backend: str) -> None:
    assert_upgrades_and_goes_back(Level7Cluster, backend)


@pytest.mark.parametrize("asked", [0, 2], ids=["at_another", "at_itself"])
def test_the_level_can_be_raised_right_after_the_last_restart(asked: int) -> None:
    with Level7Cluster.configured(binaries()) as cluster:
        first, _, last = cluster.nodes
        old = Level7Cluster.programs() / "xmpp-node"
        first.start(old)
        last.start(old)
        cluster.form()
        first.stop()
        first.start()
        wait_until(lambda: leads(cluster, first), "the first member leads")

        # Members ask for releases once a second, so the first one will still have the old answer.
        last.kill()
        wait_until(lambda: not all(it.get("build") for it in first.status()["peers"]), "the last member is missed")
        last.start(old)
        wait_until(lambda: all(it.get("build") for it in first.status()["peers"]), "the releases are known")
        last.kill()
        last.start()

        cluster.nodes[asked].printed("cluster level raise --yes")
        assert first.status()["level"]["current"] > cluster.level


def test_the_released_xmpp_manages_a_new_cluster_of_this_build() -> None:
    assert_released_xmpp_manages_this_build(
        Level7Cluster,
        [*READING, "app list", "app show hook1", "group list", "group show staff1", "room review"],
        [*REWRITING, "app set shop1 --domains shop.test", "group set staff1 --add-room office1", "room set office1 --private"],
        [*VIEWS, "app show shop1", "group show staff1", "room show office1"],
    )
