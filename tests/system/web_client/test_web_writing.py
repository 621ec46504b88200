"""What a user writes in the web client arrives as it was typed, and no input blocks the page."""

import asyncio
import re

import pytest
from playwright.async_api import expect

from approving import approving
from test_invitations import Site
from web_apps import App, bodies
from web_chat import DELETED, DOMAIN, GENERAL, NAMES, Colleague, colleagues, team
from web_transcript import archive

__all__ = ["team"]

TYPED = "@bob 2001:db8:100::1 (see step 8) D: 3c:ab:cd <b>bold</b> &amp;"
CODE = "```c\nif (n == 8) return *p;\n```"
PASTE = """(field, [text, picture]) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([new Uint8Array(picture)], "image.png", { type: "image/png" }));
    if (text) clipboardData.setData("text/plain", text);
    return field.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
}"""
DROP = """(place, text) => {
    const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([text], "dropped.txt"));
    place.dispatchEvent(new DragEvent("drop", { dataTransfer, bubbles: true, cancelable: true }));
}"""
LOAD_SCRIPT = """src => new Promise(resolve => {
    const ended = event => resolve(event.type);
    document.head.append(Object.assign(document.createElement("script"), { src, onload: ended, onerror: ended }));
})"""


async def texts(site: Site, ann: Colleague, bob: App) -> None:
    await ann.write(TYPED)
    await ann.write(CODE)
    await ann.shows(TYPED, "if (n == 8) return *p;")
    await expect(ann.log.locator(".at")).to_have_text(["@bob"])
    bob.post("The printer has 3c:ab:cd:12:10:ff, see `lpstat -p` and *https://example.test/printers*")
    await ann.sees("The printer has 3c:ab:cd:12:10:ff, see")

    await ann.use("The printer", "Reply")
    await ann.field.press_sequentially("Thanks @bui")
    await expect(ann.page.get_by_role("option")).to_have_text(re.compile("@bob.*Bob Builder"))
    await ann.check("completion")
    await ann.field.press("Tab")
    await ann.field.press_sequentially(":thumbsu")
    await expect(ann.page.get_by_role("option").first).to_contain_text("👍")
    await ann.field.press("Enter")
    await ann.press("Insert an emoji", "🙏")
    await expect(ann.field).to_have_value("Thanks @bob 👍 🙏")
    await ann.field.press("Enter")
    await expect(ann.message("Thanks").get_by_role("link")).to_contain_text("The printer has")

    await ann.use("Thanks", "Edit")
    await ann.press("Cancel")
    await expect(ann.field).to_be_empty()
    await ann.field.press("ArrowUp")
    await expect(ann.field).to_have_value("Thanks @bob 👍 🙏")
    await ann.write("Many thanks")
    await expect(ann.message("Many thanks")).to_contain_text(re.compile("The printer has.*Edited"))
    await ann.use("The printer", "React")
    await ann.check("emojis")
    await ann.press("🎉")
    await expect(ann.log.get_by_role("button", name="🎉 1", pressed=True)).to_be_visible()

    await ann.attach("corner.png", await ann.page.screenshot(clip={"x": 0, "y": 0, "width": 360, "height": 120}), "image/png")
    await expect(ann.log.get_by_role("img", name="corner.png")).to_have_js_property("naturalWidth", 360)
    await ann.message("Many thanks").focus()
    await ann.check("room")

    stored = await bodies(site)
    assert stored[:2] == [TYPED, CODE]
    assert stored[3:5] == ["Thanks @bob 👍 🙏", "Many thanks"], "a reply has no copy of its original"

    bob.post("", "<retract xmlns='urn:xmpp:message-retract:1' id='app-1'/><store xmlns='urn:xmpp:hints'/>")
    await expect(ann.message("Many thanks")).to_contain_text(DELETED)
    await ann.retract(TYPED)
    for _ in "live", "from the archive":
        await ann.shows(DELETED, "if (n == 8) return *p;", DELETED, "Many thanks")
        await ann.page.reload()


