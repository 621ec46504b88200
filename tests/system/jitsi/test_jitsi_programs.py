"""What jicofo sees in its breweries when the connection or the node of another program fails. Raw streams stand in for the programs."""

import asyncio
from collections.abc import Iterator
from contextlib import nullcontext

import pytest

from conftest import binaries
from hosts import Host
from internet import Internet
from person import Person
from raw_client.protocol import SM, Element, shown
from sites import PASSWORD, Ours

AUTH, BREWERIES = "auth.meet.jitsi", "internal-muc.meet.jitsi"
MUC = "http://jabber.org/protocol/muc"
ENV = "ENABLE_RECORDING=1\n" + "".join(
    f"{name}_PASSWORD='{PASSWORD}'\n" for name in ("JICOFO_AUTH", "JVB_AUTH", "JIBRI_XMPP", "JIBRI_RECORDER")
)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ours]:
    with Internet.closed(tmp_path_factory.mktemp("net")) as internet:
        made = Ours(internet, binaries(), "ours.test")
        # It warns of the missing ports for HAProxy, which these tests do not use.
        made.run("jitsi", "setup", "--env", "-", given=ENV)
        yield made


@pytest.fixture
def ours(cluster: Ours) -> Iterator[Ours]:
    yield cluster
    cluster.whole()


async def program(ours: Ours, user: str, room: str, at: Host) -> tuple[Person, Element]:
    """A program in a brewery, and the answer to its request for a resumable session."""
    stream = await Person.authenticated(ours, f"{user}@{AUTH}", at)
    await stream.bind()
    stream.send(f"<enable xmlns='{SM}' resume='true'/>")
    answer = await stream.next()
    stream.send(f"<presence to='{room}/{user}'><x xmlns='{MUC}'/></presence>")
    await stream.presence_of(f"{room}/{user}")
    return stream, answer


@pytest.mark.parametrize("fault", ["connection", "kill", "stop", "silence"])
async def test_jibri_leaves_at_once_so_that_another_one_continues(ours: Ours, fault: str) -> None:
    room, (here, there, _) = f"jibri-{fault}@{BREWERIES}", ours.hosts
    jicofo, _ = await program(ours, "focus", room, here)
    jibri, answer = await program(ours, "jibri", room, there)
    assert answer.tag == f"{{{SM}}}failed", shown(answer)
    await jicofo.presence_of(f"{room}/jibri")

    with ours.internet.cut([there]) if fault == "silence" else nullcontext():
        match fault:
            case "connection":
                jibri.abort()
            case "kill":
                ours.kill(there)
            case "stop":
                await asyncio.to_thread(ours.restart, there)
        # A resumable session would stay for at least 15 s.
        await jicofo.expect(f".[@from='{room}/jibri'][@type='unavailable']", "presence", within=10)


async def test_a_videobridge_gets_15_s_after_its_own_crash_and_more_after_that_of_its_node(ours: Ours) -> None:
    (here, there, _), rooms = ours.hosts, [f"jvb-{name}@{BREWERIES}" for name in ("crashed", "orphaned")]
    watchers = [(await program(ours, "focus", room, here))[0] for room in rooms]
    orphaned, answer = await program(ours, "jvb", rooms[1], there)
    crashed, _ = await program(ours, "jvb", rooms[0], here)
    assert answer.get("max") == "60", "Smack gives its session up after this time"

    ours.kill(there)
    await watchers[0].ping(AUTH)
    await asyncio.sleep(2)
    crashed.abort()
    await watchers[0].expect(f".[@from='{rooms[0]}/jvb'][@type='unavailable']", "presence", within=30)

    assert not await watchers[1].has(".[@type='unavailable']")
    again = await Person.authenticated(ours, f"jvb@{AUTH}", here)
    assert (await again.resume(answer.get("id"), orphaned.handled)).tag == f"{{{SM}}}resumed"
