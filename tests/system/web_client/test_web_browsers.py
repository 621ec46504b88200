"""What a user has chosen or written holds in each tab and browser, and in each kind of login."""

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from test_web_omemo import has_keys
from test_web_outbox import write_offline
from web_chat import BOB, GENERAL, NAMES, PASSWORD, TIMEOUT, colleagues, team
from web_network import Network

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

#: The page finds no choices of the account, as if a browser of an earlier release had encrypted.
WITHOUT_CHOICES = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) {
        send.call(this, text.replace('<items node="urn:xmppcluster:encryption:0"', '<items node="none"'));
    };
}"""
#: Like Chromium in a hidden tab, it runs the timer of each second only once a minute. `minute()` lets one pass.
THROTTLED = """{
    Object.defineProperty(document, "hidden", { value: true });
    const { setInterval: repeat } = window;
    const now = performance.now.bind(performance);
    const ticks = [];
    let skipped = 0;
    window.setInterval = (run, delay) => (delay === 1000 ? ticks.push(run) : repeat(run, delay));
    performance.now = () => now() + skipped;
    window.minute = () => { skipped += 60_000; ticks.forEach((run) => run()); };
}"""


@pytest.mark.parametrize("team", ["omemo"], indirect=True)
async def test_a_closed_lock_binds_every_browser_of_its_user(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob, laptop = await colleague("ann"), await colleague("bob"), await colleague("ann")
        for one in ann, bob, laptop:
            await has_keys(one)
        for one in ann, laptop:
            await one.open_chat(NAMES["bob"])
        await ann.lock.click()
        await expect(laptop.lock).to_be_checked()
        await ann.says("secret offer")
        await laptop.close()

        kiosk = await colleague("ann", log_in=False)
        await kiosk.page.get_by_label("Stay logged in").uncheck()
        await kiosk.log_in()
        await kiosk.open_chat(NAMES["bob"])
        await kiosk.write("secret price")
        await expect(kiosk.failed("secret price")).to_contain_text("This page cannot encrypt messages.")

        # The server cannot open a lock, so another browser cannot either.
        await kiosk.lock.click()
        await kiosk.has_sent('closed="false"')
        await kiosk.close()
        await ann.page.reload()
        await ann.says("secret bid")

        # The page writes this text itself, in a chat that it has never shown.
        fresh = await colleague("ann", scripts=[WITHOUT_CHOICES])
        await fresh.create_room("Hiring")
        await fresh.invite(NAMES["bob"])
        await fresh.is_settled()
        await bob.open_chat(NAMES["ann"])
        await bob.sees("I have invited you")
        assert not any("secret" in it or "I have invited you" in it for one in (ann, kiosk, fresh) for it in one.sent)


@pytest.mark.parametrize("team", ["omemo"], indirect=True)
async def test_a_private_message_in_a_room_can_be_encrypted(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        for one in ann, bob:
            await has_keys(one)
            await one.open_chat("General")
            await one.says(f"here is {one.name}")
        for one, other in (ann, "bob"), (bob, "ann"):
            await one.page.evaluate("(jid) => { location.hash = `#/direct/${encodeURIComponent(jid)}`; }", f"{GENERAL}/{other}")
            await one.is_at(f"{other} (General)")

        await bob.lock.click()
        await bob.says("secret question")
        await ann.sees("secret question")
        await ann.says("secret answer")
        await bob.sees("secret answer")
        assert not any("secret" in it for it in ann.sent + bob.sent)


async def test_a_forced_login_of_the_other_kind_keeps_what_is_unsent(team: Site) -> None:
    # SCRAM needs both to be prepared.
    name, password = "a=b,c", "5 µm² ´"
    team.do(1, "user", "add", name, given=PASSWORD)
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        one = await colleague(name)
        await one.open_chat("General")
        await write_offline(one, network, "the report")
        team.do(1, "user", "lock-out", name, "--yes", given=password)
        network.reset()
        await one.is_out()

        await one.page.get_by_label("Stay logged in").uncheck()
        await one.log_in(password=password)
        await expect(one.field).to_have_value("A draft after the report")
        for text in "the report", "notes.txt":
            await one.failed(text).get_by_role("button", name="Send again").click()
        await one.shows("the report", "notes.txt")


async def test_all_tabs_have_one_status_and_a_hidden_one_notices_a_silent_break(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann = await colleague("ann", scripts=[THROTTLED])
        await ann.new_tab()
        await ann.open_chat("General")
        await ann.press("Your account")
        await ann.dialog.get_by_label("Availability").select_option("busy")
        await ann.press("Set the status")
        await eventually(lambda: sum("<show>dnd" in it for it in ann.sent) == 2, "both tabs send the status", within=TIMEOUT)

        await ann.says("before the break")
        network.lose("up", "down")
        for _ in range(2):
            await ann.page.evaluate("minute()")
        network.lost.clear()
        await ann.has_sent("<resume")


async def test_enter_in_an_empty_field_invites_nobody(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await ann.create_room("Salaries")
        await ann.press("Details", "Invite people")
        await ann.choose(NAMES["cyd"], NAMES["cyd"])
        await expect(ann.page.get_by_text(f"{NAMES['cyd']} is invited.")).to_be_visible()
        await expect(ann.dialog.get_by_role("option").first).to_contain_text(NAMES["bob"])
        await ann.page.keyboard.press("Enter")
        await ann.press("Close")

        await ann.says("agreed")
        await ann.correct("agreed", "agreed")
        await ann.says("done")
        assert not any(f'<invite to="{BOB}"' in it or "<replace" in it for it in ann.sent)
