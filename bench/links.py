"""Measures a link over a round trip of 80 ms, and its CPU time against that of MirrorMaker.

    make build clients && .build/venv/bin/python bench/links.py

It runs in a network namespace of its own, where a TUN device delays every packet, so TCP's windows
apply as on a real path. Each cluster is one node. MARTLET overrides the binary's path.
"""

import argparse
import collections
import contextlib
import fcntl
import json
import multiprocessing
import os
import pathlib
import random
import select
import shutil
import statistics
import struct
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Iterator

import confluent_kafka

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import wire  # noqa: E402
from cluster import Cluster  # noqa: E402
from linking import ALONE, Link, client, create_topic  # noqa: E402
from martlet_server import BINARY, Server, cpu_seconds, free_port, wait_for  # noqa: E402

ROUND_TRIP = 0.080
# Packets to FAR return after half a round trip with their addresses swapped, and so reach NEAR.
NEAR, FAR = "10.0.0.1", "10.0.0.2"
SEND_BUFFER = pathlib.Path("/proc/sys/net/ipv4/tcp_wmem")
TUNSETIFF, TUN_WITHOUT_HEADER = 0x400454CA, 0x1001


def delay_packets(device: int) -> None:
    waiting: collections.deque[tuple[float, bytes]] = collections.deque()
    while True:
        if select.select([device], [], [], max(0, waiting[0][0] - time.monotonic()) if waiting else None)[0]:
            packet = os.read(device, 1 << 16)
            if packet[0] >> 4 == 4:
                swapped = packet[:12] + packet[16:20] + packet[12:16] + packet[20:]
                waiting.append((time.monotonic() + ROUND_TRIP / 2, swapped))
        while waiting and waiting[0][0] <= time.monotonic():
            os.write(device, waiting.popleft()[1])


def start_network() -> None:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", b"far", TUN_WITHOUT_HEADER))
    # Large packets keep the delay cheap. They also shorten TCP's slow start.
    for command in ("link set lo up", f"address add {NEAR}/30 dev far", "link set far mtu 32768 txqueuelen 9999 up"):
        subprocess.run(["ip", *command.split()], check=True)
    multiprocessing.get_context("fork").Process(target=delay_packets, args=(device,), daemon=True).start()


@contextlib.contextmanager
def new_destination(folder: pathlib.Path) -> Iterator[Server]:
    node = Server(folder / "destination", **ALONE)
    try:
        node.start()
        yield node
    finally:
        node.kill()
        shutil.rmtree(node.folder)


def end_offset(node: Server, topic: str) -> int:
    """Returns a topic's high watermark by ListOffsets 1, or 0 while it does not exist."""
    body = struct.pack(">iih", -1, 1, len(topic)) + topic.encode() + struct.pack(">iiq", 1, 0, -1)
    with wire.connect(node.port) as connection:
        connection.sendall(wire.request(2, 1, 1, body))
        return max(0, int.from_bytes(wire.read_frame(connection)[-8:], signed=True))


def fill(source: Cluster, topic: str, values: list[bytes], count: int, codec: str) -> None:
    create_topic(source, topic)
    producer = confluent_kafka.Producer(client(source) | {"compression.type": codec, "linger.ms": 20})
    for number in range(count):
        producer.produce(topic, values[number % len(values)])
        while number % 1000 == 0 and len(producer) > 20_000:
            producer.poll(0.01)
    assert producer.flush(300) == 0 and end_offset(source.node(1), topic) == count


def stored_megabytes(node: Server, topic: str) -> float:
    return float(sum(path.stat().st_size for path in (node.folder / "data" / f"{topic}-0").glob("*.log")) / 1e6)


def throughput(folder: pathlib.Path, source: Cluster, address: str, count: int) -> float:
    """Returns MB/s from the first copied record to the last."""
    with new_destination(folder) as node:
        Link(node).run("create", "--source-bootstrap-server", address, "--topics", "bulk", "--force")
        first = wait_for(lambda: end_offset(node, "bulk"), "first record", 60, 0.01)
        start = time.monotonic()
        wait_for(lambda: end_offset(node, "bulk") == count, "last record", 120, 0.02)
        return float(stored_megabytes(source.node(1), "bulk") * (1 - first / count) / (time.monotonic() - start))


def lags(folder: pathlib.Path, source: Cluster, address: str, seconds: float) -> list[float]:
    """Returns the sorted ms from sending a record to reading its copy, at 100 records of 50 kB per second."""
    create_topic(source, "steady")
    request = wire.produce("steady", 0, wire.record_batch([os.urandom(50_000)]))
    sent: list[float] = []
    warm_up, count = 200, 200 + int(100 * seconds)

    def produce() -> None:
        with wire.connect(source.node(1).port) as connection:
            start = time.monotonic()
            for number in range(count):
                time.sleep(max(0, start + number / 100 - time.monotonic()))
                sent.append(time.monotonic())
                connection.sendall(request)
                assert wire.produce_result(wire.read_frame(connection))[0] == 0

    with new_destination(folder) as node, wire.connect(node.port) as reader:
        Link(node).run("create", "--source-bootstrap-server", address, "--topics", "steady")
        producer = threading.Thread(target=produce, daemon=True)
        producer.start()
        found: list[float] = []
        deadline = time.monotonic() + seconds + 60
        while len(found) < count:
            assert time.monotonic() < deadline, f"only {len(found)} of {count} records were copied"
            reader.sendall(wire.fetch("steady", 0, len(found), max_bytes=1))
            end = wire.fetch_high_watermark(wire.read_frame(reader))
            found += [1000 * (time.monotonic() - at) for at in sent[len(found):end]]
        return sorted(found[warm_up:])


