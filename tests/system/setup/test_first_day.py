"""What a cluster from `xmpp init` says about the steps that are left, and about refused requests."""

import json
import pty
import socket
import ssl
import subprocess
from urllib.parse import urlsplit

import test_invitations
from harness import CEILING, wait_until
from raw_client.blocking import Connection
from test_invitations import DOMAIN, Site
from web import ask, log_in

site = test_invitations.site
ENABLE = "<enable xmlns='urn:xmpp:push:0' jid='push.maker.test' node='n'/>"


def new_user(site: Site) -> Connection:
    site.do(1, "user", "add", "ann", given="a password\n")
    client = Connection(socket.create_connection(site.at(1, 5221), CEILING), DOMAIN, CEILING)
    client.secure(ssl.create_default_context(cafile=site.home(1) / "domain-ca.crt"))
    client.begin()
    client.scram("ann", "a password")
    client.bind()
    return client


def error_of(client: Connection, payload: str) -> str | None:
    """The text of the error for a request."""
    error = client.ask("set", payload).find("{*}error")
    return None if error is None else error.findtext("{*}text", "")


def fixes(site: Site) -> dict[str, str]:
    report = json.loads(site.run(1, "doctor", "--dns", "127.0.0.1:1", "-o", "json").stdout)
    return {it["code"]: it["fix"] for it in report["findings"]}


def test_refused_push_is_reported_with_a_fix_that_works(site: Site) -> None:
    made = site.do(1, "init", DOMAIN)
    phone = new_user(site)
    assert error_of(phone, ENABLE) is not None

    found = fixes(site)
    assert "`xmpp invite`" in found["few_members"]
    command = found["push_refused"].split("`")[1]
    (missing,) = site.do(1, "chat", "show")["missing"]
    assert "push.maker.test" in missing
    assert command in missing

    url = urlsplit(made["web_pages"])
    address = url.hostname, url.port
    cookie = log_in(address, "admin", made["web_password"])
    assert ask(address, "/status", headers={"cookie": cookie})[2].count("to do<") == 5

    site.do(1, *command.split()[1:])
    assert error_of(phone, ENABLE) is None
    assert site.do(1, "chat", "show")["missing"] == []
    assert "do not trust the certificate" in site.run(1, "chat", "show").stdout


def test_init_offers_push_without_stopping_a_script_in_a_terminal(site: Site) -> None:
    controller, terminal = pty.openpty()
    with open(controller, "rb") as screen, open(terminal, "rb"):
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), terminal)
        subprocess.run(site.line(1, "init", DOMAIN), **streams, timeout=6 * CEILING, check=True)
        wait_until(lambda: b"federation enable --mode push" in screen.readline(), "init names the command")

    site.do(2, "init", DOMAIN, "--push")
    assert not site.do(1, "status").get("federation")
    assert [it["mode"] for it in site.do(2, "status")["federation"]["names"]] == ["push"]


def test_a_user_is_told_why_a_password_is_refused_or_a_session_ends(site: Site) -> None:
    site.do(1, "init", DOMAIN)
    client = new_user(site)
    change = "<query xmlns='jabber:iq:register'><password>{}</password></query>"
    assert "at least 8 characters" in error_of(client, change.format("1234567"))
    assert error_of(client, change.format("12345678")) is None

    site.do(1, "user", "rename", "ann", "anna")
    assert "renamed" in client.take("{*}text").findtext("{*}text")
