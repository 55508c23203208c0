"""Two of three voters lose their disks, and the manual's procedure recovers the quorum."""

import base64
import shutil
import subprocess

import pytest

import readers
from cluster import Cluster
from martlet_server import BINARY, wait_for

LOG = "data/__cluster_metadata-0"


def produce(cluster: Cluster, value: str) -> None:
    command = [str(BINARY), "console-producer", "--bootstrap-server", cluster.bootstrap]
    subprocess.run([*command, "--topic", "t"], input=value, text=True, check=True, timeout=60)


def format_flags(cluster: Cluster) -> list[str]:
    """Returns the flags that give each voter the same directory id every time."""
    voters = []
    for node in cluster.nodes:
        directory = base64.urlsafe_b64encode(bytes([node.number]) * 16).decode().rstrip("=")
        voters.append(f"{node.number}@127.0.0.1:{node.controller_port}:{directory}")
    return ["--initial-controllers", ",".join(voters)] if cluster.dynamic else []


@pytest.mark.parametrize("dynamic", [False, True])
def test_the_quorum_is_recovered_from_one_log(new_cluster, dynamic):
    """The static voters start a second history. The dynamic ones are replacements, and wait."""
    cluster = new_cluster(
        roles=["broker,controller", "controller", "controller"],
        dynamic=dynamic,
        default_replication_factor=1,
        min_insync_replicas=1,
        controller_quorum_election_timeout_ms=300,
    )
    survivor, *lost = cluster.nodes
    for node in cluster.nodes:
        node.format(*format_flags(cluster))
        node.spawn()
    wait_for(lambda: cluster.brokers() == 1, "the broker")
    produce(cluster, "before")
    for node in cluster.nodes:
        node.kill()
    for node in lost:
        shutil.rmtree(node.folder / "data")
        node.format(*format_flags(cluster), *(["--replacement"] if dynamic else []))
        node.spawn()
    if dynamic:
        wait_for(lambda: "replacement-voter was created" in cluster.tails(), "the warning")
    else:
        wait_for(cluster.controller, "a second history")
        survivor.spawn()
        wait_for(lambda: not all(node.is_up() for node in cluster.nodes), "a node to exit", 60)
        assert "has a different metadata history" in cluster.tails()

    for node in cluster.nodes:
        node.kill()
    (survivor.folder / LOG / "quorum-state").unlink()
    for node in lost:
        shutil.move(node.folder / LOG, node.folder / "replaced")
        shutil.copytree(survivor.folder / LOG, node.folder / LOG)
    for node in cluster.nodes:
        node.spawn()
    wait_for(lambda: cluster.brokers() == 1, "the broker")
    produce(cluster, "after")
    records = readers.with_confluent(cluster.bootstrap, "t", 1, log_level=0)
    assert [record.value for record in records] == [b"before", b"after"]
