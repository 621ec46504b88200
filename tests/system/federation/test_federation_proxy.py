"""What ends the link of another server to a node whose host is silent, as docs/how-to/federation.md describes it."""

import asyncio
import re
import time
import tomllib

import pytest
import tomli_w

from federated import World, world_of
from foreign import need
from hosts import Host
from person import TIMEOUT, Person
from sites import S2S, Ours, records
from test_haproxy import EXAMPLE
from waiting import wait_until

pytestmark = [pytest.mark.slow, pytest.mark.judge("Prosody and ejabberd")]


def put_behind_haproxy(ours: Ours) -> None:
    need("haproxy")
    internet, proxy = ours.internet, ours.internet.host("proxy")
    text = re.sub(r"( +bind :\d+\n)+", "".join(f"    bind :{port}\n" for port in S2S), EXAMPLE.read_text())
    text = text.replace("default-server ", "default-server send-proxy-v2 ")
    for number, host in enumerate(ours.hosts, 1):
        text = text.replace(f"xmpp{number}.example.test", host.address)
        settings = tomllib.loads((file := host.directory / "node.toml").read_text())
        settings |= {"metrics": {"listen": f"{host.address}:9090"}, "federation": {"trusted_proxies": [proxy.address]}}
        file.write_text(tomli_w.dumps(settings))
        ours.kill(host)
    ours.whole()
    (config := internet.directory / "haproxy.cfg").write_text(text)
    internet.stack.enter_context(proxy.running("haproxy", "-db", "-f", config, log=(log := internet.directory / "haproxy.log")))
    wait_until(lambda: log.read_text().count("succeeded") >= len(ours.hosts), "HAProxy has checked all nodes")
    internet.publish(ours.domain, [*records(ours.domain, proxy), *records(ours.domain, proxy, "xmpps-server")])


def receivers(ours: Ours) -> list[Host]:
    """The hosts that have a connection from another server."""
    ports = " or ".join(f"sport = :{port}" for port in S2S)
    return [host for host in ours.hosts if host.run("ss", "--tcp", "--no-header", "state", "established", f"( {ports} )").stdout]


async def recovers(world: World, peer: str, within: float) -> None:
    ours, site = await world.sites("ours", peer)
    bob = await Person.new(site)
    await bob.ping(ours.domain)
    (victim,) = receivers(ours)
    ann = await Person.new(ours, at=next(host for host in ours.hosts if host is not victim))
    with world.internet.cut([victim]):
        began = time.monotonic()
        async with asyncio.timeout(within):
            while not await ann.has(f".[@from='{bob.jid}']"):
                bob.write(ann.jid, "anybody there?")
                await asyncio.sleep(1)
        print(f"{peer} reaches the cluster again after {time.monotonic() - began:.0f} s")


@pytest.mark.parametrize("peer", ["prosody", "ejabberd"])
async def test_haproxy_ends_the_link(tmp_path_factory: pytest.TempPathFactory, peer: str) -> None:
    with world_of(tmp_path_factory, "stable") as world:
        await asyncio.to_thread(lambda: put_behind_haproxy(world.ours))
        await recovers(world, peer, TIMEOUT)


async def test_prosody_13_ends_the_link_by_itself(tmp_path_factory: pytest.TempPathFactory) -> None:
    with world_of(tmp_path_factory, "backports") as world:
        # It waits 30 s for an acknowledgement, and may then try both ports of the silent host for 20 s each.
        await recovers(world, "prosody", 4 * TIMEOUT)
