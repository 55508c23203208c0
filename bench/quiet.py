"""What a node costs that has nothing to do, and what work on old records costs a client of new ones."""

import os
import pathlib
import socket
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

import wire
from confluent_kafka import Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, OffsetSpec
from floors import least_server
from martlet_server import Server
from topics import acknowledged, create

PARTITIONS, SEGMENTS, SIZE, RATE = 1000, 3000, 1024, 1000
FRAME = wire.produce("new", 0, wire.record_batch([bytes(100)]))


def running_ns(pid: int) -> int:
    """What all threads have had of the cores; finer than the process' ticks."""
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))


def idle(folder: pathlib.Path, seconds: int) -> Iterator[tuple]:
    """Lines for the table: what, unit, goal, figures."""
    server = Server(folder / "idle")
    server.start()
    create(server.bootstrap, ["idle"], PARTITIONS)
    server.stop()
    server.start()
    time.sleep(2)  # The start is not measured.
    before = running_ns(server.process.pid)
    time.sleep(seconds)
    spent = running_ns(server.process.pid) - before
    yield f"idle with {PARTITIONS} partitions", "% of a core", "< 0.1", [spent / seconds / 1e7]
    yield "the same, resident memory", "MB", "< 28", [server.resident_bytes() / 1e6]
    status = pathlib.Path(f"/proc/{server.process.pid}/status").read_text()
    own = next(int(line.split()[1]) for line in status.splitlines() if line.startswith("RssAnon:"))
    yield "of that not pages of program files", "MB", "", [own * 1024 / 1e6]
    server.stop()


def evict(folder: pathlib.Path) -> None:
    """Takes the files of a folder out of the page cache."""
    for path in folder.glob("old-*/*"):
        with path.open("rb") as file:
            os.fsync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def start(folder: pathlib.Path, load: Callable, **settings: object) -> tuple[Server, Callable[[], float]]:
    """A node with the topic `old`, and what gives the p99 of a second of round trips to another one."""
    server = Server(folder, martlet_durability="replicated", **settings)
    server.start()
    create(server.bootstrap, ["old"], 4)
    create(server.bootstrap, ["new"], 1)
    acknowledged(server.port, "new", 0)
    return server, slowest_at(server.port, load)


def slowest_at(port: int, load: Callable) -> Callable[[], float]:
    return lambda: load("roundtrip", port, RATE, RATE, input=FRAME)[1]


def meanwhile(slowest: Callable[[], float], has_ended: Callable[[], bool]) -> float:
    seconds = [slowest()]
    while not has_ended():
        seconds.append(slowest())
    # It has ended within the last one.
    return statistics.median(seconds[:-1] or seconds)


def compared(
        beside: list[float], alone: list[float], what: str = "produce round trip", goal: str = "<= 2") -> Iterator[tuple]:
    yield f"{what} meanwhile, p99", "us", "", beside
    yield "the same, alone", "us", "", alone
    yield "ratio of the two", "", goal, [slow / fast for slow, fast in zip(beside, alone, strict=True)]


def cold_reader(
        folder: pathlib.Path, program: pathlib.Path, least: pathlib.Path, load: Callable, gigabytes: float,
        rounds: int) -> Iterator[tuple]:
    """The p99 of clients of new records, alone and while another reads from the disk.

    Their floors are the least server in C and a bare `fdatasync` meanwhile, which share only the machine with the node.
    """
    server, slowest = start(folder / "cold", load)
    count = int(gigabytes * 1e9 / SIZE)
    load("produce", server.bootstrap, "old", 4, count, SIZE, 1)
    rates, costs = [], []

    def turn(slowest: Callable[[], float]) -> tuple[float, float]:
        evict(server.folder / "data")
        alone = statistics.median(slowest() for _ in range(3))
        before = server.cpu_seconds()
        reader = subprocess.Popen([program, "consume", server.bootstrap, "old", "4", str(count)], stdout=subprocess.PIPE)
        beside = meanwhile(slowest, lambda: reader.poll() is not None)
        rates.append(gigabytes * 1000 / float(reader.communicate()[0]))
        costs.append((server.cpu_seconds() - before) / gigabytes)
        return beside, alone

    def by_turns(what: str, node: Callable[[], float], floor_is: str, floor: Callable[[], float]) -> Iterator[tuple]:
        ours, theirs = zip(*((turn(node), turn(floor)) for _ in range(rounds)), strict=True)
        yield from compared(*zip(*ours, strict=True), what)
        yield from compared(*zip(*theirs, strict=True), floor_is, goal="")

    with least_server(least, folder / "bystander") as (port, _):
        yield from by_turns("produce round trip", slowest, "round trip to the least server in C", slowest_at(port, load))
    server.stop()
    server = Server(server.folder, martlet_durability="flushed")
    server.start()
    yield from by_turns(
        "a synced record to its consumer", lambda: load("relay", server.bootstrap, "new", 1, RATE, RATE)[1],
        "fdatasync", lambda: load("fdatasync", folder / "synced", RATE, RATE, 100)[1])
    server.stop()
    yield f"the reader of {gigabytes:g} GB from disk", "MB/s", "", rates
    # In the turns of the floors the reader is the node's only client.
    yield "server CPU for it", "s/GB", "", costs[1::2]


