"""Administrators find and stop abuse (docs/how-to/abuse.md). Each change is made at one node, and checked at another."""

import os
import re
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

import buckets
from admin_api import call
from harness import Cluster, Harness, Stream, contents, eventually
from meeting import admin
from raw_client.protocol import condition
from test_confirmations import at_terminal
from uploads import PART, PASSWORD, Web, person
from web import ask, log_in, token
from web import PASSWORD as WEB_PASSWORD

MAM = "urn:xmpp:mam:2"
CHANGE = "<query xmlns='jabber:iq:register'><password>own choice</password></query>"


async def until_answer(stream: Stream, payload: str = "", to: str = "") -> list[ET.Element]:
    """Sends a request, by default a ping, and returns all that arrives up to its answer."""
    attributes = f"type='{'set' if payload else 'get'}'" + (f" to='{to}'" if to else "")
    payload = payload or "<ping xmlns='urn:xmpp:ping'/>"
    stream.send(f"<iq id='last' {attributes}>{payload}</iq>")
    received = [await stream.next()]
    while received[-1].get("id") != "last":
        received.append(await stream.next())
    return received


def bodies(stanzas: list[ET.Element]) -> list[str]:
    return [body.text for it in stanzas for body in it.iterfind(".//{*}body")]


async def write(stream: Stream, to: str, *texts: str, kind: str = "chat") -> None:
    for text in texts:
        stream.send(f"<message type='{kind}' to='{to}'><body>{text}</body></message>")
        await until_answer(stream)


