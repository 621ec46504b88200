"""Nodes of release 0.5.0: adds the state of level 7 to the data of `release_0_4`, and reads it back with any release."""

import http.client
import json
import ssl
import time
from contextlib import closing
from typing import Any

import belongings
from former_servers import DOMAIN, ROOMS, Client
from harness import CEILING, Node, wait_until
from release_0_4 import Level6Cluster

from chat.rooms import MUC  # isort: skip

#: The applications get only the events of this domain, in which the traffic of a test causes none.
SHOP = "shop.test"
#: A node stores only the hash of an application's token, so a user keeps the token and its time in private storage.
TOKEN = "<query xmlns='jabber:iq:private'><token xmlns='urn:example:token'>{}</token></query>"
#: Seconds for which a node surely keeps these parts.
LIFETIMES = {"repeated sends": 22 * 3600, "events": 6 * 86400}


class Level7Cluster(Level6Cluster):
    version, commit, level, database_port = "0.5.0", "fa00323", 7, 14992

    def add_numbered_state(self, number: int) -> None:
        super().add_numbered_state(number)
        host = self.nodes[0]
        if number == 1:
            host.printed(f"domain add {SHOP} --passwords")
            host.printed(f"group add all --domain {SHOP} --everyone")

        self.add_user(f"clerk{number}")
        clerk = Client(self.site(host), f"clerk{number}@{DOMAIN}")

        self.add_application(clerk, number)
        self.add_group(clerk, number)
        self.retract_corrected_message(clerk, number)
        clerk.end()

        host.printed(f"callbridge set gate{number} --gateway")
        host.printed("chat set --with web-client --organization", f"Müller & Söhne {number}")
        host.printed(f"federation set --trust partner{number}.test={self.ca}")

    def add_application(self, clerk: Client, number: int) -> None:
        """It has two tokens, and has sent a message with an idempotency key. Another one has a webhook, for which no event occurs."""
        host = self.nodes[0]
        options = f"--domains {SHOP} --scopes users,send,send_as,events --events user.created,message.created"
        token = host.xmpp("app", "add", f"shop{number}", *options.split())["token"]
        host.printed(f"app rotate shop{number}")
        host.printed(f"app add hook{number} --domains {SHOP} --events room.ended --webhook https://127.0.0.1:1/{number}")
        clerk.set(TOKEN.format(f"{token} {time.time():.0f}"))

        for name in "buyer", "seller":
            self.add_user(f"{name}{number}@{SHOP}")
        self.send_order(host, token, number)

    def add_group(self, clerk: Client, number: int) -> None:
        """It has a room without an archive, in which a ban has a reason."""
        host, room = self.nodes[0], f"office{number}"
        self.add_user(f"mate{number}")
        host.printed(f"room add {room} --private --archived=false --owner clerk{number}@{DOMAIN}")
        host.printed(f"group add staff{number} --room {room} --member clerk{number} --member mate{number}")

        ban = f"<item jid='spam@{DOMAIN}' affiliation='outcast'><reason>reason {number}</reason></item>"
        clerk.set(f"<query xmlns='{MUC}#admin'>{ban}</query>", f"{room}@{ROOMS}")

    def retract_corrected_message(self, clerk: Client, number: int) -> None:
        """The store replaces the rows of the message and of its correction."""
        for name, content in {
            "a": "<body>wrong</body>",
            "b": "<body>stays</body>",
            "c": "<body>wrong again</body><replace xmlns='urn:xmpp:message-correct:0' id='a'/>",
            "d": "<retract xmlns='urn:xmpp:message-retract:1' id='a'/><store xmlns='urn:xmpp:hints'/>",
        }.items():
            clerk.send(f"<message type='chat' to='mate{number}@{DOMAIN}' id='{name}'>{content}</message>")
        wait_until(lambda: [body for _, body in archived(clerk) if body] == ["stays"], "the message is retracted")

    def call(self, host: Node, token: str, request: str, fields: dict[str, str]) -> dict[str, Any]:
        """The answer of the application API."""
        trust = ssl.create_default_context(cafile=self.ca)
        with closing(http.client.HTTPSConnection(*host.websocket, context=trust, timeout=CEILING)) as connection:
            connection.request("POST", f"/api/v1/{request}", json.dumps(fields), {"Authorization": f"Bearer {token}"})
            answer = connection.getresponse()
            assert answer.status == 200, answer.read()
            return json.load(answer)

    def send_order(self, host: Node, token: str, number: int) -> dict[str, Any]:
        order = {"from": f"seller{number}@{SHOP}", "to": f"buyer{number}@{SHOP}", "text": "Grüße & <🙂>", "key": f"order {number}"}
        return self.call(host, token, "send_message", order)

    def seen(self, host: Node, file: str) -> dict[str, object]:
        found = super().seen(host, file) | {
            "applications": [(it["application"], it["rotating"]) for it in host.xmpp("app", "list")],
            "groups": host.xmpp("group", "list"),
            "gateways": host.xmpp("callbridge", "list"),
            "federation": host.xmpp("federation", "show")["settings"],
        }

        # The rest depends on the member, and on whether the web client is installed.
        chat = found["chat show"]
        chat["web_client"] = {key: chat["web_client"][key] for key in ("enabled", "organization")}
        chat.pop("missing", None)

        first, second = self.numbered_state(host, 1), self.numbered_state(host, 2)
        found |= {name: [first[name], second[name]] for name in first}
        return json.loads(json.dumps(found, default=str))

    def numbered_state(self, host: Node, number: int) -> dict[str, object]:
        clerk = Client(self.site(host), f"clerk{number}@{DOMAIN}")
        token, created = clerk.get(TOKEN.format("")).findtext(".//{*}token").split()
        bans = clerk.get(f"<query xmlns='{MUC}#admin'><item affiliation='outcast'/></query>", f"office{number}@{ROOMS}")
        room = host.xmpp("room", "show", f"office{number}")

        found = {
            "events": self.call(host, token, "read_events", {"after": "start"})["events"],
            # Once the key has expired, the node would deliver a second message.
            "repeated sends": time.time() < int(created) + 23 * 3600 and self.send_order(host, token, number),
            "colleagues": belongings.roster(clerk),
            "given bookmarks": belongings.node(clerk, belongings.BOOKMARKS),
            "group rooms": (room["settings"], room["affiliations"], bans.findtext(".//{*}reason")),
            "retractions": archived(clerk),
        }
        clerk.end()
        return found

    def unexpired(self, expected: dict[str, Any]) -> dict[str, object]:
        age = time.time() - expected["began"]
        expired = {name for name, seconds in LIFETIMES.items() if age > seconds}
        return {name: it for name, it in super().unexpired(expected).items() if name not in expired}


def archived(client: Client) -> list[tuple[str | None, str | None]]:
    """The ID and the body of each message in a user's archive."""
    return [(it.get("id"), it.findtext(".//{*}body")) for it in belongings.page(client).results]
