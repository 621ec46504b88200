"""The web client finds messages and colleagues."""

import json
import subprocess

import pytest
from playwright.async_api import Locator, expect

from test_invitations import Site
from web_chat import DOMAIN, NAMES, PASSWORD, ROOMS, Employee, company, employees

__all__ = ["company"]


def send(site: Site, message: dict[str, str]) -> None:
    request = ["--unix-socket", site.home(1) / "admin.sock", "http://node/v1/send_message", "-d", json.dumps(message)]
    subprocess.run(["curl", "-s", "--fail-with-body", "--noproxy", "*", *request], check=True)


async def search(employee: Employee, text: str) -> Locator:
    """The messages that the open search dialog finds, or else that of the top bar."""
    field = employee.page.locator("dialog input[type=search]")
    if not await field.is_visible():
        await employee.page.locator("#site").get_by_role("button", name="Search").click()

    await field.fill(text)
    await field.press("Enter")
    await expect(employee.dialog.get_by_role("status")).to_contain_text("found")
    return employee.dialog.get_by_role("list", name="Messages").get_by_role("button")


@pytest.mark.judge("Converse.js")
async def test_search_merges_all_chats_opens_hits_and_finds_people(company: Site) -> None:
    company.do(1, "user", "add", "zed", given=PASSWORD)
    company.do(1, "user", "set", "zed", "--display-name", "Zoë <b>Burns</b>")
    company.do(1, "group", "set", "Everyone", "--everyone=false", *(f"--add-member={it}" for it in NAMES))
    for number in range(12):
        send(company, {"from": f"bob@{DOMAIN}", "to": f"general@{ROOMS}", "text": f"Minutes {number:02}"})
    for number in range(24):
        to = f"general@{ROOMS}" if number % 10 else f"ann@{DOMAIN}"
        send(company, {"from": f"cyd@{DOMAIN}", "to": to, "text": f"Budget {number:02} for C++ <img src=x>"})

    async with employees(company) as employee:
        ann = await employee("ann")
        await ann.open_chat("General")

        # This hit is older than what the room has loaded.
        await (await search(ann, "minutes 01")).click()
        await ann.dialog.get_by_role("button", name="Later").click()
        await expect(ann.dialog.locator(".said:visible")).to_have_text([f"Minutes {it:02}" for it in range(10)])
        await ann.dialog.get_by_role("button", name="Open chat").click()
        await expect(ann.page.locator(".chat-msg", has_text="Minutes 01")).to_be_in_viewport()
        await ann.write("Found it")
        await expect(ann.page.locator(".chat-msg", has_text="Found it")).to_be_in_viewport()

        hits = await search(ann, "c++ BUDGET")
        await expect(hits).to_have_count(20)
        await ann.check("search")
        await ann.dialog.get_by_role("button", name="Older messages").click()
        await expect(hits).to_contain_text([f"{it:02} for C++ <img src=x>" for it in reversed(range(24))])

        await hits.filter(has_text="Budget 21").click()
        await expect(ann.dialog.locator(".said:visible")).to_contain_text([f"Budget {it}" for it in (16, 17, 18, 19, 21, 22, 23)])
        await ann.dialog.get_by_role("button", name="Back").click()
        await hits.filter(has_text="Budget 10").click()
        await expect(ann.dialog.get_by_role("listitem")).to_contain_text(["Budget 00", "Budget 10", "Budget 20"])
        await ann.check("search-hit")
        await ann.dialog.get_by_role("button", name="Open chat").click()
        await ann.write("Budget aproved")
        await ann.sees("aproved")
        await ann.page.keyboard.press("ArrowUp")
        await expect(ann.page.locator("textarea.correcting")).to_be_visible()
        await ann.write("Budget approved")
        await ann.sees("approved")

        await ann.page.locator(".chatbox-title__buttons:visible converse-dropdown > button").click()
        await ann.page.get_by_role("button", name="Search this chat").click()
        await expect(await search(ann, "budget")).to_have_count(4)
        await expect(hits.first).to_contain_text("Ann Archer (edited)")
        await ann.dialog.get_by_label("Close").click()

        people = ann.dialog.get_by_role("list", name="People").get_by_role("button")
        await search(ann, "bu")
        await expect(people).to_have_text([f"Bob Builder bob@{DOMAIN}"])
        company.do(1, "domain", "set", DOMAIN, "--search")
        await search(ann, "bu")
        await expect(people).to_contain_text(["Bob Builder", "Zoë <b>Burns</b>"])
        await ann.check("search-people")
        await people.last.click()
        await expect(ann.page.locator(".chatbox-title__text:visible")).to_contain_text("Burns")

        await ann.page.locator("a.add-contact").first.dispatch_event("click")
        address = ann.dialog.locator("input[name=jid]")
        await address.press_sequentially("zoe")
        await ann.dialog.locator("li", has_text="<b>Burns</b>").click()
        await expect(address).to_have_value(f"zed@{DOMAIN}")
