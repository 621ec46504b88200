"""What an administrator gets who sets no option: when the level rises from 9, and when files move.

test_access.py checks the defaults of new rooms, publish-subscribe nodes and passwords.
"""

import json
import urllib.parse
from collections.abc import Iterator

import pytest

import buckets
from application_api import BackEnd
from conftest import binaries
from former_servers import DOMAIN, PASSWORD, ROOMS, Client
from harness import Harness, eventually, wait_until
from installation import last_release
from issuers import MockIssuer, bearer, doctor
from meeting import DOMAIN as JITSI
from meeting import MUC as CONFERENCES
from meeting import Party, Refused, admin, installation
from recorded import start_at_level
from release_0_3 import ChatCluster
from release_0_7 import Level9Cluster
from test_jitsi_tokens import SECRET, token
from uploads import Web, person

from chat.archive import query  # isort: skip
from chat.rooms import MUC, configure, enter, say  # isort: skip


class Upgraded(ChatCluster):
    """Each thing was made with the defaults of level 9. Then the level has risen."""

    def client(self, name: str) -> Client:
        return Client(self.site(self.nodes[0]), f"{name}@{DOMAIN}")

    def reads(self, name: str, room: str) -> bool:
        client = self.client(name)
        answer = client.ask("set", query(), f"{room}@{ROOMS}")
        client.end()
        return answer.get("type") == "result"

    def post(self, hook: str) -> int:
        url = "https://%s:%d/api/hook/" % self.nodes[0].websocket + self.tokens[hook]
        return Web(self).ask_now("POST", url, body=b'{"text": "disk full"}', Content_Type="application/json").status

    def prepare(self) -> None:
        host = self.nodes[0]
        start_at_level(Level9Cluster, self)
        host.printed("chat enable --upload-url https://%s:%d" % host.websocket)
        host.printed("room serve")
        for name in "ann", "bob", "eve":
            self.add_user(name)

        # Level 9 does not record that a room is open on purpose.
        for line in f"board --member bob@{DOMAIN}", f"lounge --member bob@{DOMAIN}", "sales", "audit", "ops":
            host.printed(f"room add {line} --members-only=false")
        host.printed("group add sales --member bob --room sales")
        host.printed("group add empty --room audit")
        options = {"shop": "--scopes rooms --private-rooms=false", "alerts": "--post-to ops", "early": "--post-to later"}
        self.tokens = {name: host.xmpp("app", "add", name, *it.split())["token"] for name, it in options.items()}
        self.file = self.upload()

    def upgrade(self) -> None:
        # A temporary room lasts only while somebody is in it.
        self.ann, family = self.client("ann"), f"family@{ROOMS}"
        enter(self.ann, family, "ann")
        configure(self.ann, family, membersonly=1)
        self.ann.set(f"<query xmlns='{MUC}#admin'><item affiliation='member' jid='bob@{DOMAIN}'/></query>", family)
        say(self.ann, family, "dinner at eight")

        first = self.nodes[0]
        self.announced = first.printed("cluster level")
        self.warned = first.run(first.binaries / "xmpp", "--socket", first.socket, "chat", "set", "--file-days", "30").stderr
        self.days_before = first.ask("show_chat", {})["upload"]["days"]
        wait_until(lambda: first.printed("cluster level raise --yes"), "the level rises")


@pytest.fixture(scope="module")
def upgraded() -> Iterator[Upgraded]:
    with Upgraded.configured(binaries()) as cluster:
        cluster.prepare()
        cluster.upgrade()
        yield cluster


def test_the_effects_are_listed_beforehand_and_nothing_is_erased(upgraded: Upgraded) -> None:
    host = upgraded.nodes[1]

    assert "Effect: from level 10, all applications create private rooms" in upgraded.announced
    assert "Effect" not in host.printed("cluster level")
    # No message names the file, so it only begins its grace period.
    wait_until(lambda: [it["target"] for it in host.ask("list_erasures", {})] == [{"left_files": {}}], "the index is complete")
    assert upgraded.download(host, upgraded.file)[0] == 200
    wait_until(upgraded.ledger, "the members have the same state")


