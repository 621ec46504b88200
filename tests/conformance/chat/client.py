"""What the cases are written with: a server, its users, and their clients."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from itertools import count

from wire import Element, Peer, Server, Silence, condition, expect

PASSWORD = "correct horse"
INFO, ITEMS = "http://jabber.org/protocol/disco#info", "http://jabber.org/protocol/disco#items"
#: Seconds of silence that show that nothing comes. Some servers send notifications beside the order of a stream.
QUIET = 0.2
#: Seconds until what must come is missing.
PATIENCE = 8.0
CASES = []


def case(clause: str, level: str) -> Callable:
    """The level is MUST, SHOULD or MAY by the clause, `care` for what no clause demands, or `choice` if the case returns one."""

    def kept(function: Callable) -> Callable:
        CASES.append((function.__name__.replace("_", " "), clause, level, function))
        return function

    return kept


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
    """A bound resource."""

    def __init__(self, site: Site, bare: str, password: str = PASSWORD) -> None:
        super().__init__(site.clients, PATIENCE)
        self.site, self.bare = site, bare
        self.begin()
        self.scram(bare.partition("@")[0], password)
        self.bind()

    def available(self) -> "Client":
        self.get("<query xmlns='jabber:iq:roster'/>")
        self.send("<presence/>")
        self.take(f".[@from='{self.jid}']")
        return self

    def gets(self, path: str) -> bool:
        """Whether such a stanza comes before the stream falls silent."""
        self.fence()
        try:
            self.take(path, QUIET)
        except Silence:
            return False
        return True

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
