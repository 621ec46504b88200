"""A cluster goes from the released build to this one, back, and forward again, node by node, while bridges and clients talk."""

import asyncio
import json
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from clients import Client
from harness import CEILING, DOMAIN, eventually
from conftest import binaries
from installation import last_release

PASSWORD = "correct horse"
#: Each of three nodes is replaced three times.
RESTARTS = 9


@pytest.fixture
def released() -> Path:
    """The programs of the release, built before the clock runs if they are not there."""
    return last_release()


def members(directory: Path) -> list[SimpleNamespace]:
    """The nodes that the demo runs now."""
    nodes = [SimpleNamespace(**it) for it in json.loads((directory / "demo.json").read_text())["nodes"]]
    for node in nodes:
        host, port = node.client.split(":")
        node.client = host, int(port)
    return nodes


def xmpp(node: SimpleNamespace, line: str) -> object:
    command = [binaries() / "xmpp", "--socket", node.socket, "-o", "json", *line.split()]
    return json.loads(subprocess.check_output(command, input=PASSWORD + "\n", text=True, timeout=CEILING))


@pytest.mark.ceiling(300)
@pytest.mark.harms
@pytest.mark.judge("slixmpp")
@pytest.mark.parametrize("rate", [200, pytest.param(1000, marks=pytest.mark.slow)])
async def test_nothing_is_lost_in_an_upgrade_and_a_downgrade(rate: int, released: Path, tmp_path: Path, port_offset: int) -> None:
    run = tmp_path / "run"
    command = [binaries() / "xmpp", "demo", "--dir", run, "--upgrade-from", released, "-o", "json"]
    command += ["--rate", str(rate), "--every", "1s", "--port-offset", str(port_offset)]
    with (tmp_path / "demo.log").open("wb") as log:
        demo = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
    try:
        nodes = await eventually(lambda: members(run), "the demo is up", within=30)
        # The demo does not wait for us, so the node may be away, or stop before it answers.
        jid = f"juliet@{DOMAIN}"
        await eventually(lambda: xmpp(nodes[2], "user list") or xmpp(nodes[2], "user add juliet"), "there is a user")
        moving = SimpleNamespace(nodes=nodes, ca=run / "pki/public-ca.crt")
        desk, phone = await asyncio.gather(*(Client(moving, f"{jid}/{at}", PASSWORD, nodes[at]).start() for at in (1, 2)))
        sessions = desk.sessions, phone.sessions
        sent, processes = [], {node.pid for node in nodes}
        # The demo ends soon after the last restart, so the clients stop after the one before it.
        while len(processes) < len(nodes) + RESTARTS - 1:
            await desk.ready.wait()
            sent.append(str(len(sent)))
            desk.send_message(mto=phone.boundjid, mbody=sent[-1])
            processes |= {node.pid for node in members(run) if node.pid}
            await asyncio.sleep(0.05)
        await eventually(lambda: set(sent) <= {*phone.bodies, *desk.forgotten}, "all messages have come")
        desk.closing = phone.closing = True
        assert phone.bodies == sorted(set(phone.bodies), key=int), "each once, and in order"
        assert (desk.sessions, phone.sessions) == sessions and min(desk.resumptions, phone.resumptions) >= 1
        report, _ = await asyncio.to_thread(demo.communicate)
    finally:
        demo.terminate()
        demo.wait()
    # The demo exits with 1 if a message of its bridges is lost, doubled or out of order.
    assert demo.returncode == 0, (tmp_path / "demo.log").read_text()
    figures = json.loads(report)
    print(figures, len(sent), "messages of clients")
    assert figures["faults"] == RESTARTS and figures["sent"] > 5 * rate
