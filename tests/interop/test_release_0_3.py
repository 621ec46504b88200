"""What users have from release 0.3.0, on SQLite and on PostgreSQL: its data opens whole, and its clusters upgrade and go back."""

import pytest

import belongings
from former_servers import Client
from harness import wait_until
from release_0_3 import ChatCluster
from upgrades import assert_backup_is_restored_whole, assert_upgrades_and_goes_back, assert_whole, released_directory

from chat.files import ask  # isort: skip

pytestmark = [pytest.mark.harms, pytest.mark.parametrize("backend", ["sqlite", "postgresql"])]


def test_a_released_directory_opens_whole(backend: str) -> None:
    with released_directory(ChatCluster, backend) as cluster:
        assert_whole(cluster, backend)
        status = cluster.nodes[0].status()
        assert (status["level"]["current"], status["store"]["backend"]) == (cluster.level, backend)


def test_a_released_directory_is_whole_after_its_data_has_moved_to_the_store(backend: str) -> None:
    with released_directory(ChatCluster, backend) as cluster:
        host = cluster.nodes[0]

        def room_bytes() -> int:
            return next(it["used"] for it in host.status()["budgets"] if it["name"] == "muc")

        cluster.wait_for_store(host)
        before = room_bytes()
        wait_until(lambda: host.printed("cluster level raise --yes"), "the level rises")
        wait_until(lambda: room_bytes() < before, "the history has left memory")
        assert_whole(cluster, backend)


def test_an_unset_file_limit_follows_the_level(backend: str) -> None:
    with released_directory(ChatCluster, backend) as cluster:
        host = cluster.nodes[0]
        cluster.wait_for_store(host)
        client = Client(cluster.site(host), belongings.ANN)

        def is_granted() -> bool:
            return ask(client, 50 << 20).get("type") == "result"

        assert not is_granted()
        wait_until(lambda: host.printed("cluster level raise --yes"), "the level rises")
        wait_until(is_granted, "a file may have the default size of a new cluster")


def test_a_released_backup_is_restored_whole(backend: str) -> None:
    assert_backup_is_restored_whole(ChatCluster, backend)


def test_a_cluster_upgrades_under_traffic_goes_back_and_raises_its_level(backend: str) -> None:
    assert_upgrades_and_goes_back(ChatCluster, backend)
