"""Every request against every scope, and every name in a request against another domain."""

import json
from collections.abc import Iterator
from contextlib import closing

import pytest
from jsonschema import Draft202012Validator
from openapi_spec_validator import OpenAPIV31SpecValidator

from admin_api import PASSWORD, call
from application_api import OPENAPI, SCOPES, BackEnd
from harness import DOMAIN, Cluster
from uploads import Web

CLUSTER_SIZE = 1
#: The application's domain. The foreign one is the first domain, since all defaults lead there.
OWN = "shop.test"
ANN, BOB, NEW, HALL, ANNEX = f"ann@{OWN}", f"bob@{OWN}", f"new@{OWN}", f"hall@conference.{OWN}", f"annex@conference.{OWN}"

#: In an order in which they can run: each request, its scopes, a body with all its names, and its status.
REQUESTS = [
    ("invite_user", "users", {"name": NEW, "rooms": [HALL]}, 200),
    ("invite_user", "users", {"domain": OWN}, 200),
    ("provision_user", "users", {"name": NEW}, 409),
    ("put_user", "users", {"name": NEW, "password": PASSWORD}, 200),
    ("find_users", "users", {"domain": OWN}, 200),
    ("set_user", "users", {"name": ANN, "display_name": "Ann"}, 200),
    *((f"{verb}_user", "users", {"name": ANN}, 200) for verb in ("show", "lock_out", "disable")),
    ("remove_user", "users erase", {"name": ANN}, 200),
    ("enable_user", "users", {"name": ANN}, 200),
    ("set_profile", "users", {"name": ANN, "nickname": "Ann"}, 200),
    ("reset_password", "users", {"name": ANN}, 200),
    ("end_session", "users", {"name": ANN, "resource": "desk"}, 200),
    ("revoke_device", "users", {"name": ANN, "device": "0123456789ab"}, 200),
    ("put_roster_item", "users", {"name": ANN, "contact": BOB, "mutual": True}, 200),
    ("show_roster", "users", {"name": ANN}, 200),
    ("remove_roster_item", "users", {"name": ANN, "contact": BOB}, 200),
    ("create_room", "rooms", {"name": ANNEX, "affiliations": {ANN: "owner"}}, 200),
    ("set_room", "rooms", {"name": HALL, "affiliations": {BOB: "member", OWN: "member"}}, 200),
    ("show_room", "rooms", {"name": HALL}, 200),
    ("find_rooms", "rooms", {"domain": f"conference.{OWN}"}, 200),
    ("find_rooms", "rooms", {"member": ANN}, 200),
    ("destroy_room", "rooms", {"name": ANNEX}, 200),
    *(("send_message", "send send_as", {"to": it, "from": ANN, "text": "Hello"}, 200) for it in (BOB, HALL)),
    *(("find_messages", "history", {"owner": it}, 200) for it in (ANN, HALL)),
    *(("delete_message", "history", {"owner": it, "id": "none"}, 404) for it in (ANN, HALL)),
    ("list_conversations", "history", {"name": BOB}, 200),
    ("list_conversations", "history", {"name": BOB, "with": HALL}, 200),
    ("mark_read", "send_as", {"name": BOB, "with": HALL}, 200),
    ("publish_item", "send send_as", {"node": "news", "domain": OWN, "from": ANN, "id": "1", "xml": "<a xmlns='urn:a'/>"}, 200),
    ("retract_item", "send send_as", {"node": "news", "domain": OWN, "from": ANN, "id": "1"}, 200),
    ("export", "erase", {"owner": ANN}, 200),
    *((it, "erase", {"name": ANN}, 200) for it in ("export_room_messages", "list_files", "erase_room_messages")),
    ("set_room_retention", "erase", {"name": HALL, "days": 30}, 200),
    ("clear_room", "erase", {"name": HALL}, 200),
    ("read_events", "events", {}, 200),
]


@pytest.fixture(scope="module")
def shop(shared_cluster: Cluster) -> BackEnd:
    """Has all scopes. The foreign domain has the same names as its own, and `hidden` ones."""
    node = shared_cluster.nodes[0]
    call(node, "set_chat")
    call(node, "put_domain", domain={"name": OWN, "passwords": True})
    call(node, "serve_rooms", owners=[ANN])
    call(node, "put_room_service", domain=f"conference.{OWN}", owners=[f"hidden@{DOMAIN}"])

    for name in ANN, BOB, "ann", "bob", "hidden":
        call(node, "put_user", name=name, password=PASSWORD)
    for name in HALL, "hall", "hidden":
        call(node, "create_room", name=name)
    call(node, "set_pubsub", enabled=True)
    node.printed(f"pubsub add news --domain {OWN} --publish-model open")
    return BackEnd.add(node, "shop", scopes=SCOPES, domains=[OWN, f"conference.{OWN}"], events=["*"])


def with_one_foreign_name(body: dict[str, object]) -> Iterator[dict[str, object]]:
    parts = json.dumps(body).split(OWN)
    for at in range(1, len(parts)):
        for spelling in DOMAIN, DOMAIN.upper():
            yield json.loads(OWN.join(parts[:at]) + spelling + OWN.join(parts[at:]))


