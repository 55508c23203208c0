"""`restore-topic` names or prevents each way in which a restored topic could lack records or offsets."""
# ruff: noqa: F811

import concurrent.futures
import datetime
import re
import shutil
import subprocess
import time

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient

import tiered
from martlet_server import BINARY, wait_for
from share_queues import create_topic, martlet
from test_backup_verdicts import (  # noqa: F401
    TIERED,
    await_deletion,
    commit,
    committed,
    consumer,
    delete,
    node,
    settings,
    write_at,
)
from test_topic_restore import TOPIC, remote_storage, restore

pytestmark = pytest.mark.slow
PLAIN_SUCCESS = f"Restored topic {TOPIC}.\n"


def until(seconds):
    return "--until", datetime.datetime.fromtimestamp(seconds, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%S.000")


def describe(cluster, topic=TOPIC):
    return martlet(cluster, "topics", "--describe", "--topic", topic).stdout


def transaction(cluster, name="t"):
    producer = confluent_kafka.Producer({
        "bootstrap.servers": cluster.bootstrap, "transactional.id": name, "transaction.timeout.ms": 600_000,
        "log_level": 0})
    producer.init_transactions(120)
    producer.begin_transaction()
    return producer


def send(producer, topic, value):
    producer.produce(topic, value)
    assert producer.flush(120) == 0


def pending_offset(cluster):
    """Returns a producer whose open transaction moves group billing from offset 10 to 90."""
    create_topic(cluster, TOPIC, config=TIERED)
    tiered.write(cluster, TOPIC, range(100))
    commit(cluster, "billing", [10])
    producer, member = transaction(cluster), consumer(cluster, "billing")
    producer.send_offsets_to_transaction([TopicPartition(TOPIC, 0, 90)], member.consumer_group_metadata(), 120)
    member.close()
    return producer


@pytest.mark.parametrize("uploaded", [0, 3])
def test_until_needs_the_tail_of_a_live_topic(node, uploaded):
    create_topic(node, TOPIC, config=TIERED)
    now = int(time.time())
    write_at(node, [now - 600] * uploaded)
    tiered.back_up(node)
    write_at(node, [now - 600] * (10 - uploaded) + [now] * 2)
    text = restore(node, "--as", "copy", *until(now - 60), code=1)
    assert "martlet remote-storage backup" in text
    assert not uploaded or "omit offsets 3 to 9 of partition 0" in text
    tiered.back_up(node)
    assert "Warning" not in restore(node, "--as", "copy", *until(now - 60))
    assert tiered.offsets(node, "copy", tiered.LATEST) == [10]


def test_a_tail_after_the_time_is_not_needed(node):
    create_topic(node, TOPIC, config=TIERED)
    now = int(time.time())
    write_at(node, [now - 600] * 3)
    tiered.back_up(node)
    write_at(node, [now])
    assert "from offset 3 on" in restore(node, "--as", "copy", *until(now - 60))
    assert tiered.offsets(node, "copy", tiered.LATEST) == [3]


def test_a_copy_names_the_tail_of_a_live_topic(node):
    create_topic(node, TOPIC, 2, config=TIERED)
    tiered.write(node, TOPIC, range(10))
    tiered.back_up(node)
    tiered.write(node, TOPIC, range(10, 20), 2)
    text = restore(node, "--as", "copy", code=1)
    assert "without offsets 10 to 19 of partition 0, offsets 0 to 9 of partition 1" in text
    tiered.check(node, "copy", range(10))


@pytest.mark.parametrize("policy", ["delete", "compact"])
def test_a_copy_after_a_backup_has_no_gap(node, policy):
    create_topic(node, TOPIC, 2, config=TIERED | {"cleanup.policy": policy})
    producer = transaction(node)
    producer.produce(TOPIC, "value", "key", partition=0)
    producer.commit_transaction(120)
    wait_for(lambda: tiered.offsets(node, TOPIC, tiered.LATEST) == [2, 0], "marker", 120, interval=0.1)
    tiered.back_up(node)
    assert "Warning" not in restore(node, "--as", "copy")


def test_keep_applies_before_any_record_has_expired(node):
    create_topic(node, TOPIC, config=TIERED | {"retention.ms": 3_600_000, "retention.bytes": 10**9})
    tiered.write(node, TOPIC, range(5))
    delete(node)
    restore(node, "--expired-records", "keep")
    assert "retention.ms=-1" in describe(node) and "retention.bytes=-1" in describe(node)


@pytest.mark.parametrize("is_deleted", [False, True])
def test_only_restored_records_decide_the_expiry(node, is_deleted):
    create_topic(node, TOPIC, config=TIERED | {"retention.ms": -1})
    now = int(time.time())
    write_at(node, [now - 7200] * 5 + [now])
    tiered.configure(node, TOPIC, {"retention.ms": 3_600_000})
    (delete if is_deleted else tiered.back_up)(node)
    assert "5 of the 5 offsets" in restore(node, "--as", "copy", *until(now - 60), code=1)
    restore(node, "--as", "copy", *until(now - 60), "--expired-records", "keep")
    assert "retention.ms=-1" in describe(node, "copy")
    tiered.check(node, "copy", range(5))


def test_the_records_of_a_topic_that_took_the_name_are_counted(node):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(5))
    delete(node)
    create_topic(node, TOPIC, 2)
    tiered.write(node, TOPIC, range(7), 2)
    text = restore(node, code=1)
    assert "It has up to 14 records" in text and "save those records first" in text


