"""The manual against the programs: the first guides run as written, and all commands, options and manifest fields exist."""

import functools
import re
import subprocess
import textwrap
from pathlib import Path

import pytest
import yaml

from conftest import binaries
from hosts import ROOT as CAN_MAKE_HOSTS
from hosts import Host
from test_five_commands import DOMAIN, hosts, typed  # noqa: F401

ROOT = Path(__file__).resolve().parents[3]
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").rglob("*.md"))]


def blocks(text: str, language: str) -> list[str]:
    """The code blocks of a language, also those inside a list."""
    found = re.findall(rf"(?ms)^ *```{language}\b[^\n]*\n(.*?)^ *```", text)
    return [textwrap.dedent(block) for block in found]


def steps(page: str, heading: str) -> list[str]:
    """The shell blocks in one section of a page."""
    text = (ROOT / "docs" / page).read_text()
    return blocks(text.split(f"\n## {heading}\n")[1].split("\n## ")[0], "sh")


def join_line(printed: str) -> str:
    [line] = re.findall(r"(?m)^xmpp join .*", printed)
    return line


def redeem(link: str, member: Host, visitor: Host) -> None:
    """Submits the form on the landing page of an invitation."""
    connection = ["--cacert", member.directory / "domain-ca.crt", "--resolve", f"chat.{DOMAIN}:5443:{member.address}", "--noproxy", "*"]
    form = ["--data", "name=juliet&password=a+new+password&again=a+new+password"]
    done = visitor.run("curl", "--silent", "--show-error", "--fail-with-body", *connection, *form, link)
    assert done.returncode == 0, done


@pytest.mark.skipif(not CAN_MAKE_HOSTS, reason="only root can make namespaces")
def test_the_guides_lead_from_three_hosts_to_an_invited_user_who_survives_a_restore(
    hosts: tuple[list[Host], Host],  # noqa: F811
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    members, visitor = hosts
    first, second, third = members
    [init] = steps("getting-started/by-hand.md", "3. Create the cluster")
    [invite] = steps("getting-started/by-hand.md", "8. Invite a user")
    key, nightly, verify, _bucket = steps("how-to/backup.md", "Back up on hosts")
    [restore] = steps("how-to/backup.md", "Restore on hosts")
    monkeypatch.chdir(tmp_path)

    def follow(host: Host, block: str) -> str:
        return typed(host, "set -e\n" + block.replace("/mnt/", f"{tmp_path}/"))

    line = join_line(follow(first, init))
    follow(second, line)
    follow(third, line)
    [link] = re.findall(r"https://\S+", follow(second, invite))
    redeem(link, third, visitor)

    for block in (key, nightly, nightly, verify):
        follow(second, block)

    # The cluster is lost, and the devices still have its CA. The last host is new, and the others are reused.
    trusted = (first.directory / "domain-ca.crt").read_text()
    for host in members:
        follow(host, "xmpp disable")
    for host in (first, second):
        follow(host, f"xmpp rescue {host.name}.jsonl && xmpp reset --force --yes")
    third.directory.rename(tmp_path / "lost")

    line = join_line(follow(first, restore))
    follow(second, line)
    follow(third, line)
    assert "juliet" in follow(third, "xmpp user list")
    assert [(host.directory / "domain-ca.crt").read_text() for host in members] == [trusted] * 3


@functools.cache
def usage(*command: str) -> str:
    """The help of a command, or nothing if there is no such command."""
    done = subprocess.run([binaries() / "xmpp", *command, "--help"], capture_output=True, text=True, timeout=30)
    return done.stdout if done.returncode == 0 else ""


def command_faults(line: str) -> list[str]:
    """What `xmpp` does not know of a command line."""
    words = re.sub(r"--(socket|node) \S+", "", line).split()
    command = []
    for word in words:
        takes_command = "<COMMAND>" in usage(*command) or "[COMMAND]" in usage(*command)
        if not takes_command or not re.fullmatch(r"[a-z][a-z-]*", word):
            break
        if not usage(*command, word):
            return [word]
        command.append(word)

    known = re.findall(r"--[a-z0-9-]+", usage(*command))
    return [option for option in re.findall(r"(?<!\S)--[a-z][a-z0-9-]+", line) if option not in known]


def test_the_manual_names_only_commands_and_options_that_exist() -> None:
    assert command_faults("user invite juliet --no-such-option") == ["--no-such-option"]
    assert command_faults("no-such-command") == ["no-such-command"]

    faults = []
    # The page on the command line shows mistyped commands on purpose.
    for page in (page for page in PAGES if page.name != "command-line.md"):
        text = page.read_text()
        script = "".join(blocks(text, "sh")).replace("\\\n", " ")
        lines = re.findall(r"(?m)(?:^ *|\| |-- )xmpp ([^#|;&)\n]+)", script) + re.findall(r"`xmpp ([^`|\n]+)", text)
        faults += [f"{page.relative_to(ROOT)}: xmpp {line.strip()}: {fault}" for line in lines for fault in command_faults(line)]
    assert not faults, "\n".join(faults)


def unknown_fields(value: object, schema: dict, path: str) -> list[str]:
    """The fields that the API server would reject or drop."""
    if isinstance(value, list):
        return [field for item in value for field in unknown_fields(item, schema.get("items", {}), path)]
    if not isinstance(value, dict) or "properties" not in schema or schema.get("x-kubernetes-preserve-unknown-fields"):
        return []

    unknown = [f"{path}.{name}" for name in value if name not in schema["properties"]]
    for name in value.keys() & schema["properties"].keys():
        unknown += unknown_fields(value[name], schema["properties"][name], f"{path}.{name}")
    return unknown


def test_the_manifests_in_the_manual_have_only_fields_that_exist() -> None:
    crd = yaml.safe_load((ROOT / "charts/xmpp-operator/files/crd.yaml").read_text())
    schema = crd["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    assert unknown_fields({"bridges": [{"nam": "cb1"}]}, schema, "spec") == ["spec.bridges.nam"]

    faults = []
    for page in PAGES:
        manifests = [yaml.safe_load(block) for block in blocks(page.read_text(), "yaml") if re.search(r"(?m)^spec:", block)]
        for manifest in (it for it in manifests if it.get("kind", "XmppCluster") == "XmppCluster"):
            faults += [f"{page.relative_to(ROOT)}: {field}" for field in unknown_fields(manifest["spec"], schema, "spec")]
    assert not faults, "\n".join(faults)
