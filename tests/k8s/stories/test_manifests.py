"""Manifests that cannot be right: the API server refuses each with words that name the field and what is wrong."""

import copy
import json
import os

import pytest

from bed import ROOT, Bed, eventually, run
from chart import CHART, Operator
from strict import LABELS

GOOD = {
    "domain": "example.test",
    "replicas": 3,
    "bridges": [{"name": "cb1"}, {"name": "cb2", "secretRef": {"name": "given", "key": "secret"}}],
    "storage": {"size": "1Gi", "storageClassName": "standard", "whenDeleted": "Retain"},
    "tls": {"secretRef": {"name": "certificate"}},
    "expose": {"type": "nodePort", "annotations": {}},
    "clients": {"enabled": True, "usersFrom": {"secretRef": {"name": "users"}}},
    "resources": {"requests": {"cpu": "100m", "memory": "128Mi"}, "limits": {"memory": "1Gi"}},
    "limits": {"maxStanzaBytes": 262144, "sessionQueueBytes": 16777216},
    "image": "localhost/xmpp-node:dev",
    "imagePullPolicy": "Never",
    "paused": True,
}
#: Where in the spec, what to put there, and words of the refusal.
REFUSED = [
    ("domain", None, "spec.domain: Required value"),
    ("domain", "", "spec.domain"),
    ("domain", "Example.Test", "spec.domain"),
    ("domain", "example..test", "spec.domain"),
    ("domain", "-example.test", "spec.domain"),
    ("domain", "192.0.2.1", "domain must be a DNS name, not an IP address"),
    ("domain", "a" * 201, "spec.domain"),
    ("replicas", 0, "spec.replicas"),
    ("replicas", 2, "replicas must be 1, 3, 5 or 7"),
    ("replicas", 4, "replicas must be 1, 3, 5 or 7"),
    ("replicas", 9, "spec.replicas"),
    ("replicas", "three", "spec.replicas"),
    ("bridges", [{"name": "cb1"}, {"name": "cb1"}], "spec.bridges[1]: Duplicate value"),
    ("bridges", [{"name": "Cb1"}], "spec.bridges[0].name"),
    ("bridges", [{"name": "cb.1"}], "spec.bridges[0].name"),
    ("bridges", [{"name": ""}], "spec.bridges[0].name"),
    ("bridges", [{}], "spec.bridges[0].name: Required value"),
    ("bridges", [{"name": f"cb{number}"} for number in range(257)], "spec.bridges: Too many"),
    ("bridges", [{"name": "cb1", "secretRef": {}}], "spec.bridges[0].secretRef.name: Required value"),
    ("bridges", [{"name": "cb1", "secretRef": {"name": "Not A Name"}}], "spec.bridges[0].secretRef.name"),
    ("bridges", [{"name": "cb1", "secretRef": {"name": "a", "key": "a/b"}}], "spec.bridges[0].secretRef.key"),
    ("bridges", [{"name": "cb1", "secret": "open"}], 'unknown field "spec.bridges[0].secret"'),
    ("bridges", [{"name": "cb1", "limits": {"stanzasPerSecond": 0}}], "spec.bridges[0].limits.stanzasPerSecond"),
    ("bridges", [{"name": "cb1", "limits": {"queueBytes": 1}}], "spec.bridges[0].limits.queueBytes"),
    ("storage.size", "10Mi", "storage.size must be at least 64Mi"),
    ("storage.size", "much", "spec.storage.size"),
    ("storage.whenDeleted", "Keep", "spec.storage.whenDeleted: Unsupported value"),
    ("tls", {}, "tls must have exactly one of generated, secretRef and issuerRef"),
    ("tls", {"generated": {}, "secretRef": {"name": "a"}}, "tls must have exactly one of generated, secretRef and issuerRef"),
    ("clients.webSocket", {"enabled": True, "port": 5222}, "webSocket.port must not be one of the members' other ports"),
    ("clients.token", {"secretName": "a"}, "secretName must be set together with exactly one of key and jwks"),
    ("clients.relays", [{"type": "turn", "host": "a"}], "must have a secretName"),
    ("rooms", {}, "spec.rooms.enabled: Required value"),
    ("updateWindow", {"hours": "two"}, "spec.updateWindow.hours"),
    ("tls.secretRef", {}, "spec.tls.secretRef.name: Required value"),
    ("tls.bridgeCA", {}, "a CA must have exactly one of secretRef and configMapRef"),
    ("clients.enabled", None, "spec.clients.enabled: Required value"),
    ("clients.plain", "yes", "spec.clients.plain"),
    ("clients.usersFrom", {"secretRef": {}}, "spec.clients.usersFrom.secretRef.name: Required value"),
    ("clients.usersFrom", {"secretName": "users"}, 'unknown field "spec.clients.usersFrom.secretName"'),
    ("clients.clientCA", {"secretRef": {"name": "a", "key": "a/b"}}, "spec.clients.clientCA.secretRef.key"),
    ("expose", {}, "spec.expose.type: Required value"),
    ("expose.type", "ingress", "spec.expose.type: Unsupported value"),
    ("expose.annotations", {f"a{number}": "" for number in range(17)}, "spec.expose.annotations: Too many"),
    ("resources.requests.cpu", "lots", "spec.resources.requests.cpu"),
    ("resources.limits.memory", "-1Gi", "spec.resources.limits.memory"),
    ("resources.limits.memory", "512m", "spec.resources.limits.memory"),
    ("resources.limits.memroy", "1Gi", "the keys of spec.resources.limits must be"),
    *[("resources.requests.cpu", it, "spec.resources.requests.cpu") for it in (-0.5, True, {"cores": 1})],
    ("storage.size", 10, "storage.size must be at least 64Mi"),
    ("expose", {"type": "NodePort", "loadBalancerSourceRanges": ["192.0.2.0/24"]}, "would not protect"),
    ("bridgeResources", {"namespaceSelector": {"matchExpressions": [{"key": "a", "operator": "NotIn"}]}}, "need values"),
    ("limits.maxStanzaBytes", 9999, "spec.limits.maxStanzaBytes"),
    ("limits.maxStanzaBytes", 1048577, "spec.limits.maxStanzaBytes"),
    ("limits.sessionQueueBytes", 400000, "limits.sessionQueueBytes must be at least twice limits.maxStanzaBytes"),
    ("limits.sessionQueueStanzas", 0, "spec.limits.sessionQueueStanzas"),
    ("limits.connections", 1, "spec.limits.connections"),
    ("limits.detachTimeoutSeconds", 1, "spec.limits.detachTimeoutSeconds"),
    ("image", "", "spec.image"),
    ("imagePullPolicy", "Sometimes", "spec.imagePullPolicy: Unsupported value"),
    ("paused", "yes", "spec.paused"),
    ("replica", 3, 'unknown field "spec.replica"'),
]
#: The same for what may not change once it is there.
FIXED = [
    ("domain", "other.test", "domain is immutable"),
]
#: Names of the resource, and words of the refusal.
NAMES = [
    ("a" * 41, "metadata.name must have at most 40 characters"),
    ("xmpp.one", "metadata.name must not contain '.'"),
    ("1xmpp", "metadata.name must begin with a letter"),
    ("XMPP", "metadata.name"),
]


