"""The S3 source of a real worker, against moto: what the sink wrote comes back."""

import base64
import collections
import datetime
import decimal
import io
import json

import confluent_kafka
import duckdb
import pyarrow
import pyarrow.parquet
import pytest
import readers
from connect_worker import JSON
from martlet_server import wait_for
from object_store import ObjectStore

FORMATS = "io.confluent.connect.s3.format"


@pytest.fixture(scope="module")
def store():
    store = ObjectStore()
    yield store
    store.close()


def common(store, name, **more):
    return {
        "name": name, "s3.region": "us-east-1", "s3.bucket.name": store.bucket, "store.url": store.url,
        "aws.access.key.id": "a", "aws.secret.access.key": "b", "value.converter": JSON,
        "value.converter.schemas.enable": "false", "format.class": f"{FORMATS}.json.JsonFormat",
        "errors.retry.delay.max.ms": "300",
    } | {key.replace("_", "."): value for key, value in more.items()}


def source(store, name, **more):
    return common(store, name) | {
        "connector.class": "io.confluent.connect.s3.source.S3SourceConnector", "s3.poll.interval.ms": "300",
        "confluent.topic.bootstrap.servers": "localhost:9092", "confluent.license": "",
    } | {key.replace("_", "."): value for key, value in more.items()}


def records(server, topic, partitions=1):
    return readers.with_confluent(server.bootstrap, topic, partitions)


@pytest.mark.parametrize("kind, more", [
    ("json.JsonFormat", {"s3.compression.type": "gzip"}),
    ("avro.AvroFormat", {"avro.codec": "deflate", "value.converter.schemas.enable": "true"}),
    ("parquet.ParquetFormat", {"value.converter.schemas.enable": "true"}),
    ("bytearray.ByteArrayFormat", {"value.converter": "org.apache.kafka.connect.converters.ByteArrayConverter"})])
def test_what_the_sink_wrote_comes_back(store, worker, server, new_topic, kind, more):
    topic, folder = new_topic(partitions=3), kind.split(".")[0]
    copy = new_topic(partitions=3)
    schema = {"type": "struct", "optional": False, "name": "shop.Order", "fields": [
        {"type": "int64", "optional": False, "field": "n"}, {"type": "string", "optional": True, "field": "text"}]}
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for n in range(300):
        payload = {"n": n, "text": f"ä{n}" if n % 2 else None}
        value = {"schema": schema, "payload": payload} if folder in ("avro", "parquet") else payload
        text = json.dumps(value, separators=(",", ":"), ensure_ascii=False)
        producer.produce(topic, text.encode(), partition=n % 3)
    assert producer.flush(30) == 0
    formats = {"format.class": f"{FORMATS}.{kind}", "topics.dir": folder} | more
    sink = common(store, f"sink-{folder}", topics=topic) | formats | {
        "connector.class": "io.confluent.connect.s3.S3SinkConnector", "flush.size": "25",
        "key.converter": "org.apache.kafka.connect.storage.StringConverter"}
    worker.start(sink, source(store, f"source-{folder}", tasks_max="2") | formats | {
        "transforms": "copy", "transforms.copy.type": "org.apache.kafka.connect.transforms.RegexRouter",
        "transforms.copy.regex": topic, "transforms.copy.replacement": copy})
    wait_for(lambda: len(records(server, copy, 3)) >= 300, f"all records:\n{worker.tail()}")
    originals, copies = ([(one.partition, one.value) for one in records(server, name, 3)] for name in (topic, copy))
    if folder != "bytearray":
        # Fields may come in another order.
        originals, copies = ([(p, json.loads(value)) for p, value in all_] for all_ in (originals, copies))
    assert copies == originals


