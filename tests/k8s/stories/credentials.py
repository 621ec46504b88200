"""The generated credentials of a cluster, before its namespace is lost and after the restore."""

import base64
import http.client
import socket
import ssl
from contextlib import closing

from clusters import CHANGE, Cluster

from bed import eventually

#: For `spec.applications`. The spec also needs `clients.webSocket`, and the bridge `cb1`.
APPLICATION = {"name": "shop", "scopes": ["users"], "events": ["room.*"], "webhook": {"url": "http://receiver:8080/"}}
CA, BRIDGE, SHOP = "xmpp-public-ca", "xmpp-bridge-cb1", "xmpp-app-shop"


def read(cluster: Cluster, name: str) -> dict[str, str]:
    data = cluster.bed.read("secret", name, namespace=cluster.namespace)["data"]
    return {key: base64.b64decode(value).decode() for key, value in data.items()}


def is_accepted(cluster: Cluster, secret: dict[str, str]) -> bool:
    """Makes a request with the token and the CA in a copy of the application's Secret."""
    tls = ssl.create_default_context(cadata=secret["ca.crt"])
    with cluster.bed.port(cluster.namespace, "pod/xmpp-0", 5443) as port, closing(http.client.HTTPConnection(secret["domain"])) as api:
        api.sock = tls.wrap_socket(socket.create_connection(("127.0.0.1", port), 30), server_hostname=secret["domain"])
        api.request("POST", "/api/v1/find_users", "{}", {"Authorization": f"Bearer {secret['token']}", "Content-Type": "application/json"})
        return api.getresponse().status == http.client.OK


def before(cluster: Cluster) -> dict[str, dict[str, str]]:
    """The copies that programs outside Kubernetes have."""
    eventually(lambda: is_accepted(cluster, read(cluster, SHOP)), "the application is served", within=CHANGE)
    return {name: read(cluster, name) for name in (CA, BRIDGE, SHOP)}


def after(cluster: Cluster, saved: dict[str, dict[str, str]]) -> None:
    """The copies work as soon as the cluster is ready, and until they are rotated."""
    assert cluster.condition("SecretsRestored")["status"] == "True"
    assert read(cluster, CA) == saved[CA]
    assert read(cluster, BRIDGE) == saved[BRIDGE]
    filled = read(cluster, SHOP)
    assert filled | {"token": ""} == saved[SHOP] | {"token": ""}
    assert is_accepted(cluster, saved[SHOP])
    assert is_accepted(cluster, filled)

    where = ["--namespace", cluster.namespace]
    cluster.bed.kubectl("delete", "secret", BRIDGE, *where)
    cluster.bed.kubectl("annotate", "secret", SHOP, "xmppcluster.dev/revoke=true", *where)
    eventually(lambda: read(cluster, BRIDGE)["secret"] != saved[BRIDGE]["secret"], "the bridge has a new secret", within=CHANGE)
    eventually(lambda: not is_accepted(cluster, filled), "the token is revoked", within=CHANGE)
    assert not is_accepted(cluster, saved[SHOP])
