"""The state of share groups moves between Apache Kafka and Martlet, and both work in one cluster.

The tests with a running Apache Kafka need KAFKA_HOME (4.2 or later).
"""

import base64
import itertools
import json
import subprocess
from collections.abc import Callable

import confluent_kafka
import pytest
import wire
from cluster import KAFKA_HOME, Apache, Martlet
from confluent_kafka import AcknowledgeType
from martlet_server import wait_for
from messages import Connection, load_apis
from share_queues import configure_group, martlet
from test_golden import GOLDEN

APIS = load_apis()
SECONDS = 120
SETTINGS = {
    "group.share.heartbeat.interval.ms": 200,
    "group.share.min.heartbeat.interval.ms": 200,
    "group.share.record.lock.duration.ms": 60_000,
}
UNREPLICATED = {
    "default.replication.factor": 1,
    "min.insync.replicas": 1,
    "offsets.topic.replication.factor": 1,
    "offsets.topic.num.partitions": 2,
    "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1,
    "share.coordinator.state.topic.num.partitions": 2,
}
needs_kafka = pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")


def errors(value: object) -> set[int]:
    """Returns the error codes at any depth of a response."""
    if isinstance(value, list):
        return {code for item in value for code in errors(item)}
    if isinstance(value, dict):
        return {value.get("errorCode", 0)} - {0} | errors(list(value.values()))
    return set()


def call(node, api: str, version: int, **values) -> dict:
    """Repeats a request until it succeeds."""
    connection = Connection(node.port, APIS)
    with connection.socket:

        def attempt() -> dict | None:
            response = connection.call(api, version, values)
            assert errors(response) <= {3, 5, 6, 14, 15, 16}, (api, response)
            return None if errors(response) else response

        return wait_for(attempt, f"success of {api}", SECONDS, 0.05)


def offsets(node, group: str) -> dict[str, list[int]]:
    """Returns the start offset and lag of each share-partition."""
    groups = [{"groupID": group, "topics": None}]
    topics = call(node, "DescribeShareGroupOffsets", 1, groups=groups)["groups"][0]["topics"]
    return {
        f"{topic['topicName']}-{one['partitionIndex']}": [one["startOffset"], one["lag"]]
        for topic in topics
        for one in topic["partitions"]
    }


def await_no_lag(node, group: str) -> None:
    def is_done() -> bool:
        return {lag for _, lag in offsets(node, group).values()} == {0}

    wait_for(is_done, f"lag 0 of {group}", SECONDS, 0.05)


def consume(
    bootstrap: str,
    group: str,
    topics: list[str],
    count: int,
    then: Callable[[], bool] = lambda: True,
) -> list[list]:
    """Accepts at least `count` records and returns them, sorted. Keeps polling until `then` holds."""
    consumer = confluent_kafka.ShareConsumer(
        {"bootstrap.servers": bootstrap, "group.id": group, "share.acknowledgement.mode": "explicit"}
    )
    consumer.subscribe(topics)
    seen = []

    def poll() -> bool:
        for one in consumer.poll(0.2):
            assert one.error() is None
            texts = [text and text.decode() for text in (one.key(), one.value())]
            seen.append([one.topic(), one.partition(), one.offset(), one.delivery_count(), *texts])
            consumer.acknowledge(one, AcknowledgeType.ACCEPT)
        assert not any(consumer.commit_sync(SECONDS).values())
        return len(seen) >= count and then()

    try:
        wait_for(poll, f"{count} records of {group}", SECONDS)
    finally:
        consumer.close()
    return sorted(seen)


@pytest.mark.parametrize("group", ["workers", "audit:eu"])
def test_a_directory_of_kafka_delivers_what_kafka_delivers(group, new_server, tmp_path) -> None:
    subprocess.run(["tar", "xSzf", GOLDEN / "share.tar.gz", "-C", tmp_path], check=True)
    manifest = json.loads((tmp_path / "share.manifest.json").read_text())
    expected = manifest["groups"][group]
    server = new_server(log_dirs=tmp_path / "share", **manifest["settings"] | SETTINGS)
    server.start(SECONDS)
    assert offsets(server, group) == expected["start_and_lag"]
    # The stored member would keep its partitions until its session expires.
    for member in call(server, "ShareGroupDescribe", 1, groupIDs=[group])["groups"][0]["members"]:
        leave = {"groupID": group, "memberID": member["memberID"], "memberEpoch": -1}
        Connection(server.port, APIS).call("ShareGroupHeartbeat", 1, leave)

    def is_done() -> bool:
        lags = {name: lag for name, (_, lag) in offsets(server, group).items()}
        return lags == expected["lag_after_reading"]

    count = len(expected["receives"])
    seen = consume(server.bootstrap, group, expected["topics"], count, then=is_done)
    assert seen == sorted(expected["receives"])
    server.stop()


