"""slidge, a framework of gateways, unmodified: with the example network that comes with it, behind the side-car.

A user finds the gateway, registers in three forms (XEP-0050), gets contacts of the other network and talks with them, while the
leader and the node of the side-car are killed. Each text has one answer.
"""

import asyncio
import re
import time
from pathlib import Path

import pytest
from slixmpp.exceptions import IqError

import foreign
from clients import Client
from harness import CEILING, eventually
from test_sidecar import free_port, running

pytestmark = [pytest.mark.judge("slidge"), pytest.mark.harms]

FOLDER = Path(__file__).parent / "bots/slidge"
PASSWORD = "correct horse"
COMMANDS = "http://jabber.org/protocol/commands"
REGISTER = "jabber:iq:register"
CONTACTS = "https://slidge.im/command/core/contacts"
#: Texts around each death.
TEXTS = 40


@pytest.fixture(scope="module")
def program():
    """slidge is fetched before the clock of a test runs."""
    return foreign.slidge(FOLDER)


@pytest.fixture
def gateway(cluster, program, tmp_path):
    """slidge behind its side-car: its bridge, and both processes."""
    python, network = program
    bridge, port = cluster.bridge(), free_port()
    secret = tmp_path / "secret"
    secret.write_text(bridge.secret)
    sidecar = [cluster.binaries / "callbridge", "--name", bridge.name, "--domain", cluster.domain]
    sidecar += ["--secret-file", secret, "--ca", cluster.ca, "--dns", cluster.dns]
    sidecar += ["--sidecar", f"127.0.0.1:{port}"]
    slidge = ["env", "-C", network, f"PYTHONPATH={network}", "PYTHONDONTWRITEBYTECODE=1", python, "-m", "slidge"]
    slidge += ["--legacy-module", "superduper", "--jid", bridge.jid, "--secret", bridge.secret]
    slidge += ["--server", "127.0.0.1", "--port", str(port), "--home-dir", tmp_path / "home"]
    slidge += ["--user-jid-validator", f".*@{re.escape(cluster.domain)}"]
    (tmp_path / "home").mkdir()
    with running(sidecar, tmp_path / "sidecar.log") as first:
        with running(slidge, tmp_path / "slidge.log") as second:
            yield bridge, first, second


