"""A login in the web client lasts without a stored password, whatever checks that, and ends when it should."""

import asyncio
import re
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

import pytest
from playwright.async_api import expect

from directories import BASE, SEARCHER, SECRET, Hook, Issuer, Slapd, attempt, dn, online, opened, password, person
from harness import Authority, Harness, encoded, eventually
from test_invitations import Site
from web_chat import DOMAIN, NAMES, PASSWORD, TIMEOUT, Colleague, colleagues, team

__all__ = ["team"]

pytestmark = pytest.mark.ceiling(300)

SPOIL_FIRST_LOGIN = """{
  const { send } = WebSocket.prototype;
  WebSocket.prototype.send = function (text) {
    if (text.startsWith("<auth")) WebSocket.prototype.send = send;
    send.call(this, text.replace("SCRAM-", "UNKNOWN-"));
  };
}"""


def ldap_options(slapd: Slapd) -> list[str]:
    (file := slapd.log.with_name("secret")).write_text(SECRET)
    account = f"--ldap-bind-dn {SEARCHER} --ldap-bind-password-file {file}"
    return f"--passwords=false --ldap-url {slapd.url} --ldap-tls off --ldap-base {BASE} --ldap-sync-seconds 1 {account}".split()


@contextmanager
def using_ldap(site: Site, port: int) -> Iterator[Slapd]:
    """OpenLDAP checks the passwords, which `directories.password` returns."""
    entries = "".join(person(user, f"displayName: {name}\n") for user, name in NAMES.items())
    slapd = Slapd(site.directory / "slapd", port, Authority(site.directory, "ldap-ca"), entries)
    try:
        site.do(1, "domain", "set", DOMAIN, *ldap_options(slapd))
        yield slapd
    finally:
        slapd.kill()


@contextmanager
def using_openid(site: Site, port: int, base: str) -> Iterator[Issuer]:
    """The web client at `base` logs in through an issuer at 127.0.0.1."""
    issuer = Issuer(Authority(site.directory, "issuer-ca"), port, f"{base}/chat/")
    try:
        options = f"--passwords=false --oidc-issuer {issuer.url} --oidc-audience web --oidc-client-id web --directory-ca-file {issuer.ca}"
        site.do(1, "domain", "set", DOMAIN, *options.split())
        yield issuer
    finally:
        issuer.kill()


async def sign_on(one: Colleague) -> None:
    await one.page.get_by_role("button", name="Log in with single sign-on").click()
    await one.page.locator("input[name=name]").fill(one.name)
    await one.page.keyboard.press("Enter")
    await one.is_in()


async def overnight(one: Colleague) -> None:
    await one.close()
    await one.open()
    await one.open_chat("General")


def browsers(site: Site, user: str) -> list[str]:
    """The devices that have a valid token."""
    return [it["id"] for it in site.do(1, "user", "show", user).get("known_devices", []) if it.get("token_expires")]


async def form(ann: Colleague) -> None:
    await expect(ann.page.get_by_role("heading")).to_have_text("Example Ltd")
    await expect(ann.page.get_by_text("Forgot your password?")).to_be_in_viewport()
    await ann.page.get_by_text("Forgot your password?").click()
    await expect(ann.page.get_by_role("link", name="help@example.test")).to_be_visible()

    await ann.try_login("ann", "wrong")
    await ann.is_out("Your name or password is incorrect.")
    await ann.check("login")


async def one_tab(ann: Colleague) -> None:
    """Its login survives a reload and a temporary refusal."""
    await ann.page.get_by_label("Stay logged in").uncheck()
    await ann.log_in()
    await ann.page.add_init_script(SPOIL_FIRST_LOGIN)
    await ann.page.reload()
    await ann.open_chat("General")
    await ann.says("For one tab")
    assert any("<invalid-mechanism" in it for it in ann.received)

    first = await ann.new_tab()
    await first.close()
    await expect(ann.page.get_by_label("Password")).to_be_visible()
    assert '"ck' not in await ann.stored()


