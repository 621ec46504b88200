"""What people and their tools do to the objects of a cluster: nothing accepted is lost, and the status says what is the matter."""

import json

import pytest
from clusters import Cluster

from bed import Bed, eventually

#: From a change of an object to its effect, seconds.
EFFECT = 60
#: Members that are replaced, added or removed, seconds.
CHANGE = 180
BRIDGES = [{"name": "cb1"}, {"name": "cb2"}]


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    """Three members, which nobody looks up, so that they need not be drained."""
    cluster = Cluster(bed, served)
    cluster.make = lambda **spec: bed.apply(manifest(served, **spec))
    cluster.make()
    cluster.becomes_whole(3)
    return cluster


def manifest(namespace: str, **spec: object) -> dict:
    spec = {"domain": "example.test", "replicas": 3, "bridges": BRIDGES, "drainSeconds": 0} | spec
    named = {"name": "xmpp", "namespace": namespace}
    return {"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppCluster", "metadata": named, "spec": spec}


def claims(cluster: Cluster) -> dict[str, dict]:
    """The claims of the cluster's volumes, by name."""
    found = cluster.bed.read("pvc", namespace=cluster.namespace)
    return {claim["metadata"]["name"]: claim["metadata"] for claim in found}


def uids(cluster: Cluster) -> dict[str, str]:
    return {name: claim["uid"] for name, claim in claims(cluster).items()}


def seen(cluster: Cluster) -> None:
    """Waits until the operator has made a pass over what was changed last: a new bridge shows it."""
    for bridges in ([*BRIDGES, {"name": "cb3"}], BRIDGES):
        cluster.change(bridges=bridges)
        eventually(lambda names={one["name"] for one in bridges}: set(cluster.bridges()) == names, "a pass", EFFECT)


def test_no_volume_goes_when_the_statefulset_is_scaled_or_deleted(bed: Bed, cluster: Cluster) -> None:
    identities, volumes = cluster.identities(), uids(cluster)
    where = ["statefulset", cluster.name, "--namespace", cluster.namespace]

    def undone() -> bool:
        """Once Kubernetes has observed the correction, it deletes no further pod."""
        found = bed.read("statefulset", cluster.name, namespace=cluster.namespace)
        return found["spec"]["replicas"] == 3 and found["status"]["observedGeneration"] == found["metadata"]["generation"]

    def back() -> bool:
        after = cluster.uids()
        return len(after) == 3 and not set(after.values()) & set(before.values()) and cluster.whole(3)

    # The operator may be faster than Kubernetes, and then pods stay. Below it is paused, so that all go.
    bed.kubectl("scale", *where, "--replicas=0")
    eventually(undone, "the operator has undone it", within=CHANGE)
    cluster.becomes_whole(3, within=CHANGE)
    assert (cluster.identities(), uids(cluster)) == (identities, volumes)

    before = cluster.uids()
    bed.kubectl("delete", *where)
    eventually(back, "all members are back", within=CHANGE)
    assert (cluster.identities(), uids(cluster)) == (identities, volumes)

    cluster.change(paused=True)
    eventually(lambda: cluster.condition("Progressing")["reason"] == "Paused", "it is paused", within=EFFECT)
    before = cluster.uids()
    bed.kubectl("scale", *where, "--replicas=0")
    eventually(lambda: not cluster.pods(), "no pod is left", within=EFFECT)
    assert uids(cluster) == volumes
    cluster.change(paused=False)
    eventually(back, "all members are back", within=CHANGE)
    assert (cluster.identities(), uids(cluster)) == (identities, volumes)


def test_a_hibernated_cluster_keeps_all_that_it_has_and_is_back_within_a_minute(bed: Bed, cluster: Cluster) -> None:
    identities, volumes, before = cluster.identities(), uids(cluster), cluster.uids()
    known = len(cluster.told("Hibernated"))
    cluster.change(hibernated=True)

    def sleeps() -> bool:
        reasons = {cluster.condition(kind)["reason"] for kind in ("Available", "Progressing", "Ready")}
        return not cluster.pods() and reasons == {"Hibernated"}

    eventually(sleeps, "no pod is left", within=EFFECT)
    assert cluster.condition("Degraded")["status"] == "False"
    assert (uids(cluster), len(cluster.told("Hibernated"))) == (volumes, known)
    assert cluster.requests() == {"start-together"}
    cluster.change(hibernated=False)
    cluster.becomes_whole(3, within=EFFECT)
    eventually(lambda: not cluster.requests(), "a later crash causes no long wait", within=EFFECT)
    assert (cluster.identities(), uids(cluster)) == (identities, volumes)
    assert not set(cluster.uids().values()) & set(before.values())


