"""Files in the store (XEP-0363, docs/how-to/files.md), at three nodes."""

import asyncio
import base64
import io
import os
import subprocess
from contextlib import closing
from pathlib import Path

import aiohttp
import pytest
from playwright.async_api import Route

from clients import Client
from harness import CEILING, Cluster, Harness, Stream, eventually, need
from meeting import admin
from test_haproxy import HOST
from test_haproxy import proxy as haproxy  # noqa: F401
from test_proxies import nginx
from uploads import NS, PART, PASSWORD, Web, person, slot
from web import LOOPBACK_ONLY, browser

PIXEL = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAEhQGAhKmMIQAAAABJRU5ErkJggg==")
SCRIPT = "localStorage.ran = 1"
PAGE = f"<!doctype html><script>{SCRIPT}</script>"
SVG = f"<svg xmlns='http://www.w3.org/2000/svg'><script>{SCRIPT}</script></svg>"


@pytest.fixture
def web(cluster: Cluster) -> Web:
    """Upload is on, and its URLs name the first node."""
    asyncio.run(cluster.whole())
    admin(cluster, "set_chat", upload={"url": "https://{}:{}".format(*cluster.nodes[0].websocket)})
    return Web(cluster)


@pytest.mark.harms
async def test_slot_put_and_get_reach_three_nodes_and_the_second_dies_after_its_201(cluster: Cluster, web: Web) -> None:
    leader, (first, third) = await cluster.whole()
    content = os.urandom(40 * PART + 7)
    granted = await slot(await person(cluster, at=first), len(content))
    assert (await web.ask("GET", granted.get, third.websocket)).status == 404
    assert (await web.ask("PUT", granted.put, leader.websocket, content)).status == 201
    leader.kill()
    assert (await web.ask("GET", granted.get, third.websocket)).body == content
    await cluster.whole()
    assert (await web.ask("GET", granted.get, leader.websocket)).body == content


@pytest.mark.harms
async def test_a_put_at_a_node_that_falls_silent_is_repeated_at_another(cluster: Cluster, web: Web) -> None:
    silent, (other, _) = await cluster.whole()
    first, second = os.urandom(4 * PART), os.urandom(4 * PART)
    granted = await slot(await person(cluster, at=other), len(first))
    connection, target = web.connect(granted.put, silent.websocket)
    before = await eventually(lambda: [silent.metric("xmpp_upload_received_bytes_total")], "it has the metric")
    with closing(connection):
        await asyncio.to_thread(connection.request, "PUT", target, first[: 2 * PART], {"Content-Length": len(first)})
        await eventually(lambda: silent.metric("xmpp_upload_received_bytes_total") == before[0] + 2 * PART, "half is taken")
        with silent.frozen():
            await eventually(lambda: web.ask_now("PUT", granted.put, other.websocket, second).status == 201, "another node takes it")
            assert (await web.ask("GET", granted.get, other.websocket)).body == second
            connection.send(first[2 * PART :])
        assert (await asyncio.to_thread(connection.getresponse)).status in (410, 503)
    await cluster.whole()
    assert (await web.ask("GET", granted.get, silent.websocket)).body == second


async def test_an_encrypted_video_of_50_mib_passes_with_the_default_limits(harness: Harness) -> None:
    at, video = f"127.0.0.1:{harness.port + 5}", os.urandom((50 << 20) + 16)
    async with harness.node(clients=f'http_listen = "{at}"\ntrusted_proxies = ["127.0.0.1"]') as node:
        admin(node, "set_chat", upload={"url": f"http://{at}"})
        web, granted = Web(node), await slot(await person(node), len(video), "video.mp4", "video/mp4")
        # The client's timeout applies to each write.
        pieces = (video[start : start + PART] for start in range(0, len(video), PART))
        assert (await web.ask("PUT", granted.put, body=pieces, Content_Length=str(len(video)))).status == 201
        is_intact = (await web.ask("GET", granted.get)).body == video
        assert is_intact


async def test_a_bridge_uploads_in_its_own_name_and_an_administrator_deletes_the_file(cluster: Cluster, web: Web) -> None:
    bridge = cluster.bridge()
    stream = await Stream.component(cluster.nodes[1], bridge)
    request = f"<request xmlns='{NS}' filename='pixel.png' size='{len(PIXEL)}'/>"
    stream.send(f"<iq type='get' id='slot' from='{bridge.jid}' to='upload.{cluster.domain}'>{request}</iq>")
    put, get = (it.get("url") for it in (await stream.next()).find(f"{{{NS}}}slot"))
    assert (await web.ask("PUT", put, body=PIXEL)).status == 201
    assert (await web.ask("GET", get, cluster.nodes[2].websocket)).body == PIXEL
    assert cluster.nodes[0].xmpp("abuse", "delete-file", get)["owner"] == bridge.jid
    assert (await web.ask("GET", get)).status == 404


