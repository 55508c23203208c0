"""Every record becomes a row from which its values can be recovered, and no column changes its meaning.

SEEDS sets the number of random topics, and SEED the first seed.
"""

import datetime
import decimal
import io
import json
import os
import random
import uuid

import fastavro
import pytest
from confluent_kafka.admin import NewPartitions

from iceberg_readers import use_pyiceberg
from lake import TIMEOUT
from martlet_server import wait_for

pytestmark = pytest.mark.tables
SEEDS, FIRST_SEED = int(os.environ.get("SEEDS", "6")), int(os.environ.get("SEED", "1"))
OVERFLOW, LAST_KAFKA_ID = "_kafka_overflow", 8
NAMES = ["a", "b", "c", "A", "a.b", "_deleted", "_kafka_offset", "", "é", "element", "price", "tags"]


@pytest.fixture
def lake(new_lake):
    return new_lake().start()


def record(name="R", **fields):
    return {"type": "record", "name": name, "fields": [{"name": key, "type": one} for key, one in fields.items()]}


def encoded(schema, value):
    out = io.BytesIO()
    fastavro.schemaless_writer(out, fastavro.parse_schema(json.loads(json.dumps(schema))), value)
    return out.getvalue()


def avro(lake, subject, schema, value):
    assert lake.request("PUT", f"/config/{subject}", {"compatibility": "NONE"})[0] == 200
    return lake.register(subject, json.dumps(schema)) + encoded(schema, value)


def random_value(chance, depth):
    kinds = [
        lambda: None, lambda: chance.random() < 0.5, lambda: chance.randint(-9, 9), lambda: chance.getrandbits(63),
        lambda: chance.getrandbits(80), lambda: round(chance.uniform(-9, 9), 2), lambda: chance.random() * 1e30,
        lambda: chance.choice(["", "1", "true", '{"a":1}', "größe\n", "2024-03-01T10:00:00Z"]),
        lambda: [random_value(chance, depth + 1) for _ in range(chance.randrange(3))],
        lambda: random_object(chance, depth + 1)]
    return chance.choices(kinds, [1, 1, 4, 0.3, 0.2, 2, 0.2, 3, *[3 * (depth < 3)] * 2])[0]()


def random_object(chance, depth=0):
    return {name: random_value(chance, depth) for name in chance.sample(NAMES, chance.randrange(5))}


def by_field(value, kind):
    """Returns a cell of pyiceberg with the names of the record's fields, which a column's comment may have."""
    if value is None or kind.is_primitive:
        return value
    if not kind.is_struct:
        return [by_field(one, kind.element_type) for one in value]
    notes = {one.name: json.loads((one.doc or "martlet:{}").partition("martlet:")[2]) for one in kind.fields}
    return {
        notes[one.name].get("fields", [one.name])[-1]: by_field(value[one.name], one.field_type)
        for one in kind.fields if one.field_id > LAST_KAFKA_ID and one.name != OVERFLOW}


def merged(base, patch):
    if isinstance(base, dict) and isinstance(patch, dict):
        return base | {key: merged(base.get(key), one) for key, one in patch.items()}
    return patch


def comparable(value):
    """Omits null members, and keeps booleans apart from numbers."""
    if isinstance(value, dict):
        return {key: comparable(one) for key, one in value.items() if one is not None}
    return [*map(comparable, value)] if isinstance(value, list) else (isinstance(value, bool), value)


def recovered(lake, topic):
    """Returns the records that DuckDB's rows stand for. pyiceberg reads some null lists as empty ones."""
    kind = lake.table(topic).schema().as_struct()
    rows = lake.duckdb.query(f"SELECT * FROM m.kafka.{topic} ORDER BY _kafka_offset").to_pylist()
    return [merged(by_field(row, kind), json.loads(row.get(OVERFLOW) or "{}")) for row in rows]


def test_random_json_is_recovered_from_its_rows(lake):
    # In seed 25, a field with the name of a `_kafka_` column overflows before it has a column.
    chances = {f"t{seed}": random.Random(seed) for seed in [25, *range(FIRST_SEED, FIRST_SEED + SEEDS)]}
    written = {topic: [] for topic in chances}
    for topic in chances:
        lake.create(topic)
    for count in 1, 5, 30, 60:
        for topic, chance in chances.items():
            written[topic] += (values := [random_object(chance) for _ in range(count)])
            lake.write(topic, values)
        lake.catch_up(*chances, seconds=TIMEOUT + 5 * SEEDS)
    for topic, values in written.items():
        assert lake.statuses()[topic]["badRecords"] == 0
        for found, expected in zip(recovered(lake, topic), values, strict=True):
            assert comparable(found) == comparable(expected), topic
        assert len(lake.rows(topic)) == len(values)
        assert f"no difference from topic {topic} in {len(values)} rows" in lake.repair("verify", topic)


