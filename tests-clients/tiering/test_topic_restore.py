"""One topic is restored from the remote store into a running cluster."""

import datetime
import os
import re
import shutil
import subprocess
import time

import confluent_kafka
import pytest

import tiered
from martlet_server import BINARY, matching, wait_for
from share_queues import create_topic, martlet, produce
from tiered import EARLIEST_LOCAL, LATEST_TIERED, SMALL_SEGMENTS

TOPIC = "events"
# The size of the topic whose deletion is undone.
MEGABYTES = int(os.environ.get("MARTLET_UNDELETE_MEGABYTES", "2"))


@pytest.fixture
def settings(tmp_path):
    return tiered.in_directory(tmp_path / "store") | {
        "martlet.remote.upload.interval.ms": 500, "martlet.remote.deleted.topic.retention.ms": 3_600_000,
        "auto.create.topics.enable": "false", "transaction.state.log.num.partitions": 1}


@pytest.fixture
def node(new_server, settings):
    server = new_server(**settings)
    server.start()
    return server


def remote_storage(node, *arguments, code=0):
    command = [BINARY, "remote-storage", *arguments, *node.command()[2:]]
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


def restore(node, *arguments, code=0):
    return remote_storage(
        node, "restore-topic", "--bootstrap-server", node.bootstrap, "--topic", TOPIC, *arguments, code=code)


def fill(cluster, replicas=1):
    create_topic(cluster, TOPIC, 2, replicas, SMALL_SEGMENTS)
    tiered.write(cluster, TOPIC, range(60), 2)
    tiered.await_offsets(cluster, TOPIC, LATEST_TIERED, 59, 2)


def test_a_deleted_topic_is_readable_without_a_download(node, tmp_path):
    size, count = 50_000, MEGABYTES * 10
    create_topic(node, TOPIC, 2, config={"remote.storage.enable": "true", "local.retention.bytes": 1})
    tiered.write(node, TOPIC, range(count), 2, size)
    tiered.await_offsets(node, TOPIC, LATEST_TIERED, count - 1, 2, seconds=600)
    martlet(node, "topics", "--delete", "--topic", TOPIC)
    store = tmp_path / "store"
    segments = set(matching(store, f"{TOPIC}-*/*/*.log"))

    start = time.monotonic()
    assert "stay where they are" in restore(node)
    print(f"restored {MEGABYTES} MB in {time.monotonic() - start:.2f} s")
    assert tiered.offsets(node, TOPIC, EARLIEST_LOCAL) == [count] * 2
    assert set(matching(store, f"{TOPIC}-*/*/*.log")) <= segments
    tiered.write(node, TOPIC, range(count, count + 5), 2, size)
    tiered.check(node, TOPIC, range(count + 5), 2, size)


