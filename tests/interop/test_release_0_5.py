"""What users have from release 0.5.0: its data opens whole, its clusters upgrade and go back, and its `xmpp` manages this build."""

import pytest

import test_release_0_4
from release_0_5 import Level7Cluster
from upgrades import (
    assert_backup_is_restored_whole,
    assert_directory_is_whole_at_both_levels,
    assert_level_rises_after_the_last_restart,
    assert_released_xmpp_manages_this_build,
    assert_upgrades_and_goes_back,
)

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
    assert_level_rises_after_the_last_restart(Level7Cluster, asked)


READING = [*test_release_0_4.READING, "app list", "app show hook1", "group list", "group show staff1", "room review"]
REWRITING = [*test_release_0_4.REWRITING, "app set shop1 --domains shop.test", "group set staff1 --add-room office1", "room set office1 --private"]
VIEWS = [*test_release_0_4.VIEWS, "app show shop1", "group show staff1", "room show office1"]


def test_the_released_xmpp_manages_a_new_cluster_of_this_build() -> None:
    assert_released_xmpp_manages_this_build(Level7Cluster, READING, REWRITING, VIEWS)
