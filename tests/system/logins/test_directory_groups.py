"""A directory changes only its own memberships, and rooms follow the ID of a group, also after an upgrade from 0.5.0."""

import json
import shlex
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from directories import BASE, SEARCHER, SECRET, Hook, Slapd, attempt, dn, group, person
from forms import Visitor
from harness import CEILING, DOMAIN, Authority, Cluster, Harness, Node, wait_until
from installation import Installation
from recorded import released_installation
from release_0_5 import Level7Cluster

pytestmark = pytest.mark.judge("OpenLDAP")

CLUSTER_SIZE = 1
TEAMS = {"sales": ["ann", "bob"], "audit": ["bob"], "hidden": ["cat"]}
#: The bind account can read the ID of this group only once it has a description.
HIDDEN_ID = "access to filter=(&(cn=team-hidden)(!(description=*))) attrs=entryUUID by * none\n"


@pytest.fixture
def slapd(tmp_path: Path, free_ports: int) -> Iterator[Slapd]:
    entries = [*map(person, ["ann", "bob", "cat", "dan"]), *(group(f"team-{name}", "member", *users) for name, users in TEAMS.items())]
    server = Slapd(tmp_path / "slapd", free_ports + 10, Authority(tmp_path, "directory"), "".join(entries), HIDDEN_ID)
    yield server
    server.kill()


@pytest.fixture
def secret(tmp_path: Path) -> Path:
    (file := tmp_path / "secret").write_text(SECRET)
    return file


@pytest.fixture
def ldap(slapd: Slapd, secret: Path) -> str:
    """The options that connect the directory."""
    account = f"--ldap-bind-dn {SEARCHER} --ldap-bind-password-file {secret}"
    return f"--ldap-url {slapd.url} --ldap-tls off --ldap-base {BASE} --ldap-sync-seconds 1 {account}"


def administered(harness: Harness, node: Node) -> Installation:
    return Installation(harness.binaries, Path(node.socket).parent, 0)


def members(node: Installation, name: str, domain: str = DOMAIN) -> dict[str, list[str]]:
    """The sources of each member of a group."""
    found = node.ask("show_group", name=name, domain=domain)
    return {it["jid"].split("@")[0]: it.get("sources", []) for it in found.get("members", [])}


def readers(node: Installation, room: str) -> list[str]:
    return sorted(it["jid"].split("@")[0] for it in node.ask("show_room", name=room)["affiliations"])


def give_room(node: Installation, team: str) -> None:
    wait_until(lambda: sorted(members(node, f"team-{team}")) == TEAMS[team], f"{team} has its members")
    node.printed(f"room add {team} --private")
    node.printed(f"group set team-{team} --add-room {team}")


def compared(node: Installation) -> None:
    """Waits for a comparison of each domain that has begun after this call."""
    seen: dict[str, set[str | None]] = {}

    def twice() -> bool:
        for domain in node.ask("status")["domains"]:
            if directory := domain.get("directory"):
                assert not directory.get("skipped")
                seen.setdefault(domain["name"], set()).add(directory.get("compared"))
        return all(len(it) > 2 for it in seen.values())

    wait_until(twice, "the leader compares")


def rename(slapd: Slapd, old: str, new: str) -> None:
    slapd.change(f"dn: cn={old},ou=groups,{BASE}\nchangetype: modrdn\nnewrdn: cn={new}\ndeleteoldrdn: 1\n")


def recreate(slapd: Slapd, name: str, *users: str) -> None:
    slapd.change(f"dn: cn={name},ou=groups,{BASE}\nchangetype: delete\n\n{group(name, 'member', *users)}")


