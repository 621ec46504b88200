"""The owner customizes Services, the NetworkPolicy, Secrets and claims. The member keeps running."""

import json
import ssl
from collections.abc import Iterator

import pytest
from chatting import DOMAIN
from clusters import CHANGE, Cluster
from strict import DEFAULT_DENY, allowance

from bed import POLLED, Bed, dial, eventually, example

#: Kubernetes chooses the lowest NodePorts only when all others are in use.
FIXED = 30021


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Iterator[Cluster]:
    cluster = Cluster(bed, served).create(domain=DOMAIN, replicas=1, clients={"enabled": True})
    cluster.becomes_whole(1)
    pods = cluster.uids()
    yield cluster
    assert cluster.uids() == pods


def change(cluster: Cluster, **spec: object) -> None:
    cluster.change(**spec)
    cluster.becomes_whole(1)


def follow_manual(cluster: Cluster, words: str) -> None:
    cluster.bed.kubectl("patch", "xmc", cluster.name, "--namespace", cluster.namespace, "--type=merge", "--patch", example(words))
    cluster.becomes_whole(1)


def node_ports(cluster: Cluster, service: str = "xmpp-0-outside") -> dict[str, int]:
    ports = cluster.bed.read("service", service, namespace=cluster.namespace)["spec"]["ports"]
    return {port["name"]: port["nodePort"] for port in ports}


def test_a_reverted_edit_restores_the_node_ports(cluster: Cluster) -> None:
    change(cluster, expose={"type": "nodePort"})
    before = node_ports(cluster)

    for edit in (None, {"ports": ["xmpp-client"], "members": [{"nodePorts": {"xmpp-client": FIXED}}]}):
        change(cluster, expose=edit)
        assert edit is None or node_ports(cluster) == {"xmpp-client": FIXED}
        change(cluster, expose={"type": "nodePort", "ports": None, "members": None})
        # Kubernetes may have given a port to the Service of another story.
        assert node_ports(cluster) == before or cluster.told("NodePortTaken")
    assert cluster.condition("Conflict")["status"] == "False"


@pytest.mark.slow
def test_a_port_that_was_taken_meanwhile_is_replaced(bed: Bed, cluster: Cluster) -> None:
    change(cluster, expose={"type": "nodePort"})
    patch = {"spec": {"ports": [{"port": 5222, "nodePort": FIXED + 1}]}}
    bed.kubectl("patch", "service", "xmpp-0-outside", "--namespace", cluster.namespace, "--patch", json.dumps(patch))
    eventually(lambda: f" {FIXED + 1} " in "".join(cluster.status()["dns"]["zone"]), "the operator has seen the port", within=CHANGE)

    change(cluster, expose=None)
    bed.create(cluster.namespace, "service", "nodeport", "other", "--tcp=80", f"--node-port={FIXED + 1}")
    change(cluster, expose={"type": "nodePort"})
    assert node_ports(cluster)["xmpp-client"] != FIXED + 1
    assert cluster.told("NodePortTaken")


@pytest.mark.slow
def test_two_services_exchange_their_fixed_ports(cluster: Cluster) -> None:
    for bridges, clients in ((FIXED + 2, FIXED + 3), (FIXED + 3, FIXED + 2)):
        service = {"type": "nodePort", "nodePorts": {"xmpp-client": clients}}
        change(cluster, expose={"type": "nodePort", "members": [{"nodePorts": {"xmpp-component": bridges}}], "clientService": service})
        assert node_ports(cluster) == {"xmpp-component": bridges}
        assert node_ports(cluster, "xmpp-clients")["xmpp-client"] == clients

    change(cluster, expose={"clientService": {"ports": ["xmpps-client"]}})
    assert set(node_ports(cluster, "xmpp-clients")) == {"xmpps-client"}
    change(cluster, expose=None)


def test_clients_connect_through_one_service_at_a_fixed_port(bed: Bed, cluster: Cluster) -> None:
    change(cluster, expose={"type": "none", "clientService": {"type": "nodePort", "nodePorts": {"xmpps-client": FIXED}}})
    assert set(node_ports(cluster, "xmpp-clients")) == {"xmpp-client", "xmpps-client"}

    [address] = (line.split()[-1] for line in cluster.status()["dns"]["zone"] if " IN A " in line)
    trusted = bed.read("configmap", "xmpp-trust", namespace=cluster.namespace)["data"]["ca.crt"]
    with dial((address, FIXED)) as connection:
        connection.settimeout(CHANGE)
        ssl.create_default_context(cadata=trusted).wrap_socket(connection, server_hostname=DOMAIN).close()


@pytest.mark.slow
def test_a_new_load_balancer_class_waits_for_the_deletion_of_the_service(bed: Bed, cluster: Cluster) -> None:
    follow_manual(cluster, "loadBalancerSourceRanges:")
    cluster.change(expose={"loadBalancerClass": "example.test/other"})
    command = eventually(lambda: cluster.condition("Reconciled")["message"].split("`")[1], "the step is named", within=CHANGE)

    bed.kubectl(*command.split()[1:])
    cluster.becomes_whole(1)
    spec = bed.read("service", "xmpp-0-outside", namespace=cluster.namespace)["spec"]
    assert (spec["loadBalancerClass"], spec["loadBalancerSourceRanges"]) == ("example.test/other", ["192.0.2.0/24"])


def test_the_network_policy_is_narrowed_extended_and_removed(bed: Bed, cluster: Cluster) -> None:
    def metrics() -> str:
        return bed.kubectl("get", "--raw", f"{POLLED['pod'].format(cluster.namespace)}/xmpp-0:9090/proxy/metrics", "--request-timeout=2s")

    follow_manual(cluster, "bridgePeers:")
    policy = bed.read("networkpolicy", cluster.name, namespace=cluster.namespace)
    assert {port["port"] for rule in policy["spec"]["ingress"] if "from" not in rule for port in rule["ports"]} == {5221, 5222}
    with pytest.raises(ValueError, match="(?i)timeout|deadline"):
        metrics()

    change(cluster, networkPolicy={"ingress": [{"ports": [{"port": 9090}]}]})
    eventually(metrics, "the owner's rule opens the port for metrics", within=CHANGE)

    bed.apply(allowance(cluster.namespace, "own", policy["spec"]["podSelector"]["matchLabels"], incoming=[8443], outgoing=[53]))
    change(cluster, networkPolicy={"enabled": False})
    assert [it["metadata"]["name"] for it in bed.read("networkpolicies", namespace=cluster.namespace)] == [DEFAULT_DENY, "own"]


def test_secrets_and_claims_follow_their_templates(bed: Bed, cluster: Cluster) -> None:
    def teams() -> set[str | None]:
        objects = bed.read("statefulset", cluster.name, namespace=cluster.namespace)["spec"]["volumeClaimTemplates"]
        objects += bed.read("secret", namespace=cluster.namespace) + bed.read("pvc", namespace=cluster.namespace)
        return {it["metadata"]["labels"].get("example.test/team") for it in objects}

    follow_manual(cluster, "volumeClaimTemplate:")
    eventually(lambda: teams() == {"calls"}, "all have the label", within=CHANGE)
    change(cluster, secretTemplate=None, volumeClaimTemplate=None)
    eventually(lambda: teams() == {None}, "none has the label", within=CHANGE)
