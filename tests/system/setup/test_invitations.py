"""`xmpp init`, `xmpp join` and `xmpp invite` with real nodes, each at a loopback address of its own."""

import json
import os
import shutil
import socket
import ssl
import subprocess
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509

from authority import expiring
from conftest import binaries
from harness import CEILING, Authority, wait_until

DOMAIN = "example.test"


class Site:
    """Nodes with directories side by side; node `n` is `xmpp<n>` at 127.0.31.n."""

    def __init__(self, directory: Path, offset: int) -> None:
        self.directory, self.offset, self.xmpp = directory, offset, binaries() / "xmpp"

    def home(self, n: int) -> Path:
        return self.directory / f"xmpp{n}"

    def at(self, n: int, port: int) -> tuple[str, int]:
        return f"127.0.31.{n}", port + self.offset

    def line(self, n: int, *words: object) -> list[str]:
        if words[0] in ("init", "join"):
            usual = {"--name": f"xmpp{n}", "--listen": f"127.0.31.{n}", "--port-offset": self.offset}
            words += tuple(word for pair in usual.items() if pair[0] not in words for word in pair)
        return [str(word) for word in (self.xmpp, "--node", self.home(n), *words)]

    def run(self, n: int, *words: object, given: str = "") -> subprocess.CompletedProcess:
        return subprocess.run(self.line(n, *words), input=given, capture_output=True, text=True, timeout=6 * CEILING)

    def do(self, n: int, *words: object, given: str = "") -> dict:
        done = self.run(n, *words, "-o", "json", given=given)
        assert done.returncode == 0, done
        return json.loads(done.stdout)

    def refused(self, n: int, *words: object, code: int = 1) -> str:
        """What a command says that fails and changes none of the files that commands write."""
        before = self.files(n)
        done = self.run(n, *words)
        assert (done.returncode, self.files(n)) == (code, before), done
        assert "\nFix: " in done.stderr
        return done.stderr

    def files(self, n: int) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in self.home(n).glob("*") if path.is_file()}

    def shown(self, n: int, port: int, ca: Path | str, name: str = DOMAIN) -> x509.Certificate:
        """The certificate at a port, which OpenSSL has verified; strictly, if it is of the cluster's own CA."""
        context = ssl.create_default_context(cafile=ca)
        context.verify_flags = ssl.VERIFY_X509_STRICT if str(ca).endswith("domain-ca.crt") else ssl.VERIFY_DEFAULT
        with socket.create_connection(self.at(n, port), CEILING) as tcp, context.wrap_socket(tcp, server_hostname=name) as tls:
            return x509.load_der_x509_certificate(tls.getpeercert(binary_form=True))

    def stop(self) -> None:
        for home in self.directory.glob("xmpp?"):
            subprocess.run([binaries() / "xmpp", "--node", home, "disable"], capture_output=True, timeout=6 * CEILING)


@pytest.fixture
def site(tmp_path_factory: pytest.TempPathFactory, port_offset: int) -> Iterator[Site]:
    # A socket's path is short.
    site = Site(tmp_path_factory.mktemp("site"), port_offset)
    yield site
    site.stop()


