"""What stands in front of the nodes for browsers, which know one address: a proxy to the next node that answers."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

from harness import Cluster, Node


class Front:
    """A proxy in front of all nodes. `at` is the name of the node that has the last of all `connections`."""

    def __init__(self, cluster: Cluster, first: Node) -> None:
        self.nodes, self.at = [first] + [node for node in cluster.nodes if node.name != first.name], None
        self.tasks, self.connections = set(), 0

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.tasks.add(asyncio.current_task())
        for node in list(self.nodes):
            try:
                there = await asyncio.open_connection(*node.websocket)
                break
            except OSError:
                self.nodes.append(self.nodes.pop(0))
        else:
            return writer.close()
        self.at, self.connections = node.name, self.connections + 1

        async def copy(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
            try:
                while data := await source.read(65536):
                    sink.write(data)
                    await sink.drain()
            except OSError:
                pass
            sink.close()

        await asyncio.gather(copy(reader, there[1]), copy(there[0], writer))

    @asynccontextmanager
    async def open(self) -> AsyncIterator[int]:
        server = await asyncio.start_server(self.serve, "127.0.0.1", 0)
        try:
            yield server.sockets[0].getsockname()[1]
        finally:
            server.close()
            for task in self.tasks:
                task.cancel()
