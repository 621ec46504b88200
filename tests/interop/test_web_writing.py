"""No input blocks the web client, and what a user has written stays until the server has it or the user logs out."""

import asyncio
import re
from contextlib import suppress

import pytest
from playwright.async_api import expect

from approving import approving
from harness import eventually
from test_invitations import Site
from test_web_session import stored
from web_chat import DOMAIN, NAMES, PASSWORD, ROOMS, Employee, company, employees
from web_network import Network
from web_transcript import PATIENCE, SHOWN, archive, connect

__all__ = ["company"]

PASTE = """(field, [text, picture]) => {
    const clipboardData = new DataTransfer();
    clipboardData.items.add(new File([new Uint8Array(picture)], "image.png", { type: "image/png" }));
    if (text) clipboardData.setData("text/plain", text);
    return field.dispatchEvent(new ClipboardEvent("paste", { clipboardData, bubbles: true, cancelable: true }));
}"""
STORE_NO_CHATS = """() => {
    const { put } = IDBObjectStore.prototype;
    IDBObjectStore.prototype.put = function (value, key) {
        return put.call(this, value, /chatboxes/.test(key) ? "lost" : key);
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
#: `expire(delay)` runs the timers with that delay now.
TIMERS = """{
    const { setTimeout: set, clearTimeout: clear } = window;
    const timers = new Map();
    window.setTimeout = (run, delay, ...values) => {
        const id = set(run, delay, ...values);
        timers.set(id, { run, delay });
        return id;
    };
    window.clearTimeout = (id) => { timers.delete(id); clear(id); };
    window.expire = (delay) => [...timers].forEach(([id, it]) => { if (it.delay === delay) { clearTimeout(id); it.run(); } });
}"""
#: The link loses the next frame that contains `sessionStorage.lose`.
LOSE_FRAME = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) {
        if (sessionStorage.lose && text.includes(sessionStorage.lose)) sessionStorage.removeItem("lose");
        else send.call(this, text);
    };
}"""
#: Converse.js merges the second write into the objects of the first one.
REDRAW_TWICE = """async ({ model }) => {
    await new Promise((success) => model.save({}, { success }));
    model.save({});
    model.save({ reactions: { [Object.keys(model.get("reactions"))[0]]: ["😂"] } });
    return model.parts.flatMap((it) => it.content.emojis ?? []);
}"""
DEVICES = """async (jid) => {
    const devices = await converse.env.u.omemo.getDevicesForContact(jid, "urn:xmpp:omemo:2");
    return devices.where({ active: true }).map((it) => it.id);
}"""


def texts(site: Site) -> list[str]:
    return [it.stanza.findtext("{*}body") for it in archive(site, "bob", f"general@{ROOMS}")]


def end_sessions(site: Site) -> None:
    for device in site.do(1, "user", "show", "ann")["devices"]:
        site.do(1, "user", "end-session", "ann", device["resource"])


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

    end_sessions(site)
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


async def unapproved(site: Site, ann: Employee) -> None:
    async def refuse(_: dict) -> dict:
        return {"result": "no", "text": "No <b>offers</b> here."}

    async with approving(refuse) as hook:
        await asyncio.to_thread(site.do, 1, "app", "add", "filter", "--scopes", "history", "--approve", hook.url)
        for chat in NAMES["bob"], "General":
            await ann.open_chat(chat)
            await ann.write("An offer")
            await expect(ann.page.locator(".outbox .failed")).to_contain_text("Not sent. No <b>offers</b> here.")
            await ann.page.get_by_role("button", name="Discard").click()
        await asyncio.to_thread(site.do, 1, "app", "remove", "filter")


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


async def failed_upload(ann: Employee) -> None:
    await ann.page.route("**/upload/**", lambda route: route.abort())
    await ann.page.locator("input.fileupload").set_input_files({"name": "plan.pdf", "mimeType": "application/pdf", "buffer": b"x"})
    await ann.sees("Not sent. The upload of “plan.pdf”")


