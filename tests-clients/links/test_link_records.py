"""Sources that hide a change of history, expire a first copy, or have records that cannot be fetched."""

import contextlib
import socketserver
import struct
import threading

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient

import wire
from linking import ALONE, Link, client, create_topic, read, set_aside, write
from martlet_server import wait_for
from share_queues import martlet

FETCH, METADATA, API_VERSIONS = 1, 3, 18
WITHOUT_IDS = {METADATA: 9, FETCH: 12}
SINGLE = {"batch.num.messages": 1, "linger.ms": 0}
OLD = [f"old{number}" for number in range(10)]


class Capped(socketserver.BaseRequestHandler):
    """Forwards requests, and lowers the highest versions in the responses to ApiVersions."""

    def handle(self):
        with contextlib.suppress(OSError), wire.connect(self.server.target, 120) as broker:
            while True:
                request = wire.read_frame(self.request)
                broker.sendall(wire.frame(request))
                response = bytearray(wire.read_frame(broker))
                key, version = struct.unpack_from(">hh", request)
                if key == API_VERSIONS and version >= 3 and response[4:6] == b"\0\0":
                    for at in range(7, 7 * response[6], 7):
                        api, _, highest = struct.unpack_from(">hhh", response, at)
                        struct.pack_into(">h", response, at + 4, self.server.highest.get(api, highest))
                self.request.sendall(wire.frame(bytes(response)))


@pytest.fixture
def new_source(new_server):
    """Starts a node with the topic `orders`, behind a proxy that caps the versions of some requests."""
    with socketserver.ThreadingTCPServer(("127.0.0.1", 0), Capped) as proxy:
        def start(highest):
            address = f"127.0.0.1:{proxy.server_address[1]}"
            node = new_server("source", **ALONE, advertised_listeners=f"PLAINTEXT://{address}")
            proxy.target, proxy.highest = node.port, highest
            node.start()
            create_topic(node, "orders")
            return node, address

        proxy.daemon_threads = True
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        yield start
        proxy.shutdown()


def started(node):
    node.start()
    return node


def recreate(source, values):
    admin = AdminClient(client(source))
    admin.delete_topics(["orders"])["orders"].result(60)
    wait_for(lambda: ("orders", 0) not in wire.metadata(source.port)[1], "deletion", 60)
    create_topic(source, "orders")
    assert not write(source, "orders", values, settings=SINGLE)


@pytest.mark.parametrize(("interruption", "count"), [
    ("restart", 15), pytest.param("restart", 10, marks=pytest.mark.slow),
    pytest.param("restart", 4, marks=pytest.mark.slow), pytest.param("pause", 15, marks=pytest.mark.slow)])
def test_a_recreated_topic_without_an_id_is_not_joined_to_its_copy(new_source, new_server, interruption, count):
    source, address = new_source(WITHOUT_IDS)
    assert not write(source, "orders", OLD, settings=SINGLE)
    destination = started(new_server(**ALONE))
    link = Link(destination)
    link.create(address)
    link.reach("orders", [10])
    values = [f"new{number}" for number in range(count)]
    if interruption == "pause":
        link.run("pause")
        recreate(source, values)
        link.run("resume")
    else:
        destination.stop()
        recreate(source, values)
        destination.start()
    link.finding("diverged", "orders-0")
    assert read(destination, "orders") == OLD
    link.run("truncate", "--topics", "orders")
    link.reach("orders", [count])
    assert read(destination, "orders") == values
    assert set_aside(destination, "orders-0") == dict(enumerate(OLD))


def test_an_unchanged_topic_without_an_id_continues_after_a_restart(new_source, new_server):
    source, address = new_source(WITHOUT_IDS)
    assert not write(source, "orders", OLD[:6], settings=SINGLE)
    destination = started(new_server(**ALONE))
    link = Link(destination)
    link.create(address)
    link.reach("orders", [6])
    destination.stop()
    assert not write(source, "orders", OLD[6:])
    destination.start()
    link.run("promote")
    assert read(destination, "orders") == OLD


