"""A command changes only the settings that it names, and disabling keeps them."""

import subprocess
import tomllib
from pathlib import Path

from admin_api import call
from harness import CEILING, Harness
from test_domain_commands import xmpp

OLD, NEW = "o" * 32, "n" * 32


async def test_a_new_key_keeps_the_rules_for_tokens_also_those_of_the_file(harness: Harness) -> None:
    (harness.directory / "key").write_text(OLD)
    async with harness.node(clients='anonymous = true\n[clients.token]\nkey = "key"\nissuers = ["app"]') as node:

        def tokens(options: str, key: str = "") -> dict:
            xmpp(node, f"domain set {node.domain} {options}", given=key)
            return call(node, "reveal_settings", domain=node.domain)["tokens"]

        assert "specify --token-key-file" in xmpp(node, f"domain set {node.domain} --audience chat", code=2)
        assert tokens("--token-key-file -", OLD) == {"keys": {"key": OLD}, "issuers": ["app"]}
        rules = {"issuers": ["app"], "audiences": ["chat"], "algorithm": "HS256", "room_optional": True}
        assert tokens("--audience chat --algorithm HS256 --room-optional") == {"keys": {"key": OLD}, **rules}
        assert tokens("--token-key-file -", NEW) == {"keys": {"key": NEW}, **rules}
        assert "add --algorithm" in xmpp(node, f"domain set {node.domain} --jwks-url https://127.0.0.1:{harness.port + 9}", code=2)
        assert "room_optional" not in tokens("--room-required")
        assert tokens("--token-key-file - --replace", NEW) == {"keys": {"key": NEW}}
        assert NEW not in (node.directory / "node.log").read_text()


async def test_each_option_of_a_directory_changes_one_setting(harness: Harness) -> None:
    async with harness.node() as node:
        at = f"127.0.0.1:{harness.port + 9}"
        ldap = f"--ldap-url ldaps://{at} --ldap-base dc=a --ldap-bind-dn cn=a --ldap-bind-password-file - --ldap-sync-seconds 0"
        oidc = f"--oidc-issuer https://{at} --oidc-audience a"

        def directory(options: str, secret: str) -> dict:
            xmpp(node, f"domain set {node.domain} --passwords --no-directory-check {options}", given=secret)
            (settings,) = call(node, "reveal_settings", domain=node.domain)["directory"].values()
            return settings

        assert "requires --ldap-url" in xmpp(node, f"domain set {node.domain} --ldap-base dc=a", code=2)
        for first, second, changed in [
            (f"{ldap} --login-groups cn=staff", "--ldap-bind-password-file -", {"bind_password": NEW}),
            (f"{oidc} --login-groups staff", f"{oidc} --oidc-name-claim mail", {"name_claim": "mail"}),
            (f"--hook-url https://{at}/a --hook-secret-file -", f"--hook-url https://{at}/b", {"url": f"https://{at}/b"}),
        ]:
            assert directory(first, OLD) | changed == directory(second, NEW)


async def test_enabling_chat_restores_the_services_that_were_on(harness: Harness) -> None:
    async with harness.node() as node:
        xmpp(node, "chat enable --upload-url https://a.test")
        xmpp(node, "chat enable --without archive,pep,upload")
        before = call(node, "show_chat")
        for options, changed in [("", {}), ("--with pep", {"pep": True})]:
            for line in ("chat disable", "chat disable", f"chat enable {options}"):
                xmpp(node, line)
            assert call(node, "show_chat") == before | changed


async def test_jitsi_keeps_its_login_accounts_and_relays(harness: Harness) -> None:
    async with harness.node() as node:
        wanted = {
            "login": {"tokens": {"tokens": {"keys": {"key": OLD}, "issuers": ["app"]}, "allow_empty": True}},
            "relays": [{"type": "stun", "host": "127.0.0.1", "port": harness.port + 9, "transport": "udp"}],
            "muc_domain": "rooms.meet.jitsi",
            "admins": ["ann@a.test"],
            "guests": True,
        }
        call(node, "set_jitsi", accounts=[{"program": it, "password": OLD} for it in ("jicofo", "jvb", "jigasi", "recorder")], **wanted)
        before = call(node, "list_users"), call(node, "list_rooms")
        # The node lacks Jitsi's ports, which is a warning.
        assert "the settings are applied" in xmpp(node, "jitsi setup --domain meet.jitsi --without polls", code=1)
        after = call(node, "reveal_settings", domain="meet.jitsi")["jitsi"]
        assert after | wanted == after and not after["features"]["polls"]
        assert (call(node, "list_users"), call(node, "list_rooms")) == before
        xmpp(node, "jitsi setup --domain meet.jitsi --no-guests", code=1)
        assert "guest.meet.jitsi" not in xmpp(node, "domain list")


async def test_a_setup_from_a_file_keeps_the_features_that_the_file_does_not_decide(harness: Harness) -> None:
    async with harness.node() as node:

        def setup(options: str, variables: str = "") -> str:
            given = f"JICOFO_AUTH_PASSWORD={OLD}\nJVB_AUTH_PASSWORD={NEW}\n{variables}"
            command = [node.binaries / "xmpp", "--socket", node.socket, "jitsi", "setup", "--env", "-", "--yes", *options.split()]
            done = node.run(*command, given=given)
            return done.stdout + done.stderr

        def are_on(*names: str) -> list[bool]:
            return [call(node, "show_jitsi")["features"][it] for it in names]

        assert "store-messages" in setup("--dry-run")
        setup("--with store-messages,file-sharing", "ENABLE_LOBBY=0")
        said = setup("")
        assert are_on("store_messages", "file_sharing", "lobby") == [True, True, True]
        assert "store-messages is still on" in said and "this setup switches lobby on" in said

        assert "this setup switches store-messages off" in setup("--replace")
        assert are_on("store_messages", "file_sharing") == [False, False]


def test_another_interface_keeps_the_ports_and_the_advertised_name(harness: Harness, tmp_path: Path) -> None:
    def run(*lines: str) -> None:
        for line in lines:
            subprocess.run([harness.binaries / "xmpp", "--node", tmp_path, *line.split()], check=True, timeout=CEILING)

    run("domain a.test --name one", "listen 127.0.0.1 --advertise one.a.test", "chat listen 6443")
    file = tmp_path / "node.toml"
    file.write_text(file.read_text().replace(":5222", ":6222"))
    run("listen 127.0.0.2", "chat listen")
    after = tomllib.loads(file.read_text())
    assert [after["clients"][it] for it in ("listen", "websocket_listen")] == ["127.0.0.2:6222", "127.0.0.2:6443"]
    assert after["peer"]["advertise"] == "one.a.test:7222"
