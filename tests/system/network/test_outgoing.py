"""A node behind an outgoing proxy, whose services have certificates of the company's CA."""

import json
import socket
import subprocess
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress

from authority import Authority
from directories import attempt
from harness import Harness, Node
from issuers import doctor
from meeting import hang_up
from outgoing import DIRECT, PASSWORD, TINYPROXY, Handler, Server, presenting, tinyproxy
from test_jitsi_tokens import Key, refusal, token
from waiting import CEILING, wait_until

BUCKET_KEY = {"AWS_ACCESS_KEY_ID": "id", "AWS_SECRET_ACCESS_KEY": "secret"}
NOTE = "never use the proxy"
KEY = Key("one")


@asynccontextmanager
async def behind_proxy(harness: Harness, **variables: str) -> AsyncIterator[Node]:
    with tinyproxy(harness.directory, harness.port + 10) as proxy:
        async with harness.node(clients=f'websocket_listen = "127.0.0.1:{harness.port + 8}"') as node:
            own = {name: value for name, value in node.environment.items() if not name.upper().startswith(("AWS_", "SSL_CERT_"))}
            own = {name: value for name, value in own.items() if not name.upper().endswith("_PROXY")}
            node.environment = own | {"HTTPS_PROXY": proxy, "http_proxy": proxy} | variables
            node.restart()
            wait_until(lambda: node.xmpp("domain", "list"), "the node serves")
            yield node
            assert PASSWORD not in node.log.read_text()


def xmpp(node: Node, line: str, **environment: str) -> subprocess.CompletedProcess:
    return node.run(node.binaries / "xmpp", "--socket", node.socket, *line.split(), given="s" * 32, **environment)


def respond(request: Handler) -> None:
    """Serves the keys of tokens, and nothing else."""
    body = {"jwks": json.dumps({"keys": [KEY.jwk]}).encode(), "asap": KEY.pem}.get(request.path.split("/")[1], b"")
    request.answer(200 if body else 404, body)


async def use_each_service(node: Node, url: str, name: str, port: int) -> None:
    """Makes the node, or the command line, send a request to each service. Most of them then fail with the server's 404."""
    for domain, option in ((f"jwks.{name}.test", f"--jwks-url {url}/jwks"), (f"asap.{name}.test", f"--key-server {url}/asap")):
        node.printed(f"domain add {domain} {option}")
        assert await refusal(node.cluster, domain, token(KEY)) is None
    hang_up()

    xmpp(node, f"domain add oidc.test --oidc-issuer {url}/issuer --oidc-audience xmpp")
    xmpp(node, f"domain add hook.test --hook-url {url}/hook --hook-secret-file -")
    bucket = f"--bucket uploads --bucket-endpoint {url} --bucket-key-id id --bucket-secret-file -"
    xmpp(node, f"chat enable --upload-url https://files.test {bucket}")

    backup = "backup --passphrase-file - s3://backups/xmpp"
    xmpp(node, backup, AWS_ENDPOINT_URL=url, **BUCKET_KEY)
    (file := node.directory / "token").write_text("of-the-pod")
    xmpp(node, backup, AWS_ENDPOINT_URL=url, AWS_ENDPOINT_URL_STS=f"{url}/sts", AWS_WEB_IDENTITY_TOKEN_FILE=str(file), AWS_ROLE_ARN="role")

    xmpp(node, f"acme enable --directory {url}/acme --accept-terms --skip-check --port {port}")


async def test_all_services_use_the_proxy_its_exceptions_and_the_ca_alike(harness: Harness) -> None:
    services = "/jwks", "/asap", "/issuer", "/hook", "/uploads", "/backups", "/sts", "/acme"
    company, other = Authority(harness.directory, "company"), Authority(harness.directory, "other")
    tls = presenting(company.issue("service", "IP:127.0.0.1"))
    untrusted = presenting(other.issue("stranger", "IP:127.0.0.1"))
    with Server(tls, respond) as outside, Server(tls, respond) as inside, Server(untrusted) as stranger:
        # The operator sets these two variables for `spec.trustedCA`.
        trust = {"SSL_CERT_FILE": str(company.certificate), "SSL_CERT_DIR": "/etc/ssl/certs"}
        async with behind_proxy(harness, NO_PROXY=f"*.corp.test, 127.0.0.1:{inside.server_port},", **trust) as node:
            for server, name, source in ((outside, "outside", TINYPROXY), (inside, "inside", DIRECT)):
                await use_each_service(node, server.url, name, harness.port + 11)
                assert {it: server.sources(it) for it in services} == dict.fromkeys(services, {source})

            said = xmpp(node, f"domain add oidc.test --oidc-issuer {stranger.url} --oidc-audience xmpp").stderr
            said = " ".join(said.split())
            assert f"UnknownIssuer (through the proxy http://127.0.0.1:{harness.port + 10})" in said and not stranger.requests, said


async def test_webhooks_and_plain_hooks_stay_direct_and_the_doctor_explains_their_timeouts(harness: Harness) -> None:
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url = f"http://127.0.0.1:{silent.getsockname()[1]}"
        async with behind_proxy(harness) as node:
            node.printed(f"app add crm --events user.* --webhook {url}")
            node.user("ann", "correct horse")
            node.printed(f"domain set {node.domain} --passwords --no-directory-check --hook-url {url} --hook-secret-file -", given="s" * 32)
            await attempt(node, "bob", "correct horse")

            wait_until(lambda: node.status()["webhooks"][0].get("failure"), "the webhook times out", 15 + 3 * CEILING)
            explained = {it["code"] for it in doctor(node).findings if NOTE in " ".join(it["evidence"])}
            assert explained == {"webhook_behind", "directory_fails"}

        silent.setblocking(False)
        sources = set()
        with suppress(BlockingIOError):
            while True:
                connection, (source, _) = silent.accept()
                connection.close()
                sources.add(source)
        assert sources == {DIRECT}
