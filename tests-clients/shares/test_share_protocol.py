"""ShareFetch and ShareAcknowledge in edge cases and in seeded random sequences.

The responses must be those in golden/share-responses.json, except for `CORRECTIONS`. With
KAFKA_HOME set, `RECORD=1` writes that file from Apache Kafka.
"""

import functools
import itertools
import json
import os
import pathlib
import random
from collections.abc import Callable

import confluent_kafka
import pytest
import wire
from cluster import KAFKA_HOME, Cluster
from martlet_server import Server, wait_for
from share_wire import ACCEPT, GAP, REJECT, RELEASE, RENEW, Queue

GOLDEN = pathlib.Path(__file__).parents[1] / "golden" / "share-responses.json"
SETTINGS = {
    "default.replication.factor": 1, "min.insync.replicas": 1, "group.share.min.record.lock.duration.ms": 1000,
    "group.share.record.lock.duration.ms": 600_000, "group.share.max.record.lock.duration.ms": 600_000,
    "share.coordinator.state.topic.num.partitions": 1, "share.coordinator.state.topic.replication.factor": 1,
    "share.coordinator.state.topic.min.isr": 1, "transaction.state.log.num.partitions": 1,
    "transaction.state.log.replication.factor": 1, "transaction.state.log.min.isr": 1,
}  # fmt: skip
# Apache Kafka writes dead letters only at share.version 2, which is not stable yet.
UNSTABLE = {"unstable.feature.versions.enable": "true", "unstable.api.versions.enable": "true"}
# Kafka's faults: for each scenario, Kafka's lines with those of Martlet.
CORRECTIONS = {
    "stored_state": {"stored: start -1, ranges []": "stored: start 0, ranges []"},
    "fault_latest_offset": {"m1 fetch 500: ok": "m1 fetch 500: 5-9 #1, in batches 5-9"},
    "fault_deleted_records": {
        "m1 fetch 500: 20-29 #1, in batches 20-29": "m1 fetch 500: 25-29 #1, in batches 20-29",
    },
    "fault_throttled_fetch": {"locked but not delivered: 1": "locked but not delivered: 0"},
    "fault_missing_dead_letter_topic": {
        "stored: start 0, ranges [(0, 0, 4, 1)]": "stored: start 0, ranges [(0, 0, 3, 1)]",
        "dead letter written: False": "dead letter written: True",
    },
    "fault_unknown_errors": {
        "m0 fetch 500: request UNKNOWN_SERVER_ERROR": "m0 fetch 500: request INVALID_REQUEST",
        "m0 fetch 500: request INVALID_SHARE_SESSION_EPOCH": "m0 fetch 500: 0-0 #1, in batches 0-0",
        "m1 fetch 500: UNKNOWN_SERVER_ERROR": "m1 fetch 500: UNKNOWN_TOPIC_OR_PARTITION",
    },
}


def session_epochs(queue: Queue) -> None:
    member = queue.start().member()
    queue.produce(10, 10, 10)
    member.fetch(shareSessionEpoch=1)
    member.fetch(shareSessionEpoch=-1)
    member.fetch(batches=[(0, 0, [ACCEPT])])
    member.acknowledge((0, 0, [ACCEPT]))
    member.fetch(10)
    member.fetch(10, shareSessionEpoch=5)
    member.acknowledge((0, 0, [ACCEPT]), shareSessionEpoch=5)
    member.acknowledge((0, 0, [ACCEPT]))
    member.fetch(10, shareSessionEpoch=0)
    member.acknowledge((1, 9, [ACCEPT]))
    member.fetch(10, [(10, 14, [ACCEPT])], shareSessionEpoch=-1)
    queue.settle()
    queue.member().fetch(1)
    for name in ["", "x" * 37]:
        queue.member(name).fetch()
    queue.member().fetch(groupID=None)


def ended_sessions(queue: Queue) -> None:
    first, second, third = queue.start().member(), queue.member(), queue.member()
    queue.produce(10)
    first.fetch()
    third.fetch()
    first.close_session()
    second.fetch()
    second.socket.close()
    third.fetch()
    again = queue.member(third.name)
    again.fetch()
    third.socket.close()
    queue.settle()
    again.acknowledge((0, 9, [ACCEPT]))


def empty_and_unknown(queue: Queue) -> None:
    queue.start().produce(10)
    queue.member().fetch(topicID=b"\1" * 16)
    queue.member().fetch(partitionIndex=7)
    member = queue.member()
    member.fetch(0)
    member.fetch()
    member.fetch()
    member.fetch(topics=[], forgottenTopicsData=[{"partitions": [0]}])
    member.acknowledge((0, 9, [ACCEPT]))
    member.fetch()


