"""What users do across servers, with Prosody, ejabberd and a second cluster of ours, in both directions.

The two users always have the same name and resource. The slow tests also run each case between the peers, which checks the case itself.
"""

import asyncio
import base64
import hashlib
from collections.abc import Iterator

import pytest

from federated import MUC, RELEASES, World, archived, befriend, bodies, enter, new_room, subscription, world_of
from person import Person
from raw_client.protocol import condition, shown
from sites import Ejabberd
from test_push import PROPOSE, PUBSUB, form

PAIRS = [pair for other in ("prosody", "ejabberd", "twin") for pair in (f"ours-{other}", f"{other}-ours")]
PAIRS += [pytest.param(pair, marks=pytest.mark.slow) for pair in ("prosody-ejabberd", "ejabberd-prosody")]
pytestmark = [pytest.mark.judge("Prosody and ejabberd"), pytest.mark.parametrize("pair", PAIRS)]

INFO = "http://jabber.org/protocol/disco#info"
OMEMO = "eu.siacs.conversations.axolotl"
DEVICES = f"{OMEMO}.devicelist"


@pytest.fixture(scope="module", params=RELEASES)
def world(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, request.param) as made:
        yield made


async def test_messages_arrive_unchanged_and_are_archived_on_both_sides(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    forwarded = "<forwarded xmlns='urn:xmpp:forward:0'><message xmlns='jabber:client'><body>quoted</body></message></forwarded>"
    ann.write(bob.bare, "1 &lt; 2 &amp; größer 🙂", more=f"<x xmlns='urn:example:x' a='&quot;'>{forwarded}</x>")
    message = await bob.read("1 < 2 & größer 🙂")
    assert (message.get("from"), message.find("{urn:example:x}x").get("a")) == (ann.jid, '"')
    assert message.findtext(".//{urn:xmpp:forward:0}forwarded/{jabber:client}message/{jabber:client}body") == "quoted"
    assert [it.get("by") for it in message.findall("{urn:xmpp:sid:0}stanza-id") if it.get("by") != bob.domain] == [bob.bare]
    await bob.tell(ann, large := "x" * 100_000)

    for person in ann, bob:
        assert not await person.has(".[@type='error']")
        kept = await archived(person)
        assert bodies(kept) == ["1 < 2 & größer 🙂", large]
        assert [it.get("from") for it in kept] == [ann.jid, bob.jid]
    assert condition(await ann.ask("get", "<query xmlns='jabber:iq:version'/>", f"{bob.bare}/absent")) == "service-unavailable"


async def test_a_message_waits_for_an_absent_user(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    await bob.leave()
    ann.write(bob.bare, "later")
    await ann.ping(bob.domain)
    message = await (await Person.log_in(bob.site, bob.bare)).read("later")
    assert message.get("from") == ann.jid and message.find("{urn:xmpp:delay}delay") is not None


async def test_contacts_see_each_other_until_one_cancels(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    await befriend(ann, bob)
    assert [await subscription(ann, bob.bare), await subscription(bob, ann.bare)] == ["both", "both"]
    bob.send("<presence><status>busy</status></presence>")
    assert (await ann.expect("{*}status[.='busy']", "presence")).get("from") == bob.jid

    # Her server asks his with a probe.
    phone = await Person.log_in(ann.site, ann.bare, "phone")
    assert (await phone.presence_of(bob.jid)).findtext("{*}status") == "busy"
    await bob.presence_of(phone.jid)
    await phone.leave()
    await bob.presence_of(phone.jid, "unavailable")

    bob.send(f"<presence type='unsubscribed' to='{ann.bare}'/>")
    await ann.presence_of(bob.jid, "unavailable")
    await bob.tell(ann, "sorry")
    assert [await subscription(ann, bob.bare), await subscription(bob, ann.bare)] == ["from", "to"]


async def test_a_remote_user_takes_part_in_a_room_and_reads_its_archive(world: World, pair: str) -> None:
    owner, guest = await world.namesakes(*pair.split("-"))
    room = await new_room(owner)
    owner.write(room, "before", "groupchat")
    await owner.read("before")
    owner.send(f"<message to='{room}'><x xmlns='{MUC}#user'><invite to='{guest.bare}'/></x></message>")
    assert (await guest.expect(f"{{{MUC}#user}}x/{{*}}invite", "message")).get("from") == room

    assert (own := await enter(guest, room, "guest")).find(".//{*}status[@code='110']") is not None, shown(own)
    await guest.presence_of(f"{room}/owner")
    assert (await owner.presence_of(f"{room}/guest")).find(".//{*}item").get("jid") == guest.jid
    assert (await guest.read("before")).find("{urn:xmpp:delay}delay") is not None
    guest.write(room, "hello", "groupchat")
    for person in owner, guest:
        assert (await person.read("hello")).get("from") == f"{room}/guest"
    guest.write(f"{room}/owner", "whispered")
    assert (await owner.read("whispered")).get("from") == f"{room}/guest"
    assert bodies(await archived(guest, room)) == ["before", "hello"]
    # XEP-0410
    guest.send(f"<iq type='get' id='self' to='{room}/guest'><ping xmlns='urn:xmpp:ping'/></iq>")
    assert (await guest.expect(".[@id='self']", "iq")).get("type") == "result"

    await owner.set(f"<query xmlns='{MUC}#admin'><item nick='guest' role='none'/></query>", room)
    assert (await guest.presence_of(f"{room}/guest", "unavailable")).find(".//{*}status[@code='307']") is not None
    await owner.presence_of(f"{room}/guest", "unavailable")
    assert (await enter(guest, room, "again")).get("type") is None
    await guest.leave()
    await owner.presence_of(f"{room}/again", "unavailable")


async def publish(person: Person, node: str, payload: str) -> None:
    options = form(f"{PUBSUB}#publish-options", **{"pubsub#access_model": "open"})
    item = f"<publish node='{node}'><item id='current'>{payload}</item></publish>"
    await person.set(f"<pubsub xmlns='{PUBSUB}'>{item}<publish-options>{options}</publish-options></pubsub>")


async def omemo_device(of: Person) -> Person:
    """A further resource with capabilities (XEP-0115) that no server has cached."""
    features = sorted([INFO, f"{DEVICES}+notify", f"urn:example:{of.bare}"])
    hashed = base64.b64encode(hashlib.sha1("".join(f"{it}<" for it in ["client/pc//", *features]).encode()).digest()).decode()
    listed = "<identity category='client' type='pc'/>" + "".join(f"<feature var='{it}'/>" for it in features)
    caps = f"<c xmlns='http://jabber.org/protocol/caps' hash='sha-1' node='urn:example' ver='{hashed}'/>"
    device = await Person.log_in(of.site, of.bare, "omemo", presence=caps)
    device.answers[f"{{{INFO}}}query"] = f"<query xmlns='{INFO}' node='urn:example#{hashed}'>{listed}</query>"
    return device


async def test_anybody_fetches_omemo_keys_and_contacts_learn_of_new_devices(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    await publish(ann, DEVICES, f"<list xmlns='{OMEMO}'><device id='1'/></list>")
    await publish(ann, f"{OMEMO}.bundles:1", f"<bundle xmlns='{OMEMO}'><identityKey>a2V5</identityKey></bundle>")
    fetched = await bob.get(f"<pubsub xmlns='{PUBSUB}'><items node='{OMEMO}.bundles:1'/></pubsub>", ann.bare)
    assert fetched.findtext(".//{*}identityKey") == "a2V5"
    # The name is his too, but the keys are not.
    assert (await bob.ask("get", f"<pubsub xmlns='{PUBSUB}'><items node='{DEVICES}'/></pubsub>")).find(".//{*}device") is None
    foreign = f"<pubsub xmlns='{PUBSUB}'><publish node='{DEVICES}'><item><list xmlns='{OMEMO}'/></item></publish></pubsub>"
    assert (await bob.ask("set", foreign, ann.bare)).get("type") == "error"

    await befriend(ann, bob)
    bob = await omemo_device(bob)
    if isinstance(ann.site, Ejabberd):
        # It sends no last item to a remote contact. The first ping follows its query for capabilities, and the second the answer.
        await bob.ping(ann.domain)
        await bob.ping(ann.domain)
    else:
        assert (await bob.expect(".//{*}device[@id='1']", "message")).get("from") == ann.bare
    await publish(ann, DEVICES, f"<list xmlns='{OMEMO}'><device id='1'/><device id='2'/></list>")
    assert (await bob.expect(".//{*}device[@id='2']", "message")).get("from") == ann.bare


async def test_a_vcard_is_read_but_not_written_from_elsewhere(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    await ann.set("<vCard xmlns='vcard-temp'><FN>Ann</FN></vCard>")
    await bob.set("<vCard xmlns='vcard-temp'><FN>Bob</FN></vCard>")
    await befriend(ann, bob)
    assert (await bob.ask("set", "<vCard xmlns='vcard-temp'><FN>Eve</FN></vCard>", ann.bare)).get("type") == "error"
    assert (await bob.get("<vCard xmlns='vcard-temp'/>", ann.bare)).findtext(".//{*}FN") == "Ann"
    for private in "<query xmlns='jabber:iq:roster'/>", "<blocklist xmlns='urn:xmpp:blocking'/>":
        assert (await bob.ask("get", private, ann.bare)).get("type") == "error"
    assert (await bob.ask("set", "<query xmlns='urn:xmpp:mam:2'/>", ann.bare)).get("type") == "error"


async def test_a_blocked_contact_sees_nothing_and_reaches_nobody(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    await befriend(ann, bob)
    await ann.set(f"<block xmlns='urn:xmpp:blocking'><item jid='{bob.bare}'/></block>")
    # ejabberd sends no such presence.
    if not isinstance(ann.site, Ejabberd):
        await bob.presence_of(ann.jid, "unavailable")
    assert condition(await bob.bounced(ann.bare)) == "service-unavailable"
    await ann.set(f"<unblock xmlns='urn:xmpp:blocking'><item jid='{bob.bare}'/></unblock>")
    await bob.tell(ann, "again")
    assert not await ann.has("{*}body[.='undeliverable']")


async def test_a_call_rings_and_is_negotiated(world: World, pair: str) -> None:
    ann, bob = await world.namesakes(*pair.split("-"))
    ann.send(f"<message type='chat' to='{bob.bare}'>{PROPOSE}</message>")
    assert (await bob.expect("{*}propose[@id='c1']", "message")).get("from") == ann.jid
    bob.send(f"<message type='chat' to='{ann.jid}'><proceed xmlns='urn:xmpp:jingle-message:0' id='c1'/></message>")
    await ann.expect("{*}proceed[@id='c1']", "message")
    # A server may refuse requests from a user who has not been sent any presence.
    for one, other in (ann, bob), (bob, ann):
        one.send(f"<presence to='{other.jid}'/>")
        await other.presence_of(one.jid)
    for one, other, action in (ann, bob, "session-initiate"), (bob, ann, "session-accept"), (ann, bob, "session-terminate"):
        asking = asyncio.create_task(one.set(f"<jingle xmlns='urn:xmpp:jingle:1' action='{action}' sid='c1'/>", other.jid))
        other.reply(await other.expect(f"{{*}}jingle[@action='{action}']", "iq"))
        assert (await asking).get("from") == other.jid
