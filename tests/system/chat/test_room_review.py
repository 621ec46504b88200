"""An administrator reviews who has rights in rooms, such as the members that they have collected at level 6."""

import socket
from contextlib import closing

from harness import CEILING, DOMAIN, Harness, wait_until
from installation import Installation
from raw_client.blocking import Connection
from raw_client.protocol import trusting
from recorded import released_installation
from release_0_4 import Level6Cluster

ROOMS = f"conference.{DOMAIN}"
PASSWORD = "correct horse"


def register(node: Installation, name: str, rooms: list[str]) -> None:
    (node.directory.parent / "password").write_text(PASSWORD)
    node.printed(f"user add {name} --password-file password")

    with closing(Connection(socket.create_connection(("127.0.0.1", 5222 + node.port_offset)), DOMAIN, CEILING)) as client:
        client.start_tls(trusting(node.directory / "domain-ca.crt"))
        client.begin()
        client.scram(name, PASSWORD)
        client.bind()
        for room in rooms:
            client.set(f"<query xmlns='jabber:iq:register'><username>{name}</username></query>", f"{room}@{ROOMS}")


def test_an_administrator_reviews_members_and_turns_archives_off(harness: Harness, port_offset: int) -> None:
    ann, bob, cyd = (f"{name}@{DOMAIN}" for name in ("ann", "bob", "cyd"))
    with released_installation(Level6Cluster, harness, port_offset) as node:
        node.printed(f"room add hall --member {cyd} --members-only=false")
        node.printed("room add yard")
        register(node, "ann", ["hall", "yard"])
        register(node, "bob", ["hall"])

        assert "level 7" in node.run("room set hall --archived=false").stderr
        node.printed(f"room service set {ROOMS} --moderated")
        wait_until(lambda: node.printed("cluster level raise --yes"), "the level rises")

        assert node.shown("room review") == {f"hall@{ROOMS}": [ann, bob], f"yard@{ROOMS}": [ann]}
        assert f"{bob}, member (possibly self-registered)" in node.printed("room show hall")
        assert "--yes" in node.run("room review hall --remove").stderr
        for line in (f"set hall --member {bob}", "review hall --remove --yes", "review yard --keep"):
            node.printed(f"room {line}")
        assert node.shown("room review") == {}
        members = [[it["jid"] for it in node.shown(f"room show {room}")["affiliations"]] for room in ("hall", "yard")]
        assert members == [[bob, cyd], [ann]]

        for line in (
            "set hall --archived=false",
            "set hall --title Hall",
            f"service set {ROOMS} --archived=false --fixed enablearchiving",
            "add den",
            f"service set {ROOMS} --clear defaults",
            "add loft",
        ):
            node.printed(f"room {line}")
        archived = {room: node.shown(f"room show {room}")["settings"]["archived"] for room in ("hall", "yard", "den", "loft")}
        assert archived == {"hall": False, "yard": True, "den": False, "loft": True}


def test_the_doctor_warns_if_a_removed_user_is_listed_again(harness: Harness, port_offset: int) -> None:
    with Installation(harness.binaries, harness.directory / "node", port_offset) as node:
        register(node, "cyd", [])
        listing = f"room service set {ROOMS} --sender cyd@{DOMAIN}"
        for line in (listing, "user remove cyd", f"room service set {ROOMS} --moderated"):
            node.printed(line)
        assert node.shown(f"room service show {ROOMS}")["senders"] == ["nobody.invalid"]
        assert "removed_users_listed" not in node.ask("status")

        node.printed(listing)
        assert "removed_user_listed" in [it["code"] for it in node.shown("doctor --dns 127.0.0.1:1")["findings"]]
