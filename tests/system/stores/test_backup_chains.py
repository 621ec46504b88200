"""Incremental backups of real clusters: what they write, when a chain ends, what `backup verify` finds, and what a restore brings back."""

import base64
import json
import random
import shutil
import subprocess
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from harness import CEILING, Node, eventually, need, wait_until
from postgres import postgres
from test_embedded_store import StoreCluster, archive, aside, configured, say
from test_postgresql import arrive, move, rows
from test_store import BUCKET, mock
from test_store import xmpp as with_bucket

pytestmark = pytest.mark.harms


@pytest.fixture(scope="module")
def cluster() -> Iterator[StoreCluster]:
    with configured() as made:
        first = made.form("original").nodes[0]
        first.ask("set_chat", {})
        (made.directory / "recipient").write_text(first.xmpp("backup", "key", made.directory / "key")["recipient"])
        yield made


def backup(cluster: StoreCluster, place: Path, *options: object, at: int = 0) -> dict:
    recipient = (cluster.directory / "recipient").read_text()
    return cluster.nodes[at].xmpp("backup", "--incremental", "--recipient", recipient, *options, place)


def name(made: dict) -> str:
    return made["place"].rsplit("/", 1)[1]


def verify(host: Node, *arguments: object) -> list[str]:
    """The status of each backup, the oldest first."""
    done = host.run(host.binaries / "xmpp", "-o", "json", "backup", "verify", *arguments)
    found = [it["status"] for it in json.loads(done.stdout)["backups"].values()]
    assert done.returncode == (set(found) != {"ok"}), done
    return found


def texts(count: int) -> list[str]:
    return [base64.b64encode(random.randbytes(3000)).decode() for _ in range(count)]


async def chat(cluster: StoreCluster, users: list[str], bodies: list[str]) -> None:
    await say(await cluster.login(users[0], cluster.nodes[0]), users[1], bodies)
    await aside(cluster.drain)


async def test_any_member_continues_a_chain_and_its_restore_has_no_erased_data(cluster: StoreCluster, tmp_path: Path) -> None:
    users, leavers, sent = cluster.users(), cluster.users(), texts(202)
    await chat(cluster, leavers, ["unforgettable"] * 5)
    await chat(cluster, users, sent[:200])
    # Up to 64 KiB of offline messages wait in memory, and each backup has the whole state.
    cluster.nodes[0].ask("delete_offline_messages", {"name": users[1]})
    await aside(cluster.drain)
    full = await aside(backup, cluster, tmp_path)
    await chat(cluster, users, sent[200:])
    second = await aside(lambda: backup(cluster, tmp_path, at=1))
    assert "no previous backup" in full["full_reason"] and second["parent"] == name(full)
    assert Path(second["place"]).stat().st_size <= 0.03 * Path(full["place"]).stat().st_size
    for user in leavers:
        cluster.nodes[0].ask("remove_user", {"name": user})
    await aside(cluster.drain)
    third = await aside(lambda: backup(cluster, tmp_path, "--keep", 1, at=2))
    assert third["parent"] == name(second) and "removed" not in third
    key = cluster.directory / "key"
    assert verify(cluster.nodes[0], tmp_path, "--identity", key) == ["ok"] * 3

    with configured(1) as twin:
        (host,) = twin.nodes
        await aside(host.start)
        done = await aside(host.run, host.binaries / "xmpp", "--socket", host.socket, "restore", tmp_path, "--identity", key, "--progress")
        assert done.returncode == 0 and "restoring the backup: " in done.stderr, done
        monitored = host.status()["backups"]
        assert (monitored["max_age_seconds"], monitored["failed"], monitored.get("last_success")) == (36 * 3600, False, None)
        assert await archive(await twin.login(users[1], host)) == sent
        assert not {it.partition("@")[0] for it in leavers} & {it["name"] for it in host.xmpp("user", "list")}
        await eventually(lambda: not twin.with_text("unforgettable"), "the erased text is in no file")
        # A restored cluster begins a chain of its own, and leaves that of its original alone.
        own = host.xmpp("backup", "--incremental", "--keep", 1, "--recipient", (cluster.directory / "recipient").read_text(), tmp_path)
        assert "parent" not in own and len(list(tmp_path.iterdir())) == 4


async def test_a_chain_continues_after_its_last_records_were_erased(cluster: StoreCluster, tmp_path: Path) -> None:
    leavers = cluster.users()
    await chat(cluster, leavers, ["short-lived"] * 80)
    full = await aside(backup, cluster, tmp_path)

    for user in leavers:
        cluster.nodes[0].ask("remove_user", {"name": user})
    await aside(cluster.drain)
    second = await aside(backup, cluster, tmp_path)
    assert second.get("parent") == name(full), second


