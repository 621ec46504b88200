"""The web pages of nodes, in a browser: who gets in, what they show of a cluster that is hurt, the log."""

import json
import re
import socket
import ssl
from pathlib import Path

import pytest
from playwright.async_api import expect

from harness import CEILING, eventually
from raw_client.protocol import Ended
from raw_client.stream import Stream
from web import LOOKS, NAME, PASSWORD, ask, browser, log_in, of_node, token

ROWS = ("Uptime", "Build version", "XMPP connection", "Authentication service", "Stanzas")
CARDS = ("Fault conditions", "Recent errors and warnings", "Cluster members", "Traffic and outages")


@pytest.mark.filterwarnings("ignore:ssl.TLSVersion.TLSv1_1")
async def test_nothing_is_served_without_tls_and_a_session(cluster):
    node = cluster.nodes[0]
    of_node(cluster, node)
    with socket.create_connection(node.web, timeout=CEILING) as plain:
        plain.sendall(b"GET /status HTTP/1.1\r\nHost: x\r\n\r\n")
        assert b"HTTP" not in plain.recv(4096)
    old = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    old.check_hostname, old.verify_mode = False, ssl.CERT_NONE
    old.set_ciphers("ALL:@SECLEVEL=0")
    old.minimum_version = old.maximum_version = ssl.TLSVersion.TLSv1_1
    with socket.create_connection(node.web, timeout=CEILING) as raw, pytest.raises(OSError):
        old.wrap_socket(raw)
    # Who trusts the CA of the bridges can check this certificate too, by the domain.
    trusting = ssl.create_default_context(cafile=cluster.ca)
    with socket.create_connection(node.web, timeout=CEILING) as raw:
        with trusting.wrap_socket(raw, server_hostname=cluster.domain) as secure:
            assert secure.version() == "TLSv1.3"

    stolen = {"cookie": "; ".join(f"{name}={'A' * 43}" for name in ("session", "__Host-session"))}
    for path in ("/", "/status", "/logs", "/logs/export?format=json", "/logs/events", "/nowhere"):
        for headers in ({}, stolen):
            status, answered, text = ask(node.web, path, headers=headers)
            assert (status, answered["location"].split("?")[0], text) == (303, "/login", ""), path
    for path in ("/events", "/logs/events"):
        assert ask(node.web, path, headers={"accept": "text/event-stream"})[0] == 401
    assert ask(node.web, "/logs/clear", "POST", {"csrf": ""})[:1] == (303,)
    _, headers, _ = ask(node.web, "/login")
    assert "default-src 'self'" in headers["content-security-policy"] and headers["x-frame-options"] == "DENY"
    assert headers["cache-control"] == "no-store" and headers["x-content-type-options"] == "nosniff"


async def test_a_form_of_another_site_changes_nothing(cluster):
    node = cluster.nodes[0]
    of_node(cluster, node, role="admin")
    cookie = log_in(node.web)
    mine, csrf = {"cookie": cookie}, token(node.web, cookie)
    here = "https://%s:%d" % node.web
    for form, headers in (
        ({}, {}),
        ({"csrf": "x" * len(csrf)}, {"origin": here}),
        ({"csrf": csrf}, {"origin": "https://elsewhere.test"}),
        ({"csrf": csrf}, {"origin": "null"}),
        ({"csrf": csrf}, {"sec-fetch-site": "cross-site"}),
    ):
        assert ask(node.web, "/logs/clear", "POST", form, {**mine, **headers})[0] == 403, (form, headers)
    assert ask(node.web, "/login", "POST", {"name": NAME, "password": PASSWORD}, {"origin": "https://elsewhere.test"})[0] == 403
    assert ask(node.web, "/logs/clear", "POST", {"csrf": csrf, "more": "x" * 70_000}, mine)[0] == 400
    assert ask(node.web, "/status", "PUT", {"csrf": csrf}, mine)[0] == 405
    # The same session may do it from a page of ours, and not after it ended.
    assert ask(node.web, "/logs/clear", "POST", {"csrf": csrf}, {**mine, "origin": here, "sec-fetch-site": "same-origin"})[0] == 303
    assert ask(node.web, "/logout", "POST", {"csrf": csrf}, mine)[0] == 303
    assert ask(node.web, "/status", headers=mine)[0] == 303


