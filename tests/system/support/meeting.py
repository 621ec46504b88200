"""An installation of Jitsi Meet without its programs: the admin requests, participants by WebSocket, and a stand-in for the focus."""

import asyncio
import itertools
import json
import xml.etree.ElementTree as ET
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from typing import Any, Self
from xml.sax.saxutils import escape

from websockets.asyncio.client import connect
from websockets.exceptions import WebSocketException

from harness import CEILING, Cluster, Node, Server, Stream, eventually, trusting
from raw_client.protocol import BIND, CLIENT, SM, STREAMS, auth, condition, condition_of, final, response

DOMAIN = "meet.test"
AUTH, GUESTS, HIDDEN, MUC = (f"{label}.{DOMAIN}" for label in ("auth", "guest", "hidden", "muc"))
PASSWORD = "correct horse battery"
JITSI = "http://jitsi.org/jitmeet"
FOCUS = "http://jitsi.org/protocol/focus"
ROOMS = "http://jabber.org/protocol/muc"
INFO = "http://jabber.org/protocol/disco#info"
#: Each connection comes from an address of its own, because a node limits the guests and delays the failed logins of one address.
SOURCES = (f"127.9.{count // 250 % 250}.{count % 250 + 1}" for count in itertools.count())

Json = dict[str, Any]


class Refused(Exception):
    """The server refused a request or a login; the text is what it sent."""


def admin(server: Server, request: str, **fields: object) -> Json | list[Json]:
    """The answer of the first node's admin API."""
    status, answer = server.nodes[0].exchange(request, fields)
    if status != 200:
        raise Refused(json.dumps(answer, ensure_ascii=False, separators=(",", ":")))
    return answer


def set_jitsi(server: Server, password: str = PASSWORD, **settings: object) -> None:
    accounts = [{"program": program, "password": password} for program in ("jicofo", "jvb", "recorder")]
    admin(server, "set_jitsi", domain=DOMAIN, accounts=accounts, **settings)


async def applied(server: Server) -> None:
    """Waits until each node knows what the first one has confirmed."""
    if isinstance(server, Cluster):
        first, *others = server.nodes
        index = first.status()["applied"]
        await eventually(lambda: all(node.status()["applied"] >= index for node in others), "all nodes have the settings")


def codes(presence: ET.Element) -> set[str]:
    return {status.get("code") for status in presence.iterfind("{*}x/{*}status")}


def item(presence: ET.Element) -> dict[str, str]:
    return presence.find("{*}x/{*}item").attrib


def notice_in(stanza: ET.Element) -> Json:
    return json.loads(stanza.findtext(f"{{{JITSI}}}json-message") or "{}")


