"""A back end approves the messages and items of clients before their delivery."""

import asyncio
import json
import os
import statistics
import time
import xml.etree.ElementTree as ET
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

import pytest
from standardwebhooks import Webhook

from approving import YES, Hook, OverBosh, OverTcp, approving
from harness import CEILING, DOMAIN, Cluster, Node, Stream, contents, eventually
from meeting import PASSWORD, ROOMS, Party, applied, hang_up
from node import Json
from raw_client.protocol import condition
from test_event_failover import Recipient, bodies

PUBSUB = "http://jabber.org/protocol/pubsub"
SERVICE, ROOM = f"pubsub.{DOMAIN}", f"hall@conference.{DOMAIN}"
#: The hook refuses what has this word.
BAD = "swindle"
NO = {"result": "no", "text": "Not <here> & now\x07"}
SHOWN = "Not <here> & now "


async def refuse_bad(question: Json) -> Json:
    return NO if BAD in question["xml"] else YES


async def change(cluster: Cluster, line: str) -> Json:
    """Runs a command, and waits until all nodes have applied it."""
    answer = await asyncio.to_thread(cluster.nodes[0].xmpp, *line.split())
    await applied(cluster)
    return answer


@asynccontextmanager
async def shop(cluster: Cluster, judge: Callable[[Json], Awaitable[Json | int]]) -> AsyncIterator[Hook]:
    """An application with a hook, in a cluster with archives, a room and a publish-subscribe service."""
    leader, _ = await cluster.whole()
    if "hall" not in leader.printed("room list"):
        leader.ask("set_chat", {})
        leader.ask("set_pubsub", {"enabled": True})
        leader.printed("room serve")
        leader.printed("room add hall")

    async with approving(judge) as hook:
        added = await change(cluster, f"app add shop --scopes history,events --events message.* --approve {hook.url}")
        hook.verifier = Webhook(added["signing_secret"])
        try:
            yield hook
        finally:
            hang_up()
            leader, _ = await cluster.whole()
            leader.printed("app remove shop")


async def person(cluster: Cluster, name: str, node: Node | None = None) -> Party:
    party = await Recipient(cluster, cluster.user(name, PASSWORD, cluster.nodes[0])).start(node)
    party.send("<presence />")
    await party.enter(ROOM, name)
    return party


def errors(party: Party) -> list[ET.Element]:
    return [it for it in party.inbox if it.get("type") == "error"]


def is_on_a_disk(cluster: Cluster, text: str) -> bool:
    return any(text.encode() in it for it in contents(*(node.directory for node in cluster.nodes)).values())


@pytest.mark.harms
@pytest.mark.ceiling(300)
async def test_approved_messages_arrive_once_and_in_order_while_leaders_are_killed(cluster: Cluster) -> None:
    kills, each = 3, 9
    victims: list[Node] = []

    async def slowly(question: Json) -> Json:
        # The node dies while it waits for a verdict, and has other messages under way.
        if victims and int(question["id"]) % each == each // 2:
            victims.pop().kill()
        await asyncio.sleep(0.03)
        return await refuse_bad(question)

    async with shop(cluster, slowly) as hook:
        leader, _ = await cluster.whole()
        reader = await person(cluster, "reader")
        senders = {kind.__name__.lower(): kind for kind in (OverTcp, Recipient, OverBosh)}
        for name, kind in senders.items():
            jid = cluster.user(name, PASSWORD, leader)
            senders[name] = await kind(cluster, jid).start(leader)
            senders[name].send(f"<presence to='{ROOM}/{name}'><x xmlns='{ROOMS}'/></presence>")

        ways = {"chat": reader.bare, "groupchat": ROOM}
        numbers = range(kills * each)
        for turn in range(kills):
            victims.append(leader)
            for name, sender in senders.items():
                for number in numbers[turn * each : (turn + 1) * each]:
                    for way, to in ways.items():
                        text = f"{name} {way} {number} {BAD if number % 3 == 2 else 'fine'}"
                        sender.send(f"<message type='{way}' to='{to}' id='{number}'><body>{text}</body></message>")

            refused = len(ways) * (turn + 1) * each // 3
            await eventually(lambda: all(len(errors(it)) >= refused for it in senders.values()), "all are judged", 12 * CEILING)  # noqa: B023
            leader, _ = await cluster.whole()

        await reader.fence()
        for name, sender in senders.items():
            approved = [f"{name} {way} {number} fine" for number in numbers if number % 3 != 2 for way in ways]
            assert [it for it in bodies(reader) if it.startswith(name)] == approved
            seen = [(int(it.get("id")), condition(it), it.findtext(".//{*}text")) for it in errors(sender)]
            assert seen == [(number, "policy-violation", SHOWN) for number in numbers[2::3] for _ in ways]

    assert max(Counter(it["text"] for it in hook.questions).values()) > 1, "no kill has interrupted a question"
    assert is_on_a_disk(cluster, "overbosh chat 1 fine")
    assert not is_on_a_disk(cluster, BAD)


