"""Damage to one broker's files is repaired, and never reaches the intact replicas."""

import contextlib
import os
import re
import struct
import subprocess

import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from file_damage import await_batches, flip_record, log_bytes, overwrite
from martlet_server import BINARY, wait_for
from share_queues import martlet

CORRUPT_MESSAGE = 2
BATCH_BYTES = len(wire.record_batch([b"value"]))
ROLES = ["broker", "broker", "broker", "controller"]


def call(node, request):
    with wire.connect(node.port) as connection:
        connection.sendall(request)
        return wire.read_frame(connection)


def fill(cluster, topics):
    """Writes 12 batches to each topic, three to a segment, with broker 1 as the leader."""
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    configs = {"segment.ms": "2", "retention.ms": "-1", "min.insync.replicas": "1"}
    new = [NewTopic(topic, 1, replica_assignment=[[1, 2, 3]], config=configs) for topic in topics]
    for created in admin.create_topics(new).values():
        created.result(60)
    for topic in topics:
        wait_for(lambda name=topic: fetch_error(cluster.node(1), name, 0) == 0, "a leader")
        for offset in range(12):
            request = wire.produce(topic, 0, wire.record_batch([b"value"], timestamp=offset))
            assert wire.produce_result(call(cluster.node(1), request)) == (0, offset)
    for topic in topics:
        await_batches(cluster.nodes[:3], topic, 12)


def fetch_error(node, topic, offset):
    response = call(node, wire.fetch(topic, 0, offset, max_wait=0))
    return struct.unpack_from(">h", response, 22 + len(topic))[0]


def segments(node, topic, pattern="*.log"):
    return sorted((node.folder / "data" / f"{topic}-0").glob(pattern))


def batches(node, topic, pattern="*.log"):
    return sum(path.stat().st_size for path in segments(node, topic, pattern)) // BATCH_BYTES


def in_sync(cluster, topic):
    return sorted(wire.metadata(cluster.node(1).port)[1][topic, 0][2])


def stop_brokers(cluster):
    """Broker 1 stops last, so that only it can lead afterwards."""
    for number in (3, 2, 1):
        cluster.node(number).stop(60)


# The damage to the list of segments.
DAMAGE = {
    "head": lambda files: overwrite(files[1], 0, bytes(30)),
    "offset": lambda files: overwrite(files[1], BATCH_BYTES + 6, b"\x08"),
    "payload": lambda files: flip_record(files[1], 1),
    "short": lambda files: os.truncate(files[1], BATCH_BYTES),
    "middle": lambda files: files[1].unlink(),
    "first": lambda files: files[0].unlink(),
    "epochs": lambda files: overwrite(files[0].with_name("leader-epoch-checkpoint"), 0, bytes(8)),
}


def test_a_damaged_leader_is_repaired_and_no_replica_copies_its_loss(new_cluster):
    cluster = new_cluster(roles=list(ROLES), log_retention_check_interval_ms=100,
                          log_initial_task_delay_ms=0)
    cluster.start(120)
    leader, intact, empty = cluster.nodes[:3]
    fill(cluster, [*DAMAGE, "start"])
    stop_brokers(cluster)
    for topic, damage in DAMAGE.items():
        damage(segments(leader, topic))
    (leader.folder / "data/log-start-offset-checkpoint").write_text("0\n1\nstart 0 7\n")
    empty.wipe()
    for node in (leader, empty):
        node.start(120)

    wait_for(lambda: in_sync(cluster, "start") == [1, 3], "the undamaged topic", 120)
    wait_for(lambda: batches(empty, "start") == 12, "its copy", 120)
    assert fetch_error(leader, "first", 0) == CORRUPT_MESSAGE
    command = [BINARY, "replica-verification", "--broker-list", leader.bootstrap, "--once",
               "--time", "-2", "--topics-include", "first"]
    result = subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)
    assert result.returncode == 1
    assert "first-0 on broker 1 is damaged at offset 0" in result.stdout + result.stderr

    intact.start(120)
    for topic in DAMAGE:
        wait_for(lambda name=topic: in_sync(cluster, name) == [1, 2, 3], f"{topic} in sync", 120)
        assert batches(intact, topic) == 12
        wait_for(lambda name=topic: log_bytes(empty, name) == log_bytes(intact, name), topic, 120)
        wait_for(lambda name=topic: log_bytes(leader, name) == log_bytes(intact, name), topic, 120)