def test_every_member_can_invite_when_the_first_host_is_lost(site: Site) -> None:
    made = site.do(1, "init", DOMAIN)
    site.do(2, "join", made["invitation"])
    records = site.do(3, "join", given=made["invitation"] + "\n")["records"]
    assert records == site.do(1, "cluster", "dns")["records"]
    words = [line.split() for line in records]
    for n in (1, 2, 3):
        assert [f"chat.{DOMAIN}.", "3600", "IN", "A", f"127.0.31.{n}"] in words
        assert [f"_xmpps-client._tcp.{DOMAIN}.", "3600", "IN", "SRV", "10", "50", str(5221 + site.offset), f"xmpp{n}.{DOMAIN}."] in words
        site.shown(n, 5443, made["ca_file"], f"chat.{DOMAIN}")
        assert (site.home(n) / "state/web-passwords").read_text() == (site.home(1) / "state/web-passwords").read_text()
    shared = site.shown(1, 5221, made["ca_file"])
    wait_until(lambda: {site.shown(n, port, made["ca_file"]) for n in (1, 2, 3) for port in (5221, 5443)} == {shared}, "all show one certificate")
    assert len({site.files(n)["internal-node.key"] for n in (1, 2, 3)}) == 3
    assert {path.stat().st_mode & 0o777 for path in site.home(2).glob("*.key")} == {0o600}
    assert site.do(3, "chat", "show")["missing"] == []

    of_third = site.do(3, "invite")["invitation"]
    assert site.do(2, "invite", "--revoke") == {"revoked": 2}
    assert "was revoked" in site.refused(4, "join", of_third)
    logs = "".join(path.read_text() for path in site.directory.glob("*/log/*"))
    assert "an invited host got its certificate" in logs and " ERROR " not in logs
    for secret in (made["invitation"][-32:], of_third[-32:], made["web_password"], "PRIVATE KEY"):
        assert secret not in logs

    site.do(1, "disable")
    shutil.rmtree(site.home(1))
    assert "must be open" in site.refused(4, "join", made["invitation"])
    wait_until(lambda: (site.do(2, "status").get("leader") or {})["name"] != "xmpp1", "another member leads")
    revoked = site.run(2, "invite", "--revoke")
    assert revoked.returncode == 1 and "did not answer: xmpp1" in revoked.stdout
    printed = site.directory / "printed"
    printed.write_text(site.run(3, "invite").stdout)
    assert site.do(4, "join", "--invitation-file", printed, "--name", "xmpp1")["voters"] == 3
    assert "127.0.31.1" not in str(site.do(4, "cluster", "dns"))
    wait_until(lambda: site.shown(4, 5221, site.home(2) / "domain-ca.crt") == shared, "the certificate outlives its host")


def test_what_cannot_work_is_explained_and_changes_nothing(site: Site) -> None:
    good = site.do(1, "init", DOMAIN)["invitation"]
    address, pin, secret = good.split("/")
    brief = site.do(1, "invite", "--valid-for", "1s")
    wrong = f"{address}/{pin}/{'x' * 32}"
    for words, code, expected in [
        (["join", good[:-1]], 2, "is truncated"),
        (["join", secret], 2, "invalid invitation"),
        (["join", wrong], 1, "is unknown"),
        (["join", f"{address}/{'0' * 64}/{secret}"], 1, "the invitation's secret was not sent"),
        (["join", f"127.0.31.1:{5221 + site.offset}/{pin}/{secret}"], 1, "is not a peer port"),
        (["join", f"127.0.31.1:{5222 + site.offset}/{pin}/{secret}"], 1, "is not a peer port"),
        (["join", good, "--name", "xmpp1"], 1, "a running member already has the name xmpp1"),
        (["join", good, "--listen", "127.0.31.1"], 1, "--port-offset"),
        (["join", good, "--listen", "0.0.0.0"], 2, "not reachable from other hosts"),
        (["init", "not_a domain"], 2, "the domain"),
        (["init", DOMAIN, "--upload-url", "chat"], 2, "--upload-url"),
        (["init", DOMAIN, "--certificate-file", "missing.crt", "--key-file", "missing.key"], 2, "missing.crt"),
    ]:
        said = site.refused(2, *words, code=code)
        assert expected in said and secret not in said, words
    assert not site.home(2).exists()
    assert "already contains a node" in site.refused(1, "init", DOMAIN)
    assert "already contains a node" in site.refused(1, "join", good)
    site.do(3, "domain", DOMAIN, "--name", "xmpp3")
    assert "already contains a node" in site.refused(3, "join", good)

    def answer(request: str) -> str:
        context = ssl.create_default_context(cafile=site.home(1) / "internal-ca.crt")
        context.check_hostname = False
        context.set_alpn_protocols(["xmpp-cluster-enrol/1"])
        with socket.create_connection(site.at(1, 7222), CEILING) as tcp, context.wrap_socket(tcp) as tls:
            # The node reads no more than this.
            tls.sendall(request.ljust(8192).encode())
            return json.loads(tls.makefile().read())["Err"]["message"]

    assert "cannot read the request" in answer("[" * 8000)
    assert "cannot read the request" in answer(json.dumps({"secret": secret, "name": "a/b", "certificate_request": ""}))
    assert "the certificate request" in answer(json.dumps({"secret": secret, "name": "b", "certificate_request": "none"}))

    wait_until(lambda: datetime.now(UTC) > datetime.fromisoformat(brief["expires"]), "its time is over")
    assert "invitation expired at" in site.refused(2, "join", brief["invitation"])
    wait_until(lambda: "too many invalid invitations" in site.refused(2, "join", wrong), "the address must wait")


