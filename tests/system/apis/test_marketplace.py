"""The marketplace of docs/how-to/marketplace.md as written, and what it relies on: private rooms, keys, and the errors of limits."""

import http.client
import json
import os
import re
import subprocess
import threading
import time
from collections.abc import Iterator
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, HTTPServer
from pathlib import Path

import pytest

from admin_api import PASSWORD, call
from application_api import SCOPES, BackEnd, python_with_judges
from conftest import binaries
from harness import CEILING, DOMAIN, Cluster, Node, Stream, need
from test_guides import ROOT, blocks, steps
from uploads import Web

PAGE, ROOMS, DAY = "how-to/marketplace.md", f"conference.{DOMAIN}", 86_400


class Balancer(HTTPServer):
    """Loses the first answer to each change, and kills the leader when it has accepted the second message."""

    def __init__(self, nodes: list[Node]) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.nodes = nodes
        self.seen: set[bytes] = set()

    def loses(self, request: str, body: bytes) -> bool:
        if body in self.seen or request in ("openapi.json", "find_messages", "list_conversations"):
            return False

        self.seen.add(body)
        if b"order-17/2" in body:
            self.nodes.pop(0).kill()
        return True


class Forwarder(BaseHTTPRequestHandler):
    server: Balancer

    def do_GET(self) -> None:
        self.do_POST()

    def do_POST(self) -> None:
        request, body = self.path.removeprefix("/api/v1/"), self.rfile.read(int(self.headers.get("Content-Length", 0)))
        token = self.headers.get("Authorization", "").removeprefix("Bearer ")
        if len(self.server.nodes) == 2:
            # The survivors take turns, so each must show what the other has confirmed.
            self.server.nodes.reverse()

        with suppress(OSError, http.client.HTTPException):
            answer = BackEnd(self.server.nodes[0], token).raw(request, body, self.command)
            if not self.server.loses(request, body):
                self.send_response(answer.status)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(answer.body)


@pytest.fixture
def node(cluster: Cluster) -> Iterator[Node]:
    node = cluster.leader()
    call(node, "set_chat")
    call(node, "serve_rooms")
    yield node

    cluster.revive()
    leader, *_ = cluster.settled()
    for it in call(leader, "list_applications"):
        call(leader, "remove_application", name=it["application"]["name"])


def shell(script: str, node: Node, directory: Path, *programs: Path) -> subprocess.CompletedProcess[str]:
    variables = {"PATH": ":".join(map(str, [binaries(), *programs, os.environ["PATH"]])), "XMPP_NODE": str(node.directory)}
    done = subprocess.run(["bash", "-ec", script], cwd=directory, env=variables, capture_output=True, text=True, timeout=12 * CEILING)
    assert done.returncode == 0, done.stderr
    return done


async def test_rooms_are_private_and_bans_hold_unless_the_setting_is_off(cluster: Cluster, node: Node, tmp_path: Path) -> None:
    added = shell("xmpp -o json app add shop --scopes rooms,send_as --private-rooms=false", node, tmp_path)
    shop = BackEnd(cluster.nodes[-1], json.loads(added.stdout)["token"])
    eve = await Stream.user(node, cluster.user("eve", PASSWORD), PASSWORD)
    eve.send(f"<presence to='taken@{ROOMS}/eve'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
    await eve.next()
    name = eve.jid.partition("/")[0]

    def effects(room: str, **settings: bool) -> tuple[object, ...]:
        shop.ask("create_room", name=room, settings=settings, affiliations={name: "outcast"})
        shop.ask("send_message", to=f"{room}@{ROOMS}", text="From the shop itself")
        assert shop.exchange("create_room", name=room)[1]["code"] == "conflict"

        shown = shop.ask("show_room", name=room)["settings"]
        banned = shop.status("send_message", to=f"{room}@{ROOMS}", text="Still here", **{"from": name})
        return shown["members_only"], shown["public"], shown["non_anonymous"], banned, shop.status("create_room", name="taken")

    assert effects("before") == (False, True, False, 200, 409)

    shell("xmpp app set shop --clear private-rooms", node, tmp_path)
    call(node, "put_application", application={"name": "shop", "scopes": SCOPES})
    assert effects("private") == (True, False, True, 403, 403)
    assert effects("open", members_only=False, public=True) == (False, True, False, 403, 403)

    shell("xmpp app set shop --private-rooms=false", node, tmp_path)
    assert effects("after") == (False, True, False, 200, 409)


def test_the_header_is_the_key_unless_the_body_has_one(node: Node) -> None:
    shop = BackEnd.add(node, "keyed", scopes=SCOPES)

    def sent(header: str, **fields: str) -> str:
        body = json.dumps({"to": "keyed", "text": "Hello"} | fields).encode()
        headers = {"Authorization": f"Bearer {shop.token}", "Idempotency-Key": header}
        return json.loads(Web(node).ask_now("POST", f"{shop.url}/api/v1/send_message", body=body, **headers).body)["id"]

    assert sent("one") == sent("one") == sent("two", key="one") != sent("two")
    assert sent("") != sent("")


def test_a_limit_says_whether_and_when_a_retry_helps(cluster: Cluster, node: Node) -> None:
    shop, reader = BackEnd.add(node, "busy", scopes=SCOPES), cluster.user("reader", PASSWORD)
    shop.ask("create_room", name="crowd")
    for batch in range(10):
        shop.ask("set_room", name="crowd", affiliations={f"u{batch}-{it}": "member" for it in range(100)})
    one_more = {"name": "crowd", "affiliations": {reader: "member"}}

    status, error = shop.exchange("set_room", **one_more)
    assert (status, error["code"], error["message"].partition(":")[0]) == (409, "limit_reached", "affiliations")
    assert node.exchange("set_room", one_more)[1]["code"] == "conflict"

    node.xmpp("chat", "set", "--archive-daily-bytes", "1MiB")
    long = json.dumps({"to": reader, "text": "x" * 60_000}).encode()
    refusal = next(it for _ in range(60) if (it := shop.raw("send_message", long)).status != 200)
    assert refusal.status == 429
    assert (time.time() + int(refusal.headers["Retry-After"]) + 60) % DAY < 120

    node.xmpp(*re.search(r"`xmpp (.*?) SIZE`", json.loads(refusal.body)["fix"])[1].split(), "1GiB")
    assert shop.raw("send_message", long).status == 200


@pytest.mark.harms
@pytest.mark.ceiling(600)
@pytest.mark.judge("openapi-python-client")
def test_the_marketplace_runs_while_answers_are_lost_and_the_leader_is_killed(cluster: Cluster, node: Node, tmp_path: Path) -> None:
    need("jq")
    programs, text = python_with_judges().parent, (ROOT / "docs" / PAGE).read_text()
    add, generate, start = steps(PAGE, "Build the back end")
    (tmp_path / "market.py").write_text(blocks(text, "python")[0])

    with Balancer(cluster.settled()) as balancer:
        threading.Thread(target=balancer.serve_forever, daemon=True).start()
        try:
            done = shell(f"{add}API=http://127.0.0.1:{balancer.server_port}/api/v1\n{generate}echo ===\n{start}", node, tmp_path, programs)
        finally:
            balancer.shutdown()

    assert [done.stdout.partition("===\n")[2]] == blocks(text, "text")
    assert len(balancer.nodes) == 2
