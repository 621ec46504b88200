"""A node with the data of a company, and its interfaces. Every request must succeed."""

import http.client
import json
from collections.abc import Iterable
from pathlib import Path

from application_api import SCOPES, BackEnd
from forms import Page, Visitor
from harness import CEILING, DOMAIN, Node, trusting, wait_until
from uploads import NS as UPLOAD

from .data import BRANCH, BRIDGE, CLERK, GENERAL, HALL, HEAD, NOTICES, PLAZA, PRIVATE, STAFF_ROOMS, Data
from .peers import Peer

MUC = "http://jabber.org/protocol/muc"
#: All but `message.missed`, which names each absent member of a room, and so would make one message a job that grows.
EVENTS = ["message.created", "message.deleted", "message.read", "user.*", "member.*", "room.*"]
#: A request `import` may have 4 MiB.
IMPORT_BYTES = 1 << 20
#: Seconds, for a command or for the work that follows an import.
TIMEOUT = 300


class Company:
    def __init__(self, node: Node, seed: int, scale: int) -> None:
        self.node, self.scale, self.data = node, scale, Data(seed, scale)
        self.configure()
        self.load(self.data.records())
        self.form_groups()
        self.open_interfaces()
        self.add_lists()
        self.connect()

    # Setup

    def configure(self) -> None:
        self.admin("set_chat", upload={"url": "https://%s:%d" % self.node.websocket})
        self.admin("set_size", expected_users=20_000)
        self.admin("put_domain", domain={"name": BRANCH, "passwords": True})
        self.admin("serve_rooms")
        self.admin("set_pubsub", enabled=True)
        self.admin("set_self_service", name=DOMAIN, search=True)
        self.relay, self.app_server = self.node.bridge("relay"), self.node.bridge("push")

    def load(self, records: Iterable[dict]) -> None:
        batches, size = [[]], 0
        for record in records:
            if size > IMPORT_BYTES:
                batches, size = [*batches, []], 0
            batches[-1].append(record)
            size += len(json.dumps(record))

        for batch in batches:
            left_out = self.admin("import", records=batch)["left_out"]
            assert not left_out, left_out[:3]

    def form_groups(self) -> None:
        for room in GENERAL, *STAFF_ROOMS:
            self.admin("create_room", name=room, settings=PRIVATE)
        self.admin("set_group", name="Staff", add_rooms=STAFF_ROOMS)
        self.admin("set_group", name="Everyone", domain=BRANCH, everyone=True, add_rooms=[GENERAL])

        def has_members(room: str, users: list[str]) -> bool:
            return len(self.admin("show_room", name=room)["affiliations"]) >= len(users)

        wait_until(lambda: has_members(GENERAL, self.data.branch) and has_members(STAFF_ROOMS[-1], self.data.staff), "groups", TIMEOUT)

    def open_interfaces(self) -> None:
        self.token = BackEnd.add(self.node, "shop", scopes=SCOPES, events=EVENTS).token
        self.hook = BackEnd.add(self.node, "monitor", post_to=HALL).token
        visitor = Visitor.of(self.node)
        self.cookie = visitor.cookie
        # A handshake for each request would hide the cost of a cheap one.
        self.public = http.client.HTTPSConnection(*self.node.websocket, context=trusting(self.node.ca), timeout=6 * CEILING)
        self.pages = http.client.HTTPSConnection(*self.node.web, context=visitor.tls, timeout=6 * CEILING)

    def add_lists(self) -> None:
        """Adds what an import cannot bring."""
        for _ in range(self.scale):
            self.admin("block_domains", domains=[f"{self.data.label()}.test" for _ in range(200)])
            self.admin("put_domain", domain={"name": f"{self.data.label()}.test", "passwords": True})
            for _ in range(10):
                self.admin("put_bridge", name=self.data.label())
            for _ in range(50):
                self.admin("invite_user", name=self.data.name())

    def connect(self) -> None:
        Peer.bridge(self.node, self.app_server).listen()
        for user in self.data.phones:
            phone = Peer.client(self.node, user)
            phone.query("set", f"<enable xmlns='urn:xmpp:push:0' jid='{self.app_server.jid}' node='{self.data.name()}'/>")
            phone.end()

        for user in self.data.online:
            peer = Peer.client(self.node, user)
            peer.tell("<presence/>")
            peer.listen()

        self.bridge = Peer.bridge(self.node, self.relay)
        for _ in range(20 * self.scale):
            self.bridge.tell(join(PLAZA, self.data.name(), f"{self.data.address(BRIDGE)}/app"))
        self.bridge.tell(join(PLAZA, "sender", self.bridge.jid))

        self.head, self.clerk = Peer.client(self.node, HEAD), Peer.client(self.node, CLERK)
        self.streams = [self.head, self.clerk, self.bridge]
        for room in GENERAL, NOTICES:
            self.admin("set_room", name=room, affiliations={CLERK: "member"})
        self.head.tell("<presence/>" + join(HALL, "head", self.head.jid) + join(NOTICES, "head", self.head.jid))
        self.clerk.tell("<presence/>" + join(NOTICES, "clerk", self.clerk.jid))
        for _ in range(10 * self.scale):
            self.upload()

    def catch_up(self) -> None:
        """Reads what other requests have sent to the streams, and replaces HTTP connections that the node may have closed."""
        for peer in self.streams:
            peer.tell()
        for connection in self.public, self.pages:
            connection.close()
            connection.connect()

    # Inputs

    def someone(self) -> str:
        return self.data.dice.choice(self.data.others)

    def one_of(self, names: list[str]) -> str:
        return self.data.dice.choice(names)

    def part_of_name(self) -> str:
        return self.someone()[:6]

    def new_path(self, suffix: str = "") -> Path:
        return self.node.directory / (self.data.name() + suffix)

    # Interfaces

    def admin(self, request: str, /, **fields: object) -> dict:
        return self.node.ask(request, fields)

    def command(self, line: str, *arguments: object, given: str = "", codes: tuple[int, ...] = (0,)) -> str:
        words = self.node.binaries / "xmpp", "--socket", self.node.socket, *line.split(), *arguments
        done = self.node.run(*words, given=given, within=TIMEOUT)
        assert done.returncode in codes, f"xmpp {line}: {done.stdout[-1000:]}{done.stderr}"
        return done.stdout

    def https(self, method: str, url: str, body: bytes | None = None, **headers: str) -> bytes:
        """A request to the port for applications, files and the web client."""
        self.public.request(method, url, body, headers)
        answer = self.public.getresponse()
        content = answer.read()
        assert answer.status in (200, 201), (url, answer.status, content)
        return content

    def application(self, request: str, /, **fields: object) -> dict:
        return json.loads(self.https("POST", f"/api/v1/{request}", json.dumps(fields).encode(), Authorization=f"Bearer {self.token}"))

    def upload(self) -> str:
        """The URL of a new file of `HEAD`."""
        content = self.data.dice.randbytes(self.data.dice.randint(1000, 9000))
        request = f"<request xmlns='{UPLOAD}' filename='{self.data.word()}.bin' size='{len(content)}'/>"
        slot = self.head.query("get", request, f"upload.{DOMAIN}")[-1]
        self.https("PUT", slot.find(".//{*}put").get("url"), content)
        return slot.find(".//{*}get").get("url")

    def page(self, url: str, body: str | None = None) -> Page:
        """Follows redirections. The status 409 asks for a confirmation."""
        headers = {"cookie": self.cookie, "content-type": "application/x-www-form-urlencoded"}
        self.pages.request("GET" if body is None else "POST", url, body, headers)
        answer = self.pages.getresponse()
        content = answer.read()
        if answer.status == 303:
            return self.page(answer.headers["location"])

        page = Page(url, answer.status, content.decode())
        assert answer.status == 200 or "accepted" in page.visible, (url, answer.status, page.text)
        return page

    def submit(self, url: str, **typed: str | bool) -> Page:
        """Opens a form, sends it, confirms its consequences, and opens the page that follows."""
        form = self.page(url)
        result = self.page(form.action, form.body(typed))
        if result.status != 200:
            result = self.page(result.action, result.body({"accepted": True}))
        assert result.status == 200, result.text
        return result


def join(room: str, nick: str, sender: str) -> str:
    return f"<presence from='{sender}' to='{room}/{nick}'><x xmlns='{MUC}'/></presence>"
