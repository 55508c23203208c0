"""Pipelines continue with subjects that earlier releases registered."""
# ruff: noqa: F811  # Tests name the imported fixtures as parameters.

import json

import pytest
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer
from confluent_kafka.serialization import MessageField, SerializationContext
from martlet_server import wait_for
from test_postgres import avro, new_topics, new_worker, postgres, registry, source  # noqa: F401

pytestmark = pytest.mark.slow
TABLE = """CREATE TYPE mood AS ENUM ('calm');
    CREATE TABLE t (id int PRIMARY KEY, small smallint DEFAULT 0, moods mood[], host inet DEFAULT '::1');
    INSERT INTO t VALUES (1, 2, '{calm,NULL}', NULL), (2, 3, '{calm}', '::2')"""


def as_in_afffd38(fields):
    small = fields["small"]["type"][0]
    fields["small"]["type"][0] = {"type": "int", "connect.type": small.pop("connect.type")} | small
    fields["host"].update(type=[{"type": "string", "connect.default": "::1"}, "null"], default="::1")


def as_in_aa34933(fields):
    array = fields["moods"]["type"][1]
    array["items"] = array["items"][1]


def without_the_key(fields):
    del fields["id"]


def failure(worker, prefix):
    return wait_for(lambda: [task["trace"] for task in worker.get(f"/connectors/{prefix}/status")["tasks"]
                             if task["state"] == "FAILED"], "failed task", 60)[0]


def test_subjects_of_earlier_releases(new_worker, new_topics, postgres, registry):
    postgres.sql("postgres", "CREATE DATABASE upgrade")
    postgres.sql("upgrade", TABLE)
    client, worker = SchemaRegistryClient({"url": registry}), new_worker().start()

    def start(prefix, registers, **more):
        config = source(postgres, "upgrade", prefix, name=prefix) | avro(registry) | more | {
            "snapshot.mode": "initial_only", "value.converter.auto.register.schemas": registers}
        worker.call("PUT", f"/connectors/{prefix}/config", config, status=201)

    def register(prefix, change):
        schema = json.loads(today.replace("today", prefix))
        row = schema["fields"][0]["type"][1]
        fields = {field["name"]: field for field in row["fields"]}
        change(fields)
        row["fields"] = list(fields.values())
        return client.register_schema(f"{prefix}.public.t-value", Schema(json.dumps(schema), "AVRO"))

    def rows(prefix, count, schema_id):
        records = new_topics(prefix).wait(count, worker.tail)[f"{prefix}.public.t"]
        assert {int.from_bytes(record.value()[1:5]) for record in records} == {schema_id}
        context = SerializationContext(records[0].topic(), MessageField.VALUE)
        return [list(AvroDeserializer(client)(record.value(), context)["after"].values()) for record in records]

    start("today", "true")
    new_topics("today").wait(2, worker.tail)
    today = client.get_latest_version("today.public.t-value").schema.schema_str
    expected = [[1, 2, ["calm", None], None], [2, 3, ["calm"], "::2"]]

    first = register("first", as_in_afffd38)
    start("first", "false")
    assert rows("first", 2, first) == expected
    plain = register("plain", as_in_afffd38)
    start("plain", "false", **{"value.converter.connect.meta.data": "false"})
    assert rows("plain", 2, plain) == expected

    second = register("second", as_in_aa34933)
    start("second", "false", **{"snapshot.select.statement.overrides": "public.t",
                                "snapshot.select.statement.overrides.public.t": "SELECT * FROM t WHERE id = 2"})
    assert rows("second", 1, second) == expected[1:]
    register("nulls", as_in_aa34933)
    start("nulls", "false")
    assert "field moods" in failure(worker, "nulls")

    register("keyless", without_the_key)
    start("keyless", "true")
    assert "compatibility of subject keyless.public.t-value to NONE" in failure(worker, "keyless")
    client.set_compatibility("keyless.public.t-value", "NONE")
    worker.call("POST", "/connectors/keyless/tasks/0/restart", status=204)
    assert len(new_topics("keyless").wait(2, worker.tail)["keyless.public.t"]) == 2


def test_json_schema_with_required_enum_elements(new_worker, new_topics, postgres, registry):
    """Release aa34933 registered such schemas."""
    postgres.sql("postgres", "CREATE DATABASE required")
    postgres.sql("required", TABLE)
    client, worker = SchemaRegistryClient({"url": registry}), new_worker().start()

    def start(prefix, registers, row):
        worker.call("PUT", f"/connectors/{prefix}/config", source(postgres, "required", prefix, name=prefix) | {
            "value.converter": "io.confluent.connect.json.JsonSchemaConverter", "snapshot.mode": "initial_only",
            "value.converter.schema.registry.url": registry, "value.converter.auto.register.schemas": registers,
            "snapshot.select.statement.overrides": "public.t",
            "snapshot.select.statement.overrides.public.t": f"SELECT * FROM t WHERE id = {row}"},
            status=201)

    start("optional", "true", "1")
    new_topics("optional").wait(1, worker.tail)
    text = client.get_latest_version("optional.public.t-value").schema.schema_str
    schema = json.loads(text.replace("optional.public", "required.public"))
    for part in ("before", "after"):
        array = schema["properties"][part]["oneOf"][1]["properties"]["moods"]["oneOf"][1]
        array["items"] = array["items"]["oneOf"][1]
    earlier = client.register_schema("required.public.t-value", Schema(json.dumps(schema), "JSON"))
    start("required", "false", "2")
    (record,) = new_topics("required").wait(1, worker.tail)["required.public.t"]
    assert int.from_bytes(record.value()[1:5]) == earlier
    assert json.loads(record.value()[5:])["after"]["moods"] == ["calm"]

    renamed = json.dumps(schema).replace("required.public", "holes.public")
    client.register_schema("holes.public.t-value", Schema(renamed, "JSON"))
    start("holes", "false", "1")
    assert "field moods: null is not allowed. Register the new schema" in failure(worker, "holes")


def test_protobuf_with_unwrapped_enum_elements(new_worker, new_topics, postgres, registry):
    """Release aa34933 registered such schemas."""
    postgres.sql("postgres", "CREATE DATABASE unwrapped")
    postgres.sql("unwrapped", "CREATE TYPE mood AS ENUM ('calm'); CREATE TABLE t (id int PRIMARY KEY, moods mood[]);"
                              "INSERT INTO t VALUES (1, '{calm}')")
    client, worker = SchemaRegistryClient({"url": registry}), new_worker().start()

    def first_record(prefix):
        worker.call("PUT", f"/connectors/{prefix}/config", source(postgres, "unwrapped", prefix, name=prefix) | {
            "value.converter": "io.confluent.connect.protobuf.ProtobufConverter", "snapshot.mode": "initial_only",
            "value.converter.schema.registry.url": registry, "value.converter.wrapper.for.nullables": "true"},
            status=201)
        return new_topics(prefix).wait(1, worker.tail)[f"{prefix}.public.t"][0].value()

    # Field 2 holds a message with the string in field 1, or the string itself.
    assert b"\x12\x06\x0a\x04calm" in first_record("wrapped")
    text = client.get_latest_version("wrapped.public.t-value").schema.schema_str
    text = text.replace("wrapped.public", "bare.public").replace("google.protobuf.StringValue moods", "string moods")
    earlier = client.register_schema("bare.public.t-value", Schema(text, "PROTOBUF"))
    record = first_record("bare")
    assert int.from_bytes(record[1:5]) == earlier and b"\x12\x04calm" in record