def acquire_modes(queue: Queue) -> None:
    member = queue.start().member()
    queue.produce(10, 10, 10)
    member.fetch(3)
    member.fetch(3, shareAcquireMode=1)
    member.fetch(3, version=1)


def invalid_acknowledgements(queue: Queue) -> None:
    member, other = queue.start().member(), queue.member()
    queue.produce(10, 10, 10)
    member.fetch(10)
    other.fetch(10)
    member.acknowledge((3, 4, [RELEASE, ACCEPT]))
    for first, last in [(10, 10), (3, 3), (4, 4), (25, 26), (18, 22)]:
        member.acknowledge((first, last, [ACCEPT]))
    member.acknowledge((0, 1, [ACCEPT]), (3, 3, [ACCEPT]))
    member.acknowledge((0, 1, [ACCEPT]))
    other.acknowledge((0, 1, [RELEASE]))
    member.acknowledge((7, 8, [ACCEPT]), (5, 6, [ACCEPT]))
    for batch in [(6, 5, [ACCEPT]), (5, 7, [ACCEPT, ACCEPT]), (5, 5, []), (5, 5, [5]), (5, 5, [RENEW])]:
        member.acknowledge(batch)
    member.acknowledge((5, 5, [RENEW]), version=1)
    member.acknowledge((5, 5, [GAP]))
    member.fetch(1, [(12, 12, [ACCEPT])], shareAcquireMode=1)


def renewal(queue: Queue, enabled: str = "true") -> None:
    member = queue.start({"share.renew.acknowledge.enable": enabled}).member()
    queue.produce(4)
    member.fetch()
    member.fetch(0, [(0, 1, [RENEW])], isRenewAck=True, maxWaitMs=0, minBytes=0, maxBytes=1)
    member.fetch(0, [(0, 1, [RENEW])], isRenewAck=True, maxWaitMs=0, minBytes=0, maxBytes=0)
    member.acknowledge((0, 1, [RENEW, ACCEPT]), isRenewAck=True)
    queue.lines.append(f"lock duration {member.response['acquisitionLockTimeoutMs']}")


def renewal_disabled(queue: Queue) -> None:
    renewal(queue, "false")


def expired_lock(queue: Queue) -> None:
    member, other = queue.start({"share.record.lock.duration.ms": 1000}).member(), queue.member()
    queue.produce(4)
    member.fetch()
    other.fetch(maxWaitMs=60_000)
    member.acknowledge((0, 3, [ACCEPT]))


def always_released(queue: Queue) -> None:
    member = queue.start().member()
    queue.produce(8)
    while acquired := member.fetch():
        member.acknowledge(*[(r.start, r[-1], [RELEASE]) for r in acquired])


def full_window(queue: Queue) -> None:
    member, other = queue.start({"share.partition.max.record.locks": 100}).member(), queue.member()
    queue.produce(30, 30, 30, 30, 300)
    member.fetch(batchSize=50)
    member.acknowledge((1, 119, [ACCEPT]))
    other.fetch()
    member.acknowledge((0, 0, [ACCEPT]))
    other.fetch()


def read_committed(queue: Queue) -> None:
    queue.start({"share.isolation.level": "read_committed"})
    producer = confluent_kafka.Producer({"bootstrap.servers": queue.node.bootstrap, "transactional.id": queue.name})
    producer.init_transactions(60)
    producer.list_topics(queue.name, 60)
    for end in [producer.commit_transaction, producer.abort_transaction, producer.commit_transaction, producer.flush]:
        producer.begin_transaction()
        for _ in range(3):
            producer.produce(queue.name, b"v")
        assert producer.flush(60) == 0
        end(60)
    queue.member().fetch()


def stored_state(queue: Queue) -> None:
    member = queue.start({"share.auto.offset.reset": "earliest"}, offset=-1).member()
    queue.produce(10)
    member.fetch()
    queue.stored()
    member.acknowledge((0, 2, [ACCEPT]), (5, 6, [RELEASE, REJECT]))
    queue.stored()
    assert queue.first("ReadShareGroupState", 0, {"leaderEpoch": 5})["errorCode"] == 0
    member.acknowledge((3, 3, [ACCEPT]))


def deleted_topic(queue: Queue) -> None:
    member = queue.start().member()
    queue.produce(10)
    member.fetch()
    queue.admin.call("DeleteTopics", 5, {"topicNames": [queue.name], "timeoutMs": 60_000})
    listed = functools.partial(queue.admin.call, "Metadata", 9, {"topics": None})
    wait_for(lambda: queue.name not in [topic["name"] for topic in listed()["topics"]], "deletion", 60)
    queue.settle()
    # After a request, the member's event loop has the new metadata too.
    member.socket.sendall(wire.request(18, 0, 1, b""))
    wire.read_frame(member.socket)
    member.fetch(topics=[])
    member.acknowledge((0, 9, [ACCEPT]))


