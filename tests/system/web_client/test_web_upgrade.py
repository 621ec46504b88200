"""Nothing that the page of 0.7.0 has stored in a browser is lost when its node is upgraded, also if that page is still open."""

import asyncio
import re
from collections.abc import Awaitable, Callable
from contextlib import nullcontext

import pytest
from playwright.async_api import expect

from directories import password
from test_web_login import browsers, using_ldap
from web_apps import App, bodies
from web_chat import ANN, DELETED, DOMAIN, NAMES, PASSWORD, TIMEOUT, ROOMS, Colleague, add_room
from web_network import Network
from web_released import OldTab, Upgradable, released

__all__ = ["released"]

pytestmark = pytest.mark.ceiling(400)
with_omemo = pytest.mark.parametrize("released", ["omemo"], indirect=True)

CYD, LOUNGE = f"cyd@{DOMAIN}", f"lounge@{ROOMS}"
LISTING = "<publish.*axolotl.devicelist"

type Start = Callable[..., Awaitable[Colleague]]


async def with_keys(colleague: Start, name: str, secret: str = PASSWORD, **options: object) -> tuple[Colleague, OldTab]:
    """A browser that is logged in with the old page, and has published its keys."""
    one = await colleague(name, log_in=False, **options)
    tab = await OldTab(one.page).log_in(name, secret)
    for pattern in LISTING, "<spk ":
        await one.has_sent(pattern)
    return one, tab


async def exchange_secrets(ann: OldTab, bob: OldTab, topic: str) -> None:
    for one, other, text in (ann, bob, f"secret {topic} of ann"), (bob, ann, f"secret {topic} of bob"):
        await one.encrypt()
        await one.write(text)
        await other.sees(text)
        await one.is_settled()


async def has_stored(one: Colleague, *texts: str) -> None:
    """Converse.js writes with a delay, and loses the last changes of a browser that is closed at once."""
    async with asyncio.timeout(TIMEOUT):
        for text in texts:
            while text not in await one.stored():
                await asyncio.sleep(0.1)


async def talk_without_archives(site: Upgradable, ann: OldTab) -> None:
    """Ann talks with cyd in the room Lounge and directly, and leaves an answer unfinished."""
    site.do(1, "room", "add", "lounge", "--private", "--archived=false", "--title", "Lounge", "--member", ANN, "--member", CYD)
    App(site, "ann").client.set(f"<prefs xmlns='urn:xmpp:mam:2' default='always'><always/><never><jid>{CYD}</jid></never></prefs>")
    cyd = App(site, "cyd", LOUNGE)

    for title, to in ("Lounge", None), (NAMES["cyd"], ANN):
        await ann.open_chat(title)
        await ann.write("unarchived question")
        await ann.sees("unarchived question")
        cyd.post("unarchived answer", to=to)
        await ann.sees("unarchived answer")
        await ann.is_settled()

    await ann.use("unarchived answer", "reply")
    await ann.field.fill("unarchived thanks")


async def has_talk_without_archives(ann: Colleague) -> None:
    for title in "Lounge", NAMES["cyd"]:
        await ann.entry(title).click()
        await ann.is_at(title)
        await ann.shows("unarchived question", "unarchived answer")

    await expect(ann.field).to_have_value("unarchived thanks")
    await ann.field.press("Enter")
    await expect(ann.message("unarchived thanks")).to_contain_text("unarchived answer")


async def has_trust(ann: Colleague, name: str, trust: str) -> None:
    await ann.open_chat(NAMES[name])
    await ann.press("Details", "Encryption keys")
    await expect(ann.dialog.get_by_label("Trust")).to_have_value(trust)
    await ann.press("Close", "Details")


async def logs_out_and_leaves_nothing(ann: Colleague) -> None:
    await ann.log_out()
    await expect(ann.page.get_by_label("Password")).to_be_visible()
    assert not re.findall(r'secret \w+|unarchived \w+|"ck|"secret', await ann.stored())


