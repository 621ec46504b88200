"""The pages for users on a node from `xmpp init`: the files of the web client, the apps, and the private CA."""

import gzip
import hashlib
import re
import ssl
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.async_api import expect

import foreign
from conftest import binaries
from harness import Cluster
from test_invitations import Site
from test_web_admin import send
from waiting import eventually
from web import LOOPBACK_ONLY, PHONE, ask, browser

PASSWORD = "only-known-to-me"
MARKUP = '<i>"Verona"</i>'
OWN_NODE_ONLY = f"{LOOPBACK_ONLY}, EXCLUDE 127.0.31.1"
LOAD_SCRIPT = """src => new Promise(resolve => {
    const ended = event => resolve(event.type);
    document.head.append(Object.assign(document.createElement("script"), { src, onload: ended, onerror: ended }));
})"""
#: Converse.js opens a decrypted file like this.
OPEN_DECRYPTED = "async type => (await (await fetch(URL.createObjectURL(new File(['x'], 'x', { type })))).blob()).type"
HAS_LOGIN_KEY = """async () => {
    const result = request => new Promise(resolve => request.onsuccess = () => resolve(request.result));
    const database = await result(indexedDB.open("converse-persistent"));
    const stores = [...database.objectStoreNames].map(name => database.transaction(name).objectStore(name));
    const rows = await Promise.all(stores.map(store => result(store.getAll())));
    database.close();
    return rows.flat().some(row => row?.scram_keys);
}"""


@pytest.fixture
def site(tmp_path: Path, port_offset: int, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    """One node, which looks for the web client in the folder `client`."""
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(tmp_path / "client"))
    site = Site(tmp_path, port_offset)
    try:
        site.do(1, "init", "example.test", "--upload-url", "https://{}:{}".format(*site.at(1, 5443)))
        yield site
    finally:
        site.stop()


def test_the_client_is_served_once_it_is_enabled_and_installed(site: Site) -> None:
    port, link = site.at(1, 5443), site.directory / "client"
    assert ask(port, "/chat/")[0] == 404

    shown = site.do(1, "chat", "set", "--with", "web-client", "--organization", MARKUP)
    assert any("xmpp-web-client" in it for it in shown["missing"])
    assert ask(port, "/chat/")[0] == 503 and "in the browser" not in ask(port, "/invite/apps")[2]

    link.symlink_to(foreign.web_client())
    version = site.do(1, "chat", "show")["web_client"]["version"]
    status, headers, page = ask(port, "/chat/")
    assert status == 200 and "&lt;i&gt;" in page and "<i>" not in page
    assert "script-src 'self' 'wasm-unsafe-eval';" in headers["content-security-policy"]
    assert (ask(port, "/")[0], ask(port, "/", headers={"accept": "text/html"})[1]["location"]) == (200, "chat/")

    compressed = (link / version / "converse.min.js.gz").read_bytes()
    assert ask(port, f"/chat/{version}/converse.min.js")[2].encode() == gzip.decompress(compressed)
    headers = ask(port, f"/chat/{version}/converse.min.js", "HEAD", headers={"accept-encoding": "br, gzip"})[1]
    assert (headers["content-encoding"], int(headers["content-length"])) == ("gzip", len(compressed))
    for path in ("libomemo.esm.min.js", "curve25519_compiled.wasm", f"../{version}/emoji.json"):
        assert ask(port, f"/chat/{version}/{path}")[0] == 404

    for command, status in [("disable", 404), ("enable", 200), ("set --without web-client", 404)]:
        site.do(1, "chat", *command.split())
        assert ask(port, "/chat/")[0] == status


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


@pytest.mark.judge("Converse.js")
async def test_no_file_runs_as_a_script_a_room_returns_and_logging_out_forgets_the_key(site: Site) -> None:
    (site.directory / "client").symlink_to(foreign.web_client())
    site.do(1, "chat", "set", "--with", "web-client")
    site.do(1, "user", "add", "ann", given=PASSWORD)
    site.do(1, "room", "add", "notes", "--private")
    site.do(1, "group", "add", "Everyone", "--everyone", "--room", "notes")

    async with browser(site, OWN_NODE_ONLY) as visit:
        ann = await visit("https://{}:{}".format(*site.at(1, 5443)))
        sent: list[str] = []
        ann.page.on("websocket", lambda socket: socket.on("framesent", lambda frame: sent.append(frame)))
        page = await ann.to("/")
        await page.locator("input[name=jid]").fill("ann")
        await page.locator("input[name=password]").fill(PASSWORD)
        await ann.shot("client-login")
        await page.get_by_role("button", name="Log in").click()

        # The client rewrites the bookmark after it has entered. That must not overlap with the removal below.
        await eventually(lambda: any("<nick>ann</nick>" in it for it in sent), "the bookmark is saved", within=90)

        file = {"name": "a.js", "mimeType": "text/javascript", "buffer": b"window.ran = true"}
        await page.locator("input.fileupload").set_input_files(file)
        script = await page.locator("converse-chat-message a", has_text="a.js").first.get_attribute("href")
        assert await page.evaluate(LOAD_SCRIPT, script) == "error"

        opened = [await page.evaluate(OPEN_DECRYPTED, it) for it in ("text/html", "image/svg+xml", "image/png")]
        assert opened == ["application/octet-stream", "application/octet-stream", "image/png"]

        room = page.locator("converse-muc")
        site.do(1, "group", "set", "Everyone", "--remove-room", "notes")
        await expect(room).to_contain_text("You have been removed")
        site.do(1, "group", "set", "Everyone", "--add-room", "notes")
        await expect(room.locator("textarea.chat-textarea")).to_be_visible()

        site.do(1, "group", "set", "Everyone", "--everyone=false")
        site.do(1, "domain", "set", "example.test", "--search")
        site.do(1, "user", "add", "u17", given=PASSWORD)
        site.do(1, "user", "set", "u17", "--display-name", f"Juliet of {MARKUP}")
        await page.locator("a.add-contact").first.dispatch_event("click")
        form = page.locator("form.add-xmpp-contact")
        await form.locator("input[name=jid]").press_sequentially("vero jul", delay=100)
        await form.get_by_text(f"Juliet of {MARKUP} <u17@example.test>").click()
        await form.get_by_role("button", name="Add").click()
        await eventually(lambda: any('"subscribe"' in it and "u17@" in it for it in sent), "the user who was found is asked")

        assert await page.evaluate(HAS_LOGIN_KEY)
        await page.locator("a.show-profile").first.click()
        await page.get_by_role("button", name="Log out").click()
        async with page.expect_event("load"):
            await page.locator("dialog [type=submit]").click()
        await expect(page.locator("input[name=password]")).to_be_visible()
        assert not await page.evaluate(HAS_LOGIN_KEY)


def test_a_ca_that_could_vouch_for_any_site_is_not_offered() -> None:
    with Cluster.temporary(binaries(), size=1) as cluster:
        [node] = cluster.form().nodes
        assert ask(node.websocket, "/invite/ca/example.test.crt")[0] == 404
        assert "certificate" not in ask(node.websocket, "/invite/apps")[2]
        assert "fingerprint" not in node.printed("user invite")
