"""Work that takes several requests, and the stanzas that cases share. A flow that adds something removes it, so that sizes stay."""

from collections.abc import Callable

from admin_api import PASSWORD
from harness import DOMAIN
from raw_client.protocol import Element

from .company import MUC, Company, join
from .data import BRIDGE, CLERK, HALL, HEAD, MARKERS, NOTICES, PLAZA, PRIVATE, PUBSUB, ROOMS, record
from .peers import Peer

DISCO = "http://jabber.org/protocol/disco"
#: `Company.admin` or `Company.application`.
Api = Callable[..., dict]


# Stanzas


def form(**fields: str) -> str:
    values = "".join(f"<field var='{name}'><value>{value}</value></field>" for name, value in fields.items())
    return f"<x xmlns='jabber:x:data' type='submit'>{values}</x>"


def pubsub(request: str, part: str = "") -> str:
    return f"<pubsub xmlns='http://jabber.org/protocol/pubsub{part}'>{request}</pubsub>"


def publish(peer: Peer, node: str, item: str, payload: str, to: str = "") -> None:
    peer.query("set", pubsub(f"<publish node='{node}'><item id='{item}'>{payload}</item></publish>"), to)


def say(c: Company, peer: Peer, to: str, content: str = "") -> list[Element]:
    kind = "groupchat" if to.endswith(ROOMS) else "chat"
    return peer.tell(f"<message type='{kind}' id='{c.data.name()}' from='{peer.jid}' to='{to}'>{content or c.data.body()}</message>")


def search_users(c: Company) -> None:
    c.clerk.query("set", f"<query xmlns='jabber:iq:search'>{form(search=c.part_of_name())}</query>", f"search.{DOMAIN}")


def history(peer: Peer, to: str = "", **filters: str) -> None:
    """The last page of an archive."""
    limits = "<set xmlns='http://jabber.org/protocol/rsm'><max>20</max><before/></set>"
    peer.query("set", f"<query xmlns='urn:xmpp:mam:2'>{form(FORM_TYPE='urn:xmpp:mam:2', **filters)}{limits}</query>", to)


def search(c: Company, to: str = "") -> None:
    history(c.head, to, **{"{urn:xmpp:fulltext:0}fulltext": c.one_of(c.data.vocabulary)})


# Clients and bridges


def log_in(c: Company, user: str) -> None:
    peer = Peer.client(c.node, user)
    peer.query("get", "<query xmlns='jabber:iq:roster'/>")
    peer.tell("<presence/>")
    peer.end()


def conversations(peer: Peer, max_pages: int) -> None:
    before = ""
    for _ in range(max_pages):
        (page,) = peer.query("get", f"<conversations xmlns='urn:xmppcluster:conversations:0'{before}/>")[-1]
        if not page.get("next"):
            return
        before = f" before='{page.get('next')}'"


def start_web_client(c: Company, user: str) -> None:
    """The requests of `Session.setUp` in the web client."""
    peer = Peer.client(c.node, user)
    peer.query("set", "<enable xmlns='urn:xmpp:carbons:2'/>")
    peer.query("get", "<query xmlns='jabber:iq:roster'/>")
    peer.query("get", "<blocklist xmlns='urn:xmpp:blocking'/>")
    peer.send("<presence/>")
    conversations(peer, max_pages=5)

    for bookmark in peer.query("get", pubsub("<items node='urn:xmpp:bookmarks:1'/>"))[-1].iterfind(".//{*}item"):
        room = bookmark.get("id")
        peer.query("get", f"<query xmlns='{DISCO}#info'/>", room)
        peer.tell(f"<presence to='{room}/web'><x xmlns='{MUC}'><history maxstanzas='0'/></x></presence>")
    peer.end()


def visit(peer: Peer, room: str, sender: str) -> None:
    nick = sender.partition("@")[0]
    peer.tell(join(room, nick, sender) + f"<presence from='{sender}' to='{room}/{nick}' type='unavailable'/>")


