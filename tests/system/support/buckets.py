"""A private bucket of S3 on loopback: a mock that checks signatures by itself, or SeaweedFS."""

import hashlib
import hmac
import json
import re
import ssl
import subprocess
import threading
import urllib.parse
import urllib.request
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import foreign
from harness import CEILING, wait_until

NAME, KEY_ID, SECRET = "files", "xmpp", "the/right+key"
STAMP = "%Y%m%dT%H%M%SZ"


def signature(method: str, path: str, query: dict[str, str], headers: dict[str, str]) -> str:
    """Signature Version 4 of AWS, for a URL."""
    names, scope = query["X-Amz-SignedHeaders"], query["X-Amz-Credential"].partition("/")[2]
    return sign(method, path, query, headers, (query["X-Amz-Date"], scope, names, "UNSIGNED-PAYLOAD"))


def sign(
    method: str, path: str, query: dict[str, str], headers: dict[str, str], facts: tuple[str, str, str, str], secret: str = SECRET
) -> str:
    """The same for any request. The facts are its time, its scope, the names of the signed headers, and the hash of its content."""
    date, scope, names, payload = facts
    encoded = urllib.parse.urlencode(sorted(query.items()), quote_via=urllib.parse.quote)
    signed = "".join(f"{name}:{headers.get(name, '')}\n" for name in names.split(";"))
    request = "\n".join([method, path, encoded, signed, names, payload])
    key = f"AWS4{secret}".encode()
    for part in scope.split("/"):
        key = hmac.digest(key, part.encode(), "sha256")
    text = "\n".join(["AWS4-HMAC-SHA256", date, scope, hashlib.sha256(request.encode()).hexdigest()])
    return hmac.digest(key, text.encode(), "sha256").hex()


@dataclass
class Bucket:
    """The bucket as its owner has it. Only the mock heeds `is_public` and `is_down`."""

    port: int
    is_public: bool = False
    is_down: bool = False
    objects: dict[str, tuple[str, bytes]] = field(default_factory=dict)

    def settings(self, **changes: str) -> dict[str, str]:
        return {"endpoint": f"http://127.0.0.1:{self.port}", "name": NAME, "access_key_id": KEY_ID, "secret_access_key": SECRET} | changes

    def ask(self, method: str, path: str, body: bytes | None = None, query: dict[str, str] | None = None) -> str:
        host, now = f"127.0.0.1:{self.port}", datetime.now(UTC).strftime(STAMP)
        fields = {"Algorithm": "AWS4-HMAC-SHA256", "Credential": f"{KEY_ID}/{now[:8]}/us-east-1/s3/aws4_request", "Date": now}
        query = (query or {}) | {f"X-Amz-{name}": it for name, it in (fields | {"Expires": "60", "SignedHeaders": "host"}).items()}
        query["X-Amz-Signature"] = signature(method, path, query, {"host": host})
        url, kind = f"http://{host}{path}?{urllib.parse.urlencode(query)}", {"Content-Type": "application/octet-stream"}
        with urllib.request.urlopen(urllib.request.Request(url, body, kind, method=method), timeout=6 * CEILING) as answer:
            return answer.read().decode()

    def paths(self) -> set[str]:
        """Those of all objects; the mock shows only the first two."""
        listed = self.ask("GET", f"/{NAME}/", query={"list-type": "2"})
        return {f"/{NAME}/{key}" for key in re.findall("<Key>(.*?)</Key>", listed)}

    def has_only(self, *paths: str) -> bool:
        found = self.paths()
        assert found == set(paths), found
        return True


