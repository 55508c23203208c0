"""Debezium's connector for PostgreSQL: tables read on demand, and what belongs to a transaction."""

import json
import shutil
import threading

import confluent_kafka
import pytest
from martlet_server import wait_for
from postgres_server import PostgresServer
from test_postgres import Topics, source

SIGNALS = "CREATE TABLE signals (id varchar(42) PRIMARY KEY, type varchar(32) NOT NULL, data varchar(2048));"
# In an offset only while an incremental snapshot runs.
LAST_KEY = "incremental_snapshot_primary_key"


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture
def new_topics(server):
    readers = []

    def make(prefix):
        readers.append(Topics(server, prefix))
        return readers[-1]

    yield make
    for reader in readers:
        reader.consumer.close()


def capture(postgres, database, **more):
    """Changes only: the tables are read when a signal says so."""
    return source(postgres, database, database, **{
        "snapshot.mode": "no_data", "signal.data.collection": "public.signals", "table.include.list": "public.birds",
        "incremental.snapshot.chunk.size": "100"} | more)


def signal(postgres, database, type_, data=None):
    postgres.sql(database, f"INSERT INTO signals VALUES (gen_random_uuid(), '{type_}', '{json.dumps(data or {})}')")


def values(topics, topic):
    return [json.loads(one.value())["payload"] for one in topics.found.get(topic, []) if one.value()]


def is_running(postgres, database):
    """A slot is active while it is being made, too, and has no changes of that time."""
    return postgres.sql(database, "SELECT active AND confirmed_flush_lsn IS NOT NULL FROM pg_replication_slots "
                        "WHERE slot_name = current_database()")


def stored_offset(worker):
    offsets = worker.get("/connectors/inventory/offsets")["offsets"]
    return offsets[0]["offset"] if offsets else {}


def first_value(topics, topic, worker, matches):
    """Waits for the first value that matches, and parses each record only once."""
    checked = 0

    def found():
        nonlocal checked
        new = topics.wait(0, worker.tail).get(topic, [])[checked:]
        checked += len(new)
        return next(filter(matches, (json.loads(one.value())["payload"] for one in new if one.value())), None)

    return wait_for(found, f"matching record: {worker.tail()}", 120)


@pytest.mark.parametrize("strategy", ["insert_insert", "insert_delete"])
def test_rows_and_changes_meet_and_a_killed_worker_goes_on(worker, new_topics, postgres, strategy):
    database = f"birds_{strategy[7:]}"
    postgres.sql("postgres", f"CREATE DATABASE {database}")
    postgres.sql(database, f"{SIGNALS} CREATE TABLE birds (id int, part text, seen int, PRIMARY KEY (part, id)); "
                 "INSERT INTO birds SELECT g, 'part ' || g % 7, 0 FROM generate_series(1, 6000) g")
    config = capture(postgres, database, **{"incremental.snapshot.watermarking.strategy": strategy})
    topics = new_topics(database)
    worker.start(config)
    wait_for(lambda: is_running(postgres, database).strip() == "t", f"a reader {worker.tail()}")
    signal(postgres, database, "execute-snapshot", {"data-collections": ["public.b.*"], "type": "incremental"})
    topic, is_over = f"{database}.public.birds", threading.Event()

    def change():
        # Limited, so that a slow worker can catch up.
        for _ in range(100):
            if is_over.is_set():
                return
            postgres.sql(database, "UPDATE birds SET seen = seen + 1 WHERE id % 50 = floor(random() * 50); "
                         "DELETE FROM birds WHERE id IN (SELECT id FROM birds ORDER BY random() LIMIT 2)")

    changes = threading.Thread(target=change)
    changes.start()
    try:
        topics.wait(1500, worker.tail)
        # Offsets from before the signal have no snapshot progress either, so wait for one after the first chunk.
        first = first_value(topics, topic, worker, lambda one: one["op"] == "r")
        commit = int(json.loads(first["source"]["sequence"])[0])
        wait_for(lambda: stored_offset(worker).get("lsn_commit", 0) > commit, f"a stored chunk: {worker.tail()}", 120,
                 interval=0.02)
        worker.kill()
        worker.start(config)
        # Not by its output: the killed worker may have read all, far ahead of what Kafka had.
        wait_for(lambda: LAST_KEY not in stored_offset(worker), f"the end: {worker.tail()}", 120, interval=0.05)
    finally:
        is_over.set()
        changes.join()
    postgres.sql(database, "INSERT INTO birds VALUES (0, 'last', 0)")
    first_value(topics, topic, worker, lambda one: one["after"] and one["after"]["id"] == 0)
    known = {}
    for one in topics.found[topic]:
        value = json.loads(one.value())["payload"]["after"] if one.value() else None
        known[json.loads(one.key())["payload"]["id"]] = value and value["seen"]
    rows = dict(map(int, line.split("|")) for line in postgres.sql(database, "SELECT id, seen FROM birds").split())
    assert {key: seen for key, seen in known.items() if seen is not None} == rows
    read = [one for one in values(topics, topic) if one["op"] == "r"]
    assert {one["source"]["snapshot"] for one in read} == {"incremental"}
    assert len(read) > 5000 and list(topics.found) == [topic]
    # The restart goes on in the middle.
    ids = [one["after"]["id"] for one in read]
    assert ids.count(ids[0]) == 1


