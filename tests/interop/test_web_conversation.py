"""Two people talk in the web client while links break, sessions end, pages reload and nodes are killed.

A seed chooses the actions and faults. The archive must then have each action once, and the live page, a reloaded page and a new browser
must show what the archive has. Every third seed uses OMEMO. `XMPP_WEB_SEEDS=0..30` selects other seeds.
"""

import asyncio
import os
import random
import signal
from collections.abc import Callable, Iterator
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass, field

import pytest
from playwright.async_api import expect

import foreign
import ports
from harness import eventually
from test_invitations import Site
from web_chat import DOMAIN, PASSWORD, ROOMS, Employee, employees
from web_network import Network
from web_transcript import PATIENCE, REMOVED, SHOWN, Message, archive, shows

SEEDS = range(*map(int, os.environ.get("XMPP_WEB_SEEDS", "1..3").split("..")))
NODES = (1, 2, 3)
ROUNDS = 4
FAULTS = ("break", "end of session", "reload", "reload after end of session", "new tab", "kill")

#: Short pages of the archive separate a message from its corrections and reactions.
SHORT_PAGES = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) { send.call(this, text.replace(/<max>(25|50)</, "<max>5<")); };
}"""
WRONG_CLOCK = """window.Date = class extends Date {
    constructor(...values) { super(...(values.length ? values : [Date.now()])); }
    static now() { return super.now() + %d; }
}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with ports.offset() as offset, pytest.MonkeyPatch.context() as patch:
        site = Site(tmp_path_factory.mktemp("talk"), offset)
        patch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client("omemo")))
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
    #: What each text ends with, and how a page is read.
    ENDING, SCRIPT = "<&> é", SHOWN

    def __init__(self, site: Site, seed: int) -> None:
        self.site, self.random, self.is_encrypted = site, random.Random(seed), seed % 3 == 2
        self.seed = seed
        self.names = ann, bob = f"ann{seed}", f"bob{seed}"
        self.chats = [Chat(f"team{seed}@{ROOMS}", {ann: "Project", bob: "Project"}), Chat("", {ann: bob, bob: ann})]
        self.networks: dict[Employee, Network] = {}

        site.do(1, "room", "add", f"team{seed}", "--private", "--title", "Project")
        for name in self.names:
            site.do(1, "user", "add", name, given=PASSWORD)
        site.do(1, "group", "add", f"Group{seed}", "--room", f"team{seed}", "--member", ann, "--member", bob)

    async def open(self, chat: Chat) -> None:
        await asyncio.gather(*(one.open_chat(chat.titles[one.name]) for one in self.networks))
        for one in self.networks:
            await one.field.wait_for()

    async def act(self, one: Employee, chat: Chat, touched: list[Message]) -> None:
        """One action. `touched` are the messages whose text has changed in this round, so that a page may not show it yet."""
        written = [it.message for it in chat.actions if it.kind == "body" and it.text.endswith(self.ENDING)]
        known = [it for it in written if it in chat.messages and it.text != REMOVED and it not in touched]
        own = [it for it in known if it.author == one.name]
        kind = self.random.choice(["write"] + ["reply", "react", "react"] * bool(known) + ["correct", "correct", "retract"] * bool(own))
        target = self.random.choice(own if kind in ("correct", "retract") else known or [None])
        text = f"text {len(chat.actions):02} {self.ENDING}"
        print(f"  {one.name}: {kind}, {text}, {target and target.text}")

        if kind in ("write", "reply"):
            if kind == "reply":
                await one.use(target.text, "reply")
            await one.write(text)
            action = Action(one.name, "body", Message(one.name, text, target if kind == "reply" else None), text)
        elif kind == "react":
            emoji = self.random.choice(["👍", "😂"])
            await one.react(target.text, emoji)
            target.reactions ^= {(one.name, emoji)}
            action = Action(one.name, "reactions", target)
        elif kind == "correct":
            await one.correct(target.text, text)
            target.text, target.is_edited = text, True
            action = Action(one.name, "replace", target, text)
        else:
            await one.retract(target.text)
            target.text = REMOVED
            action = Action(one.name, "retract", target)

        chat.actions.append(action)
        if kind in ("correct", "retract"):
            touched.append(target)
        await expect(one.field).to_have_value("")

    async def round(self, chat: Chat, lost: tuple[str, ...], fault: str) -> None:
        """Both people act while one of them may have no link. The fault follows at once."""
        victim, other = self.random.sample(list(self.networks), 2)
        print(f"{chat.room or 'direct'}: {victim.name} loses {lost}, then: {fault}")

        self.networks[victim].lose(*lost)
        touched: list[Message] = []
        for one in self.random.sample([victim] * 3 + [other] * 2, 5):
            await self.act(one, chat, touched)
        await self.suffer(victim, fault)

    async def suffer(self, one: Employee, fault: str) -> None:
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

    async def do(self, node: int, *words: str) -> dict:
        """The networks must go on relaying meanwhile."""
        return await asyncio.to_thread(self.site.do, node, *words)

    def read_archive(self, chat: Chat) -> bool:
        """Asserts that the archive has each action once and in its author's order. Takes the times and the order of messages from it."""
        rows = archive(self.site, self.names[0], chat.room)
        places = {}
        for name in self.names:
            actions, own = [it for it in chat.actions if it.author == name], [it for it in rows if it.author == name]
            kinds = ["retracted" if it.text and it.message.text == REMOVED else it.kind for it in actions]
            assert [it.kind for it in own] == kinds, f"the archive has {[it.kind for it in own]} of {name}, who did {kinds}"

            for action, row in zip(actions, own, strict=True):
                if row.kind in ("body", "replace") and not self.is_encrypted:
                    assert row.stanza.findtext("{*}body").endswith(action.text)
                if action.kind == "body":
                    action.message.time = row.time
                    places[action.message] = rows.index(row)

        chat.messages = sorted(places, key=places.get)
        return True

    async def settle(self, chat: Chat) -> None:
        for one in self.networks:
            await one.is_settled(PATIENCE)
        await eventually(lambda: self.read_archive(chat), "each action arrives once", within=PATIENCE)

        # A live stanza has no timestamp, so the page can only estimate it.
        for one in self.networks:
            await shows(one, [it.seen_by(one.name) for it in chat.messages], "the live page", ignored=("time",), script=self.SCRIPT)

    async def compare(self, one: Employee, what: str, is_readable: bool = True) -> None:
        for chat in self.chats:
            await one.open_chat(chat.titles[one.name])
            await shows(one, [it.seen_by(one.name, is_readable) for it in chat.messages], what, script=self.SCRIPT)