def test_integers_and_fractions_share_a_column(lake):
    lake.create("prices", "upsert")
    lake.write("prices", [{"id": 1, "v": 10, "big": 2**53 + 1}, {"id": 2, "v": 11, "big": 1}], key="id")
    lake.catch_up("prices")
    lake.write("prices", [{"id": 2, "v": 10.5, "big": 0.5}, {"id": 3, "v": "free"}], key="id")
    lake.catch_up("prices")
    assert lake.values("prices") == [
        {"id": 1, "v": 10.0, "big": 2**53 + 1}, {"id": 2, "v": 10.5, OVERFLOW: {"big": 0.5}},
        {"id": 3, OVERFLOW: {"v": "free"}}]
    assert lake.duckdb.run("SELECT sum(v) FROM m.kafka.prices") == "20.5\n"
    assert "Rows with overflow: 2 written, most recently for the field v" in lake.tool("tables", "--describe")


def test_a_table_that_was_created_first_keeps_its_types_and_partitioning(lake):
    use_pyiceberg()
    from pyiceberg import types
    from pyiceberg.partitioning import PartitionField, PartitionSpec
    from pyiceberg.schema import Schema
    from pyiceberg.transforms import IdentityTransform

    kinds = {
        "region": types.StringType(), "text": types.StringType(), "local": types.TimestampType(),
        "clock": types.TimeType(), "money": types.DecimalType(9, 2), "n": types.LongType()}
    schema = Schema(*(types.NestedField(index, name, kind) for index, (name, kind) in enumerate(kinds.items(), 1)))
    lake.catalog.create_namespace("kafka")
    for mode in "append", "upsert":
        spec = PartitionSpec(PartitionField(1, 1000, IdentityTransform(), "region"))
        lake.catalog.create_table(f"kafka.{mode}", schema, partition_spec=spec)
        lake.create(mode, mode)
        lake.write(mode, [
            {"region": "eu", "text": {"a": 1}, "local": "2024-03-01 10:00:00", "clock": "10:00:00", "money": "12.50"},
            {"region": "us", "text": 7, "local": "2024-03-01T10:00:00+02:00", "n": 1.5}], key="region")
        lake.catch_up(mode)
        assert [field.name for field in lake.table(mode).spec().fields] == ["region"]
        assert lake.values(mode) == [
            {"region": "eu", "text": '{"a":1}', "local": datetime.datetime(2024, 3, 1, 10),
             "clock": datetime.time(10), "money": decimal.Decimal("12.50"), OVERFLOW: {"text": {"a": 1}}},
            {"region": "us", "text": "7", "local": datetime.datetime(2024, 3, 1, 8),
             OVERFLOW: {"text": 7, "local": "2024-03-01T10:00:00+02:00", "n": 1.5}}]
    lake.create("parted", partition_by="day(placed)")
    lake.write("parted", [{"placed": "2024-03-01T10:00:00Z"}])
    lake.catch_up("parted")
    assert lake.column("parted", "placed") == [datetime.datetime(2024, 3, 1, 10, tzinfo=datetime.UTC)]
    assert [field.name for field in lake.table("parted").spec().fields] == ["placed_day"]


def test_fields_beyond_the_limit_overflow(lake):
    values = [{"id": n, f"group{n}": {f"f{index}": index for index in range(400)}} for n in range(4)]
    lake.create("wide")
    lake.write("wide", values)
    lake.catch_up("wide")
    assert [*map(comparable, recovered(lake, "wide"))] == [*map(comparable, values)]
    assert lake.values("wide")[3][OVERFLOW] == {"group3": values[3]["group3"]}


