"""The directories of the tests, all on loopback: Debian's slapd, oidc-provider of npm, and a hook. Also the log-ins at them."""

import base64
import hashlib
import http.client
import json
import os
import secrets
import socket
import ssl
import subprocess
import threading
import xml.etree.ElementTree as ET
from contextlib import suppress
from http.cookies import SimpleCookie
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

from foreign import INTEROP, need, npm, run
from harness import CEILING, Authority, Ended, Node, Server, Stream, trusting, wait_until

BASE = "dc=example,dc=test"
ROOT, SEARCHER, SECRET = f"cn=root,{BASE}", f"cn=xmpp,{BASE}", "secret-of-the-searcher"
#: The stream error that ends a login which cannot be checked at the moment.
UNAVAILABLE = "remote-connection-failed"


def password(name: str) -> str:
    return f"password-of-{name}"


def dn(name: str) -> str:
    return f"uid={name},ou=people,{BASE}"


def person(name: str, more: str = "") -> str:
    return f"dn: {dn(name)}\nobjectClass: inetOrgPerson\nuid: {name}\n{more}cn: {name.title()} Doe\nsn: Doe\nuserPassword: {password(name)}\n\n"


def group(name: str, attribute: str, *members: str) -> str:
    kind = {"member": "groupOfNames", "uniqueMember": "groupOfUniqueNames", "memberUid": "posixGroup\ngidNumber: 1"}[attribute]
    values = "".join(f"{attribute}: {it if attribute == 'memberUid' else dn(it)}\n" for it in members)
    return f"dn: cn={name},ou=groups,{BASE}\nobjectClass: {kind}\ncn: {name}\n{values}\n"


class Program:
    """A server that can be stopped and started again."""

    def __init__(self, command: list[str | Path], log: Path, port: int, address: str = "127.0.0.1") -> None:
        self.command, self.log, self.port, self.address = command, log, port, address
        self.start()

    def start(self) -> None:
        with self.log.open("ab") as log:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=log, stderr=log)

        def listens() -> bool:
            assert self.process.poll() is None, self.log.read_text()
            with socket.socket() as probe:
                return probe.connect_ex((self.address, self.port)) == 0

        try:
            # At its first start, Samba generates two large RSA keys.
            wait_until(listens, f"{self.command[0]} listens", within=12 * CEILING)
        except BaseException:
            self.kill()
            raise

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()


class Slapd(Program):
    """STARTTLS at `port`, TLS at the next one, and the URL `also`. Only the account that searches may list more than 500 entries."""

    def __init__(self, directory: Path, port: int, authority: Authority, entries: str, settings: str = "", also: str = "") -> None:
        os.environ["PATH"] += ":/usr/sbin"
        need("slapd", "ldapmodify")
        (directory / "db").mkdir(parents=True)
        certificate, key = authority.issue(directory.name, "IP:127.0.0.1,DNS:ldap1.example.test,DNS:ldap2.example.test")
        schemas = "".join(f"include /etc/ldap/schema/{it}.schema\n" for it in ("core", "cosine", "nis", "inetorgperson"))
        # As on some real servers, a name without a password binds anonymously (`bind_anon_dn`), which must not count as a login.
        (directory / "slapd.conf").write_text(
            f"{schemas}moduleload back_mdb\nallow bind_anon_dn\nTLSCertificateFile {certificate}\nTLSCertificateKeyFile {key}\n"
            f"database mdb\nsuffix {BASE}\nrootdn {ROOT}\nrootpw {SECRET}\ndirectory {directory / 'db'}\ndbnosync\n"
            f"index objectClass,uid eq\nlimits dn.exact={SEARCHER} size.prtotal=unlimited\n"
            f"{settings}access to attrs=userPassword by anonymous auth\naccess to * by users read\n"
        )
        top = f"dn: {BASE}\nobjectClass: domain\ndc: example\n\n"
        top += "".join(f"dn: ou={it},{BASE}\nobjectClass: organizationalUnit\nou: {it}\n\n" for it in ("people", "groups"))
        top += f"dn: {SEARCHER}\nobjectClass: person\ncn: xmpp\nsn: xmpp\nuserPassword: {SECRET}\n\n"
        # As Active Directory has one for each further partition.
        top += (
            f"dn: ou=zones,{BASE}\nobjectClass: referral\nobjectClass: extensibleObject\nou: zones\nref: ldap://127.0.0.1:{port}/o=none\n\n"
        )
        (directory / "all.ldif").write_text(top + entries)
        run("slapadd", "-q", "-f", directory / "slapd.conf", "-l", directory / "all.ldif")
        self.url, self.tls_url = f"ldap://127.0.0.1:{port}", f"ldaps://127.0.0.1:{port + 1}"
        urls = f"{self.url} {self.tls_url} {also}".strip()
        super().__init__(["slapd", "-d", "0", "-f", directory / "slapd.conf", "-h", urls], directory / "log", port)

    def change(self, ldif: str) -> None:
        command = ["ldapmodify", "-a", "-x", "-H", self.url, "-D", ROOT, "-w", SECRET]
        subprocess.run(command, input=ldif, text=True, check=True, capture_output=True, timeout=CEILING)

    def member(self, change: str, name: str, of: str) -> None:
        self.change(f"dn: cn={of},ou=groups,{BASE}\nchangetype: modify\n{change}: member\nmember: {dn(name)}\n")


