"""The installed files of the web client: how a node serves them, and what it says when they are absent or of another release."""

import gzip
import json
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest

import diagnosis
import foreign
from test_invitations import Site
from web import ask
from web_chat import colleagues, team  # noqa: F401

MARKUP = '<i>"Verona"</i>'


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
    assert "unsafe-inline" not in headers["content-security-policy"]
    assert (ask(port, "/")[0], ask(port, "/", headers={"accept": "text/html"})[1]["location"]) == (200, "chat/")
    assert json.loads(ask(port, "/chat/manifest.json")[2])["name"] == MARKUP

    compressed = (link / version / "main.js.gz").read_bytes()
    assert ask(port, f"/chat/{version}/main.js")[2].encode() == gzip.decompress(compressed)
    headers = ask(port, f"/chat/{version}/main.js", "HEAD", headers={"accept-encoding": "br, gzip"})[1]
    assert (headers["content-encoding"], int(headers["content-length"])) == ("gzip", len(compressed))
    for path in ("libomemo.esm.min.js", "curve25519_compiled.wasm", f"../{version}/main.js"):
        assert ask(port, f"/chat/{version}/{path}")[0] == 404

    notice = ask(port, f"/chat/{version}/NOTICE.txt")[2]
    assert {"preact", "strophe.js"} <= set(notice.splitlines())

    for command, status in [("disable", 404), ("enable", 200), ("set --without web-client", 404)]:
        site.do(1, "chat", *command.split())
        assert ask(port, "/chat/")[0] == status


def test_the_doctor_names_a_member_with_the_files_of_another_release(site: Site) -> None:
    port, folder = site.at(1, 5443), site.directory / "client"
    site.do(1, "chat", "set", "--with", "web-client")
    name = site.do(1, "status")["name"]

    # Release 0.7.0 named its files after the version of Converse.js.
    for version in ("14.0.0", "0.99.0-1a2b3c4d"):
        (folder / version).mkdir(parents=True)
        (folder / version / "main.js").touch()
        (folder / "VERSION").write_text(f"{version}\n")

        status, _, text = ask(port, "/chat/")
        assert status == 503 and "another release" in text
        finding = diagnosis.read(site.run(1, "doctor", "-o", "json")).one("web_client_missing", f"node {name}")
        assert f"another release ({version})" in finding["what"]
        assert any(re.search(rf"{name}.*{re.escape(version)}", it) for it in site.do(1, "chat", "show")["missing"])

    shutil.copytree(foreign.web_client(), folder, dirs_exist_ok=True)
    assert ask(port, "/chat/")[0] == 200
    assert not diagnosis.read(site.run(1, "doctor", "-o", "json")).has("web_client_missing")


@pytest.mark.judge("Chromium")
async def test_the_browser_offers_to_install_the_page_as_an_app(team: Site) -> None:  # noqa: F811
    async with colleagues(team) as colleague:
        ann = await colleague("ann", log_in=False)
        browser = await ann.context.new_cdp_session(ann.page)

        found = await browser.send("Page.getAppManifest")
        assert not found["errors"]
        assert (found["manifest"]["name"], found["manifest"]["startUrl"]) == ("Example Ltd", ann.page.url)
        assert not (await browser.send("Page.getInstallabilityErrors"))["installabilityErrors"]

        # A page without a manifest shows that the browser does judge.
        await ann.to("/invite/apps")
        assert (await browser.send("Page.getInstallabilityErrors"))["installabilityErrors"]
