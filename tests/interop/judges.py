"""The table of who judges: what foreign software did in this run, for docs/reference/interop.md, which only a whole run with XMPP_WRITE_DOCUMENTS=1 writes.

A test that is marked `judge(NAME)` counts for that software; what it records as `note` stands beside it.
"""

import importlib.metadata
import json
import os
import re
import subprocess
from pathlib import Path

HERE = Path(__file__).parent
PAGE = HERE.parents[1] / "docs/reference/interop.md"


def python(package):
    return importlib.metadata.version(package)


def npm(package, folder="xmppjs"):
    return json.loads((HERE / "bots" / folder / "package.json").read_text())["dependencies"][package]


def crate(package):
    return re.search(rf'{package} = {{ version = "=([^"]+)"', (HERE / "bots/tokio-xmpp/Cargo.toml").read_text())[1]


def maven(artifact):
    return re.search(rf"<artifactId>{artifact}</artifactId>\s*<version>([^<]+)", (HERE / "smack/pom.xml").read_text())[1]


def jitsi(test="test_jitsi.py"):
    return re.search(r'VERSION = "([^"]+)"', (HERE / test).read_text())[1]


def slidge():
    return re.search(r"^slidge==(\S+)", (HERE / "bots/slidge/requirements.txt").read_text(), re.MULTILINE)[1]


def debian(package):
    done = subprocess.run(["dpkg-query", "-W", "-f", "${Version}", package], capture_output=True, text=True)
    return done.stdout.split("-")[0].split("+")[0] if done.returncode == 0 else "of the system"


#: Software: version, language, what it is and does here.
JUDGES = {
    "Smack": (lambda: maven("smack-integration-test"), "Java", "its own integration tests, also of archive, upload, PEP and OMEMO, at three nodes"),
    "slixmpp": (lambda: python("slixmpp"), "Python", "components and clients: traffic, stanza errors, kills, resumption, an upload"),
    "slixmpp with a certificate": (lambda: python("slixmpp"), "Python", "a client that authenticates by EXTERNAL"),
    "aioxmpp": (lambda: python("aioxmpp"), "Python", "clients: messages, contacts, a kill; its own tests, also of rooms, PEP, avatars and upload"),
    "xmpp.js client": (lambda: npm("@xmpp/client"), "JavaScript", "a client whose node is killed under it"),
    "xmpp.js WebSocket": (lambda: npm("@xmpp/client"), "JavaScript", "a client by WebSocket whose node is killed under it"),
    "xmpp.js component": (lambda: npm("@xmpp/component"), "JavaScript", "a component behind the sidecar, its node killed"),
    "tokio-xmpp": (lambda: crate("tokio-xmpp"), "Rust", "a client with SCRAM-SHA-256-PLUS whose node is killed under it"),
    "libstrophe": (lambda: debian("libstrophe0"), "C", "a client whose node is killed under it"),
    "go-sendxmpp": (lambda: debian("go-sendxmpp"), "Go", "a client that sends its password itself (PLAIN), and uploads a file"),
    "biboumi": (lambda: debian("biboumi"), "C++", "an IRC gateway, unmodified, behind the sidecar; leader and nodes killed"),
    "slidge": (slidge, "Python", "gateways to other networks, unmodified, behind the sidecar: registration, chats; leader and nodes killed"),
    "openapi-spec-validator": (lambda: python("openapi-spec-validator"), "Python", "the OpenAPI file; jsonschema checks real answers against it"),
    "testssl.sh": (lambda: debian("testssl.sh"), "", "what TLS of the client ports is worth"),
    "sslscan": (lambda: debian("sslscan"), "", "versions and ciphers of TLS"),
    "xmpp-dns": (lambda: debian("xmpp-dns"), "Go", "SRV records of clients, and a connection to each node both ways"),
    "Converse.js": (lambda: npm("converse.js", "converse"), "JavaScript", "two people in a chat room; the node of one is killed"),
    "Converse.js and slixmpp-omemo": (
        lambda: python("slixmpp-omemo"), "", "OMEMO and pictures between strangers; the leader is killed; history on a second device"
    ),
    "lib-jitsi-meet": (jitsi, "JavaScript", "a call of two browsers; lobby, moderation, breakout rooms, statistics; nodes are killed"),
    "lib-jitsi-meet of 2022": (
        lambda: jitsi("test_jitsi_library.py"), "JavaScript", "lobby, moderation, breakout rooms and statistics; the leader is killed"
    ),
    "strophe.js": (lambda: npm("strophe.js", "strophejs"), "JavaScript", "an occupant by WebSocket whose node is killed under it"),
    "strophe.js and Converse.js by BOSH": (lambda: "", "JavaScript", "in a room, behind a proxy that rotates; each node is killed in turn"),
    "inspect-jitsi": (lambda: python("inspect-jitsi"), "Python", "joins a conference as a guest, and counts its people"),
    "websockets": (lambda: python("websockets"), "Python", "fragments, bad frames, floods of pings, silence"),
    "OpenLDAP": (lambda: debian("slapd"), "C", "checks passwords and has groups; it is killed and frozen while users log in"),
    "oidc-provider": (lambda: npm("oidc-provider", "oidc"), "JavaScript", "issues tokens of OpenID Connect; its keys rotate, and it is killed"),
    "HAProxy": (lambda: debian("haproxy"), "C", "moves clients that never ping away from a node that is silent; PROXY protocol 1 and 2"),
    "nginx": (lambda: debian("nginx"), "C", "reports the addresses of browsers, with and without TLS to the node"),
    "Chromium": (lambda: debian("chromium"), "C++", "the web pages: login, live status, form, log; also at the width of a phone"),
    "axe-core": (lambda: "", "JavaScript", "whether everybody can use the web pages (WCAG 2.2 AA)"),
    "streams by hand": (lambda: "", "", "what a well-behaved library does not send: bad XML, bad handshakes, floods, silence"),
}

HEAD = """# Third-party software

Written by `make interop`, which tests this software against three nodes; each test passed in the run that wrote the page.
The expected failures of Smack's tests and their reasons are listed in
[tests/interop/smack/expected.txt](../../tests/interop/smack/expected.txt).

| Software | Version | Language | What it does here | Tests |
|---|---|---|---|---|
"""


class Table:
    """Counts, as a plugin of pytest."""

    def __init__(self):
        self.passed, self.notes = {}, {}

    def pytest_collection_finish(self, session):
        for item in session.items:
            marker = item.get_closest_marker("judge")
            name = marker.args[0] if marker else "streams by hand"
            assert name in JUDGES, f"{item.nodeid}: no such judge: {name}"
            item.user_properties.append(("judge", name))

    def pytest_runtest_logreport(self, report):
        if report.when == "call" and report.passed:
            name = dict(report.user_properties)["judge"]
            self.passed[name] = self.passed.get(name, 0) + 1
            self.notes.update({name: text for key, text in report.user_properties if key == "note"})

    def pytest_sessionfinish(self, session, exitstatus):
        whole = exitstatus == 0 and set(self.passed) == set(JUDGES) and sum(self.passed.values()) == session.testscollected
        if not whole or session.config.option.keyword or os.environ.get("XMPP_WRITE_DOCUMENTS") != "1":
            return
        rows = []
        for name, (version, language, does) in JUDGES.items():
            note = self.notes.get(name)
            tests = f"{self.passed[name]}" + (f": {note}" if note else "")
            rows.append(f"| {name} | {version()} | {language} | {does} | {tests} |\n")
        PAGE.write_text(HEAD + "".join(rows))
