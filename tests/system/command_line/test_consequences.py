"""The node computes the consequences of a change, for its answer and for a preview, and no name misses its target."""

import json
from urllib.parse import urlencode

import pytest

from admin_api import PASSWORD, call, populate
from application_api import BackEnd
from harness import DOMAIN, Cluster, Node, Stream
from node import Json
from uploads import Web

CLUSTER_SIZE = 1
ROOMS = f"conference.{DOMAIN}"
ANN, BOB, CYD = [f"{it}@{DOMAIN}" for it in ("ann", "bob.miller", "cyd")]
USERS = [ANN, BOB, CYD, *[f"user{it:02}@{DOMAIN}" for it in range(9)]]
CYRILLIC_ANN = "\N{CYRILLIC SMALL LETTER A}nn"
MUC = "http://jabber.org/protocol/muc"


@pytest.fixture(scope="module")
def node(shared_cluster: Cluster) -> Node:
    node = shared_cluster.nodes[0]
    node.printed("room serve")
    node.printed("chat enable --with pubsub --upload-url https://%s:%d" % node.websocket)
    node.printed("domain add other.test")
    populate(node, USERS)
    return node


def state(node: Node) -> list[Json]:
    """All that the previewed requests can change."""
    rooms = [call(node, "show_room", name=it["jid"]) for it in call(node, "list_rooms")["rooms"]]
    groups = [call(node, "show_group", name=it["name"], domain=it["domain"]) for it in node.ask("list_groups", {})]
    return [rooms, groups, *[call(node, it) for it in ("list_users", "list_user_invitations", "list_domains")]]


def change(node: Node, request: str, /, **fields: object) -> Json:
    """The consequences of a change. Its preview must have had the same, and no effect."""
    before = state(node)
    preview = call(node, "preview", request={request: fields})
    assert state(node) == before

    answer = call(node, request, **fields)
    assert preview == {key: answer[key] for key in ("warnings", "access") if key in answer}
    return preview


def refusal(node: Node, request: str, /, **fields: object) -> str:
    status, answer = node.exchange(request, fields)
    assert status in (400, 404, 409), answer
    return answer["message"]


def warnings(answer: Json) -> str:
    return "\n".join(it["text"] for it in answer.get("warnings", []))


def counts(answer: Json) -> tuple[int, int, bool]:
    """How many gain and lose the only room concerned, and whether it is opened."""
    (room,) = answer["access"]
    return room["gained"]["count"], room["lost"]["count"], room["opened"]


def affiliations(node: Node, room: str) -> dict[str, tuple[str, bool]]:
    return {it["jid"]: (it["affiliation"], it.get("by_group", False)) for it in call(node, "show_room", name=room)["affiliations"]}


def test_opening_and_closing_a_room_counts_who_gains_and_loses(node: Node) -> None:
    everybody = len(node.ask("list_users", {}))
    assert counts(change(node, "create_room", name="board", affiliations={ANN: "member"}, settings={"password": "sesame"})) == (1, 0, False)
    assert change(node, "set_room", name="board", settings={"title": "Board"}) == {}
    assert "create_room" in node.log.read_text() and "preview" not in node.log.read_text()
    assert counts(change(node, "set_room", name="board", settings={"password": ""})) == (1, 0, True)

    opened = change(node, "set_room", name="board", settings={"members_only": False})
    assert counts(opened) == (everybody - 1, 0, True)
    assert len(opened["access"][0]["gained"]["first"]) == 10
    assert counts(change(node, "set_room", name="board", affiliations={CYD: "outcast"})) == (0, 1, False)
    assert counts(change(node, "set_room", name="board", settings={"members_only": True})) == (0, everybody - 2, False)
    assert counts(change(node, "set_room", name="board", affiliations={DOMAIN: "member"})) == (everybody - 2, 0, True)


