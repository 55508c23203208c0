"""Measures produce latency while a broker on an emulated cloud volume copies new replicas without a throttle.

    .build/venv/bin/python bench/catch_up.py
    .build/venv/bin/python bench/catch_up.py --martlet old=/tmp/martlet --martlet new=.build/release/martlet

Broker 1 has an ordinary disk and leads all partitions. Broker 2 is on the volume (cloud_volume.py), and follows the
partitions to which librdkafka writes with acks=all. Each turn adds it to another topic, and ends when it is in sync.
Without root, FUSE and mkfs.xfs, the benchmark is skipped.
"""

import argparse
import concurrent.futures
import contextlib
import json
import os
import pathlib
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

import wire
from cloud_volume import Unavailable, Volume, mounted
from cluster import Cluster, Martlet
from confluent_kafka import KafkaError, Message, Producer
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import NewTopic
from contenders import Contender, Report, Results, add_round, by_turns, chosen_contenders, count, new_parser
from martlet_server import ROOT, matching, wait_for
from production_servers import PROMPT_DELETION, compiled, working_directory
from share_queues import martlet

COLUMNS = ("p50 ms", "p99 ms", "copied MB/s")
LIVE_PARTITIONS, MOVED_PARTITIONS, RECORD_BYTES = 100, 12, 1000
TIMEOUT = 300


class Site:
    """The two brokers of one build."""

    def __init__(self, folder: pathlib.Path, volume: pathlib.Path, build: Contender) -> None:
        assert build.binary
        self.cluster = Cluster(folder / build.name, roles=["broker,controller", "broker"])
        self.copies = volume / build.name
        for node in self.cluster.nodes:
            node.software = Martlet(build.binary)
            place = {"log.dirs": self.copies} if node.number == 2 else {}
            node.write_config(PROMPT_DELETION | {"min.insync.replicas": 1} | build.settings | place)

    def start(self, filler: pathlib.Path, megabytes: int) -> None:
        self.cluster.start()
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap, "log_level": 4})
        topics = [NewTopic("live", LIVE_PARTITIONS, replica_assignment=[[1, 2]] * LIVE_PARTITIONS),
                  NewTopic("moved", MOVED_PARTITIONS, replica_assignment=[[1]] * MOVED_PARTITIONS)]
        for created in admin.create_topics(topics).values():
            created.result(TIMEOUT)
        arguments = (self.cluster.bootstrap, "moved", MOVED_PARTITIONS, megabytes * 1000, RECORD_BYTES, "all")
        subprocess.run([filler, "produce", *map(str, arguments)], stdout=subprocess.DEVNULL, check=True)

    def reassign(self, replicas: list[int]) -> None:
        """Returns when exactly these replicas of the moved topic are in sync."""
        plan = self.cluster.folder / "plan.json"
        plan.write_text(json.dumps({"version": 1, "partitions": [
            {"topic": "moved", "partition": number, "replicas": replicas} for number in range(MOVED_PARTITIONS)]}))
        martlet(self.cluster, "reassign-partitions", "--execute", "--reassignment-json-file", str(plan))

        def is_done() -> bool:
            partitions = wire.metadata(self.cluster.node(1).port, 60)[1]
            return all(sorted(partitions["moved", number][2]) == replicas for number in range(MOVED_PARTITIONS))

        wait_for(is_done, "end of the reassignment", TIMEOUT, 0.2)

    def turn(self, options: argparse.Namespace) -> dict[str, float]:
        producer = Producer({"bootstrap.servers": self.cluster.bootstrap, "enable.idempotence": True})
        latencies: list[float] = []

        def delivered(error: KafkaError | None, message: Message) -> None:
            assert error is None, error
            latencies.append((message.latency() or 0) * 1000)

        def send(number: int) -> None:
            producer.produce("live", bytes(RECORD_BYTES), partition=number % LIVE_PARTITIONS, on_delivery=delivered)

        # A log's first appends do not use the journal.
        for _ in range(3):
            for number in range(LIVE_PARTITIONS):
                send(number)
            assert producer.flush(TIMEOUT) == 0
        latencies.clear()
        with concurrent.futures.ThreadPoolExecutor() as threads:
            start, sent = time.monotonic(), 0
            move = threads.submit(self.reassign, [1, 2])
            while not move.done():
                while sent < (time.monotonic() - start) * options.rate:
                    send(sent)
                    sent += 1
                producer.poll(0.001)
            seconds = time.monotonic() - start
            move.result()
        assert producer.flush(TIMEOUT) == 0
        self.reassign([1])
        wait_for(lambda: not matching(self.copies, "moved-*"), "deletion of the copies", TIMEOUT, 0.1)
        percentiles = statistics.quantiles(latencies, n=100)
        return dict(zip(COLUMNS, (percentiles[49], percentiles[98], options.megabytes / seconds), strict=True))


def measure(builds: list[Contender], options: argparse.Namespace) -> Results:
    results: Results = {}
    with (working_directory("catch-up-", options.directory) as folder, mounted(Volume(), folder) as volume,
          contextlib.ExitStack() as stack):
        filler = compiled("load.c", folder, "-lrdkafka")
        sites = {build.name: Site(folder, volume, build) for build in builds}
        for site in sites.values():
            stack.callback(site.cluster.close)
            site.start(filler, options.megabytes)
        os.sync()
        for name in by_turns(sites, options.rounds):
            add_round(results, name, sites[name].turn(options))
    return results


def main() -> None:
    parser = new_parser(__doc__)
    parser.add_argument("--rounds", type=count, default=5, help="default: 5")
    parser.add_argument("--megabytes", type=count, default=1000, help="to copy (default: 1000)")
    parser.add_argument("--rate", type=count, default=2000, help="records of 1 KB a second (default: 2000)")
    parser.add_argument("--directory", type=os.path.abspath, default=ROOT / ".build", help="for the servers' data")
    options = parser.parse_args()
    builds = [contender for contender in chosen_contenders(parser, options) if contender.binary]
    try:
        results = measure(builds, options)
    except Unavailable as reason:
        print(f"catch_up.py is skipped: {reason}")
        return
    Report(COLUMNS, options.json).add("catch-up", f"{options.rate:,}/s during a copy", results)


if __name__ == "__main__":
    main()
