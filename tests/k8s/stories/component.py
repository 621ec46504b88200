"""A component that reads in a thread of its own, and records what comes: plain to a sidecar on loopback, or over TLS to a member."""

import math
import socket
import ssl
import threading
import time
from contextlib import suppress

from raw_client.blocking import Connection
from raw_client.protocol import STREAMS, Element, Ended, Unexpected, condition_of, local_name, shown

from bed import dial

#: The timeout of each step of the opening, seconds.
STEP = 60


class Component(Connection):
    """`received` has the time of each message's first arrival by its ID, in their order. `ended` says why the stream has ended."""

    def __init__(self, address: tuple[str, int], jid: str, secret: str, trusted: str | None = None) -> None:
        """`trusted` has CAs in PEM; with them, the connection has TLS for the parent domain of `jid`."""
        super().__init__(dial(address), jid.partition(".")[2], STEP)
        # Answers to pings come from another thread than messages.
        self.jid, self.sending = jid, threading.Lock()
        self.received: dict[str, float] = {}
        self.errors: list[str] = []
        self.ended: Exception | None = None
        self.doubled = 0

        self.socket.settimeout(STEP)
        if trusted:
            self.secure(ssl.create_default_context(cadata=trusted))
        self.open(jid)
        self.handshake(secret)

        self.socket.settimeout(None)
        self.reading = threading.Thread(target=self._read, daemon=True)
        self.reading.start()

    def send(self, text: str | bytes) -> None:
        with self.sending:
            super().send(text)

    def message(self, to: str, identity: str) -> None:
        self.send(f"<message from='{self.jid}' to='{to}' id='{identity}'><body>{identity}</body></message>")

    def close(self) -> None:
        # The other side may have been first.
        with suppress(OSError):
            self.socket.shutdown(socket.SHUT_RDWR)
        self.reading.join()
        super().close()

    def _read(self) -> None:
        try:
            while True:
                self._record(self.element(math.inf))
        except (OSError, ValueError, Unexpected) as error:
            self.ended = error

    def _record(self, element: Element) -> None:
        if element.tag == f"{{{STREAMS}}}error":
            raise Ended(condition_of(element))
        if element.get("type") == "error":
            self.errors.append(shown(element))
        elif local_name(element) == "message":
            # The sidecar repeats what may not have been read.
            self.doubled += element.get("id") in self.received
            self.received.setdefault(element.get("id"), time.monotonic())
        elif element.get("type") == "get":
            self.answer(element)
