"""Counts the instructions that a node executes for a small produce and a small fetch.

Unlike times, these counts hardly depend on the machine's load. MARTLET=PATH selects the binary.
"""

import pathlib
import socket
import subprocess
import sys
import tempfile
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests-clients/support"))

import martlet_server
import wire
from topics import acknowledged, create

REQUESTS = 3000
TOPIC = "counted"


def count(pid: int, folder: pathlib.Path, request: Callable[[int], None]) -> float:
    """Returns the user-space instructions of all threads for each call of `request`."""
    for number in range(200):
        request(number)
    subprocess.run(["callgrind_control", "--zero", str(pid)], check=True, capture_output=True)
    for number in range(REQUESTS):
        request(number)
    subprocess.run(["callgrind_control", "--dump", str(pid)], check=True, capture_output=True)
    newest = max(folder.glob("calls.*"), key=lambda path: path.stat().st_mtime_ns)
    total = next(line for line in newest.read_text().splitlines() if line.startswith("summary:"))
    return int(total.split()[1]) / REQUESTS


def measure(connection: socket.socket, pid: int, folder: pathlib.Path) -> None:
    batch = wire.record_batch([bytes(100)])

    def produce(_: int) -> None:
        connection.sendall(wire.produce(TOPIC, 0, batch, acks=1))
        if error := wire.produce_result(wire.read_frame(connection))[0]:
            sys.exit(f"Produce failed with error code {error}")

    def fetch(offset: int) -> None:
        connection.sendall(wire.fetch(TOPIC, 0, offset + 1, max_bytes=len(batch)))
        if len(wire.read_frame(connection)) < len(batch):
            sys.exit(f"Fetch returned no record at offset {offset + 1}")

    print(f"| instructions to produce one 100 B record | {count(pid, folder, produce):.0f} |")
    print(f"| instructions to fetch one 100 B record | {count(pid, folder, fetch):.0f} |")


def main() -> None:
    with tempfile.TemporaryDirectory() as name:
        folder = pathlib.Path(name)
        # Callgrind cannot read Swift's debug information.
        stripped = folder / "martlet"
        subprocess.run(["strip", "--strip-debug", "-o", stripped, martlet_server.BINARY], check=True)
        martlet_server.BINARY = folder / "profiled"
        martlet_server.BINARY.write_text(
            "#!/bin/sh\nexec valgrind -q --tool=callgrind "
            f'--callgrind-out-file={folder}/calls {stripped} "$@"\n')
        martlet_server.BINARY.chmod(0o755)
        server = martlet_server.Server(folder / "node")
        try:
            server.start(300)
            create(server.bootstrap, [TOPIC], 1)
            acknowledged(server.port, TOPIC, 0)
            assert server.process is not None
            with wire.connect(server.port, 60) as connection:
                measure(connection, server.process.pid, folder)
        finally:
            server.kill()


if __name__ == "__main__":
    main()
