"""SASL2, Bind2 and FAST (XEP-0388, XEP-0386, XEP-0484) on each transport, with xmpp.js and by hand."""

import asyncio
import base64
import hashlib
import hmac
import json
import re
import xml.etree.ElementTree as ET
from pathlib import Path

import pytest

import foreign
import web
from harness import SASL, Cluster, Ended, Harness, Node, Stream, client_header, contents, encoded, eventually
from polling import Session
from raw_client.protocol import SM, condition_of, final
from test_bots import BOTS, bot

PASSWORD = "correct horse"
SASL2 = "urn:xmpp:sasl:2"
NONE, ENDP = "HT-SHA-256-NONE", "HT-SHA-256-ENDP"
BIND = f"<bind xmlns='urn:xmpp:bind:0'><tag>App</tag><enable xmlns='urn:xmpp:carbons:2'/><enable xmlns='{SM}' resume='true'/></bind>"


@pytest.fixture
def script() -> Path:
    return foreign.npm(BOTS / "xmppjs") / "phone.mjs"


def authenticate(mechanism: str, first: bytes, device: str, more: str) -> str:
    agent = f"<user-agent id='{device}'><software>App</software><device>{device} &lt;b&gt;</device></user-agent>"
    first_element = f"<initial-response>{encoded(first)}</initial-response>"
    return f"<authenticate xmlns='{SASL2}' mechanism='{mechanism}'>{first_element}{agent}{more}</authenticate>"


def by_password(name: str, device: str, mechanism: str = NONE) -> str:
    more = f"{BIND}<request-token xmlns='urn:xmpp:fast:0' mechanism='{mechanism}'/>"
    return authenticate("SCRAM-SHA-256", f"n,,n={name},r=c".encode(), device, more)


def response(name: str, challenge: str) -> str:
    return f"<response xmlns='{SASL2}'>{encoded(final(PASSWORD, f'n={name},r=c', challenge, b'n,,'))}</response>"


def by_token(name: str, device: str, token: str, more: str = BIND, mechanism: str = NONE, binding: bytes = b"") -> str:
    proof = hmac.digest(token.encode(), b"Initiator" + binding, "sha256")
    return authenticate(mechanism, name.encode() + b"\0" + proof, device, f"<fast xmlns='urn:xmpp:fast:0'/>{more}")


def token_in(success: ET.Element) -> str:
    return success.find(".//{urn:xmpp:fast:0}token").attrib["token"]


async def log_in(node: Node, name: str, device: str, mechanism: str = NONE) -> tuple[Stream, ET.Element]:
    """Checks the hash of the offer, as Monal and Conversations do."""
    stream = await Stream.dial(node)
    features = await stream.begin()
    stream.send(by_password(name, device, mechanism))
    challenge = (await stream.next()).text
    mechanisms = sorted(it.text for it in features.iterfind("{*}authentication/{*}mechanism"))
    types = sorted(it.get("type") for it in features.iterfind("{*}sasl-channel-binding/*"))
    offer = "\x1e".join(mechanisms) + "\x1f" + "\x1e".join(types)
    assert base64.b64decode(challenge).decode().endswith(f",h={encoded(hashlib.sha256(offer.encode()).digest())}")
    stream.send(response(name, challenge))
    success = await stream.next()
    stream.handled, stream.jid = 0, success.findtext("{*}authorization-identifier")
    assert (await stream.next()).tag.endswith("}features")
    return stream, success


async def pipelined(node: Node, request: str, source: str | None = None) -> tuple[Stream, ET.Element]:
    """Sends the header and the request in one write."""
    stream = await Stream.dial(node, source=source)
    stream.is_client, stream.handled = True, 0
    stream.send(client_header(node.domain) + request)
    assert (await stream.next()).tag.endswith("}features")
    return stream, await stream.next()


async def outcome(node: Node, request: str, source: str | None = None) -> str:
    _, answer = await pipelined(node, request, source)
    return "success" if answer.tag == f"{{{SASL2}}}success" else condition_of(answer, SASL)


