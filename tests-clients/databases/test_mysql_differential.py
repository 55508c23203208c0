"""The MySQL source produces the records that Debezium produces on MySQL, both on MySQL and on MariaDB."""

import json
import os
import re

import pytest
from connect_worker import JSON, ConnectWorker
from debezium_engine import DebeziumEngine
from differential import CACHE, RECORDED, STOP, TIMEOUT, Comparison, MartletSide, Scenario, differences, normalized
from martlet_server import wait_for
from mysql_scenarios import scenario
from mysql_server import MYSQL_HOME, MySQLServer

SCENARIOS = int(os.environ.get("SCENARIOS", "200"))
# The seeds whose records are in debezium/recorded.
RECORDED_SEEDS = range(4)
RESET = """
    DROP DATABASE IF EXISTS shop; DROP DATABASE IF EXISTS `crm-eu`;
    SET GLOBAL binlog_checksum = CRC32, GLOBAL binlog_row_metadata = DEFAULT;
    /*!80000 SET GLOBAL binlog_rows_query_log_events = OFF */; /*!80000 RESET BINARY LOGS AND GTIDS */;
    CREATE DATABASE shop; CREATE DATABASE `crm-eu` CHARACTER SET latin1; CREATE TABLE shop.markers (id INT PRIMARY KEY);
"""
GTIDS_OFF = "".join(f"SET GLOBAL gtid_mode = {mode};" for mode in ("ON_PERMISSIVE", "OFF_PERMISSIVE", "OFF"))


class Database:
    """The database of a comparison. On MySQL, each scenario starts a new binlog, so positions are compared too."""

    def __init__(self, server):
        self.server = server
        self.positions = {"thread"}

    def reset(self, scenario):
        self.server.disconnect_readers()
        has_gtids = not self.server.is_mariadb and self.server.poll("SELECT @@gtid_mode") == [["ON"]]
        self.server.sql(GTIDS_OFF * has_gtids + RESET)
        self.execute(scenario.setup)

    def config(self, scenario):
        return self.server.config(scenario.name, database_ssl_mode="disabled", database_allowPublicKeyRetrieval="true")

    def execute(self, statements, marker=None):
        ending = f"\nINSERT INTO markers VALUES ({marker});" if marker else ""
        # A fixed time, because a column that is added with DEFAULT CURRENT_TIMESTAMP fills the existing rows.
        self.server.sql(f"USE shop; SET sql_mode = '', timestamp = 1700000000;\n{statements}{ending}")

    def is_streaming(self, _):
        return bool(self.server.readers())

    def wait_until_released(self, _):
        self.server.disconnect_readers()


def without_server_differences(topics, name):
    """Removes what the servers themselves do differently; docs/guides/connectors/mysql.md lists it."""
    def adjust_schema(schema):
        if schema.get("field", "").startswith("json"):
            for key in set(schema) - {"type", "optional", "field"}:
                del schema[key]
        parameters = schema.get("parameters", {})
        if parameters.get("__debezium.source.column.type") == "GEOMCOLLECTION":
            parameters["__debezium.source.column.type"] = "GEOMETRYCOLLECTION"
        if any(word in parameters.get("__debezium.source.column.type", "") for word in ("INT", "YEAR")):
            parameters.pop("__debezium.source.column.length", None)
        for field in schema.get("fields", []):
            adjust_schema(field)

    # The schema changes have the text of SHOW CREATE TABLE.
    topics.pop(name, None)
    for value in (record["value"] for records in topics.values() for record in records if record["value"]):
        adjust_schema(value["schema"])
        payload = value["payload"]
        if "source" in payload:
            payload["source"].update(dict.fromkeys(["file", "pos", "gtid", "thread"]))
        for row in (payload.get("before") or {}, payload.get("after") or {}):
            row.update({column: json.dumps(json.loads(text, parse_int=float), sort_keys=True)
                        for column, text in row.items() if column.startswith("json") and text})


def compare(comparison, chosen, reference=None):
    """Returns the differences between Martlet's records, and those of Debezium on the reference's server."""
    sides = [normalized(records, {"thread"})
             for records in ((reference or comparison).expected(chosen), comparison.actual(chosen))]
    for topics in sides:
        # Debezium loses the comments of tables when it reads its history.
        for record in topics.get(chosen.name, []) if STOP in chosen.steps else []:
            for change in record["value"]["payload"]["tableChanges"]:
                (change["table"] or {}).pop("comment", None)
        if comparison.database.server.is_mariadb:
            without_server_differences(topics, chosen.name)
    theirs, ours = sides
    return [line for topic in sorted(ours | theirs)
            for line in differences(ours.get(topic, []), theirs.get(topic, []), topic)]


