"""The main flows of the web client in Debian's Firefox, which Playwright drives by WebDriver BiDi."""

import os
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
from playwright.async_api import async_playwright, expect

import foreign
from test_invitations import Site
from test_omemo import picture
from web_apps import bodies
from web_chat import LAPTOP, NAMES, Colleague, add_room, colleagues, team
from web_network import Network

__all__ = ["team"]

#: Playwright's own preferences switch off updates, telemetry and the lists of harmful sites.
LOOPBACK_ONLY = {
    "network.dns.disabled": True,
    "network.trr.mode": 5,
    "network.proxy.type": 0,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "dom.push.connection.enabled": False,
    "browser.region.network.url": "",
    "browser.region.update.enabled": False,
    "services.settings.server": "data:,",
    "extensions.systemAddon.update.enabled": False,
    "app.normandy.enabled": False,
}


class FirefoxUser(Colleague):
    async def attach(self, name: str, content: bytes, kind: str = "application/octet-stream") -> None:
        """Firefox reports only the first file dialog of an input to Playwright."""
        await self.page.locator("input[type=file]").set_input_files({"name": name, "mimeType": kind, "buffer": content})


@asynccontextmanager
async def in_firefox(site: Site, name: str, base: str) -> AsyncIterator[Colleague]:
    """A browser that shows the login form."""
    foreign.need("firefox-esr")
    program = site.directory / "run-firefox"
    program.write_text(f'#!/bin/sh\nexec "{sys.executable}" "{foreign.INTEROP}/bots/firefox.py" "$@"\n')
    program.chmod(0o755)

    environment = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")} | {"HOME": str(site.directory)}
    options = {
        "channel": "moz-firefox",
        "executable_path": program,
        # Without the variable, a released Firefox ignores the preference for the server of its settings.
        "env": environment | {"MOZ_REMOTE_SETTINGS_DEVTOOLS": "1"},
        "firefox_user_prefs": LOOPBACK_ONLY,
        "ignore_https_errors": True,
        "viewport": LAPTOP,
    }

    async with async_playwright() as playwright:
        hosts = {"127.0.0.1", site.at(1, 5443)[0]}
        one = FirefoxUser(name, base, hosts, lambda: playwright.firefox.launch_persistent_context(site.directory / "firefox", **options))
        try:
            await one.open()
            yield one
        except Exception:
            print("Errors in Firefox:", *one.errors, sep="\n")
            raise
        finally:
            await one.close()
    assert not one.errors


async def converse(ann: Colleague, bob: Colleague, word: str) -> list[str]:
    """Texts, a correction, a reaction and files in the chat that both have open. Returns what it then shows."""
    await ann.write(f"{word} question")
    await bob.sees(f"{word} question")
    await bob.write(f"{word} answer")
    await ann.shows(f"{word} question", f"{word} answer")

    await ann.correct(f"{word} question", f"{word} request")
    await ann.react(f"{word} answer", "👍")
    await expect(bob.log.get_by_role("button", name="👍 1")).to_be_visible()

    for one, other in (ann, bob), (bob, ann):
        await one.attach(f"{one.name}.png", picture(200, 120, b"\x20\x70\xd0"), "image/png")
        await expect(other.log.get_by_role("img", name=f"{one.name}.png")).to_have_js_property("naturalWidth", 200)

    texts = [f"{word} request", f"{word} answer"]
    for one in ann, bob:
        await one.shows(*texts)
    return texts


@pytest.mark.ceiling(400)
@pytest.mark.parametrize("team", ["omemo"], indirect=True)
async def test_the_main_flows(team: Site) -> None:
    room = add_room(team, "Board")

    async with Network([team.at(1, 5443)]) as network, in_firefox(team, "ann", network.url) as ann, colleagues(team) as colleague:
        await ann.log_in()
        bob = await colleague("bob")
        await bob.has_sent("<publish.*axolotl.devicelist")

        for one in ann, bob:
            await one.open_chat("General")
        plain = await converse(ann, bob, "plain")
        await ann.fits()

        # The outbox outlasts a break and the browser.
        network.lose("up", "down")
        await ann.write("written in a tunnel")
        await ann.attach("notes.txt", b"notes")
        await expect(ann.message("notes.txt")).to_contain_text("Sending…")
        await ann.field.fill("a draft")
        await ann.close()
        network.reset()
        await ann.open()
        await ann.open_chat("General")
        for one in ann, bob:
            await one.shows(*plain, "written in a tunnel", "notes.txt")
        await expect(ann.field).to_have_value("a draft")

        for title, other in ("Board", "Board"), (NAMES["bob"], NAMES["ann"]):
            await ann.open_chat(title)
            await bob.open_chat(other)
            await ann.encrypt()
            await bob.encrypt()
            secret = await converse(ann, bob, "secret")

        network.lose("up", "down")
        await ann.write("secret in a tunnel")
        await expect(ann.message("secret in a tunnel")).to_contain_text("Sending…")
        network.reset()
        await ann.shows(*secret, "secret in a tunnel")
        await ann.page.reload()
        await bob.write("secret after the reload")
        for one in ann, bob:
            await one.shows(*secret, "secret in a tunnel", "secret after the reload")

        await ann.log_out()
        await expect(ann.page.get_by_label("Password")).to_be_visible()
        stored = await ann.stored()
        assert "omemo identity" in stored and "secret re" not in stored and '"ck' not in stored

    for archive in "", room:
        assert not any("secret" in it for it in await bodies(team, archive, "bob"))
