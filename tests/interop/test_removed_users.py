"""A removed user leaves nothing in the log, and nothing to the next user of the same name."""

from xml.etree.ElementTree import tostring

from harness import Harness, Stream, eventually

PUBSUB = "http://jabber.org/protocol/pubsub"


async def answer(stream: Stream, attributes: str, payload: str) -> str:
    stream.send(f"<iq id='asked' {attributes}>{payload}</iq>")
    while (reply := await stream.next()).get("id") != "asked":
        pass
    return tostring(reply, encoding="unicode")


async def test_private_storage_leaves_the_log_of_a_cluster_without_a_store(harness: Harness) -> None:
    async with harness.node() as node:

        def is_stored() -> bool:
            return any(b"wherefore" in it.read_bytes() for it in (node.directory / "data").rglob("*") if it.is_file())

        node.user("ann", "secret")
        ann = await Stream.user(node, f"ann@{node.domain}", "secret")
        await answer(ann, "type='set'", "<query xmlns='jabber:iq:private'><n xmlns='urn:notes'>wherefore</n></query>")
        assert is_stored()
        node.xmpp("user", "remove", "ann")
        await eventually(lambda: not is_stored(), "the log is scrubbed")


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
