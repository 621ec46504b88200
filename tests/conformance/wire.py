"""The servers that the cases judge, and a connection that describes in few words what they do wrong."""

import socket
import ssl
import sys
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

sys.path.append(str(Path(__file__).resolve().parents[1]))

from raw_client.blocking import Connection  # noqa: E402
from raw_client.protocol import (  # noqa: E402
    ACCEPT, CLOSED, LOST, SM, STANZA_ERRORS, STREAM_ERRORS, STREAMS, Element, Mark, Refused, Silence, Unexpected,
    binding, conditions_in, expect, iq, local_name,
)

__all__ = [
    "ACCEPT", "CLOSED", "SM", "STREAMS", "Component", "Element", "Mark", "Peer", "Refused", "Server", "Silence", "Unexpected",
    "binding", "condition", "end_all", "expect", "iq", "show",
]

#: Seconds until silence counts as an answer.
PATIENCE = 3.0


@dataclass
class Component:
    """A name that the server knows, and its secret."""

    name: str
    secret: str


@dataclass
class Server:
    """Where a server is, and whom it knows."""

    host: str
    port: int
    domain: str
    one: Component
    two: Component
    #: CA file; without it the connection is plain.
    ca: str | None = None

    def connect(self) -> "Peer":
        return Peer(self)

    def bound(self, component: Component) -> "Peer":
        """A connection that has proved its secret."""
        peer = self.connect()
        peer.open(component.name)
        peer.handshake(component.secret)
        return peer


class Peer(Connection):
    """A connection that lasts until `end_all`."""

    opened: ClassVar[list["Peer"]] = []

    def __init__(self, server: Server, patience: float = PATIENCE) -> None:
        super().__init__(socket.create_connection((server.host, server.port), timeout=5 * PATIENCE), server.domain, patience)
        if server.ca:
            self.secure(ssl.create_default_context(cafile=server.ca))
        Peer.opened.append(self)

    def send(self, text: str | bytes) -> None:
        # If the server has ended the stream, the case still wants to read why.
        with suppress(OSError):
            super().send(text)

    def error(self, *conditions: str) -> str:
        """The stream must end with an error of one of these conditions; returns it."""
        element = self.element()
        expect(element.tag == f"{{{STREAMS}}}error", f"no stream error, but {show(element)}")
        found = next(iter(conditions_in(element, STREAM_ERRORS)), "without a condition")
        expect(found in conditions, f"stream error {found}")
        return found

    def ended(self) -> None:
        """The stream must be closed, or the connection."""
        expect(self.event() in (CLOSED, LOST), "the stream goes on")

    def silence(self, patience: float = 1.0) -> None:
        """Nothing may come but pings."""
        with suppress(Silence):
            raise Unexpected(f"an answer: {show(self.element(patience))}")


def end_all() -> None:
    for peer in Peer.opened:
        peer.end()
    Peer.opened.clear()


def show(element: Element) -> str:
    """An element in few words."""
    return f"<{local_name(element)} type={element.get('type')}>"


def condition(stanza: Element) -> str | None:
    """The condition of a stanza error. Another server may send none, or several."""
    return next((name for error in stanza.iterfind("{*}error") for name in conditions_in(error, STANZA_ERRORS)), None)
