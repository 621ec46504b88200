"""Three plain hosts made a resilient deployment by hand, command by command, and what goes wrong on the way.

The commands, their order and the shape of what they print are those of the procedure that administrators of such deployments
know; docs/how-to/manual-setup.md tells it. Real programs on real ports: each host is a network namespace with an
interface `a`, or an address on loopback where the tests may make none.
"""

import json
import os
import pty
import re
import select
import shutil
import subprocess
import sys
import tempfile
from contextlib import ExitStack
from datetime import datetime
from pathlib import Path

import pytest

from conftest import binaries
from diagnosis import MACHINE, read
from hosts import ROOT, network
from harness import CEILING, Authority, wait_until

DOMAIN = "example.test"
NAMES = ["xmpp1", "xmpp2", "xmpp3"]
NET = "198.51.100" if ROOT else "127.0.1"
ADDRESSES = [f"{NET}.{host}" for host in (30, 31, 32)]
BRIDGES = ["cb1", "cb2", "cb3"]
DNS_PORT = 53 if ROOT else 25353
#: One block of `xmpp callbridge list`.
BLOCK = r"\*\*\*\nCallbridge : (\S+)\nDomain     : example\.test\nSecret     : (\S+)\n"


class Deployment:
    """Three hosts, and one beside them on which bridges and DNS run."""

    def __init__(self, directory, hosts, others, authority):
        self.directory, self.hosts, self.others, self.authority = directory, hosts, others, authority
        self.zone = directory / "zone.json"
        self.secrets = {}

    def xmpp(self, host, line, given="", **environment):
        """A command line of `xmpp` that must do; what it prints."""
        done = self.try_xmpp(host, line, given, **environment)
        assert done.returncode == 0, f"{host.name}: xmpp {line}: {done.stdout}{done.stderr}"
        return done.stdout

    def try_xmpp(self, host, line, given="", **environment):
        return host.run(binaries() / "xmpp", *line.split(), given=given, **environment)

    def status(self, host):
        """What a node says of itself, also while it is not ready."""
        return json.loads(self.try_xmpp(host, "status -o json").stdout)

    def certify(self):
        """Each host asks for a certificate; it gets that, those of all hosts in one bundle, and the authority's."""
        for number, host in enumerate(self.hosts, 1):
            host.directory.mkdir(mode=0o700)
            line = f"csr own{number} CN:{DOMAIN} subjectAltName:{host.name}.{DOMAIN}"
            done = host.run(binaries() / "pki", *line.split())
            assert done.returncode == 0, done
            certificate = self.authority.sign((host.directory / f"own{number}.csr").read_bytes())
            for place in (host.directory, self.directory):
                (place / f"own{number}.crt").write_bytes(certificate)
        certificates = [(self.directory / f"own{number}.crt").read_text() for number in (1, 2, 3)]
        for number, host in enumerate(self.hosts, 1):
            (host.directory / "cluster.cer").write_text("".join(certificates))
            shutil.copy(self.authority.certificate, host.directory)
            lines = host.run(binaries() / "pki", "list").stdout.splitlines()
            assert lines[0] == "User supplied certificates and keys:"
            names = {f"own{number}.{kind}" for kind in ("crt", "csr", "key")} | {"cluster.cer", "ca.crt"}
            assert set(lines[1:]) == names, lines

    def configure(self, host):
        """What each node is told first."""
        number = NAMES.index(host.name) + 1
        assert self.xmpp(host, "reset --yes").startswith("Success: ")
        # Where all nodes are on one host, its name cannot tell them apart.
        name = "" if ROOT else f" --name {host.name}"
        for line in (
            f"domain {DOMAIN}{name}",
            "listen a",
            f"certs own{number}.key own{number}.crt ca.crt",
            "cluster trust cluster.cer",
        ):
            assert self.xmpp(host, line).startswith("Success: "), line

    def become(self, host, *lines):
        for line in lines:
            assert self.xmpp(host, line).startswith("Success: "), line

    def records(self, **more):
        """The zone: a record of each node for bridges and for clients, and its address."""
        zone = {
            f"_xmpp-component._tcp.{DOMAIN}.": [["SRV", f"0 0 5223 {name}.{DOMAIN}."] for name in NAMES],
            f"_xmpp-client._tcp.{DOMAIN}.": [["SRV", f"10 50 5222 {name}.{DOMAIN}."] for name in NAMES],
            **{f"{name}.{DOMAIN}.": [["A", address]] for name, address in zip(NAMES, ADDRESSES)},
            **more,
        }
        part = self.zone.with_suffix(".part")
        part.write_text(json.dumps(zone))
        part.replace(self.zone)

    def callbridge(self, stack, name, secret, **srv):
        """A bridge that runs until the stack ends; returns what tells its present status."""
        file = self.directory / f"{name}.secret"
        file.write_text(secret + "\n")
        command = [binaries() / "callbridge", "--name", name, "--domain", DOMAIN, "--secret-file", file, "--status"]
        command += ["--ca", self.authority.certificate, "--dns", f"{self.others.address}:{DNS_PORT}"]
        log = self.directory / f"{name}.log"
        stack.enter_context(self.others.running(*command, log=log))

        def status():
            lines = [line for line in log.read_text().splitlines() if line.startswith("{")]
            return json.loads(lines[-1])

        return status

    def bridge(self, host, name):
        return next(bridge for bridge in self.status(host)["bridges"] if bridge["name"] == name)