class MySQLComparison(Comparison):
    """Keeps Martlet's schema history in a topic. Debezium's engine has no broker, and uses a file."""

    def actual(self, scenario):
        # A connector's converter settings apply only if it also names the converter.
        own = {
            "value.converter": JSON,
            "schema.history.internal.kafka.topic": f"history-{scenario.name}-{self.database.server.port}",
            "schema.history.internal.kafka.bootstrap.servers": self.worker.properties["bootstrap.servers"]}
        return super().actual(type(scenario)(scenario.name, scenario.setup, scenario.config | own, scenario.steps))


def comparing(flavor, server, directory):
    database = MySQLServer(flavor)
    worker = ConnectWorker(directory, server.bootstrap, offset_flush_timeout_ms=60_000).start()
    comparison = MySQLComparison(Database(database), worker, directory)
    yield comparison
    comparison.close()
    worker.stop()
    database.close()


@pytest.fixture(scope="module")
def mariadb(server, tmp_path_factory):
    yield from comparing("mariadb", server, tmp_path_factory.mktemp("mariadb"))


@pytest.fixture(scope="module")
def mysql(server, tmp_path_factory):
    if not MYSQL_HOME:
        pytest.skip("MYSQL_HOME is not set")
    yield from comparing("mysql", server, tmp_path_factory.mktemp("mysql"))


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(SCENARIOS))
def test_on_mysql(mysql, seed):
    assert compare(mysql, scenario(seed)) == []


@pytest.mark.parametrize("seed", [
    seed if seed in RECORDED_SEEDS else pytest.param(seed, marks=pytest.mark.slow) for seed in range(SCENARIOS)])
def test_on_mariadb(mariadb, seed, request):
    chosen = scenario(seed)
    is_stored = any((directory / chosen.file_name).exists() for directory in (RECORDED, CACHE))
    assert is_stored or seed not in RECORDED_SEEDS, "the scenario has changed; record it again on MySQL"
    assert compare(mariadb, chosen, None if is_stored else request.getfixturevalue("mysql")) == []


@pytest.mark.slow
@pytest.mark.parametrize("has_gtids", [False, True])
def test_takes_over_the_offset_and_history_of_debezium(mysql, has_gtids, tmp_path):
    """Debezium stops after a DDL statement, which its offset does not include if it has GTIDs."""
    name, database, worker = f"takeover{int(has_gtids)}", mysql.database, mysql.worker
    modes = "".join(f"SET GLOBAL gtid_mode = {mode};" for mode in ("OFF_PERMISSIVE", "ON_PERMISSIVE", "ON"))
    chosen = Scenario(name, modes * has_gtids + "CREATE TABLE t (id INT PRIMARY KEY, a INT);", {}, [])
    database.reset(chosen)
    config = database.config(chosen) | {
        "schema.history.internal": "io.debezium.storage.file.history.FileSchemaHistory",
        "schema.history.internal.file.filename": str(tmp_path / "history")}
    engine = DebeziumEngine(tmp_path)
    try:
        engine.start(name, config)
        wait_for(database.server.readers, "streaming", TIMEOUT, interval=0.1)
        database.execute("INSERT INTO t VALUES (1, 1); ALTER TABLE t ADD latest INT AFTER id;")
        wait_for(lambda: any("ADD latest" in one["value"] for one in engine.poll()), "DDL", TIMEOUT, interval=0.1)
        engine.stop()
    finally:
        engine.close()
    offset = json.loads(re.search(rb'\{"[^{}]*"pos":[^{}]*\}', (tmp_path / f"{name}.offsets").read_bytes())[0])
    database.execute("INSERT INTO t VALUES (2, 3, 4); ALTER TABLE t DROP a; INSERT INTO t VALUES (5, 6);")
    side = MartletSide(worker, name)
    try:
        worker.call("POST", "/connectors", {"name": name, "config": config, "initial_state": "STOPPED"}, status=201)
        worker.call("PATCH", f"{side.path}/offsets", {"offsets": [{"partition": {"server": name}, "offset": offset}]})
        worker.call("PUT", f"{side.path}/resume", status=202)

        def rows():
            return [json.loads(one["value"])["payload"]["after"] for one in side.records if one["topic"].endswith(".t")]

        wait_for(lambda: side.poll() or len(rows()) >= 2, "rows", TIMEOUT)
        assert rows() == [{"id": 2, "latest": 3, "a": 4}, {"id": 5, "latest": 6}]
    finally:
        side.close()
