"""A cluster with the balancer on, a load over all partitions, and checks that ignore the balancer's status."""

import collections
import os
import pathlib
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any

import confluent_kafka

import wire
from cluster import Cluster, Node
from martlet_server import wait_for
from share_queues import martlet

TOPIC = "events"
TOLERANCE = 0.1
SLACK_BYTES = 1 << 20
RECORD_BYTES = 1000
STEADY = "six brokers, no moves"
# The test machine's disk may be nearly full.
SETTINGS = {
    "martlet.balance": "on", "martlet.balance.interval.ms": 1000, "martlet.balance.replace.after.ms": 5000,
    "martlet.balance.disk.percent": 100}

Partition = tuple[str, int]


def configure(cluster: Cluster, **settings: object) -> None:
    """Sets cluster-wide keys of the balancer, given without their prefix."""
    pairs = ",".join(f"martlet.balance.{key.replace('_', '.')}=[{value}]" for key, value in settings.items())
    martlet(cluster, "configs", "--alter", "--entity-type", "brokers", "--entity-default", "--add-config", pairs)


def partitions(cluster: Cluster) -> dict[Partition, tuple[int, list[int], list[int]]]:
    """Returns each partition's leader, replicas and ISR."""
    node = next(node for node in cluster.nodes if node.is_broker and node.is_up())
    found: dict[Partition, tuple[int, list[int], list[int]]] = wire.metadata(node.port)[1]
    return found


def stored_bytes(node: Node, partition: Partition) -> int:
    """Returns the size of a replica's segments."""
    try:
        return sum(path.stat().st_size for path in segment_paths(node, partition))
    except FileNotFoundError:  # the replica has just left
        return 0


def segment_paths(node: Node, partition: Partition) -> list[pathlib.Path]:
    return sorted((node.folder / "data" / "{}-{}".format(*partition)).glob("*.log"))


def imbalance(cluster: Cluster, brokers: Iterable[int]) -> str:
    """Describes how the cluster differs from a balance over exactly these brokers; empty if it does not."""
    leaders = dict.fromkeys(brokers, 0)
    placed = partitions(cluster)
    for partition, (leader, replicas, isr) in placed.items():
        if len(replicas) != 3 or sorted(isr) != sorted(replicas) or not set(replicas) <= set(leaders):
            return f"{partition} is on {replicas}, with the ISR {isr}"
        leaders[leader] += 1
    if is_uneven(leaders, slack=1):
        return f"leaders: {leaders}"
    # Listing the files delays the load's thread, so it comes last.
    sizes = dict.fromkeys(leaders, 0)
    for partition, (_, replicas, _) in placed.items():
        for broker in replicas:
            sizes[broker] += stored_bytes(cluster.node(broker), partition)
    return f"bytes: {sizes}" if is_uneven(sizes, SLACK_BYTES) else ""


def is_uneven(loads: dict[int, int], slack: int) -> bool:
    mean = sum(loads.values()) / len(loads)
    return any(abs(load - mean) >= mean * TOLERANCE + slack for load in loads.values())


def await_balance(cluster: Cluster, brokers: Iterable[int], seconds: float = 180) -> None:
    """Waits until `imbalance` finds nothing."""
    wanted = list(brokers)
    try:
        wait_for(lambda: not imbalance(cluster, wanted), f"a balance over {wanted}", seconds, 0.25)
    except AssertionError as error:
        raise AssertionError(f"{error}: {imbalance(cluster, wanted)}\n{cluster.tails()}") from error


def replace_and_resize(cluster: Cluster, phase: Callable[[str], None]) -> None:
    """Three brokers become six, one dies for good, and five become three. Calls `phase` before each change."""
    phase("three brokers become six")
    for _ in range(3):
        cluster.add()
    await_balance(cluster, range(1, 7))
    phase(STEADY)
    phase("one dies")
    cluster.node(4).kill()
    wait_for(
        lambda: any(len(replicas) > 3 for _, replicas, _ in partitions(cluster).values())
        or not imbalance(cluster, [1, 2, 3, 5, 6]), "a replacement", 120, 0.05)
    phase("it is replaced")
    await_balance(cluster, [1, 2, 3, 5, 6])
    phase("five become three")
    configure(cluster, remove_brokers="5,6")
    await_balance(cluster, [1, 2, 3])


class SpreadLoad(threading.Thread):
    """Writes numbered records to all partitions in turn, with acks=all, and keeps each acknowledgement."""

    def __init__(self, cluster: Cluster, count: int, rate: int) -> None:
        super().__init__(daemon=True)
        self.cluster, self.count, self.rate = cluster, count, rate
        self.sent = 0
        self.failures: list[object] = []
        self.offsets: dict[int, int | None] = {}
        self.latencies: dict[str, list[float]] = collections.defaultdict(list)
        self.phase = ""
        self.ending = threading.Event()
        self.padding = os.urandom(RECORD_BYTES - 12)
        self.producer = confluent_kafka.Producer({
            "bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "log_level": 0,
            **cluster.client_settings})

    def delivered(self, error: object, message: Any) -> None:
        if error:
            self.failures.append(error)
            return
        self.offsets[int(message.value()[:12])] = message.offset()
        self.latencies[self.phase].append(message.latency())

    def send(self) -> None:
        value = b"%12d" % self.sent + self.padding
        try:
            self.producer.produce(TOPIC, value, partition=self.sent % self.count, on_delivery=self.delivered)
            self.sent += 1
        except BufferError:
            self.producer.poll(0.05)

    def preload(self, records: int) -> None:
        """Writes records as fast as possible, before the thread starts."""
        while self.sent < records:
            self.send()
        assert self.producer.flush(120) == 0

    def run(self) -> None:
        start, first = time.monotonic(), self.sent
        while not self.ending.is_set():
            while self.sent - first < (time.monotonic() - start) * self.rate and not self.ending.is_set():
                self.send()
            self.producer.poll(0.002)

    def finish(self) -> None:
        """Stops, and checks that no write failed and that each record is read once, at its offset."""
        self.ending.set()
        if self.is_alive():
            self.join()
        assert self.producer.flush(120) == 0 and not self.failures, self.failures[:3]
        assert len(self.offsets) == self.sent
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": self.cluster.bootstrap, "group.id": "unused", "enable.auto.commit": False,
            "enable.partition.eof": True, "log_level": 0, **self.cluster.client_settings})
        consumer.assign([confluent_kafka.TopicPartition(TOPIC, index, 0) for index in range(self.count)])
        read, unfinished, deadline = 0, set(range(self.count)), time.monotonic() + 180
        while unfinished:
            assert time.monotonic() < deadline, f"partitions {unfinished} have not ended"
            for message in consumer.consume(10_000, 0.5):
                index, offset, error = message.partition() or 0, message.offset() or 0, message.error()
                if error:
                    assert error.code() == confluent_kafka.KafkaError._PARTITION_EOF, error
                    unfinished.discard(index)
                    continue
                number = offset * self.count + index
                assert message.value() == b"%12d" % number + self.padding and self.offsets[number] in (offset, None)
                read += 1
        consumer.close()
        assert read == self.sent


def compare_replicas(cluster: Cluster) -> None:
    """Stops the cluster, and checks that the replicas of each partition have the same bytes."""
    placed = partitions(cluster)
    cluster.stop()
    for partition, (_, replicas, _) in placed.items():
        logs = {
            b"".join(path.read_bytes() for path in segment_paths(cluster.node(broker), partition))
            for broker in replicas}
        assert len(logs) == 1, f"the replicas of {partition} differ"
