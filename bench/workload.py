"""A kind of requests, as a file of workloads/ describes it, and what one turn of them costs a server."""

import dataclasses
import functools
import mmap
from collections.abc import Callable

import wire
from martlet_server import cpu_seconds

# What a workload of fetches reads again and again: more than the processor's caches hold.
FETCHED_BYTES = 200_000_000


@dataclasses.dataclass
class Workload:
    what: str
    requests: int  # of a turn
    records: int = 1
    size: int = 100
    key: str | None = None
    topics: int = 1
    partitions: int = 1  # of each
    connections: int = 1
    window: int = 1
    synced: bool = False
    fetched: bool = False  # each request reads one batch, of one partition
    rate: int = 0  # requests a second, one at a time; the figures are then round trips, not CPU
    wanted: list[float] = dataclasses.field(default_factory=list)  # for each figure, at most so much of Apache Kafka's

    @property
    def figures(self) -> list[tuple[str, str]]:
        """Names and units of what `run` gives."""
        if self.rate:
            return [("p50", "us"), ("p99", "us")]
        return [("CPU", "us" if self.records == 1 else "s/GB")]

    @functools.cached_property
    def batch(self) -> bytes:
        value = bytes(97 + index % 26 for index in range(self.size))
        return wire.record_batch([value] * self.records, key=self.key and self.key.encode())

    @property
    def fetched_batches(self) -> int:
        return FETCHED_BYTES // len(self.batch)

    def names(self, prefix: str) -> list[str]:
        return [f"{prefix}-{number}" for number in range(self.topics)]

    def produces(self, topics: list[str]) -> bytes:
        """A request for each partition."""
        return b"".join(wire.produce(name, number, self.batch) for number in range(self.partitions) for name in topics)

    def fetches(self, topic: str) -> bytes:
        """A request for each batch that `prepare` has written behind the topic's first record."""
        offsets = range(1, 1 + self.fetched_batches * self.records, self.records)
        return b"".join(wire.fetch(topic, 0, offset, max_bytes=len(self.batch)) for offset in offsets)

    def prepare(self, load: Callable, port: int, topics: list[str]) -> None:
        if self.fetched:
            load("flood", port, 1, 1, self.fetched_batches, input=self.produces(topics))

    def written(self, turns: int) -> int:
        """How many records a broker has at least that has refused none."""
        return (self.fetched_batches if self.fetched else turns * self.requests) * self.records

    def run(self, load: Callable, port: int, pid: int, topics: list[str]) -> list[float]:
        frames = self.fetches(topics[0]) if self.fetched else self.produces(topics)
        if self.rate:
            return load("roundtrip", port, self.rate, self.requests, input=frames)
        volume = self.requests * len(self.batch)
        if not self.fetched:
            touch_free_memory(volume)
        before = cpu_seconds(pid)
        _, received = load("flood", port, self.connections, self.window, self.requests, input=frames)
        spent = cpu_seconds(pid) - before
        assert received > volume or not self.fetched, f"{self.what}: {received:.0f} of {volume} bytes came"
        return [spent / self.requests * 1e6 if self.records == 1 else spent / volume * 1e9]


def touch_free_memory(size: int) -> None:
    """A virtual machine pays for the first use of a page that it has left free, several times what a write costs."""
    mmap.mmap(-1, 2 * size, flags=mmap.MAP_PRIVATE | mmap.MAP_ANONYMOUS | mmap.MAP_POPULATE).close()
