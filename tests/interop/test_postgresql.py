"""The store of three real nodes in PostgreSQL, the moves there and back, and backups of both databases, as archives (XEP-0313) show them."""

import asyncio
import os
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Awaitable, Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest
from harness import ClientStream, eventually, wait_until
from hosts import Host
from postgres import Postgres, postgres
from test_embedded_store import MAM, RSM, Nodes, aside, say

pytestmark = pytest.mark.harms


@contextmanager
def started(net: str, count: int) -> Iterator[Nodes]:
    """Three empty nodes, of which so many run."""
    directory = Path(tempfile.mkdtemp(prefix="store-", dir="/tmp"))
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        made = Nodes(directory, net)
        stack.callback(made.end)
        for host in made.hosts:
            made.configure(host)
        for host in made.hosts[:count]:
            made.start(host)
        yield made


@pytest.fixture(scope="module")
def nodes() -> Iterator[Nodes]:
    with started("127.0.4", 3) as made:
        first, *rest = made.hosts
        made.xmpp(first, "cluster initialize --id original")
        for host in rest:
            made.join(host, first)
        made.leader()
        yield made


@pytest.fixture(scope="module")
def server(nodes: Nodes) -> Iterator[Postgres]:
    with postgres(5290 + nodes.offset) as made:
        made.create("chat")
        yield made


def move(nodes: Nodes, server: Postgres | None, database: str = "chat", at: Host | None = None) -> None:
    fields = {"postgresql": server.url(database), "ca": server.authority.certificate.read_text()} if server else {}
    nodes.ask(at or nodes.hosts[0], "move_store", fields)


def arrive(nodes: Nodes, backend: str, hosts: list[Host] | None = None) -> None:
    """Waits until the move is over, and the former database is empty."""

    def is_there() -> bool:
        for host in hosts or nodes.hosts:
            store = nodes.status(host)["store"]
            assert (store["backend"], store["state"]) == (backend, "complete") and not {"moving", "cause"} & set(store), store
            assert (host.directory / "data/store/store.sqlite").exists() == (backend == "sqlite")
        return True

    wait_until(is_there, f"the store is in {backend}", 60)


def accept_gap(nodes: Nodes, host: Host) -> str:
    """It is refused until the other members have told this one that they lack the records too."""
    return wait_until(lambda: nodes.xmpp(host, "store accept-gap --yes"), "the gap is accepted", 30)


async def use(nodes: Nodes, server: Postgres | None) -> list[str]:
    """Has the store in this database, whichever test ran before, and returns two new users."""
    await aside(move, nodes, server)
    nodes.ask(nodes.hosts[0], "set_chat", {})
    await aside(arrive, nodes, "postgresql" if server else "sqlite")
    return nodes.users()


async def rows(stream: ClientStream) -> list[tuple[str, str]]:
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


async def has_everywhere(nodes: Nodes, user: str, bodies: list[str]) -> None:
    for host in nodes.hosts:
        assert [body for _, body in await rows(await nodes.login(user, host))] == bodies, host.name


async def talk(stream: ClientStream, to: str, sent: list[str], during: Awaitable[object]) -> None:
    """Sends messages until the work is done."""
    work = asyncio.ensure_future(during)
    while not work.done():
        sent += (bodies := [f"{len(sent) + number} {'x' * 500}" for number in range(2)])
        await say(stream, to, bodies)
        await asyncio.wait([work], timeout=0.1)
    await work


def stored(server: Postgres, text: str) -> int:
    return int(server.sql(f"SELECT count(*) FROM xmpp_rows WHERE position('{text}' IN data) > 0", "chat"))


async def test_a_server_is_checked_and_a_cluster_without_a_store_begins_there(nodes: Nodes, server: Postgres) -> None:
    host, ca, url = nodes.hosts[1], server.authority.certificate.read_text(), server.url("chat")
    by_address, foreign = server.url("chat", "127.0.0.1"), nodes.ca.read_text()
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
        with pytest.raises(AssertionError, match=why) as refusal:
            nodes.ask(host, "move_store", {"postgresql": given, "ca": authority})
        assert "hunter2" not in str(refusal.value)
    assert "store" not in nodes.status(host)

    nodes.ask(host, "move_store", {"postgresql": f"{by_address}?sslmode=verify-ca&channel_binding=require", "ca": ca})
    await aside(arrive, nodes, "postgresql")
    ann, bob = await use(nodes, server)
    sender, readers = await nodes.login(ann, host), [await nodes.login(bob, it) for it in nodes.hosts]
    for number in range(9):
        await say(sender, bob, [f"word{number}"])
        assert len(await rows(readers[number % 3])) == number + 1
    assert server.sql("SELECT bool_and(ssl) FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'xmpp'") == "t"
    assert stored(server, "word") == 18
    nodes.ask(host, "remove_user", {"name": ann})
    await eventually(lambda: stored(server, "word") == 9, "the rows of a user are deleted")
    assert not [path for path in nodes.directory.rglob("*") if path.is_file() and b"hunter2" in path.read_bytes()]


