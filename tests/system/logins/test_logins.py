"""Log-in by OpenID Connect and by a hook, and that of imported and disabled users."""

import asyncio
import hashlib
import hmac
import threading
from contextlib import ExitStack

import pytest

from clients import Client
from directories import SECRET, UNAVAILABLE, Hook, Issuer, attempt, online, opened, outcome, password, roster
from harness import SASL, Authority, Cluster, Harness, Stream, encoded, eventually
from issuers import bearer
from raw_client.protocol import final
from meeting import admin, applied
from polling import Session


@pytest.mark.judge("oidc-provider")
async def test_tokens_of_an_issuer_whose_keys_rotate(harness: Harness) -> None:
    authority = Authority(harness.directory, "issuers")
    issuer = Issuer(authority, harness.port + 10)
    with ExitStack() as stack:
        stack.callback(issuer.kill)
        async with harness.node() as node:
            rules = ["--oidc-audience", "xmpp", "--login-groups", "staff", "--shared-groups", "sales", "--passwords=false"]
            trusted = [*rules, "--directory-ca-file", str(authority.certificate)]
            for url, more, expected in [(issuer.url, rules, "certificate"), (issuer.url + "/", trusted, "reports the issuer")]:
                with pytest.raises(ValueError, match=f"oidc.issuer: .*{expected}"):
                    node.xmpp("domain", "set", node.domain, "--oidc-issuer", url, *more)
            node.xmpp("domain", "set", node.domain, "--oidc-issuer", issuer.url, *trusted)
            assert (await opened(node))[1] == ["OAUTHBEARER", "PLAIN"]

            ann = {"sub": "1", "preferred_username": "Ann", "name": "Ann A", "groups": ["staff", "sales"]}
            old = issuer.token(**ann)
            assert await bearer(node, old) == ("success", "ann@example.test")
            long = issuer.token(
                sub="2", preferred_username="bob@example.test", groups=["staff", "sales", *(f"group-{at}" for at in range(300))]
            )
            assert len(long) > 4096
            bob = await online(node, "bob", long)
            assert await roster(bob) == {"ann": ("Ann A", ["sales"])}
            assert await attempt(node, "bob", old) == "not-authorized"
            for token, reason in [
                (issuer.token("other", **ann), "(aud)"),
                (issuer.token(**ann | {"sub": "3"}), "a different account"),
                (issuer.token(**ann | {"groups": []}), "no group"),
            ]:
                ended, text = await bearer(node, token)
                assert ended == "not-authorized" and reason in text

            issuer.kill()
            issuer.start()
            new = issuer.token(**ann)
            issuer.kill()
            assert [await attempt(node, "ann", old), await attempt(node, "ann", new)] == ["success", UNAVAILABLE]
            await bob.fence(bob.jid, node.domain)
            issuer.start()
            new = issuer.token(**ann)
            assert [await attempt(node, "ann", new), await attempt(node, "ann", old)] == ["success", "not-authorized"]
            await bob.fence(bob.jid, node.domain)


async def test_a_hook_says_yes_no_gone_or_nothing(harness: Harness) -> None:
    authority = Authority(harness.directory, "hooks")
    with Hook(authority, harness.port + 10) as hook, ExitStack() as stack:
        silence = threading.Event()
        stack.callback(hook.shutdown)
        stack.callback(silence.set)
        async with harness.node() as node:
            command = ["domain", "set", node.domain, "--hook-url", hook.url, "--hook-secret-file", "-"]
            command += ["--directory-ca-file", str(authority.certificate)]
            with pytest.raises(ValueError, match="could still log in with a stored password"):
                node.xmpp(*command, given=SECRET)
            command += ["--passwords"]
            with pytest.raises(ValueError, match=r"hook\.secret"):
                node.xmpp(*command, given="wrong")
            node.xmpp(*command, given=SECRET)
            hook.answers = {name: {"result": "yes", "name": name.title(), "groups": ["all"]} for name in ("ann", "bob")}
            ann, bob = await online(node, "ann"), await online(node, "bob")
            assert await roster(ann) == {"bob": ("Bob", ["all"])}
            hook.answers["cat"] = {"result": "yes"}
            lost = await online(node, "cat")
            with pytest.raises(ValueError, match="cannot lock out"):
                node.xmpp("user", "lock-out", "cat", "--password-file", "-", given="new")
            node.xmpp("user", "lock-out", "cat")
            await lost.error()
            assert await attempt(node, "cat") == "account-disabled"
            node.xmpp("user", "remove", "cat")
            for answer, expected in [
                ({"result": "no"}, "not-authorized"),
                ({"result": "yes", "user": "bób"}, "not-authorized"),
                *((it, UNAVAILABLE) for it in ({"result": True}, 500, 307)),
            ]:
                hook.answers["bob"], hook.asked = answer, []
                assert await attempt(node, "bob") == expected, answer
                assert hook.asked == ["/check"], "a password that the hook may have judged is not sent again"
            for answer in {"result": "unavailable"}, 503:
                hook.answers["bob"], hook.asked = answer, []
                waiting = asyncio.create_task(attempt(node, "bob"))
                await eventually(lambda: hook.asked, "the node asks")
                await eventually(lambda: node.metric("xmpp_directory_failing"), "the hook has failed")
                hook.answers["bob"] = {"result": "yes"}
                assert await waiting == "success"
            await bob.fence(bob.jid, node.domain)

            hook.answers["bob"] = {"result": "gone"}
            assert [await attempt(node, "bob"), await bob.error(), await roster(ann)] == ["not-authorized", "not-authorized", {}]
            hook.answers["bob"] = {"result": "yes"}
            assert await attempt(node, "bob") == "not-authorized", "without an id, this may be another Bob"
            node.xmpp("user", "link", "bob")
            assert await attempt(node, "bob") == "success"
            node.xmpp("user", "disable", "bob")
            assert await attempt(node, "bob") == "account-disabled"

            hook.answers["cat"], hook.asked = silence, []
            waiting = [asyncio.create_task(attempt(node, "cat")) for _ in range(40)]
            await eventually(lambda: len(hook.asked) >= 32, "the node asks")
            await ann.fence(ann.jid, node.domain)
            assert len(hook.asked) == 32
            assert (await asyncio.wait(waiting, return_when=asyncio.FIRST_COMPLETED))[0].pop().result() == UNAVAILABLE
            silence.set()
            await asyncio.gather(*waiting)


