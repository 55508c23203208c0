"""Measures the broker CPU that the CRC check of stored batches adds to consumers' fetches.

    make build clients && .build/venv/bin/python bench/stored_reads.py

One node serves the same partition from the page cache: as appended, which needs no check, and after a restart.
MARTLET overrides the binary's path.
"""

import argparse
import os
import pathlib
import statistics
import sys
import tempfile

import confluent_kafka

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from martlet_server import Server  # noqa: E402
from share_queues import create_topic  # noqa: E402

TOPIC = "archive"
RECORD_BYTES = 10_000


def fill(node: Server, count: int) -> None:
    create_topic(node, TOPIC)
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    value = os.urandom(RECORD_BYTES)
    for _ in range(count):
        producer.produce(TOPIC, value)
        while len(producer) > 5000:
            producer.poll(0.01)
    assert producer.flush(600) == 0


def read(node: Server, count: int) -> float:
    """Returns the node's CPU seconds for each GB that a new consumer reads."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": "unused", "enable.auto.commit": False,
        "fetch.queue.backoff.ms": 1})
    before, left = node.cpu_seconds(), count
    consumer.assign([confluent_kafka.TopicPartition(TOPIC, 0, 0)])
    while left:
        records = consumer.consume(min(left, 1000), 60)
        assert records and not any(record.error() for record in records), "the read failed"
        left -= len(records)
    seconds: float = node.cpu_seconds() - before
    consumer.close()
    return seconds * 1e9 / (count * RECORD_BYTES)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=float, default=1, help="the size of the partition; it must fit in memory")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--directory", default=ROOT / ".build")
    options = parser.parse_args()
    count = int(options.gigabytes * 1e9 / RECORD_BYTES)
    with tempfile.TemporaryDirectory(dir=options.directory, prefix="stored-reads-") as folder:
        node = Server(folder, martlet_scrub_interval_ms=0, log_initial_task_delay_ms=3_600_000)
        try:
            node.start(120)
            fill(node, count)
            results = {"as appended": [read(node, count) for _ in range(options.rounds)]}
            node.stop(120)
            node.start(120)
            results["stored"] = [read(node, count) for _ in range(options.rounds)]
        finally:
            node.kill()
    print("| batches | broker CPU, s/GB |\n|---|---|")
    for name, costs in results.items():
        print(f"| {name} | {statistics.median(costs):.2f} ({min(costs):.2f} to {max(costs):.2f}) |")


if __name__ == "__main__":
    main()
