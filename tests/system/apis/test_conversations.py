"""Conversations and unread counts through the API, on all members."""

from concurrent.futures import ThreadPoolExecutor

import pytest

from admin_api import PASSWORD, call
from application_api import SCOPES, BackEnd
from harness import DOMAIN, Cluster


@pytest.fixture(scope="module")
def shops(shared_cluster: Cluster) -> list[BackEnd]:
    """One application at each node."""
    node = shared_cluster.nodes[0]
    call(node, "set_chat")
    call(node, "serve_rooms")
    for name in "jane.doe", "bob", "seller", "cyd":
        call(node, "put_user", name=name, password=PASSWORD)

    token = BackEnd.add(node, "shop", scopes=SCOPES).token
    return [BackEnd(it, token) for it in shared_cluster.nodes]


def inbox(shop: BackEnd, name: str, **fields: object) -> list[tuple[str, int, str]]:
    page = shop.ask("list_conversations", name=name, **fields)
    found = [(it["with"].split("@")[0], it["unread"], it["last"]["text"]) for it in page["conversations"]]
    return found + (inbox(shop, name, **fields | {"before": page["next"]}) if page["more"] else [])


def test_concurrent_marks_leave_the_latest_on_all_members(shops: list[BackEnd]) -> None:
    shop, chat = shops[0], {"name": "bob", "with": "jane.doe"}
    other = shop.ask("send_message", to="bob", text="Welcome")["id"]
    ids = [shop.ask("send_message", to="bob", text=f"m{it}", **{"from": "jane.doe"})["id"] for it in range(9)]

    with ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda at: shops[at % len(shops)].ask("mark_read", id=ids[at], **chat), reversed(range(6))))
    shop.ask("mark_read", id=ids[0], **chat)
    assert [shop.status("mark_read", id=it, **chat) for it in (other, "none")] == [404, 404]
    for it in shops:
        assert inbox(it, "bob") == [("jane.doe", 3, "m8"), ("shop", 1, "Welcome")]

    shop.ask("delete_message", owner="bob", id=ids[8])
    assert inbox(shop, **chat) == [("jane.doe", 2, "m7")]
    shop.ask("mark_read", **chat)
    assert inbox(shops[-1], **chat) == [("jane.doe", 0, "m7")]


def test_a_seller_pages_through_rooms_whose_markers_are_in_the_store(shops: list[BackEnd]) -> None:
    shop = shops[0]
    for number in range(20):
        room = f"order-{number:02}@conference.{DOMAIN}"
        shop.ask("create_room", name=room, affiliations={"seller": "member"}, bookmark=False)
        shop.ask("send_message", to=room, text="Paid")
        if number < 18:
            shop.ask("mark_read", name="seller", **{"with": room})

    for it in shops:
        assert inbox(it, "seller", limit=7) == [(f"order-{number:02}", int(number >= 18), "Paid") for number in reversed(range(20))]
    assert shop.status("list_conversations", name="seller", before="order-03") == 400


def test_an_application_sees_no_room_outside_its_domains(shops: list[BackEnd]) -> None:
    shop, room = shops[0], f"board@conference.{DOMAIN}"
    shop.ask("create_room", name=room, affiliations={"cyd": "member"})
    shop.ask("send_message", to=room, text="Secret")

    confined = BackEnd.add(shop.node, "confined", scopes=SCOPES, domains=[DOMAIN])
    assert (inbox(shop, "cyd"), inbox(confined, "cyd")) == ([("board", 1, "Secret")], [])
