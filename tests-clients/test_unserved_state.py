"""Directories of Apache Kafka with state that Martlet does not serve: tiered topics, share groups."""

import hashlib
import pathlib
import shutil
import subprocess

import confluent_kafka
import pytest
from test_golden import GOLDEN

# Written by Apache Kafka 4.4: offsets 0 to 15 of the topic `h` are only in remote storage.
TIERED = pathlib.Path(__file__).parent / "golden/tiered-directory.tar.gz"


def fingerprint(root, pattern="**/*"):
    """Every path with its modification time and, for a file, its hash."""
    return {
        path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest())
        for path in root.glob(pattern)}


@pytest.mark.parametrize("missing", [
    [],
    ["__cluster_metadata-0", "remote-log-index-cache", "__remote_log_metadata-0"],
    [".kafka_cleanshutdown", "log-start-offset-checkpoint", "remote-log-index-cache",
     "__remote_log_metadata-0"],
], ids=["whole", "only-checkpoint", "only-metadata-log"])
def test_rejects_tiered_directory_without_changing_a_file(missing, new_server, tmp_path):
    root = tmp_path / "kafka"
    root.mkdir()
    subprocess.run(["tar", "xzf", TIERED, "-C", root], check=True)
    for name in missing:
        path = root / "data" / name
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    before = fingerprint(root)
    server = new_server(log_dirs=f"{root}/data,{root}/new", remote_log_storage_system_enable="true")
    server.spawn()
    assert server.process.wait(60) == 1
    assert "h-0 may have segments in remote storage" in server.tail()
    assert fingerprint(root) == before


@pytest.mark.skipif(not GOLDEN.exists(), reason=f"{GOLDEN} with files of a real Kafka is not there")
def test_preserves_share_groups(new_server, tmp_path):
    subprocess.run(["tar", "xSzf", GOLDEN / "share.tar.gz", "-C", tmp_path], check=True)
    root = tmp_path / "share"

    def segments():
        return fingerprint(root, "__share_group_state-*/*.log") | fingerprint(
            root, "__consumer_offsets-*/*.log")

    before = segments()
    assert len(before) >= 6
    server = new_server(
        log_dirs=root, log_retention_ms=1, log_retention_check_interval_ms=50,
        log_cleaner_enable="false")
    server.start()
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": server.bootstrap, "group.id": "workers", "enable.auto.commit": False})
    with pytest.raises(confluent_kafka.KafkaException, match="GROUP_ID_NOT_FOUND"):
        consumer.commit(offsets=[confluent_kafka.TopicPartition("jobs", 0, 1)], asynchronous=False)
    consumer.close()
    server.stop()
    assert segments() == before
