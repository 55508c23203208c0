"""Nodes that write topics as tables, and the clients with which tests fill the topics and read the tables."""

import contextlib
import functools
import json
import pathlib
import re
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterable
from typing import Any

import confluent_kafka
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

import iceberg_readers
import linking
import readers
from cluster import Cluster
from martlet_server import BINARY, Server, children, free_port, wait_for

TIMEOUT = 120
PROMPT = {"commit_interval_ms": 100}


def table_configs(configs: dict[str, Any]) -> dict[str, str]:
    """Turns `partition_by` into `martlet.table.partition.by`. Keys with a period stay as they are."""
    return {key if "." in key else f"martlet.table.{key.replace('_', '.')}": str(value)
            for key, value in configs.items()}


def child(node: Any, command: str = "node-tables") -> int | None:
    """Returns the ID of the node's child process that runs a command."""
    for pid in children(node.process.pid):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if command.encode() in pathlib.Path(f"/proc/{pid}/cmdline").read_bytes().split(b"\0"):
                return int(pid)
    return None


def stored_offsets(properties: dict[str, str], topic: str) -> dict[int, int]:
    """Returns the next offset of each partition, from a table's properties or a snapshot's summary."""
    text = properties.get(f"martlet.offsets.{topic}")
    return {index: one[0] for index, one in enumerate(json.loads(text).get("partitions", []))} if text else {}


