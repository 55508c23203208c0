"""Kafka's keys and metrics for rare situations have the effects that clients and operators expect."""

import shutil
import struct
import time

import pytest
from confluent_kafka import Consumer, KafkaError, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from martlet_server import free_port, wait_for
from prometheus import get
from test_client_quotas import limit


def create(server, topic, *arguments, **options):
    admin = AdminClient({"bootstrap.servers": server.bootstrap, "log_level": 0, "client.id": "maker"})
    admin.create_topics([NewTopic(topic, *arguments, **options)])[topic].result(30)


def call(port, request):
    with wire.connect(port) as connection:
        connection.sendall(request)
        return wire.read_frame(connection)


def text(value):
    return struct.pack(">h", len(value)) + value


def init_producer(port):
    """Returns the error code and the epoch of InitProducerId 1 for the transactional ID `writer`."""
    _, _, error, _, epoch = struct.unpack(">iihqh", call(port, wire.request(22, 1, 1, text(b"writer") + b"\0\0\xea`")))
    return error, epoch


def commit(port, offset):
    """Returns the error code of OffsetCommit 2 for the group `readers` and the partition t-0."""
    body = text(b"readers") + struct.pack(">i", -1) + text(b"") + struct.pack(">qi", -1, 1) + text(b"t")
    body += struct.pack(">iiq", 1, 0, offset) + text(b"")
    return struct.unpack(">h", call(port, wire.request(8, 2, 1, body))[-2:])[0]


def test_coordinators_fail_writes_that_cannot_be_replicated(new_cluster):
    cluster = new_cluster(
        roles=["controller", "broker", "broker"], default_replication_factor=2, offsets_commit_timeout_ms=3000,
        offsets_topic_num_partitions=1, offsets_topic_replication_factor=2, transaction_state_log_num_partitions=1,
        transaction_state_log_replication_factor=2, transaction_state_log_min_isr=2)
    cluster.start()
    create(cluster, "t", 1, 2)
    settings = {"bootstrap.servers": cluster.bootstrap, "log_level": 0}
    Producer(settings | {"transactional.id": "other"}).init_transactions(60)
    consumer = Consumer(settings | {"group.id": "readers"})
    consumer.committed([TopicPartition("t", 0)], 60)
    consumer.close()
    cluster.healed()
    staying = cluster.node(cluster.leader("__transaction_state"))
    leaving = cluster.node(5 - staying.number)
    assert init_producer(staying.port) == (0, 0)

    leaving.stop()
    wait_for(lambda: ("__transaction_state", 0) in wire.lagging_partitions(staying.port), "the smaller ISR")
    for _ in range(3):
        assert init_producer(staying.port) == (KafkaError.COORDINATOR_NOT_AVAILABLE, -1)
    wait_for(lambda: commit(staying.port, 7) == KafkaError.COORDINATOR_NOT_AVAILABLE, "a commit that times out")

    leaving.start()
    cluster.healed()
    assert init_producer(cluster.node(cluster.leader("__transaction_state")).port) == (0, 1)
    assert commit(cluster.node(cluster.leader("__consumer_offsets")).port, 8) == 0


def test_a_broker_that_cannot_report_a_failed_directory_stops(new_cluster):
    cluster = new_cluster(roles=["controller", "broker"], log_dir_failure_timeout_ms=5000)
    controller, broker = cluster.nodes
    directories = [broker.folder / name for name in ["data", "second", "third"]]
    broker.write_config(
        {"log.dirs": ",".join(map(str, directories)), "replica.high.watermark.checkpoint.interval.ms": 100})
    cluster.start()
    create(cluster, "t", 3, 1)
    for partition in range(3):
        request = wire.produce("t", partition, wire.record_batch([b"a"]))
        wait_for(lambda request=request: wire.produce_result(call(broker.port, request))[0] == 0, "a write")

    def fail(directory):
        shutil.move(directory, directory.with_suffix(".failed"))
        directory.touch()
        wait_for(lambda: f"{directory} failed" in broker.output.read_text(), "the failure", interval=0.05)

    fail(directories[1])
    wait_for(lambda: -1 in [state[0] for state in wire.metadata(broker.port)[1].values()], "an offline partition")
    controller.kill()
    fail(directories[2])
    assert broker.process.wait(60) == 1
    assert f"could not report the failed log directory {directories[2]}" in broker.tail()


def test_producer_ids_expire_between_retention_checks(new_server):
    node = new_server(producer_id_expiration_ms=100, producer_id_expiration_check_interval_ms=100)
    node.start()
    create(node, "t", 1, 1)

    def error(epoch):
        batch = wire.record_batch([b"a"], producer=7, epoch=epoch, sequence=0)
        return wire.produce_result(call(node.port, wire.produce("t", 0, batch)))[0]

    assert error(2) == 0
    # An earlier epoch is rejected for as long as the broker remembers the producer.
    wait_for(lambda: error(1) == 0, "the expiry", interval=0.05)


def test_retention_waits_for_the_initial_delay(new_server):
    node = new_server(log_initial_task_delay_ms=3000, log_retention_check_interval_ms=50)
    begun = time.monotonic()
    node.start()
    create(node, "t", 1, 1, config={"retention.ms": "1"})
    assert wire.produce_result(call(node.port, wire.produce("t", 0, wire.record_batch([b"a"]))))[0] == 0
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "unused"})
    wait_for(lambda: consumer.get_watermark_offsets(TopicPartition("t", 0), 30) == (1, 1), "a deletion", interval=0.05)
    assert time.monotonic() - begun >= 3
    consumer.close()


def test_metrics_count_tokens_coordinators_and_wrong_checksums(new_server):
    port = free_port()
    node = new_server(
        martlet_admin_listener=f"127.0.0.1:{port}", offsets_topic_num_partitions=2, controller_quota_window_num=10,
        controller_quota_window_size_seconds=200_000)
    node.start()

    def value(name):
        lines = get(port, "/metrics")[2].splitlines()
        return next(float(line.split()[-1]) for line in lines if line.startswith(name + " "))

    limit(node, "--entity-type", "clients", "--entity-name", "maker", controller_mutation_rate=0.000015)
    create(node, "t", 10, 1)
    assert value('kafka_server_controllermutation_tokens{user="",client_id="maker"}') == pytest.approx(20, abs=0.01)

    batch = bytearray(wire.record_batch([b"a"]))
    batch[-2] ^= 1
    name = "kafka_server_brokertopicmetrics_invalidmessagecrcrecords_total"
    assert value(name) == 0
    assert wire.produce_result(call(node.port, wire.produce("t", 0, bytes(batch))))[0] == KafkaError.INVALID_MSG
    wait_for(lambda: value(name) == 1, "the count")

    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "readers"})
    consumer.committed([TopicPartition("t", 0)], 60)
    consumer.close()
    name = 'kafka_server_group_coordinator_metrics_num_partitions{{state="{}"}}'
    wait_for(lambda: [value(name.format(state)) for state in ["active", "loading", "failed"]] == [2, 0, 0], "both")
