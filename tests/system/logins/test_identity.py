"""An account belongs to a person of the directory, not to a name: reused names, renames and closed entries."""

import json
from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import pytest

from directories import BASE, SEARCHER, SECRET, UNAVAILABLE, Hook, Slapd, attempt, dn, group, online, password, person
from domain_controller import Samba, samba  # noqa: F401
from harness import Authority, Harness, Node, Stream, eventually
from test_capacity import doctor
from test_domain_commands import logs_in
from test_sasl2 import BIND, NONE, authenticate, by_token, outcome, pipelined, token_in

SETTINGS = f"""moduleload ppolicy
overlay ppolicy
ppolicy_default cn=policy,{BASE}
access to attrs=entryUUID by dn.exact={dn("blind")} none by users read
"""
POLICY = f"""dn: cn=policy,{BASE}
objectClass: device
objectClass: pwdPolicy
cn: policy
pwdAttribute: userPassword
pwdLockout: TRUE
pwdMaxFailure: 2

"""


@pytest.fixture
def authority(tmp_path: Path) -> Authority:
    return Authority(tmp_path, "directory")


@pytest.fixture
def slapd(tmp_path: Path, harness: Harness, authority: Authority) -> Iterator[Slapd]:
    """The account `blind` cannot read ids."""
    people = "".join(map(person, ("blind", "ann", "bob", "cat", "dan", "eve")))
    entries = POLICY + people.replace("inetOrgPerson\n", "inetOrgPerson\nobjectClass: shadowAccount\n")
    server = Slapd(tmp_path / "slapd", harness.port + 10, authority, entries, SETTINGS)
    yield server
    server.kill()


def connect(node: Node, slapd: Slapd, *more: str, searcher: str = SEARCHER, secret: str = SECRET) -> None:
    server = ["--ldap-url", slapd.url, "--ldap-tls", "off", "--ldap-base", BASE, "--ldap-sync-seconds", "1"]
    account = ["--ldap-bind-dn", searcher, "--ldap-bind-password-file", "-"]
    node.xmpp("domain", "set", node.domain, "--replace", "--passwords", *server, *account, *more, given=secret)


def directory(node: Node) -> dict:
    return node.ask("list_domains", {})[0]["directory"]


async def compared(node: Node) -> None:
    """Waits for a comparison that has begun after this call."""
    seen = set()
    await eventually(lambda: seen.add(directory(node).get("compared")) or len(seen) > 2, "the node compares")


def conflicts(node: Node) -> dict[str, str]:
    return {it["user"].split("@")[0]: it["kind"] for it in directory(node).get("conflicts", [])}


def disabled(node: Node) -> set[str]:
    return {it["name"] for it in node.ask("find_users", {"only": "disabled"})["users"]}


def fixes(node: Node) -> dict[str, str]:
    """What the doctor advises about users and directories, by code."""
    return {it["code"]: it["fix"] for it in doctor(node).findings if it["code"].startswith(("user_", "directory_"))}


def warnings(node: Node, line: str, given: str = "") -> str:
    """What a successful command prints on standard error."""
    done = node.run(node.binaries / "xmpp", "--socket", node.socket, *line.split(), given=given)
    assert done.returncode == 0, done.stderr
    return done.stderr


def delete(name: str) -> str:
    return f"dn: {dn(name)}\nchangetype: delete\n\n"


def replace(name: str, attribute: str, value: str) -> str:
    return f"dn: {dn(name)}\nchangetype: modify\nreplace: {attribute}\n{attribute}: {value}\n\n"


@pytest.mark.judge("OpenLDAP")
async def test_a_renamed_user_gets_its_account_by_the_doctors_command_and_a_newcomer_gets_none(harness: Harness, slapd: Slapd) -> None:
    async with harness.node() as node:
        connect(node, slapd)
        ann, bob, cat = [await online(node, it) for it in ("ann", "bob", "cat")]
        cat.send(f"<message to='ann@{node.domain}' type='chat'><body>for Ann</body></message>")
        await cat.fence(cat.jid, node.domain)
        rename = f"dn: {dn('ann')}\nchangetype: modrdn\nnewrdn: uid=anna\ndeleteoldrdn: 1\n\n"
        slapd.change(rename + person("ann") + delete("bob") + person("bob"))
        assert await attempt(node, "anna", password("ann")) == "not-authorized"
        assert [await attempt(node, "ann"), await attempt(node, "bob")] == ["not-authorized"] * 2
        assert [await ann.error(), await bob.error()] == ["not-authorized"] * 2
        assert conflicts(node) == {"ann": "renamed", "bob": "reused"}
        assert {it["name"] for it in node.ask("list_users", {})} == {"ann", "bob", "cat"}
        assert "was renamed to anna@" in node.printed("domain list") and "was renamed to anna@" in node.log.read_text()

        advice = fixes(node)
        assert set(advice) == {"user_renamed", "user_name_reused"}
        for fix in advice.values():
            node.printed(fix.split("`")[1].removeprefix("xmpp "), "--yes")
        assert conflicts(node) == {}
        assert [await attempt(node, "ann"), await attempt(node, "bob")] == ["success"] * 2
        waiting = {it["name"]: it["waiting"] for it in node.ask("list_users", {})}
        assert waiting == {"ann": 0, "anna": 1, "bob": 0, "bob.former": 0, "cat": 0}
        anna = await online(node, "anna", password("ann"))
        anna.send("<presence/>")
        while (await anna.next()).findtext("{*}body") != "for Ann":
            pass


