"""Workers of a share group with key order process a queue while workers and nodes are killed.

RECORDS sets the number of records, WORKERS that of workers, and KILLS and NODE_KILLS those of the faults. Four of
five workers use the Swift client, and the others librdkafka."""

import os
import random
import subprocess
import sys
import time

import confluent_kafka
import pytest

from martlet_server import ROOT, wait_for
from share_queues import configure_group, create_topic, lags, produce, worker_command

RECORDS = int(os.environ.get("RECORDS", "1000000"))
WORKERS = int(os.environ.get("WORKERS", "20"))
KILLS = int(os.environ.get("KILLS", "40"))
NODE_KILLS = int(os.environ.get("NODE_KILLS", "6"))
KEYS = min(10_000, RECORDS // 20)
PARTITIONS = 6
ACCEPT, RELEASE, REJECT = 1, 2, 3


def kind(number):
    """Returns how the workers treat a record. The moduli are prime, so that all keys are affected."""
    return "reject" if number % 997 == 0 else "fail" if number % 1999 == 0 else "retry" if number % 101 == 0 else "ok"


def work(bootstrap):
    """Does with librdkafka what Examples/RecordPipe/QueueWorker.swift does."""
    consumer = confluent_kafka.ShareConsumer({
        "bootstrap.servers": bootstrap, "group.id": "workers", "share.acknowledgement.mode": "explicit",
        "log_level": 0})
    consumer.subscribe(["jobs"])
    while True:
        for message in consumer.poll(1):
            if message.error():
                continue
            word, number = message.value().split()
            count = message.delivery_count()
            fails = word == b"fail" or (word == b"retry" and count == 1)
            outcome = REJECT if word == b"reject" else RELEASE if fails else ACCEPT
            os.write(1, b"%s %d %d\n" % (number, count, outcome))
            consumer.acknowledge(message, confluent_kafka.AcknowledgeType(outcome))


class Workers:
    """The worker processes. They append to one file, whose lines are thus in the order of the deliveries."""

    def __init__(self, cluster, folder):
        self.cluster, self.log, self.errors = cluster, folder / "deliveries", folder / "workers.out"
        self.processes = [self.start(index) for index in range(WORKERS)]
        self.position, self.seen = 0, set()

    def start(self, index):
        swift = worker_command(self.cluster, "workers", "jobs", 2)
        command = [sys.executable, __file__, self.cluster.bootstrap] if index % 5 == 4 else swift
        environment = os.environ | {"PYTHONPATH": str(ROOT / "tests-clients/support")}
        with open(self.log, "ab") as log, open(self.errors, "ab") as errors:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log, stderr=errors, env=environment)

    def replace(self, index):
        self.processes[index].kill()
        self.processes[index].wait()
        self.processes[index] = self.start(index)

    def progress(self):
        """Returns the number of different records that have been delivered."""
        assert all(one.poll() is None for one in self.processes), self.errors.read_text()[-4000:]
        with open(self.log, "rb") as log:
            log.seek(self.position)
            lines = log.read().rpartition(b"\n")[0]
        self.position += len(lines)
        self.seen.update(lines.split()[::3])
        return len(self.seen)

    def close(self):
        for process in self.processes:
            process.kill()
            process.wait()


def dead_letters(cluster):
    consumer = confluent_kafka.Consumer({
        "bootstrap.servers": cluster.bootstrap, "group.id": "check", "enable.partition.eof": True})
    consumer.assign([confluent_kafka.TopicPartition("dlq.jobs", 0, confluent_kafka.OFFSET_BEGINNING)])
    numbers = []
    while not (message := consumer.poll(60)).error():
        numbers.append(int(message.value().split()[1]))
    assert message.error().code() == confluent_kafka.KafkaError._PARTITION_EOF
    consumer.close()
    return numbers


