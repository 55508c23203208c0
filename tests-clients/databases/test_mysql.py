"""The MySQL source against real servers: MariaDB, and MySQL too if MYSQL_HOME is set."""

import itertools
import json
import re

import confluent_kafka
import pytest
from certificates import Authority
from connect_worker import ConnectWorker
from martlet_server import wait_for
from mysql_server import GRANTS, MYSQL_HOME, MySQLServer
from suites import ROOT

pytestmark = pytest.mark.mariadb
TIMEOUT = 120
numbers = itertools.count()
FLAVORS = ["mariadb", pytest.param("mysql", marks=[
    pytest.mark.slow, pytest.mark.skipif(not MYSQL_HOME, reason="MYSQL_HOME is not set")])]


def started(flavor, *options, server_id=1):
    return MySQLServer(flavor, *options, *["--gtid-mode=ON"] * (flavor == "mysql"), server_id=server_id)


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("authority"))
    authority.sign("server", hosts="DNS:db.example")
    authority.sign("client")
    return authority


@pytest.fixture(scope="module", params=FLAVORS)
def database(request, authority):
    files = {"ca": "ca.pem", "cert": "server.pem", "key": "server.key"}
    database = started(request.param, *(f"--ssl-{name}={authority.path(file)}" for name, file in files.items()))
    yield database
    database.close()


@pytest.fixture(scope="module")
def worker(server, tmp_path_factory):
    worker = ConnectWorker(
        tmp_path_factory.mktemp("worker"), server.bootstrap, key_converter_schemas_enable="false",
        value_converter_schemas_enable="false", offset_flush_timeout_ms=60_000).start()
    yield worker
    worker.stop()


class Capture:
    """A database of its own with the table `items`, and a connector that captures it."""

    def __init__(self, database, worker):
        self.database, self.worker = database, worker
        self.number = next(numbers)
        self.name = f"m{database.port}_{self.number}"
        self.path, self.bootstrap = f"/connectors/{self.name}", worker.properties["bootstrap.servers"]
        self.consumers, self.seen = {}, {}
        database.sql(f"CREATE DATABASE {self.name}")
        self.sql("CREATE TABLE items (id INT PRIMARY KEY, name VARCHAR(20)); INSERT INTO items VALUES (1, 'a')")

    def sql(self, statements, **options):
        return self.database.sql(f"USE {self.name}; {statements}", **options)

    def config(self, **more):
        return self.database.config(self.name, **{
            "database_include_list": self.name, "schema_history_internal_kafka_topic": f"{self.name}-history",
            "schema_history_internal_kafka_bootstrap_servers": self.bootstrap, "name": self.name,
            "schema_history_internal_store_only_captured_databases_ddl": "true",
            "database_server_id": 5400 + self.number} | more)

    def start(self, **more):
        self.worker.call("PUT", f"{self.path}/config", self.config(**more), status=201)
        self.rows(1)
        return self

    def errors(self, **more):
        checked = self.worker.call("PUT", "/connector-plugins/MySqlConnector/config/validate", self.config(**more))
        return {one["value"]["name"]: " ".join(one["value"]["errors"])
                for one in checked["configs"] if one["value"]["errors"]}

    def stop(self):
        """Stops the connector once it has stored an offset at the end of the binlog."""
        is_old = self.database.is_mariadb or self.database.poll("SELECT @@version")[0][0].startswith("5.")
        status = "SHOW MASTER STATUS" if is_old else "SHOW BINARY LOG STATUS"
        self.sql("CREATE TABLE IF NOT EXISTS ticks (n INT); INSERT INTO ticks VALUES (1)")
        file, position = self.database.sql(status).split("\t")[:2]
        if self.database.is_mariadb:
            # Some time after a rotation, MariaDB appends a checkpoint, which moves no offset.
            events = self.database.run(f"SHOW BINLOG EVENTS IN '{file}'", "utf8mb4").stdout.decode(errors="replace")
            checkpoint = re.search(rf"\t(\d+)\tBinlog_checkpoint\t\d+\t{position}\t", events)
            position = checkpoint[1] if checkpoint else position
        wait_for(lambda: (self.offset().get("file", ""), self.offset().get("pos")) >= (file, int(position)),
                 "stored offset", TIMEOUT, interval=0.05)
        self.worker.call("PUT", f"{self.path}/stop", status=204)
        wait_for(lambda: self.worker.states(self.name) == ["STOPPED"], "stopped connector", TIMEOUT, interval=0.05)
        self.database.disconnect_readers()

    def resume(self, **more):
        if more:
            self.worker.call("PUT", f"{self.path}/config", self.config(**more))
        self.worker.call("PUT", f"{self.path}/resume", status=202)

    def offset(self):
        return next((one["offset"] for one in self.worker.get(f"{self.path}/offsets")["offsets"]), {})

    def trace(self):
        tasks = self.worker.get(f"{self.path}/status")["tasks"]
        return next((task["trace"] for task in tasks if task["state"] == "FAILED"), None)

    def failure(self):
        return wait_for(self.trace, "failed task", TIMEOUT, interval=0.05)

    def values(self, topic, is_complete):
        """Returns the values of a topic, without tombstones, once they satisfy a condition."""
        seen = self.seen.setdefault(topic, [])

        def has_arrived():
            if topic not in self.consumers and topic in self.worker.get(f"{self.path}/topics")[self.name]["topics"]:
                self.consumers[topic] = confluent_kafka.Consumer(
                    {"bootstrap.servers": self.bootstrap, "group.id": self.name, "fetch.wait.max.ms": 20})
                self.consumers[topic].assign([confluent_kafka.TopicPartition(topic, 0, 0)])
            messages = self.consumers[topic].consume(10_000, 0.05) if topic in self.consumers else []
            seen.extend(json.loads(one.value()) for one in messages if not one.error() and one.value())
            assert is_complete(seen) or not self.trace(), self.trace()
            return is_complete(seen)

        wait_for(has_arrived, f"records in {topic}", TIMEOUT, interval=0.05)
        return seen

    def events(self, count, table="items"):
        return self.values(f"{self.name}.{self.name}.{table}", lambda seen: len(seen) >= count)

    def rows(self, count, table="items"):
        return [(event["op"], *(event["after"] or event["before"]).values()) for event in self.events(count, table)]

    def close(self):
        for consumer in self.consumers.values():
            consumer.close()
        self.worker.request("DELETE", self.path)