def manifest(namespace, spec=GOOD, name="refused"):
    named = {"name": name, "namespace": namespace, "labels": LABELS}
    return {"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppCluster", "metadata": named, "spec": spec}


def changed(place, value):
    """The good spec, but for one field; without it if there is no value."""
    spec = copy.deepcopy(GOOD)
    *folders, last = place.split(".")
    where = spec
    for folder in folders:
        where = where[folder]
    where[last] = value
    if value is None:
        del where[last]
    return spec


def apply(bed, thing, *more):
    return bed.kubectl("apply", *more, "-f", "-", given=json.dumps(thing))


def refusal(bed, thing):
    with pytest.raises(ValueError) as refused:
        apply(bed, thing, "--dry-run=server", "--validate=strict")
    return str(refused.value)


def test_the_manifest_for_those_without_helm_is_what_the_chart_renders(tmp_path):
    run(ROOT / "scripts/package/render-chart", tmp_path / "operator.yaml")
    assert (tmp_path / "operator.yaml").read_text() == (ROOT / "deploy/operator.yaml").read_text()


def test_no_pod_of_the_chart_has_a_fixed_user_on_openshift(bed: Bed) -> None:
    render = ["template", CHART, "--kube-version", "1.34.0"]
    assert "65532" in bed.helm(*render)
    assert "65532" not in bed.helm(*render, "--api-versions", "security.openshift.io/v1")


