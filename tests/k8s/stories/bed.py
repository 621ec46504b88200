"""The Kubernetes under the stories: kubectl, waiting, and access to its Nodes.

Knows Kubernetes; knows nothing of XMPP.
"""

import json
import os
import socket
import subprocess
import time
from contextlib import contextmanager
from pathlib import Path

import api
import strict

#: Pause between two looks at a condition, seconds.
LOOK = 0.2
#: Ceiling of one kubectl command, seconds.
COMMAND = 60
SCRIPTS = Path(__file__).resolve().parents[1]
ROOT = SCRIPTS.parents[1]
#: Whether tests/k8s/up has made the cluster, not kind.
OWN = os.environ.get("XMPP_K8S_BED") == "own"
#: The text of the guides.
MANUAL = "\n".join(page.read_text() for page in sorted([ROOT / "docs/getting-started/operator.md", *ROOT.glob("docs/how-to/*.md")]))
#: Paths of the kinds that stories wait for. A process of kubectl for each look would keep a processor busy.
POLLED = {
    "xmc": "/apis/xmppcluster.dev/v1alpha1/namespaces/{}/xmppclusters",
    "events.events.k8s.io": "/apis/events.k8s.io/v1/namespaces/{}/events",
    "pod": "/api/v1/namespaces/{}/pods",
    "pods": "/api/v1/namespaces/{}/pods",
    "pvc": "/api/v1/namespaces/{}/persistentvolumeclaims",
    "secret": "/api/v1/namespaces/{}/secrets",
    "statefulset": "/apis/apps/v1/namespaces/{}/statefulsets",
}


class Never(AssertionError):
    """A condition that did not come true in time."""


def eventually(condition, what, within):
    """Waits until `condition()` is true and returns its value; it may raise until then."""
    deadline = time.monotonic() + within
    while True:
        try:
            value, reason = condition(), None
        except (OSError, LookupError, ValueError, subprocess.SubprocessError, AssertionError) as error:
            value, reason = None, error
        if value:
            return value
        if time.monotonic() > deadline:
            raise Never(f"{what}: not within {within} s" + (f" ({reason})" if reason else ""))
        time.sleep(LOOK)


def dial(address: tuple[str, int]) -> socket.socket:
    """A connection, by as many attempts as a bridge makes: kube-proxy opens the port of a node only after its pod is ready."""
    return eventually(lambda: socket.create_connection(address, timeout=2), f"{address} accepts", within=30)


def run(*command, given=None, within=COMMAND):
    """The output of a command; raises ValueError with what it said if it fails."""
    done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=within)
    if done.returncode:
        raise ValueError(f"{' '.join(map(str, command))}: {done.stderr.strip() or done.stdout.strip()}")
    return done.stdout


def example(words: str) -> str:
    """The one block of code in the manual that has these words."""
    [block] = [block for block in MANUAL.split("```")[1::2] if words in block]
    return block.partition("\n")[2]