async def without_own_archive(site: Site, ann: Employee, network: Network) -> None:
    phone = connect(site, "ann")
    phone.set("<prefs xmlns='urn:xmpp:mam:2' default='never'><always/><never/></prefs>")
    phone.end()

    await ann.open_chat(NAMES["bob"])
    await ann.write("Hello")
    await ann.sees("Hello")
    await ann.is_settled()
    network.lose("down")
    await ann.write("Only once")
    await eventually(lambda: len(archive(site, "bob")) == 2, "the message arrives", within=PATIENCE)

    end_sessions(site)
    network.reset()
    await expect(ann.page.locator(".outbox .failed")).to_contain_text("no archive shows", timeout=PATIENCE * 1000)
    assert len(archive(site, "bob")) == 2
    await ann.page.get_by_role("button", name="Discard").click()
    await ann.open_chat("General")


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
    async with Network([company.at(1, 5443)]) as network, employees(company, network.url, [company.at(1, 5443)[0]]) as employee:
        ann = await employee("ann")
        await ann.open_chat("General")
        await odd_input(ann)
        await offline(company, ann, network)
        await refusal(company, ann)
        await unapproved(company, ann)
        await other_apps(company, ann)
        await failed_upload(ann)
        await without_own_archive(company, ann, network)
        await logout(ann, network)
        await ann.open_chat("Apps")
        await has_conversation_of_apps(ann)

    assert await asyncio.to_thread(texts, company) == ["FAILED twice", "Written in a tunnel", "Still in the tunnel", "This is bob"]


