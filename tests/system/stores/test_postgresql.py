"""The store of three real nodes in PostgreSQL, the moves there and back, and backups of both databases, as archives (XEP-0313) show them."""

import asyncio
import os
import signal
import subprocess
from collections.abc import Awaitable, Iterator
from contextlib import ExitStack

import pytest
from harness import Node, Stream, contents, eventually, wait_until
from postgres import Postgres, postgres
from test_embedded_store import MAM, RSM, StoreCluster, aside, configured, say

pytestmark = pytest.mark.harms


@pytest.fixture(scope="module")
def cluster() -> Iterator[StoreCluster]:
    with configured() as made:
        yield made.form("original")


@pytest.fixture(scope="module")
def server(cluster: StoreCluster) -> Iterator[Postgres]:
    with postgres(cluster.port + 10) as made:
        made.create("chat")
        yield made


def move(cluster: StoreCluster, server: Postgres | None, database: str = "chat", at: Node | None = None) -> None:
    fields = {"postgresql": server.url(database), "ca": server.authority.certificate.read_text()} if server else {}
    (at or cluster.nodes[0]).ask("move_store", fields)


def arrive(cluster: StoreCluster, backend: str, hosts: list[Node] | None = None) -> None:
    """Waits until the move is over, and the former database is empty."""

    def is_there() -> bool:
        for host in hosts or cluster.nodes:
            store = host.status()["store"]
            assert (store["backend"], store["state"]) == (backend, "complete") and not {"moving", "cause"} & set(store), store
            assert (host.directory / "data/store/store.sqlite").exists() == (backend == "sqlite")
        return True

    wait_until(is_there, f"the store is in {backend}", 60)


def accept_gap(cluster: StoreCluster, host: Node) -> str:
    """It is refused until the other members have told this one that they lack the records too."""
    return wait_until(lambda: host.printed("store accept-gap --yes"), "the gap is accepted", 30)


async def use(cluster: StoreCluster, server: Postgres | None) -> list[str]:
    """Has the store in this database, whichever test ran before, and returns two new users."""
    await aside(move, cluster, server)
    cluster.nodes[0].ask("set_chat", {})
    await aside(arrive, cluster, "postgresql" if server else "sqlite")
    return cluster.users()


async def rows(stream: Stream) -> list[tuple[str, str]]:
    """The ids and bodies of a whole archive."""
    found = []
    while True:
        after = f"<after>{found[-1][0]}</after>" if found else ""
        stream.send(f"<iq type='set' id='mam'><query xmlns='{MAM}'><set xmlns='{RSM}'><max>100</max>{after}</set></query></iq>")
        while (answer := await stream.next(within=20)).get("id") != "mam":
            if (result := answer.find(f"{{{MAM}}}result")) is not None:
                found.append((result.get("id"), result.findtext(".//{jabber:client}body")))
        assert answer.get("type") == "result"
        if answer.find(f"{{{MAM}}}fin").get("complete") == "true":
            return found


async def has_everywhere(cluster: StoreCluster, user: str, bodies: list[str]) -> None:
    for host in cluster.nodes:
        assert [body for _, body in await rows(await cluster.login(user, host))] == bodies, host.name


async def talk(stream: Stream, to: str, sent: list[str], during: Awaitable[object]) -> None:
    """Sends messages until the work is done."""
    work = asyncio.ensure_future(during)
    while not work.done():
        sent += (bodies := [f"{len(sent) + number} {'x' * 500}" for number in range(2)])
        await say(stream, to, bodies)
        await asyncio.wait([work], timeout=0.1)
    await work


def stored(server: Postgres, text: str) -> int:
    return int(server.sql(f"SELECT count(*) FROM xmpp_rows WHERE position('{text}' IN data) > 0", "chat"))


