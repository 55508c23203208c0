"""A remote store that an earlier version wrote is restored to its recovery point.

`PYTHONPATH=../support python test_golden_points.py FILE` writes such an archive with the binary that MARTLET names.
Add an archive when the format of the points changes, and never replace one.
"""

import pathlib
import subprocess
import sys
import tempfile

import confluent_kafka
import pytest

import tiered
from martlet_server import Server, wait_for
from share_queues import create_topic
from test_golden_store import KEPT, KEYS, TOPICS, committed, event, price, produce, read, settings
from test_restore import await_upload, commit, remote_storage, succeed

ARCHIVES = sorted((pathlib.Path(__file__).parents[1] / "golden").glob("recovery-points-*.tar.xz"))
# The number of events and prices, and the group's offset: at the two points, and at the last upload.
OLDER, NEWER, UPLOADED = 4, 8, 16
# A transaction that is open at both points, and committed afterwards.
PAYMENT = (0, None, b"payment")


def ends(output):
    """Returns the END of each topic in the output of a restore."""
    rows = [line.split() for line in output.splitlines()]
    return {row[0]: int(row[3]) for row in rows if row and row[0] in TOPICS}


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.name)
def test_is_restored_to_its_point(new_server, tmp_path, archive):
    subprocess.run(["tar", "xJf", archive, "-C", tmp_path], check=True)
    node = new_server(**settings(tmp_path, ""))
    succeed(node, "verify", "--deep")
    exact = succeed(node, "restore", "--dry-run", "--until", "point")
    assert ends(exact) == {"events": NEWER, "payments": 1, "prices": NEWER}
    output = succeed(node, "restore")
    assert ends(output) == {"events": UPLOADED, "payments": 1, "prices": NEWER} and "Warning" not in output
    node.start(60)
    assert read(node, "events") == [event(number) for number in range(UPLOADED)]
    # The cleaner has removed these records from the newest catalog.
    assert read(node, "prices")[-KEYS:] == [price(number) for number in range(NEWER - KEYS, NEWER)]
    assert read(node, "payments") == [] and read(node, "payments", "read_uncommitted") == [PAYMENT]
    assert wait_for(lambda: committed(node), "committed offset", 120, interval=0.05) == NEWER
    node.stop()


def write_archive(folder, archive):
    """Writes a store with two recovery points, and with later uploads of every topic."""
    node = Server(folder / "node", **settings(folder, ""), martlet_remote_recovery_point_interval_ms=0)
    client = {"bootstrap.servers": node.bootstrap, "enable.idempotence": True, "linger.ms": 0, "log_level": 0}
    try:
        node.start(60)
        for topic, config in (TOPICS | {"events": KEPT}).items():
            create_topic(node, topic, config=config)
        producer = confluent_kafka.Producer(client)
        payer = confluent_kafka.Producer(client | {"transactional.id": "payer", "transaction.timeout.ms": 900_000})
        payer.init_transactions(120)
        payer.begin_transaction()
        produce(payer, "payments", [PAYMENT])
        for start, end in (0, OLDER), (OLDER, NEWER), (NEWER, UPLOADED):
            produce(producer, "events", [event(number) for number in range(start, end)])
            produce(producer, "prices", [price(number) for number in range(start, end)])
            commit(node, [confluent_kafka.TopicPartition("events", 0, end)])
            if end != UPLOADED:
                tiered.back_up(node)
        payer.commit_transaction(120)
        tiered.await_offsets(node, "payments", tiered.LATEST, 2)
        await_upload(node, "events")
        await_upload(node, "payments")
        wait_for(lambda: read(node, "prices")[0][0] >= NEWER, "compaction", 120)
        wait_for(lambda: is_complete(node), "upload of the cleaned log", 120, interval=0.5)
        node.stop()
    finally:
        node.kill()
    owner = ["--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(["tar", "cJf", archive, "--sort=name", *owner, "-C", folder, "store"], check=True)


def is_complete(node):
    """Returns whether the store has the last uploads, and no orphans."""
    uploaded = ends(succeed(node, "restore", "--dry-run", "--until", "uploaded"))
    return uploaded["prices"] == UPLOADED and remote_storage(node, "verify").returncode == 0


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        write_archive(pathlib.Path(scratch), pathlib.Path(sys.argv[1]).resolve())
