"""Compares the CPU time of every request type and every tool's listing on a large cluster and on a tenth of it.

    .build/venv/bin/python bench/growth.py [--scale 0.1] [--only PATTERN]

The large cluster has 20,000 topics, 20,000 groups, 50,000 ACLs, 200,000 transactional ids and a million producer ids.
The exit code is 1 if a request fails or is not covered, if one about one item costs over twice as much on the large
cluster or one about all items over 15 times, if a step there takes over 50 ms of CPU, or after an election or a
fencing. MARTLET overrides the binary's path.
"""

import argparse
import collections
import contextlib
import itertools
import math
import pathlib
import re
import resource
import statistics
import subprocess
import sys
import tempfile
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import growth_administration  # noqa: E402
import growth_groups  # noqa: E402
import growth_nodes  # noqa: E402
import growth_records  # noqa: E402
import growth_tools  # noqa: E402
from growth_meter import BOTH, MAX_RATIOS, Round, Row, Scenario  # noqa: E402
from growth_population import Population, Size  # noqa: E402
from installation import NODES, Installation  # noqa: E402
from scale_cluster import fenced_brokers  # noqa: E402
from sessions import APIS, Failure  # noqa: E402

SCENARIOS = [*growth_records.SCENARIOS, *growth_groups.SCENARIOS, *growth_tools.SCENARIOS,
             *growth_administration.SCENARIOS, *growth_nodes.SCENARIOS]
MAX_STEP_SECONDS = 0.05
LONGEST_STEP, LONG_STEPS = "martlet_longest_step_cpu_seconds", "martlet_long_steps_total"
# The first round of a scenario changes few items. Later ones change so many that a request type takes `EACH_SECONDS`.
FIRST_COUNT, MAX_COUNT, EACH_SECONDS = 8, 100, 0.1
# A further round starts while a scenario has had fewer rounds and fewer seconds than one of these pairs.
BUDGETS = [(2, 15), (3, 4)]
# The same while a bound is missed, which noise may have caused.
BUDGETS_ON_MISS = [(3, 60), (8, 20)]


def uncovered(site: Installation) -> list[str]:
    """Returns the advertised APIs and the tools that no scenario measures."""
    names = {api.key: api.name for api in APIS.values()}
    needed = {(names.get(key, f"API key {key}"), listener)
              for listener in BOTH for key in site.session(1, listener=listener).versions}
    needed |= {(command, growth_tools.TOOL) for command in growth_tools.commands()}
    covered = {(name, scenario.listener) for scenario in SCENARIOS for name in scenario.covers}
    return [f"{name} ({target}) has no scenario" for name, target in sorted(needed - covered)]


class Steps:
    """The longest steps of a cluster's loops and controllers, from the nodes' metrics."""

    def __init__(self, site: Installation) -> None:
        self.site = site
        self.is_reported = True
        self.longest = 0.0
        self.counts: dict[tuple[int, str], float] = {}
        self.misses: list[str] = []

    def sample(self, during: str) -> None:
        """Reads the metrics. `during` names the work since the last call."""
        if not self.is_reported:
            return
        for number in NODES:
            text = self.site.scrape(number, "?detail=summary").decode()
            longest = [float(value) for value in re.findall(rf"(?m)^{LONGEST_STEP}{{.*}} (\S+)$", text)]
            if not longest or max(longest) > MAX_STEP_SECONDS and LONG_STEPS not in text:
                self.is_reported = False
                self.misses.append(f"node {number} does not report {LONGEST_STEP} and {LONG_STEPS}")
                return
            self.longest = max(self.longest, *longest)
            for labels, value in re.findall(rf"(?m)^{LONG_STEPS}({{.*}}) (\S+)$", text):
                if added := float(value) - self.counts.get((number, labels), 0):
                    self.misses.append(f"node {number} had {added:.0f} long steps {labels} during {during}; "
                                       f"its longest recent step took {max(longest) * 1000:.0f} ms")
                self.counts[number, labels] = float(value)


