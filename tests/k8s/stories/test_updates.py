"""From the previous release to this one and back, under traffic: no cluster restarts until its owner lets it, and none loses anything."""

import re
import shlex
import tomllib
from collections.abc import Iterator
from pathlib import Path

import pytest
from chart import PREVIOUS, PREVIOUS_LEVEL, Operator
from clusters import Cluster
from component import Component
from traffic import traffic

from bed import ROOT, Bed, eventually

CURRENT = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
#: All members replaced, one after the other, seconds.
ROLL = 180
#: Messages a second.
RATE = 200


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    """The operator of the previous release, until `install` upgrades it."""
    with Operator.further(bed, "updates", namespace, PREVIOUS) as release:
        yield release


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str, examples: Path) -> Cluster:
    """A cluster that this operator has made, of members of its release."""
    cluster = Cluster(bed, served)
    bed.create(served, "-f", examples / "exposed.yaml")
    cluster.becomes_whole(3)
    assert versions(cluster) == {PREVIOUS}
    return cluster


def versions(cluster: Cluster) -> set[str]:
    """The releases that members run, without their commits."""
    return {member["version"].partition(" ")[0] for member in cluster.members().values()}


def test_a_new_operator_waits_for_the_owner_and_then_replaces_members_under_traffic(
    bed: Bed, operator: Operator, cluster: Cluster, ends: list[Component]
) -> None:
    before, identities = cluster.uids(), cluster.identities()
    with traffic(*ends, RATE):
        operator.install()

        def waits() -> bool:
            return cluster.condition("UpdateAvailable")["status"] == "True" and cluster.whole(3)

        eventually(waits, "the update waits for the owner", within=60)
        cluster.change(bridges=[{"name": name} for name in ("cb1", "cb2", "cb3")], drainSeconds=2)
        eventually(lambda: "cb3" in cluster.bridges() and waits(), "the new operator looks after the cluster", within=30)
        assert cluster.uids() == before, "no pod was replaced"

        command = re.search("`(.+)`", cluster.condition("UpdateAvailable")["message"])[1]
        bed.kubectl(*shlex.split(command)[1:])
        eventually(lambda: versions(cluster) == {CURRENT} and cluster.whole(3), "all are updated", within=ROLL)
        assert cluster.condition("UpdateAvailable")["status"] == "False"
        eventually(lambda: cluster.status()["level"] == PREVIOUS_LEVEL, "members can still go back", within=30)

        cluster.change(image=f"localhost/xmpp-node:{PREVIOUS}")
        eventually(lambda: versions(cluster) == {PREVIOUS} and cluster.whole(3), "all are back", within=ROLL)

        before = cluster.uids()
        cluster.change(image=None)
        eventually(waits, "the approval does not count twice", within=60)
        assert cluster.uids() == before
    assert cluster.identities() == identities


@pytest.mark.slow
def test_members_go_forward_back_and_forward_under_1000_messages_a_second(operator: Operator, cluster: Cluster, ends: list[Component]) -> None:
    identities = cluster.identities()
    operator.install()
    with traffic(*ends, 1000) as flow:
        for tag, version in (("dev", CURRENT), (PREVIOUS, PREVIOUS), ("dev", CURRENT)):
            cluster.change(image=f"localhost/xmpp-node:{tag}", drainSeconds=2)
            eventually(lambda version=version: versions(cluster) == {version} and cluster.whole(3), version, within=ROLL)
    print(f"{flow.sent} messages, longest gap {flow.longest_gap():.2f} s")
    assert ends[1].doubled == 0
    assert cluster.identities() == identities
