"""Records the pictures of the README and the manual in docs/images. `make screenshots` runs it; the suite does not collect it."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from playwright.async_api import expect

import foreign
import web
from conftest import binaries
from test_invitations import Site, site  # noqa: F401
from test_journey import chart
from web_apps import say
from web_chat import DOMAIN, PASSWORD, Colleague, colleagues

IMAGES = Path(__file__).resolve().parents[3] / "docs/images"
PEOPLE = {"juliet": "Juliet Capulet", "romeo": "Romeo Montague", "mercutio": "Mercutio Escalus", "rosaline": "Rosaline Capulet"}
ROOMS = ["General", "Operations", "Sales"]


def found_company(site: Site) -> None:  # noqa: F811
    made = site.do(1, "init", DOMAIN, "--upload-url", "https://{}:{}".format(*site.at(2, 5443)))
    for member in (2, 3):
        site.do(member, "join", made["invitation"])
    site.do(1, "chat", "set", "--with", "web-client", "--organization", "Capulet & Co")
    site.do(1, "web", "passwd", web.NAME, given=web.PASSWORD)

    for room in ROOMS:
        site.do(1, "room", "add", room.lower(), "--private", "--title", room)
    site.do(1, "group", "add", "Colleagues", "--everyone", *(f"--room={room.lower()}" for room in ROOMS))
    for user, name in PEOPLE.items():
        site.do(1, "user", "add", user, given=PASSWORD)
        site.do(1, "user", "set", user, "--display-name", name)

    recipient = site.run(2, "backup", "key", site.directory / "backup.key").stdout.strip()
    site.do(2, "backup", site.directory / "first.backup", "--recipient", recipient)


@contextmanager
def bridge(site: Site, name: str, member: int) -> Iterator[None]:  # noqa: F811
    secret = site.directory / f"{name}.secret"
    secret.write_text(f"dummy-secret-of-the-bridge-{name}-in-the-pictures")
    site.do(1, "callbridge", "add", name, "--secret-file", secret)
    options = ["--name", name, "--domain", DOMAIN, "--secret-file", secret, "--ca", site.home(1) / "domain-ca.crt"]
    with subprocess.Popen([binaries() / "callbridge", *options, "--server", "{}:{}".format(*site.at(member, 5223))]) as process:
        try:
            yield
        finally:
            process.terminate()


async def talk(site: Site, juliet: Colleague, romeo: Colleague) -> None:  # noqa: F811
    await romeo.open_chat("Operations")
    await romeo.says("The backup has finished.")
    say(site, "rosaline", f"juliet@{DOMAIN}", "Lunch at twelve?")
    for person in (juliet, romeo):
        await person.open_chat("General")

    await juliet.says("Welcome to the team, Romeo!")
    await romeo.says("Thank you. Here are the figures for this half-year.")
    await romeo.attach("figures.png", chart(site.directory / "figures.png").read_bytes(), "image/png")
    await expect(juliet.log.get_by_role("img", name="figures.png")).to_have_js_property("naturalWidth", 240)
    await juliet.use("Here are the figures", "Reply")
    await juliet.says("They look good. How did you get them?")
    await romeo.write("@juliet with one query:\n```sql\nSELECT month, sum(total) FROM orders GROUP BY month;\n```")
    await romeo.react("Welcome", "🎉")
    await expect(juliet.log.get_by_role("button", name="🎉 1")).to_be_visible()
    await juliet.page.mouse.move(0, 0)


@pytest.mark.ceiling(280)
async def test_record_the_pictures(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:  # noqa: F811
    monkeypatch.setenv("XMPP_WEB_CLIENT_DIR", str(foreign.web_client()))
    found_company(site)

    host, port = site.at(2, 5443)
    resolver = f"{web.LOOPBACK_ONLY}, EXCLUDE {host}"

    with bridge(site, "cb1", 2), bridge(site, "cb2", 3):
        async with colleagues(site, f"https://{host}:{port}") as colleague, web.browser(site, resolver) as visit:
            juliet, romeo = [await colleague(name, size={"width": 1100, "height": 700}) for name in ("juliet", "romeo")]
            await talk(site, juliet, romeo)
            await juliet.page.screenshot(path=IMAGES / "web-client.png")

            admin = await visit("https://{}:{}".format(*site.at(2, 8445)), {"width": 1200, "height": 760})
            await admin.log_in()
            await admin.live()
            await admin.page.screenshot(path=IMAGES / "status.png")

            site.do(1, "disable")
            await romeo.write("The leader is down, and we are still talking.")
            await juliet.sees("still talking")
            await expect(admin.page.locator("main")).to_contain_text("is the leader. 2 of 3 members are reachable")
            await admin.page.screenshot(path=IMAGES / "status-failover.png", clip={"x": 0, "y": 0, "width": 1200, "height": 344})
            await admin.to("/users")
            await admin.page.screenshot(path=IMAGES / "users.png", clip={"x": 0, "y": 0, "width": 1200, "height": 520})
