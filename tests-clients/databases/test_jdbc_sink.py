"""The JDBC sinks write every record once with the configured options, or fail without side effects."""

import itertools
import json
import shutil
import socket

import confluent_kafka
import pytest
from certificates import Authority
from connect_worker import JSON, ConnectWorker
from martlet_server import Server, wait_for
from postgres_server import PASSWORD, PostgresServer
from test_postgres import Topics

CONFLUENT = "io.confluent.connect.jdbc.JdbcSinkConnector"
DEBEZIUM = "io.debezium.connector.jdbc.JdbcSinkConnector"
SOURCE = "io.confluent.connect.jdbc.JdbcSourceConnector"
TABLES = "CREATE TABLE orders (id int PRIMARY KEY); CREATE TABLE refunds (id int PRIMARY KEY);"
TOLERANT = {"errors.tolerance": "all"}
KEYED = {"insert.mode": "upsert", "pk.mode": "record_key", "pk.fields": "id", "delete.enabled": "true"}
numbers = itertools.count()


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """A node on which new groups do not wait for more members."""
    server = Server(tmp_path_factory.mktemp("node"), group_initial_rebalance_delay_ms=0, offsets_topic_num_partitions=1)
    server.start()
    yield server
    server.stop()


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture(scope="module")
def worker(server, tmp_path_factory):
    worker = ConnectWorker(tmp_path_factory.mktemp("worker"), server.bootstrap).start()
    yield worker
    worker.stop()


@pytest.fixture
def closed_port():
    """A port of the test's own that rejects connections."""
    with socket.socket() as bound:
        bound.bind(("127.0.0.1", 0))
        yield bound.getsockname()[1]


