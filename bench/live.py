"""Single records from a producer to a consumer that waits for them, both librdkafka.

PEER_BOOTSTRAP=host:port and PEER_PID=number name another broker on this machine to measure by turns.
"""

import os
import pathlib
from collections.abc import Callable, Iterator

from floors import make_topics
from martlet_server import Server
from quiet import running_ns

RATE = 1000


def relayed(folder: pathlib.Path, load: Callable, rounds: int, seconds: int) -> Iterator[tuple]:
    """Lines for the table: what, unit, goal, figures."""
    nodes = {name: Server(folder / f"live-{name}", martlet_durability=name) for name in ("replicated", "flushed")}
    try:
        for node in nodes.values():
            node.start()
        servers = {name: (node.bootstrap, node.process.pid) for name, node in nodes.items()}
        if "PEER_BOOTSTRAP" in os.environ:
            servers["the peer"] = (os.environ["PEER_BOOTSTRAP"], int(os.environ["PEER_PID"]))
        for partitions in (1, 6, 100):
            yield from by_turns(servers, partitions, load, rounds, RATE * seconds)
    finally:
        for node in nodes.values():
            node.stop()


def by_turns(
        servers: dict[str, tuple[str, int]], partitions: int, load: Callable, rounds: int, count: int) -> Iterator[tuple]:
    topic, turns = f"live-{os.getpid()}-{partitions}", {name: [] for name in servers}
    for bootstrap, _ in servers.values():
        make_topics(bootstrap, [topic], partitions)
    for _ in range(rounds):
        for name, (bootstrap, pid) in servers.items():
            before = running_ns(pid)
            times = load("relay", bootstrap, topic, partitions, RATE, count)
            turns[name].append((*times, (running_ns(pid) - before) / 1e3 / count))
    for name, figures in turns.items():
        medians, tails, spent = zip(*figures, strict=True)
        yield f"a record to a consumer of {partitions} partitions, {name}, p50", "us", "", medians
        yield "the same, p99", "us", "", tails
        yield "the same, server CPU", "us", "", spent
