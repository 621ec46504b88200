"""Offline messages and read markers move from memory to the store, also those that were accepted at level 5."""

import json
import re
from contextlib import ExitStack

import pytest

from conftest import binaries
from former_servers import DOMAIN, Client
from harness import Node, wait_until
from postgres import postgres
from recorded import start_at_level
from release_0_3 import ChatCluster
from test_postgresql import arrive, move

pytestmark = pytest.mark.harms

ANN, BOB, CAT, DAN = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "cat", "dan"))
PUBSUB, MARKERS = "http://jabber.org/protocol/pubsub", "urn:xmpp:mds:displayed:0"
#: More than one page of the store.
BODIES = [f"{number} {'x' * 10_000}" for number in range(30)]
CONVERSATIONS = [f"c{number}@{DOMAIN}" for number in range(40)]


def pep_bytes(host: Node) -> int:
    return next(it["used"] for it in host.status()["budgets"] if it["name"] == "pep")


def exported(host: Node, owner: str) -> list[str]:
    """The exported PEP items and messages. Releases split them into records differently."""
    pages = [host.ask("export", {"owner": owner})]
    while after := pages[-1].get("next"):
        pages.append(host.ask("export", {"owner": owner, "after": after}))
    return re.findall(r'"(?:id|time|payload|stanza)": "[^"]*"', json.dumps([page["records"] for page in pages], sort_keys=True))


def mark(client: Client, conversations: list[str]) -> None:
    for conversation in conversations:
        item = f"<item id='{conversation}'><displayed xmlns='{MARKERS}'/></item>"
        client.set(f"<pubsub xmlns='{PUBSUB}'><publish node='{MARKERS}'>{item}</publish></pubsub>")


def assert_bob_has_all(cluster: ChatCluster, host: Node) -> None:
    bob = Client(cluster.site(host), BOB).available()
    assert [bob.take("{*}body").findtext("{*}body") for _ in BODIES] == BODIES
    items = bob.get(f"<pubsub xmlns='{PUBSUB}'><items node='{MARKERS}'/></pubsub>").iterfind(".//{*}item")
    assert [it.get("id") for it in items] == CONVERSATIONS
    # Without XEP-0198, a client confirms messages by answering the server's pings while it reads.
    wait_until(lambda: bob.fence() or host.status()["ledger"]["queued"] == 0, "all is confirmed")
    assert not bob.gets("{*}body")
    bob.end()


@pytest.mark.parametrize("backend", ["sqlite", "postgresql"])
def test_data_of_level_5_moves_to_the_store_and_nothing_is_lost(backend: str) -> None:
    with ExitStack() as stack:
        cluster = stack.enter_context(ChatCluster.configured(binaries()))
        first, second, third = start_at_level(ChatCluster, cluster)
        cluster.enable_chat(stack.enter_context(postgres(cluster.port + 10)) if backend == "postgresql" else None)
        for user in ANN, BOB, CAT, DAN:
            cluster.add_user(user)
        ann, bob = Client(cluster.site(first), ANN), Client(cluster.site(first), BOB)
        for to, body in [*((BOB, it) for it in BODIES), (CAT, "spam"), (CAT, "more spam"), (DAN, "farewell")]:
            ann.write(to, f"<body>{body}</body>")
        mark(bob, CONVERSATIONS)
        ann.end()
        bob.end()
        before, waiting = exported(first, BOB), len(BODIES) + 3
        assert first.metric("xmpp_state_bytes") > 300_000 and pep_bytes(first) > 5000

        wait_until(lambda: first.printed("cluster level raise --yes"), "the level rises")
        leader = cluster.leader()
        leader.kill()
        leader.start()
        cluster.settled()
        for host in cluster.nodes:
            wait_until(lambda host=host: host.metric("xmpp_state_bytes") == 0 and pep_bytes(host) < 1000, "the data has left memory")
        cluster.drain()
        assert first.ask("show_user", {"name": BOB})["waiting"] == len(BODIES)
        assert wait_until(cluster.ledger, "the members agree")["queued"] == waiting
        assert exported(second, BOB) == before and len(before) > 2 * len(BODIES + CONVERSATIONS)

        rescue = third.run(binaries() / "xmpp", "--node", third.directory, "-o", "json", "rescue", cluster.directory / "rescued")
        rescued = json.loads(rescue.stdout)
        assert (rescued["stanzas"], rescued["left_in_store"]) == ((waiting, 0) if backend == "sqlite" else (0, waiting))

        (spam,) = second.xmpp("abuse", "find-messages", CAT, "--text", "more")["messages"]
        second.ask("delete_message", {"owner": CAT, "id": spam["id"]})
        assert second.ask("show_user", {"name": CAT})["waiting"] == 1
        second.ask("delete_offline_messages", {"name": CAT})
        assert second.exchange("delete_offline_messages", {"name": CAT})[0] == 404
        second.printed(f"user remove {DAN} --yes")
        wait_until(lambda: cluster.ledger()["queued"] == len(BODIES), "the messages are returned")

        key, backup = cluster.directory / "key", cluster.directory / "xmpp.backup"
        first.printed(f"backup --recipient {first.xmpp('backup', 'key', key)['recipient']} {backup}")
        assert_bob_has_all(cluster, third)
        ledger = wait_until(cluster.ledger, "the members agree")
        assert (ledger["queued"], ledger["unaccounted"], ledger["expired"]) == (0, 0, 3)

        for host in cluster.nodes:
            host.kill()
        first.forget()
        first.start()
        first.printed(f"restore {backup} --identity {key}")
        cluster.wait_for_store(first)
        assert_bob_has_all(cluster, first)


def test_stored_data_survives_moves_of_the_store_and_a_restore_of_incremental_backups() -> None:
    with ChatCluster.configured(binaries()) as cluster, postgres(cluster.port + 10) as server:
        first, _, third = cluster.form().nodes
        cluster.enable_chat(None)
        for user in ANN, BOB:
            cluster.add_user(user)
        key, backups = cluster.directory / "key", cluster.directory / "backups"
        recipient = first.xmpp("backup", "key", key)["recipient"]
        backups.mkdir()

        def add(bodies: list[str], conversations: list[str]) -> None:
            """Adds enough for a part of it to leave memory at once."""
            ann, bob = Client(cluster.site(first), ANN), Client(cluster.site(first), BOB)
            for body in bodies:
                ann.write(BOB, f"<body>{body}</body>")
            mark(bob, conversations)
            ann.end()
            bob.end()
            wait_until(lambda: first.metric("xmpp_state_bytes") < 66_000 and pep_bytes(first) < 4000, "the data has left memory")

        server.create("chat")
        add(BODIES[:10], CONVERSATIONS[:20])
        cluster.drain()
        move(cluster, server)
        arrive(cluster, "postgresql")
        first.xmpp("backup", "--incremental", "--recipient", recipient, backups)
        add(BODIES[10:20], CONVERSATIONS[20:])
        assert "parent" in first.xmpp("backup", "--incremental", "--recipient", recipient, backups)
        move(cluster, None)
        arrive(cluster, "sqlite")
        add(BODIES[20:], [])
        assert_bob_has_all(cluster, third)

        for host in cluster.nodes:
            host.kill()
        first.forget()
        first.start()
        server.create("restored")
        database = ["--postgresql-url-file", "-", "--postgresql-ca-file", server.authority.certificate]
        first.xmpp("restore", backups, "--identity", key, *database, given=server.url("restored"))
        cluster.wait_for_store(first)
        add(BODIES[20:], [])
        assert_bob_has_all(cluster, first)
