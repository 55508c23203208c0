"""Quotas of users and client ids: clients are told how long to wait, keep within their rates, and nobody else waits."""

import itertools
import subprocess
import time

import confluent_kafka
import pytest
import readers
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import BINARY, free_port, wait_for

RATE = 200_000
RECORDS, SIZE = 80, 10_000
USERS = ('org.apache.kafka.common.security.plain.PlainLoginModule required '
         'user_alice="secret" user_bob="secret";')


@pytest.fixture
def node(new_server):
    """Looks at a second, where Kafka's default are ten."""
    port, secured = free_port(), free_port()
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{secured}",
        "sasl.enabled.mechanisms": "PLAIN", "plain.sasl.jaas.config": USERS, "quota.window.num": 2})
    node.port = port
    node.secured = f"127.0.0.1:{secured}"
    node.start()
    return node


def limit(node, *entity, **quotas):
    settings = ",".join(f"{key}={value}" for key, value in quotas.items())
    subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--alter", *entity,
         "--add-config", settings], check=True, capture_output=True, timeout=60)


def produce(settings, topic="events"):
    """The seconds that it takes, and the longest time that the broker asked to wait."""
    waits = [0.0]
    producer = confluent_kafka.Producer(
        {"batch.num.messages": 1, "linger.ms": 0, "throttle_cb": lambda one: waits.append(one.throttle_time)}
        | settings)
    begun = time.monotonic()
    for _ in range(RECORDS):
        producer.produce(topic, b"x" * SIZE, partition=0)
        producer.poll(0)
    assert producer.flush(60) == 0
    return time.monotonic() - begun, max(waits)


# A second's worth is free, and so is what comes in one read from the socket.
LEAST = RECORDS * SIZE / RATE - 2


def test_a_client_id_keeps_its_rates(node, timed):
    limit(node, "--entity-type", "clients", "--entity-name", "slow",
          producer_byte_rate=RATE, consumer_byte_rate=RATE)
    slow = {"bootstrap.servers": node.bootstrap, "client.id": "slow"}
    produce(slow | {"client.id": "other"}, "warm")
    seconds, waited = produce(slow)
    # No throttle time exceeds the time that all records take at the quota.
    assert seconds > LEAST and 0 < waited <= RECORDS * SIZE / RATE
    if timed:
        assert seconds < 4 * LEAST + 3
    assert produce(slow | {"client.id": "other"})[1] == 0
    begun = time.monotonic()
    readers.with_confluent(
        node.bootstrap, "events", 1, **{"client.id": "slow", "max.partition.fetch.bytes": 50_000})
    assert time.monotonic() - begun > 2 * RECORDS * SIZE / RATE - 2
    throttled = []
    readers.with_confluent(node.bootstrap, "events", 1, **{
        "client.id": "other", "max.partition.fetch.bytes": 50_000, "throttle_cb": throttled.append})
    assert throttled == []
    begun = time.monotonic()
    assert len(readers.with_kafka_python(node.bootstrap, "events", 1, client_id="other")) == 2 * RECORDS
    if timed:
        assert time.monotonic() - begun < 2 * RECORDS * SIZE / RATE - 2


def test_users_have_quotas_of_their_own(node):
    """Those of all users hold for each by itself; a user's own comes first."""
    limit(node, "--entity-type", "users", "--entity-default", producer_byte_rate=RATE)
    limit(node, "--entity-type", "users", "--entity-name", "bob", producer_byte_rate=100 * RATE)

    def settings(user):
        return {"bootstrap.servers": node.secured, "security.protocol": "SASL_PLAINTEXT",
                "sasl.mechanism": "PLAIN", "sasl.username": user, "sasl.password": "secret"}

    seconds, waited = produce(settings("alice"))
    assert seconds > LEAST and waited > 0
    assert produce(settings("bob"))[1] == 0
    # What is lifted holds no more.
    subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "users",
         "--entity-default", "--delete-config", "producer_byte_rate"], check=True, capture_output=True)
    wait_for(lambda: produce(settings("alice"))[1] == 0, "an end of the throttling")


def test_partitions_are_made_at_a_rate(node):
    """KIP-599: whoever has made many waits, others do not."""
    limit(node, "--entity-type", "clients", "--entity-name", "busy", controller_mutation_rate=5)
    client = AdminClient({"bootstrap.servers": node.bootstrap, "client.id": "busy"})
    other = AdminClient({"bootstrap.servers": node.bootstrap, "client.id": "other"})
    names = (f"topic-{number}" for number in itertools.count())

    def create(client, partitions=10):
        name = next(names)
        return client.create_topics([NewTopic(name, partitions, 1)])[name]

    def seconds(client):
        begun = time.monotonic()
        create(client).result(30)
        return time.monotonic() - begun

    # The quota takes a moment to hold.
    wait_for(lambda: seconds(client) > 1, "a pause")
    # Half a minute's worth.
    limit(node, "--entity-type", "clients", "--entity-name", "busy", controller_mutation_rate=1)
    create(client, 30).result(30)
    held = create(client)
    for _ in range(2):
        create(other).result(30)
    assert not held.done()


def test_time_is_shared(node):
    """KIP-124: a client id that may use a thousandth of a thread's time is slowed down; others are not."""
    limit(node, "--entity-type", "clients", "--entity-name", "slow", request_percentage=0.1)
    settings = {"bootstrap.servers": node.bootstrap}
    produce(settings | {"client.id": "other"}, "warm")
    # On a fast machine, one round takes less time than the quota.
    wait_for(lambda: produce(settings | {"client.id": "slow"})[1] > 0, "a throttle time")
    assert produce(settings | {"client.id": "other"})[1] == 0
