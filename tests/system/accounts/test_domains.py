"""Several domains of users and several room services, which are added, changed and removed while the cluster runs."""

import asyncio
import hashlib
import json
import ssl
from collections.abc import Iterator
from pathlib import Path

import pytest

from harness import SASL, Authority, Cluster, Node, Stream, client_header, trusting
from raw_client.protocol import condition, final
from meeting import INFO, PASSWORD, Party, Refused, admin, applied, codes, hang_up, item

RED, BLUE = "red.test", "blue.test"


@pytest.fixture(autouse=True)
def without_further_domains(cluster: Cluster) -> Iterator[None]:
    yield
    for domain in admin(cluster, "list_domains")[1:]:
        admin(cluster, "remove_domain", name=domain["name"], users=True)


def certificate(authority: Authority, name: str) -> dict[str, str]:
    chain, key = authority.issue(name, f"DNS:{name}")
    return {"chain": chain.read_text(), "key": key.read_text()}


async def secured(node: Node, domain: str, authority: Authority, *, direct: bool, sni: bool = True) -> Stream:
    """A stream whose server has shown a certificate of this authority, by direct TLS or by STARTTLS."""
    context = trusting(authority.certificate)
    context.check_hostname = sni
    reader, writer = await asyncio.open_connection(*(node.client_direct if direct else node.client))
    if not direct:
        writer.write(client_header(domain).encode())
        await reader.readuntil(b"</stream:features>")
        writer.write(b"<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>")
        assert b"<proceed" in await reader.readuntil(b"/>")
    await writer.start_tls(context, server_hostname=domain if sni else None)
    stream = Stream(reader, writer, True)
    stream.domain = domain
    stream.listen()
    return stream


def shown(stream: Stream) -> bytes:
    return stream.writer.get_extra_info("ssl_object").getpeercert(binary_form=True)


async def binds_channel(stream: Stream, password: str, to: bytes) -> bool:
    """Whether ann can log in by SCRAM-SHA-256-PLUS with the hash of this certificate."""
    flag, first = "p=tls-server-end-point,,", "n=ann,r=client"
    stream.auth("SCRAM-SHA-256-PLUS", flag + first)
    stream.respond(final(password, first, (await stream.next()).text, flag.encode() + hashlib.sha256(to).digest()))
    return (await stream.next()).tag == f"{{{SASL}}}success"


async def test_each_domain_shows_its_certificate_and_binds_logins_to_it(cluster: Cluster, tmp_path: Path) -> None:
    authority, chains = Authority(tmp_path), {}
    for name in (RED, BLUE):
        own = certificate(authority, name)
        chains[name] = ssl.PEM_cert_to_DER_cert(own["chain"])
        admin(cluster, "put_domain", domain={"name": name, "passwords": True, "anonymous": name == BLUE, "certificate": own})
        admin(cluster, "put_user", name=f"ann@{name}", password=f"{PASSWORD} {name}")
    await applied(cluster)
    ways = ({"direct": True}, {"direct": False}, {"direct": False, "sni": False})
    for name in (RED, BLUE):
        for node, way in zip(cluster.nodes, ways, strict=True):
            stream = await secured(node, name, authority, **way)
            assert shown(stream) == chains[name], way
            mechanisms = {it.text for it in (await stream.begin()).iter(f"{{{SASL}}}mechanism")}
            assert ("ANONYMOUS" in mechanisms) == (name == BLUE)
            assert await binds_channel(stream, f"{PASSWORD} {name}", chains[name]), way
            await stream.begin()
            assert await stream.bind("desk") == f"ann@{name}/desk"

    renewed = certificate(authority, RED)
    admin(cluster, "put_domain", domain={"name": RED, "passwords": True, "certificate": renewed})
    admin(cluster, "put_domain", domain={"name": RED, "passwords": True, "anonymous": True}, keep=["certificate"])
    stream = await secured(cluster.nodes[0], RED, authority, direct=True)
    assert shown(stream) == ssl.PEM_cert_to_DER_cert(renewed["chain"])
    await stream.begin()
    assert not await binds_channel(stream, f"{PASSWORD} {RED}", chains[RED])
    assert await binds_channel(stream, f"{PASSWORD} {RED}", shown(stream))
    assert "PRIVATE" not in json.dumps(admin(cluster, "list_domains"))


@pytest.mark.harms
async def test_namesakes_stay_apart_through_a_kill_and_the_removal_of_one_domain(cluster: Cluster) -> None:
    leader, (one, two) = await cluster.whole()
    cluster.user("ann", PASSWORD)
    for name in (RED, BLUE):
        admin(cluster, "put_domain", domain={"name": name, "passwords": True, "anonymous": name == BLUE})
        admin(cluster, "put_user", name=f"ann@{name}", password=f"{PASSWORD} {name}")
    await applied(cluster)
    try:
        with pytest.raises(Refused, match="not-authorized"):
            await Party(cluster, f"ann@{RED}", password=f"{PASSWORD} {BLUE}").start()
        with pytest.raises(Refused, match="invalid-mechanism"):
            await Party(cluster, RED).start()
        first = await Party(cluster, f"ann@{cluster.domain}").start(one)
        red, blue = [await Party(cluster, f"ann@{name}", password=f"{PASSWORD} {name}").start(leader) for name in (RED, BLUE)]
        guest = await Party(cluster, BLUE).start(two)
        for party in (first, red, blue):
            party.send("<presence ><priority>1</priority></presence>")
            await party.fence()
        leader.kill()
        for party in (first, red, blue):
            guest.send(f"<message type='chat' to='{party.bare}'><body>for {party.domain}</body></message>")
        await guest.fence()
        for party in (first, red, blue):
            await party.fence()
            assert [body for it in party.inbox if (body := it.findtext("{*}body"))] == [f"for {party.domain}"]

        await cluster.whole()
        with pytest.raises(Refused, match="has 1 user"):
            admin(cluster, "remove_domain", name=RED)
        admin(cluster, "remove_domain", name=RED, users=True)
        with pytest.raises(Refused):
            await red.take(lambda _: False)
        with pytest.raises(Refused, match="host-unknown"):
            await Party(cluster, RED).start()
        admin(cluster, "put_domain", domain={"name": RED, "passwords": True})
        with pytest.raises(Refused, match="not-authorized"):
            await Party(cluster, f"ann@{RED}", password=f"{PASSWORD} {RED}").start()
        admin(cluster, "put_domain", domain={"name": BLUE, "passwords": True})
        with pytest.raises(Refused, match="invalid-mechanism"):
            await Party(cluster, BLUE).start()
        for party in (first, blue):
            await party.fence()
    finally:
        hang_up()
        await cluster.whole()


