"""What both kinds of client share: the texts that they send, and the parser for what they receive."""

import base64
import hashlib
import hmac
import ssl
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from enum import Enum
from os import PathLike

ACCEPT = "jabber:component:accept"
CLIENT = "jabber:client"
SASL = "urn:ietf:params:xml:ns:xmpp-sasl"
BIND = "urn:ietf:params:xml:ns:xmpp-bind"
SM = "urn:xmpp:sm:3"
STREAMS = "http://etherx.jabber.org/streams"
STREAM_ERRORS = "urn:ietf:params:xml:ns:xmpp-streams"
STANZA_ERRORS = "urn:ietf:params:xml:ns:xmpp-stanzas"
PING = "urn:xmpp:ping"
SID = "urn:xmpp:sid:0"

Element = ET.Element


class Mark(Enum):
    """What a client can receive apart from the children of the stream."""

    OPENED = "a stream header"
    CLOSED = "the end of the stream"
    LOST = "the end of the connection"


OPENED, CLOSED, LOST = Mark
Event = Element | Mark


class Unexpected(AssertionError):
    """The server did something else than the client waited for. The text says what."""


class Silence(Unexpected):
    """Nothing came in time."""

    def __init__(self) -> None:
        super().__init__("silence")


class Ended(Unexpected):
    """The stream ended. `condition` is that of its stream error, if it had one."""

    def __init__(self, condition: str | None) -> None:
        super().__init__(f"the stream ended: {condition}")
        self.condition = condition


class Refused(Unexpected):
    """A login failed at `step`, with this SASL condition."""

    def __init__(self, step: str, condition: str) -> None:
        super().__init__(f"{step} is refused: {condition}")
        self.step, self.condition = step, condition


class Parser:
    """Parses one stream. `header` has the attributes of its header, once that has come."""

    def __init__(self) -> None:
        self.header: dict[str, str] = {}
        self._parser, self._depth = ET.XMLPullParser(("start", "end")), 0

    def feed(self, data: bytes) -> Iterator[Event]:
        try:
            self._parser.feed(data)
            for event, element in self._parser.read_events():
                self._depth += 1 if event == "start" else -1
                match event, self._depth:
                    case "start", 1:
                        expect(element.tag == f"{{{STREAMS}}}stream", f"a header called {element.tag}")
                        self._root, self.header = element, dict(element.attrib)
                        yield OPENED
                    case "end", 1:
                        # Otherwise the root would keep every stanza in memory.
                        self._root.clear()
                        yield element
                    case "end", 0:
                        yield CLOSED
        except ET.ParseError as fault:
            raise Unexpected(f"XML that is not well-formed: {fault}") from None


def expect(truth: object, otherwise: object) -> None:
    if not truth:
        raise Unexpected(str(otherwise))


def trusting(ca: str | PathLike) -> ssl.SSLContext:
    """The context of a client that verifies chain and name."""
    context = ssl.create_default_context(cafile=ca)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    return context


def header(to: str, content_ns: str = ACCEPT, stream_ns: str = STREAMS, prefix: str = "stream") -> str:
    return f"<{prefix}:stream xmlns='{content_ns}' xmlns:{prefix}='{stream_ns}' to='{to}'>"


def client_header(to: str, more: str = "") -> str:
    return f"<stream:stream xmlns='{CLIENT}' xmlns:stream='{STREAMS}' to='{to}' version='1.0'{more}>"


def handshake_digest(stream_id: str, secret: str) -> str:
    """The proof of a component's secret (XEP-0114)."""
    return hashlib.sha1((stream_id + secret).encode()).hexdigest()


def encoded(text: str | bytes) -> str:
    """Base64, as SASL elements carry it."""
    return base64.b64encode(text if isinstance(text, bytes) else text.encode()).decode() or "="


def auth(mechanism: str, text: str | bytes) -> str:
    return f"<auth xmlns='{SASL}' mechanism='{mechanism}'>{encoded(text)}</auth>"


def response(text: str | bytes) -> str:
    return f"<response xmlns='{SASL}'>{encoded(text)}</response>"


def final(password: str, first: str, challenge: str, bound: bytes, proven: str | None = None, digest: str = "sha256") -> str:
    """The client-final-message of SCRAM (RFC 5802) for a challenge that is still encoded. `proven` replaces the server's nonce."""
    challenge = base64.b64decode(challenge).decode()
    fields = dict(field.split("=", 1) for field in challenge.split(","))

    salted = hashlib.pbkdf2_hmac(digest, password.encode(), base64.b64decode(fields["s"]), int(fields["i"]))
    key = hmac.digest(salted, b"Client Key", digest)
    without_proof = f"c={encoded(bound)},r={proven or fields['r']}"
    signature = hmac.digest(hashlib.new(digest, key).digest(), f"{first},{challenge},{without_proof}".encode(), digest)
    return f"{without_proof},p={encoded(bytes(a ^ b for a, b in zip(key, signature, strict=True)))}"


def binding(resource: str | None = None) -> str:
    """The payload of a request to bind a resource."""
    wanted = f"<resource>{resource}</resource>" if resource else ""
    return f"<bind xmlns='{BIND}'>{wanted}</bind>"


def iq(kind: str, name: str, payload: str, to: str = "") -> str:
    address = f" to='{to}'" if to else ""
    return f"<iq type='{kind}' id='{name}'{address}>{payload}</iq>"


def result_for(request: Element) -> str:
    """The empty result of a request."""
    addresses = {"from": request.get("to"), "to": request.get("from")}
    attributes = "".join(f" {name}='{value}'" for name, value in addresses.items() if value)
    return f"<iq type='result' id='{request.get('id')}'{attributes}/>"


def shown(*stanzas: Element) -> str:
    return "\n".join(ET.tostring(stanza, encoding="unicode") for stanza in stanzas)


def local_name(element: Element) -> str:
    return element.tag.rpartition("}")[2]


def conditions_in(error: Element, namespace: str) -> list[str]:
    return [local_name(child) for child in error.iterfind(f"{{{namespace}}}*") if local_name(child) != "text"]


def condition_of(error: Element, namespace: str = STREAM_ERRORS) -> str:
    """The defined condition in an error element, which must have exactly one."""
    names = conditions_in(error, namespace)
    expect(len(names) == 1, f"not one condition in {shown(error)}")
    return names[0]


def condition(stanza: Element) -> str | None:
    """The condition of a stanza's error, if it has one."""
    error = stanza.find("{*}error")
    return None if error is None else condition_of(error, STANZA_ERRORS)


def stanza_error(stanza: Element) -> tuple[str, str | None]:
    """Condition and type of the error that a component's stanza must carry."""
    error = stanza.find(f"{{{ACCEPT}}}error")
    expect(stanza.get("type") == "error" and error is not None, shown(stanza))
    return condition_of(error, STANZA_ERRORS), error.get("type")


def stanza_id(stanza: Element, domain: str) -> str | None:
    """The ID that the server of `domain` gave to a message."""
    found = [child for child in stanza.iter(f"{{{SID}}}stanza-id") if child.get("by") == domain]
    expect(len(found) == 1, f"not one stanza-id by {domain} in {shown(stanza)}")
    return found[0].get("id")


def body(stanza: Element) -> str | None:
    """The text of a component's message."""
    return stanza.findtext(f"{{{ACCEPT}}}body")
