"""The network between one browser and the nodes, which a test can break."""

import asyncio
from collections.abc import Callable
from contextlib import suppress


class Network:
    """Relays to the first node that answers. While a direction is down, its data vanishes without an error, as on lost Wi-Fi."""

    def __init__(self, nodes: list[tuple[object, int]], connect: Callable = asyncio.open_connection) -> None:
        self.nodes, self.connect = nodes, connect
        self.lost: set[str] = set()
        self.ends: list[asyncio.StreamWriter] = []

    async def __aenter__(self) -> "Network":
        self.server = await asyncio.start_server(self._relay, "127.0.0.1", 0)
        self.url = f"https://127.0.0.1:{self.server.sockets[0].getsockname()[1]}"
        return self

    async def __aexit__(self, *_: object) -> None:
        self.server.close()
        self.reset()

    def lose(self, *directions: str) -> None:
        """The directions are "up" and "down"."""
        self.lost.update(directions)

    def reset(self) -> None:
        """Ends all connections, and lets new ones work."""
        for end in self.ends:
            end.transport.abort()
        self.ends.clear()
        self.lost.clear()

    async def _relay(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.ends.append(writer)
        for address in self.nodes:
            with suppress(OSError):
                from_node, to_node = await self.connect(*address)
                self.ends.append(to_node)
                await asyncio.gather(self._copy(reader, to_node, "up"), self._copy(from_node, writer, "down"))
                return
        writer.close()

    async def _copy(self, source: asyncio.StreamReader, target: asyncio.StreamWriter, direction: str) -> None:
        with suppress(OSError):
            while data := await source.read(1 << 16):
                if direction not in self.lost:
                    target.write(data)
                    await target.drain()
        if not self.lost:
            target.close()
