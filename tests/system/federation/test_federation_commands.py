"""`xmpp federation`, and federation in the doctor, metrics and web pages. No name is resolved: remote domains have fixed addresses."""

import json
import socket
import tarfile
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from diagnosis import run
from harness import DOMAIN, TOLERANT, Authority, Cluster, Harness, Node, Stream, eventually, wait_until
from recorded import start_at_level
from release_0_3 import ChatCluster
from test_domain_commands import xmpp
from web import ask, log_in, passwd, token

#: In the cluster's block of ports.
STARTTLS, DIRECT, CLOSED = 20, 21, 22


def configure(cluster: Cluster) -> Cluster:
    for node in cluster.nodes:
        listen, direct = (f"{node.address}:{cluster.port + it}" for it in (STARTTLS, DIRECT))
        node.configure(f'[federation]\nlisten = "{listen}"\ndirect_listen = "{direct}"')
    return cluster.form()


@pytest.fixture
def node(harness: Harness) -> Iterator[Node]:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        yield configure(cluster).nodes[0]


def is_open(node: Node) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex((node.address, node.cluster.port + STARTTLS)) == 0


def test_success_means_that_all_members_have_opened_or_closed_their_ports(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=3, settings=[TOLERANT]) as cluster:
        first, second, third = configure(cluster).nodes
        assert "federation" not in first.status() and "-server" not in first.printed("cluster dns")
        first.printed("room serve")
        said = xmpp(second, f"federation enable --open-rooms conference.{DOMAIN}")
        assert said.startswith("Success") and all(map(is_open, cluster.nodes))
        assert all(it in said for it in ("no abuse address", "not from a public CA", f"no certificate is valid for conference.{DOMAIN}"))
        for text in said, third.printed("cluster dns"):
            records = [line.split() for line in text.splitlines() if "-server._tcp" in line]
            assert {(it[0], int(it[4]), int(it[6]), it[7]) for it in records} == {
                (f"{service}._tcp.{name}.", priority, cluster.port + place, f"{member.name}.{DOMAIN}.")
                for service, priority, place in (("_xmpp-server", 10, STARTTLS), ("_xmpps-server", 20, DIRECT))
                for name in (DOMAIN, f"conference.{DOMAIN}")
                for member in cluster.nodes
            }
        edits = [f"federation set --mode open --allow r{it}.test --allow-network 10.{it}.0.0/16" for it in range(6)]
        with ThreadPoolExecutor(len(edits)) as pool:
            list(pool.map(xmpp, cluster.nodes * 2, edits))
        settings = first.xmpp("federation", "show")["settings"]
        assert len(settings["domains"][DOMAIN]["allow"]) == len(settings["allowed_networks"]) == len(edits), "concurrent edits add up"
        assert xmpp(third, "federation disable").startswith("Success") and not any(map(is_open, cluster.nodes))

        with socket.create_server((third.address, cluster.port + STARTTLS)):
            status, _ = first.exchange("change_federation", {"domains": {DOMAIN: {"mode": "push"}}})
            wait_until(lambda: third.metric("xmpp_federation_closed_ports") == 1, "the port is reported")
            assert status == 200 and "xmpp3 cannot open a port" in xmpp(first, "federation show", code=1)
        wait_until(lambda: first.printed("federation show"), "the port is retried")
        cluster.settled()[-1].kill()
        survivor = next(it for it in cluster.nodes if it.process and it.process.poll() is None)
        assert "not in effect on xmpp" in xmpp(survivor, "federation disable", code=1)
        assert "only push notifications" in xmpp(survivor, "federation enable", code=1)


