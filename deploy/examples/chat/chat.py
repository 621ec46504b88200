#!/usr/bin/env python3
"""The smallest XMPP client, for docs/getting-started/quick-start.md: it sends one chat message, or waits for one and prints it.

It needs nothing but Python. It connects with direct TLS (XEP-0368), logs in with PLAIN, and uses stream management (XEP-0198).
"""

import argparse
import base64
import socket
import ssl
import sys
import xml.etree.ElementTree as ET
from xml.sax.saxutils import escape, quoteattr

SM = "urn:xmpp:sm:3"
STANZAS = ("message", "presence", "iq")
#: Longest wait for the server, in seconds.
TIMEOUT = 30


class Stream:
    """The session of one user."""

    def __init__(self, port: int, ca: str, jid: str, password: str) -> None:
        user, _, self.domain = jid.partition("@")
        plain = socket.create_connection(("127.0.0.1", port), timeout=TIMEOUT)
        self.socket = ssl.create_default_context(cafile=ca).wrap_socket(plain, server_hostname=self.domain)
        self.received = 0
        self.open()
        credentials = base64.b64encode(f"\0{user}\0{password}".encode()).decode()
        self.ask(f"<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>{credentials}</auth>", "success")
        self.open()
        self.ask("<iq type='set' id='bind'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>", "iq")
        self.ask(f"<enable xmlns='{SM}'/>", "enabled")
        self.received = 0

    def open(self) -> None:
        self.parser, self.depth = ET.XMLPullParser(("start", "end")), 0
        namespaces = "xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams'"
        self.ask(f"<stream:stream {namespaces} to={quoteattr(self.domain)} version='1.0'>", "features")

    def ask(self, xml: str, answer: str) -> ET.Element:
        """Sends XML, and returns the next element that has the name `answer`."""
        self.socket.sendall(xml.encode())
        while True:
            for event, element in self.parser.read_events():
                self.depth += 1 if event == "start" else -1
                if event == "end" and self.depth == 1:
                    name = element.tag.rpartition("}")[2]
                    if name in ("failure", "failed", "error") or element.get("type") == "error":
                        raise ConnectionError(ET.tostring(element, encoding="unicode"))
                    self.received += name in STANZAS
                    if name == answer:
                        return element
            if not (data := self.socket.recv(65536)):
                raise ConnectionError("the server closed the stream")
            self.parser.feed(data)

    def close(self) -> None:
        """Acknowledges what was received, so that it is not delivered again, and waits until the server has closed too."""
        self.socket.sendall(f"<a xmlns='{SM}' h='{self.received}'/></stream:stream>".encode())
        rest = b""
        while not rest.endswith(b"</stream:stream>") and (data := self.socket.recv(65536)):
            rest += data
        self.socket.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("jid")
    parser.add_argument("password")
    parser.add_argument("--port", type=int, default=5221, help="port on 127.0.0.1")
    parser.add_argument("--ca", default="ca.crt", help="file with the CA of the cluster")
    parser.add_argument("--send", nargs=2, metavar=("JID", "TEXT"), help="send a message instead of waiting for one")
    options = parser.parse_args()
    stream = Stream(options.port, options.ca, options.jid, options.password)
    if options.send:
        to, text = options.send
        stanza = f"<message type='chat' to={quoteattr(to)}><body>{escape(text)}</body></message>"
        while stream.ask(f"{stanza}<r xmlns='{SM}'/>", "a").get("h") == "0":
            stanza = ""
        print("The cluster has accepted the message.")
    else:
        message = stream.ask("<presence/>", "message")
        print(f"{message.get('from', '').partition('/')[0]}: {message.findtext('{jabber:client}body')}")
    stream.close()


if __name__ == "__main__":
    try:
        main()
    except OSError as error:
        sys.exit(f"chat.py: {error}")