def produce(server, topic, records):
    """Produces (key, value) pairs of JSON. Each call's records are in one batch, and so in one write."""
    errors = []
    producer = confluent_kafka.Producer(
        {"bootstrap.servers": server.bootstrap, "linger.ms": 60_000, "enable.idempotence": True})
    wait_for(lambda: producer.list_topics(topic, timeout=60).topics[topic].partitions, f"topic {topic}", 60)
    for key, value in records:
        producer.produce(topic, value and json.dumps(value), key and json.dumps(key), partition=0,
                         on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0 and not any(errors), errors


def trace(worker, name):
    """Returns the errors of the failed tasks."""
    tasks = worker.get(f"/connectors/{name}/status")["tasks"]
    return "".join(task["trace"] for task in tasks if task["state"] == "FAILED")


def committed(worker, name):
    """Returns a sink's committed offset; 0 also while the group's coordinator is unavailable."""
    status, body, _ = worker.request("GET", f"/connectors/{name}/offsets")
    return sum(one["offset"]["kafka_offset"] for one in body["offsets"]) if status == 200 else 0


def row(**fields):
    """Returns a record whose key is its id. Fields are integers, or (schema, value) pairs."""
    pairs = {name: value if isinstance(value, tuple) else ({"type": "int64"}, value) for name, value in fields.items()}
    schema = {"type": "struct", "fields": [{"field": name} | kind for name, (kind, _) in pairs.items()]}
    return tombstone(fields.get("id", 0))[0], {"schema": schema, "payload": {k: v for k, (_, v) in pairs.items()}}


def tombstone(key):
    return {"schema": {"type": "int32"}, "payload": key}, None


class Sink:
    """A connector that writes to `orders`, with a topic, a database user and a schema of its own name."""

    def __init__(self, server, worker, postgres, setup):
        self.server, self.worker, self.postgres = server, worker, postgres
        self.name = f"jdbc_{next(numbers)}"
        self.path = f"/connectors/{self.name}"
        self.count = 0
        self.sql(f"CREATE ROLE {self.name} SUPERUSER LOGIN PASSWORD '{PASSWORD}'; CREATE SCHEMA {self.name}; {setup}")

    def sql(self, text):
        return self.postgres.sql("postgres", f"SET search_path = {self.name}, public; {text}").strip()

    def config(self, options="", hosts=None):
        hosts = hosts or f"127.0.0.1:{self.postgres.port}"
        return {
            "name": self.name, "connector.class": CONFLUENT, "topics": self.name, "table.name.format": "orders",
            "connection.url": f"jdbc:postgresql://{hosts}/postgres?{options}", "connection.user": self.name,
            "connection.password": PASSWORD}

    def produce(self, *records):
        produce(self.server, self.name, records)
        self.count += len(records)

    def start(self, records, config=None, options="", hosts=None):
        self.produce(*records)
        self.worker.call("PUT", f"{self.path}/config", self.config(options, hosts) | (config or {}), 201)
        return self

    def rows(self, columns="id", table="orders"):
        """Returns the rows once all records are processed."""
        wait_for(lambda: trace(self.worker, self.name) or committed(self.worker, self.name) == self.count,
                 "committed offset", 90, 0.05)
        assert trace(self.worker, self.name) == ""
        return self.sql(f"SELECT {columns} FROM {table} ORDER BY 1").splitlines()

    def failure(self):
        return wait_for(lambda: trace(self.worker, self.name), "failed task", 90, 0.05)

    def errors(self, config):
        """Returns the validation errors by key."""
        body = self.worker.call("PUT", f"/connector-plugins/{config['connector.class']}/config/validate", config)
        return {one["value"]["name"]: one["value"]["errors"][0] for one in body["configs"] if one["value"]["errors"]}


@pytest.fixture
def new_sink(server, worker, postgres):
    sinks = []

    def create(setup=TABLES):
        sinks.append(Sink(server, worker, postgres, setup))
        return sinks[-1]

    yield create
    for sink in sinks:
        worker.request("DELETE", sink.path)


# Options


def test_sink_and_source_use_the_schema_of_the_url(new_sink, server, worker):
    staging = new_sink(TABLES + "INSERT INTO orders VALUES (2)")
    live = new_sink(TABLES + "INSERT INTO orders VALUES (2), (3)")
    options = f"currentSchema={staging.name}"
    assert live.start([row(id=1), tombstone(2)], KEYED, options).rows() == ["2", "3"]
    assert staging.sql("SELECT id FROM orders") == "1"
    worker.call("PUT", f"{staging.path}/config", live.config(options) | {
        "name": staging.name, "connector.class": SOURCE, "mode": "bulk", "table.whitelist": "orders",
        "table.names.qualify": "false", "topic.prefix": f"{live.name}."}, 201)
    topics = Topics(server, live.name)
    record = topics.wait(1, worker.tail)[f"{live.name}.orders"][0]
    topics.consumer.close()
    assert json.loads(record.value())["payload"] == {"id": 1}


def test_time_zone_quoting_and_null_keys_take_effect(new_sink):
    moment = {"type": "int64", "name": "org.apache.kafka.connect.data.Timestamp", "version": 1}, 1700000000000
    note = {"type": "string", "optional": True, "default": "none"}, None
    sink = new_sink("CREATE TABLE orders (at timestamp, zoned timestamptz, note text, micros timestamp)")
    sink.start([row(At=moment, zoned=moment, note=note, micros=1)], {
        "db.timezone": "Asia/Tokyo", "quote.sql.identifiers": "never", "table.name.format": "Orders",
        "insert.mode": "INSERT", "timestamp.fields.list": "micros", "replace.null.with.default": "false",
        "value.converter": JSON, "value.converter.replace.null.with.default": "false"})
    assert sink.rows("at, zoned AT TIME ZONE 'UTC', note IS NULL, micros") == [
        "2023-11-15 07:13:20|2023-11-14 22:13:20|t|1970-01-01 09:00:00.000001"]


def test_ssl_true_requires_a_verified_server(new_sink, postgres, tmp_path):
    sink = new_sink()
    assert "does not support TLS" in sink.errors(sink.config("ssl=true"))["connection.url"]
    authority = Authority(tmp_path)
    authority.sign("db")
    for name, target in [("db.pem", "server.crt"), ("db.key", "server.key")]:
        shutil.copy(authority.path(name), postgres.data / target)
        shutil.chown(postgres.data / target, postgres.data.owner())
    postgres.sql("postgres", "ALTER SYSTEM SET ssl = on; SELECT pg_reload_conf();")
    wait_for(lambda: postgres.sql("postgres", "SHOW ssl") == "on\n", "TLS", 60)
    assert "cannot verify" in sink.errors(sink.config("ssl=true"))["connection.url"]
    assert sink.start([row(id=1)], options=f"ssl=true&sslrootcert={authority.path('ca.pem')}").rows() == ["1"]


@pytest.mark.parametrize("kind", [CONFLUENT, DEBEZIUM, SOURCE], ids=["confluent", "debezium", "source"])
def test_validation_names_the_key_of_a_failed_connection(new_sink, closed_port, kind):
    sink = new_sink("")
    more = {"connector.class": kind, "mode": "bulk", "connection.username": sink.name}
    url = sink.config()["connection.url"]
    assert sink.errors(sink.config() | more) == {}
    for change, key in [
            ({"connection.password": "hunter2"}, "connection.password"),
            ({"connection.url": url + "password=hunter2"}, "connection.url"),
            ({"connection.url": url.replace("/postgres?", "/nowhere?")}, "connection.url"),
            (sink.config("password=hunter2", f"127.0.0.1:{closed_port}"), "connection.url")]:
        errors = sink.errors(sink.config() | change | more)
        assert list(errors) == [key] and "hunter2" not in errors[key]
    assert "hunter2" not in sink.worker.output.read_text()


def test_validation_ends_if_the_server_never_responds(new_sink):
    sink = new_sink("")
    with socket.create_server(("127.0.0.1", 0)) as silent:
        errors = sink.errors(sink.config("loginTimeout=1", f"127.0.0.1:{silent.getsockname()[1]}"))
    assert "no response" in errors["connection.url"]


# Failures


@pytest.mark.parametrize("bad", [row(id=2), (None, {"schema": None, "payload": 2})], ids=["constraint", "schemaless"])
def test_restarts_of_a_failed_task_add_no_rows(new_sink, worker, bad):
    sink = new_sink("CREATE TABLE orders (id int CHECK (id <> 2))")
    sink.start([row(id=1), bad, row(id=3)], {"batch.size": "1"})
    for restart in range(3):
        assert "at offset 1" in sink.failure()
        assert sink.sql("SELECT count(*) FROM orders") == "0"
        if restart < 2:
            worker.call("POST", f"{sink.path}/tasks/0/restart", status=204)
    sink.sql("ALTER TABLE orders DROP CONSTRAINT orders_id_check")
    worker.call("PUT", f"{sink.path}/config", sink.config() | TOLERANT)
    wait_for(lambda: committed(worker, sink.name) == 3, "committed offset", 90, 0.05)
    assert sink.rows() == (["1", "2", "3"] if bad[0] else ["1", "3"])


def test_deferred_constraints_send_only_their_records_to_the_dead_letter_queue(new_sink, server, worker):
    sink = new_sink("CREATE TABLE orders (id int PRIMARY KEY, parent int REFERENCES orders INITIALLY DEFERRED)")
    # The first two rows are only valid together.
    sink.start([row(id=1, parent=2), row(id=2, parent=1), row(id=1, parent=1)], TOLERANT | {
        "errors.deadletterqueue.topic.name": f"{sink.name}.dead",
        "errors.deadletterqueue.topic.replication.factor": "1"})
    assert sink.rows("id, parent") == ["1|2", "2|1"]
    sink.produce(*[row(id=number, parent=999 if number % 40 == 0 else 1) for number in range(3, 100)])
    assert sink.rows() == [str(number) for number in range(1, 100) if number % 40]
    topics = Topics(server, sink.name)
    dead = topics.wait(3, worker.tail)[f"{sink.name}.dead"]
    topics.consumer.close()
    assert [json.loads(one.value())["payload"]["id"] for one in dead] == [1, 40, 80]


@pytest.mark.parametrize("setup,options,words", [
    ("", "", "orders does not exist"),
    ('CREATE TABLE orders ("ID" int)', "", "only in case"),
    ("CREATE TABLE orders (id int) PARTITION BY RANGE (id)", "", "create the partition"),
    ("CREATE SEQUENCE s START 2147483648; CREATE TABLE orders (id int, n int DEFAULT nextval('s'))", "", "a sequence"),
    (TABLES + """CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO refunds VALUES (NULL); END';
        CREATE TRIGGER t AFTER INSERT ON orders FOR EACH ROW EXECUTE FUNCTION f()""", "", "a trigger"),
    (TABLES + "CREATE RULE r AS ON INSERT TO orders DO ALSO INSERT INTO refunds VALUES (NULL)", "", ".refunds"),
    (TABLES, "readOnly=true", "read-only"),
], ids=["table", "case", "partition", "sequence", "trigger", "rule", "read-only"])
def test_failures_of_the_database_are_not_tolerated(new_sink, setup, options, words):
    sink = new_sink("")
    sink.sql(setup.replace("NAME", sink.name))
    assert words in sink.start([row(id=1)], TOLERANT, options.replace("NAME", sink.name)).failure()


@pytest.mark.parametrize("setup,options,words", [
    ("", "currentSchema=NAME&options=-c+role=pg_monitor", "permission denied"),
    ("""CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS
        'BEGIN RAISE lock_not_available; END'; CREATE TRIGGER t AFTER INSERT ON orders EXECUTE FUNCTION f()""",
     "", "55P03"),
], ids=["privilege", "lock timeout"])
def test_a_denial_or_a_lock_timeout_is_retried(new_sink, worker, setup, options, words):
    sink = new_sink("CREATE TABLE orders (id int)")
    sink.sql(f"GRANT USAGE ON SCHEMA {sink.name} TO PUBLIC; {setup}")
    sink.start([row(id=1)], TOLERANT, options.replace("NAME", sink.name))
    worker.wait_for_trace(sink.name, words)
    sink.sql("GRANT ALL ON orders TO PUBLIC; DROP TRIGGER IF EXISTS t ON orders")
    assert sink.rows() == ["1"]


@pytest.mark.parametrize("returns", [True, pytest.param(False, marks=pytest.mark.slow)])
def test_a_table_may_be_missing_briefly(new_sink, worker, returns):
    sink = new_sink("CREATE TABLE orders (id int)").start([row(id=1)])
    assert sink.rows() == ["1"]
    sink.sql("ALTER TABLE orders RENAME TO old")
    sink.produce(row(id=2))
    worker.wait_for_trace(sink.name, "retrying", "does not exist")
    if returns:
        sink.sql("ALTER TABLE old RENAME TO orders")
        assert sink.rows() == ["1", "2"]
    else:
        assert "does not exist" in sink.failure()


def test_a_first_tombstone_does_not_create_the_table(new_sink):
    sink = new_sink("").start([tombstone(1)], KEYED | {"auto.create": "true"})
    assert sink.rows("count(*)", f"pg_tables WHERE schemaname = '{sink.name}'") == ["0"]
    sink.produce(tombstone(2), row(id=2, size=5), row(id=3, size=6), tombstone(3))
    assert sink.rows("id, size") == ["2|5"]


def test_tables_may_be_altered_or_dropped_while_the_sink_runs(new_sink):
    sink = new_sink("CREATE TABLE orders (id int, size smallint)")
    assert sink.start([row(id=1, size=1)], TOLERANT | {"auto.create": "true"}).rows() == ["1"]
    sink.sql("ALTER TABLE orders ALTER size TYPE bigint")
    sink.produce(row(id=2, size=2**40))
    assert sink.rows() == ["1", "2"]
    sink.sql("DROP TABLE orders")
    sink.produce(row(id=3, size=3))
    assert sink.rows() == ["3"]


# Failover


def test_a_read_only_server_is_retried(new_sink, worker):
    sink = new_sink()
    sink.sql(f"ALTER ROLE {sink.name} SET default_transaction_read_only = on")
    sink.start([row(id=1)], TOLERANT)
    wait_for(lambda: any(sink.name + "-0" in line and "read-only" in line
                         for line in worker.output.read_text().splitlines()), "retry", 90, 0.05)
    sink.sql(f"ALTER ROLE {sink.name} RESET ALL")
    assert sink.rows() == ["1"]


def test_the_sink_follows_the_primary_among_several_hosts(new_sink, postgres, closed_port):
    sink, other = new_sink(), PostgresServer()
    read_only = f"ALTER ROLE {sink.name} SET default_transaction_read_only = on;"
    try:
        other.sql("postgres", f"CREATE ROLE {sink.name} SUPERUSER LOGIN PASSWORD '{PASSWORD}'; {TABLES} {read_only}")
        hosts = ",".join(f"127.0.0.1:{port}" for port in (closed_port, other.port, postgres.port))
        assert sink.start([row(id=1)], options="targetServerType=primary", hosts=hosts).rows() == ["1"]
        assert sink.errors(sink.config("targetServerType=preferSecondary")) == {}
        assert "targetServerType" in sink.errors(sink.config("targetServerType=secondary"))["connection.url"]
        other.sql("postgres", f"ALTER ROLE {sink.name} RESET ALL")
        sink.sql(f"{read_only} SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity "
                 f"WHERE usename = '{sink.name}'")
        sink.produce(row(id=2))
        assert sink.rows() == ["1"] and other.sql("postgres", "SELECT id FROM orders") == "2\n"
    finally:
        other.stop()
        shutil.rmtree(other.folder)
