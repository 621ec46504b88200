"""All namespaces are lost. The same manifests and a backup give the same cluster, on which each edit has the same effect."""

import json
from collections.abc import Callable, Iterator

import credentials
import pytest
import test_edits
from chart import Operator
from chatting import exchange
from clusters import CHANGE, Cluster
from raw_client.protocol import Refused
from test_bridge_resources import Claim
from test_edits import EDITS, EVERYTHING, PASSWORD, SPEC, pending, populate, put_secret, readable, session

from bed import Bed, eventually

pytestmark = pytest.mark.slow

HOLDER, RIVAL = "lost-holder-e2e", "lost-rival-e2e"
BACKUPS = {"passphraseRef": {"name": "passphrase"}, "volume": {"claimName": "backups"}}
MORE = {
    "bridges": [{"name": "cb1"}],
    "bridgeResources": {"allowedNamespaces": [HOLDER, RIVAL]},
    "applications": [credentials.APPLICATION],
    "backup": BACKUPS | {"schedule": "0 3 29 2 *"},
}
CHOSEN = "a password that bob has chosen"

Saved = dict[str, dict[str, str]]


@pytest.fixture(scope="module")
def operator(bed: Bed, namespace: str) -> Iterator[Operator]:
    bed.kubectl("delete", "namespace", HOLDER, RIVAL, "--ignore-not-found", within=CHANGE)
    for team in (HOLDER, RIVAL):
        bed.make_namespace(team)

    values = {"watchNamespaces": [namespace], "bridgeNamespaces": [HOLDER, RIVAL], "crds": {"create": False}}
    release = Operator(bed, "xmpp-operator-lost-namespace", replicas=1, **values)
    release.install()
    yield release
    release.uninstall()
    bed.kubectl("delete", "namespace", HOLDER, RIVAL, "--ignore-not-found", "--wait=false")


def provide_backups(cluster: Cluster, **spec: str) -> None:
    put_secret(cluster, "passphrase", secret=PASSWORD)
    named = {"name": "backups", "namespace": cluster.namespace}
    asked = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}} | spec
    cluster.bed.apply({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": named, "spec": asked})


@pytest.fixture(scope="module")
def saved(bed: Bed, served: str) -> Saved:
    """Backs up a cluster, and returns the values in its generated Secrets."""
    cluster = Cluster(bed, served)
    provide_backups(cluster)
    populate(cluster, **MORE)
    put_secret(cluster, "users", ann=PASSWORD, bob=PASSWORD, cyd=PASSWORD)
    eventually(lambda: cluster.xmpp("user", "show", "cyd"), "cyd exists", CHANGE)
    with session(cluster, "bob") as bob:
        change = f"<query xmlns='jabber:iq:register'><username>bob</username><password>{CHOSEN}</password></query>"
        assert exchange(bob, "type='set'", change)[-1].get("type") == "result"
    claim = Claim(cluster, HOLDER, "alerts").create(deletionPolicy="Delete").becomes("Accepted")

    bed.kubectl("create", "job", "now", "--from=cronjob/xmpp-backup", "--namespace", served)
    eventually(lambda: cluster.status()["backup"]["lastSuccessTime"], "a backup was made", 2 * CHANGE)
    return credentials.before(cluster) | {"alerts": {"secret": claim.secret()}}


@pytest.fixture(scope="module")
def cluster(bed: Bed, served: str, operator: Operator, saved: Saved) -> Cluster:
    """The restored cluster. Only the volume of the backups has survived, cyd has left, and a rival claims the bridge first."""
    assert saved
    volume = bed.read("pvc", "backups", namespace=served)["spec"]["volumeName"]

    def change_volume(**spec: object) -> None:
        bed.kubectl("patch", "pv", volume, "--type=merge", "--patch", json.dumps({"spec": spec}))

    change_volume(persistentVolumeReclaimPolicy="Retain")
    bed.kubectl("delete", "namespace", served, HOLDER, RIVAL, within=2 * CHANGE)
    for name in (served, HOLDER, RIVAL):
        bed.make_namespace(name)
    # The operator's Roles were in these namespaces.
    operator.install()

    cluster = Cluster(bed, served)
    change_volume(claimRef={"uid": None, "resourceVersion": None})
    provide_backups(cluster, volumeName=volume)
    put_secret(cluster, "users", ann=PASSWORD, bob=PASSWORD)
    put_secret(cluster, "database", password=CHOSEN)
    Claim(cluster, RIVAL, "alerts").create()
    cluster.create(**SPEC, **MORE, restoreFrom=BACKUPS).becomes_whole(1, within=3 * CHANGE)
    change_volume(persistentVolumeReclaimPolicy="Delete")
    return cluster


def test_the_generated_credentials_work_until_they_are_rotated(cluster: Cluster, saved: Saved) -> None:
    credentials.after(cluster, saved)


def test_users_have_their_data_and_passwords_unless_they_have_left(cluster: Cluster) -> None:
    assert readable(cluster) == EVERYTHING
    with session(cluster, "bob", CHOSEN):
        pass

    assert pending(cluster) == {"cyd"}
    with pytest.raises(Refused), session(cluster, "cyd"):
        pass


def test_a_bridge_waits_for_its_team(cluster: Cluster, saved: Saved) -> None:
    assert Claim(cluster, RIVAL, "alerts").becomes("NameTaken").secret() is None
    assert f"{HOLDER}/alerts" in cluster.condition("RecordsRestored")["message"]

    claim = Claim(cluster, HOLDER, "alerts").create(deletionPolicy="Delete").becomes("Accepted")
    assert claim.secret() == saved["alerts"]["secret"]
    eventually(lambda: all(it["type"] != "RecordsRestored" for it in cluster.status()["conditions"]), "nothing is awaited", CHANGE)


@pytest.mark.parametrize(("edit", "target"), EDITS.values(), ids=EDITS)
def test_a_reverted_edit_loses_nothing(cluster: Cluster, edit: Callable[[Cluster], object], target: str) -> None:
    test_edits.test_a_reverted_edit_loses_nothing(cluster, edit, target)
