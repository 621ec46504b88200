"""The rows of monitoring/conditions.txt as resources. The operator's own tests check that it derives the same conditions."""

from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple


class State(NamedTuple):
    name: str
    healthy: str
    also_true: str
    argo: str
    kstatus: str
    flux: str
    alert: str


class Case(NamedTuple):
    name: str
    resource: dict
    state: State
    #: The type of the row's condition, and its effect.
    type: str
    effect: str


LINES = [line.split() for line in (Path(__file__).parent / "monitoring/conditions.txt").read_text().splitlines() if line]
STATES = {line[1]: State(*line[1:]) for line in LINES if line[0] == "state"}


def resource(kind: str, type_: str, status: str, reason: str, state: State) -> dict:
    found = {"Ready": ("False" if (type_, status) == ("Degraded", "True") else "True", reason), type_: (status, reason)}
    found["Healthy"] = (state.healthy, {"healthy": "AsDesired", "hibernated": "Hibernated", "paused": "Paused"}.get(state.name, reason))
    if state.also_true != "-":
        found[state.also_true] = ("True", reason)

    conditions = [{"type": key, "status": it[0], "reason": it[1], "message": "why"} for key, it in found.items()]
    head = {"apiVersion": "xmppcluster.dev/v1alpha1", "kind": kind, "metadata": {"generation": 2}, "spec": {}}
    return head | {"status": {"observedGeneration": 2, "conditions": conditions}}


def cases() -> Iterator[Case]:
    """Each reason, before and after its grace period."""
    for kind, type_, status, reasons, first, stalls, effect, _ in (line for line in LINES if line[0].startswith("Xmpp")):
        for reason in reasons.split(","):
            for name in sorted({first, first if stalls == "-" else "stalled"}):
                state = STATES[name]
                yield Case(f"{kind}-{type_}-{reason}-{name}", resource(kind, type_, status, reason, state), state, type_, effect)


def unobserved() -> Iterator[dict]:
    """Resources that are in progress for every consumer: new ones, and those in any state that have just been edited."""
    for kind in ("XmppCluster", "XmppBridge"):
        edited = [resource(kind, "Ready", "True", "Any", state) | {"metadata": {"generation": 3}} for state in STATES.values()]
        yield from edited
        yield edited[0] | {"status": {"conditions": [{"type": "Ready", "status": "Unknown", "reason": "NotServed", "message": "why"}]}}
