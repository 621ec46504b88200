"""What a user has written in the web client stays until the server has it, once, or until somebody logs out."""

import asyncio
import re

import pytest
from playwright.async_api import expect

from test_invitations import Site
from web_apps import bodies, end_sessions, lock_out
from web_chat import DOMAIN, GENERAL, NAMES, PASSWORD, TIMEOUT, TIMERS, Colleague, colleagues, team
from web_network import Network
from web_transcript import archive, connect

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

UPLOAD_ATTEMPTS = 3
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
#: The link loses the next frame that contains `sessionStorage.lose`.
LOSE_FRAME = """{
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) {
        if (sessionStorage.lose && text.includes(sessionStorage.lose)) sessionStorage.removeItem("lose");
        else send.call(this, text);
    };
}"""
#: With `sessionStorage.limit`, the page believes that the node takes stanzas of that size.
OTHER_LIMIT = """document.addEventListener("readystatechange", () => {
    const { dataset } = document.body;
    if (sessionStorage.limit) dataset.settings = JSON.stringify({ ...JSON.parse(dataset.settings), maxStanzaBytes: +sessionStorage.limit });
}, { once: true })"""


async def tunnel(site: Site, ann: Colleague, network: Network) -> None:
    """Texts and a file wait through a break, a failed reconnection and the end of the session."""
    network.lose("up", "down")
    await ann.write("In a tunnel")
    await expect(ann.page.get_by_text("Reconnecting…")).to_be_visible()
    await ann.attach("contract.pdf", b"signed")
    await expect(ann.message("contract.pdf")).to_contain_text("Sending…")
    await ann.check("pending")

    async with ann.page.expect_websocket():
        network.reset()
        network.lose("up", "down")
    await ann.write("Never mind")
    await ann.correct("Never mind", "Never, really")
    await ann.retract("Never, really")
    await expect(ann.dialog).to_be_hidden()
    await ann.field.fill("A draft")

    end_sessions(site)
    network.reset()
    await ann.shows("In a tunnel", "contract.pdf")
    await expect(ann.field).to_have_value("A draft")
    await expect(ann.field).to_be_focused()


async def closed_browser(site: Site, ann: Colleague, network: Network) -> None:
    await write_offline(ann, network, "At night")
    await ann.close()
    end_sessions(site)
    network.reset()

    await ann.open(f"/chat/#/room/{GENERAL}")
    await ann.shows("In a tunnel", "contract.pdf", "At night", "notes.txt")
    await expect(ann.field).to_have_value("A draft after At night")


async def write_offline(ann: Colleague, network: Network, text: str) -> None:
    network.lose("up", "down")
    await ann.write(text)
    await ann.attach("notes.txt", text.encode())
    await expect(ann.message("notes.txt").last).to_contain_text("Sending…")
    await ann.field.fill(f"A draft after {text}")


async def lost_answers(site: Site, ann: Colleague, network: Network, room: str) -> None:
    """Each text arrives once, whichever direction is lost, and whether or not the session survives."""
    before = await bodies(site, room)
    for direction, is_resumed in ("up", True), ("down", True), ("up", False), ("down", False):
        text = f"{direction} {is_resumed}"
        await ann.is_settled()
        network.lose(direction)
        await ann.write(text)
        await ann.has_sent(text)
        while direction == "down" and text not in await bodies(site, room):
            await asyncio.sleep(0.1)

        if not is_resumed:
            end_sessions(site)
        ann.sent.clear()
        network.reset()
        before.append(text)
        await ann.shows(*(it.split("/")[-1] for it in before))
    assert await bodies(site, room) == before


async def refusal(site: Site, ann: Colleague) -> None:
    before = len(archive(site, "cyd"))
    site.do(1, "user", "rename", "cyd", "cydney", "--yes")
    await ann.write("Are you there?")
    await expect(ann.failed("Are you there?")).to_contain_text("This address does not exist")
    chat = ann.page.url

    await ann.open_chat("General")
    await ann.page.reload()
    await ann.entry("Not sent").click()
    await expect(ann.page).to_have_url(chat)
    await expect(ann.failed("Are you there?")).to_be_visible()
    await ann.check("failed")

    site.do(1, "user", "rename", "cydney", "cyd", "--yes")
    await ann.press("Send again")
    await ann.is_settled()
    assert [it.stanza.findtext("{*}body") for it in archive(site, "cyd")[before:]] == ["Are you there?"]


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


