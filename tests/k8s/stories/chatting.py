"""Clients of the members, and the user juliet in a cluster with chat, PLAIN and the bridge cb1: her requests and her files."""

import http.client
import socket
import ssl
import urllib.parse
import xml.etree.ElementTree as ET
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager
from pathlib import Path

from raw_client.blocking import Connection

from clusters import Cluster

DOMAIN = "example.test"
#: Port of clients that begin with TLS.
DIRECT = 5221
JULIET = "correct horse battery"
#: Timeout of a step of a transfer, seconds.
TRANSFER = 60
#: Timeout of a step of a client, seconds.
STEP = 20


def connect(port: int, domain: str, trusted: str | None, certificate: Sequence[Path] = ()) -> Connection:
    """A client that is ready to log in, at a port of loopback that leads to a member.

    `trusted` has CAs in PEM; without them, the client uses STARTTLS and verifies nothing, as Jitsi's programs do.
    `certificate` has the files of a client certificate and its key.
    """
    context = ssl.create_default_context(cadata=trusted)
    if certificate:
        context.load_cert_chain(*certificate)

    client = Connection(socket.create_connection(("127.0.0.1", port), STEP), domain, STEP)
    if trusted is None:
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        client.start_tls(context)
    else:
        client.secure(context)
    client.begin()
    return client


@contextmanager
def juliet_at(cluster: Cluster, pod: str) -> Iterator[Connection]:
    with cluster.bed.port(cluster.namespace, f"pod/{pod}", DIRECT) as port:
        with closing(connect(port, DOMAIN, cluster.binding("cb1")["ca.crt"])) as client:
            client.authenticate("PLAIN", f"\0juliet\0{JULIET}")
            client.bind()
            yield client


def exchange(client: Connection, attributes: str, payload: str) -> ET.Element:
    """All that arrives until the answer to a request, below one element."""
    client.send(f"<iq id='asked' {attributes}>{payload}</iq>")
    arrived = ET.Element("arrived")
    while arrived.find("*[@id='asked']") is None:
        arrived.append(client.element())
    return arrived


def ask(client: Connection, attributes: str, payload: str) -> ET.Element:
    """Like `exchange`, for a request that must succeed."""
    arrived = exchange(client, attributes, payload)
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
