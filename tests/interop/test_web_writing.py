"""No input blocks the web client, and what a user has written stays until the server has it or the user logs out."""

import asyncio
import re

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from test_web_session import stored
from web_chat import DOMAIN, NAMES, ROOMS, Employee, company, employees
from web_network import Network
from web_transcript import PATIENCE, archive, connect

__all__ = ["company"]

PASTE = """(field, [text, picture]) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([new Uint8Array(picture)], "image.png", { type: "image/png" }));
    if (text) clipboardData.setData("text/plain", text);
    return field.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
}"""


def texts(site: Site) -> list[str]:
    return [it.stanza.findtext("{*}body") for it in archive(site, "bob", f"general@{ROOMS}")]


async def odd_input(ann: Employee) -> None:
    # Each has fewer characters than a stanza may have bytes.
    for text in "€€€€€€€€€ " * 10_000, "&& " * 25_000:
        await ann.write(text)
        await expect(ann.page.get_by_text("This message is too long").last).to_be_visible()
        assert await ann.field.input_value() == text
    await ann.check("too-long")

    await ann.write("\x1b[1;31mFAILED\x1b[0m \x07twice\uffff")
    await expect(ann.page.get_by_text("Control characters cannot")).to_be_visible()
    await ann.sees("FAILED twice")

    await ann.page.get_by_role("button", name="Search").click()
    await ann.dialog.locator("input").first.fill("bell\x07ringer")
    await ann.page.keyboard.press("Enter")
    await expect(ann.page.get_by_text("This text has control characters")).to_be_visible()
    await ann.dialog.get_by_role("button", name="Close").click()

    await ann.field.fill("にほん")
    await ann.field.dispatch_event("keydown", {"key": "Enter", "isComposing": True})
    await expect(ann.field).to_have_value("にほん")

    picture = list(await ann.page.screenshot(clip={"x": 0, "y": 0, "width": 200, "height": 99}))
    assert await ann.field.evaluate(PASTE, ["1\t2", picture]), "the browser inserts the text"
    await ann.field.evaluate(PASTE, ["", picture])
    await expect(ann.dialog.locator("img")).to_have_js_property("naturalWidth", 200)
    await ann.check("paste")
    await ann.dialog.get_by_role("button", name="Close").click()
    assert not any("image.png" in it for it in ann.sent)

    await ann.page.reload()
    await expect(ann.field).to_have_value("にほん")


async def offline(site: Site, ann: Employee, network: Network) -> None:
    await ann.is_settled()
    network.lose("up", "down")
    await ann.write("Written in a tunnel")
    await expect(ann.page.locator(".outbox li")).to_have_text(re.compile("tunnel.*Sending"))
    await expect(ann.page.locator("#connection")).to_have_text("Reconnecting…")
    await ann.check("pending")

    async with ann.page.expect_websocket():
        network.reset()
        network.lose("up", "down")
    await ann.write("Still in the tunnel")
    await ann.field.fill("A draft")

    for device in site.do(1, "user", "show", "ann")["devices"]:
        site.do(1, "user", "end-session", "ann", device["resource"])
    network.reset()
    await ann.is_settled()
    await expect(ann.field).to_have_value("A draft")
    await expect(ann.field).to_be_focused()


async def refusal(site: Site, ann: Employee) -> None:
    await ann.open_chat(NAMES["cyd"])
    site.do(1, "user", "rename", "cyd", "cydney", "--yes")
    await ann.write("Are you there?")
    failed = ann.page.locator(".outbox .failed")
    await expect(failed).to_contain_text("Are you there?")

    await ann.page.reload()
    await expect(failed).to_contain_text("Not sent")
    await ann.check("failed")

    site.do(1, "user", "rename", "cydney", "cyd", "--yes")
    await ann.open_chat("General")
    await ann.page.get_by_role("button", name="1 unsent").click()
    await ann.check("unsent")
    await ann.dialog.get_by_role("button", name="Send again").click()
    await eventually(lambda: len(archive(site, "cyd")) == 1, "the second attempt arrives", within=PATIENCE)
    await expect(ann.dialog).to_be_hidden()


async def other_apps(site: Site, ann: Employee) -> None:
    """They reuse ids, correct their corrections, and may forge the id of another message."""
    room = f"apps@{ROOMS}"
    site.do(1, "room", "add", room, "--private", "--title", "Apps", "--owner", f"ann@{DOMAIN}", "--member", f"bob@{DOMAIN}")
    bob = connect(site, "bob")
    bob.send(f"<presence to='{room}/bob'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    bob.take("{*}subject")
    await ann.open_chat("Apps")
    await ann.write("mine")
    own = (await asyncio.to_thread(bob.take, "{*}body")).find("{*}stanza-id").get("id")

    forged = f"<retracted xmlns='urn:xmpp:message-retract:1'><stanza-id xmlns='urn:xmpp:sid:0' by='{room}' id='{own}'/></retracted>"
    bob.send(f"<message to='{room}' type='groupchat'>{forged}<store xmlns='urn:xmpp:hints'/></message>")
    for name, text, target in (1, "spam", 0), (2, "more spam", 1), (3, "one", 0), (3, "2", 0), (4, "too", 3), (5, "two", 4):
        correction = f"<replace xmlns='urn:xmpp:message-correct:0' id='{target}'/>" if target else ""
        bob.send(f"<message to='{room}' type='groupchat' id='{name}'><body>{text}</body>{correction}</message>")
    bob.fence()
    bob.end()

    # The page moves an element like this when two messages have crossed.
    await ann.message("mine").evaluate("it => it.parentNode.insertBefore(it, it.nextSibling)")
    await ann.react("mine", "👍")
    await expect(ann.message("mine").locator(".chat-msg__reaction")).to_be_visible()

    await ann.retract("more spam")
    await has_conversation_of_apps(ann)
    await ann.open_chat("General")


async def has_conversation_of_apps(one: Employee) -> None:
    removed = re.compile("removed a message")
    await expect(one.page.locator(".chat-msg__text, .retraction")).to_have_text(["mine", removed, removed, "one", "two"])


async def logout(ann: Employee, network: Network) -> None:
    await ann.is_settled()
    network.lose("up", "down")
    await ann.write("A pending secret")
    await ann.field.fill("A drafted secret")

    await ann.page.locator("a.show-profile").first.click()
    await ann.dialog.get_by_role("button", name="Log out").click()
    await expect(ann.dialog).to_contain_text("Logging out discards them")
    await ann.page.get_by_label("Keep my messages").check()
    async with ann.page.expect_event("load"):
        await ann.page.locator("dialog [type=submit]").click()
        network.reset()
    assert " secret" not in await stored(ann.page)

    await ann.log_in("bob")
    await ann.open_chat("General")
    await expect(ann.field).to_have_value("")
    await ann.write("This is bob")
    await ann.sees("This is bob")


@pytest.mark.ceiling(600)
@pytest.mark.judge("Converse.js")
async def test_text_survives_odd_input_breaks_and_refusals_but_no_logout(company: Site) -> None:
    async with Network([company.at(1, 5443)]) as network, employees(company, network.url) as employee:
        ann = await employee("ann")
        await ann.open_chat("General")
        await odd_input(ann)
        await offline(company, ann, network)
        await refusal(company, ann)
        await other_apps(company, ann)
        await logout(ann, network)
        await ann.open_chat("Apps")
        await has_conversation_of_apps(ann)

    assert await asyncio.to_thread(texts, company) == ["FAILED twice", "Written in a tunnel", "Still in the tunnel", "This is bob"]
