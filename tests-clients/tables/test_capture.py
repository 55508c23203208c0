"""Tables in the mode `cdc` equal their databases, also after kills and after Spark has compacted them.

SECONDS sets how long pgbench runs, RATE its transactions per second, and SEED the kills.
"""

import contextlib
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import time

import pytest

from connect_worker import ConnectWorker
from lake import child
from martlet_server import ROOT, wait_for
from mysql_server import MYSQL_HOME, MySQLServer
from postgres_server import PASSWORD, PostgresServer
from test_postgres import source

pytestmark = pytest.mark.slow
SECONDS, RATE = int(os.environ.get("SECONDS", "600")), os.environ.get("RATE", "50")
# pgbench creates 100,000.
ACCOUNTS = int(os.environ.get("ACCOUNTS", "100000"))
TIMEOUT = 600
TABLES = {
    "accounts": "aid, bid, abalance, filler", "tellers": "tid, bid, tbalance", "branches": "bid, bbalance",
    "history": "hid, tid, bid, aid, delta, mtime"}
# Beside pgbench's own transaction, which deletes nothing.
DELETES = "\\set aid random(1, 100000)\nDELETE FROM pgbench_history WHERE hid % 500 = :aid % 500;\n"


@pytest.fixture
def lake(new_lake, tmp_path):
    """A node with a gateway and a Connect worker, which writes Avro."""
    api = ConnectWorker(tmp_path / "api", "")
    lake = new_lake({
        "martlet.connect.enabled": "true", "martlet.connect.listeners": f"http://127.0.0.1:{api.port}",
        "martlet.connect.offset.flush.interval.ms": 1000, "martlet.connect.offset.storage.partitions": 1,
        "martlet.connect.status.storage.partitions": 1, "martlet.connect.scheduled.rebalance.max.delay.ms": 0,
        "martlet.connect.session.timeout.ms": 6000, "martlet.connect.heartbeat.interval.ms": 1000}).start()
    api.process, api.output, lake.api = lake.node.process, lake.node.output, api
    wait_for(api.is_healthy, "Connect worker", TIMEOUT, 0.2)
    return lake


def pgbench(postgres, *arguments):
    return subprocess.Popen(
        [postgres.programs / "pgbench", "-h", "127.0.0.1", "-p", str(postgres.port), "-U", "postgres", *arguments],
        env=postgres.environment | {"PGPASSWORD": PASSWORD, "PGDATABASE": "postgres"}, stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT, text=True)


def finish(process):
    output = process.communicate(timeout=TIMEOUT)[0]
    assert process.returncode == 0, output
    return output


def has_rows(lake, table, count):
    path = f"/iceberg/v1/namespaces/kafka/tables/{table}"
    return lake.request("GET", path)[0] == 200 and lake.duckdb.run(f"SELECT count(*) FROM m.kafka.{table}") == count


def compare(lake, postgres, readers):
    """Waits until a marker has passed through the connector, and compares all rows."""
    count = postgres.sql("postgres", "INSERT INTO markers DEFAULT VALUES; SELECT count(*) FROM markers")
    wait_for(lambda: has_rows(lake, "bank_public_markers", count), "marker", TIMEOUT, 1)
    lake.catch_up(*(f"bank.public.pgbench_{name}" for name in TABLES), seconds=TIMEOUT)
    for name, columns in TABLES.items():
        source_columns = columns.replace("mtime", "(extract(epoch FROM mtime) * 1000000)::bigint")
        expected = postgres.sql("postgres", f"SELECT {source_columns} FROM pgbench_{name} ORDER BY 1").splitlines()
        table, names = f"kafka.bank_public_pgbench_{name}", columns.split(", ")
        for reader in readers:
            if reader == "pyiceberg":
                found = lake.table(table).scan(selected_fields=tuple(names)).to_arrow()
            else:
                found = getattr(lake, reader).query(f"SELECT {columns} FROM m.{table}")
            found = found.sort_by(names[0])
            cells = [(found[one].cast("int64") if one == "mtime" else found[one]).to_pylist() for one in names]
            rows = ["|".join(map(str, row)) for row in zip(*cells, strict=True)]
            wrong = [pair for pair in itertools.zip_longest(rows, expected) if pair[0] != pair[1]]
            assert not wrong, f"{name} by {reader}: {len(wrong)} rows differ; (found, expected): {wrong[:3]}"
        print(f"{name}: {len(expected)} equal rows by {', '.join(readers)}", flush=True)


