"""A cluster goes back to a backup under its own name, and forward again."""

import json
import os
import re
import shlex
from pathlib import Path

import pytest
from clusters import Cluster

from bed import Bed, eventually, run

pytestmark = pytest.mark.slow

#: Three Jobs and the start of a member, seconds.
RESTORED = 420


def listed(cluster: Cluster) -> list[str]:
    """The names of the backups, newest first."""
    plugin = Path(os.environ["XMPP_BIN"], "kubectl-xmpp")
    said = json.loads(run(plugin, "backup", "list", "-o", "json", "--namespace", cluster.namespace, within=RESTORED))
    assert said["kind"] == "List" and all(it["kind"] == "Job" for it in said["items"]) and not said["unseen"], said
    return [it["name"] for it in said["backups"]]


def says(cluster: Cluster, reason: str) -> str:
    return eventually(lambda: (it := cluster.condition("Restored"))["reason"] == reason and it["message"], reason, within=RESTORED)


def confirm(cluster: Cluster, offer: str, backup: str) -> None:
    command = re.search("`(kubectl annotate [^`]+go-back[^`]+)`", offer)[1]
    cluster.bed.kubectl(*shlex.split(command.replace("BACKUP", backup))[1:])
    says(cluster, "GoingBack")


def users(cluster: Cluster) -> set[str]:
    cluster.becomes_whole(1, within=RESTORED)
    assert "hold-logins" not in cluster.requests()
    return {user["name"] for user in cluster.xmpp("user", "list")}


def backed_up(cluster: Cluster) -> None:
    eventually(lambda: cluster.status()["clusterId"] in cluster.condition("BackupsReady")["message"], "the new id has a backup", RESTORED)


def test_a_cluster_goes_back_and_forward_again(bed: Bed, served: str) -> None:
    where, key = ["--namespace", served], {"passphraseRef": {"name": "key"}}
    bed.create(served, "secret", "generic", "key", "--from-literal=secret=correct horse battery staple")
    backup = {"schedule": "0 3 29 2 *", "keep": 1, "volume": {"size": "1Gi"}} | key
    cluster = Cluster(bed, served).create(domain="example.test", replicas=1, bridges=[{"name": "cb1"}], backup=backup)
    cluster.becomes_whole(1)

    def lasting() -> tuple:
        return cluster.binding("cb1"), bed.read("service", "xmpp", namespace=served)["metadata"]["uid"]

    cluster.xmpp("user", "add", "juliet", given="correct horse 1\n")
    bed.kubectl("create", "job", "yesterday", "--from=cronjob/xmpp-backup", *where)
    eventually(lambda: cluster.status()["backup"]["lastSuccessTime"], "a backup was made", within=RESTORED)
    cluster.xmpp("user", "add", "romeo", given="correct horse 2\n")
    [yesterday], before, pods = listed(cluster), lasting(), cluster.uids()

    cluster.change(restoreFrom={"volume": {"claimName": "xmpp-backups"}} | key)
    offer = says(cluster, "HasData")
    confirm(cluster, offer, "typo.backup")
    assert "typo.backup" in says(cluster, "CannotGoBack")
    assert users(cluster) == {"juliet", "romeo"} and cluster.uids() == pods

    confirm(cluster, offer, yesterday)
    offer = says(cluster, "Restored")
    assert users(cluster) == {"juliet"} and lasting() == before
    backed_up(cluster)

    today = re.search(r"is in the backup (\S+\.backup)", offer)[1]
    confirm(cluster, offer, today)
    says(cluster, "Restored")
    assert users(cluster) == {"juliet", "romeo"} and lasting() == before
    backed_up(cluster)

    cluster.change(hibernated=True)
    eventually(lambda: not cluster.pods(), "no member runs", within=RESTORED)
    assert listed(cluster)[3:] == [today, yesterday]
