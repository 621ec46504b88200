"""Three stores on small file systems that fill up, together with the journal."""

from itertools import count

import pytest
from harness import eventually
from hosts import ROOT
from test_embedded_store import DOMAIN, archive, aside, say
from test_postgresql import started

pytestmark = [pytest.mark.harms, pytest.mark.slow, pytest.mark.skipif(not ROOT, reason="mounting needs root")]

MOUNTED = 'mount -t tmpfs -o size=48m store "$0" && exec "$@"'


async def test_history_is_readable_and_removing_a_user_frees_the_disks() -> None:
    with started("127.0.4", 0) as nodes:
        for host in nodes.hosts:
            (volume := host.directory / "volume").mkdir()
            nodes.configure(host, f'[store]\ndir = "volume"\nreserve_bytes = {24 << 20}')
            await aside(nodes.start, host, "unshare", "--mount", "sh", "-c", MOUNTED, volume, nodes.binaries / "xmpp-node")
        first, *rest = nodes.hosts
        nodes.xmpp(first, "cluster initialize")
        for host in rest:
            await aside(nodes.join, host, first)
        await aside(nodes.leader)
        nodes.ask(first, "set_chat", {})
        nodes.xmpp(first, "cluster limits --budget store=2MiB")
        (ann, bob), (eve, _) = nodes.users(), nodes.users()
        await say(await nodes.login(ann, first), ann, ["old"])

        def states() -> list[str]:
            return [nodes.state(host) for host in nodes.hosts]

        # Each page of the file gets rows of both users. A connected recipient keeps the messages out of offline storage.
        sender, recipient, has_written = await nodes.login(eve, first), await nodes.login(bob, first), False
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
                    await say(await nodes.login(ann, first), ann, ["in the journal"])
                    has_written = True

        expected = ["old", "in the journal"] if has_written else ["old"]
        for host in nodes.hosts:
            assert await archive(await nodes.login(ann, host)) == expected
        assert len(await archive(recipient)) > 1000
        full = max(nodes.status(host)["store"]["bytes"] for host in nodes.hosts)
        nodes.ask(first, "remove_user", {"name": eve})
        await eventually(lambda: states() == ["complete"] * 3, "the stores have space again", 60)
        await aside(nodes.settle)
        assert all(nodes.status(host)["store"]["bytes"] < full for host in nodes.hosts)
        await say(await nodes.login(ann, first), ann, ["new"])
        assert await archive(await nodes.login(ann, first)) == [*expected, "new"]