def test_a_restore_lists_the_accounts_that_can_log_in(cluster: StoreCluster, tmp_path: Path) -> None:
    host, (enabled, disabled) = cluster.nodes[0], cluster.users()
    host.ask("put_web_account", {"name": "former", "password": "a long password", "role": "admin"})
    host.ask("disable_user", {"name": disabled})
    file, report = backup(cluster, tmp_path)["place"], tmp_path / "report"

    with configured(1) as twin:
        (empty,) = twin.nodes
        empty.start()
        command = ["--socket", empty.socket, "restore", file, "--identity", cluster.directory / "key"]
        said = empty.run(empty.binaries / "xmpp", *command, XMPP_BACKUP_REPORT=str(report)).stdout
        assert "backups" not in empty.status(), "a single file is no sign of a schedule"
    assert "1 web administrator(s):\n    former\n" in said and enabled in said and disabled not in said, said
    assert "1 web administrator(s) (former)" in report.read_text()


def test_the_command_of_the_manual_decrypts_each_kind_of_file(cluster: StoreCluster, tmp_path: Path) -> None:
    need("age")
    host, manual = cluster.nodes[0], Path(__file__).resolve().parents[3] / "docs/reference/backups.md"
    (script,) = (it.removeprefix("sh\n") for it in manual.read_text().split("```") if "age --decrypt" in it)
    files = [backup(cluster, tmp_path)["place"] for _ in range(2)] + [tmp_path / "single"]
    host.xmpp("backup", "--recipient", (cluster.directory / "recipient").read_text(), files[-1])

    for file in files:
        line = script.replace("xmpp.backup", str(file)).replace("backup.key", str(cluster.directory / "key"))
        done = subprocess.run(["sh", "-ec", line], capture_output=True, check=True, timeout=CEILING)
        assert b'"sealing_key"' in done.stdout and not done.stderr


@pytest.mark.parametrize("harm", ["missing", "changed", "truncated"])
def test_a_broken_chain_is_named_refused_and_replaced(cluster: StoreCluster, tmp_path: Path, harm: str) -> None:
    made = [backup(cluster, tmp_path) for _ in range(3)]
    middle, host, key = Path(made[1]["place"]), cluster.nodes[0], cluster.directory / "key"
    content = bytearray(middle.read_bytes())
    content[-200] ^= 1
    middle.write_bytes(content if harm == "changed" else content[:-200])
    if harm == "missing":
        middle.unlink()
    expected = ["ok", "missing" if harm == "missing" else "damaged", "broken_chain"]
    assert verify(host, tmp_path) == verify(host, tmp_path, "--identity", key) == expected
    assert verify(host, made[2]["place"])[-2:] == expected[1:] and verify(host, made[0]["place"]) == ["ok"]
    with configured(1) as twin:
        (empty,) = twin.nodes
        empty.start()
        with pytest.raises(ValueError, match=f"cannot be used: {middle.name}"):
            empty.printed(f"restore {tmp_path} --identity {key}")
        empty.printed(f"restore {made[0]['place']} --identity {key}")
    new = backup(cluster, tmp_path, "--keep", 1)
    assert "parent" not in new and middle.name in new["warnings"][0]["problem"]
    assert [it.name for it in tmp_path.iterdir()] == [name(new)]


@pytest.mark.parametrize("chained", [True, False])
def test_keep_counts_only_backups_that_can_be_restored(cluster: StoreCluster, tmp_path: Path, chained: bool) -> None:
    host = cluster.nodes[0]

    def single(*options: object) -> dict:
        return host.xmpp("backup", "--recipient", (cluster.directory / "recipient").read_text(), *options, tmp_path)

    good = [single(), single()]
    broken = [backup(cluster, tmp_path) for _ in range(3)] if chained else [single()]
    damaged = Path(broken[0]["place"])
    content = bytearray(damaged.read_bytes())
    content[content.index(b"\n--- ") + 100] ^= 1
    damaged.write_bytes(content)
    assert verify(host, tmp_path, "--newest") == ["damaged", *["broken_chain"] * (len(broken) - 1)]

    for removed in [], [name(good[0])]:
        made = single("--keep", 3)
        assert made.get("removed", []) == removed and damaged.name in made["warnings"][0]["problem"]
        assert verify(host, tmp_path).count("ok") == 3
    assert verify(host, tmp_path, "--newest") == ["ok"]

    assert "warnings" not in single("--keep", 3)
    assert verify(host, tmp_path) == ["ok"] * 3


