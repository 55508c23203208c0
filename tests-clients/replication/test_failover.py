"""How long clients wait when nodes die, and that they do not when nodes are restarted in order.

ROUNDS=50 python -m pytest -s -m timing tests-clients/replication/test_failover.py measures the waits with the
default configuration. The other tests set timeouts so long that only fast failover or controlled
shutdown can explain progress. ControllerClusterTests bounds the waits in virtual time.
"""

import os
import statistics
import time

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

from martlet_server import wait_for
from numbered_load import Follower, Load, check

ROUNDS = int(os.environ.get("ROUNDS", "10"))
# The bounds, in seconds. PATIENCE scales them for a slow machine.
PATIENCE = float(os.environ.get("PATIENCE", "1"))
TYPICAL, WORST, CONTROLLER = 1.0 * PATIENCE, 2.0 * PATIENCE, 3.0 * PATIENCE
NO_EXPIRY = {"broker_session_timeout_ms": 3_600_000, "replica_lag_time_max_ms": 3_600_000}


def create(cluster, topic):
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic(topic, 1, 3)])[topic].result(30)
    cluster.healed()


@pytest.fixture
def cluster(new_cluster):
    cluster = new_cluster()
    cluster.start()
    return cluster


def new_load(cluster, topic):
    """A producer with idempotence and acks=all, and all else as librdkafka has it."""
    load = Load(cluster, topic, 0, pause=0.005, **{
        "reconnect.backoff.ms": 100, "reconnect.backoff.max.ms": 10_000, "retry.backoff.ms": 100})
    load.start()
    progress(load)
    return load


def progress(load, seconds=30.0):
    before = len(load.acknowledged)
    wait_for(lambda: len(load.acknowledged) > before + 10, "progress of the load", seconds)


def finish(cluster, load, *followers):
    # Followers end at the log's end, which the load moves on until it is over.
    for thread in (load, *followers):
        thread.ending.set()
        thread.join()
    assert load.failed == []
    check(cluster, [load], [follower.lines for follower in followers])


def figures(name, waits):
    ordered = sorted(waits)
    print(f"\n{name}: {len(ordered)} rounds, p50 {statistics.median(ordered):.2f} s, "
          f"p90 {ordered[int(len(ordered) * 0.9)]:.2f} s, worst {ordered[-1]:.2f} s; "
          + " ".join(f"{wait:.2f}" for wait in waits))
    return statistics.median(ordered), ordered[-1]


def leaders_die(cluster, rounds):
    """The longest time without a delivery around each kill of the leader's process. Each round has
    a producer of its own: one that saw a node die goes on waiting for it for seconds."""
    waits, loads = [], []
    for round in range(rounds):
        create(cluster, f"load-{round}")
        load = new_load(cluster, f"load-{round}")
        loads.append(load)
        load.take_longest_pause()
        victim = cluster.node(cluster.leader(load.topic))
        victim.kill()
        progress(load)
        waits.append(load.take_longest_pause())
        load.ending.set()
        load.join()
        victim.start()
        cluster.healed()
    for load in loads:
        finish(cluster, load)
    return waits


def controllers_die(cluster, rounds):
    """How long after each kill of the active controller it takes until a topic is created."""
    waits = []
    for round in range(rounds):
        victim = cluster.node(wait_for(cluster.controller, "controller"))
        others = [node.bootstrap for node in cluster.nodes if node is not victim]
        admin = AdminClient({
            "bootstrap.servers": ",".join(others), "log_level": 0, "retry.backoff.ms": 20})
        admin.list_topics(timeout=30)
        victim.kill()
        begun = time.monotonic()
        wait_for(lambda: is_created(admin, f"round-{round}"), "topic")
        waits.append(time.monotonic() - begun)
        victim.start()
        cluster.healed()
    return waits


def is_created(admin, topic):
    try:
        admin.create_topics([NewTopic(topic, 1, 2)], request_timeout=5)[topic].result(10)
    except Exception as error:
        return "TOPIC_ALREADY_EXISTS" in str(error)
    return True


def test_a_producer_does_not_wait_for_long_when_its_leader_dies(new_cluster):
    cluster = new_cluster(**NO_EXPIRY)
    cluster.start()
    leaders_die(cluster, 2)


def test_a_controller_that_dies_is_replaced_at_once(new_cluster):
    """The restarted node can register only if the new controller has ended its old session."""
    cluster = new_cluster(**NO_EXPIRY)
    cluster.start()
    controllers_die(cluster, 1)


@pytest.mark.timing
def test_leaders_die_again_and_again(cluster):
    typical, worst = figures("leader killed", leaders_die(cluster, ROUNDS))
    assert typical < TYPICAL and worst < WORST


@pytest.mark.timing
def test_controllers_die_again_and_again(cluster):
    _, worst = figures("active controller killed", controllers_die(cluster, ROUNDS))
    assert worst < CONTROLLER


class TimedFollower(Follower):
    """Knows the longest time in which it got nothing."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.longest_pause, self.last = 0.0, None

    def took(self, *line):
        super().took(*line)
        now = time.monotonic()
        if self.last is not None:
            self.longest_pause = max(self.longest_pause, now - self.last)
        self.last = now


def test_a_rolling_restart_is_not_noticed(new_cluster, timed):
    cluster = new_cluster(**({} if timed else NO_EXPIRY | {"martlet_fast_failover_ms": 0}))
    cluster.start()
    create(cluster, "load")
    load = new_load(cluster, "load")
    follower = TimedFollower(cluster, "load", 1)
    follower.start()
    wait_for(lambda: follower.lines, "records")
    stops, before = [], len(follower.lines)
    load.take_longest_pause()
    for node in cluster.nodes:
        begun = time.monotonic()
        node.stop()
        stops.append(time.monotonic() - begun)
        progress(load)
        node.start()
        cluster.healed()
    produced, consumed = load.take_longest_pause(), follower.longest_pause
    print(f"\nrolling restart: longest pause of the producer {produced:.2f} s, of the consumer "
          f"{consumed:.2f} s, {len(follower.lines) - before} records; stops took "
          + " ".join(f"{stop:.2f}" for stop in stops) + " s")
    finish(cluster, load, follower)
    if timed:
        assert max(produced, consumed) < TYPICAL
