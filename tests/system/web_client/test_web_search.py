"""The web client finds messages and colleagues."""

import re

import pytest
from playwright.async_api import expect

from test_invitations import Site
from web_apps import say
from web_chat import ANN, DOMAIN, GENERAL, NAMES, PASSWORD, Colleague, close_group, colleagues, team

__all__ = ["team"]


async def old_hit(ann: Colleague) -> None:
    """It is older than what the room has loaded."""
    await (await ann.search("minutes 01")).click()
    for _ in "found", "linked":
        for number in range(3):
            await expect(ann.message(f"Minutes {number:02}")).to_be_in_viewport()
        await ann.page.reload()
    await ann.press("Newest messages")
    await expect(ann.message("Budget 23")).to_be_in_viewport()

    await (await ann.search("minutes 01")).click()
    await expect(ann.message("Minutes 01")).to_be_in_viewport()
    await ann.write("Found it")
    await expect(ann.message("Found it")).to_be_in_viewport()


async def all_chats(ann: Colleague) -> None:
    hits = await ann.search("c++ BUDGET")
    await expect(hits).to_have_count(20)
    await ann.check("search")
    await ann.press("Older messages")
    await expect(hits).to_contain_text([f"{it:02} for C++ <img src=x>" for it in reversed(range(24))])

    await hits.filter(has_text="Budget 10").click()
    await ann.is_at(NAMES["cyd"])
    await ann.shows(*(f"Budget {it:02} for C++ <img src=x>" for it in (0, 10, 20)))


async def one_chat(ann: Colleague) -> None:
    await ann.says("Budget aproved")
    await ann.correct("Budget aproved", "Budget approved")
    await ann.sees("approved")
    await ann.is_settled()

    hits = await ann.search("budget", "Search this chat")
    await expect(hits).to_have_text([re.compile("Ann Archer.*Edited.*approved"), *(re.compile(f"Budget {it:02}") for it in (20, 10, 0))])
    await ann.press("Close")


async def people(site: Site, ann: Colleague) -> None:
    found = ann.dialog.get_by_role("option")
    await ann.press("Contacts")
    await ann.dialog.get_by_role("combobox").fill("bu")
    await expect(found).to_have_text([f"Bob Builderbob@{DOMAIN}"])
    await ann.press("Close")

    site.do(1, "domain", "set", DOMAIN, "--search")
    await ann.press("Contacts")
    await ann.dialog.get_by_role("combobox").fill("bu")
    await expect(found).to_contain_text(["Bob Builder", "Zoë <b>Burns</b>"])
    await ann.check("search-people")
    await ann.choose("burns zoe", "Zoë <b>Burns</b>")
    await ann.is_at("Zoë <b>Burns</b>")


@pytest.mark.ceiling(300)
async def test_search_merges_all_chats_opens_hits_and_finds_people(team: Site) -> None:
    close_group(team)
    team.do(1, "user", "add", "zed", given=PASSWORD)
    team.do(1, "user", "set", "zed", "--display-name", "Zoë <b>Burns</b>")
    for number in range(60):
        say(team, "bob", GENERAL, f"Minutes {number:02}")
    for number in range(24):
        say(team, "cyd", GENERAL if number % 10 else ANN, f"Budget {number:02} for C++ <img src=x>")

    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await ann.open_chat("General")
        await old_hit(ann)
        await all_chats(ann)
        await one_chat(ann)
        await people(team, ann)
