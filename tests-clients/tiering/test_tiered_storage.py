"""Tiered topics on real nodes, as clients and operators see them."""

import subprocess

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient

import readers
import tiered
from martlet_server import BINARY, wait_for
from share_queues import create_topic, martlet
from tiered import EARLIEST, EARLIEST_LOCAL, EARLIEST_PENDING_UPLOAD, LATEST_TIERED, SMALL_SEGMENTS

TOPIC = "events"
COUNT = 300
# With SMALL_SEGMENTS, this many of the last records may still be in the active segment.
TAIL = 20


@pytest.fixture
def store(tmp_path):
    return tmp_path / "store"


@pytest.fixture
def node(new_server, store):
    node = new_server(**tiered.in_directory(store))
    node.start(60)
    return node


def fill(cluster, replicas=1, **config):
    """Creates the topic and writes its records; returns once all but the tail are only in the store."""
    create_topic(cluster, TOPIC, replicas=replicas, config=SMALL_SEGMENTS | config)
    tiered.write(cluster, TOPIC, range(COUNT))
    tiered.await_offsets(cluster, TOPIC, EARLIEST_LOCAL, COUNT - TAIL)


def segments(store):
    """Returns the names of the topic's uploaded segments, each of which begins with its base offset."""
    while True:
        try:
            return sorted(path.name for path in store.glob(f"{TOPIC}-*/0/*.log"))
        except FileNotFoundError:
            continue  # The node has removed a folder during the listing.


def test_clients_read_across_both_tiers_after_a_kill(node, java):
    fill(node)
    node.kill()
    node.start(60)
    tiered.check(node, TOPIC, range(COUNT))
    java("CheckNumbers", node.bootstrap, TOPIC, 1, COUNT, 1000)
    assert tiered.offsets(node, TOPIC, EARLIEST) == [0]
    tiered.await_offsets(node, TOPIC, LATEST_TIERED, COUNT - TAIL - 1)
    assert tiered.offsets(node, TOPIC, EARLIEST_PENDING_UPLOAD) == [tiered.offsets(node, TOPIC, LATEST_TIERED)[0] + 1]
    seen = readers.with_confluent(node.bootstrap, TOPIC, 1)
    timestamp = seen[100].timestamp
    assert tiered.offsets(node, TOPIC, timestamp) == [next(one.offset for one in seen if one.timestamp >= timestamp)]
    node.stop()


def test_read_committed_skips_aborted_records_in_the_store(node):
    create_topic(node, TOPIC, config=SMALL_SEGMENTS)
    producer = confluent_kafka.Producer({
        "bootstrap.servers": node.bootstrap, "transactional.id": "t", "batch.size": 8192})
    producer.init_transactions(60)
    for name, end in [(b"a", producer.abort_transaction), (b"c", producer.commit_transaction)] * 2:
        producer.begin_transaction()
        for _ in range(60):
            producer.produce(TOPIC, name * 1000)
        assert producer.flush(60) == 0
        end(60)
    tiered.await_offsets(node, TOPIC, EARLIEST_LOCAL, 4 * 61 - TAIL)
    tiered.await_offsets(node, TOPIC, tiered.LATEST, 4 * 61)
    seen = readers.with_confluent(node.bootstrap, TOPIC, 1, **{"isolation.level": "read_committed"})
    assert [one.value for one in seen] == [b"c" * 1000] * 120


def test_deleted_records_expired_records_and_deleted_topics_leave_the_store(node, store):
    fill(node)
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for result in admin.delete_records([confluent_kafka.TopicPartition(TOPIC, 0, 100)]).values():
        result.result(60)
    wait_for(lambda: int(segments(store)[0][:20]) > 100 - TAIL, "deletion below the log start", 120)
    tiered.check(node, TOPIC, range(100, COUNT))
    tiered.configure(node, TOPIC, {"retention.bytes": 100_000})
    wait_for(lambda: int(segments(store)[0][:20]) > 200 - TAIL, "expiry by size", 120)
    [start] = tiered.offsets(node, TOPIC, EARLIEST)
    assert 200 - TAIL < start <= 210
    tiered.check(node, TOPIC, range(210, COUNT))
    admin.delete_topics([TOPIC])[TOPIC].result(60)
    wait_for(lambda: not segments(store), "deletion of the topic's objects", 120)


def test_turning_tiering_off_deletes_the_remote_records(node, store):
    fill(node)
    with pytest.raises(confluent_kafka.KafkaException, match="remote.log.delete.on.disable"):
        tiered.configure(node, TOPIC, {"remote.storage.enable": "false"})
    tiered.configure(node, TOPIC, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    tiered.await_offsets(node, TOPIC, EARLIEST, COUNT - TAIL)
    wait_for(lambda: not segments(store), "deletion of the remote segments", 120)
    tiered.check(node, TOPIC, range(tiered.offsets(node, TOPIC, EARLIEST)[0], COUNT))


def test_a_missing_object_is_named_and_not_skipped(node, store):
    fill(node)
    [first] = store.glob(f"{TOPIC}-*/0/{0:020}-*.log")
    content = first.read_bytes()
    first.unlink()
    command = [BINARY, "remote-storage", "verify", "--override", f"martlet.remote.storage={store}"]
    verified = subprocess.run(command, capture_output=True, text=True, check=False)
    assert verified.returncode == 1 and first.name in verified.stdout, verified.stdout + verified.stderr
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": "unused", "auto.offset.reset": "latest", "log_level": 0})
    consumer.assign([confluent_kafka.TopicPartition(TOPIC, 0, 0)])

    def next_record():
        message = consumer.poll(0.1)
        return None if message is None or message.error() else [message.offset()]

    def is_reported():
        assert not next_record()
        return first.name in node.output.read_text()

    wait_for(is_reported, "message that names the object", 120)
    first.with_suffix(".copy").write_bytes(content)
    first.with_suffix(".copy").rename(first)
    assert wait_for(next_record, "record after the repair", 120) == [0]
    consumer.close()


def test_a_new_replica_copies_only_the_tail_and_serves_everything(new_cluster, store, tmp_path):
    cluster = new_cluster(roles=["broker,controller", "broker"], **tiered.in_directory(store) | {
        "default.replication.factor": 1, "min.insync.replicas": 1})
    cluster.start(60)
    fill(cluster, **{"remote.copy.lag.ms": 0})
    old = cluster.leader(TOPIC)
    # Without local retention, the new replica keeps whatever it copies.
    tiered.configure(cluster, TOPIC, {"local.retention.bytes": -2})
    tiered.write(cluster, TOPIC, range(COUNT, 2 * COUNT))
    tiered.await_offsets(cluster, TOPIC, LATEST_TIERED, 2 * COUNT - TAIL - 1)
    plan = tmp_path / "plan.json"
    plan.write_text(f'{{"partitions": [{{"topic": "{TOPIC}", "partition": 0, "replicas": [{3 - old}]}}]}}')
    martlet(cluster, "reassign-partitions", "--execute", "--reassignment-json-file", plan)
    wait_for(lambda: cluster.leader(TOPIC) != old, "end of the reassignment", 120)
    assert tiered.local_bytes(cluster.node(3 - old), TOPIC) < TAIL * 1100
    tiered.check(cluster, TOPIC, range(2 * COUNT))
    cluster.stop()
