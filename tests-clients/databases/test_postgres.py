"""Debezium's connector for PostgreSQL, by its config: the same records, and none lost."""

import json
import os
import pathlib
import shutil
import signal
import subprocess

import confluent_kafka
import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from connect_worker import ConnectWorker
from martlet_server import BINARY, ROOT, wait_for
from postgres_server import PASSWORD, PostgresServer
from search_server import SearchServer
from test_manual import commands
from test_rest import Gateway

DEBEZIUM = pathlib.Path(__file__).parent / "debezium"
# What is another at each run.
VOLATILE = {"ts_ms", "ts_us", "ts_ns", "lsn", "txId", "sequence"}


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture
def new_topics(server):
    readers = []

    def make(prefix):
        readers.append(Topics(server, prefix))
        return readers[-1]

    yield make
    for reader in readers:
        reader.consumer.close()


@pytest.fixture
def new_worker(tmp_path, server):
    workers = []

    def make(**properties):
        workers.append(ConnectWorker(tmp_path / "worker", server.bootstrap, **properties))
        return workers[-1]

    yield make
    for worker in workers:
        worker.kill()


def source(postgres, database, prefix, **more):
    """As people publish it, but for host, port and password."""
    return {
        "name": "inventory", "connector.class": "io.debezium.connector.postgresql.PostgresConnector",
        "tasks.max": "1", "database.hostname": "127.0.0.1", "database.port": postgres.port,
        "database.user": "postgres", "database.password": PASSWORD, "database.dbname": database,
        "topic.prefix": prefix, "plugin.name": "pgoutput", "slot.name": database, "publication.name": database,
    } | more


class Topics:
    """All records of topics with a prefix, topic by topic in order."""

    def __init__(self, server, prefix, separator="."):
        self.found = {}
        self.start = prefix + separator
        self.assigned = set()
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": server.bootstrap, "group.id": prefix, "enable.auto.commit": False})

    def assign(self):
        """Without a group, which takes seconds for each topic that is new."""
        topics = self.consumer.list_topics(timeout=30).topics
        new = [(name, partition) for name, topic in topics.items() if name.startswith(self.start)
               for partition in topic.partitions if (name, partition) not in self.assigned]
        if new:
            self.assigned.update(new)
            self.consumer.incremental_assign([
                confluent_kafka.TopicPartition(*one, confluent_kafka.OFFSET_BEGINNING) for one in new])

    def wait(self, count, what):
        def are_there():
            self.assign()
            for message in self.consumer.consume(1000, 0.1):
                if message.error():
                    # A broker that has not heard of a new topic yet.
                    assert message.error().code() == confluent_kafka.KafkaError.UNKNOWN_TOPIC_OR_PART
                    continue
                self.found.setdefault(message.topic(), []).append(message)
            return sum(map(len, self.found.values())) >= count

        wait_for(are_there, f"{count} records {what()}", 180)
        return self.found


def plain(part):
    """Schema and payload, without what differs from run to run."""
    if part is None:
        return None

    def steady(value):
        if isinstance(value, dict):
            return {name: steady(one) for name, one in value.items() if name not in VOLATILE}
        return value

    schema, payload = part
    return json.dumps(schema), steady(payload)


def part(text):
    if text is None:
        return None
    one = json.loads(text)
    return one["schema"], one["payload"]


def test_records_are_those_of_debezium(new_worker, new_topics, postgres):
    rows = (DEBEZIUM / "rows.sql").read_text()
    postgres.sql("postgres", "CREATE DATABASE shop")
    postgres.sql("shop", (DEBEZIUM / "tables.sql").read_text() + rows.replace("DEFAULT_ID", "1"))
    golden = json.loads((DEBEZIUM / "records.json").read_text())
    topics = new_topics("ref")
    json_converter = "org.apache.kafka.connect.json.JsonConverter"
    worker = new_worker().start(source(postgres, "shop", "ref", **{"header.converter": json_converter}))
    snapshot = sum(one["value"] is not None and one["value"][1]["op"] == "r" for one in golden["records"])
    topics.wait(snapshot, worker.tail)
    postgres.sql("shop", rows.replace("DEFAULT_ID", "11") + (DEBEZIUM / "changes.sql").read_text())
    found = topics.wait(len(golden["records"]), worker.tail)
    wanted = {}

    def known(one):
        return plain(one and (golden["schemas"][one[0]], one[1]))

    for one in golden["records"]:
        headers = [(name, known(value)) for name, value in one.get("headers", [])]
        wanted.setdefault(one["topic"], []).append((known(one["key"]), known(one["value"]), headers))
    assert sorted(found) == sorted(wanted)
    for topic, records in wanted.items():
        ours = [
            (plain(part(one.key())), plain(part(one.value())),
             [(name, plain(part(value))) for name, value in one.headers() or []
              if not name.startswith("__debezium.context.")])
            for one in found[topic]]
        assert len(ours) == len(records), topic
        for mine, theirs in zip(ours, records, strict=True):
            assert mine == theirs, topic


