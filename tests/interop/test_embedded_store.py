"""The store of three real nodes, as clients see it through their archives (XEP-0313): while nodes fall silent, are replaced, and lose files."""

import asyncio
import os
import re
import shutil
import signal
import tempfile
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import ExitStack
from itertools import count, product
from pathlib import Path

import pytest
from conftest import PORT_OFFSET, binaries, free_offset
from harness import Bridge, ClientStream, client_stream, component_stream, eventually, wait_until
from hosts import Host
from trio import DOMAIN, NAMES, Trio

pytestmark = pytest.mark.harms

MAM, RSM = "urn:xmpp:mam:2", "http://jabber.org/protocol/rsm"
PASSWORD = "correct horse"
FULL = "[store]\nreserve_bytes = 1_000_000_000_000_000"
NUMBERS = count()


class Nodes(Trio):
    """Three nodes on loopback, where the test itself reaches them."""

    domain = DOMAIN

    def __init__(self, directory: Path, net: str = "127.0.3") -> None:
        hosts = [Host(name, f"{net}.{at + 1}", directory / name, []) for at, name in enumerate(NAMES)]
        super().__init__(directory, binaries(), hosts, Host("others", f"{net}.9", directory / "others", []))
        self.ca, self.offset = self.authority.certificate, free_offset(PORT_OFFSET - 10_000)
        for host in hosts:
            host.component, host.client_direct = (host.address, 5223 + self.offset), (host.address, 5221 + self.offset)

    def configure(self, host: Host, more: str = "") -> None:
        super().configure(host, more)
        file = host.directory / "node.toml"
        file.write_text(re.sub(r'"(?:\[::\]|[\d.]+):(\d+)"', lambda it: f'"{host.address}:{int(it[1]) + self.offset}"', file.read_text()))

    def join(self, host: Host, through: Host) -> None:
        self.xmpp(host, f"cluster join {through.address}:{7222 + self.offset}")

    @staticmethod
    def pid(host: Host) -> int:
        return int((host.directory / "data/lock").read_text())

    def kill(self, host: Host) -> None:
        self.processes[host.name].kill()
        self.stop(host)

    def end(self) -> None:
        """A planned stop would wait for streams, and for a successor."""
        for host in self.hosts:
            if host.name in self.nodes:
                self.kill(host)

    def state(self, host: Host) -> str:
        return self.status(host)["store"]["state"]

    def settle(self, hosts: list[Host] | None = None) -> None:
        """Waits until these stores have all records, and the journal has dropped them."""

        def settled() -> bool:
            for status in map(self.status, hosts or self.hosts):
                store = status["store"]
                assert store["state"] == "complete" and store["cursor"] == store["last"], store
                assert [it["used"] for it in status["budgets"] if it["name"] == "store"] == [0]
            return True

        wait_until(settled, "the journal is empty")

    def users(self) -> list[str]:
        names = [f"user{next(NUMBERS)}" for _ in range(2)]
        for name in names:
            self.ask(self.hosts[0], "put_user", {"name": name, "password": PASSWORD})
        return [f"{name}@{DOMAIN}" for name in names]

    def login(self, jid: str, host: Host) -> Awaitable[ClientStream]:
        return client_stream(self, jid, PASSWORD, at=host)

    def with_text(self, text: str) -> list[str]:
        files = (path for host in self.hosts for path in (host.directory / "data").rglob("*") if path.is_file())
        return [str(path.relative_to(self.directory)) for path in files if text.encode() in path.read_bytes()]


@pytest.fixture(scope="module")
def nodes() -> Iterator[Nodes]:
    directory = Path(tempfile.mkdtemp(prefix="store-", dir="/tmp"))
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        made = Nodes(directory)
        stack.callback(made.end)
        for host in made.hosts:
            made.configure(host)
            made.start(host)
        first, *rest = made.hosts
        made.xmpp(first, "cluster initialize")
        for host in rest:
            made.join(host, first)
        made.leader()
        assert not (first.directory / "data/store").exists()
        made.ask(first, "set_chat", {})
        yield made


async def say(stream: ClientStream, to: str, bodies: Iterable[object]) -> None:
    """Returns when the messages are accepted."""
    for body in bodies:
        stream.send(f"<message type='chat' to='{to}'><body>{body}</body></message>")
    assert not [it for it in await stream.fence(stream.jid, DOMAIN) if it.get("type") == "error"]


def ask(stream: ClientStream, after: str = "") -> None:
    stream.send(f"<iq type='set' id='mam'><query xmlns='{MAM}'><set xmlns='{RSM}'><max>100</max>{after}</set></query></iq>")


