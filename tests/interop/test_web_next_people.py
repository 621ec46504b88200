"""What the client in xmpp-node/web-client does for rooms and contacts, and what it tells other apps."""

import re

import pytest
from playwright.async_api import Locator, expect

from harness import eventually
from test_invitations import Site
from web_chat import DOMAIN, NAMES, PASSWORD, ROOMS
from web_next import GENERAL, App, Colleague, colleagues, team
from web_transcript import PATIENCE, archive, connect

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

ANN = f"ann@{DOMAIN}"


def close_group(site: Site) -> None:
    """Later users are strangers."""
    site.do(1, "group", "set", "Everyone", "--everyone=false", *(f"--add-member={it}" for it in NAMES))


async def receipts(site: Site, ann: Colleague, bob: App) -> None:
    site.do(1, "user", "add", "dan", given=PASSWORD)
    request = "<request xmlns='urn:xmpp:receipts'/>"
    stranger = connect(site, "dan")
    stranger.send(f"<message to='{ANN}' type='chat' id='probe'><body>Are you online?</body>{request}</message>")
    await expect(ann.entry("dan")).to_be_visible()

    asked = bob.post("Has this arrived?", request, to=ANN)
    await eventually(lambda: any("<received" in it for it in ann.sent), "the page confirms it", within=PATIENCE)
    assert bob.client.take("{urn:xmpp:receipts}received").find("{*}received").get("id") == asked
    assert not any('id="probe"' in it for it in ann.sent), "a stranger does not learn that she is online"


async def mentions(site: Site, ann: Colleague) -> None:
    text = "😀 @bob, not @bobby or ann@bob"
    await ann.write(text)
    await ann.shows(text)
    references = archive(site, "bob", GENERAL)[-1].stanza.findall("{urn:xmpp:reference:0}reference")
    assert [it.attrib for it in references] == [{"type": "mention", "begin": "2", "end": "6", "uri": f"xmpp:bob@{DOMAIN}"}]


async def nickname(site: Site, ann: Colleague, bob: App) -> None:
    await ann.press("Details", "Change your nickname")
    await ann.dialog.get_by_role("textbox").fill("chief")
    await ann.press("Save")
    await eventually(lambda: any("<value>chief<" in it for it in ann.sent), "the page reserves it", within=PATIENCE)
    await ann.write("Good night")
    await ann.is_settled()
    await ann.log_out()

    await eventually(lambda: not site.do(1, "user", "show", "ann").get("devices"), "she has left", within=PATIENCE)
    bob.client.send(f"<presence to='{GENERAL}/chief'/>")
    bob.client.take("{*}error/{*}conflict")


async def test_other_apps_and_people_learn_what_they_need(team: Site) -> None:
    close_group(team)
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), App(team, "bob")
        await ann.open_chat("General")
        await receipts(team, ann, bob)
        await mentions(team, ann)
        await nickname(team, ann, bob)


def member(one: Colleague, name: str) -> Locator:
    return one.page.get_by_role("region", name="Details").get_by_role("listitem").filter(has_text=name)


async def filtering(site: Site, ann: Colleague) -> None:
    site.do(1, "user", "import", "-", given="".join(f"temp{number}:{PASSWORD}\n" for number in range(8)))
    await ann.open_chat("General")
    await ann.press("Details")
    await expect(member(ann, "")).to_have_count(len(NAMES) + 8)
    await ann.page.get_by_label("Filter").fill("builder")
    await expect(member(ann, "")).to_have_text(re.compile(NAMES["bob"]))
    await ann.check("filter")


async def ranks(site: Site, ann: Colleague, bob: Colleague) -> None:
    room = f"lobby@{ROOMS}"
    site.do(1, "room", "add", "lobby", "--title", "Lobby", "--owner", ANN)
    fields = {"FORM_TYPE": "http://jabber.org/protocol/muc#roomconfig", "muc#roomconfig_passwordprotectedroom": "1"}
    fields |= {"muc#roomconfig_roomsecret": "sesame", "muc#roomconfig_moderatedroom": "1"}
    form = "".join(f"<field var='{name}'><value>{value}</value></field>" for name, value in fields.items())
    owner = connect(site, "ann")
    owner.set(f"<query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'>{form}</x></query>", room)

    for one in ann, bob:
        await one.page.goto(f"{one.base}/chat/#/room/{room}")
        await one.press("Join")
    # An owner needs no password.
    await bob.page.get_by_label("Password").fill("sesame")
    await bob.check("room-password")
    await bob.press("Join")

    async def change(action: str) -> None:
        await member(ann, "bob").or_(member(ann, NAMES["bob"])).get_by_role("button").click()
        await ann.press(action)
        await expect(ann.dialog).to_be_hidden()

    await ann.press("Details")
    await expect(bob.field).to_be_hidden()
    await change("Allow writing")
    await bob.write("Thank you")
    await ann.shows("Thank you")
    await change("Remove from the room")
    await expect(bob.page.get_by_text("You were removed from this room.")).to_be_visible()

    await bob.press("Join")
    await change("Change to: Administrator")
    await bob.press("Details")
    await expect(bob.page.get_by_role("button", name="Banned people")).to_be_visible()


async def contacts(site: Site, ann: Colleague) -> None:
    """Somebody outside of the group is found by the domain's search."""
    close_group(site)
    site.do(1, "user", "add", "zed", given=PASSWORD)
    site.do(1, "user", "set", "zed", "--display-name", "Zoë Burns")
    site.do(1, "domain", "set", DOMAIN, "--search")
    zed = connect(site, "zed")
    zed.send(f"<presence/><presence to='{ANN}' type='subscribe'/>")
    await ann.page.reload()
    await ann.press("Contacts", "Decline")
    await expect(ann.dialog.get_by_text("Contact requests")).to_have_count(0)

    await ann.choose("burns", "Zoë Burns")
    await ann.press("Details", "Add to contacts", "Groups")
    zed.take(".[@type='subscribe']")
    await ann.dialog.get_by_role("textbox").fill("Suppliers\n\n Sales, north \nSuppliers")
    await ann.check("groups")
    await ann.press("Save")
    await expect(ann.dialog).to_be_hidden()
    roster = connect(site, "ann").get("<query xmlns='jabber:iq:roster'/>")
    assert sorted(it.text for it in roster.find(f".//*[@jid='zed@{DOMAIN}']")) == ["Sales, north", "Suppliers"]


async def test_people_manage_members_and_contacts(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await filtering(team, ann)
        await ranks(team, ann, await colleague("bob"))
        await contacts(team, ann)