def dead_letter_headers(queue: Queue, topic: str, offset: int) -> str:
    """Returns the dead letter at `offset` from its key on, with dots for the lengths."""
    values = {"topic": topic, "fetchOffset": offset, "partitionMaxBytes": 1, "minBytes": 1, "forgottenTopicsData": []}
    values["maxWaitMs"] = 2000 if queue.expected is None else 60_000
    records = queue.first("Fetch", 11, values, "responses")["records"]
    if not records:
        return "no dead letter"
    cursor = wire.Cursor(records[61:])
    while cursor.take("B") & 0x80:
        pass
    return "".join(chr(byte) if 32 <= byte < 127 else "." for byte in cursor.data[cursor.at + 3 :])


def dead_letters(queue: Queue, copies: str = "false") -> None:
    topic = f"dlq.{queue.name}"
    queue.create_topic(topic, {"errors.deadletterqueue.group.enable": "true"})
    configs = {"errors.deadletterqueue.topic.name": topic, "errors.deadletterqueue.copy.record.enable": copies}
    member = queue.start(configs | {"share.delivery.count.limit": 2}).member()
    queue.produce(2)
    member.fetch()
    member.acknowledge((0, 1, [REJECT, RELEASE]))
    queue.lines.append(dead_letter_headers(queue, topic, 0))
    member.fetch()
    member.acknowledge((1, 1, [RELEASE]))
    queue.lines.append(dead_letter_headers(queue, topic, 1))


def copied_dead_letters(queue: Queue) -> None:
    dead_letters(queue, "true")


def wide_state(queue: Queue) -> None:
    member = queue.start().member()
    queue.produce(*[100] * 120)
    finished = [{"firstOffset": 4 * i + 1, "lastOffset": 4 * i + 3} for i in range(3000)]
    write = {"stateEpoch": 1, "stateBatches": finished, "deliveryState": 2, "deliveryCount": 1}
    assert queue.first("WriteShareGroupState", 1, write)["errorCode"] == 0
    acquired: list[dict] = []
    while len(acquired) < 3000:
        (data,) = member.call("ShareFetch", [], maxRecords=500, batchSize=500, minBytes=1, maxWaitMs=60_000)
        acquired += data["acquiredRecords"]
    holes = [{"firstOffset": 4 * i, "lastOffset": 4 * i, "deliveryCount": 1} for i in range(3000)]
    queue.lines.append(f"exactly the holes are delivered: {acquired == holes}")
    member.fetch()


def fault_latest_offset(queue: Queue) -> None:
    queue.start(offset=-1).produce(5)
    member = queue.member()
    member.fetch(maxWaitMs=300)
    if queue.expected is not None:
        wait_for(lambda: queue.first("ReadShareGroupState", 0, {})["startOffset"] == 5, "start offset", 60)
    member.socket.close()
    queue.settle()
    queue.produce(5)
    queue.member().fetch()


def fault_deleted_records(queue: Queue) -> None:
    queue.start().produce(10, 10, 10)
    member, other = queue.member(), queue.member()
    member.fetch(10)
    deletion = {"name": queue.name, "offset": 25, "timeoutMs": 60_000}
    assert queue.first("DeleteRecords", 2, deletion, "topics")["errorCode"] == 0
    if queue.expected is None:
        # Kafka notices the new log start offset in a fetch that returns nothing.
        other.call("ShareFetch", [], maxRecords=500, batchSize=500, minBytes=1, maxWaitMs=300)
    other.fetch()


def fault_throttled_fetch(queue: Queue) -> None:
    queue.start().produce(*[1] * 30, value=bytes(20_000))
    quota = {"entityType": "client-id", "entityName": "slow", "key": "consumer_byte_rate", "value": 1000}
    queue.admin.call("AlterClientQuotas", 1, quota)
    query = {"entityType": "client-id", "match": "slow"}
    wait_for(lambda: queue.admin.call("DescribeClientQuotas", 1, query)["entries"], "quota", 60)
    queue.settle()
    slow, limits = queue.member(client=b"slow"), {"maxRecords": 1, "batchSize": 1, "minBytes": 1, "maxWaitMs": 60_000}
    delivered = 0
    while not slow.response.get("throttleTimeMs"):
        delivered += sum(len(data["acquiredRecords"]) for data in slow.call("ShareFetch", [], **limits))
    (data,) = queue.member().call("ShareFetch", [], **limits)
    queue.lines.append(f"locked but not delivered: {data['acquiredRecords'][0]['firstOffset'] - delivered}")


