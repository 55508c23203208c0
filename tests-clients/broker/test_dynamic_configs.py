"""Listeners, config providers and replica fetchers change on a running broker (KIP-226)."""

import os
import pathlib
import socket
import ssl
import subprocess

import pytest
from confluent_kafka import KafkaException, Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic

import numbered_load
import readers
import wire
from certificates import Authority
from martlet_server import BINARY, free_port, wait_for

JAAS = 'org.apache.kafka.common.security.plain.PlainLoginModule required user_app="{}";'


def alter(node, configs):
    """Sets broker configs, and deletes those whose value is `None`."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap, "log_level": 0})
    entries = [
        ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET if value else AlterConfigOpType.DELETE)
        for key, value in configs.items()]
    resource = ConfigResource("broker", str(node.number), incremental_configs=entries)
    admin.incremental_alter_configs([resource])[resource].result(30)


def added(node, protocol, port, **keys):
    """Returns the configs that add the listener EXTRA."""
    return {
        "listeners": f"{node.overrides['listeners']},EXTRA://127.0.0.1:{port}",
        "listener.security.protocol.map": f"PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTRA:{protocol}",
    } | {f"listener.name.extra.{key.replace('_', '.')}": value for key, value in keys.items()}


def is_open(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def write(bootstrap, settings, count):
    """Returns the errors of one record for each of `count` partitions."""
    errors = []
    producer = Producer({"bootstrap.servers": bootstrap, "log_level": 0, **settings})
    for partition in range(count):
        producer.produce("t", b"%d" % partition, partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(60) == 0
    return errors


def test_a_secured_listener_is_added_survives_a_restart_and_is_removed(new_cluster, tmp_path):
    cluster = new_cluster(roles=["broker,controller", "broker"], default_replication_factor=2, min_insync_replicas=1)
    cluster.start()
    authority = Authority(tmp_path / "ca")
    authority.sign("node")
    (tmp_path / "secrets").write_text("password=sesame\n")
    ports = [free_port(), free_port()]
    providers = {
        "config.providers": "file",
        "config.providers.file.class": "org.apache.kafka.common.config.provider.FileConfigProvider"}
    changes = [
        providers | added(
            node, "SASL_SSL", port, ssl_keystore_type="PKCS12", ssl_keystore_location=authority.path("node.p12"),
            ssl_keystore_password=f"${{file:{tmp_path}/secrets:password}}", sasl_enabled_mechanisms="PLAIN",
            plain_sasl_jaas_config=JAAS.format("secret"))
        for node, port in zip(cluster.nodes, ports, strict=True)]
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("t", 2, replica_assignment=[[1, 2], [2, 1]])])["t"].result(30)
    for node, change in zip(cluster.nodes, changes, strict=True):
        alter(node, change)
    settings = {
        "security.protocol": "SASL_SSL", "ssl.ca.location": authority.path("ca.pem"), "sasl.mechanism": "PLAIN",
        "sasl.username": "app", "sasl.password": "secret"}
    bootstrap = f"127.0.0.1:{ports[0]}"
    client = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0, **settings})

    def advertised():
        return [one.port for _, one in sorted(client.list_topics(timeout=30).brokers.items())]

    wait_for(lambda: advertised() == ports, "both brokers")
    assert write(bootstrap, settings, 2) == [None, None]
    assert not any("fenced broker" in node.output.read_text() for node in cluster.nodes)

    context = ssl.create_default_context(cafile=authority.path("ca.pem"))
    with context.wrap_socket(wire.connect(ports[1]), server_hostname="127.0.0.1") as anonymous:
        anonymous.sendall(wire.request(3, 1, 1, b"\0\0\0\0"))
        assert anonymous.recv(4) == b"", "Metadata before SASL"

    broker = ["--bootstrap-server", cluster.bootstrap]
    controller = ["--bootstrap-controller", cluster.bootstrap_controllers]
    for address, change, reason in [
        (broker, "--entity-name 2 --delete-config listener.name.extra.sasl.enabled.mechanisms", "add it again"),
        (broker, "--entity-name 2 --delete-config config.providers", "the values use variables"),
        (broker, "--entity-default --add-config config.providers.file.class=a.Typo", "for each broker instead"),
        (controller, "--entity-name 2 --delete-config config.providers.file.class", "to that broker"),
    ]:
        command = [BINARY, "configs", *address, "--alter", "--entity-type", "brokers", *change.split()]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        assert result.returncode == 1 and reason in result.stderr

    cluster.node(2).stop()
    (tmp_path / "secrets").write_text("renamed=sesame\n")
    cluster.node(2).spawn()
    assert cluster.node(2).process.wait(30) == 1 and "no config provider has a value" in cluster.node(2).tail()
    (tmp_path / "secrets").write_text("password=sesame\n")
    cluster.node(2).start()
    cluster.healed()
    assert write(f"127.0.0.1:{ports[1]}", settings, 2) == [None, None]
    assert len(readers.with_confluent(bootstrap, "t", 2, **settings)) == 4

    with context.wrap_socket(wire.connect(ports[1]), server_hostname="127.0.0.1") as connection:
        alter(cluster.node(2), dict.fromkeys(changes[1]))
        assert connection.recv(4) == b""
    wait_for(lambda: not is_open(ports[1]), "the closed port")
    wait_for(lambda: advertised() == ports[:1], "one broker")
    cluster.stop()


def test_a_listener_change_that_cannot_work_is_rejected(new_cluster, tmp_path):
    cluster = new_cluster(1, default_replication_factor=1, min_insync_replicas=1)
    cluster.start()
    node, port = cluster.node(1), free_port()

    def rejects(configs, reason):
        with pytest.raises(KafkaException, match=reason):
            alter(node, configs)

    with socket.create_server(("127.0.0.1", port)):
        rejects(added(node, "PLAINTEXT", port), f"cannot listen on 127.0.0.1:{port}")
    rejects(added(node, "SSL", port), "ssl.keystore")
    rejects(added(node, "SSL", port, ssl_keystore_location=str(tmp_path / "absent")), "absent")
    rejects(added(node, "SASL_PLAINTEXT", port, sasl_enabled_mechanisms="PLAIN"), "defines no users")
    rejects({"listeners": added(node, "SSL", port)["listeners"]}, "EXTRA")
    rejects({"listeners": node.overrides["listeners"].replace(str(node.port), str(port))}, "can only add")
    users = {"sasl_enabled_mechanisms": "PLAIN", "plain_sasl_jaas_config": JAAS.format("${file:/absent:password}")}
    rejects(added(node, "SASL_PLAINTEXT", port, **users), "the values use variables")
    assert not is_open(port)

    alter(node, added(node, "PLAINTEXT", port))
    wait_for(lambda: is_open(port) and [one[2] for one in wire.metadata(port)[0]] == [port], "the listener")
    rejects(added(node, "SASL_PLAINTEXT", port, sasl_enabled_mechanisms="SCRAM-SHA-256"), "add it again")
    moved = free_port()
    alter(node, added(node, "PLAINTEXT", moved))
    wait_for(lambda: is_open(moved) and [one[2] for one in wire.metadata(moved)[0]] == [moved], "the new port")
    assert not is_open(port)

    node.stop()
    with socket.create_server(("127.0.0.1", moved)):
        node.spawn()
        assert node.process.wait(30) == 1 and f"cannot listen on 127.0.0.1:{moved}" in node.tail()
        node.write_config({"martlet.dynamic.configs.ignored": "listeners"})
        node.start()


def test_the_number_of_fetchers_changes_under_load(new_cluster):
    cluster = new_cluster(roles=["broker,controller", "broker"], num_network_threads=2, default_replication_factor=2)
    cluster.start()
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("t", 4, replica_assignment=[[1, 2]] * 4)])["t"].result(30)
    loads = [numbered_load.Load(cluster, "t", partition, pause=0.005) for partition in range(4)]
    for load in loads:
        load.start()

    def advance():
        counts = [load.acknowledged_count() + 20 for load in loads]
        wait_for(lambda: all(a.acknowledged_count() > b for a, b in zip(loads, counts, strict=True)), "writes")

    def connections():
        """Returns how many connections the follower has to the leader's listener."""
        process = pathlib.Path(f"/proc/{cluster.node(2).process.pid}")
        own = {os.path.basename(os.path.realpath(file)) for file in (process / "fd").iterdir()}
        rows = [line.split() for line in (process / "net/tcp").read_text().splitlines()[1:]]
        return sum(row[2].endswith(f":{cluster.node(1).port:04X}") and f"socket:[{row[9]}]" in own for row in rows)

    advance()
    before = connections()
    for count in [2, 4, 2, 1, 2, 4]:
        alter(cluster.node(2), {"num.replica.fetchers": str(count)})
        advance()
    assert before < 4 <= connections()
    for load in loads:
        load.ending.set()
        load.join()
    assert not cluster.lagging() and not any(load.failed for load in loads)
    numbered_load.check(cluster, loads)
    subprocess.run([BINARY, "scrub", "start", "--wait", "--bootstrap-server", cluster.bootstrap], check=True)
