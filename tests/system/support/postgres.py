"""Debian's PostgreSQL on loopback, with TLS and passwords. It refuses to run as root, so root runs it as `nobody`."""

import os
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from harness import Authority

NOBODY = 65534


class Postgres:
    """A server with the role `xmpp`, which owns its databases and is no superuser. Its certificate is for `localhost` only."""

    def __init__(self, directory: Path, programs: Path, port: int) -> None:
        self.directory, self.programs, self.port = directory, programs, port
        self.password = "hunter2-of-postgres"
        self.authority = Authority(directory)
        certificate, key = self.authority.issue("server", "DNS:localhost")
        if os.getuid() == 0:
            for path in directory, certificate, key:
                os.chown(path, NOBODY, NOBODY)
        # Only the tests use the trusted socket; nodes need TLS and SCRAM. Without a power loss, `fsync` makes no difference to them.
        self.run("initdb", "--no-sync", "--no-locale", "--auth-local=trust", "--auth-host=scram-sha-256", "--username=postgres")
        settings = {"listen_addresses": "127.0.0.1", "port": port, "unix_socket_directories": directory, "fsync": "off", "ssl": "on"}
        settings |= {"ssl_cert_file": certificate, "ssl_key_file": key, "synchronous_commit": "off"}
        (directory / "data/postgresql.auto.conf").write_text("".join(f"{name} = '{value}'\n" for name, value in settings.items()))

    def run(self, program: str, *arguments: str, check: bool = True) -> str:
        user = {"user": NOBODY, "group": NOBODY, "extra_groups": []} if os.getuid() == 0 else {}
        given = {"PGDATA": str(self.directory / "data"), "PGHOST": str(self.directory), "PGPORT": str(self.port), "PGUSER": "postgres"}
        # By these, workers.py finds the server of a crashed worker.
        given |= {name: value for name, value in os.environ.items() if name.startswith("PYTEST_XDIST_")}
        command = [self.programs / program, *arguments]
        done = subprocess.run(command, cwd=self.directory, env=given, capture_output=True, text=True, timeout=120, **user)
        assert done.returncode == 0 or not check, done.stderr
        return done.stdout.strip()

    def start(self) -> None:
        self.run("pg_ctl", "start", "--log=log")

    def crash(self) -> None:
        self.run("pg_ctl", "stop", "--mode=immediate", check=False)

    def sql(self, statement: str, database: str = "postgres") -> str:
        return self.run("psql", "--no-psqlrc", "--tuples-only", "--no-align", "--dbname", database, "--command", statement)

    def create(self, database: str) -> str:
        """An empty database; returns its URL."""
        self.sql(f"CREATE DATABASE {database} OWNER xmpp")
        return self.url(database)

    def url(self, database: str, host: str = "localhost") -> str:
        return f"postgresql://xmpp:{self.password}@{host}:{self.port}/{database}"


@contextmanager
def postgres(port: int) -> Iterator[Postgres]:
    found = sorted(Path("/usr/lib/postgresql").glob("*/bin/initdb")) or [shutil.which("initdb")]
    if found[-1] is None:
        pytest.skip("postgresql is not installed")
    with tempfile.TemporaryDirectory(prefix="postgres-", dir="/tmp") as directory:
        server = Postgres(Path(directory), Path(found[-1]).resolve().parent, port)
        try:
            server.start()
            server.sql(f"CREATE ROLE xmpp LOGIN PASSWORD '{server.password}'")
            yield server
        finally:
            server.crash()