async def mentions(site: Site, ann: Colleague) -> None:
    await ann.says("😀 @bob, not @bobby or ann@bob")
    references = archive(site, "bob", GENERAL)[-1].stanza.findall("{urn:xmpp:reference:0}reference")
    assert [it.attrib for it in references] == [{"type": "mention", "begin": "2", "end": "6", "uri": f"xmpp:bob@{DOMAIN}"}]


async def odd_input(site: Site, ann: Colleague) -> None:
    # Each has fewer characters than a stanza may have bytes.
    for text in "€€€€€€€€€ " * 10_000, "&& " * 25_000:
        await ann.write(text)
        await expect(ann.page.get_by_text("This is too long")).to_be_visible()
        await expect(ann.field).to_have_value(text)

    await ann.write("\x1b[1;31mFAILED\x1b[0m \x07twice\uffff")
    await expect(ann.page.get_by_text("Control characters cannot")).to_be_visible()
    await ann.sees("FAILED twice")

    await ann.search("bell\x07ringer")
    await expect(ann.dialog.get_by_role("alert")).to_contain_text("This text has control characters")
    await ann.press("Close")

    await ann.field.fill("にほん")
    await ann.field.dispatch_event("keydown", {"key": "Enter", "isComposing": True})
    await ann.is_settled()
    await ann.page.reload()
    await expect(ann.field).to_have_value("にほん")
    assert (await bodies(site))[-2:] == ["😀 @bob, not @bobby or ann@bob", "FAILED twice"]


async def files(ann: Colleague) -> None:
    picture = list(await ann.page.screenshot(clip={"x": 0, "y": 0, "width": 200, "height": 99}))
    assert await ann.field.evaluate(PASTE, ["1\t2", picture]), "the browser inserts the text"
    for button in "Close", "Send":
        await ann.field.evaluate(PASTE, ["", picture])
        await expect(ann.dialog.locator("img")).to_have_js_property("naturalWidth", 200)
        await ann.check("paste")
        assert not any("image.png" in it for it in ann.sent)
        await ann.press(button)
    await expect(ann.log.get_by_role("img", name="image.png")).to_have_js_property("naturalWidth", 200)

    await ann.log.evaluate(DROP, "by accident?")
    await expect(ann.dialog).to_contain_text("dropped.txt")
    await ann.press("Send")
    await expect(ann.log.get_by_role("link", name="dropped.txt")).to_have_attribute("href", re.compile("/upload/"))

    await ann.attach("a.js", b"window.ran = true", "text/javascript")
    script = await ann.log.get_by_role("link", name="a.js").get_attribute("href")
    assert await ann.page.evaluate(LOAD_SCRIPT, script) == "error"

    await ann.page.route("**/upload/**", lambda route: route.abort())
    await ann.attach("plan.pdf", b"x")
    await expect(ann.failed("plan.pdf")).to_contain_text("The upload has failed.")
    await ann.page.unroute("**/upload/**")
    await ann.press("Send again")
    await expect(ann.log.get_by_role("link", name="plan.pdf")).to_be_visible()


async def unapproved(site: Site, ann: Colleague) -> None:
    async def refuse(_: dict) -> dict:
        return {"result": "no", "text": "No <b>offers</b> here."}

    async with approving(refuse) as hook:
        await asyncio.to_thread(site.do, 1, "app", "add", "filter", "--scopes", "history", "--approve", hook.url)
        for chat in NAMES["bob"], "General":
            await ann.open_chat(chat)
            await ann.write("An offer")
            await expect(ann.failed("An offer")).to_contain_text("Not sent. No <b>offers</b> here.")
            await ann.press("Discard")
            await expect(ann.message("An offer")).to_have_count(0)


@pytest.mark.ceiling(300)
async def test_texts_and_files_arrive_as_given_or_the_page_says_why_not(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), App(team, "bob")
        await ann.open_chat("General")
        await texts(team, ann, bob)
        await mentions(team, ann)
        await odd_input(team, ann)
        await files(ann)
        await unapproved(team, ann)
        assert sum("<enabled" in it for it in ann.received) == 1, "each reload has resumed the session"
