"""The data of a company, as records for the request `import`. Every amount that is multiplied by `scale` grows."""

import random
from collections import defaultdict
from collections.abc import Iterable, Iterator
from datetime import UTC, datetime, timedelta
from itertools import accumulate, batched
from xml.sax.saxutils import escape

from admin_api import scram_keys
from harness import DOMAIN

ROOMS, PUBSUB, BRIDGE = f"conference.{DOMAIN}", f"pubsub.{DOMAIN}", f"relay.{DOMAIN}"
#: A domain whose group `Everyone` has the room `GENERAL`. In the first domain, that group would give 1000 users 1000 contacts each.
BRANCH = "branch.test"
GENERAL = f"general@{ROOMS}"
#: A user whose contacts, blocked addresses, rooms, conversations, read markers and files grow.
HEAD = f"head@{DOMAIN}"
#: A user whose own data do not grow.
CLERK = f"clerk@{DOMAIN}"
#: A user who is never online, and has no data.
ABSENT = f"absent@{DOMAIN}"
#: A private room whose members and messages grow.
HALL = f"hall@{ROOMS}"
#: The same, but read-only with reactions.
NOTICES = f"notices@{ROOMS}"
#: An open room whose occupants grow. They are at the bridge.
PLAZA = f"plaza@{ROOMS}"
#: An open room that does not grow.
LOBBY = f"lobby@{ROOMS}"
#: A private room whose members have registered for push.
ALERTS = f"alerts@{ROOMS}"
#: The rooms of the group `Staff`, whose members grow.
STAFF_ROOMS = [f"staff{number}" for number in range(8)]

MARKERS = "urn:xmpp:mds:displayed:0"
PRIVATE = {"members_only": True, "public": False, "non_anonymous": True}
SYLLABLES = [first + second for first in "bdfghklmnprstvz" for second in ("a", "e", "i", "o", "u", "an", "el", "or")]
DECORATIONS = ["", "", "", "", " 👍", " größer", " <b> & more", " Привет", " 会議", " https://example.test/a?b=c"]
#: Messages in one record.
RECORD_LENGTH = 200


