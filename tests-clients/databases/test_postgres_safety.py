"""The PostgreSQL source delivers every change with the configured protection, or fails."""

import itertools
import json
import pathlib
import shutil
import socket

import pytest
from connect_worker import ConnectWorker
from martlet_server import wait_for
from postgres_server import PASSWORD, PostgresServer
from test_postgres import Topics, source

RECORDED = json.loads((pathlib.Path(__file__).parent / "debezium/cases.json").read_text())
TABLES = "CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE refunds (id int PRIMARY KEY);"
FILTERED = {"publication.autocreate.mode": "filtered", "table.include.list": "public.orders"}
DATABASE = "safety"
RESET = """
    SELECT format('DROP PUBLICATION %I', pubname) FROM pg_publication \\gexec
    DROP SCHEMA IF EXISTS public, staging CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC;"""
numbers = itertools.count()


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    server.sql("postgres", f"CREATE DATABASE {DATABASE}")
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture(scope="module")
def worker(server, tmp_path_factory):
    worker = ConnectWorker(tmp_path_factory.mktemp("worker"), server.bootstrap).start()
    yield worker
    worker.stop()


class Pipeline:
    """A connector with a slot, a publication and a topic prefix of the same name, on an emptied database."""

    def __init__(self, server, worker, postgres, name, setup):
        self.worker, self.postgres, self.name = worker, postgres, name
        self.path = f"/connectors/{name}"
        self.topics = Topics(server, name)
        self.sql(RESET + setup)

    def sql(self, text):
        return self.postgres.sql(DATABASE, text).strip()

    def put(self, config):
        status, body, _ = self.worker.request("PUT", f"{self.path}/config", config | {"name": self.name})
        assert status in (200, 201), body

    def capture(self, config=None):
        self.put(source(self.postgres, self.name, self.name) | {"database.dbname": DATABASE} | (config or {}))

    def slot(self, expression):
        return self.sql(f"SELECT {expression} FROM pg_replication_slots WHERE slot_name = '{self.name}'")

    def offset(self):
        offsets = self.worker.get(f"{self.path}/offsets")["offsets"]
        return offsets[0]["offset"] if offsets else {}

    def wait_for_streaming(self):
        wait_for(lambda: self.offset() and "snapshot" not in self.offset() and self.slot("active") == "t",
                 f"streaming: {self.worker.tail()}", 60, interval=0.02)

    def stop(self):
        self.worker.call("PUT", f"{self.path}/stop", status=204)
        self.worker.wait_for_states(self.name, "STOPPED")
        wait_for(lambda: self.slot("active") != "t", "inactive slot")

    def resume(self):
        self.worker.call("PUT", f"{self.path}/resume", status=202)

    def failure(self):
        def trace():
            return "".join(task.get("trace", "") for task in self.worker.get(f"{self.path}/status")["tasks"])

        return wait_for(trace, f"failed task: {self.worker.tail()}", interval=0.02)

    def changes(self, count):
        """Returns the table, operation and id of each record."""
        found = self.topics.wait(count, self.worker.tail)
        values = [(topic, json.loads(one.value())["payload"]) for topic in sorted(found) for one in found[topic]]
        return [(topic.split(".")[-1], value["op"], (value["after"] or {}).get("id")) for topic, value in values]

    def close(self):
        self.topics.consumer.close()
        self.worker.request("DELETE", self.path)
        wait_for(lambda: self.slot("active") != "t", "inactive slot")
        self.slot("pg_drop_replication_slot(slot_name)")


@pytest.fixture
def new_pipeline(server, worker, postgres):
    pipelines = []

    def create(setup=TABLES, name=None):
        pipelines.append(Pipeline(server, worker, postgres, name or f"safety_{next(numbers)}", setup))
        return pipelines[-1]

    yield create
    for pipeline in pipelines:
        pipeline.close()


# Masks, filters and partitions