@pytest.mark.slow
@pytest.mark.parametrize("config", [{}, {"internal.segment.bytes": 100}, {"cleanup.policy": "compact"}])
def test_a_transaction_that_is_open_at_the_time_is_aborted(node, config):
    create_topic(node, TOPIC, config={"remote.storage.enable": "true"} | config)
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "transactional.id": "a", "log_level": 0})
    producer.init_transactions(60)
    until = int(time.time()) + 1800
    for records in [[("whole", until)], [("first", until), ("second", until + 1)]]:
        producer.begin_transaction()
        for key, seconds in records:
            producer.produce(TOPIC, "v", key, timestamp=seconds * 1000)
            assert producer.flush(60) == 0
        producer.commit_transaction(60)
    tiered.await_offsets(node, TOPIC, LATEST_TIERED, 4)

    text = datetime.datetime.fromtimestamp(until, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.000")
    assert "from offset 2 of partition 0 is open" in restore(node, "--as", "copy", "--until", text)
    producer.begin_transaction()
    producer.produce("copy", "v", "later")
    producer.commit_transaction(60)
    consumer = confluent_kafka.Consumer({"bootstrap.servers": node.bootstrap, "group.id": "unused", "log_level": 0})
    consumer.assign([confluent_kafka.TopicPartition("copy", 0, 0)])
    assert [message.key() for message in consumer.consume(2, 60)] == [b"whole", b"later"]
    consumer.close()


@pytest.mark.slow
def test_an_excluded_topic_is_restored_later(node, tmp_path):
    fill(node)
    assert "Choose another name with --as" in restore(node, code=1)
    assert "no such records" in restore(node, "--as", "copy", "--until", "2001-01-01T00:00:00.000", code=1)
    node.kill()
    shutil.rmtree(node.folder / "data")
    remote_storage(node, "restore", "--exclude-topic", TOPIC)
    node.start()
    wait_for(lambda: len(matching(tmp_path / "store", "martlet/cluster/metadata/0000000001.*/*")) > 1, "backup", 60)
    assert "expire at once" in restore(node, "--dry-run", "--topic-config", "retention.ms=1")
    assert not matching(tmp_path / "store", "martlet/cluster/retained/*/*")
    assert "are copied" in restore(node)
    tiered.check(node, TOPIC, range(60), 2)


@pytest.mark.slow
def test_a_restored_topic_survives_the_loss_of_the_cluster(node):
    fill(node)
    martlet(node, "topics", "--delete", "--topic", TOPIC)
    restore(node)
    tiered.write(node, TOPIC, range(60, 70), 2)
    martlet(node, "remote-storage", "backup")
    node.kill()
    shutil.rmtree(node.folder / "data")
    remote_storage(node, "restore")
    node.start()
    tiered.check(node, TOPIC, range(70), 2)
    deleted = re.search(r"(\S+) \(deleted", restore(node, "--as", "copy", code=1))[1]
    restore(node, "--as", "copy", "--topic-id", deleted)
    tiered.check(node, "copy", range(60), 2)


@pytest.mark.slow
def test_a_restored_topic_is_replicated(new_cluster, settings):
    cluster = new_cluster(**settings)
    cluster.start()
    fill(cluster, replicas=3)
    martlet(cluster, "topics", "--delete", "--topic", TOPIC)
    restore(cluster.nodes[0])
    wait_for(lambda: not martlet(cluster, "topics", "--describe", "--under-replicated-partitions").stdout, "ISR", 60)
    cluster.nodes[0].stop()
    tiered.write(cluster, TOPIC, range(60, 70), 2)
    tiered.check(cluster, TOPIC, range(70), 2)


@pytest.mark.slow
@pytest.mark.parametrize("size", [1, 3])
def test_the_leader_is_killed_during_the_download(new_cluster, settings, tmp_path, size):
    cluster = new_cluster(size, **settings, min_insync_replicas=min(size, 2))
    cluster.start(120)
    create_topic(cluster, TOPIC, 1, size, {
        "remote.storage.enable": "true", "cleanup.policy": "compact", "internal.segment.bytes": 16384})
    produce(cluster, TOPIC, [(str(number), tiered.value(number, 1000)) for number in range(90)])
    tiered.back_up(cluster)
    martlet(cluster, "topics", "--delete", "--topic", TOPIC)
    # The download stops at a damaged segment.
    segment = sorted(matching(tmp_path / "store", f"{TOPIC}-*/*/*.log"))[2]
    intact = segment.read_bytes()
    segment.write_bytes(bytes(len(intact)))

    output = tmp_path / "restore.out"
    arguments = ["--bootstrap-server", cluster.bootstrap, "--topic", TOPIC, "--config", cluster.nodes[0].config]
    with output.open("w") as file:
        command = subprocess.Popen([BINARY, "remote-storage", "restore-topic", *arguments], stdout=file, stderr=file)
    try:
        report = "until its empty leader can resume"
        leader, = wait_for(lambda: [one for one in cluster.nodes if report in one.tail(1000)], "download", 120)
        leader.kill()
        segment.write_bytes(intact)
        if size == 1:
            wait_for(lambda: "still waiting" in output.read_text(), "warning", 120)
        leader.start(120)
        assert command.wait(120) == 0, output.read_text()
    finally:
        command.kill()
    wait_for(lambda: not cluster.problem(), "replicas in sync", 120, interval=0.1)
    if size > 1:
        cluster.node(cluster.leader(TOPIC)).stop()
    tiered.check(cluster, TOPIC, range(90))


@pytest.mark.slow
def test_the_end_of_the_grace_period_keeps_the_shared_segments(node, tmp_path):
    fill(node)
    martlet(node, "topics", "--delete", "--topic", TOPIC)
    restore(node)
    martlet(node, *"configs --alter --entity-type brokers --entity-default".split(),
            "--add-config", "martlet.remote.deleted.topic.retention.ms=1")
    node.kill()
    node.start()
    store = tmp_path / "store"
    wait_for(lambda: len({path.parts[-3] for path in matching(store, "martlet/partitions/*/*/*")}) == 1, "purge", 60)
    assert matching(store, "martlet/cluster/retained/*/grace.0")
    tiered.check(node, TOPIC, range(60), 2)
    verify = [BINARY, "remote-storage", "verify", "--deep", *node.command()[2:]]
    wait_for(lambda: subprocess.call(verify, timeout=180) == 0, "intact store", 120, interval=0.2)