async def new_password(ann: Colleague) -> None:
    await ann.log_in("Ann")
    first = await ann.new_tab()
    await ann.press("Your account", "Change your password")
    for label in "New password", "Repeat it":
        await ann.dialog.get_by_label(label).fill("a-new-password")
    await ann.press("Save")
    await expect(ann.page.get_by_text("Your new password is set.")).to_be_visible()
    await ann.page.close()

    ann.page = first
    await ann.open_chat("General")
    await ann.says("Still here")
    assert not re.search(f"{PASSWORD}|a-new-password", await ann.stored())
    await overnight(ann)


async def next_holder(site: Site, ann: Colleague) -> None:
    """The next holder of the name gets nothing of hers."""
    await ann.field.fill("A private draft")
    site.do(1, "user", "rename", "ann", "anne", "--yes")
    await ann.is_out()
    site.do(1, "user", "add", "ann", given=PASSWORD)
    await ann.log_in()
    assert "A private draft" not in await ann.stored()


async def with_ldap(site: Site, ann: Colleague, slapd: Slapd) -> None:
    ann.sent.clear()
    await ann.open()
    await ann.is_out()
    await ann.try_login("ann", "wrong")
    await ann.is_out("password is incorrect")
    assert sum("<auth" in it for it in ann.sent) == 1, "the directory gets a wrong password once, and never the old key"

    slapd.kill()
    await ann.try_login("ann", password("ann"))
    await ann.is_out("directory is unavailable; try again later")
    slapd.start()

    await keeps_token(site, ann)
    slapd.change(f"dn: {dn('ann')}\nchangetype: delete\n")
    await ann.is_out()
    assert not browsers(site, "ann")


async def keeps_token(site: Site, one: Colleague) -> None:
    await one.log_in(password=password(one.name))
    await one.open_chat("General")
    assert password(one.name) not in await one.stored()

    one.received.clear()
    await one.page.reload()
    await one.is_at("General")
    assert any("<resumed" in it for it in one.received)

    await overnight(one)
    assert len(browsers(site, one.name)) == 1


@pytest.mark.judge("OpenLDAP")
async def test_a_login_lasts_with_a_new_password_and_with_ldap(team: Site, free_ports: int) -> None:
    team.do(1, "cluster", "contacts", "--set", "support=mailto:help@example.test")
    async with colleagues(team) as colleague:
        ann = await colleague("ann", log_in=False)
        await form(ann)
        await one_tab(ann)
        await new_password(ann)
        await next_holder(team, ann)
        await ann.close()

        with using_ldap(team, free_ports + 10) as slapd:
            await with_ldap(team, ann, slapd)


async def test_a_hook_is_asked_once_for_a_login(team: Site, free_ports: int) -> None:
    authority = Authority(team.directory, "hooks")
    with Hook(authority, free_ports + 10) as hook:
        try:
            options = f"--passwords=false --hook-url {hook.url} --hook-secret-file - --directory-ca-file {authority.certificate}"
            team.do(1, "domain", "set", DOMAIN, *options.split(), given=SECRET)
            hook.answers["ann"], hook.asked = {"result": "yes"}, []

            async with colleagues(team) as colleague:
                ann = await colleague("ann", log_in=False)
                await ann.try_login("ann", PASSWORD)
                await ann.is_out("password is incorrect")
                await keeps_token(team, ann)
                assert len(hook.asked) == 2, "once for each password that she has typed"

                await ann.log_out()
                assert not browsers(team, "ann")
        finally:
            hook.shutdown()


