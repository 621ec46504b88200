"""Two people who are not contacts, with Converse.js and slixmpp-omemo, exchange encrypted messages and pictures while a node dies."""

import asyncio
import base64
import json
import os
import re
import struct
import urllib.parse
import xml.etree.ElementTree as ET
import zlib
from pathlib import Path

import oldmemo.etree
import omemo.storage
import pytest
import twomemo.etree
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from playwright.async_api import Locator, expect
from slixmpp import JID, Message
from slixmpp.plugins import register_plugin
from slixmpp.xmlstream import StanzaBase
from slixmpp_omemo import XEP_0384

from clients import Client
from front import Front
from harness import CEILING, Cluster, eventually
from test_converse import PASSWORD, SITE, Person, package  # noqa: F401
from uploads import Web
from web import LOOPBACK_ONLY, browser

TIMEOUT = 3 * CEILING
LEGACY, NEWER = "eu.siacs.conversations.axolotl", "urn:xmpp:omemo:2"
# Senders choose one of 100 prekeys at random. Converse.js publishes one with the ID 0, but cannot decrypt a session that uses it.
LAPTOP_PREKEY, BOT_PREKEY = 1, 2


def picture(width: int, height: int, colour: bytes) -> bytes:
    """A PNG of one colour."""

    def chunk(kind: bytes, data: bytes) -> bytes:
        return struct.pack(">I", len(data)) + kind + data + struct.pack(">I", zlib.crc32(kind + data))

    head, rows = struct.pack(">IIBBBBB", width, height, 8, 2, 0, 0, 0), (b"\0" + colour * width) * height
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", head) + chunk(b"IDAT", zlib.compress(rows, 0)) + chunk(b"IEND", b"")


class Keys(omemo.storage.Storage):
    def __init__(self, has_sign_bit: bool = False) -> None:
        super().__init__()
        # Converse.js refuses the signatures of every other identity key: those whose Ed25519 form has its highest bit set.
        keys = iter(Ed25519PrivateKey.generate, None)
        seed = next(it for it in keys if (it.public_key().public_bytes_raw()[-1] >= 128) == has_sign_bit).private_bytes_raw()
        self.values = {"/ikp/is_seed": True, "/ikp/key": base64.urlsafe_b64encode(seed).decode()}

    async def _load(self, key: str) -> omemo.storage.Maybe:
        return omemo.storage.Just(self.values[key]) if key in self.values else omemo.storage.Nothing()

    async def _store(self, key: str, value: object) -> None:
        self.values[key] = value

    async def _delete(self, key: str) -> None:
        self.values.pop(key, None)


class Omemo(XEP_0384):
    """Trusts each device at first sight, as most clients do."""

    storage, _btbv_enabled = Keys(), True

    async def _prompt_manual_trust(self, *_: object) -> None:
        raise AssertionError("nobody has verified a key")


register_plugin(Omemo)


