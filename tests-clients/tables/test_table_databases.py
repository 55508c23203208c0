"""A `cdc` table equals its database, or is stopped with the reason and the command that repairs it.

SEEDS sets the number of random tables, and SEED the first seed.
"""

import contextlib
import os
import random
import shutil
import signal

import pytest

from lake import TIMEOUT, child
from martlet_server import wait_for
from mysql_server import MySQLServer
from postgres_server import PASSWORD, PostgresServer
from random_sql import RandomTable, database_rows
from test_capture import lake  # noqa: F401
from test_postgres import source

pytestmark = pytest.mark.slow
SEEDS, FIRST_SEED = int(os.environ.get("SEEDS", "8")), int(os.environ.get("SEED", "1"))
ROUNDS = ["calm", "node-tables", "calm", "node-connect", "calm", "lose the log", "node", "calm"]
POSTGRES = pytest.param("postgres", marks=pytest.mark.postgres)
PLAIN, TWO = "id int PRIMARY KEY, a text", "(1, 'x'), (2, 'y')"


class Database:
    """A server whose schema or database `shop` has the tables."""

    def __init__(self, lake, dialect="postgres"):  # noqa: F811
        self.lake, self.is_postgres = lake, dialect == "postgres"
        if self.is_postgres:
            self.server = PostgresServer()
            lake.callback(shutil.rmtree, self.server.folder)
            lake.callback(self.server.stop, "immediate")
        else:
            self.server = lake.enter_context(contextlib.closing(MySQLServer()))
        self.sql("CREATE SCHEMA shop")
        config = {} if self.is_postgres else self.server.config("db")
        self.user, self.password = config.get("database.user", "postgres"), config.get("database.password", PASSWORD)

    def verify(self, topic, code=0):
        file = self.lake.folder / "database.properties"
        file.write_text(f"database.password={self.password}\n")
        return self.lake.repair("verify", topic, "--database", "--connector-config", str(file), code=code)

    def sql(self, text):
        return self.server.sql("postgres", text) if self.is_postgres else self.server.sql(text)

    def capture(self, *options, code=0):
        scheme, name = ("postgresql", "postgres") if self.is_postgres else ("mariadb", "shop")
        return self.lake.tool(
            "tables", "capture", "--name", "db", "--connect", f"http://127.0.0.1:{self.lake.api.port}",
            "--database", f"{scheme}://{self.user}@127.0.0.1:{self.server.port}/{name}",
            "--config", f"database.password={self.password}",
            *["--config", "martlet.table.check.interval.ms=500"] * self.is_postgres,
            "--topic-config", "martlet.table.commit.interval.ms=300", *options, code=code, with_errors=True)

    def connect(self, **settings):
        """Creates a connector with Debezium's defaults."""
        self.lake.api.call("PUT", "/connectors/inventory/config", source(self.server, "postgres", "db", **{
            "snapshot.mode": "when_needed", "topic.creation.default.partitions": "1",
            "topic.creation.default.replication.factor": "1", "topic.creation.default.martlet.table.mode": "cdc",
            "topic.creation.default.martlet.table.commit.interval.ms": "300"} | settings), 201)

    def lose_log(self):
        if self.is_postgres:
            wait_for(lambda: self.sql("SELECT active FROM pg_replication_slots") == "f\n", "idle slot", TIMEOUT, 0.1)
            self.sql("SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots")
            return

        def purge():
            self.sql(f"PURGE BINARY LOGS TO '{self.sql('SHOW MASTER STATUS').split()[0]}'")
            return len(self.sql("SHOW BINARY LOGS").splitlines()) == 1

        self.server.disconnect_readers()
        self.sql("FLUSH BINARY LOGS")
        wait_for(purge, "purged binlog", TIMEOUT, 0.2)


