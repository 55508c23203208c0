"""What replication costs three nodes on one machine. Parts give lines for the table: what, unit, goal, figures."""

import contextlib
import pathlib
import shutil
import statistics
import time
from collections.abc import Callable, Iterator

import wire
from cluster import Cluster
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import Server, wait_for
from quiet import running_ns

SIZE = 1024


@contextlib.contextmanager
def started(folder: pathlib.Path, **settings: object) -> Iterator[Cluster]:
    """Three nodes, ended and removed at the end."""
    with contextlib.closing(Cluster(folder, **settings)) as cluster:
        cluster.start()
        yield cluster
    shutil.rmtree(folder)


def led_by_first(cluster: Cluster, topic: str, partitions: int, factor: int) -> None:
    """A topic whose partitions are all led by the first node."""
    others = [node.number for node in cluster.nodes[1:]][:factor - 1]
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    wanted = NewTopic(topic, partitions, replica_assignment=[[1, *others]] * partitions)
    admin.create_topics([wanted])[topic].result(60)
    cluster.healed()


def replication(folder: pathlib.Path, load: Callable, rounds: int, gigabytes: float) -> Iterator[tuple]:
    """What followers cost a leader, and what three nodes sustain on the disk that they share."""
    count = int(gigabytes * 1e9 / SIZE)
    leaders, alone, three = {1: [], 3: []}, [], []
    for number in range(rounds):
        with started(folder / f"replicated-{number}", martlet_durability="replicated") as cluster:
            for factor in leaders:
                led_by_first(cluster, f"led-{factor}", 4, factor)
                before = cluster.nodes[0].cpu_seconds()
                load("produce", cluster.bootstrap, f"led-{factor}", 4, count, SIZE, 1)
                cluster.healed()
                leaders[factor].append((cluster.nodes[0].cpu_seconds() - before) / gigabytes)
        with started(folder / f"flushed-{number}") as cluster:
            for factor, rates in ((1, alone), (3, three)):
                topic = f"led-{factor}"
                led_by_first(cluster, topic, 4, factor)
                seconds, = load("produce", cluster.bootstrap, topic, 4, count, SIZE, "all")
                rates.append(factor * gigabytes * 1000 / seconds)
    yield ("leader's CPU for each follower, replicated", "s/GB", "< 0.4",
           [(three - one) / 2 for one, three in zip(leaders[1], leaders[3])])
    yield ("one replica, flushed, acks=all", "MB/s", "", alone)
    yield ("three replicas on one disk, flushed, acks=all: written in all", "MB/s",
           f">= {0.7 * statistics.median(alone):.0f} (70 % of one)", three)


def quiet_partitions(folder: pathlib.Path, load: Callable, count: int, rounds: int, seconds: int) -> Iterator[tuple]:
    """What `acks=all` to one partition costs before and after the nodes get so many others, all with three replicas."""
    rate, frame = 500, wire.produce("hot", 0, wire.record_batch([bytes(100)]))

    def measure(beside: int) -> Iterator[tuple]:
        leader, turns = cluster.nodes[0], []
        for _ in range(rounds):
            before = running_ns(leader.process.pid)
            times = load("roundtrip", leader.port, rate, rate * seconds, input=frame)
            # `load` warms up with 500.
            turns.append((*times, (running_ns(leader.process.pid) - before) / 1e3 / (rate * seconds + 500)))
        medians, tails, spent = zip(*turns, strict=True)
        yield f"replicated round trip beside {beside} quiet partitions, p50", "us", "", medians
        yield "the same, p99", "us", "", tails
        yield "the same, CPU of the leader", "us", "", spent

    with started(folder / "quiet", martlet_durability="replicated") as cluster:
        led_by_first(cluster, "hot", 1, 3)
        yield from measure(0)
        replicated(cluster, count)
        yield from measure(count)


def many_replicas(folder: pathlib.Path, count: int, seconds: int) -> Iterator[tuple]:
    """Three nodes that hold so many partitions of replication factor 3."""
    with started(folder / "replicas") as cluster:
        yield from measure_replicas(cluster, count, seconds)


def replicated(cluster: Cluster, count: int) -> None:
    """So many more partitions with three replicas, in sync."""
    per_topic, before = min(1000, count), known(cluster.nodes[0])
    admin = AdminClient({"bootstrap.servers": cluster.bootstrap})
    for number in range(count // per_topic):
        name = f"many-{number}"
        admin.create_topics([NewTopic(name, per_topic, 3)], request_timeout=120)[name].result(120)
    wait_for(lambda: all(known(node) == before + count for node in cluster.nodes),
             "all partitions known everywhere", 300)
    cluster.healed(300)


def measure_replicas(cluster: Cluster, count: int, seconds: int) -> Iterator[tuple]:
    begun = time.monotonic()
    replicated(cluster, count)
    yield (f"{count} partitions on 3 nodes: created and in sync", "s", "", [time.monotonic() - begun])
    yield (f"{count} partitions on 3 nodes: resident memory of a node", "MB", "",
           [node.resident_bytes() / 1e6 for node in cluster.nodes])
    time.sleep(2)
    before = [node.cpu_seconds() for node in cluster.nodes]
    time.sleep(seconds)
    yield (f"{count} idle partitions on 3 nodes: a node's CPU", "% of a core", "",
           [100 * (node.cpu_seconds() - old) / seconds for node, old in zip(cluster.nodes, before)])
    begun = time.monotonic()
    cluster.nodes[0].kill()
    wait_for(lambda: leads_nothing(cluster.nodes[1].port, 1), "other leaders", 120)
    yield (f"{count} partitions on 3 nodes: all led by others after kill -9 of one", "s", "",
           [time.monotonic() - begun])
    begun = time.monotonic()
    cluster.nodes[0].spawn_again()
    cluster.healed(300)
    yield (f"{count} partitions on 3 nodes: the killed one back in sync", "s", "",
           [time.monotonic() - begun])


def known(node: Server) -> int:
    """How many partitions the node knows of."""
    return len(wire.metadata(node.port, 30)[1])


def leads_nothing(port: int, broker: int) -> bool:
    """Whether the node at `port` knows of no partition that `broker` leads."""
    return all(leader not in (broker, -1) for leader, _, _ in wire.metadata(port)[1].values())
