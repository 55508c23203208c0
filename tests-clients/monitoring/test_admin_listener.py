"""The admin listener follows HTTP/1.0 and 1.1, and rejects other requests."""

import http.client
import socket

import pytest

from martlet_server import Server, free_port


@pytest.fixture(scope="module")
def port(tmp_path_factory):
    port = free_port()
    server = Server(tmp_path_factory.mktemp("admin"), martlet_admin_listener=f"127.0.0.1:{port}")
    server.start()
    yield port
    server.stop()


def exchange(port, request, *, closes=False):
    """Returns all bytes until the node closes the connection."""
    with socket.create_connection(("127.0.0.1", port), timeout=30) as connection:
        connection.sendall(request)
        if closes:
            connection.shutdown(socket.SHUT_WR)
        return connection.makefile("rb").read()


def test_one_connection_serves_every_route(port):
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    for method, path, status in [
            ("GET", "/health/", 200), ("GET", "/metrics?names=confluen%74", 200), ("GET", "/metrics/clients", 200),
            ("GET", "/metrics?names=other", 400), ("GET", "/log-time/t/0/0", 200), ("GET", "/log-time/t/x/0", 400),
            ("GET", "/", 404), ("GET", "/health?=&&", 200), ("POST", "/health", 404), ("HEAD", "/health", 404)]:
        connection.request(method, path)
        response = connection.getresponse()
        response.read()
        assert (response.status, response.will_close) == (status, False), path


def test_http_1_0_gets_all_metrics_without_chunks(port):
    head, body = exchange(port, b"GET /metrics HTTP/1.0\r\n\r\n").split(b"\r\n\r\n", 1)
    assert head.startswith(b"HTTP/1.0 200") and body.startswith(b"# ") and b"\r" not in body


def test_pipelined_requests_are_served_after_the_client_has_finished_sending(port):
    requests = b"GET /metrics HTTP/1.1\r\nHost: a\r\n\r\nGET /health HTTP/1.1\r\nHost: a\r\n\r\n"
    assert exchange(port, requests, closes=True).endswith(b'{"status":"up"}\n')


def test_a_malformed_request_is_rejected(port):
    assert exchange(port, b"\x00\x01 nonsense\r\n\r\n").startswith(b"HTTP/1.1 400")
