"""The final import makes the cluster match its source after a trial import, and names what still differs."""

import os
import pty
import shutil
import subprocess
from pathlib import Path

from admin_api import call
from former_servers import DOMAIN, PASSWORD, ROOMS, Client, Site
from harness import CEILING, Cluster, Harness, Node
from recorded import start_at_level
from release_0_3 import ChatCluster
from test_migration import data, prepare

from wire import Unexpected  # isort: skip

BOARD = f"board@{ROOMS}"
ANN, BOB, CYD, DAN = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "cyd", "dan"))


def folder(path: Path, users: str, rooms: dict[str, dict[str, str]] | None = None, **files: str) -> Path:
    """Prosody's folder. Each of `files` is named `STORE_USER`, and has the content of a Lua table."""
    shutil.rmtree(path, ignore_errors=True)
    tables = {(DOMAIN, "accounts", name): f'["password"] = "{PASSWORD}";' for name in users.split()}
    tables |= {(DOMAIN, *name.split("_")): table for name, table in files.items()}
    for name, affiliations in (rooms or {}).items():
        listed = "".join(f'["{jid}"] = "{it}";' for jid, it in affiliations.items())
        tables[ROOMS, "config", name] = '["_data"] = { ["persistent"] = true; ["members_only"] = true; };' + listed
    for (host, store, name), table in tables.items():
        file = path / host.replace(".", "%2e") / store / f"{name}.dat"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(f"return {{ {table} }};")
    return path


def contacts(*jids: str) -> str:
    return "".join(f'["{jid}"] = {{ ["subscription"] = "both"; ["groups"] = {{}}; }};' for jid in jids)


def names(section: dict) -> list[str]:
    return sorted(name for it in section.values() for name in it["names"])


def logs_in(site: Site, user: str, password: str = PASSWORD) -> bool:
    try:
        Client(site, user, password)
    except Unexpected:
        return False
    return True