class Party:
    """A client that resumes its session at the next node when it loses its connection. `inbox` has what no wait has taken."""

    def __init__(self, server: Server, address: str = DOMAIN, *, password: str = PASSWORD, token: str = "") -> None:
        self.user, _, self.domain = address.rpartition("@")
        self.nodes, self.name, self.context = server.nodes, server.domain, trusting(server.ca)
        self.password, self.token, self.timeout = password, token, 2 * CEILING
        self.inbox: list[ET.Element] = []
        self.sent: list[str] = []
        self.handled = self.resumptions = 0
        self.ids, self.changed, self.is_connected = itertools.count(), asyncio.Event(), False
        self.socket = self.reading = self.end = None

    async def start(self, node: Node | None = None) -> Self:
        """Logs in, binds a resource and enables stream management."""
        Stream.opened.append(self)
        await self._log_in(node or self.nodes[0])
        bound = await self._exchange(f"<iq xmlns='{CLIENT}' type='set' id='bind'><bind xmlns='{BIND}'/></iq>")
        self.jid = ET.fromstring(bound).findtext(".//{*}jid")
        self.bare = self.jid.partition("/")[0]
        self.session = ET.fromstring(await self._exchange(f"<enable xmlns='{SM}' resume='true'/>")).attrib["id"]
        self.is_connected, self.reading = True, asyncio.create_task(self._read())
        return self

    async def _exchange(self, text: str, answers: int = 1) -> str:
        await self.socket.send(text)
        return [await asyncio.wait_for(self.socket.recv(), self.timeout) for _ in range(answers)][-1]

    async def _log_in(self, node: Node) -> None:
        url = "wss://%s:%d/xmpp-websocket" % node.websocket + (f"?token={self.token}" if self.token else "")
        options = {"proxy": None, "ping_interval": None, "compression": None, "max_size": None, "open_timeout": self.timeout}
        source = (next(SOURCES), 0)
        self.socket = await connect(url, subprotocols=["xmpp"], ssl=self.context, server_hostname=self.name, local_addr=source, **options)
        opening = f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{self.domain}' version='1.0'/>"
        if "mechanisms" not in (answer := await self._exchange(opening, 2)):
            raise Refused(answer)
        first = f"n={self.user},r=client"
        mechanism, text = ("SCRAM-SHA-256", f"n,,{first}") if self.user else ("ANONYMOUS", "")
        answer = await self._exchange(auth(mechanism, text))
        if answer.startswith("<challenge"):
            proof = final(self.password, first, ET.fromstring(answer).text, b"n,,")
            answer = await self._exchange(response(proof))
        if not answer.startswith("<success"):
            raise Refused(answer)
        await self._exchange(opening, 2)
        self.at = node.name

    async def _resume(self, node: Node) -> None:
        await self._log_in(node)
        answer = await self._exchange(f"<resume xmlns='{SM}' previd='{self.session}' h='{self.handled}'/>")
        if not answer.startswith("<resumed"):
            raise Refused(answer)
        self.is_connected, self.resumptions = True, self.resumptions + 1
        for text in self.sent[int(ET.fromstring(answer).get("h")) :]:
            self._write(text)

    async def move(self, node: Node) -> None:
        """Drops its connection, and resumes at this node."""
        self.abort()
        await self._resume(node)
        self.reading = asyncio.create_task(self._read())

    async def _read(self) -> None:
        try:
            while True:
                with suppress(WebSocketException):
                    async for text in self.socket:
                        self._take(text)
                self.is_connected = False
                await self._resume(next(node for node in self.nodes if node.name != self.at))
        except Exception as reason:  # The next wait reports it.
            self.end = reason
            self.changed.set()

    def _take(self, text: str) -> None:
        if text.startswith(("<presence", "<message", "<iq")):
            self.handled += 1
            self.receive(text)
        elif text.startswith("<r "):
            self._write(f"<a xmlns='{SM}' h='{self.handled}'/>")
        elif not text.startswith("<a ") and (element := ET.fromstring(text)).tag == f"{{{STREAMS}}}error":
            raise Refused(condition_of(element))

    def receive(self, text: str) -> None:
        self.inbox.append(ET.fromstring(text))
        self.changed.set()

    def _write(self, text: str) -> None:
        if self.is_connected:
            with suppress(WebSocketException):
                self.socket.protocol.send_text(text.encode())
                self.socket.send_data()

    def send(self, stanza: str) -> None:
        self.sent.append(stanza.replace(" ", f" xmlns='{CLIENT}' ", 1))
        self._write(self.sent[-1])

    def abort(self) -> None:
        self.is_connected = False
        if self.reading:
            self.reading.cancel()
        if self.socket:
            self.socket.transport.abort()

    async def take(self, fits: Callable[[ET.Element], object]) -> ET.Element:
        """The first stanza that fits, as soon as there is one."""
        with suppress(TimeoutError):
            async with asyncio.timeout(self.timeout):
                while (found := next(filter(fits, self.inbox), None)) is None:
                    if self.end:
                        raise self.end
                    self.changed.clear()
                    await self.changed.wait()
                self.inbox.remove(found)
                return found
        raise AssertionError(f"{self.jid} waits in vain, and has {[ET.tostring(it) for it in self.inbox[-8:]]}")

    async def ask(self, to: str, payload: str, kind: str = "get") -> ET.Element:
        """The result of a request, or its error."""
        name = f"ask-{next(self.ids)}"
        self.send(f"<iq type='{kind}' id='{name}' to='{to}'>{payload}</iq>")
        return await self.take(lambda it: it.get("id") == name and it.get("type") in ("result", "error"))

    async def fence(self) -> None:
        """Waits until all that it has sent is decided, and all that was decided before has arrived."""
        assert condition(await self.ask(self.domain, "<ping xmlns='urn:xmpp:ping'/>")) is None

    async def request(self, room: str) -> ET.Element:
        """Asks the focus for a conference."""
        return await self.ask(f"focus.{DOMAIN}", f"<conference xmlns='{FOCUS}' room='{room}'/>", "set")

    async def enter(self, room: str, nick: str) -> ET.Element:
        """Its own presence in the room, or the error."""
        own, name = f"{room}/{nick}", f"<nick xmlns='http://jabber.org/protocol/nick'>{nick.title()}</nick>"
        self.inbox[:] = [it for it in self.inbox if it.get("from") != own]
        self.send(f"<presence to='{own}'><x xmlns='{ROOMS}'/>{name}</presence>")
        return await self.presence(own)

    async def join(self, room: str, nick: str) -> ET.Element:
        """Asks the focus and enters; both must succeed."""
        assert condition(await self.request(room)) is None
        own = await self.enter(room, nick)
        assert "110" in codes(own), ET.tostring(own)
        return own

    async def presence(self, occupant: str) -> ET.Element:
        return await self.take(lambda it: it.tag.endswith("}presence") and it.get("from") == occupant)

    async def leave(self, room: str, nick: str, status: str = "") -> None:
        self.send(f"<presence type='unavailable' to='{room}/{nick}'><status>{status}</status></presence>")
        await self.take(lambda it: it.get("from") == f"{room}/{nick}" and it.get("type") == "unavailable")

    async def destroyed(self, room: str) -> ET.Element:
        """The element that says why a room has ended."""
        path = "{*}x/{*}destroy"
        return (await self.take(lambda it: it.get("from", "").startswith(f"{room}/") and it.find(path) is not None)).find(path)

    async def shut_out(self, room: str) -> None:
        """Waits until it is removed from a room because the service ends (XEP-0045, 11.2)."""
        await self.take(lambda it: it.get("from", "").startswith(f"{room}/") and {"110", "332"} <= codes(it))

    async def open_lobby(self, room: str) -> None:
        fields = {"FORM_TYPE": f"{ROOMS}#roomconfig", "muc#roomconfig_membersonly": "true"}
        form = "".join(f"<field var='{name}'><value>{value}</value></field>" for name, value in fields.items())
        query = f"<query xmlns='{ROOMS}#owner'><x xmlns='jabber:x:data' type='submit'>{form}</x></query>"
        assert condition(await self.ask(room, query, "set")) is None

    def command(self, service: str, payload: str) -> None:
        self.send(f"<message to='{service}.{DOMAIN}'>{payload}</message>")

    def breakout(self, action: str, **attributes: str) -> None:
        written = "".join(f" {name}='{value}'" for name, value in attributes.items())
        self.command("breakout", f"<breakout_rooms type='features/breakout-rooms/{action}'{written}/>")

    def set_metadata(self, room: str, key: str, data: object) -> None:
        text = escape(json.dumps({"key": key, "data": data}))
        self.command("metadata", f"<room_metadata xmlns='{JITSI}' room='{room}'>{text}</room_metadata>")

    async def notice(self, service: str, fits: Callable[[Json], object] = bool) -> Json:
        """The first notice of a service that fits."""
        sender = f"{service}.{DOMAIN}"
        return notice_in(await self.take(lambda it: it.get("from") == sender and it.get("type") is None and fits(notice_in(it))))

    async def refusal(self, service: str) -> str | None:
        return condition(await self.take(lambda it: it.get("from") == f"{service}.{DOMAIN}" and it.get("type") == "error"))

    async def meeting_id(self, room: str) -> str:
        return (await self.ask(room, f"<query xmlns='{INFO}'/>")).findtext(".//{*}field[@var='muc#roominfo_meetingId']/{*}value")


