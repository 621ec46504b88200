"""Notifications for the public apps (docs/how-to/push.md), at stand-ins for their app servers that are attached as bridges.

The stand-ins apply the checks of fpush and p2. Tigase's component has no public source, so its stand-in follows Tigase's specifications,
and decodes payloads as Siskin does.
"""

import asyncio
import base64
import json
import os
import xml.etree.ElementTree as ET
from dataclasses import dataclass

import pytest
from cryptography.hazmat.primitives.ciphers.aead import AESGCM

from harness import Cluster, Stream
from meeting import admin
from test_abuse import CHANGE, until_answer
from uploads import PASSWORD, person

PUSH, PUBSUB = "urn:xmpp:push:0", "http://jabber.org/protocol/pubsub"
ENCRYPT, PRIORITY = "tigase:push:encrypt:0", "tigase:push:priority:0"
MUTED, GROUPCHAT, JINGLE = "tigase:push:filter:muted:0", "tigase:push:filter:groupchat:0", "tigase:push:jingle:0"
TEXT = "vault code 4711"
PROPOSE = """<propose xmlns='urn:xmpp:jingle-message:0' id='c1'>
    <description xmlns='urn:xmpp:jingle:apps:rtp:1' media='audio'/>
    <description xmlns='urn:xmpp:jingle:apps:rtp:1' media='video'/></propose>"""


def form(form_type: str, **fields: str) -> str:
    values = "".join(f"<field var='{var}'><value>{value}</value></field>" for var, value in fields.items())
    return f"<x xmlns='jabber:x:data' type='submit'><field var='FORM_TYPE' type='hidden'><value>{form_type}</value></field>{values}</x>"


def fields(parent: ET.Element | None) -> dict[str, str]:
    found = [] if parent is None else parent.findall("{jabber:x:data}x/{jabber:x:data}field")
    return {it.get("var"): it.findtext("{jabber:x:data}value") for it in found if it.get("var") != "FORM_TYPE"}


@dataclass
class Request:
    node: str
    options: dict[str, str]
    notification: ET.Element


class AppServer:
    """Takes publish requests, and answers each."""

    stream: Stream
    jid: str

    async def attach(self, cluster: Cluster) -> None:
        bridge = cluster.bridge()
        self.stream, self.jid, self.domain = await Stream.component(cluster.nodes[1], bridge), bridge.jid, cluster.domain

    async def request(self, error: str = "", kind: str = "cancel") -> Request:
        iq = await self.stream.next()
        raw = ET.tostring(iq, "unicode")
        assert not any(it in raw for it in (TEXT, "ann@", "bob@", "family@")), raw
        (pubsub,) = iq
        assert (iq.get("type"), iq.get("from"), pubsub.tag) == ("set", self.domain, f"{{{PUBSUB}}}pubsub")
        publish = pubsub.find(f"{{{PUBSUB}}}publish")
        (notification,) = publish.find(f"{{{PUBSUB}}}item")
        assert notification.tag == f"{{{PUSH}}}notification"
        if error:
            condition = f"<error type='{kind}'><{error} xmlns='urn:ietf:params:xml:ns:xmpp-stanzas'/></error>"
            self.stream.send(f"<iq type='error' id='{iq.get('id')}' from='{self.jid}' to='{self.domain}'>{condition}</iq>")
        else:
            self.stream.answer(iq)
        return Request(publish.get("node"), fields(pubsub.find(f"{{{PUBSUB}}}publish-options")), notification)

    async def is_idle(self) -> bool:
        return await self.stream.fence(self.jid, self.domain) == []


class Fpush(AppServer):
    async def push(self, **answer: str) -> tuple[str, str]:
        """The module and the token. fpush refuses a form with any field before `pushModule`."""
        request = await self.request(**answer)
        assert list(request.options)[:1] in ([], ["pushModule"])
        assert 64 <= len(request.node) <= 512
        return request.options.get("pushModule", "default"), request.node


