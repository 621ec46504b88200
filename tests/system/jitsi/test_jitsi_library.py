"""Two published builds of lib-jitsi-meet use lobby, tokens, moderation, breakout rooms and statistics, also while a node is killed."""

from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest
from playwright.async_api import Page

import foreign
from front import Front
from harness import Cluster
from meeting import DOMAIN, MUC, admin, installation
from test_jitsi import PAGE, library
from test_jitsi_tokens import SECRET, token
from web import browser

VERSION = "2.7001.1"
JUDGES = {"2021": "lib-jitsi-meet", "2022": "lib-jitsi-meet of 2022"}

SCRIPT = """
async ({ url, domain, muc, name }) => {
    JitsiMeetJS.setLogLevel(JitsiMeetJS.logLevels.ERROR);
    JitsiMeetJS.init({ disableAudioLevels: true, disableThirdPartyRequests: true });
    const options = {
        serviceUrl: url, hosts: { domain, muc }, enableWebsocketResume: true, p2p: { enabled: false, stunServers: [] }, testing: {},
    };
    const connection = window.connection = new JitsiMeetJS.JitsiConnection(null, null, options);
    await new Promise(resolve => {
        connection.addEventListener(JitsiMeetJS.events.connection.CONNECTION_ESTABLISHED, resolve);
        connection.connect();
    });
    window.enter = (room, customDomain) => {
        const conference = window.conference = connection.initJitsiConference(room, { ...options, customDomain });
        const seen = window.seen = {};
        for (const [key, event] of Object.entries(JitsiMeetJS.events.conference)) {
            seen[key] = [];
            conference.on(event, (...values) => seen[key].push(values));
        }
        conference.setDisplayName(name);
        conference.join();
    };
    enter('call');
}
"""


def newer_library() -> list[Path]:
    def make(place: Path) -> None:
        foreign.run("npm", "pack", f"@solyd/lib-jitsi-meet@{VERSION}", cwd=place, tries=3)
        (archive,) = place.glob("*.tgz")
        foreign.run("tar", "--extract", "--file", archive, "--transform", "s|.*/||", "package/dist/umd/lib-jitsi-meet.min.js", cwd=place)
        archive.unlink()

    jquery, _ = library()
    return [jquery, foreign.made(f"lib-jitsi-meet-{VERSION}", [], make) / "lib-jitsi-meet.min.js"]


async def event(page: Page, name: str, value: str = "it[0]", where: str = "true") -> object:
    """A value of the first event of the conference that fits. `it` are its arguments."""
    await page.wait_for_function(f"seen.{name}.some(it => {where})", polling=50)
    return await page.evaluate(f"(it => {value})(seen.{name}.find(it => {where}))")


async def open_page(visit: Callable, scripts: tuple[Path, Path], port: int, name: str, given: str = "") -> Page:
    """A page that joins the conference under this name, with a token if one is given."""
    page = (await visit(PAGE)).page
    await page.route(f"{PAGE}**", lambda route: route.fulfill(content_type="text/html", body="<!doctype html><title>Call</title>"))
    await page.goto(PAGE)
    await page.add_script_tag(path=scripts[0])
    await page.evaluate("void (window.jquery = jQuery)")
    await page.add_script_tag(path=scripts[1])
    url = f"wss://127.0.0.1:{port}/xmpp-websocket" + (f"?token={given}" if given else "")
    await page.evaluate(SCRIPT, {"url": url, "domain": DOMAIN, "muc": MUC, "name": name})
    return page


@pytest.mark.judge(JUDGES["2022"])
async def test_a_conference_starts_with_a_lobby_and_tokens_decide_who_waits_under_which_name(cluster: Cluster) -> None:
    leader, _ = await cluster.whole()
    login = {"tokens": {"tokens": {"keys": {"key": SECRET}}}}
    features = {"lobby_autostart": True, "token_lobby_bypass": True, "token_affiliation": True}
    jitsi = installation(cluster, leader, login=login, features=features)
    async with jitsi, browser(cluster) as visit, Front(cluster, leader).open() as port:
        assert features.items() <= admin(cluster, "show_jitsi")["features"].items()
        arrive = partial(open_page, visit, tuple(newer_library()), port)
        bob = await arrive("Chief", token(context={"user": {"name": "Bob"}, "features": {"name-readonly": True}}))
        assert await event(bob, "CONFERENCE_FAILED") == "conference.connectionError.membersOnly"
        await bob.evaluate("conference.joinLobby('Chief')")

        ann = await arrive("Ann", token(context={"user": {"moderator": True, "lobby_bypass": True}}))
        waiting, name = await event(ann, "LOBBY_USER_JOINED", "it.slice(0, 2)")
        assert name == "Bob"
        await ann.evaluate("id => conference.lobbyApproveAccess(id)", waiting)
        assert await event(ann, "USER_JOINED", "it[1].getDisplayName()") == "Bob"
        await event(bob, "CONFERENCE_JOINED")
        await bob.evaluate("conference.setDisplayName('Ann'), conference.setLocalParticipantProperty('renamed', 'yes')")
        assert await event(ann, "PARTICIPANT_PROPERTY_CHANGED", "it[0].getDisplayName()", "it[1] === 'renamed'") == "Bob"
    assert "lobby_autostart" not in admin(cluster, "show_jitsi")["features"]


