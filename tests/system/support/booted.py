"""A host whose first process is systemd, as on a server: see `boot`.

Knows processes, namespaces and disks; knows nothing of XMPP.
"""

import shutil
import subprocess
from pathlib import Path

from harness import wait_until
from hosts import ROOT, Host

BOOT = Path(__file__).with_name("boot")
SYSTEMD = Path("/lib/systemd/systemd")
#: What is missing, if such a host cannot be.
MISSING = next(
    (
        reason
        for possible, reason in [
            (ROOT, "only root can make namespaces"),
            (SYSTEMD.exists(), "systemd is not installed"),
            (shutil.which("setpriv"), "setpriv is not installed"),
            (shutil.which("dpkg-deb"), "only Debian and its relatives have dpkg"),
        ]
        if not possible
    ),
    None,
)


class Booted(Host):
    """A host with a disk, which outlives its processes."""

    def __init__(self, name, directory):
        super().__init__(name, "127.0.0.1", directory, [])
        # Whoever logs in finds the usual places.
        self.environment = {"PATH": "/usr/sbin:/usr/bin:/sbin:/bin", "LANG": "C.UTF-8"}
        self.disk = directory / "disk"
        self.machine = None

    def install(self, source, place):
        """Puts a file where a package would, before the host is switched on."""
        target = self.disk / place.lstrip("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(source, target)

    def switch_on(self):
        """Boots, and waits until everything is up that starts by itself."""
        namespaces = ["unshare", "--mount", "--net", "--uts", "--ipc", "--pid", "--fork", "--kill-child"]
        log = (self.directory / "boot.log").open("ab")
        self.machine = subprocess.Popen(
            [*namespaces, BOOT, self.directory], stdin=subprocess.DEVNULL, stdout=log, stderr=log
        )
        log.close()
        children = Path(f"/proc/{self.machine.pid}/task/{self.machine.pid}/children")

        def booted():
            assert self.machine.poll() is None, (self.directory / "boot.log").read_text()
            first = children.read_text().split()
            if not first or Path(f"/proc/{first[0]}/comm").read_text() != "systemd\n":
                return False
            self.enter = ["nsenter", "--target", first[0], "--all", "--"]
            # Until it listens it cannot be asked.
            return self.run("test", "-S", "/run/systemd/private").returncode == 0

        return booted

    def cut(self):
        """The power fails."""
        if self.machine:
            children = Path(f"/proc/{self.machine.pid}/task/{self.machine.pid}/children").read_text().split()
            self.machine.kill()
            self.machine.wait()
            self.machine = None
            # The first process ends last.
            wait_until(lambda: not any(Path("/proc", child).exists() for child in children), "it is dark")

    def scrap(self):
        """Leaves nothing of it, its control groups either."""
        self.cut()
        groups = self.directory / "groups"
        clean = 'mount -t cgroup2 cgroup2 "$0" && find "$0/$1" -depth -type d -exec rmdir {} +'
        subprocess.run(["unshare", "--mount", "sh", "-c", clean, groups, self.directory.name], check=True)
        shutil.rmtree(self.directory)
