"""The grace period (docs/concepts/erasure.md) at a running node, whose clock the tests move."""

from admin_api import call
from harness import Harness, Stream, eventually
from test_domain_commands import logs_in, xmpp
from test_upload_bucket import move_clock, node_with_clock
from uploads import PASSWORD, Web, person

DAY = 86_400
MAM = "urn:xmpp:mam:2"


async def history(stream: Stream, to: str) -> list[str] | None:
    """The texts in an archive; None if the query is refused."""
    stream.send(f"<iq type='set' id='mam' to='{to}'><query xmlns='{MAM}'/></iq>")
    texts = []
    while (stanza := await stream.next()).get("id") != "mam":
        texts += [it.text for it in stanza.iterfind(f"{{{MAM}}}result//{{jabber:client}}body")]
    return texts if stanza.get("type") == "result" else None


async def test_everything_that_was_scheduled_comes_back_or_is_erased_at_its_deadline(harness: Harness) -> None:
    async with node_with_clock(harness) as (node, base):
        rooms, other = f"conference.{node.domain}", f"other.{node.domain}"
        for line in (f"chat enable --upload-url {base}", "room serve", "room create hall", f"domain add {other}"):
            xmpp(node, line)
        node.user(f"bob@{other}", PASSWORD)
        ann, web = await person(node), Web(node)
        own, hall = f"ann@{node.domain}", f"hall@{rooms}"
        url = await web.upload(ann, b"picture")
        ann.send(f"<presence to='{hall}/ann'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        ann.send(f"<message type='groupchat' to='{hall}'><body>minutes</body></message>")
        ann.send(f"<message type='chat' to='{own}'><body>note</body></message>")

        async def in_service() -> tuple[object, ...]:
            domains = [it["name"] for it in node.xmpp("domain", "list")]
            stream = await Stream.user(node, own, PASSWORD)
            bob = other in domains and await logs_in(node, f"bob@{other}", PASSWORD)
            return await history(stream, own), await history(stream, hall), (await web.ask("GET", url)).status, bob

        assert await history(ann, own) == ["note"]
        await move_clock(node, 3 * DAY)
        whole, gone = (["note"], ["minutes"], 200, True), ([], None, 404, False)
        assert await in_service() == whole
        targets = [{"domain": {"name": other}}, {"user": {"name": f"bob@{other}"}}, {"room_service": {"domain": rooms}}]
        targets += [{"archive": {"days": 1}}, {"files": {"days": 1}}]
        call(node, "schedule_erasure", targets=targets, grace_seconds=2 * DAY)
        assert await in_service() == gone
        chat = call(node, "show_chat")
        assert (chat["archive_days"], chat["upload"]["days"], call(node, "list_rooms")["rooms"]) == (1, 1, [])
        assert all(it in xmpp(node, "erasure list") for it in (f"user/bob@{other}", f"room-service/{rooms}", "archive/1", "files/1"))
        assert "scheduled for erasure" in xmpp(node, f"user add cat@{other}", given=PASSWORD, code=1)

        await move_clock(node, 4 * DAY)
        call(node, "set_chat", **chat | {"push": False})
        xmpp(node, "erasure cancel --all")
        assert await in_service() == whole
        assert call(node, "show_chat")["upload"]["days"] == 0

        call(node, "schedule_erasure", targets=targets, grace_seconds=2 * DAY)
        await move_clock(node, 7 * DAY)
        await eventually(lambda: not call(node, "list_erasures"), "the grace period ends")
        for line in ("room serve", f"domain add {other}", "chat enable --archive-days 100 --file-days 100"):
            xmpp(node, line)
        assert await in_service() == gone


async def test_a_pending_name_is_taken_until_it_is_erased_on_request(harness: Harness) -> None:
    async with harness.node() as node:
        for name in ("ann", "bob"):
            node.user(name, PASSWORD)
        call(node, "schedule_erasure", targets=[{"user": {"name": "Ann"}}, {"user": {"name": "nobody"}}], grace_seconds=DAY)
        assert node.xmpp("status")["erasures"]["count"] == 1
        assert "scheduled for erasure" in xmpp(node, "user show ann")
        assert "xmpp erasure now user/ann" in xmpp(node, "user add ann", given=PASSWORD, code=1)
        assert "no erasure of user/bob is pending" in xmpp(node, "erasure now user/bob", code=1)
        xmpp(node, "erasure now user/ann")
        node.user("ann", PASSWORD)
        call(node, "schedule_erasure", targets=[{"user": {"name": "bob"}}], grace_seconds=0)
        assert [it["name"] for it in call(node, "list_users")] == ["ann"]
        for target, status in (({"domain": {"name": node.domain}}, 409), ({"archive": {"days": 0}}, 400), ({"user": {"name": "a/b"}}, 400)):
            assert node.exchange("schedule_erasure", {"targets": [target], "grace_seconds": DAY})[0] == status, target