async def test_rooms_follow_the_ids_of_ldap_groups(harness: Harness, cluster: Cluster, slapd: Slapd, ldap: str) -> None:
    (server,) = cluster.nodes
    node = administered(harness, server)
    node.printed("room serve")
    node.ask("put_user", name="dan", password="local password")
    for name, more in [("board", "--member dan"), ("later", "")]:
        node.printed(f"room add {name} --private")
        node.printed(f"group add team-{name} --room {name} {more}")
    slapd.change(group("team-board", "member", "cat"))

    assert "team-later has no members" in node.run(f"domain set {DOMAIN} --passwords {ldap} --shared-groups cn=team-*").stderr
    for team in TEAMS:
        give_room(node, team)
    node.printed("group set team-sales --add-member dan")

    slapd.change(group("team-sales", "member", "cat").replace("ou=groups", "ou=people") + group("team-later", "member", "ann"))
    slapd.change(f"dn: cn=team-hidden,ou=groups,{BASE}\nchangetype: modify\nadd: description\ndescription: shown\n")
    recreate(slapd, "team-audit", "cat")
    compared(node)

    assert members(node, "team-sales") == {"ann": ["ldap"], "bob": ["ldap"], "dan": ["hand"]}
    for name in ("team-board (2)", "team-sales (people)", "team-audit (2)"):
        assert members(node, name) == {"cat": ["ldap"]}, name
    expected = {"board": ["dan"], "later": ["ann"], "sales": ["ann", "bob", "dan"], "audit": [], "hidden": ["cat"]}
    assert {room: readers(node, room) for room in expected} == expected
    assert node.ask("show_user", name="dan")["display_name"] == "Dan Doe"

    findings = node.shown(f"doctor --dns {cluster.dns}")["findings"]
    assert [(it["code"], it["object"]) for it in findings if it["code"].startswith("group_")] == [
        ("group_left_directory", f"group team-audit of {DOMAIN}")
    ]

    # The manual's steps for a successor.
    node.printed("group set 'team-audit (2)' --add-room audit")
    node.printed("group remove team-audit --yes")
    rename(slapd, "team-sales", "team-trade")
    slapd.change("".join(f"dn: {dn(name)}\nchangetype: delete\n\n" for name in ("bob", "dan")))
    assert await attempt(server, "cat") == "success"
    compared(node)

    assert members(node, "team-trade") == {"ann": ["ldap"], "dan": ["hand"]}
    assert members(node, "team-audit") == {"cat": ["ldap"]}
    assert [readers(node, "sales"), readers(node, "audit")] == [["ann", "dan"], ["cat"]]

    # The check fails, because this port belongs to LDAP.
    oidc = f"--oidc-issuer https://127.0.0.1:{slapd.port + 1} --oidc-audience a --shared-groups *"
    switch = node.run(f"domain set {DOMAIN} --passwords {oidc}")
    assert "will lose their rooms: team-audit, team-hidden, team-later, team-trade" in switch.stderr
    narrowed = node.run(f"domain set {DOMAIN} --passwords --shared-groups cn=team-*d*")
    assert "will lose their rooms: team-later;" in narrowed.stderr


async def test_a_membership_that_stays_is_named(harness: Harness, ldap: str) -> None:
    async with harness.node(web=True) as server:
        node = administered(harness, server)
        ann, bob = f"ann@{DOMAIN}", f"bob@{DOMAIN}"
        node.printed("room serve")
        node.printed(f"domain set {DOMAIN} --passwords {ldap} --shared-groups cn=team-sales")
        give_room(node, "sales")

        def unshared() -> list[str]:
            findings = node.shown(f"doctor --dns {server.cluster.dns}")["findings"]
            return [it["what"] for it in findings if it["code"] == "group_unshared"]

        kept = [{"user": ann, "group": "team-sales", "sources": ["ldap"]}]
        assert node.ask("set_user", name="ann", groups=["club"])["kept"] == kept
        assert "kept" not in node.ask("set_user", name="ann", groups=["team-sales"])
        node.printed("group set team-sales --add-member ann")
        assert node.ask("set_group", name="team-sales", remove_members=["ann"])["kept"] == kept
        assert "group team-sales" in node.ask("set_group", name="team-sales", remove_members=["ann"])["message"]

        warning = f"{ann} stays in the group team-sales (LDAP)"
        assert warning in node.run("user set ann --no-groups").stderr
        page = Visitor.of(server).send(f"/user/groups?name={ann}", groups="")
        assert page.status == 409 and warning in page.text
        assert unshared() == []

        keeping = f"{ann}, {bob} will keep sales@conference.{DOMAIN}"
        assert keeping in node.run(f"domain set {DOMAIN} --no-shared-groups").stderr
        assert [keeping in it for it in unshared()] == [True]
        assert "group team-sales (a former directory)" in node.printed("user show ann")

        # The doctor's steps.
        node.printed("group set team-sales --remove-member ann --add-member bob")
        assert (readers(node, "sales"), unshared()) == (["bob"], [])


