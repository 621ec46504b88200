"""The pages do what they report, name what else follows, and find what is there."""

import asyncio
import re
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from urllib.parse import quote, urlsplit

import pytest

from admin_api import PASSWORD, call, populate
from forms import Page, Visitor
from harness import DOMAIN, Cluster, Node, Stream, eventually, wait_until
from test_abuse import enter, until_answer, write
from uploads import Web

ROOMS = f"conference.{DOMAIN}"


@pytest.fixture(scope="module")
def node(shared_cluster: Cluster) -> Node:
    node = shared_cluster.nodes[0]
    base = "https://{}:{}".format(*node.websocket)
    call(node, "set_chat", archive=True, upload={"url": base})
    call(node, "set_user_invitations", url=base + "/")
    call(node, "serve_rooms")
    populate(node, [f"{it}@{DOMAIN}" for it in ("ann", "bob.miller", "cat")])
    return node


@pytest.fixture(scope="module")
def admin(node: Node) -> Visitor:
    return Visitor.of(node)


def readers(node: Node, room: str) -> list[str]:
    return [it["user"].split("@")[0] for it in call(node, "list_access", room=room)["access"]]


def link(page: Page, *parts: str) -> str:
    return next(it for it in page.links if all(part in it for part in parts))


def pages(admin: Visitor, url: str) -> Iterator[Page]:
    while url:
        yield (page := admin.open(url))
        following = re.search(r'rel="next" href="([^"]+)"', page.source)
        url = following and following[1].replace("&amp;", "&")


def test_a_short_name_is_a_user_and_a_domain_is_chosen(node: Node, admin: Visitor) -> None:
    node.printed(f"room add bans --private --member bob.miller@{DOMAIN}")
    form = "/room/affiliation?name=bans"
    assert "was saved" in admin.send(form, affiliations="bob.miller", affiliation="outcast").text
    assert "was saved" in admin.send(form, affiliations="spam.test", whole_domain=True, affiliation="outcast").text
    for typed in {"affiliations": f"bob.miler@{DOMAIN}"}, {"affiliations": "bob.miller", "whole_domain": True}:
        assert admin.send(form, typed, affiliation="outcast").status in {400, 404, 409}, typed

    listed = {it["jid"]: it["affiliation"] for it in call(node, "show_room", name="bans")["affiliations"]}
    assert listed == {f"bob.miller@{DOMAIN}": "outcast", "spam.test": "outcast"}


async def test_a_group_takes_over_a_users_room_only_after_naming_who_keeps_it(node: Node, admin: Visitor) -> None:
    cat = await Stream.user(node, "cat", PASSWORD)
    await enter(cat, f"den@{ROOMS}", "Cat")
    node.printed("room set den --persistent")

    asked = admin.send("/groups/add", name="Den", add_members="ann", add_rooms="den")
    assert asked.status == 409 and f"cat@{DOMAIN}" in asked.text
    assert "Den" not in [it["name"] for it in call(node, "list_groups")]
    saved = admin.send(asked, accepted=True)
    assert "was saved" in saved.text and f"cat@{DOMAIN}" in saved.text


@pytest.mark.parametrize("is_banned", [False, True])
def test_a_member_through_a_group_leaves_with_the_group(node: Node, admin: Visitor, is_banned: bool) -> None:
    room = f"team{is_banned:d}"
    node.printed(f"room add {room} --private")
    call(node, "set_group", name=room, add_members=["ann"], add_rooms=[room])
    form = link(admin.open(f"/room?name={room}"), "affiliations=ann")
    for typed in [{"affiliation": "outcast"}, {"affiliation": "none"}] if is_banned else [{}]:
        result = admin.send(form, typed)
        result = admin.send(result, accepted=True) if "accepted" in result.visible else result
        assert "was saved" in result.text
    assert readers(node, room) == ["ann"]

    call(node, "set_group", name=room, remove_members=["ann"])
    assert readers(node, room) == []