def test_nothing_is_lost_when_worker_and_database_are_killed(new_worker, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE numbers")
    postgres.sql("numbers", "CREATE TABLE numbers (id bigserial PRIMARY KEY, text text); CREATE TABLE quiet (id int)")
    topics, worker = new_topics("numbers"), new_worker()
    config = source(postgres, "numbers", "numbers", **{"table.include.list": "public.numbers"})
    count = 0
    worker.start(config)
    for round_ in range(4):
        # Rows of one COPY share a place in the log.
        lines = "".join(f"{number}\n" for number in range(5000))
        postgres.sql("numbers", f"COPY numbers (text) FROM STDIN;\n{lines}\\.\n"
                     "INSERT INTO numbers (text) SELECT g FROM generate_series(1, 5000) g;")
        count += 10_000
        topics.wait(count - 8000, worker.tail)
        if round_ == 1:
            postgres.stop("immediate")
            postgres.start()
        else:
            worker.kill()
            worker.start(config)
    wanted = {int(line) for line in postgres.sql("numbers", "SELECT id FROM numbers").split()}

    ids = []

    def has_all():
        new = topics.wait(0, worker.tail)["numbers.public.numbers"][len(ids):]
        ids.extend(json.loads(one.key())["payload"]["id"] for one in new)
        return len(set(ids)) >= count

    wait_for(has_all, "all rows", 120)
    assert set(ids) == wanted
    # What nobody reads does not keep the server's log either.
    postgres.sql("numbers", "INSERT INTO quiet SELECT g FROM generate_series(1, 10000) g")
    end = postgres.sql("numbers", "SELECT pg_current_wal_lsn()").strip()
    wait_for(lambda: postgres.sql("numbers", f"SELECT confirmed_flush_lsn >= '{end}' FROM pg_replication_slots "
                                  "WHERE slot_name = 'numbers'").strip() == "t", f"an empty slot: {worker.tail()}", 60)
    worker.stop()


def sink(postgres, database, **more):
    return {
        "name": "to-table", "connector.class": "io.confluent.connect.jdbc.JdbcSinkConnector", "tasks.max": "1",
        "connection.url": f"jdbc:postgresql://127.0.0.1:{postgres.port}/{database}?sslmode=disable",
        "connection.user": "postgres", "connection.password": PASSWORD} | more


@pytest.fixture
def registry(server, tmp_path):
    gateway = Gateway(tmp_path, server.bootstrap)
    yield f"http://127.0.0.1:{gateway.port}"
    gateway.stop()


def avro(registry):
    name = "io.confluent.connect.avro.AvroConverter"
    return {key: value for part in ("key", "value") for key, value in {
        f"{part}.converter": name, f"{part}.converter.schema.registry.url": registry}.items()}


def test_data_are_avro(new_worker, new_topics, postgres, registry):
    postgres.sql("postgres", "CREATE DATABASE avro")
    postgres.sql("avro", "CREATE TABLE birds (id int PRIMARY KEY, name text, size numeric(5,2)); "
                 "INSERT INTO birds VALUES (1, 'robin', 12.5)")
    topics = new_topics("avro")
    worker = new_worker().start(source(postgres, "avro", "avro") | avro(registry))
    record = topics.wait(1, worker.tail)["avro.public.birds"][0]
    client = SchemaRegistryClient({"url": registry})
    context = SerializationContext(record.topic(), MessageField.VALUE)
    value = AvroDeserializer(client)(record.value(), context)
    assert value["after"]["name"] == "robin" and str(value["after"]["size"]) == "12.50" and value["op"] == "r"
    assert AvroDeserializer(client)(record.key(), context) == {"id": 1}
    worker.stop()


@pytest.mark.parametrize("kind", ["json", "avro"])
def test_a_table_follows_another(new_worker, postgres, registry, kind):
    """Both connectors, with the transforms that Debezium's examples have."""
    converters = avro(registry) if kind == "avro" else {}
    here, there = f"here_{kind}", f"there_{kind}"
    columns = "id int PRIMARY KEY, name text, price numeric(10,2), born date, seen boolean, raw bytea"
    postgres.sql("postgres", f"CREATE DATABASE {here}")
    postgres.sql("postgres", f"CREATE DATABASE {there}")
    postgres.sql(here, f"CREATE TABLE goods ({columns}); INSERT INTO goods SELECT g, 'good ' || g, g / 4.0, "
                 "'2020-01-01'::date + g, g % 2 = 0, '\\x00ff' FROM generate_series(1, 1000) g")
    worker = new_worker().start(
        source(postgres, here, here, **{"time.precision.mode": "connect"}, **converters),
        sink(postgres, there, **converters, **{
            "topics": f"{here}.public.goods", "insert.mode": "upsert", "pk.mode": "record_key", "auto.create": "true",
            "auto.evolve": "true", "delete.enabled": "true", "table.name.format": "goods", "transforms": "unwrap",
            "transforms.unwrap.type": "io.debezium.transforms.ExtractNewRecordState",
            "consumer.override.metadata.max.age.ms": "500"}))
    postgres.sql(here, "UPDATE goods SET name = NULL WHERE id < 10; DELETE FROM goods WHERE id > 990; "
                 "ALTER TABLE goods ADD COLUMN more float8; INSERT INTO goods (id, more) VALUES (5000, 'NaN')")

    def rows(database):
        exists = postgres.sql(database, "SELECT to_regclass('goods') IS NOT NULL").strip() == "t"
        return exists and postgres.sql(database, "SELECT * FROM goods ORDER BY id")

    def are_equal():
        # The new column is the last of both.
        return rows(there) == rows(here)

    wait_for(are_equal, f"equal tables: {worker.states('to-table')} {worker.tail()}", 60)
    worker.stop()


def test_rows_that_the_table_refuses_are_put_aside(new_worker, new_topic, server, postgres):
    postgres.sql("postgres", "CREATE DATABASE strict")
    topic, dead = new_topic(), new_topic()
    postgres.sql("strict", "CREATE TABLE notes (id int PRIMARY KEY CHECK (id < 100), text varchar(5) NOT NULL)")
    schema = {"type": "struct", "optional": False, "fields": [
        {"field": "id", "type": "int32", "optional": False}, {"field": "text", "type": "string", "optional": True}]}
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for number, text in [(1, "one"), (2, "much too long"), (3, "three"), (400, "four"), (5, None), (6, "six")]:
        producer.produce(topic, json.dumps({"schema": schema, "payload": {"id": number, "text": text}}))
    producer.produce(topic, b'{"schema":null,"payload":{"id":7}}')
    assert producer.flush(30) == 0
    worker = new_worker().start(sink(postgres, "strict", **{
        "topics": topic, "table.name.format": "notes", "pk.mode": "record_value", "pk.fields": "id",
        "errors.tolerance": "all", "errors.deadletterqueue.topic.name": dead,
        "errors.deadletterqueue.context.headers.enable": "true"}))
    wait_for(lambda: postgres.sql("strict", "SELECT id FROM notes ORDER BY id").split() == ["1", "3", "6"],
             f"three rows {worker.tail()}")
    reader = confluent_kafka.Consumer(
        {"bootstrap.servers": server.bootstrap, "group.id": dead, "auto.offset.reset": "earliest"})
    reader.subscribe([dead])
    reasons = []
    wait_for(lambda: reasons.extend(
        dict(one.headers())["__connect.errors.exception.message"].decode() for one in reader.consume(4, 1)
    ) or len(reasons) == 4, "four dead letters")
    reader.close()
    assert [word in reason for word, reason in zip(
        ["too long", "check constraint", "not-null", "has no schema"], reasons, strict=True)] == [True] * 4
    worker.stop()


@pytest.mark.parametrize("change,words", [
    ({"connection.url": "jdbc:mysql://db/x"}, "only PostgreSQL is supported"),
    ({"delete.enabled": "true"}, "requires pk.mode=record_key"), ({"insert.mode": "upsert"}, "requires a primary key"),
])
def test_mistakes_in_configs_are_told(new_worker, postgres, change, words):
    worker = new_worker().start()
    config = sink(postgres, "postgres", topics="x") | change
    status, answer, _ = worker.request("POST", "/connectors", {"name": "to-table", "config": config})
    assert status == 400 and words in answer["message"]


def test_the_manuals_commands_lead_from_a_table_to_an_index(server, postgres, tmp_path):
    """As written, but for the addresses."""
    postgres.sql("postgres", "CREATE DATABASE shop_index")
    postgres.sql("shop_index", "CREATE TABLE goods (id int PRIMARY KEY, name text); "
                 "INSERT INTO goods VALUES (1, 'bread'), (2, 'salt')")
    search = SearchServer()
    script = commands("guides/connectors.md")
    for written, here in [
            ("martlet server &\n", ""), ("http://localhost:9200", search.url),
            ('"localhost"', f'"127.0.0.1", "database.port": "{postgres.port}"'),
            ('"shop"', '"shop_index"'), ("shop.public", "shop_index.public"),
            ("connect run", f"connect run --bootstrap-server {server.bootstrap}")]:
        assert written in script
        script = script.replace(written, here)
    subprocess.run([ROOT / "scripts/install-links", BINARY, tmp_path], check=True, stdout=subprocess.DEVNULL)
    with open(tmp_path / "output", "wb") as output:
        process = subprocess.Popen(
            ["bash", "-c", f"{script}\nwait"], cwd=tmp_path, start_new_session=True, stdout=output, stderr=output,
            env=os.environ | {"PATH": f"{tmp_path}/bin:{os.environ['PATH']}"})

    def index():
        goods = search.documents["shop_index.public.goods"].copy()
        return {key: document["name"] for key, (_, document) in goods.items() if document}

    try:
        wait_for(lambda: index() == {"1": "bread", "2": "salt"}, f"rows {(tmp_path / 'output').read_text()}", 60)
        postgres.sql("shop_index", "DELETE FROM goods WHERE id = 1; UPDATE goods SET name = 'pepper'")
        wait_for(lambda: index() == {"2": "pepper"}, "changes", 60)
    finally:
        os.killpg(process.pid, signal.SIGTERM)
        process.wait(30)
        search.close()
