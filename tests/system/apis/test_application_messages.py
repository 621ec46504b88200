"""A back end shows a chat from the history and from events."""

import pytest

from application_api import SCOPES, BackEnd
from harness import DOMAIN, Cluster, Stream
from node import Json
from test_abuse import MAM, until_answer
from uploads import PASSWORD

CLUSTER_SIZE = 1


@pytest.fixture(scope="module")
def shop(shared_cluster: Cluster) -> BackEnd:
    node = shared_cluster.nodes[0]
    node.ask("set_chat", {})
    node.ask("serve_rooms", {})
    return BackEnd.add(node, "shop", scopes=SCOPES, events=["*"])


def send(shop: BackEnd, sender: str, to: str, text: str = "", **fields: str) -> Json:
    return shop.ask("send_message", to=to, text=text, **{"from": sender}, **fields)


def history(shop: BackEnd, owner: str, **fields: object) -> list[Json]:
    return shop.ask("find_messages", owner=owner, full=True, **fields)["messages"]


def events(shop: BackEnd, kind: str, **data: str) -> list[Json]:
    found = [it["data"] for it in shop.ask("read_events")["events"] if it["type"] == kind]
    return [it for it in found if data.items() <= it.items()]


@pytest.mark.parametrize("shows_addresses", [False, True])
def test_history_and_events_agree_and_the_author_outlasts_membership_and_name(shop: BackEnd, shows_addresses: bool) -> None:
    ann = shop.node.user(f"ann{shows_addresses:d}", PASSWORD)
    room = f"order{shows_addresses:d}@conference.{DOMAIN}"
    shop.ask("create_room", name=room, settings={"non_anonymous": shows_addresses}, affiliations={ann: "member"})
    cases = {
        "<offer xmlns='urn:example:shop'/>": {},
        "<replace xmlns='urn:xmpp:message-correct:0' id='a'/>": {"corrects": "a"},
        "<reply xmlns='urn:xmpp:reply:0' id='a'/>": {"replies_to": "a"},
        "<reactions xmlns='urn:xmpp:reactions:0' id='a'><reaction>👍</reaction></reactions>": {"reacts_to": "a", "reactions": ["👍"]},
        "<displayed xmlns='urn:xmpp:chat-markers:0' id='a'/>": {"displayed": "a"},
    }
    for xml, references in cases.items():
        sent = send(shop, ann, room, xml=xml, nick="bob")
        expected = {"author": ann, "nick": "bob", "origin_id": sent["origin_id"]} | references
        for described in history(shop, room)[-1], events(shop, "message.created")[-1]:
            assert expected.items() <= described.items() and xml in described["xml"]

    send(shop, ann, room, xml="<composing xmlns='http://jabber.org/protocol/chatstates'/>")
    shop.ask("set_room", name=room, affiliations={ann: "none"})
    assert events(shop, "member.removed", room=room, user=ann, affiliation="none", previous_affiliation="member")
    assert [it["author"] for it in history(shop, room)] == [ann] * len(cases)

    shop.node.ask("rename_user", {"name": ann, "new_name": f"jo{ann}"})
    assert {it["author"] for it in history(shop, room)} == {f"jo{ann}"}


def test_with_follows_a_contact_and_not_the_next_user_of_the_name(shop: BackEnd) -> None:
    cat = shop.node.user("cat", PASSWORD)
    first = send(shop, shop.node.user("jane", PASSWORD), cat, "one")
    shop.node.ask("rename_user", {"name": "jane", "new_name": "jane.doe"})
    last = send(shop, "jane.doe", cat, "two")
    shop.node.ask("rename_user", {"name": shop.node.user("other", PASSWORD), "new_name": "jane"})
    send(shop, "jane", cat, "another person")

    for fields, expected in ({}, "one two"), ({"limit": 1}, "two"), ({"before": last["id"]}, "one"), ({"after": first["id"]}, "two"):
        assert [it["text"] for it in history(shop, cat, **{"with": "jane.doe"}, **fields)] == expected.split()


async def test_a_deletion_for_everyone_reaches_both_archives_and_apps(shop: BackEnd) -> None:
    users = eve, dan = [shop.node.user(it, PASSWORD) for it in ("eve", "dan")]
    kept, scam = (send(shop, eve, dan, "Pay me") for _ in range(2))
    apps = [await Stream.user(shop.node, it, PASSWORD) for it in users]
    await until_answer(apps[0], "<enable xmlns='urn:xmpp:carbons:2'/>")
    await until_answer(apps[1], f"<block xmlns='urn:xmpp:blocking'><item jid='{eve}'/></block>")

    shop.ask("delete_message", owner=dan, id=scam["id"], for_everyone=True)

    assert [it["archive"] for it in events(shop, "message.deleted", origin_id=scam["origin_id"], deleted_by="administrator")] == users
    for user, app in zip(users, apps, strict=True):
        assert [it["origin_id"] for it in history(shop, user)] == [kept["origin_id"]]
        for request in "", f"<query xmlns='{MAM}'/>":
            received = await until_answer(app, request)
            assert [found.get("id") for it in received for found in it.iterfind(".//{*}retract")] == [scam["origin_id"]]

    marker = f"<displayed xmlns='urn:xmpp:mds:displayed:0'><stanza-id xmlns='urn:xmpp:sid:0' by='{dan}' id='{kept['id']}'/></displayed>"
    publish = f"<publish node='urn:xmpp:mds:displayed:0'><item id='{eve}'>{marker}</item></publish>"
    await until_answer(apps[1], f"<pubsub xmlns='http://jabber.org/protocol/pubsub'>{publish}</pubsub>")
    assert events(shop, "message.read") == [{"user": dan, "with": eve, "message": kept["id"]}]


def test_a_deletion_for_everyone_spares_the_archive_of_another_customer(shop: BackEnd) -> None:
    node = shop.node
    node.printed("domain add other.test")
    fay, stranger = node.user("fay", PASSWORD), "sam@other.test"
    node.user(stranger, PASSWORD)
    sent = node.ask("send_message", {"from": stranger, "to": fay, "text": "Hello"})

    shop.ask("delete_message", owner=fay, id=sent["id"], for_everyone=True)
    assert [len(node.ask("find_messages", {"owner": it})["messages"]) for it in (fay, stranger)] == [0, 1]