@pytest.mark.harms
async def test_a_stopping_node_judges_the_backlog_of_a_client_that_cannot_resume(cluster: Cluster) -> None:
    async def slowly(_: Json) -> Json:
        await asyncio.sleep(0.5)
        return YES

    async with shop(cluster, slowly) as hook:
        leader, (node, _) = await cluster.whole()
        reader = await person(cluster, "reader", leader)
        sender = await Stream.user(node, reader.bare, PASSWORD)

        # They take longer than a stop may.
        texts = [str(it) for it in range(400)]
        sender.send("".join(f"<message type='chat' to='{reader.jid}' id='{it}'><body>{it}</body></message>" for it in texts))
        await eventually(lambda: hook.questions, "the first one waits")
        node.terminate()

        *stanzas, end = await sender.rest(4 * CEILING)
        assert end.find("{*}system-shutdown") is not None
        refused = [it.get("id") for it in stanzas if condition(it) == "resource-constraint"]
        await reader.fence()
        delivered = [it.findtext("{*}body") for it in reader.inbox if it.get("type") == "chat"]
        assert len(delivered) > 2 and delivered + refused == texts


async def test_all_that_a_sender_has_written_is_judged_although_it_hangs_up(cluster: Cluster) -> None:
    async def slowly(_: Json) -> Json:
        await asyncio.sleep(0.2)
        return YES

    async with shop(cluster, slowly):
        reader = await person(cluster, "reader")
        sender = await Stream.user(cluster.nodes[0], cluster.user("script", PASSWORD), PASSWORD)
        # Their reflections make the node's writes fail.
        texts = [str(it) for it in range(40)]
        sender.send(f"<presence to='{ROOM}/script'><x xmlns='{ROOMS}'/></presence>")
        sender.send("".join(f"<message type='groupchat' to='{ROOM}'><body>{it}</body></message>" for it in texts))
        await eventually(lambda: texts[0] in bodies(reader), "the first one arrives")
        sender.abort()

        await eventually(lambda: texts[-1] in bodies(reader), "the last one arrives", 4 * CEILING)
        assert [it for it in bodies(reader) if it in texts] == texts


async def test_the_messages_of_one_bosh_request_are_judged_together_and_arrive_in_order(cluster: Cluster) -> None:
    texts, all_asked = [f"line {it}" for it in range(20)], asyncio.Event()

    async def together(question: Json) -> Json:
        if question["text"] == texts[-1]:
            all_asked.set()
        await all_asked.wait()
        return YES

    async with shop(cluster, together):
        reader = await person(cluster, "reader")
        sender = await OverBosh(cluster, cluster.user("browser", PASSWORD)).start(cluster.nodes[0])
        for it in texts:
            sender.send(f"<message type='chat' to='{reader.jid}'><body>{it}</body></message>")
            if it == texts[3]:
                sender.send(f"<message type='chat' to='{reader.jid}'><active xmlns='http://jabber.org/protocol/chatstates'/></message>")

        await eventually(lambda: texts[-1] in bodies(reader), "the last one arrives")
        assert [it.findtext("{*}body") for it in reader.inbox if it.get("type") == "chat"] == [*texts[:4], None, *texts[4:]]


