"""The web pages as a browser has them (Chromium, driven by Playwright), and as bare HTTPS requests see them.

Knows nothing of XMPP. If `XMPP_SCREENSHOTS` names a directory, the tests save screenshots there.
"""

import http.client
import os
import re
import shutil
import ssl
import subprocess
import urllib.parse
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from axe_playwright_python.async_playwright import Axe
from playwright.async_api import async_playwright, expect

from harness import CEILING

NAME, PASSWORD = "admin", "correct horse battery"
PHONE = {"width": 360, "height": 740}
DESK = {"width": 1280, "height": 900}
#: Size of the window, and whether it is dark.
LOOKS = {"desk-light": (DESK, False), "desk-dark": (DESK, True), "phone-light": (PHONE, False), "phone-dark": (PHONE, True)}
#: Rules of axe-core that must hold.
RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22aa", "best-practice"]
#: Features by which Chromium loads pages of its own for each window. They cost more processor time than ours.
UNSEEN = "WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI,SpareRendererForSitePerProcess"

#: Chromium and some pages ask outside hosts for more than their settings switch off.
LOOPBACK_ONLY = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.*"

expect.set_options(timeout=3 * CEILING * 1000)


def passwd(binaries, where, name=NAME, password=PASSWORD, role=None):
    """Lets somebody log in, as people do it: in a file, or in that of a node's directory."""
    flag = "--node" if where.is_dir() else "--file"
    command = [binaries / "xmpp", "web", "passwd", name, flag, where, *(["--role", role] if role else [])]
    done = subprocess.run([str(part) for part in command], input=password + "\n", capture_output=True, text=True, timeout=CEILING)
    assert done.returncode == 0, done.stderr


def of_node(cluster, node, **who):
    """Lets somebody log in at a node's page; returns where it is."""
    passwd(cluster.binaries, Path(node.socket).parent, **who)
    return "https://%s:%d" % node.web


def ask(address, path, method="GET", form=None, headers=None):
    """One request without a browser: status, headers, body."""
    trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    trusting.check_hostname, trusting.verify_mode = False, ssl.CERT_NONE
    connection = http.client.HTTPSConnection(*address, context=trusting, timeout=CEILING)
    body = urllib.parse.urlencode(form) if form is not None else None
    kind = {"content-type": "application/x-www-form-urlencoded"} if body is not None else {}
    connection.request(method, path, body=body, headers={**kind, **(headers or {})})
    answer = connection.getresponse()
    # Events never end.
    text = answer.read().decode() if answer.getheader("content-type") != "text/event-stream" else ""
    connection.close()
    return answer.status, answer.headers, text


def log_in(address, name=NAME, password=PASSWORD):
    """The cookie of a session."""
    status, headers, text = ask(address, "/login", "POST", {"name": name, "password": password})
    assert status == 303, text
    return headers["set-cookie"].split(";")[0]


def token(address, cookie):
    """What each form of that session must carry."""
    return re.search(r'name="csrf" value="([^"]+)"', ask(address, "/status", headers={"cookie": cookie})[2])[1]


class Visit:
    """A page of a browser, and what went wrong in it."""

    def __init__(self, page, base):
        self.page, self.base, self.errors = page, base, []
        page.on("pageerror", lambda error: self.errors.append(str(error)))
        page.on("console", lambda said: self.errors.append(said.text) if "Content Security Policy" in said.text else None)

    async def to(self, path):
        await self.page.goto(self.base + path, wait_until="domcontentloaded")
        return self.page

    async def log_in(self, name=NAME, password=PASSWORD):
        page = await self.to("/login")
        await page.get_by_label("Name").fill(name)
        await page.get_by_label("Password").fill(password)
        await page.get_by_role("button", name="Log in").click()
        return page

    async def live(self):
        """Waits until the page follows what happens."""
        await expect(self.page.locator("#live")).to_have_text("Live")

    async def shot(self, name):
        if directory := os.environ.get("XMPP_SCREENSHOTS"):
            await self.page.screenshot(path=Path(directory, f"{name}.png"), full_page=True)

    async def fits(self):
        """Nothing of the page is wider than its window."""
        wide = await self.page.evaluate("document.documentElement.scrollWidth - window.innerWidth")
        assert wide <= 0, f"{self.page.url} is {wide} px too wide"

    async def accessible(self):
        """Everybody can use the page, as far as a machine can tell."""
        found = await Axe().run(self.page, options={"runOnly": {"type": "tag", "values": RULES}})
        faults = [f"{fault['id']}: {[node['target'] for node in fault['nodes']]}" for fault in found.response["violations"]]
        assert not faults, f"{self.page.url}: {faults}"
        assert found.response["passes"], "no rule of axe-core was applied"


@asynccontextmanager
async def browser(cluster, *options):
    """`visit(base, ...)` opens a page of a browser of its own, without cookies; all are closed at the end. `options` are Chromium's."""
    program = shutil.which("chromium")
    if program is None:
        pytest.skip("chromium is not installed")
    visits = []
    async with async_playwright() as playwright:
        # In a container nobody may make the namespaces of its sandbox. Pages that a test makes up come from no address, so Chromium
        # would not let them connect to loopback.
        arguments = ["--no-sandbox", f"--disable-features=LocalNetworkAccessChecks,{UNSEEN}", *options]
        # Whatever its profile is, Chromium writes to the home directory.
        environment = {name: value for name, value in os.environ.items() if not name.startswith("XDG_")} | {"HOME": str(cluster.directory)}
        chromium = await playwright.chromium.launch(executable_path=program, args=arguments, env=environment)

        async def visit(base, size=DESK, dark=False, scripts=True):
            # Users trust the cluster's CA instead. test_invitations.py verifies the certificates strictly.
            context = await chromium.new_context(
                ignore_https_errors=True, viewport=size, color_scheme="dark" if dark else "light", java_script_enabled=scripts
            )
            context.set_default_timeout(3 * CEILING * 1000)
            visits.append(Visit(await context.new_page(), base))
            return visits[-1]

        try:
            yield visit
        finally:
            await chromium.close()
    assert not any(one.errors for one in visits), [one.errors for one in visits]
