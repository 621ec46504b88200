"""The web pages that administer users, rooms, domains and backups, in Chromium. All changes are made with scripts switched off."""

import asyncio
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from urllib.parse import quote
from zipfile import ZipFile

import pytest
from playwright.async_api import Page, expect

from admin_api import PASSWORD, call, populate
from forms import Visitor
from harness import CEILING, Cluster, Harness, Node, Stream
from test_abuse import until_answer
from web import DESK, LOOKS, LOOPBACK_ONLY, PHONE, Visit, ask, browser, log_in, of_node, passwd, token

MARKUP = "<img src=x onerror=alert(1)>\"'&amp;"
#: A name with all that has a meaning in a URL and that an address may have.
ODD = "a+b#c?d%41=.."
ROOM = "hall@conference.example.test"


def site(node: Node, role: str | None = "admin") -> str:
    passwd(node.binaries, node.directory / "data", role=role)
    return "https://%s:%d" % node.web


async def follow(page: Page, link: str) -> None:
    await page.get_by_role("link", name=link, exact=True).click()


async def send(page: Page, button: str, fields: dict[str, str] | None = None) -> None:
    for label, value in (fields or {}).items():
        await page.get_by_label(label, exact=True).fill(value)
    await page.get_by_role("button", name=button, exact=True).click()


async def accept(page: Page, button: str, consequence: str) -> None:
    await expect(page.locator("#consequences")).to_contain_text(consequence)
    await page.get_by_label("Accept these consequences").check()
    await send(page, button)


async def faulty(page: Page, label: str, fault: str) -> None:
    """The field has the focus, and the fault is its description."""
    field = page.get_by_label(label, exact=True)
    await expect(field).to_have_accessible_description(re.compile(fault))
    await expect(field).to_have_attribute("aria-invalid", "true")
    await expect(field).to_be_focused()


async def reported(page: Page, text: str) -> None:
    await expect(page.get_by_role("status")).to_have_text(text)
    await expect(page.locator("main img")).to_have_count(0)


