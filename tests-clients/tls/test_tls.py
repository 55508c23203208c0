"""Listeners with TLS: every client, large answers, certificates that change, clients that do it wrong, and
clusters whose nodes trust nobody else."""

import ssl
import subprocess

import confluent_kafka
import pytest
import readers
import wire
from certificates import Authority
from martlet_server import BINARY, free_port, wait_for


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("certificates"))
    authority.sign("node")
    authority.sign("reader")
    return authority


@pytest.fixture
def new_node(new_server, authority):
    """Makes a node with a PLAINTEXT listener and an encrypted one; the latter's address, too."""

    def make(**settings):
        port, encrypted = free_port(), free_port()
        node = new_server(**{
            "listeners": f"PLAINTEXT://127.0.0.1:{port},SSL://localhost:{encrypted}",
            "ssl.keystore.type": "PEM", "ssl.keystore.location": authority.path("node.store.pem"),
        } | settings)
        node.port = port
        node.start()
        return node, f"localhost:{encrypted}"

    return make


def librdkafka(authority, **settings):
    return {"security.protocol": "SSL", "ssl.ca.location": authority.path("ca.pem")} | settings


def produce(bootstrap, topic, values, **settings):
    producer = confluent_kafka.Producer({
        "bootstrap.servers": bootstrap, "message.max.bytes": 10_000_000} | settings)
    for value in values:
        producer.produce(topic, value, partition=0)
        producer.poll(0)
    assert producer.flush(60) == 0


def shown_certificate(address):
    host, port = address.split(":")
    return ssl.get_server_certificate((host, int(port)))


def test_every_client(new_node, authority, java):
    node, bootstrap = new_node()
    trusted = librdkafka(authority)
    values = [b"small", b"x" * 900_000, b"last"]
    produce(bootstrap, "events", values, **trusted)
    context = ssl.create_default_context(cafile=authority.path("ca.pem"))
    seen = readers.with_confluent(bootstrap, "events", 1, **trusted)
    assert [one.value for one in seen] == values
    assert seen == readers.with_confluent(node.bootstrap, "events", 1)
    python = {"security_protocol": "SSL", "ssl_context": context}
    assert seen == readers.with_kafka_python(bootstrap, "events", 1, **python)
    assert seen == readers.with_aiokafka(bootstrap, "events", 1, **python)
    assert seen == readers.with_java(
        java, bootstrap, "events", 1, "security.protocol=SSL", "ssl.truststore.type=PEM",
        f"ssl.truststore.location={authority.path('ca.pem')}")
    # Kafka's tools, by their own configuration file.
    config = node.folder / "client.properties"
    config.write_text(
        "security.protocol=SSL\nssl.truststore.type=PEM\n"
        f"ssl.truststore.location={authority.path('ca.pem')}\n")
    listed = subprocess.run(
        [BINARY, "topics", "--list", "--bootstrap-server", bootstrap, "--command-config", config],
        check=True, capture_output=True, text=True)
    assert "events" in listed.stdout


def test_large_answers_do_not_fill_the_memory(new_node, authority):
    """A client is sent what it takes: 200 MB leave in parts."""
    node, bootstrap = new_node()
    produce(node.bootstrap, "events", [bytes([number]) * 900_000 for number in range(220)])
    before = node.resident_bytes()
    seen = readers.with_confluent(
        bootstrap, "events", 1, **librdkafka(authority), **{
            "fetch.max.bytes": 100_000_000, "max.partition.fetch.bytes": 100_000_000,
            "receive.message.max.bytes": 100_001_000})
    assert [one.value[0] for one in seen] == list(range(220))
    assert node.peak_resident_bytes() - before < 40e6


