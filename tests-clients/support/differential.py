"""Runs a change data capture scenario on Debezium and on Martlet, and compares their records.

Both sides run on a database that is reset before. Debezium's records are cached by the scenario's content, so it
runs only for a scenario that is new.
"""

import dataclasses
import hashlib
import json
import lzma
import os
import pathlib
import re
from typing import Any, Protocol

import confluent_kafka
from confluent_kafka.admin import AdminClient
from connect_worker import JSON, ConnectWorker
from debezium_engine import DebeziumEngine
from martlet_server import wait_for
from suites import ROOT

# The committed records of the scenarios that CI runs, and the records of all others.
RECORDED = pathlib.Path(__file__).parents[1] / "databases/debezium/recorded"
CACHE = pathlib.Path(os.environ.get("DEBEZIUM_CACHE", ROOT / ".build/debezium-records"))
# The steps of a scenario that are not SQL.
STOP, START = "STOP", "START"
# Markers are numbers above this one, which must not occur in a scenario's data.
MARKERS = 987_654_000
TIMES = {"ts_ms", "ts_us", "ts_ns"}
TIMEOUT = 120
Record = dict[str, Any]


@dataclasses.dataclass
class Scenario:
    """The connector starts after `setup`. It has read each SQL step before the next one, unless it is stopped."""

    # Unique, and valid as a connector name and an SQL identifier.
    name: str
    setup: str
    # Without the connection keys.
    config: dict[str, str]
    steps: list[str]

    @property
    def file_name(self) -> str:
        digest = hashlib.sha256(json.dumps(dataclasses.asdict(self), sort_keys=True).encode()).hexdigest()
        return f"{self.name}-{digest[:12]}.json.xz"


class Database(Protocol):
    """The part of a comparison that depends on the database."""

    # The fields of `source` that differ between runs, besides the times.
    positions: set[str]

    def reset(self, scenario: Scenario) -> None:
        """Removes what an earlier run left, and runs the scenario's setup."""

    def config(self, scenario: Scenario) -> dict[str, Any]:
        """Returns the connector class and the connection keys."""

    def execute(self, statements: str, marker: int | None = None) -> None:
        """Runs SQL, and then inserts the marker into a captured table in a transaction of its own."""

    def is_streaming(self, scenario: Scenario) -> bool:
        """Returns whether the snapshot is complete, and changes from now on are streamed."""

    def wait_until_released(self, scenario: Scenario) -> None:
        """Waits until the server has noticed that the connector stopped."""


class DebeziumSide:
    """A scenario's connector in Debezium's engine."""

    def __init__(self, engine: DebeziumEngine, name: str) -> None:
        self.engine, self.name = engine, name
        self.records: list[Record] = []

    def start(self, config: dict[str, Any]) -> None:
        self.records += self.engine.start(self.name, {"poll.interval.ms": 10} | config)

    def poll(self) -> None:
        self.records += self.engine.poll()

    def stop(self) -> None:
        self.records += self.engine.stop()

    def close(self) -> None:
        for path in self.engine.directory.glob(f"{self.name}.*"):
            path.unlink()


