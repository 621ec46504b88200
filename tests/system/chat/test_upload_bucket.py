"""Files in a bucket of S3 (docs/how-to/files.md): with a mock, and among the slow tests with SeaweedFS."""

import json
import os
import struct
import subprocess
import urllib.parse
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest

import buckets
from buckets import SECRET, Bucket
from harness import Authority, Cluster, Harness, Node, eventually
from meeting import Refused, admin
from test_upload import PAGE, PIXEL
from uploads import Web, person, slot
from web import LOOPBACK_ONLY, browser

DAY = 86_400


@pytest.fixture(params=["mock", pytest.param("seaweedfs", marks=pytest.mark.slow)])
def bucket(request: pytest.FixtureRequest, free_ports: int, tmp_path: Path) -> Iterator[Bucket]:
    port = free_ports + 50
    with buckets.mock(port) if request.param == "mock" else buckets.seaweedfs(port, tmp_path / "weed") as running:
        yield running


def path_of(url: str) -> str:
    return urllib.parse.urlsplit(url).path


def set_clock(harness: Harness, ahead: int) -> None:
    with (harness.directory / "machine").open("r+b") as file:
        file.write(struct.pack("qq", ahead, 0))


async def move_clock(node: Node, ahead: int) -> None:
    """As `set_clock`, in steps that the node does not take for a jump. It commits an entry for each."""
    now, _ = struct.unpack_from("qq", (node.directory / "machine").read_bytes())
    step = DAY // 4 if ahead > now else -DAY // 4
    for seconds in range(now + step, ahead + step, step):
        before = node.status()["applied"]
        node.machine(clock=seconds)
        await eventually(lambda before=before: node.status()["applied"] > before, "the node reads its clock")


@asynccontextmanager
async def node_with_clock(harness: Harness) -> AsyncIterator[tuple[Node, str]]:
    """A node whose clock `set_clock` moves, and the URL of its port for browsers."""
    library, at = harness.directory / "machine.so", f"127.0.0.1:{harness.port + 5}"
    subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, Path(__file__).parents[1] / "support/machine.c"], check=True)
    (harness.directory / "machine").write_bytes(bytes(16))
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("LD_PRELOAD", str(library))
        patch.setenv("MACHINE", str(harness.directory / "machine"))
        async with harness.node(clients=f'http_listen = "{at}"\ntrusted_proxies = ["127.0.0.1"]') as node:
            yield node, f"http://{at}"


@pytest.mark.harms
async def test_clients_use_signed_urls_and_a_new_leader_deletes_the_files_of_a_user(cluster: Cluster, bucket: Bucket) -> None:
    leader, (first, second) = await cluster.whole()
    web, settings = Web(cluster), {"url": "https://{}:{}".format(*second.websocket), "bucket": bucket.settings()}
    admin(cluster, "set_chat", upload=settings)
    ann, bob = await person(cluster, at=first), await person(cluster, "bob", at=first)
    page = PAGE.encode()
    granted = await slot(ann, len(page), "ä b.html", "text/html")
    for body, kind, status in [(page + b" ", "text/html", 403), (page, "image/png", 403), (page, "text/html", 200)]:
        assert (await web.ask("PUT", granted.put, None, body, Content_Type=kind)).status == status
    assert (await web.ask("HEAD", granted.get)).headers["content-length"] == str(len(page))
    led = await web.ask("GET", granted.get)
    assert (led.status, led.headers["cache-control"]) == (302, "no-store")
    got = await web.ask("GET", led.headers["location"])
    assert (got.body, got.headers["content-type"]) == (page, "application/octet-stream")
    assert got.headers["content-disposition"].startswith("attachment;")
    for url in (led.headers["location"].replace("=attachment", "=inline"), granted.put.partition("?")[0], granted.put):
        assert (await web.ask("GET", url)).status == 403

    large = os.urandom(11 << 20)
    kept = await web.upload(bob, large)
    for _ in range(3):
        await web.upload(ann, b"more")
    bucket.is_down = True
    first.xmpp("user", "remove", cluster.added_users.pop(0))
    leader.kill()
    await eventually(lambda: web.ask_now("GET", granted.get).status == 404, "the file is unknown")
    location = (await web.ask("GET", kept)).headers["location"]
    await cluster.whole()
    bucket.is_down = False
    await eventually(lambda: bucket.has_only(path_of(location)), "only the file of the other user is left", within=40)
    assert (await web.ask("GET", location)).body == large


async def test_files_expire_in_the_bucket_and_in_the_store(harness: Harness, bucket: Bucket) -> None:
    async with node_with_clock(harness) as (node, url):
        web, stream = Web(node), await person(node)
        admin(node, "set_chat", upload={"url": url, "days": 9})
        await move_clock(node, -3 * DAY)
        embedded = await web.upload(stream, b"in the store")
        await move_clock(node, 0)
        admin(node, "set_chat", upload={"url": url, "days": 9, "bucket": bucket.settings()})
        new = await slot(stream, 3)
        assert (await web.ask("PUT", new.put, None, b"new")).status == 200
        await move_clock(node, -3 * DAY)
        old = [await slot(stream, 3) for _ in range(3)]
        await move_clock(node, 0)
        for each in old:
            assert (await web.ask("PUT", each.put, None, b"old")).status == 403, "its time is over"
            bucket.ask("PUT", path_of(each.put), b"old")
        bucket.ask("PUT", "/files/backup", b"not ours")
        assert [(await web.ask("GET", it)).status for it in (embedded, old[0].get)] == [200, 302]

        admin(node, "set_chat", upload={"url": url, "days": 1})
        await eventually(lambda: bucket.has_only("/files/backup", path_of(new.put)), "the old files are deleted")
        assert [(await web.ask("GET", it)).status for it in (embedded, old[0].get, new.get)] == [404, 404, 302]