class P2(AppServer):
    async def alerts(self, **answer: str) -> bool:
        """Whether an iPhone gets an alert, and not a silent push."""
        request = await self.request(**answer)
        assert (request.node, request.options.get("secret")) == ("device", "open sesame")
        return bool((fields(request.notification).get("last-message-body") or "").strip())


class Tigase(AppServer):
    def __init__(self) -> None:
        self.key, self.nonces = os.urandom(16), set()

    async def push(self) -> tuple[str, dict]:
        """How the push is sent, and what the app decrypts."""
        notification = (await self.request()).notification
        encrypted = notification.find(f"{{{ENCRYPT}}}encrypted")
        nonce = base64.b64decode(encrypted.get("iv"), validate=True)
        assert len(nonce) == 12
        assert nonce not in self.nonces
        assert len(encrypted.text) <= 3072
        assert not fields(notification)
        self.nonces.add(nonce)
        payload = json.loads(AESGCM(self.key).decrypt(nonce, base64.b64decode(encrypted.text, validate=True), None))
        assert isinstance(payload.pop("unread"), int)
        return encrypted.get("type") or notification.findtext(f"{{{PRIORITY}}}priority") or "silent", payload


@pytest.fixture
def chat(cluster: Cluster) -> Cluster:
    admin(cluster, "set_chat", push=True)
    return cluster


async def ask(stream: Stream, payload: str, to: str = "") -> None:
    answer = (await until_answer(stream, payload, to))[-1]
    assert answer.get("type") == "result", ET.tostring(answer)


async def register_and_leave(phone: Stream, server: AppServer, node: str, content: str) -> None:
    await ask(phone, f"<enable xmlns='{PUSH}' jid='{server.jid}' node='{node}'>{content}</enable>")
    phone.send("</stream:stream>")
    await phone.rest()


async def say(stream: Stream, to: str, content: str = f"<body>{TEXT}</body>", kind: str = "chat") -> None:
    stream.send(f"<message type='{kind}' to='{to}'>{content}</message>")
    await until_answer(stream)


async def test_fpush_gets_its_module_a_retry_and_nothing_for_a_blocked_token(chat: Cluster) -> None:
    server, token, bob = Fpush(), os.urandom(32).hex(), f"bob@{chat.domain}"
    await server.attach(chat)
    ann, phone = await person(chat), await person(chat, "bob", chat.nodes[2])
    await register_and_leave(phone, server, token, form(f"{PUBSUB}#publish-options", pushModule="monalProdiOS"))
    await say(ann, bob)
    assert await server.push(error="bad-request") == ("monalProdiOS", token)
    assert await server.push(error="policy-violation") == ("monalProdiOS", token)
    assert await server.is_idle()
    await say(ann, bob, PROPOSE)
    assert await server.is_idle()


async def test_p2_alerts_and_a_dead_token_is_forgotten(chat: Cluster) -> None:
    server, bob = P2(), f"bob@{chat.domain}"
    await server.attach(chat)
    ann, phone = await person(chat), await person(chat, "bob", chat.nodes[2])
    await register_and_leave(phone, server, "device", form(f"{PUBSUB}#publish-options", secret="open sesame"))
    await say(ann, bob)
    assert await server.alerts()
    await say(ann, bob, PROPOSE)
    assert await server.alerts(error="item-not-found")
    assert await server.is_idle()
    await say(ann, bob, PROPOSE)
    assert await server.is_idle()


