"""The status of a member says what the member knows, and "unknown" otherwise."""

import re
from pathlib import Path

import pytest
from playwright.async_api import expect

from harness import Cluster, Harness, Stream
from test_web_admin import site
from web import LOOPBACK_ONLY, PHONE, browser, of_node

pytestmark = [pytest.mark.judge("Chromium"), pytest.mark.harms]


async def test_anonymous_login_is_that_of_the_domains(harness: Harness) -> None:
    disabled = "anonymous login is disabled"
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        page = await (await visit(site(node))).log_in()
        await expect(page.locator("#general")).to_contain_text(disabled)
        node.xmpp("domain", "set", node.domain, "--anonymous=true")
        await expect(page.locator("#general")).not_to_contain_text(disabled)
        node.xmpp("domain", "set", node.domain, "--anonymous=false")
        await expect(page.locator("#general")).to_contain_text(disabled)
        node.xmpp("domain", "add", "guests.test", "--anonymous=true")
        await expect(page.locator("#general")).not_to_contain_text(disabled)


async def test_what_dead_members_know_is_unknown(cluster: Cluster, tmp_path: Path) -> None:
    node, (first, second) = await cluster.whole()
    bridge = cluster.bridge()
    key = re.search(r"age1\w+", node.printed("backup key", tmp_path / "key"))[0]
    stream = await Stream.component(second, bridge)
    async with browser(cluster, LOOPBACK_ONLY) as visit:
        at = await visit(of_node(cluster, node), PHONE | {"width": 390})
        page = await at.log_in()
        backup, row = page.locator("#overview div", has_text="Last backup"), page.locator("#bridges tr", has_text=bridge.jid)
        await expect(page.locator("#verdict")).to_be_in_viewport(ratio=1)
        await expect(backup).to_contain_text("None")
        first.printed("backup", tmp_path / "backup", "--recipient", key)
        await expect(backup).to_contain_text("ago")

        first.kill()
        await expect(backup).to_contain_text("Unknown")
        await expect(page.locator("#setup")).to_contain_text("no reachable member has created a backup")
        # A member counts as behind when it lacks many entries.
        while next(it for it in node.status()["peers"] if it["name"] == first.name)["caught_up"]:
            for _ in range(50):
                stream.send(f"<message from='{bridge.jid}' to='{bridge.jid}'/>")
                await stream.next()
        await page.reload()
        await expect(page.locator("#members tr", has_text=first.name).locator("td").first).to_have_text(re.compile(r"unreachable\s*$"))
        assert "catching up" not in node.printed("status")
        await expect(row).to_contain_text(f"connected to {second.name}")
        await at.shot("status-member-down")

        second.kill()
        await expect(page.locator("#headline")).to_have_text(f"{node.name} has no quorum. 1 of 3 members are reachable.")
        await expect(row).to_contain_text(f"unknown last connected to {second.name}")
        for tile in "Bridges", "Users online", "Rooms":
            await expect(page.get_by_role("link", name=f"{tile}: Unknown")).to_be_visible()
        await expect(page.locator("#traffic")).to_contain_text("unknown now")
        await expect(page.locator("#traffic")).to_contain_text("Longest period without a leader")
        steps = page.locator("#faults li", has_text="the quorum is lost").locator("p:not(.sub)")
        await expect(steps).to_contain_text(["Fix: fix each", "start xmpp", "start xmpp", "addresses have changed"])
        assert f"{bridge.jid}, state unknown" in node.run(node.binaries / "xmpp", "--socket", node.socket, "status").stdout
        await at.fits()
        await at.shot("status-no-quorum")
        await at.to("/storage")
        await expect(page.locator("main")).to_contain_text("these figures may be out of date")

        await cluster.whole()
        page = await (at := await visit(of_node(cluster, first))).log_in()
        await expect(page.locator("#traffic")).to_contain_text("The time before its start is unknown.")
        await expect(page.locator("#traffic")).not_to_contain_text("whole period")
        await at.shot("status-restarted")
