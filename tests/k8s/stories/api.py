"""Connections to the API server of $KUBECONFIG, without a process of kubectl for each."""

import base64
import json
import ssl
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import closing
from functools import cache
from http.client import HTTPSConnection
from urllib.parse import urlencode, urlsplit


def connect(timeout: float | None = None) -> HTTPSConnection:
    address, context = _server()
    return HTTPSConnection(address, context=context, timeout=timeout)


def get(path: str, timeout: float) -> dict:
    """The object at this path; raises ValueError if there is none."""
    with closing(connect(timeout)) as connection:
        connection.request("GET", path)
        answer = connection.getresponse()
        if answer.status != 200:
            raise ValueError(f"{path}: {answer.read().decode()}")
        return json.load(answer)


def send(method: str, path: str, body: dict, timeout: float) -> tuple[int, str]:
    """The status and the text of the answer to a request that changes something."""
    with closing(connect(timeout)) as connection:
        connection.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, answer.read().decode()


def versions(path: str, since: dict, seconds: int) -> Iterator[dict]:
    """Each later version of an object of the list at this path, also those that are past, for so many seconds."""
    name, version = since["metadata"]["name"], since["metadata"]["resourceVersion"]
    query = {"watch": 1, "fieldSelector": f"metadata.name={name}", "resourceVersion": version, "timeoutSeconds": seconds}
    with closing(connect(2 * seconds)) as connection:
        connection.request("GET", f"{path}?{urlencode(query)}")
        for event in map(json.loads, connection.getresponse()):
            if event.get("type") != "MODIFIED":
                raise ValueError(f"{path}: {event}")
            yield event["object"]


@cache
def _server() -> tuple[str, ssl.SSLContext]:
    config = json.loads(subprocess.check_output(["kubectl", "config", "view", "--raw", "--minify", "-o", "json"]))
    cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
    context = ssl.create_default_context(cadata=base64.b64decode(cluster["certificate-authority-data"]).decode())
    with tempfile.NamedTemporaryFile(suffix=".pem") as pair:
        pair.write(base64.b64decode(user["client-certificate-data"]) + base64.b64decode(user["client-key-data"]))
        pair.flush()
        context.load_cert_chain(pair.name)
    return urlsplit(cluster["server"]).netloc, context
