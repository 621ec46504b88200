"""Events are in the log when they happen, each once, in the words that docs/reference/logs.md promises; and the log may be JSON."""

import json
import os
import signal
import subprocess
from contextlib import contextmanager
from datetime import datetime

import pytest

from harness import CEILING, eventually
from raw_client.protocol import Ended
from raw_client.stream import Stream

#: No other test comes from here.
SOURCE = "127.0.91.1"


class Log:
    """A log from now on."""

    def __init__(self, path):
        self.path, self.start = path, path.stat().st_size if path.exists() else 0

    def lines(self):
        with self.path.open("rb") as file:
            file.seek(self.start)
            return file.read().decode().splitlines()

    def count(self, text):
        return sum(text in line for line in self.lines())

    async def tells(self, text, times=1):
        await eventually(lambda: self.count(text) >= times, f"{self.path.name} tells: {text}", within=2 * CEILING)


def log(cluster, node):
    return Log(node.log)


@pytest.mark.harms
async def test_a_node_tells_who_leads_and_who_is_there(cluster):
    leader, followers = await cluster.whole()
    logs = [log(cluster, node) for node in followers]
    leader.kill()
    for told in logs:
        await told.tells(f"{leader.name} is unreachable")
    await cluster.whole()
    for node, told in zip(followers, logs):
        status = node.status()
        here = status["leader"]["name"] == node.name
        await told.tells(("this node" if here else status["leader"]["name"]) + f" leads in term {status['term']}")
        await told.tells(f"{leader.name} is reachable")
        assert told.count(f"leads in term {status['term']}") == 1, told.lines()
        assert told.count("quorum lost") == 0
    # The node that came back tells whom it knew.
    await log_of_start(cluster, leader)


async def log_of_start(cluster, node):
    told = Log(node.log)
    told.start = 0
    await told.tells("a member of a cluster of 3: xmpp1, xmpp2, xmpp3; quorum of 2")


@pytest.mark.harms
async def test_a_node_tells_that_the_quorum_is_lost_and_back(cluster):
    leader, followers = await cluster.whole()
    told = log(cluster, followers[0])
    for node in (leader, followers[1]):
        node.kill()
    gone = sorted((leader.name, followers[1].name))
    await told.tells(f"quorum lost: votes here 1, needed 2; unreachable: {', '.join(gone)}")
    await cluster.whole()
    await told.tells("quorum regained: ")
    assert told.count("quorum lost") == 1, told.lines()


async def test_a_node_tells_of_bridges(cluster):
    node, bridge = cluster.nodes[1], cluster.bridge()
    told = log(cluster, node)
    stream = await Stream.component(node, bridge, source=SOURCE)
    await told.tells(f"bridge {bridge.jid} registered")
    stream.send("</stream:stream>")
    await stream.rest()
    await told.tells(f"bridge {bridge.jid} disconnected: closed by the bridge")
    stream = await Stream.component(node, bridge, source=SOURCE)
    stream.abort()
    await told.tells(f"bridge {bridge.jid} disconnected: connection lost")
    assert told.count(f"bridge {bridge.jid} registered") == 2
    for _ in range(3):
        stream = await Stream.connect(node, source=SOURCE)
        await stream.open(bridge.jid)
        with pytest.raises(Ended):
            await stream.handshake("not-its-secret")
    await told.tells(f"bridge {bridge.jid} refused: wrong secret")
    assert told.count(f"bridge {bridge.jid} refused") == 1, "one line for attempts that fail alike"
    assert not any(secret in line for line in told.lines() for secret in (bridge.secret, "not-its-secret"))


async def test_a_node_tells_that_it_cannot_take_its_certificate(cluster):
    node = cluster.nodes[2]
    told = log(cluster, node)
    path = node.directory / "peer.crt"
    good = path.read_bytes()
    path.write_bytes(b"?")
    try:
        os.kill(node.pid, signal.SIGHUP)
        await told.tells("certificates not reloaded, the old ones stay in force")
    finally:
        path.write_bytes(good)
        os.kill(node.pid, signal.SIGHUP)


