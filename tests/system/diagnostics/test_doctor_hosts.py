"""What hosts and the ways between them do to a cluster: each fault is made for real, `xmpp doctor` must name it, and what it
prints must mend it."""

import shutil
import struct
import zlib
from contextlib import contextmanager

import pytest

from conftest import binaries
from diagnosis import MACHINE, read
from hosts import ROOT
from harness import DOMAIN, TOLERANT, Authority, Cluster, wait_until

#: Only hosts of their own have ways between them that can be cut, disks that can be filled, and IPv6 or not.
apart = pytest.mark.skipif(not ROOT, reason="namespaces need root")


@pytest.fixture(scope="module")
def hosts():
    with Cluster.temporary(binaries(), apart=True, settings=[TOLERANT], off=["metrics", "web", "websocket"]) as made:
        yield made.form()


def doctor(hosts, host, *arguments, ignored=MACHINE):
    """On the host of a node with its configuration, or from outside with the domain."""
    at = ["--domain", DOMAIN] if host is hosts.others else ["--config", host.directory / "node.toml"]
    command = [hosts.binaries / "xmpp", "-o", "json", "doctor", *at, "--dns", hosts.dns, *arguments]
    return read(host.run(*command, within=60), ignored)


def well(hosts):
    """The cluster is whole, and nobody finds anything."""
    hosts.settled()
    # Several tests move a clock, and members compare their clocks at intervals.
    wait_until(lambda: not any("Wrong clock" in host.printed("status") for host in hosts.nodes), "all clocks are known to be right")
    for host in [*hosts.nodes, hosts.others]:
        report = doctor(hosts, host, "--trust", hosts.authority.certificate)
        assert (report.findings, report.code) == ([], 0), host.name


def test_nobody_finds_anything_wrong_with_three_hosts_that_are_well(hosts):
    well(hosts)
    report = doctor(hosts, hosts.nodes[0])
    assert (report.findings, report.looked_at["nodes"], report.looked_at["ports"]) == ([], 3, 12)
    assert doctor(hosts, hosts.others).findings == []


@pytest.mark.parametrize("seconds", [-90, 3600, 400 * 86400])
def test_a_clock_that_is_off_is_found_from_every_host(hosts, seconds):
    leader, wrong, other = hosts.settled()
    wrong.machine(clock=seconds)
    try:
        for host in (leader, other):
            finding = doctor(hosts, host, "--trust", hosts.authority.certificate).one("clock_skew", f"node {wrong.name}")
            assert f"run `timedatectl set-ntp true` on {wrong.name}" in finding["fix"]
        # There it may be the only clock to be read: then certificates tell.
        report = doctor(hosts, wrong, "--trust", hosts.authority.certificate)
        assert report.has("clock_skew") and not report.has("certificate_not_yet_valid"), report.findings
        if seconds == 3600:
            assert report.codes() == {"clock_skew"} and " ahead of " in finding["what"]
            row = f"Wrong clock           : {wrong.name} is "
            wait_until(lambda: all(row in host.printed("status") for host in hosts.nodes), "each member names the clock")
    finally:
        wrong.machine()
    well(hosts)


def test_the_clock_of_who_asks_may_be_the_one_that_is_off(hosts):
    admin = hosts.authority.issue("admin", "URI:xmpp-cluster:admin")
    shown = ["--certificate", admin[0], "--key", admin[1], "--ca", hosts.authority.certificate]
    members = [word for host in hosts.nodes for word in ("--member", f"{host.address}:8443")]
    hosts.others.machine(clock=7200)
    try:
        finding = doctor(hosts, hosts.others, *shown, *members).only("clock_skew", "this machine")
        assert "run `timedatectl set-ntp true` on this machine" in finding["fix"]
    finally:
        hosts.others.machine()
    assert doctor(hosts, hosts.others, *shown, *members).findings == []