def kill_in_turn(lake, load):
    """Kills each process in a random order until the load ends, and each at least once. Returns the count."""
    chance, kills = random.Random(os.environ.get("SEED", "1")), 0
    while load.poll() is None:
        for victim in chance.sample(["node", "node-tables", "node-connect", "node-gateway"], 4):
            with contextlib.suppress(subprocess.TimeoutExpired):
                load.wait(chance.uniform(2, 20) * min(1, SECONDS / 200))
            if victim == "node":
                lake.node.kill()
                lake.start()
            else:
                os.kill(wait_for(lambda one=victim: child(lake.node, one), victim, TIMEOUT, 0.1), signal.SIGKILL)
            kills += 1
    return kills


@pytest.mark.postgres
@pytest.mark.soak_only
def test_tables_equal_postgresql_after_pgbench_with_kills(lake, tmp_path):
    postgres = PostgresServer()
    lake.callback(shutil.rmtree, postgres.folder)
    lake.callback(postgres.stop, "immediate")
    finish(pgbench(postgres, "--initialize"))
    postgres.sql("postgres", f"""
        ALTER TABLE pgbench_history ADD hid bigserial PRIMARY KEY; CREATE TABLE markers (id serial PRIMARY KEY);
        DELETE FROM pgbench_accounts WHERE aid > {ACCOUNTS}""")
    for name in [*(f"pgbench_{name}" for name in TABLES), "markers"]:
        lake.create(f"bank.public.{name}", "cdc", 2, commit_interval_ms=2000, errors="stop")
    avro = {f"{part}.converter{key}": value for part in ("key", "value") for key, value in [
        ("", "io.confluent.connect.avro.AvroConverter"), (".schema.registry.url", lake.url)]}
    lake.api.call("PUT", "/connectors/inventory/config", source(postgres, "postgres", "bank", **avro), 201)
    (tmp_path / "deletes.sql").write_text(DELETES)
    workload = ["--no-vacuum", "--client=2", f"--rate={RATE}", "-b", "tpcb-like@50", "-f", f"{tmp_path}/deletes.sql@1"]

    begun, load = time.monotonic(), pgbench(postgres, *workload, f"--time={SECONDS}")
    lake.callback(load.kill)
    print(f"{kill_in_turn(lake, load)} kills in {time.monotonic() - begun:.0f} s\n{finish(load)}")
    compare(lake, postgres, ["pyiceberg", "duckdb"])

    for name in TABLES:
        table = f"kafka.bank_public_pgbench_{name}"
        done = lake.spark.query(
            f"CALL m.system.rewrite_data_files(table => '{table}', options => map('rewrite-all', 'true'))")
        assert done["rewritten_data_files_count"][0].as_py() > 0
        lake.spark.query(f"CALL m.system.expire_snapshots(table => '{table}', older_than => TIMESTAMP '2999-01-01')")
    compare(lake, postgres, ["duckdb"])
    finish(pgbench(postgres, *workload, f"--time={max(3, SECONDS // 30)}"))
    compare(lake, postgres, ["pyiceberg", "duckdb", "spark"])


