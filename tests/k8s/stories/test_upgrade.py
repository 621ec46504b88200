"""Upgrades the chart, CRD, operator and members of the previous release, with chat data, and rolls the operator back.

No member restarts before the approval, or because of the rollback.
"""

import os
import re
import shlex
import subprocess
import tomllib
import xml.etree.ElementTree as ET
from collections.abc import Iterator

import pytest
from chart import CHART, PREVIOUS, PREVIOUS_LEVEL, Operator
from chatting import DOMAIN, JULIET, ask, juliet_at, transfer
from clusters import CHANGE, Cluster

from bed import ROOT, SCRIPTS, Bed, eventually

# The CRD is the same for all namespaces.
pytestmark = pytest.mark.alone

CURRENT = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
ROOM = f"team@conference.{DOMAIN}"
FILE = bytes(range(256)) * 400


def helm_upgrade(operator: Operator, chart: object, tag: str, *options: str) -> None:
    images = f"image.tag={tag},nodeImage=localhost/xmpp-node:{tag}"
    release = ["upgrade", operator.name, chart, *operator.where, "--set", images, "--reset-then-reuse-values", *options]
    operator.bed.helm(*release, "--wait", "--timeout", f"{CHANGE}s", within=2 * CHANGE)
    wait_for_pods(operator, tag)


def wait_for_pods(operator: Operator, tag: str) -> None:
    def has_only_new_pods() -> bool:
        pods = operator.bed.read("pods", namespace=operator.namespace)
        running = (pod for pod in pods if pod["status"]["phase"] == "Running")
        return all(pod["spec"]["containers"][0]["image"].endswith(f":{tag}") for pod in running)

    eventually(has_only_new_pods, "the other operator has stopped", within=CHANGE)


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    """The release that has the CRD, with the previous chart."""
    release, chart = Operator(bed), SCRIPTS / f"released/xmpp-operator-{PREVIOUS}.tgz"
    try:
        helm_upgrade(release, chart, PREVIOUS, "--set", f"watchNamespaces={{{namespace}}}")
        yield release
    finally:
        release.install()


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    users = dict.fromkeys(("juliet", "nurse", "tybalt"), JULIET)
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "users", "namespace": served}, "stringData": users})
    clients = {"enabled": True, "plain": True, "usersFrom": {"secretRef": {"name": "users"}}}
    spec = {"chat": {}, "clients": clients, "bridges": [{"name": "cb1"}], "expose": {"type": "nodePort"}}
    spec["applications"] = [{"name": "shop", "scopes": ["rooms"]}]
    cluster = Cluster(bed, served).create(domain=DOMAIN, drainSeconds=0, **spec)

    kinds = ("UsersReady", "ChatReady", "StoreReady")
    eventually(lambda: cluster.whole(3) and all(cluster.condition(it)["status"] == "True" for it in kinds), "chat works", 2 * CHANGE)
    return cluster


