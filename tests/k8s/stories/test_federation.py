"""Two clusters in one namespace federate through the Services and the CAs that the operator makes."""

import xml.etree.ElementTree as ET
from collections.abc import Iterator
from contextlib import closing, contextmanager

from bed import Bed, eventually
from chatting import connect
from raw_client.blocking import Connection
from clusters import CHANGE, Cluster

PASSWORD = "correct horse battery"


@contextmanager
def juliet_of(cluster: Cluster) -> Iterator[Connection]:
    trusted = cluster.bed.read("configmap", f"{cluster.name}-trust", namespace=cluster.namespace)["data"]["ca.crt"]
    with cluster.bed.port(cluster.namespace, f"pod/{cluster.name}-0", 5221) as port:
        with closing(connect(port, f"{cluster.name}.test", trusted)) as client:
            client.scram("juliet", PASSWORD)
            client.bind()
            yield client


def next_message(client: Connection) -> ET.Element:
    while not (arrived := client.element()).tag.endswith("}message"):
        if arrived.get("type") == "get":
            client.answer(arrived)
    return arrived


def ports(cluster: Cluster) -> set[str]:
    return {it["name"] for it in cluster.bed.read("service", cluster.name, namespace=cluster.namespace)["spec"]["ports"]}


def test_two_clusters_federate_until_the_field_is_removed(bed: Bed, served: str) -> None:
    def create(name: str, other: str, **address: bool) -> Cluster:
        federation = {
            "mode": "List",
            "allow": [f"{other}.test"],
            "roomServices": [f"conference.{name}.test"],
            "ca": {"configMapRef": {"name": f"{other}-trust"}},
            "addresses": [{"domain": f"{other}.test", "host": f"{other}.{served}.svc.cluster.local", **address}],
        }
        spec = {"replicas": 1, "storage": {"whenDeleted": "Delete"}, "clients": {"enabled": True}, "rooms": {"enabled": True}}
        return Cluster(bed, served, name).create(domain=f"{name}.test", federation=federation, **spec)

    east, west = create("east", "west"), create("west", "east", directTLS=True)
    for cluster in (east, west):
        cluster.becomes_whole(1)
        # It also says that the certificate covers the room service.
        eventually(lambda it=cluster: it.condition("FederationReady")["status"] == "True", f"{cluster.name} federates", CHANGE)
    assert east.status()["federation"]["names"] == ["conference.east.test", "east.test"]
    assert f"_xmpp-server._tcp.east.test. 60 IN CNAME _xmpp-server._tcp.east.{served}.svc.cluster.local." in east.status()["dns"]["zone"]
    for cluster, remote in ((east, "west.test"), (west, "east.test")):
        cluster.xmpp("user", "add", "juliet", given=PASSWORD)
        # The command fails until DNS has the other Service.
        eventually(lambda it=cluster, to=remote: it.xmpp("federation", "test", to), f"{cluster.name} reaches {remote}", CHANGE)

    with juliet_of(east) as one, juliet_of(west) as two:
        for sender, recipient in ((one, two), (two, one)):
            sender.send(f"<message type='chat' to='{recipient.jid}'><body>from {sender.domain}</body></message>")
            arrived = next_message(recipient)
            assert (arrived.get("from"), arrived.findtext("{jabber:client}body")) == (sender.jid, f"from {sender.domain}")
    assert [(it["local"], it["remote"]) for it in east.xmpp("federation", "links")["links"]] == [("east.test", "west.test")]

    pods = east.uids()
    assert {"xmpp-server", "xmpps-server"} <= ports(east)
    east.change(federation=None)
    eventually(lambda: "federation" not in east.xmpp("status") and "xmpp-server" not in ports(east), "federation ends", CHANGE)
    with juliet_of(east) as one:
        one.send("<message type='chat' to='juliet@west.test'><body>too late</body></message>")
        assert next_message(one).get("type") == "error"
    assert east.uids() == pods
