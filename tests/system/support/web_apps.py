"""Those who write to a user of the web client by other means: apps, and the node's API."""

import asyncio
import json
import socket
from contextlib import closing
from http.client import HTTPConnection
from xml.sax.saxutils import escape

from raw_client.blocking import Connection
from test_invitations import Site
from web_chat import DOMAIN, GENERAL, PASSWORD
from web_transcript import archive, connect


class App:
    """Somebody with another app, who is in a room."""

    def __init__(self, site: Site, user: str, room: str = GENERAL) -> None:
        self.room, self.count = room, 0
        self.client: Connection = connect(site, user)
        self.client.send(f"<presence/><presence to='{room}/{user}'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        self.client.take("{*}subject")

    def post(self, text: str, more: str = "", to: str | None = None) -> str:
        """Writes in the room, or to an address. Returns the message's own id."""
        self.count += 1
        kind, body = "chat" if to else "groupchat", f"<body>{escape(text)}</body>" if text else ""
        self.client.send(f"<message to='{to or self.room}' type='{kind}' id='app-{self.count}'>{body}{more}</message>")
        self.client.fence()
        return f"app-{self.count}"


def configure(site: Site, room: str, **values: str) -> None:
    """Ann, its owner, changes the settings of a room."""
    fields = {f"muc#roomconfig_{name}": value for name, value in values.items()}
    fields["FORM_TYPE"] = "http://jabber.org/protocol/muc#roomconfig"
    form = "".join(f"<field var='{name}'><value>{value}</value></field>" for name, value in fields.items())

    owner = connect(site, "ann")
    owner.set(f"<query xmlns='http://jabber.org/protocol/muc#owner'><x xmlns='jabber:x:data' type='submit'>{form}</x></query>", room)
    owner.end()


async def bodies(site: Site, room: str = GENERAL, user: str = "cyd") -> list[str]:
    """The texts in the archive of a room, or of the user."""
    rows = await asyncio.to_thread(archive, site, user, room)
    return [it.stanza.findtext("{*}body") for it in rows if it.kind in ("body", "replace")]


def call(site: Site, request: str, **fields: object) -> dict:
    with closing(HTTPConnection("node")) as connection:
        connection.sock = socket.socket(socket.AF_UNIX)
        connection.sock.connect(str(site.home(1) / "admin.sock"))
        connection.request("POST", f"/v1/{request}", json.dumps(fields))
        response = connection.getresponse()
        assert response.status == 200, response.read()
        return json.load(response)


def say(site: Site, sender: str, to: str, text: str) -> None:
    call(site, "send_message", to=to, text=text, **{"from": f"{sender}@{DOMAIN}"})


def end_sessions(site: Site, user: str = "ann", node: int = 1) -> None:
    for device in site.do(node, "user", "show", user)["devices"]:
        site.do(node, "user", "end-session", user, device["resource"])


def lock_out(site: Site, user: str) -> None:
    """Ends the user's logins. The usual password works again afterwards."""
    site.do(1, "user", "lock-out", user, "--yes", given="another-password")
    site.do(1, "user", "password", user, given=PASSWORD)
