"""Commands that take over or remove something say who keeps access and what is lost."""

import re
from pathlib import Path

import pytest

from admin_api import PASSWORD, call
from application_api import BackEnd
from harness import DOMAIN, Cluster, Node, Stream, eventually

CLUSTER_SIZE = 1
ROOMS, FEEDS = f"conference.{DOMAIN}", f"pubsub.{DOMAIN}"
MUC, PUBSUB = "http://jabber.org/protocol/muc", "http://jabber.org/protocol/pubsub"


@pytest.fixture(scope="module")
def node(shared_cluster: Cluster) -> Node:
    node = shared_cluster.nodes[0]
    node.printed("room serve")
    node.printed("chat enable --with pubsub")
    return node


def said(node: Node, line: str, *arguments: object, given: str = "") -> str:
    """Both outputs of a command that must succeed."""
    done = node.run(node.binaries / "xmpp", "--socket", node.socket, *line.split(), *arguments, given=given)
    assert done.returncode == 0, done.stderr
    return done.stdout + done.stderr


async def online(node: Node, name: str) -> Stream:
    call(node, "put_user", name=name, password=PASSWORD)
    return await Stream.user(node, f"{name}@{DOMAIN}", PASSWORD)


async def change(stream: Stream, payload: str, to: str) -> None:
    stream.send(f"<iq type='set' id='change' to='{to}'>{payload}</iq>")
    while (answer := await stream.next()).get("id") != "change":
        pass
    assert answer.get("type") == "result"


async def test_a_takeover_names_the_creator_and_keeps_the_room(node: Node) -> None:
    eve = await online(node, "eve")
    eve.send(f"<presence to='board@{ROOMS}/eve'><x xmlns='{MUC}'/></presence>")
    await change(eve, f"<query xmlns='{MUC}#owner'><x xmlns='jabber:x:data' type='submit'/></query>", f"board@{ROOMS}")
    await change(eve, f"<pubsub xmlns='{PUBSUB}'><create node='pay'/></pubsub>", FEEDS)

    first = said(node, "room set board --private")
    assert "makes the room persistent" in first and f"eve@{DOMAIN} (owner)" in first
    for line in "group add Board --room board", "pubsub set pay --access whitelist --yes":
        assert f"eve@{DOMAIN} (owner)" in said(node, line), line
    assert node.xmpp("room", "show", "board")["settings"]["persistent"]
    assert "Warning" not in said(node, "room set board --title Board")

    await change(eve, f"<query xmlns='{MUC}#owner'><destroy/></query>", f"board@{ROOMS}")
    await eventually(lambda: re.search(r"owner has destroyed a room.*eve@", node.log.read_text()), "the log names the owner")


async def test_adding_and_removing_a_user_name_what_the_name_has(node: Node) -> None:
    kim = await online(node, "kim")
    node.printed(f"room add hall --owner kim@{DOMAIN}")
    node.printed("pubsub add news --publisher kim")
    await change(kim, f"<pubsub xmlns='{PUBSUB}'><publish node='news'><item id='rules'><p xmlns='urn:p'/></item></publish></pubsub>", FEEDS)

    assert '"rules"' in said(node, "user show kim")
    removal = said(node, "user remove kim --yes")
    assert 'loses the item "rules"' in removal and f"hall@{ROOMS} loses its only owner" in removal

    node.printed(f"room set hall --member lee@{DOMAIN}")
    assert f"member of the room hall@{ROOMS}" in said(node, "user invite lee")


async def test_a_node_with_a_line_break_in_its_name_can_be_managed(node: Node) -> None:
    sam = await online(node, "sam")
    await change(sam, f"<pubsub xmlns='{PUBSUB}'><create node='a&#10;b'/></pubsub>", FEEDS)

    assert '"a\\nb"' in said(node, "pubsub list")
    said(node, "pubsub publish", "a\nb", "-", given="<?xml version='1.0'?>\n<p xmlns='urn:p'/>")
    said(node, "pubsub remove --yes", "a\nb")
    with pytest.raises(ValueError, match="control characters"):
        node.printed("pubsub add", "a\nb")


def test_retiring_a_token_names_the_links_and_how_to_end_them(node: Node) -> None:
    BackEnd.add(node, "shop", scopes=["users"]).ask("invite_user", name="guest")

    assert "xmpp app retire shop --end-links" in said(node, "app retire shop")
    assert f"guest@{DOMAIN}" in said(node, "app retire shop --end-links")
    assert f"guest@{DOMAIN}" not in said(node, "user invitation list")


def test_an_announcement_to_a_group_without_members_succeeds(node: Node) -> None:
    assert "Warning: --group" in said(node, "announce Hi --online --group Night")


def test_a_read_only_room_survives_an_export(node: Node, tmp_path: Path) -> None:
    def is_read_only() -> bool:
        return node.xmpp("room", "show", "notices")["settings"]["read_only"]

    node.printed("room add notices --private --read-only")
    node.printed("data export", tmp_path / "first")
    node.printed("room remove notices --yes")
    # The import skips the rooms and nodes of other tests, which still exist.
    node.run(node.binaries / "xmpp", "--socket", node.socket, "data", "import", "--yes", tmp_path / "first")
    assert is_read_only()

    node.printed("room set notices --read-only=false")
    assert not is_read_only()


async def test_the_reactions_of_a_read_only_room_survive_an_export(node: Node, tmp_path: Path) -> None:
    room = f"bulletin@{ROOMS}"
    reaction = "<reactions xmlns='urn:xmpp:reactions:0' id='news'><reaction>🎉</reaction></reactions>"

    def import_again() -> None:
        # The import skips the rooms and nodes of other tests, which still exist.
        node.run(node.binaries / "xmpp", "--socket", node.socket, "data", "import", "--yes", "--include-erased", tmp_path / "export")

    async def passes(content: str) -> bool:
        ida.send(f"<message to='{room}' type='groupchat' id='said'>{content}</message>")
        while (answer := await ida.next()).get("id") != "said":
            pass
        return answer.get("type") == "groupchat"

    node.printed("room add bulletin --read-only --read-only-reactions")
    node.printed("data export", tmp_path / "export")
    node.printed("room remove bulletin --yes")
    import_again()
    assert "read-only-reactions = true" in node.printed("room show bulletin")

    ida = await online(node, "ida")
    ida.send(f"<presence to='{room}/ida'><x xmlns='{MUC}'/></presence>")
    assert await passes(reaction)
    assert not await passes(f"{reaction}<body>Buy now</body>")

    node.printed("room set bulletin --read-only-reactions=false")
    import_again()
    assert not await passes(reaction)
