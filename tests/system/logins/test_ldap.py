"""Log-in by LDAP, against Debian's OpenLDAP."""

import asyncio
import json
import signal
import subprocess
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from clients import Client
from directories import BASE, SEARCHER, SECRET, UNAVAILABLE, Slapd, attempt, dn, group, online, opened, password, person, roster
from harness import CEILING, Authority, Cluster, Harness, eventually
from meeting import Refused, admin, applied

pytestmark = pytest.mark.judge("OpenLDAP")

CROWD = [f"u{at}" for at in range(600)]
ENTRIES = "".join(
    [
        person("fay", "mail: eve@example.test\n"),
        person("ann", "uid: annie\ndisplayName: Ann <A>\n"),
        *map(person, ["bob", "cat", "dan", "eve", "a(b)", *CROWD]),
        group("staff", "member", "ann", "bob", "cat", "dan", "a(b)", *CROWD),
        group("team-a", "member", "ann", "bob"),
        group("team-b", "uniqueMember", "ann", "cat"),
        group("team-c", "memberUid", "ann", "u599", "eve"),
    ]
)
GROUPS = {"--login-groups": "(cn=staff)", "--shared-groups": "cn=team-*", "--ldap-sync-seconds": "1"}


@pytest.fixture
def authority(tmp_path: Path) -> Authority:
    return Authority(tmp_path, "directory")


@pytest.fixture
def slapd(tmp_path: Path, free_ports: int, authority: Authority) -> Iterator[Slapd]:
    server = Slapd(tmp_path / "slapd", free_ports + 10, authority, ENTRIES)
    yield server
    server.kill()


@pytest.fixture
def company(cluster: Cluster) -> Iterator[None]:
    yield
    with suppress(ValueError):
        cluster.nodes[0].xmpp("domain", "remove", cluster.domain)
    for user in admin(cluster, "list_users"):
        admin(cluster, "remove_user", name=user["name"])


def options(slapd: Slapd, authority: Authority, changes: dict[str, str | None], secret: str = SECRET) -> list[str]:
    (file := authority.directory / "secret").write_text(secret + "\n")
    usual = {"--ldap-url": slapd.url, "--ldap-base": BASE, "--ldap-bind-dn": SEARCHER, "--ldap-bind-password-file": str(file)}
    given = usual | {"--directory-ca-file": str(authority.certificate)} | changes
    return [part for pair in given.items() if pair[1] is not None for part in pair]


async def connect(cluster: Cluster, *arguments: str) -> None:
    kept = [] if any(it.startswith("--passwords") for it in arguments) else ["--passwords"]
    cluster.nodes[0].xmpp("domain", "set", cluster.domain, "--replace", *arguments, *kept)
    await applied(cluster)


def disabled(cluster: Cluster) -> dict[str, str | None]:
    return {it["name"]: admin(cluster, "show_user", name=it["name"]).get("disabled") for it in admin(cluster, "list_users")}


async def compared(cluster: Cluster) -> None:
    """Waits for a comparison that has begun after this call."""
    leader, seen = cluster.leader(), set()

    def twice() -> bool:
        seen.add(leader.xmpp("domain", "list")[0]["directory"].get("compared"))
        return len(seen) > 2

    await eventually(twice, "the leader compares")


async def test_users_appear_with_their_colleagues_and_only_by_their_own_name(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority
) -> None:
    for name in ("bot", "dan"):
        admin(cluster, "put_user", name=name, password="local")
    await connect(cluster, *options(slapd, authority, GROUPS))
    assert (await opened(cluster))[1] == ["PLAIN", "ANONYMOUS"]
    await compared(cluster)
    assert set(disabled(cluster)) == {"ann", "bob", "cat", "u599", "bot", "dan"}

    ann = await Client(cluster, f"Ann@{cluster.domain}", password("ann"), cluster.nodes[1]).start()
    bob = await online(cluster, "bob", at=cluster.nodes[2])
    assert await roster(bob) == {"ann": ("Ann <A>", ["team-a"])}
    assert {jid.split("@")[0]: ann.client_roster[jid]["groups"] for jid in ann.client_roster if jid != ann.boundjid.bare} == {
        "bob": ["team-a"],
        "cat": ["team-b"],
        "u599": ["team-c"],
    }
    bob.send("<presence/>")
    await eventually(lambda: ann.client_roster[f"bob@{cluster.domain}"].resources, "Ann sees Bob")
    await ann.end()

    for name, secret, expected in [
        ("a(b)", None, "success"),
        ("u0", None, "success"),
        ("bot", "local", "success"),
        ("dan", None, "success"),
        ("dan", "local", "not-authorized"),
        ("ann", "wrong", "not-authorized"),
        ("ann", "", "malformed-request"),
        ("eve", None, "not-authorized"),
        ("annie", password("ann"), "not-authorized"),
        ("an*", password("ann"), "not-authorized"),
        ("\\61nn", password("ann"), "not-authorized"),
    ]:
        assert await attempt(cluster, name, secret) == expected, (name, secret)
    assert set(disabled(cluster)) == {"ann", "bob", "cat", "u599", "bot", "dan", "a(b)", "u0"}
    shown = cluster.logs() + json.dumps(cluster.nodes[0].status())
    assert "authenticated" in shown and "password-of" not in shown and SECRET not in shown