async def test_a_server_is_checked_and_a_cluster_without_a_store_begins_there(cluster: StoreCluster, server: Postgres) -> None:
    host, ca, url = cluster.nodes[1], server.authority.certificate.read_text(), server.url("chat")
    by_address, foreign = server.url("chat", "127.0.0.1"), cluster.authority.certificate.read_text()
    for given, authority, why in [
        (url.replace("hunter2", "hunter2x"), None, "password authentication failed"),
        (server.url("absent"), None, "does not exist"),
        (server.url("postgres"), None, "permission denied"),
        (url.replace(f":{server.port}", f":{server.port + 1}"), None, "refused"),
        (url, foreign, "invalid peer certificate"),
        (f"{url}?sslmode=require", foreign, "invalid peer certificate"),
        (f"{url}?sslmode=verify-full", None, "invalid peer certificate"),
        (by_address, ca, "not valid for name"),
        ("mysql://xmpp:hunter2@localhost/chat", None, "must be a URL"),
    ]:
        with pytest.raises(ValueError, match=why) as refusal:
            host.ask("move_store", {"postgresql": given, "ca": authority})
        assert "hunter2" not in str(refusal.value)
    assert "store" not in host.status()

    host.ask("move_store", {"postgresql": f"{by_address}?sslmode=verify-ca&channel_binding=require", "ca": ca})
    await aside(arrive, cluster, "postgresql")
    ann, bob = await use(cluster, server)
    sender, readers = await cluster.login(ann, host), [await cluster.login(bob, it) for it in cluster.nodes]
    for number in range(9):
        await say(sender, bob, [f"word{number}"])
        assert len(await rows(readers[number % 3])) == number + 1
    assert server.sql("SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'xmpp'") == "t"
    assert stored(server, "word") == 18
    host.ask("remove_user", {"name": ann})
    await eventually(lambda: stored(server, "word") == 9, "the rows of a user are deleted")
    assert not [path for path, content in contents(cluster.directory).items() if b"hunter2" in content]


async def test_nothing_is_lost_or_doubled_if_the_server_fails_between_a_commit_and_the_trim(
    cluster: StoreCluster, server: Postgres
) -> None:
    ann, bob = await use(cluster, server)
    sender, sent = await cluster.login(ann, cluster.nodes[0]), ["kept", "undone"]
    await say(sender, bob, sent)
    await eventually(lambda: stored(server, "undone") == 2, "the messages are committed")
    # As a standby would that has missed the last commit, the server comes back without it. The password is another one too.
    server.password += "-new"
    server.sql(
        "UPDATE xmpp_store SET cursor = cursor - 2; DELETE FROM xmpp_rows WHERE number > (SELECT cursor FROM xmpp_store);"
        f"ALTER ROLE xmpp PASSWORD '{server.password}'; SET LOCAL synchronous_commit = on",
        "chat",
    )
    await aside(server.crash)
    await say(sender, bob, ["meanwhile"])
    await aside(server.start)
    leader = (await aside(cluster.settled))[0]
    await eventually(lambda: "password authentication failed" in leader.status()["store"]["cause"], "the cause is named")
    assert cluster.state(leader) == "failed"
    await aside(move, cluster, server)
    await has_everywhere(cluster, bob, [*sent, "meanwhile"])


