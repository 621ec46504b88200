"""Hosts that are replaced, removed and stopped by commands, as fast as those allow (docs/how-to/maintenance.md).

The simulation `administrator` tries many more sequences. These tests cover what it lacks: the command line, ports and PostgreSQL.
"""

import shutil
import socket
from collections.abc import Iterator
from contextlib import ExitStack
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from conftest import binaries
from harness import CEILING, TOLERANT, Cluster, Node, wait_until
from issuers import doctor
from postgres import postgres
from release_0_3 import ChatCluster
from upgrades import Traffic

pytestmark = pytest.mark.harms


@pytest.fixture
def cluster() -> Iterator[ChatCluster]:
    with ChatCluster.temporary(binaries(), settings=[TOLERANT], off=["web"]) as made:
        yield made.form()


def accepts(address: tuple[str, int]) -> bool:
    try:
        socket.create_connection(address, CEILING).close()
    except ConnectionRefusedError:
        return False
    return True


def empty(host: Node) -> None:
    """The node of a new host, with the same name."""
    host.stop()
    host.forget()
    host.start()


@pytest.mark.parametrize("backend", ["sqlite", "postgresql"])
def test_all_hosts_are_replaced_without_a_pause_and_keep_each_message_and_file(cluster: ChatCluster, backend: str) -> None:
    with ExitStack() as stack:
        cluster.enable_chat(stack.enter_context(postgres(cluster.port + 10)) if backend == "postgresql" else None)
        file, traffic = cluster.upload(), Traffic(cluster)
        for name in "writer", "reader":
            cluster.add_user(name)
        cluster.nodes[0].printed("room add hall")
        content = cluster.download(cluster.nodes[0], file)
        cluster.drain()

        with traffic.running():
            for at, host in enumerate(cluster.nodes):
                traffic.goes_on()
                empty(host)
                host.join(cluster.nodes[at - 1])
                # A database needs no copy, so the member may not have had its first answer yet.
                assert cluster.state(host) in {"sqlite": ["complete"], "postgresql": ["complete", "slow"]}[backend]

        for host in cluster.nodes:
            traffic.assert_archived(host)
            assert cluster.download(host, file) == content


def test_a_stop_that_costs_the_quorum_has_a_warning_and_the_last_member_refuses_connections(cluster: ChatCluster) -> None:
    leader, second, third = cluster.settled()
    assert third.ask("prepare_stop", {})["allowed"]
    assert "about to stop" in second.ask("prepare_stop", {})["reason"]

    second.stop()
    third.stop()
    ports = leader.component, leader.client, leader.client_direct, leader.websocket
    wait_until(lambda: not any(map(accepts, ports)), "the ports for users are closed", 4 * CEILING)
    assert accepts(leader.metrics) and accepts(leader.admin)
    assert "are closed, so that they try another member" in str(doctor(leader).findings)

    second.start()
    wait_until(lambda: all(map(accepts, ports)) and second.status()["ready"]["ok"], "they are open again", 4 * CEILING)
    decision = leader.ask("prepare_stop", {})
    assert not decision["allowed"] and f"{third.name} is not reachable" in decision["reason"]


def test_a_member_whose_port_is_taken_is_unready_until_it_has_it_again(cluster: ChatCluster) -> None:
    leader, other, victim = cluster.settled()
    with ExitStack() as stack:
        with leader.frozen(), other.frozen():
            wait_until(lambda: not accepts(victim.client_direct), "the member closes its ports", 4 * CEILING)
            stack.enter_context(socket.create_server(victim.client_direct))

        wait_until(lambda: accepts(victim.client), "it opens the other ports again")
        wait_until(lambda: "cannot open one of its ports" in victim.status()["ready"]["reason"], "it says why it is not ready")
        with pytest.raises(HTTPError, match="503"):
            urlopen("http://%s:%d/readyz" % victim.metrics, timeout=CEILING)

        def is_named() -> bool:
            return any(it["object"] == f"node {victim.name}" and "one of its ports" in str(it) for it in doctor(other).findings)

        wait_until(is_named, "the doctor of another member names it")

    cluster.settled()
    assert accepts(victim.client_direct)


def test_five_members_shrink_to_three_with_the_leader_first() -> None:
    with Cluster.temporary(binaries(), size=5, settings=[TOLERANT], off=["web"]) as cluster:
        leader, second, *staying = cluster.form().settled()
        # No process starts between the two requests, so the second one meets the election.
        for gone in leader, second:
            staying[0].ask("remove_member", {"member": {"name": gone.name}})

        cluster.nodes = staying
        cluster.settled()


def test_a_replacement_that_the_leader_cannot_reach_leaves_the_old_member(cluster: ChatCluster) -> None:
    leader, _, old = cluster.settled()
    before = {it["id"] for it in leader.status()["peers"]}
    old.stop()
    old.forget()
    old.configure(f'[peer]\nadvertise = "{old.address}:{cluster.port + 11}"')
    old.start()

    with pytest.raises(ValueError, match=f"the former {old.name} stays a member"):
        old.join(leader)
    assert {it["id"] for it in leader.status()["peers"]} == before


def test_a_removed_host_keeps_the_only_records_until_a_member_has_them(cluster: ChatCluster) -> None:
    first, second, old = cluster.nodes
    cluster.enable_chat(None)
    file = cluster.upload()
    content = cluster.download(first, file)
    cluster.drain()

    old.stop()
    wait_until(lambda: first.printed(f"cluster remove {old.name}"), "the member is removed")
    for host in first, second:
        host.stop()
        shutil.rmtree(host.directory / "data/store")
    for host in first, second, old:
        host.start()

    (kept,) = wait_until(lambda: old.status()["kept_stores"], "the removed node keeps its store", 4 * CEILING)
    assert doctor(old).one("store_kept", f"node {old.name}")["evidence"] == [kept]

    # Like rsync, it gives the copy its name only when it is whole.
    shutil.copytree(kept, first.directory / "data/copy").rename(first.directory / "data" / kept.rpartition("/")[2])
    wait_until(lambda: cluster.download(second, file) == content, "the file is back", 4 * CEILING)
    wait_until(lambda: "kept_stores" not in first.status(), "the copy is deleted")
