"""How servers find and authenticate each other, and what the settings of docs/how-to/federation.md allow."""

import asyncio
import json
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager
from urllib.parse import quote

import pytest

from conftest import binaries
from federated import MUC, RELEASES, Remote, World, archived, befriend, enter, new_room, subscription, world_of
from harness import Stream, eventually
from person import TIMEOUT, Person, connect
from raw_client.protocol import condition, shown
from sites import COMPONENTS, DIRECT, PASSWORD, S2S, Ours
from test_push import PUBSUB, PUSH, form

pytestmark = pytest.mark.judge("Prosody and ejabberd")

PEERS = ["prosody", "ejabberd"]
STEPS = ["policy", "dns", "address", "connect", "tls", "certificate", "authentication", "incoming"]


@pytest.fixture(scope="module", params=RELEASES)
def world(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, request.param) as made:
        yield made


@asynccontextmanager
async def changed(world: World, change: str, undo: str) -> AsyncIterator[None]:
    await world.xmpp("federation", *change.split())
    try:
        yield
    finally:
        await world.xmpp("federation", *undo.split())


async def talk(ann: Person, bob: Person) -> None:
    await ann.tell(bob, "there")
    await bob.tell(ann, "and back")


async def talk_again(ann: Person, bob: Person) -> None:
    """Bob's server may bounce messages for a moment after it was refused."""
    await ann.tell(bob, "there")
    async with asyncio.timeout(TIMEOUT):
        while (await bob.ask("get", "<ping xmlns='urn:xmpp:ping'/>", ann.domain)).get("type") != "result":
            await asyncio.sleep(0.2)
    await bob.tell(ann, "and back")


async def is_shut_out(sender: Person, recipient: Person) -> bool:
    """Sends messages until the sender's server reports that it cannot deliver them. A stream that is just ending may swallow some."""
    async with asyncio.timeout(TIMEOUT):
        while not await sender.has(".[@type='error']"):
            sender.write(recipient.jid, "forbidden")
            await asyncio.sleep(0.2)
    return not await recipient.has("{*}body[.='forbidden']")


async def trial(world: World, remote: str) -> list[dict]:
    done = await world.run("-o", "json", "federation", "test", remote)
    steps = json.loads(done.stdout)["steps"]
    assert done.returncode == int(not steps[-1]["ok"]) and all(step["ok"] for step in steps[:-1]), done
    return steps


@pytest.mark.parametrize("name", [*PEERS, "twin"])
async def test_the_trial_passes_each_step_in_both_directions(world: World, name: str) -> None:
    await talk(*await world.namesakes("ours", name))
    steps = await trial(world, f"{name}.test")
    assert [(step["step"], step["ok"]) for step in steps] == [(step, True) for step in STEPS], steps
    (link,) = (await world.xmpp("federation", "links", f"{name}.test"))["links"]
    assert (link["local"], link["state"], link["failures"]) == ("ours.test", "connected", 0)

    # Prosody and the twin confirm by XEP-0198, and ejabberd by answering a ping.
    def queued() -> int:
        return world.ours.xmpp("federation", "links", f"{name}.test")["links"][0]["queue"]["stanzas"]

    await eventually(lambda: queued() == 0, "the remote server confirms")


@pytest.mark.parametrize("name", PEERS)
async def test_certificates_without_the_client_usage_work_on_both_sides(world: World, name: str) -> None:
    (peer,), (ann,) = await world.sites(name), await world.namesakes("twin")
    await talk(ann, await Person.new(peer, domain=f"modern-{name}.test"))
    if name == "ejabberd":
        accepted = "Accepted inbound s2s dialback authentication twin.test -> modern-ejabberd.test"
        await eventually(lambda: accepted in peer.logs()[0].read_text(), "ejabberd has verified our key")


