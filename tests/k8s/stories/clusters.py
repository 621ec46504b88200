"""An XmppCluster as its owner sees it: through kubectl."""

import base64
import json
import re
import time

import api

from bed import COMMAND, POLLED, eventually, ready

#: Ceiling of the start of a cluster whose images are on the nodes, and of a change of members, seconds.
CHANGE = 120


class Cluster:
    """The XmppCluster of this name, which may not exist."""

    def __init__(self, bed, namespace, name="xmpp"):
        self.bed, self.namespace, self.name = bed, namespace, name

    def create(self, **spec: object) -> "Cluster":
        named = {"name": self.name, "namespace": self.namespace}
        self.bed.apply({"apiVersion": "xmppcluster.dev/v1alpha1", "kind": "XmppCluster", "metadata": named, "spec": spec})
        return self

    def read(self):
        return self.bed.read("xmc", self.name, namespace=self.namespace)

    def status(self):
        return self.read()["status"]

    def condition(self, kind):
        return {one["type"]: one for one in self.status()["conditions"]}[kind]

    def members(self):
        """What the status says of each member, by the name of its pod."""
        return {member["name"]: member for member in self.status()["members"]}

    def identities(self):
        """The Raft identity of each member, by the name of its pod. The status lacks that of one whose answer came too late."""
        return eventually(lambda: {name: member["id"] for name, member in self.members().items()}, "all answer", CHANGE)

    def xmpp(self, *arguments, given=None, pod=None):
        """What the command line says in the pod of a member, by default of the one that leads, as JSON."""
        command = ["exec", "-i", "--namespace", self.namespace, pod or self.status()["leader"], "--"]
        command += ["xmpp", "--node", "/var/lib/xmpp/node", "-o", "json", *arguments]
        return json.loads(self.bed.kubectl(*command, given=given) or "null")

    def group(self):
        """The identities of all members, as the leader itself knows them: itself and its peers."""
        # The command fails until the links to members that have just started are up.
        said = eventually(lambda: self.xmpp("status"), "nothing is wrong with the leader", within=CHANGE)
        return {said["id"], *(peer["id"] for peer in said["peers"])}

    def tells_what_members_say(self):
        """Whether the status and each member say the same of who leads, of that member, and of every bridge."""
        status = self.status()
        bridges = {
            bridge["name"]: (bridge["state"].replace("Registered", "Attached"), bridge.get("registeredOn"))
            for bridge in status.get("bridges", [])
        }
        for name, member in self.members().items():
            said = self.xmpp("status", pod=name)
            own = (said["id"], said["role"].capitalize(), said["ready"]["ok"], said["certificate"]["serial"])
            if own != tuple(member.get(key) for key in ("id", "role", "ready", "certificateSerial")):
                return False
            if (said["leader"] or {}).get("name") != status.get("leader"):
                return False
            attached = {bridge["name"]: (bridge["attached"] or {}).get("node") for bridge in said["bridges"]}
            states = {bridge["name"]: bridge["state"].capitalize() for bridge in said["bridges"]}
            if {bridge: (states[bridge], attached[bridge]) for bridge in states} != bridges:
                return False
        return self.status() == status

    def bridges(self):
        """What the status says of each bridge, by its name."""
        return {bridge["name"]: bridge for bridge in self.status().get("bridges", [])}

    def bridge(self, name):
        return self.bridges()[name]

    def whole(self, replicas):
        """Whether it is ready with so many voters, and what was just asked for has been seen.

        The status may be older than the deletion of a pod, so the pods must say the same.
        """
        pods = self.pods()
        if len(pods) != replicas or any("deletionTimestamp" in pod["metadata"] or not ready(pod) for pod in pods):
            return False
        found = self.read()
        seen = found["status"]["observedGeneration"] == found["metadata"]["generation"]
        return seen and ready(found) and found["status"]["votes"] == f"{replicas}/{replicas}"

    def becomes_whole(self, replicas, within=CHANGE):
        eventually(lambda: self.whole(replicas), f"{self.name} is ready with {replicas} members", within=within)

    def pod(self, name):
        return self.bed.read("pod", name, namespace=self.namespace)

    def pods(self) -> list[dict]:
        """The pods of its members, also those that are terminating."""
        found = self.bed.read("pods", namespace=self.namespace)
        return [pod for pod in found if re.fullmatch(rf"{self.name}-\d+", pod["metadata"]["name"])]

    def uids(self):
        """The unique id of each of its pods, by name."""
        return {pod["metadata"]["name"]: pod["metadata"]["uid"] for pod in self.pods()}

    def binding(self, bridge):
        """What the Secret of a bridge holds, in plain text."""
        data = self.bed.read("secret", f"{self.name}-bridge-{bridge}", namespace=self.namespace)["data"]
        return {key: base64.b64decode(value).decode() for key, value in data.items()}

    def requests(self) -> set[str]:
        """What the operator asks of the members at their start, by keys in their ConfigMap."""
        data = self.bed.read("configmap", f"{self.name}-config", namespace=self.namespace)["data"]
        return data.keys() & {"hold-logins", "start-together"}

    def change(self, **spec):
        """Sets fields of the spec, and returns the resource as it is then."""
        where = ["--namespace", self.namespace, "--type=merge", "--patch", json.dumps({"spec": spec})]
        return json.loads(self.bed.kubectl("patch", "xmc", self.name, *where, "-o", "json"))

    def takes_step(self, step: str, since: dict) -> None:
        """Waits until the plan has had this step after that version of the resource. A step may be over between two looks."""
        versions = api.versions(POLLED["xmc"].format(self.namespace), since, CHANGE)
        assert any(one["status"]["plan"]["step"] == step for one in versions), f"the step {step}: not within {CHANGE} s"

    def becomes_published(self) -> None:
        """Waits for the SRV records."""

        def is_published() -> bool:
            if self.condition("DnsPublished")["status"] == "True":
                return True
            # An operator that has looked too early would look again only after a minute.
            self.wake_operator()
            time.sleep(1)
            return False

        eventually(is_published, "DNS has the members", within=CHANGE)

    def wake_operator(self) -> None:
        """Causes a reconciliation without a change of the spec."""
        self.bed.kubectl("annotate", "xmc", self.name, f"look={time.time_ns()}", "--overwrite", "--namespace", self.namespace)

    def delete_pod(self, *names):
        self.bed.kubectl("delete", "pod", *names, "--namespace", self.namespace, "--wait=false")

    def evict(self, pod: str, query: str = "") -> bool:
        """Whether Kubernetes evicts the pod. Only 429 is a refusal that `kubectl drain` retries."""
        eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}}
        status, text = api.send("POST", f"{POLLED['pod'].format(self.namespace)}/{pod}/eviction{query}", eviction, COMMAND)
        if status not in (201, 429):
            raise RuntimeError(text)
        return status == 201

    def told(self, reason):
        """Notes of the Events about it that have this reason."""
        events = self.bed.read("events.events.k8s.io", namespace=self.namespace)
        mine = (event for event in events if event["regarding"].get("name") == self.name)
        return [event["note"] for event in mine if event["reason"] == reason]
