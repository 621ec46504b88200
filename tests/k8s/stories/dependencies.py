"""What a manifest names: an issuer, a bucket, a proxy and PostgreSQL. They run on this machine, and pods reach them through Services.

The mocks only show that a connection arrives. The system tests check the protocols.
"""

import base64
import json
import os
import select
import shutil
import signal
import socket
import ssl
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import cache
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

import pytest
from clusters import CHANGE
from pki import Authority
from pods import POD, container
from strict import allowance

from bed import Bed, eventually, ready, run

#: The port of the pod behind each Service. No URL names it, so a policy that knows only the URL's port blocks it.
TARGET = 7443
NOBODY = 65534


@cache
def machine() -> str:
    """The address of this machine in the network of the Nodes."""
    addresses = Bed().read("nodes")[0]["status"]["addresses"]
    with socket.socket(type=socket.SOCK_DGRAM) as probe:
        # This sends nothing.
        probe.connect((next(it["address"] for it in addresses if it["type"] == "InternalIP"), 9))
        return probe.getsockname()[0]


def host_of(name: str) -> str:
    return f"{name}.{name}-e2e.svc"


@contextmanager
def service(bed: Bed, name: str, port: int, behind: int) -> Iterator[str]:
    """The Service `host_of(name)`, whose pod forwards to the port `behind` of this machine. Yields its address.

    It has a namespace to itself, because the operator opens the whole namespace of a Service.
    """
    namespace, labels = f"{name}-e2e", {"app": name}
    bed.kubectl("delete", "namespace", namespace, "--ignore-not-found", within=CHANGE)
    bed.make_namespace(namespace)

    forwarder = container("tools", f"/bin/busybox nc -ll -p {TARGET} -e /bin/busybox nc {machine()} {behind}".split())
    pod = {"securityContext": POD, "containers": [forwarder], "terminationGracePeriodSeconds": 0}
    head = {"apiVersion": "v1", "metadata": {"namespace": namespace, "name": name, "labels": labels}}
    bed.apply(
        allowance(namespace, name, labels, incoming=[TARGET], outgoing=[behind]),
        head | {"kind": "Service", "spec": {"selector": labels, "ports": [{"port": port, "targetPort": TARGET}]}},
        head | {"kind": "Pod", "spec": pod},
    )
    try:
        eventually(lambda: ready(bed.read("pod", name, namespace=namespace)), f"{name} runs", within=CHANGE)
        yield bed.read("service", name, namespace=namespace)["spec"]["clusterIP"]
    finally:
        bed.kubectl("delete", "namespace", namespace, "--wait=false")


class Server(ThreadingHTTPServer):
    """A mock at a free port. It speaks TLS once it has a certificate."""

    def __init__(self, handler: type[BaseHTTPRequestHandler]) -> None:
        super().__init__((machine(), 0), handler)
        self.tls: ssl.SSLContext | None = None
        #: Of a bucket: the content of each key.
        self.objects: dict[str, bytes] = {}
        #: Of a proxy: the port of this machine for each HOST:PORT. It refuses all others.
        self.routes: dict[str, int] = {}
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def certify(self, authority: Authority, names: str) -> None:
        name = f"server-{self.server_port}"
        authority.issue(name, names)
        self.tls = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
        self.tls.load_cert_chain(*(authority.certificate.with_name(f"{name}.{end}") for end in ("crt", "key")))

    def finish_request(self, request: socket.socket, client_address: tuple) -> None:
        with suppress(OSError), self.tls.wrap_socket(request, server_side=True) if self.tls else request as stream:
            super().finish_request(stream, client_address)

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def answer(self, status: int, body: bytes = b"", headers: dict[str, str] | None = None) -> None:
        self.send_response(status)
        for name, value in ((headers or {}) | {"Content-Length": str(len(body))}).items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Issuer(Handler):
    """An OpenID Connect issuer under whichever name it is called."""

    #: The base point of Ed25519, which is a valid public key.
    KEY = base64.urlsafe_b64encode(b"\x58" + b"\x66" * 31).decode().rstrip("=")

    def do_GET(self) -> None:
        url = f"https://{self.headers['Host']}"
        pages = {
            "/.well-known/openid-configuration": {"issuer": url, "jwks_uri": f"{url}/keys"},
            "/keys": {"keys": [{"kty": "OKP", "crv": "Ed25519", "kid": "1", "x": self.KEY}]},
        }
        self.answer(200 if self.path in pages else 404, json.dumps(pages.get(self.path)).encode())


