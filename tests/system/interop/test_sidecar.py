"""biboumi, an IRC gateway for XMPP servers, unmodified: plain XEP-0114 to the side-car, which keeps it in the cluster.

biboumi speaks no TLS to its server, knows one address, and ends when its stream does: on its own it could not stay in a cluster.
"""

import asyncio
import shutil
import socket
import subprocess
import time
from contextlib import contextmanager

import pytest
from slixmpp.exceptions import IqError

from components import Component
from harness import CEILING, eventually
from raw_client.protocol import stanza_error
from raw_client.stream import Stream

pytestmark = [
    pytest.mark.judge("biboumi"),
    pytest.mark.harms,
    pytest.mark.skipif(shutil.which("biboumi") is None, reason="biboumi is not installed"),
]

DISCO = "http://jabber.org/protocol/disco#info"


@contextmanager
def running(command, log):
    """A process for as long as it is needed."""
    with log.open("wb") as output:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
    try:
        yield process
    finally:
        process.terminate()
        try:
            process.wait(CEILING)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as server:
        return server.getsockname()[1]


@pytest.fixture
def gateway(cluster, tmp_path):
    """biboumi behind its side-car: its address, and both processes."""
    bridge, port = cluster.bridge(), free_port()
    secret = tmp_path / "secret"
    secret.write_text(bridge.secret)
    sidecar = [cluster.binaries / "callbridge", "--name", bridge.name, "--domain", cluster.domain]
    sidecar += ["--secret-file", secret, "--ca", cluster.ca, "--dns", cluster.dns]
    sidecar += ["--sidecar", f"127.0.0.1:{port}"]
    config = tmp_path / "biboumi.cfg"
    config.write_text(
        f"hostname={bridge.jid}\npassword={bridge.secret}\nxmpp_server_ip=127.0.0.1\nport={port}\n"
        f"admin=admin@{bridge.jid}\ndb_name={tmp_path}/biboumi.sqlite\nlog_file={tmp_path}/biboumi.out\nlog_level=0\n"
        "identd_port=0\nca_file=\npersistent_by_default=false\n"
    )
    with running(sidecar, tmp_path / "sidecar.log") as first:
        # biboumi gives up if its first connection is refused.
        asyncio.run(eventually(lambda: "waiting for the component" in (tmp_path / "sidecar.log").read_text(), "the side-car listens"))
        with running(["biboumi", config], tmp_path / "biboumi.log") as second:
            yield bridge, first, second


async def disco(asker, jid, within=1.0):
    answer = await asker.plugin["xep_0030"].get_info(jid, ifrom=f"{asker.boundjid}/d", timeout=within)
    return {(category, kind) for category, kind, _, _ in answer["disco_info"]["identities"]}


async def answering(asker, jid):
    """Asks again after an error, which is the answer until the gateway has connected. No request may be lost."""
    deadline = time.monotonic() + CEILING
    while time.monotonic() < deadline:
        try:
            return await disco(asker, jid, CEILING)
        except IqError:
            await asyncio.sleep(0.1)
    raise AssertionError(f"{jid} does not answer")


async def test_a_bridge_takes_whatever_a_node_takes(cluster, tmp_path):
    """A stanza gets longer on its way, and one that ended the bridge's stream would end the next one too."""
    bridge, node = cluster.bridge(), cluster.nodes[0]
    secret = tmp_path / "secret"
    secret.write_text(bridge.secret)
    command = [cluster.binaries / "callbridge", "--name", bridge.name, "--domain", cluster.domain]
    command += ["--secret-file", secret, "--ca", cluster.ca, "--dns", cluster.dns]
    client = await Stream.user(node, cluster.user("romeo", "correct horse"), "correct horse")

    async def answers(number, more="", content=""):
        ping = f"<ping xmlns='urn:xmpp:ping'>{content}</ping>"
        client.send(f"<iq type='get' id='{number}' to='{bridge.jid}'{more}>{ping}</iq>")
        while (answer := await client.next()).get("id") != str(number):
            pass
        return answer.get("type") == "result"

    with running(command, tmp_path / "bridge.log"):
        await eventually(lambda: attached(cluster, node, bridge), "the bridge is there")
        # As many attributes as a node takes, of which three are there already, and as many bytes.
        assert await answers(1, "".join(f" a{number}=''" for number in range(61)))
        assert await answers(2, content="x" * (262_144 - 250))
        assert await answers(3)