class Lake(contextlib.ExitStack):
    """One node, or a cluster of `size`, with a warehouse. The first node has a gateway. Call `start`.

    `cluster` may be one that was created elsewhere. Its owner then starts and closes it.
    """

    def __init__(
            self, folder: pathlib.Path, settings: dict[str, Any] | None = None, size: int = 1,
            cluster: Any = None) -> None:
        super().__init__()
        self.folder, self.warehouse = folder, folder / "warehouse"
        self.warehouse.mkdir(parents=True)
        self.url = f"http://127.0.0.1:{free_port()}"
        self.uri = f"{self.url}/iceberg"
        self.settings = {"martlet.table.warehouse": self.warehouse, "martlet.admin.listener": ""} | (settings or {})
        gateway = {"martlet.gateway.listener": self.url}
        # Options of the readers, for a catalog or a store that needs credentials.
        self.reader_properties: dict[str, str] = {}
        self.cluster: Any = cluster
        if cluster is None and size == 1:
            self.cluster = Server(folder / "node", **linking.ALONE | gateway | self.settings)
            self.callback(self.cluster.kill)
        elif cluster is None:
            self.cluster = Cluster(folder / "cluster", size, **self.settings)
            self.cluster.node(1).write_config(gateway)
            self.callback(self.cluster.close)
        self.nodes = getattr(self.cluster, "nodes", [self.cluster])
        self.node = self.nodes[0]

    def start(self) -> "Lake":
        self.cluster.start(TIMEOUT)
        wait_for(lambda: self.request("GET", "/iceberg/v1/config")[0] in (200, 401), "catalog", TIMEOUT)
        return self

    def request(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """Returns the gateway's status and JSON body. The status is 0 if it is unreachable."""
        data = None if body is None else json.dumps(body).encode()
        request = urllib.request.Request(self.url + path, data, {"Content-Type": "application/json"}, method=method)
        try:
            with urllib.request.urlopen(request, timeout=TIMEOUT) as response:
                return response.status, json.loads(response.read() or "null")
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()
        except OSError as error:
            return 0, str(error)

    def tails(self) -> str:
        return "\n".join(node.tail(15) for node in self.nodes)

    # Topics

    @functools.cached_property
    def admin(self) -> Any:
        self.callback(self.__dict__.pop, "admin", None)
        return AdminClient(linking.client(self.cluster) | {"reconnect.backoff.max.ms": 200})

    @functools.cached_property
    def producer(self) -> Any:
        self.callback(self.__dict__.pop, "producer", None)
        return confluent_kafka.Producer(linking.client(self.cluster) | {
            "enable.idempotence": True, "reconnect.backoff.max.ms": 200, "topic.metadata.refresh.interval.ms": 5000})

    def create(self, topic: str, mode: str | None = "append", partitions: int = 1, **configs: Any) -> None:
        """Creates a topic whose table commits promptly, or without a mode an ordinary topic."""
        own = table_configs(({"mode": mode} | PROMPT if mode else {}) | configs)
        self.admin.create_topics([NewTopic(topic, partitions, -1, config=own)])[topic].result(TIMEOUT)

    def configure(self, topic: str, **configs: Any) -> None:
        entries = [ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
                   for key, value in table_configs(configs).items()]
        resource = ConfigResource("topic", topic, incremental_configs=entries)
        self.admin.incremental_alter_configs([resource])[resource].result(TIMEOUT)

    def register(self, subject: str, schema: str, kind: str = "AVRO") -> bytes:
        """Registers a schema, and returns the prefix of its records."""
        status, body = self.request("POST", f"/subjects/{subject}/versions", {"schema": schema, "schemaType": kind})
        assert status == 200, f"{body}\n{schema}"
        return b"\0" + int(body["id"]).to_bytes(4, "big")

    def write(self, topic: str, values: Iterable[Any], key: str | None = None, partition: int = 0) -> None:
        """Produces bytes, tombstones and JSON objects. `key` names the field that is also the record's key."""
        self.produce(
            {"topic": topic, "partition": partition, "key": str(value[key]) if key else None,
             "value": json.dumps(value) if isinstance(value, dict) else value} for value in values)

    def produce(self, records: Iterable[dict[str, Any]]) -> None:
        """Produces records, each given as the arguments of `produce`, and waits for their acknowledgment."""
        errors = []
        for record in records:
            self.producer.produce(**record, on_delivery=lambda error, _: errors.append(error))
        assert self.producer.flush(TIMEOUT) == 0 and not any(errors), errors

    def log(self, topic: str, partitions: int = 1) -> list[Any]:
        """Returns a topic's committed records."""
        settings = {"log_level": 0, "fetch.wait.max.ms": 10, **self.cluster.client_settings}
        return list(readers.with_confluent(self.cluster.bootstrap, topic, partitions, **settings))

    # The writers' reports

    def tool(self, *arguments: str, code: int | None = 0, with_errors: bool = False) -> str:
        """Returns the output of a command of `martlet`, followed by its standard error if `with_errors`."""
        options = getattr(self.cluster, "tool_options", [])
        done = subprocess.run(
            [BINARY, *arguments, "--bootstrap-server", self.cluster.bootstrap, *options],
            capture_output=True, text=True, timeout=TIMEOUT, check=False)
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done.stdout + done.stderr * with_errors

    def repair(self, verb: str, topic: str, *options: str, code: int | None = 0) -> str:
        """Runs a verb of `martlet tables`, and returns all of its output."""
        return self.tool("tables", verb, "--topic", topic, *options, code=code, with_errors=True)

    def follow_advice(self, topic: str, verb: str, *options: str, code: int = 0) -> str:
        """Runs the command with this verb that a stopped table's error names."""
        named = re.search(f"`martlet (tables {verb} [^`]+)`", self.statuses()[topic]["lastError"])
        assert named, self.statuses()[topic]
        return self.tool(*named[1].split(), *options, code=code, with_errors=True)

    def statuses(self) -> dict[str, Any]:
        """Returns the entries of `martlet tables` by topic; none while the cluster is unavailable."""
        return {one["topic"]: one for one in json.loads(self.tool("tables", "--list", "--json", code=None) or "[]")}

    def await_state(self, topic: str, state: str, error: str = "") -> Any:
        """Waits for a table's state, with a last error that contains `error`."""
        found: Any = {}

        def has_state() -> Any:
            found.update(self.statuses().get(topic, {}))
            return found.get("state") == state and error in (found["lastError"] or "")

        try:
            wait_for(has_state, f"state {state} of {topic}", TIMEOUT, 0.3)
        except AssertionError as failure:
            raise AssertionError(f"{failure}: {found}\n{self.tails()}") from None
        return found

    def catch_up(self, *topics: str, seconds: float = TIMEOUT) -> None:
        """Waits until the tables have every committed record."""
        behind: dict[str, Any] = {}

        def has_caught_up() -> bool:
            found = self.statuses()
            behind.clear()
            behind.update({one: found.get(one) for one in topics if found.get(one, {}).get("lagRecords") != 0})
            return not behind

        try:
            wait_for(has_caught_up, "tables without lag", seconds, 0.3)
        except AssertionError as failure:
            raise AssertionError(f"{failure}: {[*behind.items()][:5]}\n{self.tails()}") from None

    # Readers

    @functools.cached_property
    def catalog(self) -> Any:
        """pyiceberg's client."""
        return iceberg_readers.rest_catalog(self.uri, **self.reader_properties)

    @functools.cached_property
    def duckdb(self) -> iceberg_readers.DuckDB:
        return self.enter_context(contextlib.closing(iceberg_readers.DuckDB(self.folder))).attach(self.uri)

    @functools.cached_property
    def spark(self) -> iceberg_readers.Spark:
        return self.enter_context(contextlib.closing(iceberg_readers.Spark(self.folder, self.uri)))

    def table(self, name: str) -> Any:
        """Returns pyiceberg's table. The default namespace is `kafka`."""
        return self.catalog.load_table(name if "." in name else f"kafka.{name}")

    def set_properties(self, name: str, properties: dict[str, str]) -> None:
        body = {"requirements": [], "updates": [{"action": "set-properties", "updates": properties}]}
        status, response = self.request("POST", f"/iceberg/v1/namespaces/kafka/tables/{name}", body)
        assert status == 200, response

    def rows(self, name: str) -> list[dict[str, Any]]:
        """Returns a topic's table as pyiceberg reads it, in the order of the log."""
        rows = self.table(name).scan().to_arrow().to_pylist()
        return sorted(rows, key=lambda row: (row["_kafka_partition"], row["_kafka_offset"]))

    def values(self, name: str) -> list[dict[str, Any]]:
        """Returns the rows without the `_kafka_` columns and without nulls, except for the parsed overflow."""
        return [
            {key: json.loads(one) if key == "_kafka_overflow" else one for key, one in row.items()
             if one is not None and (key == "_kafka_overflow" or not key.startswith("_kafka_"))}
            for row in self.rows(name)]

    def column(self, name: str, column: str) -> list[Any]:
        return [row[column] for row in self.rows(name)]
