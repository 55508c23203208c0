"""`martlet link verify` finds each planted difference, and none in a healthy migration."""

import concurrent.futures
import contextlib
import itertools
import json
import struct
import threading

import confluent_kafka
import pytest
from confluent_kafka.admin import AclOperation, AdminClient, NewPartitions, ResourceType

import wire
from cluster import KAFKA_HOME
from file_damage import segments
from linking import (
    ALONE, OTHER_CLUSTER_ID, Link, allow, batches, client, create_topic, provider, read, secured, write)
from martlet_server import wait_for
from secured_cluster import SecuredCluster, jaas_config
from share_queues import martlet
from zookeeper_kafka import ZooKeeperKafka, needs_kafka_2_8

NODE = ALONE | {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "super.users": "User:ANONYMOUS", "log.cleaner.backoff.ms": 100, "group.initial.rebalance.delay.ms": 0}
COMPACTED = {"cleanup.policy": "compact", "segment.ms": 100, "min.cleanable.dirty.ratio": 0.01}


@pytest.fixture
def source(new_server):
    node = new_server("source", **NODE)
    node.start()
    return node


@pytest.fixture
def destination(new_server):
    node = new_server("destination", **NODE)
    node.start()
    return node


def verify(link, *arguments, code=0):
    return json.loads(link.run("verify", "--json", *arguments, code=code))


def lines(report, section="differences"):
    return sorted(f"{one['kind']} {one['subject']}: {one['message']}" for one in report[section])


def assert_equal(link, *arguments):
    """Runs both forms, and returns the report of the full one."""
    assert verify(link, *arguments)["result"] == "equal"
    return verify(link, "--full", *arguments)


def put(cluster, topic, pairs, producer=None):
    """Produces each key and value as a batch of its own."""
    producer = confluent_kafka.Producer(client(cluster)) if producer is None else producer
    errors = []
    for key, value in pairs:
        producer.produce(topic, value, key, 0, headers={"h": key}, on_delivery=lambda error, _: errors.append(error))
        assert producer.flush(120) == 0
    assert not any(errors)


def transactional(cluster, name):
    producer = confluent_kafka.Producer(client(cluster) | {"transactional.id": name, "transaction.timeout.ms": 800_000})
    producer.init_transactions(120)
    return producer


def commit(cluster, group, topic, offset):
    consumer = confluent_kafka.Consumer(client(cluster) | {"group.id": group})
    consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, offset)], asynchronous=False)
    consumer.close()


def schema(subject, number):
    key = {"keytype": "SCHEMA", "subject": subject, "version": 1, "magic": 1}
    return json.dumps(key), json.dumps({"subject": subject, "version": 1, "id": number, "schema": '"int"'})


def delete_records(cluster, topic, offset):
    admin = AdminClient(client(cluster))
    for deleted in admin.delete_records([confluent_kafka.TopicPartition(topic, 0, offset)]).values():
        deleted.result(120)


def configure(cluster, topic, setting):
    martlet(cluster, "configs", "--alter", "--topic", topic, "--add-config", setting)


def emptied(batch):
    """Returns a batch without its records, as compaction may leave it."""
    return batch[:8] + struct.pack(">i", 49) + batch[12:57] + bytes(4)


def rewrite(node, topic, change):
    """Replaces each batch of a stopped node's partition with `change(base offset, batch)`."""
    changed = [change(struct.unpack_from(">q", batch)[0], batch) for batch in batches(node, f"{topic}-0")]
    (path,) = segments(node, topic)
    path.write_bytes(b"".join(one[:17] + struct.pack(">I", wire.crc32c(one[21:])) + one[21:] for one in changed))
    # The log's manifests would reveal that no cleaner has left these gaps.
    for stale in [*segments(node, topic, pattern="*index"), *segments(node, topic, pattern=f"{2**63 - 1:020}.*")]:
        stale.unlink()


@contextlib.contextmanager
def traffic(cluster, topic, group):
    """Produces and commits until the block ends."""
    stop = threading.Event()

    def run():
        producer = confluent_kafka.Producer(client(cluster))
        consumer = confluent_kafka.Consumer(client(cluster) | {"group.id": group})
        for number in itertools.count():
            put(cluster, topic, [("busy", str(number))], producer)
            consumer.commit(offsets=[confluent_kafka.TopicPartition(topic, 0, number + 1)], asynchronous=False)
            if stop.wait(0.02):
                return consumer.close()

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        running = pool.submit(run)
        try:
            yield
        finally:
            stop.set()
        running.result()


