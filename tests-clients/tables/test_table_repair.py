"""`martlet tables verify`, `rebuild`, `replay` and `resume`."""

import concurrent.futures
import json

import pytest
from confluent_kafka import TopicPartition

from accidents import numbers
from lake import TIMEOUT
from martlet_server import wait_for

pytestmark = pytest.mark.tables


@pytest.fixture
def lake(new_lake):
    return new_lake().start()


def verdict(lake, topic, code):
    result = json.loads(lake.tool("tables", "verify", "--topic", topic, "--json", code=code))
    return {kind: count for kind, count in result["differences"].items() if count}, result


def purge(lake, topic, offset, partition=0):
    for future in lake.admin.delete_records([TopicPartition(topic, partition, offset)]).values():
        future.result(TIMEOUT)


def rewrite(lake, topic, change):
    """Replaces a table's rows as another engine would, and keeps its offsets."""
    import pyarrow

    table = lake.table(topic)
    rows = change(lake.rows(topic))
    table.overwrite(pyarrow.Table.from_pylist(rows, table.scan().to_arrow().schema))


def changed(**cells):
    return lambda rows: [rows[0], rows[1] | cells, *rows[2:]]


PLANTED = {
    "lost": ("append", lambda rows: rows[:1] + rows[2:], "missing", []),
    "repeated": ("append", lambda rows: [*rows, rows[1]], "duplicate", []),
    "invented": ("append", lambda rows: [*rows, rows[1] | {"_kafka_offset": 99}], "extra", []),
    "value": ("append", changed(n=7), "changed", ["n"]),
    "null": ("append", changed(text=None), "changed", ["text"]),
    "nested": ("append", changed(inner={"list": [2, 1]}), "changed", ["inner"]),
    "overflow": ("append", changed(_kafka_overflow=None), "changed", ["mixed"]),
    "header": ("append", changed(_kafka_headers=[]), "changed", ["_kafka_headers"]),
    "stale": ("upsert", lambda rows: [*rows[:-1], rows[-1] | {"n": 0, "_kafka_offset": 0}], "changed",
              ["_kafka_offset", "n"]),
    "returned": ("upsert", lambda rows: [*rows, rows[0] | {"_kafka_key": b"2", "_kafka_offset": 2}], "extra", []),
    "twice": ("upsert", lambda rows: [*rows, rows[-1]], "duplicate", [])}


def test_verify_finds_planted_differences_and_rebuild_removes_them(lake):
    for topic, (mode, *_) in PLANTED.items():
        lake.create(topic, mode, partition_by="")
        lake.produce({
            "topic": topic, "key": str(n % 4), "headers": [("h", b"v")],
            "value": json.dumps({"n": n, "text": "a", "inner": {"list": [1, 2]}, "mixed": [0, "x"][n % 2]})}
            for n in range(5))
        lake.produce([{"topic": topic, "key": "2", "value": None}])
    lake.catch_up(*PLANTED)
    for topic, (mode, change, kind, details) in PLANTED.items():
        before = lake.rows(topic)
        assert verdict(lake, topic, 0)[1]["equal"] == len(before) == (5 if mode == "append" else 3)
        rewrite(lake, topic, change)
        counts, result = verdict(lake, topic, 1)
        assert counts == {kind: 1} and result["examples"][0]["details"] == details, (topic, result)
        assert f"`martlet tables rebuild --topic {topic}`" in lake.repair("verify", topic, code=1)
        lake.repair("rebuild", topic)
        assert lake.rows(topic) == before and verdict(lake, topic, 0)[0] == {}
        assert "martlet.table.request" not in lake.tool("configs", "--describe", "--topic", topic)


def test_readers_see_no_gap_during_a_rebuild(lake):
    lake.create("t")
    lake.write("t", ({"n": n, "pad": "x" * 200} for n in range(50_000)))
    lake.catch_up("t")
    table_id, counts = lake.table("t").metadata.table_uuid, set()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        rebuilds = pool.submit(lambda: [lake.repair("rebuild", "t") for _ in range(3)])
        while not rebuilds.done():
            counts.add(lake.table("t").scan(selected_fields=("n",)).to_arrow().num_rows)
        rebuilds.result()
    assert counts == {50_000} and lake.table("t").metadata.table_uuid == table_id
    lake.write("t", [{"n": -1}])
    lake.catch_up("t")
    assert lake.duckdb.run("SELECT count(*), count(DISTINCT n) FROM m.kafka.t") == "50001|50001\n"


def test_a_rebuild_that_would_lose_rows_needs_consent(lake):
    lake.create("t")
    lake.write("t", numbers(5))
    lake.catch_up("t")
    purge(lake, "t", 2)
    assert "the topic no longer has their records: 2" in lake.repair("verify", "t", code=3)
    assert "would lose 2 of its rows" in lake.repair("rebuild", "t", code=1)
    assert lake.column("t", "n") == [0, 1, 2, 3, 4]
    lake.repair("rebuild", "t", "--allow-data-loss")
    assert lake.column("t", "n") == [2, 3, 4]