class Issuer(Program):
    """It has a new key after each start. `page` is the address of a web client."""

    def __init__(self, authority: Authority, port: int, *page: str) -> None:
        self.url, self.ca = f"https://127.0.0.1:{port}", authority.certificate
        command = ["node", npm(INTEROP / "bots/oidc") / "issuer.mjs", str(port), *authority.issue("issuer", "IP:127.0.0.1"), *page]
        super().__init__(command, authority.directory / "issuer.log", port)

    def token(self, client: str = "xmpp", **claims: object) -> str:
        """An ID token with these claims, by the flow with an authorization code."""
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=trusting(self.ca), timeout=CEILING)
        common, cookies = {"client_id": client, "redirect_uri": "https://app.test/back"}, SimpleCookie()
        verifier = secrets.token_urlsafe(32)
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).decode().rstrip("=")
        asked = {"response_type": "code", "scope": "openid", "code_challenge": challenge, "code_challenge_method": "S256"}
        asked |= {"login_hint": json.dumps(claims), "claims": json.dumps({"id_token": dict.fromkeys(claims)})}
        place = urlsplit("/auth?" + urlencode(common | asked))
        while place.hostname != "app.test":
            connection.request(
                "GET", f"{place.path}?{place.query}", headers={"cookie": "; ".join(f"{k}={v.value}" for k, v in cookies.items())}
            )
            answer = connection.getresponse()
            assert answer.status == 303, answer.read()
            answer.read()
            for cookie in answer.headers.get_all("set-cookie", []):
                cookies.load(cookie.split(";")[0])
            place = urlsplit(answer.headers["location"])
        form = urlencode(common | {"grant_type": "authorization_code", "code": parse_qs(place.query)["code"][0], "code_verifier": verifier})
        basic = base64.b64encode(f"{client}:secret".encode()).decode()
        connection.request("POST", "/token", form, {"content-type": "application/x-www-form-urlencoded", "authorization": f"Basic {basic}"})
        token = json.load(connection.getresponse())["id_token"]
        connection.close()
        return token


class Hook(ThreadingHTTPServer):
    """Answers a user's password with what `answers` has for it: JSON, a status, or an event for which it waits. Keeps the paths in `asked`."""

    request_queue_size = 128

    def __init__(self, authority: Authority, port: int) -> None:
        super().__init__(("127.0.0.1", port), _Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(*authority.issue("hook", "IP:127.0.0.1"))
        self.socket = context.wrap_socket(self.socket, server_side=True)
        self.url, self.answers, self.asked = f"https://127.0.0.1:{port}/check", {}, []
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()


class _Handler(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        self.server.asked.append(self.path)
        asked = json.loads(self.rfile.read(int(self.headers["content-length"])))
        answer = self.server.answers.get(asked["user"]) if asked["password"] == password(asked["user"]) else None
        if isinstance(answer, threading.Event):
            answer.wait(3 * CEILING)
            answer = 503
        if self.headers["authorization"] != f"Bearer {SECRET}":
            answer = 401
        self.send_response(answer if isinstance(answer, int) else 200)
        self.send_header("location", "/elsewhere")
        body = json.dumps(answer or {"result": "no"}).encode()
        self.send_header("content-length", str(len(body)))
        # The node may have given up.
        with suppress(OSError):
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


def outcome(answer: ET.Element) -> str:
    """`success`, `challenge`, or the condition of a failure."""
    return (answer[0] if len(answer) else answer).tag.split("}")[1]


async def opened(server: Server, at: Node | None = None, more: str = "") -> tuple[Stream, list[str]]:
    """A stream, and its mechanisms."""
    stream = await Stream.dial(at or server.nodes[0])
    return stream, [it.text for it in (await stream.begin(more)).iterfind("{*}mechanisms/{*}mechanism")]


async def unless_unavailable(stream: Stream) -> ET.Element | None:
    """The answer to a step of a login, or `None` if the stream ends with `UNAVAILABLE`."""
    try:
        return await stream.next(3 * CEILING)
    except Ended as end:
        if end.condition != UNAVAILABLE:
            raise
        return None


async def attempt(server: Server, name: str, secret: str | None = None, at: Node | None = None) -> str:
    """How a log-in by PLAIN ends: see `outcome`, or `UNAVAILABLE`."""
    stream, _ = await opened(server, at)
    stream.auth("PLAIN", f"\0{name}\0{password(name) if secret is None else secret}")
    answer = await unless_unavailable(stream)
    stream.abort()
    return UNAVAILABLE if answer is None else outcome(answer)


async def online(server: Server, name: str, secret: str | None = None, at: Node | None = None) -> Stream:
    """A session after a log-in by PLAIN."""
    stream, _ = await opened(server, at)
    stream.auth("PLAIN", f"\0{name}\0{secret or password(name)}")
    assert outcome(await stream.next()) == "success"
    await stream.begin()
    await stream.bind()
    return stream


async def roster(stream: Stream) -> dict[str, tuple[str | None, list[str]]]:
    """Name and groups of each contact, by its localpart."""
    stream.send("<iq type='get' id='roster'><query xmlns='jabber:iq:roster'/></iq>")
    while (answer := await stream.next()).get("id") != "roster":
        pass
    return {it.get("jid").split("@")[0]: (it.get("name"), [one.text for one in it]) for it in answer.iterfind("{*}query/{*}item")}
