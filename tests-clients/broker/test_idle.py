"""An idle node sleeps, and still has current metrics."""

import pathlib
import re
import statistics
import time
import urllib.request

import pytest
import wire
from martlet_server import free_port, wait_for
from test_frames import create


def wakeups(node):
    """The voluntary context switches of all threads, by thread id."""
    counts = {}
    for task in pathlib.Path(f"/proc/{node.process.pid}/task").iterdir():
        try:
            status = (task / "status").read_text()
        except (FileNotFoundError, ProcessLookupError):
            continue  # The thread has ended.
        counts[task.name] = int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", status, re.MULTILINE)[1])
    return counts


def wakeups_besides_heartbeats(node, seconds):
    """Observes a node for a while. Omits the busiest thread: the controller's, which sends heartbeats."""
    before = wakeups(node)
    time.sleep(seconds)
    counts = sorted(count - before.get(thread, 0) for thread, count in wakeups(node).items())
    return sum(counts[:-1])


def append(node, topic):
    with wire.connect(node.port, 60) as connection:
        connection.sendall(wire.produce(topic, 0, wire.record_batch([b"wren"])))
        error, offset = wire.produce_result(wire.read_frame(connection))
    assert error == 0
    return offset


def test_an_idle_node_sleeps(new_server):
    """A slow machine only postpones the quiet period: it cannot add wakeups to it."""
    node = new_server(num_partitions=3)
    node.start()
    create(node, "quiet")
    wait_for(lambda: wakeups_besides_heartbeats(node, 2.5) == 0, "a period without wakeups", seconds=120)


@pytest.mark.timing
def test_an_idle_node_wakes_rarely(new_server):
    node = new_server(num_partitions=3)
    node.start()
    create(node, "quiet")
    time.sleep(25)  # The work that follows the start is not measured.
    assert wakeups_besides_heartbeats(node, 30) < 30


@pytest.mark.timing
def test_a_node_starts_in_50_ms_and_idles_in_30_mb(new_server):
    """The bounds of bench/bench.py for the README's headline."""
    times = []
    for number in range(9):
        node = new_server(f"node-{number}")
        times.append(node.start())
        if number < 8:
            node.stop()
    wait_for(lambda: wakeups_besides_heartbeats(node, 2.5) == 0, "a period without wakeups", seconds=120)
    print(f"start: {statistics.median(times) * 1000:.0f} ms; idle: {node.resident_bytes() / 1e6:.1f} MB")
    assert statistics.median(times) < 0.05 and node.resident_bytes() < 30e6


def test_metrics_of_a_sleeping_node_are_current(new_server):
    port = free_port()
    node = new_server(martlet_admin_listener=f"127.0.0.1:{port}")
    node.start()
    create(node, "counted")

    def records_in():
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/metrics", timeout=60) as response:
            text = response.read().decode()
        found = re.search(r"^kafka_server_brokertopicmetrics_messagesin_total (\d+)", text, re.MULTILINE)
        return found and int(found[1])  # A stalled event loop may not have reported yet.

    for _ in range(3):
        count = append(node, "counted") + 1
        wait_for(lambda count=count: records_in() == count, f"{count} records in the metrics", seconds=60)
