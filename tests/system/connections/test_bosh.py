"""BOSH (XEP-0124, XEP-0206): each request reaches another node, and a session outlives any of them."""

import asyncio
import base64
import contextlib
import itertools
import json
from collections import deque
from pathlib import Path

import pytest

import foreign
from conftest import binaries
from harness import CEILING, SASL, TOLERANT, Cluster, Harness, Node, trusting
from polling import BIND, XMLNS, Answer, Session, ask, read_message, rotating, written
from test_anonymous import token
from test_converse import PASSWORD, SITE, Person
from test_embedded_store import MAM, StoreCluster, aside, say
from test_embedded_store import PASSWORD as STORE_PASSWORD
from web import LOOPBACK_ONLY, browser

pytestmark = pytest.mark.judge("other tests")
BOTS = Path(__file__).parents[1] / "interop/bots"


def session(cluster: Cluster, nodes: list[Node] | None = None) -> Session:
    return Session(cluster.ca, cluster.domain, [node.websocket for node in nodes or cluster.nodes])


async def test_the_port_answers_pages_and_health_checks(cluster: Cluster) -> None:
    at = cluster.nodes[0].websocket
    for path in ("/http-bind", "/xmpp-websocket?room=tea", "/health"):
        assert (await ask(cluster.ca, at, written(line=f"GET {path}"))).status == 200
    preflight = await ask(cluster.ca, at, written(line="OPTIONS /http-bind", headers=f"Origin: {SITE}\r\n"))
    assert "allow-origin: *" in preflight.head and "authorization, content-type" in preflight.head
    assert (await ask(cluster.ca, at, written(line="PUT /http-bind"))).status == 405
    links = json.loads((await ask(cluster.ca, at, written(line="GET /.well-known/host-meta.json"))).text)["links"]
    assert {"rel": "urn:xmpp:alt-connections:xbosh", "href": "https://example.test/http-bind"} in links
    created = (await session(cluster).create(wait=500)).body
    assert [created.get(name) for name in ("hold", "requests", "wait", "inactivity")] == ["1", "2", "120", "60"]


async def test_xep_0124_14_requests_may_be_repeated_and_overtake_each_other(cluster: Cluster) -> None:
    ann = await session(cluster).log_in()
    ann.rid -= 1
    bind = ann.next(BIND)
    assert ann.jid in (await ann.post(bind)).text
    first, second = ann.next(ann.message(1)), ann.next(ann.message(2))
    overtaking = asyncio.ensure_future(ann.post(second))
    heard = (await ann.post(first)).said
    assert [(await ann.post(first)).said for _ in cluster.nodes] == [heard] * 3
    third = asyncio.ensure_future(ann.post(ann.next(ann.message(3))))
    heard += (await overtaking).said
    assert (await ann.post(bind)).condition == "item-not-found", "its response is forgotten, but the session goes on"
    if "3" not in heard:
        heard += (await third).said
    while "3" not in heard:
        heard += (await ann.post(ann.next())).said
    third.cancel()
    assert heard == ["1", "2", "3"]


async def test_a_response_that_exceeds_a_frame_between_nodes_arrives_through_each_node(cluster: Cluster) -> None:
    ann = await session(cluster).log_in()
    # The answer repeats this namespace, with six bytes for each quote.
    request = "<iq type='get' id='{}'><query xmlns='jabber:iq:private'><x xmlns='{}'/></query></iq>"
    body = ann.next(request.format("first", "x" * 50_000) + request.format("second", '"' * 261_000))
    assert [(await ann.post(body)).text.count("&quot;") for _ in cluster.nodes] == [261_000] * 3


async def test_a_request_is_held_for_its_time_on_a_connection_that_stays_open(cluster: Cluster) -> None:
    ann = await session(cluster).log_in(wait=1)
    reader, writer = await asyncio.open_connection(*cluster.nodes[1].websocket, ssl=trusting(cluster.ca))
    large = "x" * 200_000
    for payload, expected in (
        ("", "/>"),
        ("<enable xmlns='urn:xmpp:sm:3'/>", "feature-not-implemented"),
        (ann.message(large), large),
    ):
        writer.write(written(ann.next(payload)))
        assert expected in (await asyncio.wait_for(read_message(reader), CEILING))[1].decode()
    writer.transport.abort()