async def test_dialback_admits_only_a_domain_of_the_certificate(world: World) -> None:
    (ann,) = await world.namesakes("ours")
    remote = await Remote.greet(ann.site, "dialback.test")
    for domain, is_valid in ("dialback.test", True), ("prosody.test", False):
        remote.send(f"<db:result from='{domain}' to='ours.test'>key</db:result>")
        answer = await remote.next()
        assert (answer.get("to"), answer.get("type") == "valid") == (domain, is_valid), shown(answer)
    for domain in "dialback.test", "prosody.test":
        remote.send(f"<message from='eve@{domain}' to='{ann.jid}'><body>{domain}</body></message>")
    await ann.read("dialback.test")
    assert await remote.error() == "invalid-from"
    assert not await ann.has("{*}body[.='prosody.test']")


@pytest.mark.parametrize("name", PEERS)
async def test_direct_tls_works_in_both_directions(world: World, name: str) -> None:
    ours, peer = await world.sites("ours", name)
    ann, bob = await Person.new(ours), await Person.new(peer, domain=f"direct-{name}.test")
    world.internet.publish(ours.domain, [line for line in ours.zone() if not line.startswith("_xmpp-server.")])
    try:
        await talk(ann, bob)
    finally:
        ours.publish()
    for end in "sport", "dport":
        assert peer.host.run("ss", "--tcp", "--no-header", "state", "established", f"{end} = :{DIRECT}").stdout


async def test_a_fixed_address_replaces_an_open_link_and_can_be_reverted(world: World) -> None:
    ann, bob = await world.namesakes("ours", "prosody")
    await talk(ann, bob)

    def link() -> dict:
        return next(it for it in world.ours.xmpp("federation", "links", bob.domain)["links"] if it["local"] == ann.domain)

    async with changed(world, f"set --address {bob.domain}={world.internet.hub.address}", f"set --no-address {bob.domain}"):
        await eventually(lambda: link()["state"] != "connected", "the link is closed")
        ann.write(bob.jid, "waits")
        await eventually(lambda: link()["failures"] > 0, "the new address is tried")
    await bob.read("waits")


async def test_a_domain_without_srv_records_is_reached_at_its_address(world: World) -> None:
    ours, prosody = await world.sites("ours", "prosody")
    await talk(await Person.new(ours), await Person.new(prosody, domain="plain.test"))


@pytest.mark.parametrize(("name", "cause"), [("expired", "expired"), ("misnamed", "not valid for misnamed.test"), ("untrusted", "trust")])
async def test_a_server_with_a_bad_certificate_is_refused_in_both_directions(world: World, name: str, cause: str) -> None:
    ours, prosody = await world.sites("ours", "prosody")
    ann, eve = await Person.new(ours), await Person.new(prosody, domain=f"{name}.test")
    error = await ann.bounced(eve.jid)
    assert condition(error) == "remote-server-not-found" and "certificate" in error.findtext("{*}error/{*}text"), shown(error)
    assert await is_shut_out(eve, ann) and not await eve.has("{*}body[.='undeliverable']")
    failed = (await trial(world, eve.domain))[-1]
    assert (failed["step"], failed["ok"]) == ("certificate", False) and cause in failed["detail"], failed


@pytest.mark.parametrize(
    ("name", "lines", "step"),
    [
        ("missing", [], "dns"),
        ("declined", ["_xmpp-server._tcp.declined.test. SRV 0 0 0 .", "declined.test. A 192.0.2.1"], "dns"),
        ("closed", ["closed.test. A 192.0.2.1"], "connect"),
    ],
)
async def test_a_message_to_an_unknown_server_returns_with_the_cause(world: World, name: str, lines: list[str], step: str) -> None:
    (ann,) = await world.namesakes("ours")
    world.internet.publish(name, lines)
    error = await ann.bounced(f"bob@{name}.test")
    assert condition(error).startswith("remote-server-") and {"dns": "DNS"}.get(step, step) in error.findtext("{*}error/{*}text"), shown(error)
    assert [(it["step"], it["ok"]) for it in await trial(world, f"{name}.test")][-1] == (step, False)


