"""The processes that `churn.py` watches: three nodes with short expiry times and all add-ons, and a link's source."""

import base64
import contextlib
import json
import pathlib
import ssl
import urllib.error
import urllib.request
from typing import Any

import linking
import wire
from certificates import Authority
from growth_population import PLAIN_TOPIC, quota
from installation import NODE, NODES, OPERATOR, Installation, jaas_config, new_topic
from martlet_server import Server, free_port, wait_for
from sessions import TIMEOUT_SECONDS, Failure, Values

# Topics that last for the whole run, like `PLAIN_TOPIC`, whose records never change. Node 1 leads all of them.
ROLLING_TOPIC, TABLE_TOPIC = "probe-rolling", "probe-table"
LAGGING_GROUP = "group-lagging"
PLAIN_RECORDS = 200
TABLE = {"martlet.table.mode": "append", "martlet.table.format": "raw", "martlet.table.commit.interval.ms": 500}
# Everything that clients abandon is removed within about a minute.
EXPIRY = {
    "offsets.retention.minutes": 1, "offsets.retention.check.interval.ms": 5_000,
    "producer.id.expiration.ms": 20_000, "producer.id.expiration.check.interval.ms": 5_000,
    "transactional.id.expiration.ms": 20_000, "transaction.remove.expired.transaction.cleanup.interval.ms": 5_000,
    "log.retention.check.interval.ms": 5_000, "log.segment.delete.delay.ms": 1_000,
    "log.cleaner.backoff.ms": 5_000, "log.cleaner.delete.retention.ms": 10_000,
    "offsets.topic.segment.bytes": 1 << 20, "transaction.state.log.segment.bytes": 1 << 20,
    "share.coordinator.state.topic.segment.bytes": 1 << 20, "share.coordinator.state.topic.prune.interval.ms": 10_000,
    "metadata.log.max.snapshot.interval.ms": 30_000, "metadata.max.retention.ms": 60_000,
    "metadata.log.segment.ms": 60_000, "martlet.journal.max.bytes": 16 << 20,
}


def http(method: str, url: str, body: object = None, media_type: str = "application/json") -> Any:
    """Returns the JSON of a successful response. The gateway acts as the operator."""
    credentials = base64.b64encode(f"{OPERATOR}:{OPERATOR}-secret".encode()).decode()
    headers = {"Content-Type": media_type, "Authorization": f"Basic {credentials}"}
    request = urllib.request.Request(url, None if body is None else json.dumps(body).encode(), headers, method=method)
    try:
        with urllib.request.urlopen(request, timeout=TIMEOUT_SECONDS) as response:
            return json.loads(response.read() or "null")
    except urllib.error.HTTPError as error:
        raise Failure(f"{method} {url} returned {error.code}: {error.read()[:300]!r}") from error


def get_when_ready(url: str) -> Any:
    """Repeats a request until it succeeds, and returns its JSON."""
    problem: Exception | None = None

    def attempt() -> list[Any]:
        nonlocal problem
        try:
            return [http("GET", url)]
        except (Failure, OSError) as error:
            problem = error
            return []

    try:
        return wait_for(attempt, url, TIMEOUT_SECONDS, 0.2)[0]
    except AssertionError:
        raise Failure(f"{url} did not become available: {problem}") from problem


class ChurnSite(Installation):
    """Node 1 also has a TLS listener, a gateway, a Connect worker and the writer of all tables."""

    def __init__(self, folder: pathlib.Path) -> None:
        super().__init__(folder)
        self.gateway, self.worker = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
        self.tls_port = free_port()
        self.authority = Authority(folder / "certificates")
        self.authority.sign("node")
        self.tls = ssl.create_default_context(cafile=self.authority.path("ca.pem"))
        self.source = Server(folder / "source", **linking.ALONE | EXPIRY)
        (folder / "warehouse").mkdir()

    def settings(self, node: Any) -> Values:
        settings = super().settings(node) | EXPIRY | {
            "offsets.topic.num.partitions": 3, "transaction.state.log.num.partitions": 3,
            "share.coordinator.state.topic.num.partitions": 3}
        if node.number != 1:
            return settings
        listeners = f"{settings['listeners']},TLS://127.0.0.1:{self.tls_port}"
        return settings | {
            "listeners": listeners, "advertised.listeners": listeners,
            "listener.security.protocol.map": f"{settings['listener.security.protocol.map']},TLS:SASL_SSL",
            "listener.name.tls.plain.sasl.jaas.config": jaas_config(NODE, [OPERATOR]),
            "ssl.keystore.type": "PEM", "ssl.keystore.location": self.authority.path("node.store.pem"),
            "martlet.gateway.listener": self.gateway, "martlet.connect.enabled": "true",
            "martlet.connect.listeners": self.worker, "martlet.connect.sasl.jaas.config": jaas_config(NODE),
            "martlet.connect.offset.flush.interval.ms": 200, "martlet.table.warehouse": self.folder / "warehouse",
            "martlet.table.client.sasl.jaas.config": jaas_config(NODE)}

    def start(self) -> None:
        self.source.start()
        super().start()
        self.create_topics([
            new_topic(PLAIN_TOPIC, replicas=NODES), new_topic(TABLE_TOPIC, TABLE, NODES),
            new_topic(ROLLING_TOPIC, {"retention.ms": 20_000, "segment.ms": 10_000}, NODES)])
        for _ in range(PLAIN_RECORDS):
            self.produce(PLAIN_TOPIC, bytes(1000))
        self.session(1).call("AlterClientQuotas", quota("client-id", None))
        get_when_ready(f"{self.gateway}/ready")
        get_when_ready(f"{self.worker}/connectors")

    def produce(self, topic: str, value: bytes = b"x", client: str = "bench") -> None:
        """Writes a record to a topic that node 1 leads."""
        record = {"acks": -1, "topicID": self.topic_ids[topic], "records": wire.record_batch([value])}
        self.session(1).call("Produce", record, client=client)

    def close(self) -> None:
        """Stops the nodes in order, so that they end their child processes."""
        with contextlib.ExitStack() as stack:
            stack.callback(self.source.kill)
            stack.callback(super().close)
            stack.callback(self.nodes[0].stop)
