"""slidge with the privileges of a gateway (XEP-0356), behind the side-car, before and after its restart."""

import asyncio
from pathlib import Path
from xml.etree.ElementTree import Element

import pytest

import foreign
from harness import CEILING, Cluster, Stream, eventually
from raw_client.protocol import iq, shown
from test_sidecar import free_port, running
from test_slidge import FOLDER, PASSWORD, User

pytestmark = pytest.mark.judge("slidge")

CLUSTER_SIZE = 1


@pytest.fixture(scope="module")
def program() -> tuple[Path, Path]:
    """slidge is fetched before the clock of a test runs."""
    return foreign.slidge(FOLDER)


class Laptop:
    """A second client, which approves no request and only watches."""

    def __init__(self, stream: Stream, jid: str) -> None:
        self.stream, self.jid = stream, jid
        self.inbox: list[Element] = []

    async def until(self, path: str, payload: str = "", kind: str = "get") -> None:
        """Waits for a stanza in which the path finds something, and repeats a request meanwhile."""
        deadline = asyncio.get_running_loop().time() + 12 * CEILING
        while not any(it.find(path) is not None for it in self.inbox):
            assert asyncio.get_running_loop().time() < deadline, f"no {path} in {shown(*self.inbox[-20:])}"
            if payload:
                self.stream.send(iq(kind, "request", payload))
            self.inbox += await self.stream.fence(self.jid, self.jid.partition("@")[2])
            await asyncio.sleep(0.05)


def items(node: str) -> str:
    return f"<pubsub xmlns='http://jabber.org/protocol/pubsub'><items node='{node}'/></pubsub>"


async def test_slidge_fills_roster_bookmarks_markers_and_archive(cluster: Cluster, program: tuple[Path, Path], tmp_path: Path) -> None:
    node, (python, network), port = cluster.nodes[0], program, free_port()
    node.printed("chat enable --without push")
    jid, bridge = cluster.user("juliet", PASSWORD), cluster.bridge()
    node.printed("bridge set --gateway", bridge.name)
    assert "Gateway" in node.printed("bridge show", bridge.name)

    (tmp_path / "secret").write_text(bridge.secret)
    sidecar = [cluster.binaries / "callbridge", "--name", bridge.name, "--domain", cluster.domain, "--ca", cluster.ca]
    sidecar += ["--secret-file", tmp_path / "secret", "--dns", cluster.dns, "--sidecar", f"127.0.0.1:{port}"]
    slidge = ["env", "-C", network, f"PYTHONPATH={network}:{FOLDER.parent}", "PYTHONDONTWRITEBYTECODE=1", python, "-m", "slidge"]
    slidge += ["--legacy-module", "other_app", "--jid", bridge.jid, "--secret", bridge.secret, "--home-dir", tmp_path]
    slidge += ["--server", "127.0.0.1", "--port", str(port), "--user-jid-validator", jid]

    laptop = Laptop(await Stream.user(node, jid, PASSWORD, "laptop"), jid)
    laptop.stream.send(iq("set", "carbons", "<enable xmlns='urn:xmpp:carbons:2'/>") + "<presence/>")
    phone = await User(cluster, f"{jid}/phone", PASSWORD, node).start()
    phone.auto_authorize, phone.auto_subscribe = None, False

    async def acts_for_the_user(contact: str) -> None:
        await laptop.until(f".[@from='{bridge.jid}']/{{*}}status[.='Success!']")
        phone.send_message(f"{contact}@{bridge.jid}", contact, mtype="chat")

        await laptop.until(f"{{*}}sent//{{*}}body[.='elsewhere: {contact}']")
        await laptop.until(f"{{*}}result//{{*}}body[.='elsewhere: {contact}']", "<query xmlns='urn:xmpp:mam:2'/>", "set")
        await laptop.until(f".//{{*}}item[@jid='{contact}@{bridge.jid}'][@subscription='both']", "<query xmlns='jabber:iq:roster'/>")
        await laptop.until(f".//{{*}}item[@id='aaa@{bridge.jid}']/{{*}}conference", items("urn:xmpp:bookmarks:1"))
        await laptop.until(f".//{{*}}item//{{*}}stanza-id[@id='read-{contact}']", items("urn:xmpp:mds:displayed:0"))

    with running(sidecar, tmp_path / "sidecar.log"):
        with running(slidge, tmp_path / "first.log"):
            await eventually(lambda: "successfully started" in (tmp_path / "first.log").read_text(), "slidge runs", within=12 * CEILING)
            await phone.register(bridge.jid)
            await acts_for_the_user("111")

        await laptop.stream.fence(jid, cluster.domain)
        laptop.inbox.clear()
        with running(slidge, tmp_path / "second.log"):
            await acts_for_the_user("222")

    laptop.stream.abort()
    await phone.end()
