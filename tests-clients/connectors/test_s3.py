"""The S3 sink of a real worker, against moto."""

import base64
import datetime
import decimal
import gzip
import io
import json
import os
import zlib

import confluent_kafka
import duckdb
import fastavro
import pyarrow
import pytest
import readers
from martlet_server import Server, wait_for
from object_store import ObjectStore

CLASS = "io.confluent.connect.s3.S3SinkConnector"
BYTES = {"value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter",
         "format.class": "io.confluent.connect.s3.format.bytearray.ByteArrayFormat"}
START = 1_700_000_000_000  # 2023-11-14 22:13:20 UTC


@pytest.fixture(scope="module")
def store():
    store = ObjectStore()
    yield store
    store.close()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A node on which new groups do not wait for more members."""
    server = Server(tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0)
    server.start()
    yield server
    server.stop()


def sink(store, topic, **more):
    """Most of it as in the original's quick start."""
    config = {
        "name": "s3", "connector.class": CLASS, "tasks.max": "1", "topics": topic, "s3.region": "us-east-1",
        "s3.bucket.name": store.bucket, "s3.part.size": "5242880", "flush.size": "3", "store.url": store.url,
        "storage.class": "io.confluent.connect.s3.storage.S3Storage",
        "format.class": "io.confluent.connect.s3.format.json.JsonFormat", "schema.compatibility": "NONE",
        "partitioner.class": "io.confluent.connect.storage.partitioner.DefaultPartitioner",
        "aws.access.key.id": "a", "aws.secret.access.key": "b",
        "value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter", "errors.retry.delay.max.ms": "300"}
    return config | {key.replace("_", "."): value for key, value in more.items()}


def produce(server, topic, values, step=1):
    """Values that are no bytes become JSON; `step` is the milliseconds from one to the next."""
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for number, value in enumerate(values):
        text = value if isinstance(value, bytes) else json.dumps(value).encode()
        producer.produce(topic, text, key=str(number), timestamp=START + number * step)
        producer.poll(0)
    assert producer.flush(30) == 0


def wait_for_keys(store, topic, keys, worker):
    """Waits for the objects under the topic's folder; their names are without it."""
    prefix = f"topics/{topic}/"

    def found():
        objects = {key.removeprefix(prefix): value for key, value in store.objects(prefix).items()}
        return objects if set(objects) == set(keys) else None

    return wait_for(found, f"{keys} in {list(store.objects(prefix))}:\n{worker.tail()}")


def test_files_have_flush_size_records(store, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, [{"n": n} for n in range(7)])
    worker.start(sink(store, topic, name="sized"))
    names = [f"partition=0/{topic}+0+000000000{n}.json" for n in (0, 3)]
    objects = wait_for_keys(store, topic, names, worker)
    assert objects[names[1]] == b'{"n":3}\n{"n":4}\n{"n":5}\n'
    # The open file's records are not committed.
    committed = {"offsets": [{"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": {"kafka_offset": 6}}]}
    wait_for(lambda: worker.get("/connectors/sized/offsets") == committed, f"offsets:\n{worker.tail()}")
    assert "unknown config key" not in worker.tail()


def test_hours_and_compression(store, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, [{"n": n} for n in range(4)], step=1_800_000)
    worker.start(sink(
        store, topic, flush_size="100", rotate_interval_ms="3600000", timezone="UTC", locale="en-US",
        partitioner_class="io.confluent.connect.storage.partitioner.HourlyPartitioner",
        timestamp_extractor="Record", s3_compression_type="gzip"))
    folder = "year=2023/month=11/day=14/hour="
    names = [f"{folder}22/{topic}+0+0000000000.json.gz", f"{folder}23/{topic}+0+0000000002.json.gz"]
    objects = wait_for_keys(store, topic, names[:1], worker)
    assert gzip.decompress(objects[names[0]]) == b'{"n":0}\n{"n":1}\n'