@pytest.mark.harms
@pytest.mark.judge("xmpp.js WebSocket")
async def test_xmppjs_resumes_by_its_token_after_a_kill_also_during_rotation(cluster: Cluster, tmp_path: Path, script: Path) -> None:
    leader, (one, two) = await cluster.whole()
    cluster.user("ann", PASSWORD, one)
    sender = await Stream.user(one, cluster.user("bob", PASSWORD, one), PASSWORD)
    nodes = ["wss://{}:{}/xmpp-websocket".format(*it.websocket) for it in (one, leader, two)]
    spec = {"domain": cluster.domain, "user": "ann", "password": PASSWORD, "nodes": nodes}
    async with bot(["node", script, json.dumps(spec)], cluster.ca, tmp_path / "bot.log") as run:
        await eventually(lambda: run.said("online") and run.said("token"), "the phone is online")
        (address,) = run.said("online")
        assert re.fullmatch(r"ann@[^/]+/Phone\.[0-9a-f]{12}", address)

        async def say(text: str) -> None:
            sender.send(f"<message to='{address}' type='chat'><body>{text}</body></message>")
            await sender.fence(sender.jid, cluster.domain)

        await say("move")
        await eventually(lambda: run.said("lost"), "the leader has rotated the token")
        await say("before")
        leader.kill()
        await eventually(lambda: len(run.said("resumed")) == 1, "the phone resumes by its old token")
        await cluster.whole()
        two.kill()
        await say("after")
        await eventually(lambda: len(run.said("resumed")) == 2 and "after" in run.said("heard"), "the phone resumes by its new token")
        assert run.said("heard") == ["move", "before", "after"] and run.said("online") == [address]
        tokens = run.said("token") + run.said("lost")
        assert len(set(tokens)) == 4
    await cluster.whole()
    stored = b"".join(contents(one.directory).values()) + cluster.logs().encode()
    assert not any(it.encode() in stored for it in tokens)


async def test_a_phone_resumes_on_each_node_in_one_round_trip_with_carbons(cluster: Cluster) -> None:
    first, others = await cluster.whole()
    cluster.user("cat", PASSWORD, first)
    phone, success = await log_in(first, "cat", "phone", ENDP)
    address, previd = phone.jid, success.find(f"{{*}}bound/{{{SM}}}enabled").get("id")
    for node in others:
        certificate = (await Stream.dial(node)).writer.get_extra_info("ssl_object").getpeercert(binary_form=True)
        token, binding = token_in(success), hashlib.sha256(certificate).digest()
        assert await outcome(node, by_token("cat", "phone", token)) == "credentials-expired", "a token is bound to its mechanism"
        resume = f"{BIND}<resume xmlns='{SM}' previd='{previd}' h='0'/>"
        phone, success = await pipelined(node, by_token("cat", "phone", token, resume, ENDP, binding))
        assert success.find(f"{{{SM}}}resumed") is not None and success.findtext("{*}authorization-identifier") == address
        assert success.findtext("{*}additional-data") == encoded(hmac.digest(token.encode(), b"Responder" + binding, "sha256"))
    desk = await Stream.user(first, "cat", PASSWORD)
    desk.send(f"<message to='nobody@{cluster.domain}' type='chat'><body>b</body></message>")
    assert (await phone.next()).find("{urn:xmpp:carbons:2}sent") is not None