def interrupt(site: Site, n: int, *words: str) -> str:
    """Kills a command as soon as its node belongs to the cluster."""
    identity, marks = site.home(n) / "state/identity.json", site.home(n) / "cluster.json"
    with subprocess.Popen(site.line(n, *words), stdout=subprocess.DEVNULL) as command:
        while command.poll() is None and not (identity.exists() and json.loads(identity.read_text())["cluster_id"]):
            pass
        command.kill()
    assert command.returncode in (0, -9)
    if "unfinished" not in marks.read_text():
        # On a busy machine the kill can come late. This is what it would have left just before the end.
        marks.write_text(json.dumps({"clustered": True, "unfinished": words[0]}))
    return json.loads(identity.read_text())["cluster_id"]


def test_a_command_that_failed_or_was_killed_can_be_repeated(site: Site) -> None:
    broken = site.directory / "broken"
    broken.mkdir()
    shutil.copy(site.xmpp, broken)
    (broken / "xmpp-node").symlink_to("/bin/false")
    failed = subprocess.run([broken / "xmpp", *site.line(1, "init", "typo.test")[1:]], capture_output=True, text=True)
    assert failed.returncode == 1 and "repeat this command" in failed.stderr

    cluster = interrupt(site, 1, "init", DOMAIN)
    assert "already contains a node" in site.refused(1, "init", "another.test")
    made = site.do(1, "init", DOMAIN)
    assert made["cluster_id"] == cluster and site.do(1, "chat", "show")["missing"] == []

    assert interrupt(site, 2, "join", made["invitation"]) == cluster
    assert "already contains a node" in site.refused(2, "init", DOMAIN)
    assert site.do(2, "join", made["invitation"])["voters"] == 2
    assert "already contains a node" in site.refused(2, "join", made["invitation"])


@pytest.mark.slow
def test_a_host_that_the_cluster_cannot_reach_is_told_so_and_can_correct_its_address(site: Site) -> None:
    invitation = site.do(1, "init", DOMAIN)["invitation"]
    failed = site.run(2, "join", invitation, "--advertise", "127.0.31.9")
    assert failed.returncode == 1 and f"cannot reach it at 127.0.31.9:{7222 + site.offset}" in failed.stderr
    assert site.do(2, "join", invitation)["voters"] == 2
    assert [peer["address"] for peer in site.do(1, "status")["peers"]] == [f"127.0.31.2:{7222 + site.offset}"]


def test_a_given_certificate_and_its_renewal_reach_every_member(site: Site) -> None:
    public = Authority(site.directory, "public")

    def issued(name: str) -> tuple:
        certificate, key = public.issue(name, f"DNS:{DOMAIN},DNS:chat.{DOMAIN}")
        return "--certificate-file", certificate, "--key-file", key

    def is_shown(name: str) -> bool:
        places = [(5221, DOMAIN), (5443, DOMAIN), (5443, f"chat.{DOMAIN}")]
        return all(site.shown(2, port, public.certificate, host).subject.rfc4514_string() == f"CN={name}" for port, host in places)

    made = site.do(1, "init", DOMAIN, *issued("first"))
    site.do(2, "join", made["invitation"])
    wait_until(lambda: is_shown("first"), "the member shows the certificate")
    site.do(1, "domain", "set", DOMAIN, *issued("second"))
    wait_until(lambda: is_shown("second"), "the member shows the renewed one")
    site.shown(2, 5223, made["ca_file"])


def test_a_node_renews_its_own_certificate_and_takes_another_one(site: Site) -> None:
    made = site.do(1, "init", DOMAIN)

    def expire(seconds: int) -> None:
        file = site.home(1) / "domain-node.crt"
        file.write_bytes(expiring(file.read_bytes(), file.with_name("domain-ca.key").read_bytes(), seconds))

    def is_fresh() -> bool:
        return all(site.shown(1, port, made["ca_file"]).not_valid_after_utc > datetime.now(UTC) + timedelta(days=360) for port in (5221, 5223))

    site.do(1, "disable")
    expire(-60)
    site.do(1, "enable")
    assert is_fresh()
    site.do(1, "disable")
    expire(-60)
    # The command of the systemd unit.
    with subprocess.Popen([binaries() / "xmpp-node", "--config", site.home(1) / "node.toml"], stderr=subprocess.DEVNULL) as node:
        try:
            wait_until(is_fresh, "the node has renewed it, and serves")
        finally:
            node.terminate()
    site.do(1, "enable")
    expire(3600)
    site.do(1, "reload")
    # In place of the ten seconds until the node looks by itself.
    subprocess.run(["kill", "-HUP", (site.home(1) / "state/lock").read_text().strip()], check=True)
    wait_until(is_fresh, "it is renewed")

    other = Authority(site.directory, "other")
    site.do(1, "certs", *reversed(other.issue("given", f"DNS:{DOMAIN}")))
    site.do(1, "disable")
    site.do(1, "enable")
    site.shown(1, 5223, other.certificate)
    site.shown(1, 5221, other.certificate)
    assert "xmpp domain set" in site.refused(1, "cluster", "share-certificate")