async def logout(site: Site, ann: Colleague, network: Network) -> None:
    await ann.open_chat("General")
    before = await bodies(site)
    await write_offline(ann, network, "a secret")

    await ann.press("Your account", "Log out")
    await expect(ann.dialog).to_contain_text("Logging out discards them")
    await ann.dialog.get_by_label("Keep my messages").check()
    async with ann.page.expect_event("load"):
        await ann.press("Log out")
        network.reset()
    assert not re.search("a secret|notes.txt", await ann.stored())

    await ann.log_in("bob")
    await ann.open_chat("General")
    await expect(ann.field).to_be_empty()
    await ann.says("This is bob")
    assert await bodies(site) == [*before, "This is bob"]


async def test_no_break_loses_or_doubles_an_action_and_a_logout_erases_it(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann = await colleague("ann", scripts=[EARLY_BREAK])
        await ann.open_chat("General")
        await tunnel(team, ann, network)
        await closed_browser(team, ann, network)
        await lost_answers(team, ann, network, GENERAL)
        await ann.open_chat(NAMES["cyd"])
        await lost_answers(team, ann, network, "")
        await refusal(team, ann)
        await refused_original(team, ann, network)
        await logout(team, ann, network)


async def lowered_limit(site: Site, ann: Colleague) -> None:
    """The node ends the stream for a stanza that the page has taken for small enough."""
    await ann.page.evaluate("sessionStorage.limit = 400_000")
    await ann.page.reload()
    await ann.write("long " * 60_000)
    await expect(ann.failed("long long")).to_contain_text("A limit of the server")

    await ann.page.evaluate("delete sessionStorage.limit")
    await ann.page.reload()
    await ann.press("Send again")
    await expect(ann.failed("long long")).to_contain_text("This is too long")
    await ann.press("Discard")
    await ann.is_settled()
    assert await bodies(site) == []


async def unanswered_steps(site: Site, ann: Colleague) -> None:
    """A login stops after the binding, and in the next one the room does not answer the join."""
    await ann.to("/invite/apps")
    end_sessions(site)
    await ann.page.evaluate("sessionStorage.lose = '<enable '")
    await ann.to(f"/chat/#/room/{GENERAL}")
    await ann.page.wait_for_function("() => !sessionStorage.lose")
    await ann.page.evaluate("sessionStorage.lose = '<history'; for (let second = 0; second <= 20; second++) expire(1000)")
    await ann.page.wait_for_function("() => !sessionStorage.lose")

    await ann.write("Stuck")
    await expect(ann.message("Stuck")).to_contain_text("Sending…")
    await ann.page.evaluate("expire(70_000)")
    await ann.shows("Stuck")
    assert await bodies(site) == ["Stuck"]


async def stalled_upload(ann: Colleague) -> None:
    """It gives way to the next message."""
    requests: asyncio.Queue = asyncio.Queue()
    await ann.page.route("**/upload/**", requests.put)
    await ann.attach("plan.pdf", b"x")
    await ann.write("Next")
    for _ in range(UPLOAD_ATTEMPTS):
        await asyncio.wait_for(requests.get(), TIMEOUT)
        await ann.page.evaluate("expire(60_000)")

    await expect(ann.failed("plan.pdf")).to_contain_text("The upload has failed.")
    await ann.press("Discard")
    await ann.shows("Stuck", "Next")


async def send_unconfirmed(site: Site, ann: Colleague, network: Network, text: str, room: str = GENERAL) -> None:
    await ann.is_settled()
    network.lose("down")
    await ann.write(text)
    async with asyncio.timeout(TIMEOUT):
        while text not in await bodies(site, room):
            await asyncio.sleep(0.1)


async def revoked_login(site: Site, ann: Colleague, network: Network) -> None:
    """The page learns what has arrived. The rest waits for the user."""
    await send_unconfirmed(site, ann, network, "Arrived")
    await ann.write("Held back")
    await ann.sees("Held back")
    lock_out(site, "ann")
    network.reset()
    await ann.is_out("Messages that the server has not confirmed: 2")
    await ann.check("ended")

    await ann.log_in()
    await expect(ann.failed("")).to_have_text([re.compile("^Held back")])
    await ann.press("Discard")
    await ann.shows("Stuck", "Next", "Arrived")
    assert await bodies(site) == ["Stuck", "Next", "Arrived"]


async def is_left_to_user(site: Site, ann: Colleague, network: Network, text: str) -> None:
    """A closed browser forgets its session, whose count of stanzas would tell."""
    chat = ann.page.url.removeprefix(ann.base)
    await ann.close()
    end_sessions(site)
    network.reset()

    await ann.open(chat)
    await expect(ann.failed(text)).to_contain_text("no archive shows", timeout=TIMEOUT * 1000)
    await ann.press("Discard")


async def without_evidence(site: Site, ann: Colleague, network: Network) -> None:
    """If no archive shows whether a message has arrived, the page does not send it again."""
    await send_unconfirmed(site, ann, network, "Moderated")
    (found,) = site.do(1, "abuse", "find-messages", GENERAL, "--text", "Moderated")["messages"]
    site.do(1, "abuse", "delete-message", GENERAL, found["id"], "--yes")
    await is_left_to_user(site, ann, network, "Moderated")
    assert "Moderated" not in await bodies(site)

    phone = connect(site, "ann")
    phone.set("<prefs xmlns='urn:xmpp:mam:2' default='never'><always/><never/></prefs>")
    phone.end()
    await ann.open_chat(NAMES["cyd"])
    await ann.says("Hello")
    await send_unconfirmed(site, ann, network, "Only once", "")
    await is_left_to_user(site, ann, network, "Only once")
    assert await bodies(site, "") == ["Hello", "Only once"]


async def test_the_outbox_tells_what_has_arrived(team: Site) -> None:
    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann = await colleague("ann", scripts=[TIMERS, LOSE_FRAME, OTHER_LIMIT])
        await ann.open_chat("General")
        await lowered_limit(team, ann)
        await unanswered_steps(team, ann)
        await stalled_upload(ann)
        await revoked_login(team, ann, network)
        await without_evidence(team, ann, network)


async def test_unsent_messages_follow_a_renamed_account_until_anybody_logs_out(team: Site) -> None:
    async def is_revoked(*command: str) -> None:
        team.do(1, "user", *command, "--yes", given="another-password")
        network.reset()
        await ann.is_out("Messages that the server has not confirmed: 2")

    async def send_again(*texts: str) -> None:
        for text in texts:
            await ann.failed(text).get_by_role("button", name="Send again").click()

    async with Network([team.at(1, 5443)]) as network, colleagues(team, network.url) as colleague:
        ann = await colleague("ann")
        await ann.open_chat("General")
        await write_offline(ann, network, "the wedding")
        await is_revoked("rename", "ann", "anne")

        await ann.log_in("anne")
        await expect(ann.field).to_have_value("A draft after the wedding")
        await send_again("the wedding", "notes.txt")
        await ann.shows("the wedding", "notes.txt")
        await ann.is_settled()

        # The next holder of the name sees nothing of hers. His logout would erase it, so his login is revoked.
        await write_offline(ann, network, "any name")
        await is_revoked("rename", "anne", "annie")
        team.do(1, "user", "add", "anne", given=PASSWORD)
        await ann.log_in("anne")
        await ann.shows("the wedding", "notes.txt")
        await expect(ann.field).to_be_empty()
        await write_offline(ann, network, "the dismissal")
        await is_revoked("lock-out", "anne")

        await ann.log_in("annie")
        await send_again("any name", "notes.txt")
        await ann.shows("the wedding", "notes.txt", "any name", "notes.txt")
        assert archive(team, "bob", GENERAL)[-1].stanza.find("{*}x/{*}item").get("jid").startswith(f"annie@{DOMAIN}")

        assert "the dismissal" in await ann.stored()
        await ann.log_out()
        assert not re.search("dismissal|wedding|any name", await ann.stored())
