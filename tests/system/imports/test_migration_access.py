"""Imports give no access back unasked."""

import json
import os
import pty
import subprocess
from pathlib import Path
from xml.etree import ElementTree

from admin_api import call
from former_servers import DOMAIN, PASSWORD, ROOMS
from harness import CEILING, Harness, Node
from test_migration import data, prepare
from test_migration_repeats import ANN, BOARD, BOB, CYD, DAN, disabled, enters, folder, logs_in, names


def diary(*members: str) -> str:
    listed = "".join(f'["{it}"] = "member";' for it in members)
    return f'["diary"] = {{ ["name"] = "diary"; ["config"] = {{ ["access_model"] = "whitelist"; }}; ["affiliations"] = {{ {listed} }}; }};'


def exported(node: Node, owner: str, kind: str) -> dict:
    (found,) = (it["data"][kind] for it in call(node, "export", owner=owner)["records"] if kind in it["data"])
    return found


def import_at_terminal(node: Node, source: Path, answer: str) -> int:
    controller, terminal = pty.openpty()
    os.write(controller, f"{answer}\n".encode())
    command = [node.binaries / "xmpp", "--socket", node.socket, "data", "import", source]
    done = subprocess.run(command, stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL, timeout=CEILING)
    os.close(controller)
    os.close(terminal)
    return done.returncode


async def test_an_older_export_gives_access_back_only_after_a_confirmation(harness: Harness) -> None:
    rooms = {"board": {ANN: "owner", BOB: "member"}, "gone": {ANN: "owner"}}
    trial = folder(harness.directory / "trial", "ann bob cyd dan", rooms, pep_cyd=diary(BOB))
    rooms = {"board": {ANN: "owner", BOB: "outcast"}}
    final = folder(harness.directory / "final", "bob cyd", rooms, accounts_ann='["password"] = "a newer one";', pep_cyd=diary())
    async with harness.node() as node:
        site = prepare(node)

        def access() -> list[bool]:
            has_room = len(node.xmpp("room", "list")["rooms"]) == 2
            return [logs_in(site, ANN), logs_in(site, DAN), enters(site, BOB), BOB in exported(node, CYD, "node")["members"], has_room]

        assert data(node, "import", trial)[0] == 0
        done = node.run(node.binaries / "xmpp", "--socket", node.socket, "data", "import", final)
        assert done.returncode == 0 and f"has disabled 1 user(s), because the source no longer has them: {DAN}" in done.stderr, done

        code, report = data(node, "import", trial)
        assert (code, report["changes"]) == (1, {})
        assert [it.split(" (")[0] for it in names(report["differences"])] == [ANN, f"{BOARD}: {BOB}", f"{CYD}: diary", DAN, f"gone@{ROOMS}"]
        assert import_at_terminal(node, trial, "no") != 0 and access() == [False] * 5
        assert import_at_terminal(node, trial, "grant") == 0 and access() == [True] * 5


async def test_the_date_of_its_files_shows_that_an_export_is_older(harness: Harness) -> None:
    older = folder(harness.directory / "older", "bob cyd", accounts_ann='["password"] = "a leaked one";')
    for file in older.rglob("*.dat"):
        os.utime(file, (1_600_000_000,) * 2)
    packed = subprocess.check_output(["tar", "-C", older, "-c", "."])
    async with harness.node() as node:
        assert data(node, "import", folder(harness.directory / "final", "ann bob dan"))[0] == 0
        for source in older, "-":
            code, report = data(node, "import", source, given=packed)
            assert (code, report["new_users"], disabled(node, DAN)) == (1, 0, [])
            assert names(report["differences"]) == [ANN, CYD, f"{DAN} (cluster: present, source: absent)"]
        assert data(node, "import", "--yes", "--keep-missing", older)[0] == 0 and disabled(node, CYD) == []


