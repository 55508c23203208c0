"""Counting exactly once while instances of the application and the node are killed.

RECORDS=1000000 KILLS=50 NODE_KILLS=20 .build/venv/bin/python -m pytest -s -m slow tests-clients/clients/test_streams.py
"""

import collections
import concurrent.futures
import os
import pathlib
import random
import re
import subprocess
import time

import confluent_kafka
import pytest
from confluent_kafka.admin import AdminClient, NewTopic
from martlet_server import BINARY, wait_for

RECORDS = int(os.environ.get("RECORDS", "100000"))
KILLS = int(os.environ.get("KILLS", "10"))
NODE_KILLS = int(os.environ.get("NODE_KILLS", "4"))
PARTITIONS, WORDS = 6, 1000
# Seconds that a word may wait in producers: on its way to the task that counts it, and from there.
LINGERS = 0.2


class Instances:
    """Processes that count, started again as often as they end."""

    def __init__(self, bootstrap, folder, count=2, guarantee="exactly-once"):
        self.command = [os.environ.get("WORD_COUNT", BINARY.parent / "word-count"), bootstrap, guarantee]
        self.output = folder / "streams.out"
        self.processes = [None] * count

    def ensure(self):
        for number, process in enumerate(self.processes):
            if process is None or process.poll() is not None:
                with open(self.output, "ab") as output:
                    self.processes[number] = subprocess.Popen(self.command, stdout=output, stderr=output)

    def kill(self, number):
        self.processes[number].kill()
        self.processes[number].wait()

    def stop(self):
        for process in self.processes:
            process.terminate()
        return [process.wait(60) for process in self.processes]


def feed(bootstrap, seconds):
    """Writes all records, evenly over so long: each kill meets some that are under way."""
    producer = confluent_kafka.Producer({
        "bootstrap.servers": bootstrap, "enable.idempotence": True, "linger.ms": 5, "log_level": 0,
        "queue.buffering.max.messages": RECORDS, "reconnect.backoff.max.ms": 200})
    begun = time.monotonic()
    for number in range(RECORDS):
        while (early := begun + seconds * number / RECORDS - time.monotonic()) > 0.01:
            producer.poll(early)
        producer.produce("lines", b"w%d" % (number % WORDS), partition=number % PARTITIONS)
    assert producer.flush(120) == 0


class Counts:
    """What readers of committed records see, in order."""

    def __init__(self, bootstrap):
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": bootstrap, "group.id": "check", "enable.auto.commit": False,
            "isolation.level": "read_committed", "log_level": 0})
        self.consumer.assign([
            confluent_kafka.TopicPartition("counts", one, confluent_kafka.OFFSET_BEGINNING)
            for one in range(PARTITIONS)])
        self.latest = collections.Counter()
        self.records = 0

    def read(self):
        for message in self.consumer.consume(10_000, 0.5):
            if message.error():
                continue
            count = int.from_bytes(message.value(), "big")
            assert count == self.latest[message.key()] + 1, f"{message.key()}: {count} comes next"
            self.latest[message.key()] = count
            self.records += 1
        return self.records


def start_server(new_server, session_ms, heartbeat_ms):
    """A node whose streams groups notice soon who is gone."""
    server = new_server(
        transaction_abort_timed_out_transaction_cleanup_interval_ms=1000, offsets_topic_num_partitions=4,
        transaction_state_log_num_partitions=4, group_streams_min_session_timeout_ms=session_ms,
        group_streams_session_timeout_ms=session_ms, group_streams_min_heartbeat_interval_ms=heartbeat_ms,
        group_streams_heartbeat_interval_ms=heartbeat_ms, group_streams_initial_rebalance_delay_ms=0,
        group_streams_max_session_timeout_ms=3_600_000, group_streams_assignment_interval_ms=0)
    server.start()
    admin = AdminClient({"bootstrap.servers": server.bootstrap, "log_level": 0})
    for name in ["lines", "counts"]:
        admin.create_topics([NewTopic(name, PARTITIONS, 1)])[name].result(30)
    return server


class Pulse:
    """Writes the same words to each partition every 10 ms, and knows for how long each was not counted."""

    # A word passes two tasks. There are enough for each pair of them.
    WORDS = 100

    def __init__(self, bootstrap):
        self.producer = confluent_kafka.Producer({"bootstrap.servers": bootstrap, "linger.ms": 0})
        self.consumer = confluent_kafka.Consumer({
            "bootstrap.servers": bootstrap, "group.id": "pulse", "enable.auto.commit": False, "log_level": 0,
            "fetch.wait.max.ms": 10})
        self.consumer.assign([
            confluent_kafka.TopicPartition("counts", one, confluent_kafka.OFFSET_END) for one in range(PARTITIONS)])
        self.words = [b"p%d" % number for number in range(self.WORDS)]

    def wait_until_counted(self, prefix, expected):
        """Writes new words until `expected` of them have been counted."""
        words, counted = [b"%s%d" % (prefix, number) for number in range(self.WORDS)], set()

        def is_enough():
            for number in range(PARTITIONS):
                self.producer.produce("lines", b" ".join(words[number::PARTITIONS]), partition=number)
            counted.update(message.key() for message in self.consumer.consume(10_000, 0.1))
            return len(counted.intersection(words)) >= expected

        wait_for(is_enough, f"counts of {expected} words", 60)

    def pauses(self, seconds, action=lambda: None):
        """Of each word the longest time in which it was not counted, from `action` on."""
        begun = due = time.monotonic()
        seen, longest = dict.fromkeys(self.words, begun), dict.fromkeys(self.words, 0.0)
        action()
        while (now := time.monotonic()) < begun + seconds:
            if now >= due:
                due = now + 0.01
                for number in range(PARTITIONS):
                    self.producer.produce("lines", b" ".join(self.words[number::PARTITIONS]), partition=number)
                self.producer.poll(0)
            counted = {message.key() for message in self.consumer.consume(10_000, 0.005) if not message.error()}
            now = time.monotonic()
            for word in counted:
                longest[word], seen[word] = max(longest[word], now - seen[word]), now
        return [max(longest[word], now - seen[word]) for word in self.words]


