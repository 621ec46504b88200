"""Employees who use the web client that members serve. They find everything by role and name."""

import asyncio
import os
import re
import shutil
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from xml.sax.saxutils import escape

import pytest
from playwright.async_api import BrowserContext, Locator, Page, Route, expect

import foreign
from raw_client.blocking import Connection
from test_invitations import Site
from web_chat import DOMAIN, PASSWORD, ROOMS, Employee, employees, found_company
from web_transcript import PATIENCE, archive, connect

SOURCE = Path(__file__).parents[2] / "xmpp-node/web-client"
GENERAL = f"general@{ROOMS}"
DELETED = "This message was deleted."
PHONE = {"width": 390, "height": 780}
CIPHER = "libomemo.esm.min.js", "curve25519_compiled.wasm"

#: All that the page has stored, as text.
STORED = """async () => {
    const wait = (request) => new Promise((done) => { request.onsuccess = () => done(request.result); });
    const all = [{ ...localStorage }, { ...sessionStorage }];
    for (const { name } of await indexedDB.databases()) {
        const database = await wait(indexedDB.open(name));
        for (const table of database.objectStoreNames) {
            const store = database.transaction(table).objectStore(table);
            all.push(await Promise.all([wait(store.getAllKeys()), wait(store.getAll())]));
        }
        database.close();
    }
    return JSON.stringify(all);
}"""


def install(folder: Path, has_omemo: bool) -> None:
    """Builds the client, and makes it the one that a node serves from this folder."""
    folder.symlink_to(foreign.web_client("omemo" if has_omemo else "yes"))


@pytest.fixture
def team(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, port_offset: int, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Site]:
    """One node, after `found_company`. The indirect parameter "omemo" installs that too."""
    site = Site(tmp_path_factory.mktemp("team"), port_offset)
    install(site.directory / "client", getattr(request, "param", "") == "omemo")
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(site.directory / "client"))
    try:
        site.do(1, "init", DOMAIN, "--upload-url", "https://{}:{}".format(*site.at(1, 5443)))
        found_company(site)
        yield site
    finally:
        site.stop()


