"""A floating address for a cluster of sites.py, set up as docs/how-to/floating-address.md describes it."""

from foreign import need
from hosts import Host
from sites import Ours
from waiting import wait_until


class Floating:
    """It can stand in for a host to connect to."""

    def __init__(self, ours: Ours) -> None:
        need("keepalived")
        self.ours, self.address = ours, f"{ours.internet.prefix}200"

    @classmethod
    def set_up(cls, ours: Ours) -> "Floating":
        self = cls(ours)
        for host in ours.hosts:
            self.configure(host)
            self.start_keepalived(host)
        wait_until(self.holder, "one host holds the address")
        ours.publish()
        return self

    def configure(self, host: Host) -> None:
        (host.directory / "keepalived.conf").write_text(self.ours.text("cluster", "keepalived", self.address, on=host))
        self.ours.restart(host)

    def start_keepalived(self, host: Host) -> None:
        files = [f"--use-file={host.directory}/keepalived.conf", f"--pid={host.directory}/main.pid", f"--vrrp_pid={host.directory}/vrrp.pid"]
        command = ["keepalived", "--vrrp", "--dont-fork", "--log-console", "--no-syslog", *files]
        self.ours.internet.stack.enter_context(host.running(*command, log=host.directory / "keepalived.log"))

    def holds(self, host: Host) -> bool:
        return f" {self.address}/" in host.run("ip", "-oneline", "address").stdout

    def holder(self) -> Host:
        (only,) = filter(self.holds, self.ours.hosts)
        return only

    def settle(self) -> Host:
        """Waits until all nodes run and could take the address over. Returns its holder."""
        self.ours.whole()
        for host in self.ours.hosts:
            log = host.directory / "keepalived.log"
            wait_until(lambda log=log: log.read_text().rpartition("Entering ")[2].startswith(("BACKUP", "MASTER")), f"{host.name} stands by")
        return wait_until(self.holder, "one host holds the address")