def visit_plaza(c: Company) -> None:
    visit(c.clerk, PLAZA, c.clerk.jid)
    c.bridge.tell()


def visit_from_bridge(c: Company, room: str) -> None:
    visit(c.bridge, room, f"{c.data.address(BRIDGE)}/app")


def post(c: Company, room: str) -> str:
    """The ID of a new message of `HEAD`."""
    return say(c, c.head, room)[-2].find("{*}stanza-id").get("id")


def react(c: Company) -> None:
    say(c, c.clerk, NOTICES, f"<reactions xmlns='urn:xmpp:reactions:0' id='{post(c, NOTICES)}'><reaction>👍</reaction></reactions>")


def retract(c: Company) -> None:
    say(c, c.head, HALL, f"<retract xmlns='urn:xmpp:message-retract:1' id='{post(c, HALL)}'/>")


def moderate(c: Company) -> None:
    retraction = "<retract xmlns='urn:xmpp:message-retract:1'/>"
    c.head.query("set", f"<moderate xmlns='urn:xmpp:message-moderate:1' id='{post(c, HALL)}'>{retraction}</moderate>", HALL)


def change_roster(c: Company) -> None:
    contact = c.someone()
    for change in "", " subscription='remove'":
        c.head.query("set", f"<query xmlns='jabber:iq:roster'><item jid='{contact}'{change}/></query>")


def change_blocklist(c: Company) -> None:
    address = c.data.address("spam.test")
    for verb in "block", "unblock":
        c.head.query("set", f"<{verb} xmlns='urn:xmpp:blocking'><item jid='{address}'/></{verb}>")


def change_affiliation(c: Company) -> None:
    for affiliation in "member", "none":
        c.head.query("set", f"<query xmlns='{MUC}#admin'><item jid='{CLERK}' affiliation='{affiliation}'/></query>", HALL)


def change_bookmark(c: Company) -> None:
    room, node = c.data.address(ROOMS), "urn:xmpp:bookmarks:1"
    publish(c.head, node, room, f"<conference xmlns='{node}' name='{c.data.title()}'/>")
    c.head.query("set", pubsub(f"<retract node='{node}'><item id='{room}'/></retract>"))


def mark_read(c: Company) -> None:
    marker = f"<displayed xmlns='{MARKERS}'><stanza-id xmlns='urn:xmpp:sid:0' by='{HEAD}' id='{c.data.name()}'/></displayed>"
    publish(c.head, MARKERS, c.one_of(c.data.partners[::2]), marker)


def subscribe(c: Company) -> None:
    for verb in "subscribe", "unsubscribe":
        c.clerk.query("set", pubsub(f"<{verb} node='subscribers' jid='{CLERK}'/>"), PUBSUB)


def leave_offline_messages(c: Company) -> str:
    user = c.data.address()
    stanzas = [f"type='chat' from='{c.someone()}/desk' to='{user}'>{c.data.body()}" for _ in range(100 * c.scale)]
    c.load([c.data.account(user), *c.data.archive(user, stanzas, kind="waiting")])
    return user


def fetch_offline_messages(c: Company, user: str) -> None:
    peer = Peer.client(c.node, user)
    peer.send("<presence/>")
    for _ in range(100 * c.scale):
        while peer.stanza().find("{*}body") is None:
            pass
    peer.end()


# The admin API and the API for applications


def preview(c: Company, request: str, **fields: object) -> None:
    c.admin("preview", request={request: fields})


def all_pages(api: Api, request: str, cursor: str = "after", **fields: object) -> None:
    while following := api(request, **fields).get("next"):
        fields[cursor] = following


def whole_history(c: Company) -> None:
    fields = {"owner": HALL, "limit": 100}
    while (page := c.application("find_messages", **fields))["more"]:
        fields["before"] = page["messages"][0]["id"]


def hire_and_remove(c: Company, domain: str) -> None:
    """The user comes with keys, so that hashing hides nothing."""
    user = c.data.address(domain)
    c.load([c.data.account(user)])
    c.admin("remove_user", name=user)