async def test_a_current_export_lifts_a_ban_but_may_not_lack_most_users(harness: Harness) -> None:
    whole = folder(harness.directory / "whole", "ann bob cyd dan eve", {"board": {ANN: "owner", BOB: "outcast"}})
    partial = folder(harness.directory / "partial", "ann bob", {"board": {ANN: "owner", BOB: "member"}})
    async with harness.node() as node:
        prepare(node)
        assert data(node, "import", whole)[0] == 0
        assert data(node, "import", "--current", partial)[0] == 1
        assert "outcast" not in str(exported(node, BOARD, "room")) and disabled(node, CYD) == []


async def test_the_new_user_of_a_name_enters_no_whitelist(harness: Harness) -> None:
    path = harness.directory / "source"
    async with harness.node() as node:
        prepare(node)
        assert data(node, "import", folder(path, "ann bob cyd dan", pep_ann=diary()))[0] == 0
        call(node, "remove_user", name="dan")
        node.user("dan", PASSWORD)

        _, report = data(node, "import", folder(path, "ann bob cyd dan", pep_ann=diary(CYD, DAN), pep_bob=diary(CYD, DAN)))
        assert names(report["differences"]) == [f"{ANN}: diary: {DAN}", f"{BOB}: diary: {DAN}", DAN]
        assert [exported(node, it, "node")["members"] for it in (ANN, BOB)] == [[CYD], [CYD]]


async def test_a_freed_name_gets_rights_only_if_its_user_returns(harness: Harness) -> None:
    path = harness.directory / "source"
    async with harness.node() as node:
        prepare(node)
        assert data(node, "import", folder(path, "ann bob cyd dan eve fay gus hal"))[0] == 0
        for name in "bob", "cyd", "dan":
            call(node, "remove_user", name=name)
        node.printed("user rename eve bob --yes")

        room = {ANN: "owner"} | dict.fromkeys((BOB, CYD, DAN), "member")
        data(node, "import", "--include-erased", folder(path, "ann bob dan fay gus hal", {"board": room}, pep_ann=diary(BOB, CYD, DAN)))
        assert list(exported(node, BOARD, "room")["affiliations"]) == [ANN, DAN]
        assert exported(node, ANN, "node")["members"] == [DAN]


async def test_the_report_names_a_user_whom_apps_would_confuse_with_another(harness: Harness) -> None:
    twin, source = f"straße@{DOMAIN}", folder(harness.directory / "source", "strasse stra%c3%9fe")
    async with harness.node() as node:
        assert names(data(node, "import", "--dry-run", source)[1]["differences"]) == [twin]
        for _ in range(2):
            code, report = data(node, "import", source)
            assert code == 1 and [(it["examples"], "--rename" in why) for why, it in report["left_out"].items()] == [([twin], True)]
        assert data(node, "import", source, "--rename", f"{twin}=other")[0] == 0


async def test_a_confusable_user_leaves_no_rights_behind(harness: Harness) -> None:
    source = folder(harness.directory / "source", "ann weiss", {"board": {ANN: "owner", f"weiss@{DOMAIN}": "owner"}})
    async with harness.node() as node:
        prepare(node)
        node.user("weiß", PASSWORD)
        assert names(data(node, "import", source)[1]["differences"]) == [f"{BOARD}: weiss@{DOMAIN}"]
        assert exported(node, BOARD, "room")["affiliations"] == {ANN: "owner"}


async def test_an_export_keeps_the_archive_switch_and_the_ban_reasons(harness: Harness) -> None:
    room = {"settings": {"archived": False}, "affiliations": {ANN: "owner", BOB: "outcast"}, "ban_reasons": {BOB: "spam"}}
    async with harness.node() as node:
        prepare(node)
        call(node, "import", records=[{"owner": BOARD, "data": {"room": room}}])
        assert data(node, "export", harness.directory / "all.xml")[0] == 0
        node.xmpp("room", "destroy", "board")

        assert data(node, "import", harness.directory / "all.xml")[0] == 0
        assert data(node, "export", harness.directory / "again.xml")[0] == 0
        found = json.loads(ElementTree.parse(harness.directory / "again.xml").findtext(".//{*}config"))
        assert (found["settings"]["archived"], found["ban_reasons"]) == (False, {BOB: "spam"})