async def test_a_retraction_passes_without_its_text_and_a_refused_message_cannot_be_corrected(cluster: Cluster) -> None:
    async with shop(cluster, refuse_bad) as hook:
        ann, bob = await person(cluster, "editor"), await person(cluster, "bob")
        for identity, content in enumerate(
            [
                f"<body>{BAD}</body>",
                "<body>edited</body><replace xmlns='urn:xmpp:message-correct:0' id='0'/>",
                "<body>secret</body>",
                f"<body>{BAD}</body><retract xmlns='urn:xmpp:message-retract:1' id='2'>{BAD}</retract>",
            ]
        ):
            ann.send(f"<message type='chat' to='{bob.jid}' id='{identity}'>{content}</message>")

        retraction = await bob.take(lambda it: it.get("id") == "3")
        assert retraction.find("{*}retract").get("id") == "2" and BAD not in ET.tostring(retraction, "unicode")
        await ann.fence()
        assert [(it.get("id"), condition(it)) for it in errors(ann)] == [("0", "policy-violation"), ("1", "not-acceptable")]
        assert "3" not in [it["id"] for it in hook.questions]

        ann.send(f"<message type='groupchat' to='{ROOM}' id='4'><body>hello</body></message>")
        await bob.take(lambda it: it.get("id") == "4")
        assert hook.questions[-1]["room"] == {"title": "", "members_only": False, "affiliation": "none"}


async def test_a_hook_gets_as_much_time_as_its_timeout_says(cluster: Cluster) -> None:
    async def slowly(_: Json) -> Json:
        await asyncio.sleep(2.5)
        return YES

    async with shop(cluster, slowly):
        ann, bob = await person(cluster, "editor"), await person(cluster, "bob")
        await change(cluster, "app set shop --approve-timeout-ms 100")
        ann.send(f"<message type='chat' to='{bob.jid}' id='hasty'><body>a</body></message>")
        assert condition(await ann.take(lambda it: it.get("id") == "hasty")) == "resource-constraint"

        await change(cluster, "app set shop --approve-timeout-ms 5000")
        await change(cluster, "app rotate shop")
        assert "timeout 5000 ms" in cluster.nodes[1].printed("app show shop")
        ann.send(f"<message type='chat' to='{bob.jid}' id='patient'><body>b</body></message>")
        await bob.take(lambda it: it.get("id") == "patient")


async def test_no_kind_of_message_gets_around_the_hook(cluster: Cluster) -> None:
    async with shop(cluster, refuse_bad) as hook:
        ann, bob = await person(cluster, "ann"), await person(cluster, "bob", cluster.nodes[1])
        state, body = "<active xmlns='http://jabber.org/protocol/chatstates'", f"<body>{BAD}</body>"
        refused = [(kind, bob.jid, body) for kind in ("chat", "normal", "headline", "odd", "error")] + [
            ("chat", bob.bare, f"{body}<replace xmlns='urn:xmpp:message-correct:0' id='1'/>"),
            ("chat", bob.bare, f"{body}<no-store xmlns='urn:xmpp:hints'/><private xmlns='urn:xmpp:carbons:2'/>"),
            ("chat", bob.bare, f"{state}/>{BAD}"),
            ("chat", bob.bare, f"{state}>{BAD}</active>"),
            ("chat", f"{ROOM}/bob", body),
            ("chat", "far@away.test", body),
            ("groupchat", ROOM, f"<subject>{BAD}</subject>"),
            ("normal", ROOM, f"<x xmlns='{ROOMS}#user'><invite to='{bob.bare}'><reason>{BAD}</reason></invite></x>"),
            ("normal", bob.bare, f"<x xmlns='jabber:x:conference' jid='{ROOM}' reason='{BAD}'/>"),
            # At the rate for what is no stanza, these would stall the stream for half a minute.
            *[("chat", bob.jid, f"<body>{BAD} {'x' * 200_000}</body>")] * 3,
        ]
        for kind, to, content in refused:
            ann.send(f"<message type='{kind}' to='{to}' id='no'>{content}</message>")
        ann.send(f"<message type='chat' to='{bob.bare}' id='typing'>{state}/><no-store xmlns='urn:xmpp:hints'/></message>")
        ann.send(f"<message type='chat' to='{bob.jid}' id='last'><body>a &amp;<i/> <i/>b</body><body xml:lang='de'>c</body></message>")

        await bob.take(lambda it: it.get("id") == "last")
        await ann.fence()
        assert [it.get("id") for it in bob.inbox if it.get("from") == ann.jid] == ["typing"]
        assert not [it for it in ann.inbox + bob.inbox if BAD in ET.tostring(it, "unicode")]
        # An error is never answered.
        assert [it.findtext(".//{*}text") for it in errors(ann)] == [SHOWN] * (len(refused) - 1)

        *others, last = hook.questions
        assert len(others) == len(refused)
        assert ET.fromstring(last.pop("xml")).get("from") == ann.jid
        assert last == {"from": ann.bare, "to": bob.bare, "type": "chat", "id": "last", "text": "a & b\nc"}

        def events() -> list[str]:
            """The application also has those of earlier tests."""
            return [it for it in cluster.nodes[0].printed("-o json app events shop").splitlines() if ann.bare in it]

        [event] = await eventually(events, "the approved message is reported")
        assert json.loads(event)["type"] == "message.created"
    assert not is_on_a_disk(cluster, BAD)