def reduced(message):
    """Returns a record's key and value in the form of `cases.json`."""
    key = json.loads(message.key())
    if message.value() is None:
        return [key["schema"], key["payload"]], None
    value = json.loads(message.value())
    row = next(field for field in value["schema"]["fields"] if field["field"] in ("after", "message"))
    payload = value["payload"]
    stable = {name: payload[name] for name in ("op", "before", "after", "message") if name in payload}
    origin = {name: payload["source"][name] for name in ("table", "snapshot")}
    return [key["schema"], key["payload"]], [row, stable | origin]


@pytest.mark.parametrize("name", RECORDED["cases"])
def test_records_match_debezium(new_pipeline, worker, name):
    case = RECORDED["cases"][name]
    pipeline = new_pipeline("\n".join(case["setup"]), name)
    pipeline.capture(case["config"])
    pipeline.wait_for_streaming()
    pipeline.sql("\n".join(case["changes"]))
    found = pipeline.topics.wait(len(case["records"]), worker.tail)
    expected = {}
    for record in case["records"]:
        parts = [part and [RECORDED["schemas"][part[0]], part[1]] for part in (record["key"], record["value"])]
        expected.setdefault(record["topic"], []).append(tuple(parts))
    assert sorted(found) == sorted(expected)
    for topic, messages in found.items():
        assert [reduced(one) for one in messages] == expected[topic], topic


def test_excluded_key_column_stays_in_the_key(new_pipeline, worker):
    pipeline = new_pipeline("CREATE TABLE people (id int PRIMARY KEY, name text); INSERT INTO people VALUES (1, 'a')")
    pipeline.capture({"column.exclude.list": "public.people.id"})
    key, value = reduced(pipeline.topics.wait(1, worker.tail)[f"{pipeline.name}.public.people"][0])
    assert (key[1], value[1]["after"]) == ({"id": 1}, {"name": "a"})


def test_partitions_of_a_captured_table_are_streamed_without_publishing_via_root(new_pipeline):
    pipeline = new_pipeline("""
        CREATE TABLE orders (id int PRIMARY KEY) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF orders FOR VALUES FROM (0) TO (10);
        CREATE TABLE high PARTITION OF orders FOR VALUES FROM (10) TO (20);
        INSERT INTO orders VALUES (1);""")
    pipeline.capture(FILTERED | {"skipped.operations": "none"})
    pipeline.wait_for_streaming()
    pipeline.sql("INSERT INTO orders VALUES (12); TRUNCATE low; INSERT INTO low VALUES (2); TRUNCATE orders;")
    assert [change[1:] for change in pipeline.changes(4)] == [("r", 1), ("c", 12), ("c", 2), ("t", None)]


def test_masks_and_exclusions_cover_partitions(new_pipeline, worker):
    pipeline = new_pipeline("""
        CREATE TABLE orders (id int PRIMARY KEY, v text, w text) PARTITION BY RANGE (id);
        CREATE TABLE low PARTITION OF orders FOR VALUES FROM (0) TO (10);
        INSERT INTO orders VALUES (1, 'secret', 'secret');""")
    pipeline.capture({"column.mask.with.3.chars": r"public.orders.v{1\,2}", "column.exclude.list": "public.orders.w"})
    pipeline.wait_for_streaming()
    pipeline.sql("INSERT INTO orders VALUES (2, 'secret', 'secret')")
    records = pipeline.topics.wait(3, worker.tail)[f"{pipeline.name}.public.low"]
    assert [reduced(one)[1][1]["after"] for one in records] == [{"id": 1, "v": "***"}, {"id": 2, "v": "***"}]


# Publications


def test_filtered_publication_follows_the_include_list(new_pipeline):
    pipeline = new_pipeline(TABLES + "INSERT INTO refunds VALUES (6)")
    pipeline.capture(FILTERED)
    pipeline.wait_for_streaming()
    pipeline.capture(FILTERED | {"table.include.list": "public.refunds"})
    wait_for(lambda: pipeline.sql("SELECT tablename FROM pg_publication_tables") == "refunds", "new table list")
    pipeline.sql("INSERT INTO refunds VALUES (7)")
    assert pipeline.changes(1) == [("refunds", "c", 7)]


