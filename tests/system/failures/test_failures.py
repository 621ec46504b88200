"""What each kind of peer notices when the member with the floating address fails or restarts.

The table in docs/concepts/delivery.md comes from the slow test of this file, which prints its cells.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from statistics import median

import pytest

from federated import World, world_of
from floating import Floating
from hosts import Host
from person import new_name
from sites import S2S
from talkers import Flow, Outcome, PlainBridge, PlainClient, ResumingClient, SidecarBridge, Talker
from test_federation_faults import in_thread
from waiting import eventually

pytestmark = pytest.mark.judge("keepalived")

#: Messages per second in each flow.
RATE = 20
PEER_PORT = 7222
RESUMING = ["resuming client", "callbridge"]
SERVERS = ["prosody", "ejabberd", "twin"]
KINDS = [*RESUMING, "plain client", "plain bridge", *SERVERS]


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, "stable") as made:
        made.floating = Floating.set_up(made.ours)
        yield made


def talker(world: World, kind: str) -> Talker:
    ours, name = world.ours, new_name()
    places = [world.floating, *ours.hosts]
    match kind:
        case "resuming client":
            return ResumingClient(ours, name, places)
        case "plain client":
            return PlainClient(ours, name, places)
        case "plain bridge":
            return PlainBridge(ours, name, places)
        case "callbridge":
            return SidecarBridge(ours, name)
    site = getattr(world, kind)
    return PlainClient(site, name, site.hosts)


def servers_at(host: Host, address: str) -> set[str]:
    """The addresses of the other servers that are connected to this address of a host."""
    ports = " or ".join(f"sport = :{port}" for port in S2S)
    found = host.run("ss", "--tcp", "--no-header", "state", "established", f"( {ports} )", "src", address)
    return {line.split()[-1].rpartition(":")[0] for line in found.stdout.splitlines()}


async def gather_servers(world: World) -> Host:
    """Makes all other servers connect to the floating address anew, and returns its holder."""
    holder = await asyncio.to_thread(world.floating.settle)
    for host in world.ours.hosts:
        if servers_at(host, host.address):
            await asyncio.to_thread(world.ours.restart, host)
            holder = await asyncio.to_thread(world.floating.settle)
    return holder


@asynccontextmanager
async def running(*talkers: Talker) -> AsyncIterator[asyncio.TaskGroup]:
    async with asyncio.TaskGroup() as group:
        tasks = [group.create_task(it.run()) for it in talkers]
        await asyncio.gather(*(it.is_connected.wait() for it in talkers))
        yield group
        for task in tasks:
            task.cancel()


@asynccontextmanager
async def killed(world: World, holder: Host) -> AsyncIterator[None]:
    world.ours.kill(holder)
    yield


@asynccontextmanager
async def silent(world: World, holder: Host) -> AsyncIterator[None]:
    async with in_thread(world.internet.cut([holder], reset=True)):
        yield
        # The host has lost power, so it cannot pass on later what it had read.
        world.ours.kill(holder)


@asynccontextmanager
async def restarted(world: World, holder: Host) -> AsyncIterator[None]:
    await asyncio.to_thread(world.ours.restart, holder)
    yield


@asynccontextmanager
async def in_minority(world: World, holder: Host) -> AsyncIterator[None]:
    """VRRP still gets through, so only the health check can move the address."""
    async with in_thread(world.internet.cut([holder], [PEER_PORT])):
        began = time.monotonic()
        await eventually(lambda: not world.floating.holds(holder), "the minority gives the address up", 30)
        world.released_after = time.monotonic() - began
        yield


FAULTS = {"killed": killed, "silent": silent, "restarted": restarted, "minority": in_minority}


async def experience(world: World, fault: str) -> dict[str, Outcome]:
    """The outcome of the flows from and to each kind of peer. Their other end is a user at a member that stays."""
    holder = await gather_servers(world)
    peers = {kind: await asyncio.to_thread(talker, world, kind) for kind in KINDS}
    user = ResumingClient(world.ours, new_name(), [it for it in world.ours.hosts if it is not holder])
    flows = [Flow(f"from {kind}", peer, user) for kind, peer in peers.items()]
    flows += [Flow(f"to {kind}", user, peer) for kind, peer in peers.items()]

    # callbridge and the twin turn to a member's own address after a second, but they also notice a silent host themselves.
    patient = {world.prosody.host.address, world.ejabberd.host.address}

    async with running(user, *peers.values()) as group:
        sending = [group.create_task(flow.run(RATE)) for flow in flows]
        await asyncio.gather(*(flow.reaches(RATE) for flow in flows))
        assert patient <= servers_at(holder, world.floating.address)

        async with FAULTS[fault](world, holder):
            await eventually(lambda: any(world.floating.holds(it) for it in world.ours.hosts if it is not holder), "the address moves")
            await asyncio.gather(*(flow.delivers() for flow in flows))
            # While Prosody 0.12 completes a new link, a message can overtake its queue. That message must not be the last one.
            await asyncio.gather(*(flow.delivers() for flow in flows))
            for task in sending:
                task.cancel()
            await asyncio.gather(*(flow.reaches(len(flow.sent) - 1) for flow in flows))

    if fault == "restarted":
        moved = [it.connections[-1] for kind, it in peers.items() if "plain" in kind or "client" in kind]
        assert moved == [world.floating] * 3, "a planned stop sends nobody to the fixed address of a member"
        assert patient <= servers_at(world.floating.holder(), world.floating.address)
    return {flow.name: flow.outcome() for flow in flows}


def check(fault: str, outcomes: dict[str, Outcome]) -> None:
    """The promises of the table."""
    for name, outcome in outcomes.items():
        print(f"{fault:10} {name:22} {outcome}")

    def intact(name: str) -> bool:
        return (outcomes[name].lost, outcomes[name].bounced) == (0, 0)

    for kind in KINDS:
        assert intact(f"to {kind}"), f"the cluster had accepted the messages to {kind}"
    for kind in RESUMING:
        assert intact(f"from {kind}") and outcomes[f"from {kind}"].repeated == outcomes[f"to {kind}"].repeated == 0, kind
    assert intact("from twin")
    assert outcomes["from prosody"].lost == 0
    if fault == "restarted":
        assert intact("from plain client") and intact("from plain bridge")


@pytest.mark.parametrize("fault", ["restarted", "silent", "killed"])
async def test_each_peer_comes_back_and_nothing_accepted_is_lost(world: World, fault: str) -> None:
    check(fault, await experience(world, fault))


@pytest.mark.slow
@pytest.mark.ceiling(600)
@pytest.mark.parametrize("fault", FAULTS)
async def test_each_peer_delivers_again_within_10_s(world: World, fault: str) -> None:
    runs, releases = [], []
    for _ in range(5):
        runs.append(await experience(world, fault))
        check(fault, runs[-1])
        releases += [world.released_after] if fault == "minority" else []

    for name in runs[0]:
        gaps, counts = [run[name].gap for run in runs], ("lost", "bounced", "repeated")
        totals = ", ".join(f"{sum(getattr(run[name], it) for run in runs)} {it}" for it in counts)
        print(f"summary: {fault:10} {name:22} median gap {median(gaps):.1f} s, longest {max(gaps):.1f} s; {totals}")
    if fault == "minority":
        print(f"summary: the minority gave the address up after {median(releases):.1f} s, at most {max(releases):.1f} s")
        assert max(releases) < 10
    else:
        assert max(run[f"from {kind}"].gap for run in runs for kind in KINDS) < 10


@pytest.mark.slow
@pytest.mark.parametrize("run", range(5))
async def test_a_rolling_restart_loses_none_of_2000_messages_from_ejabberd(world: World, run: int) -> None:
    await gather_servers(world)
    sender, user = await asyncio.to_thread(talker, world, "ejabberd"), await asyncio.to_thread(talker, world, "resuming client")
    flow, left = Flow("from ejabberd", sender, user), list(world.ours.hosts)

    async with running(sender, user) as group:
        sending = group.create_task(flow.run(100))
        while left:
            await flow.delivers()
            # The worst order: ejabberd's stream is at the next member, whenever that is possible.
            holder = await asyncio.to_thread(world.floating.settle)
            left.remove(host := holder if holder in left else left[0])
            await asyncio.to_thread(world.ours.restart, host)

        await flow.reaches(max(1999, len(flow.sent)), within=90)
        sending.cancel()
        await flow.reaches(len(flow.sent) - 1)

    print(f"summary: {flow.outcome()}")
    assert [number for _, number in flow.arrived] == list(range(len(flow.sent))), flow.outcome()
