"""`kubectl xmpp` reaches a mock of the API server through real proxies, and with the options of kubectl."""

import base64
import hashlib
import json
import os
import socket
import ssl
import subprocess
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from authority import Authority
from conftest import binaries
from outgoing import DIRECT, MICROSOCKS, PASSWORD, TINYPROXY, Handler, Server, microsocks, presenting, tinyproxy
from waiting import CEILING

#: The C library resolves this to 127.0.0.1, but kubectl takes it for a name, and does not exempt it from the proxy.
REMOTE = "127.1"
IN_POD = "said in the pod"
CLUSTER = {
    "apiVersion": "xmppcluster.dev/v1alpha1",
    "kind": "XmppCluster",
    "metadata": {"name": "xmpp", "namespace": "default"},
    "spec": {"domain": "example.test", "replicas": 1},
}
CONTAINER = {"name": "xmpp-node", "image": "i", "imageID": "", "ready": True, "restartCount": 0, "state": {"running": {}}}
POD = {"metadata": {"name": "xmpp-0"}, "status": {"phase": "Running", "podIP": "192.0.2.1", "containerStatuses": [CONTAINER]}}


def respond(request: Handler) -> None:
    """Has one cluster with one pod, in which each command prints `IN_POD` as an error."""
    kind = request.path.partition("?")[0].rpartition("/")[2]
    if kind == "exec":
        # RFC 6455, 4.2.2.
        proof = hashlib.sha1(f"{request.headers['Sec-WebSocket-Key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11".encode()).digest()
        headers = {"Connection": "Upgrade", "Upgrade": "websocket", "Sec-WebSocket-Accept": base64.b64encode(proof).decode()}
        request.send_response(101)
        for header in (headers | {"Sec-WebSocket-Protocol": "v4.channel.k8s.io"}).items():
            request.send_header(*header)
        request.end_headers()
        for message in (f"\2{IN_POD}", '\3{"status":"Failure"}'):
            request.wfile.write(bytes([0x82, len(message)]) + message.encode())
    elif "?" in request.path:
        items = {"xmppclusters": [CLUSTER], "pods": [POD]}.get(kind, [])
        request.answer(200, json.dumps({"metadata": {}, "items": items}).encode())
    else:
        request.answer(404, json.dumps({"status": "Failure", "reason": "NotFound", "code": 404}).encode())


@dataclass
class Laptop:
    directory: Path
    authority: Authority
    api: Server

    def url(self, host: str = "127.0.0.1") -> str:
        return f"https://{host}:{self.api.server_port}"

    def run(self, line: str, cluster: dict[str, str] | None = None, **variables: str) -> subprocess.CompletedProcess:
        """Runs the plugin with these further fields in the kubeconfig's cluster."""
        usual = {"server": self.url(), "certificate-authority": str(self.authority.certificate)}
        config = {
            "current-context": "c",
            "contexts": [{"name": "c", "context": {"cluster": "usual", "user": "ann"}}],
            "clusters": [{"name": "usual", "cluster": usual | (cluster or {})}, {"name": "other", "cluster": usual}],
            "users": [{"name": name, "user": {"token": f"of-{name}"}} for name in ("ann", "bob")],
        }
        (file := self.directory / "kubeconfig").write_text(json.dumps(config))
        environment = {"PATH": str(self.directory), "KUBECONFIG": f"{self.directory}/missing{os.pathsep}{file}"} | variables

        self.api.requests.clear()
        command = [binaries() / "kubectl-xmpp", *line.split()]
        done = subprocess.run(command, env=environment, input="", capture_output=True, text=True, timeout=3 * CEILING)
        assert PASSWORD not in done.stdout + done.stderr
        return done


@pytest.fixture
def laptop(tmp_path: Path) -> Iterator[Laptop]:
    authority = Authority(tmp_path)
    tls = presenting(authority.issue("api", "IP:127.0.0.1,DNS:api.test"))
    tls.load_verify_locations(authority.certificate)
    tls.verify_mode = ssl.CERT_OPTIONAL
    with Server(tls, respond) as api:
        yield Laptop(tmp_path, authority, api)


