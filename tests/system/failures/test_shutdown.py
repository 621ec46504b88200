"""Nodes that stop by plan, and a node that lost its majority: peers are told to go elsewhere, in the words of RFC 6120."""

import asyncio
import urllib.error
import urllib.request

import pytest

from harness import CEILING, eventually
from raw_client.protocol import CLOSED, LOST, body, condition_of
from raw_client.stream import Stream

pytestmark = pytest.mark.harms


@pytest.mark.parametrize("role", ["leader", "follower"])
async def test_a_node_that_stops_says_so_and_loses_nothing(cluster, role):
    leader, followers = await cluster.whole()
    victim, other = (leader, followers[0]) if role == "leader" else (followers[0], followers[1])
    here, there = cluster.bridge(), cluster.bridge()
    stream = await Stream.component(victim, here)
    witness = await Stream.component(other, there)
    unproved = await Stream.connect(victim)
    await unproved.open(here.jid)
    for number in range(100):
        witness.send(f"<message from='{there.jid}' to='{here.jid}'><body>{number}</body></message>")
        stream.send(f"<message from='{here.jid}' to='{there.jid}'><body>{number}</body></message>")
    # What the node has read before it is told to stop is accepted.
    before = await stream.fence(here.jid, cluster.domain)
    victim.terminate()
    assert await unproved.error() == "system-shutdown"
    messages = list(before)
    while not (element := await stream.take()).tag.endswith("}error"):
        messages.append(element)
    assert condition_of(element) == "system-shutdown"
    assert await stream.take() is CLOSED
    stream.abort()
    # The rest, and what was not confirmed, comes to its next stream.
    again = await Stream.component(other, here)
    heard = {int(body(element)) for element in messages if element.tag.endswith("}message")}
    while len(heard) < 100:
        # The answer to the ping above may be repeated too.
        if (element := await again.next()).tag.endswith("}message"):
            heard.add(int(body(element)))
    assert [body(await witness.next()) for _ in range(100)] == [str(number) for number in range(100)]
    new_leader, _ = await cluster.whole()
    if role == "leader":
        assert new_leader.name != victim.name, "a leader that stops hands over"


async def test_a_node_without_majority_accepts_nothing_and_sends_its_peers_elsewhere(cluster):
    leader, (one, two) = await cluster.whole()
    here, there = cluster.bridge(), cluster.bridge()
    stream = await Stream.component(one, here)
    elsewhere = await Stream.component(two, there)
    await elsewhere.fence(there.jid, cluster.domain)
    before = (await eventually(cluster.ledger, "the ledger before"))["accepted"]
    ready = "http://%s:%d/readyz" % one.metrics

    def refused():
        try:
            urllib.request.urlopen(ready, timeout=CEILING).close()
        except urllib.error.HTTPError as error:
            assert error.code == 503, error
            return True
        raise AssertionError(f"it is ready: {one.status()}")

    loop = asyncio.get_running_loop()
    with leader.frozen(), two.frozen():
        began = loop.time()
        stream.send(f"<message id='held' from='{here.jid}' to='{there.jid}'><body>held</body></message>")
        await eventually(refused, "/readyz fails")
        assert await stream.error() == "system-shutdown"
        held = loop.time() - began
        # `timing.quorum_grace` is 5 s: an election is over long before, an operator is not kept waiting long after.
        assert 4 < held < 9, f"closed after {held:.1f} s"
        # A newcomer tries the next address only if it cannot connect.
        await eventually(lambda: one.status().get("refuses_connections"), "the ports are closed")
        with pytest.raises(ConnectionRefusedError):
            await Stream.connect(one)
    await cluster.whole()
    # Nobody was told that the message was accepted. If it was in the log of the one node, it may be now; never twice.
    after = (await eventually(cluster.ledger, "the ledger after"))["accepted"]
    assert after - before in (0, 1)
    returned = await Stream.component(one, here)
    await returned.fence(here.jid, cluster.domain)


@pytest.mark.parametrize("kind", ["bridge", "client"])
async def test_a_node_that_stops_accepts_what_crosses_its_closing_tag(cluster, kind):
    _, (victim, other) = await cluster.whole()
    there = cluster.bridge()
    witness = await Stream.component(other, there)
    if kind == "bridge":
        here = cluster.bridge()
        stream, sender = await Stream.component(victim, here), here.jid
    else:
        stream = await Stream.user(victim, cluster.user("crossing", "correct horse"), "correct horse")
        sender = stream.jid

    victim.terminate()
    assert condition_of(await stream.take()) == "system-shutdown"
    assert await stream.take() is CLOSED
    for number in range(300):
        stream.send(f"<message from='{sender}' to='{there.jid}'><body>{number}</body></message>")
    stream.send("</stream:stream>")

    assert [body(await witness.next()) for _ in range(300)] == [str(number) for number in range(300)]
    assert await stream.take() is LOST, "nothing follows the closing tag"
    if kind == "bridge":
        # Its closing tag only answered ours, so its queue still exists.
        witness.send(f"<message from='{there.jid}' to='{sender}'><body>later</body></message>")
        assert await witness.fence(there.jid, cluster.domain) == []
        assert body(await (await Stream.component(other, here)).next()) == "later"
    await cluster.whole()


async def test_a_node_that_stops_reads_the_backlog_of_a_bridge_before_that_turns_to_another_node(cluster):
    _, (victim, other) = await cluster.whole()
    here, there = cluster.bridge(), cluster.bridge()
    # Without the stop, the node would need half a minute for the backlog.
    other.xmpp("callbridge", "set", here.name, "--stanzas-per-second", "100")
    stream, witness = await Stream.component(victim, here), await Stream.component(other, there)
    for number in range(3000):
        stream.send(f"<message from='{here.jid}' to='{there.jid}'><body>{number}</body></message>")
    assert body(await witness.next()) == "0"

    victim.terminate()
    assert condition_of(await stream.take()) == "system-shutdown"
    # Like many libraries, it drops the connection with all that it has not sent yet.
    stream.abort()
    await Stream.component(other, here)
    assert [body(await witness.next()) for _ in range(1, 3000)] == [str(number) for number in range(1, 3000)]
    await cluster.whole()
