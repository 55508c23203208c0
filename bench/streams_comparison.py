"""Compares the CPU time per record of MartletStreams and Kafka Streams, and measures an async step.

    KAFKA_STREAMS_CLASSPATH='kafka/libs/*' .build/venv/bin/python bench/streams_comparison.py

Both libraries run as applications against the same node, by turns, with their default settings and
with state on disk. Each job has one JVM, whose first run is a warm-up. Without the class path, only
the async step is measured. It needs the release builds of `martlet` and `streams-load`, whose paths
the variables MARTLET and STREAMS_LOAD override. A job that fails is reported, and the others still run.
"""

import argparse
import dataclasses
import itertools
import os
import pathlib
import random
import statistics
import subprocess
import sys
import tempfile
import time
import traceback

from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

ROOT = pathlib.Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT / "tests-clients/support"))

from martlet_server import Server  # noqa: E402
from topics import create  # noqa: E402

PROGRAM = os.environ.get("STREAMS_LOAD", ROOT / ".build/release/streams-load")
PARTITIONS = 6
# A job starts another round only if that is expected to end within this time, warm-up included.
JOB_SECONDS = 40
# The limit for one run, which StreamsJobs.java applies too.
RUN_SECONDS = 60
OUTPUT_NUMBERS = itertools.count()


@dataclasses.dataclass
class Job:
    name: str
    topic: str
    records: int
    # The number of output records without a cache.
    results: int


@dataclasses.dataclass
class Run:
    seconds: float
    cpu_seconds: float
    output: str
    results: int


