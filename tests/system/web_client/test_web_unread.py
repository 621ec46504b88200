"""The web client marks what is unread, also after a night, and tells of what is meant for its user."""

import pytest
from playwright.async_api import expect

from harness import eventually
from test_invitations import Site
from web_apps import App, call, configure, say
from web_chat import ANN, BOB, GENERAL, NAMES, TIMEOUT, ROOMS, Colleague, add_room, colleagues, team

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

#: Playwright gives each page the focus, and its browser shows no notifications.
FOCUS = "is => { document.hasFocus = () => is; dispatchEvent(new Event(is ? 'focus' : 'blur')); }"
#: Records notifications in place of showing them.
NOTIFICATIONS = """window.notified = [];
window.Notification = class {
    static permission = "granted";
    constructor(title, { body }) { notified.push(`${title}: ${body}`); }
    close() {}
};"""

#: Holds back the requests for the list of conversations until `release()`.
HOLD_LIST = """() => {
    const { send } = WebSocket.prototype;
    const held = [];
    WebSocket.prototype.send = function (text) {
        if (text.includes(":conversations:")) held.push(() => send.call(this, text));
        else send.call(this, text);
    };
    window.release = () => { WebSocket.prototype.send = send; held.forEach((it) => it()); };
}"""


def unread(site: Site) -> int:
    return sum(it["unread"] for it in call(site, "list_conversations", name="ann")["conversations"])


def read_on_phone(site: Site, chat: str) -> None:
    call(site, "mark_read", name="ann", **{"with": chat})


async def has_joined(ann: Colleague, rooms: int) -> None:
    await eventually(lambda: sum("<subject" in it for it in ann.received) == rooms, "she is in her rooms", within=TIMEOUT)


async def night(site: Site, ann: Colleague, sales: str, news: str) -> None:
    say(site, "bob", news, "ann, read this on your phone")
    await ann.has_unread("News", 1)
    await ann.close()

    # Her session still waits for its resumption, and takes the direct messages.
    for sender, to, text in ("bob", sales, "Ann: call me"), ("bob", sales, "planning"), ("bob", ANN, "hi"), *[("cyd", ANN, "hey")] * 2:
        say(site, sender, to, text)
    read_on_phone(site, news)

    await ann.open()
    for title, count in ("Sales", 1), (NAMES["bob"], 1), (NAMES["cyd"], 2):
        await ann.has_unread(title, count)
    await ann.has_read("News")
    await ann.check("list")

    read_on_phone(site, BOB)
    await ann.has_read(NAMES["bob"])

    # Neither a newer message nor a reload hides those of the night.
    say(site, "bob", sales, "good morning, ann")
    await ann.has_unread("Sales", 2)
    await ann.page.reload()
    await ann.has_unread("Sales", 2)
    for title, text in ("Sales", "call me"), (NAMES["cyd"], "hey"):
        await ann.open_chat(title)
        await ann.sees(text)
        await ann.has_read(title)

    say(site, "cyd", ANN, "still there?")
    await eventually(lambda: unread(site) == 0, "other devices learn what she has read", within=TIMEOUT)


async def answer_on_phone(site: Site, ann: Colleague) -> None:
    say(site, "bob", ANN, "Read this on the phone")
    await ann.has_unread(NAMES["bob"], 1)
    App(site, "ann").post("Done", to=BOB)
    await ann.has_read(NAMES["bob"])


async def short_visit(site: Site, ann: Colleague) -> None:
    """She has left a new room before the server has listed it."""
    site.do(1, "room", "add", "lobby", "--title", "Lobby", "--owner", BOB)
    say(site, "bob", f"lobby@{ROOMS}", "Soup today")
    await ann.page.evaluate(HOLD_LIST)
    await ann.join_room("Lobby")
    await ann.sees("Soup today")
    await ann.open_chat("General")

    await ann.page.evaluate("release()")
    await ann.has_sent(f'<item id="lobby@{ROOMS}"><displayed')
    await eventually(lambda: unread(site) == 0, "it counts as read", within=TIMEOUT)
    await ann.has_read("Lobby")


