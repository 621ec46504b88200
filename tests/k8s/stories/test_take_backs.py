"""The world changes under an update: Secrets come late or are pruned, and containers crash by chance or long after their start."""

import json
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from chart import Operator
from clusters import CHANGE, Cluster
from pki import Authority
from pods import container

from bed import Bed, eventually, ready

#: An update window that opens in three days.
CLOSED = {"updatePolicy": "Automatic", "updateWindow": {"days": time.strftime("%a", time.gmtime(time.time() + 3 * 86400)), "hours": "2-4"}}


@pytest.fixture
def cluster(bed: Bed, served: str, request: pytest.FixtureRequest) -> Iterator[Cluster]:
    """A cluster that is still to be created."""
    cluster = Cluster(bed, served, f"line{request.function.__code__.co_firstlineno}")
    yield cluster
    bed.kubectl("delete", "xmc", cluster.name, "--namespace", served, "--wait=false")


def start(cluster: Cluster, replicas: int, **spec: object) -> dict[str, str]:
    cluster.create(**{"domain": "example.test", "drainSeconds": 0, "replicas": replicas} | spec)
    cluster.becomes_whole(replicas)
    return cluster.uids()


def secret(cluster: Cluster, name: str, **keys: str) -> None:
    cluster.bed.create(cluster.namespace, "secret", "generic", name, *(f"--from-literal={key}={value}" for key, value in keys.items()))


def reading(name: str) -> dict:
    return {"spec": {"containers": [{"name": "xmpp-node", "envFrom": [{"secretRef": {"name": name}}]}]}}


def sidecar(script: str, **more: object) -> dict:
    return {"spec": {"containers": [container("tools", ["busybox", "sh", "-c", f"trap exit TERM; {script}"], **more)]}}


def says(cluster: Cluster, reason: str, words: str) -> str:
    def message() -> str:
        condition = cluster.condition("Reconciled")
        assert condition["reason"] == reason and words in condition["message"], condition
        return condition["message"]

    return eventually(message, f"the status has {reason}", within=CHANGE)


def becomes_updated(cluster: Cluster, before: dict[str, str], within: int = CHANGE) -> None:
    eventually(lambda: cluster.whole(len(before)) and not set(cluster.uids().values()) & set(before.values()), "all are updated", within)
    assert cluster.condition("UpdateAvailable")["reason"] == "UpToDate"


def kill(cluster: Cluster, name: str, restarts: int) -> None:
    def running() -> tuple[str, str]:
        pod = cluster.pod(name)
        [status] = pod["status"]["containerStatuses"]
        assert "running" in status["state"] and status["restartCount"] == restarts
        return pod["spec"]["nodeName"], status["containerID"].partition("://")[2]

    cluster.bed.kill_containers([eventually(running, f"{name} runs", within=CHANGE)])


def test_a_single_member_waits_for_its_secret_and_then_for_no_window(bed: Bed, cluster: Cluster) -> None:
    secret(cluster, "window-1", PASSWORD="old")
    before = start(cluster, 1, podTemplate=reading("window-1"), **CLOSED)

    cluster.change(podTemplate=reading("window-2"))
    bed.kubectl("delete", "secret", "window-1", "--namespace", cluster.namespace)
    says(cluster, "UpdateWaits", "Secret window-2 does not exist. Not in force: envFrom")
    assert cluster.condition("UpdateAvailable")["reason"] == "PodsOutdated"
    assert cluster.uids() == before and ready(cluster.pods()[0])

    secret(cluster, "window-2", PASSWORD="new")
    becomes_updated(cluster, before)


def test_no_pod_returns_to_a_pruned_secret(bed: Bed, cluster: Cluster) -> None:
    secret(cluster, "pruned-1", PASSWORD="old")
    secret(cluster, "pruned-2", PASSWORD="new")
    before = start(cluster, 3, podTemplate=reading("pruned-1"), **CLOSED)
    cluster.change(podTemplate=reading("pruned-2"))
    bed.kubectl("delete", "secret", "pruned-1", "--namespace", cluster.namespace)

    def updated() -> list[tuple[str, str]]:
        return [(name, uid) for name, uid in cluster.uids().items() if uid != before[name]]

    name, uid = eventually(updated, "a pod is updated", within=CHANGE)[0]
    kill(cluster, name, restarts=0)
    kill(cluster, name, restarts=1)
    says(cluster, "UpdateFailed", "Secret pruned-1 does not exist")

    other = max(set(before) - {name})
    cluster.delete_pod(other)
    eventually(lambda: cluster.uids()[other] != before[other] and all(map(ready, cluster.pods())), "all serve", within=CHANGE)
    becomes_updated(cluster, before, within=2 * CHANGE)
    assert cluster.uids()[name] == uid


