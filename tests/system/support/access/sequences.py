"""Generates a sequence from a seed. It needs only the model, so a seed means the same for every build."""

import random
from contextlib import suppress

from .model import Model
from .model_directory import KINDS
from .state import NAMES, RANKS, ROOMS, SESSIONS, Inapplicable

#: The weight of each step, by feature. `a|b` is a choice, and `_variables` has the other words.
FEATURES = {
    "credentials": {
        "set_password {name} {password}": 2,
        "change_own_password {name} {devices} {password}": 3,
        "lock_out {name} {password}": 1,
        "revoke_tablet {name} {devices}": 2,
        "disable {name}": 2,
    },
    "names": {
        "remove {name}": 3,
        "rename {any} {any}": 12,
        "set_list inviters|contacts|readers {name}": 2,
        "replace_tenant": 0.5,
    },
    "erasures": {
        "schedule_erasure {name}|{name}|{room}": 5,
        "cancel_erasure {name}|{room}": 20,
        "erase_now {name}": 3,
    },
    "invitations": {
        "invite anybody|{any} {link}": 3,
        "offer_reset {name} {link}": 2,
        "redeem {working} {any} {password}": 5,
        "set_list inviters {name}|domain": 1,
    },
    "directory": {
        "use_directory {directory}": 15,
        "hire {name} {person}": 2,
        "set_entry {name} open|open|closed|closed|deleted": 8,
        "rename_entry {name} {any}": 3,
        "log_in {name}": 20,
        "link {name}": 2,
    },
    "rooms": {
        "affiliate {room} {name}|{name}|domain {affiliation} app|command": 6,
        "toggle {room} members_only|members_only|moderated|moderated|password|archived app|command": 5,
        "invite_to_room {room} {any}": 2,
        "register_nickname {room} {any}": 2,
        "recreate_board_with_password": 0.3,
    },
    "services": {"set_service {room} owners|senders|creators {name}|{any}|domain|unset": 9},
    "imports": {
        "import_change password/{user} {password} {answer}": 2,
        "import_change account/{user} enabled|enabled|disabled|deleted {answer}": 5,
        "import_change hall/{user} none|member|outcast {answer}": 4,
        "import_change reader/{user}|reader/{user}|members_only yes|no {answer}": 4,
        "import_again 0|1|2|3 {answer}": 3,
    },
    "backups": {"back_up": 3, "restore": 3},
}
#: Without these, a sequence would soon have no access left to lose.
RENEWALS = {"add {name} {password}": 10, "enable {name}": 4, "connect {name} {new_devices}": 0.7}
#: These come between the other steps, with dice of their own, because they change no user's rights.
APPLICATION = {"put_application {name} {scope} {token}": 3, "rotate_token {token}": 2, "retire_token": 3, "remove_application": 1}
#: The same in every fourth sequence, because a closed domain hides all that happens in the hall.
REACH = {"set_reach {reach} {name}": 2, "befriend {name} {other} {key}": 1}
#: These come between the steps of every third sequence.
GROUPS = {
    "set_group {group} {name} add|remove|remove hand|manifest": 12,
    "give_board {group} add|add|add|remove": 3,
    "affiliate board {name} admin|member|member|none app": 2,
    "set_everyone {group} yes|no": 1,
    "rename_group {group} team|crew|staff": 2,
    "remove_group {group}": 1,
    "invite_to_group {group} {link}": 1,
    "redeem {working} {any} {password}": 1,
    "import_change team/{user} yes|no {answer}": 4,
    "set_directory_group {name} add|add|remove": 6,
    "recreate_directory_group {link}": 1,
    "log_in {name}": 20,
}
#: The same in every fifth sequence.
FEED = {
    "affiliate_feed {name} none|member|publisher|publisher|owner|outcast app|command": 4,
    "subscribe {name}": 4,
    "publish {name} {key}": 2,
    "set_feed_access open|whitelist": 2,
    "switch_feed on|on|on|on|off": 3,
}
#: The same in every second sequence: what an administrator does who sets no option.
DEFAULTS = {
    "make_circle {key} command|later|application|user|node {name}": 5,
    "make_circle_of_group {key} team|crew": 1,
    "repeat_password {name}": 2,
}


