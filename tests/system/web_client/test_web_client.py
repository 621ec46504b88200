"""The pages for users on a node from `xmpp init`: invitations, the apps, and the private CA."""

import hashlib
import re
import ssl
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import expect

from conftest import binaries
from harness import Cluster
from test_invitations import Site
from test_web_admin import send
from web import LOOPBACK_ONLY, PHONE, ask, browser

PASSWORD = "only-known-to-me"
MARKUP = '<i>"Verona"</i>'
OWN_NODE_ONLY = f"{LOOPBACK_ONLY}, EXCLUDE 127.0.31.1"


@pytest.fixture
def site(tmp_path: Path, port_offset: int) -> Iterator[Site]:
    site = Site(tmp_path, port_offset)
    try:
        site.do(1, "init", "example.test", "--upload-url", "https://{}:{}".format(*site.at(1, 5443)))
        yield site
    finally:
        site.stop()


@pytest.mark.judge("Chromium")
async def test_an_invitation_leads_to_an_app_and_to_the_limited_ca(site: Site) -> None:
    port = site.at(1, 5443)
    site.do(1, "chat", "set", "--organization", MARKUP)
    printed = site.run(1, "user", "invite", "ann")
    base, path = re.search(r"(https://\S+)(/invite/\w+)", printed.stdout).groups()

    ca = ssl.PEM_cert_to_DER_cert((site.home(1) / "domain-ca.crt").read_text())
    fingerprint = hashlib.sha256(ca).digest().hex(":").upper()
    assert "private CA" in printed.stderr and fingerprint in printed.stdout
    assert ssl.PEM_cert_to_DER_cert(ask(port, "/invite/ca/example.test.crt")[2]) == ca
    assert {ask(port, path + it)[0] for it in (".", ",", "/", ").", "%3E", "%E3%80%82")} == {200}

    async with browser(site, OWN_NODE_ONLY) as visit:
        guest = await visit(base, PHONE, dark=True)
        await guest.page.set_extra_http_headers({"user-agent": "Mozilla/5.0 (Linux; Android 10; K)"})

        async def check(name: str, text: str) -> None:
            await expect(guest.page.get_by_role("main")).to_contain_text(text)
            await expect(guest.page.get_by_role("banner")).to_have_text(MARKUP)
            await guest.page.wait_for_load_state()
            await guest.fits()
            await guest.accessible()
            await guest.shot(f"invitation-{name}")

        page = await guest.to(path)
        await check("first", fingerprint)

        await send(page, "Create the account", {"Password": PASSWORD, "Confirm password": PASSWORD})
        await check("done", "ann@example.test")
        await expect(page.get_by_role("link", name=re.compile("Conversations|Monal|Gajim"))).to_have_text(["Conversations"])

        await guest.to(path)
        await check("used", "cannot be used")
        await page.get_by_role("link", name="log in").click()
        await check("apps", "followed by @example.test")


def test_a_ca_that_could_vouch_for_any_site_is_not_offered() -> None:
    with Cluster.temporary(binaries(), size=1) as cluster:
        [node] = cluster.form().nodes
        assert ask(node.websocket, "/invite/ca/example.test.crt")[0] == 404
        assert "certificate" not in ask(node.websocket, "/invite/apps")[2]
        assert "fingerprint" not in node.printed("user invite")
