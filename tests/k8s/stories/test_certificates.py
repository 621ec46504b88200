"""CAs expire and are replaced, and clients verify the members with nothing but their Secrets."""

import base64
import socket
import ssl
import urllib.parse
from pathlib import Path

import pytest
from bed import Bed, eventually
from clusters import CHANGE, Cluster
from pki import Authority

pytestmark = pytest.mark.slow

DOMAIN = "example.test"
#: How long the operator waits for kubelets to deliver a new CA, seconds.
DELAY = 120


def give(cluster: Cluster, folder: Path, name: str) -> str:
    """Provides a certificate of a new CA, which it outlives. Returns the CA."""
    authority = Authority(folder, name)
    certificate, key = authority.issue("server", f"DNS:{DOMAIN}", days=30)
    data = {"tls.crt": certificate, "tls.key": key, "ca.crt": authority.certificate.read_text()}
    named = {"name": "own", "namespace": cluster.namespace}
    cluster.bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": named, "stringData": data})
    return data["ca.crt"]


def secret(cluster: Cluster, name: str) -> dict[str, str]:
    data = cluster.bed.read("secret", f"xmpp-{name}", namespace=cluster.namespace)["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


def verify(cluster: Cluster, host: str, port: int, ca: str) -> None:
    trust = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trust.load_verify_locations(cadata=ca)
    with cluster.bed.port(cluster.namespace, "pod/xmpp-0", port) as local:
        trust.wrap_socket(socket.create_connection(("127.0.0.1", local), 30), server_hostname=host).close()


def everybody_connects(cluster: Cluster) -> None:
    application = secret(cluster, "app-alerts")
    url = urllib.parse.urlsplit(application["url"])
    verify(cluster, url.hostname, url.port, application["ca.crt"])
    verify(cluster, DOMAIN, url.port, application["ca.crt"])
    verify(cluster, DOMAIN, 5223, cluster.binding("cb1")["ca.crt"])


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str, tmp_path_factory: pytest.TempPathFactory) -> Cluster:
    cluster = Cluster(bed, served)
    give(cluster, tmp_path_factory.mktemp("first"), "first")
    cluster.create(
        domain=DOMAIN,
        replicas=1,
        tls={"secretRef": {"name": "own"}},
        bridges=[{"name": "cb1"}],
        clients={"enabled": True, "webSocket": {"enabled": True}},
        applications=[{"name": "alerts", "scopes": ["send"]}],
    )
    cluster.becomes_whole(1)
    return cluster


def test_urls_verify_and_the_status_names_the_ca_that_expires_first(cluster: Cluster) -> None:
    everybody_connects(cluster)
    listed = {it["name"]: it for it in cluster.status()["certificates"]}
    assert set(listed) == {"server", "service", "members", "internal-ca"}
    assert listed["server"]["subject"] == "CN=first"


def test_both_cas_are_replaced_while_the_member_serves(cluster: Cluster, tmp_path: Path) -> None:
    pods, before, old = cluster.uids(), cluster.members()["xmpp-0"], cluster.binding("cb1")["ca.crt"]
    roles = set()

    def has_new(serial: str) -> bool:
        member = cluster.members()["xmpp-0"]
        roles.add(member["role"])
        return member[serial] != before[serial]

    new = give(cluster, tmp_path, "second")
    cluster.bed.kubectl("delete", "secret", "xmpp-internal-ca", "--namespace", cluster.namespace)
    eventually(lambda: has_new("peerCertificateSerial"), "the member has a certificate of the new internal CA", within=CHANGE)
    assert cluster.binding("cb1")["ca.crt"] == old + new
    assert cluster.condition("CertificatesReady")["reason"] == "ReplacingCa"
    verify(cluster, DOMAIN, 5223, old)
    everybody_connects(cluster)

    eventually(lambda: has_new("certificateSerial"), "the member switches", within=DELAY + CHANGE)
    everybody_connects(cluster)
    eventually(lambda: cluster.binding("cb1")["ca.crt"] == new, "the old CA is withdrawn", within=CHANGE)
    everybody_connects(cluster)
    assert secret(cluster, "node-certificates")["ca.crt"] == secret(cluster, "internal-ca")["ca.crt"]
    assert (cluster.uids(), roles, cluster.told("NotAnswering")) == (pods, {"Leader"}, [])
