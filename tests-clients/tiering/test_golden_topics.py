"""A node and its store open with a retained topic, a restored topic and an unfinished resume of an earlier version.

`PYTHONPATH=../support python test_golden_topics.py FILE` writes such an archive with the binary that MARTLET names.
Add an archive when one of these formats changes, and never replace one.
"""

import pathlib
import subprocess
import sys
import tempfile

import confluent_kafka
import pytest

import tiered
from martlet_server import BINARY, Server, wait_for
from share_queues import create_topic, martlet
from test_golden_store import KEPT, produce, read
from test_restore import succeed

ARCHIVES = sorted((pathlib.Path(__file__).parents[1] / "golden").glob("retained-topics-*.tar.xz"))
RECORDS = [(number, b"key %d" % number, b"value %d" % number) for number in range(6)]
SMALL = KEPT | {"internal.segment.bytes": "100"}
# All three are deleted. `orders` is then restored, and the download of `prices` stops at its third segment.
TOPICS = {"clicks": SMALL, "orders": SMALL, "prices": SMALL | {"cleanup.policy": "compact"}}


def settings(folder):
    return tiered.in_directory(folder / "store") | {
        "martlet.remote.deleted.topic.retention.ms": 10**12, "martlet.remote.recovery.point.interval.ms": 0,
        "auto.create.topics.enable": "false"}


def restore_options(node, topic):
    return "restore-topic", "--bootstrap-server", node.bootstrap, "--topic", topic


@pytest.mark.parametrize("archive", ARCHIVES, ids=lambda path: path.name)
def test_all_topics_are_readable(new_server, tmp_path, archive):
    subprocess.run(["tar", "xJf", archive, "-C", tmp_path], check=True)
    node = new_server("node", **settings(tmp_path))
    (marker,) = node.folder.glob("data/prices-0/remote-resume")
    assert marker.read_text().isdigit() and list(tmp_path.glob("store/martlet/cluster/points/*/*.pins"))
    node.start(60)
    tiered.await_offsets(node, "prices", tiered.LATEST, len(RECORDS))
    assert "stay where they are" in succeed(node, *restore_options(node, "clicks"))
    for topic in TOPICS:
        assert read(node, topic) == RECORDS, topic
    wait_for(lambda: not marker.exists(), "removal of the marker", 60)
    tiered.back_up(node)
    node.stop()


def interrupt_restore(node, store):
    """Kills the node while it has downloaded only a part of `prices`."""
    segment = sorted(store.glob("prices-*/*/*.log"))[2]
    intact = segment.read_bytes()
    segment.write_bytes(bytes(len(intact)))
    with subprocess.Popen([BINARY, "remote-storage", *restore_options(node, "prices"), *node.command()[2:]]) as command:
        try:
            wait_for(lambda: "until its empty leader can resume" in node.tail(1000), "download", 120)
        finally:
            command.kill()
    node.kill()
    segment.write_bytes(intact)


def write_archive(folder, archive):
    node = Server(folder / "node", **settings(folder))
    try:
        node.start(60)
        producer = confluent_kafka.Producer({"bootstrap.servers": node.bootstrap, "linger.ms": 0, "log_level": 0})
        for topic, config in TOPICS.items():
            create_topic(node, topic, config=config)
            produce(producer, topic, RECORDS)
        tiered.back_up(node)
        for topic in TOPICS:
            martlet(node, "topics", "--delete", "--topic", topic)
        succeed(node, *restore_options(node, "orders"))
        tiered.back_up(node)
        interrupt_restore(node, folder / "store")
    finally:
        node.kill()
    options = ["--sort=name", "--sparse", "--owner=0", "--group=0", "--numeric-owner"]
    subprocess.run(["tar", "cJf", archive, *options, "-C", folder, "store", "node/data"], check=True)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        write_archive(pathlib.Path(scratch), pathlib.Path(sys.argv[1]).resolve())
