"""Employees who use the web client that members serve, each in a Chromium with its own profile on disk."""

import asyncio
import os
import shutil
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Iterator
from contextlib import asynccontextmanager
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from axe_playwright_python.async_playwright import Axe
from playwright.async_api import BrowserContext, Locator, Page, WebSocket, async_playwright, expect

import foreign
from harness import CEILING
from test_invitations import Site
from web import LOOPBACK_ONLY, PHONE, RULES, UNSEEN, Visit

DOMAIN, ROOMS, PASSWORD = "example.test", "conference.example.test", "only-known-to-me"
NAMES = {"ann": "Ann Archer", "bob": "Bob Builder", "cyd": "Cyd <i>Cashier</i>"}
LAPTOP = {"width": 1100, "height": 700}
#: The parts of the page that are not those of Converse.js.
OURS = "#site, .own"


def found_company(site: Site) -> None:
    """Enables the client, and adds the people of `NAMES` with the room General."""
    site.do(1, "chat", "set", "--with", "web-client", "--organization", "Example Ltd")
    site.do(1, "room", "add", "general", "--private", "--title", "General")
    site.do(1, "group", "add", "Everyone", "--everyone", "--room", "general")
    for user, name in NAMES.items():
        site.do(1, "user", "add", user, given=PASSWORD)
        site.do(1, "user", "set", user, "--display-name", name)


@pytest.fixture
def company(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, port_offset: int, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Site]:
    """One node, after `found_company`. An indirect parameter selects the files of the client."""
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client(getattr(request, "param", "yes"))))
    site = Site(tmp_path_factory.mktemp("company"), port_offset)
    try:
        site.do(1, "init", DOMAIN, "--upload-url", "https://{}:{}".format(*site.at(1, 5443)))
        found_company(site)
        yield site
    finally:
        site.stop()


class Employee(Visit):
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
        await self.page.locator("input[name=jid]").fill(name or self.name)
        await self.page.locator("input[name=password]").fill(password)
        await self.page.locator("input[name=password]").press("Enter")
        await self.is_in()
        return self.page

    async def is_in(self) -> None:
        await expect(self.page.locator("converse-user-profile")).to_be_attached()

    async def log_out(self) -> None:
        await self.page.locator("a.show-profile").first.click()
        await self.dialog.get_by_role("button", name="Log out").click()
        async with self.page.expect_event("load"):
            await self.page.locator(".modal.show", has_text="want to log out").locator("[type=submit]").click()

    @property
    def dialog(self) -> Locator:
        """Ours, or that of Converse.js."""
        return self.page.locator(".modal.show").last

    def entry(self, title: str) -> Locator:
        """A room or a contact in the list at the side."""
        return self.page.locator("#controlbox .list-item", has_text=title).first

    async def open_chat(self, title: str) -> None:
        await self.entry(title).locator(".open-room, .open-chat").click()
        await expect(self.page.locator(".chatbox-title__text:visible").first).to_contain_text(title)

    @property
    def field(self) -> Locator:
        return self.page.locator("textarea.chat-textarea:visible")

    async def write(self, text: str) -> None:
        await self.field.fill(text)
        await self.field.press("Enter")

    def message(self, text: str) -> Locator:
        return self.page.locator("converse-chat-message", has=self.page.locator(".chat-msg__text", has_text=text))

    async def use(self, text: str, action: str) -> None:
        """Chooses an entry in the menu of a message. A pointer could miss it, because new messages move it."""
        await self.message(text).locator(f".chat-msg__action-{action}").dispatch_event("click")

    async def correct(self, text: str, new: str) -> None:
        await self.use(text, "edit")
        await expect(self.field).to_have_value(text)
        await self.write(new)

    async def retract(self, text: str) -> None:
        await self.use(text, "retract")
        await self.dialog.locator("[type=submit]").click()
        await self.dialog.wait_for(state="detached")

    async def react(self, text: str, emoji: str) -> None:
        await self.use(text, "reaction")
        await self.message(text).locator(".reaction-item", has_text=emoji).dispatch_event("click")

    async def encrypt(self) -> None:
        await self.page.locator(".toggle-omemo[data-disabled=false]").click()
        await self.page.locator(".toggle-omemo .fa-lock").wait_for()

    async def is_settled(self, seconds: float = 6 * CEILING) -> None:
        """Waits until the page is online, and nothing is pending in the open chat."""
        await self.page.locator("body:has(#connection:empty):not(:has(.outbox li)) .chat-textarea").first.wait_for(timeout=seconds * 1000)

    async def sees(self, text: str) -> None:
        await expect(self.page.locator("converse-chat-message:visible", has_text=text).first).to_be_visible()

    async def check(self, name: str) -> None:
        """Our parts pass axe-core, and the page fits a phone."""
        await self.shot(f"client-{name}")
        found = await Axe().run(self.page, context=OURS, options={"runOnly": {"type": "tag", "values": RULES}, "preload": False})
        assert not found.response["violations"], found.generate_report()

        size = self.page.viewport_size
        await self.page.set_viewport_size(PHONE)
        await self.shot(f"client-{name}-phone")
        await self.fits()
        await self.page.set_viewport_size(size)


@asynccontextmanager
async def employees(
    site: Site, base: str | None = None, hosts: Iterable[str] = (), kind: type[Employee] = Employee
) -> AsyncIterator[Callable[..., Awaitable[Employee]]]:
    """`employee(name)` starts a browser and logs in. Pages may contact only `base`, by default node 1, and the addresses `hosts`."""
    program = shutil.which("chromium") or pytest.skip("chromium is not installed")
    base = base or "https://{}:{}".format(*site.at(1, 5443))
    allowed = {urlsplit(base).hostname, *hosts}
    rules = ", EXCLUDE ".join([LOOPBACK_ONLY, *allowed])
    # Users trust the cluster's CA instead of ignoring errors. test_invitations.py verifies the certificates strictly.
    arguments = ["--no-sandbox", "--disable-gpu", "--ignore-certificate-errors", "--no-proxy-server", f"--disable-features={UNSEEN}", rules]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")} | {"HOME": str(site.directory)}
    staff: list[Employee] = []

    async with async_playwright() as playwright:

        async def employee(name: str, log_in: bool = True, size: dict = LAPTOP, base: str = base, scripts: Iterable[str] = ()) -> Employee:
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
            yield employee
        except Exception:
            print("Errors in the pages:", *(error for one in staff for error in one.errors), sep="\n")
            outboxes = (one.page.locator("#connection, .outbox li").all_inner_texts() for one in staff if one.context)
            print("Unconfirmed:", *await asyncio.gather(*outboxes, return_exceptions=True), sep="\n")
            await asyncio.gather(*(one.shot(f"failed-{one.name}") for one in staff), return_exceptions=True)
            raise
        finally:
            for one in staff:
                await one.close()

    errors = [f"{one.name}: {error}" for one in staff for error in one.errors]
    assert not errors, "\n".join(errors)
