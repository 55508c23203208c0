"""The sources and sinks for JMS over AMQP 1.0, against a real RabbitMQ and a server of Qpid Proton."""

import proton
import pytest
import qpid
import readers
from martlet_server import wait_for
from rabbitmq_server import RabbitMQ
from test_jms import COUNT, all_numbers, produce, size, values
from test_jms import sink as stomp_sink
from test_jms import source as stomp_source


@pytest.fixture(scope="module")
def rabbitmq(tmp_path_factory):
    server = RabbitMQ(tmp_path_factory.mktemp("rabbitmq") / "shared").start()
    yield server
    server.stop()


@pytest.fixture
def broker():
    server = qpid.Server()
    yield server
    server.stop()


@pytest.fixture
def worker_properties():
    return {"value.converter.schemas.enable": "false"}


def source(server, queue, topic, **more):
    return stomp_source(server, queue, topic, activemq_url=f"amqp://127.0.0.1:{server.port}") | {
        name.replace("_", "."): value for name, value in more.items()}


def sink(server, topic, queue, **more):
    # The tests over STOMP may share the node, and the name is that of the sink's group.
    return stomp_sink(server, topic, queue, name=f"amqp-{queue}", activemq_url=f"amqp://127.0.0.1:{server.port}") | {
        name.replace("_", "."): value for name, value in more.items()}


# The test's own server asks nobody who he is.
NOBODY = {"activemq_username": "", "activemq_password": ""}


def map_message():
    """As Java's clients send one."""
    return proton.Message(
        id="ID:1", durable=True, subject="kind", correlation_id="c1", reply_to="answers",
        body={"price": 0.5, "name": "hä", "count": proton.int32(3)},
        properties={"red": True, "size": proton.short(7), "note": "n"},
        annotations={proton.symbol("x-opt-jms-msg-type"): proton.byte(2)})


def test_messages_become_records(rabbitmq, worker, server, new_topic):
    topic = new_topic()
    long = "x" * 900_000
    orders = rabbitmq.new_queue("orders")
    rabbitmq.client().send(orders, "hä\nllo", b"\x00\xff", map_message(), long)
    worker.start(source(rabbitmq, "orders", topic))
    text, data, entries, last = values(server, topic, 4)
    assert text["messageType"] == "text" and text["text"] == "hä\nllo" and text["bytes"] is None
    assert data["messageType"] == "bytes" and data["bytes"] == "AP8=" and data["text"] is None
    assert text["destination"] == {"destinationType": "queue", "name": "orders"} and text["deliveryMode"] == 2
    assert entries["messageType"] == "map" and entries["messageID"] == "ID:1" and entries["type"] == "kind"
    found = {name: (entry["propertyType"], entry[entry["propertyType"]]) for name, entry in entries["map"].items()}
    assert found == {"price": ("double", 0.5), "name": ("string", "hä"), "count": ("integer", 3)}
    properties = {name: entry[entry["propertyType"]] for name, entry in entries["properties"].items()}
    assert properties == {"red": True, "size": 7, "note": "n"} and entries["correlationID"] == "c1"
    assert entries["replyTo"] == {"destinationType": "queue", "name": "answers"}
    assert last["text"] == long
    worker.stop()
    assert is_empty(rabbitmq, orders)


def is_empty(rabbitmq, queue):
    """A message that is sent now is the first that anybody gets."""
    client = rabbitmq.client()
    client.send(queue, "last")
    message, = client.receive(queue, 1)
    client.close()
    return message.body == "last"


