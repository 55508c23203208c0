"""Measures tiered storage on three nodes and MinIO: adding a broker, uploading, and reading from the store.

    make .build/minio && .build/venv/bin/python bench/tiered_storage.py

The topic has 6 partitions with one replica each, and 64 MiB segments. It needs three times its size in free disk
space. MARTLET overrides the binary's path.
"""

import argparse
import concurrent.futures
import http.client
import json
import os
import pathlib
import resource
import subprocess
import sys
import tempfile
import threading
import time
import urllib.parse
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

import tiered  # noqa: E402
import wire  # noqa: E402
from aws_services import MinIO  # noqa: E402
from cluster import Cluster  # noqa: E402
from delaying_proxy import DelayingProxy  # noqa: E402
from martlet_server import wait_for  # noqa: E402
from share_queues import create_topic, martlet  # noqa: E402

TOPIC = "archive"
PARTITIONS = 6
SIZE = 10_000
SEGMENT_BYTES = 64 << 20
DELAY_SECONDS = 0.1
PARALLEL_DOWNLOADS = 10
# The default of the AWS command line, and the size of a broker's largest blocks.
RANGE_BYTES = [8 << 20, 16 << 20]
COLD_READERS = 100


def seconds(work: Callable[[], object]) -> float:
    begun = time.monotonic()
    work()
    return time.monotonic() - begun


def assign(cluster: Any, extra: list[int]) -> float:
    """Gives each partition its first replica and those in `extra`; returns the seconds until they are in sync."""
    wanted = {index: [cluster.leader(TOPIC, index), *extra] for index in range(PARTITIONS)}
    plan = cluster.folder / "plan.json"
    plan.write_text(json.dumps({"partitions": [
        {"topic": TOPIC, "partition": index, "replicas": replicas} for index, replicas in wanted.items()]}))

    def is_in_sync() -> bool:
        shown = wire.metadata(cluster.node(1).port)[1]
        return all(sorted(shown[TOPIC, index][2]) == sorted(replicas) for index, replicas in wanted.items())

    def reassign() -> None:
        martlet(cluster, "reassign-partitions", "--execute", "--reassignment-json-file", plan)
        wait_for(is_in_sync, "end of the reassignment", 900)

    return seconds(reassign)


