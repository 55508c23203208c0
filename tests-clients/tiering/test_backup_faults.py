"""Recovery points while a partition cannot be uploaded, the coordinator stalls, or a restored cluster is lost again."""

import contextlib
import json
import random
import shutil
import subprocess
import threading
import time

import confluent_kafka
import pytest

import tiered
from martlet_server import BINARY, matching, wait_for
from share_queues import create_topic
from test_backup import back_up
from test_golden_store import committed, read
from test_restore import await_upload, commit, lose_disks, remote_storage, succeed

pytestmark = pytest.mark.slow

TOPIC, TIERED = "events", {"remote.storage.enable": "true"}
ON_REQUEST = {"martlet.remote.recovery.point.interval.ms": 0}
COMPACTED = TIERED | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "0", "internal.segment.bytes": 4096}


@contextlib.contextmanager
def load(cluster, partitions):
    """Writes a record to each partition every 50 ms."""
    done = threading.Event()
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})

    def write():
        while not done.wait(0.05):
            for partition in range(partitions):
                producer.produce(TOPIC, b"x" * 1000, partition=partition)

    thread = threading.Thread(target=write)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()


def test_backup_fails_while_one_partition_cannot_be_uploaded(new_server, tmp_path):
    store = tmp_path / "store"
    node = new_server(**tiered.in_directory(store) | ON_REQUEST)
    node.start(60)
    create_topic(node, TOPIC, 2, config=TIERED)
    tiered.write(node, TOPIC, range(5), 2)
    tiered.back_up(node)
    points = set(matching(store, "martlet/cluster/points/*/*"))
    # Permissions would not stop root.
    (broken,) = matching(store, f"{TOPIC}-*/1")
    broken.rename(tmp_path / "aside")
    broken.touch()
    tiered.write(node, TOPIC, range(5, 10), 2)
    with load(node, 2):
        done = back_up(node, "--timeout-ms", "5000")
        assert done.returncode == 1 and "no progress for 5000 ms" in done.stderr, done.stdout + done.stderr
        assert f"waited for the upload of {TOPIC}-1" in done.stderr, done.stderr
        assert set(matching(store, "martlet/cluster/points/*/*")) == points
        broken.unlink()
        shutil.move(tmp_path / "aside", broken)
        tiered.back_up(node)
    assert remote_storage(node, "verify", "--deep").returncode != 1


def test_another_broker_takes_the_point_while_the_coordinator_stalls(new_cluster, tmp_path):
    slow = {"remote.log.manager.copy.max.bytes.per.second": 20_000, "broker.session.timeout.ms": 6000}
    cluster = new_cluster(**tiered.in_directory(tmp_path / "store") | ON_REQUEST | slow)
    cluster.start(120)
    create_topic(cluster, TOPIC, 3, 3, TIERED | {"internal.segment.bytes": 16384})
    tiered.write(cluster, TOPIC, range(400), 3)
    first, second, _ = cluster.nodes
    command = [BINARY, "remote-storage", "backup", "--bootstrap-server", cluster.bootstrap]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as backup:
        try:
            assert any(line.startswith("Uploading") for line in backup.stdout)
            first.pause()
            output = backup.communicate(timeout=300)[0]
        finally:
            backup.kill()
    assert backup.returncode == 0, output
    assert remote_storage(second, "verify", "--deep").returncode != 1
    first.resume()
    cluster.healed(120)
    tiered.back_up(cluster)
    wait_for(lambda: remote_storage(first, "verify", "--deep").returncode == 0, "intact store", 120, interval=1)
    output = succeed(first, "restore", "--dry-run", "--until", "point")
    assert [line.split()[3] for line in output.splitlines() if line.startswith(TOPIC)] == ["400"] * 3


