"""A pytest plugin for all suites: setup, call and teardown of each test have a timeout, and a test that reaches it fails.

The timeout is a last resort for hangs, and far above what any test needs. It interrupts the test repeatedly, because clean-up code can
hang too. If that does not end the test, pytest prints the stack of each thread and exits with 1.
"""

import faulthandler
import os
import signal
import sys
import traceback
from collections.abc import Generator
from types import FrameType

import pytest


class Deadlines:
    """All times are seconds. A test with the marker `slow` gets four times `timeout`, and none gets less than three times its `ceiling`."""

    def __init__(self, timeout: float = 900, interval: float = 10) -> None:
        self.timeout, self.interval = timeout, interval
        # While a test runs, pytest redirects the standard error.
        self.stderr = os.dup(sys.stderr.fileno())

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

    @pytest.hookimpl(trylast=True)
    def pytest_unconfigure(self) -> None:
        # Python does not exit while a thread of a test is blocked.
        self.exit_after(0)
