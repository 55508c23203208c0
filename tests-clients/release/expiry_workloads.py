"""Workloads whose records expire while they run."""

import time

import numbered_load
import tiered
from martlet_server import matching, wait_for
from workloads import TIMEOUT, Load, Workload


class TimedLoad(Load):
    """Remembers when it has sent each record."""

    def __init__(self, *arguments):
        self.sent = {}
        super().__init__(*arguments)

    def record(self, number):
        self.sent[number] = time.time()
        return super().record(number)


def check_expiry(start, sent, now):
    """`start` is a log start offset from before `now`, and `sent` has the time at which each record was sent."""
    assert start <= 0 or now - sent[start - 1] >= Expiry.SECONDS, f"record {start - 1} has expired early"


def check_followed(lines, loads):
    for load in loads:
        read = [(offset, number) for partition, offset, number in lines if partition == load.partition]
        assert read == [(number, number) for number in range(load.count)], f"partition {load.partition}"


class Expiry(Workload):
    """Thousands of segments of a tiered topic expire, none of them early, after a consumer has read them."""

    SECONDS = 120
    # Uploads that a fault has interrupted stay in the store until a sweep, which is minutes away.
    MAX_ORPHANS = 20
    output = ("expiring", 4)
    config = {}

    def start(self):
        self.create(*self.output, {"internal.segment.bytes": 16384, "retention.ms": self.SECONDS * 1000} | self.config)
        topic, partitions = self.output
        self.loads = [self.run(TimedLoad(self.cluster, topic, partition)) for partition in range(partitions)]
        self.follower = self.run(numbered_load.Follower(self.cluster, *self.output))

    def starts(self):
        found = self.offsets(tiered.EARLIEST)
        for start, load in zip(found, self.loads, strict=True):
            check_expiry(start, load.sent, time.time())
        return found

    def positions(self):
        self.starts()
        return super().positions()

    def local_segments(self):
        """Returns the replicas' segments that have records. A broker that was away during a move keeps a stray."""
        pattern = f"{self.output[0]}-[0-9]/*.log"
        paths = [path for node in self.cluster.nodes for path in matching(node.folder / "data", pattern)]
        try:
            return [path for path in paths if path.stat().st_size]
        except FileNotFoundError:  # deleted since the listing
            return paths

    def stored_segments(self):
        return matching(self.cluster.folder.parent / "store", f"{self.output[0]}-*/*/*.log")

    def finish(self):
        check_followed(self.follower.lines, self.loads)
        counts = [load.count for load in self.loads]
        wait_for(lambda: self.starts() == counts, "expiry of all records", self.SECONDS + TIMEOUT, 1)
        wait_for(lambda: not self.local_segments(), "deletion of the local segments", TIMEOUT, 1)
        wait_for(lambda: len(self.stored_segments()) <= self.MAX_ORPHANS, "deletion in the store", TIMEOUT, 1)
        return f"{sum(counts)} records, all read and expired; {len(self.stored_segments())} segments left in the store"


class LocalExpiry(Expiry):
    """The same without tiering."""

    output = ("fleeting", 1)
    config = {"remote.storage.enable": "false", "local.retention.bytes": -2}
