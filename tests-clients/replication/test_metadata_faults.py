"""A controller's metadata files are damaged, or its metadata disk hangs."""

import subprocess

import pytest

import file_damage
import quorum_wire
import wire
from martlet_server import BINARY, wait_for

pytestmark = pytest.mark.slow


def create(node, topic):
    command = [str(BINARY), "topics", "--bootstrap-server", node.bootstrap, "--create"]
    subprocess.run([*command, "--topic", topic, "--partitions", "40"], check=True, timeout=60)


@pytest.mark.parametrize(
    ("pattern", "is_leader"), [("*.checkpoint", False), ("*.checkpoint", True), ("*.log", True)]
)
def test_damaged_metadata_is_replaced(new_cluster, pattern, is_leader):
    """A voter restarts with the damage, or joins a leader that has it."""
    interval = 1 << 30 if pattern == "*.log" else 4000
    cluster = new_cluster(metadata_log_max_record_bytes_between_snapshots=interval)
    cluster.start()
    leader = cluster.node(wait_for(cluster.controller, "a controller"))
    other = cluster.node(leader.number % 3 + 1)
    create(leader, "t")
    cluster.healed()
    other.stop()
    victim = leader if is_leader else other
    file_damage.flip_record(file_damage.segments(victim, "__cluster_metadata", 0, pattern)[-1], 1)
    if is_leader:
        other.wipe()
    other.start()
    cluster.healed()
    assert "the replaced files are in" in victim.tail(1000)
    assert ("t", 0) in wire.metadata(other.port)[1]


@pytest.mark.parametrize("is_leader", [True, False])
def test_the_quorum_outlives_a_hung_disk(new_cluster, is_leader):
    cluster = new_cluster(
        roles=["controller"] * 3 + ["broker"],
        gray=True,
        default_replication_factor=1,
        min_insync_replicas=1,
    )
    cluster.start()
    leader = wait_for(cluster.controller, "a controller")
    victim = cluster.node(leader if is_leader else leader % 3 + 1)
    others = [node.controller_port for node in cluster.nodes[:3] if node is not victim]

    def log_ends():
        return [end for port in others for end in quorum_wire.voters(port).values()]

    victim.faults.hang_disk()
    # Without a probe, an idle leader would first need its disk after a minute.
    wait_for(log_ends, "a leader with a working disk", 30, 0.1)
    for topic in "tu":
        create(cluster.node(4), topic)
    victim.faults.end()
    wait_for(lambda: len(set(log_ends())) == 1, "equal logs", 30, 0.1)
