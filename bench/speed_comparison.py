"""Compares the server CPU per gigabyte of Martlet, its floor and Apache Kafka, with TLS and with replication.

    KAFKA_HOME=kafka .build/venv/bin/python bench/speed_comparison.py

All servers receive the same requests in alternating rounds, after warm-up rounds. The topics have 6 partitions, and
Martlet acknowledges as Kafka does (`replicated`). Kafka runs with the JVM options of its start script, and with the
cipher suites that Martlet negotiates. Without KAFKA_HOME, Kafka is omitted. MARTLET overrides the binary's path.

The floor of a TLS row is Martlet's plaintext figure plus the cipher's cost according to `openssl speed`. The floor
of a plaintext fetch is the minimal server, least.c.
"""

import argparse
import contextlib
import dataclasses
import functools
import os
import pathlib
import shutil
import ssl
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import wire  # noqa: E402
from bulk_client import Connection, Topic  # noqa: E402
from certificates import Authority  # noqa: E402
from cluster import KAFKA_HOME, Cluster, Node  # noqa: E402
from confluent_kafka.admin import AdminClient  # noqa: E402
from confluent_kafka.cimpl import NewTopic  # noqa: E402
from floors import least_server  # noqa: E402
from martlet_server import free_port  # noqa: E402
from topics import acknowledged  # noqa: E402
from workload import Workload, touch_free_memory  # noqa: E402

PARTITIONS = 6
# The size of the fetched topic: far more than the processor's caches, or the newest batches that a node remembers.
FETCHED_GIGABYTES = 0.6
MARTLET, FLOOR, KAFKA = SERVERS = ("martlet", "floor", "kafka")
ROWS = {
    "produce-tls": "produce over TLS",
    "fetch-tls": "fetch over TLS",
    "fetch": "fetch from 6 partitions, plaintext",
    "replicas": "three replicas, `acks=all`, TLS between nodes",
}
# The first choice of BoringSSL, and so of Martlet's nodes, on a processor with AES instructions.
SUITE_BETWEEN_NODES = "TLS_AES_128_GCM_SHA256"
OPENSSL_CIPHERS = {
    "TLS_AES_128_GCM_SHA256": "aes-128-gcm", "TLS_AES_256_GCM_SHA384": "aes-256-gcm",
    "TLS_CHACHA20_POLY1305_SHA256": "chacha20-poly1305",
}
# CPU seconds per gigabyte in each round, by server.
Costs = dict[str, list[float]]


@dataclasses.dataclass
class Case:
    """A server's processes, and a round of load that returns its bytes. Its argument is true during the warm-up."""

    pids: list[int]
    run: Callable[[bool], int]


def cpu_seconds(pid: int) -> float:
    """Reads the CPU clock of a process, which is finer than its ticks and includes threads that have exited."""
    return time.clock_gettime(~pid << 3 | 2)


class Brokers:
    """A cluster with TLS between its nodes, a plaintext listener and a TLS listener."""

    def __init__(self, cluster: Cluster, authority: Authority, client_suite: str | None) -> None:
        self.cluster = cluster
        self.connections: dict[int, Connection] = {}
        self.tls_ports: dict[Node, int] = {node: free_port() for node in cluster.nodes}
        for node, port in self.tls_ports.items():
            wire.TLS_CONTEXTS[port] = ssl.create_default_context(cafile=authority.path("ca.pem"))
            ports = {"PLAINTEXT": node.port, "SSL": port, "INTERNAL": free_port(), "CONTROLLER": node.controller_port}
            listeners = ",".join(f"{name}://127.0.0.1:{number}" for name, number in ports.items())
            suites = {"listener.name.ssl.ssl.cipher.suites": client_suite} if client_suite else {}
            suites |= {"ssl.cipher.suites": SUITE_BETWEEN_NODES} if client_suite else {}
            node.write_config(suites | {
                "listeners": listeners, "advertised.listeners": listeners, "inter.broker.listener.name": "INTERNAL",
                "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,SSL:SSL,INTERNAL:SSL,CONTROLLER:SSL",
                "ssl.keystore.type": "PEM", "ssl.keystore.location": authority.path("node.store.pem"),
                "ssl.truststore.type": "PEM", "ssl.truststore.location": authority.path("ca.pem"),
                # An acknowledgement then proves that every node has the batch.
                "min.insync.replicas": len(cluster.nodes), "default.replication.factor": len(cluster.nodes),
            })

    def close(self) -> None:
        for connection in self.connections.values():
            connection.close()
        self.cluster.close()
        shutil.rmtree(self.cluster.folder)

    @property
    def pids(self) -> list[int]:
        return [node.process.pid for node in self.cluster.nodes if node.process]

    def leader(self, partition: int) -> Node:
        node: Node = self.cluster.nodes[partition % len(self.cluster.nodes)]
        return node

    def connection(self, partition: int, tls: bool) -> Connection:
        """Returns the connection to a partition's leader."""
        node = self.leader(partition)
        port = self.tls_ports[node] if tls else node.port
        if port not in self.connections:
            self.connections[port] = Connection(port)
        return self.connections[port]

    def create(self, name: str, workload: Workload) -> Topic:
        """Creates a topic with a replica of each partition on every node, and leaders on all of them."""
        size = len(self.cluster.nodes)
        replicas = [[(partition + place) % size + 1 for place in range(size)] for partition in range(PARTITIONS)]
        admin = AdminClient({"bootstrap.servers": self.cluster.bootstrap})
        admin.create_topics([NewTopic(name, PARTITIONS, replica_assignment=replicas)])[name].result(120)
        ends = []
        for partition in range(PARTITIONS):
            acknowledged(self.leader(partition).port, name, partition)
            connection = self.connection(partition, tls=False)
            connection.socket.sendall(wire.fetch(name, partition, 0))
            connection.receive_frame()
            ends.append(wire.fetch_high_watermark(connection.buffer))
        return Topic(name, workload.batch, workload.records, list(ends), ends)

    def produce(self, topic: Topic, tls: bool, volume: int) -> int:
        touch_free_memory(volume * len(self.cluster.nodes))
        return topic.produce([self.connection(partition, tls) for partition in range(PARTITIONS)], volume)


