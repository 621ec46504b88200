"""Gives each test a timeout."""

import sys
from pathlib import Path

import pytest

sys.path.insert(0, str(Path(__file__).parents[1]))

from deadlines import Deadlines  # noqa: E402


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Deadlines())
