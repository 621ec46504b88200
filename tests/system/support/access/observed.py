"""The facts that real clients find. No attempt changes a right, and each wait ends with an answer of the server."""

import json
import secrets
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection

from raw_client.protocol import Silence, Unexpected

from .app import APP_SERVER, CIRCLES, FEEDS, HOST, NOTARY, PUBSUB, SERVICES, TENANT, App, address, form
from .state import NAMES, ROOMS
from .world import World

NEWEST = "<set xmlns='http://jabber.org/protocol/rsm'><max>1</max><before/></set>"
KEYS = f"<pubsub xmlns='{PUBSUB}'><items node='urn:xmpp:omemo:2:devices'/></pubsub>"


def facts(world: World) -> Iterator[str]:
    text = secrets.token_hex(4)
    sessions = world.sessions()
    yield from (f"{name} has the session {it}" for name in NAMES for it in sessions[name])

    yield from _write_to_everybody(world, text)
    if world.host.publish("news", f"{text} feed"):
        yield from (f"the feed has {key} by {it.split('@')[0]}" for key, it in world.host.feed().items())
    yield from _of_desks(world, text)
    yield from _of_phones(world, sessions, text)
    yield from _of_tokens_and_links(world)

    contacts = str(world.ask("show_contacts"))
    yield from (f"{it} is the server's contact" for it in NAMES if address(it) in contacts)

    for name in NAMES:
        for secret in world.model.logins(name):
            if app := world.authenticated(name, secret):
                yield f"{name} logs in with {secret}"
                yield from _of_new_session(app, name, text, world.circles)

    yield from _of_applications(world)
    yield from _of_groups(world)

    # The next step must find the phones asleep.
    world.sessions()


def _write_to_everybody(world: World, text: str) -> Iterator[str]:
    world.notified()
    for room in ROOMS:
        world.host.enter(address(room), "host")

    for what, kind, recipients in ("a direct message", "chat", NAMES), *((it, "groupchat", [it]) for it in ROOMS):
        if world.held:
            world.pass_push_interval()
        for it in recipients:
            world.host.write(address(it), f"{text} {it}", kind)
        world.host.news()
        yield from (f"{it} is notified of {what}" for it in world.notified())


def _received(app: App, who: str, text: str) -> list[str]:
    bodies = (it.findtext(".//{*}body", "") for it in app.news())
    return [f"{who} receives the message to {it.split()[1]}" for it in bodies if it.startswith(text)]


def _of_desks(world: World, text: str) -> Iterator[str]:
    for key, held in world.held.items():
        if not held.desk:
            continue
        try:
            yield from _received(held.desk, f"desk-{key}", text)
        except Silence:
            raise
        except (Unexpected, OSError):
            held.desk.close()
            held.desk = None
            continue

        for room in ROOMS:
            yield from _of_reader(held.desk, f"desk-{key}", room, text)
            yield from _of_occupant(held.desk, f"desk-{key}", room)


def _of_phones(world: World, sessions: dict[str, list[str]], text: str) -> Iterator[str]:
    for name, resources in sessions.items():
        for key, held in world.held.items():
            secret = f"phone-{key}" in resources and world.model.secret(name)
            phone = secret and world.authenticated(name, secret)
            if phone and phone.resume(held.phone_session, held.phone_handled):
                yield from _received(phone, f"phone-{key}", text)
                phone.fall_asleep()
                held.phone_handled = phone.handled


def _of_tokens_and_links(world: World) -> Iterator[str]:
    accounts = world.model.state.accounts
    for key, held in world.held.items():
        for name in {held.name} | {name for name, it in accounts.items() if key in it.devices}:
            with closing(world.dial()) as app:
                if app.log_in_by_token(key, name, held.token):
                    yield f"the token of {key} logs in as {name}"

        if world.web.ask_now("GET", held.file).status == 200:
            yield f"the file of {key} is served"

        # A slot works only once, so it is tried only after it should have ended.
        has_ended = not any(key in it.having({"slot"}) for it in accounts.values())
        if has_ended and world.web.ask_now("PUT", held.slot, body=b"x").status == 201:
            yield f"the slot of {key} takes a file"

    for key, token in world.links.items():
        with closing(world.dial()) as app:
            if app.present(token):
                yield f"link {key} works"