def test_each_planted_difference_is_named(source, destination):
    for topic in ("changed", "lost", "payments", "wider", "purged", "again"):
        create_topic(source, topic)
        assert not write(source, topic, [f"{number:03}" for number in range(300 if topic == "changed" else 10)])
    for topic in ("_schemas", "table"):
        create_topic(source, topic, config={"cleanup.policy": "compact"})
    put(source, "_schemas", [schema("first", 1)])
    put(source, "table", [("a", "1"), ("b", "1"), ("c", "1"), ("c", None), ("a", "2"), ("d", "1")])
    producer = transactional(source, "payer")
    producer.begin_transaction()
    put(source, "payments", [("a", "1"), ("b", "1")], producer)
    commit(source, "behind", "changed", 200)
    source.acls("--add --allow-principal User:app --operation Read --topic lost")
    link = Link(destination)
    link.create(source.bootstrap)
    assert assert_equal(link)["compared"] == {"topics": 8, "partitions": 8, "records": 359, "groups": 1, "acls": 1}

    link.run("failover")
    assert_equal(link)
    destination.stop()
    rewrite(destination, "changed", lambda _, batch: batch.replace(b"\x06150", b"\x06xyz"))
    rewrite(destination, "table", lambda offset, batch: emptied(batch) if offset in (0, 1, 3) else batch)
    destination.start()
    assert not write(source, "lost", range(5)) and not write(destination, "lost", range(20))
    producer.commit_transaction(120)
    admin = AdminClient(client(source))
    admin.create_partitions([NewPartitions("wider", 2)])["wider"].result(120)
    admin.delete_topics(["again"])["again"].result(120)
    for topic in ("again", "new"):
        create_topic(source, topic)
    delete_records(destination, "purged", 4)
    configure(destination, "lost", "max.message.bytes=5000")
    commit(destination, "behind", "changed", 100)
    commit(source, "unknown", "changed", 7)
    put(source, "_schemas", [schema("second", 2)])
    destination.acls("--remove --force --allow-principal User:app --operation Read --topic lost")
    wait_for(lambda: len(read(source, "payments")) == 12, "the commit marker", 120)

    late = "only at the source, beyond the point of the failover."
    planted = [
        "acl ALLOW User:app from * to READ TOPIC lost (LITERAL): only at the source.",
        "config lost: max.message.bytes: 1048588 at the source, 5000 here.",
        "group behind: changed-0: offset 200 at the source, 100 here. Its consumers would repeat records.",
        "group unknown: changed-0: offset 7 at the source, none here. Its consumers would start at auto.offset.reset.",
        "records changed-0: offset 150: different value.",
        f"records lost-0: offsets 10 to 14: {late}",
        "records payments-0: offsets 10 to 11: committed at the source, and aborted here.",
        "records purged-0: offsets 0 to 3: deleted here, although the topic's retention keeps them.",
        "records table-0: offset 1: the final value of a key is missing here.",
        "records table-0: offset 3: a tombstone is missing here, where its key still has a value.",
        f"schema _schemas-0: offset 1 (subject second, version 1, ID 2): {late}",
        "topic new: missing here.",
        "topic wider: partitions: 2 at the source, 1 here.",
    ]
    full = verify(link, "--full", code=1)
    (recreated,) = [line for line in lines(full) if line.startswith("topic again: ")]
    assert "created again" in recreated and not full["unchecked"]
    assert lines(full) == sorted([*planted, recreated])
    assert set(lines(full)) - set(lines(verify(link, code=1))) == {planted[4]}
    assert [(one["start"], one["end"]) for one in full["differences"] if one["subject"] == "lost-0"] == [(10, 15)]
    text = link.run("verify", "--topics", "purged", code=1)
    assert "[records] purged-0: offsets 0 to 3" in text and "Comparing the records of 1 partition." in text
    assert "lost" not in text


