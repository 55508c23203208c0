"""A cluster of three controllers and up to thousands of broker processes on loopback."""

import pathlib
import re
import signal
import struct
import time
from collections.abc import Iterable
from typing import Any

import wire
from cluster import Cluster, Martlet
from martlet_server import wait_for

CONTROLLERS = 3
RACKS = 10
# The controllers and the client would have their own machines. At equal priority, each would get a thousandth of this
# one while all brokers are busy.
BROKER_NICENESS = 10
TIMEOUT_SECONDS = 900

Partitions = dict[tuple[str, int], tuple[int, list[int], list[int]]]


def cpu_seconds(nodes: Iterable[Any]) -> float:
    """Returns the CPU time of the nodes' processes, from their CPU clocks; /proc counts only in ticks."""
    return sum(time.clock_gettime((~node.process.pid << 3) | 2) for node in nodes)


def status(node: Any, key: str) -> int:
    """Returns a number from the process's /proc status."""
    found = re.search(rf"^{key}:\s+(\d+)", pathlib.Path(f"/proc/{node.process.pid}/status").read_text(), re.MULTILINE)
    assert found, key
    return int(found[1])


class NiceMartlet(Martlet):
    """Runs a node with a lower scheduling priority."""

    def server(self, config: pathlib.Path) -> list[str]:
        return ["nice", "-n", str(BROKER_NICENESS), *Martlet().server(config)]


class LargeCluster:
    """Brokers with default settings, spread over the racks in turn."""

    def __init__(self, folder: pathlib.Path, brokers: int) -> None:
        roles = ["controller"] * CONTROLLERS + ["broker"] * brokers
        self.cluster = Cluster(folder, roles=roles)
        self.controllers: list[Any] = self.cluster.nodes[:CONTROLLERS]
        self.brokers: list[Any] = self.cluster.nodes[CONTROLLERS:]
        # The rack that fails. The observer and the bootstrap servers are in others.
        self.rack = self.brokers[RACKS - 1::RACKS]
        self.observer = self.brokers[0]
        self.bootstrap = ",".join(node.bootstrap for node in self.brokers[:3])
        for index, node in enumerate(self.brokers):
            node.software = NiceMartlet()
            node.write_config({"broker.rack": f"rack-{index % RACKS}"})
        for node in self.cluster.nodes:
            node.format()

    def start_controllers(self) -> None:
        for node in self.controllers:
            node.start()
        wait_for(self.cluster.controller, "active controller")

    def start(self, brokers: list[Any]) -> None:
        """Starts the brokers at once, and waits until all of the cluster's are unfenced."""
        for node in brokers:
            node.spawn()
        wait_for(lambda: self.listed_brokers() == len(self.brokers), "registration", TIMEOUT_SECONDS, 0.05)

    def kill(self, brokers: list[Any]) -> None:
        for node in brokers:
            node.process.send_signal(signal.SIGKILL)
        for node in brokers:
            node.process.wait()

    def listed_brokers(self) -> int:
        """Returns the number of brokers in the observer's Metadata response, or 0 until it accepts clients."""
        try:
            with wire.connect(self.observer.port, TIMEOUT_SECONDS) as connection:
                connection.sendall(wire.request(3, 1, 1, struct.pack(">i", 0)))
                return int(struct.unpack_from(">i", wire.read_frame(connection), 4)[0])
        except ConnectionRefusedError:
            return 0

    def partitions(self, topic: str) -> Partitions:
        found: Partitions = wire.metadata(self.observer.port, TIMEOUT_SECONDS, [topic])[1]
        return found

    def await_leaders(self, topics: list[str], dead: set[int]) -> None:
        """Waits until every partition has a live leader. Polls one topic at a time, which takes little CPU."""
        for topic in topics:
            def has_leaders(topic: str = topic) -> bool:
                leaders = {leader for leader, _, _ in self.partitions(topic).values()}
                return bool(leaders) and leaders.isdisjoint({-1, *dead})
            wait_for(has_leaders, f"leaders of {topic}", TIMEOUT_SECONDS, 0.05)

    def await_in_sync(self, topics: list[str]) -> None:
        for topic in topics:
            def is_in_sync(topic: str = topic) -> bool:
                return all(len(replicas) == len(isr) for _, replicas, isr in self.partitions(topic).values())
            wait_for(is_in_sync, f"full ISRs in {topic}", TIMEOUT_SECONDS, 0.1)

    def fenced(self) -> list[int]:
        """Returns the id of the broker for each fencing that a controller has logged."""
        logs = "".join(node.output.read_text() for node in self.controllers)
        return [int(number) for number in re.findall(r"fenced broker (\d+) and", logs)]

    def close(self) -> None:
        self.kill([node for node in self.cluster.nodes if node.is_up()])