@pytest.mark.parametrize("mode,publication,words", [
    ("disabled", "FOR TABLE refunds", "does not contain public.orders"),
    ("all_tables", "FOR TABLE refunds", "does not contain public.orders"),
    ("no_tables", "", "does not contain public.orders"),
    ("filtered", "FOR TABLE orders WITH (publish = 'insert')", "does not publish delete, update"),
])
def test_incomplete_publication_fails_the_task(new_pipeline, mode, publication, words):
    pipeline = new_pipeline(f"{TABLES} INSERT INTO orders VALUES (1); CREATE PUBLICATION given {publication}")
    pipeline.capture(FILTERED | {"publication.autocreate.mode": mode, "publication.name": "given"})
    assert words in pipeline.failure()


def test_table_created_while_streaming_is_added_or_reported(new_pipeline):
    pipeline = new_pipeline()
    pipeline.capture(FILTERED | {"table.include.list": "public.orders.*", "martlet.publication.check.interval.ms": 1})
    pipeline.wait_for_streaming()
    pipeline.sql("CREATE TABLE orders_new (id int PRIMARY KEY)")
    wait_for(lambda: "orders_new" in pipeline.sql("SELECT tablename FROM pg_publication_tables"), "added table")
    # This change arrives only after the check that added the table has finished.
    pipeline.sql("INSERT INTO orders VALUES (1)")
    pipeline.changes(1)
    pipeline.sql("INSERT INTO orders_new VALUES (2)")
    assert pipeline.changes(2) == [("orders", "c", 1), ("orders_new", "c", 2)]
    pipeline.sql("CREATE TABLE orders_filled AS SELECT 3 AS id")
    assert "rows were written to public.orders_filled" in pipeline.failure()


def test_table_recreated_while_stopped_fails_the_task_once(new_pipeline, worker):
    pipeline = new_pipeline()
    pipeline.capture(FILTERED)
    pipeline.wait_for_streaming()
    pipeline.stop()
    pipeline.sql("DROP TABLE orders; CREATE TABLE orders (id int PRIMARY KEY); INSERT INTO orders VALUES (1);")
    pipeline.resume()
    assert "rows were written to public.orders" in pipeline.failure()
    worker.request("POST", f"{pipeline.path}/tasks/0/restart")
    pipeline.sql("INSERT INTO orders VALUES (2)")
    assert pipeline.changes(1) == [("orders", "c", 2)]


@pytest.mark.parametrize("gap,words", [
    ("""ALTER PUBLICATION given DROP TABLE orders; INSERT INTO orders VALUES (2);
        ALTER PUBLICATION given ADD TABLE orders;""",
     "public.orders was dropped from the publication"),
    ("CREATE TABLE orders_late AS SELECT 1 AS id; ALTER PUBLICATION given ADD TABLE orders_late;",
     "rows were written to public.orders_late before"),
])
def test_gap_repaired_between_checks_fails_the_task(new_pipeline, gap, words):
    pipeline = new_pipeline(TABLES + "CREATE PUBLICATION given FOR TABLE orders")
    pipeline.capture({"publication.autocreate.mode": "disabled", "publication.name": "given",
                      "table.include.list": "public.orders.*", "martlet.publication.check.interval.ms": 1000})
    pipeline.wait_for_streaming()
    # The new table of the transaction has no gap, and must not be reported.
    pipeline.sql(f"""
        BEGIN; CREATE TABLE orders_good (id int); ALTER PUBLICATION given SET TABLE orders, orders_good; COMMIT;
        INSERT INTO orders_good VALUES (1); {gap}""")
    # A check that runs during the gap reports the missing table instead.
    failure = pipeline.failure()
    assert words in failure or "does not contain" in failure
    assert "orders_good" not in failure


# Slots