@pytest.mark.judge("Chromium")
async def test_who_may_log_in(cluster):
    node = cluster.nodes[1]
    file = Path(node.socket).parent / "web-passwords"
    for account in node.xmpp("web", "list"):
        node.xmpp("web", "remove", account["name"])
    async with browser(cluster) as visit:
        at = await visit("https://%s:%d" % node.web)
        page = await at.to("/status")
        await expect(page.get_by_role("alert")).to_contain_text("Nobody can log in yet")
        command = await page.locator("pre").inner_text()
        assert command == f"xmpp web add NAME --file {file}"
        await at.shot("login-nobody")
        of_node(cluster, node)

        # Three mistakes are free, then one waits, longer each time.
        alert, said = page.get_by_role("alert"), []
        while not said or not said[-1].startswith("Too many"):
            await at.log_in(password="wrong horse")
            await expect(alert).to_have_text(re.compile("Incorrect name or password.|Too many attempts have failed. Wait .+"))
            said.append(await alert.inner_text())
            assert len(said) < 10, said
        assert len(said) > 3, said
        await at.shot("login-wait")

        async def let_in():
            page = await at.log_in()
            await expect(page).to_have_url(re.compile("/(login|status)$"))
            return page.url.endswith("/status")

        while not await let_in():
            pass
        await expect(page.get_by_role("heading", level=1)).to_have_text("Status")
        # That of the session, and the one by which the browser is known again.
        session, known = await page.context.cookies()
        for cookie in (session, known):
            assert cookie["httpOnly"] and cookie["secure"] and cookie["sameSite"] == "Strict" and len(cookie["value"]) == 43

        # A new password ends the session, and the open page says so by itself.
        await at.live()
        of_node(cluster, node, password="another horse battery")
        await expect(page).to_have_url(re.compile("/login$"))
        page = await at.log_in(password="another horse battery")
        await expect(page).to_have_url(re.compile("/status$"))
        await page.get_by_role("button", name="Log out").click()
        await expect(page).to_have_url(re.compile("/login$"))
        await at.to("/status")
        await expect(page).to_have_url(re.compile("/login$"))


@pytest.mark.harms
@pytest.mark.judge("Chromium")
async def test_the_status_follows_what_happens_to_the_cluster(cluster):
    leader, (node, other) = await cluster.whole()
    async with browser(cluster) as visit:
        at = await visit(of_node(cluster, node))
        page = await at.log_in()
        headline, failed = page.locator("#headline"), page.locator("#failed")
        await expect(headline).to_have_text(f"{leader.name} is the leader. All 3 members are reachable.")
        for row in ROWS:
            await expect(page.locator("#general dt", has_text=row).first).to_be_visible()
        for card in CARDS:
            await expect(page.get_by_role("heading", name=card, exact=True)).to_be_visible()
        await expect(page.locator("#general")).to_contain_text(f"to {leader.name} (leader, secure)")
        await at.live()
        await at.shot("status")

        # The page was loaded once: what it shows from here on came by events.
        await page.evaluate("window.loaded = 'once'")
        others = f"^({node.name}|{other.name}) is the leader."
        leader.kill()
        await expect(headline).to_have_text(re.compile(others))
        await cluster.whole()
        await expect(headline).to_have_text(re.compile(f"{others} All 3 members are reachable.$"), timeout=30_000)
        with leader.frozen():
            await expect(headline).to_have_text(re.compile(f"{others} 2 of 3 members are reachable.$"))
            await expect(page.locator("#faults")).to_contain_text(f"{leader.name} is unreachable from {node.name}")
            await expect(page.locator("#who .cross")).to_have_count(1)
            await expect(page.locator("#members tr", has_text=leader.name)).to_contain_text("unreachable")
            await expect(page.locator("#traffic")).to_contain_text("Longest period without a leader")
            await at.shot("status-leader-lost")
            with other.frozen():
                await expect(headline).to_have_text(f"{node.name} has no quorum. 1 of 3 members are reachable.")
                await expect(failed).to_contain_text("1 of 2 required votes are available")
                await expect(failed).to_contain_text(re.compile(f"{other.name}, .*unreachable since"))
                await expect(page.locator("#faults")).to_contain_text("the quorum is lost")
                await expect(page.locator("#general")).to_contain_text("no contact with a leader and its quorum")
                await at.shot("status-failed")
        await expect(headline).to_have_text(re.compile("is the leader. All 3 members are reachable.$"), timeout=30_000)
        await expect(failed).to_be_empty()
        await expect(page.locator("#who .cross")).to_have_count(0)
        assert await page.evaluate("window.loaded") == "once"
    await cluster.whole()


@pytest.mark.harms
@pytest.mark.judge("Chromium")
async def test_an_open_page_keeps_what_is_selected_and_says_when_it_is_old(cluster):
    _, (node, _) = await cluster.whole()
    async with browser(cluster) as visit:
        at = await visit(of_node(cluster, node))
        page = await at.log_in()
        await at.live()
        digest, uptime = page.locator("#general code"), page.locator("#general dd").first
        await digest.evaluate("code => getSelection().selectAllChildren(code)")
        before = await uptime.inner_text()
        await expect(uptime).not_to_have_text(before)
        assert await page.evaluate("getSelection().toString()") == await digest.inner_text()

        # A machine that goes silent closes no connection.
        told = page.locator("#live")
        with node.frozen():
            await expect(told).to_contain_text("Not live: no answer since", timeout=30_000)
            await expect(told).to_be_in_viewport()
            await at.shot("status-not-live")
        await at.live()
    await cluster.whole()


