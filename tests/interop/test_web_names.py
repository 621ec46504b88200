"""What the web client shows of the organisation, of people and of files."""

import pytest
from playwright.async_api import expect

from test_invitations import Site
from test_web_unread import say
from web_chat import NAMES, PASSWORD, ROOMS, company, employees

__all__ = ["company"]


@pytest.mark.judge("Converse.js")
async def test_the_organisation_people_and_files_appear_by_name(company: Site) -> None:
    company.do(1, "cluster", "contacts", "--set", "support=mailto:help@example.test")

    async with employees(company) as employee:
        cyd = await employee("cyd", log_in=False)
        page = cyd.page
        await expect(page.locator(".welcome")).to_contain_text(["Example Ltd", "help@example.test"])
        await expect(page.get_by_text("Forgot your password?")).to_be_in_viewport()
        await cyd.check("login")

        await cyd.log_in()
        await cyd.open_chat("General")
        await cyd.write("Good morning")
        await cyd.sees("Good morning")
        await page.locator("input.fileupload").set_input_files({"name": "März <b>.pdf", "mimeType": "application/pdf", "buffer": b"x"})
        url = await page.get_by_role("link", name="März <b>.pdf").get_attribute("href")

        company.do(1, "user", "set", "bob", "--display-name", "Robert Builder")
        await expect(page.locator(".occupant-nick", has_text="Robert Builder")).to_be_visible()

        company.do(1, "abuse", "delete-file", url, "--yes")
        await page.reload()
        await cyd.sees("The file “März <b>.pdf” has expired or was removed.")
        for place in (".userinfo .username", ".chat-msg__author"):
            await expect(page.locator(place).first).to_have_text(NAMES["cyd"])

        field = page.locator("textarea.chat-textarea")
        await field.press_sequentially("@rob")
        await page.locator(".autocomplete-item", has_text="Robert Builder").click()
        await expect(field).to_have_value("@bob ")

        say(company, "bob", f"general@{ROOMS}", "Before my rename")
        await expect(cyd.message("Before my rename")).to_contain_text("Robert Builder")
        company.do(1, "user", "rename", "bob", "robert", "--yes")
        company.do(1, "user", "add", "bob", given=PASSWORD)
        company.do(1, "user", "set", "bob", "--display-name", "Bob Newman")
        say(company, "bob", f"general@{ROOMS}", "I am new")

        await cyd.close()
        page = await cyd.open()
        for is_stored in True, False:
            if not is_stored:
                await cyd.log_out()
                await cyd.log_in()

            await cyd.open_chat("General")
            for text, name in ("Before my rename", "Robert Builder"), ("I am new", "Bob Newman"):
                await expect(cyd.message(text).locator(".chat-msg__author")).to_have_text(name)
            for name in NAMES["ann"], "Robert Builder", "Bob Newman":
                await expect(page.locator(".occupant-nick", has_text=name)).to_have_count(1)
            await expect(page.locator(".occupant-nick")).to_have_count(len(NAMES) + 1)
        await cyd.check("names")
