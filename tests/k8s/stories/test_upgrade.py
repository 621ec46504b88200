"""Upgrades the chart, CRD, operator and members of the previous release, with chat data, and rolls the operator back.

No member restarts before the approval, or because of the rollback.
"""

import json
import os
import re
import shlex
import subprocess
import tomllib
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from dataclasses import dataclass

import pytest
from chart import CHART, Operator
from chatting import DOMAIN, JULIET, ask, juliet_at, transfer
from clusters import CHANGE, Cluster
from strict import allowance

from bed import ROOT, SCRIPTS, Bed, eventually

# The CRD is the same for all namespaces.
pytestmark = [pytest.mark.alone, pytest.mark.no_label_rule("earlier releases cannot label their objects")]

CURRENT = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
ROOM = f"team@conference.{DOMAIN}"
FILE = bytes(range(256)) * 400
#: Fields that the CRD of 0.4.0 lacks.
NEW_FIELDS = {"secretTemplate": {"metadata": {"labels": {"team": "chat"}}}, "networkPolicy": {"serverPeers": []}}


@dataclass(frozen=True)
class Release:
    version: str
    level: int
    #: Whether its CRD has `NEW_FIELDS`.
    has_new_fields: bool
    #: Whether its CRD has all fields and spellings of this story.
    reads_everything: bool = False


@pytest.fixture(scope="module")
def previous() -> Release:
    return Release("0.6.0", level=8, has_new_fields=True, reads_everything=True)


def helm_upgrade(operator: Operator, chart: object, tag: str, *options: str) -> None:
    """Without options, the release keeps its values."""
    images = f"image.tag={tag},nodeImage=localhost/xmpp-node:{tag}"
    release = ["upgrade", operator.name, chart, *operator.where, "--set", images, *(options or ["--reset-then-reuse-values"])]
    operator.bed.helm(*release, "--wait", "--timeout", f"{CHANGE}s", within=2 * CHANGE)
    wait_for_pods(operator, tag)


