"""The user juliet at one member of a cluster with chat, PLAIN and the bridge cb1: her requests and her files."""

import http.client
import socket
import ssl
import urllib.parse
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from contextlib import closing, contextmanager

from client import Client
from clusters import Cluster

DOMAIN = "example.test"
#: Port of clients that begin with TLS.
DIRECT = 5221
JULIET = "correct horse battery"
#: Timeout of a step of a transfer, seconds.
TRANSFER = 60


@contextmanager
def juliet_at(cluster: Cluster, pod: str) -> Iterator[Client]:
    with cluster.bed.port(cluster.namespace, f"pod/{pod}", DIRECT) as port:
        with closing(Client(port, DOMAIN, cluster.binding("cb1")["ca.crt"])) as client:
            client.authenticate("PLAIN", f"\0juliet\0{JULIET}")
            client.bind()
            yield client


def ask(client: Client, attributes: str, payload: str) -> ET.Element:
    """All that arrives until the result of a request, below one element."""
    client.send(f"<iq id='asked' {attributes}>{payload}</iq>")
    arrived = ET.Element("arrived")
    while arrived.find("*[@id='asked']") is None:
        arrived.append(client.next())
    assert arrived[-1].get("type") == "result", ET.tostring(arrived)
    return arrived


def transfer(cluster: Cluster, pod: str, method: str, place: ET.Element, body: bytes | None = None) -> tuple[int, bytes]:
    """Sends the request for the URL of a slot to a member, as the Ingress would."""
    url = urllib.parse.urlsplit(place.get("url"))
    assert (url.scheme, url.netloc) == ("https", DOMAIN) and url.path.startswith("/upload/")
    trust = ssl.create_default_context(cadata=cluster.binding("cb1")["ca.crt"])
    with cluster.bed.port(cluster.namespace, f"pod/{pod}", 5443) as port, closing(http.client.HTTPConnection(DOMAIN)) as web:
        web.sock = trust.wrap_socket(socket.create_connection(("127.0.0.1", port), TRANSFER), server_hostname=DOMAIN)
        web.request(method, url._replace(scheme="", netloc="").geturl(), body, {it.get("name"): it.text for it in place})
        answer = web.getresponse()
        return answer.status, answer.read()
