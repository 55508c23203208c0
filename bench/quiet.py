"""What a node costs that has nothing to do, and what work on old records costs a client of new ones."""

import os
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator

import wire
from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource
from floors import least_server
from martlet_server import Server
from topics import acknowledged, create

PARTITIONS, SIZE, RATE = 1000, 1024, 1000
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


def compared(beside: list[float], alone: list[float], when: str = "meanwhile", goal: str = "<= 2") -> Iterator[tuple]:
    yield f"produce round trip {when}, p99", "us", "", beside
    yield "the same, alone", "us", "", alone
    yield "ratio of the two", "", goal, [slow / fast for slow, fast in zip(beside, alone, strict=True)]


def cold_reader(
        folder: pathlib.Path, program: pathlib.Path, least: pathlib.Path, load: Callable, gigabytes: float,
        rounds: int) -> Iterator[tuple]:
    """The p99 of a client of new records, alone and while another reads from the disk.

    Its floor is that of the least server in C meanwhile, which has no part in the reading.
    """
    server, slowest = start(folder / "cold", load)
    count = int(gigabytes * 1e9 / SIZE)
    load("produce", server.bootstrap, "old", 4, count, SIZE, 1)
    rates = []

    def turn(slowest: Callable[[], float]) -> tuple[float, float]:
        evict(server.folder / "data")
        alone = statistics.median(slowest() for _ in range(3))
        reader = subprocess.Popen([program, "consume", server.bootstrap, "old", "4", str(count)], stdout=subprocess.PIPE)
        beside = meanwhile(slowest, lambda: reader.poll() is not None)
        rates.append(gigabytes * 1000 / float(reader.communicate()[0]))
        return beside, alone

    with least_server(least, folder / "bystander") as (port, _):
        node, floor = zip(*((turn(slowest), turn(slowest_at(port, load))) for _ in range(rounds)), strict=True)
    server.stop()
    yield f"a reader of {gigabytes:g} GB from disk", "MB/s", "", rates
    yield from compared(*zip(*node, strict=True))
    yield from compared(*zip(*floor, strict=True), "to the least server in C meanwhile", goal="")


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
