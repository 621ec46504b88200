"""The plugins that select and measure the tiers of both Python suites."""

from pathlib import Path
from unittest.mock import Mock

import pytest

import judges
from standin import Result, run_pytest

FILES = {
    "conftest.py": """
from tiers import Tiers

def pytest_configure(config):
    config.pluginmanager.register(Tiers("suite", config.rootpath / "rotation.toml"))
""",
    "test_a.py": """
import pytest

def test_file(): pass

@pytest.mark.slow
def test_slow(): pass
""",
    "test_b.py": """
import pytest

def test_function(): pass

@pytest.mark.parametrize("seed", [1, 10])
def test_seed(seed): pass
""",
}
TIERS = {"test_file": "1", "test_slow": "slow", "test_function": "2", "test_seed[1]": "3", "test_seed[10]": "core"}

MEASURED = """
import time
from cpu_shares import CpuShares
from exclusive import Exclusive

def clock():
    now = time.monotonic()
    with open("readings", "a") as file:
        print(now, file=file)
    return now

def pytest_sessionstart(session):
    session.config.pluginmanager.register(Exclusive("alone", lock=__file__))
    if not hasattr(session.config, "workerinput"):
        session.config.pluginmanager.register(CpuShares(clock))
"""
STORY = """
import time, pytest

@pytest.mark.{name}
def test_{name}(record_property):
    record_property("began", time.monotonic())
    time.sleep(0.5)
    record_property("ended", time.monotonic())
"""


def run(directory: Path, *arguments: str, fourth: tuple[str, ...] = (), **variables: str) -> Result:
    rotation = f"[suite]\n1 = ['test_a.py']\n2 = ['test_b.py::test_function']\n3 = ['test_b.py::test_seed[1]']\n4 = {list(fourth)}"
    return run_pytest(directory, FILES | {"rotation.toml": rotation}, *arguments, **variables)


def test_all_tiers_run_by_default_and_are_reported(tmp_path: Path) -> None:
    result = run(tmp_path, "-n", "1")

    assert {name: properties["tier"] for name, properties in result.tests.items()} == TIERS


@pytest.mark.parametrize("parts", ["1", "core,2"])
def test_other_tiers_are_deselected(tmp_path: Path, parts: str) -> None:
    result = run(tmp_path, "-m", "not slow", XMPP_PARTS=parts)

    assert result.tests.keys() == {name for name, tier in TIERS.items() if tier in parts.split(",")}


def test_a_single_test_runs_although_other_entries_match_nothing(tmp_path: Path) -> None:
    assert run(tmp_path, "test_b.py::test_function").code == 0


def test_a_folder_is_checked_only_against_its_own_entries(tmp_path: Path) -> None:
    (tmp_path / "pytest.ini").touch()
    (tmp_path / "area").mkdir()
    (tmp_path / "area/test_c.py").write_text("def test_in_area(): pass")

    assert run(tmp_path, "area").tests.keys() == {"test_in_area"}
    assert "area/test_gone.py matches no test" in run(tmp_path, "area", fourth=("area/test_gone.py",)).output


@pytest.mark.parametrize("parts", ["", "core,5"])
def test_an_unknown_tier_is_an_error(tmp_path: Path, parts: str) -> None:
    result = run(tmp_path, XMPP_PARTS=parts)

    assert result.code == pytest.ExitCode.USAGE_ERROR and "such as core,2" in result.output


def test_stale_and_duplicate_entries_fail_a_run_of_any_tier(tmp_path: Path) -> None:
    result = run(tmp_path, "-n", "1", fourth=("test_gone.py", "test_b.py::test_seed[2]", "test_a.py::test_file"), XMPP_PARTS="core")

    assert result.code == pytest.ExitCode.TESTS_FAILED, result.output
    assert "test_gone.py matches no test" in result.output
    assert "test_b.py::test_seed[2] matches no test" in result.output
    assert "test_a.py::test_file is listed more than once, in parts 1 and 4" in result.output


@pytest.mark.parametrize(("parts", "markers"), [("core,1", "not slow"), ("core,1,2,3,4", "")])
def test_another_selection_does_not_write_the_page(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, parts: str, markers: str) -> None:
    monkeypatch.setenv("XMPP_WRITE_DOCUMENTS", "1")
    monkeypatch.setenv("XMPP_PARTS", parts)
    monkeypatch.setattr(judges, "PAGE", tmp_path / "interop.md")
    session = Mock(config=Mock(["option"], option=Mock(keyword="", markexpr=markers)), testscollected=0, exitstatus=0)

    judges.Table().pytest_sessionfinish(session, 0)

    assert session.exitstatus == 0 and not judges.PAGE.exists()


def test_cpu_shares_add_up_and_an_exclusive_file_runs_alone(tmp_path: Path) -> None:
    files = {f"test_{name}.py": STORY.format(name=name) for name in ("alone", "one", "two")}

    result = run_pytest(tmp_path, files | {"conftest.py": MEASURED}, "-n", "3", "--dist", "loadfile")
    assert result.code == 0, result.output

    first, *_, last = map(float, (tmp_path / "readings").read_text().split())
    assert sum(float(it["cpu"]) for it in result.tests.values()) == pytest.approx(last - first, abs=0.02)

    alone = result.tests.pop("test_alone")
    assert all(float(it["ended"]) < float(alone["began"]) or float(alone["ended"]) < float(it["began"]) for it in result.tests.values())
