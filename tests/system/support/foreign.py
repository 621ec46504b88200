"""Foreign software that must be fetched or built before it can be attached: once, and kept below `XMPP_CACHE`.

What cannot be had here, for want of a tool, is skipped with the tool's name, which the table of `make test-all` shows as not run.
Run as a program, it makes all of it in advance, while nobody waits.
"""

import fcntl
import hashlib
import os
import platform
import re
import shutil
import subprocess
import sys
import tarfile
import tempfile
import time
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
INTEROP = ROOT / "tests/system/interop"
CACHE = Path(os.environ.get("XMPP_CACHE", Path.home() / ".cache/xmpp-cluster")) / "interop"
#: Seconds that a registry or a compiler may take.
PATIENCE = 600
#: Without these, the package managers would write to the home directory.
CACHES = {"npm_config_cache": str(CACHE / "npm"), "PIP_CACHE_DIR": str(CACHE / "pip"), "MAMBA_ROOT_PREFIX": str(CACHE / "mamba")}


def need(*tools):
    """Skips where a tool is missing."""
    for tool in tools:
        if shutil.which(tool) is None:
            pytest.skip(f"{tool} is not installed")


def run(*command, cwd=None, env=None, tries=1):
    """Runs a command; a registry may be slow to answer, so there may be several tries."""
    environment = os.environ | CACHES | (env or {})
    for left in reversed(range(tries)):
        done = subprocess.run(
            [str(part) for part in command], cwd=cwd, env=environment, capture_output=True, text=True, timeout=PATIENCE
        )
        if done.returncode == 0:
            return done.stdout
        if left:
            time.sleep(2)  # not for a condition of ours: a registry is given time
    raise AssertionError(f"{command}: {done.stdout[-2000:]}{done.stderr[-2000:]}")


def made(name, sources, make):
    """The directory that `make(directory)` filled from these files, or did in an earlier run."""
    digest = hashlib.sha256()
    for source in sources:
        digest.update(source.name.encode() + b"\0" + source.read_bytes())
    place = CACHE / f"{name}-{digest.hexdigest()[:16]}"
    CACHE.mkdir(parents=True, exist_ok=True)
    with (CACHE / f"{name}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if place.exists():
            return place
        with tempfile.TemporaryDirectory(dir=CACHE) as directory:
            growing = Path(directory) / name
            growing.mkdir()
            for source in sources:
                shutil.copy(source, growing)
            make(growing)
            growing.rename(place)
    return place


def apt(place, rewrite):
    """An `apt-get` command with its own state in `place`, for this system's archives of Debian, whose lists `rewrite` changes."""
    need("apt-get")
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]
    (place / "parts").mkdir(parents=True)
    (place / "lists/partial").mkdir(parents=True)
    etc = Path("/etc/apt")
    for path in [etc / "sources.list", *(etc / "sources.list.d").glob("*")]:
        text = path.read_text() if path.is_file() else ""
        if re.search(rf"\s{release}\s", text):
            (place / "parts" / path.name).write_text(rewrite(text))
    state = ["Dir::Etc::sourcelist=/dev/null", f"Dir::Etc::sourceparts={place / 'parts'}", f"Dir::State::lists={place / 'lists'}"]
    state += [f"Dir::Cache={place}", "APT::Sandbox::User=root"]
    command = ["apt-get", "-qq", *(part for option in state for part in ("-o", option))]
    run(*command, "update", tries=3)
    return command


def debian_source(package, version, without):
    """The files of a source package of Debian, as its author made them, but for one directory."""

    def make(place):
        command = apt(place / "apt", lambda text: re.sub(r"^(Types: )?deb\b", r"\1deb-src", text, flags=re.MULTILINE))
        run(*command, "source", "--download-only", "--tar-only", "--only-source", package, cwd=place, tries=3)
        (archive,) = place.glob(f"{package}_{version}*.orig.tar.*")
        run("tar", "--extract", "--exclude", without, "--file", archive, cwd=place)
        shutil.rmtree(place / "apt")

    return made(f"{package}-{version}", [], make)


def backports():
    """A directory with the files of Prosody and ejabberd from Debian's backports, and of the newer libraries that they need."""
    release = platform.freedesktop_os_release()["VERSION_CODENAME"]

    def make(place):
        command = apt(place / "apt", lambda text: text.replace(f"{release}-updates", f"{release}-backports"))
        wanted = [f"{package}/{release}-backports" for package in ("prosody", "ejabberd")]
        run(*command, "install", "--yes", "--download-only", "--no-install-recommends", "-t", f"{release}-backports", *wanted, tries=3)
        for package in (place / "apt/archives").glob("*.deb"):
            run("dpkg", "--extract", package, place)
        shutil.rmtree(place / "apt")

    return made(f"{release}-backports", [], make)


