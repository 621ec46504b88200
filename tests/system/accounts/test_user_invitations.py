"""Invitations and password resets (docs/how-to/invitations.md). Each link is created at one node, and used at another."""

import asyncio
import json
from urllib.parse import urlencode

import pytest
from playwright.async_api import expect

from admin_api import call
from clients import Client
from harness import CEILING, Cluster, Harness, Node, Stream, contents, eventually
from raw_client.protocol import STANZA_ERRORS, condition_of
from test_web_admin import follow, send
from uploads import PASSWORD, Web
from web import LOOPBACK_ONLY, PHONE, browser, of_node
from web import PASSWORD as WEB_PASSWORD

PARS = "urn:xmpp:pars:0"


def token_of(uri: str) -> str:
    return uri.split("preauth=")[1].split(";")[0]


async def ask(stream: Stream, payload: str) -> str:
    """The condition of the error for a request before the login, or `result`."""
    stream.send(f"<iq type='set' id='r'>{payload}</iq>")
    error = (await stream.next()).find("{*}error")
    return "result" if error is None else condition_of(error, STANZA_ERRORS)


async def presented(node: Node, token: str, expected: str = "result") -> Stream:
    stream = await Stream.dial(node)
    await stream.begin()
    assert await ask(stream, f"<preauth xmlns='{PARS}' token='{token}'/>") == expected
    return stream


async def register(stream: Stream, name: str, password: str = PASSWORD) -> str:
    return await ask(stream, f"<query xmlns='jabber:iq:register'><username>{name}</username><password>{password}</password></query>")


def assert_not_stored(cluster: Cluster, *secrets: str) -> None:
    """No log and no data file of any node has them."""
    files = contents(*(node.directory for node in cluster.nodes))
    assert any(it.name == "node.log" for it in files)
    for file, content in files.items():
        assert not [it for it in secrets if it.encode() in content], file


async def test_a_token_works_once_when_three_nodes_race(cluster: Cluster) -> None:
    first = cluster.nodes[0]
    cluster.user("taken", PASSWORD)
    token = token_of(first.xmpp("user", "invite")["uri"])
    assert await register(await presented(first, "wrong", "item-not-found"), "eve") == "not-allowed"
    streams = [await presented(node, token) for node in cluster.nodes]
    for name, password, condition in [("taken", "x", "conflict"), ("a b", "x", "not-acceptable"), ("eve", "", "not-acceptable")]:
        assert await register(streams[1], name, password) == condition
    assert await register(streams[1], "eve", "1234567") == "not-acceptable"
    assert await register(streams[1], "Admin") == "conflict"
    outcomes = await asyncio.gather(*(register(it, f"racer{at}", "my own choice") for at, it in enumerate(streams)))
    assert sorted(outcomes) == ["item-not-found", "item-not-found", "result"]
    winner = outcomes.index("result")
    assert [it["name"] for it in call(first, "list_users") if it["name"].startswith("racer")] == [f"racer{winner}"]
    assert (await streams[winner].scram(f"racer{winner}", "my own choice")).tag.endswith("}success")
    assert_not_stored(cluster, token, "my own choice")


