"""Runs a coroutine so that neither it nor the clean-up of its tasks can wait forever."""

import asyncio
import io
from collections.abc import Collection, Coroutine

import pytest

#: How long a cancelled task may take to end, seconds.
GRACE = 30


def stacks(tasks: Collection[asyncio.Task]) -> str:
    text = io.StringIO()
    for task in tasks:
        task.print_stack(file=text)
    return text.getvalue()


def run[T](coroutine: Coroutine[object, object, T], timeout: float, grace: float = GRACE) -> T:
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
