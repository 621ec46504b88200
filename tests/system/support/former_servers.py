"""Prosody and ejabberd as servers that somebody moves away from: with the usual modules, hashed passwords, and their ways to export."""

import json
import re
import shutil
import sys
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from foreign import need, run

sys.path.append(str(Path(__file__).resolve().parents[2] / "conformance"))

import servers  # noqa: E402
from chat.client import PASSWORD, Client, Site  # noqa: E402
from chat_servers import certificate  # noqa: E402
from servers import DOMAIN, ONE, TWO, free_port  # noqa: E402
from wire import Server  # noqa: E402

__all__ = ["DOMAIN", "FEEDS", "PASSWORD", "ROOMS", "Client", "Former", "Site", "ejabberd", "migrate", "prosody", "servers", "site_of"]

ROOMS = f"conference.{DOMAIN}"
FEEDS = f"pubsub.{DOMAIN}"
#: The stores with which prosody-migrator can write XEP-0227.
PORTABLE = '{ "accounts", "roster", "vcard", "private", "archive-archive", "pep-pubsub" }'


@dataclass
class Former:
    """A server that runs. `command` runs one of those of ejabberdctl."""

    site: Site
    directory: Path
    command: Callable[..., object] | None = None


def site_of(port: int, ca: object, add_user: Callable[[str], object] = print) -> Site:
    server = Server("127.0.0.1", port, DOMAIN, ONE, TWO, str(ca))
    return Site(server, server, add_user)


@contextmanager
def prosody(directory: Path) -> Iterator[Former]:
    """Its data folder is `directory`."""
    need("prosody")
    directory.mkdir(exist_ok=True)
    pem, port = certificate(directory), free_port()
    settings = f"""
certificates = "{directory}"
c2s_direct_tls_ssl = {{ certificate = "{pem}"; key = "{pem}" }}
c2s_direct_tls_ports = {{ {port} }}
network_settings = {{ nagle = false }}
modules_disabled = {{ "s2s" }}
authentication = "internal_hashed"
"""
    hosts = f"""
modules_enabled = {{ "blocklist"; "bookmarks"; "mam"; "pep"; "private"; "roster"; "saslauth"; "vcard4"; "vcard_legacy" }}
Component "{ROOMS}" "muc"
modules_enabled = {{ "muc_mam" }}
Component "{FEEDS}" "pubsub"
admins = {{ "ann@{DOMAIN}" }}
"""

    def add_user(name: str) -> None:
        run("prosodyctl", "--config", directory / "prosody.cfg.lua", "register", name, DOMAIN, PASSWORD)

    with servers.prosody(directory, directory, settings, hosts, (port,)):
        yield Former(site_of(port, pem, add_user), directory)


def migrate(folder: Path, documents: Path, source: str, target: str) -> None:
    """Runs prosody-migrator from one of its storages to the other: `internal` in `folder`, and `xep0227` in `documents`."""
    need("prosody-migrator")
    config, program = documents.parent / "migrator.cfg.lua", documents.parent / "migrator"
    stores = f'hosts = {{ ["{DOMAIN}"] = {PORTABLE} }}'
    config.write_text(f'input {{ {stores}; type = "{source}"; path = "{folder}" }}\noutput {{ type = "{target}"; path = "{folder}" }}\n')
    # It has its documents in the system's data folder, which no option changes.
    text, count = re.subn("(?m)^CFG_DATADIR=.*", f"CFG_DATADIR='{documents}'", Path(shutil.which("prosody-migrator")).read_text())
    assert count == 1
    program.write_text(text)
    program.chmod(0o700)
    # It looks for an archive of the host itself too, and takes it for an error that XEP-0227 has none.
    run(program, f"--config={config}", "--root", *["--keep-going"] * (source == "xep0227"))


@contextmanager
def ejabberd(directory: Path, database: dict | None = None, compress: bool = False) -> Iterator[Former]:
    """It stores everything in Mnesia, or in the database that these settings name. `compress` sets `compress_xml` for its archives."""
    need("erl", "ejabberdctl")
    directory.mkdir(exist_ok=True)
    pem, port, api = certificate(directory), free_port(), free_port()
    plain = "admin_extra", "blocking", "caps", "last", "offline", "privacy", "private", "roster", "shared_roster", "vcard"
    settings = {
        "certfiles": [pem],
        "auth_password_format": "scram",
        "api_permissions": {"the test": {"who": {"ip": "127.0.0.1/8"}, "what": "*"}},
        "listen": [
            {"module": "ejabberd_c2s", "ip": "127.0.0.1", "port": port, "tls": True},
            {"module": "ejabberd_http", "ip": "127.0.0.1", "port": api, "request_handlers": {"/api": "mod_http_api"}},
        ],
        "modules": {f"mod_{name}": {} for name in plain}
        | {
            "mod_mam": {"default": "always", "compress_xml": compress},
            "mod_muc": {"default_room_options": {"mam": True}},
            "mod_pubsub": {"plugins": ["flat", "pep"]},
        },
    }
    settings |= {"auth_method": "sql", "default_db": "sql", "sql_pool_size": 1} | database if database else {}

    def command(what: str, **arguments: object) -> object:
        with urllib.request.urlopen(f"http://127.0.0.1:{api}/api/{what}", json.dumps(arguments).encode(), timeout=60) as answer:
            return json.load(answer)

    with servers.ejabberd(directory, directory, settings):
        yield Former(site_of(port, pem, lambda name: command("register", user=name, host=DOMAIN, password=PASSWORD)), directory, command)
