"""Each fault of a deployment is made for real; `xmpp doctor` must name it, its object and what mends it, and be content after that."""

import asyncio
import datetime
import json
import signal
import subprocess
from contextlib import asynccontextmanager

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from diagnosis import Report, run
from harness import CEILING, STALL_TOLERANT, Authority, Harness, eventually
from raw_client.stream import Stream
from zone import records, serving

#: Until a bridge counts as gone, or as silent, and some more.
LONG = 3 * CEILING
CLUSTER_SETTINGS = [STALL_TOLERANT, 'timing.barrier_timeout = "3s"']


@pytest.fixture(scope="module", autouse=True)
def began():
    """Bridges that were refused for other tests, of which nodes tell for a while, are none of these tests' findings."""
    Report.began = datetime.datetime.now(datetime.UTC).isoformat()


async def doctor(cluster, *arguments, node=None, everybody=False):
    """Asks at a node; with `everybody` the other nodes too, as the administrator."""
    at = ["--socket", (node or cluster.nodes[0]).socket, *(cluster.administrator if everybody else [])]
    return await asyncio.to_thread(run, cluster.binaries, *at, "doctor", *arguments)


def right(cluster):
    """The zone as it should be."""
    nodes = [(n.name, n.component[0], n.component[1], n.client[1], n.client_direct[1]) for n in cluster.nodes]
    return records(cluster.domain, nodes)


async def test_a_healthy_cluster_gives_no_finding(cluster):
    await cluster.whole()
    report = await doctor(cluster, "--dns", cluster.dns, "--trust", cluster.ca, everybody=True)
    assert report.findings == []
    assert report.code == 0
    seen = report.looked_at
    assert seen["nodes"] == seen["nodes_asked"] == 3
    # Five services of each, every one by its node and, but for the ports of peers and browsers, by its record.
    assert seen["ports"] == seen["ports_tried"] == 15


async def test_a_nodes_configuration_is_enough_to_look_at_everything(cluster):
    await cluster.whole()
    config = cluster.nodes[1].config
    at = ["doctor", "--config", config, "--dns", cluster.dns, "--trust", cluster.ca]
    report = await asyncio.to_thread(run, cluster.binaries, *at)
    assert report.findings == []
    assert (report.looked_at["nodes"], report.looked_at["certificate_files"]) == (3, 2)


async def test_from_outside_a_domain_is_enough(cluster):
    at = ["doctor", "--domain", cluster.domain, "--dns", cluster.dns, "--trust", cluster.ca]
    report = await asyncio.to_thread(run, cluster.binaries, *at)
    assert report.findings == []
    assert (report.looked_at["nodes_asked"], report.looked_at["ports"]) == (0, 9)


async def test_where_nothing_can_be_reached_that_is_said_and_the_code_is_3(cluster, tmp_path):
    async with serving(cluster.domain, [], silent=True) as dns:
        at = ["--socket", tmp_path / "admin.sock", "doctor", "--domain", cluster.domain, "--dns", dns]
        report = await asyncio.to_thread(run, cluster.binaries, *at)
    assert report.code == 3
    assert "xmpp-node --config" in report.one("node_unreachable", f"node {tmp_path / 'admin.sock'}")["fix"]
    assert "--dns" in report.one("dns_unanswered", f"resolver {dns}")["fix"]


# Faults of DNS: the lines that are wrong, made of those that are right.


def without(lines, label):
    return [line for line in lines if not line.startswith(label)]


def replaced(lines, label, old, new):
    return [line.replace(old, new) if line.startswith(label) else line for line in lines]


def component_port(cluster):
    return cluster.nodes[0].component[1]


def client_port(cluster):
    return cluster.nodes[0].client[1]


