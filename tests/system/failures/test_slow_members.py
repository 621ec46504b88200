"""Members that work only in part (docs/reference/delivery.md): with a slow disk or store, without a leader, or cut off from a service.

The simulation tests how soon the cluster reacts. These tests cover what it replaces: real disks, services and client streams.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractAsyncContextManager, asynccontextmanager, contextmanager, suppress

import pytest
from websockets.frames import CloseCode

import buckets
import diagnosis
import directories
from conftest import binaries
from harness import CEILING, DOMAIN, SASL, STALL_TOLERANT, Cluster, Ended, Node, Stream, client_header, eventually
from meeting import admin, applied
from outgoing import Server, presenting
from postgres import postgres
from raw_client.protocol import SM, shown
from receivers import receiving
from test_embedded_store import archive, say
from test_postgresql import arrive, move
from test_websocket import dial
from uploads import PASSWORD, Web, person

pytestmark = pytest.mark.ceiling(280)

#: Seconds for the cluster to react, even on an overloaded machine.
TIMEOUT = 12 * CEILING
#: Streams and sessions outlast the stalls of such a machine.
LONG_TIMEOUTS = """
[timing]
quorum_grace = "120s"
detach_timeout = "300s"
idle_timeout = "300s"
[limits]
handshake_timeout = "60s"
"""


@contextmanager
def formed(*settings: str) -> Iterator[Cluster]:
    """Members remember slowness and hand-overs, so tests cannot share them."""
    with Cluster.temporary(binaries(), settings=[STALL_TOLERANT, LONG_TIMEOUTS, *settings], off=["web"]) as cluster:
        cluster.fake_machines()
        yield cluster.form()


async def appoint(node: Node) -> None:
    def leads() -> bool:
        if node.status()["role"] != "leader":
            node.ask("transfer_leader", {"to": {"name": node.name}})
        return node.cluster.leader() is node

    await eventually(leads, f"{node.name} leads", TIMEOUT)


async def names(witness: Node, slow: Node, cause: str) -> None:
    """Waits until the metric and the doctor of the witness name the slow member and the cause."""

    def finding() -> dict:
        report = diagnosis.run(witness.binaries, "--socket", witness.socket, "doctor", "--dns", witness.cluster.dns)
        return report.one("member_slow", f"node {slow.name}")

    metric = f'xmpp_member_slow{{member="{slow.name}",cause="{cause}"}}'
    await eventually(lambda: witness.metric(metric) == 1, f"the metric names the {cause}", TIMEOUT)
    await eventually(lambda: f"its {cause}" in finding()["what"], f"the doctor names the {cause}", TIMEOUT)


#: Blocks new connections to a port. A service with lasting connections must then restart.
Block = Callable[[int], None]
#: Sets a service up, blocks it, and causes work for the leader. On exit, it checks the result of that work.
Duty = Callable[[Cluster, Block], AbstractAsyncContextManager[None]]


@asynccontextmanager
async def database(cluster: Cluster, block: Block) -> AsyncIterator[None]:
    with postgres(cluster.port + 10) as server:
        server.create("chat")
        admin(cluster, "set_chat")
        move(cluster, server)
        arrive(cluster, "postgresql")
        bob = cluster.user("bob", PASSWORD)
        ann = await person(cluster, at=cluster.nodes[-1])

        block(server.port)
        server.run("pg_ctl", "restart", "--log=log")
        await say(ann, bob, ["hello"])
        yield
        await asyncio.to_thread(arrive, cluster, "postgresql", cluster.nodes[-1:])
        assert await archive(ann) == ["hello"]


@asynccontextmanager
async def webhook(cluster: Cluster, block: Block) -> AsyncIterator[None]:
    """The receiver answers the members' test with an HTTP error, as the bucket and the ACME server do."""
    with receiving() as receiver:
        admin(cluster, "set_chat")
        block(receiver.server_port)
        cluster.nodes[0].printed("app add shop --scopes events --events user.created --webhook", receiver.url)
        ann = cluster.user("ann", PASSWORD)
        yield
        await eventually(lambda: any(ann.encode() in it.body for it in receiver.accepted()), "the event arrives", TIMEOUT)


