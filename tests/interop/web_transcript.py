"""A conversation as the archive has it, and as a page shows it."""

import asyncio
import socket
import time
from dataclasses import dataclass, field
from datetime import datetime
from xml.etree.ElementTree import Element

from harness import CEILING
from raw_client.blocking import Connection
from raw_client.protocol import trusting
from test_invitations import Site
from web_chat import DOMAIN, PASSWORD, ROOMS, Colleague

REMOVED, UNREADABLE = "(removed)", "This message is encrypted, and cannot be read in this browser."
#: How long a page may take to recover on an overloaded machine, in seconds.
PATIENCE = 9 * CEILING

SHOWN = """() => {
    // A reader would scroll to each gap, which loads it.
    document.querySelector(".mam-placeholder")?.click();
    return [...document.querySelectorAll("converse-chat-message :is(.chat-msg, .chat-error)")].map((it) => {
        const text = (part) => it.querySelector(part)?.textContent.trim();
        const reactions = [...it.querySelectorAll(".chat-msg__reaction")].map((button) => button.textContent.trim().split(/\\s+/));
        return {
            text: it.matches(".chat-msg--retracted") ? "(removed)" : (text(".chat-msg__text") ?? it.textContent),
            is_own: !!it.querySelector(".chat-msg__content--me"),
            is_edited: !!it.querySelector(".chat-msg__edit-modal"),
            quote: text(".chat-msg__reply-text") ?? null,
            reactions: reactions.flatMap(([emoji, count]) => Array(Number(count)).fill(emoji)),
            time: Date.parse(it.querySelector("time")?.getAttribute("timestamp") ?? it.dataset.isodate),
        };
    });
}"""


@dataclass(eq=False)
class Message:
    """What its author and its readers have done to a message."""

    author: str
    text: str
    answers: "Message | None" = None
    is_edited: bool = False
    reactions: set[tuple[str, str]] = field(default_factory=set)
    #: In the archive, in milliseconds.
    time: int = 0

    def seen_by(self, reader: str, is_readable: bool = True) -> dict:
        bare = {"is_own": reader == self.author, "is_edited": False, "quote": None, "reactions": [], "time": self.time}
        if self.text == REMOVED:
            return bare | {"text": REMOVED}
        if not is_readable:
            return bare | {"text": UNREADABLE, "is_edited": self.is_edited}

        quote = self.answers and self.answers.text.replace(REMOVED, "(empty message)")
        reactions = sorted(emoji for _, emoji in self.reactions)
        return bare | {"text": self.text, "is_edited": self.is_edited, "quote": quote, "reactions": reactions}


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
    client = Connection(socket.create_connection(site.at(1, 5221)), DOMAIN, PATIENCE)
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


async def shows(one: Colleague, expected: list[dict], what: str, ignored: tuple[str, ...] = (), script: str = SHOWN) -> None:
    """Waits until the open chat has exactly these messages, as `script` reads them."""

    def compared(lines: list[dict]) -> list[dict]:
        return [it | {"reactions": sorted(it["reactions"])} | dict.fromkeys(ignored) for it in lines]

    end = time.monotonic() + PATIENCE
    while (shown := compared(await one.page.evaluate(script))) != compared(expected):
        assert time.monotonic() < end, "\n".join(map(str, [f"{what} of {one.name} shows", *shown, "instead of", *compared(expected)]))
        await asyncio.sleep(0.2)
