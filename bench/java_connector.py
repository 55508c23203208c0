#!/usr/bin/env python3
"""Measures one Java source task in Martlet's worker and in Apache Kafka's, by turns.

Usage: java_connector.py [--rounds N] [--records N]

Both workers are distributed, and use the same jars, plugin and JVM options. Each first writes half as many records to
warm up. Martlet's CPU time is that of its worker and its JVM together.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

import java_plugins
from confluent_kafka import Consumer, TopicPartition
from connect_worker import DistributedWorker
from martlet_server import Server, cpu_seconds, wait_for
from suites import ROOT
from topics import create

OPTIONS = ["-Xms256m", "-Xmx1g"]
TIMEOUT = 900


@contextmanager
def martlet(worker: DistributedWorker, config: dict[str, str]) -> Iterator[list[int]]:
    """Runs the connector, and yields the ids of the processes that do."""
    try:
        worker.start().call("PUT", f"/connectors/{config['name']}/config", config, 201)
        assert worker.process is not None
        yield [worker.process.pid, java_plugins.jvm(worker)]
    finally:
        worker.kill()


@contextmanager
def apache(worker: DistributedWorker, config: dict[str, str]) -> Iterator[list[int]]:
    """The same for Apache Kafka's worker, with the properties of `worker`."""
    command = [
        "java", *OPTIONS, "-cp", f"{worker.properties['martlet.connect.java.libs']}/*",
        str(ROOT / "tests-clients/java/connect/JavaWorker.java"), worker.write("java.properties", worker.properties)]
    with open(worker.output, "ab") as output, subprocess.Popen(
            command, stdin=subprocess.PIPE, stdout=output, stderr=output, text=True) as process:
        try:
            print("create", worker.write("connector.properties", config), file=process.stdin, flush=True)
            yield [process.pid]
        finally:
            process.kill()


def measure(server: Server, topic: str, limit: pathlib.Path, pids: list[int], records: int) -> tuple[float, float]:
    """Returns records per second, and microseconds of CPU for each record."""
    consumer = Consumer({"bootstrap.servers": server.bootstrap, "group.id": "unused"})

    def write_until(end: int) -> None:
        java_plugins.replace(limit, end)
        partition = TopicPartition(topic, 0)
        wait_for(lambda: consumer.get_watermark_offsets(partition, 60)[1] >= end, "records", TIMEOUT, 0.05)

    write_until(records // 2)
    begun, before = time.monotonic(), sum(map(cpu_seconds, pids))
    write_until(records // 2 + records)
    seconds, cpu = time.monotonic() - begun, sum(map(cpu_seconds, pids)) - before
    consumer.close()
    return records / seconds, cpu / records * 1e6


def compare(folder: pathlib.Path, server: Server, rounds: int, records: int) -> None:
    properties: dict[str, Any] = java_plugins.install(folder / "java")
    properties |= {"martlet.connect.java.options": " ".join(OPTIONS), "offset.flush.interval.ms": 1000}
    properties["session.timeout.ms"] = 60_000
    results: dict[str, list[tuple[float, float]]] = {"martlet": [], "apache": []}
    for number in range(rounds):
        for side in [martlet, apache][::-1 if number % 2 else 1]:
            name = f"{side.__name__}-{number}"
            create(server.bootstrap, [name], 1)
            java_plugins.replace(folder / "limit", 0)
            worker = DistributedWorker(folder / name, server.bootstrap, name, **properties)
            worker.timeout = TIMEOUT
            del worker.properties["offset.storage.file.filename"]
            config = {
                "name": name, "connector.class": "example.Numbers", "topic": name, "folder": str(folder),
                "prefix": "x" * 93}
            with side(worker, config) as pids:
                rate, cost = measure(server, name, folder / "limit", pids, records)
            results[side.__name__].append((rate, cost))
            print(f"{name}: {rate:.0f} records/s, {cost:.2f} µs of CPU for each", file=sys.stderr, flush=True)
    print("| worker | records/s | CPU for each record |\n|---|--:|--:|")
    for name, found in results.items():
        rate, cost = map(statistics.median, zip(*found, strict=True))
        print(f"| {name} | {rate:.0f} | {cost:.2f} µs |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--records", type=int, default=4_000_000)
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as directory:
        server = Server(pathlib.Path(directory) / "node", martlet_durability="replicated")
        try:
            server.start(TIMEOUT)
            compare(pathlib.Path(directory), server, arguments.rounds, arguments.records)
        finally:
            server.kill()


if __name__ == "__main__":
    main()
