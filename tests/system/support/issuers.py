"""OpenID Connect in tests: a mock issuer on loopback that signs any claims, logins with a token, and the commands of the manual.

The mock is for faults and for claims that no real issuer here produces. `directories.Issuer` is a real and strict one.
"""

import base64
import hashlib
import json
import os
import re
import secrets
import shlex
import subprocess
import threading
import time
from contextlib import suppress
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, unquote

from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from diagnosis import PATIENCE, Report, read
from directories import UNAVAILABLE, opened, outcome, unless_unavailable
from harness import CEILING, Node

MANUAL = Path(__file__).resolve().parents[3] / "docs/how-to/openid-connect.md"
CLIENT_SECRET, PAGE = "a+secret/of:the&portal%", "https://chat.example.test/chat/"


def coded(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


def hashed(text: str) -> str:
    return coded(hashlib.sha256(text.encode()).digest())


@dataclass
class Login:
    """A user who has logged in at the mock. UserInfo answers with the claims or the status in `user_info`, or hangs."""

    code: str
    verifier: str
    id_token: str
    access_token: str
    user_info: dict[str, object] | int | None

    def by_code(self, **changes: str) -> str:
        """What the page presents to the node if the client has a secret."""
        outcome = {"code": {"code": self.code, "verifier": self.verifier, "redirect_uri": PAGE} | changes}
        return "sign-on=" + json.dumps({"outcome": outcome})

    def by_tokens(self, **changes: str) -> str:
        """The same for a public client."""
        outcome = {"tokens": {"id_token": self.id_token, "access_token": self.access_token} | changes}
        return "sign-on=" + json.dumps({"outcome": outcome})


class MockIssuer(ThreadingHTTPServer):
    """Answers with `status`, and publishes its key under each of `kids`. `fetches` counts the responses with keys.

    Its token endpoint demands `CLIENT_SECRET`, and counts its requests in `grants`. It answers after `delay` seconds.
    """

    request_queue_size = 128

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), _Handler)
        self.url, self.key = f"http://127.0.0.1:{port}", Ed25519PrivateKey.generate()
        self.status, self.fetches, self.kids = 200, 0, ["1"]
        self.logins: list[Login] = []
        self.spent: set[str] = set()
        self.grants, self.checks_verifier = 0, True
        self.delay = 0
        #: The claims that discovery lists, and the User-Agent of each request.
        self.claims: list[str] = []
        self.agents: set[str] = set()
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()

    def token(self, name: str, kid: str = "1", **claims: object) -> str:
        """`None` removes a usual claim."""
        usual = {"iss": self.url, "aud": "xmpp", "exp": int(time.time()) + 3600, "sub": f"sub-{name}", "preferred_username": name}
        parts = {"alg": "EdDSA", "kid": kid}, {key: value for key, value in (usual | claims).items() if value is not None}
        text = ".".join(coded(json.dumps(it).encode()) for it in parts)
        return f"{text}.{coded(self.key.sign(text.encode()))}"

    def log_in(self, name: str, user_info: dict[str, object] | int | None, **claims: object) -> Login:
        """The `claims` are those of the ID token, as for `token`."""
        code, verifier, access_token = (secrets.token_urlsafe(32) for _ in range(3))
        bound = {"nonce": hashed(f"nonce {verifier}"), "at_hash": coded(hashlib.sha512(access_token.encode()).digest()[:32])}
        user_info = {"sub": f"sub-{name}"} | user_info if isinstance(user_info, dict) else user_info
        self.logins.append(Login(code, verifier, self.token(name, **bound | claims), access_token, user_info))
        return self.logins[-1]


