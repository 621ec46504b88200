"""Personal eventing, and bookmarks in it."""

import base64
import hashlib

from .client import INFO, ITEMS, Client, Element, Site, case, expect, form, outcome, refused

PUBSUB = "http://jabber.org/protocol/pubsub"
NODE, BOOKMARKS = "urn:example:mood", "urn:xmpp:bookmarks:1"
PAYLOAD = f"<mood xmlns='{NODE}'/>"


def publication(name: str = "a", node: str = NODE, payload: str = PAYLOAD, **options: object) -> str:
    given = form(f"{PUBSUB}#publish-options", {f"pubsub#{key}": value for key, value in options.items()})
    item = f"<item id='{name}'>{payload}</item>" if name else f"<item>{payload}</item>"
    wanted = f"<publish-options>{given}</publish-options>" if options else ""
    return f"<pubsub xmlns='{PUBSUB}'><publish node='{node}'>{item}</publish>{wanted}</pubsub>"


def create(client: Client, max_items: int) -> None:
    settings = form(f"{PUBSUB}#node_config", {"pubsub#max_items": max_items})
    client.set(f"<pubsub xmlns='{PUBSUB}'><create node='{NODE}'/><configure>{settings}</configure></pubsub>")


def request(node: str = NODE, more: str = "") -> str:
    return f"<pubsub xmlns='{PUBSUB}'><items node='{node}' {more}/></pubsub>"


def items(client: Client, of: str = "", node: str = NODE, more: str = "") -> dict[str, Element]:
    return {it.get("id"): it for it in client.get(request(node, more), of).iterfind(".//{*}items/{*}item")}


def event(name: str, kind: str = "item") -> str:
    return f"{{{PUBSUB}#event}}event/{{*}}items/{{*}}{kind}[@id='{name}']"


def interested(site: Site, user: str, node: str = NODE) -> Client:
    """A further client of the user, whose capabilities ask for a node. They are new, so that the server must ask for them."""
    client = Client(site, user)
    features = sorted([INFO, f"{node}+notify", f"urn:example:{next(site.numbers)}"])
    version = base64.b64encode(hashlib.sha1(f"client/pc//<{'<'.join(features)}<".encode()).digest()).decode()
    client.send(f"<presence><c xmlns='http://jabber.org/protocol/caps' hash='sha-1' node='urn:example' ver='{version}'/></presence>")
    first = client.take(f"{{{INFO}}}query")
    client.fence()
    said = "<identity category='client' type='pc'/>" + "".join(f"<feature var='{it}'/>" for it in features)
    answer = f"<query xmlns='{INFO}' node='urn:example#{version}'>{said}</query>"
    # A server may ask once for each account.
    for asked in [first, *(it for it in client.inbox if it.find(f"{{{INFO}}}query") is not None)]:
        client.send(f"<iq type='result' id='{asked.get('id')}' to='{asked.get('from', site.domain)}'>{answer}</iq>")
    client.fence()
    return client


@case("XEP-0163, 6.1", "MUST")
def an_account_advertises_PEP_with_publish_options(site: Site) -> None:
    (ann,) = site.people(1)
    expect(ann.get(f"<query xmlns='{INFO}'/>", ann.bare).find(".//{*}identity[@type='pep']") is not None, "no identity")
    expect(f"{PUBSUB}#publish-options" in ann.features(ann.bare), "no publish-options")


@case("XEP-0163, 5", "SHOULD")
def a_new_node_is_readable_only_by_contacts(site: Site) -> None:
    ann, bob = site.contacts()
    ann.set(publication())
    expect(list(items(bob, ann.bare)) == ["a"], "a contact gets nothing")
    refused(site.people(1)[0].ask("get", request(), ann.bare))


@case("XEP-0060, 6.5.9.6", "MUST")
def a_request_without_a_presence_subscription_gets_the_specified_error(site: Site) -> None:
    ann, bob = site.people(2)
    ann.set(publication())
    refused(bob.ask("get", request(), ann.bare), "not-authorized")


