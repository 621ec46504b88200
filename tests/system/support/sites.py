"""XMPP servers on the closed `Internet`: a cluster of ours, Prosody and ejabberd. All have rooms, archives and PEP, and the same users."""

import json
import os
import signal
import subprocess
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from itertools import count
from pathlib import Path
from typing import ClassVar

from authority import Authority
from foreign import need
from hosts import Host
from internet import Internet
from waiting import CEILING, wait_until

PASSWORD = "correct horse battery"
#: The ports for other servers.
STARTTLS, DIRECT = S2S = (5269, 5270)
CLIENTS, COMPONENTS = 5221, 5347
#: The numbers of `user0` and so on. All tests of a process share them.
NUMBERS = count()
#: ejabberd gets its users when it starts: those whose numbers are taken, and so many more.
SPARE_USERS = 200
Pair = tuple[Path, Path]


def records(domain: str, host: Host, service: str = "xmpp-server") -> list[str]:
    """The SRV record of a domain, whose target is in no certificate."""
    target, port = f"{host.name}.hosting.test.", DIRECT if service == "xmpps-server" else STARTTLS
    return [f"_{service}._tcp.{domain}. SRV 0 0 {port} {target}", f"{target} {'AAAA' if ':' in host.address else 'A'} {host.address}"]


class Site:
    """A server with the domains `domain` and `rooms`."""

    #: Those whose network exists.
    existing: ClassVar[list["Site"]] = []

    def __init__(self, internet: Internet, domain: str, hosts: list[Host]) -> None:
        self.internet, self.domain, self.rooms, self.hosts = internet, domain, f"conference.{domain}", hosts
        self.ca = internet.ca
        Site.existing.append(self)
        internet.stack.callback(Site.existing.remove, self)

    def add_user(self, name: str, domain: str) -> None:
        raise NotImplementedError

    def logs(self) -> list[Path]:
        raise NotImplementedError


def recent_logs() -> list[tuple[str, str]]:
    """The name and the last lines of each log of the existing servers."""
    logs = [log for site in Site.existing for log in site.logs() if log.exists()]
    return [(str(log), "\n".join(log.read_text(errors="replace").splitlines()[-40:])) for log in logs]


class Ours(Site):
    """A cluster as `xmpp init` and `xmpp join` make it, with a public certificate. Federation is off."""

    def __init__(self, internet: Internet, binaries: Path, domain: str, size: int = 3, client_usage: bool = True) -> None:
        super().__init__(internet, domain, [internet.host(f"{domain.partition('.')[0]}{number + 1}") for number in range(size)])
        self.program, self.down = binaries / "xmpp", set()
        internet.stack.callback(self._end)
        certificate, key = internet.certificate(domain, self.rooms, f"chat.{domain}", f"pubsub.{domain}", client_usage=client_usage)
        printed = self.text("init", domain, "--certificate-file", certificate, "--key-file", key)
        (invitation,) = (line.split()[2] for line in printed.splitlines() if line.startswith("xmpp join "))
        for host in self.hosts[1:]:
            self.text("join", invitation, on=host)
        self.publish()

    def run(self, *words: object, on: Host | None = None, given: str = "") -> subprocess.CompletedProcess:
        """Runs `xmpp`, by default on the first host that is up."""
        return (on or self.up()[0]).run(self.program, *words, given=given, within=9 * CEILING)

    def text(self, *words: object, on: Host | None = None, given: str = "") -> str:
        done = self.run(*words, on=on, given=given)
        assert done.returncode == 0, f"xmpp {words}: {done.stdout}{done.stderr}"
        return done.stdout

    def xmpp(self, *words: object, on: Host | None = None) -> dict:
        return json.loads(self.text("-o", "json", *words, on=on))

    def zone(self) -> list[str]:
        return [line for line in self.text("cluster", "dns").splitlines() if " IN " in line]

    def publish(self) -> None:
        self.internet.publish(self.domain, self.zone())

    def up(self) -> list[Host]:
        return [host for host in self.hosts if host not in self.down]

    def add_user(self, name: str, domain: str) -> None:
        self.text("user", "add", f"{name}@{domain}", given=PASSWORD)

    def logs(self) -> list[Path]:
        optional = [log for host in self.hosts for log in host.directory.glob("keepalived.log")]
        return [host.directory / "log/xmpp-node.log" for host in self.hosts] + optional

    @staticmethod
    def pid(host: Host) -> int:
        return int((host.directory / "state/lock").read_text())

    def kill(self, host: Host) -> None:
        os.kill(self.pid(host), signal.SIGKILL)
        self.down.add(host)

    def restart(self, host: Host) -> None:
        """A planned stop, as for an upgrade."""
        self.text("disable", on=host)
        self.text("enable", on=host)
        wait_until(lambda: self.text("status", on=host), f"{host.name} is ready")

    def whole(self) -> None:
        """Starts the nodes that are down, and waits until all are ready."""
        with ThreadPoolExecutor() as threads:
            list(threads.map(lambda host: wait_until(lambda: self.text("enable", on=host) is not None, f"{host.name} starts"), self.down))
        self.down.clear()
        for host in self.hosts:
            wait_until(lambda: self.text("status", on=host), f"{host.name} is ready")

    def _end(self) -> None:
        for host in self.hosts:
            with suppress(OSError, ValueError):
                # The ID of a process that has ended may belong to another one now.
                if os.path.samefile(f"/proc/{self.pid(host)}/ns/net", f"/proc/{host.pid}/ns/net"):
                    self.kill(host)