def test_a_restart_goes_on_in_the_middle_of_a_file(store, worker, server, new_topic):
    topic = new_topic()
    count = 60_000
    lines = "".join(f'{{"n":{n}}}\n' for n in range(count))
    key = f"restart/{topic}/partition=0/{topic}+0+"
    store.client.put_object(Bucket=store.bucket, Key=f"{key}0000000000.json", Body=lines.encode())
    config = source(store, "restart", topics_dir="restart")
    # Only full batches are sent: the last lines are not in Kafka, however late the kill comes.
    worker.start(config | {"producer.override.linger.ms": "600000"})
    place = {"folder": f"restart/{topic}/partition=0/"}

    def stored():
        offsets = worker.get("/connectors/restart/offsets")["offsets"]
        return next((int(one["offset"]["fileOffset"]) for one in offsets if one["partition"] == place), 0)

    middle = wait_for(stored, f"offsets:\n{worker.tail()}")
    worker.kill()
    assert middle < count, "the kill came too late to show anything"
    worker.start(config)
    # A file that comes later is found, too.
    store.client.put_object(Bucket=store.bucket, Key=f"{key}{count:010}.json", Body=f'{{"n":{count}}}'.encode())
    last = f'{{"n":{count}}}'.encode()
    wait_for(lambda: records(server, topic)[-1].value == last, f"the last record:\n{worker.tail()}", 40)
    seen = collections.Counter(json.loads(one.value)["n"] for one in records(server, topic))
    assert set(seen) == set(range(count + 1)) and max(seen.values()) <= 2
    assert all(seen[n] == 1 for n in range(middle)), "it began before the stored offset"
    worker.stop()
    before = len(records(server, topic))
    worker.start(config)
    requests = len(store.requests)
    wait_for(lambda: sum("list-type" in path for _, path in store.requests[requests:]) > 2, "looks for new files")
    assert len(records(server, topic)) == before


def test_files_of_others_by_patterns(store, worker, server, new_topic):
    topic = new_topic()
    bodies = {"b.json": '{"n":1}\n{"n":2}', "a/c.json": '{"n":3}', "bad.json": '{"n":4}\nno json\n', "d.txt": "5"}
    for name, body in bodies.items():
        store.client.put_object(Bucket=store.bucket, Key=f"generic/{name}", Body=body.encode())
    config = source(
        store, "generic", mode="GENERIC", topics_dir="generic", topic_regex_list=f"{topic}:.*\\.json") | {
            "behavior.on.error": "log"}
    worker.start(config, config | {"name": "strict", "behavior.on.error": "fail"})
    worker.wait_for_states("strict", "RUNNING", "FAILED")
    trace = worker.get("/connectors/strict/status")["tasks"][0]["trace"]
    assert "generic/bad.json" in trace and "record 2" in trace and "behavior.on.error" in trace
    store.client.put_object(Bucket=store.bucket, Key="generic/a.json", Body=b'{"n":6}')

    def found():
        return {json.loads(one.value)["n"] for one in records(server, topic)} == {1, 2, 3, 6}

    wait_for(found, f"records:\n{worker.tail()}")


COUNT = 3000
STRUCT = pyarrow.struct([("x", pyarrow.float64()), ("names", pyarrow.list_(pyarrow.string()))])
COLUMNS = {
    "n": pyarrow.int64(), "small": pyarrow.int8(), "natural": pyarrow.uint32(), "ratio": pyarrow.float32(),
    "text": pyarrow.string(), "raw": pyarrow.binary(3), "flag": pyarrow.bool_(), "price": pyarrow.decimal128(20, 2),
    "day": pyarrow.date32(), "hour": pyarrow.time64("us"), "at": pyarrow.timestamp("ns", "UTC"),
    "tags": pyarrow.list_(pyarrow.string()), "points": pyarrow.list_(STRUCT),
    "stock": pyarrow.map_(pyarrow.string(), pyarrow.list_(pyarrow.int32())), "place": STRUCT}


def thing(n):
    """A row for pyarrow, and the value that comes of it."""
    day, cents = datetime.date(1970, 1, 1), (n - 5) * 10**(n % 15)
    point = {"x": n / 8, "names": ["a", None] if n % 2 else []}
    row = {
        "n": n * 7_000_000_000, "small": n % 100 - 50, "natural": 4_294_967_295 - n, "ratio": n / 4,
        "text": None if n % 5 == 0 else f"text ä {n // 3}", "raw": bytes([n % 256, 0, 255]), "flag": n % 3 == 0,
        "price": decimal.Decimal(cents).scaleb(-2), "day": day + datetime.timedelta(n - 9),
        "hour": datetime.time(0, 1, n % 60, 5000), "at": datetime.datetime.fromtimestamp(n, datetime.UTC),
        "tags": [None, [], ["x", None, f"{n}"]][n % 3], "points": [point] * (n % 4),
        "stock": [(f"k{key}", list(range(key))) for key in range(n % 3)], "place": point if n % 7 else None}
    value = row | {
        "raw": base64.b64encode(row["raw"]).decode(), "price": cents, "day": n - 9,
        "hour": 60_005 + n % 60 * 1000, "at": n * 1000, "stock": dict(row["stock"])}
    return row, value


