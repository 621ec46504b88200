"""The retention of a room and of offline messages, the data of one person, and what an export carries. contributing/data.md has the rules.

`XMPP_BENCHMARK=1` with `-m slow` runs the benchmark with a million messages; `XMPP_MESSAGES` changes their number.
"""

import asyncio
import json
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest

import former_servers
from conftest import binaries
from harness import DOMAIN, TOLERANT, Cluster, Harness, Node, Stream, eventually, wait_until
from installation import last_release
from move_at_scale import chatting, spread, timed
from postgres import postgres
from test_erasure import history
from test_migration import data
from test_postgresql import arrive, move
from uploads import PASSWORD, Web

pytestmark = pytest.mark.harms

ROOMS = f"conference.{DOMAIN}"
HALL, DESK = f"hall@{ROOMS}", f"desk@{ROOMS}"
EXTENSION = "urn:xmpp-cluster:pie:0"
BACKENDS = ["sqlite", "postgresql"]


def delay(days_ago: float, later_ms: int = 0) -> str:
    stamp = datetime.now(UTC) - timedelta(days=days_ago) + timedelta(milliseconds=later_ms)
    return f"<delay xmlns='urn:xmpp:delay' stamp='{stamp:%Y-%m-%dT%H:%M:%S.%fZ}'/>"


def room(name: str, old: int, new: int) -> Iterator[str]:
    """Leaver and Stayer take turns. The old messages are ten days old."""
    settings = json.dumps({"settings": {"persistent": True, "non_anonymous": True}})
    yield f"<room xmlns='{EXTENSION}' name='{name}'><config>{settings}</config><archive xmlns='urn:xmpp:pie:0#mam'>"
    for it in range(old + new):
        author, age = ("leaver", "stayer")[it % 2], 10 if it < old else 1
        real = f"<x xmlns='http://jabber.org/protocol/muc#user'><item jid='{author}@{DOMAIN}/phone'/></x>"
        body = f"<body>{author} in {name}, {age} days ago, number {it}</body>"
        message = f"<message xmlns='jabber:client' type='groupchat' from='{name}@{ROOMS}/{author}'>{body}{real}</message>"
        yield f"<result xmlns='urn:xmpp:mam:2' id='m{it}'><forwarded xmlns='urn:xmpp:forward:0'>{delay(age, it)}{message}</forwarded></result>"
    yield "</archive></room>"