@pytest.fixture(scope="module")
def hosts():
    # A socket's path has at most 100 bytes.
    directory = Path(tempfile.mkdtemp(prefix="seed-", dir="/tmp"))
    with ExitStack() as stack:
        stack.callback(shutil.rmtree, directory, ignore_errors=True)
        places, others = stack.enter_context(network(directory, NAMES, ADDRESSES, f"{NET}.1"))
        authority = Authority(directory)
        deployment = Deployment(directory, places, others, authority)
        deployment.records()
        zone = [sys.executable, Path(__file__).parents[1] / "support/nameserver.py", others.address, DNS_PORT, deployment.zone]
        stack.enter_context(others.running(*zone, log=directory / "zone.log"))
        deployment.certify()
        for host in places:
            stack.callback(deployment.try_xmpp, host, "disable")
        yield deployment


def typed(host, line, text):
    """What a terminal shows when a command asks and this is typed."""
    controller, terminal = pty.openpty()
    command = host.command(binaries() / "xmpp", *line.split())
    process = subprocess.Popen(command, stdin=terminal, stdout=terminal, stderr=terminal, env=host.environment)
    os.close(terminal)
    shown = b""

    def more():
        assert select.select([controller], [], [], CEILING)[0], f"nothing more is shown: {shown}"
        return os.read(controller, 1024)

    try:
        while b": " not in shown:
            shown += more()
        os.write(controller, text.encode() + b"\n")
        while True:
            shown += more()
    except OSError:
        # The terminal has nobody at its other end any more.
        pass
    finally:
        os.close(controller)
    assert process.wait(timeout=CEILING) == 0, shown
    return shown.decode()