def table_rows(lake, name):  # noqa: F811
    """Returns the rows of a database table's copy with all of their columns, in the order of their keys."""
    rows = lake.rows(f"db_{name.replace('.', '_')}")
    assert not any(row.get("_kafka_overflow") for row in rows), rows
    rows = [{key: one for key, one in row.items() if not key.startswith("_kafka_")} for row in rows]
    return sorted(rows, key=lambda row: row.get("id", row.get("ident")) or 0)


def converge(lake, database, tables):  # noqa: F811
    """Waits until each table equals its database table or, if that cannot be followed, is stopped for that reason."""
    expected, waiting, found = database_rows(database.sql, tables), list(tables), {}

    def is_right(table, status):
        found[table.name] = status
        if table.problem:
            return status.get("state") == "stopped" and table.problem in status["lastError"]
        if status.get("state") != "running" or status["lagRecords"] != 0:
            return False
        found[table.name] = status, table_rows(lake, table.name)
        return found[table.name][1] == expected[table.name] and not status["badRecords"] and not status["caveats"]

    def are_right():
        statuses = lake.statuses()
        waiting[:] = [one for one in waiting if not is_right(one, statuses.get(f"db.{one.name}", {}))]
        return not waiting

    try:
        wait_for(are_right, "equal tables", TIMEOUT + SEEDS, 0.5)
    except AssertionError:
        name = waiting[0].name
        pytest.fail(
            f"{[one.name for one in waiting]} differ. Expected {waiting[0].problem or expected[name]!s:.2000}\n"
            f"found {found[name]!s:.3000}\n{lake.api.get('/connectors/db/status')}\n{lake.tails()}")


