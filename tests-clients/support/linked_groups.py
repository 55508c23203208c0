"""Consumer groups at both ends of a link, and a proxy that observes the link's requests."""

import collections
import contextlib
import socket
import socketserver
import struct
import threading
import time
from typing import Any

import confluent_kafka
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaError, TopicPartition
from confluent_kafka.admin import AdminClient

import wire
from linking import client
from martlet_server import wait_for

OFFSET_FETCH, LIST_GROUPS, API_VERSIONS = 9, 16, 18
LOADING = (KafkaError.COORDINATOR_LOAD_IN_PROGRESS, KafkaError.COORDINATOR_NOT_AVAILABLE, KafkaError.NOT_COORDINATOR)


def commit(cluster: Any, groups: list[str], offset: int, topic: str = "orders") -> None:
    """Commits an offset for partition 0 without joining the groups."""
    admin = AdminClient(client(cluster))
    left = list(groups)

    def is_done() -> bool:
        requests = [ConsumerGroupTopicPartitions(name, [TopicPartition(topic, 0, offset)]) for name in left[:50]]
        for futures in [admin.alter_consumer_group_offsets([one], request_timeout=120) for one in requests]:
            for name, future in futures.items():
                error = future.result(130).topic_partitions[0].error
                assert not error or error.code() in LOADING, error
                if not error:
                    left.remove(name)
        return not left

    wait_for(is_done, "committed offsets", 300, 0.01)


def committed(cluster: Any, group: str, topic: str = "orders") -> int | None:
    consumer = confluent_kafka.Consumer(client(cluster) | {"group.id": group, "isolation.level": "read_uncommitted"})
    with contextlib.closing(consumer):
        offset = consumer.committed([TopicPartition(topic, 0)], 120)[0].offset
    return offset if offset >= 0 else None


def reach(cluster: Any, group: str, offset: int | None, topic: str = "orders") -> None:
    wait_for(lambda: committed(cluster, group, topic) == offset, f"offset {offset} of {group}", 120, 0.1)


def member(cluster: Any, group: str, count: int, topic: str = "orders", protocol: str = "classic") -> Any:
    """Returns a member that has read some records, and has committed nothing."""
    consumer = confluent_kafka.Consumer(client(cluster) | {
        "group.id": group, "group.protocol": protocol, "enable.auto.commit": False, "auto.offset.reset": "earliest"})
    consumer.subscribe([topic])
    assert [one.error() for one in consumer.consume(count, 120)] == [None] * count
    return consumer


class RequestLog(socketserver.ThreadingTCPServer):
    """Forwards requests to a node's port. `highest` lowers the versions that ApiVersions reports, by API key."""

    daemon_threads = True

    def __init__(self, target: int, highest: dict[int, int] | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Forwarder)
        self.target, self.highest = target, highest or {}
        # The time and the bytes of each request with its response, by API key.
        self.requests: dict[int, list[tuple[float, int]]] = collections.defaultdict(list)
        self.bootstrap = f"127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def close(self) -> None:
        self.shutdown()
        self.server_close()


class Forwarder(socketserver.BaseRequestHandler):
    server: RequestLog

    def handle(self) -> None:
        # Either side may close its connection at any time.
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.server.target)) as node:
            while True:
                request = wire.read_frame(self.request)
                node.sendall(wire.frame(request))
                response = bytearray(wire.read_frame(node))
                key, version = struct.unpack_from(">hh", request)
                self.server.requests[key].append((time.monotonic(), len(request) + len(response)))
                if key == API_VERSIONS and version >= 3 and response[4:6] == b"\0\0":
                    for at in range(7, 7 * response[6], 7):
                        api, _, highest = struct.unpack_from(">hhh", response, at)
                        struct.pack_into(">h", response, at + 4, self.server.highest.get(api, highest))
                self.request.sendall(wire.frame(response))
