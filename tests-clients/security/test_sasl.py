"""Listeners whose clients log in: every client by every mechanism, with and without TLS, sessions that are
renewed under load, and clients and configurations that do it wrong."""

import ssl
import struct
import subprocess
import time

import confluent_kafka
import pytest
import readers
import wire
from certificates import Authority
from martlet_server import BINARY, free_port, wait_for

MODULES = "org.apache.kafka.common.security"
PLAIN = f'{MODULES}.plain.PlainLoginModule required user_alice="p,a=ss \\"w\\"" user_bob="pobble";'
PASSWORD = 'p,a=ss "w"'
MECHANISMS = ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512"]
ENDED = "request before SASL authentication completed"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    authority = Authority(tmp_path_factory.mktemp("certificates"))
    authority.sign("node")
    return authority


@pytest.fixture
def new_node(new_server, authority):
    """Makes a node whose users are alice and bob; `addresses` has its listeners with SASL."""

    def make(**settings):
        port, plain, encrypted = free_port(), free_port(), free_port()
        node = new_server(**{
            "listeners": f"PLAINTEXT://127.0.0.1:{port},SASL_PLAINTEXT://127.0.0.1:{plain},"
                         f"SASL_SSL://localhost:{encrypted}",
            "sasl.enabled.mechanisms": ",".join(MECHANISMS), "plain.sasl.jaas.config": PLAIN,
            "ssl.keystore.location": authority.path("node.store.pem")} | settings)
        node.port = port
        node.start()
        node.addresses = {"SASL_PLAINTEXT": f"127.0.0.1:{plain}", "SASL_SSL": f"localhost:{encrypted}"}
        return node

    return make


def add_user(node, name, password, mechanism, *arguments):
    subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "users",
         "--entity-name", name, "--add-config", f"{mechanism}=[iterations=4096,password={password}]",
         *arguments], check=True, capture_output=True, timeout=60)


def librdkafka(node, protocol, mechanism, authority, user="alice", password=PASSWORD):
    return {"bootstrap.servers": node.addresses[protocol], "security.protocol": protocol,
            "ssl.ca.location": authority.path("ca.pem"), "sasl.mechanism": mechanism,
            "sasl.username": user, "sasl.password": password, "log_level": 0}


def produce(settings, topic, values):
    producer = confluent_kafka.Producer(settings)
    for value in values:
        producer.produce(topic, value, partition=0)
    assert producer.flush(60) == 0


@pytest.mark.parametrize("protocol", ["SASL_PLAINTEXT", "SASL_SSL"])
def test_every_client_by_every_mechanism(new_node, authority, java, protocol):
    node = new_node()
    password = "p a=ss"
    for mechanism in MECHANISMS[1:]:
        add_user(node, "carol", password, mechanism)
    bootstrap = node.addresses[protocol]
    context = ssl.create_default_context(cafile=authority.path("ca.pem"))
    for mechanism in MECHANISMS:
        user, secret = ("alice", PASSWORD) if mechanism == "PLAIN" else ("carol", password)
        topic = f"by-{mechanism}"
        settings = librdkafka(node, protocol, mechanism, authority, user, secret)
        produce(settings, topic, [b"one", b"two"])
        seen = readers.with_confluent(bootstrap, topic, 1, **settings)
        assert [one.value for one in seen] == [b"one", b"two"]
        python = {"security_protocol": protocol, "sasl_mechanism": mechanism, "ssl_context": context,
                  "sasl_plain_username": user, "sasl_plain_password": secret}
        assert seen == readers.with_kafka_python(bootstrap, topic, 1, **python)
        assert seen == readers.with_aiokafka(bootstrap, topic, 1, **python)
        module = "plain.Plain" if mechanism == "PLAIN" else "scram.Scram"
        quoted = secret.replace('"', '\\"')
        login = f'username="{user}" password="{quoted}"'
        properties = [
            f"security.protocol={protocol}", f"sasl.mechanism={mechanism}", "ssl.truststore.type=PEM",
            f"ssl.truststore.location={authority.path('ca.pem')}",
            f"sasl.jaas.config={MODULES}.{module}LoginModule required {login};"]
        assert seen == readers.with_java(java, bootstrap, topic, 1, *properties)
        config = node.folder / "client.properties"
        config.write_text("\n".join(one.replace("\\", "\\\\") for one in properties))
        listed = subprocess.run(
            [BINARY, "topics", "--list", "--bootstrap-server", bootstrap, "--command-config", config],
            check=True, capture_output=True, text=True)
        assert topic in listed.stdout