def test_requests_and_commands_in_pods_take_the_way_that_kubectl_takes(laptop: Laptop, free_ports: int) -> None:
    remote = {"server": laptop.url(REMOTE), "tls-server-name": "api.test"}
    with tinyproxy(laptop.directory, free_ports) as proxy, microsocks(free_ports + 1) as socks:
        for cluster, variables, source in [
            (remote, {"HTTPS_PROXY": proxy}, TINYPROXY),
            (remote, {"https_proxy": proxy.removeprefix("http://"), "NO_PROXY": f",{REMOTE}:1,a:b"}, TINYPROXY),
            (remote, {"HTTPS_PROXY": socks}, MICROSOCKS),
            (remote, {"HTTPS_PROXY": proxy, "no_proxy": f"a.test, {REMOTE}"}, DIRECT),
            (remote, {"HTTP_PROXY": proxy, "ALL_PROXY": proxy, "HTTPS_PROXY": "no URL"}, DIRECT),
            ({}, {"HTTPS_PROXY": proxy}, DIRECT),
            ({"proxy-url": proxy}, {"NO_PROXY": "*"}, TINYPROXY),
            ({"proxy-url": socks}, {"HTTPS_PROXY": proxy}, MICROSOCKS),
        ]:
            done = laptop.run("status --request-timeout 1m", cluster, **variables)
            assert IN_POD in done.stdout and laptop.api.sources() == {source}, (cluster, variables, done)
            assert {it.headers["Authorization"] for it in laptop.api.requests} == {"Bearer of-ann"}

        for url in (proxy, socks):
            done = laptop.run("status", remote, HTTPS_PROXY=url.replace(PASSWORD, f"not-{PASSWORD}"))
            assert done.returncode == 3 and "through the proxy" in done.stderr and not laptop.api.requests, done
        done = laptop.run("status", {"proxy-url": proxy.replace("http", "ftp")})
        assert done.returncode == 2 and "unsupported scheme" in done.stderr, done


def test_the_options_of_kubectl_select_the_server_and_the_identity(laptop: Laptop) -> None:
    def header(line: str, name: str, cluster: dict[str, str] | None = None, **variables: str) -> list[str] | None:
        done = laptop.run(f"status {line}", cluster, **variables)
        assert IN_POD in done.stdout, done
        return laptop.api.requests[-1].headers.get_all(name)

    ca, stranger = laptop.authority.certificate, {"certificate-authority": str(Authority(laptop.directory, "other").certificate)}
    for name, values in {"User": ["cat"], "Group": ["a", "b"], "Uid": ["7"]}.items():
        assert header("--as cat --as-group a --as-group=b --as-uid 7", f"Impersonate-{name}") == values
    assert header("--user bob --cluster other", "Authorization", stranger) == ["Bearer of-bob"]
    assert header(f"--certificate-authority {ca}", "Authorization", stranger) == ["Bearer of-ann"]
    assert header("--insecure-skip-tls-verify --token given", "Authorization", stranger) == ["Bearer given"]
    assert header(f"-s {laptop.url()} --certificate-authority {ca} --token given", "Authorization", KUBECONFIG="/missing") == ["Bearer given"]
    with Server(None, respond) as plain:
        laptop.run(f"status --server {plain.url}")
        assert {it.headers["Authorization"] for it in plain.requests} == {None}

    certificate, key = laptop.authority.issue("dan", "DNS:dan")
    peers = []
    laptop.api.respond = lambda it: (peers.append(it.connection.getpeercert()), respond(it))
    laptop.run(f"status --client-certificate {certificate} --client-key {key}")
    assert peers[0]["subjectAltName"] == (("DNS", "dan"),)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        for line, code, cause in [
            ("--user nobody", 2, "there is no user nobody"),
            ("--cluster none", 2, "there is no cluster none"),
            ("--token a\x7f", 2, "control character"),
            ("--request-timeout soon", 2, "such as 30s"),
            ("--tls-server-name other.test", 3, "other.test"),
            (f"--server 127.0.0.1:{silent.getsockname()[1]} --request-timeout 100ms", 3, "--request-timeout has expired"),
        ]:
            done = laptop.run(f"status {line}")
            assert done.returncode == code and cause in done.stderr, done


def test_kubectl_gets_the_options_and_a_subcommand_keeps_its_own(laptop: Laptop) -> None:
    (kubectl := laptop.directory / "kubectl").write_text('#!/bin/sh\necho "$@"\n')
    kubectl.chmod(0o755)
    done = laptop.run("--user bob app add crm --user bot --as cat")
    own, passed = done.stdout.split(" -- ")
    assert "--user=bob --as=cat exec xmpp-0" in own and passed.endswith(" app add crm --user bot\n"), done
