"""Tables of unusual topics, and tables whose cluster loses its log directory or its catalog."""

import json
import pathlib
import re
import shutil
import subprocess

import confluent_kafka
import pytest

import linking
import tiered
from accidents import numbers
from lake import TIMEOUT, child
from martlet_server import BINARY, Server, free_port, wait_for

pytestmark = pytest.mark.slow


def test_a_tiered_topic_is_read_from_the_store(new_lake, tmp_path):
    lake = new_lake(tiered.in_directory(tmp_path / "store")).start()
    lake.create("old", None, **tiered.SMALL_SEGMENTS)
    tiered.write(lake.cluster, "old", range(200))
    tiered.await_offsets(lake.cluster, "old", tiered.EARLIEST_LOCAL, 150)
    lake.configure("old", mode="append", format="raw")
    lake.catch_up("old")
    assert lake.column("old", "value") == [tiered.value(number, 1000) for number in range(200)]


def test_a_linked_topic_is_a_table_across_its_promotion(new_lake, tmp_path):
    lake, source = new_lake(linking.provider(tmp_path)).start(), Server(tmp_path / "source", **linking.ALONE)
    lake.callback(source.kill)
    source.start(TIMEOUT)
    linking.create_topic(source, "orders")
    assert not linking.write(source, "orders", map(json.dumps, numbers(3)))
    link = linking.Link(lake.cluster)
    link.create(source.bootstrap)
    link.reach("orders", [3])
    lake.configure("orders", mode="append", commit_interval_ms=100)
    lake.catch_up("orders")
    source.stop()
    source.start(TIMEOUT)
    assert not linking.write(source, "orders", map(json.dumps, numbers(3, 6)))
    link.reach("orders", [6])
    lake.catch_up("orders")
    link.run("promote", "--topic", "orders")
    lake.write("orders", numbers(6, 9))
    lake.catch_up("orders")
    assert lake.column("orders", "n") == [*range(9)]


def test_a_compacted_topic_with_gaps(new_lake):
    lake = new_lake({"log.cleaner.backoff.ms": 100, "log.initial.task.delay.ms": 0}).start()
    lake.create("state", None, **{
        "cleanup.policy": "compact", "segment.ms": 1, "min.cleanable.dirty.ratio": 0, "delete.retention.ms": 0})
    for first in range(4):
        lake.write("state", numbers(first, 6), key="n")
    lake.produce([{"topic": "state", "key": "5", "value": None}])
    wait_for(lambda: lake.write("state", numbers(1), key="n") or len(lake.log("state")) < 9, "cleaning", TIMEOUT, 0.5)
    lake.configure("state", mode="upsert")
    lake.catch_up("state")
    assert lake.column("state", "n") == [1, 2, 3, 4, 0]


def test_records_of_50_mb(new_lake):
    size = 50_000_000
    lake = new_lake({"message.max.bytes": 2 * size}).start()
    lake.create("large", "upsert")
    producer = confluent_kafka.Producer(linking.client(lake.cluster) | {"message.max.bytes": 2 * size})
    for key, value in [("row", json.dumps({"text": "x" * size})), ("bad", "x" * size)]:
        producer.produce("large", value, key)
    assert producer.flush(TIMEOUT) == 0
    lake.catch_up("large")
    writer = child(lake.node)
    for number in range(8):
        lake.write("large", [{"n": number}], key="n")
        lake.catch_up("large")
    wait_for(lambda: len([*lake.table("large").scan().plan_files()]) < 8, "compaction", TIMEOUT, 0.5)
    assert [len(text or "") for text in lake.column("large", "text")] == [size] + [0] * 8
    assert [len(value) for value in lake.column("kafka_errors.large", "value")] == [size]
    assert child(lake.node) == writer and lake.statuses()["large"]["lastError"] is None


def test_a_lost_catalog_is_not_replaced_silently(new_lake):
    lake = new_lake().start()
    lake.create("orders")
    lake.write("orders", numbers(5))
    lake.catch_up("orders")
    newest = lake.table("orders").metadata_location
    (deletion,) = lake.admin.delete_records([confluent_kafka.TopicPartition("orders", 0, 4)]).values()
    deletion.result(TIMEOUT)
    lake.admin.delete_topics(["_martlet_tables"])["_martlet_tables"].result(TIMEOUT)
    lake.write("orders", numbers(5, 7))
    error = lake.await_state("orders", "failing", "has lost")["lastError"]
    lake.configure("orders", mode="none")
    wait_for(lambda: child(lake.node) is None, "end of the writer", TIMEOUT, 0.1)
    (lake.warehouse / re.findall(r"delete the file (\S+)\.", error)[0]).unlink()
    lake.catalog.create_namespace("kafka")
    lake.catalog.register_table("kafka.orders", newest)
    lake.configure("orders", mode="append")
    lake.catch_up("orders")
    assert lake.column("orders", "n") == [*range(7)]


def test_the_default_warehouse_outlives_a_wiped_log_directory(new_lake):
    lake = new_lake()
    settings = linking.ALONE | {
        "listeners": f"PLAINTEXT://{lake.node.bootstrap},CONTROLLER://127.0.0.1:{free_port()}",
        "martlet.gateway.listener": lake.url}
    overrides = [word for key, value in settings.items() for word in ("--override", f"{key}={value}")]
    for first in (0, 10):
        with subprocess.Popen([BINARY, "server", *overrides], cwd=lake.folder) as node:
            try:
                wait_for(lambda: lake.request("GET", "/iceberg/v1/namespaces")[0] == 200, "catalog", TIMEOUT, 0.1)
                linking.create_topic(lake.cluster, "orders", config={
                    "martlet.table.mode": "append", "martlet.table.commit.interval.ms": "100"})
                assert not linking.write(lake.cluster, "orders", map(json.dumps, numbers(first, first + 3)))
                lake.catch_up("orders")
                assert lake.column("orders", "n") == [*range(first, first + 3)]
            finally:
                node.terminate()
        shutil.rmtree(lake.folder / "data")
    assert len([*lake.folder.glob("data-tables/kafka/orders-*")]) == 2


def test_a_restored_cluster_continues_its_table_only_when_told_to(new_lake, tmp_path):
    lake = new_lake(tiered.in_directory(tmp_path / "store")).start()
    lake.create("orders", **{"remote.storage.enable": "true"})
    lake.write("orders", numbers(5))
    lake.catch_up("orders")
    tiered.back_up(lake.cluster)
    lake.node.kill()
    shutil.rmtree(lake.node.folder / "data")
    done = subprocess.run(
        [BINARY, "remote-storage", "restore", *lake.node.command()[2:]], capture_output=True, text=True, check=False)
    assert done.returncode == 0 and "martlet.table.mode=append of topic orders" in done.stdout, done
    lake.start().write("orders", numbers(5, 7))
    assert child(lake.node) is None
    lake.configure("orders", mode="append")
    error = lake.await_state("orders", "failing", "belongs to cluster")["lastError"]
    path, name = re.findall(r"rename (\S+) to (\S+)", error)[0]
    marker = pathlib.Path(path)
    marker.rename(marker.with_name(name))
    lake.await_state("orders", "stopped", "belongs to the cluster")
    table, key = lake.table("orders"), "martlet.offsets.orders"
    offsets = json.loads(table.properties[key]) | {"clusterId": name.split(".")[0]}
    table.transaction().set_properties({key: json.dumps(offsets)}).commit_transaction()
    lake.catch_up("orders")
    assert lake.column("orders", "n") == [*range(7)]
