"""What `xmpp doctor` said, as tests look at it."""

import datetime
import json
import subprocess

from harness import CEILING

#: What the machine that runs the tests may be blamed for, whatever a test does.
MACHINE = {"slow_disk", "disk_nearly_full"}
#: The notice for every cluster on hosts without keepalived. test_floating_address.py tests it.
SET_UP = {"floating_missing"}
#: The doctor's own probes leave these notices when a record names the wrong port.
PROBES = {"cause tls", "cause missing_tls", "cause unexpected_tls"}
#: A doctor waits for a node that hangs, a port that hangs, and a DNS server that is silent.
PATIENCE = 6 * CEILING


class Report:
    """What the doctor said, but for what is the machine's fault or that of earlier tests."""

    #: Bridges that were refused before are none of a test's findings; nodes tell of them for a while.
    began = datetime.datetime.now(datetime.UTC).isoformat()

    def __init__(self, said, code, ignored=MACHINE):
        self.looked_at = said["looked_at"]
        told = (finding for finding in said["findings"] if finding["code"] not in {*ignored, *SET_UP})
        self.findings = [finding for finding in told if not self.earlier(finding) and finding["object"] not in PROBES]
        self.refusals = [finding for finding in said["findings"] if finding["code"] == "clients_refused"]
        # What is left out here was none of the test's doing, and made the exit code too.
        left_out = len(self.findings) < len(said["findings"])
        worse = any(finding["severity"] != "notice" for finding in self.findings)
        self.code = int(worse) if left_out and code != 3 else code

    def earlier(self, finding):
        return finding["object"].startswith(("bridge ", "cause ")) and finding.get("since", self.began) < self.began

    def codes(self):
        return {finding["code"] for finding in self.findings}

    def one(self, code, thing):
        """The finding of this code about this object."""
        found = [finding for finding in self.findings if (finding["code"], finding["object"]) == (code, thing)]
        assert len(found) == 1, f"{code} of {thing} in {json.dumps(self.findings, indent=1)}"
        assert found[0]["evidence"] and found[0]["fix"], found
        return found[0]

    def only(self, code, thing):
        """The same, if it is all that was found."""
        finding = self.one(code, thing)
        assert self.findings == [finding], json.dumps(self.findings, indent=1)
        return finding

    def has(self, code):
        return code in self.codes()


def read(done, ignored=MACHINE):
    """The report of a doctor that ended."""
    assert done.returncode in (0, 1, 3), f"{done.args}: {done.stderr}"
    return Report(json.loads(done.stdout), done.returncode, ignored)


def run(binaries, *arguments):
    command = [binaries / "xmpp", "-o", "json", *arguments]
    return read(subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE))
