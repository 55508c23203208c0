"""Single records from a producer to a consumer that waits for them: both librdkafka, or a consumer with a fetch
session, which is kafka-python.

PEER_BOOTSTRAP=host:port and PEER_PID=number name another broker on this machine to measure by turns.
"""

import contextlib
import os
import pathlib
from collections.abc import Callable, Iterator

import wire
from kafka import KafkaConsumer, TopicPartition
from martlet_server import Server
from quiet import running_ns
from topics import make_topics, port_of

RATE = 1000
SESSION_RECORDS = 300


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
        for partitions in (1, 100, 1000):
            yield from in_sessions(servers, partitions, rounds)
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


def in_sessions(servers: dict[str, tuple[str, int]], partitions: int, rounds: int) -> Iterator[tuple]:
    topic, turns = f"session-{os.getpid()}-{partitions}", {name: [] for name in servers}
    for bootstrap, _ in servers.values():
        make_topics(bootstrap, [topic], partitions)
    for _ in range(rounds):
        for name, (bootstrap, pid) in servers.items():
            turns[name].append(spent_on_session(bootstrap, pid, topic, partitions))
    for name, spent in turns.items():
        yield f"a record to a session of {partitions} partitions, {name}, server CPU", "us", "", spent


def spent_on_session(bootstrap: str, pid: int, topic: str, partitions: int) -> float:
    """Microseconds of the server's CPU for each record."""
    consumer = KafkaConsumer(bootstrap_servers=bootstrap, enable_auto_commit=False)
    with contextlib.closing(consumer), wire.connect(port_of(bootstrap)) as producer:
        assigned = [TopicPartition(topic, partition) for partition in range(partitions)]
        consumer.assign(assigned)
        for partition, offset in consumer.end_offsets(assigned).items():
            consumer.seek(partition, offset)

        def relay(count: int) -> None:
            for number in range(count):
                producer.sendall(wire.produce(topic, number % partitions, wire.record_batch([bytes(100)])))
                assert wire.produce_result(wire.read_frame(producer))[0] == 0
                assert consumer.poll(30_000), "no record came"

        relay(10)
        before = running_ns(pid)
        relay(SESSION_RECORDS)
        return (running_ns(pid) - before) / 1e3 / SESSION_RECORDS