async def archive(stream: ClientStream, has_asked: bool = False) -> list[str]:
    """The bodies of a whole archive."""
    bodies, after = [], ""
    while True:
        if after or not has_asked:
            ask(stream, after)
        while (answer := await stream.next(within=20)).get("id") != "mam":
            if (result := answer.find(f"{{{MAM}}}result")) is not None:
                bodies.append(result.findtext(".//{jabber:client}body"))
                after = f"<after>{result.get('id')}</after>"
        assert answer.get("type") == "result"
        if answer.find(f"{{{MAM}}}fin").get("complete") == "true":
            return bodies


def aside(work: Callable[..., object], *arguments: object) -> Awaitable:
    """Runs what blocks, and has a loop of its own, beside the streams."""
    return asyncio.to_thread(work, *arguments)


async def test_another_node_answers_with_all_that_was_accepted_also_while_the_senders_node_is_silent(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    leader, *others = await aside(nodes.leader)
    sender, readers = await nodes.login(ann, leader), [await nodes.login(bob, host) for host in others]
    for number in range(10):
        await say(sender, bob, [number])
        assert await archive(readers[number % 2]) == list(map(str, range(number + 1)))
    await say(sender, bob, ["last"])
    pid = nodes.pid(leader)
    os.kill(pid, signal.SIGSTOP)
    try:
        assert (await archive(readers[0]))[-1] == "last"
        await aside(nodes.settle, others)
    finally:
        os.kill(pid, signal.SIGCONT)
    await aside(nodes.leader)


async def test_an_erased_word_is_in_no_file(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    await say(await nodes.login(ann, nodes.hosts[0]), bob, ["unforgettable"] * 50)
    assert len(await archive(await nodes.login(bob, nodes.hosts[1]))) == 50
    await aside(nodes.settle)
    assert {tuple(path.split("/")[:3]) for path in nodes.with_text("unforgettable")} >= {(n, "data", d) for n in NAMES for d in ("log", "store")}
    for user in ann, bob:
        nodes.ask(nodes.hosts[0], "remove_user", {"name": user})

    def is_gone() -> bool:
        assert not (files := nodes.with_text("unforgettable")), files
        return True

    await eventually(is_gone, "the word is gone", 60)


async def test_all_members_are_replaced_under_traffic_and_nothing_is_missing(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    sent = []

    def replace(host: Host, through: Host) -> None:
        def is_removed() -> bool:
            # It is refused while the last new member's store is not complete. One of the three leads, and answers nothing.
            nodes.ask(through, "remove_member", {"member": {"name": host.name}})
            return True

        wait_until(is_removed, "the member is removed")
        nodes.kill(host)
        nodes.forget(host)
        nodes.start(host)
        nodes.join(host, through)

    for at, host in enumerate(nodes.hosts):
        sender, reader = await nodes.login(ann, nodes.hosts[at - 1]), await nodes.login(bob, nodes.hosts[at - 1])
        reader.send("<presence/>")
        replaced = asyncio.ensure_future(aside(replace, host, nodes.hosts[at - 1]))
        while not replaced.done():
            sent.append(f"{len(sent)} {'x' * 4000}")
            await say(sender, bob, sent[-1:])
            await asyncio.wait([replaced], timeout=0.05)
        await replaced
    await aside(nodes.settle)
    for host in nodes.hosts:
        for user in ann, bob:
            assert await archive(await nodes.login(user, host)) == sent


async def test_damaged_rows_are_mended_on_all_members_and_a_damaged_file_is_filled_again(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    bodies = [f"needle-{name}" for name in NAMES]
    await say(await nodes.login(ann, nodes.hosts[0]), bob, bodies)
    await aside(nodes.settle)

    def damage(host: Host, old: bytes) -> None:
        nodes.stop(host)
        file = host.directory / "data/store/store.sqlite"
        assert old in file.read_bytes()
        file.write_bytes(file.read_bytes().replace(old, b"noodle" + old[6:]))
        nodes.start(host)
        nodes.leader()

    for host, body in zip(nodes.hosts, bodies, strict=True):
        await aside(damage, host, body.encode())
    for user, host in product((ann, bob), nodes.hosts):
        assert await archive(await nodes.login(user, host)) == bodies
    await eventually(lambda: not nodes.with_text("noodle"), "the damaged rows are gone", 30)
    await aside(damage, host, b"SQLite format 3")
    assert await archive(await nodes.login(bob, host)) == bodies
    await eventually(lambda: not nodes.with_text("noodle"), "the damaged file is gone", 30)
    await aside(nodes.settle)
    assert any(path.startswith(f"{host.name}/data/store") for path in nodes.with_text("needle"))


async def test_full_stores_still_erase_and_answer(nodes: Nodes) -> None:
    (ann, bob), (eve, _) = nodes.users(), nodes.users()
    await say(await nodes.login(ann, nodes.hosts[0]), bob, ["old"])
    await say(await nodes.login(eve, nodes.hosts[0]), eve, ["ballast"])
    await aside(nodes.settle)

    def restart(more: str) -> None:
        for host in nodes.hosts:
            nodes.configure(host, more)
            nodes.restart(host)
            nodes.leader()

    await aside(restart, FULL)
    try:
        await say(await nodes.login(ann, nodes.hosts[0]), ann, ["new"])
        nodes.ask(nodes.hosts[0], "remove_user", {"name": eve})
        await eventually(lambda: not [it for it in nodes.with_text("ballast") if "/store/" in it], "the stores have erased it")
        assert await archive(await nodes.login(bob, nodes.hosts[1])) == ["old"]
        assert await archive(await nodes.login(ann, nodes.hosts[1])) == ["old", "new"]
        assert [nodes.state(host) for host in nodes.hosts] == ["full"] * 3
    finally:
        await aside(restart, "")
    assert await archive(await nodes.login(ann, nodes.hosts[1])) == ["old", "new"]


@pytest.mark.slow
async def test_a_full_store_takes_an_erasure_that_has_left_the_journal(nodes: Nodes) -> None:
    ann, eve = nodes.users()
    *others, full = await aside(nodes.leader)
    await say(await nodes.login(eve, full), eve, ["missed erasure"])
    await aside(nodes.settle)
    nodes.stop(full)
    await say(await nodes.login(ann, others[0]), ann, ["new"])
    nodes.ask(others[0], "remove_user", {"name": eve})
    await aside(nodes.settle, others)
    nodes.configure(full, FULL)
    await aside(nodes.start, full)
    try:
        await eventually(lambda: not [it for it in nodes.with_text("missed erasure") if "/store/" in it], "all stores have erased it", 30)
        assert nodes.state(full) == "full"
    finally:
        nodes.configure(full)
        await aside(nodes.restart, full)
    await aside(nodes.settle)


async def test_failed_stores_stop_no_bridge_and_keep_the_last_complete_one_from_leaving(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    leader, full, broken = await aside(nodes.leader)
    nodes.ask(leader, "put_bridge", {"name": "cb1", "secret": PASSWORD})

    def restart(more: list[str]) -> None:
        for host, text in zip((full, broken), more, strict=True):
            nodes.configure(host, text)
            nodes.restart(host)
            nodes.leader()

    await aside(restart, [FULL, '[store]\ndir = "volume"'])
    await say(await nodes.login(ann, full), bob, ["kept"])
    await eventually(lambda: [nodes.state(full), nodes.state(broken)] == ["full", "failed"], "the stores say what is wrong")
    jid = f"cb1.{DOMAIN}"
    bridge = await component_stream(nodes, Bridge("cb1", jid, PASSWORD), at=broken)
    bridge.send(f"<message from='a@{jid}' to='b@{jid}' id='passes'/>")
    assert (await bridge.next()).get("id") == "passes"
    for host in full, broken:
        assert await archive(await nodes.login(bob, host)) == ["kept"]
    with pytest.raises(AssertionError, match="too few complete stores would remain"):
        nodes.ask(full, "remove_member", {"member": {"name": leader.name}})
    assert "may be the last complete one" in leader.run(nodes.binaries / "xmpp", "--node", leader.directory, "reset", "--yes").stderr

    (broken.directory / "volume").mkdir()
    nodes.configure(full)
    await aside(nodes.restart, full)
    await aside(nodes.settle)
    assert list(broken.directory.glob("volume/store-*/store.sqlite"))


@pytest.mark.slow
async def test_a_survivor_with_a_gap_says_so_and_goes_on(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    eve, _ = nodes.users()
    *lost, survivor = await aside(nodes.leader)
    await say(await nodes.login(ann, survivor), bob, ["before"])
    await say(await nodes.login(eve, survivor), eve, ["erased in the gap"])
    await aside(nodes.settle)
    nodes.configure(survivor, FULL)
    await aside(nodes.restart, survivor)
    await aside(nodes.leader)
    await say(await nodes.login(ann, lost[0]), bob, ["lost"])
    nodes.stop(survivor)
    nodes.ask(lost[0], "remove_user", {"name": eve})
    await aside(nodes.settle, lost)
    # The survivor learns that the journal has dropped the erasure, while its store cannot be opened.
    nodes.configure(survivor, '[store]\ndir = "absent"')
    await aside(nodes.start, survivor)
    await aside(nodes.leader)
    for host in [*reversed(lost), survivor]:
        nodes.stop(host)
    nodes.configure(survivor)
    await aside(nodes.start, survivor)
    await eventually(lambda: nodes.state(survivor) == "gap", "the gap is named", 30)
    assert "without 3 records that its store lacked" in nodes.xmpp(survivor, "cluster recover --yes")
    await say(await nodes.login(ann, survivor), bob, ["after"])
    for host in lost:
        nodes.forget(host)
        await aside(nodes.start, host)
        nodes.join(host, survivor)
    await aside(nodes.settle)
    for host in nodes.hosts:
        assert await archive(await nodes.login(bob, host)) == ["before", "after"]
    await eventually(lambda: not [it for it in nodes.with_text("erased in the gap") if "/store/" in it], "the erasure is repeated")


@pytest.mark.slow
async def test_stores_that_are_all_lost_go_on_when_the_administrator_says_so(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    await say(await nodes.login(ann, nodes.hosts[0]), bob, ["lost"])
    await aside(nodes.settle)
    with pytest.raises(AssertionError, match="has no gap"):
        nodes.xmpp(nodes.hosts[0], "store accept-gap --yes")
    for host in nodes.hosts:
        nodes.stop(host)
    for host in nodes.hosts:
        for file in (host.directory / "data/store").iterdir():
            file.unlink()
        await aside(nodes.start, host)
    await aside(nodes.leader)
    await say(await nodes.login(ann, nodes.hosts[0]), bob, ["waits"])
    await eventually(lambda: all(nodes.state(host) == "gap" for host in nodes.hosts), "the gap is named", 30)
    phone = await nodes.login(bob, nodes.hosts[0])
    session = await phone.enable()
    for _ in range(3):
        ask(phone)
    for within in 15, 5, 5:
        assert (await phone.next(within)).find(".//{*}resource-constraint") is not None
    # A query that waits is answered by the node at which its session is resumed.
    ask(phone)
    await phone.fence(phone.jid, DOMAIN)
    phone.abort()
    resumed = await ClientStream.proved(nodes, nodes.hosts[2], bob, PASSWORD)
    await resumed.resume(session, phone.handled)
    nodes.stop(nodes.hosts[0])
    nodes.xmpp(nodes.hosts[1], "store accept-gap --yes")
    assert await archive(resumed, has_asked=True) == ["waits"]
    await aside(nodes.start, nodes.hosts[0])
    await aside(nodes.settle)
    for host in nodes.hosts:
        assert await archive(await nodes.login(bob, host)) == ["waits"]


async def test_a_new_password_works_at_another_node_and_is_in_no_file(nodes: Nodes) -> None:
    ann, _ = nodes.users()
    stream, other = [await nodes.login(ann, host) for host in nodes.hosts[:2]]
    for password, kind in [("", "error"), ("unheard of", "result")]:
        stream.send(f"<iq type='set' id='new' to='{DOMAIN}'><query xmlns='jabber:iq:register'><password>{password}</password></query></iq>")
        assert (await stream.next()).get("type") == kind
    assert await other.error() == "reset"
    await client_stream(nodes, ann, "unheard of", at=nodes.hosts[2])
    with pytest.raises(AssertionError, match="not-authorized"):
        await nodes.login(ann, nodes.hosts[2])
    assert not nodes.with_text("unheard of")


async def test_a_phone_is_woken_once_across_a_change_of_leader(nodes: Nodes) -> None:
    ann, bob = nodes.users()
    leader, one, other = await aside(nodes.leader)
    nodes.ask(leader, "put_bridge", {"name": "push", "secret": PASSWORD})
    jid = f"push.{DOMAIN}"
    app_server, phone = await component_stream(nodes, Bridge("push", jid, PASSWORD), at=one), await nodes.login(bob, other)
    phone.send(f"<iq type='set' id='on'><enable xmlns='urn:xmpp:push:0' jid='{jid}' node='n'/></iq>")
    assert (await phone.next()).get("type") == "result"
    await phone.enable()
    await phone.deafen()
    await say(await nodes.login(ann, one), phone.jid, ["wake up"])
    await aside(nodes.restart, leader)
    request = await app_server.next(within=30)
    assert [len(it) for it in request.iter("{urn:xmpp:push:0}notification")] == [0]
    await aside(nodes.leader)
    assert await app_server.fence(jid, DOMAIN) == []
