"""Limits follow the expected number of users on real nodes, unless the configuration sets them."""

import re

import pytest
from admin_api import PASSWORD, call
from application_api import BackEnd
from harness import Cluster, Harness, Node, wait_until
from rooms_at_scale import measure


def limits(node: Node) -> list[float]:
    samples = node.samples()
    return [samples[f'xmpp_limit{{name="{it}"}}'] for it in ("expected_users", "users", "connections", "state_bytes")]


def test_the_size_reaches_all_members_and_can_be_reverted(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    before = second.xmpp("cluster", "limits")
    try:
        shown = first.xmpp("cluster", "limits", "--expected-users", "12000")
        assert shown["size"]["max_users"] == 18_000 and shown["size"]["max_rooms"] == 12_000
        assert shown["budgets"]["pep"]["limit"] > before["budgets"]["pep"]["limit"]
        wait_until(lambda: limits(third) == [12_000, 18_000, 36_000, 256 << 20], "another member follows")
        assert re.search("expected_users +: 12000", third.printed("cluster", "limits"))
    finally:
        shown = second.xmpp("cluster", "limits", "--expected-users", "default")
    assert shown["budgets"]["pep"]["limit"] == before["budgets"]["pep"]["limit"]
    assert limits(second) == [10_000, 15_000, 30_000, 256 << 20]


async def test_rooms_keep_their_history_beyond_the_budget_and_through_a_restart(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = cluster.form().nodes
        assert node.xmpp("cluster", "limits")["size"]["room_capacity"] == 160_256
        node.xmpp("cluster", "limits", "--budget", "muc=64KiB")
        await measure(node, rooms=21)


def test_a_user_who_reads_only_through_the_api_stays_reachable(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = cluster.form().nodes
        call(node, "set_chat")
        node.xmpp("cluster", "limits", "--session-queue-stanzas", "20")
        node.user("bob", PASSWORD)
        shop = BackEnd.add(node, "shop", scopes=["send", "history"])

        for number in range(13):
            shop.ask("send_message", to="bob", text=f"Order {number} has shipped")
        assert (node.metric("xmpp_offline_stanzas"), node.metric("xmpp_offline_skipped_total")) == (10, 3)
        assert shop.ask("list_conversations", name="bob")["conversations"][0]["unread"] == 13


async def test_a_size_that_does_not_fit_is_refused_with_one_that_does(harness: Harness) -> None:
    async with harness.node() as node:
        wait_until(lambda: "memory_bytes" in node.status()["size"], "the node knows its memory")
        if node.status()["size"]["memory_bytes"] > 64 << 30:
            pytest.skip("the maximum size may fit this machine")
        with pytest.raises(ValueError, match=r"enough for \d+ users") as refusal:
            node.xmpp("cluster", "limits", "--expected-users", "1000000")
        assert "expected_users" not in node.status()["size"]
        fitting = re.findall(r"enough for (\d+) users", str(refusal.value))[0]
        assert node.xmpp("cluster", "limits", "--expected-users", fitting)["size"]["expected_users"] == int(fitting)


async def test_keys_in_the_file_take_precedence_even_with_their_former_defaults(harness: Harness) -> None:
    settings = ["[clients]\nusers = 10000", "[limits]\nconnections = 10000"]
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, settings=settings, off=["websocket", "web"]) as cluster:
        cluster.form()
        cluster.nodes[0].xmpp("cluster", "limits", "--expected-users", "27000")
        assert limits(cluster.nodes[0]) == [27_000, 10_000, 10_000, 264 << 20]
        assert "overridden" not in cluster.nodes[0].status()
