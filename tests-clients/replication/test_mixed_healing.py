"""Repairs, withdrawals, outages and quorum recovery with Apache Kafka nodes. Needs KAFKA_HOME."""

import pytest

import test_outage
from cluster import KAFKA_HOME, Apache, Martlet
from file_damage import flip_record, log_bytes, segments
from martlet_server import wait_for
from share_queues import create_topic, martlet
from test_cluster import produce, values
from test_damaged_replicas import fill
from test_lost_voters import recover
from test_mixed_cluster import SLOW_START, start_again
from test_stalls import RING, Writer

pytestmark = pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")

# Node 2 runs Apache Kafka.
ROLES = {
    "apache controller": ["broker", "broker,controller", "broker"],
    "martlet controller": ["broker", "broker", "broker", "controller"],
}
either_controller = pytest.mark.parametrize("roles", ROLES.values(), ids=ROLES.keys())


def scrub(cluster):
    martlet(cluster, "scrub", "start")


@either_controller
def test_replicas_are_repaired_from_apache(new_cluster, roles):
    cluster = new_cluster(roles=roles, apache=(2,))
    cluster.start(SLOW_START)
    fill(cluster, ["t"])
    first, apache, third = cluster.nodes[:3]
    intact = log_bytes(apache, "t")
    for node in (first, third):
        flip_record(segments(node, "t")[1], 1)
    scrub(cluster)
    wait_for(lambda: log_bytes(first, "t") == log_bytes(third, "t") == intact, "repairs", 60, 0.1)
    cluster.healed()
    assert "unsupported" in martlet(cluster, "scrub", "status", check=False).stdout
    assert values(cluster, "t") == [b"value"] * 12


@either_controller
def test_writes_continue_beside_a_hung_disk(new_cluster, roles):
    """Only our controller can withdraw a leader."""
    cluster = new_cluster(
        roles=roles, apache=(2,), gray=True, martlet_disk_stall_ms=4000,
        replica_lag_time_max_ms=15_000)
    can_withdraw = not cluster.node(2).is_controller
    writer = Writer(cluster, RING if can_withdraw else RING[1:])
    cluster.node(1).faults.hang_disk("/data")
    writer.write()
    writer.write()
    wait_for(lambda: len(cluster.lagging()) == writer.partitions, "smaller ISRs", 60, 0.1)
    assert cluster.leader("t") == 2
    cluster.node(1).faults.end()
    cluster.healed()
    writer.write()
    assert sorted(values(cluster, "t", writer.partitions)) == sorted(writer.written)


def test_an_apache_controller_takes_over_withdrawn_replicas(new_cluster):
    cluster = new_cluster(roles=ROLES["martlet controller"], gray=True, martlet_disk_stall_ms=4000)
    writer = Writer(cluster, RING)
    victim, controller = cluster.node(1), cluster.node(4)
    victim.faults.hang_disk("/data")
    writer.write()
    writer.write()
    wait_for(lambda: len(cluster.lagging()) == 3, "the withdrawal", 60, 0.1)
    controller.stop(60)
    controller.software = Apache()
    controller.start(SLOW_START)
    writer.write()
    victim.faults.end()
    cluster.healed()
    martlet(cluster, "leader-election", "--election-type", "PREFERRED", "--all-topic-partitions")
    wait_for(lambda: cluster.leader("t") == 1, "the preferred leader", 60, 0.1)
    writer.write()
    assert sorted(values(cluster, "t", 3)) == sorted(writer.written)


@pytest.mark.parametrize("roles", [*ROLES.values(), None], ids=[*ROLES, "mixed quorum"])
def test_all_nodes_crash(new_cluster, roles):
    cluster = new_cluster(roles=roles, apache=(2,))
    test_outage.fill(cluster)
    for node in cluster.nodes:
        node.pause()
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        node.spawn()
    cluster.healed(120)
    test_outage.assert_complete(cluster)


def test_apache_opens_a_repaired_and_damaged_directory(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "broker", "broker"])
    cluster.start(SLOW_START)
    fill(cluster, ["repaired", "damaged"])
    node = cluster.node(1)
    # A new node creates its reserve file after writing 32 MiB.
    create_topic(cluster, "large", replicas=3)
    produce(cluster, "large", [bytes(500_000)] * 80)
    wait_for((node.folder / "data/martlet.reserve").exists, "reserve file", 60, 0.1)
    intact = log_bytes(node, "repaired")
    flip_record(segments(node, "repaired")[1], 1)
    flip_record(segments(node, "__cluster_metadata")[0], 1)
    for each in cluster.nodes:
        flip_record(segments(each, "damaged")[1], 1)
    scrub(cluster)
    wait_for(lambda: log_bytes(node, "repaired") == intact, "the repair", 60, 0.1)
    wait_for(lambda: segments(node, "damaged", pattern="damaged-*"), "the marker", 60, 0.1)
    wait_for(lambda: segments(node, "__cluster_metadata", pattern="set-aside-*"), "a snapshot")
    for each in reversed(cluster.nodes):
        each.stop(60)
    node.software = Apache()
    for each in cluster.nodes:
        each.spawn()
    cluster.healed(120)
    assert cluster.leader("repaired") == 1
    assert values(cluster, "repaired") == [b"value"] * 12
    produce(cluster, "damaged", [b"later"])
    assert b"later" in log_bytes(node, "damaged")


@pytest.mark.parametrize("dynamic", [False, True])
def test_apache_follows_and_leads_a_recovered_quorum(new_cluster, dynamic):
    cluster = new_cluster(roles=["controller", "broker", "broker"], apache=(2,), dynamic=dynamic)
    cluster.start(SLOW_START)
    controller = cluster.node(1)
    create_topic(cluster, "t", replicas=2)
    written = [b"before"]
    produce(cluster, "t", written)
    for software in (Martlet, Apache):
        controller.kill()
        recover(controller).check_returncode()
        controller.software = software()
        start_again(cluster, controller)
        name = software.__name__
        create_topic(cluster, name, replicas=2)
        produce(cluster, name, [b"new"])
        written.append(name.encode())
        produce(cluster, "t", written[-1:])
        assert values(cluster, "t") == written
