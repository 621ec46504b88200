"""What hosts and the ways between them do to a cluster: each fault is made for real, `xmpp doctor` must name it, and what it
prints must mend it."""

import shutil
from contextlib import contextmanager

import pytest

from conftest import binaries
from diagnosis import MACHINE, read
from hosts import ROOT
from lone import Authority
from trio import DOMAIN, rewrite, trio, wait

#: Only hosts of their own have ways between them that can be cut, disks that can be filled, and IPv6 or not.
apart = pytest.mark.skipif(not ROOT, reason="namespaces need root")


@pytest.fixture(scope="module")
def hosts():
    with trio(binaries()) as made:
        yield made


def doctor(hosts, host, *arguments, ignored=MACHINE):
    """On the host of a node with its configuration, or from outside with the domain."""
    at = ["--domain", DOMAIN] if host is hosts.others else ["--config", host.directory / "node.toml"]
    command = [hosts.binaries / "xmpp", "-o", "json", "doctor", *at, "--dns", hosts.dns, *arguments]
    return read(host.run(*command, within=60), ignored)


def well(hosts):
    """The cluster is whole, and nobody finds anything."""
    hosts.leader()
    for host in [*hosts.hosts, hosts.others]:
        report = doctor(hosts, host, "--trust", hosts.authority.certificate)
        assert (report.findings, report.code) == ([], 0), host.name


def test_nobody_finds_anything_wrong_with_three_hosts_that_are_well(hosts):
    well(hosts)
    report = doctor(hosts, hosts.hosts[0])
    assert (report.findings, report.looked_at["nodes"], report.looked_at["ports"]) == ([], 3, 12)
    assert doctor(hosts, hosts.others).findings == []


@pytest.mark.parametrize("seconds", [-90, 3600, 400 * 86400])
def test_a_clock_that_is_off_is_found_from_every_host(hosts, seconds):
    leader, wrong, other = hosts.leader()
    hosts.machine(wrong, clock=seconds)
    try:
        for host in (leader, other):
            finding = doctor(hosts, host, "--trust", hosts.authority.certificate).one("clock_skew", f"node {wrong.name}")
            assert f"on {wrong.name}: timedatectl set-ntp true" in finding["fix"]
        # There it may be the only clock to be read: then certificates tell.
        report = doctor(hosts, wrong, "--trust", hosts.authority.certificate)
        assert report.has("clock_skew") and not report.has("certificate_not_yet_valid"), report.findings
        if seconds == 3600:
            assert report.codes() == {"clock_skew"} and " ahead of " in finding["what"]
    finally:
        hosts.machine(wrong)
    well(hosts)


def test_the_clock_of_who_asks_may_be_the_one_that_is_off(hosts):
    admin = hosts.authority.issue("admin", "URI:xmpp-cluster:admin")
    shown = ["--certificate", admin[0], "--key", admin[1], "--ca", hosts.authority.certificate]
    members = [word for host in hosts.hosts for word in ("--member", f"{host.address}:8443")]
    hosts.machine(hosts.others, clock=7200)
    try:
        finding = doctor(hosts, hosts.others, *shown, *members).only("clock_skew", "this machine")
        assert "on this machine: timedatectl set-ntp true" in finding["fix"]
    finally:
        hosts.machine(hosts.others)
    assert doctor(hosts, hosts.others, *shown, *members).findings == []


def test_a_slow_disk_is_found_until_the_times_that_are_printed_leave_room_for_it(hosts):
    leader, slow, _ = hosts.leader()
    hosts.machine(slow, sync=80)

    def found():
        # What a disk does is known from what was written to it.
        hosts.xmpp(leader, "callbridge add cb1")
        hosts.xmpp(leader, "callbridge remove cb1")
        report = doctor(hosts, leader, ignored={"disk_nearly_full"})
        return any(finding["object"] == f"node {slow.name}" for finding in report.findings) and report

    try:
        finding = wait(found, "the slow disk is found").one("slow_disk", f"node {slow.name}")
        _, timing = finding["fix"].split("[timing]\n")
        for host in hosts.hosts:
            hosts.configure(host, timing=timing)
            hosts.restart(host)
        hosts.leader()

        def judged():
            """It is known for slow and nobody minds; a sync that met this machine at work is forgotten with the process."""
            hosts.xmpp(leader, "callbridge add cb1")
            hosts.xmpp(leader, "callbridge remove cb1")
            disk = hosts.status(slow)["disk"]
            assert disk["syncs"] >= 20 and disk["sync_p50_us"] >= 80_000, disk
            blamed = [finding["object"] for finding in doctor(hosts, leader, ignored={"disk_nearly_full"}).findings]
            if f"node {slow.name}" in blamed:
                hosts.restart(slow)
                raise AssertionError(disk)
            return True

        wait(judged, "the times that were printed leave room for the disk")
    finally:
        hosts.machine(slow)
        for host in hosts.hosts:
            hosts.configure(host)
            hosts.restart(host)
    well(hosts)


