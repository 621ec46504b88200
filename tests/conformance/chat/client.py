"""A user's client for the cases: direct TLS, SCRAM-SHA-1, and requests that wait for their answers."""

import base64
import hashlib
import hmac
import secrets
import xml.etree.ElementTree as ET
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import count

from wire import STREAMS, Peer, Server, Unexpected, condition

PASSWORD = "correct horse"
SASL = "urn:ietf:params:xml:ns:xmpp-sasl"
INFO, ITEMS = "http://jabber.org/protocol/disco#info", "http://jabber.org/protocol/disco#items"
#: Seconds of silence that show that nothing comes. Some servers send notifications beside the order of a stream.
QUIET = 0.2
#: Seconds until what must come is missing.
PATIENCE = 8.0
CASES = []

Element = ET.Element


def case(clause: str, level: str) -> Callable:
    """The level is MUST, SHOULD or MAY by the clause, `care` for what no clause demands, or `choice` if the case returns one."""

    def kept(function: Callable) -> Callable:
        CASES.append((function.__name__.replace("_", " "), clause, level, function))
        return function

    return kept


def expect(truth: object, otherwise: object) -> None:
    if not truth:
        raise Unexpected(str(otherwise))


def outcome(answer: Element) -> str:
    """`result`, or the condition of the error."""
    return condition(answer) or answer.get("type")


def refused(answer: Element, *conditions: str) -> None:
    """Without conditions, any error will do."""
    expect(answer.get("type") == "error", "is accepted")
    expect(not conditions or outcome(answer) in conditions, outcome(answer))


def form(kind: str, fields: dict[str, object]) -> str:
    """A submitted data form; a list is several values."""
    lists = {name: value if isinstance(value, list) else [value] for name, value in fields.items()}
    given = "".join(f"<field var='{name}'>{''.join(f'<value>{it}</value>' for it in values)}</field>" for name, values in lists.items())
    return f"<x xmlns='jabber:x:data' type='submit'><field var='FORM_TYPE' type='hidden'><value>{kind}</value></field>{given}</x>"


@dataclass
class Site:
    """A server with rooms at `conference.`, upload at `upload.`, and a component that stands for an app server."""

    components: Server
    clients: Server
    #: Makes a user with `PASSWORD`.
    add_user: Callable[[str], object]
    numbers: Iterator[int] = field(default_factory=count)

    @property
    def domain(self) -> str:
        return self.clients.domain

    def user(self) -> str:
        """The JID of a new user."""
        self.add_user(name := f"user{next(self.numbers)}")
        return f"{name}@{self.domain}"

    def people(self, number: int) -> list["Client"]:
        """New users, who are available and are not contacts."""
        return [Client(self, self.user()).available() for _ in range(number)]

    def contacts(self) -> list["Client"]:
        """Two new users who see each other's presence."""
        ann, bob = self.people(2)
        for one, other in (ann, bob), (bob, ann):
            one.send(f"<presence type='subscribe' to='{other.bare}'/>")
            other.take(".[@type='subscribe']")
            other.send(f"<presence type='subscribed' to='{one.bare}'/>")
            one.take(f".[@from='{other.jid}']")
        return [ann, bob]


class Client(Peer):
    """A bound resource. What comes while it waits for something else stays in `inbox`."""

    def __init__(self, site: Site, bare: str, password: str = PASSWORD) -> None:
        super().__init__(site.clients)
        self.site, self.bare, self.inbox, self.ids = site, bare, [], count()
        self.features_of_stream()
        self.authenticate(bare.partition("@")[0], password)
        self.parser, self.depth = ET.XMLPullParser(("start", "end")), 0
        self.features_of_stream()
        self.jid = self.set("<bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/>").findtext(".//{*}jid")

    def authenticate(self, name: str, password: str) -> None:
        first = f"n={name},r={secrets.token_hex()}"
        self.send(f"<auth xmlns='{SASL}' mechanism='SCRAM-SHA-1'>{base64.b64encode(f'n,,{first}'.encode()).decode()}</auth>")
        expect((answer := self.element()).tag.endswith("challenge"), "no SCRAM-SHA-1")
        challenge = base64.b64decode(answer.text).decode()
        given = dict(it.split("=", 1) for it in challenge.split(","))
        salted = hashlib.pbkdf2_hmac("sha1", password.encode(), base64.b64decode(given["s"]), int(given["i"]))
        key, last = hmac.digest(salted, b"Client Key", "sha1"), f"c=biws,r={given['r']}"
        signature = hmac.digest(hashlib.sha1(key).digest(), f"{first},{challenge},{last}".encode(), "sha1")
        proof = base64.b64encode(bytes(a ^ b for a, b in zip(key, signature, strict=True))).decode()
        self.send(f"<response xmlns='{SASL}'>{base64.b64encode(f'{last},p={proof}'.encode()).decode()}</response>")
        expect(self.element().tag.endswith("success"), "the password is refused")

    def features_of_stream(self) -> None:
        self.send(f"<stream:stream xmlns='jabber:client' xmlns:stream='{STREAMS}' to='{self.site.domain}' version='1.0'>")
        self.next()
        self.element()

    def available(self) -> "Client":
        self.get("<query xmlns='jabber:iq:roster'/>")
        self.send("<presence/>")
        self.take(f".[@from='{self.jid}']")
        return self

    def take(self, path: str, patience: float = PATIENCE) -> Element:
        """The first stanza in which this path finds something."""
        while (found := next((it for it in self.inbox if it.find(path) is not None), None)) is None:
            self.inbox.append(self.element(patience))
        self.inbox.remove(found)
        return found

    def gets(self, path: str) -> bool:
        """Whether such a stanza comes before the stream falls silent."""
        self.fence()
        try:
            self.take(path, QUIET)
        except Unexpected as nothing:
            expect(str(nothing) == "silence", nothing)
            return False
        return True

    def ask(self, kind: str, payload: str, to: str = "") -> Element:
        """The answer, which may be an error."""
        name, address = f"q{next(self.ids)}", f" to='{to}'" if to else ""
        self.send(f"<iq type='{kind}' id='{name}'{address}>{payload}</iq>")
        return self.take(f".[@id='{name}']")

    def get(self, payload: str, to: str = "") -> Element:
        return self.result(self.ask("get", payload, to))

    def set(self, payload: str, to: str = "") -> Element:
        return self.result(self.ask("set", payload, to))

    @staticmethod
    def result(answer: Element) -> Element:
        expect(answer.get("type") == "result", outcome(answer))
        return answer

    def fence(self) -> None:
        """Returns when the server has handled what was sent."""
        self.ask("get", "<ping xmlns='urn:xmpp:ping'/>", self.site.domain)

    def features(self, of: str) -> list[str]:
        return [it.get("var") for it in self.get(f"<query xmlns='{INFO}'/>", of).iterfind(".//{*}feature")]

    def write(self, to: str, content: str, kind: str = "chat") -> None:
        self.send(f"<message type='{kind}' to='{to}' id='m{next(self.ids)}'>{content}</message>")
        self.fence()

    def tell(self, other: "Client", *bodies: object) -> list[Element]:
        """Sends messages, and returns them as the other one gets them."""
        for body in bodies:
            self.write(other.bare, f"<body>{body}</body>")
        return [other.take(f"{{*}}body[.='{body}']") for body in bodies]