def upload(cluster: Any, count: int) -> float:
    """Enables tiering; returns the nodes' CPU seconds for each GB that they upload."""
    before = sum(node.cpu_seconds() for node in cluster.nodes)
    tiered.configure(cluster, TOPIC, {"remote.storage.enable": "true"})
    tiered.await_offsets(cluster, TOPIC, tiered.LATEST_TIERED, count - SEGMENT_BYTES // SIZE - 1, PARTITIONS, 900)
    gigabytes = sum(tiered.offsets(cluster, TOPIC, tiered.LATEST_TIERED)) * SIZE / 1e9
    return float((sum(node.cpu_seconds() for node in cluster.nodes) - before) / gigabytes)


def upload_with_curl(store: Any, files: list[pathlib.Path]) -> float:
    """Returns curl's CPU seconds for each GB. It computes no checksum."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    for file in files:
        url = store.client.generate_presigned_url("put_object", {"Bucket": store.bucket, "Key": "plain"})
        subprocess.run(["curl", "--silent", "--fail", "--noproxy", "*", "--upload-file", file, url], check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return (sum(after[:2]) - sum(before[:2])) / sum(file.stat().st_size for file in files) * 1e9


def upload_with_boto3(store: Any, files: list[pathlib.Path]) -> float:
    """Returns the CPU seconds for each GB of the library behind `aws s3 cp`."""
    before = time.process_time()
    for file in files:
        store.client.upload_file(str(file), store.bucket, "plain")
    return (time.process_time() - before) / sum(file.stat().st_size for file in files) * 1e9


def download_in_parallel(store: Any, port: int, partition: int, range_bytes: int) -> float:
    """Downloads a partition's segments through the proxy and discards them; returns MB/s."""
    listed = store.client.list_objects_v2(Bucket=store.bucket, Prefix=f"tiers/{TOPIC}-")["Contents"]
    objects = [one for one in listed if one["Key"].endswith(".log") and f"/{partition}/" in one["Key"]]
    own = threading.local()

    def download(key: str, start: int) -> None:
        if not hasattr(own, "connection"):
            own.connection, own.buffer = http.client.HTTPConnection("127.0.0.1", port), bytearray(1 << 20)
        signed = store.client.generate_presigned_url("get_object", {"Bucket": store.bucket, "Key": key})
        url = urllib.parse.urlsplit(signed)
        headers = {"Host": url.netloc, "Range": f"bytes={start}-{start + range_bytes - 1}"}
        own.connection.request("GET", f"{url.path}?{url.query}", headers=headers)
        response = own.connection.getresponse()
        assert response.status == 206, response.read()
        while response.readinto(own.buffer):
            pass

    ranges = [(one["Key"], start) for one in objects for start in range(0, one["Size"], range_bytes)]
    with concurrent.futures.ThreadPoolExecutor(PARALLEL_DOWNLOADS) as pool:
        elapsed = seconds(lambda: list(pool.map(download, *zip(*ranges, strict=True))))
    return float(sum(one["Size"] for one in objects) / elapsed / 1e6)


def fetch_range(port: int, partition: int, offsets: range) -> None:
    """Fetches the offsets with a consumer's default sizes, one request at a time, and checks only batch headers."""
    offset = offsets.start
    buffer = memoryview(bytearray(4 << 20))
    with wire.connect(port, 120) as connection:
        while offset < offsets.stop:
            connection.sendall(wire.fetch(TOPIC, partition, offset))
            size = int.from_bytes(wire.read_exactly(connection, 4))
            received = 0
            while received < size:
                received += connection.recv_into(buffer[received:size])
            # The fields of a response with one partition and no aborted transactions.
            position = 48 + len(TOPIC)
            error = int.from_bytes(buffer[position - 26:position - 24])
            assert error == 0, f"error {error} at offset {offset}"
            while position < size:
                assert int.from_bytes(buffer[position:position + 8]) <= offset
                offset = sum(int.from_bytes(buffer[position + at:position + end]) for at, end in [(0, 8), (23, 27)]) + 1
                position += 12 + int.from_bytes(buffer[position + 8:position + 12])


def restart(cluster: Any, node: Any) -> None:
    """Empties a node's cache and resets its peak memory. Its catalogs are loaded again, as on any running leader."""
    node.stop()
    node.spawn()
    cluster.healed()
    tiered.await_offsets(cluster, TOPIC, tiered.LATEST_TIERED, 0, PARTITIONS)


def measure_reads(cluster: Any, store: Any, proxy: DelayingProxy, count: int) -> None:
    tiered.configure(cluster, TOPIC, {"local.retention.bytes": 1})
    remote = count - SEGMENT_BYTES // SIZE
    tiered.await_offsets(cluster, TOPIC, tiered.EARLIEST_LOCAL, remote, PARTITIONS)
    node = cluster.node(cluster.leader(TOPIC, 0))
    proxy.delay_seconds = DELAY_SECONDS
    # The first download brings the objects into the store's page cache.
    download_in_parallel(store, proxy.port, 0, RANGE_BYTES[0])
    for _ in range(3):
        plain = {size: download_in_parallel(store, proxy.port, 0, size) for size in RANGE_BYTES}
        restart(cluster, node)
        fetched = remote * SIZE / seconds(lambda: fetch_range(node.port, 0, range(remote))) / 1e6
        print(f"one consumer: {fetched:.0f} MB/s;", "; ".join(
            f"{fetched / rate:.0%} of {rate:.0f} MB/s in ranges of {size >> 20} MiB" for size, rate in plain.items()))
    restart(cluster, node)
    share = remote // COLD_READERS
    with concurrent.futures.ThreadPoolExecutor(COLD_READERS) as pool:
        elapsed = seconds(lambda: list(pool.map(
            lambda index: fetch_range(node.port, 0, range(index * share, (index + 1) * share)), range(COLD_READERS))))
    print(f"{COLD_READERS} cold readers: {remote * SIZE / elapsed / 1e6:.0f} MB/s in total; "
          f"peak resident memory {node.peak_resident_bytes() / 1e6:.0f} MB")


def measure(cluster: Any, store: Any, proxy: DelayingProxy, count: int) -> None:
    create_topic(cluster, TOPIC, PARTITIONS, 1, {"segment.bytes": SEGMENT_BYTES})
    tiered.write(cluster, TOPIC, range(count), PARTITIONS, SIZE, **{"batch.size": 250_000})  # type: ignore[arg-type]
    fourth = cluster.add()
    whole = assign(cluster, [4])
    assign(cluster, [])
    wait_for(lambda: not list((fourth.folder / "data").glob(f"{TOPIC}-*")), "deletion of the replicas", 300)
    files = sorted((cluster.node(1).folder / "data").glob(f"{TOPIC}-*/*.log"))[:16]
    ours = upload(cluster, count)
    os.sync()
    tail = assign(cluster, [4])
    print(f"a fourth broker is in sync after {whole:.1f} s without tiering and {tail:.2f} s with it "
          f"({tail / whole:.1%}), for which it copied {tiered.local_bytes(fourth, TOPIC) / 1e6:.0f} MB")
    assign(cluster, [])
    print(f"CPU seconds for each uploaded GB: Martlet {ours:.2f}, curl {upload_with_curl(store, files):.2f}, "
          f"boto3 {upload_with_boto3(store, files):.2f}")
    measure_reads(cluster, store, proxy, count)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--gigabytes", type=float, default=10, help="the size of the topic")
    count = int(parser.parse_args().gigabytes * 1e9) // SIZE // PARTITIONS
    with tempfile.TemporaryDirectory() as name:
        store = MinIO(pathlib.Path(name) / "store")
        proxy = DelayingProxy(int(store.address.rpartition(":")[2]))
        settings = tiered.in_bucket(store, url=f"http://127.0.0.1:{proxy.port}")
        cluster = Cluster(pathlib.Path(name) / "cluster", **settings | {"min.insync.replicas": 1})
        try:
            store.wait()
            cluster.start()
            measure(cluster, store, proxy, count)
        finally:
            cluster.close()
            store.close()


if __name__ == "__main__":
    main()
