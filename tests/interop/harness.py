"""The one entry point for new tests: nodes, clusters and raw XMPP streams. Import from here, not from the modules behind it.

| A test needs | It takes |
|---|---|
| three nodes that it shares with other tests | the fixture `cluster` |
| a node with a configuration of its own | `async with harness.node(...)`, by the fixture `harness` |
| three nodes whose hosts, disks and clocks it may break | `with harness.hosts()` |
| a raw stream to any of them | `component_stream`, `client_stream`, `dial_client` |
"""

import subprocess
from contextlib import AbstractAsyncContextManager, AbstractContextManager
from dataclasses import dataclass
from pathlib import Path
from typing import Protocol

from cluster import CEILING, Bridge, Cluster, Node, eventually
from foreign import need
from hand import SASL, encoded
from hand import Hand as ClientStream
from hand import header as client_header
from hosts import eventually as wait_until
from lone import Authority, lone
from lone import Lone as SingleNode
from stream import Ended, Stream, trusting
from trio import Trio, trio

__all__ = [
    "CEILING", "SASL", "Authority", "Bridge", "ClientStream", "Cluster", "Ended", "Harness", "SingleNode", "Stream", "add_bridge",
    "client_header", "client_stream", "component_stream", "dial_client", "encoded", "eventually", "need", "printed", "trusting",
    "wait_until",
]

Server = Cluster | SingleNode


class Ports(Protocol):
    """Where a stream connects: a node, or a proxy in front of it."""

    component: tuple[str, int]
    client_direct: tuple[str, int]


@dataclass(frozen=True)
class Harness:
    """Starts servers that belong to one test. They end with their `with` block."""

    directory: Path
    binaries: Path
    #: The first of a hundred free ports on loopback. A node takes the first five, and the sixth for its web pages.
    port: int

    def node(self, *, component: str = "", clients: str = "", web: bool = False) -> AbstractAsyncContextManager[SingleNode]:
        """A cluster of one node, with further lines in these sections of its configuration."""
        return lone(self.directory, self.binaries, self.port, component=component, clients=clients, web=web)

    def hosts(self) -> AbstractContextManager[Trio]:
        """A cluster of three nodes, each on a host of its own."""
        return trio(self.binaries)


def add_bridge(node: SingleNode, name: str) -> Bridge:
    """Registers a bridge at a single node, as `Cluster.bridge` does in the shared cluster."""
    return Bridge(name, f"{name}.{node.domain}", node.bridge(name))


async def component_stream(server: Server, bridge: Bridge, *, at: Ports | None = None, source: str | None = None) -> Stream:
    """An authenticated component stream, from the address `source` to the first node or to `at`."""
    return await Stream.component(server, at or server.nodes[0], bridge, source=source)


async def client_stream(server: Server, jid: str, password: str, *, at: Ports | None = None, source: str | None = None) -> ClientStream:
    """An authenticated client stream with a bound resource."""
    return await ClientStream.user(server, at or server.nodes[0], jid, password, source=source)


async def dial_client(server: Server, *, at: Ports | None = None, source: str | None = None) -> ClientStream:
    """A TLS connection to the port for clients, on which nothing has been sent."""
    return await ClientStream.dial(server, at or server.nodes[0], source=source)


def printed(cluster: Cluster, node: Node, *arguments: str) -> str:
    """What the command line prints for people; `Cluster.xmpp` returns its JSON."""
    command = [cluster.binaries / "xmpp", "--socket", node.socket, *arguments]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=CEILING).stdout
