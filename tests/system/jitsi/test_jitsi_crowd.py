"""A large conference is admitted, moved to breakout rooms and ended, while another one measures how long it has to wait.

`XMPP_CONFERENCE_SIZE` is the number of participants, by default 500. Run as a program, this file is the focus and the other conference, so
that the work of the crowd's clients delays neither. It answers each line with the longest round trip since the last one.
"""

import asyncio
import os
import resource
import sys
import time
from collections import Counter
from collections.abc import Awaitable
from contextlib import suppress
from pathlib import Path

import pytest

from harness import LOOK, PYTHON, Cluster, Node
from meeting import MUC, ROOMS, Party, admin, codes, hang_up, installation, moderator
from raw_client.protocol import condition

SIZE = int(os.environ.get("XMPP_CONFERENCE_SIZE", "500"))
BREAKOUT_ROOMS = 20
ROOM = f"crowd@{MUC}"
#: Seconds that one step may take.
TIMEOUT = 600
#: Seconds between the actions of a participant of the other conference. A faster guest would measure its own throttling.
PAUSE = 1
#: Nobody may lose its connection with the default timing.
CLUSTER_SETTINGS = []


class Listener(Party):
    """Parses only what is about itself."""

    def __init__(self, cluster: Cluster, nick: str) -> None:
        super().__init__(cluster)
        self.nick, self.timeout = nick, TIMEOUT

    def receive(self, text: str) -> None:
        if text.startswith("<presence"):
            is_wanted = "'110'" in text or '"110"' in text or "<error" in text or "<destroy" in text
        else:
            is_wanted = len(text) < 2000 and (text.startswith("<iq") or "<invite" in text or "move-to-room" in text)
        if is_wanted:
            super().receive(text)

    async def knock(self) -> None:
        self.lobby = (await self.enter(ROOM, self.nick)).findtext(".//{*}lobbyroom")
        assert "110" in codes(await self.enter(self.lobby, self.nick))

    async def come_in(self) -> None:
        await self.take(lambda it: it.find(".//{*}invite") is not None)
        assert "110" in codes(await self.enter(ROOM, self.nick))
        await self.leave(self.lobby, self.nick)

    async def change_room(self) -> None:
        self.room = (await self.notice("breakout"))["roomJid"]
        await self.leave(ROOM, self.nick, "switch_room")
        await self.join(self.room, self.nick)


