"""Imports that take long: they survive the death of nodes, and their cost grows no faster than the source."""

import asyncio
import json
import subprocess
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

from harness import Cluster, eventually
from move_at_scale import measure, write

USERS, MESSAGES = 300, 30_000


@pytest.mark.slow
@pytest.mark.harms
@pytest.mark.ceiling(400)
async def test_an_import_survives_deaths_and_adds_nothing_twice(cluster: Cluster, tmp_path: Path) -> None:
    leader, (asked, other) = await cluster.whole()
    asked.xmpp("chat", "enable")
    write(tmp_path / "source", USERS, MESSAGES)
    xmpp = [cluster.binaries / "xmpp", "--socket", asked.socket, "-o", "json", "data"]

    async def reaches(users: int) -> None:
        await eventually(lambda: len(other.xmpp("user", "list")) >= users, f"{users} users", within=120)

    with subprocess.Popen([*xmpp, "import", tmp_path / "source"]) as broken:
        await reaches(10)
        broken.kill()
    with subprocess.Popen([*xmpp, "import", tmp_path / "source"], stdout=subprocess.PIPE) as running:
        for users, victim in (100, leader), (200, asked):
            await reaches(users)
            assert running.poll() is None, "the import is still under way"
            victim.kill()
            await asyncio.to_thread(cluster.revive)
        report = json.loads(await asyncio.to_thread(running.stdout.read))
    assert running.returncode == 0, report
    await cluster.whole()
    await asyncio.to_thread(subprocess.run, [*xmpp, "export", tmp_path / "all.xml"], check=True)
    export = ET.parse(tmp_path / "all.xml")
    ids = sorted(int(it.get("id")) for it in export.iterfind(".//{urn:xmpp:mam:2}result"))
    assert ids == [1_600_000_000_000_000 + it * 1000 for it in range(MESSAGES)]
    assert len(export.findall(".//{jabber:iq:roster}item")) == 50 * USERS
    await eventually(cluster.ledger, "all nodes have the same state")


@pytest.mark.slow
@pytest.mark.ceiling(900)
async def test_four_times_the_source_takes_four_times_the_work_and_no_more_memory(tmp_path_factory: pytest.TempPathFactory) -> None:
    small, large = [await measure(tmp_path_factory.mktemp("move"), users, 100 * users) for users in (1000, 4000)]
    print(small, large)
    assert large["import"]["cpu_seconds"] < 6 * small["import"]["cpu_seconds"]
    assert large["import"]["memory_mib"] < small["import"]["memory_mib"] + 20
    assert large["roster_bytes"]["used"] == pytest.approx(large["roster_bytes"]["estimated"], rel=0.1)