@pytest.mark.slow
@pytest.mark.soak_only
def test_nothing_is_lost_when_worker_and_server_are_killed(rabbitmq, worker, server, new_topic):
    topic = new_topic()
    numbers = rabbitmq.new_queue("numbers")
    rabbitmq.client().send_all(numbers, map(str, range(COUNT)))
    config = source(rabbitmq, "numbers", topic, max_pending_messages="1000", errors_retry_delay_max_ms="500")
    worker.start(config)
    wait_for(lambda: size(server, topic), f"some records:\n{worker.tail()}", 60)
    worker.kill()
    assert size(server, topic) < COUNT, "the worker was killed too late"
    worker.start(config)
    wait_for(lambda: size(server, topic) > COUNT // 2, f"half of the records:\n{worker.tail()}", 60)
    rabbitmq.kill()
    assert size(server, topic) < COUNT, "the server was killed too late"
    rabbitmq.start()
    seen = wait_for(lambda: all_numbers(server, topic), "each of the numbers", 60)
    assert worker.states("from-jms") == ["RUNNING", "RUNNING"]
    worker.stop()
    assert is_empty(rabbitmq, numbers)
    # What the server had sent, and what it had not yet written of the answers.
    print(f"{seen.total() - COUNT} of {COUNT} messages came twice")


def test_records_become_messages(rabbitmq, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, "hä: llo", key='{"schema":{"type":"string"},"payload":"k"}', headers={"color": "red"})
    produce(server, topic, "y" * 900_000)
    texts, data = rabbitmq.new_queue("texts"), rabbitmq.new_queue("bytes")
    forward = {f"jms.forward.kafka.{what}": "true" for what in ["key", "metadata", "headers"]}
    as_bytes = {
        "name": "amqp-bytes", "jms.message.format": "bytes", "jms.destination.name": "bytes",
        "value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"}
    worker.start(sink(rabbitmq, topic, "texts", **forward), sink(rabbitmq, topic, "texts") | as_bytes)
    client = rabbitmq.client()
    first, second = client.receive(texts, 2)
    assert first.body == "hä: llo" and first.durable and first.correlation_id == "k" and first.id == f"ID:{topic}-0-0"
    assert first.properties == {"KAFKA_TOPIC": topic, "KAFKA_PARTITION": 0, "KAFKA_OFFSET": 0, "color": "red"}
    assert first.annotations["x-opt-jms-msg-type"] == 5 and second.body == "y" * 900_000
    assert client.receive(data, 1)[0].body == "hä: llo".encode()
    committed = {"offsets": [{"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": {"kafka_offset": 2}}]}
    wait_for(lambda: worker.get("/connectors/amqp-texts/offsets") == committed, "offset of the sink", 90)


def test_durable_subscription_with_selector(broker, worker, server, new_topic):
    topic = new_topic()
    config = source(
        broker, "news", topic, jms_destination_type="topic", jms_subscription_durable="true",
        jms_subscription_name="archive", jms_message_selector="color = 'red'", **NOBODY)
    worker.start(config)
    wait_for(lambda: broker.subscriptions, f"subscription:\n{worker.tail()}")
    client = qpid.Client(broker.port)

    def send(text, color):
        client.send("topic://news", proton.Message(body=text, properties={"color": color}))

    send("first", "red")
    values(server, topic)
    worker.stop()
    send("not this", "blue")
    send("while away", "red")
    worker.start(config)
    assert [value["text"] for value in values(server, topic, 2)] == ["first", "while away"]


def test_messages_that_the_server_rejects_go_to_the_dead_letters(broker, worker, server, new_topic):
    topic, letters = new_topic(), new_topic()
    produce(server, topic, "one", "bad", "two")
    worker.start(sink(
        broker, topic, "clean", errors_tolerance="all", errors_deadletterqueue_topic_name=letters,
        errors_deadletterqueue_context_headers_enable="true", **NOBODY))
    letter, = wait_for(lambda: readers.with_confluent(server.bootstrap, letters, 1), f"dead letter:\n{worker.tail()}")
    assert letter.value == b"bad" and b"not this one" in dict(letter.headers)["__connect.errors.exception.message"]
    assert [message.body for message in qpid.Client(broker.port).receive("queue://clean", 2)] == ["one", "two"]


def test_mistakes_name_the_key(rabbitmq, broker, worker, server, new_topic):
    rabbitmq.new_queue("q")
    topic = new_topic()
    produce(server, topic, "for nobody")
    mistakes = {
        "password": (source(rabbitmq, "q", "t", activemq_password="wrong"), ["activemq.username=martlet"]),
        "nobody": (source(broker, "q", "t"), ["activemq.username=martlet", "ANONYMOUS"]),
        "unknown": (source(rabbitmq, "unknown", "t"), ["jms.destination.name=unknown", "queue does not exist"]),
        "lost": (sink(rabbitmq, topic, "lost"), ["jms.destination.name=lost", "queue does not exist"]),
        "selector": (source(rabbitmq, "q", "t", jms_message_selector="a = 'b'"), ["jms.message.selector", "transform"])}
    worker.start(*(config | {"name": name} for name, (config, _) in mistakes.items()))
    for name, (_, texts) in mistakes.items():
        worker.wait_for_trace(name, *texts)
        # A wrong password is retried for a minute.
        assert name == "password" or worker.states(name) == ["RUNNING", "FAILED"]
    config = source(broker, "q", "t", activemq_url="ibmmq://host:1414")
    message = worker.call("POST", "/connectors", {"name": "scheme", "config": config | {"name": "scheme"}}, 400)["message"]
    assert all(text in message for text in ["activemq.url", "ibmmq://host:1414", "amqp://host:5672"]), message