def parquet_files():
    """Files of each codec, encoding and version of pages, by their names."""
    rows = [thing(n)[0] for n in range(COUNT)]
    table = pyarrow.Table.from_pylist(rows, pyarrow.schema(list(COLUMNS.items())))
    deltas = {
        "n": "DELTA_BINARY_PACKED", "small": "DELTA_BINARY_PACKED", "text": "DELTA_BYTE_ARRAY",
        "ratio": "BYTE_STREAM_SPLIT", "tags.list.element": "DELTA_LENGTH_BYTE_ARRAY", "flag": "RLE"}
    ways = {
        "none": {"use_dictionary": False}, "snappy": {}, "gzip": {"data_page_version": "2.0"},
        "zstd": {"use_dictionary": False, "column_encoding": deltas, "data_page_version": "2.0"},
        "lz4": {"use_dictionary": False, "column_encoding": deltas}}
    files = {}
    for codec, options in ways.items():
        file = io.BytesIO()
        pyarrow.parquet.write_table(
            table, file, compression=codec, row_group_size=1000, data_page_size=5000, write_batch_size=100, **options)
        files[codec] = file.getvalue()
    return files


def test_parquet_files_of_others(store, worker, server, new_topic, tmp_path):
    files = parquet_files()
    duckdb.sql(f"COPY (SELECT range AS n, 'b' || range % 9 AS text, [range, NULL] AS list, range::DECIMAL(9,1) AS price "
               f"FROM range({COUNT})) TO '{tmp_path / 'file'}' (FORMAT parquet, CODEC lz4_raw, PARQUET_VERSION v2)")
    files["duckdb"] = (tmp_path / "file").read_bytes()
    topics = {name: new_topic() for name in files}
    for name, body in files.items():
        store.client.put_object(Bucket=store.bucket, Key=f"others/{name}.parquet", Body=body)
    worker.start(source(
        store, "others", mode="GENERIC", topics_dir="others", format_class=f"{FORMATS}.parquet.ParquetFormat",
        record_batch_max_size="1000", value_converter_decimal_format="NUMERIC",
        topic_regex_list=",".join(f"{topic}:.*/{name}.parquet" for name, topic in topics.items())))
    expected = {name: [thing(n)[1] for n in range(COUNT)] for name in files} | {
        "duckdb": [{"n": n, "text": f"b{n % 9}", "list": [n, None], "price": n} for n in range(COUNT)]}
    for name, topic in topics.items():
        wait_for(lambda topic=topic: len(records(server, topic)) >= COUNT, f"rows of {name}:\n{worker.tail()}", 60)
        found = [json.loads(one.value, parse_float=decimal.Decimal) for one in records(server, topic)]
        for one in found:
            scale = 10 if name == "duckdb" else 100
            one["price"] = int(one["price"] * scale) // (scale if name == "duckdb" else 1)
        assert len(found) == COUNT
        for mine, theirs in zip(found, expected[name], strict=True):
            assert mine == theirs, name


def test_damaged_parquet_files_name_the_place(store, worker, server, new_topic):
    body = parquet_files()["snappy"]
    place = body.index(b"text", 2000)
    wrong = {
        "cut": (body[:-9], "not a Parquet file: PAR1 is missing at byte"), "text": (b"not a file at all", "not a Parquet file"),
        "page": (body[:place] + b"\xff" * 400 + body[place + 400:], "at byte")}
    for name, (content, _) in wrong.items():
        store.client.put_object(Bucket=store.bucket, Key=f"wrong-{name}/a.parquet", Body=content)
    worker.start(*(source(
        store, name, mode="GENERIC", topics_dir=f"wrong-{name}", format_class=f"{FORMATS}.parquet.ParquetFormat",
        topic_regex_list=f"{new_topic()}:.*") for name in wrong))
    for name, (_, text) in wrong.items():
        worker.wait_for_states(name, "RUNNING", "FAILED")
        trace = worker.get(f"/connectors/{name}/status")["tasks"][0]["trace"]
        assert f"wrong-{name}/a.parquet" in trace and text in trace, trace


@pytest.mark.parametrize("change, texts", [
    ({"format.class": "com.example.OrcFormat"}, ["format.class", "OrcFormat", "ParquetFormat"]),
    ({"mode": "GENERIC"}, ["topic.regex.list", "orders:.*"]), ({"s3.bucket.name": None}, ["s3.bucket.name"])])
def test_mistakes_in_the_config(store, worker, change, texts):
    worker.start()
    config = {key: value for key, value in (source(store, "x") | change).items() if value is not None}
    answer = worker.call("POST", "/connectors", {"name": "x", "config": config}, 400)
    assert all(text in answer["message"] for text in texts), answer
