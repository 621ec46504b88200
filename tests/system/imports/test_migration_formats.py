"""ejabberd's compressed archives, an export for ejabberd, and sources with details that this server does not accept as they are."""

import asyncio
import base64
import shutil
import xml.etree.ElementTree as ET

import pytest

import former_servers
from belongings import ANN, BOB, CAT, DAN, ROOM, TEXT, canonical, fill, seen
from former_servers import DOMAIN, PASSWORD, Client, Site
from harness import Harness
from test_migration import arrive, data, prepare, without

from chat.archive import page  # isort: skip
from chat.rooms import configure, enter, say  # isort: skip
from wire import Unexpected  # isort: skip

J, OMEMO, MARKERS = "http://jabber.org/protocol", "eu.siacs.conversations.axolotl", "urn:xmpp:chat-markers:0"
HINT = (
    "I sent you an OMEMO encrypted message but your client doesn\u2019t seem to support that. "
    "Find more information on https://conversations.im/omemo"
)


def contents(sender: str) -> list[str]:
    """Every element and attribute for which the compression has a code, and strings with lengths of one, two and three bytes."""
    keys = "<key rid='1' prekey='true'>AA==</key><key rid='2' prekey='1'>AA==</key><iv>AA==</iv>"
    addresses = f"<address type='ofrom' jid='{BOB}/r'/><address type='cc' jid='far@other.test'/>"
    items = "<items node='{}'><item id='i'/></items>".format
    return [f"<body>{it}</body>" for it in (TEXT, HINT, "x" * 64, "x" * 4096)] + [
        f"<body>more</body>{it}"
        for it in (
            f"<encrypted xmlns='{OMEMO}'><header sid='3'>{keys}</header><payload>AA==</payload></encrypted><store xmlns='urn:xmpp:hints'/>",
            f"<encryption xmlns='urn:xmpp:eme:0' name='OMEMO' namespace='{OMEMO}'/><origin-id xmlns='urn:xmpp:sid:0' id='o'/>",
            "<encryption xmlns='urn:xmpp:eme:0' name='Other' namespace='urn:other'/><subject>S</subject><thread>T</thread>",
            *(f"<delay xmlns='urn:xmpp:delay' from='{by}' stamp='2020-01-01T00:00:00Z'/>" for by in (BOB, "other.test")),
            f"<addresses xmlns='{J}/address'>{addresses}</addresses><markable xmlns='{MARKERS}'/><received xmlns='{MARKERS}' id='r'/>",
            *(f"<displayed xmlns='{MARKERS}' id='d' sender='{by}'/>" for by in (f"{BOB}/r", f"{sender}2", "far@other.test")),
            "<archived xmlns='urn:xmpp:mam:tmp' by='other.test' id='a'/><stanza-id xmlns='urn:xmpp:sid:0' by='other.test' id='s'/>",
            f"<request xmlns='urn:xmpp:receipts'/><received xmlns='urn:xmpp:receipts' id='r'/><active xmlns='{J}/chatstates'/>",
            *(f"<x xmlns='{J}/muc#user'><invite from='{by}'><reason>R</reason></invite></x>" for by in (f"{BOB}/r", CAT)),
            *(f"<x xmlns='jabber:x:conference' jid='{room}'/>" for room in (sender, ROOM)),
            f"<event xmlns='{J}/pubsub#event'>{items('n')}</event><composing xmlns='{J}/chatstates'/>",
            f"<wrapped xmlns='urn:other'><event xmlns='{J}/pubsub#event'>{items('urn:xmpp:mucsub:nodes:messages')}</event></wrapped>",
            "<x xmlns='p1:push:custom' key='k' value='v'/><x xmlns='p1:pushed'/><replace xmlns='urn:xmpp:message-correct:0' id='c'/>",
            "<other xmlns='urn:other' a='b'>text<inner/></other>",
        )
    ]


def messages(site: Site, user: str, of: str = "") -> list[tuple]:
    """The attributes and children of the archived messages, without the IDs and real addresses that a server adds."""

    def is_added(child: ET.Element) -> bool:
        return child.get("by") in (user, of) or bool(of and child.tag.endswith(("muc#user}x", "}occupant-id")))

    found = page(Client(site, user), paging="<max>50</max>", of=of).messages
    return [(it.attrib, sorted(canonical(child) for child in it if not is_added(child))) for it in found]


