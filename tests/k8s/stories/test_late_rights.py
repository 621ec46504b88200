"""The operator starts without its rights in a namespace, as after the loss of that namespace."""

import re

import pytest

from bed import Bed, eventually
from chart import Operator
from clusters import CHANGE, Cluster

pytestmark = pytest.mark.slow


def test_a_namespace_is_served_soon_after_its_rights_return(bed: Bed, operator: Operator, served: str) -> None:
    def failures() -> int:
        metrics = bed.http(operator.namespace, operator.acts(), 9090, "/metrics")
        return sum(map(int, re.findall(r'watch_errors_total{kind="XmppCluster"} (\d+)', metrics)))

    bed.kubectl("delete", "rolebinding", "--all", "--namespace", served)
    bed.kubectl("delete", "pods", "--all", *operator.where, within=CHANGE)
    eventually(lambda: failures() > 12, "each watch has failed", CHANGE)

    operator.install()
    cluster = Cluster(bed, served).create(domain="example.test", hibernated=True)
    eventually(lambda: cluster.condition("Ready")["reason"] == "Hibernated", "the cluster is served", CHANGE)
