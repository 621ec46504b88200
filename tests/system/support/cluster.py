"""The launcher of these tests: a cluster of real nodes, on loopback or on hosts of their own."""

import asyncio
import json
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import cached_property
from pathlib import Path
from typing import Self

import pytest

import ports
from authority import Authority
from hosts import ROOT, network
from node import DOMAIN, Bridge, Node
from waiting import CEILING, wait_until

HERE = Path(__file__).parent
#: On loopback, where each port is in the cluster's block. Tests may use the others, and those that are off.
PLACES = {"component": 0, "client": 1, "client_direct": 2, "peer": 3, "metrics": 4, "web": 5, "admin": 7, "websocket": 8}
#: By default, a node that gets no CPU for 300 ms counts as silent, and loses its routes and shared bridges. Beside other tests, that is too short.
TOLERANT = '[timing]\nsilence = "1200ms"\nelection_min = "600ms"\nelection_max = "1200ms"'
#: A busy machine can stall a node for longer still. This suits tests that do not depend on how soon a node counts as silent.
STALL_TOLERANT = '[timing]\nsilence = "4s"\nelection_min = "600ms"\nelection_max = "1200ms"'


class Cluster:
    """`with` configures the nodes, and kills them at its end. `form` starts them.

    - `port` is the first of a `ports.block`.
    - `settings` are TOML texts for all nodes, and `off` names listeners that they do not open.
    - `apart` gives each node the default ports on a host of its own, whose clock, disk and network a test may break. As root, the hosts
      are network namespaces, which the test reaches only by commands on the further host `others`.
    - `authority` issues all certificates, but those of the peer and admin ports if there is an `internal` one.
    """

    domain = DOMAIN
    #: Where guests log in, which for other servers is a domain of its own.
    guest_domain = DOMAIN

    def __init__(
        self,
        directory: Path,
        binaries: Path,
        port: int,
        *,
        size: int = 3,
        settings: Sequence[str] = (),
        off: Collection[str] = (),
        apart: bool = False,
        authority: Authority | None = None,
        internal: Authority | None = None,
    ) -> None:
        self.directory, self.binaries, self.port = directory, binaries, port
        self.settings, self.off, self.apart = settings, off, apart
        self.authority, self.internal = authority, internal
        self.ca = str(authority.certificate if authority else directory / "ca.crt")
        self.ports = ports.DEFAULT if apart else {name: port + place for name, place in PLACES.items()}
        net, first = ("203.0.113" if ROOT else ports.subnet(port), 30) if apart else ("127.0.0", 1)
        names = [f"xmpp{number + 1}" for number in range(size)]
        self.nodes = [Node(self, it, f"{net}.{at}", directory / it if size > 1 else directory) for at, it in enumerate(names, first)]
        self.others = Node(self, "others", f"{net}.1", directory / "others")
        self.bridges = 0
        self.added_bridges: list[Bridge] = []
        self.added_users: list[str] = []

    @classmethod
    @contextmanager
    def temporary(cls, binaries: Path, **options: object) -> Iterator[Self]:
        """A configured cluster with a directory and ports of its own."""
        with tempfile.TemporaryDirectory(prefix="cluster-") as directory, ports.block() as port:
            with cls(Path(directory), binaries, port, **options) as cluster:
                yield cluster

    def __enter__(self) -> Self:
        self.authority = self.authority or Authority(self.directory)
        self.internal = self.internal or self.authority
        with ExitStack() as stack:
            if self.apart:
                self._separate(stack)
            for node in self.nodes:
                node.directory.mkdir(exist_ok=True)
                node.certify(self.authority, self.internal)
                node.configure()
            # A planned stop would wait for the streams that a test leaves open.
            for node in *self.nodes, self.others:
                stack.callback(node.kill)
            self._stack = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._stack.close()

    def _separate(self, stack: ExitStack) -> None:
        names, addresses = [node.name for node in self.nodes], [node.address for node in self.nodes]
        hosts, others = stack.enter_context(network(self.directory, names, addresses, self.others.address))
        for node, host in zip([*self.nodes, self.others], [*hosts, others], strict=True):
            node.enter = host.enter
        self.fake_machines()

    def fake_machines(self) -> None:
        """Lets `Node.machine` act on the nodes that start from now on."""
        library = self.directory / "machine.so"
        subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, HERE / "machine.c"], check=True)
        for node in *self.nodes, self.others:
            node.directory.mkdir(exist_ok=True)
            node.environment |= {"LD_PRELOAD": str(library), "MACHINE": str(node.directory / "machine")}
            node.machine()

    def form(self, cluster_id: str | None = None) -> Self:
        """Starts the nodes that do not run yet, and makes all of them members."""
        for node in self.nodes:
            if not node.process:
                node.start()
        first, *rest = self.nodes
        first.printed("cluster initialize", *(["--id", cluster_id] if cluster_id else []))
        for node in rest:
            node.join(first)
        self.settled()
        return self

    def node(self, name: str) -> Node:
        return next(node for node in self.nodes if node.name == name)

    def leader(self) -> Node:
        """The node that every node follows. Raises while they do not agree."""
        leaders = {(node.status()["leader"] or {}).get("name") for node in self.nodes}
        assert len(leaders) == 1 and None not in leaders, f"leaders: {leaders}"
        return self.node(leaders.pop())

    def settled(self) -> list[Node]:
        """Waits until all nodes serve, agree on a leader and have caught up. Returns them, the leader first."""

        def check() -> Node:
            leader = self.leader()
            for node in self.nodes:
                status = node.status()
                assert status["ready"]["ok"], f"{node.name}: {status['ready']['reason']}"
                assert len(status["peers"]) == len(self.nodes) - 1, f"{node.name} misses a member"
                for peer in status["peers"]:
                    assert peer["role"] == "voter" and peer["reachable"] and (peer["caught_up"] or node is not leader), peer
            return leader

        leader = wait_until(check, "the cluster is whole")
        return sorted(self.nodes, key=lambda node: node is not leader)

    def revive(self) -> list[Node]:
        """Starts the nodes again that a test has killed or stopped, and returns them. Fails the test if one had crashed."""
        ended = [node for node in self.nodes if node.is_stopping or node.process and node.process.poll() is not None]
        crashes = [node.log.read_text()[-2000:] for node in ended if node.process.wait(2 * CEILING) not in (0, -signal.SIGKILL)]
        running = {node.name: node for node in self.nodes if node not in ended}
        if ended and len(running) > len(ended):
            # An immediate restart would hide the failover from the test.
            wait_until(lambda: all((it.status()["leader"] or {}).get("name") in running for it in running.values()), "the others go on")
        for node in ended:
            node.start()
        if crashes:
            pytest.fail(f"a node has crashed:\n{crashes[0]}")
        return ended

    async def whole(self) -> tuple[Node, list[Node]]:
        """Revives nodes, waits until the cluster has settled, and returns the leader and the followers."""
        await asyncio.to_thread(self.revive)
        leader, *followers = await asyncio.to_thread(self.settled)
        return leader, followers

    def ledger(self) -> dict[str, int]:
        """The ledger. Raises until all nodes have applied the same entries."""
        statuses = [node.status() for node in self.nodes]
        assert len({status["applied"] for status in statuses}) == 1, "nodes differ in what they applied"
        assert len({status["digest"] for status in statuses}) == 1, "nodes differ in their state"
        return statuses[0]["ledger"]

    def logs(self) -> str:
        return "".join(node.log.read_text() for node in self.nodes)

    def downs(self) -> int:
        """How often a node was declared down."""
        return self.logs().count("the node is unreachable; its sessions are detached")

    def silences(self) -> int:
        """How often a node was declared silent."""
        return self.logs().count("the node is silent; it keeps its sessions")

    def next_bridge(self) -> str:
        """The JID that the next bridge will have."""
        return f"it-{self.bridges + 1:03}.{DOMAIN}"

    def bridge(self, node: Node | None = None, shared: bool = False) -> Bridge:
        """Adds a bridge with a new name, until `tidy`."""
        name, _, _ = self.next_bridge().partition(".")
        self.bridges += 1
        self.added_bridges.append((node or self.nodes[0]).bridge(name, shared))
        return self.added_bridges[-1]

    def remove(self, bridge: Bridge, node: Node | None = None) -> None:
        (node or self.nodes[0]).xmpp("callbridge", "remove", bridge.name)
        self.added_bridges.remove(bridge)

    def user(self, name: str, password: str, node: Node | None = None) -> str:
        """Adds a user until `tidy`, and returns its bare JID."""
        jid = (node or self.nodes[0]).user(name, password)
        self.added_users.append(name)
        return jid

    def tidy(self) -> None:
        """Prepares for the next test: revives nodes, and removes bridges and users."""
        if self.revive():
            self.settled()
        while self.added_users:
            self.nodes[0].ask("remove_user", {"name": self.added_users.pop()})
        while self.added_bridges:
            self.nodes[0].ask("remove_bridge", {"name": self.added_bridges.pop().name})

    @cached_property
    def administrator(self) -> list[str | Path]:
        """The options with which `xmpp` may ask the admin ports."""
        certificate, key = self.internal.issue("admin", "URI:xmpp-cluster:admin")
        return ["--certificate", certificate, "--key", key, "--ca", self.internal.certificate]

    def records(self, change: Callable[[dict], object] = lambda zone: None) -> None:
        """Publishes the correct DNS zone, after `change` has edited it."""
        zone = {f"{node.name}.{DOMAIN}.": [["A", node.address]] for node in self.nodes}
        for service, port in {"xmpp-component": "component", "xmpp-client": "client", "xmpps-client": "client_direct"}.items():
            rank = "0 0" if port == "component" else "10 50"
            zone[f"_{service}._tcp.{DOMAIN}."] = [["SRV", f"{rank} {self.ports[port]} {node.name}.{DOMAIN}."] for node in self.nodes]
        change(zone)
        (self.directory / "zone.part").write_text(json.dumps(zone))
        (self.directory / "zone.part").replace(self.directory / "zone.json")

    @cached_property
    def dns(self) -> str:
        """Address and port of the zone's DNS server, which starts on first use."""
        zone, log = self.directory / "zone.json", self.directory / "zone.log"
        if not zone.exists():
            self.records()
        command = sys.executable, HERE / "nameserver.py", self.others.address, self.port, zone
        self._stack.enter_context(self.others.running(*command, log=log))
        wait_until(lambda: "ready" in log.read_text().splitlines(), "the DNS server listens")
        return f"{self.others.address}:{self.port}"
