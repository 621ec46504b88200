"""A node's ports for remote servers: what opens them, what they refuse, and that bad input ends at most its own stream.

The test plays `remote.test` on loopback. That domain has a fixed address, and no other is allowed, so the node makes no lookup.
"""

import asyncio
import re
import socket
import ssl
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing, suppress
from dataclasses import dataclass
from pathlib import Path

import pytest

from harness import CEILING, DOMAIN, SASL, TOLERANT, Authority, Cluster, Harness, Node, Stream, eventually, trusting
from polling import BIND, Answer, Session
from raw_client.protocol import SM, STANZA_ERRORS, STREAMS, auth
from test_websocket import dial

REMOTE = "remote.test"
ANN = f"ann@{DOMAIN}"
#: The files of a certificate and its key.
Pair = tuple[Path, Path]


def header(source: str = REMOTE) -> str:
    namespaces = f"xmlns='jabber:server' xmlns:stream='{STREAMS}' xmlns:db='jabber:server:dialback'"
    return f"<stream:stream {namespaces} from='{source}' to='{DOMAIN}' version='1.0'>"


def message(content: str, identity: object = "m", source: str = REMOTE) -> str:
    return f"<message from='bob@{source}/x' to='{ANN}/desk' id='{identity}' type='chat'>{content}</message>"


@dataclass
class Site:
    node: Node
    authority: Authority
    #: STARTTLS; direct TLS is on the next port.
    port: int

    def enable(self) -> None:
        address = f"{REMOTE}=127.0.0.1:{self.port + 2}"
        self.node.xmpp("federation", "enable", "--allow", REMOTE, "--ca-file", self.authority.certificate, "--direct-address", address)

    def issue(self, name: str = REMOTE) -> Pair:
        return self.authority.issue(name, f"DNS:{name}")

    async def connect(self, pair: Pair | None, direct: bool = True) -> Stream:
        context = trusting(self.node.ca)
        context.set_alpn_protocols(["xmpp-server"])
        if pair:
            # OpenSSL would refuse to show a certificate with SHA-1.
            context.set_ciphers("DEFAULT:@SECLEVEL=0")
            context.load_cert_chain(*pair)
        reader, writer = await asyncio.open_connection("127.0.0.1", self.port + direct)
        if not direct:
            writer.write(header().encode())
            await reader.readuntil(b"</stream:features>")
            writer.write(b"<starttls xmlns='urn:ietf:params:xml:ns:xmpp-tls'/>")
            await reader.readuntil(b"/>")
        await writer.start_tls(context, server_hostname=DOMAIN)
        stream = Stream(reader, writer, obedient=False)
        stream.listen()
        return stream

    async def authenticated(self, pair: Pair, managed: bool = False, direct: bool = True, source: str = REMOTE) -> Stream:
        stream = await self.connect(pair, direct)
        stream.send(header(source))
        await stream.next()
        stream.auth("EXTERNAL", source)
        assert (await stream.next()).tag == f"{{{SASL}}}success"
        stream.restart(header(source))
        await stream.next()
        if managed:
            await stream.enable()
        return stream

    async def ann(self) -> Stream:
        self.node.user("ann", "correct horse")
        return await Stream.user(self.node, ANN, "correct horse", "desk")

    @asynccontextmanager
    async def receiving(self, pair: Pair) -> AsyncIterator[asyncio.Future]:
        """Accepts the node's link, and yields a future of its reader, from which stanzas follow."""
        link = asyncio.get_running_loop().create_future()

        async def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            await reader.readuntil(b"xml:lang='en'>")
            writer.write((header().replace(">", " id='1'>") + "<stream:features/>").encode())
            await reader.readuntil(b"</db:result>")
            writer.write(f"<db:result from='{REMOTE}' to='{DOMAIN}' type='valid'/>".encode())
            link.set_result((reader, writer))

        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*pair)
        server = await asyncio.start_server(accept, "127.0.0.1", self.port + 2, ssl=context)
        try:
            yield link
        finally:
            server.close()
            if link.done():
                link.result()[1].transport.abort()

    def refusals(self) -> dict[str, str]:
        return {it["cause"]: it["detail"] for it in self.node.status()["federation"]["refusals"]}


@asynccontextmanager
async def site(harness: Harness, more: str = "") -> AsyncIterator[Site]:
    port = harness.port + 10
    settings = f'[federation]\nlisten = "127.0.0.1:{port}"\ndirect_listen = "127.0.0.1:{port + 1}"\n{more}'
    with Cluster(harness.directory, harness.binaries, harness.port, size=1, settings=[TOLERANT, settings], off=["web"]) as cluster:
        await asyncio.to_thread(cluster.form)
        yield Site(cluster.nodes[0], Authority(harness.directory, "remote-ca"), port)


