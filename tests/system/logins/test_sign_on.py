"""Single sign-on of the web client: the node's part with a mock issuer, and whole logins in Chromium with a strict one."""

import asyncio
import os
import shlex
import signal
import time
from collections.abc import Iterator
from types import SimpleNamespace

import pytest
from playwright.async_api import expect

from directories import UNAVAILABLE, Issuer, opened
from front import Front
from harness import CEILING, Authority, Cluster, Harness, Node, eventually, wait_until
from issuers import CLIENT_SECRET, Login, MockIssuer, bearer, doctor, follow_manual
from recorded import start_at_level
from release_0_6 import Level8Cluster
from test_invitations import Site
from test_web_company import site
from web import ask
from web_chat import DOMAIN, Colleague, colleagues

__all__ = ["site"]

ANN = ("success", "ann@example.test")
UNCONFIRMED = ("not-authorized", "the provider has not confirmed this login; try again")
#: An address can cause this many failed requests for tokens, and then one in each interval of seconds.
BURST, INTERVAL = 30, 2


@pytest.fixture
def issuer(harness: Harness) -> Iterator[MockIssuer]:
    with MockIssuer(harness.port + 10) as made:
        yield made


def trust(node: Node, issuer: MockIssuer, more: str = "", secret: str = CLIENT_SECRET) -> None:
    client = f"--oidc-issuer {issuer.url} --oidc-audience xmpp --oidc-client-id xmpp" + " --oidc-client-secret-file -" * bool(secret)
    node.printed(f"domain set {node.domain} --passwords=false {client} {more}", given=secret)


def cause(node: Node, name: str = "oidc_sign_on") -> str:
    return doctor(node).one("clients_refused", f"cause {name}")["what"]


async def test_the_manual_admits_the_users_of_each_vendor(harness: Harness, issuer: MockIssuer) -> None:
    address = "{}@corp.example.test".format
    many = [f"00000000-0000-0000-0000-{at:012}" for at in range(200)]
    entra = issuer.log_in("ann", 401, aud="CLIENT", preferred_username=address("ann"), oid="1", roles=["Chat"], groups=many)
    google = issuer.log_in("bob", {}, aud="CLIENT", preferred_username=None, email=address("bob"), hd="corp.example.test")
    okta = issuer.log_in("cyd", {"groups": ["staff"]}, aud="CLIENT", preferred_username=address("cyd"))
    authentik = issuer.log_in("dan", {}, aud="CLIENT", groups=["staff"])
    assert len(entra.id_token) > 8192

    async with harness.node() as node:
        for heading, url, message, name in [
            ("Microsoft Entra ID", "https://login.microsoftonline.com/TENANT/v2.0", entra.by_tokens(), "ann"),
            ("Google Workspace", "https://accounts.google.com", google.by_code(), "bob"),
            ("Okta", "https://ORG.okta.com", okta.by_code(), "cyd"),
            ("Authentik", "https://id.example.test/application/o/chat/", authentik.by_code(), "dan"),
        ]:
            follow_manual(node, heading, url, issuer.url)
            assert await bearer(node, message) == ("success", f"{name}@example.test"), heading
            node.printed(f"domain set {node.domain} --no-directory --passwords")


