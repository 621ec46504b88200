"""The checks with the programs of the last release: upgrades under traffic, and its `xmpp` with this build."""

import json
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from itertools import count
from pathlib import Path

import pytest

from belongings import page
from conftest import binaries
from former_servers import DOMAIN, ROOMS, Client
from harness import Node, wait_until
from installation import last_release
from postgres import postgres
from raw_client.protocol import Silence
from recorded import assert_kept
from release_0_3 import ChatCluster

from chat.rooms import enter  # isort: skip
from wire import Unexpected  # isort: skip

WRITER, READER, HALL = f"writer@{DOMAIN}", f"reader@{DOMAIN}", f"hall@{ROOMS}"


def answer(host: Node, programs: Path, command: str) -> object:
    """A failed command prints no answer. The exit code is ignored, because it also reports that Jitsi is not connected."""
    done = host.run(programs / "xmpp", "--socket", host.socket, "-o", "json", *command.split())
    assert done.stdout, done
    return json.loads(done.stdout)


def assert_released_xmpp_manages_this_build(release: type[ChatCluster], reading: list[str], rewriting: list[str], views: list[str]) -> None:
    # The released `xmpp` runs all commands, also those that fill the cluster.
    with release.configured(last_release()) as cluster:
        host = cluster.nodes[0]
        host.start(binaries() / "xmpp-node")
        host.printed("cluster initialize")
        cluster.enable_chat(None)
        cluster.fill()
        assert host.status()["level"]["current"] > cluster.level

        for command in reading:
            answer(host, host.binaries, command)
        host.printed(f"data export {cluster.directory / 'export'}")
        with pytest.raises(ValueError, match="there is no user"):
            host.printed("user show nobody")

        def settings() -> list[object]:
            """As the `xmpp` of this build sees them, with the fields that the release does not know."""
            return [answer(host, binaries(), it) for it in views]

        before = settings()
        for command in rewriting:
            answer(host, host.binaries, command)
        assert_kept(before, settings())


class Traffic:
    """A user sends numbered messages to another user and to a room, and moves to the next node when its connection ends."""

    def __init__(self, cluster: ChatCluster) -> None:
        self.cluster, self.numbers, self.runs = cluster, count(), False
        #: The numbers whose two messages a node has accepted. Others were on their way when a connection ended.
        self.accepted: list[int] = []

    def send(self, host: Node) -> None:
        writer = Client(self.cluster.site(host), WRITER)
        with closing(writer.socket):
            enter(writer, HALL, "writer")
            while self.runs:
                number = next(self.numbers)
                writer.write(READER, f"<body>{number}</body>")
                writer.write(HALL, f"<body>{number}</body>", "groupchat")
                errors = [it for it in writer.inbox if it.get("type") == "error"]
                assert not errors, f"{host.name} has refused message {number}"
                writer.inbox.clear()
                self.accepted.append(number)
                time.sleep(0.1)  # bounds the load

    def run(self) -> None:
        for turn in count():
            if not self.runs:
                return

            try:
                self.send(self.cluster.nodes[turn % 3])
            except Silence:
                # Nodes are only stopped or killed, which ends their streams. An open stream without an answer has lost a stanza.
                raise
            except (OSError, Unexpected):
                pass
            time.sleep(0.1)

    @contextmanager
    def running(self) -> Iterator[None]:
        self.runs = True
        with ThreadPoolExecutor(1) as thread:
            self.sending = thread.submit(self.run)
            try:
                yield
            finally:
                self.runs = False
        self.sending.result()

    def goes_on(self) -> None:
        wanted = len(self.accepted) + 2
        wait_until(lambda: self.sending.done() or len(self.accepted) >= wanted, "messages are accepted", 60)
        assert not self.sending.done(), self.sending.exception()

    def assert_archived(self, host: Node) -> None:
        reader = Client(self.cluster.site(host), READER)
        for archive in "", HALL:
            numbers, after = [], ""
            while results := page(reader, paging=f"<max>100</max>{after}", of=archive).results:
                numbers += [int(it.findtext(".//{*}body")) for it in results]
                after = f"<after>{results[-1].get('id')}</after>"
            assert numbers == sorted(set(numbers)), "each once, and in order"
            assert not set(self.accepted) - set(numbers), f"missing on {host.name}"
        reader.end()


