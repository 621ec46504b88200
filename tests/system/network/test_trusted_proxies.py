"""Real nginx and HAProxy report the addresses of clients, and a node says why it keeps clients out (docs/how-to/proxies.md)."""

import asyncio
import copy
import http.client
import re
import socket
import subprocess
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from websockets.asyncio.client import connect
from websockets.exceptions import InvalidStatus

import diagnosis
from harness import CEILING, SASL, Ended, Harness, Node, Stream, client_header, encoded, eventually, need, trusting

PAGE = Path(__file__).resolve().parents[3] / "docs/how-to/proxies.md"
#: Addresses on loopback: of the proxy, of a tab with an old password, and of its user's phone.
PROXY, STALE, PHONE = "127.0.9.1", "127.0.9.2", "127.0.9.3"
PASSWORD = "correct horse"


def settings(port: int, more: str = "") -> str:
    listen = f'websocket_listen = "127.0.0.1:{port + 5}"\nhttp_listen = "127.0.0.1:{port + 6}"'
    return f'{listen}\nplain = true\ntrusted_proxies = ["{PROXY}"]\n{more}'


@asynccontextmanager
async def running(command: list[str | Path], port: int) -> AsyncIterator[None]:
    need(command[0])
    with subprocess.Popen(command) as process:
        try:
            await eventually(lambda: socket.create_connection((PROXY, port)).close() is None, "the proxy listens")
            yield
        finally:
            process.terminate()


def nginx(node: Node, port: int, scheme: str) -> list[str | Path]:
    """With the settings of the page, at `port + 9`."""
    (text,) = re.findall("```nginx\n(.*?)```", PAGE.read_text(), re.DOTALL)
    text = re.sub(r"xmpp.\.example\.test:5443", f"127.0.0.1:{port + (5 if scheme == 'https' else 6)}", text)
    text = text.replace("/etc/ssl/xmpp-ca.crt", str(node.ca)).replace("/etc/ssl/web.", f"{node.directory}/component.")
    text = text.replace("listen 443", f"listen {PROXY}:{port + 9}").replace("https://", f"{scheme}://")
    paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    whole = f"daemon off; pid pid; events {{}} http {{ access_log off; proxy_bind {PROXY}; {paths} {text} }}"
    (node.directory / "nginx.conf").write_text(whole)
    return ["nginx", "-p", node.directory, "-c", "nginx.conf", "-e", "stderr"]


