"""A node that Apache Kafka has tiered with Aiven's plug-in, and Kafka's responses about its topics.

Run as a program, it records both in golden/. KAFKA_HOME must name Kafka's directory, and KAFKA_TIERED_PLUGIN a
directory with the jars of the plug-in and of its file system backend.
"""

import json
import os
import pathlib
import struct
import subprocess
import tarfile
import tempfile
import zlib
from typing import Any

import confluent_kafka

import readers
from cluster import Cluster, Node
from martlet_server import wait_for
from messages import Connection, load_apis
from tiered import EARLIEST_LOCAL, LATEST, LATEST_TIERED

GOLDEN = pathlib.Path(__file__).parents[1] / "golden"
ARCHIVE, ENCRYPTED = GOLDEN / "aiven-node.tar.xz", GOLDEN / "aiven-encrypted.tar.xz"
RESPONSES = GOLDEN / "aiven-responses.json"
PLUGIN = os.environ.get("KAFKA_TIERED_PLUGIN")
APIS = load_apis()
FIRST_TIMESTAMP = 1_700_000_000_000
KEPT = {"remote.storage.enable": "true", "internal.segment.bytes": "1500", "retention.ms": "-1"}
REMOTE = KEPT | {"local.retention.bytes": "1"}
# `orders` has plain segments in one leader epoch and compressed ones in the next, and records deleted from its start.
# `payments` has transactions. `whole` is uploaded but still local, and nothing of `quiet` is uploaded.
TOPICS = {"orders": REMOTE, "payments": REMOTE, "whole": KEPT, "quiet": REMOTE, "local": {"retention.ms": "-1"}}
DELETED = 3
# The errors of a partition that is still loading, or whose remote segments are.
LOADING = {3, 5, 6, 9, 78}
ON, COPY_OFF = {"remote.storage.enable": "true"}, {"remote.log.copy.disable": "true"}
CREATIONS = [
    ON, ON | {"cleanup.policy": ""}, ON | {"cleanup.policy": "compact"}, ON | {"cleanup.policy": "compact,delete"},
    ON | {"local.retention.ms": "-3"}, ON | COPY_OFF, {"local.retention.ms": "20", "retention.ms": "10"},
    *(ON | {f"local.retention.{unit}": local, f"retention.{unit}": total} | more
      for unit in ("ms", "bytes")
      for local, total in (("10", "10"), ("11", "10"), ("9", "10"), ("-1", "10"), ("9", "-1"))
      for more in ({}, COPY_OFF)),
    *(ON | {f"remote.copy.lag.{unit}": lag, f"local.retention.{unit}": "10"}
      for unit in ("ms", "bytes") for lag in ("-2", "-1", "10", "11")),
]
ALTERATIONS = [
    ("orders", {"remote.storage.enable": "false"}), ("orders", {"remote.storage.enable": None}),
    ("orders", {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"}),
    ("orders", COPY_OFF), ("orders", COPY_OFF | {"local.retention.bytes": "-2"}), ("whole", COPY_OFF),
    ("orders", {"cleanup.policy": "compact"}), ("orders", {"retention.bytes": "0"}), ("local", ON),
    ("local", {"remote.storage.enable": "false"}),
]


def settings(store: pathlib.Path) -> dict[str, Any]:
    """Returns the settings with which both Kafka and Martlet run on the node."""
    return {
        "remote.log.storage.system.enable": "true",
        "remote.log.storage.manager.class.name": "io.aiven.kafka.tieredstorage.RemoteStorageManager",
        "remote.log.storage.manager.class.path": f"{PLUGIN or '/opt/tiered-storage'}/*",
        "rsm.config.storage.backend.class": "io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage",
        "rsm.config.storage.root": store, "rsm.config.key.prefix": "kafka/", "rsm.config.chunk.size": 500,
        "remote.log.metadata.manager.listener.name": "PLAINTEXT",
        "rlmm.config.remote.log.metadata.topic.num.partitions": 1,
        "rlmm.config.remote.log.metadata.topic.replication.factor": 1,
        "rlmm.config.remote.log.metadata.topic.min.isr": 1,
        "remote.log.manager.task.interval.ms": 200, "log.retention.check.interval.ms": 200,
        "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 0, "log.cleaner.dedupe.buffer.size": 2 << 20,
        "default.replication.factor": 1, "min.insync.replicas": 1, "offsets.topic.replication.factor": 1,
        "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1,
        "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
    }


def value(number: int) -> bytes:
    """Returns the compressible value of a record."""
    return b"record %d " % number * 15


def timestamp(number: int) -> int:
    """Returns a record's timestamp. Timestamps are out of order, and record 20 has the largest."""
    return FIRST_TIMESTAMP + (10_000 if number == 20 else number * 10 + number * 7 % 5 * 13)


def call(node: Node, api: str, version: int, **values: Any) -> dict[str, Any]:
    """Sends one request on a connection of its own."""
    connection = Connection(node.port, APIS)
    with connection.socket:
        return connection.call(api, version, values)


def list_offset(node: Node, topic: str, at: int, isolation: int = 0) -> dict[str, Any]:
    """Returns the result of ListOffsets for partition 0, once it has loaded."""
    def attempt() -> dict[str, Any] | None:
        response = call(
            node, "ListOffsets", 11, replicaID=-1, isolationLevel=isolation, name=topic, timestamp=at, timeoutMs=60_000)
        result = response["topics"][0]["partitions"][0]
        return None if result["errorCode"] in LOADING else result

    return wait_for(attempt, f"offset of {topic} at {at}", 120)


def first_batch(node: Node, topic: str, offset: int) -> list[Any]:
    """Returns the error, offsets and first batch of a read_committed fetch, and whether that batch is aborted."""
    def attempt() -> dict[str, Any] | None:
        response = call(
            node, "Fetch", 12, topic=topic, fetchOffset=offset, partitionMaxBytes=1, isolationLevel=1, minBytes=1,
            maxWaitMs=500, forgottenTopicsData=[])
        result = response["responses"][0]["partitions"][0]
        return result if result["records"] or result["errorCode"] not in LOADING | {0} else None

    result = wait_for(attempt, f"batch of {topic} at {offset}", 120)
    if result["errorCode"]:
        return [result["errorCode"]]
    base, length = struct.unpack_from(">qi", result["records"])
    attributes, producer = struct.unpack_from(">h20xq", result["records"], 21)
    is_aborted = not attributes & 0x20 and any(
        one["producerID"] == producer and one["firstOffset"] <= base for one in result["abortedTransactions"] or [])
    marks = [result[name] for name in ("logStartOffset", "lastStableOffset", "highWatermark")]
    return [0, *marks, base, zlib.crc32(result["records"][:12 + length]), is_aborted]


def offset_responses(node: Node, topic: str) -> dict[str, str]:
    """Returns the responses to every kind of ListOffsets, and to OffsetForLeaderEpoch."""
    found = {}
    for at in [*range(-6, 1), *range(FIRST_TIMESTAMP, FIRST_TIMESTAMP + 700, 37), *(timestamp(20) + n for n in (0, 1))]:
        for isolation in (0, 1) if at < 0 else (0,):
            result = list_offset(node, topic, at, isolation)
            # The latest offset comes with the current leader epoch, which each start raises.
            epoch = "current" if at == LATEST else result["leaderEpoch"]
            found[f"{topic} at {at}, isolation {isolation}"] = (
                f"error {result['errorCode']}, offset {result['offset']}, time {result['timestamp']}, epoch {epoch}")
    result = call(node, "OffsetForLeaderEpoch", 4, topic=topic, leaderEpoch=0)["topics"][0]["partitions"][0]
    return found | {f"{topic} epoch 0": f"error {result['errorCode']}, end {result['endOffset']}"}


def fetch_responses(node: Node, topic: str) -> dict[str, str]:
    """Returns the response to a fetch at each offset, and to one beyond the end."""
    end = list_offset(node, topic, LATEST)["offset"]
    return {f"{topic} from {offset}": json.dumps(first_batch(node, topic, offset)) for offset in [*range(end), end + 1]}


def create(node: Node, topic: str, config: dict[str, str], validate_only: bool = False) -> int:
    """Creates a topic of one partition, and returns the error code."""
    configs = [{"name": key, "value": text} for key, text in config.items()]
    wanted = {"name": topic, "numPartitions": 1, "replicationFactor": -1, "assignments": [], "configs": configs}
    return int(call(node, "CreateTopics", 7, topics=[wanted], validateOnly=validate_only)["topics"][0]["errorCode"])


def config_responses(node: Node) -> dict[str, int]:
    """Returns the error codes for valid and invalid configs. Nothing is changed."""
    found = {f"create {json.dumps(config)}": create(node, "new", config, True) for config in CREATIONS}
    for topic, config in ALTERATIONS:
        configs = [{"name": key, "configOperation": int(text is None), "value": text} for key, text in config.items()]
        response = call(
            node, "IncrementalAlterConfigs", 1, resourceType=2, resourceName=topic, configs=configs, validateOnly=True)
        found[f"alter {topic} {json.dumps(config)}"] = response["responses"][0]["errorCode"]
    return found


def consumed(node: Node, topic: str) -> list[list[int]]:
    """Returns the offset and the number of each record that a read_committed consumer receives."""
    records = readers.with_confluent(node.bootstrap, topic, 1, log_level=0)
    numbers = [int(record.value.split()[1]) for record in records]
    assert [record.value for record in records] == [value(number) for number in numbers]
    return [[record.offset, number] for record, number in zip(records, numbers, strict=True)]


def new_producer(node: Node, **config: Any) -> confluent_kafka.Producer:
    """Returns an idempotent producer."""
    return confluent_kafka.Producer(
        {"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "linger.ms": 50, "log_level": 0} | config)


def write(producer: confluent_kafka.Producer, topic: str, numbers: range) -> None:
    """Writes the numbered records in batches of up to two."""
    failures = []
    producer.list_topics(topic, 60)
    for number in numbers:
        producer.produce(
            topic, value(number), partition=0, timestamp=timestamp(number),
            on_delivery=lambda error, _: error and failures.append(error))
        if number % 3 or number == numbers[-1]:
            assert producer.flush(120) == 0 and not failures, failures


def write_transactions(node: Node, first: int) -> None:
    """Aborts one transaction several segments after its start, while others commit and abort in between."""
    long, short = (new_producer(node, **{"transactional.id": name}) for name in ("long", "short"))
    for producer in (long, short):
        producer.init_transactions(120)
    long.begin_transaction()
    write(long, "payments", range(first, first + 2))
    for turn, start in enumerate(range(first + 2, first + 30, 4)):
        short.begin_transaction()
        write(short, "payments", range(start, start + 4))
        (short.abort_transaction if turn % 3 == 1 else short.commit_transaction)(120)
    long.abort_transaction(120)


def await_uploads(node: Node, topic: str) -> None:
    """Waits until every closed segment is uploaded and, if local retention applies, deleted."""
    def is_done() -> bool:
        bases = sorted(int(path.stem) for path in (node.folder / "data" / f"{topic}-0").glob("*.log"))
        uploaded, start = (list_offset(node, topic, at)["offset"] for at in (LATEST_TIERED, EARLIEST_LOCAL))
        return uploaded == bases[-1] - 1 and (topic == "whole" or start == bases[-1])

    wait_for(is_done, f"uploads of {topic}", 120, interval=0.1)


def kafka_node(folder: pathlib.Path, **more: Any) -> Node:
    """Returns a formatted node of Apache Kafka, whose store is the directory `store` beside its data."""
    node = Cluster(folder, 1, apache=(1,), **settings(folder / "node-1/store") | more).node(1)
    (node.folder / "store").mkdir()
    node.format()
    return node


def archive(node: Node, path: pathlib.Path) -> None:
    """Stores a stopped node's data directory and store."""
    def anonymous(entry: tarfile.TarInfo) -> tarfile.TarInfo:
        entry.uid, entry.gid, entry.uname, entry.gname = 0, 0, "", ""
        return entry

    with tarfile.open(path, "w:xz", format=tarfile.GNU_FORMAT) as tar:
        for name in ("data", "store"):
            tar.add(node.folder / name, name, filter=anonymous)


def record_node(node: Node) -> None:
    """Writes ARCHIVE and RESPONSES."""
    for first, is_compressed in ((0, False), (30, True)):
        node.write_config({"rsm.config.compression.enabled": str(is_compressed).lower()})
        node.start(240)
        for topic, config in TOPICS.items():
            wait_for(lambda topic=topic, config=config: create(node, topic, config) in (0, 36), topic, 120)
        write_transactions(node, first)
        for topic, count in (("orders", 30), ("whole", 12), ("quiet", 2), ("local", 2), ("payments", 10)):
            start = first + 30 if topic == "payments" else first
            write(new_producer(node), topic, range(start, start + count))
        call(node, "DeleteRecords", 2, name="orders", offset=DELETED, timeoutMs=60_000)
        for topic in ("orders", "payments", "whole"):
            await_uploads(node, topic)
        if is_compressed:
            responses = {
                "offsets": {key: text for topic in TOPICS for key, text in offset_responses(node, topic).items()},
                "fetches": {key: text for topic in TOPICS for key, text in fetch_responses(node, topic).items()},
                "configs": config_responses(node),
                "consumed": {topic: json.dumps(consumed(node, topic)) for topic in TOPICS}}
            RESPONSES.write_text(json.dumps(responses, indent=0) + "\n")
        node.stop(120)
    archive(node, ARCHIVE)


def record_encrypted(node: Node) -> None:
    """Writes ENCRYPTED. The key pair is discarded."""
    private, public = node.folder / "private.pem", node.folder / "public.pem"
    subprocess.run(["openssl", "genrsa", "-out", private, "2048"], check=True, capture_output=True)
    subprocess.run(["openssl", "rsa", "-in", private, "-pubout", "-out", public], check=True, capture_output=True)
    prefix = "rsm.config.encryption"
    node.write_config({
        f"{prefix}.enabled": "true", f"{prefix}.key.pair.id": "one", f"{prefix}.key.pairs": "one",
        f"{prefix}.key.pairs.one.public.key.file": public, f"{prefix}.key.pairs.one.private.key.file": private})
    node.start(240)
    wait_for(lambda: create(node, "orders", REMOTE) == 0, "topic", 120)
    write(new_producer(node), "orders", range(10))
    await_uploads(node, "orders")
    node.stop(120)
    archive(node, ENCRYPTED)


def main() -> None:
    for record in (record_node, record_encrypted):
        with tempfile.TemporaryDirectory() as folder:
            node = kafka_node(pathlib.Path(folder))
            try:
                record(node)
            finally:
                node.kill()
                print(node.tail(10))


if __name__ == "__main__":
    main()
