"""Jitsi's services that no published build of its library knows, by the stanzas that today's library sends, while nodes fail."""

import asyncio
import json

import pytest

from harness import Cluster, Harness, eventually
from meeting import (
    AUTH, DOMAIN, GUESTS, HIDDEN, INFO, JITSI, MUC, PASSWORD, Focus, Party, Refused, admin, applied, codes, hang_up,
    installation, item, moderator, notice_in, permissions, set_jitsi,
)
from raw_client.protocol import condition

ROOM = f"call@{MUC}"
BREWERY = f"jvbbrewery@internal-muc.{DOMAIN}"


def poll(party: Party, command: str, **fields: object) -> None:
    text = json.dumps({"type": "polls", "command": command, "pollId": "lunch", **fields})
    party.send(f"<message type='chat' to='polls.{DOMAIN}'><json-message xmlns='{JITSI}'>{text}</json-message></message>")


def share(party: Party, name: str) -> None:
    party.command("filesharing", f"<file-sharing xmlns='{JITSI}' type='add'>{json.dumps({'fileId': name, 'fileSize': 7})}</file-sharing>")


async def services(party: Party) -> dict[str, str]:
    answer = await party.ask(DOMAIN, f"<query xmlns='{INFO}'/>")
    return {it.get("type"): it.get("name") for it in answer.iterfind(".//{*}identity[@category='component']")}


