"""A member whose syncs never end counts as missing, on real processes and while the cluster has nothing to write."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

import pytest

from conftest import binaries
from diagnosis import Report, read
from hosts import Host
from trio import Trio, trio, wait


@pytest.fixture(scope="module")
def hosts() -> Iterator[Trio]:
    with trio(binaries()) as made:
        yield made


@contextmanager
def hanging(hosts: Trio, host: Host) -> Iterator[None]:
    hosts.machine(host, sync=-1)
    try:
        yield
    finally:
        hosts.machine(host)


def ask(host: Host, request: str, fields: dict) -> dict:
    """The answer of the admin API, also a refusal."""
    at = ["--unix-socket", host.directory / "admin.sock", f"http://node/v1/{request}"]
    return json.loads(host.run("curl", "-s", *at, "-d", json.dumps(fields), within=60).stdout)


def doctor(hosts: Trio, host: Host) -> Report:
    """Without a certificate it can ask only this node."""
    command = [hosts.binaries / "xmpp", "--socket", host.directory / "admin.sock", "-o", "json", "doctor", "--dns", hosts.dns]
    return read(host.run(*command, within=60))


def test_a_follower_whose_disk_hangs_at_rest_is_found_and_nothing_relies_on_it(hosts: Trio) -> None:
    leader, hung, other = hosts.leader()
    with hanging(hosts, hung):
        wait(lambda: doctor(hosts, other).one("disk_hangs", f"node {hung.name}"), "another member knows it")
        assert hosts.status(hung)["disk"]["pending"]["hangs"]
        leader = hosts.status(other)["leader"]["name"]
        follower = next(host.name for host in hosts.hosts if host.name not in (leader, hung.name))
        ids = [hosts.status(host)["id"] for host in (hung, other)]
        for request, fields in [
            ("may_restart", {"name": follower}),
            ("remove_member", {"member": {"name": follower}}),
            ("change_voters", {"ids": ids}),
            ("transfer_leader", {"to": {"name": hung.name}}),
        ]:
            answer = ask(other, request, fields)
            assert not answer.get("allowed") and f"{hung.name} has a disk that hangs" in json.dumps(answer), (request, answer)
        assert ask(other, "may_restart", {"name": hung.name})["allowed"]
    wait(lambda: not doctor(hosts, other).has("disk_hangs"), "the disk works again")


def test_no_member_may_restart_from_the_moment_that_the_disk_of_the_leader_hangs(hosts: Trio) -> None:
    leader, one, two = hosts.leader()
    wait(lambda: ask(one, "may_restart", {"name": two.name})["allowed"], "all are well")
    with hanging(hosts, leader):
        answer = ask(one, "may_restart", {"name": two.name})
        assert not answer["allowed"] and f"{leader.name} has a disk that hangs" in answer["reason"], answer
        doctor(hosts, one).one("disk_hangs", f"node {leader.name}")
    _, one, two = hosts.leader()
    wait(lambda: ask(one, "may_restart", {"name": two.name})["allowed"], "all are well again")
