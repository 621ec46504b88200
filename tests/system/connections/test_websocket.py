"""The port of browsers under good and bad frames (RFC 6455, RFC 7395), and strophe.js at it."""

import asyncio
import json
from collections.abc import Callable
from pathlib import Path
from xml.etree.ElementTree import fromstring

import pytest
from websockets.asyncio.client import ClientConnection, connect
from websockets.frames import Frame, Opcode

import foreign
from harness import CEILING, Cluster, Harness, Node, eventually
from raw_client import protocol
from raw_client.protocol import trusting
from test_anonymous import TEXTS
from test_bots import BOTS, bot
from test_hostile import HANDSHAKE, LATE, SLACK, undisturbed
from test_rooms import PASSWORD, Occupant

pytestmark = pytest.mark.judge("websockets")


def url(address: tuple[str, int]) -> str:
    return "wss://%s:%d/xmpp-websocket" % address


async def dial(cluster: Cluster, address: tuple[str, int]) -> ClientConnection:
    return await connect(url(address), subprotocols=["xmpp"], ssl=trusting(cluster.ca), proxy=None, ping_interval=None)


async def logged_in(cluster: Cluster, address: tuple[str, int], cut: Callable[[str], str | list[str]] = str) -> ClientConnection:
    """A guest with a resource. `cut` makes the fragments of a message."""
    socket = await dial(cluster, address)
    opening = f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{cluster.guest_domain}' version='1.0'/>"
    for message, *answers in (
        (opening, "<open ", "ANONYMOUS"),
        ("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='ANONYMOUS'>=</auth>", "<success "),
        (opening, "<open ", "xmpp-bind"),
        ("<iq xmlns='jabber:client' type='set' id='b'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'/></iq>", "<jid>"),
    ):
        await socket.send(cut(message))
        for answer in answers:
            assert answer in await asyncio.wait_for(socket.recv(), CEILING)
    return socket


def frame(opcode: Opcode, payload: bytes, last: bool = True) -> bytes:
    return Frame(opcode, payload, last).serialize(mask=True)