async def enter(stream: Stream, room: str, nick: str) -> list[str]:
    """Enters or creates a room, and returns its history."""
    stream.send(f"<presence to='{room}/{nick}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    unlock = "<query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'/></query>"
    return bodies(await until_answer(stream, unlock, room))


async def archived(stream: Stream, of: str = "", after: str = "") -> list[str]:
    page = f"<set xmlns='http://jabber.org/protocol/rsm'><after>{after}</after></set>" if after else ""
    received = await until_answer(stream, f"<query xmlns='{MAM}'>{page}</query>", of)
    assert received[-1].get("type") == "result"
    return bodies(received)


def abuse(cluster: Cluster, *arguments: str) -> dict | list:
    return cluster.nodes[2].xmpp("abuse", *arguments)


def assert_not_found(cluster: Cluster, *arguments: str) -> None:
    with pytest.raises(ValueError, match="not_found"):
        abuse(cluster, *arguments)


async def test_a_deleted_message_leaves_archive_queue_and_disks(cluster: Cluster) -> None:
    admin(cluster, "set_chat", archive=True)
    ann, eve, bob = await person(cluster), await person(cluster, "eve"), cluster.user("bob", PASSWORD)
    bridge = cluster.bridge()
    gateway = await Stream.component(cluster.nodes[0], bridge)
    gateway.send(f"<message type='chat' from='x@{bridge.jid}' to='{bob}'><body>Grievous insult</body></message>")
    (found,) = await eventually(lambda: abuse(cluster, "find-messages", "bob", "--text", "grievous")["messages"], "it is archived")
    await write(ann, bob, "hello")
    await write(eve, bob, "spam", "more spam")
    page = abuse(cluster, "find-messages", bob, "--with", "eve", "--limit", "1")
    assert page["more"] and [it["text"] for it in page["messages"]] == ["more spam"]
    assert abuse(cluster, "find-messages", bob, "--until", found["time"])["messages"] == [found]
    assert abuse(cluster, "find-messages", bob, "--before", page["messages"][0]["id"])["messages"][0] == found

    def is_on_disk() -> bool:
        files = contents(*(node.directory / "data" for node in cluster.nodes))
        return any(b"Grievous" in it for it in files.values())

    assert is_on_disk()
    assert_not_found(cluster, "delete-message", "ann", found["id"])
    abuse(cluster, "delete-message", "bob", found["id"])
    assert_not_found(cluster, "delete-message", "bob", found["id"])
    abuse(cluster, "delete-offline", "bob", "--from", f"eve@{cluster.domain}")
    assert_not_found(cluster, "delete-offline", "bob", "--from", f"eve@{cluster.domain}")
    assert [condition(it) for it in (await until_answer(eve))[:-1]] == ["service-unavailable"] * 2
    client = await Stream.user(cluster.nodes[1], bob, PASSWORD)
    client.send("<presence/>")
    assert bodies(await until_answer(client)) == ["hello"]
    assert await archived(client) == await archived(client, after=found["id"]) == ["hello", "spam", "more spam"]
    assert (await eventually(cluster.ledger, "the nodes agree"))["unaccounted"] == 0
    await eventually(lambda: not is_on_disk(), "no file has the text", within=90)


@pytest.mark.parametrize("archive", [False, True])
async def test_a_room_forgets_a_message_and_ends_with_the_others_of_its_creator(cluster: Cluster, archive: bool) -> None:
    admin(cluster, "set_chat", archive=archive)
    admin(cluster, "serve_rooms")
    hall, *others = (f"room{it:02}@conference.{cluster.domain}" for it in range(20))
    ann, eve, bob = [await person(cluster, it) for it in ("ann", "eve", "bob")]
    await enter(ann, hall, "Ann")
    await enter(eve, hall, "Eve")
    await write(eve, hall, "insult", kind="groupchat")
    await write(ann, hall, "hello", kind="groupchat")
    (found,) = abuse(cluster, "find-messages", hall, "--with", "Eve")["messages"]
    abuse(cluster, "delete-message", hall, found["id"])
    assert_not_found(cluster, "delete-message", hall, found["id"])
    assert (await ann.next()).find("{urn:xmpp:message-retract:1}retract").get("id") == found["id"]
    assert await enter(bob, hall, "Bob") == ["hello"]
    assert [it["text"] for it in abuse(cluster, "find-messages", hall, "--limit", "1")["messages"]] == ["hello"]
    if archive:
        assert await archived(bob, hall) == await archived(bob, hall, found["id"]) == ["hello"]

    for room in others:
        await enter(eve, room, "Eve")
    creator = f"eve@{cluster.domain}"
    top = cluster.nodes[1].printed("abuse", "top")
    assert all(re.search(f"^{it}  {creator}$", top, re.MULTILINE) for it in ("cpu .* ms", "muc .*B", "rooms +19")), top
    assert abuse(cluster, "list-rooms", creator) == abuse(cluster, "destroy-rooms", creator) == others
    assert_not_found(cluster, "destroy-rooms", creator)
    assert [it["jid"] for it in admin(cluster, "list_rooms")["rooms"]] == [hall]


async def test_a_file_is_deleted_in_the_store_and_in_the_bucket(cluster: Cluster, free_ports: int) -> None:
    web, ann, base = Web(cluster), await person(cluster), "https://{}:{}".format(*cluster.nodes[0].websocket)
    with buckets.mock(free_ports + 50) as bucket:
        for place in (None, bucket.settings()):
            admin(cluster, "set_chat", archive=True, upload={"url": base, "bucket": place})
            gone, kept = await web.upload(ann, os.urandom(2 * PART)), await web.upload(ann, b"kept")
            deleted = abuse(cluster, "delete-file", gone.replace("https", "aesgcm") + "#0123")
            assert deleted == {"owner": f"ann@{cluster.domain}", "name": "a.bin", "bytes": 2 * PART, "in_bucket": bool(place)}
            assert len(bucket.paths()) == bool(place)
            assert_not_found(cluster, "delete-file", gone)
            await eventually(cluster.ledger, "the nodes agree")
            for node in cluster.nodes:
                assert [(await web.ask("HEAD", it, node.websocket)).status for it in (gone, kept)] == [404, 200]

        ann.send(f"<message to='ann@{cluster.domain}' type='chat' id='link'><body>{kept}</body></message>")
        await until_answer(ann)
        (found,) = admin(cluster, "find_messages", owner="ann", text=kept)["messages"]
        abuse(cluster, "delete-message", "ann", found["id"])
        await eventually(lambda: not bucket.paths(), "the file goes with its message")
        assert_not_found(cluster, "delete-file", kept)
    assert_not_found(cluster, "delete-file", f"{base}/upload/made-up/a.bin")


async def test_one_command_locks_all_devices_out(cluster: Cluster, tmp_path: Path) -> None:
    admin(cluster, "set_chat", password_change=True)
    ann = cluster.user("ann", PASSWORD)
    stolen = await Stream.user(cluster.nodes[1], ann, PASSWORD)
    admin(cluster, "put_user", name="ann", password="second", replace=True)
    await stolen.error()

    devices = [await Stream.user(node, ann, "second") for node in cluster.nodes]
    (tmp_path / "password").write_text("third")
    cluster.nodes[0].xmpp("user", "lock-out", "ann", "--password-file", str(tmp_path / "password"))
    for device in devices:
        await device.error()
    with pytest.raises(AssertionError, match="not-authorized"):
        await Stream.user(cluster.nodes[2], ann, "second")
    await Stream.user(cluster.nodes[2], ann, "third")


async def test_terminal_and_pages_ask_first_and_the_log_tells_who_has_acted(harness: Harness) -> None:
    address, files = ("127.0.0.1", harness.port + 5), f"127.0.0.1:{harness.port + 6}"
    async with harness.node(web=True, clients=f'http_listen = "{files}"\ntrusted_proxies = ["127.0.0.1"]') as node:
        call(node, "set_chat", archive=True, password_change=True, upload={"url": f"http://{files}"})
        call(node, "serve_rooms")
        eve, bob, creator = await person(node, "eve"), node.user("bob", PASSWORD), f"eve@{node.domain}"
        await until_answer(eve, CHANGE)
        await write(eve, bob, "&lt;img&gt; insult\u009b", "spam")
        await enter(eve, f"den@conference.{node.domain}", "Eve")
        url = await Web(node).upload(eve, b"picture")
        identity = call(node, "find_messages", owner=bob, text="insult")["messages"][0]["id"]
        for line, question in [
            (f"abuse delete-message bob {identity}", "<img> insult\ufffd"),
            (f"abuse delete-file {url}", f"a.bin (7 B), uploaded by {creator}. Type"),
            ("abuse delete-offline bob", "has 2 offline messages in total. Type"),
            (f"abuse destroy-rooms {creator}", "erases 1 room. Type"),
            ("user lock-out eve", "only the new password works. Type"),
        ]:
            assert question in at_terminal(node, line, "no", 1)

        def page(cookie: str, path: str, **form: str) -> tuple[int, str]:
            sent = {**form, "csrf": token(address, cookie)} if form else None
            status, _, text = ask(address, path, "POST" if form else "GET", sent, {"cookie": cookie})
            return status, text

        for role in ("read-only", "admin"):
            node.xmpp("web", "passwd", role, "--role", role, given=WEB_PASSWORD)
        reader, boss = log_in(address, "read-only"), log_in(address, "admin")
        assert creator in page(reader, "/abuse")[1]
        for path, form, shown in [
            ("/abuse/messages?owner=bob&text=insult", {}, identity),
            (f"/abuse/message?owner=bob&id={identity}", {}, "&lt;img&gt; insult"),
            ("/abuse/file", {"url": url}, creator),
            ("/abuse/rooms", {"creator": creator}, "den@"),
        ]:
            assert page(reader, path, **form)[0] == 403 and shown in page(boss, path, **form)[1], path
        for path, form, again in [
            ("/abuse/message", {"owner": bob, "id": identity}, 404),
            ("/abuse/file", {"url": url, "confirmed": "on"}, 404),
            ("/abuse/rooms", {"creator": creator, "confirmed": "on"}, 404),
            ("/user/offline", {"name": bob}, 404),
            ("/user/lock-out", {"name": creator, "password": "s3cr3t", "again": "s3cr3t"}, 400),
        ]:
            if path in {"/abuse/message", "/abuse/rooms"}:
                status, text = page(boss, path, **form)
                assert status == 409 and "This permanently erases" in text, path
                form["measured"] = re.search(r'name="measured" value="([^"]+)"', text)[1]
            assert [page(it, path, **form)[0] for it in (reader, boss, boss)] == [403, 303, again], path
        await Stream.user(node, creator, "s3cr3t")

        log = (node.directory / "node.log").read_text()
        assert set(re.findall(r'done request="(\w+)" caller=web:admin', log)) == {
            "find_messages", "delete_message", "show_file", "delete_file", "destroy_created_rooms", "delete_offline_messages",
            "lock_out_user",
        }
        assert f'a user has changed its password client="{creator}/' in log
        assert not any(it in log for it in ("insult", "s3cr3t", "own choice", url.split("/")[-2]))
