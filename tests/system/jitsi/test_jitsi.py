"""lib-jitsi-meet, the library under Jitsi Meet's web page, in two pages of a browser whose nodes are killed and stopped.

The published build is of December 2021. It asks no focus (`disableFocus`), so the two pages call each other directly, with the
microphone and camera that Chromium pretends to have. A real installation has a focus, whose part test_focus.py plays.
"""

from pathlib import Path

import pytest

import foreign
from harness import Cluster, eventually
from front import Front
from web import browser

pytestmark = pytest.mark.judge("lib-jitsi-meet")

VERSION = "2.6726.2"
SCRIPTS = {"jquery@3.7.1": "dist/jquery.min.js", f"@lyno/lib-jitsi-meet@{VERSION}": "lib-jitsi-meet.min.js"}
#: Any page may load it, but only one of an origin that the browser trusts may use a camera.
PAGE = "http://localhost/"
MEDIA = ("--use-fake-device-for-media-stream", "--use-fake-ui-for-media-stream")

SCRIPT = """
async ({ url, domain, muc, room, name }) => {
    const seen = window.seen = { joined: [], left: [], said: [], media: [], errors: [] };
    JitsiMeetJS.setLogLevel(JitsiMeetJS.logLevels.ERROR);
    JitsiMeetJS.init({ disableAudioLevels: true });
    const options = {
        serviceUrl: url, hosts: { domain, muc }, disableFocus: true, enableWebsocketResume: true,
        p2p: { enabled: true, stunServers: [] }, testing: {},
    };
    const connection = new JitsiMeetJS.JitsiConnection(null, null, options);
    const { CONNECTION_ESTABLISHED, CONNECTION_FAILED } = JitsiMeetJS.events.connection;
    await new Promise((resolve, reject) => {
        connection.addEventListener(CONNECTION_ESTABLISHED, resolve);
        connection.addEventListener(CONNECTION_FAILED, (...why) => { seen.errors.push(why.map(String)); reject(new Error(why.join())); });
        connection.connect();
    });
    const conference = connection.initJitsiConference(room, options);
    const on = (event, act) => conference.on(JitsiMeetJS.events.conference[event], act);
    on('USER_JOINED', (id, user) => seen.joined.push(user.getDisplayName() || id));
    on('USER_LEFT', id => seen.left.push(id));
    on('MESSAGE_RECEIVED', (id, text) => seen.said.push(text));
    on('TRACK_ADDED', track => track.isLocal() || seen.media.push(track.getType()));
    on('CONFERENCE_ERROR', (...why) => seen.errors.push(why.map(String)));
    conference.setDisplayName(name);
    for (const track of await JitsiMeetJS.createLocalTracks({ devices: ['audio', 'video'] })) await conference.addTrack(track);
    const joined = new Promise(resolve => on('CONFERENCE_JOINED', resolve));
    conference.join();
    await joined;
    window.say = text => conference.sendTextMessage(text);
    window.connection = connection;
}
"""


def library() -> list[Path]:
    """The scripts that a page loads: the library, and jQuery, which it expects there."""

    def make(place: Path) -> None:
        for package, script in SCRIPTS.items():
            foreign.run("npm", "pack", package, cwd=place, tries=3)
            (archive,) = place.glob("*.tgz")
            foreign.run("tar", "--extract", "--file", archive, "--transform", "s|.*/||", f"package/{script}", cwd=place)
            archive.unlink()

    foreign.need("npm", "tar")
    place = foreign.made(f"lib-jitsi-meet-{VERSION}", [], make)
    return [place / Path(script).name for script in SCRIPTS.values()]


@pytest.mark.harms
@pytest.mark.reference
async def test_a_call_survives_a_node_failure(cluster: Cluster, rooms: str) -> None:
    jquery, jitsi = library()
    await cluster.whole()
    one, two, _ = cluster.nodes
    front = Front(cluster, one)
    async with browser(cluster, *MEDIA) as visit, front.open() as first, Front(cluster, two).open() as second:
        pages = []
        for name, port in (("ann", first), ("bob", second)):
            page = (await visit(PAGE)).page
            await page.route(f"{PAGE}**", lambda route: route.fulfill(content_type="text/html", body="<!doctype html><title>Call</title>"))
            await page.goto(PAGE)
            await page.add_script_tag(path=jquery)
            await page.evaluate("window.jquery = jQuery")  # the name that the library knows
            await page.add_script_tag(path=jitsi)
            url = f"wss://127.0.0.1:{port}/xmpp-websocket"
            await page.evaluate(SCRIPT, {"url": url, "domain": cluster.guest_domain, "muc": rooms, "room": "call", "name": name})
            pages.append(page)
        ann, bob = pages
        for page in pages:
            await page.wait_for_function("new Set(seen.media).size === 2")
        await ann.evaluate("say('before')")
        await bob.wait_for_function("seen.said.includes('before')")
        one.kill()
        await bob.evaluate("say('meanwhile')")
        await ann.wait_for_function("seen.said.includes('meanwhile')")
        await ann.evaluate("say('after')")
        await bob.wait_for_function("seen.said.includes('after')")
        await cluster.whole()
        before = front.connections
        two.terminate()
        await cluster.whole()
        # The library refuses to send while it reconnects. The node is started again, so ann may come back to it.
        await eventually(lambda: front.at != two.name or front.connections > before, "ann has left that process too")
        await ann.wait_for_function("connection.xmpp.connection.connected")
        await ann.evaluate("say('upgraded')")
        for page in pages:
            await page.wait_for_function("seen.said.includes('upgraded')")
        for page, partner in ((ann, "bob"), (bob, "ann")):
            seen = await page.evaluate("seen")
            assert (seen["joined"], seen["left"], seen["errors"]) == ([partner], [], [])
            assert seen["said"] == ["before", "meanwhile", "after", "upgraded"]
    await cluster.whole()