@pytest.mark.judge("Chromium")
async def test_pages_that_nobody_sees_keep_no_other_from_loading(cluster):
    """A browser has six connections to a server, and each page that follows what happens takes one."""
    hide = """Object.defineProperty(document, "hidden", { get: () => true, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"))"""
    async with browser(cluster) as visit:
        at = await visit(of_node(cluster, cluster.nodes[0]))
        page = await at.log_in()
        for _ in range(7):
            await expect(page).to_have_url(re.compile("/status$"))
            await expect(page.locator("#live")).to_have_text("Live")
            await page.evaluate(hide)
            page = await page.context.new_page()
            await page.goto(at.base + "/status", wait_until="domcontentloaded")


@pytest.mark.judge("Chromium")
async def test_a_page_whose_events_are_refused_is_loaded_once(cluster):
    """Some proxies let no events through."""
    async with browser(cluster) as visit:
        at = await visit(of_node(cluster, cluster.nodes[0]))
        loaded, refused = [], []

        async def refuse(route):
            refused.append(route.request.url)
            await route.fulfill(status=502)

        await at.page.route("**/events", refuse)
        at.page.on("domcontentloaded", lambda page: loaded.append(page.url))
        page = await at.log_in()
        await expect(page.locator("#live")).to_contain_text("Not live")
        # A second look would ask again; this one is answered after it.
        await page.evaluate("fetch('/status').then(answer => answer.text())")
        assert len(refused) == 1 and sum(url.endswith("/status") for url in loaded) == 1, loaded


@pytest.mark.judge("Chromium")
async def test_bridges_that_are_there_and_that_are_refused(cluster):
    _, (node, _) = await cluster.whole()
    refused, connected = cluster.bridge(), cluster.bridge()
    await Stream.component(cluster.nodes[0], connected)
    with pytest.raises(Ended, match="not-authorized"):
        await Stream.component(node, type(refused)(refused.name, refused.jid, "not its secret"))
    async with browser(cluster) as visit:
        at = await visit(of_node(cluster, node))
        page = await at.log_in()
        await expect(page.locator("#bridges tr", has_text=refused.jid)).to_contain_text("refused")
        finding = page.locator("#faults li", has_text=refused.name)
        await expect(finding).to_contain_text("its secret is wrong")
        await expect(finding).to_contain_text(f"xmpp callbridge list --reveal shows for {refused.name}")
        assert refused.secret not in await page.content()
        await expect(page.locator("#bridges tr", has_text=connected.jid)).to_contain_text("connected")
        picture = page.locator("#who svg")
        assert re.search(r"xmpp1 (leader|follower), \d+ bridge", await picture.get_attribute("aria-label"))
        fills = await picture.evaluate("it => ['rect.leader', 'text.on'].map(part => getComputedStyle(it.querySelector(part)).fill)")
        assert fills[0] != fills[1], "the leader's name is invisible"


async def exported(page, link, name):
    """What a link saves under that name, fetched with the browser's session."""
    way = page.get_by_role("link", name=link)
    assert await way.get_attribute("download") is not None
    answer = await page.context.request.get(await way.evaluate("link => link.href"))
    assert answer.headers["content-disposition"] == f'attachment; filename="{name}"'
    return await answer.text()


