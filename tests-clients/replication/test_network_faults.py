"""Network faults on real sockets: wrong addresses, dropped connections and slow senders."""

import contextlib
import pathlib
import select
import time

import pytest
from confluent_kafka.admin import AdminClient, NewTopic

import wire
from martlet_server import wait_for


def create(server, replicas):
    admin = AdminClient({"bootstrap.servers": server.bootstrap, "log_level": 0})
    admin.create_topics([NewTopic("t", 1, replica_assignment=[replicas])])["t"].result(30)


def logged(node, text):
    return text in node.output.read_text()


def test_nodes_recover_once_swapped_addresses_are_corrected(new_cluster):
    """As with DNS, the correction affects only new connections."""
    cluster = new_cluster(proxied=True)
    cluster.start()
    create(cluster, [1, 2, 3])
    # The quorum's leader dies last. If the survivor led, the two would never contact each other.
    second = cluster.node(wait_for(cluster.controller, "controller"))
    first = cluster.node(second.number % 3 + 1)

    def swap():
        for one, other in zip(first.proxies, second.proxies, strict=True):
            one.target, other.target = other.target, one.target

    first.kill()
    second.kill()
    swap()
    first.spawn_again()
    second.spawn_again()
    for node, peer in ((first, second), (second, first)):
        wait_for(lambda n=node, p=peer: logged(n, f"is not node {p.number}"), "warning", 60)
    swap()
    cluster.healed()


@pytest.mark.slow
def test_idle_replication_connections_send_keepalives(new_cluster):
    cluster = new_cluster()
    cluster.start()
    create(cluster, [1, 2, 3])

    def probed_soon():
        """Counts the connections to the leader whose keepalive timer (2) expires within 5 s."""
        rows = [line.split() for line in pathlib.Path("/proc/net/tcp").read_text().splitlines()[1:]]
        timers = [row[5].split(":") for row in rows if row[2].endswith(f":{cluster.node(1).port:04X}")]
        return sum(kind == "02" and int(ticks, 16) <= 500 for kind, ticks in timers)

    wait_for(lambda: probed_soon() >= 2, "keepalive timers of both followers")


@pytest.mark.slow
@pytest.mark.parametrize("size", [200_000, 900_000])
def test_large_requests_overtake_slow_senders(new_server, size):
    server = new_server(martlet_memory_max=16 << 20)
    server.start()
    create(server, [1])
    frame, request = (wire.produce("t", 0, wire.record_batch([bytes(n)])) for n in (900_000, size))
    with contextlib.ExitStack() as stack:
        healthy, *others = (stack.enter_context(wire.connect(server.port)) for _ in range(61))
        sent = dict.fromkeys(others, 0)

        def trickle(count):
            for connection, position in sent.items():
                with contextlib.suppress(BlockingIOError):
                    sent[connection] += connection.send(frame[position:min(position + count, len(frame) - 1)])

        for connection in others:
            connection.setblocking(False)
        for count in [0] + [100_000] * 5 + [5000] * 30:
            trickle(count)
            healthy.sendall(request)
            assert wire.produce_result(wire.read_frame(healthy))[0] == 0
            time.sleep(0.25)
        assert logged(server, "wait behind a slow one")
        assert not select.select(others, [], [], 0)[0], "a connection that made progress was closed"
    server.stop()
