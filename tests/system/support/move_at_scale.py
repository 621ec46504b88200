"""Measures an import of a generated database of ejabberd, while two users chat. `test_migration_load.py` runs it at small sizes.

    XMPP_BIN=target/release tests/system/python tests/system/support/move_at_scale.py --users 100000 --messages 10000000 [--nodes 3]

The messages of all users are mixed, as in a real database. It, the nodes and all temporary files are in TMPDIR.
"""

import argparse
import asyncio
import json
import os
import statistics
import subprocess
import tempfile
import threading
import time
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager, contextmanager
from pathlib import Path

import ports
from conftest import binaries
from former_servers import DOMAIN, PASSWORD, Client, Site, site_of
from harness import Cluster

CONTACTS = 50
KEY = "AAAAAAAAAAAAAAAAAAAAAAAAAAA="


def database(users: int, messages: int) -> Iterator[str]:
    """As pg_dump writes it."""
    yield "-- PostgreSQL database dump\nCOPY archive (username, server_host, timestamp, xml, kind) FROM stdin;\n"
    for it in range(messages):
        user, peer = f"u{it % users}", f"u{(it + 1 + it // users % 25) % users}"
        text = f"<message xmlns='jabber:client' to='{user}@{DOMAIN}' from='{peer}@{DOMAIN}/phone' type='chat' id='m{it}'>"
        yield f"{user}\t{DOMAIN}\t{1_600_000_000_000_000 + it * 1000}\t{text}<body>Message {it}: lunch at noon?</body></message>\tchat\n"
    yield "\\.\nCOPY rosterusers (username, server_host, jid, nick, subscription, ask, askmessage) FROM stdin;\n"
    for it in range(users):
        others = [(it + step) % users for step in range(-CONTACTS // 2, CONTACTS // 2 + 1) if step]
        yield "".join(f"u{it}\t{DOMAIN}\tu{other}@{DOMAIN}\tUser {other}\tB\tN\t\n" for other in others)
    yield "\\.\nCOPY users (username, server_host, password, serverkey, salt, iterationcount) FROM stdin;\n"
    for it in range(users):
        yield f"u{it}\t{DOMAIN}\t{KEY}\t{KEY}\tc2FsdHNhbHRzYWx0c2FsdA==\t4096\n"
    yield "\\.\n-- PostgreSQL database dump complete\n"


def write(path: Path, users: int, messages: int) -> None:
    with path.open("w") as file:
        file.writelines(database(users, messages))


@asynccontextmanager
async def serving(directory: Path, nodes: int) -> AsyncIterator[tuple[list, Site]]:
    """The command line of a node, and where clients connect."""
    settings = ["[clients]\nusers = 1000000"]
    with ports.block() as port, Cluster(directory, binaries(), port, size=nodes, settings=settings) as cluster:
        yield [binaries() / "xmpp", "--socket", cluster.form().nodes[-1].socket], site_of(cluster.nodes[0].client_direct[1], cluster.ca)


@contextmanager
def chatting(site: Site) -> Iterator[list[float]]:
    """Gives the milliseconds that each message takes from one user to another, who write 20 times a second."""
    times, is_over = [], threading.Event()
    ann, bob = (Client(site, f"{name}@{DOMAIN}").available() for name in ("ann", "bob"))

    def chat() -> None:
        while not is_over.wait(0.05):
            start = time.monotonic()
            ann.send(f"<message type='chat' to='{bob.jid}'><body>hello</body></message>")
            bob.take("{*}body", 60)
            times.append((time.monotonic() - start) * 1000)

    with ThreadPoolExecutor(1) as pool:
        running = pool.submit(chat)
        try:
            yield times
        finally:
            is_over.set()
        running.result()


def timed(*command: object) -> tuple[dict, dict]:
    """The report of a command, and what it has cost."""
    start, process = time.monotonic(), subprocess.Popen(command, stdout=subprocess.PIPE)
    report = process.stdout.read()
    _, _, usage = os.wait4(process.pid, 0)
    cost = {"seconds": round(time.monotonic() - start, 1), "cpu_seconds": round(usage.ru_utime + usage.ru_stime, 1)}
    return json.loads(report), cost | {"memory_mib": usage.ru_maxrss >> 10}


def spread(times: list[float]) -> dict[str, float]:
    times = sorted(times)
    return {"median": round(statistics.median(times), 1), "p99": round(times[len(times) * 99 // 100], 1), "max": round(times[-1], 1)}


async def measure(directory: Path, users: int, messages: int, nodes: int = 1) -> dict:
    """The dry run gets no messages, since they need no budget."""
    source = directory / "source"
    async with serving(directory, nodes) as (xmpp, site):
        for arguments in ["chat", "enable"], ["user", "add", "ann"], ["user", "add", "bob"]:
            subprocess.run([*xmpp, *arguments], input=PASSWORD + "\n", text=True, stdout=subprocess.DEVNULL, check=True)
        write(source, users, 0)
        with chatting(site) as before:
            report, dry_run = timed(*xmpp, "-o", "json", "data", "import", "--dry-run", source)
            write(source, users, messages)
        advice = [it["fix"] for it in report["steps"]]
        for command in advice:
            subprocess.run([*xmpp, *command.split()[1:]], stdout=subprocess.DEVNULL, check=True)
        with chatting(site) as meanwhile:
            report, cost = timed(*xmpp, "-o", "json", "data", "import", source)
        assert not report["left_out"] and "interrupted" not in report and report["new_users"] == users, report
        last = ["-o", "json", "data", "export", "--user", f"u{users - 1}", directory / "last"]
        found = timed(*xmpp, *last)[0]["found"]
        assert (found["contacts and requests"], found["archived messages"]) == (CONTACTS, messages // users), found
        budgets = timed(*xmpp, "-o", "json", "cluster", "limits")[0]["budgets"]
        return {
            "source_mib": source.stat().st_size >> 20,
            "dry_run_without_messages": dry_run,
            "advice": advice,
            "import": cost,
            "roster_bytes": {"estimated": report["budgets"]["roster"], "used": budgets["roster"]["used"]},
            "latency_ms": {"before": spread(before), "meanwhile": spread(meanwhile)},
        }


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--users", type=int, default=1000)
    parser.add_argument("--messages", type=int, default=100_000)
    parser.add_argument("--nodes", type=int, choices=[1, 3], default=1)
    given = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="move-") as directory:
        print(json.dumps(asyncio.run(measure(Path(directory), given.users, given.messages, given.nodes)), indent=1))
