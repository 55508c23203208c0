"""kill -9 while tiny segments are compacted all the time: keys, committed offsets and transactions
that were acknowledged stay.

make soak runs six times 50 rounds: thousands of segments take more open files than a node may have. Some
more than `make verify` has:
ROUNDS=20 SEED=7 .build/venv/bin/python -m pytest -s tests-clients/storage/test_compaction_kill.py
"""

import os
import random
import threading
import time

import confluent_kafka
from confluent_kafka import IsolationLevel, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import (
    AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, OffsetSpec, ResourceType)

import readers
from martlet_server import wait_for

ROUNDS = int(os.environ.get("ROUNDS", "8"))
TOPIC, PARTITIONS = "compacted", 4
# A segment takes a few records, and a round of the cleaner begins as soon as the last one has ended.
COMPACTED = {
    "cleanup.policy": "compact", "internal.segment.bytes": "500", "min.cleanable.dirty.ratio": "0.01",
    "file.delete.delay.ms": "100", "delete.retention.ms": "1000"}
NODE = {
    "log_cleaner_backoff_ms": 100, "offsets_topic_num_partitions": 2,
    "transaction_state_log_num_partitions": 2}
QUICK = {"reconnect.backoff.ms": 10, "reconnect.backoff.max.ms": 100, "retry.backoff.ms": 10,
         "socket.timeout.ms": 5000, "log_level": 0, "metadata.recovery.strategy": "none"}


def retried(call):
    """Calls until there is no error that another try may mend."""
    while True:
        try:
            return call()
        except KafkaException as problem:
            error = problem.args[0]
            if error.fatal() or error.txn_requires_abort():
                raise
            time.sleep(0.02)


class Thread(threading.Thread):
    """Goes on until it is told to end; a failure is kept for whoever joins it."""

    def __init__(self, bootstrap):
        super().__init__(daemon=True)  # a test that fails before its end ends it
        self.bootstrap, self.ending, self.failure = bootstrap, threading.Event(), None

    def run(self):
        try:
            self.begin()
            while not self.ending.is_set():
                self.step()
            self.end()
        except Exception as failure:  # told by `joined`, in the test's own thread
            self.failure = failure

    def end(self):
        pass

    def joined(self):
        self.ending.set()
        self.join(120)
        assert not self.is_alive(), f"{type(self).__name__} does not end"
        if self.failure:
            raise self.failure


class Keys(Thread):
    """Writes the same keys again and again."""

    def begin(self):
        self.last, self.number = {}, 0
        self.producer = confluent_kafka.Producer(QUICK | {
            "bootstrap.servers": self.bootstrap, "enable.idempotence": True, "linger.ms": 1,
            "delivery.timeout.ms": 300_000, "batch.num.messages": 5})

    def step(self):
        if len(self.producer) >= 50:  # while the node is down
            return self.producer.poll(0.05)
        key = b"hot %d" % (self.number % 12)
        self.last[key] = b"%d" % self.number
        self.producer.produce(TOPIC, self.last[key], key, on_delivery=self.delivered)
        self.number += 1
        self.producer.poll(0.001)

    def delivered(self, error, message):
        assert not error, error

    def end(self):
        assert self.producer.flush(60) == 0


class Offsets(Thread):
    """Commits growing offsets for a group, and reads them back after each failure."""

    def __init__(self, bootstrap, group):
        super().__init__(bootstrap)
        self.group = group

    def begin(self):
        self.asked = self.acknowledged = 0
        self.consumer = confluent_kafka.Consumer(
            QUICK | {"bootstrap.servers": self.bootstrap, "group.id": self.group})

    def step(self):
        self.asked += 1
        try:
            self.commit(self.asked)
            self.acknowledged = self.asked
        except KafkaException:
            found = self.committed()
            assert self.acknowledged <= max(found, 0) <= self.asked, (
                f"{self.group}: {found} is committed, {self.acknowledged} was acknowledged")
        time.sleep(0.002)

    def commit(self, offset):
        self.consumer.commit(offsets=[TopicPartition(TOPIC, 0, offset)], asynchronous=False)

    def committed(self):
        return retried(lambda: self.consumer.committed([TopicPartition(TOPIC, 0)], 10))[0].offset

    def end(self):
        self.consumer.close()


class Transactions(Thread):
    """Writes a key of its own in each transaction, and ends it one way or the other."""

    def __init__(self, bootstrap, name):
        super().__init__(bootstrap)
        self.name_, self.number, self.committed, self.aborted = name, 0, set(), set()

    def begin(self):
        self.producer = confluent_kafka.Producer(QUICK | {
            "bootstrap.servers": self.bootstrap, "transactional.id": self.name_, "linger.ms": 0,
            "transaction.timeout.ms": 60_000})
        retried(lambda: self.producer.init_transactions(60))

    def step(self):
        self.number += 1
        key = b"%s %d" % (self.name_.encode(), self.number)
        self.producer.begin_transaction()
        for partition in range(PARTITIONS):
            self.producer.produce(TOPIC, b"x", key, partition=partition)
        if self.number % 4:
            try:
                retried(lambda: self.producer.commit_transaction(60))
                return self.committed.add(key)
            except KafkaException as problem:
                if not problem.args[0].txn_requires_abort():
                    raise
        self.aborted.add(key)
        try:
            retried(lambda: self.producer.abort_transaction(60))
        except KafkaException as problem:
            # The kill came before the node had heard of the transaction: there is none to abort, which
            # is fatal to librdkafka.
            if problem.args[0].code() != KafkaError.INVALID_TXN_STATE:
                raise
            self.begin()


