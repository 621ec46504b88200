"""A poison entry in pods, and the command of docs/how-to/poison-entry.md. Only debug programs have the fault."""

import re
from collections.abc import Iterator
from contextlib import closing, contextmanager

import pytest
from chatting import connect
from raw_client.blocking import Connection
from clusters import CHANGE, Cluster
from outside import PROGRAMS

from bed import ROOT, Bed, eventually, ready

pytestmark = pytest.mark.slow

DOMAIN, PASSWORD, SWITCH = "example.test", "correct horse battery", "XMPP_TEST_POISON"
PAGE = (ROOT / "docs/how-to/poison-entry.md").read_text()


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    if SWITCH.encode() not in (PROGRAMS / "xmpp-node").read_bytes():
        pytest.skip("XMPP_BIN has no debug programs")
    template = {"spec": {"containers": [{"name": "xmpp-node", "env": [{"name": SWITCH, "value": "1"}]}]}}
    cluster = Cluster(bed, served).create(domain=DOMAIN, clients={"enabled": True}, podTemplate=template)
    cluster.becomes_whole(3)
    return cluster


@contextmanager
def logged_in(cluster: Cluster, user: str) -> Iterator[Connection]:
    with cluster.bed.port(cluster.namespace, cluster.status()["leader"], 5222) as port, closing(connect(port, DOMAIN, None)) as client:
        client.scram(user, PASSWORD)
        client.bind()
        yield client


@pytest.mark.parametrize("fault", ["panic", "hang"])
def test_the_documented_command_lets_all_pods_continue(bed: Bed, cluster: Cluster, fault: str) -> None:
    def halted() -> tuple[str, str] | None:
        for pod in pods:
            if found := re.search(rf"step (\d+\.\d+) of the log \(a stanza from {eve}@", bed.kubectl(*where, "logs", pod)):
                return pod, found[1]
        return None

    eve, bob, where = f"eve-{fault}", f"bob-{fault}", ["--namespace", cluster.namespace]
    pods, identities = cluster.uids(), cluster.identities()
    cluster.xmpp("user", "import", "-", given=f"{eve}:{PASSWORD}\n{bob}:{PASSWORD}\n")
    with logged_in(cluster, eve) as client:
        texts = ("before", f"poison:{fault}", "after")
        client.send("".join(f"<message type='chat' to='{bob}@{DOMAIN}'><body>{text}</body></message>" for text in texts))
        pod, step = eventually(halted, "a log names the step", within=CHANGE)
    # By the time an administrator acts, Kubernetes and the operator have noticed. A step that hangs is still only reported as slow.
    eventually(lambda: not any(map(ready, [cluster.read(), *cluster.pods()])), "nothing is ready", within=CHANGE)
    print(cluster.condition("Ready")["message"])

    command = re.search(r"^kubectl (exec .*)", PAGE, re.MULTILINE)[1]
    bed.kubectl(*where, *command.replace("xmpp-0", pod).replace("1234.2", step).split(), within=CHANGE)
    cluster.becomes_whole(3)
    assert (cluster.uids(), cluster.identities()) == (pods, identities)
    eventually(lambda: len({cluster.xmpp("status", pod=pod)["digest"] for pod in pods}) == 1, "the states are equal", within=CHANGE)
    with logged_in(cluster, bob) as client:
        client.send("<presence/>")
        bodies = (stanza.findtext("{*}body") for stanza in iter(client.element, None) if stanza.tag.endswith("}message"))
        assert [next(bodies), next(bodies)] == ["before", "after"]