def listens(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


async def acknowledged(stream: Stream, count: int) -> int:
    stream.send(f"<r xmlns='{SM}'/>")
    while (h := int((await stream.next()).get("h"))) < count:
        pass
    return h


async def test_the_ports_follow_the_setting_and_a_busy_one_is_retried(harness: Harness) -> None:
    async with site(harness) as ours:
        assert not listens(ours.port) and not listens(ours.port + 1)
        with socket.create_server(("127.0.0.1", ours.port)):
            with pytest.raises(ValueError, match="federation.listen"):
                ours.enable()
            await ours.authenticated(ours.issue())
        await eventually(lambda: listens(ours.port), "the port is retried")
        stream = await ours.authenticated(ours.issue(), direct=False)
        ours.node.xmpp("federation", "disable")
        assert await stream.error() == "host-gone"
        await eventually(lambda: not listens(ours.port) and not listens(ours.port + 1), "the ports are closed")


async def test_bad_input_ends_only_its_stream_and_the_status_says_why(harness: Harness) -> None:
    async with site(harness) as ours:
        ours.enable()
        pair, ann = ours.issue(), await ours.ann()
        healthy = await ours.authenticated(pair, managed=True)
        for text, condition in [
            ("<message></iq>", "not-well-formed"),
            ("<!-- -->", "restricted-xml"),
            (message("<body>" + "x" * 1_050_000), "policy-violation"),
            (message("<body>forged</body>", source=DOMAIN), "invalid-from"),
        ]:
            stream = await ours.authenticated(pair)
            stream.send(text)
            assert await stream.error() == condition
        assert "invalid-from" in ours.refusals()["server_stream"]

        untrusted = Authority(harness.directory, "unknown-ca").issue("untrusted", f"DNS:{REMOTE}")
        other = ours.issue("other.test")
        for shown, source, condition, cause, reason in [
            (None, REMOTE, "not-authorized", "server_certificate", "is missing"),
            (untrusted, REMOTE, "not-authorized", "server_certificate", "trusted CA"),
            (other, REMOTE, "not-authorized", "server_certificate", f"is not valid for {REMOTE}"),
            (other, "other.test", "policy-violation", "server_policy", "other.test"),
        ]:
            stream = await ours.connect(shown)
            stream.send(header(source) + f"<db:result from='{source}' to='{DOMAIN}'>key</db:result>" + message("", source=source))
            assert await stream.error() == condition
            assert reason in ours.refusals()[cause]
        assert not ours.node.status().get("client_refusals")

        forged = f"<stanza-id xmlns='urn:xmpp:sid:0' by='{ANN}' id='forged'/>"
        async with ours.receiving(pair) as link:
            healthy.send(message(f"<body>{'x' * 530_000}</body>", "large") + message(f"<body xmlns='jabber:server'>hi</body>{forged}"))
            assert await acknowledged(healthy, 2) == 2
            received = await ann.next()
            assert received.findtext("{jabber:client}body") == "hi" and all(it.get("id") != "forged" for it in received)
            reader, _ = await asyncio.wait_for(link, CEILING)
            # The first is for the message that has ended its stream.
            for identity in "m", "large":
                bounce = (await asyncio.wait_for(reader.readuntil(b"</message>"), CEILING)).decode()
                assert f"id='{identity}'" in bounce and f"<policy-violation xmlns='{STANZA_ERRORS}'" in bounce


async def test_a_large_answer_reaches_each_transport_and_a_larger_one_becomes_an_error(harness: Harness) -> None:
    def result(to: str, size: int) -> str:
        return f"<iq type='result' id='{size}' from='{REMOTE}' to='{to}'><x xmlns='urn:example:x'>{'x' * size}</x></iq>"

    plain, large = auth("PLAIN", "\0ann\0correct horse"), 524_000

    class User(Session):
        async def authenticate(self) -> Answer:
            return await self.post(self.next(plain))

    async with site(harness, "[clients]\nplain = true") as ours:
        ours.enable()
        ann, remote = await ours.ann(), await ours.authenticated(ours.issue())
        remote.send(result(f"{ANN}/desk", large))
        assert len((await ann.next())[0].text) == large

        polling = await User(ours.node.ca, DOMAIN, [ours.node.websocket]).log_in()
        remote.send(result(polling.jid, large))
        assert len((await polling.post(polling.next())).body.findtext(".//{urn:example:x}x")) == large

        async with await dial(ours.node, ours.node.websocket) as browser, asyncio.timeout(CEILING):
            opening = f"<open xmlns='urn:ietf:params:xml:ns:xmpp-framing' to='{DOMAIN}' version='1.0'/>"
            for text, wanted in (opening, "PLAIN"), (plain, "<success"), (opening, "xmpp-bind"), (BIND, "<jid>"):
                await browser.send(text)
                while wanted not in (answer := await browser.recv()):
                    pass
            remote.send(result(re.search("<jid>(.*)</jid>", answer)[1], large))
            assert "x" * large in await browser.recv()

        # The second answer is too long to be read, and ends the stream.
        for size in 530_000, 1_050_000:
            remote.send(result(f"{ANN}/desk", size))
            error = await ann.next()
            assert (error.get("id"), error.get("from"), error.get("type")) == (str(size), REMOTE, "error")
            assert error.find(f".//{{{STANZA_ERRORS}}}policy-violation") is not None
        assert await remote.error() == "policy-violation"
        assert ours.node.metric('xmpp_remote_dropped_total{cause="replaced"}') == 2


async def test_a_stream_ends_with_its_certificate_its_permission_or_the_node(harness: Harness) -> None:
    async with site(harness, "streams_per_domain = 2") as ours:
        ours.enable()
        pair, short = ours.issue(), ours.authority.issue("short", f"DNS:{REMOTE}")
        oldest, newer = await ours.authenticated(pair), await ours.authenticated(pair)
        ours.authority.shorten(short[0], 6)
        expiring = await ours.authenticated(short, managed=True)
        assert await oldest.error() == "conflict"
        assert await expiring.error() == "reset"

        ours.node.xmpp("federation", "block", REMOTE)
        assert await newer.error() == "policy-violation"
        ours.node.xmpp("federation", "unblock", REMOTE)

        ann, stream = await ours.ann(), await ours.authenticated(pair, managed=True)
        stream.send(message("<body>last</body>"))
        await ann.next()
        ours.node.terminate()
        assert (await stream.next()).get("h") == "1"
        assert await stream.error() == "system-shutdown"


async def test_a_link_that_bounces_at_once_counts_as_failed(harness: Harness) -> None:
    async with site(harness) as ours:
        ours.enable()
        ann = await ours.ann()
        # The remote server does not trust the node's CA, and says so with a TLS alert.
        context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=ours.authority.certificate)
        context.verify_mode = ssl.CERT_REQUIRED
        context.load_cert_chain(*ours.issue())
        with socket.create_server(("127.0.0.1", ours.port + 2)) as server:
            server.settimeout(CEILING)

            def refuse() -> None:
                connection, _ = server.accept()
                connection.settimeout(CEILING)
                # The second descriptor keeps the connection open until the node has read the alert.
                with connection.dup() as kept:
                    with pytest.raises(ssl.SSLCertVerificationError):
                        context.wrap_socket(connection, server_side=True)
                    with suppress(ConnectionResetError):
                        while kept.recv(4096):
                            pass

            ann.send(f"<message type='chat' to='bob@{REMOTE}'><body>hello</body></message>")
            for _ in range(2):
                await asyncio.to_thread(refuse)
        assert (await ann.next()).get("type") == "error"
        (link,) = ours.node.xmpp("federation", "links")["links"]
        assert "rejected our certificate" in link["last_error"] and link["queue"]["stanzas"] == 0
        assert ours.node.metric('xmpp_federation_failed_links{cause="refused"}') == ours.node.metric("xmpp_federation_failed_links") == 1


