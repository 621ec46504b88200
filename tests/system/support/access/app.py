"""The requests that the users of this test send, and the addresses of its deployment."""

import hmac
from xml.etree.ElementTree import Element

from harness import DOMAIN
from raw_client.blocking import Connection
from raw_client.protocol import CLIENT, SM, Refused, binding, encoded, local_name

from .state import EVERYBODY

TENANT = "tenant.test"
SERVICES = {"hall": f"rooms.{DOMAIN}", "board": f"rooms.{TENANT}"}
#: The service of the rooms that are made with default settings.
CIRCLES = f"circles.{DOMAIN}"
#: Owns all rooms and the private node, and writes to everybody. No step changes its rights.
HOST = f"host@{DOMAIN}"
HOST_PASSWORD = "password-of-the-host"
#: Receives one note from each desk.
NOTARY = f"notary@{DOMAIN}"
APP_SERVER = f"push.{DOMAIN}"
FEEDS = f"pubsub.{DOMAIN}"
MUC, PUBSUB = "http://jabber.org/protocol/muc", "http://jabber.org/protocol/pubsub"
FAST = "HT-SHA-256-NONE"


def address(name: str) -> str:
    if name in SERVICES:
        return f"{name}@{SERVICES[name]}"
    return TENANT if name == EVERYBODY else f"{name}@{TENANT}"


def form(kind: str, values: dict[str, object]) -> str:
    fields = "".join(f"<field var='{var}'><value>{value}</value></field>" for var, value in ({"FORM_TYPE": kind} | values).items())
    return f"<x xmlns='jabber:x:data' type='submit'>{fields}</x>"


class App(Connection):
    """A client. A method that returns a bool tells whether the server has permitted the action."""

    #: The stanzas received, for XEP-0198.
    handled = 0

    def element(self, patience: float | None = None) -> Element:
        found = super().element(patience)
        self.handled += found.tag.startswith(f"{{{CLIENT}}}")
        return found

    def news(self) -> list[Element]:
        """All that the server has queued since the last call."""
        self.fence()
        found, self.inbox = self.inbox, []
        return found

    def may(self, kind: str, payload: str, to: str = "") -> bool:
        return self.ask(kind, payload, to).get("type") == "result"

    def log_in(self, name: str, secret: str) -> bool:
        try:
            self.authenticate("PLAIN", f"\0{name}\0{secret}")
        except Refused as refusal:
            assert refusal.condition in ("not-authorized", "account-disabled"), refusal
            return False
        self.begin()
        return True

    def start(self, resource: str) -> None:
        self.set(binding(resource))

    def log_in_as_device(self, device: str, name: str, secret: str) -> str:
        """Starts a session, and returns a login token."""
        more = f"<bind xmlns='urn:xmpp:bind:0'><tag>tablet</tag></bind><request-token xmlns='urn:xmpp:fast:0' mechanism='{FAST}'/>"
        return self._sasl2("PLAIN", f"\0{name}\0{secret}".encode(), device, more).find("{*}token").get("token")

    def log_in_by_token(self, device: str, name: str, token: str) -> bool:
        proof = name.encode() + b"\0" + hmac.digest(token.encode(), b"Initiator", "sha256")
        return local_name(self._sasl2(FAST, proof, device, "<fast xmlns='urn:xmpp:fast:0'/>")) == "success"

    def _sasl2(self, mechanism: str, first: bytes, device: str, more: str) -> Element:
        agent = f"<user-agent id='{device}'><software>App</software><device>{device}</device></user-agent>"
        response = f"<initial-response>{encoded(first)}</initial-response>"
        self.send(f"<authenticate xmlns='urn:xmpp:sasl:2' mechanism='{mechanism}'>{response}{agent}{more}</authenticate>")
        return self.element()

    def enable_resumption(self) -> str:
        self.send(f"<enable xmlns='{SM}' resume='true'/>")
        enabled = self.take(".[@resume]")
        self.handled = 0
        return enabled.get("id")

    def resume(self, session: str, handled: int) -> bool:
        self.handled = handled
        self.send(f"<resume xmlns='{SM}' previd='{session}' h='{handled}'/>")
        return local_name(self.element()) == "resumed"

    def fall_asleep(self) -> None:
        self.send(f"<a xmlns='{SM}' h='{self.handled}'/>")
        self.fence()
        self.close()

    def enable_push(self, node: str) -> None:
        self.set(f"<enable xmlns='urn:xmpp:push:0' jid='{APP_SERVER}' node='{node}'/>")

    def present(self, token: str) -> bool:
        return self.may("set", f"<preauth xmlns='urn:xmpp:pars:0' token='{token}'/>")

    def register(self, name: str, password: str) -> bool:
        return self.may("set", f"<query xmlns='jabber:iq:register'><username>{name}</username><password>{password}</password></query>")

    def invitation(self) -> str:
        answer = self.set("<command xmlns='http://jabber.org/protocol/commands' node='urn:xmpp:invite#invite'/>", TENANT)
        return answer.findtext(".//{*}field[@var='uri']/{*}value")

    def slot(self) -> list[str]:
        """The URLs to upload and download one byte."""
        answer = self.get("<request xmlns='urn:xmpp:http:upload:0' filename='a' size='1'/>", f"upload.{TENANT}")
        return [answer.find(f"*/{{*}}{it}").get("url") for it in ("put", "get")]

    def write(self, to: str, text: str, kind: str = "chat") -> None:
        self.send(f"<message to='{to}' type='{kind}'><body>{text}</body></message>")

    def enter(self, room: str, nick: str, more: str = "") -> bool:
        self.send(f"<presence to='{room}/{nick}'><x xmlns='{MUC}'><history maxstanzas='0'/>{more}</x></presence>")
        own = (it for it in self.news() if it.find("*/{*}status[@code='110']") is not None)
        return any(it.get("from").startswith(room) and it.get("type") is None for it in own)

    def speak(self, room: str) -> bool:
        """The message has no body, so that it notifies nobody."""
        name = f"{id(self)}-{next(self.ids)}"
        self.send(f"<message to='{room}' type='groupchat' id='{name}'><word xmlns='urn:example'/></message>")
        return self.take(f".[@id='{name}']").get("type") == "groupchat"

    def moderate(self, room: str) -> bool:
        return self.may("get", f"<query xmlns='{MUC}#admin'><item role='participant'/></query>", room)

    def configure(self, room: str, **values: object) -> None:
        fields = form(f"{MUC}#roomconfig", {f"muc#roomconfig_{name}": value for name, value in values.items()})
        self.set(f"<query xmlns='{MUC}#owner'>{fields}</query>", room)

    def publish(self, key: str, text: str = "") -> bool:
        item = f"<item id='{key}'><body xmlns='urn:example'>{text}</body></item>"
        return self.may("set", f"<pubsub xmlns='{PUBSUB}'><publish node='feed'>{item}</publish></pubsub>", FEEDS)

    def feed(self) -> dict[str, str]:
        """The publisher of each item that this client can read."""
        answer = self.ask("get", f"<pubsub xmlns='{PUBSUB}'><items node='feed'/></pubsub>", FEEDS)
        return {it.get("id"): it.get("publisher") for it in answer.iterfind("*/*/{*}item")}

    def archive(self, to: str, query: str) -> list[str] | None:
        """The texts in an archive; `None` if the query is refused."""
        self.inbox.clear()
        if not self.may("set", f"<query xmlns='urn:xmpp:mam:2'>{query}</query>", to):
            return None
        return [body.text for it in self.inbox for body in it.iterfind("{*}result/*/*/{*}body")]