@pytest.fixture(scope="module")
def deployment(hosts):
    """The procedure, up to three nodes of one cluster."""
    xmpp, (first, second, third) = hosts.xmpp, hosts.hosts
    for host in hosts.hosts:
        hosts.configure(host)

    # The first node makes the secrets, and a cluster of one.
    for name in BRIDGES:
        printed = re.fullmatch(BLOCK, xmpp(first, f"callbridge add {name}"))
        assert printed and printed[1] == name
        hosts.secrets[name] = printed[2]
    listed = re.findall(BLOCK, xmpp(first, "callbridge list --reveal"))
    assert dict(listed) == hosts.secrets and [name for name, _ in listed] == BRIDGES
    assert set(re.findall(r"Secret     : (.*)", xmpp(first, "callbridge list"))) == {"********"}
    hosts.become(first, "disable", "cluster enable", "cluster initialize", "enable")
    assert dict(re.findall(BLOCK, xmpp(first, "callbridge list --reveal"))) == hosts.secrets
    assert not (first.directory / "bridges.json").exists(), "the cluster has them now"

    # The second one was in use by itself before.
    hosts.become(second, "enable")
    for name, secret in hosts.secrets.items():
        shown = typed(second, f"callbridge add-secret {name}", secret)
        assert "Enter callbridge secret" in shown and "Success: " in shown and secret not in shown, shown
    hosts.become(second, "disable", "cluster enable", "enable", f"cluster join {first.address}")

    # On the third one a secret is wrong at first.
    for name, secret in hosts.secrets.items():
        wrong = hosts.secrets["cb1"] if name == "cb3" else secret
        xmpp(third, f"callbridge add-secret {name}", given=wrong + "\n")
    hosts.become(third, "disable", "cluster enable", "enable")
    refused = hosts.try_xmpp(third, f"cluster join {second.address}")
    assert refused.returncode == 1 and "secret for bridge cb3" in refused.stderr, refused
    assert "cb1" not in refused.stderr and "cb2" not in refused.stderr, refused.stderr
    assert not any(secret in refused.stderr for secret in hosts.secrets.values())
    assert [peer["name"] for peer in hosts.status(first)["peers"]] == ["xmpp2"], "it was not taken in"
    xmpp(third, "callbridge add-secret cb3", given=hosts.secrets["cb3"] + "\n")
    hosts.become(third, f"cluster join {second.address}")
    return hosts


def cluster_status(deployment, host):
    """State, peers and who leads, once every line is as it shall be."""
    number = NAMES.index(host.name) + 1
    lines = deployment.xmpp(host, "cluster status").splitlines()
    state = re.fullmatch("State: (LEADER|FOLLOWER)", lines[0])[1]
    assert lines[1] == "List of peers"
    peers = [re.fullmatch(r"(\S+):5222( \(Leader\))?", line) for line in lines[2:5]]
    changed = re.fullmatch(r"Last state change: (\d{4}-[A-Z][a-z]{2}-\d\d \d\d:\d\d:\d\d)", lines[5])[1]
    assert datetime.strptime(changed, "%Y-%b-%d %H:%M:%S")
    assert lines[6:] == [
        f"Key file           : own{number}.key",
        f"Certificate file   : own{number}.crt",
        "Trust bundle       : cluster.cer",
    ]
    return state, [peer[1] for peer in peers], [peer[1] for peer in peers if peer[2]]


def agree(deployment):
    """The address of the node that all three name as their leader; each lists the other two first, and itself last."""
    told = [cluster_status(deployment, host) for host in deployment.hosts]
    for host, (state, peers, leaders) in zip(deployment.hosts, told):
        assert peers[-1] == host.address and set(peers) == set(ADDRESSES), peers
        assert len(leaders) == 1 and (state == "LEADER") == (leaders == [host.address]), (state, leaders)
    (leader,) = {leaders[0] for _, _, leaders in told}
    return leader


def test_three_bridges_register_and_each_node_tells_the_state_in_the_known_shape(deployment):
    with ExitStack() as stack:
        bridges = [deployment.callbridge(stack, name, deployment.secrets[name]) for name in BRIDGES]
        for status in bridges:
            told = wait_until(lambda: (now := status())["state"] == "Registered" and now, "the bridge is registered")
            assert re.fullmatch(rf"connected to xmpp\d\.{re.escape(DOMAIN)} \(secure\) for .*", told["line"]), told

        def attached():
            return all(bridge["attached"] for bridge in deployment.status(deployment.hosts[0])["bridges"])

        wait_until(attached, "the node sees all three")
        leader = wait_until(lambda: agree(deployment), "all agree")
        # It stops; another leads, the bridges go on, and it comes back.
        gone = next(host for host in deployment.hosts if host.address == leader)
        deployment.become(gone, "disable")
        rest = [host for host in deployment.hosts if host is not gone]

        def another_leads():
            names = {(deployment.status(host)["leader"] or {}).get("name") for host in rest}
            return len(names) == 1 and not names & {None, gone.name}

        wait_until(another_leads, "another node leads")
        for status in bridges:
            wait_until(lambda: status()["state"] == "Registered" and gone.name not in status()["server"], "registered elsewhere")
        silent = deployment.try_xmpp(gone, "cluster status")
        assert silent.returncode == 3 and "xmpp enable" in silent.stderr, silent
        deployment.become(gone, "enable")
        wait_until(lambda: agree(deployment), "all agree again")