async def test_items_are_judged_unless_they_are_keys_or_private(cluster: Cluster) -> None:
    def form(kind: str, access: str) -> str:
        fields = {"FORM_TYPE": f"{PUBSUB}#{kind}", "pubsub#access_model": access}
        written = "".join(f"<field var='{name}'><value>{value}</value></field>" for name, value in fields.items())
        return f"<x xmlns='jabber:x:data' type='submit'>{written}</x>"

    def item(node: str, text: str, access: str = "") -> str:
        options = access and f"<publish-options>{form('publish-options', access)}</publish-options>"
        entry = f"<item id='{ROOM}'><entry xmlns='urn:example'>{text}</entry></item>"
        return f"<pubsub xmlns='{PUBSUB}'><publish node='{node}'>{entry}</publish>{options}</pubsub>"

    def owner(action: str, content: str = "") -> str:
        return f"<pubsub xmlns='{PUBSUB}#owner'><{action} node='diary'>{content}</{action}></pubsub>"

    async with shop(cluster, refuse_bad) as hook:
        cyd = await person(cluster, "cyd")

        async def result(payload: str, to: str = cyd.bare) -> str | None:
            return condition(await cyd.ask(to, payload, "set"))

        assert await result(f"<pubsub xmlns='{PUBSUB}'><create node='news'/></pubsub>", SERVICE) is None
        for to in (SERVICE, cyd.bare):
            assert [await result(item("news", text), to) for text in (BAD, "fine")] == ["policy-violation", None]
        assert [(it["type"], it["text"]) for it in hook.questions] == [("item", BAD), ("item", "fine")] * 2

        for node in ("urn:xmpp:omemo:2:bundles", "eu.siacs.conversations.axolotl.devicelist", "urn:xmpp:mds:displayed:0"):
            assert await result(item(node, "own")) is None
        await result(item("urn:xmpp:bookmarks:1", "own"))
        assert [await result(item("diary", "own", access)) for access in ("whitelist", "")] == [None, None]
        invalid = item("notes", "own", "whitelist").replace("</x>", "<field var='odd'><value>1</value></field></x>")
        assert await result(invalid) == "conflict"
        assert len(hook.questions) == 4

        # What the hook has not seen stays private, also if the requests do not wait for each other.
        share = owner("configure", form("node_config", "open"))
        assert await result(share) == "policy-violation"
        assert await result(owner("affiliations", f"<affiliation jid='bob@{DOMAIN}' affiliation='member'/>")) == "policy-violation"
        answers = await asyncio.gather(result(owner("purge")), result(share), result(item("diary", BAD)))
        assert answers == [None, None, "policy-violation"]


async def test_a_failing_hook_stops_only_its_own_domain_unless_messages_may_pass(cluster: Cluster) -> None:
    answer: Json | int | None = None

    async def failing(_: Json) -> Json | int:
        while answer is None:
            await asyncio.sleep(0.1)
        return answer

    node = cluster.nodes[0]
    async with shop(cluster, failing) as hook:
        await change(cluster, "domain add other.test")
        dan, eve = await person(cluster, "dan"), await person(cluster, "eve")
        node.printed("user add fay@other.test", given=PASSWORD)
        fay = await Party(cluster, "fay@other.test").start(node)

        async def outcome(sender: Party) -> str:
            sender.send(f"<message type='chat' to='{sender.jid}' id='m'><body>hello</body></message>")
            error = (await sender.take(lambda it: it.get("id") == "m")).find("{*}error")
            return "arrived" if error is None else error.get("type")

        counters = "xmpp_approval_seconds_count", 'xmpp_approval_checks_total{application="shop",result="failed"}'
        verdicts, failures = map(node.metric, counters)

        waiting = asyncio.gather(*(outcome(it) for it in (dan, eve) for _ in range(3)))
        await eventually(lambda: len(hook.questions) >= 2, "the hook hangs")
        assert await outcome(fay) == "arrived"
        assert not waiting.done()
        assert await waiting == ["wait"] * 6

        # After five timeouts, only a probe waits for the hook.
        asked = len(hook.questions)
        assert sorted(await asyncio.gather(outcome(dan), outcome(eve))) == ["wait"] * 2
        assert len(hook.questions) <= asked + 1
        assert "no answer within its timeout" in node.status()["approvals"][0]["cause"]

        answer = YES
        while await outcome(dan) != "arrived":
            await asyncio.sleep(0.2)
        for answer in (500, 302, {"result": "maybe"}, {}):  # noqa: B007
            assert await outcome(dan) == "wait"
        assert node.metric(counters[0]) == verdicts + 1
        assert node.metric(counters[1]) >= failures + 12

        await change(cluster, "app set shop --approve-fallback allow")
        assert await outcome(dan) == "arrived"
        # JavaScript leaves half an emoji where it cuts a text.
        for answer in ({"result": "no"}, {"result": "no", "text": 5}, {"result": "no", "text": "Not \ud83d"}):  # noqa: B007
            assert await outcome(dan) == "modify"

        await change(cluster, "app set shop --clear approve")
        assert await outcome(dan) == "arrived"
        assert dan.resumptions == eve.resumptions == 0