@pytest.mark.parametrize("gap", [0, 1], ids=["in order", "after a request that was aborted"])
async def test_xep_0124_13_a_beacon_ends_the_session(cluster: Cluster, gap: int) -> None:
    ann, bob = await session(cluster).log_in(), await session(cluster).log_in()
    await ann.post(ann.next(f"<presence to='{bob.jid}'/>" + ann.message("")))
    assert "<presence" in (await bob.post(bob.next())).text
    ann.rid += gap
    ended = await ann.post(ann.next(attributes="type='terminate'"), headers="Content-Type: text/plain;charset=UTF-8\r\n")
    assert ended.body.get("type") == "terminate" and (gap or ended.condition is None)
    assert "unavailable" in (await bob.post(bob.next())).text
    assert [(await ann.post(ann.next())).condition for _ in cluster.nodes] == ["item-not-found"] * 3


async def test_xep_0124_17_bad_requests_get_a_condition_and_end_their_session(cluster: Cluster) -> None:
    nobody = session(cluster)
    for body, condition in (
        ("hello", "bad-request"),
        (f"<body {XMLNS} rid='1'/>", "improper-addressing"),
        (f"<body {XMLNS} rid='1' to='other.test'/>", "host-unknown"),
        (f"<body {XMLNS} rid='1' sid='{'0' * 48}'/>", "item-not-found"),
        (f"<body {XMLNS} rid='1' to='{cluster.domain}'>{' ' * 70_000}</body>", "policy-violation"),
    ):
        answer = await nobody.post(body)
        assert answer.condition == condition and "connection: close" in answer.head
    await nobody.create()
    assert (await nobody.post(nobody.next(" " * 70_000))).condition == "policy-violation"
    for payload, ahead, condition, detail in (
        ("<message>", 0, "bad-request", "not-well-formed"),
        ("<message from='other@other.test'/>", 0, "remote-stream-error", "invalid-from"),
        (f"<message>{'x' * 270_000}</message>", 0, "remote-stream-error", "policy-violation"),
        (" " * (1 << 19), 0, "policy-violation", ""),
        ("", 3, "item-not-found", ""),
    ):
        ann = await session(cluster).log_in()
        ann.rid += ahead
        answer = await ann.post(ann.next(payload))
        assert answer.condition == condition and detail in answer.text
        assert (await ann.post(ann.next())).condition == "item-not-found"


async def test_the_rules_of_origins_proxies_and_tokens_hold(harness: Harness) -> None:
    at, secret = ("127.0.0.1", harness.port + 5), harness.directory / "jwt"
    secret.write_text("app secret\n")
    secret.chmod(0o600)
    clients = f"""websocket_listen = "127.0.0.1:{at[1]}"
http_listen = "127.0.0.1:{at[1] + 1}"
trusted_proxies = ["127.0.9.1"]
websocket_origins = ["{SITE}"]
anonymous = true
[clients.token]
key = "{secret}"
audience = "app"
"""
    async with harness.node(clients=clients) as node:
        assert (await ask(node.ca, at, written(headers="Origin: https://other.test\r\n"))).status == 403
        reader, writer = await asyncio.open_connection(at[0], at[1] + 1)
        writer.write(written())
        assert b" 403 " in (await read_message(reader))[0], "no trusted proxy"
        writer.close()
        for key, outcome in ((b"app secret", "<success"), (b"other", "<failure")):
            guest = Session(node.ca, node.domain, [at])
            await guest.create(headers=f"Origin: {SITE}\r\nAuthorization: Bearer {token(key, room='tea', aud='app', exp=2**32)}\r\n")
            assert outcome in (await guest.authenticate()).text


