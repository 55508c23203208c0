"""`backup`, `restore` and `restore-topic` name what they omit, and undoing a deletion loses nothing."""

import datetime
import time

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

import tiered
from martlet_server import wait_for
from share_queues import create_topic, martlet
from test_topic_restore import TOPIC, remote_storage, restore

TIERED = {"remote.storage.enable": "true"}


@pytest.fixture
def settings(tmp_path):
    """Records are uploaded only on request."""
    return tiered.in_directory(tmp_path / "store") | {
        "martlet.remote.deleted.topic.retention.ms": 3_600_000, "martlet.remote.recovery.point.interval.ms": 0,
        "auto.create.topics.enable": "false", "group.initial.rebalance.delay.ms": 0,
        "share.coordinator.state.topic.num.partitions": 1}


@pytest.fixture
def node(new_server, settings):
    server = new_server(**settings)
    server.start(120)
    return server


def consumer(cluster, group):
    return confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": group, "enable.auto.commit": False, "log_level": 0})


def commit(cluster, group, offsets):
    client = consumer(cluster, group)
    client.commit(
        offsets=[TopicPartition(TOPIC, one, offset, f"at {offset}") for one, offset in enumerate(offsets)],
        asynchronous=False)
    client.close()


def committed(cluster, group, partitions=1, topic=TOPIC):
    client = consumer(cluster, group)
    found = client.committed([TopicPartition(topic, one) for one in range(partitions)], 120)
    client.close()
    return [(one.offset, one.metadata) for one in found]


def await_deletion(cluster):
    wait_for(lambda: TOPIC not in martlet(cluster, "topics", "--list").stdout.split(), "deletion", 180, interval=0.1)


def delete(cluster):
    """Deletes the topic. On a busy machine, the response may time out before that."""
    martlet(cluster, "topics", "--delete", "--topic", TOPIC, check=False)
    await_deletion(cluster)


def write_at(node, times):
    """Writes one batch for each time in seconds."""
    producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 0, "log_level": 0})
    for number, seconds in enumerate(times):
        producer.produce(TOPIC, tiered.value(number, 1000), timestamp=seconds * 1000)
        assert producer.flush(120) == 0


def test_backup_names_the_topics_that_it_omits(node):
    create_topic(node, "covered", config=TIERED)
    assert not martlet(node, "remote-storage", "backup").stderr
    create_topic(node, "plain")
    create_topic(node, "stopped", config=TIERED | {"remote.log.copy.disable": "true"})
    lines = martlet(node, "remote-storage", "backup").stderr.splitlines()
    assert lines[:3] == [
        "Warning: the backup omits the records of 2 topics:", "- plain: it is not tiered",
        "- stopped: its uploads are disabled"]


@pytest.mark.slow
def test_backup_counts_the_topics_beyond_its_limit(node):
    for number in range(100):
        create_topic(node, f"t{number:03}")
    text = martlet(node, "remote-storage", "backup").stderr
    assert "- t099" in text and "more" not in text
    create_topic(node, "t100")
    text = martlet(node, "remote-storage", "backup").stderr
    assert "101 topics" in text and "- 1 more" in text


@pytest.mark.parametrize("uploaded", [0, pytest.param(100, marks=pytest.mark.slow)])
def test_undoing_a_deletion_returns_the_tail_and_the_offsets(node, uploaded):
    create_topic(node, TOPIC, 2, config=TIERED)
    if uploaded:
        tiered.write(node, TOPIC, range(uploaded), 2)
        tiered.back_up(node)
    tiered.write(node, TOPIC, range(uploaded, 1000), 2)
    commit(node, "billing", [900, 1000])
    tiered.configure(node, TOPIC, {"martlet.read.only": "true"})
    delete(node)

    text = restore(node)
    assert "Warning" not in text and f"Restored topic {TOPIC}.\n" in text
    assert committed(node, "billing", 2) == [(900, "at 900"), (1000, "at 1000")]
    assert "martlet.read.only" not in martlet(node, "topics", "--describe", "--topic", TOPIC).stdout
    tiered.write(node, TOPIC, range(1000, 1005), 2)
    tiered.check(node, TOPIC, range(1005), 2)


@pytest.mark.slow
def test_the_name_is_free_when_the_deletion_returns(node):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    commit(node, "billing", [40])
    if martlet(node, "topics", "--delete", "--topic", TOPIC, check=False).returncode:
        await_deletion(node)
    create_topic(node, TOPIC)
    restore(node, "--as", "old")
    tiered.check(node, "old", range(50))
    assert committed(node, "billing", topic="old") == [(40, "at 40")]
    assert committed(node, "billing")[0][0] < 0


@pytest.mark.slow
@pytest.mark.parametrize("count", [0, 30])
def test_a_topic_without_records_returns_with_its_offsets_and_configs(node, count):
    create_topic(node, TOPIC, config=TIERED | {"max.message.bytes": 123456})
    tiered.write(node, TOPIC, range(count))
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    for future in admin.delete_records([TopicPartition(TOPIC, 0, count)]).values():
        future.result(120)
    commit(node, "billing", [count])
    delete(node)
    assert "Warning" not in restore(node)
    assert "max.message.bytes=123456" in martlet(node, "topics", "--describe", "--topic", TOPIC).stdout
    assert committed(node, "billing")[0][0] == count
    tiered.write(node, TOPIC, range(count, count + 5))
    tiered.check(node, TOPIC, range(count, count + 5))


