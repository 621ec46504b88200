"""What the web client tells of a message's fate, and how it goes on after an upgrade and in other languages."""

import asyncio
import base64
import json
import shutil
from pathlib import Path

import pytest
from playwright.async_api import expect

import foreign
from harness import eventually
from test_invitations import Site
from test_web_omemo import has_empty_message
from web_apps import App, bodies, say
from web_chat import ANN, BOB, DELETED, GENERAL, NAMES, PASSWORD, TIMEOUT, Colleague, colleagues, team
from web_network import Network
from web_transcript import archive

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

CATALOGUES = Path(__file__).parents[3] / "web-client/src/locales"
#: A short film of 64 by 48 pixels, in Base64.
FILM = """async () => {
    const canvas = Object.assign(document.createElement("canvas"), { width: 64, height: 48 });
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm" });
    const pieces = [];
    recorder.ondataavailable = ({ data }) => pieces.push(data);
    recorder.start(50);
    while (pieces.filter((it) => it.size > 0).length < 3) {
        canvas.getContext("2d").fillRect(0, 0, 9, 9);
        await new Promise(requestAnimationFrame);
    }
    await new Promise((done) => { recorder.onstop = done; recorder.stop(); });
    return (await new Blob(pieces).bytes()).toBase64();
}"""
#: Encrypted messages wait in `held` until `release` is called.
HOLDING = """{
    const { send } = WebSocket.prototype;
    window.held = [];
    window.release = () => held.splice(0).forEach((it) => it());
    window.flow = () => { WebSocket.prototype.send = send; release(); };
    WebSocket.prototype.send = function (text) {
        if (/^<message.*<encrypted/.test(text)) held.push(() => send.call(this, text));
        else send.call(this, text);
    };
}"""


async def receipts(site: Site, ann: Colleague, bob: App) -> None:
    await ann.field.press_sequentially("Hi")
    for state in "composing", "active":
        await asyncio.to_thread(bob.client.take, f"{{http://jabber.org/protocol/chatstates}}{state}")

    await ann.write("Are you in?")
    await ann.is_settled()
    asked = archive(site, "bob")[-1].stanza
    assert asked.find("{urn:xmpp:receipts}request") is not None

    for word, answer in ("Delivered", "received xmlns='urn:xmpp:receipts'"), ("Read", "displayed xmlns='urn:xmpp:chat-markers:0'"):
        bob.post("", f"<{answer} id='{asked.get('id')}'/>", to=ANN)
        await expect(ann.message("Are you in?")).to_contain_text(word)
    await ann.page.reload()
    await expect(ann.message("Are you in?")).to_contain_text("Read")


async def bounces(site: Site, ann: Colleague) -> None:
    """The sender's archive has these messages, although the recipient lacks them."""
    await ann.open_chat(NAMES["cyd"])
    await ann.write("At eight")
    await ann.shows("At eight")
    site.do(1, "user", "rename", "cyd", "cydney", "--yes")
    await ann.correct("At eight", "At nine")
    await ann.write("Or never")
    await expect(ann.log.get_by_text("Not sent")).to_have_count(2)
    assert (await bodies(site, "", "ann"))[-2:] == ["At nine", "Or never"]

    await ann.page.reload()
    await expect(ann.log.locator("article .text")).to_have_text(["At eight", "At nine", "Or never"])
    await ann.message("At nine").get_by_role("button", name="Discard").click()
    site.do(1, "user", "rename", "cydney", "cyd", "--yes")
    await expect(ann.message("At nine")).to_have_count(0)
    await ann.press("Send again")
    for _ in "live", "from the archive":
        await ann.shows("At eight", "Or never")
        await ann.page.reload()


async def distant_original(ann: Colleague, bob: App) -> None:
    question = bob.post("The old question", to=ANN)
    for number in range(120):
        bob.post(f"line {number}", to=ANN)
    bob.post("The late answer", f"<reply xmlns='urn:xmpp:reply:0' id='{question}'/>", to=ANN)
    bob.post("An answer to nothing", "<reply xmlns='urn:xmpp:reply:0' id='expired'/>", to=ANN)
    await ann.open_chat(NAMES["bob"])
    await expect(ann.page).to_have_title("Example Ltd")
    await ann.write("Noted")
    await ann.is_settled()
    await ann.page.reload()

    await ann.message("to nothing").get_by_role("button", name="An earlier message").click()
    await expect(ann.page.get_by_text("This message cannot be found.")).to_be_visible()
    await ann.message("The late answer").get_by_role("button", name="An earlier message").click()
    await expect(ann.message("The old question")).to_be_in_viewport()


async def corrections(site: Site, ann: Colleague, network: Network) -> None:
    """A link to a missing message still opens its room. No correction replaces a file, or vanishes with its original."""
    await ann.to(f"/chat/#/room/{GENERAL}/missing")
    await ann.page.reload()
    await expect(ann.page.get_by_text("This message cannot be found.")).to_be_visible()
    await ann.write("A typo")
    await ann.shows("A typo")

    network.lose("up", "down")
    await ann.attach("film.webm", base64.b64decode(await ann.page.evaluate(FILM)), "video/webm")
    await ann.sees("film.webm")
    await ann.field.press("ArrowUp")
    await expect(ann.field).to_have_value("A typo")
    network.reset()
    await expect(ann.log.locator("video")).to_have_js_property("videoWidth", 64)

    await ann.retract("A typo")
    await ann.shows(DELETED, "film.webm")
    await ann.write("Much work")
    await expect(ann.page.get_by_role("status").filter(has_text=DELETED)).to_be_visible()
    await expect(ann.field).to_have_value("Much work")
    assert "Much work" not in await bodies(site)


