"""Groups and private rooms on one node: by the command line, on the web pages, and from a directory."""

from pathlib import Path

import pytest
from playwright.async_api import expect

from admin_api import PASSWORD, call
from directories import BASE, SEARCHER, SECRET, Slapd, group, online, person, roster
from harness import Authority, Harness, Node, Stream, eventually
from test_web_admin import MARKUP, accept, faulty, follow, reported, send, site
from web import LOOPBACK_ONLY, PHONE, browser


async def bookmarks(stream: Stream) -> list[str]:
    stream.send("<iq type='get' id='rooms'><query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'/></query></iq>")
    while (answer := await stream.next()).get("id") != "rooms":
        pass
    return [it.get("jid").split("@")[0] for it in answer.iterfind(".//{*}conference[@autojoin='true']")]


def members(node: Node, room: str) -> list[str]:
    return [it["jid"].split("@")[0] for it in node.xmpp("room", "show", room)["affiliations"]]


async def test_commands_give_and_take_contacts_and_rooms(harness: Harness) -> None:
    async with harness.node() as node:
        ann, bob = node.user("ann", PASSWORD), node.user("bob", PASSWORD)
        node.printed("room serve")
        node.printed(f"room add board --private --member {ann}")
        node.printed("room add sales --private")
        node.printed("group add Sales --room sales --member ann --member bob")
        settings = node.xmpp("room", "show", "board")["settings"]
        assert [settings[it] for it in ("members_only", "public", "non_anonymous")] == [True, False, True]

        stream = await Stream.user(node, ann, PASSWORD)
        assert (await roster(stream), await bookmarks(stream)) == ({"bob": (None, ["Sales"])}, ["board", "sales"])

        before = node.xmpp("group", "list")
        for line, fault in {
            "group add Sales": "already exists",
            "group set Sale --add-member ann": "mean Sales",
            "group set Sales --add-room board --add-member annn": "there is no user annn",
            "group set Sales --remove-member ann --add-room bord": "there is no room bord",
            "group remove Sales": "--yes",
            "user invite --group New --room bord": "there is no room bord",
        }.items():
            with pytest.raises(ValueError, match=fault):
                node.printed(line)
        assert node.xmpp("group", "list") == before

        (warning,) = node.xmpp("user", "invite", "--display-name", "Cat", "--group", "Sails", "--room", "board")["warnings"]
        assert 'creates the group "Sails"' in warning["text"]
        (invitation,) = node.xmpp("user", "invitation", "list")["invitations"]
        assert [invitation[it] for it in ("display_name", "groups", "rooms")] == ["Cat", ["Sails"], [f"board@conference.{node.domain}"]]

        assert bob in node.printed("group remove Sales --yes")
        assert (await roster(stream), await bookmarks(stream), members(node, "sales")) == ({}, ["board"], [])