def test_a_member_that_returns_has_its_former_key_and_configuration(bed: Bed, cluster: Cluster) -> None:
    def spec(key: str, algorithm: str) -> dict:
        token = {"keyRef": {"name": "tokens", "key": key}, "algorithm": algorithm}
        return {"clients": {"enabled": True, "anonymous": {"enabled": True}, "token": token}}

    def files() -> str:
        shown = ["busybox", "cat", "/client-keys/token.key", f"/config/{cluster.name}-0.toml"]
        return bed.kubectl("exec", "--namespace", cluster.namespace, f"{cluster.name}-0", "-c", "main", "--", *shown)

    keys = {"first": "1" * 64, "second": "2" * 64}
    secret(cluster, "tokens", **keys)
    mounts = [{"name": it, "mountPath": f"/{it}"} for it in ("config", "client-keys")]
    before = start(cluster, 1, podTemplate=sidecar("busybox sleep 9999 & wait", volumeMounts=mounts), **spec("first", "HS256"))

    cluster.change(image="localhost:1/xmpp-node:not-pushed", **spec("second", "HS512"))
    message = says(cluster, "UpdateFailed", "keep their former pods")
    assert "clients.token" in message and "the next attempt is at" in message
    eventually(lambda: cluster.uids() != before and ready(cluster.pods()[0]), "the member is back", within=CHANGE)
    assert files().startswith(keys["first"]) and "HS256" in files()

    before = cluster.uids()
    cluster.change(image=None)
    becomes_updated(cluster, before)
    assert files().startswith(keys["second"]) and "HS512" in files()


def test_a_sidecar_that_crashes_after_all_have_it_is_taken_back(cluster: Cluster) -> None:
    def with_sidecar() -> int:
        return sum(len(pod["spec"]["containers"]) > 1 for pod in cluster.pods())

    start(cluster, 1)
    cluster.change(podTemplate=sidecar("busybox sleep 20 & wait; exit 1"))
    eventually(lambda: with_sidecar() and cluster.whole(1), "the update is complete", within=CHANGE)

    says(cluster, "UpdateFailed", "Not in force: containers.main")
    eventually(lambda: not with_sidecar() and ready(cluster.pods()[0]), "the member is back", within=CHANGE)


def test_an_update_waits_for_a_readable_certificate(cluster: Cluster, tmp_path: Path) -> None:
    certificate, key = Authority(tmp_path, "ca").issue("server", "DNS:example.test,DNS:*.example.test", days=1)
    secret(cluster, "tls", **{"tls.crt": certificate, "tls.key": key})
    before = start(cluster, 1, tls={"secretRef": {"name": "tls"}})

    secret(cluster, "tls", **{"tls.crt": certificate[:300], "tls.key": key})
    cluster.change(podTemplate={"metadata": {"annotations": {"edit": "2"}}})
    eventually(lambda: "the update waits: spec.tls" in cluster.status()["plan"]["message"], "the plan names it", within=CHANGE)
    assert cluster.uids() == before

    secret(cluster, "tls", **{"tls.crt": certificate, "tls.key": key})
    becomes_updated(cluster, before)


def test_an_update_fits_a_full_quota_with_overhead_and_resources_of_the_pod(bed: Bed, cluster: Cluster) -> None:
    runtime = {"handler": "runc", "overhead": {"podFixed": {"memory": "120Mi"}}}
    bed.apply({"apiVersion": "node.k8s.io/v1", "kind": "RuntimeClass", "metadata": {"name": "heavy"}} | runtime)
    bed.apply({"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "counted"}, "value": 0})
    pod = {"runtimeClassName": "heavy", "priorityClassName": "counted"}
    if "resources" in bed.kubectl("explain", "pod.spec", "--output=plaintext-openapiv2").split():
        pod["resources"] = {"limits": {"memory": "2Gi"}}
    before = start(cluster, 1, podTemplate={"spec": pod})

    def fill(amount: str) -> str:
        scope = {"matchExpressions": [{"scopeName": "PriorityClass", "operator": "In", "values": ["counted"]}]}
        named = {"name": "team", "namespace": cluster.namespace}
        bed.apply({"apiVersion": "v1", "kind": "ResourceQuota", "metadata": named, "spec": {"hard": {"limits.memory": amount}, "scopeSelector": scope}})
        status = json.loads(bed.kubectl("get", "quota", "team", "--namespace", cluster.namespace, "-o", "json"))["status"]
        assert status["hard"]["limits.memory"] == amount
        return status["used"]["limits.memory"]

    used = eventually(lambda: fill("100Gi"), "the quota counts", within=CHANGE)
    eventually(lambda: fill(used), "the quota is full", within=CHANGE)
    cluster.change(podTemplate={"metadata": {"annotations": {"edit": "2"}}})
    becomes_updated(cluster, before)


@pytest.mark.slow
def test_a_corrected_cluster_domain_reaches_the_member_that_runs_alone(operator: Operator, cluster: Cluster) -> None:
    operator.values["clusterDomain"] = "wrong.test"
    operator.install()
    cluster.create(domain="example.test", drainSeconds=0, updatePolicy="Automatic")
    eventually(lambda: cluster.status()["votes"] == "1/3" and len(cluster.pods()) == 3, "the first member runs", within=CHANGE)

    del operator.values["clusterDomain"]
    operator.install()
    cluster.becomes_whole(3, within=5 * CHANGE)
