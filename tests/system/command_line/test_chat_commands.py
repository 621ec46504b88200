"""`xmpp chat` and `xmpp store` at a running node, as docs/how-to/manual-setup.md uses them, and the demo with chat."""

import json
import subprocess
import tarfile
from pathlib import Path

import pytest

import foreign
from conftest import binaries
from harness import CEILING, Harness, Stream, eventually
from test_domain_commands import xmpp


async def test_one_command_switches_chat_on_and_a_second_changes_only_what_it_names(harness: Harness) -> None:
    async with harness.node() as node:
        assert "has no store" in xmpp(node, "store status")
        assert "`xmpp chat enable`" in xmpp(node, "chat show")
        said = xmpp(node, "chat enable --without push")
        assert "Push           : off" in said and "PEP            : on" in said
        assert all(fix in said for fix in ("xmpp room serve", "xmpp chat listen", "--upload-url"))
        xmpp(node, "room serve")
        shown = json.loads(xmpp(node, "-o json chat enable --without password-change"))
        assert (shown["pep"], shown["push"], shown["password_change"]) == (True, False, False)
        assert shown["rooms"] == [f"conference.{node.domain}"] and len(shown["missing"]) == 2
        assert "archive_days" in xmpp(node, "chat enable --archive-days 0", code=1)
        assert "PEP            : off" in xmpp(node, "chat disable")


async def test_a_full_store_is_named_and_a_bundle_has_none_of_its_text(harness: Harness, tmp_path: Path) -> None:
    async with harness.node(clients=f"[store]\nreserve_bytes = {1 << 60}") as node:
        xmpp(node, "chat enable")
        for name in ("ann", "bob"):
            node.user(name, "secret")
        ann = await Stream.user(node, f"ann@{node.domain}", "secret")
        ann.send(f"<message type='chat' to='bob@{node.domain}'><body>wherefore</body></message>")
        await eventually(lambda: "it is full" in xmpp(node, "chat show"), "the store is full")
        assert "it is full" in xmpp(node, "store status", code=1)
        xmpp(node, f"support-bundle --config {node.directory}/node.toml --log {node.directory}/node.log --file {tmp_path}/bundle.tgz")
        with tarfile.open(tmp_path / "bundle.tgz") as bundle:
            files = {Path(it.name).name: bundle.extractfile(it).read() for it in bundle if it.isfile()}
        assert b"it is full" in files["status.txt"] and b"store_full" in files["findings.json"]
        assert b"xmpp_store_healthy 0" in files["metrics.txt"] and not any(b"wherefore" in it for it in files.values())


def test_the_demo_tells_a_client_all_that_it_needs(tmp_path: Path, port_offset: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client()))
    command = [binaries() / "xmpp", "demo", "--chat", "--for", "1s", "--rate", "0", "--dir", tmp_path / "run"]
    done = subprocess.run([*command, "--port-offset", str(port_offset)], capture_output=True, text=True, timeout=4 * CEILING)
    assert done.returncode == 0, done.stdout + done.stderr
    passwords, manifest = (json.loads((tmp_path / "run" / name).read_text()) for name in ("users.json", "demo.json"))
    assert f"alice@example.test, password {passwords['alice@example.test']}" in done.stdout
    assert f"https://{manifest['nodes'][0]['websocket']}/chat/ " in done.stdout
    assert f"Trust    : {manifest['ca']}" in done.stdout and f"wss://{manifest['nodes'][0]['websocket']}/" in done.stdout


async def test_chat_set_requires_chat_and_keeps_omitted_settings(harness: Harness) -> None:
    async with harness.node() as node:
        assert "xmpp chat enable" in xmpp(node, "chat set --without push", code=1)
        xmpp(node, "chat enable --without push")
        xmpp(node, "chat set --without password-change")
        shown = node.xmpp("chat", "show")
        assert (shown["pep"], shown["push"], shown["password_change"]) == (True, False, False)


async def test_backup_list_shows_the_newest_backup_first(harness: Harness, tmp_path: Path) -> None:
    (backups := tmp_path / "backups").mkdir()
    async with harness.node() as node:
        recipient = node.xmpp("backup", "key", tmp_path / "backup.key")["recipient"]
        xmpp(node, f"backup {backups} --recipient {recipient}")
        (newer,) = backups.iterdir()
        older = backups / f"xmpp-20200101T000000Z-{newer.name.split('-', 2)[2]}"
        older.write_bytes(newer.read_bytes())
        listed = xmpp(node, f"backup list {backups}")
        assert listed.index(newer.name) < listed.index(older.name)
