"""Ports on loopback that no other test uses, neither in this process nor in another one.

All are below 32768, from where Linux gives ports to outgoing connections. None is a port of the Kubernetes of tests/k8s, which may run
at the same time: 10257, 10259, 23790 and 23800.
"""

import socket
from collections.abc import Iterable, Iterator
from contextlib import AbstractContextManager, contextmanager

#: The default ports of a node.
DEFAULT = {
    "component": 5223, "client": 5222, "client_direct": 5221, "peer": 7222, "metrics": 9090, "web": 8445, "admin": 8443, "websocket": 5443,
}


def block() -> AbstractContextManager[int]:
    """Reserves a hundred ports, and yields the first."""
    return _reserve(range(15_000, 20_000, 100), range(100))


def offset() -> AbstractContextManager[int]:
    """Reserves a value for `--port-offset`. Two offsets that are 2000 apart would share a port."""
    return _reserve(range(20_000, 22_000, 100), DEFAULT.values())


def subnet(port: int) -> str:
    """The first three bytes of loopback addresses that belong to the owner of this block, for servers on their default ports."""
    return f"127.200.{port // 100}"


@contextmanager
def _reserve(bases: range, ports: Iterable[int]) -> Iterator[int]:
    for base in bases:
        # Like a port, the name of an abstract socket belongs to the network namespace, and is released when its process dies.
        with socket.socket(socket.AF_UNIX) as lock:
            try:
                lock.bind(f"\0xmpp-interop-{base}")
                for port in ports:
                    with socket.socket() as probe:
                        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                        probe.bind(("", base + port))
            except OSError:
                continue
            yield base
            return
    raise OSError(f"no free ports in {bases}: stop other test runs")
