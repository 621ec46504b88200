"""Lists take effect as a whole, and a command says first what it guesses or takes from others."""

from admin_api import call
from harness import Harness
from test_confirmations import at_terminal
from test_domain_commands import xmpp


async def test_a_list_that_the_cluster_rejects_changes_nothing(harness: Harness) -> None:
    async with harness.node(clients="users = 3") as node:
        node.user("gross", "secret")
        xmpp(node, "domain add guests.test --anonymous")

        def imported(names: list[str], code: int) -> str:
            return xmpp(node, "user import -", given="".join(f"{it}:secret\n" for it in names), code=code)

        said = imported(["weiss", "groß", "ann@guests.test", *(f"u{it}" for it in range(30)), "weiß"], 1)
        assert all(f"line {it}: " in said for it in (2, 3, 34)), said
        assert "only 2 of 3 new" in imported(["u0", "u1", "u2"], 1)
        assert "2 added, 0 with a new password, 1 unchanged" in imported(["weiss", "gross", "u0"], 0)

        listed = harness.directory / "blocked.csv"
        listed.write_text("".join(f"a{it}.test\n" for it in range(300)) + "guests.test\n")
        assert "local domain" in at_terminal(node, f"federation block --file {listed}", "", 1)
        listed.write_text("02.01.2026;spam.test\n")
        assert "later column of their row: spam.test" in at_terminal(node, f"federation block --file {listed}", "", 0)
        assert call(node, "list_blocked_domains")["domains"] == ["spam.test"]


async def test_removing_a_domain_asks_before_it_takes_the_rooms_of_others(harness: Harness) -> None:
    async with harness.node() as node:
        node.user("ann", "secret")
        xmpp(node, "domain add shop.test --anonymous")
        xmpp(node, "room service add rooms.shop.test")
        xmpp(node, "room add unused@rooms.shop.test")
        xmpp(node, f"room add help@rooms.shop.test --member ann@{node.domain}")

        said = xmpp(node, "domain remove shop.test", code=2)
        assert "help@rooms.shop.test" in said and "unused" not in said
        for options in "", "--users":
            assert "help@rooms.shop.test" in at_terminal(node, f"domain remove shop.test {options}", "no", 1)
        assert "help@rooms.shop.test" in at_terminal(node, "domain remove shop.test --yes", "", 0)