def leads(cluster: ChatCluster, host: Node) -> bool:
    """If it does not, asks for that."""
    if not (is_leader := host.status()["role"] == "leader"):
        host.printed(f"cluster transfer-leader --to {host.name}")
    return is_leader


def assert_level_rises_after_the_last_restart(release: type[ChatCluster], asked: int) -> None:
    with release.configured(binaries()) as cluster:
        first, _, last = cluster.nodes
        old = last_release() / "xmpp-node"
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


def roll(cluster: ChatCluster, traffic: Traffic, programs: Path) -> None:
    """Each node leads after it was replaced, so that each release leads the other. One is killed instead of stopped."""
    for host in cluster.nodes:
        traffic.goes_on()
        (host.kill if host is cluster.nodes[1] else host.stop)()
        host.start(programs / "xmpp-node")
        cluster.settled()
        wait_until(lambda: leads(cluster, host), f"{host.name} leads")
    traffic.goes_on()


def assert_upgrades_and_goes_back(release: type[ChatCluster], backend: str) -> None:
    """Three nodes are upgraded under traffic, go back, are upgraded again, and raise their level."""
    old, new = last_release(), binaries()
    with ExitStack() as stack:
        # The released `xmpp` asks all nodes, so its commands must keep working too.
        cluster = stack.enter_context(release.configured(old))
        server = stack.enter_context(postgres(cluster.port + 10)) if backend == "postgresql" else None
        first, traffic = cluster.nodes[0], Traffic(cluster)
        cluster.form()
        cluster.enable_chat(server)
        file = cluster.fill()
        for name in "writer", "reader":
            cluster.add_user(name)
        first.printed("room create hall")
        before = cluster.seen(first, file)

        def change_settings() -> None:
            """The commands of this build must store nothing that the release cannot read."""
            for command in ["chat enable --archive-days 36500", "domain set other.example.test --resources 7", "room serve"]:
                done = first.run(new / "xmpp", "--socket", first.socket, *command.split())
                assert done.returncode == 0, done

        def assert_nothing_is_lost(level: int, reader: Node) -> None:
            def agree() -> bool:
                statuses = [host.status() for host in cluster.nodes]
                assert {it["level"]["current"] for it in statuses} == {level}
                return len({(it["applied"], it["digest"]) for it in statuses}) == 1

            wait_until(agree, "the members have the same state")
            for host in cluster.nodes:
                cluster.wait_for_store(host)
                traffic.assert_archived(host)
            now = cluster.seen(reader, file)
            # The traffic changes the users' waiting messages, and `change_settings` a domain.
            assert_kept({name: value for name, value in before.items() if name not in ("user list", "domain list")}, now)

        with traffic.running():
            roll(cluster, traffic, new)
            change_settings()
            # The release has to start from snapshots of this build.
            cluster.write_snapshots(cluster.nodes)
            roll(cluster, traffic, old)
        assert_nothing_is_lost(release.level, cluster.nodes[1])

        with traffic.running():
            roll(cluster, traffic, new)
            newest = first.status()["level"]["supported"]
            assert newest > release.level
            wait_until(lambda: first.printed("cluster level raise --yes"), "the level rises")
            traffic.goes_on()
        assert_nothing_is_lost(newest, cluster.nodes[2])

        # From now on the release refuses the data, and leaves it intact.
        cluster.write_snapshots([first])
        first.kill()
        refused = first.run(old / "xmpp-node", "--config", first.directory / "node.toml")
        assert refused.returncode != 0 and "newer release" in refused.stderr, refused
        first.start(new / "xmpp-node")
        cluster.wait_for_store(first)
        traffic.assert_archived(first)