def test_a_service_that_somebody_made_of_a_pod_stays(bed: Bed, cluster: Cluster) -> None:
    where = ["--namespace", cluster.namespace]
    bed.kubectl("expose", "pod", "xmpp-0", "--name=debug", "--port=9090", *where)
    seen(cluster)
    service = bed.read("service", "debug", namespace=cluster.namespace)
    assert service["metadata"]["labels"]["app.kubernetes.io/managed-by"] == "xmpp-operator"
    bed.kubectl("delete", "service", "debug", *where)


def test_what_somebody_adds_to_the_statefulset_stops_no_step(bed: Bed, cluster: Cluster) -> None:
    where = ["--namespace", cluster.namespace]
    bed.kubectl("set", "env", "statefulset/xmpp", "ADDED=1", *where)
    cluster.change(replicas=5)
    cluster.becomes_whole(5, within=CHANGE)
    version = bed.read("statefulset", "xmpp", namespace=cluster.namespace)["metadata"]["generation"]
    seen(cluster)
    assert bed.read("statefulset", "xmpp", namespace=cluster.namespace)["metadata"]["generation"] == version
    cluster.change(replicas=3)
    cluster.becomes_whole(3, within=CHANGE)
    three = {f"data-xmpp-{number}" for number in range(3)}
    eventually(lambda: set(claims(cluster)) == three, "the volumes of the others are gone", within=EFFECT)


def test_a_resource_that_cannot_be_fulfilled_is_not_ready(bed: Bed, cluster: Cluster) -> None:
    cluster.change(podTemplate={"spec": {"restartPolicy": "Never"}})

    def told() -> bool:
        found = cluster.condition("Reconciled")
        return found["status"] == "False" and "spec.podTemplate.spec.restartPolicy" in found["message"]

    eventually(told, "the condition names the field", within=EFFECT)
    assert cluster.condition("Ready")["status"] == "False"
    assert cluster.condition("Available")["status"] == "True"
    cluster.change(podTemplate=None)
    cluster.becomes_whole(3)


def test_a_cluster_that_is_created_anew_has_its_data_and_its_secrets(bed: Bed, cluster: Cluster) -> None:
    identities, volumes = cluster.identities(), uids(cluster)
    known, secrets = cluster.status()["clusterId"], {name: cluster.binding(name) for name in ("cb1", "cb2")}

    def belong(expected: tuple[str, ...]) -> bool:
        owners = {name: [one["kind"] for one in claim.get("ownerReferences", [])] for name, claim in claims(cluster).items()}
        return set(map(tuple, owners.values())) == {expected}

    # The field can be changed, and the last value counts.
    cluster.change(storage={"whenDeleted": "Delete"})
    eventually(lambda: belong(("XmppCluster",)), "the volumes belong to the resource", within=EFFECT)
    cluster.change(storage={"whenDeleted": "Retain"})
    eventually(lambda: belong(()), "the volumes belong to nobody", within=EFFECT)

    delete = ["delete", "xmc", cluster.name, "--namespace", cluster.namespace, "--wait"]
    bed.kubectl(*delete)
    eventually(lambda: not cluster.pods(), "no pod is left", within=EFFECT)
    cluster.make(domain="other.test")
    eventually(lambda: cluster.condition("Ready")["reason"] == "OtherDomain", "the domain is told of", within=EFFECT)
    assert "example.test" in cluster.condition("Ready")["message"]
    bed.kubectl(*delete)

    # One member has no majority of three, so all must come back first.
    cluster.make(replicas=1)
    cluster.becomes_whole(1, within=CHANGE)
    assert cluster.status()["clusterId"] == known
    eventually(lambda: set(claims(cluster)) == {"data-xmpp-0"}, "the other volumes are gone", within=EFFECT)
    assert uids(cluster).items() <= volumes.items()
    assert cluster.identities().items() <= identities.items()
    assert {name: cluster.binding(name) for name in secrets} == secrets


def test_a_resource_that_is_restored_without_its_data_waits_for_consent(bed: Bed, cluster: Cluster) -> None:
    cluster.change(storage={"whenDeleted": "Delete"})
    eventually(lambda: all("ownerReferences" in one for one in claims(cluster).values()), "it owns them", within=EFFECT)
    saved = cluster.read()
    bed.kubectl("delete", "xmc", cluster.name, "--namespace", cluster.namespace, "--wait")
    eventually(lambda: not claims(cluster), "the volumes went with it", within=EFFECT)
    meta = saved["metadata"]
    saved["metadata"] = {key: meta[key] for key in ("name", "namespace", "labels", "annotations")}
    bed.kubectl("create", "-f", "-", given=json.dumps(saved))
    known = saved["status"]["clusterId"]

    def told() -> bool:
        found = cluster.condition("Ready")
        return found["reason"] == "AllVolumesEmpty" and known in found["message"]

    eventually(told, "it does not start empty in silence", within=EFFECT)
    where = ["--namespace", cluster.namespace, f"xmppcluster.dev/start-empty={known}"]
    bed.kubectl("annotate", "xmc", cluster.name, *where)
    cluster.becomes_whole(1)
    assert cluster.status()["clusterId"] != known
