"""A log directory on a small file system that fills up."""

import subprocess

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import readers
from martlet_server import BINARY, free_port, wait_for

MiB = 1 << 20


@pytest.fixture
def small_disk(tmp_path):
    folder = tmp_path / "small"
    folder.mkdir()
    mount = ["mount", "-t", "tmpfs", "-o", "size=24m", "tmpfs", str(folder)]
    if subprocess.run(mount, capture_output=True).returncode != 0:
        pytest.skip("may not mount a tmpfs here")
    yield folder
    subprocess.run(["umount", "-l", str(folder)], check=True)


def produce_until_refused(server, topic, partitions, limit, timeout_ms=30_000):
    """Acknowledged {(partition, offset): value} and the error codes of the rest."""
    stored, errors = {}, set()
    producer = confluent_kafka.Producer({
        "bootstrap.servers": server.bootstrap, "acks": "all", "linger.ms": 2,
        "message.timeout.ms": timeout_ms, "retries": 0, "log_level": 0})

    def delivered(error, message):
        if error:
            errors.add(error.code())
        else:
            stored[message.partition(), message.offset()] = message.value()

    for number in range(limit // 10_000):
        value = b"%08d" % number + b"." * 10_000
        producer.produce(topic, value, partition=number % partitions, on_delivery=delivered)
        producer.poll(0.001)
        if errors and number % 50 == 0:
            break
    producer.flush(30)
    return stored, errors


def create(target, topic, partitions=1, replicas=1):
    admin = AdminClient({"bootstrap.servers": target.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic(topic, partitions, replicas)])[topic].result(30)


def tool(target, *arguments):
    done = subprocess.run(
        [BINARY, *arguments, "--bootstrap-server", target.bootstrap], capture_output=True, text=True,
        timeout=60)
    return done.stdout + done.stderr


def assert_readable(target, stored, partitions=1):
    seen = {(one.partition, one.offset): one.value
            for one in readers.with_confluent(target.bootstrap, "filling", partitions)}
    assert stored and {at: seen.get(at) for at in stored} == stored


def await_writes(target, partitions=1):
    wait_for(
        lambda: not produce_until_refused(target, "filling", partitions, 100_000, 5000)[1],
        "writes to resume", 60)


def test_a_full_disk_is_an_error_and_loses_nothing(new_server, small_disk, tmp_path):
    large = tmp_path / "large"
    server = new_server(
        log_dirs=f"{large},{small_disk}/data", metadata_log_dir=large,
        log_segment_bytes=4 * MiB, martlet_admin_listener=f"127.0.0.1:{free_port()}")
    server.start()
    create(server, "filling", 4)
    stored, errors = produce_until_refused(server, "filling", 4, 100 * MiB)
    assert errors == {confluent_kafka.KafkaError.KAFKA_STORAGE_ERROR}

    def is_full():
        # A rejection may rest on an estimate that includes the other directory's records.
        stored.update(produce_until_refused(server, "filling", 4, 10 * MiB)[0])
        return "[disk-full]" in tool(server, "doctor", "--seconds", "1")

    wait_for(is_full, "a full directory", 120)
    assert_readable(server, stored, 4)
    # With this limit, the directory stays full when a checkpoint frees the journal's space.
    assert "Completed" in tool(
        server, "configs", "--alter", "--entity-type", "brokers", "--entity-default",
        "--add-config", f"martlet.disk.min.free.bytes={24 * MiB}")
    wait_for(is_full, "the higher limit", 60)
    create(server, "elsewhere", 2)
    served, refused = produce_until_refused(server, "elsewhere", 2, 1 * MiB)
    assert served and not refused

    subprocess.run(["mount", "-o", "remount,size=200m", str(small_disk)], check=True)
    await_writes(server, 4)
    server.stop()


@pytest.mark.slow
@pytest.mark.parametrize("is_running", [True, False])
def test_another_process_takes_the_last_byte(new_server, small_disk, is_running):
    server = new_server(log_dirs=f"{small_disk}/data", martlet_disk_min_free_bytes=10 * MiB)
    server.start()
    create(server, "filling")
    stored, _ = produce_until_refused(server, "filling", 1, 1 * MiB)
    reserve = small_disk / "data/martlet.reserve"

    def has_reserve():
        return reserve.exists() and reserve.stat().st_size == 10 * MiB // 4

    wait_for(has_reserve, "the reserve file")
    if not is_running:
        server.process.kill()
        server.process.wait()
    with open(small_disk / "filler", "wb", buffering=0) as filler:
        assert filler.write(bytes(24 * MiB)) < 24 * MiB
    if not is_running:
        server.start()
    more, errors = produce_until_refused(server, "filling", 1, 10 * MiB)
    assert errors == {confluent_kafka.KafkaError.KAFKA_STORAGE_ERROR}
    create(server, "other")
    assert_readable(server, stored | more)
    (small_disk / "filler").unlink()
    await_writes(server)
    wait_for(has_reserve, "a new reserve file")
    server.stop()


@pytest.mark.slow
def test_one_topic_fills_every_disk_of_a_cluster(new_cluster):
    cluster = new_cluster(gray=True, log_segment_bytes=1 * MiB, min_insync_replicas=2)
    for node in cluster.nodes:
        node.faults.limit_disk(6 * MiB)
    cluster.start()
    create(cluster, "filling", replicas=3)
    stored = {}

    def is_full():
        stored.update(produce_until_refused(cluster, "filling", 1, 8 * MiB, 3000)[0])
        return sum("the disk is full" in node.tail(1000) for node in cluster.nodes) >= 2

    wait_for(is_full, "full disks", 60)
    assert_readable(cluster, stored)
    assert "Completed" in tool(
        cluster, "configs", "--alter", "--entity-type", "topics", "--entity-name", "filling",
        "--add-config", "retention.bytes=1000000")
    await_writes(cluster)
    cluster.healed()
    assert all(node.process.poll() is None for node in cluster.nodes)


@pytest.mark.slow
def test_without_a_limit_a_full_disk_stops_the_node(new_server, small_disk):
    server = new_server(
        log_dirs=f"{small_disk}/data", log_segment_bytes=4 * MiB, martlet_disk_min_free_bytes=0)
    server.start()
    create(server, "filling")
    stored, errors = produce_until_refused(server, "filling", 1, 100 * MiB, timeout_ms=5000)
    assert errors, "the disk never filled"
    assert server.process.wait(30) == 1, server.tail()
    assert "shutting down the node after a fatal error" in server.tail() and f"{small_disk}/data" in server.tail()

    subprocess.run(["mount", "-o", "remount,size=200m", str(small_disk)], check=True)
    server.start()
    assert_readable(server, stored)
    server.stop()


@pytest.mark.slow
def test_a_leader_that_fills_up_does_not_stop_writes(new_cluster):
    cluster = new_cluster(gray=True, min_insync_replicas=2, martlet_disk_min_free_bytes=2 * MiB)
    cluster.nodes[0].faults.limit_disk(5 * MiB)
    cluster.start()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("filling", 1, replica_assignment=[[1, 2, 3]])])["filling"].result(30)
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "log_level": 0})
    values = [b"%08d" % number + b"." * 10_000 for number in range(800)]
    for value in values:
        producer.produce("filling", value)
    assert producer.flush(60) == 0
    assert [one.value for one in readers.with_confluent(cluster.bootstrap, "filling", 1)] == values
    assert cluster.leader("filling") != 1
    cluster.nodes[0].faults.end()
    cluster.healed()
