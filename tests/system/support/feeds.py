"""Fills the publish-subscribe service of a former server, and checks what a move has made of it. It needs the users of `belongings`."""

from belongings import ANN, BOB, CAT, DAN, TEXT  # isort: skip

from chat.client import Client, Site, form
from chat.pep import PUBSUB

from former_servers import FEEDS

NEWS, STAFF = "news/café@1.list", "staff"
#: Neither the IDs nor the first publications are in the final order.
PUBLICATIONS = [("a", ANN), ("z", CAT), ("m", ANN), ("a", ANN), ("b", CAT)]


def ask(client: Client, content: str, namespace: str = "") -> None:
    client.set(f"<pubsub xmlns='{PUBSUB}{namespace}'>{content}</pubsub>", FEEDS)


def publish(client: Client, node: str, key: str, text: str = TEXT) -> None:
    ask(client, f"<publish node='{node}'><item id='{key}'><entry xmlns='urn:example'>{text}</entry></item></publish>")


def fill(site: Site) -> None:
    clients = {it: Client(site, it) for it in (ANN, BOB, CAT)}
    for node, access, affiliations in (NEWS, "open", {CAT: "publisher", DAN: "outcast"}), (STAFF, "whitelist", {BOB: "member"}):
        # By default, ejabberd hides the publishers, and a move keeps that.
        fields = {"pubsub#title": "Café", "pubsub#access_model": access, "pubsub#max_items": 9, "pubsub#itemreply": "publisher"}
        settings = form(f"{PUBSUB}#node_config", fields)
        ask(clients[ANN], f"<create node='{node}'/><configure>{settings}</configure>")
        for jid, name in affiliations.items():
            ask(clients[ANN], f"<affiliations node='{node}'><affiliation jid='{jid}' affiliation='{name}'/></affiliations>", "#owner")
        ask(clients[BOB], f"<subscribe node='{node}' jid='{BOB}'/>")

    for key, publisher in PUBLICATIONS:
        publish(clients[publisher], NEWS, key)
    for client in clients.values():
        client.end()


def check(site: Site) -> None:
    ann, bob, cat, dan = clients = [Client(site, it) for it in (ANN, BOB, CAT, DAN)]

    def listed(client: Client, kind: str, node: str, *attributes: str) -> list[tuple] | None:
        namespace = PUBSUB if kind == "item" else f"{PUBSUB}#owner"
        answer = client.ask("get", f"<pubsub xmlns='{namespace}'><{kind}s node='{node}'/></pubsub>", FEEDS)
        assert all(it.text.startswith("Café 東京 😀 & <b>") for it in answer.iterfind(".//{urn:example}entry"))
        found = [tuple(map(it.get, attributes)) for it in answer.iterfind(f"*/*/{{*}}{kind}")]
        return found if answer.get("type") == "result" else None

    items = listed(bob, "item", NEWS, "id", "publisher")
    assert items == PUBLICATIONS[1:], items
    assert [listed(dan, "item", NEWS), listed(cat, "item", STAFF), listed(bob, "item", STAFF)] == [None, None, []]
    assert dict(listed(ann, "affiliation", NEWS, "jid", "affiliation")) == {ANN: "owner", CAT: "publisher", DAN: "outcast"}
    assert listed(ann, "subscription", NEWS, "jid") == listed(ann, "subscription", STAFF, "jid") == [(BOB,)]

    settings = ann.get(f"<pubsub xmlns='{PUBSUB}#owner'><configure node='{NEWS}'/></pubsub>", FEEDS)
    assert [settings.findtext(f".//*[@var='pubsub#{it}']/{{*}}value") for it in ("title", "max_items")] == ["Café", "9"]
    for client in clients:
        client.end()