class Proxy(Handler):
    def do_CONNECT(self) -> None:
        self.close_connection = True
        if self.path not in self.server.routes:
            self.answer(403)
            return

        with socket.create_connection((machine(), self.server.routes[self.path])) as far:
            self.send_response(200)
            self.end_headers()
            other = {far: self.connection, self.connection: far}
            while (readable := select.select(other, [], [], CHANGE)[0]) and (data := readable[0].recv(65536)):
                other[readable[0]].sendall(data)


class Bucket(Handler):
    """A private bucket of any name. It demands a signature, but does not verify it."""

    def serve(self) -> None:
        url, objects = urlsplit(self.path), self.server.objects
        key, query = unquote(url.path[1:]).partition("/")[2], dict(parse_qsl(url.query))
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))

        if "X-Amz-Signature" not in query and "Authorization" not in self.headers:
            self.answer(403, b"<Error><Code>AccessDenied</Code></Error>")
        elif self.command == "PUT":
            objects[key] = body
            self.answer(200, headers={"ETag": '"1"'})
        elif self.command == "DELETE":
            objects.pop(key, None)
            self.answer(204)
        elif not key:
            self.list(query.get("prefix", ""))
        elif key in objects:
            self.read(objects[key], query)
        else:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")

    do_GET = do_HEAD = do_PUT = do_DELETE = serve

    def list(self, prefix: str) -> None:
        entry = "<Contents><Key>{}</Key><Size>{}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
        entries = (entry.format(key, len(it)) for key, it in sorted(self.server.objects.items()) if key.startswith(prefix))
        self.answer(200, f"<ListBucketResult>{''.join(entries)}</ListBucketResult>".encode())

    def read(self, content: bytes, query: dict[str, str]) -> None:
        headers = {name.removeprefix("response-"): it for name, it in query.items() if name.startswith("response-")}
        headers |= {"ETag": '"1"', "Last-Modified": "Thu, 01 Jan 2026 00:00:00 GMT"}
        if "Range" not in self.headers:
            self.answer(200, content, headers)
            return

        first, last = self.headers["Range"].removeprefix("bytes=").split("-")
        offsets = range(len(content))
        part = offsets[int(first) : int(last) + 1 if last else None] if first else offsets[-int(last) :]
        headers["Content-Range"] = f"bytes {part.start}-{part.stop - 1}/{len(content)}"
        self.answer(206, content[part.start : part.stop], headers)


@contextmanager
def postgresql(password: str) -> Iterator[int]:
    """Debian's PostgreSQL, with the user and the database `postgres`. Yields its port. It refuses to run as root."""
    initdb = max(Path("/usr/lib/postgresql").glob("*/bin/initdb"), default=shutil.which("initdb"))
    if initdb is None:
        pytest.skip("postgresql is not installed")
    programs = Path(initdb).resolve().parent
    unprivileged = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"] if os.getuid() == 0 else []

    with tempfile.TemporaryDirectory(prefix="postgres-", dir="/tmp") as folder:
        Path(folder, "password").write_text(password)
        if unprivileged:
            os.chown(folder, NOBODY, NOBODY)
        inside = [*unprivileged, "env", "-C", folder, "PGDATA=data"]
        run(*inside, programs / "initdb", "--no-sync", "--no-locale", "--encoding=UTF8", "--username=postgres", "--pwfile=password")
        Path(folder, "data/pg_hba.conf").write_text("host all all all scram-sha-256\n")

        with socket.create_server((machine(), 0)) as free:
            port = free.getsockname()[1]
        with subprocess.Popen([*inside, programs / "postgres", "-F", "-h", machine(), "-p", str(port), "-k", ""]) as server:
            try:
                eventually(lambda: run(programs / "pg_isready", "-h", machine(), "-p", str(port)), "PostgreSQL is ready", within=CHANGE)
                yield port
            finally:
                server.send_signal(signal.SIGQUIT)
