"""A cluster loses all its disks and is restored from its remote store."""

import base64
import itertools
import json
import posixpath
import re
import shutil
import subprocess
import urllib.request

import confluent_kafka
import pytest

import tiered
from martlet_server import BINARY, free_port, matching, wait_for
from share_queues import create_topic, martlet
from tiered import EARLIEST_LOCAL, LATEST, LATEST_TIERED, SMALL_SEGMENTS

TOPIC, PARTITIONS, COUNT = "events", 2, 60
SCHEMA = json.dumps({"type": "record", "name": "Event", "fields": [{"name": "id", "type": "long"}]})
PASSWORD = "correct-horse-battery"


@pytest.fixture
def store(tmp_path):
    return tmp_path / "store"


@pytest.fixture
def settings(store):
    return tiered.in_directory(store) | {
        "martlet.remote.upload.interval.ms": 100, "group.initial.rebalance.delay.ms": 0}


def remote_storage(node, *arguments):
    """Runs the tool with the node's own options."""
    command = [BINARY, "remote-storage", *arguments, *node.command()[2:]]
    return subprocess.run(command, capture_output=True, text=True, timeout=180, check=False)


def succeed(node, *arguments):
    done = remote_storage(node, *arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def await_intact_store(node):
    """Waits until `verify` finds no damage, and no orphans but those that the node has reported as kept.

    Disks that are lost between an upload and its catalog leave segments with the only copy of their records.
    """

    def is_intact():
        done = remote_storage(node, "verify", "--deep")
        print(done.stdout, done.stderr)
        log = node.output.read_text()
        kept = set(re.findall(r"(\d+) segments of \S+ starting with (\S+)\.log, are in no catalog", log))
        orphans = sorted(set(re.findall(r"orphaned: (\S+?)(?:\.log|\.indexes|\.rsm-manifest)?:", done.stdout)))
        partitions = [list(keys) for _, keys in itertools.groupby(orphans, posixpath.dirname)]
        return done.returncode == (2 if orphans else 0) and {(str(len(keys)), keys[0]) for keys in partitions} <= kept

    wait_for(is_intact, "intact store", 120, interval=0.5)


def registry(url, path, body=None):
    """Returns the response of the schema registry once it serves the request."""

    def attempt():
        request = urllib.request.Request(
            url + path, body and json.dumps(body).encode(), {"Content-Type": "application/vnd.schemaregistry.v1+json"})
        try:
            with urllib.request.urlopen(request, timeout=60) as response:
                return json.load(response)
        except OSError:
            return None

    return wait_for(attempt, f"response to {path}", 120, interval=0.05)


def member(cluster):
    return confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "readers", "enable.auto.commit": False,
        "auto.offset.reset": "error", "log_level": 0})


def commit(cluster, offsets):
    consumer = member(cluster)

    def attempt():
        try:
            return not any(one.error for one in consumer.commit(offsets=offsets, asynchronous=False))
        except confluent_kafka.KafkaException:
            return False

    wait_for(attempt, "commit", 120, interval=0.05)
    consumer.close()


def await_upload(cluster, topic, partitions=1):
    """Waits until all of a topic's records are in the store."""

    def is_uploaded():
        ends = tiered.offsets(cluster, topic, LATEST)
        return len(ends) == partitions and tiered.offsets(cluster, topic, LATEST_TIERED) == [end - 1 for end in ends]

    wait_for(is_uploaded, f"upload of {topic}", 120, interval=0.1)


def fill(cluster, node, replicas, url):
    """Writes records, group offsets, a schema and secrets, and waits until the store is up to date."""
    create_topic(cluster, TOPIC, PARTITIONS, replicas, SMALL_SEGMENTS)
    create_topic(cluster, "untiered", 1, replicas)
    # The cluster's first producer has id 0, which a new cluster would give out again.
    tiered.write(cluster, TOPIC, range(COUNT), PARTITIONS)
    positions = [(TOPIC, 0, 25), (TOPIC, 1, 40), ("untiered", 0, 5)]
    commit(cluster, [confluent_kafka.TopicPartition(*one) for one in positions])
    assert registry(url, "/subjects/events-value/versions", {"schema": SCHEMA})["id"] == 1
    martlet(cluster, "configs", "--alter", "--entity-type", "brokers", "--entity-default",
            "--add-config", f"plugin.password={PASSWORD}")
    martlet(cluster, "configs", "--alter", "--entity-type", "users", "--entity-name", "alice",
            "--add-config", f"SCRAM-SHA-256=[password={PASSWORD}]")
    tiered.back_up(cluster)
    wait_for(lambda: "user alice" in remote_storage(node, "restore", "--dry-run").stdout, "backup", 120, interval=0.1)


def assert_no_secret(store):
    for path in store.rglob("*"):
        if path.is_file():
            content = path.read_bytes()
            if path.match("metadata/*/*[0-9]") or path.match("points/*/*[0-9]"):
                records = [base64.b64decode(text) for text in json.loads(content)["records"]]
                # The second byte is the record type: ConfigRecord or FeatureLevelRecord.
                assert {record[1] for record in records} <= {4, 12}
                content += b"".join(records)
            assert PASSWORD.encode() not in content, path