def test_a_node_that_is_reset_while_it_is_a_member_joins_again_and_is_no_ghost(deployment):
    leader = wait_until(lambda: agree(deployment), "all agree")
    lost = next(host for host in deployment.hosts if host.address != leader)
    old = deployment.status(lost)["id"]
    refused = deployment.try_xmpp(lost, "reset --yes")
    assert refused.returncode == 1 and "xmpp cluster remove" in refused.stderr, refused
    # Nobody types it here, so it is not done either.
    assert deployment.try_xmpp(lost, "reset --force").returncode == 2
    deployment.become(lost, "reset --yes --force")
    assert "Domain             : none" in deployment.xmpp(lost, "")
    deployment.configure(lost)
    for name, secret in deployment.secrets.items():
        deployment.xmpp(lost, f"callbridge add-secret {name}", given=secret + "\n")
    deployment.become(lost, "disable", "cluster enable", "enable", f"cluster join {leader}")
    wait_until(lambda: agree(deployment), "all agree, and list three")
    for host in deployment.hosts:
        status = deployment.status(host)
        members = [(peer["name"], peer["id"]) for peer in status["peers"]] + [(status["name"], status["id"])]
        assert sorted(name for name, _ in members) == NAMES, members
        assert old not in [identity for _, identity in members], members


def test_a_name_without_records_is_told_as_a_dns_error_and_mended_by_records(deployment):
    owner = f"_xmpp-component._tcp.{DOMAIN}."
    deployment.records(**{owner: []})
    with ExitStack() as stack:
        status = deployment.callbridge(stack, "cb1", deployment.secrets["cb1"])
        failed = rf"failed to connect to {re.escape(DOMAIN)} due to DNS error \(\d+ seconds? ago\)"
        wait_until(lambda: re.fullmatch(failed, status()["line"]), "the error is told")
        assert deployment.bridge(deployment.hosts[0], "cb1")["attached"] is None
        deployment.records()
        wait_until(lambda: status()["state"] == "Registered", "it is mended")


def test_a_wrong_secret_is_told_at_both_ends_and_mended_by_the_right_one(deployment):
    with ExitStack() as stack:
        # That of another bridge: taken over by mistake.
        status = deployment.callbridge(stack, "cb2", deployment.secrets["cb3"])
        failed = rf"failed to connect to xmpp\d\.{re.escape(DOMAIN)} due to authentication failure \(\d+ seconds? ago\)"
        wait_until(lambda: re.fullmatch(failed, status()["line"]), "the bridge tells it")

        def told():
            lines = [line for host in deployment.hosts for line in deployment.xmpp(host, "status").splitlines()]
            return any(f"cb2.{DOMAIN}" in line and "authentication failure: its secret is wrong" in line for line in lines)

        wait_until(told, "a node tells it")
        # The file is read for each attempt.
        (deployment.directory / "cb2.secret").write_text(deployment.secrets["cb2"])
        wait_until(lambda: status()["state"] == "Registered", "it is mended")
        # Also where it was refused and did not come back to.
        wait_until(lambda: not told(), "no node tells it any more")


MANAGED = [
    "domain other.test",
    "listen a",
    "certs own1.key own1.crt",
    "enable",
    "disable",
    "reset --yes",
    "callbridge add cb9",
    "callbridge add-secret cb9",
    "callbridge rotate cb1",
    "callbridge remove cb1",
    "cluster enable",
    "cluster disable",
    "cluster initialize",
    "cluster join 192.0.2.1",
    "cluster remove",
    "cluster trust cluster.cer",
]


