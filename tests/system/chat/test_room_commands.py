"""`xmpp room create`, `set` and `show` beside real occupants."""

import pytest
from slixmpp.exceptions import PresenceError

from harness import Cluster, eventually
from test_rooms import PASSWORD, Occupant, end, occupants

pytestmark = pytest.mark.judge("slixmpp")


async def test_an_administrator_makes_a_room_and_changes_it_under_its_occupants(cluster: Cluster, rooms: str) -> None:
    room, (first, second, _) = f"board@{rooms}", cluster.nodes
    ann, bob = [await Occupant(cluster, f"{cluster.user(name, PASSWORD)}/r", PASSWORD, second).start() for name in ("ann", "bob")]
    first.xmpp("room", "create", "Board", "--members-only", "--owner", f"Ann@{cluster.domain}.")
    own, *_ = await ann.enter(room)
    assert own["muc"]["affiliation"] == "owner"
    with pytest.raises(PresenceError, match="registration-required"):
        await bob.enter(room)
    with pytest.raises(ValueError, match="already"):
        first.xmpp("room", "create", "board")
    first.xmpp("room", "set", "board", "--members-only=false", "--outcast", ann.boundjid.bare)
    await eventually(lambda: ann.left == [("ann", {110, 301})], "ann is banned")
    await bob.enter(room)
    await end(ann, bob)


async def test_no_text_of_an_occupant_steers_the_terminal(cluster: Cluster, rooms: str) -> None:
    text = "a\nforged\x9b7m\u202e"
    (ann,) = await occupants(cluster, f"hall@{rooms}", ["ann"], roomname=text, roomdesc=text)
    for words in (["list"], ["show", "hall"]):
        shown = cluster.nodes[0].printed("room", *words)
        assert "forged" in shown and not any(part in shown for part in ("\nforged", "\x9b", "\u202e")), shown
    await end(ann)
