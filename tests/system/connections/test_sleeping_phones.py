"""Timeouts for phones, and sessions that sleep (docs/how-to/clients.md)."""

import xml.etree.ElementTree as ET

from harness import Cluster, Harness, Stream, eventually
from meeting import admin
from raw_client.protocol import SM
from test_abuse import until_answer
from test_push import PUSH, AppServer, ask, say
from uploads import PASSWORD, person

MUC = "http://jabber.org/protocol/muc"
DELAY = "{urn:xmpp:delay}delay"


async def enable(stream: Stream) -> ET.Element:
    stream.send(f"<enable xmlns='{SM}' resume='true'/>")
    return await stream.next()


async def test_a_phone_stays_in_its_room_after_its_node_fails_and_gets_the_time_of_all_it_missed(cluster: Cluster) -> None:
    assert (await enable(await person(cluster, "early"))).get("max") == "30"
    admin(cluster, "set_chat", push=True)
    admin(cluster, "serve_rooms")
    server, room = AppServer(), f"family@conference.{cluster.domain}"
    await server.attach(cluster)
    ann, bob = await person(cluster), cluster.user("bob", PASSWORD)
    assert (await enable(await Stream.user(cluster.nodes[0], bob, PASSWORD, "laptop"))).get("max") == "600"
    phone = await Stream.user(cluster.nodes[2], bob, PASSWORD, "phone")
    previd = (await enable(phone)).get("id")
    ann.send(f"<presence to='{room}/Ann'><x xmlns='{MUC}'/></presence>")
    await ask(ann, f"<query xmlns='{MUC}#owner'><x xmlns='jabber:x:data' type='submit'/></query>", room)
    phone.send(f"<presence to='{room}/Bob'><x xmlns='{MUC}'/></presence>")
    await ask(phone, "<enable xmlns='urn:xmpp:carbons:2'/>")
    await ask(phone, f"<enable xmlns='{PUSH}' jid='{server.jid}' node='n'/>")
    handled = phone.handled
    cluster.nodes[2].kill()

    await say(ann, room, kind="groupchat")
    await server.request()
    await say(ann, f"{bob}/laptop")
    ann.send(f"<presence to='{room}/Ann'><show>away</show></presence>")
    await until_answer(ann)
    phone = await Stream.proved(cluster.nodes[1], bob, PASSWORD)
    resumed = await phone.resume(previd, handled)
    assert resumed.tag == f"{{{SM}}}resumed"
    missed = (await until_answer(phone))[:-1]
    assert [(it.get("type"), len(it.findall(DELAY))) for it in missed] == [("groupchat", 1), ("chat", 1), (None, 1)]
    await say(ann, room, kind="groupchat")
    assert (await phone.next()).find(DELAY) is None

    await Stream.user(cluster.nodes[0], bob, PASSWORD, "phone")
    failed = await (await Stream.proved(cluster.nodes[0], bob, PASSWORD)).resume(previd, handled)
    assert (failed.tag, int(failed.get("h"))) == (f"{{{SM}}}failed", int(resumed.get("h")) + 1)


async def test_the_push_timeout_outlasts_a_configured_resumption_timeout(harness: Harness) -> None:
    async with harness.node(clients="detach_timeout = '2s'\n[timing]\nquorum_grace = '2s'") as node:
        node.ask("set_chat", {"archive": False, "pep": False})
        assert node.xmpp("chat", "push-timeout") == {"seconds": None}
        node.xmpp("chat", "push-timeout", "10s")
        assert node.xmpp("chat", "push-timeout") == {"seconds": 10}
        assert node.exchange("set_push_timeout", {"seconds": 31 * 86_400})[0] == 400
        bridge, bob = node.bridge("app"), node.user("bob", PASSWORD)
        server, phone = await Stream.component(node, bridge), await Stream.user(node, bob, PASSWORD)
        enabled = await enable(phone)
        assert enabled.get("max") == "2"
        await ask(phone, f"<enable xmlns='{PUSH}' jid='{bridge.jid}' node='n'/>")
        phone.abort()
        assert (await server.next()).find(f".//{{{PUSH}}}notification") is not None, "the wake-up after half of the time"
        again = await Stream.proved(node, bob, PASSWORD)
        assert (await again.resume(enabled.get("id"), phone.handled)).tag == f"{{{SM}}}resumed"

        node.xmpp("chat", "push-timeout", "default")
        assert "push-timeout 72h" not in node.log.read_text()
        again.abort()
        await eventually(lambda: "push-timeout 72h" in node.log.read_text(), "a warning that the configured timeout prevents sleeping")
