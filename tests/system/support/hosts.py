"""Hosts with an interface `a` each, on one network: namespaces where the tests may make them, else addresses on loopback.

Knows processes and the network; knows nothing of XMPP.
"""

import os
import shutil
import subprocess
from contextlib import ExitStack, contextmanager

from waiting import CEILING

#: Whether namespaces can be made.
ROOT = os.geteuid() == 0 and all(map(shutil.which, ("ip", "unshare", "nsenter", "hostname")))


class Host:
    """A host; commands run on it."""

    def __init__(self, name, address, directory, enter):
        self.name, self.address, self.directory, self.enter = name, address, directory, enter
        self.environment = {**os.environ, "XMPP_NODE": str(directory)}
        if not ROOT:
            self.environment["XMPP_INTERFACES"] = f"a={address}"

    def command(self, *words):
        return [*self.enter, *map(str, words)]

    def run(self, *words, given="", within=4 * CEILING, **environment):
        """The process that ended: `returncode`, `stdout`, `stderr`."""
        return subprocess.run(
            self.command(*words),
            input=given,
            env={**self.environment, **environment},
            capture_output=True,
            text=True,
            timeout=within,
        )

    @contextmanager
    def running(self, *words, log):
        """A process while it runs; what it says goes to a file."""
        with log.open("wb") as output:
            process = subprocess.Popen(
                self.command(*words), env=self.environment, stdin=subprocess.DEVNULL, stdout=output, stderr=output
            )
        try:
            yield process
        finally:
            process.terminate()
            try:
                process.wait(timeout=CEILING)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()


def namespace(stack, name):
    """The process id of one that holds namespaces for the network and the host's name, and ends with the stack."""
    held = subprocess.Popen(
        ["unshare", "--net", "--uts", "sh", "-c", 'hostname "$0" && ip link set lo up && echo ready && exec cat', name],
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
    )

    def end():
        held.stdin.close()
        held.wait(timeout=CEILING)

    stack.callback(end)
    assert held.stdout.readline() == b"ready\n", f"{name}: no namespace"
    return held.pid


def entering(pid):
    return ["nsenter", "--target", str(pid), "--net", "--uts", "--"]


@contextmanager
def network(directory, names, addresses, others):
    """A host for each name and address, and one more at `others`, from which all are reached."""
    with ExitStack() as stack:
        if not ROOT:
            places = [Host(name, address, directory / name, []) for name, address in zip(names, addresses)]
            yield places, Host("others", others, directory / "others", [])
            return
        between = namespace(stack, "others")

        def there(*words):
            subprocess.run([*entering(between), *words], check=True, timeout=CEILING)

        there("ip", "link", "add", "bridge", "type", "bridge")
        there("ip", "address", "add", f"{others}/24", "dev", "bridge")
        there("ip", "link", "set", "bridge", "up")
        hosts = []
        for number, (name, address) in enumerate(zip(names, addresses)):
            pid = namespace(stack, name)
            there("ip", "link", "add", f"port{number}", "type", "veth", "peer", "name", "a", "netns", str(pid))
            there("ip", "link", "set", f"port{number}", "master", "bridge", "up")
            for words in (["address", "add", f"{address}/24", "dev", "a"], ["link", "set", "dev", "a", "up"]):
                subprocess.run([*entering(pid), "ip", *words], check=True, timeout=CEILING)
            hosts.append(Host(name, address, directory / name, entering(pid)))
        yield hosts, Host("others", others, directory / "others", entering(between))
