"""Users of other servers at our publish-subscribe service."""

import asyncio
from collections.abc import Iterator

import pytest

from federated import World, world_of
from test_push import PUBSUB

pytestmark = [pytest.mark.slow, pytest.mark.judge("Prosody and ejabberd")]

SERVICE = "pubsub.ours.test"


@pytest.fixture(scope="module")
def world(tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, "stable") as made:
        yield made


def request(action: str) -> str:
    return f"<pubsub xmlns='{PUBSUB}'>{action}</pubsub>"


def publication(item: str) -> str:
    return request(f"<publish node='news'><item id='{item}'><text xmlns='urn:example'>{item}</text></item></publish>")


async def test_other_servers_subscribe_and_read_while_the_service_is_open(world: World) -> None:
    owner, *readers = await world.namesakes("ours", "prosody", "ejabberd", "twin")
    await world.xmpp("chat", "set", "--with", "pubsub")
    await world.xmpp("federation", "set", "--open-service", SERVICE)
    await asyncio.to_thread(world.ours.publish)
    await owner.set(request("<create node='news'/>"), SERVICE)

    for reader in readers:
        await reader.set(request(f"<subscribe node='news' jid='{reader.bare}'/>"), SERVICE)
        assert (await reader.ask("set", request("<create node='own'/>"), SERVICE)).get("type") == "error"

    items = ["first", "second"]
    for item in items:
        await owner.set(publication(item), SERVICE)
    for reader in readers:
        assert [(await reader.expect("{*}event", "message")).findtext(".//{urn:example}text") for _ in items] == items
        stored = await reader.get(request("<items node='news'/>"), SERVICE)
        assert [it.text for it in stored.iter("{urn:example}text")] == items

    # Closing stops the events, but keeps the subscriptions.
    for option, item in ("--close-service", "closed"), ("--open-service", "reopened"):
        await world.xmpp("federation", "set", option, SERVICE)
        await owner.set(publication(item), SERVICE)
    for reader in readers:
        assert (await reader.expect("{*}event", "message")).findtext(".//{urn:example}text") == "reopened"
