"""Certificates by ACME from Pebble, on the closed network. The directory is always named, and no route leads to a public CA."""

import json
import socket
import ssl
import threading
from collections.abc import Callable, Iterator
from datetime import UTC, datetime, timedelta
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from conftest import binaries
from foreign import need
from hosts import Host
from internet import HUB, Internet
from sites import Ours, Site
from waiting import CEILING, wait_until

DOMAIN, CHAT, ROOMS, MORE_ROOMS = "example.test", "chat.example.test", "conference.example.test", "rooms.example.test"
BRIDGE = f"cb1.{DOMAIN}"
DIRECTORY, STREAMS = "https://ca.test/directory", "http://etherx.jabber.org/streams"
#: The status, the headers and the body for a path.
Answer = Callable[[str], tuple[int, dict[str, str], bytes]]


def serve(net: Internet, host: Host, port: int, answer: Answer, tls: ssl.SSLContext | None = None) -> None:
    """A web server of a host, in a thread of this process."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            status, headers, body = answer(self.path)
            self.send_response(status)
            for header in (headers | {"Content-Length": str(len(body))}).items():
                self.send_header(*header)
            self.end_headers()
            self.wfile.write(body)

    server = ThreadingHTTPServer((host.address, port), Handler, bind_and_activate=False)
    server.socket.close()
    listener = net.socket(host)
    listener.bind((host.address, port))
    listener.listen()
    server.socket = tls.wrap_socket(listener, server_side=True) if tls else listener
    threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
    net.stack.callback(server.server_close)
    net.stack.callback(server.shutdown)


def connect(net: Internet, address: str, port: int, source: Host | None = None) -> socket.socket:
    connection = net.socket(source)
    connection.settimeout(CEILING)
    connection.connect((address, port))
    return connection


def get(connection: socket.socket, host: str, path: str) -> bytes:
    client = HTTPConnection(host)
    client.sock = connection
    with connection:
        client.request("GET", path)
        return client.getresponse().read()


class Pebble:
    """The CA. Pebble has no renewal information (RFC 9773), so a second server offers its directory, with that if `suggests`."""

    def __init__(self, net: Internet, suggests: bool, **settings: int) -> None:
        need("pebble")
        self.net, self.host, self.log, self.suggests = net, net.host("ca"), net.directory / "pebble.log", suggests
        #: The paths that were requested from the second server, and those of the certificates that are due.
        self.asked, self.due = [], set()
        certificate, key = net.certificate("ca.test")
        settings |= {"listenAddress": ":14000", "managementListenAddress": ":15000", "httpPort": 80, "tlsPort": 443}
        settings |= {"certificate": str(certificate), "privateKey": str(key)}
        (config := net.directory / "pebble.json").write_text(json.dumps({"pebble": settings}))
        # A real CA neither sleeps before a validation nor rejects valid nonces at random. Let's Encrypt reuses valid authorizations.
        self.host.environment |= {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0", "PEBBLE_AUTHZREUSE": "100"}
        net.publish("ca", [f"ca.test. A {self.host.address}"])
        net.stack.enter_context(self.host.running("pebble", "-strict", "-config", config, "-dnsserver", f"{HUB}:53", log=self.log))
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificate, key)
        serve(net, self.host, 443, self.answer, tls)

    def get(self, port: int, path: str) -> bytes:
        trust = ssl.create_default_context(cafile=self.net.ca)
        return get(trust.wrap_socket(connect(self.net, self.host.address, port), server_hostname="ca.test"), f"ca.test:{port}", path)

    def root(self) -> str:
        return wait_until(lambda: self.get(15000, "/roots/0").decode(), "Pebble starts")

    def answer(self, path: str) -> tuple[int, dict[str, str], bytes]:
        self.asked.append(path)
        if path == "/directory":
            more = {"renewalInfo": "https://ca.test/renewal"} if self.suggests else {}
            return 200, {}, json.dumps(json.loads(self.get(14000, "/dir")) | more).encode()
        start = datetime.now(UTC) + timedelta(days=-2 if path in self.due else 30)
        window = {"start": start.isoformat(), "end": (start + timedelta(days=1)).isoformat()}
        return 200, {"Retry-After": "21600"}, json.dumps({"suggestedWindow": window}).encode()

    def orders(self) -> int:
        return self.log.read_text().count("Added order")


class Cluster(Ours):
    """Three members after `xmpp init --acme`. No name has an address yet."""

    def __init__(self, net: Internet) -> None:
        Site.__init__(self, net, DOMAIN, [net.host(f"xmpp{number}") for number in (1, 2, 3)])
        self.program, self.down = binaries() / "xmpp", set()
        net.stack.callback(self._end)
        refused = self.run("init", DOMAIN, f"--acme={DIRECTORY}")
        assert refused.returncode == 2 and "--accept-terms" in refused.stderr and not (self.hosts[0].directory / "node.toml").exists()
        self.printed = self.text("init", DOMAIN, f"--acme={DIRECTORY}", "--accept-terms")
        (invitation,) = (line.split()[2] for line in self.printed.splitlines() if line.startswith("xmpp join "))
        for host in self.hosts[1:]:
            self.text("join", invitation, on=host)

    def names(self, *command: str, on: Host | None = None) -> dict[str, dict]:
        done = self.run("-o", "json", "acme", *(command or ["show"]), on=on)
        assert done.stdout, done.stderr
        return {it["name"]: it for it in json.loads(done.stdout)["status"]["names"]}

    def leader(self) -> Host:
        name = wait_until(lambda: (json.loads(self.run("-o", "json", "status").stdout)["leader"] or {}).get("name"), "there is a leader")
        return next(host for host in self.hosts if host.name == name)

    def serial(self, host: Host, port: int, name: str, trusted: str) -> str:
        """Of the certificate at a port, which must be valid. A member may need a moment to apply it."""

        def shake_hands() -> str:
            with connect(self.internet, host.address, port) as plain:
                if port == 5222:
                    plain.sendall(f"<stream:stream xmlns='jabber:client' xmlns:stream='{STREAMS}' to='{name}' version='1.0'>".encode())
                    plain.sendall(b"<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>")
                    read = b""
                    while not (b"<proceed" in read and read.endswith(b">")):
                        assert (more := plain.recv(4096)), read
                        read += more
                with ssl.create_default_context(cadata=trusted).wrap_socket(plain, server_hostname=name) as secured:
                    return secured.getpeercert()["serialNumber"]

        return wait_until(shake_hands, f"{host.name}:{port} has a certificate for {name}", CEILING)


@pytest.fixture
def net(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Internet]:
    with Internet.closed(Path(tmp_path_factory.mktemp("acme"))) as closed:
        yield closed


def test_each_name_gets_and_renews_its_certificate_while_leaders_die(net: Internet) -> None:
    ca, web = Pebble(net, suggests=True), net.host("www")
    cluster = Cluster(net)
    public, own = ca.root(), (cluster.hosts[0].directory / "domain-ca.crt").read_text()
    redirect = f"return 301 http://{CHAT}$request_uri;"
    assert redirect in cluster.printed
    assert {line.split()[-1] for line in cluster.zone() if line.startswith(f"{ROOMS}. ")} == {it.address for it in cluster.hosts}
    assert not ca.asked, "no name leads to the cluster yet"

    # Only a follower is in DNS. The domain belongs to a web server, and the room service has no address.
    leader = cluster.leader()
    follower = next(it for it in reversed(cluster.hosts) if it is not leader)
    redirects, killing = threading.Event(), threading.Lock()

    def web_site(path: str) -> tuple[int, dict[str, str], bytes]:
        if not redirects.is_set():
            return 404, {}, b""
        if not path.endswith("/xmpp-cluster-check") and killing.acquire(blocking=False):
            cluster.kill(leader)
        return 301, {"Location": f"http://{CHAT}{path}"}, b""

    serve(net, web, 80, web_site)
    net.publish("names", [f"{CHAT}. A {follower.address}", f"{DOMAIN}. A {web.address}"])
    names = cluster.names("retry", on=follower)
    assert {name: "expires" in it for name, it in names.items()} == {CHAT: True, ROOMS: False, DOMAIN: False}, names
    assert "HTTP 404" in names[DOMAIN]["failure"]["cause"] and redirect in names[DOMAIN]["failure"]["fix"]
    assert len({cluster.serial(host, 5443, CHAT, public) for host in cluster.hosts}) == ca.orders() == 1
    cluster.serial(follower, 5221, DOMAIN, own)

    # The leader dies while the CA validates, and the next one finishes the same order.
    redirects.set()
    cluster.names("retry", on=follower)
    wait_until(lambda: "expires" in cluster.names(on=follower)[DOMAIN], "the order is finished")
    assert cluster.down == {leader} and ca.orders() == 2
    cluster.whole()
    (first,) = {cluster.serial(host, port, DOMAIN, public) for host in cluster.hosts for port in (5221, 5222, 5443)}
    cluster.serial(follower, 5223, DOMAIN, own)
    cluster.text("federation", "enable")
    assert cluster.serial(follower, 5270, DOMAIN, public) == first

    # A name that the CA cannot validate keeps its back-off under the next leader, which orders a new name at once.
    failed = cluster.names("enable", "--skip-check")[ROOMS]
    assert "the CA cannot validate the name" in failed["failure"]["cause"] and ca.orders() == 3
    metrics = get(connect(net, "127.0.0.1", 9090, follower), "localhost", "/metrics").decode()
    assert f'xmpp_acme_failing{{name="{ROOMS}"}} 1' in metrics and f'xmpp_acme_certificate_expiry_seconds{{name="{CHAT}"}}' in metrics
    doctor = cluster.run("-o", "json", "doctor", "--trust", follower.directory / "domain-ca.crt", on=follower)
    found = json.loads(doctor.stdout)["findings"]
    about = [(it["code"], it["object"]) for it in found if it["code"].startswith(("acme", "chain", "untrusted", "different"))]
    assert about == [("acme_fails", f"name {ROOMS}")]
    cluster.kill(cluster.leader())
    survivor = cluster.up()[0]
    net.publish("names", [f"{name}. A {survivor.address}" for name in (CHAT, DOMAIN, MORE_ROOMS)])
    wait_until(lambda: cluster.text("room", "service", "add", MORE_ROOMS), "the next leader serves")
    wait_until(lambda: "expires" in cluster.names()[MORE_ROOMS], "the new room service has a certificate")
    assert cluster.names()[ROOMS] == failed and ca.orders() == 4

    # A bridge that federates gets a certificate, which other servers see.
    net.publish("bridge", [f"{BRIDGE}. A {survivor.address}"])
    cluster.text("callbridge", "add", "cb1")
    cluster.run("federation", "set", "--bridge", "cb1")
    wait_until(lambda: "expires" in cluster.names()[BRIDGE], "the bridge has a certificate")
    assert cluster.serial(survivor, 5270, BRIDGE, public) != first and ca.orders() == 5

    # The CA asks for an early renewal.
    ca.due.update(ca.asked)
    assert ROOMS not in cluster.names("enable", "--exclude", ROOMS)
    for host in cluster.up():
        wait_until(lambda it=host: cluster.serial(it, 5221, DOMAIN, public) != first, "the certificate is renewed")

    cluster.text("acme", "disable")
    cluster.serial(survivor, 5221, DOMAIN, own)
    wait_until(lambda: not any(net.listens(host, 80) for host in cluster.up()), "the ports close")
    assert not any("PRIVATE KEY" in log.read_text() for log in cluster.logs())


@pytest.mark.slow
def test_without_a_suggestion_the_next_leader_renews_after_two_thirds_behind_a_proxy(net: Internet) -> None:
    ca, proxy = Pebble(net, suggests=False, certificateValidityPeriod=30), net.host("proxy")
    cluster = Cluster(net)
    public = ca.root()
    serve(net, proxy, 80, lambda path: (200, {}, get(connect(net, cluster.up()[-1].address, 8080), DOMAIN, path)))
    net.publish("names", [f"{DOMAIN}. A {proxy.address}"])
    (issued,) = cluster.names("enable", "--port", "8080", "--exclude", CHAT, "--exclude", ROOMS).values()
    left = datetime.fromisoformat(issued["expires"]) - datetime.fromisoformat(issued["next_attempt"])
    assert abs(left.total_seconds() - 10) < 1 and not net.listens(cluster.hosts[0], 80)
    first = cluster.serial(cluster.hosts[0], 5221, DOMAIN, public)
    cluster.kill(cluster.leader())
    wait_until(lambda: cluster.names()[DOMAIN]["expires"] != issued["expires"], "the certificate is renewed", 6 * CEILING)
    assert cluster.serial(cluster.up()[0], 5221, DOMAIN, public) != first and ca.orders() == 2
