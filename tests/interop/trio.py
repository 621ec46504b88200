"""Three nodes on hosts of their own, whose clocks, disks, programs and networks a test may spoil, and a fourth host with DNS.

Knows processes, files and the command line; knows nothing of XMPP but the names of its records.
"""

import asyncio
import json
import shutil
import struct
import subprocess
import sys
import tempfile
import zlib
from contextlib import ExitStack, contextmanager
from pathlib import Path

from cluster import CEILING, eventually
from hosts import ROOT, network
from lone import Authority

HERE = Path(__file__).parent
DOMAIN = "example.test"
NAMES = ["xmpp1", "xmpp2", "xmpp3"]
NET = "203.0.113" if ROOT else "127.0.2"
DNS_PORT = 53 if ROOT else 25453
#: Where a node listens: everywhere as usual, unless others share its addresses.
ANYWHERE = "[::]" if ROOT else None


def wait(condition, what, within=3 * CEILING):
    return asyncio.run(eventually(condition, what, within))


class Trio:
    """Hosts with a node each, called like it, and `others`."""

    def __init__(self, directory, binaries, hosts, others):
        self.directory, self.binaries, self.hosts, self.others = directory, binaries, hosts, others
        self.authority, self.zone, self.nodes = Authority(directory), directory / "zone.json", {}
        self.processes = {}
        library = directory / "machine.so"
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, HERE / "machine.c"], check=True)
        for host in [*hosts, others]:
            host.directory.mkdir(exist_ok=True)
            host.environment |= {"LD_PRELOAD": str(library), "MACHINE": str(host.directory / "machine")}
            self.machine(host)

    @staticmethod
    def machine(host, clock=0, sync=0):
        """How many seconds its clock is ahead, and how many milliseconds more its disk needs for a sync; -1: for ever."""
        with (host.directory / "machine").open("r+b" if (host.directory / "machine").exists() else "wb") as file:
            file.write(struct.pack("qq", clock, sync))

    def configure(self, host, timing="", authority=None):
        """Its configuration, with a certificate of its own for bridges, and one for nodes."""
        at, authority = ANYWHERE or host.address, authority or self.authority
        names = f"DNS:{DOMAIN},DNS:{host.name}.{DOMAIN}"
        certificate, key = authority.issue(f"{host.name}-component", names)
        peer, peer_key = authority.issue(f"{host.name}-peer", f"URI:xmpp-cluster:node/{host.name}")
        (host.directory / "node.toml").write_text(
            f"""
[node]
name = "{host.name}"
dir = "data"
[xmpp]
domain = "{DOMAIN}"
[component]
listen = "{at}:5223"
certificate = "{certificate}"
key = "{key}"
[clients]
listen = "{at}:5222"
direct_listen = "{at}:5221"
[peer]
listen = "{at}:7222"
advertise = "{host.address}:7222"
certificate = "{peer}"
key = "{peer_key}"
ca = "{authority.certificate}"
[admin]
listen = "{at}:8443"
socket = "admin.sock"
[metrics]
listen = "off"
[web]
listen = "off"
[timing]
{timing}
"""
        )

    def start(self, host, *words):
        """Its node, by this program or in this way, until it answers."""
        stack = ExitStack()
        self.nodes[host.name] = stack
        log = host.directory / "node.log"
        command = [*(words or [self.binaries / "xmpp-node"]), "--config", host.directory / "node.toml"]
        process = self.processes[host.name] = stack.enter_context(host.running(*command, log=log))

        def answers():
            assert process.poll() is None, log.read_text()
            return self.status(host)

        wait(answers, f"{host.name} answers")

    def stop(self, host):
        self.nodes.pop(host.name).close()

    def restart(self, host, *words):
        self.stop(host)
        self.start(host, *words)

    def forget(self, host):
        """Its disk is lost."""
        shutil.rmtree(host.directory / "data")

    def xmpp(self, host, line):
        """What a command line prints that must do."""
        done = host.run(self.binaries / "xmpp", "--socket", host.directory / "admin.sock", *line.split())
        assert done.returncode == 0, f"{host.name}: xmpp {line}: {done.stdout}{done.stderr}"
        return done.stdout

    def ask(self, host, request, fields):
        """A request to the admin API that must do."""
        at = ["--unix-socket", host.directory / "admin.sock", f"http://node/v1/{request}"]
        done = host.run("curl", "-s", "--fail-with-body", *at, "-d", json.dumps(fields))
        assert done.returncode == 0, f"{host.name}: {request}: {done.stdout}{done.stderr}"

    def status(self, host):
        """What a node says of itself, ready or not."""
        command = [self.binaries / "xmpp", "--socket", host.directory / "admin.sock", "-o", "json", "status"]
        return json.loads(host.run(*command).stdout)

    def leader(self):
        """The host whose node all follow, once all are there and have caught up; then the others."""

        def settled():
            told = [self.status(host) for host in self.hosts]
            names = {(status["leader"] or {}).get("name") for status in told}
            assert len(names) == 1 and names <= set(NAMES), names
            for status in told:
                assert status["ready"]["ok"] and len(status["peers"]) == 2, status["name"]
                assert all(peer["reachable"] and peer["role"] == "voter" for peer in status["peers"]), status["name"]
                assert all(peer["caught_up"] is not False for peer in status["peers"]), status["name"]
            return names.pop()

        name = wait(settled, "the cluster is whole")
        return sorted(self.hosts, key=lambda host: host.name != name)

    def records(self, change=lambda zone: None):
        """Publishes the zone as it should be, but for what `change` does to it."""
        zone = {
            f"_xmpp-component._tcp.{DOMAIN}.": [["SRV", f"0 0 5223 {name}.{DOMAIN}."] for name in NAMES],
            f"_xmpp-client._tcp.{DOMAIN}.": [["SRV", f"10 50 5222 {name}.{DOMAIN}."] for name in NAMES],
            f"_xmpps-client._tcp.{DOMAIN}.": [["SRV", f"10 50 5221 {name}.{DOMAIN}."] for name in NAMES],
            **{f"{host.name}.{DOMAIN}.": [["A", host.address]] for host in self.hosts},
        }
        change(zone)
        part = self.zone.with_suffix(".part")
        part.write_text(json.dumps(zone))
        part.replace(self.zone)

    @property
    def dns(self):
        return f"{self.others.address}:{DNS_PORT}"


