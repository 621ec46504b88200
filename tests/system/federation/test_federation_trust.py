"""Certificates of partners, as OpenSSL makes them, on a node's streams in both directions. The test plays `remote.test` on loopback."""

import asyncio
import subprocess
from pathlib import Path

import pytest

from harness import DOMAIN, Harness
from test_federation_streams import REMOTE, Pair, Site, header, site

NAMED = f"-addext subjectAltName=DNS:{REMOTE},DNS:rooms.{REMOTE}"
SRV_ID = f"-addext subjectAltName=otherName:1.3.6.1.5.5.7.8.7;IA5STRING:_xmpp-server.{REMOTE}"


def openssl(directory: Path, line: str) -> None:
    subprocess.run(["openssl", *line.split()], cwd=directory, check=True, capture_output=True)


def made(directory: Path, name: str, options: str, curve: str = "P-256", issuer: str = "", subject: str = REMOTE) -> Pair:
    """Without an issuer, the certificate is self-signed and marked as a CA."""
    if issuer:
        options += f" -CA {issuer}.crt -CAkey {issuer}.key -addext basicConstraints=CA:FALSE"
    key = f"-newkey ec -pkeyopt ec_paramgen_curve:{curve} -noenc -keyout {name}.key"
    openssl(directory, f"req -x509 {key} -subj /CN={subject} -days 30 -out {name}.crt {options}")
    return directory / f"{name}.crt", directory / f"{name}.key"


async def refusal(ours: Site, pair: Pair) -> str:
    stream = await ours.connect(pair)
    stream.send(header() + f"<db:result from='{REMOTE}' to='{DOMAIN}'>key</db:result>")
    assert await stream.error() == "not-authorized"
    return ours.refusals()["server_certificate"]


async def test_a_self_signed_partner_is_accepted_only_while_it_is_trusted(harness: Harness) -> None:
    async with site(harness) as ours:
        ours.enable()
        pair, ann = made(harness.directory, "own", NAMED), await ours.ann()
        ours.node.xmpp("federation", "set", "--trust", f"other.test={pair[0]}")
        assert "is self-signed" in await refusal(ours, pair)

        ours.node.xmpp("federation", "set", "--trust", f"{REMOTE}={pair[0]}", "--trust", f"rooms.{REMOTE}={pair[0]}")
        ours.node.xmpp("federation", "set", "--no-ca")
        assert ours.node.xmpp("federation", "show")["settings"]["trusted"][REMOTE] == pair[0].read_text()

        # The second domain on this stream stays trusted, and must not keep it open for the first.
        incoming = await ours.authenticated(pair)
        incoming.send(f"<db:result from='rooms.{REMOTE}' to='{DOMAIN}'>key</db:result>")
        assert (await incoming.next()).get("type") == "valid"

        async with ours.receiving(pair) as link:
            ann.send(f"<message to='bob@{REMOTE}' type='chat'><body>hello</body></message>")
            reader, _ = await link
            await reader.readuntil(b"hello")
            await asyncio.to_thread(ours.node.xmpp, "federation", "set", "--no-trust", REMOTE)
            await reader.readuntil(b"</stream:stream>")
        assert await incoming.error() == "not-authorized"


async def test_rare_kinds_of_certificates_are_accepted_or_their_cause_is_named(harness: Harness) -> None:
    async with site(harness) as ours:
        directory = harness.directory
        cas = [made(directory, curve, "", curve, subject=curve)[0] for curve in ("P-256", "P-384", "P-521")]
        (directory / "all.crt").write_text("".join(it.read_text() for it in cas))
        ours.enable()
        ours.node.xmpp("federation", "set", "--ca-file", directory / "all.crt")

        for options, curve, issuer in [
            (SRV_ID, "P-256", "P-256"),
            (f"{NAMED} -sha512", "P-256", "P-256"),
            (f"{NAMED} -sha512", "P-256", "P-384"),
            (f"{NAMED} -sha512", "P-521", "P-521"),
            (f"{NAMED} -sha256", "P-256", "P-521"),
        ]:
            await ours.authenticated(made(directory, "leaf", options, curve, issuer))

        made(directory, "forger", "", "P-521", subject="P-521")
        assert "trusted CA" in await refusal(ours, made(directory, "forged", f"{NAMED} -sha512", issuer="forger"))

        for cause, pair in [
            ("common name", made(directory, "common", "", issuer="P-256")),
            ("unsupported algorithm", made(directory, "sha1", f"{NAMED} -sha1", issuer="P-256")),
        ]:
            assert cause in await refusal(ours, pair)
            ours.node.xmpp("federation", "set", "--trust", f"{REMOTE}={pair[0]}")
            await ours.authenticated(pair)

        with pytest.raises(ValueError, match="is not valid for other.test"):
            ours.node.xmpp("federation", "set", "--trust", f"other.test={pair[0]}")
