"""Objects that other programs fulfil, against the schemas of these programs: of cert-manager, of ExternalDNS and of the Gateway API.

None of the three runs here. A stand-in for cert-manager, in this file, writes the Secret that a Certificate names.
The slow stories of test_neighbours.py have the real programs.
"""

import json
import os
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from clusters import Cluster
from pki import Authority

from bed import Bed, eventually, run

#: Go modules, each with the files of the kinds that the operator makes.
MODULES = {
    "github.com/cert-manager/cert-manager@v1.19.2": ["deploy/crds/cert-manager.io_certificates.yaml"],
    "sigs.k8s.io/external-dns@v0.20.0": ["config/crd/standard/dnsendpoints.externaldns.k8s.io.yaml"],
    "sigs.k8s.io/gateway-api@v1.4.1": [
        f"config/crd/standard/gateway.networking.k8s.io_{kind}.yaml" for kind in ("httproutes", "backendtlspolicies")
    ],
}
#: Ceiling of what a change of the spec brings about, seconds.
EFFECT = 60
DOMAIN = "example.test"
SPEC = {
    "domain": DOMAIN,
    "replicas": 1,
    "tls": {"issuerRef": {"name": "own"}},
    "expose": {"type": "nodePort", "dnsEndpoint": True, "members": [{"host": "xmpp-0.example.test"}]},
    "clients": {
        "enabled": True,
        "webSocket": {"enabled": True, "httpRoute": {"parentRefs": [{"name": "public"}]}},
    },
}


