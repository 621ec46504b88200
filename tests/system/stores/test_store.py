"""Backups in an S3-compatible store.

The store is a mock of a few lines, which checks signatures and checksums. Where versitygw is on PATH, the first tests run with that too.
It is a real store, but takes minutes to build: `go install github.com/versity/versitygw/cmd/versitygw@v1.8.0`.
"""

import base64
import gzip
import hashlib
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import threading
import urllib.error
import urllib.request
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, parse_qsl, quote, unquote, urlsplit

import pytest

from buckets import sign
from harness import CEILING, Authority, Cluster, Harness, Stream, need, wait_until

CLUSTER_SIZE = 1
KEY, SECRET, BUCKET = "xmpp", "correct-horse", "backups"


class Mock(BaseHTTPRequestHandler):
    """A store with one bucket, which lists one object at a time."""

    protocol_version = "HTTP/1.1"
    objects: dict
    #: Uploads in parts. As in S3, they become objects only when they are completed.
    uploads: dict
    #: Method, URL and headers of each request.
    asked: list
    #: The answers to the next requests that write, before the store works again.
    refusals: list
    #: The statuses for the next requests that create an object, although they succeed.
    late_errors: list
    #: Whether the credentials allow reading objects.
    readable = True
    #: The bytes of an object after which the connection breaks.
    longest = 1 << 40
    space = "http://s3.amazonaws.com/doc/2006-03-01/"

    def log_message(self, *_: object) -> None:
        pass

    def parse_request(self) -> bool:
        if not super().parse_request():
            return False
        if "Action=AssumeRoleWithWebIdentity" in self.path or self.is_signed():
            return True

        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.say(403, b"<Error><Code>SignatureDoesNotMatch</Code></Error>")
        return False

    def is_signed(self) -> bool:
        found = re.search(r"Credential=([^/]+)/(.+), *SignedHeaders=(.+), *Signature=(.+)", self.headers.get("Authorization", ""))
        secret = found and {(KEY, None): SECRET, ("lent", "t"): "s"}.get((found[1], self.headers["x-amz-security-token"]))
        if not secret:
            return False

        url = urlsplit(self.path)
        facts = self.headers["x-amz-date"], found[2], found[3], self.headers["x-amz-content-sha256"]
        return found[4] == sign(self.command, url.path, dict(parse_qsl(url.query, keep_blank_values=True)), self.headers, facts, secret)

    def say(self, status: int, body: bytes = b"") -> None:
        self.asked.append((self.command, self.path, self.headers))
        self.send_response(status)
        self.send_header("ETag", '"tag"')
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def key(self) -> str | None:
        """The key of the request; answers with an error if it is for another bucket."""
        path = unquote(urlsplit(self.path).path)[1:]
        in_host = self.headers["Host"].startswith(f"{BUCKET}.")
        bucket, _, key = (f"{BUCKET}/{path}" if in_host else path).partition("/")
        if bucket != BUCKET:
            return self.say(404, b"<Error><Code>NoSuchBucket</Code></Error>")
        return key

    def do_PUT(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        checksum = base64.b64encode(hashlib.sha256(body).digest()).decode()
        if self.refusals:
            self.say(*self.refusals.pop())
        elif self.headers["If-None-Match"] and self.key() in self.objects:
            self.say(412, b"<Error><Code>PreconditionFailed</Code></Error>")
        elif (key := self.key()) is not None:
            good = checksum == self.headers["x-amz-checksum-sha256"]
            if good and "partNumber" in self.path:
                self.uploads[key] = self.uploads.get(key, b"") + body
            elif good:
                self.objects[key] = body
                if self.late_errors:
                    return self.say(self.late_errors.pop())
            self.say(200 if good else 400)

    def do_POST(self) -> None:
        """Begins and ends an upload in parts, and is the service that takes a web identity."""
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if "uploadId" in self.path:
            if self.key() not in self.uploads:
                return self.say(404, b"<Error><Code>NoSuchUpload</Code></Error>")
            self.objects[self.key()] = self.uploads.pop(self.key())
            if self.late_errors:
                return self.say(self.late_errors.pop())
        keys = "<AccessKeyId>lent</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
        lent = f"<Credentials>{keys}<Expiration>2999-01-01T00:00:00Z</Expiration></Credentials>"
        said = f"<UploadId>1</UploadId><ETag>tag</ETag><AssumeRoleWithWebIdentityResult>{lent}</AssumeRoleWithWebIdentityResult>"
        self.say(200, f"<Result>{said}</Result>".encode())

    def do_DELETE(self) -> None:
        if (key := self.key()) is not None:
            self.objects.pop(key, None)
            self.say(204)

    def send_object(self, key: str) -> None:
        if not self.readable:
            return self.say(403, b"<Error><Code>AccessDenied</Code></Error>")
        if (whole := self.objects.get(key)) is None:
            return self.say(404, b"<Error><Code>NoSuchKey</Code></Error>")
        first = int(self.headers.get("Range", "bytes=0-").removeprefix("bytes=").partition("-")[0])
        self.send_response(206 if self.headers["Range"] else 200)
        self.send_header("Content-Range", f"bytes {first}-{len(whole) - 1}/{len(whole)}")
        self.send_header("Content-Length", str(len(whole) - first))
        self.end_headers()
        self.close_connection = len(whole) - first > self.longest
        # A reader of the label hangs up early.
        with suppress(ConnectionError):
            self.wfile.write(whole[first : first + self.longest])

    def do_GET(self) -> None:
        if key := self.key():
            self.send_object(key)
        elif key is not None:
            asked = {name: value[0] for name, value in parse_qs(urlsplit(self.path).query).items()}
            last, prefix = asked.get("continuation-token", ""), asked.get("prefix", "")
            keys = sorted(key for key in self.objects if key.startswith(prefix) and key > last)
            contents = "".join(f"<Contents><Key>{quote(key)}</Key></Contents>" for key in keys[:1])
            more = f"<NextContinuationToken>{keys[0]}</NextContinuationToken>" if keys[1:] else ""
            text = f"<IsTruncated>{str(bool(more)).lower()}</IsTruncated>{more}{contents}<EncodingType>url</EncodingType>"
            self.say(200, f'<ListBucketResult xmlns="{self.space}">{text}</ListBucketResult>'.encode())


@contextmanager
def mock(_: Path, tls: ssl.SSLContext | None = None, **state: object) -> Iterator[str]:
    empty = {"objects": {}, "uploads": {}, "asked": [], "refusals": [], "late_errors": []}
    server = ThreadingHTTPServer(("127.0.0.1", 0), type("Store", (Mock,), empty | state))
    if tls:
        server.socket = tls.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, args=[0.02]).start()
    try:
        yield f"{'https' if tls else 'http'}://127.0.0.1:{server.server_port}"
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
        wait_until(answers, "the store answers")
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
    clean = {name: value for name, value in os.environ.items() if not name.startswith("AWS_") and not name.upper().endswith("_PROXY")}
    done = subprocess.run(command, env=clean | known | environment, capture_output=True, text=True, timeout=6 * CEILING)
    return done.returncode, json.loads(done.stdout or done.stderr)