async def restored_is_equal(cluster: StoreCluster, server: Postgres | None, users: list[str]) -> None:
    """Makes a backup under traffic. Some rows of the users must have left the journal."""
    ann, bob = users
    key, file = cluster.directory / f"{ann}.key", cluster.directory / "backup"
    recipient = cluster.nodes[0].printed(f"backup key {key}").strip()
    before = await rows(await cluster.login(bob, cluster.nodes[0]))
    follower = (await aside(cluster.settled))[-1]
    await talk(await cluster.login(ann, follower), bob, [], aside(follower.printed, f"backup --recipient {recipient} {file}"))
    after = await rows(await cluster.login(bob, cluster.nodes[0]))
    shown = follower.printed(f"backup show {file} --identity {key}")
    assert "Store  : all rows" in shown and ("never to the original database" in shown) == bool(server), shown

    with configured(2) as twin:
        first, second = twin.nodes
        for host in first, second:
            await aside(host.start)
        cut = cluster.directory / "cut"
        cut.write_bytes(file.read_bytes()[:-100])
        with pytest.raises(ValueError, match="truncated"):
            await aside(first.printed, f"restore {cut} --identity {key}")
        assert not list((first.directory / "data").rglob("store.sqlite"))
        await aside(first.printed, f"restore {file} --identity {key}")
        await say(await twin.login(ann, first), bob, ["only in the twin"])
        await aside(second.join, first)
        await aside(arrive, twin, "sqlite", [first, second])
        for host in first, second:
            *found, (_, last) = await rows(await twin.login(bob, host))
            assert len(found) >= len(before) and found == after[: len(found)] and last == "only in the twin"
        if server:
            with pytest.raises(ValueError, match="contains the store of another cluster, original"):
                move(twin, server)
            assert stored(server, "twin") == 0


async def test_the_store_moves_back_to_sqlite_and_keeps_it_when_the_log_is_applied_again(cluster: StoreCluster, server: Postgres) -> None:
    ann, bob = await use(cluster, server)
    sender, sent = await cluster.login(ann, cluster.nodes[1]), []
    await talk(sender, bob, sent, aside(cluster.nodes[0].printed, "store move sqlite"))
    await aside(arrive, cluster, "sqlite")
    assert server.sql("SELECT count(*) FROM xmpp_rows", "chat") == "0"
    await aside(cluster.drain)
    for host in cluster.nodes:
        host.kill()
    for host in cluster.nodes:
        await aside(host.start)
    await aside(cluster.settled)
    await has_everywhere(cluster, bob, sent)


async def test_a_move_under_traffic_outlasts_its_target_and_its_leader_and_a_backup_has_the_rows(
    cluster: StoreCluster, server: Postgres
) -> None:
    ann, bob = await use(cluster, None)
    leader, *others = await aside(cluster.settled)
    sender, sent = await cluster.login(ann, others[0]), [f"old {number} {'y' * 4000}" for number in range(150)]
    await say(sender, bob, sent)
    await aside(cluster.drain)
    before = await rows(await cluster.login(bob, leader))

    def disturbed() -> None:
        # The second batch of rows fails, so the move stays in its middle.
        stop = "ALTER TABLE xmpp_rows ADD CONSTRAINT stop CHECK (position('old 120 ' IN data) = 0)"
        move(cluster, server, "chat")
        arrive(cluster, "postgresql")
        move(cluster, None)
        arrive(cluster, "sqlite")
        server.sql(stop, "chat")
        move(cluster, server)
        wait_until(lambda: "the move waits" in leader.status()["store"]["cause"] and stored(server, "old") > 0, "the move waits")
        server.crash()
        leader.kill()
        server.start()
        server.sql("ALTER TABLE xmpp_rows DROP CONSTRAINT stop", "chat")
        arrive(cluster, "postgresql", others)
        leader.start()
        arrive(cluster, "postgresql")

    await talk(sender, bob, sent, aside(disturbed))
    await has_everywhere(cluster, bob, sent)
    assert (await rows(await cluster.login(bob, leader)))[: len(before)] == before
    await restored_is_equal(cluster, server, [ann, bob])


async def test_a_backup_of_sqlite_has_the_rows(cluster: StoreCluster) -> None:
    ann, bob = await use(cluster, None)
    await say(await cluster.login(ann, cluster.nodes[0]), bob, [f"{number} {'y' * 4000}" for number in range(150)])
    await aside(cluster.drain)
    await restored_is_equal(cluster, None, [ann, bob])