def migrate(old, new):
    """Verifies each stage of a migration in which either cluster has compacted further than the other."""
    create_topic(old, "orders", 2)
    create_topic(old, "table", config=COMPACTED | {"min.compaction.lag.ms": 3_600_000, "delete.retention.ms": 100})
    for codec in ("none", "gzip", "lz4"):
        assert not write(old, "orders", range(150), 1, {"compression.type": codec})
    producer = transactional(old, "writer")
    for number in range(6):
        producer.begin_transaction()
        pairs = [("hot", str(number)), (f"own{number}", "1"), ("gone", None if number > 3 else "1")]
        put(old, "table", pairs, producer)
        put(old, "orders", [("key", str(number))], producer)
        (producer.abort_transaction if number % 3 == 0 else producer.commit_transaction)(120)
    commit(old, "shop", "orders", 3)
    link = Link(new)
    link.create(old.bootstrap, settings={"tombstone.check.enable": "false"})

    producer.begin_transaction()
    put(old, "orders", [("key", "open")], producer)
    with traffic(old, "orders", "busy"):
        assert assert_equal(link)["compared"]["records"] >= 450 + 18 + 7
    producer.commit_transaction(120)

    def compact(cluster, key, value):
        """Waits until a value has been replaced and removed."""

        def is_gone():
            put(cluster, "table", [(key, "new")])
            return value not in read_values(cluster, "table", key)

        wait_for(is_gone, "compaction", 180, 0.3)

    # A paused link does not copy the config, so only the source compacts.
    link.run("pause")
    configure(old, "table", "min.compaction.lag.ms=0")
    compact(old, "hot", b"5")
    configure(old, "table", "min.compaction.lag.ms=3600000")
    link.run("resume")
    assert_equal(link)
    assert b"5" in read_values(new, "table", "hot")

    link.run("promote")
    assert_equal(link)
    assert not write(new, "orders", range(5))
    commit(new, "shop", "orders", 9)
    configure(new, "table", "min.compaction.lag.ms=0")
    compact(new, "own1", b"1")
    configure(new, "table", "min.compaction.lag.ms=3600000")
    assert b"1" in read_values(old, "table", "own1")
    assert any("has moved here" in line for line in lines(assert_equal(link), "expected"))

    link.run("delete")
    assert "--source-bootstrap-server" in link.run("verify", code=1)
    assert assert_equal(link, "--source-bootstrap-server", old.bootstrap)["compared"]["topics"] == 2
    assert not write(old, "orders", ["late"], 1)
    assert lines(verify(link, "--source-bootstrap-server", old.bootstrap, code=1)) == [
        "records orders-1: offset 450: only at the source, beyond the point of the promotion."]


def read_values(cluster, topic, key):
    """Returns the committed values of a key in partition 0."""
    consumer = confluent_kafka.Consumer(client(cluster) | {
        "group.id": "unused", "enable.auto.commit": False, "enable.partition.eof": True, "fetch.wait.max.ms": 10})
    consumer.assign([confluent_kafka.TopicPartition(topic, 0, confluent_kafka.OFFSET_BEGINNING)])
    values = []
    while not (message := consumer.poll(120)).error():
        if message.key() == key.encode():
            values.append(message.value())
    consumer.close()
    assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF
    return values


def test_a_healthy_migration_has_no_difference(source, destination):
    migrate(source, destination)


@pytest.mark.slow
@pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")
def test_a_healthy_migration_from_apache_kafka(new_cluster, destination):
    old = new_cluster(1, apache=(1,), cluster_id=OTHER_CLUSTER_ID, **ALONE | {"log.cleaner.backoff.ms": 200})
    old.start(240)
    migrate(old, destination)


@pytest.mark.slow
@needs_kafka_2_8
def test_a_healthy_migration_from_kafka_2_8(tmp_path, destination):
    with ZooKeeperKafka(tmp_path / "kafka", inter_broker_protocol_version="2.7") as old:
        migrate(old, destination)
        for version in ("0.9.0", "0.10.2"):
            create_topic(old, f"old-{version}", config={"message.format.version": version})
            for codec in ("none", "gzip"):
                settings = {"compression.type": codec, "enable.idempotence": False}
                assert not write(old, f"old-{version}", range(150), settings=settings)
        link = Link(destination, "formats")
        link.create(old.bootstrap, "--topics", "old-.*")
        assert assert_equal(link)["compared"]["records"] == 600


@pytest.mark.slow
def test_a_late_start_and_own_retention_are_expected(source, destination):
    create_topic(source, "orders", config={"retention.ms": 86_400_000})
    assert not write(source, "orders", range(10))
    commit(source, "shop", "orders", 2)
    link = Link(destination)
    link.create(source.bootstrap, settings={"start": "latest", "retention": "own"})
    assert not write(source, "orders", range(10))
    assert assert_equal(link)["compared"]["records"] == 10
    delete_records(source, "orders", 15)
    assert assert_equal(link)["compared"]["records"] == 5


