"""With `martlet.table.copies`, the records of a table converge to its rows, whatever happens to the database (ADR 86).

SEEDS sets the number of random tables, and SEED the first seed.
"""

import base64
import datetime
import decimal
import json
import os
import random
import shutil
import time

import pytest

from martlet_server import wait_for
from mysql_server import MySQLServer
from postgres_server import PostgresServer
from random_sql import RandomTable, database_rows
from test_postgres import Topics, source

pytestmark = pytest.mark.slow
SEEDS, FIRST_SEED = int(os.environ.get("SEEDS", "20")), int(os.environ.get("SEED", "1"))
ROUNDS = ["calm", "calm", "kill", "calm", "offline", "calm", "kill", "calm", "lose the log", "calm", "kill", "calm"]
EPOCH = datetime.datetime(1970, 1, 1)
HEADER = "__martlet.table"


def decode(schema, value):
    """Converts a value of the JSON converter as `database_rows` does."""
    name = schema.get("name", "").split(".")[-1]
    assert schema["optional"] and "default" not in schema
    if value is None:
        return None
    if name == "Decimal":
        unscaled = int.from_bytes(base64.b64decode(value), signed=True)
        return decimal.Decimal(unscaled).scaleb(-int(schema["parameters"]["scale"]))
    if name == "Date":
        return EPOCH.date() + datetime.timedelta(value)
    if name == "MicroTimestamp":
        return EPOCH + datetime.timedelta(microseconds=value)
    return base64.b64decode(value) if schema["type"] == "bytes" else value


class Replica:
    """A table that is built from a topic, by the protocol of ADR 86."""

    def __init__(self):
        self.rows, self.copy, self.problem = {}, None, None
        self.caveats, self.problems, self.copies = [], [], 0

    def apply(self, message):
        headers, event = [(key, value.decode()) for key, value in message.headers()], json.loads(message.value())
        named = dict(headers)
        assert message.partition() == 0 and HEADER in named
        fields, payload = event["schema"]["fields"][1]["fields"], event["payload"]
        markers = [name for name in ("copy", "copied", "columns", "problem") if f"{HEADER}.{name}" in named]
        if markers:
            assert len(markers) == 1 and message.key() is None and named[f"{HEADER}.connector"] == "inventory"
            assert payload["op"] == ("t" if markers == ["copy"] else "m")
            self.caveats = [value for key, value in headers if key in (f"{HEADER}.caveat", f"{HEADER}.blindspot")]
            self.mark(markers[0], named[f"{HEADER}.{markers[0]}"], [field["field"] for field in fields])
            return
        assert (payload["op"] == "r") == (self.copy is not None) and not self.problem
        rows, key = self.rows if self.copy is None else self.copy, json.dumps(json.loads(message.key())["payload"])
        if payload["op"] == "d":
            rows.pop(key, None)
        else:
            rows[key] = {field["field"]: decode(field, payload["after"][field["field"]]) for field in fields}

    def mark(self, marker, text, columns):
        if marker == "copied":
            self.rows, self.copies = dict(self.copy), self.copies + 1
        if marker == "columns":
            self.rows = {key: {name: row.get(name) for name in columns} for key, row in self.rows.items()}
        self.copy = {} if marker == "copy" else None
        self.problem = text if marker == "problem" else None
        self.problems += [text] * (marker == "problem")

    def equals(self, rows):
        def ordered(found):
            return sorted(found, key=lambda row: row.get("id", row.get("ident")) or 0)

        return self.copies > 0 and not self.problem and self.copy is None and ordered(self.rows.values()) == rows


class Capture:
    """A database, a connector and the replicas of its tables. The tables are in `shop`."""

    def __init__(self, server, worker, prefix, config):
        self.worker, self.prefix, self.replicas = worker, prefix, {}
        self.topics = Topics(server, f"{prefix}.shop")
        self.config = config | {"name": "inventory", "martlet.table.copies": "true", "snapshot.mode": "when_needed"}

    def start(self):
        self.worker.start(self.config)

    def restart(self):
        self.worker.stop()
        self.start()

    def __getitem__(self, table):
        return self.replicas.setdefault(f"{self.prefix}.{table}", Replica())

    def wait(self, condition, what=lambda: ""):
        deadline = time.monotonic() + 60 + SEEDS
        while not condition():
            assert "FAILED" not in self.worker.states("inventory"), self.worker.get("/connectors/inventory/status")
            assert time.monotonic() < deadline, f"{what()}\n{self.worker.tail()}"
            self.topics.assign()
            for message in self.topics.consumer.consume(10000, 0.2):
                if not message.error():
                    self.replicas.setdefault(message.topic(), Replica()).apply(message)

    def expect(self, table, *rows):
        self.wait(lambda: self[table].equals(list(rows)), lambda: vars(self[table]))

    def expect_problem(self, table, word):
        self.wait(lambda: word in (self[table].problem or ""), lambda: vars(self[table]))


