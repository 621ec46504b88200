"""Two people in a chat room, each with Converse.js in a browser of its own, while the node of one of them dies."""

import json
import urllib.parse
from pathlib import Path

import pytest
from playwright.async_api import Locator, Route, expect

import foreign
from harness import CEILING, Cluster, eventually
from front import Front
from web import LOOPBACK_ONLY, Visit, browser

PASSWORD = "correct horse"
#: Where the page seems to come from.
SITE = "https://chat.example.test"
KINDS = {".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".json": "application/json", ".wasm": "application/wasm"}


@pytest.fixture
def package() -> Path:
    """Converse.js, fetched before the clock of the test runs."""
    return foreign.npm(Path(__file__).parent / "bots/converse")


class Person:
    """What somebody sees and does in a browser."""

    def __init__(self, visit: Visit) -> None:
        self.visit, self.page = visit, visit.page

    async def enter(self, package: Path, settings: dict) -> None:
        async def answer(route: Route) -> None:
            path = urllib.parse.urlparse(route.request.url).path
            file = package / "page.html" if path == "/" else package / "node_modules/converse.js" / path[1:]
            if file.suffix == ".wasm":  # asked for beside the page
                file = package / "node_modules/converse.js/dist" / file.name
            if not file.is_file():
                return await route.fulfill(status=404)
            await route.fulfill(body=file.read_bytes(), content_type=KINDS.get(file.suffix, "application/octet-stream"))

        await self.page.route(f"{SITE}/**", answer)
        await self.page.goto(f"{SITE}/#{urllib.parse.quote(json.dumps(settings))}")
        await expect(self.field).to_be_visible(timeout=3 * CEILING * 1000)

    @property
    def field(self) -> Locator:
        return self.page.locator("converse-muc textarea.chat-textarea")

    async def write(self, text: str) -> None:
        await self.field.fill(text)
        await self.field.press("Enter")

    async def reads(self, texts: list[str]) -> None:
        shown = self.page.locator("converse-muc .chat-msg__text")
        await expect(shown).to_have_text(texts, timeout=3 * CEILING * 1000)

    async def events(self) -> list[str]:
        return await self.page.evaluate("window.events")


@pytest.mark.harms
@pytest.mark.judge("Converse.js")
@pytest.mark.reference
async def test_two_browser_users_keep_chatting_when_one_node_fails(cluster: Cluster, package: Path, rooms: str) -> None:
    _, (first, second) = await cluster.whole()
    fronts = [Front(cluster, first), Front(cluster, second)]
    async with browser(cluster, LOOPBACK_ONLY) as visit, fronts[0].open() as one, fronts[1].open() as two:
        people = []
        for name, port in (("ann", one), ("bob", two)):
            settings = {
                "jid": cluster.user(name, PASSWORD),
                "password": PASSWORD,
                "websocket_url": f"wss://127.0.0.1:{port}/xmpp-websocket",
                "auto_join_rooms": [{"jid": f"hall@{rooms}", "nick": name}],
            }
            people.append(Person(await visit(SITE)))
            await people[-1].enter(package, settings)
        ann, bob = people
        texts = []

        async def say(who: Person, text: str) -> None:
            texts.append(text)
            await who.write(text)

        await say(ann, "Hello from ann")
        await bob.reads(texts)
        await say(bob, "Hello from bob")
        await ann.reads(texts)
        assert fronts[0].at == first.name
        first.kill()
        await say(bob, "Are you still there?")
        await ann.reads(texts)
        await eventually(lambda: fronts[0].at != first.name, "ann's browser is at another node", within=3 * CEILING)
        await say(ann, "Of course")
        await bob.reads(texts)
        await ann.visit.shot("converse-ann")
        await bob.visit.shot("converse-bob")
        assert "streamResumptionFailed" not in await ann.events()
        for person in people:
            await expect(person.page.locator("converse-muc")).not_to_contain_text("has left")
    shown = second.xmpp("room", "show", "hall")
    assert [one["nick"] for one in shown["occupants"]] == ["ann", "bob"]
    await cluster.whole()