@pytest.mark.parametrize("mechanism", MECHANISMS)
@pytest.mark.parametrize("user, password", [("alice", "wrong-word"), ("mallory", "wrong-word")])
def test_strangers_stay_out(new_node, authority, mechanism, user, password):
    """They learn that they may not, and not whether the user is there."""
    node = new_node()
    if mechanism != "PLAIN":
        add_user(node, "alice", "right-word", mechanism)
    errors = []
    settings = librdkafka(node, "SASL_PLAINTEXT", mechanism, authority, user, password)
    producer = confluent_kafka.Producer(settings | {"error_cb": errors.append})
    wait_for(lambda: (producer.poll(0.1), errors)[1], "an error")
    assert errors[0].code() == confluent_kafka.KafkaError._AUTHENTICATION
    assert "wrong user name or password" in errors[0].str()
    assert f"authentication of 127.0.0.1 failed: unknown user or wrong password for \"{user}\"" in node.tail()
    text = node.output.read_text()
    assert not any(word in text for word in ("right-word", "wrong-word", "pobble"))


def test_a_password_changes_and_a_user_goes(new_node, authority):
    node = new_node()
    settings = librdkafka(node, "SASL_PLAINTEXT", "SCRAM-SHA-256", authority, "dora", "second")
    add_user(node, "dora", "first", "SCRAM-SHA-256")
    add_user(node, "dora", "second", "SCRAM-SHA-256")
    produce(settings, "events", [b"one"])
    subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "users",
         "--entity-name", "dora", "--delete-config", "SCRAM-SHA-256"], check=True, capture_output=True)
    errors = []
    producer = confluent_kafka.Producer(settings | {"error_cb": errors.append})
    wait_for(lambda: (producer.poll(0.1), errors)[1], "an error")
    assert errors[0].code() == confluent_kafka.KafkaError._AUTHENTICATION


def test_nothing_is_served_before_the_login(new_node):
    node = new_node(**{"sasl.server.max.receive.size": 10_000})
    port = int(node.addresses["SASL_PLAINTEXT"].split(":")[1])
    # Versions are told; Metadata, and a frame that is larger than any login, close the connection.
    assert wire.api_versions(port)[36] == (0, 2)
    for frame in (wire.request(3, 1, 1, struct.pack(">i", 0)), struct.pack(">i", 10_001)):
        with wire.connect(port) as connection:
            connection.sendall(frame)
            assert connection.recv(100) == b""
    assert "Metadata request before SASL authentication completed" in node.tail()
    with wire.connect(port) as connection:
        connection.sendall(wire.request(17, 1, 1, struct.pack(">h5s", 5, b"PLAIN")))
        wire.read_frame(connection)
        connection.sendall(wire.request(18, 0, 2, b""))
        assert struct.unpack_from(">ih", wire.read_frame(connection)) == (2, 34)
        assert connection.recv(100) == b""
    # Where nobody logs in, nobody can.
    with wire.connect(node.port) as connection:
        connection.sendall(wire.request(17, 1, 1, struct.pack(">h5s", 5, b"PLAIN")))
        assert struct.unpack_from(">ih", wire.read_frame(connection)) == (1, 34)


def test_silent_strangers_make_room(new_node, authority):
    """Whoever says nothing keeps nobody out, and the log has why it went."""
    node = new_node(**{"martlet.unauthenticated.connections.max": 4, "num.network.threads": 1})
    port = int(node.addresses["SASL_PLAINTEXT"].split(":")[1])
    strangers = [wire.connect(port) for _ in range(10)]
    assert strangers[0].recv(1) == b""
    produce(librdkafka(node, "SASL_PLAINTEXT", "PLAIN", authority), "events", [b"one"])
    wait_for(lambda: "martlet.unauthenticated.connections.max" in node.tail(), "a reason in the log")
    for stranger in strangers:
        stranger.close()