class PostgresCapture(Capture):
    dialect = "postgres"

    def __init__(self, server, worker, prefix):
        self.database = PostgresServer()
        self.sql("CREATE SCHEMA shop")
        more = {"martlet.table.check.interval.ms": 500}
        super().__init__(server, worker, prefix, source(self.database, "postgres", prefix, **more))

    def sql(self, text):
        return self.database.sql("postgres", text)

    def lose_log(self):
        wait_for(lambda: self.sql("SELECT active FROM pg_replication_slots") == "f\n", "idle slot", 60, 0.1)
        self.sql("SELECT pg_drop_replication_slot('postgres')")

    def close(self):
        self.database.stop("immediate")
        shutil.rmtree(self.database.folder)


class MariaDBCapture(Capture):
    dialect = "mariadb"

    def __init__(self, server, worker, prefix):
        self.database = MySQLServer()
        self.sql, self.close = self.database.sql, self.database.close
        self.sql("CREATE DATABASE shop")
        super().__init__(server, worker, prefix, self.database.config(
            prefix, database_include_list="shop", schema_history_internal_kafka_topic=f"history-{prefix}",
            schema_history_internal_kafka_bootstrap_servers=server.bootstrap))

    def start(self):
        """Alternates between views with and without a lock."""
        key = "snapshot.locking.mode"
        self.config[key] = "minimal" if self.config.get(key) == "none" else "none"
        super().start()

    def lose_log(self):
        def purge():
            self.sql(f"PURGE BINARY LOGS TO '{self.sql('SHOW MASTER STATUS').split()[0]}'")
            return len(self.sql("SHOW BINARY LOGS").splitlines()) == 1

        self.database.disconnect_readers()
        self.sql("FLUSH BINARY LOGS")
        wait_for(purge, "purged binlog", 60, 0.2)


@pytest.fixture
def worker_properties():
    """A killed worker repeats up to two seconds of records."""
    return {"offset_flush_interval_ms": 2000}


POSTGRES = pytest.param(PostgresCapture, marks=pytest.mark.postgres, id="postgres")
MARIADB = pytest.param(MariaDBCapture, marks=pytest.mark.mariadb, id="mariadb")


@pytest.fixture(params=[POSTGRES, MARIADB])
def capture(request, server, worker):
    made = request.param(server, worker, f"copies{random.getrandbits(32)}")
    yield made
    worker.kill()
    made.topics.consumer.close()
    made.close()


def converge(capture, tables):
    rows = database_rows(capture.sql, tables)

    def is_right(table):
        replica = capture[table.name]
        return table.problem in (replica.problem or "") if table.problem else replica.equals(rows[table.name])

    def report():
        wrong = [table for table in tables if not is_right(table)]
        name = wrong[0].name
        return (f"{[table.name for table in wrong]} differ. Expected {wrong[0].problem or rows[name]!s:.3000}\n"
                f"found {vars(capture[name])!s:.3000}")

    capture.wait(lambda: all(map(is_right, tables)), report)


def test_random_tables_converge(capture):
    seeds, chance = range(FIRST_SEED, FIRST_SEED + SEEDS), random.Random(FIRST_SEED)
    tables = [RandomTable(capture.dialect, f"shop.t{seed}", seed) for seed in seeds]
    capture.sql("".join(table.create().script for table in tables))
    capture.start()
    converge(capture, tables)
    history = {table.name: [] for table in tables}

    def change(count):
        steps = [(table.name, table.step()) for _ in range(count) for table in tables]
        for name, step in steps:
            history[name].append(step)
        capture.sql("".join(step.script for _, step in steps))

    for accident in ROUNDS:
        if accident in ("offline", "lose the log"):
            capture.worker.kill()
        change(2)
        if accident == "kill":
            time.sleep(chance.uniform(0, 1.5))
            capture.worker.kill()
        if accident == "lose the log":
            capture.lose_log()
        if accident != "calm":
            capture.start()
        change(2)
        converge(capture, tables)
    for name, steps in history.items():
        allowed = {step.problem for step in steps} | {"dropped" for step in steps if step.kind == "recreate"}
        assert [one for one in capture[name].problems if not any(word in one for word in allowed - {None})] == []
    replicas = [capture[name] for name in history]
    print(f"{SEEDS} tables, {sum(map(len, history.values()))} steps, {sum(one.copies for one in replicas)} copies, "
          f"{sum(len(one.problems) for one in replicas)} problems")


