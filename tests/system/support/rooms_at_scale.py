"""Measures a node with default limits and one room for each order, through a snapshot and a restart. `test_size.py` runs it at a small size.

    XMPP_BIN=target/release tests/system/python tests/system/support/rooms_at_scale.py --rooms 100000 [--bridge]

Each room has a seller, a buyer and ten messages. One seller has a tenth of the rooms. An application creates the rooms and sends the
messages. With --bridge, a bridge sends them instead, which takes far less CPU time in a development build.
"""

import argparse
import asyncio
import json
import re
import ssl
import time
from collections.abc import Iterator
from pathlib import Path

from admin_api import PASSWORD, call, populate
from application_api import BackEnd
from conftest import binaries
from harness import DOMAIN, Cluster, Node, Stream, wait_until

SERVICE = f"conference.{DOMAIN}"
MUC = "http://jabber.org/protocol/muc"
PRIVATE = {"members_only": True, "public": False, "non_anonymous": True}
TEXTS = [f"Message {number}: the parcel has left our warehouse, and should arrive on Tuesday." for number in range(10)]
CONNECTIONS = 32
#: Seconds, for a snapshot or a restart of a development build.
TIMEOUT = 300


async def request_all(shop: BackEnd, request: str, bodies: Iterator[dict]) -> None:
    """Makes requests that must succeed. An HTTP library would take more CPU time than the node."""
    context = ssl.create_default_context(cafile=shop.node.cluster.ca)
    head = f"POST /api/v1/{request} HTTP/1.1\r\nHost: {DOMAIN}\r\nAuthorization: Bearer {shop.token}\r\n"

    async def work() -> None:
        reader, writer = await asyncio.open_connection(*shop.node.websocket, ssl=context, server_hostname=DOMAIN)
        for body in map(json.dumps, bodies):
            writer.write(f"{head}Content-Length: {len(body)}\r\n\r\n{body}".encode())
            headers = await reader.readuntil(b"\r\n\r\n")
            answer = await reader.readexactly(int(re.findall(rb"content-length: (\d+)", headers.lower())[0]))
            assert headers.startswith(b"HTTP/1.1 200"), (body, answer)
        writer.transport.abort()

    await asyncio.gather(*(work() for _ in range(CONNECTIONS)))


async def relay(stream: Stream, sender: str, names: list[str]) -> None:
    for first in range(0, len(names), 50):
        for name in names[first : first + 50]:
            route = f"from='{sender}' to='{name}@{SERVICE}"
            messages = "".join(f"<message {route}' type='groupchat'><body>{text}</body></message>" for text in TEXTS)
            stream.send(f"<presence {route}/shop'><x xmlns='{MUC}'/></presence>{messages}<presence {route}/shop' type='unavailable'/>")
        assert all(it.get("type") != "error" for it in await stream.fence(sender, DOMAIN))
    stream.abort()


async def fill(shop: BackEnd, names: list[str], through_bridge: bool) -> None:
    node = shop.node
    users = len(names) // 10 + 2
    bridge = node.bridge("relay")
    sender = f"shop@{bridge.jid}"
    call(node, "serve_rooms", owners=[sender])
    populate(node, [f"seller@{DOMAIN}", *(f"u{number}@{DOMAIN}" for number in range(users))])

    def order(number: int, name: str) -> dict:
        seller = f"u{(number + 1) % users}" if number % 10 else "seller"
        return {"name": name, "settings": PRIVATE, "affiliations": {seller: "member", f"u{number % users}": "member"}}

    await request_all(shop, "create_room", (order(*it) for it in enumerate(names)))
    if through_bridge:
        await relay(await Stream.component(node, bridge), sender, names)
    else:
        await request_all(shop, "send_message", ({"to": f"{name}@{SERVICE}", "text": text} for name in names for text in TEXTS))


async def check_history(shop: BackEnd, name: str) -> None:
    """The application finds all messages, and the seller gets them on joining."""
    found = shop.ask("find_messages", owner=f"{name}@{SERVICE}", full=True)["messages"]
    assert sorted(it["text"] for it in found) == TEXTS

    seller = await Stream.user(shop.node, f"seller@{DOMAIN}", PASSWORD)
    seller.send(f"<presence to='{name}@{SERVICE}/seller'><x xmlns='{MUC}'/></presence>")
    texts = []
    while (stanza := await seller.next()).find("{*}subject") is None:
        texts += [it.text for it in stanza.findall("{*}body")]
    seller.abort()
    assert sorted(texts) == TEXTS


def memory(node: Node) -> dict[str, int]:
    kib = dict(re.findall(r"(\w+):\s+(\d+) kB", Path(f"/proc/{node.pid}/status").read_text()))
    return {"resident_mib": int(kib["VmRSS"]) >> 10, "peak_mib": int(kib["VmHWM"]) >> 10}


async def measure(node: Node, rooms: int, through_bridge: bool = False) -> dict:
    call(node, "set_chat")
    shop = BackEnd.add(node, "shop", scopes=["rooms", "send", "history"])
    names = [f"order-{number}" for number in range(rooms)]
    await fill(shop, names, through_bridge)

    # A node takes a snapshot after an administrator has erased data.
    call(node, "create_room", name="erased")
    applied = node.metric("xmpp_raft_applied_index")
    call(node, "destroy_room", name="erased")
    wait_until(lambda: node.metric("xmpp_raft_snapshot_index") > applied, "a snapshot", TIMEOUT)
    filled = memory(node)

    node.kill()
    killed = time.monotonic()
    node.start()
    wait_until(lambda: node.metric("xmpp_ready"), "the node is ready", TIMEOUT)
    restart = round(time.monotonic() - killed, 1)

    assert shop.ask("find_rooms", limit=1)["total"] == rooms
    for name in names[0], names[::10][-1]:
        await check_history(shop, name)

    budgets = node.xmpp("cluster", "limits")["budgets"]
    used = {name: it["used"] >> 20 for name, it in budgets.items() if it["used"] >> 20}
    return {"filled": filled, "restarted": memory(node), "restart_seconds": restart, "budgets_mib": used}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rooms", type=int, default=100_000)
    parser.add_argument("--bridge", action="store_true")
    given = parser.parse_args()
    with Cluster.temporary(binaries(), size=1) as cluster:
        print(json.dumps(asyncio.run(measure(cluster.form().nodes[0], given.rooms, given.bridge)), indent=1))
