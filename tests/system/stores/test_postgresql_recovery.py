"""PostgreSQL as its administrators operate it: dumps, restores under another name, failovers, and certificates made as its manual shows."""

import shutil
import subprocess
from collections.abc import Iterator

import pytest
from harness import eventually, wait_until
from postgres import Postgres, postgres
from test_embedded_store import StoreCluster, aside, ask, configured, say
from test_postgresql import accept_gap, arrive, move, rows, stored

pytestmark = pytest.mark.harms


@pytest.fixture
def cluster() -> Iterator[StoreCluster]:
    with configured(1) as made:
        yield made.form()


@pytest.fixture
def server(cluster: StoreCluster) -> Iterator[Postgres]:
    with postgres(cluster.port + 10) as made:
        made.create("chat")
        yield made


def begin(cluster: StoreCluster, url: str) -> list[str]:
    """Begins chat in this database, and returns two users."""
    cluster.nodes[0].ask("move_store", {"postgresql": url})
    cluster.nodes[0].ask("set_chat", {})
    arrive(cluster, "postgresql")
    return cluster.users()


def load(server: Postgres, dump: str, database: str) -> None:
    server.run("psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname", database, "--file", dump)


async def history(cluster: StoreCluster, user: str) -> list[str]:
    return [body for _, body in await rows(await cluster.login(user, cluster.nodes[0]))]


async def test_a_whole_dump_loses_nothing_and_an_older_one_elsewhere_has_a_gap(cluster: StoreCluster, server: Postgres) -> None:
    (host,), (ann, eve) = cluster.nodes, await aside(begin, cluster, server.url("chat"))
    await say(await cluster.login(eve, host), eve, ["private"])
    await say(await cluster.login(ann, host), ann, ["old"])
    await eventually(lambda: stored(server, "old"), "the rows are committed")
    server.run("pg_dump", "--file=older.sql", "chat")
    host.ask("remove_user", {"name": eve})
    await say(await cluster.login(ann, host), ann, ["new"])
    await aside(cluster.drain)
    server.run("pg_dump", "--file=whole.sql", "chat")

    server.sql("DROP DATABASE chat (FORCE)")
    server.create("chat")
    await say(await cluster.login(ann, host), ann, ["meanwhile"])
    await eventually(lambda: cluster.state(host) == "gap", "the empty database is noticed", 30)
    # The operator repeats this request whenever it starts.
    await aside(move, cluster, server)
    load(server, "whole.sql", "chat")
    await aside(arrive, cluster, "postgresql")
    assert await history(cluster, ann) == ["old", "new", "meanwhile"]

    # The URL may even change before the dump is loaded.
    await aside(cluster.drain)
    server.sql("ALTER DATABASE chat ALLOW_CONNECTIONS false")
    server.sql("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = 'chat'")
    server.create("restored")
    await aside(move, cluster, server, "restored")
    await eventually(lambda: cluster.state(host) == "failed", "the server is lost", 30)
    load(server, "older.sql", "restored")
    await eventually(lambda: cluster.state(host) == "gap", "the copy is taken", 30)
    assert "Moderated or retracted messages may reappear" in await aside(accept_gap, cluster, host)
    await aside(arrive, cluster, "postgresql")
    assert await history(cluster, ann) == ["old"]
    private = "SELECT count(*) FROM xmpp_rows WHERE position('private' IN data) > 0"
    await eventually(lambda: server.sql(private, "restored") == "0", "the removed user is erased again")


