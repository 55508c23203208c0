"""Migrations through a link: from a secured Apache Kafka (KAFKA_HOME), and with the requests of Kafka 2.8."""

import collections
import contextlib
import pathlib
import socket
import socketserver
import struct
import subprocess
import threading

import confluent_kafka
import pytest
from confluent_kafka.admin import AclOperation, AdminClient, ResourceType

import wire
from cluster import KAFKA_HOME, Apache
from java_programs import OPTIONS
from linking import ALONE, OTHER_CLUSTER_ID, Link, allow, batches, client, create_topic, provider, read, secured, write
from martlet_server import wait_for
from secured_cluster import SecuredCluster
from share_queues import martlet

pytestmark = pytest.mark.slow
needs_kafka = pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")

SLOW_START = 240
CONTROL = 0x20
CODECS = ["none", "gzip", "snappy", "lz4", "zstd"]
PROTOCOLS = ["classic", "consumer"]


def consume(cluster, topic, protocol, count):
    """Reads records as the only member of the group named like its protocol, and commits them."""
    consumer = confluent_kafka.Consumer(client(cluster) | {
        "group.id": protocol, "group.protocol": protocol, "auto.offset.reset": "earliest",
        "enable.auto.commit": False})
    consumer.subscribe([topic])
    values = []
    while len(values) < count:
        message = consumer.poll(120)
        assert message is not None and not message.error(), (len(values), message and message.error())
        values.append(message.value().decode())
    consumer.commit(asynchronous=False)
    consumer.close()
    return values


@contextlib.contextmanager
def counter(cluster, folder, name):
    """Runs Counter.java without local state, and then stops it in order."""
    libraries = f"{KAFKA_HOME}/libs/*"
    if not (folder / "Counter.class").exists():
        source = pathlib.Path(__file__).with_name("Counter.java")
        subprocess.run(["javac", "-proc:none", "-cp", libraries, "-d", folder, source], check=True)
    command = ["java", *OPTIONS, "-cp", f"{folder}:{libraries}", "Counter", cluster.bootstrap, folder / name]
    with open(folder / f"{name}.out", "wb") as output:
        process = subprocess.Popen(
            [*command, *cluster.java_settings], stdin=subprocess.PIPE, stdout=output, stderr=output)
    try:
        yield
        process.stdin.close()
        assert process.wait(120) == 0
    finally:
        process.kill()


@pytest.fixture
def apache(tmp_path):
    cluster = SecuredCluster(
        tmp_path / "apache", roles=["broker,controller", "broker"], apache=(1, 2), cluster_id=OTHER_CLUSTER_ID,
        default_replication_factor=2, min_insync_replicas=1, offsets_topic_replication_factor=2,
        transaction_state_log_replication_factor=2, transaction_state_log_min_isr=1)
    try:
        cluster.start(SLOW_START)
        yield cluster
    finally:
        cluster.close()


