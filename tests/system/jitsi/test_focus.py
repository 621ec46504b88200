"""Stand-ins for jicofo and a videobridge speak their part of a conference, in their order, at the rooms of `xmpp room serve`.

Neither program is in a package registry. So this shows that the server answers what their source code asks, and not that they work.
"""

import asyncio
import xml.etree.ElementTree as ET

import pytest
from inspect_jitsi.xmpp.connection import JitsiXmppConnection
from slixmpp import Iq, Presence
from slixmpp.exceptions import PresenceError
from slixmpp.xmlstream.handler import Callback
from slixmpp.xmlstream.matcher import MatchXPath

from harness import CEILING, Cluster, Node, eventually
from test_rooms import PASSWORD, Occupant, end, occupants

pytestmark = pytest.mark.reference

HEALTH = "{http://jitsi.org/protocol/healthcheck}healthcheck"
STATS = "{http://jitsi.org/protocol/colibri}stats"
COLIBRI = "{jitsi:colibri2}conference-modify"
JINGLE = "{urn:xmpp:jingle:1}jingle"


class Party(Occupant):
    """Keeps the last presence of each occupant, and answers the requests of a conference with their sender."""

    def __init__(self, cluster: Cluster, jid: str, node: Node) -> None:
        super().__init__(cluster, jid, PASSWORD, node, mechanism=None if "@" in jid else "ANONYMOUS")
        self.seen: dict[str, Presence] = {}
        self.add_event_handler("groupchat_presence", lambda it: self.seen.update({it["from"].full: it}))
        for tag in (HEALTH, COLIBRI, JINGLE):
            self.register_handler(Callback(tag, MatchXPath(f"{{jabber:client}}iq/{tag}"), self._answer))

    def _answer(self, request: Iq) -> None:
        if request["type"] == "set":
            asker = ET.Element("{urn:test}asker", jid=request["from"].full)
            request.reply().append(asker).send()

    async def ask(self, room: str, nick: str, tag: str) -> None:
        answer = await self.make_iq_set(ET.Element(tag), ito=f"{room}/{nick}").send(timeout=CEILING)
        assert (answer["from"], answer.xml[0].get("jid")) == (f"{room}/{nick}", f"{room}/{self.nick}")

    async def open(self, room: str) -> None:
        await self.enter(room)
        form = await self.muc.get_room_config(room, timeout=CEILING)
        assert "muc#roomconfig_whois" in form.get_fields()
        await self.configure(room, whois="anyone")


@pytest.mark.harms
@pytest.mark.judge("slixmpp")
async def test_a_conference_survives_the_failure_of_the_focus_and_of_its_node(cluster: Cluster, rooms: str) -> None:
    leader, (one, two) = await cluster.whole()
    jicofo, jvb = (cluster.user(name, PASSWORD) for name in ("focus", "jvb"))
    one.xmpp("room", "serve", "--creator", jicofo, "--creator", jvb, "--owner", jicofo)
    brewery, room = f"jvbbrewery@{rooms}", f"call@{rooms}"

    bridge = await Party(cluster, f"{jvb}/1", one).start()
    service = await bridge.plugin["xep_0030"].get_info(rooms, timeout=CEILING)
    assert "http://jabber.org/protocol/muc" in service["disco_info"]["features"]
    await bridge.open(brewery)
    await bridge.configure(brewery, persistentroom="1", membersonly="1")
    bridge.make_presence(pto=f"{brewery}/jvb").append(ET.Element(STATS, stress="0.1")).send()
    focus = await Party(cluster, f"{jicofo}/focus", leader).start()
    await focus.plugin["xep_0030"].get_info(cluster.domain, timeout=CEILING)
    await focus.open(brewery)
    await eventually(lambda: focus.seen[f"{brewery}/jvb"].xml.findall(f"{STATS}[@stress='0.1']"), "the focus knows the bridge")
    await focus.ask(brewery, "jvb", HEALTH)

    await focus.open(room)
    guest = await Party(cluster, cluster.guest_domain, two).start()
    await guest.enter(room)
    assert guest.seen[f"{room}/focus"]["muc"]["jid"] == focus.boundjid, "clients know the focus by its real address"
    await guest.plugin["xep_0030"].get_info(room, timeout=CEILING)
    await focus.muc.set_affiliation(room, "owner", jid=guest.boundjid.bare, timeout=CEILING)
    await eventually(lambda: guest.seen[f"{room}/{guest.nick}"]["muc"]["role"] == "moderator", "the first guest moderates")
    await focus.ask(brewery, "jvb", COLIBRI)
    await focus.ask(room, guest.nick, JINGLE)
    await guest.ask(room, "focus", JINGLE)

    leader.kill()
    await guest.ask(room, "focus", JINGLE)
    await asyncio.wait_for(focus.ready.wait(), CEILING)
    await focus.ask(brewery, "jvb", HEALTH)
    assert focus.sessions == 1 and bridge.left == guest.left == focus.left == []

    await guest.configure(room, passwordprotectedroom="1", roomsecret="unknown to the focus")
    await focus.end()
    focus = await Party(cluster, f"{jicofo}/focus", two).start()
    await focus.open(room)
    await focus.ask(room, guest.nick, JINGLE)
    for closed, condition in ((f"another@{rooms}", "not-allowed"), (brewery, "registration-required")):
        with pytest.raises(PresenceError) as refused:
            await guest.enter(closed)
        assert refused.value.condition == condition
    await end(bridge, focus, guest)
    await cluster.whole()


@pytest.mark.judge("inspect-jitsi")
async def test_a_probe_joins_a_conference_and_counts_the_participants(cluster: Cluster, rooms: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("SSL_CERT_FILE", cluster.ca)
    monkeypatch.setenv("no_proxy", "*")
    focus, ann, bob = await occupants(cluster, f"call@{rooms}", ["focus", "ann", "bob"], whois="anyone")
    url = "https://%s:%d/call" % cluster.nodes[1].websocket
    async with JitsiXmppConnection(url, "probe", anonymous_domain=cluster.guest_domain, muc_domain=rooms) as probe:
        assert await probe.get_participant_count() == 2
        await bob.end()
        await eventually(lambda: len(probe.other_participants()) == 1, "it sees bob leave")
    await eventually(lambda: [nick for nick, _ in ann.left] == ["bob", "probe"], "it leaves")
    await end(focus, ann)
