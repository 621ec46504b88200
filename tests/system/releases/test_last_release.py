"""A cluster of the last release upgrades under traffic and goes back, and the `xmpp` of that release manages this build."""

import pytest

from former_servers import DOMAIN
from recorded import RELEASES
from release_0_4 import JITSI
from upgrades import assert_level_rises_after_the_last_restart, assert_released_xmpp_manages_this_build, assert_upgrades_and_goes_back

pytestmark = pytest.mark.harms

LAST = RELEASES[-1]
#: Between them, they read each kind of response.
READING = [
    "status", "cluster status", "cluster level", "cluster limits", "cluster contacts", "store status", "callbridge list", "chat show",
    "domain list", "user list", "user show ann", "user invitation list", "room list", "room show lounge", "room service list",
    "jitsi status", "jitsi conferences", "federation show", "federation links", "acme status", "abuse top", "erasure list", "store usage",
    "app list", "app show hook1", "app show alerts1", "app show strict1", "group list", "group show staff1", "room review", "pubsub list",
    "pubsub show news1", "domain show closed1.test", "store check", "user show host1", "app show eraser1",
]
#: Each reads settings and writes them back with the same values. The command beside it shows those settings.
REWRITING = {
    "chat enable --archive-days 36500": "chat show",
    "chat set --with pubsub": "chat show",
    f"domain set {DOMAIN} --passwords": "domain list",
    "domain set closed1.test --search": "domain list",
    f"jitsi setup --domain {JITSI} --with lobby-autostart": "jitsi status",
    "room service set rooms.other.example.test --members-only": "room service list",
    "room set lounge --persistent": "room show lounge",
    "room set office1 --private": "room show office1",
    "room set notices1 --private": "room show notices1",
    "room set stage1 --read-only": "room show stage1",
    "domain set claims1.test --passwords=false": "domain list",
    "app set eraser1 --scopes rooms,erase": "app show eraser1",
    "app set shop1 --domains shop.test": "app show shop1",
    "app set desk1 --scopes rooms": "app show desk1",
    "group set staff1 --add-room office1": "group show staff1",
    "pubsub set news1 --title News": "pubsub show news1",
}


@pytest.mark.parametrize("backend", ["sqlite", "postgresql"])
def test_a_cluster_upgrades_under_traffic_goes_back_and_raises_its_level(backend: str) -> None:
    assert_upgrades_and_goes_back(LAST, backend)


@pytest.mark.parametrize("asked", [0, 2], ids=["at_another", "at_itself"])
def test_the_level_can_be_raised_right_after_the_last_restart(asked: int) -> None:
    assert_level_rises_after_the_last_restart(LAST, asked)


def test_the_released_xmpp_manages_a_new_cluster_of_this_build() -> None:
    assert_released_xmpp_manages_this_build(LAST, READING, list(REWRITING), list(REWRITING.values()))
