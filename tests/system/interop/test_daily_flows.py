"""Devices receive from this server what they receive from Prosody and ejabberd, unless tests/conformance/README.md says why not."""

import copy
import sys
from pathlib import Path

from harness import TOLERANT, Cluster, Harness

sys.path.append(str(Path(__file__).resolve().parents[2] / "conformance"))

import flows  # noqa: E402
from chat.client import PASSWORD, Site  # noqa: E402
from flows import differences, transcript  # noqa: E402
from wire import Component, Server  # noqa: E402


def test_each_difference_from_both_other_servers_has_a_reason(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, settings=[TOLERANT]) as cluster:
        (node,) = cluster.form().nodes
        node.xmpp("room", "serve")
        node.xmpp("chat", "enable", "--upload-url", "https://{}:{}".format(*node.websocket))
        bridges = [Component(f"{name}.{node.domain}", node.bridge(name).secret) for name in ("one", "two")]
        components, clients = (Server(*it, node.domain, *bridges, node.ca) for it in (node.component, node.client_direct))
        ours = flows.replay(Site(components, clients, lambda name: node.user(name, PASSWORD)))
    transcript.write(ours, written := harness.directory / "transcript.txt", "this server")
    problems = differences.check(transcript.read(written))
    assert not problems, "\n".join([*problems, f"The transcript is in {written}"])


def test_the_comparison_finds_each_kind_of_fault_and_the_reasons_do_not_hide_it() -> None:
    peers = [transcript.read(differences.RECORDED / f"{it}.txt") for it in differences.PEERS]
    reasons, ours = differences.reasons(differences.PAGE.read_text()), copy.deepcopy(peers[0])
    assert list(differences.compare(ours, *peers)) == []
    assert len(differences.problems([], reasons)) == len(reasons) > 0, "without differences, every reason is stale"

    ours["chat: a message"]["bob@domain/Monal"].clear()
    ours["chat: a receipt"]["ann@domain/Conversations"] *= 2
    ours["chat: a retraction"]["ann@domain/Gajim"].reverse()
    ours["chat: a correction"]["bob@domain/Monal"][0].find("body").text = "Other"
    found = differences.problems(list(differences.compare(ours, *peers)), reasons)
    assert [it.removeprefix("unexplained: chat: ") for it in found if not it.startswith("stale")] == [
        "a message: omits `message(hello) from ann@domain/Conversations` for bob@domain/Monal",
        "a receipt: adds `message(receipt) from bob@domain/Monal (no. 2)` for ann@domain/Conversations",
        "a correction: omits `message(correction) from ann@domain/Gajim body text()=Text of correction` for bob@domain/Monal",
        "a correction: adds `message(correction) from ann@domain/Gajim body text()=Other` for bob@domain/Monal",
        "a retraction: reorders `message(retraction) from bob@domain/Monal before message(mistake) from bob@domain/Monal`"
        " for ann@domain/Gajim",
    ]
