"""The steps of docs/how-to/jitsi.md on three nodes, with HAProxy and the file that `xmpp jitsi haproxy` prints. Raw streams stand in for Jitsi."""

import asyncio
import json
import os
import signal
import socket
import subprocess
import xml.etree.ElementTree as ET
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest
from websockets.asyncio.client import connect

import ports
from harness import CEILING, SASL, TOLERANT, Authority, Ended, Harness, Stream, client_header, eventually, need, trusting, wait_until

pytestmark = [pytest.mark.harms, pytest.mark.judge("HAProxy")]

#: As an editor on Windows saves it.
ENV = "\ufeff" + "\r\n".join([
    "# Our conferences",
    "HTTPS_PORT=8443",
    "PUBLIC_URL=https://meet.example.test:${HTTPS_PORT}",
    "export JICOFO_AUTH_PASSWORD='pa$$ #one'",
    'JVB_AUTH_PASSWORD="two-${HTTPS_PORT}" # of all videobridges',
    "XMPP_MUC_MODULES=presence_identity",
    "",
])
PASSWORDS = {"focus": "pa$$ #one", "jvb": "two-8443"}
BREWERY = "jvbbrewery@internal-muc.meet.jitsi"
NAMES = ["xmpp1", "xmpp2", "xmpp3"]


class Site:
    """Three nodes and a proxy. They have the usual ports, so each has an address of its own on loopback."""

    def __init__(self, harness: Harness, stack: ExitStack) -> None:
        self.directory, self.binaries, self.stack = harness.directory, harness.binaries, stack
        net = ports.subnet(harness.port)
        self.addresses = {name: f"{net}.{host}" for host, name in enumerate(NAMES, 30)}
        self.proxy = f"{net}.100"
        self.authority = Authority(self.directory)
        self.processes: dict[str, subprocess.Popen] = {}

    def xmpp(self, name: str, line: str, *, code: int = 0, given: str = "") -> str:
        command = [self.binaries / "xmpp", "--node", self.directory / name, *line.split()]
        done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=3 * CEILING)
        told = done.stdout + done.stderr
        assert done.returncode == code, f"xmpp {line}: {told}"
        assert not any(password in told for password in PASSWORDS.values())
        return done.stdout or done.stderr

    def run(self, name: str, *command: str | Path) -> None:
        with (self.directory / f"{name}.log").open("ab") as log:
            process = self.stack.enter_context(subprocess.Popen(command, stdout=log, stderr=log))
        self.stack.callback(process.kill)
        self.processes[name] = process

    def start(self, name: str) -> None:
        if former := self.processes.get(name):
            former.terminate()
            former.wait(CEILING)
        self.run(name, self.binaries / "xmpp-node", "--config", self.directory / name / "node.toml")

    def ready(self, name: str) -> None:
        wait_until(lambda: self.xmpp(name, "status"), f"{name} is ready")

    def findings(self, name: str) -> set[str]:
        """The codes of what the doctor finds. It asks no DNS server but a closed port of this site."""
        command = [self.binaries / "xmpp", "--node", self.directory / name, "-o", "json", "doctor", "--dns", self.proxy]
        return {it["code"] for it in json.loads(subprocess.run(command, capture_output=True, timeout=3 * CEILING).stdout)["findings"]}

    async def log_in(self, user: str, password: str) -> tuple[Stream, bool]:
        """A stream through the proxy by STARTTLS, as Jitsi's programs open it, and whether the password was right."""
        reader, writer = await asyncio.open_connection(self.proxy, 5222)
        writer.write(client_header("auth.meet.jitsi").encode())
        await reader.readuntil(b"</stream:features>")
        writer.write(b"<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>")
        await reader.readuntil(b"/>")
        await writer.start_tls(trusting(self.authority.certificate), server_hostname="example.test")
        stream = Stream(reader, writer, True)
        stream.domain = "auth.meet.jitsi"
        stream.listen()
        await stream.begin()
        accepted = (await stream.scram(user, password)).tag == f"{{{SASL}}}success"
        if accepted:
            await stream.begin()
        return stream, accepted


@pytest.fixture
def site(harness: Harness) -> Iterator[Site]:
    """A cluster as docs/getting-started/by-hand.md makes it. The last member is not yet prepared for Jitsi."""
    need("haproxy")
    with ExitStack() as stack:
        made = Site(harness, stack)
        certificate, key = made.authority.issue("node", "DNS:example.test")
        for name, address in made.addresses.items():
            for line in (f"domain example.test --name {name}", f"listen {address}", f"certs {key} {certificate}", "cluster enable"):
                made.xmpp(name, line)
            with (made.directory / name / "node.toml").open("a") as file:
                file.write(f'\n[web]\nlisten = "off"\n{TOLERANT}\n')
            if name != NAMES[-1]:
                made.xmpp(name, "jitsi listen 127.0.0.1")
            made.start(name)
        for name in NAMES:
            wait_until(lambda name=name: made.xmpp(name, "status", code=1), f"{name} answers")
            made.xmpp(name, "cluster initialize" if name == NAMES[0] else f"cluster join {made.addresses[NAMES[0]]}")
        for name in NAMES:
            wait_until(lambda name=name: made.xmpp(name, "status"), f"{name} is ready")
        yield made


