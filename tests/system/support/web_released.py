"""The node of release 0.7.0 with its web client, a patched Converse.js, and the way from there to this build."""

import gzip
import os
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import Locator, Page, expect

import foreign
from conftest import binaries
from installation import last_release
from test_invitations import Site
from web_chat import DOMAIN, PASSWORD, found_company

CONVERSE = "14.0.0"
CIPHER = "libomemo.esm.min.js", "curve25519_compiled.wasm"


def released_files(choice: str) -> Path:
    """The files that 0.7.0 installs with `XMPP_WEB_CLIENT=choice`. Its own modules are compiled into its node."""
    package = foreign.npm(foreign.INTEROP / "bots/converse") / "node_modules/converse.js/dist"

    def make(place: Path) -> None:
        shutil.copytree(package, place / CONVERSE, ignore=shutil.ignore_patterns("*.map", *(() if choice == "omemo" else CIPHER)))
        for name in "converse.min.js", "converse.min.css", "emoji.json":
            (place / CONVERSE / f"{name}.gz").write_bytes(gzip.compress((package / name).read_bytes()))
        (place / "VERSION").write_text(CONVERSE)

    return foreign.made(f"web-client-0.7.0-{choice}", [], make)


class Upgradable(Site):
    """One node that begins with the programs and the files of 0.7.0."""

    def __init__(self, directory: Path, offset: int, choice: str) -> None:
        super().__init__(directory, offset)
        self.choice, self.files_of_client = choice, directory / "client"
        self.xmpp = last_release() / "xmpp"
        self.install(released_files(choice))

    def install(self, files: Path) -> None:
        """A running node serves them at once."""
        self.files_of_client.unlink(missing_ok=True)
        self.files_of_client.symlink_to(files)

    def restart_with(self, programs: Path) -> None:
        self.do(1, "disable")
        self.xmpp = programs / "xmpp"
        self.do(1, "enable")

    def upgrade(self) -> None:
        """The level stays, as it does until the administrator raises it."""
        self.install(foreign.web_client(self.choice))
        self.restart_with(binaries())


@pytest.fixture
def released(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, port_offset: int, monkeypatch: pytest.MonkeyPatch
) -> Iterator[Upgradable]:
    """One node of 0.7.0, after `found_company`. The indirect parameter "omemo" installs that too."""
    site = Upgradable(tmp_path_factory.mktemp("released"), port_offset, getattr(request, "param", "yes"))
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", os.fspath(site.files_of_client))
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
