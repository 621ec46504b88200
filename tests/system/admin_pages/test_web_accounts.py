"""The accounts of the web pages belong to the cluster (docs/reference/web.md)."""

import asyncio
import tomllib
from collections.abc import Callable

from harness import Harness, contents, eventually
from test_invitations import DOMAIN, Site, site
from web import PASSWORD, ask, log_in

__all__ = ["site"]


def pages(site: Site, n: int) -> tuple[str, int]:
    host, port = tomllib.loads((site.home(n) / "node.toml").read_text())["web"]["listen"].split(":")
    return host, int(port)


def is_valid(address: tuple[str, int], cookie: str) -> bool:
    return ask(address, "/status", headers={"cookie": cookie})[0] == 200


def wait(condition: Callable[[], object], what: str) -> None:
    asyncio.run(eventually(condition, what))


def test_changes_reach_every_member_also_one_that_was_down_and_a_restored_cluster(site: Site) -> None:
    def accounts(n: int, *options: object) -> dict[str, tuple[str, bool]]:
        return {it["name"]: (it["role"], it["replicated"]) for it in site.do(n, "web", "list", *options)}

    made = site.do(1, "init", DOMAIN)
    files = {n: site.home(n) / "state/web-passwords" for n in (1, 2, 3)}
    site.do(1, "web", "passwd", "old", "--file", files[1], given=PASSWORD)
    for n in (2, 3):
        site.do(n, "join", made["invitation"])
    assert site.do(2, "web", "passwd", "ann", given=PASSWORD)["replicated"]
    assert accounts(3) == {"admin": ("admin", True), "ann": ("read-only", True), "old": ("read-only", False)}
    of_ann, of_old = log_in(pages(site, 3), "ann"), log_in(pages(site, 2), "old")
    site.do(1, "web", "role", "ann", "admin")
    wait(lambda: not is_valid(pages(site, 3), of_ann), "another role ends the session")
    assert is_valid(pages(site, 2), of_old)

    site.do(3, "disable")
    said = site.run(3, "web", "passwd", "admin", given=PASSWORD).stdout
    assert "this change applies only to this node, because the node does not answer" in said
    assert "--force" in site.refused(1, "web", "remove", "odl")
    assert site.do(1, "web", "remove", "old")["replicated"]
    wait(lambda: not is_valid(pages(site, 2), of_old), "the removal ends the session")
    site.do(3, "enable")
    wait(lambda: "old" not in accounts(3, "--file", files[3]), "the removal reaches the file")
    assert ask(pages(site, 3), "/login", "POST", {"name": "old", "password": PASSWORD})[0] == 401
    log_in(pages(site, 3), "admin")
    assert accounts(3) == {"admin": ("admin", False), "ann": ("admin", True)}

    digest = files[1].read_bytes().split(b"$")[-1][:43]
    assert [path for path, content in contents(site.home(1)).items() if digest in content] == [files[1]]
    key, backup = site.directory / "key", site.directory / "backup"
    site.do(1, "backup", backup, "--recipient", site.do(1, "backup", "key", key)["recipient"])
    site.do(4, "init", DOMAIN, "--for-restore")
    site.do(4, "restore", backup, "--identity", key)
    assert accounts(4) == {"admin": ("admin", True), "ann": ("admin", True)}
    log_in(pages(site, 4), "admin", made["web_password"])


async def test_changes_take_effect_although_the_file_cannot_be_written(harness: Harness) -> None:
    async with harness.node(web=True) as node:
        (node.directory / "data/web-passwords").mkdir()
        node.xmpp("web", "passwd", "ann", given=PASSWORD)
        address = ("127.0.0.1", harness.port + 5)
        cookie = log_in(address, "ann")
        node.xmpp("web", "remove", "ann")
        assert not is_valid(address, cookie)
