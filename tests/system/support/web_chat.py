"""Colleagues who use the web client, each in a Chromium with its own profile on disk. They find everything by role and name."""

import asyncio
import os
import re
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.async_api import BrowserContext, Locator, Page, WebSocket, async_playwright, expect

import foreign
from harness import CEILING, eventually
from test_invitations import Site
from web import LOOPBACK_ONLY, UNSEEN, Visit

DOMAIN, ROOMS, PASSWORD = "example.test", "conference.example.test", "only-known-to-me"
NAMES = {"ann": "Ann Archer", "bob": "Bob Builder", "cyd": "Cyd <i>Cashier</i>"}
ANN, BOB, GENERAL = f"ann@{DOMAIN}", f"bob@{DOMAIN}", f"general@{ROOMS}"
DELETED = "This message was deleted."
LAPTOP, PHONE = {"width": 1100, "height": 700}, {"width": 390, "height": 780}
#: How long a page may take to recover on an overloaded machine, in seconds.
TIMEOUT = 9 * CEILING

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
#: `expire(delay)` runs the timers with that delay now.
TIMERS = """{
    const { setTimeout: set, clearTimeout: clear, setInterval: repeat } = window;
    const timers = new Map();
    window.setTimeout = (run, delay) => {
        const id = set(() => { timers.delete(id); run(); }, delay);
        timers.set(id, { delay, run: () => { clearTimeout(id); run(); } });
        return id;
    };
    window.setInterval = (run, delay) => {
        const id = repeat(run, delay);
        timers.set(id, { delay, run });
        return id;
    };
    window.clearTimeout = (id) => { timers.delete(id); clear(id); };
    window.expire = (delay) => [...timers.values()].forEach((it) => it.delay === delay && it.run());
}"""


def found_company(site: Site) -> None:
    """Enables the client, and adds the people of `NAMES` with the room General."""
    site.do(1, "chat", "set", "--with", "web-client", "--organization", "Example Ltd")
    site.do(1, "room", "add", "general", "--private", "--title", "General")
    site.do(1, "group", "add", "Everyone", "--everyone", "--room", "general")
    for user, name in NAMES.items():
        site.do(1, "user", "add", user, given=PASSWORD)
        site.do(1, "user", "set", user, "--display-name", name)


def close_group(site: Site) -> None:
    """Later users are strangers."""
    site.do(1, "group", "set", "Everyone", "--everyone=false", *(f"--add-member={it}" for it in NAMES))


def add_room(site: Site, title: str, *options: str) -> str:
    """A private room that ann owns, with bob as a member. Returns its address."""
    room = f"{title.lower()}@{ROOMS}"
    site.do(1, "room", "add", room, "--private", "--title", title, "--owner", ANN, "--member", BOB)
    if options:
        site.do(1, "room", "set", room, *options)
    return room


@pytest.fixture
def team(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, port_offset: int, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Site]:
    """One node, after `found_company`. The indirect parameter "omemo" installs that too."""
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client(getattr(request, "param", "yes"))))
    site = Site(tmp_path_factory.mktemp("team"), port_offset)
    try:
        site.do(1, "init", DOMAIN, "--upload-url", "https://{}:{}".format(*site.at(1, 5443)))
        found_company(site)
        yield site
    finally:
        site.stop()


