"""XmppBridges: applications get bridges in their own namespaces, and nothing of each other's."""

import base64
import json
import re
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path

import pytest
from chart import Operator
from clusters import CHANGE, Cluster
from component import Component
from raw_client.protocol import Ended
from strict import for_bridges

from bed import Bed, eventually

A, B = "bridge-team-a-e2e", "bridge-team-b-e2e"


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    """It also watches a namespace that does not exist, and in which it has no permissions."""
    bed.kubectl("delete", "namespace", A, B, "--ignore-not-found", within=CHANGE)
    for team in (A, B):
        bed.make_namespace(team)

    values = {"watchNamespaces": [namespace], "bridgeNamespaces": [A, B, Operator.MISSING], "crds": {"create": False}}
    release = Operator(bed, "xmpp-operator-bridge-resources", replicas=1, **values)
    release.install()
    yield release
    release.uninstall()
    bed.kubectl("delete", "namespace", A, B, "--ignore-not-found", "--wait=false")


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    cluster = Cluster(bed, served).create(
        domain="example.test",
        replicas=1,
        expose={"type": "NodePort"},
        resources={"requests": {"cpu": 0.1, "memory": "128Mi"}},
        limits={"detachTimeoutSeconds": 3600},
        bridges=[{"name": "cb1"}, {"name": "cb2"}],
        bridgeResources={"allowedNamespaces": [A, B]},
    )
    cluster.becomes_whole(1)
    eventually(lambda: all(it["state"] == "Absent" for it in cluster.bridges().values()), "the cluster knows its bridges", CHANGE)
    return cluster


class Claim:
    """An XmppBridge, as its team sees it."""

    def __init__(self, cluster: Cluster, namespace: str, name: str) -> None:
        self.cluster, self.bed, self.namespace, self.name = cluster, cluster.bed, namespace, name

    def create(self, **spec: object) -> "Claim":
        named = {"name": self.name, "namespace": self.namespace}
        spec = {"clusterRef": {"name": self.cluster.name, "namespace": self.cluster.namespace}} | spec
        self.bed.apply({"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppBridge", "metadata": named, "spec": spec})
        return self

    def becomes(self, reason: str) -> "Claim":
        def has_reason() -> bool:
            status = self.bed.read("xmb", self.name, namespace=self.namespace)["status"]
            assert reason in [it["reason"] for it in status["conditions"]], json.dumps(status)
            return True

        eventually(has_reason, f"{self.namespace}/{self.name} is {reason}", CHANGE)
        return self

    def secret(self) -> str | None:
        found = self.bed.read("secret", namespace=self.namespace)
        own = [it for it in found if it["metadata"]["name"] == f"{self.name}-xmpp-bridge"]
        return base64.b64decode(own[0]["data"]["secret"]).decode() if own else None


def connected(cluster: Cluster, name: str, secret: str | None) -> closing[Component]:
    assert secret
    address = eventually(lambda: cluster.members()["xmpp-0"]["address"], "the member is exposed", CHANGE)
    host, _, port = address.rpartition(":")
    return closing(Component((host, int(port)), f"{name}.example.test", secret, cluster.binding("cb1")["ca.crt"]))


def assert_rejected(cluster: Cluster, name: str, secret: str | None) -> None:
    with pytest.raises(Ended, match="not-authorized"), connected(cluster, name, secret):
        pass


def test_the_example_connects_from_the_namespace_of_its_application(bed: Bed, cluster: Cluster, examples: Path) -> None:
    manifest = (examples / "application.yaml").read_text().replace("namespace: xmpp-operator", f"namespace: {cluster.namespace}")
    bed.apply(for_bridges(A))
    bed.create(A, "-f", "-", given=re.sub(r"xmpp-node:\S+", "xmpp-node:dev", manifest))

    Claim(cluster, A, "alerts").becomes("Registered")
    eventually(lambda: cluster.bridge("alerts")["namespace"] == A, "the cluster's status names the namespace", CHANGE)
    eventually(lambda: "Accepted" in bed.kubectl("events", "--for", "xmppbridge/alerts", "--namespace", A), "it has Events", CHANGE)


def test_another_spelling_changes_no_pod(bed: Bed, cluster: Cluster) -> None:
    def read(kind: str) -> dict:
        return bed.read(kind, cluster.name, namespace=cluster.namespace)

    before = read("statefulset")["spec"]
    cluster.change(expose={"type": "nodePort"}, resources={"requests": {"cpu": "100m", "memory": 2**27}}, storage={"size": 2**30})
    generation = read("xmc")["metadata"]["generation"]
    eventually(lambda: read("xmc")["status"]["observedGeneration"] == generation, "the operator has seen it", CHANGE)
    assert read("statefulset")["spec"] == before


def test_a_service_can_become_internal_and_gets_its_node_port_back(cluster: Cluster) -> None:
    def address() -> str:
        return cluster.members()["xmpp-0"]["address"]

    before = eventually(address, "the member is exposed", CHANGE)
    cluster.change(expose={"type": "ClusterIP", "members": [{"host": "127.0.0.1"}]})
    eventually(lambda: address() == "127.0.0.1:5223", "it has the address of the proxy", CHANGE)
    cluster.change(expose={"type": "NodePort", "members": None})
    eventually(lambda: address() == before, "it has its former address", CHANGE)


