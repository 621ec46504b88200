"""A node dies under plain components: what was accepted is delivered or answered.

*Accepted*, for a component without XEP-0198, has no sign on the wire. A stanza is accepted when a majority has logged it;
what was still in the sender's socket or in the memory of the node that died was not. So there are two claims:

1. A sender whose node lives loses nothing at all, wherever the recipient is: each number is received or comes back as an error.
2. A sender on the node that dies may lose numbers, but only those written last before its stream broke, and none that the
   ledger counts: accepted = received + answered, on every node.

And always: a repeat carries the `stanza-id` that the number had before; within one stream numbers only rise, so repeats come
first; a number that was answered by an error may have been received too ("not confirmed"), never twice under two identities.
"""

import asyncio
from dataclasses import dataclass, field
from itertools import permutations

import pytest

from harness import eventually
from components import Component

pytestmark = [pytest.mark.harms, pytest.mark.judge("slixmpp")]

#: Numbers that each sender sends to each other one, one each interval.
COUNT = 300
INTERVAL = 0.01
#: The node is hurt after so many.
HURT_AT = 100
#: The default timing, so that a frozen node is silent while the numbers are sent, and is declared down soon after.
CLUSTER_SETTINGS = []


@dataclass
class Flow:
    """Numbered messages from one component to another."""

    sender: Component
    recipient: Component
    #: Every number with the sender's stream that it was written to.
    sent: list = field(default_factory=list)

    def send(self):
        number = len(self.sent)
        message = self.sender.make_message(
            mto=self.recipient.boundjid, mfrom=self.sender.boundjid, mbody=str(number)
        )
        message["id"] = str(number)
        message.send()
        self.sent.append((self.sender.streams, number))

    @property
    def received(self):
        """Stream of the recipient, number and stanza-id of every arrival."""
        origin = str(self.sender.boundjid)
        return [
            (stream, int(body), identity)
            for stream, sender, body, identity in self.recipient.messages
            if sender == origin
        ]

    @property
    def answered(self):
        origin = str(self.recipient.boundjid)
        return [int(number) for sender, number, _ in self.sender.errors if sender == origin]

    @property
    def settled(self):
        return {number for _, number, _ in self.received} | set(self.answered)

    @property
    def missing(self):
        settled = self.settled
        return [number for _, number in self.sent if number not in settled]

    def check(self):
        """What holds for every flow, whoever died."""
        identities, highest, last = {}, -1, (0, -1)
        for stream, number, identity in self.received:
            if number not in identities:
                assert number > highest, f"{number} came first after {highest}"
                highest = number
            assert identities.setdefault(number, identity) == identity, f"{number} has two identities"
            assert (stream, number) > last, f"{number} came after {last} on stream {stream}"
            last = (stream, number)
        assert len(set(identities.values())) == len(identities), "two numbers have one identity"
        assert len(self.answered) == len(set(self.answered)), "a number was answered twice"

    def check_lost_at_break(self):
        """A sender on the node that died: what is missing was written last before a stream of it broke."""
        missing = set(self.missing)
        for stream in {stream for stream, _ in self.sent}:
            numbers = [number for at, number in self.sent if at == stream]
            lost = [number for number in numbers if number in missing]
            assert lost == numbers[len(numbers) - len(lost) :], f"{lost} of {numbers[0]}..{numbers[-1]} are lost"
            assert stream < self.sender.streams or not lost, "lost without a broken stream"


async def drive(flows, hurt):
    """Sends all numbers, and hurts the node on the way."""
    for turn in range(COUNT):
        for flow in flows:
            if flow.sender.bound.is_set():
                flow.send()
        if turn == HURT_AT:
            hurt()
        await asyncio.sleep(INTERVAL)


@pytest.mark.parametrize("harm", ["kill", "freeze"])
@pytest.mark.parametrize("role", ["leader", "follower"])
async def test_a_node_is_lost_under_components_and_nothing_accepted_is(cluster, role, harm):
    leader, followers = await cluster.whole()
    victim = leader if role == "leader" else followers[0]
    nodes = [victim] + [node for node in cluster.nodes if node.name != victim.name]
    components = [await Component(cluster, cluster.bridge(), node).start() for node in nodes]
    before = await eventually(cluster.ledger, "the ledger before")
    flows = [Flow(sender, recipient) for sender, recipient in permutations(components, 2)]
    frozen = victim.frozen()
    if harm == "kill":
        await drive(flows, lambda: victim.kill())
    else:
        downs = cluster.downs()
        await drive(flows, frozen.__enter__)
        await eventually(lambda: cluster.downs() > downs, "its grace period ends")
        frozen.__exit__(None, None, None)
    await asyncio.gather(*(asyncio.wait_for(component.bound.wait(), 10) for component in components))

    def over():
        ledger = cluster.ledger()
        settled = sum(len(flow.settled) for flow in flows)
        accepted = ledger["accepted"] - before["accepted"]
        assert ledger["queued"] == before["queued"], f"{ledger['queued']} wait still"
        assert accepted == settled, f"{accepted} accepted, {settled} received or answered"
        return ledger

    await cluster.whole()
    after = await eventually(over, "all that was accepted is received or answered")
    assert after["unaccounted"] == 0
    for flow in flows:
        flow.check()
        if flow.sender.streams > 1:
            flow.check_lost_at_break()
        else:
            assert flow.missing == [], "a sender whose node lives loses nothing"
    # The test would see nothing if the node had been idle: its component was cut off and came back.
    assert components[0].streams > 1
    # On a machine that is too busy another node may have been declared down too, but not both.
    assert 1 in [component.streams for component in components[1:]]
    await asyncio.gather(*(component.end() for component in components))