async def converse(own: Session, other: Session, count: int, heard: list[str], begun: asyncio.Event | None = None) -> None:
    """Sends `count` numbered messages in requests of five, two requests at a time, and reads until as many have come."""
    texts, requests = deque(range(count)), deque[asyncio.Future[Answer]]()
    while texts or requests or len(heard) < count:
        while (texts and len(requests) < 2) or (not requests and len(heard) < count):
            payload = "".join(other.message(texts.popleft()) for _ in range(min(5, len(texts))))
            requests.append(asyncio.ensure_future(own.deliver(own.next(payload), timeout=1.5)))
        answer = await requests.popleft()
        assert answer.body.get("type") is None, answer.text
        heard += answer.said
        if begun and len(heard) >= 10:
            begun.set()


@pytest.mark.harms
@pytest.mark.parametrize("fault", ["leader killed", "follower stopped", "follower frozen"])
async def test_no_stanza_is_lost_or_repeated_when_a_node_fails(cluster: Cluster, fault: str) -> None:
    leader, (one, two) = await cluster.whole()
    victim, *others = (leader, one, two) if "leader" in fault else (one, leader, two)
    # The victim owns the first session, and only forwards for the second.
    ann, bob = [await session(cluster, nodes).log_in(wait=1) for nodes in ([victim, *others], [*others, victim])]
    count, heard, begun = 40 if "frozen" in fault else 80, ([], []), asyncio.Event()
    talk = asyncio.gather(converse(ann, bob, count, heard[0], begun), converse(bob, ann, count, heard[1]))
    await asyncio.wait_for(begun.wait(), CEILING)
    with contextlib.ExitStack() as faults:
        if "frozen" in fault:
            faults.enter_context(victim.frozen())
        else:
            (victim.kill if "killed" in fault else victim.terminate)()
        await asyncio.wait_for(talk, 3 * CEILING)
    assert heard == ([str(number) for number in range(count)],) * 2
    # A node that wakes up passes on the requests that it still has.
    await cluster.whole()
    heard = ([], [])
    await asyncio.wait_for(asyncio.gather(converse(ann, bob, 20, heard[0]), converse(bob, ann, 20, heard[1])), CEILING)
    assert heard == ([str(number) for number in range(20)],) * 2


async def test_history_stays_out_of_the_log_and_another_node_repeats_it() -> None:
    with StoreCluster.temporary(binaries(), settings=[TOLERANT, "clients.plain = true"], off=["web"]) as cluster:
        await aside(cluster.form)
        cluster.nodes[0].ask("set_chat", {})
        ann, bob = cluster.users()
        _, first, second = await aside(cluster.settled)
        bodies = [f"reread {number} {'x' * 10_000}" for number in range(15)]
        await say(await cluster.login(ann, second), bob, bodies)
        await aside(cluster.drain)

        class User(Session):
            async def authenticate(self) -> Answer:
                proof = base64.b64encode(f"\0{ann.partition('@')[0]}\0{STORE_PASSWORD}".encode()).decode()
                return await self.post(self.next(f"<auth xmlns='{SASL}' mechanism='PLAIN'>{proof}</auth>"))

        def copies() -> int:
            return sum(path.read_bytes().count(b"reread") for path in (first.directory / "data/log").iterdir())

        def results(answer: Answer) -> list[str]:
            return [it.text for it in answer.body.iterfind(f".//{{{MAM}}}result//{{jabber:client}}body")]

        reader, before = await User(cluster.ca, ann.partition("@")[2], [first.websocket]).log_in(), copies()
        request = reader.next(f"<iq xmlns='jabber:client' type='set' id='mam'><query xmlns='{MAM}'/></iq>")
        heard = results(await reader.post(request))
        assert 0 < len(heard) < len(bodies), "a response is bounded"
        assert copies() == before > 0
        first.kill()
        reader.nodes = itertools.repeat(second.websocket)
        assert results(answer := await reader.deliver(request, CEILING)) == heard
        while answer.body.find(f".//{{{MAM}}}fin") is None:
            heard += results(answer := await reader.post(reader.next()))
        assert heard == bodies


