"""The operator under the CRDs of an earlier and of a later release."""

import json
import re
import shlex
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
from chart import CHART, Operator
from clusters import CHANGE, Cluster
from strict import LABELS

from bed import SCRIPTS, Bed, eventually

# The CRDs are the same for all namespaces.
pytestmark = [pytest.mark.alone, pytest.mark.slow]

CLUSTERS, BRIDGES = "xmppclusters.xmppcluster.dev", "xmppbridges.xmppcluster.dev"
SCHEMA = "/spec/versions/0/schema"
NEXT = {"op": "add", "path": f"{SCHEMA}/openAPIV3Schema/properties/spec/properties/ofNextRelease", "value": {"type": "boolean"}}


@contextmanager
def changed(bed: Bed, crd: str, *patch: dict) -> Iterator[None]:
    def send(*steps: dict) -> None:
        bed.kubectl("patch", "crd", crd, "--field-manager=helm", "--type=json", "--patch-file=/dev/stdin", given=json.dumps(steps))

    before = bed.read("crd", crd)
    send(*patch)
    try:
        yield
    finally:
        annotations = {"op": "add", "path": "/metadata/annotations", "value": before["metadata"]["annotations"]}
        send({"op": "add", "path": "/spec", "value": before["spec"]}, annotations)


def schema_of_0_4(bed: Bed) -> dict:
    with tarfile.open(SCRIPTS / "released/xmpp-operator-0.4.0.tgz") as chart:
        text = chart.extractfile("xmpp-operator/files/crd.yaml").read().decode()
    crd = json.loads(bed.kubectl("create", "--dry-run=client", "-o", "json", "-f", "-", given=text))
    return {"op": "add", "path": SCHEMA, "value": crd["spec"]["versions"][0]["schema"]}


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    values = {"watchNamespaces": [namespace], "bridgeNamespaces": [namespace], "crds": {"create": False}}
    release = Operator(bed, "xmpp-operator-other-crds", replicas=1, **values)
    release.install()
    yield release
    release.uninstall()


def apply_manifest(cluster: Cluster) -> Cluster:
    return cluster.create(
        domain="example.test",
        replicas=1,
        clients={"enabled": True, "webSocket": {"enabled": True}},
        applications=[{"name": "shop", "scopes": ["send"]}],
        groups=[{"name": "Sales"}],
        bridgeResources={"allowedNamespaces": [cluster.namespace]},
        networkPolicy={"bridgePeers": []},
    )


def claim(cluster: Cluster, name: str, reason: str, **spec: object) -> None:
    """Applies an XmppBridge until `Ready` has this reason. A changed CRD takes a moment to come into force."""
    metadata = {"name": name, "namespace": cluster.namespace}
    spec["clusterRef"] = {"name": cluster.name}

    def has_reason() -> bool:
        cluster.bed.apply({"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppBridge", "metadata": metadata, "spec": spec})
        conditions = cluster.bed.read("xmb", name, namespace=cluster.namespace)["status"]["conditions"]
        return any(it["type"] == "Ready" and it["reason"] == reason for it in conditions)

    eventually(has_reason, f"{name} is {reason}", within=CHANGE)


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    cluster = apply_manifest(Cluster(bed, served))
    cluster.becomes_whole(1)
    claim(cluster, "alerts", "Accepted")
    eventually(lambda: held(cluster) == ["shop", "Sales", "alerts"], "all is applied", within=CHANGE)
    return cluster


def held(cluster: Cluster) -> list[str]:
    commands = {"shop": "app", "Sales": "group", "alerts": "callbridge"}
    return [name for name, command in commands.items() if name in json.dumps(cluster.xmpp(command, "list", pod="xmpp-0"))]


def edit_is_held(cluster: Cluster, reason: str, **spec: object) -> None:
    generation = eventually(lambda: cluster.change(**spec), "the edit is stored", within=CHANGE)["metadata"]["generation"]
    expected = {"reason": reason, "observedGeneration": generation}
    eventually(lambda: expected.items() <= cluster.condition("Ready").items(), reason, within=CHANGE)


