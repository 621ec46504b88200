"""A company whose people plant marked texts and files, while an administrator erases some of them. It knows which must be gone."""

import asyncio
import json
import random
import re
import xml.etree.ElementTree as ET
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

from application_api import BackEnd
from conftest import binaries
from forms import Visitor
from harness import DOMAIN, Cluster, Stream, contents, eventually, wait_until
from raw_client.protocol import SM
from test_abuse import until_answer
from test_erasure import history
from test_migration import data
from test_retention import EXTENSION, ROOMS, delay
from uploads import PASSWORD, Web

MUC, PUBSUB = "http://jabber.org/protocol/muc", "http://jabber.org/protocol/pubsub"
#: The first one hides addresses.
HALL, DESK = f"hall@{ROOMS}", f"desk@{ROOMS}"
#: Stay in both rooms. The first one owns them, and the second one is a phone.
BOSS, PHONE = f"boss@{DOMAIN}", f"phone@{DOMAIN}"
#: Never log in. The first one has an imported archive, and the second one gets offline messages.
OLD, ABSENT = f"old@{DOMAIN}", f"absent@{DOMAIN}"
MARK = re.compile(r"mark\d+x")
SHARING = "urn:xmpp:sfs:0"


def attachment(url: str) -> str:
    return f"<x xmlns='jabber:x:oob'><url>{url}</url></x>"


def amount(text: str, unit: str) -> int:
    found = re.search(rf"(\d+) {unit}", text)
    return int(found[1]) if found else 0


@dataclass(eq=False)
class Person:
    name: str
    stream: Stream | None = None

    @property
    def jid(self) -> str:
        return f"{self.name}@{DOMAIN}"


@dataclass(eq=False)
class File:
    url: str
    uploader: Person
    #: Whether it is gone although a message may name it: with its uploader, or by a fault of the last release.
    is_lost: bool = False


@dataclass(eq=False)
class Planted:
    """A message with its corrections, or an item."""

    marks: list[str]
    #: A room, a user, or the node of an item.
    place: str
    author: Person | None
    #: The name under which its author can retract it.
    sent_as: str | None = None
    id: str | None = None
    stanza_id: str | None = None
    is_old: bool = False
    file: File | None = None
    is_erased: bool = False


