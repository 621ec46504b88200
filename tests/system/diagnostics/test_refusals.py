"""A node tells people who was refused, and why, whatever it tells the peer itself."""

import itertools

import pytest
from harness import eventually
from raw_client.protocol import ACCEPT, Ended
from raw_client.stream import Stream

#: Addresses that no other test uses; a node remembers them.
ADDRESSES = (f"127.0.78.{number}" for number in itertools.count(1))


async def refused(cluster, node, name, secret, source):
    """Tries a handshake; returns the condition that it is refused with."""
    stream = await Stream.connect(node, source=source)
    await stream.open(name)
    with pytest.raises(Ended) as end:
        await stream.handshake(secret)
    return end.value.condition


def refusal(cluster, node, bridge):
    """What the node tells of the last refusal of a bridge."""
    (entry,) = [entry for entry in node.status()["bridges"] if entry["name"] == bridge.name]
    return entry.get("refusal")


async def test_a_wrong_secret_is_told_of_until_the_bridge_registers(cluster):
    node, source = cluster.nodes[1], next(ADDRESSES)
    bridge = cluster.bridge(node)
    assert refusal(cluster, node, bridge) is None
    for count in (1, 2):
        assert await refused(cluster, node, bridge.jid, "wrong", source) == "not-authorized"
        told = refusal(cluster, node, bridge)
        assert (told["reason"], told["from"], told["count"]) == ("wrong_secret", source, count)
    assert told["since"] < told["at"]
    # Others know nothing of it, and it is no secret who it was.
    await eventually(lambda: refusal(cluster, cluster.nodes[2], bridge) is None, "another node has the bridge, without a refusal")
    stream = await Stream.component(node, bridge, source=source)
    assert refusal(cluster, node, bridge) is None
    await stream.fence(bridge.jid, cluster.domain)


@pytest.mark.harms
async def test_a_bridge_that_was_added_while_a_node_slept_is_let_in_by_it(cluster):
    leader, (asleep, _) = await cluster.whole()
    stream = await Stream.connect(asleep)
    await stream.open(cluster.next_bridge())
    with asleep.frozen():
        bridge = cluster.bridge(leader)
        stream.send(f"<handshake>{stream.digest(bridge.secret)}</handshake>")
        await stream.drain()
    assert (await stream.next()).tag == f"{{{ACCEPT}}}handshake"


async def test_a_second_stream_of_a_bridge_that_lives_is_told_of(cluster):
    first, second = cluster.nodes[1], cluster.nodes[2]
    bridge, source = cluster.bridge(), next(ADDRESSES)
    holder = await Stream.component(first, bridge)
    assert await refused(cluster, second, bridge.jid, bridge.secret, source) == "conflict"
    await eventually(lambda: refusal(cluster, second, bridge), "the refusal is told of")
    told = refusal(cluster, second, bridge)
    assert (told["reason"], told["from"]) == ("conflict", source)
    await holder.fence(bridge.jid, cluster.domain)


async def test_a_name_that_no_bridge_has_is_told_of_until_one_has_it(cluster):
    node, source = cluster.nodes[1], next(ADDRESSES)
    bridge = cluster.bridge(node)
    cluster.remove(bridge, node)
    assert await refused(cluster, node, bridge.jid, bridge.secret, source) == "not-authorized"

    def told():
        found = {stranger["name"]: stranger["refusal"] for stranger in node.status().get("strangers", [])}
        return found.get(bridge.name)

    assert (told()["reason"], told()["from"]) == ("unknown_bridge", source)
    cluster.nodes[0].xmpp("callbridge", "add", bridge.name)
    await eventually(lambda: told() is None, "it is no stranger any more")
    cluster.nodes[0].xmpp("callbridge", "remove", bridge.name)