COMPONENT = "_xmpp-component._tcp"
DNS_FAULTS = {
    "missing": ("srv_missing", lambda c, z: without(z, COMPONENT)),
    "plural": ("srv_wrong_label", lambda c, z: replaced(z, COMPONENT, "_xmpp-component.", "_xmpp-components.")),
    "underscore": ("srv_wrong_label", lambda c, z: replaced(z, COMPONENT, "_xmpp-component.", "_xmpp_component.")),
    "udp": ("srv_wrong_label", lambda c, z: replaced(z, COMPONENT, "._tcp.", "._udp.")),
    "the owner's dot": (
        "srv_wrong_label",
        lambda c, z: replaced(z, COMPONENT, f"_tcp.{c.domain}.", f"_tcp.{c.domain}.{c.domain}."),
    ),
    "only servers": ("srv_wrong_label", lambda c, z: replaced(z, COMPONENT, "_xmpp-component.", "_xmpp-server.")),
    "the port of clients": (
        "srv_wrong_port",
        lambda c, z: replaced(z, COMPONENT, f" {component_port(c)} ", f" {client_port(c)} "),
    ),
    "a port where nobody listens": ("srv_wrong_port", lambda c, z: replaced(z, COMPONENT, f" {component_port(c)} ", " 1 ")),
    "an alias": (
        "srv_target_alias",
        lambda c, z: [
            *without(z, "xmpp1."),
            f"xmpp1.{c.domain}. 86400 IN CNAME node1.{c.domain}.",
            f"node1.{c.domain}. 86400 IN A {c.nodes[0].component[0]}",
        ],
    ),
    "no service": (
        "srv_no_service",
        lambda c, z: [*without(z, COMPONENT), f"{COMPONENT}.{c.domain}. 86400 IN SRV 0 0 0 ."],
    ),
    "the target's dot": (
        "srv_target_no_address",
        lambda c, z: replaced(z, COMPONENT, f" xmpp2.{c.domain}.", f" xmpp2.{c.domain}.{c.domain}."),
    ),
    "no address": ("srv_target_no_address", lambda c, z: without(z, "xmpp2.")),
    "no time to live": ("srv_ttl", lambda c, z: replaced(z, COMPONENT, " 86400 ", " 0 ")),
}


@pytest.mark.parametrize("name", DNS_FAULTS)
async def test_what_is_wrong_in_dns_is_named_and_mended_by_the_lines_that_are_printed(cluster, name):
    code, make = DNS_FAULTS[name]
    cluster.bridge()  # only a cluster with bridges needs their records
    good = right(cluster)
    faulty = make(cluster, good)
    assert faulty != good
    owner = f"{COMPONENT}.{cluster.domain}"
    async with serving(cluster.domain, faulty) as dns:
        report = await doctor(cluster, "--dns", dns)
    assert report.code == (0 if code == "srv_ttl" else 1)
    if code == "srv_target_no_address":
        host = f"xmpp2.{cluster.domain}" + (f".{cluster.domain}" if "dot" in name else "")
        finding = report.one(code, f"record {host} A")
        assert finding["what"].startswith(f"No DNS A or AAAA records for {host}")
    else:
        finding = report.one(code, f"record {owner} SRV")
    if code in ("srv_missing", "srv_wrong_label"):
        assert finding["what"].startswith(f"No DNS A or AAAA records for {owner}:")
    # What is printed takes the place of what was seen under the same name: that must be all.
    told = [finding for finding in report.findings if finding["object"].startswith("record ")]
    put = {line for finding in told for line in finding["fix"].splitlines()}
    names = {line.split()[0] for line in put}
    seen = {line for finding in told for line in finding["evidence"] if line.split()[0] in names}
    mended = [line for line in faulty if line not in seen] + sorted(put)
    async with serving(cluster.domain, mended) as dns:
        report = await doctor(cluster, "--dns", dns)
    assert report.findings == []


async def test_dns_servers_that_differ_are_told_of_with_what_each_says(cluster):
    cluster.bridge()
    good = right(cluster)
    lost = [line for line in good if not (line.startswith(COMPONENT) and "xmpp3" in line)]
    async with serving(cluster.domain, good) as one, serving(cluster.domain, lost) as two:
        report = await doctor(cluster, "--dns", one, "--dns", two)
        same = await doctor(cluster, "--dns", one, "--dns", cluster.dns)
    finding = report.one("dns_differs", f"record {COMPONENT}.{cluster.domain} SRV")
    assert any(line.startswith(one) and "xmpp3" in line for line in finding["evidence"])
    assert any(line.startswith(two) and "xmpp3" not in line for line in finding["evidence"])
    assert f"xmpp3.{cluster.domain}." in finding["fix"]
    assert same.findings == []


