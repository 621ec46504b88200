"""slixmpp in chat rooms whose nodes are killed: nobody leaves, and all read the same."""

import asyncio
import os
from collections.abc import Callable, Iterable

import pytest
from slixmpp import Presence
from slixmpp.exceptions import IqError, PresenceError
from slixmpp.plugins.xep_0045 import XEP_0045
from slixmpp.xmlstream import StanzaBase

from clients import Client
from components import Component
from harness import CEILING, Cluster, Stream, eventually
from test_hostile import undisturbed

pytestmark = pytest.mark.judge("slixmpp")

PASSWORD = "correct horse"
#: How many nodes die under the occupants of a room.
KILLS = int(os.environ.get("XMPP_KILLS", "3"))
#: What people call themselves.
NICKS = ["Zoë", "名無しさん", "משה", "محمد", "Ωμέγα", "a'b\"<&>", "x" * 500]


class Occupant(Client):
    """A client that keeps what is said in its rooms, who leaves, and all status codes."""

    def __init__(self, *arguments: object, **options: object) -> None:
        super().__init__(*arguments, **options)
        for plugin in ("xep_0004", "xep_0045", "xep_0421"):
            self.register_plugin(plugin)
        self.said, self.left, self.subjects = [], [], []
        self.add_event_handler("groupchat_message", lambda it: self.said.append((it["from"].resource, it["body"])))
        self.add_event_handler("groupchat_subject", lambda it: self.subjects.append(it["subject"]))
        self.add_event_handler("groupchat_presence", self._seen)
        self.codes: list[tuple[str, set[int]]] = []
        self.add_filter("in", self._coded)

    def _coded(self, stanza: StanzaBase) -> StanzaBase:
        if found := stanza.xml.findall("*/{http://jabber.org/protocol/muc#user}status"):
            self.codes.append((stanza["from"].resource, {int(status.get("code")) for status in found}))
        return stanza

    def _seen(self, presence: Presence) -> None:
        if presence["type"] == "unavailable":
            self.left.append((presence["from"].resource, presence["muc"]["status_codes"]))

    @property
    def muc(self) -> XEP_0045:
        return self.plugin["xep_0045"]

    async def enter(self, room: str, **options: object) -> tuple:
        self.nick = self.boundjid.user
        return await self.muc.join_muc_wait(room, self.nick, timeout=10, **options)

    async def configure(self, room: str, **settings: object) -> None:
        form = self.plugin["xep_0004"].make_form(ftype="submit")
        form.add_field(var="FORM_TYPE", value="http://jabber.org/protocol/muc#roomconfig")
        for name, value in settings.items():
            form.add_field(var=f"muc#roomconfig_{name}", value=value)
        await self.muc.set_room_config(room, form, timeout=10)

    def say(self, room: str, body: str) -> None:
        self.send_message(mto=room, mbody=body, mtype="groupchat")


async def occupants(cluster: Cluster, room: str, names: Iterable[str], **settings: object) -> list[Occupant]:
    """Occupants of a new room, spread over all nodes. The first one owns it."""
    nodes, there = cluster.nodes, []
    for number, name in enumerate(names):
        node = nodes[number % len(nodes)]
        one = await Occupant(cluster, f"{cluster.user(name, PASSWORD)}/r", PASSWORD, node).start()
        await one.enter(room)
        if number == 0:
            await one.configure(room, **settings)
        there.append(one)
    return there


async def end(*clients: Client) -> None:
    await asyncio.gather(*(client.end() for client in clients))


async def test_a_room_is_entered_configured_and_moderated(cluster: Cluster, rooms: str) -> None:
    await cluster.whole()
    room = f"hall@{rooms}"
    ann, bob, cat = await occupants(cluster, room, ["ann", "bob", "cat"], moderatedroom="1", roomname="The hall")
    services = await ann.plugin["xep_0030"].get_items(cluster.domain, timeout=10)
    assert rooms in [item[0] for item in services["disco_items"]["items"]]
    info = await bob.plugin["xep_0030"].get_info(room, timeout=10)
    assert {"muc_moderated", "http://jabber.org/protocol/muc"} <= set(info["disco_info"]["features"])
    errors = []
    bob.add_event_handler("groupchat_message_error", lambda it: errors.append(it["error"]["condition"]))
    bob.say(room, "unheard")
    await eventually(lambda: errors == ["forbidden"], "a visitor may not speak")
    await ann.muc.set_role(room, "bob", "participant", timeout=10)
    bob.say(room, "heard")
    await eventually(lambda: all(one.said == [("bob", "heard")] for one in (ann, bob, cat)), "all hear bob")
    await ann.muc.set_affiliation(room, "outcast", jid=cat.boundjid.bare, reason="noise", timeout=10)
    await eventually(lambda: cat.left == [("cat", {110, 301})], "cat is banned")
    with pytest.raises(PresenceError) as refused:
        await cat.enter(room)
    assert refused.value.condition == "forbidden"
    with pytest.raises(IqError) as refused:
        await bob.muc.destroy(room, timeout=10)
    assert refused.value.condition == "forbidden"
    shown = cluster.nodes[1].xmpp("room", "show", "hall")
    assert [(one["nick"], one["role"]) for one in shown["occupants"]] == [("ann", "moderator"), ("bob", "participant")]
    await ann.muc.destroy(room, reason="late", timeout=10)
    await eventually(lambda: [nick for nick, _ in bob.left] == ["cat", "bob"], "bob sees the end")
    await end(ann, bob, cat)


