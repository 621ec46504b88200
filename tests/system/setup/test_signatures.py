"""Signed releases: scripts/package/publish with a key and a real registry, and then the checks of the manual, word for word.

scripts/package/all makes the release from tiny programs. Everything runs in a network namespace that has only loopback.
Signing without a key needs Sigstore's public services and GitHub, so no test covers it.
"""

import base64
import json
import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest

import foreign
from harness import CEILING, wait_until

ROOT = Path(__file__).resolve().parents[3]
VERSION = tomllib.loads((ROOT / "Cargo.toml").read_text())["workspace"]["package"]["version"]
TOOLS = ["cosign=3.0.4", "kubernetes-helm=4.2.0"]
HOST = "127.0.0.1:5000"
REGISTRY = f"{HOST}/calls"
NAMES = ["xmpp-operator", "xmpp-node", "charts/xmpp-operator"]
SOURCE = "https://git.example.test/calls/xmpp"
BUILDER = "https://build.example.test/runner"
#: The registry's user, whose password is `secret`.
HTPASSWD = "publisher:$2y$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW"
#: What scripts/package/all reads.
SOURCES = ["scripts", "charts", "images", "deploy", "docs", "Cargo.toml", "LICENSE", "README.md", "CHANGELOG.md", "SECURITY.md"]
#: Stands in for each program, of which packaging needs only a manual page.
PROGRAM = '#!/bin/sh\n[ "$1" != man ] || [ -z "$2" ] || echo page >"$2/xmpp.1"\n'

pytestmark = [pytest.mark.slow, pytest.mark.skipif(os.geteuid() != 0, reason="a network namespace needs root")]


def block(page, word):
    """The one block of commands on a page that has this word."""
    blocks = re.findall(r"(?ms)^```sh\n(.*?)^```", (ROOT / "docs/getting-started" / page).read_text())
    [found] = [text for text in blocks if word in text]
    return found.replace("registry.example.test/calls", REGISTRY)


def check_files():
    return block("verify.md", "--key") + block("by-hand.md", "cosign")


def check_images():
    return block("verify.md", "--key") + block("verify.md", "cosign verify ")


class Shell:
    """Runs commands beside the registry, with none of the developer's settings or logins."""

    def __init__(self, enter, environment, folder):
        self.enter, self.environment, self.folder = enter, environment, folder

    def attempt(self, script):
        options = {"cwd": self.folder, "env": self.environment, "timeout": 12 * CEILING}
        return subprocess.run([*self.enter, "sh", "-c", script], input="", capture_output=True, text=True, **options)

    def run(self, script):
        done = self.attempt(script)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def fails(self, script, reason):
        done = self.attempt(script)
        assert done.returncode != 0 and re.search(reason, done.stdout + done.stderr), done

    def inside(self, folder):
        return Shell(self.enter, self.environment, folder)

    def digest(self, name):
        return "sha256:" + self.run(f"skopeo inspect --raw docker://{REGISTRY}/{name}:{VERSION} | sha256sum").split()[0]


@pytest.fixture(scope="module")
def machine(tmp_path_factory):
    """A shell that is logged in to an empty registry with TLS."""
    foreign.need("micromamba", "docker-registry", "skopeo", "jq", "ip", "unshare", "nsenter", "dpkg-deb", "openssl", "git")

    def make(place):
        foreign.run("micromamba", "create", "--quiet", "--yes", "--prefix", place / "all", "--channel", "conda-forge", *TOOLS)

    tools = foreign.made("-".join(TOOLS), [], make) / "all/bin"
    home = tmp_path_factory.mktemp("signatures")
    environment = {"HOME": str(home), "PATH": f"{tools}:{os.environ['PATH']}", "SSL_CERT_FILE": str(home / "tls.crt")}
    environment |= {"COSIGN_PASSWORD": "of the key", "XMPP_SOURCE": SOURCE, "XMPP_BUILDER": BUILDER}
    # If cosign wants Sigstore's root of trust, it asks a closed port.
    environment |= {"TUF_MIRROR": "http://127.0.0.1:1", "XDG_RUNTIME_DIR": str(home)}

    certificate = "-x509 -newkey ed25519 -nodes -subj /CN=registry -addext subjectAltName=IP:127.0.0.1 -keyout tls.key -out tls.crt"
    foreign.run("openssl", "req", *certificate.split(), cwd=home)
    (home / "users").write_text(HTPASSWD)
    settings = {
        "version": "0.1",
        "storage": {"filesystem": {"rootdirectory": str(home / "storage")}},
        "http": {"addr": HOST, "tls": {"certificate": "tls.crt", "key": "tls.key"}},
        "auth": {"htpasswd": {"realm": "test", "path": "users"}},
    }
    (home / "registry.json").write_text(json.dumps(settings))

    serve = ["unshare", "--net", "sh", "-c", "ip link set lo up && exec docker-registry serve registry.json"]
    log = home / "registry.log"
    with log.open("wb") as output, subprocess.Popen(serve, cwd=home, env=environment, stdout=output, stderr=output) as registry:
        try:
            wait_until(lambda: "listening on" in log.read_text(), "the registry listens")
            shell = Shell(["nsenter", f"--net=/proc/{registry.pid}/ns/net"], environment, home)
            shell.run(f"echo secret | cosign login {HOST} --username publisher --password-stdin")
            yield shell
        finally:
            registry.kill()


