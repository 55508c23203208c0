"""Measures what scrubbing costs producers, and how much the repair of one bad block transfers.

    make build clients && .build/venv/bin/python bench/healing.py

Three nodes hold one partition, so it needs three times its size and two more segments in free disk space.
The nodes share a disk, which therefore serves three scrubbers. MARTLET overrides the binary's path.
"""

import argparse
import contextlib
import hashlib
import json
import os
import pathlib
import statistics
import sys
import tempfile
import time
from typing import Any

import confluent_kafka

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import wire  # noqa: E402
from cluster import Cluster, Node  # noqa: E402
from martlet_server import free_port, wait_for  # noqa: E402
from prometheus import get  # noqa: E402
from share_queues import create_topic, martlet  # noqa: E402

TOPIC = "archive"
RECORD_BYTES = 10_000
BLOCK_BYTES = 4096


def metric(node: Node, name: str) -> float:
    text = get(node.overrides["martlet.admin.listener"].split(":")[1], "/metrics")[2]
    return next(float(line.split()[1]) for line in text.splitlines() if line.startswith(name + " "))


def configure(cluster: Cluster, *change: str) -> None:
    martlet(cluster, "configs", "--alter", "--entity-type", "brokers", "--entity-default", *change)


def status(cluster: Cluster) -> Any:
    return json.loads(martlet(cluster, "scrub", "status", "--json", check=False).stdout)


def states(cluster: Cluster) -> set[str]:
    return {broker["state"] for broker in status(cluster)["brokers"]}


def segments(node: Node) -> list[pathlib.Path]:
    return sorted((node.folder / "data" / f"{TOPIC}-0").glob("*.log"))


def digest(node: Node) -> bytes:
    found = hashlib.sha1()
    for path in segments(node):
        with path.open("rb") as file:
            while chunk := file.read(1 << 20):
                found.update(chunk)
    return found.digest()


def written(node: Node) -> int:
    """Returns the kernel's count of the bytes that a node has written to files and sockets."""
    assert node.process is not None
    return int(pathlib.Path(f"/proc/{node.process.pid}/io").read_text().split("wchar:")[1].split()[0])


def fill(cluster: Cluster, size: float, segment_bytes: int) -> None:
    create_topic(cluster, TOPIC, replicas=3, config={"segment.bytes": segment_bytes})
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    value = os.urandom(RECORD_BYTES)
    for _ in range(int(size / RECORD_BYTES)):
        producer.produce(TOPIC, value)
        while len(producer) > 5000:
            producer.poll(0.01)
    assert producer.flush(600) == 0
    cluster.healed(600)
    assert sum(path.stat().st_size for path in segments(cluster.nodes[0])) >= size