def copy_cpu(folder: pathlib.Path, source: Cluster, count: int, mirrors: bool) -> float:
    """Returns the CPU seconds of the destination and of MirrorMaker for copying the compressed topic."""
    with new_destination(folder) as node, contextlib.ExitStack() as stack:
        before, mirror = node.cpu_seconds(), None
        if mirrors:
            settings = {
                "clusters": "a, b", "a.bootstrap.servers": source.bootstrap, "b.bootstrap.servers": node.bootstrap,
                "a->b.enabled": "true", "a->b.topics": "text", "b.producer.compression.type": "zstd",
                "replication.factor": 1, "emit.heartbeats.enabled": "false",
            } | {f"{name}.replication.factor": 1 for name in (
                "checkpoints.topic", "offset-syncs.topic", "offset.storage", "status.storage", "config.storage")}
            (folder / "mm2.properties").write_text("".join(f"{key}={value}\n" for key, value in settings.items()))
            log = stack.enter_context((folder / "mm2.out").open("wb"))
            mirror = stack.enter_context(
                subprocess.Popen([BINARY, "connect-mirror-maker", folder / "mm2.properties"], stdout=log, stderr=log))
            stack.callback(mirror.kill)
        else:
            Link(node).run("create", "--source-bootstrap-server", source.bootstrap, "--topics", "text", "--force")
        topic = "a.text" if mirrors else "text"
        wait_for(lambda: end_offset(node, topic) == count, f"copy in {topic}", 120, 0.1)
        assert stored_megabytes(node, topic) < 1.5 * stored_megabytes(source.node(1), "text"), "not compressed"
        return float(node.cpu_seconds() - before + (cpu_seconds(mirror.pid) if mirror else 0))


def measure(folder: pathlib.Path, source: Cluster, address: str, options: argparse.Namespace) -> None:
    # First, because deleting the large partition's copies delays the syncs of both nodes.
    os.sync()
    found = lags(folder, source, address, options.seconds)
    median, p99 = found[len(found) // 2], found[len(found) * 99 // 100]
    print(f"lag at 5 MB/s: median {median:.0f} ms, p99 {p99:.0f} ms (goal: under {3000 * ROUND_TRIP:.0f})", flush=True)
    count = options.megabytes * 100
    fill(source, "bulk", [os.urandom(10_000)], count, "none")
    default = SEND_BUFFER.read_text().split()
    for limit in (32 << 20, int(default[2])):
        SEND_BUFFER.write_text(f"{default[0]} {default[1]} {limit}")
        rate = throughput(folder, source, address, count)
        print(f"one partition, send buffer of up to {limit >> 20} MiB: {rate:.0f} MB/s (goal: 50)", flush=True)
    chance = random.Random(1)
    orders = [
        {"order": number, "customer": chance.randbytes(8).hex(), "status": chance.choice(["open", "paid", "sent"]),
         "items": [{"sku": f"sku-{chance.randrange(5000)}", "quantity": chance.randrange(9)} for _ in range(4)]}
        for number in range(50_000)]
    fill(source, "text", [json.dumps(order).encode() for order in orders], options.records, "zstd")
    turns = [[copy_cpu(folder, source, options.records, one) for one in (False, True)] for _ in range(options.turns)]
    link, mirror = (statistics.median(times) for times in zip(*turns, strict=True))
    print(
        f"CPU for {options.records} records in {stored_megabytes(source.node(1), 'text'):.0f} MB of zstd: link "
        f"{link:.2f} s, MirrorMaker and its destination {mirror:.2f} s, ratio {link / mirror:.2f} (goal: 0.33)")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--megabytes", type=int, default=600, help="the size of the partition for the throughput")
    parser.add_argument("--seconds", type=float, default=60, help="the duration of the steady load")
    parser.add_argument("--records", type=int, default=500_000, help="the compressed records of each turn")
    parser.add_argument("--turns", type=int, default=3)
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.in_namespace:
        user = ["--map-root-user"] if os.geteuid() else []
        os.execvp("unshare", ["unshare", "--net", *user, sys.executable, *sys.argv, "--in-namespace"])
    start_network()
    with tempfile.TemporaryDirectory(prefix="martlet-links-") as name:
        folder, port = pathlib.Path(name), free_port()
        source = Cluster(folder / "source", 1, **ALONE)
        node = source.node(1)
        node.write_config({
            "listeners": f"{node.overrides['listeners']},FAR://{NEAR}:{port}",
            "advertised.listeners": f"{node.overrides['advertised.listeners']},FAR://{FAR}:{port}",
            "listener.security.protocol.map": "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,FAR:PLAINTEXT"})
        try:
            source.start()
            measure(folder, source, f"{FAR}:{port}", options)
        finally:
            source.close()


if __name__ == "__main__":
    main()