class User(Client):
    """A client that keeps which texts were answered: the `id` of each answer, and of the text that it is for (XEP-0461)."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        for plugin in ("xep_0004", "xep_0050"):
            self.register_plugin(plugin)
        self.answers, self.here = [], set()
        self.add_event_handler("message", self._answer)
        self.add_event_handler("got_online", lambda presence: self.here.add(presence["from"].bare))

    def _answer(self, message):
        reply = message.xml.find("{urn:xmpp:reply:0}reply")
        if reply is not None:
            self.answers.append((message["id"], reply.get("id")))

    async def ask(self, what, *arguments, **options):
        """Asks again after an error that says that slidge is absent. No request may be lost."""
        deadline = time.monotonic() + 6 * CEILING
        while time.monotonic() < deadline:
            try:
                return await what(*arguments, timeout=6 * CEILING, **options)
            except IqError as error:
                # Before slidge is there, and while its side-car has no stream for longer than the cluster waits.
                if error.condition not in ("remote-server-timeout", "service-unavailable"):
                    raise
                await asyncio.sleep(0.1)
        raise AssertionError("no answer")

    async def identities(self, jid):
        answer = await self.ask(self.plugin["xep_0030"].get_info, jid)
        return {(category, kind) for category, kind, _, _ in answer["disco_info"]["identities"]}

    async def commands(self, jid):
        answer = await self.ask(self.plugin["xep_0030"].get_items, jid, node=COMMANDS)
        return {node for _, node, _ in answer["disco_items"]["items"]}

    async def command(self, jid, node, *forms):
        """Goes through a command, a form a step. `None` takes what the form proposes."""
        send = self.plugin["xep_0050"].send_command
        answer = await send(jid, node, timeout=CEILING)
        for number, values in enumerate(forms, start=1):
            fields = answer["command"]["form"].get_fields()
            form = self.plugin["xep_0004"].make_form("submit")
            for name, field in fields.items():
                form.add_field(var=name, value=field["value"] if values is None else values[name])
            action = "complete" if number == len(forms) else "next"
            session = answer["command"]["sessionid"]
            answer = await send(jid, node, action=action, payload=form, sessionid=session, timeout=CEILING)
        return answer

    async def register(self, jid):
        answer = await self.command(jid, REGISTER, {"username": "slidger", "password": "any"}, {"code": "666"}, None)
        assert answer["command"]["status"] == "completed"
        assert [text for _, text in answer["command"]["notes"]] == ["Success, welcome!"]


async def test_slidge_registers_a_user_and_each_text_has_one_answer_through_kills(cluster, gateway):
    bridge, sidecar, slidge = gateway
    leader, (one, _) = await cluster.whole()
    jid = cluster.user("juliet", PASSWORD)
    user = await User(cluster, f"{jid}/balcony", PASSWORD, one).start()
    assert ("gateway", "whatsapp") in await user.identities(bridge.jid)
    assert REGISTER in await user.commands(bridge.jid)
    # What slidge refuses comes as it says it.
    with pytest.raises(IqError) as refused:
        await user.make_iq_get(queryxmlns=REGISTER, ito=bridge.jid).send(timeout=CEILING)
    assert (refused.value.condition, "adhoc" in refused.value.text) == ("bad-request", True)
    with pytest.raises(IqError) as refused:
        await user.command(bridge.jid, REGISTER, {"username": "nobody", "password": "any"})
    assert "slidger" in refused.value.text

    await user.register(bridge.jid)
    contacts = {f"{number}@{bridge.jid}" for number in (111, 222)}
    await eventually(lambda: contacts | {bridge.jid} <= user.here, "the gateway and its contacts are there")
    await eventually(lambda: user.client_roster[bridge.jid]["subscription"] == "both", "the gateway is a contact")

    def attached():
        bridges = one.status()["bridges"]
        return next(found for found in bridges if found["name"] == bridge.name)["attached"]["node"]

    sent = []
    for victim in (lambda: leader.name, attached):
        name = victim()
        for number in range(TEXTS):
            if user.ready.is_set():
                text = user.make_message(mto=f"111@{bridge.jid}", mbody=f"{name} {number}", mtype="chat")
                sent.append((text["id"], text["body"]))
                text.send()
            if number == TEXTS // 2:
                cluster.node(name).kill()
            await asyncio.sleep(0.02)
        await cluster.whole()
        await asyncio.wait_for(user.ready.wait(), CEILING)
        assert ("gateway", "whatsapp") in await user.identities(bridge.jid), "it answers again"
    # What slixmpp was given in the moment when its own stream ended it may have dropped.
    kept = {identity for identity, text in sent if text not in user.forgotten}

    def answered():
        return kept <= {text for _, text in user.answers}

    await eventually(answered, "each text is answered", within=2 * CEILING)
    identities = [identity for identity, _ in user.answers]
    texts = [text for _, text in user.answers]
    assert len(set(identities)) == len(identities), "no answer came twice"
    assert len(set(texts)) == len(texts), "no text came twice to slidge"
    assert set(texts) <= {identity for identity, _ in sent}

    # What it knows is still there: the user, and the network's contacts.
    commands = await user.commands(bridge.jid)
    assert REGISTER not in commands and CONTACTS in commands
    listed = await user.command(bridge.jid, CONTACTS, {"command": f"{CONTACTS}/contacts"})
    assert contacts <= {item["jid"] for item in listed["command"]["form"].get_items()}
    assert slidge.poll() is None and sidecar.poll() is None, "neither was restarted"
    assert (user.sessions, len(sent) > TEXTS) == (1, True)
    ledger = await eventually(cluster.ledger, "one ledger")
    assert ledger["unaccounted"] == 0
    await user.end()
