"""A component or client stream for plain functions and threads."""

import math
import secrets
import socket
import ssl
import time
from collections import deque
from contextlib import suppress
from itertools import count

from . import protocol
from .protocol import (
    ACCEPT, CLOSED, LOST, OPENED, PING, SASL, STREAMS, Element, Ended, Event, Mark, Parser, Refused, Silence, Unexpected, expect, local_name
)


class Connection:
    """One connection to the server of `domain`. A wait raises `Silence` after `patience` seconds, which may be infinite.

    What comes while `take` or a request waits for something else stays in `inbox`.
    """

    def __init__(self, connected: socket.socket, domain: str, patience: float) -> None:
        self.socket, self.domain, self.patience = connected, domain, patience
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.parser, self.ids = Parser(), count()
        self.events: deque[Event] = deque()
        self.inbox: list[Element] = []

    def secure(self, context: ssl.SSLContext) -> None:
        self.socket = context.wrap_socket(self.socket, server_hostname=self.domain)

    def send(self, text: str | bytes) -> None:
        self.socket.sendall(text if isinstance(text, bytes) else text.encode())

    def event(self, patience: float | None = None) -> Event:
        deadline = self._deadline(patience)
        while not self.events:
            if (left := deadline - time.monotonic()) <= 0:
                raise Silence
            self.socket.settimeout(None if math.isinf(left) else left)
            try:
                data = self.socket.recv(65536)
            except TimeoutError:
                raise Silence from None
            except OSError:
                return LOST
            self.events.extend(self.parser.feed(data) if data else [LOST])
        return self.events.popleft()

    def element(self, patience: float | None = None) -> Element:
        """The next child of the stream, which may be a stream error. Pings are answered, and not returned."""
        deadline = self._deadline(patience)
        while True:
            event = self.event(deadline - time.monotonic())
            if isinstance(event, Mark):
                raise Unexpected(event.value)
            if event.get("type") != "get" or event.find(f"{{{PING}}}ping") is None:
                return event
            self.answer(event)

    def _deadline(self, patience: float | None) -> float:
        return time.monotonic() + (self.patience if patience is None else patience)

    def answer(self, request: Element) -> None:
        self.send(protocol.result_for(request))

    def restart(self, opening: str) -> dict[str, str]:
        """Sends a header, and returns the attributes of the server's."""
        self.parser = Parser()
        self.send(opening)
        expect(self.event() is OPENED, "no header")
        return self.parser.header

    def open(self, to: str, content: str = ACCEPT, streams: str = STREAMS) -> dict[str, str]:
        """Opens a component's stream."""
        return self.restart(protocol.header(to, content, streams))

    def send_handshake(self, secret: str) -> None:
        self.send(f"<handshake>{protocol.handshake_digest(self.parser.header.get('id', ''), secret)}</handshake>")

    def handshake(self, secret: str) -> None:
        """Proves a component's secret, and waits until the name is ours."""
        self.send_handshake(secret)
        answer = self.element()
        if answer.tag == f"{{{STREAMS}}}error":
            raise Ended(protocol.condition_of(answer))
        expect(answer.tag == f"{{{ACCEPT}}}handshake", f"no handshake, but <{local_name(answer)}>")

    def begin(self, more: str = "") -> None:
        """Opens a client's stream, or opens it anew."""
        self.restart(protocol.client_header(self.domain, more))
        self.mechanisms = {found.text for found in self.element().iter(f"{{{SASL}}}mechanism")}

    def start_tls(self, context: ssl.SSLContext) -> None:
        self.begin()
        self.send("<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>")
        expect(local_name(self.element()) == "proceed", "STARTTLS is refused")
        self.secure(context)

    def authenticate(self, mechanism: str, text: str) -> None:
        """Logs in by a mechanism with one step."""
        self._auth(mechanism, text, "success")

    def scram(self, name: str, password: str) -> None:
        """Logs in by SCRAM-SHA-1, which every server has."""
        first = f"n={name},r={secrets.token_hex(12)}"
        challenge = self._auth("SCRAM-SHA-1", f"n,,{first}", "challenge")
        self.send(protocol.response(protocol.final(password, first, challenge.text, b"n,,", digest="sha1")))
        self._sasl_answer("the password", "success")

    def _auth(self, mechanism: str, text: str, wanted: str) -> Element:
        if mechanism not in self.mechanisms:
            raise Refused(mechanism, "not offered")
        self.send(protocol.auth(mechanism, text))
        return self._sasl_answer(mechanism, wanted)

    def _sasl_answer(self, step: str, wanted: str) -> Element:
        answer = self.element()
        if answer.tag != f"{{{SASL}}}{wanted}":
            raise Refused(step, local_name(next(iter(answer), answer)))
        return answer

    def bind(self) -> str:
        """Opens the stream anew after the login, binds a resource, and returns the full JID."""
        self.begin()
        self.jid = self.set(protocol.binding()).findtext(".//{*}jid")
        return self.jid

    def take(self, path: str, patience: float | None = None) -> Element:
        """The first stanza in which this path finds something."""
        while (found := next((it for it in self.inbox if it.find(path) is not None), None)) is None:
            self.inbox.append(self.element(patience))
        self.inbox.remove(found)
        return found

    def ask(self, kind: str, payload: str, to: str = "") -> Element:
        """The answer, which may be an error."""
        name = f"q{next(self.ids)}"
        self.send(protocol.iq(kind, name, payload, to))
        return self.take(f".[@id='{name}']")

    def get(self, payload: str, to: str = "") -> Element:
        return self.result(self.ask("get", payload, to))

    def set(self, payload: str, to: str = "") -> Element:
        return self.result(self.ask("set", payload, to))

    @staticmethod
    def result(answer: Element) -> Element:
        if answer.get("type") != "result":
            raise Unexpected(protocol.condition(answer) or answer.get("type"))
        return answer

    def fence(self) -> None:
        """Returns when the server has handled what was sent."""
        self.ask("get", f"<ping xmlns='{PING}'/>", self.domain)

    def end(self) -> None:
        """Closes the stream, unless that has happened, and gives the server a second to close its side."""
        with suppress(Unexpected, OSError):
            self.send("</stream:stream>")
            while self.event(1.0) not in (CLOSED, LOST):
                pass
        self.close()

    def close(self) -> None:
        self.socket.close()