async def test_a_bucket_is_tried_first_and_its_key_is_never_shown(harness: Harness, bucket: Bucket) -> None:
    async with harness.node() as node:

        def refusal(**changes: str) -> str:
            with pytest.raises(Refused) as refused:
                admin(node, "set_chat", upload={"url": "https://chat.example.test", "bucket": bucket.settings(**changes)})
            assert not admin(node, "show_chat")["push"] and "X-Amz" not in str(refused.value)
            return str(refused.value)

        assert "403 Forbidden (SignatureDoesNotMatch)" in refusal(secret_access_key="wrong")
        assert "Connection refused" in refusal(endpoint=f"http://127.0.0.1:{harness.port + 49}")
        assert "upload.bucket.secret_access_key" in refusal(secret_access_key="")
        assert "upload.bucket.name" in refusal(name="s3://files")
        admin(node, "set_chat", upload={"url": "https://chat.example.test", "bucket": bucket.settings()})
        assert bucket.paths() == set()

        shown = admin(node, "show_chat")
        assert shown["upload"]["bucket"]["secret_access_key"] == ""
        shown["upload"]["days"] = 7
        admin(node, "set_chat", **shown)
        assert admin(node, "show_chat") == shown
        node.xmpp("chat", "disable")
        assert admin(node, "show_upload") == {"enabled": False, "settings": shown["upload"]}
        node.xmpp("chat", "enable")
        assert admin(node, "show_chat") == shown
        await Web(node).upload(await person(node), b"the key has stayed")
        files = [path.read_bytes() for path in harness.directory.glob("data/**/*") if path.is_file()]
        assert not any(SECRET.encode() in it for it in [*files, json.dumps(shown).encode(), (harness.directory / "node.log").read_bytes()])


async def test_files_stay_below_the_prefix_and_are_deleted_there(harness: Harness, bucket: Bucket) -> None:
    async with node_with_clock(harness) as (node, url):
        admin(node, "set_chat", upload={"url": url, "days": 9, "bucket": bucket.settings(prefix="chat/site=a")})
        web, stream = Web(node), await person(node)
        link = await web.upload(stream, b"new")
        location = (await web.ask("GET", link)).headers["location"]
        assert (await web.ask("GET", location)).body == b"new"
        new = urllib.parse.unquote(path_of(location))
        assert new.startswith("/files/chat/site=a/xmpp-upload/")
        await move_clock(node, -3 * DAY)
        old = await slot(stream, 3)
        await move_clock(node, 0)
        bucket.ask("PUT", path_of(old.put), b"old")
        admin(node, "set_chat", upload={"url": url, "days": 1, "bucket": bucket.settings(prefix="chat/site=a")})
        await eventually(lambda: bucket.has_only(new), "the old file is deleted")


async def test_a_bucket_with_a_private_ca_needs_that_ca(harness: Harness, tmp_path: Path) -> None:
    authority, port = Authority(tmp_path, "private"), harness.port + 50
    with buckets.mock(port, authority.issue("bucket", "IP:127.0.0.1")) as bucket:
        settings = bucket.settings(endpoint=f"https://127.0.0.1:{port}")
        async with harness.node() as node:
            for ca, fault in [({}, "UnknownIssuer"), ({"ca": "no certificate"}, "invalid CA")]:
                with pytest.raises(Refused, match=fault):
                    admin(node, "set_chat", upload={"url": "https://chat.example.test", "bucket": settings | ca})
            settings["ca"] = authority.certificate.read_text()
            admin(node, "set_chat", upload={"url": "https://chat.example.test", "bucket": settings})


async def test_a_bucket_that_anybody_can_read_is_refused(harness: Harness) -> None:
    with buckets.mock(harness.port + 50) as bucket:
        bucket.is_public = True
        async with harness.node() as node:
            with pytest.raises(Refused, match="publicly readable"):
                admin(node, "set_chat", upload={"url": "https://chat.example.test", "bucket": bucket.settings()})
        assert bucket.objects == {}


async def test_the_export_of_a_person_has_large_files_from_the_store_and_the_bucket(harness: Harness, bucket: Bucket, tmp_path: Path) -> None:
    contents, target = [os.urandom(1_100_000) for _ in range(2)], tmp_path / "ann"
    async with node_with_clock(harness) as (node, url):
        admin(node, "set_chat", upload={"url": url})
        web, stream = Web(node), await person(node)
        await web.upload(stream, contents[0])
        admin(node, "set_chat", upload={"url": url, "bucket": bucket.settings()})
        await web.upload(stream, contents[1])
        node.printed("data export --person", stream.jid.partition("/")[0], target)

    assert {it.read_bytes() for it in (target / "files").iterdir()} == set(contents)


@pytest.mark.slow
async def test_chromium_follows_a_link_to_a_picture_and_only_saves_a_page(harness: Harness, bucket: Bucket) -> None:
    async with node_with_clock(harness) as (node, url):
        admin(node, "set_chat", upload={"url": url, "bucket": bucket.settings()})
        web, stream = Web(node), await person(node)
        async with browser(node, LOOPBACK_ONLY) as visit:
            page = (await visit(url)).page
            async with page.expect_download():
                await page.evaluate("url => { location = url }", await web.upload(stream, PAGE.encode(), "a.html", "text/html"))
            for kind in ("image/png", "text/plain", "video/mp4"):
                await page.goto(await web.upload(stream, PAGE.encode(), "a.html", kind))
            await page.goto(await web.upload(stream, PIXEL, "a.png", "image/png"))
            assert await page.evaluate("[location.port, document.images[0].naturalWidth, localStorage.ran]") == [str(bucket.port), 1, None]
