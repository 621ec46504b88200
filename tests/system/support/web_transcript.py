"""A conversation as the archive has it, and as a page shows it."""

import asyncio
import socket
import time
from dataclasses import dataclass, field
from datetime import datetime
from xml.etree.ElementTree import Element

from raw_client.blocking import Connection
from raw_client.protocol import trusting
from test_invitations import Site
from web_chat import DELETED, DOMAIN, PASSWORD, TIMEOUT, ROOMS, Colleague

UNREADABLE = "This message is encrypted for other devices, and cannot be read in this browser."

#: Texts that look like markup, emoticons or attacks, each with what a page shows if that differs. Only the marks of code and quotes go.
ODD_TEXTS = {
    "<img src=x onerror=alert(1)> <b>&amp; ]]> &#x41;": None,
    "</body></message><message> ${name} {name} %1$s \\n": None,
    "2001:db8:100::1 (see step 8) D: :smile: :-)": None,
    "*a* _b_ ~c~ @nobody 2*3*4": None,
    'javascript:alert(1) https://example.test/?a=1&b="2"': None,
    "\u202egpj.exe\u202c e\u0301 \u00e9 \U0001f469\u200d\U0001f4bb \u05d0\u05d1 \u2028\u0085.": None,
    "one\n  two  spaces\n\n\ta tab": None,
    "`*p < 8`": "*p < 8",
    "code\n```sh\nrm -rf $X/*\n```": "coderm -rf $X/*",
    "quote\n> <i>she said</i>": "quote<i>she said</i>",
}

SHOWN = """() => {
    // A reader would scroll to the top, which loads older messages.
    document.querySelector("[role=log]").scrollTop = 0;
    const own = document.querySelector(".account strong").textContent;
    return [...document.querySelectorAll("[role=log] article")].map((it) => {
        const text = (part) => it.querySelector(part)?.textContent;
        const reactions = [...it.querySelectorAll(".reactions button")].map((button) => button.textContent.split(" "));
        return {
            text: text(".text, .file"),
            is_own: text("strong") === own,
            is_edited: !!it.querySelector("button.mark"),
            quote: text(".quote .name") ?? null,
            reactions: reactions.flatMap(([emoji, count]) => Array(Number(count)).fill(emoji)),
            time: Date.parse(it.querySelector("time")?.dateTime),
        };
    });
}"""


@dataclass(eq=False)
class Message:
    """What its author and its readers have done to a message."""

    author: str
    #: A unique word followed by one of `ODD_TEXTS`, or the name of a file.
    text: str
    file: bytes = b""
    answers: "Message | None" = None
    is_edited: bool = False
    is_removed: bool = False
    reactions: set[tuple[str, str]] = field(default_factory=set)
    #: In the archive, in milliseconds.
    time: int = 0

    @property
    def label(self) -> str:
        return self.text.partition(" ")[0]

    def seen_by(self, reader: str, is_readable: bool = True) -> dict:
        bare = {"is_own": reader == self.author, "is_edited": False, "quote": None, "reactions": [], "time": self.time}
        if self.is_removed:
            return bare | {"text": DELETED}
        if not is_readable:
            return bare | {"text": UNREADABLE, "is_edited": self.is_edited}

        decorated = ODD_TEXTS.get(self.text.partition(" ")[2])
        text = f"{self.label} {decorated}" if decorated else self.text
        quote = self.answers and (DELETED if self.answers.is_removed else self.answers.text)
        reactions = sorted(emoji for _, emoji in self.reactions)
        return bare | {"text": text, "is_edited": self.is_edited, "quote": quote, "reactions": reactions}


@dataclass
class Row:
    """An action in the archive."""

    author: str
    time: int
    stanza: Element

    @property
    def kind(self) -> str:
        for name in "retracted", "retract", "replace", "body", "reactions":
            if self.stanza.find(f"{{*}}{name}") is not None:
                return name

        # Of the encrypted stanzas without a body, only reactions ask to be stored.
        is_reaction = all(self.stanza.find(it) is not None for it in ("{*}store", ".//{*}payload"))
        return "reactions" if is_reaction else ""


def connect(site: Site, user: str) -> Connection:
    """A client at node 1."""
    client = Connection(socket.create_connection(site.at(1, 5221)), DOMAIN, TIMEOUT)
    client.secure(trusting(site.home(1) / "domain-ca.crt"))
    client.begin()
    client.scram(user, PASSWORD)
    client.bind()
    return client


def archive(site: Site, user: str, room: str = "") -> list[Row]:
    """The archive of a user or a room, without receipts and markers."""
    client, after = connect(site, user), ""
    while True:
        answer = client.set(f"<query xmlns='urn:xmpp:mam:2'><set xmlns='http://jabber.org/protocol/rsm'>{after}</set></query>", room)
        if answer.find("{*}fin").get("complete") == "true":
            break
        after = f"<after>{answer.findtext('.//{*}last')}</after>"
    client.end()

    rows = []
    for forwarded in (found for it in client.inbox for found in it.findall("{*}result/{*}forwarded")):
        stanza = forwarded.find("{*}message")
        sender = stanza.get("from")
        author = sender.split("/")[-1] if ROOMS in sender else sender.split("@")[0]
        stamp = datetime.fromisoformat(forwarded.find("{*}delay").get("stamp"))
        rows.append(Row(author, round(stamp.timestamp() * 1e6) // 1000, stanza))
    return [it for it in rows if it.kind]


async def shows(one: Colleague, expected: list[dict], what: str, ignored: tuple[str, ...] = ()) -> None:
    """Waits until the open chat has exactly these messages."""

    def compared(lines: list[dict]) -> list[dict]:
        return [it | {"reactions": sorted(it["reactions"])} | dict.fromkeys(ignored) for it in lines]

    end = time.monotonic() + TIMEOUT
    while (shown := compared(await one.page.evaluate(SHOWN))) != compared(expected):
        assert time.monotonic() < end, "\n".join(map(str, [f"{what} of {one.name} shows", *shown, "instead of", *compared(expected)]))
        await asyncio.sleep(0.2)
