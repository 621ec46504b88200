"""No request grows faster than its job. tests/bench/README.md explains the method, and `growth/cases.py` has the cases.

`XMPP_BENCHMARK=1` with `-m slow` runs the benchmark. Add `-n 0 -s` to see each row as it is measured.

| Variable | Effect |
|---|---|
| `XMPP_GROWTH_CASES='^web|set_group'` | measures only the cases in whose `interface: name` this regular expression is found |
| `XMPP_SEEDS=7..8` | makes other data, from the first of these seeds |
"""

import os
import re

import pytest

from conftest import binaries
from growth.cases import CASES
from growth.company import Company
from growth.measure import Bench
from harness import Cluster
from seeds import chosen as chosen_seeds

#: Streams are read only between requests, so they could miss a ping.
SETTINGS = ['[timing]\nidle_timeout = "1h"\nbarrier_timeout = "10m"']


@pytest.mark.slow
@pytest.mark.skipif("XMPP_BENCHMARK" not in os.environ, reason="needs an optimised build")
@pytest.mark.ceiling(1800)
def test_benchmark_no_request_grows_faster_than_its_job() -> None:
    seed, pattern = chosen_seeds([1])[0], os.environ.get("XMPP_GROWTH_CASES", "")
    cases = {f"{interface}: {it.name}": it for interface, cases in CASES.items() for it in cases}
    chosen = {name: it for name, it in cases.items() if re.search(pattern, name)}
    assert chosen, f"no case matches {pattern}"

    missed = []
    with Cluster.temporary(binaries(), size=1, settings=SETTINGS) as one, Cluster.temporary(binaries(), size=1, settings=SETTINGS) as other:
        bench = Bench([Company(cluster.form().nodes[0], seed, scale) for cluster, scale in ((one, 1), (other, 10))])
        print(f"\nSeed {seed}. CPU time in ms, and the command's share of it at the larger size.")
        print(f"{'':56}{'usual':>10}{'tenfold':>10}{'command':>9}{'ratio':>7}{'target':>7}")

        for name, case in chosen.items():
            small, large = bench.measure(case)
            ratio, share = large.total / small.total, f"{large.command / large.total:.0%}" if large.command else ""
            verdict = "  missed" if ratio > case.target else ""
            print(
                f"{name:56}{small.total * 1000:10.2f}{large.total * 1000:10.2f}{share:>9}{ratio:7.1f}{case.target:7}{verdict}", flush=True
            )
            if verdict:
                missed.append(name)

    assert not missed, f"seed {seed}"