class Bot(Client):
    """`read` has what it has decrypted, and `empty` the messages without a payload by which it has confirmed a session."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)
        self.read, self.empty = [], []
        self.add_filter("out", self.note)
        self.register_plugin("xep_0363")
        self.register_plugin("xep_0384", module=__name__)
        self.add_event_handler("message", self.decrypt)

    def note(self, stanza: StanzaBase) -> StanzaBase:
        if stanza.xml.find("{*}encrypted") is not None and stanza.xml.find("{*}encrypted/{*}payload") is None:
            self.empty.append(stanza.xml)
        return stanza

    async def decrypt(self, message: Message) -> None:
        """Converse.js writes the newer OMEMO, whose envelope the plugin does not open yet. The bot writes the older one."""
        encrypted = message.xml.find("{urn:xmpp:omemo:2}encrypted")
        if encrypted is not None and encrypted.find(f".//{{*}}keys[@jid='{self.boundjid.bare}']") is None:
            message.xml.remove(encrypted)  # It is only for ann's other device.
        elif encrypted is not None:
            sessions = await self.plugin["xep_0384"].get_session_manager()
            envelope, *_ = await sessions.decrypt(twomemo.etree.parse_message(encrypted, message["from"].bare))
            self.read += [body.text for body in ET.fromstring(envelope or "<none/>").iter("{jabber:client}body")]
            return
        if self.plugin["xep_0384"].is_encrypted(message):
            plain, _ = await self.plugin["xep_0384"].decrypt_message(message)
            self.read.append(plain["body"])

    async def write(self, to: str, text: str) -> None:
        message, errors = await self.plugin["xep_0384"].encrypt_message(self.make_message(to, text, mtype="chat"), JID(to))
        assert not errors
        assert text not in str(message)
        message["type"] = "chat"
        message.send()

    async def devices(self, of: str) -> int:
        """How many devices are listed and have their bundles, in both versions of OMEMO. Converse.js lists a device first."""

        async def ids(node: str, path: str) -> set[str]:
            return {it.get("id") for it in (await self.plugin["xep_0060"].get_items(of, node)).xml.iterfind(path)}

        listed = await ids(f"{LEGACY}.devicelist", ".//{*}device") & await ids(f"{NEWER}:devices", ".//{*}device")
        listed &= await ids(f"{NEWER}:bundles", ".//{*}item")
        return len([it for it in listed if await ids(f"{LEGACY}.bundles:{it}", ".//{*}item")])

    async def share(self, web: Web, to: str, content: bytes) -> None:
        """Sends a file as XEP-0454 says."""
        key, nonce = os.urandom(32), os.urandom(12)
        sealed = AESGCM(key).encrypt(nonce, content, None)
        service = await self.plugin["xep_0363"].find_upload_service()
        slot = (await self.plugin["xep_0363"].request_slot(service["from"], "bob.png", len(sealed)))["http_upload_slot"]
        assert (await web.ask("PUT", slot["put"]["url"], body=sealed)).status == 201
        await self.write(to, f"{slot['get']['url'].replace('https', 'aesgcm', 1)}#{(nonce + key).hex()}")


@pytest.fixture
def fixed_prekey(monkeypatch: pytest.MonkeyPatch) -> None:
    """Shows the bot only one prekey of each bundle."""
    parse = oldmemo.etree.parse_bundle

    def narrowed(bundle: ET.Element, *owner: object) -> object:
        prekeys = bundle.find("{*}prekeys")
        prekeys[:] = [prekeys[BOT_PREKEY]]
        return parse(bundle, *owner)

    monkeypatch.setattr(oldmemo.etree, "parse_bundle", narrowed)


class Chat(Person):
    """Converse.js with one conversation."""

    @property
    def field(self) -> Locator:
        return self.page.locator("converse-chat textarea.chat-textarea")

    async def shows(self, text: str) -> None:
        """The message is there once, and came encrypted."""
        message = self.page.locator("converse-chat converse-chat-message").filter(has_text=text)
        await expect(message).to_have_count(1, timeout=TIMEOUT * 1000)
        assert await message.evaluate("it => it.model.get('is_encrypted')")

    async def shows_picture(self, width: int) -> None:
        script = "width => [...document.querySelectorAll('converse-chat img')].some(it => it.naturalWidth == width)"
        await self.page.wait_for_function(script, arg=width, timeout=TIMEOUT * 1000)


@pytest.mark.harms
@pytest.mark.usefixtures("fixed_prekey")
@pytest.mark.ceiling(240)
@pytest.mark.judge("Converse.js and slixmpp-omemo")
async def test_strangers_exchange_secrets_and_pictures_while_a_node_dies(cluster: Cluster, package: Path) -> None:  # noqa: F811
    leader, (second, _) = await cluster.whole()
    second.xmpp("chat", "enable", "--upload-url", "https://{}:{}".format(*second.websocket))
    ann, bob = (cluster.user(name, PASSWORD) for name in ("ann", "bob"))
    web, bot = Web(cluster), await Bot(cluster, bob, PASSWORD, leader).start()
    await bot.plugin["xep_0384"].get_session_manager()

    async def knows_devices(count: int) -> None:
        async with asyncio.timeout(TIMEOUT):
            while await asyncio.gather(bot.devices(ann), return_exceptions=True) != [count]:
                await asyncio.sleep(0.1)

    fronts = [Front(cluster, leader), Front(cluster, second)]
    async with browser(cluster, LOOPBACK_ONLY) as visit, fronts[0].open() as one, fronts[1].open() as two:
        settings = {"jid": ann, "password": PASSWORD, "auto_join_private_chats": [bob], "omemo_default": True}
        # Converse.js would ask outside hosts for these two.
        settings |= {"autocomplete_providers_url": None, "emoji_image_path": "/"}
        # Messages are encrypted for known devices, so the tablet publishes its keys first. It resumes no session, which would bring copies.
        for_tablet = settings | {"websocket_url": f"wss://127.0.0.1:{two}/xmpp-websocket", "enable_smacks": False}
        tablet, laptop = Chat(await visit(SITE)), Chat(await visit(SITE))
        frames = []
        laptop.page.on("websocket", lambda socket: socket.on("framereceived", lambda text: frames.append(text)))
        await tablet.enter(package, for_tablet)
        await knows_devices(1)
        await tablet.page.goto("about:blank")
        await laptop.enter(package, settings | {"websocket_url": f"wss://127.0.0.1:{one}/xmpp-websocket"})
        await knows_devices(2)
        await expect(laptop.page.locator(".toggle-omemo converse-icon.fa-lock")).to_be_attached(timeout=TIMEOUT * 1000)

        texts = ["A secret from ann", "A secret from bob", "Are you still there?", "Of course"]
        await laptop.page.evaluate("index => { converse.env.u.getRandomInt = () => index }", LAPTOP_PREKEY)
        await laptop.write(texts[0])
        await eventually(lambda: texts[0] in bot.read, "bob reads ann", within=TIMEOUT)
        await bot.write(ann, texts[1])
        await laptop.shows(texts[1])

        assert fronts[0].at == leader.name
        frames.clear()
        leader.kill()
        await eventually(lambda: bot.resumptions == 1, "bob is back", within=TIMEOUT)
        # Converse.js asks the archive after it has resumed, and cannot decrypt a message that comes on both ways at once.
        await eventually(lambda: re.search("<resumed .*<fin ", "".join(frames), re.DOTALL), "ann has caught up", within=TIMEOUT)
        await bot.write(ann, texts[2])
        await bot.share(web, ann, picture(200, 120, b"\x20\x70\xd0"))
        await laptop.shows(texts[2])
        await laptop.shows_picture(200)
        await laptop.write(texts[3])
        own = picture(160, 100, b"\xe0\x80\x20")
        await laptop.page.locator("input.fileupload").set_input_files({"name": "ann.png", "mimeType": "image/png", "buffer": own})
        url = await eventually(lambda: next((it for it in bot.read if it.startswith("aesgcm:")), None), "bob gets a file", within=TIMEOUT)
        url, _, secret = url.replace("aesgcm", "https", 1).partition("#")
        sealed, secret = (await web.ask("GET", url)).body, bytes.fromhex(secret)
        assert AESGCM(secret[-32:]).decrypt(secret[:-32], sealed, None) == own
        assert [it for it in bot.read if it in texts] == [texts[0], texts[3]]
        await laptop.visit.shot("omemo-laptop")

        await tablet.page.goto(f"{SITE}/#{urllib.parse.quote(json.dumps(for_tablet))}")
        for text in texts:
            await tablet.shows(text)
        for width in (200, 160):
            await tablet.shows_picture(width)
        await tablet.visit.shot("omemo-second-device")
        # An empty message has a key only for the laptop, but asks to be stored (XEP-0334). Converse.js warns of it on the tablet.
        assert all(it.find("{urn:xmpp:hints}store") is not None for it in bot.empty)
        assert await tablet.page.get_by_text("Undecryptable OMEMO message").count() <= len(bot.empty), "all others are decrypted"
    assert not any(it["subscription"] != "none" for it in (bot.client_roster[jid] for jid in bot.client_roster)), "they stayed strangers"
    await bot.end()
    await cluster.whole()
