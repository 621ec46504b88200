"""Certificates for stories that bring their own, made with openssl."""

from datetime import UTC, datetime, timedelta

from bed import run

CURVE = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]


class Authority:
    """A CA in a folder: `NAME.crt` and `NAME.key`."""

    def __init__(self, folder, name):
        self.certificate, self.key = folder / f"{name}.crt", folder / f"{name}.key"
        run("openssl", "req", "-x509", *CURVE, "-days", "2", "-subj", f"/CN={name}",
            "-addext", "keyUsage=keyCertSign,cRLSign", "-keyout", self.key, "-out", self.certificate)  # fmt: skip

    def issue(self, name, subject_alt_name, days=2):
        """Makes a certificate for server and client use beside the CA; returns the two files' contents, key last.

        With `days` below 0 it ended in the past.
        """
        folder = self.certificate.parent
        key, request, certificate, extensions = (folder / f"{name}.{end}" for end in ("key", "csr", "crt", "ext"))
        extensions.write_text(f"subjectAltName={subject_alt_name}\nextendedKeyUsage=serverAuth,clientAuth\n")
        run("openssl", "req", "-new", *CURVE, "-subj", f"/CN={name}", "-keyout", key, "-out", request)
        # Only `openssl ca` takes dates in the past in all versions of OpenSSL 3.
        start, end = (f"{datetime.now(UTC) + timedelta(days=offset):%y%m%d%H%M%SZ}" for offset in (min(0, days - 1), days))
        index, config = folder / f"{name}.index", folder / f"{name}.cnf"
        index.write_text("")
        config.write_text(f"[own]\ndatabase={index}\nserial={index}.serial\npolicy=names\n[names]\ncommonName=supplied\n")
        run("openssl", "ca", "-batch", "-notext", "-config", config, "-name", "own", "-md", "sha256", "-rand_serial", "-outdir", folder,
            "-cert", self.certificate, "-keyfile", self.key, "-startdate", start, "-enddate", end,
            "-in", request, "-extfile", extensions, "-out", certificate)  # fmt: skip
        return certificate.read_text(), key.read_text()
