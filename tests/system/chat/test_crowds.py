"""Rooms at their limits. Two components talk beside them, and no node is held up for so long that it counts as down."""

import asyncio
import resource
import threading
import time
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager

import pytest
from slixmpp.exceptions import PresenceError

from harness import Cluster, Node, eventually
from crowd import MUC, Guest, connected
from raw_client.stream import Stream
from test_doctor import doctor
from test_hostile import PATIENCE, Pair
from test_rooms import PASSWORD, Occupant

pytestmark = [pytest.mark.slow, pytest.mark.harms, pytest.mark.ceiling(600)]
#: No node may count as down with the default timing.
CLUSTER_SETTINGS = []

#: The most occupants of a room.
MAX_OCCUPANTS = 1000
#: What a node may take: twice `limits.state_bytes`.
MEMORY = 512 << 20


@pytest.fixture(autouse=True)
def many_guests(monkeypatch: pytest.MonkeyPatch) -> None:
    """Files and memory for as many guests as a cluster admits by default."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    monkeypatch.setattr("asyncio.sslproto.SSLProtocol.max_size", 32 << 10)


@asynccontextmanager
async def unnoticed(cluster: Cluster, leader: Node, what: str, killed: int = 0) -> AsyncIterator[None]:
    """Asserts that others talk all the while, and prints how long they waited."""
    pair, over = await asyncio.to_thread(Pair, cluster, leader), threading.Event()
    # In the loop of the crowd, they would wait for that and not for the nodes.
    talking = asyncio.create_task(asyncio.to_thread(asyncio.run, pair.talk(over)))
    try:
        await eventually(lambda: pair.delays, "they talk")
        before, began = (cluster.downs() + killed, leader.metric("xmpp_raft_term")), time.monotonic()
        # A killed node is silent first if its closed port is found late.
        silences = cluster.silences() + killed
        yield
    finally:
        over.set()
        await talking
        memory = max(node.resident(with_program=True) for node in cluster.nodes)
        print(f"\n{what}: {time.monotonic() - began:.1f} s, others waited {max(pair.delays) * 1000:.0f} ms at most, {memory >> 20} MiB")
    assert (cluster.downs(), leader.metric("xmpp_raft_term")) == before, "no living node counted as down"
    assert cluster.silences() <= silences, "nor as silent"
    assert not pair.ended and max(pair.delays) < PATIENCE and memory < MEMORY


async def everybody(guests: list[Guest], condition: Callable[[Guest], bool], what: str) -> None:
    await eventually(lambda: all(one.reading.done() or condition(one) for one in guests), what, within=90)
    assert not sum(one.reading.done() or one.errors for one in guests), f"{what}: lost streams or errors"


async def test_the_largest_room_is_stormed_flooded_and_left(cluster: Cluster, rooms: str) -> None:
    leader, (other, victim) = await cluster.whole()
    room = f"arena@{rooms}"
    guests = await connected([Guest(cluster, number) for number in range(MAX_OCCUPANTS)], cluster.nodes)
    guests[0].create(room)
    await eventually(lambda: guests[0].answers, "the room is open")
    async with unnoticed(cluster, leader, "999 enter at once"):
        for one in guests[1:]:
            one.enter(room)
        await everybody(guests, lambda one: one.presences == MAX_OCCUPANTS, "all see all")

    late = await Occupant(cluster, f"{cluster.user('late', PASSWORD)}/r", PASSWORD, other).start()
    with pytest.raises(PresenceError) as refused:
        await late.enter(room)
    assert refused.value.condition == "service-unavailable"
    await late.end()
    report = await doctor(cluster)
    report.one("conferences_nearly_full", "limit room_occupants")

    async with unnoticed(cluster, leader, "20 send 50 messages each at once"):
        for one in guests[:20] * 50:
            one.say(room, "flood")
        await everybody(guests, lambda one: one.messages == 1001, "all read the subject and the flood")

    for one in guests[:100]:
        one.say(room, "meanwhile")
    victim.kill()
    moving = [one for one in guests if one.node == victim.name]
    await asyncio.gather(*(one.reading for one in moving))
    await connected(moving, [leader, other])
    await everybody(guests, lambda one: (one.messages, one.presences) == (1101, MAX_OCCUPANTS), "all read on, and nobody leaves")
    leader, _ = await cluster.whole()

    async with unnoticed(cluster, leader, "300 close their streams at once"):
        for one in guests[700:]:
            one.close()
        await everybody(guests[:700], lambda one: one.departures == 300, "each leaves once")
    async with unnoticed(cluster, leader, "697 sessions expire at once"):
        for one in guests[3:]:
            one.vanish()
        await everybody(guests[:3], lambda one: one.departures == MAX_OCCUPANTS - 3, "each leaves once")
    for one in guests[:3]:
        one.close()
        await one.reading
    assert (await eventually(cluster.ledger, "all nodes have the same state"))["unaccounted"] == 0


async def test_half_of_the_largest_room_dies_with_its_node(cluster: Cluster, rooms: str) -> None:
    leader, followers = await cluster.whole()
    other, victim = sorted(followers, key=lambda node: node.name)
    room, half = f"stadium@{rooms}", MAX_OCCUPANTS // 2
    staying = await connected([Guest(cluster, number) for number in range(half)], [leader, other])
    dying = await connected([Guest(cluster, number, managed=False) for number in range(half, MAX_OCCUPANTS)], [victim])
    staying[0].create(room)
    await eventually(lambda: staying[0].answers, "the room is open")
    for one in staying[1:] + dying:
        one.enter(room)
    await everybody(staying + dying, lambda one: one.presences == MAX_OCCUPANTS, "all see all")
    async with unnoticed(cluster, leader, "500 without XEP-0198 die with their node", killed=1):
        victim.kill()
        await everybody(staying, lambda one: one.departures == half, "each leaves once")
        await cluster.whole()
    for one in staying:
        one.close()
    await eventually(lambda: not leader.metric("xmpp_room_occupants"), "the room is empty", within=60)
    assert (await eventually(cluster.ledger, "all nodes have the same state"))["unaccounted"] == 0


async def test_a_snapshot_of_a_thousand_rooms_of_ten_is_taken_and_sent(cluster: Cluster, rooms: str) -> None:
    leader, (other, behind) = await cluster.whole()
    log = behind.log
    installed = log.read_text().count("caught up from a snapshot")
    presence = f"<status>{'x' * 3000}</status>"  # as long as that of Jitsi Meet
    with behind.frozen():
        guests = await connected([Guest(cluster, number) for number in range(1000)], [leader, other])
        bridge = cluster.bridge(leader)
        stream = await Stream.component(leader, bridge)
        # A guest may be in eight rooms. So each room gets eight guests, and two addresses of a bridge.
        for each in range(1, 9):
            names = [f"r{each}-{one.number // 8}@{rooms}" for one in guests]
            for one in guests[::8]:
                one.create(names[one.number], presence)
            await everybody(guests[::8], lambda one, each=each: one.answers == each, "the rooms are open")
            for number, one in enumerate(guests):
                if number % 8:
                    one.enter(names[number], presence)
                if number % 8 < 2:
                    addresses = f"from='{number}@{bridge.jid}/r' to='{names[number]}/b{number}'"
                    stream.send(f"<presence {addresses}><x xmlns='{MUC}'/>{presence}</presence>")
            await everybody(guests, lambda one, each=each: one.presences == 10 * each, "all see all")
        async with unnoticed(cluster, leader, "a snapshot is taken"):
            now = leader.metric("xmpp_raft_applied_index")
            while leader.metric("xmpp_raft_snapshot_index") <= now:
                heard = guests[0].messages
                guests[0].send(f"<message to='r1-0@{rooms}/0'><body>{'x' * 200_000}</body></message>")
                await eventually(lambda: guests[0].messages > heard, "the log grows")
    async with unnoticed(cluster, leader, "it is sent"):
        await eventually(lambda: log.read_text().count("caught up from a snapshot") > installed, "it arrives", within=60)
    await cluster.whole()
    assert [behind.metric(name) for name in ("xmpp_rooms", "xmpp_room_occupants")] == [1000, 10_000]
    async with unnoticed(cluster, leader, "8000 occupants leave at once"):
        for one in guests:
            one.close()
        await eventually(lambda: behind.metric("xmpp_room_occupants") == 2000, "the guests are gone", within=60)
    stream.abort()
    assert (await eventually(cluster.ledger, "all nodes have the same state"))["unaccounted"] == 0
