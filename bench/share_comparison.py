"""Compares share groups on Martlet and on Apache Kafka, with Java's share consumer and its default settings.

    KAFKA_HOME=kafka .build/venv/bin/python bench/share_comparison.py

Each server is one node with a topic of 6 partitions and 10,000 keys. The first table has the server's CPU time for
each record, which the servers deliver by turns after a warm-up run of Kafka. The second has the rate of many workers
that need 5 ms for each record. Without KAFKA_HOME, only Martlet is measured. MARTLET overrides the binary's path.
"""

import argparse
import contextlib
import dataclasses
import itertools
import os
import pathlib
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from cluster import KAFKA_HOME, Cluster  # noqa: E402
from martlet_server import cpu_seconds  # noqa: E402
from share_queues import configure_group, create_topic  # noqa: E402

PARTITIONS = 6
KEYS = 10_000
WORK_MS = 5
# The only settings besides group.share.max.size are those that a single node needs.
SETTINGS = {
    "group.share.max.size": 1000, "default.replication.factor": 1, "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1, "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
}
GROUP_NUMBERS = itertools.count()


@dataclasses.dataclass
class Sample:
    """The totals at one moment, or the difference between two moments."""

    records: float = 0
    seconds: float = 0
    server_cpu: float = 0
    client_cpu: float = 0

    def plus(self, other: "Sample", factor: int = 1) -> "Sample":
        pairs = zip(dataclasses.astuple(self), dataclasses.astuple(other), strict=True)
        return Sample(*(mine + factor * theirs for mine, theirs in pairs))

    @property
    def cost(self) -> float:
        """The server's CPU time for each record, in microseconds."""
        return self.server_cpu / self.records * 1e6


class Client:
    """The JVM that runs ShareWorkers.java."""

    def __init__(self, process: subprocess.Popen[str]) -> None:
        self.process = process

    def call(self, *words: object) -> int:
        assert self.process.stdin and self.process.stdout
        print(*words, file=self.process.stdin, flush=True)
        while not (line := self.process.stdout.readline()).startswith("result "):
            assert line, "the JVM exited without a result"
        return int(line.split()[1])

    def start(self, server: Cluster, workers: int, work_ms: int, order: str = "") -> None:
        group = f"group-{next(GROUP_NUMBERS)}"
        configure_group(server, group, {"martlet.share.order": order} if order else {})
        self.call("start", server.bootstrap, "jobs", group, workers, work_ms)

    def sample(self, server: Cluster, until: Callable[[int], bool] = lambda _: True) -> Sample:
        """Returns the totals once the number of processed records satisfies a condition."""
        deadline = time.monotonic() + 180
        while not until(count := self.call("count")):
            assert time.monotonic() < deadline, f"the workers are stuck after {count} records"
            time.sleep(0.01)
        return Sample(count, time.monotonic(), server.nodes[0].cpu_seconds(), cpu_seconds(self.process.pid))


def drain(client: Client, server: Cluster, order: str, options: argparse.Namespace) -> Sample:
    """Measures consumers without work, from their first record to their last."""
    client.start(server, options.consumers, 0, order)
    first = client.sample(server, lambda count: count > 0)
    last = client.sample(server, lambda count: count >= options.records)
    client.call("stop")
    return last.plus(first, -1)


def compare_cpu(client: Client, servers: dict[str, Cluster], options: argparse.Namespace) -> None:
    cases = [(name, "") for name in servers] + [("Martlet, replicated", "key")]
    totals = dict.fromkeys(cases, Sample())
    if "Apache Kafka" in servers:
        drain(client, servers["Apache Kafka"], "", options)
    for name, order in cases * options.rounds:
        totals[name, order] = totals[name, order].plus(drain(client, servers[name], order, options))
    print("| server | order | server CPU per record | relative to the first row | records/s |\n|---|---|--:|--:|--:|")
    for (name, order), total in totals.items():
        ratio = total.cost / max(totals[cases[0]].cost, 1e-9)
        rate = total.records / total.seconds
        print(f"| {name} | {order or 'none'} | {total.cost:.3f} µs | {ratio:.2f} | {rate:,.0f} |")
    ratio = totals["Martlet, replicated", "key"].cost / max(totals["Martlet, replicated", ""].cost, 1e-9)
    print(f"\nKey order over {KEYS:,} keys costs {ratio:.2f} times the CPU of unordered delivery.\n", flush=True)


def compare_rates(client: Client, servers: dict[str, Cluster], options: argparse.Namespace) -> None:
    possible = options.workers * 1000 / WORK_MS
    print(f"| server | records/s of {options.workers} workers | of the possible {possible:,.0f} | "
          "server CPU per record | cores used by the clients |\n|---|--:|--:|--:|--:|")
    for name, server in servers.items():
        client.start(server, options.workers, WORK_MS)
        client.sample(server, lambda count: count > 0)
        # All members need a heartbeat or two to receive their assignments.
        time.sleep(options.warm_up)
        first = client.sample(server)
        time.sleep(options.seconds)
        last = client.sample(server)
        client.call("stop")
        run = last.plus(first, -1)
        rate = run.records / run.seconds
        note = " (the topic ran out: raise --records)" if last.records > 0.95 * options.records else ""
        print(f"| {name} | {rate:,.0f}{note} | {rate / possible:.0%} | {run.cost:.2f} µs | "
              f"{run.client_cpu / run.seconds:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--records", type=int, default=2_000_000)
    parser.add_argument("--bytes", type=int, default=100, help="the size of a value")
    parser.add_argument("--rounds", type=int, default=2, help="of the first table; 0 skips it")
    parser.add_argument("--consumers", type=int, default=6, help="for the first table")
    parser.add_argument("--workers", type=int, default=300, help="for the second table; 0 skips it")
    parser.add_argument("--warm-up", type=float, default=12, help="seconds before the workers are measured")
    parser.add_argument("--seconds", type=float, default=10, help="for which the workers are measured")
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="share-comparison-")))
        servers = {"Apache Kafka": Cluster(folder / "kafka", 1, apache=(1,), **SETTINGS)} if KAFKA_HOME else {}
        servers["Martlet, replicated"] = Cluster(folder / "replicated", 1, martlet_durability="replicated", **SETTINGS)
        servers["Martlet, default"] = Cluster(folder / "default", 1, **SETTINGS)
        path = os.pathsep.join([str(folder), f"{ROOT}/.build/java/*"])
        subprocess.run(["javac", "-proc:none", "-cp", path, "-d", folder, ROOT / "bench/ShareWorkers.java"], check=True)
        command = ["java", "-XX:+UseSerialGC", "-Xms1g", "-Xmx2g", "-cp", path, "ShareWorkers"]
        process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        client = Client(stack.enter_context(process))
        for server in servers.values():
            stack.callback(server.close)
            server.start(120)
            create_topic(server, "jobs", PARTITIONS)
            client.call("fill", server.bootstrap, "jobs", options.records, KEYS, options.bytes)
        if options.rounds:
            compare_cpu(client, servers, options)
        if options.workers:
            compare_rates(client, servers, options)


if __name__ == "__main__":
    main()