def test_compatible_changes_and_restarts_need_no_copy(capture):
    large = random.Random(1).randbytes(3000).hex()
    capture.sql(f"""
        CREATE TABLE shop.t (id int PRIMARY KEY, a varchar(5) DEFAULT 'x', b int, large text);
        CREATE TABLE shop.other (id int PRIMARY KEY); INSERT INTO shop.t VALUES (1, NULL, 1, '{large}')""")
    capture.start()
    capture.expect("shop.t", {"id": 1, "a": None, "b": 1, "large": large})
    widen = "ALTER a TYPE varchar(9)" if capture.dialect == "postgres" else "MODIFY a varchar(9)"
    capture.sql(f"ALTER TABLE shop.t ADD c int, DROP b, {widen}; UPDATE shop.t SET c = 2, id = 3")
    capture.expect("shop.t", {"id": 3, "a": None, "c": 2, "large": large})
    capture.sql("ALTER TABLE shop.t DROP large, ADD d int")
    capture.expect("shop.t", {"id": 3, "a": None, "c": 2, "d": None})
    capture.config[f"martlet.table.copy.{capture.prefix}.shop.other"] = "1"
    capture.restart()
    capture.sql("DELETE FROM shop.t")
    capture.expect("shop.t")
    capture.wait(lambda: capture["shop.other"].copies == 2)
    assert (capture["shop.t"].copies, capture["shop.t"].problems, capture["shop.t"].caveats) == (1, [], [])


def test_a_value_without_a_representation_stops_only_its_table(capture):
    type_, value, word = {
        "postgres": ("int[]", "'{{1},{2}}'", "dimensions"), "mariadb": ("date", "'0000-00-00'", "zero date"),
    }[capture.dialect]
    capture.sql(f"CREATE TABLE shop.t (id int PRIMARY KEY, v {type_}); CREATE TABLE shop.other (id int PRIMARY KEY)")
    capture.start()
    capture.expect("shop.t")
    capture.sql(f"INSERT INTO shop.t VALUES (1, {value}); INSERT INTO shop.other VALUES (1)")
    capture.expect_problem("shop.t", word)
    assert "shop.t.v" in capture["shop.t"].problem
    capture.expect("shop.other", {"id": 1})
    capture.restart()
    capture.wait(lambda: len(capture["shop.t"].problems) == 2)
    capture.sql("UPDATE shop.t SET v = NULL")
    capture.config["table.exclude.list"] = "shop.other"
    capture.restart()
    capture.expect("shop.t", {"id": 1, "v": None})
    capture.expect_problem("shop.other", "not captured")


@pytest.mark.parametrize("capture", [POSTGRES], indirect=True)
def test_partitions_enums_and_identities_of_postgresql(capture):
    capture.sql("""
        CREATE TYPE mood AS ENUM ('calm'); CREATE TABLE shop.t (id int PRIMARY KEY, m mood) PARTITION BY LIST (id);
        CREATE TABLE shop.p1 PARTITION OF shop.t FOR VALUES IN (1); INSERT INTO shop.t VALUES (1, 'calm');
        CREATE TABLE shop.p2 (m mood, id int PRIMARY KEY); INSERT INTO shop.p2 VALUES ('calm', 2)""")
    capture.config |= {"table.include.list": "shop.t", "publication.autocreate.mode": "filtered"}
    capture.start()
    capture.expect("shop.t", {"id": 1, "m": "calm"})
    capture.sql("ALTER TYPE mood ADD VALUE 'glad'; UPDATE shop.t SET m = 'glad'")
    capture.expect("shop.t", {"id": 1, "m": "glad"})
    assert capture["shop.t"].copies == 1
    capture.sql("ALTER TABLE shop.t ATTACH PARTITION shop.p2 FOR VALUES IN (2)")
    capture.expect("shop.t", {"id": 1, "m": "glad"}, {"id": 2, "m": "calm"})
    capture.sql("UPDATE shop.t SET m = 'glad'")
    capture.expect("shop.t", {"id": 1, "m": "glad"}, {"id": 2, "m": "glad"})
    capture.sql("ALTER TYPE mood RENAME VALUE 'glad' TO 'happy'")
    capture.expect("shop.t", {"id": 1, "m": "happy"}, {"id": 2, "m": "happy"})
    capture.sql("DROP TABLE shop.p1")
    capture.expect("shop.t", {"id": 2, "m": "happy"})
    capture.sql("ALTER TABLE shop.p2 REPLICA IDENTITY NOTHING")
    capture.expect_problem("shop.t", "replica identity")
    capture.sql("ALTER TABLE shop.p2 REPLICA IDENTITY FULL, ALTER m SET NOT NULL; ALTER TABLE shop.t ADD q tsquery")
    capture.expect("shop.t", {"id": 2, "m": "happy"})
    capture.wait(lambda: "the column q" in "".join(capture["shop.t"].caveats))