def test_a_slow_disk_is_found_until_the_times_that_are_printed_leave_room_for_it(hosts):
    leader, slow, _ = hosts.settled()
    slow.machine(sync=80)

    def found():
        # What a disk does is known from what was written to it.
        leader.printed("callbridge add cb1")
        leader.printed("callbridge remove cb1")
        report = doctor(hosts, leader, ignored={"disk_nearly_full"})
        return any(finding["object"] == f"node {slow.name}" for finding in report.findings) and report

    try:
        finding = wait_until(found, "the slow disk is found").one("slow_disk", f"node {slow.name}")
        _, timing = finding["fix"].split("[timing]\n")
        for host in hosts.nodes:
            host.configure(f"[timing]\n{timing}")
            host.restart()
        hosts.settled()

        def judged():
            """It is known for slow and nobody minds; a sync that met this machine at work is forgotten with the process."""
            leader.printed("callbridge add cb1")
            leader.printed("callbridge remove cb1")
            disk = slow.status()["disk"]
            assert disk["syncs"] >= 20 and disk["sync_p50_us"] >= 80_000, disk
            blamed = [finding["object"] for finding in doctor(hosts, leader, ignored={"disk_nearly_full"}).findings]
            if f"node {slow.name}" in blamed:
                slow.restart()
                raise AssertionError(disk)
            return True

        wait_until(judged, "the times that were printed leave room for the disk")
    finally:
        slow.machine()
        for host in hosts.nodes:
            host.configure()
            host.restart()
    well(hosts)


def test_a_node_of_another_version_is_found_until_it_has_that_of_the_others(hosts):
    leader, old, _ = hosts.settled()
    version = leader.status()["version"]
    # The next major release has a number of the same length, and is never too old.
    former = f"{int(version[0]) + 1}{version[1:]}"
    # A compiler may have the version as one text or in pieces of four bytes.
    program = hosts.directory / "another-xmpp-node"
    content = (hosts.binaries / "xmpp-node").read_bytes().replace(version[:4].encode(), former[:4].encode())
    program.write_bytes(content)
    program.chmod(0o755)
    old.restart(program)
    try:
        hosts.settled()
        report = doctor(hosts, leader)
        finding = report.only("version_skew", f"cluster {leader.status()['cluster_id']}")
        assert f"{old.name}: {former}" in finding["evidence"] and max(version, former) in finding["fix"]
        assert report.code == 0
    finally:
        old.restart()
        program.unlink()
    well(hosts)


def test_a_member_whose_state_is_lost_is_no_ghost_and_joins_again_as_printed(hosts):
    leader, lost, other = hosts.settled()
    lost.stop()
    lost.forget()
    lost.start()
    # Asked alone, a member knows who answers in the other's place; all together know how that came about.
    def fix(member):
        return alone(hosts, member).one("member_unreachable", f"node {lost.name}")["fix"]

    wait_until(lambda: "lost its data" in fix(leader) and "lost its data" in fix(other), "both notice it")
    finding = doctor(hosts, leader).only("not_a_member", f"node {lost.name}")
    assert "lost its data" in finding["what"]
    for text in (fix(other), finding["fix"]):
        line = text.split(f"on {lost.name}: xmpp ")[1].split(";")[0]
        assert line.startswith("cluster join "), text
    lost.printed(line)
    well(hosts)
    assert len(leader.status()["peers"]) == 2


def alone(hosts, host):
    """What the doctor says who may ask one node only, as where nodes trust a bundle."""
    command = [hosts.binaries / "xmpp", "--socket", host.socket, "-o", "json", "doctor"]
    return read(host.run(*command, "--dns", hosts.dns, within=60))


def test_a_member_that_is_gone_for_good_is_taken_out_as_printed(hosts):
    leader, gone, _ = hosts.settled()
    gone.stop()
    try:
        wait_until(lambda: not reachable(hosts, leader, gone), "it is missed")
        finding = doctor(hosts, leader).one("member_unreachable", f"node {gone.name}")
        line = finding["fix"].split("is permanently lost, run `xmpp ")[1].strip("`")
        leader.printed(line)
        report = doctor(hosts, leader)
        assert not report.has("member_unreachable") and report.has("few_members"), report.findings
    finally:
        gone.forget()
        gone.start()
        gone.printed(f"cluster join {leader.address}")
    well(hosts)


