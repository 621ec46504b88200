"""A support bundle tells what somebody needs who helps, and no secret: neither the bundle nor what the command prints."""

import base64
import json
import os
import subprocess
import tarfile
from pathlib import Path

import pytest

from harness import CEILING, Stream, eventually

PASSWORD = "correct horse battery staple"


def bundle(cluster, node, *arguments, code=0):
    """What the command prints."""
    command = [cluster.binaries / "xmpp", "--socket", node.socket, "support-bundle", *map(str, arguments)]
    done = subprocess.run(command, capture_output=True, text=True, timeout=3 * CEILING)
    assert done.returncode == code, done.stderr + done.stdout
    return done.stdout + done.stderr


def unpacked(path):
    """Every file of the bundle, without the directory that they are all in."""
    with tarfile.open(path, "r:gz") as archive:
        members = archive.getmembers()
        tops = {member.name.split("/")[0] for member in members}
        assert len(tops) == 1 and all(member.isfile() for member in members), tops
        return {member.name.split("/", 1)[1]: archive.extractfile(member).read() for member in members}


def private_keys(directory):
    """The bytes of each private key, and the text of its PEM."""
    for path in Path(directory).rglob("*.key"):
        content = path.read_bytes()
        if b"PRIVATE KEY" in content:
            body = b"".join(line for line in content.splitlines() if not line.startswith(b"-----"))
            yield base64.b64decode(body)
        else:
            yield content


