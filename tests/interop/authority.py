"""Certificates by OpenSSL, made as docs/getting-started/one-node.md says."""

import subprocess
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization

from waiting import CEILING

#: Long enough that nothing warns of the expiry.
DAYS = ("-days", "90")
ALGORITHM = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc")


def expiring(certificate: bytes, ca_key: bytes, seconds: float) -> bytes:
    """Signs a certificate again, so that it expires in `seconds`, which may be negative. All are PEM.

    OpenSSL 3.0 takes only days, and 3.5 no negative number of them.
    """
    old, until = x509.load_pem_x509_certificate(certificate), datetime.now(UTC) + timedelta(seconds=seconds)
    since = until - timedelta(days=1)
    new = x509.CertificateBuilder(old.issuer, old.subject, old.public_key(), old.serial_number, since, until, list(old.extensions))
    return new.sign(serialization.load_pem_private_key(ca_key, None), hashes.SHA256()).public_bytes(serialization.Encoding.PEM)


class Authority:
    """A new CA in a directory."""

    def __init__(self, directory: Path, name: str = "ca") -> None:
        self.directory, self.certificate, self.key = directory, directory / f"{name}.crt", directory / f"{name}.key"
        self._openssl("req", "-x509", *ALGORITHM, "-subj", f"/CN={name} of the tests", *DAYS, "-keyout", self.key, "-out", self.certificate)

    def issue(self, name: str, names: str, directory: Path | None = None) -> tuple[Path, Path]:
        """Writes `NAME.crt` and `NAME.key` with these alternative names, by default beside the CA."""
        certificate, key = ((directory or self.directory) / f"{name}.{suffix}" for suffix in ("crt", "key"))
        request = self._openssl("req", *ALGORITHM, "-subj", f"/CN={name}", "-addext", f"subjectAltName={names}", "-keyout", key)
        certificate.write_bytes(self.sign(request))
        return certificate, key

    def shorten(self, certificate: Path, seconds: float) -> None:
        certificate.write_bytes(expiring(certificate.read_bytes(), self.key.read_bytes(), seconds))

    def sign(self, request: bytes) -> bytes:
        """The certificate that a request (CSR) asks for, PEM."""
        return self._openssl("x509", "-req", "-CA", self.certificate, "-CAkey", self.key, "-copy_extensions", "copy", *DAYS, given=request)

    def _openssl(self, *arguments: str | Path, given: bytes | None = None) -> bytes:
        done = subprocess.run(["openssl", *arguments], cwd=self.directory, input=given, capture_output=True, timeout=CEILING)
        assert done.returncode == 0, done.stderr.decode()
        return done.stdout
