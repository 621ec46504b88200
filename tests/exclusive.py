"""A pytest plugin that runs some test files while all other workers of pytest-xdist wait."""

import fcntl
import os
from collections.abc import Generator

import pytest


class Exclusive:
    """A file runs alone if one of its selected tests has `marker`. The workers lock the existing file `lock`."""

    def __init__(self, marker: str, lock: str | os.PathLike) -> None:
        self.marker = marker
        self.lock = os.open(lock, os.O_RDONLY)

    def pytest_collection_finish(self, session: pytest.Session) -> None:
        self.files = {item.path for item in session.items if item.get_closest_marker(self.marker)}

    # In a fixture, the wait would count towards the test's timeout, duration and CPU time.
    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item, nextitem: pytest.Item | None) -> Generator[None, object, object]:
        fcntl.flock(self.lock, fcntl.LOCK_EX if item.path in self.files else fcntl.LOCK_SH)
        try:
            return (yield)
        finally:
            if nextitem is None or nextitem.path != item.path:
                fcntl.flock(self.lock, fcntl.LOCK_UN)