def encodings(secret):
    """A secret in clear, in base64 wherever it may begin in what was encoded, in hexadecimal."""
    yield secret
    yield secret.hex().encode()
    yield secret.hex().upper().encode()
    for shift in range(3):
        text = base64.b64encode(b"\0" * shift + secret)
        # The first and last characters depend on what stands around.
        yield text[4 if shift else 0 : len(text) // 4 * 4 - 4]


@pytest.mark.harms
async def test_a_bundle_holds_what_helps_and_no_secret(cluster, tmp_path):
    leader, followers = await cluster.whole()
    node = followers[0]
    bridge = cluster.bridge()
    cluster.user("juliet", PASSWORD)
    secrets = [cluster.bridge().secret.encode(), bridge.secret.encode(), PASSWORD.encode()]
    certificate = cluster.administrator
    secrets += [part for key in private_keys(cluster.directory) for part in (key, key[-32:])]
    sealing = Path(node.socket).with_name("sealing.key")
    assert sealing.read_bytes() in secrets, "the sealing key is among what is searched for"
    # A configuration and a log that somebody wrote secrets into.
    config = tmp_path / "node.toml"
    config.write_text(f"# secret of {bridge.name}: {bridge.secret}\n" + node.config.read_text())
    key = (node.directory / "peer.key").read_text()
    log = tmp_path / "log"
    log.write_text(
        node.log.read_text()
        + f"secret={bridge.secret}\nSecret     : {bridge.secret}\n"
        + f'{{"password":"{PASSWORD}","x":1}}\n{key}\nsealing {sealing.read_bytes().hex()}\nthe last line\n'
    )
    file = tmp_path / "bundle.tar.gz"
    others = [word for other in (leader, followers[1]) for word in ("--member", "%s:%d" % other.admin)]
    said = bundle(cluster, node, "--file", file, "--config", config, "--log", log, *certificate, *others)

    assert file.stat().st_mode & 0o777 == 0o600
    found = unpacked(file)
    expected = {
        "contents.json", "status.json", "status.txt", "findings.json", "bridges.json", "configuration.toml", "certificates.json",
        "metrics.txt", "system.json", "log.txt", f"members/{leader.name}.json", f"members/{followers[1].name}.json",
    }  # fmt: skip
    contents = json.loads(found["contents.json"])
    assert set(found) == expected and contents["missing"] == [], contents
    assert {entry["file"] for entry in contents["files"]} == expected - {"contents.json"}
    assert json.loads(found["status.json"])["name"] == node.name
    assert bridge.name in {entry["name"] for entry in json.loads(found["bridges.json"])}
    assert b"detach_timeout" in found["configuration.toml"], "with defaults"
    assert b"xmpp_raft_term" in found["metrics.txt"]
    assert "/proc/sys/kernel/osrelease" in json.loads(found["system.json"])["files"]
    names = [name for entry in json.loads(found["certificates.json"]) for name in entry["names"]]
    assert f"URI:xmpp-cluster:node/{node.name}" in names
    assert found["log.txt"].rstrip().endswith(b"the last line")

    planted = log.read_bytes() + config.read_bytes()
    assert sum(encoded in planted for secret in secrets for encoded in encodings(secret)) >= 4, "the search finds what was planted"
    everything = b"\n".join(found.values()) + said.encode() + file.name.encode()
    for secret in secrets:
        for encoded in encodings(secret):
            assert len(encoded) >= 12 and encoded not in everything, "a secret is in the bundle"


async def test_what_people_write_to_each_other_is_in_no_bundle(cluster, tmp_path):
    node, private = cluster.nodes[0], b"meet me at the balcony at nine"
    juliet, romeo = (cluster.user(name, PASSWORD) for name in ("juliet", "romeo"))
    stream = await Stream.user(node, romeo, PASSWORD)
    stream.send(f"<message type='chat' to='{juliet}'><body>{private.decode()}</body></message>")
    log = Path(node.socket).with_name("log")

    def kept():
        return any(private in path.read_bytes() for path in log.iterdir())

    await eventually(kept, "the message is in the replicated log, beside the socket")
    file = tmp_path / "bundle.tar.gz"
    bundle(cluster, node, "--file", file)
    found = unpacked(file)
    assert "status.json" in found and all(private not in content for content in found.values()), sorted(found)
    # Nor when somebody takes that log for the node's.
    for wrong in (log, next(path for path in log.iterdir() if private in path.read_bytes())):
        again = tmp_path / f"{wrong.name}.tar.gz"
        bundle(cluster, node, "--file", again, "--log", wrong)
        assert "log.txt" not in unpacked(again)


async def test_a_node_that_is_down_has_a_bundle_too(cluster, tmp_path):
    node = cluster.nodes[0]
    file = tmp_path / "bundle.tar.gz"
    nowhere = tmp_path / "nowhere"
    command = [cluster.binaries / "xmpp", "--node", nowhere, "support-bundle", "--file", file]
    command += ["--config", node.config, "--log", node.log]
    done = subprocess.run(command, capture_output=True, text=True, timeout=3 * CEILING)
    assert done.returncode == 1, done.stderr
    found = unpacked(file)
    assert {"system.json", "log.txt", "certificates.json"} <= set(found)
    missing = {entry["what"] for entry in json.loads(found["contents.json"])["missing"]}
    assert "status.json" in missing and "status.json" in done.stdout
    # What is there is never written over.
    before = file.read_bytes()
    done = subprocess.run(command, capture_output=True, text=True, timeout=3 * CEILING)
    assert done.returncode == 2 and "cannot be written" in done.stderr
    assert file.read_bytes() == before


async def test_a_bundle_may_go_to_standard_output(cluster, tmp_path):
    node = cluster.nodes[2]
    file = tmp_path / "bundle.tar.gz"
    command = [cluster.binaries / "xmpp", "--socket", node.socket, "support-bundle", "--file", "-"]
    with file.open("wb") as output:
        done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, timeout=3 * CEILING)
    assert done.returncode == 0 and "Success: " in done.stderr, done.stderr
    assert json.loads(unpacked(file)["status.json"])["name"] == node.name


async def test_without_a_name_the_bundle_is_named_after_node_and_time(cluster, tmp_path):
    node = cluster.nodes[1]
    command = [cluster.binaries / "xmpp", "--socket", node.socket, "-o", "json", "support-bundle"]
    environment = {name: value for name, value in os.environ.items() if name != "XMPP_CONFIG"}
    done = subprocess.run(command, capture_output=True, text=True, timeout=3 * CEILING, cwd=tmp_path, env=environment)
    assert done.returncode == 0, done.stderr
    (written,) = tmp_path.iterdir()
    said = json.loads(done.stdout)
    assert written.name == said["file"] and written.name.startswith(f"xmpp-support-{node.name}-")
    assert any(lack.startswith("configuration.toml") for lack in said["missing"])
    await eventually(lambda: node.status()["ready"]["ok"], "the node goes on")