def reachable(hosts, host, other):
    peers = host.status()["peers"]
    return next(peer for peer in peers if peer["name"] == other.name)["reachable"]


def test_a_learner_that_does_not_catch_up_is_found_with_what_holds_it_up(hosts):
    leader, learner, _ = hosts.settled()
    leader.printed(f"cluster remove {learner.name}")
    wait_until(lambda: learner.status()["role"] == "uninitialized", "it is empty")
    # Its disk is slow enough to be stopped before the first entry is written, and a minute passes on the leader's clock.
    learner.machine(sync=3000)
    joining = hosts.binaries / "xmpp", "--socket", learner.socket, "cluster", "join", leader.address

    def behind():
        (peer,) = [peer for peer in leader.status()["peers"] if peer["name"] == learner.name]
        # The minute counts from when it became reachable.
        return peer["role"] == "learner" and peer["reachable"] and peer["caught_up"] is False

    with learner.running(*joining, log=hosts.directory / "join.log"):
        try:
            wait_until(behind, "it is behind")
            learner.machine(sync=-1)
            leader.machine(clock=61)
            report = doctor(hosts, leader)
            finding = report.one("learner_behind", f"node {learner.name}")
            assert "disk" in finding["fix"]
        finally:
            leader.machine()
            learner.machine()
        hosts.settled()
    wait_until(lambda: not doctor(hosts, leader).has("disk_hangs"), "its last slow sync has ended")
    well(hosts)


def test_a_node_that_claims_the_address_of_another_is_found_and_not_taken_in(hosts):
    leader, wrong, _ = hosts.settled()
    file = wrong.directory / "node.toml"
    text = file.read_text()
    file.write_text(text.replace(f'advertise = "{wrong.address}:', f'advertise = "{leader.address}:'))
    wrong.restart()
    hosts.settled()
    doctor(hosts, leader).one("duplicate_member", f"address {leader.address}:7222")
    leader.printed(f"cluster remove {wrong.name}")
    wait_until(lambda: wrong.status()["role"] == "uninitialized", "it is empty")
    join = [hosts.binaries / "xmpp", "--socket", wrong.socket, "cluster", "join", leader.address]
    refused = wrong.run(*join)
    assert refused.returncode == 1 and f"is the address of {leader.name}: set another address with `xmpp listen`" in refused.stderr, refused
    assert len(leader.status()["peers"]) == 1, "it was not taken in"
    file.write_text(text)
    wrong.restart()
    assert wrong.run(*join).returncode == 0
    well(hosts)


def test_a_learner_that_nobody_made_a_voter_becomes_one_as_printed(hosts):
    leader, learner, _ = hosts.settled()
    leader.printed(f"cluster remove {learner.name}")
    wait_until(lambda: learner.status()["role"] == "uninitialized", "it is empty")
    # The first half of what joining does, by the admin API.
    asked = {"id": learner.status()["id"], "name": learner.name, "peer": f"{learner.address}:7222"}
    leader.ask("add_learner", asked)

    def idle():
        (peer,) = [peer for peer in leader.status()["peers"] if peer["name"] == learner.name]
        return peer["role"] == "learner" and peer["caught_up"]

    wait_until(idle, "it has caught up")
    leader.machine(clock=61)
    try:
        finding = doctor(hosts, leader).one("learner_idle", f"node {learner.name}")
    finally:
        leader.machine()
    learner.printed(finding["fix"].removeprefix(f"on {learner.name}: xmpp "))
    well(hosts)


