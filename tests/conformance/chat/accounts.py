"""Push notifications, and the change of a password."""

import xml.etree.ElementTree as ET

from wire import Refused, Silence

from .client import PASSWORD, PATIENCE, QUIET, Client, Element, Site, case, expect, form, refused

PUSH = "urn:xmpp:push:0"


class AppServer:
    """A component with a node of its own. It skips what a server repeats because an earlier case's stream did not confirm it."""

    def __init__(self, site: Site) -> None:
        self.stream, self.node = site.components.bound(site.components.one), f"node{next(site.numbers)}"

    def notification(self, patience: float = PATIENCE) -> Element:
        while True:
            request = self.stream.element(patience)
            self.stream.answer(request)
            if request.find(f".//{{*}}publish[@node='{self.node}']") is not None:
                return request

    def is_notified(self) -> bool:
        try:
            self.notification(QUIET)
        except Silence:
            return False
        return True


def registered(site: Site) -> tuple[Client, Client, AppServer]:
    """A sender, a phone that has registered for push, and its app server."""
    app_server, (ann, bob) = AppServer(site), site.people(2)
    expect(PUSH in bob.features(bob.bare), "not offered")
    options = form("http://jabber.org/protocol/pubsub#publish-options", {"secret": "open sesame"})
    bob.set(f"<enable xmlns='{PUSH}' jid='{site.components.one.name}' node='{app_server.node}'>{options}</enable>")
    return ann, bob, app_server


def change(client: Client, password: str, user: str = "") -> Element:
    fields = f"<username>{(user or client.bare).partition('@')[0]}</username><password>{password}</password>"
    return client.ask("set", f"<query xmlns='jabber:iq:register'>{fields}</query>", client.site.domain)


def works(site: Site, user: str, password: str) -> bool:
    try:
        Client(site, user, password)
    except Refused as fault:
        expect(fault.step == "the password", fault)
        return False
    return True


@case("XEP-0357, 7", "SHOULD")
def the_app_server_is_notified_once_with_its_node_and_its_secret(site: Site) -> None:
    ann, bob, app_server = registered(site)
    bob.end()
    ann.write(bob.bare, "<body>a</body>")
    request = app_server.notification()
    expect(request.find(f".//{{*}}publish/{{*}}item/{{{PUSH}}}notification") is not None, "another request")
    expect(request.findtext(".//{*}publish-options//{*}field[@var='secret']/{*}value") == "open sesame", "without the secret")
    expect(not app_server.is_notified(), "twice")


@case("XEP-0357, 9", "care")
def a_notification_has_neither_text_nor_sender(site: Site) -> None:
    ann, bob, app_server = registered(site)
    bob.end()
    ann.write(bob.bare, "<body>wherefore</body>")
    request = ET.tostring(app_server.notification(), "unicode")
    expect("wherefore" not in request and ann.bare not in request, "it has")


@case("XEP-0357, 7", "choice")
def fields_in_the_summary_of_a_notification(site: Site) -> str:
    ann, bob, app_server = registered(site)
    bob.end()
    ann.write(bob.bare, "<body>a</body>")
    fields = app_server.notification().iterfind(f".//{{{PUSH}}}notification//{{*}}field")
    return ", ".join(it.get("var") for it in fields if it.get("var") != "FORM_TYPE" and it.findtext("{*}value")) or "nothing"


@case("XEP-0357, 7", "care")
def chat_states_and_messages_to_an_active_client_cause_no_notification(site: Site) -> None:
    ann, bob, app_server = registered(site)
    ann.tell(bob, "a")
    expect(not app_server.is_notified(), "a client that reads does")
    bob.end()
    ann.write(bob.bare, "<composing xmlns='http://jabber.org/protocol/chatstates'/>")
    expect(not app_server.is_notified(), "a chat state does")


@case("XEP-0357, 6", "MUST")
def an_app_server_that_was_disabled_is_not_notified(site: Site) -> None:
    ann, bob, app_server = registered(site)
    bob.set(f"<disable xmlns='{PUSH}' jid='{site.components.one.name}'/>")
    bob.end()
    ann.write(bob.bare, "<body>a</body>")
    expect(not app_server.is_notified(), "it is")


@case("XEP-0077, 3.3", "MUST")
def a_new_password_replaces_the_old_one(site: Site) -> None:
    (ann,) = site.people(1)
    Client.result(change(ann, "battery staple"))
    expect(works(site, ann.bare, "battery staple") and not works(site, ann.bare, PASSWORD), "no")


@case("XEP-0077, 3.3", "MUST")
def an_empty_password_changes_nothing(site: Site) -> None:
    (ann,) = site.people(1)
    change(ann, "")
    expect(works(site, ann.bare, PASSWORD), "the old one is gone")


@case("XEP-0077, 3.3", "care")
def the_password_of_another_user_cannot_be_changed(site: Site) -> None:
    ann, bob = site.people(2)
    refused(change(ann, "battery staple", bob.bare))
    expect(works(site, bob.bare, PASSWORD), "it is changed")


@case("XEP-0077, 3.3", "care")
def a_new_password_ends_the_other_sessions(site: Site) -> None:
    (ann,) = site.people(1)
    other = Client(site, ann.bare)
    Client.result(change(ann, "battery staple"))
    ann.fence()
    other.error("reset", "not-authorized")
