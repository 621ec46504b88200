"""Tokens as Jitsi's users have them, with their keys in the cluster and at servers of the tests' own."""

import asyncio
import base64
import hashlib
import hmac
import json
import re
import socket
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import padding, rsa

from harness import LOOK, Cluster, eventually
from meeting import DOMAIN, GUESTS, JITSI, MUC, Party, Refused, admin, applied, hang_up, installation, item, permissions
from raw_client.protocol import condition
from test_jitsi_services import share

SECRET = "a secret that only the issuer and the cluster have"
ROOM = f"call@{MUC}"
#: How the library finds the reason that it shows.
FAILURE = re.compile(r"<failure.*><not-allowed/><text>(.*)</text></failure>")


def encoded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Key:
    """A pair of RSA keys with its `kid`."""

    def __init__(self, kid: str) -> None:
        self.kid, self.private = kid, rsa.generate_private_key(65537, 2048)
        public = self.private.public_key()
        self.pem = public.public_bytes(serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo)
        self.jwk = {"kty": "RSA", "kid": kid, "e": "AQAB", "n": encoded(public.public_numbers().n.to_bytes(256))}


def token(key: Key | str = SECRET, kid: str = "one", **claims: object) -> str:
    claims = {"iss": "app", "aud": "jitsi", "sub": "*", "room": "*", "exp": int(time.time()) + 3600} | claims
    header = {"typ": "JWT", "alg": "RS256", "kid": key.kid} if isinstance(key, Key) else {"typ": "JWT", "alg": "HS256", "kid": kid}
    text = ".".join(encoded(json.dumps(part).encode()) for part in (header, claims)).encode()
    if isinstance(key, Key):
        signature = key.private.sign(text, padding.PKCS1v15(), hashes.SHA256())
    else:
        signature = hmac.digest(key.encode(), text, "sha256")
    return f"{text.decode()}.{encoded(signature)}"


def path_of(kid: str) -> str:
    return f"/{hashlib.sha256(kid.encode()).hexdigest()}.pem"


async def refusal(cluster: Cluster, domain: str, given: str) -> str | None:
    """The reason that the library would show, or `None` if the token is accepted."""
    try:
        await Party(cluster, domain, token=given).start()
    except Refused as failure:
        assert (found := FAILURE.fullmatch(str(failure))), failure
        return found[1]
    return None


async def postponed(cluster: Cluster, domain: str, given: str) -> None:
    """Checks that the stream ends without a SASL failure."""
    with pytest.raises(Refused, match="remote-connection-failed"):
        await Party(cluster, domain, token=given).start()


class KeyServer:
    """Serves `files`, and never answers for one that is `None`. `asked` has the path of each request."""

    def __init__(self, files: dict[str, bytes | None]) -> None:
        self.files, self.asked = files, []

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.asked.append(path := (await reader.readuntil(b"\r\n\r\n")).split()[1].decode())
        if (body := self.files.get(path, b"")) is None:
            await reader.read()
        else:
            writer.write(b"HTTP/1.1 %d X\r\nconnection: close\r\ncontent-length: %d\r\n\r\n%b" % (200 if body else 404, len(body), body))
        writer.close()

    async def start(self) -> str:
        self.server = await asyncio.start_server(self.serve, "127.0.0.1", 0)
        return "http://%s:%d" % self.server.sockets[0].getsockname()


@asynccontextmanager
async def domains(cluster: Cluster, **keys: dict[str, str]) -> AsyncIterator[None]:
    """The domain `NAME.test` for each source of keys."""
    try:
        for name, source in keys.items():
            admin(cluster, "put_domain", domain={"name": f"{name}.test", "tokens": {"keys": source}})
        yield
    finally:
        hang_up()
        for domain in admin(cluster, "list_domains")[1:]:
            admin(cluster, "remove_domain", name=domain["name"])


