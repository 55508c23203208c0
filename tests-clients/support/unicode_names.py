"""Requests for tests of canonically equivalent names.

`MARTLET=path/to/martlet-0.1.0 python unicode_names.py` rewrites merged_names.tar.gz, a log directory in which that
release treated such names as equal."""

import pathlib
import struct
import subprocess
import tarfile
import tempfile

import wire
from martlet_server import BINARY, Server, wait_for

COMPOSED, DECOMPOSED = "Jos\u00e9", "Jose\u0301"
ARCHIVE = pathlib.Path(__file__).with_name("merged_names.tar.gz")
# With one partition, equivalent names have the same coordinator.
SETTINGS = {
    "offsets_topic_num_partitions": 1, "transaction_state_log_num_partitions": 1,
    "offsets_retention_minutes": 2**31 - 1}
# COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE, NOT_COORDINATOR, CONCURRENT_TRANSACTIONS
RETRIABLE = {14, 15, 16, 51}


def tool(node: Server, *arguments: str) -> str:
    """Runs a command line tool against the node, and returns its output."""
    command = [str(BINARY), *arguments, "--bootstrap-server", node.bootstrap]
    done = subprocess.run(command, check=False, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def alter(node: Server, entity_type: str, name: str, *change: str) -> None:
    tool(node, "configs", "--alter", "--entity-type", entity_type, "--entity-name", name, *change)


def string(text: str) -> bytes:
    return struct.pack(">h", len(text.encode())) + text.encode()


def call(node: Server, key: int, version: int, body: bytes, error_at: int) -> bytes:
    """Sends a request until its error code, at offset `error_at` of the response, is final. It must be 0."""
    def attempt() -> bytes | None:
        with wire.connect(node.port, timeout=60) as connection:
            connection.sendall(wire.request(key, version, 1, body))
            response = wire.read_frame(connection)
        (error,) = struct.unpack_from(">h", response, error_at)
        assert error == 0 or error in RETRIABLE, (key, error)
        return None if error else response
    return wait_for(attempt, f"response to API {key}", interval=0.05)


def find_coordinators(node: Server) -> None:
    """Creates the internal topics of both coordinators."""
    for key_type in (0, 1):
        call(node, 10, 1, string("any") + struct.pack(">b", key_type), 8)


def commit(node: Server, group: str, offset: int) -> None:
    """Commits an offset of partition t-0."""
    body = string(group) + struct.pack(">i", -1) + string("") + struct.pack(">qi", -1, 1) + string("t")
    call(node, 8, 2, body + struct.pack(">iiq", 1, 0, offset) + string(""), -2)


def committed(node: Server, group: str) -> int:
    """Returns the committed offset of partition t-0, or -1."""
    response = call(node, 9, 1, string(group) + struct.pack(">i", 1) + string("t") + struct.pack(">ii", 1, 0), -2)
    return struct.unpack_from(">q", response, -12)[0]


def init_producer(node: Server, transactional_id: str) -> tuple[int, int]:
    """Returns the producer id and epoch."""
    return struct.unpack_from(">qh", call(node, 22, 0, string(transactional_id) + struct.pack(">i", 60_000), 8), 10)


def write_merged_names(node: Server) -> None:
    """Creates each entry under one spelling, and removes or continues it under the other."""
    tool(node, "topics", "--create", "--topic", "t")
    find_coordinators(node)
    for entity_type, key, value in [
            ("users", "SCRAM-SHA-512", "[password=example]"), ("users", "producer_byte_rate", "1000"),
            ("groups", "consumer.session.timeout.ms", "50000")]:
        for name in (COMPOSED, "kept"):
            alter(node, entity_type, name, "--add-config", f"{key}={value}")
        alter(node, entity_type, DECOMPOSED, "--delete-config", key)
    commit(node, COMPOSED, 5)
    commit(node, DECOMPOSED, 7)
    commit(node, f"deleted-{COMPOSED}", 9)
    tool(node, "consumer-groups", "--delete", "--group", f"deleted-{DECOMPOSED}")
    producer = struct.pack(">qh", *init_producer(node, COMPOSED))
    call(node, 24, 0, string(DECOMPOSED) + producer + struct.pack(">i", 1) + string("t") + struct.pack(">ii", 1, 0), -2)
    for _ in range(2):  # The retry succeeds once the commit is complete.
        call(node, 26, 0, string(COMPOSED) + producer + b"\1", -2)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        node = Server(folder, **SETTINGS)
        node.start()
        try:
            write_merged_names(node)
        finally:
            # A clean shutdown could write a snapshot, which would hide the records.
            node.kill()
        with tarfile.open(ARCHIVE, "w:gz") as archive:
            archive.add(node.folder / "data", "data")


if __name__ == "__main__":
    main()
