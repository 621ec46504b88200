"""Logins of apps and of the web client at a real Keycloak, which is set up by the commands in docs/how-to/openid-connect.md."""

import hashlib
import html
import http.client
import json
import os
import re
import shlex
import signal
import subprocess
from collections.abc import Iterator
from contextlib import closing, suppress
from pathlib import Path
from urllib.parse import parse_qs, urlencode, urlsplit

import pytest
from playwright.async_api import expect

import foreign
from diagnosis import read
from directories import SECRET, online, password, roster
from harness import CEILING, Harness, eventually, wait_until
from issuers import bearer, coded, doctor, follow_manual, run_section
from test_invitations import Site
from web_chat import DOMAIN, Colleague, colleagues, team

__all__ = ["team"]

pytestmark = [pytest.mark.slow, pytest.mark.ceiling(600)]

VERSION = "26.7.3"
CALLBACK, PROTOCOL = "https://chat.example.test/callback", "/realms/company/protocol/openid-connect"
USERS = {"ann": ["staff", "sales"], "bob": ["staff", "sales"], "carl@corp.example.test": ["staff"], "dora": ["sales"], "eve": []}


def archive() -> Path:
    foreign.need("mvn", "java", "jar")

    def fetch(place: Path) -> None:
        options = f"-Dmaven.repo.local={foreign.CACHE / 'maven'}", f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:zip"
        foreign.run("mvn", "-q", "-B", "dependency:copy", *options, "-DoutputDirectory=.", cwd=place, tries=3)

    return foreign.made(f"keycloak-{VERSION}", [], fetch) / f"keycloak-quarkus-dist-{VERSION}.zip"


def realm() -> dict[str, object]:
    """What a company has before it follows the manual. The client `other-app` has no mappers."""
    users = [
        {"username": name, "enabled": True, "groups": groups, "credentials": [{"type": "password", "value": password(name)}]}
        | {"firstName": name.split("@")[0].title(), "lastName": "Doe", "email": f"user{at}@example.test"}
        for at, (name, groups) in enumerate(USERS.items())
    ]
    groups = [{"name": it} for it in ("staff", "sales", "support")]
    other = {"clientId": "other-app", "publicClient": True, "redirectUris": [CALLBACK]}
    return {"realm": "company", "enabled": True, "groups": groups, "users": users, "clients": [other]}


