"""What the one Service for clients does when a Node goes silent. The story plays the load balancer, as MetalLB does in layer 2 mode."""

import json
import socket
import ssl
import time
from collections.abc import Callable
from contextlib import closing

import pytest
from chatting import DIRECT, DOMAIN, JULIET, STEP
from clusters import CHANGE, Cluster
from raw_client.blocking import Connection
from raw_client.protocol import LOST, PING, SM, Silence, iq

from bed import Bed, eventually, run

pytestmark = [pytest.mark.slow, pytest.mark.alone, pytest.mark.own("the story moves an address between Nodes")]

#: An unused address in the network of the Nodes.
BALANCER = "10.199.0.200"


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    expose = {"type": "none", "clientService": {"type": "loadBalancer"}}
    made = Cluster(bed, served).create(domain=DOMAIN, clients={"enabled": True}, bridges=[{"name": "cb1"}], expose=expose)

    status = json.dumps({"status": {"loadBalancer": {"ingress": [{"ip": BALANCER}]}}})
    patch = ["patch", "service", "xmpp-clients", "--namespace", served, "--subresource=status", "--type=merge", "--patch", status]
    eventually(lambda: bed.read("service", "xmpp-clients", namespace=served), "the Service exists", within=CHANGE)
    bed.kubectl(*patch)
    made.becomes_whole(3)
    made.xmpp("user", "add", "juliet", given=JULIET)
    return made


def announce(bed: Bed, node: str) -> None:
    run(*bed.on(node), "ip", "address", "add", f"{BALANCER}/32", "dev", "eth0")
    run(*bed.on(node), "busybox", "arping", "-U", "-c", "1", "-w", "1", "-I", "eth0", BALANCER)


def log_in(cluster: Cluster) -> Connection:
    client = Connection(socket.create_connection((BALANCER, DIRECT), STEP), DOMAIN, STEP)
    client.secure(ssl.create_default_context(cadata=cluster.binding("cb1")["ca.crt"]))
    client.begin()
    client.scram("juliet", JULIET)
    return client


def test_a_client_waits_until_the_load_balancer_turns_to_another_node_and_then_resumes(
    bed: Bed, cluster: Cluster, record_property: Callable[[str, str], None]
) -> None:
    lost, other, _ = (pod["spec"]["nodeName"] for pod in cluster.pods())
    announce(bed, lost)
    with closing(eventually(lambda: log_in(cluster), "the Service leads to a member", within=CHANGE)) as client:
        client.bind()
        client.send(f"<enable xmlns='{SM}' resume='true'/>")
        previd = client.element().get("id")

        try:
            bed.node("cut", lost)
            client.send(iq("get", "anybody", f"<ping xmlns='{PING}'/>", DOMAIN))
            # Kubernetes itself resets no connection.
            with pytest.raises(Silence):
                client.event(2)

            began = time.monotonic()
            announce(bed, other)
            assert client.event() is LOST, "the other Node resets the connection when the client repeats its packet"
            with closing(log_in(cluster)) as again:
                again.begin()
                again.send(f"<resume xmlns='{SM}' previd='{previd}' h='0'/>")
                assert again.element().tag == f"{{{SM}}}resumed"
            record_property("resumed_after", f"{time.monotonic() - began:.1f} s")
        finally:
            for node in (lost, other):
                run(*bed.on(node), "sh", "-c", f"ip address del {BALANCER}/32 dev eth0 || true")
            bed.node("heal", lost)
    cluster.becomes_whole(3)