class MartletSide:
    """A scenario's connector in a worker."""

    def __init__(self, worker: ConnectWorker, name: str) -> None:
        self.worker, self.name, self.path = worker, name, f"/connectors/{name}"
        self.records: list[Record] = []
        self.client = {"bootstrap.servers": worker.properties["bootstrap.servers"]}
        self.consumer = confluent_kafka.Consumer(
            self.client | {"group.id": name, "enable.auto.commit": False, "fetch.wait.max.ms": 20, "log_level": 4})
        # The number of records read from each topic.
        self.counts: dict[str, int] = {}
        self.exists = False

    def start(self, config: dict[str, Any]) -> None:
        if self.exists:
            self.worker.call("PUT", f"{self.path}/resume", status=202)
        else:
            self.worker.call("PUT", f"{self.path}/config", {"header.converter": JSON} | config, status=201)
        self.exists = True

    def poll(self) -> None:
        topics = self.worker.get(f"{self.path}/topics")[self.name]["topics"]
        if new := [topic for topic in topics if topic not in self.counts]:
            self.counts |= dict.fromkeys(new, 0)
            self.consumer.incremental_assign([confluent_kafka.TopicPartition(topic, 0, 0) for topic in new])
        messages = [message for message in self.consumer.consume(1000, 0.02) if not message.error()]
        for message in messages:
            self.counts[message.topic()] += 1
            self.records.append({
                "topic": message.topic(), "key": decoded(message.key()), "value": decoded(message.value()),
                "headers": [[name, decoded(value)] for name, value in message.headers() or []]})
        if not messages:
            tasks = self.worker.get(f"{self.path}/status")["tasks"]
            assert all(task["state"] != "FAILED" for task in tasks), f"Martlet failed: {tasks}"

    def stop(self) -> None:
        self.worker.call("PUT", f"{self.path}/stop", status=204)
        wait_for(lambda: self.worker.states(self.name) == ["STOPPED"], "stopped connector", TIMEOUT, interval=0.02)
        self.poll()
        for topic in list(self.counts):
            end = self.consumer.get_watermark_offsets(confluent_kafka.TopicPartition(topic, 0), TIMEOUT)[1]
            wait_for(lambda topic=topic, end=end: self.counts[topic] >= end or self.poll(), topic, TIMEOUT)

    def close(self) -> None:
        self.consumer.close()
        self.worker.request("DELETE", self.path)
        if self.counts:
            admin = AdminClient(self.client | {"log_level": 4})
            for deletion in admin.delete_topics(list(self.counts)).values():
                deletion.result(TIMEOUT)


def decoded(data: bytes | None) -> str | None:
    return None if data is None else data.decode()


def ends_in_transaction(records: list[Record]) -> bool:
    values = (record["value"] or "" for record in reversed(records))
    return '"BEGIN"' in next((value for value in values if "TransactionMetadataValue" in value), "")


def run(scenario: Scenario, database: Database, side: DebeziumSide | MartletSide) -> list[Record]:
    """Returns the records of a scenario."""
    config = database.config(scenario) | scenario.config
    is_running = False
    try:
        database.reset(scenario)
        for index, step in enumerate([START, *scenario.steps, STOP]):
            if step == STOP:
                is_running = False
                side.stop()
                database.wait_until_released(scenario)
                continue
            if step == START:
                side.start(config)
                is_running = True
                wait_for(lambda: side.poll() or database.is_streaming(scenario), "streaming", TIMEOUT)
            if not is_running:
                database.execute(step)
                continue
            marker, seen = str(MARKERS + index), len(side.records)
            database.execute("" if step == START else step, int(marker))
            wait_for(
                lambda marker=marker, seen=seen: side.poll() or any(
                    marker in (record["key"] or "") for record in side.records[seen:]),
                f"marker of step {index}", TIMEOUT, interval=0.01)
            wait_for(lambda: not ends_in_transaction(side.records) or side.poll(), "end of the transaction", TIMEOUT)
    finally:
        if is_running and isinstance(side, DebeziumSide):
            side.stop()
        side.close()
    return side.records


