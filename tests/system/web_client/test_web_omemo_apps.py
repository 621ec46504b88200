"""The web client and other apps exchange encrypted texts and files in both directions, in a direct chat and in a private room."""

import xml.etree.ElementTree as ET
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace

import pytest
import twomemo.etree
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from playwright.async_api import expect
from slixmpp import JID, Message

from apps import Profanity
from harness import eventually
from hosts import Host
from test_invitations import Site
from test_omemo import NEWER, Bot, Keys, Omemo, picture
from uploads import Web
from web_apps import bodies
from web_chat import ANN, BOB, NAMES, PASSWORD, TIMEOUT, Colleague, add_room, colleagues, team

__all__ = ["team"]

pytestmark = [pytest.mark.ceiling(300), pytest.mark.parametrize("team", ["omemo"], indirect=True)]


@asynccontextmanager
async def ann_with_keys(site: Site, room: str) -> AsyncIterator[Colleague]:
    """At the end, the server has no text or file in the clear."""
    async with colleagues(site) as colleague:
        ann = await colleague("ann")
        await ann.has_sent("<publish.*axolotl.devicelist")
        yield ann

    for archive in "", room:
        texts = await bodies(site, archive, "bob")
        assert texts and not any("secret" in it or "aesgcm" in it for it in texts)
    assert not [it for it in site.home(1).rglob("*") if it.is_file() and b"secret content" in it.read_bytes()]


async def downloads(ann: Colleague, name: str) -> bytes:
    async with ann.page.expect_download() as download:
        await ann.log.get_by_role("button", name=name).click()
    return (await (await download.value).path()).read_bytes()


class LocalProfanity(Profanity):
    """Bob's, on this machine. With an address for the server it asks no DNS, and its check for new releases is off by default."""

    def __init__(self, site: Site) -> None:
        address, port = site.at(1, 5222)
        host = Host("profanity", address, site.directory / "profanity", enter=[])
        self._set_up(host, BOB, PASSWORD, f"server={address}\nport={port}\ntls.policy=trust\n")

    async def saves_last_file(self, path: Path) -> bytes:
        """The Tab key completes the newest link."""
        self._tmux("send-keys", "/url save ", "Tab", f" {path}", "Enter")
        return await eventually(lambda: path.exists() and path.read_bytes(), "Profanity saves the file", within=TIMEOUT)


async def test_profanity(team: Site) -> None:
    room = add_room(team, "Board")

    async with ann_with_keys(team, room) as ann, LocalProfanity(team) as bob:
        bob.type("/omemo trustmode blind", "/omemo gen")
        await bob.shows("Your Device ID is")

        chats = [("chat", NAMES["bob"], f"/msg {ANN}", NAMES["ann"]), ("room", "Board", f"/join {room}", "You have joined the room")]
        for kind, title, command, sign in chats:
            bob.type(command)
            await bob.shows(sign)
            bob.type("/omemo start")
            await bob.shows("[OMEMO]")

            await ann.open_chat(title)
            await ann.encrypt()
            await ann.write(f"secret of ann in the {kind}")
            await bob.shows(f"secret of ann in the {kind}")
            bob.type(f"secret of bob in the {kind}")
            await ann.sees(f"secret of bob in the {kind}")

            await ann.attach(f"ann-{kind}.bin", b"secret content of ann " + kind.encode())
            await bob.shows(f"ann-{kind}.bin")
            assert await bob.saves_last_file(team.directory / f"saved-{kind}") == b"secret content of ann " + kind.encode()

            (file := team.directory / f"bob-{kind}.bin").write_bytes(b"secret content of bob")
            bob.type(f"/sendfile {file}")
            assert await downloads(ann, file.name) == file.read_bytes()


class Member(Bot):
    """Bob, who is also in a room with ann. He writes the older version, and reads the newer one."""

    def __init__(self, site: Site, room: str) -> None:
        node = SimpleNamespace(name="xmpp1", client=site.at(1, 5222))
        super().__init__(SimpleNamespace(ca=site.home(1) / "domain-ca.crt", nodes=[node]), BOB, PASSWORD, node)
        self.room, self.web = room, Web(self.cluster)
        # The links name the node by its address.
        self.web.context.check_hostname = False
        self.register_plugin("xep_0045")

    async def decrypt(self, message: Message) -> None:
        """The plugin decrypts the newer version, but does not open its envelope yet."""
        encrypted = message.xml.find(f"{{{NEWER}}}encrypted")
        if encrypted is None:
            return

        sessions = await self.plugin["xep_0384"].get_session_manager()
        envelope, *_ = await sessions.decrypt(twomemo.etree.parse_message(encrypted, ANN))
        self.read += [it.text for it in ET.fromstring(envelope or "<none/>").iter("{jabber:client}body")]

    async def write(self, to: str, text: str) -> None:
        message, errors = await self.plugin["xep_0384"].encrypt_message(self.make_message(to, text), {JID(ANN)})
        assert not errors
        message["to"], message["type"] = to, "groupchat" if to == self.room else "chat"
        message.send()

    async def reads(self, part: str) -> str:
        return await eventually(lambda: next((it for it in self.read if part in it), None), f"bob reads {part}", within=TIMEOUT)

    async def download(self, link: str) -> bytes:
        url, _, secret = link.replace("aesgcm", "https", 1).partition("#")
        nonce, key = bytes.fromhex(secret[:-64]), bytes.fromhex(secret[-64:])
        return AESGCM(key).decrypt(nonce, (await self.web.ask("GET", url)).body, None)


@pytest.mark.parametrize("has_sign_bit", [False, True], ids=["positive_key", "negative_key"])
async def test_slixmpp(team: Site, monkeypatch: pytest.MonkeyPatch, has_sign_bit: bool) -> None:
    monkeypatch.setattr(Omemo, "storage", Keys(has_sign_bit))
    room = add_room(team, "Board")

    async with ann_with_keys(team, room) as ann:
        bob = await Member(team, room).start()
        sessions = await bob.plugin["xep_0384"].get_session_manager()
        await sessions.refresh_device_lists(ANN)
        await bob.plugin["xep_0045"].join_muc_wait(JID(room), "bob", maxstanzas=0, timeout=TIMEOUT)

        for kind, title, to in ("chat", NAMES["bob"], ANN), ("room", "Board", room):
            await ann.open_chat(title)
            await ann.encrypt()
            await ann.write(f"secret of ann in the {kind}")
            await bob.reads(f"secret of ann in the {kind}")
            await bob.write(to, f"secret of bob in the {kind}")
            await ann.sees(f"secret of bob in the {kind}")

            await ann.attach(f"ann-{kind}.bin", b"secret content of ann")
            assert await bob.download(await bob.reads(f"ann-{kind}.bin")) == b"secret content of ann"
            await bob.share(bob.web, to, picture(200, 120, b"\x20\x70\xd0"))
            await expect(ann.log.get_by_role("img", name="bob.png")).to_have_js_property("naturalWidth", 200)
        await bob.end()
