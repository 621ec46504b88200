"""The files of a node: nobody else reads what it writes, no message shows a key, and links and renamed logs are followed."""

import os
import signal
import socket
import ssl
import subprocess
import tomllib
from pathlib import Path

import pytest

from harness import CEILING, DOMAIN, Authority, Harness, Node, eventually
from raw_client.protocol import trusting


@pytest.mark.parametrize("umask", [0o000, 0o022], ids=oct)
async def test_no_other_user_of_the_host_can_read_what_a_node_writes(harness: Harness, tmp_path: Path, umask: int) -> None:
    before = os.umask(umask)
    try:
        async with harness.node() as node:
            node.bridge("cb1")
            data = tmp_path / "data"
            modes = await eventually(
                lambda: {path: path.stat().st_mode for path in (data, *data.rglob("*")) if not path.is_socket()},
                "no file is renamed meanwhile",
            )
            assert any(path.parent.name == "log" for path in modes)
            assert [path for path, mode in modes.items() if mode & 0o077] == []
    finally:
        os.umask(before)


async def test_a_log_that_was_renamed_goes_on_in_a_new_file_after_sighup(harness: Harness, tmp_path: Path) -> None:
    async with harness.node() as node:
        log, old = tmp_path / "node.log", tmp_path / "node.log.1"
        log.rename(old)
        os.kill(int((tmp_path / "data/lock").read_text()), signal.SIGHUP)
        await eventually(log.exists, "there is a new file")
        size = old.stat().st_size
        node.bridge("cb1")
        await eventually(lambda: "put_bridge" in log.read_text(), "the log goes on there")
        assert old.stat().st_size == size


async def test_no_message_shows_a_key_that_was_damaged(harness: Harness, tmp_path: Path) -> None:
    async with harness.node() as node:
        file = tmp_path / "component.key"
        key = file.read_text()
        part = key.splitlines()[2][:12]
        forms = [part, part.encode().hex(), str(list(part.encode()))[1:-1]]
        damaged = {
            "out of a web page": key.replace("\n", "<br>"),
            "out of a URL": key.replace("\n", "%0A"),
            "out of XML": key.replace("\n", "&#10;"),
            "out of a string in a program": key.replace("\n", '" + "'),
            "cut off, in one line": key.replace("\n", " ")[:150],
            "with a first line that does not end": key.replace("-----\n", " ", 1).replace("\n", ""),
        }
        commands = [
            ["pki", "inspect", file],
            ["pki", "match", file, tmp_path / "component.crt"],
            ["xmpp", "--socket", node.socket, "reload"],
            ["xmpp-node", "--config", tmp_path / "node.toml"],
        ]
        for how, text in damaged.items():
            file.write_text(text)
            for program, *words in commands:
                done = subprocess.run([harness.binaries / program, *words], capture_output=True, text=True, timeout=CEILING)
                said = done.stdout + done.stderr
                assert done.returncode != 0 and file.name in said, (how, done)
                assert [form for form in forms if form in said + (tmp_path / "node.log").read_text()] == [], (how, done)


#: Links by which `live/tls.crt` and `live/tls.key` lead into the folder `{now}`. A renewal makes them anew.
LINKS = {
    "of each file, as ACME clients make them": {"live/{file}": "../{now}/{file}"},
    "through ..data, as Kubernetes makes them": {"live/..data": "../{now}", "live/{file}": "..data/{file}"},
    "of the folder": {"live": "{now}"},
    "of the folder, twice": {"current": "{now}", "live": "current"},
    "with an absolute path": {"live/{file}": "{root}/{now}/{file}"},
    "to another link": {"other/{file}": "../{now}/{file}", "live/{file}": "../other/{file}"},
    "that leave a linked folder by ..": {"deep/er/{file}": "../../{now}/{file}", "live": "deep/er"},
}


def shown(node: Node) -> bytes | None:
    """The certificate that bridges see."""
    with trusting(node.ca).wrap_socket(socket.create_connection(node.component, CEILING), server_hostname=DOMAIN) as connection:
        return connection.getpeercert(binary_form=True)


@pytest.mark.parametrize("links", LINKS.values(), ids=LINKS.keys())
async def test_a_renewal_is_seen_behind_links(harness: Harness, tmp_path: Path, links: dict[str, str]) -> None:
    authority, root = Authority(tmp_path), tmp_path / "certificates"

    def renew(now: str) -> bytes:
        (root / now).mkdir(parents=True)
        for file in authority.issue("tls", f"DNS:{DOMAIN}"):
            file.rename(root / now / file.name)
            for name, target in links.items():
                link = root / name.format(file=file.name)
                link.parent.mkdir(parents=True, exist_ok=True)
                link.unlink(missing_ok=True)
                link.symlink_to(target.format(root=root, now=now, file=file.name))
        return ssl.PEM_cert_to_DER_cert((root / now / "tls.crt").read_text())

    first = renew("first")
    home = tmp_path / "home"
    for words in (["domain", DOMAIN, "--name", "xmpp1"], ["certs", "live/tls.key", "live/tls.crt", authority.certificate]):
        subprocess.run([harness.binaries / "xmpp", "--node", home, *words], cwd=root, check=True, timeout=CEILING)
    stored = tomllib.loads((home / "node.toml").read_text())["component"]
    async with harness.node(authority=authority, pair=(stored["certificate"], stored["key"])) as node:
        assert shown(node) == first
        second = renew("second")
        node.xmpp("reload")
        assert shown(node) == second


async def test_a_reload_names_the_changed_settings_that_it_has_not_taken_up(harness: Harness, tmp_path: Path) -> None:
    async with harness.node() as node:
        assert not node.xmpp("reload")
        file = tmp_path / "node.toml"
        file.write_text(file.read_text().replace("[clients]", "# a comment\n[clients]\nplain = true") + "[limits]\nconnections = 7700\n")
        assert node.xmpp("reload") == {"need_restart": ["clients.plain", "limits.connections"]}
        good = file.read_text()
        file.write_text(good + "conections = 5\n")
        assert "limits.conections" in node.xmpp("reload")["unknown"]
        for line in ("max_depth = 0", "max_depth = 'deep'"):
            file.write_text(good + line)
            with pytest.raises(ValueError, match="would fail to restart.*limits.max_depth"):
                node.xmpp("reload")


async def test_a_bundle_whose_own_certificate_is_not_the_first_is_told_so(harness: Harness, tmp_path: Path) -> None:
    async with harness.node() as node:
        file = tmp_path / "component.crt"
        file.write_text(Path(node.ca).read_text() + file.read_text())
        with pytest.raises(ValueError, match="at position 2 in the file, but must be first"):
            node.xmpp("reload")
        dns = node.cluster.dns
        for words in (["pki", "match", "./component.key", "./component.crt"], ["xmpp", "doctor", "--config", "node.toml", "--dns", dns]):
            done = subprocess.run([harness.binaries / words[0], *words[1:]], cwd=tmp_path, capture_output=True, text=True, timeout=6 * CEILING)
            assert "at position 2 in the file, but must be first" in done.stdout, done
