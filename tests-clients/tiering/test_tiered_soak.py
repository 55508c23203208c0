"""Three nodes write far more than they keep locally to a real store, while nodes and the store are killed."""

import os
import random
import shutil
import subprocess
import threading
import time

import confluent_kafka
import pytest

import tiered
from aws_services import MinIO
from martlet_server import BINARY, wait_for
from object_store import SeaweedFS
from share_queues import create_topic

TOPIC = "archive"
PARTITIONS = 3
SIZE = 10_000
COUNT = int(float(os.environ.get("GIGABYTES", 10)) * 1e9) // SIZE // PARTITIONS
# Each node has a replica of every partition, so this is 200 MB for each node.
LOCAL_BYTES = 200_000_000 // PARTITIONS
SEGMENT_BYTES = 32 << 20
# One fault for each of these shares of the records.
FAULTS = ["node", "store", "node", "node", "store", "all nodes", "node", "store", "node"]
OUTAGE_SECONDS = 3


@pytest.fixture(params=["minio", "seaweedfs"])
def store(request, tmp_path):
    if request.param == "minio":
        store = MinIO(tmp_path / "store")
        store.wait()
    else:
        store = SeaweedFS(tmp_path / "store")
    yield store
    store.close()
    shutil.rmtree(tmp_path / "store")


def inject(fault, cluster, store, choices):
    """Kills a node, all nodes or the store, and starts them again after an outage."""
    victims = {"node": [choices.choice(cluster.nodes)], "all nodes": cluster.nodes, "store": []}[fault]
    for node in victims:
        node.kill()
    if not victims:
        store.close()
    time.sleep(OUTAGE_SECONDS)
    for node in victims:
        node.spawn()
    if not victims:
        store.start()


def write_under_faults(cluster, store):
    """Injects each fault when its share of the records has been sent. The producer continues meanwhile."""
    choices = random.Random(int(os.environ.get("SEED", 1)))
    due = {COUNT * (index + 1) // (len(FAULTS) + 1): fault for index, fault in enumerate(FAULTS)}
    injectors = []

    def progress(number):
        if number in due:
            for earlier in injectors:
                earlier.join()
            injectors.append(threading.Thread(target=inject, args=(due[number], cluster, store, choices)))
            injectors[-1].start()

    tiered.write(cluster, TOPIC, range(COUNT), PARTITIONS, SIZE, progress, **{"batch.size": 500_000})
    injectors[-1].join()


def remote_storage(node, *arguments):
    command = [BINARY, "remote-storage", *arguments, "--config", node.config]
    return subprocess.run(command, capture_output=True, text=True, timeout=900, check=False)


def group(cluster):
    return confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": "archivers", "log_level": 0})


def restore_after_losing_all_disks(cluster):
    """Waits until a commit and the tail are uploaded, then rebuilds the nodes from the store."""
    consumer = group(cluster)
    consumer.commit(offsets=[confluent_kafka.TopicPartition(TOPIC, 0, COUNT // 2)], asynchronous=False)
    consumer.close()
    tiered.back_up(cluster)
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(node.folder / "data")
    for node in cluster.nodes:
        done = remote_storage(node, "restore")
        assert done.returncode == 0, done.stdout + done.stderr
        node.spawn()
    print(done.stdout)
    cluster.healed(120)


@pytest.mark.slow
@pytest.mark.soak_only
def test_every_record_is_read_back_after_faults_and_a_restore(new_cluster, store, java):
    cluster = new_cluster(**tiered.in_bucket(store))
    cluster.start()
    create_topic(cluster, TOPIC, PARTITIONS, 3, {
        "remote.storage.enable": "true", "segment.bytes": SEGMENT_BYTES, "local.retention.bytes": LOCAL_BYTES})
    begun = time.monotonic()
    write_under_faults(cluster, store)
    cluster.healed(300)
    limit = PARTITIONS * (LOCAL_BYTES + SEGMENT_BYTES)
    wait_for(lambda: all(tiered.local_bytes(node, TOPIC) < limit for node in cluster.nodes), "local retention", 600)
    print(f"\nwritten and uploaded in {time.monotonic() - begun:.0f} s; local MB and peak resident MB of each node:", [
        (tiered.local_bytes(node, TOPIC) // 10**6, node.peak_resident_bytes() // 10**6) for node in cluster.nodes])
    java("CheckNumbers", cluster.bootstrap, TOPIC, PARTITIONS, COUNT, SIZE, timeout=900)
    wait_for(lambda: remote_storage(cluster.node(1), "verify").returncode == 0, "store without orphans", 300, 1)

    restore_after_losing_all_disks(cluster)
    tiered.check(cluster, TOPIC, range(COUNT), PARTITIONS, SIZE)
    consumer = group(cluster)
    assert consumer.committed([confluent_kafka.TopicPartition(TOPIC, 0)], 60)[0].offset == COUNT // 2
    consumer.close()
    tiered.write(cluster, TOPIC, range(COUNT, COUNT + 100), PARTITIONS, SIZE)
    tiered.check(cluster, TOPIC, range(COUNT - 100, COUNT + 100), PARTITIONS, SIZE)
    cluster.stop()