def assert_restored(cluster, url):
    tiered.check(cluster, TOPIC, range(COUNT), PARTITIONS)
    tiered.await_offsets(cluster, TOPIC, EARLIEST_LOCAL, COUNT, PARTITIONS)
    consumer = member(cluster)
    consumer.subscribe([TOPIC])
    first = {}
    while len(first) < PARTITIONS:
        message = consumer.poll(120)
        assert message is not None and not message.error(), message and message.error()
        first.setdefault(message.partition(), message.offset())
    assert first == {0: 25, 1: 40}
    assert consumer.committed([confluent_kafka.TopicPartition("untiered", 0)], 120)[0].offset == 0
    consumer.close()
    tiered.write(cluster, TOPIC, range(COUNT, COUNT + 20), PARTITIONS)
    tiered.check(cluster, TOPIC, range(COUNT + 20), PARTITIONS)
    assert json.loads(registry(url, "/schemas/ids/1")["schema"]) == json.loads(SCHEMA)
    assert registry(url, "/subjects") == ["events-value"]
    assert registry(url, "/subjects/other-value/versions", {"schema": '"long"'})["id"] == 10_002
    await_upload(cluster, TOPIC, PARTITIONS)


def lose_disks(nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.rmtree(node.folder / "data")


def test_a_single_node_is_restored_twice(new_server, settings, store):
    url = f"http://127.0.0.1:{free_port()}"
    node = new_server(**settings, martlet_gateway_listener=url)
    node.start(60)
    fill(node, node, 1, url)
    lose_disks([node])
    assert_no_secret(store)
    node.spawn()
    assert node.process.wait(120) == 1 and "martlet remote-storage restore" in node.tail()

    output = succeed(node, "restore")
    assert [TOPIC, "1", "0", str(COUNT)] in [line.split()[:4] for line in output.splitlines()]
    assert "the records of topic untiered" in output and "plugin.password" in output
    node.overrides["martlet.gateway.listener"] = url = f"http://127.0.0.1:{free_port()}"
    node.start(60)
    assert_restored(node, url)

    lose_disks([node])
    assert "generation 2" in succeed(node, "restore")
    node.overrides["martlet.gateway.listener"] = ""
    node.start(60)
    tiered.check(node, TOPIC, range(COUNT + 20), PARTITIONS)
    await_intact_store(node)
    node.stop()


def test_three_nodes_are_restored_and_the_last_joins_late(new_cluster, settings, store):
    cluster = new_cluster(**settings)
    first, second, late = cluster.nodes
    url = f"http://127.0.0.1:{free_port()}"
    first.write_config({"martlet.gateway.listener": url})
    cluster.start(120)
    fill(cluster, first, 3, url)
    lose_disks(cluster.nodes)
    assert_no_secret(store)

    url = f"http://127.0.0.1:{free_port()}"
    first.write_config({"martlet.gateway.listener": url})
    for node in first, second:
        succeed(node, "restore")
        node.spawn()
    wait_for(lambda: len(matching(store, "martlet/cluster/metadata/0000000001.*/0*")) > 1, "first backup", 120)
    assert "Using the plan" in succeed(late, "restore")
    late.spawn()
    wait_for(lambda: not cluster.problem(), "replicas in sync", 120, interval=0.1)
    assert_restored(cluster, url)


def test_a_restore_of_a_running_cluster_is_refused_or_undone(new_server, settings, store):
    node = new_server(**settings)
    node.start(60)
    create_topic(node, TOPIC, config=SMALL_SEGMENTS)
    tiered.write(node, TOPIC, range(COUNT))
    await_upload(node, TOPIC)
    wait_for(lambda: matching(store, "martlet/cluster/metadata/*/0*[0-9]"), "first backup", 120)
    beside = new_server("beside", **settings, listeners=node.overrides["listeners"])
    assert "A node is running" in remote_storage(beside, "restore").stderr

    elsewhere = new_server("elsewhere", **settings)
    succeed(elsewhere, "restore")
    tiered.write(node, TOPIC, range(COUNT, 2 * COUNT))
    wait_for(lambda: "has replaced this cluster" in node.tail(10_000), "report of the restore", 120)
    assert "Undid a restore" in succeed(node, "claim")
    await_upload(node, TOPIC)
    tiered.check(node, TOPIC, range(2 * COUNT))
    elsewhere.spawn()
    assert elsewhere.process.wait(120) == 1 and "belongs to cluster" in elsewhere.tail()
    node.stop()


def test_a_lost_store_is_replaced_only_on_command(new_server, settings, store):
    node = new_server(**settings)
    node.start(60)
    wait_for(lambda: matching(store, "martlet/cluster/metadata/*/0*"), "first backup", 120)
    node.stop()
    shutil.rmtree(store)
    store.mkdir()
    node.start(60)
    create_topic(node, TOPIC, config=SMALL_SEGMENTS)
    tiered.write(node, TOPIC, range(COUNT))
    wait_for(lambda: "martlet remote-storage claim" in node.tail(1000), "report of the missing owner", 120)
    assert not list(store.glob(f"{TOPIC}-*"))
    succeed(node, "claim")
    await_upload(node, TOPIC)
    tiered.check(node, TOPIC, range(COUNT))
    node.stop()