class Peer(Site):
    """Another server on one host. It starts in the background: call `ready`.

    `more` has further domains with their certificates, for which the caller publishes records. `root` is a directory with unpacked
    Debian packages, which replace the installed ones.
    """

    def __init__(self, internet: Internet, domain: str, more: dict[str, Pair] | None = None, root: Path | None = None) -> None:
        super().__init__(internet, domain, [internet.host(domain.partition(".")[0])])
        (self.host,), self.root, self.push = self.hosts, root, f"push.{domain}"
        self.directory, self.running = self.host.directory, internet.stack.enter_context(ExitStack())
        self.directory.mkdir()
        self.pairs = {domain: internet.certificate(domain, self.rooms, self.push)} | (more or {})
        self.command = self.configure()
        internet.publish(domain, [line for name in (domain, self.rooms, self.push) for line in records(name, self.host)])
        self.start()

    def configure(self) -> Iterable[object]:
        """Writes the configuration, and returns the command."""
        raise NotImplementedError

    def start(self) -> None:
        self.process = self.running.enter_context(self.host.running(*self.command, log=self.directory / "output"))
        self.running.callback(self.process.kill)

    def kill(self) -> None:
        self.running.close()

    def is_ready(self) -> bool:
        return self.internet.listens(self.host, CLIENTS)

    def ready(self) -> "Peer":
        wait_until(lambda: self.process.poll() is not None or self.is_ready(), f"{self.domain} starts", 12 * CEILING)
        assert self.process.poll() is None, (self.directory / "output").read_text()
        return self

    def logs(self) -> list[Path]:
        return [self.directory / "output"]


class Prosody(Peer):
    """Debian's modules and `s2s_secure_auth`. It accepts a component for the domain `push`.

    It has no rate limits, like any Prosody without `mod_limits`. `ThrottlingProsody` has those of Debian's configuration.
    """

    more_modules = ""

    def configure(self) -> Iterable[object]:
        need("prosody")
        tls = {domain: f'ssl = {{ certificate = "{pair[0]}"; key = "{pair[1]}" }}' for domain, pair in self.pairs.items()}
        own, config = tls[self.domain], self.directory / "prosody.cfg.lua"
        hosts = "".join(f'VirtualHost "{domain}"\n{line}\ns2s_direct_tls_{line}\n' for domain, line in tls.items())
        config.write_text(f"""
run_as_root = true
data_path = "{self.directory}"
certificates = "{self.directory}"
log = {{ {os.environ.get("XMPP_PEER_LOG", "info")} = "*console" }}
network_settings = {{ nagle = false }}
interfaces = {{ "{self.host.address}" }}
component_interfaces = {{ "{self.host.address}" }}
c2s_ports = {{}}
c2s_direct_tls_ports = {{ {CLIENTS} }}
s2s_direct_tls_ports = {{ {DIRECT} }}
c2s_direct_tls_{own}
s2s_direct_tls_{own}
s2s_secure_auth = true
bounce_blocked_messages = true
authentication = "internal_plain"
storage_archive_item_limit = 100000
storage = {{ archive = "memory"; muc_log = "memory" }}
modules_enabled = {{ "blocklist"; "carbons"; "dialback"; "disco"; "mam"; "pep"; "ping"; "roster"; "saslauth"; "smacks"; "tls"; "vcard4";
    "vcard_legacy"; "version"; {self.more_modules} }}
{hosts}
Component "{self.rooms}" "muc"
modules_enabled = {{ "muc_mam" }}
{own}
Component "{self.push}"
component_secret = "{PASSWORD}"
{own}
""")
        # libunbound answers for `.test` by itself.
        self.host.environment["LUA_INIT"] = "package.preload.lunbound = function() error('not used') end"
        program = Path("/usr/bin/prosody")
        if self.root:
            text = (self.root / "usr/bin/prosody").read_text().replace("/usr/lib/prosody", f"{self.root}/usr/lib/prosody")
            (program := self.directory / "prosody").write_text(text)
            program.chmod(0o700)
        return ["stdbuf", "-oL", program, "-F", "--config", config]

    def add_user(self, name: str, domain: str) -> None:
        accounts = self.directory / domain.replace(".", "%2e").replace("-", "%2d") / "accounts"
        accounts.mkdir(parents=True, exist_ok=True)
        (accounts / f"{name}.dat").write_text(f'return {{ password = "{PASSWORD}" }}')


