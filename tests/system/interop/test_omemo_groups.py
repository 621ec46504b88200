"""Three slixmpp-omemo clients in a private group whose members change while they are offline."""

import secrets
import xml.etree.ElementTree as ET
from types import SimpleNamespace

import pytest
from slixmpp import JID, Message
from slixmpp.xmlstream.handler import Callback
from slixmpp.xmlstream.matcher import MatchXPath

from clients import Client
from harness import CEILING, Cluster, Node, eventually
from test_omemo import PASSWORD, Keys

MUC_USER = "{http://jabber.org/protocol/muc#user}"
MEMBERS = "owner", "admin", "member"
PRIVATE = {"persistentroom": True, "membersonly": True, "publicroom": False, "whois": "anyone"}


class Member(Client):
    """Knows the members as Conversations does: from the lists that it fetches when it joins, and then from the room's announcements."""

    def __init__(self, cluster: Cluster, jid: str, node: Node, keys: Keys, room: str) -> None:
        super().__init__(cluster, jid, PASSWORD, node)
        self.room, self.members, self.heard = JID(room), set(), []
        for plugin in "xep_0045", "xep_0313":
            self.register_plugin(plugin)
        self.register_plugin("xep_0384", module="test_omemo")
        self.muc, self.omemo = self.plugin["xep_0045"], self.plugin["xep_0384"]
        self.omemo.storage = keys
        self.add_event_handler("groupchat_message", self.heard.append)
        for name in "message", "presence":
            self.register_handler(Callback(name, MatchXPath(f"{{jabber:client}}{name}/{MUC_USER}x/{MUC_USER}item"), self.learn))

    def learn(self, stanza: Message) -> None:
        item = stanza.xml.find(f"{MUC_USER}x/{MUC_USER}item")
        if stanza["from"].bare == self.room and item.get("jid"):
            (self.members.add if item.get("affiliation") in MEMBERS else self.members.discard)(JID(item.get("jid")).bare)

    async def log_in(self) -> "Member":
        await self.start()
        await self.omemo.get_session_manager()
        return self

    async def join(self) -> None:
        await self.muc.join_muc_wait(self.room, self.boundjid.user, maxstanzas=0, timeout=CEILING)
        for affiliation in MEMBERS:
            self.members |= {JID(it).bare for it in await self.muc.get_affiliation_list(self.room, affiliation)}

    async def synchronise(self) -> None:
        """Returns when all that the room has sent so far has arrived."""
        await self.plugin["xep_0199"].ping(self.room, timeout=CEILING)

    async def write(self, text: str) -> None:
        await self.synchronise()
        message, errors = await self.omemo.encrypt_message(self.make_message(self.room, text), {JID(it) for it in self.members})
        assert not errors
        assert text not in str(message)
        message["to"], message["type"] = self.room, "groupchat"
        message.send()
        await self.synchronise()

    async def read(self, message: Message) -> str:
        return (await self.omemo.decrypt_message(message))[0]["body"]

    async def device(self) -> str:
        own, _ = await (await self.omemo.get_session_manager()).get_own_device_information()
        return str(own.device_id)


def recipients(message: Message) -> set[str]:
    return {it.get("rid") for it in ET.fromstring(str(message)).iterfind(".//{*}key")}


@pytest.fixture
def distinct_prekeys(monkeypatch: pytest.MonkeyPatch) -> None:
    """Keeps two senders from choosing the same of an offline device's 100 prekeys, after which it could read only the first.

    The history synchronisation mode of python-omemo is meant for that case, but Oldmemo 2.1.0 loses the used prekey in that mode too.
    """
    used = set()

    def choose(prekeys: list[bytes]) -> bytes:
        prekey = min(set(prekeys) - used)
        used.add(prekey)
        return prekey

    monkeypatch.setattr("x3dh.base_state.secrets", SimpleNamespace(choice=choose, token_bytes=secrets.token_bytes))


@pytest.mark.usefixtures("distinct_prekeys")
@pytest.mark.judge("slixmpp-omemo")
async def test_messages_are_encrypted_for_exactly_the_members_even_if_they_are_offline(cluster: Cluster, rooms: str) -> None:
    cluster.nodes[0].xmpp("chat", "enable", "--upload-url", "https://{}:{}".format(*cluster.nodes[0].websocket))
    room, cat_keys = f"family@{rooms}", Keys()
    jids = [cluster.user(name, PASSWORD) for name in ("ann", "bob", "cat")]
    places = zip(jids, cluster.nodes, (Keys(), Keys(), cat_keys), strict=True)
    ann, bob, cat = [await Member(cluster, *it, room).log_in() for it in places]
    cat_device = await cat.device()
    await cat.end()

    await ann.join()
    form = await ann.muc.get_room_config(ann.room)
    form.set_values({f"muc#roomconfig_{name}": value for name, value in PRIVATE.items()})
    await ann.muc.set_room_config(ann.room, form)
    await ann.muc.set_affiliation(ann.room, "member", jid=JID(jids[1]))
    await bob.join()
    await bob.write("before cat")

    ann.muc.invite(ann.room, JID(jids[2]))
    await ann.write("welcome")
    await bob.write("hello cat")

    cat = await Member(cluster, jids[2], cluster.nodes[2], cat_keys, room).log_in()
    await cat.join()
    archive = [it["mam_result"]["forwarded"]["stanza"] async for it in cat.plugin["xep_0313"].iterate(jid=cat.room)]
    assert [cat_device in recipients(it) for it in archive] == [False, True, True]
    assert [await cat.read(it) for it in archive[1:]] == ["welcome", "hello cat"]
    await cat.end()
    await eventually(lambda: "cat" not in ann.muc.get_roster(ann.room), "cat has left")

    await ann.muc.set_affiliation(ann.room, "none", jid=JID(jids[2]))
    await ann.write("goodbye")
    await bob.write("between us")
    await ann.synchronise()
    from_ann, from_bob = ann.heard[-2:]
    assert [await bob.read(bob.heard[-2]), await ann.read(from_bob)] == ["goodbye", "between us"]
    assert (recipients(from_ann), recipients(from_bob)) == ({await bob.device()}, {await ann.device()})
    for member in ann, bob:
        await member.end()
