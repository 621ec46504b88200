"""The client in xmpp-node/web-client, in a browser with a real node. Its unit tests cover the model; these cover the flows."""

import asyncio
import re

import pytest
from playwright.async_api import expect

from directories import password
from harness import eventually
from test_invitations import Site
from test_web_login import browsers, sign_on, using_ldap, using_openid
from test_web_writing import PASTE, end_sessions
from web_chat import DOMAIN, NAMES, PASSWORD, ROOMS
from web_network import Network
from web_next import DELETED, GENERAL, App, Colleague, bodies, colleagues, team
from web_transcript import PATIENCE, archive

__all__ = ["team"]

ANN = f"ann@{DOMAIN}"
TYPED = "@bob 2001:db8:100::1 (see step 8) D: 3c:ab:cd <b>bold</b> &amp;"
CODE = "```c\nif (n == 8) return *p;\n```"
#: The first connection of each page breaks before the server has confirmed its session.
EARLY_BREAK = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) {
        send.call(this, text);
        if (!/^<enable .*urn:xmpp:sm:3/.test(text)) return;
        WebSocket.prototype.send = send;
        this.close();
    };
}"""
#: Records notifications in place of showing them.
NOTIFICATIONS = """window.notified = [];
window.Notification = class {
    static permission = "granted";
    constructor(title, { body }) { notified.push(`${title}: ${body}`); }
    close() {}
};"""


async def writing(site: Site, ann: Colleague, bob: App) -> None:
    await ann.write(TYPED)
    await ann.write(CODE)
    await ann.shows(TYPED, "if (n == 8) return *p;")
    bob.post("The printer has 3c:ab:cd:12:10:ff, see `lpstat -p` and *https://example.test/printers*")
    await ann.sees("3c:ab:cd:12:10:ff")

    await ann.use("The printer", "Reply")
    await ann.field.press_sequentially("Thanks @bui")
    await expect(ann.page.get_by_role("option")).to_have_text(re.compile("@bob.*Bob Builder"))
    await ann.check("completion")
    await ann.field.press("Tab")
    await ann.field.press_sequentially(":thumbsu")
    await expect(ann.page.get_by_role("option").first).to_contain_text("👍")
    await ann.field.press("Enter")
    await expect(ann.field).to_have_value("Thanks @bob 👍 ")
    await ann.field.press("Enter")
    await expect(ann.message("Thanks").get_by_role("link")).to_contain_text("The printer has")

    await ann.field.press("ArrowUp")
    await expect(ann.field).to_have_value("Thanks @bob 👍")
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

    texts = await bodies(site)
    assert texts[:2] == [TYPED, CODE]
    assert texts[3:5] == ["Thanks @bob 👍", "Many thanks"], "a reply has no copy of its original"

    bob.post("", "<retract xmlns='urn:xmpp:message-retract:1' id='app-1'/><store xmlns='urn:xmpp:hints'/>")
    await expect(ann.message("Many thanks")).to_contain_text(DELETED)
    await ann.retract(TYPED)
    for _ in "live", "from the archive":
        await ann.shows(DELETED, "if (n == 8) return *p;", DELETED, "Many thanks")
        await ann.page.reload()
    assert any("<resumed" in it for it in ann.received)


async def forgeries(site: Site, ann: Colleague, bob: App) -> None:
    await ann.write("mine")
    await ann.sees("mine")
    await ann.is_settled()
    mine = archive(site, "bob", GENERAL)[-1].stanza
    assert mine.findtext("{*}body") == "mine"

    as_ann = f"<occupant-id xmlns='urn:xmpp:occupant-id:0' id='{mine.find('{*}occupant-id').get('id')}'/>"
    as_ann += f"<x xmlns='http://jabber.org/protocol/muc#user'><item jid='{ANN}'/></x>"

    bob.post("", f"<retract xmlns='urn:xmpp:message-retract:1' id='{mine.get('id')}'/><store xmlns='urn:xmpp:hints'/>{as_ann}")
    bob.post("forged", f"<replace xmlns='urn:xmpp:message-correct:0' id='{mine.get('id')}'/>{as_ann}")
    bob.post("nested", "<y xmlns='urn:example'><error xmlns='http://etherx.jabber.org/streams'/></y>")
    for _ in "live", "from the archive":
        await ann.sees("nested")
        await ann.sees("mine")
        await expect(ann.message("forged")).to_contain_text(NAMES["bob"])
        await ann.page.reload()


async def unread(ann: Colleague, bob: App) -> None:
    await ann.open_chat(NAMES["cyd"])
    bob.post("the needle is here")
    for number in range(70):
        bob.post(f"line {number}")
    bob.post("@ann please sign")
    bob.post("Call me", to=ANN)

    for is_reloaded in False, True:
        await expect(ann.entry("General")).to_have_text(re.compile("Unread1$"))
        await expect(ann.entry(NAMES["bob"])).to_have_text(re.compile("Unread1$"))
        await expect(ann.page).to_have_title("(2) Example Ltd")
        if not is_reloaded:
            assert await ann.page.evaluate("notified") == ["Bob Builder in General: @ann please sign", "Bob Builder: Call me"]
            await ann.page.reload()
    await ann.page.goto(ann.base + "/chat/#/")
    await ann.check("list")

    await ann.entry("General").click()
    await expect(ann.message("please sign")).to_be_in_viewport()
    await expect(ann.page).to_have_title("(1) Example Ltd")
    await ann.press("First new message")
    await expect(ann.message("the needle")).to_be_in_viewport()
    await expect(ann.log.get_by_text("New messages").locator("+ article")).to_contain_text("the needle")
    await ann.check("unread")

    await ann.page.keyboard.press("Alt+ArrowUp")
    await ann.shows("Call me")
    await expect(ann.page).to_have_title("Example Ltd")


async def searching(ann: Colleague) -> None:
    await ann.press("Search messages")
    await ann.dialog.get_by_label("Words").fill("needle")
    await ann.page.keyboard.press("Enter")
    hit = ann.dialog.get_by_role("link")
    await expect(hit).to_contain_text("the needle is here")
    await ann.check("search")
    await hit.click()

    for _ in "found", "linked":
        await expect(ann.message("the needle")).to_be_in_viewport()
        await ann.page.reload()
    await ann.press("Newest messages")
    await expect(ann.message("please sign")).to_be_in_viewport()


async def erasure(site: Site, ann: Colleague, bob: App) -> None:
    site.do(1, "room", "clear", "general", "--yes")
    await expect(ann.message("please sign")).to_have_count(0)

    bob.post("the list of salaries")
    await ann.sees("salaries")
    await ann.close()
    site.do(1, "room", "clear", "general", "--yes")
    await eventually(lambda: not archive(site, "bob", GENERAL), "the archive is empty", within=PATIENCE)
    bob.post("a fresh start")

    await ann.open(f"/chat/#/room/{GENERAL}")
    await ann.shows("a fresh start")
    assert "salaries" not in await ann.stored()


@pytest.mark.ceiling(300)
async def test_a_day_in_a_room_shows_what_the_archive_has(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann", scripts=[NOTIFICATIONS]), App(team, "bob")
        await ann.open_chat("General")
        await writing(team, ann, bob)
        await forgeries(team, ann, bob)
        await unread(ann, bob)
        await searching(ann)
        await erasure(team, ann, bob)


async def tunnel(site: Site, ann: Colleague, network: Network) -> None:
    """Texts and a file wait through a break, a closed browser and the end of the session."""
    network.lose("up", "down")
    await ann.write("In a tunnel")
    await expect(ann.page.get_by_text("Reconnecting…")).to_be_visible()
    await ann.attach("contract.pdf", b"signed")
    await expect(ann.message("contract.pdf")).to_contain_text("Sending…")
    await ann.write("Never mind")
    await ann.correct("Never mind", "Never, really")
    await ann.retract("Never, really")
    await expect(ann.dialog).to_be_hidden()
    await ann.field.fill("A draft")
    await ann.check("pending")

    await ann.close()
    end_sessions(site)
    network.reset()
    await ann.open(f"/chat/#/room/{GENERAL}")
    await ann.shows("In a tunnel", "contract.pdf")
    await expect(ann.field).to_have_value("A draft")


async def lost_answers(site: Site, ann: Colleague, network: Network, room: str) -> None:
    """Each text arrives once, whichever direction is lost, and whether or not the session survives."""
    before = await bodies(site, room)
    for direction, is_resumed in ("up", True), ("down", True), ("up", False), ("down", False):
        text = f"{direction} {is_resumed}"
        await ann.is_settled()
        network.lose(direction)
        await ann.write(text)
        await eventually(lambda text=text: any(text in it for it in ann.sent), "the page sends it", within=PATIENCE)
        while direction == "down" and text not in await bodies(site, room):
            await asyncio.sleep(0.1)

        if not is_resumed:
            end_sessions(site)
        ann.sent.clear()
        network.reset()
        before.append(text)
        await ann.shows(*(it.split("/")[-1] for it in before))
    assert await bodies(site, room) == before


async def refusals(site: Site, ann: Colleague) -> None:
    await ann.write("€" * 100_000)
    await expect(ann.page.get_by_text("This is too long")).to_be_visible()
    await expect(ann.field).to_have_value("€" * 100_000)

    site.do(1, "user", "rename", "cyd", "cydney", "--yes")
    await ann.write("Are you \x1b[1mthere\x07?")
    await expect(ann.message("Are you there?")).to_contain_text("Not sent. This address does not exist")
    await ann.page.reload()
    await expect(ann.message("Are you there?").last).to_contain_text("Not sent")
    await ann.check("failed")

    site.do(1, "user", "rename", "cydney", "cyd", "--yes")
    await ann.press("Send again")
    await eventually(lambda: archive(site, "cyd")[-1].stanza.findtext("{*}body") == "Are you there?", "it arrives", within=PATIENCE)


async def refused_original(site: Site, ann: Colleague, network: Network) -> None:
    await ann.is_settled()
    network.lose("up", "down")
    await ann.write("Come at eight")
    await ann.correct("Come at eight", "Come at nine")
    site.do(1, "user", "rename", "cyd", "cydney", "--yes")
    network.reset()
    await expect(ann.message("Come at nine").last).to_contain_text("Send the original of this correction first.")

    site.do(1, "user", "rename", "cydney", "cyd", "--yes")
    for text in "Come at eight", "Come at nine":
        again = ann.message(text).get_by_role("button", name="Send again")
        await again.click()
        await expect(again).to_have_count(0)
    await ann.is_settled()
    assert (await bodies(site, ""))[-2:] == ["Come at eight", "Come at nine"]


async def without_archive(site: Site, ann: Colleague) -> None:
    room = f"quiet@{ROOMS}"
    site.do(1, "room", "add", room, "--private", "--title", "Quiet", "--owner", ANN, "--member", f"bob@{DOMAIN}")
    site.do(1, "room", "set", room, "--archived=false")
    await ann.open_chat("Quiet")
    await ann.write("off the record")
    await ann.shows("off the record")
    App(site, "bob", room).post("understood")

    await ann.retract("off the record")
    await ann.shows(DELETED, "understood")
    await ann.page.reload()
    await ann.shows(DELETED, "understood")
    assert "off the record" not in await ann.stored()


@pytest.mark.ceiling(300)
async def test_no_break_loses_or_doubles_an_action_and_a_logout_erases_it(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann = await colleague("ann", scripts=[EARLY_BREAK])
        await ann.open_chat("General")
        await tunnel(team, ann, network)
        await lost_answers(team, ann, network, GENERAL)
        await ann.open_chat(NAMES["cyd"])
        await lost_answers(team, ann, network, "")
        await refusals(team, ann)
        await refused_original(team, ann, network)
        await without_archive(team, ann)

        first = await ann.new_tab()
        await ann.open_chat("General")
        await ann.field.fill("A drafted secret")
        await ann.log_out()
        await expect(first.get_by_label("Password")).to_be_visible()
        assert not re.search('secret|understood|"ck', await ann.stored())


async def new_room(site: Site, ann: Colleague, bob: Colleague) -> None:
    await ann.press("Join or create a room")
    await ann.check("rooms")
    await ann.press("Create a room")
    await ann.dialog.get_by_label("Name").fill("Café plans")
    await ann.press("Create")
    await expect(ann.entry("Café plans")).to_be_visible()
    assert site.do(1, "room", "show", "cafe-plans")

    await ann.press("Details", "Invite people")
    await ann.choose("bob", NAMES["bob"])
    await expect(ann.page.get_by_text("Bob Builder is invited.")).to_be_visible()
    await ann.press("Close", "Change the topic")
    await ann.dialog.get_by_role("textbox").fill("The <b>agenda</b>")
    await ann.press("Save")

    await expect(bob.entry("Café plans")).to_be_visible()
    await bob.open_chat("Café plans")
    await expect(bob.page.get_by_text("The <b>agenda</b>")).to_be_visible()
    await bob.press("Details", "Mute")
    await expect(bob.entry("Café plans")).to_contain_text("Muted")
    await bob.press("Change your nickname")
    await bob.dialog.get_by_role("textbox").fill("boss")
    await bob.press("Save")
    await expect(bob.dialog).to_be_hidden()
    await bob.write("spam")

    await ann.retract("spam")
    await bob.shows("A moderator has deleted this message.")
    await ann.check("details")
    await ann.press("Room settings")
    await ann.dialog.get_by_label(re.compile("description", re.IGNORECASE)).fill("For trials")
    await ann.check("settings")
    await ann.press("Save")
    await expect(bob.page.get_by_text("For trials")).to_be_visible()

    await ann.page.get_by_role("region", name="Details").get_by_role("button", name=NAMES["bob"]).click()
    await expect(ann.dialog).to_contain_text("@boss")
    await ann.check("member")
    await ann.press("Ban")
    await expect(bob.page.get_by_text("You are banned from this room.")).to_be_visible()
    await ann.press("Banned people", "Lift the ban", "Close", "Delete the room", "Delete")
    await expect(ann.entry("Café plans")).to_have_count(0)


async def contacts(ann: Colleague, bob: Colleague) -> None:
    await ann.press("Your account")
    await ann.dialog.get_by_label("Status message").fill("At lunch")
    await ann.check("account")
    await ann.press("Set the status")
    await bob.open_chat(NAMES["ann"])
    await expect(bob.page.get_by_role("main")).to_contain_text("At lunch")

    await ann.press("Your account", "Edit your profile")
    await ann.dialog.get_by_label("Job title").fill("Buyer")
    picture = await ann.page.screenshot(clip={"x": 0, "y": 0, "width": 99, "height": 99})
    await ann.dialog.get_by_label("Picture").set_input_files({"name": "me.png", "mimeType": "image/png", "buffer": picture})
    await ann.press("Save")
    await expect(ann.page.get_by_role("button", name="Your account").locator("img")).to_have_js_property("naturalWidth", 192)

    await bob.page.reload()
    await bob.press("Details")
    await expect(bob.page.get_by_role("main")).to_contain_text(re.compile("At lunch.*Buyer"))
    await bob.press("Remove from contacts")
    await expect(bob.page.get_by_text("Colleagues stay")).to_be_visible()
    await bob.press("Block")
    await expect(bob.page.get_by_text("You have blocked this person.")).to_be_visible()
    await bob.press("Contacts")
    await bob.check("contacts")
    await bob.press("Unblock", "Close")
    await expect(bob.field).to_be_visible()


@pytest.mark.ceiling(300)
async def test_people_manage_rooms_contacts_and_profiles(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        await new_room(team, ann, bob)
        await contacts(ann, bob)

        await ann.page.add_init_script("Object.defineProperty(navigator, 'languages', { value: ['nl', 'de-AT'] })")
        await ann.page.reload()
        await expect(ann.page.get_by_role("navigation", name="Unterhaltungen")).to_be_visible()


async def strangers(site: Site, ann: Colleague) -> None:
    """Without the group, nobody is a contact."""
    site.do(1, "group", "remove", "Everyone", "--yes")
    site.do(1, "room", "add", "lobby", "--title", "Lobby", "--owner", f"bob@{DOMAIN}")
    site.do(1, "user", "add", "dan", given=PASSWORD)
    dan = App(site, "dan", f"lobby@{ROOMS}")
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
    await ann.write("Hello lobby")
    await ann.shows("Hello lobby")

    dan.post("forged", f"<x xmlns='http://jabber.org/protocol/muc#user'><item jid='{ANN}'/></x>")
    dan.post("a whisper", to=f"{dan.room}/ann")
    await ann.entry("dan (Lobby)").click()
    await ann.write("whispered back")
    for _ in "live", "from the archive":
        await ann.shows("a whisper", "whispered back")
        await ann.page.reload()

    await ann.open_chat("Lobby")
    await ann.shows("Hello lobby", "forged")
    await expect(ann.message("forged")).not_to_contain_text(NAMES["ann"])
    await ann.press("Details", "Leave the room", "Leave")
    await expect(ann.conversations.get_by_role("link", name=re.compile("^Lobby"))).to_have_count(0)
    await ann.press("Join or create a room")
    await ann.choose("lob", "Lobby")
    await expect(ann.field).to_be_visible()


async def other_devices(site: Site, ann: Colleague) -> None:
    phone, bob = App(site, "ann", f"lobby@{ROOMS}"), App(site, "bob", f"lobby@{ROOMS}")
    bob.post("Read this on the phone", to=ANN)
    await expect(ann.entry("bob")).to_contain_text("Unread")
    phone.post("Done", to=f"bob@{DOMAIN}")
    await expect(ann.entry("bob")).not_to_contain_text("Unread")

    phone.client.set("<prefs xmlns='urn:xmpp:mam:2' default='never'><always/><never/></prefs>")
    await ann.open_chat("bob")
    bob.post("not archived", to=ANN)
    await ann.sees("not archived")
    await ann.write("nor is this")
    await ann.is_settled()
    bob.post("for the phone", "<encrypted xmlns='eu.siacs.conversations.axolotl'><payload>AA==</payload></encrypted>", to=ANN)
    for _ in "live", "from the browser":
        await ann.shows("Read this on the phone", "Done", "not archived", "nor is this", re.compile("this page cannot decrypt"))
        await ann.page.reload()

    picture = list(await ann.page.screenshot(clip={"x": 0, "y": 0, "width": 200, "height": 99}))
    assert await ann.field.evaluate(PASTE, ["1\t2", picture]), "the browser inserts the text"
    await ann.field.evaluate(PASTE, ["", picture])
    await expect(ann.dialog.locator("img")).to_have_js_property("naturalWidth", 200)
    await ann.check("paste")
    await ann.press("Send")
    await expect(ann.log.get_by_role("img", name="image.png")).to_have_js_property("naturalWidth", 200)


async def invitation(site: Site, ann: Colleague) -> None:
    """Ann invites a new user, who arrives logged in."""
    site.do(1, "user", "invitation", "set", "--inviter", ANN)
    await ann.press("Your account", "Server commands", "Invite a contact")
    await expect(ann.dialog).to_contain_text("/invite/")
    await ann.check("command")
    await ann.press("Close")
    await ann.log_out()

    await ann.page.evaluate("password => sessionStorage.setItem('invitation-password', password)", PASSWORD)
    await ann.to("/chat/?#user=dan@example.test")
    await expect(ann.page.get_by_role("button", name="Your account")).to_contain_text("dan")


@pytest.mark.ceiling(300)
async def test_strangers_other_devices_and_invitations(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await strangers(team, ann)
        await other_devices(team, ann)
        await invitation(team, ann)


async def with_passwords(site: Site, ann: Colleague) -> None:
    await ann.try_login("ann", "wrong")
    await expect(ann.page.get_by_role("alert")).to_have_text("Your name or password is incorrect.")
    await ann.check("login")
    await ann.page.get_by_label("Stay logged in").uncheck()
    await ann.log_in()
    await ann.page.reload()
    await ann.open_chat("General")
    await ann.write("For one tab")
    await ann.shows("For one tab")
    first = await ann.new_tab()
    await first.close()

    await ann.log_in("Ann")
    first = await ann.new_tab()
    await ann.press("Your account", "Change your password")
    for label in "New password", "Repeat it":
        await ann.dialog.get_by_label(label).fill("a-new-password")
    await ann.press("Save")
    await expect(ann.page.get_by_text("Your new password is set.")).to_be_visible()
    await ann.page.close()
    ann.page = first
    await ann.open_chat("General")
    await ann.write("Still here")
    await ann.shows("For one tab", "Still here")
    assert not re.search(f"{PASSWORD}|a-new-password", await ann.stored())

    # The next holder of the name gets nothing of hers.
    await ann.field.fill("A private draft")
    site.do(1, "user", "rename", "ann", "anne", "--yes")
    await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()
    site.do(1, "user", "add", "ann", given=PASSWORD)
    await ann.log_in()
    assert "A private draft" not in await ann.stored()


@pytest.mark.ceiling(300)
async def test_each_kind_of_login_lasts_until_it_is_ended(team: Site, free_ports: int) -> None:
    async with colleagues(team, hosts=["127.0.0.1"]) as colleague:
        ann = await colleague("ann", log_in=False)
        await with_passwords(team, ann)

        with using_ldap(team, free_ports + 10):
            await ann.page.reload()
            await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()
            await ann.log_in("bob", password("bob"))
            await ann.page.reload()
            await ann.open_chat("General")
            assert password("bob") not in await ann.stored()
            assert len(browsers(team, "bob")) == 1
            await ann.log_out()
            assert not browsers(team, "bob")


@pytest.mark.ceiling(300)
async def test_single_sign_on_is_repeated_after_an_expiry_but_not_after_a_lock_out(team: Site, free_ports: int) -> None:
    with using_openid(team, free_ports + 10, "https://{}:{}".format(*team.at(1, 5443))):
        async with colleagues(team, hosts=["127.0.0.1"]) as colleague:
            ann = await colleague("ann", log_in=False)
            await ann.to("/chat/?code=another&state=another")
            await expect(ann.page.get_by_role("alert")).to_contain_text("This tab has not started it.")
            await sign_on(ann)

            (first,) = browsers(team, "ann")
            await ann.to("/invite/apps")
            await ann.page.evaluate('localStorage.login = localStorage.login.replace(/"expires":\\d+/, \'"expires":0\')')
            team.do(1, "user", "revoke-device", "ann", first)
            await ann.to("/chat/")
            await eventually(lambda: browsers(team, "ann") not in ([], [first]), "the page gets a new token", within=PATIENCE)
            await expect(ann.entry("General")).to_be_visible()

            team.do(1, "user", "lock-out", "ann", "--yes")
            await expect(ann.page.get_by_role("button", name="single sign-on")).to_be_visible()


async def write_offline(ann: Colleague, network: Network, text: str) -> None:
    await ann.open_chat("General")
    network.lose("up", "down")
    await ann.write(text)
    await ann.attach("notes.txt", text.encode())
    await expect(ann.message("notes.txt").last).to_contain_text("Sending…")
    await ann.field.fill(f"A draft after {text}")


@pytest.mark.ceiling(300)
async def test_unsent_messages_follow_a_renamed_account_until_anybody_logs_out(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann = await colleague("ann")
        await write_offline(ann, network, "the wedding")
        team.do(1, "user", "rename", "ann", "anne", "--yes")
        network.reset()
        await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()

        await ann.log_in("anne")
        await expect(ann.field).to_have_value("A draft after the wedding")
        for text in "the wedding", "notes.txt":
            await ann.message(text).get_by_role("button", name="Send again").click()
        await ann.shows("the wedding", "notes.txt")

        await write_offline(ann, network, "the dismissal")
        team.do(1, "user", "lock-out", "anne", "--yes", given="a-new-password")
        network.reset()
        await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()

        await ann.log_in("bob")
        await ann.shows("the wedding", "notes.txt")
        await expect(ann.field).to_be_empty()
        assert "the dismissal" in await ann.stored()
        await ann.log_out()
        assert not re.search("dismissal|wedding", await ann.stored())
