"""A size that never took effect is corrected, and the members move to another storage class."""

import re
import shlex
from collections.abc import Iterator

import pytest
from clusters import CHANGE, Cluster

from bed import Bed, eventually

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    cluster = Cluster(bed, served).create(domain="example.test", chat={}, storage={"size": "1Gi"}, drainSeconds=1)
    cluster.becomes_whole(3)
    return cluster


@pytest.fixture
def other_class(bed: Bed) -> Iterator[str]:
    usual = bed.read("storageclass", "standard")
    kept = {key: usual[key] for key in ("apiVersion", "kind", "provisioner", "volumeBindingMode")}
    bed.apply(kept | {"metadata": {"name": "other-e2e"}})
    yield "other-e2e"
    bed.kubectl("delete", "storageclass", "other-e2e")


def reports(cluster: Cluster, reason: str, words: str = "") -> str:
    def message() -> str:
        found = cluster.condition("VolumesReady")
        assert found["reason"] == reason and words in found["message"], found
        return found["message"]

    return eventually(message, f"VolumesReady has the reason {reason}", within=CHANGE)


def gives_new_members(cluster: Cluster, size: str) -> None:
    def template() -> dict:
        return cluster.bed.read("statefulset", "xmpp", namespace=cluster.namespace)["spec"]["volumeClaimTemplates"][0]["spec"]

    eventually(lambda: template()["resources"]["requests"]["storage"] == size, f"new claims have {size}", within=CHANGE)
    cluster.becomes_whole(3)


def test_a_size_that_never_took_effect_is_corrected_without_a_restart(cluster: Cluster) -> None:
    pods = cluster.uids()
    cluster.change(storage={"size": "20Ti"})
    reports(cluster, "VolumeNotGrown")
    gives_new_members(cluster, "20Ti")
    assert cluster.xmpp("chat", "show")["upload"]["total_bytes"] < 1 << 30
    cluster.change(storage={"size": "512Mi"})
    reports(cluster, "VolumeLarger")
    gives_new_members(cluster, "1Gi")
    cluster.change(storage={"size": "1Gi"})
    reports(cluster, "AsDesired")
    assert cluster.uids() == pods


def test_the_members_move_to_another_storage_class_on_request(bed: Bed, cluster: Cluster, other_class: str) -> None:
    cluster.xmpp("user", "add", "juliet", given="correct horse 1\n")
    cluster.change(storage={"storageClassName": other_class})
    command = re.search("`(.+)`", reports(cluster, "StorageClassDiffers", "kubectl annotate"))[1]
    bed.kubectl(*shlex.split(command)[1:])

    def classes() -> list[str]:
        return [claim["spec"]["storageClassName"] for claim in bed.read("pvc", namespace=cluster.namespace)]

    eventually(lambda: classes() == [other_class] * 3, "all volumes are replaced", within=3 * CHANGE)
    cluster.becomes_whole(3)
    reports(cluster, "AsDesired")
    assert [user["name"] for user in cluster.xmpp("user", "list")] == ["juliet"]