class Comparison:
    """Starts the servers and measures the selected rows."""

    def __init__(self, folder: pathlib.Path, options: argparse.Namespace) -> None:
        self.folder, self.options = folder, options
        self.workload = Workload("batches", 0, options.records, options.bytes)
        self.authority = Authority(folder / "certificates")
        self.authority.sign("node")
        self.negotiated: tuple[str, str] | None = None

    @contextlib.contextmanager
    def started(self, size: int) -> Iterator[dict[str, Brokers]]:
        with contextlib.ExitStack() as stack:
            servers = {}
            for name in [MARTLET, KAFKA] if KAFKA in self.options.servers else [MARTLET]:
                if name == MARTLET:
                    cluster = Cluster(self.folder / name, size, martlet_durability="replicated")
                else:
                    cluster = Cluster(self.folder / name, size, apache=range(1, size + 1))
                suite = self.negotiated[1] if name == KAFKA and self.negotiated else None
                servers[name] = stack.enter_context(contextlib.closing(Brokers(cluster, self.authority, suite)))
                cluster.start(180)
                negotiated = servers[name].connection(0, tls=True).negotiated()
                assert self.negotiated in (None, negotiated), f"{name} negotiated {negotiated}, not {self.negotiated}"
                self.negotiated = negotiated
            yield servers

    @functools.cached_property
    def cipher_cost(self) -> float:
        """The CPU seconds for encrypting a gigabyte in records of 16 KB."""
        assert self.negotiated
        command = ["openssl", "speed", "-seconds", "1", "-bytes", "16384", "-evp", OPENSSL_CIPHERS[self.negotiated[1]]]
        output = subprocess.run(command, check=True, capture_output=True, text=True).stdout
        return 1e6 / float(output.split()[-1].rstrip("k"))

    def volume(self, gigabytes: float) -> int:
        return int(gigabytes * 1e9 * self.options.scale)

    def measure(self, cases: dict[str, Case]) -> Costs:
        for name, case in cases.items():
            for _ in range(self.options.warm_up if name == KAFKA else 1):
                case.run(True)
        costs: Costs = {name: [] for name in cases}
        for number in range(self.options.rounds):
            for name, case in reversed(cases.items()) if number % 2 else cases.items():
                before = sum(map(cpu_seconds, case.pids))
                volume = case.run(False)
                costs[name].append((sum(map(cpu_seconds, case.pids)) - before) / volume * 1e9)
        return costs

    def measure_tls(self, servers: dict[str, Brokers], case: Callable[[Brokers, bool], Case]) -> Costs:
        """Measures a load over TLS, and for the floor, the same load on Martlet in plaintext."""
        cases = {name: case(brokers, True) for name, brokers in servers.items()}
        if FLOOR not in self.options.servers:
            return self.measure(cases)
        costs = self.measure(cases | {FLOOR: case(servers[MARTLET], False)})
        return costs | {FLOOR: [cost + self.cipher_cost for cost in costs[FLOOR]]}

    def producing(self, brokers: Brokers, tls: bool) -> Case:
        topic = brokers.create("tls" if tls else "plaintext", self.workload)
        return Case(brokers.pids, lambda _: brokers.produce(topic, tls, self.volume(0.3)))

    def fetch_rows(self, servers: dict[str, Brokers]) -> Iterator[tuple[str, Costs]]:
        topics = {brokers: brokers.create("fetched", self.workload) for brokers in servers.values()}
        for brokers, topic in topics.items():
            brokers.produce(topic, False, max(self.volume(FETCHED_GIGABYTES), 2 * PARTITIONS << 20))

        def fetching(brokers: Brokers, tls: bool, gigabytes: float = 0.6) -> Case:
            connection, volume = brokers.connection(0, tls), self.volume(gigabytes)
            return Case(brokers.pids, lambda is_warm_up: topics[brokers].fetch(connection, volume, is_warm_up))

        if "fetch" in self.options.rows:
            cases = {name: fetching(brokers, False, 2) for name, brokers in servers.items()}
            with contextlib.ExitStack() as stack:
                if FLOOR in self.options.servers:
                    cases[FLOOR] = stack.enter_context(self.minimal(topics[servers[MARTLET]], self.volume(2)))
                yield "fetch", self.measure(cases)
        if "fetch-tls" in self.options.rows:
            yield "fetch-tls", self.measure_tls(servers, fetching)

    @contextlib.contextmanager
    def minimal(self, topic: Topic, volume: int) -> Iterator[Case]:
        program = self.folder / "least"
        subprocess.run(["gcc", "-O2", "-Wall", "-o", program, ROOT / "bench/least.c"], check=True)
        with (least_server(program, self.folder / "files", PARTITIONS) as (port, pid),
              contextlib.closing(Connection(port)) as connection):
            topic.fill_minimal(connection)
            yield Case([pid], lambda _: topic.fetch_minimal(connection, volume))

    def rows(self) -> Iterator[tuple[str, Costs]]:
        rows = set(self.options.rows)
        if rows - {"replicas"}:
            with self.started(1) as servers:
                if rows & {"fetch", "fetch-tls"}:
                    yield from self.fetch_rows(servers)
                if "produce-tls" in rows:
                    yield "produce-tls", self.measure_tls(servers, self.producing)
        if "replicas" in rows:
            with self.started(3) as servers:
                yield "replicas", self.measure({name: self.producing(one, True) for name, one in servers.items()})