async def test_a_reset_ends_the_sessions_and_a_revoked_link_does_nothing(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    ann = cluster.user("ann", PASSWORD)
    phone = await Stream.user(third, ann, PASSWORD)
    revoked = first.xmpp("user", "reset-password", "ann")
    assert [(it["id"], it["kind"]) for it in second.xmpp("user", "invitation", "list", "ann")["invitations"]] == [(revoked["id"], "reset")]
    assert second.xmpp("user", "invitation", "revoke", revoked["uri"])["id"] == revoked["id"]
    await presented(third, token_of(revoked["uri"]), "item-not-found")

    printed = first.printed("user reset-password ann")
    assert "\u2588" in printed
    token = token_of(printed.split("Link for apps: ")[1].split()[0])
    stream = await presented(second, token)
    assert [await register(stream, name, "a new one") for name in ("bob", "Ann")] == ["not-acceptable", "result"]
    await phone.error()
    with pytest.raises(AssertionError, match="not-authorized"):
        await Stream.user(third, ann, PASSWORD)
    await Stream.user(third, ann, "a new one")
    assert f'a user has reset its password user="{ann}"' in cluster.logs()
    assert_not_stored(cluster, token, token_of(revoked["uri"]))


async def test_a_link_can_be_revoked_while_its_creator_is_disabled(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    stream = await Stream.user(node, cluster.user("paused", PASSWORD), PASSWORD)
    command = "<command xmlns='http://jabber.org/protocol/commands' node='urn:xmpp:invite#invite'/>"
    stream.send(f"<iq type='set' id='i' to='{cluster.domain}'>{command}</iq>")
    uri = (await stream.next()).findtext(".//{*}field[@var='uri']/{*}value")
    await presented(node, token_of(uri), "not-allowed")
    call(node, "disable_user", name="paused")
    assert node.xmpp("user", "invitation", "remove", uri)["kind"] == "contact"
    call(node, "enable_user", name="paused")
    await presented(node, token_of(uri), "item-not-found")


async def test_guesses_are_throttled_and_a_directory_refuses_links(harness: Harness) -> None:
    async with harness.node() as node:
        link = node.xmpp("user", "invite")
        stream = await Stream.dial(node)
        await stream.begin()
        # The limit for one address is 100 failures, and one is forgotten every second.
        for guess in range(400):
            if await ask(stream, f"<preauth xmlns='{PARS}' token='{guess}'/>") == "resource-constraint":
                break
        assert 100 <= guess < 399

        hook = {"hook": {"url": f"http://127.0.0.1:{harness.port + 7}/", "secret": "x" * 32}}
        call(node, "put_domain", domain={"name": "staff.test", "directory": hook})
        for arguments, error in [("--domain staff.test", "uses a directory"), ("--domain no.test", "no.test"), ("a/b", "name:")]:
            with pytest.raises(ValueError, match=error):
                node.printed(f"user invite {arguments}")
        assert link["id"] in node.printed("user invitation list") and "uri" not in json.dumps(call(node, "list_user_invitations"))


@pytest.mark.judge("slixmpp")
async def test_a_user_invites_a_friend_who_registers_and_is_a_contact(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    host = Client(cluster, cluster.user("host", PASSWORD), PASSWORD, first)
    host.register_plugin("xep_0050")
    await host.start()
    second.xmpp("user", "invitation", "set", "--inviter", host.boundjid.bare)
    commands = await host.plugin["xep_0050"].get_commands(cluster.domain)
    assert {it[1] for it in commands["disco_items"]["items"]} == {"urn:xmpp:invite#invite", "urn:xmpp:invite#create-account"}
    answer = await host.plugin["xep_0050"].send_command(cluster.domain, "urn:xmpp:invite#invite")
    assert answer["command"]["status"] == "completed"
    uri = answer["command"]["form"].get_values()["uri"]
    assert uri == f"xmpp:{host.boundjid.bare}?roster;preauth={token_of(uri)};ibr=y"

    # This request is not addressed to the inviter, so the token stays valid.
    host.send_raw(f"<presence to='nobody@{cluster.domain}' type='subscribe'><preauth xmlns='{PARS}' token='{token_of(uri)}'/></presence>")
    await host.plugin["xep_0050"].get_commands(cluster.domain)

    friend = Client(cluster, f"friend@{cluster.domain}", PASSWORD, third)
    friend.register_plugin("xep_0077")

    async def on_register(_: object) -> None:
        request = friend.make_iq_set(ito=cluster.domain)
        request["register"]["username"], request["register"]["password"] = "friend", PASSWORD
        await request.send()

    async def get_registration() -> object:
        # slixmpp has no plugin for XEP-0445, and would hold this request back until after the login.
        friend.send_raw(f"<iq type='set' id='token'><preauth xmlns='{PARS}' token='{token_of(uri)}'/></iq>")
        return await get_form()

    plugin = friend.plugin["xep_0077"]
    get_form, plugin.get_registration = plugin.get_registration, get_registration
    friend.add_event_handler("register", on_register)
    await friend.start()
    assert friend.client_roster[host.boundjid.bare]["subscription"] == "both"
    await eventually(lambda: host.client_roster[friend.boundjid.bare].resources, "the inviter sees the friend")
    await asyncio.wait_for(asyncio.gather(host.end(), friend.end()), CEILING)
    assert_not_stored(cluster, token_of(uri))


@pytest.mark.judge("Chromium")
async def test_a_link_from_the_web_pages_leads_to_a_landing_page(cluster: Cluster) -> None:
    first, second, third = cluster.nodes
    base = "https://%s:%d" % second.websocket
    first.xmpp("user", "invitation", "set", "--url", base + "/")
    cluster.user("occupied", PASSWORD)
    async with browser(cluster, LOOPBACK_ONLY) as visit:
        admin = await visit(of_node(cluster, first, name="boss", role="admin"), PHONE, scripts=False)
        page = await admin.log_in("boss")
        await follow(page, "Users")
        await follow(page, "Invite a user")
        await send(page, "Create the link")
        url, uri = [await page.get_by_label(it, exact=True).input_value() for it in ("Link to send", "Link for apps")]
        assert url == f"{base}/invite/{token_of(uri)}"
        await expect(page.get_by_role("img", name="QR code")).to_be_visible()
        await admin.shot("invitation")
        copier = await visit(admin.base, PHONE)
        await copier.page.context.grant_permissions(["clipboard-read", "clipboard-write"])
        # The login leads to the page that was requested.
        await copier.to("/users/invite")
        await send(copier.page, "Log in", {"Name": "boss", "Password": WEB_PASSWORD})
        await send(copier.page, "Create the link")
        await copier.page.get_by_role("button", name="Copy").first.click()
        await expect(copier.page.get_by_role("button", name="Copied")).to_be_visible()
        copied = await copier.page.evaluate("navigator.clipboard.readText()")
        assert copied == await copier.page.get_by_label("Link to send").input_value()
        await copier.fits()
        await copier.shot("invitation-copied")

        guest = await visit(base, PHONE)
        landing = await guest.to(url.removeprefix(base))
        await expect(landing.get_by_role("link", name="Open in the app")).to_have_attribute("href", uri)
        await guest.fits()
        await guest.accessible()
        await guest.shot("landing-page")
        for name, again, fault in [("newcomer", "another one", "do not match"), ("occupied", PASSWORD, "already taken")]:
            await send(landing, "Create the account", {"User name": name, "Password": PASSWORD, "Confirm password": again})
            await expect(landing.get_by_role("alert")).to_contain_text(fault)
        await send(landing, "Create the account", {"User name": "Newcomer", "Password": PASSWORD, "Confirm password": PASSWORD})
        await expect(landing.get_by_role("status")).to_contain_text(f"newcomer@{cluster.domain}")
        await Stream.user(third, "newcomer", PASSWORD)
        web = Web(cluster)
        assert (await web.ask("GET", url)).status == 404

        async def reset_link() -> str:
            await admin.to("/user?name=newcomer")
            await follow(page, "Reset the password by link")
            await send(page, "Create the link")
            return await page.get_by_label("Link to send").input_value()

        form = urlencode({"name": "newcomer", "password": "8 second", "again": "8 second"}).encode()
        revoked = await reset_link()
        for typed, status, fault in [("1234567", 400, b"at least 8 characters"), ("x" * 8200, 413, b"too large")]:
            bad = urlencode({"name": "newcomer", "password": typed, "again": typed}).encode()
            answer = await web.ask("POST", revoked, third.websocket, bad, Content_Type="application/x-www-form-urlencoded")
            assert answer.status == status and fault in answer.body
        await admin.to("/users/invitations?text=newcomer")
        await page.get_by_role("link", name="Revoke").click()
        await send(page, "Revoke the invitation")
        await expect(page.get_by_role("status")).to_have_text("The invitation was revoked.")
        for link, status in [(revoked, 404), (valid := await reset_link(), 200), (valid, 404)]:
            assert (await web.ask("POST", link, third.websocket, form, Content_Type="application/x-www-form-urlencoded")).status == status
        await Stream.user(first, "newcomer", "8 second")
    assert_not_stored(cluster, token_of(uri), valid.rsplit("/")[-1])