@with_omemo
async def test_a_profile_of_the_old_page_keeps_its_login_keys_and_texts(released: Upgradable) -> None:
    room = add_room(released, "Board")

    async with Network([released.at(1, 5443)]) as network, released.colleagues(hosts=["127.0.0.1"]) as colleague:
        cyd, _ = await with_keys(colleague, "cyd")
        await cyd.close()
        ann, old_ann = await with_keys(colleague, "ann", base=network.url)
        bob, old_bob = await with_keys(colleague, "bob")

        await old_ann.open_chat("General")
        await old_ann.write("a text that the archive has")
        await old_ann.sees("a text that the archive has")
        await talk_without_archives(released, old_ann)
        await old_ann.decide_on_device("Untrusted")

        await old_ann.open_chat(NAMES["bob"])
        await old_bob.open_chat(NAMES["ann"])
        await exchange_secrets(old_ann, old_bob, "wish")
        await old_ann.decide_on_device("Trusted")
        await old_ann.edit("secret wish of ann", "secret demand of ann")

        for tab in old_ann, old_bob:
            await tab.open_chat("Board")
        await exchange_secrets(old_ann, old_bob, "offer")
        await old_bob.edit("secret offer of bob", "secret bid of bob")
        await old_bob.field.press("Enter")
        await old_bob.react("secret offer of ann", "👍")
        await has_stored(ann, "secret bid of bob", "👍", '"trusted":1', '"trusted":-1')

        network.lose("down")
        await old_ann.write("secret that has arrived")
        network.lose("up")
        await old_ann.write("secret that waits")
        await old_ann.field.fill("secret draft")
        await ann.close()
        network.reset()

        released.upgrade()
        ann.sent.clear()
        await ann.open()
        board = "secret offer of ann", "secret bid of bob", "secret that has arrived", "secret that waits"
        await ann.open_chat("Board")
        await ann.shows(*board)
        await expect(ann.log.get_by_role("button", name="👍 1")).to_be_visible()
        await expect(ann.field).to_have_value("secret draft")
        await expect(ann.lock).to_be_checked()
        await has_talk_without_archives(ann)
        await has_trust(ann, "cyd", "distrusted")
        await has_trust(ann, "bob", "verified")

        # The tab of bob has stayed open.
        await old_bob.sees("secret that waits")
        await expect(ann.field).to_have_value("secret demand of ann")
        await ann.field.press("Enter")
        await old_bob.open_chat(NAMES["ann"])
        await old_bob.sees("secret demand of ann")
        await old_bob.write("secret for the same device")
        await ann.shows("secret demand of ann", "secret wish of bob", "secret for the same device")
        assert not any(re.search(LISTING, it) for it in ann.sent), "she is no new device"
        assert not any("kex=" in it for it in ann.sent), "her session goes on"

        await old_bob.is_settled()
        await bob.page.reload()
        await bob.open_chat("Board")
        await bob.shows(*board)
        await bob.retract("secret bid of bob")
        await bob.write("secret after the reload")
        await ann.open_chat("Board")
        await ann.shows(board[0], DELETED, *board[2:], "secret after the reload")
        assert not re.search("secret (offer|bid) of bob|that the archive has", await ann.stored())
        await logs_out_and_leaves_nothing(ann)

    assert not any("secret" in it for it in await bodies(released, room, "bob"))


@with_omemo
@pytest.mark.parametrize("login", ["key", "token"])
async def test_a_new_tab_replaces_an_old_one_that_has_the_same_keys(released: Upgradable, free_ports: int, login: str) -> None:
    secrets = {name: password(name) if login == "token" else PASSWORD for name in NAMES}

    with using_ldap(released, free_ports + 10) if login == "token" else nullcontext():
        async with released.colleagues() as colleague:
            (ann, old_ann), (bob, old_bob) = [await with_keys(colleague, it, secrets[it]) for it in ("ann", "bob")]
            await old_ann.open_chat(NAMES["bob"])
            await old_bob.open_chat(NAMES["ann"])
            await exchange_secrets(old_ann, old_bob, "wish")
            released.upgrade()
            await exchange_secrets(old_ann, old_bob, "offer")
            await old_ann.field.fill("secret draft")
            await has_stored(ann, "secret offer of bob")

            async with old_ann.page.expect_event("load"):
                await ann.new_tab()
            tabs = [old_ann.page, ann.page]
            # The old tab has revoked the token.
            if login == "token":
                ann.page = tabs[0]
                await ann.log_in(password=secrets["ann"])
                await tabs[1].reload()

            texts = [f"secret {topic} of {name}" for topic in ("wish", "offer") for name in ("ann", "bob")]
            for ann.page in tabs:
                await ann.open_chat(NAMES["bob"])
                await expect(ann.field).to_have_value("secret draft")
            for number, ann.page in enumerate(tabs * 2):
                texts += f"secret {number} of ann", f"secret {number} of bob"
                await ann.write(texts[-2])
                await old_bob.sees(texts[-2])
                await old_bob.write(texts[-1])
                await ann.shows(*texts)
            await logs_out_and_leaves_nothing(ann)


async def test_a_token_serves_an_old_and_a_new_tab_until_either_logs_out(released: Upgradable, free_ports: int) -> None:
    with using_ldap(released, free_ports + 10):
        async with released.colleagues() as colleague:
            ann = await colleague("ann", log_in=False)
            old = await OldTab(ann.page).log_in("ann", password("ann"))
            await old.open_chat("General")
            devices = browsers(released, "ann")
            released.upgrade()

            await ann.new_tab()
            await ann.open_chat("General")
            await ann.write("secret of the new tab")
            await old.write("secret of the old tab")
            for one in ann, old:
                await one.sees("secret of the new tab")
                await one.sees("secret of the old tab")
            assert browsers(released, "ann") == devices != []

            async with old.page.expect_event("load"):
                await ann.log_out()
            await expect(old.page.get_by_label("Password")).to_be_visible()
            assert not browsers(released, "ann")
            assert not re.findall(r'secret \w+|"secret', await ann.stored())


async def test_a_tab_that_does_not_stay_logged_in_keeps_its_login_and_texts_over_the_reload(released: Upgradable) -> None:
    async with released.colleagues() as colleague:
        ann = await colleague("ann", log_in=False)
        old = await OldTab(ann.page).log_in("ann", stays=False)
        # The old page misses a room that is added before the node knows its capabilities.
        await ann.has_sent('id="caps ')
        await talk_without_archives(released, old)
        released.upgrade()

        await ann.page.reload()
        await has_talk_without_archives(ann)
        assert await ann.page.evaluate("localStorage.length") == 0
        await logs_out_and_leaves_nothing(ann)
