"""Read-only topics that serve another cluster's store, and the tools' view of tiered partitions."""

import json
import shutil
import subprocess

import confluent_kafka
import pytest

import readers
import tiered
from martlet_server import BINARY, wait_for
from share_queues import create_topic, martlet
from tiered import LATEST, LATEST_TIERED, SMALL_SEGMENTS

COUNT = 200
# With SMALL_SEGMENTS, this many of the last records may still be in the active segment.
TAIL = 20


@pytest.fixture
def source(new_server, tmp_path):
    """A node whose topic `orders` has two partitions, and is uploaded soon after each write."""
    node = new_server("source", **tiered.in_directory(tmp_path / "store"))
    node.start(60)
    create_topic(node, "orders", 2, config=SMALL_SEGMENTS | {"martlet.remote.upload.interval.ms": 200})
    return node


@pytest.fixture
def reader(new_server, tmp_path, source):
    """Another cluster, whose topic `copy` serves `orders`."""
    node = new_server("reader", **{
        "martlet.remote.source": tmp_path / "store", "martlet.remote.source.poll.ms": 100,
        "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1})
    node.start(60)
    create_topic(node, "copy", config={"martlet.remote.source.topic": "orders"})
    return node


def test_clients_read_records_of_several_leader_epochs_without_the_source_cluster(source, reader, java):
    tiered.write(source, "orders", range(COUNT // 2), 2)
    # The reading cluster's leader epochs stay below those in the later batches.
    for _ in range(2):
        source.stop()
        source.start(60)
    tiered.write(source, "orders", range(COUNT // 2, COUNT), 2)
    tiered.await_offsets(reader, "copy", LATEST, COUNT, 2)
    source.stop()
    tiered.check(reader, "copy", range(COUNT), 2)
    java("CheckNumbers", reader.bootstrap, "copy", 2, COUNT, 1000)
    reader.kill()
    reader.start(60)
    tiered.check(reader, "copy", range(COUNT), 2)
    reader.stop()


def test_a_waiting_consumer_receives_only_committed_records_and_writes_are_rejected(source, reader):
    tiered.await_offsets(reader, "copy", LATEST, 0, 2)
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": reader.bootstrap, "group.id": "g", "auto.offset.reset": "earliest", "log_level": 0,
        "isolation.level": "read_committed", "group.protocol": "consumer"})
    consumer.subscribe(["copy"])
    producer = confluent_kafka.Producer({"bootstrap.servers": source.bootstrap, "transactional.id": "t"})
    producer.init_transactions(60)
    for value, end in [(b"aborted", producer.abort_transaction), (b"committed", producer.commit_transaction)]:
        producer.begin_transaction()
        producer.produce("orders", value, partition=1)
        assert producer.flush(60) == 0
        end(60)

    def next_value():
        message = consumer.poll(0.1)
        return None if message is None or message.error() else message.value()

    assert wait_for(next_value, "committed record", 120) == b"committed"
    consumer.close()

    errors = []
    writer = confluent_kafka.Producer({"bootstrap.servers": reader.bootstrap, "log_level": 0})
    writer.produce("copy", b"x", partition=0, on_delivery=lambda error, _: errors.append(error))
    assert writer.flush(120) == 0
    assert [error.code() for error in errors] == [confluent_kafka.KafkaError.POLICY_VIOLATION]
    assert readers.with_confluent(reader.bootstrap, "copy", 1) == []


def test_a_read_only_topic_continues_after_its_source_is_restored(source, reader):
    tiered.write(source, "orders", range(TAIL), 2)
    tiered.await_offsets(reader, "copy", LATEST, TAIL, 2)
    source.kill()
    shutil.rmtree(source.folder / "data")
    command = [BINARY, "remote-storage", "restore", *source.command()[2:]]
    subprocess.run(command, capture_output=True, timeout=180, check=True)
    source.start(60)
    tiered.write(source, "orders", range(TAIL, 2 * TAIL), 2)
    tiered.await_offsets(reader, "copy", LATEST, 2 * TAIL, 2)
    tiered.check(reader, "copy", range(2 * TAIL), 2)


def test_rebalance_counts_only_the_records_that_are_not_uploaded(new_cluster, tmp_path):
    cluster = new_cluster(roles=["broker,controller", "broker"], **tiered.in_directory(tmp_path / "store") | {
        "default.replication.factor": 1, "min.insync.replicas": 1})
    cluster.start(60)
    create_topic(cluster, "orders", config=SMALL_SEGMENTS | {"local.retention.bytes": -2})
    tiered.write(cluster, "orders", range(COUNT))
    tiered.await_offsets(cluster, "orders", LATEST_TIERED, COUNT - TAIL - 1)
    old = cluster.leader("orders")
    plan = json.loads(martlet(cluster, "rebalance", "plan", "--drain", old, "--json").stdout)
    [change] = [one for one in plan["changes"] if one["topic"] == "orders"]
    assert 0 < change["bytes"] < TAIL * 1100 < COUNT * 1000 < tiered.local_bytes(cluster.node(old), "orders")
    cluster.stop()
