"""Writes the files that tests/tests/released/data keeps of the last release: `record_release.py FOLDER`.

That takes a quarter of an hour. `recorded.py` reads the files.
"""

import gzip
import json
import re
import shutil
import sys
import tarfile
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from pathlib import Path

import belongings
import ports
import recorded
from installation import Installation, last_release
from postgres import postgres
from release_0_3 import ChatCluster


def pack(archive: Path, directory: Path, *names: str) -> None:
    with tarfile.open(archive, f"w:{archive.suffix[1:]}") as packed:
        for name in names:
            packed.add(directory / name, name)


def write_expected(file: Path, began: int, upload: str, seen: dict[str, object]) -> None:
    """Each kind of data gets one line."""
    lines = ",\n".join(f' "{name}": {json.dumps(it, ensure_ascii=False)}' for name, it in seen.items())
    file.write_text(f'{{"began": {began}, "file": "{upload}", "seen": {{\n{lines}\n}}}}\n')


def record_node(release: type[ChatCluster], programs: Path, folder: Path) -> None:
    """The name of the folder selects the store."""
    folder.mkdir()
    with ExitStack() as stack:
        server = stack.enter_context(postgres(release.database_port)) if folder.name == "postgresql" else None
        cluster = stack.enter_context(release.configured(programs))
        host = cluster.nodes[0]
        host.start()
        host.printed("cluster initialize")
        cluster.enable_chat(server)
        began = int(time.time())
        file = cluster.fill_snapshot_and_log()
        cluster.wait_for_store(host)

        key = cluster.directory / "key"
        host.printed(f"backup --recipient {host.xmpp('backup', 'key', key)['recipient']} {folder / 'xmpp.backup'}")
        shutil.copy(key, folder)
        host.kill()
        pack(folder / "node.tar.gz", host.directory, "data")
        if server:
            # Only recent releases of psql know these commands.
            dump = re.sub(r"(?m)^\\(un)?restrict .*\n?", "", server.run("pg_dump", "--no-owner", "chat"))
            (folder / "dump.sql.gz").write_bytes(gzip.compress(dump.encode()))

        host.start()
        cluster.wait_for_store(host)
        write_expected(folder / "expected.json", began, file, cluster.seen(host, file))


def record_members(release: type[ChatCluster], programs: Path, folder: Path) -> None:
    """The third member misses the later entries, and the second one is stopped before the first one is killed."""
    with recorded.at_fixed_addresses(release, programs) as cluster:
        first, second, third = cluster.form().nodes
        began, file = int(time.time()), ""
        if cluster.has_chat:
            cluster.enable_chat(None)
            file = cluster.fill()
        recorded.leave_messages(cluster, 1)

        third.kill()
        if cluster.has_chat:
            cluster.write_snapshots([first, second])
            belongings.say_more(cluster.site(first))
        recorded.leave_messages(cluster, 2)
        second.stop()
        first.kill()
        kept = cluster.directory / "kept"
        for host in cluster.nodes:
            shutil.copytree(host.directory / "data", kept / host.name / "data", ignore=shutil.ignore_patterns("*.sock"))

        for host in cluster.nodes:
            host.start()
        cluster.settled()
        write_expected(kept / "expected.json", began, file, recorded.seen_at(cluster, first, file))
        pack(folder / "members.tar.xz", kept, "expected.json", *(host.name for host in cluster.nodes))


def record_installation(programs: Path, folder: Path) -> None:
    with tempfile.TemporaryDirectory() as directory, ports.offset() as offset:
        with Installation(programs, Path(directory) / "node", offset, name="xmpp1") as node:
            node.set_up_jitsi()
        pack(folder / "installation.tar.xz", node.directory, "node.toml", "state")


if __name__ == "__main__":
    last, target = recorded.RELEASES[-1], Path(sys.argv[1]).resolve()
    record_installation(last_release(), target)
    record_members(last, last_release(), target)
    with ThreadPoolExecutor() as threads:
        list(threads.map(lambda it: record_node(last, last_release(), target / it), ["sqlite", "postgresql"]))