def wait_for_pods(operator: Operator, tag: str) -> None:
    def has_only_new_pods() -> bool:
        pods = operator.bed.read("pods", namespace=operator.namespace)
        running = (pod for pod in pods if pod["status"]["phase"] == "Running")
        return all(pod["spec"]["containers"][0]["image"].endswith(f":{tag}") for pod in running)

    eventually(has_only_new_pods, "the other operator has stopped", within=CHANGE)


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str, previous: Release) -> Iterator[Operator]:
    """The release that has the CRD, with the previous chart. That has no NetworkPolicy for the operator, so the owner writes one."""
    release, chart = Operator(bed), SCRIPTS / f"released/xmpp-operator-{previous.version}.tgz"
    bed.make_namespace(release.namespace, label_rule=False)
    bed.apply(allowance(release.namespace, "own", {"app.kubernetes.io/name": "xmpp-operator"}, outgoing=[53, 6443, 8443]))
    try:
        values = f"watchNamespaces={{{namespace}}},plugin.role=true,image.pullPolicy=Never"
        helm_upgrade(release, chart, previous.version, "--reset-values", "--set", values)
        yield release
    finally:
        release.install()
        bed.kubectl("delete", "networkpolicy", "own", *release.where)


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str) -> Cluster:
    users = dict.fromkeys(("juliet", "nurse", "tybalt"), JULIET)
    bed.apply({"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "users", "namespace": served}, "stringData": users})
    clients = {"enabled": True, "plain": True, "usersFrom": {"secretRef": {"name": "users"}}}
    spec = {"chat": {}, "clients": clients, "bridges": [{"name": "cb1"}], "expose": {"type": "nodePort"}}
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


def obstacles(cluster: Cluster, previous: Release) -> set[str]:
    """The fields that `kubectl xmpp check-rollback` names."""
    command = [f"{os.environ['XMPP_BIN']}/kubectl-xmpp", "check-rollback", "--to", previous.version, "-n", cluster.namespace, "-o", "json"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=CHANGE, check=False)
    found = {it["what"].split()[-1] for it in json.loads(done.stdout)}
    assert done.returncode == bool(found)
    return found


def roll_back(operator: Operator, cluster: Cluster, previous: Release, url: ET.Element) -> None:
    operator.bed.helm("rollback", operator.name, *operator.where, "--wait", "--timeout", f"{CHANGE}s", within=2 * CHANGE)
    wait_for_pods(operator, previous.version)
    cluster.change(bridges=[{"name": "cb1"}, {"name": "cb2"}])
    eventually(lambda: cluster.bridge("cb2")["state"] == "Absent" and cluster.whole(3), "the earlier operator serves", within=CHANGE)
    assert "tybalt" in cluster.condition("ErasurePending")["message"]
    check_chat_data(cluster, "xmpp-2", url)


def roll_back_and_forward_without_loss(operator: Operator, cluster: Cluster, previous: Release, url: ET.Element) -> None:
    cluster.change(expose={"type": "NodePort"})
    assert not obstacles(cluster, previous)
    running = processes(cluster)

    roll_back(operator, cluster, previous, url)

    helm_upgrade(operator, CHART, "dev")
    spec = cluster.change(bridges=[{"name": "cb1"}])["spec"]
    cluster.becomes_whole(3)
    assert {name: spec[name] for name in NEW_FIELDS} == NEW_FIELDS
    assert processes(cluster) == running


def roll_back_and_forward(operator: Operator, cluster: Cluster, previous: Release, url: ET.Element) -> None:
    """The owner corrects the spelling that would stop the earlier operator, but lets its CRD prune the new fields."""
    fields = {"bridgeResources": {"namespaceSelector": {"matchLabels": {"xmpp": "none"}}}} | NEW_FIELDS
    lost = {"spec.bridgeResources.namespaceSelector"} if previous.has_new_fields else {f"spec.{it}" for it in fields}
    cluster.change(expose={"type": "NodePort"}, **fields)
    assert obstacles(cluster, previous) == lost | {"spec.expose.type"}
    cluster.change(expose={"type": "nodePort"})
    running = processes(cluster)

    roll_back(operator, cluster, previous, url)

    helm_upgrade(operator, CHART, "dev")
    eventually(lambda: cluster.condition("Ready")["reason"] == "FieldsPruned", "the loss is noticed", within=CHANGE)
    assert all(it in cluster.condition("Ready")["message"] for it in lost)
    cluster.change(**fields)
    cluster.change(bridgeResources=None)
    cluster.becomes_whole(3)
    assert processes(cluster) == running


def test_an_upgrade_waits_for_approval_and_keeps_all_chat_data(bed: Bed, operator: Operator, cluster: Cluster, previous: Release) -> None:
    eventually(lambda: versions(cluster) == {previous.version}, "the members are old", within=CHANGE)
    assert ("secretTemplate" in json.dumps(bed.read("crd", "xmppclusters.xmppcluster.dev")["spec"])) == previous.has_new_fields
    url = write_chat_data(cluster)
    running, before, allowed = processes(cluster), identity(cluster), connections(cluster)

    helm_upgrade(operator, CHART, "dev")
    eventually(lambda: "secretTemplate" in cluster.change(**NEW_FIELDS)["spec"], "the CRD is new", within=CHANGE)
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
    eventually(lambda: cluster.status()["level"] == previous.level, "a rollback is still possible", within=CHANGE)
    check_chat_data(cluster, "xmpp-1", url)
    if previous.reads_everything:
        roll_back_and_forward_without_loss(operator, cluster, previous, url)
    else:
        roll_back_and_forward(operator, cluster, previous, url)

    eventually(lambda: cluster.xmpp("cluster", "level", "raise", "--yes"), "the level is raised", within=CHANGE)
    cluster.wake_operator()
    eventually(lambda: cluster.status()["level"] > previous.level and cluster.whole(3), "the new level is in force", within=CHANGE)
    for pod in cluster.uids():
        check_chat_data(cluster, pod, url)
    assert identity(cluster) == before
