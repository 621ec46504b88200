"""A script of administration commands has the same effect with the last release and with this build."""

import shutil
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest

from harness import DOMAIN, Authority, Harness, wait_until
from installation import Installation, last_release

#: Commands that the script may omit. A command of the release that is neither here nor in the script fails the test.
OMITTED = {
    "they change nothing": """
        status, doctor, support-bundle, completions, import, data export, rescue, backup, backup ca, backup inspect, backup key,
        backup list, backup show, backup verify, cluster dns, cluster level, cluster status, callbridge show, domain show, erasure list,
        federation links, federation reports, federation test, jitsi conferences, jitsi haproxy, jitsi list, jitsi show, jitsi status,
        room list, room service show, store status, store usage, web show, acme status, abuse top, abuse find-messages,
        abuse list-rooms, abuse show-file, app events, app show, backup check-restore""",
    "they change data or sessions, and no setting": """
        data import, erasure cancel, erasure now, federation dismiss, store accept-gap, abuse delete-file, abuse delete-message,
        abuse delete-offline, abuse destroy-rooms, user end-session, user invite, user invitation remove, user link, user reset-password,
        user revoke-device, user test-push, acme retry, reload, announce, store check""",
    "they create, repair or end a cluster or a member": """
        init, invite, join, reset, restore, demo, cluster initialize, cluster join, cluster level raise, cluster reach, cluster recover,
        cluster remove, cluster skip, cluster take-over, cluster transfer-leader, backup clear-database""",
}

#: Keys whose values may be reworded, or differ between two runs of one build.
VOLATILE = {"message", "created", "since", "at", "bytes", "used", "cursor", "last", "memory_bytes", "next_attempt", "delivered"}

#: Keys whose values differ from those of the release on purpose, each with the reason.
INTENDED: dict[str, str] = {}

FILES = {
    "password": "correct horse",
    "other-password": "battery staple",
    "secret": "s" * 32,
    "other-secret": "t" * 32,
    "users": "bob:secret of bob\ncyd:secret of cyd\ndan:secret of dan",
    "jitsi.env": """
        XMPP_DOMAIN=meet.test
        XMPP_AUTH_DOMAIN=auth.meet.test
        XMPP_MUC_DOMAIN=muc.meet.test
        JICOFO_AUTH_PASSWORD=jicofo-password
        JVB_AUTH_PASSWORD=jvb-password
        JIGASI_XMPP_PASSWORD=jigasi-password
        PROSODY_ADMINS=ann@example.test
        ENABLE_AUTH=1
        AUTH_TYPE=jwt
        JWT_APP_ID=app
        JWT_APP_SECRET=ssssssssssssssssssssssssssssssss
        JWT_ALLOW_EMPTY=1""",
}


@dataclass(frozen=True)
class Step:
    line: str
    code: int
    #: What is compared after it.
    views: list[str]


def script(port: int) -> Iterator[Step]:
    words = {
        "closed": port,
        "free": port + 1,
        "ldap": f"--no-directory-check --ldap-url ldaps://127.0.0.1:{port} --ldap-base dc=b",
        "oidc": f"--no-directory-check --oidc-issuer https://127.0.0.1:{port} --oidc-audience chat",
        "accounts": "--jicofo-password-file password --jvb-password-file password",
    }
    views = []
    for line in Path(__file__).with_name("administration.txt").read_text().splitlines():
        if line.startswith(">"):
            views = line.removeprefix("> ").split("; ")
        elif line and not line.startswith("#"):
            code, line = line.split(" ", 1) if line[0].isdigit() else (0, line)
            yield Step(line.format(**words), int(code), views)


def contacts_directory(node: Installation) -> bool:
    """Whether the node contacts the directory of b.test without waiting for a login."""
    directory = node.ask("reveal_settings", domain="b.test").get("directory") or {}
    return "oidc" in directory or directory.get("ldap", {}).get("sync_seconds", 0) > 0


def has_directory_fault(node: Installation) -> bool:
    return any("fault" in domain.get("directory", {}) for domain in node.shown("domain list"))


