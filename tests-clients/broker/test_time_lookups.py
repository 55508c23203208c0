"""Offsets by time, and reads right after an answer to acks=1, as clients and their test suites expect them."""

import asyncio
import time

import aiokafka
import pytest
from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec
from kafka import KafkaConsumer, KafkaProducer
from kafka import TopicPartition as Partition
from kafka.record import default_records

from martlet_server import wait_for

HOUR = 3_600_000


def now():
    return int(time.time() * 1000)


def largest(admin, topic):
    """The offset of the record with the largest timestamp."""
    partition = TopicPartition(topic, 0)
    return admin.list_offsets({partition: OffsetSpec.max_timestamp()})[partition].result(30).offset


@pytest.fixture
def claims(monkeypatch):
    """Makes kafka-python write another largest timestamp into batch headers: claims(of_the_batch)."""

    def install(claim):
        builder = default_records.DefaultRecordBatchBuilder
        name = next(name for name in ("write_header", "_write_header") if hasattr(builder, name))
        original = getattr(builder, name)

        def write_header(self, *arguments, **keywords):
            self._max_timestamp = claim(self)
            return original(self, *arguments, **keywords)

        monkeypatch.setattr(builder, name, write_header)

    return install


# -1 is what sarama wrote until 2025.
CLAIMS = {
    "nothing": lambda batch: -1,
    "zero": lambda batch: 0,
    "first": lambda batch: batch._first_timestamp,
    "future": lambda batch: now() + 1000 * HOUR,
}


@pytest.mark.parametrize("compression", [None, "gzip", "lz4"])
@pytest.mark.parametrize("claim", CLAIMS)
def test_the_largest_timestamp_is_that_of_the_records(
        server, admin, new_topic, claims, claim, compression):
    topic, start = new_topic(), now() - HOUR
    claims(CLAIMS[claim])
    producer = KafkaProducer(
        bootstrap_servers=server.bootstrap, linger_ms=1000, compression_type=compression)
    for minutes in (0, 20, 10):
        producer.send(topic, b"x", timestamp_ms=start + minutes * 60_000)
    producer.flush()
    consumer, partition = KafkaConsumer(bootstrap_servers=server.bootstrap), Partition(topic, 0)
    for minutes, offset in ((0, 0), (1, 1), (20, 1)):
        found = consumer.offsets_for_times({partition: start + minutes * 60_000})[partition]
        assert found.offset == offset, minutes
    assert consumer.offsets_for_times({partition: start + 21 * 60_000})[partition] is None
    assert largest(admin, topic) == 1
    consumer.close()
    producer.close()


def test_retention_keeps_fresh_records_whose_header_is_silent(new_server, claims):
    server = new_server(**{"log.retention.check.interval.ms": 100})
    server.start()
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    config = {"segment.bytes": "1048576", "retention.ms": str(HOUR)}
    topics = [NewTopic(name, 1, 1, config=config) for name in ("fresh", "old")]
    for created in admin.create_topics(topics).values():
        created.result(30)
    producer = KafkaProducer(bootstrap_servers=server.bootstrap, acks="all")
    for topic in ("fresh", "old"):
        producer.send(topic, b"old", timestamp_ms=now() - 2 * HOUR).get(10)
    claims(CLAIMS["nothing"])
    for topic, age in (("fresh", 0), ("old", 2 * HOUR)):
        for _ in range(4):  # the segment rolls
            producer.send(topic, bytes(400_000), timestamp_ms=now() - age).get(10)
    consumer = KafkaConsumer(bootstrap_servers=server.bootstrap)
    fresh, old = Partition("fresh", 0), Partition("old", 0)
    wait_for(lambda: consumer.beginning_offsets([old])[old] > 0, "deletion of old records")
    # The first record may have gone by itself, before others came.
    assert consumer.beginning_offsets([fresh])[fresh] <= 1
    consumer.close()
    producer.close()
    server.stop()


def test_markers_of_transactions_count(server, admin, new_topic):
    topic = new_topic()
    producer = Producer({"bootstrap.servers": server.bootstrap, "transactional.id": topic})
    producer.init_transactions(30)
    producer.begin_transaction()
    producer.produce(topic, b"x")
    producer.flush()
    between = now() + 1
    wait_for(lambda: now() > between, "later time")
    producer.commit_transaction()
    wait_for(lambda: largest(admin, topic) == 1, "marker")
    consumer = Consumer({"bootstrap.servers": server.bootstrap, "group.id": "unused"})
    assert consumer.offsets_for_times([TopicPartition(topic, 0, between)], 10)[0].offset == 1
    consumer.close()


@pytest.fixture
def lagging(new_server):
    """A server that syncs once a minute while nobody waits."""
    server = new_server(**{"martlet.flush.interval.ms": 60_000})
    server.start()
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    admin.create_topics([NewTopic("t", 1, 1)])["t"].result(30)
    yield server
    server.stop()


def test_what_acks_1_has_acknowledged_is_found_at_once(lagging):
    admin = AdminClient({"bootstrap.servers": lagging.bootstrap})
    consumer, partition = KafkaConsumer(bootstrap_servers=lagging.bootstrap), Partition("t", 0)
    producer = KafkaProducer(
        bootstrap_servers=lagging.bootstrap, acks=1, enable_idempotence=False)
    for number in range(20):
        sent = now()
        producer.send("t", b"x", timestamp_ms=sent).get(10)
        if number % 4 == 0:
            assert consumer.offsets_for_times({partition: sent})[partition].offset == number
        elif number % 4 == 1:
            assert consumer.end_offsets([partition])[partition] == number + 1
        elif number % 4 == 2:
            assert largest(admin, "t") <= number
        else:
            everything = TopicPartition("t", 0, -1)
            deleted = admin.delete_records([everything])[everything].result(30)
            assert deleted.low_watermark == number + 1
            assert consumer.beginning_offsets([partition])[partition] == number + 1
    consumer.close()
    producer.close()


def test_a_fetch_tells_the_high_watermark_of_all_that_was_sent(lagging):
    """As aiokafka's own tests have it, whose producer has acks=1."""

    async def run():
        producer = aiokafka.AIOKafkaProducer(bootstrap_servers=lagging.bootstrap)
        consumer = aiokafka.AIOKafkaConsumer("t", bootstrap_servers=lagging.bootstrap,
                                             auto_offset_reset="earliest")
        await producer.start()
        await consumer.start()
        try:
            for number in range(1, 11):
                partition = aiokafka.TopicPartition("t", 0)
                for _ in range(10):
                    await producer.send_and_wait("t", b"x", partition=0)
                await consumer.seek_to_beginning(partition)
                assert (await consumer.getone()).offset == 0
                assert consumer.highwater(partition) == 10 * number
        finally:
            await consumer.stop()
            await producer.stop()

    asyncio.run(run())