async def unlisted_room(site: Site, ann: Colleague, sales: str) -> None:
    """The server does not list a room with a password, nor one of another server. The page counts in its archive."""
    bob = App(site, "bob", sales)
    configure(site, sales, passwordprotectedroom="1", roomsecret="sesame")
    await ann.close()
    bob.post("planning")
    bob.post("Ann?")
    last = [it for it in bob.client.inbox if it.findtext("{*}body") == "Ann?"][-1].find("{*}stanza-id").get("id")

    await ann.open()
    await ann.has_unread("Sales", 1)
    await ann.has_read("News")

    marker = f"<displayed xmlns='urn:xmpp:mds:displayed:0'><stanza-id xmlns='urn:xmpp:sid:0' by='{sales}' id='{last}'/></displayed>"
    item = f"<publish node='urn:xmpp:mds:displayed:0'><item id='{sales}'>{marker}</item></publish>"
    App(site, "ann").client.set(f"<pubsub xmlns='http://jabber.org/protocol/pubsub'>{item}</pubsub>")
    await ann.has_read("Sales")


async def test_the_marks_follow_the_night_and_other_devices(team: Site) -> None:
    sales, news = (add_room(team, it) for it in ("Sales", "News"))
    async with colleagues(team) as colleague:
        ann = await colleague("ann")
        await has_joined(ann, 3)
        await night(team, ann, sales, news)
        await answer_on_phone(team, ann)
        await short_visit(team, ann)
        await unlisted_room(team, ann, sales)


async def without_focus(site: Site, ann: Colleague, sales: str) -> None:
    for room, text in (sales, "read before"), (GENERAL, "@ann in front of you"):
        say(site, "bob", room, text)
    await ann.sees("in front of you")
    await ann.has_unread("Sales")
    read_on_phone(site, sales)
    await ann.has_read("Sales")

    await ann.page.evaluate(FOCUS, False)
    await ann.page.wait_for_function("async () => !(await navigator.locks.query()).held.some((it) => it.name.startsWith('focus'))")
    # They fill more than the first page of the archive.
    for number in range(70):
        say(site, "bob", sales, f"planning {number:02}")
    for count, (to, text) in enumerate([(sales, "@Ann look"), (sales, "@all lunch"), (ANN, "call me"), (GENERAL, "ann?")], 1):
        say(site, "bob", to, text)
        await expect(ann.page).to_have_title(f"({count}) Example Ltd")

    expected = [" in Sales: @Ann look", " in Sales: @all lunch", ": call me", " in General: ann?"]
    await ann.page.wait_for_function("() => notified.length >= 4")
    assert sorted(await ann.page.evaluate("notified")) == sorted(NAMES["bob"] + it for it in expected)
    assert unread(site) == 74

    await ann.page.evaluate(FOCUS, True)
    await expect(ann.page).to_have_title("(3) Example Ltd")
    await eventually(lambda: unread(site) == 73, "the focus marks the open room as read", within=TIMEOUT)


async def first_unread(ann: Colleague) -> None:
    await ann.page.reload()
    await ann.entry("Sales").click()
    await expect(ann.message("lunch")).to_be_in_viewport()
    await expect(ann.page).to_have_title("(1) Example Ltd")
    await ann.press("First new message")
    await expect(ann.message("planning 00")).to_be_in_viewport()
    await expect(ann.log.get_by_text("New messages").locator("+ article")).to_contain_text("planning 00")
    await ann.check("unread")

    await ann.page.keyboard.press("Alt+ArrowUp")
    await ann.shows("call me")
    await expect(ann.page).to_have_title("Example Ltd")


async def second_tab(site: Site, ann: Colleague, sales: str) -> None:
    """The first tab has the focus on Sales, so a second one notifies only of the other chat."""
    await ann.open_chat("Sales")
    ann.received.clear()
    tab = await ann.context.new_page()
    await tab.add_init_script("document.hasFocus = () => false")
    await tab.goto(f"{ann.base}/chat/")
    await has_joined(ann, 2)

    for room, text in (sales, "@ann seen"), (GENERAL, "@ann unseen"):
        say(site, "bob", room, text)
    await tab.wait_for_function("() => notified.length > 0")
    assert await tab.evaluate("notified") == [f"{NAMES['bob']} in General: @ann unseen"]


async def test_people_notice_what_is_meant_for_them(team: Site) -> None:
    sales = add_room(team, "Sales")
    async with colleagues(team) as colleague:
        ann = await colleague("ann", scripts=[NOTIFICATIONS])
        await ann.open_chat("General")
        await has_joined(ann, 2)
        await without_focus(team, ann, sales)
        await first_unread(ann)
        await second_tab(team, ann, sales)