def test_compatible_schemas_keep_the_meaning_of_columns(lake):
    renamed = record(email="string")
    renamed["fields"][0]["aliases"] = ["mail"]
    nanos, micros = (record(at={"type": "long", "logicalType": f"timestamp-{unit}"}) for unit in ("nanos", "micros"))
    events = record(event=[record("Paid"), record("Cancelled")])
    cases = {
        "units": ([(nanos, {"at": 5000}), (micros, {"at": 5})], [{"at": 5000}] * 2),
        "promoted": ([(record(q="int"), {"q": 1}), (record(q="double"), {"q": 1.5})], [{"q": 1.0}, {"q": 1.5}]),
        "alias": (
            [(record(mail="string"), {"mail": "a"}), (renamed, {"email": "b"}), (record(mail="string"), {"mail": "c"})],
            [{"email": one} for one in "abc"]),
        "branches": (
            [(events, {"event": (name, {})}) for name in ("Paid", "Cancelled")],
            [{"event": {"Paid": True, "Cancelled": None}}, {"event": {"Paid": None, "Cancelled": True}}])}
    for topic, (records, _) in cases.items():
        lake.create(topic)
        lake.write(topic, [avro(lake, f"{topic}-value", *one) for one in records])
    lake.catch_up(*cases)
    for topic, (_, expected) in cases.items():
        assert lake.values(topic) == expected
        lake.repair("verify", topic)


@pytest.mark.parametrize("is_external", [False, True])
def test_keys_and_schema_ids_in_headers_are_decoded(new_lake, is_external):
    registry = new_lake(name="registry").start()
    lake = new_lake({"martlet.table.schema.registry.url": registry.url}).start() if is_external else registry
    key, value = record("K", customer="string"), record(total="long")

    def header(subject, schema):
        guid = registry.request("POST", f"/subjects/{subject}/versions", {"schema": json.dumps(schema)})[1]["guid"]
        return f"__{subject.split('-')[1]}_schema_id", b"\1" + uuid.UUID(guid).bytes

    def write(schema, customer, total):
        lake.produce([{
            "topic": "t", "key": avro(registry, "t-key", schema, {"customer": customer, "region": "eu"}),
            "value": total and avro(registry, "t-value", value, {"total": total})}])

    lake.create("t", "upsert")
    write(key, "c1", 1)
    write(key, "c2", 2)
    lake.produce([{
        "topic": "t", "key": encoded(key, {"customer": "c3"}), "value": encoded(value, {"total": 3}),
        "headers": [header("t-key", key), header("t-value", value)]}])
    lake.catch_up("t")
    assert lake.values("t") == [{"customer": f"c{n}", "total": n} for n in (1, 2, 3)]
    # The index is built from the table's rows again.
    lake.node.kill()
    lake.start()
    wider = key | {"fields": [{"name": "region", "type": "string", "default": "eu"}, *key["fields"]]}
    write(key | {"doc": "A comment."}, "c1", 4)
    write(wider, "c2", None)
    write(wider, "c3", 5)
    # A long whose bytes look like the value schema's ID and a value.
    lake.produce([{"topic": "t", "key": avro(registry, "t-value", value, {"total": 10**5}), "value": b'{"total": 6}'}])
    lake.catch_up("t")
    assert lake.values("t") == [
        {"customer": "c1", "total": 4}, {"customer": "c3", "region": "eu", "total": 5}, {"total": 6}]
    # Neither a new default nor a missing header changes a key.
    write(wider | {"fields": [wider["fields"][0] | {"default": "us"}, *key["fields"]]}, "c1", None)
    lake.produce([{"topic": "t", "key": encoded(key, {"customer": "c3"}), "value": None}])
    lake.catch_up("t")
    assert lake.values("t") == [{"total": 6}]


def test_a_deleted_key_does_not_return_from_another_partition(lake):
    lake.create("t", mode=None)
    lake.write("t", ({"n": n, "pad": "x" * 900} for n in range(6000)), key="n")
    lake.admin.create_partitions([NewPartitions("t", 2)])["t"].result(TIMEOUT)
    wait_for(lambda: len(lake.producer.list_topics("t", TIMEOUT).topics["t"].partitions) == 2, "partition", TIMEOUT)
    lake.produce({"topic": "t", "partition": 1, "key": str(n), "value": None} for n in range(5900, 6000))
    lake.configure("t", mode="upsert")
    lake.catch_up("t")
    assert lake.column("t", "n") == [*range(5900)]
    lake.repair("rebuild", "t")
    assert lake.column("t", "n") == [*range(5900)]
    lake.repair("verify", "t")


def test_deleting_the_topic_warns_that_the_table_may_be_incomplete(lake):
    lake.create("t", commit_interval_ms=60_000)
    lake.await_state("t", "running")
    lake.write("t", [{"n": 1}])
    lake.admin.delete_topics(["t"])["t"].result(TIMEOUT)
    wait_for(lambda: "table kafka.t may be incomplete: its topic t was deleted" in lake.tails(), "warning", TIMEOUT)
