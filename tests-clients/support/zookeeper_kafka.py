"""Apache Kafka 2.8 with ZooKeeper, from the directory that KAFKA_2_8_HOME names. It listens only on loopback."""

import os
import pathlib
import signal
import socket
import subprocess

import pytest

import wire
from java_programs import OPTIONS
from martlet_server import Server, wait_for

KAFKA_2_8_HOME = os.environ.get("KAFKA_2_8_HOME")
needs_kafka_2_8 = pytest.mark.skipif(KAFKA_2_8_HOME is None, reason="KAFKA_2_8_HOME is not set")
# Seconds. A JVM starts slowly on a busy machine.
START = 240
DEFAULTS = {
    "offsets.topic.num.partitions": 2, "transaction.state.log.num.partitions": 1, "transaction.state.log.min.isr": 1,
    "group.initial.rebalance.delay.ms": 0, "auto.create.topics.enable": "false",
    "auto.leader.rebalance.enable": "false", "log.cleaner.dedupe.buffer.size": 8 << 20, "log.cleaner.backoff.ms": 500,
}


def java(*arguments: object) -> list[str]:
    """Returns a command that runs a class of Kafka. Kafka's own scripts would open a JMX port."""
    logging = f"-Dlog4j.configuration=file:{KAFKA_2_8_HOME}/config/tools-log4j.properties"
    return ["java", *OPTIONS, "-Xmx400m", logging, "-cp", f"{KAFKA_2_8_HOME}/libs/*", *map(str, arguments)]


def write_properties(path: pathlib.Path, values: dict[str, object]) -> pathlib.Path:
    path.write_text("".join(f"{key}={value}\n" for key, value in values.items()))
    return path


class ZooKeeper(Server):
    """A standalone ZooKeeper."""

    def command(self) -> list[str]:
        config = write_properties(self.folder / "zookeeper.properties", {
            "dataDir": self.folder / "data", "clientPortAddress": "127.0.0.1", "clientPort": self.port,
            "admin.enableServer": "false", "forceSync": "no"})
        return java("org.apache.zookeeper.server.ZooKeeperServerMain", config)

    def is_up(self) -> bool:
        """Fails if the process has ended."""
        assert self.process.poll() is None, f"ZooKeeper ended:\n{self.tail()}"
        return True

    def answers(self) -> bool:
        with socket.socket() as probe:
            return self.is_up() and probe.connect_ex(("127.0.0.1", self.port)) == 0


class Broker(Server):
    """One broker. `overrides` has its settings, which apply at each start."""

    orderly_exit = 128 + signal.SIGTERM

    def __init__(self, folder: pathlib.Path, number: int, settings: dict[str, object]) -> None:
        super().__init__(folder)
        self.number = number
        del self.overrides["martlet.gateway.listener"]
        self.overrides |= {"broker.id": number} | settings

    def command(self) -> list[str]:
        return java("kafka.Kafka", write_properties(self.folder / "server.properties", self.overrides))


class ZooKeeperKafka:
    """`size` brokers and their ZooKeeper, started and ended by `with`. The functions of linking.py accept it."""

    client_settings: dict[str, object] = {}

    def __init__(self, folder: pathlib.Path, size: int = 1, **settings: object) -> None:
        self.zookeeper = ZooKeeper(folder / "zookeeper")
        shared = DEFAULTS | {
            "zookeeper.connect": self.zookeeper.bootstrap, "zookeeper.connection.timeout.ms": START * 1000,
            "default.replication.factor": size, "offsets.topic.replication.factor": size,
            "transaction.state.log.replication.factor": size,
        } | {key.replace("_", "."): value for key, value in settings.items()}
        self.nodes = [Broker(folder / f"broker-{number}", number, shared) for number in range(1, size + 1)]

    def __enter__(self) -> "ZooKeeperKafka":
        try:
            self.start()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    @property
    def bootstrap(self) -> str:
        return ",".join(node.bootstrap for node in self.nodes)

    def node(self, number: int) -> Broker:
        return self.nodes[number - 1]

    def start(self) -> None:
        """Returns once each broker knows all others."""
        self.zookeeper.start(START)
        for node in self.nodes:
            node.spawn()
        for node in self.nodes:
            wait_for(lambda one=node: self.zookeeper.is_up() and one.answers(), f"broker {node.number}", START, 0.1)
        wait_for(lambda: all(len(wire.brokers(node.port)) == len(self.nodes) for node in self.nodes), "brokers", START)

    def tool(self, name: str, *arguments: object) -> str:
        """Runs a tool of Kafka, such as `kafka.admin.ConfigCommand`, and returns its output."""
        command = java(name, "--bootstrap-server", self.bootstrap, *arguments)
        done = subprocess.run(command, capture_output=True, text=True, timeout=START, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def close(self) -> None:
        for server in [*self.nodes, self.zookeeper]:
            server.kill()