def rewrite(segment, change):
    """Changes records of a node's log, as long as before, and makes them pass their checksums; see `consensus::log`."""
    content = bytearray(segment.read_bytes())
    (salt,) = struct.unpack_from("<I", content, 24)
    at = 32
    while content[at : at + 4] == b"\xc7grp":
        at, end = at + 32, at + 32 + struct.unpack_from("<I", content, at + 24)[0]
        while at < end:
            after = at + 9 + struct.unpack_from("<I", content, at + 4)[0]
            content[at + 9 : after] = change(bytes(content[at + 9 : after]))
            place = at * 0x9E3779B1 & 0xFFFFFFFF
            struct.pack_into("<I", content, at, zlib.crc32(content[at + 4 : after], salt ^ place))
            at = after
    segment.write_bytes(content)


@contextmanager
def trio(binaries):
    """All of it, running; a socket's path has at most 100 bytes."""
    directory = Path(tempfile.mkdtemp(prefix="trio-", dir="/tmp"))
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        addresses = [f"{NET}.{host}" for host in (30, 31, 32)]
        hosts, others = stack.enter_context(network(directory, NAMES, addresses, f"{NET}.1"))
        made = Trio(directory, binaries, hosts, others)
        made.records()
        zone = [sys.executable, HERE / "nameserver.py", others.address, DNS_PORT, made.zone]
        stack.enter_context(others.running(*zone, log=directory / "zone.log"))
        stack.callback(lambda: [made.stop(host) for host in [*hosts, others] if host.name in made.nodes])
        for host in hosts:
            made.configure(host)
            made.start(host)
        first, *rest = hosts
        made.xmpp(first, "cluster initialize")
        for host in rest:
            made.xmpp(host, f"cluster join {first.address}")
        made.leader()
        yield made
