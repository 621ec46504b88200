"""From the last release to this one, by way of a new operator: no cluster restarts until its owner lets it, and none loses anything."""

import os
import re
import shlex
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from clusters import Cluster
from component import Component
from outside import PROGRAMS
from traffic import traffic

from bed import Bed, eventually

#: Programs of the last release.
RELEASED = Path(os.environ.get("XMPP_RELEASES", "")) / "751e93e"
#: All members replaced, one after the other, seconds.
ROLL = 180
#: Messages a second.
RATE = 200


@contextmanager
def operator(programs: Path, image: str, namespace: str, log: Path) -> Iterator[None]:
    """The operator as a process of this machine, which serves its namespace, with the default image of its release."""
    command = [programs / "xmpp-operator", "--namespaces", namespace, "--namespace", namespace, "--name", image]
    command += ["--lease", "updates", "--metrics", "127.0.0.1:0", "--node-image", f"localhost/xmpp-node:{image}"]
    with log.open("ab") as output, subprocess.Popen(command, stderr=output) as process:
        try:
            yield
        finally:
            process.terminate()


@pytest.fixture(scope="module")
def cluster(bed: Bed, namespace: str, examples: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A cluster that the last release's operator has made, of the last release's members."""
    if not bed.own:
        pytest.skip("kind's pods are not reached from this machine")
    cluster = Cluster(bed, namespace)
    cluster.log = tmp_path_factory.mktemp("operators") / "log"
    with operator(RELEASED, "released", namespace, cluster.log):
        bed.kubectl("apply", "--namespace", namespace, "-f", examples / "exposed.yaml")
        cluster.becomes_whole(3)
    assert versions(cluster) == {"0.1.0"}
    yield cluster
    bed.kubectl("delete", "xmc", "--all", "--namespace", namespace, "--wait", within=120)


def versions(cluster: Cluster) -> set[str]:
    """The releases that members run, without their commits."""
    return {member["version"].partition(" ")[0] for member in cluster.members().values()}


def test_a_new_operator_waits_for_the_owner_and_then_replaces_members_under_traffic(
    bed: Bed, namespace: str, cluster: Cluster, ends: list[Component]
) -> None:
    before, identities = cluster.uids(), cluster.identities()
    with operator(PROGRAMS, "dev", namespace, cluster.log), traffic(*ends, RATE):

        def waits() -> bool:
            return cluster.condition("UpdateAvailable")["status"] == "True" and cluster.whole(3)

        eventually(waits, "the update waits for the owner", within=60)
        cluster.change(bridges=[{"name": name} for name in ("cb1", "cb2", "cb3")], drainSeconds=2)
        eventually(lambda: "cb3" in cluster.bridges() and waits(), "the new operator looks after the cluster", within=30)
        assert cluster.uids() == before, "no pod was replaced"

        command = re.search("`(.+)`", cluster.condition("UpdateAvailable")["message"])[1]
        bed.kubectl(*shlex.split(command)[1:])
        eventually(lambda: versions(cluster) == {"0.4.0"} and cluster.whole(3), "all are updated", within=ROLL)
        assert cluster.condition("UpdateAvailable")["status"] == "False"
        eventually(lambda: cluster.status()["level"] == 0, "members can still go back", within=30)

        cluster.change(image="localhost/xmpp-node:released")
        eventually(lambda: versions(cluster) == {"0.1.0"} and cluster.whole(3), "all are back", within=ROLL)
    assert cluster.identities() == identities


@pytest.mark.slow
def test_members_go_forward_back_and_forward_under_1000_messages_a_second(cluster: Cluster, ends: list[Component]) -> None:
    identities = cluster.identities()
    with operator(PROGRAMS, "dev", cluster.namespace, cluster.log), traffic(*ends, 1000) as flow:
        for tag, version in (("dev", "0.4.0"), ("released", "0.1.0"), ("dev", "0.4.0")):
            cluster.change(image=f"localhost/xmpp-node:{tag}", drainSeconds=2)
            eventually(lambda version=version: versions(cluster) == {version} and cluster.whole(3), version, within=ROLL)
    print(f"{flow.sent} messages, longest gap {flow.longest_gap():.2f} s")
    assert ends[1].doubled == 0
    assert cluster.identities() == identities
