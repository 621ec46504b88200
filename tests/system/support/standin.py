"""Runs pytest on stand-in tests, to test the plugins of the suites."""

import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from xml.etree import ElementTree

TESTS = Path(__file__).resolve().parents[2]


@dataclass(frozen=True)
class Result:
    code: int
    output: str
    #: The JUnit properties of each test, by its name.
    tests: dict[str, dict[str, str]]


def run_pytest(directory: Path, files: dict[str, str], *arguments: str, **variables: str) -> Result:
    """Writes the files and runs them. The environment is not inherited, because it selects the tests of the outer run."""
    for name, text in files.items():
        (directory / name).write_text(text)

    path = os.pathsep.join(str(TESTS / it) for it in (".", "system", "system/support", "k8s/stories"))
    environment = {"PATH": os.environ["PATH"], "PYTHONPATH": path, "PYTHONDONTWRITEBYTECODE": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    report = directory / "junit.xml"
    command = [sys.executable, "-m", "pytest", "-p", "xdist.plugin", "--assert=plain", f"--junitxml={report}", *arguments]
    done = subprocess.run(command, cwd=directory, env=environment | variables, capture_output=True, text=True, timeout=100)

    cases = ElementTree.parse(report).iter("testcase") if report.exists() else ()
    tests = {case.get("name"): {it.get("name"): it.get("value") for it in case.iter("property")} for case in cases}
    return Result(done.returncode, done.stdout + done.stderr, tests)
