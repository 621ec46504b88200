"""The CPU time of a case in each company."""

import resource
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from statistics import median

from harness import wait_until

from .company import TIMEOUT, Company

#: A round repeats a request until it has taken so much CPU time. All times are seconds.
MIN_WORK = 0.04
#: Longer than a node gathers records before it writes them to its store.
QUIET_PERIOD = 0.3
#: For cases that prepare data. A node indexes messages, and looks for those to erase, once a second.
LONG_QUIET_PERIOD = 1.2
#: The CPU time in such a period, beyond the idle rate, below which a node counts as idle.
MAX_QUIET_WORK = 0.002
MAX_IDLE_RATE = 0.008
MIN_ROUNDS, MAX_ROUNDS = 2, 4


@dataclass(frozen=True)
class Case:
    name: str
    #: The highest ratio between the costs at the two sizes.
    target: int
    work: Callable[..., object]
    #: Values for a second argument of `work`, such as a change and its reversal. The cost is that of all steps.
    steps: Sequence[object] = ()
    #: Makes a second argument, and is not measured. A round then has only one request, which may use that argument up.
    prepare: Callable[[Company], object] | None = None

    def calls(self, company: Company) -> list[tuple]:
        """The arguments of each call of `work`."""
        if self.prepare:
            return [(company, self.prepare(company))]
        return [(company, it) for it in self.steps] or [(company,)]


@dataclass(frozen=True)
class Cost:
    node: float
    command: float

    @property
    def total(self) -> float:
        return self.node + self.command


def node_time(company: Company) -> float:
    """The CPU time of all present and former threads. Python lacks `clock_getcpuclockid`, so this is Linux's formula for the ID."""
    return time.clock_gettime(~company.node.pid << 3 | 2)


def command_time() -> float:
    """The CPU time of the child processes that have ended."""
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


class Meter:
    """Reads the CPU time that a node has taken since the meter was made, beyond that of an idle node."""

    def __init__(self, company: Company, idle_rate: float = 0) -> None:
        self.company, self.idle_rate = company, idle_rate
        self.began, self.before = time.monotonic(), node_time(company)

    def read(self) -> float:
        return node_time(self.company) - self.before - self.idle_rate * (time.monotonic() - self.began)


def idle_rate(company: Company) -> float | None:
    """The share of a core that the node takes without requests. None while it is busy."""
    rates = []
    for _ in range(9):
        meter = Meter(company)
        time.sleep(QUIET_PERIOD)
        rates.append(meter.read() / QUIET_PERIOD)
    return median(rates) if median(rates) < MAX_IDLE_RATE else None


class Bench:
    def __init__(self, companies: Sequence[Company]) -> None:
        self.companies = companies
        self.idle_rates = {it: wait_until(lambda: idle_rate(it), "the store has indexed the import", TIMEOUT) for it in companies}

    def meter(self, company: Company) -> Meter:
        return Meter(company, self.idle_rates[company])

    def settle(self, period: float) -> None:
        """Waits for the work that nodes do after they have answered."""
        for _ in range(int(TIMEOUT / period)):
            meters = [self.meter(it) for it in self.companies]
            time.sleep(period)
            if all(it.read() < MAX_QUIET_WORK for it in meters):
                return
        raise TimeoutError("the nodes stay busy")

    def measure(self, case: Case) -> tuple[Cost, Cost]:
        """The lowest costs of several rounds. Other programs, snapshots and cold caches only add time, so a miss gets further rounds."""
        rounds = [self.round(case) for _ in range(MIN_ROUNDS)]
        while True:
            small, large = (min(costs, key=lambda it: it.total) for costs in zip(*rounds, strict=True))
            if large.total <= case.target * small.total or len(rounds) == MAX_ROUNDS:
                return small, large
            rounds.append(self.round(case))

    def round(self, case: Case) -> list[Cost]:
        calls = {it: case.calls(it) for it in self.companies}
        period = LONG_QUIET_PERIOD if case.prepare else QUIET_PERIOD
        for company in self.companies:
            company.catch_up()
        if case.prepare:
            self.settle(period)

        runs = []
        for company in self.companies:
            meter, before, count = self.meter(company), command_time(), 0
            while count == 0 or not case.prepare and meter.read() + command_time() - before < MIN_WORK:
                for arguments in calls[company]:
                    case.work(*arguments)
                count += 1
            runs.append((meter, command_time() - before, count))

        self.settle(period)
        return [Cost(meter.read() / count, command / count) for meter, command, count in runs]