async def test_a_request_of_which_a_part_was_accepted_goes_on_after_that_part(harness: Harness) -> None:
    at = ("127.0.0.1", harness.port + 5)
    async with harness.node(clients=f'websocket_listen = "127.0.0.1:{at[1]}"\nanonymous = true\nstanzas_per_second = 10') as node:
        ann = await Session(node.ca, node.domain, [at]).log_in()
        bound = Session(node.ca, node.domain, [at])
        await bound.log_in()
        bound.rid -= 1
        first, long = ann.next(), ann.next("".join(ann.message(number) for number in range(25)))
        slow = asyncio.ensure_future(ann.post(long))
        heard = (await ann.post(first)).said
        assert 0 < len(heard) < 25
        slow.cancel()
        node.kill()
        await node.cluster.whole()
        assert bound.jid in (await bound.post(bound.next(BIND))).text, "no queue has the result of a binding"
        assert (await ann.post(first)).said == heard
        heard += (await ann.post(long)).said
        while "24" not in heard:
            heard += (await ann.post(ann.next())).said
        assert heard == [str(number) for number in range(25)]


@pytest.fixture
def packages() -> tuple[Path, Path]:
    """strophe.js and Converse.js, fetched before the clock of the test runs."""
    return foreign.npm(BOTS / "strophejs"), foreign.npm(BOTS / "converse")


#: Enters a room as a guest, and notes what is said there and how the connection fares.
OCCUPANT = """([url, domain, room]) => new Promise((entered) => {
  const connection = new Strophe.Connection(url);
  Object.assign(window, { heard: [], states: [] });
  window.say = (text) => connection.send($msg({ to: room, type: "groupchat" }).c("body").t(text));
  connection.addHandler((stanza) => {
    const body = stanza.getElementsByTagName("body")[0];
    if (body) heard.push(body.textContent);
    if (stanza.getElementsByTagName("subject").length) entered();
    return true;
  });
  connection.connect(domain, null, (state) => {
    states.push(state);
    if (state === Strophe.Status.CONNECTED) connection.send($pres({ to: `${room}/bob` }).c("x", { xmlns: Strophe.NS.MUC }));
  });
})"""


@pytest.mark.harms
@pytest.mark.judge("strophe.js and Converse.js by BOSH")
async def test_browsers_behind_a_rotating_proxy_go_on_while_each_node_dies(
    cluster: Cluster, packages: tuple[Path, Path], rooms: str
) -> None:
    await cluster.whole()
    room, used, texts = f"hall@{rooms}", set[str](), []
    async with rotating(cluster, used) as url, browser(cluster, LOOPBACK_ONLY) as visit:
        ann, bob = Person(await visit(SITE)), await visit(SITE)
        settings = {"jid": cluster.user("ann", PASSWORD), "password": PASSWORD, "bosh_service_url": url}
        await ann.enter(packages[1], settings | {"auto_join_rooms": [{"jid": room, "nick": "ann"}]})
        await bob.page.route(f"{SITE}/", lambda route: route.fulfill(body="<title>bob</title>", content_type="text/html"))
        await bob.page.goto(f"{SITE}/")
        await bob.page.add_script_tag(path=packages[0] / "node_modules/strophe.js/dist/strophe.umd.min.js")
        await asyncio.wait_for(bob.page.evaluate(OCCUPANT, [url, cluster.domain, room]), 3 * CEILING)
        states = await bob.page.evaluate("states")
        for node in cluster.nodes:
            node.kill()
            texts.append(f"bob saw {node.name} die")
            await bob.page.evaluate("(text) => say(text)", texts[-1])
            await ann.reads(texts)
            texts.append(f"so did ann, of {node.name}")
            await ann.write(texts[-1])
            await bob.page.wait_for_function("(count) => heard.length >= count", arg=len(texts), timeout=3 * CEILING * 1000)
            await cluster.whole()
        assert await bob.page.evaluate("heard") == texts and await bob.page.evaluate("states") == states
        assert await ann.events() == ["connected"] and len(used) == 3