async def test_a_message_shows_how_far_it_has_come(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann, bob = await colleague("ann"), App(team, "bob")
        await ann.open_chat(NAMES["bob"])
        await receipts(team, ann, bob)
        await bounces(team, ann)
        await distant_original(ann, bob)
        await corrections(team, ann, network)

        for language in "de", "es", "fr", "pt":
            words = json.loads((CATALOGUES / f"{language}.json").read_text())
            await ann.page.add_init_script(f"Object.defineProperty(navigator, 'languages', {{ value: ['{language}'], configurable: true }})")
            await ann.page.reload()
            await expect(ann.page.get_by_role("log", name=words["Messages"])).to_contain_text(words[DELETED])
            await expect(ann.page.locator("html")).to_have_attribute("lang", language)
            await ann.check(f"language-{language}")


async def lock_closes_later(site: Site, ann: Colleague) -> None:
    """A message that is sent again follows the lock. Cyd has no keys."""
    await ann.open_chat(NAMES["cyd"])
    site.do(1, "user", "rename", "cyd", "cydney", "--yes")
    await ann.write("On second thoughts a secret")
    await expect(ann.failed("a secret")).to_be_visible()
    site.do(1, "user", "rename", "cydney", "cyd", "--yes")
    await ann.encrypt()
    await ann.press("Send again")
    await expect(ann.failed("a secret")).to_contain_text("No trusted keys")


async def lock_follows_rename(ann: Colleague) -> None:
    """The chat with Bob's new address already has a message, which is not encrypted."""
    await ann.conversations.locator("a[href*='robert']").click()
    await ann.sees("Call me Robert")
    await expect(ann.log.get_by_role("link", name=f"Earlier messages with {BOB}")).to_be_visible()
    await expect(ann.lock).to_be_checked()


@pytest.mark.parametrize("team", ["omemo"], indirect=True)
async def test_two_people_who_begin_to_encrypt_at_the_same_time_can_read_each_other(team: Site) -> None:
    async with colleagues(team) as colleague:
        both = ann, bob = [await colleague(name, scripts=[HOLDING]) for name in ("ann", "bob")]
        for one in both:
            await one.has_sent("<publish.*axolotl.devicelist")
        for one, other in (ann, bob), (bob, ann):
            await one.open_chat(NAMES[other.name])
            await one.encrypt()
            await one.write(f"first of {one.name}")

        # The key exchanges cross, and so do the empty messages that confirm them.
        for step in "release()", "flow()":
            for one in both:
                await one.page.wait_for_function("() => held.length === 1")
            for one in both:
                await one.page.evaluate(step)
        for one in both:
            await eventually(lambda one=one: has_empty_message(one.received), "the confirmation arrives", within=TIMEOUT)

        for one, other in (ann, bob), (bob, ann):
            await one.write(f"second of {one.name}")
            for text in "first", "second":
                await other.sees(f"{text} of {one.name}")
        await lock_closes_later(team, ann)

        # A message for other devices closes the lock too.
        await ann.open_chat("General")
        await expect(ann.lock).not_to_be_checked()
        App(team, "cyd").post("", "<encrypted xmlns='eu.siacs.conversations.axolotl'><payload>AA==</payload></encrypted>")
        await expect(ann.lock).to_be_checked()

        await bob.close()
        team.do(1, "user", "rename", "bob", "robert", "--yes")
        say(team, "robert", ANN, "Call me Robert")
        await lock_follows_rename(ann)
        # Only the archive tells another browser that the chat was encrypted.
        await lock_follows_rename(await colleague("ann"))


@pytest.fixture
def installed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Makes `team` serve a copy of the client's files. It must come first."""
    files = shutil.copytree(foreign.web_client("omemo"), tmp_path / "client")
    monkeypatch.setattr(foreign, "web_client", lambda _: files)
    return files


def upgrade(files: Path) -> None:
    """Installs the same files under another name, and removes the former ones."""
    former = (files / "VERSION").read_text().strip()
    name = f"{former[:-8]}{(int(former[-8:], 16) + 1) % 2**32:08x}"
    (files / former).rename(files / name)
    (files / "VERSION").write_text(name)


async def test_a_page_from_before_an_upgrade_offers_a_reload_and_loses_nothing(installed: Path, team: Site) -> None:
    async with colleagues(team) as colleague:
        ann = await colleague("ann", log_in=False)
        offer = ann.page.get_by_role("alert").filter(has_text="perhaps because of an update")

        # The library of OMEMO is gone, so the page must not take messages.
        upgrade(installed)
        await ann.try_login("ann", PASSWORD)
        await expect(offer).to_be_visible()
        await ann.to(f"/chat/#/direct/{BOB}")
        await ann.write("Written before the reload")
        await ann.sees("before the reload")
        assert not any("<presence" in it for it in ann.sent)
        async with ann.page.expect_event("load"):
            await ann.press("Reload")
        await ann.is_settled()
        await ann.shows("Written before the reload")

        upgrade(installed)
        await ann.field.fill("A draft :thumbs")
        await expect(offer).to_be_visible()
        await ann.check("upgraded")
        async with ann.page.expect_event("load"):
            await ann.press("Reload")
        await expect(ann.field).to_have_value("A draft :thumbs")
        await ann.field.press("End")
        await expect(ann.page.get_by_role("option").first).to_contain_text("👍")
        await expect(offer).to_be_hidden()
        assert await bodies(team, "", "bob") == ["Written before the reload"]