async def test_a_put_must_fit_its_slot_and_cannot_replace_a_file(cluster: Cluster, web: Web) -> None:
    stream, content = await person(cluster), os.urandom(PART + 1)
    granted, foreign = [await slot(stream, len(content), kind="image/png") for _ in range(2)]
    for url, body, headers, status in [
        (granted.get, content, {}, 403),
        (f"{granted.get}?{foreign.put.partition('?')[2]}", content, {}, 403),
        (granted.put, content + b"x", {}, 413),
        (granted.put, content[1:], {}, 400),
        (granted.put, iter([content, b"x"]), {}, 413),
        (granted.put, iter([content[1:]]), {}, 400),
        (granted.put, content, {"Content-Type": "text/html"}, 415),
    ]:
        assert (await web.ask("PUT", url, None, body, **headers)).status == status
        assert (await web.ask("GET", granted.get)).status == 404
    assert (await web.ask("PUT", granted.put, None, iter([content[:5], content[5:]]))).status == 201
    assert (await web.ask("PUT", granted.put, None, content[::-1])).status == 409
    assert (await web.ask("DELETE", granted.put)).status == 405
    assert (await web.ask("GET", granted.get)).body == content

    for url, expected in [(foreign.get, b"HTTP/1.1 403 "), (foreign.put, b"HTTP/1.1 100 ")]:
        connection, target = web.connect(url)
        with closing(connection):
            connection.request("PUT", target, None, {"Content-Length": len(content), "Expect": "100-continue"})
            assert (await asyncio.to_thread(connection.sock.recv, 100)).startswith(expected)


async def test_rfc_9110_a_file_is_served_in_ranges_until_its_user_is_removed(cluster: Cluster, web: Web) -> None:
    content, last = os.urandom(9 * PART + 100), cluster.nodes[2].websocket
    url = await web.upload(await person(cluster), content, "../Grüße \"1\" #?%.mp4", "Video/MP4; codecs=avc1")
    whole, head = [await web.ask(method, url, last) for method in ("GET", "HEAD")]
    assert (whole.body, head.body, head.headers["content-length"]) == (content, b"", str(len(content)))
    assert head.headers["content-type"] == "video/mp4"
    assert head.headers["content-disposition"].endswith("filename*=UTF-8''.._Gr%C3%BC%C3%9Fe%20%221%22%20%23%3F%25.mp4")
    for first, end in [(0, 1), (PART - 1, PART + 1), (PART, 2 * PART), (5, 8 * PART + 5), (9 * PART + 99, len(content))]:
        part = await web.ask("GET", url, last, Range=f"bytes={first}-{end - 1}")
        assert (part.status, part.headers["content-range"]) == (206, f"bytes {first}-{end - 1}/{len(content)}")
        assert part.body == content[first:end]
    assert (await web.ask("GET", url, last, Range=f"bytes={len(content)}-")).status == 416
    assert (await web.ask("GET", url, last, If_None_Match=whole.headers["etag"])).status == 304
    base, token, name = url.rsplit("/", 2)
    for other in ("", "x", "%00", token[::-1], "AB"[token[0] == "A"] + token[1:]):
        assert (await web.ask("GET", f"{base}/{other}/{name}", last)).status == 404
    cluster.tidy()
    await eventually(lambda: web.ask_now("GET", url, last).status == 404, "the file is erased")


@pytest.mark.judge("slixmpp")
async def test_slixmpp_finds_the_service_and_uploads(cluster: Cluster, web: Web, monkeypatch: pytest.MonkeyPatch) -> None:
    def session(**options: object) -> aiohttp.ClientSession:
        return aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=web.context), **options)

    monkeypatch.setattr("slixmpp.plugins.xep_0363.http_upload.ClientSession", session)
    client = Client(cluster, cluster.user("ann", PASSWORD), PASSWORD, cluster.nodes[1])
    client.register_plugin("xep_0363")
    await client.start()
    url = await client.plugin["xep_0363"].upload_file("pixel.png", input_file=io.BytesIO(PIXEL), timeout=CEILING)
    assert client.plugin["xep_0363"].max_file_size == 64 << 20
    await client.end()
    assert (await web.ask("GET", url, cluster.nodes[2].websocket)).body == PIXEL


