"""Counts the work that a broker's restart causes in clusters of several sizes, and prints a Markdown table.

    .build/venv/bin/python bench/registrations.py [BROKERS ...]

Each cluster is that of scale.py with 10 empty partitions for each broker. First single brokers are killed and started
again, one after the other, and then a whole rack. A figure is the work from the start of the processes until all ISRs
are full and the cluster has settled, minus the idle work of the same time, for each restarted broker. CPU time and
context switches are read from /proc, and fetches from the active controller's metrics. Other load prolongs a restart,
which then takes more fetches. MARTLET overrides the binary's path.
"""

import argparse
import contextlib
import math
import pathlib
import resource
import subprocess
import sys
import tempfile
import time
from dataclasses import dataclass
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from martlet_server import BINARY  # noqa: E402
from scale_cluster import REPLICAS, LargeCluster, metadata_matches  # noqa: E402

TOPICS = 10
SINGLE_RESTARTS = 3
# Longer than a fenced broker stays in Metadata responses (ADR 11), whose removal is work too.
SETTLE_SECONDS = 5
# Each count lasts a multiple of the followers' quiet poll (ADR 48), so that all have the same share of those.
IDLE_SECONDS = 20


@dataclass(frozen=True)
class Work:
    """The mean work of some processes."""

    cpu_ms: float
    switches: float

    @staticmethod
    def of(nodes: list[Any]) -> "Work":
        threads = [path.read_text().split() for node in nodes
                   for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/schedstat")]
        return Work(sum(int(fields[0]) for fields in threads) / 1e6 / len(nodes),
                    sum(int(fields[2]) for fields in threads) / len(nodes))

    def minus(self, other: "Work", factor: float = 1) -> "Work":
        return Work(self.cpu_ms - other.cpu_ms * factor, self.switches - other.switches * factor)


class Count:
    """The measurements of one cluster."""

    def __init__(self, cluster: LargeCluster) -> None:
        self.cluster = cluster
        self.topics = [f"scale-{index}" for index in range(TOPICS)]
        self.figures: dict[str, str] = {}
        cluster.start_controllers()
        cluster.start(cluster.brokers)
        for topic in self.topics:
            subprocess.run([BINARY, "topics", "--bootstrap-server", cluster.bootstrap, "--create", "--topic", topic,
                            "--partitions", str(len(cluster.brokers)), "--replication-factor", str(REPLICAS)],
                           stdout=subprocess.DEVNULL, check=True)
            cluster.await_in_sync([topic])
        self.controller = cluster.cluster.node(cluster.cluster.controller())
        self.groups = {"the active controller": [self.controller],
                       "another broker": [node for node in cluster.brokers[1:] if node not in cluster.rack]}
        time.sleep(SETTLE_SECONDS)
        fetches, before = self.fetches(), self.work()
        time.sleep(IDLE_SECONDS)
        self.idle = {name: work.minus(before[name]) for name, work in self.work().items()}
        self.idle_fetches = self.fetches() - fetches
        for name, work in self.idle.items():
            self.note(f"idle: CPU ms of {name} in a second", f"{work.cpu_ms / IDLE_SECONDS:.2f}")

    def work(self) -> dict[str, Work]:
        return {name: Work.of(nodes) for name, nodes in self.groups.items()}

    def fetches(self) -> int:
        return self.cluster.metadata_fetches(self.controller)

    def note(self, name: str, figure: str) -> None:
        self.figures[name] = figure
        print(f"  {name}: {figure}", file=sys.stderr, flush=True)

    def restart(self, name: str, steps: list[list[Any]]) -> None:
        """Kills the brokers of all steps, and counts the work of starting them step by step."""
        nodes = [node for step in steps for node in step]
        self.cluster.kill(nodes)
        self.cluster.await_leaders(self.topics, {node.number for node in nodes})
        time.sleep(SETTLE_SECONDS)
        records = len(metadata_matches(self.controller, "payload"))
        fetches, begun, before = self.fetches(), time.monotonic(), self.work()
        for step in steps:
            self.cluster.start(step)
            started = {node.number for node in step}
            self.cluster.await_replicas(self.topics, started)
        seconds = time.monotonic() - begun
        idle_periods = math.ceil((seconds + SETTLE_SECONDS) / IDLE_SECONDS)
        time.sleep(begun + idle_periods * IDLE_SECONDS - time.monotonic())
        for group, total in self.work().items():
            work = total.minus(before[group]).minus(self.idle[group], idle_periods)
            self.note(f"{name}: CPU ms of {group}", f"{work.cpu_ms / len(nodes):.2f}")
            self.note(f"{name}: context switches of {group}", f"{work.switches / len(nodes):.1f}")
        fetches = self.fetches() - fetches - self.idle_fetches * idle_periods
        self.note(f"{name}: metadata fetches of all nodes", f"{fetches / len(nodes):.0f}")
        self.note(f"{name}: CPU ms of the restarted broker", f"{Work.of(nodes).cpu_ms:.0f}")
        self.note(f"{name}: seconds until all are in sync", f"{seconds:.1f}")
        records = len(metadata_matches(self.controller, "payload")) - records
        self.note(f"{name}: metadata records", f"{records / len(nodes):.0f}")


def measure(brokers: int, directory: str) -> dict[str, str]:
    print(f"{brokers} brokers", file=sys.stderr, flush=True)
    with (tempfile.TemporaryDirectory(prefix="martlet-scale-", dir=directory) as folder,
          contextlib.closing(LargeCluster(pathlib.Path(folder), brokers)) as cluster):
        count = Count(cluster)
        count.restart("alone", [[node] for node in cluster.rack[:SINGLE_RESTARTS]])
        count.restart("with its rack", [cluster.rack])
        killed = len(cluster.rack[:SINGLE_RESTARTS]) + len(cluster.rack)
        count.note("live brokers that were fenced", str(len(cluster.fenced()) - killed))
        return count.figures


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sizes", nargs="*", type=int, default=[100, 300, 1000], metavar="BROKERS")
    parser.add_argument("--directory", default="/dev/shm", help="where the nodes keep their data (default: /dev/shm)")
    options = parser.parse_args()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    columns = [measure(size, options.directory) for size in options.sizes]
    print("| brokers |", " | ".join(f"{size:,}" for size in options.sizes), "|")
    print("|---|" + "--:|" * len(columns))
    for name in columns[0]:
        print(f"| {name} |", " | ".join(column[name] for column in columns), "|")


if __name__ == "__main__":
    main()
