"""Connect's converters for Protobuf and JSON Schema, with a registry: the serializers of confluent-kafka read what a worker
writes, and a worker reads what they write."""

import json

import pytest
import readers
from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import (
    ProtobufDeserializer,
    ProtobufSerializer,
)
from confluent_kafka.serialization import MessageField, SerializationContext
from connect_worker import ConnectWorker, source
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from martlet_server import wait_for
from test_rest import Gateway

PROTOBUF = "io.confluent.connect.protobuf.ProtobufConverter"
JSON_SCHEMA = "io.confluent.connect.json.JsonSchemaConverter"
# The whole line becomes the field of a struct that has a name.
TRANSFORMS = "org.apache.kafka.connect.transforms"
STRUCTS = {
    "transforms": "hoist,name", "transforms.hoist.type": f"{TRANSFORMS}.HoistField$Value",
    "transforms.hoist.field": "line", "transforms.name.type": f"{TRANSFORMS}.SetSchemaMetadata$Value",
    "transforms.name.schema.name": "birds.Sighting"}


@pytest.fixture
def registry(server, tmp_path):
    gateway = Gateway(tmp_path, server.bootstrap)
    yield f"http://127.0.0.1:{gateway.port}"
    gateway.stop()


@pytest.fixture
def new_worker(tmp_path, server, registry):
    workers = []

    def make(converter):
        own = {f"{part}.converter": converter for part in ("key", "value")}
        own |= {f"{part}.schema.registry.url": registry for part in tuple(own)}
        workers.append(ConnectWorker(tmp_path / "worker", server.bootstrap))
        workers[-1].properties |= own
        return workers[-1]

    yield make
    for worker in workers:
        worker.kill()


def sighting():
    """The message that a worker makes of a line, as a compiler would."""
    file = descriptor_pb2.FileDescriptorProto(name="sighting.proto", package="birds", syntax="proto3")
    field = file.message_type.add(name="Sighting").field.add(name="line", number=1)
    field.type, field.label = field.TYPE_STRING, field.LABEL_OPTIONAL
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("birds.Sighting"))


def run(worker, server, topic, serialize):
    """Has the worker write a line, and read a record. Returns what it wrote."""
    (worker.folder / "in.txt").write_text("wren\n")
    out = worker.folder / "out.txt"
    sink = {"name": "to-file", "connector.class": "FileStreamSink", "file": str(out), "topics": topic}
    worker.start(source("from-file", topic, worker.folder / "in.txt") | STRUCTS, sink)
    wait_for(lambda: out.exists() and out.read_text() == "Struct{line=wren}\n", f"a line:\n{worker.tail()}")
    producer = Producer({"bootstrap.servers": server.bootstrap})
    producer.produce(topic, serialize(SerializationContext(topic, MessageField.VALUE)))
    assert producer.flush(30) == 0
    wait_for(lambda: out.read_text().endswith("\nStruct{line=swift}\n"), f"the other line:\n{worker.tail()}")
    worker.stop()
    return readers.with_confluent(server.bootstrap, topic, 1)[0].value


def test_protobuf(new_worker, server, new_topic, registry):
    topic, client, kind = new_topic(), SchemaRegistryClient({"url": registry}), sighting()
    serializer = ProtobufSerializer(kind, client, {"use.deprecated.format": False})
    written = run(new_worker(PROTOBUF), server, topic, lambda context: serializer(kind(line="swift"), context))
    reader = ProtobufDeserializer(kind, {"use.deprecated.format": False})
    assert reader(written, SerializationContext(topic, MessageField.VALUE)).line == "wren"
    first = client.get_version(f"{topic}-value", 1).schema
    assert first.schema_type == "PROTOBUF"
    assert first.schema_str == (
        'syntax = "proto3";\npackage birds;\n\nmessage Sighting {\n  string line = 1;\n}\n')


def test_json_schema(new_worker, server, new_topic, registry):
    topic, client = new_topic(), SchemaRegistryClient({"url": registry})
    schema = {
        "type": "object", "title": "birds.Sighting",
        "properties": {"line": {"type": "string", "connect.index": 0}}}
    serializer = JSONSerializer(json.dumps(schema), client)
    written = run(
        new_worker(JSON_SCHEMA), server, topic, lambda context: serializer({"line": "swift"}, context))
    reader = JSONDeserializer(None, schema_registry_client=client)
    assert reader(written, SerializationContext(topic, MessageField.VALUE)) == {"line": "wren"}
    assert json.loads(client.get_version(f"{topic}-value", 1).schema.schema_str) == schema
