"""The web page of a bridge, in a browser: the form of its settings, what becomes of them, and the state as it changes."""

import json
import re
from contextlib import contextmanager

import pytest
from playwright.async_api import expect

from harness import Cluster, eventually, wait_until
from test_sidecar import free_port, running
from web import LOOKS, ask, browser, passwd

pytestmark = pytest.mark.judge("Chromium")
FORM = "/configuration/general"


@contextmanager
def bridge_page(cluster, directory, *flags):
    """A callbridge with a form and nothing filled in; where its page is, and the directory that it keeps."""
    state, port = directory / "state", free_port()
    state.mkdir()
    passwd(cluster.binaries, state / "web-passwords")
    command = [cluster.binaries / "callbridge", "--state-dir", state, "--web", f"127.0.0.1:{port}"]
    command += ["--ca", cluster.ca, "--dns", cluster.dns, *flags]
    log = directory / "callbridge.log"
    with running([str(part) for part in command], log) as process:
        wait_until(lambda: process.poll() is not None or "web page" in log.read_text(), "the page is served")
        assert process.poll() is None, log.read_text()
        yield f"https://127.0.0.1:{port}", state, log


async def fill(page, **fields):
    labels = {
        "name": "Unique Call Bridge name",
        "domain": "Domain",
        "server": "Server address",
        "secret": "Shared secret",
        "confirm": "Confirm shared secret",
    }
    for field, text in fields.items():
        await page.get_by_label(labels[field], exact=True).fill(text)
    await page.get_by_role("button", name="Submit").click()


@pytest.mark.harms
async def test_a_form_with_faults_and_then_without_makes_the_bridge_register(cluster, tmp_path):
    _, (node, other) = await cluster.whole()
    bridge = cluster.bridge()
    with bridge_page(cluster, tmp_path) as (base, state, log):
        async with browser(cluster) as visit:
            at = await visit(base)
            page = await at.log_in()
            await expect(page.locator("#headline")).to_have_text("The bridge is not configured yet.")
            await expect(page.locator("#general")).to_contain_text("no authentication components found")
            await expect(page.locator("#faults")).to_contain_text("name is not set")
            await page.get_by_role("link", name="Configuration").click()
            await expect(page.get_by_role("heading", name="XMPP server settings")).to_be_visible()

            # Faults: each at its field, and nothing is kept.
            await fill(page, name="cb.1", domain="no domain", server="a:b", secret="one", confirm="two")
            for field, fault in (
                ("name", "Do not include dots"),
                ("domain", "Invalid domain"),
                ("server", "is not a valid server"),
                ("secret", "Enter the secret again"),
                ("confirm", "The two secrets do not match"),
            ):
                box = page.locator(f"input#{field}")
                await expect(box).to_have_attribute("aria-invalid", "true")
                await expect(page.locator(f"#{field}-fault")).to_contain_text(fault)
                assert f"{field}-fault" in await box.get_attribute("aria-describedby")
            await at.accessible()
            await at.shot("callbridge-form-faults")
            assert [path.name for path in state.iterdir()] == ["web-passwords"]

            # A wrong secret: kept, tried at once, and the page says what is wrong and what mends it.
            await fill(page, name=bridge.name, domain=cluster.domain, server="", secret="not its secret", confirm="not its secret")
            await expect(page.get_by_text("Saved. The bridge is restarting")).to_be_visible()
            await page.get_by_role("link", name="Status").click()
            general = page.locator("#general")
            await expect(general).to_contain_text(re.compile(r"failed to connect to \S+ due to authentication failure \(\d+ seconds? ago\)"))
            await expect(general).to_contain_text("no authentication components found")
            await expect(page.locator("#faults")).to_contain_text(re.compile("XMPP connection to .* failed: .*Fix: compare .* secret"))
            await at.live()
            await at.shot("callbridge-wrong-secret")

            # The right one: registered, without a restart, while the status page stays open.
            second = await visit(base)
            form = await second.log_in()
            await second.to(FORM)
            assert "not its secret" not in await form.content()
            await expect(form.get_by_label("Unique Call Bridge name")).to_have_value(bridge.name)
            await fill(form, secret=bridge.secret, confirm=bridge.secret)
            await expect(page.locator("#headline")).to_have_text(re.compile(f"^{bridge.jid} is registered at "))
            await expect(general).to_contain_text(re.compile(r"connected to \S+ \(secure\) for \d+ seconds?"))
            await expect(general).to_contain_text(f"as {bridge.jid}")
            await expect(page.locator("#machine rect.now")).to_have_count(1)
            await at.shot("callbridge-registered")
            kept = state / "settings.json"
            assert kept.stat().st_mode & 0o777 == 0o600
            assert json.loads(kept.read_text())["secret"] == bridge.secret
            assert bridge.secret not in await form.content() + await page.content() + log.read_text()

            # One address: registered there, and a warning.
            await second.to(FORM)
            await fill(form, server="%s:%d" % node.component)
            await expect(form.locator("#single")).to_contain_text("there is no failover")
            await expect(page.locator("#headline")).to_contain_text("at %s:%d." % node.component)
            await expect(page.locator("#faults")).to_contain_text("One server address is set, so there is no failover")
            await second.shot("callbridge-form")

            # Two: when the first dies it goes to the second, as the open page shows.
            await fill(form, server=", ".join("%s:%d" % one.component for one in (node, other)))
            await expect(form.locator("#single")).to_have_count(0)
            await expect(page.locator("#headline")).to_contain_text("at %s:%d." % node.component)
            node.kill()
            await expect(page.locator("#headline")).to_contain_text("at %s:%d." % other.component)
            await expect(page.locator("#warnings")).to_contain_text("connection lost")
    await cluster.whole()