async def guest_logs_in(proxy: str) -> bool:
    """As a browser behind Jitsi's nginx."""
    url = f"ws://{proxy}:5280/xmpp-websocket?prefix=&room=tea"
    async with connect(url, subprotocols=["xmpp"], additional_headers={"X-Forwarded-For": "192.0.2.9"}, proxy=None) as browser:
        await browser.send("<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='meet.jitsi' version='1.0'/>")
        for _ in ("open", "features"):
            await browser.recv()
        await browser.send(f"<auth xmlns='{SASL}' mechanism='ANONYMOUS'/>")
        return ET.fromstring(await browser.recv()).tag == f"{{{SASL}}}success"


async def announced(site: Site, user: str, nick: str) -> tuple[Stream, str]:
    """A program in the room of the videobridges, and what resumes its session."""
    stream, accepted = await site.log_in(user, PASSWORDS[user])
    assert accepted
    await stream.bind(nick)
    session = await stream.enable()
    stream.send(f"<presence to='{BREWERY}/{nick}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    assert (await stream.next()).get("type") is None
    return stream, session


async def is_open(stream: Stream) -> bool:
    """Whether a node answers on a stream before HAProxy closes it."""
    with suppress(Ended):
        return not stream.listening.done() and await stream.fence(stream.jid, "auth.meet.jitsi") is not None
    return False


async def reconnected(site: Site, user: str) -> Stream:
    """Tries again as Jitsi's programs do: HAProxy closes new connections while the other nodes elect a leader."""
    async with asyncio.timeout(2 * CEILING):
        while True:
            with suppress(asyncio.IncompleteReadError, ConnectionError):
                return (await site.log_in(user, PASSWORDS[user]))[0]


async def programs_outlive_a_silent_node(site: Site) -> None:
    # HAProxy gives each node one of them, or xmpp1 two if another node was not ready at its first check.
    programs = [(user, *await announced(site, user, nick)) for user, nick in [("focus", "focus"), ("jvb", "one"), ("jvb", "two")]]
    for _ in NAMES:
        assert await guest_logs_in(site.proxy)
    await eventually(lambda: site.xmpp("xmpp2", "jitsi status").count("Videobridge : ") == 2, "both videobridges are shown")
    os.kill(site.processes["xmpp1"].pid, signal.SIGSTOP)
    await eventually(lambda: any(stream.listening.done() for _, stream, _ in programs), "HAProxy closes a connection", 2 * CEILING)
    for user, old, session in programs:
        if not await is_open(old):
            stream = await reconnected(site, user)
            assert (await stream.resume(session, old.handled)).tag.endswith("}resumed")
    for _ in NAMES:
        assert await guest_logs_in(site.proxy)
    status = json.loads(await eventually(lambda: site.xmpp("xmpp2", "-o json jitsi status"), "all programs are connected"))["status"]
    assert [(it["connected"], it["seen_by_focus"]) for it in status["videobridges"]] == [(True, True)] * 2
    # Jitsi's short resumption timeout needs no key that would also apply to phones.
    assert "detach_timeout" not in (site.directory / "xmpp2" / "node.toml").read_text()
    stream = await reconnected(site, "jvb")
    await stream.bind("three")
    stream.send("<enable xmlns='urn:xmpp:sm:3' resume='true'/>")
    assert (await stream.next()).get("max") == "60"
    stream.send("</stream:stream>")


async def test_jitsi_moves_to_a_cluster_and_outlives_a_silent_node(site: Site) -> None:
    refusal = site.xmpp("xmpp1", "jitsi setup --env -", given=ENV + "XMPP_MODULES=our_door", code=2)
    assert "line 7: XMPP_MODULES: this server has no module our_door" in refusal
    assert "Nothing was changed" in site.xmpp("xmpp1", "jitsi setup --env - --dry-run", given=ENV)
    assert "not set up" in site.xmpp("xmpp1", "jitsi status", code=1)

    early = site.xmpp("xmpp1", "jitsi setup --env -", given=ENV, code=1)
    assert "Success" not in early and f"xmpp3 is unreachable from this host at {site.addresses['xmpp3']}:5280" in early
    wait_until(lambda: {"jitsi_port_missing", "jicofo_missing", "videobridge_missing"} <= site.findings("xmpp3"), "the doctor names all")
    site.xmpp("xmpp3", "jitsi listen 127.0.0.1")
    site.start("xmpp3")
    site.ready("xmpp3")
    assert "Success" in site.xmpp("xmpp1", "jitsi setup --env -", given=ENV)

    configuration = site.directory / "haproxy.cfg"
    # Fewer connections, since the tests may open few files.
    configuration.write_text(site.xmpp("xmpp1", f"jitsi haproxy --bind {site.proxy}").replace("maxconn 9000", "maxconn 100"))
    site.run("haproxy", "haproxy", "-db", "-f", configuration)
    wait_until(lambda: socket.create_connection((site.proxy, 5280)).close() is None, "HAProxy listens")
    await programs_outlive_a_silent_node(site)

    await site.log_in("jvb", "of another installation")
    refusals = [it["cause"] for name in NAMES[1:] for it in json.loads(site.xmpp(name, "-o json status")).get("client_refusals", [])]
    assert "jitsi_password" in refusals

    assert "--yes" in site.xmpp("xmpp2", "jitsi remove", code=2)
    site.xmpp("xmpp2", "jitsi remove --yes")
    assert "meet.jitsi" not in site.xmpp("xmpp2", "domain list")
