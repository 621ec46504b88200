"""aioxmpp's own end-to-end tests, from the source package of the version that is installed.

Tests of extensions that are not offered leave themselves out; all others must pass.
"""

import os
import subprocess
import sys
import xml.etree.ElementTree as ElementTree

import pytest

import foreign

PASSWORD = "correct horse"
#: Seconds of all of them; they take about six.
CEILING = 100
#: Why a test leaves itself out; `SM` stands for XEP-0198, which is offered. The server has no ad-hoc command `ping`.
LEFT_OUT = ("does not provide a peer", "no peer could provide", "this test breaks with SM", "NO_ADHOC_PING")
#: How many tests with these names must pass. They would leave themselves out if service discovery lacked their feature.
OFFERED = {
    "TestMuc.": 17, "TestPEP.": 4, "Test_register_pep_node_Descriptor.": 1, "TestAvatar.": 2, "TestE2E.test_upload": 1,
    "TestAdHocClient.": 1, "TestOwnerUseCases.": 2,
}

CONFIGURATION = """
[global]
timeout=15
provisioner=provisioner.Tidy
[provisioner.Tidy]
host={host}
port={port}
domain={domain}
accounts={accounts}
quirks=["#no-adhoc-ping"]
"""


@pytest.fixture
def suite():
    """The tests of the source package, without the library itself: that is the installed one. Fetched before the clock runs."""
    return foreign.debian_source("python-aioxmpp", "0.13.3", without="aioxmpp")


@pytest.mark.judge("aioxmpp")
async def test_aioxmpps_own_tests_find_what_is_expected(harness, suite, tmp_path, record_property):
    async with harness.node() as node:
        node.xmpp("room", "serve")
        node.xmpp("chat", "enable", "--with", "pubsub", "--upload-url", "https://files.example.test")
        users = [f"user{number}" for number in range(4)]
        for user in users:
            node.user(user, PASSWORD)
        host, port = node.client
        accounts = [(user, PASSWORD) for user in users]
        text = CONFIGURATION.format(host=host, port=port, domain=node.domain, accounts=accounts)
        (tmp_path / "e2e.ini").write_text(text)
        report = tmp_path / "report.xml"
        command = [sys.executable, "-W", "ignore", "-m", "pytest", "-q", "-p", "no:cacheprovider", "-p", "former_python", "-p", "aioxmpp.e2etest"]
        command += [f"--e2etest-config={tmp_path / 'e2e.ini'}", f"--junitxml={report}", "--import-mode=importlib"]
        command += sorted(path.relative_to(suite) for path in suite.glob("tests/**/test_e2e.py"))
        environment = {**os.environ, "SSL_CERT_FILE": str(node.ca), "PYTHONDONTWRITEBYTECODE": "1"}
        environment["PYTHONPATH"] = str(foreign.INTEROP / "bots/aioxmpp")
        done = subprocess.run(command, cwd=suite, env=environment, capture_output=True, text=True, timeout=CEILING)
        assert report.exists(), done.stdout[-2000:] + done.stderr[-2000:]
    found = {"passed": [], "failed": [], "left out": []}
    surprises = []
    for case in ElementTree.parse(report).iter("testcase"):
        name = f"{case.get('classname').rsplit('.', 1)[-1]}.{case.get('name')}"
        skipped, failed = case.find("skipped"), [*case.iter("failure"), *case.iter("error")]
        verdict = "left out" if skipped is not None else "failed" if failed else "passed"
        found[verdict].append(name)
        if verdict == "left out" and not any(why in skipped.get("message") for why in LEFT_OUT):
            surprises.append(f"{name}: {skipped.get('message')}")
        if verdict == "failed":
            surprises.append(f"{name}: {failed[0].get('message')}")
    assert surprises == []
    assert len(found["passed"]) >= 25, "all of them were run"
    for prefix, count in OFFERED.items():
        assert sum(name.startswith(prefix) for name in found["passed"]) == count, f"{prefix} is of what is offered"
    counts = {verdict: len(names) for verdict, names in found.items()}
    record_property("note", "%(passed)d of its own tests pass; %(left out)d cover unsupported features and are skipped" % counts)
