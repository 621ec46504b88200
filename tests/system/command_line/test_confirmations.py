"""Commands that erase say how much and ask at a terminal, and keep their effect in scripts (docs/concepts/erasure.md)."""

import os
import pty
import socketserver
import subprocess
import threading

from admin_api import call
from harness import CEILING, Harness, Node
from test_capacity import NoNames
from test_domain_commands import xmpp
from test_upload_bucket import node_with_clock, set_clock
from uploads import PASSWORD, Web, person
from waiting import eventually

DAY = 86_400


def at_terminal(node: Node, line: str, typed: str, code: int) -> str:
    """Runs a command with `typed` waiting at its terminal, and returns what it shows there."""
    controller, terminal = pty.openpty()
    try:
        os.write(controller, f"{typed}\n".encode())
        command = [node.binaries / "xmpp", "--socket", node.socket, *line.split()]
        done = subprocess.run(command, stdin=terminal, stdout=terminal, stderr=terminal, timeout=CEILING)
        os.write(terminal, b"\0")
        shown = b""
        while not shown.endswith(b"\0"):
            shown += os.read(controller, 4096)
    finally:
        os.close(controller)
        os.close(terminal)
    assert done.returncode == code, shown
    return shown.decode()


async def test_each_command_says_how_much_it_erases_and_changes_nothing_without_consent(harness: Harness) -> None:
    async with node_with_clock(harness) as (node, base):
        rooms, other = f"conference.{node.domain}", f"other.{node.domain}"
        for line in (f"chat enable --upload-url {base}", "room serve", "room create hall", f"domain add {other}"):
            xmpp(node, line)
        node.user(f"bob@{other}", PASSWORD)
        ann, web = await person(node), Web(node)
        await web.upload(ann, b"picture")
        ann.send(f"<presence to='hall@{rooms}/ann'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        ann.send(f"<message type='groupchat' to='hall@{rooms}'><body>minutes</body></message>" * 2)
        ann.send(f"<message type='chat' to='bob@{other}'><body>hello</body></message>")
        ann.send("<iq type='get' id='last'><ping xmlns='urn:xmpp:ping'/></iq>")
        while (await ann.next()).get("id") != "last":
            pass
        set_clock(node, 3 * DAY)
        await eventually(lambda: node.metric("xmpp_expiry_held") == 1, "the node notices the jump")
        call(node, "schedule_erasure", targets=[{"archive": {"days": 2}}], grace_seconds=DAY)

        def everything() -> object:
            targets = [{"user": {"name": "ann"}}, {"domain": {"name": other}}, {"room_service": {"domain": rooms}}]
            return call(node, "measure_erasure", targets=[*targets, {"archive": {"days": 1}}, {"files": {"days": 1}}], rooms=["hall"])

        whole = {"users": 2, "rooms": 1, "messages": 4, "incomplete": False, "waiting": 1, "file_bytes": 7}
        assert everything() == whole
        for line, amounts in [
            ("user remove ann", "1 user, 1 archived message, 7 B of files"),
            (f"domain remove {other} --users", "1 user, 1 archived message, 1 offline message"),
            ("room destroy hall", "1 room, 2 archived messages"),
            ("room set hall --persistent=false", "1 room, 2 archived messages"),
            ("room serve --off", "1 room, 2 archived messages"),
            (f"room serve chat.{node.domain}", "1 room, 2 archived messages"),
            (f"room service remove {rooms}", "1 room, 2 archived messages"),
            ("chat enable --archive-days 1", "4 archived messages, 1 offline message"),
            ("chat enable --file-days 1", "7 B of files"),
            ("erasure now --all", "4 archived messages, 1 offline message"),
        ]:
            assert f"permanently erases {amounts}. Type" in at_terminal(node, line, "no", 1), line
        assert everything() == whole

        assert "Type" not in at_terminal(node, "chat enable --file-days 20", "", 0), "no file is that old"
        assert "Type" not in at_terminal(node, "room destroy hall --yes", "", 0)
        at_terminal(node, "user remove ann", "remove", 0)
        xmpp(node, f"user remove bob@{other}")
        assert not any(everything().values())


async def test_disabled_uploads_keep_their_settings(harness: Harness) -> None:
    async with harness.node() as node:
        assert call(node, "show_upload") == {"enabled": False, "settings": None}
        xmpp(node, "chat enable --upload-url https://a.test --file-days 3650 --file-bytes 10MiB")
        settings = call(node, "show_chat")["upload"]
        for off, on in [
            ("chat disable", "chat enable"),
            ("chat disable", "chat enable --upload-url https://a.test"),
            ("chat enable --without upload", "chat enable --with upload"),
        ]:
            assert "off, stored files are kept for 3650 days" in xmpp(node, off)
            assert call(node, "show_chat")["upload"] is None
            assert call(node, "show_upload") == {"enabled": False, "settings": settings}
            xmpp(node, on)
            assert call(node, "show_chat")["upload"] == settings
        log = (node.directory / "node.log").read_text()
        assert f'request="set_chat" caller=socket uid={os.getuid()} values="archive=true ' in log and "upload.days=3650" in log


async def test_an_option_changes_only_what_it_names(harness: Harness) -> None:
    async with harness.node() as node:
        xmpp(node, "room serve chat.a.test --creator ann@a.test")
        xmpp(node, "room serve --owner bob@a.test")
        rooms = call(node, "list_rooms")
        assert (rooms["domain"], rooms["creators"], rooms["owners"]) == ("chat.a.test", ["ann@a.test"], ["bob@a.test"])
        for line in ("room serve", "room serve chat.a.test"):
            xmpp(node, line)
            assert call(node, "list_rooms") == rooms
        for line in ("erasure cancel --all", "room serve chat.a.test"):
            call(node, "schedule_erasure", targets=[{"room_service": {"domain": "chat.a.test"}}], grace_seconds=DAY)
            assert xmpp(node, "room service list").startswith("chat.a.test is disabled")
            advice = xmpp(node, "chat enable")
            assert "xmpp erasure cancel" in advice and "xmpp room serve" not in advice
            xmpp(node, line)
            assert call(node, "list_rooms") == rooms
        xmpp(node, "room serve --clear creators")
        assert [call(node, "list_rooms").get(it, []) for it in ("creators", "owners")] == [[], ["bob@a.test"]]
        assert "archive_days: must" in at_terminal(node, "chat enable --archive-days 0", "", 1)

        for line in ("add cb9", "limit cb9 --queue-stanzas 5", "limit cb9 --stanzas-per-second 7"):
            xmpp(node, f"callbridge {line}")
        assert "Fix: to confirm" in at_terminal(node, "callbridge limit cb9", "no", 1)
        limits = {it["name"]: it.get("limits") for it in call(node, "list_bridges")}
        assert limits["cb9"] == {"queue_stanzas": 5, "stanzas_per_second": 7}


async def test_the_file_keeps_anonymous_login_until_a_command_names_it_and_then_that_is_reported(harness: Harness) -> None:
    async with harness.node(clients="anonymous = true") as node:
        xmpp(node, f"domain set {node.domain} --resources 5")
        (first,) = call(node, "list_domains")
        assert first["replicated"] and first["anonymous"] and first["anonymous_from_file"]
        assert "overridden" not in call(node, "status") and call(node, "reload") == {}

        xmpp(node, f"domain set {node.domain} --anonymous=false")
        assert [it["key"] for it in call(node, "status")["overridden"]] == ["clients.anonymous"]
        with socketserver.UDPServer(("127.0.0.1", 0), NoNames) as dns:
            threading.Thread(target=dns.serve_forever, args=(0.05,), daemon=True).start()
            try:
                said = xmpp(node, f"doctor --dns 127.0.0.1:{dns.server_address[1]}", code=1)
            finally:
                dns.shutdown()
        assert "clients.anonymous has no effect" in said

        xmpp(node, f"domain set {node.domain} --anonymous")
        file = node.directory / "node.toml"
        file.write_text(file.read_text().replace("anonymous = true", "anonymous = false"))
        said = xmpp(node, "reload")
        assert f"Fix: xmpp domain set {node.domain} --anonymous=false" in said and "restart the node" not in said
        assert 'key="clients.anonymous" file=false cluster=true' in (node.directory / "node.log").read_text()
