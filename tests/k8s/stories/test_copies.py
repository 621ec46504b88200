"""A backup tool restores the objects and volumes of a running cluster into another namespace."""

import json
import re
import shlex
from collections.abc import Iterator

import pytest

from bed import Bed, eventually, run
from chart import Operator
from clusters import CHANGE, Cluster

pytestmark = pytest.mark.slow

SPEC = {"domain": "example.test", "drainSeconds": 0, "chat": {}}


@pytest.fixture(scope="module")
def original(bed: Bed, served: str) -> Cluster:
    cluster = Cluster(bed, served).create(**SPEC)
    cluster.becomes_whole(3)
    add_user(cluster, "juliet")
    return cluster


@pytest.fixture
def copy(bed: Bed) -> Iterator[Cluster]:
    """A cluster that does not exist yet, in a namespace that no operator watches."""
    namespace = "drill-e2e"
    bed.kubectl("delete", "namespace", namespace, "--ignore-not-found", within=CHANGE)
    bed.make_namespace(namespace)
    yield Cluster(bed, namespace)
    print(bed.portrait(namespace))
    bed.kubectl("delete", "namespace", namespace, "--wait=false")


def users(cluster: Cluster) -> set[str]:
    return eventually(lambda: {it["name"] for it in cluster.xmpp("user", "list")}, "the leader lists the users", CHANGE)


def add_user(cluster: Cluster, name: str) -> None:
    def is_added() -> bool:
        known = [it["name"] for it in cluster.xmpp("user", "list")]
        if name not in known:
            cluster.xmpp("user", "add", name, given="correct horse battery\n")
        return name in known

    eventually(is_added, f"{name} is added", CHANGE)


def restore(copy: Cluster, saved: dict) -> None:
    """Creates an object without what only its original has."""
    metadata = {key: saved["metadata"].get(key) for key in ("name", "labels", "annotations")}
    restored = saved | {"metadata": metadata}
    restored.pop("status", None)
    copy.bed.kubectl("create", "--namespace", copy.namespace, "-f", "-", given=json.dumps(restored))


def restore_volumes(original: Cluster, copy: Cluster, *ordinals: int) -> None:
    """Copies volumes while the original is hibernated."""
    bed = original.bed
    nodes = {it: original.pod(f"xmpp-{it}")["spec"]["nodeName"] for it in ordinals}
    original.change(hibernated=True)
    eventually(lambda: not original.pods(), "the members stop", CHANGE)

    suffix = bed.read("namespace", copy.namespace)["metadata"]["uid"][:8]
    for ordinal, node in nodes.items():
        claim = bed.read("pvc", f"data-xmpp-{ordinal}", namespace=original.namespace)
        volume = bed.read("pv", claim["spec"]["volumeName"])
        source = volume["spec"].get("local") or volume["spec"]["hostPath"]
        run(*bed.on(node), "cp", "-a", source["path"], f"{source['path']}-{suffix}", given="")

        source["path"] += f"-{suffix}"
        volume["metadata"]["name"] += f"-{suffix}"
        volume["spec"]["claimRef"] = {"namespace": copy.namespace, "name": claim["metadata"]["name"]}
        claim["spec"]["volumeName"] = volume["metadata"]["name"]
        del claim["metadata"]["annotations"]
        restore(copy, volume)
        restore(copy, claim)

    original.change(hibernated=False)
    original.becomes_whole(3)


def follow_advice(cluster: Cluster, condition: str, annotation: str) -> None:
    pattern = re.compile(f"`kubectl ([^`]+/{annotation}=[^`]+)`")
    found = eventually(lambda: pattern.search(cluster.condition(condition)["message"]), f"{condition} names {annotation}", CHANGE)
    cluster.bed.kubectl(*shlex.split(found[1]))


def test_a_copy_waits_for_an_operator_and_then_runs_beside_its_original(bed: Bed, original: Cluster, copy: Cluster) -> None:
    members, known = original.identities(), users(original)
    restore_volumes(original, copy, 0, 1, 2)
    for saved in bed.read("secret,configmap,statefulset,ingress,xmc", namespace=original.namespace):
        if saved["metadata"]["name"].startswith("xmpp"):
            restore(copy, saved)

    # Admission stops the StatefulSet, whatever release it has. A pod that a backup tool creates stops by itself.
    events = ("get", "events", "--namespace", copy.namespace)
    eventually(lambda: "XmppCluster in another namespace" in bed.kubectl(*events), "admission refuses the pods", CHANGE)
    for pod in original.pods():
        restore(copy, pod | {"apiVersion": "v1", "kind": "Pod"})

    def refuses(pod: dict) -> bool:
        return f"configured for XmppCluster {original.namespace}/xmpp" in json.dumps(pod["status"])

    eventually(lambda: sum(map(refuses, copy.pods())) == 3, "the restored pods refuse to start", CHANGE)

    with Operator.further(bed, "drill", copy.namespace):
        copy.becomes_whole(3)
        assert "hold-logins" not in copy.requests()
        add_user(copy, "romeo")

        assert (users(original), users(copy)) == (known, known | {"romeo"})
        assert original.identities() == copy.identities() == members
        assert copy.condition("Isolated")["status"] == "True"
        assert bed.read("ingress", namespace=copy.namespace) == []


def test_bare_volumes_of_different_ages_name_each_step_up_to_the_takeover(bed: Bed, original: Cluster, copy: Cluster) -> None:
    restore_volumes(original, copy, 0, 1)
    add_user(original, "tybalt")
    restore_volumes(original, copy, 2)

    with Operator.further(bed, "drill", copy.namespace):
        copy.create(**SPEC)
        follow_advice(copy, "Degraded", "recover")
        copy.becomes_whole(3)
        assert users(copy) == {"juliet", "tybalt"}

        follow_advice(copy, "Isolated", "take-over")
        eventually(lambda: "--isolated" not in json.dumps(copy.pods()), "the pods are replaced", 2 * CHANGE)
        copy.becomes_whole(3)
        assert users(copy) == {"juliet", "tybalt"}
        assert len(bed.read("ingress", namespace=copy.namespace)) == 1
