"""The receiver of a webhook, on loopback."""

import json
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from standardwebhooks import Webhook

from node import Json

PRIVATE = "only for the receiver"


@dataclass(frozen=True)
class Post:
    path: str
    headers: dict[str, str]
    body: bytes
    #: What the receiver has answered.
    status: int | None

    def json(self) -> Json:
        return json.loads(self.body)


class Receiver(ThreadingHTTPServer):
    """Answers with `status`, or hangs up if that is `None`. The paths in `missing` get 404."""

    def __init__(self, pair: tuple[Path, Path] | None) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.status: int | None = 200
        self.missing: set[str] = set()
        self.max_bytes = 1 << 20
        #: If set, it accepts only requests with a valid signature.
        self.verifier: Webhook | None = None
        self.posts: list[Post] = []
        self.url = f"{'https' if pair else 'http'}://127.0.0.1:{self.server_port}/api"

        if pair:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*pair)
            self.socket = context.wrap_socket(self.socket, server_side=True)

    def accepted(self) -> list[Post]:
        return [it for it in self.posts if it.status == 200]

    def events(self) -> list[Json]:
        """The first delivery of each event, in the order of arrival."""
        return list({event["id"]: event for post in self.accepted() for event in post.json()["events"]}.values())


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Receiver

    def handle(self) -> None:
        # Tests kill the sender.
        with suppress(OSError):
            super().handle()

    def do_POST(self) -> None:
        length = int(self.headers["content-length"])
        body = self.rfile.read(length)
        if len(body) < length:
            raise ConnectionResetError
        if self.server.verifier:
            self.server.verifier.verify(body, dict(self.headers))

        status = 404 if self.path in self.server.missing else self.server.status
        if length > self.server.max_bytes:
            status = 413
        self.server.posts.append(Post(self.path, dict(self.headers), body, status))
        if status is None:
            raise ConnectionAbortedError

        self.send_response(status)
        self.send_header("Location", "/elsewhere")
        self.send_header("Content-Length", str(len(PRIVATE)))
        self.end_headers()
        self.wfile.write(PRIVATE.encode())

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def receiving(pair: tuple[Path, Path] | None = None) -> Iterator[Receiver]:
    """With a certificate and its key, it serves HTTPS."""
    with Receiver(pair) as receiver:
        threading.Thread(target=receiver.serve_forever, args=[0.05], daemon=True).start()
        try:
            yield receiver
        finally:
            receiver.shutdown()
