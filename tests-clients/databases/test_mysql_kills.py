"""The MySQL source loses no row when the worker, the node and the database are killed.

RECORDS sets the number of rows.
"""

import collections
import json
import os

import confluent_kafka
import pytest
from connect_worker import ConnectWorker
from martlet_server import wait_for
from mysql_server import MYSQL_HOME, MySQLServer

RECORDS = int(os.environ.get("RECORDS", "1000000"))
BATCHES = 20
TIMEOUT = 900
TOPIC = "kills.shop.numbers"


@pytest.mark.slow
@pytest.mark.soak_only
@pytest.mark.mariadb
@pytest.mark.parametrize("flavor", [
    "mariadb", pytest.param("mysql", marks=pytest.mark.skipif(not MYSQL_HOME, reason="MYSQL_HOME is not set"))])
def test_no_row_is_lost(flavor, new_server, tmp_path):
    """MariaDB is read by GTID, and MySQL by file and position."""
    node = new_server()
    node.start()
    database = MySQLServer(flavor, "--innodb-flush-log-at-trx-commit=1", "--innodb-buffer-pool-size=256M")
    worker = ConnectWorker(tmp_path / "worker", node.bootstrap, key_converter_schemas_enable="false",
                           value_converter_schemas_enable="false", offset_flush_interval_ms=1000)
    config = database.config(
        "kills", name="kills", table_include_list="shop.numbers", schema_history_internal_kafka_topic="history",
        schema_history_internal_kafka_bootstrap_servers=node.bootstrap, errors_retry_delay_max_ms=1000)
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": node.bootstrap, "group.id": "kills", "enable.auto.commit": False,
        "topic.metadata.refresh.interval.ms": 500, "reconnect.backoff.max.ms": 500})
    size = RECORDS // BATCHES
    counts = collections.Counter()

    def insert(batch):
        database.sql(f"INSERT INTO shop.numbers (id, text) SELECT {batch * size} + n, MD5(n) FROM shop.series")

    def wait_for_rows(count):
        def has_arrived():
            counts.update(json.loads(one.key())["id"] for one in consumer.consume(50_000, 0.1) if not one.error())
            assert "FAILED" not in worker.states("kills"), worker.tail()
            return len(counts) >= count

        wait_for(has_arrived, f"{count} rows", TIMEOUT)

    try:
        database.sql(f"""
            CREATE DATABASE shop; USE shop; CREATE TABLE numbers (id INT PRIMARY KEY, text CHAR(32));
            SET {"max_recursive_iterations" if database.is_mariadb else "cte_max_recursion_depth"} = {size + 1};
            CREATE TABLE series AS WITH RECURSIVE s (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM s WHERE n < {size - 1})
                SELECT n FROM s""")
        insert(0)
        insert(1)
        worker.start(config)
        consumer.assign([confluent_kafka.TopicPartition(TOPIC, 0, 0)])
        for batch in range(2, BATCHES, 2):
            # Each kill follows the first row of a transaction or, the first time, of the snapshot.
            wait_for_rows((batch - 2) * size + 1)
            victim = [database, worker, node][batch // 2 % 3]
            victim.kill()
            victim.start(*[config] * (victim is worker))
            database.sql(f"ALTER TABLE shop.numbers ADD added{batch} INT")
            insert(batch)
            insert(batch + 1)
        wait_for_rows(size * BATCHES)
        assert sorted(counts) == list(range(size * BATCHES))
        print(f"{flavor}: {len(counts)} rows, none lost, {counts.total() - len(counts)} duplicates after 9 kills")
    finally:
        consumer.close()
        worker.kill()
        database.close()