@pytest.fixture
def seal(cluster: Cluster, tmp_path: Path) -> str:
    """The public key for backups, whose private key is in the file `key`."""
    code, said = xmpp(cluster, f"backup key {tmp_path / 'key'}", "")
    assert code == 0, said
    return said["recipient"]


def test_the_newest_backups_are_kept_and_the_last_one_is_found(cluster: Cluster, store: str, seal: str, tmp_path: Path) -> None:
    place, made = f"s3://{BUCKET}/xmpp/demo", []
    for _ in range(3):
        code, said = xmpp(cluster, f"backup --recipient {seal} --keep 2 {place}", store)
        assert code == 0, said
        made.append(said)
    assert [one.get("removed") for one in made] == [None, None, [made[0]["place"].rsplit("/", 1)[1]]]
    for name in (place, made[2]["place"]):
        code, found = xmpp(cluster, f"backup show --identity {tmp_path / 'key'} {name}", store)
        assert (code, found["made"], found["cluster"]) == (0, made[2]["made"], made[2]["cluster"]), found


def test_each_cause_of_a_failure_has_its_own_words(cluster: Cluster, store: str, seal: str) -> None:
    place = f"backup --recipient {seal} s3://{BUCKET}/xmpp"
    cases = [
        (place.replace(BUCKET, "missing"), {}, "there is no bucket missing"),
        (f"backup show s3://{BUCKET}/nothing", {}, "no backup was found"),
        (place, {"AWS_SECRET_ACCESS_KEY": ""}, "no credentials"),
        (place, {"AWS_ENDPOINT_URL": "http://127.0.0.1:1"}, "refused"),
        (place, {"AWS_ENDPOINT_URL": store.replace("http", "https")}, "http://"),
        (place, {"AWS_ENDPOINT_URL": "store"}, "--endpoint"),
        (place, {"AWS_SECRET_ACCESS_KEY": "wrong"}, "does not accept the credentials"),
    ]
    # Side by side, because some wait for their retries.
    with ThreadPoolExecutor(len(cases)) as threads:
        answers = list(threads.map(lambda case: xmpp(cluster, case[0], store, **case[1]), cases))
    for (_, _, words), (code, said) in zip(cases, answers, strict=True):
        assert code == 1 and words in said["message"] + said["fix"], said


