"""A change is refused without effect, or is finished. While its outcome is unknown, the caller and the audit log say so."""

import json
import signal
from collections.abc import Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path

import pytest

from application_api import SCOPES, BackEnd
from harness import CEILING, DOMAIN, STALL_TOLERANT, Cluster, Harness, Node, wait_until

GONE = "gone.test"
#: A node removes 16 users at a time.
USERS = [f"user{number}@{GONE}" for number in range(96)]
REMOVAL = {"name": GONE, "users": True}


@pytest.fixture
def members(harness: Harness) -> Iterator[list[Node]]:
    """A cluster with a second domain and its users. The leader is first."""
    with Cluster.temporary(harness.binaries, settings=[STALL_TOLERANT]) as cluster:
        cluster.fake_machines()
        nodes = cluster.form().settled()
        add(nodes[0], *USERS)
        yield nodes


def add(node: Node, *names: str) -> None:
    node.ask("put_domain", {"domain": {"name": GONE, "passwords": True}})
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: node.ask("put_user", {"name": name, "password": "a dummy password"}), names))


def users(node: Node) -> list[str]:
    return [it["jid"] for it in node.ask("list_users", {})]


def has_domain(node: Node) -> bool:
    return GONE in [it["name"] for it in node.ask("list_domains", {})]


def audit(log: Path, request: str) -> list[str]:
    """How each entry for such a request begins."""
    entries = (
        line.partition("admin request ")[2].partition(f' request="{request}" caller=socket') for line in log.read_text().splitlines()
    )
    return [event for event, found, _ in entries if found]


@contextmanager
def slow_disks(members: list[Node]) -> Iterator[None]:
    """Leaves a test the time to act between two steps."""
    for node in members:
        node.machine(sync=300)
    yield
    for node in members:
        node.machine()


def begin_removal(node: Node, pool: ThreadPoolExecutor) -> Future:
    """Returns when a part of the users is gone. The result is the output of `xmpp`."""
    words = "--socket", node.socket, "-o", "json", "domain", "remove", GONE, "--users", "--yes"
    running = pool.submit(node.run, node.binaries / "xmpp", *words, within=120)
    wait_until(lambda: 0 < len(users(node)) < len(USERS), "the removal is halfway")
    return running


def error_of(running: Future) -> dict[str, str]:
    done = running.result()
    printed = done.stdout + done.stderr
    return json.loads(printed[printed.index("{") : printed.rindex("}") + 1])


def is_unknown(error: dict[str, str]) -> bool:
    return error["code"] == "timeout" and "may still take effect" in error["message"] and "check whether" in error["fix"]


def test_a_node_refuses_without_a_quorum_but_not_during_an_election(members: list[Node]) -> None:
    leader, survivor, other = members
    shop = BackEnd.add(survivor, "shop", scopes=SCOPES)

    leader.kill()
    survivor.ask("block_domains", {"domains": ["early.test"]})

    other.kill()
    # The port for applications closes soon.
    refusals = [shop.exchange("put_user", name="late", password="a dummy password")]
    refusals += survivor.exchange("remove_domain", REMOVAL), survivor.exchange("put_bridge", {"name": "late"})
    for status, error in refusals:
        assert (status, error["code"]) == (503, "unavailable") and error["message"].startswith("nothing was changed"), error
    # What a command reads in order to write it back must be current, or it could revert a later change.
    assert GONE in survivor.printed("domain list")
    with pytest.raises(ValueError, match="nothing was changed: this node has no contact"):
        survivor.printed("domain set unknown.test --anonymous")
    survivor.ask("reload", {})
    survivor.ask("preview", {"request": {"set_group": {"name": "previewed"}}})
    survivor.ask("drain", {"on": False})

    survivor.cluster.revive()
    survivor.cluster.settled()
    # The commands of a node are applied in order, so no earlier one can follow this.
    survivor.ask("block_domains", {"domains": ["last.test"]})
    assert has_domain(survivor) and set(users(survivor)) == {*USERS, f"shop@{DOMAIN}"} and survivor.ask("list_bridges", {}) == []
    assert survivor.ask("list_groups", {}) == []
    assert audit(survivor.log, "remove_domain") == ["refused"]


