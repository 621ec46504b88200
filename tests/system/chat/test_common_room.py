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
        warnings = node.run(node.binaries / "xmpp", "--socket", node.socket, "group", "show", "Everyone").stderr
        assert "its rooms, but not its contacts" in warnings
        assert "maximum number of occupants" in warnings
        first.abort()
        second.abort()
