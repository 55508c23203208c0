"""A load of numbered records, a faulty proxy for a catalog, and the comparison of every snapshot with the log."""

import http.client
import http.server
import itertools
import json
import random
import threading
from collections.abc import Iterable
from typing import Any

import confluent_kafka

import linking
from lake import TIMEOUT, Lake, stored_offsets
from martlet_server import wait_for

PARTITIONS = 2


def numbers(*bounds: int) -> Iterable[dict[str, int]]:
    return ({"n": number} for number in range(*bounds))


class Load(threading.Thread):
    """Creates topics, named after their modes, and writes to them while it is entered.

    Keys repeat within a commit, new fields appear, and some records are tombstones or bad.
    """

    def __init__(self, lake: Lake, topics: list[str], interval: int = 700) -> None:
        super().__init__(daemon=True)
        self.lake, self.topics, self.ending, self.errors = lake, topics, threading.Event(), []
        for topic in topics:
            lake.create(topic, topic.split("_")[0], PARTITIONS, commit_interval_ms=interval)
        self.producer = confluent_kafka.Producer(linking.client(lake.cluster) | {
            "enable.idempotence": True, "reconnect.backoff.max.ms": 200, "socket.timeout.ms": 5000})

    def run(self) -> None:
        chance = random.Random(1)
        for number in itertools.count():
            for topic in self.topics:
                key, value = chance.randrange(20), json.dumps({"n": number, f"field_{number // 150}": "x"})
                value = chance.choices([value, None, "bad"], [20, 2, 1])[0] if number > 3 else value
                self.producer.produce(
                    topic, value, str(key), key % PARTITIONS, lambda error, _: self.errors.append(error))
            self.producer.poll(0)
            if self.ending.wait(0.05):
                return

    def __enter__(self) -> "Load":
        self.start()
        self.await_commits()
        for topic in self.topics:
            self.lake.set_properties(topic, {"martlet.snapshots.max": "100000"})
        return self

    def __exit__(self, failure: Any, *_: object) -> None:
        self.ending.set()
        self.join()
        assert failure or (self.producer.flush(TIMEOUT) == 0 and not any(self.errors))

    def await_commits(self, topics: list[str] | None = None) -> None:
        """Waits until each table has further records."""

        def total(topic: str) -> int:
            status, body = self.lake.request("GET", f"/iceberg/v1/namespaces/kafka/tables/{topic}")
            return sum(stored_offsets(body["metadata"]["properties"], topic).values()) if status == 200 else 0

        wait_for(lambda: self.lake.request("GET", "/iceberg/v1/namespaces")[0] == 200, "catalog", TIMEOUT, 0.1)
        for topic, before in {topic: total(topic) for topic in topics or self.topics}.items():
            wait_for(lambda topic=topic, before=before: total(topic) > before, f"commit of {topic}", TIMEOUT, 0.2)

    def check(self) -> None:
        self.lake.catch_up(*self.topics)
        counts = {topic: check_snapshots(self.lake, topic) for topic in self.topics}
        print(f"Snapshots that equal the log: {counts}")


def expected_rows(log: list[Any], ends: dict[int, int], is_upsert: bool) -> list[tuple[int, int, int]]:
    rows = {}
    for one in log:
        if one.offset < ends.get(one.partition, 0) and one.value != b"bad":
            identity = one.key if is_upsert else one[:2]
            rows[identity] = one.value and (one.partition, one.offset, json.loads(one.value)["n"])
    return sorted(filter(None, rows.values()))


def check_snapshots(lake: Lake, topic: str) -> int:
    """Checks a topic of `Load`. A file that is listed twice would show as repeated rows."""
    log, table, ends = lake.log(topic, PARTITIONS), lake.table(topic), {}
    snapshots = sorted(table.snapshots(), key=lambda one: one.sequence_number)
    assert [one.parent_snapshot_id for one in snapshots] == [None, *(one.snapshot_id for one in snapshots[:-1])]
    for snapshot in snapshots:
        # A snapshot of maintenance has the offsets of its parent.
        before, ends = ends, stored_offsets(snapshot.summary.additional_properties, topic) or ends
        assert all(ends[partition] >= offset for partition, offset in before.items())
        scan = table.scan(selected_fields=("_kafka_partition", "_kafka_offset", "n"), snapshot_id=snapshot.snapshot_id)
        found = sorted((row["_kafka_partition"], row["_kafka_offset"], row["n"]) for row in scan.to_arrow().to_pylist())
        assert found == expected_rows(log, ends, topic.startswith("upsert")), f"{topic}: {snapshot}"
    assert ends == stored_offsets(table.properties, topic) == {one.partition: one.offset + 1 for one in log}
    bad = [one[:2] for one in log if one.value == b"bad"]
    errors = lake.rows(f"kafka_errors.{topic}") if bad else []
    assert [(row["_kafka_partition"], row["_kafka_offset"]) for row in errors] == bad
    return len(snapshots)


class CatalogProxy(http.server.ThreadingHTTPServer):
    """Forwards requests to a catalog. `on_commit(table, forward)` handles each request that adds a snapshot.

    `forward()` returns the catalog's status. The handler returns a status to send instead, or None.
    """

    daemon_threads = True

    def __init__(self, target: str) -> None:
        super().__init__(("127.0.0.1", 0), ProxyHandler)
        self.target, self.uri = target.removeprefix("http://"), f"http://127.0.0.1:{self.server_port}/iceberg"
        self.heal()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def heal(self) -> None:
        self.on_commit: Any = lambda table, forward: None

    def hold(self, table: str) -> "HeldCommit":
        """Waits for a table's next commit, and keeps it from the catalog."""
        held = HeldCommit()

        def on_commit(name: str, forward: Any) -> None:
            if name == table:
                self.heal()
                held.arrived.set()
                held.released.wait(TIMEOUT)
                held.status = forward()

        self.on_commit = on_commit
        assert held.arrived.wait(TIMEOUT), f"no commit of {table}"
        return held

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class HeldCommit:
    def __init__(self) -> None:
        self.arrived, self.released, self.status = threading.Event(), threading.Event(), 0

    def release(self) -> int:
        """Returns the catalog's status."""
        self.released.set()
        return int(wait_for(lambda: self.status, "response of the catalog", TIMEOUT))


class ProxyHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    server: CatalogProxy

    def respond(self) -> None:
        body, responses = self.rfile.read(int(self.headers.get("Content-Length", 0))), []

        def forward() -> int:
            connection = http.client.HTTPConnection(self.server.target, timeout=TIMEOUT)
            connection.request(self.command, self.path, body, {"Content-Type": "application/json"})
            response = connection.getresponse()
            responses.append((response.status, response.read()))
            connection.close()
            return response.status

        is_commit = b'"add-snapshot"' in body and "/kafka/" in self.path
        status = self.server.on_commit(self.path.rsplit("/", 1)[1], forward) if is_commit else None
        if status:
            error = {"message": "planted failure", "type": "ServiceUnavailableException", "code": status}
            responses.append((status, json.dumps({"error": error}).encode()))
        if not responses:
            forward()
        status, content = responses[-1]
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(content)))
        try:
            self.end_headers()
            self.wfile.write(content)
        except ConnectionError:  # The writer was killed.
            self.close_connection = True

    do_GET = do_HEAD = do_POST = do_DELETE = respond

    def log_message(self, *_: Any) -> None:
        """Tests print what they need."""
