"""The table of who judges: what foreign software did in this run, for docs/reference/interop.md, which only a whole run with XMPP_WRITE_DOCUMENTS=1 writes.

A test that is marked `judge(NAME)` counts for that software; what it records as `note` stands beside it.
"""

import importlib.metadata
import json
import os
import re
import subprocess
from pathlib import Path

import pytest

import tiers

SUITE = Path(__file__).parents[1]
PAGE = SUITE.parents[1] / "docs/reference/interop.md"


def python(package):
    return importlib.metadata.version(package)


def npm(package, folder="xmppjs"):
    return json.loads((SUITE / "interop/bots" / folder / "package.json").read_text())["dependencies"][package]


def crate(package):
    return re.search(rf'{package} = {{ version = "=([^"]+)"', (SUITE / "interop/bots/tokio-xmpp/Cargo.toml").read_text())[1]


def maven(artifact):
    return re.search(rf"<artifactId>{artifact}</artifactId>\s*<version>([^<]+)", (SUITE / "interop/smack/pom.xml").read_text())[1]


def jitsi(test="test_jitsi.py"):
    return re.search(r'VERSION = "([^"]+)"', (SUITE / "jitsi" / test).read_text())[1]


def slidge():
    return pinned("slidge", "slidge")


def pinned(package, folder):
    return re.search(rf"^{package}==(\S+)", (SUITE / "interop/bots" / folder / "requirements.txt").read_text(), re.MULTILINE)[1]


def debian(package):
    done = subprocess.run(["dpkg-query", "-W", "-f", "${Version}", package], capture_output=True, text=True)
    return done.stdout.split(":")[-1].split("-")[0].split("+")[0] if done.returncode == 0 else "of the system"


#: Software: version, language, what it is and does here.
JUDGES = {
    "Smack": (lambda: maven("smack-integration-test"), "Java", "Smack's integration tests on three nodes, including archives, uploads, PEP and OMEMO"),
    "slixmpp": (lambda: python("slixmpp"), "Python", "components and clients: messaging, stanza errors, failover, session resumption and file upload"),
    "slixmpp with a certificate": (lambda: python("slixmpp"), "Python", "client login with SASL EXTERNAL"),
    "aioxmpp": (lambda: python("aioxmpp"), "Python", "messaging, rosters and failover; aioxmpp's own tests, including rooms, PEP, avatars and uploads"),
    "xmpp.js client": (lambda: npm("@xmpp/client"), "JavaScript", "client failover"),
    "xmpp.js WebSocket": (lambda: npm("@xmpp/client"), "JavaScript", "client failover over WebSocket"),
    "xmpp.js component": (lambda: npm("@xmpp/component"), "JavaScript", "component failover through the sidecar"),
    "tokio-xmpp": (lambda: crate("tokio-xmpp"), "Rust", "login with SCRAM-SHA-256-PLUS, and client failover"),
    "libstrophe": (lambda: debian("libstrophe0"), "C", "client failover"),
    "go-sendxmpp": (lambda: debian("go-sendxmpp"), "Go", "login with SASL PLAIN, and file upload"),
    "biboumi": (lambda: debian("biboumi"), "C++", "an unmodified IRC gateway behind the sidecar, including failover and leader changes"),
    "slidge": (slidge, "Python", "unmodified gateways behind the sidecar: registration, chats, privileges, failover and leader changes"),
    "standardwebhooks": (lambda: python("standardwebhooks"), "Python", "signatures of webhooks, during a rotation and across leader changes"),
    "openapi-spec-validator": (lambda: python("openapi-spec-validator"), "Python", "validity of the OpenAPI file; jsonschema validates real responses against it"),
    "Alertmanager": (lambda: debian("prometheus-alertmanager"), "Go", "an alert to a private room, through the incoming hook in Slack's format"),
    "schemathesis": (lambda: pinned("schemathesis", "openapi"), "Python", "generated valid and invalid requests to the application API"),
    "openapi-python-client": (lambda: pinned("openapi-python-client", "openapi"), "Python", "a client generated from the application API's OpenAPI file"),
    "testssl.sh": (lambda: debian("testssl.sh"), "", "TLS security of the client ports"),
    "sslscan": (lambda: debian("sslscan"), "", "TLS versions and ciphers"),
    "xmpp-dns": (lambda: debian("xmpp-dns"), "Go", "client SRV records, and STARTTLS and direct TLS connections to each node"),
    "Converse.js": (lambda: npm("converse.js", "converse"), "JavaScript", "two users in a chat room, while the node of one fails"),
    "Converse.js and slixmpp-omemo": (
        lambda: python("slixmpp-omemo"), "", "OMEMO messages and images between users who are not contacts, a leader failure, and history on a second device"
    ),
    "slixmpp-omemo": (lambda: python("slixmpp-omemo"), "Python", "a private group with OMEMO, whose third member is added and removed while offline"),
    "lib-jitsi-meet": (jitsi, "JavaScript", "a call between two browsers, lobby, moderation, breakout rooms, statistics and failover"),
    "lib-jitsi-meet of 2022": (
        lambda: jitsi("test_jitsi_library.py"), "JavaScript", "lobby, moderation, breakout rooms, statistics and a leader failure"
    ),
    "strophe.js": (lambda: npm("strophe.js", "strophejs"), "JavaScript", "failover of a room occupant over WebSocket"),
    "strophe.js and Converse.js by BOSH": (lambda: "", "JavaScript", "a chat room behind a round-robin proxy, while each node is killed in turn"),
    "inspect-jitsi": (lambda: python("inspect-jitsi"), "Python", "joining a conference as a guest and counting its participants"),
    "websockets": (lambda: python("websockets"), "Python", "fragmented messages, invalid frames, ping floods and idle connections"),
    "Prosody and ejabberd": (
        lambda: f"{debian('prosody')} and {debian('ejabberd')}", "Lua, Erlang", "federation in both directions, with cut links and failing nodes"
    ),
    "OpenLDAP": (lambda: debian("slapd"), "C", "password verification and groups, including LDAP crashes and hangs during logins"),
    "Samba": (lambda: debian("samba"), "C", "Active Directory: nested, primary and large groups, certificates, and a silent domain controller"),
    "oidc-provider": (lambda: npm("oidc-provider", "oidc"), "JavaScript", "OpenID Connect tokens, key rotation and a provider outage"),
    "keepalived": (lambda: debian("keepalived"), "C", "moves a floating address when a node is killed, stops, goes silent or is cut off"),
    "HAProxy": (lambda: debian("haproxy"), "C", "failover from an unresponsive node for clients that send no pings; PROXY protocol versions 1 and 2"),
    "nginx": (lambda: debian("nginx"), "C", "forwarding of client addresses, with and without TLS to the node"),
    "Chromium": (lambda: debian("chromium"), "C++", "the web pages (login, live status, forms and logs) at desktop and phone widths"),
    "axe-core": (lambda: "", "JavaScript", "accessibility of the web pages (WCAG 2.2 AA)"),
    "other tests": (lambda: "", "", "everything else, mostly with the suite's own clients: invalid input, floods, commands, failover, PostgreSQL and migration"),
}

