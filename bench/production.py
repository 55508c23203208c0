"""Runs production workloads on Martlet and Apache Kafka by turns, and prints medians and ranges.

    KAFKA_HOME=kafka .build/venv/bin/python bench/production.py --json results.json
    .build/venv/bin/python bench/production.py node-100 'codec-*' --servers martlet --rounds 1 --seconds 5
    .build/venv/bin/python bench/production.py full-100 --martlet old=/tmp/martlet --martlet new=.build/release/martlet

Servers and clients use their defaults, except as production_loads.py states. `replicated` is Martlet with that
durability; without --servers, it joins the workloads with three nodes. Kafka needs KAFKA_HOME, and runs only on one
node, because three JVMs saturate a small machine. production_chart.py draws the JSON file.

Latency runs from the time that a record is due to its acknowledgement, and includes the producer's linger.
CPU is that of all nodes during a turn, without Kafka's JIT compiler. Disk figures are those of the whole device,
with a sync after each turn, so the machine must be idle. The whole set needs about 30 GB of disk space.
"""

import argparse
import contextlib
import itertools
import os
import pathlib
import sys
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

from certificates import Authority
from contenders import (Contender, Report, Results, add_round, by_turns, chosen_contenders, chosen_workloads, count,
                        new_parser, positive)
from martlet_server import ROOT
from production_clients import JavaClients, LibrdkafkaClients, Turn, gunzip_microseconds
from production_loads import LOADS, Load
from production_servers import JIT, WARM_JIT_PERCENT, Deployment, Disk, jit_seconds, working_directory
from workload import touch_free_memory

COLUMNS = ("p50 ms", "p99 ms", "records/s", "CPU µs/record", "disk writes/s", "disk B/record")