async def test_nothing_is_lost_or_doubled_if_the_server_fails_between_a_commit_and_the_trim(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, server)
    sender, sent = await nodes.login(ann, nodes.hosts[0]), ["kept", "undone"]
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
    leader = (await aside(nodes.leader))[0]
    await eventually(lambda: "password authentication failed" in nodes.status(leader)["store"]["cause"], "the cause is named")
    assert nodes.state(leader) == "failed"
    await aside(move, nodes, server)
    await has_everywhere(nodes, bob, [*sent, "meanwhile"])


async def restored_is_equal(nodes: Nodes, server: Postgres | None, users: list[str]) -> None:
    """Makes a backup under traffic. Some rows of the users must have left the journal."""
    ann, bob = users
    key, file = nodes.directory / f"{ann}.key", nodes.directory / "backup"
    recipient = nodes.xmpp(nodes.hosts[0], f"backup key {key}").strip()
    before = await rows(await nodes.login(bob, nodes.hosts[0]))
    follower = (await aside(nodes.leader))[-1]
    await talk(await nodes.login(ann, follower), bob, [], aside(nodes.xmpp, follower, f"backup --recipient {recipient} {file}"))
    after = await rows(await nodes.login(bob, nodes.hosts[0]))
    shown = nodes.xmpp(follower, f"backup show {file} --identity {key}")
    assert "Store  : all rows" in shown and ("never into that database" in shown) == bool(server), shown

    with ExitStack() as stack:
        twin = await aside(stack.enter_context, started("127.0.5", 2))
        first, second, _ = twin.hosts
        cut = nodes.directory / "cut"
        cut.write_bytes(file.read_bytes()[:-100])
        with pytest.raises(AssertionError, match="cut off"):
            await aside(twin.xmpp, first, f"restore {cut} --identity {key}")
        assert not list((first.directory / "data").rglob("store.sqlite"))
        await aside(twin.xmpp, first, f"restore {file} --identity {key}")
        await say(await twin.login(ann, first), bob, ["only in the twin"])
        await aside(twin.join, second, first)
        await aside(arrive, twin, "sqlite", [first, second])
        for host in first, second:
            *found, (_, last) = await rows(await twin.login(bob, host))
            assert len(found) >= len(before) and found == after[: len(found)] and last == "only in the twin"
        if server:
            with pytest.raises(AssertionError, match="has the store of another cluster, original"):
                move(twin, server)
            assert stored(server, "twin") == 0


async def test_the_store_moves_back_to_sqlite_and_keeps_it_when_the_log_is_applied_again(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, server)
    sender, sent = await nodes.login(ann, nodes.hosts[1]), []
    await talk(sender, bob, sent, aside(nodes.xmpp, nodes.hosts[0], "store move sqlite"))
    await aside(arrive, nodes, "sqlite")
    assert server.sql("SELECT count(*) FROM xmpp_rows", "chat") == "0"
    await aside(nodes.settle)
    for host in nodes.hosts:
        nodes.kill(host)
    for host in nodes.hosts:
        await aside(nodes.start, host)
    await aside(nodes.leader)
    await has_everywhere(nodes, bob, sent)


async def test_a_move_under_traffic_outlasts_its_target_and_its_leader_and_a_backup_has_the_rows(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, None)
    leader, *others = await aside(nodes.leader)
    sender, sent = await nodes.login(ann, others[0]), [f"old {number} {'y' * 4000}" for number in range(150)]
    await say(sender, bob, sent)
    await aside(nodes.settle)
    before = await rows(await nodes.login(bob, leader))

    def disturbed() -> None:
        # The second batch of rows fails, so the move stays in its middle.
        stop = "ALTER TABLE xmpp_rows ADD CONSTRAINT stop CHECK (position('old 120 ' IN data) = 0)"
        move(nodes, server, "chat")
        arrive(nodes, "postgresql")
        move(nodes, None)
        arrive(nodes, "sqlite")
        server.sql(stop, "chat")
        move(nodes, server)
        wait_until(lambda: "the move waits" in nodes.status(leader)["store"]["cause"] and stored(server, "old") > 0, "the move waits")
        server.crash()
        nodes.kill(leader)
        server.start()
        server.sql("ALTER TABLE xmpp_rows DROP CONSTRAINT stop", "chat")
        arrive(nodes, "postgresql", others)
        nodes.start(leader)
        arrive(nodes, "postgresql")

    await talk(sender, bob, sent, aside(disturbed))
    await has_everywhere(nodes, bob, sent)
    assert (await rows(await nodes.login(bob, leader)))[: len(before)] == before
    await restored_is_equal(nodes, server, [ann, bob])