@pytest.mark.harms
async def test_metadata_polls_files_permissions_and_tenants_outlive_the_leader(cluster: Cluster) -> None:
    leader, (one, two) = await cluster.whole()
    async with installation(cluster, leader, features={"file_sharing": True}) as focus:
        ann, bob, cat, other = [await Party(cluster).start(node) for node in (leader, one, two, leader)]
        tenants = f"call@muc.acme.{DOMAIN}"
        granted = permissions(await moderator(ann, ROOM, "ann"))
        assert len(granted) == 10 and granted["recording"] == granted["create-polls"] == "true"
        assert permissions(await bob.join(ROOM, "bob")) == {}
        await moderator(other, tenants, "ann")
        meeting = await bob.meeting_id(ROOM)
        ann.set_metadata(ROOM, "startMuted", {"audio": True})
        ann.set_metadata(ROOM, "permissions", {"pollCreationRestricted": True})
        other.set_metadata(tenants, "whiteboard", "of <acme>")
        poll(ann, "new-poll", question="Soup?", answers=[{"name": "yes"}, {"name": "no"}])
        assert (await bob.notice("polls"))["senderId"] == "ann"
        # An owner without features may share files, but the defaults of a moderator do not include that.
        share(ann, "agenda")
        assert await ann.refusal("filesharing") == "forbidden"
        focus.is_answering = False
        asking = asyncio.create_task(cat.request(ROOM))
        request = await focus.take(lambda it: it.get("from") == f"focus.{DOMAIN}/{cat.jid}")

        leader.kill()
        focus.is_answering = True
        focus.answer(request)
        poll(bob, "answer-poll", answers=[False, True])
        answer = await asking
        assert (answer.get("from"), answer[0].get("ready")) == (f"focus.{DOMAIN}", "true")
        vote = await ann.notice("polls", lambda it: it["command"] == "answer-poll")
        assert (vote["senderId"], vote["senderName"], vote["answers"]) == ("bob", "Bob", [False, True])

        bob.set_metadata(ROOM, "startMuted", {"audio": False})
        assert await bob.refusal("metadata") == "service-unavailable"
        poll(bob, "new-poll", pollId="mine", question="Why?", answers=[{"name": "so"}])
        assert await bob.refusal("polls") == "not-allowed"
        poll(ann, "new-poll", pollId="second", question="Tea?", answers=[{"name": "yes"}])
        await bob.notice("polls", lambda it: it["pollId"] == "second")

        cat.send(f"<presence to='{ROOM}/cat'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        await cat.fence()
        senders = [it.get("from") for it in cat.inbox]
        assert senders.index(f"metadata.{DOMAIN}") < senders.index(f"{ROOM}/cat")
        metadata = {"startMuted": {"audio": True}, "permissions": {"pollCreationRestricted": True}}
        assert (await cat.notice("metadata"))["metadata"] == metadata
        await focus.notice("metadata", lambda it: it["metadata"] == metadata)
        lunch, second = (await cat.notice("polls"))["polls"]
        assert [it.get("voters", []) for it in lunch["answers"]] == [[], [{"id": "bob", "name": "Bob"}]]
        assert second["question"] == "Tea?"
        assert await cat.meeting_id(ROOM) == meeting != await other.meeting_id(tenants)

        owner = f"<query xmlns='http://jabber.org/protocol/muc#admin'><item affiliation='owner' jid='{bob.bare}'/></query>"
        assert condition(await ann.ask(ROOM, owner, "set")) is None
        assert permissions(await bob.presence(f"{ROOM}/bob")) == granted
        bob.command("endconference", "<end_conference/>")
        for party in (ann, bob, cat, focus):
            assert (await party.destroyed(ROOM)).findtext("{*}reason") == "The meeting has been terminated"
        await other.fence()
        assert [notice_in(it)["metadata"] for it in other.inbox if notice_in(it).get("metadata")] == [{"whiteboard": "of <acme>"}]
        assert not [it for it in other.inbox if it.get("from", "").startswith((ROOM, "polls."))]
        assert [party.resumptions for party in (focus, ann, other, bob, cat)] == [1, 1, 1, 0, 0]
        await cluster.whole()
        assert [it["name"] for it in admin(cluster, "show_jitsi")["conferences"]] == ["acme/call"]
        await eventually(cluster.ledger, "all nodes have the same state")


@pytest.mark.harms
async def test_guests_wait_for_their_host_while_the_leader_is_silent(cluster: Cluster) -> None:
    leader, (one, two) = await cluster.whole()
    async with installation(cluster, one, login="passwords", guests=True, features={"wait_for_host": True}):
        admin(cluster, "put_user", name=f"ann@{DOMAIN}", password=PASSWORD)
        try:
            with pytest.raises(Refused, match="invalid-mechanism"):
                await Party(cluster).start()
            guest = await Party(cluster, GUESTS).start(leader)
            await guest.request(ROOM)
            error = await guest.enter(ROOM, "guest")
            assert condition(error) == "registration-required" and error.find(f".//{{{JITSI}}}waiting-for-host") is not None
            lobby = error.findtext(f"{{*}}error/{{{JITSI}}}lobbyroom")
            assert "110" in codes(await guest.enter(lobby, "waiting"))
            with leader.frozen():
                await guest.move(two)
                ann = await Party(cluster, f"ann@{DOMAIN}").start(one)
                assert item(await ann.join(ROOM, "ann"))["affiliation"] == "owner"
                assert (await guest.destroyed(lobby)).get("jid") == ROOM
                assert item(await guest.join(ROOM, "guest"))["role"] == "participant"
                await ann.open_lobby(ROOM)
            late, recorder = await Party(cluster, GUESTS).start(one), await Party(cluster, f"recorder@{HIDDEN}").start(two)
            error = await late.enter(ROOM, "late")
            assert condition(error) == "registration-required" and error.find(f".//{{{JITSI}}}waiting-for-host") is None
            assert item(await recorder.join(ROOM, "recorder"))["affiliation"] == "member"
            assert item(await guest.presence(f"{ROOM}/recorder"))["jid"] == recorder.jid, "clients hide it by its domain"
        finally:
            await cluster.whole()
            admin(cluster, "remove_user", name=f"ann@{DOMAIN}")


@pytest.mark.harms
async def test_the_next_leader_keeps_the_timers_of_breakout_rooms(cluster: Cluster) -> None:
    leader, (one, two) = await cluster.whole()
    async with installation(cluster, one) as focus:
        ann, bob, abandoned = await Party(cluster).start(one), await Party(cluster).start(two), f"abandoned@{MUC}"
        await moderator(ann, ROOM, "ann")
        await moderator(bob, abandoned, "bob")
        bob.breakout("add", subject="Nobody")
        (side,) = [it["jid"] for it in (await bob.notice("breakout"))["rooms"].values() if not it.get("isMainRoom")]
        await bob.request(side)
        await bob.leave(abandoned, "bob")
        ann.breakout("add", subject="Kitchen")
        await ann.fence()
        leader.kill()
        update = await ann.notice("breakout")
        (kitchen,) = [it for it in update["rooms"].values() if not it.get("isMainRoom")]
        assert (update["roomCounter"], kitchen["name"]) == (1, "Kitchen")
        await ann.leave(ROOM, "ann", "switch_room")
        await ann.join(kitchen["jid"], "ann")
        assert condition(await bob.enter(kitchen["jid"], "bob")) == "not-allowed"
        assert (await focus.destroyed(abandoned)).findtext("{*}reason") == "All occupants left."
        await focus.destroyed(side)
        await cluster.whole()
        (conference,) = admin(cluster, "show_jitsi")["conferences"]
        assert [(it["id"], it["breakout_room"]) for it in conference["participants"]] == [("ann", "Kitchen")]


async def test_settings_are_shown_repeated_changed_and_removed_during_a_conference(cluster: Cluster) -> None:
    async with installation(cluster) as focus:
        bridge = await Party(cluster, f"jvb@{AUTH}").start()
        for party, nick in ((bridge, "jvb1"), (focus, "focus")):
            assert "110" in codes(await party.enter(BREWERY, nick))
        ann, bob, cat = [await Party(cluster).start(node) for node in cluster.nodes]
        assert condition(await bob.request(BREWERY)) == "not-allowed"
        assert condition(await bob.enter(BREWERY, "bob")) == "forbidden"
        await moderator(ann, ROOM, "ann")
        await ann.open_lobby(ROOM)
        lobby = (await bob.enter(ROOM, "bob")).findtext(".//{*}lobbyroom")
        await bob.enter(lobby, "waiting")
        await applied(cluster)
        shown = admin(cluster, "show_jitsi")
        status, (conference,) = shown["status"], shown["conferences"]
        assert [status[key] for key in ("focus_connected", "conferences", "participants", "waiting")] == [True, 1, 1, 1]
        assert [(it["name"], it["connected"], it["seen_by_focus"]) for it in status["videobridges"]] == [("jvb1", True, True)]
        assert (conference["jid"], conference["lobby"], conference["meeting_id"]) == (ROOM, True, await ann.meeting_id(ROOM))
        people = sorted((it["name"], it["jid"], it["moderator"], it["waiting"]) for it in conference["participants"])
        assert people == [("Ann", ann.jid, True, False), ("Waiting", bob.jid, False, True)]

        everybody = (focus, bridge, ann, bob, cat)
        for party in everybody:
            await party.fence()
            party.inbox.clear()
        set_jitsi(cluster)
        assert admin(cluster, "show_jitsi") == shown
        set_jitsi(cluster, features={"polls": False, "max_participants": 1})
        for party in everybody:
            await party.fence()
            assert (party.inbox, party.resumptions) == ([], 0)
        assert admin(cluster, "show_jitsi")["conferences"] == [conference]
        announced = set(await services(cat))
        assert announced == {"av_moderation", "breakout_rooms", "end_conference", "lobbyrooms", "room_metadata", "speakerstats"}
        assert condition(await cat.enter(ROOM, "cat")) == "service-unavailable"
        with pytest.raises(Refused, match="is in use by Jitsi"):
            admin(cluster, "remove_domain", name=AUTH, users=True)

        set_jitsi(cluster, features={"lobby": False})
        await bob.shut_out(lobby)
        assert condition(await bob.enter(ROOM, "bob")) == "registration-required", "the conference stays closed"
        assert not admin(cluster, "show_jitsi")["conferences"][0]["lobby"]

        admin(cluster, "remove_jitsi")
        await ann.shut_out(ROOM)
        for party in everybody:
            with pytest.raises(Refused):
                await party.take(lambda _: False)
        assert admin(cluster, "show_jitsi")["status"] is None
        assert [it["name"] for it in admin(cluster, "list_domains")] == [cluster.domain]
        with pytest.raises(Refused, match="host-unknown"):
            await Party(cluster).start()


async def test_a_restored_cluster_has_the_installation(harness: Harness) -> None:
    websocket, backup = ("127.0.0.1", harness.port + 5), str(harness.directory / "backup")
    login = {"password": {"username": "u", "password": "p"}}
    relays = [{"type": "turn", "host": "turn.test", "port": 443, "transport": "tcp", "login": login}]
    sealed = ("--identity", str(harness.directory / "key"))
    async with harness.node(clients='websocket_listen = "%s:%d"' % websocket) as node:
        node.websocket = websocket
        set_jitsi(node, relays=relays, features={"polls": False})
        await Focus(node).start()
        await moderator(await Party(node).start(), ROOM, "ann")
        before = admin(node, "list_domains"), admin(node, "show_jitsi")["features"]
        node.xmpp("backup", "--recipient", node.xmpp("backup", "key", sealed[1])["recipient"], backup)
        hang_up()
        node.kill()
        node.forget()
        node.start()
        try:
            node.xmpp("restore", *sealed, backup)
            await eventually(lambda: node.xmpp("status")["ready"]["ok"], "the node is ready")
            assert (admin(node, "list_domains"), admin(node, "show_jitsi")["features"]) == before
            await Focus(node).start()
            bob = await Party(node).start()
            await moderator(bob, f"next@{MUC}", "bob")
            (relay,) = (await bob.ask(DOMAIN, "<services xmlns='urn:xmpp:extdisco:2'/>"))[0]
            assert (relay.get("host"), relay.get("password")) == ("turn.test", "p")
        finally:
            hang_up()


async def post(party: Party, content: str, name: str = "") -> None:
    """Sends a message to the conference, and waits until that is decided. lib-jitsi-meet gives a deletion no id."""
    named = f" id='{name}'" if name else ""
    party.send(f"<message to='{ROOM}' type='groupchat'{named}>{content}</message>")
    await party.fence()


@pytest.mark.harms
async def test_edits_and_deletions_outlive_the_leader_and_direct_messages_are_refused(cluster: Cluster) -> None:
    retract, store = "xmlns='urn:xmpp:message-retract:1'", "<store xmlns='urn:xmpp:hints'/>"
    leader, (one, two) = await cluster.whole()
    async with installation(cluster, one):
        ann, bob = [await Party(cluster).start(node) for node in (one, leader)]
        await moderator(ann, ROOM, "ann")
        await bob.join(ROOM, "bob")
        info = await bob.ask(ROOM, f"<query xmlns='{INFO}'/>")
        assert info.findtext(".//{*}field[@var='muc#roominfo_messageModerationEnabled']/{*}value") == "1"
        for name in ("typo", "insult", "regret"):
            await post(bob, f"<body>{name}</body>", name)
        await post(bob, f"<body>worse</body><replace xmlns='urn:xmpp:message-correct:0' id='insult'/>{store}", "worse")

        leader.kill()
        await post(bob, f"<body>mended</body><replace xmlns='urn:xmpp:message-correct:0' id='typo'/>{store}")
        fallback = "<fallback xmlns='urn:xmpp:fallback:0' for='urn:xmpp:message-retract:1'/>"
        excuse = "<body>I retracted a previous message, but it's unsupported by your client.</body>"
        await post(bob, f"<retract {retract} id='regret'/>{fallback}{excuse}{store}")
        undone = await ann.take(lambda it: it.find("{*}retract") is not None)
        assert (undone.get("from"), undone.find("{*}retract").get("id")) == (f"{ROOM}/bob", "regret")
        moderated = f"<moderated xmlns='urn:xmpp:message-moderate:1'><retract {retract}/><reason>rude</reason></moderated>"
        await post(ann, f"<apply-to xmlns='urn:xmpp:fasten:0' id='insult'>{moderated}</apply-to>")
        told = await bob.take(lambda it: it.find("{*}apply-to") is not None)
        assert (told.get("from"), told.find("{*}apply-to").get("id")) == (ROOM, "insult")

        cat = await Party(cluster).start(two)
        await cat.join(ROOM, "cat")
        await cat.fence()
        history = [it for it in cat.inbox if it.get("from") == f"{ROOM}/bob" and it.get("type") == "groupchat"]
        assert [(it.get("id"), it.findtext("{*}body")) for it in history] == [("typo", "typo"), ("insult", None), (None, "mended")]

        cat.send(f"<message to='{bob.jid}' type='chat' id='direct'><body>psst</body></message>")
        assert condition(await cat.take(lambda it: it.get("id") == "direct")) == "not-allowed"