def test_a_damaged_chain_in_a_bucket_displaces_no_backup(cluster: StoreCluster, tmp_path: Path) -> None:
    objects, line = {}, f"backup --recipient {(cluster.directory / 'recipient').read_text()} s3://{BUCKET}/xmpp"
    with mock(tmp_path, objects=objects) as store:
        for options in "", " --incremental", " --incremental":
            with_bucket(cluster, line + options, store)
        good, base, _ = objects
        content = bytearray(objects[base])
        content[content.index(b"\n--- ") + 100] ^= 1
        objects[base] = bytes(content)
        code, said = with_bucket(cluster, line + " --incremental --keep 1", store)
    assert code == 1 and good in objects and "needs a damaged file" in said["message"], said


def test_a_damaged_single_backup_in_a_bucket_does_not_count(cluster: StoreCluster, tmp_path: Path) -> None:
    objects, line = {}, f"backup --keep 2 --recipient {(cluster.directory / 'recipient').read_text()} s3://{BUCKET}/xmpp"
    with mock(tmp_path, objects=objects) as store:
        for _ in range(2):
            with_bucket(cluster, line, store)
        good, damaged = objects
        objects[damaged] = objects[damaged][:-16] + bytes(16)
        code, said = with_bucket(cluster, line, store)
    assert code == 0 and good in objects and "cannot be restored" in said["warnings"][0]["problem"], said


@pytest.mark.slow
def test_another_key_or_passphrase_begins_a_new_chain(cluster: StoreCluster, tmp_path: Path) -> None:
    host = cluster.nodes[0]
    other = host.xmpp("backup", "key", tmp_path / "other.key")["recipient"]
    backup(cluster, tmp_path)
    assert "another key" in backup(cluster, tmp_path, "--recipient", other)["full_reason"]
    made = [host.xmpp("backup", "--incremental", "--passphrase-file", "-", tmp_path, given=it) for it in ("one", "one", "two")]
    assert ["parent" in it for it in made] == [False, True, False]
    assert verify(host, tmp_path, "--identity", tmp_path / "other.key") == ["unchecked", "ok", *["unchecked"] * 3]


def test_simultaneous_backups_replace_none_and_form_whole_chains(cluster: StoreCluster, tmp_path: Path) -> None:
    with ThreadPoolExecutor() as pool:
        made = [it for _ in range(2) for it in pool.map(lambda at: name(backup(cluster, tmp_path, at=at)), range(3))]
    assert sorted(made) == sorted(it.name for it in tmp_path.iterdir())
    assert verify(cluster.nodes[0], tmp_path, "--identity", cluster.directory / "key") == ["ok"] * 6


def test_a_single_file_is_verified_with_its_key(cluster: StoreCluster, tmp_path: Path) -> None:
    host, file, key = cluster.nodes[0], tmp_path / "backup", cluster.directory / "key"
    host.xmpp("backup", "--recipient", (cluster.directory / "recipient").read_text(), file)
    assert verify(host, file, "--identity", key) == ["ok"]
    file.write_bytes(file.read_bytes()[:-1])
    assert verify(host, file, "--identity", key) == ["damaged"]


async def test_a_chain_in_a_bucket_is_restored_over_connections_that_break(cluster: StoreCluster, tmp_path: Path) -> None:
    users, sent, objects, place = cluster.users(), [], {}, f"s3://{BUCKET}/xmpp"
    line = f"backup --incremental --recipient {(cluster.directory / 'recipient').read_text()} {place}"
    opened = f"{place} --identity {cluster.directory / 'key'}"
    with mock(tmp_path, objects=objects, longest=100_000) as store, configured(1) as twin:
        for count in range(3):
            sent += texts(20)
            await chat(cluster, users, sent[-20:])
            code, made = await aside(with_bucket, cluster, line, store)
            assert (code, "parent" in made) == (0, count > 0), made
        await aside(twin.nodes[0].start)
        code, said = await aside(with_bucket, twin, f"restore {opened}", store)
        assert code == 0 and await archive(await twin.login(users[1], twin.nodes[0])) == sent, said
        del objects[min(objects)]
        code, said = await aside(with_bucket, cluster, f"backup verify {opened}", store)
        assert (code, [it["status"] for it in said["backups"].values()]) == (1, ["missing", "broken_chain", "broken_chain"]), said


