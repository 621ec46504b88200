"""Third-party clients on the closed `Internet`, for any of the servers of sites.py."""

import asyncio
import os
from collections.abc import Callable
from typing import Self

from slixmpp import JID, ClientXMPP, Message

from foreign import need
from hosts import Host
from person import TIMEOUT, new_name
from raw_client.protocol import trusting
from sites import CLIENTS, PASSWORD, Ours, Site
from test_omemo import LEGACY, Keys
from waiting import eventually

PLUGINS = "0030", "0045", "0085", "0115", "0184", "0198", "0199", "0280", "0313"


async def new_user(site: Site, name: str = "") -> str:
    name = name or new_name()
    await asyncio.to_thread(site.add_user, name, site.domain)
    return f"{name}@{site.domain}"


async def until(condition: Callable[[], object], what: str) -> None:
    await eventually(condition, what, TIMEOUT)


class App(ClientXMPP):
    """slixmpp, which is logged in within `async with`. It accepts and returns subscription requests, and sends receipts.

    With `keys`, it has OMEMO. `texts` has the sender, the text and whether it was encrypted, for each message and carbon copy.
    """

    def __init__(self, site: Site, bare: str, keys: Keys | None = None) -> None:
        super().__init__(bare, PASSWORD, ssl_context=trusting(site.internet.ca))
        self.site, self.bare, self.omemo = site, JID(bare), None
        self.texts, self.errors, self.receipts, self.invitations = [], [], [], []
        for number in PLUGINS:
            self.register_plugin(f"xep_{number}")
        self.muc = self.plugin["xep_0045"]
        if keys:
            self.register_plugin("xep_0384", module="test_omemo")
            self.omemo = self.plugin["xep_0384"]
            self.omemo.storage = keys
        self.add_event_handler("message", self._take)
        self.add_event_handler("carbon_received", lambda it: self.event("message", it["carbon_received"]))
        self.add_event_handler("message_error", self.errors.append)
        self.add_event_handler("receipt_received", lambda it: self.receipts.append(it["receipt"]))
        self.add_event_handler("groupchat_invite", lambda it: self.invitations.append(it["from"].bare))

    async def __aenter__(self) -> Self:
        self.connect(self.site.hosts[-1].address, CLIENTS)
        await self.wait_until("session_start", TIMEOUT)
        await self.get_roster()
        await self.plugin["xep_0280"].enable()
        if self.omemo:
            await self.omemo.get_session_manager()
            # The plugin has declared this before the server chose the resource, so slixmpp has forgotten it.
            self.plugin["xep_0163"].add_interest(f"{LEGACY}.devicelist")
        await self.plugin["xep_0115"].update_caps(broadcast=False)
        self.send_presence()
        await self.ping(self.site.domain)
        return self

    async def __aexit__(self, *_: object) -> None:
        self.plugin["xep_0198"].send_ack()
        await self.disconnect()

    async def _attempt_connection(self, host: str, port: int, _tls: bool, server_hostname: str) -> bool:
        """Connects from within the closed network."""
        connection = self.site.internet.socket()
        connection.setblocking(False)
        await self.loop.sock_connect(connection, (host, port))
        await self.loop.create_connection(lambda: self, sock=connection, ssl=self.get_ssl_context(), server_hostname=server_hostname)
        return True

    async def _take(self, message: Message) -> None:
        if message["type"] != "error":
            self.texts.append((message["from"], *await self.text_of(message)))

    async def text_of(self, message: Message) -> tuple[str, bool]:
        if self.omemo and self.omemo.is_encrypted(message):
            return (await self.omemo.decrypt_message(message))[0]["body"], True
        return message["body"], False

    async def ping(self, to: str) -> None:
        await self.plugin["xep_0199"].send_ping(to, timeout=TIMEOUT)

    def sees(self, contact: str) -> int:
        """The number of the contact's available clients."""
        return len(self.client_roster[contact].resources)

    async def learns_devices(self, contact: str, count: int) -> None:
        """Waits for a notification: slixmpp does not fetch the device lists of contacts."""
        sessions, deadline = await self.omemo.get_session_manager(), self.loop.time() + TIMEOUT
        while len(await sessions.get_device_information(str(contact))) < count:
            assert self.loop.time() < deadline, f"{self.bare} knows fewer than {count} devices of {contact}"
            await asyncio.sleep(0.1)

    async def write(self, to: str, text: str, readers: set[JID] | None = None, kind: str = "chat") -> str:
        """Sends a message that is encrypted for `readers`, if there are any. Returns its ID."""
        message = self.make_message(to, text, mtype=kind)
        if readers:
            message, errors = await self.omemo.encrypt_message(message, readers)
            assert not errors and text not in str(message)
            message["to"], message["type"] = to, kind
        message["request_receipt"] = kind == "chat"
        message.send()
        return message["id"]

    async def reads(self, text: str, encrypted: bool = False) -> JID:
        """Waits for a text, and returns its sender."""

        def senders() -> list[JID]:
            found = [sender for sender, *rest in self.texts if rest == [text, encrypted]]
            assert found, f"{self.texts}, and the errors {self.errors}"
            return found

        (sender,) = await eventually(senders, f"{self.bare} reads {text!r}", TIMEOUT)
        return sender

    async def join(self, room: str, nick: str) -> None:
        await self.muc.join_muc_wait(JID(room), nick, maxstanzas=0, timeout=TIMEOUT)

    async def create_room(self, **settings: object) -> str:
        room = f"{new_name()}@{self.site.rooms}"
        await self.join(room, "owner")
        form = await self.muc.get_room_config(JID(room))
        form.set_values({f"muc#roomconfig_{name}": value for name, value in settings.items()})
        await self.muc.set_room_config(JID(room), form)
        return room


class Profanity:
    """Profanity in a terminal on its own host, which is logged in within `async with`. It finds our cluster by DNS."""

    def __init__(self, site: Site, bare: str) -> None:
        server = "" if isinstance(site, Ours) else f"server={site.hosts[0].address}\nport={CLIENTS}\ntls.policy=legacy\n"
        self._set_up(site.internet.host(bare.replace("@", "-").partition(".")[0]), bare, PASSWORD, server)

    def _set_up(self, host: Host, bare: str, password: str, server: str) -> None:
        need("profanity", "tmux")
        self.bare, self.host = bare, host
        self.host.environment = {"PATH": os.environ["PATH"], "HOME": str(self.host.directory), "LANG": "C.UTF-8", "TERM": "xterm"}
        (data := self.host.directory / ".local/share/profanity").mkdir(parents=True)
        (data / "accounts").write_text(f"[main]\nenabled=true\njid={bare}\npassword={password}\n{server}")

    async def __aenter__(self) -> Self:
        self._tmux("new-session", "-d", "-x", "200", "-y", "100", "profanity --account main")
        try:
            await self.shows("logged in successfully")
        except BaseException:
            await self.__aexit__()
            raise
        return self

    async def __aexit__(self, *_: object) -> None:
        self._tmux("kill-server")

    def _tmux(self, *words: str) -> str:
        done = self.host.run("tmux", "-S", self.host.directory / "tmux", *words)
        assert done.returncode == 0, done
        return done.stdout

    def type(self, *lines: str) -> None:
        for line in lines:
            self._tmux("send-keys", line, "Enter")

    async def shows(self, text: str) -> None:
        def check() -> bool:
            screen = self._tmux("capture-pane", "-p")
            assert text in screen, "\n".join(line for line in screen.splitlines() if line.strip())
            return True

        await until(check, f"Profanity shows {text!r}")
