"""With the default timing, a pause of a member closes no stream and loses no message. No peer here uses XEP-0198."""

import asyncio

import pytest

from harness import CEILING, Cluster, Stream
from test_bosh import session
from test_websocket import logged_in

pytestmark = pytest.mark.harms

CLUSTER_SETTINGS = []
PASSWORD = "correct horse"
#: In seconds.
PAUSE = 4


def message(to: str, text: str, attributes: str = "xmlns='jabber:client'") -> str:
    return f"<message {attributes} to='{to}'><body>{text}</body></message>"


async def next_body(stream: Stream) -> str | None:
    return (await stream.next()).findtext("{*}body")


@pytest.mark.parametrize("role", ["leader", "follower"])
async def test_a_pause_only_delays_each_kind_of_peer(cluster: Cluster, role: str) -> None:
    leader, (follower, other) = await cluster.whole()
    paused = leader if role == "leader" else follower
    user, bridge = cluster.user(role, PASSWORD), cluster.bridge()
    witness = await Stream.user(other, user, PASSWORD)
    client = await Stream.user(paused, user, PASSWORD)
    component = await Stream.component(paused, bridge)
    socket = await logged_in(cluster, paused.websocket)
    polled = await session(cluster, [paused]).log_in()
    # The paused node owns these sessions, and their next requests reach another one.
    moving = await session(cluster, [paused]).log_in()
    logging_in = session(cluster, [paused, other])
    await logging_in.create()

    with paused.frozen():
        client.send(message(witness.jid, "client"))
        component.send(message(witness.jid, "bridge", f"from='{bridge.jid}'"))
        witness.send(message(client.jid, "meanwhile") + message(bridge.jid, "meanwhile"))
        await socket.send(message(polled.jid, "websocket"))
        held = asyncio.create_task(polled.post(polled.next(polled.message("bosh"))))
        moved = asyncio.create_task(moving.post(moving.next(moving.message("moved")), other.websocket))
        login = asyncio.create_task(logging_in.authenticate())
        await asyncio.sleep(PAUSE)

    assert {await next_body(witness) for _ in range(2)} == {"client", "bridge"}
    assert [await next_body(it) for it in (client, component)] == ["meanwhile"] * 2
    assert (await moved).said == ["moved"]
    assert "<success" in (await login).text

    said = (await held).said
    if len(said) < 2:
        said += (await polled.post(polled.next())).said
    assert sorted(said) == ["bosh", "websocket"]

    await socket.send("<iq xmlns='jabber:client' type='get' id='alive'><ping xmlns='urn:xmpp:ping'/></iq>")
    assert "alive" in await asyncio.wait_for(socket.recv(), CEILING)
    await socket.close()
    assert cluster.downs() == 0