async def test_certificates_as_the_manual_of_postgresql_makes_them(cluster: StoreCluster, server: Postgres) -> None:
    def openssl(line: str) -> None:
        subprocess.run(["openssl", *line.split()], cwd=server.directory, check=True, capture_output=True)

    openssl("req -new -noenc -x509 -subj /CN=localhost -keyout own.key -out own.crt")
    openssl("req -new -noenc -subj /CN=localhost -keyout issued.key -out issued.csr")
    openssl("x509 -req -in issued.csr -CA ca.crt -CAkey ca.key -out issued.crt")
    (server.directory / "leaf.cnf").write_text("basicConstraints=CA:FALSE\n")
    openssl("x509 -req -in issued.csr -CA ca.crt -CAkey ca.key -out common.crt -extfile leaf.cnf")
    text = subprocess.run(["openssl", "x509", "-text", "-in", server.directory / "issued.crt"], check=True, capture_output=True).stdout
    version_1 = "subjectAltName" if b"Version: 1" in text else None
    for certificate, key, cases in [
        ("own", "own", [("localhost", "", "own", None), ("127.0.0.1", "", "own", "only for"), ("localhost", "", "ca", "marked as a CA")]),
        ("common", "issued", [("localhost", "", "ca", None), ("127.0.0.1", "", "ca", "only for"), ("localhost", "", "own", "Issuer")]),
        (
            "issued",
            "issued",
            [
                ("localhost", "?sslmode=require", None, None),
                ("localhost", "?sslmode=require&ssl_max_protocol_version=TLSv1.2", None, None),
                ("localhost", "", "ca", version_1),
            ],
        ),
    ]:
        shutil.copyfile(server.directory / f"{certificate}.crt", server.directory / "server.crt")
        shutil.copyfile(server.directory / f"{key}.key", server.directory / "server.key")
        server.crash()
        server.start()
        for name, parameters, ca, refusal in cases:
            fields = {"postgresql": server.url("chat", name) + parameters, "ca": ca and (server.directory / f"{ca}.crt").read_text()}
            if refusal is None:
                cluster.nodes[0].ask("move_store", fields)
            else:
                with pytest.raises(ValueError, match=refusal):
                    cluster.nodes[0].ask("move_store", fields)


async def test_a_database_that_was_not_copied_keeps_its_rows_and_can_return(cluster: StoreCluster, server: Postgres) -> None:
    (host,), (ann, _) = cluster.nodes, await aside(begin, cluster, server.url("chat"))
    await say(await cluster.login(ann, host), ann, ["only copy"])
    await aside(cluster.drain)
    server.crash()
    await aside(move, cluster, None)
    assert "not emptied" in await aside(accept_gap, cluster, host)
    server.start()
    await aside(arrive, cluster, "sqlite")
    await say(await cluster.login(ann, host), ann, ["meanwhile"])
    assert await history(cluster, ann) == ["meanwhile"] and stored(server, "only copy")
    await aside(cluster.drain)
    await aside(move, cluster, server)
    await aside(arrive, cluster, "postgresql")
    assert await history(cluster, ann) == ["only copy", "meanwhile"]


async def test_another_schema_of_the_same_database_gets_a_copy(cluster: StoreCluster, server: Postgres) -> None:
    (host,), (ann, _) = cluster.nodes, await aside(begin, cluster, server.url("chat"))
    await say(await cluster.login(ann, host), ann, ["moved"])
    await aside(cluster.drain)
    server.sql("CREATE SCHEMA other AUTHORIZATION xmpp", "chat")
    host.ask("move_store", {"postgresql": server.url("chat") + "?options=-csearch_path%3Dother"})
    await aside(arrive, cluster, "postgresql")
    assert await history(cluster, ann) == ["moved"] and not stored(server, "moved")


@pytest.mark.slow
async def test_a_former_primary_gives_no_partial_history(cluster: StoreCluster, server: Postgres) -> None:
    with postgres(server.port + 1) as standby:
        standby.crash()
        settings = (standby.directory / "data/postgresql.auto.conf").read_text()
        shutil.rmtree(standby.directory / "data")
        standby.run("pg_basebackup", f"--host={server.directory}", f"--port={server.port}", "--pgdata=data", "-R", "--checkpoint=fast")
        with (standby.directory / "data/postgresql.auto.conf").open("a") as file:
            file.write(settings)
        standby.start()
        url = server.url("chat").replace("/chat", f",localhost:{standby.port}/chat")
        (host,), (ann, _) = cluster.nodes, await aside(begin, cluster, url)
        await say(await cluster.login(ann, host), ann, ["before"])
        await eventually(lambda: stored(standby, "before"), "the standby has the row")

        # The standby lags by a message, which the journal still has.
        standby.crash()
        await say(await cluster.login(ann, host), ann, ["lagged"])
        await eventually(lambda: stored(server, "lagged"), "the primary has the row")
        server.crash()
        standby.start()
        standby.run("pg_ctl", "promote")
        await say(await cluster.login(ann, host), ann, ["after"])
        await aside(cluster.drain)

        standby.crash()
        server.start()
        await aside(wait_until, lambda: "another host may have them" in host.status()["store"]["cause"], "the gap is named", 30)
        ask(client := await cluster.login(ann, host))
        assert (await client.next(20)).get("type") == "error"
        standby.start()
        await aside(arrive, cluster, "postgresql")
        assert await history(cluster, ann) == ["before", "lagged", "after"]