class Colleague(Employee):
    """One browser with the new client."""

    async def log_in(self, name: str | None = None, password: str = PASSWORD) -> Page:
        await self.try_login(name or self.name, password)
        await self.is_in()
        return self.page

    async def try_login(self, name: str, password: str) -> None:
        await self.page.get_by_label("User name").fill(name)
        await self.page.get_by_label("Password").fill(password)
        await self.page.keyboard.press("Enter")

    async def is_in(self) -> None:
        await expect(self.conversations).to_be_attached()

    async def log_out(self) -> None:
        await self.press("Your account", "Log out")
        async with self.page.expect_event("load"):
            await self.dialog.get_by_role("button", name="Log out").click()

    async def new_tab(self) -> Page:
        """Continues in a new tab, and returns the earlier one."""
        earlier, self.page = self.page, await self.context.new_page()
        await self.to("/chat/")
        return earlier

    @property
    def conversations(self) -> Locator:
        return self.page.get_by_role("navigation", name="Conversations", include_hidden=True)

    @property
    def dialog(self) -> Locator:
        return self.page.get_by_role("dialog")

    @property
    def field(self) -> Locator:
        return self.page.get_by_role("textbox", name="Message", exact=True)

    @property
    def log(self) -> Locator:
        return self.page.get_by_role("log", name="Messages")

    @property
    def lock(self) -> Locator:
        return self.page.get_by_role("switch", name="Encryption")

    def entry(self, title: str) -> Locator:
        return self.conversations.get_by_role("link", name=title)

    def message(self, text: str) -> Locator:
        return self.log.get_by_role("article").filter(has=self.page.locator(".text, .file", has_text=text))

    async def press(self, *names: str) -> None:
        """Each button is in the open dialog, if there is one."""
        for name in names:
            place = self.dialog if await self.dialog.count() else self.page
            await place.get_by_role("button", name=re.compile(f"^{re.escape(name)}($|:| Ctrl| \\d)")).click()

    async def choose(self, typed: str, option: str) -> None:
        await self.dialog.get_by_role("combobox").fill(typed)
        await expect(self.dialog.get_by_role("option", selected=True)).to_contain_text(option)
        await self.page.keyboard.press("Enter")

    async def open_chat(self, title: str) -> None:
        await self.is_in()
        await self.page.keyboard.press("Control+k")
        await self.choose(title, title)
        await expect(self.page.get_by_role("main").get_by_role("heading", level=1)).to_have_text(title)
        await expect(self.log).to_have_attribute("aria-busy", "false")

    async def use(self, text: str, action: str) -> None:
        await self.message(text).focus()
        await self.message(text).get_by_role("button", name=action.capitalize(), exact=True).press("Enter")

    async def retract(self, text: str) -> None:
        await self.use(text, "Delete")
        await self.press("Delete")

    async def correct(self, text: str, new: str) -> None:
        await self.use(text, "Edit")
        await expect(self.field).to_have_value(text)
        await self.write(new)

    async def react(self, text: str, emoji: str) -> None:
        await self.use(text, "React")
        await self.press(emoji)

    async def encrypt(self) -> None:
        # An encrypted message can close the lock just before the click.
        while not await self.lock.is_checked():
            await self.lock.click()

    async def attach(self, name: str, content: bytes, kind: str = "application/octet-stream") -> None:
        async with self.page.expect_file_chooser() as chooser:
            await self.press("Attach a file")
        await (await chooser.value).set_files({"name": name, "mimeType": kind, "buffer": content})

    async def sees(self, text: str) -> None:
        await expect(self.message(text).last).to_be_visible()

    async def shows(self, *texts: str | re.Pattern) -> None:
        """The open chat has exactly these texts, and all are confirmed."""
        await expect(self.log.get_by_role("article").locator(".text, .file")).to_have_text(list(texts))
        await expect(self.log.get_by_text(re.compile("^(Sending…|Not sent)"))).to_have_count(0)

    async def is_settled(self, seconds: float = PATIENCE) -> None:
        """Waits until the outbox is empty."""
        async with asyncio.timeout(seconds):
            while '"outbox ' in await self.stored():
                await asyncio.sleep(0.1)

    async def stored(self) -> str:
        return await self.page.evaluate(STORED)

    async def check(self, name: str) -> None:
        """The view passes axe-core and fits its window. With XMPP_SCREENSHOTS, it does so in both themes and on a phone."""
        size = self.page.viewport_size
        looks = [("light", size), ("dark", size), ("dark", PHONE), ("light", PHONE)]
        for theme, viewport in looks if os.environ.get("XMPP_SCREENSHOTS") else [looks[len(name) % len(looks)]]:
            await self.page.emulate_media(color_scheme=theme)
            await self.page.set_viewport_size(viewport)
            await self.shot(f"next-{name}-{theme}-{viewport['width']}")
            await self.accessible()
            await self.fits()
        await self.page.set_viewport_size(size)


def colleagues(site: Site, base: str | None = None, hosts: Iterable[str] = ()) -> AbstractAsyncContextManager:
    """As `employees`, with the new client."""
    return employees(site, base, [site.at(1, 5443)[0], *hosts], kind=Colleague)


class App:
    """Somebody with another app, who is in a room."""

    def __init__(self, site: Site, user: str, room: str = GENERAL) -> None:
        self.room, self.count = room, 0
        self.client: Connection = connect(site, user)
        self.client.send(f"<presence/><presence to='{room}/{user}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        self.client.take("{*}subject")

    def post(self, text: str, more: str = "", to: str | None = None) -> str:
        """Writes in the room, or to an address. Returns the message's own id."""
        self.count += 1
        kind, body = "chat" if to else "groupchat", f"<body>{escape(text)}</body>" if text else ""
        self.client.send(f"<message to='{to or self.room}' type='{kind}' id='app-{self.count}'>{body}{more}</message>")
        self.client.fence()
        return f"app-{self.count}"


async def bodies(site: Site, room: str = GENERAL, user: str = "cyd") -> list[str]:
    """The texts in the archive of a room, or of the user."""
    rows = await asyncio.to_thread(archive, site, user, room)
    return [it.stanza.findtext("{*}body") for it in rows if it.kind in ("body", "replace")]
