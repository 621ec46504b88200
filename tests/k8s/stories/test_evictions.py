"""An upgrade of a node pool with local disks: each member is evicted and loses its volume, as fast as the PodDisruptionBudgets allow."""

import hashlib
import itertools
import os
import random
import threading
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from contextlib import contextmanager, suppress

import api
import pytest
from chart import Operator
from chatting import DOMAIN, JULIET, ask, juliet_at, transfer
from clusters import CHANGE, Cluster
from component import Component
from traffic import traffic

from bed import COMMAND, POLLED, Bed, eventually, ready

pytestmark = pytest.mark.slow

MEMBERS = ["xmpp-0", "xmpp-1", "xmpp-2"]
#: Size of the store in the slow stories.
LARGE_MIB = int(os.environ.get("XMPP_K8S_STORE_MIB", "400"))
FILE_MIB = 8
#: Timeout for a new member to join and to fill its store, seconds.
FILLED = 900
#: Messages a second between the bridges.
RATE = 20


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": served, "name": "users"}}
    bed.apply(secret | {"stringData": {"juliet": JULIET}})
    cluster = Cluster(bed, served).create(
        domain=DOMAIN,
        bridges=[{"name": "cb1"}, {"name": "cb2"}],
        expose={"type": "nodePort"},
        clients={"enabled": True, "plain": True, "usersFrom": {"secretRef": {"name": "users"}}},
        chat={"upload": {"dailySize": "4Gi"}},
        drainSeconds=1,
    )
    cluster.becomes_whole(3)
    return cluster


class History:
    """What the cluster has confirmed to juliet: files with their hashes, and messages."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster, self.numbers = cluster, itertools.count()
        self.files: list[tuple[ET.Element, bytes]] = []
        self.messages: list[str] = []

    def grow_to(self, mib: int) -> None:
        while len(self.files) * FILE_MIB < mib:
            # The cluster refuses a file while its journal is full.
            eventually(self.upload, "a file is uploaded", within=CHANGE)

    def upload(self) -> bool:
        content, pod = random.Random(len(self.files)).randbytes(FILE_MIB << 20), self.cluster.status()["leader"]
        with juliet_at(self.cluster, pod) as juliet:
            request = f"<request xmlns='urn:xmpp:http:upload:0' filename='a.bin' size='{len(content)}'/>"
            slot = ask(juliet, f"type='get' to='upload.{DOMAIN}'", request)
        assert transfer(self.cluster, pod, "PUT", slot.find(".//{*}put"), content)[0] == 201
        self.files.append((slot.find(".//{*}get"), hashlib.sha256(content).digest()))
        return True

    @contextmanager
    def chatting(self) -> Iterator[None]:
        """Sends messages during the block, at whichever member serves."""
        stop, before = threading.Event(), len(self.messages)
        thread = threading.Thread(target=self.chat, args=[stop], daemon=True)
        thread.start()
        try:
            eventually(lambda: len(self.messages) > before, "a message is accepted", within=CHANGE)
            yield
        finally:
            stop.set()
            thread.join(CHANGE)

    def chat(self, stop: threading.Event) -> None:
        for pod in itertools.cycle(MEMBERS):
            if stop.wait(1):
                return
            with suppress(OSError, ValueError, AssertionError), juliet_at(self.cluster, pod) as juliet:
                while not stop.wait(0.2):
                    body = f"m{next(self.numbers)}"
                    juliet.send(f"<message type='chat' id='{body}' to='cb2.{DOMAIN}'><body>{body}</body></message>")
                    if ask(juliet, f"type='get' to='{DOMAIN}'", "<ping xmlns='urn:xmpp:ping'/>").find("*[@type='error']") is None:
                        self.messages.append(body)

    def verify(self, pod: str) -> None:
        archived, after = set(), ""
        with juliet_at(self.cluster, pod) as juliet:
            while True:
                query = f"<query xmlns='urn:xmpp:mam:2'><set xmlns='http://jabber.org/protocol/rsm'>{after}</set></query>"
                page = ask(juliet, "type='set'", query)
                archived |= {body.text for body in page.findall(".//{*}forwarded//{*}body")}
                if page.find(".//{*}fin").get("complete") == "true":
                    break
                after = f"<after>{page.findtext('.//{*}last')}</after>"
        assert set(self.messages) - archived == set()
        for place, digest in self.files:
            status, content = transfer(self.cluster, pod, "GET", place)
            assert (status, hashlib.sha256(content).digest()) == (200, digest)


@pytest.fixture(scope="module")
def history(cluster: Cluster) -> History:
    return History(cluster)


def evictable(cluster: Cluster) -> list[str]:
    return [pod for pod in MEMBERS if cluster.evict(pod, "?dryRun=All")]


def store(cluster: Cluster, pod: str) -> str:
    """The state of a member's store, by its own metrics."""
    metrics = cluster.bed.http(cluster.namespace, pod, 9090, "/metrics").splitlines()
    [line] = [line for line in metrics if line.startswith("xmpp_store_complete")]
    return "complete" if line.endswith(" 1") else "incomplete"