@pytest.mark.slow
def test_lag_is_distinguished_from_loss(source, destination):
    create_topic(source, "orders")
    link = Link(destination)
    link.create(source.bootstrap)
    assert_equal(link)
    assert martlet(source, "topics", "--list").stdout.split() == ["orders"]
    link.run("pause")
    assert not write(source, "orders", range(10))
    delete_records(source, "orders", 4)
    assert [(one["kind"], one["start"], one["end"]) for one in verify(link, code=1)["differences"]] == [
        ("records", 0, 4), ("lag", 4, 10)]

    assert "copies from" in link.run("verify", "--source-bootstrap-server", destination.bootstrap, code=1)
    assert verify(link, "--topics", "typo", code=1)["result"] == "incomplete"
    source.kill()
    report = verify(link, code=1)
    assert report["result"] == "incomplete" and "at the source" in lines(report, "unchecked")[0]


@pytest.mark.slow
def test_groups_are_compared_while_the_link_runs(source, destination):
    create_topic(source, "orders")
    assert not write(source, "orders", range(10))
    for group in ("moved", "ahead", "late"):
        commit(source, group, "orders", 3)
    reset = ["share-groups", "--reset-offsets", "--group", "queue", "--topic", "orders", "--execute"]
    martlet(source, *reset, "--to-earliest")
    link = Link(destination)
    link.create(source.bootstrap, settings={"sync.interval.ms": 3000})
    assert assert_equal(link)["compared"]["groups"] == 4
    commit(source, "late", "orders", 8)
    consumer = confluent_kafka.Consumer(client(destination) | {"group.id": "moved", "enable.auto.commit": False})
    consumer.subscribe(["orders"])
    consumer.commit(consumer.poll(120), asynchronous=False)
    assert lines(verify(link), "expected") == [
        "group moved: orders-0: offset 3 at the source, 4 here. The group has moved here."]
    link.run("pause")
    commit(destination, "ahead", "orders", 9)
    martlet(source, *reset, "--to-latest")
    assert [(one["subject"], one["source"], one["copy"]) for one in verify(link, code=1)["differences"]] == [
        ("ahead", 3, 9), ("queue", 10, 0)]
    consumer.close()


@pytest.mark.slow
def test_many_partitions_after_a_failover_and_a_reversal(source, destination):
    # A report lists the promotion points of only 250 partitions.
    create_topic(source, "wide", 260)
    for partition in (0, 259):
        assert not write(source, "wide", ["x" * 300_000] * 5, partition)
    link = Link(destination)
    link.create(source.bootstrap)
    assert assert_equal(link)["compared"]["records"] == 10
    link.run("failover")
    for partition in (258, 259):
        assert not write(destination, "wide", range(9), partition)
    assert_equal(link)
    for partition in (258, 259):
        assert not write(source, "wide", range(2), partition)
    assert [(one["subject"], one["start"], one["end"]) for one in verify(link, code=1)["differences"]] == [
        ("wide-258", 0, 2), ("wide-259", 5, 7)]
    back = Link(source, "back")
    back.create(destination.bootstrap, verb="reverse")
    assert assert_equal(back)["compared"]["records"] == 28
    assert "Verify link back" in link.run("verify", code=1)


@pytest.mark.slow
def test_denied_requests_are_named(tmp_path, new_server):
    old = SecuredCluster(tmp_path / "old", roles=["broker,controller"], cluster_id=OTHER_CLUSTER_ID, **ALONE)
    with contextlib.closing(old):
        old.start()
        allow(old, "app", ResourceType.BROKER, "kafka-cluster", AclOperation.DESCRIBE)
        allow(old, "guest", ResourceType.TOPIC, "orders", AclOperation.DESCRIBE_CONFIGS)
        allow(old, "guest", ResourceType.TOPIC, "orders", AclOperation.DESCRIBE)
        for topic in ("orders", "secret"):
            create_topic(old, topic)
            assert not write(old, topic, range(5))
        new = new_server("new", **NODE | provider(old.authority.folder))
        new.start()
        link = Link(new)
        link.create(old.bootstrap, settings=secured(old, "app"))
        assert "--source-command-config" in link.run("verify", code=1)
        for user in ("app", "guest"):
            settings = [line.replace(jaas_config("app"), jaas_config(user)) for line in old.java_settings]
            (tmp_path / user).write_text("\n".join(settings))
        assert assert_equal(link, "--source-command-config", tmp_path / "app")["compared"]["acls"] == 5
        report = verify(link, "--source-command-config", tmp_path / "guest", code=1)
    assert report["result"] == "incomplete"
    assert sorted((one["kind"], one["subject"]) for one in report["unchecked"]) == [
        ("acl", ""), ("group", ""), ("records", "orders-0"), ("topic", "secret")]
