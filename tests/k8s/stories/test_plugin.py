"""`kubectl xmpp`, found by kubectl on the path, with an administrator's rights, with its own role's, and with less."""

import json
import os
import subprocess
import tarfile
from pathlib import Path

import pytest
from clusters import Cluster

from bed import COMMAND, eventually

#: Ceiling of a change of the leader, seconds.
CHANGE = 60


@pytest.fixture(scope="module")
def cluster(bed, served, examples):
    cluster = Cluster(bed, served)
    bed.create(served, "-f", examples / "minimal.yaml")
    cluster.becomes_whole(3)
    return cluster


@pytest.fixture(autouse=True)
def whole(cluster: Cluster) -> None:
    """Each story begins with all members, also after one that has moved the leadership."""
    cluster.becomes_whole(3)


@pytest.fixture(scope="module")
def plugin(cluster):
    """Runs the plugin; the answer has its exit code, and what it said."""
    path = os.pathsep.join([os.environ["XMPP_BIN"], os.environ["PATH"]])

    def call(*arguments, kubeconfig=None):
        own = {"KUBECONFIG": str(kubeconfig)} if kubeconfig else {}
        command = ["kubectl", "xmpp", *arguments, "--namespace", cluster.namespace]
        environment = os.environ | {"PATH": path} | own
        return subprocess.run(command, capture_output=True, text=True, timeout=COMMAND, env=environment)

    return call


def answer(done, code=0):
    """The JSON of an answer that ended so."""
    assert done.returncode == code, done.stdout + done.stderr
    return json.loads(done.stdout)


@pytest.fixture(scope="module")
def person(bed, cluster, tmp_path_factory):
    """Makes a service account with a role of that name, and its kubeconfig."""
    folder = tmp_path_factory.mktemp("people")

    def made(name, kind, role):
        where = ["--namespace", cluster.namespace]
        bed.create(cluster.namespace, "serviceaccount", name)
        whom = f"--serviceaccount={cluster.namespace}:{name}"
        bed.create(cluster.namespace, "rolebinding", name, f"--{kind}={role}", whom)
        token = bed.kubectl("create", "token", name, *where).strip()
        found = json.loads(bed.kubectl("config", "view", "--raw", "--flatten", "--minify", "-o", "json"))
        found["users"][0]["user"] = {"token": token}
        path = folder / f"{name}.kubeconfig"
        path.write_text(json.dumps(found))
        return path

    return made


def test_status_is_what_resource_and_members_say(plugin, cluster):
    def agree():
        said = answer(plugin("status", cluster.name, "-o", "json"))
        assert said["ready"] and said["status"]["votes"] == "3/3"
        roles = {member["name"]: member["says"]["role"] for member in said["members"]}
        return roles == {name: member["role"].lower() for name, member in cluster.members().items()}

    # The resource tells of an election up to ten seconds after it.
    eventually(agree, "the plugin and the resource name the same roles", within=CHANGE)
    text = plugin("status").stdout
    assert "Ready      : yes" in text and all(name in text for name in cluster.members())


def test_the_plan_of_a_cluster_at_rest_is_to_rest_and_nothing_is_wrong(plugin, cluster):
    said = answer(plugin("plan", "-o", "json"))
    assert said["operator"]["step"] == said["now"]["step"] == "Rest" and said["up_to_date"]
    cluster.becomes_published()
    found = json.loads(plugin("doctor", "-o", "json").stdout)
    # Other programs of this machine may keep its disk busy.
    assert [one for one in found if one["code"] != "slow_disk"] == []


def test_leadership_goes_to_the_pod_that_is_named(plugin, cluster):
    to = next(name for name, member in cluster.members().items() if member["role"] == "Follower")
    done = plugin("transfer-leader", cluster.name, "--to", to)
    assert done.returncode == 0 and f"{to} is now the leader" in done.stdout, done.stdout + done.stderr
    eventually(lambda: cluster.status()["leader"] == to, "the status says so", within=CHANGE)
    stranger = plugin("transfer-leader", cluster.name, "--to", "nobody")
    assert stranger.returncode == 2 and "nobody is not a member" in stranger.stderr


def test_a_secret_is_shown_to_who_asks_for_it(plugin, cluster):
    secret = cluster.binding("cb1")["secret"]
    masked = plugin("bridge", "secret", cluster.name, "cb1")
    assert masked.returncode == 0 and secret not in masked.stdout and "xmpp-bridge-cb1" in masked.stdout
    assert answer(plugin("bridge", "secret", cluster.name, "cb1", "--reveal", "-o", "json"))["secret"] == secret
    missing = plugin("bridge", "secret", cluster.name, "cb9")
    assert missing.returncode == 1 and "no bridge cb9" in missing.stderr


def test_a_report_has_all_but_secrets(plugin, cluster, tmp_path):
    path = tmp_path / "report.tar.gz"
    assert plugin("report", "--file", path).returncode == 0
    with tarfile.open(path) as archive:
        held = {member.name: archive.extractfile(member).read().decode() for member in archive.getmembers()}
    for name in cluster.members():
        assert json.loads(held[f"members/{name}.json"])["name"] == name
        assert held[f"logs/{name}.log"]
    assert json.loads(held["resource.json"])["status"]["votes"] == "3/3"
    assert any(event["reason"] == "Initialize" for event in json.loads(held["events.json"]))
    secrets = [cluster.binding(name)["secret"] for name in ("cb1", "cb2")]
    assert not any(secret in text for text in held.values() for secret in secrets)
    again = plugin("report", "--file", path)
    assert again.returncode == 2 and "already exists" in again.stderr


