"""The sources and sinks for JMS against a real ActiveMQ, with the configs that people have for Confluent's."""

import collections
import json

import confluent_kafka
import pytest
import readers
from activemq_server import PASSWORD, USER, ActiveMQ, Stomp
from martlet_server import wait_for

COUNT = 10_000


@pytest.fixture(scope="module")
def activemq(tmp_path_factory):
    server = ActiveMQ(tmp_path_factory.mktemp("activemq") / "shared").start()
    yield server
    server.kill()


@pytest.fixture
def worker_properties():
    return {"value.converter.schemas.enable": "false"}


def source(activemq, queue, topic, **more):
    return {
        "name": "from-jms", "connector.class": "io.confluent.connect.activemq.ActiveMQSourceConnector",
        "kafka.topic": topic, "activemq.url": f"tcp://127.0.0.1:{activemq.port}", "activemq.username": USER,
        "activemq.password": PASSWORD, "jms.destination.name": queue, "jms.destination.type": "queue",
        "confluent.license": "", "confluent.topic.bootstrap.servers": "localhost:9092",
    } | {name.replace("_", "."): value for name, value in more.items()}


def sink(activemq, topic, queue, **more):
    # Each has its own name: a worker that was killed is a member of the sink's group until its session ends.
    return {
        "name": f"to-{queue}", "connector.class": "io.confluent.connect.jms.ActiveMqSinkConnector", "topics": topic,
        "activemq.url": f"tcp://127.0.0.1:{activemq.port}", "activemq.username": USER, "activemq.password": PASSWORD,
        "jms.destination.name": queue, "jms.destination.type": "queue", "confluent.topic.replication.factor": "1",
        "value.converter": "org.apache.kafka.connect.storage.StringConverter",
    } | {name.replace("_", "."): value for name, value in more.items()}


def values(server, topic, least=1):
    """All that the topic has once there are so many records."""
    wait_for(lambda: size(server, topic) >= least, f"{least} records in {topic}")
    return [json.loads(record.value) for record in readers.with_confluent(server.bootstrap, topic, 1)]


def size(server, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": "size"})
    try:
        return consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), timeout=20)[1]
    finally:
        consumer.close()


def is_empty(activemq, queue):
    """A message that is sent now is the first that anybody gets."""
    client = Stomp(activemq.port)
    client.send(queue, "last")
    (_, body), = client.receive(queue, 1)
    client.close()
    return body == b"last"


def test_messages_become_records(activemq, worker, server, new_topic):
    topic = new_topic()
    client = Stomp(activemq.port)
    client.send("/queue/orders", "hä\nllo", b"\x00\xff", correlation_id="c1", color="red")
    worker.start(source(activemq, "orders", topic))
    text, data = values(server, topic, 2)
    assert text["messageType"] == "text" and text["text"] == "hä\nllo" and text["bytes"] is None
    assert data["messageType"] == "bytes" and data["bytes"] == "AP8=" and data["text"] is None
    assert text["destination"] == {"destinationType": "queue", "name": "orders"}
    assert text["correlationID"] == "c1" and text["deliveryMode"] == 2 and not text["redelivered"]
    assert text["properties"]["color"]["string"] == "red"
    worker.stop()
    assert is_empty(activemq, "/queue/orders")