@pytest.mark.parametrize("capture", [POSTGRES], indirect=True)
def test_the_stream_survives_a_lookup_that_waits_for_a_lock(capture):
    capture.sql("""
        ALTER SYSTEM SET wal_sender_timeout = '3s'; SELECT pg_reload_conf();
        CREATE TABLE shop.t (id int PRIMARY KEY, g int GENERATED ALWAYS AS (id * 2) STORED)""")
    capture.start()
    capture.expect("shop.t")
    # Within one block, the lock follows the commit before the connector can look up the row.
    capture.sql("""DO $$ BEGIN
        INSERT INTO shop.t VALUES (1); COMMIT; LOCK shop.t; PERFORM pg_sleep(5); END $$""")
    capture.expect("shop.t", {"id": 1, "g": 2})
    assert capture["shop.t"].copies == 1
    assert "replication timeout" not in (capture.database.folder / "log").read_text()


def test_a_copy_of_many_batches_is_consistent_with_concurrent_changes(capture):
    numbers = "generate_series(1, 30000) seq" if capture.dialect == "postgres" else "shop.seq_1_to_30000"
    capture.sql(f"CREATE TABLE shop.t (id int PRIMARY KEY, n int); INSERT INTO shop.t SELECT seq, 0 FROM {numbers}")
    capture.start()
    capture.sql("UPDATE shop.t SET n = n + 1 WHERE id IN (1, 30000);" * 2000)
    capture.expect("shop.t", *({"id": one, "n": 2000 * (one in (1, 30000))} for one in range(1, 30001)))
    assert capture["shop.t"].copies == 1


def test_other_tables_keep_their_records(capture):
    """Only the table with a token is copied. The rows of a select override are marked."""
    capture.sql("""
        CREATE TABLE shop.t (id int PRIMARY KEY); CREATE TABLE shop.other (id int PRIMARY KEY);
        INSERT INTO shop.t VALUES (1); INSERT INTO shop.other VALUES (1), (2)""")
    key = "snapshot.select.statement.overrides"
    capture.config |= {
        "martlet.table.copies": "false", f"martlet.table.copy.{capture.prefix}.shop.t": "1", key: "shop.other",
        f"{key}.shop.other": "SELECT * FROM shop.other WHERE id = 2"}
    capture.start()
    found = {
        topic.split(".")[-1]: [[name for name, _ in one.headers() if "martlet" in name][0] for one in messages]
        for topic, messages in capture.topics.wait(4, capture.worker.tail).items()}
    assert found == {"other": ["__martlet.snapshot.partial"], "t": [f"{HEADER}.copy", HEADER, f"{HEADER}.copied"]}


@pytest.mark.parametrize("capture", [MARIADB], indirect=True)
def test_partitions_rollbacks_and_cascades_of_mariadb(capture):
    capture.sql("""
        USE shop; CREATE TABLE t (id int PRIMARY KEY) PARTITION BY LIST (id) (
            PARTITION a VALUES IN (1, 3), PARTITION b VALUES IN (2));
        CREATE TABLE u (id int PRIMARY KEY); INSERT INTO t VALUES (1), (2); INSERT INTO u VALUES (3);
        CREATE TABLE v (id int PRIMARY KEY, f float, up int, FOREIGN KEY (up) REFERENCES v (id) ON DELETE CASCADE);
        INSERT INTO v VALUES (1, 1234567, NULL)""")
    capture.start()
    capture.expect("shop.v", {"id": 1, "f": 1234567, "up": None})
    assert "cascading" in "".join(capture["shop.v"].caveats)
    capture.sql("ALTER TABLE shop.t EXCHANGE PARTITION a WITH TABLE shop.u")
    capture.expect("shop.t", {"id": 2}, {"id": 3})
    capture.expect("shop.u", {"id": 1})
    capture.sql("""
        ALTER TABLE shop.t TRUNCATE PARTITION b;
        XA START 'x'; INSERT INTO shop.u VALUES (8); XA END 'x'; XA PREPARE 'x'; XA ROLLBACK 'x';
        INSERT INTO shop.u VALUES (9)""")
    capture.expect("shop.u", {"id": 1}, {"id": 9})
    capture.sql("USE shop; RENAME TABLE t TO spare, u TO t, spare TO u")
    capture.expect("shop.u", {"id": 3})
    capture.expect("shop.t", {"id": 1}, {"id": 9})
    capture.sql("DROP DATABASE shop")
    capture.expect_problem("shop.t", "dropped")
