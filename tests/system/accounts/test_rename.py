"""`xmpp user rename` on real nodes (docs/how-to/rename.md). The tests of the router cover each kind of data."""

import json
from contextlib import ExitStack
from pathlib import Path

import pytest
from harness import DOMAIN, Cluster, Harness, Stream, eventually
from postgres import postgres
from test_embedded_store import PASSWORD, archive, aside, configured, say
from test_postgresql import arrive, move
from uploads import Web

ANN, AMY, BOB = (f"{name}@{DOMAIN}" for name in ("ann", "amy", "bob"))


async def test_a_user_keeps_password_and_offline_messages_without_a_store(harness: Harness) -> None:
    async with harness.node() as node:
        ann, bob = [await Stream.user(node, node.user(name, PASSWORD), PASSWORD) for name in ("ann", "bob")]
        await say(bob, ANN, ["before"])
        for names, reason in [
            ("ann Bob", f"user {BOB} already exists"),
            ("ann ANN", "already has this name"),
            ("ann amy@other.test", "cannot move to another domain"),
            ("ann a/b", "new_name"),
            ("anne amy", "there is no user anne"),
        ]:
            with pytest.raises(ValueError, match=reason):
                node.printed(f"user rename {names}")
        assert f"renamed {ANN} to {AMY}" in node.printed("user rename ann Amy")
        await ann.error()

        bob.send(f"<message type='chat' to='{ANN}'><body>after</body></message>")
        assert (await bob.next()).find(".//{*}service-unavailable") is not None
        amy = await Stream.user(node, AMY, PASSWORD)
        amy.send("<presence/>")
        messages = [it for it in await amy.fence(amy.jid, DOMAIN) if it.findtext("{*}body")]
        assert [(it.get("to"), it.findtext("{*}body")) for it in messages] == [(AMY, "before")]


async def test_the_files_of_a_renamed_user_stay_until_that_user_is_removed(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, off=["web"]) as cluster:
        (node,) = (await aside(cluster.form)).nodes
        node.ask("set_chat", {"upload": {"url": "https://{}:{}".format(*node.websocket)}})
        web = Web(node)
        url = await web.upload(await Stream.user(node, node.user("ann", PASSWORD), PASSWORD), b"content")
        node.xmpp("user", "rename", "ann", "amy")
        node.user("ann", PASSWORD)
        node.xmpp("user", "remove", "ann")
        assert (await web.ask("GET", url)).body == b"content"
        node.xmpp("user", "remove", "amy")
        assert (await web.ask("GET", url)).status == 404


@pytest.mark.harms
@pytest.mark.parametrize("backend", ["sqlite", "postgresql"])
async def test_a_rename_survives_a_leader_change_and_an_incremental_backup(backend: str, tmp_path: Path) -> None:
    key, backups = tmp_path / "key", tmp_path / "backups"
    backups.mkdir()
    with configured() as cluster, ExitStack() as stack:
        await aside(cluster.form)
        leader, (first, _) = await cluster.whole()
        first.ask("set_chat", {})
        if backend == "postgresql":
            server = stack.enter_context(postgres(cluster.port + 10))
            server.create("chat")
            await aside(move, cluster, server)
            await aside(arrive, cluster, backend)
        backup = ["backup", "--incremental", "--recipient", first.xmpp("backup", "key", key)["recipient"], backups]
        ann, bob = [await cluster.login(first.user(name, PASSWORD), first) for name in ("ann", "bob")]
        await say(ann, BOB, ["sent"])
        await say(bob, ANN, ["received"])
        await say(ann, ANN, ["a private note"])
        await aside(first.xmpp, *backup)

        await aside(leader.xmpp, "user", "rename", "ann", "amy")
        leader.kill()
        await cluster.whole()
        newcomer = await cluster.login(first.user("ann", PASSWORD), first)
        assert await archive(newcomer) == []
        assert "parent" in await aside(first.xmpp, *backup)
        export = first.ask("export", {"owner": AMY})
        assert ANN in json.dumps(export["records"][0]["data"]["user"].pop("lifecycle")), "only the list of former names has it"
        exported = json.dumps(export)
        assert "a private note" in exported and ANN not in exported
        expected = ["sent", "received", "a private note"]
        assert await archive(await cluster.login(AMY, leader)) == expected

        with configured(1) as twin:
            (host,) = twin.nodes
            await aside(host.start)
            await aside(host.xmpp, "restore", backups, "--identity", key)
            assert await archive(await twin.login(AMY, host)) == expected
            assert await archive(await twin.login(ANN, host)) == []
            host.xmpp("user", "remove", "amy")
            await eventually(lambda: not twin.with_text("a private note"), "the erased text is in no file")