def rewrite(segment, change):
    """Changes records of a node's log, as long as before, and makes them pass their checksums; see `consensus::log`."""
    content = bytearray(segment.read_bytes())
    (salt,) = struct.unpack_from("<I", content, 24)
    at = 32
    while content[at : at + 4] == b"\xc7grp":
        at, end = at + 32, at + 32 + struct.unpack_from("<I", content, at + 24)[0]
        while at < end:
            after = at + 9 + struct.unpack_from("<I", content, at + 4)[0]
            content[at + 9 : after] = change(bytes(content[at + 9 : after]))
            place = at * 0x9E3779B1 & 0xFFFFFFFF
            struct.pack_into("<I", content, at, zlib.crc32(content[at + 4 : after], salt ^ place))
            at = after
    segment.write_bytes(content)


#: A bridge of another name, or only its message sent elsewhere: the entry has the recipient before the text.
@pytest.mark.parametrize("old", [b"cb1.", b"cb1.example.test<message"])
def test_a_log_that_was_changed_behind_a_nodes_back_is_found_and_that_node_begins_anew(hosts, old):
    leader, changed, _ = hosts.settled()
    leader.printed("callbridge add cb1")
    secret = hosts.directory / "secret"
    secret.write_text(leader.printed("callbridge list --reveal").split("Secret     : ")[1])
    bridge = [hosts.binaries / "callbridge", "--name", "cb1", "--domain", DOMAIN, "--secret-file", secret]
    done = hosts.others.run(*bridge, "--ca", hosts.authority.certificate, "--dns", hosts.dns, "--probe")
    assert done.returncode == 0, done
    changed.stop()
    (segment,) = (changed.directory / "data").rglob("*.seg")
    before = segment.read_bytes()
    rewrite(segment, lambda record: record.replace(old, old.replace(b"cb1", b"cb7")))
    assert segment.read_bytes() != before
    changed.start()
    wait_until(lambda: changed.status().get("divergence"), "it stops")
    wait_until(lambda: any(peer.get("differs") for peer in leader.status()["peers"]), "the others know")
    fix = doctor(hosts, leader).one("state_differs", f"node {changed.name}")["fix"]
    steps = "; then ".join(fix.replace("<a member>", f"{leader.address}:7222").splitlines()[:2])
    saved, removed, joined = (step.split(": ", 1)[1] for step in steps.split("; then "))
    done = changed.run(hosts.binaries / "xmpp", "--node", changed.directory, *saved.replace("<file>", "-").split()[1:])
    assert done.returncode == 0, done
    leader.printed(removed.removeprefix("xmpp "))
    wait_until(lambda: changed.status()["role"] == "uninitialized", "it is empty")
    changed.printed(joined.removeprefix("xmpp "))
    leader.printed("callbridge remove cb1")
    well(hosts)


@apart
def test_two_nodes_that_are_cut_off_from_each_other_are_named_with_the_port(hosts):
    leader, one, two = hosts.settled()
    with cut(one, two):
        wait_until(lambda: not reachable(hosts, one, two) and not reachable(hosts, two, one), "the cut is noticed")
        first, second = sorted((one.name, two.name))
        report = doctor(hosts, leader)
        finding = report.only("link_down", f"link {first} - {second}")
        assert "open TCP port 7222" in finding["fix"]
    well(hosts)


@contextmanager
def cut(one, two):
    """No packet gets from one to the other."""
    done = one.run("ip", "route", "add", "blackhole", f"{two.address}/32")
    assert done.returncode == 0, done
    try:
        yield
    finally:
        one.run("ip", "route", "delete", "blackhole", f"{two.address}/32")


@apart
def test_a_full_disk_is_found_before_it_stops_the_node(hosts):
    leader, full, _ = hosts.settled()
    full.stop()
    kept = hosts.directory / "kept"
    shutil.copytree(full.directory / "data", kept)
    mounted = 'mount -t tmpfs -o size=300m full "$0" && cp -a "$1/." "$0" && shift && exec "$@"'
    words = ["unshare", "--mount", "sh", "-c", mounted, full.directory / "data", kept, hosts.binaries / "xmpp-node"]
    full.start(*words)
    try:
        hosts.settled()
        finding = doctor(hosts, leader, ignored={"slow_disk"}).one("disk_nearly_full", f"node {full.name}")
        assert "enlarge it" in finding["fix"]
    finally:
        # What it wrote since is gone with that disk, so it begins anew, as after any other loss.
        full.stop()
        full.forget()
        full.start()
        full.printed(f"cluster join {leader.address}")
        shutil.rmtree(kept)
    well(hosts)


