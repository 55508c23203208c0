"""Each built-in connector under continuous load, while its system is slow, denies access, and is unreachable.

In each phase a task is restarted, and a new worker replaces the old one. No record may be lost, few may be repeated,
and the status must show every fault that stops the records. A run takes about five minutes, or two with OUTAGE=20.
"""

import collections
import concurrent.futures
import contextlib
import itertools
import math
import os
import threading
import time

import accident_systems as systems
import confluent_kafka
import pytest
from accident_systems import BATCH, TOPIC
from confluent_kafka.admin import AdminClient, NewTopic
from connect_worker import DistributedWorker
from martlet_server import wait_for
from mysql_server import MYSQL_HOME

pytestmark = [pytest.mark.slow, pytest.mark.soak_only]
# The durations of the phases, in seconds.
SLOW, DENIAL, OUTAGE = 20, 10, int(os.environ.get("OUTAGE", "120"))
# The longest time for which a server may be silent while the status has no error: a minute, and a margin.
MAX_SILENCE = 100
# The backoff of a retry reaches a minute.
RECOVERY = 240
# Less than one poll of a sink, so that no phase may repeat a whole poll.
MAX_REPEATS = 400
PATH = "/connectors/trial"
PARTITIONS = [confluent_kafka.TopicPartition(TOPIC, number) for number in range(2)]


class Trial:
    """A connector, its load and its workers. `problems` collects the faults, so that a run covers all phases."""

    def __init__(self, system, server, folder, cleanup):
        self.system, self.server, self.folder, self.cleanup = system, server, folder, cleanup
        self.problems, self.results = [], {}
        self.fed, self.seen = 0, collections.Counter()
        client = {"bootstrap.servers": server.bootstrap}
        admin = AdminClient(client)
        admin.create_topics([NewTopic(TOPIC, len(PARTITIONS), 1)])[TOPIC].result(60)
        self.producer = confluent_kafka.Producer(client | {"enable.idempotence": True})
        self.consumer = confluent_kafka.Consumer(client | {"group.id": "connect-trial", "enable.auto.commit": False})
        cleanup.callback(self.consumer.close)
        if not system.is_sink:
            self.consumer.assign([confluent_kafka.TopicPartition(TOPIC, one.partition, 0) for one in PARTITIONS])
        self.numbers = itertools.count()
        self.worker = self.new_worker()
        config = {"key.converter": systems.STRINGS} | system.config()
        if system.is_sink:
            config |= {"topics": TOPIC, "tasks.max": 2}
        self.worker.call("PUT", f"{PATH}/config", {key: str(value) for key, value in config.items()}, 201)
        system.prepare()

    def new_worker(self):
        worker = DistributedWorker(
            self.folder / f"worker-{next(self.numbers)}", self.server.bootstrap, "workers",
            offset_flush_interval_ms=5000, session_timeout_ms=30_000)
        self.cleanup.callback(worker.kill)
        worker.spawn()
        wait_for(lambda: worker.is_healthy() and worker.has_joined(), "worker in the group", 120, interval=0.2)
        return worker

    # The records

    def feed(self):
        numbers = range(self.fed, self.fed + BATCH)
        if self.system.is_sink:
            for number in numbers:
                self.producer.produce(TOPIC, self.system.encode(number), partition=number % len(PARTITIONS))
            assert self.producer.flush(120) == 0
        else:
            self.system.feed(numbers)
        self.fed += BATCH

    @contextlib.contextmanager
    def load(self):
        """Feeds ten records a second."""
        ended = threading.Event()

        def run():
            while not ended.wait(BATCH / 10):
                self.feed()

        with concurrent.futures.ThreadPoolExecutor() as pool:
            feeding = pool.submit(run)
            try:
                yield
            finally:
                ended.set()
                self.system.proxy.heal()
            feeding.result()

    def progress(self):
        """Returns the number of records that a sink has committed, or of distinct ones that a source has written."""
        if self.system.is_sink:
            return sum(max(0, one.offset) for one in self.consumer.committed(PARTITIONS, 60))
        for message in self.consumer.consume(10_000, 0.05):
            assert not message.error(), message.error()
            self.seen[self.system.decode(message.value())] += 1
        return len(self.seen)

    # The status

    def states(self):
        status, body, _ = self.worker.request("GET", f"{PATH}/status")
        return [body["connector"], *body["tasks"]] if status == 200 else []

    def errors(self, state=None):
        return "; ".join(one["trace"] for one in self.states() if one.get("trace") and state in (None, one["state"]))

    def is_healthy(self):
        states = self.states()
        return len(states) > 1 and all(one["state"] == "RUNNING" and not one.get("trace") for one in states)

    def expect(self, condition, what, seconds):
        """Waits for a condition, and records a problem if it does not occur."""
        deadline = time.monotonic() + seconds
        while not condition():
            if time.monotonic() > deadline:
                return self.problems.append(f"{self.phase}: no {what} within {seconds} s: {self.states()}")
            time.sleep(0.5)

    # The accidents

    def replace_worker(self):
        old, self.worker = self.worker, self.new_worker()
        old.process.terminate()
        assert old.process.wait(120) == 0, old.tail()
        self.expect(lambda: {one["worker_id"] for one in self.states()} == {self.worker.id}, "handover", 120)

    def rebalance(self):
        wait_for(lambda: self.worker.request("POST", f"{PATH}/tasks/0/restart")[0] == 204, "restart", 120, interval=1)
        self.replace_worker()

    @contextlib.contextmanager
    def during(self, phase, seconds):
        """Keeps a fault for at least `seconds`. The caller ends it, and then calls `recover`."""
        self.phase, self.results[phase] = phase, "kept running"
        end = time.monotonic() + seconds
        yield
        time.sleep(max(0, end - time.monotonic()))

    def note_failure(self):
        if failure := self.errors("FAILED"):
            is_at_limit = self.system.limit and self.system.limit in failure
            if not is_at_limit and self.results.get(self.phase) != "failed":
                self.problems.append(f"{self.phase}: {failure}")
            self.results[self.phase] = "failed at its limit" if is_at_limit else "failed"
        return failure

    def recover(self):
        """Waits for the backlog. A connector that has failed gets one restart."""
        fed = self.fed

        def has_caught_up():
            return self.progress() >= fed and self.is_healthy()

        self.expect(lambda: has_caught_up() or self.errors("FAILED"), "recovery", RECOVERY)
        if self.note_failure():
            self.worker.call("POST", f"{PATH}/restart?includeTasks=true", status=202)
            self.expect(has_caught_up, "recovery after a restart", RECOVERY)

    def expect_error(self, text, seconds):
        if self.system.denial:
            self.expect(lambda: (found := self.errors()) and text in found, f"error '{text}' in the status", seconds)
            self.note_failure()

    def slow_down(self):
        with self.during("slow", SLOW):
            self.system.proxy.slow(0.15)
            time.sleep(SLOW / 2)
            self.rebalance()
            before = self.progress()
            self.expect(lambda: self.progress() > before, "progress", 90)
        self.system.proxy.heal()
        self.recover()

    def deny(self):
        with self.during("denied", DENIAL):
            self.system.deny()
            self.expect_error(self.system.denial, 60)
            self.rebalance()
            self.expect_error(self.system.denial, 60)
        self.system.allow()
        self.recover()

    def cut_off(self):
        """The server is silent at first, as after a loss of power, and then rejects connections."""
        with self.during("unreachable", OUTAGE):
            self.system.proxy.slow(math.inf)
            if OUTAGE > MAX_SILENCE:
                self.expect_error("", MAX_SILENCE)
            else:
                time.sleep(OUTAGE / 2)
            self.rebalance()
            self.system.proxy.cut()
            self.expect_error("", 60)
        self.system.proxy.heal()
        self.recover()

    def final_records(self):
        """Returns how often each number has arrived, once the offsets cover all of them."""
        self.phase = "end"
        self.recover()
        if self.system.is_sink:
            return collections.Counter(self.system.found())
        # With complete offsets, another worker sends only the next batch.
        repeats = self.seen.total() - len(self.seen)
        self.replace_worker()
        self.feed()
        self.recover()
        assert self.seen.total() - len(self.seen) == repeats
        return self.seen


