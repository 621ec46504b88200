"""The store of three real nodes, as clients see it through their archives (XEP-0313): while nodes fall silent, are replaced, and lose files."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractContextManager
from itertools import count, product

import pytest
from conftest import binaries
from harness import DOMAIN, TOLERANT, Bridge, Cluster, Node, Stream, contents, eventually, wait_until

pytestmark = pytest.mark.harms

MAM, RSM = "urn:xmpp:mam:2", "http://jabber.org/protocol/rsm"
PASSWORD = "correct horse"
FULL = "[store]\nreserve_bytes = 1_000_000_000_000_000"
NAMES = ["xmpp1", "xmpp2", "xmpp3"]
NUMBERS = count()


class StoreCluster(Cluster):
    """A cluster, and what tests ask about its stores."""

    def state(self, host: Node) -> str:
        return host.status()["store"]["state"]

    def drain(self, hosts: list[Node] | None = None) -> None:
        """Waits until these stores have all records, and the journal has dropped them."""

        def settled() -> bool:
            for status in map(Node.status, hosts or self.nodes):
                store = status["store"]
                assert store["state"] == "complete" and store["cursor"] == store["last"], store
                assert [it["used"] for it in status["budgets"] if it["name"] == "store"] == [0]
            return True

        wait_until(settled, "the journal is empty")

    def users(self) -> list[str]:
        names = [f"user{next(NUMBERS)}" for _ in range(2)]
        for name in names:
            self.nodes[0].ask("put_user", {"name": name, "password": PASSWORD})
        return [f"{name}@{DOMAIN}" for name in names]

    def login(self, jid: str, host: Node) -> Awaitable[Stream]:
        return Stream.user(host, jid, PASSWORD)

    def with_text(self, text: str) -> list[str]:
        files = contents(*(host.directory / "data" for host in self.nodes))
        return [str(path.relative_to(self.directory)) for path, content in files.items() if text.encode() in content]


def configured(size: int = 3) -> AbstractContextManager[StoreCluster]:
    """Nodes of which none runs yet."""
    return StoreCluster.temporary(binaries(), size=size, settings=[TOLERANT], off=["web", "websocket"])


@pytest.fixture(scope="module")
def cluster() -> Iterator[StoreCluster]:
    with configured() as made:
        first = made.form().nodes[0]
        assert not (first.directory / "data/store").exists()
        first.ask("set_chat", {})
        yield made


async def say(stream: Stream, to: str, bodies: Iterable[object]) -> None:
    """Returns when the messages are accepted."""
    for body in bodies:
        stream.send(f"<message type='chat' to='{to}'><body>{body}</body></message>")
    assert not [it for it in await stream.fence(stream.jid, DOMAIN) if it.get("type") == "error"]


def ask(stream: Stream, after: str = "") -> None:
    stream.send(f"<iq type='set' id='mam'><query xmlns='{MAM}'><set xmlns='{RSM}'><max>100</max>{after}</set></query></iq>")


async def archive(stream: Stream, has_asked: bool = False) -> list[str]:
    """The bodies of a whole archive."""
    bodies, after = [], ""
    while True:
        if after or not has_asked:
            ask(stream, after)
        while (answer := await stream.next(within=20)).get("id") != "mam":
            if (result := answer.find(f"{{{MAM}}}result")) is not None:
                bodies.append(result.findtext(".//{jabber:client}body"))
                after = f"<after>{result.get('id')}</after>"
        assert answer.get("type") == "result", [it.tag for it in answer.iter()]
        if answer.find(f"{{{MAM}}}fin").get("complete") == "true":
            return bodies


def aside(work: Callable[..., object], *arguments: object) -> Awaitable:
    """Runs what blocks beside the streams."""
    return asyncio.to_thread(work, *arguments)


async def test_another_node_answers_with_all_that_was_accepted_also_while_the_senders_node_is_silent(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    leader, *others = await aside(cluster.settled)
    sender, readers = await cluster.login(ann, leader), [await cluster.login(bob, host) for host in others]
    for number in range(10):
        await say(sender, bob, [number])
        assert await archive(readers[number % 2]) == list(map(str, range(number + 1)))
    await say(sender, bob, ["last"])
    with leader.frozen():
        assert (await archive(readers[0]))[-1] == "last"
        await aside(cluster.drain, others)
    await aside(cluster.settled)


async def test_reading_writes_no_rows_to_the_log_and_another_node_repeats_the_answers(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    _, first, second = await aside(cluster.settled)
    sender, bodies = await cluster.login(ann, second), [f"reread {number}" for number in range(5)]
    await say(sender, bob, bodies)
    sender.send(f"<iq type='set' id='card'><vCard xmlns='vcard-temp'><DESC>reread {'x' * 5000}</DESC></vCard></iq>")
    await sender.fence(sender.jid, DOMAIN)
    await aside(cluster.drain)

    def copies() -> int:
        return sum(path.read_bytes().count(b"reread") for path in (first.directory / "data/log").iterdir())

    async def read(stream: Stream) -> None:
        assert await archive(stream, has_asked=True) == bodies
        assert (await stream.next()).findtext(".//{vcard-temp}DESC") == f"reread {'x' * 5000}"

    reader, before = await cluster.login(bob, first), copies()
    previd = await reader.enable()
    reader.obedient = False
    ask(reader)
    reader.send(f"<iq type='get' id='card' to='{ann}'><vCard xmlns='vcard-temp'/></iq>")
    while (await reader.next()).get("id") != "card":
        pass
    assert copies() == before > 0
    first.kill()
    resumed = await Stream.proved(second, bob, PASSWORD)
    assert (await resumed.resume(previd, 0)).tag.endswith("}resumed")
    await read(resumed)
    await cluster.whole()


async def test_an_erased_word_is_in_no_file(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    await say(await cluster.login(ann, cluster.nodes[0]), bob, ["unforgettable"] * 50)
    assert len(await archive(await cluster.login(bob, cluster.nodes[1]))) == 50
    await aside(cluster.drain)
    assert {tuple(path.split("/")[:3]) for path in cluster.with_text("unforgettable")} >= {(n, "data", d) for n in NAMES for d in ("log", "store")}
    for user in ann, bob:
        cluster.nodes[0].ask("remove_user", {"name": user})

    def is_gone() -> bool:
        assert not (files := cluster.with_text("unforgettable")), files
        return True

    await eventually(is_gone, "the word is gone", 60)


async def test_all_members_are_replaced_under_traffic_and_nothing_is_missing(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    sent = []

    def replace(host: Node, through: Node) -> None:
        def is_removed() -> bool:
            # It is refused while the last new member's store is not complete. One of the three leads, and answers nothing.
            through.ask("remove_member", {"member": {"name": host.name}})
            return True

        wait_until(is_removed, "the member is removed")
        host.kill()
        host.forget()
        host.start()
        host.join(through)

    for at, host in enumerate(cluster.nodes):
        sender, reader = await cluster.login(ann, cluster.nodes[at - 1]), await cluster.login(bob, cluster.nodes[at - 1])
        reader.send("<presence/>")
        replaced = asyncio.ensure_future(aside(replace, host, cluster.nodes[at - 1]))
        while not replaced.done():
            sent.append(f"{len(sent)} {'x' * 4000}")
            await say(sender, bob, sent[-1:])
            await asyncio.wait([replaced], timeout=0.05)
        await replaced
    await aside(cluster.drain)
    for host in cluster.nodes:
        for user in ann, bob:
            assert await archive(await cluster.login(user, host)) == sent


async def test_damaged_rows_are_mended_on_all_members_and_a_damaged_file_is_filled_again(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    bodies = [f"needle-{name}" for name in NAMES]
    await say(await cluster.login(ann, cluster.nodes[0]), bob, bodies)
    await aside(cluster.drain)

    def damage(host: Node, old: bytes) -> None:
        host.stop()
        file = host.directory / "data/store/store.sqlite"
        assert old in file.read_bytes()
        file.write_bytes(file.read_bytes().replace(old, b"noodle" + old[6:]))
        host.start()
        cluster.settled()

    for host, body in zip(cluster.nodes, bodies, strict=True):
        await aside(damage, host, body.encode())
    for user, host in product((ann, bob), cluster.nodes):
        assert await archive(await cluster.login(user, host)) == bodies
    await eventually(lambda: not cluster.with_text("noodle"), "the damaged rows are gone", 30)
    await aside(damage, host, b"SQLite format 3")
    assert await archive(await cluster.login(bob, host)) == bodies
    await eventually(lambda: not cluster.with_text("noodle"), "the damaged file is gone", 30)
    await aside(cluster.drain)
    assert any(path.startswith(f"{host.name}/data/store") for path in cluster.with_text("needle"))


async def test_full_stores_still_erase_and_answer(cluster: StoreCluster) -> None:
    (ann, bob), (eve, _) = cluster.users(), cluster.users()
    await say(await cluster.login(ann, cluster.nodes[0]), bob, ["old"])
    await say(await cluster.login(eve, cluster.nodes[0]), eve, ["ballast"])
    await aside(cluster.drain)

    def restart(more: str) -> None:
        for host in cluster.nodes:
            host.configure(more)
            host.restart()
            cluster.settled()

    await aside(restart, FULL)
    try:
        await say(await cluster.login(ann, cluster.nodes[0]), ann, ["new"])
        cluster.nodes[0].ask("remove_user", {"name": eve})
        await eventually(lambda: not [it for it in cluster.with_text("ballast") if "/store/" in it], "the stores have erased it")
        assert await archive(await cluster.login(bob, cluster.nodes[1])) == ["old"]
        assert await archive(await cluster.login(ann, cluster.nodes[1])) == ["old", "new"]
        assert [cluster.state(host) for host in cluster.nodes] == ["full"] * 3
    finally:
        await aside(restart, "")
    assert await archive(await cluster.login(ann, cluster.nodes[1])) == ["old", "new"]


async def test_a_full_store_takes_an_erasure_that_has_left_the_journal(cluster: StoreCluster) -> None:
    ann, eve = cluster.users()
    *others, full = await aside(cluster.settled)
    await say(await cluster.login(eve, full), eve, ["missed erasure"])
    await aside(cluster.drain)
    full.stop()
    await say(await cluster.login(ann, others[0]), ann, ["new"])
    others[0].ask("remove_user", {"name": eve})
    await aside(cluster.drain, others)
    full.configure(FULL)
    await aside(full.start)
    try:
        await eventually(lambda: not [it for it in cluster.with_text("missed erasure") if "/store/" in it], "all stores have erased it", 30)
        assert cluster.state(full) == "full"
    finally:
        full.configure()
        await aside(full.restart)
    await aside(cluster.drain)


async def test_failed_stores_stop_no_bridge_and_keep_the_last_complete_one_from_leaving(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    leader, full, broken = await aside(cluster.settled)
    leader.ask("put_bridge", {"name": "cb1", "secret": PASSWORD})

    def restart(more: list[str]) -> None:
        for host, text in zip((full, broken), more, strict=True):
            host.configure(text)
            host.restart()
            cluster.settled()

    await aside(restart, [FULL, '[store]\ndir = "volume"'])
    await say(await cluster.login(ann, full), bob, ["kept"])
    await eventually(lambda: [cluster.state(full), cluster.state(broken)] == ["full", "failed"], "the stores say what is wrong")
    jid = f"cb1.{DOMAIN}"
    bridge = await Stream.component(broken, Bridge("cb1", jid, PASSWORD))
    bridge.send(f"<message from='a@{jid}' to='b@{jid}' id='passes'/>")
    assert (await bridge.next()).get("id") == "passes"
    for host in full, broken:
        assert await archive(await cluster.login(bob, host)) == ["kept"]
    with pytest.raises(ValueError, match="too few complete stores would remain"):
        full.ask("remove_member", {"member": {"name": leader.name}})
    assert "may have the last complete copy" in leader.run(cluster.binaries / "xmpp", "--node", leader.directory, "reset", "--yes").stderr

    (broken.directory / "volume").mkdir()
    full.configure()
    await aside(full.restart)
    await aside(cluster.drain)
    assert list(broken.directory.glob("volume/store-*/store.sqlite"))


@pytest.fixture
def unused_cluster() -> Iterator[StoreCluster]:
    """In the shared cluster, the offline messages of earlier tests add records to the journal a minute later."""
    with configured() as made:
        made.form().nodes[0].ask("set_chat", {})
        yield made


async def test_a_survivor_with_a_gap_says_so_and_goes_on(unused_cluster: StoreCluster) -> None:
    cluster = unused_cluster
    ann, bob = cluster.users()
    eve, _ = cluster.users()
    *lost, survivor = await aside(cluster.settled)
    await say(await cluster.login(ann, survivor), bob, ["before"])
    await say(await cluster.login(eve, survivor), eve, ["erased in the gap"])
    await aside(cluster.drain)
    survivor.configure(FULL)
    await aside(survivor.restart)
    await aside(cluster.settled)
    await say(await cluster.login(ann, lost[0]), bob, ["lost"])
    survivor.stop()
    lost[0].ask("remove_user", {"name": eve})
    await aside(cluster.drain, lost)
    # The survivor learns that the journal has dropped the erasure, while its store cannot be opened.
    survivor.configure('[store]\ndir = "absent"')
    await aside(survivor.start)
    await aside(cluster.settled)
    for host in [*reversed(lost), survivor]:
        host.stop()
    survivor.configure()
    await aside(survivor.start)
    await eventually(lambda: cluster.state(survivor) == "gap", "the gap is named", 30)
    assert "3 records were missing from its store and are lost" in survivor.printed("cluster recover --yes")
    await say(await cluster.login(ann, survivor), bob, ["after"])
    for host in lost:
        host.forget()
        await aside(host.start)
        host.join(survivor)
    await aside(cluster.drain)
    for host in cluster.nodes:
        assert await archive(await cluster.login(bob, host)) == ["before", "after"]
    await eventually(lambda: not [it for it in cluster.with_text("erased in the gap") if "/store/" in it], "the erasure is repeated")


async def test_stores_that_are_all_lost_go_on_when_the_administrator_says_so(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    await say(await cluster.login(ann, cluster.nodes[0]), bob, ["lost"])
    await aside(cluster.drain)
    with pytest.raises(ValueError, match="is not missing any records"):
        cluster.nodes[0].printed("store accept-gap --yes")
    for host in cluster.nodes:
        host.stop()
    for host in cluster.nodes:
        for file in (host.directory / "data/store").iterdir():
            file.unlink()
        await aside(host.start)
    await aside(cluster.settled)
    await say(await cluster.login(ann, cluster.nodes[0]), bob, ["waits"])
    await eventually(lambda: all(cluster.state(host) == "gap" for host in cluster.nodes), "the gap is named", 30)
    phone = await cluster.login(bob, cluster.nodes[0])
    session = await phone.enable()
    for _ in range(3):
        ask(phone)
        await phone.fence(phone.jid, DOMAIN)
    for within in 15, 5, 5:
        assert (await phone.next(within)).find(".//{*}resource-constraint") is not None
    # A query that waits is answered by the node at which its session is resumed.
    ask(phone)
    await phone.fence(phone.jid, DOMAIN)
    phone.abort()
    resumed = await Stream.proved(cluster.nodes[2], bob, PASSWORD)
    await resumed.resume(session, phone.handled)
    cluster.nodes[0].stop()
    cluster.nodes[1].printed("store accept-gap --yes")
    assert await archive(resumed, has_asked=True) == ["waits"]
    await aside(cluster.nodes[0].start)
    await aside(cluster.drain)
    for host in cluster.nodes:
        assert await archive(await cluster.login(bob, host)) == ["waits"]


async def test_a_new_password_works_at_another_node_and_is_in_no_file(cluster: StoreCluster) -> None:
    ann, _ = cluster.users()
    stream, other = [await cluster.login(ann, host) for host in cluster.nodes[:2]]
    for password, kind in [("", "error"), ("unheard of", "result")]:
        stream.send(f"<iq type='set' id='new' to='{DOMAIN}'><query xmlns='jabber:iq:register'><password>{password}</password></query></iq>")
        assert (await stream.next()).get("type") == kind
    assert await other.error() == "reset"
    await Stream.user(cluster.nodes[2], ann, "unheard of")
    with pytest.raises(AssertionError, match="not-authorized"):
        await cluster.login(ann, cluster.nodes[2])
    assert not cluster.with_text("unheard of")


async def test_a_phone_is_woken_once_across_a_change_of_leader(cluster: StoreCluster) -> None:
    ann, bob = cluster.users()
    leader, one, other = await aside(cluster.settled)
    leader.ask("put_bridge", {"name": "push", "secret": PASSWORD})
    jid = f"push.{DOMAIN}"
    app_server, phone = await Stream.component(one, Bridge("push", jid, PASSWORD)), await cluster.login(bob, other)
    phone.send(f"<iq type='set' id='on'><enable xmlns='urn:xmpp:push:0' jid='{jid}' node='n'/></iq>")
    assert (await phone.next()).get("type") == "result"
    await phone.enable()
    await phone.deafen()
    await say(await cluster.login(ann, one), phone.jid, ["wake up"])
    await aside(leader.restart)
    request = await app_server.next(within=30)
    assert [it.text for it in request.iterfind(".//{*}field[@var='last-message-body']/{*}value")] == ["New message"]
    await aside(cluster.settled)
    assert await app_server.fence(jid, DOMAIN) == []