@case("XEP-0060, 6.5.9.11", "SHOULD")
def a_missing_node_is_not_found(site: Site) -> None:
    ann, bob = site.contacts()
    for client in ann, bob:
        refused(client.ask("get", request(), ann.bare), "item-not-found")


@case("XEP-0060, 6.5.9", "choice")
def error_when_an_unrelated_user_requests_a_missing_node(site: Site) -> str:
    ann, bob = site.people(2)
    return outcome(bob.ask("get", request(), ann.bare))


@case("XEP-0060, 6.5.9.11", "care")
def a_missing_device_list_is_empty_or_returns_code_404_as_Profanity_requires(site: Site) -> None:
    node = "eu.siacs.conversations.axolotl.devicelist"
    ann = interested(site, site.user(), node)
    answer = ann.ask("get", request(node), ann.bare)
    expect(outcome(answer) == "result" or answer.find("{*}error[@code='404']") is not None, f"{outcome(answer)} without a code")


@case("XEP-0222, 3", "MUST")
def any_user_can_read_an_open_node_as_OMEMO_requires(site: Site) -> None:
    ann, bob = site.people(2)
    ann.set(publication(payload=f"<keys xmlns='{NODE}'>{'k' * 10_000}</keys>", access_model="open", persist_items="true"))
    ann.end()
    expect(len(items(bob, ann.bare)["a"][0].text) == 10_000, "another item")


@case("XEP-0223, 3", "MUST")
def a_private_node_is_hidden_from_contacts(site: Site) -> None:
    ann, bob = site.contacts()
    phone = interested(site, bob.bare)
    ann.set(publication(access_model="whitelist", persist_items="true"))
    refused(bob.ask("get", request(), ann.bare))
    expect(not phone.gets(event("a")), "is notified")


@case("XEP-0060, 7.1.5", "MUST")
def publish_options_that_do_not_match_the_node_return_a_conflict(site: Site) -> None:
    (ann,) = site.people(1)
    ann.set(publication())
    refused(answer := ann.ask("set", publication(access_model="open")), "conflict")
    expect(answer.find(".//{*}precondition-not-met") is not None, "no precondition-not-met")
    settings = form(f"{PUBSUB}#node_config", {"pubsub#access_model": "open"})
    ann.set(f"<pubsub xmlns='{PUBSUB}#owner'><configure node='{NODE}'>{settings}</configure></pubsub>")
    ann.set(publication(access_model="open"))


@case("XEP-0060, 7.1.5", "MUST")
def an_unknown_option_is_refused(site: Site) -> None:
    refused(site.people(1)[0].ask("set", publication(colour="red")))


@case("XEP-0060, 7.1.5", "MAY")
def a_publish_option_can_request_the_maximum_number_of_items(site: Site) -> None:
    (ann,) = site.people(1)
    for name in "abc":
        ann.set(publication(name, max_items="max"))
    expect(len(items(ann)) == 3, "fewer")


@case("XEP-0163, 2.2", "MUST")
def only_the_owner_publishes(site: Site) -> None:
    ann, bob = site.contacts()
    ann.set(publication())
    refused(bob.ask("set", publication("b"), ann.bare), "forbidden")


@case("XEP-0060, 7.1.2", "MUST")
def items_get_IDs_and_republishing_an_ID_replaces_the_item(site: Site) -> None:
    (ann,) = site.people(1)
    create(ann, max_items=2)
    name = ann.set(publication("")).find(".//{*}item").get("id")
    ann.set(publication(name, payload=f"<mood xmlns='{NODE}'>new</mood>"))
    expect({key: it[0].text for key, it in items(ann).items()} == {name: "new"}, "other items")


