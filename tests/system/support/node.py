"""One node of a `Cluster`: its configuration, its process, and its admin interfaces."""

import http.client
import json
import os
import resource
import shutil
import signal
import socket
import struct
import subprocess
import tomllib
import urllib.request
from collections.abc import Iterator
from contextlib import closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import TYPE_CHECKING, Any

import tomli_w

from authority import Authority
from hosts import ROOT, Host
from waiting import CEILING, wait_until

if TYPE_CHECKING:
    from cluster import Cluster

DOMAIN = "example.test"
Json = dict[str, Any] | list[Any] | None


@dataclass(frozen=True)
class Bridge:
    """A bridge that the cluster knows."""

    name: str
    jid: str
    secret: str


def contents(*directories: Path) -> dict[Path, bytes]:
    """Reads all files below these directories. Starts again if a running node renames or deletes one meanwhile."""

    def read() -> dict[Path, bytes]:
        return {path: path.read_bytes() for directory in directories for path in directory.rglob("*") if path.is_file()}

    return wait_until(read, "the files are read")


class Node(Host):
    """Each name of `ports.DEFAULT` is an attribute with address and port. A refused command or request raises ValueError."""

    domain = DOMAIN

    def __init__(self, cluster: "Cluster", name: str, address: str, directory: Path) -> None:
        super().__init__(name, address, directory, [])
        self.cluster, self.binaries, self.ca = cluster, cluster.binaries, cluster.ca
        #: Clients that move between the nodes of a cluster also take a single node.
        self.nodes = [self]
        self.config, self.log = directory / "node.toml", directory / "node.log"
        # On a host of its own, a test may mount another disk at `data`.
        self.socket = directory / ("admin.sock" if cluster.apart else "data/admin.sock")
        for service, port in cluster.ports.items():
            setattr(self, service, (address, port))
        self.process: subprocess.Popen | None = None
        self.is_stopping = False

    def __repr__(self) -> str:
        return self.name

    def certify(self, public: Authority, internal: Authority) -> None:
        """Writes `component.crt` for clients and bridges, and `peer.crt` for other nodes."""
        addresses = ",".join(f"IP:{node.address}" for node in self.cluster.nodes)
        public.issue("component", f"DNS:{DOMAIN},DNS:{self.name}.{DOMAIN},{addresses}", self.directory)
        internal.issue("peer", f"DNS:{self.name}.{DOMAIN},URI:xmpp-cluster:node/{self.name}", self.directory)
        self.peer_ca = internal.certificate

    def configure(self, settings: str = "") -> None:
        """Writes the configuration. `settings` is TOML, and overrides those of the cluster."""
        cluster = self.cluster
        address = "[::]" if cluster.apart and ROOT else self.address
        listen = {name: "off" if name in cluster.off else f"{address}:{port}" for name, port in cluster.ports.items()}

        def pair(name: str) -> dict[str, str]:
            return {"certificate": f"{self.directory}/{name}.crt", "key": f"{self.directory}/{name}.key"}

        config = {
            "node": {"name": self.name, "dir": "data"},
            "xmpp": {"domain": DOMAIN},
            "component": {"listen": listen["component"], **pair("component")},
            "clients": {"listen": listen["client"], "direct_listen": listen["client_direct"], "websocket_listen": listen["websocket"]},
            "peer": {"listen": listen["peer"], "advertise": "%s:%d" % self.peer, "ca": str(self.peer_ca), **pair("peer")},
            "admin": {"listen": listen["admin"], "socket": str(self.socket)},
            "metrics": {"listen": listen["metrics"]},
            "web": {"listen": listen["web"]},
        }
        for text in *cluster.settings, settings:
            for section, values in tomllib.loads(text).items():
                config[section] = config[section] | values if section in config else values
        self.config.write_text(tomli_w.dumps(config))

    def machine(self, clock: int = 0, sync: int = 0, store_read: int = 0, blocked_port: int = 0) -> None:
        """Sets the faults that machine.c describes. Needs `apart` or `Cluster.fake_machines`."""
        (self.directory / "machine").touch()
        with (self.directory / "machine").open("r+b") as file:
            file.write(struct.pack("4q", clock, sync, store_read, blocked_port))

    def start(self, *program: object) -> None:
        """Starts `xmpp-node`, or this command in its place, and waits until it answers."""
        # Many systems have such a low limit of open files. The node must raise it by itself.
        limit = f"--nofile=256:{resource.getrlimit(resource.RLIMIT_NOFILE)[1]}"
        words = "prlimit", limit, *(program or [self.binaries / "xmpp-node"]), "--config", self.config, "--log-file", self.log
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command(*words), env=self.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        self.is_stopping = False
        wait_until(lambda: self.process.poll() is not None or self.status(), f"{self.name} answers")
        assert self.process.poll() is None, self.log.read_text()[-2000:]

    @property
    def pid(self) -> int:
        return self.process.pid

    def terminate(self) -> None:
        """Begins a planned stop."""
        self.is_stopping = True
        self.process.terminate()

    def stop(self) -> None:
        self.terminate()
        self.process.wait(2 * CEILING)

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def restart(self, *program: object) -> None:
        self.stop()
        self.start(*program)

    @contextmanager
    def frozen(self) -> Iterator[None]:
        self.process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.process.send_signal(signal.SIGCONT)

    def forget(self) -> None:
        """Loses its disk."""
        shutil.rmtree(self.directory / "data")

    def resident(self, with_program: bool = False) -> int:
        """Resident memory, bytes. By default without the pages of the program, which the kernel loads and drops at any time."""
        _, pages, of_files, *_ = Path(f"/proc/{self.pid}/statm").read_text().split()
        return (int(pages) - (0 if with_program else int(of_files))) * resource.getpagesize()

    def sockets(self) -> int:
        """The number of open file descriptors."""
        return len(os.listdir(f"/proc/{self.pid}/fd"))

    def printed(self, line: str, *arguments: object, given: str = "") -> str:
        """The output of `xmpp` with the words of `line` and these further arguments."""
        done = self.run(self.binaries / "xmpp", "--socket", self.socket, *line.split(), *arguments, given=given)
        if done.returncode:
            raise ValueError(f"{self.name}: xmpp {line} {' '.join(map(str, arguments))}: {done.stdout}{done.stderr.strip()}")
        return done.stdout

    def xmpp(self, *arguments: object, given: str = "") -> Json:
        """The output of `xmpp -o json`."""
        return json.loads(self.printed("-o json", *arguments, given=given).strip() or "null")

    def exchange(self, request: str, fields: dict[str, Any], within: float = 6 * CEILING) -> tuple[int, Json]:
        """The HTTP status and the answer of the admin API."""
        with closing(http.client.HTTPConnection("node")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(within)
            connection.sock.connect(str(self.socket))
            # A node refuses an unknown request, and closes the connection, without waiting for the body.
            with suppress(BrokenPipeError):
                connection.request("POST", f"/v1/{request}", json.dumps(fields))
            answer = connection.getresponse()
            return answer.status, json.load(answer)

    def ask(self, request: str, fields: dict[str, Any], within: float = 6 * CEILING) -> Json:
        """The answer to a request that must succeed."""
        status, answer = self.exchange(request, fields, within)
        if status != 200:
            raise ValueError(f"{self.name}: {request}: {json.dumps(answer)}")
        return answer

    def status(self) -> dict[str, Any]:
        """Also of a node that is not ready."""
        return self.ask("status", {}, CEILING)

    def join(self, member: "Node") -> None:
        self.printed("cluster join %s:%d" % member.peer)

    def user(self, name: str, password: str) -> str:
        """Adds a user, and returns its bare JID."""
        self.xmpp("user", "add", name, given=password + "\n")
        return f"{name}@{DOMAIN}"

    def bridge(self, name: str, shared: bool = False) -> Bridge:
        answer = self.xmpp("callbridge", "add", name, *["--shared"] * shared)
        return Bridge(name, f"{name}.{DOMAIN}", answer["secrets"][-1]["secret"])

    def refusal(self, jid: str) -> str:
        """Why the bridge was refused last."""
        return next(bridge for bridge in self.status()["bridges"] if bridge["jid"] == jid)["refusal"]["reason"]

    def samples(self) -> dict[str, float]:
        """Every metric, by its name and labels."""
        with urllib.request.urlopen("http://%s:%d/metrics" % self.metrics, timeout=CEILING) as answer:
            lines = answer.read().decode().splitlines()
        return {name: float(value) for name, value in (line.rsplit(" ", 1) for line in lines if line[0] != "#")}

    def metric(self, name: str) -> float:
        """The sum of a metric over its labels, unless the name has them."""
        found = [value for sample, value in self.samples().items() if name in (sample, sample.split("{")[0])]
        assert found, f"no metric {name}"
        return sum(found)
