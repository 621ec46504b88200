"""Runs several test files at a time with pytest-xdist, because most tests wait more than they compute."""

import os
import signal
from contextlib import suppress
from pathlib import Path

import pytest
from xdist.workermanage import WorkerController

#: With more, tests of third-party software and of floods miss their deadlines.
WORKERS_PER_CORE = 2
#: ports.py has room for so many.
MAX_WORKERS = 12


def count(config: pytest.Config) -> int:
    """The number of workers, unless `-n` sets it."""
    if config.option.prosody or config.option.capture == "no":
        return 0
    # Slow tests measure latencies.
    return 1 if config.option.markexpr == "slow" else min(WORKERS_PER_CORE * len(os.sched_getaffinity(0)), MAX_WORKERS)


def pytest_testnodedown(node: WorkerController) -> None:
    """Kills the processes that a worker has left behind. They have inherited the IDs of this run and of that worker."""
    ids = {f"PYTEST_XDIST_TESTRUNUID={node.workerinput['testrunuid']}", f"PYTEST_XDIST_WORKER={node.workerinput['workerid']}"}
    for process in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if ids <= set((process / "environ").read_text(errors="replace").split("\0")):
                os.kill(int(process.name), signal.SIGKILL)
