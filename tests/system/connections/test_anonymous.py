"""Clients without a password, as web apps have them: their names, sessions and rooms outlive every node."""

import base64
import hashlib
import hmac
import http.client
import json
import time
from collections.abc import Iterable
from pathlib import Path

import pytest

import foreign
from harness import CEILING, Authority, Cluster, Harness, Node, eventually
from raw_client.protocol import trusting
from test_bots import BOTS, bot
from test_rooms import PASSWORD, Occupant, end

TEXTS = [str(number) for number in range(50)]


@pytest.fixture
def script() -> Path:
    """The client by xmpp.js, fetched before the clock of the test runs."""
    return foreign.npm(BOTS / "xmppjs") / "guest.mjs"


def guest(script: Path, domain: str, urls: Iterable[str], rooms: Iterable[str] = ()) -> list[str | Path]:
    return ["node", script, json.dumps({"domain": domain, "nodes": list(urls), "rooms": list(rooms)})]


async def owner(cluster: Cluster, node: Node, room: str) -> Occupant:
    """A user with a password who owns a new room."""
    bob = await Occupant(cluster, f"{cluster.user('bob', PASSWORD)}/r", PASSWORD, node).start()
    await bob.enter(room)
    await bob.configure(room)
    return bob


@pytest.mark.harms
@pytest.mark.judge("slixmpp")
async def test_a_guest_is_the_same_after_the_death_of_its_node_and_nobody_sees_it(cluster: Cluster, rooms: str) -> None:
    _, (one, two) = await cluster.whole()
    room = f"hall@{rooms}"
    bob = await owner(cluster, two, room)
    visitor = await Occupant(cluster, cluster.domain, "", one, mechanism="ANONYMOUS").start()
    await visitor.enter(room)
    name = visitor.nick
    assert name != "bob" and len(name) == 36, name
    assert [user["name"] for user in two.xmpp("user", "list")] == ["bob"]
    there = two.metric("xmpp_temporary_users")
    assert there >= 1, "those of earlier tests may wait for their clients"
    one.kill()
    for text in TEXTS:
        bob.say(room, text)
    await eventually(lambda: visitor.resumptions == 1, "the guest resumes", within=2 * CEILING)
    await eventually(lambda: visitor.said == [("bob", text) for text in TEXTS], "and has missed nothing")
    visitor.say(room, "here")
    await eventually(lambda: (name, "here") in bob.said, "bob hears it")
    assert bob.left == [] and visitor.sessions == 1
    await visitor.end()
    await eventually(lambda: [nick for nick, _ in bob.left] == [name], "it leaves once")
    await eventually(lambda: two.metric("xmpp_temporary_users") < there, "the user is gone")
    await end(bob)
    await cluster.whole()


@pytest.mark.harms
@pytest.mark.judge("xmpp.js WebSocket")
@pytest.mark.reference
async def test_a_websocket_guest_resumes_its_session_with_the_same_name(cluster: Cluster, rooms: str, tmp_path: Path, script: Path) -> None:
    leader, (one, two) = await cluster.whole()
    room = f"tea@{rooms}"
    bob = await owner(cluster, one, room)
    urls = ["wss://%s:%d/xmpp-websocket" % node.websocket for node in (leader, two, one)]
    async with bot(guest(script, cluster.guest_domain, urls, [room]), cluster.ca, tmp_path / "guest.log") as run:
        (seat,) = await eventually(lambda: run.said("room"), "it enters")
        for text in TEXTS:
            bob.say(room, text)
            if text == "20":
                await eventually(lambda: run.said("heard"), "texts come")
                leader.kill()
        await eventually(lambda: TEXTS[-1] in run.said("heard"), "the last text comes", within=3 * CEILING)
        assert [text for text in run.said("heard") if text in TEXTS] == TEXTS
        assert len(run.said("online")) == 1 and run.said("resumed")
        assert bob.left == []
        shown = one.xmpp("room", "show", "tea")["occupants"]
        assert seat.split("/")[1] in [occupant["nick"] for occupant in shown]
    await end(bob)
    await cluster.whole()


def token(secret: bytes, **claims: object) -> str:
    """A JSON Web Token."""

    def part(data: bytes) -> bytes:
        return base64.urlsafe_b64encode(data).rstrip(b"=")

    text = b".".join(part(json.dumps(value).encode()) for value in ({"alg": "HS256"}, claims))
    return (text + b"." + part(hmac.digest(secret, text, hashlib.sha256))).decode()


def upgrade(node: Node, port: int, origin: str) -> int:
    """The status of the answer to a page of this origin."""
    asking = http.client.HTTPSConnection("127.0.0.1", port, context=trusting(node.ca), timeout=CEILING)
    headers = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Version": "13"}
    headers |= {"Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==", "Sec-WebSocket-Protocol": "xmpp", "Origin": origin}
    asking.request("GET", "/xmpp-websocket", headers=headers)
    try:
        return asking.getresponse().status
    finally:
        asking.close()


@pytest.mark.judge("xmpp.js WebSocket")
async def test_a_token_opens_one_room_and_relays_have_passwords(harness: Harness, tmp_path: Path, free_ports: int, script: Path) -> None:
    port, meet = free_ports + 5, "https://meet.example.test"
    (tmp_path / "jwt").write_text("app secret\n")
    (tmp_path / "turn").write_text("north\n")
    clients = f"""
websocket_listen = "127.0.0.1:{port}"
anonymous = true
websocket_origins = ["{meet}"]
[clients.token]
key = "jwt"
audience = "jitsi"
[[relay]]
type = "turn"
host = "turn.example.test"
secret = "turn"
"""
    authority = Authority(tmp_path)
    pair = authority.issue("web", "DNS:example.test,IP:127.0.0.1")
    async with harness.node(clients=clients, authority=authority, pair=pair) as node:
        assert [upgrade(node, port, origin) for origin in (meet, "https://elsewhere.test")] == [101, 403]
        hall, attic = (f"{room}@{node.xmpp('room', 'serve')['domain']}" for room in ("hall", "attic"))
        url = f"wss://127.0.0.1:{port}/xmpp-websocket"
        ends = int(time.time()) + 600
        good = token(b"app secret", room="hall", aud="jitsi", exp=ends, context={"user": {"name": "Ann"}})
        for bad, reason in (
            (url, "a token is required"),
            (f"{url}?token={token(b'app secret', room='hall', aud='jitsi', exp=1)}", "has expired"),
            (f"{url}?token={token(b'x', room='hall', aud='jitsi')}", "unknown key"),
        ):
            log = tmp_path / "refused.log"
            async with bot(guest(script, node.domain, [bad]), node.ca, log) as run:
                await eventually(lambda log=log, reason=reason: reason in log.read_text(), reason)
                assert not run.said("online")
        async with bot(guest(script, node.domain, [f"{url}?room=hall&token={good}"], [hall, attic]), node.ca, tmp_path / "log") as run:
            await eventually(lambda: run.said("room"), "it enters its room")
            assert [said.split("/")[0] for said in run.said("room")] == [hall]
            (refused,) = await eventually(lambda: run.said("refused"), "and no other")
            assert refused.startswith(f"{attic}/") and refused.endswith(" not-allowed")
            ((name, password),) = [said.split() for said in await eventually(lambda: run.said("relay"), "a relay")]
            expected = hmac.digest(b"north", name.encode(), hashlib.sha1)
            assert password == base64.b64encode(expected).decode()
            assert int(name.split(":")[0]) > ends
