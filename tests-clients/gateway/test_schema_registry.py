"""The serializers of confluent-kafka and of Java against the schema registry of `martlet gateway`."""

import json
import subprocess
import urllib.error
import urllib.request

import pytest
from confluent_kafka import Consumer, Producer
from confluent_kafka.admin import AdminClient
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext, SerializationError
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory, timestamp_pb2

from console_fixtures import ConsoleNode
from martlet_server import BINARY, free_port, wait_for


def answers(url):
    """Whether somebody answers there, in whatever way."""
    try:
        urllib.request.urlopen(f"{url}/subjects", timeout=5).close()
    except urllib.error.HTTPError:
        return True
    except OSError:
        return False
    return True


@pytest.fixture(scope="module")
def registry_url(server, tmp_path_factory):
    """A gateway beside the shared server."""
    url = f"http://localhost:{free_port()}"
    output = tmp_path_factory.mktemp("gateway") / "gateway.out"
    with open(output, "wb") as log:
        gateway = subprocess.Popen(
            [BINARY, "gateway", "--bootstrap-server", server.bootstrap, "--listener", url],
            stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        wait_for(lambda: answers(url), "answer of the gateway", 60)
        yield url
    finally:
        gateway.terminate()
        assert gateway.wait(30) == 0, output.read_text()


@pytest.fixture
def registry(registry_url):
    return SchemaRegistryClient({"url": registry_url})


def record(*fields):
    return json.dumps({"type": "record", "name": "Bird", "namespace": "air", "fields": fields})


NAME = {"name": "name", "type": "string"}
SPEED = {"name": "speed", "type": "int", "default": 7}


def send(server, topic, serializer, value):
    """Sends a value through Kafka, and gives the bytes that come out."""
    context = SerializationContext(topic, MessageField.VALUE)
    producer = Producer({"bootstrap.servers": server.bootstrap})
    producer.produce(topic, serializer(value, context))
    assert producer.flush(30) == 0
    consumer = Consumer({
        "bootstrap.servers": server.bootstrap, "group.id": topic, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    try:
        message = wait_for(lambda: consumer.poll(1), "record")
        assert message.error() is None
        return message.value(), context
    finally:
        consumer.close()


def test_avro_data_outlives_its_schema(server, registry, new_topic):
    topic = new_topic()
    old = AvroSerializer(registry, record(NAME))
    data, context = send(server, topic, old, {"name": "martlet"})
    assert data[0] == 0 and int.from_bytes(data[1:5], "big") > 0
    new = AvroSerializer(registry, record(NAME, SPEED))
    newer = new({"name": "swift", "speed": 60}, context)
    assert registry.get_versions(f"{topic}-value") == [1, 2]
    reader = AvroDeserializer(registry, record(NAME, SPEED))
    assert reader(data, context) == {"name": "martlet", "speed": 7}
    assert AvroDeserializer(registry)(newer, context) == {"name": "swift", "speed": 60}


def test_incompatible_avro_is_refused_with_the_field(registry, new_topic):
    subject = f"{new_topic()}-value"
    registry.register_schema(subject, Schema(record(NAME), "AVRO"))
    wrong = Schema(record(NAME, {"name": "age", "type": "int"}), "AVRO")
    assert not registry.test_compatibility(subject, wrong)
    with pytest.raises(SchemaRegistryError) as refusal:
        registry.register_schema(subject, wrong)
    assert refusal.value.http_status_code == 409
    assert "READER_FIELD_MISSING_DEFAULT_VALUE" in str(refusal.value)
    assert "field age of air.Bird" in str(refusal.value)
    registry.set_compatibility(subject, "NONE")
    assert registry.get_compatibility(subject) == "NONE"
    registry.register_schema(subject, wrong)


def test_avro_references(server, registry, new_topic):
    topic = new_topic()
    registry.register_schema(f"{topic}-bird", Schema(record(NAME), "AVRO"))
    flock = Schema(
        json.dumps({"type": "record", "name": "Flock", "fields": [
            {"name": "birds", "type": {"type": "array", "items": "air.Bird"}}]}),
        "AVRO", [SchemaReference("air.Bird", f"{topic}-bird", 1)])
    value = {"birds": [{"name": "martlet"}]}
    data, context = send(server, topic, AvroSerializer(registry, flock), value)
    assert AvroDeserializer(registry)(data, context) == value
    with pytest.raises(SchemaRegistryError) as refusal:
        registry.delete_subject(f"{topic}-bird")
    assert refusal.value.error_code == 42206


def test_json_schema(server, registry, new_topic):
    topic = new_topic()
    schema = {
        "$schema": "http://json-schema.org/draft-07/schema#", "title": "Bird", "type": "object",
        "properties": {"name": {"type": "string"}}, "additionalProperties": False}
    data, context = send(
        server, topic, JSONSerializer(json.dumps(schema), registry), {"name": "martlet"})
    assert JSONDeserializer(json.dumps(schema))(data, context) == {"name": "martlet"}
    assert JSONDeserializer(None, schema_registry_client=registry)(data, context) == {
        "name": "martlet"}
    with pytest.raises(SerializationError):
        JSONSerializer(json.dumps(schema), registry)({"name": 1}, context)
    schema["properties"]["speed"] = {"type": "integer"}
    JSONSerializer(json.dumps(schema), registry)({"name": "swift", "speed": 60}, context)
    schema["properties"]["name"] = {"type": "integer"}
    with pytest.raises(SchemaRegistryError) as refusal:
        JSONSerializer(json.dumps(schema), registry)({"name": 1}, context)
    assert "TYPE_CHANGED" in str(refusal.value) and "#/properties/name" in str(refusal.value)


def message_types(topic, type_of_name=descriptor_pb2.FieldDescriptorProto.TYPE_STRING):
    """A message with a nest of another file, and a time: made here, as there is no compiler."""
    field = descriptor_pb2.FieldDescriptorProto
    pool = descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    nest = descriptor_pb2.FileDescriptorProto(
        name=f"{topic}_nest.proto", package="air", syntax="proto3")
    nest.message_type.add(name="Nest").field.add(
        name="eggs", number=1, type=field.TYPE_INT32, label=field.LABEL_OPTIONAL)
    pool.Add(nest)
    bird = descriptor_pb2.FileDescriptorProto(
        name=f"{topic}.proto", package="air", syntax="proto3",
        dependency=[nest.name, "google/protobuf/timestamp.proto"])
    message = bird.message_type.add(name="Bird")
    message.field.add(name="name", number=1, type=type_of_name, label=field.LABEL_OPTIONAL)
    for number, name, type_name in [
            (2, "nest", ".air.Nest"), (3, "seen", ".google.protobuf.Timestamp")]:
        message.field.add(
            name=name, number=number, type=field.TYPE_MESSAGE, type_name=type_name,
            label=field.LABEL_OPTIONAL)
    pool.Add(bird)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("air.Bird"))


def test_protobuf(server, registry, new_topic):
    topic = new_topic()
    bird = message_types(topic)
    value = bird(name="martlet")
    value.nest.eggs = 3
    value.seen.seconds = 1_800_000_000
    data, context = send(server, topic, ProtobufSerializer(bird, registry), value)
    assert ProtobufDeserializer(bird, schema_registry_client=registry)(data, context) == value
    latest = registry.get_latest_version(f"{topic}-value")
    assert latest.schema.schema_type == "PROTOBUF"
    assert "message Bird {\n  string name = 1;\n" in latest.schema.schema_str
    assert [x.name for x in latest.schema.references] == [f"{topic}_nest.proto"]
    wrong = message_types(topic, descriptor_pb2.FieldDescriptorProto.TYPE_INT32)
    with pytest.raises(SchemaRegistryError) as refusal:
        ProtobufSerializer(wrong, registry)(wrong(name=1), context)
    assert "FIELD_SCALAR_KIND_CHANGED" in str(refusal.value)
    assert "field name = 1 of Bird" in str(refusal.value)


def test_the_serializers_of_java(java, registry_url, new_topic):
    lines = java("Serializers", registry_url, new_topic()).splitlines()
    assert [line for line in lines if not line.startswith("refused")] == [
        '{"name": "robin"}', '{"name": "robin", "age": 3}', '{"nest": {"eggs": 4}}',
        'name: "wren"', 'name: "wren" nest { eggs: 5 }'], lines
    assert "wings" in lines[2] and "error code: 409" in lines[2]
    assert "FIELD_SCALAR_KIND_CHANGED" in lines[6] and "error code: 409" in lines[6]


def test_all_calls_of_the_client(registry, new_topic):
    subject = f"{new_topic()}-value"
    first, second = Schema('"int"', "AVRO"), Schema('"long"', "AVRO")
    schema_id = registry.register_schema(subject, first)
    registry.register_schema(subject, second)
    assert registry.get_schema(schema_id).schema_str == '"int"'
    assert subject in registry.get_subjects()
    assert registry.lookup_schema(subject, second).version == 2
    assert registry.get_version(subject, 1).schema_id == schema_id
    assert {"AVRO", "JSON", "PROTOBUF"} == set(registry.get_schema_types())
    assert subject in registry.get_subjects_by_schema_id(schema_id)
    assert any(x.subject == subject for x in registry.get_schema_versions(schema_id))
    assert registry.get_referenced_by(subject, 1) == []
    assert registry.get_global_mode() == "READWRITE"
    registry.update_mode(subject, "READONLY")
    assert registry.get_mode(subject) == "READONLY"
    with pytest.raises(SchemaRegistryError) as refusal:
        registry.delete_version(subject, 1)
    assert refusal.value.error_code == 42205
    registry.delete_mode(subject)
    assert "." in registry.get_contexts()
    assert registry.delete_version(subject, 1) == 1
    assert registry.delete_subject(subject) == [2]
    assert registry.delete_subject(subject, permanent=True) == [1, 2]
    with pytest.raises(SchemaRegistryError) as refusal:
        registry.get_latest_version(subject)
    assert refusal.value.error_code == 40401


def exchange(url, path, body=None, embedded=None):
    """Returns the status and the body of a response. `embedded` is a format of the REST proxy."""
    content_type = f"application/vnd.kafka.{embedded}.v2+json" if embedded else "application/json"
    data = None if body is None else json.dumps(body).encode()
    request = urllib.request.Request(url + path, data, {"Content-Type": content_type})
    try:
        with urllib.request.urlopen(request, timeout=60) as response:
            return response.status, response.read().decode()
    except urllib.error.HTTPError as error:
        return error.code, error.read().decode()


@pytest.mark.parametrize("embedded, schema, value, message", [
    ("avro", record({"name": "next", "type": "Bird", "default": {}}), {}, "depth limit"),
    ("jsonschema", json.dumps({"pattern": r"^([a-z]+\s?)*$"}), "a" * 50 + "!", "does not match"),
])
def test_rejects_records_that_would_take_unbounded_work(
        registry_url, embedded, schema, value, message):
    body = {"value_schema": schema, "records": [{"value": value}]}
    status, text = exchange(registry_url, f"/topics/unbounded-{embedded}", body, embedded)
    assert status == 422 and message in text, text


def test_stores_a_schema_larger_than_a_record_batch(registry_url):
    schema = json.dumps({"description": "long " * 300_000})
    status, text = exchange(registry_url, "/subjects/large/versions", {"schemaType": "JSON", "schema": schema})
    assert status == 200, text
    assert json.loads(exchange(registry_url, "/subjects/large/versions/1/schema")[1]) == json.loads(schema)


@pytest.mark.slow
def test_a_deleted_topic_is_not_replaced_by_one_without_compaction(tmp_path):
    node = ConsoleNode(tmp_path)
    node.start()
    try:
        known = node.register("orders-value", '"string"')
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        admin.delete_topics(["_schemas"])["_schemas"].result(30)
        with pytest.raises(urllib.error.HTTPError) as failure:
            node.register("stock-value", '"int"')
        assert b"_schemas" in failure.value.read()
        assert "_schemas" not in admin.list_topics(timeout=30).topics
        assert node.call("GET", f"/schemas/ids/{known}")["schema"] == '"string"'
    finally:
        node.stop()