@pytest.mark.judge("OpenLDAP")
async def test_an_account_without_an_id_is_linked_only_if_its_owner_has_not_left(harness: Harness, slapd: Slapd) -> None:
    slapd.change(group("staff", "member", "ann", "bob", "cat", "eve", "bot"))
    async with harness.node() as node:
        for name in ("cat", "bot"):
            node.user(name, "local")
        node.xmpp("user", "disable", "cat")
        staff = ["--login-groups", "(cn=staff)"]
        connect(node, slapd, *staff, searcher=dn("blind"), secret=password("blind"))
        assert "directory_without_ids" in fixes(node)
        ann, bob = await online(node, "ann"), await online(node, "bob")
        slapd.change(delete("bob"))
        assert await bob.error() == "not-authorized"

        connect(node, slapd, *staff)
        await compared(node)
        node.user("dan", "local")
        await compared(node)
        await ann.fence(ann.jid, node.domain)
        # Ann has an id now. Dan's entry has existed all along, but that of the bot is new.
        slapd.change(delete("ann") + "".join(map(person, ("ann", "bob", "bot"))))
        slapd.member("add", "dan", "staff")
        expected = {"ann": "reused", "bob": "unconfirmed", "bot": "unconfirmed", "cat": "unconfirmed"}
        await eventually(lambda: conflicts(node) == expected, "the node reports")
        assert [await attempt(node, it) for it in ("bob", "bot", "cat", "dan")] == [*["not-authorized"] * 2, "account-disabled", "success"]
        assert await attempt(node, "bot", "local") == "success"

        node.xmpp("user", "link", "ann", "bob", "bot")
        assert [await attempt(node, it) for it in ("ann", "bob", "bot")] == ["success"] * 3
        assert "stays disabled" in node.printed("user link cat")
        assert (conflicts(node), disabled(node)) == ({}, {"cat"})
        node.user("nobody", "local")
        with pytest.raises(ValueError, match="the directory has no user nobody"):
            node.xmpp("user", "link", "nobody")


@pytest.mark.judge("OpenLDAP")
async def test_an_account_that_wrong_settings_have_missed_is_linked_after_their_correction(harness: Harness, slapd: Slapd) -> None:
    slapd.change(replace("ann", "mail", "ann@example.test") + replace("bob", "description", "modified before the comparison"))
    async with harness.node() as node:
        connect(node, slapd, "--ldap-filter", "(mail=%u@example.test)")
        await compared(node)
        node.user("bob", "local")
        await compared(node)
        assert await attempt(node, "bob") == "not-authorized"
        connect(node, slapd)
        assert await attempt(node, "bob") == "success"


@pytest.mark.judge("OpenLDAP")
async def test_a_local_account_whose_entry_is_already_closed_is_disabled_once(harness: Harness, slapd: Slapd) -> None:
    slapd.change(replace("ann", "shadowExpire", "1"))
    async with harness.node() as node:
        for name in ("ann", "bot"):
            node.user(name, "local")
        ann = await Stream.user(node, f"ann@{node.domain}", "local")
        connect(node, slapd)
        assert await ann.error() == "not-authorized"
        await compared(node)
        assert disabled(node) == {"ann"}
        node.xmpp("user", "enable", "ann")
        await compared(node)
        assert await attempt(node, "ann", "local") == "success"