async def test_who_leaves_is_disabled_and_who_returns_finds_its_messages(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority
) -> None:
    await connect(cluster, *options(slapd, authority, GROUPS | {"--ldap-url": slapd.tls_url}))
    ann, bob, cat = [await online(cluster, name, at=node) for name, node in zip(("ann", "bob", "cat"), cluster.nodes, strict=True)]
    slapd.member("delete", "bob", "staff")
    # Another person gets the name of Cat.
    slapd.change(f"dn: {dn('cat')}\nchangetype: delete\n\n{person('cat')}")
    assert [await bob.error(), await cat.error()] == ["not-authorized"] * 2
    assert [await attempt(cluster, name) for name in ("bob", "cat")] == ["not-authorized"] * 2
    await compared(cluster)
    assert set(await roster(ann)) == {"u599"}
    ann.send(f"<message to='bob@{cluster.domain}' type='chat'><body>come back</body></message>")

    slapd.member("add", "bob", "staff")
    await eventually(lambda: disabled(cluster) == {"ann": None, "bob": None, "cat": "directory", "u599": None}, "Bob is enabled")
    bob = await online(cluster, "bob")
    bob.send("<presence/>")
    while (await bob.next()).findtext("{*}body") != "come back":
        pass

    slapd.change(f"dn: cn=staff,ou=groups,{BASE}\nchangetype: delete\n")
    await eventually(lambda: cluster.leader().metric("xmpp_directory_failing"), "the leader finds nobody")
    assert disabled(cluster) == {"ann": None, "bob": None, "cat": "directory", "u599": None}
    await ann.fence(ann.jid, cluster.domain)


async def test_a_user_of_the_directory_exports_no_old_keys_and_a_password_ends_its_tie(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority, tmp_path: Path
) -> None:
    for name in ("bot", "dan"):
        admin(cluster, "put_user", name=name, password="local")
    await connect(cluster, *options(slapd, authority, {"--ldap-sync-seconds": "0"}), "--passwords=false")
    assert await attempt(cluster, "dan", at=cluster.nodes[0]) == "success"
    for name, has_keys in [("bot", True), ("dan", False)]:
        cluster.nodes[0].xmpp("data", "export", "--user", name, str(tmp_path / f"{name}.xml"))
        assert ("stored-key" in (tmp_path / f"{name}.xml").read_text()) == has_keys
    admin(cluster, "put_user", name="dan", password="another", replace=True)
    assert "directory" not in admin(cluster, "show_user", name="dan")
    with pytest.raises(Refused, match="password login is disabled"):
        admin(cluster, "put_user", name="nobody", password="useless", replace=True)


async def test_a_server_that_lacks_many_entries_disables_nobody(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority
) -> None:
    slapd.change(group("team-d", "member", *CROWD[:20]))
    await connect(cluster, *options(slapd, authority, GROUPS))
    await eventually(lambda: len(admin(cluster, "list_users")) == 24, "the members of groups are added")
    gone = "".join(f"member: {dn(name)}\n" for name in CROWD[:20])
    slapd.change(f"dn: cn=staff,ou=groups,{BASE}\nchangetype: modify\ndelete: member\n{gone}")
    await eventually(lambda: "20 users disappeared" in json.dumps(cluster.leader().xmpp("domain", "list")), "the leader doubts")
    assert not any(disabled(cluster).values())


async def test_a_posix_group_has_the_uid_of_an_entry_and_not_its_name_for_log_ins(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority
) -> None:
    # Fay logs in as eve, which is the uid of a member.
    for member, expected in [("eve", "not-authorized"), ("fay", "success")]:
        slapd.change(group(f"only-{member}", "memberUid", member))
        by_mail = {"--ldap-filter": "(mail=%u@example.test)", "--login-groups": f"(cn=only-{member})"}
        await connect(cluster, *options(slapd, authority, by_mail), "--no-directory-check")
        assert await attempt(cluster, "eve", password("fay")) == expected