@pytest.mark.parametrize("codec", ["null", "deflate"])
def test_avro_files(store, worker, server, new_topic, codec):
    topic = new_topic()
    schema = {"type": "struct", "name": "shop.Order", "fields": [
        {"field": "id", "type": "int64"}, {"field": "note", "type": "string", "optional": True},
        {"field": "day", "type": "int32", "name": "org.apache.kafka.connect.data.Date", "version": 1}]}
    payloads = [{"id": 1, "note": "ä", "day": 2}, {"id": -70_000, "note": None, "day": -1}, {"id": 3, "day": 0}]
    produce(server, topic, [{"schema": schema, "payload": payload} for payload in payloads])
    worker.start(sink(
        store, topic, format_class="io.confluent.connect.s3.format.avro.AvroFormat", avro_codec=codec,
        value_converter_schemas_enable="true"))
    name = f"partition=0/{topic}+0+0000000000.avro"
    reader = fastavro.reader(io.BytesIO(wait_for_keys(store, topic, [name], worker)[name]))
    records = list(reader)
    assert reader.codec == codec and reader.writer_schema["name"] == "shop.Order"
    assert [(one["id"], one["note"], str(one["day"])) for one in records] == [
        (1, "ä", "1970-01-03"), (-70_000, None, "1969-12-31"), (3, None, "1970-01-01")]


def logical(kind, base, **more):
    return {"type": base, "name": f"org.apache.kafka.connect.data.{kind}", "version": 1} | more


ORDER = {"type": "struct", "name": "shop.Order", "fields": [
    {"field": "id", "type": "int64"}, {"field": "note", "type": "string", "optional": True},
    {"field": "paid", "type": "boolean"}, {"field": "weight", "type": "double"},
    {"field": "price"} | logical("Decimal", "bytes", parameters={"scale": "2"}),
    {"field": "day"} | logical("Date", "int32"), {"field": "hour"} | logical("Time", "int32"),
    {"field": "at", "optional": True} | logical("Timestamp", "int64"),
    {"field": "tags", "type": "array", "optional": True, "items": {"type": "string", "optional": True}},
    {"field": "lines", "type": "array", "items": {"type": "struct", "fields": [
        {"field": "sizes", "type": "array", "items": {"type": "int32"}}, {"field": "name", "type": "string"}]}},
    {"field": "stock", "type": "map", "keys": {"type": "string"}, "values": {"type": "int16", "optional": True}},
    {"field": "address", "type": "struct", "optional": True, "fields": [{"field": "city", "type": "string"}]}]}


def order(number):
    """A value as the converter wants it, and as readers of the file have to see it."""
    cents = 10 ** number * (-1) ** number
    raw = base64.b64encode(cents.to_bytes(17, "big", signed=True)).decode()
    sent = {
        "id": number, "note": None if number % 3 else f"n{number}ä", "paid": number % 2 == 0, "weight": number / 4,
        "price": raw, "day": number - 5, "hour": number * 1000, "at": None if number == 1 else START + number,
        "tags": [None, [], ["a", None, "b"]][number % 3], "lines": [
            {"sizes": list(range(size)), "name": str(size)} for size in range(number % 4)],
        "stock": {"x": number, "y": None} if number % 2 else {},
        "address": {"city": "Ulm"} if number % 2 else None}
    zone, day = datetime.UTC, datetime.date(1970, 1, 1)
    seen = sent | {
        "price": decimal.Decimal(cents).scaleb(-2), "day": day + datetime.timedelta(sent["day"]),
        "hour": datetime.time(0, 0, number),
        "at": sent["at"] and datetime.datetime.fromtimestamp(sent["at"] / 1000, zone)}
    return {"schema": ORDER, "payload": sent}, seen


def read_parquet(path, content):
    """Rows of a file, as dictionaries."""
    path.write_bytes(content)
    with duckdb.connect() as database:
        found = database.read_parquet(str(path))
        return [dict(zip(found.columns, row, strict=True)) for row in found.fetchall()]


