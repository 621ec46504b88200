"""The entry point for tests. `Cluster` launches nodes, and `Stream` is a raw XMPP stream.

| A test needs | It takes |
|---|---|
| three nodes that it shares with the other tests of its file | the fixture `cluster`; the file's `CLUSTER_SETTINGS` configure them |
| one such node | the same, with `CLUSTER_SIZE = 1` in the file |
| a node with a configuration of its own | `async with harness.node(...)`, by the fixture `harness` |
| any other cluster, such as one whose hosts, disks and clocks it may break | `with Cluster.temporary(...)` |
| a raw stream to a node | `Stream.component` or `Stream.user`; unauthenticated, `Stream.connect` or `Stream.dial` |
| ports | the fixtures `free_ports` and `port_offset`; other files run at the same time |

Take one node unless a test harms a node, or unless what it checks passes between nodes: a stanza, a session, or a change that a
follower must learn of.

A node that a test kills or stops stays down until `await cluster.whole()`, or until the test ends.
"""

import asyncio
import os
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from pathlib import Path

from authority import Authority
from cluster import STALL_TOLERANT, TOLERANT, Cluster
from foreign import need
from node import DOMAIN, Bridge, Node, contents
from raw_client.protocol import SASL, Ended, client_header, encoded, trusting
from raw_client.stream import Stream
from waiting import CEILING, LOOK, eventually, wait_until

__all__ = [
    "CEILING", "DOMAIN", "LOOK", "PYTHON", "SASL", "STALL_TOLERANT", "TOLERANT", "Authority", "Bridge", "Cluster", "Ended", "Harness",
    "Node", "Server", "Stream", "client_header", "contents", "encoded", "eventually", "need", "trusting", "wait_until",
]

Server = Cluster | Node
#: Runs a test file as a script, which has no conftest.py to find its imports.
PYTHON = "env", f"PYTHONPATH={os.pathsep.join(sys.path)}", sys.executable


@dataclass(frozen=True)
class Harness:
    """The directory, the programs and the ports of one test."""

    directory: Path
    binaries: Path
    #: The first of a hundred free ports on loopback. A node takes the first five, and the sixth for its web pages.
    port: int

    @asynccontextmanager
    async def node(
        self,
        *,
        component: str = "",
        clients: str = "",
        web: bool = False,
        admin: str = "off",
        authority: Authority | None = None,
        pair: tuple[Path, Path] | None = None,
        cluster_id: str | None = None,
    ) -> AsyncIterator[Node]:
        """A cluster of one, with further lines in two sections of its configuration. `pair` replaces its certificate and key."""
        settings = [f"[component]\n{component}", f"[clients]\n{clients}", f'[admin]\nlisten = "{admin}"']
        if pair:
            settings.append(f'[component]\ncertificate = "{pair[0]}"\nkey = "{pair[1]}"')
        off = ["websocket"] if web else ["websocket", "web"]
        with Cluster(self.directory, self.binaries, self.port, size=1, settings=settings, off=off, authority=authority) as cluster:
            await asyncio.to_thread(cluster.form, cluster_id)
            yield cluster.nodes[0]