# Faults of nodes.


@pytest.mark.harms
async def test_a_member_that_is_silent_is_named_until_it_speaks(cluster):
    leader, (follower, _) = await cluster.whole()

    async def ask():
        return await doctor(cluster, "--dns", cluster.dns, node=leader)

    with follower.frozen():
        await eventually(lambda: not peer(cluster, leader, follower)["reachable"], "its silence is noticed")
        report = await ask()
        finding = report.one("member_unreachable", f"node {follower.name}")
        assert f"xmpp cluster remove {follower.name}" in finding["fix"]
        assert finding["since"]
        # Its sockets are open, and nobody is at home.
        assert any(f"of {follower.name}" in found["object"] for found in report.findings if found["code"] == "wrong_service")
    await cluster.whole()
    assert (await ask()).findings == []


def peer(cluster, node, other):
    return next(peer for peer in node.status()["peers"] if peer["name"] == other.name)


@pytest.mark.harms
async def test_a_lost_quorum_is_one_fault_that_names_who_is_missing(cluster):
    leader, (one, two) = await cluster.whole()
    with leader.frozen(), one.frozen():

        def lost():
            said = two.status()
            return said["votes_seen"] < said["votes_needed"]

        await eventually(lost, "the quorum is lost")
        report = await doctor(cluster, "--dns", cluster.dns, node=two)
        finding = report.one("quorum_lost", f"cluster {two.status()['cluster_id']}")
        assert all(any(line.startswith(node.name) for line in finding["evidence"]) for node in (leader, one))
        assert f"start {leader.name}" in finding["fix"] and f"start {one.name}" in finding["fix"]
        assert not report.has("member_unreachable")
    await cluster.whole()
    assert (await doctor(cluster, "--dns", cluster.dns, node=two)).findings == []


@pytest.mark.harms
async def test_a_node_that_was_removed_and_runs_is_no_member_until_it_joins(cluster):
    leader, (_, removed) = await cluster.whole()
    leader.xmpp("cluster", "remove", removed.name)
    try:
        await eventually(lambda: removed.status()["role"] == "uninitialized", "it is empty")
        report = await doctor(cluster, "--dns", cluster.dns, node=leader, everybody=True)
        finding = report.one("not_a_member", f"node {removed.name}")
        at = "%s:%d" % leader.peer
        assert f"xmpp cluster join {at}" in finding["fix"]
        # Two voters are left, and the doctor says what that is worth.
        report.one("few_members", f"cluster {leader.status()['cluster_id']}")
    finally:
        removed.xmpp("cluster", "join", "%s:%d" % leader.peer)
    await cluster.whole()
    assert (await doctor(cluster, "--dns", cluster.dns, everybody=True)).findings == []


@pytest.mark.parametrize("same", [None, "calls"], ids=["", "by one id"])
async def test_two_clusters_of_one_domain_are_told_apart(harness, tmp_path, free_ports, same):
    ports, (one, two) = free_ports, (tmp_path / "one", tmp_path / "two")
    for directory in (one, two):
        directory.mkdir()
    authority = Authority(tmp_path)
    admin = authority.issue("admin", "URI:xmpp-cluster:admin")
    at = [f"127.0.0.1:{ports + 5}", f"127.0.0.1:{ports + 15}"]
    async with (
        Harness(one, harness.binaries, ports).node(admin=at[0], authority=authority, cluster_id=same) as first,
        Harness(two, harness.binaries, ports + 10).node(admin=at[1], authority=authority, cluster_id=same),
    ):
        nodes = [("xmpp1", "127.0.0.1", *range(ports, ports + 3)), ("xmpp2", "127.0.0.1", *range(ports + 10, ports + 13))]
        shown = ["--certificate", admin[0], "--key", admin[1], "--ca", authority.certificate]
        async with serving(first.domain, records(first.domain, nodes)) as dns:
            command = ["--socket", one / "data/admin.sock", *shown, "doctor", "--dns", dns]
            alone = await asyncio.to_thread(run, harness.binaries, *command)
            both = await asyncio.to_thread(run, harness.binaries, *command, "--member", at[1])
    # One node is resilient to nothing, which is a notice.
    assert (alone.codes(), alone.code) == ({"few_members"}, 0)
    finding = both.one("two_clusters", f"domain {first.domain}")
    assert len(finding["evidence"]) == 2 and "DNS" in finding["fix"]
    assert both.codes() == {"few_members", "two_clusters"}