def test_a_change_keeps_the_other_settings_and_an_error_changes_nothing(node: Node, tmp_path: Path) -> None:
    ca = Authority(tmp_path, "partner")
    node.bridge("cb1")
    assert "xmpp federation enable" in xmpp(node, "federation set --mode open", code=1)
    xmpp(node, f"federation enable --allow B.test,xn--bcher-kva.test --ca-file {ca.certificate} --allow-network 10.0.0.1")
    xmpp(node, "federation set --reject-strangers --bridge cb1 --direct-address b.test=127.0.0.1 --abuse-address abuse@a.test")
    xmpp(node, "federation disable")
    expected = {
        "domains": {DOMAIN: {"mode": "list", "allow": ["b.test", "bücher.test"], "reject_strangers": True}},
        "room_services": [],
        "bridges": [f"cb1.{DOMAIN}"],
        "ca": ca.certificate.read_text(),
        "allowed_networks": ["10.0.0.1/32"],
        "addresses": {"b.test": {"address": "127.0.0.1:5270", "direct_tls": True}},
    }
    assert node.xmpp("federation", "enable")["settings"] == expected
    assert node.xmpp("cluster", "contacts") == {"abuse": ["mailto:abuse@a.test"]}
    for line, code, cause in (
        ("enable exampel.test", 1, f"did you mean {DOMAIN}?"),
        ("disable exampel.test", 1, f"did you mean {DOMAIN}?"),
        ("set --mode open --open-rooms rooms.test", 1, "room_services: there is no room service"),
        ("set --mode open --bridge cb2", 1, "bridges: there is no bridge"),
        (f"set --mode open --ca-file {node.directory}/node.toml", 2, "node.toml: contains no certificate"),
        (f"set --ca-file {ca.key}", 2, "private key"),
        (f"block {DOMAIN}", 1, "is a local domain"),
    ):
        assert cause in xmpp(node, f"federation {line}", code=code), line
    status, error = node.exchange("block_domains", {"domains": ["c.test", "ann@c.test"]})
    assert status == 400 and error["message"].startswith("domains: ")
    status, error = node.exchange("change_federation", {"domains": {DOMAIN: {"expected_mode": "off", "mode": "open"}}})
    assert status == 409 and error["message"].startswith("expected_mode: ")
    assert node.exchange("change_federation", {"domains": {DOMAIN: {"allow": ["b.test"]}}})[0] == 200
    outdated = node.xmpp("acme", "show")["settings"]
    assert [node.exchange("set_acme", outdated)[0] for _ in range(2)] == [200, 409]
    shown = node.xmpp("federation", "show")
    assert (shown["settings"], shown["blocked_domains"]) == (expected, 0)
    assert 'request="change_federation" caller=socket' in node.log.read_text()


def test_a_command_that_would_not_have_its_effect_fails(node: Node) -> None:
    xmpp(node, "federation enable --allow b.test,sub.b.test --allow-network 10.0.0.0/8,10.1.0.0/16 --address b.test=127.0.0.1")
    xmpp(node, "federation block spam.test")
    before = node.xmpp("federation", "show")["settings"]
    # If a check is missing, the cluster still contacts no CA but this closed port.
    acme = f"acme enable --accept-terms --directory https://127.0.0.1:{node.cluster.port + CLOSED}/ --skip-check"
    acme += f" --port {node.cluster.port + CLOSED + 1}"
    for line, code, cause in (
        ("federation set --disallow-network 192.168.0.0/16", 1, "is not in the list of allowed networks"),
        ("federation enable --disallow-network 10.2.0.0/16", 1, "but a part of 10.0.0.0/8"),
        ("federation set --disallow-network 10.1.0.0/16", 1, "would stay allowed as a part of 10.0.0.0/8"),
        ("federation set --no-address c.test", 1, "c.test has no fixed address"),
        ("federation set --disallow c.test", 1, "is not in the allow list"),
        ("federation set --disallow sub.b.test", 1, "would stay allowed as a subdomain of b.test"),
        ("federation set --allow spam.test", 1, "xmpp federation unblock spam.test"),
        ("federation set --allow a.spam.test", 1, "xmpp federation unblock spam.test"),
        ("federation set --close-rooms rooms.test", 1, "there is no room service"),
        ("federation set --no-bridge cb1", 1, "there is no bridge"),
        ("federation set --mode open --push=false", 2, "do not change who can be reached"),
        ("federation set", 2, "no setting was specified"),
        (f"federation set {DOMAIN} --no-ca", 2, "apply to the whole cluster"),
        ("federation set --allow b.test --disallow b.test", 2, "both name b.test"),
        ("federation set --allow-network 10.0.0.0/8 --disallow-network 10.0.0.0/8", 2, "both name 10.0.0.0/8"),
        ("federation set --open-rooms r.test --close-rooms r.test", 2, "both name r.test"),
        (f"federation set --bridge cb1 --no-bridge cb1.{DOMAIN}", 2, "both name cb1"),
        ("federation set --address b.test=127.0.0.2 --no-address b.test", 2, "b.test more than once"),
        ("federation unblock spam.test spma.test", 1, "did you mean spam.test?"),
        ("federation block --file -", 2, "contains no domain"),
        (f"{acme} --exclude exampel.test", 1, f"name one of {DOMAIN}"),
        (f"{acme} --include {DOMAIN}", 1, "is not excluded"),
        (f"{acme} --exclude {DOMAIN} --include {DOMAIN}", 2, f"both name {DOMAIN}"),
    ):
        assert cause in xmpp(node, line, given="# nothing\n", code=code), line
    shown = node.xmpp("federation", "show")
    assert (shown["settings"], shown["blocked_domains"]) == (before, 1) and "disabled" in xmpp(node, "acme show")

    xmpp(node, "federation set --allow b.test --disallow sub.b.test --disallow-network 10.0.0.0/8,10.1.0.0/16 --no-address b.test")
    after = node.xmpp("federation", "show")["settings"]
    assert (after["domains"][DOMAIN]["allow"], after["allowed_networks"], after["addresses"]) == (["b.test"], [], {})
    assert "1 domain (1 not blocked)" in xmpp(node, "federation unblock --file -", given="spam.test\nother.test")