def test_a_busy_store_is_asked_again_and_a_refusal_is_quoted(cluster: Cluster, seal: str, tmp_path: Path) -> None:
    objects, refusals = {}, [(503, b"<Error><Code>SlowDown</Code></Error>"), (500, b""), (429, b"")]
    line = f"backup --recipient {seal} s3://{BUCKET}/xmpp"
    with mock(tmp_path, objects=objects, refusals=refusals, space="http://doc.s3.amazonaws.com/2006-03-01") as store:
        code, said = xmpp(cluster, line, store)
        assert (code, len(objects), refusals) == (0, 1, []), said
        refusals.append((403, b"<Error><Code>QuotaExceeded</Code><Message>the plan is used up</Message></Error>"))
        code, said = xmpp(cluster, line, store)
        assert code == 1 and "QuotaExceeded: the plan is used up" in said["message"], said


@pytest.mark.parametrize("readable", [True, False])
def test_a_backup_that_is_stored_despite_an_error_is_stored_once(cluster: Cluster, seal: str, tmp_path: Path, readable: bool) -> None:
    objects, refusals = {}, [(400, b"<Error><Code>RequestTimeout</Code></Error>")] * 2
    with mock(tmp_path, objects=objects, refusals=refusals, late_errors=[500] * 3, readable=readable) as store:
        made = [xmpp(cluster, f"backup --recipient {seal} --keep 2 s3://{BUCKET}/xmpp", store) for _ in range(3)]
    assert [code for code, _ in made] == [0] * 3, made
    assert [f"s3://{BUCKET}/{key}" for key in objects] == [said["place"] for _, said in made[1:]]


def test_a_name_that_another_backup_has_just_taken_is_not_overwritten(cluster: Cluster, seal: str, tmp_path: Path) -> None:
    asked = []
    with mock(tmp_path, asked=asked, refusals=[(412, b"<Error><Code>PreconditionFailed</Code></Error>")]) as store:
        code, said = xmpp(cluster, f"backup --recipient {seal} s3://{BUCKET}/xmpp", store)
    taken, free = [url for method, url, headers in asked if method == "PUT" and headers["If-None-Match"] == "*"]
    assert code == 0 and taken < free and said["place"].endswith(free), said


def test_a_proxy_is_asked_for_the_host_of_the_bucket(cluster: Cluster, seal: str, tmp_path: Path) -> None:
    asked = []
    with mock(tmp_path, asked=asked) as proxy:
        # Nothing listens at the store's own address.
        line = f"backup --recipient {seal} --virtual-host s3://{BUCKET}/xmpp"
        code, said = xmpp(cluster, line, "http://localhost:1", HTTP_PROXY=proxy)
    assert code == 0, said
    assert [url.partition("xmpp-")[0] for method, url, _ in asked if method == "PUT"] == [f"http://{BUCKET}.localhost:1/xmpp/"]


def test_a_web_identity_is_exchanged_for_keys(cluster: Cluster, seal: str, tmp_path: Path) -> None:
    authority, tls, asked = Authority(tmp_path), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    tls.load_cert_chain(*authority.issue("store", "IP:127.0.0.1"))
    (tmp_path / "token").write_text("of-the-pod")
    with mock(tmp_path, tls, asked=asked) as store:
        identity = {"AWS_WEB_IDENTITY_TOKEN_FILE": str(tmp_path / "token"), "AWS_ROLE_ARN": "role", "AWS_ENDPOINT_URL_STS": store}
        line = f"backup --recipient {seal} s3://{BUCKET}/xmpp"
        code, said = xmpp(cluster, line, store, AWS_ACCESS_KEY_ID="", AWS_CA_BUNDLE=str(authority.certificate), **identity)
    assert code == 0, said
    (_, exchange, _), *signed = asked
    assert "WebIdentityToken=of-the-pod" in exchange
    assert signed and all("Credential=lent/" in headers["Authorization"] for *_, headers in signed)


@pytest.mark.slow
async def test_a_large_backup_goes_in_parts_and_age_opens_it(harness: Harness, seal: str, tmp_path: Path) -> None:
    need("age")
    async with harness.node() as node:
        sender, bodies = await Stream.component(node, node.bridge("cb")), []
        for name in ("ann", "bob", "cat", "dan"):
            to = node.user(name, "correct horse")
            for _ in range(120):
                bodies.append(base64.b64encode(os.urandom(37_500)))
                sender.send(f"<message from='cb.{node.domain}' to='{to}' type='chat'><body>{bodies[-1].decode()}</body></message>")
            assert await sender.fence(f"cb.{node.domain}", node.domain) == [], "all of them wait"
        objects, asked = {}, []
        with mock(tmp_path, objects=objects, asked=asked, late_errors=[500]) as store:
            code, said = xmpp(node, f"backup --recipient {seal} s3://{BUCKET}/xmpp", store)
    assert code == 0, said
    assert sum("partNumber" in url for _, url, _ in asked) == 2, said
    (backup,) = objects.values()
    command = ["age", "--decrypt", "--identity", tmp_path / "key"]
    opened = subprocess.run(command, input=backup.split(b"\n", 2)[2], capture_output=True, check=True, timeout=CEILING).stdout
    assert set(re.findall(rb"<body>(.*?)</body>", gzip.decompress(opened))) == set(bodies)