# Faults of bridges.


@asynccontextmanager
async def program(cluster, name, secret, node):
    """`callbridge` as a bridge's administrator starts it; gives its process."""
    command = [cluster.binaries / "callbridge", "--name", name, "--domain", cluster.domain, "--ca", cluster.ca]
    command += ["--secret-file", secret, "--server", "%s:%d" % node.component]
    process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        yield process
    finally:
        process.kill()
        process.wait()


async def until(cluster, code, there=True, words=""):
    """Asks until the doctor finds this, in these words, or no longer does."""

    def look():
        report = run(cluster.binaries, "--socket", cluster.nodes[0].socket, "doctor", "--dns", cluster.dns)
        found = any(finding["code"] == code and words in finding["fix"] for finding in report.findings)
        return report if found == there else None

    return await eventually(look, f"{code} is {'' if there else 'not '}found", LONG)


@pytest.mark.parametrize("whose", ["nobody's", "another's"])
async def test_a_wrong_secret_is_found_with_whose_it_is_and_over_with_the_right_one(cluster, tmp_path, whose):
    node, bridge, other = cluster.nodes[0], cluster.bridge(), cluster.bridge()
    secret = tmp_path / "secret"
    secret.write_text(other.secret if whose == "another's" else "guessed")
    code = "secret_of_another_bridge" if whose == "another's" else "wrong_secret"
    async with program(cluster, bridge.name, secret, node):
        report = await until(cluster, code)
        finding = report.one(code, f"bridge {bridge.name}")
        assert f"`xmpp callbridge list --reveal` shows for {bridge.name}" in finding["fix"]
        assert (other.name in finding["what"]) == (whose == "another's")
        assert other.secret not in json.dumps(report.findings) and bridge.secret not in json.dumps(report.findings)
        # The fix, to the letter.
        shown = node.xmpp("callbridge", "list", "--reveal")
        (entry,) = [entry for entry in shown if entry["name"] == bridge.name]
        secret.write_text(entry["secrets"][-1]["secret"])
        await until(cluster, code, there=False)


async def test_a_name_that_no_bridge_has_is_found_until_it_is_added(cluster, tmp_path):
    node, gone, other = cluster.nodes[0], cluster.bridge(), cluster.bridge()
    cluster.remove(gone)
    secret = tmp_path / "secret"
    secret.write_text(other.secret)
    async with program(cluster, gone.name, secret, node):
        # Whose secret it was is looked for behind the refusal.
        report = await until(cluster, "unknown_bridge", words=other.name)
        assert f"xmpp callbridge add {gone.name}" in report.one("unknown_bridge", f"bridge {gone.name}")["fix"]
        node.xmpp("callbridge", "add", gone.name)
        await until(cluster, "unknown_bridge", there=False)
    node.xmpp("callbridge", "remove", gone.name)


async def test_two_programs_with_one_name_are_found(cluster, tmp_path):
    node, bridge = cluster.nodes[0], cluster.bridge()
    (tmp_path / "secret").write_text(bridge.secret)
    holder = await Stream.component(cluster.nodes[1], bridge)
    async with program(cluster, bridge.name, tmp_path / "secret", node):
        report = await until(cluster, "conflict")
    assert f"stop one of the two programs that are configured as {bridge.name}" in report.one("conflict", f"bridge {bridge.name}")["fix"]
    await holder.fence(bridge.jid, cluster.domain)