async def test_a_user_who_has_left_gets_the_error_at_the_next_login(world: World) -> None:
    (ann,) = await world.namesakes("ours")
    world.internet.publish("hanging", ["hanging.test. A 192.0.2.1"])
    with world.internet.socket() as listener:
        listener.bind(("192.0.2.1", S2S[0]))
        listener.listen()
        sent = ann.write("bob@hanging.test", "undeliverable")
        assert not await ann.has(".[@type='error']")
        await ann.leave()

    def queued() -> int:
        return world.ours.xmpp("federation", "links", "hanging.test")["links"][0]["queue"]["stanzas"]

    await eventually(lambda: queued() == 0, "the route gives up")
    again = await Person.log_in(ann.site, ann.bare, "b")
    error = await again.expect(f".[@id='{sent}']", "message")
    assert (error.get("from"), condition(error)) == ("bob@hanging.test", "remote-server-timeout"), shown(error)


async def test_a_private_address_is_dialed_only_if_its_network_is_allowed(world: World) -> None:
    internet, (ours,) = world.internet, await world.sites("ours")
    internet.ip(internet.hub, "address add 10.9.0.1/32 dev lo")
    internet.publish("private", ["private.test. A 10.9.0.1"])
    with internet.socket() as listener:
        listener.bind(("10.9.0.1", S2S[0]))
        listener.listen()
        listener.setblocking(False)
        assert condition(await (await Person.new(ours)).bounced("bob@private.test")) == "remote-server-not-found"
        assert (await trial(world, "private.test"))[-1]["step"] == "address"
        with pytest.raises(BlockingIOError):
            listener.accept()
        async with changed(world, "set --allow-network 10.9.0.0/24", "set --disallow-network 10.9.0.0/24"):
            trying = asyncio.create_task(trial(world, "private.test"))
            connection, _ = await asyncio.wait_for(asyncio.get_running_loop().sock_accept(listener), TIMEOUT)
            connection.close()
            assert (await trying)[-1]["step"] == "tls"


async def test_the_doctor_names_the_step_that_fails(world: World) -> None:
    await world.sites("ours", "prosody")
    for remote, fails in ("prosody.test", False), ("expired.test", True):
        findings = json.loads((await world.run("-o", "json", "doctor", "--federation", remote)).stdout)["findings"]
        faults = [it for it in findings if it["code"] == "federation_trial" and it["severity"] != "notice"]
        assert ["certificate" in json.dumps(it) for it in faults] == [True] * fails, findings


async def test_remote_users_get_no_rooms_slots_or_relays(world: World) -> None:
    ann, bob = await world.namesakes("ours", "prosody")
    assert (await enter(bob, f"new@{ann.site.rooms}", "bob")).get("type") == "error"
    slot = "<request xmlns='urn:xmpp:http:upload:0' filename='a' size='1'/>"
    await ann.get(slot, "upload.ours.test")
    for payload, to in (slot, "upload.ours.test"), (slot, "ours.test"), ("<services xmlns='urn:xmpp:extdisco:2'/>", "ours.test"):
        assert (answer := await bob.ask("get", payload, to)).get("type") == "error", shown(answer)

    room = await new_room(ann)
    assert (await enter(bob, room, "bob")).get("type") is None
    async with changed(world, f"set --close-rooms {ann.site.rooms}", f"set --open-rooms {ann.site.rooms}"):
        await ann.presence_of(f"{room}/bob", "unavailable")
        assert (await bob.presence_of(f"{room}/bob", "unavailable")).find(".//{*}status[@code='333']") is not None
        await talk(ann, bob)