def test_files_of_the_former_default_follow_the_archive(upgraded: Upgraded) -> None:
    host = upgraded.nodes[0]
    assert (upgraded.days_before, host.ask("show_chat", {})["upload"]["days"]) == (30, 0)
    assert "Warning: when the cluster reaches level 10, files last as long as archived messages" in upgraded.warned

    # The released command writes all settings back, also those that it was not asked to change.
    done = host.run(last_release() / "xmpp", "--socket", host.socket, "chat", "set", "--with", "pubsub")
    assert done.returncode == 0, done
    assert host.ask("show_chat", {})["upload"]["days"] == 0

    for option, days in ("30", 30), ("default", 0):
        host.printed(f"chat set --yes --file-days {option}")
        assert host.ask("show_chat", {})["upload"]["days"] == days


def test_open_rooms_stay_open_until_one_command_closes_them(upgraded: Upgraded) -> None:
    host, rooms = upgraded.nodes[0], ["board", "sales", "lounge", "ops"]
    assert all(upgraded.reads("eve", it) for it in rooms)

    host.printed("room set lounge --members-only=false")
    assert doctor(host).one("room_open", f"room audit@{ROOMS}")["evidence"] == [f"{it}@{ROOMS}" for it in ("audit", "board", "sales")]

    host.printed("room close --yes")
    assert [upgraded.reads("eve", it) for it in rooms] == [False, False, True, True]
    assert all(upgraded.reads("bob", it) for it in rooms)
    assert not doctor(host).has("room_open")


def test_an_existing_application_creates_private_rooms(upgraded: Upgraded) -> None:
    shop, members = BackEnd(upgraded.nodes[0], upgraded.tokens["shop"]), {f"bob@{DOMAIN}": "member"}
    shop.ask("create_room", name="order", affiliations=members)
    shop.ask("create_room", name="market", affiliations=members, settings={"members_only": False})

    assert [upgraded.reads(*it) for it in [("bob", "order"), ("eve", "order"), ("eve", "market")]] == [True, False, True]


def test_the_members_only_room_of_a_user_outlasts_its_last_occupant(upgraded: Upgraded) -> None:
    upgraded.ann.end()

    found = upgraded.nodes[0].ask("find_messages", {"owner": f"family@{ROOMS}"})["messages"]
    assert [it["text"] for it in found] == ["dinner at eight"]
    assert upgraded.reads("bob", "family") and not upgraded.reads("eve", "family")


def test_a_hook_posts_only_into_its_own_room(upgraded: Upgraded) -> None:
    host, eve = upgraded.nodes[0], upgraded.client("eve")
    assert upgraded.post("alerts") == 200
    assert doctor(host).codes() >= {"hook_without_room"}

    enter(eve, f"later@{ROOMS}", "eve")
    configure(eve, f"later@{ROOMS}")
    assert upgraded.post("early") == 403
    assert not eve.gets("{*}body")

    eve.end()
    wait_until(lambda: host.printed("room add later"), "the name is free again")
    assert upgraded.post("early") == 200


def test_only_a_new_password_ends_sessions(upgraded: Upgraded) -> None:
    host = upgraded.nodes[0]
    upgraded.add_user("cyd")
    thief = upgraded.client("cyd")

    host.printed("user password cyd", given=PASSWORD)
    thief.fence()
    host.printed("user password cyd", given="another password")
    assert host.xmpp("user", "show", "cyd").get("devices", []) == []


def test_a_room_that_somebody_has_left_open_stays_open_with_members(upgraded: Upgraded) -> None:
    host, ann = upgraded.nodes[0], upgraded.client("ann")
    host.printed("room add square --public")
    host.printed(f"room add garden --owner {ann.bare}")
    configure(ann, f"garden@{ROOMS}", membersonly=0)
    ann.end()

    for room in "square", "garden":
        host.printed(f"room set {room} --member bob@{DOMAIN}")
        assert upgraded.reads("eve", room)
        host.printed(f"room remove {room} --yes")


def test_the_same_password_keeps_the_keys_of_an_import(upgraded: Upgraded) -> None:
    def stored_keys() -> dict[str, object]:
        return host.ask("export", {"owner": f"dan@{DOMAIN}"})["records"][0]["data"]["user"]

    host = upgraded.nodes[0]
    upgraded.add_user("dan")
    old = stored_keys()["scram_sha_1"]
    host.ask("remove_user", {"name": "dan"})
    host.ask("import", {"records": [{"owner": f"dan@{DOMAIN}", "data": {"user": {"scram_sha_1": old}}}]})

    host.printed("user password dan", given=PASSWORD)
    assert stored_keys()["scram_sha_1"] == old and "scram_sha_256" in stored_keys()