async def test_user_info_completes_the_id_token_of_the_same_user(harness: Harness, issuer: MockIssuer) -> None:
    def groups() -> str:
        return str(node.xmpp("user", "show", "ann").get("groups"))

    async with harness.node() as node:
        trust(node, issuer, "--shared-groups sales --oidc-clear-groups-without-claim")
        assert await bearer(node, issuer.log_in("ann", {}, groups=["sales"]).id_token) == ANN
        assert "sales" in groups()
        assert await bearer(node, issuer.log_in("ann", 503).by_code()) == ANN
        assert "sales" not in groups(), "nothing shows yet that UserInfo lists groups"

        thin, claims = {"preferred_username": None}, {"preferred_username": "ann", "groups": ["sales"]}
        assert await bearer(node, issuer.log_in("ann", claims, **thin).by_code()) == ANN
        assert await bearer(node, issuer.log_in("ann", claims, **thin).by_tokens()) == ANN
        assert await bearer(node, issuer.log_in("ann", claims | {"preferred_username": "bob"}).by_code()) == ANN

        assert (await bearer(node, issuer.log_in("ann", claims | {"sub": "another"}, **thin).by_code()))[0] == "not-authorized"
        assert "another user (sub)" in cause(node, "oidc_claims")
        of_other_client = issuer.log_in("ann", claims).access_token
        assert (await bearer(node, issuer.log_in("ann", {}, **thin).by_tokens(access_token=of_other_client)))[0] == "not-authorized"
        assert (await bearer(node, issuer.log_in("ann", {}, **thin).by_code()))[0] == "not-authorized"
        assert "neither the ID token nor UserInfo has preferred_username" in cause(node, "oidc_claims")

        for outage in 503, 404, None:
            assert await bearer(node, issuer.log_in("ann", outage).by_code()) == ANN
            assert "sales" in groups()
        assert await bearer(node, issuer.log_in("ann", {}).by_code()) == ANN
        assert "sales" not in groups()

        # The code is spent when UserInfo answers again.
        login = issuer.log_in("ann", 503, **thin)
        stream, _ = await opened(node)
        stream.auth("OAUTHBEARER", f"n,,\1auth=Bearer {login.by_code()}\1\1")
        await eventually(lambda: "UserInfo fails" in node.log.read_text(), "the node finds UserInfo down")
        login.user_info = {"sub": "sub-ann"} | claims
        assert (await stream.next(3 * CEILING)).tag.endswith("success")


async def test_an_address_counts_only_if_the_token_or_user_info_does_not_deny_it(harness: Harness, issuer: MockIssuer) -> None:
    def log_in(name: str, user_info: dict[str, object] | int, **claims: object) -> Login:
        address = {"email": f"{name}@example.test"}
        return issuer.log_in(name, address | user_info if isinstance(user_info, dict) else user_info, **address | claims)

    async def end(message: str) -> str:
        return (await bearer(node, message))[0]

    async with harness.node() as node:
        trust(node, issuer, "--oidc-name-claim email")
        assert await end(log_in("bob", {"email_verified": False}).id_token) == "not-authorized"
        assert await end(log_in("ann", {"phone_number_verified": True}).by_code()) == "success", "this issuer has no flag for email"
        assert await end(issuer.token("eli", email="eli@example.test")) == "success"
        assert await end(log_in("fay", 401, xms_edov=True).by_code()) == "success"
        assert await end(log_in("bob", 503).by_code()) == UNAVAILABLE
        assert await end(log_in("bob", {}, email_verified=False).by_code()) == "not-authorized"
        assert await end(log_in("bob", {"email_verified": False}).by_code()) == "not-authorized"
        assert "bob@example.test" in cause(node, "oidc_claims")
        assert await end(log_in("bob", {"email_verified": True, "email": "other@example.test"}).by_code()) == "not-authorized"

        assert await end(log_in("bob", {}).by_code()) == "not-authorized", "the issuer has a flag, and omits it"
        assert await end(log_in("bob", {}, email=None, email_verified=False).by_code()) == "not-authorized"

        # Neither a browser that withholds the access token nor an app that sends the ID token avoids the check.
        login = log_in("bob", {"email_verified": False})
        assert await end(login.by_tokens(access_token="")) != "success"
        assert await end(login.id_token) == "not-authorized"
        assert not [it for it in node.xmpp("user", "list") if it["name"].startswith("bob")]

        assert await end(log_in("cyd", {"email_verified": True}).by_code()) == "success"
        assert await end(log_in("dan", 503, email_verified=True).by_code()) == "success"

        trust(node, issuer, "--oidc-require-claim email_verified=true")
        assert await end(log_in("cyd", {"email_verified": True}).by_code()) == "success"
        assert [it.partition("/")[0] for it in issuer.agents] == ["xmpp-node"]


async def test_an_issuer_that_announces_the_flag_must_send_it_for_a_new_user(harness: Harness, issuer: MockIssuer) -> None:
    issuer.claims = ["email", "email_verified"]
    async with harness.node() as node:
        trust(node, issuer, "--oidc-name-claim email")
        assert (await bearer(node, issuer.token("ann", email="ann@example.test")))[0] == "not-authorized"
        assert await bearer(node, issuer.token("ann", email="ann@example.test", email_verified=True)) == ANN
        assert await bearer(node, issuer.token("ann", email="ann@example.test")) == ANN, "the account is already hers"


