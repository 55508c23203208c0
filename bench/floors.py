"""What kinds of requests cost a node, beside the least server in C that does the same (least.c).

Each of workloads/*.toml is one kind; WORKLOADS='many-*' chooses some. All servers have the same frames, by turns, so
that what else the machine does falls on all of them.
PEER_BOOTSTRAP=host:port and PEER_PID=number name another broker on this machine to measure, too.
"""

import contextlib
import dataclasses
import os
import pathlib
import shutil
import subprocess
import tomllib
from collections.abc import Iterator

import wire
from martlet_server import Server, cpu_seconds, free_port, wait_for
from topics import acknowledged, create

WORKLOADS = pathlib.Path(__file__).parent / "workloads"
# Where the least server's own figures differ by more, the machine is too busy for a comparison.
MOST_NOISE = 1.6
GOALS = {False: 1.1, True: 1.4}  # unsynced, synced


@dataclasses.dataclass
class Workload:
    what: str
    requests: int
    records: int = 1
    size: int = 100
    topics: int = 1
    partitions: int = 1  # of each
    connections: int = 1
    window: int = 1
    synced: bool = False
    rate: int = 0  # requests a second, one at a time; the figure is then the p99, not the CPU

    def names(self, prefix: str) -> list[str]:
        return [f"{prefix}-{number}" for number in range(self.topics)]

    def frames(self, topics):
        """A request for each partition."""
        batch = wire.record_batch([bytes(range(97, 107)) * (self.size // 10)] * self.records)
        return b"".join(wire.produce(topic, number, batch) for number in range(self.partitions) for topic in topics)

    def run(self, load, port, pid, frames):
        """Microseconds: of CPU for each request, or of the slowest round trip in a hundred."""
        if self.rate:
            return load("roundtrip", port, self.rate, self.requests, input=frames)[1]
        before = cpu_seconds(pid)
        load("flood", port, self.connections, self.window, self.requests, input=frames)
        return (cpu_seconds(pid) - before) / self.requests * 1e6


def make_topics(bootstrap, names, partitions):
    create(bootstrap, names, partitions)
    port = int(bootstrap.rsplit(":", 1)[1])
    for name in names:
        for partition in range(partitions):
            acknowledged(port, name, partition)


@contextlib.contextmanager
def least_server(
        program: pathlib.Path, folder: pathlib.Path, files: int = 1, synced: bool = False) -> Iterator[tuple[int, int]]:
    """Its port and its process."""
    folder.mkdir()
    port = free_port()
    process = subprocess.Popen([program, str(port), folder, str(files), str(int(synced))])
    try:
        wait_for(lambda: can_connect(port), "least server")
        yield port, process.pid
    finally:
        process.kill()
        process.wait()
        shutil.rmtree(folder)


def measure(folder, least, load, workload, rounds):
    """The figures of each server by name, in the order of the rounds."""
    server = Server(
        folder / "node", **{"martlet.durability": "flushed" if workload.synced else "replicated"})
    server.start()
    with contextlib.ExitStack() as stack:
        stack.callback(shutil.rmtree, server.folder)
        stack.callback(server.stop)
        floor = stack.enter_context(
            least_server(least, folder / "files", workload.topics * workload.partitions, workload.synced))
        # A peer has those of earlier workloads.
        topics = workload.names(f"load-{os.getpid()}-{server.port}")
        make_topics(server.bootstrap, topics, workload.partitions)
        servers = {"least": floor, "node": (server.port, server.process.pid)}
        if "PEER_BOOTSTRAP" in os.environ:
            make_topics(os.environ["PEER_BOOTSTRAP"], topics, workload.partitions)
            peer = int(os.environ["PEER_BOOTSTRAP"].rsplit(":", 1)[1])
            servers["peer"] = (peer, int(os.environ["PEER_PID"]))
        frames, figures = workload.frames(topics), {name: [] for name in servers}
        for turn in range(rounds + 1):
            for name, (port, pid) in servers.items():
                figure = workload.run(load, port, pid, frames)
                if turn:  # The first warms up.
                    figures[name].append(figure)
        return figures


def can_connect(port):
    try:
        wire.connect(port).close()
        return True
    except OSError:
        return False


def compare(folder, least, load, rounds):
    """Lines for the table: what, unit, goal, figures."""
    for path in sorted(WORKLOADS.glob(os.environ.get("WORKLOADS", "*") + ".toml")):
        workload = Workload(**tomllib.loads(path.read_text()))
        figures = measure(folder, least, load, workload, rounds)
        floor = figures["least"]
        unit = "us" if workload.rate else "us of CPU"
        yield f"{workload.what}: the node", unit, "", figures["node"]
        yield "the least server in C", unit, "", floor
        if max(floor) > MOST_NOISE * min(floor):
            print(f"{path.stem}: no ratio, the machine is too busy: the least server took "
                  f"{min(floor):.1f} to {max(floor):.1f} {unit}", flush=True)
            continue
        goal = 1.5 if workload.rate else GOALS[workload.synced]
        ratios = [node / least for node, least in zip(figures["node"], floor)]
        yield "ratio of the two", "", f"<= {goal}", ratios
        if "peer" in figures:
            yield "the peer", unit, "", figures["peer"]
            yield "the node beside the peer", "", "", [
                node / peer for node, peer in zip(figures["node"], figures["peer"])]
