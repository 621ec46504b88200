"""A client by hand, as far as its login: TLS from the first byte (XEP-0368) or STARTTLS, then SASL (RFC 6120, 6)."""

import base64
import hashlib
import hmac
import secrets
import socket
import ssl
import xml.etree.ElementTree as ET

STREAMS = "http://etherx.jabber.org/streams"
SASL = "urn:ietf:params:xml:ns:xmpp-sasl"
#: Ceiling of one step, seconds.
STEP = 20


class Refused(ValueError):
    """The server let nobody in; with its condition."""


class Client:
    """A stream to a port of this machine's loopback, which leads to a member. `offered`: the mechanisms."""

    def __init__(self, port, domain, trusted, certificate=None):
        """`trusted`: CAs in PEM; with `None` it uses STARTTLS and checks nothing, as Jitsi's programs do.

        `certificate`: files of a certificate and its key, to be shown.
        """
        context = ssl.create_default_context(cadata=trusted)
        if certificate:
            context.load_cert_chain(*certificate)
        self.domain, self.socket = domain, socket.create_connection(("127.0.0.1", port), timeout=STEP)
        if trusted is None:
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            self.open()
            self.send("<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>")
            self.next()
        self.socket = context.wrap_socket(self.socket, server_hostname=domain)
        self.open()

    def open(self) -> None:
        """Begins a stream, and reads its features."""
        self.parser, self.depth = ET.XMLPullParser(("start", "end")), 0
        self.send(f"<stream:stream xmlns='jabber:client' xmlns:stream='{STREAMS}' to='{self.domain}' version='1.0'>")
        self.offered = {found.text for found in self.next().iter(f"{{{SASL}}}mechanism")}

    def send(self, text):
        self.socket.sendall(text.encode())

    def next(self):
        """The next element of the stream, whole."""
        while True:
            for event, element in self.parser.read_events():
                self.depth += 1 if event == "start" else -1
                if event == "end" and self.depth == 1:
                    return element
            octets = self.socket.recv(65536)
            if not octets:
                raise ConnectionError("the stream ended")
            self.parser.feed(octets)

    def authenticate(self, mechanism, initial):
        """Returns what the server answers. Raises `Refused` with the condition."""
        if mechanism not in self.offered:
            raise Refused(f"{mechanism} is not offered")
        initial = base64.b64encode(initial.encode()).decode() or "="
        self.send(f"<auth xmlns='{SASL}' mechanism='{mechanism}'>{initial}</auth>")
        return self.verdict()

    def verdict(self) -> str:
        answer = self.next()
        if answer.tag not in (f"{{{SASL}}}success", f"{{{SASL}}}challenge"):
            raise Refused(answer[0].tag.rpartition("}")[2])
        return base64.b64decode(answer.text or "").decode()

    def scram(self, user: str, password: str) -> None:
        """Logs in by SCRAM-SHA-1 (RFC 5802)."""
        first = f"n={user},r={secrets.token_hex(12)}"
        challenge = self.authenticate("SCRAM-SHA-1", f"n,,{first}")
        given = dict(part.split("=", 1) for part in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha1", password.encode(), base64.b64decode(given["s"]), int(given["i"]))
        key, last = hmac.digest(salted, b"Client Key", "sha1"), f"c=biws,r={given['r']}"
        signature = hmac.digest(hashlib.sha1(key).digest(), f"{first},{challenge},{last}".encode(), "sha1")
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True))).decode()
        self.send(f"<response xmlns='{SASL}'>{base64.b64encode(f'{last},p={proof}'.encode()).decode()}</response>")
        self.verdict()

    def bind(self) -> str:
        """Binds a resource after the login, and returns the address."""
        self.open()
        self.send("<iq type='set' id='bind'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>")
        return self.next().findtext(".//{urn:ietf:params:xml:ns:xmpp-bind}jid")

    def close(self):
        self.socket.close()