def test_an_interrupted_transaction_cannot_commit_in_the_restored_topic(node):
    create_topic(node, TOPIC, config=TIERED)
    create_topic(node, "other")
    producer, unrelated = transaction(node), transaction(node, "unrelated")
    send(producer, TOPIC, "debit")
    send(unrelated, "other", "entry")
    delete(node)
    assert "transactional ID t still has an open transaction" in restore(node, "--dry-run")
    assert "transactional ID t still has an open transaction" in restore(node)
    with pytest.raises(confluent_kafka.KafkaException, match="(?i)fenced|epoch"):
        producer.produce(TOPIC, "credit")
        producer.commit_transaction(120)
    unrelated.commit_transaction(120)


def test_a_transaction_that_commits_after_the_deletion_is_no_plain_success(node):
    create_topic(node, TOPIC, config=TIERED)
    producer = transaction(node)
    send(producer, TOPIC, "debit")
    delete(node)
    producer.commit_transaction(120)
    text = restore(node)
    assert "is open at the end" in text and PLAIN_SUCCESS not in text


def test_offsets_in_an_open_transaction_are_named(node):
    producer = pending_offset(node)
    delete(node)
    producer.commit_transaction(120)
    text = restore(node)
    assert "offset 90 of group billing in partition 0" in text and PLAIN_SUCCESS not in text
    assert committed(node, "billing")[0][0] == 10


def test_a_deletion_waits_for_offsets_in_an_open_transaction(node, tmp_path):
    producer = pending_offset(node)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        start = time.monotonic()
        deletion = pool.submit(delete, node)
        wait_for(lambda: list(tmp_path.glob("store/martlet/partitions/*/deletion/*")), "report", 120, interval=0.02)
        producer.commit_transaction(120)
        is_in_time = time.monotonic() - start < 2.5
        deletion.result()
    text = restore(node)
    if not is_in_time and "offset 90 of group billing" in text:
        pytest.skip("the machine is too busy to commit within the wait of the deletion")
    assert "Warning" not in text and committed(node, "billing")[0][0] == 90


def test_the_offsets_are_printed_before_the_topic_exists(node):
    create_topic(node, TOPIC, 2, config=TIERED)
    tiered.write(node, TOPIC, range(50), 2)
    for number in range(11):
        commit(node, f"g{number}", [number, 40])
    delete(node)
    lines = {f"Offsets of group g{number}: {TOPIC}-0={number}, {TOPIC}-1=40" for number in range(11)}
    assert lines <= set(restore(node, "--dry-run").splitlines())
    command = [BINARY, "remote-storage", "restore-topic", "--bootstrap-server", node.bootstrap, "--topic", TOPIC]
    with subprocess.Popen(command + node.command()[2:], stdout=subprocess.PIPE, text=True) as process:
        try:
            wait_for(lambda: TOPIC in martlet(node, "topics", "--list").stdout.split(), "topic", 120)
        finally:
            process.kill()
        assert lines <= set(process.stdout.read().splitlines())


def test_a_period_of_zero_spares_an_earlier_deletion(node):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    delete(node)
    martlet(node, "configs", "--alter", "--entity-type", "brokers", "--entity-default",
            "--add-config", "martlet.remote.deleted.topic.retention.ms=0")
    assert PLAIN_SUCCESS in restore(node)
    tiered.check(node, TOPIC, range(50))