def test_a_password_is_asked_for_again_and_a_description_stays(node: Node, admin: Visitor) -> None:
    call(node, "create_room", name="vault", settings={"description": "first\n"})
    form = admin.open("/room/settings?name=vault")
    call(node, "set_room", name="vault", settings={"description": "second\n"})

    form = admin.send(form, {"settings.title": "Vault", "settings.password": "sesame", "settings.max_occupants": "0"})
    form = admin.send(form, {"settings.max_occupants": "5"})
    assert form.invalid.name == "settings.password" and "was not kept" in form.text
    form = admin.send(form, {"settings.password": "sesame"})
    assert "only with its new password" in form.text
    assert "were saved" in admin.send(form, {"settings.password": "sesame", "accepted": True}).text

    room = call(node, "show_room", name="vault")
    assert (room["room"]["password"], room["settings"]["title"], room["settings"]["description"]) == (True, "Vault", "second\n")


def test_a_page_names_who_gains_and_who_loses_a_room(node: Node, admin: Visitor) -> None:
    node.printed(f"room add board --private --member ann@{DOMAIN}")
    asked = admin.send("/room/settings?name=board", {"settings.members_only": False})
    assert re.search(rf"gain access to board@{ROOMS}.*cat@{DOMAIN}", asked.text) and readers(node, "board") == ["ann"]
    assert admin.send(asked).status == 409
    assert "were saved" in admin.send(asked, accepted=True).text and "cat" in readers(node, "board")

    call(node, "put_domain", domain={"name": "large.test", "passwords": True})
    populate(node, [f"user{it:04}@large.test" for it in range(1012)])
    node.printed("room add plaza --private")
    call(node, "set_group", name="All", domain="large.test", everyone=True, add_rooms=["plaza"])
    wait_until(lambda: "1 012 members" in admin.open("/group?name=All&domain=large.test").text, "the group has all users")
    assert "Shared groups All" in admin.open("/user?name=user1011@large.test").text
    asked = admin.send("/group/everyone?name=All&domain=large.test", everyone=False)
    assert re.search(rf"1 ?012 users lose access to plaza@{ROOMS}", asked.text)
    assert "user0000" in readers(node, "plaza")


def test_names_that_would_do_harm_are_named_first(node: Node, admin: Visitor) -> None:
    assert admin.send("/domains/add", name=f"upload.{DOMAIN}").invalid.name == "name"

    node.user("white", PASSWORD)
    asked = admin.send("/user/rename?name=white", new_name="weiß")
    assert "accepted" in asked.visible and "log in" in asked.text and call(node, "show_user", name="white")

    asked = admin.send("/user/groups?name=white", groups="Slaes")
    assert "accepted" in asked.visible and "Slaes" in asked.text and "groups" not in call(node, "show_user", name="white")

    blank = admin.send("/users/add", name="ann b", password=PASSWORD, again=PASSWORD)
    assert blank.invalid.name == "name" and "RFC" not in blank.text
    assert "The Users page shows all" in admin.open("/user?name=annn").text


def test_the_groups_of_a_user_change_only_by_the_edited_lines(node: Node, admin: Visitor) -> None:
    node.user("dora", PASSWORD)
    call(node, "set_group", name="Added")
    call(node, "set_user", name="dora", groups=["Kept", "Left", "Taken"])
    form = admin.open("/user/groups?name=dora")
    call(node, "set_user", name="dora", display_name="Dora", groups=["Given", "Kept", "Left"])

    assert "were saved" in admin.send(form, groups="Kept\nTaken\nAdded").text
    dora = call(node, "show_user", name="dora")
    assert (dora["display_name"], dora["groups"]) == ("Dora", ["Added", "Given", "Kept"])


def test_a_deleted_line_does_not_miss_a_renamed_group(node: Node, admin: Visitor) -> None:
    node.user("emil", PASSWORD)
    call(node, "set_user", name="emil", groups=["Eng"])
    form = admin.open("/user/groups?name=emil")
    call(node, "rename_group", name="Eng", new_name="Dev")

    assert "the user is now in Dev, and not in Eng" in admin.send(form, groups="").text