async def enter(node: Node, jid: str, resource: str, nick: str) -> Stream:
    """A client in the room. Its resource and nick are XML."""
    stream = await Stream.user(node, jid, PASSWORD, resource)
    stream.send(f"<presence to='{ROOM}/{nick}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    assert (await stream.next()).get("type") is None
    return stream


@pytest.mark.judge("Chromium")
async def test_a_user_from_its_addition_to_its_removal(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    jid = f"{ODD}@{cluster.domain}"
    async with browser(cluster, LOOPBACK_ONLY) as visit:
        at = await visit(of_node(cluster, first, name="boss", role="admin"), PHONE, scripts=False)
        page = await at.log_in("boss")
        await follow(page, "Users")
        await follow(page, "Add a user")
        await send(page, "Add the user", {"Name or address": MARKUP, "Password": PASSWORD, "Confirm password": "another"})
        await faulty(page, "Confirm password", "passwords do not match")
        await expect(page.get_by_label("Name or address")).to_have_value(MARKUP)
        assert PASSWORD not in await page.content()
        await send(page, "Add the user", {"Password": PASSWORD, "Confirm password": PASSWORD})
        await faulty(page, "Name or address", "contains the character <")
        await at.shot("user-add-fault")
        await send(page, "Add the user", {"Name or address": ODD, "Password": "a first password", "Confirm password": "a first password"})
        await reported(page, "The user was added.")
        await follow(page, "Set a password")
        await send(page, "Set the password", {"New password": PASSWORD, "Confirm password": PASSWORD})
        await reported(page, "The password is set.")

        await follow(page, "Change name and groups")
        await send(page, "Save", {"Display name": MARKUP, "Shared groups": "\n".join(map(str, range(17)))})
        await faulty(page, "Shared groups", "16 shared groups")
        await send(page, "Save", {"Shared groups": f"Sales\n\n {MARKUP} "})
        await accept(page, "Save", "Sales")
        await reported(page, "The display name and groups were saved.")
        user = third.xmpp("user", "show", jid)
        assert (user["display_name"], user["groups"]) == (MARKUP, [MARKUP, "Sales"])

        name = jid.replace("=", "=3D")
        desk = await Stream.user(second, name, PASSWORD, "desk")
        desk.send("<presence/>")
        await desk.next()
        phone = await Stream.user(third, name, PASSWORD, "&lt;b&gt; &amp;name=x")
        await follow(page, "Status")
        await follow(page, "Users online: 1")
        await send(page, "Search", {"Address, display name or group": "<IMG"})
        await expect(page.locator("tbody tr")).to_contain_text([f"2 at {second.name}, {third.name}"])
        await follow(page, jid)
        await expect(page.locator("#devices tr", has_text="desk")).to_contain_text(second.name)
        await follow(page, "End the session of <b> &name=x")
        await send(page, "End the session")
        await phone.error()
        await expect(page.locator("#devices tbody tr")).to_contain_text(["desk"])

        await follow(page, "Disable")
        await expect(page.get_by_role("heading", level=1)).to_have_text("Disable this user?")
        assert "disabled" not in first.xmpp("user", "show", jid)
        await send(page, "Disable the user")
        await desk.error()
        await follow(page, "Enable")
        await send(page, "Enable the user")
        await reported(page, "The user can log in again.")

        await follow(page, "Rename")
        await send(page, "Rename the user", {"New user name": MARKUP})
        await faulty(page, "New user name", "contains the character <")
        await at.shot("user-rename")
        await send(page, "Rename the user", {"New user name": f"{ODD}2"})
        await reported(page, "The user was renamed.")
        await expect(page.get_by_role("heading", level=1)).to_have_text(f"{ODD}2@{cluster.domain}")
        await expect(page.locator("dt:has-text('Last logged in') + dd time")).to_be_visible()
        await at.shot("user-renamed")

        await follow(page, "Remove")
        await send(page, "Remove the user")
        await reported(page, "The user was removed. Erased: 1 user.")
        assert second.xmpp("user", "list", ODD) == []

    log = first.log.read_text()
    done = re.findall(rf'admin request done request="(\w+)" caller=web:boss object="{re.escape(ODD)}', log)
    assert done[-8:] == ["put_user", "put_user", "set_user", "end_session", "disable_user", "enable_user", "rename_user", "remove_user"]
    assert PASSWORD not in log and "a first password" not in log


@pytest.mark.judge("Chromium")
async def test_a_room_is_limited_and_cleared_and_a_user_is_exported_and_erased(harness: Harness) -> None:
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        for line in ("room serve", "chat enable", "room add hall"):
            node.printed(line)
        for name in ("ann", "bob"):
            stream = await enter(node, node.user(name, PASSWORD), "desk", name)
            stream.send(f"<message type='groupchat' to='{ROOM}'><body>by {name}</body></message>")
            await until_answer(stream)

        def texts() -> list[str]:
            return [it["text"] for it in call(node, "find_messages", owner=ROOM)["messages"]]

        page = await (await visit(site(node), DESK, scripts=False)).log_in()
        await follow(page, "Users")
        await follow(page, "ann@example.test")
        await follow(page, "Export")
        async with page.expect_download() as download:
            await send(page, "Download")
        assert (await download.value).suggested_filename == "ann@example.test.zip"
        with ZipFile(await (await download.value).path()) as archive:
            exported = "".join(archive.read(it).decode() for it in archive.namelist())
        assert "by ann" in exported and "by bob" not in exported and "stored_key" not in exported

        await follow(page, "Cancel")
        await follow(page, "Remove")
        await page.get_by_label("Also erase the user's messages in all rooms").check()
        await send(page, "Remove the user")
        await expect(page.locator("#amounts")).to_have_text("This permanently erases 1 user, 1 room message.")
        assert texts() == ["by ann", "by bob"]
        await send(page, "Remove the user")
        await reported(page, "The user was removed. Erased: 1 user, 1 room message.")
        assert texts() == ["by bob"]

        await follow(page, "Rooms")
        await follow(page, ROOM)
        await follow(page, "Set the retention")
        await send(page, "Save", {"Days": "0"})
        await faulty(page, "Days", "36500")
        await send(page, "Save", {"Days": "7"})
        assert call(node, "show_room", name="hall")["archive_days"] == 7
        await follow(page, "Clear")
        await send(page, "Erase the messages")
        await reported(page, "The room was cleared. Erased: 2 archived messages.")
        assert texts() == []


@pytest.mark.judge("Chromium")
async def test_the_back_button_does_not_revert_the_change_of_another_administrator(harness: Harness) -> None:
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        for line in ("room serve", "room add hall"):
            node.printed(line)
        base = site(node)
        page = await (await visit(base, DESK)).log_in()
        await page.goto(f"{base}/room/settings?name=hall")
        await send(page, "Save", {"Title": "Typo"})
        await expect(page.get_by_role("status")).to_contain_text("saved")

        node.printed("room set hall --read-only")
        await page.go_back()
        await send(page, "Save", {"Title": "Hall"})
        await expect(page.get_by_role("status")).to_contain_text("saved")

        settings = call(node, "show_room", name="hall")["settings"]
        assert (settings["title"], settings["read_only"]) == ("Hall", True)


async def test_the_checkbox_for_reactions_survives_a_restore_and_can_be_cleared(harness: Harness, tmp_path: Path) -> None:
    form, checkbox = "/room/settings?name=hall", "settings.read_only_reactions"
    key, backup = tmp_path / "key", tmp_path / "backup"

    def switches() -> tuple[bool, bool]:
        settings = call(node, "show_room", name="hall")["settings"]
        return settings["read_only"], settings["read_only_reactions"]

    async with harness.node(web=True) as node:
        for line in ("room serve", "room add hall --read-only"):
            node.printed(line)
        assert switches() == (True, False)
        Visitor.of(node).send(form, {checkbox: True})
        assert switches() == (True, True)

        node.printed("backup --recipient", node.printed("backup key", key).strip(), backup)
        node.kill()
        node.forget()
        node.start()
        node.printed("restore", backup, "--identity", key)
        node.cluster.settled()
        assert switches() == (True, True)

        admin = Visitor.of(node)
        page = admin.open(form)
        assert page.visible[checkbox].is_checked
        admin.send(page, {checkbox: False})
        assert switches() == (True, False)


@pytest.mark.judge("Chromium")
async def test_rooms_and_domains(harness: Harness) -> None:
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        ann, _ = node.user("ann", PASSWORD), node.user("bob", PASSWORD)
        node.xmpp("room", "serve")
        at = await visit(site(node), DESK, scripts=False)
        page = await at.log_in()
        await follow(page, "Rooms")
        await follow(page, "Create a room")
        await send(page, "Create the room", {"Name or address": "hall", "Title": MARKUP, "Owner": "b b"})
        await faulty(page, "Owner", "b b")
        await send(page, "Create the room", {"Owner": "bob"})
        await reported(page, "The room was created.")
        await follow(page, "Change settings")
        # What somebody else changes while the form is open stays.
        call(node, "set_room", name="hall", settings={"moderated": True})
        before = call(node, "show_room", name="hall")["settings"]
        await page.get_by_label("Publicly searchable").uncheck()
        await send(page, "Save", {"Maximum occupants": "1001", "Description": "one\ntwo"})
        await faulty(page, "Maximum occupants", "1 to 1000")
        await send(page, "Save", {"Maximum occupants": "7"})
        await reported(page, "The settings were saved.")
        assert call(node, "show_room", name="hall")["settings"] == {
            **before,
            "public": False,
            "max_occupants": 7,
            "description": "one\ntwo",
        }

        occupant = await enter(node, ann, "desk", "&lt;img src=x&gt;")
        await follow(page, "Add an affiliation")
        await page.get_by_label("Affiliation", exact=True).select_option("member")
        await send(page, "Save", {"Address": ann})
        await reported(page, f"The affiliation of {ann} was saved.")
        await expect(page.locator("#occupants tbody tr")).to_contain_text(["<img src=x>"])
        await expect(page.locator("#affiliations tr", has_text=ann)).to_contain_text("member")
        await follow(page, "Change settings")
        await page.locator("[name='settings.persistent']").uncheck()
        await send(page, "Save")
        await faulty(page, "Erase the room and its archive when it is empty", "destroyed as soon as it is empty")
        await expect(page.locator("form", has_text="This permanently erases 1 room.")).to_be_visible()
        assert call(node, "show_room", name="hall")["settings"]["persistent"]
        await follow(page, "Cancel")
        await follow(page, "Destroy")
        await expect(page.get_by_text("This permanently erases 1 room.")).to_be_visible()
        await send(page, "Destroy the room")
        while (await occupant.next()).get("type") != "unavailable":
            pass
        await reported(page, "The room was destroyed. Erased: 1 room.")

        await follow(page, "Domains")
        await follow(page, "Add a domain")
        await send(page, "Add the domain", {"Domain": node.domain})
        await faulty(page, "Domain", "domain already exists")
        await send(page, "Add the domain", {"Domain": "Other.test"})
        await reported(page, "The domain was added.")
        node.xmpp("domain", "set", "other.test", "--token-key-file", "-", "--resources", "3", given="s" * 32)
        before = node.xmpp("domain", "list")[1]
        await follow(page, "Change other.test")
        await page.get_by_label("Anonymous login (no password required)").check()
        await send(page, "Save")
        await reported(page, "The login methods were saved.")
        assert node.xmpp("domain", "list")[1] == {**before, "anonymous": True}
        node.user("eve@other.test", PASSWORD)
        await follow(page, "Remove other.test")
        confirm = "Type the domain name to confirm"
        await send(page, "Remove the domain")
        await faulty(page, confirm, "Does not match the domain name")
        await expect(page.get_by_text("This permanently erases 1 user.")).to_be_visible()
        await at.shot("domain-remove")
        await send(page, "Remove the domain", {confirm: "other.test"})
        await reported(page, "The domain was removed. Erased: 1 user.")

        node.xmpp("chat", "enable", "--with", "web-client")
        await follow(page, "Status")
        await expect(page.locator("main")).to_contain_text(re.compile(r"Web client\s*\S*/chat/"))
        await expect(page.get_by_text("Call Bridges")).to_have_count(0)


@pytest.mark.slow
@pytest.mark.judge("Chromium")
async def test_the_command_line_opens_a_backup_that_was_downloaded(harness: Harness) -> None:
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        node.user("ann", PASSWORD)
        page = await (await visit(site(node))).log_in()
        await follow(page, "Backups")
        await expect(page.locator("#last")).to_contain_text("No reachable member has created a backup")
        await send(page, "Download a backup", {"Passphrase": "short", "Confirm passphrase": "short"})
        await faulty(page, "Passphrase", "at least 8")
        async with page.expect_download(timeout=6 * CEILING * 1000) as download:
            await send(page, "Download a backup", {"Passphrase": PASSWORD, "Confirm passphrase": PASSWORD})
        await expect(page.get_by_role("alert")).to_have_count(0)
        file = harness.directory / "backups" / (await download.value).suggested_filename
        await (await download.value).save_as(file)
        # It finds the file in the folder by its name, and opens it.
        command = [node.binaries / "xmpp", "backup", "show", file.parent, "--passphrase-file", "-", "-o", "json"]
        checked = subprocess.run(command, input=PASSWORD, capture_output=True, text=True, timeout=6 * CEILING)
        assert '"users": 1' in checked.stdout and b"sealing_key" not in file.read_bytes(), checked.stderr
        await follow(page, "Backups")
        await expect(page.locator("#last")).to_contain_text("last backup was created on")


async def test_the_server_refuses_read_only_accounts_and_forged_forms(harness: Harness) -> None:
    async with harness.node(web=True) as node:
        ann = node.user("ann", PASSWORD)
        node.xmpp("room", "serve")
        node.xmpp("room", "create", "hall")
        node.xmpp("group", "add", "Sales", "--member", "ann")
        node.xmpp("domain", "add", "other.test")
        secret = {"password": "x" * 9, "passphrase": "x" * 9, "again": "x" * 9}
        forms = {
            "/users/add": {"name": "eve", **secret},
            **{
                f"/user/{it}": {"name": ann, "resource": "r", **secret}
                for it in ("password", "reset", "groups", "disable", "enable", "end", "remove")
            },
            "/users/invite": {"name": "eve"},
            "/users/revoke": {"id": "0123456789ab"},
            "/groups/add": {"name": "other"},
            "/group/add": {"name": "Sales", "add_rooms": "hall"},
            "/group/take": {"name": "Sales", "remove_members": ann},
            "/group/everyone": {"name": "Sales", "everyone": "on"},
            "/group/rename": {"name": "Sales", "new_name": "Other"},
            "/group/remove": {"name": "Sales"},
            "/rooms/add": {"name": "other"},
            "/room/settings": {"name": ROOM, "settings.max_occupants": "1", "settings.private_messages": "none"},
            "/room/affiliation": {"name": ROOM, "affiliations": ann, "affiliation": "owner"},
            "/room/destroy": {"name": ROOM},
            "/domains/add": {"name": "third.test", "passwords": "on"},
            "/domain/login": {"name": "other.test", "anonymous": "on"},
            "/domain/remove": {"name": "other.test"},
            "/backups": secret,
        }
        # Release 0.2.0 wrote the same line as `xmpp web passwd` does without a role.
        site(node, role=None)
        before = node.xmpp("status")["digest"]
        mine = {"cookie": (cookie := log_in(node.web))}
        csrf = token(node.web, cookie)
        for path, form in forms.items():
            status, _, text = ask(node.web, path, "POST", {**form, "csrf": csrf}, mine)
            assert status == 403 and "read-only" in text, path
        log = (node.directory / "node.log").read_text()
        assert len(re.findall("admin request refused .*caller=web:admin.*Forbidden", log)) == len(forms)
        groups = "/groups", "/group?name=Sales"
        for path in ("/users", f"/user?name={ann}", *groups, "/rooms", f"/room?name={ROOM}", "/domains", "/storage", "/backups"):
            status, _, text = ask(node.web, path, headers=mine)
            assert status == 200 and not any(f'="{it}' in text for it in forms if it != "/backups") and "passphrase" not in text, path

        # A new role ends the session. Neither a link nor another site makes a change for an administrator.
        node.xmpp("web", "role", "admin", "admin", "--file", str(node.directory / "data/web-passwords"))
        assert ask(node.web, "/users", headers=mine)[0] == 303
        mine = {"cookie": (cookie := log_in(node.web))}
        csrf = token(node.web, cookie)
        for path, form in forms.items():
            query = "&".join(f"{name}={quote(value)}" for name, value in {**form, "csrf": csrf}.items())
            assert ask(node.web, f"{path}?{query}", headers=mine)[1]["content-type"].startswith("text/html"), path
            assert ask(node.web, path, "POST", form, mine)[0] == 403, path
            assert ask(node.web, path, "POST", {**form, "csrf": csrf}, {**mine, "origin": "https://elsewhere.test"})[0] == 403, path
        assert node.xmpp("status")["digest"] == before


async def tour(at: Visit, look: str, paths: dict[str, str]) -> None:
    await at.log_in()
    for name, path in paths.items():
        page = await at.to(path)
        await expect(page.locator("main img")).to_have_count(0)
        await at.fits()
        await at.accessible()
        await at.shot(f"{name}-{look}")


@pytest.mark.judge("axe-core")
@pytest.mark.ceiling(300)
@pytest.mark.parametrize("look", [it if it == "phone-dark" else pytest.param(it, marks=pytest.mark.slow) for it in LOOKS])
async def test_everybody_can_use_the_pages(harness: Harness, look: str) -> None:
    async with harness.node(web=True) as node, browser(node, LOOPBACK_ONLY) as visit:
        ann, long = node.user("ann", PASSWORD), "l" * 200
        node.xmpp("domain", "add", "branch.example.test")
        populate(node, [f"{name}@{node.domain}" for name in ("bob", "carla", long, *(f"user{it:02}" for it in range(50)))])
        call(node, "set_chat", upload={"url": "https://chat.example.test"})
        call(node, "set_user", name="ann", display_name="Ann Müller", groups=["Sales", MARKUP])
        call(node, "set_user", name="bob", display_name="\u202e" + MARKUP)
        call(node, "disable_user", name="carla")
        call(node, "reset_password", name=long)
        node.xmpp("room", "serve")
        call(node, "create_room", name="hall", settings={"title": "The hall", "description": MARKUP}, affiliations={ann: "owner"})
        call(node, "create_room", name=long, settings={"title": MARKUP, "members_only": True})
        call(node, "set_group", name="Sales", add_members=["bob", long], add_rooms=["hall", long])
        await enter(node, ann, "desk", "Ann")
        await enter(node, f"{long}@{node.domain}", long, "&lt;img src=x&gt;")
        paths = {
            "users": "/users",
            "user": f"/user?name={ann}",
            "user-remove": f"/user/remove?name={long}",
            "user-unknown": "/user?name=annn",
            "invitations": "/users/invitations",
            "groups": "/groups",
            "group": "/group?name=Sales",
            "rooms": "/rooms",
            "room": "/room?name=hall",
            "room-settings": "/room/settings?name=hall",
            "domains": "/domains",
            "storage": "/storage",
            "abuse": "/abuse",
            "abuse-messages": "/abuse/messages?owner=ann",
            "backups": "/backups",
        }
        await tour(await visit(site(node), *LOOKS[look]), look, paths)


def listed(*command: object) -> int:
    """The users in what a command prints. To parse so much JSON would stop this process, and so its pings."""
    return subprocess.check_output(list(map(str, command)), timeout=6 * CEILING).count(b'"jid"')


@pytest.mark.slow
@pytest.mark.judge("Chromium")
@pytest.mark.ceiling(300)
async def test_100_000_users_keep_neither_a_page_nor_a_client_waiting(harness: Harness, record_property: Callable) -> None:
    async with harness.node(web=True, clients="users = 200000") as node:
        populate(node, [f"user{number:06}@{node.domain}" for number in range(100_000)])
        client = await Stream.user(node, "user099999", PASSWORD)
        socket = node.socket
        for name, work in {
            "search": lambda: len(call(node, "find_users", text="r099999")["users"]) == 1,
            "online": lambda: len(call(node, "find_users", only="online")["users"]) == 1,
            "suggestion": lambda: "user099999" in node.exchange("show_user", {"name": "user099999x"})[1]["fix"],
            "all at once": lambda: listed("curl", "-s", "--unix-socket", socket, "-d", "{}", "http://node/v1/list_users") == 100_000,
            "command": lambda: listed(node.binaries / "xmpp", "--socket", socket, "-o", "json", "user", "list") == 100_000,
        }.items():
            began, waits = time.monotonic(), []
            running = asyncio.create_task(asyncio.to_thread(work))
            while not running.done():
                asked = time.monotonic()
                client.send(f"<iq type='get' id='p' to='{node.domain}'><ping xmlns='urn:xmpp:ping'/></iq>")
                await client.next()
                waits.append(time.monotonic() - asked)
            record_property(name, f"{time.monotonic() - began:.2f} s, {len(waits)} pings, the longest {max(waits) * 1000:.0f} ms")
            # A request that kept the router to itself would let one or two through, and make one wait.
            assert await running and (len(waits) > 5 or max(waits) < 0.05), (name, waits)

        async with browser(node, LOOPBACK_ONLY) as visit:
            at = await visit(site(node), scripts=False)
            page = await at.log_in()
            await follow(page, "Users")
            await expect(page.get_by_role("heading", level=1)).to_contain_text("100\u202f000 users")
            await send(page, "Search", {"Address, display name or group": "user0999"})
            await follow(page, "Next page")
            await expect(page.locator("tbody th")).to_have_text([f"user0999{it}@{node.domain}" for it in range(50, 100)])
            await expect(page.get_by_role("link", name="Next page")).to_have_count(0)
            await at.shot("users-100000")
