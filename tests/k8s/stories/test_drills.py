"""The manifest of a running cluster is applied under another name, with `restoreFrom`."""

import json
import re
import shlex

import pytest

from bed import Bed, eventually
from clusters import CHANGE, Cluster
from pods import POD, container
from strict import allowance

pytestmark = pytest.mark.slow

KEY = {"passphraseRef": {"name": "passphrase"}}


def start_webhook(bed: Bed, namespace: str) -> str:
    """A receiver that logs its callers and refuses their events, which therefore stay queued. Returns its URL."""
    server = container("tools", ["busybox", "httpd", "-f", "-vv", "-p", "8080"])
    spec = {"securityContext": POD, "containers": [server], "terminationGracePeriodSeconds": 1}
    labels = {"app": "webhook"}
    head = {"apiVersion": "v1", "metadata": {"namespace": namespace, "name": "webhook", "labels": labels}}
    bed.apply(
        allowance(namespace, "webhook", labels, incoming=[8080]),
        head | {"kind": "Service", "spec": {"selector": labels, "ports": [{"port": 80, "targetPort": 8080}]}},
        head | {"kind": "Pod", "spec": spec},
    )
    return "http://webhook/events"


def has_posted(cluster: Cluster) -> bool:
    log = cluster.bed.kubectl("logs", "webhook", "--namespace", cluster.namespace)
    return cluster.pod(f"{cluster.name}-0")["status"]["podIP"] in re.findall(r"[0-9.]+", log)


def has_ingress(cluster: Cluster) -> bool:
    return f"/{cluster.name}-" in cluster.bed.kubectl("get", "ingress", "--namespace", cluster.namespace, "-o", "name")


def test_a_drill_is_isolated_until_it_takes_over(bed: Bed, served: str) -> None:
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"namespace": served, "name": "passphrase"}}
    bed.apply(secret | {"stringData": {"secret": "correct horse battery staple"}})
    shop = {"name": "shop", "events": ["user.*"], "webhook": {"url": start_webhook(bed, served)}}
    spec = {"domain": "example.test", "replicas": 1, "drainSeconds": 0, "chat": {"pubsub": True}, "applications": [shop]}

    original = Cluster(bed, served).create(**spec, backup=KEY | {"schedule": "0 3 29 2 *", "volume": {"size": "1Gi"}})
    original.becomes_whole(1)
    eventually(lambda: original.condition("ApplicationsReady")["status"] == "True", "the webhook is set", CHANGE)
    eventually(lambda: original.condition("ChatReady")["status"] == "True", "publish-subscribe is on", CHANGE)
    original.xmpp("pubsub", "add", "news")
    original.xmpp("user", "add", "juliet", given="correct horse battery\n")
    eventually(lambda: has_posted(original) and has_ingress(original), "the original acts as production", CHANGE)
    bed.kubectl("create", "job", "now", "--from=cronjob/xmpp-backup", "--namespace", served)
    eventually(lambda: original.status()["backup"]["lastSuccessTime"], "a backup was made", CHANGE)

    # Now only the content of the backup tells who made it.
    original.change(backup=None)
    files = {"upload": {"totalSize": "1Ti", "s3": {"bucket": "files", "endpoint": shop["webhook"]["url"].removesuffix("/events")}}}
    files["upload"]["s3"]["credentialsRef"] = {"name": "absent"}
    drill = Cluster(bed, served, "drill").create(**spec | {"chat": files}, restoreFrom=KEY | {"volume": {"claimName": "xmpp-backups"}})
    drill.becomes_whole(1, within=3 * CHANGE)
    assert "hold-logins" not in drill.requests()
    eventually(lambda: drill.condition("ChatReady")["status"] == "True", "chat works without the bucket", CHANGE)
    assert [it["node"] for it in drill.xmpp("pubsub", "list")] == ["news"]
    assert "juliet" in [it["name"] for it in drill.xmpp("user", "list")]
    assert drill.xmpp("user", "invite")["url"].startswith(f"https://drill.{served}.svc")

    bed.kubectl("delete", "xmc", original.name, "--namespace", served, "--wait")
    drill.change(chat={"upload": None})
    drill.becomes_whole(1)
    isolated = drill.condition("Isolated")
    assert (isolated["status"], isolated["reason"]) == ("True", "Drill")
    assert not has_posted(drill) and not has_ingress(drill)

    bed.kubectl(*shlex.split(re.search("`kubectl (.+)`", isolated["message"])[1]))
    eventually(lambda: "--isolated" not in json.dumps(drill.pods()), "the pod is replaced", 2 * CHANGE)
    drill.becomes_whole(1)
    eventually(lambda: has_posted(drill) and has_ingress(drill), "the drill acts as production", CHANGE)
    assert drill.condition("Isolated")["reason"] == "TakenOver"
    eventually(lambda: drill.xmpp("user", "invite")["url"].startswith("https://example.test/"), "links name the public host", CHANGE)
