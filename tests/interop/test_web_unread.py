"""The web client marks what is unread, also after a night, and logs in quickly with many rooms."""

import json
import os
import re
import socket
import time
from contextlib import closing
from http.client import HTTPConnection

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from web_chat import DOMAIN, NAMES, ROOMS, Employee, company, employees

__all__ = ["company"]

ANN, UNREAD = f"ann@{DOMAIN}", re.compile("unread-msgs")
WITHOUT_LIST = """
    const { send } = WebSocket.prototype;
    WebSocket.prototype.send = function (text) { send.call(this, text.replace(":conversations:", ":unknown:")); };
"""
#: Playwright gives each page the focus, and its browser shows no notifications.
FOCUS = "is => { document.hasFocus = () => is; dispatchEvent(new Event(is ? 'focus' : 'blur')); }"
RECORD_NOTIFICATIONS = """
    window.notified = [];
    window.Notification = class { static permission = "granted"; constructor(title, { body }) { notified.push(`${title}: ${body}`); } };
"""


def call(site: Site, request: str, **fields: object) -> dict:
    with closing(HTTPConnection("node")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(str(site.home(1) / "admin.sock"))
        connection.request("POST", f"/v1/{request}", json.dumps(fields))
        response = connection.getresponse()
        assert response.status == 200, response.read()
        return json.load(response)


def say(site: Site, sender: str, to: str, text: str) -> None:
    call(site, "send_message", to=to, text=text, **{"from": f"{sender}@{DOMAIN}"})


def add_room(site: Site, title: str) -> str:
    room = f"{title.lower()}@{ROOMS}"
    site.do(1, "room", "add", room, "--private", "--title", title, "--member", ANN, "--member", f"bob@{DOMAIN}")
    return room


async def has_badge(employee: Employee, title: str, count: int) -> None:
    await expect(employee.entry(title).locator(".msgs-indicator")).to_have_text([str(count)] if count else [])


@pytest.mark.judge("Converse.js")
async def test_the_marks_follow_the_night_and_other_devices(company: Site) -> None:
    sales, news = [add_room(company, it) for it in ("Sales", "News")]

    async with employees(company) as employee:
        ann = await employee("ann")
        await ann.open_chat("General")
        say(company, "bob", news, "ann, read this on your phone")
        await has_badge(ann, "News", 1)
        await ann.close()

        # Her session still waits for its resumption, and takes the direct messages.
        for sender, to, text in [
            ("bob", sales, "Ann: call me"),
            ("bob", sales, "planning"),
            ("bob", ANN, "hi"),
            *[("cyd", ANN, "hey")] * 2,
        ]:
            say(company, sender, to, text)
        call(company, "mark_read", name="ann", **{"with": news})

        await ann.open()
        for title, count in [("Sales", 1), (NAMES["bob"], 1), (NAMES["cyd"], 2), ("News", 0)]:
            await has_badge(ann, title, count)
        await expect(ann.entry("News")).not_to_have_class(UNREAD)
        await ann.check("unread")

        call(company, "mark_read", name="ann", **{"with": f"bob@{DOMAIN}"})
        await has_badge(ann, NAMES["bob"], 0)

        # Neither a newer message nor a reload hides those of the night.
        say(company, "bob", sales, "good morning, ann")
        await has_badge(ann, "Sales", 2)
        await ann.page.reload()
        for title, text in [("Sales", "call me"), (NAMES["cyd"], "hey")]:
            await ann.open_chat(title)
            await ann.sees(text)
            await has_badge(ann, title, 0)

        def is_all_read() -> bool:
            return not any(it["unread"] for it in call(company, "list_conversations", name="ann")["conversations"])

        say(company, "cyd", ANN, "still there?")
        await eventually(is_all_read, "other devices learn what she has read")

        # Without the list, as for a room of another server, the page counts in the room's archive.
        await ann.close()
        for text in ("planning", "Ann?"):
            say(company, "bob", sales, text)
        await ann.open("/chat/style.css")
        await ann.page.add_init_script(WITHOUT_LIST)
        await ann.to("/chat/")
        await has_badge(ann, "Sales", 1)
        await expect(ann.entry("News")).not_to_have_class(UNREAD)
        call(company, "mark_read", name="ann", **{"with": sales})
        await has_badge(ann, "Sales", 0)


@pytest.mark.judge("Converse.js")
async def test_people_notice_what_is_meant_for_them(company: Site) -> None:
    general, sales = f"general@{ROOMS}", add_room(company, "Sales")

    def unread() -> int:
        return sum(it["unread"] for it in call(company, "list_conversations", name="ann")["conversations"])

    async with employees(company) as employee:
        ann = await employee("ann", scripts=[RECORD_NOTIFICATIONS])
        await ann.open_chat("General")
        await eventually(lambda: sum("<subject" in it for it in ann.received) == 2, "she is in both rooms", within=60)
        for room, text in (sales, "read before"), (general, "@ann in front of you"):
            say(company, "bob", room, text)
        await ann.sees("in front of you")
        call(company, "mark_read", name="ann", **{"with": sales})
        await expect(ann.entry("Sales")).not_to_have_class(UNREAD)

        await ann.page.evaluate(FOCUS, False)
        for number in range(40):
            say(company, "bob", sales, f"planning {number:02}")
        for count, (to, text) in enumerate([(sales, "@Ann look"), (sales, "@all lunch"), (ANN, "call me"), (general, "ann?")], 1):
            say(company, "bob", to, text)
            await expect(ann.page).to_have_title(f"({count}) Example Ltd")
        expected = [" in Sales: @Ann look", " in Sales: @all lunch", ": call me", " in General: ann?"]
        await ann.page.wait_for_function("() => notified.length >= 4")
        assert sorted(await ann.page.evaluate("notified")) == sorted(NAMES["bob"] + it for it in expected)
        assert unread() == 44

        await ann.page.evaluate(FOCUS, True)
        await expect(ann.page).to_have_title("(3) Example Ltd")
        await eventually(lambda: unread() == 43, "the focus marks the open room as read", within=60)

        await ann.open_chat("Sales")
        await ann.sees("lunch")
        await ann.check("jump")
        await ann.page.get_by_role("button", name="Jump to the first unread").click()
        await expect(ann.message("planning 00").get_by_text("New messages")).to_be_in_viewport()
        await ann.shot("client-first-unread")

        # The first tab has the focus on Sales, so a second one notifies only of the other chat.
        tab = await ann.context.new_page()
        await tab.add_init_script("document.hasFocus = () => false")
        await tab.goto(ann.page.url.split("#")[0])
        await eventually(lambda: sum("<subject" in it for it in ann.received) == 4, "it is in both rooms", within=60)
        for room, text in (sales, "@ann seen"), (general, "@ann unseen"):
            say(company, "bob", room, text)
        await tab.wait_for_function("() => notified.some((it) => it.endsWith('unseen'))")
        assert not any(it.endswith("@ann seen") for it in await tab.evaluate("notified"))


@pytest.mark.slow
@pytest.mark.ceiling(900)
async def test_benchmark_a_login_with_50_rooms_and_1000_unread_messages(company: Site) -> None:
    rooms = [add_room(company, f"Team{number:02}") for number in range(50)]
    seconds = {}

    async with employees(company) as employee:
        ann = await employee("ann", log_in=False)
        for case, title in [("first login", "Team48"), ("next morning", "Team49")]:
            for number in range(1000):
                say(company, "bob", rooms[number % 50], f"{case}, message {number // 50}")

            # The start of Chromium is not measured.
            is_first = ann.context is not None
            if not is_first:
                await ann.open("/chat/style.css")

            began = time.monotonic()
            await (ann.log_in() if is_first else ann.to("/chat/"))
            # One room may be in front, and so be read.
            await ann.page.locator(".available-chatroom.unread-msgs").nth(48).wait_for()
            marked = time.monotonic() - began

            # An `expect` that is not met at once describes the whole page, which slows it down.
            await ann.entry(title).locator(".open-room").click()
            await ann.page.locator(f"converse-muc[jid^={title.lower()}] .chat-msg", has_text=f"{case}, message 19").wait_for()
            await ann.page.locator("textarea.chat-textarea:visible").wait_for()
            seconds[case] = time.monotonic() - began

            await eventually(lambda: sum("<history" in it for it in ann.sent) > len(rooms), "all rooms are joined", within=60)
            print(f"{case}: marked after {marked:.1f} s, usable after {seconds[case]:.1f} s, joined after {time.monotonic() - began:.1f} s")
            ann.sent.clear()
            await ann.close()

    # The time limit needs an idle machine.
    if "XMPP_BENCHMARK" in os.environ:
        assert max(seconds.values()) <= 5, seconds
