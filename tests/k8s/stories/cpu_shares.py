"""A pytest plugin that gives each story the JUnit property `cpu`, which includes Kubernetes and all pods.

Stories that run at the same time get equal shares. So a single value is an estimate, but the sum is exact.
"""

import os
from collections.abc import Callable
from pathlib import Path

import pytest


def cgroup_seconds() -> float:
    """The CPU time of our own cluster and of the stories, which are all in the control group `GROUP` of settings.sh."""
    mounts = map(str.split, Path("/proc/mounts").read_text().splitlines())
    root = next(path for _, path, kind, *_ in mounts if kind == "cgroup2")

    counters = dict(map(str.split, Path(root, "xmpp-k8s/cpu.stat").read_text().splitlines()))
    return int(counters["usage_usec"]) / 1e6


def machine_seconds() -> float:
    """The CPU time of all processes, for kind, whose Nodes have no common control group."""
    user, nice, system, _idle, _iowait, irq, softirq = map(int, Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


class CpuShares:
    """Register it only in the controller of pytest-xdist, which sees the stories of all workers."""

    def __init__(self, clock: Callable[[], float]) -> None:
        self.clock = clock
        self.charged = clock()
        self.running: dict[str, float] = {}

    def charge(self) -> None:
        # The time between stories goes to the next ones.
        if not self.running:
            return

        now = self.clock()
        for story in self.running:
            self.running[story] += (now - self.charged) / len(self.running)
        self.charged = now

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self.charge()
        self.running[nodeid] = 0.0

    # The JUnit plugin reads the properties in the same hook.
    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        # The last report is that of the teardown, or that of a crashed worker.
        if report.when not in ("setup", "call"):
            self.charge()
            report.user_properties.append(("cpu", round(self.running.pop(report.nodeid, 0.0), 2)))
