"""The servers of production.py, capacity.py and volume.py, and the disk that they share."""

import contextlib
import os
import pathlib
import shutil
import signal
import statistics
import struct
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

import wire
from certificates import Authority
from cluster import DEFAULTS, Cluster, Martlet
from confluent_kafka.admin import AdminClient
from confluent_kafka.cimpl import Consumer, NewTopic, TopicPartition
from contenders import Contender
from martlet_server import ROOT, TICKS, free_port, matching, wait_for
from production_loads import Load
from speed_comparison import cpu_seconds
from topics import acknowledged

RETENTION = {"log.segment.bytes": 2 << 20, "log.retention.bytes": 2 << 20, "log.retention.check.interval.ms": 2000}
# By default, the files of a deleted topic would remain for a minute, and be removed during a later turn.
PROMPT_DELETION = {"log.segment.delete.delay.ms": 1000, "log.initial.task.delay.ms": 0}
# Warm-ups and probes reuse a temporary topic until it has this size.
LARGE_TOPIC_BYTES = 2 << 30
JIT = "JIT % of a core"
# A JVM counts as warm when its compiler uses less than this.
WARM_JIT_PERCENT = 5


@contextlib.contextmanager
def working_directory(prefix: str, parent: pathlib.Path) -> Iterator[pathlib.Path]:
    """Creates a temporary directory, which also takes Kafka's own logs. SIGTERM then cleans up as SIGINT does."""
    signal.signal(signal.SIGTERM, lambda number, _: sys.exit(128 + number))
    with tempfile.TemporaryDirectory(prefix=prefix, dir=parent) as folder:
        # The blank options keep Kafka's script from opening a JMX port.
        os.environ |= {"LOG_DIR": f"{folder}/logs", "KAFKA_JMX_OPTS": " "}
        yield pathlib.Path(folder)


def compiled(source: str, folder: pathlib.Path, *flags: str) -> pathlib.Path:
    """Compiles a C file of this directory into `folder`, and returns the output's path."""
    output = folder / pathlib.Path(source).stem
    subprocess.run(["gcc", "-O2", "-Wall", "-o", output, ROOT / "bench" / source, *flags], check=True)
    return output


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
        library, self.delay = compiled("slow_sync.c", folder, "-shared", "-fPIC"), folder / "sync-delay"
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

    def read_bytes(self) -> int:
        return int(self.stat.read_text().split()[2]) * 512

    def busy_seconds(self) -> float:
        """Returns the time so far during which the device had a request in flight."""
        return int(self.stat.read_text().split()[9]) / 1000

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
    """The nodes of one contender, in a directory of its name under `parent`."""

    def __init__(self, parent: pathlib.Path, contender: Contender, load: Load,
                 authority: Authority | None = None) -> None:
        self.binary, self.authority, self.tls_port = contender.binary, authority, free_port()
        self.cluster = Cluster(parent / f"server-{contender.name}", load.nodes,
                               apache=() if self.binary else range(1, load.nodes + 1))
        self.topics: set[str] = set()
        for node in self.cluster.nodes:
            if self.binary:
                node.software = Martlet(self.binary)
            # DEFAULTS are those of the tests, not of the servers.
            config: dict[str, object] = {key: value for key, value in node.overrides.items() if key not in DEFAULTS}
            config |= PROMPT_DELETION | {
                "min.insync.replicas": min(2, load.nodes), "transaction.state.log.min.isr": min(2, load.nodes),
                "offsets.topic.replication.factor": load.nodes, "transaction.state.log.replication.factor": load.nodes,
            } | (RETENTION if load.retention else {}) | contender.settings
            if authority and node.number == 1:
                for key in ("listeners", "advertised.listeners"):
                    config[key] = f"{config[key]},SSL://127.0.0.1:{self.tls_port}"
                config["listener.security.protocol.map"] = "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SSL:SSL"
                config |= {"ssl.keystore.type": "PEM", "ssl.keystore.location": authority.path("node.store.pem")}
            node.config.write_text("".join(f"{key}={value}\n" for key, value in config.items()))

    def start(self, prefix: list[str]) -> None:
        for node in self.cluster.nodes:
            node.format()
            with node.output.open("wb") as output:
                node.process = subprocess.Popen([*prefix, *node.command()], cwd=node.folder,
                                                stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        for node in self.cluster.nodes:
            wait_for(node.answers, "response from the server", 180)
        wait_for(lambda: self.cluster.brokers() == self.cluster.size, "registration of all brokers", 180)

    def close(self) -> None:
        self.cluster.close()
        shutil.rmtree(self.cluster.folder)

    def admin(self) -> AdminClient:
        return AdminClient({"bootstrap.servers": self.cluster.bootstrap, "log_level": 4})  # warnings and errors

    def segments(self, topic: str) -> list[pathlib.Path]:
        return matching(self.cluster.folder, f"*/data/{topic}-*/*.log")

    def has_large_topic(self, load: Load) -> bool:
        return sum(path.stat().st_size for path in self.segments(load.topic)) > LARGE_TOPIC_BYTES

    def evict(self, topic: str) -> None:
        """Evicts the clean pages of a topic from the page cache. The name may be a pattern."""
        for path in self.segments(topic):
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:  # Retention may delete it.
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    def delete_topic(self, load: Load) -> None:
        """Returns when the topic's files are gone."""
        self.topics.remove(load.topic)
        admin = self.admin()
        admin.delete_topics([load.topic], request_timeout=120)[load.topic].result(120)
        wait_for(lambda: not matching(self.cluster.folder, f"*/data/{load.topic}-*"), "deletion of the topic", 180, 0.1)

    def prepare(self, load: Load) -> None:
        """Evicts the records of earlier workloads from the page cache, and creates the topic if it is new."""
        self.evict("partitions-*")
        if load.topic not in self.topics:
            self.topics.add(load.topic)
            admin = self.admin()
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