@apart
def test_addresses_of_ipv6_are_no_fault_where_a_machine_has_none_and_are_tried_where_it_has(hosts):
    def address(host):
        return f"fd00:82::{host.address.rsplit('.', 1)[1]}"

    def both(zone):
        for host in hosts.nodes:
            zone[f"{host.name}.{DOMAIN}."].append(["AAAA", address(host)])

    hosts.records(both)
    interfaces = [(host, "a") for host in hosts.nodes] + [(hosts.others, "bridge")]
    try:
        report = doctor(hosts, hosts.others)
        assert (report.findings, report.looked_at["ports"]) == ([], 9)
        for host, interface in interfaces:
            done = host.run("ip", "-6", "address", "add", f"{address(host)}/64", "dev", interface, "nodad")
            assert done.returncode == 0, done
        report = doctor(hosts, hosts.others)
        assert (report.findings, report.looked_at["ports"]) == ([], 18)
        # One node listens on IPv4 alone.
        deaf = hosts.nodes[1]
        file = deaf.directory / "node.toml"
        text = file.read_text()
        file.write_text(text.replace("[::]:5223", "0.0.0.0:5223"))
        deaf.restart()
        finding = doctor(hosts, hosts.others).only("port_unreachable", f"port [{address(deaf)}]:5223 of {deaf.name}.{DOMAIN}")
        assert '`component.listen = "[::]:5223"`' in finding["fix"]
        file.write_text(text)
        deaf.restart()
    finally:
        for host, interface in interfaces:
            host.run("ip", "-6", "address", "delete", f"{address(host)}/64", "dev", interface)
        hosts.records()
    well(hosts)


def test_a_member_that_dns_does_not_know_is_named_with_its_records(hosts):
    forgotten = hosts.nodes[2]

    def without(zone):
        for owner, records in zone.items():
            zone[owner] = [record for record in records if forgotten.name not in record[1]]
        del zone[f"{forgotten.name}.{DOMAIN}."]

    hosts.records(without)
    try:
        report = doctor(hosts, hosts.nodes[0])
        finding = report.one("srv_incomplete", f"record _xmpp-component._tcp.{DOMAIN} SRV")
        assert forgotten.name in finding["what"] and report.codes() == {"srv_incomplete"}
        printed = [line for finding in report.findings for line in finding["fix"].splitlines()]

        def mended(zone):
            without(zone)
            for line in printed:
                owner, _, _, kind, content = line.split(" ", 4)
                zone.setdefault(owner, []).append([kind, content])

        hosts.records(mended)
        assert doctor(hosts, hosts.nodes[0]).findings == []
    finally:
        hosts.records()


def test_a_record_that_leads_to_no_member_is_to_be_taken_away(hosts):
    owner = f"_xmpp-component._tcp.{DOMAIN}."

    def stale(zone):
        zone[owner].append(["SRV", f"0 0 5223 former.{DOMAIN}."])
        zone[f"former.{DOMAIN}."] = [["A", hosts.others.address]]

    hosts.records(stale)
    try:
        at = f"port {hosts.others.address}:5223 of former.{DOMAIN}"
        finding = doctor(hosts, hosts.nodes[0]).only("port_unreachable", at)
        assert "remove this record" in finding["fix"] and f"IN SRV 0 0 5223 former.{DOMAIN}." in finding["fix"]
    finally:
        hosts.records()