async def test_a_newcomer_reads_history_and_subject_and_a_component_may_take_part(cluster: Cluster, rooms: str) -> None:
    _, (one, _) = await cluster.whole()
    room = f"tea@{rooms}"
    ann, bob = await occupants(cluster, room, ["ann", "bob"])
    ann.muc.set_subject(room, "milk?")
    for number in range(3):
        bob.say(room, str(number))
    await eventually(lambda: len(ann.said) == 3 and "milk?" in ann.subjects, "ann hears all")
    component = await Component(cluster, cluster.bridge(), one).start()
    component.register_plugin("xep_0045")
    seat = f"recorder@{component.boundjid}/1"
    _, subject, there, history = await component.plugin["xep_0045"].join_muc_wait(
        room, "recorder", timeout=10, presence_options={"pfrom": seat}
    )
    assert {presence["from"].resource for presence in there} == {"ann", "bob", "recorder"}
    assert ([message["body"] for message in history], subject["subject"]) == (["0", "1", "2"], "milk?")
    component.send_message(mto=room, mfrom=seat, mbody="recording", mtype="groupchat")
    await eventually(lambda: ann.said[-1] == ("recorder", "recording"), "ann hears the component")
    await component.end()
    await end(ann, bob)


@pytest.mark.reference
async def test_unicode_nicks_are_consistent_and_nobody_can_impersonate_the_room(cluster: Cluster, rooms: str) -> None:
    await cluster.whole()
    room = f"names@{rooms}"
    ann, bob, cat = await occupants(cluster, room, ["ann", "bob", "cat"])
    for nick in NICKS:
        ann.send_presence(pto=f"{room}/{nick}")
        ann.say(room, "it is me")
        await eventually(lambda: bob.said[-1:] == cat.said[-1:] == [(nick, "it is me")], f"{nick} is heard")
    heard = []
    cat.add_event_handler("groupchat_message", lambda it: heard.append(str(it)))
    forged = f"<stanza-id xmlns='urn:xmpp:sid:0' by='{room}' id='forged'/><occupant-id xmlns='urn:xmpp:occupant-id:0' id='forged'/>"
    late = f"<delay xmlns='urn:xmpp:delay' from='{room}' stamp='2001-01-01T00:00:00Z'/>"
    bob.send_raw(f"<message to='{room}' type='groupchat'><body>honest</body>{forged}{late}</message>")
    (message,) = await eventually(lambda: heard, "the message comes")
    assert "honest" in message and "forged" not in message and "2001-01-01" not in message
    assert message.count("<occupant-id") == message.count(f'by="{room}"') == 1, message
    await end(ann, bob, cat)


async def test_a_flooded_room_disturbs_nobody_outside(cluster: Cluster, rooms: str) -> None:
    leader, _ = await cluster.whole()
    room = f"flood@{rooms}"
    there = await occupants(cluster, room, ["ann", "bob", "cat"])
    async with undisturbed(cluster, leader):
        for number in range(1000):
            there[1].say(room, str(number))
            if number % 20 == 0:
                await asyncio.sleep(0)
        await eventually(lambda: all(len(one.said) == 1000 for one in there), "all read it", within=60)
    assert all(one.said == [("bob", str(number)) for number in range(1000)] for one in there)
    await end(*there)


