"""People move here from Debian's Prosody and ejabberd, and back. Their clients see the same on both servers."""

import asyncio
import json
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest

import belongings
import feeds
import former_servers
from belongings import ANN, BOB, CAT, DAN, fill, seen
from former_servers import DOMAIN, FEEDS, PASSWORD, ROOMS, Client, Former, Site, site_of
from harness import Harness, Node, need
from mariadb import mariadb
from postgres import postgres

SCHEMAS = Path("/usr/share/ejabberd/sql")
Seen = dict[str, object]


def data(node: Node, *arguments: object, given: bytes = b"") -> tuple[int, dict]:
    """The exit code of `xmpp data`, and its report or its error."""
    command = [node.binaries / "xmpp", "--socket", node.socket, "-o", "json", "data", *arguments]
    done = subprocess.run(command, input=given, capture_output=True, timeout=100)
    return done.returncode, json.loads(done.stdout or done.stderr)


def prepare(node: Node, pubsub: bool = False) -> Site:
    node.xmpp("room", "serve")
    node.xmpp("chat", "enable")
    if pubsub:
        node.xmpp("chat", "set", "--with", "pubsub")
    return site_of(node.client_direct[1], node.ca)


def arrive(node: Node, *source: object, lacking: tuple[str, ...] = ()) -> None:
    """Imports twice. `lacking` has a part of each reason for which something is left out."""
    for _ in range(2):
        code, report = data(node, "import", *source)
        reasons = sorted(report["left_out"])
        assert len(reasons) == len(lacking) and all(part in it for part, it in zip(lacking, reasons, strict=True)), report
        assert code == bool(lacking)


def without(before: Seen, *names: str) -> Seen:
    return {name: value for name, value in before.items() if name not in names}


@pytest.fixture(scope="module")
def prosody(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Seen]:
    """A copy of its data folder, and what its clients have seen."""
    directory = tmp_path_factory.mktemp("prosody")
    with former_servers.prosody(directory / "live") as server:
        fill(server.site)
        feeds.fill(server.site)
        shutil.copytree(server.directory, directory / "data")
        return directory / "data", seen(server.site)


def fill_ejabberd(server: Former, export: Callable[[], object]) -> Seen:
    fill(server.site)
    feeds.fill(server.site)
    export()
    before = seen(server.site)
    # ejabberd tells a sender its own address in an anonymous room. Here the archive does not have it.
    before["room"]["archive"] = [(*it[:-1], []) for it in before["room"]["archive"]]
    return before


@pytest.fixture(scope="module")
def ejabberd(tmp_path_factory: pytest.TempPathFactory) -> tuple[Path, Seen]:
    """A folder with its `dump` and its XEP-0227 in `pie`, and what its clients have seen."""
    directory = tmp_path_factory.mktemp("ejabberd")
    (directory / "pie").mkdir()
    with former_servers.ejabberd(directory / "live") as server:

        def export() -> None:
            server.command("dump", file=str(directory / "dump"))
            server.command("export_piefxis", dir=str(directory / "pie"))

        return directory, fill_ejabberd(server, export)


async def test_prosodys_folder_brings_everything(harness: Harness, prosody: tuple[Path, Seen]) -> None:
    folder, before = prosody
    assert [len(it) for it in before["archives"]] == [12, 9, 3, 0] and len(before["room"]["archive"]) == 3
    async with harness.node() as node:
        site = prepare(node)
        arrive(node, folder, lacking=("nodes of a pubsub service",))
        node.xmpp("chat", "set", "--with", "pubsub")
        arrive(node, folder)
        feeds.check(site)
        assert seen(site) == before
        # What people have changed stays.
        Client(site, ANN).set(f"<query xmlns='jabber:iq:roster'><item jid='{BOB}' name='Bobby'/></query>")
        packed = subprocess.run(["tar", "cz", "-C", folder.parent, folder.name], capture_output=True, check=True).stdout
        assert data(node, "import", "-", given=packed)[0] == 0
        after = seen(site)
        assert after["rosters"][0][BOB][0] == "Bobby" and without(after, "rosters") == without(before, "rosters")


