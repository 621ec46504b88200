"""Debian's Samba as a domain controller of Active Directory. Only its LDAP service runs, on a loopback address of its own.

Samba's ports are fixed and privileged, so it needs root. The domain is provisioned once, and each server starts from a copy.
"""

import base64
import os
import shutil
import socket
import subprocess
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

import ports
from directories import BASE, Program, password
from foreign import made, need, run
from harness import CEILING

REALM = "example.test"
#: The common name of the certificate that Samba makes for itself. It has no other name.
HOST = f"dc1.{REALM}"
ADMINISTRATOR, SEARCHER = f"Administrator@{REALM}", f"xmpp@{REALM}"
SECRET = "Secret-of-the-domain-1"


def configure(directory: Path, address: str) -> Path:
    """Writes a configuration that keeps all files in `directory`."""
    folders = {"private dir": "private", "state directory": "state", "cache directory": "cache", "binddns dir": "dns"}
    folders |= dict.fromkeys(("lock directory", "pid directory", "ncalrpc dir", "winbindd socket directory"), "run")
    for folder in folders.values():
        (directory / folder).mkdir(parents=True, exist_ok=True)
    settings = {name: directory / folder for name, folder in folders.items()} | {
        "realm": REALM.upper(),
        "workgroup": "EXAMPLE",
        "netbios name": "DC1",
        "server role": "active directory domain controller",
        "server services": "ldap",
        "interfaces": f"{address}/8",
        "bind interfaces only": "yes",
        "log file": directory / "log",
        # Containers do not allow the extended attributes in which Samba keeps ACLs.
        "vfs objects": "dfs_samba4 acl_xattr xattr_tdb",
        "ldb:nosync": "yes",
    }
    shares = "".join(f"[{name}]\npath = {directory}/state/{name}\n" for name in ("sysvol", "netlogon"))
    (file := directory / "smb.conf").write_text("[global]\n" + "".join(f"{name} = {value}\n" for name, value in settings.items()) + shares)
    return file


def provisioned(address: str) -> Path:
    """The files of a domain with the account that searches, and without rules for passwords."""

    def make(place: Path) -> None:
        file = configure(place, address)
        domain = [f"--realm={REALM}", "--domain=EXAMPLE", "--host-name=dc1", f"--host-ip={address}", f"--adminpass={SECRET}"]
        run("samba-tool", "domain", "provision", "-s", file, "--server-role=dc", "--dns-backend=NONE", *domain)
        # Real domains choose these rules too. They limit which passwords can be set, and not how a bind checks them.
        run("samba-tool", "domain", "passwordsettings", "set", "-s", file, "--complexity=off", "--min-pwd-age=0", "--max-pwd-age=0")
        # At its first start, Samba makes its certificate.
        server = Samba(place, address)
        try:
            server.user("xmpp", secret=SECRET)
        finally:
            server.kill()

    # The certificate expires after 700 days.
    return made(f"samba-{run('samba', '--version').split()[1]}-{datetime.now(UTC).year}", [Path(__file__)], make)


def lines(**attributes: str) -> str:
    return "".join(f"{name}:: {base64.b64encode(value.encode()).decode()}\n" for name, value in attributes.items())


class Samba(Program):
    """A unit is a DN without `BASE`."""

    def __init__(self, directory: Path, address: str) -> None:
        self.directory, self.url, self.ca = directory, f"ldaps://{address}", directory / "private/tls/ca.pem"
        (directory / "secret").write_text(SECRET + "\n")
        command = ["samba", "--foreground", "--no-process-group", "--debug-stdout", "--model=single", "-s", configure(directory, address)]
        super().__init__(command, directory / "log", 636, address)

    def options(self) -> list[str]:
        """The options of `xmpp domain set` for this server."""
        server = ["--active-directory", "--ldap-url", self.url, "--ldap-tls", "unverified", "--ldap-base", BASE, "--ldap-sync-seconds", "1"]
        return [*server, "--ldap-bind-dn", SEARCHER, "--ldap-bind-password-file", str(self.directory / "secret")]

    def change(self, ldif: str) -> None:
        command = ["ldapmodify", "-a", "-x", "-H", self.url, "-D", ADMINISTRATOR, "-w", SECRET]
        environment = os.environ | {"LDAPTLS_REQCERT": "never"}
        done = subprocess.run(command, input=ldif, env=environment, text=True, check=False, capture_output=True, timeout=3 * CEILING)
        assert done.returncode == 0, done.stderr

    def unit(self, name: str) -> str:
        self.change(f"dn: OU={name},{BASE}\nobjectClass: organizationalUnit\n")
        return f"OU={name}"

    def user(self, name: str, unit: str = "CN=Users", secret: str | None = None, **attributes: str) -> str:
        """Adds an enabled user, and returns its DN."""
        attributes = {"cn": name, "sAMAccountName": name, "userAccountControl": "512"} | attributes
        dn, quoted = f"CN={attributes['cn']},{unit},{BASE}", f'"{secret or password(name)}"'.encode("utf-16-le")
        self.change(lines(dn=dn, objectClass="user", **attributes) + f"unicodePwd:: {base64.b64encode(quoted).decode()}\n")
        return dn

    def group(self, name: str, *members: str, unit: str = "CN=Users", **attributes: str) -> str:
        """Adds a group with these DNs, and returns its DN."""
        dn = f"CN={name},{unit},{BASE}"
        self.change(lines(dn=dn, objectClass="group", **attributes) + "".join(lines(member=it) for it in members))
        return dn

    def member(self, change: str, dn: str, of: str) -> None:
        self.change(f"{lines(dn=of)}changetype: modify\n{change}: member\n{lines(member=dn)}")

    def replace(self, dn: str, **attributes: str) -> None:
        changes = "".join(f"replace: {name}\n{lines(**{name: value})}-\n" for name, value in attributes.items())
        self.change(f"{lines(dn=dn)}changetype: modify\n{changes}")

    def delete(self, dn: str) -> None:
        self.change(f"{lines(dn=dn)}changetype: delete\n")


@pytest.fixture(scope="module")
def samba(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Samba]:
    """The tests of a file share its entries."""
    os.environ["PATH"] += ":/usr/sbin"
    need("samba", "samba-tool", "ldapmodify")
    if os.geteuid() != 0:
        pytest.skip("Samba needs root")
    with ports.block() as port:
        directory, address = tmp_path_factory.mktemp("samba"), f"{ports.subnet(port)}.1"
        try:
            socket.create_server((address, 389)).close()
        except OSError as error:
            pytest.skip(f"Samba needs port 389, so stop any LDAP server that listens on all addresses: {error}")
        shutil.copytree(provisioned(address) / "private", directory / "private", ignore=shutil.ignore_patterns("msg.sock", "ldap*"))
        server = Samba(directory, address)
        yield server
        server.kill()
        shutil.rmtree(directory)
