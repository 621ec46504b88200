"""The rules of a locked-down platform, under which the stories run, and what an owner writes to meet them."""

import copy
from collections.abc import Iterable

#: Every object in a namespace with `LABEL_RULE` must have this label.
OWNER = "example.test/owner"
LABELS = {OWNER: "chat"}
LABEL_RULE = {"example.test/label-rule": "on"}
#: The name of the policy that denies all traffic.
DEFAULT_DENY = "default-deny"

#: Kubernetes and Helm create these objects, and give them no label of the owner.
EXEMPT = {
    "event": "request.resource.resource == 'events'",
    "account": "request.resource.resource == 'serviceaccounts' && request.name == 'default'",
    "root-ca": "request.resource.resource == 'configmaps' && request.name == 'kube-root-ca.crt'",
    "release": "request.resource.resource == 'secrets' && request.name.startsWith('sh.helm.release.v1.')",
}


def label_rule() -> list[dict]:
    """The ValidatingAdmissionPolicy that requires the label, and its binding."""
    head = {"apiVersion": "admissionregistration.k8s.io/v1", "metadata": {"name": "label-rule"}}
    everything = {"apiGroups": ["*"], "apiVersions": ["*"], "resources": ["*"], "operations": ["CREATE", "UPDATE"], "scope": "Namespaced"}
    # An object that is older than the rule may change without the label, as the ReplicaSet of an earlier release must.
    has, had = (f"{it}.metadata.?labels[?'{OWNER}'].hasValue()" for it in ("object", "oldObject"))
    policy = {
        "matchConstraints": {"namespaceSelector": {"matchLabels": LABEL_RULE}, "resourceRules": [everything]},
        "matchConditions": [{"name": f"no-{name}", "expression": f"!({it})"} for name, it in EXEMPT.items()],
        "validations": [{"expression": f"{has} || (oldObject != null && !{had})", "message": f"the label {OWNER} is required"}],
    }
    binding = {"policyName": "label-rule", "validationActions": ["Deny"]}
    return [
        head | {"kind": "ValidatingAdmissionPolicy", "spec": policy},
        head | {"kind": "ValidatingAdmissionPolicyBinding", "spec": binding},
    ]


def labelled(original: dict) -> dict:
    """A copy of an object that has the label, and passes it on to what is created for it."""
    made = copy.deepcopy(original)
    spec = made.get("spec") or {}

    places = [made["metadata"]]
    if made["kind"] == "XmppCluster":
        places.append(spec.setdefault("commonMetadata", {}))
    if made["kind"] in ("Deployment", "StatefulSet"):
        places += [it["metadata"] for it in (spec["template"], *spec.get("volumeClaimTemplates", []))]

    # A selector may be the same dictionary as the labels.
    for place in places:
        place["labels"] = (place.get("labels") or {}) | LABELS
    return made


def default_deny(namespace: str) -> dict:
    return _policy(namespace, DEFAULT_DENY, {"podSelector": {}})


def allowance(namespace: str, name: str, labels: dict[str, str], incoming: Iterable[int] = (), outgoing: Iterable[int] = ()) -> dict:
    """The owner's NetworkPolicy for the pods with these labels: TCP ports from and to all addresses. Port 53 includes UDP."""

    def rules(ports: Iterable[int]) -> list[dict]:
        return [{"ports": [{"port": port, "protocol": it} for it in (("TCP", "UDP") if port == 53 else ("TCP",))]} for port in ports]

    return _policy(namespace, name, {"podSelector": {"matchLabels": labels}, "ingress": rules(incoming), "egress": rules(outgoing)})


def for_bridges(namespace: str) -> dict:
    """The policy for the bridges of the examples."""
    return allowance(namespace, "bridges", {"app.kubernetes.io/name": "callbridge"}, outgoing=[53, 5223])


def _policy(namespace: str, name: str, spec: dict) -> dict:
    metadata = {"namespace": namespace, "name": name}
    spec = spec | {"policyTypes": ["Ingress", "Egress"]}
    return {"apiVersion": "networking.k8s.io/v1", "kind": "NetworkPolicy", "metadata": metadata, "spec": spec}
