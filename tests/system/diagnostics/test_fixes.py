"""What goes wrong on a host is told by its cause: once, in the same words everywhere, and with a fix that fits."""

import os
import resource
import socket
import subprocess
from contextlib import ExitStack
from pathlib import Path

import pytest

from harness import CEILING, DOMAIN, Authority, Cluster, Harness, eventually

CLUSTER_SIZE = 1
#: Makes permissions count for root too.
ORDINARY = ["setpriv", "--inh-caps=-dac_override", "--bounding-set=-dac_override"] if os.geteuid() == 0 else []


def xmpp(harness: Harness, *words: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*ORDINARY, harness.binaries / "xmpp", *words], capture_output=True, text=True, timeout=CEILING)


async def test_the_fix_for_a_node_that_is_not_reached_follows_from_the_cause(
    harness: Harness, tmp_path: Path, free_ports: int
) -> None:
    admin = f"127.0.0.1:{free_ports + 5}"
    async with harness.node(admin=admin) as node:
        ours, other = node.cluster.authority, Authority(tmp_path, "other")
        role = "URI:xmpp-cluster:admin"
        good, expired = ours.issue("good", role), ours.issue("expired", role)
        ours.shorten(expired[0], 0)
        with socket.socket(socket.AF_UNIX) as dead:
            dead.bind(str(tmp_path / "dead"))
        closed = tmp_path / "data/admin.sock"
        closed.chmod(0)

        def by(pair: tuple[Path, Path], ca: Path = node.ca, at: str = admin) -> list[str | Path]:
            return ["--admin", at, "--certificate", pair[0], "--key", pair[1], "--ca", ca]

        assert xmpp(harness, *by(good), "status").returncode == 0
        await eventually(lambda: xmpp(harness, *by(expired), "status").returncode, "the certificate has expired")
        causes = {
            "no permission": (["--socket", closed], "as the user of the node"),
            "no socket": (["--socket", tmp_path / "absent"], "xmpp enable"),
            "the socket of a dead node": (["--socket", tmp_path / "dead"], "xmpp enable"),
            "a certificate of another CA": (by(other.issue("foreign", role)), "cannot be verified with the CA"),
            "a node of another CA": (by(other.issue("foreign", role), other.certificate), "--ca"),
            "an expired certificate": (by(expired), "expired at"),
            "a certificate without a role": (by(ours.issue("plain", f"DNS:{DOMAIN}")), "has no role"),
            "the key of another certificate": (by((good[0], expired[1])), "does not match"),
            "the port for clients": (by(good, at=f"127.0.0.1:{node.client[1]}"), "admin.listen"),
            "the port for metrics": (by(good, at=f"127.0.0.1:{node.metrics[1]}"), "admin.listen"),
        }
        for cause, (words, expected) in causes.items():
            said = xmpp(harness, *words, "status").stderr
            assert expected in said and ("xmpp enable" in said) == (expected == "xmpp enable"), (cause, said)


@pytest.mark.parametrize("domain", ["bücher.test", "BÜCHER.test.", "bu\u0308cher.test", "XN--bcher-kva.test", "a.straße.test", "例え.test"])
def test_an_internationalised_domain_is_refused_for_one_reason(harness: Harness, cluster: Cluster, tmp_path: Path, domain: str) -> None:
    listing = tmp_path / "listing"
    listing.write_text(f"Callbridge : cb1\nDomain : {domain}\nSecret : s3cr3t\n")
    for words in (
        ["--node", tmp_path / "node", "domain", domain],
        ["import", listing],
        ["--socket", cluster.nodes[0].socket, "room", "serve", domain],
    ):
        done = xmpp(harness, *words)
        assert done.returncode != 0 and "internationalised" in done.stderr, done


async def test_ports_without_file_descriptors_say_so_once(harness: Harness, tmp_path: Path, free_ports: int) -> None:
    async with harness.node() as node:
        (tmp_path / "secret").write_text(node.bridge("cb1").secret)
        command = [harness.binaries / "callbridge", "--name", "cb1", "--domain", DOMAIN, "--secret-file", tmp_path / "secret"]
        command += ["--ca", node.ca, "--server", f"127.0.0.1:{free_ports}", "--sidecar", f"127.0.0.1:{free_ports + 5}"]
        with ExitStack() as stack:
            sidecar = stack.enter_context(subprocess.Popen(command, stderr=stack.enter_context((tmp_path / "sidecar.log").open("w"))))
            stack.callback(sidecar.kill)
            await eventually(lambda: socket.create_connection(("127.0.0.1", free_ports + 5)).close() is None, "the side-car listens")
            for pid in (sidecar.pid, int((tmp_path / "data/lock").read_text())):
                before = resource.prlimit(pid, resource.RLIMIT_NOFILE)
                resource.prlimit(pid, resource.RLIMIT_NOFILE, (0, before[1]))
                stack.callback(resource.prlimit, pid, resource.RLIMIT_NOFILE, before)
            # For bridges, clients with both kinds of TLS, other nodes, metrics, and the side-car's component.
            for port in range(free_ports, free_ports + 6):
                stack.enter_context(socket.create_connection(("127.0.0.1", port), CEILING))

            def lines() -> list[int]:
                return [(tmp_path / log).read_text().count("cannot accept") for log in ("node.log", "sidecar.log")]

            await eventually(lambda: sum(lines()) >= 5, "each port but that for metrics says it")
            # A port tries again after 100 ms at most.
            with pytest.raises(AssertionError):
                await eventually(lambda: lines() != [4, 1], "a port says it again", within=0.5)