def test_snapshots_pause_stop_and_have_conditions(worker, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE chosen")
    postgres.sql("chosen", f"{SIGNALS} CREATE TABLE birds (id int PRIMARY KEY); CREATE TABLE empty (id int PRIMARY KEY);"
                 "CREATE TABLE loose (id int); INSERT INTO birds SELECT generate_series(1, 100000)")
    topics = new_topics("chosen")
    worker.start(capture(postgres, "chosen", **{
        "table.include.list": "public.birds,public.empty,public.loose", "incremental.snapshot.chunk.size": "1"}))
    wait_for(lambda: is_running(postgres, "chosen").strip() == "t", f"a reader {worker.tail()}")

    def said(words):
        wait_for(lambda: words in worker.output.read_text(), f"'{words}': {worker.tail()}")

    # Row by row it would take minutes.
    birds = {"data-collections": ["public.birds"]}
    signal(postgres, "chosen", "execute-snapshot", birds)
    topics.wait(1, worker.tail)
    signal(postgres, "chosen", "pause-snapshot")
    said("paused the incremental snapshot")
    signal(postgres, "chosen", "log", {"message": "paused at {}"})
    said('paused at {"')
    count = len(values(topics, "chosen.public.birds"))
    signal(postgres, "chosen", "resume-snapshot")
    topics.wait(count + 3, worker.tail)
    signal(postgres, "chosen", "stop-snapshot")
    said("continues with the tables []")
    signal(postgres, "chosen", "execute-snapshot", {
        "data-collections": ["public.empty", "public.loose", "public.nothing", "public.birds"],
        "additional-conditions": [{"data-collection": "public.birds", "filter": "id > 99997"}]})
    said("snapshot is complete")
    for words in ["names public.nothing, which matches no captured table", "skipping the table public.loose: the table has no primary key"]:
        assert words in worker.output.read_text()
    wait_for(lambda: topics.wait(0, worker.tail) and [
        one["after"]["id"] for one in values(topics, "chosen.public.birds")][-3:] == [99_998, 99_999, 100_000],
        "three rows")
    assert len(values(topics, "chosen.public.birds")) < 90_000
    assert worker.states("inventory") == ["RUNNING", "RUNNING"]


def test_signal_topic_starts_a_snapshot_by_a_surrogate_key(worker, server, new_topic, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE remote")
    postgres.sql("remote", f"{SIGNALS} CREATE TABLE birds (id int); INSERT INTO birds VALUES (2), (1), (3)")
    topic, topics = new_topic(), new_topics("remote")
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    for key, condition in [("other", "id < 3"), ("remote", "id > 1")]:
        data = {"data-collections": ["public.birds"], "surrogate-key": "id",
                "additional-conditions": [{"data-collection": "public.birds", "filter": condition}]}
        producer.produce(topic, b"not JSON", key)
        producer.produce(topic, json.dumps({"type": "execute-snapshot", "data": data}), key)
    assert producer.flush(60) == 0
    worker.start(capture(postgres, "remote", **{
        "signal.enabled.channels": "source,kafka", "signal.kafka.topic": topic,
        "signal.kafka.bootstrap.servers": server.bootstrap}))
    topics.wait(2, worker.tail)
    assert [one["after"]["id"] for one in values(topics, "remote.public.birds")] == [2, 3]


def test_records_name_their_transaction(worker, new_topics, postgres):
    postgres.sql("postgres", "CREATE DATABASE sums")
    postgres.sql("sums", "CREATE TABLE birds (id int PRIMARY KEY); CREATE TABLE notes (id int PRIMARY KEY, text text)")
    topics = new_topics("sums")
    worker.start(source(postgres, "sums", "sums", **{"provide.transaction.metadata": "true"}))
    wait_for(lambda: is_running(postgres, "sums").strip() == "t", f"a reader {worker.tail()}")
    postgres.sql("sums", "BEGIN; INSERT INTO notes VALUES (1, 'a'); INSERT INTO birds VALUES (9); "
                 "UPDATE notes SET id = 7; DELETE FROM birds; COMMIT")
    topics.wait(9, worker.tail)
    begin, end = values(topics, "sums.transaction")
    number = begin["id"].split(":")[0]
    assert begin == {"status": "BEGIN", "id": begin["id"], "event_count": None, "data_collections": None,
                     "ts_ms": begin["ts_ms"]}
    assert (end["status"], end["event_count"], end["id"].split(":")[0]) == ("END", 5, number)
    assert end["data_collections"] == [
        {"data_collection": "public.notes", "event_count": 3}, {"data_collection": "public.birds", "event_count": 2}]
    blocks = {topic: [one["transaction"] for one in values(topics, f"sums.public.{topic}")]
              for topic in ["notes", "birds"]}
    orders = {topic: [(one["total_order"], one["data_collection_order"]) for one in found]
              for topic, found in blocks.items()}
    assert orders == {"notes": [(1, 1), (3, 2), (4, 3)], "birds": [(2, 1), (5, 2)]}
    assert all(one["id"].startswith(f"{number}:") for found in blocks.values() for one in found)


def test_a_signal_table_that_is_not_there_is_named(worker, postgres):
    postgres.sql("postgres", "CREATE DATABASE quiet")
    worker.start(capture(postgres, "quiet"))
    wait_for(lambda: "CREATE TABLE \"public\".\"signals\"" in
             worker.get("/connectors/inventory/status")["tasks"][0].get("trace", ""), f"advice: {worker.tail()}")