def test_a_node_of_another_version_is_found_until_it_has_that_of_the_others(hosts):
    leader, old, _ = hosts.leader()
    version = hosts.status(leader)["version"]
    major, minor, patch = version.split(".")
    changed = str((int(minor) + 1) % 10)
    former = f"{major}.{changed}.{patch}"
    # A compiler may have the version as one text or in pieces of four bytes.
    program = hosts.directory / "another-xmpp-node"
    content = (hosts.binaries / "xmpp-node").read_bytes()
    for piece in (f"{major}.%s.", f".%s.{patch}"):
        content = content.replace((piece % minor).encode(), (piece % changed).encode())
    program.write_bytes(content)
    program.chmod(0o755)
    hosts.restart(old, program)
    try:
        hosts.leader()
        report = doctor(hosts, leader)
        finding = report.only("version_skew", f"cluster {hosts.status(leader)['cluster_id']}")
        assert f"{old.name}: {former}" in finding["evidence"] and max(version, former) in finding["fix"]
        assert report.code == 0
    finally:
        hosts.restart(old)
        program.unlink()
    well(hosts)


def test_a_member_whose_state_is_lost_is_no_ghost_and_joins_again_as_printed(hosts):
    leader, lost, other = hosts.leader()
    hosts.stop(lost)
    hosts.forget(lost)
    hosts.start(lost)
    # Asked alone, a member knows who answers in the other's place; all together know how that came about.
    def fix(member):
        return alone(hosts, member).one("member_unreachable", f"node {lost.name}")["fix"]

    wait(lambda: "state" in fix(leader) and "state" in fix(other), "both notice it")
    finding = doctor(hosts, leader).only("not_a_member", f"node {lost.name}")
    assert "lost its state" in finding["what"]
    for text in (fix(other), finding["fix"]):
        line = text.split(f"on {lost.name}: xmpp ")[1].split(";")[0]
        assert line.startswith("cluster join "), text
    hosts.xmpp(lost, line)
    well(hosts)
    assert len(hosts.status(leader)["peers"]) == 2


def alone(hosts, host):
    """What the doctor says who may ask one node only, as where nodes trust a bundle."""
    command = [hosts.binaries / "xmpp", "--socket", host.directory / "admin.sock", "-o", "json", "doctor"]
    return read(host.run(*command, "--dns", hosts.dns, within=60))


def test_a_member_that_is_gone_for_good_is_taken_out_as_printed(hosts):
    leader, gone, _ = hosts.leader()
    hosts.stop(gone)
    try:
        wait(lambda: not reachable(hosts, leader, gone), "it is missed")
        finding = doctor(hosts, leader).one("member_unreachable", f"node {gone.name}")
        line = finding["fix"].split("if it is gone for good: xmpp ")[1]
        hosts.xmpp(leader, line)
        report = doctor(hosts, leader)
        assert not report.has("member_unreachable") and report.has("few_members"), report.findings
    finally:
        hosts.forget(gone)
        hosts.start(gone)
        hosts.xmpp(gone, f"cluster join {leader.address}")
    well(hosts)


def reachable(hosts, host, other):
    peers = hosts.status(host)["peers"]
    return next(peer for peer in peers if peer["name"] == other.name)["reachable"]


def test_a_learner_that_does_not_catch_up_is_found_with_what_holds_it_up(hosts):
    leader, learner, _ = hosts.leader()
    hosts.xmpp(leader, f"cluster remove {learner.name}")
    wait(lambda: hosts.status(learner)["role"] == "uninitialized", "it is empty")
    # Its disk takes longer for an entry than entries take to come, and a minute passes on the leader's clock.
    hosts.machine(learner, sync=3000)
    joining = hosts.binaries / "xmpp", "--socket", learner.directory / "admin.sock", "cluster", "join", leader.address

    def busy():
        for _ in range(10):
            hosts.xmpp(leader, "callbridge add cb1")
            hosts.xmpp(leader, "callbridge remove cb1")
        peers = hosts.status(leader)["peers"]
        return any(peer["name"] == learner.name and peer["caught_up"] is False for peer in peers)

    with learner.running(*joining, log=hosts.directory / "join.log"):
        try:
            wait(busy, "it is behind")
            hosts.machine(leader, clock=61)
            report = doctor(hosts, leader)
            finding = report.one("learner_behind", f"node {learner.name}")
            assert "disk" in finding["fix"]
        finally:
            hosts.machine(leader)
            hosts.machine(learner)
        hosts.leader()
    well(hosts)


