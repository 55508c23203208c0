"""`martlet remote-storage backup` against a running node."""

import json
import subprocess

import tiered
from martlet_server import BINARY, matching
from share_queues import create_topic


def back_up(node, *arguments):
    command = [BINARY, "remote-storage", "backup", "--bootstrap-server", node.bootstrap, *arguments]
    return subprocess.run(command, capture_output=True, text=True, timeout=300, check=False)


def test_backup_succeeds_only_once_a_point_covers_all_records(new_server, tmp_path):
    store = tmp_path / "store"
    node = new_server(**tiered.in_directory(store))
    node.start(60)
    create_topic(node, "events", 2, config={"remote.storage.enable": "true"})
    tiered.write(node, "events", range(10), 2)
    done = back_up(node, "--timeout-ms", "0")
    assert done.returncode == 1 and "no progress for 0 ms" in done.stderr, done.stdout + done.stderr
    tiered.write(node, "events", range(10, 15), 2)
    done = back_up(node)
    assert done.returncode == 0 and "Backed up" in done.stdout, done.stdout + done.stderr
    assert tiered.offsets(node, "events", tiered.LATEST_TIERED) == [14, 14]
    point = json.loads(max(matching(store, "martlet/cluster/points/*/*[0-9]")).read_text())
    assert [entry[:2] for entry in point["ends"][0]["partitions"]] == [[0, 15], [0, 15]]
