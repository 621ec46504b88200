"""docs/how-to/applications.md as written, on a node from `xmpp init`, and the commands that it names."""

import http.client
import json
import os
import re
import signal
import socket
import ssl
import subprocess
import sys
import urllib.parse
from collections.abc import Iterator
from contextlib import ExitStack, closing, contextmanager, suppress
from pathlib import Path

import pytest
import yaml

from conftest import binaries
from harness import CEILING, DOMAIN, need, wait_until
from hosts import ROOT as CAN_MAKE_HOSTS
from raw_client.blocking import Connection
from test_guides import ROOT, blocks, steps

PAGE = "how-to/applications.md"
TEXT = (ROOT / "docs" / PAGE).read_text()
PASSWORD, ROOM, TIMEOUT = "correct horse battery", f"ops@conference.{DOMAIN}", 6 * CEILING
#: A shell with its own /etc/hosts, which exports all variables.
SHELL = "unshare", "--mount", "bash", "-aeo", "pipefail", "-c", 'mount --no-mtab --bind hosts /etc/hosts; eval "$0"'

pytestmark = pytest.mark.skipif(not CAN_MAKE_HOSTS, reason="only root can make namespaces")


class Reader:
    """Somebody who types the page into one shell, and has juliet's chat app open."""

    juliet: Connection

    def __init__(self, directory: Path, offset: int) -> None:
        self.directory, self.offset, self.home = directory, offset, directory / "node"
        self.variables = {"PATH": f"{binaries()}:{os.environ['PATH']}", "XMPP_NODE": str(self.home)}
        (directory / "hosts").write_text(f"127.0.0.1 localhost chat.{DOMAIN}\n")

    def run(self, script: str, given: str = "") -> subprocess.CompletedProcess[str]:
        command = [*SHELL, f"{script}\nenv -0 >variables"]
        return subprocess.run(command, cwd=self.directory, env=self.variables, input=given, capture_output=True, text=True, timeout=TIMEOUT)

    def types(self, script: str, given: str = "") -> str:
        done = self.run(script, given)
        assert done.returncode == 0, done
        self.variables = dict(it.split("=", 1) for it in (self.directory / "variables").read_text().split("\0") if it)
        return done.stdout

    def xmpp(self, line: str) -> dict:
        return json.loads(self.types(f"xmpp -o json {line}"))

    @contextmanager
    def running(self, line: str) -> Iterator[None]:
        with subprocess.Popen([*SHELL, line], cwd=self.directory, env=self.variables, start_new_session=True) as process:
            try:
                yield
            finally:
                os.killpg(process.pid, signal.SIGKILL)

    def trust(self) -> ssl.SSLContext:
        return ssl.create_default_context(cafile=self.home / "domain-ca.crt")

    def post(self, url: str, body: str, **headers: str) -> tuple[int, str]:
        parts = urllib.parse.urlsplit(url)
        with closing(http.client.HTTPConnection(parts.netloc)) as web:
            web.sock = socket.create_connection(("127.0.0.1", parts.port), TIMEOUT)
            if parts.scheme == "https":
                web.sock = self.trust().wrap_socket(web.sock, server_hostname=parts.hostname)

            web.request("POST", parts.path, body, headers)
            response = web.getresponse()
            return response.status, response.read().decode()

    def log_in(self, name: str) -> Connection:
        client = Connection(socket.create_connection(("127.0.0.1", 5222 + self.offset)), DOMAIN, TIMEOUT)
        client.start_tls(self.trust())
        client.begin()
        client.scram(name, PASSWORD)
        client.bind()
        client.send("<presence/>")
        return client


def heard(client: Connection) -> tuple[str, str]:
    """Sender and text of the next message."""
    while True:
        stanza = client.inbox.pop(0) if client.inbox else client.element()
        if stanza.get("type") == "get":
            client.answer(stanza)
        elif text := stanza.findtext("{*}body"):
            return stanza.get("from"), text


@pytest.fixture
def reader(tmp_path_factory: pytest.TempPathFactory, port_offset: int) -> Iterator[Reader]:
    """The first section has been followed. Only the node's directory and addresses differ from the page."""
    need("curl", "jq")
    reader = Reader(tmp_path_factory.mktemp("guide"), port_offset)
    [prepare] = steps(PAGE, "Prepare a server")
    place = f"--name xmpp1 --listen 127.0.0.1 --port-offset {port_offset}"

    with ExitStack() as stack:
        stack.callback(reader.run, "xmpp disable")
        reader.types(prepare.replace("xmpp init", f"xmpp init {place}").replace("/var/lib/xmpp", str(reader.home)), PASSWORD)

        reader.juliet = stack.enter_context(closing(reader.log_in("juliet")))
        reader.juliet.send(f"<presence to='{ROOM}/juliet'><x xmlns='http://jabber.org/protocol/muc'/></presence>")
        reader.juliet.take("{*}subject")
        yield reader


