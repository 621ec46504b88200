"""Events by polling and by webhooks, on one node."""

import json
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor, as_completed
from pathlib import Path
from unittest.mock import ANY

import pytest
from standardwebhooks import Webhook, WebhookVerificationError

from application_api import BackEnd
from harness import DOMAIN, Cluster, Node, eventually, wait_until
from meeting import MUC, Party, installation
from node import Json
from receivers import PRIVATE, Post, Receiver, receiving
from test_jitsi_tokens import SECRET, token

CLUSTER_SIZE = 1
ANN = f"ann@{DOMAIN}"


@pytest.fixture
def node(cluster: Cluster, receiver: Receiver) -> Iterator[Node]:
    """Its webhooks are removed before the receiver gives up its port."""
    node = cluster.nodes[0]
    node.ask("set_chat", {})
    cluster.user("ann", "correct horse battery")
    yield node

    for state in node.ask("list_applications", {}):
        node.ask("remove_application", {"name": state["application"]["name"]})


@pytest.fixture
def receiver() -> Iterator[Receiver]:
    with receiving() as receiver:
        yield receiver


def poller(node: Node, name: str) -> BackEnd:
    return BackEnd.add(node, name, scopes=["send", "events"], events=["message.created"])


def hook(node: Node, name: str, events: str = "message.created", **webhook: object) -> Json:
    return node.ask("put_application", {"application": {"name": name, "events": [events], "webhook": webhook}})


def send(node: Node, text: str) -> str:
    return node.ask("send_message", {"to": ANN, "text": text})["id"]


def texts(page: Json) -> list[str | None]:
    return [it["data"].get("text") for it in page["events"]]


def delivery(node: Node, receiver: Receiver, text: str) -> Post:
    """Sends a message, and returns the request with its event once the cluster has recorded that."""
    send(node, text)
    wait_until(lambda: progress(node)["pending"] == 0, "the event is delivered")
    return next(it for it in receiver.accepted() if text in texts(it.json()))


def progress(node: Node) -> Json:
    return node.status()["webhooks"][0]


def test_an_event_has_its_text_only_as_long_as_the_archive(node: Node) -> None:
    shop = poller(node, "shop")
    sent = [shop.ask("send_message", to="ann", text=text)["id"] for text in ("Lunch?", "<wrong>", "At noon")]

    page = shop.ask("read_events", limit=2)
    data = {"from": f"shop@{DOMAIN}", "to": ANN, "archive": ANN, "message": sent[1], "text": "<wrong>", "xml": ANY}
    data |= {"author": data["from"], "origin_id": ANY}
    assert page["events"][1] == {"id": page["next"], "type": "message.created", "timestamp": ANY, "data": data}
    assert texts(shop.ask("read_events", after=page["next"])) == ["At noon"]

    node.ask("delete_message", {"owner": ANN, "id": sent[1]})
    page = shop.ask("read_events")
    assert texts(page) == ["Lunch?", None, "At noon"] and "wrong" not in json.dumps(page)
    assert shop.ask("read_events", after="now") == {"gap": False, "events": [], "next": page["next"]}
    assert [shop.status("read_events", after=it) for it in ("17", "f" * 28)] == [400, 400]


def test_the_user_of_an_application_misses_nothing(node: Node) -> None:
    bot = BackEnd.add(node, "bot", scopes=["send", "events"], events=["message.*"])
    node.ask("send_message", {"from": ANN, "to": "bot", "text": "question"})
    bot.ask("send_message", to=ANN, text="answer")

    events = [(it["type"], it["data"]["text"], it["data"].get("users")) for it in bot.ask("read_events")["events"]]
    assert events == [("message.created", "question", None), ("message.created", "answer", None), ("message.missed", "answer", [ANN])]


def test_long_texts_shorten_a_page(node: Node) -> None:
    shop = poller(node, "long")
    for letter in "abcd":
        send(node, letter * 40_000)

    first = shop.ask("read_events")
    second = shop.ask("read_events", after=first["next"])
    assert [([it[0] for it in texts(page)], page["gap"]) for page in (first, second)] == [(["a", "b", "c"], False), (["d"], False)]


