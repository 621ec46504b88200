"""Measures the CPU time of a node for a new user of the common room, and for a message in it.

    XMPP_BIN=target/release tests/system/python tests/system/support/common_room_at_scale.py

It fails if a new user costs more with 10 000 users than with 1000. The users come with their keys, so that hashing hides nothing.
"""

import asyncio
import json
import time
from pathlib import Path

from admin_api import PASSWORD, call, populate
from conftest import binaries
from harness import DOMAIN, Cluster, Node, Stream, wait_until

ROOM = f"general@conference.{DOMAIN}"
ROUNDS = 5
STEPS = 40
#: The factor by which two runs of the same size can differ.
NOISE = 1.2


def cpu_ms(node: Node) -> float:
    return sum(int(it.read_text().split()[0]) for it in Path(f"/proc/{node.pid}/task").glob("*/schedstat")) / 1e6


def members(node: Node) -> int:
    return len(call(node, "show_room", name="general")["affiliations"])


def found_company(node: Node, users: int) -> None:
    call(node, "set_chat")
    call(node, "serve_rooms")
    addresses = [f"u{number}@{DOMAIN}" for number in range(users)]
    populate(node, addresses)
    node.printed("room add general --private")
    node.printed("group add Everyone --everyone --room general")
    wait_until(lambda: node.status().get("full_groups") and members(node) == users, "all users are members", 300)


async def join(node: Node, user: str) -> tuple[Stream, list[str]]:
    """The stream of a new occupant, and the history that it gets."""
    stream = await Stream.user(node, f"{user}@{DOMAIN}", PASSWORD)
    stream.send(f"<presence to='{ROOM}/{user}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    texts = []
    while (stanza := await stream.next()).find("{*}subject") is None:
        assert stanza.get("type") != "error"
        texts += [it.text for it in stanza.findall("{*}body")]
    return stream, texts


async def say(stream: Stream, text: str) -> None:
    stream.send(f"<message to='{ROOM}' type='groupchat'><body>{text}</body></message>")
    while (await stream.next()).findtext("{*}body") != text:
        pass


async def measure(node: Node, users: int) -> dict[str, float]:
    node.printed("cluster limits --expected-users 11000")
    begun = time.monotonic()
    found_company(node, users)
    setup = time.monotonic() - begun

    stream, _ = await join(node, "u0")
    hires, messages = [], []
    for turn in range(ROUNDS):
        before = cpu_ms(node)
        for number in range(STEPS):
            populate(node, [f"new{turn}-{number}@{DOMAIN}"])
        hires.append((cpu_ms(node) - before) / STEPS)

        before = cpu_ms(node)
        for number in range(STEPS):
            await say(stream, str(number))
        messages.append((cpu_ms(node) - before) / STEPS)
    stream.abort()

    assert members(node) == users + ROUNDS * STEPS
    user, message = (round(sorted(it)[ROUNDS // 2], 2) for it in (hires, messages))
    return {"setup_seconds": round(setup, 1), "new_user_ms": user, "message_ms": message}


if __name__ == "__main__":
    results = {}
    for size in 1000, 10_000:
        with Cluster.temporary(binaries(), size=1) as cluster:
            results[size] = asyncio.run(measure(cluster.form().nodes[0], size))
    print(json.dumps(results, indent=1))
    assert results[10_000]["new_user_ms"] <= NOISE * results[1000]["new_user_ms"]