def test_unreadable_resources_are_reported_and_the_others_are_served(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    with changed(bed, CLUSTERS, NEXT), changed(bed, BRIDGES, NEXT):
        other = Cluster(bed, cluster.namespace, "other")
        eventually(lambda: other.create(domain="other.test", ofNextRelease=True), "the CRD is new", within=CHANGE)
        edit_is_held(other, "Unreadable", replicas=1)
        claim(cluster, "alerts", "Unreadable", ofNextRelease=True)
        claim(cluster, "second", "Accepted")
        assert "alerts" in held(cluster)

        def counted() -> set[str]:
            metrics = bed.http(operator.namespace, operator.acts(), 9090, "/metrics")
            return set(re.findall(r'kind="(\w+)".*reason="Unreadable"', metrics))

        eventually(lambda: counted() == {"XmppCluster", "XmppBridge"}, "both have a metric", within=CHANGE)
        claim(cluster, "alerts", "Accepted")


def test_failing_watches_are_counted(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    def counted() -> set[str]:
        metrics = bed.http(operator.namespace, operator.acts(), 9090, "/metrics")
        return set(re.findall(r'watch_errors_total\{kind="(\w+)"', metrics))

    withdrawn = {"op": "add", "path": "/spec/versions/0/served", "value": False}
    with changed(bed, CLUSTERS, withdrawn), changed(bed, BRIDGES, withdrawn):
        eventually(lambda: counted() == {"XmppCluster", "XmppBridge"}, "both kinds are counted", within=CHANGE)
    claim(cluster, "third", "Accepted")


def test_the_chart_keeps_the_crd_of_a_later_release(bed: Bed) -> None:
    for release, is_kept in (("0.100.0", True), ("0.5.9", False)):
        with changed(bed, CLUSTERS, NEXT, {"op": "add", "path": "/metadata/annotations/xmppcluster.dev~1release", "value": release}):
            assert ("ofNextRelease" in bed.helm("upgrade", "xmpp-operator", CHART, "-n", "xmpp-operator", "--dry-run=server")) == is_kept


def test_pruned_fields_stay_in_force_until_they_are_given_up(bed: Bed, cluster: Cluster) -> None:
    def state() -> list[object]:
        return [held(cluster), bed.read("networkpolicy", "xmpp", namespace=cluster.namespace)["spec"]]

    def downgrade_and_upgrade(seconds: int, **spec: object) -> None:
        with changed(bed, CLUSTERS, schema_of_0_4(bed)):
            eventually(lambda: "groups" not in cluster.read()["spec"], "the CRD is old", within=CHANGE)
            edit_is_held(cluster, "FieldsPruned", erasureGracePeriodSeconds=seconds, **spec)
        edit_is_held(cluster, "FieldsPruned", erasureGracePeriodSeconds=seconds + 1)

    before = state()
    downgrade_and_upgrade(1000)
    assert state() == before

    eventually(lambda: apply_manifest(cluster), "the CRD is new", within=CHANGE)
    cluster.change(groups=None)
    eventually(lambda: held(cluster) == ["shop", "alerts"], "a deliberate removal is applied", within=CHANGE)

    # Under a CRD that takes no number here, any write erases the managed fields.
    apply_manifest(cluster).change(jobTemplate={}, storage={"size": 2**30})
    eventually(lambda: "jobTemplate" in cluster.read()["metadata"]["annotations"]["xmppcluster.dev/newer-fields"], "it is seen", CHANGE)
    downgrade_and_upgrade(2000, storage=None)
    bed.kubectl(*shlex.split(re.search("`kubectl (annotate .+?)`", cluster.condition("Ready")["message"])[1]))
    eventually(lambda: held(cluster) == [], "the fields are given up", within=CHANGE)
    # The labels were given up too, and the platform requires them.
    cluster.change(erasureGracePeriodSeconds=None, commonMetadata={"labels": LABELS})
    cluster.becomes_whole(1)
