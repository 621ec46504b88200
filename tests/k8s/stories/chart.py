"""The operator as its chart installs it."""

import json
from collections.abc import Iterator
from contextlib import contextmanager

from bed import ROOT, Bed, eventually
from strict import LABELS

CHART = ROOT / "charts/xmpp-operator"
#: The previous release, which is also the tag of its images, and its level.
PREVIOUS, PREVIOUS_LEVEL = "0.8.0", 10
WAIT = ["--wait", "--timeout", "60s"]


class Operator:
    """A release with these values, in a namespace of the same name. The one with the default name has the CRD."""

    #: A namespace that further releases are told to serve too, but that does not exist.
    MISSING = "not-there-yet"

    def __init__(self, bed: Bed, name: str = "xmpp-operator", **values: object) -> None:
        self.bed, self.name, self.namespace, self.where = bed, name, name, ["--namespace", name]
        #: Its service account, as the audit log names it.
        self.account = f"{name}:{name}"
        self.values = values | {"plugin": {"role": True}, "commonLabels": LABELS, "networkPolicy": {"enabled": True}}

    @classmethod
    @contextmanager
    def further(cls, bed: Bed, suffix: str, served: str, tag: str = "dev") -> Iterator["Operator"]:
        """One more release, which serves one namespace for as long as the block takes."""
        release = cls(bed, f"xmpp-operator-{suffix}", watchNamespaces=[served, cls.MISSING], crds={"create": False})
        release.install(tag)
        try:
            yield release
        finally:
            release.uninstall()

    def install(self, tag="dev"):
        """Installs or upgrades it with the images of this tag, and waits until it is ready."""
        self.bed.make_namespace(self.namespace)
        release = ["upgrade", "--install", self.name, CHART, *self.where, *WAIT, "--values", "-"]
        images = {"image": {"tag": tag, "pullPolicy": "Never"}, "nodeImage": f"localhost/xmpp-node:{tag}"}
        self.bed.helm(*release, given=json.dumps(images | self.values), within=90)

    def uninstall(self):
        self.bed.helm("uninstall", self.name, *self.where, *WAIT, within=90)
        eventually(lambda: self.pods() == [], "the operator's pods are gone", within=60)

    def pods(self):
        """Names of its pods."""
        return [pod["metadata"]["name"] for pod in self.bed.read("pods", namespace=self.namespace)]

    def kill(self):
        """Ends its processes without a chance to tidy up; its Deployment brings others."""
        self.bed.kubectl("delete", "pods", "--all", "--force", "--grace-period=0", *self.where)

    def remove(self):
        """Takes its Deployment away, and waits until nothing of it runs."""
        self.bed.kubectl("delete", "deployment", self.name, *self.where, "--wait")
        eventually(lambda: self.pods() == [], "the operator's pods are gone", within=60)

    def logs(self):
        """What its pods have said, once all of them run."""
        self.bed.kubectl("rollout", "status", f"deployment/{self.name}", "--timeout=50s", *self.where)
        return "".join(self.bed.kubectl("logs", *self.where, pod) for pod in self.pods())

    def acts(self):
        """The pod that holds the Lease."""
        return self.bed.read("lease", self.name, namespace=self.namespace)["spec"]["holderIdentity"]