async def test_ejabberds_compressed_archives_are_read(harness: Harness) -> None:
    live, copy = harness.directory / "live.sqlite", harness.directory / "copy.sqlite"
    database = {"sql_type": "sqlite", "sql_database": str(live), "new_sql_schema": True}
    with former_servers.ejabberd(harness.directory / "ejabberd", database, compress=True) as server:
        for name in "ann", "bob.b", "dan":
            server.site.add_user(name)
        ann, bob, dan = (Client(server.site, jid).available() for jid in (ANN, BOB, DAN))
        for content in (sent := contents(ann.jid)):
            ann.write(BOB, content)
        for to, attributes in (bob.jid, "type='normal' xml:lang='de'"), (BOB, "xml:lang='en'"):
            ann.send(f"<message to='{to}' {attributes}><body>last</body></message>")
        enter(ann, ROOM, "ann")
        configure(ann, ROOM, persistentroom=1)
        say(ann, ROOM, "hello")
        # ejabberd cannot read such a row itself.
        dan.write(DAN, f"<body>{'y' * 70_000}</body>")
        before = [messages(server.site, *it) for it in ([ANN], [BOB], [ANN, ROOM])]
        shutil.copy(live, copy)
    assert [len(it) for it in before] == [len(sent) + 2, len(sent) + 2, 1] and b"<message" not in copy.read_bytes()
    async with harness.node() as node:
        site = prepare(node)
        arrive(node, copy, lacking=("the body is imported", "last activity"))
        assert [messages(site, *it) for it in ([ANN], [BOB], [ANN, ROOM])] == before
        assert set(page(Client(site, DAN)).messages[0].findtext("{*}body")) == {"y"}


async def test_ejabberd_imports_an_export(harness: Harness) -> None:
    export = harness.directory / "export.xml"
    async with harness.node() as node:
        site = prepare(node)
        site.add_user = lambda name: node.user(name, PASSWORD)
        await asyncio.to_thread(fill, site)
        node.user("leaver", PASSWORD)
        node.xmpp("user", "disable", "leaver")
        assert data(node, "export", "--for", "ejabberd", harness.directory / "folder")[0] == 2
        code, report = data(node, "export", "--for", "ejabberd", export)
        skipped = {name for note in report["left_out"].values() for name in note["examples"]}
        assert code == 0 and {ROOM, f"leaver@{DOMAIN}"} <= skipped, report
        before = seen(site)
    # The report lists the outgoing request, which ejabberd does not import.
    assert [it["examples"] for text, it in report["left_out"].items() if "outgoing" in text] == [[ANN]]
    before["rosters"][0][CAT] = (None, "none", None, [])
    with former_servers.ejabberd(harness.directory / "ejabberd") as server:
        assert server.command("import_piefxis", file=str(export)) == 0
        absent = "pep", "archives", "room", "preferences"
        assert without(seen(server.site, has_room=False), *absent) == without(before, *absent) and before["vcard"]["BINVAL"]
        for password in PASSWORD, "":
            with pytest.raises(Unexpected, match="password is refused"):
                Client(server.site, f"leaver@{DOMAIN}", password)


async def test_odd_names_and_photos_are_imported_and_placeholders_are_not(harness: Harness) -> None:
    odd, photo = f"i\u2665u@{DOMAIN}", base64.b64encode(bytes(range(250)) * 1000 + b"!").decode()
    card = "<vCard xmlns='vcard-temp'><FN>Name</FN><PHOTO><TYPE>image/png</TYPE><BINVAL>{}</BINVAL></PHOTO></vCard>".format
    message = f"<message xmlns='jabber:client' type='chat' from='{odd}/A \u00b7 B' to='{ANN}'><body>hi</body></message>"
    stamp = "<delay xmlns='urn:xmpp:delay' stamp='2020-01-01T00:00:00Z'/>"
    archived = f"<result xmlns='urn:xmpp:mam:2' id='1'><forwarded xmlns='urn:xmpp:forward:0'>{stamp}{message}</forwarded></result>"
    users = f"""<user name='ann' password='{PASSWORD}'>{card(photo.rstrip("="))}<archive xmlns='urn:xmpp:pie:0#mam'>{archived}</archive>
        <query xmlns='jabber:iq:roster'><item jid='{odd}' subscription='both'/></query></user>
        <user name='i\u2665u' password='{PASSWORD}'>{card("A" * (3 << 20))}</user><user name='dan' password='dan'/>"""
    source = harness.directory / "source.xml"
    source.write_text(f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'>{users}</host></server-data>")
    async with harness.node() as node:
        site = prepare(node)
        differences = data(node, "import", "--dry-run", source)[1]["differences"]
        assert [it["names"] for text, it in differences.items() if "--rename" in text] == [[odd]]
        assert data(node, "import", source, "--rename", f"{odd}=ann")[0] == 2
        code, report = data(node, "import", source, "--rename", f"{odd}=ilu")
        assert code == 1 and [it["names"] for it in report["differences"].values()] == [[DAN]], report
        assert ["too large" in it for it in report["left_out"]] == [True], report
        ann, ilu = Client(site, ANN), Client(site, f"ilu@{DOMAIN}")
        assert ilu.get("<vCard xmlns='vcard-temp'/>", ANN).findtext(".//{*}BINVAL") == photo
        assert [it.text for it in ann.get("<vCard xmlns='vcard-temp'/>", ilu.bare)[0]] == ["Name"]
        assert ann.get("<query xmlns='jabber:iq:roster'/>").find(".//{*}item").get("jid") == ilu.bare
        assert [it.get("from") for it in page(ann).messages] == [f"{ilu.bare}/A - B"]
        node.xmpp("user", "enable", "dan")
        with pytest.raises(Unexpected, match="password is refused"):
            Client(site, DAN, "dan")