@pytest.mark.harms
async def test_claims_make_moderators_beside_guests_and_a_fresh_token_replaces_them(cluster: Cluster) -> None:
    leader, (one, _) = await cluster.whole()
    login = {"tokens": {"tokens": {"keys": {"key": SECRET}}}}
    features = {"token_affiliation": True, "file_sharing": True, "presence_identity": True}
    async with installation(cluster, one, login=login, guests=True, features=features) as focus:
        context = {"user": {"name": "Ann", "moderator": True}, "features": {"file-upload": "true"}}
        ann = await Party(cluster, token=token(context=context)).start(one)
        bob = await Party(cluster, token=token(context={"user": {"name": "Bob"}, "features": {"file-upload": False}})).start(leader)
        cat = await Party(cluster, token=token(context={"user": {"affiliation": "teacher"}})).start(one)
        guest = await Party(cluster, GUESTS).start(leader)
        own = [await party.join(ROOM, nick) for party, nick in ((ann, "ann"), (bob, "bob"), (cat, "cat"), (guest, "guest"))]
        assert [item(it)["affiliation"] for it in own] == ["owner", "member", "owner", "none"]
        assert [len(permissions(it)) for it in own] == [0, 0, 10, 0], "the features of a token hold in place of the defaults"
        assert (await guest.presence(f"{ROOM}/ann")).findtext("{*}identity/{*}user/{*}name") == "Ann"
        assert condition(await focus.take(lambda it: it.get("id") == "owner")) is None
        kick = "<query xmlns='http://jabber.org/protocol/muc#admin'><item nick='guest' role='none'/></query>"
        assert condition(await bob.ask(ROOM, kick, "set")) == "forbidden", "the focus has promoted Bob in vain"
        for party in (bob, guest):
            share(party, "refused")
            assert await party.refusal("filesharing") == "forbidden"
        share(ann, "agenda")
        assert (await guest.notice("filesharing"))["file"]["authorParticipantJid"] == ann.jid

        bob.token = token(context={"user": {"name": "Bob"}, "features": {"file-upload": True}})
        leader.kill()
        share(bob, "minutes")
        assert (await guest.notice("filesharing"))["file"]["fileId"] == "minutes"
        guest.token = token(context={"features": {"file-upload": True}})
        await guest.move(one)
        share(guest, "notes")
        await ann.notice("filesharing", lambda it: it["file"]["fileId"] == "notes")
        late = await Party(cluster, GUESTS).start(one)
        await late.join(ROOM, "late")
        files = (await late.notice("filesharing"))["files"]
        assert {name: it["authorParticipantName"] for name, it in files.items()} == {"agenda": "Ann", "minutes": "Bob", "notes": "Guest"}
        ann.command("filesharing", f"<file-sharing xmlns='{JITSI}' type='remove' fileId='agenda'/>")
        assert await late.notice("filesharing") == {"type": "file-sharing", "event": "remove", "fileId": "agenda"}
        ann.token = token(exp=1)
        with pytest.raises(Refused, match="expired"):
            await ann.move(one)


async def test_issuer_audience_subject_and_room_decide_and_the_domain_names_its_relays(cluster: Cluster) -> None:
    tokens = {"keys": {"key": SECRET}, "issuers": ["app", "portal"], "audiences": ["jitsi", "phones"]}
    login = {"secret": {"secret": SECRET, "ttl_seconds": 600}}
    turn = {"type": "turns", "host": "turn.test", "port": 443, "transport": "tcp", "login": login}
    relays = [{"type": "stun", "host": "stun.test", "port": 3478, "transport": "udp"}, turn]
    settings = {"login": {"tokens": {"tokens": tokens}}, "guests": True, "relays": relays, "features": {"verify_subject": True}}
    async with installation(cluster, **settings):
        assert await refusal(cluster, DOMAIN, token(iss="portal", aud=["other", "phones"])) is None
        for given, reason in (
            ("", "a token is required"), ("a.b", "malformed"), (token("another " + SECRET), "unknown key"), (token(exp=1), "expired"),
            (token(iss="stranger"), "(iss)"), (token(aud="other"), "(aud)"), (token(room=None), "(room)"),
        ):
            assert reason in await refusal(cluster, DOMAIN, given)
        rooms = (ROOM, f"call@muc.acme.{DOMAIN}", f"other@{MUC}")
        for count, (claims, admitted) in enumerate((
            ({"sub": "*"}, [True, True, True]), ({"sub": DOMAIN}, [True, False, True]), ({"sub": "ACME"}, [False, True, False]),
            ({"sub": None}, [False, False, False]), ({"room": "Call"}, [True, True, False]),
        )):
            party = await Party(cluster, token=token(**claims)).start()
            for room, expected in zip(rooms, admitted, strict=True):
                await party.request(room)
                own = await party.enter(room, f"nick{count}")
                found = condition(own), own.find(f".//{{{JITSI}}}room-mismatch") is not None
                assert found == ((None, False) if expected else ("not-allowed", True)), (claims, room)

        # The library of a guest asks the domain of participants, and not its own.
        for asker in (party, await Party(cluster, GUESTS).start()):
            stun, turns = (await asker.ask(DOMAIN, "<services xmlns='urn:xmpp:extdisco:2'/>"))[0]
            assert [(it.get("type"), it.get("host"), it.get("port")) for it in (stun, turns)] == [
                ("stun", "stun.test", "3478"), ("turns", "turn.test", "443"),
            ]
            assert base64.b64decode(turns.get("password")) == hmac.digest(SECRET.encode(), turns.get("username").encode(), "sha1")