async def test_the_log_of_a_node_may_be_json(harness, cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("XMPP_LOG_FORMAT", "json")
    async with harness.node() as node:
        node.bridge("cb1")
        lines = [json.loads(line) for line in (tmp_path / "node.log").read_text().splitlines()]
    for line in lines:
        assert {"timestamp", "level", "message", "target"} <= set(line), line
        assert datetime.fromisoformat(line["timestamp"]).utcoffset().total_seconds() == 0
    (leads,) = [line for line in lines if line["message"].startswith("this node leads in term")]
    assert (leads["level"], leads["leader"]) == ("INFO", "xmpp1") and isinstance(leads["term"], int)
    assert any(line.get("request") == "put_bridge" for line in lines), "fields stand beside the text"


class Callbridge:
    """The command, with a log of JSON lines."""

    def __init__(self, cluster, directory, bridge, **options):
        self.log = directory / "callbridge.log"
        secret = directory / "secret"
        secret.write_text(options.pop("secret", bridge.secret))
        given = {"name": bridge.name, "domain": cluster.domain, "secret-file": secret, "ca": cluster.ca, "dns": cluster.dns}
        given |= options
        words = [word for flag, value in given.items() for word in (f"--{flag}", str(value))]
        self.command = [cluster.binaries / "callbridge", "--log-format", "json", *words]

    @contextmanager
    def running(self):
        with self.log.open("wb") as output:
            process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            yield self
        finally:
            process.terminate()
            process.wait(CEILING)

    def lines(self):
        return [json.loads(line) for line in self.log.read_text().splitlines()]

    async def tells(self, text):
        def line():
            found = [line for line in self.lines() if line["message"] == text]
            assert found, [line["message"] for line in self.lines()]
            return found[0]

        return await eventually(line, f"the callbridge tells: {text}", within=2 * CEILING)


def disconnected(reason):
    return f'XMPP component connection disconnected due to failure reason: "{reason}"'


@pytest.mark.harms
async def test_a_callbridge_tells_each_thing_that_goes_wrong(cluster, tmp_path, free_ports):
    _, followers = await cluster.whole()
    bridge, node = cluster.bridge(), followers[0]
    server = "%s:%d" % node.component
    (tmp_path / "none.crt").write_text("")
    table = [
        ({"domain": f"nowhere.{cluster.domain}"}, "dns error"),
        ({"server": f"127.0.0.1:{free_ports}"}, "connection refused"),
        ({"server": server, "secret": "not-its-secret"}, "authentication failure"),
        ({"server": server, "domain": "other.test"}, "tls error"),
        ({"server": server, "ca": tmp_path / "none.crt"}, "unusable ca file"),
    ]
    for options, reason in table:
        if "server" in options:
            options["dns"] = cluster.dns
        with Callbridge(cluster, tmp_path, bridge, **options).running() as callbridge:
            told = await callbridge.tells(disconnected(reason))
            assert told["level"] == "WARN" and told["detail"], told
            if reason == "dns error":
                await callbridge.tells(f"No DNS A or AAAA records for _xmpp-component._tcp.nowhere.{cluster.domain}")
        assert "not-its-secret" not in callbridge.log.read_text()


@pytest.mark.harms
async def test_a_callbridge_tells_that_it_is_connected_and_that_it_lost_its_server(cluster, tmp_path):
    await cluster.whole()
    bridge = cluster.bridge()
    with Callbridge(cluster, tmp_path, bridge).running() as callbridge:
        first = await eventually(
            lambda: next(line for line in callbridge.lines() if line["message"].startswith("connected to ")) if callbridge.lines() else None,
            "it is connected",
        )
        host = first["server"].split(":")[0]
        assert first["message"] == f"connected to {host} (secure)"
        cluster.node(host.split(".")[0]).kill()
        await callbridge.tells(disconnected("connection lost"))
        again = lambda: sum(line["message"].startswith("connected to ") for line in callbridge.lines()) == 2  # noqa: E731
        await eventually(again, "it is connected again")
        assert bridge.secret not in callbridge.log.read_text()
    await cluster.whole()