async def test_what_flags_set_is_shown_and_not_changed(cluster, tmp_path):
    bridge = cluster.bridge()
    with bridge_page(cluster, tmp_path, "--name", bridge.name, "--server", "%s:%d" % cluster.nodes[0].component) as (base, state, _):
        async with browser(cluster) as visit:
            at = await visit(base)
            page = await at.log_in()
            await at.to(FORM)
            for field, flag in (("name", "--name"), ("server", "--server")):
                await expect(page.locator(f"input#{field}")).to_have_attribute("readonly", "")
                await expect(page.locator(f"#{field}-hint")).to_contain_text(f"Set by {flag}")
            await fill(page, domain=cluster.domain, secret=bridge.secret, confirm=bridge.secret)
            await expect(page.locator("#headline")).to_contain_text(f"{bridge.jid} is registered")
            assert sorted(path.name for path in state.iterdir()) == ["settings.json", "web-passwords"]


async def test_an_error_of_dns_is_told_with_the_record_that_mends_it(cluster, tmp_path):
    bridge = cluster.bridge()
    with bridge_page(cluster, tmp_path, "--name", bridge.name) as (base, _, _):
        async with browser(cluster) as visit:
            at = await visit(base)
            page = await at.log_in()
            await at.to(FORM)
            await fill(page, domain="nowhere.test", secret="x", confirm="x")
            await at.to("/status")
            await expect(page.locator("#general")).to_contain_text(re.compile(r"failed to connect to nowhere.test due to DNS error \(\d+ seconds? ago\)"))
            await expect(page.locator("#faults")).to_contain_text("XMPP connection to nowhere.test failed")
            await expect(page.locator("#faults")).to_contain_text("publish SRV records at _xmpp-component._tcp.nowhere.test")


async def test_a_form_changes_only_what_was_edited_and_does_not_forget_a_new_secret(cluster, tmp_path):
    with bridge_page(cluster, tmp_path) as (base, state, _):
        (kept := state / "settings.json").write_text(json.dumps({"name": "cb1", "domain": cluster.domain, "secret": "old"}))
        async with browser(cluster) as visit:
            one, other = [await visit(base, scripts=False) for _ in range(2)]
            for at in one, other:
                await at.log_in()
                await at.to(FORM)
            await fill(other.page, server="%s:%d" % cluster.nodes[0].component)
            await expect(other.page.get_by_text("Saved.")).to_be_visible()
            before = json.loads(kept.read_text())

            await fill(one.page, name="cb.2", secret="new", confirm="new")
            await fill(one.page, name="cb2")
            await expect(one.page.locator("#secret-fault")).to_contain_text("Enter the secret again")
            assert json.loads(kept.read_text()) == before
            await fill(one.page, secret="new", confirm="new")
            await expect(one.page.get_by_text("Saved.")).to_be_visible()
            assert json.loads(kept.read_text()) == before | {"name": "cb2", "secret": "new"}

            await fill(other.page, server="")
            await eventually(lambda: not json.loads(kept.read_text())["server"], "the field is emptied")
            assert json.loads(kept.read_text())["name"] == "cb2"


