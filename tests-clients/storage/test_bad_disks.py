"""A bad block does not stop a node, and `doctor` shows the files that it keeps."""

import contextlib
import pathlib
import struct
import subprocess

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import gray_faults
import wire
from martlet_server import BINARY, free_port, wait_for

CORRUPT_MESSAGE = 2


def call(server, request):
    with wire.connect(server.port) as connection:
        connection.sendall(request)
        return wire.read_frame(connection)


def fetch_error(server, offset):
    """Returns None if the broker closes the connection."""
    with contextlib.suppress(OSError, EOFError):
        return struct.unpack_from(">h", call(server, wire.fetch("t", 0, offset, max_wait=0)), 23)[0]


def fill(server):
    """Writes four batches of 100 kB."""
    admin = AdminClient({"bootstrap.servers": server.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("t", 1, 1)])["t"].result(30)
    wait_for(lambda: fetch_error(server, 0) == 0, "a leader")
    for offset in range(4):
        request = wire.produce("t", 0, wire.record_batch([bytes(100_000)]))
        assert wire.produce_result(call(server, request)) == (0, offset)


@pytest.mark.parametrize("cached", [0, 1])
def test_a_fetch_reports_a_bad_block_as_damage(new_server, tmp_path, cached):
    library, rule = tmp_path / "bad_block.so", tmp_path / "rule"
    source = pathlib.Path(gray_faults.__file__).with_name("bad_block.c")
    subprocess.run(["gcc", "-shared", "-fPIC", "-Wall", "-o", library, source, "-ldl"], check=True)
    server = new_server()
    server.fault_variables = {"LD_PRELOAD": str(library), "BAD_BLOCK": str(rule)}
    server.start()
    fill(server)
    [segment] = (server.folder / "data/t-0").glob("*.log")
    rule.write_text(f"{segment.stat().st_ino} {37 * 4096} {cached}")
    wait_for(lambda: fetch_error(server, 1) == CORRUPT_MESSAGE, "an error for the second batch", interval=0.05)
    assert "a block is unreadable" in server.output.read_text()
    wait_for(lambda: fetch_error(server, 0) == fetch_error(server, 2) == 0, "the other batches")


def test_doctor_shows_a_stray(new_server):
    server = new_server(martlet_admin_listener=f"127.0.0.1:{free_port()}")
    server.start()
    fill(server)
    server.stop()
    (server.folder / "data/t-0").rename(server.folder / "data/other-0")
    server.start()
    command = [BINARY, "doctor", "--bootstrap-server", server.bootstrap, "--seconds", "1"]
    wait_for(lambda: "[stray-replicas]" in subprocess.run(command, capture_output=True, text=True, check=False).stdout,
             "the finding")


def test_a_single_node_rejects_an_order_of_directories_that_hides_its_metadata(new_server, tmp_path):
    first, second = tmp_path / "first", tmp_path / "second"
    server = new_server(log_dirs=f"{first},{second}")
    server.start()
    fill(server)
    server.stop()
    server.overrides["log.dirs"] = f"{second},{first}"
    server.spawn()
    assert server.process.wait(60) != 0
    assert f"set metadata.log.dir={first}" in server.tail()
    server.overrides["metadata.log.dir"] = str(first)
    server.start()
    wait_for(lambda: fetch_error(server, 3) == 0, "the records")
