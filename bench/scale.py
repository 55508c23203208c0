"""Runs clusters of real broker processes on this machine, and prints a Markdown table of time, CPU and memory.

    .build/venv/bin/python bench/scale.py [BROKERSxPARTITIONS ...]

Each cluster has 3 controllers, 10 racks and 3 replicas of each partition. Java's clients write to every partition and
read it back, before and after one rack is killed under load. The exit code is 1 if a record is lost or a bound is
missed. MARTLET overrides the binary's path.
"""

import argparse
import contextlib
import pathlib
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from martlet_server import BINARY  # noqa: E402
from scale_cluster import LargeCluster, cpu_seconds, status  # noqa: E402

SIZES = ["10x100", "100x1000", "1000x10000", "100x100000"]
# Topics are created and written one at a time. All brokers share this machine, so a larger burst of work would keep
# some from the CPU for longer than their sessions.
TOPICS = 25
# The time for followers to back off after the last write.
SETTLE_SECONDS = 20
MAX_IDLE_PERCENT = 0.1
MAX_FAILOVER_SECONDS = 10


class Client:
    """The JVM that runs EveryPartition.java."""

    def __init__(self, bootstrap: str) -> None:
        program = ["-cp", f"{ROOT}/.build/java/*", str(ROOT / "bench/EveryPartition.java"), bootstrap]
        self.process = subprocess.Popen(
            ["nice", "-n", "15", "java", "-XX:+UseSerialGC", "-Xmx2g", "-Dslf4j.internal.verbosity=ERROR",
             *program],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __call__(self, *command: object) -> None:
        assert self.process.stdin and self.process.stdout
        print(*command, file=self.process.stdin, flush=True)
        assert self.process.stdout.readline() == "done\n", f"the client's command '{command[0]}' failed"

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class Run:
    """The steps of one cluster, and their figures."""

    def __init__(self, cluster: LargeCluster, client: Client, partitions: int) -> None:
        self.cluster, self.client = cluster, client
        self.topic_partitions = partitions // TOPICS
        self.topics = [f"scale-{index}" for index in range(TOPICS)]
        self.figures: dict[str, str] = {}
        self.misses: list[str] = []

    def note(self, name: str, figure: str) -> None:
        self.figures[name] = figure
        print(f"  {name}: {figure}", file=sys.stderr, flush=True)

    @contextlib.contextmanager
    def timed(self, name: str) -> Iterator[None]:
        begun = time.monotonic()
        yield
        self.note(name, f"{time.monotonic() - begun:.1f} s")

    def start(self) -> None:
        self.cluster.start_controllers()
        with self.timed("all brokers are started and registered"):
            self.cluster.start(self.cluster.brokers)
        self.client("connect")
        with self.timed("all partitions are created and written to"):
            for topic in self.topics:
                self.client("create", topic, self.topic_partitions)
                self.cluster.await_leaders([topic], set())
                self.client("write", topic)
        with self.timed("all are read back"):
            self.client("read")
        self.cluster.await_in_sync(self.topics)

    def idle(self, seconds: float) -> None:
        brokers, controllers = self.cluster.brokers, self.cluster.controllers
        time.sleep(SETTLE_SECONDS)
        before = cpu_seconds(brokers), cpu_seconds(controllers)
        time.sleep(seconds)
        percent = (cpu_seconds(brokers) - before[0]) / len(brokers) / seconds * 100
        self.note("idle: CPU of a broker", f"{percent:.3f} %")
        self.note("idle: CPU of all controllers", f"{(cpu_seconds(controllers) - before[1]) / seconds * 100:.2f} %")
        self.note("private memory of a broker", private_memory(brokers))
        self.note("private memory of the active controller",
                  private_memory([self.cluster.cluster.node(self.cluster.cluster.controller())]))
        if percent > MAX_IDLE_PERCENT:
            self.misses.append(f"an idle broker uses {percent:.3f} % of a core")

    def tools(self) -> None:
        drained = str(self.cluster.rack[0].number)
        # `doctor` exits with 1 to 3 for its findings, such as a loopback address.
        for name, arguments, codes in [("doctor", ["doctor"], (0, 1, 2, 3)),
                                       ("rebalance plan", ["rebalance", "plan"], (0,)),
                                       ("rebalance plan --drain", ["rebalance", "plan", "--drain", drained], (0,))]:
            with self.timed(f"`martlet {name}`"):
                done = subprocess.run([BINARY, *arguments, "--bootstrap-server", self.cluster.bootstrap],
                                      capture_output=True, text=True, check=False)
            assert done.returncode in codes and done.stdout, done.stdout[-2000:] + done.stderr[-2000:]

    def fail_rack(self) -> None:
        dead = {node.number for node in self.cluster.rack}
        self.client("load", *dead)
        begun = time.monotonic()
        self.cluster.kill(self.cluster.rack)
        self.cluster.await_leaders(self.topics, dead)
        seconds = time.monotonic() - begun
        self.note("a rack is killed: all partitions have leaders", f"{seconds:.1f} s")
        self.client("write-moved")
        self.note("each moved partition has acknowledged a record", f"{time.monotonic() - begun:.1f} s")
        for topic in self.topics:
            self.client("write", topic)
        self.client("read")
        with self.timed("the rack is restarted and in sync"):
            self.cluster.start(self.cluster.rack)
            self.cluster.await_in_sync(self.topics)
        self.client("read")
        fenced = self.cluster.fenced()
        assert dead <= set(fenced), "the metadata log lacks the fencing of a killed broker"
        # Each killed broker is fenced once. A further fencing hit its restarted process.
        others = len(fenced) - len(dead)
        self.note("live brokers that were fenced", str(others))
        if seconds > MAX_FAILOVER_SECONDS:
            self.misses.append(f"the failover took {seconds:.1f} s")
        if others:
            self.misses.append(f"live brokers were fenced {others} times")


def private_memory(nodes: list[Any]) -> str:
    return f"{sum(status(node, 'RssAnon') for node in nodes) * 1024 / len(nodes) / 1e6:.1f} MB"


def measure(size: str, options: argparse.Namespace) -> Run:
    brokers, partitions = map(int, size.split("x"))
    print(f"{brokers} brokers, {partitions} partitions", file=sys.stderr, flush=True)
    with (tempfile.TemporaryDirectory(prefix="martlet-scale-", dir=options.directory) as folder,
          contextlib.closing(LargeCluster(pathlib.Path(folder), brokers)) as cluster,
          contextlib.closing(Client(cluster.bootstrap)) as client):
        run = Run(cluster, client, partitions)
        run.start()
        run.idle(options.idle_seconds)
        run.tools()
        run.fail_rack()
        ended = [node for node in cluster.cluster.nodes if not node.is_up()]
        assert not ended, f"{len(ended)} nodes have exited; the first:\n{ended[0].tail()}"
        return run


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("sizes", nargs="*", default=SIZES, metavar="BROKERSxPARTITIONS")
    parser.add_argument("--directory", default="/dev/shm", help="where the nodes keep their data (default: /dev/shm)")
    parser.add_argument("--idle-seconds", type=float, default=60, help="how long to measure idle CPU (default: 60)")
    options = parser.parse_args()
    limit = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (limit, limit))
    runs = [measure(size, options) for size in options.sizes]
    print("| brokers × partitions |", " | ".join(size.replace("x", " × ") for size in options.sizes), "|")
    print("|---|" + "--:|" * len(runs))
    for name in runs[0].figures:
        print(f"| {name} |", " | ".join(run.figures[name] for run in runs), "|")
    misses = [f"{size}: {miss}" for size, run in zip(options.sizes, runs, strict=True) for miss in run.misses]
    for miss in misses:
        print(f"Missed at {miss}", file=sys.stderr)
    return 1 if misses else 0


if __name__ == "__main__":
    sys.exit(main())