@case("XEP-0060, 6.5.7", "MUST")
def a_node_keeps_its_newest_items_and_returns_the_requested_number(site: Site) -> None:
    (ann,) = site.people(1)
    create(ann, max_items=2)
    for name in "abc":
        ann.set(publication(name))
    expect((found := (sorted(items(ann)), list(items(ann, more="max_items='1'")))) == (["b", "c"], ["c"]), found)


@case("XEP-0163, 4.2", "MUST")
def interested_clients_of_the_owner_and_of_contacts_are_notified(site: Site) -> None:
    ann, bob = site.contacts()
    bob.end()
    *clients, other = interested(site, ann.bare), interested(site, bob.bare), interested(site, bob.bare, "urn:example:other")
    ann.set(publication())
    expect(all(it.take(event("a")).get("from") == ann.bare for it in clients), "not from the account")
    expect(not other.gets(event("a")), "also if they do not ask")


@case("XEP-0163, 4.3.2", "MUST")
def a_client_is_notified_once(site: Site) -> None:
    ann, bob = site.contacts()
    clients = [interested(site, it.bare) for it in (ann, bob)]
    ann.set(publication())
    for whose, client in zip(("the owner's", "a contact's"), clients, strict=True):
        client.take(event("a"))
        expect(not client.gets(event("a")), f"{whose} twice")


@case("XEP-0163, 4.3.4", "MUST")
def a_client_gets_the_last_item_of_an_offline_contact_at_login(site: Site) -> None:
    ann, bob = site.contacts()
    ann.set(publication())
    ann.end()
    interested(site, bob.bare).take(event("a"))


@case("XEP-0060, 7.2.2.1", "MUST")
def a_retraction_removes_the_item_and_sends_a_notification(site: Site) -> None:
    ann, bob = site.contacts()
    phone = interested(site, bob.bare)
    ann.set(publication())
    ann.set(f"<pubsub xmlns='{PUBSUB}'><retract node='{NODE}' notify='true'><item id='a'/></retract></pubsub>")
    expect(not items(ann), "it stays")
    phone.take(event("a", "retract"))


@case("XEP-0060, 6.1", "MUST")
def any_user_can_subscribe_to_an_open_node(site: Site) -> None:
    ann, bob = site.people(2)
    ann.set(publication(access_model="open"))
    bob.set(f"<pubsub xmlns='{PUBSUB}'><subscribe node='{NODE}' jid='{bob.bare}'/></pubsub>", ann.bare)
    ann.set(publication("b"))
    bob.take(event("b"))


@case("XEP-0163, 6.2", "MUST")
def a_contact_discovers_only_the_nodes_that_it_may_read(site: Site) -> None:
    ann, bob = site.contacts()
    ann.set(publication())
    ann.set(publication(node="urn:example:private", access_model="whitelist"))
    nodes = {it.get("node") for it in bob.get(f"<query xmlns='{ITEMS}'/>", ann.bare).iterfind(".//{*}item[@node]")}
    expect(NODE in nodes, "none")
    expect("urn:example:private" not in nodes, "a private one too")


@case("XEP-0402, 5.3", "MAY")
def bookmarks_in_PEP_and_in_private_storage_are_one_list(site: Site) -> None:
    (ann,) = site.people(1)
    expect(f"{BOOKMARKS}#compat" in ann.features(ann.bare), "not offered")
    old, new = (f"{name}@conference.{site.domain}" for name in ("old", "new"))
    private = "<query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>{}</storage></query>"
    ann.set(private.format(f"<conference jid='{old}' autojoin='true'><nick>ann</nick></conference>"))
    expect([(key, it.findtext(".//{*}nick")) for key, it in items(ann, node=BOOKMARKS).items()] == [(old, "ann")], "not in PEP")
    options = {"persist_items": "true", "max_items": "max", "send_last_published_item": "never", "access_model": "whitelist"}
    ann.set(publication(new, BOOKMARKS, f"<conference xmlns='{BOOKMARKS}'/>", **options))
    expect({it.get("jid") for it in ann.get(private.format("")).iterfind(".//{*}conference")} == {old, new}, "not in private storage")