def test_what_is_wrong_is_found_with_its_fix(bed, plugin, cluster):
    cluster.change(bridges=[{"name": "cb1", "secretRef": {"name": "none"}}, {"name": "cb2"}])
    eventually(lambda: cluster.condition("BridgesReady")["status"] == "False", "the status says so", within=CHANGE)
    found = answer(plugin("doctor", "-o", "json"), code=1)
    mine = next(one for one in found if one["code"] == "condition_bridge_faulty")
    assert "Secret none does not exist" in mine["what"] and mine["object"] == "XmppCluster xmpp" and mine["fix"]
    assert plugin("status").returncode == 1
    cluster.change(bridges=[{"name": "cb1"}, {"name": "cb2"}])
    cluster.becomes_whole(3)


def test_the_role_of_the_chart_is_enough(operator, plugin, cluster, person, tmp_path):
    kubeconfig = person("helper", "clusterrole", f"{operator.name}-plugin")
    said = answer(plugin("status", "-o", "json", kubeconfig=kubeconfig))
    assert "unseen" not in said and all("says" in member for member in said["members"])
    assert answer(plugin("plan", "-o", "json", kubeconfig=kubeconfig))["now"]["step"] == "Rest"
    done = answer(plugin("report", "-o", "json", "--file", tmp_path / "report", kubeconfig=kubeconfig))
    assert not done["unseen"] and Path(done["file"]).is_dir()
    to = next(name for name, member in cluster.members().items() if member["role"] == "Follower")
    assert plugin("transfer-leader", cluster.name, "--to", to, kubeconfig=kubeconfig).returncode == 0
    assert answer(plugin("user", "list", "-o", "json", kubeconfig=kubeconfig)) == []
    revealed = plugin("bridge", "secret", cluster.name, "cb1", "--reveal", kubeconfig=kubeconfig)
    assert revealed.returncode == 1 and "forbidden" in revealed.stderr and "Secret xmpp-bridge-cb1" in revealed.stderr


def test_backups_that_cannot_be_read_are_not_an_empty_list(operator, plugin, cluster, person):
    source = {"volume": {"claimName": "backups"}, "passphraseRef": {"name": "key"}}
    cluster.change(restoreFrom=source)
    where = ["--namespace", cluster.namespace]
    cluster.bed.create(cluster.namespace, "quota", "no-jobs", "--hard=count/jobs.batch=0")
    eventually(lambda: cluster.bed.read("quota", "no-jobs", namespace=cluster.namespace)["status"]["hard"], "the quota counts", CHANGE)

    lister = person("lister", "clusterrole", f"{operator.name}-plugin")
    for who, code, cause in (({"kubeconfig": lister}, 0, "may not create Jobs"), ({}, 1, "quota")):
        done = plugin("backup", "list", "-o", "json", **who)
        said = json.loads(done.stdout)
        assert done.returncode == code and "backups" not in said and cause in said["unseen"][0]["message"], said

    cluster.bed.kubectl("delete", "quota", "no-jobs", *where)
    cluster.change(restoreFrom=None)


def test_who_has_less_sees_less_and_is_told(bed, plugin, cluster, person):
    bed.create(cluster.namespace, "role", "reader", "--verb=get,list", "--resource=xmppclusters.xmppcluster.dev")
    kubeconfig = person("reader", "role", "reader")
    said = answer(plugin("status", "-o", "json", kubeconfig=kubeconfig))
    assert said["status"]["votes"] == "3/3" and said["unseen"]
    assert all(word in said["unseen"][0]["message"] for word in ("pods", "forbidden"))
    assert answer(plugin("plan", "-o", "json", kubeconfig=kubeconfig))["now"] is None


def test_failures_have_their_code_object_and_next_step(plugin, tmp_path):
    missing = plugin("status", "nothing")
    assert missing.returncode == 1 and "XmppCluster nothing" in missing.stderr and "Fix: " in missing.stderr
    for command, field in (("web", "spec.web"), ("backup list", "spec.backup")):
        disabled = plugin(*command.split())
        assert disabled.returncode == 1 and field in disabled.stderr, disabled.stderr
    nowhere = tmp_path / "nowhere"
    server = {"name": "nowhere", "cluster": {"server": "https://127.0.0.1:1"}}
    context = {"name": "nowhere", "context": {"cluster": "nowhere", "user": "nowhere"}}
    config = {"apiVersion": "v1", "kind": "Config", "clusters": [server], "contexts": [context], "users": []}
    nowhere.write_text(json.dumps(config | {"current-context": "nowhere"}))
    away = plugin("status", kubeconfig=nowhere)
    assert away.returncode == 3 and "is unreachable" in away.stderr, away.stderr
    unread = plugin("status", "--kubeconfig", tmp_path / "none")
    assert unread.returncode == 2 and str(tmp_path / "none") in unread.stderr