def test_a_changed_affiliation_does_not_pass_to_the_next_user_of_a_name(node: Node, admin: Visitor) -> None:
    node.user("tom", PASSWORD)
    node.printed(f"room add heirs --private --member tom@{DOMAIN}")
    form = admin.open(link(admin.open("/room?name=heirs"), "/room/affiliation", "tom"))
    call(node, "remove_user", name="tom")
    node.user("tom", PASSWORD)

    assert "has lost the affiliation" in admin.send(form, affiliation="owner").text
    assert readers(node, "heirs") == []


def test_a_member_that_lags_does_not_remove_a_replacement(cluster: Cluster) -> None:
    leader, _, follower = cluster.settled()
    leader.user("twice", PASSWORD)
    admin = Visitor.of(follower, "second")
    dialog = admin.open("/user/remove?name=twice")

    with ThreadPoolExecutor() as pool, follower.frozen():
        wait_until(lambda: not all(it["reachable"] for it in leader.status()["peers"]), "the member is cut off")
        call(leader, "remove_user", name="twice")
        leader.user("twice", PASSWORD)
        sent = pool.submit(admin.send, dialog)

    assert "othing was changed" in sent.result().text
    assert call(cluster.settled()[0], "show_user", name="twice")


def test_an_empty_room_is_refused_as_temporary_at_once(node: Node, admin: Visitor) -> None:
    call(node, "create_room", name="empty")
    refused = admin.send("/room/settings?name=empty", {"settings.persistent": False})
    assert refused.invalid.name == "settings.persistent" and "confirm" not in refused.visible


def test_a_read_only_account_cannot_clear_the_log(node: Node, admin: Visitor) -> None:
    reader = Visitor.of(node, "reader", "read-only")
    page = reader.open("/logs")
    csrf = re.search(r'name="csrf" value="([^"]+)"', page.source)[1]
    assert page.action is None and reader.open("/logs/clear", f"csrf={csrf}").status == 403
    assert "cleared by" not in admin.open("/logs").text


async def test_a_deleted_message_names_its_file_and_leaves_both_archives(node: Node, admin: Visitor) -> None:
    ann = await Stream.user(node, "ann", PASSWORD)
    url = await Web(node).upload(ann, b"picture", "plan.png")
    ann.send(f"<message type='chat' to='cat@{DOMAIN}'><body>the plan</body><x xmlns='jabber:x:oob'><url>{url}</url></x></message>")
    await until_answer(ann)

    form = admin.open(link(admin.open("/abuse/messages?owner=cat"), "/abuse/message?"))
    assert "File plan.png, 7 B" in form.text and "erases 1 archived message." in form.text
    form = admin.send(form, for_everyone=True)
    assert form.status == 409 and "erases 2 archived messages, 7 B of files." in form.text
    assert "was deleted. Erased: 2 archived messages, 7 B of files." in admin.send(form).text
    assert [call(node, "find_messages", owner=it)["messages"] for it in ("ann", "cat")] == [[], []]
    assert (await Web(node).ask("GET", url)).status == 404


async def test_messages_of_a_burst_are_paged_and_found_by_the_time_that_is_shown(node: Node, admin: Visitor) -> None:
    sender = await Stream.user(node, node.user("burst", PASSWORD), PASSWORD)
    sender.send("".join(f"<message type='chat' to='bob.miller@{DOMAIN}'><body>line{it:02}</body></message>" for it in range(59)))
    await write(sender, f"bob.miller@{DOMAIN}", "line59")

    search = "/abuse/messages?owner=bob.miller"
    lines = [re.findall(r"line(\d\d)", it.text) for it in pages(admin, search)]
    assert [int(it) for page in reversed(lines) for it in page] == list(range(60))

    shown = re.findall(r"\d{4}-\w{3}-\d\d [\d:]{8}", admin.open(search).text)[-1]
    for until in shown, datetime.strptime(f"{shown} Z", "%Y-%b-%d %H:%M:%S %z").date().isoformat():
        assert "line59" in admin.open(f"{search}&until={quote(until)}").text, until
    assert "This is required" in admin.open("/abuse/messages?owner=&text=line").text