@pytest.mark.judge("Alertmanager")
def test_curl_and_alertmanager_post_alerts_to_a_private_room(reader: Reader, free_ports: int) -> None:
    need("prometheus-alertmanager")
    [alert] = steps(PAGE, "Post an alert")
    assert reader.types(alert) == "ok"
    assert heard(reader.juliet) == (f"{ROOM}/alerts", re.search(r"the room shows `(.*?)`", TEXT)[1])

    reader.types('echo "$HOOK" >hook-url; cp "$SSL_CERT_FILE" .')
    config = yaml.safe_load(blocks(TEXT, "yaml")[0].replace("/etc/prometheus", str(reader.directory)))
    config["route"]["group_wait"] = "0s"
    (reader.directory / "alertmanager.yml").write_text(json.dumps(config))
    address = f"127.0.0.1:{free_ports}"
    options = f"--cluster.listen-address= --web.listen-address={address} --web.external-url=http://{address}"

    def accepts() -> bool:
        body = json.dumps([{"labels": {"alertname": "DiskFull"}, "annotations": {"summary": "db1 has < 1 % left"}}])
        with suppress(OSError):
            return reader.post(f"http://{address}/api/v2/alerts", body, **{"Content-Type": "application/json"})[0] == 200
        return False

    with reader.running(f"prometheus-alertmanager --config.file=alertmanager.yml --storage.path=silences {options}"):
        wait_until(accepts, "Alertmanager has the alert", TIMEOUT)
        expected = f"[FIRING:1] DiskFull\ndb1 has < 1 % left\nhttp://{address}/#/alerts?receiver=chat"
        assert heard(reader.juliet) == (f"{ROOM}/alerts", expected)


def test_the_bot_answers_each_message_once_even_if_it_loses_its_cursor(reader: Reader) -> None:
    add, start = steps(PAGE, "Write a bot")
    program = blocks(TEXT, "python")[0]
    (reader.directory / "bot.py").write_text(program)
    reader.types(add)
    assert heard(reader.juliet) == (f"echo@{DOMAIN}", "Write to me!")

    def write(text: str) -> None:
        reader.juliet.send(f"<message type='chat' to='echo@{DOMAIN}'><body>{text}</body></message>")

    for early, late in (("one", "two"), ("three", "four")):
        write(early)
        with reader.running(start):
            assert heard(reader.juliet) == (f"echo@{DOMAIN}", f"You said: {early}")
            write(late)
            assert heard(reader.juliet) == (f"echo@{DOMAIN}", f"You said: {late}")
        (reader.directory / "cursor").unlink()

    events = [json.loads(line) for line in reader.types("xmpp app events echo -o json").splitlines()]
    assert [it["data"]["text"] for it in events[:3]] == ["Write to me!", "one", "You said: one"]
    assert 'text="one"' in reader.types(f"xmpp app events echo --after {events[0]['id']}").splitlines()[0]

    reader.types("xmpp chat disable")
    assert "the archive is disabled" in reader.run("xmpp app set echo --events 'message.*'").stderr


def test_a_hook_posts_only_with_its_current_url_and_asks_for_a_retry_at_its_limit(reader: Reader) -> None:
    added = reader.run("xmpp -o json app add ci --post-to opps")
    assert "xmpp room add" in added.stderr
    old, hello = json.loads(added.stdout)["hook_url"], '{"text": "hello", "channel": "#other"}'
    assert reader.post(old, hello)[0] == 404
    assert "already exists" in reader.run("xmpp app add ci --post-to ops").stderr

    reader.xmpp("app set ci --post-to ops")
    warning = reader.run("xmpp user remove ci --yes; xmpp app show ci").stderr
    reader.types(re.search(r"create one with `(.*?)`", warning)[1])

    new = reader.xmpp("app rotate ci")["hook_url"]
    assert [reader.post(url, hello, **{"Idempotency-Key": "build-7"}) for url in (old, new)] == [(200, "ok")] * 2
    reader.xmpp("app retire ci")
    with_scopes = f"{new.rpartition('/')[0]}/{reader.xmpp('app add shop --scopes send')['token']}"
    refused = [(old, hello), (with_scopes, hello), (new, "{"), (new, "{}")]
    assert [reader.post(*it)[0] for it in refused] == [401, 403, 400, 400]

    reader.post(new, urllib.parse.urlencode({"payload": '{"text": "a & b"}'}))
    assert [heard(reader.juliet) for _ in range(2)] == [(f"{ROOM}/ci", "hello"), (f"{ROOM}/ci", "a & b")]
    assert new.rpartition("/")[2] not in reader.types("xmpp app show ci; xmpp app list -o json; cat node/log/*")

    reader.xmpp("app set ci --requests-per-second 1")
    assert next(status for _ in range(500) if (status := reader.post(new, "{}")[0]) != 400) == 503
    assert "xmpp app rotate ci" in reader.run("xmpp app set ci --clear post-to --scopes send").stderr
    reader.xmpp("app remove ci")
    assert reader.post(new, hello)[0] == 401


