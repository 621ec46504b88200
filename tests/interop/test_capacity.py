"""Warnings about resources that fill up, from three real nodes: in the status, the metrics and the doctor."""

import json
import shutil
import socketserver
import tempfile
import threading
import urllib.request
from datetime import UTC, datetime, timedelta
from pathlib import Path

import diagnosis
import pytest
from harness import CEILING, Harness, wait_until
from hosts import Host
from test_embedded_store import Nodes, nodes  # noqa: F401 (a fixture)

pytestmark = pytest.mark.harms


def capacity(cluster: Nodes, host: Host, resource: str) -> dict:
    return next((it for it in cluster.status(host)["capacities"] if it["resource"] == resource), {})


class NoNames(socketserver.BaseRequestHandler):
    """A DNS server that answers NXDOMAIN, so that the doctor does not ask the system's."""

    def handle(self) -> None:
        query, socket = self.request
        socket.sendto(query[:2] + b"\x81\x83" + query[4:], self.client_address)


def doctor(cluster: Nodes, host: Host) -> diagnosis.Report:
    with socketserver.UDPServer(("127.0.0.1", 0), NoNames) as dns:
        threading.Thread(target=dns.serve_forever, args=(0.05,), daemon=True).start()
        try:
            at = f"127.0.0.1:{dns.server_address[1]}"
            return diagnosis.run(cluster.binaries, "--socket", host.directory / "admin.sock", "doctor", "--dns", at)
        finally:
            dns.shutdown()


def test_growth_survives_a_restart_and_warns_weeks_ahead(nodes: Nodes) -> None:  # noqa: F811
    host = nodes.hosts[1]
    file = host.directory / "data/capacity.json"
    nodes.users()
    wait_until(file.exists, "the first sample is saved")
    assert "disk" in json.loads(file.read_text())["samples"][0]["free"]
    assert not [it for it in doctor(nodes, host).codes() if it.endswith("nearly_full")]

    users = capacity(nodes, host, "users")
    free = users["limit"] - users["used"]
    days = [(datetime.now(UTC) - timedelta(days=ago), free + ago * (free // 20)) for ago in range(6, 0, -1)]
    nodes.kill(host)
    file.write_text(json.dumps({"samples": [{"time": f"{day:%Y-%m-%dT%H:%M:%SZ}", "free": {"users": left}} for day, left in days]}))
    nodes.start(host)
    nodes.leader()
    assert "full in about 20 days" in doctor(nodes, host).one("users_nearly_full", "limit clients.users")["evidence"][0]


def test_a_store_on_another_disk_is_measured_against_its_reserve(nodes: Nodes) -> None:  # noqa: F811
    host = nodes.hosts[2]
    with tempfile.TemporaryDirectory(dir="/dev/shm") as volume:
        if Path(volume).stat().st_dev == host.directory.stat().st_dev:
            pytest.skip("/dev/shm is no file system of its own")
        nodes.configure(host, f'[store]\ndir = "{volume}"\nreserve_bytes = {shutil.disk_usage(volume).free - (30 << 20)}')
        nodes.restart(host)
        wait_until(lambda: capacity(nodes, host, "store_disk"), "the disk of the store is measured")
        assert "store.dir" in doctor(nodes, host).one("store_disk_nearly_full", f"node {host.name}")["fix"]
        assert nodes.state(host) == "complete"
        nodes.configure(host, f'[store]\ndir = "{host.directory}"')
        nodes.restart(host)
        nodes.leader()
        nodes.settle()


def test_all_members_know_whether_the_backups_to_keep_will_fit(nodes: Nodes, tmp_path: Path) -> None:  # noqa: F811
    first, second, third = nodes.hosts
    nodes.ask(first, "report_backup_volume", {"needed_bytes": 3000, "available_bytes": 2000})
    wait_until(lambda: capacity(nodes, third, "backups"), "another member has the report")
    assert doctor(nodes, third).one("backup_volume_nearly_full", "backup volume")

    recipient = nodes.xmpp(second, f"backup key {tmp_path}/key").strip()
    nodes.xmpp(second, f"backup {tmp_path} --keep 2 --recipient {recipient}")
    (backup,) = tmp_path.glob("*.backup")
    needed = 3 * backup.stat().st_size
    wait_until(lambda: all(capacity(nodes, it, "backups")["used"] == needed for it in nodes.hosts), "the new report replaces the old one")
    assert not doctor(nodes, first).has("backup_volume_nearly_full")


async def test_the_metrics_say_what_is_left_and_how_urgent_it_is(harness: Harness) -> None:
    async with harness.node(clients="users = 5") as node:
        for number, pressure in enumerate([0, 0, 0, 1, 2], start=1):
            node.user(f"user{number}", "correct horse")
            with urllib.request.urlopen("http://{}:{}/metrics".format(*node.metrics), timeout=CEILING) as answer:
                lines = answer.read().decode().splitlines()
            for name, value in [("used", number), ("limit", 5), ("free", 5 - number), ("pressure", pressure)]:
                assert f'xmpp_capacity_{name}{{resource="users"}} {value}' in lines
