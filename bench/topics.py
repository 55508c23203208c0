"""Topics that the benchmarks write to, made and led."""

import time

import wire
from confluent_kafka import TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic, OffsetSpec


def create(bootstrap, topics, partitions, config=None):
    admin = AdminClient({"bootstrap.servers": bootstrap})
    wanted = [NewTopic(name, partitions, 1, config=config or {}) for name in topics]
    for future in admin.create_topics(wanted, request_timeout=120).values():
        future.result(120)


def acknowledged(port, topic, partition, seconds=60):
    """Waits until the partition takes a record; the seconds that took."""
    begun = time.monotonic()
    request = wire.produce(topic, partition, wire.record_batch([b"x"]))
    while time.monotonic() - begun < seconds:
        with wire.connect(port) as connection:
            connection.sendall(request)
            if wire.produce_result(wire.read_frame(connection))[0] == 0:
                return time.monotonic() - begun
        time.sleep(0.002)
    raise AssertionError(f"{topic}-{partition} took no record within {seconds} s")


def port_of(bootstrap: str) -> int:
    return int(bootstrap.rpartition(":")[2])


def make_topics(bootstrap: str, topics: list[str], partitions: int, config: dict[str, str] | None = None) -> None:
    """Each of their partitions then has one record."""
    create(bootstrap, topics, partitions, config)
    for name in topics:
        for partition in range(partitions):
            acknowledged(port_of(bootstrap), name, partition)


def count_records(bootstrap: str, topics: list[str], partitions: int) -> int:
    admin = AdminClient({"bootstrap.servers": bootstrap})
    ends = {TopicPartition(name, number): OffsetSpec.latest() for name in topics for number in range(partitions)}
    return sum(future.result(120).offset for future in admin.list_offsets(ends).values())


def delete(bootstrap: str, topics: list[str]) -> None:
    admin = AdminClient({"bootstrap.servers": bootstrap})
    for future in admin.delete_topics(topics, request_timeout=120).values():
        future.result(120)
