"""Login by OpenID Connect with a mock issuer: the rules for claims, the causes of refusals, and outages."""

import asyncio
import time
from collections.abc import Iterator

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from directories import UNAVAILABLE, attempt, online, roster
from harness import CEILING, Cluster, Harness, Node, eventually, wait_until
from issuers import MockIssuer, bearer, doctor, follow_manual
from recorded import start_at_level
from release_0_3 import ChatCluster

ANN = ("success", "ann@example.test")


@pytest.fixture
def issuer(harness: Harness) -> Iterator[MockIssuer]:
    with MockIssuer(harness.port + 10) as made:
        yield made


def trust(node: Node, issuer: MockIssuer, more: str = "") -> None:
    node.printed(f"domain set {node.domain} --passwords=false --oidc-issuer {issuer.url} --oidc-audience xmpp {more}")


async def refusal(node: Node, token: str) -> str:
    ended, text = await bearer(node, token)
    assert ended == "not-authorized", text
    return text


async def test_the_manual_for_entra_admits_one_person_from_two_apps(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        follow_manual(node, "Microsoft Entra ID", "https://login.microsoftonline.com/TENANT/v2.0", issuer.url)
        name, ann = "Ann@corp.example.test", {"aud": "CLIENT", "oid": "1", "roles": ["Chat"]}
        assert [await bearer(node, issuer.token(name, **ann, sub=app)) for app in ("web", "phone")] == [ANN, ANN]
        await refusal(node, issuer.token(name, **ann | {"oid": "2"}, sub="web"))
        assert "not a valid user name" in await refusal(node, issuer.token("bob@guest.test", **ann | {"oid": "3"}))


async def test_the_manual_for_google_rejects_personal_accounts(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        follow_manual(node, "Google Workspace", "https://accounts.google.com", issuer.url)
        ann = {"aud": "CLIENT", "preferred_username": None, "email": "ann@corp.example.test", "email_verified": True}
        assert "claim hd" in await refusal(node, issuer.token("ann", **ann))
        assert await bearer(node, issuer.token("ann", **ann, hd="corp.example.test")) == ANN
        node.printed(f"domain set {node.domain} --oidc-require-claim hd=a.test --oidc-require-claim hd=b.test")
        ends = [(await bearer(node, issuer.token("ann", **ann, hd=it)))[0] for it in ("a.test", "b.test", "corp.example.test")]
        assert ends == ["success", "success", "not-authorized"]


async def test_accounts_of_level_5_move_to_another_claim_with_their_owners(harness: Harness, issuer: MockIssuer) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, off=["websocket", "web"]) as cluster:
        (node,) = start_at_level(ChatCluster, cluster)
        trust(node, issuer)
        assert await bearer(node, issuer.token("ann")) == ANN
        for option in "id-claim oid", "name-domain a.test", "require-claim a=b", "clear-groups-without-claim":
            with pytest.raises(ValueError, match="requires cluster feature level 6"):
                trust(node, issuer, f"--oidc-{option}")
        wait_until(lambda: node.printed("cluster level raise --yes"), "the level rises")

        trust(node, issuer, "--oidc-id-claim misspelled")
        assert await bearer(node, issuer.token("ann", oid="1")) == ANN
        assert "lacks the claim misspelled" in await refusal(node, issuer.token("bob", oid="2"))
        assert "tokens lack the claim misspelled" in str(doctor(node).one("oidc_claim_settings", f"domain {node.domain}"))

        trust(node, issuer, "--oidc-id-claim oid")
        await refusal(node, issuer.token("ann", sub="newcomer", oid="9"))
        assert await bearer(node, issuer.token("ann", oid="1")) == ANN
        assert await bearer(node, issuer.token("ann", sub="of another app", oid="1")) == ANN

        trust(node, issuer, "--oidc-id-claim sub")
        await refusal(node, issuer.token("ann", sub="newcomer", oid="9"))
        assert "must link it again" in await refusal(node, issuer.token("ann"))
        node.printed("user link ann")
        assert await bearer(node, issuer.token("ann")) == ANN


async def test_an_old_token_is_reported_as_a_rename_only_until_the_next_login(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        trust(node, issuer)

        def new_names() -> list[str]:
            return [it["new_name"] for it in node.ask("list_domains", {})[0]["directory"].get("conflicts", [])]

        old, new = issuer.token("ann"), issuer.token("anna", sub="sub-ann")
        assert await bearer(node, old) == ANN
        assert "your user name has changed" in await refusal(node, new)
        assert (await bearer(node, issuer.token("bob")))[0] == "success"
        assert new_names() == ["anna@example.test"]
        node.printed("user rename ann anna --yes")
        await refusal(node, old)
        assert await bearer(node, new) == ("success", "anna@example.test")
        assert new_names() == []


async def test_a_token_without_the_claim_keeps_the_groups_in_an_app_that_never_had_it(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        trust(node, issuer, "--shared-groups sales")
        bob = await online(node, "bob", issuer.token("bob", groups=["sales"]))

        async def is_contact(groups: list[str] | None) -> bool:
            assert await bearer(node, issuer.token("ann", groups=groups, azp="phone" if groups is None else "web")) == ANN
            return "ann" in await roster(bob)

        assert [await is_contact(it) for it in (["sales"], None, [], None, ["sales"])] == [True, True, False, False, True]
        trust(node, issuer, "--oidc-clear-groups-without-claim")
        assert not await is_contact(None)


async def test_an_administrator_ends_a_membership_until_a_token_has_the_group_again(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        trust(node, issuer, "--shared-groups *")

        async def groups_after_login(groups: list[str] | None) -> list[str]:
            assert await bearer(node, issuer.token("ann", groups=groups, azp="phone" if groups is None else "web")) == ANN
            return node.xmpp("user", "show", "ann").get("groups", [])

        node.xmpp("group", "add", "sales")
        for command, rest in [
            ("user set ann --no-groups", []),
            ("group set payroll --remove-member ann", []),
            ("group remove payroll --yes", []),
            ("user set ann --group sales", ["sales"]),
        ]:
            assert await groups_after_login(["payroll"]) == ["payroll"]
            assert node.xmpp(*command.split()) == {}, command
            assert await groups_after_login(None) == rest, command


async def test_a_new_key_under_an_old_id_is_fetched_at_once(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        trust(node, issuer)
        old = issuer.token("ann")
        assert await bearer(node, old) == ANN

        issuer.key = Ed25519PrivateKey.generate()
        assert await bearer(node, issuer.token("ann")) == ANN
        assert "unknown key" in await refusal(node, old)


async def test_log_and_doctor_have_the_cause_and_never_the_token(harness: Harness, issuer: MockIssuer) -> None:
    async with harness.node() as node:
        trust(node, issuer)
        began, token = time.monotonic(), issuer.token("ann", aud="account")
        assert await attempt(node, "ann", token) == "not-authorized"
        assert "(aud)" in await refusal(node, token)
        # Tokens that anybody can make neither flood the log nor displace the cause.
        forged = issuer.token("ann", aud="forged").rsplit(".", 1)[0] + "." + token.rsplit(".", 1)[1]
        for _ in range(30):
            await refusal(node, forged)
        report, cause = doctor(node), 'the token is for another audience (aud): aud is "account", expected xmpp'
        finding = report.one("clients_refused", "cause oidc_claims")
        assert cause in finding["what"] and "audience mapper" in str(finding["fix"])
        assert "30 rejections" in str(report.one("clients_refused", "cause oidc_token"))
        log = node.log.read_text()
        assert cause in log.replace("\\", "")
        assert 1 <= log.count("oidc_token") <= 1 + (time.monotonic() - began) / 10
        assert not [it for it in ("wrong password", "forged", *token.split(".")) if it in log + str(report.findings)]


@pytest.mark.harms
async def test_a_node_has_keys_before_its_first_login_and_keeps_them(harness: Harness, issuer: MockIssuer) -> None:
    def fails() -> bool:
        return "fault" in node.xmpp("domain", "list")[0]["directory"]

    async with harness.node() as node:
        issuer.status = 503
        trust(node, issuer, "--no-directory-check")
        node.restart()
        await eventually(fails, "the node asks without a login")
        issuer.status = 200
        await eventually(lambda: not fails(), "the node asks again", within=3 * CEILING)
        issuer.status = 503
        assert await bearer(node, issuer.token("ann")) == ANN

        issuer.status = 200
        began, before = time.monotonic(), issuer.fetches
        await asyncio.gather(*(refusal(node, issuer.token("ann", kid=f"unknown-{at}")) for at in range(10)))
        assert 1 <= issuer.fetches - before <= 1 + time.monotonic() - began

        # New settings keep the keys, and a login with them does not hide the outage.
        issuer.status = 503
        trust(node, issuer, "--no-directory-check --oidc-display-claim nickname")
        await eventually(fails, "the fetch fails")
        assert await bearer(node, issuer.token("ann")) == ANN
        assert fails()
        assert (await bearer(node, issuer.token("ann", kid="2")))[0] == UNAVAILABLE
        finding = doctor(node).one("directory_fails", f"domain {node.domain}")
        assert finding["severity"] == "warning" and "cached keys" in str(finding)

        issuer.status, issuer.kids = 200, []
        await eventually(lambda: "no supported signing key" in str(doctor(node).findings), "the node sees the revocation")
        assert (await bearer(node, issuer.token("ann")))[0] == UNAVAILABLE