def test_nothing_is_lost_when_the_worker_is_killed(activemq, worker, server, new_topic):
    topic = new_topic()
    Stomp(activemq.port).send("/queue/numbers", *map(str, range(COUNT)))
    config = source(activemq, "numbers", topic, max_pending_messages="1000")
    for least in [1, COUNT // 2]:
        # Only full batches are sent: the last messages are not in Kafka, however late the kill comes.
        worker.start(config | {"producer.override.linger.ms": "600000"})
        wait_for(lambda least=least: size(server, topic) > least, f"some records:\n{worker.tail()}", 60)
        worker.kill()
    assert not all_numbers(server, topic), "the worker was killed too late"
    worker.start(config)
    seen = wait_for(lambda: all_numbers(server, topic), f"each of the numbers:\n{worker.tail()}", 60)
    worker.stop()
    assert is_empty(activemq, "/queue/numbers")
    doubles = seen.total() - COUNT
    print(f"{doubles} of {COUNT} messages came twice")
    # Each time at most what the server had sent without an acknowledgement.
    assert doubles <= 2 * 1000


def all_numbers(server, topic):
    """How often each has come; None while one is missing."""
    seen = collections.Counter(int(value["text"]) for value in values(server, topic))
    return seen if len(seen) == COUNT else None


def test_messages_that_are_left_out_do_not_block_others(activemq, worker, server, new_topic):
    topic = new_topic()
    Stomp(activemq.port).send("/queue/ages", "unknown", "42")
    cast = {
        "transforms": "cast", "transforms.cast.type": "org.apache.kafka.connect.transforms.Cast$Value",
        "transforms.cast.spec": "text:int32", "errors.tolerance": "all"}
    worker.start(source(activemq, "ages", topic, max_pending_messages="1", **cast))
    assert [value["text"] for value in values(server, topic)] == [42]


def test_durable_subscription_with_selector(activemq, worker, server, new_topic):
    topic = new_topic()
    config = source(
        activemq, "news", topic, jms_destination_type="topic", jms_subscription_durable="true",
        jms_subscription_name="archive", jms_message_selector="color = 'red'")
    worker.start(config)
    client = Stomp(activemq.port)

    def arrives():
        client.send("/topic/news", "first", color="red")
        return size(server, topic)

    wait_for(arrives, f"first record:\n{worker.tail()}")
    worker.stop()
    client.send("/topic/news", "not this", color="blue")
    client.send("/topic/news", "while away", color="red")
    worker.start(config)
    wait_for(lambda: values(server, topic)[-1]["text"] == "while away", "message from before")
    assert {value["text"] for value in values(server, topic)} == {"first", "while away"}


@pytest.mark.activemq
def test_task_outlives_its_server(tmp_path, worker, server, new_topic):
    activemq = ActiveMQ(tmp_path / "activemq").start()
    topic, other = new_topic(), new_topic()
    try:
        quick = {"errors.retry.delay.max.ms": "500"}
        worker.start(source(activemq, "q", topic, **quick), sink(activemq, other, "answers", **quick))
        Stomp(activemq.port).send("/queue/q", "before")
        assert values(server, topic, 1)[0]["text"] == "before"
        activemq.kill()
        produce(server, other, "sent meanwhile")
        wait_for(lambda: "retriable error" in worker.tail(), "retry")
        activemq.start()
        client = Stomp(activemq.port)
        client.send("/queue/q", "after")
        wait_for(lambda: size(server, topic) > 1, f"second record:\n{worker.tail()}")
        assert [body for _, body in client.receive("/queue/answers", 1)] == [b"sent meanwhile"]
        assert worker.states("from-jms") == worker.states("to-answers") == ["RUNNING", "RUNNING"]
    finally:
        activemq.kill()


def test_mistakes_name_the_key(activemq, worker, server):
    openwire = source(activemq, "q", "t", activemq_url=f"tcp://127.0.0.1:{activemq.openwire}")
    password = source(activemq, "q", "t", activemq_password="wrong") | {"name": "password"}
    amqp = source(activemq, "q", "t", activemq_url=f"amqp://127.0.0.1:{activemq.openwire}") | {"name": "amqp"}
    worker.start(openwire, password, amqp)
    mistakes = {
        "from-jms": ["activemq.url", "61613"], "password": ["activemq.username", USER],
        "amqp": ["activemq.url", str(activemq.openwire), "protocol OpenWire", "5672"]}
    for name, texts in mistakes.items():
        worker.wait_for_trace(name, *texts)
        # A wrong password is retried for a minute.
        assert name == "password" or worker.states(name) == ["RUNNING", "FAILED"]
    tibco = {
        "connector.class": "io.confluent.connect.jms.JmsSourceConnector", "kafka.topic": "t",
        "java.naming.provider.url": "tibjmsnaming://host:7222", "jms.destination.name": "q",
        "java.naming.factory.initial": "com.tibco.tibjms.naming.TibjmsInitialContextFactory"}
    message = worker.call("POST", "/connectors", {"name": "tibco", "config": tibco}, 400)["message"]
    assert "TibjmsInitialContextFactory" in message and "org.apache.activemq" in message


# Sinks

def produce(server, topic, *texts, **more):
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for text in texts:
        producer.produce(topic, text, **more)
    assert producer.flush(30) == 0


def test_records_become_messages(activemq, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, "hä: llo", key='{"schema":{"type":"string"},"payload":"k"}', headers={"color": "red"})
    forward = {f"jms.forward.kafka.{what}": "true" for what in ["key", "metadata", "headers"]}
    as_bytes = {
        "name": "bytes", "jms.message.format": "bytes", "jms.destination.name": "bytes",
        "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"}
    worker.start(sink(activemq, topic, "texts", **forward), sink(activemq, topic, "texts") | as_bytes)
    client = Stomp(activemq.port)
    (headers, body), = client.receive("/queue/texts", 1)
    assert body.decode() == "hä: llo" and "content-length" not in headers and headers["persistent"] == "true"
    assert headers["correlation-id"] == "k" and headers["color"] == "red"
    assert (headers["KAFKA_TOPIC"], headers["KAFKA_PARTITION"], headers["KAFKA_OFFSET"]) == (topic, "0", "0")
    (headers, body), = Stomp(activemq.port).receive("/queue/bytes", 1)
    assert body.decode() == "hä: llo" and headers["content-length"] == "8"
    committed = {"offsets": [{"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": {"kafka_offset": 1}}]}
    wait_for(lambda: worker.get("/connectors/to-texts/offsets") == committed, "offset of the sink")


def test_records_that_are_no_texts_go_to_the_dead_letters(activemq, worker, server, new_topic):
    topic, letters = new_topic(), new_topic()
    produce(server, topic, b"a\0b", b"good")
    worker.start(sink(
        activemq, topic, "clean", errors_tolerance="all", errors_deadletterqueue_topic_name=letters,
        errors_deadletterqueue_context_headers_enable="true"))
    wait_for(lambda: size(server, letters), f"dead letter:\n{worker.tail()}")
    assert [body for _, body in Stomp(activemq.port).receive("/queue/clean", 1)] == [b"good"]
    letter, = readers.with_confluent(server.bootstrap, letters, 1)
    assert letter.value == b"a\0b"
    assert b"jms.message.format=bytes" in dict(letter.headers)["__connect.errors.exception.message"]