async def test_the_value_of_a_hook_is_the_id_of_a_group(harness: Harness, secret: Path) -> None:
    authority = Authority(harness.directory, "directory")
    hook = Hook(authority, harness.port + 10)
    try:
        async with harness.node() as server:
            node = administered(harness, server)
            options = f"--hook-url {hook.url} --hook-secret-file {secret} --directory-ca-file {authority.certificate}"
            node.printed(f"domain set {DOMAIN} --passwords {options}")

            async def log_in(user: str, **answer: object) -> str:
                hook.answers[user] = {"result": "yes"} | answer
                assert await attempt(server, user) == "success"
                return node.ask("show_user", name=user).get("display_name", "")

            assert await log_in("ann", name="Ann Lee") == "Ann Lee"
            node.printed("user set ann --group board --display-name Boss")
            assert await log_in("ann", name="Ann Lee") == "Boss"

            await log_in("bob", groups=["board", "7f3a"])
            node.printed("group rename 7f3a Sales")
            assert await log_in("ann", name="Ann Lee", groups=["7f3a"]) == "Ann Lee"
            assert members(node, "Sales") == {"ann": ["hook"], "bob": ["hook"]}

            assert await log_in("ann", groups=[]) == "Ann Lee"
            assert [members(node, "Sales"), members(node, "board")] == [{"bob": ["hook"]}, {"ann": ["hand"]}]
    finally:
        hook.shutdown()
        hook.server_close()


def test_an_upgrade_from_0_5_gives_ldap_only_its_own_memberships(harness: Harness, port_offset: int, slapd: Slapd, ldap: str) -> None:
    with released_installation(Level7Cluster, harness, port_offset) as node:
        # In the second domain, LDAP only checks passwords.
        node.printed("domain add plain.test --passwords")
        for name in ("bot", "ann@plain.test"):
            node.ask("put_user", name=name, password="local password")
        node.printed("group add team-audit --domain plain.test --member ann")
        node.printed(f"domain set plain.test --passwords {ldap}")
        node.printed(f"domain set {DOMAIN} --passwords {ldap} --shared-groups cn=team-*")
        for team in TEAMS:
            give_room(node, team)
        node.printed("group set team-sales --add-member bot")

        def state() -> str:
            groups = [(it["name"], it["domain"]) for it in node.shown("group list")]
            return json.dumps([[(it, sorted(members(node, *it))) for it in groups], [readers(node, it) for it in TEAMS]])

        before = state()
        assert readers(node, "sales") == ["ann", "bob", "bot"]

        slapd.member("add", "cat", "team-audit")
        wait_until(lambda: readers(node, "audit") == ["bob", "cat"], "the node follows LDAP at the old level")
        slapd.member("delete", "cat", "team-audit")
        wait_until(lambda: state() == before, "the membership has ended")

        # The sources do not depend on an answer of LDAP.
        slapd.process.terminate()
        slapd.process.wait()
        node.restart()
        wait_until(lambda: node.printed("cluster level raise --yes"), "the level rises")
        adopted = {"ann": ["ldap"], "bob": ["ldap"], "bot": ["earlier"]}
        wait_until(lambda: members(node, "team-sales") == adopted, "LDAP has its memberships")
        assert state() == before

        slapd.start()
        compared(node)
        assert state() == before

        node.restart()
        node.printed("domain set plain.test --passwords --shared-groups cn=team-*")
        slapd.member("delete", "bob", "team-sales")
        rename(slapd, "team-sales", "team-trade")
        recreate(slapd, "team-audit", "cat")
        compared(node)

        assert members(node, "team-trade") == {"ann": ["ldap"], "bot": ["earlier"]}
        assert [readers(node, it) for it in TEAMS] == [["ann", "bot"], [], ["cat"]]
        assert members(node, "team-audit", "plain.test") == {"ann": ["earlier"]}


async def test_a_kept_tls_mode_is_named_before_the_password_is_sent(harness: Harness, secret: Path, ldap: str) -> None:
    jitsi = f"jitsi setup --domain meet.test --jicofo-password-file {secret} --jvb-password-file {secret}"
    log = harness.directory / "stderr"

    async with harness.node() as server:
        for command in (f"domain set {DOMAIN} --passwords", jitsi):
            administered(harness, server).run(f"{command} {ldap}")

            with socket.create_server(("127.0.0.1", 0)) as other, log.open("w") as stderr:
                other.settimeout(CEILING)
                line = shlex.split(f"{command} --ldap-url ldap://127.0.0.1:{other.getsockname()[1]}")
                with subprocess.Popen([harness.binaries / "xmpp", "--socket", server.socket, *line], stderr=stderr) as process, other.accept()[0]:
                    assert "--ldap-tls verified" in log.read_text()

            assert process.returncode == 1
            assert log.read_text().count("--ldap-tls verified") == 1
