"""Reads the Rust source of the shipped programs, without tests and comments, for the checks in this folder."""

import re
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
FOR_TESTS = re.compile(r"(^|/)(tests|testing|simulation|suite|test_\w+|\w+_tests)(/|$)")


def files(folder: str) -> Iterator[tuple[str, str]]:
    """The path of each file of a folder and of its module's own file, without `.rs`, and its code."""
    own = ROOT.glob(f"{folder}.rs")
    for file in sorted([*own, *ROOT.glob(f"{folder}/**/*.rs")]):
        path = str(file.relative_to(ROOT).with_suffix(""))
        if not FOR_TESTS.search(path):
            yield path, code(file.read_text())


def code(source: str) -> str:
    before_tests = re.split(r"#\[cfg\(test\)\]\n(?:pub\S* )?mod \w+ \{", source)[0]
    return "\n".join(line for line in before_tests.splitlines() if not line.lstrip().startswith("//"))


def is_below(path: str, folders: list[str]) -> bool:
    return any(f"{path}/".startswith(f"{folder}/") for folder in folders)
