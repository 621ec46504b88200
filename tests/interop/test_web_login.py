"""A login in the web client lasts without a stored password, whatever checks that, and ends when it should."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime

import pytest
from playwright.async_api import expect

from directories import BASE, SEARCHER, SECRET, Issuer, Slapd, attempt, dn, online, opened, password, person
from harness import Authority, Harness, encoded
from test_invitations import Site
from test_web_session import stored
from web_chat import DOMAIN, NAMES, Employee, company, employees

__all__ = ["company"]

pytestmark = pytest.mark.judge("OpenLDAP")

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


async def sign_on(one: Employee) -> None:
    await one.page.get_by_role("button", name="Log in with single sign-on").click()
    await one.page.locator("input[name=name]").fill(one.name)
    await one.page.keyboard.press("Enter")
    await one.is_in()


async def overnight(one: Employee) -> None:
    await one.close()
    await one.open()
    await one.is_in()


def browsers(site: Site, user: str) -> list[str]:
    """The devices that have a valid token."""
    return [it["id"] for it in site.do(1, "user", "show", user).get("known_devices", []) if it.get("token_expires")]


async def test_a_login_lasts_with_a_new_password_and_with_ldap(company: Site, free_ports: int) -> None:
    async with employees(company) as employee:
        ann = await employee("ann")
        first, ann.page = ann.page, await ann.context.new_page()
        await ann.to("/chat/")
        await ann.page.locator("a.show-profile").first.click()
        await ann.dialog.get_by_role("tab", name="Password").click()
        for name in ("password", "password_check"):
            await ann.dialog.locator(f"input[name={name}]").press_sequentially("a-new-password")
        async with first.expect_event("load"):
            await ann.page.keyboard.press("Enter")
        await expect(ann.page.get_by_text("Your new password has been set")).to_be_visible()
        await expect(first.locator("converse-user-profile")).to_be_attached()
        await overnight(ann)
        await ann.close()

        with using_ldap(company, free_ports + 10) as slapd:
            ann.sent.clear()
            await ann.open()
            await expect(ann.page.get_by_text("Your login has ended")).to_be_visible()
            await ann.page.locator("input[name=jid]").fill("ann")
            await ann.page.locator("input[name=password]").fill("wrong")
            await ann.page.keyboard.press("Enter")
            await expect(ann.page.get_by_text("password is incorrect")).to_be_visible()
            assert sum("<auth" in it for it in ann.sent) == 1, "the directory gets a wrong password once, and never the old key"

            slapd.kill()
            await ann.page.locator("input[name=password]").fill(password("ann"))
            await ann.page.keyboard.press("Enter")
            await expect(ann.page.get_by_text("directory is unavailable; try again later")).to_be_visible(timeout=20_000)
            slapd.start()

            await ann.log_in(password=password("ann"))
            await ann.open_chat("General")
            assert password("ann") not in await stored(ann.page)
            await ann.page.reload()
            await ann.is_in()
            assert any("<resumed" in it for it in ann.received)

            await overnight(ann)
            assert len(browsers(company, "ann")) == 1
            slapd.change(f"dn: {dn('ann')}\nchangetype: delete\n")
            await expect(ann.page.locator("input[name=password]")).to_be_visible()
            assert not browsers(company, "ann")


async def test_single_sign_on_is_repeated_when_the_login_ends_but_not_after_a_logout(company: Site, free_ports: int) -> None:
    with using_openid(company, free_ports + 10, "https://{}:{}".format(*company.at(1, 5443))):
        async with employees(company, hosts=["127.0.0.1"]) as employee:
            ann = await employee("ann", log_in=False)
            await ann.to("/chat/?code=another&state=another")
            await expect(ann.page.get_by_text("this tab has not started it")).to_be_visible()
            await expect(ann.page.locator("input[name=password]")).to_be_hidden()
            await ann.check("single-sign-on")
            await sign_on(ann)

            (first,) = browsers(company, "ann")
            await ann.to("/invite/apps")
            await ann.page.evaluate("localStorage['login-token'] = JSON.stringify({...JSON.parse(localStorage['login-token']), expires: 0})")
            company.do(1, "user", "revoke-device", "ann", first)
            await ann.to("/chat/")
            await ann.is_in()
            assert browsers(company, "ann") not in ([], [first])

            await ann.log_out()
            await expect(ann.page.get_by_role("button", name="single sign-on")).to_be_visible()
            assert not browsers(company, "ann")

            # The issuer asks for the name again.
            await sign_on(ann)
            company.do(1, "user", "lock-out", "ann", "--yes")
            await expect(ann.page.get_by_role("button", name="single sign-on")).to_be_visible()

        company.do(1, "domain", "set", DOMAIN, "--oidc-display-claim", "nickname")
        assert "lack a client ID" not in company.run(1, "chat", "show").stdout

        assert "one of the audiences" in company.run(1, "domain", "set", DOMAIN, "--oidc-client-id", "other").stderr
        company.do(1, "domain", "set", DOMAIN, "--oidc-client-id", "")
        assert "lack a client ID" in company.run(1, "chat", "show").stdout


async def test_the_login_of_one_tab_survives_a_reload_and_a_temporary_refusal(company: Site) -> None:
    async with employees(company) as employee:
        ann = await employee("ann", log_in=False)
        await ann.page.locator("input[name=trusted]").uncheck()
        await ann.log_in()

        await ann.page.add_init_script(SPOIL_FIRST_LOGIN)
        await ann.page.reload()
        await ann.is_in()
        assert any("<invalid-mechanism" in it for it in ann.received)

        await ann.close()
        await ann.open()
        await expect(ann.page.locator("input[name=password]")).to_be_visible()
        assert '"ck' not in await stored(ann.page)


def authenticate(secret: str, software: str) -> str:
    response = encoded(f"\0ann\0{secret}")
    return (
        f"<authenticate xmlns='urn:xmpp:sasl:2' mechanism='PLAIN'><initial-response>{response}</initial-response>"
        f"<user-agent id='{software}'><software>{software}</software></user-agent>"
        "<request-token xmlns='urn:xmpp:fast:0' mechanism='HT-SHA-256-NONE'/></authenticate>"
    )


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