def test_a_dead_webhook_is_reported_until_its_events_are_skipped(reader: Reader, free_ports: int) -> None:
    [add] = steps(PAGE, "Receive events by webhook")
    url = f"http://127.0.0.1:{free_ports}/chat"
    assert "whsec_" in reader.types(add.replace("https://shop.example.test/chat", url))
    changed = reader.xmpp("app set shop --events 'user.*'")
    assert (changed["application"]["scopes"], changed["application"]["webhook"]["url"]) == (["users", "rooms", "send"], url)
    assert not changed.keys() & {"token", "signing_secret"}

    reader.types("xmpp user add romeo", PASSWORD)
    wait_until(lambda: "failing, 1 pending" in reader.types("xmpp app list"), "the failure is known", TIMEOUT)
    (reader.directory / "zone.json").write_text("{}")
    with reader.running(f"{sys.executable} {Path(__file__).parents[1] / 'support/nameserver.py'} 127.0.0.1 {free_ports + 1} zone.json"):
        report = reader.run(f"xmpp doctor --dns 127.0.0.1:{free_ports + 1}").stdout
    assert "webhook_behind" in report

    reader.types(re.search(r"`(xmpp app seek .*?)`", report)[1])
    assert reader.xmpp("app show shop")["webhook_status"]["pending"] == 0
    assert "webhook" not in reader.xmpp("app set shop --scopes send --clear webhook,events")["application"]


@pytest.mark.judge("standardwebhooks")
def test_the_word_filter_refuses_with_its_text_and_the_doctor_misses_it(reader: Reader, free_ports: int) -> None:
    page = "how-to/approval.md"
    add, start = steps(page, "Filter words")
    [program] = blocks((ROOT / "docs" / page).read_text(), "python")
    (reader.directory / "filter.py").write_text(program.replace("8080", str(free_ports)))
    reader.types(add.replace("8080", str(free_ports)))

    def outcome(content: str) -> str:
        name = os.urandom(4).hex()
        reader.juliet.send(f"<message type='groupchat' to='{ROOM}' id='{name}'>{content}</message>")
        answer = reader.juliet.take(f"[@id='{name}']")
        return answer.findtext("{*}error/{*}text") or answer.findtext("{*}body")

    assert "Try again later" in outcome("<body>Hello</body>")
    (reader.directory / "zone.json").write_text("{}")
    with reader.running(f"{sys.executable} {Path(__file__).parents[1] / 'support/nameserver.py'} 127.0.0.1 {free_ports + 1} zone.json"):
        assert "approval_failing" in reader.run(f"xmpp doctor --dns 127.0.0.1:{free_ports + 1}").stdout

    # The Python of the tests has the library.
    with reader.running(start.replace("python3", sys.executable)):
        wait_until(lambda: outcome("<body>Hello</body>") == "Hello", "the filter approves", TIMEOUT)
        for content in ("<body>Send Bitcoin</body>", "<x xmlns='jabber:x:conference' jid='a@b' reason='bitcoin'/>"):
            assert outcome(content) == "Please pay only in the shop."


def test_an_announcement_reaches_each_person_once(reader: Reader) -> None:
    reader.xmpp("app add alerts --post-to ops")
    for name in ("romeo", "tybalt"):
        reader.types(f"xmpp user add {name}", PASSWORD)
    reader.types("xmpp user disable tybalt; xmpp user set romeo --group staff")
    assert reader.xmpp("announce Hello --group staff --dry-run") == [f"romeo@{DOMAIN}"]

    [announce] = steps("how-to/announce.md", "Send a message to all users")
    begun = reader.types(f"{announce.strip()} --online")
    number = re.search(r"announcement (\d+) was sent to 1 user\n", begun)[1]
    assert "sent to 2 users" in reader.types(f"{announce.strip()} --resume {number}")
    reader.types("xmpp announce -", "It is over.\n")

    with closing(reader.log_in("romeo")) as romeo:
        for client in (reader.juliet, romeo):
            assert [heard(client), heard(client)] == [(DOMAIN, announce.split('"')[1]), (DOMAIN, "It is over.")]