@pytest.mark.harms
@pytest.mark.ceiling(120 + 20 * KILLS)
@pytest.mark.reference
async def test_successive_node_failures_do_not_affect_room_occupants(
    cluster: Cluster, rooms: str, record_property: Callable[[str, object], None]
) -> None:
    await cluster.whole()
    room = f"hall@{rooms}"
    names = ["ann", "bob", "cat", "dan", "eve", "fay"]
    there = await occupants(cluster, room, names)
    for one in there[1::2]:
        # Half of them look for the next node the other way round, so they do not all gather on one.
        one.servers[1:] = reversed(one.servers[1:])
    await eventually(lambda: all(one.plugin["xep_0198"].enabled_in for one in there), "XEP-0198 is enabled")
    order = [node.name for node in cluster.nodes]
    sent = []
    for kill in range(KILLS):
        await cluster.whole()
        await asyncio.gather(*(asyncio.wait_for(one.ready.wait(), 20) for one in there))
        for number in range(100):
            one = there[number % len(there)]
            # What it is given while it has no stream, slixmpp forgets.
            if one.ready.is_set():
                sent.append(f"{kill}-{number}")
                one.say(room, sent[-1])
            if number == 50:
                cluster.node(order[kill % len(order)]).kill()
            await asyncio.sleep(0.005)
        assert [one.left for one in there] == [[]] * len(there), f"kill {kill + 1}: nobody left"
    await asyncio.gather(*(asyncio.wait_for(one.ready.wait(), 20) for one in there))
    there[0].say(room, "end")
    forgotten = set().union(*(one.forgotten for one in there))
    kept = {"end", *sent} - forgotten

    def heard() -> bool:
        # slixmpp sends again what was not acknowledged, so the end need not come last.
        for one in there:
            missing = kept - {body for _, body in one.said}
            assert not missing, f"{one.nick} misses {len(missing)}: {sorted(missing)[:5]}; left: {one.left}"
        return len({len(one.said) for one in there}) == 1

    await eventually(heard, "all hear all", within=20)
    transcripts = [one.said for one in there]
    assert all(transcript == transcripts[0] for transcript in transcripts), "all read the same, in the same order"
    bodies = [body for _, body in transcripts[0]]
    assert len(bodies) == len(set(bodies))
    assert [one.left for one in there] == [[]] * len(there), "nobody left"
    assert [one.sessions for one in there] == [1] * len(there)
    resumptions = sum(one.resumptions for one in there)
    assert resumptions >= KILLS, "each node that died had occupants"
    record_property("note", f"{KILLS} node failures, {resumptions} resumptions, {len(bodies)} messages received by {len(there)} occupants")
    await cluster.whole()
    ledger = await eventually(cluster.ledger, "one ledger")
    assert ledger["unaccounted"] == 0
    await end(*there)


async def test_rooms_end_only_when_an_administrator_agrees(cluster: Cluster, rooms: str) -> None:
    _, (one, _) = await cluster.whole()
    (ann,) = await occupants(cluster, f"hall@{rooms}", ["ann"], persistentroom="1")
    for line in (["--off"], [f"chat.{cluster.domain}"]):
        with pytest.raises(ValueError, match="Rooms: 1, persistent: 1, occupants: 1.*--yes"):
            one.xmpp("room", "serve", *line)
        assert [room["name"] for room in one.xmpp("room", "list")["rooms"]] == ["hall"]
    assert one.xmpp("room", "serve")["domain"] == rooms, "the same again ends nothing"
    one.xmpp("room", "serve", "--off", "--yes")
    assert one.xmpp("room", "list")["rooms"] == []
    await end(ann)


async def test_a_flooder_is_slowed_down_and_a_reader_that_has_stalled_stays(cluster: Cluster, rooms: str) -> None:
    def waits() -> float:
        return node.metric('xmpp_paced_total{kind="flood"}')

    room, node = f"hall@{rooms}", cluster.nodes[0]
    (ann,) = await occupants(cluster, room, ["ann"])
    # It confirms nothing, so all that is said waits for it.
    reader = await Stream.user(node, cluster.user("bob", PASSWORD), PASSWORD, obedient=False)
    await reader.enable()
    reader.send(f"<presence to='{room}/bob'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    await eventually(lambda: "bob" in ann.muc.get_roster(room), "the reader enters")
    before = waits()
    for number in range(600):
        ann.say(room, "x" * 50_000)
        if number == 150:
            # Her acknowledgements wait behind what she sends, and her own queue holds only 480 of these.
            await eventually(lambda: len(ann.said) > 150, "the first ones arrive", within=3 * CEILING)
    await eventually(lambda: waits() >= before + 5, "it is slowed", within=3 * CEILING)
    assert ann.left == [] and len(ann.said) < 400
    reader.send(f"<presence to='{room}/bob' type='unavailable'/>")
    await eventually(lambda: len(ann.said) == 600, "nothing was refused", within=9 * CEILING)
    await end(ann)
