"""What the tests of files share: slots (XEP-0363), and requests for their URLs at a chosen address."""

import asyncio
import http.client
import os
import urllib.parse
import xml.etree.ElementTree as ET
from collections.abc import Iterable
from contextlib import closing
from dataclasses import dataclass
from email.message import Message
from xml.sax.saxutils import quoteattr

from harness import CEILING, Node, Server, Stream, trusting

NS = "urn:xmpp:http:upload:0"
PASSWORD = "correct horse"
#: The bytes of a part in the log.
PART = 32 << 10

Address = tuple[str, int]


@dataclass(frozen=True)
class Answer:
    status: int
    headers: Message
    body: bytes


@dataclass(frozen=True)
class Slot:
    put: str
    get: str


class Web:
    """Asks for URLs. `at` takes the place of host and port, as a load balancer would choose them."""

    def __init__(self, server: Server) -> None:
        self.context = trusting(server.ca)

    def connect(self, url: str, at: Address | None = None) -> tuple[http.client.HTTPConnection, str]:
        """A connection, and the target for its request."""
        parts = urllib.parse.urlsplit(url)
        at, target = at or (parts.hostname, parts.port), urllib.parse.urlunsplit(("", "", parts.path, parts.query, ""))
        if parts.scheme == "http":
            return http.client.HTTPConnection(*at, timeout=3 * CEILING), target
        return http.client.HTTPSConnection(*at, context=self.context, timeout=3 * CEILING), target

    def ask_now(self, method: str, url: str, at: Address | None = None, body: Iterable | None = None, **headers: str) -> Answer:
        connection, target = self.connect(url, at)
        with closing(connection):
            connection.request(method, target, body, {name.replace("_", "-"): value for name, value in headers.items()})
            answer = connection.getresponse()
            return Answer(answer.status, answer.headers, answer.read())

    async def ask(self, method: str, url: str, at: Address | None = None, body: Iterable | None = None, **headers: str) -> Answer:
        return await asyncio.to_thread(self.ask_now, method, url, at, body, **headers)

    async def upload(self, stream: Stream, content: bytes, name: str = "a.bin", kind: str = "", at: Address | None = None) -> str:
        """The URL of a new file."""
        granted = await slot(stream, len(content), name, kind)
        answer = await self.ask("PUT", granted.put, at, content, **{"Content-Type": kind} if kind else {})
        assert answer.status in (200, 201), answer
        return granted.get


async def person(server: Server, name: str = "ann", at: Node | None = None, **options: object) -> Stream:
    return await Stream.user(at or server.nodes[0], server.user(name, PASSWORD), PASSWORD, **options)


async def slot(stream: Stream, size: int, name: str = "a.bin", kind: str = "") -> Slot:
    declared, identity = f" content-type={quoteattr(kind)}" if kind else "", os.urandom(4).hex()
    request = f"<request xmlns='{NS}' filename={quoteattr(name)} size='{size}'{declared}/>"
    stream.send(f"<iq type='get' id='{identity}' to='upload.{stream.domain}'>{request}</iq>")
    while (answer := await stream.next()).get("id") != identity:
        pass
    assert answer.get("type") == "result", ET.tostring(answer)
    return Slot(*(answer.find(f"{{{NS}}}slot/{{{NS}}}{method}").get("url") for method in ("put", "get")))
