"""A pytest plugin for all suites: setup, call and teardown of each test have a timeout, and a test that reaches it fails.

The timeout is a last resort for hangs, and far above what any test needs. It interrupts the test repeatedly, because clean-up code can
hang too. If that does not end the test, its process prints the stack of each thread and exits. pytest-xdist then reports the
test as failed, and continues with a new worker.

Only a `MissedDeadline` gets a second try, and only inside `with_second_try`. The summary has a line `RETRIED` for each.
"""

import faulthandler
import os
import signal
import sys
import traceback
from collections.abc import Callable, Generator
from types import FrameType

import pytest
from xdist.remote import Producer
from xdist.scheduler import LoadFileScheduling
from xdist.workermanage import WorkerController


class MissedDeadline(Exception):
    """Something was too slow, and all results were checked and are correct. A message that never arrives is a loss, and never this."""


def with_second_try(scenario: Callable[[], None], record_property: Callable[[str, str], None]) -> None:
    """Runs the scenario, and once more if it has only missed a deadline."""
    try:
        scenario()
    except MissedDeadline as missed:
        # Clean-up code can miss a deadline after another failure, which must not be hidden.
        if missed.__context__ or missed.__cause__:
            raise

        record_property("second_try", str(missed))
        scenario()


class ByFile(LoadFileScheduling):
    """`--dist loadfile`, except that the test which has ended a worker does not run, and hang, again in the next one."""

    def remove_node(self, node: WorkerController) -> str | None:
        pending = ((tests, name) for tests in self.assigned_work[node].values() for name, is_done in tests.items() if not is_done)
        tests, crashed = next(pending, ({}, None))
        if crashed:
            tests[crashed] = True
        super().remove_node(node)
        return crashed


class Deadlines:
    """All times are seconds. A test with the marker `slow` gets four times `timeout`, and none gets less than three times its `ceiling`."""

    def __init__(self, timeout: float = 900, interval: float = 10) -> None:
        self.timeout, self.interval = timeout, interval
        # While a test runs, pytest redirects the standard error.
        self.stderr = os.dup(sys.stderr.fileno())
        self.second_tries: list[str] = []

    def exit_after(self, seconds: float) -> None:
        faulthandler.dump_traceback_later(seconds + 12 * self.interval, exit=True, file=self.stderr)

    def limit(self, item: pytest.Item) -> Generator[None, None, None]:
        timeout = self.timeout * (4 if item.get_closest_marker("slow") else 1)
        if ceiling := item.get_closest_marker("ceiling"):
            timeout = max(timeout, 3 * ceiling.args[0])
        message, stacks = f"timeout: the test has not ended after {timeout} s", []

        def interrupt(_signal: int, frame: FrameType | None) -> None:
            stacks.append("".join(traceback.format_stack(frame, limit=10)))
            pytest.fail(message)

        signal.signal(signal.SIGALRM, interrupt)
        signal.setitimer(signal.ITIMER_REAL, timeout, self.interval)
        self.exit_after(timeout)
        try:
            yield
        finally:
            signal.setitimer(signal.ITIMER_REAL, 0)
            faulthandler.cancel_dump_traceback_later()
        if stacks:
            pytest.fail(f"{message}, and caught the interruption at\n{stacks[0]}")

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Generator[None, None, None]:
        yield from self.limit(item)

    pytest_runtest_call = pytest_runtest_teardown = pytest_runtest_setup

    def pytest_xdist_make_scheduler(self, config: pytest.Config, log: Producer) -> ByFile | None:
        return ByFile(config, log) if config.option.dist == "loadfile" else None

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        reasons = [" ".join(str(value).split()) for name, value in report.user_properties if name == "second_try"]
        if reasons and report.when == "teardown":
            self.second_tries.append(f"RETRIED {report.nodeid} - {'; '.join(reasons)}")

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for line in self.second_tries:
            terminalreporter.write_line(line)

    @pytest.hookimpl(trylast=True)
    def pytest_unconfigure(self, config: pytest.Config) -> None:
        # Python does not exit while a thread of a test is blocked. A worker waits for the others, and then pytest-xdist ends it.
        if not hasattr(config, "workerinput"):
            self.exit_after(0)
