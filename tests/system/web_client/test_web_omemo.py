"""OMEMO in the web client: with itself, and with slixmpp."""

import re
from collections.abc import Awaitable
from types import SimpleNamespace

import pytest
from playwright.async_api import expect
from slixmpp import Message
from slixmpp.xmlstream.handler import CoroutineCallback
from slixmpp.xmlstream.matcher import MatchXPath

from harness import eventually
from test_invitations import Site
from test_omemo import LEGACY, Bot, Keys, Omemo
from web_apps import bodies, end_sessions
from web_chat import DELETED, DOMAIN, NAMES, PASSWORD, TIMEOUT, Colleague, add_room, colleagues, team
from web_network import Network

__all__ = ["team"]

pytestmark = [pytest.mark.ceiling(300), pytest.mark.parametrize("team", ["omemo"], indirect=True)]

UNREADABLE = re.compile("cannot be read in this browser")
#: For so many turns, the ratchet keeps the keys of messages that it has skipped.
REMEMBERED_TURNS = 10
#: After so many messages without an answer, the recipient sends an empty one.
HEARTBEAT = 53
NEXT_MONTH = "{ const { now } = Date; Date.now = () => now() + 31 * 86_400_000; }"
#: Loses the sessions with other devices.
FORGET_SESSIONS = """async (name) => {
    const wait = (request) => new Promise((done) => { request.onsuccess = () => done(request.result); });
    const database = await wait(indexedDB.open(name));
    const store = database.transaction("values", "readwrite").objectStore("values");
    await wait(store.delete(IDBKeyRange.bound("omemo session ", "omemo session ~")));
    database.close();
}"""
#: The page finds no devices with the newer version.
ONLY_LEGACY = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) {
        send.call(this, text.replace('<items node="urn:xmpp:omemo:2:devices"', '<items node="none"'));
    };
}"""
#: Holds up the last step of decrypting a text with the word "slow", when its key is already used.
SLOW_DECRYPTION = """() => {
    const { decrypt } = SubtleCrypto.prototype;
    SubtleCrypto.prototype.decrypt = async function (...values) {
        const plain = await decrypt.apply(this, values);
        if (new TextDecoder().decode(plain).includes("slow")) await new Promise((done) => { window.release = done; });
        return plain;
    };
}"""
#: Records the type of each file that gets an address with the origin of the page.
BLOB_TYPES = """() => {
    const { createObjectURL } = URL;
    window.types = [];
    URL.createObjectURL = (blob) => { types.push(blob.type); return createObjectURL(blob); };
}"""


async def has_keys(one: Colleague) -> None:
    await one.has_sent("<publish.*axolotl.devicelist")


async def test_encryption_fails_closed_and_serves_all_tabs(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        for one in ann, bob:
            await has_keys(one)
            await one.open_chat("General")

        await bob.lock.click()
        await bob.write("secret offer")
        await expect(bob.message("secret offer")).to_contain_text(f"No trusted keys are known for {NAMES['cyd']}.")
        await bob.check("keyless")
        await bob.press("Send to the others")
        await ann.shows("secret offer")
        await expect(ann.lock).to_be_checked()
        team.do(1, "user", "remove", "cyd", "--yes")

        # An answer to an encrypted message is encrypted, even with an open lock.
        first = await ann.new_tab()
        await ann.open_chat("General")
        await ann.lock.click()
        await ann.use("secret offer", "Reply")
        await ann.write("secret answer @bob")
        await expect(bob.message("secret answer")).to_contain_text("secret offer")
        await bob.correct("secret offer", "secret bid")
        await bob.react("secret answer", "👍")
        await bob.attach("plan.svg", b"secret plan", "image/svg+xml")
        await ann.shows("secret bid", "secret answer @bob", "plan.svg")
        ann.page = first
        await ann.page.reload()
        await ann.shows("secret bid", "secret answer @bob", "plan.svg")
        await expect(ann.log.get_by_role("button", name="👍 1")).to_be_visible()
        await ann.page.evaluate(BLOB_TYPES)
        async with ann.page.expect_download() as download:
            await ann.press("plan.svg")
        assert (await (await download.value).path()).read_bytes() == b"secret plan"
        assert await ann.page.evaluate("types") == ["application/octet-stream"], "no script of the file can run"
        await ann.check("encrypted")

        await bob.field.fill("secret price")
        team.do(1, "user", "add", "dan", given=PASSWORD)
        await bob.field.press("Enter")
        await expect(bob.message("secret price")).to_contain_text("No trusted keys are known for dan")
        await expect(bob.lock).to_be_checked()
        await bob.press("Discard")

        await bob.retract("secret bid")
        await ann.shows(DELETED, "secret answer @bob", "plan.svg")
        await ann.press("Details", "Encryption keys")
        await expect(ann.dialog.get_by_label("Trust")).to_have_value("accepted")
        await ann.check("keys")
        assert not re.search("secret (offer|bid)", await ann.stored())

        team.do(1, "room", "clear", "general", "--yes")
        await expect(bob.message("secret answer")).to_have_count(0)
        assert "secret answer" not in await bob.stored()
        assert not any("secret" in it or "👍" in it or "<reference" in it for it in ann.sent + bob.sent)

        await bob.lock.click()
        await bob.says("in the clear")
        assert await bodies(team, user="bob") == ["in the clear"]


async def test_slixmpp_reads_both_versions_and_is_read(team: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Omemo, "storage", Keys())
    node = SimpleNamespace(name="xmpp1", client=team.at(1, 5222))
    cluster = SimpleNamespace(ca=team.home(1) / "domain-ca.crt", nodes=[node])

    async def take_empty(message: Message) -> None:
        """slixmpp tells its plugins only of messages with a body."""
        if not message["body"]:
            await bot.decrypt(message)

    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await has_keys(ann)
        bot = await Bot(cluster, f"bob@{DOMAIN}", PASSWORD, node).start()
        bot.register_handler(CoroutineCallback("empty", MatchXPath(f"{{jabber:client}}message/{{{LEGACY}}}encrypted"), take_empty))
        sessions = await bot.plugin["xep_0384"].get_session_manager()
        await sessions.refresh_device_lists(f"ann@{DOMAIN}")
        await bot.write(f"ann@{DOMAIN}", "secret question")
        await ann.open_chat(NAMES["bob"])
        await ann.shows("secret question")

        # She has never touched the lock.
        await ann.use("secret question", "Reply")

        # One empty message ends the key exchange, and another answers a long monologue.
        await eventually(lambda: len(bot.read) == 1, "bob gets an empty message", within=TIMEOUT)
        for number in range(HEARTBEAT + 2):
            await bot.write(f"ann@{DOMAIN}", f"secret {number:02}")
        await ann.sees(f"secret {HEARTBEAT + 1}")
        await eventually(lambda: len(bot.read) == 2, "bob gets a heartbeat", within=TIMEOUT)
        assert "prekey=" not in [it for it in ann.received if "<payload" in it][-1]

        for text in "secret in the newer version", "secret in the older version":
            await ann.write(text)
            await eventually(lambda text=text: text in bot.read, "bob reads it", within=TIMEOUT)
            await ann.page.add_init_script(ONLY_LEGACY)
            await ann.page.reload()
            await expect(ann.lock).to_be_checked()
        await bot.end()

    assert not any("secret" in it for it in await bodies(team, user="bob"))
    sent = [re.findall(r'<encrypted xmlns="([^"]+)', it) for it in ann.sent if "<payload" in it]
    assert sent == [["urn:xmpp:omemo:2"], [LEGACY]]


async def test_unread_messages_outlast_a_long_conversation_in_another_chat(team: Site) -> None:
    team.do(1, "user", "remove", "cyd", "--yes")
    add_room(team, "Board")

    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        for one in ann, bob:
            await has_keys(one)
        await ann.close()
        end_sessions(team)

        for chat in "Board", NAMES["ann"]:
            await bob.open_chat(chat)
            await bob.encrypt()
            await bob.write(f"secret for {chat}")
            await bob.shows(f"secret for {chat}")

        # Bob has used a signed prekey that ann replaces before she reads.
        ann.scripts.append(NEXT_MONTH)
        await ann.open()
        await eventually(lambda: any('<spk id="2"' in it for it in ann.sent), "she publishes a new one", within=TIMEOUT)
        for one in ann, bob:
            await one.open_chat("General")
            await one.encrypt()
        for turn in range(REMEMBERED_TURNS + 2):
            for one, other in (ann, bob), (bob, ann):
                await one.write(f"turn {turn:02} of {one.name}")
                await other.sees(f"turn {turn:02} of {one.name}")

        for chat, text in ("Board", "secret for Board"), (NAMES["bob"], f"secret for {NAMES['ann']}"):
            await ann.open_chat(chat)
            await ann.shows(text)


def has_empty_message(stanzas: list[str]) -> bool:
    return any("<encrypted" in it and "<payload" not in it and "urn:xmpp:mam" not in it for it in stanzas)


async def test_a_lost_session_is_replaced(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        for one in ann, bob:
            await has_keys(one)
        await ann.open_chat(NAMES["bob"])
        await bob.open_chat(NAMES["ann"])
        await bob.encrypt()

        async def is_answered(step: Awaitable, by: Colleague, other: Colleague) -> None:
            """After the step, one page sends an empty message, and the other gets it."""
            by.sent.clear()
            other.received.clear()
            await step
            await eventually(lambda: has_empty_message(by.sent) and has_empty_message(other.received), "it answers", within=TIMEOUT)

        await is_answered(bob.write("first"), ann, bob)
        await bob.write("second")
        await ann.shows("first", "second")

        # Bob confirms each new session.
        await ann.page.evaluate(FORGET_SESSIONS, f"chat ann@{DOMAIN}")
        await is_answered(bob.write("lost"), bob, ann)
        await bob.write("repaired by itself")
        await is_answered(ann.press("Details", "Encryption keys", "Repair"), bob, ann)
        await bob.write("repaired by ann")
        await ann.press("Close")
        await ann.shows("first", "second", UNREADABLE, "repaired by itself", "repaired by ann")


async def test_only_trusted_devices_get_a_message_also_when_it_is_sent_again(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann, desk = await colleague("ann"), await colleague("bob")
        for one in ann, desk:
            await has_keys(one)
        await ann.open_chat(NAMES["bob"])
        await desk.open_chat(NAMES["ann"])
        await ann.encrypt()
        await ann.write("for the desk")
        await desk.shows("for the desk")

        # A resumed session still hears of new devices.
        async with ann.page.expect_websocket():
            network.reset()
        laptop = await colleague("bob")
        await expect(ann.page.get_by_text(f"There is a new device of {NAMES['bob']}.")).to_be_visible()
        await ann.check("new-device")
        await laptop.open_chat(NAMES["ann"])
        await ann.write("for both")
        await laptop.shows(UNREADABLE, "for both")

        await desk.press("Details", "Block")
        await expect(desk.page.get_by_text("You have blocked this person.")).to_be_visible()
        await ann.write("refused")
        await expect(ann.message("refused").last).to_contain_text("Not sent")
        await desk.page.get_by_role("button", name="Unblock").first.click()
        await expect(desk.field).to_be_visible()

        # After a verification, a new device waits for the user's decision.
        await desk.press("Encryption keys")
        digits = await desk.dialog.locator(".fingerprint").last.inner_text()
        await ann.press("Encryption keys")
        await ann.dialog.get_by_role("listitem").filter(has_text=digits).get_by_label("Trust").select_option("verified")
        await expect(ann.dialog.get_by_role("button", name="Repair")).to_have_count(1)
        await ann.press("Close", "Send again")
        await laptop.shows(UNREADABLE, "for both", UNREADABLE)

        await ann.press("Encryption keys")
        await ann.dialog.get_by_role("listitem").filter(has_not_text=digits).get_by_label("Trust").select_option("distrusted")
        await expect(ann.page.get_by_text("There is a new device")).to_have_count(0)
        await ann.press("Close")
        await laptop.write("from a distrusted device")
        await expect(ann.log.get_by_role("article").last).to_contain_text(UNREADABLE)
        await desk.press("Close")
        await desk.shows("for the desk", "for both", "refused", "from a distrusted device")

        await laptop.close()
        await desk.press("Encryption keys", "Remove")
        await ann.press("Details", "Encryption keys")
        await expect(ann.dialog.get_by_label("Trust")).to_have_value("verified")


async def overtake_decryption(ann: Colleague, bob: Colleague, number: int) -> None:
    """Both write while ann's page is decrypting a text."""
    await ann.page.evaluate("delete window.release")
    await bob.write(f"slow {number}")
    await ann.page.wait_for_function("() => !!window.release")
    await bob.says(f"after {number}")
    await ann.write(f"own {number}")
    await expect(ann.message(f"own {number}")).to_contain_text("Sending…")


