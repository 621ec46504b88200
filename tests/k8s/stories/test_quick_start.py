"""The commands of docs/getting-started/quick-start.md, from the installation of the operator on. The bed stands in for kind and has the images."""

import os
import re
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from clusters import CHANGE, Cluster

from bed import ROOT, Bed, eventually, run

pytestmark = pytest.mark.no_label_rule("the commands apply the example as it is")

PAGE = (ROOT / "docs/getting-started/quick-start.md").read_text()
#: The release of the page's name has the CRD already, the bed's images have another tag, and the namespace denies all traffic.
RELEASE = "xmpp-operator-quick-start"
VALUES = "--set crds.create=false,image.tag=dev,nodeImage=localhost/xmpp-node:dev,networkPolicy.enabled=true"
#: Ceiling of one block of commands, seconds. It is above the page's own timeouts, which say more.
BLOCK = 400


class Terminal:
    """A shell in a folder that looks like the clone. It has its own kubeconfig, since the page changes the context."""

    def __init__(self, bed: Bed, namespace: str, folder: Path) -> None:
        for name in ("charts", "deploy"):
            (folder / name).symlink_to(ROOT / name)
        config = folder / "kubeconfig"
        config.touch(mode=0o600)
        config.write_text(bed.kubectl("config", "view", "--raw", "--flatten"))
        self.namespace, self.shell = namespace, ["env", "-C", os.fspath(folder), f"KUBECONFIG={config}", "sh", "-ec"]

    def type(self, block: str) -> str:
        return run(*self.shell, block.replace("--namespace xmpp-operator", f"--namespace {self.namespace}"), within=BLOCK)

    @contextmanager
    def forwarding(self, block: str) -> Iterator[str]:
        """Runs the port-forward of the page at a free port, and yields the option that tells it to the client."""
        with subprocess.Popen([*self.shell, "exec " + block.replace(" 5221", " :5221")], stdout=subprocess.PIPE, text=True) as process:
            try:
                # `Forwarding from 127.0.0.1:40123 -> 5221`; if it cannot, it ends, and the line is empty.
                port = int(process.stdout.readline().partition(" -> ")[0].rpartition(":")[2])
                yield f" --port {port}"
            finally:
                process.terminate()


@pytest.fixture
def terminal(bed: Bed, namespace: str, tmp_path: Path) -> Iterator[Terminal]:
    yield Terminal(bed, namespace, tmp_path)
    bed.kubectl("delete", "xmc", "--all", "--namespace", namespace, "--wait", within=CHANGE)
    bed.helm("uninstall", RELEASE, "--namespace", namespace, "--ignore-not-found")


def test_the_quick_start_leads_to_a_message_that_outlives_the_leader(bed: Bed, namespace: str, terminal: Terminal) -> None:
    _kind, install, create, forward, send, kill, read = re.findall(r"```sh\n(.*?)\n```", PAGE, re.DOTALL)
    [shown] = re.findall(r"```text\n(.*?)```", PAGE, re.DOTALL)
    cluster = Cluster(bed, namespace)

    terminal.type(install.replace("helm install xmpp-operator", f"helm install {VALUES} {RELEASE}"))
    assert "LEADER" in terminal.type(create)
    cluster.becomes_whole(3)
    with terminal.forwarding(forward) as port:
        assert f"`{terminal.type(send + port).strip()}`" in PAGE

    killed = cluster.status()["leader"]
    terminal.type(kill)
    eventually(lambda: cluster.status()["leader"] not in (killed, None), "another member leads", within=CHANGE)
    cluster.becomes_whole(3)
    with terminal.forwarding(forward) as port:
        assert terminal.type(read + port) == shown