@pytest.mark.slow
async def test_a_backup_of_sqlite_has_the_rows(nodes: Nodes) -> None:
    ann, bob = await use(nodes, None)
    await say(await nodes.login(ann, nodes.hosts[0]), bob, [f"{number} {'y' * 4000}" for number in range(150)])
    await aside(nodes.settle)
    await restored_is_equal(nodes, None, [ann, bob])


@pytest.mark.slow
async def test_a_silent_server_is_named_and_stops_no_message(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, server)
    main = (server.directory / "data/postmaster.pid").read_text().split()[0]
    children = subprocess.run(["pgrep", "--parent", main], capture_output=True, text=True, check=True).stdout.split()
    sender, sent = await nodes.login(ann, nodes.hosts[0]), []
    with ExitStack() as stack:
        for process in map(int, [main, *children]):
            os.kill(process, signal.SIGSTOP)
            stack.callback(os.kill, process, signal.SIGCONT)

        def is_named() -> bool:
            return all("no answer within" in nodes.status(host)["store"]["cause"] for host in nodes.hosts)

        await talk(sender, bob, sent, eventually(is_named, "each node names the server", 40))
    await aside(arrive, nodes, "postgresql")
    await has_everywhere(nodes, bob, sent)


@pytest.mark.slow
async def test_a_server_that_has_lost_rows_has_a_gap_and_gives_no_backup(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, server)
    sender = await nodes.login(ann, nodes.hosts[0])
    await say(sender, bob, ["lost"])
    await eventually(lambda: not [it for it in nodes.status(nodes.hosts[0])["budgets"] if it["name"] == "store" and it["used"]], "trim", 30)
    server.sql("DROP TABLE xmpp_store, xmpp_rows, xmpp_erasures", "chat")
    await say(sender, bob, ["waits"])
    await eventually(lambda: all(nodes.state(host) == "gap" for host in nodes.hosts), "the gap is named", 30)
    follower = (await aside(nodes.leader))[-1]
    recipient = nodes.xmpp(follower, f"backup key {nodes.directory}/gap.key").strip()
    with pytest.raises(AssertionError, match="has lost the records"):
        nodes.xmpp(follower, f"backup --recipient {recipient} {nodes.directory}/gap")
    await aside(accept_gap, nodes, follower)
    await aside(arrive, nodes, "postgresql")
    await has_everywhere(nodes, bob, ["waits"])


@pytest.mark.slow
async def test_the_store_moves_between_servers_and_away_from_one_that_is_lost(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, server)
    await say(await nodes.login(ann, nodes.hosts[0]), bob, ["moved"])
    await eventually(lambda: not [it for it in nodes.status(nodes.hosts[0])["budgets"] if it["name"] == "store" and it["used"]], "trim", 30)
    server.create("second")
    await aside(move, nodes, server, "second")
    await aside(arrive, nodes, "postgresql")
    assert stored(server, "moved") == 0
    await has_everywhere(nodes, bob, ["moved"])

    server.sql("DROP DATABASE second (FORCE)")
    await say(await nodes.login(ann, nodes.hosts[0]), bob, ["waits"])
    await aside(move, nodes, None)
    await eventually(lambda: all(nodes.state(host) == "failed" for host in nodes.hosts), "the server has failed", 30)
    await aside(accept_gap, nodes, nodes.hosts[0])
    await eventually(lambda: all(nodes.status(it)["store"]["backend"] == "sqlite" for it in nodes.hosts), "the move is over", 60)
    await has_everywhere(nodes, bob, ["waits"])
    server.create("second")
    await aside(arrive, nodes, "sqlite")


@pytest.mark.slow
async def test_a_survivor_that_knows_less_than_the_server_reuses_no_row(nodes: Nodes, server: Postgres) -> None:
    ann, bob = await use(nodes, server)
    *lost, survivor = await aside(nodes.leader)
    await say(await nodes.login(ann, survivor), bob, ["before"])
    await aside(nodes.stop, survivor)
    await say(await nodes.login(ann, lost[0]), bob, ["unknown"])
    await eventually(lambda: stored(server, "unknown") == 2, "the server has more")
    for host in reversed(lost):
        await aside(nodes.stop, host)
    await aside(nodes.start, survivor)
    await aside(nodes.xmpp, survivor, "cluster recover --yes")
    await say(await nodes.login(ann, survivor), bob, ["after"])
    for host in lost:
        nodes.forget(host)
        await aside(nodes.start, host)
        await aside(nodes.join, host, survivor)
    await has_everywhere(nodes, bob, ["before", "after"])
