"""A whole cluster that is killed and restarted, and duplicates of a live broker.

Sessions last an hour here, so a broker that serves has not waited for its previous one to expire.
ClusterRestartTests bounds the waits in virtual time.
"""

import contextlib
import shutil
import socket
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from cluster import KAFKA_HOME
from martlet_server import wait_for

NO_EXPIRY = {"broker_session_timeout_ms": 3_600_000}


def restart(cluster):
    """Kills and restarts all nodes. Returns the seconds until every broker serves."""
    for node in cluster.nodes:
        node.process.kill()
    for node in cluster.nodes:
        node.process.wait()
    begun = time.monotonic()
    for node in cluster.nodes:
        node.spawn()
    wait_for(lambda: cluster.brokers() == cluster.size, "all brokers", 120, interval=0.02)
    return time.monotonic() - begun


def write(cluster, topic):
    """Writes one record with acks=all and returns its offset."""
    results = []
    producer = Producer({"bootstrap.servers": cluster.bootstrap, "log_level": 0,
                         "enable.idempotence": True})
    producer.produce(topic, b"value", on_delivery=lambda error, sent: results.append((error, sent)))
    assert producer.flush(120) == 0
    [(error, sent)] = results
    assert error is None
    return sent.offset()


@pytest.mark.parametrize("proxied", [False, pytest.param(True, marks=pytest.mark.slow)],
                         ids=["direct", "behind proxies"])
def test_a_killed_cluster_does_not_wait_for_its_old_sessions(new_cluster, proxied):
    cluster = new_cluster(proxied=proxied, **NO_EXPIRY)
    cluster.start(120)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("kept", 1, 3)])["kept"].result(120)
    assert write(cluster, "kept") == 0
    restart(cluster)
    assert write(cluster, "kept") == 1


@pytest.mark.timing
def test_a_killed_cluster_serves_within_two_seconds(new_cluster):
    cluster = new_cluster()
    cluster.start()
    seconds = []
    for _ in range(10):
        cluster.healed()
        seconds.append(restart(cluster))
    print("\nall brokers serve after " + ", ".join(f"{each:.2f}" for each in seconds) + " s")
    assert max(seconds) < 2


def test_a_node_stops_cleanly_while_connections_arrive(new_cluster):
    cluster = new_cluster(**NO_EXPIRY)
    cluster.start(120)

    def connect(node, port):
        for _ in range(3000):
            if node.process.poll() is not None:
                return
            with contextlib.suppress(OSError):
                socket.create_connection(("127.0.0.1", port), 1).close()

    for node in cluster.nodes * 6:
        with ThreadPoolExecutor() as pool:
            clients = [pool.submit(connect, node, port) for port in (node.port, node.controller_port)]
            node.stop(120)
        for client in clients:
            client.result()
        assert "Cannot schedule tasks" not in node.output.read_text()
        node.start(120)


def test_a_clone_of_a_live_broker_is_rejected_by_a_new_controller(new_cluster):
    cluster = new_cluster(roles=["controller", "broker"], **NO_EXPIRY)
    cluster.start(120)
    controller, original = cluster.nodes
    cluster.roles.append("broker")
    clone = cluster.node_type(cluster, 3)
    cluster.nodes.append(clone)
    clone.write_config({"node.id": original.number, "initial.broker.registration.timeout.ms": 2000})
    # The paused broker keeps its port and its session, but cannot contact the new controller.
    original.pause()
    controller.kill()
    controller.start(120)
    shutil.copytree(original.folder / "data", clone.folder / "data")

    def is_rejected():
        """On a slow machine, the registration may time out with another error."""
        clone.spawn()
        assert clone.process.wait(120) != 0
        return "DUPLICATE_BROKER_REGISTRATION" in clone.tail()

    wait_for(is_rejected, "rejection of the clone", 120)
    original.resume()
    [(number, _, port, _)] = wire.metadata(original.port, timeout=120)[0]
    assert (number, port) == (original.number, original.port)


@pytest.mark.skipif(KAFKA_HOME is None, reason="KAFKA_HOME is not set")
def test_an_apache_broker_follows_a_restarted_controller(new_cluster):
    cluster = new_cluster(roles=["controller", "broker", "broker"], apache=(3,), **NO_EXPIRY)
    cluster.start(240)
    for node in cluster.nodes[:2]:
        node.kill()
    for node in cluster.nodes[:2]:
        node.spawn()
    wait_for(lambda: cluster.brokers() == 2, "both brokers", 120, interval=0.02)
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("after", 1, replica_assignment=[[3, 2]])])["after"].result(120)
    assert write(cluster, "after") == 0
