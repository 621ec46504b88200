"""Clients by hand, which do what no library would: limits and misuse."""

import asyncio
import time

from harness import SASL, Cluster, eventually
from raw_client.protocol import SM, final, header
from raw_client.stream import Stream

CLUSTER_SIZE = 1
PASSWORD = "correct horse"
#: An address that no other test uses; a node remembers it.
SOURCE = "127.0.78.1"
#: `limits.failed_handshakes` by default.
FAILURES = 5


async def test_no_more_passwords_are_tried_at_once_than_one_after_another(cluster):
    node, name = cluster.nodes[0], cluster.user("romeo", PASSWORD).split("@")[0]
    streams = await asyncio.gather(*(Stream.dial(node, source=SOURCE) for _ in range(2 * FAILURES)))
    answers = []
    for stream in streams:
        await stream.begin()
        stream.auth("SCRAM-SHA-256", f"n,,n={name},r=client")
        answers.append(final("wrong", f"n={name},r=client", (await stream.next()).text, b"n,,"))
    # All have their challenge before one of them answers.
    for stream, answer in zip(streams, answers):
        stream.respond(answer)
    outcomes = await asyncio.gather(*(stream.take() for stream in streams))
    told = sorted(outcome.tag.partition("}")[2] for outcome in outcomes)
    assert told == ["error"] * FAILURES + ["failure"] * FAILURES


async def test_whoever_asks_and_does_not_listen_is_not_listened_to(cluster):
    """It is a bridge, since a client's requests would be read too slowly to fill any buffer."""
    node, bridge = cluster.nodes[0], cluster.bridge()
    deaf = await Stream.connect(node)
    deaf.send(header(bridge.jid).replace(" to=", " xmlns:xc='urn:xmppcluster:management:0' xc:management='1' to="))
    await deaf.header
    await deaf.handshake(bridge.secret)
    deaf.send(f"<enable xmlns='{SM}' resume='true'/>")
    assert (await deaf.next()).tag == f"{{{SM}}}enabled"
    await deaf.deafen()
    before = node.resident()
    deaf.send(f"<r xmlns='{SM}'/>" * 800_000)

    def settled():
        """The node's memory is the same at four looks."""
        sizes = {node.resident()}
        for _ in range(3):
            time.sleep(0.3)
            sizes.add(node.resident())
        return len(sizes) == 1

    await eventually(settled, "the node has taken what it takes", within=60)
    grown = node.resident() - before
    assert grown < (8 << 20), f"{grown >> 20} MiB for answers that nobody reads"
    # Once it listens, it is listened to.
    deaf.send(f"<iq type='get' id='last' from='{bridge.jid}' to='{cluster.domain}'><ping xmlns='urn:xmpp:ping'/></iq>")
    heard = b""
    # To parse all those answers would take longer than the rest of the test.
    while b"id='last'" not in heard:
        more = await deaf.reader.read(1 << 20)
        assert more, "the stream ended"
        heard = heard[-16:] + more


async def test_messages_count_for_a_late_request_and_for_a_resumption(cluster: Cluster) -> None:
    """A sender that waits for nothing is not woken when its message is accepted."""
    node, jid = cluster.nodes[0], cluster.user("paris", PASSWORD)
    reader = await Stream.user(node, jid, PASSWORD)
    sender = await Stream.user(node, jid, PASSWORD, obedient=False)
    previd = await sender.enable()

    async def deliver(count: int, more: str = "") -> None:
        for number in range(count):
            timed = node.metric("xmpp_accept_seconds_count")
            sender.send(f"<message to='{reader.jid}' id='{number}'><body>b</body></message>{more}")
            assert (await reader.next()).get("id") == str(number)
            await eventually(lambda: node.metric("xmpp_accept_seconds_count") > timed, "its latency is recorded")

    await deliver(2)
    sender.send(f"<r xmlns='{SM}'/>")
    assert (await sender.next()).get("h") == "2"

    await deliver(2)
    sender.abort()
    sender = await Stream.proved(node, jid, PASSWORD, obedient=False)
    resumed = await sender.resume(previd, 0)
    assert (resumed.tag, resumed.get("h")) == (f"{{{SM}}}resumed", "4")

    await deliver(1, f"<r xmlns='{SM}'/>")
    assert (await sender.next()).get("h") == "5"


async def test_limits_are_told_and_an_idle_client_is_asked_whether_it_lives(harness):
    async with harness.node(clients="[timing]\nidle_timeout = '5s'") as node:
        jid = node.user("romeo", PASSWORD)
        stream = await Stream.dial(node, obedient=False)

        def limits(features):
            found = features.find("{urn:xmpp:stream-limits:0}limits")
            return [(child.tag.partition("}")[2], child.text) for child in found]

        assert limits(await stream.begin()) == [("max-bytes", "65536"), ("idle-seconds", "5")]
        assert (await stream.scram("romeo", PASSWORD)).tag == f"{{{SASL}}}success"
        assert limits(await stream.begin()) == [("max-bytes", "262144"), ("idle-seconds", "5")]
        assert await stream.bind("x") == f"{jid}/x"
        await stream.enable()
        assert (await stream.next()).tag == f"{{{SM}}}r"
