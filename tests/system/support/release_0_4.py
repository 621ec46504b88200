"""Nodes of release 0.4.0: adds the state of level 6 to the data of `release_0_3`, and reads it back with any release."""

import asyncio
import http.client
import ssl
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any
from urllib.parse import urlsplit

import belongings
from directories import SECRET, Hook, attempt
from former_servers import DOMAIN, PASSWORD, ROOMS, Client
from harness import CEILING, Node, Stream, wait_until
from postgres import Postgres
from release_0_3 import ChatCluster

from chat.files import CONTENT, UPLOAD  # isort: skip
from chat.rooms import MUC, configure, enter, say  # isort: skip

LOUNGE, JITSI = f"lounge@{ROOMS}", f"meet.{DOMAIN}"
#: Seconds without a message after which the history of a room leaves memory, and for which a destroyed room is surely remembered.
IDLE, TOMBSTONE = 900, 30 * 86400


class Level6Cluster(ChatCluster):
    """In a kept directory, what has `1` in its name is in the snapshot, and what has `2` only in the log."""

    version, commit, level, database_port = "0.4.0", "bfe4ffb", 6, 14991

    def enable_chat(self, server: Postgres | None) -> None:
        """The cluster remembers the services that were on when chat was disabled."""
        super().enable_chat(server)
        for command in "chat enable --without push", "chat disable", "chat enable --with push":
            self.nodes[0].printed(command)

    def fill(self) -> str:
        file = self.fill_first_part()
        self.add_numbered_state(2)
        return file

    def fill_snapshot_and_log(self) -> str:
        host, file = self.nodes[0], self.fill_first_part()

        def room_bytes() -> int:
            return next(it["used"] for it in host.status()["budgets"] if it["name"] == "muc")

        # Only then does the history of a room move to the store.
        before = room_bytes()
        time.sleep(IDLE)
        wait_until(lambda: room_bytes() < before, "the history has left memory")

        self.write_snapshots([host])
        belongings.say_more(self.site(host))
        self.add_numbered_state(2)
        return file

    def fill_first_part(self) -> str:
        host, file = self.nodes[0], super().fill()
        accounts = [{"program": it, "password": PASSWORD} for it in ("jicofo", "jvb")]
        host.ask("set_jitsi", {"domain": JITSI, "accounts": accounts, "features": {"lobby_autostart": True}})

        ann = Client(self.site(host), belongings.ANN)
        enter(ann, LOUNGE, "ann")
        configure(ann, LOUNGE, persistentroom=1)
        for body in "one", "two", "three":
            say(ann, LOUNGE, body)
        ann.end()

        self.add_numbered_state(1)
        return file

    def add_numbered_state(self, number: int) -> None:
        """Adds a destroyed room, a local account beside a directory, and a file of a bridge."""
        host, room = self.nodes[0], f"gone{number}@{ROOMS}"
        ann = Client(self.site(host), belongings.ANN)
        enter(ann, room, "ann")
        configure(ann, room, persistentroom=1)
        ann.set(f"<query xmlns='{MUC}#owner'><destroy jid='venue{number}@{ROOMS}'/></query>", room)
        ann.end()

        with self.user_directory(host):
            self.add_user(f"bot{number}")

        asyncio.run(self.upload_as_bridge(f"gate{number}"))

    async def upload_as_bridge(self, name: str) -> None:
        host = self.nodes[0]
        bridge = host.bridge(name)
        stream = await Stream.component(host, bridge)
        request = f"<request xmlns='{UPLOAD}' filename='a.txt' size='{len(CONTENT)}'/>"
        stream.send(f"<iq type='get' id='slot' from='{bridge.jid}' to='upload.{DOMAIN}'>{request}</iq>")
        url = urlsplit((await stream.next()).find("{*}slot/{*}put").get("url"))
        stream.abort()

        trust = ssl.create_default_context(cafile=self.ca)
        with closing(http.client.HTTPSConnection(*host.websocket, context=trust, timeout=CEILING)) as connection:
            connection.request("PUT", f"{url.path}?{url.query}", CONTENT)
            assert connection.getresponse().status == 201

    @contextmanager
    def user_directory(self, host: Node) -> Iterator[Hook]:
        """Gives the first domain a directory for a while."""
        with Hook(self.authority, 0) as hook:
            try:
                options = "--hook-url", f"https://127.0.0.1:{hook.server_port}/", "--directory-ca-file", self.ca
                host.printed(f"domain set {DOMAIN} --passwords --hook-secret-file -", *options, given=SECRET)
                yield hook
                host.printed(f"domain set {DOMAIN} --no-directory")
            finally:
                hook.shutdown()

    def seen(self, host: Node, file: str) -> dict[str, object]:
        settings = host.ask("reveal_settings", {"domain": JITSI})
        return super().seen(host, file) | {
            "jitsi features": settings["jitsi"]["features"],
            "disabled chat": settings["disabled_chat"],
            "uploaded bytes": host.ask("show_storage", {})["files"]["store_bytes"],
            "history": self.history(host),
            "destroyed rooms": self.destroyed_rooms(host),
            "local accounts": self.local_accounts(host),
        }

    def history(self, host: Node) -> list[str]:
        bob = Client(self.site(host), belongings.BOB)
        enter(bob, LOUNGE, "bob")
        bob.take(".[@type='groupchat']/{*}subject")
        bodies = [it.findtext("{*}body") for it in bob.inbox if it.get("type") == "groupchat"]
        bob.end()
        return bodies

    def destroyed_rooms(self, host: Node) -> list[str | None]:
        """The venues to which somebody is sent who enters the destroyed rooms."""
        bob, venues = Client(self.site(host), belongings.BOB), []
        for room in (f"gone{number}@{ROOMS}/bob" for number in (1, 2)):
            bob.send(f"<presence to='{room}'><x xmlns='{MUC}'/></presence>")
            venues.append(bob.take(f".[@from='{room}']").findtext("{*}error/{*}gone"))
        bob.end()
        return venues

    def local_accounts(self, host: Node) -> dict[str, str]:
        """The conflicts after people of a directory have tried to log in with the names of the local accounts."""
        with self.user_directory(host) as hook:
            for name in "bot1", "bot2":
                hook.answers[name] = {"result": "yes"}
                assert asyncio.run(attempt(host, name)) == "not-authorized", f"{name} was taken over"
            return {it["user"]: it["kind"] for it in host.ask("list_domains", {})[0]["directory"]["conflicts"]}

    def unexpired(self, expected: dict[str, Any]) -> dict[str, object]:
        """Tombstones expire by the wall clock. The tests of a running cluster always have fresh ones."""
        has_expired = time.time() > expected["began"] + TOMBSTONE
        return {name: it for name, it in expected["seen"].items() if not (has_expired and name == "destroyed rooms")}
