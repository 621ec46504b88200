"""Runs a coroutine so that neither it nor the clean-up of its tasks can wait forever."""

import asyncio
import io
import sys
from collections.abc import Awaitable, Collection, Coroutine
from typing import TypeVar

import pytest

T = TypeVar("T")
#: How long a cancelled task may take to end, seconds.
GRACE = 30


def keep_cancellations() -> None:
    """Before Python 3.12, `asyncio.wait_for` ignores a cancellation that comes together with the result, so a cancelled loop goes on.

    This replaces the function, so that the libraries which the tests use are covered too.
    """
    if sys.version_info >= (3, 12):
        return
    original = asyncio.wait_for

    async def wait_for(fut: Awaitable[T], timeout: float | None) -> T:
        if timeout is not None and timeout <= 0:
            return await original(fut, timeout)
        async with asyncio.timeout(timeout):
            return await fut

    asyncio.wait_for = wait_for


def stacks(tasks: Collection[asyncio.Task]) -> str:
    text = io.StringIO()
    for task in tasks:
        task.print_stack(file=text)
    return text.getvalue()


def run(coroutine: Coroutine[object, object, T], timeout: float, grace: float = GRACE) -> T:
    """Like `asyncio.run`, but fails the test after `timeout` seconds, or if a task does not end when it is cancelled."""
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)

    def cancel(tasks: set[asyncio.Task]) -> set[asyncio.Task]:
        for task in tasks:
            task.cancel()
        return loop.run_until_complete(asyncio.wait(tasks, timeout=grace))[1] if tasks else tasks

    main = loop.create_task(coroutine)
    try:
        _, late = loop.run_until_complete(asyncio.wait([main], timeout=timeout))
        problem = f"timeout: the test has not ended after {timeout} s\n{stacks(late)}" if late else ""
        # The test first: its own clean-up may need the other tasks.
        cancel(late)
    finally:
        survivors = cancel(asyncio.all_tasks(loop))
        if not survivors:
            loop.run_until_complete(loop.shutdown_asyncgens())
            loop.run_until_complete(loop.shutdown_default_executor())
        asyncio.set_event_loop(None)
        loop.close()
    if survivors:
        problem += f"{len(survivors)} tasks have not ended {grace} s after their cancellation\n{stacks(survivors)}"
    if problem:
        raise pytest.fail.Exception(problem) from (main.exception() if main.done() and not main.cancelled() else None)
    return main.result()
