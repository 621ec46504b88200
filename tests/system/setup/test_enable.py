"""`xmpp enable` beside a node that is still ending."""

import fcntl
import os
import socket
import subprocess

from harness import CEILING, Harness
from installation import Installation


def test_a_node_is_started_once_the_holder_of_its_lock_has_ended(harness: Harness, port_offset: int) -> None:
    with Installation(harness.binaries, harness.directory / "node", port_offset) as node:
        node.printed("disable")
        path = node.directory / node.configuration()["node"]["dir"] / "lock"
        command = [node.programs / "xmpp", "--node", node.directory, "enable"]

        # Like a killed process, the test holds the lock and does not answer.
        with path.open("w") as lock, socket.socket(socket.AF_UNIX) as admin:
            fcntl.flock(lock, fcntl.LOCK_EX)
            print(os.getpid(), file=lock, flush=True)
            (node.directory / "admin.sock").unlink(missing_ok=True)
            admin.bind(str(node.directory / "admin.sock"))
            admin.listen()
            admin.settimeout(CEILING)
            enabling = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
            admin.accept()[0].close()

        said, _ = enabling.communicate(timeout=6 * CEILING)
        assert enabling.returncode == 0 and "already running" not in said, said
