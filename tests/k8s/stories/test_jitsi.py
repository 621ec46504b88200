"""The example for Jitsi with the objects that its chart would make, through the real HAProxy; and further domains."""

import json
import select
import urllib.request
from collections.abc import Iterator
from contextlib import ExitStack, closing, suppress
from pathlib import Path

import pytest
from chart import Operator
from chatting import connect
from raw_client.blocking import Connection
from clusters import Cluster

from bed import Bed, eventually

#: Ceiling of what a change of the spec or of a Secret brings about, seconds.
CHANGE = 60
DOMAIN = "meet.jitsi"
PROXY = "daemonset/xmpp-jitsi-proxy"
JICOFO, JVB, ANN, KEY = "Jicofo0123", "Bridge0123", "correct horse", "a key that only the application has"


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str, examples: Path) -> Cluster:
    text = (examples / "jitsi/kubernetes/xmppcluster.yaml").read_text() + "    proxy: {image: localhost/haproxy:dev}\n"
    bed.create(served, "-f", "-", given=text)
    return Cluster(bed, served)


@pytest.fixture(scope="module")
def port(bed: Bed, cluster: Cluster) -> Iterator[int]:
    """Leads to the port of one proxy for Jitsi's programs."""
    with bed.port(cluster.namespace, PROXY, 5222) as number:
        yield number


def give(cluster: Cluster, name: str, **data: str) -> None:
    named = {"name": name, "namespace": cluster.namespace}
    cluster.bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": named, "stringData": data})


def configure(cluster: Cluster, name: str, **data: str) -> None:
    named = {"name": name, "namespace": cluster.namespace}
    cluster.bed.apply({"apiVersion": "v1", "kind": "ConfigMap", "metadata": named, "data": data})


