"""A cluster keeps its store for ever. So a module that switches chat on imports this fixture, and has a cluster of its own."""

from collections.abc import Iterator
from contextlib import contextmanager

import conftest
import pytest

from harness import Cluster


@pytest.fixture(scope="module")
def demo(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    with contextmanager(conftest.demo.__wrapped__)(tmp_path_factory) as cluster:
        yield cluster