@pytest.mark.parametrize("fault", ["killed", "frozen"])
async def test_an_outage_under_load_ends_no_session_and_locks_nobody_out(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority, fault: str
) -> None:
    await connect(cluster, *options(slapd, authority, GROUPS))
    ann, outcomes, nodes = await online(cluster, "ann"), Counter(), cluster.nodes

    async def log_in(at: int) -> None:
        while True:
            outcomes[await attempt(cluster, CROWD[at % 2], at=nodes[at % 3])] += 1
            await asyncio.sleep(0.05)  # bounds the load

    load = asyncio.gather(*map(log_in, range(12)))
    try:
        await eventually(lambda: outcomes["success"] >= 24, "users log in")
        slapd.kill() if fault == "killed" else slapd.process.send_signal(signal.SIGSTOP)
        await eventually(lambda: outcomes[UNAVAILABLE], "log-ins fail", 3 * CEILING)
        # Far more failures of one name than the throttle allows.
        assert set(await asyncio.gather(*(attempt(cluster, "u0", at=node) for node in nodes * 20))) == {UNAVAILABLE}
        assert [node.metric("xmpp_directory_failing") for node in nodes] == [1, 1, 1]
        await ann.fence(ann.jid, cluster.domain)
        slapd.start() if fault == "killed" else slapd.process.send_signal(signal.SIGCONT)
        assert [await attempt(cluster, "u0", at=node) for node in nodes] == ["success"] * 3
        assert not load.done(), load.exception()
    finally:
        load.cancel()
        with suppress(asyncio.CancelledError):
            await load
    await compared(cluster)
    assert set(outcomes) == {"success", UNAVAILABLE} and not any(disabled(cluster).values())
    await eventually(lambda: not any(node.metric("xmpp_directory_failing") for node in nodes), "the fault is over")
    await ann.fence(ann.jid, cluster.domain)


async def test_a_second_server_takes_over_from_a_silent_one(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority, tmp_path: Path
) -> None:
    second = Slapd(tmp_path / "second", slapd.port + 2, authority, person("ann"))
    try:
        await connect(cluster, *options(slapd, authority, {"--ldap-sync-seconds": "0"}), "--ldap-url", second.tls_url)
        slapd.process.send_signal(signal.SIGSTOP)
        assert await attempt(cluster, "ann") == "success"
        slapd.process.send_signal(signal.SIGCONT)
        assert await attempt(cluster, "bob") == "not-authorized", "the second server, which has no Bob, is asked first now"
    finally:
        second.kill()


async def test_wrong_settings_are_named_by_the_command_and_by_the_doctor(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority
) -> None:
    for changes, secret, expected in [
        ({}, "wrong", "ldap.bind_password: "),
        ({"--directory-ca-file": None}, SECRET, "ldap.ca: "),
        ({"--directory-ca-file": cluster.ca, "--ldap-url": slapd.tls_url}, SECRET, "ldap.ca: "),
        ({"--ldap-url": slapd.url.replace("127.0.0.1", "localhost")}, SECRET, "ldap.ca: "),
        ({"--ldap-url": slapd.url.replace("ldap:", "ldaps:")}, SECRET, "usually 636"),
        ({"--ldap-url": f"ldap://127.0.0.1:{slapd.port + 9}"}, SECRET, "cannot be reached"),
        ({"--ldap-base": f"ou=none,{BASE}"}, SECRET, "ldap.base: "),
        ({"--ldap-filter": "(uid=%u"}, SECRET, "ldap.filter: must be an LDAP filter"),
        ({"--ldap-filter": "(mail=%u)"}, SECRET, "ldap.filter: "),
        ({"--ldap-id-attribute": "objectGUID"}, SECRET, "ldap.id_attribute: "),
        ({"--login-groups": "(cn=none)"}, SECRET, "ldap.login_groups: "),
        ({"--oidc-audience": "xmpp"}, SECRET, "cannot be used with"),
    ]:
        with pytest.raises(ValueError, match=expected):
            await connect(cluster, *options(slapd, authority, changes, secret))
    assert "directory" not in admin(cluster, "list_domains")[0]

    def diagnosis() -> tuple[str, str]:
        command = [cluster.binaries / "xmpp", "--socket", cluster.nodes[0].socket, "-o", "json", "doctor", "--dns", cluster.dns]
        findings = json.loads(subprocess.run(command, capture_output=True, check=False, timeout=60).stdout)["findings"]
        (found,) = [it for it in findings if it["code"] == "directory_fails"]
        return found["severity"], " ".join([*found["evidence"], found["fix"]])

    await connect(cluster, *options(slapd, authority, {}, "wrong"), "--no-directory-check")
    severity, text = diagnosis()
    assert severity == "fault" and "ldap.bind_password" in text
    # Ann may list only 500 entries.
    await connect(cluster, *options(slapd, authority, {"--ldap-bind-dn": dn("ann")}, password("ann")))
    severity, text = diagnosis()
    assert severity == "warning" and "size.prtotal" in text
    assert await attempt(cluster, "u599") == "success"