def effect(node: Installation, step: Step) -> dict[str, object]:
    done = node.run(step.line)
    found = {"exit code": done.returncode, "message": done.stderr}
    if step.line == "enable":
        node.wait_until_ready()
    # The command does not wait for that contact, so its outcome appears a moment later.
    if "domain list" in step.views and contacts_directory(node):
        wait_until(lambda: has_directory_fault(node), "the node reports that the directory is unreachable")

    for view in step.views:
        if view == "node.toml":
            found[view] = node.configuration()
        elif view.startswith("settings of "):
            found[view] = node.ask("reveal_settings", domain=view.split()[-1])
        else:
            found[view] = node.shown(view)
    return found


def keys(value: object, path: str = "") -> Iterator[str]:
    """The paths of all keys, without the positions in lists."""
    if isinstance(value, dict):
        for key, item in value.items():
            yield f"{path}/{key}"
            yield from keys(item, f"{path}/{key}")
    elif isinstance(value, list):
        for item in value:
            yield from keys(item, path)


def differences(old: object, new: object, known: set[str], path: str = "") -> Iterator[str]:
    """Where the `known` keys differ. The release omits many keys while they are empty, so a missing key is a value too."""
    if isinstance(old, dict) and isinstance(new, dict):
        for key in sorted((old.keys() | new.keys()) - VOLATILE):
            if f"{path}/{key}" in known:
                yield from differences(old.get(key, "(missing)"), new.get(key, "(missing)"), known, f"{path}/{key}")
    elif isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        for pair in zip(old, new, strict=True):
            yield from differences(*pair, known, path)
    elif old != new:
        yield f"{path}: {old!r} in the release, {new!r} now"


@pytest.fixture
def release() -> Path:
    return last_release()


def test_a_script_has_the_same_effect_as_with_the_last_release(release: Path, harness: Harness, port_offset: int) -> None:
    for name, text in FILES.items():
        (harness.directory / name).write_text("".join(line.strip() + "\n" for line in text.splitlines()))
    authority = Authority(harness.directory)
    authority.issue("b", "DNS:b.test")
    authority.issue("node", f"DNS:{DOMAIN},DNS:one.{DOMAIN}")

    # One after the other, so that both nodes have the same paths and ports.
    steps, effects = list(script(harness.port)), []
    for programs in release, harness.binaries:
        with Installation(programs, harness.directory / "node", port_offset, "127.0.0.61") as node:
            effects.append([effect(node, step) for step in steps])
        shutil.rmtree(node.directory)

    faults, known = [], set(keys(effects[0])) - INTENDED.keys()
    for step, old, new in zip(steps, *effects, strict=True):
        faults += [f"xmpp {step.line}\n    {it}" for it in differences(old, new, known)]
        # Two equal failures would prove nothing.
        if old["exit code"] != step.code:
            faults.append(f"xmpp {step.line}\n    the release exits with {old['exit code']} instead of {step.code}: {old['message']}")
    assert not faults, "\n".join(faults)
    for view in {view for step in steps for view in step.views}:
        assert any(it.get(view) for it in effects[0]), f"`{view}` never shows anything"


def test_the_script_has_every_command_that_changes_settings(release: Path, tmp_path: Path) -> None:
    # Unlike the help, the manual pages include hidden commands.
    Installation(release, tmp_path / "node", 0).printed("man pages")
    pages = {it.stem.removeprefix("xmpp-"): it.read_text() for it in (tmp_path / "pages").glob("xmpp-*.1")}
    commands = {name for name, text in pages.items() if ".SH SUBCOMMANDS" not in text}
    assert "callbridge-limit" in commands

    def command(line: str) -> str:
        words = "-".join(line.split()) + "-"
        return max((name for name in pages if words.startswith(name + "-")), key=len, default="")

    lines = [line for step in script(0) for line in (step.line, *step.views) if not line.startswith(("node.toml", "settings of"))]
    lines += [line for text in OMITTED.values() for line in text.split(",")]
    assert not commands - set(map(command, lines)), "add these commands to administration.txt"