def test_lists_come_in_pages_and_a_search_ignores_accents(node: Node, admin: Visitor) -> None:
    names = [f"guest{it:03}@far.test" for it in range(120)] + ["müller@far.test"]
    call(node, "create_room", name="crowd", affiliations=dict.fromkeys(names[:100], "member"))
    call(node, "set_room", name="crowd", affiliations=dict.fromkeys(names[100:], "member"))
    listed = [re.findall(r"(\S+@far\.test) member", it.text) for it in pages(admin, "/room?name=crowd")]
    assert listed == [names[:50], names[50:100], names[100:]]
    assert re.findall(r"(\S+@far\.test) member", admin.open("/room?name=crowd&text=MULLER").text) == ["müller@far.test"]

    call(node, "set_user", name=node.user("m1", PASSWORD), display_name="Ann Müller", groups=["Büro"])
    assert f"m1@{DOMAIN}" in admin.open("/users?text=muller").text and "Büro" in admin.open("/groups?text=buro").text
    user = admin.open("/user?name=ann").source
    assert user.index('id="devices"') < user.index('id="rooms"')


def test_a_blocked_domain_has_a_link_to_unblock_it(node: Node, admin: Visitor) -> None:
    call(node, "block_domains", domains=["spam.test"])
    assert "was unblocked" in admin.send(link(admin.open("/federation"), "unblock", "spam.test")).text
    assert call(node, "list_blocked_domains")["domains"] == []


def test_a_form_that_is_sent_again_shows_the_same_invitation(node: Node, admin: Visitor) -> None:
    for name in "", "named":
        before, form = len(call(node, "list_user_invitations")["invitations"]), admin.open("/users/invite")
        (url,) = {re.search(r'id="url" type="text" value="([^"]+)"', admin.send(form, name=name).source)[1] for _ in range(2)}
        assert len(call(node, "list_user_invitations")["invitations"]) == before + 1
        assert Visitor(node.websocket).open(urlsplit(url).path).status == 200

    dialog = admin.open(link(admin.open("/users/invitations?text=named"), "revoke"))
    assert f"named@{DOMAIN}" in dialog.text


async def test_every_member_answers_a_second_tap_on_an_invitation_like_the_first(cluster: Cluster, node: Node) -> None:
    visitors = [Visitor(it.websocket) for it in cluster.nodes]
    form = visitors[0].open(urlsplit(call(node, "invite_user")["url"]).path)
    typed = {"name": "cyd", "password": PASSWORD, "again": PASSWORD}
    assert visitors[0].send(form, typed, name="\N{CYRILLIC SMALL LETTER A}nn").invalid.name == "name"

    results = await asyncio.gather(*(asyncio.to_thread(it.send, form, typed) for it in visitors))
    results.append(visitors[1].send(form, typed))
    assert [f"Your account is ready Your address is cyd@{DOMAIN}" in it.text for it in results] == [True] * 4

    # Neither another password, nor another account with this password, passes for the first result.
    for other in {"password": "another password", "again": "another password"}, {"name": "dora"}:
        assert visitors[2].send(form, typed | other).status in {404, 429}


@pytest.mark.harms
async def test_without_a_quorum_the_pages_say_so_and_call_no_invitation_unusable(cluster: Cluster, node: Node) -> None:
    admin = Visitor.of(node, "third")
    assert "what it last knew" not in admin.open("/users").text
    path = urlsplit(call(node, "invite_user")["url"]).path
    for other in cluster.nodes[1:]:
        other.kill()
    await eventually(lambda: "Try again in a moment" in Visitor(node.websocket).open(path).text, "the page names the outage")
    assert "what it last knew" in admin.open("/users").text
