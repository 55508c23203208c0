"""Connectors start with the keys that published configs use, including obsolete and misplaced ones.

The cases are in configs.yaml."""

import itertools
import json
import pathlib
import re
import shutil

import confluent_kafka
import pytest
import yaml
from activemq_server import ActiveMQ, Stomp
from confluent_kafka.admin import AdminClient
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from connect_worker import JSON, ConnectWorker
from martlet_server import Server, free_port, wait_for
from object_store import ObjectStore
from postgres_server import PASSWORD, PostgresServer
from search_server import SearchServer

CONFIGS = yaml.safe_load(pathlib.Path(__file__).with_name("configs.yaml").read_text())
KEY = [("id", "int32", "int")]
VALUE = [*KEY, ("userid", "int32", "int"), ("name", "string", "string")]
numbers = itertools.count(1)
ROW = {"id": 1, "userid": 7, "name": "robin"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A node with a schema registry, on which new groups do not wait for more members."""
    port = free_port()
    server = Server(
        tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0,
        martlet_gateway_listener=f"http://127.0.0.1:{port}")
    server.registry = f"http://127.0.0.1:{port}"
    server.start()
    yield server
    server.stop()


@pytest.fixture(scope="module")
def worker(server, tmp_path_factory):
    with pytest.MonkeyPatch.context() as environment:
        # Most configs for S3 leave the login to the environment.
        environment.setenv("AWS_ACCESS_KEY_ID", "a")
        environment.setenv("AWS_SECRET_ACCESS_KEY", "b")
        worker = ConnectWorker(tmp_path_factory.mktemp("worker"), server.bootstrap).start()
    yield worker
    worker.stop()


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture(scope="module")
def store():
    store = ObjectStore()
    yield store
    store.close()


@pytest.fixture(scope="module")
def search():
    server = SearchServer()
    yield server
    server.close()


@pytest.fixture(scope="module")
def activemq(tmp_path_factory):
    server = ActiveMQ(tmp_path_factory.mktemp("activemq") / "shared")
    # Whoever the configs log in as.
    server.config.write_text(re.sub("<plugins>.*</plugins>", "", server.config.read_text(), flags=re.DOTALL))
    yield server.start()
    server.kill()


def produce(server, config, count=1):
    """Records that the config's converters can read, and nothing that other configs have left in the topic."""
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    topic = config["topics"].split(",")[0]
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    if topic in admin.list_topics(timeout=30).topics:
        admin.delete_topics([topic])[topic].result(30)
        wait_for(lambda: topic not in admin.list_topics(timeout=30).topics, "end of the topic")
    key = encoded(server, topic, config, MessageField.KEY, KEY)
    value = encoded(server, topic, config, MessageField.VALUE, VALUE)
    for _ in range(count):
        producer.produce(topic, value, key)
        producer.poll(0)
    assert producer.flush(30) == 0


def encoded(server, topic, config, part, fields):
    row = {name: ROW[name] for name, _, _ in fields}
    converter = config.get(f"{part}.converter", JSON)
    if converter.endswith("StringConverter"):
        return b"1"
    if converter.endswith("AvroConverter"):
        schema = {"type": "record", "name": part, "fields": [{"name": name, "type": kind} for name, _, kind in fields]}
        serializer = AvroSerializer(SchemaRegistryClient({"url": server.registry}), json.dumps(schema))
        return serializer(row, SerializationContext(topic, part))
    if str(config.get(f"{part}.converter.schemas.enable", "true")).lower() == "true":
        schema = {"type": "struct", "fields": [{"field": name, "type": kind} for name, kind, _ in fields]}
        row = {"schema": schema, "payload": row}
    return json.dumps(row).encode()


def size(server, topic):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": server.bootstrap, "group.id": "size"})
    try:
        if topic not in consumer.list_topics(timeout=30).topics:
            return 0
        return consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), timeout=20)[1]
    finally:
        consumer.close()


class Started:
    """A connector with a case's config, which is deleted in the end."""

    def __init__(self, server, worker, config, **hosts):
        registries = {key: server.registry for key in config if key.endswith(".schema.registry.url")}
        self.worker, self.config = worker, config | registries | hosts
        # A name that comes again would go on where the other one was.
        self.name = config.get("name", f"published-{next(numbers)}")

    def __enter__(self):
        kind = self.config["connector.class"]
        checked = self.worker.call("PUT", f"/connector-plugins/{kind}/config/validate", self.config | {"name": self.name})
        assert [one["value"]["errors"] for one in checked["configs"] if one["value"]["errors"]] == []
        self.worker.call("PUT", f"/connectors/{self.name}/config", self.config, 201)
        return self

    def wait(self, condition, what):
        def holds():
            states = self.worker.get(f"/connectors/{self.name}/status")
            assert "FAILED" not in str(states), states
            return states["tasks"] and all(one["state"] == "RUNNING" for one in states["tasks"]) and condition()

        wait_for(holds, f"{what}:\n{self.worker.tail()}")

    def __exit__(self, *_):
        self.worker.call("DELETE", f"/connectors/{self.name}", status=204)


