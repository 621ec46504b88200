"""`send_message` over HTTPS: what a client gets, and the status of each failure."""

import asyncio

import pytest

from admin_api import PASSWORD, call
from application_api import BackEnd
from harness import DOMAIN, Cluster, Stream
from raw_client.protocol import iq, local_name, stanza_id

CLUSTER_SIZE = 1

STAFF = f"staff@conference.{DOMAIN}"


@pytest.fixture(scope="module")
def shop(shared_cluster: Cluster) -> BackEnd:
    node = shared_cluster.nodes[0]
    call(node, "set_chat")
    call(node, "serve_rooms")
    call(node, "create_room", name=STAFF, settings={"members_only": True})
    return BackEnd.add(node, "shop", scopes=["send"])


async def test_concurrent_repetitions_deliver_one_message_without_forged_elements(cluster: Cluster, shop: BackEnd) -> None:
    jid = cluster.user("ann", PASSWORD)
    ann = await Stream.user(shop.node, jid, PASSWORD)
    ann.send("<presence/>")
    await ann.fence(jid, DOMAIN)

    xml = "<order xmlns='urn:shop'/><sent xmlns='urn:xmpp:carbons:2'><forwarded xmlns='urn:xmpp:forward:0'/></sent>"
    request = {"to": "Ann", "text": "<17> & 🚚\n", "xml": xml, "key": "order-17"}
    answers = await asyncio.gather(*(asyncio.to_thread(shop.ask, "send_message", **request) for _ in range(4)))
    assert shop.status("send_message", **request | {"text": "18"}) == 409

    (message,) = [it for it in await ann.fence(jid, DOMAIN) if local_name(it) == "message"]
    assert answers == [{"id": stanza_id(message, jid), "origin_id": message.get("id")}] * 4
    assert (message.get("from"), message.findtext("{*}body")) == (f"shop@{DOMAIN}", request["text"])
    assert {local_name(it) for it in message} == {"stanza-id", "body", "origin-id", "order"}

    ann.send(iq("set", "block", f"<block xmlns='urn:xmpp:blocking'><item jid='shop@{DOMAIN}'/></block>"))
    await ann.fence(jid, DOMAIN)
    assert shop.status("send_message", to="ann", text="19") == 403
    assert shop.ask("send_message", **request) == answers[0]
    ann.abort()


def test_each_failure_has_its_status_and_names_its_field(shop: BackEnd) -> None:
    for field, value, expected in [
        ("to", "nobody", (404, "unknown_user")),
        ("to", f"nowhere@conference.{DOMAIN}", (404, "unknown_room")),
        ("to", STAFF, (403, "forbidden")),
        ("to", "a b", (400, "invalid")),
        ("text", "", (400, "invalid")),
        ("text", "'" * 60_000, (400, "invalid")),
        ("xml", "</message><message>", (400, "invalid")),
        ("nick", "", (400, "invalid")),
        ("key", "k" * 256, (400, "invalid")),
    ]:
        status, error = shop.exchange("send_message", **{"to": "shop", "text": "Hello", field: value})
        assert (status, error.get("code")) == expected, (field, error)
        assert error["message"].startswith(f"{field}: "), error
