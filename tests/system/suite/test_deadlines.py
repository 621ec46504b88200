"""No test can hang: whatever waits forever is ended, and counts as failed."""

import asyncio
import os
import subprocess
import sys
from contextlib import suppress
from pathlib import Path

import pytest

import bounded
from harness import wait_until

HANGS = """
import signal, subprocess, time
import pytest

@pytest.fixture
def hangs_afterwards():
    yield
    time.sleep(600)

def test_body_and_clean_up():
    try:
        time.sleep(600)
    finally:
        time.sleep(600)

def test_catches_the_interruption():
    try:
        time.sleep(600)
    except BaseException:
        pass

def test_teardown(hangs_afterwards):
    pass

def test_cannot_be_interrupted():
    signal.signal(signal.SIGALRM, signal.SIG_IGN)
    with open("children", "a") as file:
        print(subprocess.Popen(["sleep", "100"]).pid, file=file)
    time.sleep(600)

@pytest.mark.ceiling(20)
def test_last(record_property):
    with open("children", "a") as file:
        print(subprocess.Popen(["sleep", "100"]).pid, file=file)
    record_property("second_try", "a reason")
"""
CONFTEST = """
from deadlines import Deadlines
from workers import pytest_testnodedown

def pytest_configure(config):
    config.pluginmanager.register(Deadlines(timeout=1, interval=0.3))
"""


@pytest.mark.parametrize(("awaits", "expected"), [(True, "the test has not ended"), (False, "after their cancellation")])
def test_a_task_that_ignores_its_cancellation_fails_the_test(awaits: bool, expected: str) -> None:
    async def stubborn() -> None:
        while True:
            with suppress(asyncio.CancelledError):
                await asyncio.sleep(600)

    async def test() -> None:
        task = asyncio.create_task(stubborn())
        await (task if awaits else asyncio.sleep(0))

    with pytest.raises(pytest.fail.Exception, match=f"(?s){expected}.*stubborn"):
        bounded.run(test(), timeout=0.1 if awaits else 60, grace=0.1)


def test_a_test_that_blocks_fails_and_the_next_one_runs(tmp_path: Path) -> None:
    (tmp_path / "test_hangs.py").write_text(HANGS)
    (tmp_path / "conftest.py").write_text(CONFTEST)
    path = os.pathsep.join(sys.path)
    environment = os.environ | {"PYTHONPATH": path, "PYTEST_ADDOPTS": "", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-p", "xdist.plugin", "-n", "1", "--dist", "loadfile", "-rA"]
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True, timeout=100, check=False)
    assert done.returncode == 1, done
    for outcome, test in [
        ("FAILED", "body_and_clean_up"),
        ("FAILED", "catches_the_interruption"),
        ("ERROR", "teardown"),
        ("FAILED", "cannot_be_interrupted"),
        ("PASSED", "last"),
        ("RETRIED", "last - a reason"),
    ]:
        assert done.stdout.count(f"\n{outcome} test_hangs.py::test_{test}") == 1, done.stdout
    assert "in test_cannot_be_interrupted" in done.stderr, done
    children = (tmp_path / "children").read_text().split()
    assert len(children) == 2
    wait_until(lambda: not any(Path(f"/proc/{it}/exe").exists() for it in children), "the processes that tests have left behind are killed")