def create_jobs(cluster, partitions: int, records: int) -> None:
    """Creates the topic `jobs`, with a batch of `records` records in each partition."""
    topic = {"name": "jobs", "numPartitions": partitions, "replicationFactor": 1}
    call(cluster.node(1), "CreateTopics", 7, **topic, assignments=[], configs=[], timeoutMs=60_000)
    batch = wire.record_batch([b"job"] * records)
    for index in range(partitions):
        leader = cluster.node(cluster.leader("jobs", index))
        values = {"name": "jobs", "index": index, "records": batch, "transactionalID": None}
        call(leader, "Produce", 9, **values, acks=-1, timeoutMs=60_000)


def coordinator(cluster, key: str, key_type: int = 0) -> int:
    found = call(cluster.node(1), "FindCoordinator", 6, keyType=key_type, coordinatorKeys=[key])
    return found["coordinators"][0]["nodeID"]


def reset(node, group: str, partitions: int, offset: int) -> None:
    listed = [{"partitionIndex": index, "startOffset": offset} for index in range(partitions)]
    call(node, "AlterShareGroupOffsets", 0, groupID=group, topicName="jobs", partitions=listed)


def acknowledge(node, group: str, types: list[int]) -> None:
    """Acquires the first batch of `jobs`, and acknowledges its first offsets with `types`."""
    topic = call(node, "Metadata", 12, name="jobs", topicID=bytes(16))["topics"][0]["topicID"]
    session = {"groupID": group, "memberID": "holder", "topicID": topic, "forgottenTopicsData": []}
    fetch = {"maxRecords": 100, "batchSize": 100, "maxWaitMs": 1000, "acknowledgementBatches": []}
    connection = Connection(node.port, APIS)

    def acquire() -> bool:
        topics = connection.call("ShareFetch", 1, session | fetch)["responses"]
        return any(one["acquiredRecords"] for topic in topics for one in topic["partitions"])

    with connection.socket:
        wait_for(acquire, "acquired records", SECONDS, 0.05)
        batch = {"lastOffset": len(types) - 1, "acknowledgeTypes": types, "shareSessionEpoch": -1}
        assert not errors(connection.call("ShareAcknowledge", 1, session | batch))


@needs_kafka
def test_kafka_continues_from_martlets_directory_and_back(new_cluster) -> None:
    pruning = {
        "share.coordinator.state.topic.prune.interval.ms": 200,
        "share.coordinator.cold.partition.snapshot.interval.ms": 200,
    }
    cluster = new_cluster(1, **SETTINGS | UNREPLICATED | pruning)
    cluster.start(SECONDS)
    node = cluster.node(1)
    create_jobs(cluster, 1, 10)
    coordinator(cluster, "a:b")
    reset(node, "a:b", 1, 0)
    joined = {"groupID": "a:b", "memberID": "old", "subscribedTopicNames": ["jobs"]}
    call(node, "ShareGroupHeartbeat", 1, **joined)
    # Accept, release, reject, accept, release, accept; closing the session releases the rest.
    acknowledge(node, "a:b", [1, 2, 3, 1, 2, 1])
    state = {"name": "__share_group_state", "replicaID": -1, "timestamp": -2}
    state["partitions"] = [{"partitionIndex": index} for index in range(2)]

    def is_pruned() -> bool:
        starts = call(node, "ListOffsets", 1, **state)["topics"][0]["partitions"]
        return any(one["offset"] > 1 for one in starts)

    wait_for(is_pruned, "a pruned state topic", SECONDS, 0.05)
    before = offsets(node, "a:b")
    assert before["jobs-0"][1] == 6
    node.stop()
    node.software = Apache()
    node.start(SECONDS)
    assert offsets(node, "a:b") == before
    (member,) = call(node, "ShareGroupDescribe", 1, groupIDs=["a:b"])["groups"][0]["members"]
    assert member["assignment"]["topicPartitions"][0]["partitions"] == [0]
    seen = consume(cluster.bootstrap, "a:b", ["jobs"], 6)
    assert [one[2:4] for one in seen] == [[offset, 2] for offset in (1, 4, 6, 7, 8, 9)]
    node.stop(SECONDS)
    node.software = Martlet()
    node.start(SECONDS)
    assert offsets(node, "a:b")["jobs-0"][1] == 0
    cluster.stop()


