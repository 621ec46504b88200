"""A node by itself, with a configuration and certificates of the test's own, made as docs/one-node.md says.

Knows processes and files; knows nothing of XMPP.
"""

import json
import subprocess
import urllib.request
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from cluster import CEILING, eventually

DOMAIN = "example.test"
#: Longer than what anybody would call soon over.
DAYS = ("-days", "90")
ALGORITHM = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc")


class Authority:
    """A CA in a directory, by openssl."""

    def __init__(self, directory, name="ca"):
        self.directory, self.name = directory, name
        subject = ("-subj", f"/CN={name} of the tests", *DAYS)
        self._openssl("req", "-x509", *ALGORITHM, *subject, "-keyout", f"{name}.key", "-out", f"{name}.crt")

    @property
    def certificate(self):
        return self.directory / f"{self.name}.crt"

    def issue(self, name, names):
        """`NAME.crt` and `NAME.key`, with these alternative names."""
        asked = self._openssl(
            "req", *ALGORITHM, "-subj", f"/CN={name}", "-addext", f"subjectAltName={names}", "-keyout", f"{name}.key"
        )
        (self.directory / f"{name}.crt").write_bytes(self.sign(asked))
        return self.directory / f"{name}.crt", self.directory / f"{name}.key"

    def shorten(self, certificate, seconds):
        """Issues a certificate anew, for so many seconds: openssl 3.0 knows only days."""
        old = x509.load_pem_x509_certificate(certificate.read_bytes())
        key = serialization.load_pem_private_key((self.directory / f"{self.name}.key").read_bytes(), None)
        until = datetime.now(UTC) + timedelta(seconds=seconds)
        new = x509.CertificateBuilder(
            old.issuer, old.subject, old.public_key(), old.serial_number, old.not_valid_before_utc, until, list(old.extensions)
        )
        certificate.write_bytes(new.sign(key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))

    def sign(self, request):
        """The certificate that a request (CSR) asks for, PEM."""
        by = ("-CA", self.certificate, "-CAkey", f"{self.name}.key", "-copy_extensions", "copy", *DAYS)
        return self._openssl("x509", "-req", *by, given=request)

    def _openssl(self, *arguments, given=None):
        done = subprocess.run(["openssl", *arguments], cwd=self.directory, input=given, capture_output=True, timeout=CEILING)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout


class Lone:
    """A node that runs, and its ports on 127.0.0.1."""

    name, domain = "xmpp1", DOMAIN

    def __init__(self, directory, binaries, ports, authority):
        self.directory, self.binaries, self.authority = directory, binaries, authority
        self.component, self.client, self.client_direct = (("127.0.0.1", port) for port in ports[:3])
        self.metrics, self.web = ("127.0.0.1", ports[4]), ("127.0.0.1", ports[4] + 1)

    @property
    def nodes(self):
        """As a cluster has them."""
        return [self]

    def samples(self):
        """Every metric with its labels."""
        with urllib.request.urlopen("http://%s:%d/metrics" % self.metrics, timeout=CEILING) as answer:
            lines = answer.read().decode().splitlines()
        return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}

    @property
    def ca(self):
        return self.authority.certificate

    def xmpp(self, *arguments, given=""):
        command = [self.binaries / "xmpp", "--socket", self.directory / "data/admin.sock", "-o", "json", *arguments]
        done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=CEILING)
        if done.returncode:
            raise ValueError(f"xmpp {' '.join(arguments)}: {done.stderr.strip()}")
        return json.loads(done.stdout) if done.stdout.strip() else None

    def user(self, name, password):
        self.xmpp("user", "add", name, given=password + "\n")
        return f"{name}@{self.domain}"

    def bridge(self, name):
        """Its secret."""
        return self.xmpp("callbridge", "add", name)["secrets"][-1]["secret"]

    def refusal(self, jid):
        """Why the bridge was refused last."""
        bridges = self.xmpp("status")["bridges"]
        return next(bridge for bridge in bridges if bridge["jid"] == jid)["refusal"]["reason"]


@asynccontextmanager
async def lone(directory, binaries, port, component="", clients="", admin="off", authority=None, pair=None, cluster=None, web=False):
    """A cluster of one on ports from `port` on, with these lines more in its sections.

    `pair` are the certificate and key that it shows in place of its authority's, `cluster` is the cluster's id.
    """
    authority = authority or Authority(directory)
    pair = pair or authority.issue("component", f"DNS:{DOMAIN}")
    peer = authority.issue("peer", "DNS:xmpp1.example.test,URI:xmpp-cluster:node/xmpp1")
    ports = [port + at for at in range(5)]
    listen = [f'listen = "127.0.0.1:{at}"' for at in ports]
    (directory / "node.toml").write_text(
        f"""
[node]
name = "xmpp1"
dir = "data"
[xmpp]
domain = "{DOMAIN}"
[component]
{listen[0]}
certificate = "{pair[0]}"
key = "{pair[1]}"
{component}
[clients]
{listen[1]}
direct_{listen[2]}
{clients}
[peer]
{listen[3]}
advertise = "127.0.0.1:{ports[3]}"
certificate = "{peer[0]}"
key = "{peer[1]}"
ca = "{authority.certificate}"
[admin]
listen = "{admin}"
[metrics]
{listen[4]}
[web]
listen = "{f"127.0.0.1:{port + 5}" if web else "off"}"
"""
    )
    with (directory / "node.log").open("wb") as log:
        command = [binaries / "xmpp-node", "--config", directory / "node.toml", "--log-file", directory / "node.log"]
        process = subprocess.Popen(command, stdout=log, stderr=log)
    try:
        node = Lone(directory, binaries, ports, authority)

        def started():
            assert process.poll() is None, (directory / "node.log").read_text()
            return (directory / "data/admin.sock").exists()

        await eventually(started, "the node answers")
        node.xmpp("cluster", "initialize", *(["--id", cluster] if cluster else []))
        await eventually(lambda: node.xmpp("status")["ready"]["ok"], "the node is ready")
        yield node
    finally:
        # A planned stop would wait for the streams that a test leaves open.
        process.kill()
        process.wait()
