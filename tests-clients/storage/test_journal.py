"""The journal of a log directory restores the acknowledged records that the segments lack after a kill or a power loss.

`PYTHONPATH=../support python test_journal.py FILE` archives such a directory with the binary that MARTLET names.
Add an archive when the journal's format changes, and never replace a released one.
"""

import os
import pathlib
import re
import shutil
import struct
import subprocess
import sys
import tempfile

import confluent_kafka
import pytest
from confluent_kafka import TopicPartition

import prometheus
import readers
import wire
from cluster import KAFKA_HOME, Apache, Martlet
from file_damage import log_bytes
from martlet_server import BINARY, Server, free_port, wait_for
from share_queues import create_topic, martlet

ARCHIVES = sorted((pathlib.Path(__file__).parents[1] / "golden").glob("journal-*.tar.xz"))
SETTINGS = {
    "offsets.topic.num.partitions": 1, "transaction.state.log.num.partitions": 1, "log.retention.ms": -1,
    "offsets.retention.minutes": 2**31 - 1}
CLIENT = {"log_level": 0, "retry.backoff.ms": 10}
PARTITIONS = 12
# A log's first append is synced in its segment, and the second creates the journal.
WARM_UP, ROUNDS = 2, 6


def journal(node):
    return node.folder / "data/martlet.journal"


def marker(node):
    return node.folder / "data/start-martlet-once-to-replay-its-journal"


def marks(directory):
    return list(directory.glob("*/09223372036854775807.txnindex.cleaned"))


def value(partition, offset):
    return b"record %d of partition %d" % (offset, partition)


def produce(node, offsets):
    """Sends one request for each offset, with a record for every partition, so that they share a sync."""
    with wire.connect(node.port) as connection:
        for offset in offsets:
            body = struct.pack(">hhiih6si", -1, -1, 30_000, 1, 6, b"events", PARTITIONS)
            for partition in range(PARTITIONS):
                batch = wire.record_batch([value(partition, offset)])
                body += struct.pack(">ii", partition, len(batch)) + batch
            connection.sendall(wire.request(0, 7, 1, body))
            results = struct.iter_unpack(">ihq16x", wire.read_frame(connection)[20:-4])
            assert sorted(results) == [(partition, 0, offset) for partition in range(PARTITIONS)]


def is_in_segments(node, offset):
    return all(value(partition, offset) in log_bytes(node, "events", partition) for partition in range(PARTITIONS))


def read(node, topic, partitions=1, isolation="read_committed"):
    settings = CLIENT | {"check.crcs": True, "fetch.wait.max.ms": 10, "isolation.level": isolation}
    seen = readers.with_confluent(node.bootstrap, topic, partitions, **settings)
    return [(one.partition, one.offset, one.value) for one in seen]


def events(count):
    return [(partition, offset, value(partition, offset)) for partition in range(PARTITIONS) for offset in range(count)]


def check_events(node, count=ROUNDS):
    assert read(node, "events", PARTITIONS) == events(count)


def fill(node, config=None):
    """Fills a new topic. Returns the sizes of the non-empty segments before the appends that use the journal."""
    create_topic(node, "events", PARTITIONS, config=config)
    produce(node, range(WARM_UP))
    wait_for(lambda: is_in_segments(node, WARM_UP - 1), "the write of the segments")
    segments = (node.folder / "data").glob("*/*.log")
    sizes = {path: path.stat().st_size for path in segments if path.parent.name != "__cluster_metadata-0"}
    produce(node, range(WARM_UP, ROUNDS))
    return {path: size for path, size in sizes.items() if size > 0}


def lose_power(node, sizes):
    node.kill()
    for path, size in sizes.items():
        os.truncate(path, size)


def kill_before_the_segments_are_written(node):
    """Returns the number of acknowledged rounds. A slow machine needs several attempts."""
    count = ROUNDS
    for _ in range(20):
        produce(node, range(count, count + 3))
        node.kill()
        count += 3
        if not is_in_segments(node, count - 1):
            return count
        node.start()
    raise AssertionError("the segments always had all records")


def start_failure(node):
    node.spawn()
    assert node.process.wait(60) != 0
    return node.tail()


def member(node):
    return confluent_kafka.Consumer(CLIENT | {"bootstrap.servers": node.bootstrap, "group.id": "billing"})