async def test_single_sign_on_is_repeated_after_an_expiry_but_not_after_a_logout_or_a_lock_out(team: Site, free_ports: int) -> None:
    with using_openid(team, free_ports + 10, "https://{}:{}".format(*team.at(1, 5443))):
        async with colleagues(team, hosts=["127.0.0.1"]) as colleague:
            ann = await colleague("ann", log_in=False)
            await ann.to("/chat/?code=another&state=another")
            await ann.is_out("This tab has not started it.")
            await expect(ann.page.get_by_label("Password")).to_be_hidden()
            await ann.check("single-sign-on")
            await sign_on(ann)

            (first,) = browsers(team, "ann")
            await ann.to("/invite/apps")
            await ann.page.evaluate('localStorage.login = localStorage.login.replace(/"expires":\\d+/, \'"expires":0\')')
            team.do(1, "user", "revoke-device", "ann", first)
            await ann.to("/chat/")
            await eventually(lambda: browsers(team, "ann") not in ([], [first]), "the page gets a new token", within=TIMEOUT)
            await expect(ann.entry("General")).to_be_visible()

            await ann.log_out()
            await expect(ann.page.get_by_role("button", name="single sign-on")).to_be_visible()
            assert not browsers(team, "ann")

            # The issuer asks for the name again.
            await sign_on(ann)
            team.do(1, "user", "lock-out", "ann", "--yes")
            await expect(ann.page.get_by_role("button", name="single sign-on")).to_be_visible()

        team.do(1, "domain", "set", DOMAIN, "--oidc-display-claim", "nickname")
        assert "lack a client ID" not in team.run(1, "chat", "show").stdout

        assert "one of the audiences" in team.run(1, "domain", "set", DOMAIN, "--oidc-client-id", "other").stderr
        team.do(1, "domain", "set", DOMAIN, "--oidc-client-id", "")
        assert "lack a client ID" in team.run(1, "chat", "show").stdout


def authenticate(secret: str, software: str) -> str:
    response = encoded(f"\0ann\0{secret}")
    return (
        f"<authenticate xmlns='urn:xmpp:sasl:2' mechanism='PLAIN'><initial-response>{response}</initial-response>"
        f"<user-agent id='{software}'><software>{software}</software></user-agent>"
        "<request-token xmlns='urn:xmpp:fast:0' mechanism='HT-SHA-256-NONE'/></authenticate>"
    )


@pytest.mark.judge("OpenLDAP")
async def test_only_the_token_of_a_browser_lasts_a_week_and_serves_several_tabs(harness: Harness) -> None:
    entries, policy = person("ann") + person("bob"), "moduleload ppolicy\noverlay ppolicy\n"
    slapd = Slapd(harness.directory / "slapd", harness.port + 10, Authority(harness.directory, "ldap-ca"), entries, policy)
    try:
        async with harness.node() as node:

            async def issued(software: str, hours: int) -> str:
                stream, _ = await opened(node)
                stream.send(authenticate(password("ann"), software))
                token = (await stream.next()).find("{*}token")
                assert round((datetime.fromisoformat(token.get("expiry")) - datetime.now(UTC)).total_seconds() / 3600) == hours
                return f"\x01token={token.get('token')}"

            node.xmpp("domain", "set", DOMAIN, *ldap_options(slapd))
            app, token = await issued("app", 8), await issued("xmpp-web-client", 7 * 24)
            assert [await attempt(node, "ann", app), await attempt(node, "bob", token)] == ["not-authorized"] * 2
            assert {await attempt(node, "ann", token + "x") for _ in range(30)} == {"not-authorized"}, "ended tokens delay nobody"

            stream, _ = await opened(node)
            stream.send(authenticate(token, "xmpp-web-client"))
            assert await stream.error() == "not-authorized", "a token does not extend itself"

            tabs = [await online(node, "ann", token) for _ in range(2)]
            node.xmpp("user", "revoke-device", "ann", node.xmpp("user", "show", "ann")["known_devices"][0]["id"])
            assert [await it.error() for it in tabs] + [await attempt(node, "ann", token)] == ["reset", "reset", "not-authorized"]

            tab = await online(node, "ann", token := await issued("xmpp-web-client", 7 * 24))
            # LDAP records whole seconds.
            await asyncio.sleep(1.5)
            slapd.change(f"dn: {dn('ann')}\nchangetype: modify\nreplace: userPassword\nuserPassword: {password('ann')}\n")
            assert [await tab.error(), await attempt(node, "ann", token)] == ["reset", "not-authorized"]

            await issued("xmpp-web-client", 7 * 24)
            await asyncio.sleep(1.5)
            devices = node.xmpp("user", "show", "ann")["known_devices"]
            assert sum("token_expires" in it for it in devices) == 2, "the app and a later login keep their tokens"

            node.xmpp("domain", "set", DOMAIN, "--ldap-sync-seconds", "0")
            token = await issued("xmpp-web-client", 8)
            slapd.kill()
            assert await attempt(node, "ann", token) == "success"
            node.xmpp("user", "lock-out", "ann", "--yes")
            assert await attempt(node, "ann", token) == "not-authorized"
    finally:
        slapd.kill()