def connections(process):
    return sum(link.is_socket() for link in pathlib.Path(f"/proc/{process.pid}/fd").iterdir())


def active_tasks(server):
    """The number of active tasks of each member of the group."""
    lines = subprocess.run(
        [BINARY, "streams-groups", "--bootstrap-server", server.bootstrap, "--describe", "--members",
         "--group", "word-count"], capture_output=True, text=True, timeout=60).stdout
    return [len(re.findall(r"\d+(?=[],])", tasks)) for tasks in re.findall(r"ACTIVE: ([^A-Z]*)", lines)]


@pytest.mark.parametrize("end,session_ms,expected", [
    pytest.param("terminate", 3_600_000, Pulse.WORDS, id="a stop hands over before the session expires"),
    pytest.param("kill", 3_600_000, 1, id="the survivor's tasks do not wait for a rebalance"),
    pytest.param("kill", 3000, Pulse.WORDS, id="tasks move when the session expires")])
def test_others_go_on(new_server, tmp_path, end, session_ms, expected):
    server = start_server(new_server, session_ms, heartbeat_ms=100)
    instances = Instances(server.bootstrap, tmp_path, guarantee="at-least-once")
    pulse = Pulse(server.bootstrap)
    try:
        instances.ensure()
        wait_for(lambda: active_tasks(server) == [PARTITIONS] * 2, "shared tasks", 60, interval=0.2)
        pulse.wait_until_counted(b"before", Pulse.WORDS)
        getattr(instances.processes[0], end)()
        instances.processes[0].wait(60)
        pulse.wait_until_counted(b"after", expected)
        assert connections(instances.processes[1]) <= 8
    finally:
        for process in instances.processes:
            process.kill()
    server.stop()


@pytest.mark.timing
def test_others_go_on_at_once(new_server, tmp_path):
    """The longest pauses, in seconds."""
    server = start_server(new_server, session_ms=1000, heartbeat_ms=100)
    instances = Instances(server.bootstrap, tmp_path, guarantee="at-least-once")
    pulse = Pulse(server.bootstrap)
    try:
        instances.ensure()
        wait_for(lambda: max(pulse.pauses(1)) < 0.9, "all words to be counted")
        quiet = max(pulse.pauses(3))
        killed = pulse.pauses(5, lambda: instances.kill(0))
        # It runs all 12 tasks now: a reader, a writer, a follower of changelogs, a member and an admin client.
        assert connections(instances.processes[1]) <= 8
        instances.ensure()
        wait_for(lambda: max(pulse.pauses(2)) < 0.5, "the tasks to be shared again")
        stopped = max(pulse.pauses(4, instances.processes[1].terminate))
    finally:
        for process in instances.processes:
            process.kill()
    print(f"longest pause of a word: {quiet:.3f} s; {max(killed):.3f} s after a kill, {min(killed):.3f} s where its "
          f"tasks stay; {stopped:.3f} s after a stop in order")
    assert max(killed) < 2
    assert min(killed) < LINGERS + 0.1
    assert stopped < LINGERS + 0.2
    server.stop()


@pytest.mark.slow
def test_each_record_is_counted_once(new_server, tmp_path):
    chance = random.Random(os.environ.get("SEED", "streams"))
    server = start_server(new_server, session_ms=2000, heartbeat_ms=200)
    instances = Instances(server.bootstrap, tmp_path)
    counts = Counts(server.bootstrap)
    begun = time.monotonic()
    order = ["node"] * NODE_KILLS + ["instance"] * KILLS
    chance.shuffle(order)
    pauses = [chance.uniform(0.5, 4.0) for _ in order]
    feeding = concurrent.futures.ThreadPoolExecutor().submit(feed, server.bootstrap, sum(pauses) + len(order))
    try:
        instances.ensure()
        for victim, pause in zip(order, pauses, strict=True):
            # The application's own time, not a wait for a state.
            time.sleep(pause)
            if victim == "node":
                server.kill()
                server.start()
            else:
                instances.kill(chance.randrange(2))
            instances.ensure()
            counts.read()
        feeding.result()

        def is_done():
            instances.ensure()
            return counts.read() >= RECORDS

        wait_for(is_done, "all records to be counted", seconds=300 + RECORDS / 1000)
        took = time.monotonic() - begun
        assert counts.read() == RECORDS and len(counts.latest) == min(WORDS, RECORDS)
        assert instances.stop() == [0, 0]
    finally:
        for process in instances.processes:
            process.kill()
    print(f"{RECORDS} records, {KILLS} kills of instances and {NODE_KILLS} of the node: {took:.0f} s")
    server.stop()