@pytest.fixture
def capture(database, worker):
    capture = Capture(database, worker)
    yield capture
    capture.close()


def test_example_of_the_manual(capture):
    page = (ROOT / "docs/guides/connectors/mysql.md").read_text()
    page = page.replace("shop", f"{capture.name}_shop").replace("'%'", "'127.0.0.1'")
    setup, change = re.findall(r"```sql\n(.*?)```", page, re.DOTALL)[:2]
    request, expected = map(json.loads, re.findall(r"```json\n(.*?)```", page, re.DOTALL)[:2])
    capture.database.sql(setup)
    hosts = {"database.hostname": "127.0.0.1", "database.port": capture.database.port,
             "schema.history.internal.kafka.bootstrap.servers": capture.bootstrap}
    capture.worker.call("PUT", f"{capture.path}/config", request["config"] | hosts, status=201)
    topic = re.search(r"--topic (\S+)", page)[1]
    capture.values(topic, len)
    capture.database.sql(change)
    event = capture.values(topic, lambda seen: len(seen) > 1)[1]
    assert {name: event[name] for name in expected} == expected


def test_validation_prints_the_statements_that_fix_the_server(capture):
    account = f"'{capture.name}'@'127.0.0.1'"
    capture.sql(f"CREATE USER {account} IDENTIFIED BY 'p'; SET GLOBAL binlog_row_image = MINIMAL")
    try:
        errors = capture.errors(database_user=capture.name, database_password="p")
    finally:
        capture.sql("SET GLOBAL binlog_row_image = FULL")
    grant = f"GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {account};"
    assert grant in errors["database.user"]
    assert "binlog_row_image = 'FULL';" in errors["database.hostname"]
    capture.sql("".join(re.findall(r"Run: (.*?;)", " ".join(errors.values()))))
    assert capture.errors(database_user=capture.name, database_password="p") == {}
    assert "Access denied" in capture.errors(database_password="wrong")["database.user"]


