"""The web client resumes its session, and a logout leaves nothing behind."""

import pytest
from playwright.async_api import Page, expect

from test_invitations import Site
from waiting import eventually
from web_chat import DOMAIN, NAMES, PASSWORD, Employee, company, employees  # noqa: F401

STORED = """async () => {
    const result = (request) => new Promise((done) => request.onsuccess = () => done(request.result));
    const all = [{...localStorage}, {...sessionStorage}];
    for (const {name} of await indexedDB.databases()) {
        const database = await result(indexedDB.open(name));
        for (const store of database.objectStoreNames) all.push(await result(database.transaction(store).objectStore(store).getAll()));
        database.close();
    }
    return JSON.stringify(all);
}"""


async def stored(page: Page) -> str:
    """All that the browser has stored for the page."""
    return await page.evaluate(STORED)


async def says(one: Employee, text: str) -> None:
    await one.write(text)
    await eventually(lambda: any(text in it and "stanza-id" in it for it in one.received), f"the room has accepted {text}")
    await one.is_settled()


@pytest.mark.judge("Converse.js")
async def test_a_session_lasts_until_a_logout_ends_it_in_all_tabs(company: Site) -> None:  # noqa: F811
    async with employees(company) as employee:
        ann = await employee("ann")
        await ann.open_chat("General")
        await says(ann, "first secret")

        await ann.page.reload()
        await says(ann, "after a reload")
        assert sum("<enabled" in it for it in ann.received) == 1

        async with ann.page.expect_event("load"):
            company.do(1, "user", "lock-out", "ann", "--yes", given=PASSWORD)
        await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()
        assert "first secret" not in await stored(ann.page)
        await ann.log_in()
        await ann.open_chat("General")
        await says(ann, "after a lock-out")

        await ann.close()
        company.do(1, "user", "lock-out", "ann", "--yes", given=PASSWORD)
        await ann.open()
        await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()
        assert "after a lock-out" not in await stored(ann.page)
        await ann.log_in()
        await ann.open_chat("General")
        await ann.sees("first secret")
        await says(ann, "after a lock-out at night")

        await ann.page.locator("a.show-profile").first.click()
        await ann.dialog.get_by_role("button", name="Log out").click()
        await ann.page.get_by_label("Keep my messages").check()
        await ann.check("logout")
        async with ann.page.expect_event("load"):
            await ann.page.locator("dialog [type=submit]").click()
        assert "first secret" in await stored(ann.page)

        first = await ann.log_in()
        ann.page = await ann.context.new_page()
        await ann.to("/chat/")
        await ann.open_chat("General")
        await ann.sees("first secret")
        async with first.expect_event("load"):
            await ann.log_out()
        for page in first, ann.page:
            await expect(page.locator("input[name=password]")).to_be_visible()
            assert "first secret" not in await stored(page)


@pytest.mark.slow
@pytest.mark.judge("Converse.js")
async def test_an_open_page_outlasts_a_restore(company: Site) -> None:  # noqa: F811
    key, backup = company.directory / "backup.key", company.directory / "xmpp.backup"
    async with employees(company) as employee:
        ann = await employee("ann")
        bob = await employee("bob")
        for one in ann, bob:
            await one.open_chat("General")
            await says(one, f"{one.name} before the backup")
        company.do(1, "backup", backup, "--recipient", company.do(1, "backup", "key", key)["recipient"])
        await says(ann, "after the backup")

        company.do(1, "reset", "--force", "--yes")
        await bob.close()
        company.do(1, "init", DOMAIN, "--for-restore")
        for _ in range(2):
            await ann.page.wait_for_event("websocket")
        await expect(ann.page.locator("#connection")).to_have_text("Reconnecting…")

        ann.received.clear()
        company.do(1, "restore", backup, "--identity", key)
        await eventually(lambda: any("<subject" in it for it in ann.received), "the page is in the room again")
        await says(ann, "after the restore")
        listed = "room => room.model.occupants.map(it => it.get('presence')).sort()"
        assert await ann.page.locator("converse-muc").evaluate(listed) == ["offline", "offline", "online"]

        async def shows_bob(presence: str) -> None:
            await expect(ann.entry(NAMES["bob"])).to_have_attribute("data-status", presence)

        await shows_bob("offline")
        await bob.open()
        await shows_bob("online")
        await ann.page.reload()
        await shows_bob("online")

        # The resumed session delivers these before the page is ready.
        await ann.to("/invite/apps")
        await says(bob, "during a reload")
        await bob.open_chat(NAMES["ann"])
        await bob.write("only for you")
        await bob.log_out()
        await ann.to("/chat/")
        await ann.sees("during a reload")
        await ann.open_chat(NAMES["bob"])
        await ann.sees("only for you")
        await shows_bob("offline")
