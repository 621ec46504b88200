"""`xmpp domain` and `xmpp room service` at a running node, as docs/how-to/domains.md uses them."""

import json
import subprocess

from harness import CEILING, SASL, Harness, Node, Stream


def xmpp(node: Node, line: str, *, given: str = "", code: int = 0) -> str:
    command = [node.binaries / "xmpp", "--socket", node.socket, *line.split()]
    done = subprocess.run(command, input=given, capture_output=True, text=True, timeout=CEILING)
    assert done.returncode == code, f"xmpp {line}: {done.stdout}{done.stderr}"
    return done.stdout or done.stderr


async def logs_in(node: Node, address: str, password: str) -> bool:
    stream = await Stream.dial(node)
    name, stream.domain = address.split("@")
    await stream.begin()
    return (await stream.scram(name, password)).tag == f"{{{SASL}}}success"


async def test_a_domain_has_its_own_users_and_keeps_what_a_change_does_not_name(harness: Harness) -> None:
    async with harness.node() as node:
        xmpp(node, "domain add Other.test")
        assert "xmpp domain set other.test" in xmpp(node, "domain add other.test", code=1)
        assert "line 2: the cluster has no such domain" in xmpp(node, "user import -", given="ann:one\nann@othr.test:two\n", code=2)
        xmpp(node, "user import -", given="ann:one\nAnn@other.test:two\n")
        xmpp(node, "user password ann@other.test", given="three")
        assert await logs_in(node, "ann@other.test", "three") and await logs_in(node, f"ann@{node.domain}", "one")

        certificate, key = node.cluster.authority.issue("other", "DNS:other.test")
        xmpp(node, f"domain set other.test --certificate-file {certificate} --key-file {key}")
        assert "issued by app, for any audience" in xmpp(node, "domain set other.test --token-key-file - --issuer app", given="s" * 32)
        xmpp(node, "domain set other.test --resources 3")
        _, other = json.loads(xmpp(node, "-o json domain list"))
        assert other["passwords"] and other["tokens"] and other["certificate_expires"] and other["resources"] == 3
        xmpp(node, "domain set other.test --no-tokens --no-certificate")
        assert not {"tokens", "certificate_expires"} & json.loads(xmpp(node, "-o json domain list"))[1].keys()

        xmpp(node, "domain remove other.test", code=1)
        xmpp(node, "domain remove other.test --users --yes")
        assert [it["name"] for it in json.loads(xmpp(node, "-o json user list"))] == ["ann"]


async def test_a_room_service_has_its_own_rooms_and_keeps_what_a_change_does_not_name(harness: Harness) -> None:
    async with harness.node() as node:
        xmpp(node, "room serve")
        xmpp(node, "room service add rooms.other.test --creator other.test --moderated --fixed moderatedroom")
        xmpp(node, "room service set rooms.other.test --public=false --clear creators")
        _, service = json.loads(xmpp(node, "-o json room service list"))
        defaults = service.pop("defaults")
        assert service == {"domain": "rooms.other.test", "fixed": ["moderatedroom"]} and defaults["moderated"] and not defaults["public"]

        xmpp(node, "room create hall@rooms.other.test")
        xmpp(node, "room serve --off")
        assert "hall@rooms.other.test" in xmpp(node, "room list")
        assert "Rooms: 1" in xmpp(node, "room service remove rooms.other.test", code=2)
        xmpp(node, "room service remove rooms.other.test --yes")
        assert json.loads(xmpp(node, "-o json room list"))["rooms"] == []


async def test_show_prints_one_entry_of_the_list(harness: Harness) -> None:
    async with harness.node() as node:
        xmpp(node, "room serve")
        for noun, name in ("domain", "other.test"), ("room service", "rooms.other.test"):
            xmpp(node, f"{noun} add {name}")
            _, added = node.xmpp(*noun.split(), "list")
            assert node.xmpp(*noun.split(), "show", name) == added
            assert name in xmpp(node, f"{noun} show {name}")
            assert f"xmpp {noun} list" in xmpp(node, f"{noun} show missing.test", code=1)