class Data:
    def __init__(self, seed: int, scale: int) -> None:
        self.dice, self.scale = random.Random(seed), scale
        self.taken: set[str] = set()
        self.keys = {"scram_sha_1": scram_keys("sha1"), "scram_sha_256": scram_keys("sha256")}
        self.vocabulary = [self.word() for _ in range(3000)]
        self.frequencies = zipf(len(self.vocabulary))

        self.branch = [self.address(BRANCH) for _ in range(1000 * scale)]
        self.users = [self.address() for _ in range(1000 * scale)]
        unused = iter(self.users)
        self.contacts, self.staff, self.phones = ([next(unused) for _ in range(count * scale)] for count in (80, 90, 10))
        #: Users without a special part.
        self.others = list(unused)
        self.online = self.dice.sample(self.contacts, 15 * scale)
        self.partners = self.dice.sample(self.contacts, 50 * scale)
        self.members = self.dice.sample(self.others, 90 * scale)
        self.rooms = [self.address(ROOMS) for _ in range(150 * scale)]
        self.rooms_of_head = self.rooms[: 8 * scale]
        self.rooms_of_clerk = self.rooms[-5:]

    def word(self) -> str:
        return "".join(self.dice.choices(SYLLABLES, k=self.dice.randint(2, 4)))

    def name(self) -> str:
        """A name that has not been returned before."""
        while (name := self.word() + self.dice.choice(["", "-", "_"]) + self.word()) in self.taken:
            pass
        self.taken.add(name)
        return name

    def label(self) -> str:
        return self.name().replace("_", "-")

    def address(self, domain: str = DOMAIN) -> str:
        return f"{self.name()}@{domain}"

    def title(self) -> str:
        return f"{self.word()} {self.word()}{self.dice.choice(['', '', 'é', 'ø', 'ü'])}".title()

    def text(self) -> str:
        words = self.dice.choices(self.vocabulary, cum_weights=self.frequencies, k=1 + int(self.dice.expovariate(1 / 10)))
        return " ".join(words) + self.dice.choice(DECORATIONS)

    def body(self) -> str:
        return f"<body>{escape(self.text())}</body>"

    def payload(self) -> str:
        return f"<note xmlns='urn:example:note'>{escape(self.text())}</note>"

    def records(self) -> Iterator[dict]:
        yield from self.accounts()
        yield from self.rosters()
        yield record(HEAD, blocked=[self.address("spam.test") for _ in range(80 * self.scale)])

        for room in self.rooms:
            members = self.dice.sample(self.others, 2 + int(self.dice.expovariate(1 / 8)))
            members += [HEAD] * (room in self.rooms_of_head) + [CLERK] * (room in self.rooms_of_clerk)
            yield from self.room(room, members, self.dice.randint(1, 30), PRIVATE if self.dice.random() < 0.7 else {})
        yield from self.room(HALL, [HEAD, *self.members], 2000 * self.scale, PRIVATE)
        yield from self.room(NOTICES, [HEAD, *self.members], 100 * self.scale, PRIVATE | {"read_only": True, "read_only_reactions": True})
        yield from self.room(ALERTS, [HEAD, *self.phones], 10, PRIVATE)
        for room in PLAZA, LOBBY:
            yield from self.room(room, self.others[:5], 10, {"members_only": False})

        for user in CLERK, *self.users:
            yield from self.chats(user, self.dice.sample(self.others, 3), 8 if user == CLERK else self.dice.randint(0, 4))
        yield from self.chats(HEAD, self.partners, 2000 * self.scale)

        marker = f"<displayed xmlns='{MARKERS}'><stanza-id xmlns='urn:xmpp:sid:0' by='{HEAD}' id='earlier'/></displayed>"
        markers = [{"id": it, "payload": marker} for it in self.partners[::2]]
        yield record(
            HEAD, node={"name": MARKERS, "config": {"pubsub#access_model": ["whitelist"], "pubsub#max_items": ["max"]}, "items": markers}
        )

        yield self.pubsub_node("items", items=190 * self.scale)
        yield self.pubsub_node("subscribers", items=1, subscribers=100 * self.scale)
        for _ in range(20 * self.scale):
            yield self.pubsub_node(self.name(), items=self.dice.randint(0, 5))

    def account(self, user: str, groups: Iterable[str] = ()) -> dict:
        return record(user, user=self.keys | {"display_name": self.title(), "groups": list(groups)})

    def accounts(self) -> Iterator[dict]:
        teams = [self.name().title() for _ in range(60 * self.scale)]
        yield from (self.account(it) for it in (HEAD, CLERK, ABSENT, *self.contacts, *self.phones, *self.branch))
        yield from (self.account(it, ["Staff"]) for it in self.staff)
        yield from (self.account(it, [self.dice.choice(teams)]) for it in self.others)

    def rosters(self) -> Iterator[dict]:
        pairs = [(HEAD, it) for it in self.contacts] + [(CLERK, it) for it in self.others[:10]]
        pairs += [self.dice.sample(self.others, 2) for _ in range(3 * len(self.others))]
        rosters = defaultdict(dict)
        for pair in pairs:
            for user, contact in pair, reversed(pair):
                rosters[user][contact] = {"jid": contact, "to": True, "from": True}
        return (record(user, contacts=list(items.values())) for user, items in rosters.items())

    def room(self, room: str, members: list[str], messages: int, settings: dict) -> Iterator[dict]:
        """The first member is the owner."""
        affiliations = dict.fromkeys(members, "member") | {members[0]: "owner"}
        settings = settings | {"persistent": True, "title": self.title()}
        yield record(room, room={"settings": settings, "affiliations": affiliations, "group_details": {"bookmark": True}})

        def message(author: str) -> str:
            real = f"<x xmlns='http://jabber.org/protocol/muc#user'><item jid='{author}/desk'/></x>"
            return f"type='groupchat' from='{room}/{author.partition('@')[0]}'>{self.body()}{real}"

        yield from self.archive(room, [message(it) for it in self.dice.choices(members, k=messages)])

    def chats(self, user: str, partners: list[str], messages: int) -> Iterator[dict]:
        def message(partner: str) -> str:
            sender, recipient = (user, partner) if self.dice.random() < 0.4 else (partner, user)
            return f"type='chat' from='{sender}/desk' to='{recipient}'>{self.body()}"

        # Half of the messages are spread evenly, and the others go mostly to a few partners.
        chosen = self.dice.choices(partners, k=messages // 2)
        chosen += self.dice.choices(partners, cum_weights=zipf(len(partners)), k=messages - len(chosen))
        self.dice.shuffle(chosen)
        return self.archive(user, [message(it) for it in chosen])

    def archive(self, owner: str, stanzas: list[str], kind: str = "archive") -> Iterator[dict]:
        """Spreads messages over the past year. Each of `stanzas` lacks the beginning of its start tag, and its end tag."""
        now = datetime.now(UTC)
        ages = sorted((self.dice.uniform(1, 365) for _ in stanzas), reverse=True)
        messages = []
        for age, stanza in zip(ages, stanzas, strict=True):
            name, time = f"{self.dice.getrandbits(64):x}", (now - timedelta(days=age)).strftime("%Y-%m-%dT%H:%M:%SZ")
            messages.append({"id": name, "time": time, "stanza": f"<message xmlns='jabber:client' id='{name}' {stanza}</message>"})
        return (record(owner, **{kind: it}) for it in batched(messages, RECORD_LENGTH, strict=False))

    def pubsub_node(self, name: str, items: int, subscribers: int = 0) -> dict:
        node = {
            "name": name,
            "roles": {"owners": [HEAD], "publishers": [f"sender@{BRIDGE}"]},
            "config": {"pubsub#access_model": ["open"], "pubsub#max_items": [str(max(items, 1))]},
            "items": [{"id": self.name(), "payload": self.payload()} for _ in range(items)],
            "subscribers": [self.address(BRIDGE) for _ in range(subscribers)],
        }
        return record(PUBSUB, node=node)


def record(owner: str, **data: object) -> dict:
    return {"owner": owner, "data": data}


def zipf(count: int) -> list[float]:
    """Cumulative weights by which the second choice is half as frequent as the first, the third a third, and so on."""
    return list(accumulate(1 / rank for rank in range(1, count + 1)))
