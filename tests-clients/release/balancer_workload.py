"""The balancer, as a workload of a cluster whose last broker is not a controller."""

import contextlib
import json

import balancing
from martlet_server import wait_for
from workloads import TIMEOUT, Workload


class Balancer(Workload):
    """Corrects the placement that faults leave, and drains and refills a broker. The other workloads check the data."""

    has_records = False

    def __init__(self, cluster, topic_config):
        super().__init__(cluster, topic_config)
        self.broker, self.drains = cluster.nodes[-1].number, 0

    def node_settings(self):
        # A broker that a fault has stopped returns before it would be replaced.
        return balancing.SETTINGS | {"martlet.balance.replace.after.ms": 600_000}

    def start(self):
        pass

    def placements(self):
        return [replicas for _, replicas, _ in balancing.partitions(self.cluster).values()]

    def count(self):
        """Returns the number of replicas on the last broker."""
        return sum(self.broker in replicas for replicas in self.placements())

    def configure(self, *change):
        self.tool("configs", "--alter", "--entity-type=brokers", "--entity-default", *change)

    def wait(self, condition, what):
        try:
            wait_for(condition, what, TIMEOUT, 0.1)
        except AssertionError as error:
            raise AssertionError(f"{error}\n{self.tool('rebalance', 'status', check=False).stdout}") from error

    def drain_and_refill(self, disturb):
        """Calls `disturb` after the first move."""
        before = self.count()
        self.configure("--add-config", f"martlet.balance.remove.brokers={self.broker}")
        self.wait(lambda: self.count() < max(before, 1), "first move")
        disturb()
        self.cluster.healed(TIMEOUT)
        self.wait(lambda: self.count() == 0, "drained broker")
        self.configure("--delete-config", "martlet.balance.remove.brokers")
        self.wait(lambda: self.count() > len(self.placements()) / 2, "refilled broker")
        self.drains += 1

    def await_no_moves(self):
        self.wait(lambda: all(len(replicas) <= 3 for replicas in self.placements()), "end of the moves")

    @contextlib.contextmanager
    def paused(self):
        """Keeps all replicas where they are."""
        self.tool("rebalance", "pause")
        self.await_no_moves()
        self.cluster.healed(TIMEOUT)
        yield
        self.tool("rebalance", "resume")

    def join(self):
        """Waits for the balance, so that no replica moves during the final checks."""

        def is_idle():
            status = self.tool("rebalance", "status", "--json", check=False)
            return status.returncode == 0 and json.loads(status.stdout)["activity"] == "idle"

        self.wait(is_idle, "idle balancer")
        self.tool("rebalance", "pause")
        self.await_no_moves()

    def finish(self):
        placements = self.placements()
        assert {len(replicas) for replicas in placements} == {3}
        return f"{self.drains} drains; broker {self.broker} has {self.count()} of {len(placements)} partitions"
