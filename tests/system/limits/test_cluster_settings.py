"""Limits, budgets and contact addresses change on a running cluster, and slixmpp reads the small extensions."""

import datetime
import urllib.request

import pytest
from slixmpp.exceptions import IqError

import diagnosis
from harness import CEILING, Cluster, eventually
from test_rooms import PASSWORD, Occupant, end


async def user(cluster: Cluster, name: str, *plugins: str) -> Occupant:
    client = Occupant(cluster, f"{cluster.user(name, PASSWORD)}/r", PASSWORD, cluster.nodes[1])
    for plugin in plugins:
        client.register_plugin(plugin)
    return await client.start()


async def test_a_budget_is_lowered_and_raised_under_a_client(cluster: Cluster) -> None:
    first, _, third = cluster.nodes
    ann = await user(cluster, "budgeted")
    before = first.xmpp("cluster", "limits")["budgets"]["roster"]
    used = before["used"]
    try:
        first.xmpp("cluster", "limits", "--budget", f"roster={used + 65536}")
        # Each user gets a share of what is left, so it takes several to fill four fifths.
        others = [await user(cluster, f"budgeted{number}") for number in range(8)]
        added = []
        for client in (ann, *others):
            with pytest.raises(IqError, match="resource-constraint.*budget `roster`"):
                for number in range(100):
                    await client.update_roster(f"c{number}@{cluster.domain}", name="n" * 1000)
            added.append(number)
        assert 9 < added[0] < 15 and 44 < sum(added) < 60
        report = diagnosis.run(cluster.binaries, "--socket", cluster.nodes[1].socket, "doctor", "--dns", cluster.dns)
        assert report.one("budget_nearly_full", "module roster")
    finally:
        limits = third.xmpp("cluster", "limits", "--budget", "roster=default")
    assert limits["budgets"]["roster"]["limit"] == before["limit"]
    await ann.update_roster(f"more@{cluster.domain}")
    await end(ann, *others)


async def test_limits_change_wholly_or_not_at_all(cluster: Cluster) -> None:
    first, second, _ = cluster.nodes
    before = first.xmpp("cluster", "limits")["state_bytes"]
    for words, fault in (
        (["--budget", "rosters=1GiB"], "roster"),
        (["--budget", "roster=1"], "budgets.roster"),
        (["--session-queue-bytes", "64KiB"], "max_stanza_bytes"),
    ):
        with pytest.raises(ValueError, match=fault):
            first.xmpp("cluster", "limits", "--state-bytes", "1GiB", *words)
    assert second.xmpp("cluster", "limits")["state_bytes"] == before
    try:
        first.xmpp("cluster", "limits", "--state-bytes", "1GiB")
        assert "1.0 GiB" in second.printed("cluster", "limits")
        with urllib.request.urlopen("http://{}:{}/metrics".format(*second.metrics), timeout=CEILING) as answer:
            metrics = answer.read().decode()
        assert f'xmpp_limit{{name="state_bytes"}} {1 << 30}' in metrics and f'xmpp_module_budget_bytes{{name="caps"}} {1 << 28}' in metrics
    finally:
        first.xmpp("cluster", "limits", "--state-bytes", str(before))


async def test_contact_addresses_are_discovered_and_the_capabilities_cover_them(cluster: Cluster) -> None:
    first, uris = cluster.nodes[0], ["mailto:abuse@example.test", "https://example.test/?a=1&b=2"]
    for wrong, fault in (("abuse=abuse@example.test", "URIs"), ("boss=xmpp:example.test", "admin")):
        with pytest.raises(ValueError, match=fault):
            first.xmpp("cluster", "contacts", "--set", wrong)
    assert first.xmpp("cluster", "contacts", *(f"--set=abuse={uri}" for uri in uris)) == {"abuse": uris}
    try:
        await eventually(lambda: cluster.nodes[1].xmpp("cluster", "contacts"), "the second node has them")
        ann = await user(cluster, "curious", "xep_0115", "xep_0128")
        info = (await ann.plugin["xep_0030"].get_info(cluster.domain, cached=False))["disco_info"]
        assert [form.get_values()["abuse-addresses"] for form in info["forms"]] == [uris]
        hashed = ann.plugin["xep_0115"].generate_verstring(info, "sha-1")
        await ann.plugin["xep_0030"].get_info(cluster.domain, node=f"urn:xmppcluster:node#{hashed}", cached=False)
        await end(ann)
    finally:
        assert first.xmpp("cluster", "contacts", "--set", "abuse=") == {}


async def test_time_and_last_activity(cluster: Cluster) -> None:
    ann, bob = [await user(cluster, name, "xep_0012", "xep_0202") for name in ("leaver", "watcher")]
    answer = await bob.plugin["xep_0202"].get_entity_time(cluster.domain)
    # slixmpp 1.17 cannot parse a time that ends with Z, as XEP-0202 demands.
    time = datetime.datetime.fromisoformat(answer.xml.findtext(".//{urn:xmpp:time}utc"))
    assert abs(time - datetime.datetime.now(datetime.UTC)) < datetime.timedelta(minutes=1)
    last, own = bob.plugin["xep_0012"].get_last_activity, ann.boundjid.bare
    with pytest.raises(IqError, match="forbidden"):
        await last(own)
    ann.send_presence(pto=bob.boundjid.bare, ptype="subscribed")
    ann.send_presence()
    await ann.get_roster()
    bob.send_presence()
    bob.send_presence(pto=own, ptype="subscribe")
    await eventually(lambda: bob.client_roster[own].resources, "bob sees ann")
    assert (await last(own))["last_activity"]["seconds"] == 0
    ann.send_presence(ptype="unavailable", pstatus="<gone> home")
    await eventually(lambda: not bob.client_roster[own].resources, "ann has gone")
    assert (await last(own))["last_activity"]["status"] == "<gone> home"
    await end(ann, bob)