def test_a_new_room_counts_the_users_of_a_domain(node: Node) -> None:
    everybody = len(node.ask("list_users", {}))
    assert counts(change(node, "create_room", name="canteen", affiliations={DOMAIN: "member", ANN: "member"}))[:2] == (everybody, 0)


def test_a_second_link_says_that_it_ends_the_first(node: Node) -> None:
    for request, name in ("invite_user", "newcomer"), ("reset_password", ANN):
        assert warnings(call(node, request, name=name)) == ""
        assert "replaces an earlier one" in warnings(call(node, request, name=name))

    for command in "invite newcomer", f"reset-password {ANN}":
        assert "replaces an earlier one" in node.run(node.binaries / "xmpp", "--socket", node.socket, "user", *command.split()).stderr


def test_groups_name_twins_new_groups_and_remaining_access(node: Node) -> None:
    everybody = len(node.ask("list_users", {}))
    call(node, "create_room", name="deals", affiliations={ANN: "member"})
    assert counts(change(node, "set_group", name="Sales", add_rooms=["deals"], add_members=["ann", "cyd"])) == (1, 0, False)
    assert counts(change(node, "set_group", name="Sales", everyone=True)) == (everybody - 2, 0, True)
    assert f"{CYD} stays in the group Sales (all users)" in warnings(change(node, "set_group", name="Sales", remove_members=["cyd"]))

    closed = change(node, "set_group", name="Sales", everyone=False)
    assert counts(closed) == (0, everybody - 1, False) and closed["access"][0]["closed"]
    assert counts(change(node, "set_user", name="cyd", groups=["Sales"])) == (1, 0, False)

    mistyped = change(node, "set_user", name="cyd", groups=["sales", "Sails"])
    assert counts(mistyped) == (0, 1, False)
    assert 'creates the group "Sails"' in warnings(mistyped) and '"sales" is a separate group from "Sales"' in warnings(mistyped)
    assert [it["name"] for it in node.ask("list_groups", {}) if "similar" in it] == ["Sales", "sales"]
    assert 'from "Sales" and "sales"' in warnings(change(node, "rename_group", name="Sails", new_name="SALES"))
    assert 'creates the group "Night"' in warnings(change(node, "invite_user", groups=["Night"]))
    assert warnings(change(node, "remove_group", name="Sales")) == f"{ANN} can still read deals@{ROOMS}: individual member"


async def test_a_group_that_gets_the_room_of_a_user_names_who_keeps_it(node: Node) -> None:
    call(node, "put_user", name="eve", password=PASSWORD)
    eve = await Stream.user(node, f"eve@{DOMAIN}", PASSWORD)
    eve.send(f"<presence to='den@{ROOMS}/eve'><x xmlns='{MUC}'/></presence>")
    await eve.next()
    call(node, "set_room", name="den", settings={"persistent": True})

    assert f"keep their access: eve@{DOMAIN} (owner)" in warnings(change(node, "set_group", name="Den", add_rooms=["den"]))


def test_none_leaves_only_the_membership_through_a_group(node: Node) -> None:
    call(node, "create_room", name="team", settings={"members_only": True})
    call(node, "set_group", name="Team", add_rooms=["team"], add_members=["ann"])

    for former in ("none", "member", "admin", "outcast"):
        call(node, "set_room", name="team", affiliations={ANN: former})
        answer = change(node, "set_room", name="team", affiliations={ANN: "none"})
        assert warnings(answer) == f"{ANN} can still read team@{ROOMS}: group Team", former
        assert affiliations(node, "team") == {ANN: ("member", True)}, former

    assert counts(change(node, "set_group", name="Team", remove_members=["ann"])) == (0, 1, False)