def test_requests_that_lose_the_quorum_are_unknown_and_are_logged_when_they_end(members: list[Node]) -> None:
    leader, first, second = members

    with ThreadPoolExecutor() as pool, slow_disks(members):
        removal = begin_removal(leader, pool)
        with first.frozen(), second.frozen():
            accepted = pool.submit(leader.exchange, "put_bridge", {"name": "late"})
            refused = pool.submit(leader.exchange, "remove_bridge", {"name": "none"})
            assert is_unknown(error_of(removal)) and is_unknown(accepted.result()[1]) and is_unknown(refused.result()[1])
            wait_until(lambda: audit(leader.log, "remove_domain") == ["outcome unknown"], "the log has no refusal")

    wait_until(lambda: audit(leader.log, "put_bridge") == ["outcome unknown", "done"], "the change is logged")
    wait_until(lambda: audit(leader.log, "remove_bridge") == ["outcome unknown", "refused"], "the refusal is logged")
    # A new leader may finish the removal before it has a link to the former one.
    wait_until(lambda: any("done" in audit(it.log, "remove_domain") for it in members), "the removal is logged")
    assert not has_domain(leader) and users(leader) == []
    assert [it["name"] for it in leader.ask("list_bridges", {})] == ["late"]


@pytest.mark.parametrize("loss", ["leader", "everybody", "frozen follower"])
def test_the_cluster_finishes_the_request_of_a_lost_member_before_later_changes(members: list[Node], loss: str) -> None:
    taker, witness = members[loss == "frozen follower"], members[2]

    def add_again() -> None:
        wait_until(lambda: add(witness, USERS[-1]) is None, "the domain is added again")
        assert users(witness) == [USERS[-1]]

    with ThreadPoolExecutor() as pool:
        with slow_disks(members):
            removal = begin_removal(taker, pool)
            assert taker.ask("list_operator_records", {}) == {"records": {}}
            if loss != "frozen follower":
                for node in members if loss == "everybody" else [taker]:
                    node.kill()

        if loss == "frozen follower":
            with taker.frozen():
                wait_until(lambda: not has_domain(witness), "the leader has finished the removal")
                add_again()
        else:
            if loss == "everybody":
                witness.cluster.revive()
            add_again()
        assert is_unknown(error_of(removal))

    witness.cluster.revive()
    witness.cluster.settled()
    taker.ask("block_domains", {"domains": ["last.test"]})
    assert has_domain(taker) and users(taker) == [USERS[-1]]
    assert ["resumed", "done"] in [audit(it.log, "remove_domain") for it in members]


def test_a_refusal_at_a_later_step_says_that_earlier_ones_stay(members: list[Node]) -> None:
    leader, follower, _ = members

    with ThreadPoolExecutor() as pool, slow_disks(members):
        removal = begin_removal(leader, pool)
        follower.ask("put_user", {"name": f"late@{GONE}", "password": "a dummy password"})
        error = error_of(removal)

    assert error["code"] == "conflict" and f"in part (steps done: {len(USERS)})" in error["message"], error
    assert users(leader) == [f"late@{GONE}"]


def test_an_interrupted_command_says_that_its_request_goes_on_and_how_to_follow_it(members: list[Node]) -> None:
    _, taker, witness = members
    said, words = taker.directory / "said", ("--socket", taker.socket, "domain", "remove", GONE, "--users", "--yes")

    with slow_disks(members), taker.running(taker.binaries / "xmpp", *words, log=said) as command:
        wait_until(lambda: len(users(witness)) < len(USERS), "the removal has begun")
        with taker.frozen():
            command.send_signal(signal.SIGINT)
            # A shell leaves its loop only if the command dies of the signal.
            assert command.wait(CEILING) == -signal.SIGINT
            assert f"Under way : remove_domain {GONE}" in " ".join(witness.printed("cluster status").split())
    assert "remove_domain has been sent, and goes on" in said.read_text() and "`xmpp cluster status`" in said.read_text()

    wait_until(lambda: not has_domain(witness) and "Under way" not in witness.printed("cluster status"), "the removal ends")
    assert users(witness) == []
