"""Devices that record all that they receive, and the steps into which a flow divides the record."""

import select
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial

from chat.client import INFO, PASSWORD, PATIENCE, Client, Element, Site, expect
from wire import SM, Mark, Peer, Unexpected, binding, iq

from .transcript import Normaliser, Transcript

STANZAS = {f"{{jabber:client}}{name}" for name in ("iq", "message", "presence")}
LANGUAGE = " xml:lang='en'"
FLOWS = []


def flow(function: Callable[..., None], *arguments: object, name: str = "") -> Callable[..., None]:
    """Registers a flow, which gets `arguments` and then a stage."""
    FLOWS.append((name or function.__name__.replace("_", " "), partial(function, *arguments)))
    return function


class Device(Client):
    """A client with a fixed resource and stream management. It answers requests as an app does."""

    #: The answer to service discovery.
    disco = ""

    def __init__(self, stage: "Stage", bare: str, resource: str) -> None:
        self.stage, self.site, self.bare, self.jid = stage, stage.site, bare, f"{bare}/{resource}"
        self.inbox, self.received, self.handled, self.connected = [], [], None, False
        stage.devices.append(self)

    def connect(self) -> None:
        Peer.__init__(self, self.site.clients, PATIENCE)
        self.begin(LANGUAGE)
        self.scram(self.bare.partition("@")[0], PASSWORD)
        self.connected = True
        self.begin(LANGUAGE)

    def bind(self) -> None:
        self.handled = None
        self.connect()
        self.request("bind", "set", binding(self.jid.partition("/")[2]))
        self.send(f"<enable xmlns='{SM}' resume='true'/>")
        self.session, self.handled = self.take(".[@resume]").get("id"), 0

    def suspend(self) -> None:
        """Loses the connection without closing the stream."""
        self.acknowledge()
        self.socket.settimeout(PATIENCE)
        self.socket.shutdown(socket.SHUT_WR)
        with suppress(ConnectionError):
            while self.socket.recv(4096):
                pass
        self.connected = False

    def resume(self) -> None:
        self.connect()
        self.send(f"<resume xmlns='{SM}' previd='{self.session}' h='{self.handled}'/>")
        self.take(".[@previd]")

    def log_out(self) -> None:
        self.send("<presence type='unavailable'/>")
        self.acknowledge()
        self.end()
        self.connected = False

    def acknowledge(self) -> None:
        self.fence()
        self.send(f"<a xmlns='{SM}' h='{self.handled}'/>")

    def element(self, patience: float | None = None) -> Element:
        element = self.event(patience)
        expect(not isinstance(element, Mark), f"the stream of {self.jid} has ended")
        if element.tag in STANZAS and self.handled is not None:
            self.handled += 1
        if element.tag == f"{{{SM}}}r":
            self.send(f"<a xmlns='{SM}' h='{self.handled}'/>")
        elif self.connected and element.tag != f"{{{SM}}}a" and element.get("id") != "fence":
            is_keepalive = element.get("from") == self.site.domain and element.find("{urn:xmpp:ping}ping") is not None
            self.received += [] if is_keepalive else [element]
            if element.get("type") in ("get", "set"):
                self.answer(element)
        return element

    def answer(self, request: Element) -> None:
        to, payload = f" to='{request.get('from')}'" if request.get("from") else "", ""
        if (query := request.find(f"{{{INFO}}}query")) is not None:
            payload = f"<query xmlns='{INFO}' node='{query.get('node', '')}'>{self.disco}</query>"
        self.send(f"<iq type='result' id='{request.get('id')}'{to}>{payload}</iq>")

    def request(self, name: str, kind: str, payload: str, to: str = "") -> Element:
        """Sends an IQ with the ID `name`, and returns the response, which may be an error."""
        self.stage.normaliser.chosen.add(name)
        self.send(iq(kind, name, payload, to))
        while (response := self.take(f".[@id='{name}']")).get("type") in ("get", "set"):
            pass
        return response

    def message(self, name: str, to: str, content: str, kind: str = "chat") -> None:
        """Sends a message with the ID `name`."""
        self.stage.normaliser.chosen.add(name)
        self.send(f"<message id='{name}' to='{to}'" + (f" type='{kind}'" if kind else "") + f">{content}</message>")
        self.stage.settle(self)

    def presence(self, to: str, kind: str = "", content: str = "") -> None:
        self.send(f"<presence to='{to}'" + (f" type='{kind}'" if kind else "") + f">{content}</presence>")
        self.stage.settle(self)

    def fence(self) -> None:
        """Returns when a stanza has gone through the router and back, and with it all that was queued for this device."""
        self.send(f"<iq type='result' id='fence' to='{self.jid}'/>")
        self.take(".[@id='fence']")


class AppServer:
    """A component in the role of a push service."""

    connected = False

    def __init__(self, stage: "Stage") -> None:
        components = stage.site.components
        self.jid, self.stream, self.received = components.one.name, components.bound(components.one), []
        stage.devices.append(self)

    def await_notification(self) -> None:
        """The record shows if none comes."""
        with suppress(Unexpected):
            self.received.append(request := self.stream.element(PATIENCE))
            self.stream.send(f"<iq type='result' id='{request.get('id')}' from='{self.jid}' to='{request.get('from')}'/>")


class Stage:
    """One flow on one server. What devices receive outside a step is preparation, and is not compared."""

    def __init__(self, site: Site, name: str, quiet: float, transcript: Transcript) -> None:
        self.site, self.name, self.quiet, self.transcript = site, name, quiet, transcript
        self.devices, self.normaliser = [], Normaliser(site.domain)

    def user(self, alias: str) -> str:
        """The JID of a new user, whom the transcript calls `alias`."""
        bare = self.site.user()
        self.normaliser.users[bare.partition("@")[0]] = alias
        return bare

    def settle(self, first: Device | None = None) -> None:
        """Returns when `first` has been served, and a round of fences has brought nothing new."""
        connected = sorted((it for it in self.devices if it.connected), key=lambda it: it is not first)
        while True:
            before = sum(len(it.received) for it in connected)
            if self.quiet:
                select.select([it.socket for it in connected], [], [], self.quiet)
            for device in connected:
                device.fence()
            if before == sum(len(it.received) for it in connected):
                return

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        if any(it.received for it in self.devices):
            self.collect()
        title = f"{self.name}: {name}"
        try:
            yield
            self.transcript[title] = self.collect()
        except Unexpected as error:
            raise Unexpected(f"{title}: {error}") from error

    def collect(self) -> dict[str, list[Element]]:
        self.settle()
        record = {}
        for device in self.devices:
            if device.received:
                record[self.normaliser.text(device.jid)] = [self.normaliser.stanza(it, device.jid) for it in device.received]
            device.received, device.inbox = [], []
        return record
