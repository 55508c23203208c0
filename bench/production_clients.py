"""The clients of production.py. A turn fails unless every record is read back once and unchanged."""

import base64
import functools
import pathlib
import random
import subprocess
import time
import zlib
from typing import NamedTuple

from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition
from martlet_server import ROOT
from production_loads import Load


class Turn(NamedTuple):
    records: float
    seconds: float
    p50_ms: float
    p99_ms: float


@functools.cache
def values() -> list[bytes]:
    """Returns JSON orders of about 1 KB, enough that none repeats within a batch."""
    draw = random.Random(1).randrange

    def item() -> str:
        return f'{{"sku":"SKU-{draw(100_000)}","quantity":{draw(9)},"price":{draw(100_000) / 100}}}'

    return [f'{{"id":"{draw(1 << 128):032x}","items":[{",".join(item() for _ in range(20))}]}}'.encode()
            for _ in range(5000)]


def random_values() -> list[bytes]:
    """Returns values of 1 KB that do not compress, even with a window of many megabytes."""
    generator = random.Random(1)
    return [generator.randbytes(1000) for _ in range(32_000)]


def gunzip_microseconds() -> float:
    """Returns the CPU time that zlib alone needs for one record of a full batch."""
    records, repeats = values()[:128], 200
    batch = zlib.compress(b"".join(records), wbits=31)
    start = time.thread_time()
    for _ in range(repeats):
        zlib.decompress(batch, wbits=31, bufsize=1 << 18)
    return (time.thread_time() - start) / repeats / len(records) * 1e6


class JavaClients:
    """One JVM that runs KeyedLoad.java for all servers, so that they meet an equally warm client."""

    def __init__(self, folder: pathlib.Path) -> None:
        files = {folder / "json-values": values(), folder / "random-values": random_values()}
        for path, lines in files.items():
            path.write_bytes(b"\n".join(map(base64.b64encode, lines)))
        self.process = subprocess.Popen(
            ["java", "-Xms2g", "-Xmx2g", "-Xmn256m", "-Dslf4j.internal.verbosity=ERROR",
             "-cp", f"{ROOT}/.build/java/*",
             ROOT / "bench/KeyedLoad.java", *files],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def request(self, *fields: object) -> str:
        assert self.process.stdout
        print(*fields, sep="\t", file=self.process.stdin, flush=True)
        response: str = self.process.stdout.readline()
        assert response, "the Java client failed; its error is above"
        return response

    def turn(self, load: Load, settings: dict[str, str], seconds: float) -> Turn:
        response = self.request(seconds, load.topic, load.rate, load.producers, load.per_transaction, load.end_to_end,
                                int(load.random_values), *map("=".join, settings.items()))
        return Turn(*map(float, response.split()))

    def disconnect(self) -> None:
        self.request()

    def close(self) -> None:
        self.process.kill()
        self.process.wait()


class LibrdkafkaClients:
    """A producer and a consumer for each server, for workloads with a fixed rate."""

    def __init__(self) -> None:
        self.connected: dict[str, tuple[Producer, Consumer]] = {}

    def connect(self, load: Load, settings: dict[str, str]) -> tuple[Producer, Consumer]:
        address = settings["bootstrap.servers"]
        if address not in self.connected:
            consumer = Consumer({**settings, "group.id": "unused", "enable.auto.commit": False})
            ends = [consumer.get_watermark_offsets(TopicPartition(load.topic, number), 60)[1]
                    for number in range(load.partitions)]
            consumer.assign([TopicPartition(load.topic, number, end) for number, end in enumerate(ends)])
            self.connected[address] = Producer({**settings}), consumer
        return self.connected[address]

    def turn(self, load: Load, settings: dict[str, str], seconds: float) -> Turn:
        producer, consumer = self.connect(load, settings)
        count, sent, orders = int(load.rate * seconds), 0, values()
        unread: dict[bytes | None, bytes] = {}
        latencies: list[float] = []

        def delivered(due: float, error: KafkaError | None, _: Message) -> None:
            assert not error, error
            latencies.append((time.monotonic() - due) * 1000)

        start = time.monotonic()
        while len(latencies) < count or unread:
            assert time.monotonic() < start + seconds + 60, f"timed out with {len(unread)} unread records"
            while sent < count and (due := start + sent / load.rate) <= time.monotonic():
                key = b"%d" % sent
                unread[key] = orders[sent % len(orders)]
                producer.produce(load.topic, unread[key], key, on_delivery=functools.partial(delivered, due))
                sent += 1
            producer.poll(0.001)
            for record in consumer.consume(100, 0):
                assert not record.error(), record.error()
                assert unread.pop(record.key(), b"") == record.value(), f"duplicate or altered: {record.key()!r}"
        latencies.sort()
        return Turn(count, time.monotonic() - start, latencies[count // 2], latencies[count * 99 // 100])

    def disconnect(self) -> None:
        for _, consumer in self.connected.values():
            consumer.close()
        self.connected.clear()
