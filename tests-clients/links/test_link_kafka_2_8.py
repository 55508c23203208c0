"""Links from Apache Kafka 2.8 with ZooKeeper (KAFKA_2_8_HOME)."""

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource

import readers
import wire
from linking import ALONE, Link, batches, client, create_topic, read, set_aside, write
from martlet_server import wait_for
from zookeeper_kafka import START, ZooKeeperKafka, needs_kafka_2_8

pytestmark = [pytest.mark.slow, needs_kafka_2_8]

# The legacy formats have no producer IDs.
PLAIN = {"enable.idempotence": False}
SINGLE = PLAIN | {"batch.num.messages": 1, "linger.ms": 0}
FORMAT = "message.format.version"
# The values of FORMAT for the formats 0, 1 and 2.
VERSIONS = ["0.9.0", "0.10.2", "2.7"]
COMPACTED = {"cleanup.policy": "compact", "segment.bytes": 2000, "min.cleanable.dirty.ratio": 0}


@pytest.fixture
def new(new_server):
    node = new_server(**ALONE)
    node.start()
    return node


def named(prefix, numbers):
    return [f"{prefix}{number}" for number in numbers]


def records(cluster, topic):
    return readers.with_confluent(cluster.bootstrap, topic, 1, log_level=0)


def set_format(old, topic, magic):
    """Returns once the source writes that format."""
    entry = ConfigEntry(FORMAT, VERSIONS[magic], incremental_operation=AlterConfigOpType.SET)
    resource = ConfigResource("topic", topic, incremental_configs=[entry])
    admin = AdminClient(client(old))
    admin.incremental_alter_configs([resource])[resource].result(60)

    def is_applied():
        assert not write(old, topic, ["probe"], settings=SINGLE)
        return batches(old.node(1), f"{topic}-0")[-1][16] == magic

    wait_for(is_applied, f"format {magic}", 60)


def write_keyed(cluster, topic, pairs):
    producer = confluent_kafka.Producer(client(cluster) | {"batch.num.messages": 5})
    for key, value in pairs:
        producer.produce(topic, value, key, partition=0)
    assert producer.flush(120) == 0


def compact(old, topic, offset):
    """Replaces the key `a` until the cleaner has removed the record at an offset."""

    def is_removed():
        write_keyed(old, topic, [("a", "filler".ljust(100))] * 30)
        return offset not in [one.offset for one in records(old, topic)]

    wait_for(is_removed, "compaction", START, 0.5)