def test_tls(capture, authority, tmp_path):
    capture.sql(f"""CREATE USER {capture.name}@'127.0.0.1' IDENTIFIED BY 'p' REQUIRE X509;
                    GRANT {GRANTS} ON *.* TO {capture.name}@'127.0.0.1'""")
    keys = {"database_user": capture.name, "database_password": "p", "database_ssl_mode": "verify_ca",
            "database_ssl_truststore": authority.path("ca.pem"), "database_ssl_keystore": authority.path("client.p12"),
            "database_ssl_keystore_password": "sesame"}
    other = Authority(tmp_path).path("ca.pem")
    for wrong in ({"database_ssl_mode": "verify_identity"}, {"database_ssl_truststore": other}):
        assert "not trusted" in capture.errors(**keys | wrong)["database.hostname"]
    assert "Access denied" in capture.errors(**keys | {"database_ssl_mode": "disabled"})["database.user"]
    capture.start(**keys).sql("INSERT INTO items VALUES (2, 'b')")
    assert capture.rows(2) == [("r", 1, "a"), ("c", 2, "b")]


def test_authentication_plug_ins(capture):
    plugins = ["mysql_native_password"]
    if not capture.database.is_mariadb:
        plugins += ["caching_sha2_password", "sha256_password"]
    for index, (plugin, mode) in enumerate(itertools.product(plugins, ["disabled", "required"])):
        user, password = f"{capture.name}_{index}", "a password of more than twenty bytes é"
        method = "" if capture.database.is_mariadb else f"WITH {plugin}"
        capture.sql(f"""CREATE USER {user}@'127.0.0.1' IDENTIFIED {method} BY '{password}';
                        GRANT {GRANTS} ON *.* TO {user}@'127.0.0.1'""")
        # The second connection finds the password in the cache of caching_sha2_password.
        for _ in range(2):
            assert capture.errors(database_user=user, database_password=password, database_ssl_mode=mode) == {}


def test_snapshot_without_the_global_lock(capture):
    capture.sql(f"""CREATE USER {capture.name}@'127.0.0.1' IDENTIFIED BY 'p';
        GRANT SELECT, LOCK TABLES, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO {capture.name}@'127.0.0.1'""")
    capture.start(database_user=capture.name, database_password="p").sql("DELETE FROM items")
    assert capture.rows(2) == [("r", 1, "a"), ("d", 1, "a")]


@pytest.mark.parametrize("by_file", ["false", "true"])
def test_purged_binlog(capture, by_file):
    capture.start(gtid_ignore_on_recovery=by_file, snapshot_locking_mode="none").stop()
    capture.sql("INSERT INTO items VALUES (2, 'b'); FLUSH BINARY LOGS")

    def is_purged():
        files = [line.split("\t")[0] for line in capture.sql("SHOW BINARY LOGS").splitlines()]
        capture.sql(f"PURGE BINARY LOGS TO '{files[-1]}'")
        return len(files) == 1

    wait_for(is_purged, "purged binlog", TIMEOUT, interval=0.1)
    capture.resume()
    assert "snapshot.mode=when_needed" in capture.failure()
    capture.worker.call("PUT", f"{capture.path}/config", capture.config(
        gtid_ignore_on_recovery=by_file, snapshot_mode="when_needed"))
    wait_for(lambda: not capture.trace(), "restarted task", TIMEOUT, interval=0.05)
    assert capture.rows(3) == [("r", 1, "a"), ("r", 1, "a"), ("r", 2, "b")]