@pytest.mark.slow
async def test_a_silent_server_is_named_and_stops_no_message(cluster: StoreCluster, server: Postgres) -> None:
    ann, bob = await use(cluster, server)
    main = (server.directory / "data/postmaster.pid").read_text().split()[0]
    children = subprocess.run(["pgrep", "--parent", main], capture_output=True, text=True, check=True).stdout.split()
    sender, sent = await cluster.login(ann, cluster.nodes[0]), []
    with ExitStack() as stack:
        for process in map(int, [main, *children]):
            os.kill(process, signal.SIGSTOP)
            stack.callback(os.kill, process, signal.SIGCONT)

        def is_named() -> bool:
            return all("no answer within" in host.status()["store"]["cause"] for host in cluster.nodes)

        await talk(sender, bob, sent, eventually(is_named, "each node names the server", 40))
    await aside(arrive, cluster, "postgresql")
    await has_everywhere(cluster, bob, sent)


async def test_a_server_that_has_lost_rows_has_a_gap_and_gives_no_backup(cluster: StoreCluster, server: Postgres) -> None:
    ann, bob = await use(cluster, server)
    sender = await cluster.login(ann, cluster.nodes[0])
    await say(sender, bob, ["lost"])
    await eventually(lambda: not [it for it in cluster.nodes[0].status()["budgets"] if it["name"] == "store" and it["used"]], "trim", 30)
    server.sql("DROP TABLE xmpp_store, xmpp_rows, xmpp_erasures", "chat")
    await say(sender, bob, ["waits"])
    await eventually(lambda: all(cluster.state(host) == "gap" for host in cluster.nodes), "the gap is named", 30)
    follower = (await aside(cluster.settled))[-1]
    recipient = follower.printed(f"backup key {cluster.directory}/gap.key").strip()
    with pytest.raises(ValueError, match="has lost the records"):
        follower.printed(f"backup --recipient {recipient} {cluster.directory}/gap")
    await aside(accept_gap, cluster, follower)
    await aside(arrive, cluster, "postgresql")
    await has_everywhere(cluster, bob, ["waits"])


async def test_the_store_moves_between_servers_and_away_from_one_that_is_lost(cluster: StoreCluster, server: Postgres) -> None:
    ann, bob = await use(cluster, server)
    await say(await cluster.login(ann, cluster.nodes[0]), bob, ["moved"])
    await eventually(lambda: not [it for it in cluster.nodes[0].status()["budgets"] if it["name"] == "store" and it["used"]], "trim", 30)
    server.create("second")
    await aside(move, cluster, server, "second")
    await aside(arrive, cluster, "postgresql")
    assert stored(server, "moved") == 0
    await has_everywhere(cluster, bob, ["moved"])

    server.sql("DROP DATABASE second (FORCE)")
    await say(await cluster.login(ann, cluster.nodes[0]), bob, ["waits"])
    await aside(move, cluster, None)
    await eventually(lambda: all(cluster.state(host) == "failed" for host in cluster.nodes), "the server has failed", 30)
    await aside(accept_gap, cluster, cluster.nodes[0])
    await eventually(lambda: all(it.status()["store"]["backend"] == "sqlite" for it in cluster.nodes), "the move is over", 60)
    await has_everywhere(cluster, bob, ["waits"])
    server.create("second")
    await aside(arrive, cluster, "sqlite")


async def test_a_survivor_that_knows_less_than_the_server_reuses_no_row(cluster: StoreCluster, server: Postgres) -> None:
    ann, bob = await use(cluster, server)
    *lost, survivor = await aside(cluster.settled)
    await say(await cluster.login(ann, survivor), bob, ["before"])
    await aside(survivor.stop)
    await say(await cluster.login(ann, lost[0]), bob, ["unknown"])
    await eventually(lambda: stored(server, "unknown") == 2, "the server has more")
    for host in reversed(lost):
        await aside(host.stop)
    await aside(survivor.start)
    await aside(survivor.printed, "cluster recover --yes")
    await say(await cluster.login(ann, survivor), bob, ["after"])
    for host in lost:
        host.forget()
        await aside(host.start)
        await aside(host.join, survivor)
    await has_everywhere(cluster, bob, ["before", "after"])
