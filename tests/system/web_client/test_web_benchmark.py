"""Measures the web client beside that of 0.7.0: its first load, a login with many rooms, and its memory. Asserts no figure."""

import asyncio
from collections.abc import Awaitable, Callable
from statistics import median

import pytest
from playwright.async_api import CDPSession

import foreign
from conftest import binaries
from installation import last_release
from web_apps import say
from web_chat import GENERAL, PASSWORD, Colleague, add_room, colleagues
from web_released import Upgradable, released, released_files
from web_transcript import connect

__all__ = ["released"]

pytestmark = [pytest.mark.slow, pytest.mark.ceiling(1800)]

ROOMS, UNREAD, ROUNDS = 50, 1000, 5
OLD, NEW = "0.7.0", "this build"

#: How each page shows the user name, an unread room, any room, and a message.
SELECTORS = {
    OLD: {"name": "[name=jid]", "unread": ".available-chatroom.unread-msgs", "room": ".open-room", "text": "converse-muc .chat-msg__text"},
    NEW: {"name": "[name=username]", "unread": "nav a.unread", "room": "nav a", "text": "[role=log] .text"},
}

#: Runs in the page, since Playwright waits in steps of up to half a second.
LOG_IN = """async ({ unread, room, text, count, title, newest }) => {
    const all = (selector) => [...document.querySelectorAll(selector)];
    const having = (selector, words) => all(selector).find((it) => it.textContent.includes(words) && it.checkVisibility());
    const until = async (condition) => { while (!condition()) await new Promise(requestAnimationFrame); };

    const began = performance.now();
    document.querySelector("[name=password]").form.requestSubmit();
    await until(() => all(unread).length >= count && having(room, title));
    const marked = performance.now();

    having(room, title).click();
    await until(() => having(text, newest) && having("textarea", ""));
    return [(marked - began) / 1000, (performance.now() - began) / 1000];
}"""

SCROLL_BACK = """async (oldest) => {
    const log = document.querySelector("[role=log]");
    while (Number(log.querySelector("article .text").textContent.split(" ")[1]) > oldest) {
        log.scrollTop = 0;
        await new Promise(requestAnimationFrame);
    }
}"""

type Start = Callable[..., Awaitable[Colleague]]


def serve(site: Upgradable, page: str) -> None:
    site.install(released_files("yes") if page == OLD else foreign.web_client())
    site.restart_with(last_release() if page == OLD else binaries())


async def cpu_seconds(tools: CDPSession) -> float:
    """Those of all threads of the page's process."""
    return next(it["value"] for it in (await tools.send("Performance.getMetrics"))["metrics"] if it["name"] == "ProcessTime")


async def test_the_first_load(released: Upgradable) -> None:
    async with colleagues(released) as colleague:
        for page in OLD, NEW:
            serve(released, page)
            ann = await colleague("ann", log_in=False)
            tools = await ann.context.new_cdp_session(ann.page)
            await tools.send("Network.enable")
            await ann.page.goto("about:blank")
            await tools.send("Network.clearBrowserCache")

            urls, sizes = {}, {}
            tools.on("Network.requestWillBeSent", lambda it, urls=urls: urls.update({it["requestId"]: it["request"]["url"]}))
            tools.on("Network.loadingFinished", lambda it, sizes=sizes: sizes.update({it["requestId"]: it["encodedDataLength"]}))
            await ann.to("/chat/")
            await ann.page.locator("[name=password]").wait_for()
            await ann.page.wait_for_load_state("networkidle")
            await ann.close()

            loaded = [(url.rpartition("/")[2], sizes.get(it, 0)) for it, url in urls.items() if url.startswith("https")]
            largest = sorted(loaded, key=lambda it: -it[1])[:6]
            print(f"{page}: {sum(size for _, size in loaded) / 1000:.0f} kB in {len(loaded)} requests, above all {largest}")


async def log_in_once(site: Upgradable, colleague: Start, page: str, title: str, newest: str) -> list[float]:
    """Each page comes from its own node. Then both talk to that of 0.7.0, so that the profile of the build does not count."""
    serve(site, page)
    ann = await colleague("ann", log_in=False)
    await ann.page.locator(SELECTORS[page]["name"]).fill("ann")
    await ann.page.locator("[name=password]").fill(PASSWORD)
    await ann.page.wait_for_load_state("networkidle")
    site.restart_with(last_release())
    # A node that has just started makes logins wait for its election.
    connect(site, "bob").end()

    tools = await ann.context.new_cdp_session(ann.page)
    await tools.send("Performance.enable")
    before = await cpu_seconds(tools)
    # The old page opens one room by itself.
    seconds = await ann.page.evaluate(LOG_IN, SELECTORS[page] | {"count": ROOMS - 1, "title": title, "newest": newest})
    usable = await cpu_seconds(tools) - before

    while sum("<subject" in it for it in ann.received) <= ROOMS:
        await asyncio.sleep(0.1)
    joined = await cpu_seconds(tools) - before
    await ann.close()
    return [*seconds, usable, joined]


async def test_a_login_with_many_rooms_and_unread_messages(released: Upgradable) -> None:
    rooms = [add_room(released, f"Team{number:02}") for number in range(ROOMS)]
    for number in range(UNREAD - UNREAD // ROOMS):
        say(released, "bob", rooms[number % (ROOMS - 1)], f"message {number}")

    figures = {OLD: [], NEW: []}
    async with colleagues(released) as colleague:
        for turn, page in enumerate([OLD, NEW] * ROUNDS):
            # The last login has read this room.
            texts = [f"message {number} of turn {turn}" for number in range(UNREAD // ROOMS)]
            for text in texts:
                say(released, "bob", rooms[-1], text)
            figures[page].append(await log_in_once(released, colleague, page, f"Team{ROOMS - 1}", texts[-1]))

    for name, old, new in zip(
        ["s until marked", "s until usable", "s of CPU until usable", "s of CPU until all rooms are joined"],
        *(zip(*figures[page], strict=True) for page in (OLD, NEW)),
        strict=True,
    ):
        spans = [f"{median(it):.2f} ({min(it):.2f} to {max(it):.2f})" for it in (old, new)]
        print(f"{name}: {spans[0]} with {OLD}, {spans[1]} with {NEW}, ratio {median(new) / median(old):.2f}")


async def test_the_memory_after_scrolling_back(released: Upgradable) -> None:
    total = 10_000
    for number in range(total):
        say(released, "bob", GENERAL, f"message {number} has about as many words as one that a colleague would write")
    released.upgrade()

    async with colleagues(released) as colleague:
        ann = await colleague("ann")
        await ann.open_chat("General")
        await ann.sees(f"message {total - 1} ")
        tools = await ann.context.new_cdp_session(ann.page)

        for count in 1000, total:
            await ann.page.evaluate(SCROLL_BACK, total - count)
            await tools.send("HeapProfiler.collectGarbage")
            heap, nodes = await tools.send("Runtime.getHeapUsage"), (await tools.send("Memory.getDOMCounters"))["nodes"]
            script, document = heap["usedSize"] / 1e6, heap["embedderHeapUsedSize"] / 1e6
            print(f"after {count} messages: {script:.1f} MB for scripts, {document:.1f} MB for the document with {nodes} nodes")
