"""The servers of production.py, and the disk that they share."""

import contextlib
import os
import pathlib
import shutil
import statistics
import struct
import subprocess
import time

import wire
from certificates import Authority
from cluster import DEFAULTS, Cluster
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import Consumer, NewTopic, TopicPartition
from martlet_server import ROOT, TICKS, free_port, wait_for
from production_loads import Load
from speed_comparison import cpu_seconds
from topics import acknowledged

RETENTION = {
    "log.segment.bytes": 2 << 20, "log.retention.bytes": 2 << 20, "log.retention.check.interval.ms": 2000,
    "log.segment.delete.delay.ms": 1000, "log.initial.task.delay.ms": 0,
}


def jit_seconds(pid: int) -> float:
    """Returns the CPU time of a JVM's compiler threads."""
    ticks = 0
    for thread in pathlib.Path(f"/proc/{pid}/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # The thread has exited.
            name, fields = (thread / "stat").read_text().rsplit(")", 1)
            ticks += sum(map(int, fields.split()[11:13])) if "CompilerThre" in name else 0
    return float(ticks / TICKS)


class Disk:
    """The block device under a directory. Commands that start with `prefix` have their syncs delayed on request."""

    def __init__(self, folder: pathlib.Path) -> None:
        self.folder = folder
        device = folder.stat().st_dev
        self.stat = pathlib.Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        if not self.stat.exists():
            raise SystemExit(f"{folder.parent} has no block device statistics: choose another --directory")
        library, self.delay = folder / "slow_sync.so", folder / "sync-delay"
        subprocess.run(["gcc", "-O2", "-Wall", "-shared", "-fPIC", "-o", library, ROOT / "bench/slow_sync.c"],
                       check=True)
        self.delay.write_bytes(bytes(4))
        self.prefix = ["env", f"LD_PRELOAD={library}", f"SYNC_DELAY_FILE={self.delay}"]

    def delay_syncs(self, milliseconds: int) -> None:
        with self.delay.open("r+b") as file:
            file.write(struct.pack("i", milliseconds * 1_000_000))

    def written(self) -> tuple[int, int]:
        """Returns the write requests and bytes so far, after a sync, so that deferred writes count too."""
        os.sync()
        fields = self.stat.read_text().split()
        return int(fields[4]), int(fields[6]) * 512

    def sync_ms(self) -> float:
        """Returns the median time to overwrite one page and sync it, which is the cheapest durable write."""
        times = []
        with (self.folder / "synced").open("wb") as file:
            for _ in range(201):
                start = time.perf_counter()
                os.pwrite(file.fileno(), b"x" * 4096, 0)
                os.fdatasync(file.fileno())
                times.append(time.perf_counter() - start)
        return statistics.median(times) * 1000


class Deployment:
    """The nodes of one compared server. `binary` is a build of Martlet, or None for Apache Kafka."""

    def __init__(self, folder: pathlib.Path, binary: pathlib.Path | None, load: Load, settings: dict[str, str],
                 authority: Authority | None) -> None:
        self.binary, self.authority, self.tls_port = binary, authority, free_port()
        self.cluster = Cluster(folder, load.nodes, apache=() if binary else range(1, load.nodes + 1))
        self.topics: set[str] = set()
        for node in self.cluster.nodes:
            # DEFAULTS are those of the tests, not of the servers.
            config: dict[str, object] = {key: value for key, value in node.overrides.items() if key not in DEFAULTS}
            config |= settings | {
                "min.insync.replicas": min(2, load.nodes), "transaction.state.log.min.isr": min(2, load.nodes),
                "offsets.topic.replication.factor": load.nodes, "transaction.state.log.replication.factor": load.nodes,
            } | (RETENTION if load.retention else {})
            if authority and node.number == 1:
                for key in ("listeners", "advertised.listeners"):
                    config[key] = f"{config[key]},SSL://127.0.0.1:{self.tls_port}"
                config["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"
                config |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": authority.path("node.store.pem")}
            node.config.write_text("".join(f"{key}={value}\n" for key, value in config.items()))

    def start(self, prefix: list[str]) -> None:
        for node in self.cluster.nodes:
            node.format()
            program, *arguments = node.command()
            with node.output.open("wb") as output:
                node.process = subprocess.Popen([*prefix, self.binary or program, *arguments], cwd=node.folder,
                                                stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        for node in self.cluster.nodes:
            wait_for(node.answers, "response from the server", 180)
        wait_for(lambda: self.cluster.brokers() == self.cluster.size, "registration of all brokers", 180)

    def close(self) -> None:
        self.cluster.close()
        shutil.rmtree(self.cluster.folder)

    def prepare(self, load: Load) -> None:
        """Evicts the records of earlier workloads from the page cache, and creates the topic if it is new."""
        for path in self.cluster.folder.glob("*/data/partitions-*/*.log"):
            with path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        if load.topic not in self.topics:
            self.topics.add(load.topic)
            admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap})
            admin.create_topics([NewTopic(load.topic, load.partitions, load.nodes)])[load.topic].result(120)
            port = self.cluster.node(1).port
            wait_for(lambda: (load.topic, load.partitions - 1) in wire.metadata(port, 60)[1], load.topic, 120)
            for (topic, partition), (leader, _, _) in wire.metadata(port, 60)[1].items():
                if topic == load.topic:
                    acknowledged(self.cluster.node(leader).port, topic, partition)

    def client_settings(self, load: Load) -> dict[str, str]:
        if not load.tls:
            return load.settings | {"bootstrap.servers": self.cluster.bootstrap}
        assert self.authority
        return load.settings | {
            "bootstrap.servers": f"127.0.0.1:{self.tls_port}", "security.protocol": "SSL",
            "ssl.truststore.type": "PEM", "ssl.truststore.location": self.authority.path("ca.pem"),
            # The servers would otherwise choose different suites.
            "ssl.cipher.suites": "TLS_AES_128_GCM_SHA256",
        }

    def deleted_records(self, load: Load) -> int:
        with contextlib.closing(Consumer({**self.client_settings(load), "group.id": "unused"})) as consumer:
            return sum(consumer.get_watermark_offsets(TopicPartition(load.topic, number), 60)[0]
                       for number in range(load.partitions))

    def cpu_seconds(self) -> tuple[float, float]:
        """Returns the CPU time of all nodes, and the part of it that the threads of a JIT compiler used."""
        pids = [node.process.pid for node in self.cluster.nodes if node.process]
        return sum(map(cpu_seconds, pids)), sum(map(jit_seconds, pids))
