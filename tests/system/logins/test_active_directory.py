"""Login by Active Directory, against Debian's Samba."""

import asyncio
import os
import re
import shutil
import socket
import ssl
import subprocess
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, suppress
from pathlib import Path

import pytest

import diagnosis
import directories
import ports
from directories import BASE, Slapd, attempt, online, password, roster
from domain_controller import HOST, REALM, SECRET, Samba
from foreign import run
from harness import CEILING, Authority, Harness, Node, eventually
from hosts import ROOT
from meeting import admin

pytestmark = pytest.mark.judge("Samba")

MANUAL = Path(__file__).parents[3] / "docs/how-to/directory.md"


@asynccontextmanager
async def resolving(harness: Harness, hosts: list[tuple[str, str]]) -> AsyncIterator[Node]:
    """A node with an /etc/hosts of its own."""
    if not ROOT:
        pytest.skip("needs a mount namespace")
    (file := harness.directory / "hosts").write_text("".join(f"{address} {name}\n" for address, name in hosts))
    async with harness.node() as node:
        node.restart("unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', file, harness.binaries / "xmpp-node")
        await asyncio.to_thread(node.cluster.settled)
        yield node


def follow_manual(node: Node, heading: str, ca: Path, secret: str) -> str:
    """Runs the first block under a heading, and returns its warnings."""
    block = re.search(rf"^{heading}\n.*?```sh\n(.*?)```", MANUAL.read_text(), re.MULTILINE | re.DOTALL)[1]
    shutil.copy(ca, node.directory / "company-ca.crt")
    (node.directory / "ldap.txt").write_text(secret + "\n")
    environment = os.environ | {"PROGRAM": str(node.binaries / "xmpp"), "SOCKET": str(node.socket)}
    command = ["sh", "-ec", 'xmpp() { "$PROGRAM" --socket "$SOCKET" "$@"; }\n' + block]
    done = subprocess.run(command, cwd=node.directory, env=environment, capture_output=True, text=True, check=False, timeout=3 * CEILING)
    assert done.returncode == 0, done.stderr
    return done.stderr


async def configure(node: Node, samba: Samba, **changes: str) -> subprocess.CompletedProcess:
    """`xmpp domain set`, with these options added or replaced."""
    flag, *pairs = samba.options()
    options = dict(zip(pairs[::2], pairs[1::2], strict=True)) | {f"--{name.replace('_', '-')}": value for name, value in changes.items()}
    command = ["--socket", node.socket, "domain", "set", node.domain, "--replace", "--passwords=false", flag]
    return await asyncio.to_thread(node.run, node.binaries / "xmpp", *command, *(part for pair in options.items() for part in pair))


def users(node: Node) -> set[str]:
    return {it["name"].split("@")[0] for it in admin(node, "list_users")}


def elements(data: bytes) -> Iterator[tuple[int, bytes]]:
    """The tags and contents in BER."""
    while data:
        start = 2 + (data[1] & 127 if data[1] > 127 else 0)
        end = start + (int.from_bytes(data[2:start]) if data[1] > 127 else data[1])
        yield data[0], data[start:end]
        data = data[end:]


def encoded(*items: tuple[int, bytes]) -> bytes:
    return b"".join(bytes([tag, 0x84]) + len(content).to_bytes(4) + content for tag, content in items)


def with_ranges(message: bytes) -> bytes:
    """Lets a search ask for three members at most. Samba then answers as Windows does by itself for more than 1500."""

    def limited(attribute: bytes) -> bytes:
        asked = re.fullmatch(rb"member(?:;range=(\d+)-\*)?", attribute)
        return b"member;range=%d-%d" % (first := int(asked[1] or 0), first + 2) if asked else attribute

    number, (tag, request), *controls = elements(message)
    if tag == 0x63:
        *before, (_, attributes) = elements(request)
        request = encoded(*before, (0x30, encoded(*((kind, limited(it)) for kind, it in elements(attributes)))))
    return encoded((0x30, encoded(number, (tag, request), *controls)))


@asynccontextmanager
async def front(samba: Samba, port: int, certificate: Path, key: Path, address: str = "127.0.0.1") -> AsyncIterator[str]:
    """The URL of a relay to Samba that has another certificate, and returns members in ranges."""
    own, unverified = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    own.load_cert_chain(certificate, key)
    unverified.check_hostname, unverified.verify_mode = False, ssl.CERT_NONE

    async def answer(source: asyncio.StreamReader, sink: asyncio.StreamWriter) -> None:
        with suppress(OSError):
            while data := await source.read(65536):
                sink.write(data)

    async def relay(requests: asyncio.StreamReader, client: asyncio.StreamWriter) -> None:
        answers, server = await asyncio.open_connection(samba.address, samba.port, ssl=unverified)
        answering = asyncio.create_task(answer(answers, client))
        with suppress(OSError, asyncio.IncompleteReadError, asyncio.CancelledError):
            while True:
                _, length = await requests.readexactly(2)
                length = int.from_bytes(await requests.readexactly(length & 127)) if length > 127 else length
                server.write(with_ranges(await requests.readexactly(length)))
        answering.cancel()
        server.transport.abort()
        client.transport.abort()

    listener = await asyncio.start_server(relay, address, port, ssl=own)
    try:
        yield f"ldaps://localhost:{port}"
    finally:
        listener.close()


async def test_the_manual_admits_nested_groups_with_the_certificate_of_samba(harness: Harness, samba: Samba) -> None:
    ann, amy, bob, ben, brien = map(samba.user, ["ann", "amy", "bob", "ben", "O'Brien"])
    samba.user("eve")
    north, south = samba.unit("North"), samba.unit("South")
    inner = samba.group("inner", amy, brien)
    teams = [samba.group("team-a", ann, inner, unit=north), samba.group("team-a", bob, ben, unit=south, sAMAccountName="team-a2")]
    # Groups may contain each other.
    samba.member("add", teams[0], inner)
    samba.group("chat-users", *teams)

    async with resolving(harness, [(samba.address, HOST), (f"{ports.subnet(harness.port)}.99", f"dc2.{REALM}")]) as node:
        assert f"ldaps://dc2.{REALM} cannot be reached" in follow_manual(node, "### Active Directory", samba.ca, SECRET)
        await eventually(lambda: node.xmpp("domain", "list")[0]["directory"].get("compared"), "the leader synchronizes")
        assert users(node) == {"ann", "amy", "bob", "ben", r"o\27brien"}
        assert await attempt(node, r"o\27brien", password("O'Brien")) == "success"
        assert await attempt(node, "eve") == "not-authorized"
        team = ["team-a (North)"]
        assert await roster(await online(node, "amy")) == {"ann": ("ann", team), r"o\27brien": ("O'Brien", team)}
        assert await roster(await online(node, "bob")) == {"ben": ("ben", ["team-a (South)"])}


async def test_the_manual_for_ldap_works_with_openldap(harness: Harness) -> None:
    if not ROOT:
        pytest.skip("needs port 636")
    authority, address = Authority(harness.directory, "directory"), f"{ports.subnet(harness.port)}.99"
    entries = [*map(directories.person, ["ann", "bob", "eve"])]
    entries += [directories.group(name, "member", "ann", "bob") for name in ("staff", "team-a")]
    slapd = Slapd(harness.directory / "slapd", harness.port + 10, authority, "".join(entries), also=f"ldaps://{address}")
    try:
        async with resolving(harness, [(address, f"ldap1.{REALM}"), (address, f"ldap2.{REALM}")]) as node:
            assert "Warning" not in follow_manual(node, "## LDAP", authority.certificate, directories.SECRET)
            assert [await attempt(node, "bob"), await attempt(node, "eve")] == ["success", "not-authorized"]
            assert await roster(await online(node, "ann")) == {"bob": ("Bob Doe", ["team-a"])}
    finally:
        slapd.kill()


async def test_primary_groups_count_and_groups_without_users_are_refused(harness: Harness, samba: Samba) -> None:
    unit = samba.unit("Primary")
    samba.user("pam", unit)
    pat = samba.user("pat", unit)
    samba.group("everyone", f"CN=Domain Users,CN=Users,{BASE}", unit=unit)
    samba.group("hollow", samba.group("closed", samba.user("gone", unit, userAccountControl="514")), unit=unit)
    base = f"{unit},{BASE}"
    async with harness.node() as node:
        refused = await configure(node, samba, ldap_base=base, login_groups="(cn=hollow)")
        assert refused.returncode == 1 and "ldap.login_groups" in refused.stderr

        # Domain Users is outside the base.
        done = await configure(node, samba, ldap_base=base, login_groups="(cn=everyone)", shared_groups="(cn=everyone)")
        assert done.returncode == 0 and "Warning" not in done.stderr, done.stderr
        await eventually(lambda: users(node) == {"pam", "pat"}, "the members are added")
        session = await online(node, "pat")
        assert await roster(session) == {"pam": ("pam", ["everyone"])}

        guests = f"CN=Domain Guests,CN=Users,{BASE}"
        samba.member("add", pat, guests)
        samba.replace(pat, primaryGroupID="514")
        samba.member("delete", pat, f"CN=Domain Users,CN=Users,{BASE}")
        assert await session.error() == "not-authorized"
        assert [await attempt(node, "pat"), await attempt(node, "pam")] == ["not-authorized", "success"]


async def test_members_beyond_the_first_range_are_listed(harness: Harness, samba: Samba) -> None:
    names = {f"many{at}" for at in range(8)}
    samba.group("large", *map(samba.user, names))
    pair = Authority(harness.directory, "directory").issue("front", "DNS:localhost")
    async with harness.node() as node, front(samba, harness.port + 10, *pair) as url:
        done = await configure(node, samba, ldap_url=url, login_groups="(cn=large)", shared_groups="(cn=large)")
        assert done.returncode == 0, done.stderr
        await eventually(lambda: users(node) == names, "all members are added")


async def test_a_certificate_that_is_given_as_the_ca_must_have_the_host_name(harness: Harness, samba: Samba) -> None:
    def openssl(line: str) -> None:
        run("openssl", *line.split(), cwd=harness.directory)

    # Before OpenSSL 3.2, `x509 -req` makes version 1. `req -x509` marks the certificate as a CA.
    openssl("req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=localhost -keyout own.key -out own.csr")
    openssl("x509 -req -in own.csr -key own.key -out plain.crt")
    openssl("req -x509 -key own.key -subj /CN=localhost -out marked.crt")
    async with harness.node() as node:
        for at, certificate in enumerate(harness.directory / it for it in ("plain.crt", "marked.crt")):
            async with front(samba, harness.port + 10 + at, certificate, harness.directory / "own.key") as url:
                for given, ca, refusal in [
                    (url.replace("localhost", "127.0.0.1"), certificate, 'valid only for "localhost"'),
                    (url, samba.ca, "ldap.ca"),
                    (url, certificate, None),
                ]:
                    done = await configure(node, samba, ldap_url=given, ldap_tls="verified", directory_ca_file=str(ca))
                    assert refusal in done.stderr if refusal else done.returncode == 0, done.stderr
                assert await attempt(node, "xmpp", SECRET) == "success"


async def test_a_silent_address_of_a_name_is_passed_over_and_reported(harness: Harness, samba: Samba) -> None:
    samba.user("sam")
    (wrong := harness.directory / "wrong").write_text("wrong\n")
    # The resolver puts this address first, because it is closest to the source address.
    silent, port = "127.0.0.1", harness.port + 10
    pair = Authority(harness.directory, "directory").issue("front", "DNS:localhost")
    working = f"{ports.subnet(harness.port)}.99"
    async with resolving(harness, [(silent, REALM), (working, REALM)]) as node, front(samba, port, *pair, working):
        url = f"ldaps://{REALM}:{port}"
        refused = await configure(node, samba, ldap_url=url, ldap_bind_password_file=str(wrong))
        assert re.search(rf"rejected the bind account.*address {working}.*cannot be reached.*address {silent}", refused.stderr, re.DOTALL)

        with socket.create_server((silent, port)) as listener:
            done = await configure(node, samba, ldap_url=url, ldap_sync_seconds="0")
            assert done.returncode == 0 and f"timed out (address {silent})" in done.stderr, done.stderr
            assert [await attempt(node, "sam") for _ in range(3)] == ["success"] * 3
            listener.setblocking(False)
            connections = 0
            with suppress(BlockingIOError):
                while True:
                    listener.accept()[0].close()
                    connections += 1
            assert connections == 2, "only the trial and the first login wait for the silent address"


async def test_users_without_a_jid_are_named_by_the_command_and_by_the_doctor(harness: Harness, samba: Samba) -> None:
    unit = samba.unit("Names")
    for name, mail in [("fine", "fine"), ("odd", "snow\u2603man"), ("twin1", "twin"), ("twin2", "twin")]:
        samba.user(name, unit, mail=f"{mail}@{REALM}")
    async with harness.node() as node:
        done = await configure(node, samba, ldap_base=f"{unit},{BASE}", ldap_filter=f"(mail=%u@{REALM})")
        assert done.returncode == 0, done.stderr
        skipped = await eventually(lambda: node.xmpp("domain", "list")[0]["directory"].get("skipped"), "the leader synchronizes")
        report = await asyncio.to_thread(diagnosis.run, node.binaries, "--socket", node.socket, "doctor", "--dns", node.cluster.dns)
        assert not report.has("directory_fails")
        for text in done.stderr, " ".join(skipped), " ".join(report.one("directory_skipped", f"domain {node.domain}")["evidence"]):
            assert all(f"CN={name},{unit}" in text for name in ("odd", "twin1", "twin2")) and "CN=fine" not in text, text
