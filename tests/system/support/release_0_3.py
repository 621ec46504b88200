"""Nodes of release 0.3.0 with chat: fills them with data of each kind, and reads it back with any release."""

import http.client
import json
import ssl
from contextlib import AbstractContextManager, closing
from pathlib import Path
from typing import Any, ClassVar, Self
from urllib.parse import urlsplit

import belongings
from former_servers import DOMAIN, PASSWORD, Client, Site, site_of
from harness import CEILING, TOLERANT, Node, wait_until
from postgres import Postgres
from test_embedded_store import StoreCluster

from chat.files import Slot  # isort: skip

SETTINGS = ["chat show", "cluster contacts", "domain list", "room service list", "user list"]


class ChatCluster(StoreCluster):
    """A cluster, and the data of each kind that it gets."""

    version, commit, level = "0.3.0", "b94adc5", 5
    has_chat = True
    #: The kept node has the URL of its database in its state, so the port is fixed. It is below those that other tests choose from.
    database_port = 14990
    database: Postgres | None = None
    #: The parts of `seen` that a restore changes on purpose.
    after_restore: ClassVar[dict[str, object]] = {}

    @classmethod
    def configured(cls, programs: Path) -> AbstractContextManager[Self]:
        """Three configured nodes, of which none runs yet. They write a snapshot after 1 MiB of log."""
        return cls.temporary(programs, settings=[TOLERANT, "[limits]\nsnapshot_log_bytes = 1048576"], off=["web"])

    def add_user(self, name: str) -> None:
        self.nodes[0].ask("put_user", {"name": name, "password": PASSWORD})

    def site(self, host: Node) -> Site:
        site = site_of(host.client_direct[1], self.ca, self.add_user)
        site.clients.host = host.address
        return site

    def enable_chat(self, server: Postgres | None) -> None:
        first = self.nodes[0]
        if server:
            first.ask("move_store", {"postgresql": server.create("chat")})
        url = "https://%s:%d" % first.websocket
        first.printed(f"chat enable --archive-days 36500 --file-days 36500 --upload-url {url}")
        first.printed("room serve")

    def fill(self) -> str:
        """Returns the path of a file."""
        first = self.nodes[0]
        belongings.fill(self.site(first))
        first.printed(f"cluster contacts --set abuse=mailto:abuse@{DOMAIN}")
        first.printed("domain add other.example.test")
        first.printed("room service add rooms.other.example.test --members-only")
        self.add_user("eve@other.example.test")
        first.printed("user disable eve@other.example.test")
        return self.upload()

    def fill_snapshot_and_log(self) -> str:
        """Like `fill`, but a part of the data is only in the log."""
        file = self.fill()
        self.write_snapshots([self.nodes[0]])
        belongings.say_more(self.site(self.nodes[0]))
        return file

    def upload(self) -> str:
        return urlsplit(Slot(self.site(self.nodes[0])).filled().url).path

    def download(self, host: Node, path: str) -> tuple[int, str]:
        trust = ssl.create_default_context(cafile=self.ca)
        with closing(http.client.HTTPSConnection(*host.websocket, context=trust, timeout=CEILING)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def seen(self, host: Node, file: str) -> dict[str, object]:
        """What clients and administrators see, as it is after a round trip through JSON."""
        found = {command: json.loads(host.printed(f"-o json {command}")) for command in SETTINGS}
        found |= belongings.seen(self.site(host)) | {"file": self.download(host, file)}
        return json.loads(json.dumps(found, default=str))

    def unexpired(self, expected: dict[str, Any]) -> dict[str, object]:
        """The part of `expected.json` that must still be seen today."""
        return expected["seen"]

    def write_snapshots(self, hosts: list[Node]) -> None:
        """Sends headlines, which nobody keeps, until each of these nodes has written a new snapshot."""

        def snapshots() -> list[bytes | None]:
            paths = (host.directory / "data/snapshots/state.snapshot" for host in hosts)
            return [path.read_bytes() if path.exists() else None for path in paths]

        before, sender = snapshots(), Client(self.site(hosts[0]), belongings.ANN)
        for _ in range(20):
            sender.write(belongings.DAN, f"<body>{'x' * 60_000}</body>", "headline")
        sender.end()
        wait_until(lambda: all(old != new for old, new in zip(before, snapshots(), strict=True)), "each node has a new snapshot")

    def wait_for_store(self, host: Node) -> None:
        def is_complete() -> bool:
            status = host.status()
            store = status["store"]
            assert status["ready"]["ok"] and store["state"] == "complete" and store["cursor"] == store["last"], status
            return True

        wait_until(is_complete, f"{host.name} is ready, and its store is complete")