@dataclass
class Company:
    cluster: Cluster
    dice: random.Random
    #: For the source of imports, and for backups.
    folder: Path
    people: list[Person] = field(default_factory=lambda: [Person(it) for it in ("ann", "bob", "cyd")])
    planted: list[Planted] = field(default_factory=list)
    files: list[File] = field(default_factory=list)
    #: Who has retracted a message, and where. An archive keeps that as a message of its own.
    retractions: list[tuple[Person, str]] = field(default_factory=list)
    #: Whether the cluster still runs the last release.
    is_former: bool = False
    numbers: int = 0
    #: While the phone sleeps: the number of planted things before that.
    asleep_since: int | None = None
    has_absent_member: bool = False

    async def begin(self) -> None:
        self.node, self.web = self.cluster.nodes[0], Web(self.cluster)
        self.source = self.folder / "source.xml"
        self.source.write_text(self.export_of_former_server())
        assert data(self.node, "import", self.source)[0] == 0

        self.node.printed("pubsub add news --publish-model open")
        self.node.printed("room add scratch")
        scopes = ["send_as", "history", "events"]
        self.back_end = BackEnd.add(self.node, "shop", scopes=scopes, events=["*"])
        await self.log_in_all()

    def export_of_former_server(self) -> str:
        def archived(place: str, author: Person | None, start: str, more: str = "") -> list[tuple[int, str]]:
            results = []
            for days in (10, 1):
                it = self.plant(place, author, is_old=days == 10)
                it.stanza_id = f"id{self.numbers}"
                message = f"<message xmlns='jabber:client' {start}><body>{it.marks[0]}</body>{more}</message>"
                forwarded = f"<forwarded xmlns='urn:xmpp:forward:0'>{delay(days, self.numbers)}{message}</forwarded>"
                results.append((days, f"<result xmlns='urn:xmpp:mam:2' id='{it.stanza_id}'>{forwarded}</result>"))
            return results

        def archive(results: list[tuple[int, str]]) -> str:
            return f"<archive xmlns='urn:xmpp:pie:0#mam'>{''.join(text for _, text in sorted(results, key=lambda it: -it[0]))}</archive>"

        def room(jid: str) -> str:
            config = {"settings": {"persistent": True, "non_anonymous": jid == DESK}, "affiliations": {BOSS: "owner"}}
            results = []
            for it in self.people:
                real = f"<x xmlns='{MUC}#user'><item jid='{it.jid}/desk'/></x>"
                results += archived(jid, it, f"type='groupchat' from='{jid}/{it.name}'", real)
            return f"<room xmlns='{EXTENSION}' name='{jid.partition('@')[0]}'><config>{json.dumps(config)}</config>{archive(results)}</room>"

        waiting = f"<message xmlns='jabber:client' type='chat' from='{BOSS}' to='{ABSENT}'><body>{{}}</body>{delay(10)}</message>"
        users = dict.fromkeys(["boss", "phone", *(it.name for it in self.people)], "")
        users["old"] = archive(archived(OLD, None, f"type='chat' from='far@away.test' to='{OLD}'"))
        users["absent"] = f"<offline-messages>{waiting.format(self.plant(ABSENT, None, is_old=True).marks[0])}</offline-messages>"
        accounts = "".join(f"<user name='{name}' password='{PASSWORD}'>{content}</user>" for name, content in users.items())
        rooms = room(HALL) + room(DESK)
        return f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'>{accounts}</host><host jid='{ROOMS}'>{rooms}</host></server-data>"

    async def log_in_all(self) -> None:
        self.boss = await self.log_in(BOSS)
        self.phone = await Stream.user(self.node, PHONE, PASSWORD)
        self.session, self.asleep_since = await self.phone.enable(), None
        await self.enter(self.phone, "phone")
        for it in self.people:
            it.stream = await self.log_in(it.jid)

    async def log_in(self, jid: str) -> Stream:
        stream = await Stream.user(self.node, jid, PASSWORD)
        self.check(await self.enter(stream, jid.partition("@")[0]), "the history of a room")
        return stream

    async def enter(self, stream: Stream, nick: str) -> list[ET.Element]:
        stream.send("<presence/>" + "".join(f"<presence to='{it}/{nick}'><x xmlns='{MUC}'/></presence>" for it in (HALL, DESK)))
        return await until_answer(stream)

    def mark(self) -> str:
        self.numbers += 1
        return f"mark{self.numbers}x"

    def plant(self, place: str, author: Person | None, **more: object) -> Planted:
        self.planted.append(Planted([self.mark()], place, author, **more))
        return self.planted[-1]

    def choose(self, fits: Callable[[Planted], object]) -> Planted | None:
        found = [it for it in self.planted if not it.is_erased and fits(it)]
        return self.dice.choice(found) if found else None

    def erase(self, fits: Callable[[Planted], object]) -> None:
        for it in filter(fits, self.planted):
            it.is_erased = True

    async def send(self, it: Planted, content: str) -> tuple[str, str | None]:
        """Returns its id, and the one that a room has given it."""
        identity, kind = f"id{self.mark().removeprefix('mark')}", "groupchat" if it.place.endswith(ROOMS) else "chat"
        it.author.stream.send(f"<message type='{kind}' to='{it.place}' id='{identity}'>{content}</message>")
        own = [stanza for stanza in await until_answer(it.author.stream) if stanza.get("id") == identity]
        assert [stanza.get("type") for stanza in own] == [kind] * (kind == "groupchat"), [*map(ET.tostring, own)]
        return identity, own[0].find("{*}stanza-id").get("id") if own else None

    # Ways in

    def plant_message(self) -> Planted:
        author = self.dice.choice(self.people)
        return self.plant(self.dice.choice([HALL, HALL, DESK, PHONE, ABSENT]), author, sent_as=author.name)

    async def upload(self, it: Planted) -> str:
        it.file = File(await self.web.upload(it.author.stream, f"file-{it.marks[0]}".upper().encode()), it.author)
        self.files.append(it.file)
        return it.file.url

    async def say(self) -> None:
        it = self.plant_message()
        it.id, it.stanza_id = await self.send(it, f"<body>{it.marks[0]}</body>")

    async def share(self) -> None:
        it = self.plant_message()
        it.id, it.stanza_id = await self.send(it, f"<body>{it.marks[0]} {await self.upload(it)}</body>")

    async def share_with_caption(self) -> None:
        it = self.plant_message()
        it.id, it.stanza_id = await self.send(it, f"<body>{it.marks[0]}</body>{attachment(await self.upload(it))}")

    async def share_in_two(self) -> None:
        """As Dino does: a message announces the file, and a second one attaches its link. The last release removes only the first."""
        if self.is_former:
            return
        it = self.plant_message()
        announcement = f"<file-sharing xmlns='{SHARING}'><file xmlns='urn:xmpp:file:metadata:0'/></file-sharing>"
        it.id, it.stanza_id = await self.send(it, f"<body>{it.marks[0]}</body>{announcement}")
        it.marks.append(self.mark())
        attach = f"<attach-to xmlns='urn:xmpp:message-attaching:1' id='{it.stanza_id or it.id}'/><sources xmlns='{SHARING}'/>"
        await self.send(it, f"<body>{it.marks[-1]}</body>{attachment(await self.upload(it))}{attach}")

    async def forward(self) -> None:
        if original := self.choose(lambda it: it.file and not it.file.is_lost):
            it = self.plant_message()
            it.file = original.file
            it.id, it.stanza_id = await self.send(it, f"<body>{it.marks[0]} {it.file.url}</body>")

    async def correct(self) -> None:
        if it := self.choose(self.is_retractable):
            it.marks.append(self.mark())
            await self.send(it, f"<body>{it.marks[-1]}</body><replace xmlns='urn:xmpp:message-correct:0' id='{it.id}'/>")

    async def post(self) -> None:
        it = self.plant(self.dice.choice([HALL, DESK]), self.dice.choice(self.people))
        self.back_end.ask("send_message", to=it.place, text=it.marks[0], **{"from": it.author.jid})

    async def publish(self) -> None:
        it = self.plant("news", self.dice.choice(self.people))
        it.id = f"id{self.numbers}"
        await self.on_node(it, f"<publish node='news'><item id='{it.id}'><note xmlns='urn:note'>{it.marks[0]}</note></item></publish>")

    async def on_node(self, it: Planted, request: str) -> None:
        await self.ask(it.author.stream, f"pubsub.{DOMAIN}", f"<pubsub xmlns='{PUBSUB}'>{request}</pubsub>")

    async def ask(self, stream: Stream, to: str, payload: str) -> ET.Element:
        stream.send(f"<iq type='set' id='request' to='{to}'>{payload}</iq>")
        while (answer := await stream.next()).get("id") != "request":
            pass
        assert answer.get("type") == "result", ET.tostring(answer)
        return answer

    # Ways out

    def is_retractable(self, it: Planted) -> bool:
        return it.author in self.people and it.author.name == it.sent_as

    async def retract(self) -> None:
        if it := self.choose(self.is_retractable):
            await self.send(it, f"<retract xmlns='urn:xmpp:message-retract:1' id='{it.stanza_id or it.id}'/><body>retracted</body>")
            it.is_erased = True
            self.retractions.append((it.author, it.place))

    async def retract_item(self) -> None:
        if it := self.choose(lambda it: it.place == "news"):
            await self.on_node(it, f"<retract node='news'><item id='{it.id}'/></retract>")
            it.is_erased = True

    async def moderate(self) -> None:
        if it := self.choose(lambda it: it.stanza_id and it.place in (HALL, DESK)):
            retract = "<retract xmlns='urn:xmpp:message-retract:1'/>"
            await self.ask(self.boss, it.place, f"<moderate xmlns='urn:xmpp:message-moderate:1' id='{it.stanza_id}'>{retract}</moderate>")
            it.is_erased = True

    async def delete(self) -> None:
        if it := self.choose(lambda it: it.stanza_id):
            it.is_erased = True
            await self.administer(f"abuse delete-message {it.place} {it.stanza_id}", f"/abuse/message?owner={it.place}&id={it.stanza_id}")

    async def clear(self) -> None:
        room = self.dice.choice([HALL, DESK])
        self.erase(lambda it: it.place == room)
        self.retractions = [it for it in self.retractions if it[1] != room]
        await self.administer(f"room clear {room}", f"/room/clear?name={room}", room=room)

    async def limit_room(self) -> None:
        room = self.dice.choice([HALL, DESK])
        self.erase(lambda it: it.place == room and it.is_old)
        await self.administer(f"room set {room} --archive-days 5", f"/room/retention?name={room}", {"days": "5"}, room)

    async def destroy_own_room(self) -> None:
        """Somebody shares a file in a new room, may forward it, and destroys the room in the app."""
        owner, room = self.dice.choice(self.people), f"own{self.numbers}@{ROOMS}"
        owner.stream.send(f"<presence to='{room}/owner'><x xmlns='{MUC}'/></presence>")
        await self.ask(owner.stream, room, f"<query xmlns='{MUC}#owner'><x xmlns='jabber:x:data' type='submit'/></query>")
        it = self.plant(room, owner)
        await self.send(it, f"<body>{it.marks[0]} {await self.upload(it)}</body>")
        await self.forward()

        await self.ask(owner.stream, room, f"<query xmlns='{MUC}#owner'><destroy/></query>")
        it.is_erased = True

    async def administer(self, command: str, page: str, typed: dict | None = None, room: str | None = None) -> str:
        """Erases by the command or on the page. The amounts that either announces must be those of the effect, and are returned."""

        async def stored() -> tuple[int, int]:
            return self.node.ask("show_storage", {})["files"]["store_bytes"], await self.count_archived(room) if room else 0

        before = await stored()
        if self.is_former or self.dice.random() < 0.5:
            done = await asyncio.to_thread(self.node.run, self.node.binaries / "xmpp", "--socket", self.node.socket, *command.split())
            assert done.returncode == 0, done
            amounts = "".join(re.findall(r"Erased: (.*)", done.stderr))
        else:
            amounts = await asyncio.to_thread(self.erase_on_page, page, typed or {})
        await self.settle()

        files, messages = (old - new for old, new in zip(before, await stored(), strict=True))
        if not self.is_former:
            assert amount(amounts, "B of files") == files, amounts
            assert not room or amount(amounts, "archived message") == messages, amounts
        return amounts

    async def count_archived(self, room: str) -> int:
        query = "<query xmlns='urn:xmpp:mam:2'><set xmlns='http://jabber.org/protocol/rsm'><max>0</max></set></query>"
        return int((await self.ask(self.boss, room, query)).findtext(".//{*}count") or 0)

    def erase_on_page(self, url: str, typed: dict) -> str:
        visitor = Visitor.of(self.node)
        shown = visitor.open(url)
        # A form whose amounts depend on its fields shows them before it erases.
        while (result := visitor.send(shown, typed | {it: True for it in shown.visible if it == "accepted"})).status == 409:
            assert result.text != shown.text, result.text
            shown = result

        assert result.status == 200, result.text
        announced, reported = re.findall(r"permanently erases (.*?)\.", shown.text), re.findall(r"Erased: (.*?)\.", result.text)
        assert announced == reported, (shown.text, result.text)
        return "".join(reported)

    async def limit_all(self) -> None:
        self.node.printed("chat set --archive-days 5")
        self.erase(lambda it: it.is_old)

    async def remove_old(self) -> None:
        if self.choose(lambda it: it.place == OLD):
            self.node.printed("user remove old")
            self.erase(lambda it: it.place == OLD)

    async def remove(self) -> None:
        """Erases a person before the account ends, after that, or once a namesake has written."""
        leaver, when = self.dice.choice(self.people), self.dice.choice(["before", "after", "namesake"])
        erase = f"user remove {leaver.name} --erase-messages"
        # A command that finds nothing fails.
        await self.say_in_hall(leaver)

        def own(it: Planted) -> bool:
            return it.author is leaver and it.place in (HALL, DESK, "news")

        for it in self.files:
            it.is_lost |= it.uploader is leaver
        if when == "before":
            written = sum(len(it.marks) for it in self.planted if own(it) and not it.is_erased and it.place != "news")
            written += sum(author is leaver and place in (HALL, DESK) for author, place in self.retractions)
            self.erase(own)
            amounts = await self.administer(erase, f"/user/remove?name={leaver.name}", {"erase_messages": True})
            assert self.is_former or amount(amounts, "room message") == written, amounts
        else:
            self.node.printed(f"user remove {leaver.name}")
        if when == "after":
            self.node.printed(erase)
        namesake = Person(leaver.name)
        self.node.user(namesake.name, PASSWORD)
        self.people[self.people.index(leaver)] = namesake
        namesake.stream = await self.log_in(namesake.jid)
        if when == "namesake":
            await self.say_in_hall(namesake)
            self.node.printed(f"{erase} --former 1")
        self.erase(own)

    async def say_in_hall(self, author: Person) -> None:
        it = self.plant(HALL, author, sent_as=author.name)
        it.id, it.stanza_id = await self.send(it, f"<body>{it.marks[0]}</body>")

    # What happens meanwhile

    async def rename(self) -> None:
        it, new = self.dice.choice(self.people), f"name{self.mark().removeprefix('mark')}"
        self.node.printed(f"user rename {it.name} {new} --yes")
        it.name = new
        it.stream = await self.log_in(it.jid)

    async def upgrade(self) -> None:
        """Ends the grace period of the files that the last release has left behind."""
        await self.cluster.whole()
        self.has_absent_member = False
        for it in self.files:
            it.is_lost |= not self.is_served(it)
        for member in self.cluster.nodes:
            member.binaries = binaries()
            member.restart()
            self.cluster.settled()
        self.node.printed("cluster level raise --yes")
        self.is_former = False

        # With PostgreSQL, the journal keeps its records for long. If it still has a message and its end, the file goes at once.
        keeps_journal = self.node.status()["store"]["backend"] == "postgresql"
        unnamed = [it for it in self.files if not it.is_lost and not self.is_named(it)]

        def waiting() -> set[str]:
            return {it.url for it in unnamed if not keeps_journal or self.is_served(it)}

        wait_until(lambda: {it["url"] for it in self.node.xmpp("erasure", "files")} == waiting(), "the files without messages are listed")
        if left := waiting():
            wait_until(lambda: "left-files" in self.node.printed("erasure list"), "their grace period begins")
            assert all(self.is_served(it) for it in self.files if it.url in left)
            self.node.printed("erasure now left-files")
        await self.log_in_all()

    async def sleep_or_wake(self) -> None:
        if self.asleep_since is None:
            await until_answer(self.phone)
            self.phone.abort()
            self.asleep_since = len(self.planted)
            return

        handled, self.phone = self.phone.handled, await Stream.proved(self.node, PHONE, PASSWORD)
        assert (await self.phone.resume(self.session, handled)).tag == f"{{{SM}}}resumed"
        self.phone.jid = PHONE
        got = self.check(await until_answer(self.phone), "the queue of a phone")
        missed = [it for it in self.planted[self.asleep_since :] if it.place in (HALL, DESK, PHONE) and not it.is_erased]
        assert {it.marks[0] for it in missed} <= got
        self.asleep_since = None

    async def import_again(self) -> None:
        code, report = await asyncio.to_thread(data, self.node, "import", "--yes", self.source)
        assert code in (0, 1) and "found" in report, report

    async def lose_member_or_restore(self) -> None:
        if len(self.cluster.nodes) > 1:
            await self.cluster.whole() if self.has_absent_member else self.cluster.nodes[2].kill()
            self.has_absent_member = not self.has_absent_member
            return

        key, backup = (self.folder / f"{it}{self.mark()}" for it in ("key", "backup"))
        self.node.printed("backup --recipient", self.node.printed("backup key", key).strip(), backup)
        self.node.kill()
        self.node.forget()
        self.node.start()
        self.node.printed("restore", backup, "--identity", key)
        self.cluster.settled()
        await self.log_in_all()

    # The search

    def marks(self, is_erased: bool) -> set[str]:
        return {mark for it in self.planted if it.is_erased == is_erased for mark in it.marks}

    def check(self, found: object, where: str) -> set[str]:
        """Returns the marks in it, of which none may be erased."""
        text = found if isinstance(found, str) else "".join(ET.tostring(it, "unicode") for it in found)
        marks = set(MARK.findall(text))
        assert not marks & self.marks(is_erased=True), f"{where} has {sorted(marks & self.marks(is_erased=True))}"
        return marks

    def is_named(self, file: File) -> bool:
        return any(it.file is file and not it.is_erased for it in self.planted)

    def is_served(self, file: File) -> bool:
        return {200: True, 404: False}[self.web.ask_now("GET", file.url, self.node.websocket).status]

    async def settle(self) -> None:
        """The store is changed in the background, and a file only after its message."""

        def is_clean() -> bool:
            self.check(self.node.printed("data export -"), "an export")
            for it in [] if self.is_former else self.files:
                assert self.is_served(it) == (self.is_named(it) and not it.is_lost), f"{it} of {[its for its in self.planted if its.file is it]}"
            return True

        await eventually(is_clean, "all that was erased is gone", 30)

    async def search_everywhere(self) -> None:
        if self.asleep_since is not None:
            await self.sleep_or_wake()
        await self.cluster.whole()
        await self.settle()

        for member in self.cluster.nodes:
            assert self.check(member.printed("data export -"), f"the export of {member.name}") == self.marks(is_erased=False)
        for room in (HALL, DESK):
            self.check(str(await history(self.boss, room)), "a query of an archive")
            self.check(str(self.back_end.ask("find_messages", owner=room, text="mark", limit=100)), "a search")
        self.check(self.node.printed("-o json app events shop"), "an event")
        self.check(await until_answer(await self.log_in(ABSENT)), "an offline message")

        # What a user has erased leaves the disks within a day, or with the next erasure of an administrator.
        self.node.printed("room clear scratch")

        def are_disks_clean() -> bool:
            for path, content in contents(*(it.directory for it in self.cluster.nodes)).items():
                self.check(content.decode("latin-1"), str(path))
            return True

        await eventually(are_disks_clean, "the disks lack it", 90)
        await eventually(self.cluster.ledger, "all members have the same state")
