"""Three people work in the web client for three days, on three nodes behind nginx. Their browsers are closed at night."""

import os
import re
import signal
from collections.abc import Iterator
from contextlib import contextmanager, nullcontext

import pytest
from playwright.async_api import expect

import directories
import foreign
from harness import Authority
from test_invitations import Site
from test_proxies import PAGE, nginx_with
from test_web_login import sign_on, using_ldap, using_openid
from web_apps import end_sessions
from web_chat import DOMAIN, NAMES, PASSWORD, Colleague, colleagues, found_company

MARKUP = "<img src=x onerror=alert(1)>"


@contextmanager
def behind_nginx(site: Site, port: int) -> Iterator[str]:
    """Starts the nodes, and nginx with the settings of the manual. Yields its URL."""
    base = f"https://127.0.0.1:{port}"
    made = site.do(1, "init", DOMAIN, "--upload-url", base)
    for n in 2, 3:
        site.do(n, "join", made["invitation"])

    certificate, key = Authority(site.directory, "web-ca").issue("web", "IP:127.0.0.1")
    actual = {f"xmpp{n}.{DOMAIN}:5443": "{}:{}".format(*site.at(n, 5443)) for n in (1, 2, 3)}
    actual |= {"/etc/ssl/xmpp-ca.crt": made["ca_file"], "/etc/ssl/web.crt": certificate, "/etc/ssl/web.key": key}
    (settings,) = re.findall("```nginx\n(.*?)```", PAGE.read_text(), re.DOTALL)
    for example, value in (actual | {"listen 443": f"listen 127.0.0.1:{port}"}).items():
        settings = settings.replace(example, str(value))

    # A worker would outlive its killed master, and under root could not write to this directory.
    command = [*nginx_with(settings, site.directory), "-g", "master_process off;"]
    proxy = directories.Program(command, site.directory / "nginx.log", port)
    try:
        yield base
    finally:
        proxy.kill()


@pytest.fixture
def site(tmp_path_factory: pytest.TempPathFactory, port_offset: int, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    monkeypatch.setenv("PATH", f"{os.environ['PATH']}:/usr/sbin")
    foreign.need("nginx")
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client()))
    site = Site(tmp_path_factory.mktemp("days"), port_offset)
    yield site
    site.stop()


async def arrive(*staff: Colleague) -> None:
    """Nobody has to log in again."""
    for one in staff:
        await one.open("/")
        await one.is_in()


async def first_day(ann: Colleague, bob: Colleague, cyd: Colleague) -> None:
    await ann.create_room("Sales")
    await ann.write(f"The budget is {MARKUP}")
    await ann.invite(NAMES["bob"])
    await bob.open_chat("Sales")
    await bob.sees(MARKUP)

    await cyd.create_room("Lunch", is_private=False)
    await cyd.says("Soup today")
    await ann.join_room("Lunch")
    await ann.sees("Soup today")
    await ann.open_chat("General")

    # The cluster still keeps her session when these messages arrive.
    await ann.close()
    await bob.says("@ann please sign")
    await bob.says("It is urgent")
    await cyd.open_chat(NAMES["ann"])
    await cyd.write("Call me tomorrow")
    await cyd.open_chat("General")
    await cyd.says("Good night")
    await bob.close()
    await cyd.close()


async def second_day(site: Site, ann: Colleague, bob: Colleague) -> int:
    """Returns a node that is still running."""
    await arrive(ann)
    for title in "Sales", NAMES["cyd"]:
        await ann.has_unread(title, 1)
    await ann.has_read("Lunch")
    for title, text in (NAMES["cyd"], "Call me tomorrow"), ("Sales", "please sign"):
        await ann.open_chat(title)
        await ann.sees(text)

    await arrive(bob)
    await bob.open_chat("Sales")
    (node,) = (int(it["node"][-1]) for it in site.do(1, "user", "show", "ann")["devices"] if it.get("node"))
    os.kill(int((site.home(node) / "state/lock").read_text()), signal.SIGKILL)
    await bob.write("Written during the failure")
    await ann.sees("Written during the failure")
    await ann.write("Signed")
    for one in ann, bob:
        await one.shows(f"The budget is {MARKUP}", "@ann please sign", "It is urgent", "Written during the failure", "Signed")

    await bob.invite(NAMES["cyd"])
    await ann.open_chat("General")
    await ann.close()
    await bob.close()
    return node % 3 + 1


async def third_day(site: Site, node: int, ann: Colleague, bob: Colleague, cyd: Colleague) -> None:
    await arrive(cyd)
    # A search covers the rooms that the page has listed.
    await expect(cyd.entry("Lunch")).to_be_visible()
    await (await cyd.search("soup")).click()
    await cyd.is_at("Lunch")
    await cyd.says("Salad today")
    await cyd.open_chat("Sales")

    # The others are absent, so the page knows them only from the archive and the list of members.
    await expect(cyd.message(MARKUP)).to_contain_text(NAMES["ann"])
    await cyd.press("Details")
    await expect(cyd.member("")).to_contain_text([NAMES[it] for it in ("cyd", "ann", "bob")])

    await arrive(ann, bob)
    await ann.has_unread("Lunch")
    for title in "Sales", NAMES["cyd"]:
        await ann.has_read(title)

    await bob.log_out()
    assert "please sign" not in await bob.stored()
    site.do(node, "user", "lock-out", "cyd", "--yes", given="a-replacement")
    for one in bob, cyd:
        await expect(one.page.get_by_text("Forgot your password?")).to_be_visible()


@pytest.mark.ceiling(600)
@pytest.mark.parametrize("login", ["password", *(pytest.param(it, marks=pytest.mark.slow) for it in ("ldap", "openid"))])
async def test_three_days(site: Site, free_ports: int, login: str) -> None:
    with behind_nginx(site, free_ports) as base:
        found_company(site)
        directory = {"ldap": using_ldap(site, free_ports + 10), "openid": using_openid(site, free_ports + 10, base)}

        with directory.get(login, nullcontext()):
            async with colleagues(site, base) as colleague:
                ann, bob, cyd = [await colleague(it, log_in=False) for it in NAMES]
                for one in ann, bob, cyd:
                    password = directories.password(one.name) if login == "ldap" else PASSWORD
                    await (sign_on(one) if login == "openid" else one.log_in(password=password))
                    assert password not in await one.stored()

                await first_day(ann, bob, cyd)
                node = await second_day(site, ann, bob)
                # This saves the ten minutes after which the sessions of closed browsers expire, and all rooms are empty.
                for user in NAMES:
                    end_sessions(site, user, node)
                await third_day(site, node, ann, bob, cyd)