async def test_a_later_import_gives_a_removed_users_nodes_to_nobody(harness: Harness, prosody: tuple[Path, Seen], tmp_path: Path) -> None:
    folder = shutil.copytree(prosody[0], tmp_path / "source")
    async with harness.node() as node:
        site = prepare(node, pubsub=True)
        arrive(node, folder)
        node.ask("remove_user", {"name": ANN})
        node.user("ann", PASSWORD)
        node.ask("remove_pubsub_node", {"node": feeds.NEWS})
        next(folder.glob(f"*/pubsub_nodes/{feeds.STAFF}.dat")).unlink()

        differences = data(node, "import", folder)[1]["differences"]
        assert [it.split()[2] for it in differences if it.startswith("pubsub nodes")] == ["kept", "left"], differences

        # These items need several pages.
        data(node, "import", "--current", folder)
        assert data(node, "export", "--domain", FEEDS, tmp_path / "without.xml")[1]["found"]["pubsub items"] == 2
        data(node, "import", "--current", "--include-erased", folder)
        for key in range(5):
            feeds.publish(Client(site, CAT), feeds.NEWS, str(key), "x" * 200_000)
        report = data(node, "export", "--domain", FEEDS, tmp_path / "feeds.xml")[1]
        assert report["found"] == {"pubsub nodes": 2, "pubsub items": 9} and ANN not in (tmp_path / "feeds.xml").read_text()

        ghost = "ghost@" + ANN.partition("@")[2]
        feed = {"name": "late", "roles": {"owners": [CAT], "publishers": []}, "members": [ghost], "subscribers": [CAT, ghost]}
        skipped = node.ask("import", {"records": [{"owner": FEEDS, "data": {"node": feed}}]})["left_out"]
        assert sum("its user does not exist" in it["reason"] for it in skipped) == 1, skipped


async def test_prosodys_xep_0227_brings_all_that_it_has(harness: Harness, prosody: tuple[Path, Seen], tmp_path: Path) -> None:
    folder, before = prosody
    (tmp_path / "pie").mkdir()
    former_servers.migrate(folder, tmp_path / "pie", "internal", "xep0227")
    async with harness.node() as node:
        site = prepare(node)
        arrive(node, tmp_path / "pie")
        absent = "blocked", "waiting", "room", "preferences"
        assert without(seen(site, waiting=0), *absent) == without(before, *absent)


async def test_ejabberds_dump_brings_everything(harness: Harness, ejabberd: tuple[Path, Seen]) -> None:
    folder, before = ejabberd
    async with harness.node() as node:
        site = prepare(node, pubsub=True)
        arrive(node, folder / "dump", lacking=("last activity",))
        feeds.check(site)
        assert seen(site) == before


async def test_ejabberds_xep_0227_brings_all_that_it_has(harness: Harness, ejabberd: tuple[Path, Seen]) -> None:
    folder, before = ejabberd
    async with harness.node() as node:
        site = prepare(node)
        arrive(node, folder / "pie")
        absent = "pep", "archives", "room", "preferences"
        assert without(seen(site), *absent) == without(before, *absent)


async def moves_from_sql(harness: Harness, settings: dict, export: Callable[[Path], object], *options: str) -> None:
    source = harness.directory / "export"
    with former_servers.ejabberd(harness.directory / "ejabberd", settings) as server:
        before = fill_ejabberd(server, lambda: export(source))
    async with harness.node() as node:
        site = prepare(node, pubsub=True)
        arrive(node, source, *options, lacking=("last activity",))
        feeds.check(site)
        assert seen(site) == before


@pytest.mark.parametrize("is_new", [False, pytest.param(True, marks=pytest.mark.slow)])
async def test_ejabberds_sqlite_brings_everything(harness: Harness, is_new: bool) -> None:
    path = harness.directory / "live.sqlite"
    settings = {"sql_type": "sqlite", "sql_database": str(path), "new_sql_schema": is_new}
    await moves_from_sql(harness, settings, lambda to: shutil.copy(path, to), *[] if is_new else ["--database-domain", DOMAIN])


@pytest.mark.parametrize("is_new", [True, pytest.param(False, marks=pytest.mark.slow)])
async def test_ejabberds_postgresql_brings_everything(harness: Harness, is_new: bool) -> None:
    need("ejabberdctl")
    with postgres(harness.port + 10) as server:
        server.create("ejabberd")
        server.sql("SET ROLE xmpp; " + (SCHEMAS / ("pg.new.sql" if is_new else "pg.sql")).read_text(), "ejabberd")
        settings = {"sql_type": "pgsql", "sql_server": "127.0.0.1", "sql_port": server.port, "sql_database": "ejabberd"}
        settings |= {"sql_username": "xmpp", "sql_password": server.password, "new_sql_schema": is_new}
        options = [] if is_new else ["--database-domain", DOMAIN]
        await moves_from_sql(harness, settings, lambda to: to.write_text(server.run("pg_dump", "ejabberd")), *options)