def test_failover(database, worker):
    flavor = "mariadb" if database.is_mariadb else "mysql"
    primary, replica = started(flavor), started(flavor, "--log-slave-updates", server_id=2)
    by_gtid, by_file = Capture(primary, worker), Capture(primary, worker)
    try:
        by_gtid.start().stop()
        by_file.start(gtid_ignore_on_recovery="true").stop()
        by_gtid.resume(database_port=replica.port)
        assert "but the server has only" in by_gtid.failure()
        by_gtid.sql("ALTER TABLE items ADD size INT; INSERT INTO items VALUES (2, 'b', 3)")
        source = f"MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = {primary.port}, MASTER_USER = 'copier'"
        primary.sql("SET sql_log_bin = 0; CREATE USER copier@'127.0.0.1';"
                    "GRANT REPLICATION SLAVE ON *.* TO copier@'127.0.0.1'")
        replica.sql(f"CHANGE {source}, MASTER_USE_GTID = slave_pos; START SLAVE" if database.is_mariadb else
                    f"CHANGE REPLICATION {source.replace('MASTER', 'SOURCE')}, SOURCE_AUTO_POSITION = 1; START REPLICA")
        wait_for(lambda: replica.run(f"SELECT size FROM {by_gtid.name}.items").stdout == b"NULL\n3\n", "replica",
                 TIMEOUT, interval=0.1)
        worker.call("POST", f"{by_gtid.path}/tasks/0/restart", status=204)
        wait_for(lambda: not by_gtid.trace(), "restarted task", TIMEOUT, interval=0.05)
        assert by_gtid.rows(2) == [("r", 1, "a"), ("c", 2, "b", 3)]
        # The replica has a file with the same name, and enough bytes.
        by_file.resume(gtid_ignore_on_recovery="true", database_port=replica.port)
        assert "snapshot.mode=when_needed" in by_file.failure()
    finally:
        for one in (by_gtid, by_file, primary, replica):
            one.close()


@pytest.mark.parametrize(("statements", "error"), [
    ("SET sql_log_bin = 0; ALTER TABLE items MODIFY name VARCHAR(20) CHARSET latin1; SET sql_log_bin = 1;",
     "differs from the schema history: the column name"),
    ("SET binlog_format = STATEMENT;", "was logged as a statement"),
    ("SET binlog_row_image = MINIMAL;", "binlog_row_image=FULL")], ids=["unlogged-ddl", "statement", "minimal"])
def test_changes_that_cannot_be_decoded_fail_the_task(capture, statements, error):
    capture.start().sql(f"{statements} UPDATE items SET name = 'b'")
    assert error in capture.failure()


def test_lost_history_is_recovered_only_if_no_table_has_changed(capture, tmp_path):
    def history(name):
        return {"schema_history_internal": "io.debezium.storage.file.history.FileSchemaHistory",
                "schema_history_internal_file_filename": str(tmp_path / name)}

    capture.start(**history("first")).stop()
    capture.sql("INSERT INTO items VALUES (2, 'b')")
    capture.resume(snapshot_mode="recovery", **history("second"))
    assert capture.rows(2)[1] == ("c", 2, "b")
    capture.stop()
    capture.sql("INSERT INTO items VALUES (3, 'c'); ALTER TABLE items RENAME COLUMN name TO label")
    capture.resume(snapshot_mode="recovery", **history("third"))
    assert "has changed since" in capture.failure()


def test_resumes_within_a_transaction_from_an_offset_as_debezium_stores_it(capture):
    capture.start().sql("BEGIN; INSERT INTO items VALUES (2, 'b'); INSERT INTO items VALUES (3, 'c'), (4, 'd'); COMMIT")
    source = capture.events(4)[1]["source"]
    capture.stop()
    events = [line.split("\t") for line in capture.sql(f"SHOW BINLOG EVENTS IN '{source['file']}'").splitlines()]
    # An earlier statement of several lines continues in rows without columns.
    begins = [int(event[1]) for event in events if len(event) > 5 and event[5].startswith("BEGIN")]
    begin = max(position for position in begins if position < source["pos"])
    offset = {"ts_sec": 1, "file": source["file"], "pos": begin, "server_id": 1, "event": 4, "row": 1}
    capture.worker.call(
        "PATCH", f"{capture.path}/offsets", {"offsets": [{"partition": {"server": capture.name}, "offset": offset}]})
    capture.resume()
    capture.sql("INSERT INTO items VALUES (5, 'e')")
    assert capture.rows(6)[4:] == [("c", 4, "d"), ("c", 5, "e")]


