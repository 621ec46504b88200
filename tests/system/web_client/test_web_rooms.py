"""People create, join and administer rooms in the web client."""

import re

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from web_apps import App, configure
from web_chat import ANN, GENERAL, LAPTOP, NAMES, PASSWORD, TIMEOUT, PHONE, ROOMS, Colleague, colleagues, team

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)


async def new_room(site: Site, ann: Colleague, bob: Colleague) -> None:
    await ann.press("Join or create a room")
    await ann.check("rooms")
    await ann.press("Close")
    await ann.create_room("Café plans")
    assert site.do(1, "room", "show", "cafe-plans")

    await ann.invite(NAMES["bob"])
    await ann.press("Details", "Change the topic")
    await ann.dialog.get_by_role("textbox").fill("The <b>agenda</b>")
    await ann.press("Save")

    await bob.entry("Café plans").click()
    await expect(bob.page.get_by_text("The <b>agenda</b>")).to_be_visible()
    await bob.press("Details", "Mute")
    await expect(bob.entry("Café plans")).to_contain_text("Muted")
    await bob.press("Unmute")
    await bob.has_read("Café plans")
    await bob.press("Change your nickname")
    await bob.dialog.get_by_role("textbox").fill("boss")
    await bob.press("Save")
    await expect(bob.dialog).to_be_hidden()
    await bob.write("spam")

    await ann.retract("spam")
    await bob.shows("A moderator has deleted this message.")
    await ann.check("details")
    await ann.press("Room settings")
    await ann.dialog.get_by_label(re.compile("description", re.IGNORECASE)).fill("For <b>trials</b>")
    await ann.check("settings")
    await ann.press("Save")
    await expect(bob.page.get_by_text("For <b>trials</b>")).to_be_visible()

    await ann.member(NAMES["bob"]).get_by_role("button").click()
    await expect(ann.dialog).to_contain_text(re.compile("bob@.*@boss.*Member"))
    await ann.check("member")
    await ann.press("Ban")
    await expect(bob.page.get_by_text("You are banned from this room.")).to_be_visible()
    await ann.press("Banned people", "Lift the ban", "Close", "Delete the room", "Delete")
    await expect(ann.entry("Café plans")).to_have_count(0)


async def ranks(site: Site, ann: Colleague, bob: Colleague) -> None:
    room = f"lobby@{ROOMS}"
    site.do(1, "room", "add", "lobby", "--title", "Lobby", "--owner", ANN)
    configure(site, room, passwordprotectedroom="1", roomsecret="sesame", moderatedroom="1")

    for one in ann, bob:
        await one.page.goto(f"{one.base}/chat/#/room/{room}")
        await one.is_at("lobby")
        await one.press("Join")
    # An owner needs no password.
    await bob.page.get_by_label("Password").fill("sesame")
    await bob.check("room-password")
    await bob.press("Join")

    async def change(action: str) -> None:
        await ann.member("bob").get_by_role("button").click()
        await ann.press(action)
        await expect(ann.dialog).to_be_hidden()

    await ann.press("Details")
    await expect(bob.page.get_by_text("You can only read")).to_be_visible()
    await change("Allow writing")
    await bob.write("Thank you")
    await ann.shows("Thank you")
    await change("Remove from the room")
    await expect(bob.page.get_by_text("You were removed from this room.")).to_be_visible()

    await bob.press("Join")
    await change("Change to: Administrator")
    await bob.press("Details")
    await expect(bob.page.get_by_role("button", name="Banned people")).to_be_visible()
    await change("End the membership")
    await expect(bob.page.get_by_role("button", name="Banned people")).to_be_hidden()
    await change("Write a direct message")
    await ann.is_at(NAMES["bob"])


async def leaving(site: Site, bob: Colleague) -> None:
    await bob.press("Leave the room", "Close")
    await expect(bob.entry("Lobby")).to_be_visible()
    await bob.press("Leave the room", "Leave")
    await expect(bob.entry("Lobby")).to_have_count(0)

    configure(site, f"lobby@{ROOMS}", passwordprotectedroom="0", moderatedroom="0")
    await bob.join_room("Lobby")


