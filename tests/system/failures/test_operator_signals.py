"""The files by which the operator makes members hold logins, and wait for each other. The tests write them as the kubelet does."""

import asyncio
import shutil

import pytest

import web
from directories import UNAVAILABLE
from harness import Cluster, Ended, Harness, Node, Stream, eventually
from polling import Session, ask, written

MANAGED = {"XMPP_MANAGED_BY": "XmppCluster chat/xmpp"}
PASSWORD = "correct horse"
AWAITS = "it waits for the other members, whose data may be newer"
OUTDATED = "its state is older than what it had confirmed to the others"


async def test_a_restored_member_admits_only_administrators_until_it_is_released(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, settings=["[clients]\nanonymous = true"]) as cluster:
        (node,) = cluster.nodes
        signal, key, backup = (harness.directory / it for it in ("hold-logins", "key", "backup"))
        signal.touch()
        await asyncio.to_thread(cluster.form)
        ann, bridge = node.user("ann", "the leaked password"), node.bridge("cb1")
        token = node.xmpp("app", "add", "shop", "--scopes", "rooms")["token"]
        web.passwd(node.binaries, node.socket.parent)
        await Stream.user(node, ann, "the leaked password")
        assert "holds_logins" not in node.status(), "a host ignores the file"
        node.xmpp("backup", "--recipient", node.xmpp("backup", "key", key)["recipient"], backup)

        node.kill()
        node.forget()
        signal.unlink()
        node.environment = node.environment | MANAGED
        node.start()
        assert node.status()["holds_logins"] is False
        signal.touch()
        await eventually(lambda: node.status()["holds_logins"], "the empty member holds")
        node.xmpp("restore", backup, "--identity", key)
        cluster.settled()

        async def http(line: str) -> int:
            return (await ask(node.ca, node.websocket, written("{}", line, f"Authorization: Bearer {token}\r\n"))).status

        with pytest.raises(Ended, match=UNAVAILABLE):
            await Stream.user(node, ann, "the leaked password")
        with pytest.raises(Ended, match=UNAVAILABLE):
            await Stream.component(node, bridge)
        session = Session(node.ca, node.domain, [node.websocket])
        assert "sid=" not in (await session.post(session.next(attributes=f"to='{node.domain}' hold='1' wait='1' ver='1.6'"))).text
        paths = "POST /api/v1/list_rooms", f"POST /api/hook/{token}", "POST /invite/token", "PUT /upload/file", "GET /health"
        assert [await http(it) for it in paths] == [503] * len(paths)
        with pytest.raises(OSError, match=r"EOF|reset"):
            web.ask(node.web, "/login")

        node.ask("put_user", {"name": "ann", "password": PASSWORD, "replace": True})
        signal.unlink()
        await eventually(lambda: node.status()["holds_logins"] is False, "the member is released")
        stream = await Stream.user(node, ann, PASSWORD)
        await Stream.component(node, bridge)
        await session.log_in()
        assert await http(paths[0]) != 503
        assert web.ask(node.web, "/login")[0] == 200

        signal.touch()
        await asyncio.sleep(1)  # Several looks at the file would be due.
        await stream.fence(stream.jid, node.domain)


async def test_members_wait_for_the_newest_volume_only_at_a_joint_start(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port) as cluster:
        *older, newest = cluster.nodes

        def start_together(name: str, nodes: list[Node]) -> None:
            for node in cluster.nodes:
                (node.directory / "start-together").write_text(name)
            for node in nodes:
                node.start()

        def stop_all() -> None:
            for node in cluster.nodes:
                node.terminate()
            for node in cluster.nodes:
                node.process.wait()

        def reasons() -> set[str]:
            return {node.status()["ready"]["reason"] for node in older}

        await asyncio.to_thread(cluster.form)
        stop_all()
        for node in cluster.nodes:
            node.environment = node.environment | MANAGED
        for node in older:
            shutil.copytree(node.directory / "data", node.directory / "snapshot", ignore=shutil.ignore_patterns("*.sock"))
        start_together("first", cluster.nodes)
        cluster.settled()
        await eventually(lambda: all((it.directory / "data/joint-start").exists() for it in older), "the start is recorded")

        # The request is still there, and one member stays dead after a crash.
        for node in cluster.nodes:
            node.kill()
        for node in older:
            node.start()
        await eventually(lambda: reasons() == {"ready"}, "the others go on")
        newest.start()
        cluster.settled()
        newest.user("tybalt", PASSWORD)
        await eventually(cluster.ledger, "all members have the user")
        stop_all()

        for node in older:
            node.forget()
            (node.directory / "snapshot").rename(node.directory / "data")
        start_together("second", older)
        await asyncio.sleep(3)  # An ordinary start elects a leader within this time.
        assert reasons() == {AWAITS}

        newest.start()
        await eventually(lambda: reasons() == {OUTDATED}, "the older volumes are recognized")
        newest.ask("recover", {})
        cluster.settled()
        await Stream.user(older[0], f"tybalt@{cluster.domain}", PASSWORD)
