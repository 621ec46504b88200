"""Peers of each kind that exchange numbered messages through faults, and count what becomes of them.

Each connects again at once when its stream ends, to the first address that works, as a client does with SRV records.
"""

import asyncio
import time
from collections import Counter, defaultdict
from contextlib import suppress
from dataclasses import dataclass, field
from itertools import count, pairwise

from hosts import Host
from person import TIMEOUT, Person, connect
from raw_client.protocol import SM, Element, Ended, Unexpected, trusting
from raw_client.stream import Stream
from sites import Ours, Site

BRIDGES, SIDECAR = 5223, 5347


class Talker:
    """`open` returns a new stream on which it may send."""

    jid: str

    def __init__(self, places: list[Host]) -> None:
        self.places, self.stream, self.outbox = places, None, []
        #: By the name of the flow: the time and the number of each message that arrived, and the numbers that were bounced.
        self.arrived, self.bounced = defaultdict(list), defaultdict(set)
        self.is_connected, self.connections = asyncio.Event(), []

    async def open(self, place: Host) -> Stream:
        raise NotImplementedError

    def send(self, text: str) -> None:
        """What is sent between two streams waits for the next one."""
        if self.is_connected.is_set() and not self.stream.listening.done():
            self.write(text)
        else:
            self.outbox.append(text)

    def write(self, text: str) -> None:
        self.stream.send(text)

    async def run(self) -> None:
        while True:
            await self._connect()
            with suppress(Ended):
                while True:
                    self._note(await self.stream.next(None))
            self.is_connected.clear()
            self.stream.obedient = False
            self.stream.writer.close()

    async def _connect(self) -> None:
        while True:
            for place in self.places:
                with suppress(OSError, Ended, Unexpected):
                    self.stream = await self.open(place)
                    self.connections.append(place)
                    self.is_connected.set()
                    waiting, self.outbox = self.outbox, []
                    for text in waiting:
                        self.write(text)
                    return
            await asyncio.sleep(0.1)

    def _note(self, stanza: Element) -> None:
        flow, _, number = stanza.get("id", "").rpartition("#")
        if flow and stanza.get("type") == "error":
            self.bounced[flow].add(int(number))
        elif flow:
            self.arrived[flow].append((time.monotonic(), int(number)))


class PlainClient(Talker):
    """A user of any site, without XEP-0198."""

    def __init__(self, site: Site, name: str, places: list[Host]) -> None:
        super().__init__(places)
        self.site, self.bare = site, f"{name}@{site.domain}"
        self.jid = f"{self.bare}/a"
        site.add_user(name, site.domain)

    async def open(self, place: Host) -> Stream:
        stream = await Person.authenticated(self.site, self.bare, place)
        await stream.bind("a")
        stream.send("<presence/>")
        return stream


class ResumingClient(PlainClient):
    """Resumes its session, and sends the stanzas again that the server has not accepted."""

    previd = None

    async def open(self, place: Host) -> Stream:
        if not self.previd:
            stream = await super().open(place)
            self.previd, self.sent = await stream.enable(), []
            return stream

        stream = await Person.authenticated(self.site, self.bare, place)
        answer = await stream.resume(self.previd, self.stream.handled)
        assert answer.tag == f"{{{SM}}}resumed", f"{self.jid} has lost its session"
        stream.send("".join(self.sent[int(answer.get("h")) :]))
        return stream

    def write(self, text: str) -> None:
        self.sent.append(text)
        super().write(text)


class PlainBridge(Talker):
    """A component of XEP-0114 alone."""

    def __init__(self, ours: Ours, name: str, places: list[Host]) -> None:
        super().__init__(places)
        self.ours, self.jid, self.secret = ours, f"{name}.{ours.domain}", ours.xmpp("callbridge", "add", name)["secrets"][-1]["secret"]

    async def dial(self, place: Host) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        context = trusting(self.ours.hosts[0].directory / "domain-ca.crt")
        context.load_verify_locations(self.ours.ca)
        return await connect(self.ours.internet, place, BRIDGES, ssl=context, server_hostname=self.ours.domain)

    async def open(self, place: Host) -> Stream:
        stream = Stream(*await self.dial(place), obedient=True)
        stream.listen()
        await stream.open(self.jid)
        await stream.handshake(self.secret)
        return stream


class SidecarBridge(PlainBridge):
    """The same behind `callbridge`, which finds the cluster in DNS."""

    def __init__(self, ours: Ours, name: str) -> None:
        internet, local = ours.internet, Host("loopback", "127.0.0.1", ours.internet.directory, [])
        super().__init__(ours, name, [local])
        (secret := internet.directory / f"{name}.secret").write_text(self.secret)
        (ca := internet.directory / f"{name}.ca").write_text(ours.ca.read_text() + (ours.hosts[0].directory / "domain-ca.crt").read_text())
        self.command = [ours.program.with_name("callbridge"), "--name", name, "--domain", ours.domain, "--secret-file", secret, "--ca", ca]
        self.command += ["--dns", f"{internet.hub.address}:53", "--sidecar", f"127.0.0.1:{SIDECAR}"]
        self.log = internet.directory / f"{name}.log"

    async def dial(self, place: Host) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        return await connect(self.ours.internet, place, SIDECAR)

    async def run(self) -> None:
        with self.ours.internet.hub.running(*self.command, log=self.log):
            await super().run()


@dataclass
class Flow:
    """Numbered messages from one talker to another."""

    name: str
    sender: Talker
    recipient: Talker
    sent: list[float] = field(default_factory=list)

    async def run(self, rate: float, most: int | None = None) -> None:
        # ejabberd's archive in Mnesia takes quadratic time.
        hint = "<no-store xmlns='urn:xmpp:hints'/>" * ("ejabberd" in self.sender.jid + self.recipient.jid)
        for number in count() if most is None else range(most):
            addresses = f"from='{self.sender.jid}' to='{self.recipient.jid}'"
            self.sender.send(f"<message type='chat' {addresses} id='{self.name}#{number}'><body>{number}</body>{hint}</message>")
            self.sent.append(time.monotonic())
            await asyncio.sleep(1 / rate)

    @property
    def arrived(self) -> list[tuple[float, int]]:
        return self.recipient.arrived[self.name]

    async def delivers(self, within: float = TIMEOUT) -> None:
        """Waits for a message that has not been sent yet."""
        await self.reaches(len(self.sent), within)

    async def reaches(self, number: int, within: float = TIMEOUT) -> None:
        began = time.monotonic()
        while not (self.arrived and self.arrived[-1][1] >= number):
            assert time.monotonic() - began < within, f"{self.name}: message {number} has not arrived; {self.outcome()}"
            await asyncio.sleep(0.05)

    def outcome(self) -> "Outcome":
        copies, bounced = Counter(number for _, number in self.arrived), self.sender.bounced[self.name]
        lost = set(range(len(self.sent))) - set(copies) - bounced
        gap = max((later - earlier for (earlier, _), (later, _) in pairwise(self.arrived)), default=0)
        return Outcome(round(gap, 2), len(lost), len(bounced), copies.total() - len(copies))


@dataclass
class Outcome:
    #: The longest time between two arrivals, in seconds.
    gap: float
    #: Messages that neither arrived nor returned.
    lost: int
    bounced: int
    repeated: int
