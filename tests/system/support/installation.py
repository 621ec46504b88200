"""A node that `xmpp init` has made and `xmpp enable` runs, with the programs of a release or of this build."""

import http.client
import json
import os
import shlex
import socket
import subprocess
import tomllib
from contextlib import closing
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Self

from harness import CEILING, DOMAIN, wait_until

#: The commit of the last release.
LAST_RELEASE = "3b86bc4"


def last_release() -> Path:
    """The folder with the programs of the last release, which are built if they are missing."""
    return Path(subprocess.check_output(["scripts/test/releases"], cwd=Path(__file__).parents[3], text=True).strip()) / LAST_RELEASE


@dataclass
class Installation:
    """`with` creates the cluster, and stops the node at its end. Commands run in the parent of `directory`."""

    programs: Path
    directory: Path
    port_offset: int
    #: `jitsi listen` ignores the offset, so tests that run it need different addresses.
    address: str = "127.0.0.1"
    name: str = "one"

    def __enter__(self) -> Self:
        self.printed(f"init {DOMAIN} --name {self.name} --listen {self.address} --port-offset {self.port_offset}")
        return self

    def __exit__(self, *_: object) -> None:
        self.run("disable")

    def run(self, line: str) -> subprocess.CompletedProcess[str]:
        """Runs `xmpp` as a script does, without a terminal."""
        return subprocess.run(
            [self.programs / "xmpp", "--node", self.directory, *shlex.split(line)],
            cwd=self.directory.parent,
            env=os.environ | {"PATH": f"{self.programs}:{os.environ['PATH']}"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=6 * CEILING,
        )

    def printed(self, line: str) -> str:
        """The output of a command that must succeed."""
        done = self.run(line)
        assert done.returncode == 0, f"xmpp {line}: {done.stdout}{done.stderr}"
        return done.stdout

    def shown(self, line: str) -> dict[str, Any] | list[Any] | None:
        """The JSON that a command prints, whatever its exit code."""
        return json.loads(self.run(f"-o json {line}").stdout or "null")

    def ask(self, request: str, **fields: object) -> dict[str, Any]:
        """The answer of the admin API, or its error."""
        with closing(http.client.HTTPConnection("node")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.settimeout(CEILING)
            connection.sock.connect(str(self.directory / "admin.sock"))
            connection.request("POST", f"/v1/{request}", json.dumps(fields))
            return json.load(connection.getresponse())

    def configuration(self) -> dict[str, Any]:
        return tomllib.loads((self.directory / "node.toml").read_text())

    def restart(self, programs: Path | None = None) -> None:
        """Stops the node, starts it with these programs or the same ones, and waits until it is ready."""
        self.printed("disable")
        self.programs = programs or self.programs
        self.printed("enable")
        self.wait_until_ready()

    def wait_until_ready(self) -> None:
        wait_until(lambda: self.ask("status")["ready"]["ok"], "the node is ready")

    def set_up_jitsi(self) -> None:
        (self.directory.parent / "password").write_text("correct horse\n")
        self.printed("jitsi listen 127.0.0.50")
        self.restart()
        self.printed("jitsi setup --domain meet.test --passwords --guests --jicofo-password-file password --jvb-password-file password")
