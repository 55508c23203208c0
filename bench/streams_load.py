"""What stream processing does: in the test driver, on a node, and when it restores a state."""

import os
import pathlib
import shutil
import subprocess
import time
from collections.abc import Iterator

from confluent_kafka import Producer
from martlet_server import Server
from topics import create

PROGRAM = pathlib.Path(__file__).resolve().parent.parent / ".build/release/streams-load"


def run(*arguments: object) -> str:
    # Here ONLY names parts of the benchmark; the program would take it for the name of a job.
    environment = {name: value for name, value in os.environ.items() if name != "ONLY"}
    command = [PROGRAM, *map(str, arguments)]
    return subprocess.run(command, env=environment, check=True, capture_output=True, text=True).stdout


def in_the_driver(rounds: int, records: int, keys: int, folder: pathlib.Path | None = None) -> Iterator[tuple]:
    """Records a second of CPU time that tasks take, without a broker. With a folder, states are on disk."""
    found = {}
    for _ in range(rounds):
        for line in run(records, keys, *([folder] if folder else [])).splitlines():
            job, rate = line.split(": ")
            found.setdefault(job, []).append(int(rate.split()[0]))
        if folder:
            shutil.rmtree(folder)
    for job, rates in found.items():
        yield f"stream processing, {keys} keys {'on disk' if folder else 'in memory'}, {job}", "records/s", "", rates


def on_a_node(folder: pathlib.Path, rounds: int, count: int) -> Iterator[tuple]:
    """An application from a node's topic to another one: 6 partitions, 100 000 keys, values of 90 bytes."""
    server = Server(folder / "streams", martlet_durability="replicated", group_streams_initial_rebalance_delay_ms=0)
    server.start()
    create(server.bootstrap, ["in", "out"], 6)
    producer = Producer({"bootstrap.servers": server.bootstrap, "linger.ms": 20})
    for number in range(count):
        stamp = int(time.time()) * 1000 + number % 2
        producer.produce("in", (b"a", b"b")[number % 2] * 90, b"key-%d" % (number % 100_000), timestamp=stamp)
        if number % 50_000 == 0:
            producer.flush()
    producer.flush()
    for job in ("filter", "count"):
        figures = []
        for _ in range(rounds):
            before = server.cpu_seconds()
            seconds, spent = map(float, run(job, server.bootstrap, count).split()[-2:])
            figures.append((count / seconds, spent / count * 1e9, (server.cpu_seconds() - before) / count * 1e9))
        rates, own, node = zip(*figures)
        yield f"an application on a node, {job}", "records/s", "", rates
        yield "the same, CPU of the program", "ns/record", "", own
        yield "the same, CPU of the node", "ns/record", "", node
    server.stop()


def restore(folder: pathlib.Path, keys: int) -> Iterator[tuple]:
    """A state of many keys from its changelog to disk, with 256 MB of memory for it; once, for it takes minutes."""
    for line in run("restore", keys, 256, folder / "states").splitlines():
        what, figure = line.split(": ")
        number, unit = figure.split(" ", 1)
        yield f"{keys} keys on disk, {what}", unit, "< 1000" if what == "restart" else "", [float(number)]