def cases(kind):
    common, named = CONFIGS[kind]["common"], CONFIGS[kind]["cases"]
    found = [one | {"config": common | one["config"]} for one in named.values()]
    return pytest.mark.parametrize("case", found, ids=list(named))


def prepare(postgres, database, user, sql):
    """What the config's author had: a database, a user, tables."""
    if not postgres.sql("postgres", f"SELECT 1 FROM pg_database WHERE datname = '{database}'"):
        postgres.sql("postgres", f'CREATE DATABASE "{database}"')
    if not postgres.sql("postgres", f"SELECT 1 FROM pg_roles WHERE rolname = '{user}'"):
        postgres.sql("postgres", f"CREATE ROLE \"{user}\" SUPERUSER LOGIN PASSWORD '{PASSWORD}'")
    postgres.sql(database, sql)


@cases("postgres-source")
def test_changes_of_postgres(server, worker, postgres, case):
    config = case["config"]
    prepare(postgres, config["database.dbname"], config["database.user"], case["sql"])
    hosts = {"database.hostname": "127.0.0.1", "database.port": postgres.port, "database.password": PASSWORD}
    # A sink's config may have the same topic.
    before = size(server, case["topic"])
    try:
        with Started(server, worker, config, **hosts) as started:
            started.wait(lambda: size(server, case["topic"]) > before, f"record in {case['topic']}")
    finally:
        # Most of them have the same slot, which is in use until the task has ended.
        wait_for(lambda: postgres.sql(
            "postgres", "SELECT count(pg_drop_replication_slot(slot_name)) FROM pg_replication_slots WHERE NOT active"
        ) == "1\n", "free slot")


@cases("jdbc-sink")
def test_rows_for_postgres(server, worker, postgres, case):
    config = case["config"]
    url = re.sub("//[^/]+/", f"//127.0.0.1:{postgres.port}/", config["connection.url"])
    database, _, options = url.split("/", 3)[3].partition("?")
    user = config.get("connection.user") or re.search("user=([^&]+)", options)[1]
    prepare(postgres, database, user, case.get("sql", ""))
    produce(server, config)
    hosts = {"connection.url": re.sub("password=[^&]+", f"password={PASSWORD}", url)}
    if "connection.password" in config:
        hosts["connection.password"] = PASSWORD
    table = config.get("table.name.format", config["topics"])
    with Started(server, worker, config, **hosts) as started:
        started.wait(lambda: postgres.sql(database, f"SELECT 1 FROM pg_tables WHERE tablename = '{table}'")
                     and postgres.sql(database, f'SELECT name FROM "{table}"') == "robin\n", f"row in {table}")


@cases("elasticsearch-sink")
def test_documents_for_elasticsearch(server, worker, search, case):
    config = case["config"]
    produce(server, config)
    with Started(server, worker, config, **{"connection.url": search.url}) as started:
        started.wait(lambda: search.found(case["index"]), f"document in {case['index']}")
    assert [one["name"] for one in search.found(case["index"]).values()] == ["robin"]


@cases("s3-sink")
def test_files_for_s3(server, worker, store, case):
    config = case["config"]
    bucket, folder = config["s3.bucket.name"], config.get("topics.dir", "topics")
    store.client.create_bucket(Bucket=bucket)
    produce(server, config, int(config["flush.size"]))
    with Started(server, worker, config, **{"store.url": store.url}) as started:
        started.wait(lambda: store.client.list_objects_v2(Bucket=bucket, Prefix=f"{folder}/{config['topics']}/").get(
            "Contents"), f"file in {bucket}")


@cases("activemq-source")
def test_messages_of_activemq(server, worker, activemq, case):
    config = case["config"]
    Stomp(activemq.port).send(f"/queue/{config['jms.destination.name']}", "hello")
    url = {"activemq.url": re.sub("//.*", f"//127.0.0.1:{activemq.port}", config["activemq.url"])}
    with Started(server, worker, config, **url) as started:
        started.wait(lambda: size(server, config["kafka.topic"]), f"record in {config['kafka.topic']}")