def generate(seed: int, length: int) -> list[str]:
    """Each seed prefers three features and one name, so that the steps of these features meet."""
    dice = random.Random(seed)
    preferred, user = dice.sample(list(FEATURES), 3), dice.choice(["ann", "bob"])
    usual = {step: weight * (1 if name in preferred else 0.1) for name, steps in FEATURES.items() for step, weight in steps.items()}

    model, steps = Model(), []
    while len(steps) < length:
        is_anybody_inside = any(it.having(SESSIONS) for it in model.state.accounts.values())
        weights = usual | RENEWALS | ({} if is_anybody_inside else {"connect {name} {new_devices}": 25})
        step = _choose(weights, dice, _variables(model, user, len(steps)))
        with suppress(Inapplicable):
            model.take(step)
            steps.append(step)

    if seed % 4 == 2:
        steps = _with_reach(steps, dice)
    steps = _with_application(steps, random.Random(seed), user)
    if seed % 3 == 2:
        steps = _with_groups(steps, random.Random(seed), user)
    if seed % 5 == 0:
        steps = _with_feed(steps, random.Random(seed), user)
    return _with_defaults(steps, random.Random(seed), user) if seed % 2 == 0 else steps


def _choose(weights: dict[str, float], dice: random.Random, variables: dict[str, list[str]]) -> str:
    (pattern,) = dice.choices(list(weights), list(weights.values()))
    words = (dice.choice(it.split("|")) for it in pattern.split())
    return " ".join(it.format(**{name: dice.choice(values) for name, values in variables.items()}) for it in words)


def _with_groups(others: list[str], dice: random.Random, user: str) -> list[str]:
    model, steps = Model(), []
    for number, other in enumerate([f"affiliate board {user} none command", "give_board team add", *others], len(others)):
        variables = _variables(model, user, number) | {"group": ["team", "team", "crew", *model.state.groups]}
        for step in _choose(GROUPS, dice, variables), other:
            with suppress(Inapplicable):
                model.take(step)
                steps.append(step)
    return steps


def _with_feed(others: list[str], dice: random.Random, user: str) -> list[str]:
    steps = ["switch_feed on", f"affiliate_feed {user} publisher command", f"subscribe {user}", f"publish {user} first"]
    for number, step in enumerate(others):
        own = _choose(FEED, dice, {"name": [*NAMES, user], "key": [f"i{number}"]})
        steps += [own, step] if dice.random() < 0.4 else [step]
    return steps


def _with_defaults(others: list[str], dice: random.Random, user: str) -> list[str]:
    steps = []
    for number, step in enumerate(others):
        own = _choose(DEFAULTS, dice, {"name": [*NAMES, user], "key": [f"c{number}"]})
        steps += [own, step] if dice.random() < 0.1 else [step]
    return steps


def _with_reach(others: list[str], dice: random.Random) -> list[str]:
    steps = []
    for number, step in enumerate(others):
        (pattern,) = dice.choices(list(REACH), list(REACH.values()))
        name, other = dice.sample([*NAMES, "nobody"], 2)
        own = pattern.format(reach=dice.choice(["all", "domain", "contacts", "contacts"]), name=name, other=other, key=f"f{number}")
        steps += [own, step] if dice.random() < 0.25 else [step]
    return steps


def _with_application(others: list[str], dice: random.Random, user: str) -> list[str]:
    model, steps = Model(), []
    for number, other in enumerate(others):
        (pattern,) = dice.choices(list(APPLICATION), list(APPLICATION.values()))
        scope = dice.choice(["send", "send", "send_as", "history"])
        own = pattern.format(name=dice.choice([*NAMES, user, user]), scope=scope, token=f"t{number}")

        is_due = not model.state.application or dice.random() < 0.2
        for step in [own, other] if is_due else [other]:
            with suppress(Inapplicable):
                model.take(step)
                steps.append(step)
    return steps


def _variables(model: Model, user: str, number: int) -> dict[str, list[str]]:
    devices = [key for it in model.state.accounts.values() for key in it.having({"desk", "tablet push"})]
    return {
        "name": [*NAMES, user, user, user],
        "user": ["ann", "bob", user, user],
        "any": list(NAMES),
        "room": list(ROOMS),
        "affiliation": [*RANKS, "none"],
        "directory": [*KINDS, "ldap"],
        "answer": ["unconfirmed", "unconfirmed", "confirmed"],
        "devices": devices or ["none"],
        "working": list(model.state.links()) or ["none"],
        "password": [f"password-{number}"],
        "person": [f"person-{number}"],
        "link": [f"l{number}"],
        "new_devices": [f"d{number}"],
    }