async def test_siskin_decrypts_texts_calls_and_the_messages_of_a_group_that_it_has_left(chat: Cluster) -> None:
    admin(chat, "serve_rooms")
    server, bob, room = Tigase(), f"bob@{chat.domain}", f"family@conference.{chat.domain}"
    await server.attach(chat)
    ann, phone = await person(chat, resource="desk"), await person(chat, "bob", chat.nodes[2])
    ann.send(f"<presence to='{room}/Ann'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    muc = "http://jabber.org/protocol/muc"
    private = form(f"{muc}#roomconfig", **{"muc#roomconfig_membersonly": "1", "muc#roomconfig_persistentroom": "1"})
    await ask(ann, f"<query xmlns='{muc}#owner'>{private}</query>", room)
    await ask(ann, f"<query xmlns='{muc}#admin'><item jid='{bob}' affiliation='member'/></query>", room)

    phone.send(f"<iq type='get' id='info' to='{bob}'><query xmlns='http://jabber.org/protocol/disco#info'/></iq>")
    features = {it.get("var") for stanza in await until_answer(phone) for it in stanza.iterfind(".//{*}feature")}
    assert features >= {MUTED, GROUPCHAT, PRIORITY, ENCRYPT, "tigase:push:encrypt:aes-128-gcm", JINGLE}, "Siskin would send no key"
    await register_and_leave(phone, server, "device", f"""
        <groupchat xmlns='{GROUPCHAT}'><room jid='{room}' allow='always'/></groupchat><priority xmlns='{PRIORITY}'/>
        <encrypt xmlns='{ENCRYPT}' alg='aes-128-gcm' max-size='3072'>{base64.b64encode(server.key).decode()}</encrypt>
        <jingle xmlns='{JINGLE}'/>""")

    sender = f"ann@{chat.domain}"
    await say(ann, room, kind="groupchat")
    assert await server.push() == ("high", {"type": "groupchat", "sender": room, "nickname": "Ann", "message": TEXT})
    await say(ann, bob, PROPOSE)
    await say(ann, bob, "<retract xmlns='urn:xmpp:jingle-message:0' id='c1'/>")
    call = {"type": "call", "sender": f"{sender}/desk", "sid": "c1"}
    assert await server.push() == ("voip", call | {"media": ["audio", "video"]})
    assert await server.push() == ("silent", call)
    await say(ann, bob)
    assert await server.push() == ("high", {"type": "chat", "sender": sender, "message": TEXT})


async def test_an_administrator_sees_why_push_fails_and_can_test_it(chat: Cluster) -> None:
    server, node, token = Fpush(), chat.nodes[0], os.urandom(32).hex()
    await server.attach(chat)
    await register_and_leave(await person(chat, "bob", resource="phone"), server, token, "")

    async def tested(**answer: str) -> str:
        command = asyncio.create_task(asyncio.to_thread(node.printed, "user test-push bob"))
        await server.push(**answer)
        return await command

    for _ in range(3):
        with pytest.raises(ValueError, match=f"phone at {server.jid}: failed at .*: internal-server-error"):
            await tested(error="internal-server-error", kind="wait")
    shown = node.printed("user show bob")
    assert "internal-server-error" in shown and token not in shown + json.dumps(node.xmpp("user", "show", "bob"))
    assert f"through {server.jid} have failed with internal-server-error" in node.printed("chat show")
    failing = f'xmpp_push_failing{{app_server="{server.jid}",error="internal-server-error"}}'
    assert node.metric(failing) == 1

    assert "accepted at" in await tested()
    assert failing not in node.samples()
    with pytest.raises(ValueError, match="its registration has ended"):
        await tested(error="item-not-found")
    with pytest.raises(ValueError, match="no app has registered"):
        node.printed("user test-push bob")


async def test_a_new_password_silences_a_stolen_phone_that_has_the_name_of_the_new_one(chat: Cluster) -> None:
    admin(chat, "set_chat", password_change=True)
    server, stolen, new = Fpush(), "s" * 64, "n" * 64
    await server.attach(chat)
    await register_and_leave(await person(chat, "bob", resource="iPhone"), server, stolen, "")

    phone = await Stream.user(chat.nodes[0], f"bob@{chat.domain}", PASSWORD, resource="iPhone")
    await ask(phone, f"<enable xmlns='{PUSH}' jid='{server.jid}' node='{new}'/>")
    await ask(phone, CHANGE, chat.domain)
    await say(await person(chat), f"bob@{chat.domain}", PROPOSE)
    assert await server.push() == ("default", new)
    assert await server.is_idle()