DROP = "SELECT pg_drop_replication_slot('{0}');"
RECREATE = DROP + "SELECT pg_create_logical_replication_slot('{0}', 'pgoutput');"
ADVANCE = "SELECT pg_replication_slot_advance('{0}', pg_current_wal_lsn());"


def interrupted(pipeline, statement):
    """Stops the connector, inserts row 2, runs the statement on the slot, and resumes."""
    pipeline.capture()
    pipeline.wait_for_streaming()
    pipeline.stop()
    pipeline.sql("INSERT INTO orders VALUES (2);" + statement.format(pipeline.name))
    pipeline.resume()


@pytest.mark.parametrize("statement,words", [(DROP, "no longer exists"), (ADVANCE, "recreated or advanced")])
def test_new_snapshot_repairs_a_slot_that_lost_changes(new_pipeline, statement, words):
    pipeline = new_pipeline()
    interrupted(pipeline, statement)
    assert words in pipeline.failure()
    pipeline.capture({"snapshot.mode": "when_needed"})
    assert pipeline.changes(1) == [("orders", "r", 2)]


def test_invalidated_slot_fails_the_task(new_pipeline):
    pipeline = new_pipeline()
    pipeline.capture()
    pipeline.wait_for_streaming()
    pipeline.stop()
    pipeline.sql("""
        ALTER SYSTEM SET max_slot_wal_keep_size = 0; SELECT pg_reload_conf();
        SELECT pg_switch_wal(); INSERT INTO orders VALUES (3); SELECT pg_switch_wal();""")
    wait_for(lambda: pipeline.sql("CHECKPOINT") == "" and pipeline.slot("wal_status") == "lost", "lost slot")
    pipeline.sql("ALTER SYSTEM RESET max_slot_wal_keep_size; SELECT pg_reload_conf();")
    pipeline.resume()
    assert "invalidated the slot" in pipeline.failure()


def test_recreated_slot_fails_the_task_unless_it_is_trusted(new_pipeline):
    pipeline = new_pipeline()
    interrupted(pipeline, RECREATE)
    assert "recreated or advanced" in pipeline.failure()
    pipeline.capture({"offset.mismatch.strategy": "trust_slot"})
    pipeline.sql("INSERT INTO orders VALUES (3)")
    assert pipeline.changes(1) == [("orders", "c", 3)]


def test_database_shuts_down_before_offsets_are_stored(new_pipeline, server, postgres, tmp_path):
    pipeline = new_pipeline(TABLES + "INSERT INTO orders VALUES (1);")
    slow = ConnectWorker(tmp_path, server.bootstrap, offset_flush_interval_ms=3_600_000)
    try:
        slow.start(source(postgres, pipeline.name, pipeline.name) | {"database.dbname": DATABASE})
        pipeline.changes(1)
        pipeline.sql("INSERT INTO orders VALUES (2)")
        pipeline.changes(2)
        postgres.stop()
        postgres.start()
        pipeline.sql("INSERT INTO orders VALUES (3)")
        assert [change[2] for change in pipeline.changes(3)] == [1, 2, 3]
    finally:
        slow.kill()


@pytest.mark.parametrize("has_flush_limit", [True, False])
def test_restart_after_the_idle_slot_advanced(new_pipeline, worker, has_flush_limit):
    pipeline = new_pipeline()
    pipeline.capture({"table.include.list": "public.orders"})
    pipeline.wait_for_streaming()
    pipeline.sql("INSERT INTO orders VALUES (1)")
    pipeline.changes(1)
    end = pipeline.sql("INSERT INTO refunds VALUES (0); SELECT pg_current_wal_lsn()")
    wait_for(lambda: pipeline.sql(f"INSERT INTO refunds VALUES ({next(numbers)})") == ""
             and pipeline.slot(f"confirmed_flush_lsn >= '{end}'") == "t", "advanced slot", interval=0.05)
    pipeline.stop()
    if not has_flush_limit:
        # The form in which earlier releases stored offsets.
        offset = {name: value for name, value in pipeline.offset().items() if name != "lsn_flush_limit"}
        worker.call("PATCH", f"{pipeline.path}/offsets",
                    {"offsets": [{"partition": {"server": pipeline.name}, "offset": offset}]})
    pipeline.sql("INSERT INTO orders VALUES (2)")
    pipeline.resume()
    assert pipeline.changes(2) == [("orders", "c", 1), ("orders", "c", 2)]