async def test_a_bridge_that_is_gone_is_told_of_until_it_is_back(cluster, tmp_path):
    node, bridge = cluster.nodes[0], cluster.bridge()
    (tmp_path / "secret").write_text(bridge.secret)

    def attached():
        bridges = node.status()["bridges"]
        return next(entry for entry in bridges if entry["name"] == bridge.name)["state"] == "attached"

    async with program(cluster, bridge.name, tmp_path / "secret", node) as process:
        await eventually(attached, "it registers")
        process.send_signal(signal.SIGKILL)
        report = await until(cluster, "bridge_detached")
        finding = report.one("bridge_detached", f"bridge {bridge.name}")
        assert f"start {bridge.name}" in finding["fix"] and finding["since"]
    async with program(cluster, bridge.name, tmp_path / "secret", node):
        await until(cluster, "bridge_detached", there=False)


async def test_a_bridge_that_reads_and_answers_nothing_is_behind_and_then_unconfirmed(cluster):
    node, bridge, sender = cluster.nodes[0], cluster.bridge(), cluster.bridge()
    node.xmpp("callbridge", "limit", bridge.name, "--queue-stanzas", "5")
    await Stream.component(node, bridge, obedient=False)
    source = await Stream.component(node, sender)
    for number in range(4):
        source.send(f"<message from='{sender.jid}' to='{bridge.jid}' id='{number}'><body>x</body></message>")
    report = await until(cluster, "queue_nearly_full")
    finding = report.one("queue_nearly_full", f"bridge {bridge.name}")
    assert f"xmpp callbridge set {bridge.name}" in finding["fix"] and "4 of 5 stanzas" in finding["evidence"][0]
    node.xmpp("callbridge", "limit", bridge.name, "--queue-stanzas", "100")
    await until(cluster, "queue_nearly_full", there=False)
    report = await until(cluster, "bridge_unconfirmed")
    assert "XEP-0199" in report.one("bridge_unconfirmed", f"bridge {bridge.name}")["fix"]


async def test_the_doctor_plays_a_bridge_and_disturbs_none(cluster, tmp_path):
    bridge, secret = cluster.bridge(), tmp_path / "secret"
    alive = await Stream.component(cluster.nodes[0], bridge)
    outside = ["doctor", "--domain", cluster.domain, "--dns", cluster.dns, "--bridge", bridge.name, "--secret-file", secret]

    async def play(*arguments):
        return await asyncio.to_thread(run, cluster.binaries, *outside, *arguments)

    secret.write_text(bridge.secret + "\n")
    report = await play("--trust", cluster.ca)
    assert (report.findings, report.code) == ([], 0)
    assert report.looked_at["servers"] == report.looked_at["servers_tried"] == 3
    await alive.fence(bridge.jid, cluster.domain)

    stranger = Authority(tmp_path, "stranger")
    report = await play("--trust", stranger.certificate)
    assert "--ca for callbridge" in report.one("tls_failed", f"bridge {bridge.name}")["fix"]
    report = await play("--trust", cluster.ca, "--server", "127.0.0.1:1")
    assert "step connecting" in report.one("port_unreachable", f"bridge {bridge.name}")["evidence"][0]

    secret.write_text("guessed")
    report = await play("--trust", cluster.ca)
    finding = report.one("secret_refused", f"bridge {bridge.name}")
    assert "xmpp callbridge list --reveal" in finding["fix"]
    assert len(finding["evidence"]) == 3 and all("step handshake" in line for line in finding["evidence"])
    await alive.fence(bridge.jid, cluster.domain)


# Faults of certificates.


NOW = datetime.datetime.now(datetime.timezone.utc)