async def test_a_key_server_is_asked_once_for_each_key_and_may_then_be_down(cluster: Cluster) -> None:
    old, new, unknown = Key("old"), Key("new/2"), Key("unknown")
    server = KeyServer({path_of(key.kid): key.pem for key in (old, new)})
    async with domains(cluster, asap={"key_server": await server.start()}):
        for key in (old, new):
            assert await asyncio.gather(*(refusal(cluster, "asap.test", token(key)) for _ in range(5))) == [None] * 5
        assert "(kid)" in await refusal(cluster, "asap.test", token(unknown))
        assert "unknown key" in await refusal(cluster, "asap.test", token(old.pem.decode(), kid="old")), "a public key is no secret"
        assert server.asked == [path_of(key.kid) for key in (old, new, unknown)]
        server.server.close()
        assert await refusal(cluster, "asap.test", token(old)) is None


async def test_a_set_of_keys_is_fetched_again_for_a_new_key_and_bad_servers_admit_nobody(cluster: Cluster) -> None:
    old, new = Key("one"), Key("two")
    secret = json.dumps({"keys": [{"kty": "oct", "kid": "one", "k": encoded(SECRET.encode())}]}).encode()
    page = b"<!doctype html><title>Log in to the network</title><p>Everybody can read this page."
    server = KeyServer({"/good": json.dumps({"keys": [old.jwk]}).encode(), "/hangs": None, "/secret": secret, "/html": page})
    server.files |= {f"/text{path_of('one')}": SECRET.encode(), f"/page{path_of('one')}": page}
    url = await server.start()
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        keys = {name: {"jwks_url": f"{url}/{name}"} for name in ("good", "hangs", "secret", "html", "missing")}
        keys |= {name: {"key_server": f"{url}/{name}"} for name in ("text", "page")}
        async with domains(cluster, down={"jwks_url": "http://%s:%d/" % closed.getsockname()}, **keys), server.server:
            await applied(cluster)
            hanging = asyncio.create_task(postponed(cluster, "hangs.test", token(old)))
            for _ in range(3):
                assert await refusal(cluster, "good.test", token(old)) is None
            assert server.asked.count("/good") == 1
            bad = {"down": old, "html": old, "missing": old, "secret": SECRET, "text": SECRET, "page": page.decode()}
            await asyncio.gather(hanging, *(postponed(cluster, f"{name}.test", token(key)) for name, key in bad.items()))
            faults = {it["name"]: it["keys_fault"] for it in admin(cluster, "list_domains") if "keys_fault" in it}
            assert set(faults) == {f"{name}.test" for name in (*bad, "hangs")}
            assert "404" in faults["missing.test"] and "timed out" in faults["hangs.test"] and "refused" in faults["down.test"]

            asked = len(server.asked)
            waiting = asyncio.create_task(refusal(cluster, "html.test", token(old)))
            await eventually(lambda: len(server.asked) > asked, "the node asks again")
            server.files["/html"] = server.files["/good"]
            assert await waiting is None

            server.files["/good"] = json.dumps({"keys": [new.jwk]}).encode()
            while await refusal(cluster, "good.test", token(new)):
                await asyncio.sleep(10 * LOOK)  # between two looks, each of which is a login
            assert server.asked.count("/good") == 2, "a refused token causes no request of its own"
            assert await refusal(cluster, "good.test", token(old)) is not None