def test_snapshot_only_leaves_no_slot_and_no_publication(new_pipeline):
    pipeline = new_pipeline(TABLES + "INSERT INTO orders VALUES (1);")
    pipeline.capture({"snapshot.mode": "initial_only"})

    def ends():
        return pipeline.worker.output.read_text().count(f"{pipeline.name}-0 has reached the end")

    wait_for(lambda: ends() == 1, "complete snapshot", 60, interval=0.02)
    pipeline.stop()
    pipeline.resume()
    wait_for(lambda: ends() == 2, "second end of the source", 60, interval=0.02)
    assert pipeline.changes(1) == [("orders", "r", 1)]
    assert pipeline.slot("slot_name") == pipeline.sql("SELECT pubname FROM pg_publication") == ""


def test_configured_snapshot_repairs_a_dropped_slot(new_pipeline):
    pipeline = new_pipeline(TABLES + "INSERT INTO orders VALUES (1);")
    switches = {f"snapshot.mode.configuration.based.{name}": "true"
                for name in ("start.stream", "snapshot.on.data.error")}
    pipeline.capture(switches | {"snapshot.mode": "configuration_based"})
    pipeline.wait_for_streaming()
    pipeline.stop()
    pipeline.slot("pg_drop_replication_slot(slot_name)")
    pipeline.sql("INSERT INTO orders VALUES (2)")
    pipeline.resume()
    assert pipeline.changes(2) == [("orders", "r", 1), ("orders", "r", 2)]


def test_slot_is_dropped_on_stop(new_pipeline):
    pipeline = new_pipeline()
    pipeline.capture({"slot.drop.on.stop": "true"})
    pipeline.wait_for_streaming()
    pipeline.stop()
    wait_for(lambda: pipeline.slot("slot_name") == "", "dropped slot", 60)


# Privileges and validation


def new_role(pipeline, attributes="REPLICATION"):
    pipeline.sql(f"CREATE ROLE {pipeline.name} LOGIN {attributes} PASSWORD '{PASSWORD}'")
    return {"database.user": pipeline.name}


def test_snapshots_need_no_privilege_on_excluded_columns(new_pipeline):
    pipeline = new_pipeline("""
        CREATE TABLE staff (id int PRIMARY KEY, salary int); INSERT INTO staff VALUES (1, 100);
        CREATE TABLE signals (id text PRIMARY KEY, type text, data text); CREATE PUBLICATION given FOR ALL TABLES;""")
    user = new_role(pipeline)
    pipeline.sql(f"GRANT SELECT (id) ON staff TO {pipeline.name}; GRANT INSERT ON signals TO {pipeline.name}")
    pipeline.capture(user | {"publication.name": "given", "table.include.list": "public.staff",
                             "column.exclude.list": "public.staff.salary", "signal.data.collection": "public.signals"})
    pipeline.wait_for_streaming()
    pipeline.sql("""INSERT INTO signals VALUES ('a', 'execute-snapshot', '{"data-collections": ["public.staff"]}')""")
    assert pipeline.changes(2) == [("staff", "r", 1), ("staff", "r", 1)]


def errors(worker, config):
    """Returns the validation errors by key."""
    result = worker.call("PUT", "/connector-plugins/PostgresConnector/config/validate", config)
    return {one["value"]["name"]: one["value"]["errors"][0] for one in result["configs"] if one["value"]["errors"]}


