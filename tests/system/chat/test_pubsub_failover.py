"""slixmpp publishes to subscribers on three nodes while the leader is killed repeatedly."""

import asyncio
from itertools import count
from xml.etree.ElementTree import Element

import pytest
from slixmpp import Message
from slixmpp.exceptions import IqTimeout

from clients import Client
from harness import Cluster, eventually
from node import Node

pytestmark = [pytest.mark.harms, pytest.mark.judge("slixmpp")]

PASSWORD = "correct horse"
SERVICE, NODE = f"pubsub.{Cluster.domain}", "readings"
#: Publications that each publisher has under way.
WINDOW = 4
#: The items that a node keeps with `max_items=max`.
KEPT = 2000
#: Seconds for an answer, which may span a failover.
TIMEOUT = 30


class Subscriber(Client):
    def __init__(self, cluster: Cluster, name: str, node: Node) -> None:
        super().__init__(cluster, cluster.user(name, PASSWORD, node), PASSWORD, node)
        self.register_plugin("xep_0059")
        self.register_plugin("xep_0060")
        self.pubsub, self.events = self.plugin["xep_0060"], []
        self.add_event_handler("pubsub_publish", self._published)
        self.home, self.redial = node, None

    def _next(self) -> None:
        """Without a pause, slixmpp writes its queue to the new stream before TLS, and may open a second connection."""
        if self.redial:
            self.redial.cancel()
        self.redial = self.loop.call_later(0.2, super()._next)

    async def return_home(self) -> None:
        """Otherwise all clients gather on a node that never leads."""
        await self.ready.wait()
        if self.servers[0] is not self.home:
            self.servers.remove(self.home)
            self.servers.insert(1, self.home)
            self.ready.clear()
            self.transport.abort()
            await self.ready.wait()

    def _published(self, message: Message) -> None:
        self.events.append(message["pubsub_event"]["items"]["item"]["id"])

    async def create(self, **settings: str) -> None:
        form = self.plugin["xep_0004"].make_form("submit")
        for name, value in settings.items():
            form.add_field(f"pubsub#{name}", value=value)
        await self.pubsub.create_node(SERVICE, NODE, config=form)

    async def publish(self, item: str) -> bool:
        """Whether the item was acknowledged. slixmpp drops a request that it writes just as its stream ends."""
        await self.ready.wait()
        try:
            await self.pubsub.publish(SERVICE, NODE, id=item, payload=Element("{urn:example}reading", of=item), timeout=TIMEOUT)
        except IqTimeout:
            return False
        return True

    async def stored(self) -> list[str]:
        """Reads all items in pages, and checks their payloads."""
        found = []
        while True:
            request = self.make_iq_get(ito=SERVICE)
            request["pubsub"]["items"]["node"] = NODE
            page = self.plugin["xep_0059"].stanza.Set()
            page["max"], page["after"] = "100", found[-1] if found else None
            request["pubsub"].append(page)

            items = list((await request.send(timeout=TIMEOUT))["pubsub"]["items"])
            if not items:
                return found
            assert all(item["payload"].get("of") == item["id"] for item in items)
            found += [item["id"] for item in items]


async def publish_during_kills(cluster: Cluster, publishers: list[Subscriber], items: int, kills: int) -> list[str]:
    """Returns the acknowledged items. Publishing goes on until the last leader has been replaced."""
    acknowledged = []

    async def publish(client: Subscriber, lane: int) -> None:
        for number in count():
            if await client.publish(item := f"{lane}-{number}"):
                acknowledged.append(item)

    async def progress(goal: int) -> None:
        await eventually(lambda: len(acknowledged) >= goal, f"{goal} items are acknowledged", within=4 * TIMEOUT)

    share = items // (2 * kills)
    async with asyncio.TaskGroup() as group:
        lanes = [group.create_task(publish(client, lane)) for lane, client in enumerate(publishers * WINDOW)]
        for _ in range(kills):
            leader, _ = await cluster.whole()
            await asyncio.gather(*(client.return_home() for client in publishers))
            await progress(len(acknowledged) + share)
            leader.kill()
            await progress(len(acknowledged) + share)

        for lane in lanes:
            lane.cancel()
    return acknowledged


SLOW = [pytest.mark.slow, pytest.mark.ceiling(900)]


@pytest.mark.parametrize(
    ("kind", "items", "kills"),
    [("headline", 100, 1), pytest.param("headline", 10_000, 10, marks=SLOW), pytest.param("normal", 10_000, 10, marks=SLOW)],
)
async def test_each_subscriber_gets_each_acknowledged_item_once_in_one_order(cluster: Cluster, kind: str, items: int, kills: int) -> None:
    await cluster.whole()
    cluster.nodes[0].xmpp("chat", "enable", "--without", "upload", "--with", "pubsub")
    clients = [await Subscriber(cluster, f"{kind}{items}-{node.name}", node).start() for node in cluster.nodes]
    await clients[0].create(max_items="max", publish_model="subscribers", notification_type=kind)
    for client in clients:
        await client.pubsub.subscribe(SERVICE, NODE)

    acknowledged = await publish_during_kills(cluster, clients, items, kills)

    # These follow the publications that were still under way.
    await cluster.whole()
    for client in clients:
        assert await client.publish(last := client.boundjid.user)
    await eventually(lambda: all(last in client.events for client in clients), "all have the last item", within=TIMEOUT)

    order = clients[0].events
    assert len(set(order)) == len(order), "no item comes twice"
    assert set(acknowledged) <= set(order)
    for client in clients:
        assert client.events == order
        assert await client.stored() == order[-KEPT:]

    resumptions = sum(client.resumptions for client in clients)
    assert resumptions >= kills and all(client.sessions == 1 for client in clients)
    assert (await eventually(cluster.ledger, "one ledger"))["unaccounted"] == 0
    print(f"{len(acknowledged)} items acknowledged, {len(order)} delivered, {kills} leaders killed, {resumptions} resumptions")

    await clients[0].pubsub.delete_node(SERVICE, NODE)
    await asyncio.gather(*(client.end() for client in clients))
