"""Nodes of release 0.3.0 with chat: fills them with data of each kind, and reads it back with any release.

As a script, it writes the files that tests/tests/released/data keeps of that release: `release_0_3.py FOLDER`.
"""

import gzip
import http.client
import json
import re
import shutil
import ssl
import subprocess
import sys
import tarfile
import time
from contextlib import AbstractContextManager, ExitStack, closing
from pathlib import Path
from typing import Any, ClassVar, Self
from urllib.parse import urlsplit

import belongings
from former_servers import DOMAIN, PASSWORD, Client, Site, site_of
from harness import CEILING, TOLERANT, Node, wait_until
from postgres import Postgres, postgres
from test_embedded_store import StoreCluster

from chat.files import Slot  # isort: skip

ROOT = Path(__file__).resolve().parents[2]
SETTINGS = ["chat show", "cluster contacts", "domain list", "room service list", "user list"]


class ChatCluster(StoreCluster):
    """A cluster, and the data of each kind that it gets."""

    commit, level = "b94adc5", 5
    #: The kept node has the URL of its database in its state, so the port is fixed. It is below those that other tests choose from.
    database_port = 14990
    #: The parts of `seen` that a restore changes on purpose.
    after_restore: ClassVar[dict[str, object]] = {}

    @classmethod
    def programs(cls) -> Path:
        """The folder with the programs of the release."""
        return Path(subprocess.check_output(["scripts/releases"], cwd=ROOT, text=True).strip()) / cls.commit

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


released_programs, chat_cluster = ChatCluster.programs, ChatCluster.configured


def restore_dump(server: Postgres, dump: Path) -> None:
    server.create("chat")
    (server.directory / "dump.sql").write_bytes(gzip.decompress(dump.read_bytes()))
    server.run("psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname=chat", "--command=SET ROLE xmpp", "--file=dump.sql")


def record(release: type[ChatCluster], folder: Path, backend: str) -> None:
    folder.mkdir(parents=True)
    with ExitStack() as stack:
        server = stack.enter_context(postgres(release.database_port)) if backend == "postgresql" else None
        cluster = stack.enter_context(release.configured(release.programs()))
        host = cluster.nodes[0]
        host.start()
        host.printed("cluster initialize")
        cluster.enable_chat(server)
        began = int(time.time())
        file = cluster.fill_snapshot_and_log()
        cluster.wait_for_store(host)
        key = cluster.directory / "key"
        recipient = json.loads(host.printed(f"-o json backup key {key}"))["recipient"]
        host.printed(f"backup --recipient {recipient} {folder / 'xmpp.backup'}")
        shutil.copy(key, folder)
        host.kill()
        with tarfile.open(folder / "node.tar.gz", "w:gz") as archive:
            archive.add(host.directory / "data", "data")
        if server:
            # Only recent releases of psql know these commands.
            dump = re.sub(r"(?m)^\\(un)?restrict .*\n?", "", server.run("pg_dump", "--no-owner", "chat"))
            (folder / "dump.sql.gz").write_bytes(gzip.compress(dump.encode()))
        host.start()
        cluster.wait_for_store(host)
        expected = {"began": began, "file": file, "seen": cluster.seen(host, file)}
        (folder / "expected.json").write_text(json.dumps(expected, ensure_ascii=False, indent=1) + "\n")


if __name__ == "__main__":
    for name in "sqlite", "postgresql":
        record(ChatCluster, Path(sys.argv[1]).resolve() / name, name)
