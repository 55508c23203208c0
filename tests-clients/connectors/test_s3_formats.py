"""Avro and Parquet files of the S3 sink, compared with the output of Confluent's AvroData and read
back with fastavro, pyarrow and DuckDB. SEED and SCHEMAS select other and more random schemas."""

import datetime
import io
import json
import os
import pathlib
import subprocess
import urllib.request

import confluent_kafka
import fastavro
import pyarrow.parquet
import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from connect_worker import ConnectWorker
from java_programs import OPTIONS
from martlet_server import ROOT, Server, free_port, wait_for
from object_store import ObjectStore
from random_avro import RandomAvro
from test_s3 import read_parquet, sink

SEED, SCHEMAS = int(os.environ.get("SEED", "1")), int(os.environ.get("SCHEMAS", "12"))
RECORDS = 8
STATE = {"type": "enum", "name": "State", "symbols": ["OPEN", "PAID"]}
# Debezium's type for a numeric column without a declared scale.
NUMERIC = {
    "type": "record",
    "name": "VariableScaleDecimal",
    "namespace": "io.debezium.data",
    "fields": [{"name": "scale", "type": "int"}, {"name": "value", "type": "bytes"}],
    "connect.name": "io.debezium.data.VariableScaleDecimal",
    "connect.version": 1,
}
ORDER = {
    "type": "record",
    "name": "Order",
    "fields": [
        {"name": "ref", "type": ["null", "int", "string"]},
        {"name": "state", "type": STATE},
        {"name": "count", "type": "int", "default": 1},
        {"name": "price", "type": ["null", NUMERIC], "default": None},
    ],
}
# By directory: enhanced.avro.schema.support and connect.meta.data.
VARIANTS = {"enhanced": ("true", "true"), "plain": ("false", "false")}


@pytest.fixture
def node(tmp_path):
    url = f"http://127.0.0.1:{free_port()}"
    node = Server(
        tmp_path / "node", group_initial_rebalance_delay_ms=0, martlet_gateway_listener=url
    )
    node.registry = url
    node.start()
    yield node
    node.stop()


@pytest.fixture
def store(request):
    store = ObjectStore()
    # All instances of moto in a process share their buckets.
    store.bucket = request.node.name[:40].replace("_", "")
    store.client.create_bucket(Bucket=store.bucket)
    yield store
    store.close()


def register(node, subject, schema, language="AVRO"):
    """Returns the schema's ID, or None while the registry is starting."""
    request = urllib.request.Request(
        f"{node.registry}/subjects/{subject}/versions",
        json.dumps({"schema": json.dumps(schema), "schemaType": language}).encode(),
        {"Content-Type": "application/json"},
    )
    try:
        with urllib.request.urlopen(request, timeout=60) as response:
            return json.load(response)["id"]
    except OSError:
        return None


def id_prefix(*arguments):
    return b"\0" + wait_for(lambda: register(*arguments), "schema ID", 60).to_bytes(4)