@pytest.mark.parametrize("line", MANAGED)
def test_where_an_operator_decides_a_command_is_refused_by_its_name(deployment, line):
    host = deployment.hosts[0]
    before = deployment.status(host)["configuration_digest"]
    refused = deployment.try_xmpp(host, line, given="s3cr3t", XMPP_MANAGED_BY="XmppCluster chat/xmpp")
    assert refused.returncode == 1 and "XmppCluster chat/xmpp" in refused.stderr, refused
    assert deployment.status(host)["configuration_digest"] == before
    assert deployment.xmpp(host, "cluster status", XMPP_MANAGED_BY="XmppCluster chat/xmpp").startswith("State: ")


def test_what_cannot_be_is_refused_with_what_to_do(deployment, tmp_path):
    host = deployment.hosts[0]
    other = {"XMPP_NODE": str(tmp_path)}
    for line, code, words in [
        ("callbrige list", 2, "callbridge"),
        ("domain Not_A_Domain", 2, "DNS name"),
        ("listen nowhere", 2, "no interface nowhere"),
        ("cluster disable", 1, "xmpp disable"),
        ("domain other.test", 1, "xmpp reset"),
        ("certs own1.key own2.crt", 2, "own2.crt"),
        ("callbridge add cb1", 1, "already"),
        ("--socket x domain other.test", 2, "--node"),
    ]:
        done = deployment.try_xmpp(host, line)
        assert done.returncode == code and words in done.stderr, (line, done)
    shutil.copy(deployment.directory / "own2.crt", host.directory / "other.crt")
    unpaired = deployment.try_xmpp(host, "certs own1.key other.crt")
    assert unpaired.returncode == 1 and "does not match the certificate" in unpaired.stderr, unpaired
    for line, words in [
        ("", "xmpp domain <domain>"),
        ("enable", "xmpp domain <domain>"),
        ("domain example.test --name xmpp9", None),
        ("enable", "xmpp listen <interface>"),
        ("listen lo", None),
        ("enable", "xmpp certs <key> <certificate>"),
        ("cluster initialize", "xmpp cluster enable"),
        ("cluster join 192.0.2.1", "xmpp cluster enable"),
    ]:
        done = deployment.try_xmpp(host, line, **other)
        assert (done.returncode == 0) == (words is None) and (words or "") in done.stderr, (line, done)
    # It is complete now, and its address is the running node's.
    for name in ("own1.key", "own1.crt", "cluster.cer"):
        shutil.copy(host.directory / name, tmp_path)
    for line in ("listen a", "certs own1.key own1.crt", "cluster trust cluster.cer"):
        deployment.xmpp(host, line, **other)
    taken = deployment.try_xmpp(host, "enable", **other)
    assert taken.returncode == 1 and host.address in taken.stderr and "in use" in taken.stderr, taken
    assert deployment.xmpp(host, "disable", **other) == "Success: xmpp is disabled; it was not enabled\n"
    (tmp_path / "own1.key").unlink()
    assert "own1.key: cannot be read" in deployment.try_xmpp(host, "enable", **other).stderr


def test_bridges_and_clients_are_served_at_each_interface_that_is_named(deployment, tmp_path):
    host = deployment.hosts[0]
    other = {"XMPP_NODE": str(tmp_path)}
    for name in ("own1.key", "own1.crt"):
        shutil.copy(host.directory / name, tmp_path)
    first, second = "127.0.3.1", "127.0.3.2"
    for line in (f"domain {DOMAIN} --name xmpp9", f"listen {first} b --interface b={second}", "certs own1.key own1.crt"):
        assert deployment.xmpp(host, line, **other).startswith("Success: "), line
    assert f"Listening on       : {first}:5223, {second}\n" in deployment.xmpp(host, "", **other)

    def opens(address, port):
        return host.run(sys.executable, "-c", f"import socket; socket.create_connection(('{address}', {port}), 5)").returncode == 0

    try:
        deployment.xmpp(host, "enable", **other)
        assert all(opens(address, port) for address in (first, second) for port in (5221, 5222, 5223))
        assert opens(first, 7222) and not opens(second, 7222), "nodes reach it at the first alone"
    finally:
        deployment.xmpp(host, "disable", **other)
    deployment.xmpp(host, f"listen {first}", **other)
    assert "also_at" not in (tmp_path / "node.toml").read_text()