class Issuer:
    """A CA with dates and chains as a test wants them."""

    def __init__(self, name, above=None):
        self.key = ec.generate_private_key(ec.SECP256R1())
        self.name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        self.above = above
        self.certificate = (above or self)._sign(self.name, self.key, [], True, -1, 365)

    def _sign(self, subject, key, names, ca, begins, ends):
        days = datetime.timedelta
        built = (
            x509.CertificateBuilder()
            .subject_name(subject)
            .issuer_name(self.name)
            .public_key(key.public_key())
            .serial_number(x509.random_serial_number())
            .not_valid_before(NOW + days(begins))
            .not_valid_after(NOW + days(ends))
            .add_extension(x509.BasicConstraints(ca=ca, path_length=None), critical=True)
        )
        if names:
            built = built.add_extension(x509.SubjectAlternativeName(names), critical=False)
        return built.sign(self.key, hashes.SHA256())

    def issue(self, directory, name, *names, begins=-1, ends=300, chain=()):
        """Files of a certificate and its key; what of a chain stands behind it."""
        key = ec.generate_private_key(ec.SECP256R1())
        kinds = [x509.UniformResourceIdentifier(n) if ":" in n else x509.DNSName(n) for n in names]
        subject = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])
        made = self._sign(subject, key, kinds, False, begins, ends)
        files = directory / f"{name}.crt", directory / f"{name}.key"
        files[0].write_bytes(pem(made, *(issuer.certificate for issuer in chain)))
        private = serialization.PrivateFormat.PKCS8, serialization.NoEncryption()
        files[1].write_bytes(key.private_bytes(serialization.Encoding.PEM, *private))
        return files


def pem(*certificates):
    return b"".join(one.public_bytes(serialization.Encoding.PEM) for one in certificates)


def file_faults(root, directory):
    """Name: the code, whose file it is about, words of its fix, and the certificate and key that are wrong."""
    domain = "example.test"
    middle = Issuer("middle", root)
    good = root.issue(directory, "good", domain)
    other = root.issue(directory, "other", domain)
    late = root.issue(directory, "late", domain, begins=2)
    alone = Issuer("alone")
    alone.name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "self")])
    return good, {
        "another key": ("key_mismatch", 1, "openssl req -new -key", (good[0], other[1])),
        "another name": ("wrong_name", 0, f"DNS:{domain}", root.issue(directory, "named", "elsewhere.test")),
        "soon over": ("certificate_expiry", 0, "renewed", root.issue(directory, "soon", domain, begins=-85, ends=5)),
        "over": ("certificate_expiry", 0, "renewed", root.issue(directory, "over", domain, begins=-9, ends=-1)),
        "not yet valid": ("certificate_not_yet_valid", 0, "timedatectl", late),
        "incomplete": ("chain_incomplete", 0, "CN=middle", middle.issue(directory, "torn", domain)),
        "out of order": (
            "chain_order",
            0,
            "CN=mixed | CN=middle | CN=root",
            middle.issue(directory, "mixed", domain, chain=[root, middle]),
        ),
        "no certificate": ("certificate_unreadable", 0, "PEM", (good[1], good[1])),
        "self-signed": ("self_signed", 0, "CA that your peers trust", alone.issue(directory, "self", domain)),
    }


FILE_FAULTS = [
    "another key",
    "another name",
    "soon over",
    "over",
    "not yet valid",
    "incomplete",
    "out of order",
    "no certificate",
    "self-signed",
]


@pytest.mark.parametrize("name", FILE_FAULTS)
async def test_what_is_wrong_with_files_of_certificates_is_named_until_it_is_mended(cluster, tmp_path, name):
    root = Issuer("root")
    (tmp_path / "root.crt").write_bytes(pem(root.certificate))
    good, faults = file_faults(root, tmp_path)
    assert list(faults) == FILE_FAULTS
    code, at, words, wrong = faults[name]
    peer = root.issue(tmp_path, "peer", "xmpp1.example.test", "xmpp-cluster:node/xmpp1")

    async def look(pair):
        (tmp_path / "node.toml").write_text(
            f"""
[node]
name = "xmpp1"
dir = "data"
[xmpp]
domain = "example.test"
[component]
certificate = "{pair[0]}"
key = "{pair[1]}"
[peer]
advertise = "127.0.0.1:7222"
certificate = "{peer[0]}"
key = "{peer[1]}"
ca = "root.crt"
"""
        )
        command = ["doctor", "--config", tmp_path / "node.toml", "--dns", cluster.dns, "--trust", tmp_path / "root.crt"]
        report = await asyncio.to_thread(run, cluster.binaries, *command)
        # There is no such node: only its files are looked at, beside what the cluster's DNS says of the same domain.
        report.findings = [finding for finding in report.findings if str(tmp_path) in finding["object"]]
        report.one("node_unreachable", f"node {tmp_path / 'data/admin.sock'}")
        return report

    report = await look(wrong)
    finding = report.one(code, f"file {wrong[at]}")
    assert words in finding["fix"]
    assert "PRIVATE" not in json.dumps(report.findings)
    assert report.codes() - {"node_unreachable"} <= {code, "certificate_unreadable"}
    assert (await look(good)).codes() == {"node_unreachable"}


