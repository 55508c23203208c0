"""Compression and levels of detail of /metrics, and health checks while clients hold many connections."""

import contextlib
import gzip
import http.client
import json
import re
import resource
import socket

import confluent_kafka
import pytest
import wire
from connect_worker import ConnectWorker
from console_browser import Gateway
from martlet_server import ROOT, free_port, wait_for
from prometheus import get
from share_queues import create_topic, produce

MONITORING = ROOT / "docs/monitoring"


@pytest.fixture
def watched(new_server):
    """A node, and the port of its admin listener."""
    port = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{port}", offsets_topic_num_partitions=1)
    node.start()
    return node, port


def commit(cluster, group, topic, partitions, offset):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": cluster.bootstrap, "group.id": group})
    offsets = [confluent_kafka.TopicPartition(topic, number, offset) for number in range(partitions)]
    consumer.commit(offsets=offsets, asynchronous=False)
    consumer.close()


def series(text):
    return {line.rsplit(" ", 1)[0] for line in text.splitlines() if not line.startswith("#")}


def hold(stack, port, count, request=b""):
    """Opens connections that send `request`, and never read."""
    for _ in range(count):
        connection = stack.enter_context(socket.socket())
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1024)
        connection.connect(("127.0.0.1", port))
        with contextlib.suppress(ConnectionError):
            connection.sendall(request)


def test_metrics_are_compressed_on_request(watched):
    node, port = watched
    create_topic(node, "events", 200)
    wait_for(lambda: 'leader{topic="events",partition="199"}' in get(port, "/metrics")[2], "partitions")
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        bodies = {}
        for accepted, encoding in [("gzip", "gzip"), ("gzip;q=0", None)]:
            connection.request("GET", "/metrics", headers={"Accept-Encoding": accepted})
            response = connection.getresponse()
            assert (response.headers["Content-Encoding"], response.headers["Vary"]) == (encoding, "Accept-Encoding")
            bodies[encoding] = response.read()
    assert len(bodies["gzip"]) * 5 < len(bodies[None])
    compressed, plain = series(gzip.decompress(bodies["gzip"]).decode()), series(bodies[None].decode())
    assert {name for name in compressed if "events" in name} == {name for name in plain if "events" in name}


def test_an_unknown_level_of_detail_is_rejected(watched):
    status, _, text = get(watched[1], "/metrics?detail=less")
    assert (status, text) == (400, "unknown level detail=less; valid values: full, summary\n")


def test_a_summary_has_the_metrics_of_the_alerts_and_the_dashboard(watched, new_prometheus):
    node, port = watched
    create_topic(node, "events", 3)
    produce(node, "events", [(str(number), "v") for number in range(100)])
    commit(node, "readers", "events", 3, 1)
    full, summary = (series(get(port, f"/metrics?detail={level}")[2]) for level in ("full", "summary"))
    assert not [name for name in summary if 'partition="' in name]
    omitted = {name.split("{")[0] for name in full} - {name.split("{")[0] for name in summary}
    panels = json.loads((MONITORING / "dashboard.json").read_text())
    assert omitted and not omitted & set(re.findall(r"\w+", (MONITORING / "alerts.yml").read_text() + str(panels)))
    prometheus = new_prometheus([port], path="/metrics?detail=summary")
    prometheus.wait_for('kafka_consumergroup_lag_sum{consumergroup="readers"}', 97)
    assert prometheus.ask('kafka_log_log_size{topic="events"} > 0') and not prometheus.ask("kafka_consumergroup_lag")


def test_a_scrape_requests_the_ends_of_idle_remote_partitions(new_cluster):
    cluster = new_cluster(3, offsets_topic_num_partitions=1)
    ports = [free_port() for _ in cluster.nodes]
    for node, port in zip(cluster.nodes, ports, strict=True):
        node.write_config({"martlet.admin.listener": f"127.0.0.1:{port}"})
    cluster.start()
    create_topic(cluster, "events", 3)
    commit(cluster, "readers", "events", 3, 0)
    for lag in (100, 200):
        produce(cluster, "events", [(str(number), "v") for number in range(100)])
        line = f'kafka_consumergroup_lag_sum{{consumergroup="readers"}} {lag}\n'
        wait_for(lambda line=line: any(line in get(port, "/metrics")[2] for port in ports), f"a lag of {lag}")


def test_kafka_clients_cannot_lock_out_the_admin_listener(watched):
    node, port = watched
    resource.prlimit(node.process.pid, resource.RLIMIT_NOFILE, (256, 256))
    with contextlib.ExitStack() as stack:
        with pytest.raises(ConnectionError):
            for _ in range(256):
                connection = stack.enter_context(wire.connect(node.port, 60))
                connection.sendall(wire.request(18, 0, 7, b""))
                if not wire.read_frame(connection):
                    raise ConnectionResetError
        hold(stack, port, 100)
        assert [get(port, path)[0] for path in ("/health", "/ready?quorum", "/metrics")] == [200] * 3
    assert "the admin listener (martlet.admin.listener) is at its limit of 8 connections" in node.output.read_text()


def test_clients_that_do_not_read_cannot_lock_out_the_admin_listener(watched):
    _, port = watched
    with contextlib.ExitStack() as stack:
        # The responses of each connection exceed the socket's buffers.
        hold(stack, port, 6, b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n" * 300)
        assert [get(port, path)[0] for path in ("/health", "/ready?quorum", "/metrics")] == [200] * 3
        hold(stack, port, 100, b"GET /metrics HTTP/1.1\r\n")
        assert [get(port, path)[0] for path in ("/health", "/ready?quorum", "/metrics")] == [200] * 3


def test_clients_cannot_lock_out_the_health_checks_of_the_gateway_and_connect(server, tmp_path):
    with contextlib.ExitStack() as stack:
        gateway = Gateway(tmp_path, server.bootstrap)
        stack.callback(gateway.stop)
        worker = ConnectWorker(tmp_path / "worker", server.bootstrap).start()
        stack.callback(worker.stop)
        unfinished = (
            "POST {} HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: 9\r\n\r\n")
        for service, check, path in [(gateway, "/ready", "/subjects/s"), (worker, "/health", "/connectors")]:
            resource.prlimit(service.process.pid, resource.RLIMIT_NOFILE, (200, 200))
            for request in (b"", unfinished.format(path).encode()):
                with contextlib.ExitStack() as clients:
                    hold(clients, service.port, 250, request)
                    assert get(service.port, check)[0] == 200
            assert "closes the least recently used one" in service.output.read_text()
