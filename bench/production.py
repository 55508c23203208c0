"""Runs production workloads on Martlet and Apache Kafka by turns, and prints medians and ranges.

    KAFKA_HOME=kafka .build/venv/bin/python bench/production.py --json results.json
    .build/venv/bin/python bench/production.py node-100 'codec-*' --servers martlet

Servers and clients use their defaults, except as production_loads.py states. `replicated` is Martlet with that
durability. Kafka needs KAFKA_HOME, and runs only on one node, because three JVMs saturate a small machine.
MARTLET overrides the binary's path. production_chart.py draws the JSON file.

Latency runs from the time that a record is due to its acknowledgement, and includes the producer's linger.
CPU is that of all nodes during a turn, without Kafka's JIT compiler. Disk figures are those of the whole device,
with a sync after each turn, so the machine must be idle. The whole set needs about 30 GB of disk space.
"""

import argparse
import contextlib
import fnmatch
import itertools
import json
import os
import pathlib
import statistics
import sys
import tempfile
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

from certificates import Authority
from cluster import KAFKA_HOME
from martlet_server import BINARY, ROOT
from production_clients import JavaClients, LibrdkafkaClients, gunzip_microseconds
from production_loads import LOADS, Load
from production_servers import Deployment, Disk, jit_seconds
from workload import touch_free_memory

SERVERS = ("martlet", "replicated", "baseline", "kafka")
COLUMNS = ("p50 ms", "p99 ms", "records/s", "CPU µs/record", "disk writes/s", "disk B/record")
JIT = "JIT % of a core"
# A JVM counts as warm when its compiler uses less than this.
WARM_JIT_PERCENT = 5
# The value of each round, by server and figure.
Results = dict[str, dict[str, list[float]]]


class Benchmark:
    """Starts the servers, warms them up and measures their turns."""

    def __init__(self, folder: pathlib.Path, options: argparse.Namespace) -> None:
        self.folder, self.options = folder, options
        self.disk = Disk(folder)
        self.java, self.librdkafka = JavaClients(folder), LibrdkafkaClients()

    def close(self) -> None:
        self.java.close()

    def clients(self, load: Load) -> JavaClients | LibrdkafkaClients:
        return self.librdkafka if load.librdkafka else self.java

    @contextlib.contextmanager
    def started(self, loads: list[Load]) -> Iterator[dict[str, Deployment]]:
        authority = Authority(self.folder / "certificates") if any(load.tls for load in loads) else None
        if authority:
            authority.sign("node")
        with contextlib.ExitStack() as stack:
            servers = {}
            for name in self.options.servers:
                if name == "kafka" and loads[0].nodes > 1:
                    continue
                binary = {"kafka": None, "baseline": self.options.baseline}.get(name, BINARY)
                settings = {"martlet.durability": name} if name == "replicated" else {}
                servers[name] = Deployment(self.folder / name, binary, loads[0], settings, authority)
                stack.callback(servers[name].close)
                servers[name].start(self.disk.prefix if any(load.sync_delay_ms for load in loads) else [])
            yield servers

    def turn(self, server: Deployment, load: Load, seconds: float) -> dict[str, float]:
        deleted = server.deleted_records(load) if load.retention else 0
        disk_before, cpu_before = self.disk.written(), server.cpu_seconds()
        try:
            turn = self.clients(load).turn(load, server.client_settings(load), seconds)
        except AssertionError as error:
            error.add_note(f"{server.cluster.folder.name}, {load.title}:\n{server.cluster.tails()}")
            raise
        cpu, jit = (now - then for now, then in zip(server.cpu_seconds(), cpu_before, strict=True))
        writes, size = (now - then for now, then in zip(self.disk.written(), disk_before, strict=True))
        jit = max(0, jit)  # A compiler thread may have exited.
        figures = {
            "records/s": turn.records / turn.seconds, "CPU µs/record": (cpu - jit) / turn.records * 1e6,
            "disk writes/s": writes / turn.seconds, "disk B/record": size / turn.records,
        }
        if load.rate:
            figures |= {"p50 ms": turn.p50_ms, "p99 ms": turn.p99_ms}
        if load.end_to_end:
            figures["one sync, ms"] = self.disk.sync_ms()
        if load.settings.get("compression.type") == "gzip":
            figures["decompression alone, µs/record"] = gunzip_microseconds()
        if load.retention:
            figures["records deleted"] = server.deleted_records(load) - deleted
        if not server.binary:
            figures[JIT] = jit / turn.seconds * 100
        return figures

    def warm_up(self, server: Deployment, load: Load) -> None:
        limit = self.options.warm_up / (4 if server.topics else 1)
        server.prepare(load)
        self.turn(server, load, 0.5)
        while not server.binary and limit > 0 and self.turn(server, load, 3)[JIT] >= WARM_JIT_PERCENT:
            limit -= 3

    def warm_up_client(self, server: Deployment, load: Load) -> None:
        """The client's compiler would otherwise take a core from the servers."""
        for _ in range(int(self.options.warm_up / (4 if load.rate else 24))):
            before = jit_seconds(self.java.process.pid)
            self.turn(server, load, 2)
            if (jit_seconds(self.java.process.pid) - before) / 2 * 100 < WARM_JIT_PERCENT:
                return

    def measure(self, servers: dict[str, Deployment], load: Load) -> Results:
        for server in servers.values():
            self.warm_up(server, load)
        self.warm_up_client(next(iter(servers.values())), load)
        self.disk.delay_syncs(load.sync_delay_ms)
        seconds = self.options.seconds or load.seconds
        results: Results = {name: {} for name in servers}
        for number in range(self.options.rounds or load.rounds):
            for name in reversed(servers) if number % 2 else servers:
                touch_free_memory(int(min(load.rate * load.nodes * seconds, 400_000) or 250_000) * 1024)
                for figure, value in self.turn(servers[name], load, seconds).items():
                    results[name].setdefault(figure, []).append(round(value, 3))
        self.disk.delay_syncs(0)
        self.clients(load).disconnect()
        return results

    def run(self, names: list[str]) -> Iterator[tuple[str, Results]]:
        for _, group in itertools.groupby(names, lambda name: (LOADS[name].nodes, LOADS[name].retention)):
            loads = {name: LOADS[name] for name in group}
            with self.started(list(loads.values())) as servers:
                for name, load in loads.items():
                    yield name, self.measure(servers, load)


