"""Share groups and their extensions with unmodified Java and librdkafka consumers."""

import time
from collections.abc import Callable, Iterator

import pytest
from cluster import Cluster
from confluent_kafka import AcknowledgeType, Consumer, Message, Producer, ShareConsumer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic
from java_programs import Java
from martlet_server import Server, wait_for

# Members receive their assignments soon, and no lock expires on a slow machine.
SETTINGS = {
    "offsets.topic.num.partitions": 1, "share.coordinator.state.topic.num.partitions": 1,
    "group.share.min.heartbeat.interval.ms": 100, "group.share.heartbeat.interval.ms": 100,
    "group.share.assignment.interval.ms": 0, "group.share.record.lock.duration.ms": 600_000,
    "group.share.max.record.lock.duration.ms": 600_000,
}  # fmt: skip
DEAD_LETTERS = {"errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true"}
ACCEPTS_DEAD_LETTERS = {"errors.deadletterqueue.group.enable": "true"}


@pytest.fixture
def node(new_server: Callable[..., Server]) -> Server:
    server = new_server(**SETTINGS)
    server.start()
    return server


def create(node: Server | Cluster, configs: dict[str, object], *topics: NewTopic) -> None:
    """Creates the topics, by default `jobs` and `dlq.jobs`, and configures the group `workers`."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    entries = [
        ConfigEntry(key, str(value), incremental_operation=AlterConfigOpType.SET)
        for key, value in (configs | {"share.auto.offset.reset": "earliest"}).items()
    ]
    # A broker that knows the topics also knows the configs, which precede them in the metadata log.
    group = ConfigResource("group", "workers", incremental_configs=entries)
    for future in admin.incremental_alter_configs([group]).values():
        future.result(60)
    wanted = list(topics) or [NewTopic("jobs", 1, 1), NewTopic("dlq.jobs", 1, 1, config=ACCEPTS_DEAD_LETTERS)]
    for future in admin.create_topics(wanted).values():
        future.result(60)


def produce(node: Server | Cluster, records: list[dict], **settings: object) -> None:
    errors = []
    producer = Producer({"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "linger.ms": 50} | settings)
    for record in records:
        producer.produce("jobs", on_delivery=lambda error, _: errors.append(error), **record)
    assert producer.flush(60) == 0 and not any(errors), errors


def share_consumer(node: Server | Cluster, mode: str = "explicit") -> ShareConsumer:
    settings = {"group.id": "workers", "share.acknowledgement.mode": mode, "fetch.wait.max.ms": 50}
    consumer = ShareConsumer({"bootstrap.servers": node.bootstrap} | settings)
    consumer.subscribe(["jobs"])
    return consumer


def polls(consumers: list[ShareConsumer], is_done: Callable[[], bool]) -> Iterator[tuple[ShareConsumer, list[Message]]]:
    """Polls the consumers in turn, and commits what the caller has acknowledged."""
    deadline = time.monotonic() + 120
    while not is_done():
        assert time.monotonic() < deadline, "the records did not arrive"
        for consumer in consumers:
            messages = list(consumer.poll(0.05))
            assert not any(message.error() for message in messages)
            yield consumer, messages
            assert not any(consumer.commit_sync(60).values())
    for consumer in consumers:
        consumer.close()


def dead_letters(node: Server | Cluster, count: int) -> list[tuple[bytes, bytes]]:
    """Returns the value and the delivery count of the first `count` dead letters."""
    consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": "reader", "enable.auto.commit": False})
    consumer.assign([TopicPartition("dlq.jobs", 0, 0)])
    letters: list[Message] = []
    wait_for(lambda: letters.extend(consumer.consume(count, 0.05)) or len(letters) >= count, "dead letters", 60)
    consumer.close()
    return [(letter.value(), dict(letter.headers())["__dlq.errors.delivery.count"]) for letter in letters]


@pytest.mark.parametrize("mode, order", [("batch_optimized", "key"), ("record_limit", "none")])
def test_java_accepts_releases_rejects_and_renews(node: Server, java: Java, mode: str, order: str) -> None:
    create(node, DEAD_LETTERS | {"martlet.share.order": order})
    kinds = ["ACCEPT", "RELEASE", "REJECT", "RENEW"] * 10
    # The batch is large enough to be sent in rebuilt parts.
    values = [f"{kind} {'x' * 1000}" for kind in kinds]
    produce(node, [{"key": str(index % 3), "value": value} for index, value in enumerate(values)])
    lines = [line.split() for line in java("ShareRecords", node.bootstrap, "workers", "jobs", mode, 40).splitlines()]
    histories = {"RELEASE": ["1 release", "2 accept"], "RENEW": ["1 renew", "1 accept"]}
    for offset, kind in enumerate(kinds):
        history = [f"{count} {verdict.lower()}" for seen, count, verdict in lines if seen == str(offset)]
        assert history == histories.get(kind, [f"1 {kind.lower()}"]), offset
    assert dead_letters(node, 10) == [(values[2].encode(), b"1")] * 10


def test_librdkafka_consumers_share_a_partition(node: Server) -> None:
    create(node, {})
    produce(node, [{"value": str(index)} for index in range(3000)], **{"batch.num.messages": 100})
    seen: list[int] = []
    for _, messages in polls([share_consumer(node, "implicit") for _ in range(6)], lambda: len(seen) >= 3000):
        seen.extend(int(message.value()) for message in messages)
    assert sorted(seen) == list(range(3000))


def test_backoff_precedes_each_retry_and_the_dead_letter(node: Server) -> None:
    create(node, DEAD_LETTERS | {"martlet.share.retry.backoff.ms": 150, "share.delivery.count.limit": 3})
    produce(node, [{"value": "poison"}])
    times: list[float] = []
    for consumer, messages in polls([share_consumer(node)], lambda: len(times) == 3):
        for message in messages:
            times.append(time.monotonic())
            assert message.delivery_count() == len(times)
            consumer.acknowledge(message, AcknowledgeType.RELEASE)
    assert times[1] - times[0] >= 0.15 and times[2] - times[1] >= 0.3
    assert dead_letters(node, 1) == [(b"poison", b"3")]


def test_keys_are_processed_in_order_despite_releases(node: Server) -> None:
    create(node, {"martlet.share.order": "key"})
    records = [{"key": str(index % 20), "value": f"{index:0500}"} for index in range(200)]
    produce(node, records, **{"compression.type": "lz4"})
    accepted: list[int] = []
    for consumer, messages in polls([share_consumer(node) for _ in range(2)], lambda: len(accepted) == 200):
        indices = [int(message.value()) for message in messages]
        assert all(index < 20 or index - 20 in accepted for index in indices)
        for index, message in zip(indices, messages, strict=True):
            fails = index % 7 == 0 and message.delivery_count() == 1
            consumer.acknowledge(message, AcknowledgeType.RELEASE if fails else AcknowledgeType.ACCEPT)
            accepted.extend([] if fails else [index])
    assert sorted(accepted) == list(range(200))


def test_records_wait_for_the_fixed_delay_and_their_header(node: Server) -> None:
    create(node, {"martlet.share.delay.ms": 500, "martlet.share.delay.max.ms": 86_400_000})
    now = int(time.time() * 1000)
    due = {"tomorrow": now + 86_400_000, "soon": now + 1000, "unreadable": "?"}
    headers = {name: {"martlet.deliver.at": str(at)} for name, at in due.items()}
    produce(node, [{"value": name, "timestamp": now, "headers": headers[name]} for name in due])
    waited: dict[bytes, float] = {}
    for _, messages in polls([share_consumer(node, "implicit")], lambda: len(waited) >= 2):
        waited.update({message.value(): time.time() * 1000 - now for message in messages})
    assert set(waited) == {b"soon", b"unreadable"}
    assert waited[b"unreadable"] >= 500 and waited[b"soon"] >= 1000


def test_dead_letters_reach_another_broker(new_cluster: Callable[..., Cluster]) -> None:
    cluster = new_cluster(3, **SETTINGS)
    cluster.start(seconds=90)
    jobs = NewTopic("jobs", 1, replica_assignment=[[1, 2, 3]])
    letters = NewTopic("dlq.jobs", 1, replica_assignment=[[2, 3, 1]], config=ACCEPTS_DEAD_LETTERS)
    create(cluster, DEAD_LETTERS, jobs, letters)
    produce(cluster, [{"value": "poison"}])
    rejected: list[Message] = []
    for consumer, messages in polls([share_consumer(cluster)], lambda: bool(rejected)):
        for message in messages:
            consumer.acknowledge(message, AcknowledgeType.REJECT)
            rejected.append(message)
    assert dead_letters(cluster, 1) == [(b"poison", b"1")]
