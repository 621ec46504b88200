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
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from urllib.parse import urlsplit

import belongings
from former_servers import DOMAIN, PASSWORD, Client, Site, site_of
from harness import CEILING, wait_until
from hosts import Host
from postgres import Postgres, postgres
from test_embedded_store import Nodes

from chat.files import Slot  # isort: skip

ROOT = Path(__file__).resolve().parents[2]
COMMIT, LEVEL = "b94adc5", 5
#: The kept node has the URL of its database in its state, so the port is fixed. It is below those that other tests choose from.
DATABASE_PORT = 14990
SETTINGS = ["chat show", "cluster contacts", "domain list", "room service list", "user list"]


def released_programs() -> Path:
    return Path(subprocess.check_output(["scripts/releases"], cwd=ROOT, text=True).strip()) / COMMIT


class ChatNodes(Nodes):
    """Nodes that serve files, and write a snapshot after 1 MiB of log."""

    def configure(self, host: Host, more: str = "") -> None:
        super().configure(host, f"[limits]\nsnapshot_log_bytes = 1048576\n{more}")
        file = host.directory / "node.toml"
        file.write_text(file.read_text().replace("[clients]", f'[clients]\nwebsocket_listen = "{host.address}:{5243 + self.offset}"'))
        self.authority.issue(f"{host.name}-component", f"DNS:{DOMAIN},IP:{host.address}")

    def add_user(self, name: str) -> None:
        self.ask(self.hosts[0], "put_user", {"name": name, "password": PASSWORD})

    def site(self, host: Host) -> Site:
        site = site_of(host.client_direct[1], self.ca, self.add_user)
        site.clients.host = host.address
        return site

    def enable_chat(self, server: Postgres | None) -> None:
        first = self.hosts[0]
        if server:
            self.ask(first, "move_store", {"postgresql": server.create("chat")})
        url = f"https://{first.address}:{5243 + self.offset}"
        self.xmpp(first, f"chat enable --archive-days 36500 --file-days 36500 --upload-url {url}")
        self.xmpp(first, "room serve")

    def fill(self) -> str:
        """Returns the path of a file."""
        first = self.hosts[0]
        belongings.fill(self.site(first))
        self.xmpp(first, f"cluster contacts --set abuse=mailto:abuse@{DOMAIN}")
        self.xmpp(first, "domain add other.example.test")
        self.xmpp(first, "room service add rooms.other.example.test --members-only")
        self.add_user("eve@other.example.test")
        self.xmpp(first, "user disable eve@other.example.test")
        return self.upload()

    def upload(self) -> str:
        return urlsplit(Slot(self.site(self.hosts[0])).filled().url).path

    def download(self, host: Host, path: str) -> tuple[int, str]:
        trust = ssl.create_default_context(cafile=self.ca)
        with closing(http.client.HTTPSConnection(host.address, 5243 + self.offset, context=trust, timeout=CEILING)) as connection:
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.status, answer.read().decode()

    def seen(self, host: Host, file: str) -> dict[str, object]:
        """What clients and administrators see, as it is after a round trip through JSON."""
        found = {command: json.loads(self.xmpp(host, f"-o json {command}")) for command in SETTINGS}
        found |= belongings.seen(self.site(host)) | {"file": self.download(host, file)}
        return json.loads(json.dumps(found, default=str))

    def write_snapshots(self, hosts: list[Host]) -> None:
        """Sends headlines, which nobody keeps, until each of these nodes has written a new snapshot."""

        def snapshots() -> list[bytes | None]:
            paths = (host.directory / "data/snapshots/state.snapshot" for host in hosts)
            return [path.read_bytes() if path.exists() else None for path in paths]

        before, sender = snapshots(), Client(self.site(hosts[0]), belongings.ANN)
        for _ in range(20):
            sender.write(belongings.DAN, f"<body>{'x' * 60_000}</body>", "headline")
        sender.end()
        wait_until(lambda: all(old != new for old, new in zip(before, snapshots(), strict=True)), "each node has a new snapshot")

    def wait_for_store(self, host: Host) -> None:
        def is_complete() -> bool:
            status = self.status(host)
            store = status["store"]
            assert status["ready"]["ok"] and store["state"] == "complete" and store["cursor"] == store["last"], status
            return True

        wait_until(is_complete, f"{host.name} is ready, and its store is complete")


@contextmanager
def chat_nodes(programs: Path) -> Iterator[ChatNodes]:
    """Three configured nodes, of which none runs yet."""
    with tempfile.TemporaryDirectory(prefix="release-", dir="/tmp") as directory:
        nodes = ChatNodes(Path(directory), "127.0.7")
        nodes.binaries = programs
        for host in nodes.hosts:
            nodes.configure(host)
        try:
            yield nodes
        finally:
            nodes.end()


def restore_dump(server: Postgres, dump: Path) -> None:
    server.create("chat")
    (server.directory / "dump.sql").write_bytes(gzip.decompress(dump.read_bytes()))
    server.run("psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname=chat", "--command=SET ROLE xmpp", "--file=dump.sql")


def record(folder: Path, backend: str) -> None:
    folder.mkdir(parents=True)
    with ExitStack() as stack:
        server = stack.enter_context(postgres(DATABASE_PORT)) if backend == "postgresql" else None
        nodes = stack.enter_context(chat_nodes(released_programs()))
        host = nodes.hosts[0]
        nodes.start(host)
        nodes.xmpp(host, "cluster initialize")
        nodes.enable_chat(server)
        file = nodes.fill()
        nodes.write_snapshots([host])
        belongings.say_more(nodes.site(host))
        nodes.wait_for_store(host)
        key = nodes.directory / "key"
        recipient = json.loads(nodes.xmpp(host, f"-o json backup key {key}"))["recipient"]
        nodes.xmpp(host, f"backup --recipient {recipient} {folder / 'xmpp.backup'}")
        shutil.copy(key, folder)
        nodes.kill(host)
        with tarfile.open(folder / "node.tar.gz", "w:gz") as archive:
            archive.add(host.directory / "data", "data")
        if server:
            # Only recent releases of psql know these commands.
            dump = re.sub(r"(?m)^\\(un)?restrict .*\n?", "", server.run("pg_dump", "--no-owner", "chat"))
            (folder / "dump.sql.gz").write_bytes(gzip.compress(dump.encode()))
        nodes.start(host)
        nodes.wait_for_store(host)
        expected = {"file": file, "seen": nodes.seen(host, file)}
        (folder / "expected.json").write_text(json.dumps(expected, ensure_ascii=False, indent=1) + "\n")


if __name__ == "__main__":
    for name in "sqlite", "postgresql":
        record(Path(sys.argv[1]).resolve() / name, name)
