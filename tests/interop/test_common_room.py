"""The room of the group of all users, in a company with more users than a group has contacts."""

from admin_api import PASSWORD
from common_room_at_scale import found_company, join, say
from harness import Harness


async def test_everybody_enters_and_the_limits_are_reported(harness: Harness) -> None:
    async with harness.node() as node:
        found_company(node, 1001)
        first, _ = await join(node, "u0")
        await say(first, "Welcome")

        node.user("newcomer", PASSWORD)
        second, history = await join(node, "newcomer")
        assert history == ["Welcome"]

        node.printed("room set general --outcast spam.test --max-occupants 2")
        assert {"group_full", "room_full"} <= {it["code"] for it in node.shown("doctor --dns 127.0.0.1:1")["findings"]}
        first.abort()
        second.abort()
