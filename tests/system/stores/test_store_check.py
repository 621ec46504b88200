"""`xmpp store check` on three real members, and its result in the status and the metrics. A backup from a damaged member."""

import sqlite3
from contextlib import closing

import pytest
from harness import Node
from test_embedded_store import NAMES, StoreCluster, archive, aside, configured, say

pytestmark = pytest.mark.harms


def lose_rows(cluster: StoreCluster, node: Node) -> None:
    """Deletes both copies of a message from the store of a stopped node, and starts it. Only another member can show that loss."""
    with closing(sqlite3.connect(node.directory / "data/store/store.sqlite")) as database, database:
        for index in "places", "recent":
            database.execute(f"DELETE FROM {index} WHERE number IN (SELECT number FROM rows WHERE instr(data, ?))", [b"vanishes"])
        assert database.execute("DELETE FROM rows WHERE instr(data, ?)", [b"vanishes"]).rowcount == 2

    node.start()
    cluster.settled()


async def test_lost_rows_are_repaired_and_reported_by_a_check_and_are_in_a_backup() -> None:
    with configured() as cluster:
        asked, _, damaged = cluster.form().nodes
        with pytest.raises(ValueError, match="the cluster has no store"):
            asked.printed("store check")

        asked.ask("set_chat", {})
        ann, bob = cluster.users()
        await say(await cluster.login(ann, asked), bob, ["first", "vanishes", "last"])
        await aside(cluster.drain)

        checks = asked.xmpp("store", "check")["checks"]
        assert {name: it["last"]["repaired"] for name, it in checks.items()} == dict.fromkeys(NAMES, 0)

        damaged.stop()
        with pytest.raises(ValueError, match="xmpp3: no result, because it"):
            asked.printed("store check")

        await aside(lose_rows, cluster, damaged)
        for node, command in (asked, "store check"), (asked, "store show"), (damaged, "status"):
            assert "checked, 2 repaired, file rebuilt" in node.printed(command)
        assert await archive(await cluster.login(bob, damaged)) == ["first", "vanishes", "last"]

        assert [node.metric("xmpp_store_check_repairs") for node in cluster.nodes] == [0, 0, 3]
        assert damaged.metric("xmpp_store_check_damaged") == 0

        damaged.stop()
        await aside(lose_rows, cluster, damaged)
        backup, key = cluster.directory / "backup", cluster.directory / "key"
        damaged.printed("backup", backup, "--recipient", damaged.printed("backup key", key).strip())

        with configured(1) as restored:
            [node] = restored.nodes
            await aside(node.start)
            node.printed("restore", backup, "--identity", key)
            await aside(restored.settled)
            assert await archive(await restored.login(bob, node)) == ["first", "vanishes", "last"]
