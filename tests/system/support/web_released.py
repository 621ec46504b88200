"""The recorded page of release 0.7.0, a patched Converse.js, with a node of this build.

Until the upgrade, the browser gets that page in place of the node's own. So it stores what the browsers of that release have stored.
"""

import html
import json
import re
from collections.abc import Awaitable, Callable, Iterable, Iterator
from contextlib import AbstractAsyncContextManager
from pathlib import Path
from urllib.parse import urlsplit

import pytest
from playwright.async_api import BrowserContext, Locator, Page, Route, expect

import foreign
from recorded import DATA, unpack
from test_invitations import Site
from web_chat import DOMAIN, PASSWORD, Colleague, colleagues, found_company

#: The version of Converse.js, which is also the folder of its files.
CONVERSE = "14.0.0"


class Upgradable(Site):
    """One node, whose users get the page of 0.7.0 at first."""

    def __init__(self, directory: Path, offset: int, has_omemo: bool) -> None:
        super().__init__(directory, offset)
        self.has_omemo, self.is_upgraded = has_omemo, False

        self.old_files = directory / "page"
        self.old_files.mkdir()
        unpack(DATA / "5f41567/page.tar.xz", self.old_files)
        (self.old_files / CONVERSE).symlink_to(foreign.npm(foreign.INTEROP / "bots/converse") / "node_modules/converse.js/dist")

    def upgrade(self) -> None:
        """Open tabs lose their connection, as they do in an upgrade."""
        self.do(1, "disable")
        self.is_upgraded = True
        self.do(1, "enable")

    def colleagues(self, hosts: Iterable[str] = ()) -> AbstractAsyncContextManager[Callable[..., Awaitable[Colleague]]]:
        """As `web_chat.colleagues`, with browsers that get the old page."""
        answer = self.answer

        class OldColleague(Colleague):
            def __init__(self, name: str, base: str, hosts: set[str], launch: Callable[[], Awaitable[BrowserContext]]) -> None:
                async def launch_with_route() -> BrowserContext:
                    context = await launch()
                    # A page that comes from no address counts as public, and needs this to reach the node on the loopback interface.
                    await context.grant_permissions(["local-network-access"])
                    await context.route("**/chat/**", answer)
                    return context

                super().__init__(name, base, hosts, launch_with_route)

        return colleagues(self, hosts=hosts, kind=OldColleague)

    async def answer(self, route: Route) -> None:
        name = urlsplit(route.request.url).path.removeprefix("/chat/")
        if self.is_upgraded:
            await route.continue_()
        elif not name:
            await route.fulfill(content_type="text/html", body=self.old_page())
        elif (self.old_files / name).is_file():
            await route.fulfill(path=self.old_files / name)
        else:
            await route.fulfill(status=404)

    def old_page(self) -> str:
        """The recorded page, with the settings of this node."""

        def adapted(found: re.Match[str]) -> str:
            settings = json.loads(html.unescape(found[0])) | {"omemo": self.has_omemo}
            if self.do(1, "domain", "show", DOMAIN).get("directory"):
                settings["login"]["kind"] = "directory"
            return html.escape(json.dumps(settings))

        return re.sub(r'(?<=data-settings=")[^"]+', adapted, (self.old_files / "index.html").read_text())


@pytest.fixture
def released(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, port_offset: int, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Upgradable]:
    """One node, after `found_company`. The indirect parameter "omemo" installs that too."""
    choice = getattr(request, "param", "yes")
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client(choice)))
    site = Upgradable(tmp_path_factory.mktemp("released"), port_offset, has_omemo=choice == "omemo")
    try:
        site.do(1, "init", DOMAIN, "--upload-url", "https://{}:{}".format(*site.at(1, 5443)))
        found_company(site)
        yield site
    finally:
        site.stop()


class OldTab:
    """A tab with the page of 0.7.0."""

    def __init__(self, page: Page) -> None:
        self.page = page

    async def log_in(self, name: str, password: str = PASSWORD, stays: bool = True) -> "OldTab":
        await self.page.locator("input[name=jid]").fill(name)
        await self.page.locator("input[name=password]").fill(password)
        await self.page.locator("input[name=trusted]").set_checked(stays)
        await self.page.locator("input[name=password]").press("Enter")
        await expect(self.page.locator("converse-user-profile")).to_be_attached()
        return self

    @property
    def field(self) -> Locator:
        return self.page.locator("textarea.chat-textarea:visible")

    def message(self, text: str) -> Locator:
        return self.page.locator("converse-chat-message:visible", has=self.page.locator(".chat-msg__text", has_text=text))

    async def open_chat(self, title: str) -> None:
        await self.page.locator("#controlbox .list-item", has_text=title).first.locator(".open-room, .open-chat").click()
        await expect(self.page.locator(".chatbox-title__text:visible").first).to_contain_text(title)

    async def write(self, text: str) -> None:
        await self.field.fill(text)
        await self.field.press("Enter")

    async def sees(self, text: str) -> None:
        await expect(self.message(text)).to_be_visible()

    async def use(self, text: str, action: str) -> None:
        """Chooses an entry in the menu of a message. A pointer could miss it, because new messages move it."""
        await self.message(text).locator(f".chat-msg__action-{action}").dispatch_event("click")

    async def edit(self, text: str, new: str) -> None:
        """Leaves the correction in the field."""
        await self.use(text, "edit")
        await expect(self.field).to_have_value(text)
        await self.field.fill(new)

    async def react(self, text: str, emoji: str) -> None:
        await self.use(text, "reaction")
        await self.message(text).locator(".reaction-item", has_text=emoji).dispatch_event("click")

    async def encrypt(self) -> None:
        # An encrypted message may have closed the lock already.
        lock = self.page.locator(".toggle-omemo[data-disabled=false]:visible")
        await lock.wait_for()
        if not await lock.locator(".fa-lock").count():
            await lock.click()
        await lock.locator(".fa-lock").wait_for()

    async def decide_on_device(self, choice: str) -> None:
        """Chooses "Trusted" or "Untrusted" for the only device of the open chat."""
        await self.page.locator(".chatbox-title__text:visible a.user").click()
        dialog = self.page.locator(".modal.show")
        await dialog.get_by_role("tab", name="OMEMO").click()
        await dialog.get_by_text(choice, exact=True).first.click()
        await self.page.keyboard.press("Escape")
        await dialog.wait_for(state="detached")

    async def is_settled(self) -> None:
        """Waits until the page is online, and nothing is pending in the open chat."""
        await self.page.locator("body:has(#connection:empty):not(:has(.outbox li)) .chat-textarea").first.wait_for()