def test_a_consumer_that_checks_no_crc_receives_the_intact_record(new_cluster):
    cluster = new_cluster(martlet_scrub_interval_ms=0)
    cluster.start(120)
    fill(cluster, ["t"])
    leader = cluster.node(1)
    intact = log_bytes(leader, "t")
    leader.stop(60)
    flip_record(segments(leader, "t")[1], 1)
    leader.start(120)
    wait_for(lambda: in_sync(cluster, "t") == [1, 2, 3], "all replicas", 120)
    election = ["leader-election", "--election-type", "preferred", "--topic", "t", "--partition", 0]
    wait_for(lambda: martlet(cluster, *election, check=False).returncode == 0, "the election", 120)
    wait_for(lambda: fetch_error(leader, "t", 0) == 0, "the damaged leader", 120)
    assert log_bytes(leader, "t") != intact

    consumer = Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "g", "check.crcs": False, "log_level": 0})
    consumer.assign([TopicPartition("t", 0, 0)])
    seen = []

    def has_all():
        message = consumer.poll(0.1)
        if message and message.error():
            print(message.error())  # CORRUPT_MESSAGE, until the leader has withdrawn.
        elif message:
            seen.append((message.offset(), message.value()))
        return len(seen) == 12

    with contextlib.closing(consumer):
        wait_for(has_all, "12 records", 120)
    assert seen == [(offset, b"value") for offset in range(12)]
    wait_for(lambda: log_bytes(leader, "t") == intact, "the repair", 120)


def test_followers_set_aside_the_records_that_their_leader_has_lost(new_cluster):
    cluster = new_cluster(roles=list(ROLES))
    cluster.start(120)
    fill(cluster, ["short"])
    stop_brokers(cluster)
    os.truncate(segments(cluster.node(1), "short")[-1], BATCH_BYTES)
    # Without checkpoints, the leader does not notice its loss, and a follower does not know that
    # the records were committed.
    for name in ("replication-offset-checkpoint", "recovery-point-offset-checkpoint"):
        (cluster.node(1).folder / "data" / name).unlink()
    (cluster.node(3).folder / "data/replication-offset-checkpoint").unlink()
    for node in cluster.nodes[:3]:
        node.start(120)
    wait_for(lambda: in_sync(cluster, "short") == [1, 2, 3], "all replicas", 120)
    for follower in cluster.nodes[1:3]:
        assert batches(follower, "short") == 10
        assert batches(follower, "short", "set-aside-10/*.log") == 2
        assert "truncated short-0 from offset 12 to 10" in follower.tail(1000)


@pytest.mark.slow
def test_a_scrub_heals_bad_blocks_in_one_segment_of_every_replica(new_cluster):
    cluster = new_cluster(roles=list(ROLES), martlet_scrub_bytes_per_second=1 << 30,
                          transaction_state_log_num_partitions=1)
    cluster.start(120)
    settings = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
    admin = AdminClient(settings)
    configs = {"segment.bytes": str(10 << 20), "min.insync.replicas": "2"}
    admin.create_topics([NewTopic("t", 1, 3, config=configs)])["t"].result(60)
    producer = Producer({**settings, "transactional.id": "t", "batch.size": 50_000})
    producer.init_transactions(60)
    for number in range(8):
        producer.begin_transaction()
        for _ in range(300):
            producer.produce("t", os.urandom(10_000))
        assert producer.flush(60) == 0
        (producer.abort_transaction if number % 2 else producer.commit_transaction)(60)
    brokers = cluster.nodes[:3]
    originals = {}
    for number, node in enumerate(brokers):
        log, index = segments(node, "t")[0], segments(node, "t", "*.txnindex")[1]
        originals |= {path: path.read_bytes() for path in (log, index)}
        for megabyte in (number, 8 - number):
            overwrite(log, megabyte << 20, bytes(4096))
        os.truncate(index, 0)

    command = [BINARY, "scrub", "start", "--bootstrap-server", cluster.bootstrap]
    subprocess.run(command, capture_output=True, timeout=120, check=True)
    for node in brokers:
        wait_for(lambda n=node: n.tail(1000).count("repaired the segment") == 2, "repairs", 60)
        assert sum(map(int, re.findall(r"fetched (\d+) bytes", node.tail(1000)))) < 500_000
    assert [path for path, data in originals.items() if path.read_bytes() != data] == []
    wait_for(lambda: in_sync(cluster, "t") == [1, 2, 3], "all replicas", 120)