class Colleague(Visit):
    """One browser. `errors`, `sent` and `received` cover all its tabs and restarts."""

    def __init__(self, name: str, base: str, hosts: set[str], launch: Callable[[], Awaitable[BrowserContext]]) -> None:
        self.name, self.base, self.hosts, self.launch = name, base, hosts, launch
        self.errors: list[str] = []
        self.sent: list[str] = []
        self.received: list[str] = []
        #: They run before those of each page.
        self.scripts: list[str] = []
        self.context: BrowserContext | None = None

    async def open(self, path: str = "/chat/") -> Page:
        """Starts the browser."""
        self.context = await self.launch()
        self.context.set_default_timeout(3 * CEILING * 1000)
        # The first page also waits for Chromium to create its profile.
        self.context.set_default_navigation_timeout(9 * CEILING * 1000)
        self.context.on("request", lambda request: self._contacted(request.url))
        self.context.on("page", self._watch)
        for script in self.scripts:
            await self.context.add_init_script(script)

        self.page = self.context.pages[0]
        self._watch(self.page)
        return await self.to(path)

    async def close(self) -> None:
        if self.context:
            await self.context.close()
        self.context = None

    def _watch(self, page: Page) -> None:
        page.on("pageerror", lambda error: self.errors.append(error.stack or str(error)))
        page.on("console", lambda said: self.errors.append(said.text) if "Content Security Policy" in said.text else None)
        page.on("websocket", self._record)

    def _record(self, socket: WebSocket) -> None:
        self._contacted(socket.url)
        socket.on("framesent", lambda frame: self.sent.append(frame))
        socket.on("framereceived", lambda frame: self.received.append(frame))

    def _contacted(self, url: str) -> None:
        if url.startswith(("http", "ws")) and urlsplit(url).hostname not in self.hosts:
            self.errors.append(f"the page has contacted {url}")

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

    async def is_out(self, notice: str = "Your login has ended") -> None:
        await expect(self.page.get_by_role("alert").filter(has_text=notice)).to_be_visible(timeout=TIMEOUT * 1000)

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

    def failed(self, text: str) -> Locator:
        return self.message(text).filter(has_text="Not sent")

    def member(self, name: str) -> Locator:
        """In the open details of a room."""
        return self.page.get_by_role("region", name="Details").get_by_role("listitem").filter(has_text=name)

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
        await self.is_at(title)

    async def is_at(self, title: str) -> None:
        await expect(self.page.get_by_role("main").get_by_role("heading", level=1)).to_have_text(title)
        await expect(self.log).to_have_attribute("aria-busy", "false")

    async def ask_for_room(self, name: str, is_private: bool = True) -> None:
        await self.press("Join or create a room", "Create a room")
        await self.dialog.get_by_label("Name", exact=True).fill(name)
        await self.dialog.get_by_label("Private").set_checked(is_private)
        await self.press("Create")

    async def create_room(self, name: str, is_private: bool = True) -> None:
        await self.ask_for_room(name, is_private)
        await self.is_at(name)

    async def join_room(self, name: str) -> None:
        await self.press("Join or create a room")
        await self.choose(name, name)
        await self.is_at(name)
        await expect(self.field).to_be_visible()

    async def invite(self, name: str) -> None:
        """Invites the person with this display name to the open room."""
        await self.press("Details", "Invite people")
        await self.choose(name, name)
        await expect(self.page.get_by_text(f"{name} is invited.")).to_be_visible()
        await self.press("Close", "Details")

    async def search(self, words: str, button: str = "Search messages") -> Locator:
        """Returns the hits."""
        await self.press(button)
        await self.dialog.get_by_label("Words").fill(words)
        await self.page.keyboard.press("Enter")
        return self.dialog.get_by_role("link")

    async def write(self, text: str) -> None:
        await self.field.fill(text)
        await self.field.press("Enter")

    async def says(self, text: str) -> None:
        """Writes a text, and waits until the server has it."""
        await self.write(text)
        await self.sees(text)
        await self.is_settled()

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

    async def has_unread(self, title: str, badge: int | str = "") -> None:
        await expect(self.entry(title)).to_have_text(f"{title}Unread{badge}")

    async def has_read(self, title: str) -> None:
        await expect(self.entry(title)).to_have_text(title)

    async def is_settled(self, seconds: float = TIMEOUT) -> None:
        """Waits until the outbox is empty."""
        async with asyncio.timeout(seconds):
            while '"outbox ' in await self.stored():
                await asyncio.sleep(0.1)

    async def has_sent(self, pattern: str) -> None:
        await eventually(lambda: any(re.search(pattern, it) for it in self.sent), f"the page sends {pattern}", within=TIMEOUT)

    async def stored(self) -> str:
        return await self.page.evaluate(STORED)

    async def check(self, name: str) -> None:
        """The view passes axe-core and fits its window. With XMPP_SCREENSHOTS, it does so in both themes and on a phone."""
        size = self.page.viewport_size
        looks = [("light", size), ("dark", size), ("dark", PHONE), ("light", PHONE)]
        for theme, viewport in looks if os.environ.get("XMPP_SCREENSHOTS") else [looks[len(name) % len(looks)]]:
            await self.page.emulate_media(color_scheme=theme)
            await self.page.set_viewport_size(viewport)
            await self.shot(f"client-{name}-{theme}-{viewport['width']}")
            await self.accessible()
            await self.fits()
        await self.page.set_viewport_size(size)


@asynccontextmanager
async def colleagues(
    site: Site, base: str | None = None, hosts: Iterable[str] = (), kind: type[Colleague] = Colleague
) -> AsyncIterator[Callable[..., Awaitable[Colleague]]]:
    """`colleague(name)` starts a browser and logs in. Pages come from `base` or else node 1, and may also contact `hosts`."""
    program = shutil.which("chromium") or pytest.skip("chromium is not installed")
    base = base or "https://{}:{}".format(*site.at(1, 5443))
    allowed = {urlsplit(base).hostname, site.at(1, 5443)[0], *hosts}
    rules = ", EXCLUDE ".join([LOOPBACK_ONLY, *allowed])
    # Users trust the cluster's CA instead of ignoring errors. test_invitations.py verifies the certificates strictly.
    arguments = ["--no-sandbox", "--disable-gpu", "--ignore-certificate-errors", "--no-proxy-server", f"--disable-features={UNSEEN}", rules]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")} | {"HOME": str(site.directory)}
    staff: list[Colleague] = []

    async with async_playwright() as playwright:

        async def colleague(
            name: str, log_in: bool = True, size: dict = LAPTOP, base: str = base, scripts: Iterable[str] = ()
        ) -> Colleague:
            profile = Path(site.directory, f"browser-{len(staff)}")
            options = {"executable_path": program, "args": arguments, "env": environment, "viewport": size, "locale": "en-GB"}
            one = kind(name, base, allowed, lambda: playwright.chromium.launch_persistent_context(profile, **options))
            one.scripts += scripts
            staff.append(one)

            await one.open()
            if log_in:
                await one.log_in()
            return one

        try:
            yield colleague
        except Exception:
            print("Errors in the pages:", *(error for one in staff for error in one.errors), sep="\n")
            texts = (one.page.locator("body").inner_text() for one in staff if one.context)
            print("The pages show:", *await asyncio.gather(*texts, return_exceptions=True), sep="\n")
            await asyncio.gather(*(one.shot(f"failed-{one.name}") for one in staff), return_exceptions=True)
            raise
        finally:
            for one in staff:
                await one.close()

    errors = [f"{one.name}: {error}" for one in staff for error in one.errors]
    assert not errors, "\n".join(errors)
