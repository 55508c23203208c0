"""Directories and stores that Apache Kafka tiered with Aiven's plug-in, under Martlet.

The tests that run Kafka itself need KAFKA_HOME and KAFKA_TIERED_PLUGIN (see kafka_tiered.py).
"""

import base64
import json
import shutil
import struct
import subprocess
import uuid

import pytest

import kafka_tiered
import tiered
import wire
from cluster import KAFKA_HOME, Apache, Martlet
from kafka_tiered import TOPICS, consumed, list_offset, new_producer, write
from martlet_server import BINARY, free_port, wait_for
from object_store import ObjectStore
from test_unserved_state import fingerprint
from tiered import EARLIEST, EARLIEST_LOCAL, LATEST_TIERED

KAFKA = json.loads(kafka_tiered.RESPONSES.read_text())
# The recorded `orders` has the numbers from DELETED to END at their offsets, and is local from LOCAL_START.
END, LOCAL_START = 60, 57
SLOW_START = 240
MARKER = "remote-records-need-martlet"
needs_kafka = pytest.mark.skipif(
    KAFKA_HOME is None or kafka_tiered.PLUGIN is None, reason="KAFKA_HOME or KAFKA_TIERED_PLUGIN is not set")


@pytest.fixture
def unpacked(new_cluster, tmp_path):
    """Creates a node of Martlet, not yet started, with Kafka's files and Kafka's settings."""
    def make(archive=kafka_tiered.ARCHIVE, **more):
        # The recorded records are old, and their active segments must not be rolled for that.
        ours = {"martlet.remote.upload.interval.ms": 10**15, "martlet.remote.delete.delay.ms": 0}
        node = new_cluster(1, **kafka_tiered.settings(tmp_path / "cluster/node-1/store") | ours | more).node(1)
        subprocess.run(["tar", "xJf", archive, "-C", node.folder], check=True)
        return node

    return make


def objects(node, topic, suffix="*"):
    """Returns a topic's objects in the order of their offsets."""
    while True:
        try:
            return sorted(node.folder.glob(f"store/kafka/{topic}-*/0/*.{suffix}"))
        except FileNotFoundError:
            continue  # The node has removed a directory during the listing.


def await_offset(node, topic, at, at_least):
    wait_for(lambda: list_offset(node, topic, at)["offset"] >= at_least, f"offset {at_least} at {at}", 120, 0.05)


def numbered(start, end):
    return [[number, number] for number in range(start, end)]


def extend(node, count=30):
    """Appends to `orders`, and waits until Martlet has uploaded most of that."""
    write(new_producer(node), "orders", range(END, END + count))
    await_offset(node, "orders", LATEST_TIERED, END + count - 10)


def differences(ours, theirs):
    assert ours.keys() == theirs.keys()
    return {key: (ours[key], theirs[key]) for key in ours if ours[key] != theirs[key]}


def test_responds_as_kafka_did(unpacked):
    """KAFKA-16146, KAFKA-17801: the log start is kept, and an abort several segments later is found."""
    node = unpacked()
    node.start(60)
    for topic in ("orders", "payments", "whole"):
        await_offset(node, topic, LATEST_TIERED, 0)
    await_offset(node, "quiet", tiered.EARLIEST_PENDING_UPLOAD, 0)
    fetches = {key: text for topic in TOPICS for key, text in kafka_tiered.fetch_responses(node, topic).items()}
    assert differences(fetches, KAFKA["fetches"]) == {}
    assert {topic: json.dumps(consumed(node, topic)) for topic in TOPICS} == KAFKA["consumed"]

    offsets = {key: text for topic in TOPICS for key, text in kafka_tiered.offset_responses(node, topic).items()}
    different = differences(offsets, KAFKA["offsets"])
    # Kafka looks for the largest timestamp in local segments only.
    assert different.keys() == {f"{topic} at -3, isolation {n}" for topic in ("orders", "payments") for n in (0, 1)}
    assert offsets["orders at -3, isolation 0"] == f"error 0, offset 20, time {kafka_tiered.timestamp(20)}, epoch 0"

    # Kafka cannot tier compacted topics.
    different = differences(kafka_tiered.config_responses(node), KAFKA["configs"])
    assert different == {key: (0, 40) for key in KAFKA["configs"] if key.startswith("create") and "compact" in key}