@pytest.mark.ceiling(300)
@pytest.mark.judge("Converse.js")
async def test_nobody_changes_the_message_of_another(company: Site) -> None:
    room = f"general@{ROOMS}"
    async with employees(company) as employee:
        ann = await employee("ann")
        await ann.open_chat("General")
        await ann.write("mine")
        await ann.sees("mine")

        mine = archive(company, "bob", room)[0].stanza
        row = await ann.message("mine").evaluate("(it, room) => it.model.get('stanza_id ' + room)", room)
        author = f"<occupant-id xmlns='urn:xmpp:occupant-id:0' id='{mine.find('{*}occupant-id').get('id')}'/>"
        correction = f"<replace xmlns='urn:xmpp:message-correct:0' id='{mine.get('id')}'/>"
        inner = f"<message xmlns='jabber:client' type='groupchat' from='{room}/ann'><body>forged</body>{correction}{author}</message>"
        forwarded = f"<forwarded xmlns='urn:xmpp:forward:0'>{inner}</forwarded>"
        moderated = "<moderated xmlns='urn:xmpp:message-moderate:0'><retract xmlns='urn:xmpp:message-retract:0'/></moderated>"
        moderation = f"<y xmlns='urn:example'><apply-to xmlns='urn:xmpp:fasten:0' id='{row}'>{moderated}</apply-to></y>"

        bob = connect(company, "bob")
        bob.send(f"<presence to='{room}/bob'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        bob.take("{*}subject")
        bob.send(f"<message to='{room}/ann' type='normal'>{moderation}</message>")
        for payload in (
            f"<body>one</body>{correction}<result xmlns='urn:example'>{forwarded}</result>",
            f"<body>two</body><y xmlns='urn:example'><result xmlns='urn:xmpp:mam:2'>{forwarded}</result></y>",
            f"{moderation}<items xmlns='urn:example' node='urn:ietf:params:xml:ns:conference-info'/>",
        ):
            bob.send(f"<message to='{room}' type='groupchat'>{payload}</message>")
        bob.send(f"<message to='{room}' type='groupchat' id='{row}'><body>decoy</body></message>")
        reaction = f"<reactions xmlns='urn:xmpp:reactions:0' id='{row}'><reaction>👍</reaction></reactions>"
        bob.send(f"<message to='{room}' type='groupchat'>{reaction}</message>")
        bob.fence()
        bob.end()

        # The reaction comes last, so the message has outlasted all attempts.
        await expect(ann.message("mine").locator(".chat-msg__reaction")).to_be_visible()
        await ann.sees("two")
        assert await ann.message("mine").evaluate(REDRAW_TWICE) == ["👍"]


@pytest.mark.ceiling(300)
@pytest.mark.judge("Converse.js")
async def test_odd_stanzas_read_the_same_live_and_from_the_archive(company: Site) -> None:
    room = f"odd@{ROOMS}"
    company.do(1, "room", "add", room, "--private", "--title", "Odd", "--owner", f"bob@{DOMAIN}", "--member", f"ann@{DOMAIN}")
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

    async with employees(company) as employee:
        ann = await employee("ann")
        await ann.open_chat("Odd")
        await ann.is_settled()

        bob = connect(company, "bob")
        bob.send(f"<presence to='{room}/bob'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        bob.take("{*}subject")
        for subject in "Old topic", "New topic":
            bob.send(f"<message to='{room}' type='groupchat'><subject>{subject}</subject></message>")
        bob.send(f"<message to='{room}/ann' type='normal'><subject>Forged topic</subject></message>")
        bob.send(f"<message to='{room}/ann' type='normal'><body>private</body></message>")
        for text, payload in said.items():
            bob.send(f"<message to='{room}' type='groupchat'>{payload}<body>{text}</body></message>")
        fallback = "<fallback xmlns='urn:xmpp:fallback:0' for='urn:example'><body/></fallback>"
        bob.send(f"<message to='ann@{DOMAIN}' type='chat'>{fallback}<body>after a fallback</body></message>")
        bob.fence()
        bob.end()

        for is_live in True, False:
            if not is_live:
                await ann.log_out()
                await ann.log_in()
                await ann.open_chat("Odd")

            async with asyncio.timeout(PATIENCE):
                while [it["text"] for it in await ann.page.evaluate(SHOWN)] != list(said):
                    await asyncio.sleep(0.2)
            await expect(ann.page.locator(".chat-head__desc")).to_have_text("New topic")
            await ann.open_chat(NAMES["bob"])
            await ann.sees("after a fallback")

    assert not any("<max>50</max>" in it for it in ann.sent), "a query of Converse.js would decrypt each message a second time"


async def hanging_steps(site: Site, ann: Employee) -> None:
    failed = ann.page.locator(".outbox .failed")
    await ann.is_settled()

    # Composing waits for the emojis. The first message gives way to the second, and stays unsent when its step ends after all.
    await ann.page.evaluate("() => { converse.emojis.initialized_promise = new Promise((done) => { window.release = done; }); }")
    for text in "Stuck", "Next":
        await ann.write(text)
    await expect(ann.page.locator(".outbox li")).to_have_count(2)
    await ann.page.evaluate("converse.emojis.initialized_promise = null; expire(60_000)")
    await ann.sees("Next")
    await ann.page.evaluate("release()")
    await expect(failed).to_contain_text("Stuck")
    await ann.check("stalled")
    assert texts(site) == ["Next"]

    # A login stops after the binding, and in the next one the room does not answer the join.
    await ann.page.goto(f"{ann.base}/chat/style.css")
    end_sessions(site)
    await ann.page.evaluate("sessionStorage.lose = '<enable '")
    await ann.to("/chat/")
    await ann.page.wait_for_function("() => !sessionStorage.lose")
    await ann.page.evaluate("sessionStorage.lose = '<history'; expire(20_000)")
    await ann.page.wait_for_function("() => !sessionStorage.lose")

    await ann.page.get_by_role("button", name="1 unsent").click()
    await ann.dialog.get_by_role("button", name="Send again").click()
    await expect(ann.dialog).to_contain_text("Sending")
    await ann.page.evaluate("expire(60_000)")
    await expect(ann.dialog).to_contain_text("not confirmed in time")

    await ann.page.reload()
    await ann.open_chat("General")
    await failed.get_by_role("button", name="Send again").click()
    await ann.is_settled()
    assert texts(site) == ["Next", "Stuck"]


@pytest.mark.ceiling(300)
@pytest.mark.judge("Converse.js")
async def test_the_outbox_tells_what_has_arrived(company: Site) -> None:
    room = f"general@{ROOMS}"
    async with Network([company.at(1, 5443)]) as network, employees(company, network.url) as employee:
        ann = await employee("ann", scripts=[TIMERS, LOSE_FRAME])
        failed = ann.page.locator(".outbox .failed")

        # A page that knew a higher limit has composed this stanza.
        xml = f"<message xmlns='jabber:client' to='bob@{DOMAIN}' type='chat' id='web-1'><body>{'x' * 300_000}</body></message>"
        entry = {"id": "web-1", "jid": f"bob@{DOMAIN}", "kind": "text", "text": "long", "order": 1, "xml": xml, "failure": "Limit"}
        await ann.page.evaluate("([key, it]) => localStorage.setItem(key, JSON.stringify(it))", [f"outbox ann@{DOMAIN} web-1", entry])
        await ann.open_chat(NAMES["bob"])
        await failed.get_by_role("button", name="Send again").click()
        await expect(failed).to_contain_text("too large")
        await failed.get_by_role("button", name="Discard").click()
        await ann.open_chat("General")
        await hanging_steps(company, ann)

        async def send_unconfirmed(text: str) -> None:
            await ann.is_settled()
            await eventually(lambda: any("<fin" in it for it in ann.received), "the history is loaded", within=PATIENCE)
            network.lose("down")
            await ann.write(text)
            await eventually(lambda: text in texts(company), "the room has it", within=PATIENCE)

        await send_unconfirmed("Arrived")
        company.do(1, "user", "lock-out", "ann", "--yes", given=PASSWORD)
        network.reset()
        await expect(ann.page.get_by_text("not confirmed: 1")).to_be_visible(timeout=PATIENCE * 1000)
        await ann.check("ended")
        ann.received.clear()
        await ann.log_in()
        await ann.open_chat("General")
        await ann.sees("Arrived")
        await ann.is_settled()
        await expect(ann.message("Arrived")).not_to_contain_text("failed")

        await send_unconfirmed("Moderated")
        (found,) = company.do(1, "abuse", "find-messages", room, "--text", "Moderated")["messages"]
        company.do(1, "abuse", "delete-message", room, found["id"], "--yes")
        end_sessions(company)
        network.reset()
        await expect(failed).to_contain_text("no archive shows", timeout=PATIENCE * 1000)
        assert "Moderated" not in texts(company)

        await ann.open_chat(NAMES["bob"])
        network.lose("up", "down")
        await ann.write("Under any name")
        company.do(1, "user", "rename", "ann", "annie", "--yes")
        company.do(1, "user", "add", "ann", given=PASSWORD)
        network.reset()
        await expect(ann.page.get_by_text("not confirmed: 2")).to_be_visible(timeout=PATIENCE * 1000)

        # The next holder of the name sees neither. A logout would erase them, so his login is revoked.
        await ann.log_in("ann")
        await ann.open_chat(NAMES["bob"])
        await ann.write("I am new")
        await ann.sees("I am new")
        await ann.is_settled()
        await expect(ann.page.get_by_role("button", name="unsent")).to_be_hidden()
        network.lose("up", "down")
        await ann.write("Left behind")
        company.do(1, "user", "lock-out", "ann", "--yes", given=PASSWORD)
        network.reset()
        await expect(ann.page.get_by_text("not confirmed: 1")).to_be_visible(timeout=PATIENCE * 1000)

        await ann.log_in("annie")
        await ann.open_chat(NAMES["bob"])
        await expect(failed).to_contain_text("Under any name")
        await ann.check("renamed")
        await failed.get_by_role("button", name="Send again").click()
        await ann.is_settled()
        sent = [(it.author, it.stanza.findtext("{*}body")) for it in archive(company, "bob")]
        assert sent == [("ann", "I am new"), ("annie", "Under any name")]
        await ann.log_out()
        assert not re.search("Moderated|Left behind", await stored(ann.page))


@pytest.mark.ceiling(300)
@pytest.mark.judge("Converse.js")
@pytest.mark.parametrize("company", ["omemo"], indirect=True)
async def test_a_page_learns_of_new_omemo_devices_after_a_reconnection(company: Site) -> None:
    async with Network([company.at(1, 5443)]) as network, employees(company, network.url) as employee:
        ann = await employee("ann")
        await ann.open_chat(NAMES["bob"])

        async def announce(device: int) -> None:
            bob = connect(company, "bob")
            item = f"<item id='current'><devices xmlns='urn:xmpp:omemo:2'><device id='{device}'/></devices></item>"
            bob.set(f"<pubsub xmlns='http://jabber.org/protocol/pubsub'><publish node='urn:xmpp:omemo:2:devices'>{item}</publish></pubsub>")
            bob.end()

            pushed = re.compile(f"<event.*<device id=.{device}./>")
            await eventually(lambda: any(map(pushed.search, ann.received)), "the page is notified", within=PATIENCE)
            async with asyncio.timeout(PATIENCE):
                while await ann.page.evaluate(DEVICES, f"bob@{DOMAIN}") != [str(device)]:
                    await asyncio.sleep(0.2)

        await announce(1)
        async with ann.page.expect_websocket():
            network.reset()
        await ann.is_settled()
        await announce(2)


async def overtake_decryption(ann: Employee, bob: Employee, text: str) -> None:
    """Both write while ann's page is decrypting `text`."""
    await ann.page.evaluate("delete window.release")
    await bob.write(text)
    await ann.page.wait_for_function("() => !!window.release")
    await bob.write(f"after {text[-1]}")
    await ann.sees(f"after {text[-1]}")
    await ann.write(f"own {text[-1]}")

    # A correct page sends nothing yet, so there may be nothing to wait for.
    with suppress(AssertionError):
        await expect(ann.message(f"own {text[-1]}")).to_be_visible(timeout=2000)


@pytest.mark.ceiling(300)
@pytest.mark.judge("Converse.js")
@pytest.mark.parametrize("company", ["omemo"], indirect=True)
async def test_a_message_that_is_slow_to_decrypt_keeps_its_place_and_survives_a_reload(company: Site) -> None:
    company.do(1, "user", "remove", "cyd", "--yes")
    async with employees(company) as employee:
        ann, bob = [await employee(name, scripts=[TIMERS]) for name in ("ann", "bob")]
        for one in ann, bob:
            await eventually(lambda one=one: any("urn:xmpp:omemo:2:bundles" in it for it in one.sent), "keys exist", within=PATIENCE)
        for one in ann, bob:
            await one.open_chat("General")
            await one.encrypt()
        await ann.page.evaluate(SLOW_DECRYPTION)
        shown = ann.page.locator(".chat-msg__text")

        await overtake_decryption(ann, bob, "slow 1")
        await ann.page.evaluate("release()")
        first = ["slow 1", "after 1", "own 1"]
        await expect(shown).to_have_text(first)

        # However long it hangs, the page must not store the used key in order to send.
        await overtake_decryption(ann, bob, "slow 2")
        await ann.page.evaluate("{ const { now } = Date; Date.now = () => now() + 40_000; } expire(60_000)")
        await expect(ann.page.locator(".outbox .failed")).to_contain_text("own 2")
        await ann.write("own 3")
        await ann.page.reload()
        await expect(shown).to_have_text([*first, "slow 2", "after 2", "own 3"], timeout=PATIENCE * 1000)
        await ann.page.get_by_role("button", name="Send again").click()
        await bob.sees("own 3")
        await bob.sees("own 2")

        # A new login joins the room in the background, after these.
        await ann.log_out()
        for number in range(8):
            company.do(1, "room", "add", f"a{number}", "--private", "--member", f"ann@{DOMAIN}")
        await ann.log_in()
        await ann.open_chat("General")
        await expect(ann.page.locator(".toggle-omemo .fa-lock")).to_be_visible()


@pytest.mark.judge("Converse.js")
@pytest.mark.parametrize("company", ["omemo"], indirect=True)
async def test_a_failed_download_of_the_cipher_loses_no_message(company: Site) -> None:
    company.do(1, "user", "remove", "cyd", "--yes")
    async with employees(company) as employee:
        ann, bob = [await employee(name) for name in ("ann", "bob")]
        for one in ann, bob:
            await eventually(lambda one=one: any("urn:xmpp:omemo:2:bundles" in it for it in one.sent), "keys exist", within=PATIENCE)
        for one in ann, bob:
            await one.open_chat("General")
            await one.encrypt()

        # Bob has the library's WebAssembly, and needs no further download. Ann's first one fails.
        await bob.page.route("**/*.wasm", lambda it: it.abort())
        await ann.page.route("**/*.wasm", lambda it: it.abort(), times=1)
        async with ann.page.expect_event("requestfailed", lambda it: it.url.endswith(".wasm")):
            await ann.page.reload()
            await ann.write("secret")
        await bob.sees("secret")
        await ann.is_settled()


@pytest.mark.judge("Converse.js")
async def test_a_room_survives_a_reload_that_comes_before_it_is_stored(company: Site) -> None:
    async with employees(company) as employee:
        ann = await employee("ann", log_in=False)
        await ann.page.evaluate(STORE_NO_CHATS)
        await ann.log_in()
        await ann.open_chat("General")
        await ann.write("Before the reload")
        await ann.sees("Before the reload")

        await ann.page.reload()
        await ann.open_chat("General")
        await ann.sees("Before the reload")


@pytest.mark.ceiling(300)
@pytest.mark.judge("Converse.js")
@pytest.mark.parametrize("company", ["omemo"], indirect=True)
async def test_text_arrives_as_typed_and_only_the_user_ends_encryption(company: Site) -> None:
    company.do(1, "user", "remove", "cyd", "--yes")
    room, typed = f"general@{ROOMS}", "@bob and @ann: 2001:db8:100::1 (see step 8) has 3c:ab:cd"
    async with employees(company) as employee:
        ann, bob = await employee("ann"), await employee("bob")
        for one in ann, bob:
            await one.open_chat("General")

        await ann.write(typed)
        await expect(bob.page.locator(".chat-msg__text")).to_have_text([typed])
        await expect(bob.page.locator(".chat-msg__text .mention")).to_have_text(["bob", "ann"])
        await bob.page.locator(".toggle-emojis").click()
        await bob.page.locator(".insert-emoji:visible[data-emoji=':smile:'] a").first.dispatch_event("click")
        await expect(bob.field).to_have_value("😄 ")
        await bob.use(typed, "reply")
        await bob.field.press("Enter")
        await ann.sees("😄")
        assert await asyncio.to_thread(texts, company) == [typed, "😄"]

        await bob.encrypt()
        await bob.write("secret offer")
        await ann.use("secret offer", "reply")
        await ann.write("secret answer")
        await bob.sees("secret answer")

        await bob.field.fill("secret bid")
        company.do(1, "user", "add", "dan", given=PASSWORD)
        await expect(bob.page.get_by_text("cannot read encrypted messages")).to_be_visible()
        await bob.field.press("Enter")
        await ann.sees("secret bid")

        await bob.page.locator(".toggle-omemo").click()
        await bob.write("in the clear")
        await ann.sees("in the clear")

    stored_texts = " ".join(text for it in archive(company, "bob", room) for text in it.stanza.itertext())
    assert "secret" not in stored_texts
    assert "in the clear" in stored_texts
