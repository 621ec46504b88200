"""No metric is declared that nothing sets: every one of them moves in a run that exercises it."""

import asyncio
import os
import signal
import time
import urllib.request
from contextlib import asynccontextmanager, contextmanager

import pytest

from clients import Client
from harness import CEILING, TOLERANT, eventually
from raw_client.protocol import stanza_error
from raw_client.stream import Stream
from web import ask, log_in, of_node

#: What must be 0 whatever happens.
ALWAYS_ZERO = {"xmpp_unaccounted"}
#: What needs a broken disk, clock or state, which other tests bring about. A sync under way is seen only by chance.
OF_FAULTS = {"xmpp_disk_hangs", "xmpp_disk_pending_seconds", "xmpp_state_differs", "xmpp_damaged_files", "xmpp_clock_wrong", "xmpp_expiry_held"}
#: `test_slow_members.py` slows a disk and a store down.
OF_FAULTS |= {"xmpp_member_slow"}
#: What needs a resource that has grown for days, or is nearly full. `test_capacity.py` tests the pressure.
OF_CAPACITY = {"xmpp_capacity_days_left", "xmpp_capacity_pressure"}
#: What the names of samples have behind that of their metric.
#: Only streams between servers move these, which `test_federation_streams.py` has.
OF_FEDERATION = {"xmpp_remote_dropped"}
#: What needs a store, which `test_size.py` and `test_pubsub_admin.py` have.
OF_ARCHIVES = {"xmpp_offline_skipped", "xmpp_pubsub_events", "xmpp_pubsub_dropped"}
ENDINGS = ("", "_total", "_bucket", "_count", "_sum", "_info")
CLUSTER_SETTINGS = [TOLERANT, 'timing.barrier_timeout = "3s"']
#: A node takes a snapshot after so many bytes of log (`limits.snapshot_log_bytes`).
SNAPSHOT = 8 << 20
BIG = "x" * (64 << 10)
#: `limits.unauthenticated_per_address` by default.
SHARE = 256


class Seen:
    """The metrics of all nodes, and which of them were ever anything but 0."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.declared, self.moved = set(), set()

    def look(self):
        for node in self.cluster.nodes:
            with urllib.request.urlopen("http://%s:%d/metrics" % node.metrics, timeout=CEILING) as answer:
                lines = answer.read().decode().splitlines()
            declared = {line.split(" ")[2] for line in lines if line.startswith("# TYPE ")}
            self.declared |= declared
            for line in lines:
                if not line.startswith("#") and float(line.rsplit(" ", 1)[1]) != 0:
                    sample = line.split("{")[0].split(" ")[0]
                    self.moved |= {name for name in declared if sample in {name + ending for ending in ENDINGS}}

    async def until(self, *names):
        def moved():
            self.look()
            return set(names) <= self.moved

        await eventually(moved, f"{names} move")


@contextmanager
def damaged(cluster, node):
    """The node's certificate cannot be read for a while."""
    path = node.directory / "peer.crt"
    good = path.read_bytes()
    path.write_bytes(b"?")
    try:
        yield
    finally:
        path.write_bytes(good)
        os.kill(node.pid, signal.SIGHUP)


@asynccontextmanager
async def crowd(node, source):
    """More connections that prove nothing than an address may have."""
    host, port = node.component
    dials = (asyncio.open_connection(host, port, local_addr=(source, 0)) for _ in range(SHARE + 10))
    opened = await asyncio.gather(*dials)
    try:
        yield
    finally:
        for _, writer in opened:
            writer.transport.abort()