def test_incremental_snapshot(capture):
    capture.sql(f"""
        CREATE TABLE signals (id VARCHAR(64) PRIMARY KEY, type VARCHAR(32), data VARCHAR(2048));
        CREATE TABLE parts (kind ENUM('z', 'a'), at TIMESTAMP(3), code VARBINARY(4), n INT,
            PRIMARY KEY (kind, at, code));
        INSERT INTO parts VALUES {", ".join(
            f"({n % 2 + 1}, '2024-01-01 00:00:0{n % 3}.5', x'ff0{n}', {n})" for n in range(10))};
        GRANT INSERT ON signals TO capture@'127.0.0.1'""")
    capture.start(signal_data_collection=f"{capture.name}.signals", incremental_snapshot_chunk_size=3,
                  snapshot_include_collection_list=f"{capture.name}.items")
    data = json.dumps({"data-collections": [f"{capture.name}.parts"]})
    capture.sql(f"INSERT INTO signals VALUES ('1', 'execute-snapshot', '{data}'); ALTER TABLE parts ADD extra INT")
    events = capture.events(10, "parts")
    assert [event["after"]["n"] for event in events] == [0, 6, 4, 2, 8, 3, 9, 1, 7, 5]
    assert {event["source"]["snapshot"] for event in events} == {"incremental"}


def test_heartbeats_and_transaction_metadata(capture):
    capture.start(heartbeat_interval_ms=200, provide_transaction_metadata="true")
    capture.sql("BEGIN; INSERT INTO items VALUES (2, 'b'); DELETE FROM items WHERE id = 1; COMMIT")
    blocks = [event["transaction"] for event in capture.events(3)[1:]]
    assert [block["total_order"] for block in blocks] == [1, 2]
    end = capture.values(f"{capture.name}.transaction", lambda seen: len(seen) >= 2)[1]
    assert (end["status"], end["id"], end["event_count"]) == ("END", blocks[0]["id"], 2)
    assert "ts_ms" in capture.values(f"__debezium-heartbeat.{capture.name}", lambda seen: len(seen) >= 2)[1]


def test_statements_in_the_character_set_of_their_client(capture):
    capture.start().sql(
        "CREATE TABLE sizes (size ENUM('groß', 'klein')); INSERT INTO sizes VALUES ('groß');"
        "CREATE TABLE copy AS SELECT * FROM sizes", charset="latin1")
    assert capture.rows(1, "sizes") == capture.rows(1, "copy") == [("c", "groß")]


def test_features_of_one_server(capture):
    """Compressed events on both servers, MariaDB's own types and hidden columns, and MySQL's tagged GTIDs."""
    capture.start()
    if capture.database.is_mariadb:
        row = ("123e4567-e89b-12d3-a456-426614174000", "2001:db8::", "10.1.0.0", "x" * 500)
        capture.sql(f"""
            SET GLOBAL log_bin_compress = ON, GLOBAL log_bin_compress_min_len = 10; CREATE SEQUENCE s;
            CREATE TABLE own (u UUID, a INET6, b INET4, t TEXT COMPRESSED, l BLOB UNIQUE); DO NEXTVAL(s);
            INSERT INTO own VALUES {(*row, "")}; SET GLOBAL log_bin_compress = OFF""")
        assert capture.rows(1, "own") == [("c", *row, "")]
    else:
        capture.sql("""
            SET binlog_transaction_compression = ON;
            CREATE TABLE own (t TEXT CHARSET gb18030, j JSON, INDEX ((LENGTH(t))));
            SET gtid_next = 'AUTOMATIC:blue';
            INSERT INTO own VALUES (REPEAT('汉ß🙂', 99), JSON_ARRAY(DATE '2024-02-03', 1.50, TIME '-01:02:03.5'))""")
        assert capture.rows(1, "own") == [("c", "汉ß🙂" * 99, '["2024-02-03",1.50,"-01:02:03.5"]')]
        assert capture.events(1, "own")[0]["source"]["gtid"].endswith(":blue:1")
    capture.stop()
    capture.resume()
    capture.sql("INSERT INTO items VALUES (2, 'b')")
    assert capture.rows(2)[1] == ("c", 2, "b")
