"""A closed network that stands in for the internet: hosts in namespaces, a DNS server, and a CA that every host trusts.

There is no route out, and no name is resolved elsewhere. Knows nothing of XMPP.
"""

import ctypes
import os
import socket
import subprocess
from collections.abc import Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from authority import Authority
from foreign import need, run
from hosts import ROOT, Host
from waiting import CEILING, wait_until

#: The address of the DNS server in an IPv4 network, and the source of `Internet.socket`.
HUB = "192.0.2.1"
CLONE_NEWNET = 0x40000000
#: Variables that would make a program trust other CAs, or use a proxy.
FOREIGN = ("ssl_cert_file", "ssl_cert_dir", "http_proxy", "https_proxy", "all_proxy")


class Internet:
    """Use `Internet.closed`. `hub` is the host with the DNS server, and `authority` is the public CA. With `ipv6`, there is no IPv4."""

    def __init__(self, stack: ExitStack, directory: Path, ipv6: bool) -> None:
        # Without `nodad`, an IPv6 address is unusable for its first second.
        self.family, self.prefix, self.mask = (socket.AF_INET6, "2001:db8::", "64 nodad") if ipv6 else (socket.AF_INET, "192.0.2.", "24")
        self.stack, self.directory, self.authority = stack, directory, Authority(directory, "public-ca")
        self.ca, self.hosts, self.zone, self.dns = self.authority.certificate, [], {}, stack.enter_context(ExitStack())
        (directory / "certs").mkdir()
        (directory / "certs/ca-certificates.crt").write_bytes(self.ca.read_bytes())
        run("openssl", "rehash", directory / "certs")
        (directory / "resolv.conf").write_text(f"nameserver {self.prefix}1\n")
        self.hub = self._isolated("hub", f"{self.prefix}1")
        # By default, a bridge takes the lowest MAC address of its ports, so a new host could change it. The other hosts would then
        # send to the old address, and their packets would be lost until their neighbor caches expire.
        self.ip(self.hub, "link add bridge address 02:00:00:00:00:01 type bridge")
        self.ip(self.hub, f"address add {self.hub.address}/{self.mask} dev bridge", "link set bridge up")
        self.publish("", [])

    @classmethod
    @contextmanager
    def closed(cls, directory: Path, ipv6: bool = False) -> Iterator["Internet"]:
        """Everything on `stack` ends with the network."""
        if not ROOT:
            pytest.skip("only root can make namespaces")
        need("dnsmasq", "nft", "ss", "mount")
        with ExitStack() as stack:
            yield cls(stack, directory, ipv6)

    def _isolated(self, name: str, address: str) -> Host:
        (self.directory / f"{name}.hosts").write_text(f"127.0.0.1 localhost {name}\n")
        mounts = {"resolv.conf": "/etc/resolv.conf", f"{name}.hosts": "/etc/hosts", "certs": "/etc/ssl/certs"}
        steps = [f"mount --bind {source} {target}" for source, target in mounts.items()]
        script = " && ".join([*steps, f"hostname {name}", "ip link set lo up", "echo ready", "exec cat"])
        command = ["unshare", "--net", "--uts", "--mount", "sh", "-c", script]
        held = self.stack.enter_context(subprocess.Popen(command, cwd=self.directory, stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        assert held.stdout.readline() == b"ready\n", f"{name}: no namespace"
        host = Host(name, address, self.directory / name, ["nsenter", "--target", str(held.pid), "--net", "--uts", "--mount", "--wd", "--"])
        host.pid = held.pid
        host.environment = {key: value for key, value in host.environment.items() if key.lower() not in FOREIGN}
        return host

    def host(self, name: str) -> Host:
        """A new host with the interface `a`. Its `directory` does not exist yet."""
        number = len(self.hosts) + 10
        self.hosts.append(host := self._isolated(name, f"{self.prefix}{number}"))
        self.ip(self.hub, f"link add port{number} type veth peer name a netns {host.pid}", f"link set port{number} master bridge up")
        self.ip(host, f"address add {host.address}/{self.mask} dev a", "link set dev a up", f"route add default via {self.hub.address}")
        return host

    @staticmethod
    def ip(host: Host, *commands: str) -> None:
        done = host.run("ip", "-batch", "-", given="\n".join(commands))
        assert done.returncode == 0, done

    def socket(self, host: Host | None = None) -> socket.socket:
        """A TCP socket of a host, by default of the hub, for use in this process."""

        def make() -> socket.socket:
            with open(f"/proc/{(host or self.hub).pid}/ns/net") as namespace:
                if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET):
                    raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))
            return socket.socket(self.family)

        # Only this thread enters the namespace.
        with ThreadPoolExecutor(1) as thread:
            return thread.submit(make).result()

    def listens(self, host: Host, port: int) -> bool:
        with self.socket() as probe:
            probe.settimeout(CEILING)
            return probe.connect_ex((host.address, port)) == 0

    def publish(self, owner: str, lines: Iterable[str]) -> None:
        """Replaces the records that were published under this key. Lines are as in a zone file, of the types A, AAAA and SRV."""
        self.zone[owner] = list(lines)
        options = ["no-resolv", "no-hosts", "local=/#/", "log-queries", f"log-facility={self.directory}/dns.log", "user=root", "pid-file="]
        for line in (line for lines in self.zone.values() for line in lines):
            name, *_, kind = line.split()[: -4 if " SRV " in line else -1]
            if kind == "SRV":
                priority, weight, port, target = line.split()[-4:]
                options.append(f"srv-host={name}" + (f",{target},{port},{priority},{weight}" if target != "." else ""))
            else:
                options.append(f"host-record={name},{line.split()[-1]}")
        (config := self.directory / "dnsmasq.conf").write_text("\n".join(options) + "\n")
        self.dns.close()
        log = self.directory / "dnsmasq.out"
        server = self.dns.enter_context(self.hub.running("dnsmasq", "--keep-in-foreground", f"--conf-file={config}", log=log))
        wait_until(lambda: server.poll() is not None or self.listens(self.hub, 53), "DNS starts")
        assert server.poll() is None, log.read_text()

    def lookups(self, host: Host) -> list[str]:
        """The names that a host has asked for."""
        lines = (self.directory / "dns.log").read_text().splitlines()
        return [line.split()[-3] for line in lines if " query[" in line and line.endswith(f" from {host.address}")]

    def certificate(self, *names: str, client_usage: bool = True, days: int = 90, authority: Authority | None = None) -> tuple[Path, Path]:
        """Files with a certificate and its key. With negative `days`, it has expired."""
        authority, key, until = authority or self.authority, ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC) + timedelta(days)
        issuer, serial = x509.load_pem_x509_certificate(authority.certificate.read_bytes()), x509.random_serial_number()
        subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, names[0])])
        usages = [ExtendedKeyUsageOID.SERVER_AUTH, *[ExtendedKeyUsageOID.CLIENT_AUTH] * client_usage]
        made = (
            x509.CertificateBuilder(issuer.subject, subject, key.public_key(), serial, until - timedelta(abs(days) + 1), until)
            .add_extension(x509.SubjectAlternativeName(map(x509.DNSName, names)), critical=False)
            .add_extension(x509.ExtendedKeyUsage(usages), critical=False)
            .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer.public_key()), critical=False)
            .sign(serialization.load_pem_private_key(authority.key.read_bytes(), None), hashes.SHA256())
        )
        files = tuple(self.directory / f"{names[0]}-{serial % 10**6}.{suffix}" for suffix in ("crt", "key"))
        pem = serialization.Encoding.PEM
        files[0].write_bytes(made.public_bytes(pem))
        files[1].touch(0o600)
        files[1].write_bytes(key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption()))
        return files

    @contextmanager
    def cut(self, hosts: Iterable[Host], ports: Iterable[int] = (), reset: bool = False, deaf: bool = False) -> Iterator[None]:
        """Drops the packets of these hosts, or only those of TCP connections with one of `ports` at either end.

        With `reset`, the hosts abort those connections before the cut ends: what was under way is lost, and the other end gets a
        reset when it next sends. With `deaf`, the packets that the hosts send still arrive.
        """
        hosts, ports = list(hosts), ", ".join(map(str, ports))
        matches = [f"tcp {end} {{ {ports} }}" for end in ("sport", "dport")] if ports else [""]
        # A packet that is dropped on its way out through `output` would be reported to the sender.
        chains = {name: f"{name} device a" for name in (["ingress"] if deaf else ["ingress", "egress"])}
        rules = "".join(f"{match} drop\n" for match in matches)
        table = "".join(f"chain {name} {{\ntype filter hook {hook} priority 0\n{rules}}}\n" for name, hook in chains.items())
        for host in hosts:
            self._nft(host, f"table netdev cut {{\n{table}}}")
        try:
            yield
        finally:
            for host in hosts:
                if reset:
                    self._forget(host, ports)
                self._nft(host, "delete table netdev cut")

    def _forget(self, host: Host, ports: str) -> None:
        ends = " or ".join(f"{end} = :{port}" for port in ports.split(", ") if port for end in ("sport", "dport"))
        done = host.run("ss", "--kill", "--tcp", "--numeric", "state", "connected", *([f"( {ends} )"] if ends else []))
        assert done.returncode == 0 and not done.stderr, done

    @staticmethod
    def _nft(host: Host, script: str) -> None:
        done = host.run("nft", "--file", "-", given=script + "\n")
        assert done.returncode == 0, done
