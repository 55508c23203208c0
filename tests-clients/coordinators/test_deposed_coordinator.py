"""A group coordinator that the cluster has replaced, while clients can still reach it."""

import select
import struct

import pytest
import wire
from cluster import KAFKA_HOME, Apache
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import wait_for

COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR = 15, 16


def request_offset(connection, is_stable):
    """Sends OffsetFetch 7 for all offsets of the group g."""
    connection.sendall(wire.request(9, 7, 1, b"\2g\0" + bytes([is_stable, 0]), flexible=True))


def read_offset(connection):
    """Returns the error, and the offset of the only partition if there is one."""
    response = wire.read_frame(connection)
    return struct.unpack(">h", response[-3:-1])[0], struct.unpack(">q", response[17:25])[0] if response[9] > 1 else None


def start(cluster):
    cluster.start(60)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("t", 1, len(cluster.nodes))])["t"].result(60)


def commit(node, offset):
    settings = {"bootstrap.servers": node.bootstrap, "log_level": 0}
    consumer, producer = Consumer(settings | {"group.id": "g"}), Producer(settings | {"transactional.id": "p"})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.send_offsets_to_transaction([TopicPartition("t", 0, offset)], consumer.consumer_group_metadata(), 60)
    producer.commit_transaction(60)
    consumer.close()


def await_stable(node, offset):
    with wire.connect(node.port) as connection:
        wait_for(lambda: request_offset(connection, True) or read_offset(connection) == (0, offset), f"offset {offset}")


def test_an_isolated_coordinator_returns_no_old_offsets(new_cluster):
    cluster = new_cluster(gray=True, proxied=True, offsets_topic_num_partitions=1)
    start(cluster)
    commit(cluster.node(1), 5)
    cluster.healed()
    old = cluster.node(cluster.leader("__consumer_offsets"))
    await_stable(old, 5)

    others = cluster.depose(old)
    new = cluster.node(wire.metadata(others[0].port)[1]["__consumer_offsets", 0][0])
    commit(new, 9)
    await_stable(new, 9)

    with wire.connect(old.port, 60) as connection:
        request_offset(connection, False)
        assert read_offset(connection) == (0, 5)
        request_offset(connection, True)
        assert select.select([connection], [], [], 0.5)[0] == [], read_offset(connection)
        for node in cluster.nodes:
            node.faults.end()
        assert read_offset(connection) in [(NOT_COORDINATOR, None), (COORDINATOR_NOT_AVAILABLE, None)]


@pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")
def test_kafka_loads_the_record_that_confirms_a_coordinator(new_cluster):
    cluster = new_cluster(
        1, offsets_topic_num_partitions=1, offsets_topic_replication_factor=1, min_insync_replicas=1,
        transaction_state_log_replication_factor=1, transaction_state_log_min_isr=1)
    start(cluster)
    commit(cluster.node(1), 5)
    await_stable(cluster.node(1), 5)
    cluster.node(1).stop()
    log = cluster.node(1).folder / f"data/__consumer_offsets-0/{0:020}.log"
    assert struct.pack(">hhshi", 1, 1, b"g", 0, 0) in log.read_bytes()
    cluster.node(1).software = Apache()
    cluster.node(1).start(240)
    await_stable(cluster.node(1), 5)
