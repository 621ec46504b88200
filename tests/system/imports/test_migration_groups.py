"""An export and an import keep groups, and a repeated import follows them."""

import json
from itertools import count

from harness import DOMAIN, Harness, Node, wait_until
from test_migration import data, prepare

# Owners are imported in the order of their addresses, so this room comes between ann and zoe.
ANN, BOB, ZOE = (f"{it}@{DOMAIN}" for it in ("ann", "bob", "zoe"))
DEALS = f"deals@conference.{DOMAIN}"
LDAP = {"source": "ldap", "id": "entryuuid 1", "label": "Sales"}


def groups(node: Node) -> dict[str, dict]:
    return {it["name"]: node.ask("show_group", {"name": it["name"]}) for it in node.ask("list_groups", {})}


def records(node: Node, owner: str) -> list[dict]:
    return [it["data"] for it in node.ask("export", {"owner": owner})["records"]]


def fill(node: Node) -> None:
    of_directory = {"groups": ["Sales"], "group_details": [{"name": "Sales", "sources": ["ldap"], "directory": LDAP}]}
    room = {"settings": {"members_only": True}, "affiliations": {BOB: "owner"}}
    given = [
        (ANN, {"user": {"password": "secret"}}),
        (BOB, {"user": {"password": "secret"} | of_directory}),
        (ZOE, {"user": {"password": "secret"}}),
        (DEALS, {"room": room}),
    ]
    assert not node.ask("import", {"records": [{"owner": owner, "data": it} for owner, it in given]})["left_out"]

    node.ask("set_group", {"name": "All", "everyone": True})
    node.ask("set_group", {"name": "Sales", "add_rooms": [DEALS], "add_members": [ANN, ZOE]})
    node.ask("set_group", {"name": "Sales", "add_members": [ZOE], "manifest": True})


async def test_groups_move_with_their_sources_ids_and_rooms(harness: Harness) -> None:
    files = (harness.directory / f"{it}.xml" for it in count())

    def state(node: Node) -> tuple:
        return groups(node), records(node, DEALS)

    def export(node: Node) -> tuple:
        file = next(files)
        assert data(node, "export", file)[0] == 0
        return file, state(node)

    async with harness.node() as old:
        prepare(old)
        fill(old)
        first = export(old)

        old.ask("set_group", {"name": "Sales", "remove_members": [ANN]})
        old.ask("set_group", {"name": "All", "everyone": False})
        card = {"vcard": "<vCard xmlns='vcard-temp'><FN>Ann Lee</FN></vCard>"}
        old.ask("import", {"records": [{"owner": ANN, "data": card}]})
        second = export(old)

    old.forget()
    async with harness.node() as new:
        prepare(new)
        for file, wanted in first, first, second:
            code, report = data(new, "import", file)
            assert code == 0, report
            wait_until(lambda wanted=wanted: state(new) == wanted, "the groups are those of the export")
        assert new.ask("show_user", {"name": ANN})["display_name"] == "Ann Lee"

        new.ask("set_group", {"name": "Sales", "remove_members": [ZOE]})
        assert [it for it in (ANN, BOB, ZOE) if DEALS in json.dumps(records(new, it))] == [BOB], "bookmarks end with the group"

        assert data(new, "import", first[0])[0] == 1
        assert records(new, DEALS)[0]["room"]["affiliations"] == {BOB: "owner"}, "an older export gives nothing back"
        assert not groups(new)["All"]["group"]["everyone"]


async def test_a_refused_read_only_room_is_left_out_once(harness: Harness) -> None:
    async with harness.node() as node:
        node.printed("room serve")
        node.printed("room add deals")
        records = [{"owner": DEALS, "data": {"room": {"settings": {"read_only": True}}}}]
        (left_out,) = node.ask("import", {"records": records})["left_out"]
        assert "was not created by an import" in left_out["reason"]