async def tell(story: Story, browsers: Callable[[Site, str], AbstractAsyncContextManager]) -> None:
    """`browsers` is `employees`, or its equivalent for another client."""
    site, seed = story.site, story.seed
    first, second = (Network([site.at(it, 5443) for it in story.random.sample(NODES, 3)]) for _ in story.names)

    async with first, second, browsers(site, first.url) as employee:
        for name, network in zip(story.names, (first, second), strict=True):
            clock = WRONG_CLOCK % story.random.choice([0, -600_000, 600_000])
            one = await employee(name, base=network.url, scripts=[SHORT_PAGES, clock])
            story.networks[one] = network
            await eventually(lambda one=one: any("urn:xmpp:omemo:2:bundles" in it for it in one.sent), "keys exist", within=PATIENCE)

        # An odd seed and the next one have all faults between them.
        faults = random.Random((seed + 1) // 2).sample(FAULTS, len(FAULTS))
        faults = faults[:ROUNDS] if seed % 2 else faults[-ROUNDS:]
        for chat in story.random.sample(story.chats, 2):
            await story.open(chat)
            for one in story.networks:
                if story.is_encrypted:
                    await one.encrypt()
                for _ in range(2):
                    await story.act(one, chat, [])
            await story.settle(chat)

            # Only without the downlink does an action arrive unconfirmed.
            losses = [("down",), story.random.choice([(), ("up", "down"), ("up", "down")])]
            for lost in story.random.sample(losses, ROUNDS // 2):
                await story.round(chat, lost, faults.pop())
                await story.open(chat)
                await story.settle(chat)

        reloaded, replaced = story.random.sample(list(story.networks), 2)
        await replaced.close()
        await reloaded.page.reload()
        await story.compare(reloaded, "the reloaded page")
        await story.compare(await employee(replaced.name, scripts=[SHORT_PAGES]), "a new browser", not story.is_encrypted)

        # Nothing was sent again meanwhile, and nothing ever without encryption.
        for chat in story.chats:
            await asyncio.to_thread(story.read_archive, chat)
        if story.is_encrypted:
            assert not [it for one in story.networks for it in one.sent if " é" in it or "<reactions" in it]
            assert not any('<pk id="0"' in it for it in reloaded.sent), "libomemo.js cannot decrypt with this key"


@pytest.mark.ceiling(900)
@pytest.mark.judge("Converse.js")
@pytest.mark.parametrize("seed", SEEDS)
async def test_every_page_shows_the_conversation_of_the_archive(site: Site, seed: int) -> None:
    await tell(Story(site, seed), employees)
