"""No acknowledged message for another server is lost, bounced or reordered when links and nodes fail, and no server delays another.

The section "Other servers" of docs/reference/delivery.md rests on these tests.
"""

import asyncio
import os
import signal
import time
from collections.abc import AsyncIterator, Iterable, Iterator
from contextlib import AbstractAsyncContextManager, AbstractContextManager, ExitStack, asynccontextmanager

import pytest

from federated import RELEASES, Remote, World, enter, new_room, world_of
from hosts import Host
from person import TIMEOUT, Person, connect, new_name
from raw_client.protocol import condition_of, shown
from raw_client.stream import Stream
from sites import COMPONENTS, PASSWORD, S2S, Ours, ThrottlingProsody
from test_push import PROPOSE, PUBSUB, PUSH, form

pytestmark = pytest.mark.judge("Prosody and ejabberd")

MESSAGES = 2000
#: Messages per second in each flow.
RATE = 500
#: Opens a link before the numbered messages.
FIRST = "first"
REMOTES = ["prosody", "ejabberd", "twin"]


@pytest.fixture(scope="module", params=RELEASES)
def shared_world(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, request.param, twin_size=3) as made:
        yield made


@pytest.fixture
def world(shared_world: World) -> Iterator[World]:
    yield shared_world
    if shared_world.ours.down:
        shared_world.ours.whole()


class Flow:
    """Numbered messages from one person to another. `arrived` has the first copy of each."""

    def __init__(self, sender: Person, recipient: Person, count: int) -> None:
        self.sender, self.recipient, self.count = sender, recipient, count
        self.arrived, self.duplicates = {}, 0

    def __str__(self) -> str:
        return f"{self.sender.domain} to {self.recipient.domain}: {len(self.arrived)} of {self.count}, {self.duplicates} duplicates"

    async def send(self, numbers: Iterable[int]) -> None:
        # ejabberd's archive in Mnesia takes quadratic time.
        hint = "<no-store xmlns='urn:xmpp:hints'/>" if self.recipient.site.domain == "ejabberd.test" else ""
        for number in numbers:
            self.sender.write(self.recipient.jid, number, more=hint)
            if number % 10 == 9:
                await asyncio.sleep(10 / RATE)

    async def receive(self, within: float) -> None:
        while self.count - 1 not in self.arrived:
            try:
                message = await self.recipient.expect(f".[@from='{self.sender.jid}']", "message", within)
            except AssertionError:
                raise AssertionError(f"{self}; the sender has:\n{shown(*await self.errors())}") from None
            if (body := message.findtext("{*}body")) == FIRST:
                continue
            number = int(body)
            self.duplicates += number in self.arrived
            self.arrived[number] = None

    async def errors(self) -> list:
        """Returns when the sender's server has acknowledged all messages."""
        await self.sender.ping(self.sender.domain)
        return [stanza for stanza in self.sender.inbox if stanza.get("type") == "error"][:3]

    async def check(self) -> None:
        print(self)
        assert list(self.arrived) == list(range(self.count)), self
        assert not (errors := await self.errors()), shown(*errors)


async def flows_of(world: World, count: int, at: Host | None = None, inward: bool = True) -> list[Flow]:
    """From our cluster to each other server, and from the twin to ours. Our users are at one host."""
    ours, *remotes = await world.sites("ours", *REMOTES)
    pairs = [(ours, remote) for remote in remotes] + [(world.twin, ours)] * inward

    async def flow(pair: tuple) -> Flow:
        name = new_name()
        sender, recipient = [await Person.new(site, name, at=at if site is ours else None) for site in pair]
        await sender.tell(recipient, FIRST)
        return Flow(sender, recipient, count)

    return await asyncio.gather(*map(flow, pairs))