def test_parquet_files(store, worker, server, new_topic, tmp_path):
    topic = new_topic()
    values, rows = zip(*map(order, range(30)), strict=True)
    produce(server, topic, values)
    ends = {"": ".snappy", "none": "", "gzip": ".gz", "zstd": ".zstd"}
    worker.start(*(sink(
        store, topic, name=f"parquet-{codec}", flush_size="30", topics_dir=f"parquet-{codec}",
        format_class="io.confluent.connect.s3.format.parquet.ParquetFormat", value_converter_schemas_enable="true",
        **({"parquet_codec": codec} if codec else {})) for codec in ends))
    for codec, end in ends.items():
        key = f"parquet-{codec}/{topic}/partition=0/{topic}+0+0000000000{end}.parquet"
        content = wait_for(lambda key=key: store.objects(key), f"{key}:\n{worker.tail()}")[key]
        for found, expected in zip(read_parquet(tmp_path / "file.parquet", content), rows, strict=True):
            assert found | {"hour": found["hour"].replace(tzinfo=None)} == expected


def test_large_parquet_files_have_row_groups(store, worker, server, new_topic, tmp_path):
    topic = new_topic()
    schema = {"type": "struct", "fields": [{"field": "text", "type": "string"}, {"field": "n", "type": "int32"}]}
    texts = [os.urandom(100_000).hex() for _ in range(120)]
    produce(server, topic, [{"schema": schema, "payload": {"text": text, "n": n}} for n, text in enumerate(texts)])
    requests = len(store.requests)
    worker.start(sink(
        store, topic, flush_size="120", value_converter_schemas_enable="true",
        format_class="io.confluent.connect.s3.format.parquet.ParquetFormat"))
    name = f"partition=0/{topic}+0+0000000000.snappy.parquet"
    content = wait_for_keys(store, topic, [name], worker)[name]
    path = tmp_path / "file.parquet"
    assert read_parquet(path, content) == [{"text": text, "n": n} for n, text in enumerate(texts)]
    groups = duckdb.sql(f"select distinct row_group_id from parquet_metadata('{path}')").fetchall()
    assert len(groups) > 2 and any("partNumber=" in path for _, path in store.requests[requests:])


@pytest.mark.parametrize("kinds, rotation", [
    ("aba", {"flush_size": "3"}),
    # The clock may finish files between any two records.
    ("ab", {"flush_size": "100", "rotate_schedule_interval_ms": "1000", "timezone": "Europe/Paris"}),
], ids=["size", "schedule"])
def test_size_or_schedule_finishes_the_files_of_all_fields(store, worker, server, new_topic, kinds, rotation):
    topic = new_topic()
    produce(server, topic, [{"kind": kind} for kind in kinds])
    worker.start(sink(
        store, topic, **rotation,
        partitioner_class="io.confluent.connect.storage.partitioner.FieldPartitioner", partition_field_name="kind"))
    names = [f"kind=a/{topic}+0+0000000000.json", f"kind=b/{topic}+0+0000000001.json"]
    objects = wait_for_keys(store, topic, names, worker)
    assert objects[names[0]] == b'{"kind":"a"}\n' * kinds.count("a")


def test_null_fields_have_their_own_directory(store, worker, server, new_topic):
    topic = new_topic()
    schema = {"type": "struct", "fields": [{"field": "country", "type": "string", "optional": True}]}
    produce(server, topic, [{"schema": schema, "payload": {"country": None}}])
    worker.start(sink(
        store, topic, flush_size="1", value_converter_schemas_enable="true", partition_field_name="country",
        partitioner_class="io.confluent.connect.storage.partitioner.FieldPartitioner"))
    wait_for_keys(store, topic, [f"country=null/{topic}+0+0000000000.json"], worker)


