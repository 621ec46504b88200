"""The admin API and `xmpp user`: pages and searches, the state of users, the log of changes, and the OpenAPI file."""

import json
import re
import subprocess
from pathlib import Path
from typing import Any

import pytest
from jsonschema import Draft202012Validator
from openapi_spec_validator import OpenAPIV31SpecValidator

from admin_api import PASSWORD, call, pages, populate
from harness import CEILING, SASL, Harness, Node, Stream

ROOT = Path(__file__).parents[3]
OPENAPI = ROOT / "docs/openapi.json"


async def logs_in(node: Node, name: str) -> bool:
    stream = await Stream.dial(node)
    await stream.begin()
    return (await stream.scram(name, PASSWORD)).tag == f"{{{SASL}}}success"


def text(node: Node, *arguments: str, code: int = 0) -> str:
    command = [node.binaries / "xmpp", "--socket", node.socket, *arguments]
    done = subprocess.run(command, capture_output=True, text=True, timeout=CEILING)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout or done.stderr


async def test_pages_have_each_user_and_room_once(harness: Harness) -> None:
    async with harness.node() as node:
        call(node, "put_domain", domain={"name": "a.test", "passwords": True})
        names = [f"u{number:04}" for number in range(1100)]
        populate(node, ["z@a.test", *(f"{name}@{node.domain}" for name in names)])
        everybody = ["z@a.test", *names]
        for limit in (367, 1000):
            found = pages(node, "users", limit=limit)
            assert sum(found, []) == everybody and all(found) and len(found[0]) == limit
        assert [it["name"] for it in node.xmpp("user", "list")] == everybody
        assert node.xmpp("user", "list") == node.exchange("list_users", {})[1]

        node.xmpp("user", "set", "u1099", "--display-name", "Änne", "--group", "Sales", "--group", "Board")
        node.xmpp("user", "set", "u1099", "--group", "Sales")
        node.xmpp("user", "disable", "u0700")
        await Stream.user(node, "u0003", PASSWORD)
        for search, wanted in (
            ({"text": "U000", "limit": 5}, [names[:5], names[5:10]]),
            ({"text": "äNNE"}, [["u1099"]]),
            ({"text": "sales"}, [["u1099"]]),
            ({"text": "board"}, [[]]),
            ({"domain": "a.test"}, [["z@a.test"]]),
            ({"only": "disabled"}, [["u0700"]]),
            ({"only": "online"}, [["u0003"]]),
        ):
            assert pages(node, "users", **search) == wanted, search

        # The user at which a page ended may be gone when the next one is asked for.
        page = call(node, "find_users", limit=2)
        call(node, "remove_user", name=page["next"])
        assert page["total"] == 1101 and call(node, "find_users", limit=1, after=page["next"])["users"][0]["name"] == "u0001"

        node.xmpp("room", "serve")
        for name in "cab":
            node.xmpp("room", "create", name, "--title", f"Hall {name.upper()}")
        assert pages(node, "rooms", limit=2) == [["a", "b"], ["c"]] and pages(node, "rooms", only="online") == [[]]
        assert node.xmpp("room", "list") == node.ask("list_rooms", {})
        assert [it["name"] for it in node.xmpp("room", "list", "hall b")["rooms"]] == ["b"]


async def test_a_user_is_disabled_and_loses_a_session_and_the_log_says_by_whom(harness: Harness) -> None:
    async with harness.node() as node:
        ann = node.user("ann", PASSWORD)
        desk, phone = [await Stream.user(node, ann, PASSWORD, resource) for resource in ("desk", "phone")]
        assert re.search(rf"{ann} +online +0 +desk at xmpp1, phone at xmpp1", text(node, "user", "list", "--table"))
        assert f"Address   : {ann}\nResources : desk, phone\nWaiting   : 0\n" in text(node, "user", "list")
        assert "did you mean ann?" in text(node, "user", "show", "annn", code=1)
        assert "did you mean desk?" in text(node, "user", "end-session", "ann", "deks", code=1)

        node.xmpp("user", "end-session", "ann", "phone")
        await phone.error()
        call(node, "end_session", name="ann", resource="phone")
        assert [it["resource"] for it in node.xmpp("user", "show", "ann")["devices"]] == ["desk"]
        node.xmpp("user", "disable", "Ann")
        await desk.error()
        assert not await logs_in(node, "ann") and "disabled by an administrator" in text(node, "user", "show", "ann")
        node.xmpp("user", "enable", "ann")
        assert await logs_in(node, "ann") and node.xmpp("user", "show", "ann")["keys"] == ["SCRAM-SHA-256", "SCRAM-SHA-1"]
        populate(node, [f"bob@{node.domain}"])
        assert node.xmpp("user", "show", "bob")["keys"] == ["SCRAM-SHA-256"]

        assert node.exchange("disable_user", {"name": "x\nforged line"})[0] == 400
        log = (node.directory / "node.log").read_text()
        for request, target in (("put_user", "ann"), ("end_session", "ann/phone"), ("disable_user", "ann")):
            assert f'admin request done request="{request}" caller=socket object="{target}"' in log
        assert PASSWORD not in log and "\nforged" not in log