async def test_the_trial_searches_for_members_that_its_listing_does_not_reach(
    cluster: Cluster, company: None, slapd: Slapd, authority: Authority
) -> None:
    slapd.change(group("late", "member", "u599") + group("late-posix", "memberUid", "u598") + group("former", "member", "nobody"))

    def only(name: str) -> list[str]:
        # Ann may list only 500 entries.
        changes = {"--ldap-bind-dn": dn("ann"), "--ldap-sync-seconds": "0", "--login-groups": f"(cn={name})"}
        return options(slapd, authority, changes, password("ann"))

    for name in ("late", "late-posix"):
        await connect(cluster, *only(name))
    with pytest.raises(ValueError, match="ldap.login_groups: none of the 1 matching groups"):
        await connect(cluster, *only("former"))


async def test_jitsi_takes_its_ldap_variables_over(harness: Harness, slapd: Slapd, authority: Authority) -> None:
    (env := harness.directory / ".env").write_text(
        f"JICOFO_AUTH_PASSWORD=one\nJVB_AUTH_PASSWORD=two\nXMPP_DOMAIN=example.test\nXMPP_MUC_DOMAIN=muc.example.test\nENABLE_AUTH=1\nAUTH_TYPE=ldap\n"
        f"LDAP_URL={slapd.url}/\nLDAP_BASE={BASE}\nLDAP_BINDDN={SEARCHER}\nLDAP_BINDPW={SECRET}\nLDAP_FILTER=(uid=%u)\nLDAP_AUTH_METHOD=bind\n"
        f"LDAP_VERSION=3\nLDAP_USE_TLS=1\nLDAP_START_TLS=1\nLDAP_TLS_CHECK_PEER=1\nLDAP_TLS_CACERT_FILE={authority.certificate}\n"
    )
    async with harness.node() as node:
        command = [harness.binaries / "xmpp", "--socket", harness.directory / "data/admin.sock", "jitsi", "setup", "--env", env]
        done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=60)
        assert f"users of LDAP at {slapd.url}" in done.stdout and SECRET not in done.stdout, done.stderr
        assert [await attempt(node, "eve"), await attempt(node, "eve", "wrong")] == ["success", "not-authorized"]
        subprocess.run([*command[:4], "remove", "--yes"], capture_output=True, check=True, timeout=60)
        assert await attempt(node, "eve") == "success", "the users keep their directory"
        env.write_text(env.read_text().replace("AUTH_TYPE=ldap", "AUTH_TYPE=internal"))
        assert "has a directory" in subprocess.run(command, capture_output=True, text=True, check=False, timeout=60).stderr

        # A domain that has its directory before Jitsi comes.
        env.write_text(env.read_text().replace("AUTH_TYPE=internal", "AUTH_TYPE=ldap"))
        for arguments, given in [
            (["domain", "set", "example.test", *options(slapd, authority, GROUPS), "--passwords"], ""),
            (["user", "add", "bot"], "local password"),
            (command[3:], ""),
            (command[3:], ""),
            (["jitsi", "remove", "--yes"], ""),
        ]:
            done = subprocess.run([*command[:3], *arguments], input=given, capture_output=True, text=True, check=False, timeout=60)
            assert not done.stderr.startswith("Error"), done.stderr
            assert [await attempt(node, "bob"), await attempt(node, "eve")] == ["success", "not-authorized"], arguments
        assert await attempt(node, "bot", "local password") == "success"
        env.write_text(env.read_text().replace("(uid=%u)", "(cn=%u)"))
        assert "ldap.filter differs" in subprocess.run(command, capture_output=True, text=True, check=False, timeout=60).stderr
