"""What is left when volumes are lost: a backup that was made on a schedule, and the members that still have theirs."""

import base64
import re
import shlex
from pathlib import Path

import pytest
from clusters import Cluster
from pods import container

from bed import Bed, eventually

#: A schedule of each minute, and a Job with its pod, seconds.
SCHEDULED = 120
#: A Job that restores, the start of a node and the others that join, seconds.
RESTORED = 180
USERS = {"juliet", "romeo"}
PASSPHRASE = "correct horse battery staple"


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str, examples: Path) -> Cluster:
    """A cluster with users whom no manifest knows, and a backup each minute."""
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": served, "name": "backup-passphrase"}}
    bed.apply(secret | {"stringData": {"secret": PASSPHRASE}})
    cluster = Cluster(bed, served)
    bed.create(served, "-f", examples / "backup.yaml")
    cluster.becomes_whole(3)
    for name in USERS:
        cluster.xmpp("user", "add", name, given="correct horse 1\n")
    return cluster


def users(cluster: Cluster) -> set[str]:
    return {user["name"] for user in cluster.xmpp("user", "list")}


def issuer(cluster: Cluster) -> str:
    """The CA of the certificate that the members present."""
    data = cluster.bed.read("secret", f"{cluster.name}-certificate", namespace=cluster.namespace)["data"]
    return base64.b64decode(data["ca.crt"]).decode().strip()


def test_a_backup_on_a_schedule_begins_a_new_cluster(bed: Bed, served: str, examples: Path, cluster: Cluster) -> None:
    cluster.change(backup={"schedule": "* * * * *"})
    eventually(lambda: cluster.status()["backup"]["lastSuccessTime"], "a backup was made", within=SCHEDULED)
    assert cluster.condition("BackupsReady")["status"] == "True"
    cluster.change(backup={"schedule": "0 3 * * *"})

    bed.create(served, "-f", examples / "restore.yaml")
    restored = Cluster(bed, served, "restored")
    restored.becomes_whole(3, within=RESTORED)
    assert restored.condition("Restored")["status"] == "True"
    assert users(restored) == USERS and "hold-logins" not in restored.requests()
    assert issuer(restored) == issuer(cluster)
    assert restored.status()["clusterId"] != cluster.status()["clusterId"]

    # A cluster with data is never overwritten.
    claim, identities = {"claimName": "xmpp-backups"}, cluster.identities()
    cluster.change(restoreFrom={"volume": claim, "passphraseRef": {"name": "backup-passphrase"}})
    eventually(lambda: cluster.condition("Restored")["reason"] == "HasData", "the field has no effect", within=30)
    cluster.becomes_whole(3)
    assert cluster.identities() == identities
    bed.kubectl("delete", "xmc", "restored", "--namespace", served, "--wait")


@pytest.mark.slow
def test_stuck_jobs_are_explained_and_block_no_later_backup(bed: Bed, served: str, cluster: Cluster) -> None:
    def says(kind: str, status: str, words: str) -> None:
        eventually(lambda: (it := cluster.condition(kind))["status"] == status and words in it["message"], words, within=3 * SCHEDULED)

    cluster.change(backup={"schedule": "* * * * *"}, jobTemplate={"podTemplate": {"spec": {"serviceAccountName": "missing"}}})
    says("BackupsReady", "False", 'serviceaccount "missing" not found')

    sidecar = container("tools", ["busybox", "sleep", "3600"])
    spec = {"serviceAccountName": None, "containers": [sidecar], "terminationGracePeriodSeconds": 1}
    cluster.change(jobTemplate={"podTemplate": {"spec": spec}})
    says("BackupsReady", "True", "a sidecar kept running")
    stopped = cluster.status()["backup"]["lastSuccessTime"]

    cluster.change(backup={"verify": {"schedule": "* * * * *"}}, jobTemplate=None)
    says("BackupsVerified", "True", "can be decrypted")
    eventually(lambda: cluster.status()["backup"]["lastSuccessTime"] > stopped, "backups continue", within=3 * SCHEDULED)

    bed.kubectl("patch", "cronjob", "xmpp-backup", "--namespace", served, "--patch", '{"spec": {"suspend": true}}')
    cluster.change(backup={"verify": None})
    says("BackupsReady", "False", "is suspended")
    assert cluster.condition("Ready")["status"] == "True"


def test_a_member_that_is_left_goes_on_when_its_owner_says_so(bed: Bed, cluster: Cluster) -> None:
    cluster.becomes_whole(3)
    before = cluster.identities()
    # The resource tells of an election up to ten seconds after it.
    leader = eventually(lambda: cluster.xmpp("status")["leader"]["name"], "a member names the leader", within=RESTORED)
    lost = sorted(name for name in before if name != leader)
    volumes = [f"pvc/data-{name}" for name in lost]
    pods = [f"pod/{name}" for name in lost]
    # Both at once: one by one, the cluster would heal itself.
    bed.kubectl("delete", *volumes, *pods, "--namespace", cluster.namespace, "--grace-period=0", "--force", "--wait=false")

    def told() -> str | bool:
        condition = cluster.condition("Degraded")
        return condition["reason"] == "MajorityLost" and condition["message"]

    message = eventually(told, "the condition says what is lost", within=RESTORED)
    assert all(name in message for name in lost) and f"{leader} was the last leader" in message
    assert cluster.condition("Available")["status"] == "False"
    command = re.search("`(.+)`", message)[1]
    bed.kubectl(*shlex.split(command)[1:])
    cluster.becomes_whole(3, within=RESTORED)
    assert cluster.identities()[leader] == before[leader]
    assert users(cluster) == USERS
