"""What the pages and commands say about access, retention, ownership and sessions is true, and each path to a member behaves alike."""

import io
import json
from contextlib import closing
from pathlib import Path
from zipfile import ZipFile

import pytest

from admin_api import PASSWORD, call, populate
from forms import Visitor
from harness import DOMAIN, Cluster, Node, Stream, wait_until
from test_abuse import enter, until_answer, write
from test_web_results import readers
from uploads import Web

ROOMS = f"conference.{DOMAIN}"
MUC = "http://jabber.org/protocol/muc"
ANN, BOB, CAT = (f"{it}@{DOMAIN}" for it in ("ann", "bob", "cat"))


@pytest.fixture(scope="module")
def node(shared_cluster: Cluster) -> Node:
    node = shared_cluster.nodes[0]
    base = "https://{}:{}".format(*node.websocket)
    call(node, "set_chat", archive=True, archive_days=100, upload={"url": base})
    call(node, "set_user_invitations", url=base + "/")
    call(node, "serve_rooms")
    call(node, "put_domain", domain={"name": "other.test", "passwords": True})
    populate(node, [ANN, BOB, CAT, "ann@other.test"])
    return node


@pytest.fixture(scope="module")
def admin(node: Node) -> Visitor:
    return Visitor.of(node)


def test_a_rooms_page_names_the_retention_that_is_in_force(node: Node, admin: Visitor) -> None:
    node.printed("room add long")
    asked = admin.send("/room/retention?name=long", days="3650")
    assert "still erases archived messages older than 100 days" in asked.text
    assert "kept for 100 days, by the cluster's retention" in admin.send(asked, accepted=True).text


@pytest.mark.parametrize("path", ["command", "group", "invitation", "app"])
async def test_an_undecided_room_becomes_private_with_its_first_member(node: Node, admin: Visitor, path: str) -> None:
    room = f"by-{path}@{ROOMS}"
    created = call(node, "create_room", name=room, affiliations={ANN: "owner"})
    assert created["access"][0]["created_open"] and "cat" in readers(node, room)
    assert "everybody can read it" in admin.open(f"/room?name={room}").text

    match path:
        case "command":
            node.printed(f"room set {room} --member {BOB}")
        case "group":
            call(node, "set_group", name=path, add_members=["bob"], add_rooms=[room])
        case "invitation":
            warnings = call(node, "invite_user", name="newcomer", rooms=[room])["warnings"]
            assert f"makes {room} private" in str(warnings) and f"lose access to {room}" in str(warnings)
        case "app":
            ann = await Stream.user(node, ANN, PASSWORD)
            await until_answer(ann, f"<query xmlns='{MUC}#admin'><item jid='{BOB}' affiliation='member'/></query>", room)

    settings = call(node, "show_room", name=room)["settings"]
    assert [settings[it] for it in ("members_only", "public", "non_anonymous", "allow_invites")] == [True, False, True, False]
    assert "cat" not in readers(node, room) and "everybody can read it" not in admin.open(f"/room?name={room}").text


async def test_a_users_open_room_stays_open_for_a_group_and_the_pages_say_so(node: Node, admin: Visitor) -> None:
    await enter(await Stream.user(node, CAT, PASSWORD), f"den@{ROOMS}", "Cat")
    node.printed(f"room set den --persistent --outcast {BOB}")

    asked = admin.send("/groups/add", name="Den", add_members="ann\nbob", add_rooms="den")
    assert "users outside the group can read it" in asked.text and "xmpp room" not in asked.text
    page = admin.send(asked, accepted=True)
    assert "everybody can read it" in page.text and f"Cannot enter den@{ROOMS}" in page.text


def test_the_present_password_is_said_to_end_nothing_and_locks_nobody_out(admin: Visitor) -> None:
    typed = {"password": PASSWORD, "again": PASSWORD}
    assert "no session ends" in admin.send("/user/password?name=bob", typed).text
    assert admin.send("/user/lock-out?name=bob", typed).invalid.name == "password"


def test_a_password_names_who_needs_it_and_a_lifted_ban_admits_nobody_to_a_private_room(node: Node) -> None:
    call(node, "create_room", name="vault", settings={"members_only": True}, affiliations={ANN: "member", "spam.test": "outcast"})
    assert call(node, "set_room", name="vault", affiliations={"spam.test": "none"}) == {}
    assert f"only with its new password: {ANN}" in str(call(node, "set_room", name="vault", settings={"password": "sesame"})["warnings"])


