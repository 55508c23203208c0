"""Connectors under load while their worker, the node and the other system are killed in turn.

RECORDS=1000000 SECONDS=600 python -m pytest -s -m slow tests-clients/connectors/test_connector_soak.py
"""

import collections
import json
import os
import shutil
import subprocess
import time

import confluent_kafka
import pytest
import test_elasticsearch
import test_jms
import test_jms_amqp
import test_mqtt
import test_polling
import test_postgres
import test_s3
import test_s3_source
from activemq_server import ActiveMQ, Stomp
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import Server, wait_for
from object_store import ObjectStore, SeaweedFS
from postgres_server import PASSWORD, PostgresServer
from rabbitmq_server import RabbitMQ
from search_process import SearchProcess

pytestmark = [pytest.mark.slow, pytest.mark.soak_only]
RECORDS = int(os.environ.get("RECORDS", "100000"))
SECONDS = int(os.environ.get("SECONDS", "60"))
PATIENCE = 600 + RECORDS / 500
SCHEMA = {"type": "struct", "fields": [{"field": "n", "type": "int64"}]}


@pytest.fixture
def server(tmp_path):
    server = Server(tmp_path / "node", group_initial_rebalance_delay_ms=0)
    server.start()
    # One for all counts: they are asked for often.
    server.reader = confluent_kafka.Consumer({
        "bootstrap.servers": server.bootstrap, "group.id": "count", "reconnect.backoff.max.ms": 200, "log_level": 0})
    yield server
    server.reader.close()
    server.kill()


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture
def activemq(tmp_path):
    server = ActiveMQ(tmp_path / "activemq").start()
    yield server
    server.kill()


def topic(server, name, partitions=1):
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    admin.create_topics([NewTopic(name, partitions, 1)])[name].result(30)
    return name


def produce(server, name, numbers, encode):
    producer = confluent_kafka.Producer({
        "bootstrap.servers": server.bootstrap, "enable.idempotence": True, "linger.ms": 5})
    for number in numbers:
        while True:
            try:
                producer.produce(name, encode(number), str(number))
                break
            except BufferError:
                producer.poll(0.1)
    assert producer.flush(120) == 0


def plain(number):
    return json.dumps({"n": number}, separators=(",", ":")).encode()


def count(server, name):
    """All offsets of a topic that were given out."""
    partitions = server.reader.list_topics(name, 30).topics[name].partitions
    return sum(server.reader.get_watermark_offsets(confluent_kafka.TopicPartition(name, one), 30)[1]
               for one in partitions)


def numbers(server, name, decode):
    """How often each number is in a topic."""
    seen = collections.Counter()
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": server.bootstrap, "group.id": "numbers", "enable.auto.commit": False})
    partitions = consumer.list_topics(name, 30).topics[name].partitions
    consumer.assign([
        confluent_kafka.TopicPartition(name, one, confluent_kafka.OFFSET_BEGINNING) for one in partitions])
    while seen.total() < (whole := count(server, name)):
        for message in consumer.consume(min(10_000, whole - seen.total()), 1):
            assert not message.error(), message.error()
            seen[decode(message)] += 1
    consumer.close()
    return seen


def wait(worker, condition, what):
    def holds():
        states = worker.get("/connectors?expand=status")
        assert "FAILED" not in str(states), worker.tail()
        return condition()

    # Each look costs the other system as much as many records.
    return wait_for(holds, f"{what}:\n{worker.tail()}", PATIENCE, interval=0.2)


def revive(process):
    process.kill()
    process.start()


def soak(worker, connectors, server, feed, arrived, *others):
    """Feeds the numbers below RECORDS, part by part, and kills something while each part is under way."""
    def restart_worker():
        worker.kill()
        worker.start(*connectors)

    worker.start(*connectors)
    faults = [restart_worker, lambda: revive(server), *others] * 2
    part = RECORDS // (len(faults) + 1)
    for number, fault in enumerate(faults):
        feed(range(number * part, (number + 1) * part))
        wait(worker, lambda least=number * part: arrived() > least, f"record of part {number}")
        fault()
    feed(range(len(faults) * part, RECORDS))