def test_the_leader_renews_the_shared_certificate_for_all_members(site: Site) -> None:
    ca = site.do(1, "init", DOMAIN, "--for-restore")["ca_file"]
    site.do(1, "cluster", "initialize")
    site.do(2, "join", site.do(1, "invite")["invitation"])

    # Nobody can renew the certificate while the CA's key is unusable.
    keys = [site.home(n) / "domain-ca.key" for n in (1, 2)]
    key, file = keys[0].read_bytes(), site.home(2) / "domain-node.crt"
    for path in keys:
        path.write_bytes(b"")
    file.write_bytes(expiring(file.read_bytes(), key, 3600))
    old = x509.load_pem_x509_certificate(file.read_bytes())
    site.do(2, "cluster", "share-certificate")
    wait_until(lambda: site.shown(1, 5221, ca) == old, "the certificate that is due is shared")

    for path in keys:
        path.write_bytes(key)
    wait_until(lambda: old != site.shown(1, 5221, ca) == site.shown(2, 5221, ca), "both show the next one", 3 * CEILING)
    new = site.shown(1, 5221, ca)
    assert new.public_key() == old.public_key()
    assert new.not_valid_after_utc > datetime.now(UTC) + timedelta(days=360)


def test_a_restored_cluster_and_its_later_members_have_the_trusted_ca(site: Site) -> None:
    made = site.do(1, "init", DOMAIN)
    site.do(1, "user", "add", "juliet", given="a password\n")
    key, backup = site.directory / "backup.key", site.directory / "xmpp.backup"
    recipient = site.do(1, "backup", "key", key)["recipient"]
    assert site.do(1, "backup", backup, "--recipient", recipient)["ca_fingerprint"] == made["ca_fingerprint"]
    shared = site.shown(1, 5221, made["ca_file"])
    site.do(1, "disable")
    site.do(2, "init", DOMAIN, "--for-restore")
    said = site.run(2, "restore", backup, "--identity", key).stdout
    assert "xmpp invite" in said and "The domain CA is restored" in said
    assert said.count("Warning") == 1 and "xmpp cluster take-over" in said
    site.shown(2, 5221, made["ca_file"])
    site.do(3, "join", site.do(2, "invite")["invitation"])
    assert "juliet" in site.run(3, "user", "list").stdout
    for n in (2, 3):
        for port in (5221, 5223, 5443):
            site.shown(n, port, made["ca_file"])
        assert site.shown(n, 5221, made["ca_file"]) == shared
        assert site.files(n)["internal-ca.crt"] != site.files(1)["internal-ca.crt"]

    fresh = site.do(4, "init", DOMAIN, "--for-restore")
    before = site.files(4)["domain-ca.crt"]
    assert site.do(4, "restore", backup, "--identity", key, "--new-ca")["ca"] == "declined"
    assert site.files(4)["domain-ca.crt"] == before
    site.shown(4, 5221, fresh["ca_file"])
    assert site.do(4, "status")["private_certificates"][0]["per_member"]
    site.do(4, "cluster", "share-certificate")
    wait_until(lambda: not site.do(4, "status")["private_certificates"][0]["per_member"], "the new certificate is shared")