@contextmanager
def failing(cluster, directory, name, domain, *servers):
    """A bridge whose secret is in the file `secret`. Yields a function that returns the errors of all its status lines."""
    command = [cluster.binaries / "callbridge", "--status", "--ca", cluster.ca, "--name", name, "--domain", domain]
    command += ["--secret-file", directory / "secret", *("--server=%s:%d" % it for it in servers)]

    def errors():
        lines = [json.loads(line) for line in (directory / "log").read_text().split("\n")[:-1] if line.startswith("{")]
        return [line["last_error"] for line in lines if line["last_error"]]

    with running([str(part) for part in command], directory / "log"):
        yield errors


@pytest.mark.parametrize(
    ("name", "prefix", "port", "fix"),
    [
        ("nobody", "", "component", "compare the bridge's name and secret"),
        ("cb1", "xmpp1.", "component", "correct the domain"),
        ("cb1", "other.", "component", "check the domain and the port, and that the server's certificate"),
        ("cb1", "", "client", "correct the port"),
        ("cb1", "", "client_direct", "correct the port"),
        ("cb1", "", "web", "correct the port"),
        ("cb1", "", "metrics", "correct the port"),
        ("cb1", "", "peer", "check the domain and the port"),
        ("cb1", "", "closed", "that the port is its component port"),
    ],
)
def test_status_and_log_name_the_wrong_setting(cluster, tmp_path, name, prefix, port, fix):
    (tmp_path / "secret").write_text("a secret")
    address, closed = cluster.nodes[0].address, cluster.port + 90
    # A further server that is down must not hide the answer of the first.
    with failing(cluster, tmp_path, name, prefix + cluster.domain, (address, cluster.ports.get(port, closed)), (address, closed)) as errors:
        wait_until(lambda: (tmp_path / "log").read_text().count("disconnected due to") > 4, "several rounds have failed")
        assert errors() and all(fix in it["fix"] for it in errors()), errors()
        assert any(fix in line for line in (tmp_path / "log").read_text().splitlines() if "disconnected due to" in line)


async def test_the_delay_does_not_hide_a_wrong_secret_and_is_told_to_a_corrected_one(harness, tmp_path):
    settings = ['[timing]\nhandshake_backoff = "1m"\nhandshake_backoff_max = "1m"']
    with Cluster(tmp_path, harness.binaries, harness.port, size=1, settings=settings) as cluster:
        (node,) = cluster.form().nodes
        bridge, delayed = node.bridge("cb1"), 'xmpp_handshakes_total{outcome="throttled"}'
        (tmp_path / "secret").write_text("not its secret")
        with failing(cluster, tmp_path, bridge.name, cluster.domain, node.component) as errors:
            await eventually(lambda: node.metric(delayed) >= 2, "the node delays the bridge", within=30)
            assert {it["reason"] for it in errors()} == {"authentication failure"}
            assert "policy-violation" not in (tmp_path / "log").read_text()

            (tmp_path / "new").write_text(bridge.secret)
            (tmp_path / "new").replace(tmp_path / "secret")
            await eventually(lambda: errors()[-1]["reason"] == "too many failures", "the bridge tries the new secret")
            assert re.search(r"delays logins from this address for \d+ s more", errors()[-1]["detail"])
            assert errors()[-1]["fix"].startswith("wait")


@pytest.mark.slow
@pytest.mark.judge("axe-core")
@pytest.mark.ceiling(300)
async def test_everybody_can_use_the_form_on_a_desk_and_on_a_phone(cluster, tmp_path):
    with bridge_page(cluster, tmp_path) as (base, _, _):
        host, port = base.removeprefix("https://").split(":")
        assert await eventually(lambda: ask((host, int(port)), FORM)[0] == 303, "nobody without a session")
        async with browser(cluster) as visit:
            for look, (size, dark) in LOOKS.items():
                at = await visit(base, size, dark)
                await at.log_in()
                for path, name in (("/status", "status"), (FORM, "form"), ("/logs", "logs")):
                    await at.to(path)
                    await at.live()
                    await at.fits()
                    await at.accessible()
                    await at.shot(f"callbridge-{name}-{look}")
