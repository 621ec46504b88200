"""Finds what both other servers do and this server does not, or the reverse, and matches it with the documented reasons.

Whole stanzas of two servers are rarely equal, so a stanza is split into facts: that it arrived, each of its elements, attributes and
texts, and that it came before another stanza of the same sender. A fact on which the other servers agree must hold here too.
"""

import re
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import combinations
from pathlib import Path

from chat.client import Element

from .transcript import ANY, Transcript, read, split

RECORDED = Path(__file__).parent / "recorded"
PEERS = "prosody", "ejabberd"
PAGE = Path(__file__).resolve().parents[1] / "README.md"
#: Attributes that distinguish an element from its siblings.
KEYS = {"field": "var", "feature": "var", "status": "code", "stanza-id": "by", "identity": "type", "items": "node"}
#: A path from a stanza's name to one of its parts.
Fact = tuple[str, ...]


@dataclass(frozen=True)
class Difference:
    step: str
    device: str
    #: What this server does: it `adds`, `omits` or `reorders` something, or `wraps` a message in a carbon copy.
    kind: str
    fact: str

    def __str__(self) -> str:
        return f"{self.step}: {self.kind} `{self.fact}` for {self.device}"


def stanza_name(stanza: Element, device: str) -> str:
    """Identifies a stanza across servers. A missing `from` means the account (RFC 6120, 8.1.2.1)."""
    name = split(stanza.tag)[1]
    if name not in ("iq", "message", "presence"):
        return name
    sender = stanza.get("from", device.partition("/")[0])
    ids = [it.get("id") for it in stanza.iter() if it.tag in ("iq", "message") and it.get("id", ANY) != ANY]
    wrappers = [split(it.tag)[1] for it in stanza if split(it.tag)[0] in ("urn:xmpp:carbons:2", "urn:xmpp:mam:2") and name == "message"]
    topic = [*wrappers, *ids[-1:]]
    if name == "presence":
        topic = [stanza.get("type", "available")]
    elif stanza.find(".//{*}invite") is not None:
        topic = [*wrappers, "invite"]
    elif (event := stanza.find("{*}event/*")) is not None:
        topic = ["event", event.get("node")]
    elif not ids:
        topic += sorted({split(it.tag)[1] for it in stanza} & {"subject", "query", "block", "unblock", "pubsub"})
    return f"{name}({' '.join(topic)}) from {sender}"


def parts(element: Element, path: Fact) -> Iterator[Fact]:
    yield path
    for key, value in element.attrib.items():
        if key != KEYS.get(split(element.tag)[1]):
            yield *path, f"@{split(key)[1]}"
            yield *path, f"@{split(key)[1]}", f"={value}"
    if element.text:
        yield *path, "text()"
        yield *path, "text()", f"={element.text}"
    for child in element:
        namespace, name = split(child.tag)
        key = child.get(KEYS.get(name, "jid" if name == "item" and namespace.endswith(("#items", "#admin", ":roster")) else ""))
        # Only `x` has several meanings.
        name += f"{{{namespace.rpartition('/')[2]}}}" if name == "x" else ""
        name += f"[{key}]" if key else ""
        yield from parts(child, (*path, name))
        if namespace != split(element.tag)[0]:
            yield *path, name, f"@xmlns={namespace}"


def facts(stanzas: list[Element], device: str) -> tuple[set[Fact], list[str]]:
    """The facts, and the stanzas' names in order. A repeated name gets a number."""
    found, names, seen = set(), [], Counter()
    for stanza in stanzas:
        seen[name := stanza_name(stanza, device)] += 1
        names.append(name if seen[name] == 1 else f"{name} (no. {seen[name]})")
        found.update(parts(stanza, (names[-1],)))
    return found, names


def sender(name: str) -> str:
    return re.split("[/ ]", name.partition(" from ")[2])[0]


def outermost(found: set[Fact]) -> set[Fact]:
    return {it for it in found if it[:-1] not in found}


def carbon_of(fact: Fact, device: str) -> Fact:
    """The fact that the device got this message as a carbon copy."""
    return re.sub(r"^message\((.*)\) from \S+$", rf"message(received \1) from {device.partition('/')[0]}", fact[0]), *fact[1:]


def compare(ours: Transcript, one: Transcript, other: Transcript) -> Iterator[Difference]:
    for step in ours:
        for device in sorted({*ours[step], *one[step], *other[step]}):
            received = (facts(it[step].get(device, []), device) for it in (ours, one, other))
            (here, first, second), (order, *orders) = zip(*received, strict=True)
            omitted, added = (outermost(it) for it in ((first & second) - here, here - first - second))
            wrapped = {it for it in omitted if carbon_of(it, device) in added}
            added -= {carbon_of(it, device) for it in wrapped}
            for kind, found in ("omits", omitted - wrapped), ("adds", added), ("wraps", wrapped):
                for fact in sorted(found):
                    yield Difference(step, device, kind, " ".join(fact).replace(" =", "="))
            common = [name for name in order if all(name in it for it in orders)]
            for early, late in combinations(common, 2):
                if sender(early) == sender(late) and all(it.index(early) > it.index(late) for it in orders):
                    yield Difference(step, device, "reorders", f"{early} before {late}")


def reasons(page: str) -> list[tuple[str, str]]:
    """The kinds and patterns in the table of differences. A pattern may begin with a step, and `*` is any text."""
    section = page.partition("\n## Daily flows of apps\n")[2].partition("\n## ")[0]
    rows = re.findall(r"(?m)^\| (adds|omits|reorders|wraps) \|([^|]+)\| *[^| ][^|]*\|$", section)
    return [(kind, pattern) for kind, cell in rows for pattern in re.findall("`([^`]+)`", cell)]


def problems(differences: list[Difference], explained: list[tuple[str, str]]) -> list[str]:
    """Differences without a reason, and reasons without a difference."""

    def matches(difference: Difference, kind: str, pattern: str) -> bool:
        subject = f"{difference.step}: {difference.fact}" if ": " in pattern else difference.fact
        return kind == difference.kind and bool(re.fullmatch(".*".join(map(re.escape, pattern.split("*"))), subject))

    unexplained = [f"unexplained: {it}" for it in differences if not any(matches(it, *reason) for reason in explained)]
    return unexplained + [f"stale: {it[0]} `{it[1]}`" for it in explained if not any(matches(one, *it) for one in differences)]


def check(ours: Transcript) -> list[str]:
    """The problems of this transcript, compared with the recorded ones."""
    peers = [read(RECORDED / f"{it}.txt") for it in PEERS]
    if any(list(it) != list(ours) for it in peers):
        return ["the recordings have other steps than the flows: run tests/conformance/record_flows.py"]
    return problems(list(compare(ours, *peers)), reasons(PAGE.read_text()))
