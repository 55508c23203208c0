"""Topics of coordinators that are first asked for while the cluster has fewer brokers than it will."""

import concurrent.futures
import struct
import threading

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import quorum_wire
import wire
from martlet_server import wait_for

COORDINATOR_NOT_AVAILABLE = 15
INTERNAL = ("__consumer_offsets", "__transaction_state")


class Committer(threading.Thread):
    """Commits one offset after the other in a group, until it is stopped; keeps what fails."""

    def __init__(self, cluster, topic):
        super().__init__()
        self.partition = (topic, 0)
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": "early", "log_level": 0})
        self.committed, self.errors, self.stopped = 0, [], threading.Event()

    def run(self):
        while not self.stopped.is_set():
            wanted = TopicPartition(*self.partition, self.committed + 1)
            try:
                self.consumer.commit(offsets=[wanted], asynchronous=False)
                self.committed += 1
            except confluent_kafka.KafkaException as error:
                self.errors.append(str(error))

    def stop(self):
        self.stopped.set()
        self.join()
        self.consumer.close()


def replica_counts(node):
    """How many replicas partitions of internal topics have; how many are in sync at least."""
    shown = [one for (topic, _), one in wire.metadata(node.port)[1].items() if topic in INTERNAL]
    return {len(replicas) for _, replicas, _ in shown}, min(len(isr) for _, _, isr in shown)


def transact(cluster, topic, value):
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "transactional.id": "early", "log_level": 0})
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce(topic, value, partition=0)
    producer.commit_transaction(60)


def test_offsets_outlive_the_broker_that_was_there_first(new_cluster):
    cluster = new_cluster(dynamic=True, controller_quorum_auto_join_enable="true")
    first, *others = cluster.nodes
    first.format("--standalone")
    first.start()
    wait_for(lambda: wire.brokers(first.port) == [1], "first broker")
    admin = AdminClient({"bootstrap.servers": first.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("words", 1, 1)])["words"].result(30)
    transact(cluster, "words", b"early")
    committer = Committer(cluster, "words")
    committer.start()
    try:
        wait_for(lambda: committer.committed, "committed offset")
        assert replica_counts(first) == ({1}, 1)
        for node in others:
            node.format()
            node.start()
        wait_for(lambda: replica_counts(first) == ({3}, 3), "three replicas in sync", 60)
        wait_for(lambda: len(quorum_wire.voters(
            cluster.node(cluster.controller() or 1).controller_port)) == 3, "three voters", 60)
    finally:
        committer.stop()
    # min.insync.replicas is 2: while replicas were copied, commits went on.
    assert committer.errors == []
    first.kill()
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "early", "log_level": 0})
    found = consumer.committed([TopicPartition("words", 0)], timeout=60)
    consumer.close()
    assert found[0].offset == committer.committed
    admin = AdminClient({"bootstrap.servers": others[0].bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("more", 1, 2)])["more"].result(60)
    transact(cluster, "more", b"late")
    for node in others:
        node.stop()


def find_coordinator(node, key_type):
    """The error code of an answer to FindCoordinator, version 1."""
    with wire.connect(node.port) as connection:
        body = struct.pack(">h", 7) + b"patient" + bytes([key_type])
        connection.sendall(wire.request(10, 1, 9, body))
        return struct.unpack_from(">h", wire.read_frame(connection), 8)[0]


@pytest.mark.parametrize("key_type, key", [
    (0, "offsets_topic_replication_factor"), (1, "transaction_state_log_replication_factor")],
    ids=["groups", "transactions"])
def test_clients_wait_for_as_many_brokers_as_are_configured(new_cluster, key_type, key):
    cluster = new_cluster(1, **{key: 2})
    cluster.start()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("words", 1, 1)])["words"].result(30)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    producer.produce("words", b"first")
    assert producer.flush(30) == 0

    def use():
        if key_type == 1:
            return transact(cluster, "words", b"patient")
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": cluster.bootstrap, "group.id": "patient", "log_level": 0,
            "auto.offset.reset": "earliest"})
        consumer.subscribe(["words"])
        assert consumer.poll(60).value() == b"first"
        consumer.close()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(use)
        for _ in range(3):
            assert find_coordinator(cluster.node(1), key_type) == COORDINATOR_NOT_AVAILABLE
        assert not waiting.done()
        cluster.add("broker")
        waiting.result(60)
    assert replica_counts(cluster.node(1))[0] == {2}
    cluster.stop()
