"""A node as a service: the Debian package on a host where systemd itself is the first process.

Nothing stands for it: dpkg installs the package, and systemd makes the user and the directory, starts, watches and shuts in the
node, and keeps its log.
"""

import json
import os
import subprocess
import tempfile
from pathlib import Path

import pytest

from authority import expiring
from booted import MISSING, Booted
from conftest import binaries
from harness import CEILING, wait_until

SCRIPTS = Path(__file__).resolve().parents[3] / "scripts/package"
UNIT = "xmpp-node@var-lib-xmpp.service"
#: The trigger of man-db would index all manual pages of the machine.
DPKG = "dpkg --no-triggers"
CERTIFICATE = "selfsigned own CN:example.test subjectAltName:xmpp1.example.test"

pytestmark = pytest.mark.skipif(MISSING is not None, reason=str(MISSING))


@pytest.fixture(scope="module")
def package(tmp_path_factory):
    """Makes the package of the programs under test, in this version."""
    folder = tmp_path_factory.mktemp("package")
    subprocess.run([SCRIPTS / "man-pages", folder, binaries()], check=True)
    programs = folder / "programs"
    programs.mkdir()
    for program in ("xmpp", "xmpp-node", "pki", "callbridge", "kubectl-xmpp"):
        # Symbols are most of it.
        subprocess.run(["strip", "-o", programs / program, binaries() / program], check=True)
    here = subprocess.run(["dpkg", "--print-architecture"], capture_output=True, text=True, check=True).stdout.strip()

    def made(version):
        command = [SCRIPTS / "deb", folder, version, here, programs, folder]
        subprocess.run(command, check=True, env={**os.environ, "XMPP_QUICK": "1"})
        return folder / f"xmpp-node_{version}_{here}.deb"

    return made


@pytest.fixture(scope="module")
def host(package):
    host = Booted("xmpp1", Path(tempfile.mkdtemp(prefix="booted-", dir="/tmp")))
    try:
        host.install(package("1.0"), "/root/first.deb")
        host.install(package("1.1"), "/root/second.deb")
        boot(host)
        for line in (
            f"{DPKG} --install /root/first.deb",
            f"pki {CERTIFICATE}",
            "xmpp domain example.test --name xmpp1",
            "xmpp listen lo",
            "xmpp certs own.key own.crt",
            "xmpp callbridge add cb1",
            "xmpp cluster enable",
            "xmpp cluster initialize",
            "xmpp enable",
        ):
            do(host, line)
        yield host
    finally:
        host.scrap()


def boot(host):
    wait_until(host.switch_on(), "the host is up", within=3 * CEILING)
    do(host, "systemctl is-system-running --wait")


def do(host, line):
    done = host.run(*line.split())
    assert done.returncode == 0, (line, done)
    return done.stdout


def write(host, path, text):
    assert host.run("tee", path, given=text).returncode == 0


def shown(host, name):
    return do(host, f"systemctl show --value --property={name} {UNIT}").strip()


def leads(host):
    status = host.run("xmpp", "status", "-o", "json")
    return status.returncode == 0 and json.loads(status.stdout)["role"] == "leader"


def test_systemd_runs_the_node_as_its_own_user(host):
    wait_until(lambda: leads(host), "it leads")
    assert shown(host, "ActiveState") == "active"
    pid = shown(host, "MainPID")
    assert do(host, f"stat --format=%U /proc/{pid}").strip() == "xmpp"
    assert set(do(host, "find /var/lib/xmpp -printf %u\\n").split()) == {"xmpp"}
    assert "this node leads in term" in do(host, f"journalctl --unit {UNIT} --output cat")
    do(host, "xmpp support-bundle --file /root/bundle.tar.gz")
    log = do(host, "tar --extract --to-stdout --file /root/bundle.tar.gz --wildcards */log.txt")
    assert "this node leads in term" in log


def test_a_node_that_dies_is_started_again(host):
    pid = shown(host, "MainPID")
    do(host, f"systemctl kill --signal=KILL {UNIT}")
    wait_until(lambda: shown(host, "MainPID") not in ("0", pid) and leads(host), "it is there again")


def test_a_new_certificate_is_taken_without_a_restart(host):
    before, pid = json.loads(do(host, "xmpp status -o json"))["certificate"], shown(host, "MainPID")
    do(host, f"pki {CERTIFICATE} --force")
    do(host, f"systemctl reload {UNIT}")
    wait_until(lambda: json.loads(do(host, "xmpp status -o json"))["certificate"] != before, "it shows the new one")
    assert shown(host, "MainPID") == pid


def test_an_enabled_node_comes_back_with_the_host_and_a_disabled_one_does_not(host):
    host.cut()
    boot(host)
    wait_until(lambda: leads(host), "it is there again")
    assert "Callbridge : cb1" in do(host, "xmpp callbridge list")
    assert do(host, "xmpp disable") == "Success: xmpp is disabled\n"
    host.cut()
    boot(host)
    assert shown(host, "ActiveState") == "inactive"
    assert host.run("xmpp", "status").returncode == 3
    do(host, "xmpp enable")
    wait_until(lambda: leads(host), "it is there again")


def test_what_keeps_the_service_from_starting_is_told(host):
    do(host, "xmpp disable")
    # Whoever types may read it, the service may not.
    do(host, "chown root: /var/lib/xmpp/own.key")
    failed = host.run("xmpp", "enable")
    do(host, "chown xmpp: /var/lib/xmpp/own.key")
    assert failed.returncode == 1 and "own.key: cannot be read: Permission denied" in failed.stderr, failed
    assert shown(host, "ActiveState") in ("inactive", "failed")
    do(host, "xmpp enable")


