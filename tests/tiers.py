"""A pytest plugin that selects tests by tier, and gives each the JUnit property `tier`.

A test with the marker `slow` is in the tier `slow`. Any other test is in the part for which rotation.toml lists it, or else in `core`.
XMPP_PARTS names the tiers to run, as in `core,2`; by default, the core and all four parts run. It does not affect slow tests, which
each suite selects by their marker.
"""

import os
import tomllib
from pathlib import Path

import pytest

ROTATION = Path(__file__).with_name("rotation.toml")
PARTS = ("1", "2", "3", "4")
ALL = frozenset({"core", *PARTS})


def selected() -> frozenset[str]:
    value = os.environ.get("XMPP_PARTS")
    if value is None:
        return ALL

    names = frozenset(name.strip() for name in value.split(","))
    if not names <= ALL:
        raise pytest.UsageError(f"XMPP_PARTS={value!r}: expected a comma-separated list of core, 1, 2, 3 and 4, such as core,2")
    return names


def names_of(item: pytest.Item) -> set[str]:
    """The entries that match a test: its file, its function, and its function with parameters."""
    return {item.nodeid.partition("::")[0], item.nodeid.partition("[")[0], item.nodeid}


class Tiers:
    """`suite` is the name of a table in the rotation file."""

    def __init__(self, suite: str, rotation: Path = ROTATION) -> None:
        self.rotation = rotation
        self.selected = selected() | {"slow"}

        lists = tomllib.loads(rotation.read_text())[suite]
        if lists.keys() != set(PARTS):
            raise pytest.UsageError(f"{rotation}: [{suite}] must have exactly the keys 1, 2, 3 and 4")
        self.entries = [(entry, part) for part in PARTS for entry in lists[part]]

    # The entries are checked before `-m` removes tests.
    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, config: pytest.Config, items: list[pytest.Item]) -> None:
        errors = [f"{entry} matches no test, or only slow ones" for entry in self.unmatched(config, items)]
        kept, deselected = [], []
        for item in items:
            names = names_of(item)
            parts = [part for entry, part in self.entries if entry in names] or ["core"]
            if len(parts) > 1:
                errors.append(f"{item.nodeid} is listed more than once, in parts {' and '.join(parts)}")

            tier = "slow" if item.get_closest_marker("slow") else parts[0]
            item.user_properties.append(("tier", tier))
            (kept if tier in self.selected else deselected).append(item)

        if errors:
            # pytest-xdist would show an exception as a crashed worker.
            config.hook.pytest_collectreport(report=pytest.CollectReport(self.rotation.name, "failed", "\n".join(errors), []))
            kept.clear()

        config.hook.pytest_deselected(items=deselected)
        items[:] = kept

    def unmatched(self, config: pytest.Config, items: list[pytest.Item]) -> list[str]:
        # A run of chosen tests does not collect the others, or gives them other parameters.
        is_filtered = any(config.getoption(option, None) for option in ("keyword", "lf", "ignore", "ignore_glob"))
        if is_filtered or not all(Path(argument).is_dir() for argument in config.args):
            return []

        known = {name for item in items if not item.get_closest_marker("slow") for name in names_of(item)}
        folders = [Path(argument).resolve() for argument in config.args]
        collected = [entry for entry, _ in self.entries if any((config.rootpath / entry).resolve().is_relative_to(it) for it in folders)]
        return [entry for entry in collected if entry not in known]
