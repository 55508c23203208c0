"""Helpers for the tests and benchmarks of tiered storage: settings, numbered records and the tiers' offsets."""

import pathlib
import random
import subprocess
from collections.abc import Callable, Iterable
from typing import Any

import confluent_kafka
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

from martlet_server import BINARY, matching, wait_for

# Uploads, retention and the backup of the metadata happen promptly.
PROMPT = {
    "remote.log.manager.task.interval.ms": 100, "remote.log.manager.task.retry.backoff.ms": 50,
    "remote.log.manager.task.retry.backoff.max.ms": 1000, "log.retention.check.interval.ms": 100,
    "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 0, "martlet.remote.backup.interval.ms": 100,
    "martlet.remote.delete.delay.ms": 200, "offsets.topic.num.partitions": 1,
}
# A topic with small segments, of which only the active one stays on local disk.
SMALL_SEGMENTS = {"remote.storage.enable": "true", "internal.segment.bytes": 16384, "local.retention.bytes": 1}
# The special timestamps of ListOffsets.
LATEST, EARLIEST, EARLIEST_LOCAL, LATEST_TIERED, EARLIEST_PENDING_UPLOAD = -1, -2, -4, -5, -6
NUMBER_DIGITS = 12
FILLER = random.Random(1).randbytes(1 << 20)


def in_directory(folder: pathlib.Path) -> dict[str, Any]:
    """Returns the settings of a node whose store is a directory."""
    folder.mkdir(parents=True, exist_ok=True)
    return PROMPT | {"martlet.remote.storage": str(folder)}


def in_bucket(store: Any, prefix: str = "tiers", url: str | None = None) -> dict[str, Any]:
    """Returns the settings of a node whose store is the bucket of `store`, reached at `url` or directly."""
    return PROMPT | {
        "martlet.remote.storage": f"s3://{store.bucket}/{prefix}", "martlet.remote.s3.endpoint": url or store.url,
        "martlet.remote.s3.access.key.id": store.user, "martlet.remote.s3.secret.access.key": store.password,
    }


def value(number: int, size: int) -> bytes:
    """Returns the value of a partition's record `number`: the number, then incompressible bytes."""
    start = number * 7919 % (len(FILLER) - size)
    return b"%0*d" % (NUMBER_DIGITS, number) + FILLER[start:start + size - NUMBER_DIGITS]


def write(
        cluster: Any, topic: str, numbers: Iterable[int], partitions: int = 1, size: int = 1000,
        progress: Callable[[int], None] | None = None, **settings: Any) -> None:
    """Writes the numbered records to each partition, idempotently, and waits until all are acknowledged."""
    failures: list[object] = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "batch.size": 8192,
        "delivery.timeout.ms": 600_000, "reconnect.backoff.max.ms": 500, "queue.buffering.max.kbytes": 65536,
        "delivery.report.only.error": True, "on_delivery": lambda error, _: failures.append(error), "log_level": 0,
    } | settings)
    producer.list_topics(topic, 60)
    for number in numbers:
        data = value(number, size)
        for partition in range(partitions):
            while not _enqueued(producer, topic, data, partition):
                producer.poll(0.01)
        if progress:
            progress(number)
    assert producer.flush(600) == 0 and not failures, failures[:5]


def _enqueued(producer: Any, topic: str, data: bytes, partition: int) -> bool:
    try:
        producer.produce(topic, data, partition=partition)
        return True
    except BufferError:
        return False


def check(cluster: Any, topic: str, numbers: range, partitions: int = 1, size: int = 1000, **settings: Any) -> None:
    """Checks with librdkafka that each partition has the numbered records at the offsets of their numbers."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "unused", "enable.auto.commit": False,
        "auto.offset.reset": "error", "check.crcs": True, "fetch.queue.backoff.ms": 10, "log_level": 0} | settings)
    consumer.assign([confluent_kafka.TopicPartition(topic, one, numbers.start) for one in range(partitions)])
    expected = [numbers.start] * partitions
    while min(expected) < numbers.stop:
        message = consumer.poll(120)
        assert message is not None, f"no record for 120 s; the next offsets are {expected}"
        assert not message.error(), message.error()
        number = expected[message.partition()]
        assert message.offset() == number and message.value() == value(number, size), (message.partition(), number)
        expected[message.partition()] += 1
    consumer.close()


def offsets(cluster: Any, topic: str, timestamp: int) -> list[int]:
    """Returns the result of ListOffsets for each partition that has one, in the order of the partitions."""
    command = [BINARY, "get-offsets", "--bootstrap-server", cluster.bootstrap, "--topic", topic, f"--time={timestamp}"]
    done = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    rows = sorted(tuple(map(int, line.split(":")[1:])) for line in done.stdout.split())
    return [offset for _, offset in rows]


def await_offsets(
        cluster: Any, topic: str, timestamp: int, at_least: int, partitions: int = 1, seconds: float = 120) -> None:
    """Waits until the result of ListOffsets has reached `at_least` in every partition."""

    def has_reached() -> bool:
        found = offsets(cluster, topic, timestamp)
        return len(found) == partitions and min(found) >= at_least

    wait_for(has_reached, f"offset {at_least} for timestamp {timestamp} of {topic}", seconds, interval=0.1)


def back_up(cluster: Any) -> None:
    """Waits until a recovery point covers everything that was acknowledged."""
    command = [BINARY, "remote-storage", "backup", "--bootstrap-server", cluster.bootstrap]
    subprocess.run(command, timeout=300, check=True)


def configure(cluster: Any, topic: str, config: dict[str, Any]) -> None:
    """Sets configs of a topic."""
    entries = [ConfigEntry(key, str(text), incremental_operation=AlterConfigOpType.SET) for key, text in config.items()]
    resource = ConfigResource("topic", topic, incremental_configs=entries)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.incremental_alter_configs([resource])[resource].result(60)


def local_bytes(node: Any, topic: str) -> int:
    """Returns the size of a topic's segments on a node's disk."""
    total = 0
    for path in matching(node.folder / "data", f"{topic}-*/*.log"):
        try:
            total += path.stat().st_size
        except FileNotFoundError:
            continue  # Retention has deleted it since the listing.
    return total
