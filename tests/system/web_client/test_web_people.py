"""How people appear in the web client, how its user manages contacts, and what others learn of that user."""

import re

import pytest
from playwright.async_api import expect

from test_invitations import Site
from web_apps import App, say
from web_chat import ANN, BOB, DOMAIN, GENERAL, NAMES, PASSWORD, ROOMS, Colleague, close_group, colleagues, team
from web_transcript import connect

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)


async def profiles(ann: Colleague, bob: Colleague) -> None:
    await ann.press("Your account")
    await ann.dialog.get_by_label("Status message").fill("At <b>lunch</b>")
    await ann.check("account")
    await ann.press("Set the status")
    await expect(ann.page.get_by_role("button", name="Your account")).to_contain_text("At <b>lunch</b>")
    await bob.open_chat(NAMES["ann"])
    await expect(bob.page.get_by_role("main")).to_contain_text("At <b>lunch</b>")

    await ann.press("Your account", "Edit your profile")
    await ann.dialog.get_by_label("Job title").fill("Buyer")
    picture = await ann.page.screenshot(clip={"x": 0, "y": 0, "width": 99, "height": 99})
    await ann.dialog.get_by_label("Picture").set_input_files({"name": "me.png", "mimeType": "image/png", "buffer": picture})
    await ann.press("Save")
    await expect(ann.page.get_by_role("button", name="Your account").locator("img")).to_have_js_property("naturalWidth", 192)

    await bob.page.reload()
    await bob.press("Details")
    await expect(bob.page.get_by_role("main")).to_contain_text(re.compile("At <b>lunch.*ann@.*Buyer"))


async def colleague_as_contact(site: Site, bob: Colleague) -> None:
    await bob.press("Remove from contacts")
    await expect(bob.page.get_by_text("Colleagues stay")).to_be_visible()
    await bob.press("Block")
    await expect(bob.page.get_by_text("You have blocked this person.")).to_be_visible()
    await bob.press("Contacts")
    await bob.check("contacts")
    await bob.press("Unblock", "Close")

    await bob.says("A private word")
    await expect(bob.entry(NAMES["ann"])).to_be_visible()
    await bob.press("Remove from the list")
    await expect(bob.entry(NAMES["ann"])).to_have_count(0)

    # After a reload, the mark of General shows that the page has the server's list.
    say(site, "cyd", GENERAL, "Hello")
    await bob.has_unread("General")
    await bob.page.reload()
    await bob.has_unread("General")
    await expect(bob.entry(NAMES["ann"])).to_have_count(0)
    await bob.open_chat(NAMES["ann"])
    await bob.shows("A private word")


async def names(site: Site, ann: Colleague) -> None:
    await ann.open_chat("General")
    await ann.press("Details")
    site.do(1, "user", "set", "bob", "--display-name", "Robert Builder")
    await expect(ann.member("Robert Builder")).to_be_visible()

    await ann.field.press_sequentially("@rob")
    await ann.page.get_by_role("option", name="Robert Builder").click()
    await expect(ann.field).to_have_value("@bob ")
    await ann.says("Good morning")

    say(site, "bob", GENERAL, "Before my rename")
    await expect(ann.message("Before my rename")).to_contain_text("Robert Builder")
    site.do(1, "user", "rename", "bob", "robert", "--yes")
    site.do(1, "user", "add", "bob", given=PASSWORD)
    site.do(1, "user", "set", "bob", "--display-name", "Bob Newman")
    say(site, "bob", GENERAL, "I am new")

    await ann.page.reload()
    authors = [NAMES["cyd"], NAMES["ann"], "Robert Builder", "Bob Newman"]
    await expect(ann.log.get_by_role("article").get_by_role("strong")).to_have_text(authors)
    await expect(ann.page.get_by_role("button", name="Your account")).to_contain_text(NAMES["ann"])
    await ann.press("Details")
    for name in authors:
        await expect(ann.member(name)).to_have_count(1)
    await expect(ann.member("")).to_have_count(len(authors))


async def renamed_colleague(site: Site, ann: Colleague) -> None:
    """The chat with the new address is empty, although it has an unread message."""
    say(site, "cyd", ANN, "Call me Cydney")
    await ann.has_unread(NAMES["cyd"], 1)
    site.do(1, "user", "rename", "cyd", "cydney", "--yes")

    await ann.page.reload()
    await ann.entry(NAMES["cyd"]).click()
    earlier = ann.log.get_by_role("link", name=f"Earlier messages with cyd@{DOMAIN}")
    await expect(earlier).to_be_visible()

    await ann.says("Hello Cydney")
    await ann.page.reload()
    await earlier.click()
    await ann.shows("Call me Cydney")


