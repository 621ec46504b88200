"""Each view of the web client can be reached and used by keyboard alone, and passes axe-core."""

import re

import pytest
from playwright.async_api import Locator, expect

from test_invitations import Site
from test_journey import chart
from web_apps import App
from web_chat import ANN, BOB, NAMES, PASSWORD, ROOMS, Colleague, colleagues, team
from web_transcript import archive

__all__ = ["team"]

MOST_STOPS = 60
#: Whether an element has the focus, and shows that by an outline or a caret.
HAS_FOCUS = """(it) => it === document.activeElement && (it.matches("input, textarea") || getComputedStyle(it).outlineStyle !== "none")"""


class Typist(Colleague):
    """Has no pointer."""

    async def reach(self, target: Locator, key: str = "Tab") -> None:
        for _ in range(MOST_STOPS):
            if await target.evaluate(HAS_FOCUS):
                return
            await self.page.keyboard.press(key)
        raise AssertionError(f"{key} does not lead to {target}")

    async def activate(self, target: Locator) -> None:
        await self.reach(target)
        await self.page.keyboard.press("Enter")

    async def press(self, *names: str) -> None:
        for name in names:
            place = self.dialog if await self.dialog.count() else self.page
            await self.activate(place.get_by_role("button", name=re.compile(f"^{re.escape(name)}($|:| Ctrl| \\d)")))

    async def type(self, target: Locator, text: str) -> None:
        await self.reach(target)
        await self.page.keyboard.type(text)

    async def use(self, text: str, action: str) -> None:
        await self.reach(self.log, "Shift+Tab")
        await self.reach(self.message(text), "ArrowUp")
        await self.activate(self.message(text).get_by_role("button", name=action, exact=True))

    async def visit(self, name: str, *buttons: str) -> None:
        """Opens a dialog, checks it, and leaves it."""
        await self.press(*buttons)
        await expect(self.dialog).to_be_visible()
        await expect(self.dialog.get_by_text("Loading…")).to_have_count(0)
        await self.check(name)
        await self.page.keyboard.press("Escape")
        await expect(self.dialog).to_be_hidden()


async def arriving(ann: Typist) -> None:
    await ann.check("login")
    await ann.type(ann.page.get_by_label("User name"), "ann")
    await ann.type(ann.page.get_by_label("Password"), f"{PASSWORD}\n")
    await expect(ann.entry("General")).to_be_visible()
    await ann.check("welcome")
    await ann.page.keyboard.press("Control+k")
    await ann.check("switcher")
    await ann.page.keyboard.type("gen\n")
    await expect(ann.field).to_be_focused()


async def talking(site: Site, ann: Typist, bob: App, cyd: App) -> None:
    bob.post("Good morning! The *new printer* is at https://example.test/printers")
    bob.post("It needs `lpadmin`:\n```sh\nlpadmin -p hall -E -v ipp://192.0.2.7\n```")
    cyd.post("> The new printer\n@ann can you order paper for it?")
    await ann.sees("order paper")
    for _ in range(2):
        await ann.page.keyboard.press("Shift+Tab")
    await expect(ann.message("order paper")).to_be_focused()

    await ann.use("order paper", "Reply")
    await ann.page.keyboard.type("Ordered, it comes on Monday")
    await ann.check("replying")
    await ann.page.keyboard.press("Enter")
    await ann.sees("on Monday")
    await ann.page.keyboard.press("ArrowUp")
    await ann.check("editing")
    await ann.page.keyboard.type(" at nine\n")

    await ann.use("Good morning", "React")
    await ann.check("emojis")
    await ann.page.keyboard.press("Enter")
    await expect(ann.log.get_by_role("button", name="👍 1")).to_be_visible()
    await ann.attach("figures.png", chart(site.directory / "figures.png").read_bytes(), "image/png")
    await ann.attach("Order 4711.pdf", b"paper")
    await ann.is_settled()
    bob.post(f"aesgcm://files.example.org/upload/1/offer.pdf#{'0' * 88}")
    await expect(ann.message("offer.pdf")).to_contain_text("This encrypted file is on another server.")
    bob.post("", "<composing xmlns='http://jabber.org/protocol/chatstates'/>")
    await ann.use("Order 4711", "Delete")
    await ann.check("delete")
    await ann.page.keyboard.press("Escape")
    await expect(ann.message("Order 4711")).to_be_focused()
    await ann.check("room")
    await ann.visit("versions", "Edited")

    await ann.press("Search this chat")
    await ann.page.keyboard.type("printer\n")
    await expect(ann.dialog.get_by_role("link")).to_have_count(2)
    await ann.check("search")
    await ann.activate(ann.dialog.get_by_role("link").last)
    await expect(ann.log.locator("article.linked")).to_contain_text("Good morning")


