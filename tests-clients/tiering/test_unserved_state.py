"""Directories of Apache Kafka with state that Martlet does not serve: tiered topics without their store."""

import hashlib
import pathlib
import shutil
import subprocess

import pytest

# Written by Apache Kafka 4.4: offsets 0 to 15 of the topic `h` are only in remote storage.
TIERED = pathlib.Path(__file__).parents[1] / "golden/tiered-directory.tar.gz"


def fingerprint(root):
    """Every path with its modification time and, for a file, its hash."""
    return {
        path: (path.stat().st_mtime_ns, path.is_file() and hashlib.sha256(path.read_bytes()).digest())
        for path in root.glob("**/*")}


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
    server = new_server(log_dirs=f"{root}/data,{root}/new", remote_log_storage_system_enable="true",
                        remote_log_storage_manager_class_name="com.example.UnknownStore")
    server.spawn()
    assert server.process.wait(60) == 1
    assert "h-0 may have segments in remote storage" in server.tail()
    assert fingerprint(root) == before
