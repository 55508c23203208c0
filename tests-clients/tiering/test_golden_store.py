"""A remote store that an earlier version wrote is restored and read back.

`PYTHONPATH=../support python test_golden_store.py FILE` writes such an archive with the binary that MARTLET names.
Add an archive when the store's format changes, and never replace one.
"""

import json
import pathlib
import subprocess
import sys
import tempfile
from collections.abc import Callable
from typing import Any

import confluent_kafka
import pytest

import tiered
from martlet_server import Server, free_port, wait_for
from share_queues import create_topic, martlet
from test_restore import SCHEMA, await_upload, commit, lose_disks, member, registry, remote_storage, succeed

ARCHIVES = sorted((pathlib.Path(__file__).parents[1] / "golden").glob("remote-store-*.tar.xz"))
KEPT = {"remote.storage.enable": "true", "retention.ms": "-1"}
# `events` has a segment for each record, and more of them than fit into a catalog without pages.
TOPICS = {
    "events": KEPT | {"internal.segment.bytes": "100", "local.retention.bytes": "1"},
    "payments": KEPT | {"internal.segment.bytes": "300", "local.retention.bytes": "1"},
    "prices": KEPT | {
        "internal.segment.bytes": "300", "cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0",
        "delete.retention.ms": str(10**15)},
}
EVENTS, RESTORED_AT, COMMITTED = 270, 260, 25
TRANSACTIONS, PRICES, KEYS = 6, 30, 4
Record = tuple[int, bytes | None, bytes | None]


def settings(folder: pathlib.Path, url: str) -> dict[str, Any]:
    return tiered.in_directory(folder / "store") | {
        "martlet.remote.upload.interval.ms": 100, "martlet.gateway.listener": url, "log.cleaner.backoff.ms": 100,
        "offsets.retention.minutes": 2**31 - 1, "transaction.state.log.num.partitions": 1}


def read(node: Server, topic: str, isolation: str = "read_committed") -> list[Record]:
    """Returns the offset, key and value of each record of a topic."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": "unused", "enable.auto.commit": False, "check.crcs": True,
        "enable.partition.eof": True, "isolation.level": isolation, "auto.offset.reset": "error", "log_level": 0})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, 0)])
    records: list[Record] = []
    while True:
        message = consumer.poll(120)
        assert message is not None, f"no record of {topic} for 120 s"
        if message.error():
            assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF, message.error()
            consumer.close()
            return records
        records.append((message.offset(), message.key(), message.value()))


def committed(node: Server) -> int | None:
    """Returns the group's offset in `events`, or None while its coordinator is loading."""
    consumer = member(node)
    try:
        position = consumer.committed([confluent_kafka.TopicPartition("events", 0)], 120)[0]
        return None if position.error else int(position.offset)
    except confluent_kafka.KafkaException:
        return None
    finally:
        consumer.close()


def event(number: int) -> Record:
    return number, None, b"event %d" % number


def price(number: int) -> Record:
    """Returns a record of `prices`, whose last is a tombstone."""
    return number, b"key %d" % (number % KEYS), b"price %d" % number if number < PRICES - 1 else None


def payment(number: int) -> Record:
    """Returns the only record of a transaction, which is aborted if `number` is odd."""
    return 2 * number, None, b"payment %d" % number


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.name)
def test_is_restored_and_read_back(
        new_server: Callable[..., Server], tmp_path: pathlib.Path, archive: pathlib.Path) -> None:
    subprocess.run(["tar", "xJf", archive, "-C", tmp_path], check=True)
    url = f"http://127.0.0.1:{free_port()}"
    node = new_server(**settings(tmp_path, url))
    succeed(node, "verify", "--deep")
    assert "generation 2" in succeed(node, "restore")
    node.start(60)
    assert read(node, "events") == [event(number) for number in range(EVENTS)]
    assert read(node, "prices")[-KEYS:] == [price(number) for number in range(PRICES - KEYS, PRICES)]
    assert read(node, "payments") == [payment(number) for number in range(0, TRANSACTIONS, 2)]
    assert read(node, "payments", "read_uncommitted") == [payment(number) for number in range(TRANSACTIONS)]
    assert wait_for(lambda: committed(node), "committed offset", 120, interval=0.05) == COMMITTED
    assert json.loads(registry(url, "/subjects/events-value/versions/1")["schema"]) == json.loads(SCHEMA)
    assert "cleanup.policy=compact" in martlet(node, "configs", "--describe", "--topic", "prices").stdout
    assert "producer_byte_rate=1000" in martlet(node, "configs", "--describe", "--user", "alice").stdout
    node.stop()


def produce(producer: Any, topic: str, records: list[Record]) -> None:
    """Writes each record in its own batch."""
    for _, key, value in records:
        producer.produce(topic, value, key, partition=0)
        assert producer.flush(120) == 0


def write_archive(folder: pathlib.Path, archive: pathlib.Path) -> None:
    """Writes a store with two generations: that of a lost cluster, and that of the cluster restored from it."""
    url = f"http://127.0.0.1:{free_port()}"
    node = Server(folder / "node", **settings(folder, url))
    client = {"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "linger.ms": 0, "log_level": 0}
    try:
        node.start(60)
        for topic, config in TOPICS.items():
            create_topic(node, topic, config=config)
        martlet(node, "configs", "--alter", "--user", "alice", "--add-config", "producer_byte_rate=1000")
        produce(confluent_kafka.Producer(client), "events", [event(number) for number in range(RESTORED_AT)])
        produce(confluent_kafka.Producer(client), "prices", [price(number) for number in range(PRICES)])
        wait_for(lambda: len(read(node, "prices")) < PRICES // 2, "compaction", 120)
        transactional = confluent_kafka.Producer(client | {"transactional.id": "payer"})
        transactional.init_transactions(120)
        for number in range(TRANSACTIONS):
            transactional.begin_transaction()
            produce(transactional, "payments", [payment(number)])
            (transactional.abort_transaction if number % 2 else transactional.commit_transaction)(120)
        tiered.await_offsets(node, "payments", tiered.LATEST, 2 * TRANSACTIONS)
        commit(node, [confluent_kafka.TopicPartition("events", 0, COMMITTED)])
        registry(url, "/subjects/events-value/versions", {"schema": SCHEMA})
        tiered.back_up(node)
        lose_disks([node])

        succeed(node, "restore")
        node.start(60)
        produce(confluent_kafka.Producer(client), "events", [event(number) for number in range(RESTORED_AT, EVENTS)])
        await_upload(node, "events")
        wait_for(lambda: remote_storage(node, "verify").returncode == 0, "removal of orphans", 120, interval=0.5)
        node.stop()
    finally:
        node.kill()
    owner = ["--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(["tar", "cJf", archive, "--sort=name", *owner, "-C", folder, "store"], check=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        write_archive(pathlib.Path(scratch), pathlib.Path(sys.argv[1]).resolve())
