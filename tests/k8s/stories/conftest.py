"""Stories told to a real Kubernetes from outside, with kubectl and what speaks XMPP. `tests/k8s/e2e` runs them.

Environment: KUBECONFIG, XMPP_K8S_BED (`own` or `kind`), XMPP_BIN (folder of `callbridge`), kubectl and helm on PATH, the images
localhost/xmpp-node:dev, localhost/xmpp-operator:dev, localhost/haproxy:dev and localhost/tools:dev on every node. Every wait looks for
its condition and has a ceiling.

Stories mostly wait, so several files run side by side, each with its own namespace and its own release of the operator.
"""

import os
import re
import sys
from contextlib import ExitStack, suppress
from pathlib import Path
from subprocess import SubprocessError

import pytest

sys.path[:0] = [str(Path(__file__).parent), str(Path(__file__).parents[2])]

from bed import OWN, ROOT, Bed, eventually  # noqa: E402
from chart import Operator  # noqa: E402
from component import Component  # noqa: E402
from cpu_shares import CpuShares, cgroup_seconds, machine_seconds  # noqa: E402
from deadlines import Deadlines  # noqa: E402
from exclusive import Exclusive  # noqa: E402
from outside import Zone, sidecar  # noqa: E402
from strict import label_rule  # noqa: E402
from tiers import Tiers  # noqa: E402

#: These files take longest. They begin first, so that the others fill the gaps.
LONGEST = [
    "test_take_backs", "test_wrong_edits", "test_faults", "test_lasting", "test_bridges", "test_users", "test_operator", "test_updates",
    "test_restarts", "test_backups", "test_local", "test_quick_start",
]


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(Tiers("k8s"))
    config.pluginmanager.register(Deadlines(timeout=7200 if os.environ.get("XMPP_K8S_ALL") == "1" else 1800))


def pytest_sessionstart(session: pytest.Session) -> None:
    """Installs the label rule and the release that has the CRD, before the workers begin."""
    if session.config.option.collectonly:
        return
    if "XMPP_K8S_BED" not in os.environ:
        pytest.exit("no Kubernetes: run tests/k8s/e2e", returncode=2)

    plugins = session.config.pluginmanager
    plugins.register(Exclusive("alone", lock=os.environ["KUBECONFIG"]))
    if not hasattr(session.config, "workerinput"):
        plugins.register(CpuShares(cgroup_seconds if OWN else machine_seconds))
        Bed().apply(*label_rule())
        Operator(Bed()).install()


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    for item in items:
        if not OWN and (mark := item.get_closest_marker("own")):
            item.add_marker(pytest.mark.skip(reason=f"not on kind: {mark.args[0]}"))
    items.sort(key=lambda item: (bool(item.get_closest_marker("alone")), [*LONGEST, item.path.stem].index(item.path.stem)))


@pytest.fixture(scope="session")
def bed():
    return Bed()


def namespace_of(module):
    return re.sub(r"[^a-z0-9]+", "-", module.__name__.removeprefix("test_")) + "-e2e"


@pytest.fixture(scope="module")
def namespace(bed, request):
    """A strict namespace for one file of stories; it is deleted afterwards."""
    name = namespace_of(request.module)
    # In a cluster that was kept, that of the last run may still be there.
    bed.kubectl("delete", "namespace", name, "--ignore-not-found", within=120)
    bed.make_namespace(name, label_rule=not request.node.get_closest_marker("no_label_rule"))
    yield name
    bed.kubectl("delete", "namespace", name, "--wait=false")


@pytest.fixture(scope="session")
def examples():
    """The folder of the example manifests."""
    return ROOT / "deploy/examples"


@pytest.fixture(scope="module")
def operator(bed, namespace):
    """The operator that serves the namespace, installed by its chart."""
    with Operator.further(bed, namespace.removesuffix("-e2e"), namespace) as release:
        yield release


@pytest.fixture(scope="module")
def served(bed, operator, namespace):
    """The namespace, where the operator makes clusters; they are gone afterwards."""
    yield namespace
    bed.kubectl("delete", "xmc", "--all", "--namespace", namespace, "--wait", within=120)


@pytest.fixture(scope="module")
def zone(cluster):
    """A DNS server of this machine with the lines that the cluster's status has for its zone."""
    zone = Zone(lambda: cluster.status()["dns"]["zone"])
    yield zone
    zone.close()


@pytest.fixture(scope="module")
def ends(cluster, zone, tmp_path_factory):
    """Two components on this machine, cb1 and cb2, each behind a side-car that finds the cluster by the zone."""
    folder = tmp_path_factory.mktemp("ends")
    with ExitStack() as stack:
        made = []
        for name in ("cb1", "cb2"):
            binding = cluster.binding(name)
            bridge = stack.enter_context(sidecar(folder / name, binding, zone.address))
            made.append(Component(("127.0.0.1", bridge.port), f"{name}.{binding['domain']}", binding["secret"]))
            stack.callback(made[-1].close)
            # Before that, messages to it would come back as errors.
            eventually(bridge.registered, f"{name} is registered", within=60)
        yield made


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """With a story that failed, what its namespace looked like: the cluster is gone when somebody reads it."""
    report = (yield).get_result()
    if report.failed and "namespace" in item.funcargs:
        bed = item.funcargs["bed"]
        # An exception in this hook would end the run, and lose the reports of all failures.
        with suppress(ValueError, SubprocessError):
            report.sections.append(("namespace", bed.portrait(item.funcargs["namespace"])))
            report.sections.append(("denied by NetworkPolicies", bed.denied(item.funcargs["namespace"])))
            if "operator" in item.funcargs:
                report.sections.append(("operator", bed.portrait(item.funcargs["operator"].namespace)))


def pytest_terminal_summary(terminalreporter):
    """One table: each story, what became of it, seconds."""
    rows = {}
    for outcome in ("passed", "failed", "error", "skipped"):
        for report in terminalreporter.getreports(outcome):
            name, (_, seconds) = report.nodeid.split("/")[-1], rows.get(report.nodeid, ("", 0.0))
            rows[report.nodeid] = (f"{name.replace('_', ' '):<90} {outcome:<8}", seconds + report.duration)
    terminalreporter.section("stories")
    for row, seconds in sorted(rows.values(), key=lambda row: row[0].partition("::")[0]):
        terminalreporter.write_line(f"{row} {seconds:6.1f} s")