def test_a_namespace_that_does_not_exist_is_left_out_and_named(bed, operator, served):
    notes = bed.helm("get", "notes", operator.name, *operator.where)
    first, missing = notes.partition("NOTES:\n")[2].splitlines()[:2]
    assert first.startswith("The operator serves XmppClusters in: ") and served in first
    assert missing.startswith(f"Not served, because they do not exist: {Operator.MISSING}. ")


def test_a_resource_that_no_operator_serves_says_so(bed, operator):
    apply(bed, manifest("default"))
    try:
        shown = bed.kubectl("get", "xmc", "refused", "--namespace", "default", "--no-headers", "-o", "wide")
        assert shown.split()[2] == "Unknown"
        assert "NotServed" in shown and "watchNamespaces" in shown
        with pytest.raises(ValueError, match="No operator has processed this cluster yet"):
            run(f"{os.environ['XMPP_BIN']}/kubectl-xmpp", "status", "refused", "--namespace", "default")
    finally:
        bed.kubectl("delete", "xmc", "refused", "--namespace", "default")


def test_who_may_view_or_edit_a_namespace_may_do_so_with_its_clusters(bed, served):
    def verbs(role):
        rules = [rule for rule in bed.read("clusterrole", role)["rules"] if "xmppclusters" in rule["resources"]]
        return {verb for rule in rules for verb in rule["verbs"]}

    eventually(lambda: verbs("view") == {"get", "list", "watch"}, "view has the rights", within=30)
    eventually(lambda: {"create", "patch", "delete"} <= verbs("edit"), "edit has the rights", within=30)


def test_what_is_left_right_in_the_tables_is_right(bed, served):
    apply(bed, manifest(served), "--dry-run=server", "--validate=strict")


@pytest.mark.parametrize(("place", "value", "words"), REFUSED, ids=[f"{row[0]}-{n}" for n, row in enumerate(REFUSED)])
def test_a_manifest_is_refused_in_words_that_name_the_field(bed, served, place, value, words):
    assert words in refusal(bed, manifest(served, changed(place, value)))


@pytest.mark.parametrize(("name", "words"), NAMES)
def test_a_name_is_refused_that_pods_could_not_have(bed, served, name, words):
    assert words in refusal(bed, manifest(served, name=name))


@pytest.mark.parametrize(("place", "value", "words"), FIXED)
def test_what_may_not_change_is_refused_in_words_that_name_the_field(bed, served, place, value, words):
    # Paused, so that nothing is made of it.
    apply(bed, manifest(served))
    assert words in refusal(bed, manifest(served, changed(place, value)))


@pytest.mark.parametrize(("kind", "server_side"), [("LoadBalancer", "true"), ("NodePort", "false"), ("ClusterIP", "true")])
def test_kubernetes_own_forms_are_accepted(bed: Bed, served: str, kind: str, server_side: str) -> None:
    limits = {"cpu": 1, "memory": 2**31, "ephemeral-storage": "1e9", "hugepages-2Mi": "4Mi", "example.test/card": 1}
    resources = {"requests": {"cpu": 0.5}, "limits": limits}
    forms = {
        "resources": resources,
        "jobTemplate": {"resources": resources},
        "storage": {"size": 2**34},
        "chat": {"upload": {"fileSize": 2**20}},
        "limits": {"budgets": {"roster": 2**26}},
        "expose": {"type": kind, "clientService": {"type": kind}},
    }
    options = ["--dry-run=server", "--validate=strict", f"--server-side={server_side}", "--output=json"]
    assert json.loads(apply(bed, manifest(served, GOOD | forms, "forms"), *options))["spec"] == GOOD | forms


@pytest.mark.usefixtures("served")
def test_explain_lists_the_scopes(bed: Bed) -> None:
    assert "send_as" in bed.kubectl("explain", "xmc.spec.applications.scopes")
