"""The facts that hold according to the model. `observed` reports the same for the real node."""

from collections.abc import Iterator

from .model import Model
from .model_groups import shown, shown_sources
from .state import NAMES, PUSH, SESSIONS, State


def facts(model: Model) -> Iterator[str]:
    state = model.state
    yield from (f"link {it} works" for it in state.links())
    yield from (f"{it} is the server's contact" for it in state.lists["contacts"])
    yield from _of_groups(state)
    if state.feed.is_on:
        yield "the feed has news by host"
        yield from (f"the feed has {key} by {it}" for key, it in state.feed.items.items() if "erasure" not in state.accounts[it].reasons)
    for token in state.application.tokens if state.application else ():
        yield from _of_application(state, token)

    for name in NAMES:
        secrets = [secret for secret, works in model.logins(name).items() if works]
        yield from (f"{name} logs in with {it}" for it in secrets)
        if secrets:
            yield from _of_new_session(state, name)
        if name in state.accounts:
            yield from _of_devices(state, name, can_resume=bool(secrets))
            yield from _of_push(state, name)


def _of_groups(state: State) -> Iterator[str]:
    yield from (f"{shown(key)} has {it.has_board + len(it.circles)} rooms" for key, it in state.groups.items())
    for name, account in state.accounts.items():
        for group in state.groups_of(name):
            yield from (f"{name} is in {shown(group)}: {it}" for it in shown_sources(state, account, group))


def _of_application(state: State, token: str) -> Iterator[str]:
    application, board = state.application, state.rooms["board"]
    yield f"{token} is valid"

    for name, account in state.accounts.items():
        if application.scope == "history":
            yield f"{token} reads the history of {name}"
        elif not account.reasons and (application.scope == "send_as" or application.scope == "send" and name == application.user):
            yield f"{token} sends as {name}"

            is_inside = any("board" in account.devices[key].rooms for key in account.having(SESSIONS))
            if (is_inside or board.may_enter(name)) and board.may_speak(name):
                yield f"{token} speaks in board as {name}"


def _of_new_session(state: State, name: str) -> Iterator[str]:
    yield from (f"{name} reads the note of {it}" for it in state.accounts[name].devices)
    yield from (f"{name} reaches {it}" for it in NAMES if state.reaches(name, it))
    yield from (f"{name} reaches only the keys of {it}" for it in NAMES if state.are_fellow_members(name, it) and not state.reaches(name, it))
    if state.reach == "all":
        yield f"{name} reaches another domain"
    if name in state.lists["readers"]:
        yield f"{name} reads the private node"
    if state.reads_feed(name):
        yield f"{name} reads the feed"
    yield from (f"{name} reads the circle {it}" for it in state.circles if state.reads_circle(name, it))

    for place, room in state.rooms.items():
        if room.permits("senders", name) and room.permits("creators", name):
            yield f"{name} creates a room beside {place}"
        if room.may_enter(name):
            yield f"{name} enters {place}"
            yield from _of_reader(state, name, place)
            if room.may_speak(name):
                yield f"{name} speaks in {place}"
            if room.affiliation(name) in ("admin", "owner"):
                yield f"{name} moderates {place}"


def _of_reader(state: State, who: str, place: str) -> Iterator[str]:
    yield f"{who} reads the archive of {place}"
    if "archived" in state.rooms[place].settings:
        yield f"{who} finds the new message in {place}"


def _of_devices(state: State, name: str, can_resume: bool) -> Iterator[str]:
    account = state.accounts[name]
    for key, devices in account.devices.items():
        if "erasure" not in account.reasons:
            yield f"the file of {key} is served"
        if "token" in devices.live:
            yield f"the token of {key} logs in as {name}"

        for kind in devices.live & SESSIONS:
            yield f"{name} has the session {kind}-{key}"
            if kind == "desk" or can_resume:
                yield from (f"{kind}-{key} receives the message to {it}" for it in (name, *devices.rooms))
                if name in state.feed.subscribers and state.reads_feed(name):
                    yield f"{kind}-{key} receives the message to feed"

        for place, room in state.rooms.items() if "desk" in devices.live else ():
            if place in devices.rooms or room.may_enter(name):
                yield from _of_reader(state, f"desk-{key}", place)
            if place in devices.rooms and room.may_speak(name):
                yield f"desk-{key} speaks in {place}"
            if place in devices.rooms and room.affiliation(name) in ("admin", "owner"):
                yield f"desk-{key} moderates {place}"


def _of_push(state: State, name: str) -> Iterator[str]:
    account = state.accounts[name]
    if account.reasons:
        return

    attended = {place for key in account.having(SESSIONS) for place in account.devices[key].rooms}
    for key, devices in account.devices.items():
        for kind in (it.removesuffix(" push") for it in devices.live & PUSH):
            yield f"{kind}-{key} is notified of a direct message"

            has_session = kind in devices.live
            for place, room in state.rooms.items():
                is_absent = not has_session or place not in attended
                if has_session and place in devices.rooms or is_absent and room.notifies_absent(name):
                    yield f"{kind}-{key} is notified of {place}"