def test_validation_names_the_key_that_is_wrong(new_pipeline, worker, postgres):
    pipeline = new_pipeline()
    config = source(postgres, pipeline.name, pipeline.name) | {"database.dbname": DATABASE}
    assert errors(worker, config) == {}
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        wrong = {"database.port": closed.getsockname()[1], "database.password": "wrong", "database.dbname": "none"}
        for key, value in wrong.items():
            assert key in errors(worker, config | {key: value})
    disabled = config | {"publication.autocreate.mode": "disabled"}
    assert "CREATE PUBLICATION" in errors(worker, disabled)["publication.name"]
    config |= new_role(pipeline, "")
    assert "ALTER ROLE" in errors(worker, config | {"snapshot.mode": "no_data"})["database.user"]
    pipeline.sql(f"ALTER ROLE {pipeline.name} REPLICATION")
    found = errors(worker, config)
    assert 'GRANT SELECT ON "public"."orders", "public"."refunds"' in found["database.user"]
    assert "FOR ALL TABLES" in found["publication.autocreate.mode"]
    assert pipeline.slot("slot_name") == pipeline.sql("SELECT pubname FROM pg_publication") == ""


def test_validation_reports_the_wal_level(worker, postgres):
    def restart(setting):
        postgres.sql(DATABASE, f"ALTER SYSTEM {setting}")
        postgres.stop()
        postgres.start()

    # The server does not start with this level while a logical slot exists.
    postgres.sql(DATABASE, "SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
    restart("SET wal_level = replica")
    try:
        config = source(postgres, DATABASE, "level")
        assert "wal_level = logical" in errors(worker, config)["database.hostname"]
        assert errors(worker, config | {"snapshot.mode": "initial_only"}) == {}
    finally:
        restart("RESET wal_level")


def test_value_that_a_required_field_cannot_hold_fails_the_task(new_pipeline):
    pipeline = new_pipeline("CREATE TABLE sums (n numeric(5,2) NOT NULL); INSERT INTO sums VALUES ('NaN');")
    pipeline.capture()
    assert "public.sums.n" in pipeline.failure() and "decimal.handling.mode=string" in pipeline.failure()


def test_rows_that_cannot_be_converted_are_skipped(new_pipeline, worker):
    pipeline = new_pipeline("""
        CREATE TABLE sums (id int PRIMARY KEY, n numeric(5,2) NOT NULL); INSERT INTO sums VALUES (1, 'NaN'), (2, 0);
        CREATE TABLE signals (id text PRIMARY KEY, type text, data text);""")
    pipeline.capture({"event.processing.failure.handling.mode": "warn", "table.include.list": "public.sums",
                      "signal.data.collection": "public.signals", "incremental.snapshot.chunk.size": "1"})
    pipeline.wait_for_streaming()
    pipeline.sql("""INSERT INTO sums VALUES (3, 'NaN'), (4, 0);
        INSERT INTO signals VALUES ('a', 'execute-snapshot', '{"data-collections": ["public.sums"]}')""")
    assert pipeline.changes(4) == [("sums", "r", 2), ("sums", "c", 4), ("sums", "r", 2), ("sums", "r", 4)]
    wait_for(lambda: "skipping the change at" in worker.output.read_text(), "warning", 60)


def test_large_rows_are_read_in_several_batches_and_chunks(new_pipeline):
    pipeline = new_pipeline("""
        CREATE TABLE files (id int PRIMARY KEY, body text);
        INSERT INTO files SELECT g, repeat('x', 400000) FROM generate_series(1, 30) g;
        CREATE TABLE signals (id text PRIMARY KEY, type text, data text);""")
    pipeline.capture({"table.include.list": "public.files", "signal.data.collection": "public.signals",
                      "column.truncate.to.1.chars": "public.files.body", "snapshot.fetch.size": "15"})
    pipeline.wait_for_streaming()
    pipeline.sql("""INSERT INTO signals VALUES ('a', 'execute-snapshot', '{"data-collections": ["public.files"]}')""")
    assert [change[2] for change in pipeline.changes(60)] == [*range(1, 31)] * 2
    assert int(pipeline.sql("SELECT count(*) FROM signals WHERE type = 'snapshot-window-open'")) > 1
