"""A cluster of three controllers and up to thousands of broker processes on loopback."""

import pathlib
import re
import signal
import struct
import subprocess
import time
import urllib.request
from collections.abc import Callable, Iterable
from typing import Any

import wire
from cluster import Cluster, Martlet
from martlet_server import BINARY, free_port, wait_for

CONTROLLERS = 3
RACKS = 10
REPLICAS = 3
# Starting more at once would keep each from the CPU for longer than its registration timeout.
STARTED_TOGETHER = 100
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


def metadata_matches(node: Any, pattern: str) -> list[re.Match[str]]:
    """Returns the matches of a pattern in the records of the node's metadata log, as `dump-log` prints them."""
    logs = ",".join(map(str, sorted(node.folder.glob("data/__cluster_metadata-0/*.log"))))
    with subprocess.Popen([BINARY, "dump-log", "--cluster-metadata-decoder", "--files", logs],
                          stdout=subprocess.PIPE, text=True) as dump:
        assert dump.stdout
        found = [match for line in dump.stdout if (match := re.search(pattern, line))]
    assert dump.returncode == 0
    return found


def fenced_brokers(node: Any) -> list[int]:
    """Returns the id of the broker for each fencing in the node's metadata log."""
    return [int(match[1]) for match in metadata_matches(node, r'"brokerId":(\d+),"brokerEpoch":\d+,"fenced":1\b')]


class YieldingMartlet(Martlet):
    """Runs a broker at idle priority.

    The controllers would have their own machines. At equal priority, each would get a thousandth of this one while all
    brokers are busy, and their quorum would time out.
    """

    def server(self, config: pathlib.Path) -> list[str]:
        return ["chrt", "--idle", "0", *Martlet().server(config)]


class LargeCluster:
    """Brokers with default settings, spread over the racks in turn."""

    def __init__(self, folder: pathlib.Path, brokers: int) -> None:
        roles = ["controller"] * CONTROLLERS + ["broker"] * brokers
        self.cluster = Cluster(folder, roles=roles)
        self.controllers: list[Any] = self.cluster.nodes[:CONTROLLERS]
        self.brokers: list[Any] = self.cluster.nodes[CONTROLLERS:]
        # The rack that fails. The observer and the bootstrap servers are in others.
        self.rack = self.brokers[RACKS - 1::RACKS]
        # The broker whose Metadata responses are polled. It runs at normal priority, as if on its own machine.
        self.observer = self.brokers[0]
        self.bootstrap = ",".join(node.bootstrap for node in self.brokers[:3])
        self.admin = {node.number: f"127.0.0.1:{free_port()}" for node in self.controllers}
        for node in self.controllers:
            node.write_config({"martlet.admin.listener": self.admin[node.number]})
        for index, node in enumerate(self.brokers):
            if node is not self.observer:
                node.software = YieldingMartlet()
            node.write_config({
                "martlet.admin.listener": f"127.0.0.1:{free_port()}", "broker.rack": f"rack-{index % RACKS}",
                # After ten minutes, each broker would write a reserve file of 32 MiB into the shared memory.
                "martlet.disk.min.free.bytes": 0})
        for node in self.cluster.nodes:
            node.format()

    def start_controllers(self) -> None:
        for node in self.controllers:
            node.start()
        wait_for(self.cluster.controller, "active controller")

    def start(self, brokers: list[Any]) -> None:
        """Starts the brokers in groups, and waits until each group is unfenced."""
        for first in range(0, len(brokers), STARTED_TOGETHER):
            for node in brokers[first:first + STARTED_TOGETHER]:
                node.spawn()
            wait_for(self.lists_running_brokers, "registration", TIMEOUT_SECONDS, 0.05)

    def lists_running_brokers(self) -> bool:
        started = [node for node in self.brokers if node.process is not None]
        for node in started:
            assert node.is_up(), f"broker {node.number} has exited:\n{node.tail()}"
        return self.listed_brokers() == len(started)

    def kill(self, brokers: list[Any]) -> None:
        for node in brokers:
            node.process.send_signal(signal.SIGKILL)
        for node in brokers:
            node.process.wait()
            node.process = None

    def listed_brokers(self) -> int:
        """Returns the number of brokers in the observer's Metadata response, or 0 until it accepts clients."""
        try:
            with wire.connect(self.observer.port, TIMEOUT_SECONDS) as connection:
                connection.sendall(wire.request(3, 1, 1, struct.pack(">i", 0)))
                return int(struct.unpack_from(">i", wire.read_frame(connection), 4)[0])
        except ConnectionRefusedError:
            return 0

    def partitions(self, topics: list[str]) -> Partitions:
        found: Partitions = wire.metadata(self.observer.port, TIMEOUT_SECONDS, topics)[1]
        return found

    def await_partitions(self, topics: list[str], what: str, holds: Callable[[int, list[int]], bool]) -> None:
        """Waits until the leader and the ISR of every partition satisfy `holds`."""
        def holds_for_all() -> bool:
            partitions = self.partitions(topics)
            done = {topic for topic, _ in partitions} - {
                topic for (topic, _), (leader, _, isr) in partitions.items() if not holds(leader, isr)}
            topics[:] = [topic for topic in topics if topic not in done]
            return not topics
        topics = topics.copy()
        wait_for(holds_for_all, what, TIMEOUT_SECONDS, 0.25)

    def await_leaders(self, topics: list[str], dead: set[int]) -> None:
        self.await_partitions(topics, "live leaders", lambda leader, _: leader >= 0 and leader not in dead)

    def await_in_sync(self, topics: list[str]) -> None:
        self.await_partitions(topics, "full ISRs", lambda _, isr: len(isr) == REPLICAS)

    def await_replicas(self, topics: list[str], brokers: set[int]) -> None:
        """Waits until the brokers are in the ISRs of all their partitions."""
        def are_in_sync() -> bool:
            return all(brokers & set(replicas) <= set(isr) for _, replicas, isr in self.partitions(topics).values())
        wait_for(are_in_sync, "replicas in sync", TIMEOUT_SECONDS, 0.25)

    def metadata_fetches(self, controller: Any) -> int:
        """Returns the number of Fetch requests that a controller has served."""
        with urllib.request.urlopen(f"http://{self.admin[controller.number]}/metrics") as response:
            metrics = response.read().decode()
        return sum(map(int, re.findall(r'requests_total\{request="Fetch",.*\} (\d+)', metrics)))

    def fenced(self) -> list[int]:
        return fenced_brokers(self.controllers[0])

    def close(self) -> None:
        self.kill([node for node in self.cluster.nodes if node.is_up()])
