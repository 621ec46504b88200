"""The beginning of docs/getting-started/by-hand.md, word for word and without any option, on three hosts that are network namespaces.

The printed DNS records go into a name server, which the doctor asks. Clients by slixmpp run on a fourth host, where this file is
their program: they find the nodes in those records, and go on chatting after a node is killed.
"""

import asyncio
import json
import os
import signal
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from types import SimpleNamespace

import pytest

from clients import Client
from conftest import binaries
from harness import PYTHON, eventually, wait_until
from hosts import ROOT, Host, network

DOMAIN, PASSWORD, OTHERS = "example.test", "correct horse battery", "192.0.2.1"
NAMES = ["xmpp1", "xmpp2", "xmpp3"]
ADDRESSES = ["192.0.2.30", "192.0.2.31", "192.0.2.32"]


@pytest.fixture
def hosts(tmp_path_factory: pytest.TempPathFactory) -> Iterator[tuple[list[Host], Host]]:
    with network(tmp_path_factory.mktemp("five"), NAMES, ADDRESSES, OTHERS) as (hosts, others):
        for host in hosts:
            host.environment["PATH"] = f"{binaries()}:{os.environ['PATH']}"
        yield hosts, others
        for host in hosts:
            host.run("xmpp", "disable")


def typed(host: Host, line: str, given: str = "") -> str:
    """Runs a line in a shell. With `-s`, pytest shows the session."""
    began = time.monotonic()
    done = host.run("sh", "-c", line, given=given)
    print(f"{host.name}# {line}\n{done.stdout}{done.stderr}[{time.monotonic() - began:.1f} s]")
    assert done.returncode == 0, done
    return done.stdout


@pytest.mark.judge("slixmpp")
@pytest.mark.skipif(not ROOT, reason="only root can make namespaces")
def test_five_commands_make_a_cluster_in_which_people_chat_while_a_host_fails(hosts: tuple[list[Host], Host]) -> None:
    (first, second, third), others = hosts
    # As on a host with containers. The default route decides between the two interfaces.
    for words in ("link add spare type bridge", "address add 198.51.100.1/24 dev spare", "link set spare up"):
        assert first.run("ip", *words.split()).returncode == 0
    assert first.run("ip", "route", "add", "default", "via", OTHERS).returncode == 0

    (line,) = (it for it in typed(first, f"xmpp init {DOMAIN}").splitlines() if it.startswith("xmpp join "))
    typed(second, line)
    printed = typed(third, line)
    typed(first, "xmpp user add juliet", given=PASSWORD)

    zone, file = {}, first.directory.parent / "zone.json"
    for name, _, _, kind, data in (it.split(None, 4) for it in printed.split("DNS records:\n")[1].splitlines()):
        zone.setdefault(name, []).append([kind, data])
    file.write_text(json.dumps(zone))
    nameserver = Path(__file__).parents[1] / "support/nameserver.py"
    with others.running(sys.executable, nameserver, OTHERS, 53, file, log=file.with_suffix(".log")):
        wait_until(lambda: f"{OTHERS}:53" in others.run("ss", "--udp", "--listening", "--numeric").stdout, "DNS is there")
        # Beside other tests, this machine's disk can really be slow.
        report = typed(first, f"xmpp doctor --dns {OTHERS} || [ $? = 1 ]")
        assert f"Found: 0 faults, {report.count('WARNING slow_disk')} warning" in report, report

        # A forgotten record for the links is named.
        file.write_text(json.dumps({name: records for name, records in zone.items() if name != f"chat.{DOMAIN}."}))
        assert "WARNING https_name_missing" in typed(first, f"xmpp doctor --dns {OTHERS} || [ $? = 1 ]")
        file.write_text(json.dumps(zone))

    typed(third, "xmpp user add romeo", given=PASSWORD)
    pid = (first.directory / "state/lock").read_text().strip()
    chatted = others.run(*PYTHON, __file__, file, second.directory / "domain-ca.crt", pid)
    assert chatted.returncode == 0, chatted
    assert first.run("xmpp", "status").returncode == 3


async def chat(zone: dict, ca: str, pid: int) -> None:
    """Juliet is at the first node, which is killed, and Romeo at the third."""
    targets = [data.split()[2:] for _, data in zone[f"_xmpp-client._tcp.{DOMAIN}."]]
    nodes = [SimpleNamespace(name=name, client=(zone[name][0][1], int(port))) for port, name in targets]
    cluster = SimpleNamespace(nodes=nodes, ca=ca)
    juliet = await Client(cluster, f"juliet@{DOMAIN}/a", PASSWORD, nodes[0]).start()
    romeo = await Client(cluster, f"romeo@{DOMAIN}/a", PASSWORD, nodes[2]).start()
    juliet.send_message(romeo.boundjid, "before", mtype="chat")
    await eventually(lambda: romeo.bodies == ["before"], "Romeo has the message")
    os.kill(pid, signal.SIGKILL)
    romeo.send_message(juliet.boundjid, "meanwhile", mtype="chat")
    await eventually(lambda: juliet.resumptions and juliet.bodies == ["meanwhile"], "Juliet goes on at another node")
    juliet.send_message(romeo.boundjid, "after", mtype="chat")
    await eventually(lambda: romeo.bodies == ["before", "after"], "Romeo has the answer")
    await asyncio.gather(juliet.end(), romeo.end())


if __name__ == "__main__":
    asyncio.run(chat(json.loads(Path(sys.argv[1]).read_text()), sys.argv[2], int(sys.argv[3])))
