"""What users have from release 0.6.0: its data opens whole, its clusters upgrade and go back, and its `xmpp` manages this build."""

import pytest

from conftest import binaries
from release_0_6 import Level8Cluster
from test_release_0_5 import READING, REWRITING, VIEWS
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
    assert_directory_is_whole_at_both_levels(Level8Cluster, backend)


@on_each_backend
def test_a_released_backup_is_restored_whole(backend: str) -> None:
    assert_backup_is_restored_whole(Level8Cluster, backend)


@on_each_backend
def test_a_cluster_upgrades_under_traffic_goes_back_and_raises_its_level(backend: str) -> None:
    assert_upgrades_and_goes_back(Level8Cluster, backend)


@pytest.mark.parametrize("asked", [0, 2], ids=["at_another", "at_itself"])
def test_the_level_can_be_raised_right_after_the_last_restart(asked: int) -> None:
    assert_level_rises_after_the_last_restart(Level8Cluster, asked)


def test_a_released_node_refuses_later_options_and_changes_nothing() -> None:
    with Level8Cluster.temporary(binaries(), size=1, off=["web"]) as cluster:
        host = cluster.nodes[0]
        host.start(Level8Cluster.programs() / "xmpp-node")
        cluster.form()
        for line in ("room serve", "chat enable", "room add hall"):
            host.printed(line)

        for line, reason in {
            "room add desk --archive-days 7": "requires cluster feature level 9",
            "room set hall --title Changed --archive-days 7": "requires cluster feature level 9",
            "room add desk --archive-days 0": "--archive-days: must be 1 to 36500",
            "room set hall --read-only": "requires cluster feature level 9",
            "chat set --expire-offline": "requires cluster feature level 9",
            "app add filter --scopes history --approve http://127.0.0.1:1/": "requires cluster feature level 9",
        }.items():
            with pytest.raises(ValueError, match=reason):
                host.printed(line)

        rooms = host.printed("room list")
        assert "desk" not in rooms and "Changed" not in rooms


def test_the_released_xmpp_manages_a_new_cluster_of_this_build() -> None:
    assert_released_xmpp_manages_this_build(
        Level8Cluster,
        [*READING, "pubsub list", "pubsub show news1", "app show alerts1", "domain show closed1.test", "store check"],
        [*REWRITING, "chat set --with pubsub", "pubsub set news1 --title News", "domain set closed1.test --search", "app set desk1 --scopes rooms"],
        [*VIEWS, "pubsub show news1", "app show desk1"],
    )