async def slow_decryption(ann: Colleague, bob: Colleague) -> None:
    await ann.page.evaluate(SLOW_DECRYPTION)
    await overtake_decryption(ann, bob, 1)
    await ann.page.evaluate("release()")
    await ann.shows("slow 1", "after 1", "own 1")

    # The page must not store the used key before the text, or the reload would lose that.
    await overtake_decryption(ann, bob, 2)
    await ann.page.reload()
    for one in ann, bob:
        await one.shows("slow 1", "after 1", "own 1", "slow 2", "after 2", "own 2")


async def failed_download(ann: Colleague, bob: Colleague) -> None:
    """Bob has the library's WebAssembly, and needs no further download. Ann's first one fails."""
    await bob.page.route("**/*.wasm", lambda it: it.abort())
    await ann.page.route("**/*.wasm", lambda it: it.abort(), times=1)
    async with ann.page.expect_event("requestfailed", lambda it: it.url.endswith(".wasm")):
        await ann.page.reload()
        await ann.write("secret")
    await bob.sees("secret")
    await ann.is_settled()


async def test_a_slow_or_missing_cipher_loses_no_message(team: Site) -> None:
    team.do(1, "user", "remove", "cyd", "--yes")
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        for one in ann, bob:
            await has_keys(one)
            await one.open_chat("General")
            await one.encrypt()
        await slow_decryption(ann, bob)
        await failed_download(ann, bob)

        await ann.log_out()
        await ann.log_in()
        await ann.open_chat("General")
        await expect(ann.lock).to_be_checked()
