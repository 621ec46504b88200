"""`xmpp chat` and `xmpp store` at a running node, as docs/by-hand.md uses them."""

import json

from harness import Harness
from test_domain_commands import xmpp


async def test_one_command_switches_chat_on_and_a_second_changes_only_what_it_names(harness: Harness) -> None:
    async with harness.node() as node:
        assert "has no store" in xmpp(node, "store status")
        assert "`xmpp chat enable`" in xmpp(node, "chat show")
        said = xmpp(node, "chat enable --without push")
        assert "Push           : off" in said and "PEP            : on" in said
        assert all(fix in said for fix in ("xmpp room serve", "xmpp chat listen", "--upload-url"))
        xmpp(node, "room serve")
        shown = json.loads(xmpp(node, "-o json chat enable --without password-change"))
        assert (shown["pep"], shown["push"], shown["password_change"]) == (True, False, False)
        assert shown["rooms"] == [f"conference.{node.domain}"] and len(shown["missing"]) == 2
        assert "archive_days" in xmpp(node, "chat enable --archive-days 0", code=1)
        assert "PEP            : off" in xmpp(node, "chat disable")