def test_keys_headers_tombstones_and_tags(store, worker, server, new_topic, tmp_path):
    topic, letters = new_topic(), new_topic()
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for key, value in [("a", b'{"n":1}'), (None, b'{"n":2}'), ("b", None), ("c", b'{"n":3}')]:
        producer.produce(topic, value, key, headers={"h": "7"})
    assert producer.flush(60) == 0
    # The response to the request for the tags is lost, which must not write the file again.
    store.troubles = {"PUT": [0, 0, 0, 0, 0, None]}
    worker.start(sink(
        store, topic, name="parts", store_kafka_keys="true", store_kafka_headers="true", behavior_on_null_values="write",
        headers_format_class="io.confluent.connect.s3.format.json.JsonFormat", s3_send_digest="true",
        keys_format_class="io.confluent.connect.s3.format.parquet.ParquetFormat", s3_object_tagging="true",
        s3_object_tagging_key_value_pairs="team:a b", errors_tolerance="all", errors_deadletterqueue_topic_name=letters))
    values, tombstones = f"partition=0/{topic}+0+0000000000", f"tombstone/{topic}+0+0000000002"
    keys, headers = ".keys.snappy.parquet", ".headers.json"
    wait_for(lambda: worker.get("/connectors/parts/offsets")["offsets"] == [
        {"partition": {"kafka_topic": topic, "kafka_partition": 0}, "offset": {"kafka_offset": 4}}], "offsets", 60)
    objects = wait_for_keys(store, topic, [
        f"{values}.json", *(name + part for name in (values, tombstones) for part in (keys, headers))], worker)
    assert objects[f"{values}.json"] == b'{"n":1}\n{"n":3}\n'
    assert objects[values + headers] == b'{"headers":[{"key":"h","value":"7"}]}\n' * 2
    assert read_parquet(tmp_path / "file", objects[values + keys]) == [{"key": "a"}, {"key": "c"}]
    assert read_parquet(tmp_path / "file", objects[tombstones + keys]) == [{"key": "b"}]
    tags = store.client.get_object_tagging(Bucket=store.bucket, Key=f"topics/{topic}/{values}.json")["TagSet"]
    assert {tag["Key"]: tag["Value"] for tag in tags} == {
        "startOffset": "0", "endOffset": "3", "recordCount": "2", "team": "a b"}
    assert [letter.value for letter in readers.with_confluent(server.bootstrap, letters, 1)] == [b'{"n":2}']


def test_older_records_are_projected(store, worker, server, new_topic):
    topic = new_topic()
    old = {"type": "struct", "name": "Order", "version": 1, "fields": [{"field": "n", "type": "int32"}]}
    new = old | {"version": 2, "fields": [*old["fields"], {"field": "unit", "type": "string", "default": "kg"}]}
    produce(server, topic, [
        {"schema": schema, "payload": {"n": n} | ({"unit": "g"} if schema is new else {})}
        for n, schema in enumerate([old, new, old, new])])
    worker.start(sink(store, topic, schema_compatibility="BACKWARD", value_converter_schemas_enable="true"))
    names = [f"partition=0/{topic}+0+000000000{n}.json" for n in (0, 1)]
    lines = wait_for_keys(store, topic, names, worker)[names[1]].splitlines()
    assert [json.loads(line)["unit"] for line in lines] == ["g", "kg", "g"]


def test_snappy_blocks_end_with_their_checksum(store, worker, server, new_topic):
    """The value has no schema, so it is written as Confluent's record Anything."""
    topic = new_topic()
    produce(server, topic, ["text"])
    worker.start(sink(
        store, topic, flush_size="1", avro_codec="snappy", format_class="io.confluent.connect.s3.format.avro.AvroFormat"))
    name = f"partition=0/{topic}+0+0000000000.avro"
    content = wait_for_keys(store, topic, [name], worker)[name]
    # The block follows the header's sync marker, the record count and the length.
    block = content[content.index(content[-16:]) + 18:-16]
    data = pyarrow.decompress(block[:-4], block[0], "snappy", asbytes=True)
    assert data == b"\0" * 6 + b"\2\10text\0\0" and zlib.crc32(data) == int.from_bytes(block[-4:])