def _of_groups(world: World) -> Iterator[str]:
    for group in world.ask("list_groups"):
        yield f"{group['name']} has {len(group['rooms'])} rooms"
        for member in world.ask("show_group", name=group["name"], domain=TENANT)["members"]:
            if (name := member["jid"].split("@")[0]) in NAMES:
                yield from (f"{name} is in {group['name']}: {it}" for it in member.get("sources", ["everyone"]))


def _of_applications(world: World) -> Iterator[str]:
    for token, back_end in world.back_ends.items():
        with closing(world.web.connect(back_end.url)[0]) as connection:
            yield from _of_token(connection, token, back_end.token)


def _of_token(connection: HTTPConnection, token: str, secret: str) -> Iterator[str]:
    def status(request: str, fields: dict[str, str]) -> int:
        connection.request("POST", f"/api/v1/{request}", json.dumps(fields).encode(), {"Authorization": f"Bearer {secret}"})
        answer = connection.getresponse()
        answer.read()
        return answer.status

    if status("find_messages", {"owner": HOST}) != 403:
        return
    yield f"{token} is valid"

    for name in NAMES:
        if status("find_messages", {"owner": name}) == 200:
            yield f"{token} reads the history of {name}"
        for to, deed in (f"sink@{APP_SERVER}", "sends"), *((address(it), f"speaks in {it}") for it in ROOMS):
            # A body would cause a delayed notification, which the next step would count.
            if status("send_message", {"from": name, "to": to, "text": "", "xml": "<word xmlns='urn:example'/>"}) == 200:
                yield f"{token} {deed} as {name}"


def _of_new_session(app: App, name: str, text: str, circles: dict[str, str]) -> Iterator[str]:
    app.start("browser")
    yield from (f"{name} reads the note of {it}" for it in app.archive("", form("urn:xmpp:mam:2", {"with": NOTARY})))
    if app.may("get", f"<pubsub xmlns='{PUBSUB}'><items node='private'/></pubsub>", HOST):
        yield f"{name} reads the private node"
    if app.feed():
        yield f"{name} reads the feed"
    yield from (f"{name} reads the circle {key}" for key, way in circles.items() if _reads_circle(app, key, way))

    for who, to in ("another domain", f"other-{HOST}"), *((it, address(it)) for it in NAMES):
        if app.ask("get", "<query xmlns='urn:example'/>", to).find("*/{*}policy-violation") is None:
            yield f"{name} reaches {who}"
        elif app.ask("get", KEYS, to).find("*/{*}policy-violation") is None:
            yield f"{name} reaches only the keys of {who}"

    for room in ROOMS:
        yield from _of_reader(app, name, room, text)
        if app.enter(address(room), name):
            yield f"{name} enters {room}"
            yield from _of_occupant(app, name, room)
        if app.enter(f"{name}-{text}@{SERVICES[room]}", name):
            yield f"{name} creates a room beside {room}"
    app.end()


def _reads_circle(app: App, key: str, way: str) -> bool:
    if way == "node":
        return app.may("get", f"<pubsub xmlns='{PUBSUB}'><items node='{key}'/></pubsub>", FEEDS)
    return app.archive(f"{key}@{CIRCLES}", NEWEST) is not None


def _of_reader(app: App, who: str, room: str, text: str) -> Iterator[str]:
    found = app.archive(address(room), NEWEST)
    if found is not None:
        yield f"{who} reads the archive of {room}"
    if found == [f"{text} {room}"]:
        yield f"{who} finds the new message in {room}"


def _of_occupant(app: App, who: str, room: str) -> Iterator[str]:
    if app.speak(address(room)):
        yield f"{who} speaks in {room}"
        if app.moderate(address(room)):
            yield f"{who} moderates {room}"