def enters(site: Site, user: str) -> bool:
    client, occupant = Client(site, user), f"{BOARD}/{user[:3]}"
    client.send(f"<presence to='{occupant}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    return client.take(f".[@from='{occupant}']").get("type") is None


def disabled(node: Node, *users: str) -> list[str]:
    return [it for it in users if call(node, "show_user", name=it).get("disabled")]


async def test_the_final_import_applies_what_has_changed_since_the_trial(harness: Harness) -> None:
    path = harness.directory / "source"
    async with harness.node() as node:
        site = prepare(node)
        rooms = {"board": {ANN: "owner", BOB: "member"}, "gone": {ANN: "owner"}}
        trial = folder(path, "ann bob cyd dan", rooms, roster_ann=contacts(BOB, DAN), blocklist_ann=f'["{CYD}"] = true;')
        assert data(node, "import", trial)[0] == 0
        assert enters(site, BOB) and logs_in(site, ANN) and logs_in(site, DAN)

        rooms = {"board": {ANN: "owner", BOB: "outcast", CYD: "member"}}
        # Prosody leaves the roster of a deleted user behind if only the account's file is removed.
        final = folder(
            path, "bob cyd", rooms, accounts_ann='["password"] = "a newer one";', roster_ann=contacts(BOB), roster_dan=contacts(ANN)
        )
        code, preview = data(node, "import", "--dry-run", final)
        assert (code, names(preview["differences"])) == (1, [f"{ANN}: {CYD} (cluster: blocked, source: absent)"])
        code, preview = data(node, "import", "--dry-run", "--yes", final)
        assert code == 0 and disabled(node, DAN) == [], preview
        code, report = data(node, "import", "--yes", final)
        assert code == 0 and report["changes"] == preview["changes"], report
        assert names(report["changes"]) == [
            ANN,
            f"{ANN}: {CYD} (cluster: blocked, source: absent)",
            f"{ANN}: {DAN} (cluster: both, source: absent)",
            f"{BOARD}: {BOB} (cluster: member, source: outcast)",
            f"{BOARD}: {CYD} (cluster: absent, source: member)",
            DAN,
            f"{DAN}: {ANN} (cluster: absent, source: both)",
            f"gone@{ROOMS}",
        ]
        assert [enters(site, BOB), enters(site, CYD), logs_in(site, DAN), logs_in(site, ANN)] == [False, True, False, False]
        ann = Client(site, ANN, "a newer one")
        assert [it.get("jid") for it in ann.get("<query xmlns='jabber:iq:roster'/>").iterfind(".//{*}item")] == [BOB]
        assert ann.get("<blocklist xmlns='urn:xmpp:blocking'/>").find(".//{*}item") is None
        assert len(node.xmpp("room", "list")["rooms"]) == 1

        call(node, "set_room", name="board", affiliations={CYD: "none"})
        call(node, "disable_user", name="bob")
        code, report = data(node, "import", final)
        assert (code, report["changes"]) == (1, {})
        assert names(report["differences"]) == [
            f"{BOARD}: {CYD} (cluster: absent, source: member)",
            f"{BOB} (cluster: disabled, source: enabled)",
        ]
        assert not enters(site, CYD) and not logs_in(site, BOB)


async def test_a_partial_export_or_another_source_disables_nobody_without_confirmation(harness: Harness) -> None:
    path, everybody = harness.directory / "source", (ANN, BOB, CYD, DAN)
    async with harness.node() as node:
        assert data(node, "import", folder(path, "ann bob cyd dan"))[0] == 0
        assert data(node, "import", folder(path, "eve fay"))[0] == 0
        partial = folder(path, "ann")
        assert data(node, "import", "--keep-missing", partial)[0] == 0
        code, report = data(node, "import", partial)
        assert (code, names(report["differences"])) == (1, [BOB, CYD, DAN])
        assert report["unconfirmed"] == [f"disable 3 of 4 imported users of {DOMAIN}"]
        for answer, expected in ("no", []), ("remove", [BOB, CYD, DAN]):
            assert disabled(node, *everybody) == []
            controller, terminal = pty.openpty()
            os.write(controller, f"{answer}\n".encode())
            command = [node.binaries / "xmpp", "--socket", node.socket, "data", "import", partial]
            done = subprocess.run(command, stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL, timeout=CEILING)
            os.close(controller)
            os.close(terminal)
            assert (done.returncode == 0) == bool(expected) and disabled(node, *everybody, "eve", "fay") == expected
        assert data(node, "import", "--yes", folder(path, "ann bob cyd dan"))[0] == 0 and disabled(node, *everybody) == []


async def test_a_name_that_was_freed_here_gets_no_working_account_and_its_new_owner_no_data(harness: Harness) -> None:
    private = '["a:urn:a"] = { ["name"] = "a"; ["attr"] = { ["xmlns"] = "urn:a"; }; };'
    source = folder(harness.directory / "source", "ann bob cyd", roster_bob=contacts(ANN), private_bob=private)
    async with harness.node() as node:
        assert data(node, "import", source)[0] == 0
        assert len(call(node, "export", owner=BOB)["records"]) == 3
        for name in "bob", "cyd":
            call(node, "remove_user", name=name)
        node.user("bob", "the newcomer's")
        report = data(node, "import", source)[1]
        assert [it["examples"] for why, it in report["left_out"].items() if "--include-erased" in why] == [[CYD]]
        assert len(call(node, "export", owner=BOB)["records"]) == 1
        for _ in range(2):
            code, report = data(node, "import", "--include-erased", source)
            assert (code, [it.split()[0] for it in names(report["differences"])]) == (1, [BOB, CYD])
            assert disabled(node, ANN, BOB, CYD) == [CYD] and len(call(node, "export", owner=BOB)["records"]) == 1


async def test_the_new_user_of_a_name_gets_no_rights_of_the_former_one(harness: Harness) -> None:
    path = harness.directory / "source"
    async with harness.node() as node:
        site = prepare(node)
        assert data(node, "import", folder(path, "ann bob cyd", {"hall": {ANN: "owner"}}))[0] == 0
        call(node, "remove_user", name="bob")
        node.user("bob", PASSWORD)
        rooms = {"hall": {ANN: "owner", BOB: "admin"}, "board": {ANN: "owner", BOB: "member", CYD: "member"}}
        code, report = data(node, "import", folder(path, "ann bob cyd", rooms, roster_ann=contacts(BOB)))
        assert (code, report["changes"]) == (1, {})
        assert names(report["differences"]) == [f"{ANN}: {BOB}", f"{BOARD}: {BOB}", BOB, f"hall@{ROOMS}: {BOB}"]
        assert [enters(site, BOB), enters(site, CYD)] == [False, True]
        assert Client(site, ANN).get("<query xmlns='jabber:iq:roster'/>").find(".//{*}item") is None


async def test_a_ban_that_exceeds_the_budget_is_a_difference_until_it_fits(harness: Harness) -> None:
    path, crowd = harness.directory / "source", {f"{it:0100}@{DOMAIN}": "member" for it in range(400)}
    halls = {f"hall{it}": {ANN: "owner"} | crowd for it in range(2)}
    async with harness.node() as node:
        prepare(node)
        assert data(node, "import", folder(path, "ann bob", halls | {"board": {ANN: "owner", BOB: "admin"}}))[0] == 0
        node.xmpp("cluster", "limits", "--budget", "muc=64KiB")
        final = folder(path, "ann bob", halls | {"board": {ANN: "owner", BOB: "outcast", CYD: "outcast"}})
        ban = [f"{BOARD}: {CYD} (cluster: absent, source: outcast)"]
        code, report = data(node, "import", "--force", final)
        assert (code, names(report["differences"])) == (1, ban)
        assert names(report["changes"]) == [f"{BOARD}: {BOB} (cluster: admin, source: outcast)"]
        node.xmpp("cluster", "limits", "--budget", "muc=default")
        code, report = data(node, "import", final)
        assert (code, names(report["changes"])) == (0, ban)


async def test_a_damaged_file_does_not_count_as_deleted(harness: Harness) -> None:
    path = harness.directory / "source"
    async with harness.node() as node:
        assert data(node, "import", folder(path, "ann bob cyd", roster_bob=contacts(ANN)))[0] == 0
        code, report = data(node, "import", "--yes", folder(path, "bob cyd", accounts_ann="[", roster_bob="["))
        assert (code, report["changes"], disabled(node, ANN)) == (1, {}, [])
        assert f"{BOB}: {ANN} (cluster: both, source: absent)" in names(report["differences"])


async def test_users_of_an_import_without_a_record_are_disabled_only_with_confirmation(harness: Harness) -> None:
    async with harness.node() as node:
        call(node, "import", records=[{"owner": it, "data": {"user": {"password": PASSWORD}}} for it in (ANN, BOB, CYD)])
        final = folder(harness.directory / "source", "ann bob")
        code, report = data(node, "import", final)
        assert (code, names(report["differences"]), disabled(node, CYD)) == (1, [CYD], [])
        assert data(node, "import", "--yes", final)[0] == 0 and disabled(node, ANN, BOB, CYD) == [CYD]


async def test_a_deleted_user_of_an_import_without_a_record_is_named_also_after_a_login(harness: Harness) -> None:
    async with harness.node() as node:
        site = prepare(node)
        call(node, "import", records=[{"owner": it, "data": {"user": {"password": PASSWORD}}} for it in (ANN, BOB, CYD)])
        assert logs_in(site, BOB) and logs_in(site, CYD)
        code, report = data(node, "import", folder(harness.directory / "source", "ann bob"))
        assert (code, names(report["differences"]), disabled(node, CYD)) == (1, [CYD], [])


def test_a_cluster_at_level_5_cannot_follow_the_source_and_the_report_says_so(harness: Harness) -> None:
    source = folder(harness.directory / "source", "ann", {"board": {ANN: "owner"}})
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = start_at_level(ChatCluster, cluster)
        prepare(node)
        assert data(node, "import", source)[0] == 0
        code, report = data(node, "import", source)
        assert (code, names(report["differences"])) == (1, [BOARD])


async def test_the_dry_run_counts_what_is_at_other_servers(harness: Harness) -> None:
    source = harness.directory / "source.xml"
    roster = "".join(f"<item jid='{it}' subscription='both'/>" for it in (BOB, f"x@cb1.{DOMAIN}", "a@far.test", "b@Far.test"))
    marks = "".join(f"<conference jid='{it}'/>" for it in (BOARD, "hall@rooms.far.test"))
    private = f"<query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>{marks}</storage></query>"
    user = f"<user name='ann' password='{PASSWORD}'><query xmlns='jabber:iq:roster'>{roster}</query>{private}</user>"
    source.write_text(f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'>{user}</host></server-data>")
    room = {ANN: "owner", DOMAIN: "admin", "a@far.test": "member", "spam@far.test": "outcast"}
    rooms = folder(harness.directory / "rooms", "bob", {"board": room})
    async with harness.node() as node:
        prepare(node)
        call(node, "put_bridge", name="cb1")
        code, report = data(node, "import", "--dry-run", source, rooms)
        assert report["other_servers"] == {"contacts": {"far.test": 2}, "bookmarks": {"rooms.far.test": 1}, "room members": {"far.test": 1}}
        assert (code, names(report["differences"])) == (1, [f"{BOARD}: {DOMAIN}"])
