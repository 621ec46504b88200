"""What the web client keeps through a lock-out, a logout and a restore."""

import re
from contextlib import closing

import pytest
from playwright.async_api import expect

from test_invitations import Site
from web_apps import App, lock_out
from web_chat import ANN, DOMAIN, NAMES, Colleague, add_room, colleagues, team

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)


async def lock_outs(site: Site, ann: Colleague) -> None:
    await ann.says("first secret")
    lock_out(site, "ann")
    await ann.is_out()
    assert not re.search('first secret|"ck', await ann.stored())

    await ann.log_in()
    await ann.says("second secret")
    await ann.close()
    lock_out(site, "ann")
    await ann.open()
    await ann.is_out()
    assert not re.search('second secret|"ck', await ann.stored())

    await ann.log_in()
    await ann.open_chat("General")
    await ann.shows("first secret", "second secret")


async def restore(site: Site, ann: Colleague) -> None:
    key, backup = site.directory / "backup.key", site.directory / "xmpp.backup"
    await ann.press("Details")
    await expect(ann.member(NAMES["bob"]).get_by_title("Online")).to_be_attached()

    site.do(1, "backup", backup, "--recipient", site.do(1, "backup", "key", key)["recipient"])
    for chat, text in ("Quiet", "off the record"), ("General", "after the backup"):
        await ann.open_chat(chat)
        await ann.says(text)

    # A node that waits for its restore refuses every login, which must not end this one.
    site.do(1, "reset", "--force", "--yes")
    site.do(1, "init", DOMAIN, "--for-restore")
    await ann.write("during the restore")
    for _ in range(2):
        await ann.page.wait_for_event("websocket")
    await expect(ann.page.get_by_text("Reconnecting…")).to_be_visible()

    site.do(1, "restore", backup, "--identity", key)
    await ann.is_settled()
    await ann.shows("first secret", "second secret", "during the restore")


async def presence(site: Site, ann: Colleague) -> None:
    """Bob was in the room before the restore."""

    async def shows_bob(status: str, description: str) -> None:
        await ann.press("Details")
        await expect(ann.member(NAMES["bob"]).get_by_title(status)).to_be_attached()
        await ann.member(NAMES["bob"]).get_by_role("button").click()
        await expect(ann.dialog.get_by_text(f"bob@{DOMAIN} · {description}", exact=True)).to_be_visible()
        await ann.press("Close", "Details")

    await shows_bob("Offline", "Member")
    bob = App(site, "bob")
    await shows_bob("Online", "@bob · Member")
    await ann.page.reload()
    await shows_bob("Online", "@bob · Member")

    # The resumed session delivers these before the page is ready.
    chat = ann.page.url
    await ann.to("/invite/apps")
    bob.post("during a reload")
    bob.post("only for you", to=ANN)
    bob.client.end()
    await ann.page.goto(chat)
    await ann.sees("during a reload")
    await shows_bob("Offline", "Member")
    await ann.open_chat(NAMES["bob"])
    await ann.shows("only for you")


async def logouts(ann: Colleague) -> None:
    await ann.press("Your account", "Log out")
    await ann.dialog.get_by_label("Keep my messages").check()
    await ann.check("logout")
    async with ann.page.expect_event("load"):
        await ann.press("Log out")

    await ann.log_in()
    first = await ann.new_tab()
    await ann.open_chat("Quiet")
    await ann.shows("off the record")
    await ann.field.fill("A drafted secret")
    assert '"ck' in await ann.stored()

    await ann.log_out()
    for tab in ann.page, first:
        ann.page = tab
        await expect(tab.get_by_label("Password")).to_be_visible()
        assert not re.search('secret|off the record|"ck', await ann.stored())


async def test_a_login_outlasts_a_restore_but_no_lock_out_and_a_logout_ends_it_in_all_tabs(team: Site) -> None:
    add_room(team, "Quiet", "--archived=false")
    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await ann.open_chat("General")
        await lock_outs(team, ann)
        with closing(App(team, "bob").client):
            await restore(team, ann)
        await presence(team, ann)
        await logouts(ann)
