"""Each status code of XEP-0045, as slixmpp gets it at another node than the one where it was caused."""

import pytest
from slixmpp.exceptions import IqError, PresenceError

from harness import Cluster, eventually
from test_rooms import PASSWORD, Occupant, end, occupants

pytestmark = pytest.mark.judge("slixmpp")


async def told(occupant: Occupant, nick: str, *codes: int) -> None:
    """Waits until the last codes that an occupant got are these, about this nick or about the room."""

    def last() -> bool:
        assert occupant.codes[-1] == (nick, set(codes)), occupant.codes
        return True

    await eventually(last, f"codes {codes}")


@pytest.mark.reference
async def test_joins_and_changes_send_status_codes_100_104_110_201_303(cluster: Cluster, rooms: str) -> None:
    room = f"hall@{rooms}"
    ann, bob = await occupants(cluster, room, ["ann", "bob"], whois="anyone")
    assert ann.codes[0] == ("ann", {110, 201})
    await told(bob, "bob", 100, 110)
    bob.send_presence(pto=f"{room}/robert")
    await told(ann, "bob", 303)
    await ann.configure(room, roomname="The hall", whois="anyone")
    await told(bob, "", 104)
    await end(ann, bob)


@pytest.mark.reference
async def test_public_logging_sends_status_codes_170_171(cluster: Cluster, rooms: str) -> None:
    room = f"hall@{rooms}"
    ann, bob = await occupants(cluster, room, ["ann", "bob"], enablelogging="1")
    await told(bob, "bob", 110, 170)
    for value, code in (("0", 171), ("1", 170)):
        await ann.configure(room, enablelogging=value)
        await told(bob, "", code)
    await end(ann, bob)


@pytest.mark.reference
async def test_a_second_client_shares_the_nick_and_its_private_messages(cluster: Cluster, rooms: str) -> None:
    room = f"hall@{rooms}"
    ann, bob = await occupants(cluster, room, ["ann", "bob"])
    phone = await Occupant(cluster, f"{ann.boundjid.bare}/phone", PASSWORD, cluster.nodes[1]).start()
    await phone.enter(room)
    await told(phone, "ann", 110)
    bob.send_message(mto=f"{room}/ann", mbody="for both", mtype="chat")
    await eventually(lambda: "for both" in ann.bodies and "for both" in phone.bodies, "both clients get it")
    await end(ann, bob, phone)


@pytest.mark.reference
async def test_removed_occupants_get_status_codes_301_307_321_322(cluster: Cluster, rooms: str) -> None:
    room = f"hall@{rooms}"
    ann, bob, cat, dan, eve = await occupants(cluster, room, ["ann", "bob", "cat", "dan", "eve"])
    await ann.muc.set_affiliation(room, "member", jid=eve.boundjid.bare)
    await ann.muc.set_affiliation(room, "outcast", jid=bob.boundjid.bare)
    await ann.muc.set_role(room, "cat", "none")
    await ann.configure(room, membersonly="1")
    await ann.muc.set_affiliation(room, "none", jid=eve.boundjid.bare)
    for one, code in ((bob, 301), (cat, 307), (dan, 322), (eve, 321)):
        await told(one, one.nick, 110, code)
        await eventually(lambda: (one.nick, {code}) in ann.left, "the others are told")
    await end(ann, bob, cat, dan, eve)


async def test_who_reads_nothing_gets_333_and_the_end_of_all_rooms_gives_332(cluster: Cluster, rooms: str) -> None:
    room = f"hall@{rooms}"
    ann, bob = await occupants(cluster, room, ["ann", "bob"])
    # Anybody but an owner of all rooms would be slowed down.
    cluster.nodes[0].xmpp("room", "serve", "--owner", ann.boundjid.bare)
    bob.transport.pause_reading()
    for number in range(130):  # more than the 24 MiB that rooms may queue
        ann.send_raw(f"<message to='{room}' type='groupchat'><body>{'x' * 200_000}</body></message>")
        await eventually(lambda: len(ann.said) > number, "ann reads it")
    await told(ann, "bob", 333)
    bob.transport.resume_reading()
    await told(bob, "bob", 110, 333)
    cluster.nodes[1].xmpp("room", "serve", "--off", "--yes")
    await told(ann, "ann", 110, 332)
    await end(ann, bob)


@pytest.mark.reference
async def test_invitations_include_the_password_and_pings_confirm_occupancy(cluster: Cluster, rooms: str) -> None:
    room = f"hall@{rooms}"
    (ann,) = await occupants(cluster, room, ["ann"], passwordprotectedroom="1", roomsecret="sesame")
    bob = await Occupant(cluster, f"{cluster.user('bob', PASSWORD)}/r", PASSWORD, cluster.nodes[1]).start()
    with pytest.raises(PresenceError) as refused:
        await bob.enter(room)
    assert refused.value.condition == "not-authorized"
    with pytest.raises(IqError) as outside:
        await bob.plugin["xep_0199"].send_ping(f"{room}/bob")
    assert outside.value.condition == "not-acceptable"
    invitations: dict[str, str] = {}
    for one in (ann, bob):
        one.register_plugin("xep_0249")
    for event in ("groupchat_invite", "groupchat_direct_invite"):
        bob.add_event_handler(event, lambda it: invitations.update({it["from"].bare: str(it)}))
    bob.muc.rooms.clear()  # slixmpp ignores invitations to a room that it has tried to enter
    ann.muc.invite(room, bob.boundjid.bare)
    ann.plugin["xep_0249"].send_invitation(bob.boundjid.bare, room, password="sesame")
    await eventually(lambda: all("sesame" in invitations[sender] for sender in (room, ann.boundjid.bare)), "both come")
    await bob.enter(room, password="sesame")
    await bob.plugin["xep_0199"].send_ping(f"{room}/bob")
    await end(ann, bob)