def normalized(records: list[Record], positions: set[str]) -> dict[str, list[Record]]:
    """Returns the records by topic, with a constant for each time, log position and run ID that is not null."""
    def masked(fields: dict[str, Any], names: set[str]) -> None:
        fields.update({name: "*" for name in names if fields.get(name) is not None})

    def parsed(text: str | None) -> Any:
        if text is None:
            return None
        part = json.loads(text)
        if not isinstance(part, dict) or not part.get("schema"):
            return part
        name, payload = part["schema"].get("name", ""), part["payload"]
        if name.endswith(("TransactionMetadataKey", "TransactionMetadataValue")):
            masked(payload, {"id", "ts_ms"})
        elif isinstance(payload, dict) and isinstance(payload.get("source"), dict):
            masked(payload, TIMES)
            masked(payload["source"], TIMES | positions)
            masked(payload.get("transaction") or {}, {"id"})
        return part

    topics: dict[str, list[Record]] = {}
    for record in records:
        headers = [
            [name, parsed(value and re.sub("[-0-9a-f]{36}", "*", value) if name.endswith(".runId") else value)]
            # Debezium does not mark the rows of a custom SELECT.
            for name, value in record["headers"] if name != "__martlet.snapshot.partial"]
        topics.setdefault(record["topic"], []).append(
            {"key": parsed(record["key"]), "value": parsed(record["value"]), "headers": headers})
    return topics


def differences(ours: Any, theirs: Any, path: str = "") -> list[str]:
    """Returns a line for each place at which two JSON values differ, in content, type or order of members."""
    if json.dumps(ours) == json.dumps(theirs):
        return []
    if isinstance(ours, dict) and isinstance(theirs, dict) and list(ours) == list(theirs):
        return [line for name in ours for line in differences(ours[name], theirs[name], f"{path}.{name}")]
    if isinstance(ours, list) and isinstance(theirs, list):
        if len(ours) == len(theirs):
            return [line for index, (one, other) in enumerate(zip(ours, theirs, strict=True))
                    for line in differences(one, other, f"{path}[{index}]")]
        ours, theirs = ([summary(one) for one in side] for side in (ours, theirs))
    return [f"{path}: Martlet has {json.dumps(ours)[:400]}, Debezium has {json.dumps(theirs)[:400]}"]


def summary(item: Any) -> Any:
    """Shortens a record to its operation, and a field's schema to its name."""
    if isinstance(item, dict) and "headers" in item:
        payload = (item["value"] or {}).get("payload") or {}
        return payload.get("op") or payload.get("status")
    return item.get("field", item) if isinstance(item, dict) else item


def allow_null_enums(value: Any) -> None:
    """Makes the elements of enum arrays optional, which is a documented difference from Debezium."""
    if isinstance(value, dict) and value.get("items", {}).get("name") == "io.debezium.data.Enum":
        value["items"]["optional"] = True
    for part in value.values() if isinstance(value, dict) else value if isinstance(value, list) else []:
        allow_null_enums(part)


class Comparison:
    """Compares scenarios on one database and one worker. Debezium is started when it is first needed."""

    def __init__(self, database: Database, worker: ConnectWorker, directory: pathlib.Path) -> None:
        self.database, self.worker, self.directory = database, worker, directory
        self.engine: DebeziumEngine | None = None

    def expected(self, scenario: Scenario) -> list[Record]:
        """Returns Debezium's records."""
        for directory in (RECORDED, CACHE):
            if (path := directory / scenario.file_name).exists():
                return list(json.loads(lzma.decompress(path.read_bytes())))
        self.engine = self.engine or DebeziumEngine(self.directory)
        records = run(scenario, self.database, DebeziumSide(self.engine, scenario.name))
        CACHE.mkdir(parents=True, exist_ok=True)
        (CACHE / scenario.file_name).write_bytes(lzma.compress(json.dumps(records).encode(), preset=2))
        return records

    def actual(self, scenario: Scenario) -> list[Record]:
        """Returns Martlet's records."""
        return run(scenario, self.database, MartletSide(self.worker, scenario.name))

    def differences(self, scenario: Scenario) -> list[str]:
        """Returns a line for each difference between the records of the two sides, topic by topic."""
        theirs = normalized(self.expected(scenario), self.database.positions)
        allow_null_enums(theirs)
        ours = normalized(self.actual(scenario), self.database.positions)
        return [line for topic in sorted(ours | theirs)
                for line in differences(ours.get(topic, []), theirs.get(topic, []), topic)]

    def close(self) -> None:
        if self.engine:
            self.engine.close()