def test_an_unsupported_fetch_is_a_problem_of_the_partitions(new_source, new_server):
    source, address = new_source({FETCH: 11})
    assert not write(source, "orders", OLD)
    destination = started(new_server(**ALONE))
    link = Link(destination)
    link.create(address, "--force")

    def problem():
        return next((one["problem"] for one in (link.topic("orders") or {}).get("partitions", [])), None)

    found = wait_for(lambda: (one := problem()) and one["kind"] == "incompatible" and one, "problem", 90, 0.2)
    assert "Fetch" in found["message"]
    assert read(destination, "orders") == []


@pytest.mark.slow
@pytest.mark.parametrize("partition", [0, 1])
def test_the_copy_continues_when_one_of_two_brokers_returns(new_cluster, new_server, partition):
    source = new_cluster(roles=["controller", "broker", "broker"], **ALONE)
    source.start(120)
    create_topic(source, "orders", 2)
    link = Link(started(new_server(**ALONE)))
    link.create(source.bootstrap)
    link.reach("orders", [0, 0])
    leader = source.node(source.leader("orders", partition))
    for node in source.nodes[1:]:
        node.stop()
    # The link has then tried each address several times.
    wait_for(lambda: link.status()["lagMs"] > 5000, "outage", 120, 0.2)
    leader.start(120)
    assert not write(source, "orders", OLD, partition)
    link.reach("orders", [10 * (one == partition) for one in range(2)])


@pytest.mark.parametrize("retention", ["source", pytest.param("own", marks=pytest.mark.slow)])
def test_a_first_copy_that_expires(new_server, retention):
    source, destination = (started(new_server(name, **ALONE)) for name in ("source", "destination"))
    create_topic(source, "orders")
    values = [str(number).ljust(2000) for number in range(100)]
    assert not write(source, "orders", values, settings=SINGLE)
    link = Link(destination)
    # The first batch uses up more than half an hour of this rate.
    link.create(source.bootstrap, settings={"max.bytes.per.second": 1, "retention": retention})
    link.reach("orders", [1])
    admin = AdminClient(client(source))
    for result in admin.delete_records([confluent_kafka.TopicPartition("orders", 0, 60)]).values():
        result.result(60)
    link.run("alter", "--config", "max.bytes.per.second=-1")
    if retention == "own":
        link.finding("expired", "offsets 1 to 59")
        assert read(destination, "orders") == values[:1]
        return
    link.reach("orders", [100])
    assert read(destination, "orders") == values[60:]
    destination.stop()
    destination.start()
    link.finding("omitted", "offsets 1 to 59 of partition 0")


def test_an_oversized_batch_stops_only_its_partition(new_server):
    limit = 2 << 20
    source = started(new_server("source", **ALONE))
    destination = started(new_server("destination", **ALONE, socket_request_max_bytes=limit))
    create_topic(source, "orders", 4, {"max.message.bytes": 2 * limit})
    large = "x" * (limit + 1)
    assert not write(source, "orders", ["small", large], 1, SINGLE | {"message.max.bytes": 2 * limit})
    # Together, these batches also exceed the limit.
    others = ["y" * 300_000] * 3
    for partition in (0, 2, 3):
        assert not write(source, "orders", others, partition, SINGLE)
    link = Link(destination)
    link.create(source.bootstrap)
    found = link.finding("conflict", "socket.request.max.bytes")
    assert found["subject"] == "orders-1" and "offset 1 " in found["message"]
    assert not write(source, "orders", ["later"], 3)
    link.reach("orders", [3, 1, 3, 4])
    assert "orders-1" in martlet(destination, "doctor", "--seconds", 1, check=False).stdout
    destination.stop()
    destination.overrides["socket.request.max.bytes"] = str(4 * limit)
    destination.start()
    link.reach("orders", [3, 2, 3, 4])
    assert read(destination, "orders", 4) == [*others, "small", large, *others, *others, "later"]
