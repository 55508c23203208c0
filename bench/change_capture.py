#!/usr/bin/env python3
"""Measures the memory and CPU of a change data capture source beside Debezium's, by turns.

Usage: change_capture.py [--database NAME] [--rounds N] [--rows N] [--seconds N] [--large-rows N]

Both sides convert records to JSON without schemas. Martlet's worker also produces them to a node, whereas Debezium's
embedded engine discards them, so the comparison favours Debezium.
"""

import argparse
import pathlib
import shutil
import statistics
import sys
import tempfile
import time
from collections.abc import Callable
from typing import Any, Protocol

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

from confluent_kafka import Consumer, TopicPartition
from connect_worker import JSON, ConnectWorker
from debezium_engine import DebeziumEngine
from martlet_server import Server, cpu_seconds, wait_for
from mysql_server import MySQLServer
from postgres_server import PASSWORD, PostgresServer

RATE = 5000
LARGE_ROW_BYTES = 50_000
PLAIN = {f"{part}.converter{key}": value for part in ("key", "value")
         for key, value in (("", JSON), (".schemas.enable", "false"))}


class Database(Protocol):
    """A server with the empty table `events`, which has a key, a timestamp and a text."""

    # The table's schema or database.
    namespace: str

    def config(self, name: str) -> dict[str, Any]:
        """Returns the connector class and connection keys for a reader with its own position."""

    def insert(self, count: int, size: int) -> None:
        """Inserts rows with texts of `size` bytes in one transaction."""

    def reset(self) -> None:
        """Empties the table, and releases what readers have retained."""

    def close(self) -> None:
        """Stops the server."""


class Postgres:
    namespace = "public"

    def __init__(self) -> None:
        self.server = PostgresServer()
        self.server.sql(
            "postgres", "CREATE TABLE events (id bigserial PRIMARY KEY, at timestamptz DEFAULT now(), text text)")

    def config(self, name: str) -> dict[str, Any]:
        return {
            "connector.class": "io.debezium.connector.postgresql.PostgresConnector", "plugin.name": "pgoutput",
            "database.hostname": "127.0.0.1", "database.port": self.server.port, "database.user": "postgres",
            "database.password": PASSWORD, "database.dbname": "postgres", "slot.name": name}

    def insert(self, count: int, size: int) -> None:
        self.server.sql(
            "postgres", f"INSERT INTO events (text) SELECT repeat('x', {size}) FROM generate_series(1, {count})")

    def reset(self) -> None:
        slots = "FROM pg_replication_slots"
        wait_for(lambda: not self.server.sql("postgres", f"SELECT 1 {slots} WHERE active"), "idle slots")
        self.server.sql("postgres", f"SELECT pg_drop_replication_slot(slot_name) {slots}; TRUNCATE events")

    def close(self) -> None:
        self.server.stop()
        shutil.rmtree(self.server.folder)


class MySQL:
    """The installation in MYSQL_HOME. Both sides keep the schema history in a file."""

    namespace = "shop"

    def __init__(self) -> None:
        self.server = MySQLServer("mysql", "--innodb-buffer-pool-size=512M", "--cte-max-recursion-depth=100000000")
        self.server.sql("""CREATE DATABASE shop; CREATE TABLE shop.events (
            id BIGINT AUTO_INCREMENT PRIMARY KEY, at TIMESTAMP(6) DEFAULT NOW(6), text MEDIUMTEXT)""")

    def config(self, name: str) -> dict[str, Any]:
        return dict(self.server.config(
            name, database_ssl_mode="disabled", database_allowPublicKeyRetrieval="true", include_schema_changes="false",
            schema_history_internal="io.debezium.storage.file.history.FileSchemaHistory",
            schema_history_internal_file_filename=str(self.server.folder / f"{name}.history")))

    def insert(self, count: int, size: int) -> None:
        self.server.sql(f"""INSERT INTO shop.events (text)
            WITH RECURSIVE s (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM s WHERE n < {count})
            SELECT REPEAT('x', {size}) FROM s""")

    def reset(self) -> None:
        self.server.disconnect_readers()
        self.server.sql("TRUNCATE shop.events; RESET BINARY LOGS AND GTIDS")

    def close(self) -> None:
        self.server.close()


DATABASES: dict[str, Callable[[], Database]] = {"postgres": Postgres, "mysql": MySQL}