@pytest.mark.parametrize("is_revoked", [False, True])
def test_sixteen_readers_wait_for_the_next_event_unless_their_token_is_revoked(node: Node, is_revoked: bool) -> None:
    name = f"waiting{is_revoked:d}"
    shop = poller(node, name)

    with ThreadPoolExecutor(17) as pool:
        answers = as_completed(pool.submit(shop.exchange, "read_events", wait_seconds=60) for _ in range(17))
        assert next(answers).result()[0] == 429

        if is_revoked:
            node.ask("rotate_application", {"name": name})
            node.ask("retire_application_token", {"name": name})
        send(node, "at last")
        results = [texts(page) if status == 200 else status for status, page in (it.result() for it in answers)]

    assert results == [401 if is_revoked else ["at last"]] * 16


@pytest.mark.judge("standardwebhooks")
def test_signatures_are_valid_throughout_a_rotation(node: Node, receiver: Receiver) -> None:
    secrets = [hook(node, "signed", url=receiver.url, authorization="Bearer sesame")["signing_secret"]]
    before = delivery(node, receiver, "Grüße")
    secrets.append(node.ask("rotate_application", {"name": "signed"})["signing_secret"])
    assert "signing_secret" not in hook(node, "signed", url=receiver.url + "/new")
    during = delivery(node, receiver, "during")
    node.ask("retire_application_token", {"name": "signed"})
    after = delivery(node, receiver, "after")

    old, new = map(Webhook, secrets)
    for verifier, post in (old, before), (old, during), (new, during), (new, after):
        page = verifier.verify(post.body, post.headers)
        assert (post.headers["webhook-id"], post.headers["authorization"]) == (f"{page['next']}-{page['next']}", "Bearer sesame")
    with pytest.raises(WebhookVerificationError):
        old.verify(after.body, after.headers)

    shown = json.dumps(node.ask("list_applications", {})) + node.log.read_text()
    assert not [it for it in (*secrets, "sesame") if it in shown]


def test_another_receiver_needs_a_trusted_certificate_and_inherits_no_credentials(node: Node, receiver: Receiver) -> None:
    hook(node, "moved", url=receiver.url, authorization="Bearer sesame")

    with receiving((node.directory / "component.crt", node.directory / "component.key")) as secure:
        hook(node, "moved", url=secure.url)
        send(node, "waits")
        wait_until(lambda: "certificate" in progress(node)["failure"]["cause"], "the certificate is refused")

        hook(node, "moved", url=secure.url, ca=Path(node.ca).read_text())
        assert "authorization" not in delivery(node, secure, "trusted").headers
        assert (len(secure.events()), receiver.posts) == (2, [])


def test_a_rejected_page_is_repeated_and_reported_until_it_is_skipped(node: Node, receiver: Receiver) -> None:
    receiver.status = 307
    hook(node, "stuck", url=receiver.url)
    send(node, "one")
    wait_until(lambda: "307" in progress(node)["failure"]["cause"], "the failure is reported")
    send(node, "two")

    wait_until(lambda: node.metric('xmpp_webhook_requests_total{application="stuck",result="failed"}') >= 2, "a retry")
    assert len({(it.path, it.headers["webhook-id"], it.body) for it in receiver.posts}) == 1
    assert progress(node)["oldest"] == receiver.posts[0].json()["events"][0]["timestamp"]
    assert PRIVATE not in json.dumps(progress(node)) + node.log.read_text()
    wait_until(lambda: node.metric("xmpp_webhook_pending_events") == 2, "both are counted")
    wait_until(lambda: node.metric("xmpp_webhook_oldest_event_age_seconds") >= 1, "the age is measured")

    node.ask("seek_application", {"name": "stuck", "after": "now"})
    receiver.status = 200
    page = delivery(node, receiver, "three").json()
    assert (page["gap"], texts(page)) == (True, ["three"])
    assert set(progress(node)) == {"application", "pending", "delivered", "last_gap"}

    node.ask("seek_application", {"name": "stuck", "after": "start"})
    wait_until(lambda: texts(receiver.posts[-1].json()) == ["one", "two", "three"], "all are replayed")
    assert not receiver.posts[-1].json()["gap"]


