"""A request changes only the settings that it names, unless the manual says that it resets the others.

The schemas decide which requests and fields the table must have.
"""

import json
import re
from dataclasses import dataclass, field
from pathlib import Path

from admin_api import call
from harness import Harness

OPENAPI = json.loads((Path(__file__).resolve().parents[3] / "docs/openapi.json").read_text())
SECRET = "s" * 32
PIXEL = "R0lGODlhAQABAAAAACwAAAAAAQABAAACAkQBADs="


@dataclass
class Row:
    """Fields are paths with dots. `kept` has values that are no defaults, and `reset` the fields whose omission resets them."""

    base: dict
    kept: dict = field(default_factory=dict)
    reset: str = ""
    #: Fields that choose the object or control the request, and those that `base` sets or that only their own test can set.
    others: str = ""
    #: Each request encrypts the settings anew, which changes the digest of the configuration.
    reseals: bool = False


ROOM = {
    "allow_invites": True,
    "archived": False,
    "broadcast_presence": ["moderator"],
    "change_subject": True,
    "description": "About",
    "logged": True,
    "max_occupants": 7,
    "members_only": True,
    "moderated": True,
    "non_anonymous": True,
    "password": "secret",
    "private_messages": "none",
    "public": False,
    "read_only": True,
    "read_only_reactions": True,
    "title": "Title",
}
JITSI_OPTIONS = {
    "message_moderation": False,
    "filter_direct_messages": False,
    "store_messages": True,
    "presence_identity": True,
    "async_transcription": True,
}
JITSI_SWITCHES = """
    lobby breakout_rooms av_moderation end_conference polls file_sharing tenants validate_nicks filter_messages wait_for_host
    hosts_are_moderators token_affiliation all_moderators verify_subject max_participants lobby_autostart token_lobby_autostart
    token_lobby_bypass token_lobby_on_demand token_no_wildcard token_names
"""

TABLE = {
    "change_federation": Row(
        {},
        {
            "addresses": {"remote.test": {"address": "127.0.0.1:9"}},
            "allowed_networks": {"192.0.2.0/24": True},
            "bridges": {"sms": True},
            "room_services": {"conference.example.test": True},
        },
        others="ca domains trusted",
    ),
    "limit_bridge": Row({}, reset="limits"),
    "put_application": Row(
        {"application": {"name": "desk", "scopes": ["send", "rooms", "history"]}},
        {
            "application.user": "helper",
            "application.private_rooms": False,
            "application.approve": {"url": "https://127.0.0.1:9/approve"},
        },
        reset=" ".join(f"application.{it}" for it in ("domains", "events", "post_to", "requests_per_second", "scopes", "webhook")),
        others="keep_previous kept_tokens tokens",
        reseals=True,
    ),
    "put_bridge": Row({}, others="secret"),
    "put_domain": Row({}, others="keep"),
    "put_room_service": Row({}, reset="creators defaults fixed owners senders unlocked wildcard", others="domain"),
    "put_roster_item": Row({"name": "ann", "contact": "bob"}, {"display_name": "Bob", "groups": ["Friends"], "mutual": True}),
    "put_user": Row({}, others="replace"),
    "put_web_account": Row({"name": "web"}, {"role": "admin"}, others="password", reseals=True),
    "set_acme": Row({}, reset="ca directory email enabled exclude port skip_check terms_accepted", others="generation"),
    "set_chat": Row(
        {"archive_days": 30},
        {"expire_offline": False},
        reset="archive archive_daily_bytes archive_days password_change pep push upload",
    ),
    "set_group": Row(
        {"name": "Staff"},
        {"add_members": ["ann", "bob"], "add_rooms": ["team"], "remove_members": ["bob"], "remove_rooms": ["team"], "everyone": True},
        others="domain listed manifest",
    ),
    "set_jitsi": Row(
        {"accounts": [{"program": it, "password": SECRET} for it in ("jicofo", "jvb")]},
        {f"features.{name}": value for name, value in JITSI_OPTIONS.items()},
        reset="accounts admins auth_domain domain guest_domain guests hidden_domain internal_muc_domain login muc_domain relays "
        + " ".join(f"features.{it}" for it in JITSI_SWITCHES.split()),
        others="keeps_ldap_settings keeps_passwords",
    ),
    "set_limits": Row(
        {},
        {"budgets": {"pubsub": 9 << 20}, "session_queue_bytes": 9 << 20, "session_queue_stanzas": 9999, "state_bytes": 99 << 20},
    ),
    "set_profile": Row({"name": "ann"}, {"avatar": PIXEL, "nickname": "Annie"}),
    "set_pubsub": Row({}, {"enabled": True, "creators": ["ann@example.test"]}, others="paused"),
    "set_pubsub_node": Row(
        {"node": "news"},
        {
            "affiliations": {"ann@example.test": "publisher"},
            "settings": {"access_model": "whitelist"},
            "subscriptions": {"ann@example.test": True},
        },
        others="domain",
    ),
    "set_push_timeout": Row({}, reset="seconds"),
    "set_reach": Row({}, reset="reach_also"),
    "set_room": Row(
        {"name": "board"},
        {"affiliations": {"ann@example.test": "admin"}, "bookmark": True} | {f"settings.{name}": value for name, value in ROOM.items()},
        others="settings.persistent",
    ),
    "set_room_retention": Row({}, reset="days"),
    "set_self_service": Row({"name": "example.test"}, {"multi_use_invitations": True, "search": True, "self_removal": True}),
    "set_size": Row({}, reset="expected_users"),
    "set_user": Row({"name": "bob"}, {"display_name": "Bob", "groups": ["Sales"]}),
    "set_user_invitations": Row({}, {"inviters": ["ann@example.test"], "url": "https://invite.example.test"}),
    "set_web_client": Row({}, {"enabled": True, "organization": "Example"}),
    # Last, because it destroys the rooms.
    "serve_rooms": Row({}, {"domain": "rooms.example.test"}, reset="creators owners"),
}

