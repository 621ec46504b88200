"""The servers that the tests of federation share, and what their users do. Each server starts when a test first needs it."""

import asyncio
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cached_property
from pathlib import Path

import pytest

from authority import Authority
from conftest import binaries
from foreign import backports
from internet import Internet
from person import TIMEOUT, Person, connect, new_name
from raw_client.protocol import SASL, STREAMS, Element, encoded, shown, trusting
from raw_client.stream import Stream
from sites import DIRECT, Ejabberd, Ours, Peer, Prosody, Site, records

MUC, MAM = "http://jabber.org/protocol/muc", "urn:xmpp:mam:2"
#: Debian's releases of the peers.
RELEASES = ["stable", pytest.param("backports", marks=pytest.mark.slow)]


class World:
    """Both peers have the further domains `direct-` (only direct TLS) and `modern-` (a certificate without the client usage).

    Prosody also has `plain.test` without SRV records, a domain in A-labels, and three domains with bad certificates.
    """

    def __init__(self, internet: Internet, release: str, twin_size: int) -> None:
        self.internet, self.root, self.twin_size = internet, backports() if release == "backports" else None, twin_size

    def _peer(self, kind: type[Peer], name: str, **others: tuple[Path, Path]) -> Peer:
        direct, modern, issue = f"direct-{name}.test", f"modern-{name}.test", self.internet.certificate
        usual = {modern: issue(modern, client_usage=False)} | {f"{label}.test": pair for label, pair in others.items()}
        peer = kind(self.internet, f"{name}.test", {direct: issue(direct)} | usual, self.root)
        lines = [line for domain in usual if domain != "plain.test" for line in records(domain, peer.host)]
        lines += [f"plain.test. A {peer.host.address}"] * ("plain" in others)
        self.internet.publish(direct, lines + records(direct, peer.host, "xmpps-server"))
        return peer.ready()

    @cached_property
    def prosody(self) -> Peer:
        issue = self.internet.certificate
        return self._peer(
            Prosody,
            "prosody",
            plain=issue("plain.test"),
            expired=issue("expired.test", days=-1),
            # The target of its SRV record, which must not count.
            misnamed=issue("prosody.hosting.test"),
            untrusted=issue("untrusted.test", authority=Authority(self.internet.directory, "private-ca")),
            **{"xn--bcher-kva": issue("xn--bcher-kva.test")},
        )

    @cached_property
    def ejabberd(self) -> Peer:
        return self._peer(Ejabberd, "ejabberd")

    def _cluster(self, domain: str, size: int, client_usage: bool) -> Ours:
        cluster = Ours(self.internet, binaries(), domain, size, client_usage)
        cluster.text("federation", "enable", "--open-rooms", cluster.rooms)
        cluster.publish()
        return cluster

    @cached_property
    def ours(self) -> Ours:
        return self._cluster("ours.test", 3, client_usage=True)

    @cached_property
    def twin(self) -> Ours:
        """Its certificate lacks the client usage, like those that public CAs issue today."""
        return self._cluster("twin.test", self.twin_size, client_usage=False)

    async def sites(self, *names: str) -> list[Site]:
        return await asyncio.to_thread(lambda: [getattr(self, name) for name in names])

    async def namesakes(self, *names: str) -> list[Person]:
        """A new user at each of these servers. All have the same name and resource."""
        name = new_name()
        return await asyncio.gather(*(Person.new(site, name) for site in await self.sites(*names)))

    async def xmpp(self, *words: object) -> dict:
        return await asyncio.to_thread(lambda: self.ours.xmpp(*words))

    async def run(self, *words: object) -> subprocess.CompletedProcess:
        return await asyncio.to_thread(lambda: self.ours.run(*words))


@contextmanager
def world_of(factory: pytest.TempPathFactory, release: str, twin_size: int = 1, ipv6: bool = False) -> Iterator[World]:
    with Internet.closed(factory.mktemp("net"), ipv6) as internet:
        yield World(internet, release, twin_size)


async def subscription(person: Person, contact: str) -> str | None:
    item = (await person.get("<query xmlns='jabber:iq:roster'/>")).find(f".//{{*}}item[@jid='{contact}']")
    return None if item is None else item.get("subscription")


async def befriend(ann: Person, bob: Person) -> None:
    for one, other in (ann, bob), (bob, ann):
        one.send(f"<presence type='subscribe' to='{other.bare}'/>")
        await other.presence_of(one.bare, "subscribe")
        other.send(f"<presence type='subscribed' to='{one.bare}'/>")
        await one.presence_of(other.jid)


async def enter(person: Person, room: str, nick: str, within: float = TIMEOUT) -> Element:
    """The answer of the room: the person's own presence, or an error."""
    person.send(f"<presence to='{room}/{nick}'><x xmlns='{MUC}'/></presence>")
    return await person.expect(f".[@from='{room}/{nick}']", "presence", within)


async def new_room(owner: Person) -> str:
    room = f"{new_name()}@{owner.site.rooms}"
    assert (answer := await enter(owner, room, "owner")).get("type") is None, shown(answer)
    await owner.set(f"<query xmlns='{MUC}#owner'><x xmlns='jabber:x:data' type='submit'/></query>", room)
    return room


async def archived(person: Person, of: str = "") -> list[Element]:
    """The messages in the person's archive, or in that of a room."""
    await person.set(f"<query xmlns='{MAM}'/>", of)
    results = [stanza for stanza in person.inbox if stanza.find(f"{{{MAM}}}result") is not None]
    person.inbox = [stanza for stanza in person.inbox if stanza not in results]
    return [result.find(".//{urn:xmpp:forward:0}forwarded/{jabber:client}message") for result in results]


def bodies(messages: list[Element]) -> list[str]:
    return [body for message in messages if (body := message.findtext("{jabber:client}body"))]


class Remote(Stream):
    """A raw stream from a server with a valid certificate to the direct TLS port of a site."""

    @classmethod
    async def greet(cls, site: Site, domain: str) -> "Remote":
        context = trusting(site.internet.ca)
        context.load_cert_chain(*site.internet.certificate(domain))
        self = cls(*await connect(site.internet, site.hosts[0], DIRECT, ssl=context, server_hostname=site.domain), obedient=False)
        self.domain, self.to = domain, site.domain
        self.listen()
        await self.begin()
        return self

    async def begin(self) -> Element:
        namespaces = f"xmlns='jabber:server' xmlns:db='jabber:server:dialback' xmlns:stream='{STREAMS}'"
        self.restart(f"<stream:stream {namespaces} from='{self.domain}' to='{self.to}' version='1.0'>")
        return await self.next()

    async def authenticate(self) -> None:
        self.send(f"<auth xmlns='{SASL}' mechanism='EXTERNAL'>{encoded(self.domain)}</auth>")
        assert (answer := await self.next()).tag == f"{{{SASL}}}success", shown(answer)
        await self.begin()