class Keycloak:
    """In production mode on one host. It serves plain HTTP, as it does behind a proxy that terminates TLS."""

    def __init__(self, directory: Path, port: int) -> None:
        foreign.run("jar", "--extract", "--file", archive(), cwd=directory)
        self.home, self.log = directory / f"keycloak-{VERSION}", directory / "keycloak.log"
        self.port, self.url = port, f"http://127.0.0.1:{port}"
        for script in (self.home / "bin").glob("*.sh"):
            script.chmod(0o755)
        (self.home / "data/import").mkdir(parents=True)
        (self.home / "data/import/company-realm.json").write_text(json.dumps(realm()))
        #: For `kcadm.sh`, which keeps its session in the home directory.
        self.environment = {
            "PATH": f"{self.home}/bin:{os.environ['PATH']}",
            "KC_CLI_PASSWORD": SECRET,
            "KC_OPTS": f"-Duser.home={directory} -XX:TieredStopAtLevel=1",
        }
        command = [self.home / "bin/kc.sh", "start", "--import-realm", "--db=dev-file", "--cache=local", f"--hostname={self.url}"]
        command += ["--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}"]
        settings = {"KC_BOOTSTRAP_ADMIN_USERNAME": "admin", "KC_BOOTSTRAP_ADMIN_PASSWORD": SECRET}
        settings["JAVA_OPTS_APPEND"] = "-XX:TieredStopAtLevel=1"
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(command, env=os.environ | settings, stdout=log, stderr=log, start_new_session=True)

    def is_ready(self) -> bool:
        if self.process.poll() is not None:
            pytest.fail(self.log.read_text())
        with suppress(OSError):
            return self.request("/realms/company/.well-known/openid-configuration")[0].status == 200
        return False

    def kill(self) -> None:
        if self.process.poll() is None:
            os.killpg(self.process.pid, signal.SIGKILL)
            self.process.wait()

    def request(self, path: str, form: dict[str, str] | None = None, cookie: str = "") -> tuple[http.client.HTTPResponse, str]:
        headers = {"content-type": "application/x-www-form-urlencoded", "cookie": cookie}
        with closing(http.client.HTTPConnection("127.0.0.1", self.port, timeout=6 * CEILING)) as connection:
            connection.request("POST" if form else "GET", path, form and urlencode(form), headers)
            answer = connection.getresponse()
            return answer, answer.read().decode()

    def kcadm(self, line: str) -> str:
        """An administrator's command, after the manual has logged in."""
        return foreign.run("kcadm.sh", *shlex.split(line), "-r", "company", env=self.environment).strip()

    def token(self, name: str, client: str = "chat-app") -> str:
        """An access token, as an app gets it: by the login form, an authorization code and PKCE."""
        common, verifier = {"client_id": client, "redirect_uri": CALLBACK}, coded(os.urandom(32))
        challenge = {"code_challenge": coded(hashlib.sha256(verifier.encode()).digest()), "code_challenge_method": "S256"}
        answer, page = self.request(f"{PROTOCOL}/auth?" + urlencode(common | challenge | {"response_type": "code", "scope": "openid"}))
        assert answer.status == 200, page
        cookie = "; ".join(it.split(";")[0] for it in answer.headers.get_all("set-cookie"))
        action = html.unescape(re.search(r'<form[^>]* action="([^"]+)"', page)[1]).removeprefix(self.url)
        answer, page = self.request(action, {"username": name, "password": password(name)}, cookie)
        assert answer.status == 302, page
        (code,) = parse_qs(urlsplit(answer.headers["location"]).query)["code"]
        _, page = self.request(f"{PROTOCOL}/token", common | {"grant_type": "authorization_code", "code": code, "code_verifier": verifier})
        return json.loads(page)["access_token"]


@pytest.fixture
def keycloak(harness: Harness) -> Iterator[Keycloak]:
    made = Keycloak(harness.directory, harness.port + 10)
    try:
        wait_until(made.is_ready, "Keycloak serves its realm", within=600)
        yield made
    finally:
        made.kill()


async def test_only_a_verified_address_names_a_user(harness: Harness, keycloak: Keycloak) -> None:
    async with harness.node() as node:
        follow_manual(node, "Keycloak", "https://id.example.test", keycloak.url, **keycloak.environment)
        node.printed(f"domain set {node.domain} --oidc-name-claim email")
        (ann,) = json.loads(keycloak.kcadm("get users -q username=ann"))
        keycloak.kcadm(f"update users/{ann['id']} -s emailVerified=true")
        assert await bearer(node, keycloak.token("ann")) == ("success", "user0@example.test")
        assert (await bearer(node, keycloak.token("bob")))[0] == "not-authorized"


async def test_the_manual_admits_the_users_of_keycloak(harness: Harness, keycloak: Keycloak) -> None:
    async with harness.node() as node:
        follow_manual(node, "Keycloak", "https://id.example.test", keycloak.url, **keycloak.environment)
        assert await bearer(node, keycloak.token("ann")) == ("success", "ann@example.test")
        bob = await online(node, "bob", keycloak.token("bob"))
        assert await roster(bob) == {"ann": ("Ann Doe", ["sales"])}

        carl = keycloak.token("carl@corp.example.test")
        for token, cause in [
            (keycloak.token("ann", "other-app"), "another audience (aud)"),
            (keycloak.token("dora"), 'groups is ["sales"], expected staff'),
            (keycloak.token("eve"), "groups is missing"),
            (carl, "the name domains are example.test"),
        ]:
            assert (await bearer(node, token))[0] == "not-authorized"
            assert cause in doctor(node).one("clients_refused", "cause oidc_claims")["what"]
        assert "another audience (aud)" in node.log.read_text()

        node.printed(f"domain set {node.domain} --oidc-name-domain corp.example.test")
        keycloak.kill()
        assert await bearer(node, carl) == ("success", "carl@example.test")


