"""A node with a low limit of open files."""

import contextlib
import resource

import confluent_kafka
import pytest
import wire
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import Server, wait_for


@pytest.fixture
def limited_server(tmp_path):
    """Starts a node after a `ulimit` command of the shell."""
    servers = []

    def start(flags):
        server = Server(tmp_path / "node", num_network_threads=2)
        command = server.command()
        server.command = lambda: ["sh", "-c", f'ulimit {flags} && exec "$@"', "sh", *command]
        servers.append(server)
        server.start()
        return server

    yield start
    for server in servers:
        server.kill()


def is_served(connection):
    try:
        connection.sendall(wire.request(18, 0, 7, b""))
        return bool(wire.read_frame(connection))
    except ConnectionError:
        return False


def produce(producer, partitions):
    """Sends one record to each partition of `t`, and expects all to be acknowledged."""
    errors = []
    for partition in partitions:
        producer.produce(
            "t", b"v", partition=partition, on_delivery=lambda error, _: errors.append(error))
    assert producer.flush(120) == 0
    assert errors == [None] * len(partitions)


def test_raises_the_soft_limit_to_the_hard_limit(limited_server):
    server = limited_server("-Sn 256")
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    assert resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE) == (hard, hard)
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(wire.connect(server.port, 60)) for _ in range(300)]
        assert all(map(is_served, connections))
        admin = AdminClient({"bootstrap.servers": server.bootstrap})
        admin.create_topics([NewTopic("t", 1, 1)])["t"].result(60)
        produce(confluent_kafka.Producer({"bootstrap.servers": server.bootstrap}), [0])


def test_rejects_connections_and_serves_more_partitions_than_descriptors(limited_server):
    server = limited_server("-n 128")
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    admin.create_topics([NewTopic("t", 150, 1)])["t"].result(60)
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    wait_for(
        lambda: all(p.leader >= 0 for p in producer.list_topics("t", 30).topics["t"].partitions.values()),
        "leaders")
    produce(producer, [0])
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(wire.connect(server.port, 60)) for _ in range(200)]
        assert 20 < sum(map(is_served, connections)) < 100
        produce(producer, range(150))
    wait_for(server.answers, "response on a new connection", interval=0.05)
    server.stop()
    assert "taken offline" not in server.output.read_text()
    assert (server.folder / "data/.kafka_cleanshutdown").exists()


def test_recovers_after_no_descriptor_was_free(limited_server):
    server = limited_server("-n 256")
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    admin.create_topics([NewTopic("t", 2, 1)])["t"].result(60)
    producer = confluent_kafka.Producer({"bootstrap.servers": server.bootstrap})
    produce(producer, [0])
    resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (3, 256))
    producer.produce("t", b"v", partition=1)
    with wire.connect(server.port, 60) as waiting:
        wait_for(lambda: "out of file descriptors" in server.tail(), "warning", interval=0.05)
        resource.prlimit(server.process.pid, resource.RLIMIT_NOFILE, (256, 256))
        assert is_served(waiting)
    produce(producer, [0, 1])
    server.stop()
    assert "taken offline" not in server.output.read_text()
