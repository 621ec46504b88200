"""docs/reference/commands.md is generated from the help of the programs. `make fix` writes it."""

import subprocess
from pathlib import Path

from conftest import binaries

SCRIPT = Path(__file__).resolve().parents[3] / "scripts/docs/command-reference"


def test_the_reference_of_commands_is_up_to_date() -> None:
    done = subprocess.run([SCRIPT, "--check", binaries()], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
