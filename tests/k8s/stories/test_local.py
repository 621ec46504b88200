"""`make cluster`: its checks, and all that it does once Kubernetes has the images."""

import json
import os
import re
import shutil
import ssl
import subprocess
from collections.abc import Iterator
from contextlib import closing, contextmanager
from http.client import HTTPSConnection
from pathlib import Path

import pytest
from chatting import connect
from clusters import CHANGE, Cluster
from strict import for_bridges

from bed import ROOT, Bed, eventually, run

pytestmark = pytest.mark.no_label_rule("the script applies the examples as they are")


@pytest.fixture(scope="module")
def folder(bed: Bed, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("local") / "with blank"
    folder.mkdir(mode=0o700)
    (folder / "kubeconfig").write_text(bed.kubectl("config", "view", "--raw", "--flatten"))
    return folder


def install(folder: Path, namespace: str) -> str:
    values = "crds.create=false,networkPolicy.enabled=true"
    return run(ROOT / "scripts/cluster/install", folder, namespace, "dev", "--set", values, within=4 * CHANGE)


@pytest.fixture(scope="module")
def printed(bed: Bed, namespace: str, folder: Path) -> Iterator[str]:
    bed.apply(for_bridges(namespace))
    yield install(folder, namespace)
    bed.kubectl("delete", "xmc", "--all", "--namespace", namespace, "--wait", within=CHANGE)
    bed.helm("uninstall", namespace, "--namespace", namespace)


def test_a_message_arrives_and_the_printed_command_sends_another(bed: Bed, namespace: str, printed: str) -> None:
    assert "juliet@example.test: Wherefore art thou?" in printed
    select, _forward, send = re.findall(r"^    (\S.*)", printed, re.MULTILINE)
    with bed.port(namespace, "pod/xmpp-0", 5221) as port:
        assert "accepted" in run("env", "-C", ROOT, "sh", "-ec", f"{select}; {send} --port {port}")


def test_the_printed_environment_has_the_plugin(folder: Path, printed: str) -> None:
    select = re.search(r"^    (\S.*)", printed, re.MULTILINE)[1]
    output = run("sh", "-ec", f"{select}; command -v kubectl-xmpp; kubectl xmpp user list")
    assert output.startswith(f"{folder}/") and "juliet" in output
    group = run("sh", "-ec", f"{select}; kubectl xmpp group show Everyone")
    assert "juliet@" in group and "general@" in group


@pytest.mark.usefixtures("printed")
def test_the_doctor_in_a_pod_has_only_notices_about_dns(namespace: str) -> None:
    command = ["kubectl", "exec", "--namespace", namespace, "xmpp-0", "--", "xmpp", "doctor", "-o", "json"]
    # The exit code also depends on the load and the disk of this machine.
    findings = json.loads(subprocess.run(command, capture_output=True, timeout=CHANGE).stdout)["findings"]
    assert [it for it in findings if it["code"].startswith("srv_") and it["severity"] != "notice"] == []


def test_a_client_logs_in_as_printed(bed: Bed, namespace: str, printed: str) -> None:
    user, domain, password, number = re.search(r"client +(\w+)@(\S+), password (\S+)\s.* (\d+) \(STARTTLS", printed).groups()
    with bed.port(namespace, "pod/xmpp-0", number) as port, closing(connect(port, domain, None)) as client:
        client.scram(user, password)
        assert client.bind().startswith(f"{user}@{domain}/")


def test_the_printed_address_serves_the_web_client(bed: Bed, namespace: str, folder: Path, printed: str) -> None:
    if os.environ.get("XMPP_WEB_CLIENT") == "no":
        assert "it could not be built" in printed
        return

    number, path = re.search(r"Web client +https://localhost:(\d+)(\S+)", printed).groups()
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    context.check_hostname = False
    with bed.port(namespace, "pod/xmpp-0", number) as port, closing(HTTPSConnection("localhost", port, context=context, timeout=CHANGE)) as web:
        web.request("GET", path)
        assert b"/main.js" in web.getresponse().read()


def test_the_web_pages_accept_the_printed_login(bed: Bed, namespace: str, folder: Path, printed: str) -> None:
    number, user, password = re.search(r"https://localhost:(\d+), user (\w+), password (\S+)", printed).groups()
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    context.check_hostname = False
    with bed.port(namespace, "pod/xmpp-0", number) as port, closing(HTTPSConnection("localhost", port, context=context, timeout=CHANGE)) as web:
        headers = {"Content-Type": "application/x-www-form-urlencoded", "Origin": f"https://localhost:{port}"}
        web.request("POST", "/login", f"name={user}&password={password}", headers)
        answer = web.getresponse()
        page = answer.read()
        assert answer.status == 303, page
        web.request("GET", "/users", headers={"Cookie": answer.headers["Set-Cookie"].partition(";")[0]})
        assert b"juliet" in web.getresponse().read()


@pytest.mark.usefixtures("printed")
def test_a_second_call_replaces_no_member(bed: Bed, namespace: str, folder: Path) -> None:
    before = Cluster(bed, namespace).uids()
    install(folder, namespace)
    assert Cluster(bed, namespace).uids() == before


def plugin(namespace: str, *arguments: str | Path) -> list[str | Path]:
    return [Path(os.environ["XMPP_BIN"]) / "kubectl-xmpp", *arguments, "--namespace", namespace]


@contextmanager
def forwarded(namespace: str) -> Iterator[int]:
    """The local port of `kubectl xmpp web`."""
    with subprocess.Popen(plugin(namespace, "web", "--port", "0", "--no-browser"), stdout=subprocess.PIPE, text=True) as process:
        try:
            yield int(re.search(r"https://127.0.0.1:(\d+)/", process.stdout.readline())[1])
        finally:
            process.terminate()


@pytest.mark.usefixtures("printed")
def test_the_plugin_opens_the_pages_whose_accounts_follow_the_secret(bed: Bed, namespace: str, folder: Path) -> None:
    cluster = Cluster(bed, namespace)
    before = cluster.uids()
    context = ssl.create_default_context(cafile=folder / "ca.crt")
    context.check_hostname = False

    def ask(path: str, form: str | None = None, cookie: str = "") -> tuple[int, str, str]:
        with closing(HTTPSConnection("127.0.0.1", port, context=context, timeout=CHANGE)) as web:
            web.request("POST" if form else "GET", path, form, {"Content-Type": "application/x-www-form-urlencoded", "Cookie": cookie})
            answer = web.getresponse()
            return answer.status, answer.headers.get("Set-Cookie", "").partition(";")[0], answer.read().decode()

    def edit(**fields: object) -> None:
        bed.kubectl("patch", "secret", "web-admins", "--namespace", namespace, "--type=merge", "-p", json.dumps(fields))

    edit(stringData={"ann": "dummy-password", "bob": "tiny"})
    eventually(lambda: "key bob" in cluster.condition("WebReady")["message"], "the invalid key is named", within=CHANGE)
    eventually(lambda: cluster.condition("Ready")["status"] == "True", "the cluster is ready", within=CHANGE)
    with forwarded(namespace) as port:
        cookie = eventually(lambda: ask("/login", "name=ann&password=dummy-password")[1], "ann logs in", within=CHANGE)
        assert f"XmppCluster {namespace}/xmpp manages" in ask("/user/remove?name=juliet", cookie=cookie)[2]
        edit(data={"ann": None, "bob": None})
        eventually(lambda: ask("/users", cookie=cookie)[0] == 303, "the session ends", within=CHANGE)
    assert cluster.uids() == before


@pytest.mark.usefixtures("printed")
def test_the_plugin_reaches_users_rooms_imports_and_backups(namespace: str, tmp_path: Path) -> None:
    def call(*arguments: str | Path) -> str:
        return run(*plugin(namespace, *arguments), given="")

    (tmp_path / "password").write_text("dummy-password")
    call("user", "add", "nurse", "--password-file", tmp_path / "password")
    call("room", "add", "hall")
    assert "hall" in call("room", "list")
    accounts = tmp_path / "prosody/example%2etest/accounts"
    accounts.mkdir(parents=True)
    (accounts / "tybalt.dat").write_text('return { ["password"] = "dummy-password"; };')
    call("import", tmp_path / "prosody")
    assert {"nurse", "tybalt"} <= {user["name"] for user in json.loads(call("user", "list", "-o", "json"))}

    xmpp, key, backup = Path(os.environ["XMPP_BIN"]) / "xmpp", tmp_path / "key", tmp_path / "backup"
    with pytest.raises(ValueError, match="recipient"):
        call("backup", "add", backup, "--recipient", "invalid")
    assert not backup.exists()
    call("backup", "add", backup, "--recipient", re.search(r"age1\w{58}", run(xmpp, "backup", "key", key))[0])
    assert '"users": 4' in run(xmpp, "-o", "json", "backup", "show", backup, "--identity", key)


def test_all_missing_tools_are_named_before_anything_is_built(tmp_path: Path) -> None:
    for tool in ("bash", "date", "dirname", "uname"):
        (tmp_path / tool).symlink_to(shutil.which(tool))
    with pytest.raises(ValueError, match="(?s)cargo.*python3 is.*docker is.*kind is.*kubectl is.*helm is.*nothing was built"):
        run("env", "-i", f"PATH={tmp_path}", f"HOME={tmp_path}", "XMPP_K8S_BED=kind", ROOT / "scripts/cluster/local", "up")
    assert not (tmp_path / ".cache").exists()