async def test_a_rollback_of_all_directories_begins_a_new_chain(cluster: StoreCluster, tmp_path: Path) -> None:
    with configured(1) as alone:
        (host,) = (await aside(alone.form)).nodes
        shutil.copy(cluster.directory / "recipient", alone.directory)
        host.ask("set_chat", {})
        users, data = alone.users(), host.directory / "data"
        await aside(host.stop)
        shutil.copytree(data, tmp_path / "copy", ignore=shutil.ignore_patterns("*.sock"))
        for reason in "no previous backup", "lost records":
            host.forget()
            shutil.copytree(tmp_path / "copy", data)
            await aside(host.start)
            await aside(alone.settled)
            await chat(alone, users, texts(3))
            assert reason in (await aside(backup, alone, tmp_path))["full_reason"]
            await aside(host.stop)


async def test_a_moved_store_begins_a_new_chain_which_is_restored_into_postgresql(cluster: StoreCluster, tmp_path: Path) -> None:
    users = cluster.users()
    await chat(cluster, users, ["in SQLite"])
    await aside(backup, cluster, tmp_path)
    with postgres(cluster.port + 10) as server, configured(2) as twin:
        original, empty = server.create("chat"), server.create("restored")
        await aside(move, cluster, server)
        await aside(arrive, cluster, "postgresql")
        assert "moved" in (await aside(backup, cluster, tmp_path))["full_reason"]
        await say(await cluster.login(users[0], cluster.nodes[0]), users[1], ["in PostgreSQL"])
        last = await aside(backup, cluster, tmp_path)
        assert "parent" in last
        before = await rows(await cluster.login(users[1], cluster.nodes[0]))

        first, second = twin.nodes

        def restore(url: str) -> dict:
            database = ["--postgresql-url-file", "-", "--postgresql-ca-file", server.authority.certificate]
            return first.xmpp("restore", last["place"], "--identity", cluster.directory / "key", *database, given=url)

        # As a member of a drill on Kubernetes, which may use only a database of its own.
        await aside(first.start, "env", "XMPP_NODE_DRILL_OF=chat/xmpp", first.binaries / "xmpp-node", "--isolated")
        await aside(second.start)
        with pytest.raises(ValueError, match="contains the store of cluster original"):
            await aside(restore, original)
        # A restore that fails after its first rows leaves the database empty.
        whole = Path(last["place"]).with_name(last["parent"])
        content = whole.read_bytes()
        whole.write_bytes(content[: len(content) * 9 // 10])
        with pytest.raises(ValueError, match="truncated"):
            await aside(restore, empty)
        whole.write_bytes(content)
        assert (await aside(restore, empty))["restored_into"] == "postgresql"
        assert not list((first.directory / "data").rglob("store.sqlite"))
        # The operator repeats its settings, which must not begin a move.
        await aside(move, twin, server, "restored")
        assert "moving" not in first.status()["store"]
        await say(await twin.login(users[0], first), users[1], ["only in the twin"])
        await aside(second.join, first)
        await aside(arrive, twin, "postgresql")
        *found, (_, new) = await rows(await twin.login(users[1], second))
        assert (found, new) == (before, "only in the twin")
        assert await rows(await cluster.login(users[1], cluster.nodes[0])) == before

        # Before a cluster goes back to a backup, the operator empties its store, but no other.
        def replacing(url: str, *command: object) -> None:
            database = ["--postgresql-url-file", "-", "--postgresql-ca-file", server.authority.certificate]
            first.xmpp("backup", *command, "--replaces", twin_id, *database, given=url)

        twin_id = first.status()["cluster_id"]
        for host in first, second:
            await aside(host.kill)
        check = ["check-restore", last["place"], "--identity", cluster.directory / "key", "--domain", last["domain"], "--max-level", "99"]
        for command, has_rows in (check, True), (["clear-database"], False), (["clear-database"], False):
            with pytest.raises(ValueError, match="contains the store of cluster original"):
                await aside(replacing, original, *command)
            await aside(replacing, empty, *command)
            assert (int(server.sql("SELECT count(*) FROM xmpp_rows", "restored")) > 0) == has_rows

        await aside(move, cluster, None)
        await aside(arrive, cluster, "sqlite")


def test_a_recovery_begins_a_new_chain(cluster: StoreCluster, tmp_path: Path) -> None:
    backup(cluster, tmp_path)
    survivor, *lost = cluster.nodes
    for host in lost:
        host.kill()
    wait_until(lambda: survivor.printed("cluster recover --yes"), "the survivor continues alone", 30)
    assert "recovered" in backup(cluster, tmp_path)["full_reason"]
    assert "parent" in backup(cluster, tmp_path)
