"""Finds the highest rate that a server sustains on one core with a produce p99 under 50 ms.

    KAFKA_HOME=kafka .build/venv/bin/python bench/capacity.py --partitions 100 1000
    .build/venv/bin/python bench/capacity.py --martlet old=/tmp/martlet --martlet new=.build/release/martlet

The servers run by turns with their defaults, pinned to one core; the kernel's own threads are not pinned. Another
core runs keyed_load.c, which imitates Java's default producers with keyed JSON records of 1 KB, and one consumer.
A rate is sustained if the p99, from the time that a record is due, is under the limit and the consumer keeps up.

In each round, short probes find a candidate, which is then lowered until it lasts for a whole turn. The table has
the figures of that turn. If the load generator was saturated at the next higher rate, the capacity is only a lower
bound, and the table counts such rounds. Every probe and turn is logged to standard error. The topic is deleted after
each round, and whenever it exceeds 2 GiB.
"""

import argparse
import contextlib
import dataclasses
import json
import math
import os
import pathlib
import subprocess
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

from contenders import Report, Results, add_round, by_turns, chosen_contenders, count, new_parser, positive
from martlet_server import ROOT
from production_clients import values
from production_loads import Load
from production_servers import JIT, WARM_JIT_PERCENT, Deployment, compiled, working_directory
from workload import touch_free_memory

COLUMNS = ("records/s", "p50 ms", "p99 ms", "CPU µs/record", "server % of a core", "generator % of a core")
GENERATOR_LIMITED = "rounds limited by the load generator"
# Records a second. A server that fails at the minimum has the capacity 0.
MIN_RATE, WARM_UP_RATE = 1000, 20_000
# Probes end when a rate that passed and one that failed are within this factor.
PRECISION = 1.1
MAX_CONSUMER_LAG_MS = 500


@dataclasses.dataclass
class Trial:
    """One run of keyed_load.c: its output, and the CPU seconds of the server."""

    rate: int
    limit_ms: float
    server_cpu: float
    jit_cpu: float
    records: int
    seconds: float
    p50_ms: float
    p99_ms: float
    consumer_lag_ms: float
    own_delay_p99_ms: float
    own_cpu_share: float

    @property
    def passed(self) -> bool:
        return self.p99_ms < self.limit_ms and self.consumer_lag_ms < MAX_CONSUMER_LAG_MS

    @property
    def generator_saturated(self) -> bool:
        """Whether the generator lacked CPU time, or its own delay was a substantial part of the limit."""
        return self.own_cpu_share > 0.9 or self.own_delay_p99_ms > self.limit_ms / 4

    @property
    def jit_percent(self) -> float:
        return self.jit_cpu / self.seconds * 100

    def figures(self) -> dict[str, float]:
        return dict(zip(COLUMNS, (
            self.rate if self.passed else 0, self.p50_ms, self.p99_ms,
            (self.server_cpu - self.jit_cpu) / self.records * 1e6,
            self.server_cpu / self.seconds * 100, self.own_cpu_share * 100), strict=True))

    def __str__(self) -> str:
        outcome = "passed" if self.passed else "failed, generator saturated" if self.generator_saturated else "failed"
        return (f"{self.rate:,}/s for {self.seconds:.1f} s: p50 {self.p50_ms:.1f} ms, p99 {self.p99_ms:.1f} ms, "
                f"consumer lag {max(0, self.consumer_lag_ms):.0f} ms, server {self.server_cpu / self.seconds:.0%}, "
                f"generator {self.own_cpu_share:.0%}: {outcome}")


class Generator:
    """Runs keyed_load.c."""

    def __init__(self, folder: pathlib.Path, connections: int) -> None:
        self.program, self.connections = compiled("keyed_load.c", folder, "-pthread"), connections
        self.values = folder / "values"
        self.values.write_bytes(b"\n".join(values()))

    def run(self, server: Deployment, load: Load, limit_ms: float) -> Trial:
        server.prepare(load)
        os.sync()  # Earlier writes are not part of the trial.
        touch_free_memory(int(min(load.rate * load.seconds, 400_000)) * 1024)
        arguments = (self.program, server.cluster.node(1).port, load.topic, load.partitions, self.connections,
                     load.rate, load.seconds, limit_ms, self.values)
        before = server.cpu_seconds()
        process = subprocess.run(list(map(str, arguments)), stdout=subprocess.PIPE, check=False)
        if process.returncode:
            raise SystemExit(f"the load failed at {load.rate:,}/s; its error is above\n{server.cluster.tails()}")
        cpu, jit = (now - then for now, then in zip(server.cpu_seconds(), before, strict=True))
        if server.has_large_topic(load):
            server.delete_topic(load)
        return Trial(load.rate, limit_ms, cpu, max(0, jit), **json.loads(process.stdout))


