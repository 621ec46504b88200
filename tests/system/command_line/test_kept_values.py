"""A command warns if an omitted option keeps a value that grants access or weakens security, and names the option that clears it."""

import re
import shlex
import subprocess

from admin_api import call
from harness import CEILING, Harness, Node

SECRET = "s" * 32


def advice(node: Node, line: str) -> list[str]:
    """Runs a command, and returns the options that its warnings name."""
    command = [node.binaries / "xmpp", "--socket", node.socket, *shlex.split(line)]
    done = subprocess.run(command, input=SECRET, capture_output=True, text=True, timeout=CEILING)
    # `jitsi setup` exits with 1, because the node lacks Jitsi's ports.
    assert done.returncode == 0 or "the settings are applied" in done.stdout, f"xmpp {line}: {done.stdout}{done.stderr}"
    assert "omitted options" not in done.stdout and SECRET not in done.stderr
    options = re.findall(r"^Warning: omitted options keep their values, so .+\nFix: .+ use (.+)$", done.stderr, re.MULTILINE)
    assert len(done.stderr.splitlines()) == 2 * len(options), done.stderr
    return options


def check(node: Node, line: str, risky: str, clearing: str) -> None:
    """Only a command that omits the `risky` options warns, until the `clearing` option is used."""
    for _ in range(2):
        assert advice(node, f"{line} {risky}") == [], risky
    assert advice(node, line) == [clearing], risky
    assert advice(node, f"{line} {clearing}") == [], risky
    assert advice(node, line) == [], risky


async def test_owners_of_a_room_service(harness: Harness) -> None:
    async with harness.node() as node:
        check(node, "room serve", "--creator ann@a.test --owner bob@a.test", "--clear owners")

        assert advice(node, "room service add rooms.test --owner bob@a.test --unlocked") == []
        assert advice(node, "room service set rooms.test --moderated") == [], "this command has always kept omitted options"
        call(node, "schedule_erasure", targets=[{"room_service": {"domain": "rooms.test"}}], grace_seconds=3600)
        assert advice(node, "room service add rooms.test") == ["--clear owners", "--unlocked=false"]


async def test_tokens_and_directories_of_a_domain(harness: Harness) -> None:
    async with harness.node() as node:
        at, change = f"127.0.0.1:{harness.port + 9}", f"domain set {node.domain} --passwords --no-directory-check"
        tokens = f"{change} --token-key-file -"
        ldap = f"{change} --ldap-url ldap://{at} --ldap-base dc=a"
        oidc = f"{change} --oidc-issuer https://{at} --oidc-audience a"
        hook = f"{change} --hook-url https://{at} --hook-secret-file -"
        for line, risky, clearing in [
            (tokens, "--room-optional --issuer app", "--room-required"),
            (ldap, "--ldap-tls off --login-groups cn=staff", "--ldap-tls verified"),
            (ldap, "--ldap-tls unverified", "--ldap-tls verified"),
            (ldap, "--ldap-sync-seconds 0", "--ldap-sync-seconds 300"),
            (ldap, "--ldap-sync-seconds 86400", "--ldap-sync-seconds 300"),
            (ldap, "--shared-groups cn=all", "--no-shared-groups"),
            (ldap, "--ldap-filter (cn=%u)", "--ldap-filter '(uid=%u)'"),
            (ldap, "--ldap-group-base dc=b", "--ldap-group-base 'dc=a'"),
            (ldap, "--ldap-bind-dn cn=x --ldap-bind-password-file -", "--no-ldap-bind"),
            (oidc, "--oidc-name-claim nickname", "--oidc-name-claim preferred_username"),
            (oidc, "--oidc-groups-claim roles", "--oidc-groups-claim groups"),
            (oidc, "--shared-groups all", "--no-shared-groups"),
            *((line, f"--directory-ca-file {node.ca}", "--no-directory-ca") for line in (ldap, oidc, hook)),
        ]:
            check(node, line, risky, clearing)

        advice(node, f"{ldap} --ldap-tls off")
        assert advice(node, f"{change} --resources 3") == [], "without a directory option, the directory has always been kept"
        assert advice(node, f"{ldap} --replace") == []


async def test_login_and_features_of_jitsi(harness: Harness) -> None:
    async with harness.node() as node:
        accounts = [{"program": it, "password": SECRET} for it in ("jicofo", "jvb", "jigasi")]
        login = {"tokens": {"tokens": {"keys": {"key": SECRET}}, "allow_empty": True}}
        call(node, "set_jitsi", accounts=accounts, login=login, admins=["ann@a.test"])
        setup = "jitsi setup --domain meet.jitsi"
        tokens = f"{setup} --token-key-file -"

        clearing = advice(node, tokens)
        assert clearing == ["--clear empty-token", "--clear admins", "--clear accounts"]
        assert advice(node, " ".join([tokens, *clearing])) == []
        after = call(node, "reveal_settings", domain="meet.jitsi")["jitsi"]
        assert (after["admins"], len(after["accounts"]), after["login"]["tokens"]["allow_empty"]) == ([], 2, False)
        assert "jigasi" not in node.printed("user list")

        ldap = f"{setup} --no-directory-check --ldap-url ldap://127.0.0.1:{harness.port + 9} --ldap-base dc=a"
        for line, risky, clearing in [
            (tokens, "--guests --without polls", "--no-guests"),
            (tokens, "--room-optional", "--room-required"),
            (tokens, "--with all-moderators", "--without all-moderators"),
            (tokens, "--without av_moderation", "--with av-moderation"),
            (ldap, "--ldap-tls off", "--ldap-tls verified"),
            (ldap, "--shared-groups cn=all", "--no-shared-groups"),
        ]:
            check(node, line, risky, clearing)

        advice(node, "domain set meet.jitsi --passwords")
        assert advice(node, ldap) == ["`xmpp domain set meet.jitsi --passwords=false`"]


async def test_uploads_that_return_with_chat(harness: Harness) -> None:
    async with harness.node() as node:
        assert advice(node, "chat enable --upload-url https://a.test") == []
        assert advice(node, "chat enable") == []
        for options, expected in [("", ["--without upload"]), ("--with upload", []), ("--without upload", []), ("", [])]:
            advice(node, "chat disable")
            assert advice(node, f"chat enable {options}") == expected, options