async def test_a_blocked_domain_is_shut_out_at_once_and_keeps_its_contacts(world: World) -> None:
    ann, bob, cat = await world.namesakes("ours", "prosody", "ejabberd")
    await befriend(ann, bob)
    async with changed(world, "block prosody.test", "unblock prosody.test"):
        await ann.presence_of(bob.jid, "unavailable")
        for blocked in bob.jid, f"room@{bob.site.rooms}":
            assert condition(await ann.bounced(blocked)) == "not-allowed"
        assert await is_shut_out(bob, ann)
        assert [step["step"] for step in await trial(world, "prosody.test")] == ["policy"]
        await talk(ann, cat)
    assert await subscription(ann, bob.bare) == "both"
    await ann.presence_of(bob.jid)
    await talk_again(ann, bob)


async def test_a_list_admits_only_its_domains(world: World) -> None:
    ann, bob, cat = await world.namesakes("ours", "prosody", "ejabberd")
    async with changed(world, "set --mode list --allow prosody.test", "set --mode open --disallow prosody.test"):
        await talk(ann, bob)
        assert condition(await ann.bounced(cat.jid)) == "not-allowed"
        assert await is_shut_out(cat, ann)
    await talk_again(ann, cat)


async def test_strangers_can_be_refused(world: World) -> None:
    ann, bob, eve = await world.namesakes("ours", "prosody", "twin")
    await befriend(ann, bob)
    async with changed(world, "set --reject-strangers", "set --reject-strangers=false"):
        await eve.bounced(ann.jid)
        await bob.tell(ann, "a contact")
        assert not await ann.has("{*}body[.='undeliverable']")


async def test_a_spent_quota_refuses_only_strangers_and_is_reported_until_a_block(world: World) -> None:
    # The quota is reset at midnight UTC.
    if (until_midnight := -time.time() % 86_400) < 30:
        await asyncio.sleep(until_midnight + 1)

    ann, bob = await world.namesakes("ours", "prosody")
    (eve,) = await world.namesakes("prosody")
    await befriend(ann, bob)

    async def reported() -> list[str]:
        return [it["object"] for it in (await world.xmpp("federation", "show"))["todo"] if it["code"] == "federation_quota_spent"]

    await world.xmpp("chat", "enable", "--archive-daily-bytes", "1MiB")
    try:
        for _ in range(43):
            last = eve.write(ann.jid, "x" * 100_000)
        error = await eve.expect(f".[@id='{last}']", "message")
        assert condition(error) == "resource-constraint" and "does not apply to contacts" in shown(error)
        await bob.tell(ann, "y" * 100_000)
        assert await reported() == ["quota of strangers at *.prosody.test"]
        async with changed(world, "block prosody.test", "unblock prosody.test"):
            assert await reported() == []
        assert await reported() == ["quota of strangers at *.prosody.test"]
    finally:
        await world.xmpp("chat", "set", "--archive-daily-bytes", "default")
    await talk_again(ann, bob)


async def test_push_only_wakes_a_phone_through_a_remote_app_server_and_allows_no_chat(world: World) -> None:
    (phone, bob), ann = await world.namesakes("ours", "prosody"), await Person.new(world.ours)
    service, app = world.prosody.push, Stream(*await connect(world.internet, world.prosody.host, COMPONENTS), obedient=False)
    app.listen()
    await app.open(service)
    await app.handshake(PASSWORD)
    async with changed(world, "set --mode push", "set --mode open"):
        # Conversations first registers with an ad-hoc command.
        asking = asyncio.create_task(phone.set("<command xmlns='http://jabber.org/protocol/commands' node='register-push-fcm'/>", service))
        app.answer(await app.next(TIMEOUT))
        await asking
        await phone.set(f"<enable xmlns='{PUSH}' jid='{service}' node='token'>{form(f'{PUBSUB}#publish-options', secret='s')}</enable>")
        await phone.leave()
        ann.write(phone.bare, "wake up")
        request = await app.next(TIMEOUT)
        assert (request.get("from"), request.find(f".//{{{PUBSUB}}}publish").get("node")) == ("ours.test", "token")
        assert "wake up" not in shown(request)
        app.answer(request)

        assert condition(await ann.bounced(bob.jid)) == "not-allowed"
        assert await is_shut_out(bob, ann)
    await talk_again(ann, bob)