async def log_in(one: Colleague) -> None:
    await one.page.get_by_role("button", name="Log in with single sign-on").click()
    await one.page.locator("#password").fill(password(one.name))
    # With a session, Keycloak asks only for the password.
    if await one.page.locator("#username").is_visible():
        await one.page.locator("#username").fill(one.name)
    await one.page.locator("#kc-login").click()


async def test_the_manual_admits_users_to_the_web_client(team: Site, keycloak: Keycloak) -> None:
    def follow(heading: str, urls: dict[str, str]) -> None:
        run_section([team.xmpp, "--node", team.home(1)], team.directory, heading, urls, **keycloak.environment)

    def doctor_says(text: str) -> bool:
        assert text in (said := json.dumps(read(team.run(1, "-o", "json", "doctor", "--dns", "127.0.0.1:1")).findings)), said
        return True

    async def is_refused(one: Colleague, on_page: str, by_doctor: str) -> None:
        await expect(one.page.get_by_text(on_page)).to_be_visible()
        await eventually(lambda: doctor_says(by_doctor), "the doctor names the cause")

    async def is_admitted(one: Colleague) -> None:
        await log_in(one)
        await one.is_in()
        await one.page.reload()
        await one.is_in()
        await one.log_out()

    follow("Keycloak", {"https://id.example.test": keycloak.url})
    follow("Keycloak and the web client", {"https://chat.example.test": "https://{}:{}".format(*team.at(1, 5443))})
    web = "clients/" + keycloak.kcadm("get clients -q clientId=chat-web --fields id --format csv --noquotes")

    async with colleagues(team, hosts=["127.0.0.1"]) as colleague:
        ann = await colleague("ann", log_in=False)
        await is_admitted(ann)
        assert "sales" in str(team.do(1, "user", "show", "ann")["groups"])

        # Discovery now lists a scope that the web client may not request.
        keycloak.kcadm("create client-scopes -s name=groups -s protocol=openid-connect")
        team.do(1, "domain", "set", DOMAIN, "--oidc-scope", "groups")
        await ann.to("/chat/")
        await ann.page.get_by_role("button", name="Log in with single sign-on").click()
        await is_refused(ann, "Invalid scopes", "refuses one of the scopes")
        team.do(1, "domain", "set", DOMAIN, "--oidc-scope", "")
        team.run(1, "doctor", "--dns", "127.0.0.1:1")
        await ann.to("/chat/")
        assert "email groups" in await ann.page.locator("body").get_attribute("data-settings"), "the doctor has renewed the discovery"
        await is_admitted(ann)

        keycloak.kcadm(f"update {web} -s publicClient=false")
        await log_in(ann)
        await is_refused(ann, "Single sign-on has failed", "demands a client secret of chat-web")
        team.do(1, "domain", "set", DOMAIN, "--oidc-client-secret-file", "-", given="not-the-secret")
        assert doctor_says("web_client_secret_refused")

        follow("Keycloak with a client secret", {})
        await ann.to("/chat/")
        await is_admitted(ann)

        # The mapper serves only UserInfo, and then nothing.
        mapper = f"{web}/protocol-mappers/models/" + keycloak.kcadm(f"get {web}/protocol-mappers/models --fields id --format csv --noquotes")
        keycloak.kcadm(f"""update {mapper} -s 'config."id.token.claim"=false' -s 'config."userinfo.token.claim"=true'""")
        await is_admitted(ann)
        keycloak.kcadm(f"delete {mapper}")
        await log_in(ann)
        await is_refused(ann, "lists no group", "lacks a mapper or a scope")