@pytest.mark.slow
@pytest.mark.parametrize("successor", [Martlet, pytest.param(Apache, marks=needs_kafka)])
def test_state_at_the_range_limit_is_reported_and_can_be_continued(new_cluster, successor) -> None:
    snapshots = {"share.coordinator.snapshot.update.records.per.snapshot": 10}
    cluster = new_cluster(1, **SETTINGS | UNREPLICATED | snapshots)
    cluster.start(SECONDS)
    node = cluster.node(1)
    create_jobs(cluster, 1, 1)
    configure_group(cluster, "g", {"martlet.share.delay.max.ms": 86_400_000})
    producer = confluent_kafka.Producer({"bootstrap.servers": cluster.bootstrap, "enable.idempotence": True})
    for _ in range(40_001):
        producer.produce("jobs", b"later", headers={"martlet.deliver.at": str(2**62)})
        producer.produce("jobs", b"now")
    producer.produce("jobs", b"later", headers={"martlet.deliver.at": str(2**62)})
    assert producer.flush(SECONDS) == 0
    first = [one[2] for one in consume(cluster.bootstrap, "g", ["jobs"], 40_001)]
    assert first == list(range(0, 80_001, 2))
    assert "the limit of stored offset ranges" in martlet(cluster, "doctor", "--seconds", 1, check=False).stdout
    configure_group(cluster, "g", {"martlet.share.delay.max.ms": 0})
    node.stop(SECONDS)
    node.software = successor()
    node.start(SECONDS)
    rest = [one[2] for one in consume(cluster.bootstrap, "g", ["jobs"], 40_003)]
    assert sorted(first + rest) == list(range(80_004))
    skip = martlet(cluster, "share-groups", "--group", "g", "--skip-record", "jobs:0:1", check=False)
    assert ("cannot skip single records" if successor is Apache else "already finished") in skip.stderr
    cluster.stop()


@needs_kafka
def test_each_role_works_on_either_kind_of_node(new_cluster) -> None:
    partitions = 32
    roles = ["broker,controller", "broker"]
    cluster = new_cluster(roles=roles, apache=(2,), **SETTINGS | UNREPLICATED)
    cluster.start(SECONDS)
    create_jobs(cluster, partitions, 3)
    metadata = call(cluster.node(1), "Metadata", 12, name="jobs", topicID=bytes(16))
    topic = base64.urlsafe_b64encode(metadata["topics"][0]["topicID"]).decode().rstrip("=")
    groups = {coordinator(cluster, name): name for name in ("a", "b")}
    placements = {
        (number, cluster.leader("jobs", index), coordinator(cluster, f"{group}:{topic}:{index}", 2))
        for number, group in groups.items()
        for index in range(partitions)
    }
    assert placements == set(itertools.product((1, 2), repeat=3))
    for number, group in groups.items():
        node = cluster.node(number)
        reset(node, group, partitions, 1)
        expected = {f"jobs-{index}": [1, 2] for index in range(partitions)}
        wait_for(lambda n=node, g=group, e=expected: offsets(n, g) == e, "the reset", SECONDS, 0.05)
        seen = consume(cluster.bootstrap, group, ["jobs"], 2 * partitions)
        assert [one[1:4] for one in seen] == [[p, o, 1] for p in range(partitions) for o in (1, 2)]
        await_no_lag(node, group)
        call(node, "DeleteGroups", 2, groupsNames=[group])
        named = [{"groupID": group, "topicName": "jobs", "partitions": list(range(partitions))}]
        (left,) = call(node, "DescribeShareGroupOffsets", 1, groups=named)["groups"][0]["topics"]
        assert {one["startOffset"] for one in left["partitions"]} == {-1}
    order = {"resourceType": 32, "resourceName": "a", "name": "martlet.share.order", "value": "key"}
    response = Connection(cluster.node(1).port, APIS).call("IncrementalAlterConfigs", 1, order)
    assert "broker 2 does not support it" in response["responses"][0]["errorMessage"]
    cluster.stop()