def test_a_restored_cluster_is_lost_before_its_first_point(new_server, tmp_path):
    node = new_server(**tiered.in_directory(tmp_path / "store") | ON_REQUEST, martlet_remote_upload_interval_ms=100)
    node.start(60)
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(10))
    commit(node, [confluent_kafka.TopicPartition(TOPIC, 0, 5)])
    tiered.back_up(node)
    for end in (20, 30):
        tiered.write(node, TOPIC, range(end - 10, end))
        commit(node, [confluent_kafka.TopicPartition(TOPIC, 0, end)])
        await_upload(node, TOPIC)
        wait_for(lambda: "of __consumer_offsets-0" in succeed(node, "restore", "--dry-run"), "upload", 120, 0.5)
        lose_disks([node])
        output = succeed(node, "restore")
        assert "Warning" not in output, output
        node.start(60)
        assert wait_for(lambda: committed(node), "committed offset", 120, interval=0.05) == 5
        tiered.check(node, TOPIC, range(end))
    assert remote_storage(node, "verify", "--deep").returncode != 1


def test_the_newest_point_is_complete_after_kills(new_cluster, tmp_path):
    cluster = new_cluster(**tiered.in_directory(tmp_path / "store") | {
        "martlet.remote.recovery.point.interval.ms": 200, "log.cleaner.backoff.ms": 50})
    cluster.start(30)
    create_topic(cluster, "state", 3, 3, COMPACTED)
    create_topic(cluster, "single", 1, 3, COMPACTED)
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    done = threading.Event()

    def write():
        while not done.wait(0.01):
            for topic in ("state", "single"):
                producer.produce(topic, b"x" * 200, b"%d" % random.randrange(20))

    def assert_complete():
        """Freezes the nodes, so that the store is as after the loss of all of them."""
        for node in cluster.nodes:
            node.pause()
        try:
            plan = remote_storage(cluster.node(1), "restore", "--dry-run", "--until", "point")
            check = remote_storage(cluster.node(1), "verify", "--deep")
        finally:
            for node in cluster.nodes:
                node.resume()
        assert plan.returncode == 0 and "Warning" not in plan.stdout, plan.stdout + plan.stderr
        assert check.returncode != 1, check.stdout + check.stderr

    thread = threading.Thread(target=write)
    thread.start()
    try:
        tiered.back_up(cluster)
        for node in cluster.nodes[:2]:
            time.sleep(random.uniform(0.5, 1.5))  # the moment of the fault, not a wait for a state
            node.kill()
            node.start(30)
            assert_complete()
            cluster.healed(30)
        tiered.back_up(cluster)
        assert_complete()
    finally:
        done.set()
        thread.join()
        producer.purge()
    assert len(matching(tmp_path, "store/martlet/cluster/points/*/*.pins")) <= 4


def test_later_schemas_are_kept_and_ids_are_reserved(new_server, tmp_path):
    node = new_server(**tiered.in_directory(tmp_path / "store") | {
        "martlet.remote.recovery.point.interval.ms": 0, "martlet.remote.upload.interval.ms": 100})
    node.start(30)
    for topic in ("catalog", "plain"):
        create_topic(node, topic, config={"remote.storage.enable": "true", "cleanup.policy": "compact"})
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "log_level": 0})

    def register(number):
        name = {"subject": f"s{number}", "version": 1}
        key = json.dumps({"keytype": "SCHEMA", "magic": 1} | name)
        producer.produce("catalog", json.dumps(name | {"id": number, "schema": '"int"'}), key)
        producer.produce("plain", b"value", b"%d" % number)
        assert producer.flush(30) == 0

    register(1)
    tiered.back_up(node)
    register(2)
    for topic in ("catalog", "plain"):
        await_upload(node, topic)
    lose_disks([node])
    succeed(node, "restore")
    node.start(30)
    ids = [json.loads(value)["id"] for _, _, value in read(node, "catalog")]
    assert ids[:2] == [1, 2] and ids[2] > 10_000, ids
    assert len(read(node, "plain")) == 1