def install_prosody(cluster: Cluster, sources: list[dict]) -> None:
    """The chart's StatefulSet, without a pod."""
    labels = {"app.kubernetes.io/instance": "jitsi", "app.kubernetes.io/component": "prosody"}
    named = {"name": "jitsi-jitsi-meet-prosody", "namespace": cluster.namespace, "labels": labels}
    pod = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "prosody", "image": "localhost/none", "envFrom": sources}]}}
    spec = {"replicas": 0, "serviceName": named["name"], "selector": {"matchLabels": labels}, "template": pod}
    cluster.bed.apply({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": named, "spec": spec})


def becomes(cluster: Cluster, kind: str, reason: str, *words: str) -> None:
    def so() -> bool:
        found = cluster.condition(kind)
        assert found["reason"] == reason and all(word in found["message"] for word in words), found
        return True

    eventually(so, f"{kind} has the reason {reason}", within=CHANGE)


def enter(port: int, domain: str, *account: str) -> Connection:
    """A client with a session: that of a user, or an anonymous one."""
    client = connect(port, domain, None)
    if account:
        client.scram(*account)
    else:
        client.authenticate("ANONYMOUS", "")
    assert f"@{domain}/" in client.bind()
    return client


def test_jitsi_is_served_once_the_secrets_of_its_chart_are_there(cluster: Cluster) -> None:
    give(cluster, "jitsi-jitsi-meet-jicofo-secret", JICOFO_AUTH_PASSWORD=JICOFO)
    becomes(cluster, "Ready", "SecretMissing", "Secret jitsi-jitsi-meet-jvb-secret", "JVB_AUTH_PASSWORD")
    give(cluster, "jitsi-jitsi-meet-jvb-secret", JVB_AUTH_USER="jvb", JVB_AUTH_PASSWORD=JVB)
    cluster.becomes_whole(3)
    becomes(cluster, "JitsiReady", "Served")
    becomes(cluster, "JitsiProxyReady", "OnEachNode")
    becomes(cluster, "JitsiConnected", "NoJicofo")


def test_programs_and_guests_come_through_the_proxy(bed: Bed, cluster: Cluster, port: int) -> None:
    settings = bed.read("configmap", "xmpp-jitsi", namespace=cluster.namespace)["data"]
    assert settings["XMPP_SERVER"] == cluster.status()["jitsi"]["server"]
    enter(port, DOMAIN).close()
    enter(port, f"auth.{DOMAIN}", "jvb", JVB).close()
    with bed.port(cluster.namespace, "service/xmpp-jitsi", int(settings["XMPP_BOSH_URL_BASE"].rpartition(":")[2])) as web:
        with urllib.request.urlopen(f"http://127.0.0.1:{web}/.well-known/host-meta", timeout=CHANGE) as answer:
            assert answer.status == 200
    with closing(enter(port, f"auth.{DOMAIN}", "focus", JICOFO)):
        # Saves the wait until the operator asks the members again.
        cluster.wake_operator()
        becomes(cluster, "JitsiConnected", "NoVideobridge")
        assert cluster.status()["jitsi"]["jicofo"]


def test_the_rules_of_the_chart_are_followed_or_refused(cluster: Cluster, port: int) -> None:
    def has_guests() -> bool:
        return f"guest.{DOMAIN}" in {domain["name"] for domain in cluster.xmpp("status")["domains"]}

    # The XmppCluster never changes here, so the operator must notice each step by its watches.
    common = "jitsi-jitsi-meet-common"
    give(cluster, "application", JWT_APP_SECRET=KEY)
    configure(cluster, "rules", XMPP_MUC_MODULES="token_affiliation,event_sync_component")
    configure(cluster, common, ENABLE_AUTH="true", ENABLE_GUESTS="true", AUTH_TYPE="jwt", JWT_APP_ID="app")
    becomes(cluster, "Ready", "UnsupportedInChart", "JWT_APP_SECRET")
    install_prosody(cluster, [{"secretRef": {"name": "application"}}, {"configMapRef": {"name": common}}, {"configMapRef": {"name": "rules"}}])
    becomes(cluster, "Ready", "UnsupportedInChart", "ConfigMap rules: XMPP_MUC_MODULES", "room events")
    assert not has_guests()

    configure(cluster, "rules", XMPP_MUC_MODULES="token_affiliation,token_verification")
    becomes(cluster, "JitsiReady", "Served")
    eventually(has_guests, "the guests of the chart have their domain", within=CHANGE)
    enter(port, f"guest.{DOMAIN}").close()

    configure(cluster, common, ENABLE_AUTH="false", ENABLE_GUESTS="true")
    eventually(lambda: not has_guests(), "everybody logs in anonymously again", within=CHANGE)
    enter(port, DOMAIN).close()


def test_domains_come_and_go_without_new_pods_and_their_users_return(cluster: Cluster, port: int) -> None:
    before = cluster.uids()
    give(cluster, "staff", ann=ANN)
    staff = {"name": "staff.test", "usersFrom": {"secretRef": {"name": "staff"}}}
    cluster.change(domains=[staff, {"name": "open.test", "anonymous": True}], roomServices=[{"domain": "rooms.test"}])
    becomes(cluster, "UsersReady", "Accepted", "Secret staff: 1")
    becomes(cluster, "RoomServicesReady", "Served")
    enter(port, "staff.test", "ann", ANN).close()
    enter(port, "open.test").close()

    cluster.change(domains=None, roomServices=None)
    becomes(cluster, "ErasurePending", "ErasureScheduled", "the domain staff.test")
    assert "ann@staff.test" in cluster.condition("ErasurePending")["message"]
    assert "open.test" not in {domain["name"] for domain in cluster.xmpp("status")["domains"]}
    assert "rooms.test" not in {service["domain"] for service in cluster.xmpp("room", "list")["services"]}

    cluster.change(domains=[staff])
    becomes(cluster, "UsersReady", "Accepted", "Secret staff: 1")
    enter(port, "staff.test", "ann", ANN).close()
    assert cluster.uids() == before


def test_no_password_is_in_status_events_or_logs(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    said = json.dumps([cluster.read(), bed.read("events.events.k8s.io", namespace=cluster.namespace)]) + operator.logs()
    assert "JitsiAdded" in said and not any(word in said for word in (JICOFO, JVB, ANN, KEY))


def test_the_proxy_closes_the_connections_to_a_silent_member_and_no_others(bed: Bed, cluster: Cluster, port: int) -> None:
    pod = cluster.pod(cluster.status()["leader"])
    container = [(pod["spec"]["nodeName"], pod["status"]["containerStatuses"][0]["containerID"].partition("//")[2])]
    with ExitStack() as stack:
        # The proxy takes the member with the fewest connections, so each gets some.
        streams = [stack.enter_context(closing(enter(port, DOMAIN))).socket for _ in range(6)]
        bed.kill_containers(container, "SIGSTOP")
        stack.callback(bed.kill_containers, container, "SIGCONT")

        def ended() -> int:
            count = 0
            for stream in select.select(streams, [], [], 0)[0]:
                with suppress(ConnectionError):
                    count -= bool(stream.recv(65536))
                count += 1
            return count

        # The kubelet would restart the member after 25 s.
        eventually(ended, "connections end", within=20)
        enter(port, DOMAIN).close()
        assert 1 <= ended() <= 3