def case(system, *marks):
    return pytest.param(system, id=system.__name__, marks=marks)


@pytest.mark.parametrize("kind", [
    case(systems.PostgresCapture, pytest.mark.postgres),
    case(systems.MySQLCapture, pytest.mark.skipif(not MYSQL_HOME, reason="needs MYSQL_HOME")),
    case(systems.MariaDBCapture, pytest.mark.mariadb),
    case(systems.JDBCSource, pytest.mark.postgres),
    case(systems.JDBCSink, pytest.mark.postgres),
    case(systems.DebeziumSink, pytest.mark.postgres),
    case(systems.S3Sink),
    case(systems.S3Source),
    case(systems.SearchSink),
    case(systems.StompSource, pytest.mark.activemq),
    case(systems.StompSink, pytest.mark.activemq),
    case(systems.AMQPSource, pytest.mark.rabbitmq),
    case(systems.AMQPSink, pytest.mark.rabbitmq),
    case(systems.MQTTSource, pytest.mark.mosquitto),
    case(systems.HTTPSink),
    case(systems.Webhook),
])
def test_connector_survives_accidents(kind, new_server, tmp_path):
    server = new_server(group_initial_rebalance_delay_ms=0)
    server.start()
    with contextlib.ExitStack() as cleanup:
        trial = Trial(kind(tmp_path / "system", server.bootstrap, cleanup), server, tmp_path, cleanup)
        with trial.load():
            wait_for(lambda: trial.progress() and trial.is_healthy(), "first records", 120, interval=0.5)
            trial.slow_down()
            trial.deny()
            trial.cut_off()
        found = trial.final_records()
    repeats = found.total() - len(found)
    print(f"\n{kind.__name__}: {trial.results}; {trial.fed} records, {repeats} repeats", *trial.problems, sep="\n")
    assert set(found) == set(range(trial.fed))
    assert repeats <= MAX_REPEATS
    assert not trial.problems