class Focus(Party):
    """Creates each room that it is asked for, and promotes participants as jicofo does, which reads no token.

    If it `authenticates`, it promotes everybody from the domain of participants who has asked it for a conference. Otherwise it elects
    the first participant, and the next one when that one leaves, unless an owner is present or the room is a breakout room.
    """

    def __init__(self, server: Server, authenticates: bool = False) -> None:
        super().__init__(server, f"focus@{AUTH}")
        self.authenticates, self.is_answering = authenticates, True
        self.rooms: set[str] = set()
        self.authenticated: set[str] = set()
        self.members: dict[str, dict[str, dict[str, str]]] = {}
        self.elected: dict[str, str] = {}

    def receive(self, text: str) -> None:
        stanza = ET.fromstring(text)
        room, _, nick = stanza.get("from", "").partition("/")
        if self.is_answering and stanza.get("type") == "set" and stanza.find(f"{{{FOCUS}}}conference") is not None:
            return self.answer(stanza)
        if stanza.tag.endswith("}presence") and nick == "focus" and stanza.get("type"):
            self.rooms.discard(room)
            self.members.pop(room, None)
            self.elected.pop(room, None)
        elif stanza.tag.endswith("}presence") and nick != "focus" and room in self.rooms:
            self.follow(room, nick, stanza)
        super().receive(text)

    def follow(self, room: str, nick: str, presence: ET.Element) -> None:
        members = self.members.setdefault(room, {})
        if presence.get("type"):
            members.pop(nick, None)
        elif f"@{HIDDEN}/" not in (member := item(presence))["jid"]:
            if nick not in members and member["jid"] in self.authenticated:
                self.promote(room, member)
            members[nick] = member

        if not self.authenticates and "@muc." in room and self.elected.get(room) not in members:
            self.elected[room] = min(members, key=lambda it: members[it]["affiliation"] != "owner", default="")
            if members:
                self.promote(room, members[self.elected[room]])

    def promote(self, room: str, member: dict[str, str]) -> None:
        if member["affiliation"] != "owner":
            owner = f"<item affiliation='owner' jid='{member['jid'].partition('/')[0]}'/>"
            self.send(f"<iq type='set' id='owner' to='{room}'><query xmlns='{ROOMS}#admin'>{owner}</query></iq>")

    def answer(self, request: ET.Element) -> None:
        asker = request.get("from", "").removeprefix(f"focus.{DOMAIN}/")
        if self.authenticates and f"@{DOMAIN}/" in asker:
            self.authenticated.add(asker)

        if (room := request[0].get("room")) not in self.rooms:
            self.rooms.add(room)
            self.send(f"<presence to='{room}/focus'><x xmlns='{ROOMS}'/></presence>")
        ready = f"<conference xmlns='{FOCUS}' room='{room}' ready='true' focusjid='{self.bare}'/>"
        self.send(f"<iq type='result' id='{request.get('id')}' to='{request.get('from')}'>{ready}</iq>")


def hang_up() -> None:
    """Drops all connections of this test, so that none tries to resume."""
    while Stream.opened:
        Stream.opened.pop().abort()


@asynccontextmanager
async def installation(cluster: Cluster, at: Node | None = None, **settings: object) -> AsyncIterator[Focus]:
    """Jitsi with these settings and its focus. Afterwards the cluster is whole, and has nothing of Jitsi."""
    set_jitsi(cluster, **settings)
    try:
        await applied(cluster)
        yield await Focus(cluster, authenticates="login" in settings).start(at)
    finally:
        hang_up()
        await cluster.whole()
        admin(cluster, "remove_jitsi")


async def moderator(party: Party, room: str, nick: str) -> ET.Element:
    """Joins as the first participant; returns the presence by which the focus has made it a moderator."""
    await party.join(room, nick)
    own = await party.presence(f"{room}/{nick}")
    assert item(own)["role"] == "moderator"
    return own


def permissions(presence: ET.Element) -> dict[str, str]:
    return {it.get("name"): it.get("val") for it in presence.iterfind(f"{{{JITSI}}}permissions/{{*}}p")}
