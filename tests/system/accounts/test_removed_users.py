"""Erased data leaves the log, and a removed user leaves nothing to the next user of the same name."""

import asyncio
import json
from xml.etree.ElementTree import tostring

from harness import Harness, Stream, contents, eventually

PUBSUB = "http://jabber.org/protocol/pubsub"


async def answer(stream: Stream, attributes: str, payload: str) -> str:
    stream.send(f"<iq id='asked' {attributes}>{payload}</iq>")
    while (reply := await stream.next()).get("id") != "asked":
        pass
    return tostring(reply, encoding="unicode")


async def test_private_storage_leaves_the_log_of_a_cluster_without_a_store(harness: Harness) -> None:
    async with harness.node() as node:

        def is_stored() -> bool:
            return any(b"wherefore" in it for it in contents(node.directory / "data").values())

        node.user("ann", "secret")
        ann = await Stream.user(node, f"ann@{node.domain}", "secret")
        await answer(ann, "type='set'", "<query xmlns='jabber:iq:private'><n xmlns='urn:notes'>wherefore</n></query>")
        assert is_stored()
        node.xmpp("user", "remove", "ann")
        await eventually(lambda: not is_stored(), "the log is scrubbed")


async def test_the_end_of_a_temporary_room_takes_no_snapshot_and_is_scrubbed_within_a_day(harness: Harness) -> None:
    async with harness.node() as node:
        data = node.directory / "data"

        def is_stored() -> bool:
            return any(b"wherefore" in it.read_bytes() for it in (*data.glob("log/*.seg"), *data.glob("snapshots/state.snapshot")))

        node.xmpp("chat", "enable")
        node.xmpp("room", "serve")
        node.user("ann", "secret")
        ann, room = await Stream.user(node, f"ann@{node.domain}", "secret"), f"den@conference.{node.domain}"
        ann.send(f"<presence to='{room}/ann'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        form = "<query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'/></query>"
        assert "error" not in await answer(ann, f"type='set' to='{room}'", form)
        ann.send(f"<message to='{room}' type='groupchat'><body>wherefore</body></message><presence to='{room}/ann' type='unavailable'/>")
        assert "item-not-found" in await answer(ann, f"type='get' to='{room}'", "<query xmlns='http://jabber.org/protocol/disco#info'/>")
        await eventually(lambda: node.metric("xmpp_store_journal_bytes") == 0, "the journal is trimmed")
        # A node looks for erasures once a second.
        await asyncio.sleep(1.5)
        assert is_stored() and not (data / "snapshots/state.snapshot").exists()

        node.stop()
        record = data / "snapshots/scrubbed.json"
        last = json.loads(record.read_text())
        record.write_text(json.dumps({**last, "time": last["time"] - 23 * 3600 * 1000}))
        node.start()
        await eventually(lambda: '"time"' in record.read_text() and json.loads(record.read_text())["time"] > last["time"], "the log is scrubbed")
        assert not is_stored()


async def test_a_new_user_inherits_neither_roster_groups_nor_a_pre_approval(harness: Harness) -> None:
    async with harness.node() as node:
        node.xmpp("chat", "enable")
        node.user("ann", "secret")
        ann, bob = await Stream.user(node, f"ann@{node.domain}", "secret"), f"bob@{node.domain}"
        await answer(ann, "type='set'", f"<query xmlns='jabber:iq:roster'><item jid='{bob}'><group>Family</group></item></query>")
        ann.send(f"<presence to='{bob}' type='subscribed'/>")
        fields = {"FORM_TYPE": f"{PUBSUB}#publish-options", "pubsub#access_model": "roster", "pubsub#roster_groups_allowed": "Family"}
        form = "".join(f"<field var='{name}'><value>{value}</value></field>" for name, value in fields.items())
        options = f"<publish-options><x xmlns='jabber:x:data' type='submit'>{form}</x></publish-options>"
        publish = "<publish node='n'><item><n xmlns='urn:notes'>wherefore</n></item></publish>"
        await answer(ann, "type='set'", f"<pubsub xmlns='{PUBSUB}'>{publish}{options}</pubsub>")
        for is_first in (True, False):
            node.user("bob", "secret")
            reader = await Stream.user(node, bob, "secret")
            items = await answer(reader, f"type='get' to='ann@{node.domain}'", f"<pubsub xmlns='{PUBSUB}'><items node='n'/></pubsub>")
            roster = await answer(ann, "type='get'", "<query xmlns='jabber:iq:roster'/>")
            assert ("wherefore" in items, "approved" in roster, bob in roster) == (is_first, is_first, True)
            node.xmpp("user", "remove", "bob")