@pytest.mark.slow
@pytest.mark.parametrize("is_new", [True, False])
async def test_ejabberds_mariadb_brings_everything(harness: Harness, is_new: bool) -> None:
    need("ejabberdctl")
    with mariadb(harness.port + 10, SCHEMAS / ("mysql.new.sql" if is_new else "mysql.sql")) as dump:
        settings = {"sql_type": "mysql", "sql_server": "127.0.0.1", "sql_port": harness.port + 10, "sql_database": "ejabberd"}
        settings |= {"sql_username": "ejabberd", "sql_password": "of the test", "new_sql_schema": is_new}
        await moves_from_sql(harness, settings, dump, *[] if is_new else ["--database-domain", DOMAIN])


async def test_nothing_changes_until_the_source_is_whole_and_the_cluster_ready(harness: Harness, ejabberd: tuple[Path, Seen]) -> None:
    dump, cut = ejabberd[0] / "dump", harness.directory / "cut"
    contacts, more = "".join(f"<item jid='{it}@other.test'/>" for it in range(900)), harness.directory / "more.xml"
    roster = f"<user name='ann'><query xmlns='jabber:iq:roster'>{contacts}</query></user>"
    more.write_text(f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'>{roster}</host></server-data>")
    cut.write_bytes(dump.read_bytes()[:-40])
    async with harness.node(clients="users = 3") as node:
        code, error = data(node, "import", cut)
        assert code == 2 and f"{cut}, line " in error["message"] and "truncated" in error["message"]
        node.xmpp("cluster", "limits", "--budget", "roster=64KiB")
        advised = []
        while len((steps := data(node, "import", "--dry-run", dump, more)[1]["steps"])) > 1:
            code, error = data(node, "import", dump, more)
            assert code == 2 and all(it["fix"] in error["message"] for it in steps) and node.xmpp("user", "list") == []
            for command in [it["fix"] for it in steps if it["fix"].startswith("xmpp ")]:
                assert command not in advised
                advised.append(command)
                node.xmpp(*command.split()[1:])
        assert [it.split()[1] for it in advised] == ["room", "chat", "cluster"] and "clients.users to 5 " in steps[0]["fix"]
        code, report = data(node, "import", "--force", "--domain", DOMAIN, dump, more)
        assert code == 1 and any("clients.users" in it and note["examples"] == [DAN] for it, note in report["left_out"].items()), report
        assert not any("budget" in it for it in report["left_out"]), "the advice was enough"
        assert len(node.xmpp("user", "list")) == 3 and node.xmpp("room", "list")["rooms"] == []


@pytest.mark.parametrize("name", ["export", "export.xml"])
async def test_an_export_comes_back_whole(harness: Harness, prosody: tuple[Path, Seen], name: str) -> None:
    export, (folder, before) = harness.directory / name, prosody
    (harness.directory / "groups").write_text(f"[Staff]\n{BOB}=Bob\n{DAN}\n")
    async with harness.node() as node:
        site = prepare(node, pubsub=True)
        arrive(node, folder, harness.directory / "groups")
        feeds.check(site)
        belongings.say_more(site)
        assert data(node, "export", export)[0] == 0 and data(node, "export", export)[0] == 2
        here = seen(site)
        assert here["rosters"][3][BOB] == ("Bob", "both", None, ["Staff"]) and here["archives"][0][:-1] == before["archives"][0]
        arrive(node, export)
        assert seen(site) == here, "the cluster that has exported gets nothing twice"
    assert {it.stat().st_mode & 0o777 for it in [export, *export.glob("*")] if it.is_file()} == {0o600}
    (second := harness.directory / "second").mkdir()
    async with Harness(second, harness.binaries, harness.port + 10).node() as node:
        site = prepare(node, pubsub=True)
        arrive(node, export)
        feeds.check(site)
        assert seen(site) == here


async def test_prosody_reads_an_export(harness: Harness) -> None:
    export, folder = harness.directory / "export", harness.directory / "prosody"
    async with harness.node() as node:
        site = prepare(node)
        site.add_user = lambda name: node.user(name, PASSWORD)
        await asyncio.to_thread(fill, site)
        assert data(node, "export", "--domain", DOMAIN, export)[0] == 0
        assert data(node, "export", "--user", "ann", harness.directory / "ann")[1]["found"]["users"] == 1
        assert (harness.directory / f"ann/{ANN}.xml").read_text() == (export / f"{ANN}.xml").read_text()
        assert not list(export.glob(f"*{ROOMS}*"))
        before = seen(site)
    folder.mkdir()
    former_servers.migrate(folder, export, "xep0227", "internal")
    with former_servers.prosody(folder) as server:
        absent = "blocked", "waiting", "room", "preferences"
        assert without(seen(server.site, waiting=0), *absent) == without(before, *absent)