@pytest.mark.parametrize("store", ["node.store.pem", "node.p12"])
def test_clients_with_certificates(new_node, authority, java, store):
    """`listener.name.ssl.…` holds for that listener, `ssl.…` for all."""
    node, bootstrap = new_node(**{
        "listener.name.ssl.ssl.keystore.location": authority.path(store),
        "ssl.keystore.password": "sesame", "ssl.truststore.location": authority.path("ca.pem"),
        "ssl.client.auth": "required"})
    own = librdkafka(authority, **{
        "ssl.certificate.location": authority.path("reader.pem"),
        "ssl.key.location": authority.path("reader.key")})
    produce(bootstrap, "events", [b"one"], **own)
    seen = readers.with_java(
        java, bootstrap, "events", 1, "security.protocol=SSL", "ssl.truststore.type=PEM",
        f"ssl.truststore.location={authority.path('ca.pem')}", "ssl.keystore.type=PKCS12",
        f"ssl.keystore.location={authority.path('reader.p12')}", "ssl.keystore.password=sesame")
    assert [one.value for one in seen] == [b"one"]
    without = confluent_kafka.Producer(
        {"bootstrap.servers": bootstrap, "log_level": 0} | librdkafka(authority))
    wait_for(lambda: (without.poll(0.1), "sent no certificate" in node.tail())[1], "a line in the log")
    assert "ssl.client.auth=required" in node.tail() and "127.0.0.1" in node.tail()


def test_clients_that_do_not_speak_tls(new_node):
    node, bootstrap = new_node()
    with wire.connect(int(bootstrap.split(":")[1])) as connection:
        connection.sendall(wire.request(18, 0, 1, b""))
        # An alert of TLS, and the end.
        assert connection.recv(100)[:1] in (b"", b"\x15")
    wait_for(lambda: "the client does not use TLS" in node.tail(), "a line in the log")


def test_certificates_are_renewed(new_node, authority, tmp_path):
    own = Authority(tmp_path / "own")
    own.sign("node")
    node, bootstrap = new_node(**{"ssl.keystore.location": own.path("node.store.pem")})
    first = shown_certificate(bootstrap)
    own.sign("node")
    wait_for(lambda: shown_certificate(bootstrap) != first, "another certificate")
    second = shown_certificate(bootstrap)
    (tmp_path / "own/node.store.pem").write_text("nothing")
    wait_for(lambda: "cannot reload the TLS files" in node.tail(), "a line in the log")
    assert shown_certificate(bootstrap) == second


@pytest.mark.parametrize("settings, words", [
    ({"ssl.keystore.location": ""}, "needs a certificate: set ssl.keystore.location"),
    ({"ssl.keystore.location": "/nowhere.pem"}, "/nowhere.pem cannot be read: No such file"),
    ({"ssl.enabled.protocols": "TLSv1"}, "must include TLSv1.2, TLSv1.3 or both"),
    ({"ssl.cipher.suites": "TLS_WITH_NOTHING"}, "must include a supported suite"),
])
def test_a_wrong_configuration_stops_the_start(new_server, authority, settings, words):
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{free_port()},SSL://localhost:0",
        "ssl.keystore.location": authority.path("node.store.pem")} | settings)
    node.spawn()
    assert node.process.wait(30) == 1
    assert words in node.tail()


def test_nodes_that_trust_nobody_else(new_cluster, authority):
    """TLS with certificates of both sides between brokers and controllers."""
    cluster = new_cluster(3, **{
        "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,INTERNAL:SSL,CONTROLLER:SSL",
        "inter.broker.listener.name": "INTERNAL", "ssl.client.auth": "required",
        "ssl.keystore.location": authority.path("node.store.pem"),
        "ssl.truststore.location": authority.path("ca.pem")})
    for node in cluster.nodes:
        listeners = f"{node.overrides['listeners']},INTERNAL://127.0.0.1:{free_port()}"
        node.write_config({"listeners": listeners, "advertised.listeners": listeners})
    cluster.start()
    large = bytes(range(251)) * 3500
    produce(cluster.bootstrap, "events", [b"one", large], acks="all")
    cluster.healed()
    cluster.node(cluster.leader("events")).kill()
    produce(cluster.bootstrap, "events", [b"three"], acks="all")
    up = ",".join(node.bootstrap for node in cluster.nodes if node.is_up())
    assert [one.value for one in readers.with_confluent(up, "events", 1)] == [b"one", large, b"three"]
