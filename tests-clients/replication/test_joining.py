"""A node that cannot join its cluster says why."""

import re
import subprocess

import pytest

import wire
from certificates import Authority
from martlet_server import BINARY, wait_for

PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required username="node" password="{}" user_node="a";'


def logged(node, pattern, seconds=30):
    return wait_for(lambda: re.search(pattern, node.output.read_text()), f"{pattern} in:\n{node.tail()}", seconds, 0.05)


def tls(authority, trusted, hosts="IP:127.0.0.1"):
    authority.sign("node", hosts)
    return {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SSL",
        "ssl.keystore.type": "PEM", "ssl.keystore.location": authority.path("node.store.pem"),
        "ssl.truststore.type": "PEM", "ssl.truststore.location": trusted.path("ca.pem")}


def sasl(password):
    return {
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "sasl.enabled.mechanisms": "PLAIN", "sasl.mechanism.controller.protocol": "PLAIN",
        "listener.name.controller.plain.sasl.jaas.config": PLAIN.format(password)}


def mistake(kind, folder):
    """Returns the settings of the first node and of the second, and the cause that the second must name."""
    if kind == "password":
        return sasl("a"), sasl("b"), "authentication failed"
    if kind == "no-sasl":
        return sasl("a"), {}, "closed the connection"
    ours = Authority(folder / "ours")
    if kind == "host":
        settings = tls(ours, ours, "DNS:other.example")
        return settings, settings, "does not match its host name"
    return tls(ours, ours), tls(ours, Authority(folder / "other")), "certificate.*trust"


@pytest.mark.parametrize(("kind", "second"), [
    ("host", "broker"), ("authority", "controller"), ("password", "broker,controller"), ("no-sasl", "broker")])
def test_a_node_names_the_address_and_the_cause(new_cluster, tmp_path, kind, second):
    cluster = new_cluster(roles=["controller", second], initial_broker_registration_timeout_ms=8000)
    *settings, cause = mistake(kind, tmp_path)
    for node, own in zip(cluster.nodes, settings, strict=True):
        node.write_config(own)
        node.format()
    cluster.node(1).spawn()
    logged(cluster.node(1), "Martlet is ready")
    address, node = f"127.0.0.1:{cluster.node(1).controller_port}", cluster.node(2)
    node.spawn()
    logged(node, f"connections to node 1 at {address} have failed for \\d+ s: .*{cause}")
    if node.is_broker:
        assert node.process.wait(30) == 1
        logged(node, f"could not register the broker.*Last failure: {address}: .*{cause}")
    else:
        logged(node, "Martlet is ready: a controller of the metadata quorum, waiting for the other voters")


def test_a_broker_waits_for_a_late_controller(new_cluster):
    cluster = new_cluster(roles=["controller", "broker"])
    controller, broker = cluster.nodes
    controller.format(), broker.format()
    broker.spawn()
    logged(broker, f"at 127.0.0.1:{controller.controller_port} have failed .*refused")
    controller.spawn()
    logged(broker, "responds again")
    wait_for(broker.answers, "the broker")
    assert broker.output.read_text().count("have failed for") == 1


def test_a_voter_address_with_a_brokers_port_is_named(new_cluster, new_server):
    other = new_server()
    other.start()
    cluster = new_cluster(roles=["controller"])
    node = cluster.node(1)
    node.write_config({"controller.quorum.voters": f"1@127.0.0.1:{node.controller_port},2@{other.bootstrap}"})
    node.format()
    node.spawn()
    logged(node, f"connections to node 2 at {other.bootstrap} have failed .*is not node 2 of this cluster")


@pytest.mark.parametrize("kind", ["denied", "brokers-port"])
def test_a_broker_names_the_rejection_of_its_fetches(new_cluster, kind):
    cluster = new_cluster(roles=["broker,controller", "broker"], initial_broker_registration_timeout_ms=4000)
    first, second = cluster.nodes
    if kind == "denied":
        first.write_config({"authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"})
    else:
        second.write_config({"controller.quorum.voters": f"1@{first.bootstrap}"})
    first.format(), second.format()
    first.start()
    second.spawn()
    cause = "needs CLUSTER_ACTION" if kind == "denied" else "not a controller listener"
    assert second.process.wait(30) == 1
    logged(second, f"rejects this node with .*{cause}(?s:.*)Last failure: .*{cause}")
    assert second.output.read_text().count("rejects this node") == 1


def test_a_follower_names_the_listener_that_its_leader_lacks(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "broker"])
    second = cluster.node(2)
    listener = f"OTHER://{second.bootstrap}"
    second.write_config({
        "listeners": listener, "advertised.listeners": listener, "inter.broker.listener.name": "OTHER",
        "listener.security.protocol.map": "OTHER:PLAINTEXT,CONTROLLER:PLAINTEXT"})
    for node in cluster.nodes:
        node.format()
        node.start()
    command = [BINARY, "topics", "--bootstrap-server", cluster.node(1).bootstrap, "--create", "--topic", "t"]
    subprocess.run([*command, "--replica-assignment", "1:2"], check=True)
    logged(second, "fetch from broker 1 failed.*it has no listener OTHER")


def test_every_node_logs_a_change_of_voters(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "controller", "broker"], dynamic=True)
    cluster.start()
    first, second = (f"{node.number}@127.0.0.1:{node.controller_port}:[-\\w]+" for node in cluster.nodes[:2])
    command = [
        BINARY, "metadata-quorum", "--bootstrap-server", cluster.bootstrap, "--command-config", cluster.node(2).config,
        "add-controller"]
    wait_for(lambda: subprocess.run(command, check=False).returncode == 0, "a second voter", interval=0.2)
    for node in cluster.nodes:
        logged(node, rf"the voters are now \[{first}, {second}\], and were \[{first}\]")


def test_a_node_says_that_a_stored_value_overrides_its_min_isr(new_server):
    node = new_server(min_insync_replicas=1)
    node.start()
    node.stop()
    assert "min.insync.replicas" not in node.output.read_text()
    node.overrides["min.insync.replicas"] = "2"
    node.start()
    advice = logged(node, "min.insync.replicas=2 .* has no effect.*dynamic value 1.*run martlet (configs .*=2)")[1]
    subprocess.run([BINARY, *advice.split(), "--bootstrap-server", node.bootstrap], check=True)
    node.stop()
    node.output.unlink()
    node.start()
    assert wire.brokers(node.port) == [1] and "min.insync.replicas" not in node.output.read_text()
