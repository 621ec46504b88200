"""A sender that causes much work is slowed down, and others pass it (docs/reference/limits.md, "CPU time")."""

import asyncio
import re
from pathlib import Path

import pytest

from harness import CEILING, Harness, Stream, eventually

PASSWORD = "correct horse battery"
THROTTLED = 'xmpp_paced_total{kind="work"}'


def private(kind: str, content: str = "") -> str:
    return f"<iq type='{kind}' id='q'><query xmlns='jabber:iq:private'><x xmlns='urn:example'>{content}</x></query></iq>"


async def test_a_flood_that_is_read_slowly_stays_in_the_socket(harness: Harness) -> None:
    async with harness.node() as node:
        eve = await Stream.user(node, node.user("eve", PASSWORD), PASSWORD)
        await eve.enable()
        status = Path(f"/proc/{(node.directory / 'data/lock').read_text().strip()}/status")

        def kibibytes() -> int:
            return int(re.search(r"RssAnon:\s*(\d+)", status.read_text())[1])

        before = kibibytes()
        eve.send("<r xmlns='urn:xmpp:sm:3'/>" * 800_000)
        await eventually(lambda: node.samples()['xmpp_paced_total{kind="client"}'] > 1000, "many pauses", 3 * CEILING)
        assert kibibytes() - before < 8 << 10


@pytest.mark.parametrize(
    ("stanza", "window"),
    [(private("get"), 256), ("<message type='chat' to='nobody@elsewhere.test'/>", 1)],
    ids=["throttled", "full window"],
)
async def test_a_client_that_sends_and_closes_at_once_loses_nothing_behind_its_requests(harness: Harness, stanza: str, window: int) -> None:
    async with harness.node(clients=f"[limits]\nsession_window_stanzas = {window}") as node:
        ann, bob = [await Stream.user(node, node.user(name, PASSWORD), PASSWORD) for name in ("ann", "bob")]
        ann.send(stanza * 40 + f"<message id='last' to='{bob.jid}'/></stream:stream>")
        await ann.drain()
        ann.abort()
        assert (await bob.next()).get("id") == "last"


async def test_another_user_passes_the_requests_of_a_greedy_one_which_are_all_answered(harness: Harness) -> None:
    async with harness.node() as node:
        eve, bob = [await Stream.user(node, node.user(name, PASSWORD), PASSWORD) for name in ("eve", "bob")]
        eve.send(private("set", "a" * 120_000))
        await eve.fence(eve.jid, node.domain)
        assert node.samples()[THROTTLED] == 0

        eve.send(f"<message to='{bob.jid}'/>" + private("get") * 150)
        await bob.next()
        bob.send(f"<message type='chat' to='{eve.jid}'/>")
        kinds = [(await eve.next()).get("type") for _ in range(151)]
        assert kinds.count("result") == 150 and kinds[-1] == "result"
        assert node.samples()[THROTTLED] > 0


async def test_a_greedy_user_is_no_longer_throttled_once_nobody_else_sends(harness: Harness) -> None:
    async with harness.node() as node:
        eve = await Stream.user(node, node.user("eve", PASSWORD), PASSWORD)
        eve.send(private("set", "a" * 120_000))
        await eve.fence(eve.jid, node.domain)

        async def pauses() -> float:
            """Sends requests that cost more than a user's whole burst."""
            before = node.samples()[THROTTLED]
            eve.send(private("get") * 70)
            assert [(await eve.next()).get("type") for _ in range(70)] == ["result"] * 70
            await eve.fence(eve.jid, node.domain)
            return node.samples()[THROTTLED] - before

        async with asyncio.timeout(3 * CEILING):
            while await pauses() > 0:
                pass
