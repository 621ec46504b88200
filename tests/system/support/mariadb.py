"""Debian's MariaDB on loopback, with one database `ejabberd`. It checks no passwords."""

import getpass
import subprocess
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from foreign import need
from former_servers import servers


@contextmanager
def mariadb(port: int, schema: Path) -> Iterator[Callable[[Path], object]]:
    """Gives a function that writes its dump to a file."""
    need("mariadbd", "mariadb-install-db", "mariadb-dump")
    with tempfile.TemporaryDirectory(prefix="mariadb-") as directory:
        settings = ["--no-defaults", f"--datadir={directory}/data", f"--user={getpass.getuser()}", "--skip-name-resolve"]
        socket = f"--socket={directory}/socket"
        subprocess.run(["mariadb-install-db", *settings], capture_output=True, check=True)
        # Only ejabberd connects. Our programs read a dump, which is the same with any grants.
        settings += [socket, "--bind-address=127.0.0.1", f"--port={port}", "--skip-grant-tables"]
        with servers.process("mariadbd", *settings, ready=lambda: servers.listens(port), log=Path(directory) / "log"):
            statements = f"CREATE DATABASE ejabberd; USE ejabberd;\n{schema.read_text()}"
            subprocess.run(["mariadb", "--no-defaults", socket], input=statements, text=True, check=True)
            yield lambda to: subprocess.run(["mariadb-dump", "--no-defaults", socket, f"--result-file={to}", "ejabberd"], check=True)
