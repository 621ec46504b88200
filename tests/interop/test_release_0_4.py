"""What users have from release 0.4.0: its data opens whole, its clusters upgrade and go back, and its `xmpp` manages this build."""

import json
from pathlib import Path

import pytest

from conftest import binaries
from former_servers import DOMAIN
from harness import Node, wait_until
from release_0_4 import JITSI, Level6Cluster
from upgrades import assert_backup_is_restored_whole, assert_kept, assert_upgrades_and_goes_back, assert_whole, released_directory

pytestmark = pytest.mark.harms
on_each_backend = pytest.mark.parametrize("backend", ["sqlite", "postgresql"])


@on_each_backend
def test_a_released_directory_is_whole_before_and_after_the_level_rises(backend: str) -> None:
    with released_directory(Level6Cluster, backend) as cluster:
        host = cluster.nodes[0]
        assert_whole(cluster, backend)
        status = host.status()
        assert (status["level"]["current"], status["store"]["backend"]) == (cluster.level, backend)

        wait_until(lambda: host.printed("cluster level raise --yes"), "the level rises")
        cluster.write_snapshots([host])
        host.kill()
        host.start()
        assert_whole(cluster, backend)
        assert host.status()["level"]["current"] > cluster.level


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


def answer(host: Node, programs: Path, command: str) -> object:
    """A failed command prints no answer. The exit code is ignored, because it also reports that Jitsi is not connected."""
    done = host.run(programs / "xmpp", "--socket", host.socket, "-o", "json", *command.split())
    assert done.stdout, done
    return json.loads(done.stdout)


def test_the_released_xmpp_manages_a_new_cluster_of_this_build() -> None:
    # The released `xmpp` runs all commands, also those that fill the cluster.
    with Level6Cluster.configured(Level6Cluster.programs()) as cluster:
        host = cluster.nodes[0]
        host.start(binaries() / "xmpp-node")
        host.printed("cluster initialize")
        cluster.enable_chat(None)
        cluster.fill()
        assert host.status()["level"]["current"] > cluster.level

        for command in READING:
            answer(host, host.binaries, command)
        host.printed(f"data export {cluster.directory / 'export'}")
        with pytest.raises(ValueError, match="there is no user"):
            host.printed("user show nobody")

        def settings() -> list[object]:
            """As the `xmpp` of this build sees them, with the fields that the release does not know."""
            commands = "chat show", "domain list", "jitsi status", "room service list", "room show lounge"
            return [answer(host, binaries(), it) for it in commands]

        before = settings()
        for command in REWRITING:
            answer(host, host.binaries, command)
        assert_kept(before, settings())
