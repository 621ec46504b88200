"""What platforms do to a cluster: machines without IPv6, certificates without a CA beside them, drains and evictions."""

import base64
import errno
import json
import socket
import time
from contextlib import closing
from pathlib import Path

import pytest
from chart import Operator
from clusters import CHANGE, Cluster
from outside import MACHINE, OUTSIDER, Zone, callbridge
from pki import Authority

from bed import Bed, eventually, ready, run

pytestmark = [pytest.mark.slow, pytest.mark.alone]

DOMAIN = "example.test"
#: Seconds for which a pod is drained.
DRAIN = 8
#: Seconds in which two running members would elect a leader and become ready.
ELECTION = 15


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    """Three members, to which the kernel answers as if it had no IPv6."""
    family = {"index": 0, "value": socket.AF_INET6, "op": "SCMP_CMP_EQ"}
    refused = {"names": ["socket"], "args": [family], "action": "SCMP_ACT_ERRNO", "errnoRet": errno.EAFNOSUPPORT}
    profile = json.dumps({"defaultAction": "SCMP_ACT_ALLOW", "syscalls": [refused]})
    for node in bed.read("nodes"):
        run(*bed.on(node["metadata"]["name"]), "sh", "-ec", "cd /var/lib/kubelet; mkdir -p seccomp; cat >seccomp/ipv4", given=profile)
    security = {"seccompProfile": {"type": "Localhost", "localhostProfile": "ipv4"}}
    cluster = Cluster(bed, served).create(
        domain=DOMAIN,
        bridges=[{"name": "cb1"}],
        expose={"type": "nodePort"},
        drainSeconds=DRAIN,
        podTemplate={"spec": {"containers": [{"name": "xmpp-node", "securityContext": security}]}},
    )
    cluster.becomes_whole(3)
    return cluster


def a_message_comes_back(cluster: Cluster, folder: Path) -> None:
    with (
        closing(Zone(lambda: cluster.status()["dns"]["zone"], MACHINE)) as zone,
        callbridge(folder / "cb1", cluster.binding("cb1"), zone.address, "--probe", within=OUTSIDER) as bridge,
    ):
        assert bridge.process.wait(CHANGE) == 0, bridge.log.read_text()


def test_members_without_ipv6_serve_a_bridge(cluster: Cluster, tmp_path: Path) -> None:
    a_message_comes_back(cluster, tmp_path)


def test_a_bridge_trusts_the_cas_of_its_system_after_a_change_to_a_public_certificate(
    bed: Bed, cluster: Cluster, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def serials() -> set[str]:
        return {member["certificateSerial"] for member in cluster.members().values()}

    former, public = serials(), Authority(tmp_path, "public")
    pair = dict(zip(["tls.crt", "tls.key"], public.issue("acme", f"DNS:{DOMAIN}"), strict=True))
    named = {"name": "acme", "namespace": cluster.namespace}
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": named, "stringData": pair})
    cluster.change(tls={"generated": None, "secretRef": {"name": "acme"}})
    eventually(lambda: not serials() & former, "the members have the new certificate", within=CHANGE)
    monkeypatch.setenv("SSL_CERT_FILE", str(public.certificate))
    a_message_comes_back(cluster, tmp_path)


def test_an_expired_certificate_is_replaced_while_paused(bed: Bed, cluster: Cluster, tmp_path: Path) -> None:
    name = "xmpp-node-certificates"
    expired = base64.b64encode(Authority(tmp_path, "ca").issue("old", "DNS:xmpp-0", days=-1)[0].encode()).decode()
    cluster.change(paused=True)
    bed.kubectl("patch", "secret", name, "-n", cluster.namespace, "-p", json.dumps({"data": {"xmpp-0.crt": expired}}))
    eventually(lambda: bed.read("secret", name, namespace=cluster.namespace)["data"]["xmpp-0.crt"] != expired, "renewed", CHANGE)
    cluster.change(paused=False)
    cluster.becomes_whole(3)


def test_a_drain_outlasts_the_operator_and_planned_stops_raise_no_alarm(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    def drained() -> list[str]:
        return [name for name in former if "xmppcluster.dev/serving" not in cluster.pod(name)["metadata"]["labels"]]

    former, began = cluster.uids(), time.monotonic()
    cluster.change(podTemplate={"metadata": {"labels": {"team": "calls"}}})
    [first] = eventually(drained, "a pod is drained", within=CHANGE)
    eventually(lambda: cluster.uids()[first] != former[first], "it is replaced", within=CHANGE)
    # The beginning of a drain is recorded in whole seconds.
    assert time.monotonic() - began >= DRAIN - 1
    eventually(drained, "the next pod is drained", within=CHANGE)
    acting = bed.read("pod", operator.acts(), namespace=operator.namespace)
    container = acting["status"]["containerStatuses"][0]["containerID"].partition("://")[2]
    bed.kill_containers([(acting["spec"]["nodeName"], container)])
    eventually(lambda: not cluster.uids().items() & former.items(), "all are replaced", within=2 * CHANGE)
    cluster.becomes_whole(3)
    assert cluster.told("CrashLoopBackOff") == []


def test_the_last_member_that_runs_is_not_evicted(bed: Bed, cluster: Cluster) -> None:
    def evict() -> str:
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "xmpp-0"}}
        path = f"/api/v1/namespaces/{cluster.namespace}/pods/xmpp-0/eviction?dryRun=All"
        return bed.kubectl("create", "--raw", path, "-f", "-", given=json.dumps(eviction))

    eventually(evict, "one of three may go", within=CHANGE)
    machines = [node["metadata"]["name"] for node in bed.read("nodes")]
    bed.kubectl("cordon", *machines)
    try:
        cluster.delete_pod("xmpp-1", "xmpp-2")
        eventually(lambda: not ready(cluster.pod("xmpp-0")), "the last member is not ready", within=CHANGE)
        with pytest.raises(ValueError, match="disruption budget"):
            evict()
    finally:
        bed.kubectl("uncordon", *machines)
    cluster.becomes_whole(3)


def test_members_wait_for_a_missing_one_after_hibernation_but_not_after_a_crash(bed: Bed, cluster: Cluster) -> None:
    def runs_anew(name: str) -> bool:
        return cluster.uids()[name] != before[name] and ready(cluster.pod(name))

    # Its volume keeps the member from starting elsewhere.
    node = cluster.pod("xmpp-2")["spec"]["nodeName"]
    others = [pod["metadata"]["name"] for pod in cluster.pods() if pod["spec"]["nodeName"] != node]
    before = cluster.uids()
    bed.kubectl("cordon", node)
    try:
        cluster.delete_pod(*before)
        # This is less than the three minutes of a joint start.
        eventually(lambda: all(map(runs_anew, others)), "two members serve", within=CHANGE)

        cluster.change(hibernated=True)
        eventually(lambda: not cluster.pods(), "no pod is left", within=CHANGE)
        cluster.change(hibernated=False)
        eventually(lambda: all(cluster.pod(it)["status"]["phase"] == "Running" for it in others), "two members run", within=CHANGE)
        said = ("three minutes", "xmpp-2")
        eventually(lambda: all(it in cluster.condition("Available")["message"] for it in said), "they name the third", within=CHANGE)
        time.sleep(ELECTION)
        assert not any(ready(cluster.pod(it)) for it in others)
    finally:
        bed.kubectl("uncordon", node)
    cluster.becomes_whole(3)