def compact_coordinators(admin):
    """Has the logs of groups and transactions compacted in the same way."""
    resources = [
        ConfigResource(ResourceType.TOPIC, topic, incremental_configs=[
            ConfigEntry(key, value, incremental_operation=AlterConfigOpType.SET)
            for key, value in COMPACTED.items()])
        for topic in ["__consumer_offsets", "__transaction_state"]]
    for future in admin.incremental_alter_configs(resources).values():
        future.result(30)


def leave_something(bootstrap, number):
    """A key, a group's offset: nothing comes after them that would hide their loss."""
    producer = confluent_kafka.Producer(QUICK | {"bootstrap.servers": bootstrap, "acks": "all"})
    producer.produce(TOPIC, b"%d" % number, b"round %d" % number)
    assert producer.flush(60) == 0
    group = Offsets(bootstrap, f"round-{number}")
    group.begin()
    retried(lambda: group.commit(number + 1))
    group.end()


def await_markers(bootstrap):
    """Waits until no partition has an open transaction. EndTxn responds before the markers are written."""
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
    latest = {TopicPartition(TOPIC, partition): OffsetSpec.latest() for partition in range(PARTITIONS)}

    def ends(isolation):
        found = admin.list_offsets(latest, isolation_level=isolation)
        return [found[place].result(60).offset for place in latest]

    def is_stable():
        try:
            return ends(IsolationLevel.READ_COMMITTED) == ends(IsolationLevel.READ_UNCOMMITTED)
        except KafkaException as problem:
            print(problem)  # The admin client does not retry when a leader changes.
            return False

    wait_for(is_stable, "markers of the last transactions", 120)


def check(bootstrap, rounds, keys, transactions):
    await_markers(bootstrap)
    seen = readers.with_confluent(bootstrap, TOPIC, PARTITIONS, **{"isolation.level": "read_committed"})
    last = {one.key: one.value for one in seen}
    wanted = keys.last | {b"round %d" % number: b"%d" % number for number in range(rounds)}
    lost = {key: (value, last.get(key)) for key, value in wanted.items() if last.get(key) != value}
    assert not lost, f"{len(lost)} keys: (written last, found) {dict([*lost.items()][:8])}"
    found = {(one.partition, one.key) for one in seen}
    for one in transactions:
        for partition in range(PARTITIONS):
            missing = [key for key in one.committed if (partition, key) not in found]
            assert not missing, f"{len(missing)} committed transactions are gone: {missing[:8]}"
            revived = [key for key in one.aborted if (partition, key) in found]
            assert not revived, f"{len(revived)} aborted transactions are there: {revived[:8]}"
    for number in range(rounds):
        group = Offsets(bootstrap, f"round-{number}")
        group.begin()
        assert group.committed() == number + 1, f"the offset of round {number} is gone"
        group.end()


def run(bootstrap, rounds, replicas, kill_and_start):
    admin = AdminClient({"bootstrap.servers": bootstrap, "log_level": 0})
    admin.create_topics([NewTopic(TOPIC, PARTITIONS, replicas, config=COMPACTED)])[TOPIC].result(30)
    keys = Keys(bootstrap)
    groups = [Offsets(bootstrap, f"hot-{number}") for number in range(5)]
    transactions = [Transactions(bootstrap, f"hot-{number}") for number in range(4)]
    work = [keys, *groups, *transactions]
    for one in work:
        one.start()
    leave_something(bootstrap, 0)
    wait_for(lambda: all(one.number for one in transactions), "transactions")
    compact_coordinators(admin)
    for number in range(rounds):
        leave_something(bootstrap, number)
        kill_and_start()
        assert not [one.failure for one in work if one.failure]
    for one in work:
        one.joined()
    check(bootstrap, rounds, keys, transactions)
    print(f"{rounds} rounds, {keys.number} records, {sum(one.asked for one in groups)} offsets, "
          f"{sum(one.number for one in transactions)} transactions")


def test_a_kill_during_compaction_loses_nothing(new_server):
    chance = random.Random(os.environ.get("SEED", "compaction"))
    server = new_server(**NODE)
    server.start()

    def kill_and_start():
        time.sleep(chance.uniform(0.05, 1.0))  # the load's own time, not a wait for a state
        server.kill()
        server.start()

    run(server.bootstrap, ROUNDS, 1, kill_and_start)


def test_a_kill_of_all_replicas_loses_nothing(new_cluster):
    """Each replica compacts its own log; after the kill any of them may lead."""
    chance = random.Random(os.environ.get("SEED", "compaction"))
    cluster = new_cluster(**NODE, broker_session_timeout_ms=3000)
    cluster.start()

    def kill_and_start():
        time.sleep(chance.uniform(0.05, 1.0))  # the load's own time, not a wait for a state
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.spawn_again()
        cluster.healed()

    run(cluster.bootstrap, max(1, ROUNDS // 8), 3, kill_and_start)