@pytest.mark.parametrize(("before", "warning"), [("owner", "was the only owner"), ("outcast", "was banned")])
def test_an_added_affiliation_asks_before_it_replaces_one(node: Node, admin: Visitor, before: str, warning: str) -> None:
    call(node, "create_room", name=before, settings={"members_only": True}, affiliations={ANN: before})
    form = f"/room/affiliation?name={before}"
    ambiguous = admin.send(form, affiliations="ann", affiliation="member")
    assert ambiguous.invalid.name == "affiliations" and "ann@other.test" in ambiguous.text

    asked = admin.send(form, affiliations=ANN, affiliation="member")
    assert warning in asked.text and call(node, "show_room", name=before)["affiliations"][0]["affiliation"] == before
    assert f"The affiliation of {ANN} was saved" in admin.send(asked, accepted=True).text


def test_blocking_a_top_level_domain_says_what_it_covers(admin: Visitor) -> None:
    asked = admin.send("/federation/block", domains="example")
    assert asked.status == 409 and "ends with .example" in asked.text


async def test_searches_ignore_accents_case_and_order(node: Node, admin: Visitor) -> None:
    node.printed("room add cafe --members-only=false")
    bob = await Stream.user(node, BOB, PASSWORD)
    await enter(bob, f"cafe@{ROOMS}", "Böb")
    await write(bob, f"cafe@{ROOMS}", "See you at the café", "or at home", kind="groupchat")

    def found(**search: str) -> int:
        return len(call(node, "find_messages", owner=f"cafe@{ROOMS}", **search)["messages"])

    assert [found(text=it) for it in ("CAFE", "café you", "cafes")] == [1, 1, 0]
    assert [found(**{"with": it}) for it in ("bob", "BÖB", BOB, ANN)] == [2, 2, 2, 0]

    call(node, "set_user", name="bob", display_name="Robert Miller", groups=["Sales"])
    assert [it["jid"] for it in call(node, "find_users", text="sales miller robert")["users"]] == [BOB]


async def test_an_export_is_whole_and_the_same_on_the_page(node: Node, admin: Visitor, tmp_path: Path) -> None:
    node.printed("room add masks --members-only=false")
    dora, cat = await Stream.user(node, node.user("dora", PASSWORD), PASSWORD), await Stream.user(node, CAT, PASSWORD)
    await Web(node).upload(dora, b"scan", "passport.png")
    await write(dora, BOB, "kept twice")
    await until_answer(dora, "<prefs xmlns='urn:xmpp:mam:2' default='never'><always/><never/></prefs>")
    await write(dora, BOB, "the price agreement")
    await write(cat, BOB, "of somebody else")
    for stream, nick in (cat, "mask"), (dora, "dora"):
        await enter(stream, f"masks@{ROOMS}", nick)
    await write(dora, f"masks@{ROOMS}/mask", "whispered")

    node.printed("data export --person dora", tmp_path / "dora")
    direct = (tmp_path / "dora/direct-messages.jsonl").read_text()
    lines = {it["to"]: it["stanza"] for it in map(json.loads, direct.splitlines())}
    assert len(direct.splitlines()) == 2 and "the price agreement" in lines[BOB] and "whispered" in lines[f"masks@{ROOMS}"]
    assert "cat@" not in direct, "the room hides who has that nickname"

    form = admin.open("/user/export?name=dora")
    with closing(admin.begin(form.action, form.body({}))) as connection, ZipFile(io.BytesIO(connection.getresponse().read())) as archive:
        files = {str(it.relative_to(tmp_path / "dora")): it.read_bytes() for it in (tmp_path / "dora").rglob("*") if it.is_file()}
        assert {it: archive.read(it) for it in archive.namelist()} == files and files["files/1-passport.png"] == b"scan"


async def test_the_amount_of_a_message_includes_its_other_versions(node: Node, admin: Visitor) -> None:
    room = f"drafts@{ROOMS}"
    node.printed("room add drafts --members-only=false")
    bob = await Stream.user(node, BOB, PASSWORD)
    await enter(bob, room, "bob")
    first, second = [await Web(node).upload(bob, bytes(size)) for size in (1024, 2048)]
    bob.send(f"<message to='{room}' type='groupchat' id='m'><body>{first}</body></message>")
    bob.send(f"<message to='{room}' type='groupchat'><body>{second}</body><replace xmlns='urn:xmpp:message-correct:0' id='m'/></message>")
    await until_answer(bob)

    for message in call(node, "find_messages", owner=room)["messages"]:
        form = admin.open(f"/abuse/message?owner={room}&id={message['id']}")
        assert "erases 2 archived messages, 3.0 KiB of files" in form.text
    assert "Erased: 2 archived messages, 3.0 KiB of files" in admin.send(form).text
    assert [(await Web(node).ask("GET", it)).status for it in (first, second)] == [404, 404]


def test_the_default_quota_of_files_follows_the_disks(node: Node) -> None:
    def follows() -> bool:
        storage = call(node, "show_storage")
        return storage["files"]["limit"] != 4 << 30 and storage["files"]["limit"] < storage["free_bytes"]

    wait_until(follows, "the members have reported their disks", 30)