def closed(schema: Any) -> Any:  # noqa: ANN401
    """The schema, but without room for fields that it does not name."""
    if isinstance(schema, list):
        return [closed(it) for it in schema]
    if not isinstance(schema, dict):
        return schema
    is_object = schema.get("type") == "object" and "properties" in schema
    return {**({"unevaluatedProperties": False} if is_object else {}), **{key: closed(it) for key, it in schema.items()}}


@pytest.mark.judge("openapi-spec-validator")
async def test_the_openapi_file_is_valid_and_describes_real_requests_and_answers(harness: Harness) -> None:
    document = json.loads(OPENAPI.read_text())
    OpenAPIV31SpecValidator(document).validate()
    document = closed(document)

    def check(part: dict[str, Any], value: object) -> None:
        Draft202012Validator({**part["content"]["application/json"]["schema"], "components": document["components"]}).validate(value)

    async with harness.node() as node:
        ann = node.user("ann", PASSWORD)
        await Stream.user(node, ann, PASSWORD, "desk")
        accounts = [{"program": program, "password": PASSWORD} for program in ("jicofo", "jvb")]
        for request, fields, wanted in (
            ("put_bridge", {"name": "cb1"}, 200),
            ("list_bridges", {"reveal": True}, 200),
            ("set_chat", {"upload": {"url": "https://chat.example.test"}}, 200),
            ("set_user", {"name": "ann", "display_name": "Ann", "groups": ["Sales"]}, 200),
            ("serve_rooms", {}, 200),
            ("create_room", {"name": "hall", "settings": {"title": "Hall"}, "affiliations": {ann: "owner"}}, 200),
            ("set_jitsi", {"domain": "meet.test", "accounts": accounts}, 200),
            ("import", {"records": [{"owner": f"bob@{node.domain}", "data": {"user": {"disabled": True}}}]}, 200),
            ("export", {"owner": ann}, 200),
            ("find_users", {"limit": 2}, 200),
            ("show_user", {"name": "ann"}, 200),
            ("show_user", {"name": "bob"}, 200),
            ("show_room", {"name": "hall"}, 200),
            ("may_restart", {"name": "xmpp1"}, 200),
            ("change_federation", {"addresses": {"b.test": {"address": "127.0.0.1:5269"}, "c.test": None}}, 200),
            ("try_federation", {"remote": "b.test"}, 200),
            *((name, {}, 200) for name in ("status", "survivors", "reload", "find_rooms", "list_users", "list_rooms", "list_domains")),
            *((f"show_{name}", {}, 200) for name in ("limits", "contacts", "jitsi", "chat", "storage", "federation")),
            ("show_user", {"name": "nobody"}, 404),
            ("find_users", {"limit": 1001}, 400),
        ):
            operation = document["paths"][f"/v1/{request}"]["post"]
            check(operation["requestBody"], fields)
            status, answer = node.exchange(request, fields)
            assert status == wanted, (request, answer)
            check(operation["responses"]["200"] if status == 200 else document["components"]["responses"]["Error"], answer)


async def test_an_answer_is_complete_without_any_header(harness: Harness) -> None:
    async with harness.node() as node:
        node.printed("room serve")
        node.printed("room add hall --read-only")

        done = node.run("curl", "--silent", "--unix-socket", node.socket, "--data", '{"name": "hall"}', "http://node/v1/show_room")
        assert json.loads(done.stdout)["settings"]["read_only"] is True
