"""A member whose syncs never end counts as missing, on real processes and while the cluster has nothing to write."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from conftest import binaries
from diagnosis import Report, read
from harness import Cluster, Node, wait_until


@pytest.fixture(scope="module")
def hosts() -> Iterator[Cluster]:
    with Cluster.temporary(binaries(), apart=True, off=["metrics", "web", "websocket"]) as made:
        yield made.form()


@contextmanager
def hanging(hosts: Cluster, host: Node) -> Iterator[None]:
    host.machine(sync=-1)
    try:
        yield
    finally:
        host.machine()


def ask(host: Node, request: str, fields: dict) -> dict:
    """The answer of the admin API, also a refusal."""
    return host.exchange(request, fields)[1]


def doctor(hosts: Cluster, host: Node) -> Report:
    """Without a certificate it can ask only this node."""
    command = [hosts.binaries / "xmpp", "--socket", host.socket, "-o", "json", "doctor", "--dns", hosts.dns]
    return read(host.run(*command, within=60))


def test_a_follower_whose_disk_hangs_at_rest_is_found_and_nothing_relies_on_it(hosts: Cluster) -> None:
    leader, hung, other = hosts.settled()
    with hanging(hosts, hung):
        wait_until(lambda: doctor(hosts, other).one("disk_hangs", f"node {hung.name}"), "another member knows it")
        assert hung.status()["disk"]["pending"]["hangs"]
        leader = other.status()["leader"]["name"]
        follower = next(host.name for host in hosts.nodes if host.name not in (leader, hung.name))
        ids = [host.status()["id"] for host in (hung, other)]
        for request, fields in [
            ("may_restart", {"name": follower}),
            ("remove_member", {"member": {"name": follower}}),
            ("change_voters", {"ids": ids}),
            ("transfer_leader", {"to": {"name": hung.name}}),
        ]:
            answer = ask(other, request, fields)
            assert not answer.get("allowed") and f"{hung.name} has a stalled disk" in json.dumps(answer), (request, answer)
        assert ask(other, "may_restart", {"name": hung.name})["allowed"]
    wait_until(lambda: not doctor(hosts, other).has("disk_hangs"), "the disk works again")


def test_no_member_may_restart_from_the_moment_that_the_disk_of_the_leader_hangs(hosts: Cluster) -> None:
    leader, one, two = hosts.settled()
    wait_until(lambda: ask(one, "may_restart", {"name": two.name})["allowed"], "all are well")
    with hanging(hosts, leader):
        answer = ask(one, "may_restart", {"name": two.name})
        assert not answer["allowed"] and f"{leader.name} has a stalled disk" in answer["reason"], answer
        doctor(hosts, one).one("disk_hangs", f"node {leader.name}")
    _, one, two = hosts.settled()
    wait_until(lambda: ask(one, "may_restart", {"name": two.name})["allowed"], "all are well again")
