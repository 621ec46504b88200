"""Gives users and a room all that a move must bring along, and reads it back. Both go through client streams, on any server."""

import base64
import xml.etree.ElementTree as ET
from datetime import datetime

from former_servers import DOMAIN, ROOMS  # isort: skip

from chat.archive import MAM, page
from chat.client import Client, Element, Site, form
from chat.pep import BOOKMARKS, PUBSUB, publication, request
from chat.rooms import MUC, configure, enter, say

ANN, BOB, CAT, DAN = (f"{name}@{DOMAIN}" for name in ("ann", "bob.b", "cät", "dan"))
ROOM, DOOR = f"café@{ROOMS}", "open sesame"
#: What must survive Lua, Erlang, SQL and XML.
TEXT = 'Café 東京 😀 &amp; &lt;b&gt; "quoted" it\'s \\n \\ ]]&gt; 100%\ttab\nline'
DEVICES, BUNDLE = "eu.siacs.conversations.axolotl.devicelist", "eu.siacs.conversations.axolotl.bundles:7"
DIARY, NOTES = "urn:example:diary", "<notes xmlns='urn:example:notes'>{}</notes>"
PHOTO = base64.b64encode(b"\x89PNG\r\n\x1a\n" + bytes(range(256)) * 20).decode()
CARD = f"""<vCard xmlns='vcard-temp'><FN>Ann Café</FN><N><FAMILY>Café</FAMILY><GIVEN>Ann</GIVEN></N><NICKNAME>annie</NICKNAME>
<EMAIL><WORK/><INTERNET/><USERID>ann@mail.test</USERID></EMAIL><TEL><HOME/><NUMBER>+1 555 0100</NUMBER></TEL><URL>https://ann.test/</URL>
<PHOTO><TYPE>image/png</TYPE><BINVAL>{PHOTO}</BINVAL></PHOTO></vCard>"""
CARD_FIELDS = "FN", "FAMILY", "GIVEN", "NICKNAME", "USERID", "NUMBER", "URL", "BINVAL"
SETTINGS = {"roomname": "Café", "roomdesc": "For all", "persistentroom": 1, "membersonly": 1, "moderatedroom": 1, "publicroom": 0}


class Unconfirming(Client):
    """Answers no ping. An answer would confirm the messages that it has got, and they would wait no longer."""

    def send(self, text: str) -> None:
        if not text.startswith("<iq type='result'"):
            super().send(text)


def fill(site: Site) -> None:
    for jid in ANN, BOB, CAT, DAN:
        site.add_user(jid.partition("@")[0])
    cat = Client(site, CAT)
    cat.set("<query xmlns='jabber:iq:roster'><item jid='far@other.test'/></query>")
    cat.end()
    ann, bob, dan = (Client(site, jid).available() for jid in (ANN, BOB, DAN))
    for one, other in (ann, bob), (bob, ann), (dan, ann):
        one.send(f"<presence type='subscribe' to='{other.bare}'/>")
        other.take(f".[@type='subscribe'][@from='{one.bare}']")
        other.send(f"<presence type='subscribed' to='{one.bare}'/>")
        one.take(f".[@from='{other.jid}']")
    ann.set(f"<query xmlns='jabber:iq:roster'><item jid='{BOB}' name='Böb &amp; \"Co\"'><group>A</group><group>Bü</group></item></query>")
    ann.send(f"<presence type='subscribe' to='{CAT}'/>")
    ann.set("<block xmlns='urn:xmpp:blocking'><item jid='spam@other.test'/><item jid='spam.test'/></block>")
    ann.set(CARD)
    ann.set(f"<query xmlns='jabber:iq:private'>{NOTES.format(TEXT)}</query>")
    mark = f"<conference jid='{ROOM}' name='Café' autojoin='true'><nick>ann</nick></conference>"
    ann.set(f"<query xmlns='jabber:iq:private'><storage xmlns='storage:bookmarks'>{mark}</storage></query>")
    mark = f"<conference xmlns='{BOOKMARKS}' name='Café' autojoin='true'><nick>bob</nick></conference>"
    bob.set(publication(ROOM, BOOKMARKS, mark, access_model="whitelist", persist_items="true"))
    ann.set(publication("current", DEVICES, "<list xmlns='eu.siacs.conversations.axolotl'><device id='7'/></list>", access_model="open"))
    ann.set(publication("current", BUNDLE, f"<bundle xmlns='eu.siacs.conversations.axolotl'>{PHOTO}</bundle>", access_model="open"))
    settings = form(f"{PUBSUB}#node_config", {"pubsub#max_items": 5, "pubsub#access_model": "whitelist"})
    ann.set(f"<pubsub xmlns='{PUBSUB}'><create node='{DIARY}'/><configure>{settings}</configure></pubsub>")
    for day in "monday", "friday":
        ann.set(publication(day, DIARY, f"<day xmlns='{DIARY}' xml:lang='de'>{TEXT}</day>"))
    ann.tell(bob, *range(8))
    bob.write(ANN, f"<body>{TEXT}</body>")
    for body in "one", "two", "two":
        ann.write(CAT, f"<body>{body}</body>")
    dan.set(f"<prefs xmlns='{MAM}' default='roster'><always><jid>{CAT}</jid></always><never><jid>{BOB}</jid></never></prefs>")
    enter(ann, ROOM, "ann")
    configure(ann, ROOM, **SETTINGS, whois="moderators", passwordprotectedroom=1, roomsecret=DOOR)
    for jid, affiliation in (BOB, "member"), (CAT, "admin"), (DAN, "outcast"):
        ann.set(f"<query xmlns='{MUC}#admin'><item jid='{jid}' affiliation='{affiliation}'/></query>", ROOM)
    join(bob)
    ann.write(ROOM, "<subject>Tea &amp; cake</subject>", "groupchat")
    for client, body in (ann, "hello"), (bob, "hi"), (ann, "bye"):
        say(client, ROOM, body)
    for client in ann, bob, dan:
        client.end()


