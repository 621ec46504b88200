"""What the chart makes of its values and of the version of Kubernetes. Nothing is installed."""

import json
import re
import shutil
from pathlib import Path

import pytest
from chart import CHART

from bed import MANUAL, ROOT, Bed


def test_the_chart_takes_the_versions_of_kubernetes_that_were_tested_and_no_older_one(bed: Bed) -> None:
    oldest = int(re.search(r"You need Kubernetes 1\.(\d+) or later", MANUAL)[1])
    tested = re.findall(r"^\| Kubernetes (1\.\d+\.\d+) \|", (ROOT / "tests/environments.md").read_text(), re.MULTILINE)
    assert tested[0].startswith(f"1.{oldest}.")
    # Clouds append a name, which makes the version a pre-release for Helm.
    for version in [*tested, f"1.{oldest}.0-gke.1"]:
        bed.helm("template", CHART, "--kube-version", version)
    with pytest.raises(ValueError, match="requires kubeVersion"):
        bed.helm("template", CHART, "--kube-version", f"1.{oldest - 1}.99")


def test_the_notes_name_the_value_that_a_second_release_needs(bed: Bed) -> None:
    second = ["install", "second", CHART, "--dry-run=server"]
    with pytest.raises(ValueError, match="invalid ownership metadata"):
        bed.helm(*second)
    notes = bed.helm("get", "notes", "xmpp-operator", "--namespace", "xmpp-operator")
    bed.helm(*second, "--set", re.search(r"A second release .* --set (\S+),", notes)[1])


@pytest.mark.parametrize(
    ("value", "selector"), [("watchNamespaces={a,b}", "matchNames: - a - b"), ("watchAllNamespaces=true", "any: true")]
)
def test_members_are_monitored_in_every_namespace_that_is_served(bed: Bed, value: str, selector: str) -> None:
    made = bed.helm("template", CHART, "--kube-version", "1.34.0", "--set", f"monitoring.podMonitor=true,{value}")
    assert f"namespaceSelector: {selector} selector:" in " ".join(made.split())


def test_it_takes_the_usual_values_as_a_subchart_with_an_alias(bed: Bed, tmp_path: Path) -> None:
    shutil.copytree(CHART, tmp_path / "charts/xmpp-operator")
    dependency = {"name": "xmpp-operator", "version": "*", "alias": "chatOperator", "condition": "chatOperator.enabled"}
    (tmp_path / "Chart.yaml").write_text(json.dumps({"apiVersion": "v2", "name": "all", "version": "1.0.0", "dependencies": [dependency]}))
    values = {
        "fullnameOverride": "chat",
        "registry": "",
        "commonLabels": {"team": "a"},
        "podLabels": {"mesh": "off", "app.kubernetes.io/name": "other"},
        "podSecurityContext": {"runAsUser": 1000},
        "securityContext": {"readOnlyRootFilesystem": False},
        "topologySpreadConstraints": [{"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"}],
    }
    shared = {"imageRegistry": "registry.example.test", "imagePullSecrets": [{"name": "private"}]}
    (tmp_path / "values.yaml").write_text(json.dumps({"chatOperator": values, "global": shared}))
    template = ["template", tmp_path, "--kube-version", "1.34.0"]
    assert not bed.helm(*template, "--set", "chatOperator.enabled=false").strip()

    made = bed.helm(*template, "-s", "charts/chatOperator/templates/deployment.yaml")
    deployment = json.loads(bed.kubectl("create", "--dry-run=server", "-o", "json", "-f", "-", given=made))
    labels, pod = deployment["spec"]["template"]["metadata"]["labels"], deployment["spec"]["template"]["spec"]
    assert deployment["metadata"]["name"] == pod["serviceAccountName"] == "chat"
    assert labels.items() >= {"team": "a", "mesh": "off", "app.kubernetes.io/name": "xmpp-operator"}.items()
    assert pod["securityContext"].items() >= {"runAsUser": 1000, "runAsNonRoot": True}.items()
    assert pod["containers"][0]["securityContext"]["readOnlyRootFilesystem"] is False
    assert pod["containers"][0]["image"].startswith("registry.example.test/")
    assert pod["imagePullSecrets"] == shared["imagePullSecrets"]
    assert pod["topologySpreadConstraints"][0]["labelSelector"] == deployment["spec"]["selector"]


def test_the_pods_of_helm_test_are_pulled_and_placed_like_the_operator(bed: Bed) -> None:
    values = "imagePullSecrets={private},nodeSelector.pool=calls,tolerations[0].key=tainted"
    made = bed.helm("template", CHART, "--kube-version", "1.34.0", "--set", values, "-s", "templates/tests/round-trip.yaml")
    assert [made.count(line) for line in ("- name: private", "pool: calls", "- key: tainted")] == [2, 2, 2]
    bed.kubectl("apply", "--dry-run=server", "-f", "-", given=made)


@pytest.mark.parametrize(("namespaces", "kinds"), [("[]", []), ('["a","b"]', ["Role", "Role"]), ('["*"]', ["ClusterRole"])])
def test_the_rights_for_bridge_resources_are_granted_only_on_request(bed: Bed, namespaces: str, kinds: list[str]) -> None:
    values = ["--set-json", f"bridgeNamespaces={namespaces}", "--set", "rbac.aggregate=false,crds.create=false"]
    documents = bed.helm("template", CHART, "--kube-version", "1.34.0", *values).split("\n---\n")
    assert [re.findall(r"(?m)^kind: (\w+)", it)[0] for it in documents if '"xmppbridges"' in it] == kinds
