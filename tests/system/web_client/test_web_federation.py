"""A user of the web client talks with a person and in a room of another server, which is Prosody."""

import asyncio
from functools import partial

import pytest
from playwright.async_api import expect

import foreign
from federated import new_room, world_of
from person import Person, connect
from test_invitations import Site
from web_chat import DELETED, PASSWORD, Colleague, colleagues
from web_network import Network

REPLACE = "<replace xmlns='urn:xmpp:message-correct:0' id='{}'/>"


async def directly(ann: Colleague, pat: Person, address: str) -> None:
    pat.write(address, "Hello from afar")
    await ann.has_unread(pat.bare, 1)
    await ann.open_chat(pat.bare)
    await ann.use("from afar", "Reply")
    await ann.says("Hello back")
    await pat.read("Hello back")
    await ann.press("Details", "Add to contacts")
    await pat.presence_of(address, "subscribe")
    pat.send(f"<presence to='{address}' type='subscribed'/>")
    await expect(ann.page.get_by_role("main")).to_contain_text("Online")

    # The error comes after the page's own server has confirmed the message.
    await ann.open_chat(f"nobody@{pat.domain}")
    await ann.write("Anybody there?")
    await expect(ann.failed("Anybody there?")).to_contain_text("This address does not exist")
    await expect(ann.message("Anybody there?")).to_have_count(1)
    await ann.press("Discard")
    await ann.shows()


async def in_their_room(ann: Colleague, pat: Person, network: Network) -> None:
    room = await new_room(pat)
    first = pat.write(room, "Before you came", "groupchat")
    await pat.read("Before you came")
    await ann.press("Join or create a room")
    await ann.choose(room, room)
    await ann.shows("Before you came")

    pat.write(room, "Before she came", "groupchat", REPLACE.format(first))
    await ann.react("Before she came", "👍")
    await pat.expect("{urn:xmpp:reactions:0}reactions")
    await ann.says("A mistake")
    await ann.retract("A mistake")
    await ann.is_settled()

    network.lose("down")
    await ann.write("Only once")
    await pat.read("Only once")
    network.reset()
    for _ in "live", "from their archive":
        await ann.shows("Before she came", DELETED, "Only once")
        await expect(ann.log.get_by_role("button", name="👍 1", pressed=True)).to_be_visible()
        await ann.page.reload()
    assert not await pat.has("{*}body[.='Only once']")

    await ann.open_chat(pat.bare)
    pat.write(room, "A question for ann", "groupchat")
    for _ in "live", "from their archive":
        await ann.has_unread(room.partition("@")[0], 1)
        await ann.page.reload()


@pytest.mark.ceiling(300)
async def test_people_and_rooms_of_another_server(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client()))
    with world_of(tmp_path_factory, "stable") as world:
        ours, theirs = await world.sites("twin", "prosody")
        await asyncio.to_thread(ours.text, "chat", "set", "--with", "web-client")
        await asyncio.to_thread(ours.text, "user", "add", "ann", given=PASSWORD)
        pat = await Person.new(theirs, "pat")

        # The browser stays outside the closed network, and only its profile is in this site.
        outside = Site(tmp_path_factory.mktemp("browser"), 0)
        network = Network([(ours.hosts[0], 5443)], partial(connect, world.internet))
        async with network, colleagues(outside, network.url) as colleague:
            ann = await colleague("ann")
            await directly(ann, pat, f"ann@{ours.domain}")
            await in_their_room(ann, pat, network)