async def test_greedy_servers_lock_out_neither_a_quiet_nor_a_new_one(harness: Harness) -> None:
    async with site(harness, "streams = 16") as ours:
        ours.enable()
        pairs = {name: ours.issue(name) for name in (REMOTE, "greedy.test", "hungry.test", "new.test")}
        addresses = [f"--address={name}=127.0.0.1:{ours.port + 2}" for name in pairs]
        ours.node.xmpp("federation", "set", "--allow", ",".join(pairs), *addresses)
        ann, quiet = await ours.ann(), await ours.authenticated(pairs[REMOTE])
        # These never close their connections.
        greedy = [await ours.authenticated(pairs[name], source=name) for name in ["greedy.test", "hungry.test"] * 10]
        new = await ours.authenticated(pairs["new.test"], source="new.test")
        for source, stream in (REMOTE, quiet), ("new.test", new), ("hungry.test", greedy[-1]):
            stream.send(message("<body>hi</body>", source=source))
            assert (await ann.next()).get("from") == f"bob@{source}/x"
        assert await greedy[0].rest() == [] and "federation.streams " in ours.refusals()["limit"]


async def test_federation_reserves_open_files_only_while_it_is_enabled(harness: Harness) -> None:
    async with site(harness) as ours:
        node = ours.node
        node.stop()
        node.start("prlimit", "--nofile=1024", node.binaries / "xmpp-node")
        await asyncio.to_thread(node.cluster.settled)
        assert node.status()["size"]["max_connections"] == 896
        ours.enable()
        assert node.status()["size"]["max_connections"] == 672
        pair = ours.issue()
        streams = [await ours.authenticated(pair) for _ in range(40)]
        assert node.status()["federation"]["incoming_streams"] == len(streams) and not ours.refusals()
        node.xmpp("federation", "disable")
        assert node.status()["size"]["max_connections"] == 896