def test_messages_without_headers(new_node):
    """As older clients send them, after SaslHandshake 0."""
    node = new_node()
    port = int(node.addresses["SASL_PLAINTEXT"].split(":")[1])
    with wire.connect(port) as connection:
        connection.sendall(wire.request(17, 0, 1, struct.pack(">h5s", 5, b"PLAIN")))
        assert struct.unpack_from(">ih", wire.read_frame(connection)) == (1, 0)
        connection.sendall(wire.frame(b"\0bob\0pobble"))
        assert wire.read_frame(connection) == b""
        connection.sendall(wire.request(3, 1, 2, struct.pack(">i", 0)))
        assert struct.unpack_from(">i", wire.read_frame(connection)) == (2,)


def test_sessions_are_renewed_under_load(new_node, authority, java):
    """KIP-368: clients log in again each second, and no record is lost."""
    node = new_node(**{"connections.max.reauth.ms": 1000})
    settings = librdkafka(node, "SASL_PLAINTEXT", "PLAIN", authority)
    producer = confluent_kafka.Producer(settings | {"linger.ms": 0, "enable.idempotence": True})
    sent = 0

    def is_renewed():
        """For four seconds on end. A stall can outlast a session, whose connection is then closed."""
        nonlocal sent
        begun, before = time.monotonic(), node.output.read_text().count(ENDED)
        while time.monotonic() < begun + 4:
            producer.produce("events", b"%d" % sent, partition=0)
            sent += 1
            producer.poll(0.001)
        return node.output.read_text().count(ENDED) == before

    wait_for(is_renewed, "sessions that are renewed in time")
    assert producer.flush(30) == 0
    seen = readers.with_confluent(node.bootstrap, "events", 1)
    assert [one.value for one in seen] == [b"%d" % number for number in range(sent)]


def test_nodes_log_in_at_each_other(new_cluster):
    """As brokers and at controllers, in sessions of a second."""
    own = 'username="node" password="between us" user_node="between us"'
    cluster = new_cluster(3, **{
        "listener.security.protocol.map":
            "PLAINTEXT:PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
        "inter.broker.listener.name": "INTERNAL", "sasl.enabled.mechanisms": "PLAIN",
        "sasl.mechanism.inter.broker.protocol": "PLAIN",
        "sasl.mechanism.controller.protocol": "PLAIN", "connections.max.reauth.ms": 1000,
        "plain.sasl.jaas.config": f"{MODULES}.plain.PlainLoginModule required {own};"})
    for node in cluster.nodes:
        listeners = f"{node.overrides['listeners']},INTERNAL://127.0.0.1:{free_port()}"
        node.write_config({"listeners": listeners, "advertised.listeners": listeners})
    cluster.start()
    clients = {"bootstrap.servers": cluster.bootstrap, "acks": "all"}
    begun, sent = time.monotonic(), 0
    while time.monotonic() < begun + 3:
        produce(clients, "events", [b"%d" % sent])
        sent += 1
    cluster.healed()
    cluster.node(cluster.leader("events")).kill()
    produce(clients, "events", [b"last"])
    up = ",".join(node.bootstrap for node in cluster.nodes if node.is_up())
    assert len(readers.with_confluent(up, "events", 1)) == sent + 1


@pytest.mark.parametrize("settings, words", [
    ({"sasl.enabled.mechanisms": "DIGEST-MD5"}, "unsupported SASL mechanism DIGEST-MD5: use one of SCRAM"),
    ({"sasl.enabled.mechanisms": "GSSAPI"}, "GSSAPI requires a keytab"),
    ({"sasl.enabled.mechanisms": "OAUTHBEARER"}, "set sasl.oauthbearer.jwks.endpoint.url"),
    ({"plain.sasl.jaas.config": ""}, "listener.name.sasl_plaintext.plain.sasl.jaas.config"),
    ({"plain.sasl.jaas.config": PLAIN[:-1]}, "including the final semicolon"),
    ({"sasl.server.callback.handler.class": "com.example.Ldap"}, "com.example.Ldap, but custom Java classes are not supported"),
])
def test_a_wrong_configuration_stops_the_start(new_server, settings, words):
    node = new_server(**{
        "listeners": f"PLAINTEXT://127.0.0.1:{free_port()},SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms": "PLAIN", "plain.sasl.jaas.config": PLAIN} | settings)
    node.spawn()
    assert node.process.wait(30) == 1
    assert words in node.tail() and "pobble" not in node.tail()
