"""The pages for administrators beside real services: Prosody, PostgreSQL and a bucket. Scripts are switched off."""

import asyncio
import os
import socket
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

import pytest
from playwright.async_api import Page, expect

import buckets
from federated import befriend, world_of
from harness import Cluster, eventually
from hosts import Host
from internet import Internet
from meeting import admin
from postgres import postgres
from raw_client.protocol import condition
from test_federation import is_shut_out, talk, talk_again
from test_postgresql import arrive, move
from test_web_admin import follow, send
from uploads import Web, person
from web import LOOPBACK_ONLY, PASSWORD, PHONE, browser, of_node


@asynccontextmanager
async def tunnel(internet: Internet, host: Host) -> AsyncIterator[str]:
    """The URL of the pages, which listen on the host's own loopback."""

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            while data := await reader.read(65536):
                writer.write(data)
        writer.close()

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        inner = internet.socket(host)
        inner.connect(("127.0.0.1", 8445))
        inner_reader, inner_writer = await asyncio.open_connection(sock=inner)
        await asyncio.gather(copy(reader, inner_writer), copy(inner_reader, writer))

    async with await asyncio.start_server(forward, "127.0.0.1", family=socket.AF_INET, port=0) as server:
        yield "https://127.0.0.1:%d" % server.sockets[0].getsockname()[1]


async def reload_until(page: Page, selector: str, *texts: str) -> None:
    async with asyncio.timeout(30):
        while True:
            shown = " ".join(await page.locator(selector).all_inner_texts())
            if all(text in shown for text in texts):
                return
            await page.reload()


@pytest.mark.judge("Prosody and ejabberd")
async def test_a_block_ends_the_open_link_to_prosody_and_unblocking_restores_it(tmp_path_factory: pytest.TempPathFactory) -> None:
    with world_of(tmp_path_factory, "stable") as world:
        ann, bob = await world.namesakes("twin", "prosody")
        ours, peer = ann.site, bob.site
        await befriend(ann, bob)
        await talk(ann, bob)
        ours.text("web", "add", "boss", "--role", "admin", given=PASSWORD)

        def connections() -> str:
            return ours.hosts[0].run("ss", "-Htn", "state", "established", "dst", peer.host.address).stdout

        assert connections()
        async with tunnel(world.internet, ours.hosts[0]) as base, browser(world.internet, LOOPBACK_ONLY) as visit:
            at = await visit(base, scripts=False)
            page = await at.log_in("boss")
            await follow(page, "Federation")
            link = page.locator("#links tr", has_text=peer.domain)
            await expect(link).to_contain_text("connected")

            await follow(page, "Block a domain")
            await send(page, "Block", {"Remote domain": peer.domain})
            await expect(page.locator("#blocked")).to_contain_text(peer.domain)
            await ann.presence_of(bob.jid, "unavailable")
            await eventually(lambda: not connections(), "the streams in both directions have ended")
            await page.reload()
            await expect(link).to_have_count(0)
            assert condition(await ann.bounced(bob.jid)) == "not-allowed"
            assert await is_shut_out(bob, ann)

            await follow(page, f"Unblock {peer.domain}")
            await send(page, "Unblock")
            await expect(page.locator("#blocked")).to_contain_text("No domain is blocked.")
            await talk_again(ann, bob)
            await page.reload()
            await expect(link).to_contain_text("connected")


@pytest.mark.harms
@pytest.mark.judge("Chromium")
async def test_the_storage_page_with_postgresql_and_a_bucket(cluster: Cluster) -> None:
    _, (node, other) = await cluster.whole()
    with postgres(cluster.port + 10) as server, buckets.mock(cluster.port + 50) as bucket:
        server.create("chat")
        move(cluster, server)
        admin(cluster, "set_chat", upload={"url": "https://{}:{}".format(*node.websocket), "bucket": bucket.settings()})
        await asyncio.to_thread(arrive, cluster, "postgresql")
        ann = await person(cluster, at=node)
        await Web(cluster).upload(ann, os.urandom(3 << 10))
        assert len(bucket.objects) == 1

        async with browser(cluster, LOOPBACK_ONLY) as visit:
            at = await visit(of_node(cluster, node), PHONE, scripts=False)
            page = await at.log_in()
            await follow(page, "Storage")
            await expect(page.locator("#totals")).to_contain_text("3.0 KiB in the S3 bucket")
            for member in cluster.nodes:
                await reload_until(page, f"#stores tr:has-text('{member.name}')", "PostgreSQL", "healthy")

            other.kill()
            await reload_until(page, f"#stores tr:has-text('{other.name}')", "unknown")
            assert f"{other.name}: unknown" in node.printed("store usage")
            await at.shot("storage-member-down")

            server.crash()
            ann.send(f"<message type='chat' to='{ann.jid}'><body>for the archive</body></message>")
            await reload_until(page, f"#stores tr:has-text('{node.name}')", "The store has failed")
            assert server.password not in await page.content() and buckets.SECRET not in await page.content()
            await at.shot("storage-database-down")

            server.start()
            await reload_until(page, f"#stores tr:has-text('{node.name}')", "healthy")