def summary(values: list[float]) -> str:
    if not values:
        return ""
    median, low, high = (f"{value:,.0f}" if value >= 100 else f"{value:.3g}"
                         for value in (statistics.median(values), min(values), max(values)))
    return median if len(values) == 1 else f"{median} ({low} to {high})"


def print_rows(title: str, results: Results) -> None:
    for number, (server, figures) in enumerate(results.items()):
        cells = [summary(figures.get(column, [])) for column in COLUMNS]
        notes = "; ".join(f"{name}: {summary(values)}" for name, values in figures.items() if name not in COLUMNS)
        print("|", " | ".join(["" if number else title, server, *cells, notes]), "|", flush=True)


def merge(path: pathlib.Path, name: str, results: Results) -> None:
    """Replaces the figures of the measured servers for one workload."""
    stored = json.loads(path.read_text()) if path.exists() else {}
    stored[name] = stored.get(name, {}) | results
    lines = (f'"{key}": {json.dumps(value)}' for key, value in stored.items())
    path.write_text("{\n" + ",\n".join(lines) + "\n}\n")


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawTextHelpFormatter,
        epilog="workloads:\n" + "\n".join(f"  {name:14}{load.title}" for name, load in LOADS.items()))
    parser.add_argument("workloads", nargs="*", default=["*"], help="names or patterns; default: all")
    parser.add_argument("--servers", nargs="+", choices=SERVERS, help="default: all that are available")
    parser.add_argument("--baseline", type=os.path.abspath, help="another Martlet binary, run with its defaults")
    parser.add_argument("--rounds", type=int, help="the default depends on the workload")
    parser.add_argument("--seconds", type=float, help="of a turn; the default depends on the workload")
    parser.add_argument("--warm-up", type=float, default=48,
                        help="the most seconds for a new Kafka node (default: 48);\n"
                             "each later workload gets at most a quarter, and its Java client half")
    parser.add_argument("--json", type=pathlib.Path, help="merges the figures of all rounds into this file")
    parser.add_argument("--directory", type=os.path.abspath, default=ROOT / ".build", help="for the servers' data")
    options = parser.parse_args()
    available = [name for name in SERVERS if {"kafka": KAFKA_HOME, "baseline": options.baseline}.get(name, True)]
    options.servers = list(dict.fromkeys(options.servers or available))
    if not set(options.servers) <= set(available):
        parser.error("the server `kafka` needs KAFKA_HOME, and `baseline` needs --baseline")
    if any(value is not None and value <= 0 for value in (options.rounds, options.seconds)):
        parser.error("--rounds and --seconds must be positive")
    for pattern in options.workloads:
        if not fnmatch.filter(LOADS, pattern):
            parser.error(f"no workload matches {pattern}; choose from {', '.join(LOADS)}")
    return options


def main() -> None:
    options = parse_options()
    names = [name for name in LOADS if any(fnmatch.fnmatch(name, pattern) for pattern in options.workloads)]
    with (tempfile.TemporaryDirectory(prefix="production-", dir=options.directory) as folder,
          contextlib.closing(Benchmark(pathlib.Path(folder), options)) as benchmark):
        # The blank options keep Kafka's script from opening a JMX port.
        os.environ |= {"LOG_DIR": f"{folder}/logs", "KAFKA_JMX_OPTS": " "}
        print(f"| workload | server | {' | '.join(COLUMNS)} | notes |\n|---|---|{'--:|' * len(COLUMNS)}---|")
        for name, results in benchmark.run(names):
            print_rows(LOADS[name].title, results)
            if options.json:
                merge(options.json, name, results)


if __name__ == "__main__":
    main()