@pytest.fixture(scope="module")
def built(machine):
    """The machine, with a key, a repository in `source`, and its unsigned release in `built`."""
    home = machine.folder
    (home / "source").mkdir()
    foreign.run("cp", "-R", *SOURCES, home / "source", cwd=ROOT)
    machine.run("cd source && git init -q && git add . && git -c user.name=Test -c user.email=test@example.test commit -qm Release")

    programs = ["callbridge", "kubectl-xmpp", "pki", "xmpp", "xmpp-node", "xmpp-operator"]
    stand_ins = [home / "programs" / architecture / name for architecture in ("amd64", "arm64") for name in programs]
    # The real Cargo would compile the tool for SBOMs.
    for path in [*stand_ins, home / "cache/tools/bin/cargo", home / "cache/tools/bin/cargo-cyclonedx"]:
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(PROGRAM)
        path.chmod(0o755)

    machine.environment |= {"XMPP_CACHE": str(home / "cache"), "XMPP_WEB_CLIENT": "no", "XMPP_QUICK": "1"}
    machine.run(f"cosign generate-key-pair && XMPP_REGISTRY={REGISTRY} source/scripts/package/all ../built ../programs")
    return machine


@pytest.fixture(scope="module")
def published(built):
    """What the script printed."""
    done = built.attempt("cp -R built release && source/scripts/package/publish release cosign.key")
    assert done.returncode == 0, done.stderr
    return done


@pytest.fixture
def user(built, published, tmp_path):
    """A shell in a folder with the files of the release and the public key. Tags return to their digests afterwards."""
    shutil.copytree(built.folder / "release", tmp_path, dirs_exist_ok=True)
    shutil.copy(built.folder / "cosign.pub", tmp_path)
    yield built.inside(tmp_path)

    for subject in published.stdout.split():
        built.run(f"skopeo copy --all docker://{subject} docker://{subject.partition('@')[0]}:{VERSION}")


def test_the_checks_of_the_manual_accept_a_release(user):
    assert f"xmpp-node_{VERSION}_amd64.deb: OK" in user.run(check_files())

    output = user.run(check_images())
    assert all(user.digest(name) in output for name in NAMES)


def test_a_key_needs_no_public_service(user, published):
    checks = [user.attempt(check_files()), user.attempt(check_images())]
    assert not re.search(r"TUF|127\.0\.0\.1:1\b|sigstore\.dev", "".join(done.stderr for done in [published, *checks]))
    bundle = json.loads((user.folder / "SHA256SUMS.sigstore.json").read_text())
    assert not bundle["verificationMaterial"].get("tlogEntries")


@pytest.mark.parametrize("name", NAMES)
def test_provenance_names_the_digest_the_commit_and_the_builder(built, user, name):
    verify = f"cosign verify-attestation $SIGNER --type slsaprovenance1 {REGISTRY}/{name}:{VERSION}"
    statement = json.loads(base64.b64decode(json.loads(user.run(block("verify.md", "--key") + verify))["payload"]))

    assert statement["predicateType"] == "https://slsa.dev/provenance/v1"
    assert [f"sha256:{subject['digest']['sha256']}" for subject in statement["subject"]] == [user.digest(name)]
    commit = built.run("git -C source rev-parse HEAD").strip()
    assert statement["predicate"]["buildDefinition"]["resolvedDependencies"] == [{"uri": f"git+{SOURCE}", "digest": {"gitCommit": commit}}]
    assert statement["predicate"]["runDetails"]["builder"]["id"] == BUILDER


