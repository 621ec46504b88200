"""Two people talk in the web client while links break, sessions end, pages reload, nodes are killed and their room is cleared.

A seed chooses the actions, texts and faults. The archive must then have each action once, and the live page, a reloaded page and a new
browser must show what the archive has. Every fifth seed uses OMEMO.
"""

import asyncio
import os
import random
import signal
from collections.abc import Iterator
from dataclasses import dataclass, field

import pytest
from playwright.async_api import expect

import foreign
import ports
from harness import contents, eventually
from seeds import seeded
from test_invitations import Site
from web_chat import DOMAIN, PASSWORD, TIMEOUT, ROOMS, Colleague, colleagues
from web_network import Network
from web_transcript import ODD_TEXTS, Message, archive, shows

NODES = (1, 2, 3)
ROUNDS = 4
FAULTS = ("break", "end of session", "reload", "reload after end of session", "new tab", "kill")
#: Drawing a larger one costs processor time.
WINDOW = {"width": 720, "height": 400}

#: Short pages of the archive separate a message from its corrections and reactions.
SHORT_PAGES = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) { send.call(this, text.replace("<max>50<", "<max>5<")); };
}"""
WRONG_CLOCK = """window.Date = class extends Date {
    constructor(...values) { super(...(values.length ? values : [Date.now()])); }
    static now() { return super.now() + %d; }
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with ports.offset() as offset, pytest.MonkeyPatch.context() as patch:
        site = Site(tmp_path_factory.mktemp("talk"), offset)
        patch.setenv("XMPP_WEB_CLIENT_DIR", str(site.directory / "client"))
        try:
            made = site.do(1, "init", DOMAIN)
            for node in NODES[1:]:
                site.do(node, "join", made["invitation"])
            site.do(1, "chat", "set", "--with", "web-client")
            yield site
        finally:
            site.stop()


@dataclass
class Action:
    author: str
    #: As in `Row.kind`.
    kind: str
    message: Message
    #: What was typed, or the name of a file.
    text: str = ""


@dataclass
class Chat:
    #: Empty for the direct chat.
    room: str
    #: Its title for each person.
    titles: dict[str, str]
    actions: list[Action] = field(default_factory=list)
    #: Those that both people have seen, in the order of the archive.
    messages: list[Message] = field(default_factory=list)


class Story:
    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.seed, self.random, self.is_encrypted = site, seed, random.Random(seed), seed % 5 == 2
        self.names = ann, bob = f"ann{seed}", f"bob{seed}"
        self.chats = [Chat(f"team{seed}@{ROOMS}", {ann: "Project", bob: "Project"}), Chat("", {ann: bob, bob: ann})]
        self.networks: dict[Colleague, Network] = {}
        #: Each text and each file contains it.
        self.secret = f"secret-of-{seed}-"
        self.count = 0
        #: The texts that a room has lost when it was cleared.
        self.erased: list[str] = []

        client = site.directory / "client"
        client.unlink(missing_ok=True)
        client.symlink_to(foreign.web_client("omemo" if self.is_encrypted else "yes"))
        site.do(1, "room", "add", f"team{seed}", "--private", "--title", "Project")
        for name in self.names:
            site.do(1, "user", "add", name, given=PASSWORD)
        site.do(1, "group", "add", f"Group{seed}", "--room", f"team{seed}", "--member", ann, "--member", bob)

    async def open(self, chat: Chat) -> None:
        await asyncio.gather(*(one.open_chat(chat.titles[one.name]) for one in self.networks))

    async def act(self, one: Colleague, chat: Chat, touched: list[Message]) -> None:
        """One action. `touched` are the messages whose text has changed in this round, so that a page may not show it yet."""
        written = [it.message for it in chat.actions if it.kind == "body"]
        known = [it for it in written if it in chat.messages and not it.is_removed and it not in touched]
        own = [it for it in known if it.author == one.name]
        targets = {"reply": known, "react": known, "retract": own, "correct": [it for it in own if not it.file]}
        kinds = ["write", "attach", "reply", "react", "react", "correct", "correct", "retract"]
        kind = self.random.choice([it for it in kinds if targets.get(it, True)])
        target = self.random.choice(targets.get(kind, [None]))

        self.count += 1
        text = f"{self.secret}{self.count:03} {self.random.choice(list(ODD_TEXTS))}"
        print(f"  {one.name}: {kind}, {text!r}, {target and target.label}")

        if kind in ("write", "reply"):
            if kind == "reply":
                await one.use(target.label, "Reply")
            await one.write(text)
            action = Action(one.name, "body", Message(one.name, text, answers=target), text)
        elif kind == "attach":
            name, content = f"file-{self.count:03}.bin", self.secret.encode() + self.random.randbytes(2000)
            await one.attach(name, content)
            action = Action(one.name, "body", Message(one.name, name, file=content), name)
        elif kind == "react":
            emoji = self.random.choice(["👍", "😂"])
            await one.react(target.label, emoji)
            target.reactions ^= {(one.name, emoji)}
            action = Action(one.name, "reactions", target)
            await self.has_reacted(one, target, emoji)
        elif kind == "correct":
            await one.use(target.label, "Edit")
            await expect(one.field).to_have_value(target.text)
            await one.write(text)
            target.text, target.is_edited = text, True
            action = Action(one.name, "replace", target, text)
        else:
            await one.retract(target.label)
            await expect(one.dialog).to_be_hidden()
            target.is_removed = True
            action = Action(one.name, "retract", target)

        chat.actions.append(action)
        if kind in ("correct", "retract"):
            touched.append(target)
        if action.text:
            await one.sees(action.message.label)

    async def has_reacted(self, one: Colleague, message: Message, emoji: str) -> None:
        """A reload must not come before the outbox has the reaction."""
        own = one.message(message.label).get_by_role("button", name=emoji, pressed=True)
        await expect(own).to_have_count(int((one.name, emoji) in message.reactions))

    async def begin(self, chat: Chat) -> None:
        """Gives both people messages on which they can act."""
        for one in [*self.networks] * 2:
            await self.act(one, chat, [])
        await self.settle(chat)

    async def round(self, chat: Chat, lost: tuple[str, ...], fault: str) -> None:
        """Both people act while one of them may have no link. The fault follows at once."""
        victim, other = self.random.sample(list(self.networks), 2)
        print(f"{chat.room or 'direct'}: {victim.name} loses {lost}, then: {fault}")

        self.networks[victim].lose(*lost)
        touched: list[Message] = []
        for one in self.random.sample([victim] * 3 + [other] * 2, 5):
            await self.act(one, chat, touched)
        await self.suffer(victim, chat, fault)

    async def erase(self, chat: Chat) -> None:
        """The administrator clears the room while one page has no link."""
        victim = self.random.choice(list(self.networks))
        # A page drops a decrypted text only if its session hears of the erasure.
        fault = "break" if self.is_encrypted else self.random.choice(["break", "end of session", "reload after end of session"])
        print(f"{chat.room}: cleared while {victim.name} has no link, then: {fault}")

        self.networks[victim].lose("up", "down")
        await self.do(1, "room", "clear", chat.room, "--yes")
        await eventually(lambda: not archive(self.site, victim.name, chat.room), "the archive is empty", within=TIMEOUT)
        self.erased += [it.text for it in chat.actions if it.text]
        chat.actions.clear()

        await self.suffer(victim, chat, fault)
        await self.begin(chat)

    async def suffer(self, one: Colleague, chat: Chat, fault: str) -> None:
        """Returns when both pages have recovered."""
        network = self.networks[one]
        if fault == "new tab":
            old, one.page = one.page, await one.context.new_page()
            await old.close()
        elif "reload" in fault:
            await one.page.goto("about:blank")

        if "end of session" in fault:
            for device in (await self.do(1, "user", "show", one.name))["devices"]:
                await self.do(1, "user", "end-session", one.name, device["resource"])
        elif fault == "kill":
            node = self.random.choice(NODES)
            os.kill(int((self.site.home(node) / "state/lock").read_text()), signal.SIGKILL)

        network.reset()
        if fault == "kill":
            await self.do(node, "enable")
        elif one.page.url == "about:blank":
            await one.to("/chat/")
            await one.open_chat(chat.titles[one.name])
        await self.settle(chat)

    async def do(self, node: int, *words: str) -> dict:
        """The networks must go on relaying meanwhile."""
        return await asyncio.to_thread(self.site.do, node, *words)

    def read_archive(self, chat: Chat) -> bool:
        """Asserts that the archive has each action once and in its author's order. Takes the times and the order of messages from it."""
        rows = archive(self.site, self.names[0], chat.room)
        places = {}
        for name in self.names:
            actions, own = [it for it in chat.actions if it.author == name], [it for it in rows if it.author == name]
            kinds = ["retracted" if it.text and it.message.is_removed else it.kind for it in actions]
            assert [it.kind for it in own] == kinds, f"the archive has {[it.kind for it in own]} of {name}, who did {kinds}"

            for action, row in zip(actions, own, strict=True):
                if row.kind in ("body", "replace") and not self.is_encrypted:
                    body = row.stanza.findtext("{*}body")
                    assert (body.split("/")[-1] if action.message.file else body) == action.text
                if action.kind == "body":
                    action.message.time = row.time
                    places[action.message] = rows.index(row)

        chat.messages = sorted(places, key=places.get)
        return True

    async def settle(self, chat: Chat) -> None:
        for one in self.networks:
            await one.is_settled(TIMEOUT)
        await eventually(lambda: self.read_archive(chat), "each action arrives once", within=TIMEOUT)

        # A live stanza has no timestamp, so the page can only estimate it.
        for one in self.networks:
            await shows(one, [it.seen_by(one.name) for it in chat.messages], "the live page", ignored=("time",))

    async def compare(self, one: Colleague, what: str, is_readable: bool = True) -> None:
        for chat in self.chats:
            await one.open_chat(chat.titles[one.name])
            await shows(one, [it.seen_by(one.name, is_readable) for it in chat.messages], what)

            files = [it for it in chat.messages if it.file and not it.is_removed and is_readable]
            for message in files[-1:]:
                async with one.page.expect_download() as download:
                    await one.message(message.label).locator(".file").click()
                assert (await (await download.value).path()).read_bytes() == message.file

    async def check_browser(self, one: Colleague) -> None:
        """It keeps only the texts that it has decrypted, and none that was removed."""
        removed = [it.text for chat in self.chats for it in chat.actions if it.text and it.message.is_removed]
        forbidden = [it.split()[0] for it in self.erased + removed] if self.is_encrypted else [self.secret]
        stored = await one.stored()
        assert not [it for it in forbidden if it in stored], f"the browser of {one.name} has kept them"

    def check_nodes(self) -> None:
        """Nothing was sent again meanwhile. The seeds without OMEMO show that the search would find a plain text."""
        for chat in self.chats:
            self.read_archive(chat)

        found = [path for path, content in contents(*map(self.site.home, NODES)).items() if self.secret.encode() in content]
        leaks = [it for one in self.networks for it in one.sent if self.secret in it or "<reactions" in it]
        assert not (found or leaks) if self.is_encrypted else found, (found, leaks)


@pytest.mark.ceiling(900)
@seeded([1, 2])
async def test_every_page_shows_the_conversation_of_the_archive(site: Site, seed: int) -> None:
    story = Story(site, seed)
    first, second, files = (Network([site.at(it, 5443) for it in story.random.sample(NODES, 3)]) for _ in range(3))

    async with first, second, files, colleagues(site, first.url) as colleague:
        await story.do(1, "chat", "set", "--upload-url", files.url)
        for name, network in zip(story.names, (first, second), strict=True):
            clock = WRONG_CLOCK % story.random.choice([0, -600_000, 600_000])
            story.networks[await colleague(name, size=WINDOW, base=network.url, scripts=[SHORT_PAGES, clock])] = network
        for one in story.networks if story.is_encrypted else ():
            await one.has_sent("<publish.*axolotl.devicelist")
            assert not any('<pk id="0"' in it for it in one.sent), "libomemo.js cannot decrypt with this key"

        # An odd seed and the next one have all faults between them.
        faults = random.Random((seed + 1) // 2).sample(FAULTS, len(FAULTS))
        faults = faults[:ROUNDS] if seed % 2 else faults[-ROUNDS:]
        for chat in story.random.sample(story.chats, 2):
            await story.open(chat)
            for one in story.networks if story.is_encrypted else ():
                await one.encrypt()
            await story.begin(chat)

            # Only without the downlink does an action arrive unconfirmed.
            losses = [("down",), story.random.choice([(), ("up", "down"), ("up", "down")])]
            erasure = story.random.randrange(len(losses)) if chat.room else None
            for number, lost in enumerate(story.random.sample(losses, len(losses))):
                if number == erasure:
                    await story.erase(chat)
                await story.round(chat, lost, faults.pop())

        reloaded, replaced = story.random.sample(list(story.networks), 2)
        await story.check_browser(replaced)
        await replaced.close()
        await reloaded.page.reload()
        await story.compare(reloaded, "the reloaded page")
        await story.check_browser(reloaded)
        newcomer = await colleague(replaced.name, size=WINDOW, scripts=[SHORT_PAGES])
        await story.compare(newcomer, "a new browser", not story.is_encrypted)
        await asyncio.to_thread(story.check_nodes)
