"""A pytest plugin that measures the wall time and CPU time of each test, and starts the longest files first.

The summary lists the longest files, and the JUnit report has the property `cpu` for each test. The order comes from `durations.txt`
beside `pytest.ini`. With XMPP_RECORD_DURATIONS=1, a run of all tiers updates the lines of its files.
"""

import os
from collections import Counter
from collections.abc import Generator
from contextlib import suppress
from pathlib import Path

import pytest

import tiers

HEADER = "# Seconds of wall time and of CPU time. A run with XMPP_RECORD_DURATIONS=1 writes this file.\n"
#: The number of files in the summary.
SHOWN = 20
#: The wall time that is assumed for a file without a record, seconds.
USUAL = 30


def cpu_time(pid: int | str) -> float:
    """The seconds that a process and its descendants, running or ended, have used. A daemon that has left the tree is not counted."""
    seconds = 0.0
    with suppress(OSError):
        # The fields utime, stime, cutime and cstime of proc(5).
        ticks = Path(f"/proc/{pid}/stat").read_bytes().rpartition(b")")[2].split()[11:15]
        seconds += sum(map(int, ticks)) / os.sysconf("SC_CLK_TCK")
        for thread in os.listdir(f"/proc/{pid}/task"):
            with suppress(OSError):
                seconds += sum(map(cpu_time, Path(f"/proc/{pid}/task/{thread}/children").read_text().split()))
    return seconds


class Durations:
    """A test's times include its fixtures, so the first test of a file pays for those that the file shares."""

    def __init__(self, config: pytest.Config) -> None:
        self.config, self.path = config, config.rootpath / "durations.txt"
        lines = self.path.read_text().splitlines()[1:] if self.path.exists() else []
        self.recorded = {name: (float(wall), float(cpu)) for wall, cpu, name in map(str.split, lines)}
        self.wall: Counter[str] = Counter()
        self.cpu: Counter[str] = Counter()

    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        items.sort(key=lambda item: -self.recorded.get(file_of(item.nodeid), (USUAL, 0))[0])

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_setup(self) -> Generator[None, None, None]:
        self.cpu_before = cpu_time(os.getpid())
        yield

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_teardown(self, item: pytest.Item) -> Generator[None, None, None]:
        # The teardown may kill a process before its children, whose time is then lost.
        running = cpu_time(os.getpid())
        try:
            yield
        finally:
            used = max(running, cpu_time(os.getpid()), self.cpu_before) - self.cpu_before
            item.user_properties.append(("cpu", round(used, 2)))

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        name = file_of(report.nodeid)
        self.wall[name] += report.duration
        if report.when == "teardown":
            self.cpu[name] += dict(report.user_properties).get("cpu", 0)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if not self.wall:
            return
        terminalreporter.section("seconds of wall time and of CPU time")
        for name, wall in self.wall.most_common(SHOWN):
            terminalreporter.write_line(row(name, wall, self.cpu[name]))
        terminalreporter.write_line(row(f"in all {len(self.wall)} files", self.wall.total(), self.cpu.total()))

    def pytest_sessionfinish(self) -> None:
        if hasattr(self.config, "workerinput") or os.environ.get("XMPP_RECORD_DURATIONS") != "1":
            return
        # Some files have tests in several tiers.
        if tiers.selected() != tiers.ALL:
            return

        times = self.recorded | {name: (wall, self.cpu[name]) for name, wall in self.wall.items()}
        rows = [row(name, *times[name]) + "\n" for name in sorted(times) if (self.path.parent / name).exists()]
        self.path.write_text(HEADER + "".join(rows))


def file_of(nodeid: str) -> str:
    return nodeid.partition("::")[0]


def row(name: str, wall: float, cpu: float) -> str:
    return f"{wall:6.0f} {cpu:6.0f}  {name}"