@pytest.mark.judge("Chromium")
async def test_the_log_is_filtered_exported_and_cleared(cluster):
    _, (node, _) = await cluster.whole()
    base = of_node(cluster, node, role="admin")
    async with browser(cluster) as visit:
        at = await visit(base)
        page = await at.log_in()
        await page.get_by_role("link", name="Logs").click()
        rows = page.locator("#log-rows tr")
        for heading in ("Date", "Time", "Logging level", "Message"):
            await expect(page.get_by_role("columnheader", name=heading, exact=True)).to_be_visible()
        await expect(rows.first).to_contain_text(re.compile(r"20\d\d-[A-Z][a-z]{2}-\d\d"))
        await at.live()
        await at.shot("logs")

        # A line that comes now is shown now.
        log_in(node.web)
        await expect(rows.first).to_contain_text("web login succeeded")

        status, _, _ = ask(node.web, "/login", "POST", {"name": "nobody", "password": "x" * 9})
        assert status == 401
        await page.get_by_label("Minimum logging level").select_option("WARN")
        await page.get_by_label("Message contains").fill("login")
        await page.get_by_role("button", name="Filter").click()
        await expect(page).to_have_url(re.compile("level=WARN&text=login$"))
        await at.live()
        await expect(rows.first).to_contain_text("web login failed")
        for text in await rows.all_inner_texts():
            assert re.search("WARN|ERROR", text) and "login" in text, text

        lines = [json.loads(line) for line in (await exported(page, "Export as JSON lines", "log.jsonl")).splitlines()]
        assert lines and all(line["level"] in ("WARN", "ERROR") and "login" in line["message"] for line in lines)
        await at.to("/logs")
        text = await exported(page, "Export as text", "log.txt")
        assert re.search(r'^\d{4}-[A-Z][a-z]{2}-\d\d \d\d:\d\d:\d\d INFO  web login succeeded', text, re.MULTILINE), text

        kept = len(text.splitlines())
        await page.get_by_role("button", name="Clear the log").click()
        await expect(rows.last).to_contain_text(re.compile(rf'\d+ log messages cleared by "{NAME}"'))
        cleared = int(re.search(r"(\d+) log messages", await rows.last.inner_text())[1])
        assert cleared >= kept
        await at.shot("logs-cleared")


@pytest.mark.judge("axe-core")
@pytest.mark.ceiling(300)
@pytest.mark.slow
async def test_everybody_can_use_the_pages_on_a_desk_and_on_a_phone(cluster):
    await cluster.whole()
    base = of_node(cluster, cluster.nodes[2])
    async with browser(cluster) as visit:
        for look, (size, dark) in LOOKS.items():
            at = await visit(base, size, dark)
            page = await at.to("/login")
            await at.fits()
            await at.accessible()
            await at.shot(f"login-{look}")
            await at.log_in()
            for path in ("/status", "/logs", "/nowhere"):
                await at.to(path)
                if path != "/nowhere":
                    await at.live()
                await at.fits()
                await at.accessible()
                await at.shot(f"{path.strip('/')}-{look}")
        # With the keyboard alone: the first stop leads past the navigation.
        await at.to("/status")
        await page.keyboard.press("Tab")
        await expect(page.locator(":focus")).to_have_text("Skip to content")
        await page.keyboard.press("Enter")
        await expect(page.locator(":focus")).to_have_attribute("id", "main")


@pytest.mark.judge("Chromium")
async def test_without_scripts_everything_but_the_following_works(cluster):
    async with browser(cluster) as visit:
        at = await visit(of_node(cluster, cluster.nodes[0]), scripts=False)
        page = await at.log_in()
        await expect(page.locator("#headline")).to_contain_text("is the leader")
        await expect(page.locator("#live")).to_have_text(re.compile(r"^As of \d{4}-[A-Z][a-z]{2}-\d\d \d\d:\d\d:\d\d UTC$"))
        await page.get_by_role("link", name="Logs").click()
        await page.get_by_label("Message contains").fill("no line has this text")
        await page.get_by_role("button", name="Filter").click()
        await expect(page.locator("#log-rows tr")).to_have_count(0)
        await page.get_by_role("button", name="Log out").click()
        await expect(page).to_have_url(re.compile("/login$"))


async def test_the_page_costs_bounded_connections(cluster):
    """Connections that say nothing keep nobody out."""
    node = cluster.nodes[0]
    of_node(cluster, node)

    def crowd_and_ask():
        crowd = [socket.create_connection(node.web, timeout=CEILING) for _ in range(80)]
        try:
            return ask(node.web, "/login")[0]
        finally:
            for one in crowd:
                one.close()

    assert await eventually(lambda: crowd_and_ask() == 200, "somebody gets in")


async def test_an_open_page_stays_live_whoever_crowds_in(cluster):
    node = cluster.nodes[0]
    of_node(cluster, node)
    cookie = log_in(node.web)
    trusting = ssl.create_default_context(cafile=cluster.ca)

    def follow():
        raw = socket.create_connection(node.web, timeout=CEILING)
        stream = trusting.wrap_socket(raw, server_hostname=cluster.domain)
        stream.sendall(f"GET /events HTTP/1.1\r\nHost: x\r\nCookie: {cookie}\r\n\r\n".encode())
        return stream

    with follow() as stream:
        # The head of the answer may come by itself.
        assert any(b"event: swap" in stream.recv(1 << 20) for _ in range(2))
        crowd = [socket.create_connection(node.web, timeout=CEILING) for _ in range(80)]
        try:
            # Whoever comes last was let in, so the crowd was thinned.
            assert ask(node.web, "/login")[0] == 200
            for _ in range(3):
                assert stream.recv(1 << 20), "the stream was cut"
        finally:
            for one in crowd:
                one.close()