async def test_a_named_member_stays_in_the_room_when_its_group_no_longer_has_all_users(harness: Harness) -> None:
    async with harness.node() as node:
        ann, bob = node.user("ann", PASSWORD), node.user("bob", PASSWORD)
        for line in "room serve", "room add hall --private", "group add All --everyone --room hall":
            node.printed(line)
        for user in ann, bob:
            stream = await Stream.user(node, user, PASSWORD)
            stream.send(f"<presence to='hall@conference.{node.domain}/{user[:3]}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
            while (await stream.next()).find("{*}subject") is None:
                pass

        node.printed("group set All --everyone=false --add-member ann")
        assert [it["nick"] for it in node.xmpp("room", "show", "hall")["occupants"]] == ["ann"]


async def test_commands_name_similar_groups_and_who_keeps_or_loses_a_room(harness: Harness) -> None:
    async with harness.node() as node:
        ann, bob, cyd = [node.user(it, PASSWORD) for it in ("ann", "bob", "cyd")]
        deals, hall = [f"{it}@conference.{node.domain}" for it in ("deals", "hall")]
        node.printed("room serve")
        node.printed(f"room add deals --private --room-admin {ann}")
        node.printed("room add hall")
        node.printed("group add Sales --room deals --member ann --member bob --member cyd")
        assert f"Room    : {deals}: group Sales (by hand), admin\nOpen    : {hall}\n" in node.printed("user show ann")

        for line, *expected in (
            ("group set Sales --remove-member Ann --remove-member bob", f"{ann} can still read {deals}: admin", f"1 user loses access to {deals}: {bob}"),
            ("user set cyd --group sales", 'from "Sales"', "removed from the group Sales", f"loses access to {deals}: {cyd}"),
            ("user set bob --group sales",),
            ("user invite --group SALES", 'from "Sales" and "sales"'),
            ("group add All --everyone --room deals", f"2 users gain access to {deals} and its history: {bob}, {cyd}"),
            ("group add all", 'from "All"'),
            ("group rename all Staff",),
            ("group rename Staff STAFF",),
            ("group rename STAFF aLL", 'from "All"'),
            (f"room set deals --unaffiliate {ann}", f"{ann} can still read {deals}: group All (all users)"),
            (f"room set hall --outcast {cyd}", f"loses access to {hall}: {cyd}"),
            ("room set hall --members-only", f"2 users lose access to {hall}: {ann}, {bob}"),
            ("announce Hi --online --group ALL", "there is no group", "did you mean All"),
            ("announce Hi --online --domain typo.test", "there is no domain"),
        ):
            said = node.run(node.binaries / "xmpp", "--socket", node.socket, *line.split()).stderr
            assert all(it in said for it in expected) and bool(said) == bool(expected), (line, said)

        assert node.xmpp("announce", "Hi", "--group", "All", "--dry-run") == [ann, bob, cyd]
        assert [it["room"] for it in node.xmpp("user", "show", "cyd")["rooms"]] == [deals]

        node.printed("domain add shop.test")
        node.user("dan@shop.test", PASSWORD)
        node.printed("room set deals --member dan@shop.test")
        said = node.run(node.binaries / "xmpp", "--socket", node.socket, "domain", "set", "shop.test", "--reach", "domain").stderr
        assert f"Note: 1 user loses access to {deals}: dan@shop.test" in said


@pytest.mark.judge("Chromium")
async def test_the_pages_create_a_private_room_and_its_group(harness: Harness) -> None:
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        ann, _ = node.user("ann", PASSWORD), node.user("bob", PASSWORD)
        node.printed("room serve")
        at = await visit(site(node), PHONE, scripts=False)
        page = await at.log_in()
        await at.to("/rooms/add")
        await page.get_by_label("Private").check()
        await send(page, "Create the room", {"Name or address": "sales"})
        await reported(page, "The room was created.")
        room = node.xmpp("room", "show", "sales")
        assert room["bookmark"] and room["settings"]["non_anonymous"]

        await follow(page, "Groups")
        await follow(page, "Create a group")
        await send(page, "Create the group", {"Name": MARKUP, "Members": "ann\nbob", "Rooms": "sale"})
        await faulty(page, "Rooms", "no room sale")
        await at.shot("group-add-fault")
        await send(page, "Create the group", {"Rooms": "sales"})
        await reported(page, "The group was saved.")
        await at.shot("group")
        await follow(page, f"Remove {ann}")
        await send(page, "Remove")
        await expect(page.locator("#members tbody tr")).to_have_count(1)
        assert members(node, "sales") == ["bob"]

        await follow(page, "Change who is included")
        await page.get_by_label("Include all users").check()
        await send(page, "Save")
        await at.shot("group-opened")
        await accept(page, "Save", f"1 user gains access to sales@conference.{node.domain} and its history: {ann}")
        await at.shot("group-report")
        await expect(page.locator("#members tbody tr")).to_have_count(2)

        await follow(page, "Invite a new user")
        await send(page, "Create the link", {"Name or address": "cat", "Display name": "Cat", "Other groups": MARKUP.upper()})
        await expect(page.locator("#consequences")).to_contain_text("only in case")
        await at.shot("invite-similar-group")
        await send(page, "Create the link", {"Other groups": ""})
        await follow(page, "All invitations")
        await expect(page.locator("main")).to_contain_text(f"Groups: {MARKUP}")

        node.printed(f"room set sales --owner {ann}")
        await follow(page, "Groups")
        await follow(page, MARKUP)
        await follow(page, "Rename")
        await send(page, "Rename", {"New name": "Staff"})
        await follow(page, "Remove the group")
        await expect(page.locator("#consequences")).to_contain_text(f"{ann} can still read sales@conference.{node.domain}: owner")
        await at.shot("group-remove")
        await at.to(f"/user?name={ann}")
        await expect(page.locator("#rooms")).to_contain_text("group Staff (all users), owner")
        await expect(page.locator("#account")).to_contain_text("Staff all users")


@pytest.mark.judge("OpenLDAP")
async def test_the_rooms_of_a_group_follow_the_directory(harness: Harness, tmp_path: Path, free_ports: int) -> None:
    authority = Authority(tmp_path, "directory")
    people = person("ann") + person("bob") + person("cat", "displayName: Cat C\n")
    (secret := tmp_path / "secret").write_text(SECRET)
    slapd = Slapd(tmp_path / "slapd", free_ports + 10, authority, people + group("team-a", "member", "ann", "bob"))
    try:
        async with harness.node() as node:
            for line in "room serve", "room add team --private", "group add team-a --room team", "group add All --everyone":
                node.printed(line)
            node.printed(
                f"domain set {node.domain} --ldap-url {slapd.url} --ldap-base {BASE} --ldap-bind-dn {SEARCHER} "
                "--shared-groups cn=team-* --ldap-sync-seconds 1 --passwords=false",
                *("--ldap-bind-password-file", secret, "--directory-ca-file", authority.certificate),
            )
            await eventually(lambda: members(node, "team") == ["ann", "bob"], "the team has its room")

            await online(node, "cat")
            ann = await online(node, "ann")
            assert ((await roster(ann))["cat"], await bookmarks(ann)) == (("Cat C", ["All"]), ["team"])
            with pytest.raises(ValueError, match="the directory sets the groups"):
                node.printed("group set team-a --remove-member bob")

            # Each source ends only its own membership, and an administrator all but the directory's.
            for change, sources in [
                ({"add_members": ["bob", "cat"]}, [["hand", "ldap"], ["hand"]]),
                ({"add_members": ["cat"], "manifest": True}, [["hand", "ldap"], ["hand", "manifest"]]),
                ({"remove_members": ["bob", "cat"], "manifest": True}, [["hand", "ldap"], ["hand"]]),
                ({"remove_members": ["bob", "cat"]}, [["ldap"]]),
            ]:
                call(node, "set_group", name="team-a", **change)
                assert [it["sources"] for it in node.xmpp("group", "show", "team-a")["members"][1:]] == sources

            slapd.member("delete", "ann", "team-a")
            await eventually(lambda: members(node, "team") == ["bob"], "Ann loses the room")
            assert (set(await roster(ann)), await bookmarks(ann)) == ({"bob", "cat"}, [])
    finally:
        slapd.kill()