def test_large_files_go_in_parts(store, worker, server, new_topic):
    topic = new_topic()
    values = [os.urandom(500_000).replace(b"\n", b"-") for _ in range(26)]
    produce(server, topic, values)
    requests = len(store.requests)
    # Each kind of request fails in some way; the answer to the second PUT is lost.
    error = b"<?xml version='1.0'?>\n\n<Error><Code>InternalError</Code></Error>"
    store.troubles = {"PUT": [503, None], "POST": [0, error]}
    worker.start(sink(store, topic, flush_size="25") | BYTES)
    name = f"partition=0/{topic}+0+0000000000.bin"
    objects = wait_for_keys(store, topic, [name], worker)
    assert objects[name] == b"".join(value + b"\n" for value in values[:25])
    sent = [path for method, path in store.requests[requests:] if method == "PUT"]
    assert len(sent) == 5 and all("partNumber=" in path for path in sent)
    assert store.uploads() == []


def test_what_is_open_is_given_up_in_the_end(store, worker, server, new_topic):
    topic = new_topic()
    produce(server, topic, [os.urandom(900_000) for _ in range(7)])
    requests = len(store.requests)
    worker.start(sink(store, topic, flush_size="25") | BYTES)
    # The store has the upload before the worker knows its id.
    wait_for(lambda: any("partNumber=" in path for _, path in store.requests[requests:]), f"part:\n{worker.tail()}")
    assert store.uploads()
    worker.stop()
    assert store.uploads() == [] and store.objects(f"topics/{topic}/") == {}


def test_nothing_is_lost_or_doubled_by_a_kill(store, worker, server, new_topic):
    topic = new_topic(partitions=3)
    count = 30_000
    produce(server, topic, [{"n": n} for n in range(count)])
    config = sink(store, topic, flush_size="500")
    worker.start(config)
    wait_for(lambda: len(store.objects(f"topics/{topic}/")) > 5, f"some files:\n{worker.tail()}")
    worker.kill()
    before = store.objects(f"topics/{topic}/")
    assert len(before) < count / 500 - 3, "the kill came too late to show anything"
    # Fills up what is open.
    produce(server, topic, [{"n": count + n} for n in range(3000)])
    worker.start(config)

    def all_numbers():
        objects = store.objects(f"topics/{topic}/")
        assert all(objects[key] == value for key, value in before.items()), "a finished file has changed"
        numbers = [json.loads(line)["n"] for value in objects.values() for line in value.splitlines()]
        return numbers if set(range(count)) <= set(numbers) else None

    found = wait_for(all_numbers, "all records", 40)
    assert len(found) == len(set(found))


def test_bucket_that_is_not_there(store, worker, new_topic):
    worker.start(sink(store, new_topic(), s3_bucket_name="nobodys"))
    worker.wait_for_states("s3", "RUNNING", "FAILED")
    trace = worker.get("/connectors/s3/status")["tasks"][0]["trace"]
    assert "nobodys" in trace and "s3.bucket.name" in trace


@pytest.mark.parametrize("change, texts", [
    ({"format.class": "com.example.OrcFormat"}, ["format.class", "OrcFormat", "json.JsonFormat"]),
    ({"format.class": "io.confluent.connect.s3.format.parquet.ParquetFormat", "parquet.codec": "lzo"},
     ["parquet.codec", "lzo", "snappy"]),
    ({"partitioner.class": "com.example.MyPartitioner"}, ["partitioner.class", "MyPartitioner", "FieldPartitioner"]),
    ({"hive.integration": "true"}, ["hive.integration", "true", "false"]),
    ({"s3.credentials.provider.class": "com.example.Roles"}, ["s3.credentials.provider.class", "aws.access.key.id"]),
    ({"flush.size": None}, ["flush.size"]),
])
def test_mistakes_in_the_config(store, worker, change, texts):
    worker.start()
    config = {key: value for key, value in (sink(store, "t") | change).items() if value is not None}
    answer = worker.call("POST", "/connectors", {"name": "s3", "config": config}, 400)
    assert all(text in answer["message"] for text in texts), answer
