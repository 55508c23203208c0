"""`connect-mirror-maker` between two nodes, with flows both ways in one file: records, configs, partitions, groups that
move over, and no topic that comes back."""

import subprocess

import confluent_kafka
import pytest
import readers
from confluent_kafka.admin import AdminClient, ConfigResource, NewPartitions, NewTopic
from martlet_server import BINARY, wait_for


@pytest.fixture
def clusters(new_server):
    east, west = new_server("east"), new_server("west")
    east.start()
    west.start()
    return east, west


@pytest.fixture
def mirror(tmp_path, clusters):
    east, west = clusters
    processes = []

    def start(name="mm2", **more):
        properties = {
            "clusters": "east, west", "east.bootstrap.servers": east.bootstrap, "west.bootstrap.servers": west.bootstrap,
            "east->west.enabled": "true", "west->east.enabled": "true", "replication.factor": 1,
            "sync.group.offsets.enabled": "true", "offset.lag.max": 0, "emit.checkpoints.interval.seconds": 1,
            "refresh.topics.interval.seconds": 1, "refresh.groups.interval.seconds": 1,
            "sync.group.offsets.interval.seconds": 1, "sync.topic.configs.interval.seconds": 1, "offset.flush.interval.ms": 500,
        } | {f"{topic}.replication.factor": 1 for topic in (
            "checkpoints.topic", "heartbeats.topic", "offset-syncs.topic", "offset.storage", "status.storage",
            "config.storage")} | more
        file = tmp_path / f"{name}.properties"
        file.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))
        output = tmp_path / f"{name}.out"
        with open(output, "ab") as log:
            processes.append(subprocess.Popen(
                [BINARY, "connect-mirror-maker", file], stdin=subprocess.DEVNULL, stdout=log, stderr=log))
        processes[-1].log = output
        return processes[-1]

    yield start
    for process in processes:
        process.kill()
        process.wait()


def produce(server, topic, *values, **more):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for value in values:
        producer.produce(topic, value, **more)
    assert producer.flush(30) == 0


def topics(server):
    return set(AdminClient({"bootstrap.servers": server.bootstrap}).list_topics(timeout=30).topics)


def values(server, topic, partitions=1):
    return [one.value for one in readers.with_confluent(server.bootstrap, topic, partitions)]


def read(server, topic, group, count):
    """Reads so many records as a member of a group, and commits them."""
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": server.bootstrap, "group.id": group, "auto.offset.reset": "earliest",
        "enable.auto.commit": "false"})
    consumer.subscribe([topic])
    found = []
    while len(found) < count:
        message = consumer.poll(30)
        assert message is not None and message.error() is None, f"{len(found)} of {count} records"
        found.append(message.value())
    last = confluent_kafka.TopicPartition(topic, message.partition(), message.offset() + 1)
    consumer.commit(offsets=[last], asynchronous=False)
    consumer.close()
    return found


def test_a_consumer_moves_over_and_goes_on_where_it_was(clusters, mirror):
    east, west = clusters
    admin = AdminClient({"bootstrap.servers": east.bootstrap})
    admin.create_topics([NewTopic("orders", 1, 1, config={"retention.ms": "86400000"})])["orders"].result()
    numbers = [str(number).encode() for number in range(500)]
    produce(east, "orders", *numbers, key=b"k", headers={"h": b"\x00\xff"})
    assert read(east, "orders", "shop", 200) == numbers[:200]
    process = mirror()

    def tail():
        return process.log.read_text()[-3000:]

    wait_for(lambda: "east.orders" in topics(west), "the mirror's topic", 60)
    wait_for(lambda: values(west, "east.orders") == numbers, f"all records:\n{tail()}", 60)
    record = readers.with_confluent(west.bootstrap, "east.orders", 1)[0]
    assert record.key == b"k"

    def committed():
        consumer = confluent_kafka.Consumer({"bootstrap.servers": west.bootstrap, "group.id": "shop"})
        place = consumer.committed([confluent_kafka.TopicPartition("east.orders", 0)], timeout=30)[0]
        consumer.close()
        return place.offset

    wait_for(lambda: committed() == 200, f"the group's offset:\n{tail()}", 60)
    assert read(west, "east.orders", "shop", 300) == numbers[200:]
    # Written on the other side, and nothing of it comes back.
    produce(west, "refunds", b"one")
    wait_for(lambda: "west.refunds" in topics(east), "the other way", 60)
    wait_for(lambda: values(east, "west.refunds") == [b"one"], "its records", 60)
    # Partitions and configs follow.
    admin.create_partitions([NewPartitions("orders", 3)])["orders"].result()
    other = AdminClient({"bootstrap.servers": west.bootstrap})
    wait_for(lambda: len(other.list_topics("east.orders", 30).topics["east.orders"].partitions) == 3,
             "three partitions", 60)
    resource = ConfigResource("topic", "east.orders")
    found = other.describe_configs([resource])[resource].result()
    assert found["retention.ms"].value == "86400000"
    mirrored = {topic for topic in topics(east) | topics(west) if topic.count("east.") + topic.count("west.") > 1}
    assert all(topic.endswith("heartbeats") for topic in mirrored), mirrored
    process.terminate()
    assert process.wait(60) == 0, tail()