def write_and_lose_power(node):
    """Leaves records, a group's offsets and two transactions only in the journal."""
    node.start()
    create_topic(node, "payments")
    consumer = member(node)
    producer = confluent_kafka.Producer(CLIENT | {"bootstrap.servers": node.bootstrap, "transactional.id": "payer"})
    producer.list_topics("payments", 30)
    producer.init_transactions(30)

    def pay(payment, position, end):
        producer.begin_transaction()
        producer.produce("payments", payment, partition=0)
        assert producer.flush(30) == 0
        offsets = [TopicPartition("payments", 0, position)]
        producer.send_offsets_to_transaction(offsets, consumer.consumer_group_metadata(), 30)
        end(30)

    pay(b"first", 1, producer.commit_transaction)
    sizes = fill(node)
    pay(b"aborted", 2, producer.abort_transaction)
    pay(b"committed", 3, producer.commit_transaction)
    consumer.commit(offsets=[TopicPartition("events", 0, 5)], asynchronous=False)
    wait_for(lambda: len(read(node, "payments")) == 2, "commit marker")
    consumer.close()
    assert len(sizes) == PARTITIONS + 3
    lose_power(node, sizes)


def start_and_check_everything(node):
    node.start()
    check_events(node)
    assert read(node, "payments") == [(0, 0, b"first"), (0, 4, b"committed")]
    assert (0, 2, b"aborted") in read(node, "payments", isolation="read_uncommitted")
    consumer = member(node)
    positions = consumer.committed([TopicPartition("events", 0), TopicPartition("payments", 0)], 30)
    consumer.close()
    assert [one.offset for one in positions] == [5, 3]
    produce(node, [ROUNDS])
    node.stop()
    assert f"of {PARTITIONS + 3} partitions from the journal" in node.output.read_text()
    assert not [*node.folder.glob("data/*/set-aside-*"), *node.folder.glob("data/*journal*")]


def test_records_offsets_and_transactions_survive_a_power_loss(new_server):
    node = new_server(**SETTINGS)
    write_and_lose_power(node)
    start_and_check_everything(node)


def test_stored_journals_are_replayed(new_server):
    assert ARCHIVES
    for archive in ARCHIVES:
        node = new_server(archive.name, **SETTINGS)
        subprocess.run(["tar", "xJf", archive, "-C", node.folder], check=True)
        start_and_check_everything(node)


def test_a_clean_stop_leaves_no_journal(new_server):
    node = new_server(**SETTINGS)
    node.start()
    fill(node)
    assert journal(node).exists() and marker(node).is_dir()
    node.stop()
    assert not journal(node).exists() and not marker(node).exists() and not marks(node.folder / "data")
    node.start()
    check_events(node)


def test_records_that_only_the_journal_has_survive_a_kill(new_server):
    node = new_server(**SETTINGS)
    node.start()
    fill(node)
    count = kill_before_the_segments_are_written(node)
    node.start()
    check_events(node, count)


def test_without_a_buffer_the_segments_have_every_acknowledged_record(new_server):
    node = new_server(martlet_journal_buffer_bytes=0, **SETTINGS)
    node.start()
    fill(node)
    node.kill()
    assert journal(node).exists() and not marker(node).exists()
    journal(node).unlink()
    node.start()
    check_events(node)


def test_a_journal_on_another_device_is_required_and_replayed(new_server, tmp_path):
    device, unmounted = tmp_path / "fast", tmp_path / "unmounted"
    node = new_server(martlet_journal_dirs=device, **SETTINGS)
    assert f"martlet.journal.dirs has {device}, which is not a writable directory" in start_failure(node)
    device.mkdir()
    node.start()
    fill(node)
    count = kill_before_the_segments_are_written(node)
    (file,) = device.iterdir()
    assert value(0, count - 1) in file.read_bytes() and journal(node).stat().st_size < 4096
    device.rename(unmounted)
    device.mkdir()
    assert f"{file} is missing" in start_failure(node)
    unmounted.rename(device)
    # The log directory names its journal, whatever the configuration is now.
    del node.overrides["martlet.journal.dirs"]
    node.start()
    check_events(node, count)
    assert not file.exists()


def test_a_lost_journal_is_accepted_only_by_an_empty_file(new_server):
    node = new_server(**SETTINGS)
    node.start()
    lose_power(node, fill(node))
    journal(node).unlink()
    assert "put an empty file in its place" in start_failure(node)
    journal(node).touch()
    node.start()
    check_events(node, WARM_UP)
    assert re.search(" error .*martlet.journal.damaged-1", node.output.read_text())


def test_a_copy_replays_its_own_journal_and_never_the_originals(new_server, tmp_path):
    device = tmp_path / "fast"
    device.mkdir()
    node = new_server(martlet_journal_dirs=device, **SETTINGS)
    node.start()
    fill(node)
    count = kill_before_the_segments_are_written(node)
    copy = new_server("copy", martlet_journal_dirs=device, **SETTINGS)
    shutil.copytree(node.folder / "data", copy.folder / "data")
    assert f"is the journal of {node.folder / 'data'}" in start_failure(copy)
    copy.overrides["martlet.journal.dirs"] = str(shutil.copytree(device, tmp_path / "copied"))
    for each in (copy, node):
        each.start()
        check_events(each, count)


