"""Starts this build in the directories that released nodes have written. tests/tests/released/data/README.md describes them."""

import gzip
import json
import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

import belongings
from conftest import binaries
from former_servers import DOMAIN, PASSWORD, ROOMS, Client
from harness import Bridge, Cluster, Harness, Node, wait_until
from installation import Installation
from postgres import postgres
from release_0_3 import ChatCluster
from release_0_4 import Level6Cluster
from release_0_5 import Level7Cluster
from release_0_6 import Level8Cluster
from release_0_7 import Level9Cluster
from release_0_8 import Level10Cluster

from chat.rooms import configure, enter, say  # isort: skip

DATA = Path(__file__).resolve().parents[2] / "tests/released/data"
SENDER, ABSENT, PORCH = f"sender@{DOMAIN}", f"absent@{DOMAIN}", f"porch@{ROOMS}"
BRIDGE = Bridge("relay", f"relay.{DOMAIN}", "secret-of-the-relay")


class Level0Cluster(ChatCluster):
    """It has only the data of `leave_messages`."""

    version, commit, level, has_chat = "0.1.0", "751e93e", 0, False


class Level4Cluster(Level0Cluster):
    version, commit, level = "0.2.0", "bd8e0ee", 4


RELEASES = [Level0Cluster, Level4Cluster, ChatCluster, Level6Cluster, Level7Cluster, Level8Cluster, Level9Cluster, Level10Cluster]


def assert_kept(released: object, now: object, path: str = "") -> None:
    """Objects may have gained fields. All else is equal."""
    if isinstance(released, dict) and isinstance(now, dict):
        for key, value in released.items():
            assert key in now, f"{path}/{key} is missing"
            assert_kept(value, now[key], f"{path}/{key}")
    elif isinstance(released, list) and isinstance(now, list) and len(released) == len(now):
        for index, pair in enumerate(zip(released, now, strict=True)):
            assert_kept(*pair, f"{path}/{index}")
    elif path.endswith("/limits/upload/total_bytes"):
        # The default in force follows the disks. A quota that was set has a field of its own.
        assert (now is None) == (released is None), path
    else:
        assert now == released, path


def unpack(archive: Path, directory: Path, *names: str) -> None:
    subprocess.run(["tar", "--no-same-owner", "-xf", archive, "-C", directory, *names], check=True)


@contextmanager
def released_directory(release: type[ChatCluster], backend: str) -> Iterator[ChatCluster]:
    """The only node of a cluster with data of each kind."""
    files = DATA / release.commit / backend
    with ExitStack() as stack:
        server = stack.enter_context(postgres(release.database_port)) if backend == "postgresql" else None
        if server:
            server.create("chat")
            (server.directory / "dump.sql").write_bytes(gzip.decompress((files / "dump.sql.gz").read_bytes()))
            server.run("psql", "--no-psqlrc", "--set=ON_ERROR_STOP=1", "--dbname=chat", "--command=SET ROLE xmpp", "--file=dump.sql")

        cluster = stack.enter_context(release.configured(binaries()))
        cluster.database = server
        unpack(files / "node.tar.gz", cluster.nodes[0].directory)
        cluster.nodes[0].start()
        yield cluster


@contextmanager
def released_installation(release: type[ChatCluster], harness: Harness, port_offset: int) -> Iterator[Installation]:
    """A node that the release's `xmpp init` has made, with Jitsi and without users. Only its certificates and its ports are new."""
    with Installation(harness.binaries, harness.directory / "node", port_offset, name="xmpp1") as node:
        node.printed("disable")
        shutil.rmtree(node.directory / "state")
        unpack(DATA / release.commit / "installation.tar.xz", node.directory)

        recorded_offset = int(node.configuration()["component"]["listen"].rpartition(":")[2]) - 5223
        file = node.directory / "node.toml"
        # Only Jitsi's port has no offset.
        file.write_text(re.sub(r"(?<=127\.0\.0\.1:)\d+", lambda it: str(int(it[0]) % recorded_offset + port_offset), file.read_text()))
        node.restart()
        yield node


def start_at_level(release: type[ChatCluster], cluster: Cluster) -> list[Node]:
    """Forms a cluster whose first node has the state of `released_installation`, and thus the level of the release."""
    first, *rest = cluster.nodes
    unpack(DATA / release.commit / "installation.tar.xz", first.directory, "state")
    (first.directory / "state").rename(first.directory / "data")
    for host in cluster.nodes:
        host.start()
    for host in rest:
        wait_until(lambda: host.join(first) or True, f"{host.name} joins")
    cluster.settled()
    return cluster.nodes


@contextmanager
def at_fixed_addresses(release: type[ChatCluster], programs: Path) -> Iterator[ChatCluster]:
    """Three configured nodes. The membership stores their peer addresses, so each release has its own, below the ports of other tests."""
    with release.configured(programs) as cluster:
        for host in cluster.nodes:
            host.peer = host.address, 14970 + release.level
            host.configure('[peer]\nlisten = "%s:%d"' % host.peer)
        yield cluster


def leave_messages(cluster: ChatCluster, number: int) -> None:
    """Adds a contact, and a message for an absent user and, if the release has rooms, one in a room. The first call also adds a bridge."""
    first = cluster.nodes[0]
    if number == 1:
        for name in "sender", "absent":
            first.user(name, PASSWORD)
        first.printed("callbridge add relay --secret-file -", given=BRIDGE.secret)
        if cluster.level:
            first.printed("room serve")

    sender = Client(cluster.site(first), SENDER)
    sender.set(f"<query xmlns='jabber:iq:roster'><item jid='friend{number}@{DOMAIN}' name='Zoë'/></query>")
    sender.write(ABSENT, f"<body>Grüße {number}</body>")
    if cluster.level:
        enter(sender, PORCH, "sender")
        configure(sender, PORCH, persistentroom=1)
        say(sender, PORCH, f"Grüße {number}")
    sender.end()


def seen_at(cluster: ChatCluster, host: Node, file: str) -> dict[str, object]:
    """What clients and administrators see. The waiting messages stay."""
    found = {}
    if cluster.has_chat:
        cluster.wait_for_store(host)
        found = cluster.seen(host, file)

    sender = Client(cluster.site(host), SENDER)
    found["contacts"] = belongings.roster(sender)
    if cluster.level:
        enter(sender, PORCH, "sender")
        sender.take(".[@type='groupchat']/{*}subject")
        found["porch"] = [it.findtext("{*}body") for it in sender.inbox if it.get("type") == "groupchat"]
    sender.end()
    return json.loads(json.dumps(found))
