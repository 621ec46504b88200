"""`xmpp store check` on three real members, and its result in the status and the metrics."""

import sqlite3
from contextlib import closing

import pytest
from test_embedded_store import NAMES, archive, aside, configured, say

pytestmark = pytest.mark.harms


async def test_one_command_repairs_the_store_of_another_member_and_reports_it() -> None:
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

        with closing(sqlite3.connect(damaged.directory / "data/store/store.sqlite")) as database, database:
            assert database.execute("DELETE FROM rows WHERE instr(data, ?)", [b"vanishes"]).rowcount == 2
        await aside(damaged.start)
        await aside(cluster.settled)

        for node, command in (asked, "store check"), (asked, "store show"), (damaged, "status"):
            assert "checked, 2 repaired, file rebuilt" in node.printed(command)
        assert await archive(await cluster.login(bob, damaged)) == ["first", "vanishes", "last"]

        assert [node.metric("xmpp_store_check_repairs") for node in cluster.nodes] == [0, 0, 3]
        assert damaged.metric("xmpp_store_check_damaged") == 0
