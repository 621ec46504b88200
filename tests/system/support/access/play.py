"""Plays a sequence on a new node and on the model, and shortens it if they differ."""

import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

from . import expected, observed
from .model import Model
from .state import Inapplicable
from .world import World


@dataclass(frozen=True)
class Failure:
    steps: list[str]
    #: Facts after the last step, each of which begins with `unexpected` or `missing`.
    differences: set[str]

    def __str__(self) -> str:
        return "\n  ".join([f"XMPP_ACCESS_STEPS='{'; '.join(self.steps)}'", *sorted(self.differences)])


def play(binaries: Path, steps: list[str], only_at_end: bool = False) -> Failure | None:
    """Compares after each step, or only after the last one, and stops at the first difference."""
    model, taken = Model(), []
    with ExitStack() as stack:
        world = World(binaries, model, stack)
        for number, step in enumerate(steps, 1):
            try:
                wanted = {f"the step: {model.take(step) or 'done'}"}
            except Inapplicable:
                continue
            taken.append(step)

            try:
                found = {f"the step: {world.take(step) or 'done'}"}
                if only_at_end and number < len(steps):
                    continue
                wanted.update(expected.facts(model))
                found.update(observed.facts(world))
            except Exception as error:
                error.add_note(str(Failure(taken, set())))
                raise

            if found != wanted:
                return Failure(taken, {f"unexpected: {it}" for it in found - wanted} | {f"missing: {it}" for it in wanted - found})
    return None


def shorten(binaries: Path, failure: Failure, seconds: float) -> Failure:
    """Omits ever smaller runs of steps, as long as one of the differences remains and there is time."""
    deadline, size = time.monotonic() + seconds, len(failure.steps)
    while size := size // 2:
        end = len(failure.steps) - 1
        while end > 0 and time.monotonic() < deadline:
            start = max(end - size, 0)
            # After a difference that nobody has compared, a step may be impossible on the node.
            with suppress(AssertionError, ValueError):
                shorter = play(binaries, failure.steps[:start] + failure.steps[end:], only_at_end=True)
                if shorter and shorter.differences & failure.differences:
                    failure = shorter
            end = min(start, len(failure.steps) - 1)
    return failure
