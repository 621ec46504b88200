"""Two devices of one user by slixmpp, on two nodes: copies of messages, blocked addresses, and a phone that nobody looks at."""

import asyncio

import pytest
from slixmpp import Message
from slixmpp.exceptions import IqError

from clients import Client
from harness import Cluster, Node, eventually

pytestmark = pytest.mark.judge("slixmpp")

PASSWORD = "correct horse"


class Device(Client):
    """Keeps also the copies that it gets: (direction, sender, body)."""

    def __init__(self, cluster: Cluster, jid: str, node: Node, **options: object) -> None:
        super().__init__(cluster, jid, PASSWORD, node, **options)
        self.copies, self.errors, self.statuses = [], [], []
        for plugin in ("xep_0191", "xep_0280", "xep_0352"):
            self.register_plugin(plugin)
        for direction in ("received", "sent"):
            self.add_event_handler(f"carbon_{direction}", lambda copy, name=direction: self._copied(name, copy))
        self.add_event_handler("message_error", lambda error: self.errors.append(error["error"]["condition"]))
        self.add_event_handler("changed_status", lambda shown: self.statuses.append((shown["from"].bare, shown["status"])))

    def _copied(self, direction: str, copy: Message) -> None:
        message = copy[f"carbon_{direction}"]
        self.copies.append((direction, message["from"].full, message["body"]))


async def trio(cluster: Cluster) -> tuple[Device, Device, Device]:
    """Two devices of romeo, the first of which is preferred, and one of juliet."""
    _, (one, two) = await cluster.whole()
    romeo, juliet = (cluster.user(name, PASSWORD) for name in ("romeo", "juliet"))
    desk = await Device(cluster, f"{romeo}/desk", one, priority=5).start()
    phone = await Device(cluster, f"{romeo}/phone", two).start()
    other = await Device(cluster, f"{juliet}/balcony", one).start()
    return desk, phone, other


async def test_both_devices_see_both_sides_of_a_conversation(cluster: Cluster) -> None:
    desk, phone, juliet = await trio(cluster)
    info = await phone.plugin["xep_0030"].get_info(cluster.domain, timeout=10)
    assert {"urn:xmpp:carbons:2", "urn:xmpp:blocking"} <= set(info["disco_info"]["features"])
    await phone.plugin["xep_0280"].enable(timeout=10)
    juliet.send_message(mto=desk.boundjid.bare, mbody="wherefore")
    await eventually(lambda: desk.bodies == ["wherefore"], "the preferred device has the message")
    desk.send_message(mto=juliet.boundjid.full, mbody="shall I speak")
    await eventually(lambda: juliet.bodies == ["shall I speak"], "the answer")
    expected = [
        ("received", juliet.boundjid.full, "wherefore"),
        ("sent", desk.boundjid.full, "shall I speak"),
    ]
    await eventually(lambda: phone.copies == expected, "the other device has copies of both")
    assert (phone.bodies, desk.copies, juliet.copies) == ([], [], [])
    await phone.plugin["xep_0280"].disable(timeout=10)
    juliet.send_message(mto=desk.boundjid.bare, mbody="again")
    await eventually(lambda: len(desk.bodies) == 2, "the next message")
    await phone.plugin["xep_0199"].ping(cluster.domain, timeout=10)
    assert phone.copies == expected
    await asyncio.gather(desk.end(), phone.end(), juliet.end())


async def test_whom_one_device_blocks_is_blocked_for_both(cluster: Cluster) -> None:
    desk, phone, juliet = await trio(cluster)
    blocking = phone.plugin["xep_0191"]
    assert await desk.plugin["xep_0191"].get_blocked_jids(timeout=10) == set()
    changes = []
    desk.add_event_handler("blocked", lambda _: changes.append("blocked"))
    desk.add_event_handler("unblocked", lambda _: changes.append("unblocked"))
    await blocking.block(juliet.boundjid.bare, timeout=10)
    await eventually(lambda: changes == ["blocked"], "the other device is told")
    assert await blocking.get_blocked_jids(timeout=10) == {juliet.boundjid.bare}
    juliet.send_message(mto=desk.boundjid.bare, mbody="hello")
    await eventually(lambda: juliet.errors == ["service-unavailable"], "she learns nothing but that")
    with pytest.raises(IqError) as refused:
        await desk.plugin["xep_0199"].send_ping(juliet.boundjid.full, timeout=10)
    assert refused.value.condition == "not-acceptable"
    await blocking.unblock(juliet.boundjid.bare, timeout=10)
    juliet.send_message(mto=desk.boundjid.bare, mbody="and now")
    await eventually(lambda: desk.bodies == ["and now"], "only what she says now")
    assert changes == ["blocked", "unblocked"]
    await asyncio.gather(desk.end(), phone.end(), juliet.end())


async def test_a_phone_that_nobody_looks_at_gets_the_last_presence_with_the_next_message(cluster: Cluster) -> None:
    desk, phone, juliet = await trio(cluster)
    juliet.send_presence_subscription(pto=phone.boundjid.bare)
    seen = lambda: [status for jid, status in phone.statuses if jid == juliet.boundjid.bare]  # noqa: E731
    juliet.send_presence(pstatus="0")
    await eventually(lambda: seen()[-1:] == ["0"], "romeo sees juliet")
    assert phone.plugin["xep_0352"].enabled
    phone.plugin["xep_0352"].send_inactive()
    # Its answer shows that the node has read what came before.
    await phone.plugin["xep_0199"].ping(cluster.domain, timeout=10)
    before = len(seen())
    for number in range(1, 9):
        juliet.send_presence(pstatus=str(number))
    juliet.send_message(mto=phone.boundjid.full, mbody="look")
    await eventually(lambda: phone.bodies == ["look"], "the message")
    assert seen()[before:] == ["8"]
    # Nothing is held back any more.
    phone.plugin["xep_0352"].send_active()
    juliet.send_presence(pstatus="9")
    await eventually(lambda: seen()[before:] == ["8", "9"], "the next presence")
    await asyncio.gather(desk.end(), phone.end(), juliet.end())


@pytest.mark.harms
async def test_a_sleeping_phone_whose_node_is_killed_gets_everything_once(cluster: Cluster) -> None:
    desk, phone, juliet = await trio(cluster)
    await phone.plugin["xep_0280"].enable(timeout=10)
    await eventually(lambda: phone.plugin["xep_0198"].enabled_in, "XEP-0198 is enabled")
    phone.plugin["xep_0352"].send_inactive()
    await phone.plugin["xep_0199"].ping(cluster.domain, timeout=10)
    # It sleeps: when its connection ends, it does nothing about that.
    phone.closing = True
    phone.servers[0].kill()
    numbers = [str(number) for number in range(20)]
    for number in numbers:
        juliet.send_message(mto=phone.boundjid.full, mbody=number)
        juliet.send_message(mto=desk.boundjid.full, mbody=number)
    await eventually(lambda: desk.bodies == numbers, "the other device has its messages")
    assert phone.bodies == []
    phone.closing = False
    phone._next()
    await eventually(lambda: phone.bodies == numbers, "the phone has what was sent to it", within=20)
    expected = [("received", juliet.boundjid.full, number) for number in numbers]
    await eventually(lambda: phone.copies == expected, "and copies of the rest")
    assert (phone.sessions, phone.resumptions) == (1, 1)
    await asyncio.gather(desk.end(), phone.end(), juliet.end())
    await cluster.whole()
