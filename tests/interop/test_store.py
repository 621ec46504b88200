"""Backups in an S3-compatible store.

The store is a mock of a few lines, which takes any signature. Where versitygw is on PATH, each test runs with that too. It is a real
store, which compares signatures, but takes minutes to build: `go install github.com/versity/versitygw/cmd/versitygw@v1.8.0`.
"""

import base64
import hashlib
import json
import os
import shutil
import socket
import subprocess
import threading
import urllib.error
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, quote, unquote, urlsplit

import pytest

from cluster import CEILING, Cluster
from hosts import eventually

KEY, SECRET, BUCKET = "xmpp", "correct-horse", "backups"


class Mock(BaseHTTPRequestHandler):
    """A store with one bucket, which lists one object at a time."""

    protocol_version = "HTTP/1.1"
    objects: dict

    def log_message(self, *_: object) -> None:
        pass

    def say(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def key(self) -> str | None:
        """The key of the request; answers with an error if it is for another bucket."""
        _, bucket, key = unquote(urlsplit(self.path).path).split("/", 2)
        if bucket != BUCKET:
            return self.say(404, b"<Error><Code>NoSuchBucket</Code></Error>")
        return key

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        checksum = base64.b64encode(hashlib.sha256(body).digest()).decode()
        if (key := self.key()) is not None:
            good = checksum == self.headers["x-amz-checksum-sha256"]
            self.objects |= {key: body} if good else {}
            self.say(200 if good else 400)

    def do_DELETE(self) -> None:
        if (key := self.key()) is not None:
            self.objects.pop(key, None)
            self.say(204)

    def do_GET(self) -> None:
        if key := self.key():
            self.say(200, self.objects[key])
        elif key is not None:
            asked = {name: value[0] for name, value in parse_qs(urlsplit(self.path).query).items()}
            last, prefix = asked.get("continuation-token", ""), asked.get("prefix", "")
            keys = sorted(key for key in self.objects if key.startswith(prefix) and key > last)
            contents = "".join(f"<Contents><Key>{quote(key)}</Key></Contents>" for key in keys[:1])
            more = f"<NextContinuationToken>{keys[0]}</NextContinuationToken>" if keys[1:] else ""
            text = f"<IsTruncated>{str(bool(more)).lower()}</IsTruncated>{more}{contents}<EncodingType>url</EncodingType>"
            space = "http://s3.amazonaws.com/doc/2006-03-01/"
            self.say(200, f'<ListBucketResult xmlns="{space}">{text}</ListBucketResult>'.encode())


@contextmanager
def mock(_: Path) -> Iterator[str]:
    server = ThreadingHTTPServer(("127.0.0.1", 0), type("Store", (Mock,), {"objects": {}}))
    threading.Thread(target=server.serve_forever).start()
    try:
        yield f"http://127.0.0.1:{server.server_port}"
    finally:
        server.shutdown()
        server.server_close()


@contextmanager
def versitygw(folder: Path) -> Iterator[str]:
    with socket.socket() as free:
        free.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{free.getsockname()[1]}"
    (folder / "store" / BUCKET).mkdir(parents=True)
    keys = {"ROOT_ACCESS_KEY": KEY, "ROOT_SECRET_KEY": SECRET}
    with (folder / "store.log").open("wb") as log:
        command = ["versitygw", "--port", address, "posix", folder / "store"]
        process = subprocess.Popen(command, env=os.environ | keys, stdout=log, stderr=log)

    def answers() -> bool:
        try:
            urllib.request.urlopen(f"http://{address}", timeout=CEILING).close()
        except urllib.error.HTTPError:
            pass  # it refuses an unsigned request
        return True

    try:
        eventually(answers, "the store answers")
        yield f"http://{address}"
    finally:
        process.terminate()
        process.wait(timeout=CEILING)


@pytest.fixture(params=[mock, *([versitygw] if shutil.which("versitygw") else [])], ids=lambda store: store.__name__)
def store(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[str]:
    """The URL of a store with one bucket."""
    with request.param(tmp_path) as url:
        yield url


def xmpp(cluster: Cluster, line: str, store: str, **environment: str) -> tuple[int, dict]:
    """Exit code and output of a command at the first node, with the credentials for the store."""
    known = {"AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_ENDPOINT_URL": store}
    command = [cluster.binaries / "xmpp", "--socket", cluster.nodes[0].socket, "-o", "json", *line.split()]
    done = subprocess.run(command, env=os.environ | known | environment, capture_output=True, text=True, timeout=CEILING)
    return done.returncode, json.loads(done.stdout or done.stderr)


@pytest.fixture
def seal(cluster: Cluster, store: str, tmp_path: Path) -> str:
    """The public key for backups, whose private key is in the file `key`."""
    code, said = xmpp(cluster, f"backup key {tmp_path / 'key'}", store)
    assert code == 0, said
    return said["recipient"]


def test_the_newest_backups_are_kept_and_the_last_one_is_found(cluster: Cluster, store: str, seal: str, tmp_path: Path) -> None:
    place, made = f"s3://{BUCKET}/xmpp/demo", []
    for _ in range(3):
        code, said = xmpp(cluster, f"backup --recipient {seal} --keep 2 {place}", store)
        assert code == 0, said
        # Their names differ by the second.
        eventually(lambda at=said["made"]: xmpp(cluster, "status", store)[1]["now"][:19] > at[:19], "a second passes")
        made.append(said)
    assert [one.get("removed") for one in made] == [None, None, [made[0]["place"].rsplit("/", 1)[1]]]
    for name in (place, made[2]["place"]):
        code, found = xmpp(cluster, f"backup show --identity {tmp_path / 'key'} {name}", store)
        assert (code, found["made"], found["cluster"]) == (0, made[2]["made"], made[2]["cluster"]), found


def test_each_cause_of_a_failure_has_its_own_words(cluster: Cluster, store: str, seal: str, request: pytest.FixtureRequest) -> None:
    place = f"backup --recipient {seal} s3://{BUCKET}/xmpp"
    cases = [
        (place.replace(BUCKET, "missing"), {}, "there is no bucket missing"),
        (f"backup show s3://{BUCKET}/nothing", {}, "no backup is there"),
        (place, {"AWS_SECRET_ACCESS_KEY": ""}, "no credentials"),
        (place, {"AWS_ENDPOINT_URL": "http://127.0.0.1:1"}, "refused"),
        (place, {"AWS_ENDPOINT_URL": store.replace("http", "https")}, "http://"),
        (place, {"AWS_ENDPOINT_URL": "store"}, "--endpoint"),
    ]
    if "versitygw" in request.node.name:
        cases.append((place, {"AWS_SECRET_ACCESS_KEY": "wrong"}, "does not accept the credentials"))
    for line, environment, words in cases:
        code, said = xmpp(cluster, line, store, **environment)
        assert code == 1 and words in said["message"] + said["fix"], said
