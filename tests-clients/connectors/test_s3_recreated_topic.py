"""The S3 sink loses no record, stored or new, when its topic is deleted and created again."""

import confluent_kafka
import pytest
from confluent_kafka.admin import NewTopic
from martlet_server import wait_for
from object_store import ObjectStore
from test_s3 import produce, sink


@pytest.fixture(scope="module")
def store():
    store = ObjectStore()
    yield store
    store.close()


def test_a_recreated_topic_neither_commits_early_nor_overwrites(store, worker, server, admin, new_topic):
    def files():
        return sorted(value.decode().split() for value in store.objects(f"topics/{topic}/").values())

    topic = new_topic()
    worker.start(sink(store, topic, **{
        "consumer.override.allow.auto.create.topics": "false", "consumer.override.group.id": topic}))
    produce(server, topic, [1, 2, 3, 4])
    wait_for(lambda: files() == [["1", "2", "3"]], "the first file", 60)
    admin.delete_topics([topic])[topic].result(30)
    admin.create_topics([NewTopic(topic, 1, 1)])[topic].result(30)

    produce(server, topic, [11, 12])
    wait_for(lambda: files() == [["1", "2", "3"], ["4"]], "the unfinished file of the deleted topic", 60)
    produce(server, topic, [13])
    worker.wait_for_trace("s3", "would overwrite")
    assert files() == [["1", "2", "3"], ["4"]]
    group = admin.list_consumer_group_offsets([confluent_kafka.ConsumerGroupTopicPartitions(topic)])[topic].result(30)
    assert [one.offset for one in group.topic_partitions if one.offset > 0] == []