def test_the_signed_chart_names_the_registry_and_takes_digests(user):
    operator, node, chart = map(user.digest, NAMES)
    values = f"--set image.digest={operator} --set nodeImage={REGISTRY}/xmpp-node@{node}"
    manifest = user.run(f"helm template xmpp oci://{REGISTRY}/charts/xmpp-operator@{chart} --kube-version 1.34.0 {values}")
    assert f"{REGISTRY}/xmpp-operator@{operator}" in manifest and f"{REGISTRY}/xmpp-node@{node}" in manifest


def test_a_changed_package_fails_also_with_matching_checksums(user):
    user.run(f"echo more >>xmpp-node_{VERSION}_amd64.deb")
    user.fails(check_files(), "amd64.deb: FAILED")

    user.run("sha256sum *.deb >SHA256SUMS")
    user.fails(check_files(), "invalid signature")


def test_a_wrong_key_fails(user):
    user.run("rm cosign.pub && cosign generate-key-pair")
    user.fails(check_files(), "invalid signature")
    user.fails(check_images(), "no matching attestations")


@pytest.mark.parametrize("name", NAMES)
def test_a_tag_that_moved_to_an_unsigned_image_fails(built, user, name):
    user.run(f"{built.folder}/source/scripts/package/oci-archive --output other.tar localhost/other:1 /bin/other=COMMIT -- /bin/other")
    user.run(f"skopeo copy oci-archive:other.tar docker://{REGISTRY}/{name}:{VERSION}")
    user.fails(check_images(), "no signatures found")


def test_a_tag_that_moved_to_another_signed_release_fails(built, user):
    user.run(f"cp -R {built.folder}/source {built.folder}/programs {built.folder}/cosign.key . && echo : >>programs/amd64/xmpp-node")
    user.run("sed -i 's/^version = .*/version = \"0.0.1\"/' source/Cargo.toml")
    user.run("sed -i -E 's/^(version|appVersion): .*/\\1: 0.0.1/' source/charts/xmpp-operator/Chart.yaml")
    user.run("git -C source -c user.name=Test -c user.email=test@example.test commit -qam Older")
    user.run(f"XMPP_ARCHITECTURES=$(dpkg --print-architecture) XMPP_REGISTRY={REGISTRY} source/scripts/package/all ../older ../programs")
    user.run("source/scripts/package/publish older cosign.key")

    user.run(f"skopeo copy --all docker://{REGISTRY}/xmpp-node:0.0.1 docker://{REGISTRY}/xmpp-node:{VERSION}")
    user.fails(check_images(), "missing or incorrect annotation")


@pytest.mark.parametrize(
    ("change", "reason"),
    [
        ("echo more >>built/operator.yaml", "differ from SHA256SUMS"),
        ("touch built/unlisted", "differ from SHA256SUMS"),
        ("key=", "usage"),
        ("unset XMPP_BUILDER", "set XMPP_BUILDER"),
        ("COSIGN_PASSWORD=wrong", "decryption failed"),
        ("touch source/new && rm -r built && source/scripts/package/all ../built ../programs", "uncommitted changes"),
        ("rm -r built && source/scripts/package/all ../built ../programs", "names no registry"),
    ],
)
def test_nothing_is_pushed_if_the_release_cannot_be_signed(built, published, tmp_path, change, reason):
    shell = built.inside(tmp_path)
    shell.run(f"cd {built.folder} && cp -R source programs built cosign.key {tmp_path}")
    log = built.folder / "registry.log"
    writes = log.read_text().count('"PUT ')

    shell.fails(f'key=cosign.key && {change} && source/scripts/package/publish built "$key"', reason)
    assert log.read_text().count('"PUT ') == writes > 0
    assert not (tmp_path / "built/SHA256SUMS.sigstore.json").exists()
