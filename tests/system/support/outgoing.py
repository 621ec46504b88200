"""Outgoing proxies on loopback, Tinyproxy and MicroSocks, and servers that note from where each request came."""

import ssl
import subprocess
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from socket import create_connection

from foreign import need
from waiting import CEILING, wait_until

#: The source addresses of requests.
DIRECT, TINYPROXY, MICROSOCKS = "127.0.0.1", "127.0.0.2", "127.0.0.3"
PASSWORD = "the-password"


@contextmanager
def _running(command: list[str], port: int) -> Iterator[None]:
    need(command[0])
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            wait_until(lambda: create_connection(("127.0.0.1", port), CEILING), f"{command[0]} listens").close()
            yield
        finally:
            process.kill()


@contextmanager
def tinyproxy(directory: Path, port: int) -> Iterator[str]:
    """Yields its URL with the credentials that it requires."""
    config = directory / "tinyproxy.conf"
    config.write_text(f"Listen 127.0.0.1\nPort {port}\nBind {TINYPROXY}\nBasicAuth ann {PASSWORD}\n")
    with _running(["tinyproxy", "-d", "-c", str(config)], port):
        yield f"http://ann:{PASSWORD}@127.0.0.1:{port}"


@contextmanager
def microsocks(port: int) -> Iterator[str]:
    """The same for SOCKS 5. The user's name needs percent-encoding."""
    with _running(["microsocks", "-i", "127.0.0.1", "-p", str(port), "-b", MICROSOCKS, "-u", "ann@corp", "-P", PASSWORD], port):
        yield f"socks5://ann%40corp:{PASSWORD}@127.0.0.1:{port}"


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: "Server"

    def handle(self) -> None:
        # Some clients reject the certificate.
        with suppress(OSError):
            super().handle()

    def serve(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        self.server.requests.append(self)
        self.close_connection = True
        self.server.respond(self)

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = serve

    def answer(self, status: int, body: bytes = b"") -> None:
        self.send_response(status)
        for name, value in {"Content-Type": "application/json", "Content-Length": len(body), "Connection": "close"}.items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class Server(ThreadingHTTPServer):
    """Serves HTTPS with `tls`, and else HTTP. By default, each answer is 404."""

    def __init__(self, tls: ssl.SSLContext | None, respond: Callable[[Handler], None] = lambda it: it.answer(404)) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.respond = respond
        self.requests: list[Handler] = []
        self.url = f"{'https' if tls else 'http'}://127.0.0.1:{self.server_port}"
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()

    def sources(self, part: str = "") -> set[str]:
        """Those of the requests with `part` in their path."""
        return {it.client_address[0] for it in self.requests if part in it.path}


def presenting(pair: tuple[Path, Path]) -> ssl.SSLContext:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*pair)
    return tls