async def test_a_hook_needs_its_scope_and_its_own_domain_and_shares_the_secret_of_the_webhook(cluster: Cluster) -> None:
    async with shop(cluster, refuse_bad) as hook:
        for line, expected in [
            ("app set shop --scopes events", "needs history"),
            (f"app add rival --scopes history --approve {hook.url}", f"shop already approves messages from {DOMAIN}"),
            (f"app add rival --scopes history --domains conference.{DOMAIN} --approve {hook.url}", "only rooms"),
            ("app add rival --scopes history --approve-fallback allow", "require --approve"),
            ("app set shop --approve shop.example.test", "approve.url"),
        ]:
            with pytest.raises(ValueError, match=expected):
                await change(cluster, line)

        # A program that does not know the field keeps the hook.
        cluster.nodes[0].ask("put_application", {"application": {"name": "shop", "scopes": ["history"]}})
        assert "signing_secret" not in await change(cluster, f"app set shop --events room.ended --webhook {hook.url}")

        gil = await person(cluster, "gil")
        rotated = Webhook((await change(cluster, "app rotate shop"))["signing_secret"])
        for verifier, command in [(hook.verifier, "app show shop"), (rotated, "app retire shop")]:
            await change(cluster, command)
            hook.verifier = verifier
            gil.send(f"<message to='{gil.jid}' id='m'><body>hello</body></message>")
            assert condition(await gil.take(lambda it: it.get("id") == "m")) is None
        assert len(hook.questions) == 2


@pytest.mark.slow
@pytest.mark.skipif("XMPP_BENCHMARK" not in os.environ, reason="needs an optimised build and an idle machine")
@pytest.mark.ceiling(600)
async def test_one_member_checks_2000_messages_a_second_and_adds_2_ms(cluster: Cluster) -> None:
    async def echoes(stream: Stream, count: int, pause: float = 0) -> list[float]:
        times = []
        for _ in range(count):
            began = time.perf_counter()
            stream.send(f"<message type='chat' to='{stream.jid}'><body>{'x' * 100}</body></message>")
            assert condition(await stream.next()) is None
            times.append(time.perf_counter() - began)
            await asyncio.sleep(pause)
        return times

    async with shop(cluster, refuse_bad) as hook:
        hook.verifier = None
        leader, _ = await cluster.whole()
        streams = [await Stream.user(leader, cluster.user(f"user{it}", PASSWORD, leader), PASSWORD) for it in range(100)]

        added, rates = [], []
        for _ in range(5):
            await change(cluster, "app set shop --clear approve,events")
            without = statistics.median(await echoes(streams[0], 100, 0.02))
            await change(cluster, f"app set shop --approve {hook.url}")
            added.append(1000 * (statistics.median(await echoes(streams[0], 100, 0.02)) - without))

            hook.questions.clear()
            began = time.perf_counter()
            await asyncio.gather(*(echoes(it, 100) for it in streams))
            rates.append(len(hook.questions) / (time.perf_counter() - began))

    print(f"added ms: {[round(it, 2) for it in added]}; checks a second: {[round(it) for it in rates]}")
    assert statistics.median(added) <= 2
    assert statistics.median(rates) >= 2000