@asynccontextmanager
async def directory(cluster: Cluster, block: Block) -> AsyncIterator[None]:
    server = directories.Slapd(cluster.directory / "slapd", cluster.port + 10, cluster.authority, directories.person("ann"))
    try:
        options = f"--ldap-url {server.url} --ldap-base {directories.BASE} --ldap-bind-dn {directories.SEARCHER} --ldap-sync-seconds 1"
        options += " --passwords --shared-groups cn=staff --ldap-bind-password-file -"
        cluster.nodes[0].printed(f"domain set {DOMAIN} {options} --directory-ca-file", cluster.ca, given=directories.SECRET)

        block(server.port)
        server.kill()
        server.start()
        yield
        await eventually(lambda: cluster.nodes[-1].xmpp("domain", "list")[0]["directory"]["compared"], "it synchronises", TIMEOUT)
    finally:
        server.kill()


@asynccontextmanager
async def acme(cluster: Cluster, block: Block) -> AsyncIterator[None]:
    """The server issues nothing, because the next order is not due for minutes."""
    with Server(presenting(cluster.authority.issue("acme", "IP:127.0.0.1"))) as server:
        block(server.server_port)
        options = f"--directory {server.url}/acme --accept-terms --skip-check --port {cluster.port + 10}"
        # The command keeps the settings, but reports the failed order.
        with suppress(ValueError):
            cluster.nodes[0].printed(f"acme enable {options} --ca-file", cluster.ca)
        yield
        assert {(it.command, it.path) for it in server.requests} == {("GET", "/acme")}


@asynccontextmanager
async def bucket(cluster: Cluster, block: Block) -> AsyncIterator[None]:
    with buckets.mock(cluster.port + 10) as server:
        admin(cluster, "set_chat", upload={"url": "https://{}:{}".format(*cluster.nodes[0].websocket), "bucket": server.settings()})
        await Web(cluster).upload(await person(cluster), b"hello")
        assert server.objects

        block(server.port)
        cluster.nodes[0].xmpp("user", "remove", "ann")
        yield
        await eventually(server.has_only, "the file is deleted", TIMEOUT)


@pytest.mark.parametrize("duty", [database, *(pytest.param(it, marks=pytest.mark.slow) for it in (webhook, directory, acme, bucket))])
async def test_leadership_moves_to_the_member_that_reaches_a_service(duty: Duty) -> None:
    with formed('[timing]\nelection_min = "2s"\nelection_max = "3s"') as cluster:
        # With only one able member, an election that a busy machine causes does not change the outcome.
        *cut_off, able = cluster.nodes
        await appoint(cut_off[0])

        def block(port: int) -> None:
            for node in cut_off:
                node.machine(blocked_port=port)

        async with duty(cluster, block):
            await eventually(lambda: cluster.leader() is able, f"{able.name} leads", TIMEOUT)


async def test_a_follower_with_a_slow_disk_is_named_and_its_client_resumes_elsewhere() -> None:
    # Each sync outlasts four election timeouts, which makes the member late, but ends within the grace period.
    with formed('[timing]\nelection_min = "250ms"\nelection_max = "500ms"\nquorum_grace = "10s"') as cluster:
        leader, healthy, slow = cluster.nodes
        ann = await person(cluster, at=slow)
        session = await ann.enable()
        sent, arrived = [], []

        def write(stream: Stream) -> None:
            sent.append(f"<message type='chat' to='{ann.jid}' id='{len(sent)}'><body>a note</body></message>")
            stream.send(sent[-1])

        async def keep_writing() -> None:
            while not ann.listening.done():
                write(ann)
                await asyncio.sleep(0.2)

        async def read(stream: Stream) -> None:
            message = await stream.next(TIMEOUT)
            assert message.get("type") == "chat", shown(message)
            arrived.append(int(message.get("id")))

        await appoint(leader)
        slow.machine(sync=5000)
        writing = asyncio.create_task(keep_writing())
        await eventually(lambda: "much slower" in slow.status()["ready"]["reason"], "the member withdraws", TIMEOUT)
        with pytest.raises(Ended):
            while True:
                await read(ann)
        writing.cancel()

        again = await Stream.proved(healthy, ann.jid, PASSWORD)
        answer = await again.resume(session, ann.handled)
        assert answer.tag == f"{{{SM}}}resumed", shown(answer)
        again.send("".join(sent[int(answer.get("h")) :]))
        write(again)
        while len(sent) - 1 not in arrived:
            await read(again)
        assert arrived == list(range(len(sent)))

        await names(healthy, slow, "disk")