def disable_and_enable(api: Api, user: str) -> None:
    for request in "disable_user", "enable_user":
        api(request, name=user)


def rename_and_back(c: Company, request: str, name: str) -> None:
    other = c.data.name()
    c.admin(request, name=name, new_name=other)
    c.admin(request, name=other, new_name=name)


def add_and_remove_contact(api: Api, contact: str) -> None:
    api("put_roster_item", name=HEAD, contact=contact, mutual=True)
    api("remove_roster_item", name=HEAD, contact=contact)


def create_and_destroy_room(c: Company, api: Api) -> None:
    name = c.data.name()
    api("create_room", name=name, affiliations={HEAD: "owner", c.someone(): "member"})
    api("destroy_room", name=name)


def postpone_erasure(c: Company) -> None:
    targets = [{"user": {"name": c.someone()}}]
    c.admin("schedule_erasure", targets=targets, grace_seconds=3600)
    c.admin("cancel_erasure", targets=targets)


def fill_and_remove_group(c: Company) -> None:
    name = c.data.name()
    for _ in range(c.scale):
        c.admin("set_group", name=name, add_members=c.data.dice.sample(c.data.others, 90))
    c.admin("remove_group", name=name)


def busy_room(c: Company) -> str:
    """A new room whose members and messages grow."""
    room = c.data.address(ROOMS)
    c.load(c.data.room(room, c.data.dice.sample(c.data.others, 20 * c.scale), 500 * c.scale, PRIVATE))
    return room


def author(c: Company, scale: int) -> str:
    """A new user whose messages in rooms and in direct chats follow `scale`."""
    user = c.data.address()
    records = [c.data.account(user), *c.data.chats(user, c.data.others[:20], 200 * scale)]
    records.append(record(user, contacts=[{"jid": it} for it in c.data.dice.sample(c.data.others, 20 * scale)]))
    for _ in range(2 * scale):
        records += c.data.room(c.data.address(ROOMS), [c.someone(), user], 100, PRIVATE)
    c.load(records)
    return user


# The command line


def erase_author(c: Company, user: str) -> None:
    c.command("user remove --yes --erase-messages", user)


def backup(c: Company) -> tuple[object, ...]:
    """The arguments with which a command reads the new backup."""
    key, file = c.new_path(), c.new_path()
    c.command("backup --recipient", c.command("backup key", key).strip(), file)
    return file, "--identity", key


def lose_disk(c: Company) -> tuple[object, ...]:
    """Leaves an empty node, and returns its backup. The streams of the company are lost."""
    arguments = backup(c)
    c.node.kill()
    c.node.forget()
    c.node.start()
    c.streams.clear()
    return arguments


def restore(c: Company, arguments: tuple[object, ...]) -> None:
    c.command("restore", *arguments)
    c.node.cluster.settled()


def export_of_newcomers(c: Company) -> str:
    """XEP-0227 with new users."""
    keys = c.data.keys["scram_sha_1"]
    credentials = (
        f"<scram-credentials xmlns='urn:xmpp:pie:0#scram' mechanism='SCRAM-SHA-1'><iter-count>{keys['iterations']}</iter-count>"
        f"<salt>{keys['salt']}</salt><server-key>{keys['server_key']}</server-key><stored-key>{keys['stored_key']}</stored-key>"
        "</scram-credentials>"
    )

    def user() -> str:
        items = "".join(f"<item jid='{it}' subscription='none'/>" for it in c.data.dice.sample(c.data.others, 10))
        return f"<user name='{c.data.name()}'>{credentials}<query xmlns='jabber:iq:roster'>{items}</query></user>"

    users = "".join(user() for _ in range(30 * c.scale))
    return f"<server-data xmlns='urn:xmpp:pie:0'><host jid='{DOMAIN}'>{users}</host></server-data>"


def list_of_newcomers(c: Company) -> str:
    return "".join(f"{c.data.name()}:{PASSWORD}\n" for _ in range(5 * c.scale))
