"""Nodes of release 0.7.0: adds the state of level 9 to the data of `release_0_6`, and reads it back with any release."""

import asyncio
import time
from typing import Any

import belongings
from approving import approving
from former_servers import DOMAIN, PASSWORD, ROOMS, Client
from harness import Node, wait_until
from node import Json
from release_0_4 import JITSI
from release_0_6 import NOTE, PUBSUB, Level8Cluster

from chat.client import outcome  # isort: skip
from chat.pep import publication  # isort: skip
from chat.rooms import enter, say  # isort: skip

DAY = 86400
#: The grace period of the pending erasures, in seconds. It is the longest that a node accepts.
GRACE = 3650 * DAY
OWNER = "http://jabber.org/protocol/pubsub#owner"


class OtherDomainClient(Client):
    """Accepts the certificate of the first domain, and then logs in at its own."""

    def begin(self, more: str = "") -> None:
        self.domain = self.bare.partition("@")[2]
        super().begin(more)


class Level9Cluster(Level8Cluster):
    version, commit, level, database_port = "0.7.0", "5f41567", 9, 14994

    def add_numbered_state(self, number: int) -> None:
        super().add_numbered_state(number)
        host = self.nodes[0]
        for name in "herald", "listener":
            self.add_user(f"{name}{number}")
        herald = Client(self.site(host), f"herald{number}@{DOMAIN}")

        host.printed(f"room add notices{number} --private --read-only --owner {herald.bare} --member listener{number}@{DOMAIN}")
        host.printed(f"pubsub add board{number} --owner herald{number}")
        settings = {"notify_config": 1, "notify_sub": 1, "itemreply": "owner"}
        form = belongings.form(f"{belongings.PUBSUB}#node_config", {f"pubsub#{name}": it for name, it in settings.items()})
        herald.set(f"<pubsub xmlns='{OWNER}'><configure node='board{number}'>{form}</configure></pubsub>", PUBSUB)
        herald.set(publication("day", belongings.DIARY, NOTE.format("day"), **settings | {"itemreply": "none"}))

        self.add_retention(herald, number)
        self.add_imports(number)
        self.add_tenant(number)
        asyncio.run(self.add_approval_hooks(number))

        issuer = "--no-directory-check --oidc-issuer https://127.0.0.1:1 --oidc-audience web --oidc-client-id web"
        host.printed(f"domain add signon{number}.test {issuer} --oidc-client-secret-file - --oidc-scope roles{number}", given=PASSWORD)

        # Between them, the two steps set each option against its default.
        chosen = ["store_messages", "presence_identity"] if number == 1 else ["store_messages", "async_transcription"]
        jitsi = host.ask("reveal_settings", {"domain": JITSI})["jitsi"]
        jitsi["features"] |= dict.fromkeys(chosen, True) | {"message_moderation": number == 1, "filter_direct_messages": number == 2}
        accounts = [{"program": it, "password": PASSWORD} for it in ("jicofo", "jvb")]
        host.ask("set_jitsi", {"domain": JITSI, "accounts": accounts, "features": jitsi["features"]})

        self.erase_messages(herald, number)
        herald.end()

    def add_retention(self, herald: Client, number: int) -> None:
        """A room has its own retention. A shorter one is pending, and so is the expiry of offline messages."""
        host, room = self.nodes[0], f"minutes{number}"
        host.printed(f"room add {room} --archive-days 36000")
        enter(herald, f"{room}@{ROOMS}", "herald")
        say(herald, f"{room}@{ROOMS}", "kept")

        targets = [{"room_archive": {"name": room, "days": 20000}}, *[{"offline_messages": {}}] * (number == 1)]
        host.ask("schedule_erasure", {"targets": targets, "grace_seconds": GRACE})

    def add_imports(self, number: int) -> None:
        """A user has a former name, and a message from the future, which the import redates. A room is read-only."""
        user, former = f"married{number}@{DOMAIN}", f"maiden{number}@{DOMAIN}"
        lifecycle = {"former_names": [{"jid": former, "until": int(time.time() - DAY) * 1000}]}
        stanza = f"<message xmlns='jabber:client' type='chat' from='{belongings.DAN}' to='{user}'><body>future</body></message>"
        room = {"settings": {"persistent": True, "read_only": True}, "retention": {"days": 20}}
        records = [
            {"owner": user, "data": {"user": {"password": PASSWORD, "lifecycle": lifecycle}}},
            {"owner": user, "data": {"archive": [{"id": "future", "time": "2100-01-01T00:00:00Z", "stanza": stanza}]}},
            {"owner": f"annals{number}@{ROOMS}", "data": {"room": room}},
        ]
        answer = self.nodes[0].ask("import", {"records": records})
        assert not answer.get("left_out"), answer

    def add_tenant(self, number: int) -> None:
        """An application has created a room, which counts against its domain, and two links, of which one has ended with its token."""
        host, tenant = self.nodes[0], f"tenant{number}.test"
        host.printed(f"domain add {tenant} --passwords")
        host.printed(f"room service add rooms.{tenant}")

        for name in "former", "portal":
            options = f"--scopes users,rooms --domains {tenant},rooms.{tenant}"
            token = host.xmpp("app", "add", f"{name}{number}", *options.split())["token"]
            self.call(host, token, "invite_user", {"name": f"{name}@{tenant}", "valid_seconds": 30 * DAY})
        self.call(host, token, "create_room", {"name": f"shop@rooms.{tenant}"})
        host.printed(f"app rotate former{number}")
        host.printed(f"app retire former{number} --end-links")

    async def add_approval_hooks(self, number: int) -> None:
        """Each has refused a message with a text, and is now unreachable. Then one refuses all messages, and the other allows them."""

        async def refuse(_: Json) -> Json:
            return {"result": "no", "text": "Nicht hier, Jürgen"}

        host = self.nodes[0]
        async with approving(refuse) as hook:
            for name in f"strict{number}", f"lenient{number}":
                host.printed(f"domain add {name}.test --passwords")
                self.add_user(f"poster@{name}.test")
                host.printed(f"app add {name} --scopes history --domains {name}.test --approve {hook.url}")
                await asyncio.to_thread(wait_until, lambda: self.verdict(host, name) == "policy-violation", "the hook refuses")

        host.printed(f"app set strict{number} --approve http://127.0.0.1:1/")
        host.printed(f"app set lenient{number} --approve https://127.0.0.1:1/ --approve-ca {self.ca} --approve-fallback allow")

    def verdict(self, host: Node, name: str) -> str:
        """What happens to a message in the domain of this hook. Nobody stores it."""
        poster = OtherDomainClient(self.site(host), f"poster@{name}.test")
        poster.send(f"<message type='chat' to='{poster.jid}' id='asked'><body>hi</body><no-store xmlns='urn:xmpp:hints'/></message>")
        answer = poster.take(".[@id='asked']")
        poster.end()
        return outcome(answer)

    def erase_messages(self, herald: Client, number: int) -> None:
        """One room is cleared. Of two removed users, one loses the messages in another room, and the other's name is given away."""
        host, wiped, forum = self.nodes[0], f"wiped{number}@{ROOMS}", f"forum{number}@{ROOMS}"
        for room in wiped, forum:
            host.printed(f"room add {room}")
        for name in f"erased{number}", f"reused{number}":
            self.add_user(name)
            client = Client(self.site(host), f"{name}@{DOMAIN}")
            for room in wiped, forum:
                enter(client, room, name)
                say(client, room, f"by {name}")
            client.end()

        for line in f"room clear {wiped}", f"user remove erased{number} --erase-messages", f"user remove reused{number}":
            host.printed(f"{line} --yes")
        self.add_user(f"reused{number}")
        enter(herald, wiped, "herald")
        say(herald, wiped, "afterwards")
        wait_until(lambda: len(host.ask("find_messages", {"owner": forum})["messages"]) == 1, "the messages are erased")

    def seen(self, host: Node, file: str) -> dict[str, object]:
        # A restore begins each grace period again, which changes their order.
        pending = sorted((it["target"] for it in host.ask("list_erasures", {})), key=str)
        # The rise to level 10 schedules this, because rooms have a retention.
        if self.level < 10 <= host.status()["level"]["current"]:
            pending.remove({"room_files": {}})
        # No message names the file, so the index of level 11 schedules this once it is complete.
        pending = [it for it in pending if it != {"left_files": {}}]
        found = super().seen(host, file) | {"erasures": pending}
        # Whether the node has tried to reach an issuer yet depends on timing.
        for domain in found["domain list"]:
            domain.get("directory", {}).pop("fault", None)
        return found

    def numbered_state(self, host: Node, number: int) -> dict[str, object]:
        herald, listener = (Client(self.site(host), f"{name}{number}@{DOMAIN}") for name in ("herald", "listener"))
        notices = f"notices{number}@{ROOMS}"
        enter(listener, notices, "listener")
        listener.send(f"<message type='groupchat' to='{notices}' id='word'><body>word</body></message>")

        def settings(node: str, of: str = "") -> list[str]:
            form = herald.get(f"<pubsub xmlns='{OWNER}'><configure node='{node}'/></pubsub>", of)
            return [form.findtext(f".//{{*}}field[@var='pubsub#{it}']/{{*}}value") for it in ("notify_config", "notify_sub", "itemreply")]

        def messages(owner: str) -> list[Json]:
            return host.ask("find_messages", {"owner": owner})["messages"]

        def room(name: str) -> list[object]:
            shown = host.xmpp("room", "show", f"{name}{number}")
            return [shown["settings"].get("read_only"), shown.get("archive_days"), messages(f"{name}{number}@{ROOMS}")]

        exported = host.ask("export", {"owner": f"married{number}@{DOMAIN}"})["records"][0]
        (rooms,) = (it["consumers"] for it in host.ask("top_consumers", {"limit": 100}) if it["resource"] == "rooms")
        found = {
            "read-only rooms": [outcome(listener.take(".[@id='word']")), room("notices")],
            "settings of nodes": [settings(f"board{number}", PUBSUB), settings(belongings.DIARY)],
            "retention": room("minutes"),
            "imports": [room("annals"), messages(f"married{number}@{DOMAIN}"), exported["data"]["user"]["lifecycle"]],
            "shares": [it["used"] for it in rooms if f"tenant{number}" in it["name"]],
            "approval": [self.verdict(host, f"{name}{number}") for name in ("strict", "lenient")],
            "sign-on": host.ask("reveal_settings", {"domain": f"signon{number}.test"})["directory"],
            "erased": [room("wiped"), room("forum")],
        }
        for client in herald, listener:
            client.end()
        return super().numbered_state(host, number) | found

    def unexpired(self, expected: dict[str, Any]) -> dict[str, object]:
        is_due = time.time() > expected["began"] + GRACE - DAY
        return {name: it for name, it in super().unexpired(expected).items() if not (is_due and name in ("erasures", "chat show"))}
