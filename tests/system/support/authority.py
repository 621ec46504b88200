"""A CA by OpenSSL, made as docs/getting-started/one-node.md says, and its certificates."""

import subprocess
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from waiting import CEILING

#: Long enough that nothing warns of the expiry.
DAYS = 90
ALGORITHM = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc")
PEM = serialization.Encoding.PEM


def expiring(certificate: bytes, ca_key: bytes, seconds: float) -> bytes:
    """Signs a certificate again, so that it expires in `seconds`, which may be negative. All are PEM.

    OpenSSL 3.0 takes only days, and 3.5 no negative number of them.
    """
    old, until = x509.load_pem_x509_certificate(certificate), datetime.now(UTC) + timedelta(seconds=seconds)
    since = until - timedelta(days=1)
    new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number, since, until, list(old.extensions))
    return new.sign(serialization.load_pem_private_key(ca_key, None), hashes.SHA256()).public_bytes(PEM)


def alternative_name(text: str) -> x509.GeneralName:
    """Parses one name of OpenSSL's `subjectAltName`."""
    match text.split(":", 1):
        case "DNS", name:
            return x509.DNSName(name)
        case "IP", address:
            return x509.IPAddress(ip_address(address))
        case "URI", uri:
            return x509.UniformResourceIdentifier(uri)
        case "otherName", other:
            kind, value = other.encode().split(b";UTF8:")
            # A short UTF8String in DER.
            return x509.OtherName(x509.ObjectIdentifier(kind.decode()), bytes([0x0C, len(value)]) + value)
    raise ValueError(f"unknown kind of name: {text}")


class Authority:
    """A new CA in a directory."""

    def __init__(self, directory: Path, name: str = "ca") -> None:
        self.directory, self.certificate, self.key = directory, directory / f"{name}.crt", directory / f"{name}.key"
        files = "-keyout", self.key, "-out", self.certificate
        usage = "-addext", "keyUsage=keyCertSign,cRLSign"
        self._openssl("req", "-x509", *ALGORITHM, *usage, "-subj", f"/CN={name} of the tests", "-days", str(DAYS), *files)

    def issue(self, name: str, names: str, directory: Path | None = None) -> tuple[Path, Path]:
        """Writes `NAME.crt` and `NAME.key` with these alternative names, by default beside the CA.

        The result is like that of `sign`, but needs no process. Those of OpenSSL would cost more than the start of a cluster.
        """
        issuer = x509.load_pem_x509_certificate(self.certificate.read_bytes())
        key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
        subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        certificate = (
            x509.CertificateBuilder(issuer.subject, subject, key.public_key(), x509.random_serial_number(), now, now + timedelta(DAYS))
            .add_extension(x509.SubjectAlternativeName(map(alternative_name, names.split(","))), critical=False)
            .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer.public_key()), critical=False)
            .sign(serialization.load_pem_private_key(self.key.read_bytes(), None), hashes.SHA256())
        )

        certificate_file, key_file = ((directory or self.directory) / f"{name}.{suffix}" for suffix in ("crt", "key"))
        certificate_file.write_bytes(certificate.public_bytes(PEM))
        key_file.touch(0o600)
        key_file.write_bytes(key.private_bytes(PEM, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        return certificate_file, key_file

    def shorten(self, certificate: Path, seconds: float) -> None:
        certificate.write_bytes(expiring(certificate.read_bytes(), self.key.read_bytes(), seconds))

    def sign(self, request: bytes) -> bytes:
        """The certificate that a request (CSR) asks for, PEM."""
        files = "-CA", self.certificate, "-CAkey", self.key
        return self._openssl("x509", "-req", *files, "-copy_extensions", "copy", "-days", str(DAYS), given=request)

    def _openssl(self, *arguments: str | Path, given: bytes | None = None) -> bytes:
        done = subprocess.run(["openssl", *arguments], cwd=self.directory, input=given, capture_output=True, timeout=CEILING)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout
