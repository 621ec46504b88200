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
from harness import CEILING, Harness, Node, wait_until
from test_embedded_store import StoreCluster, cluster  # noqa: F401 (a fixture)

pytestmark = pytest.mark.harms


def capacity(host: Node, resource: str) -> dict:
    return next((it for it in host.status()["capacities"] if it["resource"] == resource), {})


class NoNames(socketserver.BaseRequestHandler):
    """A DNS server that answers NXDOMAIN, so that the doctor does not ask the system's."""

    def handle(self) -> None:
        query, socket = self.request
        socket.sendto(query[:2] + b"\x81\x83" + query[4:], self.client_address)


def doctor(host: Node) -> diagnosis.Report:
    with socketserver.UDPServer(("127.0.0.1", 0), NoNames) as dns:
        threading.Thread(target=dns.serve_forever, args=(0.05,), daemon=True).start()
        try:
            at = f"127.0.0.1:{dns.server_address[1]}"
            return diagnosis.run(host.binaries, "--socket", host.socket, "doctor", "--dns", at)
        finally:
            dns.shutdown()


def test_growth_survives_a_restart_and_warns_weeks_ahead(cluster: StoreCluster) -> None:  # noqa: F811
    host = cluster.nodes[1]
    file = host.directory / "data/capacity.json"
    cluster.users()
    wait_until(file.exists, "the first sample is saved")
    assert "disk" in json.loads(file.read_text())["samples"][0]["free"]
    assert not [it for it in doctor(host).codes() if it.endswith("nearly_full")]

    users = capacity(host, "users")
    free = users["limit"] - users["used"]
    days = [(datetime.now(UTC) - timedelta(days=ago), free + ago * (free // 20)) for ago in range(6, 0, -1)]
    host.kill()
    file.write_text(json.dumps({"samples": [{"time": f"{day:%Y-%m-%dT%H:%M:%SZ}", "free": {"users": left}} for day, left in days]}))
    host.start()
    cluster.settled()
    assert "full in about 20 days" in doctor(host).one("users_nearly_full", "limit clients.users")["evidence"][0]


def test_a_store_on_another_disk_is_measured_against_its_reserve(cluster: StoreCluster) -> None:  # noqa: F811
    host = cluster.nodes[2]
    with tempfile.TemporaryDirectory(dir="/dev/shm") as volume:
        if Path(volume).stat().st_dev == host.directory.stat().st_dev:
            pytest.skip("/dev/shm is no file system of its own")
        host.configure(f'[store]\ndir = "{volume}"\nreserve_bytes = {shutil.disk_usage(volume).free - (30 << 20)}')
        host.restart()
        wait_until(lambda: capacity(host, "store_disk"), "the disk of the store is measured")
        assert "store.dir" in doctor(host).one("store_disk_nearly_full", f"node {host.name}")["fix"]
        assert cluster.state(host) == "complete"
        host.configure(f'[store]\ndir = "{host.directory}"')
        host.restart()
        cluster.settled()
        cluster.drain()


def test_all_members_know_whether_the_backups_to_keep_will_fit(cluster: StoreCluster, tmp_path: Path) -> None:  # noqa: F811
    first, second, third = cluster.nodes
    first.ask("report_backup_volume", {"needed_bytes": 3000, "available_bytes": 2000})
    wait_until(lambda: capacity(third, "backups"), "another member has the report")
    assert doctor(third).one("backup_volume_nearly_full", "backup volume")

    recipient = second.printed(f"backup key {tmp_path}/key").strip()
    second.printed(f"backup {tmp_path} --keep 2 --recipient {recipient}")
    (backup,) = tmp_path.glob("*.backup")
    needed = 3 * backup.stat().st_size
    wait_until(lambda: all(capacity(it, "backups")["used"] == needed for it in cluster.nodes), "the new report replaces the old one")
    assert not doctor(first).has("backup_volume_nearly_full")


def test_all_members_warn_when_backups_fail_or_stop(cluster: StoreCluster, tmp_path: Path) -> None:  # noqa: F811
    first, second, third = cluster.nodes
    line = f"backup --keep 2 --recipient {first.printed(f'backup key {tmp_path}/key').strip()} {tmp_path}"
    with pytest.raises(ValueError, match="requires a directory"):
        first.printed(f"{line}/unmounted")
    assert doctor(first).has("backup_failed")

    first.printed(f"{line} --max-age 1s")
    results = first.status()["backups"]
    wait_until(lambda: second.status().get("backups") == third.status().get("backups") == results, "all members have the results")
    wait_until(lambda: doctor(third).has("backup_overdue"), "the backup is too old")
    with urllib.request.urlopen("http://{}:{}/metrics".format(*third.metrics), timeout=CEILING) as answer:
        metrics = dict(it.split() for it in answer.read().decode().splitlines() if it.startswith("xmpp_backup_"))
    assert int(metrics["xmpp_backup_deadline_timestamp_seconds"]) == int(metrics["xmpp_backup_last_success_timestamp_seconds"]) + 1
    assert metrics["xmpp_backup_failing"] == "0"

    second.printed(f"{line} --max-age off")
    wait_until(lambda: not doctor(third).has("backup_overdue"), "monitoring has ended")


async def test_the_metrics_say_what_is_left_and_how_urgent_it_is(harness: Harness) -> None:
    async with harness.node(clients="users = 5") as node:
        for number, pressure in enumerate([0, 0, 0, 1, 2], start=1):
            node.user(f"user{number}", "correct horse")
            with urllib.request.urlopen("http://{}:{}/metrics".format(*node.metrics), timeout=CEILING) as answer:
                lines = answer.read().decode().splitlines()
            for name, value in [("used", number), ("limit", 5), ("free", 5 - number), ("pressure", pressure)]:
                assert f'xmpp_capacity_{name}{{resource="users"}} {value}' in lines
