"""Two of three voters lose their disks, and `metadata-quorum recover` brings the quorum back."""

import base64
import shutil
import subprocess

import pytest

import quorum_wire
import readers
import tiered
from cluster import Cluster
from martlet_server import BINARY, wait_for
from share_queues import create_topic


def produce(cluster: Cluster, value: str) -> None:
    command = [str(BINARY), "console-producer", "--bootstrap-server", cluster.bootstrap]
    subprocess.run([*command, "--topic", "t"], input=value, text=True, check=True, timeout=60)


def recover(node, *flags) -> subprocess.CompletedProcess:
    command = [str(BINARY), "metadata-quorum", "recover", "--config", node.config, *flags]
    return subprocess.run(command, text=True, capture_output=True, timeout=60, check=False)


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
    assert "is in use by a running node" in recover(survivor).stderr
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
    for node in [survivor] if dynamic else cluster.nodes:
        result = recover(node, "--use", survivor.folder / "data")
        assert result.returncode == 0, result.stderr
    for node in cluster.nodes:
        node.spawn()
    wait_for(lambda: cluster.brokers() == 1, "the broker")
    produce(cluster, "after")
    records = readers.with_confluent(cluster.bootstrap, "t", 1, log_level=0)
    assert [record.value for record in records] == [b"before", b"after"]


@pytest.mark.slow
@pytest.mark.parametrize("dynamic", [False, True])
def test_running_brokers_outlive_all_controllers(new_cluster, dynamic):
    """Two controllers get new disks. The third returns with its old one after the recovery."""
    cluster = new_cluster(roles=["controller"] * 3, dynamic=dynamic, default_replication_factor=2)
    first, second, third = controllers = list(cluster.nodes)
    for node in controllers:
        node.format(*format_flags(cluster))
        node.spawn()
    brokers = [cluster.add(), cluster.add()]
    produce(cluster, "before")
    for node in controllers:
        node.kill()
    first.wipe()
    second.wipe()
    flags = []
    for node in brokers:
        flags += ["--from", shutil.copytree(node.folder / "data", node.folder / "copy")]
    recover(first, *flags).check_returncode()
    if not dynamic:
        recover(second, "--from", first.folder / "data").check_returncode()
    for node in controllers:
        node.start()
    for node in [third, *brokers]:
        wait_for(lambda node=node: "joining a recovered quorum" in node.tail(200), "the snapshot")
    for node in [second, third] if dynamic else []:
        command = [str(BINARY), "metadata-quorum", "--bootstrap-server", cluster.bootstrap]
        subprocess.run(
            [*command, "--command-config", node.config, "add-controller"], check=True, timeout=60
        )
    first.kill()
    wait_for(lambda: any(quorum_wire.voters(n.controller_port) for n in (second, third)), "a leader")
    brokers[0].stop()
    brokers[0].start()
    cluster.healed()
    produce(cluster, "after")
    records = readers.with_confluent(cluster.bootstrap, "t", 1, log_level=0)
    assert [record.value for record in records] == [b"before", b"after"]


@pytest.mark.slow
def test_a_running_broker_outlives_a_recovery_from_a_backup(new_cluster, tmp_path):
    """The backup lacks a topic and the broker's current registration."""
    cluster = new_cluster(
        roles=["controller", "broker", "broker"],
        default_replication_factor=2,
        broker_session_timeout_ms=4000,
        broker_heartbeat_interval_ms=500,
    )
    cluster.start(60)
    controller, broker, _ = cluster.nodes
    produce(cluster, "before")
    backup = shutil.copytree(controller.folder / "data", tmp_path / "backup")
    broker.stop()
    broker.start()
    cluster.healed()
    create_topic(cluster, "later", 1, 2, {})
    tiered.write(cluster, "later", range(1))
    controller.kill()
    recover(controller, "--use", backup).check_returncode()
    controller.start()
    wait_for(lambda: list(broker.folder.glob("data/later-0.*-stray/*.log")), "the stray", 60)
    wait_for(lambda: "fenced broker 2" in controller.tail(50), "the old session to end", 60)
    cluster.healed()
    produce(cluster, "after")
    records = readers.with_confluent(cluster.bootstrap, "t", 1, log_level=0)
    assert [record.value for record in records] == [b"before", b"after"]