async def test_what_is_shown_on_the_wire_is_judged_too_and_mended_by_reload(harness, tmp_path, free_ports):
    root = Issuer("root")
    middle = Issuer("middle", root)
    (tmp_path / "root.crt").write_bytes(pem(root.certificate))
    torn = middle.issue(tmp_path, "torn", "example.test", ends=0.25)
    async with harness.node(pair=torn) as node:
        zone = records(node.domain, [("xmpp1", "127.0.0.1", *range(free_ports, free_ports + 3))])
        async with serving(node.domain, zone) as dns:
            command = ["--socket", tmp_path / "data/admin.sock", "doctor", "--dns", dns, "--trust", tmp_path / "root.crt"]

            async def look():
                return await asyncio.to_thread(run, harness.binaries, *command)

            report = await look()
            serial = format(x509.load_pem_x509_certificate(torn[0].read_bytes()).serial_number, "x")
            (finding,) = [finding for finding in report.findings if finding["code"] == "chain_incomplete"]
            assert serial in finding["object"] and "CN=middle" in finding["fix"] and "xmpp reload" in finding["fix"]
            # All three ports that show it are named.
            assert all(any(f":{port}" in line for line in finding["evidence"]) for port in range(free_ports, free_ports + 3))
            report.one("certificate_expiry", f"file {torn[0]}")
            # The fix, to the letter.
            torn[0].write_bytes(torn[0].read_bytes() + pem(middle.certificate, root.certificate))
            node.xmpp("reload")
            assert (await look()).codes() == {"few_members", "certificate_expiry"}
            # And the other one.
            whole = root.issue(tmp_path, "torn", "example.test")
            assert whole == torn
            node.xmpp("reload")
            assert (await look()).codes() == {"few_members"}


async def test_nodes_with_certificates_of_different_cas_are_told_of(harness, cluster, free_ports):
    async with harness.node(authority=Authority(harness.directory, "another")) as node:
        both = right(cluster) + records(node.domain, [("xmpp9", "127.0.0.1", *range(free_ports, free_ports + 3))])
        async with serving(node.domain, both) as dns:
            report = await doctor(cluster, "--dns", dns)
    finding = report.one("different_authorities", f"domain {node.domain}")
    assert "one CA" in finding["fix"]
    assert any(f":{free_ports}" in line for line in finding["evidence"])


async def test_one_authority_may_issue_by_several_intermediates(harness, tmp_path, free_ports):
    root, places = Issuer("root"), [tmp_path / "one", tmp_path / "two"]
    pairs = []
    for place in places:
        place.mkdir()
        middle = Issuer(f"middle {place.name}", root)
        pairs.append(middle.issue(place, "shown", "example.test", chain=[middle]))
    ports = [free_ports, free_ports + 10]
    async with (
        Harness(places[0], harness.binaries, ports[0]).node(pair=pairs[0]) as node,
        Harness(places[1], harness.binaries, ports[1]).node(pair=pairs[1]),
    ):
        nodes = [(f"xmpp{port}", "127.0.0.1", *range(port, port + 3)) for port in ports]
        async with serving(node.domain, records(node.domain, nodes)) as dns:
            report = await asyncio.to_thread(run, harness.binaries, "doctor", "--domain", node.domain, "--dns", dns)
    assert (report.findings, report.looked_at["ports"]) == ([], 6)