def keys(name: str, digest: str) -> dict[str, object]:
    salted = hashlib.pbkdf2_hmac(digest, password(name).encode(), b"salt", 4096)
    stored, server = hashlib.new(digest, hmac.digest(salted, b"Client Key", digest)).digest(), hmac.digest(salted, b"Server Key", digest)
    return {"iterations": 4096, "salt": encoded(b"salt"), "stored_key": encoded(stored), "server_key": encoded(server)}


@pytest.mark.judge("slixmpp")
async def test_imported_users_are_offered_what_they_have_keys_for(harness: Harness) -> None:
    async with harness.node(clients="plain = true") as node:

        async def offered(name: str = "") -> set[str]:
            stream, names = await opened(node, more=name and f" from='{name}@{node.domain}'")
            stream.abort()
            return {it.split("-")[2] for it in names if it.startswith("SCRAM")}

        def bring(name: str, **user: object) -> None:
            admin(node, "import", records=[{"owner": f"{name}@{node.domain}", "data": {"user": user}}])

        node.user("new", password("new"))
        bring("ann", scram_sha_1=keys("ann", "sha1"))
        bring("bare")
        assert [await offered(name) for name in ("", "ann", "new")] == [{"1"}, {"1"}, {"1", "256"}]
        strangers = [await offered(f"x{at}") for at in range(24)]
        assert set(map(frozenset, strangers)) == {frozenset({"1"}), frozenset({"1", "256"})}
        assert [await offered(f"x{at}") for at in range(24)] == strangers
        await (await Client(node, f"ann@{node.domain}", password("ann"), node).start()).end()
        assert [await attempt(node, name) for name in ("ann", "bare")] == ["success", "not-authorized"]
        stream, _ = await opened(node, more=f" from='new@{node.domain}'")
        assert outcome(await stream.scram("ann", password("ann"))) == "not-authorized"

        bring("bob", scram_sha_256=keys("bob", "sha256"))
        assert [await offered(), await offered("bob")] == [{"1"}, {"256"}]
        assert node.xmpp("domain", "list")[0]["without_offer"] == [f"bob@{node.domain}"]
        for name in ("ann", "bob"):
            node.xmpp("user", "password", name, given="another\n")
        assert await offered() == {"1", "256"}


async def test_a_disabled_user_cannot_come_back_by_resumption_or_bosh(cluster: Cluster) -> None:
    first, second, _ = cluster.nodes
    jid = cluster.user("tybalt", "right")
    stream = await Stream.user(first, jid, "right")
    previd = await stream.enable()
    early = await Stream.proved(second, jid, "right")
    first.xmpp("user", "disable", "tybalt")
    assert await stream.error() == "not-authorized"
    early.send(f"<resume xmlns='urn:xmpp:sm:3' previd='{previd}' h='0'/>")
    assert (await early.take()).tag.split("}")[1] in ("failed", "error")
    stream, _ = await opened(cluster, second)
    assert [outcome(await stream.scram("tybalt", it)) for it in ("wrong", "right")] == ["not-authorized", "account-disabled"]

    await applied(cluster)
    session = Session(cluster.ca, cluster.domain, [it.websocket for it in cluster.nodes])
    await session.create()
    challenge = await session.post(session.next(f"<auth xmlns='{SASL}' mechanism='SCRAM-SHA-256'>{encoded('n,,n=tybalt,r=x')}</auth>"))
    proof = encoded(final("right", "n=tybalt,r=x", challenge.body[0].text, b"n,,"))
    assert "<account-disabled/>" in (await session.post(session.next(f"<response xmlns='{SASL}'>{proof}</response>"))).text

    first.xmpp("user", "enable", "tybalt")
    assert outcome(await stream.scram("tybalt", "right")) == "success"