@pytest.mark.harms
@pytest.mark.parametrize("build", [pytest.param(year, marks=pytest.mark.judge(name)) for year, name in JUDGES.items()])
async def test_lobby_moderation_breakout_rooms_and_statistics_outlive_the_leader(cluster: Cluster, build: str) -> None:
    jquery, jitsi = library() if build == "2021" else newer_library()
    leader, _ = await cluster.whole()
    front = Front(cluster, leader)
    async with installation(cluster, leader), browser(cluster) as visit, front.open() as port:
        arrive = partial(open_page, visit, (jquery, jitsi), port)

        async def knock(page: Page, name: str) -> str:
            assert await event(page, "CONFERENCE_FAILED") == "conference.connectionError.membersOnly"
            await page.evaluate("name => conference.joinLobby(name)", name)
            return await event(ann, "LOBBY_USER_JOINED", where=f"it[1] === '{name}'")

        ann = await arrive("Ann")
        await ann.wait_for_function("conference.isModerator() && conference.isLobbySupported()", polling=50)
        meeting, anns_id = await event(ann, "CONFERENCE_UNIQUE_ID_SET"), await ann.evaluate("conference.myUserId()")
        await ann.evaluate("connection.xmpp.sendDominantSpeakerEvent(conference.room.roomjid)")
        await ann.evaluate("conference.enableAVModeration('audio')")
        assert await event(ann, "AV_MODERATION_CHANGED", "[it[0].enabled, it[0].mediaType]") == [True, "audio"]
        await ann.evaluate("conference.getBreakoutRooms().createBreakoutRoom('Kitchen')")
        kitchen = await event(ann, "BREAKOUT_ROOMS_UPDATED", "Object.values(it[0].rooms ?? it[0]).find(it => it.name === 'Kitchen').jid")
        await ann.evaluate("conference.enableLobby()")
        await event(ann, "MEMBERS_ONLY_CHANGED", where="it[0]")
        bob, cat = await arrive("Bob"), await arrive("Cat")
        welcome, unwelcome = await knock(bob, "Bob"), await knock(cat, "Cat")

        for page in (ann, bob, cat):
            await page.evaluate("void (window.lost = connection.xmpp.connection._stropheConn._proto.socket)")
        leader.kill()
        for page in (ann, bob, cat):
            resumed = "(it => it.connected && it._stropheConn._proto.socket !== lost)(connection.xmpp.connection)"
            await page.wait_for_function(resumed, polling=50, timeout=30_000)

        await ann.evaluate("id => conference.lobbyDenyAccess(id)", unwelcome)
        await event(cat, "CONFERENCE_FAILED", where="it[0] === 'conference.connectionError.accessDenied'")
        await ann.evaluate("id => conference.lobbyApproveAccess(id)", welcome)
        bobs_id = await event(ann, "USER_JOINED")
        assert await event(bob, "CONFERENCE_UNIQUE_ID_SET") == meeting
        assert await event(bob, "AV_MODERATION_CHANGED", "[it[0].enabled, it[0].mediaType]") == [True, "audio"]
        await bob.wait_for_function("id => conference.getSpeakerStats()[id]?.getTotalDominantSpeakerTime() > 0", arg=anns_id, polling=50)
        await ann.evaluate("id => conference.avModerationApprove('audio', id)", bobs_id)
        assert await event(bob, "AV_MODERATION_APPROVED", "it[0].mediaType") == "audio"
        assert await ann.evaluate("seen.USER_LEFT.length + seen.CONFERENCE_FAILED.length") == 0

        bobs_address = await bob.evaluate("connection.getJid()")
        await ann.evaluate("([who, where]) => conference.getBreakoutRooms().sendParticipantToRoom(who, where)", [bobs_address, kitchen])
        assert await event(bob, "BREAKOUT_ROOMS_MOVE_TO_ROOM") == kitchen
        await bob.evaluate("async room => { await conference.leave(); enter(...room.split('@')); }", kitchen)
        await event(bob, "CONFERENCE_JOINED")
        people = f"Object.values((it[0].rooms ?? it[0])['{kitchen.partition('@')[0]}'].participants ?? {{}})"
        assert await event(ann, "BREAKOUT_ROOMS_UPDATED", f"{people}.map(it => it.displayName)", f"{people}.length") == ["Bob"]
        await cluster.whole()
        (conference,) = admin(cluster, "show_jitsi")["conferences"]
        assert conference["meeting_id"] == meeting
        assert {it["name"]: it.get("breakout_room") for it in conference["participants"]} == {"Ann": None, "Bob": "Kitchen"}
