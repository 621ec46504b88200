"""Three stores on small file systems that fill up, together with the journal."""

from itertools import count

import pytest
from harness import eventually
from hosts import ROOT
from test_embedded_store import DOMAIN, archive, aside, configured, say

pytestmark = [pytest.mark.harms, pytest.mark.slow, pytest.mark.skipif(not ROOT, reason="mounting needs root")]

MOUNTED = 'mount -t tmpfs -o size=48m store "$0" && exec "$@"'


async def test_history_is_readable_and_removing_a_user_frees_the_disks() -> None:
    with configured() as cluster:
        for host in cluster.nodes:
            (volume := host.directory / "volume").mkdir()
            host.configure(f'[store]\ndir = "volume"\nreserve_bytes = {24 << 20}')
            await aside(host.start, "unshare", "--mount", "sh", "-c", MOUNTED, volume, cluster.binaries / "xmpp-node")
        first = (await aside(cluster.form)).nodes[0]
        first.ask("set_chat", {})
        first.printed("cluster limits --budget store=2MiB")
        (ann, bob), (eve, _) = cluster.users(), cluster.users()
        await say(await cluster.login(ann, first), ann, ["old"])

        def states() -> list[str]:
            return [cluster.state(host) for host in cluster.nodes]

        # Each page of the file gets rows of both users. A connected recipient keeps the messages out of offline storage.
        sender, recipient, has_written = await cluster.login(eve, first), await cluster.login(bob, first), False
        for burst in count():
            assert burst < 2000, "the disks do not fill"
            for _ in range(100):
                sender.send(f"<message type='chat' to='{recipient.jid}'><body>{'x' * 900}</body></message>")
            is_refused = any(it.get("type") == "error" for it in await sender.fence(sender.jid, DOMAIN))
            await recipient.fence(recipient.jid, DOMAIN)
            if states().count("full") >= 2:
                if is_refused:
                    break
                if not has_written:
                    await say(await cluster.login(ann, first), ann, ["in the journal"])
                    has_written = True

        expected = ["old", "in the journal"] if has_written else ["old"]
        for host in cluster.nodes:
            assert await archive(await cluster.login(ann, host)) == expected
        assert len(await archive(recipient)) > 1000
        full = max(host.status()["store"]["bytes"] for host in cluster.nodes)
        first.ask("remove_user", {"name": eve})
        await eventually(lambda: states() == ["complete"] * 3, "the stores have space again", 60)
        await aside(cluster.drain)
        await eventually(lambda: all(host.status()["store"]["bytes"] < full for host in cluster.nodes), "the stores have shrunk", 60)
        await say(await cluster.login(ann, first), ann, ["new"])
        assert await archive(await cluster.login(ann, first)) == [*expected, "new"]
