"""Runs several test files at a time with pytest-xdist, because most tests wait more than they compute."""

import os
import signal
from contextlib import suppress
from pathlib import Path

import pytest
from xdist.workermanage import WorkerController

#: These files take longest. They begin first, so that the others fill the gaps.
FIRST = [
    "federation_faults", "federation_chat", "federation", "federation_clients",
    "web", "postgresql_recovery", "postgresql", "smack", "embedded_store", "web_admin", "doctor_hosts", "doctor", "hostile", "release_0_3",
    "migration", "ldap", "web_callbridge", "seed", "starttls", "systemd", "omemo", "bosh", "upgrade", "jitsi_library", "rooms", "slidge",
    "upload_bucket", "websocket", "upload", "daily_flows", "active_directory",
]


def count(config: pytest.Config) -> int:
    """The number of workers, unless `-n` sets it."""
    if config.option.prosody or config.option.capture == "no":
        return 0
    # Slow tests measure latencies.
    return 1 if config.option.markexpr == "slow" else min(2 * len(os.sched_getaffinity(0)), 8)


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    ranks = {f"test_{name}.py": rank for rank, name in enumerate(FIRST)}
    items.sort(key=lambda item: ranks.get(item.path.name, len(ranks)))


def pytest_testnodedown(node: WorkerController) -> None:
    """Kills the processes that a worker has left behind. They have inherited the IDs of this run and of that worker."""
    ids = {f"PYTEST_XDIST_TESTRUNUID={node.workerinput['testrunuid']}", f"PYTEST_XDIST_WORKER={node.workerinput['workerid']}"}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if ids <= set((process / "environ").read_text(errors="replace").split("\0")):
                os.kill(int(process.name), signal.SIGKILL)
