"""The chart with Helm 4, which applies on the server and waits by other rules. The other stories use Helm 3, or on kind that of PATH."""

import os
import shutil
from pathlib import Path

import pytest
from chart import CHART, Operator

from bed import Bed, run

pytestmark = pytest.mark.slow

VERSION = "4.2.0"


class Helm4(Bed):
    """The same cluster, with another Helm."""

    def __init__(self, program: Path) -> None:
        self.program = program

    def helm(self, *arguments: object, **more: object) -> str:
        return run(self.program, *arguments, **more)


@pytest.fixture(scope="module")
def four() -> Helm4:
    """It needs newer libraries than the Kubernetes that the tests build, so it comes from conda-forge."""
    prefix = Path(os.environ["XMPP_CACHE"]) / f"helm-{VERSION}"
    if not (prefix / "bin/helm").exists():
        if not shutil.which("micromamba"):
            pytest.skip("micromamba is missing, by which Helm 4 is fetched")
        run("micromamba", "create", "--yes", "--quiet", "--prefix", prefix, "--channel", "conda-forge", f"kubernetes-helm={VERSION}", within=300)
    found = Helm4(prefix / "bin/helm")
    assert found.helm("version", "--short").startswith(f"v{VERSION}")
    return found


def test_it_installs_upgrades_tests_and_removes_a_release(four: Helm4, namespace: str) -> None:
    # The cluster of `helm test` is in the namespace of the release.
    release = Operator(four, "xmpp-operator-four", watchNamespaces=[namespace], crds={"create": False})
    release.install()
    release.values["watchNamespaces"] += [release.namespace]
    release.install()
    assert "Succeeded" in four.helm("test", release.name, *release.where, "--timeout", "3m", within=200)
    release.uninstall()


def test_it_takes_over_the_release_with_the_crd_from_helm_3(four: Helm4) -> None:
    where = ["xmpp-operator", CHART, "--namespace", "xmpp-operator"]
    assert "STATUS: deployed" in four.helm("upgrade", *where, "--reset-then-reuse-values", "--wait", "--timeout", "60s", within=90)