def test_a_history_has_whole_texts(upgraded: Upgraded) -> None:
    text, bob = "I accept the offer. " * 40 + "But only until May.", upgraded.client("bob")
    bob.write(f"eve@{DOMAIN}", f"<body>{text}</body>")
    bob.end()

    found = wait_until(lambda: upgraded.nodes[0].ask("find_messages", {"owner": "eve"})["messages"], "the message is stored")
    assert found[-1]["text"] == text


async def test_a_login_without_groups_ends_them_only_through_an_app_that_has_had_the_claim(harness: Harness) -> None:
    async def groups_after_login(app: str, **claims: object) -> list[str]:
        assert (await bearer(node, issuer.token("ann", azp=app, **claims)))[0] == "success"
        return node.xmpp("user", "show", "ann").get("groups", [])

    with MockIssuer(harness.port + 10) as issuer:
        async with harness.node() as node:
            node.printed(f"domain set {DOMAIN} --passwords=false --oidc-issuer {issuer.url} --oidc-audience xmpp --shared-groups payroll")
            assert await groups_after_login("web", groups=["payroll"]) == ["payroll"]

            assert await groups_after_login("phone") == ["payroll"]
            assert "to these apps: phone" in json.dumps(doctor(node).findings)
            assert await groups_after_login("web", _claim_names={"groups": "src1"}) == ["payroll"]
            assert await groups_after_login("web") == []


async def test_claims_and_conferences_are_shown_only_on_request(harness: Harness) -> None:
    async def seen_by_another_participant(domain: str, room: str) -> list[str]:
        ann = await Party(node, domain, token=token(context={"user": {"id": "record-4711"}})).start()
        bob = await Party(node, domain, token=token()).start()
        await ann.enter(room, "ann")
        await bob.enter(room, "bob")
        presence = await bob.presence(f"{room}/ann")
        return [it.text for it in presence.iterfind(".//{*}id")]

    def knows_conference(name: str) -> bool:
        return "oncology" in json.dumps(node.ask("read_events", {"application": name, "after": "start"}))

    async with harness.node(clients=f'websocket_listen = "127.0.0.1:{harness.port + 8}"') as node:
        node.printed("chat enable --without upload")
        node.printed("room serve")
        node.printed("room add help")
        node.printed(f"domain add app.{DOMAIN} --token-key-file -", given=SECRET)
        assert await seen_by_another_participant(f"app.{DOMAIN}", f"help@{ROOMS}") == []
        node.printed("room add desk")
        node.printed(f"domain set app.{DOMAIN} --show-claims")
        assert await seen_by_another_participant(f"app.{DOMAIN}", f"desk@{ROOMS}") == ["record-4711"]

        async with installation(node.cluster, login={"tokens": {"tokens": {"keys": {"key": SECRET}}}}):
            node.printed("app add bot --scopes events --events *")
            node.printed(f"app add meetings --scopes events --events * --domains {JITSI},{CONFERENCES}")
            await (await Party(node, token=token()).start()).join(f"oncology@{CONFERENCES}", "patient")
            await eventually(lambda: knows_conference("meetings"), "the conference is reported")
            assert not knows_conference("bot")


async def test_another_location_for_files_needs_a_copy_of_them(harness: Harness) -> None:
    def move(prefix: str) -> None:
        admin(node, "set_chat", upload={"url": "https://%s:%d" % node.websocket, "bucket": bucket.settings(prefix=prefix)})

    with buckets.mock(harness.port + 50) as bucket:
        async with harness.node(clients=f'websocket_listen = "127.0.0.1:{harness.port + 8}"') as node:
            move("old")
            web = Web(node)
            link = await web.upload(await person(node), b"contract")
            with pytest.raises(Refused, match="the new location has none of the files"):
                move("new")

            bucket.objects |= {key.replace("old/", "new/", 1): it for key, it in bucket.objects.items()}
            move("new")
            location = (await web.ask("GET", link)).headers["location"]
            assert urllib.parse.urlsplit(location).path.startswith("/files/new/")
            assert (await web.ask("GET", location)).body == b"contract"