async def carry(flows: list[Flow], fault: AbstractAsyncContextManager, lasts: float | None = None, within: float = TIMEOUT) -> None:
    """Sends a third of the messages before a fault, a third while it begins, and the rest during it.

    The fault lasts so many seconds, or else until all messages have arrived.
    """
    third = flows[0].count // 3
    async with asyncio.TaskGroup() as tasks:
        receiving = [tasks.create_task(flow.receive(within)) for flow in flows]
        await asyncio.gather(*(flow.send(range(third)) for flow in flows))
        sending = asyncio.gather(*(flow.send(range(third, 2 * third)) for flow in flows))
        async with fault:
            ended = tasks.create_task(asyncio.wait(receiving, timeout=lasts))
            await sending
            await asyncio.gather(*(flow.send(range(2 * third, flow.count)) for flow in flows))
            await ended
    for flow in flows:
        await flow.check()


@asynccontextmanager
async def killed(ours: Ours, victim: Host) -> AsyncIterator[None]:
    ours.kill(victim)
    yield


@asynccontextmanager
async def paused(ours: Ours, victim: Host) -> AsyncIterator[None]:
    os.kill(ours.pid(victim), signal.SIGSTOP)
    try:
        yield
    finally:
        os.kill(ours.pid(victim), signal.SIGCONT)


@asynccontextmanager
async def in_thread(fault: AbstractContextManager) -> AsyncIterator[None]:
    """Enters and leaves a context that blocks, while the clients keep running."""
    with ExitStack() as stack:
        await asyncio.to_thread(stack.enter_context, fault)
        yield
        await asyncio.to_thread(stack.close)


@pytest.mark.parametrize(
    ("seconds", "reset"),
    [(3, True), pytest.param(3, False, marks=pytest.mark.slow), pytest.param(300, False, marks=[pytest.mark.slow, pytest.mark.ceiling(600)])],
)
async def test_nothing_is_lost_when_the_links_are_cut(world: World, seconds: int, reset: bool) -> None:
    # ejabberd confirms on its own link. If the cut hits that handshake, it confirms nothing for 30 s, which delays the next test.
    await reaches_us(world, world.ours.hosts[0])

    flows = await flows_of(world, MESSAGES)
    await carry(flows, in_thread(world.internet.cut(world.ours.hosts, S2S, reset)), seconds, within=seconds + 2 * TIMEOUT)
    if (seconds, reset) == (3, False):
        assert [flow.duplicates for flow in flows] == [0] * len(flows), "the connections have survived"


async def test_a_message_whose_confirmation_is_lost_arrives_again_with_its_id(world: World) -> None:
    flows = await flows_of(world, 1, inward=False)
    async with in_thread(world.internet.cut(world.ours.hosts, S2S, reset=True, deaf=True)):
        sent = [flow.sender.write(flow.recipient.jid, "twice") for flow in flows]
        first = [(await flow.recipient.read("twice")).get("id") for flow in flows]

    second = [(await flow.recipient.read("twice")).get("id") for flow in flows]
    assert first == second == sent


async def gets_through(sender: Person, recipient: Person) -> None:
    """The peers lose or bounce what they send while they notice that a link has gone."""
    text = new_name()
    async with asyncio.timeout(TIMEOUT):
        while not await recipient.has(f"{{*}}body[.='{text}']"):
            sender.write(recipient.jid, text)
            await asyncio.sleep(0.2)


async def reaches_us(world: World, at: Host) -> None:
    ann = await Person.new(world.ours, at=at)
    for bob in await world.namesakes("prosody", "ejabberd"):
        await gets_through(bob, ann)


async def test_prosody_bounces_and_ejabberd_loses_what_it_writes_to_a_broken_link(world: World) -> None:
    ann, *senders = await world.namesakes("ours", "prosody", "ejabberd")
    for sender in senders:
        await gets_through(sender, ann)

    async with in_thread(world.internet.cut(world.ours.hosts, S2S, reset=True)):
        sent = [f".[@id='{sender.write(ann.jid, 'under way')}']" for sender in senders]
        for sender in senders:
            await sender.ping(sender.domain)

    for sender in senders:
        await gets_through(sender, ann)
    assert not await ann.has("{*}body[.='under way']")
    assert [await sender.has(f"{path}[@type='error']") for sender, path in zip(senders, sent, strict=True)] == [True, False]


