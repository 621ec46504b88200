"""Clients that never ping, behind HAProxy with the configuration in deploy/examples/haproxy."""

import asyncio
import copy
import re
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

import foreign
from clients import Client
from harness import CEILING, Cluster, eventually

pytestmark = [pytest.mark.harms, pytest.mark.judge("HAProxy")]

EXAMPLE = Path(__file__).resolve().parents[3] / "deploy/examples/haproxy/haproxy.cfg"
#: The proxy has the ports of the nodes, so it needs another address on loopback.
HOST = "127.0.0.100"
PASSWORD = "correct horse"


@dataclass(frozen=True)
class Proxy:
    """A running HAProxy."""

    log: Path

    def said(self, pattern: str) -> bool:
        return re.search(pattern, self.log.read_text()) is not None


@pytest.fixture
def proxy(cluster: Cluster, tmp_path: Path) -> Iterator[Proxy]:
    """The example, with the addresses and ports of this cluster."""
    foreign.need("haproxy")
    asyncio.run(cluster.whole())
    text, first = EXAMPLE.read_text(), cluster.nodes[0]
    for usual, (_, port) in {5222: first.client, 5221: first.client_direct, 5443: first.websocket}.items():
        text = text.replace(f"bind :{usual}", f"bind {HOST}:{port}")
    text = text.replace("port 9090", f"port {first.metrics[1]}")
    for node in cluster.nodes:
        text = text.replace(f"{node.name}.example.test", node.client[0])
    assert "example.test" not in text and "bind :" not in text, "everything stays on loopback"
    (tmp_path / "haproxy.cfg").write_text(text)
    running = Proxy(tmp_path / "haproxy.log")
    command = ["haproxy", "-db", "-f", tmp_path / "haproxy.cfg"]
    with running.log.open("wb") as log, subprocess.Popen(command, stdout=log, stderr=log) as process:
        try:
            checked = [f"xmpp/{node.name} succeeded" for node in cluster.nodes]
            asyncio.run(eventually(lambda: all(map(running.said, checked)), "HAProxy has checked all nodes"))
            yield running
        finally:
            process.terminate()
            print(running.log.read_text())
    asyncio.run(cluster.whole())


def behind(cluster: Cluster, name: str, direct: bool) -> Client:
    """A client that knows only the proxy. slixmpp sends no pings unless it is told to."""
    node = cluster.nodes[0]
    front = copy.copy(node)
    front.client, front.client_direct = (HOST, node.client[1]), (HOST, node.client_direct[1])
    client = Client(cluster, f"{cluster.user(name, PASSWORD)}/desk", PASSWORD, front, direct=direct)
    client.servers = [front]
    return client


async def test_a_client_that_never_pings_leaves_a_silent_node_and_the_others_stay(cluster: Cluster, proxy: Proxy) -> None:
    # HAProxy gives each node one of them.
    clients = [await behind(cluster, f"silent{number}", direct=number == 0).start() for number in range(3)]
    leader, followers = await cluster.whole()
    romeo = Client(cluster, f"{cluster.user('romeo', PASSWORD)}/desk", PASSWORD, followers[0])
    romeo.servers = followers
    await romeo.start()
    with leader.frozen():
        for client in clients:
            romeo.send_message(client.boundjid.full, "Are you there?")
        await eventually(lambda: all(client.bodies for client in clients), "all get the message", within=3 * CEILING)
    assert [(client.bodies, client.sessions) for client in clients] == [(["Are you there?"], 1)] * 3
    assert any(client.resumptions for client in clients) and proxy.said(f"xmpp/{leader.name} is DOWN")
    assert not any(proxy.said(f"xmpp/{node.name} is DOWN") for node in followers)
    for client in [romeo, *clients]:
        await client.end()


async def test_a_node_that_is_not_ready_for_a_moment_keeps_its_connections(cluster: Cluster, proxy: Proxy) -> None:
    leader, (stays, other) = await cluster.whole()
    with leader.frozen(), other.frozen():
        await eventually(lambda: proxy.said(f"xmpp/{stays.name} failed.*code: 503"), "a check finds the node without a majority")
    await eventually(lambda: proxy.said(f"(?s)xmpp/{stays.name} failed.*xmpp/{stays.name} succeeded"), "a check finds it ready")
    assert not proxy.said("is DOWN")