class _Handler(BaseHTTPRequestHandler):
    server: MockIssuer

    def do_POST(self) -> None:
        issuer = self.server
        form = dict(parse_qsl(self.rfile.read(int(self.headers["content-length"])).decode()))
        issuer.grants += 1
        time.sleep(issuer.delay)

        secret = unquote(base64.b64decode(self.headers.get("authorization", "").removeprefix("Basic ")).decode().partition(":")[2])
        if issuer.status != 200:
            return self.answer(issuer.status, {})
        if secret != CLIENT_SECRET:
            return self.answer(401, {"error": "invalid_client", "error_description": f"the secret {secret} is wrong"})

        login = next((it for it in issuer.logins if it.code == form.get("code") and it.code not in issuer.spent), None)
        if not login or form["redirect_uri"] != PAGE or (issuer.checks_verifier and form["code_verifier"] != login.verifier):
            return self.answer(400, {"error": "invalid_grant", "error_description": f"the code {form.get('code')} is wrong"})
        issuer.spent.add(login.code)
        return self.answer(200, {"token_type": "Bearer", "id_token": login.id_token, "access_token": login.access_token})

    def user_info(self) -> None:
        found = (it.user_info for it in self.server.logins if self.headers["authorization"] == f"Bearer {it.access_token}")
        match next(found, 401):
            case None:
                self.rfile.read()
            case int(status):
                self.answer(status, {})
            case claims:
                self.answer(200, claims)

    def do_GET(self) -> None:
        if self.path == "/userinfo":
            return self.user_info()

        issuer = self.server
        status, page = issuer.status, {"issuer": issuer.url, "jwks_uri": f"{issuer.url}/keys"}
        page |= {f"{it}_endpoint": f"{issuer.url}/{it}" for it in ("authorization", "token", "userinfo")}
        page |= {"claims_supported": issuer.claims}
        if self.path == "/keys":
            key = {"kty": "OKP", "crv": "Ed25519", "x": coded(issuer.key.public_key().public_bytes_raw())}
            page = {"keys": [key | {"kid": it} for it in issuer.kids]}
            issuer.fetches += status == 200
        return self.answer(status, page)

    def answer(self, status: int, page: object) -> None:
        self.server.agents.add(self.headers.get("user-agent", ""))
        body = json.dumps(page).encode()
        self.send_response(status)
        self.send_header("content-length", str(len(body)))
        # The node may have given up.
        with suppress(OSError):
            self.end_headers()
            self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


async def bearer(node: Node, token: str) -> tuple[str, str]:
    """How a login by OAUTHBEARER ends, with the address that it gets or with the reason."""
    stream, _ = await opened(node)
    stream.auth("OAUTHBEARER", f"n,,\1auth=Bearer {token}\1\1")
    if (answer := await unless_unavailable(stream)) is None:
        return UNAVAILABLE, ""
    if outcome(answer) == "challenge":
        assert json.loads(base64.b64decode(answer.text))["openid-configuration"].endswith("/.well-known/openid-configuration")
        stream.respond("\1")
        answer = await stream.next()
    if outcome(answer) != "success":
        return outcome(answer), answer.findtext("{*}text")
    await stream.begin()
    return "success", (await stream.bind()).split("/")[0]


def doctor(node: Node) -> Report:
    command = [node.binaries / "xmpp", "--socket", node.socket, "-o", "json", "doctor", "--dns", node.cluster.dns]
    return read(subprocess.run(command, capture_output=True, text=True, timeout=PATIENCE))


def follow_manual(node: Node, heading: str, documented: str, actual: str, **environment: str) -> None:
    """Runs the commands of a section as they are written, but with the `actual` URL on loopback in place of the `documented` one."""
    xmpp = [node.binaries / "xmpp", "--socket", node.socket]
    run_section(xmpp, node.log.parent, heading, {documented: actual}, **environment)


def run_section(xmpp: list[object], directory: Path, heading: str, urls: dict[str, str], **environment: str) -> None:
    """The same up to the next heading, for the command `xmpp` and several URLs. The file `client-secret` has that of the mock."""
    section = re.split("\n#+ ", MANUAL.read_text().split(f"# {heading}\n")[1])[0]
    commands = "".join(re.findall("```sh\n(.*?)```", section, re.DOTALL))
    for documented, actual in urls.items():
        assert documented in commands
        commands = commands.replace(documented, actual)

    (directory / "client-secret").write_text(CLIENT_SECRET)
    script = f'xmpp() {{ {shlex.join(map(str, xmpp))} "$@"; }}\n{commands}'
    options = {"cwd": directory, "env": os.environ | environment, "timeout": 30 * CEILING}
    done = subprocess.run(["sh", "-ec", script], stdin=subprocess.DEVNULL, capture_output=True, text=True, **options)
    assert done.returncode == 0, done.stdout + done.stderr