def inject_faults(cluster, workers, chance):
    """Kills workers and nodes at random points of the progress."""
    faults = ["worker"] * KILLS + ["node"] * NODE_KILLS
    chance.shuffle(faults)
    for step, fault in enumerate(faults, 1):
        due = RECORDS * step // (len(faults) + 2)
        wait_for(lambda due=due: workers.progress() >= due, f"{due} deliveries", 300, interval=0.05)
        if fault == "worker":
            workers.replace(chance.randrange(WORKERS))
            continue
        # Only one node is missing at a time, so that the cluster stays available.
        wait_for(lambda: not cluster.problem(), "healthy cluster", 300, interval=0.1)
        node = chance.choice(cluster.nodes)
        print(f"killing node {node.number} after {workers.progress():,} records", flush=True)
        node.kill()
        resumed = min(workers.progress() + RECORDS // 200, RECORDS * 99 // 100)
        wait_for(lambda resumed=resumed: workers.progress() >= resumed, "progress without a node", 300, interval=0.05)
        node.spawn_again()


def check(log, dead, records=RECORDS, keys=KEYS):
    """Checks the outcomes and the order of the deliveries. Returns their number."""
    first, accepted, finished = {}, set(), {}
    words = iter(map(int, log.read_bytes().split()))
    for line, (number, count, outcome) in enumerate(zip(words, words, words, strict=True)):
        first.setdefault(number, line)
        if outcome == ACCEPT:
            accepted.add(number)
        # A release at the delivery limit finishes a record too.
        if outcome != RELEASE or count >= 5:
            finished.setdefault(number, line)
    assert set(range(records)) - accepted - dead == set(), "records were neither accepted nor dead-lettered"
    assert {number for number in range(records) if kind(number) in ("reject", "fail")} <= dead
    for number, position in first.items():
        if (earlier := number - keys) >= 0:
            # A record whose last delivery was lost with its worker is finished without a line.
            end = finished[earlier] if earlier in finished else first.get(earlier, -1)
            assert earlier in finished or earlier in dead
            assert end < position, f"record {number} was delivered before record {earlier} was finished"
    return line + 1


@pytest.mark.slow
def test_every_record_is_finished_in_key_order(new_cluster, tmp_path):
    cluster = new_cluster(**{
        "share.coordinator.state.topic.num.partitions": 6, "group.share.heartbeat.interval.ms": 1000,
        "group.share.min.heartbeat.interval.ms": 1000, "group.share.session.timeout.ms": 10_000,
        "group.share.min.session.timeout.ms": 10_000})
    cluster.start(120)
    create_topic(cluster, "jobs", PARTITIONS, 3)
    create_topic(cluster, "dlq.jobs", 1, 3, {"errors.deadletterqueue.group.enable": "true"})
    configure_group(cluster, "workers", {
        "martlet.share.order": "key", "martlet.share.retry.backoff.ms": 5,
        "errors.deadletterqueue.topic.name": "dlq.jobs", "errors.deadletterqueue.copy.record.enable": "true"})
    produce(cluster, "jobs", ((str(number % KEYS), f"{kind(number)} {number}") for number in range(RECORDS)))
    seed, start = int(os.environ.get("SEED", random.randrange(1 << 30))), time.monotonic()
    print(f"SEED={seed}")
    workers = Workers(cluster, tmp_path)
    try:
        inject_faults(cluster, workers, random.Random(seed))
        wait_for(lambda: workers.progress() and lags(cluster, "workers") == ["0"] * PARTITIONS, "lag 0", 600, 1)
    finally:
        workers.close()
    seconds = time.monotonic() - start
    letters = dead_letters(cluster)
    dead = set(letters)
    deliveries = check(workers.log, dead)
    exhausted = sum(kind(number) in ("ok", "retry") for number in dead)
    # Only a record that several faults have hit may use up its deliveries.
    assert exhausted <= RECORDS // 1000
    print(f"{RECORDS:,} records in {seconds:.0f} s with {WORKERS} workers, {KILLS} worker kills and {NODE_KILLS} node "
          f"kills: {deliveries:,} deliveries; {len(dead):,} dead letters, {exhausted} of them because of the faults, "
          f"and {len(letters) - len(dead)} duplicates of them")


if __name__ == "__main__":
    work(sys.argv[1])