async def managing(site: Site, ann: Typist) -> None:
    await ann.press("Details")
    await ann.check("details")
    for name, button in ("invite", "Invite people"), ("topic", "Change the topic"), ("bans", "Banned people"), ("leave", "Leave the room"):
        await ann.visit(name, button)
    await ann.press("Room settings")
    await ann.type(ann.dialog.get_by_label(re.compile("description", re.IGNORECASE)), "For everybody")
    await ann.check("settings")
    # Saving must not undo this.
    site.do(1, "room", "set", "general", "--title", "Everybody")
    await ann.page.keyboard.press("Enter")
    await expect(ann.page.get_by_role("region", name="Details")).to_contain_text("EverybodyFor everybody")
    await ann.activate(ann.page.get_by_role("region", name="Details").get_by_role("button", name=NAMES["bob"]))
    await ann.check("member")
    await ann.press("Write a direct message")


async def directly(ann: Typist, bob: App) -> None:
    bob.post("Lunch at twelve?", to=ANN)
    await ann.sees("Lunch")
    await ann.type(ann.field, "Gladly\n")
    await ann.shows("Lunch at twelve?", "Gladly")
    await ann.press("Details")
    await ann.check("person")
    await ann.press("Details")

    await ann.activate(ann.lock)
    await ann.type(ann.field, "The code of the door\n")
    await expect(ann.message("The code")).to_contain_text("Not sent")
    await ann.check("failed")
    await ann.press("Discard")


async def elsewhere(ann: Typist) -> None:
    await ann.visit("contacts", "Contacts")
    await ann.visit("rooms", "Join or create a room")
    await ann.visit("create", "Join or create a room", "Create a room")
    await ann.visit("account", "Your account")
    for name, button in ("profile", "Edit your profile"), ("password", "Change your password"), ("keys", "Encryption keys"):
        await ann.visit(name, "Your account", button)
    await ann.visit("commands", "Your account", "Server commands")
    await ann.visit("logout", "Your account", "Log out")

    await ann.to(f"/chat/#/room/lobby@{ROOMS}")
    await ann.check("door")
    await ann.press("Join")
    await expect(ann.field).to_be_visible()


async def only_reading(site: Site, ann: Typist) -> None:
    boss = App(site, "bob", f"news@{ROOMS}")
    news = boss.post("We are closed on Friday")
    boss.post("", f"<reactions xmlns='urn:xmpp:reactions:0' id='{news}'><reaction>🎉</reaction></reactions>")
    await ann.activate(ann.entry("News"))
    await ann.press("🎉")
    await expect(ann.page.get_by_role("status").filter(has_text="You can only read in this room.")).to_be_visible()
    await expect(ann.message("Friday").get_by_role("button", name=re.compile("Reply|React|Copy text"))).to_have_count(1)
    await ann.check("read-only")

    site.do(1, "room", "set", "news", "--read-only-reactions")
    await expect(ann.page.get_by_text("You can only read and react in this room.")).to_be_visible()
    await ann.use("Friday", "React")
    await ann.page.keyboard.press("Enter")
    await expect(ann.log.get_by_role("button", name="👍 1", pressed=True)).to_be_visible()
    await ann.is_settled()
    assert archive(site, "bob", boss.room)[-1].stanza.findtext(".//{*}reaction") == "👍"

    await ann.activate(ann.lock)
    await ann.press("🎉")
    await expect(ann.page.get_by_text("This room takes no encrypted reactions")).to_be_visible()


@pytest.mark.ceiling(600)
@pytest.mark.parametrize("team", ["omemo"], indirect=True)
async def test_each_view_works_without_a_pointer(team: Site) -> None:
    team.do(1, "room", "set", "general", "--owner", ANN)
    team.do(1, "room", "add", "lobby", "--title", "Lobby")
    team.do(1, "room", "add", "news", "--title", "News", "--read-only", "--bookmark", "--member", ANN, "--owner", BOB)

    async with colleagues(team, kind=Typist) as colleague:
        ann, bob, cyd = await colleague("ann", log_in=False), App(team, "bob"), App(team, "cyd")
        await arriving(ann)
        await talking(team, ann, bob, cyd)
        await managing(team, ann)
        await directly(ann, bob)
        await elsewhere(ann)
        await only_reading(team, ann)