@pytest.mark.slow
async def test_a_slow_store_is_named_and_other_members_answer_its_queries() -> None:
    with formed() as cluster:
        _, healthy, slow = cluster.nodes
        admin(cluster, "set_chat")
        bob = cluster.user("bob", PASSWORD)
        ann = await person(cluster, at=slow)
        bodies = []

        slow.machine(store_read=300)
        async with asyncio.timeout(TIMEOUT):
            while not any(it.get("slow") == "store" for it in slow.status().get("latencies", [])):
                # After a write, SQLite cannot answer from its cache.
                bodies.append(str(len(bodies)))
                await say(ann, bob, bodies[-1:])
                assert await archive(ann) == bodies

        # No query could wait for such a read.
        slow.machine(store_read=60_000)
        await say(ann, bob, ["last"])
        assert await archive(ann) == [*bodies, "last"]
        await names(healthy, slow, "store")


@pytest.mark.harms
async def test_a_member_without_a_leader_offers_no_login() -> None:
    with formed() as cluster:
        *lost, alone = cluster.nodes
        cluster.user("ann", PASSWORD)
        await applied(cluster)
        for node in lost:
            node.kill()
        await eventually(lambda: not alone.status()["ready"]["ok"], "the member misses its leader", TIMEOUT)

        ann = await Stream.dial(alone)
        ann.send(client_header(DOMAIN))
        with pytest.raises(TimeoutError):
            await ann.next(within=1)

        # The doctor blames the quorum, and not the port that gives no features.
        report = await asyncio.to_thread(diagnosis.run, alone.binaries, "--socket", alone.socket, "doctor", "--dns", cluster.dns)
        assert "wrong_service" not in {it["code"] for it in report.findings}

        await asyncio.to_thread(lost[0].start)
        features = await ann.next(TIMEOUT)
        assert features.find(f"{{{SASL}}}mechanisms") is not None, shown(features)
        assert (await ann.scram("ann", PASSWORD)).tag == f"{{{SASL}}}success"
        await ann.begin()
        await ann.bind()

        # If the grace period ends first, so does the stream.
        for node in lost[0], alone:
            node.kill()
        alone.configure('[timing]\nquorum_grace = "5s"')
        await asyncio.to_thread(alone.start)
        # After the grace period, the member already drops the TLS handshake.
        with pytest.raises((Ended, ConnectionError)):
            refused = await Stream.dial(alone)
            refused.send(client_header(DOMAIN))
            await refused.next(TIMEOUT)


async def test_a_member_without_a_leader_drops_a_waiting_websocket() -> None:
    """Until the stream is answered, strophe.js ignores a closing frame, and so would not try another member."""
    with formed() as cluster:
        *lost, alone = cluster.nodes
        for node in lost:
            node.kill()
        await eventually(lambda: not alone.status()["ready"]["ok"], "the member misses its leader", TIMEOUT)

        socket = await dial(cluster, alone.websocket)
        await socket.send(f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{DOMAIN}' version='1.0'/>")
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(socket.recv(), 1)

        await asyncio.to_thread(alone.stop)
        await asyncio.wait_for(socket.wait_closed(), TIMEOUT)
        assert socket.close_code == CloseCode.ABNORMAL_CLOSURE
