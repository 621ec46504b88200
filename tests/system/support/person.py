"""A user's client on the closed `Internet`, for any of the servers of sites.py."""

import asyncio
from itertools import count

from hosts import Host
from internet import Internet
from raw_client.protocol import CLIENT, PING, SM, Element, iq, shown, trusting
from raw_client.stream import Stream
from sites import CLIENTS, NUMBERS, PASSWORD, Site
from waiting import CEILING

#: Seconds for a stanza to arrive. It may need several new links.
TIMEOUT = 3 * CEILING


def new_name() -> str:
    return f"user{next(NUMBERS)}"


async def connect(internet: Internet, host: Host, port: int, **tls: object) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    connection = internet.socket()
    connection.setblocking(False)
    await asyncio.wait_for(asyncio.get_running_loop().sock_connect(connection, (host.address, port)), CEILING)
    return await asyncio.wait_for(asyncio.open_connection(sock=connection, **tls), TIMEOUT)


class Person(Stream):
    """An available resource with XEP-0198. What arrives while it waits for something else stays in `inbox`.

    While it waits, it answers the requests whose payloads have their tags in `answers`.
    """

    @classmethod
    async def new(cls, site: Site, name: str = "", domain: str = "", **options: object) -> "Person":
        """Creates the user first."""
        name, domain = name or new_name(), domain or site.domain
        await asyncio.to_thread(site.add_user, name, domain)
        return await cls.log_in(site, f"{name}@{domain}", **options)

    @classmethod
    async def log_in(cls, site: Site, bare: str, resource: str = "a", at: Host | None = None, presence: str = "") -> "Person":
        self = await cls.authenticated(site, bare, at)
        await self.bind(resource)
        self.previd = await self.enable()
        await self.get("<query xmlns='jabber:iq:roster'/>")
        self.send(f"<presence>{presence}</presence>")
        if not presence:
            await self.presence_of(self.jid)
        return self

    @classmethod
    async def authenticated(cls, site: Site, bare: str, at: Host | None) -> "Person":
        name, _, domain = bare.partition("@")
        context = trusting(site.ca)
        if domain != site.domain:
            # Tests give further domains bad certificates.
            context.check_hostname, context.verify_mode = False, 0
        self = cls(*await connect(site.internet, at or site.hosts[-1], CLIENTS, ssl=context, server_hostname=domain), obedient=True)
        self.site, self.domain, self.bare, self.inbox, self.ids, self.answers = site, domain, bare, [], count(), {}
        self.listen()
        await self.prove(name, PASSWORD)
        return self

    async def resumed(self) -> "Person":
        """The same session on a new stream."""
        new = await self.authenticated(self.site, self.bare, None)
        new.jid, new.previd = self.jid, self.previd
        assert (answer := await new.resume(self.previd, self.handled)).tag == f"{{{SM}}}resumed", shown(answer)
        return new

    async def expect(self, path: str, kind: str = "*", within: float = TIMEOUT) -> Element:
        """Takes the first stanza of this kind in which the path finds something."""

        def fits(stanza: Element) -> bool:
            return kind in ("*", stanza.tag.partition("}")[2]) and stanza.find(path) is not None

        found = next(filter(fits, self.inbox), None)
        if found is not None:
            self.inbox.remove(found)
            return found
        try:
            async with asyncio.timeout(within):
                while not fits(stanza := await self.next(None)):
                    if stanza.get("type") == "get" and stanza[0].tag in self.answers:
                        self.reply(stanza, self.answers[stanza[0].tag])
                    else:
                        self.inbox.append(stanza)
        except TimeoutError:
            raise AssertionError(f"{self.jid} got no {kind} with {path} within {within} s, but:\n{shown(*self.inbox[-12:])}") from None
        return stanza

    async def has(self, path: str) -> bool:
        """Whether such a stanza has reached this user's server by now."""
        await self.ping(self.domain)
        return any(stanza.find(path) is not None for stanza in self.inbox)

    async def presence_of(self, jid: str, kind: str | None = None) -> Element:
        """Skips other presences of this sender."""
        while (presence := await self.expect(f".[@from='{jid}']", "presence")).get("type") != kind:
            assert presence.get("type") != "error", shown(presence)
        return presence

    async def ask(self, kind: str, payload: str, to: str = "", within: float = TIMEOUT) -> Element:
        """The answer, which may be an error."""
        name = f"q{next(self.ids)}"
        self.send(iq(kind, name, payload, to))
        return await self.expect(f".[@id='{name}']", "iq", within)

    async def get(self, payload: str, to: str = "", kind: str = "get") -> Element:
        answer = await self.ask(kind, payload, to)
        assert answer.get("type") == "result", shown(answer)
        return answer

    async def set(self, payload: str, to: str = "") -> Element:
        return await self.get(payload, to, "set")

    async def ping(self, to: str) -> Element:
        return await self.get(f"<ping xmlns='{PING}'/>", to)

    def reply(self, request: Element, payload: str = "") -> None:
        self.send(f"<iq type='result' id='{request.get('id')}' to='{request.get('from', self.bare)}'>{payload}</iq>")

    def write(self, to: str, body: object, kind: str = "chat", more: str = "") -> str:
        """Sends a message, and returns its ID."""
        name = f"m{next(self.ids)}"
        self.send(f"<message type='{kind}' to='{to}' id='{name}'><body>{body}</body>{more}</message>")
        return name

    async def read(self, body: object, within: float = TIMEOUT) -> Element:
        message = await self.expect(f"{{{CLIENT}}}body[.='{body}']", "message", within)
        assert message.get("type") != "error", shown(message)
        return message

    async def tell(self, other: "Person", body: object) -> Element:
        """Returns the message as it arrives. A failure shows the sender's errors too."""
        self.write(other.jid, body)
        try:
            return await other.read(body)
        except AssertionError as failure:
            await self.ping(self.domain)
            raise AssertionError(f"{failure}\nThe sender has:\n{shown(*self.inbox[-5:])}") from None

    async def bounced(self, to: str, within: float = TIMEOUT) -> Element:
        """Sends a message, and returns its error."""
        error = await self.expect(f".[@id='{self.write(to, 'undeliverable')}']", "message", within)
        assert (error.get("type"), error.get("from")) == ("error", to), shown(error)
        return error

    async def leave(self) -> None:
        self.send(f"<a xmlns='{SM}' h='{self.handled}'/></stream:stream>")
        self.obedient = False
        await self.rest()
