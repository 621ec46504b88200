"""How the client in xmpp-node/web-client shows less common messages, and what it keeps through a logout and a restore."""

import io
import re
import wave

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from web_chat import DOMAIN, NAMES, ROOMS
from web_next import App, Colleague, colleagues, team
from web_transcript import PATIENCE

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

ANN = f"ann@{DOMAIN}"
DROP = """(place, text) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([text], "dropped.txt"));
    place.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""


def silence(seconds: int) -> bytes:
    content = io.BytesIO()
    with wave.open(content, "wb") as sound:
        sound.setparams((1, 2, 8000, 0, "NONE", ""))
        sound.writeframes(bytes(16_000 * seconds))
    return content.getvalue()


async def texts(ann: Colleague, bob: App) -> None:
    bob.post("The butler did it", "<spoiler xmlns='urn:xmpp:spoiler:0'>The ending</spoiler>")
    await expect(ann.log.get_by_text("The ending")).to_be_visible()
    await expect(ann.log.get_by_text("The butler")).to_be_hidden()
    await ann.log.get_by_text("The ending").click()
    await expect(ann.log.get_by_text("The butler")).to_be_visible()

    first = bob.post("At eight")
    bob.post("At `nine`", f"<replace xmlns='urn:xmpp:message-correct:0' id='{first}'/>")
    await ann.press("Edited")
    await expect(ann.dialog.locator(".text")).to_have_text(["At eight", re.compile("At `?nine")])
    await ann.check("versions")
    await ann.press("Close")

    await ann.context.grant_permissions(["clipboard-read", "clipboard-write"])
    await ann.use("nine", "Copy text")
    await ann.page.wait_for_function("async () => await navigator.clipboard.readText() === 'At `nine`'")
    await ann.use("nine", "Copy link")
    await ann.page.goto(await ann.page.evaluate("navigator.clipboard.readText()"))
    await expect(ann.log.locator("article.linked")).to_contain_text("nine")


async def files(site: Site, ann: Colleague) -> None:
    await ann.attach("memo.wav", silence(2), "audio/wav")
    await expect(ann.log.locator("audio")).to_have_js_property("duration", 2)

    await ann.log.evaluate(DROP, "by accident?")
    await expect(ann.dialog).to_contain_text("dropped.txt")
    await ann.press("Send")
    link = ann.log.get_by_role("link", name="dropped.txt")
    await expect(link).to_have_attribute("href", re.compile("/upload/"))

    site.do(1, "abuse", "delete-file", await link.get_attribute("href"), "--yes")
    await ann.page.reload()
    await ann.sees("The file “dropped.txt” has expired or was removed.")
    await ann.check("files")


async def one_chat(ann: Colleague, bob: App) -> None:
    asked = bob.post("The butler has called", to=ANN)
    await ann.open_chat(NAMES["bob"])
    await eventually(lambda: any(re.search(f'<displayed[^>]+"{asked}"', it) for it in ann.sent), "bob learns of it", within=PATIENCE)

    await ann.press("Search this chat")
    await ann.dialog.get_by_label("Words").fill("butler")
    await ann.page.keyboard.press("Enter")
    await expect(ann.dialog.get_by_role("link")).to_have_text([re.compile("has called")])


async def test_spoilers_versions_and_files_are_shown_and_found(team: Site) -> None:
    team.do(1, "cluster", "contacts", "--set", "support=mailto:help@example.test")
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann", log_in=False), App(team, "bob")
        await ann.page.get_by_text("Forgot your password?").click()
        await expect(ann.page.get_by_role("link", name="help@example.test")).to_be_visible()

        await ann.log_in()
        await ann.open_chat("General")
        await texts(ann, bob)
        await files(team, ann)
        await one_chat(ann, bob)


async def test_a_text_that_only_the_browser_has_outlasts_a_restore_and_a_chosen_logout(team: Site) -> None:
    key, backup = team.directory / "backup.key", team.directory / "xmpp.backup"
    team.do(1, "room", "add", f"quiet@{ROOMS}", "--private", "--title", "Quiet", "--owner", ANN)
    team.do(1, "room", "set", f"quiet@{ROOMS}", "--archived=false")

    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await ann.open_chat("General")
        await ann.write("before the backup")
        await ann.shows("before the backup")
        team.do(1, "backup", backup, "--recipient", team.do(1, "backup", "key", key)["recipient"])
        for chat, text in ("Quiet", "off the record"), ("General", "after the backup"):
            await ann.open_chat(chat)
            await ann.write(text)
            await ann.sees(text)
            await ann.is_settled()

        # A node that waits for its restore refuses every login, which must not end this one.
        team.do(1, "reset", "--force", "--yes")
        team.do(1, "init", DOMAIN, "--for-restore")
        await ann.write("during the restore")
        for _ in range(2):
            await ann.page.wait_for_event("websocket")
        team.do(1, "restore", backup, "--identity", key)
        await ann.is_settled()
        await ann.shows("before the backup", "during the restore")

        await ann.press("Your account", "Log out")
        await ann.dialog.get_by_label("Keep my messages").check()
        await ann.check("logout")
        async with ann.page.expect_event("load"):
            await ann.press("Log out")
        await ann.log_in()
        await ann.open_chat("Quiet")
        await ann.shows("off the record")
