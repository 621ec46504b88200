"""One state, told by several readers: while a leader dies under load and comes back, a node's readers never disagree.

A sample is: the status as JSON, then every other reader, then the status again. What both statuses say alike, every reader must
say too; of bridges and their queues, which traffic changes all the time, only if the node applied nothing meanwhile. So traffic
rests for every other sample. To add a reader, write a function that takes cluster and node and returns what it tells, as the
facts of `facts`, and add it to `READERS`.
"""

import asyncio
import functools
import json
import os
import re
import signal
import subprocess
import urllib.request
from collections import Counter

import pytest
from lxml import html

from harness import CEILING, eventually
from components import Component
from web import ask, log_in, of_node

pytestmark = [pytest.mark.harms, pytest.mark.judge("slixmpp")]

#: Samples that must count, of each node under traffic and at rest: before the leader dies, while it is away, once it is back.
ENOUGH = 4
#: Messages a second.
RATE = 50
#: Looks at a disagreement before it is one.
LOOKS = 3
#: What is compared.
FACTS = {"role", "term", "leader", "votes", "ready", "reachable", "attached", "bridges", "queued"}
#: What may change and change back, and only by what is applied.
APPLIED = {"attached", "bridges", "queued"}


def facts(status):
    """What is compared, as the status has it."""
    bridges = Counter(bridge["state"] for bridge in status["bridges"])
    return {
        "role": status["role"],
        "term": status["term"],
        "leader": (status["leader"] or {}).get("name"),
        "votes": (status["votes_seen"], status["votes_needed"]),
        "ready": status["ready"]["ok"],
        "reachable": {peer["name"]: peer["reachable"] for peer in status["peers"]},
        "attached": {bridge["jid"]: bridge["attached"]["node"] for bridge in status["bridges"] if bridge["attached"]},
        "bridges": {state: bridges[state] for state in ("absent", "attached", "detached")},
        "queued": sum(bridge["queue"]["stanzas"] for bridge in status["bridges"]),
    }


def read(cluster, node):
    """The status as JSON, also of a node that is not ready."""
    return json.loads(printed(cluster, node, "-o", "json", "status"))


def printed(cluster, node, *words):
    """What the command line prints for people; that something was found is no failure here."""
    command = [cluster.binaries / "xmpp", "--socket", node.socket, *words]
    done = subprocess.run(command, capture_output=True, text=True, timeout=CEILING)
    if done.returncode not in (0, 1):
        raise ValueError(done.stderr)
    return done.stdout


def told_by_status(cluster, node):
    """`xmpp status`, as text."""
    rows = [line.split(": ", 1) for line in printed(cluster, node, "status").splitlines()]
    rows = [(label.strip(), value) for label, value in rows]
    row = dict(rows)
    role, term, leader = row["State"].split(", ", 2) if row["State"].count(", ") == 2 else (*row["State"].split(", "), "")
    name = row["Node"].split()[0]
    leads = {"": name, "no leader": None}.get(leader, leader.removeprefix("led by "))
    seen, needed = re.match(r"(\d+) voters reachable, (\d+) required", row["Votes"]).groups()
    bridges = [value for label, value in rows if label == "Callbridge"]
    states = Counter(re.match(r"\S+, (attached|detached|absent)", value)[1] for value in bridges)
    attached = (re.match(r"(\S+), attached to (\S+) since", value) for value in bridges)
    peers = (re.match(r"(\S+) at .*, (un)?reachable since", value) for label, value in rows if label == "Peer")
    return {
        "role": role.lower(),
        "term": int(term.removeprefix("term ")),
        "leader": leads,
        "votes": (int(seen), int(needed)),
        "ready": row["Ready"] == "yes",
        "reachable": {peer[1]: not peer[2] for peer in peers},
        "attached": {match[1]: match[2] for match in attached if match},
        "bridges": {state: states[state] for state in ("absent", "attached", "detached")},
        "queued": sum(int(re.search(r", (\d+) queued", value)[1]) for value in bridges),
    }


def told_by_cluster_status(cluster, node):
    """`xmpp cluster status`: role and leader; a node's address tells who it is."""
    lines = printed(cluster, node, "cluster", "status").splitlines()
    hosts = {other.peer[0]: other.name for other in cluster.nodes}
    leads = [line.split(":")[0] for line in lines if line.endswith(" (Leader)")]
    return {
        "role": lines[0].removeprefix("State: ").lower(),
        "leader": hosts[leads[0]] if leads else None,
    }


def told_by_metrics(_cluster, node):
    """`/metrics`."""
    with urllib.request.urlopen("http://%s:%d/metrics" % node.metrics, timeout=CEILING) as answer:
        lines = [line for line in answer.read().decode().splitlines() if not line.startswith("#")]
    samples = {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines)}

    def labelled(name, label):
        found = (re.fullmatch(rf'{name}{{{label}="([^"]+)"}}', key) for key in samples)
        return {match[1]: samples[match[0]] for match in found if match}

    return {
        "role": next(role for role, value in labelled("xmpp_raft_role", "role").items() if value),
        "term": samples["xmpp_raft_term"],
        "votes": (samples["xmpp_raft_votes_seen"], samples["xmpp_raft_votes_needed"]),
        "ready": bool(samples["xmpp_ready"]),
        "reachable": {peer: bool(value) for peer, value in labelled("xmpp_peer_reachable", "peer").items()},
        "bridges": labelled("xmpp_bridges", "state"),
        "queued": samples["xmpp_queue_stanzas"],
    }


@functools.cache
def session(cluster, node):
    """The cookie of somebody who may see the node's page."""
    of_node(cluster, node, name=node.name)
    return {"cookie": log_in(node.web, node.name)}