def test_continues_and_expires_an_adopted_log(unpacked):
    node = unpacked()
    adopted = objects(node, "orders")
    kafkas_metadata = node.folder / "data/__remote_log_metadata-0/00000000000000000000.log"
    before = kafkas_metadata.read_bytes()
    node.start(60)
    extend(node)
    await_offset(node, "orders", EARLIEST_LOCAL, END + 20)
    node.kill()
    node.start(60)
    assert consumed(node, "orders") == numbered(kafka_tiered.DELETED, END + 30)
    assert objects(node, "orders")[:len(adopted)] == adopted

    def deletes():
        response = kafka_tiered.call(node, "DeleteRecords", 2, name="orders", offset=END, timeoutMs=60_000)
        return response["topics"][0]["partitions"][0]["errorCode"] == 0

    wait_for(deletes, "DeleteRecords", 120)
    wait_for(lambda: not any(path.exists() for path in adopted), "deletion of Kafka's objects", 120)
    assert consumed(node, "orders") == numbered(END, END + 30)
    node.stop(60)
    assert kafkas_metadata.read_bytes() == before


@pytest.fixture
def bucket():
    bucket = ObjectStore()
    # A node that is killed resets its connections.
    bucket.proxy.handle_error = lambda *_: None
    yield bucket
    bucket.close()


def test_adopts_a_bucket_and_then_starts_without_it(bucket, unpacked):
    prefix = uuid.uuid4().hex + "-"
    plug_in = {
        "key.prefix": prefix, "storage.backend.class": "io.aiven.kafka.tieredstorage.storage.s3.S3Storage",
        "storage.s3.bucket.name": bucket.bucket, "storage.s3.region": "us-east-1",
        "storage.s3.endpoint.url": bucket.url, "storage.aws.access.key.id": bucket.user,
        "storage.aws.secret.access.key": bucket.password}
    node = unpacked(**{f"rsm.config.{key}": value for key, value in plug_in.items()})
    shutil.rmtree(node.folder / "data/payments-0")
    for path in objects(node, "orders"):
        key = prefix + str(path.relative_to(node.folder / "store/kafka"))
        bucket.client.put_object(Bucket=bucket.bucket, Key=key, Body=path.read_bytes())
    node.start(120)
    assert consumed(node, "orders") == numbered(kafka_tiered.DELETED, END)
    node.stop(120)
    node.write_config({"rsm.config.storage.s3.endpoint.url": f"http://127.0.0.1:{free_port()}"})
    node.start(120)
    assert list_offset(node, "orders", EARLIEST)["offset"] == kafka_tiered.DELETED
    assert node.output.read_text().count("verifying the remote segments") == 1


@pytest.mark.parametrize("has_catalogs", [True, False])
def test_restores_a_cluster_with_adopted_segments(unpacked, has_catalogs):
    node = unpacked(**{"martlet.remote.backup.interval.ms": 100})
    node.start(60)
    for topic in ("orders", "payments"):
        wait_for(lambda topic=topic: catalogs(node, topic), f"catalog of {topic}", 120)
    wait_for(lambda: list(node.folder.glob("store/kafka/martlet/cluster/metadata/*/[0-9]*[0-9]")), "backup", 120)
    node.stop(60)
    verified = tool(node, "verify", "--deep")
    # The shutdown may have interrupted an upload of __consumer_offsets, which leaves orphans.
    assert verified.returncode in (0, 2), verified.stdout + verified.stderr
    shutil.rmtree(node.folder / "data")
    if not has_catalogs:
        for topic in ("orders", "payments"):
            shutil.rmtree(catalogs(node, topic)[0].parent.parent)
    restored = tool(node, "restore")
    assert restored.returncode == 0, restored.stdout + restored.stderr
    node.start(60)
    await_offset(node, "orders", tiered.LATEST, LOCAL_START)
    # Kafka's segments do not record a DeleteRecords that followed the last upload.
    orders = consumed(node, "orders")
    assert orders == numbered(kafka_tiered.DELETED if has_catalogs else orders[0][0], LOCAL_START)
    assert orders[0][0] <= kafka_tiered.DELETED
    payments = consumed(node, "payments")
    assert payments == json.loads(KAFKA["consumed"]["payments"])[:len(payments)] and payments[-1][0] == 91