async def on_phone(site: Site, ann: Colleague) -> None:
    site.do(1, "user", "import", "-", given="".join(f"temp{number}:{PASSWORD}\n" for number in range(8)))
    await ann.page.set_viewport_size(PHONE)
    await ann.page.get_by_role("link", name="Conversations").click()
    await ann.entry("General").click()
    await ann.press("Details")
    await expect(ann.member("")).to_have_count(len(NAMES) + 8)
    await ann.page.get_by_label("Filter").fill("builder")
    await expect(ann.member("")).to_have_text(re.compile(NAMES["bob"]))
    await ann.check("filter")
    await ann.page.set_viewport_size(LAPTOP)


async def test_people_manage_rooms_and_their_members(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann, bob = await colleague("ann"), await colleague("bob")
        await new_room(team, ann, bob)
        await ranks(team, ann, bob)
        await leaving(team, bob)
        await on_phone(team, ann)


async def is_refused(one: Colleague, text: str) -> None:
    await expect(one.dialog).to_contain_text(text)
    await one.press("Close")


async def founder(ann: Colleague) -> None:
    await ann.create_room("Обед", is_private=False)
    await ann.create_room("Büro <b>")
    await ann.says("The plan")
    await ann.invite(NAMES["bob"])

    await ann.ask_for_room("general")
    await expect(ann.dialog.get_by_role("alert")).to_have_text("This name is already in use.")
    await ann.check("create-room")
    await ann.press("Close")

    await ann.page.goto(f"{ann.base}/chat/#/room/linked@{ROOMS}")
    await ann.press("Join")
    await ann.says("Still here")


async def nickname(site: Site, ann: Colleague) -> None:
    """It stays hers while she is away."""
    await ann.open_chat("General")
    await ann.press("Details", "Change your nickname")
    await ann.dialog.get_by_role("textbox").fill("chief")
    await ann.press("Save")
    await ann.has_sent("<value>chief<")
    await ann.says("Good night")
    await ann.log_out()

    await eventually(lambda: not site.do(1, "user", "show", "ann").get("devices"), "she has left", within=TIMEOUT)
    cyd = App(site, "cyd").client
    cyd.send(f"<presence to='{GENERAL}/chief'/>")
    cyd.take("{*}error/{*}conflict")


async def latecomer(bob: Colleague) -> None:
    """The rooms were empty meanwhile."""
    await bob.open_chat("Büro <b>")
    await bob.shows("The plan")
    await bob.invite(NAMES["cyd"])
    await bob.join_room("Обед")
    await bob.join_room("linked")
    await bob.shows("Still here")

    await bob.open_chat(NAMES["ann"])
    await bob.log.get_by_role("link", name="buro-b").click()
    await bob.is_at("Büro <b>")


async def refusals(site: Site, bob: Colleague) -> None:
    await bob.press("Join or create a room")
    await bob.choose(f"typo@{ROOMS}", "typo")
    await is_refused(bob, "does not exist")

    site.do(1, "room", "service", "set", ROOMS, "--fixed", "membersonly")
    await bob.ask_for_room("Secret")
    await is_refused(bob, "does not allow this kind of room")

    await bob.open_chat("General")
    await bob.press("Details", "Invite people")
    await bob.choose("cyd", NAMES["cyd"])
    await is_refused(bob, "not allowed")


async def room_of_group(site: Site, bob: Colleague) -> None:
    site.do(1, "group", "set", "Everyone", "--remove-room", "general")
    await expect(bob.page.get_by_text("You were removed from this room.")).to_be_visible()
    site.do(1, "group", "set", "Everyone", "--add-room", "general")
    await bob.says("Back again")


async def test_rooms_last_and_refusals_are_explained(team: Site) -> None:
    async with colleagues(team) as colleague:
        one = await colleague("ann")
        await founder(one)
        await nickname(team, one)

        await one.log_in("bob")
        await latecomer(one)
        await refusals(team, one)
        await room_of_group(team, one)
