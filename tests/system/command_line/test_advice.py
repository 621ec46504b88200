"""Commands and forms name the real cause when a node cannot do what they ask."""

import json
import os
import pty
import subprocess

import pytest

from harness import CEILING, Cluster, Harness
from web import ask, log_in, passwd


def test_a_node_outside_a_cluster_says_so(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = cluster.nodes
        node.start()
        for line in "user list", "room list", "room service list":
            with pytest.raises(ValueError, match="is not in a cluster yet\nFix: .*xmpp cluster initialize"):
                node.printed(line)
        assert node.printed("store show") == "xmpp1 is not in a cluster yet, so it has no store\n"
        cluster.form()
        assert node.xmpp("user", "list") == []
        assert "xmpp room serve" in node.printed("room list")


def test_joining_at_another_port_names_the_peer_port(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=2) as cluster:
        first, second = cluster.nodes
        first.start()
        second.start()
        first.printed("cluster initialize")
        with pytest.raises(ValueError, match="not a peer port\nFix: specify the peer port"):
            second.printed("cluster join %s:%d" % first.client)
        for port in first.client_direct, first.component:
            with pytest.raises(ValueError, match="Fix: .*the peer port"):
                second.printed("cluster join %s:%d" % port)
        second.join(first)


@pytest.mark.parametrize("answer, code", [("no", 1), ("yes", 0)])
def test_a_word_without_a_dot_becomes_the_domain_only_if_confirmed(harness: Harness, answer: str, code: int) -> None:
    home = harness.directory / "node"
    controller, terminal = pty.openpty()
    with open(controller, "w") as keyboard, open(terminal) as stdin:
        os.write(keyboard.fileno(), f"{answer}\n".encode())
        words = harness.binaries / "xmpp", "--node", home, "domain", "lsiit", "--name", "xmpp1"
        done = subprocess.run(words, stdin=stdin, capture_output=True, text=True, timeout=CEILING)
    assert done.returncode == code and "is not a subcommand" in done.stderr, done
    assert (home / "node.toml").exists() == (answer == "yes")


def test_forms_warn_about_objects_that_the_manifest_may_define(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = cluster.nodes
        node.environment = {**node.environment, "XMPP_MANAGED_BY": "XmppCluster chat/xmpp"}
        node.start()
        node.ask("initialize", {"cluster_id": "managed"})
        cluster.settled()
        node.user("ann", "a password")
        node.xmpp("domain", "add", "other.test")
        passwd(node.binaries, node.socket.parent, role="admin")
        headers = {"cookie": log_in(node.web)}
        for path, has_warning in [
            ("/user/remove?name=ann", True),
            ("/user/password?name=ann", True),
            ("/user/lock-out?name=ann", True),
            ("/domain/login?name=other.test", True),
            ("/domain/remove?name=other.test", True),
            ("/user/disable?name=ann", False),
        ]:
            status, _, page = ask(node.web, path, headers=headers)
            assert (status, "XmppCluster chat/xmpp manages this cluster" in page) == (200, has_warning), path


def test_a_node_in_a_pod_words_its_fixes_for_the_manifest(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = cluster.nodes
        node.environment = {**node.environment, "XMPP_MANAGED_BY": "XmppCluster chat/calls"}
        node.start()
        with pytest.raises(ValueError, match="is not in a cluster yet\nFix: `kubectl xmpp plan calls` shows"):
            node.printed("user list")

        node.ask("initialize", {"cluster_id": "managed"})
        cluster.settled()
        with pytest.raises(ValueError, match=r"Fix: enable chat rooms with spec\.rooms of XmppCluster calls\s*$"):
            node.printed("room add lobby")

        with pytest.raises(ValueError, match="Fix: `kubectl xmpp user list` lists the valid names"):
            node.printed("user show nobody")
        with pytest.raises(ValueError, match="`kubectl exec -it calls-0 -- xmpp cluster status"):
            node.printed("cluster transfer-leader --to nobody")

        words = harness.binaries / "xmpp", "--socket", node.socket, "doctor", "--dns", cluster.dns, "-o", "json"
        done = subprocess.run(words, env=node.environment, capture_output=True, text=True, timeout=CEILING)
        fixes = {it["code"]: it["fix"] for it in json.loads(done.stdout)["findings"]}
        assert fixes["few_members"] == "set spec.replicas of XmppCluster calls to 3, 5 or 7"


def test_the_commands_of_jobs_word_their_fixes_for_the_manifest(harness: Harness) -> None:
    empty = harness.directory / "empty"
    empty.mkdir()
    passphrase = harness.directory / "passphrase"
    passphrase.write_text("a passphrase that is long enough")

    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = cluster.nodes
        node.environment = {**node.environment, "XMPP_MANAGED_BY": "XmppCluster chat/calls"}
        with pytest.raises(ValueError, match="Fix: the operator starts the members, and `kubectl xmpp status calls`"):
            node.printed(f"backup {empty} --passphrase-file {passphrase}")

        node.start()
        with pytest.raises(ValueError, match=r"no backup was found\nFix: set the volume, .* of spec\.restoreFrom"):
            node.printed(f"restore {empty} --passphrase-file {passphrase}")

        node.ask("initialize", {"cluster_id": "managed"})
        cluster.settled()
        node.printed(f"backup {empty} --passphrase-file {passphrase}")
        with pytest.raises(ValueError, match=r"Fix: restore into a new XmppCluster with spec\.restoreFrom"):
            node.printed(f"restore {empty} --passphrase-file {passphrase}")