async def test_a_cluster_without_federation_opens_no_port_and_makes_no_lookup(world: World) -> None:
    internet = world.internet
    quiet = await asyncio.to_thread(Ours, internet, binaries(), "quiet.test", 1)
    (host,), before = quiet.hosts, len(internet.lookups(quiet.hosts[0]))

    def ports() -> set[int]:
        lines = host.run("ss", "--tcp", "--udp", "--listening", "--numeric", "--no-header").stdout.splitlines()
        return {int(line.split()[4].rpartition(":")[2]) for line in lines}

    usual, ann = ports(), await Person.new(quiet)
    assert condition(await ann.bounced("bob@prosody.test")) == "remote-server-not-found"
    assert not usual & set(S2S) and not any("server" in line for line in quiet.zone())
    quiet.text("federation", "enable")
    assert ports() == usual | set(S2S)
    quiet.text("federation", "disable")
    assert ports() == usual
    assert condition(await ann.bounced("bob@prosody.test")) == "remote-server-not-found"
    assert internet.lookups(host)[before:] == []
    quiet.kill(host)


async def test_names_of_rfc_6122_are_heard_answered_befriended_and_blocked(world: World) -> None:
    ann, owner = await world.namesakes("ours", "prosody")
    room = await new_room(owner)
    await enter(ann, room, "Ann · Ours")
    for name, nick in ("♚", "Bob · Sales"), ("ᏣᎳᎩ", "محمـــد"):
        owner.site.add_user(quote(name).lower(), owner.domain)
        bob = await Person.log_in(owner.site, f"{name}@{owner.domain}", "(・_・)")
        await enter(bob, room, nick)
        bob.write(room, nick, "groupchat")
        assert (await ann.read(nick)).get("from") == f"{room}/{nick}"
        ann.write(f"{room}/{nick}", "in private")
        await bob.read("in private")

        await befriend(ann, bob)
        await talk(ann, bob)
        assert await subscription(ann, bob.bare) == "both"
        assert bob.jid in [it.get("from") for it in await archived(ann)]
        await ann.set(f"<block xmlns='urn:xmpp:blocking'><item jid='{bob.bare}'/></block>")
        assert condition(await bob.bounced(ann.bare)) == "service-unavailable"
    assert condition(await ann.ask("get", "<ping xmlns='urn:xmpp:ping'/>", f"♚@{ann.domain}")) == "jid-malformed"


async def test_what_ejabberd_cannot_decode_returns_and_our_rooms_avoid_it(world: World) -> None:
    ann, bob = await world.namesakes("ours", "ejabberd")
    assert condition(await enter(ann, await new_room(bob), "Ann 🐎")) == "bad-request"
    assert condition(await ann.bounced(f"{bob.bare}/🐎")) == "bad-request"

    (owner,) = await world.namesakes("ours")
    await enter(bob, room := await new_room(owner), "Bob")
    ann.send(f"<presence to='{room}/Ann 🐎'><x xmlns='{MUC}'/></presence>")
    assert (await ann.presence_of(f"{room}/Ann")).find(".//{*}status[@code='210']") is not None
    ann.send(f"<presence to='{room}/Ann'><priority>high</priority></presence>")
    for word in "first", "second":
        ann.write(room, word, "groupchat")
        assert (await bob.read(word)).get("from") == f"{room}/Ann"


async def test_a_server_that_knows_its_domain_only_by_a_labels_is_reached(world: World) -> None:
    ours, prosody = await world.sites("ours", "prosody")
    ann, bob = await Person.new(ours), await Person.new(prosody, domain="xn--bcher-kva.test")
    sender = (await bob.tell(ann, "there")).get("from")
    assert sender == bob.jid.replace(bob.domain, "bücher.test")
    ann.write(sender, "and back")
    await bob.read("and back")
    assert (await trial(world, "bücher.test"))[-1]["step"] == "incoming"
