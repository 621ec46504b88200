"""An approval hook on loopback, and senders of each transport that continue their sessions on other nodes."""

import asyncio
import itertools
import json
import xml.etree.ElementTree as ET
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import Self

from standardwebhooks import Webhook

import polling
from harness import CEILING, DOMAIN, LOOK, Cluster, Ended, Node, Stream
from meeting import PASSWORD
from node import Json
from raw_client.protocol import CLIENT, SM, Unexpected, auth, final, response

YES = {"result": "yes"}


class Hook:
    """`judge` returns the JSON of a response, or its status."""

    url: str

    def __init__(self, judge: Callable[[Json], Awaitable[Json | int]]) -> None:
        self.judge = judge
        self.questions: list[Json] = []
        #: If set, it answers only requests with a valid signature.
        self.verifier: Webhook | None = None
        self.tasks: set[asyncio.Task] = set()

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.tasks.add(asyncio.current_task())
        try:
            while True:
                head, body = await polling.read_message(reader)
                if self.verifier:
                    self.verifier.verify(body, dict(line.split(": ", 1) for line in head.decode().strip().splitlines()[1:]))

                self.questions.append(json.loads(body))
                answer = await self.judge(self.questions[-1])
                status, text = (answer, "") if isinstance(answer, int) else (200, json.dumps(answer))
                writer.write(f"HTTP/1.1 {status} X\r\nContent-Length: {len(text)}\r\n\r\n{text}".encode())
        except (OSError, EOFError, asyncio.CancelledError):
            pass
        finally:
            writer.close()


@asynccontextmanager
async def approving(judge: Callable[[Json], Awaitable[Json | int]]) -> AsyncIterator[Hook]:
    hook = Hook(judge)
    server = await asyncio.start_server(hook.serve, "127.0.0.1", 0)
    hook.url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/approve"
    try:
        yield hook
    finally:
        server.close()
        for task in hook.tasks:
            task.cancel()


class Sender:
    """Has `start`, `send` and `inbox` like a `meeting.Party`."""

    def __init__(self, cluster: Cluster, jid: str) -> None:
        self.cluster, self.bare = cluster, jid
        self.inbox: list[ET.Element] = []
        self.sent: list[str] = []

    async def start(self, node: Node) -> Self:
        await self.log_in(node)
        self.reading = asyncio.create_task(self.read())
        Stream.opened.append(self)
        return self

    def abort(self) -> None:
        self.reading.cancel()


class OverTcp(Sender):
    async def log_in(self, node: Node) -> None:
        self.stream = await Stream.user(node, self.bare, PASSWORD)
        self.session, self.is_connected = await self.stream.enable(), True

    def send(self, stanza: str) -> None:
        self.sent.append(stanza)
        if self.is_connected:
            self.stream.send(stanza)

    async def read(self) -> None:
        while True:
            with suppress(Ended):
                while True:
                    self.inbox.append(await self.stream.next(None))
            self.is_connected = False
            await self.resume()

    async def resume(self) -> None:
        for node in itertools.cycle(self.cluster.nodes):
            with suppress(OSError, Unexpected):
                stream = await Stream.proved(node, self.bare, PASSWORD)
                answer = await stream.resume(self.session, self.stream.handled)
                assert answer.tag == f"{{{SM}}}resumed", "the session is lost"

                stream.send("".join(self.sent[int(answer.get("h")) :]))
                self.stream, self.is_connected = stream, True
                return
            await asyncio.sleep(10 * LOOK)


class OverBosh(Sender):
    """Has one request open at a time, which the server holds for a second at most."""

    async def log_in(self, node: Node) -> None:
        self.session = session = polling.Session(self.cluster.ca, DOMAIN, [node.websocket])
        await session.create(wait=1)

        first = f"n={self.bare.partition('@')[0]},r=client"
        challenge = (await session.post(session.next(auth("SCRAM-SHA-256", f"n,,{first}")))).body[0].text
        assert "<success" in (await session.post(session.next(response(final(PASSWORD, first, challenge, b"n,,"))))).text
        await session.post(session.next(attributes="xmpp:restart='true'"))
        await session.post(session.next(polling.BIND))
        session.nodes = itertools.cycle(it.websocket for it in self.cluster.nodes)

    def send(self, stanza: str) -> None:
        self.sent.append(stanza.replace(" ", f" xmlns='{CLIENT}' ", 1))

    async def read(self) -> None:
        while True:
            payload, self.sent = "".join(self.sent), []
            answer = await self.session.deliver(self.session.next(payload), 2 * CEILING)
            assert answer.body.get("type") != "terminate", answer
            self.inbox.extend(answer.body)
