"""Nodes of release 0.8.0: adds the state of level 10 to the data of `release_0_7`, and reads it back with any release."""

from datetime import UTC, datetime

from former_servers import DOMAIN, PASSWORD, ROOMS, Client
from harness import Node
from node import Json
from postgres import Postgres
from release_0_7 import Level9Cluster

from chat.client import outcome  # isort: skip
from chat.rooms import MUC, configure, enter, say  # isort: skip


class Level10Cluster(Level9Cluster):
    version, commit, level, database_port = "0.8.0", "3b86bc4", 10, 14995

    def enable_chat(self, server: Postgres | None) -> None:
        """Files last as long as archived messages."""
        super().enable_chat(server)
        self.nodes[0].printed("chat set --file-days default --yes")

    def add_numbered_state(self, number: int) -> None:
        super().add_numbered_state(number)
        host = self.nodes[0]
        for name in "host", "viewer":
            self.add_user(f"{name}{number}")
        owner = Client(self.site(host), f"host{number}@{DOMAIN}")

        self.add_rooms(owner, number)
        self.import_hidden_author(number)
        self.register_phone(owner, number)
        owner.end()

        host.printed(f"app add eraser{number} --scopes rooms,erase --private-rooms=false")
        host.printed(f"app set lenient{number} --approve-timeout-ms {700 + number}")
        host.printed(f"domain add claims{number}.test --token-key-file - --show-claims", given=PASSWORD * 3)

    def add_rooms(self, owner: Client, number: int) -> None:
        """One admits reactions, one is open on purpose, and one only by default. A user's members-only room has become persistent."""
        host = self.nodes[0]
        host.printed(f"room add stage{number} --read-only --read-only-reactions --owner {owner.bare} --member viewer{number}@{DOMAIN}")
        host.printed(f"room add chosen{number} --members-only=false")
        host.printed(f"room add undecided{number}")

        circle = f"circle{number}@{ROOMS}"
        enter(owner, circle, "host")
        configure(owner, circle, membersonly=1)
        say(owner, circle, "lasts")

    def import_hidden_author(self, number: int) -> None:
        room = f"masked{number}@{ROOMS}"
        author = f"<x xmlns='{MUC}#user'><item jid='viewer{number}@{DOMAIN}'/></x>"
        stanza = f"<message xmlns='jabber:client' type='groupchat' from='{room}/mask' to='{room}'><body>who</body>{author}</message>"
        records = [
            {"owner": room, "data": {"room": {"settings": {"persistent": True}}}},
            {"owner": room, "data": {"archive": [{"id": "who", "time": f"{datetime.now(UTC):%FT%TZ}", "stanza": stanza}]}},
        ]
        answer = self.nodes[0].ask("import", {"records": records})
        assert not answer.get("left_out"), answer

    def register_phone(self, owner: Client, number: int) -> None:
        """Its filter omits the room that it is in, which is therefore muted."""
        muted = "<groupchat xmlns='tigase:push:filter:groupchat:0'/>"
        owner.set(f"<enable xmlns='urn:xmpp:push:0' jid='gate{number}.{DOMAIN}' node='phone'>{muted}</enable>")

    def numbered_state(self, host: Node, number: int) -> dict[str, object]:
        viewer, stage = Client(self.site(host), f"viewer{number}@{DOMAIN}"), f"stage{number}@{ROOMS}"
        enter(viewer, stage, "viewer")
        reaction = "<reactions xmlns='urn:xmpp:reactions:0' id='any'><reaction>👍</reaction></reactions><no-store xmlns='urn:xmpp:hints'/>"
        viewer.send(f"<message type='groupchat' to='{stage}' id='reaction'>{reaction}</message>")

        def becomes_private(room: str) -> bool:
            change = {"name": f"{room}{number}", "affiliations": {viewer.bare: "member"}}
            warnings = host.ask("preview", {"request": {"set_room": change}}).get("warnings", [])
            return any("private" in it["text"] for it in warnings)

        def messages(room: str) -> list[Json]:
            return host.ask("find_messages", {"owner": f"{room}{number}@{ROOMS}"})["messages"]

        found = {
            "reactions": [outcome(viewer.take(".[@id='reaction']")), host.xmpp("room", "show", stage)["settings"]],
            "openness": [becomes_private("chosen"), becomes_private("undecided")],
            "lasting rooms": messages("circle"),
            "hidden authors": messages("masked"),
            "push": host.ask("show_user", {"name": f"host{number}"})["push"],
            "claims": host.ask("reveal_settings", {"domain": f"claims{number}.test"})["tokens"],
        }
        viewer.end()
        return super().numbered_state(host, number) | found
