"""Many producers of Java's client, with keys and linger 0 (Crowd.java).

The more records a producer has under way, the more of them share a request, and the less each costs.
"""

import pathlib
import subprocess
from collections.abc import Iterator

from martlet_server import ROOT, Server
from topics import count_records, create

PRODUCERS, PARTITIONS, RECORDS = 500, 100, 150_000
WINDOWS = (1, 5, 10, 100)


def measure(folder: pathlib.Path, durability: str, rounds: int) -> Iterator[tuple]:
    """Lines for the table: what, unit, goal, figures."""
    server = Server(folder / f"crowd-{durability}", martlet_durability=durability)
    server.start()
    create(server.bootstrap, ["crowd"], PARTITIONS)
    command = ["java", "-Dslf4j.internal.verbosity=ERROR", "-cp", ROOT / ".build/java/*", ROOT / "bench/Crowd.java",
               server.bootstrap, "crowd", str(PRODUCERS)]
    try:
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as crowd:
            # The first round warms up.
            turns = [[turn(server, crowd, window) for window in WINDOWS] for _ in range(rounds + 1)][1:]
        assert count_records(server.bootstrap, ["crowd"], PARTITIONS) == (rounds + 1) * len(WINDOWS) * RECORDS
    finally:
        server.stop()
    for window, figures in zip(WINDOWS, zip(*turns, strict=True), strict=True):
        spent, shared = zip(*figures, strict=True)
        what = f"{PRODUCERS} producers of Java, {window} under way from each, {durability}"
        yield f"{what}: server CPU for a record", "us", "<= 12", spent
        yield "records in a request", "", "", shared


def turn(server: Server, crowd: subprocess.Popen, window: int) -> tuple[float, float]:
    """Microseconds of the server's CPU for a record, and records in a request."""
    before = server.cpu_seconds()
    print(window, RECORDS, file=crowd.stdin, flush=True)
    requests = float(crowd.stdout.readline())
    return (server.cpu_seconds() - before) / RECORDS * 1e6, RECORDS / requests