@pytest.mark.judge("OpenLDAP")
async def test_a_closed_entry_is_a_reason_of_its_own_also_for_a_marked_account(harness: Harness, slapd: Slapd) -> None:
    slapd.change(group("staff", "member", "ann", "cat"))
    async with harness.node() as node:
        for name in ("ann", "bob", "bot"):
            node.user(name, "local")
        former = await Stream.user(node, f"ann@{node.domain}", "local")
        connect(node, slapd, "--login-groups", "(cn=staff)")
        assert await former.error() == "reset", "linking ends the session of the local password"
        await compared(node)
        node.xmpp("user", "disable", "ann")

        # The entry with the bot's name is a newcomer's.
        slapd.change(person("bot") + "".join(replace(it, "pwdEndTime", "20200101000000Z") for it in ("ann", "bob", "bot")))
        await compared(node)
        assert "skipped bob" in warnings(node, "user import --replace -", "bob:another\n")
        reasons = [node.xmpp("user", "show", it).get("disabled_reasons") for it in ("ann", "bob", "bot")]
        assert reasons == [["administrator", "directory"], ["directory"], None]
        assert "disabled by an administrator, and because the user was removed" in node.printed("user show ann")


@pytest.mark.judge("OpenLDAP")
async def test_open_accounts_and_shared_ids_are_reported_and_such_an_id_proves_no_rename(harness: Harness, slapd: Slapd) -> None:
    async with harness.node() as node:
        for name in ("ann", "bob", "cat"):
            node.user(name, "local")
        node.xmpp("user", "disable", "cat")

        # Everybody has the same surname.
        server = f"--ldap-url {slapd.url} --ldap-tls off --ldap-base {BASE} --ldap-sync-seconds 0 --ldap-id-attribute sn"
        said = warnings(node, f"domain set {node.domain} --passwords {server} --ldap-bind-dn {SEARCHER} --ldap-bind-password-file -", SECRET)
        assert "are not unique" in said and "2 accounts are open to a first login (ann, bob)" in said
        assert await attempt(node, "ann") == "success"
        report = doctor(node)
        assert "1 account is open to a first login (bob)" in str(report.one("accounts_open", f"domain {node.domain}"))
        report.one("directory_ids_shared", f"domain {node.domain}")

        assert await attempt(node, "bob") == "success"
        slapd.change(delete("ann") + delete("bob"))
        assert (await attempt(node, "dan"), conflicts(node)) == ("success", {})
        assert "work again" in warnings(node, f"domain set {node.domain} --no-directory")


@pytest.mark.judge("OpenLDAP")
async def test_a_first_login_gets_no_role_of_a_removed_user(harness: Harness, slapd: Slapd) -> None:
    async with harness.node() as node:
        node.user("ann", "local")
        node.xmpp("user", "remove", "ann")
        node.printed(f"room service add rooms.test --owner ann@{node.domain} --owner bob@{node.domain}")
        connect(node, slapd)

        assert [await attempt(node, it) for it in ("ann", "bob")] == ["not-authorized", "success"]
        assert "owner of all rooms at rooms.test" in warnings(node, "user add ann", "local")


async def test_a_removal_names_the_roles_and_the_room_services_that_it_ends(harness: Harness) -> None:
    async with harness.node() as node:
        node.xmpp("domain", "add", "other.test")
        node.user("ann@other.test", "local")
        node.xmpp("room", "service", "add", "rooms.other.test", "--owner", "ann@other.test")
        node.xmpp("room", "service", "add", "shared.other.test", "--sender", node.domain)

        assert "only owner of all rooms at rooms.other.test. The name was removed" in warnings(node, "user remove ann@other.test")
        said = warnings(node, "domain remove other.test")
        assert "rooms.other.test is out of service" in said and "shared.other.test stays" in said
        assert "rooms.other.test stays" not in said


async def test_the_log_has_the_name_of_a_failed_login_only_if_a_user_has_it(harness: Harness) -> None:
    async with harness.node() as node:
        node.user("ann", "local")
        assert [await logs_in(node, f"{it}@{node.domain}", "wrong") for it in ("my-password", "ann")] == [False] * 2
        await eventually(lambda: 'no such user user="ann"' in node.log.read_text(), "the node logs the failure")
        assert "my-password" not in node.log.read_text()


