"""A stanza on which `apply` panics or hangs (docs/how-to/poison-entry.md). Only builds with debug assertions have that fault."""

import re
import struct
import subprocess
from pathlib import Path
from types import SimpleNamespace

import pytest

from harness import CEILING, Stream, eventually
from test_invitations import DOMAIN, Site, site

__all__ = ["site"]

PASSWORD, PRIVATE = "correct horse battery", "private words"


@pytest.fixture(autouse=True)
def faults(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("XMPP_TEST_POISON", "1")
    monkeypatch.setenv("XMPP_NODE_APPLY_TIMEOUT", "3")


def found(site: Site, **environment_of_first: str) -> None:
    with pytest.MonkeyPatch.context() as patch:
        for name, value in environment_of_first.items():
            patch.setenv(name, value)
        invitation = site.do(1, "init", DOMAIN)["invitation"]
    for n in (2, 3):
        site.do(n, "join", invitation)
    site.do(1, "user", "import", "-", given=f"eve:{PASSWORD}\nbob:{PASSWORD}\n")


async def log_in(site: Site, n: int, name: str) -> Stream:
    server = SimpleNamespace(ca=site.home(1) / "domain-ca.crt", domain=DOMAIN, client_direct=site.at(n, 5221))
    return await Stream.user(server, name, PASSWORD)


async def poison(site: Site, fault: str, nodes: tuple[int, ...]) -> tuple[int, str, str]:
    """Sends the fault between two messages. Returns a member that has halted, the step, and its report."""
    eve = await log_in(site, nodes[0], "eve")
    texts = ("before", f"{PRIVATE} poison:{fault}", "after")
    eve.send("".join(f"<message type='chat' to='bob@{DOMAIN}'><body>{it}</body></message>" for it in texts))
    await eve.drain()
    n = await eventually(lambda: next((n for n in nodes if (site.home(n) / "state/halted.json").exists()), 0), "a halt", 3 * CEILING)
    report = site.run(n, "status").stderr
    assert f"(a stanza from eve@{DOMAIN})" in report
    return n, re.search(r"xmpp cluster skip (\d+\.\d+)", report)[1], report


async def inbox(site: Site, n: int) -> list[str]:
    bob = await log_in(site, n, "bob")
    bob.send("<presence/>")
    return [it.findtext("{*}body") for it in await bob.fence(bob.jid, DOMAIN) if it.tag.endswith("}message")]


async def agree(site: Site) -> None:
    def equal() -> bool:
        statuses = [site.do(n, "status") for n in (1, 2, 3)]
        return all(it["ready"]["ok"] for it in statuses) and len({it["digest"] for it in statuses}) == 1

    await eventually(equal, "all members are ready and have the same state", 6 * CEILING)


async def test_one_command_lets_all_members_continue_without_the_stanza(site: Site) -> None:
    found(site)
    assert "is not halted" in site.refused(1, "cluster", "skip", "1.1")
    n, step, report = await poison(site, "hang", (1, 2, 3))
    assert "did not return within 3s" in report
    assert f"Fix: xmpp cluster skip {step}" in site.refused(n, "cluster", "skip", "1.1")
    site.do(n, "cluster", "skip", step)
    await agree(site)

    site.do(3, "disable")
    n, step, report = await poison(site, "panic", (1, 2))
    assert "panicked at crates/replication/src/poison/injection.rs" in report
    site.do(n, "cluster", "skip", step)
    site.run(3, "enable")
    await agree(site)
    assert await inbox(site, 3) == ["before", "after"] * 2
    ledger = site.do(3, "status")["ledger"]
    assert (ledger["bounced"], ledger["unaccounted"]) == (2, 0)
    logs = "".join(it.read_text() for it in site.directory.glob("*/log/*"))
    assert f"step {step} of the log" in logs and PRIVATE not in logs


async def test_rescue_and_recover_get_past_the_stanza(site: Site) -> None:
    library, machine = site.directory / "machine.so", site.directory / "machine"
    subprocess.run(["cc", "-O1", "-shared", "-fPIC", "-o", library, Path(__file__).parents[1] / "support/machine.c"], check=True)
    machine.write_bytes(bytes(16))
    found(site, LD_PRELOAD=str(library), MACHINE=str(machine))
    # With a slow disk, the leader applies the stanza before it has written it.
    with machine.open("r+b") as file:
        file.write(struct.pack("qq", 0, 100))
    n, step, _ = await poison(site, "panic", (1, 2, 3))
    for other in {1, 2, 3} - {n}:
        site.do(other, "disable")
    record = site.home(n) / "state/halted.json"
    await eventually(lambda: "no_majority" in record.read_text(), "the member is alone")
    assert "--force" in site.refused(n, "cluster", "skip", step)

    # Without the record, the command meets the panic by itself.
    aside = record.rename(site.directory / "record")
    rescued = site.run(n, "rescue", site.directory / "rescued")
    assert f"Skipped: step {step} " in rescued.stdout and PRIVATE not in rescued.stderr
    assert re.findall("<body>(before|after)<", (site.directory / "rescued").read_text()) == ["before", "after"]
    aside.rename(record)

    site.do(n, "cluster", "skip", step, "--force")
    site.do(n, "cluster", "recover", "--yes")
    assert await inbox(site, n) == ["before", "after"]


async def test_a_stanza_that_other_members_have_applied_is_not_skipped(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    def restart() -> None:
        site.do(3, "disable")
        site.do(3, "enable")

    monkeypatch.delenv("XMPP_TEST_POISON")
    found(site)
    with monkeypatch.context() as faulty:
        faulty.setenv("XMPP_TEST_POISON", "1")
        restart()
    _, step, _ = await poison(site, "panic", (1, 3))
    assert "would make the members' states diverge" in site.refused(3, "cluster", "skip", step, "--force")
    restart()
    await agree(site)
    assert len(await inbox(site, 3)) == 3
