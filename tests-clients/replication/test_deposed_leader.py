"""Applications that load their state from a topic whose leader was replaced, while they can still reach it."""

import contextlib
import json
import subprocess

import pytest
import wire
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from connect_worker import DistributedWorker, source
from martlet_server import BINARY, wait_for

pytestmark = pytest.mark.slow


@pytest.fixture
def cluster(new_cluster):
    cluster = new_cluster(
        gray=True, proxied=True, offsets_topic_num_partitions=1, transaction_state_log_num_partitions=1,
        group_streams_initial_rebalance_delay_ms=0, group_initial_rebalance_delay_ms=0)
    cluster.start(60)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    for created in admin.create_topics([NewTopic(name, 1, 3) for name in ["lines", "counts"]]).values():
        created.result(60)
    return cluster


def lead_only(cluster, topic):
    """Makes node 1 the leader of this topic, and node 2 the leader of all others."""

    def leaders():
        return {name: state[0] for (name, _), state in wire.metadata(cluster.node(1).port)[1].items()}

    def tool(*words):
        subprocess.run([BINARY, *words, "--bootstrap-server", cluster.bootstrap], check=True, capture_output=True)

    replicas = {name: [2, 3, 1] for name in leaders()} | {topic: [1, 2, 3]}
    plan = cluster.folder / "plan.json"
    plan.write_text(json.dumps({"version": 1, "partitions": [
        {"topic": name, "partition": 0, "replicas": nodes} for name, nodes in replicas.items()]}))
    tool("reassign-partitions", "--reassignment-json-file", plan, "--execute")
    cluster.healed()
    tool("leader-election", "--election-type", "preferred", "--all-topic-partitions")
    wait_for(lambda: leaders() == {name: nodes[0] for name, nodes in replicas.items()}, "the preferred leaders", 60)


def produce(node, topic, value, key=None):
    producer = Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "log_level": 0})
    producer.produce(topic, value, key)
    assert producer.flush(60) == 0


@contextlib.contextmanager
def counting(node):
    """Runs an instance that first connects to this node, and yields its log."""
    log = node.folder / "streams.out"
    command = [BINARY.parent / "word-count", node.bootstrap, "exactly-once"]
    with open(log, "wb") as output, subprocess.Popen(command, stdout=output, stderr=output) as process:
        try:
            yield log
        finally:
            process.terminate()


def test_streams_restores_what_the_new_leader_committed(cluster):
    old, new = cluster.node(1), cluster.node(2)
    consumer = Consumer({"bootstrap.servers": new.bootstrap, "group.id": "check", "log_level": 0})
    consumer.assign([TopicPartition("counts", 0, OFFSET_BEGINNING)])

    def count_again():
        produce(new, "lines", "word")
        return int.from_bytes(consumer.poll(90).value(), "big")

    with counting(new):
        assert count_again() == 1
    lead_only(cluster, "word-count-words-changelog")
    cluster.depose(old)
    with counting(new):
        assert count_again() == 2
    with counting(old) as log:
        wait_for(lambda: "restored" in log.read_text(), "a restoration", 60)
        for node in cluster.nodes:
            node.faults.end()
        assert count_again() == 3
    consumer.close()


def test_connect_reads_the_offsets_that_the_new_leader_committed(cluster, tmp_path, request):
    worker = DistributedWorker(
        tmp_path / "worker", cluster.node(1).bootstrap, "g", offset_storage_partitions=1, status_storage_partitions=1)
    request.addfinalizer(worker.kill)
    worker.spawn()
    wait_for(worker.has_joined, "a member of the group", 60)
    connector = {"name": "c", "config": source("c", "lines", "file"), "initial_state": "STOPPED"}
    assert worker.request("POST", "/connectors", connector)[0] == 201
    lead_only(cluster, "g-offsets")
    cluster.node(3).broker_proxy.cut()
    assert worker.get("/connectors/c/offsets") == {"offsets": []}
    assert "cannot confirm the leaders with a replica" in worker.output.read_text()
    cluster.node(3).broker_proxy.heal()
    cluster.depose(cluster.node(1))
    produce(cluster.node(2), "g-offsets", '{"position":9}', '["c",{"filename":"file"}]')
    assert [one["offset"] for one in worker.get("/connectors/c/offsets")["offsets"]] == [{"position": 9}]
