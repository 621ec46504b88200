"""Third-party software and raw streams against real nodes. support/harness.py says how a test gets them.

Environment: `XMPP_BIN` is the directory of the binaries (default: the newest of the target directory's profiles).
`XMPP_PARTS` selects tiers (see tiers.py), and `XMPP_SLOW=1` adds the slow tests.
Nothing here sleeps to let something happen: every wait looks for its condition and has a ceiling.
"""

import inspect
import os
import sys
from pathlib import Path

import pytest

# Modules import each other by their plain names, from whichever folder.
SUITE = Path(__file__).parent
sys.path[:0] = map(str, [SUITE, SUITE.parent, *sorted(SUITE.glob("*/"))])

import bounded  # noqa: E402
import ports  # noqa: E402
import workers  # noqa: E402
from deadlines import Deadlines  # noqa: E402
from domain_controller import samba  # noqa: E402, F401
from durations import Durations  # noqa: E402
from exclusive import Exclusive  # noqa: E402
from harness import STALL_TOLERANT, TOLERANT, Authority, Cluster, Harness  # noqa: E402
from judges import Table  # noqa: E402
from raw_client.stream import Stream  # noqa: E402
from reference import Comparison, Prosody  # noqa: E402
from sites import recent_logs  # noqa: E402
from tiers import Tiers  # noqa: E402

#: Ceiling of one test, seconds.
TEST_CEILING = 180


def binaries():
    if "XMPP_BIN" in os.environ:
        return Path(os.environ["XMPP_BIN"]).absolute()
    root = Path(__file__).resolve().parents[2]
    target = Path(os.environ.get("CARGO_TARGET_DIR", root / "target"))
    built = [path for profile in ("debug", "release") if (path := target / profile / "xmpp-node").exists()]
    if not built:
        pytest.exit(f"no xmpp-node below {target}: cargo build --workspace", returncode=2)
    return max(built, key=lambda path: path.stat().st_mtime).parent


@pytest.fixture
def free_ports():
    """The first of a hundred ports on loopback that nobody uses."""
    with ports.block() as port:
        yield port


@pytest.fixture
def port_offset():
    """A value for `--port-offset` that nobody uses."""
    with ports.offset() as offset:
        yield offset


@pytest.fixture
def harness(tmp_path, free_ports):
    """Starts servers that belong to this test alone."""
    return Harness(tmp_path, binaries(), free_ports)


@pytest.fixture(scope="module")
def shared_cluster(request, tmp_path_factory):
    """Each file has its own, so no test depends on which files its worker ran before."""
    directory = tmp_path_factory.mktemp("cluster")
    timing = TOLERANT if request.node.get_closest_marker("harms") else STALL_TOLERANT
    settings = ["[clients]\nanonymous = true", *getattr(request.module, "CLUSTER_SETTINGS", [timing])]
    internal = Authority(directory, "internal-ca")
    size = getattr(request.module, "CLUSTER_SIZE", 3)
    with ports.block() as port, Cluster(directory, binaries(), port, size=size, settings=settings, internal=internal) as made:
        yield made.form()


@pytest.fixture
def cluster(request):
    """The cluster. What a test adds to it is gone after the test; a test that harms it waits until it is whole again."""
    if request.config.option.prosody:
        prosody = Prosody(request.getfixturevalue("tmp_path"), binaries(), request.getfixturevalue("free_ports"))
        yield prosody
        prosody.end()
        return
    shared = request.getfixturevalue("shared_cluster")
    yield shared
    shared.tidy()


@pytest.fixture
def rooms(cluster):
    """The domain of the chat rooms, which are there until the test is over."""
    yield cluster.nodes[0].xmpp("room", "serve")["domain"]
    cluster.nodes[0].xmpp("room", "serve", "--off", "--yes")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--prosody", action="store_true", help="run the tests marked `reference` against Prosody, see reference.py")


def pytest_xdist_auto_num_workers(config):
    return workers.count(config)


def pytest_configure(config):
    adds_slow = os.environ.get("XMPP_SLOW") == "1"
    usual = "" if adds_slow else "not slow"
    config.option.markexpr = config.option.markexpr or ("reference" if config.option.prosody else usual)
    if adds_slow or config.option.markexpr == "slow":
        config.option.reportchars += "P"  # they print measurements
    if adds_slow:
        # Slow tests measure latencies.
        config.pluginmanager.register(Exclusive("slow", lock=__file__))

    config.pluginmanager.register(Tiers("system"))
    config.pluginmanager.register(Comparison() if config.option.prosody else Table(), "table")
    config.pluginmanager.register(Deadlines(timeout=300))
    config.pluginmanager.register(Durations(config))
    config.pluginmanager.register(workers)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    """A stanza that is lost between servers leaves its trace only in their logs."""
    report = yield
    if report.failed:
        report.sections += recent_logs()
    return report


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem):
    """Runs a test that is a coroutine, and leaves none of its connections behind. No test has a second try."""
    if not inspect.iscoroutinefunction(pyfuncitem.obj):
        return None
    names = pyfuncitem._fixtureinfo.argnames
    arguments = {name: pyfuncitem.funcargs[name] for name in names}
    longer = pyfuncitem.get_closest_marker("ceiling")
    ceiling = longer.args[0] if longer else TEST_CEILING

    async def run():
        try:
            await pyfuncitem.obj(**arguments)
        finally:
            for stream in Stream.opened:
                stream.abort()
            Stream.opened.clear()

    bounded.run(run(), ceiling)
    return True