def is_back(cluster: Cluster, pod: str, former: str) -> bool:
    found = cluster.pod(pod)
    return found["metadata"]["uid"] != former and ready(found)


@pytest.mark.parametrize(
    ("mib", "stops"),
    [(FILE_MIB, False), (LARGE_MIB, False), (LARGE_MIB, True)],
    ids=["small", "large", "large-operator-stops"],
)
def test_all_members_lose_their_volumes_and_nothing_is_missing(
    operator: Operator, history: History, ends: list[Component], mib: int, stops: bool
) -> None:
    cluster = history.cluster
    cluster.becomes_whole(3, within=FILLED)
    history.grow_to(mib)
    before, uids = cluster.identities(), cluster.uids()
    with traffic(*ends, RATE), history.chatting():
        for pod in MEMBERS:
            eventually(lambda pod=pod: cluster.evict(pod), f"{pod} is evicted", within=FILLED)
            claim = f"{POLLED['pvc'].format(cluster.namespace)}/data-{pod}"
            assert api.send("DELETE", claim, {}, COMMAND)[0] == 200
            assert [store(cluster, other) for other in MEMBERS if other != pod] == ["complete"] * 2
            if stops:
                # The operator lets the member join, and is then away while the store fills.
                eventually(lambda pod=pod: is_back(cluster, pod, uids[pod]), f"{pod} serves again", within=FILLED)
                operator.remove()
                eventually(lambda pod=pod: is_filled(cluster, pod), f"the store of {pod} is filled", within=FILLED)
                operator.install()
        eventually(lambda: is_back(cluster, MEMBERS[-1], uids[MEMBERS[-1]]), "the last member serves", within=FILLED)
        cluster.becomes_whole(3, within=FILLED)
        assert [store(cluster, pod) for pod in MEMBERS] == ["complete"] * 3, "Ready was true too early"
    assert not cluster.identities().items() & before.items()
    history.verify(MEMBERS[-1])


def is_filled(cluster: Cluster, pod: str) -> bool:
    """Whether the store is complete. Until then no member may be evicted."""
    allowed = evictable(cluster)
    if store(cluster, pod) == "complete":
        return True
    if allowed:
        raise RuntimeError(f"{allowed} may be evicted while the store of {pod} fills")
    return False


def test_without_the_operator_one_eviction_is_allowed_and_no_second(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    cluster.becomes_whole(3)
    eventually(lambda: evictable(cluster) == MEMBERS, "each member may be evicted", within=CHANGE)
    operator.remove()
    try:
        former = cluster.uids()["xmpp-1"]
        eventually(lambda: cluster.evict("xmpp-1"), "xmpp-1 is evicted", within=CHANGE)
        eventually(lambda: is_back(cluster, "xmpp-1", former), "it serves again", within=CHANGE)

        def is_counted() -> bool:
            budgets = bed.read("pdb", namespace=cluster.namespace)
            return sum(budget["status"]["currentHealthy"] for budget in budgets) == 3

        eventually(is_counted, "the budgets have observed it", within=CHANGE)
        assert evictable(cluster) == []
    finally:
        operator.install()
    eventually(lambda: evictable(cluster) == MEMBERS, "each member may be evicted again", within=CHANGE)
