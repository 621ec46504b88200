"""The archives of rooms, and moderation."""

from .archive import MAM, page, query, stamps
from .client import Client, Element, Site, case, expect, form, refused

MUC = "http://jabber.org/protocol/muc"
MODERATE = {
    "urn:xmpp:message-moderate:1": "<moderate xmlns='urn:xmpp:message-moderate:1' id='{}'>"
    "<retract xmlns='urn:xmpp:message-retract:1'/></moderate>",
    "urn:xmpp:message-moderate:0": "<apply-to xmlns='urn:xmpp:fasten:0' id='{}'><moderate xmlns='urn:xmpp:message-moderate:0'>"
    "<retract xmlns='urn:xmpp:message-retract:0'/></moderate></apply-to>",
}


def enter(client: Client, room: str, nick: str) -> Element:
    """The presence that the client gets of itself."""
    client.send(f"<presence to='{room}/{nick}'><x xmlns='{MUC}'/></presence>")
    return client.take(".//{*}status[@code='110']")


def configure(owner: Client, room: str, **settings: object) -> None:
    fields = {f"muc#roomconfig_{name}": value for name, value in settings.items()}
    owner.set(f"<query xmlns='{MUC}#owner'>{form(f'{MUC}#roomconfig', fields)}</query>", room)


def meeting(site: Site, **settings: object) -> tuple[str, Client, Client]:
    """A room with its owner ann, and with bob."""
    ann, bob = site.people(2)
    room = f"{ann.bare.partition('@')[0]}@conference.{site.domain}"
    enter(ann, room, "ann")
    configure(ann, room, **{"whois": "moderators"} | settings)
    enter(bob, room, "bob")
    return room, ann, bob


def say(client: Client, room: str, body: str, more: str = "") -> list[str]:
    """The ids that the room has given the message."""
    client.write(room, f"<body>{body}</body>{more}", "groupchat")
    return stamps(client.take(f"{{*}}body[.='{body}']"), room)


def real_jids(client: Client, room: str) -> list[str]:
    return [it.get("jid") for message in page(client, of=room).messages for it in message.iterfind("{*}x/{*}item[@jid]")]


@case("XEP-0313, 6.1.2", "MUST")
def a_room_archives_public_messages_once_and_omits_private_messages(site: Site) -> None:
    room, ann, bob = meeting(site)
    expect(MAM in bob.features(room), "not announced")
    ann.write(f"{room}/bob", "<body>private</body>")
    ids = say(ann, room, "a")
    found = page(bob, of=room)
    expect((found.text, found.ids) == ("a", ids), f"{found.text} under other ids")
    expect((found.messages[0].get("from"), found.messages[0].get("to")) == (f"{room}/ann", None), "other addresses")


@case("XEP-0313, 6.1.2", "MUST")
def only_users_who_may_join_a_room_can_read_its_archive(site: Site) -> None:
    room, ann, bob = meeting(site)
    say(ann, room, "a")
    ann.set(f"<query xmlns='{MUC}#admin'><item affiliation='outcast' jid='{bob.bare}'/></query>", room)
    (cat,) = site.people(1)
    expect(page(cat, of=room).text == "a", "an open room is closed")
    expect(bob.ask("set", query(), room).get("type") == "error", "an outcast reads it")
    configure(ann, room, membersonly=1)
    expect(cat.ask("set", query(), room).get("type") == "error", "a stranger reads it")


@case("XEP-0313, 6.1.2", "care")
def a_password_protects_the_archive_of_a_room(site: Site) -> None:
    room, ann, _ = meeting(site)
    configure(ann, room, passwordprotectedroom=1, roomsecret="secret")
    say(ann, room, "a")
    refused(site.people(1)[0].ask("set", query(), room))


@case("XEP-0313, 6.1.2", "SHOULD")
def a_room_archive_shows_real_JIDs_only_if_the_room_does(site: Site) -> None:
    for whois in "moderators", "anyone":
        room, ann, bob = meeting(site, whois=whois)
        say(ann, room, "a")
        expect(any(ann.bare in it for it in real_jids(bob, room)) == (whois == "anyone"), f"not if they are for {whois}")


@case("XEP-0313, 6.1.2", "choice")
def a_moderator_sees_real_JIDs_in_the_archive_of_a_semianonymous_room(site: Site) -> str:
    room, ann, bob = meeting(site)
    say(bob, room, "b")
    return "yes" if real_jids(ann, room) else "no"


@case("XEP-0313, 8.4", "MUST")
def a_real_JID_that_an_occupant_has_forged_is_not_archived(site: Site) -> None:
    room, ann, bob = meeting(site, whois="anyone")
    say(bob, room, "b", f"<x xmlns='{MUC}#user'><item jid='forged@{site.domain}'/></x>")
    expect(f"forged@{site.domain}" not in real_jids(ann, room), "it is")


def moderate(site: Site, version: str) -> None:
    room, ann, bob = meeting(site)
    expect(version in ann.features(room), "not offered")
    request = MODERATE[version].format(*say(bob, room, "spam"))
    refused(bob.ask("set", request, room), "forbidden")
    ann.set(request, room)
    expect(bob.take(f".//{{{version}}}moderated").get("from") == room, "the notice is not from the room")
    expect("spam" not in page(bob, of=room).text, "it stays in the archive")


@case("XEP-0425, 3", "MAY")
def only_a_moderator_retracts_a_message(site: Site) -> None:
    moderate(site, "urn:xmpp:message-moderate:1")


@case("XEP-0425, version 0.2", "MAY")
def only_a_moderator_retracts_a_message_in_the_older_form(site: Site) -> None:
    moderate(site, "urn:xmpp:message-moderate:0")