@pytest.fixture(scope="module")
def kinds(bed: Bed, tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """The kinds of the three projects, from their own files."""
    if not shutil.which("go"):
        pytest.skip("go is missing, by which the projects' files are fetched")
    folder = tmp_path_factory.mktemp("module")
    (folder / "go.mod").write_text("module kinds\n\ngo 1.27\n")
    files = []
    for module, names in MODULES.items():
        fetched = json.loads(run("go", "-C", folder, "mod", "download", "-json", module, within=120))
        files += [os.path.join(fetched["Dir"], name) for name in names]
    chosen = [word for file in files for word in ("-f", file)]
    bed.kubectl("apply", "--server-side", *chosen)
    bed.kubectl("wait", "--for=condition=Established", *chosen, "--timeout=30s")
    yield
    bed.kubectl("delete", *chosen, "--wait", within=120)


@pytest.fixture(scope="module")
def cluster(bed: Bed, kinds: None, served: str) -> Cluster:
    return Cluster(bed, served).create(**SPEC)


def test_a_cluster_starts_with_the_certificate_that_cert_manager_issues(bed: Bed, cluster: Cluster, tmp_path: Path) -> None:
    def asked() -> dict:
        return bed.read("certificates.cert-manager.io", "xmpp", namespace=cluster.namespace)["spec"]

    wanted = eventually(asked, "there is a Certificate", within=EFFECT)
    assert wanted["issuerRef"]["name"] == "own"
    eventually(lambda: cluster.condition("CertificatesReady")["reason"] == "NotIssued", "it is told of", within=EFFECT)

    authority = Authority(tmp_path, "authority")
    certificate, key = authority.issue("issued", ",".join(f"DNS:{name}" for name in wanted["dnsNames"]))
    named = {"name": wanted["secretName"], "namespace": cluster.namespace}
    data = {"tls.crt": certificate, "tls.key": key, "ca.crt": authority.certificate.read_text()}
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": named, "type": "kubernetes.io/tls", "stringData": data})
    cluster.becomes_whole(1)
    assert cluster.condition("CertificatesReady")["status"] == "True"


def test_external_dns_and_a_gateway_get_what_they_need(bed: Bed, cluster: Cluster) -> None:
    where = {"namespace": cluster.namespace}

    def records() -> dict:
        found = bed.read("dnsendpoints.externaldns.k8s.io", "xmpp", **where)["spec"]["endpoints"]
        return {(one["dnsName"], one["recordType"]): one["targets"] for one in found}

    service = bed.read("service", "xmpp-0-outside", **where)
    ports = {port["name"]: port["nodePort"] for port in service["spec"]["ports"]}
    expected = {
        (f"_{name}._tcp.{DOMAIN}", "SRV"): [f"10 10 {ports[name]} xmpp-0.{DOMAIN}."]
        for name in ("xmpp-component", "xmpp-client", "xmpps-client")
    }
    eventually(lambda: records() == expected, "the records lead to the member", within=EFFECT)

    route = bed.read("httproutes.gateway.networking.k8s.io", "xmpp-websocket", **where)["spec"]
    policy = bed.read("backendtlspolicies.gateway.networking.k8s.io", "xmpp-websocket", **where)["spec"]
    backend = route["rules"][0]["backendRefs"][0]
    behind = bed.read("service", backend["name"], **where)["spec"]["ports"]
    assert [port["port"] for port in behind] == [backend["port"]]
    assert policy["targetRefs"][0]["name"] == backend["name"]
    trusted = policy["validation"]["caCertificateRefs"][0]["name"]
    assert "CERTIFICATE" in bed.read("configmap", trusted, **where)["data"]["ca.crt"]


def test_a_route_that_its_gateway_refuses_shows_in_a_condition(bed: Bed, cluster: Cluster) -> None:
    eventually(lambda: cluster.condition("RouteReady")["reason"] == "Pending", "no Gateway has answered", within=EFFECT)
    for status, reason in (("False", "NotAllowedByListeners"), ("True", "Accepted")):
        said = {"type": "Accepted", "status": status, "reason": reason, "message": "its words", "lastTransitionTime": "2026-01-01T00:00:00Z"}
        answer = {"parentRef": {"name": "public"}, "controllerName": "example.test/gateway", "conditions": [said]}
        patch = ["--subresource=status", "--type=merge", "--patch", json.dumps({"status": {"parents": [answer]}})]
        bed.kubectl("patch", "httproutes.gateway.networking.k8s.io", "xmpp-websocket", "--namespace", cluster.namespace, *patch)
        # The operator would look by itself after a minute.
        cluster.change(drainSeconds=len(reason))
        eventually(lambda: cluster.condition("RouteReady")["reason"] == reason, "the answer is shown", within=EFFECT)
        assert cluster.condition("RouteReady")["status"] == status


def test_a_setting_is_checked_before_it_replaces_a_pod(bed: Bed, cluster: Cluster) -> None:
    def limit() -> str:
        return re.search(r'xmpp_limit{name="connections_per_address"} (\d+)', bed.http(cluster.namespace, "xmpp-0", 9090, "/metrics"))[1]

    before = cluster.uids()
    cluster.change(config={"limits": {"connections_per_address": "many"}}, drainSeconds=0)
    named = "spec.config.limits.connections_per_address"
    eventually(lambda: named in cluster.condition("Reconciled")["message"], "the key is named", within=EFFECT)
    assert cluster.uids() == before
    cluster.change(config={"limits": {"connections_per_address": 4321}})
    eventually(lambda: cluster.uids() != before and cluster.whole(1), "the pod is replaced", within=2 * EFFECT)
    assert limit() == "4321"


def test_what_is_no_longer_asked_for_goes(bed: Bed, cluster: Cluster) -> None:
    cluster.change(expose=None)
    eventually(
        lambda: not bed.read("dnsendpoints.externaldns.k8s.io", namespace=cluster.namespace),
        "the records are gone",
        within=EFFECT,
    )


def test_an_ingress_names_its_missing_certificate_and_address(bed: Bed, cluster: Cluster) -> None:
    def has_reason(reason: str) -> None:
        cluster.wake_operator()
        eventually(lambda: cluster.condition("RouteReady")["reason"] == reason, f"the condition says {reason}", within=EFFECT)

    where = "--namespace", cluster.namespace
    cluster.change(clients={"enabled": True, "webSocket": {"enabled": True, "httpRoute": None, "ingress": {"tlsSecretName": "chat-tls"}}})
    has_reason("SecretMissing")

    bed.create(cluster.namespace, "secret", "generic", "chat-tls")
    has_reason("Pending")

    status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": "192.0.2.1"}]}}})
    bed.kubectl("patch", "ingress", "xmpp-websocket", *where, "--subresource=status", "--type=merge", "--patch", status)
    has_reason("Accepted")
