"""The seeds of generated tests. `make seeds` runs each test that has the decorator `seeded`."""

import os
from collections.abc import Sequence

import pytest


def chosen(usual: Sequence[int | None]) -> Sequence[int | None]:
    """The seeds in XMPP_SEEDS, such as `100..150`, or else the usual ones."""
    if "XMPP_SEEDS" not in os.environ:
        return usual
    start, end = os.environ["XMPP_SEEDS"].split("..")
    return range(int(start), int(end))


def seeded(usual: Sequence[int | None]) -> pytest.MarkDecorator:
    """Runs a test with each chosen seed as its argument `seed`."""
    return pytest.mark.parametrize("seed", chosen(usual))