def test_acme_names_a_bridge_only_while_it_federates(node: Node) -> None:
    bridge = node.bridge("cb1").jid
    node.bridge("cb2")
    # No name is resolved, and the CA is a closed port.
    directory, port = f"https://127.0.0.1:{node.cluster.port + CLOSED}/", node.cluster.port + CLOSED + 1
    settings = {"enabled": True, "terms_accepted": True, "directory": directory, "port": port, "skip_check": True}
    assert node.exchange("set_acme", settings)[0] == 200
    for line, names in (
        ("enable --mode list", {DOMAIN}),
        ("set --bridge cb1", {DOMAIN, bridge}),
        ("set --mode push", {DOMAIN}),
        ("set --mode list", {DOMAIN, bridge}),
        ("set --no-bridge cb1", {DOMAIN}),
    ):
        xmpp(node, f"federation {line}")
        assert {it["name"] for it in node.xmpp("acme", "show")["status"]["names"]} == names, line
    wait_until(lambda: node.metric(f'xmpp_acme_failing{{name="{DOMAIN}"}}') == 1, "the failing order is reported")


def test_a_long_blocklist_is_imported_and_a_subdomain_cannot_be_unblocked(node: Node) -> None:
    listed = "# spam\n" + "".join(f"s{number}.test\n" for number in range(450))
    assert "line 452" in xmpp(node, "federation block --file -", given=listed + "<html>", code=2)
    assert "blocked 450 domains" in xmpp(node, "federation block --file -", given=listed)
    assert "blocked 1 domain (1 already blocked)" in xmpp(node, "federation block S1.test new.test")
    assert "xmpp federation unblock s1.test" in xmpp(node, "federation unblock a.s1.test", code=1)
    xmpp(node, "federation enable")
    assert "policy: FAILED: a.s1.test or a parent domain is blocked" in xmpp(node, "federation test a.s1.test", code=1)
    xmpp(node, "federation unblock --file -", given=listed)
    assert xmpp(node, "federation blocked") == "new.test\n"