def catalogs(node, topic):
    topic_id = objects(node, topic)[0].parent.parent.name[-22:]
    return list(node.folder.glob(f"store/kafka/martlet/partitions/{topic_id}/0/catalog-*[0-9]"))


def tool(node, *arguments):
    command = [BINARY, "remote-storage", *arguments, "--config", node.config]
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


def remove_segment(node, index):
    for suffix in ("log", "indexes", "rsm-manifest"):
        objects(node, "orders", suffix)[index].unlink()


def use_old_layout(node):
    indexes = objects(node, "orders", "indexes")[0]
    indexes.rename(indexes.with_suffix(".index"))


DAMAGES = {
    "first segment": (lambda node: remove_segment(node, 0), "orders-0: offsets 3 to 7 are not in the remote store"),
    "later segment": (lambda node: remove_segment(node, 1), "orders-0: offsets 8 to 14 cannot be adopted"),
    "one object": (lambda node: objects(node, "payments", "indexes")[3].unlink(), ".indexes is missing"),
    "short object": (lambda node: objects(node, "orders", "log")[-1].write_bytes(b"xx"), ".log has 2 bytes instead of"),
    "old layout": (use_old_layout, "before October 2023"),
    "other prefix": (lambda node: node.write_config({"rsm.config.key.prefix": "other/"}), "has no complete segment"),
}


def assert_rejected(node, message):
    before = fingerprint(node.folder / "data"), fingerprint(node.folder / "store")
    node.spawn()
    assert node.process.wait(120) == 1
    assert message in node.tail(), node.tail()
    assert (fingerprint(node.folder / "data"), fingerprint(node.folder / "store")) == before


@pytest.mark.parametrize("damage, message", DAMAGES.values(), ids=DAMAGES.keys())
def test_rejects_an_incomplete_store_without_changing_a_file(unpacked, damage, message):
    node = unpacked()
    damage(node)
    assert_rejected(node, message)


@pytest.mark.parametrize("settings", [{}, {"rsm.config.encryption.enabled": "true"}], ids=["objects", "config"])
def test_rejects_encryption_without_changing_a_file(unpacked, settings):
    assert_rejected(unpacked(kafka_tiered.ENCRYPTED, **settings), "rsm.config.encryption.enabled")


def test_adopts_after_kafka_was_killed_while_expiring(unpacked):
    """KAFKA-15351, KAFKA-15802: the stored log start points at a half-deleted segment."""
    node = unpacked()
    (node.folder / "data/.kafka_cleanshutdown").unlink()
    objects(node, "orders", "log")[0].unlink()
    node.start(60)
    assert "offsets 3 to 7 are not in the remote store" in node.tail(200)
    await_offset(node, "orders", EARLIEST, 8)
    assert consumed(node, "orders") == numbered(8, END)


def switch(node, software):
    node.stop(120)
    node.software = software
    node.start(SLOW_START)
    if isinstance(software, Apache):
        # Kafka fails remote reads until it has loaded its metadata.
        await_offset(node, "orders", LATEST_TIERED, 0)


@needs_kafka
def test_goes_back_to_kafka_while_martlets_segments_are_local(unpacked):
    node = unpacked()
    node.start(60)
    tiered.configure(node, "orders", {"local.retention.bytes": -2})
    extend(node)
    switch(node, Apache())
    assert consumed(node, "orders") == numbered(kafka_tiered.DELETED, END + 30)
    assert json.dumps(consumed(node, "payments")) == KAFKA["consumed"]["payments"]

    tiered.configure(node, "orders", {"local.retention.bytes": 1})
    write(new_producer(node), "orders", range(END + 30, END + 60))
    kafka_tiered.await_uploads(node, "orders")
    switch(node, Martlet())
    assert consumed(node, "orders") == numbered(kafka_tiered.DELETED, END + 60)