def write_source(path: Path, each: int) -> None:
    """Both rooms have `each` messages. Stayer has an old and a new offline message."""
    start = f"<message xmlns='jabber:client' type='chat' from='leaver@{DOMAIN}' to='stayer@{DOMAIN}'>"
    waiting = "".join(f"{start}<body>waits for {days} days</body>{delay(days)}</message>" for days in (10, 1))
    with path.open("w") as file:
        file.write(f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'><user name='leaver' password='{PASSWORD}'/>")
        file.write(f"<user name='stayer' password='{PASSWORD}'><offline-messages>{waiting}</offline-messages></user>")
        file.write(f"</host><host jid='{ROOMS}'>")
        file.writelines(room("hall", each - 2, 2))
        file.writelines(room("desk", each, 0))
        file.write("</host></server-data>")


@contextmanager
def filled(backend: str, each: int, programs: Path | None = None) -> Iterator[Cluster]:
    """Three members that have imported the source."""
    with ExitStack() as stack:
        cluster = stack.enter_context(Cluster.temporary(programs or binaries(), settings=[TOLERANT], off=["web"])).form()
        node, source = cluster.nodes[0], cluster.directory / "source.xml"
        node.printed("room serve")
        node.printed("chat enable --with pubsub --upload-url", "https://{}:{}".format(*node.websocket))
        if backend == "postgresql":
            server = stack.enter_context(postgres(cluster.port + 10))
            server.create("chat")
            move(cluster, server)
            arrive(cluster, backend)

        write_source(source, each)
        report, _ = timed(*command(node, "data import"), source)
        assert not report["left_out"] and "interrupted" not in report, report
        yield cluster


def command(node: Node, line: str) -> list:
    return [node.binaries / "xmpp", "--socket", node.socket, "-o", "json", *line.split()]


def stored(node: Node, address: str) -> int:
    """The rows in the archive of a room. Unlike a client, this also sees those that are only hidden."""
    size = node.ask("measure_erasure", {"rooms": [address]})
    assert not size.get("incomplete"), size
    return size["messages"]


def exported(node: Node, *options: str) -> str:
    return node.printed("data export -", *options)


def lines(path: Path) -> list[dict]:
    return [json.loads(it) for it in path.read_text().splitlines()]


async def enter(node: Node, name: str, address: str) -> Stream:
    stream = await Stream.user(node, f"{name}@{DOMAIN}", PASSWORD)
    stream.send(f"<presence to='{address}/{name}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    return stream


@pytest.mark.ceiling(180)
@pytest.mark.parametrize("backend", BACKENDS)
async def test_retention_and_the_erasure_of_a_person_outlast_a_killed_leader(backend: str, tmp_path: Path) -> None:
    each, content = 600, os.urandom(70_000)
    with filled(backend, each) as cluster:
        leader, (node, other) = await cluster.whole()
        node.printed("room add secret")
        node.printed(f"pubsub add news --owner leaver@{DOMAIN}")
        leaver = await enter(node, "leaver", f"secret@{ROOMS}")
        leaver.send(f"<message type='groupchat' to='secret@{ROOMS}'><body>leaver under a nickname</body></message>")
        item = "<publish node='news'><item id='1'><note xmlns='urn:note'>leaver as a publisher</note></item></publish>"
        leaver.send(f"<iq type='set' id='p' to='pubsub.{DOMAIN}'><pubsub xmlns='http://jabber.org/protocol/pubsub'>{item}</pubsub></iq>")
        url = await Web(cluster).upload(leaver, content, "photo.jpg")

        node.printed("room set hall --archive-days 5")
        assert len(node.ask("find_messages", {"owner": HALL})["messages"]) == 2
        node.printed("chat set --archive-days 30 --expire-offline")
        await eventually(lambda: stored(node, HALL) < each, "the sweep begins", 30)
        leader.kill()
        await eventually(lambda: stored(node, HALL) == stored(other, HALL) == 2, "the next leader ends the sweep", 60)
        assert stored(node, DESK) == each and "waits for 10 days" in exported(node, "--user", "stayer")

        leader, (node, other) = await cluster.whole()
        found = node.xmpp("data", "export", "--person", "leaver", tmp_path / "leaver")["found"]
        messages = lines(tmp_path / "leaver/room-messages.jsonl")
        assert found["room messages"] == len(messages) == each // 2 + 2 and all("<body>leaver " in it["stanza"] for it in messages)
        assert "leaver as a publisher" in (tmp_path / "leaver/pubsub.jsonl").read_text()
        assert [(tmp_path / "leaver" / it["path"]).read_bytes() for it in lines(tmp_path / "leaver/files.jsonl")] == [content]
        assert "scram" not in (tmp_path / "leaver/data.xml").read_text()

        with subprocess.Popen(command(node, "user remove leaver --erase-messages"), stdout=subprocess.DEVNULL) as removal:
            while removal.poll() is None and not node.exchange("show_user", {"name": "leaver"})[1].get("disabled"):
                await asyncio.sleep(0.01)
            leader.kill()
            assert await asyncio.to_thread(removal.wait, 60) == 0

        await cluster.whole()
        for member in cluster.nodes:
            rest = exported(member)
            assert "leaver in " not in rest and "leaver under" not in rest and "leaver as" not in rest
            assert rest.count("stayer in ") == each // 2 + 1
        assert (await Web(cluster).ask("GET", url)).status == 404

        node.printed("room clear desk")
        node.printed("chat set --archive-days 5")
        await eventually(lambda: "waits for 10 days" not in exported(other, "--user", "stayer"), "the offline message expires", 30)
        assert "waits for 1 days" in exported(other, "--user", "stayer") and stored(other, DESK) == 0
        assert len(await history(await enter(other, "stayer", HALL), HALL)) == 1
        await eventually(cluster.ledger, "all members have the same state")


async def test_a_repeated_import_brings_back_no_removed_user_or_room(harness: Harness, tmp_path: Path) -> None:
    write_source(source := tmp_path / "source.xml", 4)
    async with harness.node() as node:
        for line in ("room serve", "chat enable", f"data import {source}", "user remove leaver", "room clear desk", "room remove hall"):
            node.printed(line)

        def present() -> list[bool]:
            text = exported(node)
            return [it in text for it in ("name='leaver'", "in hall,", "in desk,", "name='hall'")]

        report = data(node, "import", "--yes", source)[1]
        assert present() == [False] * 4 and "--include-erased" in json.dumps(report["left_out"])
        data(node, "import", "--yes", "--include-erased", source)
        assert present() == [True] * 4


async def test_imported_messages_belong_to_the_first_account_of_their_author(harness: Harness, tmp_path: Path) -> None:
    source, hall = tmp_path / "source.xml", "".join(room("hall", 0, 4)).replace('"non_anonymous": true', '"non_anonymous": false')
    source.write_text(f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{ROOMS}'>{hall}</host></server-data>")
    async with harness.node() as node:
        for line in ("room serve", "chat enable", f"data import {source}"):
            node.printed(line)
        node.user("leaver", PASSWORD)
        assert node.ask("erase_room_messages", {"name": "leaver"})["messages"] == 2
        assert [exported(node).count(f"{it} in hall") for it in ("leaver", "stayer")] == [0, 2]


async def test_an_export_carries_restrictions_and_an_import_erases_nothing_that_was_there(harness: Harness, tmp_path: Path) -> None:
    file, closed = tmp_path / "export.xml", "closed.test"
    async with harness.node() as node:
        for line in ("room serve", "chat enable --archive-days 90", f"domain add {closed}", f"domain set {closed} --reach domain"):
            node.printed(line)
        for name in ("hall", "desk"):
            node.printed(f"room add {name} --read-only --archive-days 7")
        for name in ("ann", "bob", f"cyd@{closed}"):
            node.user(name, PASSWORD)
        node.printed("user rename ann anna --yes")
        node.ask("schedule_erasure", {"targets": [{"user": {"name": "bob"}}], "grace_seconds": 3 * 86_400})
        before = node.ask("list_erasures", {})[0]
        assert "the retention of archives" in data(node, "export", file)[1]["not_exported"]

    (tmp_path / "target").mkdir()
    async with Harness(tmp_path / "target", harness.binaries, harness.port).node() as node:
        for line in ("room serve", "chat enable", "room add desk"):
            node.printed(line)
        add, restrict = (it["fix"] for it in data(node, "import", "--dry-run", file)[1]["steps"])
        node.printed(add.removeprefix("xmpp "))
        code, report = data(node, "import", file)
        assert code == 1 and f"{closed} had --reach=domain" in json.dumps(report["differences"])

        assert [node.xmpp("room", "show", it).get("archive_days") for it in ("hall", "desk")] == [7, None]
        assert node.xmpp("room", "show", "hall")["settings"]["read_only"]
        [after] = node.ask("list_erasures", {})
        assert after["target"] == before["target"] and after["due"] > before["due"]
        assert f"ann@{DOMAIN}" in exported(node, "--user", "anna")

        node.printed(restrict.removeprefix("xmpp "))
        assert "--reach" not in json.dumps(data(node, "import", file)[1])


@pytest.mark.slow
@pytest.mark.skipif("XMPP_BENCHMARK" not in os.environ, reason="needs an idle machine and an optimised build")
@pytest.mark.ceiling(7200)
@pytest.mark.parametrize("backend", BACKENDS)
def test_benchmark_chat_stays_fast_and_memory_bounded(backend: str, tmp_path: Path) -> None:
    each = int(os.environ.get("XMPP_MESSAGES", "1000000")) // 2
    with filled(backend, each) as cluster:
        node, results = cluster.nodes[0], {}
        for name in ("ann", "bob"):
            node.user(name, former_servers.PASSWORD)

        def idle() -> dict:
            time.sleep(5)
            return {}

        def export() -> dict:
            report, cost = timed(*command(node, "data export --person leaver"), tmp_path / "leaver")
            assert report["found"]["room messages"] == each, report
            return cost

        def expire() -> dict:
            node.printed("room set hall --archive-days 5")
            # Counting the rows would be more load than the sweep.
            while "10 days ago" in json.dumps(node.ask("export", {"owner": HALL})):
                time.sleep(2)
            return {}

        def erase() -> dict:
            cost = timed(*command(node, "user remove leaver --erase-messages"))[1]
            assert "leaver in " not in json.dumps(node.ask("export", {"owner": DESK}))
            return cost

        def clear() -> dict:
            node.printed("room clear desk")
            wait_until(lambda: not node.xmpp("room", "show", "desk")["erased"]["running"], "its files are judged", 1800)
            last = stores(cluster)[0]["last"]
            wait_until(lambda: all(it["cursor"] >= last for it in stores(cluster)), "the stores have erased it", 600)
            return {}

        for step in (idle, export, expire, erase, clear):
            results[step.__name__] = measured(cluster, step)
        print(json.dumps({"backend": backend, "messages": 2 * each, **results}, indent=1))

        for name, result in results.items():
            assert result["latency_ms"]["p99"] < 100, name
            assert result["node_growth_mib"] < 200 and result.get("memory_mib", 0) < 200, name


@pytest.mark.slow
@pytest.mark.skipif("XMPP_BENCHMARK" not in os.environ, reason="needs an idle machine and an optimised build")
@pytest.mark.ceiling(7200)
@pytest.mark.parametrize("backend", BACKENDS)
def test_benchmark_chat_stays_fast_while_the_messages_of_the_last_release_are_indexed(backend: str) -> None:
    each = int(os.environ.get("XMPP_MESSAGES", "1000000")) // 2
    with filled(backend, each, last_release()) as cluster:
        for member in cluster.nodes:
            member.restart(binaries() / "xmpp-node")
            cluster.settled()
        node = cluster.nodes[0]
        for name in ("ann", "bob"):
            node.user(name, former_servers.PASSWORD)

        def index() -> dict:
            node.printed("cluster level raise --yes")
            assert "indexed_percent" in node.ask("show_storage", {})
            while "indexed_percent" in node.ask("show_storage", {}):
                time.sleep(1)
            return {}

        result = measured(cluster, index)
        print(json.dumps({"backend": backend, "messages": 2 * each, **result}, indent=1))
        assert result["latency_ms"]["p99"] < 100


def stores(cluster: Cluster) -> list[dict]:
    return [it.status()["store"] for it in cluster.nodes]


def measured(cluster: Cluster, step: Callable[[], dict]) -> dict:
    """Runs a step while two users chat, and watches the memory of the members."""
    before, growth = [it.resident() for it in cluster.nodes], 0
    site = former_servers.site_of(cluster.nodes[0].client_direct[1], cluster.ca)
    with chatting(site) as times, ThreadPoolExecutor(1) as pool:
        began, running = time.monotonic(), pool.submit(step)
        while not running.done() or time.monotonic() < began + 2:
            growth = max(growth, *(it.resident() - start for it, start in zip(cluster.nodes, before, strict=True)))
            time.sleep(0.1)
        seconds = round(time.monotonic() - began, 1)
    return {"seconds": seconds, **running.result(), "node_growth_mib": growth >> 20, "latency_ms": spread(times)}