async def test_colleagues_appear_by_their_names_and_profiles(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        await profiles(ann, bob)
        await colleague_as_contact(team, bob)
        await bob.close()
        await names(team, ann)
        await renamed_colleague(team, ann)

        await ann.page.add_init_script("Object.defineProperty(navigator, 'languages', { value: ['nl', 'de-AT'] })")
        await ann.page.reload()
        await expect(ann.page.get_by_role("navigation", name="Unterhaltungen")).to_be_visible()


async def receipts(ann: Colleague, bob: App, dan: App) -> None:
    request = "<request xmlns='urn:xmpp:receipts'/>"
    dan.client.send(f"<message to='{ANN}' type='chat' id='probe'><body>Are you online?</body>{request}</message>")
    await expect(ann.entry("dan")).to_be_visible()

    asked = bob.post("Has this arrived?", request, to=ANN)
    await ann.has_sent("<received")
    assert bob.client.take("{urn:xmpp:receipts}received").find("{*}received").get("id") == asked
    assert not any('id="probe"' in it for it in ann.sent), "a stranger does not learn that she is online"

    await ann.open_chat(NAMES["bob"])
    await ann.has_sent(f'<displayed[^>]+"{asked}"')


async def stranger(ann: Colleague, dan: App) -> None:
    dan.client.send(f"<presence to='{ANN}' type='subscribe'/>")
    await ann.press("Contacts", "Accept")
    await ann.choose("dan", "dan")
    await ann.press("Details", "Rename")
    await ann.dialog.get_by_role("textbox").fill("Dan Driver")
    await ann.press("Save")
    await expect(ann.page.get_by_role("heading", name="Dan Driver").first).to_be_visible()

    dan.post("", "<composing xmlns='http://jabber.org/protocol/chatstates'/>", to=ANN)
    await expect(ann.page.get_by_text("Typing: Dan Driver")).to_be_visible()
    dan.post(f"/me suggests xmpp:{dan.room}?join", to=ANN)
    await ann.message("Dan Driver suggests").get_by_role("link").click()
    await ann.check("door")
    await ann.press("Join")
    await ann.says("Hello lobby")

    dan.post("forged", f"<x xmlns='http://jabber.org/protocol/muc#user'><item jid='{ANN}'/></x>")
    dan.post("a whisper", to=f"{dan.room}/ann")
    await ann.entry("dan (Lobby)").click()
    await ann.is_at("dan (Lobby)")
    await ann.write("whispered back")
    for _ in "live", "from the archive":
        await ann.shows("a whisper", "whispered back")
        await ann.page.reload()

    await ann.page.goto(f"{ann.base}/chat/#/room/{dan.room}")
    await ann.shows("Hello lobby", "forged")
    await expect(ann.message("forged")).not_to_contain_text(NAMES["ann"])


async def new_contact(site: Site, ann: Colleague) -> None:
    def stored_groups() -> list[str] | None:
        item = connect(site, "ann").get("<query xmlns='jabber:iq:roster'/>").find(f".//*[@jid='zed@{DOMAIN}']")
        return None if item is None else sorted(it.text for it in item)

    site.do(1, "user", "add", "zed", given=PASSWORD)
    zed = connect(site, "zed")
    zed.send(f"<presence/><presence to='{ANN}' type='subscribe'/>")
    await ann.press("Contacts", "Decline")
    await expect(ann.dialog.get_by_text("Contact requests")).to_have_count(0)

    await ann.choose(f"zed@{DOMAIN}", "zed")
    await ann.is_at("zed")
    await ann.press("Details", "Add to contacts", "Groups")
    zed.take(".[@type='subscribe']")
    await ann.dialog.get_by_role("textbox").fill("Suppliers\n\n Sales, north \nSuppliers")
    await ann.check("groups")
    await ann.press("Save")
    await expect(ann.dialog).to_be_hidden()
    assert stored_groups() == ["Sales, north", "Suppliers"]

    await ann.press("Remove from contacts")
    await expect(ann.page.get_by_role("button", name="Add to contacts")).to_be_visible()
    assert stored_groups() is None


async def invitation(site: Site, ann: Colleague) -> None:
    site.do(1, "user", "invitation", "set", "--inviter", ANN)
    await ann.press("Your account", "Server commands", "Invite a contact")
    await expect(ann.dialog).to_contain_text("/invite/")
    await ann.check("command")


async def test_strangers_learn_little_until_they_are_contacts(team: Site) -> None:
    close_group(team)
    team.do(1, "room", "add", "lobby", "--title", "Lobby", "--owner", BOB)
    team.do(1, "user", "add", "dan", given=PASSWORD)

    async with colleagues(team) as colleague:
        ann, bob, dan = await colleague("ann"), App(team, "bob"), App(team, "dan", f"lobby@{ROOMS}")
        await ann.open_chat("General")
        await receipts(ann, bob, dan)
        await stranger(ann, dan)
        await new_contact(team, ann)
        await invitation(team, ann)
