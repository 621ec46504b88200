"""Waits for conditions. No test sleeps to let something happen."""

import asyncio
import subprocess
import time
from collections.abc import Callable

#: The default timeout of a wait, seconds.
CEILING = 10.0
#: The shortest pause between two checks of a condition, seconds.
LOOK = 0.02


def _check[T](condition: Callable[[], T], what: str, began: float, within: float) -> T | None:
    try:
        value, reason = condition(), ""
    # A future cannot carry the StopIteration of a `next` that finds nothing yet: it would never be done.
    except (OSError, LookupError, StopIteration, ValueError, subprocess.SubprocessError, AssertionError) as error:
        value, reason = None, f" ({error})"
    assert value or time.monotonic() - began < within, f"{what}: not within {within} s{reason}"
    return value


def _pause(began: float) -> float:
    """Many conditions start a process, so a long wait checks less often, and leaves the CPU to other tests."""
    return min(max(LOOK, (time.monotonic() - began) / 10), 0.3)


def wait_until[T](condition: Callable[[], T], what: str, within: float = 3 * CEILING) -> T:
    """Waits until `condition()` is true, and returns its value. It may raise until then."""
    began = time.monotonic()
    while not (value := _check(condition, what, began, within)):
        time.sleep(_pause(began))
    return value


async def eventually[T](condition: Callable[[], T], what: str, within: float = CEILING) -> T:
    """Like `wait_until`, but checks in a thread, so that streams answer pings meanwhile."""
    began = time.monotonic()
    while not (value := await asyncio.to_thread(_check, condition, what, began, within)):
        await asyncio.sleep(_pause(began))
    return value