@pytest.mark.parametrize("dialect", [POSTGRES, pytest.param("mariadb", marks=pytest.mark.mariadb)])
def test_random_tables_equal_their_database(lake, dialect):  # noqa: F811
    database, chance = Database(lake, dialect), random.Random(FIRST_SEED)
    tables = [RandomTable(dialect, f"shop.t{seed}", seed) for seed in range(FIRST_SEED, FIRST_SEED + SEEDS)]
    had_problem = set()

    def change(count):
        steps = [(table.name, table.step()) for _ in range(count) for table in tables]
        had_problem.update(name for name, step in steps if step.problem or step.kind == "recreate")
        database.sql("".join(step.script for _, step in steps))

    database.sql("".join(table.create().script for table in tables))
    database.capture()
    converge(lake, database, tables)
    for accident in ROUNDS:
        if accident == "lose the log":
            lake.node.kill()
        change(chance.randint(1, 3))
        if accident == "lose the log":
            database.lose_log()
        elif accident == "node":
            lake.node.kill()
        elif accident != "calm":
            os.kill(wait_for(lambda one=accident: child(lake.node, one), accident, TIMEOUT, 0.1), signal.SIGKILL)
        if accident in ("lose the log", "node"):
            lake.start()
        change(2)
        converge(lake, database, tables)
    # Only a table without a key, or one that was dropped, may ever have stopped.
    stopped = {line.split("table kafka.db_")[1].split()[0].replace("_", ".")
               for line in lake.node.tail(10**6).splitlines() if " is stopped: " in line}
    assert stopped <= had_problem, stopped - had_problem
    followed = [table for table in tables if not table.problem]
    for table in chance.sample(followed, min(len(followed), max(2, SEEDS // 10))):
        lake.repair("verify", f"db.{table.name}")
        database.verify(f"db.{table.name}")
    assert "--connector-config" in lake.repair("verify", f"db.{followed[0].name}", "--database", code=1)
    lake.repair("rebuild", f"db.{followed[0].name}")
    converge(lake, database, tables)


# The columns, the first rows, a migration, and a part of the reason why the table stops; None if it must not.
MIGRATIONS = {
    "truncated": (PLAIN, TWO, "TRUNCATE @; INSERT INTO @ VALUES (3, 'z')", None),
    "key_widened": (PLAIN, TWO, "ALTER TABLE @ ALTER id TYPE bigint; UPDATE @ SET a = 'z'; DELETE FROM @ WHERE id = 2",
                    None),
    "units": ("id int PRIMARY KEY, at time(0)", "(1, '10:00'), (2, '10:00')",
              "ALTER TABLE @ ALTER at TYPE time; UPDATE @ SET at = at WHERE id = 1", None),
    "key_renamed": (PLAIN, TWO, "ALTER TABLE @ RENAME id TO n; DELETE FROM @ WHERE n = 2", "fields of the key"),
    "key_extended": (f"{PLAIN}, t int NOT NULL DEFAULT 1", TWO,
                     "ALTER TABLE @ DROP CONSTRAINT key_extended_pkey, ADD PRIMARY KEY (t, id); UPDATE @ SET a = 'z'",
                     "fields of the key"),
    "zoned": ("id int PRIMARY KEY, at timestamp", "(1, '2024-03-01')",
              "ALTER TABLE @ ALTER at TYPE timestamptz; UPDATE @ SET at = at", '"at" has changed'),
    "finer": ("id int PRIMARY KEY, p numeric(9, 2)", "(1, 1.25)",
              "ALTER TABLE @ ALTER p TYPE numeric(12, 4); UPDATE @ SET p = 1.2345", '"p" has changed'),
    "epoch": ("id int PRIMARY KEY, at bigint", "(1, 1709287200), (2, 1709287200)",
              "ALTER TABLE @ ALTER at TYPE timestamp USING to_timestamp(at); UPDATE @ SET at = at WHERE id = 1",
              '"at" has changed'),
    "large": (f"{PLAIN}, n int", "(1, (SELECT string_agg(md5(i::text), '') FROM generate_series(1, 500) i), 1)",
              "UPDATE @ SET n = 2", "placeholder")}
# Changes that no event of such a connector shows.
UNSEEN = {
    "nulls": ("id int PRIMARY KEY, a text DEFAULT 'new'", "(1, NULL)", "UPDATE @ SET a = NULL"),
    "generated": ("id int PRIMARY KEY, n int, twice int GENERATED ALWAYS AS (2 * n) STORED", "(1, 1)",
                  "UPDATE @ SET n = 5"),
    "shifted": ("id int PRIMARY KEY DEFERRABLE, a text", TWO,
                "ALTER TABLE @ REPLICA IDENTITY FULL; UPDATE @ SET id = id + 1"),
    "created_again": (PLAIN, TWO, f"DROP TABLE @; CREATE TABLE @ ({PLAIN}); INSERT INTO @ VALUES (1, 'new')"),
    "column_again": (PLAIN, TWO, "ALTER TABLE @ DROP a; ALTER TABLE @ ADD a text; INSERT INTO @ VALUES (3)")}


def migrate(lake, database, cases):  # noqa: F811
    """Creates the tables and a connector with Debezium's defaults. Returns a function that waits for the connector."""
    def settle():
        mark = int(database.sql("INSERT INTO shop.mark DEFAULT VALUES; SELECT max(id) FROM shop.mark"))
        wait_for(lambda: lake.statuses().get("db.shop.mark", {}).get("lagRecords") == 0
                 and {"id": mark} in table_rows(lake, "shop.mark"), "mark", TIMEOUT, 0.3)

    database.sql("CREATE TABLE shop.mark (id serial PRIMARY KEY);" + "".join(
        f"CREATE TABLE shop.{name} ({one[0]}); INSERT INTO shop.{name} VALUES {one[1]};"
        for name, one in cases.items()))
    database.connect(**{"skipped.operations": "none"})
    settle()
    return settle


@pytest.mark.postgres
def test_another_connector_stops_the_table_or_is_named_as_a_caveat(lake):  # noqa: F811
    database, cases = Database(lake), MIGRATIONS | UNSEEN
    settle = migrate(lake, database, cases)
    for name, case in cases.items():
        database.sql(case[2].replace("@", f"shop.{name}"))
    settle()
    for name, (*_, reason) in MIGRATIONS.items():
        if reason:
            lake.await_state(f"db.shop.{name}", "stopped", reason)
            lake.follow_advice(f"db.shop.{name}", "rebuild")
        lake.catch_up(f"db.shop.{name}")
        database.verify(f"db.shop.{name}")
    assert [row["at"] for row in table_rows(lake, "shop.units")] == [36_000_000] * 2
    assert table_rows(lake, "shop.key_widened") == [{"id": 1, "a": "z"}]
    for name in UNSEEN:
        topic = f"db.shop.{name}"
        assert "Can differ from its database" in lake.tool("tables", "--describe", "--topic", topic)
        assert "differs from its database" in database.verify(topic, code=1)
        lake.repair("rebuild", topic)
        database.verify(topic)
        assert lake.statuses()[topic]["caveats"] == []
    assert table_rows(lake, "shop.nulls") == [{"id": 1, "a": None}]
    assert table_rows(lake, "shop.generated") == [{"id": 1, "n": 5, "twice": 10}]


@pytest.mark.postgres
def test_a_second_snapshot_that_lacks_rows_stops_the_table(lake):  # noqa: F811
    database = Database(lake)
    settle = migrate(lake, database, dict.fromkeys(["same", "kept", "rebuilt"], (PLAIN, TWO)))
    lake.api.call("PUT", "/connectors/inventory/stop", None, 204)
    database.lose_log()
    database.sql("DELETE FROM shop.kept WHERE id = 2; DELETE FROM shop.rebuilt WHERE id = 2")
    database.sql("UPDATE shop.same SET a = 'z'")
    lake.api.call("PUT", "/connectors/inventory/resume", None, 202)
    settle()
    for name in "kept", "rebuilt":
        lake.await_state(f"db.shop.{name}", "stopped", "lacks 1 of the table's rows")
    lake.follow_advice("db.shop.kept", "resume")
    lake.follow_advice("db.shop.rebuilt", "rebuild")
    assert [len(table_rows(lake, f"shop.{name}")) for name in ("same", "kept", "rebuilt")] == [2, 2, 1]
    assert all(one["state"] == "running" for one in lake.statuses().values())


def until_rows(lake, name, expected):  # noqa: F811
    wait_for(lambda: lake.statuses().get(f"db.{name}", {}).get("state") == "running"
             and table_rows(lake, name) == expected, f"rows of {name}", TIMEOUT, 0.3)


@pytest.mark.postgres
def test_a_captured_database_keeps_working_and_names_a_missing_connector(lake):  # noqa: F811
    database = Database(lake)
    database.sql(f"""
        CREATE TABLE shop.keyless (id int); INSERT INTO shop.keyless VALUES (1);
        CREATE TABLE shop.nullable (id int UNIQUE); ALTER TABLE shop.nullable REPLICA IDENTITY FULL;
        INSERT INTO shop.nullable VALUES (NULL), (NULL);
        CREATE TABLE shop.parts ({PLAIN}) PARTITION BY RANGE (id);
        CREATE TABLE shop.low PARTITION OF shop.parts FOR VALUES FROM (0) TO (10);
        INSERT INTO shop.parts VALUES (1, 'x')""")
    database.capture()
    for name in "keyless", "nullable":
        lake.await_state(f"db.shop.{name}", "stopped", "has no key")
        assert lake.statuses()[f"db.shop.{name}"]["caveats"] == []
    database.sql("UPDATE shop.keyless SET id = 2; ALTER TABLE shop.keyless ADD PRIMARY KEY (id)")
    until_rows(lake, "shop.keyless", [{"id": 2}])
    database.sql("CREATE TABLE shop.high PARTITION OF shop.parts FOR VALUES FROM (10) TO (20);"
                 "INSERT INTO shop.parts VALUES (11, repeat('y', 3000000))")
    until_rows(lake, "shop.parts", [{"id": 1, "a": "x"}, {"id": 11, "a": "y" * 3_000_000}])
    database.sql("BEGIN; CREATE TABLE shop.brief PARTITION OF shop.parts FOR VALUES FROM (20) TO (30);"
                 "INSERT INTO shop.parts VALUES (21, 'gone'); DROP TABLE shop.brief; COMMIT;"
                 "UPDATE shop.parts SET a = 'y' WHERE id = 11")
    until_rows(lake, "shop.parts", [{"id": 1, "a": "x"}, {"id": 11, "a": "y"}])
    database.sql("BEGIN; ALTER PUBLICATION db SET (publish = 'insert'); DELETE FROM shop.parts WHERE id = 11;"
                 "ALTER PUBLICATION db SET (publish = 'insert, update, delete, truncate'); COMMIT")
    until_rows(lake, "shop.parts", [{"id": 1, "a": "x"}])
    assert not {"db.shop.low", "db.shop.high"} & set(lake.statuses())

    database.sql("CREATE TABLE shop.heir (n int) INHERITS (shop.keyless)")
    wait_for(lambda: lake.statuses()["db.shop.keyless"]["caveats"], "caveat", TIMEOUT, 0.3)
    lake.catch_up("db.shop.keyless")
    assert "inherit" in database.verify("db.shop.keyless", code=3)
    database.sql("ALTER TABLE shop.nullable ADD n int NOT NULL DEFAULT 1")
    lake.api.call("PATCH", "/connectors/db/config", {"message.key.columns": "shop.nullable:n"}, 200)
    until_rows(lake, "shop.nullable", [{"id": None, "n": 1}])
    assert "several rows" in database.verify("db.shop.nullable", code=1)

    lake.api.call("DELETE", "/connectors/db", None, 204)
    assert "No running worker has" in lake.repair("--describe", "db.shop.parts", code=1)
    database.sql("UPDATE shop.parts SET a = 'z'")
    database.capture()
    until_rows(lake, "shop.parts", [{"id": 1, "a": "z"}])
    database.sql("DROP TABLE shop.parts")
    lake.await_state("db.shop.parts", "stopped", "dropped")
    assert "cannot give right rows" in lake.repair("rebuild", "db.shop.parts", "--from", "topic", code=1)


@pytest.mark.postgres
def test_a_rebuild_refuses_a_copy_that_could_lose_rows(lake):  # noqa: F811
    database, topic = Database(lake), "db.shop.t"
    migrate(lake, database, {"t": (PLAIN, TWO)})
    lake.api.call("PATCH", "/connectors/inventory/config", {"errors.tolerance": "all"}, 200)
    assert "errors.tolerance=all" in lake.repair("rebuild", topic, code=1)
    lake.api.call("PATCH", "/connectors/inventory/config", {
        "errors.tolerance": "none", "transforms": "r", "transforms.r.regex": ".*", "transforms.r.replacement": topic,
        "transforms.r.type": "org.apache.kafka.connect.transforms.RegexRouter"}, 200)
    assert "has transforms" in lake.repair("rebuild", topic, code=1)
    assert "has transforms" in database.verify(topic, code=1)
    assert "one topic for each table" in lake.repair("rebuild", topic, "--force", code=1)
    lake.tool("configs", "--alter", "--topic", topic, "--add-config", "cleanup.policy=compact")
    assert "is compacted" in lake.repair("rebuild", topic, "--force", code=1)
    until_rows(lake, "shop.t", [{"id": 1, "a": "x"}, {"id": 2, "a": "y"}])


@pytest.mark.mariadb
def test_mariadb_values_outside_of_their_declared_range(lake):  # noqa: F811
    database = Database(lake, "mariadb")
    database.sql(f"CREATE TABLE shop.t (id int PRIMARY KEY, n bigint unsigned); INSERT shop.t VALUES (1, {2**64 - 1})")
    database.capture()
    until_rows(lake, "shop.t", [{"id": 1, "n": 2**64 - 1}])
    database.sql("ALTER TABLE shop.t ADD f boolean, ADD g boolean DEFAULT true; UPDATE shop.t SET f = 5")
    until_rows(lake, "shop.t", [{"id": 1, "n": 2**64 - 1, "f": 5, "g": 1}])
    database.verify("db.shop.t")


def captured_table(lake):  # noqa: F811
    """Returns a database whose table `shop.t` has been copied."""
    database = Database(lake)
    database.sql(f"CREATE TABLE shop.t ({PLAIN}); INSERT INTO shop.t VALUES (1, 'x')")
    database.capture()
    until_rows(lake, "shop.t", [{"id": 1, "a": "x"}])
    return database


@pytest.mark.postgres
def test_a_deleted_topic_returns_with_its_configs_and_stops_the_table(lake):  # noqa: F811
    database, topic = captured_table(lake), "db.shop.t"
    lake.tool("topics", "--delete", "--topic", topic)
    wait_for(lambda: topic not in lake.tool("topics", "--list").split(), "deletion", TIMEOUT, 0.2)
    database.sql("UPDATE shop.t SET a = 'y'")
    lake.await_state(topic, "stopped", "deleted and created again")
    assert "max.message.bytes=16777216" in lake.tool("topics", "--describe", "--topic", topic)
    lake.repair("--describe", topic, code=1)
    lake.follow_advice(topic, "rebuild")
    until_rows(lake, "shop.t", [{"id": 1, "a": "y"}])


@pytest.mark.postgres
def test_describe_names_a_connector_that_cannot_reach_its_database(lake):  # noqa: F811
    database, retrying = captured_table(lake), "The connector db makes no progress: The task is retrying"
    lake.repair("--describe", "db.shop.t")
    database.server.stop("immediate")
    try:
        wait_for(lambda: retrying in lake.repair("--describe", "db.shop.t", code=None), "retries", TIMEOUT, 0.3)
        assert retrying in lake.repair("--describe", "db.shop.t", code=1)
    finally:
        database.server.start()


@pytest.mark.postgres
def test_verify_names_an_idle_connector_instead_of_a_rebuild(lake):  # noqa: F811
    database = captured_table(lake)
    lake.api.call("PUT", "/connectors/db/stop", None, 204)
    wait_for(lambda: "STOPPED" in lake.repair("--describe", "db.shop.t", code=None), "stop", TIMEOUT, 0.3)
    wait_for(lambda: database.sql("SELECT active FROM pg_replication_slots") == "f\n", "idle slot", TIMEOUT, 0.1)
    database.sql("UPDATE shop.t SET a = 'y'")
    output = database.verify("db.shop.t", code=1)
    assert output.startswith("The connector db is STOPPED."), output
    assert "differs from its database" in output and "rebuild" not in output


@pytest.mark.postgres
def test_capture_rejects_a_name_that_matches_no_table(lake):  # noqa: F811
    database = Database(lake)
    database.sql(f"""
        CREATE TABLE shop.orders ({PLAIN}); CREATE TABLE shop.keyless (id int);
        CREATE TABLE shop.parts ({PLAIN}) PARTITION BY RANGE (id)""")
    existing = r"shop.orders,shop.keyless,shop.parts,shop.o\w{1\,9}"
    assert "matches 'shop.order' in --tables" in database.capture("--tables", f"{existing},shop.order", code=1)
    assert "SCHEMA.TABLE" in database.capture("--tables", "orders", code=1)
    assert lake.api.get("/connectors") == []
    assert database.sql("SELECT slot_name FROM pg_replication_slots UNION SELECT pubname FROM pg_publication") == ""
    database.capture("--tables", existing)
    lake.await_state("db.shop.orders", "running")


@pytest.mark.postgres
def test_capture_of_a_table_that_is_created_later(lake):  # noqa: F811
    database = Database(lake)
    assert "--config table.include.list=" in database.capture("--tables", "shop.t", code=1)
    assert "after a few seconds" in database.capture("--config", "table.include.list=shop.t")
    assert "After martlet tables capture" in lake.tool("tables", "--list")
    database.sql(f"CREATE TABLE shop.t ({PLAIN}); INSERT INTO shop.t VALUES (1, 'x')")
    until_rows(lake, "shop.t", [{"id": 1, "a": "x"}])
