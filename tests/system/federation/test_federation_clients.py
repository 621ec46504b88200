"""Third-party clients at our cluster and at Prosody or ejabberd, and the same servers with IPv6."""

import asyncio
import json
from collections.abc import Iterator

import pytest
from slixmpp import JID

from apps import App, Profanity, new_user, until
from federated import RELEASES, World, world_of
from foreign import need
from person import new_name
from sites import CLIENTS, PASSWORD, STARTTLS
from test_omemo import Keys
from test_omemo_groups import MEMBERS, PRIVATE

pytestmark = pytest.mark.judge("Prosody and ejabberd")


def cases(usual: str, slow: str) -> list[object]:
    return [usual, pytest.param(slow, marks=pytest.mark.slow)]


@pytest.fixture(scope="module", params=RELEASES)
def world(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[World]:
    with world_of(tmp_path_factory, request.param) as made:
        yield made


async def apps(world: World, *names: str, omemo: bool = True) -> list[App]:
    """A client of a new user at each of these servers. All users have the same name."""
    name = new_name()
    return [App(site, await new_user(site, name), Keys() if omemo else None) for site in await world.sites(*names)]


async def whisper(sender: App, text: str, *devices: App) -> None:
    receipt = await sender.write(devices[0].bare, text, {devices[0].bare})
    for device in devices:
        assert await device.reads(text, encrypted=True) == sender.boundjid
    await until(lambda: receipt in sender.receipts, "the receipt arrives")


@pytest.mark.parametrize("peer", cases("prosody", "ejabberd"))
async def test_slixmpp_users_encrypt_as_strangers_and_as_contacts_with_new_devices(world: World, peer: str) -> None:
    ann, bob = await apps(world, "ours", peer)
    async with ann, bob:
        await whisper(ann, "we have not met", bob)
        await whisper(bob, "now we have", ann)

        ann.send_presence_subscription(bob.bare)
        for one, other in (ann, bob), (bob, ann):
            await until(lambda: one.client_roster[other.bare]["subscription"] == "both" and one.sees(other.bare), "they are contacts")

        for owner, contact in (ann, bob), (bob, ann):
            async with App(owner.site, owner.bare, Keys()) as tablet:
                await contact.learns_devices(owner.bare, 2)
                await whisper(contact, "to both devices", owner, tablet)
                await until(lambda: contact.sees(owner.bare) == 2, "the tablet is available")
            await until(lambda: contact.sees(owner.bare) == 1, "the tablet is unavailable")

        await ann.del_roster_item(bob.bare)
        await until(lambda: bob.client_roster[ann.bare]["subscription"] == "none" and not bob.sees(ann.bare), "bob has lost ann")
        assert not ann.errors and not bob.errors


@pytest.mark.parametrize("pair", cases("ours-ejabberd", "ours-prosody") + cases("prosody-ours", "ejabberd-ours"))
async def test_slixmpp_users_share_a_private_room_with_omemo(world: World, pair: str) -> None:
    owner, guest = await apps(world, *pair.split("-"))
    async with owner, guest:
        room = JID(await owner.create_room(**PRIVATE))
        await owner.muc.set_affiliation(room, "member", jid=guest.bare)
        owner.muc.invite(room, guest.bare)
        await until(lambda: guest.invitations == [room], "the invitation arrives")
        await owner.write(room, "before you came", {guest.bare}, "groupchat")
        await owner.reads("before you came", encrypted=True)

        await guest.join(room, "guest")
        (archived,) = [it["mam_result"]["forwarded"]["stanza"] async for it in guest.plugin["xep_0313"].iterate(jid=room)]
        assert await guest.text_of(archived) == ("before you came", True)
        members = {JID(jid) for affiliation in MEMBERS for jid in await guest.muc.get_affiliation_list(room, affiliation)}
        assert members == {owner.bare, guest.bare}
        await guest.write(room, "here I am", members, "groupchat")
        for app in owner, guest:
            assert await app.reads("here I am", encrypted=True) == f"{room}/guest"

        assert await guest.muc.set_self_nick(room, "visitor") == "visitor"
        await until(lambda: set(owner.muc.get_roster(room)) == {"owner", "visitor"}, "the owner sees the new nick")
        await owner.muc.set_affiliation(room, "none", jid=guest.bare)
        for app in owner, guest:
            await until(lambda: "visitor" not in app.muc.rooms[None].get(room, ()), "the guest is removed")
        assert not owner.errors and not guest.errors


@pytest.mark.parametrize("peer", cases("ejabberd", "prosody"))
async def test_profanity_at_our_cluster_subscribes_encrypts_and_joins_a_remote_room(world: World, peer: str) -> None:
    (ours,), (bob,) = await world.sites("ours"), await apps(world, peer)
    async with bob, Profanity(ours, await new_user(ours)) as ann:
        ann.type(f"/sub request {bob.bare}")
        await ann.shows(f"Received authorization request from {bob.bare}")
        ann.type(f"/sub allow {bob.bare}")
        await until(lambda: bob.sees(ann.bare), "bob sees ann")
        # Profanity fetches the device lists of its contacts now. ejabberd would not send them by itself.
        ann.type("/omemo trustmode blind", "/omemo gen")
        await ann.shows("Your Device ID is")
        await bob.learns_devices(ann.bare, 1)

        ann.type(f"/msg {bob.bare} in plain text")
        await bob.reads("in plain text")
        await bob.write(ann.bare, "a secret from bob", {JID(ann.bare)})
        await ann.shows("a secret from bob")
        ann.type("/omemo start")
        await ann.shows("[OMEMO]")
        ann.type("a secret from ann")
        await bob.reads("a secret from ann", encrypted=True)
        await meet(ann, bob)


async def meet(guest: Profanity, owner: App) -> str:
    room = await owner.create_room()
    guest.type(f"/join {room} nick guest")
    await guest.shows("You have joined the room")
    guest.type("hello, room")
    assert await owner.reads("hello, room") == f"{room}/guest"
    await owner.write(room, "hello, guest", kind="groupchat")
    await guest.shows("owner: hello, guest")
    return room


@pytest.mark.parametrize("peer", cases("prosody", "ejabberd"))
async def test_profanity_and_go_sendxmpp_at_another_server_reach_our_user_and_room(world: World, peer: str) -> None:
    need("go-sendxmpp")
    (site,), (ann,) = await world.sites(peer), await apps(world, "ours", omemo=False)
    async with ann, Profanity(site, await new_user(site)) as bob:
        room = await meet(bob, ann)
        command = "go-sendxmpp", "--tls", "-j", f"{site.host.address}:{CLIENTS}", "-u", await new_user(site), "-p", PASSWORD
        for text, words in ("backup done", [ann.bare]), ("disk full", ["--chatroom", "--alias", "monitor", room]):
            done = await asyncio.to_thread(bob.host.run, *command, *words, given=text)
            assert done.returncode == 0, done
            await ann.reads(text)
        await bob.shows("monitor: disk full")


@pytest.mark.parametrize("pair", cases("twin-prosody", "ours-ejabberd"))
async def test_servers_that_have_only_ipv6_federate(tmp_path_factory: pytest.TempPathFactory, pair: str) -> None:
    with world_of(tmp_path_factory, "stable", ipv6=True) as world:
        ann, bob = await world.namesakes(*pair.split("-"))
        assert {line.split()[3] for line in ann.site.zone()} == {"AAAA", "SRV"}
        await ann.tell(bob, "there")
        await bob.tell(ann, "and back")
        steps = (await asyncio.to_thread(ann.site.xmpp, "federation", "test", bob.domain))["steps"]
        assert steps[-1]["step"] == "incoming" and f"[{bob.site.host.address}]:{STARTTLS}" in str(steps), steps


async def test_a_member_with_both_ip_versions_is_published_and_reached_by_both(tmp_path_factory: pytest.TempPathFactory) -> None:
    with world_of(tmp_path_factory, "stable") as world:
        ours, peer = await world.sites("twin", "prosody")
        (member,), addresses = ours.hosts, {ours: "2001:db8::a", peer: "2001:db8::b"}
        for site, address in addresses.items():
            world.internet.ip(site.hosts[0], f"address add {address}/64 nodad dev a")
        for words in ("listen", member.address, addresses[ours]), ("disable",), ("enable",):
            ours.text(*words)
        ours.whole()
        zone = ours.zone()
        assert [line.split()[3:] for line in zone if line.startswith(f"{member.name}.")] == [["A", member.address], ["AAAA", addresses[ours]]]
        ours.publish()
        assert json.loads(ours.run("-o", "json", "doctor").stdout)["looked_at"]["nodes_asked"] == 1

        world.internet.publish(ours.domain, [line for line in zone if " A " not in line])
        ann, bob = await world.namesakes("twin", "prosody")
        await bob.tell(ann, "by IPv6")
        await ann.tell(bob, "by IPv4")
