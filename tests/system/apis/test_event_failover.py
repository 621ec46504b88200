"""Messages are sent with keys and retries, while leaders are killed and the webhook's receiver is down for a while."""

import asyncio
import itertools
import ssl
from collections.abc import Iterator
from contextlib import suppress

import aiohttp
import pytest
from standardwebhooks import Webhook
from websockets.exceptions import WebSocketException

from application_api import BackEnd
from harness import CEILING, LOOK, Cluster, Node, eventually
from meeting import PASSWORD, Party, Refused, hang_up
from node import Json
from receivers import Receiver, receiving

SENDERS = 16


class Shop:
    """Sends numbered messages, and repeats each on the next node until one accepts it."""

    def __init__(self, cluster: Cluster, token: str, to: str) -> None:
        self.cluster, self.token, self.to = cluster, token, to
        self.urls = itertools.cycle(f"{BackEnd(it, token).url}/api/v1/send_message" for it in cluster.nodes)
        self.ids: dict[str, str] = {}
        self.failures = 0

    async def send_all(self, numbers: range, victim: Node) -> None:
        """Kills the victim halfway, while the other senders have requests in flight."""
        connector = aiohttp.TCPConnector(ssl=ssl.create_default_context(cafile=self.cluster.ca))

        async def sender(remaining: Iterator[int]) -> None:
            for number in remaining:
                text = str(number)
                self.ids[text] = await self.send(session, text)
                if number == numbers[len(numbers) // 2]:
                    victim.kill()
                if number % 10 == 0:
                    assert await self.send(session, text) == self.ids[text]

        async with aiohttp.ClientSession(connector=connector, headers={"Authorization": f"Bearer {self.token}"}) as session:
            await asyncio.gather(*map(sender, [iter(numbers)] * SENDERS))

    async def send(self, session: aiohttp.ClientSession, text: str) -> str:
        while True:
            with suppress(aiohttp.ClientError):
                async with session.post(next(self.urls), json={"to": self.to, "text": text, "key": text}) as response:
                    if response.status == 200:
                        return (await response.json())["id"]
                    assert response.status in (429, 503, 504), await response.text()

            self.failures += 1
            await asyncio.sleep(LOOK)


class Recipient(Party):
    """Tries all nodes until one resumes its session, since none does during an election."""

    async def _resume(self, node: Node) -> None:
        for candidate in itertools.cycle([node, *self.nodes]):
            with suppress(OSError, WebSocketException, Refused):
                return await super()._resume(candidate)
            await asyncio.sleep(10 * LOOK)


def polled(back_end: BackEnd) -> list[Json]:
    events, after = [], "start"
    while True:
        page = back_end.ask("read_events", after=after)
        assert not page["gap"]
        if not page["events"]:
            return events
        events, after = events + page["events"], page["next"]


@pytest.fixture
def receiver(cluster: Cluster) -> Iterator[Receiver]:
    with receiving() as receiver:
        yield receiver

        cluster.revive()
        leader, *_ = cluster.settled()
        for state in leader.ask("list_applications", {}):
            leader.ask("remove_application", {"name": state["application"]["name"]})


@pytest.mark.harms
@pytest.mark.judge("standardwebhooks")
@pytest.mark.parametrize(("count", "kills"), [(240, 3), pytest.param(10_000, 10, marks=[pytest.mark.slow, pytest.mark.ceiling(900)])])
async def test_each_message_arrives_once_and_its_event_in_order(cluster: Cluster, receiver: Receiver, count: int, kills: int) -> None:
    leader, _ = await cluster.whole()
    leader.ask("set_chat", {})
    name, to = f"shop{count}", cluster.user("ann", PASSWORD)
    settings = {"scopes": ["send", "events"], "events": ["message.created"], "webhook": {"url": receiver.url}}
    added = leader.ask("put_application", {"application": {"name": name, "requests_per_second": 100_000} | settings})
    shop, size = Shop(cluster, added["token"], to), count // kills
    receiver.verifier = Webhook(added["signing_secret"])

    try:
        ann = await Recipient(cluster, to).start(leader)
        ann.send("<presence />")
        await ann.fence()

        for turn in range(kills):
            is_down = kills // 3 <= turn < 2 * kills // 3
            receiver.status = None if is_down else 200
            await shop.send_all(range(turn * size, (turn + 1) * size), leader)
            leader, _ = await cluster.whole()
            if is_down:
                await eventually(lambda: cluster.nodes[0].status()["webhooks"][0]["failure"], "the outage is reported")

        await eventually(lambda: len(bodies(ann)) >= count, "all messages have arrived", 6 * CEILING)
        await ann.fence()
    finally:
        hang_up()

    await eventually(lambda: all(it.status()["webhooks"][0]["pending"] == 0 for it in cluster.nodes), "all events have arrived", 12 * CEILING)
    events = receiver.events()
    assert sorted(map(int, bodies(ann))) == list(range(count))
    assert [(it["data"]["text"], it["data"]["message"]) for it in events] == [(it, shop.ids[it]) for it in bodies(ann)]
    assert [it["id"] for it in events] == sorted(it["id"] for it in events)
    assert not any(it.json()["gap"] for it in receiver.posts)
    for node in cluster.nodes:
        assert polled(BackEnd(node, shop.token)) == events

    repeated = sum(len(it.json()["events"]) for it in receiver.accepted()) - count
    print(f"{count} messages, {kills} leaders killed, {shop.failures} sends retried, {repeated} events repeated")


def bodies(party: Party) -> list[str]:
    return [body for it in party.inbox if (body := it.findtext("{*}body"))]
