"""Browsers behind nginx and Traefik, with the settings that docs/how-to/proxies.md shows."""

import asyncio
import http.client
import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

import foreign
from harness import CEILING, Cluster, eventually
from raw_client.protocol import trusting
from test_websocket import logged_in, reads_on, strophe, url  # noqa: F401

pytestmark = [pytest.mark.slow, pytest.mark.harms]

PAGE = Path(__file__).resolve().parents[3] / "docs/how-to/proxies.md"
#: After so many seconds of silence, nginx closes a connection by default.
SILENCE = 60


def documented(language: str, cluster: Cluster, port: int) -> str:
    """A block of the page's part for hosts, with the addresses and files of this cluster."""
    on_hosts, _ = PAGE.read_text().split("\n## On Kubernetes\n")
    (text,) = re.findall(f"```{language}\n(.*?)```", on_hosts, re.DOTALL)
    for node in cluster.nodes:
        text = text.replace(f"{node.name}.example.test:5443", "%s:%d" % node.websocket)
    text = text.replace("/etc/ssl/xmpp-ca.crt", cluster.ca).replace("/etc/ssl/web.", f"{cluster.nodes[0].directory}/component.")
    return text.replace("listen 443", f"listen 127.0.0.1:{port}")


def nginx(cluster: Cluster, port: int, directory: Path) -> list[str]:
    return nginx_with(documented("nginx", cluster, port), directory)


def nginx_with(server: str, directory: Path) -> list[str]:
    paths = "".join(f"{kind}_temp_path {kind};" for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    settings = f"daemon off; pid pid; events {{}} http {{ access_log off; {paths} {server} }}"
    (directory / "nginx.conf").write_text(settings)
    return ["nginx", "-p", str(directory), "-c", "nginx.conf", "-e", "stderr"]


def traefik(cluster: Cluster, port: int, directory: Path) -> list[str]:
    (directory / "xmpp.yaml").write_text(documented("yaml", cluster, port))
    offline = ["--global.checkNewVersion=false", "--global.sendAnonymousUsage=false"]
    return ["traefik", *offline, f"--entryPoints.web.address=127.0.0.1:{port}", f"--providers.file.filename={directory}/xmpp.yaml"]


@pytest.fixture(params=[nginx, traefik])
def proxy(request: pytest.FixtureRequest, cluster: Cluster, free_ports: int, tmp_path: Path) -> Iterator[tuple[str, int]]:
    """The address of a proxy in front of all nodes."""
    command = request.param(cluster, free_ports, tmp_path)
    foreign.need(command[0])
    with subprocess.Popen(command) as process:
        yield "127.0.0.1", free_ports
        process.terminate()


@pytest.mark.ceiling(240)
async def test_browsers_find_the_websocket_outlive_a_node_and_may_be_silent(
    cluster: Cluster, rooms: str, proxy: tuple[str, int], strophe: Path, tmp_path: Path  # noqa: F811
) -> None:
    def fetched(name: str) -> str:
        asking = http.client.HTTPSConnection(*proxy, context=trusting(cluster.ca), timeout=CEILING)
        asking.request("GET", f"/.well-known/{name}")
        return asking.getresponse().read().decode()

    await cluster.whole()
    await eventually(lambda: url(proxy) in fetched("host-meta"), "the proxy answers")
    assert json.loads(fetched("host-meta.json"))["links"][0]["href"] == url(proxy)
    await reads_on(cluster, f"hall@{rooms}", strophe, [url(proxy)], tmp_path / "log")
    # It answers no ping of XMPP, so the stream asks it only once, after 30 s.
    silent = await logged_in(cluster, proxy)
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(silent.wait_closed(), 30 + SILENCE + 5)
    await silent.close()
