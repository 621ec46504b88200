"""User search, deleting one's own account, and multi-use invitations (docs/how-to/self-service.md)."""

import asyncio
import json

from admin_api import call
from harness import Cluster, Stream
from test_user_invitations import ask, presented, register, token_of
from uploads import PASSWORD

REMOVE = "<query xmlns='jabber:iq:register'><remove/></query>"


async def test_searches_keep_their_place_among_other_stanzas(cluster: Cluster) -> None:
    first, second, _ = cluster.nodes
    juliet = cluster.user("u17", PASSWORD)
    call(first, "set_user", name=juliet, display_name="Juliet <Cápulet>")
    assert "allows user search" in second.printed(f"domain set {cluster.domain} --search")
    stream = await Stream.user(second, cluster.user("seeker", PASSWORD), PASSWORD)

    form = "<x xmlns='jabber:x:data' type='submit'><field var='search'><value>capul</value></field></x>"
    search = f"type='set' to='search.{cluster.domain}'><query xmlns='jabber:iq:search'>{form}</query>"
    ping = f"type='get' to='{cluster.domain}'><ping xmlns='urn:xmpp:ping'/>"
    requests = [ping, search, search] * 6
    stream.send("".join(f"<iq id='{number}' {it}</iq>" for number, it in enumerate(requests)))

    for number, request in enumerate(requests):
        reply = await stream.next()
        assert (reply.get("id"), reply.get("type")) == (str(number), "result")
        found = [it.text for it in reply.findall(".//{*}item//{*}value")]
        assert found == ([juliet, "Juliet <Cápulet>"] if request == search else [])


async def test_a_user_deletes_the_account_unless_a_manifest_lists_it(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    leaver = cluster.user("leaver", PASSWORD)
    desk, phone = [await Stream.user(it, leaver, PASSWORD) for it in (second, third)]
    assert await ask(desk, REMOVE) != "result"

    first.xmpp("domain", "set", cluster.domain, "--self-removal")
    call(second, "put_operator_record", name="users", value=json.dumps({"users": {"leaver": {"made": True}}}))
    assert await ask(desk, REMOVE) == "not-allowed"

    call(second, "put_operator_record", name="users", value=json.dumps({"users": {}}))
    assert await ask(desk, REMOVE) == "result"
    assert [await it.error() for it in (desk, phone)] == ["not-authorized"] * 2

    third.xmpp("user", "enable", "leaver")
    await Stream.user(third, leaver, PASSWORD)


async def test_a_link_for_two_creates_two_accounts_when_three_nodes_race(cluster: Cluster) -> None:
    first = cluster.nodes[0]
    first.xmpp("domain", "set", cluster.domain, "--multi-use-invitations")
    token = token_of(first.xmpp("user", "invite", "--uses", "2", "--group", "Class")["uri"])
    assert "Uses left: 2" in first.printed("user invitation list")

    streams = [await presented(node, token) for node in cluster.nodes]
    outcomes = await asyncio.gather(*(register(it, f"pupil{at}", "my own choice") for at, it in enumerate(streams)))
    assert sorted(outcomes) == ["item-not-found", "result", "result"]
    assert [it["groups"] for it in call(first, "find_users", text="pupil")["users"]] == [["Class"]] * 2
