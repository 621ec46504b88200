"""The web client shows what the archive has, whatever other apps send."""

import io
import re
import wave

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from web_apps import App, configure
from web_chat import ANN, DELETED, GENERAL, NAMES, ROOMS, TIMEOUT, Colleague, add_room, colleagues, team
from web_transcript import archive, connect

__all__ = ["team"]

#: Keeps a transaction open in each database, as a very slow disk would.
BLOCK_DATABASES = """async () => {
    for (const { name } of await indexedDB.databases()) {
        const opening = indexedDB.open(name);
        await new Promise((done) => { opening.onsuccess = done; });
        const store = opening.result.transaction("values", "readwrite").objectStore("values");
        const again = () => { store.get("").onsuccess = again; };
        again();
    }
}"""

pytestmark = pytest.mark.ceiling(300)

STORE = "<store xmlns='urn:xmpp:hints'/>"
SCROLL_TO_BEGINNING = """() => {
    const log = document.querySelector("[role=log]");
    log.scrollTop = 0;
    return log.textContent.includes("This is the beginning");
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

    await ann.attach("März <b>.pdf", b"x", "application/pdf")
    await ann.is_settled()
    site.do(1, "abuse", "delete-file", await ann.log.get_by_role("link", name="März <b>.pdf").get_attribute("href"), "--yes")
    await ann.page.reload()
    await ann.sees("The file “März <b>.pdf” has expired or was removed.")
    await ann.check("files")


async def erasure(site: Site, ann: Colleague, bob: App) -> None:
    site.do(1, "room", "clear", "general", "--yes")
    await ann.shows()

    bob.post("the list of salaries")
    await ann.sees("salaries")
    await ann.close()
    site.do(1, "room", "clear", "general", "--yes")
    await eventually(lambda: not archive(site, "bob", GENERAL), "the archive is empty", within=TIMEOUT)
    bob.post("a fresh start")

    await ann.open(f"/chat/#/room/{GENERAL}")
    await ann.shows("a fresh start")
    assert "salaries" not in await ann.stored()


async def without_archive(site: Site, ann: Colleague, bob: App) -> None:
    room = add_room(site, "Quiet", "--archived=false")
    await ann.open_chat("Quiet")
    await ann.says("off the record")
    App(site, "bob", room).post("understood")

    await ann.retract("off the record")
    await ann.shows(DELETED, "understood")
    await ann.page.reload()
    await ann.shows(DELETED, "understood")
    assert "off the record" not in await ann.stored()

    await ann.open_chat(NAMES["bob"])
    bob.post("archived", to=ANN)
    connect(site, "ann").set("<prefs xmlns='urn:xmpp:mam:2' default='never'><always/><never/></prefs>")
    bob.post("not archived", to=ANN)
    await ann.sees("not archived")
    await ann.says("nor is this")
    bob.post("for the phone", "<encrypted xmlns='eu.siacs.conversations.axolotl'><payload>AA==</payload></encrypted>", to=ANN)
    for _ in "live", "from the browser":
        await ann.shows("archived", "not archived", "nor is this", re.compile("this page cannot decrypt"))
        await ann.page.reload()


async def reload_before_storing(site: Site, ann: Colleague, bob: App) -> None:
    """The server counts these messages as delivered, and has no archive of them."""
    in_room = App(site, "bob", f"quiet@{ROOMS}")
    await ann.page.evaluate(BLOCK_DATABASES)
    bob.post("first", to=ANN)
    bob.post("second", to=ANN)
    in_room.post("third")
    await eventually(lambda: any(">third<" in it for it in ann.received), "the page has the messages", within=TIMEOUT)

    await ann.page.reload()
    await ann.shows("archived", "not archived", "nor is this", re.compile("this page cannot decrypt"), "first", "second")
    await ann.open_chat("Quiet")
    await ann.shows(DELETED, "understood", "third")


async def test_spoilers_versions_files_erasures_and_chats_without_an_archive(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), App(team, "bob")
        await ann.open_chat("General")
        await texts(ann, bob)
        await files(team, ann)
        await erasure(team, ann, bob)
        await without_archive(team, ann, bob)
        await ann.sees("nor is this")
        await reload_before_storing(team, ann, bob)


async def forgeries(ann: Colleague, bob: App) -> None:
    await ann.says("mine")
    seen = bob.client.take("{*}body")
    own, row = seen.get("id"), seen.find("{*}stanza-id").get("id")

    as_ann = f"<occupant-id xmlns='urn:xmpp:occupant-id:0' id='{seen.find('{*}occupant-id').get('id')}'/>"
    as_ann += f"<x xmlns='http://jabber.org/protocol/muc#user'><item jid='{ANN}'/></x>"
    correction = f"<replace xmlns='urn:xmpp:message-correct:0' id='{own}'/>"
    inner = f"<message xmlns='jabber:client' type='groupchat' from='{GENERAL}/ann'><body>inner</body>{correction}{as_ann}</message>"
    forwarded = f"<forwarded xmlns='urn:xmpp:forward:0'>{inner}</forwarded>"
    moderated = "<moderated xmlns='urn:xmpp:message-moderate:0'><retract xmlns='urn:xmpp:message-retract:0'/></moderated>"
    moderation = f"<y xmlns='urn:example'><apply-to xmlns='urn:xmpp:fasten:0' id='{row}'>{moderated}</apply-to></y>"

    bob.client.send(f"<message to='{GENERAL}/ann' type='normal'>{moderation}</message>")
    bob.post("", f"<retract xmlns='urn:xmpp:message-retract:1' id='{own}'/>{STORE}{as_ann}")
    bob.post("", f"{moderation}<items xmlns='urn:example' node='urn:ietf:params:xml:ns:conference-info'/>")
    bob.post("forged", f"{correction}{as_ann}<result xmlns='urn:example'>{forwarded}</result>")
    bob.post("wrapped", f"<y xmlns='urn:example'><result xmlns='urn:xmpp:mam:2'>{forwarded}</result></y>")
    bob.post("nested", "<y xmlns='urn:example'><error xmlns='http://etherx.jabber.org/streams'/></y>")
    bob.client.send(f"<message to='{GENERAL}' type='groupchat' id='{row}'><body>decoy</body></message>")
    bob.post("", f"<reactions xmlns='urn:xmpp:reactions:0' id='{row}'><reaction>👍</reaction></reactions>{STORE}")

    for _ in "live", "from the archive":
        # The reaction comes last, so the message has outlasted all attempts.
        await expect(ann.message("mine").get_by_role("button", name="👍 1")).to_be_visible()
        await ann.shows("mine", "forged", "wrapped", "nested", "decoy")
        await expect(ann.message("forged")).to_contain_text(NAMES["bob"])
        await ann.page.reload()


async def reused_ids(site: Site, ann: Colleague) -> None:
    """Other apps reuse ids, correct their corrections, and may forge the tombstone of another message."""
    bob = App(site, "bob", room := add_room(site, "Apps"))
    await ann.open_chat("Apps")
    await ann.says("mine")
    own = bob.client.take("{*}body").find("{*}stanza-id").get("id")

    forged = f"<retracted xmlns='urn:xmpp:message-retract:1'><stanza-id xmlns='urn:xmpp:sid:0' by='{room}' id='{own}'/></retracted>"
    bob.post("", forged + STORE)
    for name, text, target in (1, "spam", 0), (2, "more spam", 1), (3, "one", 0), (3, "2", 0), (4, "too", 3), (5, "two", 4):
        correction = f"<replace xmlns='urn:xmpp:message-correct:0' id='{target}'/>" if target else ""
        bob.client.send(f"<message to='{room}' type='groupchat' id='{name}'><body>{text}</body>{correction}</message>")
    await ann.shows("mine", "more spam", "one", "two")

    await ann.retract("more spam")
    moderated = "A moderator has deleted this message."
    await ann.shows("mine", moderated, "one", "two")
    await ann.page.reload()
    # Only the archive has the forged tombstone, as one of its sender.
    await ann.shows("mine", DELETED, moderated, "one", "two")


async def odd_stanzas(site: Site, ann: Colleague) -> None:
    room = add_room(site, "Odd")
    configure(site, room, changesubject="1")
    bob = App(site, "bob", room)
    origin = "<origin-id xmlns='urn:xmpp:sid:0' id='same'/>"
    said = {
        "100": origin,
        "900": origin,
        "backdated": "<delay xmlns='urn:xmpp:delay' stamp='2020-01-01T00:00:00Z'/>",
        "postdated": "<delay xmlns='urn:xmpp:delay' stamp='2100-01-01T00:00:00Z'/>",
        "see this": "<forwarded xmlns='urn:xmpp:forward:0'><message xmlns='jabber:client'><body>other</body></message></forwarded>",
        "a *b*": "<reference xmlns='urn:xmpp:reference:0' type='mention' begin='0' end='4000000000' uri='xmpp:x'/>",
        '{"_id":1},' * 5000: "",
        "👍 " * 30_000 + "emojis": "",
        "http://a" + "(" * 200_000: "",
    }
    await ann.open_chat("Odd")

    for subject in "Old topic", "New topic":
        bob.post("", f"<subject>{subject}</subject>")
    bob.client.send(f"<message to='{room}/ann' type='normal'><subject>Forged topic</subject></message>")
    bob.client.send(f"<message to='{room}/ann' type='normal'><body>private</body></message>")
    for text, payload in said.items():
        bob.post(text, payload)
    bob.post("after a fallback", "<fallback xmlns='urn:xmpp:fallback:0' for='urn:example'><body/></fallback>", to=ANN)

    for is_live in True, False:
        if not is_live:
            await ann.page.reload()
            await ann.open_chat("Odd")
            # Such long messages fill several pages of the archive.
            await ann.page.wait_for_function(SCROLL_TO_BEGINNING)
        await ann.shows(*said)
        await expect(ann.page.get_by_role("main").get_by_text("topic")).to_have_text("New topic")
        await ann.open_chat(NAMES["bob"])
        await ann.shows("after a fallback")


async def test_odd_stanzas_read_the_same_live_and_later_and_change_no_message_of_another(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await ann.open_chat("General")
        await forgeries(ann, App(team, "bob"))
        await reused_ids(team, ann)
        await odd_stanzas(team, ann)
