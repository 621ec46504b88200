"""The pinned Converse.js has all internals that the web client uses, and the lack of one disables only its feature."""

import pytest
from playwright.async_api import Route, expect

import foreign
from test_invitations import Site
from web_chat import company, employees

__all__ = ["company"]

MISSING = """async () => {
    const { CALLED, NAMED, REPLACED, locate } = await import(document.querySelector("[href$='/internals.js']").href);
    const source = await (await fetch(document.querySelector("[src$='/converse.min.js']").src)).text();
    const methods = [REPLACED, ...Object.values(CALLED)].flatMap(Object.keys);
    const names = Object.values(NAMED).flatMap((it) => it.split(" "));
    return [...methods.filter((it) => !locate(it)), ...names.filter((it) => !source.includes(it))];
}"""


@pytest.mark.judge("Converse.js")
@pytest.mark.parametrize("company", ["omemo"], indirect=True)
async def test_no_internal_is_missing_and_a_missing_one_spares_the_other_features(company: Site) -> None:
    (bundle,) = foreign.web_client("omemo").glob("*/converse.min.js")

    async def next_version(route: Route) -> None:
        source = bundle.read_text()
        for name in "shouldAutoComplete", "sendRosterRemoveStanza", "smacks_resumed":
            source = source.replace(name, name.upper())
        await route.fulfill(body=source, content_type="text/javascript")

    async with employees(company) as employee:
        ann = await employee("ann")
        assert await ann.page.evaluate(MISSING) == []

        await ann.page.route("**/converse.min.js", next_version)
        await ann.page.reload()
        await ann.open_chat("General")
        lost = ["converse-muc-message-form.shouldAutoComplete", "RosterContact.sendRosterRemoveStanza", "smacks_resumed"]
        assert await ann.page.evaluate(MISSING) == lost

        # These need modules that are installed after the two damaged ones.
        await expect(ann.page.get_by_role("button", name="Search")).to_be_visible()
        await ann.field.fill("still\x07 works")
        await ann.page.locator(".send-button").click()
        await ann.sees("still works")
        await expect(ann.message("still works")).to_contain_text("Ann Archer")
