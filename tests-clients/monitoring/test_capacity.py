"""A node names the clients that stall it or fill its memory, and enforces its limits on real clients."""

import re
import struct

import confluent_kafka
import pytest

import wire
from martlet_server import free_port, wait_for
from planted import Clients, Doctor
from prometheus import get


@pytest.fixture
def new_node(new_server):
    def start(**settings):
        port = free_port()
        node = new_server(martlet_admin_listener=f"127.0.0.1:{port}", num_network_threads=1, **settings)
        node.start()
        return node, lambda: get(port, "/metrics")[2]

    return start


def test_a_long_step_names_its_request_and_client(new_node):
    node, metrics = new_node()
    assert 'martlet_longest_step_cpu_seconds{thread="controller"}' in metrics()
    names = 200_000
    with wire.connect(node.port) as connection:
        body = struct.pack(">i", names) + b"".join(b"\0\x08/%07d" % number for number in range(names))
        connection.sendall(wire.request(3, 1, 1, body, client=b"greedy"))
        wire.read_frame(connection)
        # The loop responds to this only after the end of that step.
        wire.api_versions(node.port)
    text = metrics()
    longest = float(re.search(r'martlet_longest_step_cpu_seconds{thread="loop-0"} (\S+)', text)[1])
    assert longest > 0.003
    # Whether the step is long depends on the machine.
    assert ("on Metadata from client id 'greedy' of User:ANONYMOUS" in node.tail()) == (longest > 0.05)
    assert ('martlet_long_steps_total{thread="loop-0",request="Metadata"}' in text) == (longest > 0.05)


def test_a_limit_rejects_only_new_groups(new_node, tmp_path):
    node, metrics = new_node()
    clients = Clients(node.bootstrap)
    clients.create("orders", replicas=1)
    clients.set_broker(1, "martlet.groups.max", 2)

    def commit(group):
        consumer = confluent_kafka.Consumer(
            {"bootstrap.servers": node.bootstrap, "group.id": group, "client.id": f"job-{group}"})
        try:
            consumer.commit(offsets=[confluent_kafka.TopicPartition("orders", 0, 0)], asynchronous=False)
        finally:
            consumer.close()

    for group in "121":
        commit(group)
    with pytest.raises(confluent_kafka.KafkaException, match="POLICY_VIOLATION"):
        commit("3")
    assert "the limit martlet.groups.max=2 was reached" in node.tail()
    assert 'martlet_items{kind="groups"} 2' in metrics()
    findings = {one["check"]: one["cause"] for one in Doctor(tmp_path, node.bootstrap).look()["findings"]}
    assert "created by client id 'job-*' of User:ANONYMOUS" in findings["many-items"]


def test_max_connections_is_logged(new_node):
    node, _ = new_node(max_connections=2)
    with wire.connect(node.port), wire.connect(node.port):
        wait_for(lambda: "the limit max.connections=2 was reached" in node.tail(), "a log line")