@pytest.mark.parametrize(("places", "error"), [
    ("{0},{0}", "has 2 directories, but log.dirs has 1"), ("{0}/data/fast", "is inside the log directory")])
def test_unusable_journal_directories_are_rejected(new_server, places, error):
    node = new_server(**SETTINGS)
    node.overrides["martlet.journal.dirs"] = places.format(node.folder)
    assert error in start_failure(node)


@pytest.mark.parametrize("accepts_loss", [False, True])
def test_a_log_that_was_moved_away_from_its_journal_is_rejected(new_server, tmp_path, accepts_loss):
    node = new_server(metadata_log_dir=tmp_path / "meta", **SETTINGS)
    old, new = node.folder / "data", tmp_path / "new"
    node.start()
    lose_power(node, fill(node))
    new.mkdir()
    logs = [path.rename(new / path.name) for path in list(old.glob("events-*"))]
    node.overrides["log.dirs"] = str(new)
    assert f"{new}/events-0 and of {PARTITIONS - 1} more are in the journal of {old}" in start_failure(node)
    if accepts_loss:
        for path in [journal(node), *marks(new)]:
            path.unlink()
    else:
        for path in logs:
            path.rename(old / path.name)
        node.overrides["log.dirs"] = f"{old},{new}"
    node.start()
    check_events(node, WARM_UP if accepts_loss else ROUNDS)


def test_logs_that_were_copied_without_their_journal_stay_offline(new_server):
    node = new_server(**SETTINGS)
    node.start()
    fill(node)
    count = kill_before_the_segments_are_written(node)
    copy = new_server("copy", **SETTINGS)
    shutil.copytree(node.folder / "data", copy.folder / "data", ignore=shutil.ignore_patterns("*journal*"))
    copy.start()
    wait_for(lambda: "without the journal" in copy.output.read_text(), "report")
    status = subprocess.run(
        [BINARY, "scrub", "status", "--bootstrap-server", copy.bootstrap], capture_output=True, text=True, check=False)
    assert status.returncode == 1 and "events-0" in status.stdout
    assert len(marks(copy.folder / "data")) == PARTITIONS
    copy.stop()
    node.start()
    node.stop()
    for log in node.folder.glob("data/events-*"):
        shutil.rmtree(copy.folder / "data" / log.name)
        shutil.copytree(log, copy.folder / "data" / log.name)
    copy.start()
    check_events(copy, count)


def test_replicas_that_all_lack_their_journal_do_not_start_empty(new_cluster):
    cluster = new_cluster(3)
    cluster.start()
    assignment = ",".join(["1:2:3"] * PARTITIONS)
    martlet(cluster, "topics", "--create", "--topic", "events", "--replica-assignment", assignment)
    cluster.healed()
    produce(cluster.node(1), range(ROUNDS))
    for node in cluster.nodes:
        node.pause()
    for node in cluster.nodes:
        node.kill()
        assert len(marks(node.folder / "data")) == PARTITIONS
        shutil.copytree(node.folder / "data", node.folder / "original")
        journal(node).unlink()
        shutil.rmtree(marker(node))
    for node in cluster.nodes:
        node.spawn_again()
    wait_for(lambda: all("without the journal" in node.output.read_text() for node in cluster.nodes), "reports")
    wait_for(lambda: any("reuses no offset" in node.output.read_text() for node in cluster.nodes), "withheld log")
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        assert "unclean leader election" not in node.output.read_text()
        shutil.rmtree(node.folder / "data")
        (node.folder / "original").rename(node.folder / "data")
        node.spawn_again()
    cluster.healed()
    check_events(cluster)


def test_the_journal_of_an_earlier_crash_is_rejected(new_server):
    node = new_server(**SETTINGS)
    node.start()
    fill(node)
    node.kill()
    earlier = journal(node).read_bytes()
    node.start()
    produce(node, range(ROUNDS, 2 * ROUNDS))
    node.kill()
    latest = journal(node).read_bytes()
    journal(node).write_bytes(earlier)
    assert "is another journal" in start_failure(node)
    journal(node).write_bytes(latest)
    node.start()
    check_events(node, 2 * ROUNDS)


def test_a_stop_keeps_a_journal_that_was_copied_in(new_server):
    node = new_server(**SETTINGS)
    node.start()
    lose_power(node, fill(node))
    away = journal(node).rename(node.folder / "away")
    shutil.rmtree(marker(node))
    for path in marks(node.folder / "data"):
        path.unlink()
    node.start()
    check_events(node, WARM_UP)
    away.rename(journal(node))
    node.process.terminate()
    node.process.wait(60)
    assert "restart the node to replay it" in node.output.read_text()
    node.start()
    check_events(node)