def summary(values: list[float]) -> str:
    return f"{statistics.median(values):.3f} ({min(values):.2f} to {max(values):.2f})" if values else ""


def table_row(row: str, costs: Costs) -> str:
    cells = [ROWS[row], summary(costs[MARTLET])]
    for other in (FLOOR, KAFKA):
        theirs = costs.get(other, [])
        cells += [summary(theirs), summary([own / cost for own, cost in zip(costs[MARTLET], theirs, strict=False)])]
    return "| " + " | ".join(cells) + " |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--rows", nargs="+", choices=ROWS, default=list(ROWS))
    parser.add_argument("--servers", nargs="+", choices=SERVERS, default=SERVERS if KAFKA_HOME else SERVERS[:2],
                        help="Martlet is always measured")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--warm-up", type=int, default=6, help="rounds of Kafka; the other servers get one")
    parser.add_argument("--scale", type=float, default=1, help="multiplies the bytes of each round")
    parser.add_argument("--records", type=int, default=950, help="in a batch")
    parser.add_argument("--bytes", type=int, default=1024, help="the size of a value")
    options = parser.parse_args()
    if KAFKA in options.servers and not KAFKA_HOME:
        parser.error("set KAFKA_HOME to the directory of Apache Kafka, or omit kafka from --servers")
    with tempfile.TemporaryDirectory(prefix="speed-comparison-") as folder:
        # The blank options keep Kafka's script from opening a JMX port.
        os.environ |= {"LOG_DIR": f"{folder}/logs", "KAFKA_JMX_OPTS": " "}
        comparison = Comparison(pathlib.Path(folder), options)
        print("| server CPU, s/GB | Martlet | floor | Martlet ÷ floor | Kafka | Martlet ÷ Kafka |")
        print("|---|--:|--:|--:|--:|--:|", flush=True)
        for row, costs in comparison.rows():
            print(table_row(row, costs), flush=True)
        assert comparison.negotiated
        print(f"\nMedians and ranges of {options.rounds} rounds, with batches of {options.records} records of "
              f"{options.bytes} B. Clients use {' and '.join(comparison.negotiated)}, for which OpenSSL needs "
              f"{comparison.cipher_cost:.3f} s/GB. Nodes use {SUITE_BETWEEN_NODES} with each other.")


if __name__ == "__main__":
    main()
