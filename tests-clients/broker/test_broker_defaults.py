"""With a dedicated controller, each topic default is read in the same role as in Apache Kafka."""

from confluent_kafka.admin import AdminClient, NewTopic

import wire
from martlet_server import wait_for

BOTH = {"num.partitions": 5, "default.replication.factor": 2}
OFFSETS = {"offsets.topic.num.partitions": 2, "offsets.topic.replication.factor": 1}


def replica_counts(node, topic):
    wait_for(lambda: wire.metadata(node.port, topics=[topic])[1], topic)
    return [len(replicas) for _, replicas, _ in wire.metadata(node.port, topics=[topic])[1].values()]


def auto_create(node, topic):
    body = b"\0\0\0\1" + len(topic).to_bytes(2, "big") + topic.encode() + b"\1"
    with wire.connect(node.port, 30) as connection:
        connection.sendall(wire.request(3, 5, 1, body))
        wire.read_frame(connection)
    return replica_counts(node, topic)


def test_auto_created_topics_use_the_defaults_that_the_broker_sets(new_cluster):
    cluster = new_cluster(roles=["controller", "broker", "broker"])
    controller, first, second = cluster.nodes
    controller.write_config({"num.partitions": 3, "default.replication.factor": 1})
    first.write_config(BOTH | OFFSETS)
    second.write_config({"default.replication.factor": 2})
    cluster.start()
    assert auto_create(first, "__consumer_offsets") == [1, 1]
    assert auto_create(first, "both") == [2] * 5
    assert auto_create(second, "factor") == [2] * 3
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([NewTopic("requested")])["requested"].result(30)
    assert replica_counts(first, "requested") == [1] * 3
    # The controller considers adding replicas after each of these changes.
    assert replica_counts(first, "__consumer_offsets") == [1, 1]