async def test_a_failed_link_and_a_spam_report_are_shown_everywhere(node: Node, tmp_path: Path) -> None:
    cluster = node.cluster
    xmpp(node, f"federation enable --allow b.test --address b.test=127.0.0.1:{cluster.port + CLOSED}")
    ann = await Stream.user(node, node.user("ann", "secret"), "secret")
    ann.send("<message type='chat' to='bob@b.test'><body>hello</body></message>")
    await eventually(lambda: node.metric('xmpp_federation_failures_total{cause="connect"}') > 0, "the link fails")
    (link,) = node.xmpp("federation", "links", "B.test")["links"]
    assert (link["local"], link["remote"]) == (DOMAIN, "b.test") and "refused" in link["last_error"]
    assert "Federation " in node.printed("status") and node.xmpp("federation", "links", "c.test")["total"] == 0
    routes = [it["limit"] for it in node.status()["capacities"] if it["resource"] == "routes"]
    assert routes == [node.xmpp("cluster", "limits")["state_bytes"] * 3 // 16]

    report = "<report xmlns='urn:xmpp:reporting:1' reason='urn:xmpp:reporting:spam'><text>&lt;b&gt;pills\nforged</text></report>"
    ann.send(f"<iq type='set' id='b'><block xmlns='urn:xmpp:blocking'><item jid='eve@b.test'>{report}</item></block></iq>")
    await eventually(lambda: node.metric("xmpp_federation_spam_reports") == 1, "the report is stored")
    assert node.metric('xmpp_federation_spent_quotas{senders="strangers"}') == 0
    said = xmpp(node, "federation reports")
    assert f"spam: eve@b.test, reported by ann@{DOMAIN}" in said and "\nforged" not in said

    findings = json.loads(xmpp(node, f"-o json doctor --dns {cluster.dns} --federation b.test", code=1))["findings"]
    found = {it["code"]: it for it in findings}
    assert "the step connect failed" in found["federation_trial"]["what"] and {"spam_reported", "federation_private_ca"} <= set(found)
    assert found["srv_missing"]["object"] == f"record _xmpp-server._tcp.{DOMAIN} SRV"

    xmpp(node, f"support-bundle --config {node.directory}/node.toml --log {node.log} --file {tmp_path}/bundle.tgz")
    with tarfile.open(tmp_path / "bundle.tgz") as bundle:
        files = {Path(it.name).name: bundle.extractfile(it).read() for it in bundle if it.isfile()}
    assert b"b.test" in files["federation-links.json"] and not any(b"pills" in it for it in files.values())

    passwd(node.binaries, node.socket.parent, role="admin")
    headers = {"cookie": log_in(node.web)}
    assert "refused" in ask(node.web, "/federation", headers=headers)[2]
    assert "&lt;b&gt;pills" in ask(node.web, "/federation/reports", headers=headers)[2]
    csrf = token(node.web, headers["cookie"])
    (number,) = (it["id"] for it in node.xmpp("federation", "reports"))
    for path, form, status in ("block", {"domains": "a b"}, 400), ("block", {"domains": "b.test"}, 303), ("dismiss", {"id": number}, 303):
        assert ask(node.web, f"/federation/{path}", "POST", {**form, "csrf": csrf}, headers)[0] == status
    for domain, cause in ("c.test", "not in the list"), ("a.b.test", "subdomain of b.test"):
        assert cause in ask(node.web, "/federation/unblock", "POST", {"domains": domain, "csrf": csrf}, headers)[2]
    assert (xmpp(node, "federation blocked"), node.xmpp("federation", "reports")) == ("b.test\n", [])
    assert "there is no report" in xmpp(node, f"federation dismiss {number}", code=1)


def test_jitsi_does_not_take_over_a_domain_that_federates(node: Node) -> None:
    xmpp(node, "federation enable")
    accounts = [{"program": it, "password": f"the password of {it}"} for it in ("jicofo", "jvb")]
    status, error = node.exchange("set_jitsi", {"domain": DOMAIN, "accounts": accounts})
    assert status == 409 and f"xmpp federation disable {DOMAIN}" in error["fix"], error


def test_the_doctor_accepts_a_domain_certificate_from_another_ca(node: Node, tmp_path: Path) -> None:
    certificate, key = Authority(tmp_path, "public").issue("domain", f"DNS:{DOMAIN}")
    xmpp(node, f"domain set {DOMAIN} --certificate-file {certificate} --key-file {key}")
    report = run(node.binaries, "--socket", node.socket, "doctor", "--dns", node.cluster.dns)
    assert node.metric(f'xmpp_domain_certificate_expiry_seconds{{domain="{DOMAIN}"}}') > time.time()
    assert node.metric(f'xmpp_domain_certificate_lifetime_seconds{{domain="{DOMAIN}"}}') == 90 * 86400
    assert "different_authorities" not in report.codes(), report.findings


def test_a_pod_refuses_settings_but_blocks_domains(node: Node) -> None:
    node.environment = {**node.environment, "XMPP_MANAGED_BY": "XmppCluster chat/xmpp"}
    for line in "enable", "set --no-ca", "disable":
        with pytest.raises(ValueError, match=r"change spec\.federation"):
            node.printed(f"federation {line}")
    node.printed("federation block spam.test")
    assert "spec.federation" in node.printed("federation show")


def test_federation_needs_its_level(harness: Harness) -> None:
    with Cluster(harness.directory, harness.binaries, harness.port, size=1) as cluster:
        (node,) = start_at_level(ChatCluster, cluster)
        for line in "enable", "block spam.test":
            assert "xmpp cluster level raise" in xmpp(node, f"federation {line}", code=1)
        assert "disabled" in xmpp(node, "federation show") and xmpp(node, "federation disable").startswith("Success")


async def test_an_isolated_copy_connects_to_no_server_database_or_bucket(node: Node) -> None:
    with socket.create_server((node.address, node.cluster.port + CLOSED)) as service:
        at = f"{node.address}:{node.cluster.port + CLOSED}"
        xmpp(node, f"federation enable --allow b.test --address b.test={at}")
        node.kill()
        node.start(node.binaries / "xmpp-node", "--isolated")
        node.cluster.settled()

        ann = await Stream.user(node, node.user("ann", "secret"), "secret")
        ann.send("<message type='chat' to='bob@b.test'><body>hello</body></message>")
        await eventually(lambda: "isolated copy" in str(node.xmpp("federation", "links")), "the link names the cause")

        bucket = {"name": "files", "endpoint": f"http://{at}", "access_key_id": "xmpp", "secret_access_key": "secret"}
        for request, fields in (
            ("move_store", {"postgresql": f"postgresql://xmpp@{at}/chat?sslmode=disable"}),
            ("set_chat", {"upload": {"url": f"https://{DOMAIN}", "bucket": bucket}}),
        ):
            assert "isolated copy" in str(node.exchange(request, fields)), request

        service.setblocking(False)
        with pytest.raises(BlockingIOError):
            service.accept()