def say_more(site: Site) -> None:
    """Adds a message to the archives of ann and bob, and to that of the room."""
    ann, bob = Client(site, ANN), Client(site, BOB).available()
    ann.tell(bob, "more")
    join(ann)
    say(ann, ROOM, "still here")
    for client in ann, bob:
        client.end()


def join(client: Client) -> Element:
    """Enters the room, and returns its subject."""
    client.send(f"<presence to='{ROOM}/{client.bare[:3]}'><x xmlns='{MUC}'><password>{DOOR}</password></x></presence>")
    return client.take(".[@type='groupchat']/{*}subject")


def canonical(element: Element) -> str:
    return ET.canonicalize(ET.tostring(element), rewrite_prefixes=True)


def node(reader: Client, name: str, of: str = "") -> dict[str, str] | None:
    answer = reader.ask("get", request(name), of)
    return {it.get("id"): canonical(it[0]) for it in answer.iterfind(f".//{{{PUBSUB}}}items/{{*}}item")} or None


def second(element: Element) -> datetime:
    return datetime.fromisoformat(element.find(".//{urn:xmpp:delay}delay").get("stamp")).replace(microsecond=0)


def archive(reader: Client, of: str = "") -> list[tuple]:
    """Its messages, read in pages of three."""
    found, after = [], ""
    while results := page(reader, paging=f"<max>3</max>{after}", of=of).results:
        for result in results:
            message = result.find("{*}forwarded/{*}message")
            real = [it.get("jid") for it in message.iterfind("{*}x/{*}item[@jid]")]
            found.append((result.get("id"), second(result), message.get("from"), message.findtext("{*}body"), real))
        after = f"<after>{found[-1][0]}</after>"
    return found


def roster(client: Client) -> dict[str, tuple]:
    items = client.get("<query xmlns='jabber:iq:roster'/>").iterfind(".//{*}item")
    return {it.get("jid"): (it.get("name"), it.get("subscription"), it.get("ask"), sorted(one.text for one in it)) for it in items}


def seen(site: Site, waiting: int = 3, has_room: bool = True) -> dict[str, object]:
    """What clients see. So many messages must wait. Other servers then forget them; this one waits for a confirmation."""
    ann, bob, cat, dan = clients = [Client(site, jid) for jid in (ANN, BOB, CAT, DAN)]
    card, private = bob.ask("get", "<vCard xmlns='vcard-temp'/>", ANN), "<query xmlns='jabber:iq:private'>{}</query>".format
    marks = ann.get(private("<storage xmlns='storage:bookmarks'/>")).iterfind(".//{*}conference")
    prefs = dan.get(f"<prefs xmlns='{MAM}'/>")[0]
    reader = Unconfirming(site, CAT).available()
    asker, messages = reader.take(".[@type='subscribe']").get("from"), [reader.take("{*}body") for _ in range(waiting)]
    assert not reader.gets("{*}body"), "more messages wait"
    reader.end()
    found = {
        "request": asker,
        "waiting": [(it.get("from"), it.findtext("{*}body"), len(it.findall("{*}delay")), second(it)) for it in messages],
        "rosters": [roster(it) for it in clients],
        "blocked": sorted(it.get("jid") for it in ann.get("<blocklist xmlns='urn:xmpp:blocking'/>")[0]),
        "vcard": {name: "".join(card.findtext(f".//{{*}}{name}", "").split()) for name in CARD_FIELDS},
        "private": ann.get(private(NOTES.format(""))).findtext(".//{*}notes"),
        "bookmarks": [(it.get("jid"), it.get("name"), it.findtext("{*}nick")) for it in marks],
        "pep": [node(cat, DEVICES, ANN), node(cat, BUNDLE, ANN), node(ann, DIARY), node(bob, DIARY, ANN), node(bob, BOOKMARKS)],
        "archives": [archive(it) for it in clients],
        "preferences": (prefs.get("default"), prefs.findtext("{*}always/{*}jid"), prefs.findtext("{*}never/{*}jid")),
    }
    # In ejabberd, this request creates a room that does not exist.
    if has_room:
        settings = ann.ask("get", f"<query xmlns='{MUC}#owner'/>", ROOM)
        found["room"] = room(ann, bob, settings) if settings.get("type") == "result" else None
    for client in clients:
        client.end()
    return found


def room(ann: Client, bob: Client, settings: Element) -> dict[str, object]:
    def value(name: str) -> str:
        text = settings.findtext(f".//{{*}}field[@var='muc#roomconfig_{name}']/{{*}}value")
        return {"true": "1", "false": "0"}.get(text, text)

    def affiliated(kind: str) -> list[str]:
        return [it.get("jid") for it in ann.get(f"<query xmlns='{MUC}#admin'><item affiliation='{kind}'/></query>", ROOM)[0]]

    subject = join(bob)
    return {
        "settings": {name: value(name) for name in [*SETTINGS, "whois", "roomsecret"]},
        "affiliations": [affiliated(it) for it in ("owner", "admin", "member", "outcast")],
        "subject": (subject.get("from"), subject.findtext("{*}subject")),
        "archive": [it for it in archive(bob, ROOM) if it[3]],
    }