def test_a_node_that_claims_the_address_of_another_is_found_and_not_taken_in(hosts):
    leader, wrong, _ = hosts.leader()
    file = wrong.directory / "node.toml"
    text = file.read_text()
    file.write_text(text.replace(f'advertise = "{wrong.address}:', f'advertise = "{leader.address}:'))
    hosts.restart(wrong)
    hosts.leader()
    doctor(hosts, leader).one("duplicate_member", f"address {leader.address}:7222")
    hosts.xmpp(leader, f"cluster remove {wrong.name}")
    wait(lambda: hosts.status(wrong)["role"] == "uninitialized", "it is empty")
    join = [hosts.binaries / "xmpp", "--socket", wrong.directory / "admin.sock", "cluster", "join", leader.address]
    refused = wrong.run(*join)
    assert refused.returncode == 1 and f"is the address of {leader.name}: `xmpp listen`" in refused.stderr, refused
    assert len(hosts.status(leader)["peers"]) == 1, "it was not taken in"
    file.write_text(text)
    hosts.restart(wrong)
    assert wrong.run(*join).returncode == 0
    well(hosts)


def test_a_learner_that_nobody_made_a_voter_becomes_one_as_printed(hosts):
    leader, learner, _ = hosts.leader()
    hosts.xmpp(leader, f"cluster remove {learner.name}")
    wait(lambda: hosts.status(learner)["role"] == "uninitialized", "it is empty")
    # The first half of what joining does, by the admin API.
    asked = {"id": hosts.status(learner)["id"], "name": learner.name, "peer": f"{learner.address}:7222"}
    hosts.ask(leader, "add_learner", asked)

    def idle():
        (peer,) = [peer for peer in hosts.status(leader)["peers"] if peer["name"] == learner.name]
        return peer["role"] == "learner" and peer["caught_up"]

    wait(idle, "it has caught up")
    hosts.machine(leader, clock=61)
    try:
        finding = doctor(hosts, leader).one("learner_idle", f"node {learner.name}")
    finally:
        hosts.machine(leader)
    hosts.xmpp(learner, finding["fix"].removeprefix(f"on {learner.name}: xmpp "))
    well(hosts)


#: A bridge of another name, or only its message sent elsewhere: the entry has the recipient before the text.
@pytest.mark.parametrize("old", [b"cb1.", b"cb1.example.test<message"])
def test_a_log_that_was_changed_behind_a_nodes_back_is_found_and_that_node_begins_anew(hosts, old):
    leader, changed, _ = hosts.leader()
    hosts.xmpp(leader, "callbridge add cb1")
    secret = hosts.directory / "secret"
    secret.write_text(hosts.xmpp(leader, "callbridge list --reveal").split("Secret     : ")[1])
    bridge = [hosts.binaries / "callbridge", "--name", "cb1", "--domain", DOMAIN, "--secret-file", secret]
    done = hosts.others.run(*bridge, "--ca", hosts.authority.certificate, "--dns", hosts.dns, "--probe")
    assert done.returncode == 0, done
    hosts.stop(changed)
    (segment,) = (changed.directory / "data").rglob("*.seg")
    before = segment.read_bytes()
    rewrite(segment, lambda record: record.replace(old, old.replace(b"cb1", b"cb7")))
    assert segment.read_bytes() != before
    hosts.start(changed)
    wait(lambda: hosts.status(changed).get("divergence"), "it stops")
    wait(lambda: any(peer.get("differs") for peer in hosts.status(leader)["peers"]), "the others know")
    fix = doctor(hosts, leader).one("state_differs", f"node {changed.name}")["fix"]
    steps = "; then ".join(fix.replace("<a member>", f"{leader.address}:7222").splitlines()[:2])
    saved, removed, joined = (step.split(": ", 1)[1] for step in steps.split("; then "))
    done = changed.run(hosts.binaries / "xmpp", "--node", changed.directory, *saved.replace("<file>", "-").split()[1:])
    assert done.returncode == 0, done
    hosts.xmpp(leader, removed.removeprefix("xmpp "))
    wait(lambda: hosts.status(changed)["role"] == "uninitialized", "it is empty")
    hosts.xmpp(changed, joined.removeprefix("xmpp "))
    hosts.xmpp(leader, "callbridge remove cb1")
    well(hosts)