def test_a_lone_node_gives_up_a_persistent_room_only_with_discard(deployment, tmp_path):
    host = deployment.hosts[0]
    other = {"XMPP_NODE": str(tmp_path)}
    for name in ("own1.key", "own1.crt"):
        shutil.copy(host.directory / name, tmp_path)
    lines = [f"domain {DOMAIN} --name xmpp9", "listen 127.0.3.1", "certs own1.key own1.crt", "enable", "room serve", "room create hall"]
    try:
        for line in [*lines, "disable", "cluster enable", "enable"]:
            deployment.xmpp(host, line, **other)
        done = deployment.try_xmpp(host, "cluster join 127.0.3.9", **other)
        assert done.returncode == 1 and "1 persistent room" in done.stderr and "--discard" in done.stderr, done
    finally:
        deployment.xmpp(host, "disable", **other)


def test_a_lone_node_that_is_not_taken_in_has_all_that_it_had(deployment, tmp_path):
    host = deployment.hosts[0]
    other = {"XMPP_NODE": str(tmp_path)}
    for name in ("own1.key", "own1.crt"):
        shutil.copy(host.directory / name, tmp_path)
    lines = [f"domain {DOMAIN} --name xmpp9", "listen 127.0.3.1", "certs own1.key own1.crt", "cluster enable"]
    try:
        for line in lines[:-1] + ["enable", "callbridge add cb9"]:
            deployment.xmpp(host, line, **other)
        deployment.xmpp(host, "user add juliet", "wherefore art thou", **other)
        for line in ("disable", lines[-1], "enable"):
            deployment.xmpp(host, line, **other)

        def has():
            status = json.loads(deployment.try_xmpp(host, "status -o json", **other).stdout)
            users, bridges = (deployment.xmpp(host, line, **other) for line in ("user list", "callbridge list --reveal"))
            assert "juliet" in users and "cb9" in bridges
            return status["id"], status["cluster_id"], users, bridges

        before = has()
        # Nobody is there.
        done = deployment.try_xmpp(host, "cluster join 127.0.3.9 --discard", **other)
        assert done.returncode != 0 and "127.0.3.9" in done.stderr and "standalone again" in done.stderr, done
        assert has() == before and not (tmp_path / "bridges.json").exists()
        # What it is for life.
        for line, words in [
            ("cluster initialize --id another", "ID cannot be changed"),
            (f"domain {DOMAIN} --name xmpp8", "cannot be renamed"),
        ]:
            done = deployment.try_xmpp(host, line, **other)
            assert done.returncode == 1 and words in done.stderr, (line, done)
        # A file that nobody understands does not hide the node that runs.
        file = tmp_path / "node.toml"
        text = file.read_text()
        file.write_text(text + "[")
        done = deployment.try_xmpp(host, "disable", **other)
        assert done.returncode != 0 and "is not valid TOML" in done.stderr, done
        file.write_text(text.replace('"xmpp9"', '"xmpp8"'))
        deployment.xmpp(host, "disable", **other)
        done = deployment.try_xmpp(host, "enable", **other)
        assert done.returncode == 1 and "cannot be renamed" in done.stderr, done
        file.write_text(text)
        deployment.xmpp(host, "enable", **other)
        assert has() == before
    finally:
        deployment.try_xmpp(host, "disable", **other)


def test_a_member_is_taken_out_and_joins_again(deployment):
    leader = wait_until(lambda: agree(deployment), "all agree")
    out = next(host for host in deployment.hosts if host.address != leader)
    old = deployment.status(out)["id"]
    deployment.become(out, "cluster remove")
    left = deployment.status(next(host for host in deployment.hosts if host.address == leader))["peers"]
    assert len(left) == 1 and old not in [peer["id"] for peer in left], left
    deployment.become(out, f"cluster join {leader}")
    wait_until(lambda: agree(deployment), "all agree, and list three")