@pytest.mark.judge("go-sendxmpp")
async def test_go_sendxmpp_uploads_through_the_port_for_proxies(harness: Harness, tmp_path: Path) -> None:
    need("go-sendxmpp")
    at = f"127.0.0.1:{harness.port + 5}"
    async with harness.node(clients=f'plain = true\nhttp_listen = "{at}"\ntrusted_proxies = ["127.0.0.1"]') as node:
        admin(node, "set_chat", upload={"url": f"http://{at}/"})
        juliet, file = await person(node, "juliet"), tmp_path / "pixel.png"
        file.write_bytes(PIXEL)
        command = ["go-sendxmpp", "-u", node.user("romeo", PASSWORD), "-p", PASSWORD, "-j", "{}:{}".format(*node.client)]
        trusted = {"SSL_CERT_FILE": str(node.ca), "HOME": str(tmp_path), "PATH": "/usr/bin:/bin"}
        command += ["--http-upload", file, juliet.jid]
        await asyncio.to_thread(subprocess.run, command, input=b"", env=trusted, check=True, timeout=CEILING)
        url, web = (await juliet.next()).findtext("{jabber:client}body"), Web(node)
        assert (await web.ask("GET", url)).body == PIXEL
        stranger, target = web.connect(url)
        with closing(stranger):
            stranger.source_address = ("127.0.0.2", 0)
            stranger.request("GET", target)
            assert stranger.getresponse().status == 403


async def test_chromium_uploads_and_shows_a_picture_but_runs_no_file(cluster: Cluster, web: Web) -> None:
    stream, origin = await person(cluster), "https://{}:{}".format(*cluster.nodes[0].websocket)

    async def upload(text: str, kind: str) -> str:
        return await web.upload(stream, text.encode(), "a.html", kind)

    async def app(route: Route) -> None:
        await route.fulfill(content_type="text/html", body=PAGE if route.request.url.endswith("/trusted") else "<!doctype html>")

    async with browser(cluster, LOOPBACK_ONLY) as visit:
        visited = await visit(origin)
        page = visited.page
        await page.route("**/app/*", app)

        await page.goto("https://chat.example.test/app/")
        granted = await slot(stream, len(PIXEL), "pixel.png", "image/png")
        put = "([url, bytes]) => fetch(url, {method: 'PUT', body: new Blob([new Uint8Array(bytes)], {type: 'image/png'})})"
        assert await page.evaluate(f"{put}.then(it => it.status)", [granted.put, list(PIXEL)]) == 201
        ranged = "url => fetch(url, {headers: {Range: 'bytes=-2'}}).then(it => it.headers.get('Content-Range'))"
        assert await page.evaluate(ranged, granted.get) == f"bytes {len(PIXEL) - 2}-{len(PIXEL) - 1}/{len(PIXEL)}"
        await page.goto(granted.get)
        assert await page.evaluate("document.images[0].naturalWidth") == 1

        for text, kind in [(PAGE, "text/html"), (SVG, "image/svg+xml"), (PAGE, ""), (PAGE, "image/png, text/html")]:
            await visited.to("/app/")
            async with page.expect_download():
                await page.evaluate("url => { location = url }", await upload(text, kind))
        for kind in ("image/png", "text/plain"):
            await page.goto(await upload(PAGE, kind))
        await visited.to("/app/")
        script = "Object.assign(document.createElement('script'), {src, onload: end, onerror: end})"
        load = f"src => new Promise(end => document.head.append({script}))"
        for kind in ("text/javascript", "text/plain"):
            assert await page.evaluate(f"{load}.then(it => it.type)", await upload(SCRIPT, kind)) == "error"
        assert await page.evaluate("localStorage.ran") is None
        await visited.to("/app/trusted")
        assert await page.evaluate("localStorage.ran") == "1", "the script would have left its mark"


@pytest.mark.harms
@pytest.mark.usefixtures("haproxy")
async def test_the_proxies_of_the_manual_pass_files(cluster: Cluster, web: Web, free_ports: int, tmp_path: Path) -> None:
    need("nginx")
    stream, content = await person(cluster), os.urandom(1_200_000)
    with subprocess.Popen(nginx(cluster, free_ports, tmp_path)) as process:
        try:
            by_nginx, by_haproxy = ("127.0.0.1", free_ports), (HOST, cluster.nodes[0].websocket[1])
            await eventually(lambda: web.ask_now("GET", "https://proxy/.well-known/host-meta", by_nginx), "nginx answers")
            web.context.check_hostname = False
            for at in (by_nginx, by_haproxy):
                url = await web.upload(stream, content, "a b%2F.bin", at=at)
                assert (await web.ask("GET", url, at)).body == content
        finally:
            process.terminate()
