"""Three slixmpp components share one bridge, one at each node, and their leader dies: conversations stay in order, none is lost.

They know nothing of XEP-0198, so what one had read and not confirmed comes again, at another one, with the same `stanza-id`.
"""

import asyncio
from dataclasses import replace

import pytest

from harness import eventually
from components import Component
from raw_client.protocol import Ended
from raw_client.stream import Stream

pytestmark = [pytest.mark.harms, pytest.mark.judge("slixmpp")]

CONVERSATIONS = 300
ROUNDS = 6
#: The leader dies after so many.
HURT_AFTER = 3


class Journal(list):
    """What one component reads, also written into the journal of all."""

    def __init__(self, who, common):
        super().__init__()
        self.who, self.common = who, common

    def append(self, message):
        super().append(message)
        _, sender, body, identity = message
        self.common.append((self.who, sender, int(body), identity))


async def replicas_of(cluster, bridge, nodes):
    common, replicas = [], []
    for who, node in enumerate(nodes):
        replica = Component(cluster, bridge, node)
        replica.messages = Journal(who, common)
        replicas.append(await replica.start())
    return replicas, common


def connections(cluster, bridge):
    """The nodes where the bridge has streams, as the first node that answers sees it."""
    status = next(b for b in cluster.nodes[0].status()["bridges"] if b["jid"] == bridge.jid)
    assert status["shared"]
    return [c["attached"]["node"] for c in status["connections"] if c["attached"]]


def check(common, every):
    """Every message was read, the first time in order, and repeats bear the same `stanza-id`."""
    highest, identities = {}, {}
    for _, origin, number, identity in common:
        if (origin, number) in identities:
            assert identities[origin, number] == identity, f"{origin} {number} has two identities"
            continue
        identities[origin, number] = identity
        assert number == highest.get(origin, -1) + 1, f"{origin}: {number} after {highest.get(origin)}"
        highest[origin] = number
    assert len(set(identities.values())) == every, "every message has a stanza-id of its own"


async def test_replicas_of_a_bridge_keep_conversations_in_order_while_the_leader_dies(cluster):
    leader, followers = await cluster.whole()
    bridge = cluster.bridge(shared=True)
    replicas, common = await replicas_of(cluster, bridge, [leader, *followers])
    await eventually(lambda: sorted(connections(cluster, bridge)) == sorted(node.name for node in cluster.nodes), "one is at each node")
    sender = await Component(cluster, cluster.bridge(), followers[0]).start()

    # Each gets the answers to its own requests, which no other would understand.
    pings = [
        replica.plugin["xep_0199"].ping(sender.boundjid, ifrom=replica.boundjid, timeout=10)
        for replica in replicas
        for _ in range(20)
    ]
    assert len(await asyncio.gather(*pings)) == 60

    for turn in range(ROUNDS):
        if turn == HURT_AFTER:
            await eventually(lambda: len(common) > (HURT_AFTER - 1) * CONVERSATIONS, "some are read")
            leader.kill()
        for conversation in range(CONVERSATIONS):
            sender.send_message(
                mto=f"line@{bridge.jid}", mfrom=f"u{conversation}@{sender.boundjid}", mbody=str(turn)
            )
    every = CONVERSATIONS * ROUNDS
    await eventually(
        lambda: len({(origin, number) for _, origin, number, _ in common}) >= every,
        "every message is read",
        within=30,
    )
    assert sender.streams == 1 and sender.errors == [], "a sender whose node lives loses nothing"

    check(common, every)
    begun = [sum(who == one and number == 0 for who, _, number, _ in common) for one in range(3)]
    assert all(share > CONVERSATIONS / 6 for share in begun), f"all take part: {begun}"

    # The one that lost its node is back at another one, and takes part again.
    await asyncio.wait_for(replicas[0].bound.wait(), 10)
    await cluster.whole()
    await eventually(lambda: len(connections(cluster, bridge)) == 3, "all three are there")
    read = len(replicas[0].messages)
    for conversation in range(CONVERSATIONS):
        sender.send_message(
            mto=f"line@{bridge.jid}", mfrom=f"u{conversation}@{sender.boundjid}", mbody=str(ROUNDS)
        )
    await eventually(lambda: len(replicas[0].messages) > read + CONVERSATIONS / 6, "it takes part again")
    await asyncio.gather(*(component.end() for component in [*replicas, sender]))


async def test_replicas_change_their_secret_and_become_one_while_they_are_spoken_to(cluster):
    leader, followers = await cluster.whole()
    old = cluster.bridge(shared=True)
    replicas, common = await replicas_of(cluster, old, [leader, *followers])
    sender = await Component(cluster, cluster.bridge(), followers[0]).start()
    turns = 0

    def speak():
        nonlocal turns
        for conversation in range(CONVERSATIONS):
            sender.send_message(
                mto=f"line@{old.jid}", mfrom=f"u{conversation}@{sender.boundjid}", mbody=str(turns)
            )
        turns += 1

    speak()
    rotated = await asyncio.to_thread(leader.xmpp, "callbridge", "rotate", old.name)
    new = replace(old, secret=rotated["secrets"][-1]["secret"])
    for who, replica in enumerate(replicas):
        speak()
        await replica.end()
        successor = Component(cluster, new, cluster.nodes[who])
        successor.messages = Journal(who, common)
        replicas[who] = await successor.start()
    speak()
    await asyncio.to_thread(leader.xmpp, "callbridge", "retire", old.name)
    refused = await Stream.connect(followers[0], source="127.0.79.1")
    await refused.open(old.jid)
    with pytest.raises(Ended, match="not-authorized"):
        await refused.handshake(old.secret)

    conflicts = []
    for replica in replicas:
        # Who is told that another has the name does not come again.
        replica.closing = True
        replica.add_event_handler("stream_error", lambda error: conflicts.append(error["condition"]))
    speak()
    await asyncio.to_thread(leader.xmpp, "callbridge", "share", old.name, "--off")
    speak()
    await eventually(lambda: conflicts == ["conflict"] * 2, "one is left")
    every = CONVERSATIONS * turns
    await eventually(lambda: len({read[1:3] for read in common}) >= every, "every message is read", within=30)
    check(common, every)
    assert sender.errors == []
    ledger = await eventually(cluster.ledger, "one ledger")
    assert ledger["unaccounted"] == 0
    await asyncio.gather(*(component.end() for component in [*replicas, sender]))