def diagnosis(deployment, host):
    """What the doctor finds on a host, or from outside, but for a slow disk of this machine and bridges that earlier tests ended."""
    at = ["--domain", DOMAIN] if host is deployment.others else []
    line = ["-o", "json", "doctor", *at, "--dns", f"{deployment.others.address}:{DNS_PORT}"]
    done = host.run(binaries() / "xmpp", *line, "--trust", deployment.authority.certificate)
    return read(done, MACHINE | {"bridge_detached"}).findings


def test_a_certificate_that_the_others_were_not_given_is_found_and_mended_as_printed(deployment):
    leader = wait_until(lambda: agree(deployment), "all agree")
    for host in [*deployment.hosts, deployment.others]:
        assert diagnosis(deployment, host) == [], host.name
    renewed = next(host for host in deployment.hosts if host.address != leader)
    number = NAMES.index(renewed.name) + 1
    line = f"csr own{number} CN:{DOMAIN} subjectAltName:{renewed.name}.{DOMAIN} --force"
    assert renewed.run(binaries() / "pki", *line.split()).returncode == 0
    certificate = deployment.authority.sign((renewed.directory / f"own{number}.csr").read_bytes())
    (renewed.directory / f"own{number}.crt").write_bytes(certificate)
    deployment.become(renewed, "disable", "enable")

    def refused(host):
        def is_closed_port(finding):
            """A member without a quorum closes its ports for users."""
            return finding["code"] == "port_unreachable" and f" on {renewed.name}." in finding["what"]

        (finding,) = (it for it in diagnosis(deployment, host) if not is_closed_port(it))
        assert finding["object"] == f"node {renewed.name}" and "is not in " in finding["evidence"][0], finding
        return finding["fix"]

    for host in deployment.hosts:
        if host is not renewed:
            fix = wait_until(lambda: refused(host), "the refusal is told with its reason")
            bundle = Path(fix.split(" to ")[-1].split(";")[0])
            assert fix.startswith(f"on {host.name}: append the certificate of {renewed.name}"), fix
            assert bundle == host.directory / "cluster.cer" and "xmpp reload" in fix
    for host in deployment.hosts:
        with (host.directory / "cluster.cer").open("ab") as bundle:
            bundle.write(certificate)
        deployment.xmpp(host, "reload")
    wait_until(lambda: agree(deployment), "all agree, and list three")
    wait_until(lambda: diagnosis(deployment, renewed) == [], "nothing is wrong any more")


def test_other_forms_tell_the_same(deployment):
    host = deployment.hosts[0]
    status = deployment.status(host)
    assert f"cluster_id: {status['cluster_id']}" in deployment.xmpp(host, "-o yaml cluster status")
    wide = deployment.xmpp(host, "-o wide cluster status")
    assert all(f"Member             : {peer['name']} at " in wide for peer in status["peers"]), wide
    assert deployment.xmpp(host, "-o wide callbridge list").count("Generation : ") == len(BRIDGES)
    overview = json.loads(deployment.xmpp(host, "-o json"))
    assert overview["enabled"] and overview["clustered"] and overview["callbridges"] == len(BRIDGES), overview
    assert f"Domain             : {DOMAIN}\n" in deployment.xmpp(host, "")


@pytest.mark.skipif(shutil.which("systemd-analyze") is None, reason="systemd-analyze is not installed")
def test_the_unit_is_one_that_systemd_takes_and_shuts_in(tmp_path):
    template = Path(__file__).resolve().parents[3] / "deploy/systemd/xmpp-node@.service"
    text = template.read_text().replace("/usr/bin/xmpp-node", str(binaries() / "xmpp-node"))
    unit = tmp_path / "xmpp-node@var-lib-xmpp.service"
    unit.write_text(text)
    verified = subprocess.run(["systemd-analyze", "verify", "--man=no", unit], capture_output=True, text=True)
    assert verified.returncode == 0 and unit.name not in verified.stderr, verified
    shut = ["systemd-analyze", "security", "--offline=true", "--threshold=20", unit]
    assert subprocess.run(shut, capture_output=True).returncode == 0
