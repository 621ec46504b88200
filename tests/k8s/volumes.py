"""volumes.py DISKS: the volume provisioner of the test cluster. DISKS/NODE/lib is the /var/lib of a Node.

A volume is a folder on the Node that the scheduler chose. It belongs to root with mode 0755, like a new file system on a cloud's disk,
so pods need fsGroup. Sizes are recorded, not enforced.
"""

import json
import shutil
import sys
import threading
import time
import traceback
from collections.abc import Callable
from contextlib import closing
from http.client import HTTPException
from pathlib import Path

from stories import api

NAME = "xmpp.test/volumes"
VOLUMES = "/api/v1/persistentvolumes"
NODE, OWNER = "volume.kubernetes.io/selected-node", "pv.kubernetes.io/provisioned-by"
TIMEOUT = 30


def folder(node: str, volume: str) -> Path:
    return Path(sys.argv[1], node, "lib/volumes", volume)


def send(method: str, path: str, body: dict, done_before: int) -> None:
    status, text = api.send(method, path, body, TIMEOUT)
    if status >= 300 and status != done_before:
        raise ValueError(f"{method} {path}: {text}")


def provision(claim: dict) -> None:
    metadata, spec = claim["metadata"], claim["spec"]
    annotations = metadata.get("annotations", {})
    if spec.get("volumeName") or NODE not in annotations or annotations.get("volume.kubernetes.io/storage-provisioner") != NAME:
        return
    node, name = annotations[NODE], f"pvc-{metadata['uid']}"
    storage_class = api.get(f"/apis/storage.k8s.io/v1/storageclasses/{spec['storageClassName']}", TIMEOUT)
    folder(node, name).mkdir(mode=0o755, exist_ok=True)
    on_node = {"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "In", "values": [node]}]}
    volume = {
        "accessModes": spec["accessModes"],
        "capacity": spec["resources"]["requests"],
        "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")},
        "local": {"path": f"/var/lib/volumes/{name}"},
        "nodeAffinity": {"required": {"nodeSelectorTerms": [on_node]}},
        "persistentVolumeReclaimPolicy": storage_class["reclaimPolicy"],
        "storageClassName": spec["storageClassName"],
    }
    send("POST", VOLUMES, {"metadata": {"name": name, "annotations": {OWNER: NAME, NODE: node}}, "spec": volume}, done_before=409)


def reclaim(volume: dict) -> None:
    name, annotations = volume["metadata"]["name"], volume["metadata"].get("annotations", {})
    if (annotations.get(OWNER), volume["status"]["phase"], volume["spec"]["persistentVolumeReclaimPolicy"]) == (NAME, "Released", "Delete"):
        shutil.rmtree(folder(annotations[NODE], name), ignore_errors=True)
        send("DELETE", f"{VOLUMES}/{name}", {}, done_before=404)


def watch(path: str, handle: Callable[[dict], None]) -> None:
    """A new watch begins with all existing objects, so it also retries what has failed."""
    while True:
        try:
            with closing(api.connect(2 * TIMEOUT)) as connection:
                connection.request("GET", f"{path}?watch=1&resourceVersion=0&timeoutSeconds={TIMEOUT}")
                for event in map(json.loads, connection.getresponse()):
                    if event["type"] in ("ADDED", "MODIFIED"):
                        handle(event["object"])
        except (OSError, HTTPException, LookupError, ValueError):
            traceback.print_exc()
            time.sleep(1)


if __name__ == "__main__":
    threading.Thread(target=watch, args=(VOLUMES, reclaim), daemon=True).start()
    watch("/api/v1/persistentvolumeclaims", provision)
