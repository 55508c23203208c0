"""Runs Martlet and Apache Kafka by turns on an emulated cloud volume, and prints medians and ranges.

    KAFKA_HOME=kafka .build/venv/bin/python bench/volume.py
    .build/venv/bin/python bench/volume.py 'small-*' --bandwidth 50 --rounds 1 --seconds 10

The volume has the limits of an Amazon EBS gp3 volume (cloud_volume.py), and is held in memory. It needs root, FUSE
and mkfs.xfs; without them, the benchmark is skipped. The servers use their defaults, and the clients are those of
production.py. If they cannot fill the volume on this machine, lower --bandwidth.

At full rate, records/s is the sustained rate. The page cache hides the volume's limit from a server that does not
sync, so a sync of the file system follows each turn. The records are then divided by the time that the volume was
busy, including that sync, or by the turn's duration if that is longer. The elapsed time would understate Kafka's rate,
because Linux leaves the volume idle until gigabytes are dirty. The notes have the rates by both elapsed times.

Disk figures always include the sync. A replay reads older records from the disk as fast as it can, repeatedly.
"""

import argparse
import concurrent.futures
import contextlib
import os
import pathlib
import subprocess
import sys
import threading
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

from cloud_volume import Unavailable, Volume, mounted
from contenders import Contender, Report, Results, chosen_contenders, chosen_workloads, count, positive
from martlet_server import ROOT
from production import Benchmark, workload_parser
from production_clients import Turn
from production_loads import Load
from production_servers import Deployment, compiled, working_directory

COLUMNS = ("records/s", "p50 ms", "p99 ms", "disk B/record", "disk writes/s", "% of bandwidth", "CPU µs/record")
LARGE_BATCHES = {"batch.size": str(512 << 10), "linger.ms": "50"}
LOADS = {
    # These turns outlast the 30 s after which Linux writes dirty pages.
    "steady": Load("100 partitions, 10,000/s", seconds=36, rounds=5, temporary_topic=True),
    "replay": Load("100 partitions, 10,000/s, during a replay", seconds=36, rounds=5, temporary_topic=True),
    **{f"{size}-{content.lower()}": Load(f"{batches}, {content} values, full rate", partitions, rate=0, seconds=30,
                                         rounds=5, temporary_topic=True, random_values=content == "random",
                                         settings=settings)
       for size, batches, partitions, settings in (("small", "default batches, 100 partitions", 100, {}),
                                                   ("large", "512 KB batches, 6 partitions", 6, LARGE_BATCHES))
       for content in ("JSON", "random")},
}
BACKLOG = Load("the replayed records", partitions=12)
# One pass of a replay takes this long at the volume's bandwidth, unless the turns are shorter.
BACKLOG_SECONDS = 8


class VolumeBenchmark(Benchmark):
    """Adds the final sync and the replay to the turns."""

    def __init__(self, root: pathlib.Path, contenders: list[Contender], options: argparse.Namespace) -> None:
        self.program = compiled("load.c", root.parent, "-lrdkafka")
        self.bandwidth = options.bandwidth * (1 << 20)
        self.backlog_records = int(self.bandwidth * min(options.seconds or BACKLOG_SECONDS, BACKLOG_SECONDS) / 1000)
        self.has_backlog = False
        super().__init__(root, contenders, options)

    def backlog_command(self, mode: str, server: Deployment) -> list[str]:
        return [str(self.program), mode, server.cluster.bootstrap, BACKLOG.topic, str(BACKLOG.partitions),
                str(self.backlog_records)]

    def replay(self, server: Deployment, stopped: threading.Event) -> None:
        while not stopped.is_set():
            server.evict(BACKLOG.topic)
            with subprocess.Popen(self.backlog_command("consume", server), stdout=subprocess.DEVNULL) as consumer:
                while consumer.poll() is None and not stopped.wait(0.02):
                    pass
                assert not consumer.returncode, "the replaying consumer failed"
                consumer.kill()

    @contextlib.contextmanager
    def replaying(self, server: Deployment) -> Iterator[None]:
        stopped = threading.Event()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            replay = threads.submit(self.replay, server, stopped)
            try:
                yield
            finally:
                stopped.set()
            replay.result()

    def run_clients(self, server: Deployment, load: Load, seconds: float) -> tuple[Turn, dict[str, float]]:
        start, read_before, busy_before = time.monotonic(), self.disk.read_bytes(), self.disk.busy_seconds()
        with self.replaying(server) if self.has_backlog else contextlib.nullcontext():
            turn, figures = super().run_clients(server, load, seconds)
        figures["disk reads, MB/s"] = (self.disk.read_bytes() - read_before) / (time.monotonic() - start) / 1e6
        if not load.rate:
            subprocess.run(["sync", "--file-system", self.folder], check=True)
            figures["records/s until the last acknowledgement"] = turn.records / turn.seconds
            figures["until the end of the sync"] = turn.records / (time.monotonic() - start)
            turn = turn._replace(seconds=max(turn.seconds, self.disk.busy_seconds() - busy_before))
        return turn, figures

    def measured_turn(self, server: Deployment, load: Load) -> dict[str, float]:
        figures = super().measured_turn(server, load)
        transferred = figures["records/s"] * figures["disk B/record"] + figures["disk reads, MB/s"] * 1e6
        return figures | {"% of bandwidth": transferred / self.bandwidth * 100}

    def measure(self, servers: dict[str, Deployment], load: Load) -> Results:
        if load is not LOADS["replay"]:
            return super().measure(servers, load)
        for server in servers.values():
            server.prepare(BACKLOG)
            subprocess.run([*self.backlog_command("produce", server), "1000", "all"], stdout=subprocess.DEVNULL,
                           check=True)
        self.has_backlog = True
        results = super().measure(servers, load)
        self.has_backlog = False
        for server in servers.values():
            server.delete_topic(BACKLOG)
        return results


def main() -> None:
    parser, gp3 = workload_parser(__doc__, LOADS), Volume()
    parser.add_argument("--bandwidth", type=positive, default=gp3.mebibytes_per_second,
                        help="MiB/s (default: %(default)s)")
    parser.add_argument("--requests", type=count, default=gp3.requests_per_second,
                        help="a second, of up to 256 KiB (default: %(default)s)")
    parser.add_argument("--latency", type=count, default=gp3.latency_us, help="µs (default: %(default)s)")
    parser.add_argument("--size", type=count, default=gp3.gibibytes, help="GiB of memory (default: %(default)s)")
    parser.add_argument("--directory", type=os.path.abspath, default=ROOT / ".build", help="for the mount point")
    options = parser.parse_args()
    loads = {name: LOADS[name] for name in chosen_workloads(parser, options.workloads, LOADS)}
    contenders = chosen_contenders(parser, options)
    volume = Volume(options.size, options.requests, options.bandwidth, options.latency)
    try:
        with (working_directory("volume-", options.directory) as folder, mounted(volume, folder) as root,
              contextlib.closing(VolumeBenchmark(root, contenders, options)) as benchmark):
            print(f"XFS on an emulated volume: {volume}.\n"
                  "At full rate, records/s counts the time that the volume was busy, including a final sync.\n")
            benchmark.run(loads, Report(COLUMNS, options.json))
    except Unavailable as reason:
        print(f"volume.py is skipped: {reason}")


if __name__ == "__main__":
    main()
