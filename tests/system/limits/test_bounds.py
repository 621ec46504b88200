"""Bounds of one bridge, and of clients: slowed down to a rate, they lose nothing by that, and nobody else notices."""

import time

import pytest

from clients import Client
from harness import eventually
from raw_client.protocol import stanza_error
from raw_client.stream import Stream

#: Stanzas a second of the bounded bridge, and how many it sends: one second's worth goes at once, the rest at that rate.
RATE, COUNT = 100, 400
PASSWORD = "correct horse"


def message(sender, to, number):
    return f"<message from='{sender.jid}' to='{to.jid}' id='{number}'><body>{number}</body></message>"


async def passed(sending, sender, reading, to, count):
    """Sends, and returns how many seconds it took until all had arrived in order."""
    began = time.monotonic()
    sending.send("".join(message(sender, to, number) for number in range(count)))
    await sending.drain()
    for number in range(count):
        assert (await reading.next()).get("id") == str(number)
    return time.monotonic() - began


async def test_a_bridge_is_slowed_to_its_rate_and_nobody_else_is(cluster):
    _, (one, two) = await cluster.whole()
    bounded, free, target = (cluster.bridge() for _ in range(3))
    slow, fast = await Stream.component(one, bounded), await Stream.component(one, free)
    reading = await Stream.component(two, target)
    one.xmpp("callbridge", "limit", bounded.name, "--stanzas-per-second", str(RATE))
    least = (COUNT - RATE) / RATE
    assert await passed(slow, bounded, reading, target, COUNT) > 0.9 * least
    assert await passed(fast, free, reading, target, COUNT) < least
    listed = {bridge["name"]: bridge for bridge in two.xmpp("callbridge", "list")}
    assert listed[bounded.name]["limits"] == {"stanzas_per_second": RATE}
    # Without bounds, on the same stream, it is as fast as others.
    two.xmpp("callbridge", "limit", bounded.name)
    await slow.fence(bounded.jid, cluster.domain)
    assert await passed(slow, bounded, reading, target, COUNT) < least


async def test_a_bridge_that_is_slowed_down_is_not_taken_for_dead(cluster):
    _, (node, two) = await cluster.whole()
    bounded, target = cluster.bridge(), cluster.bridge()
    # Three seconds for one stanza of 64 KiB: longer than a silent bridge is waited for.
    node.xmpp("callbridge", "limit", bounded.name, "--bytes-per-second", str(16 << 10))
    slow, reading = await Stream.component(node, bounded), await Stream.component(two, target)
    big = "x" * (64 << 10)
    for number in range(3):
        slow.send(f"<message from='{bounded.jid}' to='{target.jid}' id='{number}'><body>{big}</body></message>")
    began = time.monotonic()
    for number in range(3):
        assert (await reading.next()).get("id") == str(number)
    assert time.monotonic() - began > 6
    ledger = await eventually(cluster.ledger, "one ledger")
    assert ledger["unaccounted"] == 0


async def test_bytes_that_are_no_stanza_count_too(cluster):
    node = cluster.nodes[0]
    bounded = cluster.bridge()
    stream = await Stream.component(node, bounded)
    node.xmpp("callbridge", "limit", bounded.name, "--bytes-per-second", str(32 << 10))
    # White space, which is allowed between stanzas. A second's worth goes at once, and what is read last is paid for afterwards.
    stream.send("\n" * (96 << 10))
    began = time.monotonic()
    await stream.fence(bounded.jid, cluster.domain)
    assert time.monotonic() - began > 0.9


async def test_a_bridge_has_no_more_room_than_its_own_bound(cluster):
    _, (one, two) = await cluster.whole()
    sender, away = cluster.bridge(), cluster.bridge()
    gone = await Stream.component(two, away)
    gone.abort()
    one.xmpp("callbridge", "limit", away.name, "--queue-stanzas", "2")
    stream = await Stream.component(one, sender)
    for number in range(3):
        stream.send(message(sender, away, number))
    refused = await stream.next()
    assert (refused.get("id"), stanza_error(refused)) == ("2", ("resource-constraint", "wait"))


def test_bounds_out_of_bounds_are_refused(cluster):
    bridge = cluster.bridge()
    for option, value in [("--stanzas-per-second", "0"), ("--bytes-per-second", "1"), ("--queue-bytes", "1")]:
        field = option.removeprefix("--").replace("-", "_")
        with pytest.raises(ValueError, match=f"limits.{field}: must be "):
            cluster.nodes[0].xmpp("callbridge", "limit", bridge.name, option, value)
    with pytest.raises(ValueError, match="there is no bridge nobody"):
        cluster.nodes[0].xmpp("callbridge", "limit", "nobody")


async def test_clients_are_slowed_to_the_rate_of_the_configuration_and_bridges_are_not(harness):
    clients = f"stanzas_per_second = {RATE}\nresources = 1"
    async with harness.node(clients=clients) as node:
        assert node.samples()['xmpp_limit{name="client_stanzas_per_second"}'] == RATE
        jid = node.user("romeo", PASSWORD)
        client = await Client(node, f"{jid}/one", PASSWORD, node).start()
        bridge = node.bridge("cb1")
        component = await Stream.component(node, bridge)
        numbers = [str(number) for number in range(COUNT)]
        least = (COUNT - RATE) / RATE

        async def took(send):
            client.received.clear()
            began = time.monotonic()
            for number in numbers:
                send(number)
            await eventually(lambda: client.bodies == numbers, "all of it in order")
            return time.monotonic() - began

        assert await took(lambda number: client.send_message(mto=f"{jid}/one", mbody=number)) > 0.9 * least
        paced = {kind: node.samples()[f'xmpp_paced_total{{kind="{kind}"}}'] for kind in ("client", "bridge")}
        assert paced["client"] > 0 and paced["bridge"] == 0
        body = f"<message from='{bridge.jid}' to='{jid}/one'><body>%s</body></message>"
        assert await took(lambda number: component.send(body % number)) < least
        # A resource more than a user may have is refused, and counted.
        second = Client(node, f"{jid}/two", PASSWORD, node)
        second._dial()
        await eventually(lambda: node.samples()['xmpp_refused_total{name="resources"}'] == 1, "the refusal is counted")
        assert not second.ready.is_set()
        await second.end()
        await client.end()
