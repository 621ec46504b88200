"""A newcomer's way from an invitation to a conversation, in Chromium, with the web client that the nodes serve."""

import struct
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Locator, expect

import foreign
from conftest import binaries
from front import Front
from harness import TOLERANT, Cluster
from test_web_admin import faulty, send
from web import LOOPBACK_ONLY, PHONE, Visit, browser

PASSWORD = "only-known-to-me"
MARKUP = "<img src=x onerror=alert(1)>"
LAPTOP = {"width": 1100, "height": 640}


@pytest.fixture
def cluster(monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """Three nodes with the client's files. Their list of origins lacks that of the client."""
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client()))
    origins = '[clients]\nwebsocket_origins = ["https://meet.example.test"]'
    with Cluster.temporary(binaries(), settings=[TOLERANT, origins]) as made:
        yield made.form()


def chart(path: Path) -> Path:
    """Writes a PNG of 240 by 120 pixels, with six bars."""

    def chunk(content: bytes) -> bytes:
        return struct.pack(">I", len(content) - 4) + content + struct.pack(">I", zlib.crc32(content))

    def pixel(x: int, y: int) -> bytes:
        return bytes.fromhex("1a5a86" if 8 <= x % 40 < 32 and y > 90 - x // 40 * 15 else "dbe8f1")

    rows = b"".join(b"\0" + b"".join(pixel(x, y) for x in range(240)) for y in range(120))
    chunks = [b"IHDR" + struct.pack(">IIBBBBB", 240, 120, 8, 2, 0, 0, 0), b"IDAT" + zlib.compress(rows), b"IEND"]
    path.write_bytes(b"\x89PNG\r\n\x1a\n" + b"".join(map(chunk, chunks)))
    return path


class Newcomer:
    """Somebody with an invitation, and all URLs that the browser has requested."""

    def __init__(self, visit: Visit) -> None:
        self.visit, self.page, self.urls = visit, visit.page, []
        self.room = self.page.get_by_role("main")
        self.page.on("request", lambda request: self.urls.append(request.url))

    async def register(self, name: str | None = None) -> None:
        fields = {"Password": PASSWORD, "Confirm password": PASSWORD} | ({"User name": name} if name else {})
        await send(self.page, "Save and chat in the browser", fields)

    async def enter(self, title: str) -> None:
        await self.page.get_by_role("navigation", name="Conversations").get_by_role("link", name=title).click()
        await expect(self.room.get_by_role("heading", level=1)).to_have_text(title)

    async def knows(self, name: str) -> None:
        await self.page.get_by_role("button", name="Contacts").click()
        await expect(self.page.get_by_role("option", name=name)).to_be_visible()
        await self.page.keyboard.press("Escape")

    async def write(self, text: str) -> None:
        field = self.room.get_by_role("textbox", name="Message")
        await field.fill(text)
        await field.press("Enter")
        await expect(field).to_have_value("")

    def message(self, text: str) -> Locator:
        return self.room.get_by_role("article").filter(has_text=text)


async def say(sender: Newcomer, reader: Newcomer, text: str) -> None:
    await sender.write(text)
    await expect(reader.message(text)).to_be_visible()


@pytest.mark.harms
@pytest.mark.ceiling(280)
async def test_an_invitation_leads_to_a_conversation_that_survives_its_node(cluster: Cluster, tmp_path: Path) -> None:
    leader, (first, _) = await cluster.whole()
    front = Front(cluster, first)
    async with browser(cluster, LOOPBACK_ONLY) as visit, front.open() as port:
        base = f"https://127.0.0.1:{port}"
        leader.printed("chat enable --with web-client --upload-url", base, "--organization", "Capulet & Co")
        leader.printed("room serve")
        leader.printed("room add general --private --title General")
        leader.printed("group add Colleagues --everyone --room general")
        named = leader.xmpp("user", "invite", "juliet", "--display-name", "Juliet Capulet")["url"]
        unnamed = leader.xmpp("user", "invite", "--display-name", "Romeo Montague")["url"]

        juliet, romeo = Newcomer(await visit(base, LAPTOP)), Newcomer(await visit(base, PHONE))
        await juliet.page.goto(named)
        await juliet.register()
        await juliet.enter("General")

        await romeo.page.goto(f"{unnamed}/,")
        await expect(romeo.page.get_by_role("heading", level=1)).to_have_text("Join the chat at Capulet & Co")
        await romeo.register("admin")
        await expect(romeo.page.get_by_role("alert")).to_contain_text("reserved")
        await faulty(romeo.page, "User name", "before @")
        await romeo.visit.fits()
        await romeo.visit.accessible()
        await romeo.visit.shot("journey-invitation")

        await romeo.register("Romeo")
        await romeo.knows("Juliet Capulet")
        await juliet.knows("Romeo Montague")
        await romeo.enter("General")

        await say(juliet, romeo, "Welcome to the team, Romeo!")
        await say(romeo, juliet, "Thank you. Here are the figures for this half-year.")
        await romeo.room.locator("input[type=file]").set_input_files(chart(tmp_path / "figures.png"))
        await expect(juliet.room.get_by_role("img", name="figures.png")).to_have_js_property("naturalWidth", 240)
        await juliet.room.get_by_role("button", name="Details").click()
        await expect(juliet.room).to_contain_text("Members: 2")
        await romeo.visit.fits()
        await romeo.visit.shot("journey-phone")
        await juliet.visit.shot("journey-laptop")

        assert front.at == first.name
        async with juliet.page.expect_websocket(), romeo.page.expect_websocket():
            first.kill()
        for person in (juliet, romeo):
            await expect(person.page.get_by_text("Reconnecting…")).to_be_hidden()
        await say(juliet, romeo, MARKUP)
        await say(romeo, juliet, "Still here: https://elsewhere.test/picture.png")

        # The browser stays logged in, although it no longer has the password.
        await juliet.page.reload()
        await expect(juliet.message("Still here")).to_be_visible()
        assert PASSWORD not in await juliet.page.evaluate("JSON.stringify([sessionStorage, localStorage, location.href])")
        assert not [it for it in juliet.urls + romeo.urls if PASSWORD in it or not it.startswith((base, "data:", "blob:"))]
