"""A node runs its gateway and its Connect worker as child processes, and outlives them.

KILLS=60 .build/venv/bin/python -m pytest tests-clients/deployments/test_add_ons.py kills the gateway for a minute.
"""

import contextlib
import http.client
import json
import os
import pathlib
import signal
import socket
import subprocess
import time

import numbered_load
import pytest
import readers
from certificates import Authority
from confluent_kafka.admin import AdminClient, NewTopic
from connect_worker import ConnectWorker, source
from martlet_server import BINARY, children, free_port, wait_for

KILLS = int(os.environ.get("KILLS", "4"))


def request(port, method, path, body=None):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        connection.request(method, path, body, {"Content-Type": "application/vnd.kafka.json.v2+json"})
        response = connection.getresponse()
        return response.status, json.loads(response.read())


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] != "Z"
    except (FileNotFoundError, ProcessLookupError):
        return False


def only_child(node, other_than=None):
    return wait_for(lambda: [pid for pid in children(node.process.pid) if pid != other_than], "child process")[0]


@pytest.fixture
def with_gateway(new_server):
    def start(**settings):
        port = free_port()
        node = new_server(martlet_gateway_listener=f"http://127.0.0.1:{port}", **settings)
        node.start()
        wait_for(lambda: "The REST API is at" in node.tail(), "gateway port")
        return node, port

    return start


@contextlib.contextmanager
def undisturbed_clients(node):
    """Runs a producer and a consumer, and checks that they saw no error and lost no record."""
    admin = AdminClient({"bootstrap.servers": node.bootstrap})
    admin.create_topics([NewTopic("numbers", 1, 1)])["numbers"].result(30)
    load = numbered_load.Load(node, "numbers", 0, pause=0.005)
    follower = numbered_load.Follower(node, "numbers", 1)
    load.start()
    wait_for(lambda: load.acknowledged, "first acknowledged record")
    follower.start()
    yield
    before = len(load.acknowledged)
    wait_for(lambda: len(load.acknowledged) > before, "acknowledged record")
    load.ending.set()
    load.join()
    follower.ending.set()
    follower.join()
    assert (load.failed, follower.failed) == ([], [])
    numbered_load.check(node, [load], [follower.lines])
    assert node.process.poll() is None


def test_gateway_starts_on_the_first_connection(with_gateway):
    node, port = with_gateway()
    assert children(node.process.pid) == []
    with socket.create_connection(("127.0.0.1", node.port)):
        assert request(port, "GET", "/topics") == (200, [])
        child = only_child(node)
        assert os.readlink(f"/proc/{child}/cwd") == str(node.folder)
        # The child has not inherited the node's end of this connection, nor any log file.
        shared = open_files(child) & open_files(node.process.pid)
        assert len([name for name in shared if name.startswith("socket:")]) == 1, shared
        assert not [name for name in shared if "/data/" in name]
    node.stop()
    assert not is_running(child)
    assert "restarting" not in node.tail()


def open_files(pid):
    names = set()
    for entry in pathlib.Path(f"/proc/{pid}/fd").iterdir():
        with contextlib.suppress(FileNotFoundError):
            names.add(os.readlink(entry))
    return names


def test_clients_do_not_notice_a_gateway_that_is_killed_every_second(with_gateway):
    node, port = with_gateway()
    with undisturbed_clients(node):
        child = None
        for _ in range(KILLS):
            due = time.monotonic() + 1
            # The request waits in the socket's backlog until the next child accepts it.
            assert "numbers" in request(port, "GET", "/topics")[1]
            child = only_child(node, other_than=child)
            time.sleep(max(0, due - time.monotonic()))  # Paces the faults.
            os.kill(child, signal.SIGKILL)
            wait_for(lambda child=child: not is_running(child), "end of the gateway")
        assert request(port, "GET", "/topics")[0] == 200
    assert node.output.read_text().count("the gateway was terminated by signal 9") == KILLS
    node.stop()


def test_clients_do_not_notice_a_gateway_at_its_memory_limit(with_gateway):
    node, port = with_gateway(martlet_gateway_memory_max=32 << 20)
    body = json.dumps({"records": [{"value": "x" * 500_000}] * 30})

    def exceeds_limit():
        with contextlib.suppress(OSError, http.client.HTTPException):
            request(port, "POST", "/topics/large", body)
        return "more than martlet.gateway.memory.max=33554432; restarting" in node.output.read_text()

    def status():
        """Returns None if the gateway is killed again, because the last large request reached the new process."""
        try:
            return request(port, "GET", "/topics")[0]
        except (ConnectionError, http.client.IncompleteRead):
            return None

    with undisturbed_clients(node):
        admin = AdminClient({"bootstrap.servers": node.bootstrap})
        admin.create_topics([NewTopic("large", 1, 1)])["large"].result(30)
        wait_for(exceeds_limit, "restart at the memory limit", 120)
        assert wait_for(status, "response of the restarted gateway") == 200
    node.stop()


