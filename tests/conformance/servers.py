"""Starts this server, Prosody and ejabberd on loopback, each with two components."""

import json
import os
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from wire import Component, Server

DOMAIN = "example.test"
ONE, TWO = Component(f"one.{DOMAIN}", "first secret"), Component(f"two.{DOMAIN}", "second secret")
#: Seconds until a server must be there.
START = 120


def free_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as server:
        # In TIME_WAIT, the port is given to nobody else for a minute, and a server can still listen on it.
        with socket.create_connection(server.getsockname()):
            server.accept()[0].close()
        return server.getsockname()[1]


@contextmanager
def process(*command: object, ready: Callable[[], bool], log: Path, env: dict | None = None) -> Iterator[None]:
    with log.open("wb") as output:
        started = subprocess.Popen([str(part) for part in command], stdout=output, stderr=output, env=env)
    try:
        deadline = time.monotonic() + START
        while not ready():
            if started.poll() is not None or time.monotonic() > deadline:
                raise SystemExit(f"{command[0]}: {log.read_text()[-2000:]}")
            time.sleep(0.1)
        yield
    finally:
        started.terminate()
        try:
            started.wait(30)
        except subprocess.TimeoutExpired:
            started.kill()
            started.wait()


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def ours(directory: Path, binaries: Path) -> Iterator[Server]:
    run = directory / "run"
    # Ports must stay below 32768, from where Linux gives them to outgoing connections.
    offset = free_port() % 100 * 100 + 10000
    command = [binaries / "xmpp", "demo", "--dir", run, "--rate", "0", "--port-offset", offset, "-o", "json"]
    with process(*command, ready=(run / "demo.json").exists, log=directory / "log"):
        manifest = json.loads((run / "demo.json").read_text())
        secrets = {bridge["name"]: bridge["secret"] for bridge in manifest["bridges"]}
        one, two = (Component(f"{name}.{manifest['domain']}", secrets[name]) for name in ("spare1", "spare2"))
        host, port = manifest["nodes"][0]["component"].rsplit(":", 1)
        yield Server(host, int(port), manifest["domain"], one, two, manifest["ca"])


@contextmanager
def prosody(directory: Path, _: Path, settings: str = "", hosts: str = "", ports: tuple[int, ...] = ()) -> Iterator[Server]:
    """`settings` are further global ones, which open `ports`. `hosts` follows the line of the domain."""
    port = free_port()
    components = "".join(f'Component "{one.name}"\ncomponent_secret = "{one.secret}"\n' for one in (ONE, TWO))
    (directory / "prosody.cfg.lua").write_text(
        f'run_as_root = true\ndata_path = "{directory}"\npidfile = "{directory}/pid"\nlog = {{ info = "{directory}/prosody.log" }}\n'
        f'interfaces = {{ "127.0.0.1" }}\nc2s_ports = {{}}\ns2s_ports = {{}}\ncomponent_ports = {{ {port} }}\n'
        f'modules_enabled = {{ "disco"; "ping"; "version" }}\n{settings}VirtualHost "{DOMAIN}"\n{hosts}{components}'
    )
    command = ["prosody", "-F", "--config", directory / "prosody.cfg.lua"]
    with process(*command, ready=lambda: all(map(listens, (port, *ports))), log=directory / "log"):
        yield Server("127.0.0.1", port, DOMAIN, ONE, TWO)


@contextmanager
def ejabberd(directory: Path, _: Path, settings: dict | None = None, prepare: str = "ok") -> Iterator[Server]:
    """`settings` are added to its configuration, and it evaluates `prepare` when it has started."""
    port, settings, log = free_port(), dict(settings or {}), directory / "log"
    hosts = {one.name: {"password": one.secret} for one in (ONE, TWO)}
    service = {"module": "ejabberd_service", "ip": "127.0.0.1", "port": port, "global_routes": False, "hosts": hosts}
    settings["listen"] = [service, *settings.get("listen", [])]
    settings["modules"] = {"mod_disco": {}, "mod_ping": {}} | settings.get("modules", {})
    # It would ask other hosts for certificates, and for the servers of other domains.
    settings |= {"hosts": [DOMAIN], "loglevel": "error", "acme": {"auto": False}, "s2s_access": "none"}
    (directory / "ejabberd.yml").write_text(json.dumps(settings, indent=1))
    library = next(Path("/usr/lib").glob("**/ejabberd-*/ebin")).parent.parent
    env = {
        **os.environ,
        "EJABBERD_CONFIG_PATH": str(directory / "ejabberd.yml"),
        "EJABBERD_LOG_PATH": str(directory / "ejabberd.log"),
        "SPOOL_DIR": str(directory),
        "ERL_LIBS": str(library),
        "HOME": str(directory),
        "ERL_CRASH_DUMP": "/dev/null",
    }
    start = f'{{ok, _}} = application:ensure_all_started(ejabberd), {prepare}, io:put_chars("is prepared").'
    command = ["erl", "-noinput", "-mnesia", "dir", f'"{directory}/mnesia"', "-eval", start]
    with process(*command, ready=lambda: "is prepared" in log.read_text() and listens(port), log=log, env=env):
        yield Server("127.0.0.1", port, DOMAIN, ONE, TWO)
