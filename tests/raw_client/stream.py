"""A component or client stream for coroutines."""

import asyncio
from contextlib import suppress
from typing import ClassVar, Protocol, Self

from . import protocol
from .protocol import ACCEPT, BIND, CLIENT, CLOSED, LOST, OPENED, PING, SASL, SM, STREAMS, Element, Ended, Event, Parser, expect, shown

#: The default timeout of a wait, seconds.
PATIENCE = 10.0
#: The prefix of the IDs of the pings by which the server learns what a plain component has read.
BARRIER = "xc-barrier-"

Address = tuple[str, int]


class Server(Protocol):
    """A node, with the file of its CA, and its ports for components and for clients with direct TLS."""

    domain: str
    ca: str
    component: Address
    client_direct: Address


class Component(Protocol):
    jid: str
    secret: str


class Stream:
    """One connection. Everything that comes is parsed as it arrives, unless the stream is deaf.

    `handled` counts what came to a client since `enable`; an obedient one answers `<r/>` with it, and keeps no `<a/>`.
    """

    #: All streams of the running test, which are aborted at its end.
    opened: ClassVar[list["Stream"]] = []
    domain: str

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, obedient: bool) -> None:
        self.reader, self.writer, self.obedient = reader, writer, obedient
        self.parser = Parser()
        self.header: asyncio.Future[dict[str, str]] = asyncio.get_running_loop().create_future()
        self.received: asyncio.Queue[Event] = asyncio.Queue()
        self.listening: asyncio.Task | None = None
        self.handled: int | None = None
        self.is_client, self.fences = False, 0
        Stream.opened.append(self)

    @classmethod
    async def connect(
        cls, node: Server, obedient: bool = True, deaf: bool = False, source: str | None = None, address: Address | None = None
    ) -> Self:
        """To a node's component port. `obedient` answers the server's pings; a `deaf` one reads nothing until `listen`.

        `source` is the address that it comes from; `address` replaces that of the component port.
        """
        tls = {"ssl": protocol.trusting(node.ca), "server_hostname": node.domain}
        opening = asyncio.open_connection(*(address or node.component), local_addr=source and (source, 0), **tls)
        stream = cls(*await asyncio.wait_for(opening, PATIENCE), obedient)
        stream.domain = node.domain
        if not deaf:
            stream.listen()
        return stream

    @classmethod
    async def component(cls, node: Server, bridge: Component, **options: object) -> Self:
        """Connected and bound."""
        stream = await cls.connect(node, **options)
        await stream.open(bridge.jid)
        await stream.handshake(bridge.secret)
        return stream

    @classmethod
    async def dial(cls, node: Server, **options: object) -> Self:
        """To a node's port for clients with direct TLS."""
        return await cls.connect(node, address=node.client_direct, **options)

    @classmethod
    async def user(cls, node: Server, jid: str, password: str, resource: str | None = None, **options: object) -> Self:
        """Authenticated, and bound to a resource."""
        stream = await cls.proved(node, jid, password, **options)
        await stream.bind(resource)
        return stream

    @classmethod
    async def proved(cls, node: Server, jid: str, password: str, **options: object) -> Self:
        """Authenticated, and the stream opened anew."""
        stream = await cls.dial(node, **options)
        await stream.prove(jid.partition("@")[0], password)
        return stream

    async def prove(self, name: str, password: str) -> None:
        """Opens the stream, logs in, and opens it anew."""
        await self.begin()
        success = await self.scram(name, password)
        expect(success.tag == f"{{{SASL}}}success", shown(success))
        await self.begin()

    async def begin(self, more: str = "") -> Element:
        """Opens the stream, or opens it anew, and returns its features."""
        self.is_client = True
        self.restart(protocol.client_header(self.domain, more))
        return await self.next()

    def restart(self, opening: str) -> None:
        self.parser, self.header = Parser(), asyncio.get_running_loop().create_future()
        self.send(opening)

    def auth(self, mechanism: str, text: str | bytes) -> None:
        self.send(protocol.auth(mechanism, text))

    def respond(self, text: str | bytes) -> None:
        self.send(protocol.response(text))

    async def scram(self, name: str, password: str) -> Element:
        """The element that ends an exchange by SCRAM-SHA-256."""
        first = f"n={name},r=client"
        self.auth("SCRAM-SHA-256", f"n,,{first}")
        answer = await self.next()
        if answer.tag != f"{{{SASL}}}challenge":
            return answer

        self.respond(protocol.final(password, first, answer.text, b"n,,"))
        return await self.next()

    async def bind(self, resource: str | None = None) -> str:
        self.send(protocol.iq("set", "bind", protocol.binding(resource)))
        answer = await self.next()
        expect(answer.get("type") == "result", shown(answer))
        self.jid = answer.findtext(f"{{{BIND}}}bind/{{{BIND}}}jid")
        return self.jid

    async def enable(self) -> str:
        """Counts from here on; returns the ID that resumes the session."""
        self.send(f"<enable xmlns='{SM}' resume='true'/>")
        while (answer := await self.next()).tag != f"{{{SM}}}enabled":
            pass
        return answer.get("id")

    async def resume(self, previd: str, h: int) -> Element:
        self.handled = h
        self.send(f"<resume xmlns='{SM}' previd='{previd}' h='{h}'/>")
        return await self.next()

    def listen(self) -> None:
        self.listening = self.listening or asyncio.create_task(self._listen())

    async def deafen(self) -> None:
        """From now on nothing is read."""
        self.listening.cancel()
        await asyncio.gather(self.listening, return_exceptions=True)
        self.listening = None

    async def _listen(self) -> None:
        with suppress(OSError):
            while data := await self.reader.read(65536):
                for event in self.parser.feed(data):
                    if event is CLOSED:
                        self.received.put_nowait(CLOSED)
                    elif event is not OPENED:
                        self._receive(event)
                    elif not self.header.done():
                        self.header.set_result(self.parser.header)
        self.received.put_nowait(LOST)

    def _receive(self, element: Element) -> None:
        if element.tag == f"{{{SM}}}enabled":
            self.handled = 0
        elif self.handled is not None and element.tag.startswith(f"{{{CLIENT}}}"):
            self.handled += 1

        if self.obedient and self.is_client and element.tag in (f"{{{SM}}}r", f"{{{SM}}}a"):
            if element.tag == f"{{{SM}}}r":
                self.send(f"<a xmlns='{SM}' h='{self.handled}'/>")
        elif self.obedient and element.get("id", "").startswith(BARRIER):
            self.answer(element)
        else:
            self.received.put_nowait(element)

    def answer(self, request: Element) -> None:
        self.send(protocol.result_for(request))

    def send(self, text: str | bytes) -> None:
        self.writer.write(text if isinstance(text, bytes) else text.encode())

    async def drain(self) -> None:
        await asyncio.wait_for(self.writer.drain(), PATIENCE)

    async def open(self, to: str) -> dict[str, str]:
        """Sends a component's header, and returns the attributes of the server's."""
        self.send(protocol.header(to))
        return await asyncio.wait_for(asyncio.shield(self.header), PATIENCE)

    def digest(self, secret: str) -> str:
        return protocol.handshake_digest(self.header.result()["id"], secret)

    async def handshake(self, secret: str) -> None:
        """Proves the secret and waits until the name is ours."""
        self.send(f"<handshake>{self.digest(secret)}</handshake>")
        answer = await self.next()
        expect(answer.tag == f"{{{ACCEPT}}}handshake", shown(answer))

    async def take(self, within: float | None = PATIENCE) -> Event:
        return await asyncio.wait_for(self.received.get(), within)

    async def next(self, within: float | None = PATIENCE) -> Element:
        """The next child of the stream; the end of the stream is a failure that names its error."""
        element = await self.take(within)
        if element in (CLOSED, LOST):
            raise Ended(None)
        if element.tag == f"{{{STREAMS}}}error":
            raise Ended(protocol.condition_of(element))
        return element

    async def error(self, within: float = PATIENCE) -> str:
        """The condition of the stream error that ends this stream. Asserts that the stream is closed in order behind it."""
        await asyncio.wait_for(asyncio.shield(self.header), within)
        while True:
            element = await self.take(within)
            expect(element not in (CLOSED, LOST), "ended without a stream error")
            if element.tag == f"{{{STREAMS}}}error":
                break

        expect(await self.take(within) is CLOSED, "no </stream:stream> behind the error")
        self.writer.close()
        expect(await self.take(within) is LOST, "the connection stays open behind the error")
        return protocol.condition_of(element)

    async def rest(self, within: float = PATIENCE) -> list[Element]:
        """What still comes until the peer closes the stream."""
        elements = []
        while (element := await self.take(within)) is not CLOSED:
            expect(element is not LOST, "the connection was lost before the stream was closed")
            elements.append(element)
        return elements

    async def fence(self, jid: str, domain: str) -> list[Element]:
        """Waits for the answer to a ping to the server: everything sent before is decided.

        Returns what came before the answer; nothing is lost of it, as answers keep the order of questions.
        """
        self.fences += 1
        identity = f"fence-{self.fences}"
        self.send(f"<iq type='get' id='{identity}' from='{jid}' to='{domain}'><ping xmlns='{PING}'/></iq>")

        before = []
        while (element := await self.next()).get("id") != identity:
            before.append(element)
        expect(element.get("type") == "result", shown(element))
        return before

    def abort(self) -> None:
        if self.listening:
            self.listening.cancel()
        self.writer.transport.abort()
