"""Elections after all brokers have stopped, and one has lost records."""

import os
import shutil
import signal
import subprocess

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import readers
import wire
from file_damage import log_bytes
from martlet_server import BINARY, wait_for

RING = [[1, 2, 3], [2, 3, 1], [3, 1, 2]]
VALUES = [b"%04d" % number * 100 for number in range(90)]


def fill(cluster):
    cluster.start(60)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("t", num_partitions=3, replica_assignment=RING)])["t"].result(60)
    cluster.healed()
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "log_level": 0,
        "batch.num.messages": 10})
    errors = []
    for number, value in enumerate(VALUES):
        producer.produce(
            "t", value, partition=number % 3, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0 and not any(errors)


def damage(node, kind):
    if kind == "wipe":
        node.wipe()
        return
    # The journal would restore the records.
    (node.folder / "data/martlet.journal").unlink(missing_ok=True)
    shutil.rmtree(node.folder / "data/start-martlet-once-to-replay-its-journal", ignore_errors=True)
    for mark in node.folder.glob("data/*/*.txnindex.cleaned"):
        mark.unlink()
    for segment in list(node.folder.glob("data/t-*/*.log")):
        if kind == "directory":
            shutil.rmtree(segment.parent)
        elif kind == "tail":
            os.truncate(segment, 0)
        else:
            data = bytearray(segment.read_bytes())
            data[200] ^= 1
            segment.write_bytes(data)


def in_sync(node):
    """Returns the ISR of each partition."""
    wait_for(node.answers, "a response", 60)
    partitions = wire.metadata(node.port)[1]
    return [sorted(partitions["t", number][2]) for number in range(3)]


def assert_complete(cluster):
    read = readers.with_confluent(cluster.bootstrap, "t", 3, log_level=0)
    assert sorted(record.value for record in read) == VALUES, cluster.tails()


@pytest.mark.parametrize("kind", ["bit", pytest.param("wipe", marks=pytest.mark.slow)])
def test_two_of_three_resume(new_cluster, kind):
    cluster = new_cluster(broker_session_timeout_ms=4000, broker_heartbeat_interval_ms=500)
    fill(cluster)
    # The damage needs records in the files.
    wait_for(lambda: all(len(log_bytes(cluster.nodes[0], "t", number)) > 200 for number in range(3)), "the segments")
    for node in cluster.nodes:
        node.process.send_signal(signal.SIGSTOP)
    for node in cluster.nodes:
        node.kill()
    first, second, third = cluster.nodes
    damage(first, kind)
    second.spawn_again()
    third.spawn_again()
    wait_for(lambda: in_sync(second) == [[2, 3]] * 3, "two replicas in sync", 60)
    first.spawn_again()
    cluster.healed()
    assert_complete(cluster)


def cold_start(new_cluster, kind, is_clean, **settings):
    """Stops the brokers one by one. The last leader loses records, and starts first."""
    cluster = new_cluster(roles=["broker"] * 3 + ["controller"], **settings)
    fill(cluster)
    first = cluster.node(1)
    for number in (3, 2, 1):
        remaining = [list(range(1, number + 1))] * 3
        wait_for(lambda remaining=remaining: in_sync(first) == remaining, "a smaller ISR", 60)
        if is_clean:
            cluster.node(number).stop(60)
        else:
            cluster.node(number).kill()
    damage(first, kind)
    first.spawn_again()
    wait_for(lambda: "brokers 2,3 online" in cluster.node(4).tail(50), "the reason to wait", 60)
    cluster.node(3).spawn_again()
    cluster.node(2).spawn_again()
    return cluster


@pytest.mark.slow
@pytest.mark.parametrize("kind, is_clean, durability", [
    ("bit", False, "flushed"), ("tail", False, "flushed"), ("wipe", False, "flushed"),
    ("directory", True, "flushed"), ("tail", False, "replicated")])
def test_a_short_last_leader_loses(new_cluster, kind, is_clean, durability):
    cluster = cold_start(new_cluster, kind, is_clean, martlet_durability=durability)
    cluster.healed()
    assert_complete(cluster)


@pytest.mark.slow
def test_an_unclean_election_skips_the_empty_replica(new_cluster):
    cluster = cold_start(new_cluster, "wipe", False, min_insync_replicas=1)
    wait_for(lambda: "All replicas are online" in cluster.node(4).tail(50), "the advice", 60)
    subprocess.run(
        [BINARY, "leader-election", "--bootstrap-server", cluster.bootstrap, "--election-type",
         "UNCLEAN", "--all-topic-partitions"], check=True, capture_output=True, timeout=60)
    cluster.healed()
    assert_complete(cluster)
