"""What users have from release 0.4.0: its data opens whole, its clusters upgrade and go back, and its `xmpp` manages this build."""

import pytest

from former_servers import DOMAIN
from release_0_4 import JITSI, Level6Cluster
from upgrades import (
    assert_backup_is_restored_whole,
    assert_directory_is_whole_at_both_levels,
    assert_released_xmpp_manages_this_build,
    assert_upgrades_and_goes_back,
)

pytestmark = pytest.mark.harms
on_each_backend = pytest.mark.parametrize("backend", ["sqlite", "postgresql"])


@on_each_backend
def test_a_released_directory_is_whole_before_and_after_the_level_rises(backend: str) -> None:
    assert_directory_is_whole_at_both_levels(Level6Cluster, backend)


@on_each_backend
def test_a_released_backup_is_restored_whole(backend: str) -> None:
    assert_backup_is_restored_whole(Level6Cluster, backend)


@on_each_backend
def test_a_cluster_upgrades_under_traffic_goes_back_and_raises_its_level(backend: str) -> None:
    assert_upgrades_and_goes_back(Level6Cluster, backend)


#: Between them, they read each kind of response.
READING = [
    "status", "cluster status", "cluster level", "cluster limits", "cluster contacts", "store status", "callbridge list", "chat show",
    "domain list", "user list", "user show ann", "user invitation list", "room list", "room show lounge", "room service list", "jitsi status",
    "jitsi conferences", "federation show", "federation links", "acme status", "abuse top", "erasure list", "store usage",
]
#: Each reads settings and writes them back with the same values.
REWRITING = [
    "chat enable --archive-days 36500",
    f"domain set {DOMAIN} --passwords",
    f"jitsi setup --domain {JITSI} --with lobby-autostart",
    "room service set rooms.other.example.test --members-only",
    "room set lounge --persistent",
]
#: They show those settings.
VIEWS = ["chat show", "domain list", "jitsi status", "room service list", "room show lounge"]


def test_the_released_xmpp_manages_a_new_cluster_of_this_build() -> None:
    assert_released_xmpp_manages_this_build(Level6Cluster, READING, REWRITING, VIEWS)
