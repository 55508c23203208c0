"""A node's TLS record layer, with OpenSSL and Java as its peers."""

import random
import socket
import ssl
import subprocess

import pytest
import readers
import wire
from certificates import Authority
from martlet_server import Server, free_port, wait_for

BATCH = wire.record_batch([random.Random(1).randbytes(100_000)])


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    """A node with a plaintext listener on `port` and a TLS listener on `tls_port`."""
    folder = tmp_path_factory.mktemp("records")
    authority = Authority(folder / "certificates")
    authority.sign("node")
    port, tls_port = free_port(), free_port()
    server = Server(
        folder,
        port,
        listeners=f"PLAINTEXT://127.0.0.1:{port},SSL://127.0.0.1:{tls_port}",
        ssl_keystore_location=authority.path("node.store.pem"),
    )
    server.tls_port, server.authority = tls_port, authority.path("ca.pem")
    try:
        server.start(60)
        yield server
    finally:
        server.kill()


def create(node, topic, partitions=1):
    """Creates a topic, and returns once its first partition can be read."""
    flags = ["--create", "--topic", topic, "--partitions", str(partitions)]
    command = [node.command()[0], "topics", "--bootstrap-server", node.bootstrap, *flags]
    subprocess.run(command, check=True, capture_output=True)

    def is_readable():
        with wire.connect(node.port, 60) as connection:
            connection.sendall(wire.fetch(topic, 0, 0, max_wait=0))
            error_at = 14 + len(topic) + 8
            return wire.read_frame(connection)[error_at : error_at + 2] == b"\0\0"

    wait_for(is_readable, f"leader of {topic}", 60)


def connect(node, context, session=None):
    """Connects with a small receive buffer, so that the node's socket fills."""
    connection = socket.socket()
    connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16_384)
    connection.settimeout(60)
    connection.connect(("127.0.0.1", node.tls_port))
    return context.wrap_socket(connection, server_hostname="127.0.0.1", session=session)


@pytest.mark.parametrize("version", ["TLSv1_2", "TLSv1_3"])
def test_a_slow_reader_receives_the_same_responses_as_in_plaintext(node, version):
    create(node, version)
    context = ssl.create_default_context(cafile=node.authority)
    context.maximum_version = ssl.TLSVersion[version]
    with connect(node, context) as encrypted, wire.connect(node.port, 60) as plain:
        encrypted.sendall(wire.produce(version, 0, BATCH) * 10)
        results = [wire.produce_result(wire.read_frame(encrypted)) for _ in range(10)]
        assert results == [(0, offset) for offset in range(10)]
        # The responses exceed the largest send buffer of a default kernel.
        requests = [wire.fetch(version, 0, n % 3, correlation=n) for n in range(8)]
        encrypted.sendall(b"".join(requests))
        for request in requests:
            plain.sendall(request)
            expected = wire.read_frame(plain)
            assert len(expected) > 800_000
            assert wire.read_frame(encrypted) == expected


def test_sessions_are_resumed_and_closed_cleanly(node):
    context = ssl.create_default_context(cafile=node.authority)
    session = None
    for is_resumed in (False, True):
        with connect(node, context, session) as connection:
            connection.sendall(wire.request(18, 0, 7, b""))
            assert wire.read_frame(connection)[:6] == b"\0\0\0\7\0\0"
            assert (connection.version(), connection.session_reused) == ("TLSv1.3", is_resumed)
            session = connection.session
            # Fails unless the node responds with close_notify.
            connection.unwrap().close()


@pytest.mark.slow
def test_java_updates_its_keys(node, java, tmp_path, monkeypatch):
    """Java requests an update whenever it has sent or received its limit of bytes."""
    create(node, "rekeyed", 2)
    limits = tmp_path / "java.security"
    limits.write_text("jdk.tls.keyLimits=AES/GCM/NoPadding KeyUpdate 2^16\n")
    monkeypatch.setenv(
        "JAVA_TOOL_OPTIONS", f"-Djava.security.properties={limits} -Djavax.net.debug=ssl:handshake"
    )
    client = [
        "security.protocol=SSL",
        "ssl.truststore.type=PEM",
        f"ssl.truststore.location={node.authority}",
    ]
    bootstrap = f"127.0.0.1:{node.tls_port}"
    runs = {
        "WriteTopic": ["none", "20000", *client],
        "ReadTopic": ["2", "max.partition.fetch.bytes=50000", *client],
    }
    for program, arguments in runs.items():
        command = [*java.command(program), bootstrap, "rekeyed", *arguments]
        done = subprocess.run(command, check=True, capture_output=True, text=True, timeout=300)
        assert done.stderr.count("Produced KeyUpdate") >= 4, program
        assert done.stderr.count("Consuming KeyUpdate") >= 3, program
    assert len(done.stdout.splitlines()) == 20_000
    assert len(readers.with_confluent(node.bootstrap, "rekeyed", 2)) == 20_000
    assert "TLS failed" not in node.output.read_text()