def produce_p99(cluster: Cluster, rate: int, seconds: float) -> float:
    """Returns the 99th percentile of round trips with acks=all and 1 KiB, one at a time, in ms."""
    request, times = wire.produce("hot", 0, wire.record_batch([bytes(1024)])), []
    with wire.connect(cluster.node(cluster.leader("hot")).port) as connection:
        start = time.monotonic()
        due = start
        while (sent := time.monotonic()) < start + seconds:
            connection.sendall(request)
            assert wire.produce_result(wire.read_frame(connection))[0] == 0
            times.append(1000 * (time.monotonic() - sent))
            due += 1 / rate
            time.sleep(max(0, due - time.monotonic()))
    return sorted(times)[len(times) * 99 // 100]


def turn(cluster: Cluster, scrubs: bool, rate: int, seconds: float) -> tuple[float, float]:
    """Returns the p99, and the rate at which one node scrubbed meanwhile in MiB/s."""
    if scrubs:
        martlet(cluster, "scrub", "start")
    wanted = {"scrubbing" if scrubs else "idle"}
    wait_for(lambda: states(cluster) == wanted, f"the state {wanted}", 60, 0.1)
    before, start = metric(cluster.nodes[0], "martlet_scrub_bytes_total"), time.monotonic()
    p99 = produce_p99(cluster, rate, seconds)
    read = (metric(cluster.nodes[0], "martlet_scrub_bytes_total") - before) / (time.monotonic() - start)
    assert states(cluster) == wanted, "the scrub ended early: raise --gigabytes or lower --seconds"
    if scrubs:
        configure(cluster, "--delete-config", "martlet.scrub.request")
    return p99, read / 2**20


def latency(cluster: Cluster, rounds: int, rate: int, seconds: float) -> None:
    create_topic(cluster, "hot", replicas=3)
    cluster.healed()
    produce_p99(cluster, rate, 1)
    turns: dict[bool, list[tuple[float, float]]] = {False: [], True: []}
    for number in range(rounds):
        for scrubs in (True, False) if number % 2 else (False, True):
            turns[scrubs].append(turn(cluster, scrubs, rate, seconds))
    medians = {}
    for scrubs, results in turns.items():
        p99s, reads = zip(*results, strict=True)
        medians[scrubs] = statistics.median(p99s)
        print(f"| produce p99, each node scrubbing {statistics.median(reads):.1f} MiB/s | | "
              f"{medians[scrubs]:.2f} ms ({min(p99s):.2f} to {max(p99s):.2f}) |")
    print(f"| ratio of the medians | <= 1.2 | {medians[True] / medians[False]:.2f} |", flush=True)


def repair(cluster: Cluster, segment_bytes: int) -> None:
    damaged = cluster.node(cluster.leader(TOPIC))
    peers = [node for node in cluster.nodes if node is not damaged]
    intact, files = digest(damaged), segments(damaged)
    path = files[(len(files) - 1) // 2]
    with path.open("r+b") as file:
        file.seek(path.stat().st_size // 2 // BLOCK_BYTES * BLOCK_BYTES)
        file.write(bytes(BLOCK_BYTES))
    configure(cluster, "--add-config", f"martlet.scrub.bytes.per.second={1 << 30}")
    before, start = sum(map(written, peers)), time.monotonic()
    martlet(cluster, "scrub", "start", "--topic", TOPIC)
    wait_for(lambda: metric(damaged, "martlet_repaired_segments_total") > 0, "the repair", 1800, 0.5)
    seconds, sent = time.monotonic() - start, sum(map(written, peers)) - before
    assert not status(cluster)["damage"] and digest(damaged) == intact, "the replica is still damaged"
    fetched = metric(damaged, "martlet_repair_fetched_bytes_total")
    print(f"| fetched to repair one block | <= {2 * segment_bytes / 1e6:.0f} MB | {fetched / 1e6:.2f} MB |")
    print(f"| all that the other nodes wrote meanwhile | | {sent / 1e6:.2f} MB |")
    print(f"| time to find it at up to 1 GiB/s, and to repair it | | {seconds:.1f} s |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=float, default=5, help="the size of the partition")
    parser.add_argument("--segment-bytes", type=int, default=1 << 30)
    parser.add_argument("--rounds", type=int, default=6, help="turns with and without scrubbing; 0 skips them")
    parser.add_argument("--seconds", type=float, default=10, help="the length of a turn")
    parser.add_argument("--rate", type=int, default=200, help="produce requests per second")
    parser.add_argument("--directory", default=ROOT / ".build", help="a directory on the disk to measure")
    options = parser.parse_args()
    with (tempfile.TemporaryDirectory(dir=options.directory, prefix="healing-") as folder,
          contextlib.closing(Cluster(pathlib.Path(folder), martlet_scrub_interval_ms=0)) as cluster):
        for node in cluster.nodes:
            node.write_config({"martlet.admin.listener": f"127.0.0.1:{free_port()}"})
        cluster.start(120)
        fill(cluster, options.gigabytes * 1e9, options.segment_bytes)
        print(f"| a partition of {options.gigabytes} GB with three replicas | goal | measured |\n|---|---|---|")
        if options.rounds:
            latency(cluster, options.rounds, options.rate, options.seconds)
        repair(cluster, options.segment_bytes)


if __name__ == "__main__":
    main()
