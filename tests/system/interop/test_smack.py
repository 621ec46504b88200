"""Smack's own integration tests, each connection to the next of three nodes.

What they find must be what `smack/expected.txt` says: a line a test that does not pass, with the reason. A failure that is not
listed, and a listed one that passes, fails the run. Everything that Smack has is run, also for extensions that are not offered, but
for its NIO connections: they hang at times in a handshake of their own against any server that answers at once. One test of files by
SOCKS5 is left out too, see Judge.java.
"""

import asyncio
import os
import subprocess
from pathlib import Path

import pytest

import foreign
from harness import Cluster, eventually

HERE = Path(__file__).parent / "smack"
PASSWORD = "correct horse"
#: Seconds of all of them; they take about 60.
CEILING = 300
#: The optimising compiler of Java and its parallel collector take more time than they save in so short a run.
QUICK_START = "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"

#: Classes that must not go missing: those that run alone, and those of archive, upload, PEP and pubsub.
OFFERED = (
    "EntityCaps", "SoftwareInfo", "MessageEncryption", "OmemoMamDecryption", "ReadOnlyDevice", "SessionRenegotiation",
    "MamIntegration", "HttpFileUpload", "Mood", "UserTune", "Geolocation", "OXInstantMessaging", "OXSecretKeyBackup", "PubSub",
)


def expected():
    """What does not pass: the test or class, and the verdicts that it may have."""
    lines = (HERE / "expected.txt").read_text().splitlines()
    lines = [line.split("#")[0].split() for line in lines]
    return {line[1]: set(line[0].split("|")) for line in lines if line}


@pytest.mark.harms
@pytest.mark.ceiling(CEILING)
@pytest.mark.judge("Smack")
def test_smack_finds_what_is_expected(cluster, rooms, tmp_path, record_property):
    path = foreign.maven(HERE)
    cluster.user("admin", PASSWORD)
    node = cluster.nodes[0]
    node.xmpp("chat", "enable", "--with", "pubsub", "--upload-url", "https://%s:%d" % node.websocket)
    maker = "\n".join(map(str, [cluster.binaries / "xmpp", "--socket", node.socket, "user"]))
    options = {
        "judge.user": maker,
        "sinttest.service": cluster.domain,
        "sinttest.securityMode": "required",
        "sinttest.replyTimeout": "10000",
        "sinttest.adminAccountUsername": "admin",
        "sinttest.adminAccountPassword": PASSWORD,
    }
    properties = [f"-D{key}={value}" for key, value in options.items()]
    nodes = ["%s:%d" % node.client for node in cluster.nodes]
    command = ["java", *QUICK_START, f"-Duser.home={tmp_path}", "-cp", path, *properties, "Judge", cluster.ca, *nodes]
    with (tmp_path / "smack.log").open("w+") as log:
        done = subprocess.run(command, stdout=log, stderr=subprocess.STDOUT, timeout=CEILING, env={**os.environ, "LANG": "C.UTF-8"})
        log.seek(0)
        said = log.read()
    assert done.returncode == 0, said[-3000:]
    found = {}
    for line in said.splitlines():
        if line.startswith("JUDGED "):
            _, verdict, test, *reason = line.split(" ", 3)
            found[test] = (verdict, " ".join(reason))
    assert len(found) >= 50, "all of them were run"
    assert [name for name in OFFERED if not any(test.startswith(name) for test in found)] == [], "so were these"
    allowed = expected()
    surprises = [
        f"{verdict} {test} {reason}" for test, (verdict, reason) in found.items() if verdict not in allowed.get(test, {"passed"})
    ]
    surprises += [f"not run: {test}" for test in allowed if test not in found]
    assert not surprises, "\n".join(surprises)
    counts = {verdict: sum(1 for other, _ in found.values() if other == verdict) for verdict in ("passed", "failed")}
    faults = f", {counts['failed']} fail because of bugs in Smack" if counts["failed"] else ""
    record_property("note", f"{counts['passed']} of Smack's own tests pass{faults}")


def play(cluster: Cluster, program: str, *more: str) -> None:
    """Runs a program in which romeo and juliet use Smack."""
    for name in ("romeo", "juliet"):
        cluster.user(name, PASSWORD)
    nodes = ["%s:%d" % node.client for node in cluster.nodes]
    foreign.run("java", *QUICK_START, "-cp", foreign.maven(HERE), program, cluster.ca, cluster.domain, PASSWORD, *nodes, *more)


@pytest.mark.judge("Smack")
def test_two_devices_get_copies_save_battery_and_block(cluster: Cluster) -> None:
    play(cluster, "Devices")


@pytest.mark.harms
@pytest.mark.judge("Smack")
async def test_a_session_is_resumed_after_the_planned_stop_of_its_node(cluster: Cluster) -> None:
    await cluster.whole()
    node = cluster.nodes[0]
    playing = asyncio.create_task(asyncio.to_thread(play, cluster, "Resumption", str(node.pid)))
    await eventually(lambda: playing.done() or node.process.poll() is not None, "Smack has stopped the node", within=120)
    await cluster.whole()
    await playing