def test_nothing_is_lost_when_the_mirror_is_killed(clusters, mirror):
    east, west = clusters
    count = 0
    process = mirror()
    for _ in range(3):
        produce(east, "numbers", *(str(number).encode() for number in range(count, count + 2000)))
        count += 2000
        wait_for(lambda: "east.numbers" in topics(west) and len(set(values(west, "east.numbers"))) > count - 1900,
                 f"some records:\n{process.log.read_text()[-3000:]}", 120)
        process.kill()
        process.wait()
        process = mirror()
    expected = {str(number).encode() for number in range(count)}
    wait_for(lambda: set(values(west, "east.numbers")) == expected, f"all:\n{process.log.read_text()[-3000:]}", 90)


def test_topics_keep_their_names_with_the_identity_policy(clusters, mirror):
    east, west = clusters
    produce(east, "orders", b"one")
    mirror(**{
        "replication.policy.class": "org.apache.kafka.connect.mirror.IdentityReplicationPolicy",
        "west->east.enabled": "false"})
    wait_for(lambda: "orders" in topics(west) and values(west, "orders") == [b"one"], "the record", 60)


@pytest.mark.slow
def test_a_late_acl_yields_a_compacted_topic_of_offset_syncs(clusters, mirror):
    east, west = clusters
    syncs = "mm2-offset-syncs.west.internal"
    east.stop()
    east.overrides |= {"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
                       "allow.everyone.if.no.acl.found": "true"}
    east.start()
    produce(east, "orders", b"one")
    east.acls("--add --allow-principal User:* --operation All --topic * --cluster")
    denial = f"--deny-principal User:* --operation Create --topic {syncs} --cluster"
    east.acls(f"--add {denial}")
    # The checkpoint connector would create the topic too, and a topic of heartbeats would restart the task.
    disabled = ["west->east", "emit.checkpoints", "sync.group.offsets", "emit.heartbeats"]
    process = mirror(**{f"{key}.enabled": "false" for key in disabled})
    wait_for(lambda: "east.orders" in topics(west) and values(west, "east.orders") == [b"one"], "the record", 60)
    assert syncs not in topics(east)

    east.acls(f"--remove --force {denial}")
    produce(east, "orders", b"two")
    wait_for(lambda: syncs in topics(east), "the topic of offset syncs", 60)
    produce(east, "orders", b"three")
    wait_for(lambda: values(east, syncs), "an offset sync", 60)
    admin, resource = AdminClient({"bootstrap.servers": east.bootstrap}), ConfigResource("topic", syncs)
    assert admin.describe_configs([resource])[resource].result(30)["cleanup.policy"].value == "compact"
    assert "stopping task" not in process.log.read_text()


def test_mistakes_in_the_file(mirror):
    for change, text in [
        ({"clusters": "east"}, "at least two cluster aliases"), ({"west.bootstrap.servers": ""}, "west.bootstrap.servers"),
        ({"east->west.enabled": "false", "west->east.enabled": "false"}, "east->west.enabled"),
    ]:
        process = mirror("bad", **change)
        assert process.wait(30) == 1 and text in process.log.read_text(), process.log.read_text()
