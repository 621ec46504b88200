"""`timing.silence` is how long a node may pause before it counts as silent, also if that is much longer than by default."""

import asyncio

import pytest

from harness import Cluster, Stream, eventually
from raw_client.protocol import body

pytestmark = pytest.mark.harms

CLUSTER_SETTINGS = ['[timing]\nsilence = "1m"\nquorum_grace = "30s"\nelection_min = "600ms"\nelection_max = "1200ms"']
#: Several times as long as nodes wait by default before they replace a silent connection, seconds.
PAUSE = 4


@pytest.mark.parametrize("role", ["leader", "follower"])
async def test_a_node_that_pauses_for_less_keeps_its_streams(cluster: Cluster, role: str) -> None:
    leader, (follower, other) = await cluster.whole()
    paused = leader if role == "leader" else follower
    sender, recipient = cluster.bridge(), cluster.bridge()
    sending, receiving = await Stream.component(other, sender), await Stream.component(paused, recipient)
    before = cluster.downs(), cluster.silences()

    with paused.frozen():
        sending.send(f"<message from='{sender.jid}' to='{recipient.jid}'><body>meanwhile</body></message>")
        await sending.fence(sender.jid, cluster.domain)
        await asyncio.sleep(PAUSE)

    assert (cluster.downs(), cluster.silences()) == before
    assert body(await receiving.next()) == "meanwhile"
    await receiving.fence(recipient.jid, cluster.domain)


@pytest.mark.parametrize("pause", [0, PAUSE])
async def test_a_node_that_is_killed_is_down_at_once(cluster: Cluster, pause: int) -> None:
    _, (follower, _) = await cluster.whole()
    await Stream.component(follower, cluster.bridge())
    before = cluster.downs()

    with follower.frozen():
        await asyncio.sleep(pause)
        follower.kill()

    await eventually(lambda: cluster.downs() > before, "it is declared down")