def write_chat_data(cluster: Cluster) -> ET.Element:
    """Gives juliet a contact, history, a room and a file, and returns the file's URL."""
    with juliet_at(cluster, "xmpp-0") as juliet:
        ask(juliet, "type='set'", f"<query xmlns='jabber:iq:roster'><item jid='nurse@{DOMAIN}'/></query>")
        juliet.send(f"<message type='chat' to='nurse@{DOMAIN}'><body>wherefore</body></message>")

        juliet.send(f"<presence to='{ROOM}/juliet'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        form = "<x xmlns='jabber:x:data' type='submit'><field var='muc#roomconfig_persistentroom'><value>1</value></field></x>"
        ask(juliet, f"type='set' to='{ROOM}'", f"<query xmlns='http://jabber.org/protocol/muc#owner'>{form}</query>")
        juliet.send(f"<message type='groupchat' to='{ROOM}'><body>minutes</body></message>")

        request = f"<request xmlns='urn:xmpp:http:upload:0' filename='rose.bin' size='{len(FILE)}'/>"
        slot = ask(juliet, f"type='get' to='upload.{DOMAIN}'", request)

    assert transfer(cluster, "xmpp-0", "PUT", slot.find(".//{*}put"), FILE)[0] == 201
    return slot.find(".//{*}get")


def check_chat_data(cluster: Cluster, pod: str, url: ET.Element) -> None:
    with juliet_at(cluster, pod) as juliet:
        roster = ask(juliet, "type='get'", "<query xmlns='jabber:iq:roster'/>")
        assert [item.get("jid") for item in roster.iterfind(".//{*}item")] == [f"nurse@{DOMAIN}"]
        for owner, text in ((f"juliet@{DOMAIN}", "wherefore"), (ROOM, "minutes")):
            archive = ask(juliet, f"type='set' to='{owner}'", "<query xmlns='urn:xmpp:mam:2'/>")
            assert [body.text for body in archive.iterfind(".//{*}body")] == [text]

    assert transfer(cluster, pod, "GET", url) == (200, FILE)


def versions(cluster: Cluster) -> set[str]:
    return {member["version"].partition(" ")[0] for member in cluster.members().values()}


def processes(cluster: Cluster) -> list[object]:
    """What changes if a member restarts, or is about to."""
    template = cluster.bed.read("statefulset", cluster.name, namespace=cluster.namespace)["spec"]["template"]
    return [template, *(pod["status"]["containerStatuses"][0]["containerID"] for pod in cluster.pods())]


def identity(cluster: Cluster) -> list[object]:
    """What no upgrade may change: the members' ids, the bridge's secret and CA, and the ports."""
    services = cluster.bed.read("services", namespace=cluster.namespace)
    return [cluster.identities(), cluster.binding("cb1"), *(service["spec"]["ports"] for service in services)]


def connections(cluster: Cluster) -> dict:
    return cluster.bed.read("networkpolicy", cluster.name, namespace=cluster.namespace)["spec"]


def roll_back_and_forward(operator: Operator, cluster: Cluster, url: ET.Element) -> None:
    check = [f"{os.environ['XMPP_BIN']}/kubectl-xmpp", "check-rollback", "--to", PREVIOUS, "-n", cluster.namespace]
    subprocess.run(check, timeout=CHANGE, check=True)
    running = processes(cluster)

    operator.bed.helm("rollback", operator.name, *operator.where, "--wait", "--timeout", f"{CHANGE}s", within=2 * CHANGE)
    wait_for_pods(operator, PREVIOUS)
    cluster.change(bridges=[{"name": "cb1"}, {"name": "cb2"}])
    eventually(lambda: cluster.bridge("cb2")["state"] == "Absent" and cluster.whole(3), "the previous operator serves", within=CHANGE)
    assert "tybalt" in cluster.condition("ErasurePending")["message"]
    check_chat_data(cluster, "xmpp-2", url)

    helm_upgrade(operator, CHART, "dev")
    cluster.change(bridges=[{"name": "cb1"}])
    cluster.becomes_whole(3)
    assert processes(cluster) == running


def test_an_upgrade_waits_for_approval_and_keeps_all_chat_data(bed: Bed, operator: Operator, cluster: Cluster) -> None:
    eventually(lambda: versions(cluster) == {PREVIOUS}, "the members are old", within=CHANGE)
    url = write_chat_data(cluster)
    running, before, allowed = processes(cluster), identity(cluster), connections(cluster)

    helm_upgrade(operator, CHART, "dev")
    cluster.change(secretTemplate={"metadata": {"labels": {"team": "chat"}}})
    cluster.becomes_whole(3)
    assert bed.read("secret", "xmpp-bridge-cb1", namespace=cluster.namespace)["metadata"]["labels"]["team"] == "chat"
    assert connections(cluster) == allowed

    # The new operator knows which users the old one has created.
    bed.kubectl("patch", "secret", "users", "--namespace", cluster.namespace, "--type=merge", "--patch", '{"data": {"tybalt": null}}')
    eventually(lambda: "tybalt" in cluster.condition("ErasurePending")["message"], "the user is removed", within=CHANGE)
    update = cluster.condition("UpdateAvailable")
    assert update["reason"] == "WaitsForOwner"
    assert processes(cluster) == running

    bed.kubectl(*shlex.split(re.search("`kubectl (.+?)`", update["message"])[1]))
    eventually(lambda: versions(cluster) == {CURRENT} and cluster.whole(3), "all are updated", within=3 * CHANGE)
    eventually(lambda: cluster.status()["level"] == PREVIOUS_LEVEL, "a rollback is still possible", within=CHANGE)
    check_chat_data(cluster, "xmpp-1", url)
    roll_back_and_forward(operator, cluster, url)

    eventually(lambda: cluster.xmpp("cluster", "level", "raise", "--yes"), "the level is raised", within=CHANGE)
    cluster.wake_operator()
    eventually(lambda: cluster.status()["level"] > PREVIOUS_LEVEL and cluster.whole(3), "the new level is in force", within=CHANGE)
    for pod in cluster.uids():
        check_chat_data(cluster, pod, url)
    assert identity(cluster) == before

    # The unchanged manifest keeps its defaults, and has scheduled no further erasure.
    assert cluster.xmpp("chat", "show")["upload"]["days"] == 0
    assert [it["application"]["private_rooms"] for it in cluster.xmpp("app", "list")] == [True]
    # The file that no message names begins its grace period once the index is complete.
    pending = [it["target"] for it in cluster.xmpp("erasure", "list")]
    assert [it for it in pending if it != {"left_files": {}}] == [{"user": {"name": "tybalt"}}]