class ThrottlingProsody(Prosody):
    """Reads 30 KiB/s from each other server, like Debian's configuration."""

    more_modules = '"limits"'


class PrivateProsody(Prosody):
    """Has its certificate from `ca`, which no host trusts."""

    def configure(self) -> Iterable[object]:
        authority = Authority(self.directory, "private-ca")
        self.ca = authority.certificate
        self.pairs[self.domain] = self.internet.certificate(self.domain, self.rooms, self.push, authority=authority)
        return super().configure()


class Ejabberd(Peer):
    """Debian's modules for chat. Other servers must present a valid certificate, or pass dialback.

    It has no shapers, like any ejabberd whose listeners name none. `ThrottlingProsody` is the peer that reads slowly.
    """

    def configure(self) -> Iterable[object]:
        need("erl", "ejabberdctl")
        plain = "avatar blocking caps carboncopy disco last offline ping privacy roster s2s_dialback stream_mgmt vcard vcard_xupdate version"
        listeners = [("c2s", CLIENTS, True), ("s2s_in", STARTTLS, False), ("s2s_in", DIRECT, True)]
        settings = {
            "hosts": list(self.pairs),
            "loglevel": os.environ.get("XMPP_PEER_LOG", "info"),
            "certfiles": [str(file) for pair in self.pairs.values() for file in pair],
            "ca_file": str(self.internet.ca),
            "acme": {"auto": False},
            "s2s_use_starttls": "required",
            # After a failure, it would bounce stanzas for up to five minutes without another attempt. A real one then does the same
            # as here, only later.
            "s2s_max_retry_delay": 1,
            "listen": [
                {"module": f"ejabberd_{kind}", "ip": self.host.address, "port": port, "tls": tls, "max_stanza_size": 524288}
                for kind, port, tls in listeners
            ],
            "modules": {f"mod_{name}": {} for name in plain.split()}
            | {
                "mod_mam": {"default": "always"},
                "mod_muc": {"default_room_options": {"mam": True}},
                "mod_pubsub": {"plugins": ["flat", "pep"]},
            },
        }
        (self.directory / "ejabberd.yml").write_text(json.dumps(settings, indent=1))
        libraries = [next((root / "usr/lib").glob("*/ejabberd-*/ebin")).parents[1] for root in [self.root or Path("/")]]
        libraries += [self.root / "usr/lib/erlang/lib"] if self.root else []
        self.host.environment |= {
            "EJABBERD_CONFIG_PATH": str(self.directory / "ejabberd.yml"),
            "EJABBERD_LOG_PATH": str(self.directory / "ejabberd.log"),
            "ERL_LIBS": ":".join(map(str, libraries)),
            "ERL_CRASH_DUMP": "/dev/null",
            "HOME": str(self.directory),
        }
        register = f'ejabberd_auth:try_register(<<"user", (integer_to_binary(N))/binary>>, Host, <<"{PASSWORD}">>)'
        self.last_user = next(NUMBERS) + SPARE_USERS
        users = f"[{register} || N <- lists:seq(0, {self.last_user}), Host <- ejabberd_option:hosts()]"
        start = f'{{ok, _}} = application:ensure_all_started(ejabberd), {users}, io:put_chars("has its users\\n").'
        idle = ["+sbwt", "none", "+sbwtdcpu", "none", "+sbwtdio", "none"]
        return ["erl", "-noinput", *idle, "-mnesia", "dir", f'"{self.directory}/mnesia"', "-eval", start]

    def is_ready(self) -> bool:
        return "has its users" in (self.directory / "output").read_text() and super().is_ready()

    def add_user(self, name: str, domain: str) -> None:
        assert int(name.removeprefix("user")) <= self.last_user, "increase SPARE_USERS"
