"""People create rooms in the web client, join them, and invite colleagues."""

import pytest
from playwright.async_api import expect

from test_invitations import Site
from web_chat import NAMES, ROOMS, Employee, company, employees

__all__ = ["company"]


async def ask_for_room(one: Employee, name: str, private: bool = True) -> None:
    await one.page.locator(".show-add-muc-modal").dispatch_event("click")
    await one.dialog.get_by_label("Name").fill(name)
    await one.dialog.get_by_role("radio", name="Private" if private else "Open").check()
    await one.dialog.get_by_role("button", name="Create").click()


async def is_in_room(one: Employee, name: str) -> None:
    await expect(one.page.locator(".chatbox-title__text:visible").first).to_contain_text(name)
    await expect(one.page.locator("textarea.chat-textarea:visible")).to_be_visible()


async def create_room(one: Employee, name: str, private: bool = True) -> None:
    await ask_for_room(one, name, private)
    await is_in_room(one, name)


async def pick(one: Employee, verb: str, name: str) -> None:
    await one.dialog.get_by_label("Name or address").fill(name)
    await expect(one.dialog.get_by_role("listitem")).to_have_count(1)
    await one.dialog.get_by_role("button", name=f"{verb} {name}").click()


async def join_room(one: Employee, name: str) -> None:
    await one.page.locator(".show-list-muc-modal").dispatch_event("click")
    await pick(one, "Join", name)
    await is_in_room(one, name)


async def invite(one: Employee, name: str) -> None:
    """Invites the person with this display name to the visible room."""
    await one.page.locator(".chatbox-title__buttons:visible .invite-people").dispatch_event("click")
    await pick(one, "Invite", name)
    await expect(one.dialog.get_by_text("Invited", exact=True)).to_be_visible()
    await one.dialog.get_by_role("button", name="Close").click()


async def is_refused(one: Employee, text: str, picture: str | None = None) -> None:
    await expect(one.dialog.get_by_role("alert")).to_contain_text(text)
    if picture:
        await one.check(picture)
    await one.dialog.get_by_role("button", name="Close").click()


@pytest.mark.judge("Converse.js")
async def test_rooms_last_and_refusals_are_explained(company: Site) -> None:
    async with employees(company) as employee:
        ann = await employee("ann")
        await is_in_room(ann, "General")
        await create_room(ann, "Обед", private=False)
        await create_room(ann, "Büro <b>")
        await ann.write("The plan")
        await invite(ann, NAMES["bob"])

        await ask_for_room(ann, "general")
        await is_refused(ann, "exists", "create-room")
        await ann.page.evaluate("jid => location.hash = `converse/room?jid=${jid}`", f"linked@{ROOMS}")
        await is_in_room(ann, "linked")
        await ann.write("Still here")
        await ann.sees("Still here")
        await ann.log_out()
        await ann.close()

        bob = await employee("bob")
        await bob.open_chat("Büro <b>")
        await bob.sees("The plan")
        await invite(bob, NAMES["cyd"])
        await join_room(bob, "Обед")
        await join_room(bob, "linked")
        await bob.sees("Still here")

        await bob.open_chat(NAMES["ann"])
        await bob.page.locator("converse-chat-message:visible a", has_text="buro-b").click()
        await is_in_room(bob, "Büro <b>")

        await bob.page.locator(".show-list-muc-modal").dispatch_event("click")
        await pick(bob, "Join", f"typo@{ROOMS}")
        await is_refused(bob, "does not exist", "join-room")

        await bob.open_chat("General")
        await bob.page.locator(".chatbox-title__buttons:visible .invite-people").dispatch_event("click")
        await bob.dialog.get_by_role("button", name="Invite Cyd").click()
        await is_refused(bob, "not allowed", "invite")

        company.do(1, "room", "service", "set", ROOMS, "--fixed", "membersonly")
        await ask_for_room(bob, "Secret")
        await is_refused(bob, "does not allow private rooms")