def test_a_page_that_is_too_large_for_the_receiver_is_split(node: Node, receiver: Receiver) -> None:
    hook(node, "small", url=receiver.url)
    node.printed("app set small --clear webhook")
    for letter in "ab":
        send(node, letter * 2000)

    receiver.max_bytes = 6000
    hook(node, "small", url=receiver.url)
    wait_until(lambda: len(receiver.events()) == 2, "both are delivered")
    assert [(it.status, len(it.json()["events"])) for it in receiver.posts] == [(413, 2), (413, 2), (200, 1), (200, 1)]


async def test_a_back_end_for_event_sync_follows_a_conference(node: Node, receiver: Receiver, rooms: str) -> None:
    room, identity = f"call@{MUC}", {"id": "17", "name": "Ann & Co", "email": "ann@example.test"}
    receiver.missing = {"/api/events/room/created"}

    async with installation(node.cluster, login={"tokens": {"tokens": {"keys": {"key": SECRET}}}}):
        node.printed("app add meetings --events room.* --webhook-format event_sync --webhook", receiver.url)
        node.ask("create_room", {"name": f"chat@{rooms}"})
        ann = await Party(node.cluster, token=token(context={"user": identity})).start()
        await ann.join(room, "ann")
        node.ask("destroy_room", {"name": room})
        await eventually(lambda: len(receiver.posts) >= 4, "the conference is reported")

    created, joined, left, destroyed = (it.json() for it in receiver.posts)
    paths = [it.path.removeprefix("/api/events/") for it in receiver.posts]
    assert paths == ["room/created", "occupant/joined", "occupant/left", "room/destroyed"]

    names = {"room_name": "call", "room_jid": room, "is_breakout": False}
    assert created == names | {"event_name": "muc-room-created", "created_at": ANY}
    occupant = identity | {"occupant_jid": ann.jid, "joined_at": ANY}
    assert joined == names | {"event_name": "muc-occupant-joined", "occupant": occupant, "active_occupants_count": 1}
    occupant = joined["occupant"] | {"left_at": destroyed["destroyed_at"]}
    assert left == names | {"event_name": "muc-occupant-left", "occupant": occupant, "active_occupants_count": 0}
    assert destroyed == created | {"event_name": "muc-room-destroyed", "destroyed_at": ANY, "all_occupants": [occupant]}
    assert created["created_at"] <= occupant["joined_at"] <= occupant["left_at"] <= int(receiver.posts[-1].headers["webhook-timestamp"])


@pytest.mark.harms
def test_a_restore_keeps_events_and_secret_and_reports_a_gap(node: Node, receiver: Receiver, tmp_path: Path) -> None:
    verifier = Webhook(hook(node, "restored", url=receiver.url)["signing_secret"])
    delivery(node, receiver, "kept")
    node.printed("backup --recipient", node.printed("backup key", tmp_path / "key").strip(), tmp_path / "backup")
    seen = delivery(node, receiver, "lost").json()["next"]

    node.kill()
    node.forget()
    node.start()
    node.xmpp("restore", tmp_path / "backup", "--identity", tmp_path / "key")
    node.cluster.settled()
    node.printed("cluster take-over")
    wait_until(lambda: receiver.posts[-1].json()["gap"], "the gap is reported before any further event")

    post = delivery(node, receiver, "new")
    assert verifier.verify(post.body, post.headers)["next"] > seen
    pages = [node.ask("read_events", {"application": "restored", "after": it}) for it in ("start", seen)]
    assert [(it["gap"], texts(it)) for it in pages] == [(False, ["kept"]), (True, ["new"])]