def test_gateway_restarts_after_a_crash(with_gateway):
    node, port = with_gateway()
    assert request(port, "GET", "/topics")[0] == 200
    child = only_child(node)
    os.kill(child, signal.SIGSEGV)
    # Where Swift is installed, the crash starts its backtracer, which must not hold up the restart.
    wait_for(lambda: children(child) or "Signal 11" in node.tail() or not is_running(child), "crash")
    with contextlib.suppress(ProcessLookupError):
        os.kill(child, signal.SIGKILL)
    wait_for(lambda: "the gateway was terminated by signal" in node.output.read_text(), "restart")
    assert request(port, "GET", "/topics")[0] == 200
    assert only_child(node) != child
    node.stop()


def test_children_exit_with_a_killed_node(with_gateway):
    node, port = with_gateway(
        martlet_connect_enabled="true", martlet_connect_listeners=f"http://127.0.0.1:{free_port()}")
    assert request(port, "GET", "/topics")[0] == 200
    wait_for(lambda: "Martlet Connect is at" in node.tail(), "Connect worker")
    pids = children(node.process.pid)
    assert len(pids) == 2
    # Even a child that no longer runs any code of its own must exit.
    os.kill(pids[0], signal.SIGSTOP)
    node.kill()
    wait_for(lambda: not any(map(is_running, pids)), "end of the children")


def test_a_crashed_worker_restarts_and_resumes_its_connectors(new_server, tmp_path):
    api = ConnectWorker(tmp_path / "api", "")
    node = new_server(
        martlet_connect_enabled="true", martlet_connect_listeners=api.properties["listeners"],
        martlet_connect_session_timeout_ms=1000, martlet_connect_heartbeat_interval_ms=200,
        group_min_session_timeout_ms=1000, group_initial_rebalance_delay_ms=0, martlet_log_format="json")
    node.start()
    api.process, api.output = node.process, node.output
    wait_for(api.is_healthy, "healthy worker")
    lines = node.folder / "lines"
    lines.write_text("before\n")
    # A relative path: the child has the node's working directory.
    api.call("PUT", "/connectors/lines/config", source("lines", "lines", "lines"), 201)
    wait_for(lambda: api.get("/connectors/lines/topics")["lines"]["topics"], "topic of the connector")
    child = only_child(node)
    os.kill(child, signal.SIGKILL)
    only_child(node, other_than=child)
    lines.write_text("before\nafter\n")

    def values():
        return {json.loads(one.value)["payload"] for one in readers.with_confluent(node.bootstrap, "lines", 1)}

    wait_for(lambda: values() == {"before", "after"}, "records of the restarted worker", 60)
    node.stop()
    for line in node.output.read_text().splitlines():
        assert line.startswith("Martlet ") or "level" in json.loads(line)


def test_https_gateway_keeps_the_nodes_tls_settings(new_server, tmp_path):
    authority = Authority(tmp_path)
    authority.sign("node")
    port = free_port()
    node = new_server(
        martlet_gateway_listener=f"https://127.0.0.1:{port}", ssl_enabled_protocols="TLSv1.3",
        ssl_keystore_location=authority.path("node.store.pem"), ssl_client_auth="required")
    node.start()
    wait_for(lambda: "The REST API is at" in node.tail(), "gateway port")

    def connects(version):
        command = ["openssl", "s_client", "-connect", f"127.0.0.1:{port}", version, "-verify_return_error",
                   "-CAfile", authority.path("ca.pem")]
        return subprocess.run(command, input=b"", capture_output=True, timeout=60, check=False).returncode == 0

    assert (connects("-tls1_3"), connects("-tls1_2")) == (True, False)
    node.stop()


def test_gateway_follows_a_rotated_trust_store(new_server, tmp_path):
    old, new = Authority(tmp_path / "old"), Authority(tmp_path / "new")
    for authority in (old, new):
        authority.sign("node")
    port, encrypted, rest = free_port(), free_port(), free_port()
    # The gateway connects to the first listener.
    node = new_server(
        port=port, listeners=f"SSL://127.0.0.1:{encrypted},PLAINTEXT://127.0.0.1:{port}",
        martlet_gateway_listener=f"http://127.0.0.1:{rest}", ssl_keystore_location=old.path("node.store.pem"),
        ssl_truststore_location=old.path("ca.pem"))
    node.start()
    wait_for(lambda: "The REST API is at" in node.tail(), "gateway port")
    assert request(rest, "GET", "/topics")[0] == 200
    first = only_child(node)
    prefix = "listener.name.ssl.ssl"
    subprocess.run(
        [BINARY, "configs", "--bootstrap-server", node.bootstrap, "--alter", "--entity-type", "brokers",
         "--entity-name", "1", "--add-config",
         f"{prefix}.keystore.location={new.path('node.store.pem')},{prefix}.truststore.location={new.path('ca.pem')}"],
        check=True, capture_output=True)
    only_child(node, other_than=first)
    assert request(rest, "GET", "/topics")[0] == 200
    node.stop()
    node.start()
    wait_for(lambda: node.output.read_text().count("The REST API is at") == 2, "gateway port")
    assert request(rest, "GET", "/topics")[0] == 200
    node.stop()


def test_node_runs_without_a_gateway_whose_port_is_in_use(new_server):
    with socket.create_server(("127.0.0.1", 0)) as other:
        node = new_server(martlet_gateway_listener=f"http://127.0.0.1:{other.getsockname()[1]}")
        node.start()
        wait_for(lambda: "the REST API is unavailable: The gateway cannot listen" in node.tail(), "error")
    node.stop()
