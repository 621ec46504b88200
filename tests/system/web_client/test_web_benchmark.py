"""Measures the web client: its first load, a login with many rooms, and its memory. Asserts no figure."""

import asyncio
from collections.abc import Awaitable, Callable
from statistics import median

import pytest
from playwright.async_api import CDPSession

from test_invitations import Site
from web_apps import say
from web_chat import GENERAL, PASSWORD, Colleague, add_room, colleagues, team

__all__ = ["team"]

pytestmark = [pytest.mark.slow, pytest.mark.ceiling(1800)]

ROOMS, UNREAD, ROUNDS = 50, 1000, 5

#: How the page shows an unread room, any room, and a message.
SELECTORS = {"unread": "nav a.unread", "room": "nav a", "text": "[role=log] .text"}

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


async def cpu_seconds(tools: CDPSession) -> float:
    """Those of all threads of the page's process."""
    return next(it["value"] for it in (await tools.send("Performance.getMetrics"))["metrics"] if it["name"] == "ProcessTime")


async def test_the_first_load(team: Site) -> None:
    async with colleagues(team) as colleague:
        ann = await colleague("ann", log_in=False)
        tools = await ann.context.new_cdp_session(ann.page)
        await tools.send("Network.enable")
        await ann.page.goto("about:blank")
        await tools.send("Network.clearBrowserCache")

        urls, sizes = {}, {}
        tools.on("Network.requestWillBeSent", lambda it: urls.update({it["requestId"]: it["request"]["url"]}))
        tools.on("Network.loadingFinished", lambda it: sizes.update({it["requestId"]: it["encodedDataLength"]}))
        await ann.to("/chat/")
        await ann.page.locator("[name=password]").wait_for()
        await ann.page.wait_for_load_state("networkidle")
        await ann.close()

        loaded = [(url.rpartition("/")[2], sizes.get(it, 0)) for it, url in urls.items() if url.startswith("https")]
        largest = sorted(loaded, key=lambda it: -it[1])[:6]
        print(f"{sum(size for _, size in loaded) / 1000:.0f} kB in {len(loaded)} requests, above all {largest}")


async def log_in_once(colleague: Start, title: str, newest: str) -> list[float]:
    ann = await colleague("ann", log_in=False)
    await ann.page.locator("[name=username]").fill("ann")
    await ann.page.locator("[name=password]").fill(PASSWORD)
    await ann.page.wait_for_load_state("networkidle")

    tools = await ann.context.new_cdp_session(ann.page)
    await tools.send("Performance.enable")
    before = await cpu_seconds(tools)
    seconds = await ann.page.evaluate(LOG_IN, SELECTORS | {"count": ROOMS, "title": title, "newest": newest})
    usable = await cpu_seconds(tools) - before

    while sum("<subject" in it for it in ann.received) <= ROOMS:
        await asyncio.sleep(0.1)
    joined = await cpu_seconds(tools) - before
    await ann.close()
    return [*seconds, usable, joined]


async def test_a_login_with_many_rooms_and_unread_messages(team: Site) -> None:
    rooms = [add_room(team, f"Team{number:02}") for number in range(ROOMS)]
    for number in range(UNREAD - UNREAD // ROOMS):
        say(team, "bob", rooms[number % (ROOMS - 1)], f"message {number}")

    figures = []
    async with colleagues(team) as colleague:
        for turn in range(ROUNDS):
            # The last login has read this room.
            texts = [f"message {number} of turn {turn}" for number in range(UNREAD // ROOMS)]
            for text in texts:
                say(team, "bob", rooms[-1], text)
            figures.append(await log_in_once(colleague, f"Team{ROOMS - 1}", texts[-1]))

    names = ["s until marked", "s until usable", "s of CPU until usable", "s of CPU until all rooms are joined"]
    for name, values in zip(names, zip(*figures, strict=True), strict=True):
        print(f"{name}: {median(values):.2f} ({min(values):.2f} to {max(values):.2f})")


async def test_the_memory_after_scrolling_back(team: Site) -> None:
    total = 10_000
    for number in range(total):
        say(team, "bob", GENERAL, f"message {number} has about as many words as one that a colleague would write")

    async with colleagues(team) as colleague:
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
