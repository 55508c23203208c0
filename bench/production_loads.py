"""The workloads of production.py."""

import dataclasses


@dataclasses.dataclass
class Load:
    """Keyed JSON records of 1 KB, which one consumer reads while they are produced."""

    title: str
    partitions: int = 100
    rate: int = 10_000  # records a second; 0 is unlimited, for one producer only
    nodes: int = 1  # also the replication factor
    seconds: float = 3  # of a turn
    rounds: int = 3
    producers: int = 1
    per_transaction: int = 0  # records; latency then ends with the commit
    end_to_end: bool = False  # latency ends at the consumer instead of the acknowledgement
    librdkafka: bool = False
    tls: bool = False
    retention: bool = False
    sync_delay_ms: int = 0
    temporary_topic: bool = False  # deleted after each turn, which bounds the disk space
    random_values: bool = False  # instead of JSON, so that they do not compress
    settings: dict[str, str] = dataclasses.field(default_factory=dict)  # of the clients

    @property
    def topic(self) -> str:
        """Workloads share topics, because creating and deleting many partitions is slow."""
        return f"partitions-{self.partitions}"


# Consecutive workloads with equal `nodes` and `retention` run on the same servers.
LOADS = {
    # The turns of the two main workloads outlast the 30 s after which Linux writes dirty pages.
    "node-100": Load("100 partitions, 10,000/s", seconds=36, rounds=5),
    "slow-disk": Load("1 ms added to each sync, 100 partitions, 10,000/s", sync_delay_ms=1),
    "node-1000": Load("1,000 partitions, 10,000/s", 1000, seconds=36, rounds=5),
    "full-100": Load("100 partitions, full rate", rate=0, seconds=30, rounds=5, temporary_topic=True),
    "full-1000": Load("1,000 partitions, full rate", 1000, rate=0, seconds=30, rounds=5, temporary_topic=True),
    "producers": Load("50 producers, 100 partitions, 2,000/s", rate=2000, seconds=2, producers=50),
    "librdkafka": Load("librdkafka, 400 partitions, 1,000/s", 400, rate=1000, seconds=2, librdkafka=True),
    **{f"codec-{codec}": Load(f"compression {codec}, 128 KB batches, 1 partition", 1, rate=0, seconds=1.5,
                              settings={"compression.type": codec, "batch.size": "131072"})
       for codec in ("none", "lz4", "snappy", "zstd", "gzip")},
    "transactions": Load("100 transactions/s of 10 records, 100 partitions", rate=1000, seconds=2, producers=10,
                         per_transaction=10, settings={"isolation.level": "read_committed"}),
    "tls": Load("TLS, 100 partitions, 10,000/s", seconds=2, tls=True),
    "long": Load("segment rolls and retention, 100 partitions, 30,000/s", rate=30_000, seconds=35, rounds=1,
                 retention=True),
    "cluster-6": Load("3 nodes, 6 partitions, 3,000/s", 6, rate=3000, nodes=3),
    "cluster-100": Load("3 nodes, 100 partitions, 3,000/s", rate=3000, nodes=3),
    "end-to-end": Load("3 nodes, 100 partitions, 1,000/s, `linger.ms=0`, to the consumer", rate=1000, nodes=3,
                       end_to_end=True, settings={"linger.ms": "0"}),
    # The disk is still writing the new partitions during the first seconds.
    "cluster-1000": Load("3 nodes, 1,000 partitions, 3,000/s", 1000, rate=3000, nodes=3, seconds=30, rounds=5),
}