async def test_links_take_turns_within_the_open_files(harness: Harness) -> None:
    names, received, links, peak = [f"s{number}.{REMOTE}" for number in range(100)], [], set(), 0

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        nonlocal peak
        name = re.search(r" to='(.*?)'", (await reader.readuntil(b"xml:lang='en'>")).decode())[1]
        links.add(name)
        peak = max(peak, len(links))
        opening = header(name).replace(">", " id='1'>") + "<stream:features>{}</stream:features>"
        for answer, awaited in (
            (opening.format(f"<mechanisms xmlns='{SASL}'><mechanism>EXTERNAL</mechanism></mechanisms>"), "</auth>"),
            (f"<success xmlns='{SASL}'/>", "xml:lang='en'>"),
            (opening.format(f"<sm xmlns='{SM}'/>"), "<enable"),
            (f"<enabled xmlns='{SM}'/>", "</message>"),
        ):
            writer.write(answer.encode())
            await reader.readuntil(awaited.encode())
        received.append(name)
        writer.write(f"<a xmlns='{SM}' h='1'/>".encode())
        await reader.readuntil(b"</stream:stream>")
        links.remove(name)
        writer.write(b"</stream:stream>")
        writer.close()

    async with site(harness) as ours:
        node = ours.node
        node.stop()
        node.start("prlimit", "--nofile=1024", node.binaries / "xmpp-node")
        await asyncio.to_thread(node.cluster.settled)
        ours.enable()
        node.xmpp("federation", "set", *(f"--direct-address={name}=127.0.0.1:{ours.port + 2}" for name in names))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*ours.authority.issue(REMOTE, f"DNS:*.{REMOTE}"))
        with closing(await asyncio.start_server(serve, "127.0.0.1", ours.port + 2, ssl=context)):
            ann = await ours.ann()
            ann.send("".join(f"<message type='chat' to='bob@{name}'><body>hello</body></message>" for name in names))
            await eventually(lambda: len(received) >= len(names), "each server gets its message", 3 * CEILING)
            await asyncio.to_thread(node.stop)
    assert sorted(received) == sorted(names) and peak <= 64


async def test_a_fast_server_is_delayed_and_loses_nothing_when_it_hangs_up(harness: Harness) -> None:
    async with site(harness, "stanzas_per_second = 400") as ours:
        ours.enable()
        ann, stream = await ours.ann(), await ours.authenticated(ours.issue())
        began = time.monotonic()
        stream.send("".join(message("<body>hi</body>", number) for number in range(1000)) + "</stream:stream>")
        assert await stream.rest() == []
        # A burst of 400 is free, and so is the last read.
        assert time.monotonic() - began > 1
        assert [(await ann.next()).get("id") for _ in range(1000)] == [str(number) for number in range(1000)]


async def test_connections_count_for_the_address_that_a_proxy_names_and_not_among_clients(harness: Harness) -> None:
    async with site(harness, 'streams_per_address = 2\ntrusted_proxies = ["127.0.9.1"]\n[limits]\nconnections_per_address = 1') as ours:
        ours.enable()
        pair = ours.issue()
        streams = [await ours.authenticated(pair) for _ in range(2)]
        assert streams[0].writer.get_extra_info("ssl_object").selected_alpn_protocol() == "xmpp-server"
        await ours.ann()

        for source, is_admitted in ("127.0.0.1", False), ("192.0.2.7", True):
            reader, writer = await asyncio.open_connection("127.0.0.1", ours.port, local_addr=("127.0.9.1", 0))
            writer.write(f"PROXY TCP4 {source} 127.0.0.1 1 {ours.port}\r\n{header()}".encode())
            answer = b""
            with suppress(ConnectionResetError):
                answer = await asyncio.wait_for(reader.read(1000), CEILING)
            assert (b"<starttls" in answer) == is_admitted
            writer.close()
        assert "federation.streams_per_address" in ours.refusals()["limit"]