def test_a_preview_fails_like_its_request(node: Node) -> None:
    call(node, "create_room", name="empty")
    for request, fields, expected in (
        ("set_room", {"name": "empty", "settings": {"persistent": False}}, "settings.persistent: the room is empty"),
        ("set_room", {"name": "empty", "settings": {"max_occupants": 0}}, "settings.max_occupants: "),
        ("set_room", {"name": "empty", "affiliations": {ANN: "member", f"b&b@{DOMAIN}": "member"}}, '"b&b" contains the character &'),
        ("create_room", {"name": "empty"}, "already exists"),
        ("create_room", {"name": "a b"}, 'name: "a b" contains a space'),
        ("set_group", {"name": "X", "add_members": ["ann", "c yd"]}, 'add_members: "c yd" contains a space'),
        ("set_user", {"name": "ann", "groups": ["Good", "B\nad"]}, 'groups: "B\\nad" must'),
        ("put_user", {"name": "ann", "password": PASSWORD}, "already exists"),
        ("invite_user", {"name": "ann"}, "already exists"),
        ("rename_user", {"name": "ann", "new_name": "a\N{NO-BREAK SPACE}n"}, "(U+00A0)"),
    ):
        message = refusal(node, "preview", request={request: fields})
        assert expected in message and message == refusal(node, request, **fields)

    assert "remove_user has no preview" in refusal(node, "preview", request={"remove_user": {"name": "ann"}})


def test_a_domain_is_refused_if_a_user_has_its_name(node: Node) -> None:
    call(node, "create_room", name="hall")
    short = "Bob.Miller"
    for request, fields in (
        ("create_room", {"name": "new", "affiliations": {short: "member"}}),
        ("set_room", {"name": "hall", "affiliations": {short: "outcast"}}),
        ("set_room", {"name": "hall", "affiliations": {short: "none"}}),
        ("serve_rooms", {"owners": [short]}),
        ("serve_rooms", {"creators": ["ann"]}),
        ("put_room_service", {"domain": "more.test", "senders": [short]}),
        ("set_pubsub", {"creators": [short]}),
        ("set_pubsub_node", {"node": "news", "affiliations": {short: "outcast"}}),
        ("set_reach", {"name": "other.test", "reach": "domain", "reach_also": [short]}),
        ("set_user_invitations", {"inviters": [short]}),
        ("delete_offline_messages", {"name": "ann", "from": short}),
        ("list_created_rooms", {"creator": short}),
        ("destroy_created_rooms", {"creator": short}),
    ):
        assert "would match an entire domain, but a user has that name" in refusal(node, request, **fields), request

    assert change(node, "set_room", name="hall", affiliations={"bob.miller.": "outcast", "spam.test": "outcast"}) == {}
    assert list(affiliations(node, "hall")) == ["bob.miller", "spam.test"]
    call(node, "set_room", name="hall", affiliations={"bob.miller": "none"})

    mistyped = f"bob.miler@{DOMAIN}"
    assert f"there is no user {mistyped}" in warnings(change(node, "set_room", name="hall", affiliations={mistyped: "outcast"}))
    assert f"outcast of the room hall@{ROOMS}" in warnings(change(node, "invite_user", name=mistyped))
    assert f"there is no user {mistyped}" in warnings(change(node, "set_reach", name="other.test", reach="domain", reach_also=[mistyped]))
    call(node, "set_reach", name="other.test", reach="all")


def test_new_names_that_apps_change_or_that_look_alike_are_named(node: Node) -> None:
    assert change(node, "put_user", name="anne", password=PASSWORD) == {}
    assert "change the name weiß to weiss" in warnings(change(node, "rename_user", name="anne", new_name="weiß"))
    assert f"looks like {ANN}" in warnings(change(node, "invite_user", name=CYRILLIC_ANN))
    assert f"looks like user01@{DOMAIN}" in warnings(change(node, "put_user", name="userol", password=PASSWORD))
    assert change(node, "put_user", name=f"{CYRILLIC_ANN}@other.test", password=PASSWORD) == {}
    assert f"looks like {CYRILLIC_ANN}@other.test" in warnings(change(node, "invite_user", name="ann@other.test"))
    assert change(node, "rename_user", name=f"{CYRILLIC_ANN}@other.test", new_name="\N{CYRILLIC SMALL LETTER A}n\N{ARMENIAN SMALL LETTER VO}") == {}