class Benchmark:
    """Starts the servers, warms them up and measures their turns."""

    def __init__(self, folder: pathlib.Path, contenders: list[Contender], options: argparse.Namespace) -> None:
        self.folder, self.contenders, self.options = folder, contenders, options
        self.warmed: set[Deployment] = set()
        self.disk = Disk(folder)
        self.java, self.librdkafka = JavaClients(folder), LibrdkafkaClients()

    def close(self) -> None:
        self.java.close()

    def clients(self, load: Load) -> JavaClients | LibrdkafkaClients:
        return self.librdkafka if load.librdkafka else self.java

    def takes_part(self, contender: Contender, load: Load) -> bool:
        if load.nodes > 1:
            return contender.name != "kafka"
        return contender.name != "replicated" or bool(self.options.servers)

    @contextlib.contextmanager
    def started(self, loads: list[Load]) -> Iterator[dict[str, Deployment]]:
        authority = Authority(self.folder / "certificates") if any(load.tls for load in loads) else None
        if authority:
            authority.sign("node")
        with contextlib.ExitStack() as stack:
            servers = {}
            for contender in self.contenders:
                if not self.takes_part(contender, loads[0]):
                    continue
                server = servers[contender.name] = Deployment(self.folder, contender, loads[0], authority)
                stack.callback(server.close)
                server.start(self.disk.prefix if any(load.sync_delay_ms for load in loads) else [])
            yield servers

    def run_clients(self, server: Deployment, load: Load, seconds: float) -> tuple[Turn, dict[str, float]]:
        """Returns the clients' measurements, and any figures that a subclass adds."""
        return self.clients(load).turn(load, server.client_settings(load), seconds), {}

    def turn(self, server: Deployment, load: Load, seconds: float) -> dict[str, float]:
        deleted = server.deleted_records(load) if load.retention else 0
        disk_before, cpu_before = self.disk.written(), server.cpu_seconds()
        try:
            turn, figures = self.run_clients(server, load, seconds)
        except AssertionError as error:
            error.add_note(f"{server.cluster.folder.name}, {load.title}:\n{server.cluster.tails()}")
            raise
        cpu, jit = (now - then for now, then in zip(server.cpu_seconds(), cpu_before, strict=True))
        writes, size = (now - then for now, then in zip(self.disk.written(), disk_before, strict=True))
        jit = max(0, jit)  # A compiler thread may have exited.
        figures |= {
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

    def delete_topic(self, server: Deployment, load: Load) -> None:
        self.clients(load).disconnect()
        server.delete_topic(load)

    def warm_up_turn(self, server: Deployment, load: Load, seconds: float) -> dict[str, float]:
        if load.temporary_topic and server.has_large_topic(load):
            self.delete_topic(server, load)
        server.prepare(load)
        return self.turn(server, load, seconds)

    def warm_up(self, server: Deployment, load: Load) -> None:
        limit = self.options.warm_up / (4 if server in self.warmed else 1)
        self.warmed.add(server)
        self.warm_up_turn(server, load, 0.5)
        while not server.binary and limit > 0 and self.warm_up_turn(server, load, 3)[JIT] >= WARM_JIT_PERCENT:
            limit -= 3

    def warm_up_client(self, server: Deployment, load: Load) -> None:
        """The client's compiler would otherwise take a core from the servers."""
        for _ in range(int(self.options.warm_up / (4 if load.rate else 24))):
            before = jit_seconds(self.java.process.pid)
            self.warm_up_turn(server, load, 2)
            if (jit_seconds(self.java.process.pid) - before) / 2 * 100 < WARM_JIT_PERCENT:
                return

    def measured_turn(self, server: Deployment, load: Load) -> dict[str, float]:
        seconds = self.options.seconds or load.seconds
        if load.temporary_topic:
            self.warm_up_turn(server, load, 0.5)  # Creates the topic and connects the clients.
        touch_free_memory(int(min(load.rate * load.nodes * seconds, 400_000) or 250_000) * 1024)
        figures = self.turn(server, load, seconds)
        if load.temporary_topic:
            self.delete_topic(server, load)
        return figures

    def measure(self, servers: dict[str, Deployment], load: Load) -> Results:
        for number, server in enumerate(servers.values()):
            self.warm_up(server, load)
            if number == 0:
                self.warm_up_client(server, load)
            if load.temporary_topic:
                self.delete_topic(server, load)
        self.disk.delay_syncs(load.sync_delay_ms)
        results: Results = {}
        for name in by_turns(servers, self.options.rounds or load.rounds):
            add_round(results, name, self.measured_turn(servers[name], load))
        self.disk.delay_syncs(0)
        self.clients(load).disconnect()
        return results

    def run(self, workloads: dict[str, Load], report: Report) -> None:
        for _, group in itertools.groupby(workloads.items(), lambda item: (item[1].nodes, item[1].retention)):
            loads = dict(group)
            with self.started(list(loads.values())) as servers:
                for name, load in loads.items():
                    report.add(name, load.title, self.measure(servers, load))


def workload_parser(description: str | None, loads: dict[str, Load]) -> argparse.ArgumentParser:
    """Returns a parser with the options of `Benchmark`."""
    parser = new_parser(description)
    parser.epilog = "workloads:\n" + "\n".join(f"  {name:14}{load.title}" for name, load in loads.items())
    parser.add_argument("workloads", nargs="*", default=["*"], help="names or patterns; default: all")
    parser.add_argument("--rounds", type=count, help="the default depends on the workload")
    parser.add_argument("--seconds", type=positive, help="of a turn; the default depends on the workload")
    parser.add_argument("--warm-up", type=float, default=48,
                        help="the most seconds for a new Kafka node (default: 48);\n"
                             "each later workload gets at most a quarter, and its Java client half")
    return parser


def main() -> None:
    parser = workload_parser(__doc__, LOADS)
    parser.add_argument("--directory", type=os.path.abspath, default=ROOT / ".build", help="for the servers' data")
    options = parser.parse_args()
    loads = {name: LOADS[name] for name in chosen_workloads(parser, options.workloads, LOADS)}
    contenders = chosen_contenders(parser, options, also=["replicated"])
    with (working_directory("production-", options.directory) as folder,
          contextlib.closing(Benchmark(folder, contenders, options)) as benchmark):
        benchmark.run(loads, Report(COLUMNS, options.json))


if __name__ == "__main__":
    main()