@pytest.mark.harms
async def test_every_metric_moves(cluster):
    _, (node, other) = await cluster.whole()
    seen = Seen(cluster)
    sender, recipient, mute, absent = (cluster.bridge() for _ in range(4))
    # A component that takes what comes and answers no ping is found to do so after `timing.barrier_timeout`.
    await Stream.component(other, mute, obedient=False)
    stream = await Stream.component(node, sender)
    target = await Stream.component(other, recipient)
    to = f"from='{sender.jid}' to="

    # Delivered; enough of it for a snapshot. A window of stanzas is answered before the next is sent.
    stream.send(f"<message {to}'{mute.jid}'/>")
    for _ in range(SNAPSHOT // len(BIG) // 32 + 2):
        for _ in range(32):
            stream.send(f"<message {to}'{recipient.jid}'><body>{BIG}</body></message>")
        await stream.drain()
        await stream.fence(sender.jid, cluster.domain)
        for _ in range(32):
            assert (await target.next()).get("type") != "error"
    # Bounced, refused as it is read, discarded.
    stream.send(f"<message {to}'nobody.{cluster.domain}'/>")
    stream.send(f"<message {to}'@'/>")
    stream.send(f"<message type='error' {to}'nobody.{cluster.domain}'/>")
    for _ in range(2):
        stanza_error(await stream.next())
    # Queued for somebody who is not there any more.
    gone = await Stream.component(other, absent)
    gone.abort()
    await seen.until("xmpp_streams_closed")
    stream.send(f"<message {to}'{absent.jid}'><body>waits</body></message>")
    waiting = ("queued", "queue_stanzas", "queue_bytes", "longest_queue", "state_bytes")
    await seen.until(*(f"xmpp_{name}" for name in waiting))
    cluster.remove(absent)
    stanza_error(await stream.next())
    # Faster than it may be: three stanzas where one is allowed a second.
    node.xmpp("callbridge", "limit", sender.name, "--stanzas-per-second", "1")
    for _ in range(3):
        stream.send(f"<message {to}'nobody.{cluster.domain}'/>")
    await seen.until("xmpp_paced")
    node.xmpp("callbridge", "limit", sender.name)
    for _ in range(3):
        stanza_error(await stream.next())
    # A bridge that several may serve.
    shared = await Stream.component(other, cluster.bridge(shared=True))
    await seen.until("xmpp_bridge_connections")
    shared.abort()
    # A user who is away, and then there.
    jid = cluster.user("juliet", "correct horse")
    stream.send(f"<message {to}'{jid}'><body>waits</body></message>")
    await seen.until("xmpp_users", "xmpp_offline_stanzas")
    client = await Client(cluster, f"{jid}/r", "correct horse", node).start()
    await seen.until("xmpp_client_sessions", "xmpp_kept_bytes")
    await client.end()
    # A client without a password.
    guest = await Client(cluster, cluster.domain, "", node, mechanism="ANONYMOUS").start()
    await seen.until("xmpp_temporary_users")
    await guest.end()
    # Connections: refused, and not authenticated.
    async with crowd(node, "127.0.88.1"):
        await seen.until("xmpp_refused", "xmpp_unauthenticated")
    # Somebody who looks at the page, and somebody who may not.
    of_node(cluster, node)
    assert ask(node.web, "/login", "POST", {"name": "nobody", "password": "x"})[0] == 401
    log_in(node.web)
    with damaged(cluster, node):
        os.kill(node.pid, signal.SIGHUP)
        await seen.until("xmpp_reload_failures")
    # A room with somebody in it.
    node.xmpp("room", "serve")
    stream.send(f"<presence {to}'hall@conference.{cluster.domain}/a'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    await seen.until("xmpp_rooms", "xmpp_room_occupants")
    node.xmpp("room", "serve", "--off", "--yes")
    deadline = time.monotonic() + 15
    while "xmpp_bridges_unconfirmed" not in seen.moved and time.monotonic() < deadline:
        await stream.fence(sender.jid, cluster.domain)
        seen.look()
        await asyncio.sleep(0.2)
    seen.look()
    assert seen.declared - seen.moved - OF_FAULTS - OF_CAPACITY - OF_FEDERATION - OF_ARCHIVES == ALWAYS_ZERO