def test_the_node_is_restarted_until_its_directory_is_mounted(host):
    do(host, f"systemctl stop {UNIT}")
    do(host, "mount -t tmpfs empty /var/lib/xmpp")
    do(host, f"systemctl start {UNIT}")
    wait_until(lambda: int(shown(host, "NRestarts")) > 5, "it is past the usual start limit")
    do(host, "umount /var/lib/xmpp")
    wait_until(lambda: leads(host), "it is there again")


@pytest.mark.parametrize(("file", "status"), [("node.toml", "78"), ("state/identity.json", "65")])
def test_the_unit_fails_if_no_restart_can_help(host, file, status):
    path = f"/var/lib/xmpp/{file}"
    do(host, f"systemctl stop {UNIT}")
    intact = do(host, f"cat {path}")
    write(host, path, "?")
    host.run("systemctl", "start", UNIT)
    wait_until(lambda: shown(host, "ActiveState") == "failed", "systemd gives up")
    assert shown(host, "ExecMainStatus") == status
    refused = host.run("xmpp", "enable")
    assert refused.returncode == 1 and file in refused.stderr, refused
    write(host, path, intact)
    do(host, "xmpp enable")


def test_keepalived_stops_after_the_node(host):
    # In place of keepalived, a unit of its name records the node's state when it is stopped.
    record = f"ExecStop=systemctl show --value --property=ActiveState {UNIT}\nStandardOutput=file:/run/seen\n"
    write(host, "/run/systemd/system/keepalived.service", f"[Service]\nRemainAfterExit=yes\n{record}")
    write(host, "/run/systemd/system/off.target", f"[Unit]\nConflicts=keepalived.service {UNIT}\n")
    do(host, "systemctl daemon-reload")
    do(host, "systemctl start keepalived")
    assert "keepalived.service" in shown(host, "After").split()

    do(host, "systemctl start off.target")
    wait_until(lambda: host.run("cat", "/run/seen").stdout, "both have stopped")
    assert do(host, "cat /run/seen") == "inactive\n"
    do(host, "xmpp enable")


def test_a_new_package_leaves_the_node_alone_until_somebody_restarts_it(host):
    pid = shown(host, "MainPID")
    assert "Restart one after the other" in do(host, f"{DPKG} --install /root/second.deb")
    assert shown(host, "MainPID") == pid
    do(host, f"systemctl restart {UNIT}")
    wait_until(lambda: leads(host), "the new program leads")


def test_without_the_package_no_node_runs_and_its_data_stays(host):
    do(host, f"{DPKG} --purge xmpp-node")
    assert shown(host, "ActiveState") == "inactive"
    assert host.run("test", "-e", "/usr/bin/xmpp-node").returncode == 1
    do(host, f"{DPKG} --install /root/second.deb")
    do(host, "xmpp enable")
    wait_until(lambda: leads(host), "it is there again")
    assert "Callbridge : cb1" in do(host, "xmpp callbridge list")


def test_one_command_makes_a_cluster_that_systemd_runs(host):
    do(host, "xmpp reset --yes --force")
    assert "xmpp join 127.0.0.1:7222/" in do(host, "xmpp init example.test --listen lo")
    assert (shown(host, "ActiveState"), shown(host, "UnitFileState")) == ("active", "enabled")
    # The node renews its certificate with no other system calls than the service allows.
    pid, own, ca = shown(host, "MainPID"), "/var/lib/xmpp/domain-node.crt", "/var/lib/xmpp/domain-ca"
    expired = expiring(do(host, f"cat {own}").encode(), do(host, f"cat {ca}.key").encode(), -86400)
    write(host, own, expired.decode())
    do(host, f"systemctl reload {UNIT}")
    wait_until(lambda: do(host, f"openssl x509 -in {own} -checkend 86400"), "it is renewed")
    assert shown(host, "MainPID") == pid
    assert set(do(host, "find /var/lib/xmpp -printf %u\\n").split()) == {"xmpp"}


def test_the_store_moves_to_another_disk_which_may_be_mounted_late(host):
    def store():
        return json.loads(host.run("xmpp", "status", "-o", "json").stdout or "{}").get("store", {}).get("state")

    config, mount = "/var/lib/xmpp/node.toml", "mount --bind /srv/disk /mnt/store"
    do(host, "mkdir -p /srv/disk /mnt/store")
    do(host, mount)
    do(host, "install -d -o xmpp -g xmpp -m 700 /mnt/store/xmpp")
    write(host, config, do(host, f"cat {config}") + '\n[store]\ndir = "/mnt/store/xmpp"\n')
    do(host, f"systemctl restart {UNIT}")
    link = "/var/lib/xmpp/state/store"
    wait_until(lambda: host.run("readlink", link).stdout.startswith("/mnt/store/xmpp/store-"), "the store has moved")
    wait_until(lambda: store() == "complete", "the store is open")

    host.cut()
    boot(host)
    # Outside a container, systemd does this itself before it starts any service.
    do(host, "mount --make-rshared /")
    do(host, f"systemctl restart {UNIT}")
    wait_until(lambda: store() == "failed" and leads(host), "it runs without its store")
    assert do(host, "ls /mnt/store") == ""

    pid = shown(host, "MainPID")
    do(host, mount)
    wait_until(lambda: store() == "complete", "it finds the store")
    assert shown(host, "MainPID") == pid

    assert "Note" not in host.run("xmpp", "enable").stderr
    write(host, config, do(host, f"cat {config}").replace("/mnt/store/xmpp", "/opt"))
    assert "ReadWritePaths=-/opt" in host.run("xmpp", "enable").stderr
