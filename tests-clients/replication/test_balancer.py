"""With `martlet.balance=on`, real brokers join, die and leave while no operator runs a reassignment."""

import json
import time

import pytest

import balancing
from balancing import TOPIC, SpreadLoad
from martlet_server import free_port, wait_for
from prometheus import get
from share_queues import martlet


def start(new_cluster, partitions, records, rate, roles=("broker,controller",) * 3, **settings):
    cluster = new_cluster(roles=list(roles), **(balancing.SETTINGS | settings))
    cluster.start(120)
    martlet(cluster, "topics", "--create", "--topic", TOPIC, "--partitions", str(partitions))
    load = SpreadLoad(cluster, partitions, rate)
    load.preload(records)
    load.start()
    return cluster, load


def status(cluster):
    return json.loads(martlet(cluster, "rebalance", "status", "--json", check=False).stdout or "{}")


def assignments(cluster):
    return {partition: replicas for partition, (_, replicas, _) in balancing.partitions(cluster).items()}


def moving(cluster):
    return [partition for partition, replicas in assignments(cluster).items() if len(replicas) > 3]


@pytest.mark.slow
def test_three_brokers_become_six_one_dies_and_five_become_three(new_cluster):
    cluster, load = start(new_cluster, partitions=60, records=60_000, rate=300)
    balancing.replace_and_resize(cluster, phase=lambda _: None)
    wait_for(lambda: status(cluster).get("drainedBrokers") == [5, 6], "the drained brokers", 60, 0.5)
    cluster.node(5).stop()
    cluster.node(6).stop()
    load.finish()
    balancing.compare_replicas(cluster)


@pytest.mark.slow
def test_a_replacement_is_throttled_and_cancelled_when_the_broker_returns(new_cluster):
    rate = 200_000
    roles = ["broker"] * 4 + ["controller"]
    cluster, load = start(
        new_cluster, partitions=4, records=80_000, rate=20, roles=roles, **{"martlet.balance.bytes.per.second": rate})
    before = assignments(cluster)
    # Broker 1 runs the balancer, so its successor makes the decision.
    cluster.node(1).kill()
    wait_for(lambda: moving(cluster), "a replacement", 120, 0.1)
    started = time.monotonic()

    def copied(broker):
        lacking = [partition for partition, replicas in before.items() if broker not in replicas]
        return sum(balancing.stored_bytes(cluster.node(broker), partition) for partition in lacking)

    wait_for(lambda: sum(map(copied, (2, 3, 4))) > 4 << 20, "copied records", 120, 0.1)
    one_fetch = 1 << 20
    assert max(map(copied, (2, 3, 4))) < 2 * one_fetch + 1.5 * rate * (time.monotonic() - started)
    shown = status(cluster)
    assert shown["activity"] == "moving" and shown["broker"] == 2 and shown["secondsLeft"] > 30
    assert {move["reason"] for move in shown["moves"]} == {"replace"}

    cluster.node(1).spawn_again()
    wait_for(lambda: cluster.brokers() == 4 and assignments(cluster) == before, "the old replicas", 120, 0.1)
    cluster.healed(120)
    load.finish()
    balancing.compare_replicas(cluster)


@pytest.mark.slow
def test_a_partition_is_not_under_replicated_while_it_moves(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "broker"], **balancing.SETTINGS, min_insync_replicas=1)
    port = free_port()
    cluster.node(1).write_config({"martlet.admin.listener": f"127.0.0.1:{port}"})
    cluster.start(120)
    martlet(cluster, "topics", "--create", "--topic", TOPIC, "--replica-assignment", "1")
    SpreadLoad(cluster, count=1, rate=0).preload(10_000)
    balancing.configure(cluster, bytes_per_second=1024, remove_brokers=1)

    def gauges():
        lines = [line.split() for line in get(port, "/metrics")[2].splitlines()]
        return {line[0].rsplit("_", 1)[1]: line[1] for line in lines if line[0].startswith("kafka_server_replicam")}

    wait_for(lambda: gauges()["reassigningpartitions"] == "1", "a move", 120, 0.2)
    assert gauges()["underreplicatedpartitions"] == "0"


def test_a_manual_plan_avoids_marked_brokers(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "broker"], min_insync_replicas=1)
    cluster.start(120)
    martlet(cluster, "topics", "--create", "--topic", TOPIC, "--replica-assignment", "1,1,1,1")

    def fill():
        return martlet(cluster, "rebalance", "plan", "--fill", "2", check=False)

    assert fill().returncode == 0
    balancing.configure(cluster, remove_brokers=2)
    wait_for(lambda: "marked for removal" in fill().stderr, "the rejection of the marked broker")
