"""The PostgreSQL source produces the same records as Debezium, for random and for chosen scenarios."""

import shutil

import pytest
from connect_worker import ConnectWorker
from differential import START, STOP, TIMEOUT, Comparison, Scenario
from martlet_server import wait_for
from postgres_scenarios import TYPES, scenario
from postgres_server import PASSWORD, PostgresServer

SCENARIOS = 300
# The seeds whose records are in debezium/recorded.
RECORDED_SEEDS = range(6)
RESET = """
    SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots;
    DROP PUBLICATION IF EXISTS dbz_publication; DROP SCHEMA IF EXISTS "Sales-EU" CASCADE;
    SELECT format('DROP TABLE IF EXISTS %I CASCADE', tablename) FROM pg_tables WHERE schemaname = 'public' \\gexec
    CREATE SCHEMA "Sales-EU"; CREATE TABLE markers (id int PRIMARY KEY);
"""
IS_STREAMING = "EXISTS (SELECT FROM pg_stat_replication WHERE state IN ('catchup', 'streaming'))"
IS_RELEASED = "NOT EXISTS (SELECT FROM pg_replication_slots WHERE active)"


class Postgres:
    """The database of a comparison."""

    def __init__(self, server):
        self.server = server
        self.positions = {"lsn", "txId", "sequence"}
        self.execute(TYPES)

    def reset(self, scenario):
        self.wait_until_released(scenario)
        self.execute(RESET + scenario.setup)

    def config(self, scenario):
        return {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
            "database.hostname": "127.0.0.1", "database.port": self.server.port, "database.user": "postgres",
            "database.password": PASSWORD, "database.dbname": "postgres", "topic.prefix": scenario.name,
            "database.sslmode": "disable"}

    def execute(self, statements, marker=None):
        self.server.sql("postgres", statements + (f"\nINSERT INTO markers VALUES ({marker});" if marker else ""))

    def becomes_true(self, condition):
        """Polls in the server for up to a second, which is much cheaper than a connection for each attempt."""
        return self.server.sql("postgres", f"""
            DO $$ BEGIN FOR attempt IN 1..50 LOOP
                EXIT WHEN {condition}; PERFORM pg_sleep(0.02), pg_stat_clear_snapshot();
            END LOOP; END $$; SELECT {condition}""") == "t\n"

    def is_streaming(self, _):
        return self.becomes_true(IS_STREAMING)

    def wait_until_released(self, _):
        wait_for(lambda: self.becomes_true(IS_RELEASED), "released slot", TIMEOUT)


@pytest.fixture(scope="module")
def postgres():
    server = PostgresServer()
    # Password hashing would be most of the cost of a scenario's many short connections.
    (server.data / "pg_hba.conf").write_text("host all postgres 127.0.0.1/32 trust\n")
    server.sql("postgres", "SELECT pg_reload_conf()")
    yield server
    server.stop()
    shutil.rmtree(server.folder)


@pytest.fixture(scope="module")
def comparison(server, postgres, tmp_path_factory):
    directory = tmp_path_factory.mktemp("comparison")
    worker = ConnectWorker(directory, server.bootstrap, offset_flush_timeout_ms=60_000).start()
    comparison = Comparison(Postgres(postgres), worker, directory)
    yield comparison
    comparison.close()
    worker.stop()


@pytest.mark.parametrize("seed", [
    seed if seed in RECORDED_SEEDS else pytest.param(seed, marks=pytest.mark.slow) for seed in range(SCENARIOS)])
def test_random_scenario(comparison, seed):
    assert comparison.differences(scenario(seed)) == []


NUMBERS = "('NaN'), ('Infinity'), ('-Infinity')"
CHOSEN = [
    Scenario(
        "avro_names",
        'CREATE TABLE "order items" (id int PRIMARY KEY, "1st-name" text); '
        'INSERT INTO "order items" VALUES (1, \'a\');',
        {"topic.prefix": "my-shop", "schema.name.adjustment.mode": "avro", "field.name.adjustment.mode": "avro",
         "column.propagate.source.type": ".*"}, ['UPDATE "order items" SET id = 2;']),
    Scenario(
        "large_arrays", """
        CREATE TABLE lists (id int PRIMARY KEY, n int, ids int[], longs bigint[], days date[], """
        """uuids uuid[], map hstore);
        INSERT INTO lists SELECT 1, 0, array_agg(hashint4(g)), array_agg(hashint4extended(g, 0)),
            array_agg('2000-01-01'::date + hashint4(g) % 40000), array_agg(md5(g::text)::uuid),
            hstore('k', string_agg(md5(g::text), '')) FROM generate_series(1, 800) g;""",
        {"snapshot.mode": "no_data"}, ["UPDATE lists SET n = 1;"]),
    Scenario(
        "not_null_set_later", "CREATE TABLE users (id int PRIMARY KEY, mail text, age int);", {},
        [STOP, """INSERT INTO users VALUES (1, NULL, NULL); UPDATE users SET mail = 'x', age = 3;
            ALTER TABLE users ALTER mail SET NOT NULL, DROP age;""", START]),
    Scenario(
        "record_keys", """
        CREATE TABLE codes (code text NOT NULL UNIQUE, v int); INSERT INTO codes VALUES ('a', 1);
        ALTER TABLE codes REPLICA IDENTITY USING INDEX codes_code_key;
        CREATE TABLE covered (id int, v int, PRIMARY KEY (id) INCLUDE (v)); INSERT INTO covered VALUES (1, 2);
        CREATE TABLE chosen (id int PRIMARY KEY, k_a int, k_b int); INSERT INTO chosen VALUES (1, 2, 3);
        CREATE TABLE keyless (v int); ALTER TABLE keyless REPLICA IDENTITY FULL; INSERT INTO keyless VALUES (1);""",
        {"message.key.columns": "PUBLIC.cho.*:K_.*"},
        ["DELETE FROM codes; DELETE FROM covered; DELETE FROM keyless; UPDATE chosen SET id = 2;"]),
    Scenario(
        "special_numbers", f"CREATE TABLE numbers (n numeric); INSERT INTO numbers VALUES {NUMBERS};",
        {"decimal.handling.mode": "string"}, [f"INSERT INTO numbers VALUES {NUMBERS};"]),
    Scenario(
        "replication_origin", "CREATE TABLE orders (id int PRIMARY KEY);", {},
        ["""SELECT pg_replication_origin_create('east'), pg_replication_origin_session_setup('east');
            BEGIN; SELECT pg_replication_origin_xact_setup('0/ABC', now()); INSERT INTO orders VALUES (1); COMMIT;
            SELECT pg_replication_origin_session_reset(), pg_replication_origin_drop('east');"""]),
]


@pytest.mark.parametrize("chosen", CHOSEN, ids=[one.name for one in CHOSEN])
def test_chosen_scenario(comparison, chosen):
    assert comparison.differences(chosen) == []