class Reader:
    """A connector in a new process: Martlet's worker if there is a node, and otherwise Debezium's engine."""

    def __init__(self, directory: pathlib.Path, database: Database, name: str, node: Server | None) -> None:
        table = f"{database.namespace}.events"
        config = database.config(name) | PLAIN | {"name": name, "topic.prefix": name, "table.include.list": table}
        self.topic = f"{name}.{table}"
        self.engine: DebeziumEngine | None = None
        if node:
            self.worker = ConnectWorker(directory / name, node.bootstrap, offset_flush_interval_ms=1000).start(config)
            self.consumer = Consumer({"bootstrap.servers": node.bootstrap, "group.id": name})
            self.pid = self.worker.process.pid
        else:
            # The default compilers and collector, as in production.
            self.engine = DebeziumEngine(directory / name, options=[])
            self.engine.start(name, config | {"offset.flush.interval.ms": 1000}, discard=True)
            self.pid = self.engine.process.pid

    def count(self) -> int:
        if self.engine:
            self.engine.poll()
            return int(self.engine.count)
        if self.topic not in self.consumer.list_topics(timeout=30).topics:
            return 0
        return int(self.consumer.get_watermark_offsets(TopicPartition(self.topic, 0), 30)[1])

    def wait(self, count: int) -> None:
        wait_for(lambda: self.count() >= count, f"{count} records", 600, interval=0.1)

    def peak_bytes(self) -> int:
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text()
        return 1024 * int(status.split("VmHWM:")[1].split()[0])

    def close(self) -> None:
        if self.engine:
            self.engine.close()
        else:
            self.consumer.close()
            self.worker.stop()


def streaming(start: Callable[[], Reader], database: Database, rows: int, seconds: int) -> dict[str, float]:
    """Measures a steady load, which also warms the JVM up, and then a backlog."""
    database.insert(1, 100)
    reader = start()
    reader.wait(1)
    begun = time.monotonic()
    for step in range(5 * seconds):
        database.insert(RATE // 5, 100)
        time.sleep(max(0.0, begun + (step + 1) / 5 - time.monotonic()))
    reader.wait(1 + RATE * seconds)
    memory, before = reader.peak_bytes(), cpu_seconds(reader.pid)
    for _ in range(10):
        database.insert(rows // 10, 100)
    reader.wait(1 + RATE * seconds + rows // 10 * 10)
    cost = (cpu_seconds(reader.pid) - before) / rows
    reader.close()
    return {f"peak memory at {RATE} rows a second, MB": memory / 1e6, "CPU for each streamed row, µs": cost * 1e6}


def snapshot(start: Callable[[], Reader], database: Database, rows: int) -> dict[str, float]:
    database.insert(rows, LARGE_ROW_BYTES)
    reader = start()
    reader.wait(rows)
    memory = reader.peak_bytes()
    reader.close()
    return {f"peak memory for a snapshot of {rows * LARGE_ROW_BYTES / 1e6:.0f} MB in {rows} rows, MiB": memory / 2**20}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--database", choices=DATABASES, default="postgres")
    for option, default in [("rounds", 2), ("rows", 200_000), ("seconds", 10), ("large-rows", 3000)]:
        parser.add_argument(f"--{option}", type=int, default=default)
    options = parser.parse_args()
    figures: dict[str, dict[str, list[float]]] = {}
    with tempfile.TemporaryDirectory() as temporary:
        directory = pathlib.Path(temporary)
        node = Server(directory / "node", martlet_durability="replicated")
        node.start()
        database = DATABASES[options.database]()
        try:
            for turn in range(2 * options.rounds):
                side = "Debezium" if turn % 2 else "Martlet"

                def start(kind: str, turn: int = turn) -> Callable[[], Reader]:
                    return lambda: Reader(directory, database, f"{kind}{turn}", None if turn % 2 else node)

                found = streaming(start("stream"), database, options.rows, options.seconds)
                database.reset()
                found |= snapshot(start("snapshot"), database, options.large_rows)
                database.reset()
                for name, value in found.items():
                    figures.setdefault(name, {}).setdefault(side, []).append(value)
        finally:
            database.close()
            node.stop()
    for name, sides in figures.items():
        print(f"{name}: " + ", ".join(
            f"{side} {statistics.median(values):.1f} ({min(values):.1f} to {max(values):.1f})"
            for side, values in sides.items()))


if __name__ == "__main__":
    main()
