"""`xmpp` and `xmpp-node --check` name both ways to upgrade when a running node is older than the previous release.

A mock socket stands for that node. It passes requests to a node of this build, and changes only the versions in its status.
"""

import http.client
import json
import socket
import socketserver
import subprocess
import threading
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler
from pathlib import Path

import pytest

from harness import Cluster, Node, wait_until

WAYS = "upgrade the cluster release by release, or stop all members and upgrade them together"
TOO_OLD, PREVIOUS = "0.7.0 (5f41567)", "0.8.0 (3b86bc4)"


@contextmanager
def reporting(node: Node, path: Path, version: str, has_peers: bool = True) -> Iterator[list[str]]:
    """Serves at `path`, and yields the names of the requests so far."""
    requests = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self) -> None:
            requests.append(self.path.removeprefix("/v1/"))
            with closing(http.client.HTTPConnection("node")) as connection:
                connection.sock = socket.socket(socket.AF_UNIX)
                connection.sock.connect(str(node.socket))
                connection.request("POST", self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                answer = connection.getresponse()
                body = answer.read()

            if self.path == "/v1/status":
                status = json.loads(body) | {"version": version}
                status["peers"] = [it | {"build": it["build"] | {"version": version}} for it in status["peers"] if has_peers]
                body = json.dumps(status).encode()

            self.send_response_only(answer.status)
            self.send_header("Content-Length", str(len(body)))
            self.send_header("Connection", "close")
            self.end_headers()
            self.wfile.write(body)

    with socketserver.ThreadingUnixStreamServer(str(path), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield requests
        finally:
            server.shutdown()


@pytest.fixture
def node(cluster: Cluster) -> Node:
    first = cluster.nodes[0]
    wait_until(lambda: all(it.get("build") for it in first.status()["peers"]), "the releases of the members are known")
    return first


def xmpp(node: Node, path: Path, line: str) -> subprocess.CompletedProcess[str]:
    return node.run(node.binaries / "xmpp", "--socket", path, *line.split())


@pytest.mark.parametrize("line", ["user list", "callbridge add one", "cluster level raise --yes"])
def test_xmpp_asks_a_node_that_is_too_old_only_for_its_status(node: Node, tmp_path: Path, line: str) -> None:
    with reporting(node, tmp_path / "old.sock", TOO_OLD) as requests:
        done = xmpp(node, tmp_path / "old.sock", line)

    assert done.returncode == 1 and "xmpp1 runs release 0.7.0" in done.stderr and WAYS in done.stderr, done
    assert set(requests) == {"status"}


def test_xmpp_manages_a_node_of_the_previous_release(node: Node, tmp_path: Path) -> None:
    with reporting(node, tmp_path / "old.sock", PREVIOUS):
        done = xmpp(node, tmp_path / "old.sock", "user list")
        changed = xmpp(node, tmp_path / "old.sock", "group add Staff")

    assert (done.returncode, done.stderr) == (0, ""), done
    assert changed.returncode == 0, changed


def test_status_and_backup_work_with_a_node_that_is_too_old(node: Node, tmp_path: Path) -> None:
    recipient = node.xmpp("backup", "key", tmp_path / "key")["recipient"]
    with reporting(node, tmp_path / "old.sock", TOO_OLD):
        status = xmpp(node, tmp_path / "old.sock", "-o json status")
        backup = xmpp(node, tmp_path / "old.sock", f"backup --recipient {recipient} {tmp_path / 'xmpp.backup'}")

    assert (status.returncode, json.loads(status.stdout)["version"]) == (0, TOO_OLD)
    assert backup.returncode == 0, backup
    node.printed(f"backup verify {tmp_path / 'xmpp.backup'} --identity {tmp_path / 'key'}")


@pytest.mark.parametrize(("version", "has_peers", "code"), [(TOO_OLD, True, 1), (TOO_OLD, False, 0), (PREVIOUS, True, 0)])
def test_the_check_fails_only_beside_members_that_are_too_old(node: Node, tmp_path: Path, version: str, has_peers: bool, code: int) -> None:
    config, path = tmp_path / "node.toml", tmp_path / "old.sock"
    config.write_text(node.config.read_text().replace(str(node.socket), str(path)))

    with reporting(node, path, version, has_peers) as requests:
        done = node.run(node.binaries / "xmpp-node", "--config", config, "--check")

    assert (done.returncode, WAYS in done.stderr, requests) == (code, code == 1, ["status"]), done
