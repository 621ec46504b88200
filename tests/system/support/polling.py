"""BOSH by hand (XEP-0124, XEP-0206), and a proxy that gives each request to the next node."""

import asyncio
import functools
import itertools
import re
import xml.etree.ElementTree as ET
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass

from harness import CEILING, SASL, Cluster, trusting

Address = tuple[str, int]
HOST = "example.test"
XMLNS = "xmlns='http://jabber.org/protocol/httpbind'"
BIND = "<iq xmlns='jabber:client' type='set' id='b'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>"
context = functools.cache(trusting)


@dataclass(frozen=True)
class Answer:
    """An HTTP response."""

    status: int
    head: str
    text: str

    @property
    def body(self) -> ET.Element:
        assert self.status == 200, self
        return ET.fromstring(self.text)

    @property
    def condition(self) -> str | None:
        return self.body.get("condition")

    @property
    def said(self) -> list[str]:
        """The texts of its messages."""
        return [body.text or "" for body in self.body.findall("{jabber:client}message/{jabber:client}body")]


async def read_message(reader: asyncio.StreamReader) -> tuple[bytes, bytes]:
    """The head and the body of a request or response."""
    head = await reader.readuntil(b"\r\n\r\n")
    length = re.search(rb"(?i)content-length: (\d+)", head)
    return head, await reader.readexactly(int(length[1]) if length else 0)


def written(body: str = "", line: str = "POST /http-bind", headers: str = "") -> bytes:
    return f"{line} HTTP/1.1\r\nHost: {HOST}\r\n{headers}Content-Length: {len(body.encode())}\r\n\r\n{body}".encode()


async def ask(ca: str, at: Address, request: bytes) -> Answer:
    """One request on a connection of its own."""
    reader, writer = await asyncio.open_connection(*at, ssl=context(ca), server_hostname=HOST)
    try:
        writer.write(request)
        head, body = await read_message(reader)
    finally:
        writer.transport.abort()
    return Answer(int(head.split()[1]), head.decode().lower(), body.decode())


class Session:
    """A session whose requests go to the nodes in turn."""

    def __init__(self, ca: str, domain: str, nodes: list[Address]) -> None:
        self.ca, self.domain, self.nodes = ca, domain, itertools.cycle(nodes)
        self.rid, self.sid, self.jid = 1000, "", ""

    def next(self, payload: str = "", attributes: str = "") -> str:
        """The body of the next request."""
        self.rid += 1
        sid = f"sid='{self.sid}'" if self.sid else ""
        return f"<body {XMLNS} xmlns:xmpp='urn:xmpp:xbosh' rid='{self.rid}' {sid} {attributes}>{payload}</body>"

    async def post(self, body: str, at: Address | None = None, headers: str = "") -> Answer:
        return await asyncio.wait_for(ask(self.ca, at or next(self.nodes), written(body, headers=headers)), CEILING)

    async def deliver(self, body: str, timeout: float) -> Answer:
        """Repeats a request at the next node until one answers within `timeout`."""
        while True:
            try:
                answer = await asyncio.wait_for(ask(self.ca, next(self.nodes), written(body)), timeout)
            except (OSError, EOFError):
                continue
            if answer.status < 500:
                return answer

    async def create(self, wait: int = 60, headers: str = "") -> Answer:
        asked = f"to='{self.domain}' hold='1' wait='{wait}' ver='1.6' xmpp:version='1.0'"
        answer = await self.post(self.next(attributes=asked), headers=headers)
        self.sid = answer.body.attrib["sid"]
        return answer

    async def authenticate(self) -> Answer:
        return await self.post(self.next(f"<auth xmlns='{SASL}' mechanism='ANONYMOUS'/>"))

    async def log_in(self, wait: int = 60) -> "Session":
        """As a guest. The first node of the turn owns the session."""
        await self.create(wait)
        assert "<success" in (await self.authenticate()).text
        features = (await self.post(self.next(attributes="xmpp:restart='true'"))).text
        assert "xmpp-bind" in features and "urn:xmpp:sm" not in features
        self.jid = (await self.post(self.next(BIND))).body.findtext(".//{*}jid") or ""
        return self

    def message(self, text: object) -> str:
        """A message to this session."""
        return f"<message xmlns='jabber:client' to='{self.jid}'><body>{text}</body></message>"


@asynccontextmanager
async def rotating(cluster: Cluster, used: set[str]) -> AsyncIterator[str]:
    """The URL of a proxy that works like nginx, with a new connection for each request. `used` gets the nodes that have answered."""
    nodes, tasks = itertools.cycle(cluster.nodes), set()

    async def pass_on(request: bytes) -> bytes:
        for node in itertools.islice(nodes, len(cluster.nodes)):
            try:
                reader, writer = await asyncio.open_connection(*node.websocket, ssl=context(cluster.ca), server_hostname=HOST)
            except OSError:
                continue
            try:
                writer.write(request)
                response = b"".join(await read_message(reader))
            except (OSError, EOFError):
                break
            finally:
                writer.transport.abort()
            used.add(node.name)
            return response
        return b"HTTP/1.1 502 Bad Gateway\r\nAccess-Control-Allow-Origin: *\r\nContent-Length: 0\r\n\r\n"

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        tasks.add(asyncio.current_task())
        try:
            while True:
                writer.write(await pass_on(b"".join(await read_message(reader))))
        except (OSError, EOFError):
            pass
        finally:
            writer.close()

    server = await asyncio.start_server(serve, "127.0.0.1", 0)
    try:
        yield f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/http-bind"
    finally:
        server.close()
        for task in tasks:
            task.cancel()
