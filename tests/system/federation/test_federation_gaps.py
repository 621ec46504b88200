"""After a gap in reachability, users are in their remote rooms or are told, and see their contacts. Slow clients enter all their rooms."""

import asyncio
from collections.abc import Iterator
from contextlib import suppress

import pytest

from federated import MUC, RELEASES, World, befriend, enter, new_room, world_of
from person import TIMEOUT, Person
from raw_client.protocol import PING, shown
from sites import S2S, PrivateProsody
from waiting import eventually, wait_until

pytestmark = pytest.mark.judge("Prosody and ejabberd")

PEERS = ["prosody", pytest.param("ejabberd", marks=pytest.mark.slow)]
#: A check may have to wait for the end of the previous one, and for a back-off.
CHECK = 4 * TIMEOUT


@pytest.fixture(scope="module", params=RELEASES)
def world(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, request.param) as made:
        yield made


async def in_remote_room(world: World, peer: str) -> tuple[Person, Person, str]:
    """Ann is at the cluster of one node, and Bob owns the room."""
    ann, bob = await world.namesakes("twin", peer)
    room = await new_room(bob)
    # An earlier test may have cut its stream unnoticed. ejabberd then loses the next answer.
    with suppress(AssertionError):
        await ann.ask("get", f"<ping xmlns='{PING}'/>", bob.site.rooms, within=5)

    assert (await enter(ann, room, "ann")).get("type") is None
    return ann, bob, room


async def rooms_have_confirmed(ann: Person, bob: Person) -> None:
    """Waits until Ann's cluster has a link to Bob's rooms, and no unconfirmed stanza for them."""

    def is_idle() -> bool:
        (link,) = ann.site.xmpp("federation", "links", bob.site.rooms)["links"]
        return (link["state"], link["queue"]["stanzas"]) == ("connected", 0)

    await eventually(is_idle, "the rooms have confirmed all stanzas", CHECK)


async def is_removed(person: Person, nick: str) -> None:
    presence = await person.expect(f".[@from='{nick}'][@type='unavailable']", "presence", CHECK)
    assert presence.find(".//{*}status[@code='333']") is not None, shown(presence)


@pytest.mark.parametrize("peer", PEERS)
async def test_a_user_is_told_when_the_server_of_a_room_has_crashed(world: World, peer: str) -> None:
    ann, bob, room = await in_remote_room(world, peer)
    # An unconfirmed join would be sent again, and Ann would enter a new room.
    await rooms_have_confirmed(ann, bob)
    bob.site.kill()
    bob.site.start()
    await asyncio.to_thread(bob.site.ready)

    await is_removed(ann, f"{room}/ann")
    assert (answer := await enter(ann, room, "ann")).get("type") is None, shown(answer)


@pytest.mark.slow
@pytest.mark.parametrize("peer", PEERS)
async def test_presence_that_was_lost_in_a_cut_arrives_and_a_room_keeps_its_occupant(world: World, peer: str) -> None:
    ann, bob, room = await in_remote_room(world, peer)
    await befriend(ann, bob)
    with world.internet.cut(ann.site.hosts, S2S, reset=True):
        bob.send("<presence><status>changed</status></presence>")
        await bob.ping(bob.domain)

    await ann.expect("{*}status[.='changed']", "presence", CHECK)

    # The room has its own links and its own check. Until then, it would write to a broken link, and remove Ann.
    await rooms_have_confirmed(ann, bob)
    bob.write(room, "after", "groupchat")
    await ann.read("after")
    assert not await ann.has(".[@type='unavailable']") and not await ann.has(".[@id='server-self-ping']")


@pytest.mark.slow
async def test_a_resumed_session_learns_that_a_room_has_removed_it_while_the_cluster_had_no_quorum(world: World) -> None:
    ours, prosody = await world.sites("ours", "prosody")
    survivor, *others = ours.hosts
    ann, bob = await Person.new(ours, at=survivor), await Person.new(prosody)
    room = await new_room(bob)
    # The survivor gets both streams, so no other node's restart concerns this room. A join bounces if another node tries first.
    world.internet.publish(ours.domain, [line for line in ours.zone() if not any(host.name in line for host in others)])
    with world.internet.cut(others, S2S, reset=True):
        async with asyncio.timeout(CHECK):
            while (await enter(ann, room, "ann", CHECK)).get("type") is not None:
                await asyncio.sleep(1)
    ours.publish()

    for host in others:
        ours.kill(host)
    await asyncio.to_thread(wait_until, lambda: not world.internet.listens(survivor, S2S[0]), "the survivor closes its ports")
    bob.write(room, "during", "groupchat")
    await bob.expect(f".[@from='{room}/ann'][@type='unavailable']", "presence", CHECK)
    # The room cannot send its own notice either.
    await bob.bounced(ann.bare)
    await asyncio.to_thread(ours.whole)

    await is_removed(await ann.resumed(), f"{room}/ann")


@pytest.mark.parametrize("peer", PEERS)
@pytest.mark.parametrize(("change", "undo"), [("block {}.test", "unblock {}.test"), pytest.param("disable", "enable", marks=pytest.mark.slow)])
async def test_remote_occupants_are_told_before_their_server_is_shut_out(world: World, peer: str, change: str, undo: str) -> None:
    # ejabberd accepts the certificate of the twin only by dialback, which a server that is shut out cannot verify.
    ann, bob = await world.namesakes("ours" if peer == "ejabberd" else "twin", peer)
    room = await new_room(ann)
    await ann.tell(bob, "a link from here ends the back-off of the peer")
    assert (await enter(bob, room, "bob")).get("type") is None

    await asyncio.to_thread(ann.site.text, "federation", *change.format(peer).split())
    try:
        await is_removed(bob, f"{room}/bob")
    finally:
        await asyncio.to_thread(ann.site.text, "federation", *undo.format(peer).split())


@pytest.mark.parametrize("peer", PEERS)
async def test_joins_that_wait_for_the_answers_to_earlier_ones_all_succeed(world: World, peer: str) -> None:
    ann, bob = await world.namesakes("twin", peer)
    rooms = [await new_room(bob) for _ in range(10)]
    ann.send("".join(f"<presence to='{room}/ann'><x xmlns='{MUC}'/></presence>" for room in rooms))
    ann.write(rooms[-1], "behind its join", "groupchat")

    for room in rooms:
        await ann.presence_of(f"{room}/ann")
    await bob.read("behind its join")


async def test_a_user_is_told_when_the_certificate_of_a_room_is_no_longer_trusted(world: World) -> None:
    (twin,) = await world.sites("twin")
    partner = await asyncio.to_thread(lambda: PrivateProsody(world.internet, "private.test", root=world.root).ready())
    trust = ("federation", "set", "--trust", f"{partner.domain}={partner.ca}")
    await asyncio.to_thread(twin.text, *trust)
    ann, bob = await Person.new(twin), await Person.new(partner)
    room = await new_room(bob)
    assert (await enter(ann, room, "ann")).get("type") is None

    await asyncio.to_thread(twin.text, "federation", "set", "--no-trust", partner.domain)
    await is_removed(ann, f"{room}/ann")