def append_to_old(connection: socket.socket, timestamp: int) -> float:
    """The milliseconds of a round trip with one record."""
    request = wire.produce("old", 0, wire.record_batch([b"x"], timestamp))
    begun = time.monotonic()
    connection.sendall(request)
    assert wire.produce_result(wire.read_frame(connection))[0] == 0
    return (time.monotonic() - begun) * 1000


def many_segments(folder: pathlib.Path, rounds: int) -> Iterator[tuple]:
    """What the first search by time after a restart costs a producer of the same partition."""
    server = Server(folder / "segments", martlet_durability="replicated")
    server.start()
    create(server.bootstrap, ["old"], 1, {"segment.ms": "3500", "index.interval.bytes": "1", "retention.ms": "-1"})
    times = range(1000, 4000 * SEGMENTS + 1, 1000)
    with wire.connect(server.port) as connection:
        for timestamp in times:
            append_to_old(connection, timestamp)
    searches, longest, files = [], [], []
    for _ in range(rounds):
        server.stop()
        server.start()
        admin = AdminClient({"bootstrap.servers": server.bootstrap})
        admin.list_topics(timeout=30)
        evict(server.folder / "data")
        with wire.connect(server.port) as connection:
            append_to_old(connection, times[-1])
            begun, trips = time.monotonic(), []
            wanted = {TopicPartition("old", 0): OffsetSpec.for_timestamp(times[-1])}
            found, = admin.list_offsets(wanted, request_timeout=120).values()
            while not found.done():
                trips.append(append_to_old(connection, times[-1]))
                time.sleep(1 / RATE)  # the producer's pace
        assert found.result().offset == len(times) - 1
        searches.append(time.monotonic() - begun)
        longest.append(max(trips))
        files.append(len(os.listdir(f"/proc/{server.process.pid}/fd")))
    server.stop()
    yield f"search by time through {SEGMENTS} segments on disk", "s", "", searches
    yield "longest produce round trip to that partition meanwhile", "ms", "", longest
    yield "open files afterwards", "", "", files


def compaction(folder: pathlib.Path, load: Callable, gigabytes: float) -> Iterator[tuple]:
    """The same while a topic is compacted whose records have each key twice."""
    server, slowest = start(folder / "compaction", load, log_segment_bytes=16 << 20, log_cleaner_backoff_ms=100)
    count = int(gigabytes * 1e9 / SIZE)
    producer = Producer({"bootstrap.servers": server.bootstrap, "linger.ms": 20})
    for number in range(count):
        producer.produce("old", bytes(SIZE), str(number // 2))
        if number % 10_000 == 0:
            producer.flush()
    producer.flush()
    evict(server.folder / "data")
    alone = statistics.median(slowest() for _ in range(3))
    policy = ConfigEntry("cleanup.policy", "compact", incremental_operation=AlterConfigOpType.SET)
    topic = ConfigResource("topic", "old", incremental_configs=[policy])
    admin = AdminClient({"bootstrap.servers": server.bootstrap})
    admin.incremental_alter_configs([topic])[topic].result(30)
    begun, cleaned = time.monotonic(), server.folder / "data/cleaner-offset-checkpoint"
    beside = meanwhile(slowest, lambda: cleaned.exists() and cleaned.read_text().count("old ") == 4)
    yield f"compaction of {gigabytes:g} GB", "s", "", [time.monotonic() - begun]
    server.stop()
    yield from compared([beside], [alone])