class Bed:
    """The cluster of $KUBECONFIG."""

    def kubectl(self, *arguments, **more):
        return run("kubectl", *arguments, **more)

    def apply(self, *objects):
        """Creates or changes objects, given as dictionaries. Each gets the label that its namespace requires."""
        self.kubectl("apply", "-f", "-", given=json.dumps({"apiVersion": "v1", "kind": "List", "items": [*map(self.conform, objects)]}))

    def conform(self, thing: dict) -> dict:
        """The object with the label that its namespace requires, if any."""
        namespace = thing["metadata"].get("namespace")
        labels = api.get(f"/api/v1/namespaces/{namespace}", COMMAND)["metadata"]["labels"] if namespace else {}
        return strict.labelled(thing) if strict.LABEL_RULE.items() <= labels.items() else thing

    def drafts(self, namespace: str, *arguments: object, given: str | None = None) -> list[dict]:
        """The objects that `kubectl create` would create with these arguments."""
        text = self.kubectl("create", "--namespace", namespace, "--dry-run=client", "-o", "json", *arguments, given=given)
        return json.loads("[" + text.replace("\n}\n{", "},{") + "]")

    def create(self, namespace: str, *arguments: object, given: str | None = None) -> None:
        """Like `kubectl create`, but with the label that the namespace requires. The objects may exist."""
        self.apply(*self.drafts(namespace, *arguments, given=given))

    def make_namespace(self, name: str, label_rule: bool = True) -> None:
        """Creates or changes a namespace that denies all traffic, admits only restricted pods, and requires a label."""
        labels = {"pod-security.kubernetes.io/enforce": "restricted"} | (strict.LABEL_RULE if label_rule else {})
        objects = [{"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": name, "labels": labels}}]
        objects.append(strict.labelled(strict.default_deny(name)))
        self.kubectl("apply", "-f", "-", given=json.dumps({"apiVersion": "v1", "kind": "List", "items": objects}))

    def read(self, kind, *name, namespace=None):
        """An object, or with a kind alone the list of them."""
        if kind in POLLED:
            found = api.get("/".join([POLLED[kind].format(namespace), *name]), COMMAND)
        else:
            where = ["--namespace", namespace] if namespace else []
            found = json.loads(self.kubectl("get", kind, *name, *where, "-o", "json"))
        return found if name else found["items"]

    def http(self, namespace, pod, port, path):
        """What a pod answers to GET, through the API server; raises if it is not 200."""
        return self.kubectl("get", "--raw", f"/api/v1/namespaces/{namespace}/pods/{pod}:{port}/proxy{path}")

    def helm(self, *arguments, **more):
        return run("helm", *arguments, **more)

    @contextmanager
    def port(self, namespace, thing, number):
        """A port of this machine's loopback that leads to one of loopback in a pod, or in a pod of a Deployment."""
        command = ["kubectl", "port-forward", "--namespace", namespace, thing, f":{number}"]
        with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
            try:
                # `Forwarding from 127.0.0.1:40123 -> 5347`; if it cannot, it ends, and the line is empty.
                yield int(process.stdout.readline().partition(" -> ")[0].rpartition(":")[2])
            finally:
                process.terminate()

    def portrait(self, namespace):
        """Pods, events and the ends of the logs of a namespace, to be read after a failure."""
        pods = self.kubectl("get", "pods", "--namespace", namespace, "-o", "name").split()
        looks = [("get", "pods,pvc", "-o", "wide"), ("get", "events", "--sort-by=.lastTimestamp")]
        looks += [("logs", pod, "--all-containers", "--prefix", "--tail=30", "--ignore-errors") for pod in pods]
        seen = (["kubectl", *look, "--namespace", namespace] for look in looks)
        return "\n".join(subprocess.run(look, capture_output=True, text=True, timeout=COMMAND).stdout for look in seen)

    def denied(self, namespace: str) -> str:
        """The last packets from and to a namespace that NetworkPolicies have dropped. Only our own cluster logs them."""
        logs = Path(os.environ["KUBECONFIG"]).parent.glob("log/*-policies.log")
        return "\n".join(sorted(line for log in logs for line in log.read_text().splitlines() if f" {namespace}/" in line)[-30:])

    def requests(self, account, since=0):
        """What a service account asked of the API server, from the audit log.

        `since` is where in the log to begin; the second value is where it ends now.
        """
        if OWN:
            where, path = [], Path(os.environ["KUBECONFIG"]).parent / "log/audit.jsonl"
        else:
            where, path = self.on("xmpp-k8s-control-plane"), "/var/log/audit/audit.jsonl"
        log = run(*where, "tail", "-c", f"+{since + 1}", path).encode()
        lines = [line for line in log.splitlines(keepends=True) if line.endswith(b"\n")]
        entries = (json.loads(line) for line in lines)
        mine = [entry for entry in entries if entry["user"]["username"] == f"system:serviceaccount:{account}"]
        return mine, since + sum(map(len, lines))

    def on(self, node):
        """The prefix that runs a command on the Node of this name."""
        return [SCRIPTS / "node", "run", node.removeprefix("node")] if OWN else ["docker", "exec", "--interactive", node]

    def node(self, what, node):
        """`kill` is a power failure of a Node, and `start` ends it. `cut` disconnects the Node until its next start."""
        if OWN:
            run(SCRIPTS / "node", what, node.removeprefix("node"))
        elif what == "cut":
            run(*self.on(node), "ip", "link", "set", "eth0", "down")
        else:
            run("docker", what, node)

    def kill_containers(self, containers, signal="SIGKILL"):
        """Kills the programs of containers, given as node and id, at once and without notice, or signals them."""
        kill = f"ctr -n k8s.io tasks kill --signal {signal}".split()
        ways = [subprocess.Popen([*self.on(node), *kill, container], stdin=subprocess.DEVNULL) for node, container in containers]
        assert [way.wait(COMMAND) for way in ways] == [0] * len(ways)


def ready(thing):
    """Whether the object's condition Ready is true."""
    return any(c["type"] == "Ready" and c["status"] == "True" for c in thing["status"].get("conditions", []))
