"""Topics of very many partitions come and go while the quorum and the brokers' sessions hold.

PARTITIONS=5000 python -m pytest -s -m timing tests-clients/replication/test_many_partitions.py
"""

import os
import threading
import time

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from martlet_server import matching, wait_for

PARTITIONS = int(os.environ.get("PARTITIONS", "500"))
# For machines that are busy with other things.
PATIENCE = float(os.environ.get("PATIENCE", "1"))


class Watch(threading.Thread):
    """Asks a node's controller thread again and again; knows the longest that it took to answer."""

    def __init__(self, node):
        super().__init__()
        self.node, self.worst, self.ending = node, 0.0, threading.Event()

    def run(self):
        while not self.ending.wait(0.01):
            begun = time.monotonic()
            wire.controller(self.node.controller_port, 60)
            self.worst = max(self.worst, time.monotonic() - begun)

    def take_worst(self):
        worst, self.worst = self.worst, 0.0
        return worst


def directories(node):
    """How many directories of the topic's partitions a node has, without those that are to go."""
    names = os.listdir(node.folder / "data")
    return sum(name.startswith("wide-") and not name.endswith("-delete") for name in names)


def troubles(cluster):
    """Lines that tell of elections and of brokers that were fenced."""
    return [line for node in cluster.nodes for line in node.output.read_text().splitlines()
            if "started an election" in line or "fenced broker" in line]


def test_many_partitions_do_not_hold_up_the_quorum(new_cluster, timed):
    # Untimed, a stall of the machine must not cause an election or the expiry of a session.
    cluster = new_cluster(**({} if timed else {
        "controller_quorum_fetch_timeout_ms": 30_000, "broker_session_timeout_ms": 30_000}))
    cluster.start()
    before = troubles(cluster)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    watches = [Watch(node) for node in cluster.nodes]
    for watch in watches:
        watch.start()
    figures, longest = [], 0.0

    def phase(name, request, expected):
        begun = time.monotonic()
        request["wide"].result(120)
        wait_for(
            lambda: [directories(node) for node in cluster.nodes] == [expected] * 3,
            f"{expected} directories on each node", 120)
        worst = max(watch.take_worst() for watch in watches)
        figures.append(f"{name} {time.monotonic() - begun:.2f} s, "
                       f"slowest answer of a controller {worst:.3f} s")
        return worst

    for _ in range(2):
        wanted = NewTopic("wide", PARTITIONS, 3)
        longest = max(longest, phase(
            "create", admin.create_topics([wanted], request_timeout=120), PARTITIONS))
        longest = max(longest, phase(
            "delete", admin.delete_topics(["wide"], request_timeout=120), 0))
    for watch in watches:
        watch.ending.set()
        watch.join()
    print(f"\n{PARTITIONS} partitions on each of 3 nodes: {'; '.join(figures)}")
    assert troubles(cluster) == before
    if timed:
        assert longest < 5 * PATIENCE
    cluster.stop()


@pytest.mark.timing
def test_20000_partitions_have_new_leaders_within_two_seconds(new_cluster):
    cluster = new_cluster()
    cluster.start()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    for name in (f"many-{number}" for number in range(20)):
        admin.create_topics([NewTopic(name, 1000, 3)], request_timeout=120)[name].result(120)

    def leaders():
        return [leader for leader, _, _ in wire.metadata(cluster.node(2).port)[1].values()]

    wait_for(lambda: len(leaders()) == 20_000, "all partitions", 300)
    wait_for(lambda: all(len(matching(node.folder / "data", "many-*")) == 20_000 for node in cluster.nodes),
             "all logs", 300, 1)
    cluster.healed(300)
    begun = time.monotonic()
    cluster.node(1).kill()
    wait_for(lambda: set(leaders()) == {2, 3}, "new leaders", 120)
    seconds = time.monotonic() - begun
    print(f"new leaders after {seconds:.2f} s")
    assert seconds < 2 * PATIENCE
