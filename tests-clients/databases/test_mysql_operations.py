"""The MySQL source during a database's everyday operations: migrations, long queries, XA and signaled snapshots."""
# ruff: noqa: F811  # Tests name the imported fixtures as parameters.

import contextlib
import json
import pathlib
import subprocess
import time

import confluent_kafka
import pytest
from martlet_server import wait_for
from test_mysql import TIMEOUT, Capture, authority, capture, database, started, worker  # noqa: F401

pytestmark = [pytest.mark.mariadb, pytest.mark.slow]
SIGNALS = "CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32), data VARCHAR(2048));"
ONLY_CAPTURED = {"schema_history_internal_store_only_captured_tables_ddl": "true"}


def only(capture, flavor):
    if capture.database.is_mariadb != (flavor == "mariadb"):
        pytest.skip(f"needs {flavor}")


def signal(capture, table, name="1", **more):
    data = json.dumps({"data-collections": [f"{capture.name}.{table}"]} | more)
    return f"INSERT INTO signals VALUES ('{name}', 'execute-snapshot', '{data}');"


def tables(capture, *names):
    return {"table_include_list": ",".join(f"{capture.name}.{name}" for name in names)}


@contextlib.contextmanager
def running(capture, statement):
    """Runs a statement in another session, and kills that at the end."""
    database = capture.database
    client = subprocess.Popen([*database.client(), capture.name, "-e", statement], env=database.environment,
                              stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    query = f"SELECT id FROM information_schema.processlist WHERE info = '{statement}' AND state = 'User sleep'"
    session = wait_for(lambda: database.poll(query), "running statement", TIMEOUT, interval=0.05)[0][0]
    try:
        yield
    finally:
        database.run(f"KILL {session}")
        client.wait()


def test_migrations_while_the_connector_is_stopped(capture):
    other = f"{capture.name}_other"
    capture.sql(f"CREATE DATABASE {other}; CREATE TABLE {other}.zones (name CHAR(3), id INT)")
    capture.database.sql(f"""DELIMITER //
        CREATE PROCEDURE {capture.name}.migrate() BEGIN CREATE TEMPORARY TABLE work (i INT);
            INSERT INTO work VALUES (1); DROP TEMPORARY TABLE work; ALTER TABLE items ADD size INT; END//""")
    capture.start().stop()
    capture.sql(f"""
        CALL migrate(); INSERT INTO items VALUES (2, 'b', 3);
        CREATE TABLE copy LIKE {other}.zones; INSERT INTO copy VALUES ('UTC', 1);
        CREATE TABLE hex (kind ENUM(0x61, 0x62)); INSERT INTO hex VALUES ('b');
        CREATE TABLE checksums (db CHAR(9), tbl CHAR(9), chunk INT, this_crc CHAR(9), this_cnt INT);
        CREATE TABLE cache (n INT) ENGINE=MEMORY;
        SET binlog_format = STATEMENT; REPLACE INTO checksums SELECT 'd', 't', 1, 'c', COUNT(*) FROM items;
        CREATE TEMPORARY TABLE items (n INT); ALTER TABLE items ADD m INT; INSERT INTO items VALUES (1, 2);
        DROP TEMPORARY TABLE items; DELETE FROM `{capture.name}`.`cache`""")
    capture.sql("INSERT INTO items VALUES (3, 'c', 4)")
    capture.resume()
    assert capture.rows(3)[1:] == [("c", 2, "b", 3), ("c", 3, "c", 4)]
    assert (capture.rows(1, "copy"), capture.rows(1, "hex")) == ([("c", "UTC", 1)], [("c", "b")])
    capture.stop()
    capture.resume()
    capture.sql("INSERT INTO copy VALUES ('CET', 2); INSERT INTO hex VALUES ('a')")
    assert (capture.rows(2, "copy")[1], capture.rows(2, "hex")[1]) == (("c", "CET", 2), ("c", "a"))


@pytest.mark.parametrize("later", ["ALTER TABLE links DROP INDEX u", "DROP INDEX u ON links", "DROP TABLE links"])
def test_rows_are_not_judged_by_the_present_catalog(capture, later):
    only(capture, "mariadb")
    capture.sql("CREATE TABLE links (id INT PRIMARY KEY, url TEXT, UNIQUE u (url))")
    capture.start().stop()
    capture.sql(f"CREATE SEQUENCE s; DO NEXTVAL(s); DROP SEQUENCE s; INSERT INTO links VALUES (1, 'a'); {later}")
    capture.resume()
    assert capture.rows(1, "links") == [("c", 1, "a")]


def test_an_unlogged_column_is_not_taken_for_a_hash(capture):
    capture.start().sql("SET sql_log_bin = 0; ALTER TABLE items ADD n BIGINT; SET sql_log_bin = 1; DELETE FROM items")
    assert "the binlog has 3 columns" in capture.failure()


def test_tables_are_added_later(capture):
    capture.sql(f"""{SIGNALS} GRANT INSERT ON signals TO capture@'127.0.0.1';
        CREATE TABLE old (id INT PRIMARY KEY); INSERT INTO old VALUES (1); CREATE TABLE busy LIKE old;
        CREATE TABLE paused (a INT)""")
    config = ONLY_CAPTURED | {"signal_data_collection": f"{capture.name}.signals"}
    capture.start(**config | tables(capture, "items", "paused")).stop()
    capture.resume(**config | tables(capture, "items"))
    capture.sql("ALTER TABLE paused RENAME COLUMN a TO b")
    capture.stop()
    capture.sql(f"""INSERT INTO busy VALUES (7); {signal(capture, "old")} ALTER TABLE old ADD n INT;
        CREATE TABLE ghost (id INT PRIMARY KEY, n INT); INSERT INTO paused VALUES (1)""")
    capture.resume(**config | tables(capture, "items", "old", "busy", "paused"))
    assert (capture.rows(1, "old"), capture.rows(1, "busy")) == ([("r", 1, None)], [("c", 7)])
    assert capture.events(1, "paused")[0]["after"] == {"b": 1}
    capture.stop()
    capture.resume()
    capture.sql("RENAME TABLE items TO gone, ghost TO items; INSERT INTO items VALUES (2, 3)")
    assert capture.rows(2)[1] == ("c", 2, 3)


@pytest.mark.parametrize("later", [
    "ALTER TABLE late RENAME COLUMN a TO b",
    "DROP DATABASE {0}; CREATE DATABASE {0}; CREATE TABLE IF NOT EXISTS {0}.late (b INT)"])
def test_a_later_definition_is_not_used_for_earlier_rows(capture, later):
    capture.sql("CREATE TABLE late (a INT)")
    capture.start(**ONLY_CAPTURED | tables(capture, "items")).stop()
    capture.sql(f"INSERT INTO late VALUES (1); {later.format(capture.name)}")
    capture.resume(**ONLY_CAPTURED | tables(capture, "items", "late"))
    assert "is not in the schema history" in capture.failure()


def test_a_table_that_the_account_cannot_read_is_skipped_on_request(capture):
    account = f"{capture.name}@'127.0.0.1'"
    capture.sql(f"""CREATE TABLE private (n INT); CREATE USER {account} IDENTIFIED BY 'p';
        GRANT RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {account}; GRANT SELECT ON items TO {account}""")
    capture.start(database_user=capture.name, database_password="p", inconsistent_schema_handling_mode="warn")
    capture.sql("INSERT INTO private VALUES (1); INSERT INTO items VALUES (2, 'b')")
    assert capture.rows(2)[1] == ("c", 2, "b")


@pytest.mark.parametrize(("charset", "is_altered"), [
    ("'utf8'", False), ("utf8mb3", False), ("latin1", False), ("latin1", True)])
def test_definitions_of_debezium_with_a_wrong_charset_and_key(capture, tmp_path, charset, is_altered):
    columns = [{"name": "id", "typeName": "INT", "optional": False},
               {"name": "name", "typeName": "VARCHAR", "length": 20, "charsetName": charset}]
    file, position = capture.sql("FLUSH BINARY LOGS; SHOW BINARY LOGS").splitlines()[-1].split()[:2]
    offset = {"file": file, "pos": int(position)}
    (tmp_path / "history").write_text(json.dumps({
        "source": {"server": capture.name}, "position": offset, "databaseName": capture.name,
        "ddl": "ALTER TABLE items ADD name VARCHAR(20)", "tableChanges": [{
            "type": "ALTER", "id": f'"{capture.name}"."items"',
            "table": {"primaryKeyColumnNames": ["ID"], "columns": columns}}]}) + "\n")
    config = capture.config(
        schema_history_internal="io.debezium.storage.file.history.FileSchemaHistory",
        schema_history_internal_file_filename=str(tmp_path / "history"), include_schema_changes="false")
    worker = capture.worker
    worker.call("POST", "/connectors", {"name": capture.name, "config": config, "initial_state": "STOPPED"}, status=201)
    worker.call(
        "PATCH", f"{capture.path}/offsets", {"offsets": [{"partition": {"server": capture.name}, "offset": offset}]})
    if is_altered:
        capture.sql("ALTER TABLE items MODIFY id BIGINT")
        capture.resume()
        capture.stop()
    capture.sql("INSERT INTO items VALUES (2, 'Zoë')")
    capture.resume()
    assert capture.rows(1) == [("c", 2, "Zoë")]
    [consumer] = capture.consumers.values()
    consumer.seek(confluent_kafka.TopicPartition(f"{capture.name}.{capture.name}.items", 0, 0))
    assert consumer.poll(TIMEOUT).key() == b'{"id":2}'


def test_server_defaults_do_not_change_a_snapshot(capture):
    capture.sql("""CREATE TABLE codes (id INT PRIMARY KEY, code CHAR(4)); INSERT INTO codes VALUES (1, 'a'), (2, 'b'),
        (3, 'c'); SET GLOBAL sql_select_limit = 2, GLOBAL sql_mode = 'PAD_CHAR_TO_FULL_LENGTH'""")
    try:
        capture.start()
        assert capture.rows(3, "codes") == [("r", 1, "a"), ("r", 2, "b"), ("r", 3, "c")]
    finally:
        capture.sql("SET GLOBAL sql_select_limit = DEFAULT, GLOBAL sql_mode = DEFAULT")


@pytest.mark.parametrize("ending", [" -- all", "; # all"])
def test_a_custom_select_may_end_with_a_comment(capture, ending):
    key, table = "snapshot.select.statement.overrides", f"{capture.name}.items"
    config = capture.config() | {key: table, f"{key}.{table}": f"SELECT * FROM {table}{ending}"}
    capture.worker.call("PUT", f"{capture.path}/config", config, status=201)
    assert capture.rows(1) == [("r", 1, "a")]


@pytest.mark.parametrize("by_file", ["false", "true"])
def test_xa_transactions_across_a_snapshot_and_a_restart(capture, by_file):
    def prepare(number):
        xid = f"'{capture.name}', '{number}'"
        capture.sql(f"XA START {xid}; INSERT INTO items VALUES ({number}, 'x'); XA END {xid}; XA PREPARE {xid}")
        return xid

    early, undone = prepare(2), prepare(3)
    capture.sql("FLUSH BINARY LOGS")
    capture.start(gtid_ignore_on_recovery=by_file)
    late = prepare(4)
    capture.stop()
    capture.sql(f"XA COMMIT {early}; XA ROLLBACK {undone}; XA COMMIT {late}; INSERT INTO items VALUES (5, 'e')")
    capture.resume()
    assert capture.rows(4) == [("r", 1, "a"), ("c", 4, "x"), ("c", 2, "x"), ("c", 5, "e")]


@pytest.mark.parametrize("sees_sessions", [True, False])
def test_a_long_query_postpones_the_lock(capture, sees_sessions):
    only(capture, "mysql")
    account = f"{capture.name}@'127.0.0.1'"
    capture.sql(f"""CREATE USER {account} IDENTIFIED BY 'p'; GRANT SELECT, RELOAD, REPLICATION SLAVE,
        REPLICATION CLIENT {", PROCESS" * sees_sessions} ON *.* TO {account}""")

    def flushes():
        return int(capture.sql("SHOW GLOBAL STATUS LIKE 'Com_flush'").split()[1])

    before = flushes()
    with running(capture, "SELECT SLEEP(600) FROM items"):
        capture.worker.call("PUT", f"{capture.path}/config", capture.config(
            database_user=capture.name, database_password="p", errors_max_retries=0,
            snapshot_lock_timeout_ms=2000), status=201)
        trace = capture.failure()
    assert "errors.max.retries=0" in trace
    assert ("SELECT SLEEP(600) FROM items" if sees_sessions else "timed out after 1 s") in trace
    assert flushes() - before == (0 if sees_sessions else 1)
    capture.worker.call("POST", f"{capture.path}/tasks/0/restart", status=204)
    wait_for(lambda: not capture.trace(), "restarted task", TIMEOUT, interval=0.05)
    assert capture.rows(1) == [("r", 1, "a")]


def test_percona_modes_are_rejected_on_other_servers(capture):
    assert "Percona Server" in capture.errors(snapshot_locking_mode="minimal_percona")["snapshot.locking.mode"]


def test_a_large_compressed_transaction_needs_little_memory(capture):
    only(capture, "mysql")
    capture.start(**tables(capture, "items")).sql("""
        CREATE TABLE bulk (b LONGBLOB) ENGINE=BLACKHOLE; SET binlog_transaction_compression = ON;
        INSERT INTO bulk WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < 300)
            SELECT REPEAT('x', 1100000) FROM s;
        INSERT INTO items VALUES (2, 'b')""")
    assert capture.rows(2)[1] == ("c", 2, "b")
    status = pathlib.Path(f"/proc/{capture.worker.process.pid}/status").read_text()
    assert int(status.split("VmHWM:")[1].split()[0]) < 250_000


def test_blocking_snapshot(capture):
    capture.sql(f"{SIGNALS} CREATE TABLE plain (n INT); INSERT INTO plain VALUES (1), (2), (3)")
    config = ONLY_CAPTURED | {"signal_data_collection": f"{capture.name}.signals"}
    capture.start(**config | tables(capture, "items")).stop()
    plain = f"{capture.name}.plain"
    conditions = [{"data-collection": plain, "filter": f"SELECT * FROM {plain} WHERE n > 1"}]
    capture.sql(signal(capture, "(items|plain)", type="blocking", **{"additional-conditions": conditions})
                + "ALTER TABLE items ADD size INT; UPDATE items SET size = 2")
    capture.resume(**config | tables(capture, "items", "plain"))
    assert capture.rows(2, "plain") == [("r", 2), ("r", 3)]
    wrong = [{"data-collection": ".*", "filter": "missing > 1"}]
    capture.sql(signal(capture, "items", "2", type="blocking", **{"additional-conditions": wrong}))
    capture.sql("DELETE FROM items")
    assert capture.rows(4) == [("r", 1, "a"), ("u", 1, "a", 2), ("r", 1, "a", 2), ("d", 1, "a", 2)]
    capture.stop()
    assert "martlet.blocking.snapshot" not in capture.offset()


@pytest.mark.parametrize(("kind", "restarts"), [("blocking", False), ("blocking", True), ("incremental", False)])
def test_a_snapshot_does_not_hide_a_prepared_xa_transaction(capture, kind, restarts):
    capture.sql(f"{SIGNALS} GRANT INSERT ON signals TO capture@'127.0.0.1'")
    capture.start(signal_data_collection=f"{capture.name}.signals", **tables(capture, "items"))
    xid = f"'{capture.name}'"
    capture.sql(f"XA START {xid}; UPDATE items SET name = 'new'; XA END {xid}; XA PREPARE {xid}")
    capture.sql(signal(capture, "items", type=kind))
    assert capture.rows(3) == [("r", 1, "a"), ("u", 1, "new"), ("r", 1, "a")]
    if restarts:
        capture.stop()
        capture.resume()
    capture.sql(f"XA COMMIT {xid}; INSERT INTO items VALUES (2, 'end')")
    assert capture.rows(5)[3:] == [("u", 1, "new"), ("c", 2, "end")]


def test_an_unlogged_change_aborts_a_blocking_snapshot(capture):
    capture.sql(f"{SIGNALS} CREATE TABLE other (id INT PRIMARY KEY, n INT)")
    capture.start(signal_data_collection=f"{capture.name}.signals", **tables(capture, "items", "other"))
    capture.sql("SET sql_log_bin = 0; ALTER TABLE other DROP n; SET sql_log_bin = 1; "
                + signal(capture, "other", type="blocking"))
    error = f"aborted the blocking snapshot: {capture.name}.other differs from the schema history"
    wait_for(lambda: error in capture.worker.output.read_text(), "aborted snapshot", TIMEOUT, interval=0.1)
    capture.sql("DELETE FROM items")
    assert capture.rows(2)[1] == ("d", 1, "a")
    capture.stop()
    assert "martlet.blocking.snapshot" not in capture.offset()


def test_a_blocking_snapshot_is_cancelled_through_the_offset(capture):
    capture.sql(SIGNALS)
    capture.start(signal_data_collection=f"{capture.name}.signals", **tables(capture, "items"))
    endless = [{"data-collection": ".*", "filter": "SLEEP(600) = 0"}]
    capture.sql(signal(capture, "items", type="blocking", **{"additional-conditions": endless}))
    wait_for(lambda: "martlet.blocking.snapshot" in capture.offset(), "stored snapshot", TIMEOUT, interval=0.05)
    capture.worker.call("PUT", f"{capture.path}/stop", status=204)
    offsets = capture.worker.get(f"{capture.path}/offsets")
    del offsets["offsets"][0]["offset"]["martlet.blocking.snapshot"]
    capture.worker.call("PATCH", f"{capture.path}/offsets", offsets)
    capture.resume()
    capture.sql("INSERT INTO items VALUES (2, 'b')")
    assert capture.rows(2) == [("r", 1, "a"), ("c", 2, "b")]
    for [session] in capture.database.poll("SELECT id FROM information_schema.processlist WHERE state = 'User sleep'"):
        capture.database.run(f"KILL {session}")


def test_a_lost_connection_is_retried_after_the_configured_wait(capture):
    capture.start(retriable_restart_connector_wait_ms=5000, **tables(capture, "items"))
    wait_for(capture.database.readers, "binlog reader", TIMEOUT, interval=0.05)
    lost = time.monotonic()
    capture.database.disconnect_readers()
    capture.sql("INSERT INTO items VALUES (2, 'b')")
    assert capture.rows(2)[-1] == ("c", 2, "b")
    assert time.monotonic() - lost >= 5


def test_connections_are_killed_during_a_blocking_snapshot(capture):
    capture.sql(f"""{SIGNALS} CREATE TABLE many (id INT PRIMARY KEY, t VARCHAR(200)); INSERT INTO many WITH RECURSIVE
        s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < 99)
        SELECT a.n * 100 + b.n, REPEAT('x', 200) FROM s a, s b""")
    capture.start(signal_data_collection=f"{capture.name}.signals",
                  snapshot_include_collection_list=f"{capture.name}.items", **tables(capture, "items", "many"))
    capture.sql(signal(capture, "many", type="blocking"))
    capture.events(1, "many")
    for [session] in capture.database.poll("SELECT id FROM information_schema.processlist WHERE user = 'capture'"):
        capture.database.run(f"KILL {session}")
    capture.sql("ALTER TABLE many ADD n INT; UPDATE many SET n = 1 WHERE id = 0")

    def is_complete(seen):
        state = {event["after"]["id"]: event["after"].get("n") for event in seen}
        return len(state) == 10_000 and state[0] == 1

    capture.values(f"{capture.name}.{capture.name}.many", is_complete)
    wait_for(lambda: capture.offset() and "martlet.blocking.snapshot" not in capture.offset(), "end", TIMEOUT)


def test_a_heartbeat_does_not_wait_for_the_lock_of_a_blocking_snapshot(capture):
    capture.sql(f"""{SIGNALS} CREATE TABLE beats (n INT); GRANT INSERT ON beats TO capture@'127.0.0.1'""")
    capture.start(
        signal_data_collection=f"{capture.name}.signals", snapshot_locking_mode="extended", heartbeat_interval_ms=1,
        heartbeat_action_query=f"INSERT INTO {capture.name}.beats VALUES (1)", **tables(capture, "items"))
    capture.sql(signal(capture, "items", type="blocking"))
    assert capture.rows(2) == [("r", 1, "a")] * 2
    capture.sql("DELETE FROM items")
    assert capture.rows(3)[2] == ("d", 1, "a")


def test_read_only_snapshot_ends_with_the_rows_of_the_table(capture):
    capture.sql("CREATE TABLE counts (id INT PRIMARY KEY, n INT); INSERT INTO counts VALUES "
                + ", ".join(f"({id_}, 0)" for id_ in range(60)))
    topic = f"{capture.name}-signal"
    producer = confluent_kafka.Producer({"bootstrap.servers": capture.bootstrap})
    producer.produce(topic, key="another connector", value="{}", partition=0)
    assert producer.flush(TIMEOUT) == 0
    capture.start(read_only="true", signal_enabled_channels="kafka", signal_kafka_bootstrap_servers=capture.bootstrap,
                  incremental_snapshot_chunk_size=4, snapshot_include_collection_list=f"{capture.name}.items")
    producer.produce(topic, key=capture.name, partition=0, value=json.dumps(
        {"type": "execute-snapshot", "data": {"data-collections": [f"{capture.name}.counts"]}}))
    assert producer.flush(TIMEOUT) == 0
    capture.events(1, "counts")
    capture.sql("".join(f"UPDATE counts SET n = n + 1 WHERE id = {step * 2 % 60};" for step in range(90)))

    def state(seen):
        return {event["after"]["id"]: event["after"]["n"] for event in seen}

    def is_complete(seen):
        return len(state(seen)) == 60 and sum(event["op"] == "u" for event in seen) == 90

    seen = capture.values(f"{capture.name}.{capture.name}.counts", is_complete)
    assert state(seen) == {id_: 0 if id_ % 2 else 3 for id_ in range(60)}


def test_a_truncation_is_named_like_the_rows_and_the_log_names_the_connector(worker):
    database = started("mariadb", "--lower-case-table-names=1")
    capture = Capture(database, worker)
    try:
        capture.start(skipped_operations="none").sql("TRUNCATE TABLE Items")
        assert [event["op"] for event in capture.events(2)] == ["r", "t"]
        assert f"connector={capture.name} " in worker.output.read_text()
    finally:
        capture.close()
        database.close()
