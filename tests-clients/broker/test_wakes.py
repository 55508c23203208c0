"""Requests of many connections that a node finds all at once: it is halted while they are sent."""

import contextlib
import os
import pathlib
import re
import socket

import pytest
import wire
from martlet_server import wait_for
from test_frames import create, watermarks

CONNECTIONS = 200


def writes(node):
    return int(re.search(r"syscw: (\d+)", pathlib.Path(f"/proc/{node.process.pid}/io").read_text())[1])


@pytest.fixture
def node(new_server):
    node = new_server(num_partitions=1, num_network_threads=1, martlet_durability="replicated")
    node.start()
    create(node, "crowded")
    return node


def one_wake(node, after_sending=lambda _: None):
    """Error and offset of each answer, and how many writes the node took for them."""
    frame = wire.produce("crowded", 0, wire.record_batch([b"robin"]))
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(wire.connect(node.port)) for _ in range(CONNECTIONS)]
        for connection in connections:
            connection.sendall(wire.request(18, 0, 1, b""))
            wire.read_frame(connection)
        node.pause()
        try:
            wait_for(lambda: os.waitid(os.P_PID, node.process.pid, os.WSTOPPED | os.WNOHANG), "halt of the node")
            before = writes(node)
            for connection in connections:
                connection.sendall(frame)
                after_sending(connection)
        finally:
            node.resume()
        results = sorted(wire.produce_result(wire.read_frame(connection)) for connection in connections)
        return results, writes(node) - before


def test_they_share_writes_and_are_written_when_answered(node):
    results, count = one_wake(node)
    assert results == [(0, 1 + number) for number in range(CONNECTIONS)]
    assert count < CONNECTIONS / 2
    node.kill()
    node.start()
    assert watermarks(node, "crowded") == (0, 1 + CONNECTIONS)


def test_who_has_ended_its_side_is_answered_too(node):
    results, _ = one_wake(node, lambda connection: connection.shutdown(socket.SHUT_WR))
    assert results == [(0, 1 + number) for number in range(CONNECTIONS)]