def fault_missing_dead_letter_topic(queue: Queue) -> None:
    member = queue.start({"errors.deadletterqueue.topic.name": "dlq.late"}).member()
    queue.produce(1)
    member.fetch()
    member.acknowledge((0, 0, [REJECT]))
    queue.settle()
    queue.stored()
    queue.create_topic("dlq.late", {"errors.deadletterqueue.group.enable": "true"})
    queue.lines.append(f"dead letter written: {'rejected' in dead_letter_headers(queue, 'dlq.late', 0)}")


def fault_unknown_errors(queue: Queue) -> None:
    queue.start().produce(1)
    member = queue.member()
    member.fetch(0)
    member.fetch(shareAcquireMode=7)
    member.fetch()
    queue.member().fetch(groupID="never-initialized")


def random_requests(queue: Queue, seed: int) -> None:
    rng = random.Random(seed)
    queue.start({"share.partition.max.record.locks": 100, "share.delivery.count.limit": rng.choice([2, 3, 5, 8])})
    held: dict = {queue.member(): set() for _ in range(3)}
    queue.produce(*[rng.randint(1, 30) for _ in range(3)])
    for _ in range(100):
        member, action = rng.choice(list(held)), rng.random()
        if action < 0.08:
            queue.produce(*[rng.randint(1, 40) for _ in range(2)])
        elif action < 0.4 or not held[member]:
            options = {"batchSize": rng.randint(1, 60), "shareAcquireMode": int(rng.random() < 0.4)}
            held[member].update(*member.fetch(rng.randint(1, 60), **options))
        elif action < 0.46:
            member.close_session()
            held[member].clear()
        else:
            first = last = min(held[member]) if rng.random() < 0.6 else rng.choice(sorted(held[member]))
            while last + 1 in held[member] and rng.random() < 0.93:
                last += 1
            last += rng.random() < 0.1
            kinds = [ACCEPT] * 3 + [RELEASE] * 4 + [REJECT, GAP, RENEW]
            types = rng.choices(kinds, k=rng.choice([1, 1, last - first + 1]))
            if member.acknowledge((first, last, types), isRenewAck=RENEW in types):
                held[member] -= {o for o in range(first, last + 1) if types[(o - first) % len(types)] != RENEW}
    queue.stored()


EDGE_CASES = [
    session_epochs, ended_sessions, empty_and_unknown, acquire_modes, invalid_acknowledgements, renewal,
    renewal_disabled, expired_lock, always_released, full_window, read_committed, stored_state, deleted_topic,
    dead_letters, copied_dead_letters, wide_state, fault_latest_offset, fault_deleted_records,
    fault_throttled_fetch, fault_missing_dead_letter_topic, fault_unknown_errors,
]  # fmt: skip
SCENARIOS: dict[str, Callable[[Queue], None]] = {case.__name__: case for case in EDGE_CASES} | {
    f"random_{seed}": functools.partial(random_requests, seed=seed) for seed in range(16)
}


def run(node: Server, name: str, expected: list[str] | None) -> list[str]:
    queue = Queue(node, name, expected)
    SCENARIOS[name](queue)
    queue.close()
    return queue.lines


def start(new_cluster: Callable[..., Cluster], apache: bool) -> Server:
    node = new_cluster(1, apache=(1,) if apache else (), **SETTINGS, **(UNSTABLE if apache else {})).nodes[0]
    node.format()
    node.start(seconds=120)
    return node


@pytest.mark.skipif(not (KAFKA_HOME and os.environ.get("RECORD")), reason="records from Kafka")
def test_record_kafkas_responses(new_cluster: Callable[..., Cluster]) -> None:
    node = start(new_cluster, apache=True)
    # The first fetch of a new JVM takes longer than the recording waits for records.
    expired_lock(Queue(node, "warm-up", None))
    GOLDEN.write_text(json.dumps({name: run(node, name, None) for name in SCENARIOS}, indent=0) + "\n")


def test_responses_are_those_of_kafka(new_cluster: Callable[..., Cluster]) -> None:
    node, golden = start(new_cluster, apache=False), json.loads(GOLDEN.read_text())
    differences = []
    for name in SCENARIOS:
        corrections = CORRECTIONS.get(name, {})
        assert set(corrections) <= set(golden[name])
        expected = [corrections.get(line, line) for line in golden[name]]
        pairs = itertools.zip_longest(run(node, name, expected), expected)
        differences += [f"{name}, line {n}: {a!r}, not {b!r}" for n, (a, b) in enumerate(pairs) if a != b][:1]
    assert not differences, "\n".join(differences)