def test_a_backup_takes_a_ca_that_the_node_lacks_and_a_restore_warns_without_one(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    site.do(1, "init", DOMAIN)
    key, out = site.directory / "backup.key", site.directory / "out"
    recipient = site.do(1, "backup", "key", key)["recipient"]
    (site.home(1) / "domain-ca.key").rename(site.directory / "ca.key")
    monkeypatch.setenv("XMPP_BACKUP_CA_CERTIFICATE", str(site.home(1) / "domain-ca.crt"))
    assert "lacks the domain CA" in str(site.do(1, "backup", site.directory / "without", "--recipient", recipient)["warnings"])
    monkeypatch.setenv("XMPP_BACKUP_CA_KEY", str(site.directory / "ca.key"))
    assert "warnings" not in site.do(1, "backup", site.directory / "with", "--recipient", recipient)
    site.do(1, "backup", "ca", site.directory / "with", out, "--identity", key)
    assert (out / "domain-ca.key").read_text() == (site.directory / "ca.key").read_text()
    assert "never overwritten" in site.refused(1, "backup", "ca", site.directory / "with", out, "--identity", key)
    site.do(2, "init", DOMAIN, "--for-restore")
    restored = site.do(2, "restore", site.directory / "without", "--identity", key)
    assert restored["ca"] == "not_in_backup" and "will refuse it" in restored["warnings"][0]["problem"]


@pytest.mark.skipif(os.geteuid() != 0, reason="it mounts a file system")
def test_a_full_folder_loses_only_backups_beyond_keep(site: Site) -> None:
    site.do(1, "init", DOMAIN)
    recipient = site.do(1, "backup", "key", site.directory / "key")["recipient"]
    site.do(1, "backup", site.directory / "one", "--recipient", recipient)
    cluster = site.do(1, "status")["cluster_id"]
    old = [f"xmpp-{year}0101T000000Z-{cluster}.backup" for year in (2001, 2002, 2003)]

    def backup(keep: int, options: str = "size=1m") -> tuple[int, str, list[str]]:
        script = f"""mkdir -p full && mount -t tmpfs -o {options} full full || exit 9
            for name in {" ".join(old)}; do cp one full/$name; done
            head -c 1M /dev/zero >full/other 2>/dev/null
            "$@" >&2; code=$?; ls -A full; exit $code"""
        line = site.line(1, "backup", "full", "--recipient", recipient, "--keep", keep)
        command = ["unshare", "--mount", "sh", "-c", script, "-", *line]
        done = subprocess.run(command, cwd=site.directory, capture_output=True, text=True, timeout=6 * CEILING)
        return done.returncode, done.stderr, [it for it in done.stdout.split() if it != "other"]

    code, said, left = backup(14)
    assert (code, left) == (1, old) and "lower --keep" in said, said
    # With no inode left, only the failed attempt shows that the folder is full.
    for options in ("size=1m", "size=9m,nr_inodes=5"):
        code, said, left = backup(2, options)
        assert (code, len(left), left[0]) == (0, 2, old[2]) and f"Removed: {old[0]}" in said, said


@contextmanager
def forwarded(source: tuple[str, int], target: tuple[str, int]) -> Iterator[None]:
    def copy(reader: socket.socket, writer: socket.socket) -> None:
        with suppress(OSError), writer:
            while data := reader.recv(65536):
                writer.sendall(data)

    def accept(server: socket.socket) -> None:
        with suppress(OSError):
            while True:
                pair = server.accept()[0], socket.create_connection(target)
                for ends in (pair, pair[::-1]):
                    threading.Thread(target=copy, args=ends, daemon=True).start()

    with socket.create_server(source) as server:
        threading.Thread(target=accept, args=[server], daemon=True).start()
        yield
        server.shutdown(socket.SHUT_RDWR)


def test_an_admitted_node_becomes_a_voter_although_its_request_has_failed(site: Site) -> None:
    invitation, closed = site.do(1, "init", DOMAIN)["invitation"], site.at(2, 7223)
    assert "cannot reach it" in site.run(2, "join", invitation, "--advertise", "{}:{}".format(*closed)).stderr
    site.do(1, "disable")
    site.do(1, "enable")
    with forwarded(closed, site.at(2, 7222)):
        wait_until(lambda: site.do(2, "status")["role"] == "follower", "the node votes", within=3 * CEILING)


def test_the_advice_leads_from_a_mistaken_init_to_a_restore(site: Site) -> None:
    site.do(1, "init", DOMAIN)
    restore = "restore", str(site.directory)

    assert "`xmpp reset` and `xmpp init <domain> --for-restore`" in site.refused(1, *restore)
    assert "this is the only member" in site.refused(1, "reset")
    site.do(1, "reset", "--force", "--yes")
    assert "`xmpp init <domain> --for-restore`" in site.refused(1, *restore)

    site.do(1, "init", DOMAIN, "--for-restore")
    assert "no backup was found" in site.refused(1, *restore)