@needs_kafka
def test_applications_move_from_a_secured_apache_kafka(apache, new_cluster, tmp_path):
    allow(apache, "app", ResourceType.BROKER, "kafka-cluster", AclOperation.DESCRIBE)
    new = new_cluster(3, **provider(apache.authority.folder))
    new.start()
    # Both clusters now have producers with the same IDs, whose state the promotion must clear.
    create_topic(new, "own")
    assert not write(new, "own", ["first"])
    for topic, partitions in (("events", 2), ("counts", 1)):
        create_topic(apache, topic, partitions)
    events = []

    def add(cluster, codec):
        for partition in (0, 1):
            values = [str(len(events) + number) for number in range(200)]
            assert not write(cluster, "events", values, partition, {"compression.type": codec})
            events.extend(values)

    def await_counts(cluster):
        wait_for(lambda: len(read(cluster, "counts")) >= len(events), "count of each event", 240, 2)

    link = Link(new)
    with counter(apache, tmp_path, "before"):
        add(apache, "none")
        settings = secured(apache, "app") | {"acls": "none", "sync.interval.ms": 1000}
        assert "[user] guest" in link.create(apache.bootstrap, settings=settings)
        await_counts(apache)
        for codec, victim in zip(CODECS[1:], [new.node(1), apache.node(2), new.node(2), new.node(3)], strict=True):
            add(apache, codec)
            victim.kill()
            add(apache, codec)
            victim.start(SLOW_START)
            victim.cluster.healed(SLOW_START)
        await_counts(apache)
    # The application and the groups have unread records when they move.
    add(apache, "lz4")
    consumed = {protocol: consume(apache, "events", protocol, 1234) for protocol in PROTOCOLS}
    with subprocess.Popen(link.command("promote"), stdout=subprocess.PIPE, text=True) as promotion:
        wait_for(lambda: link.topic("events")["state"] != "copying", "promotion", 60, 0.05)
        new.node(1).kill()
        output = promotion.communicate(timeout=400)[0]
    assert promotion.returncode == 0 and "4 topics are writable" in output and "lost" not in output, output
    new.node(1).start()
    new.healed()
    for partition in ("events-0", "events-1", "counts-0"):
        original = batches(apache.node(1), partition)
        assert len(original) > 5
        for node in new.nodes:
            wait_for(lambda node=node, name=partition, head=original: batches(node, name)[:len(head)] == head,
                     f"{partition} on node {node.number}")
            copy = batches(node, partition)
            assert all(batch[22] & CONTROL for batch in copy[len(original):])
    wait_for(lambda: len(batches(new.node(1), "events-0")) > len(batches(apache.node(1), "events-0")), "markers")

    add(new, "zstd")
    for protocol, before in consumed.items():
        assert sorted(before + consume(new, "events", protocol, len(events) - len(before))) == sorted(events)
    with counter(new, tmp_path, "after"):
        await_counts(new)
    counts = collections.defaultdict(list)
    for digit, count in map(str.split, read(new, "counts")):
        counts[digit].append(int(count))
    assert counts == {str(digit): list(range(1, len(events) // 10 + 1)) for digit in range(10)}

    link.run("delete")
    node = new.node(wire.metadata(new.node(1).port)[1]["events", 0][1][0])
    node.stop(60)
    # Apache Kafka must rebuild the producers' state from the copied batches and the promotion's markers.
    for snapshot in node.folder.glob("data/events-*/*.snapshot"):
        snapshot.unlink()
    (node.folder / "data/.kafka_cleanshutdown").unlink()
    node.software = Apache()
    node.start(SLOW_START)
    new.healed(SLOW_START)
    martlet(new, "leader-election", "--election-type", "preferred", "--all-topic-partitions")
    wait_for(lambda: new.leader("events") == node.number, "Apache Kafka as the leader")
    add(new, "gzip")
    assert sorted(read(new, "events", 2)) == sorted(events)


@needs_kafka
def test_a_dry_run_names_the_rights_that_apache_kafka_denies(new_server, tmp_path):
    old = SecuredCluster(tmp_path / "apache", 1, apache=(1,), **ALONE)
    try:
        old.start(SLOW_START)
        create_topic(old, "events")
        new = new_server(**ALONE | provider(old.authority.folder))
        new.start()
        output = Link(new).create(old.bootstrap, "--dry-run", settings=secured(old, "app"))
        for api in ("DescribeAcls", "DescribeUserScramCredentials"):
            assert f"[denied] The source rejected {api}" in output, output
    finally:
        old.close()


# The highest version of each request that clients and links send to Apache Kafka 2.8.
KAFKA_2_8 = {
    0: 9, 1: 12, 2: 6, 3: 11, 8: 8, 9: 7, 10: 3, 11: 7, 12: 4, 13: 4, 14: 5, 15: 5, 16: 4, 17: 1, 18: 3, 19: 7,
    20: 6, 21: 2, 22: 4, 23: 4, 29: 2, 32: 4, 36: 2, 37: 3, 44: 1, 50: 0, 60: 0}


class OldVersions(socketserver.BaseRequestHandler):
    """Responds to ApiVersions as Kafka 2.8 does, and forwards the other requests."""

    def handle(self):
        with contextlib.suppress(OSError), wire.connect(self.server.target, 120) as broker:
            self.request.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                request = wire.read_frame(self.request)
                key, version = struct.unpack_from(">hh", request)
                if key == 18:
                    response = request[4:8] + self.versions(version)
                else:
                    self.server.seen.add((key, version))
                    broker.sendall(wire.frame(request))
                    response = wire.read_frame(broker)
                self.request.sendall(wire.frame(response))

    def versions(self, version):
        if version > 3:
            return struct.pack(">hihhh", 35, 1, 18, 0, 3)
        lowest = wire.api_versions(self.server.target)
        rows = [struct.pack(">hhh", key, lowest[key][0], highest) for key, highest in KAFKA_2_8.items()]
        if version < 3:
            return struct.pack(">hi", 0, len(rows)) + b"".join(rows) + bytes(4 if version else 0)
        return bytes(2) + wire.varint(len(rows) + 1) + b"".join(row + b"\0" for row in rows) + bytes(5)


@pytest.mark.parametrize("is_apache", [False, pytest.param(True, marks=needs_kafka)], ids=["martlet", "apache"])
def test_a_source_with_the_request_versions_of_kafka_2_8(new_cluster, new_server, is_apache):
    old = new_cluster(1, apache=(1,) if is_apache else (), **ALONE)
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), OldVersions) as proxy:
        proxy.target, proxy.seen, proxy.daemon_threads = old.node(1).port, set(), True
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        old.node(1).advertised = proxy.server_address[1]
        old.node(1).write_config()
        old.start(SLOW_START)
        new = new_server(**ALONE)
        new.start()
        create_topic(old, "events", config={"retention.ms": 123_456_789})
        values = list(map(str, range(100)))
        assert not write(old, "events", values)
        assert consume(old, "events", "classic", 40) == values[:40]
        admin = AdminClient(client(old))
        for result in admin.delete_records([confluent_kafka.TopicPartition("events", 0, 10)]).values():
            result.result(60)
        proxy.seen.clear()
        link = Link(new)
        assert "Needs attention" not in link.create(old.bootstrap)
        link.reach("events", [100])
        link.run("promote")
        proxy.shutdown()
    assert {(1, 12), (2, 6), (3, 11), (9, 7), (16, 4), (32, 4)} <= proxy.seen
    assert all(version <= KAFKA_2_8[key] for key, version in proxy.seen)
    wait_for(lambda: batches(new, "events-0") == batches(old.node(1), "events-0"), "equal segments")
    assert consume(new, "events", "classic", 60) == values[40:]
    assert "retention.ms=123456789" in martlet(new, "configs", "--describe", "--topic", "events").stdout