def test_namesakes_are_dated_and_ordered_by_their_deletion(node):
    deletions = []
    for number in range(4):
        create_topic(node, TOPIC, config=TIERED)
        write_at(node, [int(time.time()) - 600 * number])
        topic_id, start = re.search(r"TopicId: (\S+)", describe(node))[1], time.time()
        delete(node)
        deletions.append((topic_id, start, time.time()))
    listed = re.findall(r"(\S+) \(deleted, [^,]+, deletion at (\S+)\)", restore(node, code=1))
    for (topic_id, start, end), (listed_id, text) in zip(deletions, listed, strict=True):
        assert listed_id == topic_id and start <= datetime.datetime.fromisoformat(text).timestamp() <= end
    topic_id, text = listed[0]
    assert f"Its deletion was at {text}" in restore(node, f"--topic-id={topic_id}", "--dry-run")


def test_a_restored_topic_cannot_be_untiered(node):
    assert "remote.storage.enable=false is not possible" in restore(
        node, "--topic-config", "remote.storage.enable=false", code=1)


def await_grace_period(node):
    """The command waits until the store has recorded the deletion."""
    restore(node, "--dry-run")


def test_offsets_from_before_a_restore_of_the_cluster_are_no_plain_success(node):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    commit(node, "billing", [10])
    tiered.back_up(node)
    commit(node, "billing", [50])
    delete(node)
    await_grace_period(node)
    node.kill()
    shutil.rmtree(node.folder / "data")
    remote_storage(node, "restore")
    node.start(120)
    assert "Warning" not in restore(node, "--dry-run", "--skip-offsets")
    text = restore(node)
    assert "the cluster was restored or rolled back after the deletion" in text and PLAIN_SUCCESS not in text


def test_verify_checks_a_topic_in_its_grace_period(node, tmp_path):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    delete(node)
    await_grace_period(node)
    assert "Checked 1 segment" in remote_storage(node, "verify", "--deep", "--topic", TOPIC)
    [segment] = (tmp_path / "store").glob(f"{TOPIC}-*/**/*.log")
    damaged = bytearray(segment.read_bytes())
    damaged[-1] ^= 1
    segment.write_bytes(damaged)
    assert "corrupt" in remote_storage(node, "verify", "--deep", "--topic", TOPIC, code=1)
    segment.unlink()
    assert "missing" in remote_storage(node, "verify", "--topic", TOPIC, code=1)
    assert "earlier time" not in restore(node, code=1)


def test_uploaded_records_without_a_catalog_are_not_called_lost(node, tmp_path):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    tiered.back_up(node)
    partitions = tmp_path / "store/martlet/partitions"
    earlier = {path: path.read_bytes() for path in partitions.rglob("*") if path.is_file()}
    tiered.write(node, TOPIC, range(50, 100))
    delete(node)
    await_grace_period(node)
    for path in partitions.rglob("*"):
        if path.is_file() and path.parent.name != "deletion":
            path.unlink()
    for path, content in earlier.items():
        path.write_bytes(content)
    text = restore(node, code=1)
    assert "without offsets 50 to 99 of partition 0, because the store is incomplete" in text and "lost" not in text


def test_offsets_beyond_the_size_of_one_report_are_restored(new_server, settings):
    node = new_server(**settings | {"offsets.topic.num.partitions": 10})
    node.start(120)
    partitions, groups, metadata = 100, [f"g{number}" for number in range(45)], "m" * 4000
    create_topic(node, TOPIC, partitions, config=TIERED)
    for group in groups:
        client = consumer(node, group)
        offsets = [TopicPartition(TOPIC, one, 0, metadata) for one in range(partitions)]
        client.commit(offsets=offsets, asynchronous=False)
        client.close()
    delete(node)
    assert PLAIN_SUCCESS in restore(node)
    for group in groups:
        assert committed(node, group, partitions) == [(0, metadata)] * partitions


def test_turning_tiering_off_ends_a_waiting_deletion(node, tmp_path):
    create_topic(node, TOPIC, config=TIERED)
    tiered.write(node, TOPIC, range(50))
    (tmp_path / "store").rename(tmp_path / "away")
    (tmp_path / "store").write_text("not a directory")
    admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
    assert admin.delete_topics([TOPIC], operation_timeout=1)[TOPIC].exception(120)
    tiered.configure(node, TOPIC, {"remote.storage.enable": "false", "remote.log.delete.on.disable": "true"})
    await_deletion(node)
