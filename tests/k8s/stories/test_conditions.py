"""What deployment tools make of the status: the real kstatus library, the manual's expressions for Flux, Helm 4 and `kubectl wait`."""

import json
import re
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import api
import pytest
from chart import Operator
from clusters import CHANGE, Cluster
from condition_table import cases, unobserved
from strict import labelled
from test_helm4 import Helm4, four  # noqa: F401

from bed import POLLED, SCRIPTS, Bed, eventually, example, ready, run

pytestmark = pytest.mark.slow

Judge = Callable[..., list[str]]
Deploy = Callable[..., None]


@pytest.fixture(scope="module")
def judge() -> Judge:
    """For each resource, the status according to kstatus and to Flux."""
    program = run(SCRIPTS / "kstatus/build", within=900).strip()
    [expressions] = set(re.findall(r"failed: (.+)\n +current: (.+)", example("healthCheckExprs")))
    return lambda *resources: run(program, *expressions, given="\n".join(map(json.dumps, resources))).splitlines()


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    values = {"watchNamespaces": [namespace], "bridgeNamespaces": [namespace], "crds": {"create": False}}
    release = Operator(bed, "xmpp-operator-conditions", replicas=1, **values)
    release.install()
    yield release
    release.uninstall()


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    return Cluster(bed, served)


@pytest.fixture
def deploy(four: Helm4, cluster: Cluster, tmp_path: Path) -> Deploy:  # noqa: F811
    """Installs or upgrades a chart that contains the cluster, with these further fields."""
    (tmp_path / "Chart.yaml").write_text("apiVersion: v2\nname: chat\nversion: 1.0.0\n")
    (tmp_path / "templates").mkdir()

    def upgrade(wait: str = "--wait", **more: object) -> None:
        spec = {"domain": "example.test", "replicas": 1, "chat": {}, "bridgeResources": {"allowedNamespaces": [cluster.namespace]}}
        head = {"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppCluster", "metadata": {"name": cluster.name}}
        (tmp_path / "templates/cluster.yaml").write_text(json.dumps(labelled(head | {"spec": spec | more})))
        four.helm("upgrade", "--install", "chat", tmp_path, "--namespace", cluster.namespace, wait, "--timeout=5m", within=330)

    return upgrade


def becomes_healthy(cluster: Cluster, name: str = "xmc/xmpp") -> None:
    cluster.bed.kubectl("wait", name, "--namespace", cluster.namespace, "--for=condition=Healthy", "--timeout=5m", within=330)


@contextmanager
def history(cluster: Cluster) -> Iterator[list[dict]]:
    """After the block, the list has each version that the resource has had in it."""
    since, versions = cluster.read(), []
    yield versions
    versions.extend(api.versions(POLLED["xmc"].format(cluster.namespace), since, 3))
    assert versions


def statuses(versions: list[dict], kind: str) -> set[tuple[str, str]]:
    return {(it["status"], it["reason"]) for version in versions for it in version["status"]["conditions"] if it["type"] == kind}


def test_kstatus_and_flux_judge_each_condition(judge: Judge) -> None:
    table = list(cases())
    for case, found in zip(table, judge(*(it.resource for it in table)), strict=True):
        kstatus = case.state.kstatus.replace("Ready", "Current" if ready(case.resource) else "InProgress")
        assert found == f"{kstatus} {case.state.flux}", case.name

    assert set(judge(*unobserved())) == {"InProgress InProgress"}


def test_starting_hibernating_waking_and_updating_are_never_degraded(cluster: Cluster, deploy: Deploy, judge: Judge) -> None:
    deploy("--wait=legacy", hibernated=True)
    with history(cluster) as versions:
        becomes_healthy(cluster)
        deploy()
        assert ready(cluster.read())

        deploy("--wait=legacy", hibernated=True)
        becomes_healthy(cluster)
        assert cluster.pods() == []
        assert judge(cluster.read()) == ["InProgress Current"]

        deploy()
        before = cluster.uids()
        deploy(podTemplate={"metadata": {"annotations": {"example.test/restart": "1"}}})
        assert cluster.uids() != before

    assert not [it for it in statuses(versions, "Healthy") if it[0] == "False"]
    assert not [it for it in statuses(versions, "Degraded") if it[0] == "True"]
    assert "Failed" not in " ".join(judge(*versions))


def test_a_refused_edit_fails_helm_and_its_correction_succeeds(cluster: Cluster, deploy: Deploy, judge: Judge) -> None:
    application = {"name": "shop", "postTo": "nowhere"}
    for field, typo in {"podTemplate": {"spec": {"toleration": []}}, "applications": [application]}.items():
        with history(cluster) as versions, pytest.raises(ValueError, match=f"status: Failed.*{field}"):
            deploy(**{field: typo})

        edited = [it for it in versions if it["metadata"]["generation"] == versions[-1]["metadata"]["generation"]]
        assert "Current" not in " ".join(judge(*edited))
        deploy()


def test_a_missing_secret_stalls_within_two_minutes_despite_a_restart(cluster: Cluster, operator: Operator, judge: Judge) -> None:
    bed, namespace = cluster.bed, cluster.namespace
    named = {"name": "late", "namespace": namespace}
    spec = {"clusterRef": {"name": cluster.name}, "secretRef": {"name": "late", "key": "juliet"}}
    bed.apply({"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppBridge", "metadata": named, "spec": spec})
    cluster.change(clients={"enabled": True, "usersFrom": {"secretRef": {"name": "late"}}})

    def both_are(wanted: str) -> bool:
        return judge(cluster.read(), bed.read("xmb", "late", namespace=namespace)) == [wanted] * 2

    def stalled_series() -> int:
        return bed.http(operator.namespace, operator.acts(), 9090, "/metrics").count('type="Stalled"')

    eventually(lambda: cluster.condition("Reconciling")["reason"] == "SecretMissing", "the Secret is awaited", CHANGE)
    operator.kill()
    eventually(lambda: cluster.condition("Degraded")["status"] == "True", "the cluster is degraded", 120)
    eventually(lambda: both_are("Failed Failed") and stalled_series() == 2, "both are stalled", CHANGE)

    labelled = named | {"labels": {"xmppcluster.dev/xmpp-bridge": "late"}}
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": labelled, "stringData": {"juliet": "0123456789abcdef" * 2}})
    becomes_healthy(cluster)
    becomes_healthy(cluster, "xmb/late")
    eventually(lambda: both_are("Current Current") and stalled_series() == 0, "both have recovered", CHANGE)

    cluster.change(hibernated=True)
    becomes_healthy(cluster)
    eventually(lambda: both_are("InProgress Current"), "Flux accepts the bridge of a hibernated cluster", CHANGE)
    bed.kubectl("delete", "xmb", "late", "--namespace", namespace)