def consume(cluster, topic, count):
    consumer = confluent_kafka.Consumer(client(cluster) | {
        "group.id": "shop", "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])
    messages = [consumer.poll(120) for _ in range(count)]
    consumer.commit(asynchronous=False)
    consumer.close()
    return [message.value().decode() for message in messages]


def test_a_migration_keeps_records_transactions_and_groups(tmp_path, new):
    with ZooKeeperKafka(tmp_path / "kafka") as old:
        create_topic(old, "formats", config={FORMAT: VERSIONS[0]})
        create_topic(old, "keyed", config=COMPACTED)
        create_topic(old, "orders")
        link = Link(new)
        link.create(old.bootstrap)
        for magic in range(3):
            set_format(old, "formats", magic)
            for codec in ("none", "gzip", "snappy", "lz4"):
                assert not write(old, "formats", named(codec * 9, range(20)), 0, PLAIN | {"compression.type": codec})
            new.kill()
            new.start()
        write_keyed(old, "keyed", [("a", "first"), ("b", "kept"), ("c", "deleted"), ("c", None)])
        compact(old, "keyed", 0)
        producer = confluent_kafka.Producer(client(old) | {"transactional.id": "payments"})
        producer.init_transactions(120)
        for outcome in ("committed", "aborted", "committed"):
            producer.begin_transaction()
            for value in named(outcome, range(10)):
                producer.produce("orders", value)
            assert producer.flush(120) == 0
            (producer.commit_transaction if outcome == "committed" else producer.abort_transaction)(120)
        committed = named("committed", range(10)) * 2
        assert consume(old, "orders", 7) == committed[:7]
        link.run("promote")
        wait_for(lambda: {batch[16] for batch in batches(new, "formats-0")} == {0, 1, 2}, "all formats")
        for topic in ("formats", "orders"):
            assert records(new, topic) == records(old, topic)
        latest = [{one.key: one[:2] + one[4:5] for one in records(side, "keyed")} for side in (old, new)]
        assert latest[0] == latest[1] and latest[1][b"b"][2] == b"kept" and latest[1][b"c"][2] is None
    assert not write(new, "orders", ["moved"])
    assert consume(new, "orders", 14) == [*committed[7:], "moved"]


@pytest.mark.parametrize(("protocol", "cause"), [("2.7", "diverged"), ("2.8", "recreated")])
def test_a_recreated_topic_is_not_joined_to_its_copy(tmp_path, new, protocol, cause):
    """Topics have IDs from protocol 2.8 on."""
    with ZooKeeperKafka(tmp_path / "kafka", inter_broker_protocol_version=protocol) as old:
        create_topic(old, "orders")
        assert not write(old, "orders", named("old", range(10)), settings=SINGLE)
        link = Link(new)
        link.create(old.bootstrap)
        link.reach("orders", [10])
        new.stop()
        admin = AdminClient(client(old))
        admin.delete_topics(["orders"])["orders"].result(120)

        def is_created():
            try:
                create_topic(old, "orders")
            except confluent_kafka.KafkaException as error:
                assert error.args[0].code() == confluent_kafka.KafkaError.TOPIC_ALREADY_EXISTS
                return False
            return True

        wait_for(is_created, "new topic", 120, 0.2)
        assert not write(old, "orders", named("new", range(15)), settings=SINGLE)
        new.start()
        link.finding(cause, "orders")
        link.run("promote", code=1)
        assert read(new, "orders") == named("old", range(10))


def test_compaction_of_the_last_copied_records_is_no_divergence(tmp_path, new):
    with ZooKeeperKafka(tmp_path / "kafka", inter_broker_protocol_version="2.7") as old:
        create_topic(old, "keyed", config=COMPACTED)
        write_keyed(old, "keyed", [("b", "kept")] + [("a", value) for value in named("old", range(39))])
        link = Link(new)
        link.create(old.bootstrap)
        link.reach("keyed", [40])
        new.stop()
        compact(old, "keyed", 39)
        new.start()
        link.run("promote")
        latest = [{one.key: one for one in records(side, "keyed")} for side in (old, new)]
        assert latest[0] == latest[1] and set(latest[1]) == {b"a", b"b"}


def test_an_unclean_election_without_leader_epochs_stops_the_copy(tmp_path, new):
    with ZooKeeperKafka(tmp_path / "kafka", 2, unclean_leader_election_enable="true") as old:
        create_topic(old, "orders", config={FORMAT: VERSIONS[1]})
        shared, lost, later = named("shared", range(10)), named("lost", range(10)), named("later", range(30))

        def state(node):
            return wire.metadata(node.port)[1].get(("orders", 0), (-1, [], []))

        wait_for(lambda: len(state(old.node(1))[2]) == 2, "replicas in sync", START)
        assert not write(old, "orders", shared, settings=SINGLE)
        link = Link(new)
        link.create(old.bootstrap, settings={"groups": ""})
        first, second = old.nodes
        second.stop(START)
        assert not write(old, "orders", lost, settings=SINGLE)
        link.reach("orders", [20])
        link.run("pause")
        first.stop(START)
        second.start(START)
        wait_for(lambda: state(second)[0] == second.number, "unclean election", START)
        assert not write(old, "orders", later, settings=SINGLE)
        link.run("resume")
        link.finding("diverged", "another record at offset 10")
        assert read(new, "orders") == shared + lost
        link.run("truncate", "--topics", "orders")
        link.run("promote")
        assert read(new, "orders") == shared + later
        assert set_aside(new, "orders-0") == dict(enumerate(shared + lost))


def test_a_topic_that_returns_to_a_legacy_format_is_copied(tmp_path, new):
    with ZooKeeperKafka(tmp_path / "kafka") as old:
        create_topic(old, "orders")
        assert not write(old, "orders", range(100), settings=PLAIN)
        set_format(old, "orders", 1)
        link = Link(new)
        link.create(old.bootstrap)
        for magic in (1, 1, 2):
            set_format(old, "orders", magic)
            assert not write(old, "orders", range(10), settings=SINGLE)
            link.reach("orders", [len(records(old, "orders"))])
            new.stop()
            new.start()
        link.run("promote")
        assert records(new, "orders") == records(old, "orders")
