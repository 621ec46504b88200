"""The data of every release opens whole with this build: the directory of a node, those of three members, and a backup."""

import asyncio
import json
import sqlite3
from contextlib import closing

import pytest

import belongings
from conftest import binaries
from former_servers import PASSWORD, Client
from harness import Node, Stream, wait_until
from recorded import ABSENT, BRIDGE, DATA, RELEASES, SENDER, assert_kept, at_fixed_addresses, released_directory, seen_at, unpack
from release_0_3 import ChatCluster

from chat.files import ask  # isort: skip

pytestmark = pytest.mark.harms
on_each_backend = pytest.mark.parametrize("backend", ["sqlite", "postgresql"])
#: The Rust tests in tests/tests/released open the single nodes and the backups of the earlier releases.
with_chat = pytest.mark.parametrize("release", [it for it in RELEASES if it.has_chat], ids=lambda it: it.version)


def assert_whole(cluster: ChatCluster, backend: str, is_restored: bool = False) -> None:
    host, expected = cluster.nodes[0], json.loads((DATA / cluster.commit / backend / "expected.json").read_text())
    cluster.wait_for_store(host)
    kept = cluster.unexpired(expected) | (cluster.after_restore if is_restored else {})
    assert_kept(kept, cluster.seen(host, expected["file"]))


def raise_level(host: Node) -> None:
    wait_until(lambda: host.printed("cluster level raise --yes"), "the level rises")


def schema(host: Node, cluster: ChatCluster) -> int:
    """The version of the store's tables."""
    if cluster.database:
        return int(cluster.database.sql("SELECT version FROM xmpp_store", "chat"))
    with closing(sqlite3.connect(f"file:{host.directory}/data/store/store.sqlite?mode=ro", uri=True)) as store:
        return store.execute("PRAGMA user_version").fetchone()[0]


@on_each_backend
@with_chat
def test_a_directory_is_whole_before_and_after_the_level_rises(release: type[ChatCluster], backend: str) -> None:
    with released_directory(release, backend) as cluster:
        host = cluster.nodes[0]
        assert_whole(cluster, backend)
        status = host.status()
        assert (status["level"]["current"], status["store"]["backend"]) == (cluster.level, backend)

        raise_level(host)
        wait_until(lambda: schema(host, cluster) == {"sqlite": 3, "postgresql": 2}[backend], "the store has the newest schema", 30)
        cluster.write_snapshots([host])
        host.kill()
        host.start()
        assert_whole(cluster, backend)
        assert host.status()["level"]["current"] > cluster.level


@on_each_backend
@with_chat
def test_a_backup_is_restored_whole(release: type[ChatCluster], backend: str) -> None:
    files = DATA / release.commit / backend
    with release.configured(binaries()) as cluster:
        cluster.nodes[0].start()
        cluster.nodes[0].printed(f"restore {files / 'xmpp.backup'} --identity {files / 'key'}")
        assert_whole(cluster, backend, is_restored=True)


async def assert_bridge_reaches_absent_user(one: Node, other: Node) -> None:
    bridge = await Stream.component(one, BRIDGE)
    bridge.send(f"<message type='chat' from='{BRIDGE.jid}' to='{ABSENT}'><body>from the bridge</body></message>")
    await bridge.fence(BRIDGE.jid, one.domain)

    user = await Stream.user(other, ABSENT, PASSWORD)
    user.send("<presence/>")
    messages = []
    while len(messages) < 3:
        stanza = await user.next()
        if body := stanza.findtext("{*}body"):
            messages.append((stanza.get("from").partition("/")[0], body))
    assert messages == [(SENDER, "Grüße 1"), (SENDER, "Grüße 2"), (BRIDGE.jid, "from the bridge")]
    for stream in bridge, user:
        stream.abort()


@pytest.mark.parametrize("release", RELEASES, ids=lambda it: it.version)
def test_three_stopped_members_are_upgraded_together(release: type[ChatCluster]) -> None:
    def assert_all_is_kept(level: int, reader: Node) -> None:
        cluster.settled()
        wait_until(lambda: {it.status()["level"]["current"] for it in cluster.nodes} == {level}, f"all members have level {level}")
        assert_kept(cluster.unexpired(expected), seen_at(cluster, reader, expected["file"]))
        assert wait_until(cluster.ledger, "the members have the same state")["unaccounted"] == 0

    with at_fixed_addresses(release, binaries()) as cluster:
        unpack(DATA / release.commit / "members.tar.xz", cluster.directory)
        expected = json.loads((cluster.directory / "expected.json").read_text())
        first, second, behind = cluster.nodes
        for host in behind, second, first:
            host.start()
        assert_all_is_kept(release.level, behind)

        raise_level(first)
        assert_all_is_kept(first.status()["level"]["supported"], second)
        asyncio.run(assert_bridge_reaches_absent_user(first, behind))


@on_each_backend
def test_the_room_history_of_release_0_3_moves_to_the_store_and_its_unset_file_limit_follows_the_level(backend: str) -> None:
    with released_directory(ChatCluster, backend) as cluster:
        host = cluster.nodes[0]
        cluster.wait_for_store(host)

        def room_bytes() -> int:
            return next(it["used"] for it in host.status()["budgets"] if it["name"] == "muc")

        def is_granted() -> bool:
            client = Client(cluster.site(host), belongings.ANN)
            answer = ask(client, 50 << 20)
            client.end()
            return answer.get("type") == "result"

        before = room_bytes()
        assert not is_granted()
        raise_level(host)
        wait_until(lambda: room_bytes() < before, "the history has left memory")
        assert_whole(cluster, backend)
        wait_until(is_granted, "a file may have the default size of a new cluster")