async def test_an_invitee_cannot_choose_a_look_alike(node: Node) -> None:
    link = call(node, "invite_user")
    stream = await Stream.dial(node)
    await stream.begin()
    stream.send(f"<iq type='set' id='p'><preauth xmlns='urn:xmpp:pars:0' token='{link['url'].rsplit('/')[-1]}'/></iq>")
    assert (await stream.next()).get("type") == "result"

    for name, status, expected in (("\N{CYRILLIC SMALL LETTER ES}yd", 409, "looks too much like"), ("a nn", 400, "must not contain a space")):
        stream.send(f"<iq type='set' id='r'><query xmlns='jabber:iq:register'><username>{name}</username><password>{PASSWORD}</password></query></iq>")
        assert expected in "".join((await stream.next()).itertext())

        form = urlencode({"name": name, "password": PASSWORD, "again": PASSWORD}).encode()
        page = await Web(node).ask("POST", link["url"], node.websocket, form, Content_Type="application/x-www-form-urlencoded")
        assert page.status == status and expected.encode() in page.body


def test_nothing_takes_the_domain_of_a_service(node: Node) -> None:
    for name in (f"{it}.{DOMAIN}" for it in ("upload", "pubsub", "conference")):
        assert name.split(".")[0] in refusal(node, "put_bridge", name=name.split(".")[0])
        with pytest.raises(ValueError, match="already in use"):
            node.printed("domain add", name)
    assert "already in use" in refusal(node, "put_room_service", domain="upload.other.test")
    assert "already in use" in refusal(node, "serve_rooms", domain=f"upload.{DOMAIN}")

    node.printed("domain add upload.shop.test")
    with pytest.raises(ValueError, match="the uploads of shop.test need that domain"):
        node.printed("domain add shop.test")

    chat = call(node, "show_chat")
    call(node, "set_chat", **(chat | {"upload": None}))
    call(node, "put_bridge", name="upload")
    assert "already in use" in refusal(node, "set_chat", **chat)
    call(node, "remove_bridge", name="upload")
    call(node, "set_chat", **chat)


def test_an_application_learns_nothing_outside_its_scopes_and_domains(node: Node) -> None:
    node.printed("domain add tenant.test")
    node.printed("room service add rooms.tenant.test")
    domains, room, tom = ["tenant.test", "rooms.tenant.test"], "desk@rooms.tenant.test", "tom@tenant.test"
    both = BackEnd.add(node, "both", scopes=["users", "rooms"], domains=domains)
    of_rooms = BackEnd.add(node, "rooms", scopes=["rooms"], domains=domains)
    both.ask("put_user", name=tom, password=PASSWORD)
    both.ask("create_room", name=room)
    call(node, "set_group", name="Secret", add_rooms=[room], add_members=["ann"])

    opened = both.ask("set_room", name=room, settings={"members_only": False})
    assert opened["access"][0]["gained"] == {"count": 3, "first": ["both@tenant.test", "rooms@tenant.test", tom]}
    assert of_rooms.ask("set_room", name=room, settings={"members_only": True}) == {}

    outsiders = {"bob.miller": "outcast", f"nobody@{DOMAIN}": "outcast"}
    assert both.ask("set_room", name=room, affiliations=outsiders) == {}
    assert of_rooms.ask("set_room", name=room, affiliations={"nobody@tenant.test": "member"}) == {}
    assert "there is no user" in warnings(both.ask("set_room", name=room, affiliations={"nobody@tenant.test": "member"}))

    stays = of_rooms.ask("set_room", name=room, affiliations={ANN: "none"})
    assert "stays a member of the room through a group" in warnings(stays) and "Secret" not in json.dumps(stays)
    assert both.raw("preview", json.dumps({"request": {"set_room": {"name": room}}}).encode()).status == 403
