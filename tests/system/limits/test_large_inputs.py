"""What users really bring fits, and a larger input gets a quick refusal that names it and the limit."""

import gzip
import signal
import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding

from admin_api import call
from harness import CEILING, Cluster, Harness, Node, wait_until
from recorded import start_at_level
from release_0_7 import Level9Cluster

CLUSTER_SIZE = 1


@pytest.fixture(scope="module")
def node(shared_cluster: Cluster):
    return shared_cluster.nodes[0]


def bundle(path: Path, size: int):
    """A file of different CAs with at least this size."""
    text, now = b"", datetime.now(UTC)
    while len(text) < size:
        key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string(f"CN=Root {len(text)}")
        builder = x509.CertificateBuilder(name, name, key.public_key(), x509.random_serial_number(), now, now + timedelta(days=9))
        builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=None), critical=True)
        text += builder.sign(key, SHA256()).public_bytes(Encoding.PEM)
    path.write_bytes(text)
    return path


@pytest.mark.parametrize(
    "line",
    [
        "federation enable --mode list --allow remote.test --ca-file",
        "domain add ldap.test --ldap-url ldaps://127.0.0.1:9 --ldap-base dc=a --no-directory-check --directory-ca-file",
        "app add desk --scopes history --events message.missed --webhook https://127.0.0.1:9/events --webhook-ca",
    ],
)
def test_a_whole_bundle_of_cas_is_taken(node: Node, tmp_path: Path, line: str):
    with pytest.raises(ValueError, match=r"large\.pem: .* the limit is 262144"):
        node.printed(line, bundle(tmp_path / "large.pem", 300_000))
    node.printed(line, bundle(tmp_path / "usual.pem", 240_000))


def test_a_bundle_waits_until_no_member_can_go_back(harness: Harness):
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, off=["websocket", "web"]) as cluster:
        (node,) = start_at_level(Level9Cluster, cluster)
        with pytest.raises(ValueError, match="require cluster level 10"):
            node.printed("federation enable --ca-file", bundle(harness.directory / "usual.pem", 100_000))


def test_a_large_request_names_its_field_and_not_the_node(node: Node):
    call(node, "serve_rooms")
    with pytest.raises(ValueError, match=r"description: is too large.* the limit is 65536"):
        node.printed("room add hall --description", "x" * 100_000)


@pytest.mark.parametrize(
    "line",
    [
        "xmpp doctor --trust /dev/zero",
        "xmpp user import /dev/zero",
        "xmpp user add ann --password-file /dev/zero",
        "xmpp jitsi setup --env /dev/zero",
        "xmpp data import --dry-run /dev/zero",
        "xmpp-node --check --config /dev/zero",
        "pki match /dev/zero /dev/zero",
    ],
)
def test_an_endless_file_is_refused(node: Node, line: str):
    program, *arguments = line.split()
    target = ["--socket", node.socket] if program == "xmpp" else []
    done = node.run(node.binaries / program, *target, *arguments)
    assert done.returncode in (1, 2) and "/dev/zero" in done.stdout + done.stderr, done.stderr


def importing(node: Node, folder: Path):
    command = [node.binaries / "xmpp", "--socket", node.socket, "data", "import", "--dry-run", "--temp-dir", folder, "-"]
    return subprocess.Popen(command, stdin=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0)


def test_an_import_checks_the_format_before_it_copies(node: Node, tmp_path: Path):
    with importing(node, tmp_path) as process:
        # The pipe stays open, so only the beginning can cause the refusal.
        process.stdin.write(gzip.compress(b"no export\n" * 5_000_000)[:-100])
        assert process.wait(CEILING) != 0
        assert b"no known format" in process.stderr.read()


@pytest.mark.parametrize("end", [signal.SIGTERM, signal.SIGKILL])
def test_a_killed_import_leaves_no_copy(node: Node, tmp_path: Path, end: signal.Signals):
    users = "".join(f"<user name='u{it}' password='secret {it}'/>" for it in range(9000))
    with importing(node, tmp_path) as process:
        process.stdin.write(f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{node.domain}'>{users}".encode())
        wait_until(lambda: any(it.is_file() and it.stat().st_size for it in tmp_path.rglob("*")), "the import has begun its copy")
        process.send_signal(end)
    wait_until(lambda: not list(tmp_path.iterdir()), "the copy is gone")
