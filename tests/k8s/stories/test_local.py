"""`make cluster`: its checks, and all that it does once Kubernetes has the images."""

import re
import shutil
import ssl
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPSConnection
from pathlib import Path

import pytest
from client import Client
from clusters import CHANGE, Cluster

from bed import ROOT, Bed, run


@pytest.fixture(scope="module")
def folder(bed: Bed, tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("local") / "with blank"
    folder.mkdir(mode=0o700)
    (folder / "kubeconfig").write_text(bed.kubectl("config", "view", "--raw", "--flatten"))
    return folder


def install(folder: Path, namespace: str) -> str:
    return run(ROOT / "scripts/cluster-install", folder, namespace, "dev", "--set", "crds.create=false", within=4 * CHANGE)


@pytest.fixture(scope="module")
def printed(bed: Bed, namespace: str, folder: Path) -> Iterator[str]:
    yield install(folder, namespace)
    bed.kubectl("delete", "xmc", "--all", "--namespace", namespace, "--wait", within=CHANGE)
    bed.helm("uninstall", namespace, "--namespace", namespace)


def test_a_message_arrives_and_the_printed_command_sends_another(bed: Bed, namespace: str, printed: str) -> None:
    assert "juliet@example.test: Wherefore art thou?" in printed
    select, _forward, send = re.findall(r"^    (\S.*)", printed, re.MULTILINE)
    with bed.port(namespace, "pod/xmpp-0", 5221) as port:
        assert "accepted" in run("env", "-C", ROOT, "sh", "-ec", f"{select}; {send} --port {port}")


def test_a_client_logs_in_as_printed(bed: Bed, namespace: str, printed: str) -> None:
    user, domain, password, number = re.search(r"client +(\w+)@(\S+), password (\S+)\s.* (\d+) \(STARTTLS", printed).groups()
    with bed.port(namespace, "pod/xmpp-0", number) as port, closing(Client(port, domain, None)) as client:
        client.scram(user, password)
        assert client.bind().startswith(f"{user}@{domain}/")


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


def test_all_missing_tools_are_named_before_anything_is_built(tmp_path: Path) -> None:
    for tool in ("bash", "date", "dirname", "uname"):
        (tmp_path / tool).symlink_to(shutil.which(tool))
    with pytest.raises(ValueError, match="(?s)cargo.*python3 is.*docker is.*kind is.*kubectl is.*helm is.*nothing was built"):
        run("env", "-i", f"PATH={tmp_path}", f"HOME={tmp_path}", "XMPP_K8S_BED=kind", ROOT / "scripts/cluster", "up")
    assert not (tmp_path / ".cache").exists()
