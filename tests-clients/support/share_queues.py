"""Sets up queues for the tests of share groups' tools and of the Swift share consumer."""

import subprocess
from typing import Any

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewTopic

from martlet_server import BINARY, wait_for

# A single node creates its internal topics quickly, and members receive assignments soon.
SMALL_NODE = {
    "offsets.topic.num.partitions": 1, "offsets.topic.replication.factor": 1,
    "share.coordinator.state.topic.num.partitions": 1, "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1, "default.replication.factor": 1, "min.insync.replicas": 1,
    "group.share.min.heartbeat.interval.ms": 200, "group.share.heartbeat.interval.ms": 200,
    "group.share.assignment.interval.ms": 0,
}


def martlet(cluster: Any, *arguments: object, check: bool = True) -> subprocess.CompletedProcess[str]:
    """Runs a tool against a node or a cluster."""
    command = [BINARY, *map(str, arguments), "--bootstrap-server", cluster.bootstrap]
    done = subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)
    assert not check or done.returncode == 0, done.stdout + done.stderr
    return done


def create_topic(
        cluster: Any, topic: str, partitions: int = 1, replicas: int = 1, config: dict[str, Any] | None = None) -> None:
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    admin.create_topics([NewTopic(topic, partitions, replicas, config=config or {})])[topic].result(60)


def configure_group(cluster: Any, group: str, config: dict[str, Any] | None = None, *options: object) -> None:
    """Sets a group's configs, with which it starts at the earliest offset."""
    pairs = [f"{key}={value}" for key, value in ({"share.auto.offset.reset": "earliest"} | (config or {})).items()]
    entity = ["--entity-type", "groups", "--entity-name", group, *options]
    martlet(cluster, "configs", "--alter", *entity, "--add-config", ",".join(pairs))
    wait_for(lambda: pairs[0] in martlet(cluster, "configs", "--describe", *entity).stdout, "group config", 60)


def produce(cluster, topic, records):
    """Produces (key, value) pairs. Few records go to one batch of each partition."""
    failures = []
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "enable.idempotence": True, "linger.ms": 10_000, "batch.size": 16384,
        "delivery.report.only.error": True, "on_delivery": lambda error, _: failures.append(error)})
    producer.list_topics(topic, 60)
    for count, (key, value) in enumerate(records, 1):
        producer.produce(topic, value, key)
        if count % 50_000 == 0:
            producer.flush(120)
    assert producer.flush(120) == 0 and not failures, failures


def lags(cluster, group, *options):
    """Returns the LAG column of `share-groups --describe`, which is empty while the group is unknown."""
    output = martlet(cluster, "share-groups", "--describe", "--group", group, *options, check=False).stdout
    return [line.split()[-1] for line in output.splitlines() if line.startswith(f"{group} ")]


def worker_command(cluster, group, topic, concurrency, *settings):
    """Returns the command of the Swift worker in Examples/RecordPipe."""
    return [BINARY.parent / "record-pipe", "work", cluster.bootstrap, group, topic, str(concurrency), *settings]