def npm(folder):
    """The scripts of a folder beside their packages."""
    need("node", "npm")
    sources = sorted(path for path in folder.iterdir() if path.is_file())
    return made(folder.name, sources, lambda place: run("npm", "ci", "--ignore-scripts", "--no-audit", "--no-fund", cwd=place, tries=3))


def web_client(choice="yes"):
    """The directory of the web client, as the project installs it with `XMPP_WEB_CLIENT=choice`."""
    need("npm")
    script = ROOT / "scripts/web-client"
    files = [path for path in (ROOT / "web-client").rglob("*") if path.is_file() and "node_modules" not in path.parts]
    sources = [script, ROOT / "Cargo.toml", *sorted(files)]

    def make(place):
        for copy in place.iterdir():
            copy.unlink()
        run(script, place, env={"XMPP_WEB_CLIENT": choice}, tries=3)

    return made(f"web-client-{choice}", sources, make)


def maven(folder):
    """The class path of a folder with a pom.xml and Java sources, compiled."""
    need("mvn", "javac", "java")

    def make(place):
        repository = f"-Dmaven.repo.local={CACHE / 'maven'}"
        run("mvn", "-q", "-B", repository, "dependency:build-classpath", "-Dmdep.outputFile=class-path", cwd=place, tries=3)
        path = (place / "class-path").read_text()
        run("javac", "--release", "25", "-nowarn", "-cp", path, "-d", "classes", *(source.name for source in place.glob("*.java")), cwd=place)

    place = made(folder.name, sorted(folder.iterdir()), make)
    return f"{place / 'classes'}:{(place / 'class-path').read_text()}"


def cargo(folder):
    """The program of a crate."""
    need("cargo")
    name = folder.name
    sources = [folder / "Cargo.toml", folder / "Cargo.lock", folder / "src/main.rs"]

    def make(place):
        (place / "src").mkdir()
        (place / "main.rs").rename(place / "src/main.rs")
        target = {"CARGO_TARGET_DIR": str(CACHE / "target"), "CARGO_BUILD_BUILD_DIR": str(CACHE / "target")}
        run("cargo", "fetch", "--locked", cwd=place, tries=3)
        run("cargo", "build", "--locked", "--quiet", cwd=place, env=target)
        shutil.copy(CACHE / f"target/debug/{name}-bot", place / "bot")

    return made(name, sources, make) / "bot"


def compiled(source, library):
    """The program of a file of C with a library that pkg-config knows."""
    need("cc", "pkg-config")
    if subprocess.run(["pkg-config", "--exists", library]).returncode:
        pytest.skip(f"{library} is not installed")

    def make(place):
        flags = run("pkg-config", "--cflags", "--libs", library).split()
        run("cc", "-Wall", "-o", "bot", source.name, *flags, cwd=place)

    return made(library, [source], make) / "bot"


def slidge(folder):
    """The Python that runs slidge, and the directory of the example network that only its source distribution has."""

    def make(place):
        # A virtual environment may be moved: what is run is its interpreter, never a script with a path in it.
        run(sys.executable, "-m", "venv", "venv", cwd=place)
        pip = [place / "venv/bin/python", "-m", "pip", "--quiet", "--disable-pip-version-check"]
        run(*pip, "install", "--no-deps", "--only-binary", ":all:", "-r", "requirements.txt", cwd=place, tries=3)
        run(*pip, "download", "--no-deps", "--no-binary", "slidge", "-r", "source.txt", "-d", "source", cwd=place, tries=3)
        (archive,) = (place / "source").glob("slidge-*.tar.gz")
        with tarfile.open(archive) as source:
            root = archive.name.removesuffix(".tar.gz")
            source.extractall(place, [member for member in source if f"{member.name}/".startswith((f"{root}/superduper/", f"{root}/dev/"))])
        (place / root).rename(place / "network")

    place = made(folder.name, sorted(folder.iterdir()), make)
    return place / "venv/bin/python", place / "network"


def main():
    """What fails now is tried again by the test that wants it, which then says why."""
    ways = [
        lambda: maven(INTEROP / "smack"),
        lambda: slidge(INTEROP / "bots/slidge"),
        lambda: npm(INTEROP / "bots/xmppjs"),
        lambda: npm(INTEROP / "bots/converse"),
        web_client,
        lambda: web_client("omemo"),
        lambda: npm(INTEROP / "bots/strophejs"),
        lambda: npm(INTEROP / "bots/oidc"),
        lambda: cargo(INTEROP / "bots/tokio-xmpp"),
        lambda: debian_source("python-aioxmpp", "0.13.3", without="aioxmpp"),
    ]
    for way in ways:
        try:
            way()
        except (AssertionError, OSError, subprocess.SubprocessError, pytest.skip.Exception) as reason:
            print(reason, file=sys.stderr)


if __name__ == "__main__":
    main()
