"""Real clients go on after a move: with their old passwords, and in the OMEMO conversations that they have begun."""

import os
import shutil
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

import former_servers
from belongings import ANN, BOB
from clients import Client
from former_servers import DOMAIN, PASSWORD, Former
from harness import CEILING, Harness, eventually, need
from test_migration import data, prepare
from test_omemo import Bot, Keys

PEERS = ["prosody", pytest.param("ejabberd", marks=pytest.mark.slow)]


def exported(server: Former, to: Path) -> Path:
    if server.command:
        server.command("dump", file=str(to))
    else:
        shutil.copytree(server.directory, to)
    return to


def as_node(server: Former) -> SimpleNamespace:
    """What a client needs to know of a cluster and of a node."""
    clients = server.site.clients
    return SimpleNamespace(name="former", nodes=[], ca=clients.ca, client_direct=(clients.host, clients.port))


async def device(server: object, jid: str, keys: Keys) -> Bot:
    bot = Bot(server, f"{jid}/phone", PASSWORD, server, False, None, True)
    bot.plugin["xep_0384"].storage = keys
    await bot.start()
    await bot.plugin["xep_0384"].get_session_manager()
    return bot


async def converse(one: Bot, other: Bot, text: str) -> None:
    await one.write(other.boundjid.bare, text)
    await eventually(lambda: text in other.read, f"{text!r} is read", within=3 * CEILING)


@pytest.mark.ceiling(240)
@pytest.mark.parametrize("peer", PEERS)
async def test_an_omemo_conversation_goes_on(harness: Harness, peer: str) -> None:
    keys = {ANN: Keys(), BOB: Keys()}
    with getattr(former_servers, peer)(harness.directory / "former") as server:
        for jid in keys:
            server.site.add_user(jid.partition("@")[0])
        ann, bob = [await device(as_node(server), *it) for it in keys.items()]
        await converse(ann, bob, "before the move")
        await converse(bob, ann, "yes")
        await bob.end()
        await ann.write(BOB, "while you were away")
        await ann.plugin["xep_0199"].ping(DOMAIN)
        await ann.end()
        source = exported(server, harness.directory / "export")
    async with harness.node() as node:
        prepare(node)
        data(node, "import", source)
        bob = await device(node, BOB, keys[BOB])
        assert await bob.devices(ANN) == 1, "the keys of ann are here before she is"
        await eventually(lambda: "while you were away" in bob.read, "the waiting message is read", within=3 * CEILING)
        await bob.write(ANN, "after the move")
        ann = await device(node, ANN, keys[ANN])
        await eventually(lambda: "after the move" in ann.read, "the answer is read", within=3 * CEILING)
        await converse(ann, bob, "and on")
        for bot in ann, bob:
            await bot.end()


def tmux(home: Path, *arguments: str) -> None:
    environment = {"PATH": os.environ["PATH"], "HOME": str(home), "LANG": "C.UTF-8", "TERM": "xterm"}
    subprocess.run(["tmux", "-S", home / "tmux", *arguments], env=environment, check=True, timeout=CEILING)


@pytest.mark.parametrize("peer", PEERS)
async def test_old_passwords_work_with_slixmpp_and_profanity(harness: Harness, peer: str) -> None:
    need("profanity", "tmux")
    home = harness.directory / "home"
    with getattr(former_servers, peer)(harness.directory / "former") as server:
        for name in "ann", "bob.b":
            server.site.add_user(name)
        source = exported(server, harness.directory / "export")
    async with harness.node() as node:
        assert data(node, "import", source)[1]["new_users"] == 2
        # Both choose the strongest mechanism on offer.
        bob = await Client(node, BOB, PASSWORD, node).start()
        (home / ".local/share/profanity").mkdir(parents=True)
        account = f"[ann]\nenabled=true\njid={ANN}\nserver=127.0.0.1\nport={node.client[1]}\npassword={PASSWORD}\ntls.policy=trust\n"
        (home / ".local/share/profanity/accounts").write_text(account)
        tmux(home, "new-session", "-d", "profanity --account ann")
        try:
            await eventually(lambda: next(it for it in node.xmpp("user", "list") if it["jid"] == ANN)["resources"], "ann is here")
            tmux(home, "send-keys", f"/msg {BOB} hello", "Enter")
            await eventually(lambda: "hello" in bob.bodies, "bob reads ann")
        finally:
            tmux(home, "kill-server")
        await bob.end()
