"""Retention and compaction wait for a table that is behind, up to a limit and while the disk has space."""

import json

import confluent_kafka
import pytest

import tiered
from lake import TIMEOUT
from martlet_server import matching, wait_for

pytestmark = pytest.mark.slow
PROMPT = {"log.retention.check.interval.ms": 100, "log.initial.task.delay.ms": 0, "log.segment.delete.delay.ms": 0,
          "log.cleaner.backoff.ms": 100}
SMALL = {"internal.segment.bytes": 1024}
BY_TIME, BY_SIZE = SMALL | {"retention.ms": 1}, SMALL | {"retention.bytes": 1}
COMPACTED = SMALL | {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 0}
FULL = {"martlet.disk.min.free.bytes": 1 << 60}


def fill(lake, topic, numbers, partition=0):
    """Writes one segment for each number."""
    for number in numbers:
        lake.write(topic, [{"n": number, "padding": "x" * 600}], key="n", partition=partition)


def starts(lake, topic):
    return tiered.offsets(lake.cluster, topic, tiered.EARLIEST)


def await_start(lake, topic, offset, partitions=1):
    tiered.await_offsets(lake.cluster, topic, tiered.EARLIEST, offset, partitions)


def stop_table(lake, topic, configs, mode="append", partitions=1):
    """In each partition, the table gets the numbers 0 to 2. It stops at offset 3, which 4 to 9 follow."""
    lake.create(topic, mode, partitions, errors="stop", **configs)
    for partition in range(partitions):
        fill(lake, topic, range(3), partition)
    wait_for(lambda: lake.statuses().get(topic, {}).get("lagRecords") == 0, "table without lag", TIMEOUT, 0.3)
    for partition in range(partitions):
        lake.produce([{"topic": topic, "partition": partition, "key": "bad", "value": "not JSON" * 80}])
    lake.await_state(topic, "stopped")
    for partition in range(partitions):
        fill(lake, topic, range(4, 10), partition)


def await_retention(lake, name, configs, partitions=1):
    """Waits until retention has run, which a topic without a table shows."""
    lake.create(name, None, partitions, **configs)
    for partition in range(partitions):
        fill(lake, name, range(3), partition)
    await_start(lake, name, 1, partitions)


def resume(lake, topic):
    lake.configure(topic, errors="table")
    lake.await_state(topic, "running")
    lake.catch_up(topic)


def set_on_broker(lake, broker, configs):
    lake.tool("configs", "--alter", "--entity-type", "brokers", "--entity-name", str(broker), "--add-config",
              ",".join(f"{key}={value}" for key, value in configs.items()))


@pytest.mark.parametrize("is_tiered", [False, True])
@pytest.mark.parametrize("configs", [BY_TIME, BY_SIZE], ids=["time", "size"])
def test_a_stopped_table_loses_nothing(new_lake, tmp_path, configs, is_tiered):
    lake = new_lake(PROMPT | (tiered.in_directory(tmp_path / "store") if is_tiered else {})).start()
    configs = configs | ({"remote.storage.enable": "true"} if is_tiered else {})
    stop_table(lake, "orders", configs)
    await_start(lake, "orders", 3)
    await_retention(lake, "before", configs)
    lake.node.kill()
    lake.start()
    await_retention(lake, "after", configs)
    assert starts(lake, "orders") == [3]
    if is_tiered:
        tiered.await_offsets(lake.cluster, "orders", tiered.EARLIEST_LOCAL, 8)
    resume(lake, "orders")
    assert lake.column("orders", "n") == [0, 1, 2, *range(4, 10)]
    await_start(lake, "orders", 8)


@pytest.mark.parametrize("release", ["limit", "zero", "mode", "disk", "user"])
def test_the_wait_ends(new_lake, release):
    lake = new_lake(PROMPT).start()
    stop_table(lake, "orders", BY_TIME)
    await_retention(lake, "plain", BY_TIME)
    await_start(lake, "orders", 3)
    assert starts(lake, "orders") == [3]
    if release == "disk":
        set_on_broker(lake, 1, FULL)
    elif release == "user":
        for deleted in lake.admin.delete_records([confluent_kafka.TopicPartition("orders", 0, 10)]).values():
            deleted.result(TIMEOUT)
    elif release == "mode":
        lake.configure("orders", mode="none")
    else:
        lake.configure("orders", retention_wait_ms=2000 if release == "limit" else 0)
    await_start(lake, "orders", 10)


def test_a_table_without_a_writer_needs_the_whole_log(new_lake):
    lake = new_lake(PROMPT).start()
    lake.node.overrides["martlet.table.warehouse"] = ""
    lake.create("orders", **BY_TIME)
    lake.node.stop()
    lake.node.start()
    # These records are expired by more than the limit when they arrive.
    lake.produce([{"topic": "orders", "value": json.dumps({"n": 0}), "timestamp": 1_000_000}])
    fill(lake, "orders", range(1, 4))
    await_retention(lake, "plain", BY_TIME)
    assert starts(lake, "orders") == [0]


def test_compaction_keeps_the_tombstones_that_a_table_lacks(new_lake):
    lake = new_lake(PROMPT).start()
    stop_table(lake, "state", COMPACTED, mode="upsert")
    lake.create("plain", None, **COMPACTED)
    fill(lake, "plain", range(3))
    for topic in "state", "plain":
        lake.produce([{"topic": topic, "key": "1", "value": None}])

    def has_lost_key(topic, others):
        for one in others:
            fill(lake, one, [9])
        return b"1" not in [record.key for record in lake.log(topic)]

    wait_for(lambda: has_lost_key("plain", ["state", "plain"]), "cleaning", TIMEOUT, 0.3)
    resume(lake, "state")
    assert sorted(lake.column("state", "n")) == [0, 2, *range(4, 10)]
    wait_for(lambda: has_lost_key("state", ["state"]), "cleaning behind the table", TIMEOUT, 0.3)


def test_every_leader_waits_and_a_full_follower_does_not(new_lake):
    lake = new_lake(PROMPT | {"default.replication.factor": 3}, size=3).start()
    stop_table(lake, "orders", BY_TIME, partitions=3)
    await_start(lake, "orders", 3, partitions=3)
    lake.cluster.node(2).stop()
    lake.cluster.node(2).start()
    lake.cluster.healed()
    await_retention(lake, "plain", BY_TIME, partitions=3)
    assert starts(lake, "orders") == [3, 3, 3]
    resume(lake, "orders")
    assert lake.column("orders", "n") == [0, 1, 2, *range(4, 10)] * 3
    await_start(lake, "orders", 10, partitions=3)

    stop_table(lake, "events", BY_TIME)
    await_start(lake, "events", 3)
    follower = next(node for node in lake.nodes if node.number != lake.cluster.leader("events"))
    assert len(matching(follower.folder / "data/events-0", "*.log")) >= 6
    set_on_broker(lake, follower.number, FULL)
    wait_for(lambda: len(matching(follower.folder / "data/events-0", "*.log")) == 1, "deletion", TIMEOUT, 0.1)
    assert starts(lake, "events") == [3]
    set_on_broker(lake, follower.number, {"martlet.disk.min.free.bytes": 0})
    lake.cluster.healed()
    resume(lake, "events")
    assert lake.column("events", "n") == [0, 1, 2, *range(4, 10)]