@apart
def test_two_nodes_that_are_cut_off_from_each_other_are_named_with_the_port(hosts):
    leader, one, two = hosts.leader()
    with cut(one, two):
        wait(lambda: not reachable(hosts, one, two) and not reachable(hosts, two, one), "the cut is noticed")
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
    leader, full, _ = hosts.leader()
    hosts.stop(full)
    kept = hosts.directory / "kept"
    shutil.copytree(full.directory / "data", kept)
    mounted = 'mount -t tmpfs -o size=300m full "$0" && cp -a "$1/." "$0" && shift && exec "$@"'
    words = ["unshare", "--mount", "sh", "-c", mounted, full.directory / "data", kept, hosts.binaries / "xmpp-node"]
    hosts.start(full, *words)
    try:
        hosts.leader()
        finding = doctor(hosts, leader, ignored={"slow_disk"}).one("disk_nearly_full", f"node {full.name}")
        assert "enlarge it" in finding["fix"]
    finally:
        # What it wrote since is gone with that disk, so it begins anew, as after any other loss.
        hosts.stop(full)
        hosts.forget(full)
        hosts.start(full)
        hosts.xmpp(full, f"cluster join {leader.address}")
        shutil.rmtree(kept)
    well(hosts)


@apart
def test_addresses_of_ipv6_are_no_fault_where_a_machine_has_none_and_are_tried_where_it_has(hosts):
    def address(host):
        return f"fd00:82::{host.address.rsplit('.', 1)[1]}"

    def both(zone):
        for host in hosts.hosts:
            zone[f"{host.name}.{DOMAIN}."].append(["AAAA", address(host)])

    hosts.records(both)
    interfaces = [(host, "a") for host in hosts.hosts] + [(hosts.others, "bridge")]
    try:
        report = doctor(hosts, hosts.others)
        assert (report.findings, report.looked_at["ports"]) == ([], 9)
        for host, interface in interfaces:
            done = host.run("ip", "-6", "address", "add", f"{address(host)}/64", "dev", interface, "nodad")
            assert done.returncode == 0, done
        report = doctor(hosts, hosts.others)
        assert (report.findings, report.looked_at["ports"]) == ([], 18)
        # One node listens on IPv4 alone.
        deaf = hosts.hosts[1]
        file = deaf.directory / "node.toml"
        text = file.read_text()
        file.write_text(text.replace("[::]:5223", "0.0.0.0:5223"))
        hosts.restart(deaf)
        finding = doctor(hosts, hosts.others).only("port_unreachable", f"port [{address(deaf)}]:5223 of {deaf.name}.{DOMAIN}")
        assert '`component.listen = "[::]:5223"`' in finding["fix"]
        file.write_text(text)
        hosts.restart(deaf)
    finally:
        for host, interface in interfaces:
            host.run("ip", "-6", "address", "delete", f"{address(host)}/64", "dev", interface)
        hosts.records()
    well(hosts)


def test_a_member_that_dns_does_not_know_is_named_with_its_records(hosts):
    forgotten = hosts.hosts[2]

    def without(zone):
        for owner, records in zone.items():
            zone[owner] = [record for record in records if forgotten.name not in record[1]]
        del zone[f"{forgotten.name}.{DOMAIN}."]

    hosts.records(without)
    try:
        report = doctor(hosts, hosts.hosts[0])
        finding = report.one("srv_incomplete", f"record _xmpp-component._tcp.{DOMAIN} SRV")
        assert forgotten.name in finding["what"] and report.codes() == {"srv_incomplete"}
        printed = [line for finding in report.findings for line in finding["fix"].splitlines()]

        def mended(zone):
            without(zone)
            for line in printed:
                owner, _, _, kind, content = line.split(" ", 4)
                zone.setdefault(owner, []).append([kind, content])

        hosts.records(mended)
        assert doctor(hosts, hosts.hosts[0]).findings == []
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
        finding = doctor(hosts, hosts.hosts[0]).only("port_unreachable", at)
        assert "take this record away" in finding["fix"] and f"IN SRV 0 0 5223 former.{DOMAIN}." in finding["fix"]
    finally:
        hosts.records()