#: The requests that show all these settings.
READERS = {
    "list_applications": {},
    "list_domains": {},
    "list_rooms": {},
    "show_chat": {},
    "show_jitsi": {},
    "show_pubsub": {},
    "show_roster": {"name": "ann"},
    "show_group": {"name": "Staff"},
    "show_room": {"name": "board"},
    "show_user": {"name": "ann"},
    "find_users": {},
    "list_web_accounts": {},
    "show_pubsub_node": {"node": "news"},
}


def resolved(schema):
    while "$ref" in schema:
        schema = OPENAPI["components"]["schemas"][schema["$ref"].rpartition("/")[2]] | {k: v for k, v in schema.items() if k != "$ref"}
    return schema


def optional_fields(schema, named, at=""):
    """The paths of all optional fields. It descends into an object if the table names a field of it."""
    schema = resolved(schema)
    for name, inner in schema.get("properties", {}).items():
        if any(it.startswith(f"{at}{name}.") for it in named):
            yield from optional_fields(inner, named, f"{at}{name}.")
        elif name not in schema.get("required", []):
            yield at + name


def with_field(body, path, value):
    name, _, rest = path.partition(".")
    return body | {name: with_field(body.get(name, {}), rest, value) if rest else value}


def test_the_table_has_each_optional_field_and_only_documented_resets():
    for path, methods in OPENAPI["paths"].items():
        request = path.removeprefix("/v1/")
        if not re.match("(set|put|change|limit|serve)_", request) or request == "put_operator_record":
            continue
        operation, row = methods["post"], TABLE.get(request, Row({}))
        named = {*row.kept, *row.reset.split(), *row.others.split()}
        assert set(optional_fields(operation["requestBody"]["content"]["application/json"]["schema"], named)) == named, request

        schema = resolved(operation["requestBody"]["content"]["application/json"]["schema"])
        for name in row.reset.split():
            text = operation["description"] + schema["properties"][name.partition(".")[0]].get("description", "")
            assert re.search("[Rr]eplaces|If omitted", text), f"{request}: {name}"


async def test_a_setting_that_a_request_omits_stays(harness: Harness):
    async with harness.node() as node:

        def settings(row):
            shown = {request: node.exchange(request, fields) for request, fields in READERS.items()}
            status = call(node, "status")
            return shown | {"digest": row.reseals or status["configuration_digest"], "web": status["web_apps"]}

        call(node, "set_chat")
        call(node, "serve_rooms")
        call(node, "put_bridge", name="sms")
        call(node, "put_web_account", name="web", password="first password")
        for name in "ann", "bob":
            call(node, "put_user", name=name, password="correct horse")
        for name in "board", "team":
            call(node, "create_room", name=name, settings={"public": True, "members_only": False, "non_anonymous": False})

        wrong = []
        for request, row in TABLE.items():
            for path, value in row.kept.items():
                call(node, request, **row.base)
                before = settings(row)
                call(node, request, **with_field(row.base, path, value))
                changed = settings(row)
                call(node, request, **row.base)
                if changed == before:
                    wrong.append(f"{request}: {path} has no visible effect")
                elif settings(row) != changed:
                    wrong.append(f"{request}: {path} does not stay")
        assert not wrong, "\n".join(wrong)