def test_bridges_may_look_at_another_name_than_that_of_the_domain(hosts):
    own, other = f"_xmpp-component._tcp.{DOMAIN}.", "_xmpp-component._tcp.calls.svc.cluster.local."

    def elsewhere(zone):
        zone[other] = zone.pop(own)

    hosts.records(elsewhere)
    try:
        # The cluster has no bridges, so it needs no record for them.
        assert doctor(hosts, hosts.nodes[0]).findings == []
        report = doctor(hosts, hosts.nodes[0], "--srv", other)
        assert (report.findings, report.looked_at["ports"]) == ([], 12)
        hosts.records()
        missing = doctor(hosts, hosts.nodes[0], "--srv", "_xmpp-component._tcp.xmpp.calls.svc.cluster.local")
        finding = missing.only("srv_missing", "record _xmpp-component._tcp.xmpp.calls.svc.cluster.local SRV")
        assert "kubectl get endpointslices -n calls" in finding["fix"]
    finally:
        hosts.records()


def test_a_member_whose_address_changed_is_named_with_its_new_record(hosts):
    moved = hosts.nodes[1]

    def before(zone):
        zone[f"{moved.name}.{DOMAIN}."] = [["A", hosts.others.address]]

    hosts.records(before)
    try:
        report = doctor(hosts, hosts.nodes[0])
        assert report.codes() == {"port_unreachable"} and report.findings, report.findings
        right = f"{moved.name}.{DOMAIN}. 3600 IN A {moved.address}"
        assert all(finding["fix"].splitlines()[1:] == [right] for finding in report.findings), report.findings
    finally:
        hosts.records()


def test_a_foreign_server_of_the_same_domain_is_told_from_members(hosts):
    stranger = hosts.others
    authority = Authority(hosts.directory, "stranger")
    stranger.certify(authority, authority)
    stranger.configure()
    stranger.start()
    try:
        stranger.printed("cluster initialize")

        def both(zone):
            zone[f"_xmpp-client._tcp.{DOMAIN}."].append(["SRV", f"0 0 5222 chat.{DOMAIN}."])
            zone[f"chat.{DOMAIN}."] = [["A", stranger.address]]

        hosts.records(both)
        finding = doctor(hosts, hosts.nodes[0]).one("foreign_server", f"record _xmpp-client._tcp.{DOMAIN} SRV")
        assert f"chat.{DOMAIN}" in finding["what"] and "a different domain" in finding["fix"]
    finally:
        hosts.records()
        stranger.stop()
        # Or this host would be taken for one whose node does not answer.
        for left in ("node.toml", "admin.sock"):
            (stranger.directory / left).unlink(missing_ok=True)


def test_a_bridge_is_told_what_keeps_it_from_a_server_or_from_the_next_one(hosts):
    node, secret = hosts.nodes[0], hosts.directory / "secret"
    node.printed("callbridge add cb1")
    listed = node.printed("callbridge list --reveal")
    secret.write_text(listed.split("Secret     : ")[1])
    as_bridge = ["--bridge", "cb1", "--secret-file", secret, "--trust", hosts.authority.certificate]
    assert doctor(hosts, hosts.others, *as_bridge).findings == []
    report = doctor(hosts, hosts.others, *as_bridge, "--server", node.address)
    assert report.only("no_failover", "bridge cb1")["severity"] == "notice" and report.code == 0
    # The port of clients, as many a page says.
    report = doctor(hosts, hosts.others, *as_bridge, "--server", f"{node.address}:5222")
    assert "usually 5223" in report.one("wrong_service", "bridge cb1")["fix"]
    node.printed("callbridge remove cb1")


def test_on_a_nodes_machine_its_usual_place_is_looked_at_even_if_the_node_does_not_start(hosts):
    _, host, _ = hosts.settled()
    host.stop()
    key = host.directory / "component.key"
    kept = key.read_bytes()
    key.write_bytes((host.directory / "peer.key").read_bytes())
    try:
        command = [hosts.binaries / "xmpp", "-o", "json", "doctor", "--dns", hosts.dns]
        report = read(host.run(*command, within=60))
        report.one("key_mismatch", f"file {key}")
        report.one("node_unreachable", f"node {host.socket}")
    finally:
        key.write_bytes(kept)
        host.start()
    well(hosts)