class Search:
    """The search for one server's capacity on one number of partitions. Each round starts at the last result."""

    def __init__(self, name: str, server: Deployment, load: Load, generator: Generator,
                 options: argparse.Namespace) -> None:
        self.name, self.server, self.load, self.generator, self.options = name, server, load, generator, options
        self.estimate: float = options.start
        self.step = 2.0
        self.failures: list[Trial] = []
        self.generator_limited_rounds = 0

    def run(self, rate: float, seconds: float, limit_ms: float) -> Trial:
        load = dataclasses.replace(self.load, rate=int(round(rate, -2)), seconds=seconds)
        return self.generator.run(self.server, load, limit_ms)

    def warm_up(self) -> None:
        """Runs without a latency limit, for a JVM until its compiler is nearly idle."""
        left = self.options.warm_up
        while left > 0:
            trial = self.run(WARM_UP_RATE, 1 if self.server.binary else min(left, 10), 1e6)
            print(f"{self.name}, warm-up: p99 {trial.p99_ms:.1f} ms, JIT {trial.jit_percent:.0f}%", file=sys.stderr)
            left = left - trial.seconds if trial.jit_percent >= WARM_JIT_PERCENT else 0

    def trial(self, rate: float, seconds: float) -> Trial:
        trial = self.run(rate, seconds, self.options.limit_ms)
        print(f"{self.name}, {trial}", file=sys.stderr)
        if not trial.passed:
            self.failures.append(trial)
        return trial

    def probe(self, rate: float) -> bool:
        """One pause can fail a probe although a whole turn would absorb it, so a failed probe is repeated once."""
        return any(self.trial(rate, self.options.probe_seconds).passed for _ in range(2))

    def candidate(self) -> float:
        """Returns the highest rate that passes a probe, or the minimum."""
        passed, failed, rate, step = 0.0, math.inf, self.estimate, self.step
        while failed > max(MIN_RATE, passed * PRECISION * 1.001):
            if self.probe(rate):
                passed = rate
            else:
                failed = rate
            if passed and failed < math.inf:
                rate = math.sqrt(passed * failed)
            else:
                rate, step = rate * step if passed else max(MIN_RATE, rate / step), min(2, step * step)
        return max(MIN_RATE, passed)

    def round(self) -> dict[str, float]:
        self.failures = []
        rate, step = self.candidate(), PRECISION
        self.estimate, self.step = rate, PRECISION
        while not (trial := self.trial(rate, self.options.seconds)).passed and rate > MIN_RATE:
            rate, step = max(MIN_RATE, rate / step), step * 1.03
        if self.load.topic in self.server.topics:
            self.server.delete_topic(self.load)
        higher = [failure for failure in reversed(self.failures) if failure.rate > trial.rate] or [trial]
        self.generator_limited_rounds += min(higher, key=lambda failure: failure.rate).generator_saturated
        return trial.figures() | ({} if self.server.binary else {JIT: trial.jit_percent})


def measure(searches: dict[str, Search], rounds: int) -> Results:
    for search in searches.values():
        search.warm_up()
    results: Results = {}
    for name in by_turns(searches, rounds):
        add_round(results, name, searches[name].round())
    for name, search in searches.items():
        if search.generator_limited_rounds:
            results[name][GENERATOR_LIMITED] = [search.generator_limited_rounds]
    return results


def option_parser() -> argparse.ArgumentParser:
    parser = new_parser(__doc__)
    parser.add_argument("--partitions", type=count, nargs="+", default=[100], help="a row for each (default: 100)")
    parser.add_argument("--connections", type=count, default=4, help="producers (default: 4)")
    parser.add_argument("--rounds", type=count, default=5, help="default: 5")
    parser.add_argument("--seconds", type=positive, default=30, help="of a confirming turn (default: 30)")
    parser.add_argument("--probe-seconds", type=positive, default=3, help="default: 3")
    parser.add_argument("--start", type=count, default=40_000, help="the first probe's rate (default: 40000)")
    parser.add_argument("--limit-ms", type=positive, default=50, help="for the p99 (default: 50)")
    parser.add_argument("--warm-up", type=float, default=120, help="the most seconds for Kafka (default: 120)")
    parser.add_argument("--directory", type=os.path.abspath, default=ROOT / ".build", help="for the servers' data")
    return parser


def main() -> None:
    parser = option_parser()
    options = parser.parse_args()
    if options.start < MIN_RATE:
        parser.error(f"--start must be at least {MIN_RATE}")
    contenders = chosen_contenders(parser, options)
    cores = sorted(os.sched_getaffinity(0))
    if len(cores) < 2:
        print("capacity.py is skipped: it needs two cores")
        return
    with working_directory("capacity-", options.directory) as folder, contextlib.ExitStack() as stack:
        generator = Generator(folder, options.connections)
        loads = [Load(f"one core, {number:,} partitions, p99 under {options.limit_ms:g} ms", number)
                 for number in options.partitions]
        servers = {}
        for contender in contenders:
            servers[contender.name] = stack.enter_context(contextlib.closing(Deployment(folder, contender, loads[0])))
            # The last core, because the first one often handles the interrupts.
            servers[contender.name].start(["taskset", "--cpu-list", str(cores[-1])])
        os.sched_setaffinity(0, cores[:1])  # The generator inherits it.
        report = Report(COLUMNS, options.json)
        for load in loads:
            searches = {name: Search(name, server, load, generator, options) for name, server in servers.items()}
            report.add(f"capacity-{load.partitions}", load.title, measure(searches, options.rounds))


if __name__ == "__main__":
    main()