def told_by_page(cluster, node):
    """The status page, as somebody reads it."""
    status, _, text = ask(node.web, "/status", headers=session(cluster, node))
    assert status == 200, status
    page = html.fromstring(text)
    for sign in page.xpath("//*[@aria-hidden='true']"):
        sign.drop_tree()
    for end in page.iter("br"):
        end.tail = " " + (end.tail or "")

    def words(part):
        return " ".join(part.text_content().split())

    def table(name):
        return [[words(cell) for cell in row] for row in page.xpath(f"//*[@id='{name}']//tbody/tr")]

    general = {words(row[0]): words(row[1]) for row in page.xpath("//*[@id='general']//dl/div")}
    leads = re.match(r"(\S+) is the leader", words(page.get_element_by_id("headline")))
    members = {name.split()[0]: state for name, state, _ in table("members")}
    bridges = [(jid, state, int(waiting)) for jid, state, _, waiting in table("bridges")]
    states = Counter(state.split()[0] for _, state, _ in bridges)
    attached = {jid: re.match(r"connected to (\S+)", state) for jid, state, _ in bridges}
    return {
        "role": members.pop(node.name),
        "term": int(re.search(r"term (\d+)", general["XMPP connection"])[1]),
        "leader": leads and leads[1],
        "votes": tuple(int(votes) for votes in re.findall(r"\d+", general["Votes"])),
        "ready": general["Accepts stanzas"] == "yes",
        "reachable": {name: not state.startswith("unreachable") for name, state in members.items()},
        "attached": {jid: match[1] for jid, match in attached.items() if match},
        "bridges": {"absent": states["absent"], "attached": states["connected"], "detached": states["disconnected"]},
        "queued": sum(waiting for _, _, waiting in bridges),
    }


READERS = {
    "status page": told_by_page,
    "xmpp status": told_by_status,
    "xmpp cluster status": told_by_cluster_status,
    "/metrics": told_by_metrics,
}


class Samples:
    """Samples of some nodes, as many as counted by phase; and whatever disagreed."""

    def __init__(self, cluster, nodes):
        self.cluster, self.nodes = cluster, nodes
        self.counted, self.seen = Counter(), Counter()
        self.disagreed = []
        #: Traffic rests.
        self.rest = False

    def take(self, phase):
        """One sample of each node. A sample counts if all stood still; under traffic, if all did but what traffic moves.

        A node that the machine does not let run for `timing.silence` is not ready, and is so again at once: what changed and changed
        back within a sample looks like a disagreement. A true one is there when it is looked at again.
        """
        for node in self.nodes:
            for _ in range(LOOKS):
                still, different = self.look(node)
                # The term and the applied state cannot change back, so a difference in them is never a matter of timing.
                if not different or any(name in {"term", *APPLIED} for _, name in different):
                    break
            if different:
                self.disagreed.append(f"{phase}: of {node.name}, by reader: {different}")
            kind = "at rest" if still == FACTS else "under traffic"
            self.seen[phase, node.name] += 1
            self.counted[phase, node.name, kind] += FACTS - APPLIED <= still
        self.rest = not self.rest

    def look(self, node):
        """Which facts stood still meanwhile, and what a reader told of them that the status does not: by reader and fact."""
        before = read(self.cluster, node)
        while self.rest and before["applied"] != (last := read(self.cluster, node))["applied"]:
            before = last
        told = {name: reader(self.cluster, node) for name, reader in READERS.items()}
        after = read(self.cluster, node)
        first, last = facts(before), facts(after)
        still = {name for name in first if first[name] == last[name]}
        if before["applied"] != after["applied"]:
            still -= APPLIED
        different = {
            (reader, name): (said[name], first[name])
            for reader, said in told.items()
            for name in said.keys() & still
            if said[name] != first[name]
        }
        return still, different

    async def enough(self, phase, kinds=("at rest", "under traffic")):
        def all_counted():
            self.take(phase)
            wanted = [self.counted[phase, node.name, kind] for node in self.nodes for kind in kinds]
            return self.disagreed or min(wanted) >= ENOUGH

        try:
            await eventually(all_counted, f"{ENOUGH} samples count", within=4 * CEILING)
        finally:
            print({which: count for which, count in (self.counted + self.seen).items() if which[0] == phase})
        assert not self.disagreed, self.disagreed


async def test_no_reader_of_a_node_contradicts_another_while_a_leader_dies(cluster):
    leader, followers = await cluster.whole()
    sender, recipient = cluster.bridge(), cluster.bridge()
    flows = [await Component(cluster, bridge, followers[at]).start() for at, bridge in enumerate((sender, recipient))]
    samples = Samples(cluster, followers)

    async def talk():
        while True:
            if not samples.rest:
                flows[0].make_message(mto=recipient.jid, mfrom=sender.jid, mbody="x").send()
            await asyncio.sleep(1 / RATE)

    talking = asyncio.create_task(talk())
    try:
        await samples.enough("whole")
        # Stopped first, so that it is away for as long as it takes to look at the others.
        os.kill(leader.pid, signal.SIGSTOP)
        try:

            def away():
                return all(not facts(read(cluster, node))["reachable"][leader.name] for node in followers)

            await eventually(away, "both others find the leader gone")
            await samples.enough("without its leader")
        finally:
            leader.kill()
        await asyncio.gather(samples.enough("while it comes back", kinds=("under traffic",)), cluster.whole())
        await samples.enough("whole again")
        samples.rest = False
        heard = len(flows[1].messages)
        await eventually(lambda: len(flows[1].messages) > heard, "messages still arrive")
    finally:
        talking.cancel()
        await asyncio.gather(talking, return_exceptions=True)
        for flow in flows:
            await flow.end()