async def test_a_node_that_pauses_keeps_its_stream_from_a_server_without_xep_0198(world: World) -> None:
    ours, ejabberd = await world.sites("ours", "ejabberd")
    sender, recipient = await Person.new(ejabberd), await Person.new(ours)
    await sender.tell(recipient, FIRST)

    def incoming(host: Host) -> set[str]:
        ports = " or ".join(f"sport = :{port}" for port in S2S)
        found = host.run("ss", "--tcp", "--no-header", "state", "established", f"( {ports} )", "dst", ejabberd.host.address)
        return {line.split()[-1] for line in found.stdout.splitlines()}

    victim = next(filter(incoming, ours.hosts))
    before = incoming(victim)
    await carry([Flow(sender, recipient, 90)], paused(ours, victim), lasts=4)
    assert before <= incoming(victim)


@pytest.mark.parametrize("count", [MESSAGES // 3 + 1, pytest.param(MESSAGES, marks=pytest.mark.slow)])
async def test_nothing_is_lost_when_each_node_is_killed_in_turn(world: World, count: int) -> None:
    (ours,) = await world.sites("ours")
    for number, victim in enumerate(ours.hosts):
        survivor = ours.hosts[number - 1]
        await carry(await flows_of(world, count, survivor), killed(ours, victim))
        await reaches_us(world, survivor)
        await asyncio.to_thread(ours.whole)


@pytest.mark.parametrize(
    ("count", "inward"),
    # A remote server needs a minute to give up on a silent connection.
    [(200, False), pytest.param(MESSAGES, True, marks=[pytest.mark.slow, pytest.mark.ceiling(600)])],
)
async def test_nothing_is_lost_when_each_node_is_silent_in_turn(world: World, count: int, inward: bool) -> None:
    (ours,) = await world.sites("ours")
    for number, victim in enumerate(ours.hosts):
        flows = await flows_of(world, count, ours.hosts[number - 1], inward)
        await carry(flows, in_thread(world.internet.cut([victim])), within=4 * TIMEOUT if inward else TIMEOUT)
        await asyncio.to_thread(ours.whole)


async def test_what_waits_for_a_link_survives_the_death_of_all_nodes(world: World) -> None:
    flows = await flows_of(world, 20, inward=False)
    async with in_thread(world.internet.cut(world.ours.hosts, S2S, reset=True)):
        for flow in flows:
            await flow.send(range(20))
            assert not await flow.errors()
        for host in world.ours.hosts:
            world.ours.kill(host)
    await asyncio.to_thread(world.ours.whole)
    for flow in flows:
        await flow.receive(TIMEOUT)
        assert list(flow.arrived) == list(range(20)), flow


async def test_a_stalled_server_delays_neither_a_room_nor_other_links(world: World) -> None:
    ann, bob, cat = await world.namesakes("ours", "prosody", "twin")
    room = await new_room(ann)
    for person, nick in (bob, "bob"), (cat, "cat"):
        assert (await enter(person, room, nick)).get("type") is None
    # Far more than the link may have in flight.
    texts = [f"{number} {'x' * 30_000}" for number in range(100)]
    world.prosody.process.send_signal(signal.SIGSTOP)
    try:
        for text in texts:
            ann.write(room, text, "groupchat")
        for text in texts:
            await cat.read(text)
        await ann.tell(cat, "meanwhile")
        links = (await world.xmpp("federation", "links", "prosody.test"))["links"]
        assert sum(link["queue"]["stanzas"] for link in links) >= len(texts), links
    finally:
        world.prosody.process.send_signal(signal.SIGCONT)
    for text in texts:
        await bob.read(text)


@pytest.mark.slow
async def test_a_burst_to_a_throttling_server_hardly_delays_another_user(world: World) -> None:
    (ours,) = await world.sites("ours")
    slow = await asyncio.to_thread(lambda: ThrottlingProsody(world.internet, "slow.test", root=world.root).ready())
    ann, cat, bob = [await Person.new(site) for site in (ours, ours, slow)]
    await ann.tell(bob, FIRST)
    # Ten of them take a second.
    texts = [f"{number} {'x' * 3000}" for number in range(300)]
    for text in texts:
        ann.write(bob.jid, text)
    for number, text in enumerate(texts):
        await bob.read(text)
        if number in (30, 130, 230):
            await cat.tell(bob, "meanwhile")
            print(f"{len(bob.inbox)} of the burst came first")
            assert len(bob.inbox) < 50


@pytest.mark.slow
@pytest.mark.skipif("XMPP_BENCHMARK" not in os.environ, reason="needs an idle machine")
@pytest.mark.ceiling(900)
async def test_benchmark_a_call_is_pushed_at_once_while_a_busy_room_wakes_200_phones(world: World) -> None:
    (ours,) = await world.sites("ours")
    slow = await asyncio.to_thread(lambda: ThrottlingProsody(world.internet, "apps.test", root=world.root).ready())
    app = Stream(*await connect(world.internet, slow.host, COMPONENTS), obedient=False)
    app.listen()
    await app.open(slow.push)
    await app.handshake(PASSWORD)

    writer, names = await Person.new(ours), [new_name() for _ in range(201)]
    room = await new_room(writer)
    ours.text("user", "import", "-", given="".join(f"{it}:{PASSWORD}\n" for it in names))
    options = form(f"{PUBSUB}#publish-options", pushModule="phones")
    for name in names:
        phone = await Person.log_in(ours, f"{name}@{ours.domain}")
        await phone.set(f"<enable xmlns='{PUSH}' jid='{slow.push}' node='{name:-<64}'>{options}</enable>")
        if name != names[0]:
            await enter(phone, room, name)
        phone.abort()

    rings, count = asyncio.Queue(), 0

    async def serve() -> None:
        nonlocal count
        while request := await app.next(9 * TIMEOUT):
            app.answer(request)
            count += 1
            if request.find(f".//{{{PUBSUB}}}publish").get("node").startswith(f"{names[0]}-"):
                rings.put_nowait(time.monotonic())

    serving, delays = asyncio.create_task(serve()), []
    for line in range(20):
        writer.write(room, f"line {line}", "groupchat")
        await asyncio.sleep(1.1)
        if line >= 4 and line % 2:
            began = time.monotonic()
            writer.send(f"<message type='chat' to='{names[0]}@{ours.domain}'>{PROPOSE}</message>")
            delays.append(await rings.get() - began)
    serving.cancel()
    print(f"{count} notifications; the calls were pushed after {sorted(round(it, 2) for it in delays)} s")
    assert max(delays) < 2


async def test_a_flooding_server_is_slowed_down_and_others_are_not(world: World) -> None:
    (ann, bob), victim = await world.namesakes("ours", "twin"), await Person.new(world.ours)
    await ann.tell(bob, FIRST)
    await bob.tell(ann, FIRST)
    flooder = await Remote.greet(world.ours, "flood.test")
    await flooder.authenticate()
    for number in range(flood := 100_000):
        flooder.send(f"<message from='bot{number}@flood.test' to='{victim.jid}' type='headline'><body>{number}</body></message>")
    await victim.read(100)
    for number in range(5):
        await ann.tell(bob, number)
        await bob.tell(ann, number)
    await victim.ping(victim.domain)
    print(f"{len(victim.inbox)} of {flood} have arrived")
    # Each commit takes one window of the flood, whose rest waits in its sender's buffers. In one queue, all of it would come first.
    assert len(victim.inbox) < flood / 2 and flooder.received.empty()


async def test_a_node_that_stops_reads_a_long_stream_to_its_end(world: World) -> None:
    (ours,) = await world.sites("ours")
    ann, remote = await Person.new(ours, at=ours.hosts[1]), await Remote.greet(ours, "backlog.test")
    await remote.authenticate()
    restart = asyncio.create_task(asyncio.to_thread(ours.restart, ours.hosts[0]))
    assert condition_of(await remote.take(TIMEOUT)) == "system-shutdown"

    # A backlog that arrives for longer than the node waits for a silent peer.
    for number in range(12):
        remote.send(f"<message from='bob@backlog.test' to='{ann.jid}' type='chat'><body>{number}</body></message>")
        await asyncio.sleep(0.2)
    remote.send("</stream:stream>")

    for number in range(12):
        await ann.read(number)
    await restart