@pytest.mark.slow
def test_a_share_group_gets_its_start_offset_back(node):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    group = ["share-groups", "--group", "workers"]
    martlet(node, *group, "--reset-offsets", "--topic", TOPIC, "--to-latest", "--execute")
    tiered.write(node, TOPIC, range(50, 60))
    delete(node)
    restore(node)
    row = martlet(node, *group, "--describe").stdout.split("\n" + "workers")[1].split()
    assert row[:3] == [TOPIC, "0", "50"]


@pytest.mark.slow
def test_a_running_group_is_named_before_any_change(node):
    create_topic(node, TOPIC, config=TIERED)
    create_topic(node, "other")
    tiered.write(node, TOPIC, range(50))
    commit(node, "billing", [40])
    member = consumer(node, "billing")
    member.subscribe(["other"])
    wait_for(lambda: member.poll(0.1) or member.assignment(), "assignment", 120)
    delete(node)
    assert "group billing cannot be restored" in restore(node, code=1)
    assert "are not restored (copy-0=40)" in restore(node, "--as", "copy")
    member.close()
    source = restore(node, "--dry-run").split("(")[1].split(")")[0]
    restore(node, "--topic-id", source, "--skip-offsets")
    assert committed(node, "billing")[0][0] < 0


def test_a_tail_that_was_not_kept_is_named(node):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(100))
    tiered.back_up(node)
    tiered.configure(node, TOPIC, {"remote.log.copy.disable": "true"})
    tiered.write(node, TOPIC, range(100, 1000))
    commit(node, "billing", [900])
    delete(node)
    if "did not record" in restore(node, "--dry-run"):
        pytest.skip("the machine is too busy to store the report within the wait of a forced deletion")
    assert "but offsets 100 to 999 of partition 0 are lost" in restore(node, code=1)
    tiered.check(node, TOPIC, range(100))
    assert committed(node, "billing")[0][0] == 100


@pytest.mark.slow
def test_a_deletion_outlasts_the_store_and_the_leader(new_cluster, settings, tmp_path):
    cluster = new_cluster(**settings)
    cluster.start(120)
    create_topic(cluster, TOPIC, 3, 3, TIERED)
    tiered.write(cluster, TOPIC, range(100), 3)
    tiered.back_up(cluster)
    tiered.write(cluster, TOPIC, range(100, 300), 3)
    commit(cluster, "billing", [250, 0, 300])
    wait_for(lambda: not cluster.problem(), "replicas in sync", 120, interval=0.1)
    store = tmp_path / "store"
    store.rename(tmp_path / "away")
    store.write_text("not a directory")

    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    with pytest.raises(confluent_kafka.KafkaException, match="REQUEST_TIMED_OUT"):
        admin.delete_topics([TOPIC], operation_timeout=2)[TOPIC].result(120)
    leader = cluster.node(cluster.leader(TOPIC))
    leader.kill()
    store.unlink()
    (tmp_path / "away").rename(store)
    await_deletion(cluster)
    leader.start(120)
    wait_for(lambda: not cluster.problem(), "replicas in sync", 120, interval=0.1)
    assert "Warning" not in restore(leader)
    tiered.check(cluster, TOPIC, range(300), 3)
    assert [offset for offset, _ in committed(cluster, "billing", 3)] == [250, 0, 300]


@pytest.mark.parametrize("config", [{}, pytest.param({"internal.segment.bytes": 2500}, marks=pytest.mark.slow)])
def test_until_counts_the_earlier_records_beyond_the_cut(node, config):
    create_topic(node, TOPIC, config=TIERED | config)
    now = int(time.time())
    write_at(node, [now - 600] * 3 + [now + 1800] + [now - 300] * 9 + [now])
    tiered.back_up(node)
    until = datetime.datetime.fromtimestamp(now - 60, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.000")
    assert "at offset 3, which also omits 9 records" in restore(node, "--as", "copy", "--until", until)
    assert tiered.offsets(node, "copy", tiered.LATEST) == [3]


def test_expired_records_need_a_choice(node):
    create_topic(node, TOPIC, config=TIERED)
    write_at(node, [int(time.time()) - 3600] * 5)
    delete(node)
    for limit in ["retention.ms=60000", "retention.bytes=0"]:
        assert "5 of the 5 offsets" in restore(node, "--topic-config", limit, code=1)
    restore(node, "--topic-config", "retention.ms=60000", "--expired-records", "keep")
    assert "retention.ms=-1" in martlet(node, "topics", "--describe", "--topic", TOPIC).stdout
    tiered.check(node, TOPIC, range(5))


@pytest.mark.slow
def test_a_restore_names_lowered_replication_and_paused_links(new_cluster, new_server, settings):
    source = new_server("source")
    source.start(120)
    cluster = new_cluster(**settings)
    cluster.start(120)
    create_topic(cluster, TOPIC, 1, 3, TIERED)
    martlet(cluster, "link", "create", "--name", "old", "--source-bootstrap-server", source.bootstrap, "--force")
    tiered.back_up(cluster)
    first = cluster.nodes[0]
    text = remote_storage(first, "restore", "--dry-run", "--brokers", "1")
    assert f"{TOPIC}: it is lowered to 1" in text and "link old: it is paused" in text
    assert "replication factor" not in remote_storage(first, "restore", "--dry-run")