@pytest.mark.harms
async def test_a_flag_that_the_issuer_has_sent_once_is_demanded_after_a_restart(harness: Harness, issuer: MockIssuer) -> None:
    ann, bob = {"email": "ann@example.test"}, {"email": "bob@example.test"}
    async with harness.node() as node:
        trust(node, issuer, "--oidc-name-claim email")
        assert await bearer(node, issuer.log_in("ann", ann | {"email_verified": True}, **ann).by_code()) == ANN

        node.kill()
        node.start()
        node.cluster.settled()
        # UserInfo refuses the token of an app, so only the former login tells that this issuer verifies addresses.
        assert await bearer(node, issuer.token("ann", **ann)) == ANN
        assert (await bearer(node, issuer.token("stranger", **bob)))[0] == "not-authorized"
        assert [it["jid"] for it in node.ask("list_users", {})] == [ann["email"]]


async def test_a_code_serves_only_its_browser_and_only_once(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        trust(node, issuer)
        login = issuer.log_in("ann", {})
        assert await bearer(node, login.by_code(verifier="of another browser")) == UNCONFIRMED
        assert await bearer(node, login.by_code(code="invented")) == UNCONFIRMED
        assert [await bearer(node, login.by_code()) for _ in range(2)] == [ANN, UNCONFIRMED]
        assert "invalid_grant" in cause(node)

        issuer.checks_verifier = False
        assert await bearer(node, issuer.log_in("ann", {}).by_code(verifier="of another browser")) == UNCONFIRMED
        assert "nonce" in cause(node)

        assert not [it for it in (CLIENT_SECRET, login.code, login.verifier, login.access_token) if it in node.log.read_text()]


async def test_a_user_who_keeps_failing_locks_nobody_out_at_the_same_address(harness: Harness, issuer: MockIssuer) -> None:
    async def keep_failing() -> None:
        while True:
            ends.append(await bearer(node, invented))

    invented, ends = issuer.log_in("bob", {}).by_code(code="invented"), []
    async with harness.node() as node:
        trust(node, issuer)
        assert await bearer(node, issuer.token("ann")) == ANN

        failing = asyncio.create_task(keep_failing())
        try:
            await eventually(lambda: len(ends) > BURST, "the address is at its limit", within=3 * CEILING)
            logins = [bearer(node, issuer.log_in("ann", {}).by_code()) for _ in range(10)]
            assert set(await asyncio.gather(*logins)) == {ANN}
        finally:
            failing.cancel()
        assert set(ends) == {UNCONFIRMED}


@pytest.mark.parametrize("status", [200, 504])
async def test_concurrent_and_unanswered_requests_for_tokens_are_paced(harness: Harness, issuer: MockIssuer, status: int) -> None:
    async with harness.node() as node:
        trust(node, issuer)
        assert await bearer(node, issuer.token("ann")) == ANN

        issuer.status, issuer.delay = status, 1
        login, began, before = issuer.log_in("ann", {}), time.monotonic(), issuer.grants
        ends = await asyncio.gather(*(bearer(node, login.by_code(code=f"invented-{it}")) for it in range(2 * BURST)))
        assert BURST <= issuer.grants - before <= BURST + (time.monotonic() - began) / INTERVAL
        assert set(ends) == {(UNAVAILABLE, "")} | ({UNCONFIRMED} if status == 200 else set())
        assert "too many failures" in str(node.xmpp("status")["client_refusals"])
        assert await bearer(node, issuer.token("ann")) == ANN

        issuer.status = 200
        assert await bearer(node, login.by_code()) == ANN


async def test_the_secret_needs_level_9_survives_other_changes_and_is_never_shown(harness: Harness, issuer: MockIssuer) -> None:
    def settings() -> dict[str, object]:
        return node.ask("reveal_settings", {"domain": node.domain})["directory"]["oidc"]

    with Cluster(harness.directory, harness.binaries, harness.port, size=1, off=["websocket", "web"]) as cluster:
        (node,) = start_at_level(Level8Cluster, cluster)
        trust(node, issuer, secret="")
        for more, secret in ("", CLIENT_SECRET), ("--oidc-scope email", ""):
            with pytest.raises(ValueError, match="requires cluster feature level 9"):
                trust(node, issuer, more, secret)
        wait_until(lambda: node.printed("cluster level raise --yes"), "the level rises")

        trust(node, issuer, "--oidc-scope email", "not-the-secret")
        assert "does not accept the client secret" in doctor(node).one("web_client_secret_refused", f"domain {node.domain}")["what"]
        assert "tell your administrator" in (await bearer(node, issuer.log_in("ann", {}).by_code()))[1]
        assert "does not accept the client secret" in cause(node)

        trust(node, issuer)
        node.printed(f"domain set {node.domain} --oidc-display-claim nickname")
        node.restart()
        cluster.settled()
        assert await bearer(node, issuer.log_in("ann", {}).by_code()) == ANN
        assert settings()["scopes"] == ["email"] and "client_secret" not in settings()

        files = [it for it in harness.directory.rglob("*") if it.is_file()]
        assert not [it for it in files for secret in (CLIENT_SECRET, "not-the-secret") if secret.encode() in it.read_bytes()]

        for change in "--no-oidc-client-secret", "--oidc-audience xmpp --oidc-audience other --oidc-client-id other":
            trust(node, issuer)
            node.printed(f"domain set {node.domain} {change}")
            assert "no client secret" in (await bearer(node, issuer.log_in("ann", {}).by_code()))[1]


async def test_a_login_in_the_browser_ends_on_another_member_with_and_without_a_secret(site: Site, free_ports: int) -> None:
    def change(options: str, given: str = "") -> None:
        site.do(int(front.nodes[0].name), "domain", "set", DOMAIN, *shlex.split(options), given=given)

    def has_reached_issuer(n: int) -> bool:
        return issuer.url in ask(site.at(n, 5443), "/chat/")[2]

    async def is_refused(one: Colleague, on_page: str, in_status: str) -> None:
        await expect(one.page.get_by_text(on_page)).to_be_visible()
        await eventually(lambda: in_status in str(site.do(int(front.at), "status")["client_refusals"]), "the member names the cause")

    async def press(one: Colleague) -> None:
        await one.to("/chat/")
        await one.page.get_by_role("button", name="Log in with single sign-on").click()

    async def type_name(one: Colleague) -> None:
        await one.page.locator("input[name=name]").fill(one.name)
        await one.page.keyboard.press("Enter")

    members = [SimpleNamespace(name=str(n), websocket=site.at(n, 5443)) for n in (1, 2, 3)]
    front = Front(SimpleNamespace(nodes=members), members[0])
    async with front.open() as port:
        base = f"https://127.0.0.1:{port}"
        invitation = site.do(1, "init", DOMAIN, "--upload-url", base)["invitation"]
        for n in 2, 3:
            site.do(n, "join", invitation)
        site.do(1, "chat", "set", "--with", "web-client")

        issuer = Issuer(Authority(site.directory, "issuer-ca"), free_ports + 10, f"{base}/chat/")
        try:
            trusted = (
                f"--passwords=false --oidc-issuer {issuer.url} --directory-ca-file {issuer.ca} --oidc-audience web --oidc-audience portal"
            )
            change(f"{trusted} --oidc-client-id web --login-groups staff")
            wait_until(lambda: all(map(has_reached_issuer, (1, 2, 3))), "all members have the configuration")
            async with colleagues(site, base) as colleague:
                ann = await colleague("ann", log_in=False)
                await press(ann)
                await expect(ann.page.locator("input[name=name]")).to_be_visible()
                os.kill(int((site.home(1) / "state/lock").read_text()), signal.SIGKILL)
                await type_name(ann)
                await ann.is_in()
                await ann.log_out()

                change("--oidc-scope unknown")
                await press(ann)
                await is_refused(ann, "unknown scope", 'refuses one of the scopes "openid unknown"')

                change("--oidc-client-id portal --oidc-scope ''")
                await press(ann)
                await type_name(ann)
                await is_refused(ann, "Single sign-on has failed", "demands a client secret of portal")

                change("--oidc-client-secret-file -", CLIENT_SECRET)
                await press(ann)
                await type_name(ann)
                await is_refused(ann, "lists no group", "the issuer refuses the scope groups")
                async with ann.page.expect_request(lambda it: "prompt=select_account" in it.url):
                    await press(ann)
                await expect(ann.page.locator("input[name=name]")).to_be_visible()

                change(f"--replace {trusted} --oidc-client-id portal --shared-groups sales")
                await ann.context.clear_cookies()
                await press(ann)
                await expect(ann.page.locator("input[name=name]")).to_be_visible()
                began_at = front.at
                front.nodes.append(front.nodes.pop(0))
                await type_name(ann)
                await ann.is_in()
                assert front.at != began_at
                assert CLIENT_SECRET not in await ann.page.content() + await ann.stored() + "".join(ann.received)
                await ann.page.reload()
                await ann.is_in()
        finally:
            issuer.kill()