def fill(bootstrap: str, topic: str, keys: list[int], start_ms: int) -> None:
    """Writes a numbered value of 90 bytes for each key, five per millisecond of event time."""
    create(bootstrap, [topic], PARTITIONS)
    producer = Producer({"bootstrap.servers": bootstrap, "linger.ms": 50, "batch.size": 16384,
                         "partitioner": "murmur2_random", "enable.idempotence": True})
    for number, key in enumerate(keys):
        value = b"%c%089d" % (b"ab"[number % 2], number)
        producer.produce(topic, value, b"key-%d" % key, timestamp=start_ms + number // 5)
        if number % 50_000 == 49_999:
            producer.flush()
    assert producer.flush(60) == 0


def reader(bootstrap: str) -> Consumer:
    return Consumer({"bootstrap.servers": bootstrap, "group.id": "check", "enable.auto.commit": False,
                     "isolation.level": "read_committed", "queued.min.messages": 1_000_000})


def run(job: Job, bootstrap: str, folder: pathlib.Path, java: subprocess.Popen[str] | None = None) -> Run:
    """Runs a job in the given JVM, or else in MartletStreams."""
    output = f"out-{next(OUTPUT_NUMBERS)}"
    create(bootstrap, [output], PARTITIONS)
    words = [job.name, bootstrap, str(job.records), job.topic, output, str(folder / output)]
    if java:
        assert java.stdin and java.stdout
        print(*words, file=java.stdin, flush=True)
        while not (line := java.stdout.readline()).startswith("result "):
            assert line, "the JVM exited without a result"
            print(line, end="", file=sys.stderr)
    else:
        ended = subprocess.run([PROGRAM, *words], check=False, capture_output=True, text=True, timeout=RUN_SECONDS)
        assert ended.returncode == 0, f"streams-load exited with {ended.returncode}:\n{ended.stdout}{ended.stderr}"
        line = ended.stdout
    seconds, cpu_seconds = map(float, line.split()[-2:])
    consumer = reader(bootstrap)
    ends = [consumer.get_watermark_offsets(TopicPartition(output, one), 30)[1] for one in range(PARTITIONS)]
    consumer.close()
    return Run(seconds, cpu_seconds, output, sum(ends))


def compare(job: Job, bootstrap: str, folder: pathlib.Path, class_path: str, rounds: int) -> None:
    deadline = time.monotonic() + JOB_SECONDS
    command = ["java", "-cp", f"{class_path}:{folder}", "StreamsJobs"]
    ours: list[Run] = []
    theirs: list[Run] = []
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as java:
        run(job, bootstrap, folder, java)
        for _ in range(rounds):
            start = time.monotonic()
            ours.append(run(job, bootstrap, folder))
            theirs.append(run(job, bootstrap, folder, java))
            round_seconds = time.monotonic() - start
            if time.monotonic() + round_seconds > deadline:
                break
    assert all(one.results == job.results for one in ours), f"{job}: {ours}"
    # The record cache of Kafka Streams merges updates of aggregates.
    is_cached = job.name in ("count", "windows")
    assert all(one.results == job.results or is_cached for one in theirs), f"{job}: {theirs}"
    costs = [statistics.median(one.cpu_seconds for one in runs) / job.records * 1e6 for runs in (ours, theirs)]
    rates = [job.records / statistics.median(one.seconds for one in runs) for runs in (ours, theirs)]
    print(f"| {job.name} | {costs[0]:.2f} µs | {costs[1]:.2f} µs | {costs[0] / costs[1]:.2f} | {rates[0]:,.0f} | "
          f"{rates[1]:,.0f} | {theirs[-1].results / job.results:.0%} | {len(ours)} |", flush=True)


def check_key_order(bootstrap: str, topic: str, count: int) -> None:
    consumer = reader(bootstrap)
    consumer.assign([TopicPartition(topic, one, OFFSET_BEGINNING) for one in range(PARTITIONS)])
    latest: dict[bytes | None, int] = {}
    while count > 0:
        messages = consumer.consume(min(count, 10_000), 30)
        assert messages, f"{count} results are missing"
        for message in messages:
            number = int((message.value() or b"")[1:])
            assert number > latest.get(message.key(), -1), f"{message.key()!r} is out of order"
            latest[message.key()] = number
        count -= len(messages)
    consumer.close()


def measure(bootstrap: str, folder: pathlib.Path, options: argparse.Namespace) -> list[str]:
    """Prints the figures, and returns the names of the comparisons that failed."""
    failed = []
    count, now = options.records, int(time.time() * 1000)
    keys = range(min(100_000, count // 5))
    chance = random.Random(1)
    fill(bootstrap, "in", chance.choices(keys, k=count), now)
    if class_path := os.environ.get("KAFKA_STREAMS_CLASSPATH"):
        fill(bootstrap, "long", chance.choices(keys, k=3 * count), now)
        fill(bootstrap, "table", list(keys), now - 60_000)
        subprocess.run(["javac", "-proc:none", "-cp", class_path, "-d", folder, ROOT / "bench/StreamsJobs.java"],
                       check=True)
        print("| job | CPU per record | Java's | ratio | records/s | Java's | Java's share of results | rounds |")
        print("|---|--:|--:|--:|--:|--:|--:|--:|")
        for job in [Job("filter", "long", 3 * count, 3 * count // 2), Job("count", "in", count, count),
                    Job("windows", "in", count, count), Job("join", "in", count + len(keys), count)]:
            try:
                compare(job, bootstrap, folder, class_path, options.rounds)
            except (AssertionError, OSError, subprocess.SubprocessError):
                traceback.print_exc()
                failed.append(job.name)
    calls = run(Job("calls", "in", count, count), bootstrap, folder)
    check_key_order(bootstrap, calls.output, count)
    print(f"async step, 10 ms, concurrency 1,000, exactly-once, in key order: {count / calls.seconds:,.0f} records/s, "
          f"{calls.cpu_seconds / count * 1e6:.1f} µs of CPU per record")
    return failed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("--records", type=int, default=500_000, help="for each job; tripled for the filter")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="streams-comparison-") as name:
        folder = pathlib.Path(name)
        server = Server(folder / "node", martlet_durability="replicated", group_initial_rebalance_delay_ms=0,
                        group_streams_initial_rebalance_delay_ms=0)
        server.start()
        try:
            failed = measure(server.bootstrap, folder, options)
        finally:
            server.stop()
    if failed:
        sys.exit(f"these comparisons failed: {', '.join(failed)}")


if __name__ == "__main__":
    main()
