"""The generated conversations of test_web_conversation.py for the client in xmpp-node/web-client, with files, erasures and odd text.

They are slow. Run them with `XMPP_WEB_SEEDS` after a change of the outbox or the timeline.
"""

import asyncio
from collections.abc import Iterator

import pytest

import ports
from harness import eventually
from test_invitations import Site
from test_web_conversation import NODES, SEEDS, Action, Chat, Story, tell
from web_chat import DOMAIN
from web_network import Network
from web_next import DELETED, Colleague, colleagues, install
from web_transcript import PATIENCE, REMOVED, UNREADABLE, Message, archive

SHOWN = f"""() => {{
    // A reader would scroll to the top, which loads older messages.
    document.querySelector("[role=log]").scrollTop = 0;
    const own = document.querySelector(".account strong").textContent;
    return [...document.querySelectorAll("[role=log] article")].map((it) => {{
        const text = (part) => it.querySelector(part)?.textContent;
        const reactions = [...it.querySelectorAll(".reactions button")].map((button) => button.textContent.split(" "));
        return {{
            text: text(".text, .file").replace("{DELETED}", "{REMOVED}").replace(/This message is encrypted.*/, "{UNREADABLE}"),
            is_own: text("strong") === own,
            is_edited: !!it.querySelector("button.mark"),
            quote: text(".quote .name")?.replace("{DELETED}", "(empty message)") ?? null,
            reactions: reactions.flatMap(([emoji, count]) => Array(Number(count)).fill(emoji)),
            time: Date.parse(it.querySelector("time")?.dateTime),
        }};
    }});
}}"""


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    with ports.offset() as offset, pytest.MonkeyPatch.context() as patch:
        site = Site(tmp_path_factory.mktemp("story"), offset)
        install(site.directory / "client", has_omemo=True)
        patch.setenv("XMPP_WEB_CLIENT_DIR", str(site.directory / "client"))
        try:
            made = site.do(1, "init", DOMAIN)
            for node in NODES[1:]:
                site.do(node, "join", made["invitation"])
            site.do(1, "chat", "set", "--with", "web-client")
            yield site
        finally:
            site.stop()


class StoryWithFiles(Story):
    ENDING, SCRIPT = "<b>&amp;]]> é 2001:db8:100::1 (8) *a*", SHOWN
    was_erased = False

    async def act(self, one: Colleague, chat: Chat, touched: list[Message]) -> None:
        if self.random.random() > 0.15:
            await super().act(one, chat, touched)
            return

        name = f"file-{len(chat.actions):02}.bin"
        print(f"  {one.name}: attach {name}")
        await one.attach(name, self.random.randbytes(2000))
        await one.sees(name)
        chat.actions.append(Action(one.name, "body", Message(one.name, name), name))

    async def round(self, chat: Chat, lost: tuple[str, ...], fault: str) -> None:
        if chat.room and not self.was_erased:
            await self.erase(chat)
        await super().round(chat, lost, fault)

    async def erase(self, chat: Chat) -> None:
        """The administrator clears the room while one page has no link."""
        victim = self.random.choice(list(self.networks))
        # A page drops a decrypted text only if its session hears of the erasure.
        fault = "break" if self.is_encrypted else self.random.choice(["break", "end of session", "reload after end of session"])
        print(f"{chat.room}: cleared while {victim.name} has no link, then: {fault}")

        self.networks[victim].lose("up", "down")
        await self.do(1, "room", "clear", chat.room, "--yes")
        await eventually(lambda: not archive(self.site, victim.name, chat.room), "the archive is empty", within=PATIENCE)
        chat.actions.clear()
        self.was_erased = True

        await self.suffer(victim, fault)
        await self.open(chat)
        await self.settle(chat)

        for one in self.networks:
            await super().act(one, chat, [])
        await self.settle(chat)


@pytest.mark.slow
@pytest.mark.ceiling(900)
@pytest.mark.parametrize("seed", SEEDS)
async def test_every_page_shows_the_conversation_of_the_archive(site: Site, seed: int) -> None:
    async with Network([site.at(it, 5443) for it in NODES]) as files:
        await asyncio.to_thread(site.do, 1, "chat", "set", "--upload-url", files.url)
        await tell(StoryWithFiles(site, seed), colleagues)
