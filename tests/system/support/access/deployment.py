"""One real node with chat, its clock, and the connections to it."""

import secrets
import socket
import subprocess
import time
from contextlib import ExitStack
from datetime import datetime
from itertools import cycle
from pathlib import Path

from cluster import HERE
from harness import CEILING, DOMAIN, TOLERANT, Cluster, trusting, wait_until
from node import Json
from raw_client.protocol import PING
from uploads import Web

from .app import APP_SERVER, HOST_PASSWORD, TENANT, App, address
from .state import NAMES

#: Most logins of this test are meant to fail, and must not be throttled.
SETTINGS = """
[clients]
plain = true
[limits]
failed_handshakes = 1000
failed_handshakes_per_address = 1000000
failed_handshakes_per_bridge = 1000000
"""


def seconds(timestamp: str) -> float:
    return datetime.fromisoformat(timestamp).timestamp()


class Deployment:
    """Everything ends with `stack`."""

    def __init__(self, binaries: Path, stack: ExitStack) -> None:
        self.stack = stack
        self.cluster = stack.enter_context(Cluster.temporary(binaries, size=1, settings=[TOLERANT, SETTINGS], off=["web", "admin"]))
        self.node, self.directory = self.cluster.nodes[0], self.cluster.directory
        self.tls, self.web = trusting(self.cluster.ca), Web(self.cluster)
        self.sources = cycle(range(1, 250))

        library = self.directory / "machine.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, HERE / "machine.c"], check=True)
        self.node.environment |= {"LD_PRELOAD": str(library), "MACHINE": str(self.directory / "machine")}
        self.ahead = 0
        self.node.machine()

        self.cluster.form()
        self.ask("set_chat", upload={"url": "https://%s:%d" % self.node.websocket})
        self.bridge = self.node.bridge("push")

    def ask(self, request: str, **fields: object) -> Json:
        return self.node.ask(request, fields)

    def now(self) -> float:
        return seconds(self.node.status()["now"])

    def pass_push_interval(self) -> None:
        """A device gets one notification per second. Statically linked programs ignore the clock of the test, and take real time."""
        due = self.now() + 1
        self.ahead += 1
        self.node.machine(clock=self.ahead)
        while (left := due - self.now()) > 0:
            time.sleep(left)

    def _connect(self, to: tuple[str, int], domain: str) -> App:
        app = App(socket.create_connection(to, CEILING, (f"127.0.1.{next(self.sources)}", 0)), DOMAIN, 3 * CEILING)
        app.secure(self.tls)
        app.domain = domain
        self.stack.callback(app.socket.close)
        return app

    def dial(self, domain: str = TENANT) -> App:
        app = self._connect(self.node.client_direct, domain)
        app.begin()
        return app

    def attach(self) -> None:
        """Connects the host and the app server for push notifications."""
        self.host = self.dial(DOMAIN)
        assert self.host.log_in("host", HOST_PASSWORD)
        self.host.start("host")

        self.app_server = self._connect(self.node.component, DOMAIN)
        self.app_server.open(APP_SERVER)
        self.app_server.handshake(self.bridge.secret)

    def notified(self) -> set[str]:
        """The devices that were notified since the last call."""
        # A restore delivers the answers to earlier pings again.
        server, fence, found = self.app_server, secrets.token_hex(8), set()
        server.send(f"<iq type='get' id='{fence}' from='{APP_SERVER}' to='{DOMAIN}'><ping xmlns='{PING}'/></iq>")
        while (request := server.element()).get("id") != fence:
            if request.get("type") == "set":
                found.add(request.find("*/{*}publish").get("node"))
                server.answer(request)
        return found

    def sessions(self) -> dict[str, list[str]]:
        """The resources of each name, once the node has noticed that only desks are still connected."""

        def settled() -> dict[str, list[str]]:
            users = {name: self.node.exchange("show_user", {"name": address(name)})[1].get("devices", []) for name in NAMES}
            assert all(it["resource"].startswith("desk") or not it.get("node") for devices in users.values() for it in devices), users
            return {name: [it["resource"] for it in devices] for name, devices in users.items()}

        return wait_until(settled, "only desks are connected")