async def browse(node: Node, at: tuple[str, int], source: str, password: str, claims: str = "", tls: bool = True) -> str:
    """What a browser at `source` is told when it logs in as ann. It `claims` to come from another address."""
    options = {"ssl": trusting(node.ca), "server_hostname": node.domain} if tls else {}
    url = "%s://%s:%d/xmpp-websocket" % ("wss" if tls else "ws", *at)
    headers = {"X-Forwarded-For": claims} if claims else {}
    async with connect(url, subprotocols=["xmpp"], proxy=None, local_addr=(source, 0), additional_headers=headers, **options) as tab:
        await tab.send(f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{node.domain}' version='1.0'/>")
        for _ in range(2):
            await tab.recv()
        message = encoded("\0ann\0" + password)
        await tab.send(f"<auth xmlns='{SASL}' mechanism='PLAIN'>{message}</auth>")
        return await tab.recv()


def refused(node: Node) -> dict[str, dict]:
    return {one["cause"]: one for one in node.xmpp("status").get("client_refusals", [])}


@pytest.mark.judge("nginx")
@pytest.mark.parametrize("scheme", ["https", "http"])
async def test_behind_nginx_a_stale_tab_delays_only_its_own_address(harness: Harness, scheme: str) -> None:
    async with harness.node(clients=settings(harness.port)) as node:
        node.user("ann", PASSWORD)
        front = (PROXY, harness.port + 9)
        async with running(nginx(node, harness.port, scheme), front[1]):
            while "too_many_failures" not in refused(node):
                assert "<success" not in await browse(node, front, STALE, "old", claims=PHONE)
            assert "<success" in await browse(node, front, PHONE, PASSWORD)
        assert refused(node)["too_many_failures"]["from"] == STALE
        log = (harness.directory / "node.log").read_text()
        assert STALE in log and PROXY not in log


async def test_nobody_else_is_believed_or_served_without_tls(harness: Harness) -> None:
    async with harness.node(clients=settings(harness.port, 'proxy_protocol = ["direct_listen"]')) as node:
        node.user("ann", PASSWORD)
        while "too_many_failures" not in refused(node):
            await browse(node, ("127.0.0.1", harness.port + 5), STALE, "old", claims=PHONE)
        with pytest.raises(InvalidStatus, match="403"):
            await browse(node, ("127.0.0.1", harness.port + 6), STALE, PASSWORD, claims=PROXY, tls=False)
        with socket.create_connection(node.client_direct, CEILING, (STALE, 0)) as peer:
            peer.sendall(f"PROXY TCP4 {PHONE} 127.0.0.1 4711 5221\r\n".encode())
            await eventually(lambda: "proxy_protocol" in refused(node), "the header is refused")
        assert {cause: one["from"] for cause, one in refused(node).items()} == dict.fromkeys(
            ["proxy_protocol", "untrusted_proxy", "too_many_failures"], STALE
        )
        check = http.client.HTTPConnection("127.0.0.1", harness.port + 6, timeout=CEILING)
        check.request("GET", "/")
        assert check.getresponse().status == 200


@pytest.mark.judge("HAProxy")
@pytest.mark.parametrize("version", ["send-proxy", "send-proxy-v2"])
async def test_behind_haproxy_each_port_limits_the_real_address(harness: Harness, version: str) -> None:
    more = 'proxy_protocol = ["listen", "direct_listen", "websocket_listen"]\n[limits]\nconnections_per_address = 1'
    clients = settings(harness.port, more)
    async with harness.node(component=f'trusted_proxies = ["{PROXY}"]', clients=clients) as node:
        binds = "".join(f"  bind {PROXY}:{harness.port + at}\n" for at in (0, 1, 2, 5))
        times = "".join(f"  timeout {kind} 30s\n" for kind in ("connect", "client", "server"))
        configuration = harness.directory / "haproxy.cfg"
        configuration.write_text(f"listen xmpp\n  mode tcp\n{binds}{times}  server one 127.0.0.1 source {PROXY} {version}\n")
        front = copy.copy(node)
        front.component, front.client, front.client_direct = ((PROXY, harness.port + at) for at in range(3))
        jid, bridge = node.user("ann", PASSWORD), node.bridge("cb")
        async with running(["haproxy", "-db", "-f", configuration], harness.port):
            # All are open at once, and would exceed the limit if any two had the address of the proxy.
            await Stream.component(front, bridge, source="127.0.9.10")
            await Stream.user(front, jid, PASSWORD, source="127.0.9.11")
            reader, writer = await asyncio.open_connection(*front.client, local_addr=("127.0.9.12", 0))
            writer.write(client_header(node.domain).encode())
            await reader.readuntil(b"<starttls")
            assert "<success" in await browse(node, (PROXY, harness.port + 5), "127.0.9.13", PASSWORD)
            for source in ("127.0.9.11", "127.0.9.12"):
                with pytest.raises(OSError):
                    await Stream.dial(front, source=source)
                assert refused(node)["limit"]["from"] == source
            writer.close()


async def test_the_log_and_the_doctor_say_why_clients_stay_out(harness: Harness) -> None:
    async with harness.node(clients=settings(harness.port)) as node:
        for _ in range(20):
            stream = await Stream.dial(node)
            stream.domain = "other.test"
            with pytest.raises(Ended):
                await stream.begin()
                await stream.next()
        with socket.create_connection(("127.0.0.1", harness.port + 5), CEILING) as peer:
            peer.sendall(b"GET /xmpp-websocket HTTP/1.1\r\nHost: example.test\r\n\r\n")
            await eventually(lambda: "missing_tls" in refused(node), "plain HTTP is noticed")
        assert refused(node)["unknown_domain"]["count"] == 20
        lines = [line for line in (harness.directory / "node.log").read_text().splitlines() if "a connection is refused" in line]
        assert 0 < sum("other.test" in line for line in lines) < 20 and any("missing_tls" in line for line in lines), lines
        report = diagnosis.run(harness.binaries, "--socket", node.socket, "doctor", "--dns", node.cluster.dns)
        found = {one["object"]: (one["severity"], "other.test" in one["what"]) for one in report.refusals}
        assert found == {"cause unknown_domain": ("warning", True), "cause missing_tls": ("notice", False)}


async def test_a_wrong_path_and_a_skipped_starttls_leave_their_causes(harness: Harness) -> None:
    async with harness.node(clients=settings(harness.port)) as node:
        upgrade = "GET /ws?token=secret HTTP/1.1\r\nHost: example.test\r\nSec-WebSocket-Key: a2V5\r\n\r\n"
        login = client_header(node.domain) + "<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'/>"
        for port, text, cause in ((harness.port + 6, upgrade, "upgrade"), (node.client[1], login, "missing_tls")):
            with socket.create_connection(("127.0.0.1", port), CEILING) as peer:
                peer.sendall(text.encode())
                await eventually(lambda cause=cause: cause in refused(node), cause)
            assert "secret" not in refused(node)[cause]["detail"]
