"""Switching the publish-subscribe service, `xmpp pubsub`, and `publish_item` (docs/how-to/pubsub.md)."""

import json

import pytest

from admin_api import PASSWORD, call
from application_api import BackEnd
from harness import DOMAIN, Cluster, Node, Stream
from uploads import Web

CLUSTER_SIZE = 1
SERVICE = f"pubsub.{DOMAIN}"
NOTE = "<note xmlns='urn:example:note'>Hello</note>"


@pytest.fixture(scope="module")
def node(shared_cluster: Cluster) -> Node:
    node = shared_cluster.nodes[0]
    node.printed("chat enable --with pubsub")
    for name in "ann.lee", "bob":
        call(node, "put_user", name=name, password=PASSWORD)
    return node


def refuses(node: Node, line: str, reason: str) -> None:
    with pytest.raises(ValueError, match=reason):
        node.printed(line)


@pytest.mark.parametrize(
    ("holder", "kind", "fields"),
    [("bridge", "bridge", {"name": "pubsub"}), ("room service", "room_service", {"domain": SERVICE})],
)
def test_whoever_has_the_address_keeps_it(node: Node, holder: str, kind: str, fields: dict[str, str]) -> None:
    assert node.exchange(f"put_{kind}", fields)[0] == 409
    node.printed("chat set --without pubsub")
    node.ask(f"put_{kind}", fields)

    refuses(node, "chat set --with pubsub --without push", f"the {holder} {SERVICE}")
    assert node.xmpp("chat", "enable")["push"]

    node.ask(f"remove_{kind}", fields)
    assert SERVICE in node.printed("chat set --with pubsub")


def test_disabling_chat_keeps_nodes_and_creators(node: Node) -> None:
    before = node.xmpp("chat", "set", "--pubsub-creator", f"ann.lee@{DOMAIN}")
    assert before["pubsub"]["creators"] == [f"ann.lee@{DOMAIN}"]
    node.printed("pubsub add kept")
    node.printed("pubsub publish kept -", given=NOTE + "\n")

    for _ in range(2):
        node.printed("chat disable")
    refuses(node, "pubsub add other", "service is off")

    assert node.xmpp("chat", "enable") == before
    assert node.xmpp("pubsub", "show", "kept")["items"] == 1
    assert node.xmpp("chat", "set", "--pubsub-creator", "")["pubsub"]["creators"] == []


def test_a_refused_command_changes_nothing(node: Node) -> None:
    node.printed(f"pubsub add staff --access whitelist --owner ann.lee@{DOMAIN} --member bob --subscribe bob")
    before = node.xmpp("pubsub", "show", "staff"), node.xmpp("pubsub", "list")

    for line, reason in [
        ("add staff", "already exists"),
        ("set staf --title New", "has no node"),
        ("set staff --title New --owner bop", "no user bop@"),
        ("set staff --title New --outcast ann.lee", "a user has that name"),
        ("set staff --title New --outcast bob --subscribe bob", "rejected"),
        ("add other --access whitelist --subscribe bob", "rejected"),
        ("retract staff none", "item's ID"),
        ("remove staff", "--yes"),
    ]:
        refuses(node, f"pubsub {line}", reason)
    assert node.exchange("set_pubsub_node", {"node": "staff", "settings": {"acces_model": "open"}})[0] == 400
    assert (node.xmpp("pubsub", "show", "staff"), node.xmpp("pubsub", "list")) == before

    node.printed("pubsub set staff --unaffiliate bob")
    assert node.xmpp("pubsub", "show", "staff")["subscriptions"] == []
    node.printed("pubsub remove staff --yes")
    assert "staff" not in node.printed("pubsub list")


async def test_an_application_publishes_once_with_the_rights_of_its_user(node: Node) -> None:
    shop = BackEnd.add(node, "shop", scopes=["send"])
    node.printed("pubsub add orders --notification-type normal --subscribe bob")
    assert shop.status("publish_item", node="orders", xml=NOTE) == 403
    assert shop.status("publish_item", node="absent", xml=NOTE) == 404

    node.printed("pubsub set orders --publisher shop")
    for xml in "", "text", "<note/>", NOTE[:-1], NOTE * 2, f"{NOTE}</item><item>", "<a xmlns='urn:a'><unbound:b/></a>":
        assert shop.status("publish_item", node="orders", xml=xml) == 400, xml
    assert shop.status("publish_item", node="orders", xml=NOTE, **{"from": "bob"}) == 403

    item = shop.ask("publish_item", node="orders", xml=NOTE, key="one")
    headers = {"Authorization": f"Bearer {shop.token}", "Idempotency-Key": "one"}
    body = json.dumps({"node": "orders", "xml": NOTE}).encode()
    assert json.loads(Web(node).ask_now("POST", f"{shop.url}/api/v1/publish_item", body=body, **headers).body) == item
    assert shop.status("publish_item", node="orders", xml=NOTE, key="one", id="other") == 409
    assert node.xmpp("pubsub", "show", "orders")["items"] == 1

    bob = await Stream.user(node, f"bob@{DOMAIN}", PASSWORD)
    bob.send("<presence/>")
    while (found := (await bob.next()).find(".//{*}item")) is None:
        pass
    assert (found.get("id"), found.get("publisher"), found[0].text) == (item["id"], f"shop@{DOMAIN}", "Hello")


def test_metrics_count_queued_and_dropped_events(node: Node) -> None:
    names = "xmpp_pubsub_events_total", 'xmpp_pubsub_dropped_total{cause="offline"}'
    call(node, "put_user", name="away", password=PASSWORD)

    for kind, growth in ("normal", [1, 0]), ("headline", [0, 1]):
        node.printed(f"pubsub add {kind} --notification-type {kind} --subscribe away")
        before = node.samples()
        node.printed(f"pubsub publish {kind} -", given=NOTE)
        assert [node.samples()[it] - before[it] for it in names] == growth
        node.printed(f"pubsub remove {kind} --yes")


def test_removing_a_domain_asks_before_it_erases_nodes(node: Node) -> None:
    node.printed("domain add feeds.test")
    node.printed("pubsub add news --domain feeds.test")
    refuses(node, "domain remove feeds.test", "publish-subscribe nodes")


def test_an_opened_service_gets_dns_advice(node: Node) -> None:
    assert f"_xmpp-server._tcp.{SERVICE}" in node.printed(f"federation enable --open-service {SERVICE}")