class Comparison:
    """Plays each scenario on both clusters in turn, so that other load on the machine affects them alike."""

    def __init__(self, small: Population, large: Population) -> None:
        self.sites = (small, large)
        self.steps = Steps(large)
        self.epochs = [site.quorum()[1] for site in self.sites]
        self.checked_sizes: list[dict[Row, int]] = [{}, {}]
        # The CPU seconds on the small and on the large cluster.
        self.costs: dict[Row, tuple[float, float]] = {}
        self.misses: list[str] = []

    def fill(self) -> None:
        for site in self.sites:
            print(f"Filling the {site.folder.name} cluster", file=sys.stderr, flush=True)
            site.fill(lambda kind: self.observe(f"the creation of each {kind}"))
        for site in self.sites:
            site.measure_idle_rate()

    def observe(self, during: str) -> None:
        """Notes the long steps and the elections since the last call."""
        self.steps.sample(during)
        for index, site in enumerate(self.sites):
            if (epoch := site.quorum()[1]) != self.epochs[index]:
                self.misses.append(f"the {site.folder.name} cluster had an election during {during}")
                self.epochs[index] = epoch

    def measure(self, scenario: Scenario) -> None:
        name, begun = f"{scenario.name} ({scenario.listener})", time.monotonic()
        try:
            self.play(scenario)
            if missing := set(scenario.covers) - {row.name for row in self.costs if row.target == scenario.listener}:
                raise Failure(f"it did not measure {', '.join(sorted(missing))}")
        except (Failure, AssertionError, OSError, subprocess.TimeoutExpired) as error:
            self.misses.append(f"{name} failed: {error}")
            print(f"  {self.misses[-1]}", file=sys.stderr, flush=True)
            for site in self.sites:
                site.disconnect()
        self.observe(name)
        print(f"  {name}: {time.monotonic() - begun:.1f} s", file=sys.stderr, flush=True)

    def play(self, scenario: Scenario) -> None:
        """Plays rounds, and keeps each row's lowest cost: periodic work and other load can only add to it."""
        samples: list[dict[Row, list[float]]] = [collections.defaultdict(list) for _ in self.sites]
        count, begun = FIRST_COUNT, time.monotonic()
        for played in itertools.count(1):
            for site, own, checked in zip(self.sites, samples, self.checked_sizes, strict=True):
                scenario.play(run := Round(site, scenario.listener, count, checked))
                for row, cost in run.costs.items():
                    own[row] += [cost] * (cost > 0)
            for row in run.costs:
                small, large = (min(own[row], default=math.nan) for own in samples)
                self.costs[row] = small, large
            if run.durations:
                count = max(FIRST_COUNT, min(MAX_COUNT, int(count * EACH_SECONDS / statistics.mean(run.durations))))
            budgets = BUDGETS_ON_MISS if any(map(self.is_missed, run.costs)) else BUDGETS
            if not any(played < rounds and time.monotonic() - begun < seconds for rounds, seconds in budgets):
                return

    def ratio(self, row: Row) -> float:
        """Returns NaN if a cost was not above the idle CPU time."""
        small, large = self.costs[row]
        return large / small

    def is_missed(self, row: Row) -> bool:
        return not self.ratio(row) <= MAX_RATIOS[row.scope]

    def finish(self) -> None:
        for site in self.sites:
            if fenced := [number for number in fenced_brokers(site.nodes[0]) if number in NODES]:
                self.misses.append(f"the {site.folder.name} cluster fenced the brokers {fenced}")
        self.misses += self.steps.misses
        if self.steps.longest > MAX_STEP_SECONDS:
            self.misses.append(f"the longest step took {self.steps.longest * 1000:.0f} ms of CPU")
        for row in sorted(self.costs, key=lambda row: -self.ratio(row) / MAX_RATIOS[row.scope]):
            if self.is_missed(row):
                small, large = map(milliseconds, self.costs[row])
                self.misses.append(f"{row} costs {self.ratio(row):.1f} times as much: {small} and {large} ms")

    def print_tables(self) -> None:
        print("| request or tool | sent to | items | small, ms of CPU | large, ms of CPU | ratio | |")
        print("|---|---|---|--:|--:|--:|---|")
        for row in sorted(self.costs, key=lambda row: (row.target not in BOTH, row.name, row.target)):
            small, large = map(milliseconds, self.costs[row])
            print(f"| {row.name}{f' ({row.note})' if row.note else ''} | {row.target} | {row.scope} | {small} | "
                  f"{large} | {self.ratio(row):.1f} | {'missed' if self.is_missed(row) else ''} |")
        print("\n| item | tested number | memory of each, in all three nodes together |\n|---|--:|--:|")
        for kind, (count, growth) in self.sites[1].memory.items():
            print(f"| {kind} | {count:,} | {growth / count:,.0f} bytes |")
        idle = " and ".join(f"{site.idle_rate:.1%}" for site in self.sites)
        print(f"\nIdle, the three nodes of the small and of the large cluster use {idle} of a core.")
        if self.steps.is_reported:
            print(f"The longest step on the large cluster took {self.steps.longest * 1000:.0f} ms of CPU.")


def milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:,.{3 if seconds < 0.001 else 1 if seconds < 0.1 else 0}f}"


def compare(small: Population, large: Population, only: re.Pattern[str]) -> list[str]:
    comparison = Comparison(small, large)
    selected = [one for one in SCENARIOS if any(map(only.search, [one.name, *one.covers]))]
    if not selected:
        return [f"no scenario matches {only.pattern}"]
    try:
        comparison.fill()
        for scenario in selected:
            comparison.measure(scenario)
        comparison.finish()
    except (Failure, AssertionError, OSError):
        for site in (small, large):
            codes = [node.process.poll() for node in site.nodes]
            print(f"The {site.folder.name} cluster, with exit codes {codes}:\n{site.cluster.tails()}", file=sys.stderr)
        raise
    finally:
        comparison.print_tables()
    return comparison.misses


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--scale", type=float, default=1, help="multiplies the sizes of both clusters (default: 1)")
    parser.add_argument("--only", type=re.compile, default="", metavar="PATTERN",
                        help="selects the scenarios whose name, API or tool matches a regular expression")
    parser.add_argument("--coverage", action="store_true", help="only checks that each API and tool has a scenario")
    parser.add_argument("--directory", default="/dev/shm", help="where the nodes keep their data (default: /dev/shm)")
    options = parser.parse_args()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="martlet-growth-", dir=options.directory))

        def start(name: str, factor: float) -> Population:
            site = Population(pathlib.Path(folder, name), Size().times(factor))
            stack.callback(site.close)
            site.start()
            return site

        small = start("small", options.scale / 10)
        misses = uncovered(small)
        if not options.coverage:
            misses += compare(small, start("large", options.scale), options.only)
    for miss in misses:
        print(f"Missed: {miss}", file=sys.stderr)
    return 1 if misses else 0


if __name__ == "__main__":
    sys.exit(main())