class Handler(BaseHTTPRequestHandler):
    def serve(self) -> None:
        bucket, url = self.server.bucket, urllib.parse.urlsplit(self.path)
        query, (name, _, key) = dict(urllib.parse.parse_qsl(url.query)), urllib.parse.unquote(url.path[1:]).partition("/")
        body = self.rfile.read(int(self.headers["content-length"] or 0))
        if bucket.is_down:
            return self.answer(503, b"<Error><Code>SlowDown</Code></Error>")
        if not self.is_signed(url.path, query) and not bucket.is_public:
            return self.answer(403, b"<Error><Code>SignatureDoesNotMatch</Code></Error>")
        if name != NAME:
            return self.answer(404, b"<Error><Code>NoSuchBucket</Code></Error>")
        if self.command == "PUT":
            bucket.objects[key] = self.headers["content-type"] or "binary/octet-stream", body
            return self.answer(200, b"")
        if self.command == "DELETE":
            bucket.objects.pop(key, None)
            return self.answer(204, b"")
        if not key:
            # S3 may give fewer keys than were asked for.
            keys = [it for it in sorted(bucket.objects) if it.startswith(query.get("prefix", ""))][:2]
            contents = "".join(f"<Contents><Key>{it}</Key></Contents>" for it in keys)
            return self.answer(200, f"<ListBucketResult>{contents}</ListBucketResult>".encode())
        if key not in bucket.objects:
            return self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        kind, content = bucket.objects[key]
        named = {name.removeprefix("response-"): value for name, value in query.items() if name.startswith("response-")}
        if span := re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers["range"] or ""):
            first, last = int(span[1]), min(int(span[2]), len(content) - 1)
            return self.answer(206, content[first : last + 1], {"content-range": f"bytes {first}-{last}/{len(content)}"})
        return self.answer(200, content, {"content-type": kind} | named)

    do_GET = do_PUT = do_DELETE = serve

    def is_signed(self, path: str, query: dict[str, str]) -> bool:
        if found := re.search(r"Credential=[^/]+/(.+), *SignedHeaders=(.+), *Signature=(.+)", self.headers["authorization"] or ""):
            facts = self.headers["x-amz-date"], found[1], found[2], self.headers["x-amz-content-sha256"]
            return found[3] == sign(self.command, path, query, self.headers, facts)
        if not (given := query.pop("X-Amz-Signature", None)):
            return False
        end = datetime.strptime(query["X-Amz-Date"], STAMP).replace(tzinfo=UTC) + timedelta(seconds=int(query["X-Amz-Expires"]))
        return given == signature(self.command, path, query, self.headers) and datetime.now(UTC) < end

    def answer(self, status: int, body: bytes, headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in ({"content-length": str(len(body))} | (headers or {})).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def mock(port: int, certificate: tuple[Path, Path] | None = None) -> Iterator[Bucket]:
    with ThreadingHTTPServer(("127.0.0.1", port), Handler) as server:
        if certificate:
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        server.bucket = Bucket(port)
        threading.Thread(target=server.serve_forever, args=[0.02]).start()
        try:
            yield server.bucket
        finally:
            server.shutdown()


@contextmanager
def seaweedfs(port: int, directory: Path) -> Iterator[Bucket]:
    """It takes eight ports from `port` on."""
    foreign.need("micromamba")

    def make(place: Path) -> None:
        foreign.run("micromamba", "create", "--quiet", "--yes", "--prefix", place / "all", "--channel", "conda-forge", "seaweedfs=4.18")

    weed = foreign.made("seaweedfs-4.18", [], make) / "all/bin/weed"
    # Small installations use the owner's key too. The tests need it to create the bucket.
    user = {"name": "xmpp", "credentials": [{"accessKey": KEY_ID, "secretKey": SECRET}], "actions": ["Admin"]}
    directory.mkdir()
    (directory / "users").write_text(json.dumps({"identities": [user]}))
    ports = [f"{server}.port{kind}" for server in ("s3", "master", "volume", "filer") for kind in ("", ".grpc")]
    flags = [f"-{name}={port + at}" for at, name in enumerate(ports)] + ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3.port.iceberg=0"]
    flags += [f"-dir={directory}", "-master.telemetry=false", "-master.volumeSizeLimitMB=64", "-volume.max=16"]
    command = [weed, "server", *flags, "-s3", f"-s3.config={directory}/users"]
    with (directory / "log").open("wb") as log, subprocess.Popen(command, cwd=directory, stdout=log, stderr=log) as process:
        try:
            bucket = Bucket(port)
            wait_until(lambda: [bucket.ask("PUT", f"/{NAME}")], "SeaweedFS has the bucket", within=6 * CEILING)
            # Its first write makes a volume, and the second waits about ten seconds for the others.
            for _ in range(2):
                bucket.ask("PUT", f"/{NAME}/first", bytes(4096))
            bucket.ask("DELETE", f"/{NAME}/first")
            yield bucket
        finally:
            process.kill()