async def test_a_sender_that_is_no_address_costs_one_stanza_behind_the_side_car_too(cluster, tmp_path):
    bridge, port = cluster.bridge(), free_port()
    secret = tmp_path / "secret"
    secret.write_text(bridge.secret)
    command = [cluster.binaries / "callbridge", "--name", bridge.name, "--domain", cluster.domain, "--sidecar", f"127.0.0.1:{port}"]
    command += ["--secret-file", secret, "--ca", cluster.ca, "--dns", cluster.dns]
    with running(command, tmp_path / "bridge.log"):
        await eventually(lambda: attached(cluster, cluster.nodes[0], bridge), "the bridge is there")
        stream = Stream(*await asyncio.open_connection("127.0.0.1", port), obedient=True)
        stream.listen()
        await stream.open(bridge.jid)
        await stream.handshake(bridge.secret)

        async def message():
            """The side-car may ask for a confirmation at any time."""
            while (found := await stream.next()).tag.endswith("}iq"):
                stream.answer(found)
            return found

        for sender in ("r@{}/Ana&#x200b;", "r@{}/&#x202e;anA", "r@{}/&#xe000;", "a b@{}", "ann@mail.test@{}", "#a/b@{}"):
            stream.send(f"<message from='{sender.format(bridge.jid)}' to='{bridge.jid}'/>")
            assert stanza_error(await message()) == ("jid-malformed", "modify"), sender
        stream.send(f"<message from='r@{bridge.jid}/Ana 🤔' to='{bridge.jid}'/>")
        assert (await message()).get("from") == f"r@{bridge.jid}/Ana 🤔"


def attached(cluster, node, bridge):
    return next(found for found in node.status()["bridges"] if found["name"] == bridge.name)["attached"]


async def test_biboumi_is_reached_through_the_cluster_and_outlives_its_leader(cluster, gateway):
    bridge, sidecar, biboumi = gateway
    leader, (one, _) = await cluster.whole()
    asker = await Component(cluster, cluster.bridge(), one).start()
    assert await answering(asker, bridge.jid) == {("conference", "irc")}
    assert await asker.plugin["xep_0199"].ping(bridge.jid, ifrom=asker.boundjid, timeout=10) < 10

    # Whoever the side-car is connected to now and whoever leads: both are killed once, one after the other.
    def server():
        return attached(cluster, one, bridge)["node"]

    victims = {leader.name, server()}
    for name in victims:
        questions = [
            asyncio.ensure_future(asker.plugin["xep_0199"].send_ping(bridge.jid, ifrom=asker.boundjid, timeout=10))
            for _ in range(50)
        ]
        cluster.node(name).kill()
        # The asker is a plain component: what it wrote to the node that dies may be lost, unless its node lives.
        answers = await asyncio.gather(*questions, return_exceptions=True)
        if asker.streams == 1:
            assert [answer for answer in answers if isinstance(answer, BaseException)] == []
        await cluster.whole()
        await asyncio.wait_for(asker.bound.wait(), CEILING)
        assert await answering(asker, bridge.jid) == {("conference", "irc")}
    assert biboumi.poll() is None and sidecar.poll() is None, "neither was restarted"
    await asker.end()


async def test_what_is_asked_while_biboumi_is_away_is_answered_by_its_next_process(cluster, gateway, tmp_path):
    bridge, _, biboumi = gateway
    _, (one, _) = await cluster.whole()
    asker = await Component(cluster, cluster.bridge(), one).start()
    await answering(asker, bridge.jid)
    biboumi.kill()
    biboumi.wait()
    question = asker.plugin["xep_0199"].send_ping(bridge.jid, ifrom=asker.boundjid, timeout=10)
    await asker.plugin["xep_0199"].ping(asker.domain, ifrom=asker.boundjid, timeout=10)
    with running(["biboumi", tmp_path / "biboumi.cfg"], tmp_path / "biboumi-2.log"):
        assert (await question)["type"] == "result"
    await asker.end()


def test_the_sidecar_answers_a_malformed_header_with_a_header_and_the_error(cluster, tmp_path):
    bridge, port, log = cluster.bridge(), free_port(), tmp_path / "sidecar.log"
    (secret := tmp_path / "secret").write_text(bridge.secret)
    command = [cluster.binaries / "callbridge", "--name", bridge.name, "--domain", cluster.domain, "--secret-file", secret]
    command += ["--ca", cluster.ca, "--dns", cluster.dns, "--sidecar", f"127.0.0.1:{port}"]

    with running(command, log):
        asyncio.run(eventually(lambda: "waiting for the component" in log.read_text(), "the sidecar listens"))
        with socket.create_connection(("127.0.0.1", port), CEILING) as component:
            component.sendall(b"<handshake/>")
            before, found, _ = component.makefile("rb").read().partition(b"<stream:error>")
    assert found and b"<stream:stream " in before