def complete(found, what, worker):
    """Waits until each number was found, and tells how many came more than once."""
    def all_of_them():
        seen = found()
        return seen if seen and len(seen) == RECORDS else None

    seen = wait(worker, all_of_them, f"{RECORDS} numbers")
    assert set(seen) == set(range(RECORDS))
    doubles = seen.total() - RECORDS
    print(f"{what}: {RECORDS} records, none lost, {doubles} came again")
    return doubles


def from_topic(server, name, decode):
    """Reads the topic only once that it can be complete."""
    return lambda: count(server, name) >= RECORDS and numbers(server, name, decode)


def restart(postgres):
    postgres.stop("immediate")
    postgres.start()


# PostgreSQL

def test_postgres_source(server, worker, postgres):
    postgres.sql("postgres", "CREATE DATABASE soak")
    postgres.sql("soak", "CREATE TABLE numbers (id bigint PRIMARY KEY, text text)")
    topic(server, "soak.public.numbers")
    config = test_postgres.source(postgres, "soak", "soak")

    def feed(part):
        postgres.sql("soak", f"INSERT INTO numbers SELECT g, 'n' || g FROM generate_series({part[0]}, {part[-1]}) g")

    soak(worker, [config], server, feed, lambda: count(server, "soak.public.numbers"), lambda: restart(postgres))
    complete(from_topic(server, "soak.public.numbers", lambda one: json.loads(one.key())["payload"]["id"]),
             "PostgreSQL source", worker)


def test_polling_source(server, worker, postgres):
    postgres.sql("postgres", "CREATE DATABASE polled")
    postgres.sql("polled", "CREATE TABLE numbers (id bigint PRIMARY KEY)")
    config = test_polling.polling(postgres, "polled", "incrementing", "polled", **{"incrementing.column.name": "id"})
    name = topic(server, "polled.numbers")

    def feed(part):
        # The mode begins above 0.
        postgres.sql("polled", f"INSERT INTO numbers SELECT g + 1 FROM generate_series({part[0]}, {part[-1]}) g")

    soak(worker, [config], server, feed, lambda: count(server, name), lambda: restart(postgres))
    complete(from_topic(server, name, lambda one: json.loads(one.value())["payload"]["id"] - 1), "JDBC source", worker)