def test_the_commands_that_a_stop_names_work(lake):
    lake.create("t")
    lake.write("t", [{"n": 0}, {"n": 0}], key="n")
    lake.catch_up("t")
    assert "is running, not stopped" in lake.repair("resume", "t", code=1)
    lake.configure("t", mode="upsert")
    lake.await_state("t", "stopped", "martlet.table.mode=append")
    assert "cannot continue with upsert" in lake.repair("resume", "t", code=1)
    lake.write("t", [{"n": 1}], key="n")
    lake.follow_advice("t", "rebuild")
    assert lake.column("t", "n") == [0, 1]
    lake.configure("t", mode="append")
    lake.await_state("t", "stopped", "martlet.table.mode=upsert")
    lake.write("t", [{"n": 2}, {"n": 3}], key="n")
    purge(lake, "t", 4)
    lake.configure("t", mode="upsert")
    lake.await_state("t", "stopped", "Offsets 3 to 3 of t-0 were deleted")
    lake.follow_advice("t", "resume")
    lake.catch_up("t")
    assert lake.column("t", "n") == [0, 1, 3]


@pytest.mark.parametrize("mode", ["append", "upsert"])
def test_bad_records_are_loud_and_can_be_replayed(lake, mode):
    def with_schema(key, number):
        return {"topic": "t", "key": key, "value": b"\0\0\0\0\1" + bytes([2 * number])}

    lake.create("t", mode)
    lake.produce([
        {"topic": "t", "key": "older", "value": '{"n": 0}'}, with_schema("older", 1), with_schema("new", 2),
        with_schema("newer", 3), {"topic": "t", "key": "newer", "value": '{"n": 4}'}, with_schema("deleted", 5),
        {"topic": "t", "key": "deleted", "value": None}, {"topic": "t", "key": "broken", "value": "secret"}])
    lake.catch_up("t")
    wait_for(lambda: "Offset 1 of t-0 cannot become a row: schema ID 1" in lake.tails(), "log line", TIMEOUT)
    lake.node.kill()
    lake.start()
    wait_for(lambda: "table-bad-records" in lake.tool("doctor", code=None), "finding", TIMEOUT, 0.5)
    assert "bad" in verdict(lake, "t", 1)[0]
    assert "written: 0" in lake.repair("replay", "t", code=1)
    lake.register("t-value", '{"type": "record", "name": "R", "fields": [{"name": "n", "type": "long"}]}')
    for _ in range(2):
        assert "still has 1 record" in lake.repair("replay", "t", code=1)
        assert lake.column("t", "n") == ([0, 1, 2, 3, 4, 5] if mode == "append" else [1, 2, 4])
        assert lake.column("kafka_errors.t", "value") == [b"secret"]
    assert verdict(lake, "t", 1)[0] == {"bad": 1}


def test_a_rebuild_keeps_what_the_topic_cannot_give_again(lake):
    schema = '{"type": "record", "name": "R", "fields": [{"name": "n", "type": "long"}]}'
    for topic in "bad", "filled", "earlier", "moved":
        lake.create(topic, "upsert" if topic == "moved" else "append", 2, partition_by="")
    lake.write("bad", [lake.register("bad-value", schema) + b"\2"])
    for topic in "filled", "earlier", "moved":
        lake.write(topic, numbers(2), key="n")
    lake.catch_up("moved")
    lake.produce([{"topic": "moved", "partition": 1, "key": "0", "value": None}])
    lake.catch_up("bad", "filled", "earlier", "moved")

    for query in "", "?permanent=true":
        assert lake.request("DELETE", f"/subjects/bad-value{query}")[0] == 200
    with lake.table("filled").update_schema() as change:
        change.rename_column("n", "amount")
    lake.admin.delete_topics(["earlier"])["earlier"].result(TIMEOUT)
    wait_for(lambda: "earlier" not in lake.statuses(), "deletion", TIMEOUT, 0.1)
    lake.create("earlier", partition_by="")
    lake.write("earlier", [{"n": 7}])
    lake.await_state("earlier", "stopped", "created again")
    lake.follow_advice("earlier", "resume")
    lake.catch_up("earlier")
    assert lake.statuses()["earlier"]["lastError"] is None
    purge(lake, "moved", 1, partition=1)
    for topic in "earlier", "moved":
        assert verdict(lake, topic, 3)[0] == {}
    losses = {"bad": "are now bad", "filled": "column amount", "earlier": "an earlier log", "moved": "have moved"}
    for topic, loss in losses.items():
        before = lake.rows(topic)
        assert loss in lake.repair("rebuild", topic, code=1)
        assert [row["_kafka_offset"] for row in lake.rows(topic)] == [row["_kafka_offset"] for row in before]


def test_a_replay_sees_a_delete_in_another_partition(lake):
    lake.create("t", "upsert", 2)
    lake.produce([{"topic": "t", "partition": 0, "key": "k", "value": b"\0\0\0\0\1\2", "timestamp": 1000},
                  {"topic": "t", "partition": 1, "key": "k", "value": None, "timestamp": 2000}])
    lake.catch_up("t")
    lake.register("t-value", '{"type": "record", "name": "R", "fields": [{"name": "n", "type": "long"}]}')
    assert "superseded: 1" in lake.repair("replay", "t") and lake.rows("t") == []
