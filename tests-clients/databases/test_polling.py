"""The JDBC source connectors: tables of PostgreSQL that are asked for new rows."""

import json
import shutil

import pytest
from martlet_server import wait_for
from postgres_server import PASSWORD, PostgresServer
from test_postgres import Topics

# A row, and the field that the connectors make of it.
TYPES = [
    ("smallint", "2", "int16", 2), ("int NOT NULL", "3", "int32", 3), ("bigint", "4", "int64", 4),
    ("real", "1.5", "float", 1.5), ("double precision", "0.1", "double", 0.1), ("boolean", "true", "boolean", True),
    ("varchar(9)", "'nine'", "string", "nine"), ("uuid", "'00000000-0000-0000-0000-00000000000a'", "string",
                                                 "00000000-0000-0000-0000-00000000000a"),
    ("jsonb", "'{\"a\": 1}'", "string", '{"a": 1}'), ("bytea", "'\\x00ff'", "bytes", "AP8="),
    ("numeric(5,2)", "1.5", "org.apache.kafka.connect.data.Decimal", "AJY="),
    ("date", "'1970-01-03'", "org.apache.kafka.connect.data.Date", 2),
    ("time", "'00:00:01.5'", "org.apache.kafka.connect.data.Time", 1500),
    ("timestamp", "'1970-01-01 00:00:01'", "org.apache.kafka.connect.data.Timestamp", 1000),
    ("timestamptz", "'1970-01-01 01:00:01+01'", "org.apache.kafka.connect.data.Timestamp", 1000),
    ("text", "NULL", "string", None), ("inet", "'::1'", None, None), ("int[]", "'{1}'", None, None),
]


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture
def new_topics(server):
    readers = []

    def make(prefix, *separator):
        readers.append(Topics(server, prefix, *separator))
        return readers[-1]

    yield make
    for reader in readers:
        reader.consumer.close()


def polling(postgres, database, mode, name=None, **more):
    name = name or f"{database}-{mode.replace('+', '-')}"
    return {
        "name": name, "connector.class": "io.confluent.connect.jdbc.JdbcSourceConnector", "mode": mode,
        "connection.url": f"jdbc:postgresql://127.0.0.1:{postgres.port}/{database}", "connection.user": "postgres",
        "connection.password": PASSWORD, "topic.prefix": f"{name}.", "poll.interval.ms": "100"} | more


def rows(topics, topic):
    return [json.loads(one.value())["payload"] for one in topics.found.get(topic, [])]


def test_rows_have_the_types_of_the_connector(worker, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE types")
    columns = ", ".join(f"c{number} {one[0]}" for number, one in enumerate(TYPES))
    postgres.sql("types", f"CREATE TABLE things ({columns}); INSERT INTO things VALUES "
                 f"({', '.join(one[1] for one in TYPES)})")
    topics = new_topics("types-bulk")
    worker.start(polling(postgres, "types", "bulk", **{"poll.interval.ms": "600000"}))
    record = topics.wait(1, worker.tail)["types-bulk.things"][0]
    value = json.loads(record.value())
    assert record.key() is None and value["schema"]["name"] == "things"
    known = {f"c{number}": one for number, one in enumerate(TYPES) if one[2]}
    assert {one["field"]: (one.get("name", one["type"]), one["optional"]) for one in value["schema"]["fields"]} == {
        name: (kind, "NOT NULL" not in column) for name, (column, _, kind, _) in known.items()}
    assert value["payload"] == {name: one[3] for name, one in known.items()}


def test_each_mode_finds_what_is_new_and_nothing_twice(worker, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE birds")
    postgres.sql("birds", """
        CREATE TABLE birds (id serial PRIMARY KEY, name text, at timestamp NOT NULL DEFAULT clock_timestamp());
        INSERT INTO birds (name) SELECT 'bird ' || g FROM generate_series(1, 2500) g;""")
    columns = {"incrementing.column.name": "id", "timestamp.column.name": "at"}
    configs = [polling(postgres, "birds", mode, **extra) for mode, extra in {
        "incrementing": {"batch.max.rows": "100"}, "timestamp": {"timestamp.column.name": "at"},
        "timestamp+incrementing": columns | {"query": "SELECT id, name, at FROM birds"}}.items()]
    topics = new_topics("birds", "-")
    worker.start(*configs)
    topics.wait(7500, worker.tail)
    postgres.sql("birds", "UPDATE birds SET name = 'crow', at = clock_timestamp() WHERE id = 7")
    topics.wait(7502, worker.tail)
    offsets = [{"partition": {"protocol": "1", "table": "public.birds"}, "offset": {"incrementing": 2500}}]
    wait_for(lambda: worker.get("/connectors/birds-incrementing/offsets")["offsets"] == offsets,
             f"the stored offset: {worker.tail()}")
    worker.stop()
    postgres.sql("birds", "INSERT INTO birds (name) VALUES ('owl'), ('tit')")
    worker.start(*configs)
    topics.wait(7508, worker.tail)
    names = [f"bird {number}" for number in range(1, 2501)]
    updates = {"birds-incrementing.birds": [], "birds-timestamp.birds": ["crow"], "birds-timestamp-incrementing.": ["crow"]}
    assert {topic: [row["name"] for row in rows(topics, topic)] for topic in topics.found} == {
        topic: [*names, *more, "owl", "tit"] for topic, more in updates.items()}


def test_new_tables_are_found_and_divided_among_tasks(worker, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE zoo")
    postgres.sql("zoo", "CREATE TABLE apes (id serial PRIMARY KEY); INSERT INTO apes VALUES (1); "
                 "CREATE VIEW old AS SELECT * FROM apes")
    topics = new_topics("zoo-incrementing")
    worker.start(polling(postgres, "zoo", "incrementing", **{"tasks.max": "2", "table.poll.interval.ms": "100"}))
    topics.wait(1, worker.tail)
    postgres.sql("zoo", "CREATE TABLE bears (id int GENERATED ALWAYS AS IDENTITY); INSERT INTO bears DEFAULT VALUES")
    found = topics.wait(2, worker.tail)
    assert sorted(found) == ["zoo-incrementing.apes", "zoo-incrementing.bears"]
    wait_for(lambda: worker.states("zoo-incrementing") == ["RUNNING"] * 3, f"two tasks: {worker.tail()}")
    # A table that is gone does not stop the others.
    postgres.sql("zoo", "DROP TABLE bears; INSERT INTO apes VALUES (2)")
    topics.wait(3, worker.tail)
    wait_for(lambda: worker.states("zoo-incrementing") == ["RUNNING"] * 2, f"one task: {worker.tail()}")


def test_columns_that_cannot_tell_new_rows_are_named(worker, postgres):
    postgres.sql("postgres", "CREATE DATABASE loose")
    postgres.sql("loose", "CREATE TABLE notes (id int, text text)")
    worker.start(*[polling(postgres, "loose", "incrementing", name, **{"incrementing.column.name": column})
                   for name, column in [("null", "id"), ("missing", "number"), ("none", "")]])

    def traces():
        return [worker.get(f"/connectors/{name}/status")["tasks"][0].get("trace", "")
                for name in ["null", "missing", "none"]]

    wait_for(lambda: all(traces()), f"three failures: {worker.tail()}")
    for words, trace in zip(["id of public.notes is nullable", "no column number", "set incrementing.column.name"],
                            traces(), strict=True):
        assert words in trace
