"""The steps of docs/how-to/floating-address.md, the mistakes on the way, and what the doctor says about each."""

import json
import subprocess
from collections.abc import Iterator

import pytest

from conftest import binaries
from floating import Floating
from internet import Internet
from sites import CLIENTS, Ours
from waiting import wait_until

pytestmark = pytest.mark.judge("keepalived")

PEER_PORT = 7222


@pytest.fixture(params=[False, pytest.param(True, marks=pytest.mark.slow)], ids=["IPv4", "IPv6"])
def ours(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Ours]:
    with Internet.closed(tmp_path_factory.mktemp("net"), ipv6=request.param) as internet:
        yield Ours(internet, binaries(), "ours.test")


def says(ours: Ours, *codes: str) -> None:
    def found() -> bool:
        findings = json.loads(ours.run("-o", "json", "doctor").stdout)["findings"]
        assert (told := {it["code"] for it in findings if it["code"].startswith("floating_")}) == set(codes), told
        return True

    wait_until(found, f"the doctor finds {codes}")


def refusal(done: subprocess.CompletedProcess) -> str:
    assert (done.returncode, done.stdout) == (2, ""), done
    return done.stderr


def test_an_address_is_set_up_moves_and_is_removed(ours: Ours) -> None:
    floating, (first, *others) = Floating(ours), ours.hosts
    says(ours, "floating_missing")

    before = (first.directory / "node.toml").read_text()
    assert "own address" in refusal(ours.run("cluster", "keepalived", first.address))
    assert f"the member {others[0].name}" in refusal(ours.run("cluster", "keepalived", others[0].address))
    assert "no interface lo" in refusal(ours.run("cluster", "keepalived", floating.address, "--interface", "lo"))
    if ":" not in floating.address:
        assert "a router" in refusal(ours.run("cluster", "keepalived", ours.internet.hub.address))
    assert "--interface" in refusal(ours.run("cluster", "keepalived", "198.51.100.1"))
    assert "no interface b" in refusal(ours.run("cluster", "keepalived", floating.address, "--interface", "b"))
    assert "no valid floating address" in refusal(ours.run("cluster", "keepalived"))
    assert (first.directory / "node.toml").read_text() == before

    # A node that was not restarted must not get the address.
    assert "restart the node" in ours.run("cluster", "keepalived", floating.address).stderr
    assert ours.run("cluster", "keepalived", "--check", floating.address).returncode == 1
    floating.configure(first)
    assert ours.text("cluster", "keepalived") == (first.directory / "keepalived.conf").read_text()
    says(ours, "floating_incomplete", "floating_unchecked", "floating_unheld", "floating_unpublished")

    for host in others:
        floating.configure(host)
    for host in ours.hosts:
        floating.start_keepalived(host)
    holder = floating.settle()
    says(ours, "floating_unpublished")
    assert f"{floating.address}, held by {holder.name}" in ours.text("status")

    ours.publish()
    says(ours)
    assert [line.split()[-1] for line in ours.zone() if line.startswith(("chat.", "floating."))] == [floating.address] * 2
    assert ours.internet.listens(floating, CLIENTS) and ours.internet.listens(floating, 5443)

    assert json.loads(ours.run("-o", "json", "doctor").stdout)["looked_at"]["nodes_asked"] == 3
    assert ours.xmpp("listen", "a", on=holder)["address"] == holder.address

    # After a short outage, the neighbours must learn which of two holders has stayed.
    with ours.internet.cut([holder]):
        wait_until(lambda: any(floating.holds(it) for it in ours.hosts if it is not holder), "another host takes over")
    holder = floating.settle()
    link = holder.run("ip", "-json", "link", "show", "a").stdout
    neighbour = ["ip", "neighbour", "show", floating.address]
    wait_until(lambda: json.loads(link)[0]["address"] in ours.internet.hub.run(*neighbour).stdout, "the holder announces itself")

    # An election does not move the address. The loss of the majority does, but its return does not.
    leader = ours.xmpp("status")["leader"]["name"]
    ours.text("cluster", "transfer-leader", "--to", next(it.name for it in ours.hosts if it.name != leader))
    assert floating.settle() is holder
    with ours.internet.cut([holder], [PEER_PORT]):
        wait_until(lambda: floating.holder() is not holder, "the address leaves the minority")
        successor = floating.holder()
        assert ours.internet.listens(floating, CLIENTS)
    assert floating.settle() is successor

    ours.internet.ip(holder, f"address add {floating.address} dev a")
    says(ours, "floating_conflict")
    ours.internet.ip(holder, f"address del {floating.address}/{128 if ':' in floating.address else 32} dev a")

    for host in ours.hosts:
        ours.text("cluster", "keepalived", "--remove", on=host)
        ours.restart(host)
    wait_until(lambda: not any(map(floating.holds, ours.hosts)), "keepalived takes the address away")
    wait_until(lambda: not any("floating" in line for line in ours.zone()), "the records lead to the members again")