@pytest.mark.postgres
def test_the_guides_settings_keep_a_table_equal(lake):
    """Without them, a null takes its default, the large array is lost, and the wider key starts new rows."""
    postgres = PostgresServer()
    lake.callback(shutil.rmtree, postgres.folder)
    lake.callback(postgres.stop, "immediate")
    postgres.sql("postgres", """
        CREATE TABLE t (id serial PRIMARY KEY, state text DEFAULT 'new', n numeric, large numeric(9, 2)[], due date,
            since timestamp(3), zoned timestamptz);
        ALTER TABLE t REPLICA IDENTITY FULL, ALTER large SET STORAGE EXTERNAL;
        INSERT INTO t (n, large) VALUES (1.25, array_fill(1.5, ARRAY[2000])), (-2, NULL), (3, NULL);
        INSERT INTO t (due, since, zoned) VALUES
            ('infinity', 'infinity', 'infinity'), ('-infinity', '-infinity', '-infinity')""")
    guide = (ROOT / "docs/guides/tables.md").read_text()
    settings = json.loads(re.search("```json(.+?)```", guide, re.DOTALL)[1])
    lake.create("db.public.t", "cdc", errors="stop")
    lake.api.call("PUT", "/connectors/inventory/config", source(postgres, "postgres", "db", **settings), 201)
    wait_for(lambda: has_rows(lake, "db_public_t", "5\n"), "snapshot", TIMEOUT, 0.5)
    postgres.sql("postgres", """
        UPDATE t SET state = NULL WHERE id = 1; UPDATE t SET id = 7 WHERE id = 1;
        ALTER TABLE t ALTER id TYPE bigint, ADD note text;
        UPDATE t SET note = 'x', state = NULL WHERE id = 2; DELETE FROM t WHERE id = 3;
        INSERT INTO t (id) VALUES (9)""")
    wait_for(lambda: lake.duckdb.run("SELECT max(id) FROM m.kafka.db_public_t") == "9\n", "changes", TIMEOUT, 0.5)
    query = "SELECT id, state, n, large[2000], due, since, zoned, note FROM {} ORDER BY id"
    found = lake.duckdb.run(query.format("m.kafka.db_public_t"))
    assert found.replace("NULL", "") == postgres.sql("postgres", query.format("t"))
    postgres.sql("postgres", "TRUNCATE t")
    wait_for(lambda: has_rows(lake, "db_public_t", "0\n"), "truncation", TIMEOUT, 0.5)


@pytest.mark.mariadb
@pytest.mark.parametrize("flavor", [
    "mariadb", pytest.param("mysql", marks=pytest.mark.skipif(not MYSQL_HOME, reason="MYSQL_HOME is not set"))])
def test_a_table_equals_mysql(lake, flavor):
    """The events are JSON with schemas. A key changes, and a column is added."""
    database = lake.enter_context(contextlib.closing(MySQLServer(flavor)))
    database.sql("""
        CREATE DATABASE shop; USE shop;
        CREATE TABLE orders (id INT PRIMARY KEY, name VARCHAR(20), total DECIMAL(8, 2), placed DATETIME(6), due DATE);
        INSERT INTO orders VALUES (1, 'größe', -0.01, '1969-12-31 23:59:59.999999', '1900-01-01'),
            (2, NULL, 5, NULL, NULL), (3, 'c', 999999.99, '2024-02-29 12:00:00.000001', '2024-02-29')""")
    lake.create("db.shop.orders", "cdc", errors="stop")
    lake.api.call("PUT", "/connectors/shop/config", database.config(
        "db", table_include_list="shop.orders", schema_history_internal_kafka_topic="history",
        schema_history_internal_kafka_bootstrap_servers=lake.node.bootstrap), 201)
    wait_for(lambda: has_rows(lake, "db_shop_orders", "3\n"), "snapshot", TIMEOUT, 0.5)
    database.sql("""
        USE shop; UPDATE orders SET total = total + 1 WHERE id = 1; UPDATE orders SET id = 7 WHERE id = 2;
        ALTER TABLE orders ADD note TEXT; INSERT INTO orders (id, note) VALUES (4, 'new'), (5, 'gone');
        DELETE FROM orders WHERE id = 5; INSERT INTO orders (id) VALUES (9)""")
    query = "SELECT id, name, total, placed, due, note FROM {} ORDER BY id"
    wait_for(lambda: lake.duckdb.run("SELECT max(id) FROM m.kafka.db_shop_orders") == "9\n", "changes", TIMEOUT, 0.5)
    found = lake.duckdb.run(query.format("m.kafka.db_shop_orders"))
    assert found.replace("|", "\t") == database.sql(query.format("shop.orders"))