def test_jdbc_sink(server, worker, postgres):
    postgres.sql("postgres", "CREATE DATABASE filled")
    name = topic(server, "numbers", 3)
    config = test_postgres.sink(postgres, "filled", **{
        "topics": name, "auto.create": "true", "insert.mode": "upsert", "pk.mode": "kafka",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter"})

    def rows(what="count(*)"):
        exists = postgres.sql("filled", "SELECT to_regclass('numbers') IS NOT NULL") == "t\n"
        return int(postgres.sql("filled", f"SELECT {what} FROM numbers")) if exists else 0

    def feed(part):
        produce(server, name, part, lambda n: json.dumps({"schema": SCHEMA, "payload": {"n": n}}).encode())

    soak(worker, [config], server, feed, rows, lambda: restart(postgres))
    wait(worker, lambda: rows("count(DISTINCT n)") == RECORDS, "all rows")
    assert rows() == RECORDS
    print(f"JDBC sink: {RECORDS} records, none lost, none doubled")


def slot_lag(postgres, slot):
    """Bytes of the log that the server has to keep for a slot. A slot that is being created has no position."""
    return int(postgres.sql("postgres", "SELECT pg_wal_lsn_diff(pg_current_wal_lsn(), confirmed_flush_lsn)::bigint FROM "
                            f"pg_replication_slots WHERE slot_name = '{slot}'").strip() or 0)


def test_pgbench(server, worker, postgres):
    """The log that piled up while the worker was away is freed, and quiet tables never hold it."""
    postgres.sql("postgres", "CREATE DATABASE bench")
    login = ["-h", "127.0.0.1", "-p", str(postgres.port), "-U", "postgres", "bench"]
    environment = postgres.environment | {"PGPASSWORD": PASSWORD}
    subprocess.run(["pgbench", "-i", "-q", *login], env=environment, check=True, capture_output=True)
    postgres.sql("bench", "CREATE TABLE quiet (id int PRIMARY KEY)")
    busy = test_postgres.source(postgres, "bench", "bench", **{"table.exclude.list": "public.quiet"})
    quiet = test_postgres.source(postgres, "bench", "quiet", **{
        "name": "quiet", "slot.name": "quiet", "publication.name": "quiet", "table.include.list": "public.quiet"})
    worker.start(busy, quiet)
    # Tables are read in the order of their names.
    wait(worker, lambda: "bench.public.pgbench_tellers" in server.reader.list_topics(timeout=30).topics, "snapshot")
    largest = {"bench": 0, "quiet": 0}
    with subprocess.Popen(["pgbench", "-n", "-c", "4", "-T", str(SECONDS), *login], env=environment,
                          stdout=subprocess.PIPE, text=True) as load:
        begun, away = time.monotonic(), None
        while load.poll() is None:
            passed = time.monotonic() - begun
            if away is None and passed > SECONDS / 3:
                worker.stop()
                away = passed
            elif away and worker.process.poll() is not None and passed > SECONDS / 2:
                piled = slot_lag(postgres, "bench")
                worker.start(busy, quiet)
            elif worker.process.poll() is None:
                largest = {slot: max(most, slot_lag(postgres, slot)) for slot, most in largest.items()}
            time.sleep(0.2)
        rate = [line for line in load.stdout if line.startswith("tps")]
    ended = time.monotonic()
    # What is left is what the server itself writes now and then.
    wait_for(lambda: all(slot_lag(postgres, slot) < 10_000 for slot in largest),
             f"free log {largest}:\n{worker.tail()}", PATIENCE)
    rows = int(postgres.sql("bench", "SELECT count(*) FROM pgbench_history"))
    assert count(server, "bench.public.pgbench_history") >= rows
    print(f"pgbench, {SECONDS} s: {rows} transactions {rate}; {piled >> 20} MB of log while the worker was away, "
          f"free {time.monotonic() - ended:.1f} s after the end; most while it ran: {largest}")


# Files and documents

@pytest.fixture(params=["moto", "SeaweedFS"])
def store(request, tmp_path):
    store = ObjectStore() if request.param == "moto" else SeaweedFS(tmp_path / "seaweedfs")
    yield store
    store.close()


def test_s3_sink_and_source(server, worker, store):
    name, copy, size = topic(server, "files", 3), topic(server, "copies", 3), max(1, RECORDS // 300)

    def files():
        pages = store.client.get_paginator("list_objects_v2").paginate(Bucket=store.bucket)
        return size * sum(page["KeyCount"] for page in pages)

    config = test_s3.sink(store, name, flush_size=str(size))
    soak(worker, [config], server, lambda part: produce(server, name, part, plain), files, store.fail)
    # Fills up the last files.
    produce(server, name, range(RECORDS, RECORDS + 3 * 2 * size), plain)

    def written():
        if files() < RECORDS:
            return None
        lines = (line for body in store.objects("topics/").values() for line in body.splitlines())
        return collections.Counter(n for n in (json.loads(line)["n"] for line in lines) if n < RECORDS)

    assert complete(written, "S3 sink", worker) == 0
    worker.stop()
    config = test_s3_source.source(store, "copies") | {
        "transforms": "r", "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.r.regex": name, "transforms.r.replacement": copy}
    soak(worker, [config], server, lambda part: None, lambda: count(server, copy), store.fail)

    def copied():
        seen = count(server, copy) >= RECORDS and numbers(server, copy, lambda one: json.loads(one.value())["n"])
        return seen and collections.Counter({n: times for n, times in seen.items() if n < RECORDS})

    complete(copied, "S3 source", worker)


@pytest.fixture
def search(tmp_path):
    server = SearchProcess(tmp_path / "journal")
    yield server
    server.kill()


def test_elasticsearch_sink(server, worker, search):
    name = topic(server, "documents", 3)

    def arrived():
        return search.get(f"{name}/_count")["count"]

    def found():
        return arrived() >= RECORDS and collections.Counter(
            hit["_source"]["n"] for hit in search.get(f"{name}/_search")["hits"]["hits"])

    soak(worker, [test_elasticsearch.sink(search, name)], server, lambda part: produce(server, name, part, plain),
         arrived, lambda: revive(search))
    assert complete(found, "Elasticsearch sink", worker) == 0


# Messages

def test_jms_source(server, worker, activemq):
    name = topic(server, "messages")

    def feed(part):
        client = Stomp(activemq.port)
        # The server answers for each of these within the client's time.
        for start in range(0, len(part), 5000):
            client.store("/queue/numbers", *map(str, part[start:start + 5000]))
        client.close()

    config = test_jms.source(activemq, "numbers", name, errors_retry_delay_max_ms="500")
    soak(worker, [config], server, feed, lambda: count(server, name), lambda: revive(activemq))
    complete(from_topic(server, name, lambda one: int(json.loads(one.value())["payload"]["text"])), "JMS source", worker)


def test_jms_sink(server, worker, activemq):
    name, seen = topic(server, "texts"), collections.Counter()

    def receive():
        """Takes what is there, up to a mark; what the server has sent beyond it goes back."""
        client = Stomp(activemq.port)
        client.send("/queue/texts", "end")
        client.write("SUBSCRIBE", {"id": "0", "destination": "/queue/texts", "ack": "client"})
        body = b""
        while body != b"end":
            _, headers, body = client.read()
            if body != b"end":
                seen[int(body)] += 1
            client.write("ACK", {"id": headers["ack"]} | ({"receipt": "all"} if body == b"end" else {}))
        while client.read()[0] != "RECEIPT":
            pass
        client.close()
        return seen

    config = test_jms.sink(
        activemq, name, "texts", errors_retry_delay_max_ms="500",
        key_converter="org.apache.kafka.connect.storage.StringConverter")
    soak(worker, [config], server, lambda part: produce(server, name, part, lambda n: str(n).encode()),
         lambda: receive().total(), lambda: revive(activemq))
    complete(receive, "JMS sink", worker)


@pytest.fixture
def rabbitmq(tmp_path):
    server = RabbitMQ(tmp_path / "rabbitmq").start()
    yield server
    server.stop()


def test_amqp_sink_and_source(server, worker, rabbitmq):
    """From a topic into a queue, and from there into another topic."""
    there, back = topic(server, "there"), topic(server, "back")
    rabbitmq.new_queue("numbers")
    sink = test_jms_amqp.sink(
        rabbitmq, there, "numbers", errors_retry_delay_max_ms="500",
        key_converter="org.apache.kafka.connect.storage.StringConverter")
    source = test_jms_amqp.source(
        rabbitmq, "numbers", back, errors_retry_delay_max_ms="500",
        value_converter="org.apache.kafka.connect.json.JsonConverter", value_converter_schemas_enable="false")
    soak(worker, [sink, source], server, lambda part: produce(server, there, part, lambda n: str(n).encode()),
         lambda: count(server, back), lambda: revive(rabbitmq))
    complete(from_topic(server, back, lambda one: int(json.loads(one.value())["text"])), "AMQP sink and source", worker)


@pytest.mark.mosquitto
def test_mqtt_source(server, worker, tmp_path):
    mosquitto, name = test_mqtt.Mosquitto(tmp_path, is_persistent=True).start(), topic(server, "readings")
    config = test_mqtt.source("soak", mosquitto, "soak", name, mqtt_clean_session_enabled="false")
    worker.start(config)
    test_mqtt.wait_for_subscription(mosquitto, "soak", server, name, worker)
    worker.stop()

    def feed(part):
        # Beyond the 65 535 ids of a connection, mosquitto_pub ends before it has sent all.
        for start in range(0, len(part), 20_000):
            mosquitto.publish("soak", *part[start:start + 20_000])

    def kill():
        # It acknowledges messages before they are on its disk.
        mosquitto.save()
        revive(mosquitto)

    soak(worker, [config], server, feed, lambda: count(server, name), kill)

    def found():
        seen = numbers(server, name, lambda one: one.value()) if count(server, name) > RECORDS else {}
        return collections.Counter({int(text): times for text, times in seen.items() if text != b"probe"})

    complete(found, "MQTT source", worker)
    mosquitto.kill()
