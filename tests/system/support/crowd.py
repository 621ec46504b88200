"""Thousands of guests in one process. They count what they get and parse none of it, which no library is fast enough for."""

import asyncio
import functools
import re
from collections.abc import Sequence
from typing import Self

from harness import Cluster, Node
from raw_client.protocol import auth, binding, client_header, iq, trusting

MUC = "http://jabber.org/protocol/muc"
SM = "xmlns='urn:xmpp:sm:3'"
#: Guests that connect at the same time, and that come from one address.
GROUP = 50
context = functools.cache(trusting)


class Guest:
    """A client without a password and, if it is `managed`, with XEP-0198."""

    def __init__(self, cluster: Cluster, number: int, managed: bool = True) -> None:
        self.domain, self.ca, self.number = cluster.domain, cluster.ca, number
        self.presences = self.messages = self.answers = self.departures = self.errors = 0
        self.sent: list[str] = []
        self.session, self.managed = "", managed

    async def connect(self, node: Node) -> Self:
        """Begins its session, or resumes it."""
        source = (f"127.0.77.{1 + self.number // GROUP}", 0)
        options = {"ssl": context(self.ca), "server_hostname": self.domain, "local_addr": source}
        self.node = node.name
        self.reader, self.writer = await asyncio.open_connection(*node.client_direct, **options)
        header = client_header(self.domain)
        await self._ask(header, "</stream:features>")
        await self._ask(auth("ANONYMOUS", ""), "<success")
        await self._ask(header, "</stream:features>")
        if self.session:
            resumed = await self._ask(f"<resume {SM} previd='{self.session}' h='{self._handled()}'/>", "/>")
            self.writer.write("".join(self.sent[int(re.findall(r"<resumed .*\bh='(\d+)'", resumed)[0]) :]).encode())
        else:
            await self._ask(iq("set", "b", binding()), "</iq>")
            if self.managed:
                (self.session,) = re.findall("<enabled .*id='([^']+)'", await self._ask(f"<enable {SM} resume='true'/>", "/>"))
        self.reading = asyncio.create_task(self._read())
        return self

    def send(self, stanza: str) -> None:
        self.sent.append(stanza)
        self.writer.write(stanza.encode())

    def enter(self, room: str, content: str = "") -> None:
        self.send(f"<presence to='{room}/{self.number}'><x xmlns='{MUC}'/>{content}</presence>")

    def create(self, room: str, content: str = "") -> None:
        self.enter(room, content)
        self.send(f"<iq type='set' id='c' to='{room}'><query xmlns='{MUC}#owner'><x xmlns='jabber:x:data' type='submit'/></query></iq>")

    def say(self, room: str, text: str) -> None:
        self.send(f"<message to='{room}' type='groupchat'><body>{text}</body></message>")

    def close(self) -> None:
        self.writer.write(b"</stream:stream>")

    def vanish(self) -> None:
        self.reading.cancel()
        self.writer.transport.abort()

    def _handled(self) -> int:
        return self.presences + self.messages + self.answers

    async def _ask(self, text: str, end: str) -> str:
        self.writer.write(text.encode())
        return (await self.reader.readuntil(end.encode())).decode()

    async def _read(self) -> None:
        rest = b""
        try:
            while received := await self.reader.read(1 << 20):
                tags, end, rest = (rest + received).rpartition(b">")
                tags += end
                self.presences += tags.count(b"</presence>")
                self.messages += tags.count(b"</message>")
                self.answers += tags.count(b"<iq ")
                for ping in [] if self.managed else re.findall(rb"<iq [^>]*\bid='([^']+)'", tags):
                    self.send(f"<iq type='result' id='{ping.decode()}' to='{self.domain}'/>")
                self.departures += tags.count(b"type='unavailable'")
                self.errors += tags.count(b"type='error'")
                if b"<r xmlns" in tags:
                    self.writer.write(f"<a {SM} h='{self._handled()}'/>".encode())
        except OSError:
            pass  # a test sees that `reading` is done
        self.writer.close()


async def connected(guests: list[Guest], nodes: Sequence[Node]) -> list[Guest]:
    """Spreads guests over nodes."""
    for first in range(0, len(guests), GROUP):
        await asyncio.gather(*(one.connect(nodes[one.number % len(nodes)]) for one in guests[first : first + GROUP]))
    return guests