def test_the_command_line_closes_a_domain_on_all_members_and_reverts_that(cluster: Cluster) -> None:
    node = cluster.nodes[0]
    node.printed(f"domain add {RED} --reach domain --reach-also Help@{BLUE}")
    node.printed(f"domain add {BLUE}")
    others = f"bob@{RED}", f"help@{BLUE}", f"eve@{BLUE}"
    for name in f"ann@{RED}", *others:
        admin(cluster, "put_user", name=name, password=PASSWORD)

    for options, expected in [
        ("--resources 3", [200, 200, 403]),
        ("--reach contacts", [403, 200, 403]),
        ("--no-reach-also", [403, 403, 403]),
        ("--reach all", [200, 200, 200]),
    ]:
        node.printed(f"domain set {RED} {options}")
        for member in cluster.nodes:
            found = [member.exchange("send_message", {"from": it, "to": f"ann@{RED}", "text": "Hello"})[0] for it in others]
            assert found == expected, options


async def test_guests_leave_when_their_domain_no_longer_admits_guests(cluster: Cluster) -> None:
    admin(cluster, "put_domain", domain={"name": RED, "passwords": True, "anonymous": True})
    admin(cluster, "put_user", name=f"ann@{RED}", password=PASSWORD)
    ann, guest = await Party(cluster, f"ann@{RED}").start(), await Party(cluster, RED).start()
    admin(cluster, "put_domain", domain={"name": RED, "passwords": True})
    await ann.fence()
    with pytest.raises(Refused):
        await guest.take(lambda _: False)


def test_bad_names_and_certificates_are_refused_with_their_field(cluster: Cluster, tmp_path: Path) -> None:
    authority, bridge = Authority(tmp_path), cluster.bridge()
    red, blue = certificate(authority, RED), certificate(authority, BLUE)
    authority.shorten(tmp_path / f"{RED}.crt", 0)
    expired = red | {"chain": (tmp_path / f"{RED}.crt").read_text()}
    names = ("", "a b.test", "ann@red.test", "red.test/x", "*.test", "a" * 300, "red..test", bridge.jid)
    certificates = (red | {"chain": "?"}, red | {"key": "?"}, red | {"key": blue["key"]}, blue, expired)
    cases = [({"name": it}, "name") for it in names] + [({"certificate": it}, "certificate") for it in certificates]
    cases += [({"passwords": False}, "passwords"), ({"resources": 0}, "resources"), ({"tokens": {"keys": {"jwks_url": "keys"}}}, "tokens")]
    for fields, field in cases:
        with pytest.raises(Refused) as refused:
            admin(cluster, "put_domain", domain={"name": RED, "passwords": True} | fields)
        assert json.loads(str(refused.value))["message"].removeprefix("domain.").startswith(field), fields
    with pytest.raises(Refused, match="first domain"):
        admin(cluster, "remove_domain", name=cluster.domain)
    assert [it["name"] for it in admin(cluster, "list_domains")] == [cluster.domain]


async def test_each_tenant_of_a_room_service_has_rooms_of_its_own(cluster: Cluster) -> None:
    for name in (RED, BLUE):
        admin(cluster, "put_domain", domain={"name": name, "anonymous": True})
    service = {"domain": f"rooms.{RED}", "wildcard": f"rooms.*.{RED}", "senders": [RED], "unlocked": True}
    admin(cluster, "put_room_service", **service, defaults={"max_occupants": 2})
    try:
        ann, bob, cat, stranger = [await Party(cluster, name).start() for name in (RED, RED, RED, BLUE)]
        plain, acme = f"hall@rooms.{RED}", f"hall@rooms.acme.{RED}"
        info = await ann.ask(f"rooms.acme.{RED}", f"<query xmlns='{INFO}'/>")
        assert info.find(".//{*}identity").get("category") == "conference"
        for party, room in ((ann, plain), (bob, acme)):
            own = await party.enter(room, "first")
            assert (item(own)["affiliation"], "201" in codes(own)) == ("owner", True)
        assert condition(await stranger.enter(acme, "stranger")) == "forbidden"
        assert condition(await cat.enter(acme, "cat")) is None
        assert condition(await ann.enter(acme, "ann")) == "service-unavailable"
        assert condition(await ann.enter(f"hall@rooms.a.b.{RED}", "ann")) == "remote-server-not-found"
        bob.send(f"<message type='groupchat' to='{acme}'><body>ours</body></message>")
        assert (await cat.take(lambda it: it.findtext("{*}body"))).get("from") == f"{acme}/first"
        await ann.fence()
        assert not any(it.findtext("{*}body") for it in ann.inbox)
    finally:
        admin(cluster, "remove_room_service", domain=service["domain"])
    for party, room in ((ann, plain), (cat, acme)):
        await party.shut_out(room)
