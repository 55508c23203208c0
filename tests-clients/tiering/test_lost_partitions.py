"""Brokers lose their disks while the controller survives, and their partitions resume from the remote store."""

import json

import confluent_kafka
import pytest

import tiered
from martlet_server import free_port, wait_for
from share_queues import configure_group, create_topic, lags, martlet
from test_restore import SCHEMA, commit, member, registry, remote_storage, succeed
from tiered import SMALL_SEGMENTS

pytestmark = pytest.mark.slow
TOPIC, COUNT = "events", 60
# The text of the event remote-segments-abandoned.
ABANDONED = "are not in this leader's log"


@pytest.fixture
def settings(tmp_path):
    return tiered.in_directory(tmp_path / "store") | {"share.coordinator.state.topic.num.partitions": 1}


def lose_disks(brokers):
    for broker in brokers:
        broker.kill()
    for broker in brokers:
        broker.wipe()


def elect(cluster):
    """The election fails until the brokers have reported their new directories."""
    command = ["leader-election", "--election-type", "UNCLEAN", "--all-topic-partitions"]
    wait_for(lambda: martlet(cluster, *command, check=False).returncode == 0, "election", 120, interval=0.2)


def set_resume(cluster, value):
    entity = ["--entity-type", "brokers", "--entity-default"]
    martlet(cluster, "configs", "--alter", *entity, "--add-config", f"martlet.remote.resume.enable={value}")


def test_all_brokers_lose_their_disks(new_cluster, settings):
    cluster = new_cluster(roles=["controller"] + ["broker"] * 3, **settings)
    controller, *brokers = cluster.nodes
    url = f"http://127.0.0.1:{free_port()}"
    brokers[0].write_config({"martlet.gateway.listener": url})
    cluster.start(120)
    create_topic(cluster, TOPIC, 2, 3, SMALL_SEGMENTS)
    tiered.write(cluster, TOPIC, range(COUNT), 2)
    commit(cluster, [confluent_kafka.TopicPartition(TOPIC, 0, 25)])
    configure_group(cluster, "workers")
    martlet(cluster, *f"share-groups --reset-offsets --group workers --topic {TOPIC} --to-offset 40 --execute".split())
    assert registry(url, "/subjects/events-value/versions", {"schema": SCHEMA})["id"] == 1
    tiered.back_up(cluster)

    lose_disks(brokers)
    for broker in brokers:
        broker.spawn()
    wait_for(lambda: cluster.brokers() == 3, "brokers", 120)
    elect(cluster)
    wait_for(lambda: not cluster.problem(), "replicas in sync", 120, interval=0.1)

    tiered.write(cluster, TOPIC, range(COUNT, COUNT + 5), 2)
    tiered.check(cluster, TOPIC, range(COUNT + 5), 2)
    consumer = member(cluster)
    assert consumer.committed([confluent_kafka.TopicPartition(TOPIC, 0)], 120)[0].offset == 25
    consumer.close()
    wait_for(lambda: lags(cluster, "workers") == ["25", "25"], "state of the share group", 120, interval=0.2)
    assert json.loads(registry(url, "/schemas/ids/1")["schema"]) == json.loads(SCHEMA)
    assert registry(url, "/subjects/other-value/versions", {"schema": '"long"'})["id"] > 1
    tiered.back_up(cluster)
    assert not any(ABANDONED in broker.tail(10_000) for broker in brokers)
    wait_for(lambda: remote_storage(controller, "verify", "--deep").returncode == 0, "intact store", 120, interval=0.2)


def test_a_partition_waits_for_its_store_until_the_resume_is_disabled(new_cluster, settings, tmp_path):
    cluster = new_cluster(roles=["controller", "broker"], **settings)
    broker = cluster.node(2)
    cluster.start(120)
    create_topic(cluster, TOPIC, config=SMALL_SEGMENTS | {"min.insync.replicas": 1})
    tiered.write(cluster, TOPIC, range(COUNT))
    tiered.back_up(cluster)

    lose_disks([broker])
    # The broker sees a mount point without its file system.
    (tmp_path / "unmounted").mkdir()
    broker.write_config({"martlet.remote.storage": tmp_path / "unmounted"})
    broker.start(120)
    elect(cluster)
    wait_for(lambda: "until its empty leader can resume" in broker.tail(10_000), "report of the store", 120)
    set_resume(cluster, "false")
    tiered.write(cluster, TOPIC, range(5), size=500)

    broker.stop()
    broker.write_config()
    broker.start(120)
    wait_for(lambda: ABANDONED in broker.tail(10_000), "report of the old records", 120)
    tiered.check(cluster, TOPIC, range(5), size=500)
    set_resume(cluster, "true")
    options = ["--bootstrap-server", cluster.bootstrap, "--topic", TOPIC, "--abandoned", "--as", "old"]
    succeed(broker, "restore-topic", *options)
    tiered.check(cluster, "old", range(COUNT))


def test_a_replaced_node_serves_its_last_records_with_an_empty_store(new_server, settings, tmp_path):
    old = new_server("old", **settings)
    old.start(60)
    create_topic(old, TOPIC, config={"remote.storage.enable": "true"})
    tiered.write(old, TOPIC, range(COUNT))
    tiered.back_up(old)
    tiered.write(old, TOPIC, range(COUNT, COUNT + 5))
    old.kill()
    new = new_server("new", **settings)
    succeed(new, "restore")
    new.start(60)
    tiered.write(new, TOPIC, range(1))
    tiered.back_up(new)

    assert "a new, empty location" in remote_storage(old, "claim").stderr
    (tmp_path / "empty").mkdir()
    old.overrides["martlet.remote.storage"] = str(tmp_path / "empty")
    succeed(old, "claim")
    old.start(60)
    tiered.check(old, TOPIC, range(COUNT, COUNT + 5))