def test_bridges_may_look_at_another_name_than_that_of_the_domain(hosts):
    own, other = f"_xmpp-component._tcp.{DOMAIN}.", "_xmpp-component._tcp.calls.svc.cluster.local."

    def elsewhere(zone):
        zone[other] = zone.pop(own)

    hosts.records(elsewhere)
    try:
        # The cluster has no bridges, so it needs no record for them.
        assert doctor(hosts, hosts.hosts[0]).findings == []
        report = doctor(hosts, hosts.hosts[0], "--srv", other)
        assert (report.findings, report.looked_at["ports"]) == ([], 12)
        hosts.records()
        missing = doctor(hosts, hosts.hosts[0], "--srv", "_xmpp-component._tcp.xmpp.calls.svc.cluster.local")
        finding = missing.only("srv_missing", "record _xmpp-component._tcp.xmpp.calls.svc.cluster.local SRV")
        assert "kubectl get endpointslices -n calls" in finding["fix"]
    finally:
        hosts.records()


def test_a_member_whose_address_changed_is_named_with_its_new_record(hosts):
    moved = hosts.hosts[1]

    def before(zone):
        zone[f"{moved.name}.{DOMAIN}."] = [["A", hosts.others.address]]

    hosts.records(before)
    try:
        report = doctor(hosts, hosts.hosts[0])
        assert report.codes() == {"port_unreachable"} and report.findings, report.findings
        right = f"{moved.name}.{DOMAIN}. 86400 IN A {moved.address}"
        assert all(finding["fix"].splitlines()[1:] == [right] for finding in report.findings), report.findings
    finally:
        hosts.records()


def test_a_foreign_server_of_the_same_domain_is_told_from_members(hosts):
    stranger = hosts.others
    hosts.configure(stranger, authority=Authority(hosts.directory, "stranger"))
    hosts.start(stranger)
    try:
        hosts.xmpp(stranger, "cluster initialize")

        def both(zone):
            zone[f"_xmpp-client._tcp.{DOMAIN}."].append(["SRV", f"0 0 5222 chat.{DOMAIN}."])
            zone[f"chat.{DOMAIN}."] = [["A", stranger.address]]

        hosts.records(both)
        finding = doctor(hosts, hosts.hosts[0]).one("foreign_server", f"record _xmpp-client._tcp.{DOMAIN} SRV")
        assert f"chat.{DOMAIN}" in finding["what"] and "another domain" in finding["fix"]
    finally:
        hosts.records()
        hosts.stop(stranger)
        # Or this host would be taken for one whose node does not answer.
        for left in ("node.toml", "admin.sock"):
            (stranger.directory / left).unlink(missing_ok=True)


def test_a_bridge_is_told_what_keeps_it_from_a_server_or_from_the_next_one(hosts):
    node, secret = hosts.hosts[0], hosts.directory / "secret"
    hosts.xmpp(node, "callbridge add cb1")
    listed = hosts.xmpp(node, "callbridge list --reveal")
    secret.write_text(listed.split("Secret     : ")[1])
    as_bridge = ["--bridge", "cb1", "--secret-file", secret, "--trust", hosts.authority.certificate]
    assert doctor(hosts, hosts.others, *as_bridge).findings == []
    report = doctor(hosts, hosts.others, *as_bridge, "--server", node.address)
    assert report.only("no_failover", "bridge cb1")["severity"] == "notice" and report.code == 0
    # The port of clients, as many a page says.
    report = doctor(hosts, hosts.others, *as_bridge, "--server", f"{node.address}:5222")
    assert "usually 5223" in report.one("wrong_service", "bridge cb1")["fix"]
    hosts.xmpp(node, "callbridge remove cb1")


def test_on_a_nodes_machine_its_usual_place_is_looked_at_even_if_the_node_does_not_start(hosts):
    _, host, _ = hosts.leader()
    hosts.stop(host)
    key = next((hosts.directory).glob(f"{host.name}-component.key"))
    kept = key.read_bytes()
    key.write_bytes((hosts.directory / f"{host.name}-peer.key").read_bytes())
    try:
        command = [hosts.binaries / "xmpp", "-o", "json", "doctor", "--dns", hosts.dns]
        report = read(host.run(*command, within=60))
        report.one("key_mismatch", f"file {key}")
        report.one("node_unreachable", f"node {host.directory / 'admin.sock'}")
    finally:
        key.write_bytes(kept)
        hosts.start(host)
    well(hosts)