def test_no_namespace_gets_the_secret_or_the_queue_of_another(bed: Bed, cluster: Cluster) -> None:
    first = Claim(cluster, A, "orders").create(deletionPolicy="Delete").becomes("Accepted")
    second = Claim(cluster, B, "orders").create().becomes("NameTaken")
    secret = first.secret()
    assert second.secret() is None

    with connected(cluster, "cb1", cluster.binding("cb1")["secret"]) as sender:
        # The connection breaks, so the cluster queues stanzas for its return.
        with connected(cluster, "orders", secret):
            pass
        cluster.wake_operator()
        eventually(lambda: cluster.bridge("orders")["state"] == "Detached", "the bridge has a queue", CHANGE)
        sender.message("orders.example.test", "for-a")
        sender.message(sender.jid, "queued")
        eventually(lambda: "queued" in sender.received, "both are accepted", CHANGE)
        assert sender.errors == []

        bed.kubectl("delete", "xmb", "orders", "--namespace", A)
        second.becomes("Accepted")
        eventually(lambda: "for-a" in sender.errors[0], "the queued message returns", CHANGE)
        assert_rejected(cluster, "orders", secret)
        with connected(cluster, "orders", second.secret()) as successor:
            sender.message(successor.jid, "for-b")
            eventually(lambda: "for-b" in successor.received, "the new holder gets its own", CHANGE)
            assert list(successor.received) == ["for-b"]


@pytest.mark.slow
def test_a_bridge_moves_without_a_break_and_its_secret_can_be_revoked(bed: Bed, cluster: Cluster) -> None:
    secret = cluster.binding("cb2")["secret"]
    with connected(cluster, "cb2", secret) as component:
        claim = Claim(cluster, A, "cb2").create().becomes("NameReserved")
        cluster.change(bridges=[{"name": "cb1"}], bridgeResources={"assignments": [{"name": "cb2", "namespace": A}]})
        assert claim.becomes("Accepted").secret() == secret
        component.message(component.jid, "moved")
        eventually(lambda: "moved" in component.received, "its stream still works", CHANGE)

        bed.kubectl("annotate", "secret", "cb2-xmpp-bridge", "xmppcluster.dev/revoke=true", "--namespace", A)
        eventually(lambda: component.ended, "its stream ends", CHANGE)

    eventually(lambda: claim.secret() not in (None, secret), "it has a new secret", CHANGE)
    eventually(lambda: "cb2" in [it["name"] for it in cluster.xmpp("callbridge", "list")], "it is back", CHANGE)
    assert_rejected(cluster, "cb2", secret)
    with connected(cluster, "cb2", claim.secret()):
        pass


@pytest.mark.slow
def test_a_bridge_outlasts_lost_permissions_but_not_its_namespace(bed: Bed, cluster: Cluster) -> None:
    Claim(cluster, B, "typo").create(clusterRef={"name": "xmmp", "namespace": cluster.namespace}).becomes("ClusterNotFound")
    claim = Claim(cluster, B, "billing").create().becomes("Accepted")

    def is_noticed() -> bool:
        cluster.wake_operator()
        return cluster.condition("BridgeResourcesReady")["reason"] == "NamespaceUnreadable"

    with connected(cluster, "billing", claim.secret()) as component:
        bed.kubectl("delete", "rolebindings", "--all", "--namespace", B)
        eventually(is_noticed, "the operator reports it", CHANGE)
        cluster.becomes_whole(1)
        assert component.ended is None

        bed.kubectl("delete", "namespace", B, "--wait=false")
        eventually(lambda: component.ended, "its stream ends", CHANGE)


@pytest.mark.slow
def test_a_label_is_all_that_a_new_or_recreated_namespace_needs(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    selector = {"matchLabels": {"xmpp": "bridges"}, "matchExpressions": [{"key": "tier", "operator": "NotIn", "values": ["test"]}]}
    operator.values |= {"bridgeNamespaces": [A], "bridgeNamespaceSelector": selector}
    operator.install()
    cluster.change(bridgeResources={"allowedNamespaces": [A], "namespaceSelector": selector})

    for _ in range(2):
        bed.kubectl("delete", "namespace", B, "--ignore-not-found", within=CHANGE)
        bed.make_namespace(B)
        claim = Claim(cluster, B, "shipping").create().becomes("NamespaceNotAllowed")
        assert bed.read("rolebindings", namespace=B) == []
        bed.kubectl("label", "namespace", B, "xmpp=bridges")
        claim.becomes("Accepted")

    role = bed.read("rolebindings", namespace=B)[0]["roleRef"]["name"]
    with connected(cluster, "shipping", claim.secret()) as component:
        bed.kubectl("label", "namespace", B, "tier=test")
        eventually(lambda: component.ended, "its stream ends", CHANGE)
    claim.becomes("NamespaceNotAllowed")
    eventually(lambda: bed.read("rolebindings", namespace=B) == [], "the operator gives up its access", CHANGE)

    for team, account, refusal in ((B, operator.account, "does not match"), (A, f"{A}:default", "its own ServiceAccount")):
        [binding] = bed.drafts(team, "rolebinding", role, f"--clusterrole={role}", f"--serviceaccount={account}")
        create = ["create", f"--as=system:serviceaccount:{operator.account}", "--dry-run=server", "-f", "-"]
        with pytest.raises(ValueError, match=refusal):
            bed.kubectl(*create, given=json.dumps(bed.conform(binding)))
