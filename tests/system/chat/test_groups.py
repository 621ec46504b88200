"""What group chats need from the node itself: ids on the wire, the leader's search for retracted messages, and the uptime."""

import asyncio

from harness import Cluster, Stream
from meeting import admin
from test_abuse import archived, enter, until_answer
from uploads import person
from waiting import CEILING

SID = "{urn:xmpp:sid:0}stanza-id"


async def retract(stream: Stream, to: str, kind: str, target: str) -> None:
    stream.send(f"<message type='{kind}' to='{to}' id='r'><retract xmlns='urn:xmpp:message-retract:1' id='{target}'/></message>")
    await until_answer(stream)


async def test_an_author_retracts_by_the_only_id_and_the_domain_tells_its_uptime(cluster: Cluster) -> None:
    admin(cluster, "set_chat", archive=True)
    admin(cluster, "serve_rooms")
    hall, to_bob = f"hall@conference.{cluster.domain}", f"bob@{cluster.domain}"
    ann, bob = [await person(cluster, it) for it in ("ann", "bob")]
    await enter(ann, hall, "Ann")
    for to, kind in (to_bob, "chat"), (hall, "groupchat"):
        for text in "secret", "public":
            ann.send(f"<message type='{kind}' to='{to}' id='{text}'><body>{text}</body></message>")
    echo = next(it for it in await until_answer(ann) if it.get("id") == "secret")
    (only,) = echo.findall(SID)
    assert only.get("by") == hall

    await retract(ann, hall, "groupchat", only.get("id"))
    await retract(ann, to_bob, "chat", "secret")
    await until_answer(bob)
    for stream, archive in (bob, hall), (ann, ""), (bob, ""):
        # The leader replaces the rows in the background.
        async with asyncio.timeout(CEILING):
            while (found := await archived(stream, archive)) == ["secret", "public"]:
                await asyncio.sleep(0.05)
        assert found == ["public"]
    for owner in hall, to_bob:
        assert [it["text"] for it in cluster.nodes[0].xmpp("abuse", "find-messages", owner)["messages"]] == ["public"]

    ann.send(f"<iq type='get' id='up' to='{cluster.domain}'><query xmlns='jabber:iq:last' seconds='999999'/></iq>")
    answer = next(it for it in await until_answer(ann) if it.get("id") == "up")
    longest = max(node.status()["uptime_seconds"] for node in cluster.nodes)
    assert 0 <= int(answer[0].get("seconds")) <= longest + 1