def test_a_size_of_zero_replays_the_last_journal_and_creates_none(new_server):
    node = new_server(**SETTINGS)
    node.start()
    lose_power(node, fill(node))
    node.overrides["martlet.journal.max.bytes"] = "0"
    node.start()
    check_events(node)
    produce(node, range(ROUNDS, 2 * ROUNDS))
    assert not journal(node).exists()


def test_flush_messages_of_one_survives_a_power_loss(new_server):
    node = new_server(**SETTINGS)
    node.start()
    lose_power(node, fill(node, {"flush.messages": "1"}))
    node.start()
    check_events(node)


def test_a_damaged_journal_is_logged_counted_and_kept(new_server):
    port = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{port}", **SETTINGS)
    node.start()
    lose_power(node, fill(node))
    lost = value(0, ROUNDS - 2)
    damaged = journal(node).read_bytes().replace(lost, lost.upper())
    journal(node).write_bytes(damaged)
    node.start()
    check_events(node, ROUNDS - 2)
    errors = 1 + node.output.read_text().count("checkpointed high watermark")
    assert f"\nmartlet_log_damage_errors_total {errors}\n" in prometheus.get(port, "/metrics")[2]
    node.stop()
    kept = node.folder / "data/martlet.journal.damaged-1"
    assert re.search(f" error .*damaged.*{re.escape(str(kept))}", node.output.read_text())
    assert kept.read_bytes() == damaged
    for partition in range(PARTITIONS):
        (later,) = node.folder.glob(f"data/events-{partition}/set-aside-*/*.log")
        assert value(partition, ROUNDS - 1) in later.read_bytes()


def test_a_missing_sole_replica_is_counted_as_damage(new_server):
    port = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{port}", **SETTINGS)
    node.start()
    fill(node)
    node.stop()
    shutil.rmtree(node.folder / "data/events-1")
    node.start()
    assert "\nmartlet_log_damage_errors_total 1\n" in prometheus.get(port, "/metrics")[2]


def test_a_damaged_journal_is_reported_after_every_restart(new_server):
    port = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{port}", **SETTINGS)

    def run(*arguments):
        result = subprocess.run(
            [BINARY, *arguments, "--bootstrap-server", node.bootstrap], capture_output=True, text=True, check=False)
        return result.returncode, result.stdout

    node.start()
    lose_power(node, fill(node))
    journal(node).write_bytes(b"")
    for _ in range(2):
        node.start()
        code, text = run("doctor", "--seconds", "1")
        assert code == 1 and "[journal-damaged]" in text and "events-0" in text
        code, text = run("scrub", "status")
        assert code == 1 and "may lack acknowledged records" in text and "No damage is known" not in text
        metrics = prometheus.get(port, "/metrics")[2]
        assert re.search(r"^martlet_log_directory_damaged_journals\{.*\} 1$", metrics, re.MULTILINE)
        node.stop()
    (node.folder / "data/martlet.journal.damaged-1").unlink()
    node.start()
    assert "[journal-damaged]" not in run("doctor", "--seconds", "1")[1] and run("scrub", "status")[0] == 0


@pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")
@pytest.mark.parametrize("end", [Server.stop, Server.kill])
def test_apache_kafka_continues_the_logs_and_martlet_returns(new_cluster, end):
    buffer = {"martlet_journal_buffer_bytes": 0} if end is Server.kill else {}
    cluster = new_cluster(1, default_replication_factor=1, min_insync_replicas=1, **buffer)
    cluster.start()
    node = cluster.node(1)
    fill(node)
    end(node)
    for software, count in [(Apache(), ROUNDS), (Martlet(), ROUNDS + 1)]:
        assert journal(node).exists() == (end is Server.kill)
        node.software = software
        node.start(240)
        check_events(node, count)
        produce(node, [count])
        node.stop(120)
    assert not [*node.folder.glob("data/*/set-aside-*"), *node.folder.glob("data/*journal*")]


@pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")
def test_apache_kafka_does_not_open_logs_that_need_the_journal(new_cluster):
    cluster = new_cluster(1, default_replication_factor=1, min_insync_replicas=1)
    cluster.start()
    node = cluster.node(1)
    fill(node)
    count = kill_before_the_segments_are_written(node)
    node.software = Apache()
    node.spawn()
    assert node.process.wait(240) != 0
    assert marker(node).name in node.output.read_text()
    for software in (Martlet(), Apache()):
        node.software = software
        node.start(240)
        check_events(node, count)
        node.stop(120)


def write_archive(folder, archive):
    node = Server(folder, **SETTINGS)
    try:
        write_and_lose_power(node)
    finally:
        node.kill()
    owner = ["--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(["tar", "cJf", archive, "--sort=name", *owner, "-C", folder, "data"], check=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        write_archive(scratch, pathlib.Path(sys.argv[1]).resolve())