@pytest.mark.judge("OpenLDAP")
async def test_a_closed_entry_ends_sessions_and_tokens_but_a_lockout_does_not(harness: Harness, slapd: Slapd) -> None:
    async with harness.node() as node:
        connect(node, slapd)
        ann, bob, cat = [await online(node, it) for it in ("ann", "bob", "cat")]
        more = f"{BIND}<request-token xmlns='urn:xmpp:fast:0' mechanism='{NONE}'/>"
        phone, success = await pipelined(node, authenticate("PLAIN", f"\0dan\0{password('dan')}".encode(), "phone", more))
        phone.abort()
        await eventually(lambda: ["node" in it for it in node.ask("show_user", {"name": "dan"})["devices"]] == [False], "the phone sleeps")

        assert [await attempt(node, "ann", it) for it in ("wrong", "wrong again", None)] == ["not-authorized"] * 3
        slapd.change(
            replace("bob", "pwdAccountLockedTime", "000001010000Z")
            + replace("cat", "pwdEndTime", "20200101000000Z")
            + replace("dan", "shadowExpire", "1")
        )
        assert await attempt(node, "dan") == "not-authorized", "the server itself ignores shadowExpire"
        assert [await bob.error(), await cat.error()] == ["not-authorized"] * 2
        await eventually(lambda: disabled(node) == {"bob", "cat", "dan"}, "all three are disabled")
        assert node.ask("show_user", {"name": "dan"})["devices"] == []

        slapd.change(replace("dan", "shadowExpire", "-1"))
        await eventually(lambda: disabled(node) == {"bob", "cat"}, "Dan is enabled")
        assert await outcome(node, by_token("dan", "phone", token_in(success))) == "credentials-expired"
        await ann.fence(ann.jid, node.domain)


@pytest.mark.judge("OpenLDAP")
async def test_closed_entries_do_not_wait_with_many_missing_ones(harness: Harness, slapd: Slapd) -> None:
    crowd = [f"u{at}" for at in range(12)]
    slapd.change("".join(map(person, crowd)) + group("team", "member", "ann", "bob", *crowd))
    async with harness.node() as node:
        connect(node, slapd, "--login-groups", "(cn=team)", "--shared-groups", "(cn=team)")
        await eventually(lambda: len(node.ask("list_users", {})) == 14, "the members are added")
        gone = "".join(f"member: {dn(it)}\n" for it in crowd)
        slapd.change(f"dn: cn=team,ou=groups,{BASE}\nchangetype: modify\ndelete: member\n{gone}")
        await eventually(lambda: "12 users disappeared" in json.dumps(directory(node)), "the node doubts")
        slapd.change(replace("bob", "shadowExpire", "1"))
        assert await eventually(lambda: disabled(node), "Bob is disabled") == {"bob"}


@pytest.mark.judge("Samba")
async def test_an_account_that_expires_in_active_directory_is_disabled(harness: Harness, samba: Samba) -> None:  # noqa: F811
    entries = {it: samba.user(it) for it in ("ann", "temp", "off")}
    async with harness.node() as node:
        # This filter lacks the condition that excludes disabled accounts.
        node.xmpp("domain", "set", node.domain, "--passwords=false", *samba.options(), "--ldap-filter", "(sAMAccountName=%u)")
        ann, temp, off = [await online(node, it) for it in entries]
        samba.replace(entries["ann"], accountExpires="200000000000000000")
        samba.replace(entries["temp"], accountExpires="132223104000000000")
        samba.replace(entries["off"], userAccountControl="514")
        assert [await temp.error(), await off.error()] == ["not-authorized"] * 2
        await ann.fence(ann.jid, node.domain)


@pytest.mark.judge("OpenLDAP")
async def test_a_hook_takes_over_only_enabled_accounts_and_can_give_ids(harness: Harness, slapd: Slapd, authority: Authority) -> None:
    with Hook(authority, harness.port + 12) as hook, ExitStack() as stack:
        stack.callback(hook.shutdown)
        async with harness.node() as node:
            connect(node, slapd)
            _, bob = await online(node, "ann"), await online(node, "bob")
            slapd.change(delete("bob"))
            await bob.error()
            slapd.kill()
            options = ["--hook-url", hook.url, "--hook-secret-file", "-", "--directory-ca-file", str(authority.certificate)]
            node.xmpp("domain", "set", node.domain, "--replace", "--passwords", *options, given=SECRET)
            node.user("bot", "local")
            for name, identity, expected in [
                ("ann", 1, "success"),
                ("ann", "1", "success"),
                ("ann", None, "not-authorized"),
                ("ann", "", UNAVAILABLE),
                ("anna", 1, "not-authorized"),
                ("bob", 2, "not-authorized"),
                ("bot", 3, "not-authorized"),
            ]:
                hook.answers[name] = {"result": "yes", "user_id": identity}
                assert await attempt(node, name) == expected, (name, identity)
            assert conflicts(node) == {"ann": "renamed", "bob": "unconfirmed", "bot": "unconfirmed"}

            node.xmpp("user", "link", "bob")
            assert await attempt(node, "bob") == "success"
            hook.answers["bob"]["user_id"] = 4
            assert (await attempt(node, "bob"), conflicts(node)["bob"]) == ("not-authorized", "reused")