@pytest.mark.reference
async def test_the_most_verbose_log_has_no_frames(harness: Harness, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XMPP_LOG", "trace,openraft=error")
    with Cluster.temporary(harness.binaries, size=1) as cluster:
        (node,) = (await asyncio.to_thread(cluster.form)).nodes
        socket = await dial(cluster, node.websocket)
        await socket.send("<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='%s' version='1.0' id='a-secret'/>" % node.domain)
        await asyncio.wait_for(socket.recv(), CEILING)
        await socket.close()

        log = node.log.read_text()
    assert "TRACE" in log and "a-secret" not in log


async def test_messages_can_be_sent_in_single_character_fragments(cluster: Cluster) -> None:
    socket = await logged_in(cluster, cluster.nodes[0].websocket, cut=list)
    await asyncio.wait_for(await socket.ping(), CEILING)
    await socket.close()
    assert socket.close_code == 1000, "the closing frame is answered"


@pytest.mark.reference
@pytest.mark.parametrize(
    ("frames", "code"),
    [
        pytest.param(frame(Opcode.CONT, b"<presence/>"), 1002, id="1002 for a fragment of nothing"),
        pytest.param(frame(Opcode.BINARY, b"<presence/>"), 1003, id="1003 for binary"),
        pytest.param(frame(Opcode.TEXT, b"<presence>\xff"), 1007, id="1007 for bad UTF-8"),
        pytest.param(
            frame(Opcode.TEXT, b"<a>", False) + frame(Opcode.CONT, b"x" * 1000, False) * 300, 1009, id="1009 for endless fragments"
        ),
    ],
)
async def test_bad_frames_end_the_connection(cluster: Cluster, frames: bytes, code: int) -> None:
    socket = await logged_in(cluster, cluster.nodes[0].websocket)
    socket.transport.write(frames)
    await asyncio.wait_for(socket.wait_closed(), CEILING)
    assert socket.close_code == code


async def test_an_oversized_message_ends_its_session(cluster: Cluster) -> None:
    """A client that could resume the session would send the message again."""
    node = cluster.nodes[0]
    user = cluster.user("verbose", PASSWORD)
    socket = await dial(cluster, node.websocket)
    opening = f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{cluster.domain}' version='1.0'/>"

    async def exchange(message: str, wanted: str) -> str:
        await socket.send(message)
        while wanted not in (answer := await asyncio.wait_for(socket.recv(), CEILING)):
            pass
        return answer

    first = "n=verbose,r=a-nonce-of-the-client"
    await exchange(opening, "mechanisms")
    challenge = fromstring(await exchange(protocol.auth("SCRAM-SHA-1", f"n,,{first}"), "<challenge")).text
    await exchange(protocol.response(protocol.final(PASSWORD, first, challenge, b"n,,", digest="sha1")), "<success")
    await exchange(opening, "xmpp-bind")
    await exchange(protocol.iq("set", "b", protocol.binding(), ""), "<jid>")
    await exchange("<enable xmlns='urn:xmpp:sm:3' resume='true'/>", "<enabled")
    assert node.xmpp("user", "show", user)["devices"]

    socket.transport.write(frame(Opcode.TEXT, b"<message><body>" + b"x" * 300_000)[:1000])
    assert "policy-violation" in await asyncio.wait_for(socket.recv(), CEILING)
    await eventually(lambda: not node.xmpp("user", "show", user).get("devices"), "the session ends")


async def test_who_sends_nothing_or_only_pings_and_never_reads_takes_no_memory_and_is_closed(cluster: Cluster) -> None:
    _, (node, _) = await cluster.whole()
    async with undisturbed(cluster, node):
        before = node.resident()
        silent, deaf = [await dial(cluster, node.websocket) for _ in range(2)]
        deaf.transport.pause_reading()
        pings = frame(Opcode.PING, b"x" * 125) * 1000
        with pytest.raises(OSError):
            for _ in range(4 * SLACK // len(pings)):
                deaf.transport.write(pings)
                await asyncio.wait([draining := asyncio.ensure_future(deaf.drain())], timeout=HANDSHAKE + CEILING + LATE)
                assert draining.done(), "the node keeps the connection"
                assert node.resident() < before + SLACK
                await draining
        await asyncio.wait_for(silent.wait_closed(), CEILING)


@pytest.fixture
def strophe() -> Path:
    """The client by strophe.js, fetched before the clock of the test runs."""
    return foreign.npm(BOTS / "strophejs") / "occupant.mjs"


async def reads_on(cluster: Cluster, room: str, script: Path, urls: list[str], log: Path) -> None:
    """Asserts that strophe.js misses nothing in a room when its node is killed."""

    def logins(node: Node) -> int:
        return node.log.read_text().count('user="ann"')

    before = {node.name: logins(node) for node in cluster.nodes}
    spec = {"jid": cluster.user("ann", PASSWORD), "password": PASSWORD, "urls": urls, "room": room}
    async with bot(["node", script, json.dumps(spec)], cluster.ca, log) as run:
        await eventually(lambda: run.said("entered"), "it enters", within=3 * CEILING)
        victim, _, other = sorted(cluster.nodes, key=lambda node: logins(node) == before[node.name])
        bob = await Occupant(cluster, f"{cluster.user('bob', PASSWORD)}/r", PASSWORD, other).start()
        await bob.enter(room)
        for text in TEXTS:
            bob.say(room, text)
            if text == "20":
                await eventually(lambda: run.said("heard"), "texts come")
                victim.kill()
        await eventually(lambda: TEXTS[-1] in run.said("heard") and ("ann", "back") in bob.said, "both go on", within=2 * CEILING)
        assert run.said("heard") == TEXTS and len(run.said("entered")) == 1 and bob.left == []
    await bob.end()
    await cluster.whole()


@pytest.mark.harms
@pytest.mark.reference
@pytest.mark.judge("strophe.js")
async def test_an_occupant_keeps_receiving_messages_after_a_node_failure(
    cluster: Cluster, rooms: str, strophe: Path, tmp_path: Path
) -> None:
    leader, others = await cluster.whole()
    await reads_on(cluster, f"hall@{rooms}", strophe, [url(node.websocket) for node in (leader, *others)], tmp_path / "log")
