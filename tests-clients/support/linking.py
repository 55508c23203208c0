"""The command `martlet link`, and the contents of the clusters at both ends of a link."""

import json
import pathlib
import struct
import subprocess
from collections.abc import Iterable
from typing import Any

import confluent_kafka
from confluent_kafka.admin import AclBinding, AclPermissionType, AdminClient, NewTopic, ResourcePatternType

import readers
from martlet_server import BINARY, wait_for
from secured_cluster import MECHANISM, jaas_config

OTHER_CLUSTER_ID = "bWFydGxldC1jbHVzdGVyMg"
# A cluster of one node.
ALONE = {
    "default.replication.factor": 1, "min.insync.replicas": 1, "offsets.topic.replication.factor": 1,
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
    "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "martlet.admin.listener": "",
}
PROMPT = {"sync.interval.ms": 200, "promotion.quiet.ms": 300}


def provider(directory: pathlib.Path) -> dict[str, object]:
    """Returns the settings of a broker whose links may read the files in a directory."""
    return {
        "config.providers": "file", "config.providers.file.param.allowed.paths": directory,
        "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}


def secured(source: Any, user: str) -> dict[str, Any]:
    """Returns the settings of a link from a `SecuredCluster`. Its files are beside the certificates."""
    files = source.authority.folder
    (files / f"{user}.properties").write_text(f"jaas={jaas_config(user)}\n")
    return {
        "security.protocol": "SASL_SSL", "sasl.mechanism": MECHANISM,
        "sasl.jaas.config": f"${{file:{files}/{user}.properties:jaas}}",
        "ssl.truststore.location": files / "ca.pem", "ssl.keystore.location": files / "client.store.pem"}


def allow(cluster: Any, user: str, kind: Any, name: str, operation: Any) -> None:
    acl = AclBinding(kind, name, ResourcePatternType.LITERAL, f"User:{user}", "*", operation, AclPermissionType.ALLOW)
    admin = cluster.admin("node")
    admin.create_acls([acl])[acl].result(60)


def flags(settings: dict[str, Any]) -> list[str]:
    return [f"--config={key}={value}" for key, value in settings.items()]


class Link:
    """The link `name` of the cluster that receives the records."""

    def __init__(self, destination: Any, name: str = "east", *options: object) -> None:
        self.destination, self.name, self.options = destination, name, options

    def command(self, verb: str, *arguments: object) -> list[str]:
        own = ["--name", self.name, "--bootstrap-server", self.destination.bootstrap, *self.options]
        return list(map(str, [BINARY, "link", verb, *own, *arguments]))

    def run(self, verb: str, *arguments: object, code: int | None = 0) -> str:
        """Returns the output, followed by the errors unless the output is JSON."""
        done = subprocess.run(self.command(verb, *arguments), capture_output=True, text=True, timeout=400, check=False)
        assert code in (None, done.returncode), done.stdout + done.stderr
        return done.stdout if "--json" in arguments and done.stdout else done.stdout + done.stderr

    def create(
            self, source: str, *arguments: object, verb: str = "create", code: int = 0,
            settings: dict[str, Any] | None = None) -> str:
        own = flags(PROMPT | (settings or {}))
        return self.run(verb, "--source-bootstrap-server", source, *own, *arguments, code=code)

    def status(self) -> Any:
        return json.loads(self.run("describe", "--json", code=None))

    def topic(self, name: str) -> Any:
        return next((topic for topic in self.status()["topics"] if topic["name"] == name), None)

    def reach(self, name: str, ends: list[int]) -> None:
        """Waits until a topic's copy ends at these offsets."""

        def has_reached() -> bool:
            return [one["endOffset"] for one in (self.topic(name) or {}).get("partitions", [])] == ends

        wait_for(has_reached, f"copy of {name} up to {ends}", 120, 0.2)

    def finding(self, kind: str, text: str = "") -> Any:
        """Waits for a finding whose subject or message contains `text`."""

        def found() -> Any:
            findings = [one for one in self.status()["findings"] if one["kind"] == kind]
            return next((one for one in findings if text in one["subject"] + one["message"]), None)

        return wait_for(found, f"finding '{kind}' with '{text}'", 90, 0.3)


def client(cluster: Any) -> dict[str, Any]:
    return {"bootstrap.servers": cluster.bootstrap, "log_level": 0, **cluster.client_settings}


def create_topic(cluster: Any, name: str, partitions: int = 1, config: dict[str, Any] | None = None) -> None:
    admin = AdminClient(client(cluster))
    admin.create_topics([NewTopic(name, partitions, -1, config=config or {})])[name].result(120)


def write(
        cluster: Any, topic: str, values: Iterable[object], partition: int = 0,
        settings: dict[str, Any] | None = None) -> list[Any]:
    """Produces values, and returns the errors of those that were not acknowledged."""
    errors: list[Any] = []
    producer = confluent_kafka.Producer(client(cluster) | {"enable.idempotence": True} | (settings or {}))
    producer.list_topics(topic, 120)
    for value in values:
        producer.produce(topic, str(value), partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(180) == 0
    return [error for error in errors if error]


def read(cluster: Any, topic: str, partitions: int = 1) -> list[str]:
    """Returns the committed values in order of partition and offset."""
    seen = readers.with_confluent(cluster.bootstrap, topic, partitions, log_level=0, **cluster.client_settings)
    return [one.value.decode() for one in seen]


def batches(node: Any, partition: str) -> list[bytes]:
    """Returns the batches in a replica's segments."""
    found = []
    for path in sorted((node.folder / "data" / partition).glob("*.log")):
        data, position = path.read_bytes(), 0
        while position + 12 <= len(data) and (size := struct.unpack_from(">i", data, position + 8)[0]):
            found.append(data[position:position + 12 + size])
            position += 12 + size
    return found


def set_aside(node: Any, partition: str) -> dict[int, str]:
    """Returns the values that a node has set aside, by offset."""
    directories = sorted((node.folder / "data" / partition).glob("set-aside-*"))
    output = subprocess.check_output([BINARY, "set-aside", "export", *directories]) if directories else b""
    return {one["offset"]: one["value"]["data"] for one in map(json.loads, output.splitlines())}
