"""How long clients wait when nodes die, and that they do not when nodes are restarted in order.

ROUNDS=50 python -m pytest -s -m timing tests-clients/replication/test_failover.py measures the waits with the
default configuration. The other tests set timeouts so long that only fast failover or controlled
shutdown can explain progress. ControllerClusterTests bounds the waits in virtual time.

BASELINE=/path/to/martlet measures the death of leaders with that binary too, in alternate rounds.
"""

import os
import statistics
import time

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from cluster import Martlet
from martlet_server import BINARY, wait_for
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
    print(f"\n{name}: {len(ordered)} rounds, p50 {statistics.median(ordered):.3f} s, "
          f"p90 {ordered[int(len(ordered) * 0.9)]:.3f} s, worst {ordered[-1]:.2f} s; "
          + " ".join(f"{wait:.2f}" for wait in waits))
    return statistics.median(ordered), ordered[-1]


class Build(Martlet):
    """Runs a node with the given binary."""

    def __init__(self, binary):
        self.binary = str(binary)

    def server(self, config):
        return [self.binary, "server", "--config", str(config)]

    def storage_tool(self):
        return [self.binary, "storage"]


def accepts_writes(survivors, topic):
    """Whether all survivors name the same one as the leader of partition 1, and it acknowledges a record."""
    leaders = {wire.metadata(node.port, topics=[topic])[1][topic, 1][0] for node in survivors}
    for node in survivors:
        if leaders == {node.number}:
            with wire.connect(node.port) as connection:
                connection.sendall(wire.produce(topic, 1, wire.record_batch([b"probe"])))
                return wire.produce_result(wire.read_frame(connection))[0] == 0
    return False


def leader_dies(cluster, round, delay=0.0):
    """Kills a leader `delay` seconds after its producer has made progress; in every third round, it
    is also the active controller. Returns the measurements by name, in seconds.

    Each round has its own producer, because one that saw a node die avoids it for seconds. The
    nodes' share is the pause of a client that has no backoff."""
    topic = f"load-{round}"
    victim = cluster.node((wait_for(cluster.controller, "controller") + round - 1) % 3 + 1)
    survivors = [node for node in cluster.nodes if node is not victim]
    replicas = [node.number for node in (victim, *survivors)]
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic(topic, 2, replica_assignment=[replicas] * 2)])[topic].result(30)
    cluster.healed()
    created = time.monotonic()
    load = new_load(cluster, topic)
    time.sleep(delay)
    load.take_longest_pause()
    killed = time.monotonic()
    victim.kill()
    wait_for(lambda: accepts_writes(survivors, topic), "new leader")
    share = time.monotonic() - killed
    progress(load)
    pause = load.take_longest_pause()
    load.ending.set()
    load.join()
    victim.start()
    cluster.healed()
    finish(cluster, load)
    return {
        "pause": pause, f"nodes' share, {'broker' if round % 3 else 'controller'} killed": share,
        "client's share": max(0.0, pause - share), "producer's age at the kill": killed - created,
        "producer's age when it resumed": killed - created + pause}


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
    for round in range(2):
        leader_dies(cluster, round)


def test_a_controller_that_dies_is_replaced_at_once(new_cluster):
    """The restarted node can register only if the new controller has ended its old session."""
    cluster = new_cluster(**NO_EXPIRY)
    cluster.start()
    controllers_die(cluster, 1)


@pytest.mark.timing
def test_leaders_die_again_and_again(new_cluster):
    """librdkafka looks for leaders at each full second of its life, so the kills are spread evenly
    over a second. Otherwise the pause would depend on how long the producer took to start."""
    binaries = {"current": BINARY} | ({"baseline": os.environ["BASELINE"]} if "BASELINE" in os.environ else {})
    clusters, results = {name: new_cluster(name=name) for name in binaries}, {}
    for name, cluster in clusters.items():
        for node in cluster.nodes:
            node.software = Build(binaries[name])
        cluster.start()
    for round in range(ROUNDS):
        for name, cluster in clusters.items():
            for what, seconds in leader_dies(cluster, round, round / ROUNDS).items():
                results.setdefault(f"{what} ({name})", []).append(seconds)
    summary = {what: figures(what, values) for what, values in sorted(results.items())}
    typical, worst = summary["pause (current)"]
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