@pytest.mark.parametrize("scope", [*SCOPES, "hook"])
def test_a_scope_opens_exactly_its_requests(shop: BackEnd, scope: str) -> None:
    settings = {"post_to": "hall"} if scope == "hook" else {"scopes": [scope]}
    caller = BackEnd.add(shop.node, f"only-{scope.replace('_', '-')}", **settings)
    paths = json.loads(OPENAPI.with_name("openapi.json").read_text())["paths"]

    found = {}
    with closing(Web(shop.node).connect(caller.url)[0]) as connection:
        for path in paths:
            # Only a request that passes the check of the scope fails for its body.
            connection.request("POST", f"/api{path}", b"[]", {"Authorization": f"Bearer {caller.token}"})
            found[path.removeprefix("/v1/")] = json.load(connection.getresponse())["code"]

    opened = {name: "invalid" for name, scopes, _, _ in REQUESTS if scope in scopes.split()}
    assert found == dict.fromkeys(found, "forbidden") | opened | dict.fromkeys(["backup", "restore"], "unknown_request")


@pytest.mark.judge("openapi-spec-validator")
def test_each_request_works_as_published_and_refuses_each_foreign_name(shop: BackEnd) -> None:
    document = json.loads(shop.raw("openapi.json", None, "GET").body)
    OpenAPIV31SpecValidator(document).validate()
    operations = {it["post"]["operationId"]: it["post"] for it in document["paths"].values()}
    assert {name: it["x-scopes"] for name, it in operations.items()} == {name: scopes.split() for name, scopes, _, _ in REQUESTS}

    def check(part: dict, value: object) -> None:
        Draft202012Validator(part["content"]["application/json"]["schema"] | {"components": document["components"]}).validate(value)

    for name, _, body, wanted in REQUESTS:
        for foreign in with_one_foreign_name(body):
            assert shop.status(name, **foreign) == 403, (name, foreign)

        status, answer = shop.exchange(name, **body)
        assert status == wanted, (name, answer)
        assert DOMAIN not in str(answer) and "hidden" not in str(answer), name
        check(operations[name]["requestBody"], body)
        check(operations[name]["responses"]["200"] if status == 200 else document["components"]["responses"]["Error"], answer)


def test_an_erasure_stays_in_the_rooms_of_its_application_and_an_export_has_no_keys(shop: BackEnd) -> None:
    everywhere = BackEnd.add(shop.node, "everywhere", scopes=["send_as"], domains=[OWN, f"conference.{OWN}", f"conference.{DOMAIN}"])
    for room in HALL, f"hall@conference.{DOMAIN}":
        call(shop.node, "set_room", name=room, affiliations={BOB: "member"})
        everywhere.ask("send_message", to=room, text="Hello", **{"from": BOB})

    assert shop.status("erase_room_messages", name=BOB, former=1) == 400, "nobody had that name before"
    assert [it["owner"] for it in shop.ask("export_room_messages", name=BOB)["records"]] == [HALL]
    assert shop.ask("erase_room_messages", name=BOB)["messages"] == 1
    assert len(call(shop.node, "export_room_messages", name=BOB)["records"]) == 1
    assert "stored_key" in str(call(shop.node, "export", owner=BOB)) and "stored_key" not in str(shop.ask("export", owner=BOB))


def test_no_default_count_or_suggestion_comes_from_another_domain(shop: BackEnd) -> None:
    assert shop.ask("show_user", name="ann")["jid"] == ANN
    assert HALL in str(shop.ask("show_room", name="hall"))
    assert shop.ask("invite_user")["uri"].startswith(f"xmpp:{OWN}?")

    for kind in "users", "rooms":
        page = shop.ask(f"find_{kind}")
        assert page["total"] == len(page[kind]) > 0 and DOMAIN not in str(page), page
        assert shop.ask(f"find_{kind}", text="hidden")[kind] == []

    for name, _, body, _ in REQUESTS:
        if body.get("name", body.get("owner", body.get("to"))) in (ANN, BOB, HALL):
            status, answer = shop.exchange(name, **body | {next(iter(body)): "hiden"})
            assert status == 404 and "hidden" not in str(answer) and DOMAIN not in str(answer), (name, answer)

    refusals = {str(shop.exchange("show_user", name=it)).replace(it, "") for it in (f"ann@{DOMAIN}", f"no@{DOMAIN}", "ann@no.test")}
    assert len(refusals) == 1, refusals


def test_a_field_cannot_borrow_another_scope_or_application(shop: BackEnd) -> None:
    modest = BackEnd.add(shop.node, "modest", scopes=["users", "send", "events"])

    assert modest.status("invite_user", rooms=["hall"]) == 403
    assert modest.status("send_message", to="bob", text="Hello", **{"from": "ann"}) == 403
    assert modest.status("read_events", application="shop") == 403
    assert modest.status("show_user", name=ANN) == modest.status("send_message", to=HALL, text="Hello") == 403


def test_only_an_administrator_can_end_or_take_over_the_user_of_an_application(shop: BackEnd) -> None:
    BackEnd.add(shop.node, "alerts", post_to=HALL, domains=[OWN])

    for request in "remove_user", "disable_user", "enable_user", "lock_out_user", "reset_password":
        assert shop.status(request, name="Alerts") == 403, request
    assert shop.status("put_user", name="alerts", password=PASSWORD, replace=True) == 403
    assert call(shop.node, "show_user", name=f"alerts@{OWN}")["roles"] == ["sender of application alerts"]