@needs_kafka
def test_kafka_does_not_start_without_martlets_remote_segments(unpacked):
    node = unpacked()
    node.start(60)
    extend(node)
    kafka_tiered.await_uploads(node, "orders")
    node.stop(120)
    command = [BINARY, "dump-log", "--deep-check", "--files", node.folder / "data/orders-0"]
    subprocess.run(command, timeout=120, check=True)
    node.software = Apache()
    node.spawn()
    assert node.process.wait(SLOW_START) == 1
    assert MARKER in node.output.read_text()
    node.software = Martlet()
    node.start(60)
    assert consumed(node, "orders") == numbered(kafka_tiered.DELETED, END + 30)


def registration(manifest):
    """Returns the two values of __remote_log_metadata with which Kafka records an upload."""
    def decoded(text):
        return base64.urlsafe_b64decode(text + "==")

    about = manifest["remoteLogSegmentMetadata"]
    owner = about["remoteLogSegmentId"]["topicIdPartition"]
    name, epochs = owner["topicPartition"]["topic"].encode(), about["segmentLeaderEpochs"]
    identity = wire.varint(len(name) + 1) + name + decoded(owner["topicId"]) + b"\0\0\0\0\0"
    identity += decoded(about["remoteLogSegmentId"]["id"]) + b"\0"
    fields = ("startOffset", "endOffset", "brokerId", "maxTimestampMs", "eventTimestampMs")
    started = struct.pack(">qqiqq", *(about[key] for key in fields))
    started += wire.varint(len(epochs) + 1) + b"".join(struct.pack(">iqx", int(key), epochs[key]) for key in epochs)
    started += struct.pack(">ixbx", manifest["chunkIndex"]["originalFileSize"], 0)
    finished = struct.pack(">iqxbx", about["brokerId"], about["eventTimestampMs"], 1)
    return [b"\1\0\0" + identity + started, b"\1\1\0" + identity + finished]


@needs_kafka
def test_the_plug_in_reads_martlets_segments(unpacked):
    node = unpacked()
    adopted = set(objects(node, "orders"))
    node.start(60)
    extend(node)
    kafka_tiered.await_uploads(node, "orders")
    producer = new_producer(node)
    for path in objects(node, "orders", "rsm-manifest"):
        for value in [] if path in adopted else registration(json.loads(path.read_text())):
            producer.produce("__remote_log_metadata", value, partition=0)
    assert producer.flush(120) == 0
    (node.folder / "data/orders-0" / f"{MARKER}.txnindex").unlink()
    switch(node, Apache())
    assert consumed(node, "orders") == numbered(kafka_tiered.DELETED, END + 30)
    assert list_offset(node, "orders", kafka_tiered.FIRST_TIMESTAMP)["offset"] == kafka_tiered.DELETED


@needs_kafka
def test_replaces_a_tiered_cluster_node_by_node(new_cluster, tmp_path):
    """A Martlet broker joins a Kafka leader and leads; it writes to the store only once Kafka has left."""
    store = tmp_path / "store"
    store.mkdir()
    settings = kafka_tiered.settings(store) | {"rsm.config.compression.enabled": "true"}
    cluster = new_cluster(roles=["broker,controller", "broker"], apache=(1,), **settings)
    first, second = cluster.nodes
    first.format()
    first.start(SLOW_START)
    wait_for(lambda: kafka_tiered.create(first, "orders", kafka_tiered.REMOTE) in (0, 36), "topic", 120)
    write(new_producer(first), "orders", range(30))
    kafka_tiered.await_uploads(first, "orders")

    def assign(*replicas):
        response = kafka_tiered.call(first, "AlterPartitionReassignments", 0, name="orders", replicas=replicas)
        assert response["responses"][0]["partitions"][0]["errorCode"] == 0, response
        wait_for(lambda: sorted(wire.metadata(first.port)[1]["orders", 0][2]) == sorted(replicas), "reassignment", 120)

    second.format()
    second.start(60)
    cluster.healed(120)
    assign(1, 2)
    write(new_producer(first), "orders", range(30, 60))
    kafka_tiered.await_uploads(first, "orders")
    assign(2)
    write(new_producer(second), "orders", range(60, 90))
    assert consumed(second, "orders") == numbered(0, 90)
    assert not list(store.glob("kafka/martlet/partitions/*"))

    switch(first, Martlet())
    await_offset(second, "orders", EARLIEST_LOCAL, 80)
    assert consumed(second, "orders") == numbered(0, 90)