@pytest.mark.slow
@pytest.mark.harms
@pytest.mark.ceiling(3 * TIMEOUT)
async def test_a_large_conference_is_admitted_moved_and_ended_beside_another(cluster: Cluster) -> None:
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    await cluster.whole()
    nodes, pipe, priority = cluster.nodes, asyncio.subprocess.PIPE, os.nice(0)
    command = *PYTHON, __file__, cluster.directory, cluster.binaries, str(cluster.port)
    other = await asyncio.create_subprocess_exec(*command, stdin=pipe, stdout=pipe)
    try:
        assert await other.stdout.readline() == b"ready\n"
        # Real browsers take no CPU time from the nodes.
        os.nice(19)
        crowd, began = [Listener(cluster, f"p{count}") for count in range(SIZE)], time.monotonic()

        async def report(phase: str) -> None:
            nonlocal began
            await asyncio.gather(*(party.fence() for party in crowd))
            other.stdin.write(b"\n")
            longest, trips = (await other.stdout.readline()).split()
            took = f"{SIZE} people: {phase:12} took {time.monotonic() - began:5.1f} s"
            print(f"{took}; the other conference waited at most {int(longest):4} ms in {int(trips)} round trips")
            began = time.monotonic()

        def places() -> Counter[str]:
            (found,) = [it for it in admin(cluster, "show_jitsi")["conferences"] if it["jid"] == ROOM]
            return Counter("lobby" if it["waiting"] else it.get("breakout_room", "main") for it in found["participants"])

        ann = await Party(cluster).start()
        ann.timeout = TIMEOUT
        await moderator(ann, ROOM, "ann")
        await ann.open_lobby(ROOM)
        for count in range(BREAKOUT_ROOMS):
            ann.breakout("add", subject=f"Room {count}")
        update = await ann.notice("breakout", lambda it: it["roomCounter"] == BREAKOUT_ROOMS)
        rooms = [it for it in update["rooms"].values() if not it.get("isMainRoom")]
        for count, party in enumerate(crowd):
            await party.start(nodes[count % len(nodes)])
        await report("log in")

        await asyncio.gather(*(party.knock() for party in crowd))
        assert condition(await ann.enter(crowd[0].lobby, "ann")) is None
        await report("knock")
        assert places() == {"main": 1, "lobby": SIZE}

        invitations = "".join(f"<invite to='{party.jid}'/>" for party in crowd)
        ann.send(f"<message to='{ROOM}'><x xmlns='{ROOMS}#user'>{invitations}</x></message>")
        await asyncio.gather(*(party.come_in() for party in crowd))
        await report("admit all")
        assert places() == {"main": SIZE + 1}

        wanted = [rooms[count % BREAKOUT_ROOMS] for count in range(SIZE)]
        for party, room in zip(crowd, wanted, strict=True):
            ann.breakout("move-to-room", participantJid=party.jid, roomJid=room["jid"])
        await asyncio.gather(*(party.change_room() for party in crowd))
        await report("move all")
        assert [party.room for party in crowd] == [room["jid"] for room in wanted]
        assert places() == Counter(["main", *(room["name"] for room in wanted)])

        ann.command("endconference", "<end_conference/>")
        await asyncio.gather(ann.destroyed(ROOM), *(party.destroyed(party.room) for party in crowd))
        await report("end for all")
        assert [it["name"] for it in admin(cluster, "show_jitsi")["conferences"]] == ["other"]
        assert sum(party.resumptions for party in (ann, *crowd)) == 0, "nobody has lost its connection"
    finally:
        with suppress(PermissionError):
            os.setpriority(os.PRIO_PROCESS, 0, priority)
        hang_up()
        other.stdin.close()
        assert await other.wait() == 0


async def measure(cluster: Cluster) -> None:
    """One participant at each node sends a message to the room and waits for its echo, leaves, and enters again."""
    room, waits = f"other@{MUC}", []

    async def enter(node: Node) -> Party:
        party = await Party(cluster).start(node)
        party.timeout = TIMEOUT
        await party.join(room, node.name)
        return party

    async def timed(answer: Awaitable[object]) -> None:
        began = time.monotonic()
        await answer
        waits.append(time.monotonic() - began)
        await asyncio.sleep(PAUSE)

    async def trip(party: Party) -> None:
        name = f"{party.at}-{next(party.ids)}"
        party.inbox.clear()
        party.send(f"<message type='groupchat' id='{name}' to='{room}'><body>?</body></message>")
        await timed(party.take(lambda it: it.get("id") == name and condition(it) is None))
        await timed(party.leave(room, party.at))
        party.inbox.clear()
        party.send(f"<presence to='{room}/{party.at}'><x xmlns='{ROOMS}'><history maxstanzas='0'/></x></presence>")
        await timed(party.take(lambda it: "110" in codes(it)))

    async with installation(cluster) as focus:
        parties = [await enter(node) for node in cluster.nodes]
        print("ready", flush=True)
        while True:
            line = asyncio.create_task(asyncio.to_thread(sys.stdin.readline))
            while not (await asyncio.wait([line], timeout=LOOK))[0] or not waits:
                await asyncio.gather(*map(trip, parties))
                focus.inbox.clear()
            if not line.result():
                break
            print(round(1000 * max(waits)), len(waits), flush=True)
            waits.clear()
        assert sum(party.resumptions for party in (focus, *parties)) == 0


if __name__ == "__main__":
    asyncio.run(measure(Cluster(Path(sys.argv[1]), Path(sys.argv[2]), int(sys.argv[3]))))