def produce(node, schemas, folder):
    """Writes random records of each schema to its topic, and to a file of that name."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for created in admin.create_topics([NewTopic(topic, 1, 1) for topic in schemas]).values():
        created.result(60)
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": node.bootstrap, "enable.idempotence": True}
    )
    values = RandomAvro(SEED)
    for topic, schema in schemas.items():
        prefix = id_prefix(node, f"{topic}-value", schema)
        records = [values.value(schema) for _ in range(RECORDS)]
        with open(folder / topic, "wb") as file:
            fastavro.writer(file, schema, records)
        for record in records:
            data = io.BytesIO()
            fastavro.schemaless_writer(data, schema, record)
            producer.produce(topic, prefix + data.getvalue())
    assert producer.flush(60) == 0


def convert_with_avro_data(topics, folder):
    arguments = [
        argument
        for topic in topics
        for name, options in VARIANTS.items()
        for argument in (folder / topic, folder / f"{name}-{topic}", *options)
    ]
    program = pathlib.Path(__file__).parents[1] / "java/connect/SinkFiles.java"
    jars = f"{ROOT}/.build/java/*:{ROOT}/.build/java/connect/*"
    subprocess.run(["java", *OPTIONS, "-cp", jars, program, *arguments], check=True, timeout=600)


def read_avro(content):
    reader = fastavro.reader(io.BytesIO(content))
    return json.loads(reader.metadata["avro.schema"]), list(reader)


def as_avro(schema, value):
    """Returns a value of a Parquet reader in the form that fastavro returns."""
    if value is None:
        return None
    if isinstance(schema, list):
        branches = [branch for branch in schema if branch != "null"]
        if len(branches) == 1:
            return as_avro(branches[0], value)
        members = [as_avro(one, value[f"member{index}"]) for index, one in enumerate(branches)]
        (member,) = (member for member in members if member is not None)
        return member
    match schema["type"] if isinstance(schema, dict) else schema:
        case "record":
            return {
                one["name"]: as_avro(one["type"], value[one["name"]]) for one in schema["fields"]
            }
        case "array":
            return [as_avro(schema["items"], item) for item in value]
        case "map":
            return {key: as_avro(schema["values"], item) for key, item in dict(value).items()}
    return value.replace(tzinfo=None) if isinstance(value, datetime.time) else value


def test_files_have_the_schemas_and_records_of_avro_data(node, store, tmp_path):
    schemas = {f"s{seed}": RandomAvro(seed).schema for seed in range(SEED, SEED + SCHEMAS)}
    schemas["order"] = ORDER
    produce(node, schemas, tmp_path)
    formats = "io.confluent.connect.s3.format"
    connectors = {"parquet": {"format.class": f"{formats}.parquet.ParquetFormat"}} | {
        name: {
            "format.class": f"{formats}.avro.AvroFormat",
            "enhanced.avro.schema.support": enhanced,
            "connect.meta.data": metadata,
        }
        for name, (enhanced, metadata) in VARIANTS.items()
    }
    common = sink(store, ",".join(schemas), flush_size=RECORDS) | {
        "value.converter": "io.confluent.connect.avro.AvroConverter",
        "value.converter.schema.registry.url": node.registry,
    }
    worker = ConnectWorker(tmp_path / "worker", node.bootstrap)

    def has_all_files():
        for name in connectors:
            assert "FAILED" not in worker.states(name), worker.tail()
        return len({path for method, path in store.requests if method == "PUT"}) == expected

    expected = len(schemas) * len(connectors)
    try:
        worker.start(*(common | own | {"name": n, "topics.dir": n} for n, own in connectors.items()))
        convert_with_avro_data(schemas, tmp_path)
        wait_for(has_all_files, "files", 300, interval=0.1)
        files = wait_for(lambda: len(found := store.objects()) == expected and found, "files", 60)
    finally:
        worker.kill()
    files = {tuple(key.split("/")[:2]): content for key, content in files.items()}
    for topic, schema in schemas.items():
        for name in VARIANTS:
            theirs = read_avro((tmp_path / f"{name}-{topic}").read_bytes())
            assert read_avro(files[name, topic]) == theirs, f"{name} {topic}: {json.dumps(schema)}"
        _, records = read_avro((tmp_path / f"enhanced-{topic}").read_bytes())
        content = files["parquet", topic]
        table = pyarrow.parquet.ParquetFile(io.BytesIO(content)).read()
        for rows in (table.to_pylist(), read_parquet(tmp_path / "file.parquet", content)):
            assert [as_avro(schema, row) for row in rows] == records, topic
    ref, state, count, _ = read_avro(files["enhanced", "order"])[0]["fields"]
    assert ref["type"] == ["null", "int", "string"] and count["default"] == 1
    assert state["type"]["symbols"] == STATE["symbols"]


def test_keys_and_values_may_have_different_schema_languages(node, store, tmp_path):
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_topics([NewTopic("mixed", 1, 1)])["mixed"].result(60)
    key_schema = {"type": "object", "properties": {"id": {"type": "integer"}}}
    key = id_prefix(node, "mixed-key", key_schema, "JSON") + b'{"id":7}'
    value_schema = {"type": "record", "name": "R", "fields": [{"name": "n", "type": "int"}]}
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap})
    producer.produce("mixed", id_prefix(node, "mixed-value", value_schema) + b"\2", key)
    assert producer.flush(60) == 0
    config = sink(store, "mixed", flush_size=1, store_kafka_keys="true") | {
        "keys.format.class": "io.confluent.connect.s3.format.json.JsonFormat",
        "key.converter": "io.confluent.connect.json.JsonSchemaConverter",
        "key.converter.schema.registry.url": node.registry,
        "value.converter": "io.confluent.connect.avro.AvroConverter",
        "value.converter.schema.registry.url": node.registry,
    }
    worker = ConnectWorker(tmp_path / "worker", node.bootstrap)

    def contents():
        assert "FAILED" not in worker.states("s3"), worker.tail()
        return set(store.objects().values())

    try:
        worker.start(config)
        wait_for(lambda: contents() == {b'{"id":7}\n', b'{"n":1}\n'}, "files", 60)
    finally:
        worker.kill()