#: Software that only the tests marked `slow` use.
SLOW = {"schemathesis", "testssl.sh"}

HEAD = """# Third-party software

`make interop` tests this software against real nodes, and generates this page only if all tests pass.
In a failover test, the node that the program is connected to is killed. Expected failures of Smack's own tests are explained in
[tests/system/interop/smack/expected.txt](../../tests/system/interop/smack/expected.txt).

| Software | Version | Language | What is tested | Tests |
|---|---|---|---|---|
"""


class Table:
    """Counts, as a plugin of pytest."""

    def __init__(self):
        self.passed, self.notes = {}, {}

    def pytest_collection_finish(self, session):
        for item in session.items:
            marker = item.get_closest_marker("judge")
            name = marker.args[0] if marker else "other tests"
            assert name in JUDGES, f"{item.nodeid}: no such judge: {name}"
            item.user_properties.append(("judge", name))

    def pytest_runtest_logreport(self, report):
        if report.when == "call" and report.passed:
            name = dict(report.user_properties)["judge"]
            self.passed[name] = self.passed.get(name, 0) + 1
            self.notes.update({name: text for key, text in report.user_properties if key == "note"})

    def pytest_sessionfinish(self, session, exitstatus):
        is_asked = os.environ.get("XMPP_WRITE_DOCUMENTS") == "1" and not hasattr(session.config, "workerinput")
        if not is_asked or exitstatus != 0 or session.config.option.keyword:
            return

        # The page counts the tests of the core and of all parts, and no others.
        if tiers.selected() != tiers.ALL or session.config.option.markexpr != "not slow":
            print(f"\n{PAGE} was not written, because XMPP_PARTS, XMPP_SLOW or -m has changed the selection of tests.")
            return

        # Without an error, the page would become outdated unnoticed.
        skipped, unused = session.testscollected - sum(self.passed.values()), sorted(JUDGES.keys() - SLOW - self.passed.keys())
        if skipped or unused:
            print(f"\n{PAGE} was not written. Tests that did not run: {skipped}. Software without a test: {', '.join(unused) or 'none'}.")
            session.exitstatus = pytest.ExitCode.TESTS_FAILED
            return

        rows = []
        for name, (version, language, does) in JUDGES.items():
            note = self.notes.get(name)
            tests = f"{self.passed.get(name, 'in `make interop-slow`')}" + (f": {note}" if note else "")
            rows.append(f"| {name} | {version()} | {language} | {does} | {tests} |\n")
        PAGE.write_text(HEAD + "".join(rows))