async def test_an_administrator_ends_the_tokens_of_one_device_or_of_all(cluster: Cluster) -> None:
    node, (other, _) = await cluster.whole()
    cluster.user("dan", PASSWORD, node)
    (phone, lost), (desk, kept) = [await log_in(node, "dan", it) for it in ("phone", "desk")]
    known = node.ask("show_user", {"name": "dan"})["known_devices"]
    assert [(it["name"], f"dan@{cluster.domain}/{it['resource']}") for it in known] == [("desk <b>", desk.jid), ("phone <b>", phone.jid)]
    assert re.search(rf"Known +: {known[1]['id']}, App, phone <b>, resource App\..*token until", node.printed("user show dan"))
    with pytest.raises(ValueError, match="dan has no known device tablet"):
        node.printed("user revoke-device dan tablet")
    assert node.exchange("revoke_device", {"name": "dan", "device": "tablet"})[0] == 400

    assert "lock-out" in node.printed("user revoke-device dan", known[1]["id"])
    assert await phone.error() == "reset"
    assert await outcome(other, by_token("dan", "phone", token_in(lost))) == "credentials-expired"
    await desk.fence(desk.jid, cluster.domain)
    assert await outcome(other, by_token("dan", "desk", token_in(kept))) == "success"
    assert await desk.error() == "conflict"
    node.ask("put_user", {"name": "dan", "password": "another", "replace": True})
    assert await outcome(other, by_token("dan", "desk", token_in(kept))) == "credentials-expired"
    assert ["token_expires" in it for it in node.ask("show_user", {"name": "dan"})["known_devices"]] == [False]


async def test_the_page_of_a_user_lists_and_revokes_devices(harness: Harness) -> None:
    address = ("127.0.0.1", harness.port + 5)
    async with harness.node(web=True) as node:
        node.user("gus", PASSWORD)
        phone, _ = await log_in(node, "gus", "phone")
        node.xmpp("web", "passwd", "boss", "--role", "admin", given=web.PASSWORD)
        cookie = web.log_in(address, "boss")
        page = web.ask(address, "/user?name=gus", "GET", None, {"cookie": cookie})[2]
        assert "phone &lt;b&gt;" in page
        link, device = re.search(r'href="(/user/revoke\?[^"]*device=(\w+))"', page).groups()
        assert "Revoke this device?" in web.ask(address, link.replace("&amp;", "&"), "GET", None, {"cookie": cookie})[2]
        form = {"name": "gus", "device": device, "csrf": web.token(address, cookie)}
        assert web.ask(address, "/user/revoke", "POST", form, {"cookie": cookie})[0] == 303
        await phone.error()
        assert "known_devices" not in node.ask("show_user", {"name": "gus"})


async def test_wrong_tokens_are_throttled_like_passwords(cluster: Cluster) -> None:
    node, _ = await cluster.whole()
    cluster.user("eve", PASSWORD, node)
    token = token_in((await log_in(node, "eve", "phone"))[1])

    async def guess() -> None:
        for _ in range(50):
            assert await outcome(node, by_token("eve", "phone", "wrong"), "127.0.0.77") == "credentials-expired"

    with pytest.raises(Ended, match="policy-violation"):
        await guess()
    assert await outcome(node, by_token("eve", "phone", token)) == "success"


@pytest.mark.harms
async def test_bosh_binds_by_password_and_by_token_and_ends_a_session_whose_answer_is_lost(cluster: Cluster) -> None:
    leader, (one, _) = await cluster.whole()
    cluster.user("fay", PASSWORD, leader)
    session = Session(cluster.ca, cluster.domain, [one.websocket])
    assert SASL2 in (await session.create()).text
    challenge = (await session.post(session.next(by_password("fay", "browser")))).body[0].text
    success = (await session.post(session.next(response("fay", challenge)))).body[0]
    session.jid = success.findtext("{*}authorization-identifier")
    assert (await session.post(session.next(session.message("hello")))).said == ["hello"]

    session = Session(cluster.ca, cluster.domain, [one.websocket])
    await session.create()
    request = session.next(by_token("fay", "browser", token_in(success)))
    assert (await session.post(request)).body.find("{*}success/{*}bound") is not None
    one.kill()
    session.nodes = iter(lambda: leader.websocket, None)
    assert (await asyncio.wait_for(session.deliver(request, 10), 60)).body.get("type") == "terminate"
