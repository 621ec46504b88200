"""A client or a bridge whose requests must succeed."""

import math
import socket
import threading
from contextlib import suppress
from typing import Self

from admin_api import PASSWORD
from harness import CEILING, DOMAIN, Bridge, Node, trusting
from raw_client.blocking import Connection
from raw_client.protocol import PING, Element, Unexpected, local_name, shown


class Peer(Connection):
    """Unlike `Connection`, it keeps nothing that it has read."""

    jid: str

    def __init__(self, node: Node, address: tuple[str, int]) -> None:
        super().__init__(socket.create_connection(address), DOMAIN, 6 * CEILING)
        self.secure(trusting(node.ca))

    @classmethod
    def client(cls, node: Node, user: str) -> Self:
        peer = cls(node, node.client_direct)
        peer.begin()
        peer.scram(user.partition("@")[0], PASSWORD)
        peer.bind()
        return peer

    @classmethod
    def bridge(cls, node: Node, bridge: Bridge) -> Self:
        peer = cls(node, node.component)
        peer.open(bridge.jid)
        peer.handshake(bridge.secret)
        peer.jid = f"sender@{bridge.jid}/app"
        return peer

    def query(self, kind: str, payload: str, to: str = "") -> list[Element]:
        """All that arrives up to the result, which is the last element."""
        name, address = f"q{next(self.ids)}", f" to='{to}'" if to else ""
        self.send(f"<iq type='{kind}' id='{name}' from='{self.jid}'{address}>{payload}</iq>")

        received = [self.stanza()]
        while received[-1].get("id") != name:
            received.append(self.stanza())
        return received

    def stanza(self) -> Element:
        stanza = self.element()
        assert "error" not in (stanza.get("type"), local_name(stanza)), shown(stanza)
        if stanza.get("type") == "set":
            self.answer(stanza)
        return stanza

    def tell(self, stanzas: str = "") -> list[Element]:
        """Sends stanzas that have no result, and returns all that arrives until the node has handled them."""
        self.send(stanzas)
        return self.query("get", f"<ping xmlns='{PING}'/>", DOMAIN)

    def listen(self) -> None:
        """Leaves the stream to a thread, which reads it to its end, and answers pings and notifications."""

        def read() -> None:
            with suppress(Unexpected, OSError):
                while True:
                    if (stanza := self.element(math.inf)).get("type") == "set":
                        self.answer(stanza)
            self.close()

        threading.Thread(target=read, daemon=True).start()
